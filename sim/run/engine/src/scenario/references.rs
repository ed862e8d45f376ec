//! Lets a stored scenario refer to its passwords and files, so that users can publish it.
//!
//! `***(1)` stands for the password that the first entry of the list `passwords` locates in one of the user's scenario files.
//! The passwords of built-in scenarios are public, and stay.

use super::deployment::inserted;
use super::load::decode;
use firedrill_files::input::text::normalized;
use firedrill_files::secrets::{MASK, Passwords, is_secret_name};
use firedrill_gallery::BUILT_IN;
use firedrill_simulator::trace::StableHasher;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};

const KEY: &str = "passwords";

/// The fields of a system of containers that list paths of this machine.
pub(super) const PATH_FIELDS: [&str; 4] = ["files", "upgrade_files", "env_files", "images"];

/// The user's scenario files that this process has read, each with its deployment inserted. A command may derive any number
/// of scenarios from them.
static SOURCES: Mutex<BTreeMap<PathBuf, String>> = Mutex::new(BTreeMap::new());

/// The place of a password. It survives a change of the password, and does not show its length.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Reference {
    /// The path from the working folder.
    file: PathBuf,
    /// A JSON pointer.
    field: String,
    /// The number of bytes in that field before the password, and after it.
    before: usize,
    after: usize,
    /// A short digest of those bytes. If they have changed, the numbers locate something else.
    surroundings: u16,
}

fn digest_of_surroundings(before: &str, after: &str) -> u16 {
    StableHasher::digest(&(before, after)) as u16
}

#[derive(Debug, thiserror::Error)]
#[error(
    "{path} takes a password from {file}, which is missing or has changed\n  \
     help: run this command in the folder in which the original command ran"
)]
pub struct MissingPassword {
    path: String,
    file: String,
}

pub(super) fn add_source(path: &Path, text: &str) {
    if !path.starts_with(BUILT_IN) {
        SOURCES.lock().unwrap_or_else(PoisonError::into_inner).insert(relative(path), text.to_owned());
    }
}

/// Lets a reproducer provide the passwords of its scenario. Those of earlier releases have them, and no other file may.
pub fn add_reproducer(path: &Path, scenario: &Value) {
    let text = scenario.to_string();
    if !are_in(&text) {
        add_source(path, &text);
    }
}

fn placeholder(index: usize) -> String {
    format!("{MASK}({})", index + 1)
}

/// Whether the text of a scenario has references to passwords.
pub(super) fn are_in(text: &str) -> bool {
    text.contains(&placeholder(0))
}

/// Returns the texts and numbers of a document with their JSON pointers.
fn leaves(value: &Value, pointer: &str) -> Vec<(String, String)> {
    let below =
        |key: &str, inner| leaves(inner, &format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1")));
    match value {
        Value::Object(fields) => fields.iter().flat_map(|(key, inner)| below(key, inner)).collect(),
        Value::Array(items) => {
            items.iter().enumerate().flat_map(|(at, it)| below(&at.to_string(), it)).collect()
        }
        Value::String(text) => vec![(pointer.to_owned(), text.clone())],
        Value::Number(number) => vec![(pointer.to_owned(), number.to_string())],
        Value::Null | Value::Bool(_) => Vec::new(),
    }
}

/// Finds a password in the user's files. The file of the scenario with this `name` and the same `field` come first.
fn locate(password: &str, name: &Value, field: &str) -> Option<Reference> {
    let quoted = json!(password).to_string();
    let sources = SOURCES.lock().unwrap_or_else(PoisonError::into_inner);
    let mut found = Vec::new();
    for (file, text) in
        sources.iter().filter(|(_, text)| text.contains(quoted.trim_matches('"')) || text.contains('\\'))
    {
        let source: Value = serde_json::from_str(text).unwrap_or_default();
        for (own, text) in leaves(&source, "") {
            let Some(before) = text.find(password) else { continue };
            let after = text.len() - before - password.len();
            let rank = (source["name"] != *name, own != field, before + after);
            let surroundings = digest_of_surroundings(&text[..before], &text[text.len() - after..]);
            found.push((rank, Reference { file: file.clone(), field: own, before, after, surroundings }));
        }
    }
    found.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, reference)| reference)
}

/// Replaces these passwords in the JSON of a scenario with references.
pub fn insert(scenario: &mut Value, passwords: &Passwords) {
    if scenario.get(KEY).is_some() {
        return;
    }
    let name = scenario["name"].clone();
    let mut references = Vec::new();
    for (field, text) in leaves(scenario, "").into_iter().filter(|(field, _)| field != "/name") {
        let is_named = field.split('/').any(|key| is_secret_name(key) || key == "settings");
        let ranges = match scenario.pointer(&field) {
            _ if is_named && passwords.contains(&text) => Vec::from_iter(std::iter::once(0..text.len())),
            Some(Value::String(_)) => passwords.ranges_in(&text),
            _ => continue,
        };
        let mut shown = text.clone();
        for range in ranges.into_iter().rev() {
            let Some(reference) = locate(&text[range.clone()], &name, &field) else { continue };
            let index = references.iter().position(|known| *known == reference).unwrap_or(references.len());
            references.extend((index == references.len()).then_some(reference));
            shown.replace_range(range, &placeholder(index));
        }
        if shown != text
            && let Some(value) = scenario.pointer_mut(&field)
        {
            *value = shown.into();
        }
    }
    if !references.is_empty() {
        scenario[KEY] = json!(references);
    }
}

/// Returns the password that a reference locates. Its file is sought from the working folder, and then from the folders
/// above the `holder` of the reference.
fn password(reference: &Reference, holder: &Path) -> Option<Value> {
    let folders = [Path::new("")].into_iter().chain(holder.ancestors().skip(1));
    let path = folders.map(|folder| folder.join(&reference.file)).find(|path| path.is_file())?;
    let mut text = decode(&std::fs::read(&path).ok()?, "").ok()?;
    let json: Value = serde_json::from_str(&text).ok()?;
    if json.get("capsule").is_some() {
        // A derived reproducer may have taken the place of the one with the password.
        text = Some(json["scenario"].to_string()).filter(|text| !are_in(text))?;
    } else {
        // A search also takes the file of a deployment in the place of a scenario.
        if json.get("system").is_none() {
            text = json!({"system": path.file_name()?.to_str()?}).to_string();
        }
        text = inserted(text, &path).ok()?;
    }
    add_source(&path, &text);
    match serde_json::from_str::<Value>(&text).ok()?.pointer(&reference.field)? {
        Value::String(field) => {
            let (before, rest) = field.split_at_checked(reference.before)?;
            let (password, after) = rest.split_at_checked(rest.len().checked_sub(reference.after)?)?;
            (digest_of_surroundings(before, after) == reference.surroundings).then(|| password.into())
        }
        number @ Value::Number(_) => Some(number.clone()),
        _ => None,
    }
}

/// Puts the passwords back into the JSON of a scenario, which the file `holder` stores.
///
/// # Errors
/// A file with a password is missing, or no longer has that field.
pub fn resolve(scenario: &mut Value, holder: &Path) -> Result<(), MissingPassword> {
    let Ok(references) = Vec::<Reference>::deserialize(&scenario[KEY]) else { return Ok(()) };
    remove_list(scenario);
    for (index, reference) in references.iter().enumerate() {
        let password = password(reference, holder).ok_or_else(|| MissingPassword {
            path: holder.display().to_string(),
            file: reference.file.display().to_string(),
        })?;
        let placeholder = placeholder(index);
        let as_text = password.as_str().map_or_else(|| password.to_string(), str::to_owned);
        for (field, text) in leaves(scenario, "").into_iter().filter(|(_, text)| text.contains(&placeholder))
        {
            let value = if text == placeholder {
                password.clone()
            } else {
                text.replace(&placeholder, &as_text).into()
            };
            scenario.pointer_mut(&field).into_iter().for_each(|own| own.clone_from(&value));
        }
    }
    Ok(())
}

fn remove_list(scenario: &mut Value) {
    scenario.as_object_mut().into_iter().for_each(|fields| drop(fields.remove(KEY)));
}

/// Does the same as [`resolve`] for a text. One without references stays as it is.
pub(super) fn resolved(text: String, holder: &Path) -> Result<String, MissingPassword> {
    let parsed = are_in(&text).then(|| serde_json::from_str::<Value>(&text).ok()).flatten();
    let Some(mut scenario) = parsed.filter(|it| it.get(KEY).is_some()) else { return Ok(text) };
    resolve(&mut scenario, holder).map(|()| scenario.to_string())
}

/// Returns the text of a scenario that keeps the placeholders as its passwords, which is enough for a report.
pub(super) fn unresolved(text: &str) -> String {
    let mut scenario: Value = serde_json::from_str(text).unwrap_or_default();
    remove_list(&mut scenario);
    scenario.to_string()
}

/// Returns the path by which the working folder reaches a file.
pub fn relative(path: &Path) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    let path = normalized(&here.join(path));
    let common = here.components().zip(path.components()).take_while(|(a, b)| a == b).count();
    let up = here.components().skip(common).map(|_| Component::ParentDir);
    let relative = PathBuf::from_iter(up.chain(path.components().skip(common)));
    if relative.as_os_str().is_empty() { ".".into() } else { relative }
}

fn change_paths(scenario: &mut Value, change: impl Fn(&Path) -> Option<PathBuf>) {
    for system in ["compose", "kubernetes"] {
        for field in PATH_FIELDS {
            let paths =
                scenario.pointer_mut(&format!("/system/{system}/{field}")).and_then(Value::as_array_mut);
            for path in paths.into_iter().flatten() {
                if let Some(changed) = path.as_str().and_then(|it| change(Path::new(it))) {
                    *path = changed.display().to_string().into();
                }
            }
        }
    }
}

/// Replaces the absolute paths in the JSON of a scenario, which show the folders of a machine and work only there.
pub fn make_paths_relative(scenario: &mut Value) {
    change_paths(scenario, |path| path.is_absolute().then(|| relative(path)));
}

/// Undoes [`make_paths_relative`] for the files that exist. A loaded scenario has absolute paths outside the working folder.
pub fn make_outer_paths_absolute(scenario: &mut Value) {
    let here = std::env::current_dir().unwrap_or_default();
    let is_outer = |path: &Path| path.starts_with("..") || path == Path::new(".");
    change_paths(scenario, |path| (is_outer(path) && path.exists()).then(|| normalized(&here.join(path))));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_follows_a_new_password_but_not_an_edit_around_it() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("scenario.json");
        let surroundings = digest_of_surroundings("requirepass ", "\n");
        let reference =
            Reference { file: file.clone(), field: "/about".to_owned(), before: 12, after: 1, surroundings };
        let found_in = |text: &str| {
            std::fs::write(
                &file,
                json!({"system": {"own": {"servers": ["data-1"]}}, "about": text}).to_string(),
            )
            .expect("there is room");
            password(&reference, &file)
        };
        assert_eq!(found_in("requirepass another-one\n"), Some(json!("another-one")));
        assert_eq!(found_in("port 1\nrequirepass another-one\n"), None);
    }
}
