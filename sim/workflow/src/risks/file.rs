//! Reads the file of `--accept`.

use firedrill_containers::compose::settings::{SettingsDocument, has_settings_name};
use firedrill_engine::scenario::risks::{Risk, Risks};
use firedrill_files::input::{Error, Ledger, Place, text, yaml};
use firedrill_import::drills::settings::{RISKS_HELP, risks_in};
use serde::Deserialize;
use std::path::Path;

const EXPECTED: &str = "expected lines such as `long-cut: {reason: TEXT, rpo: 5s}`";

/// Reads a YAML or JSON file that maps names to risks, with or without the key `accept` above them. Other settings may
/// stand beside that key, as in `firedrill.yaml`.
pub(super) fn read(path: &Path) -> Result<Risks, Error> {
    let ledger = Ledger::default();
    let place = Place::of(path);
    let text = text::read(&ledger, path)?;
    let documents = yaml::documents(&ledger, &text, &place)?;
    let top = if let [only] = &documents[..] { Some(only.cursor()) } else { None };
    // A file of settings may have no risks at all. Under the same name, a file may also hold nothing but risks.
    let has_risks_elsewhere = top.is_some_and(|top| {
        top.fields().any(|(key, value)| key == "x-firedrill" || value.get("reason").exists())
    });
    if has_settings_name(path) && !has_risks_elsewhere {
        return risks_in(&SettingsDocument::of_text(&text, path)?);
    }
    let mut all = top.ok_or_else(|| place.error(EXPECTED, RISKS_HELP))?;
    for key in ["x-firedrill", "accept"] {
        let has_risk_beside = all.fields().any(|(name, value)| name != key && value.get("reason").exists());
        if all.get(key).exists() && !has_risk_beside {
            all = all.get(key);
        }
    }
    if !all.is_map() {
        return Err(place.error(EXPECTED, RISKS_HELP));
    }
    let mut risks = Risks::new();
    for (name, fields) in all.fields() {
        let invalid = |why: &dyn std::fmt::Display| fields.error(&why.to_string(), RISKS_HELP);
        let risk = Risk::deserialize(fields.peek_json()).map_err(|why| invalid(&why))?;
        risk.validate().map_err(|why| invalid(&why))?;
        risks.insert(name.to_owned(), risk);
    }
    Ok(risks)
}
