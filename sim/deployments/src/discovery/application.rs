//! Reads the checks of the user's application, and defines what a scenario stores about that application.

use super::HOW_TO_UPDATE;
use super::Wording;
use super::hints::ProjectHints;
use crate::programs::description::{BuiltInClient, ClientProgram};
use firedrill_contract::settings;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

settings! {
    /// The application that `--check` and `--test` make the workload.
    #[non_exhaustive]
    pub struct TestedApplication {
        /// The values of `--check`. They apply in addition to the hint `check`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        check: Vec<String> = Vec::new(),
        /// The values of `--test`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        test: Vec<String> = Vec::new(),
        /// The containers that use the database during a check. In a description, these are the processes that may.
        members: Vec<String> = Vec::new(),
        /// The client libraries that were recognised in them.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        libraries: Vec<String> = Vec::new(),
        /// The reason why no run can be evidence. Only a real engine needs it, because a simulated run finds it out itself.
        #[serde(skip_serializing_if = "Option::is_none")]
        doubt: Option<String> = None,
    }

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

const CHECK_FORM: &str = "write a URL such as http://web:8000/orders, or `POST URL BODY`";

/// Reads one text or a list of them.
pub(super) fn one_or_more<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let value = Value::deserialize(from)?;
    let list =
        if value.is_array() { value } else { json!(Vec::from_iter(Some(value).filter(|it| !it.is_null()))) };
    serde_json::from_value(list).map_err(|_| serde::de::Error::custom("write a text, or a list of texts"))
}

/// Returns the client for `[METHOD] URL [BODY]`. Its request is an append, and every read fails.
pub(crate) fn client_of(check: &str) -> Result<BuiltInClient, String> {
    let first_word = |text: &'_ str| {
        let (word, rest) = text.trim().split_once(char::is_whitespace).unwrap_or((text.trim(), ""));
        (word.to_owned(), rest.trim().to_owned())
    };
    let (first, rest) = first_word(check);
    let (method, (url, body)) =
        if first.contains("://") { ("GET".to_owned(), (first, rest)) } else { (first, first_word(&rest)) };
    let (scheme, rest) = url.split_once("://").ok_or(CHECK_FORM)?;
    let (port, tls) = match &*scheme.to_ascii_lowercase() {
        "http" => (80, Value::Null),
        "https" => (443, json!({})),
        _ => return Err(CHECK_FORM.to_owned()),
    };
    let (server, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    if server.contains('@') {
        return Err(
            "a URL cannot have a login: give `--test` a command that reads it from a variable".to_owned()
        );
    }
    let (host, port) =
        server.rsplit_once(':').map_or((server, Some(port)), |(host, port)| (host, port.parse::<u16>().ok()));
    let is_method = method.chars().all(|it| it.is_ascii_alphabetic())
        && (body.is_empty() || !method.eq_ignore_ascii_case("GET"));
    let port = port.filter(|_| !host.is_empty() && is_method).ok_or(CHECK_FORM)?;
    let path = format!("/{}", path.strip_prefix('/').unwrap_or(path));
    let mut append = json!({ "method": method.to_ascii_uppercase(), "path": path });
    if !body.is_empty() {
        let kind = if body.starts_with(['{', '[']) {
            "application/json"
        } else {
            "application/x-www-form-urlencoded"
        };
        (append["headers"], append["body"]) = (json!({ "Content-Type": kind }), json!(body));
    }
    let requests = json!({ "append": append, "read_list": { "path": path, "failed": [{ "matches": "^" }] } });
    let client = json!({ "protocol": "http", "servers": [format!("{host}:{port}")], "requests": requests, "tls": tls });
    let client: BuiltInClient = serde_json::from_value(client).map_err(|_| CHECK_FORM)?;
    client.settings(&Default::default()).map_err(String::from)?;
    Ok(client)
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
    fn a_check_is_a_url_with_an_optional_method_and_body() {
        let read = |check| {
            let client = json!(client_of(check).ok()?);
            let request = &client["requests"]["append"];
            Some(
                format!(
                    "{} {} {} {}",
                    client["servers"][0], request["method"], request["path"], request["body"]
                )
                .replace('"', ""),
            )
        };
        assert_eq!(read("HTTP://web?a=1").unwrap(), "web:80 GET /?a=1 null");
        assert_eq!(read(" post  https://web:8443/orders  a=1 b").unwrap(), "web:8443 POST /orders a=1 b");
        let wrong = [
            "web:8000/",
            "ftp://web/",
            "http://web:x/",
            "http:///",
            "http://a:b@web/",
            "http://web/ body",
            "POST",
            "",
        ];
        assert_eq!(wrong.map(read), [const { None }; 8]);
    }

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
