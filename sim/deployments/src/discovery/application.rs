//! Joins the checks of the options and the hints, and defines what a scenario stores about a managed database.

use super::HOW_TO_UPDATE;
use super::Wording;
use super::hints::ProjectHints;
use crate::programs::application::{TestedApplication, client_of};
use crate::programs::description::ClientProgram;
use firedrill_contract::settings;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

settings! {
    /// A single database that stands for a managed one.
    #[non_exhaustive]
    pub struct ManagedDatabase {
        /// Its container, whose names are the endpoint.
        primary: String = String::new(),
        /// The container that is added, unless a hint forbids that.
        #[serde(skip_serializing_if = "Option::is_none")]
        standby: Option<String> = None,
        /// The server, its port, and the folder of its data.
        product: String = String::new(),
        /// The port for clients.
        port: u16 = 0,
        /// The folder of its data, which the standby does not share.
        data_folder: String = String::new(),
    }
}

/// Reads one text or a list of them.
pub(super) fn one_or_more<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let value = Value::deserialize(from)?;
    let list =
        if value.is_array() { value } else { json!(Vec::from_iter(Some(value).filter(|it| !it.is_null()))) };
    serde_json::from_value(list).map_err(|_| serde::de::Error::custom("write a text, or a list of texts"))
}

pub(super) fn check_test(line: &str, wording: Wording) -> Result<(), String> {
    let form = || format!("write {} and then its command, as in `web pytest -q`", wording.member());
    line.trim().contains(char::is_whitespace).then_some(()).ok_or_else(form)
}

impl TestedApplication {
    /// Returns the application that these options of the command line test, if there are any.
    ///
    /// # Errors
    /// A value has the wrong form.
    #[doc(hidden)]
    pub fn of_options(check: &[String], test: &[String]) -> Result<Option<TestedApplication>, String> {
        check.iter().try_for_each(|it| client_of(it).map(drop)).map_err(|why| format!("--check: {why}"))?;
        test.iter()
            .try_for_each(|it| check_test(it, Wording::Compose))
            .map_err(|why| format!("--test: {why}"))?;
        let given =
            TestedApplication { check: check.to_vec(), test: test.to_vec(), ..TestedApplication::default() };
        Ok(Some(given).filter(TestedApplication::has_options))
    }

    fn has_options(&self) -> bool {
        !self.check.is_empty() || !self.test.is_empty()
    }
}

impl ProjectHints {
    pub(crate) fn tests_application(&self) -> bool {
        !self.check.is_empty() || !self.test.is_empty()
    }

    /// Applies what the drills have stored. `is_surveyed` is false while they are being written.
    pub(crate) fn settle_checks(
        &mut self,
        stored: Option<&TestedApplication>,
        is_surveyed: bool,
    ) -> Result<(), String> {
        match (stored, &self.check[..]) {
            (Some(stored), _) if stored.has_options() => {
                self.check.extend(stored.check.iter().cloned());
                self.test.extend(stored.test.iter().cloned());
            }
            _ if !is_surveyed || stored.is_some() == self.tests_application() => {}
            // In drills without `tested_application`, the check takes the place of the database's client.
            (None, [check]) if self.test.is_empty() && self.client.is_none() => {
                (self.client, self.is_client_a_check) =
                    (Some(ClientProgram::BuiltIn(client_of(check)?.into())), true);
                self.check.clear();
            }
            _ => {
                return Err(format!(
                    "the hint `check` or `test` has changed since the drills were written: {HOW_TO_UPDATE}"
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
        let (mut stored, mut new) = (hints(), hints());
        stored.settle_checks(None, true).unwrap();
        new.settle_checks(None, false).unwrap();
        assert_eq!(stored.built_in_client().unwrap().servers, ["app:80"]);
        assert!(!stored.tests_application() && new.tests_application() && new.client.is_none());
        assert!(ProjectHints::default().settle_checks(Some(&TestedApplication::default()), true).is_err());
    }
}
