//! Reads `x-firedrill`, with which a Compose file overrides what Firedrill would find by itself.

use super::application::one_or_more;
use super::products::catalog_beside;
use super::{NodeRole, Wording};
use crate::error::InputError;
use crate::programs::description::{BuiltInClient, ClientProgram, Event, Protocol, Status, Text};
use firedrill_compose::{Place, Project};
use firedrill_contract::units::Span;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::path::Path;

#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ProjectHints {
    pub(crate) client: Option<ClientProgram>,
    /// The requests that get a status of 2xx while the application works, and the commands that succeed then.
    #[serde(deserialize_with = "one_or_more")]
    pub(crate) check: Vec<String>,
    #[serde(deserialize_with = "one_or_more")]
    pub(crate) test: Vec<String>,
    /// The requests and commands whose wrong answers break safety.
    #[serde(deserialize_with = "one_or_more")]
    pub(crate) invariant: Vec<String>,
    /// The path and the content of each file that one of them names.
    #[serde(skip)]
    pub(crate) scripts: BTreeMap<String, (std::path::PathBuf, String)>,
    /// Whether `client` has been made from `check`, and so cannot read anything back.
    #[serde(skip)]
    pub(crate) is_client_a_check: bool,
    /// Whether a single database gets a standby. By default it does.
    pub(crate) standby: Option<bool>,
    /// The commands that form the cluster, each after the name of its container.
    pub(crate) set_up: Vec<String>,
    /// The time at which the clocks begin.
    pub(crate) date: Option<String>,
    /// The address of the Docker host in its LAN.
    pub(crate) host_address: Option<std::net::Ipv4Addr>,
    /// The times that the Docker host needs to start a container, and to fail a look-up.
    pub(crate) start_time: Option<Span>,
    pub(crate) failed_look_up: Option<Span>,
    /// The figures of production, unless the command line gives them.
    pub(crate) data_size: Option<firedrill_contract::units::Bytes>,
    pub(crate) write_rate: Option<crate::size::ByteRate>,
    pub(crate) rates: crate::size::Rates,
    /// The fields of a `server.yaml`.
    pub(crate) drills: Map<String, Value>,
    /// The drills that may fail, as the field of that name in a `server.yaml`.
    pub(crate) accept: Map<String, Value>,
    pub(crate) accept_refusals: Vec<String>,
    pub(crate) cpu_features: Vec<String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ServiceHints {
    pub(crate) ignore: bool,
    pub(crate) role: Option<NodeRole>,
    pub(crate) machine: Option<String>,
    pub(crate) protocol: Option<Protocol>,
    pub(crate) port: Option<u16>,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    pub(crate) database: Option<String>,
    pub(crate) log: BTreeMap<Event, String>,
    pub(crate) status: Option<Status>,
}

/// Deserializes hints, where null gives the defaults. An error names the place and the key, and never quotes a
/// password.
fn read<T: DeserializeOwned + Default>(value: &Value, place: &Place, wording: Wording) -> Result<T, String> {
    if value.is_null() {
        return Ok(T::default());
    }
    crate::read_unquoted(value.clone()).map_err(|error| {
        let path = error.path().to_string();
        // Serde's message would quote the value.
        let what = if path.ends_with("password") {
            "write it in quotes".to_owned()
        } else {
            error.inner().to_string()
        };
        format!("{place}: {}: {what}", format!("{}.{path}", wording.key()).trim_end_matches('.'))
    })
}

/// Checks the hints of a project and its folders of servers, without its images.
///
/// # Errors
/// A hint is invalid. The message gives its file and line.
pub fn check_hints(project: &Project) -> Result<(), String> {
    Ok(validate_hints(project)?)
}

/// Does the same as [`check_hints`], with a typed error.
pub fn validate_hints(project: &Project) -> Result<(), InputError> {
    let files = Vec::from_iter(project.files.iter().map(|path| path.display().to_string()));
    let invalid = |why: String| InputError::Hints(project.passwords.hide(&why));
    let mut hints =
        ProjectHints::read(&project.hints, &project.hints_place, Wording::Compose).map_err(invalid)?;
    hints.read_files(&files, &project.hints_place, Wording::Compose).map_err(invalid)?;
    hints.read_scripts(&files).map_err(invalid)?;
    for service in &project.services {
        ServiceHints::read(&service.hints, service.place_of("x-firedrill"), Wording::Compose)
            .map_err(invalid)?;
    }
    catalog_beside(&files).map_err(|why| InputError::Profile(project.passwords.hide(&why)))?;
    Ok(())
}

impl ProjectHints {
    /// Reads and validates the project's hints. A `client` that looks like a path stands for the program in that file.
    pub(crate) fn read(value: &Value, place: &Place, wording: Wording) -> Result<ProjectHints, String> {
        let mut value = value.clone();
        if let Some(path) = value["client"].as_str().filter(|text| text.contains(['.', '/'])) {
            value["client"] = client_in_file(path);
        }
        let hints: ProjectHints = read(&value, place, wording)?;
        let key = wording.key();
        if hints.start_time.max(hints.failed_look_up) > Some(Span::secs(60)) {
            return Err(format!("{place}: {key}: `start_time` and `failed_look_up` may be at most 60s"));
        }
        let date = hints.date.as_deref().map(super::certificates::read_date).transpose();
        date.map_err(|why| format!("{place}: {key}.date: {why}"))?;
        let refusals = firedrill_binary::refusal_names();
        if let Some(name) = hints.accept_refusals.iter().find(|name| !refusals.contains(&name.as_str())) {
            return Err(format!(
                "{place}: {key}.accept_refusals: write `{name}` as the result of a run names it"
            ));
        }
        hints
            .lines()
            .try_for_each(|it| it.check_form(wording))
            .map_err(|why| format!("{place}: {key}.{why}"))?;
        Ok(hints)
    }

    /// Puts the content of each `{from: FILE}` of the client in its place. The paths begin beside the first of these files.
    pub(crate) fn read_files(
        &mut self,
        files: &[String],
        place: &Place,
        wording: Wording,
    ) -> Result<(), String> {
        let (Some(ClientProgram::Own(client)), Some(first)) = (&mut self.client, files.first()) else {
            return Ok(());
        };
        let key = wording.key();
        for text in client.files.values_mut() {
            if let Text::File { from } = text {
                let content =
                    firedrill_input::text::read(&Default::default(), &Path::new(first).with_file_name(from));
                *text = Text::Whole(content.map_err(|why| format!("{place}: {key}.client: {why}"))?);
            }
        }
        Ok(())
    }

    /// Returns the digests of the client's files.
    pub(crate) fn digests(&self) -> Vec<(String, String)> {
        let Some(ClientProgram::Own(client)) = &self.client else { return Vec::new() };
        let digest =
            |text: &Text| format!("{:016x}", xxhash_rust::xxh3::xxh3_64(json!(text).to_string().as_bytes()));
        client.files.iter().map(|(name, text)| (format!("the client's {name}"), digest(text))).collect()
    }

    /// Returns a digest of the hints about the size of the data, if there are any.
    pub(crate) fn about_size(&self) -> Option<String> {
        let all = Some(json!([self.data_size, self.write_rate, self.rates]))
            .filter(|it| *it != json!([null, null, {}]))?;
        Some(format!("{:016x}", xxhash_rust::xxh3::xxh3_64(all.to_string().as_bytes())))
    }

    pub(crate) fn built_in_client(&self) -> Option<&BuiltInClient> {
        if let Some(ClientProgram::BuiltIn(client)) = &self.client { Some(client) } else { None }
    }
}

/// A file without a known ending needs a first line with `#!`.
fn client_in_file(path: &str) -> Value {
    let name = path.rsplit('/').next().unwrap_or_default();
    let command = match name.rsplit('.').next() {
        Some("py") => json!(["python3", name]),
        Some("js") => json!(["node", name]),
        Some("sh") => json!(["sh", name]),
        _ => json!([format!("./{name}")]),
    };
    json!({ "command": command, "files": { name: { "from": path } } })
}

impl ServiceHints {
    /// Reads a service's hints, and refuses the protocol `http`, and `log` or `status` without both a role and a port.
    pub(crate) fn read(value: &Value, place: &Place, wording: Wording) -> Result<ServiceHints, String> {
        let hints: ServiceHints = read(value, place, wording)?;
        let key = wording.key();
        let tells_roles = !hints.log.is_empty() || hints.status.is_some();
        let what = match hints.protocol {
            Some(Protocol::Http) => {
                "HTTP has no standard requests: leave `protocol` out, and give the project a `client`"
            }
            _ if tells_roles && (hints.port.is_none() || hints.role.is_none()) => {
                "`log` and `status` need a `role` and a `port`"
            }
            _ => return Ok(hints),
        };
        Err(format!("{place}: {key}: {what}"))
    }

    /// Whether the hints say how to recognise the primary.
    pub(crate) fn tell_primary(&self) -> bool {
        self.status.is_some() || self.log.contains_key(&Event::Primary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_in_quotes_is_a_number_only_where_one_is_needed() {
        let read = |hints: Value| ServiceHints::read(&hints, &Place::default(), Wording::Compose);
        let hints = read(json!({"password": "6379", "port": "6379", "ignore": "true"})).unwrap();
        assert_eq!((hints.password.as_deref(), hints.port, hints.ignore), (Some("6379"), Some(6379), true));
        assert!(read(json!({"port": "70000"})).is_err() && read(json!({"port": "redis"})).is_err());
    }

    #[test]
    fn a_wrong_hint_is_named_with_its_place_and_without_its_password() {
        let place = Place { file: "compose.yaml".to_owned(), line: 7 };
        let error = |hints: Value| ServiceHints::read(&hints, &place, Wording::Compose).err().unwrap();
        assert!(error(json!({"rol": "data"})).starts_with("compose.yaml:7: x-firedrill.rol: unknown field"));
        assert_eq!(
            error(json!({"password": 918273})),
            "compose.yaml:7: x-firedrill.password: write it in quotes"
        );
        assert!(error(json!({"log": {"primary": "leads"}})).contains("need a `role` and a `port`"));
        assert!(ProjectHints::read(&json!({"check": "app/health"}), &place, Wording::Compose).is_err());
        assert!(ProjectHints::read(&json!({"test": ["web true", "web"]}), &place, Wording::Compose).is_err());
    }
}
