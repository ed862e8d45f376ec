//! Waits for a project's set-up, and collects the commands of its test templates from all containers.

use super::schedule::Role;
use crate::linux::{CATALOG, SECOND, TEMPLATES};
use crate::world::BinaryWorld;
use crate::{ASSERTIONS, Command, Startup};
use std::collections::BTreeMap;
use std::time::Duration;

const SETUP_WITHIN: u64 = 300 * SECOND;
/// A project without templates need not emit `setup_complete`, so the run begins after this time anyway.
const OPTIONAL_SETUP_WITHIN: u64 = 30 * SECOND;
const CATALOG_WITHIN: Duration = Duration::from_secs(60);

#[derive(Clone)]
pub(super) struct TestCommand {
    /// The template and the file, as `main/first_schema`.
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) node: usize,
}

impl BinaryWorld {
    /// Runs the world until a project that is set up for Antithesis is ready for its test commands.
    pub(in crate::world) fn await_setup(&mut self) {
        let sdk = &self.shared.linux.sdk;
        let has_containers = self.programs.keys().any(|node| self.has_sandbox(*node));
        if self.is_over || !has_containers || !sdk.is_set_up_for_antithesis && !sdk.catalogs.has_any_sdk() {
            return;
        }
        if self.shared.real_time.is_some() {
            let warning = "the backend `docker` judges no assertions, and runs no test commands";
            return self.shared.linux.sdk.properties.warn(warning.to_owned());
        }
        let is_complete = |world: &mut Self| world.shared.linux.sdk.is_setup_complete;
        let owner =
            self.containers().into_iter().find(|it| !self.shared.linux.template_files(*it).is_empty());
        let limit = if owner.is_some() { SETUP_WITHIN } else { OPTIONAL_SETUP_WITHIN };
        if !self.run_for(limit, is_complete)
            && !self.is_over
            && let Some(node) = owner
        {
            let what = format!(
                "has test templates in {TEMPLATES}, but no container emitted `setup_complete` within {} s. Emit it from an \
                 entry point when the deployment is ready, because test commands start only afterwards",
                limit / SECOND
            );
            self.fail(node, &what);
            self.has_not_formed = true;
            return;
        }
        self.read_python_catalogs();
        self.collect_templates();
    }

    /// The SDK for Python declares nothing by itself, but comes with the scanner that Antithesis runs. The scanner's output has
    /// the form of declarations. In a container without it, the command fails, and the catalog stays missing.
    fn read_python_catalogs(&mut self) {
        for node in self.containers() {
            if self.shared.linux.has_unread_catalog(node) {
                let words = ["python3", "-m", "antithesis.catalog", CATALOG, "-o", ASSERTIONS];
                let scan = self.on_node(node, Command::new(words));
                _ = Startup::run(self, node, scan, CATALOG_WITHIN);
            }
        }
    }

    fn containers(&self) -> Vec<usize> {
        self.programs.keys().copied().filter(|node| self.has_sandbox(*node)).collect()
    }

    /// Templates with the same name in several containers are one template.
    fn collect_templates(&mut self) {
        let mut templates = BTreeMap::<String, Vec<TestCommand>>::new();
        for node in self.containers() {
            for file in self.shared.linux.template_files(node) {
                if file.template.starts_with("helper_") {
                    continue;
                }
                let name = format!("{}/{}", file.template, file.name);
                let commands = templates.entry(file.template).or_default();
                let properties = &mut self.shared.linux.sdk.properties;
                match (Role::of(&file.name), file.is_executable) {
                    (Some(role), true) => commands.push(TestCommand { name, role, node }),
                    (Some(_), false) => properties.add_problem(format!(
                        "the test command {name} is not an executable file. Run `chmod +x` on it"
                    )),
                    (None, true) if !file.name.starts_with("helper_") => properties.warn(format!(
                        "{name} does not run, because it has no prefix such as `parallel_driver_` or `helper_`"
                    )),
                    (None, _) => {}
                }
            }
        }
        for (template, commands) in templates {
            let properties = &mut self.shared.linux.sdk.properties;
            if commands.iter().any(|command| command.role.runs_under_faults()) {
                commands.iter().for_each(|command| _ = properties.command(&command.name));
                self.test_commands.templates.push(commands);
            } else {
                properties.warn(format!(
                    "the template {template} does not run, because it has no driver and no `anytime_` command"
                ));
            }
        }
    }
}
