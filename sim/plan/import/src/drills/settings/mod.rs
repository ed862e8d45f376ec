//! Checks a `firedrill.yaml`, and takes from it what the drills need: the files, the objectives and the accepted risks.
//!
//! The hints are left to `firedrill-deployments`, because every run reads them again.

mod renderer;
mod schema;
mod service;
mod spelling;
#[cfg(test)]
mod tests;

pub use renderer::{KUSTOMIZATIONS, Renderer, dot_if_empty};
pub use schema::schema;
pub(crate) use service::KEYS as OF_SERVICE;

use crate::drills::Draft;
use firedrill_checkers::text::listed;
use firedrill_containers::compose::settings::{FILE_NAME, HELP, SettingsDocument, has_settings_name};
use firedrill_contract::terms::CompactSort;
use firedrill_deployments::settings_file::check_hints;
use firedrill_engine::drills::profile::{self, Profile};
use firedrill_engine::scenario::Span;
use firedrill_engine::scenario::risks::Risks;
use firedrill_files::input::Error;
use firedrill_files::input::text::normalized;
use serde_json::{Value, json};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Faults last longer than the recovery time objective, so a larger one would make the runs very long.
pub(crate) const RTO_RANGE: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(3_600);

pub const RISKS_HELP: &str = "`firedrill manual ci` has the fields";

/// A `firedrill.yaml` whose keys and values are valid.
#[derive(Clone)]
pub struct ProjectSettings {
    pub(crate) file: SettingsDocument,
    /// The entries of `files`, as paths from the working folder.
    entries: Vec<PathBuf>,
    pub(crate) rto: Option<Duration>,
    pub(crate) rpo: Option<Duration>,
    accept: Risks,
    pub(crate) service: service::Service,
}

impl ProjectSettings {
    pub(crate) fn read(path: &Path) -> Result<ProjectSettings, Error> {
        ProjectSettings::of(SettingsDocument::read(path)?)
    }

    /// Checks a file without its deployment.
    ///
    /// # Errors
    /// A key or a value is invalid. The message has its line, and no password.
    pub fn of(file: SettingsDocument) -> Result<ProjectSettings, Error> {
        let passwords = file.passwords.clone();
        ProjectSettings::check(file).map_err(|error| error.cleaned(|message| passwords.hide(message)))
    }

    fn check(file: SettingsDocument) -> Result<ProjectSettings, Error> {
        spelling::check(&file)?;
        for key in ["services", "drills", "accept"] {
            if file.fields.get(key).is_some_and(|value| !value.is_object()) {
                return Err(file.error(&[key], "expected names with their values", HELP));
            }
        }
        check_hints(&file).map_err(|why| Error::BadInput(format!("{why}\n  help: {HELP}")))?;
        for (key, value) in fields_of(&file, "drills") {
            Profile::of_fields(json!({ key: value }))
                .map_err(|why| file.error(&["drills", key], &why.to_string(), profile::HELP))?;
        }
        if file.has_hosts() && file.fields.contains_key("files") {
            return Err(file.error(
                &["files"],
                "a deployment has either `files` or `hosts`",
                "remove one of them",
            ));
        }
        let rto = time(&file, "rto")?;
        if rto.is_some_and(|rto| !RTO_RANGE.contains(&rto)) {
            return Err(file.error(&["rto"], "this time must be between 1ms and 1h", HELP));
        }
        Ok(ProjectSettings {
            entries: entries(&file)?,
            rto,
            rpo: time(&file, "rpo")?,
            accept: risks_in(&file)?,
            service: service::Service::read(&file)?,
            file,
        })
    }

    pub fn path(&self) -> &Path {
        &self.file.path
    }

    /// Whether the key `files` or `hosts` names the deployment.
    pub fn names_files(&self) -> bool {
        !self.entries.is_empty() || self.has_hosts()
    }

    pub fn has_hosts(&self) -> bool {
        self.file.has_hosts()
    }

    /// Returns the files of the deployment. A folder stands for its YAML and JSON files, as in `kubectl apply -f`,
    /// unless it is a chart or a kustomization.
    ///
    /// # Errors
    /// The settings name no file, or one that is missing.
    pub fn files(&self) -> Result<Vec<PathBuf>, Error> {
        if !self.names_files() {
            return Err(Error::Usage(format!(
                "{} names no files of a deployment\n  help: give them before it, add `files: [compose.yaml]`, or let `firedrill test` find them",
                self.file.path.display()
            )));
        }
        let mut all = Vec::new();
        for (index, entry) in self.entries.iter().enumerate() {
            let entry = &dot_if_empty(entry.clone());
            let is_whole = entry.is_file() || entry.is_dir() && Renderer::of(entry).is_some();
            let found = if is_whole { vec![entry.clone()] } else { files_in(entry) };
            if found.is_empty() {
                let place = self.file.place_of(&["files", &index.to_string()]);
                let what = if entry.is_dir() { "has no YAML or JSON file" } else { "does not exist" };
                return Err(Error::Missing(format!(
                    "{place}: files: {} {what}\n  help: write the path of a file or a folder, as seen from {FILE_NAME}",
                    entry.display()
                )));
            }
            all.extend(found);
        }
        Ok(all)
    }

    pub(crate) fn digest_of_risks(&self) -> String {
        format!("{:016x}", xxhash_rust::xxh3::xxh3_64(json!(self.accept).to_string().as_bytes()))
    }

    pub(crate) fn digest_of_service(&self) -> String {
        service::digest(&self.file)
    }

    /// Adds the accepted risks and the facts about the service to a draft. It fails if the draft runs no containers, which alone can follow hints.
    pub(crate) fn apply_to(&self, deployment: &mut Draft) -> Result<(), Error> {
        let hints = self.file.read_by_runs();
        if let Some(first) = hints.keys().next()
            && !deployment.topology.runs_containers()
        {
            let keys = listed(&Vec::from_iter(hints.keys().map(|key| format!("`{key}`"))));
            return Err(Error::Usage(format!(
                "{}: only containers can follow {keys}\n  help: give a Compose file or manifests, or leave the hints out",
                self.file.place_of(&[first])
            )));
        }
        deployment.profile.accept.extend(self.accept.clone());
        deployment.follow_service(self)
    }
}

fn fields_of<'a>(
    file: &'a SettingsDocument,
    key: &str,
) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
    file.fields.get(key).and_then(Value::as_object).into_iter().flatten()
}

/// Reads an objective. Zero needs no unit.
fn time(file: &SettingsDocument, key: &str) -> Result<Option<Duration>, Error> {
    let Some(value) = file.fields.get(key) else { return Ok(None) };
    if *value == 0 || *value == "0" {
        return Ok(Some(Duration::ZERO));
    }
    match value.as_str().and_then(|text| text.parse::<Span>().ok()) {
        Some(time) => Ok(Some(time.0)),
        None => Err(file.error(&[key], "this is no time", "write a time with its unit, such as 30s")),
    }
}

fn entries(file: &SettingsDocument) -> Result<Vec<PathBuf>, Error> {
    let Some(value) = file.fields.get("files") else { return Ok(Vec::new()) };
    let names = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let path = |name: &Value| Some(normalized(&file.path.with_file_name(name.as_str()?)));
    names.iter().map(path).collect::<Option<_>>().ok_or_else(|| {
        file.error(&["files"], "expected paths", "write a list, such as `files: [compose.yaml]`")
    })
}

/// Returns the entries of `accept`, whatever the other keys hold.
///
/// # Errors
/// A risk is invalid.
pub fn risks_in(file: &SettingsDocument) -> Result<Risks, Error> {
    if file.fields.get("accept").is_some_and(|value| !value.is_object()) {
        return Err(file.error(
            &["accept"],
            "expected lines such as `long-cut: {reason: TEXT, rpo: 5s}`",
            RISKS_HELP,
        ));
    }
    let mut all = Risks::new();
    for (name, risk) in fields_of(file, "accept") {
        let invalid =
            |why: &dyn std::fmt::Display| file.error(&["accept", name], &why.to_string(), RISKS_HELP);
        let profile = Profile::of_fields(json!({ "accept": { name: risk } })).map_err(|why| invalid(&why))?;
        all.extend(profile.accept);
    }
    Ok(all)
}

/// Returns the YAML and JSON files of a folder by their names, without hidden ones and without the settings. The empty
/// path is the working folder.
pub fn files_in(folder: &Path) -> Vec<PathBuf> {
    let is_wanted = |name: &std::ffi::OsString| {
        let name = name.to_string_lossy();
        let has_ending = [".yaml", ".yml", ".json"].iter().any(|ending| name.ends_with(ending));
        has_ending && !name.starts_with('.') && !has_settings_name(Path::new(&*name))
    };
    let entries = Path::new(".").join(folder).read_dir().into_iter().flatten().flatten();
    let paths = entries.map(|entry| entry.file_name()).filter(is_wanted).map(|name| folder.join(name));
    let mut files = Vec::from_iter(paths.filter(|path| path.is_file()));
    files.compact_sort();
    files
}
