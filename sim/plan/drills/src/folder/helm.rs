//! Holds the options for a chart, and keeps the passwords of `--set` out of the record of an import.

use firedrill_input::Error;
use firedrill_input::secrets::{Passwords, is_secret_name};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// This file among the copies has the values of `--set` if one is a password. Git ignores it together with the Secrets.
pub(crate) const PRIVATE_VALUES: &str = "secrets.yaml.set";
const MASKED: &str = "=***";

/// The options that `helm install` has under the same names.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct HelmOptions {
    pub values: Vec<PathBuf>,
    pub set: Vec<String>,
    pub release: Option<String>,
}

impl HelmOptions {
    pub fn is_empty(&self) -> bool {
        *self == HelmOptions::default()
    }

    /// Returns a value of `--set`, or only its first name if it has a password.
    pub fn masked(assignments: &str) -> String {
        let mut passwords = Passwords::default();
        passwords.learn_text(assignments);
        let mut names = assignments.split(',').filter_map(|it| it.split_once('=')?.0.rsplit('.').next());
        match names.any(is_secret_name) || !passwords.is_empty() {
            true => format!("{}{MASKED}", assignments.split('=').next().unwrap_or_default()),
            false => assignments.to_owned(),
        }
    }

    /// Returns these options as the record has them.
    pub(crate) fn recorded(&self, moved: impl Fn(&Path) -> PathBuf) -> HelmOptions {
        HelmOptions {
            values: self.values.iter().map(|path| moved(path)).collect(),
            set: self.set.iter().map(|it| HelmOptions::masked(it)).collect(),
            release: self.release.clone(),
        }
    }

    pub(crate) fn private_text(&self) -> Option<String> {
        self.set
            .iter()
            .any(|it| HelmOptions::masked(it) != *it)
            .then(|| serde_json::json!(self.set).to_string())
    }

    /// Takes each option that is not given from a record. `copies` is the folder with [`PRIVATE_VALUES`].
    pub(crate) fn complete(
        &mut self,
        earlier: &HelmOptions,
        moved: impl Fn(&Path) -> PathBuf,
        copies: &Path,
    ) -> Result<(), Error> {
        if self.values.is_empty() {
            self.values = earlier.values.iter().map(|path| moved(path)).collect();
        }
        self.release = self.release.take().or_else(|| earlier.release.clone());
        if !self.set.is_empty() {
            return Ok(());
        }
        let Some(masked) = earlier.set.iter().find(|it| it.ends_with(MASKED)) else {
            self.set.clone_from(&earlier.set);
            return Ok(());
        };
        let private =
            std::fs::read(copies.join(PRIVATE_VALUES)).ok().and_then(|it| serde_json::from_slice(&it).ok());
        self.set = private.ok_or_else(|| {
            Error::Usage(format!("`--set {masked}` had a password, which git does not keep\n  help: give all values of --set again"))
        })?;
        Ok(())
    }
}
