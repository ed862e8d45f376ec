//! Lists all that the runs of a deployment can take from the host, so that a cache can tell whether they would be the same.

use crate::discovery::Subject;
use crate::discovery::watch::has_client_program;
use serde_json::json;
use std::path::PathBuf;

/// The inputs of a deployment. They hold its passwords, and do not depend on the place of the project.
pub struct Inputs {
    /// The deployment's settings in the drill, without the places of its files.
    pub settings: String,
    pub texts: Vec<String>,
    /// Everything in these files and folders counts, as does their absence. The first one's owner is that of the project.
    pub paths: Vec<PathBuf>,
    /// The project's folder, if the containers see the results in it as empty.
    pub hides_results_in: Option<PathBuf>,
}

impl Inputs {
    /// Returns `None` if the clients are programs of the host, which can read any of its files.
    pub(crate) fn of(subject: &Subject, settings: String, mut texts: Vec<String>) -> Option<Inputs> {
        if has_client_program(subject) {
            return None;
        }
        let hints = &subject.hints;
        let given = hints.settings.as_ref().map(|it| it.read_by_runs()).unwrap_or_default();
        let scripts = Vec::from_iter(hints.scripts.iter().map(|(name, (_, text))| (name, text)));
        let profiles = Vec::from_iter(subject.catalog.digests());
        texts.push(json!([given, scripts, profiles]).to_string());

        // A check can take any variable that it names from the shell.
        let checks = json!([hints.check, hints.test, hints.invariant, scripts]).to_string();
        let is_read = |name: &str| name.starts_with("HURL_") || checks.contains(name);
        let mut variables = Vec::from_iter(std::env::vars_os());
        variables.retain(|(name, _)| name != "_" && name.to_str().is_some_and(is_read));
        variables.sort();
        texts.push(format!("{variables:?}"));
        Some(Inputs { settings, texts, paths: Vec::new(), hides_results_in: None })
    }
}
