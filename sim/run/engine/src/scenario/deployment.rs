//! Expands the short forms of a scenario's `system`.
//!
//! `"system": "deployment.json"` names a file beside the scenario, which several scenarios can share. With
//! `{"from": "deployment.json", ...}`, the other keys override settings of that file. `"system": "sentinel"` selects a
//! system with its default settings.
//!
//! The keys `not_simulated` and `reservations` of a deployment's file move up into the scenario.

use super::included::include_files;
use super::load::{LoadError, Loaded, decode, parse};
use super::locate;
use crate::scenario::reservations::{RESERVATIONS, Reservations};
use firedrill_gallery as gallery;
use serde_json::Value;
use std::borrow::Cow;
use std::path::Path;

/// The key of a scenario that a deployment's file may have too.
pub const NOT_SIMULATED: &str = "not_simulated";

const BASES_MAX: usize = 4;

/// The text of a scenario with the deployment in place of its name, so that capsules and reports hold all of it. It takes one line, as
/// the name did: errors in other lines keep their number.
pub fn inserted(text: String, path: &Path) -> Result<String, LoadError> {
    let Some((from, to, mut given)) = value_of(&text, "system") else { return Ok(text) };
    let is_named = |name: &&str| given.as_str().is_some_and(|given| *name == given.to_lowercase());
    if let Some(name) = (crate::system::registry().names_with_defaults)().into_iter().find(is_named) {
        return Ok(format!("{}{{\"{name}\":{{}}}}{}", &text[..from], &text[to..]));
    }
    let folder = path.parent().unwrap_or(Path::new(""));
    let has_files = include_files(&mut given, folder)?;
    let name =
        given.as_object_mut().and_then(|fields| fields.remove("from")).unwrap_or_else(|| given.clone());
    let Some(name) = name.as_str().filter(|name| name.to_lowercase().ends_with(".json")) else {
        let line_ends = "\n".repeat(text[from..to].matches('\n').count());
        return Ok(if has_files {
            format!("{}{given}{line_ends}{}", &text[..from], &text[to..])
        } else {
            text
        });
    };
    let mut system = read(&folder.join(name), BASES_MAX)?;
    if given.is_object() {
        super::merge(&mut system, &given);
    }
    let list = system.as_object_mut().and_then(|fields| fields.remove(NOT_SIMULATED));
    let reservations = system.as_object_mut().and_then(|fields| fields.remove(RESERVATIONS));
    let reservations = reservations.map_or(String::new(), |all| format!(", \"{RESERVATIONS}\": {all}"));
    let mut text = format!("{}{system}{reservations}{}", &text[..from], &text[to..]);
    let Some(list) = list else { return Ok(text) };
    match value_of(&text, NOT_SIMULATED) {
        Some((from, to, own)) => {
            let both = [own, list].map(|list| list.as_array().cloned().unwrap_or_else(|| vec![list]));
            text.replace_range(from..to, &Value::from(both.concat()).to_string());
        }
        None => text.insert_str(from + system.to_string().len(), &format!(", \"{NOT_SIMULATED}\": {list}")),
    }
    Ok(text)
}

/// Reads a deployment's file, which may itself change another one.
fn read(file: &Path, bases_left: usize) -> Result<Value, LoadError> {
    let shown = file.display().to_string();
    let folder = file.parent().unwrap_or(Path::new(""));
    let unreadable = |source| LoadError::Missing { path: shown.clone(), source };
    let content = decode(&gallery::read(file).map_err(unreadable)?, &shown)?;
    let mut system: Value = parse(&content, &shown)?;
    if system.get(RESERVATIONS).is_some() {
        parse::<WithReservations>(&content, &shown)?;
    }
    include_files(&mut system, folder)?;
    let Some(base) = system["from"].as_str().map(|name| folder.join(name)) else { return Ok(system) };
    let too_many = || {
        unreadable(std::io::Error::other(format!(
            "`from` forms a cycle, or leads through more than {BASES_MAX} files"
        )))
    };
    let mut base = read(&base, bases_left.checked_sub(1).ok_or_else(too_many)?)?;
    system["from"] = Value::Null;
    super::merge(&mut base, &system);
    Ok(base)
}

/// Reads only the reservations of a deployment's file, so that a mistake in them is reported at its line.
#[derive(serde::Deserialize)]
struct WithReservations {
    #[serde(rename = "reservations")]
    _reservations: Reservations,
}

/// Where the reservations of a scenario end, and the reservations themselves.
fn reservations_in(text: &str) -> Option<(usize, Reservations)> {
    let (_, to, value) = text.contains(RESERVATIONS).then(|| value_of(text, RESERVATIONS))??;
    Some((to, serde_json::from_value(value).ok()?))
}

/// The text with blanks in the place of its reservations, so that everything else keeps its line and column.
pub(super) fn without_reservations(text: &str) -> Cow<'_, str> {
    let blanked = || {
        let (to, _) = reservations_in(text)?;
        let key = locate::place(text, RESERVATIONS)?.key;
        // The key takes the comma before it along, or else the one after it.
        let (from, to) = match text[..key].trim_end().strip_suffix(',') {
            Some(before) => (before.len(), to),
            None => (key, text.len() - text[to..].trim_start().strip_prefix(',')?.len()),
        };
        let blanks: String = text[from..to].chars().map(|c| if c == '\n' { c } else { ' ' }).collect();
        Some(format!("{}{blanks}{}", &text[..from], &text[to..]))
    };
    blanked().map_or(Cow::Borrowed(text), Cow::Owned)
}

impl Loaded {
    /// The ways in which the scenario differs from the deployment that it was generated from, if they were recorded.
    pub fn reservations(&self) -> Option<Reservations> {
        reservations_in(&self.text).map(|(_, reservations)| reservations)
    }

    /// Writes the text anew after the scenario was changed. It takes one line, because its places are those of no file.
    pub fn renew_text(&mut self) {
        self.write_text(self.reservations());
    }

    /// Replaces the reservations that it has. Everything else in its text keeps its line.
    pub fn replace_reservations(&mut self, reservations: &Reservations) {
        if let Some((from, to, _)) = value_of(&self.text, RESERVATIONS) {
            let line_ends = "\n".repeat(self.text[from..to].matches('\n').count());
            self.text.replace_range(from..to, &format!("{}{line_ends}", serde_json::json!(reservations)));
        }
    }

    /// Adds an accepted risk to its reservations.
    pub fn accept(&mut self, risk: crate::scenario::risks::Risk) {
        let mut reservations = self.reservations().unwrap_or_default();
        reservations.accepted.insert(self.scenario.name.clone(), risk);
        self.write_text(Some(reservations));
    }

    /// Adds accepted risks that name a cause to its reservations. They replace the entries of the same names.
    pub fn accept_causes(&mut self, risks: &crate::scenario::risks::Risks) {
        if !risks.is_empty() {
            let mut reservations = self.reservations().unwrap_or_default();
            reservations.accepted_causes.extend(risks.clone());
            self.write_text(Some(reservations));
        }
    }

    fn write_text(&mut self, reservations: Option<Reservations>) {
        let mut whole = self.scenario.to_value();
        if let Some(reservations) = reservations {
            whole[RESERVATIONS] = serde_json::json!(reservations);
        }
        self.text = whole.to_string();
    }
}

/// Where the value of a key of the scenario begins and ends, and that value.
fn value_of(text: &str, key: &str) -> Option<(usize, usize, Value)> {
    let place = locate::place(text, key).filter(|place| place.key != place.value)?;
    let mut values = serde_json::Deserializer::from_str(&text[place.value..]).into_iter::<Value>();
    let value = values.next()?.ok()?;
    Some((place.value, place.value + values.byte_offset(), value))
}
