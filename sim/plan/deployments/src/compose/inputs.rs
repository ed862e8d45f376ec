//! Lists the inputs of a Compose project.

use super::Config;
use super::plan::Plan;
use super::start::subject_of;
use crate::Inputs;
use crate::runtime::Simulation;
use serde_json::json;
use std::path::Path;

impl Config {
    /// Reads the project as a run would. It returns `None` if that fails, or if its inputs cannot all be known.
    pub fn inputs(&self) -> Option<Inputs> {
        // Hosts may run the installed programs, which can read any file of this machine.
        if self.successor.is_some() || self.hosts.is_some() {
            return None;
        }
        let plan = Plan::read_on(&Simulation, self).ok()?;
        let project = &plan.project;
        let (files, env_files, images) = Default::default();
        let without_places = Config { files, env_files, images, ..self.clone() };
        let shell = Vec::from_iter(project.shell_variables.iter().map(|it| (it, std::env::var(it).ok())));
        // The discovery follows the links in mounted folders, which may lead out of them.
        let read = Vec::from_iter(plan.texts().into_iter().chain(plan.scripts()).map(|(_, text)| text));
        let passwords = Vec::from_iter(plan.passwords().iter().map(str::to_owned));
        let texts = vec![json!([project.name, shell, plan.digests(), read, passwords]).to_string()];
        let mut inputs =
            Inputs::of(&subject_of(&plan, self).ok()?, json!(without_places).to_string(), texts)?;
        // Another objective or accepted risk changes no run.
        inputs.paths = plan.host_paths();
        let settings = project.settings.as_ref().map(|it| &it.path);
        if let Some(at) = inputs.paths.iter().position(|path| Some(path) == settings) {
            inputs.paths.remove(at);
        }
        if self.hides_results {
            inputs.hides_results_in =
                Path::new(".").join(project.files.first()?.parent()?).canonicalize().ok();
        }
        Some(inputs)
    }
}
