//! Defines the risks that a user has accepted.

use crate::Span;
use firedrill_checkers::symptoms::Symptom;
use firedrill_input::{Error, Ledger, Place, text, yaml};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;

const HELP: &str = "`firedrill manual risks` has the fields";

/// The accepted risks, by the names of their drills.
pub type Risks = BTreeMap<String, Risk>;

/// The terms on which a drill may fail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "fields, as in `{reason: TEXT}`")]
#[non_exhaustive]
pub struct Risk {
    pub reason: String,
    /// The last day on which it is accepted, in UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rto: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rpo: Option<Span>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kinds: Vec<Symptom>,
}

/// Reads a YAML or JSON file that maps the names of drills to risks, with or without the key `accept` above them.
///
/// # Errors
/// The file cannot be read, or a risk is invalid.
pub fn read(path: &Path) -> Result<Risks, Error> {
    let ledger = Ledger::default();
    let place = Place::of(path);
    let documents = yaml::documents(&ledger, &text::read(&ledger, path)?, &place)?;
    let top = if let [only] = &documents[..] { Some(only.cursor()) } else { None };
    let all = top.map(|top| {
        ["x-firedrill", "accept"].into_iter().fold(top, |outer, key| {
            if outer.fields().count() == 1 && outer.get(key).exists() { outer.get(key) } else { outer }
        })
    });
    let all = all
        .filter(|all| all.is_map())
        .ok_or_else(|| place.error("expected lines such as `volume-lost: {reason: TEXT}`", HELP))?;
    let entry = |(drill, fields): (&str, yaml::Cursor<'_>)| {
        let risk = Risk::deserialize(fields.peek_json()).map_err(|why| why.to_string());
        let risk = risk.and_then(|risk| risk.validate().map(|()| risk).map_err(|why| why.to_string()));
        Ok((drill.to_owned(), risk.map_err(|why| fields.error(&why, HELP))?))
    };
    all.fields().map(entry).collect()
}

#[derive(Debug, thiserror::Error)]
pub enum InvalidRisk {
    #[error("`until` is `{0}`: write a day such as 2027-03-31")]
    Until(String),
    #[error("an accepted risk needs a `reason`")]
    NoReason,
}

impl Risk {
    /// # Errors
    /// The reason is empty, or `until` is no day.
    pub fn validate(&self) -> Result<(), InvalidRisk> {
        // Days are compared as texts, so they need their leading zeros.
        let is_day =
            |text: &&String| text.parse::<chrono::NaiveDate>().is_ok_and(|day| day.to_string() == **text);
        match self.until.as_ref().filter(|text| !is_day(text)) {
            Some(text) => Err(InvalidRisk::Until(text.clone())),
            None if self.reason.trim().is_empty() => Err(InvalidRisk::NoReason),
            None => Ok(()),
        }
    }
}
