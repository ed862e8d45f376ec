//! Joins the checks of the options and the hints.

use super::HOW_TO_UPDATE;
use super::Wording;
use super::hints::ProjectHints;
use crate::error::CheckOptionError;
use crate::programs::application::notation::{Requests, content_of, is_file};
use crate::programs::application::{Line, client_of, has_written_secret, lines};
use crate::programs::description::ClientProgram;
use firedrill_engine::topology::TestedApplication;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// Reads one text or a list of them.
pub(super) fn one_or_more<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let value = Value::deserialize(from)?;
    let list =
        if value.is_array() { value } else { json!(Vec::from_iter(Some(value).filter(|it| !it.is_null()))) };
    serde_json::from_value(list).map_err(|_| serde::de::Error::custom("write a text, or a list of texts"))
}

impl Line<'_> {
    /// The error begins with the name of the option. A file is checked when it is read.
    pub(super) fn check_form(&self, wording: Wording) -> Result<(), String> {
        let checked = match self.is_request {
            true if is_file(self.text) => Ok(()),
            true => Requests::read(self.text).map(drop),
            false if self.text.trim().contains(char::is_whitespace) => Ok(()),
            false => Err(format!("write {} and then its command, as in `web pytest -q`", wording.member())),
        };
        checked.map_err(|why| format!("{}: {why}", self.option))
    }
}

/// Reads the values of `--check`, `--test` and `--invariant`. `stored` returns the path of a file as it is seen from the deployment's first file.
/// Without such a path, the content of the file is stored.
///
/// # Errors
/// A value has the wrong form, or holds a secret.
pub fn application_of_options(
    options: [&[String]; 3],
    stored: &dyn Fn(&Path) -> Option<PathBuf>,
) -> Result<Option<TestedApplication>, CheckOptionError> {
    let mut given = TestedApplication::default();
    for line in lines(options) {
        line.check_form(Wording::Compose).map_err(CheckOptionError::Form)?;
        let option = line.option;
        let mut text = line.text.to_owned();
        if line.is_request && is_file(&text) {
            let content = content_of(Path::new(&text))
                .map_err(|why| CheckOptionError::UnreadableFile { option, why })?;
            text = stored(Path::new(&text)).map_or(content, |path| path.display().to_string());
        }
        let requests = if line.is_request { Requests::read(&text).ok() } else { None };
        if requests.as_ref().map_or(has_written_secret(&text), Requests::has_written_secret) {
            let variable = if line.is_request {
                "`{{ NAME }}`, from your shell or a service"
            } else {
                "of its container"
            };
            return Err(CheckOptionError::Secret { option, variable });
        }
        given.titles.push(requests.map_or_else(|| text.clone(), |it| it.title()));
        given.has_invariant |= line.is_invariant();
        match option {
            "check" => given.check.push(text),
            "test" => given.test.push(text),
            _ => given.invariant.push(text),
        }
    }
    Ok(Some(given).filter(TestedApplication::has_options))
}

/// Whether a value of `--check` or `--invariant` is a path.
pub fn names_file(check: &str) -> bool {
    is_file(check)
}

impl ProjectHints {
    pub(crate) fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        lines([&self.check, &self.test, &self.invariant])
    }

    pub(crate) fn tests_application(&self) -> bool {
        self.lines().next().is_some()
    }

    /// Reads the files that the checks name.
    pub(crate) fn read_scripts(&mut self, files: &[String]) -> Result<(), String> {
        let read = |name: &str| {
            let names_file =
                |hint: &Value| *hint == name || hint.as_array().is_some_and(|all| all.contains(&json!(name)));
            let path = Self::path_of(self.settings.as_ref(), |it| it.values().any(names_file), files, name);
            content_of(&path).map(|content| (name.to_owned(), (path, content)))
        };
        let names = self.lines().filter(|it| it.is_request && is_file(it.text));
        self.scripts = names.map(|it| read(it.text)).collect::<Result<_, _>>()?;
        Ok(())
    }

    pub(crate) fn digests_of_scripts(&self) -> impl Iterator<Item = (String, String)> {
        let digest = |text: &str| format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()));
        self.scripts.iter().map(move |(name, (_, text))| (format!("the check {name}"), digest(text)))
    }

    /// Adds the checks that the drills have stored from the command line to those of the hints. It fails if hinted
    /// checks or invariants have appeared or gone since the drills were written. `has_stored_roles` is false while they
    /// are being written.
    pub(crate) fn merge_stored_checks(
        &mut self,
        stored: Option<&TestedApplication>,
        has_stored_roles: bool,
    ) -> Result<(), String> {
        if has_stored_roles && !self.invariant.is_empty() && stored.is_none_or(|it| !it.has_invariant) {
            return Err(format!(
                "the setting `invariant` was added after the drills were written: {HOW_TO_UPDATE}"
            ));
        }
        match (stored, &self.check[..]) {
            (Some(stored), _) if stored.has_options() => {
                self.check.extend(stored.check.iter().cloned());
                self.test.extend(stored.test.iter().cloned());
                self.invariant.extend(stored.invariant.iter().cloned());
            }
            _ if !has_stored_roles || stored.is_some() == self.tests_application() => {}
            // In drills without `tested_application`, the check takes the place of the database's client.
            (None, [check]) if self.test.is_empty() && self.client.is_none() => {
                self.client = Some(ClientProgram::BuiltIn(client_of(check)?.into()));
                self.is_client_a_check = true;
                self.check.clear();
            }
            _ => {
                return Err(format!(
                    "the setting `check` or `test` has changed since the drills were written: {HOW_TO_UPDATE}"
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drills_without_a_tested_application_keep_the_check_as_their_client() {
        let hints =
            || ProjectHints { check: vec!["http://app/health".to_owned()], ..ProjectHints::default() };
        let mut stored = hints();
        let mut new = hints();
        stored.merge_stored_checks(None, true).unwrap();
        new.merge_stored_checks(None, false).unwrap();
        assert_eq!(stored.built_in_client().unwrap().servers, ["app:80"]);
        assert!(!stored.tests_application() && new.tests_application() && new.client.is_none());
        assert!(
            ProjectHints::default().merge_stored_checks(Some(&TestedApplication::default()), true).is_err()
        );
    }
}
