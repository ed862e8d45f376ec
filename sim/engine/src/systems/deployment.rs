//! Defines what every system hands to the backend `binary`, whether a description or the settings of a model produce it.

use super::installed::Installed;
use super::{compose, kubernetes};
use firedrill_binary::{Deployment, Program};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The problem with which a survey ends its world, because it needs no run.
pub(crate) const SURVEYED: &str = "the survey is complete";

/// The facts that a run learns only while its containers start.
#[derive(Clone, Default)]
pub(crate) struct Findings {
    pub(crate) software: String,
    pub(crate) digests: BTreeMap<String, String>,
    pub(crate) passwords: BTreeSet<String>,
    pub(crate) survey: Option<compose::Survey>,
    pub(crate) survey_of_pods: Option<kubernetes::Survey>,
}

/// What runs on the backend `binary`.
#[doc(hidden)]
#[non_exhaustive]
pub struct RealPrograms {
    /// The software and its release, for results.
    pub(crate) software: String,
    /// How the configuration files differ from the user's.
    pub(crate) changes: Vec<String>,
    /// The first words of operators' commands that only the model takes.
    pub(crate) modelled_commands: Vec<&'static str>,
    pub(crate) deployment: firedrill_binary::Deployment,
    /// The deployment's watcher completes these while the containers start.
    pub(crate) findings: Rc<RefCell<Findings>>,
}

impl RealPrograms {
    /// A deployment of these programs, by the indices of their processes. Operators' commands find what is `installed`.
    pub(super) fn new(software: String, installed: &[Installed], programs: BTreeMap<usize, Program>) -> Self {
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
