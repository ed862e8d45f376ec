//! Defines what every system hands to the backend `binary`, whether a description or the settings of a model produce it.

use super::installed::Installed;
use super::{compose, kubernetes};
use firedrill_binary::{Deployment, Program};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The facts that a run learns only while its containers start.
#[derive(Clone, Default)]
pub struct Findings {
    pub software: String,
    pub digests: BTreeMap<String, String>,
    /// The name of the Compose project, which is a part of its containers' names.
    pub project: String,
    pub passwords: BTreeSet<String>,
    /// The facts that the causes of a run can state.
    pub setup: Option<firedrill_checkers::record::setup::Setup>,
    /// The processes of each container at the end of the discovery.
    pub(crate) processes: Vec<Vec<firedrill_binary::Running>>,
    /// The containers in which the discovery has seen a database, even if it has failed.
    pub(crate) databases: Vec<String>,
    pub(crate) discovered_project: Option<compose::DiscoveredProject>,
    pub(crate) discovered_pods: Option<kubernetes::DiscoveredCluster>,
}

impl Findings {
    /// Has the run of this thread, and all output of the process, mask the secrets that are known so far.
    pub fn mask_passwords(&self) {
        let mut known = firedrill_files::secrets::Passwords::default();
        for secret in &self.passwords {
            known.learn(secret);
            // A private value counts even if it looks like a path or a variable.
            if firedrill_files::secrets::is_long(secret) && !secret.contains('\n') {
                known.insert(secret);
            }
        }
        // The process knows which of its secrets only their source has made secret, and a patch may change those.
        let of_process = firedrill_files::secrets::known();
        let mut new = firedrill_files::secrets::Passwords::default();
        known.iter().filter(|secret| !of_process.contains(secret)).for_each(|secret| new.insert(secret));
        firedrill_files::secrets::remember(&new);
        firedrill_files::secrets::run::with_passwords(|all| all.add_all(&known));
    }
}

/// What runs on the backend `binary`.
pub struct RealPrograms {
    /// The software and its release, for results.
    pub software: String,
    /// How the configuration files differ from the user's.
    pub changes: Vec<String>,
    /// The first words of operators' commands that only the model takes.
    pub modelled_commands: Vec<&'static str>,
    pub deployment: firedrill_binary::Deployment,
    /// The deployment's watcher completes these while the containers start.
    pub findings: Rc<RefCell<Findings>>,
}

impl RealPrograms {
    /// A deployment of these programs, by the indices of their processes. Operators' commands find what is `installed`.
    pub fn new(software: String, installed: &[Installed], programs: BTreeMap<usize, Program>) -> Self {
        let environment = Installed::search_path(installed);
        RealPrograms {
            software,
            findings: Rc::default(),
            changes: Vec::new(),
            modelled_commands: Vec::new(),
            deployment: Deployment { programs, environment, ..Deployment::default() },
        }
    }
}
