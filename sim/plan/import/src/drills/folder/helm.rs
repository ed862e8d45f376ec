//! Holds the options for a chart, and keeps the secrets of `--set` out of the record of an import.

use firedrill_files::input::secrets::{Passwords, Secrets, is_secret_name, known};
use firedrill_files::input::{Error, withheld};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// This file among the copies has the values of `--set` if one is a secret. Git ignores it together with the Secrets.
pub(crate) const PRIVATE_VALUES: &str = "secrets.yaml.set";
const MASKED: &str = "=***";

/// The options that `helm install` has under the same names.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HelmOptions {
    pub values: Vec<PathBuf>,
    pub set: Vec<String>,
    pub release: Option<String>,
}

impl HelmOptions {
    pub fn is_empty(&self) -> bool {
        *self == HelmOptions::default()
    }

    /// Learns the passwords and the long values of `--set`.
    pub fn learn_secrets(&self, secrets: &Secrets) {
        for (name, value) in self.set.iter().flat_map(|it| values_in(it)) {
            secrets.learn_pair(name.rsplit('.').next().unwrap_or_default(), &value);
            secrets.learn_private(&value);
        }
    }

    /// Returns a value of `--set`, or only its first name if it has a secret of the deployment.
    pub fn masked(assignments: &str) -> String {
        match known().hide(assignments) == assignments {
            true => HelmOptions::without_passwords(assignments),
            false => first_name(assignments),
        }
    }

    /// Does the same as [`masked`](Self::masked) for the passwords that the text itself shows.
    pub fn without_passwords(assignments: &str) -> String {
        let mut passwords = Passwords::default();
        passwords.learn_text(assignments);
        let mut names = assignments.split(',').filter_map(|it| it.split_once('=')?.0.rsplit('.').next());
        match names.any(is_secret_name) || !passwords.is_empty() {
            true => first_name(assignments),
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
            withheld::read(&copies.join(PRIVATE_VALUES)).and_then(|it| serde_json::from_str(&it).ok());
        self.set = private.ok_or_else(|| {
            Error::Usage(format!(
                "`--set {masked}` had a secret, which neither git nor the results keep\n  help: give all values of --set again"
            ))
        })?;
        Ok(())
    }
}

fn first_name(assignments: &str) -> String {
    format!("{}{MASKED}", assignments.split('=').next().unwrap_or_default())
}

/// Returns each value of `a=1,b={2,3}` with its name. A backslash protects the next character.
fn values_in(assignments: &str) -> Vec<(String, String)> {
    let mut values = Vec::new();
    let mut name = None;
    let mut text = String::new();
    let mut is_in_list = false;
    let mut letters = assignments.chars().chain([',']);
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => text.extend(letters.next()),
            '=' if name.is_none() => name = Some(std::mem::take(&mut text)),
            '{' if text.is_empty() && !is_in_list => is_in_list = true,
            '}' if is_in_list => is_in_list = false,
            ',' => {
                let own = if is_in_list { name.clone() } else { name.take() };
                values.push((own.unwrap_or_default(), std::mem::take(&mut text)));
            }
            _ => text.push(letter),
        }
    }
    values
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_values_of_set_are_split_as_helm_splits_them() {
        let values = super::values_in(r"a.b=x=1,list={y,z},c=one\,two");
        let shown = Vec::from_iter(values.iter().map(|(name, value)| format!("{name} {value}")));
        assert_eq!(shown, ["a.b x=1", "list y", "list z", "c one,two"]);
    }
}
