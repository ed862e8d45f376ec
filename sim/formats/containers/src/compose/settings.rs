//! Reads `firedrill.yaml`, which has a deployment's files, objectives, hints and accepted risks.
//!
//! A command reads the file once and [keeps](SettingsDocument::keep) it, and `firedrill-import` checks all its keys. Drills name the file, so
//! that stored ones take the current hints and hold none of its passwords.

use crate::compose::values::{self, HINTS};
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::secrets::Passwords;
use firedrill_files::input::yaml::{self, Cursor, Node};
use firedrill_files::input::{Error, Ledger, Place, text};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

pub const FILE_NAME: &str = "firedrill.yaml";
/// The folder into which `firedrill test` writes.
pub const RESULTS: &str = "firedrill-results";
pub const HELP: &str = "`firedrill manual settings` has the keys";

/// The keys at the top of a Compose file.
pub const COMPOSE_KEYS: &str = "version name services include networks volumes configs secrets models x-*";

/// These keys take effect when the drills are written, and no run reads them.
const OF_IMPORT: [&str; 8] =
    ["files", "rto", "rpo", "accept", "objectives", "stores", "incidents", "normal_network"];
const SERVICES: &str = "services";
/// The key that describes machines without containers.
pub const HOSTS: &str = "hosts";

/// The settings of this command, by their canonical paths.
static KEPT: Mutex<BTreeMap<PathBuf, SettingsDocument>> = Mutex::new(BTreeMap::new());

/// The content of a `firedrill.yaml`. Its texts are taken as they stand, without replacing variables.
#[derive(Clone, Debug, Default)]
pub struct SettingsDocument {
    pub path: PathBuf,
    /// All keys that have a value, and the objectives in any case.
    pub fields: Map<String, Value>,
    pub passwords: Passwords,
    /// The line of each key and item, by its path.
    lines: BTreeMap<Vec<String>, usize>,
}

/// Letter case does not count, as on the file systems of macOS and Windows.
pub fn has_settings_name(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.eq_ignore_ascii_case(FILE_NAME))
}

/// Returns a file that was probably meant to have this path of settings, such as `firedrill.yml` or `Firedrill.YAML`.
pub fn misnamed_beside(path: &Path) -> Option<PathBuf> {
    let entries = Path::new(".").join(path.parent()?).read_dir().ok()?.flatten();
    let is_meant = |other: &PathBuf| {
        has_settings_name(other)
            || other.file_name().is_some_and(|name| name.eq_ignore_ascii_case("firedrill.yml"))
    };
    entries.map(|entry| path.with_file_name(entry.file_name())).filter(is_meant).min()
}

/// Whether a file is meant to hold settings, even if it cannot be read.
pub fn is_settings_file(path: &Path) -> bool {
    !matches!(SettingsDocument::recognise(path), Ok(None))
}

fn is_part_of_deployment(top: Cursor<'_>) -> bool {
    let is_service = |(_, service): (&str, Cursor<'_>)| {
        ["image", "build", "extends", HINTS].iter().any(|key| service.get(key).exists())
    };
    let is_compose_file = top.fields().all(|(key, _)| is_listed(COMPOSE_KEYS, key))
        && (top.fields().any(|(key, _)| key != SERVICES) || top.get(SERVICES).fields().any(is_service));
    is_compose_file || top.get("apiVersion").exists()
}

/// Divides input files into those of the deployment and its settings.
///
/// # Errors
/// There are several files of settings, or the one cannot be read.
pub fn separate(files: &[impl AsRef<Path>]) -> Result<(Vec<PathBuf>, Option<SettingsDocument>), Error> {
    let mut others = Vec::new();
    let mut settings: Option<SettingsDocument> = None;
    for path in files.iter().map(AsRef::as_ref) {
        match (SettingsDocument::recognise(path)?, &settings) {
            (None, _) => others.push(path.to_owned()),
            (Some(document), None) => settings = Some(document),
            (Some(_), Some(first)) => {
                return Err(Error::Usage(format!(
                    "a deployment has only one {FILE_NAME}\n  help: give either {} or {}",
                    first.path.display(),
                    path.display()
                )));
            }
        }
    }
    Ok((others, settings))
}

impl SettingsDocument {
    /// Reads a file if it holds settings. A Compose file or a manifest may have their name, and then remains what it is.
    ///
    /// # Errors
    /// Fails as [`read`](Self::read) does.
    pub fn recognise(path: &Path) -> Result<Option<SettingsDocument>, Error> {
        if !has_settings_name(path) {
            return Ok(None);
        }
        if let Some(kept) = SettingsDocument::kept(path) {
            return Ok(Some(kept));
        }
        with_documents(&text::read(&Ledger::default(), path)?, path, |ledger, documents| {
            if documents.iter().any(|document| is_part_of_deployment(document.cursor())) {
                return Ok(None);
            }
            SettingsDocument::of_documents(ledger, documents, path).map(Some)
        })
    }

    /// Reads the file without checking the names of its keys. An empty file is valid.
    ///
    /// # Errors
    /// The file is no single mapping in YAML, or repeats a key. The message contains no password.
    pub fn read(path: &Path) -> Result<SettingsDocument, Error> {
        match SettingsDocument::kept(path) {
            Some(kept) => Ok(kept),
            None => SettingsDocument::of_text(&text::read(&Ledger::default(), path)?, path),
        }
    }

    /// Lets this content stand for its file from now on, so that all runs of a command have the same settings, even if the user edits them meanwhile.
    pub fn keep(&self) {
        if let Ok(file) = self.path.canonicalize() {
            KEPT.lock().unwrap_or_else(PoisonError::into_inner).insert(file, self.clone());
        }
    }

    fn kept(path: &Path) -> Option<SettingsDocument> {
        let file = path.canonicalize().ok()?;
        let kept = KEPT.lock().unwrap_or_else(PoisonError::into_inner).get(&file)?.clone();
        Some(SettingsDocument { path: path.to_owned(), ..kept })
    }

    /// Reads the text of the file at `path`.
    ///
    /// # Errors
    /// Fails as [`read`](Self::read) does.
    pub fn of_text(text: &str, path: &Path) -> Result<SettingsDocument, Error> {
        with_documents(text, path, |ledger, documents| {
            SettingsDocument::of_documents(ledger, documents, path)
        })
    }

    fn of_documents(ledger: &Ledger, documents: &[Node], path: &Path) -> Result<SettingsDocument, Error> {
        if let Some(second) = documents.get(1) {
            return Err(second.entry.place().error("a second document begins here", "remove its `---`"));
        }
        let top = documents.first().map(Node::cursor).unwrap_or_default();
        let mut fields = match values::json(top) {
            Value::Object(fields) => fields,
            Value::Null => Map::new(),
            _ => return Err(top.place().error("expected lines such as `rto: 30s`", HELP)),
        };
        // An objective without a value must be refused, because the drills would pass without it.
        fields.retain(|key, value| !value.is_null() || ["rto", "rpo"].contains(&key.as_str()));
        // All other keys have been marked as used.
        if let Some(repeated) = ledger.account().not_understood.into_iter().find(|it| it.why.is_some()) {
            let what = format!("{}: {}", repeated.name, repeated.why.unwrap_or_default());
            return Err(Place::of(path).at(repeated.line).error(&what, "write each key only once"));
        }
        let mut lines = BTreeMap::new();
        add_lines(top, &[], &mut lines);
        Ok(SettingsDocument { path: path.to_owned(), fields, passwords: ledger.secrets().passwords(), lines })
    }

    /// Returns the line of the value at this path of keys and indices, or else of the nearest one above it.
    pub fn place_of(&self, keys: &[&str]) -> Place {
        let keys = Vec::from_iter(keys.iter().map(|key| (*key).to_owned()));
        let line = (1..=keys.len()).rev().find_map(|length| self.lines.get(&keys[..length]));
        Place::of(&self.path).at(line.copied().unwrap_or(0))
    }

    /// Returns the error for the value at this path of keys.
    pub fn error(&self, keys: &[&str], what: &str, help: &str) -> Error {
        self.place_of(keys).error(&format!("{}: {what}", keys.join(".")), help)
    }

    /// Returns the hints for the whole deployment.
    pub fn hints(&self) -> Map<String, Value> {
        let mut hints = self.read_by_runs();
        hints.remove(SERVICES);
        hints.remove(HOSTS);
        hints
    }

    pub fn has_hosts(&self) -> bool {
        self.fields.contains_key(HOSTS)
    }

    /// Returns the hints for single services, by their names.
    pub fn services(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.fields.get(SERVICES).and_then(Value::as_object).into_iter().flatten()
    }

    /// Returns the keys that can change a run of written drills.
    pub fn read_by_runs(&self) -> Map<String, Value> {
        let mut fields = self.fields.clone();
        fields.retain(|key, _| !OF_IMPORT.contains(&key.as_str()));
        fields
    }
}

/// Parses a text, lets `read` take its documents, and hides the text's passwords in any error.
fn with_documents<T>(
    text: &str,
    path: &Path,
    read: impl FnOnce(&Ledger, &[Node]) -> Result<T, Error>,
) -> Result<T, Error> {
    let ledger = Ledger::default();
    yaml::documents(&ledger, &text::with_line_feeds(text), &Place::of(path))
        .and_then(|documents| read(&ledger, &documents))
        .map_err(|error| error.cleaned(|message| ledger.secrets().hide(message)))
}

fn add_lines(at: Cursor<'_>, path: &[String], lines: &mut BTreeMap<Vec<String>, usize>) {
    let fields = at.fields().map(|(key, field)| (key.to_owned(), field));
    let items = at.items().enumerate().map(|(index, item)| (index.to_string(), item));
    for (key, child) in fields.chain(items) {
        let path = [path, &[key]].concat();
        add_lines(child, &path, lines);
        lines.insert(path, child.place().line);
    }
}

/// Puts the hints of the settings over those of the deployment's own files. Mappings are merged, and any other value
/// replaces the earlier one.
pub fn override_hints(hints: &mut Value, later: &Value) {
    match (hints, later) {
        (_, Value::Null) => {}
        (Value::Object(fields), Value::Object(more)) => {
            for (key, value) in more.iter().filter(|(_, value)| !value.is_null()) {
                override_hints(fields.entry(key).or_insert(Value::Null), value);
            }
        }
        (earlier, _) => *earlier = later.clone(),
    }
}
