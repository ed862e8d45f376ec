//! Defines the risks that a user has accepted.

use crate::Span;
use firedrill_checkers::symptoms::Symptom;
use firedrill_input::{Error, Ledger, Place, encoding, text, yaml};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;

const HELP: &str = "`firedrill manual risks` has the fields";
const EXPECTED: &str = "expected lines such as `volume-lost: {reason: TEXT}`";

/// The accepted risks, by the names of their drills. An entry with a `cause` may have any name.
pub type Risks = BTreeMap<String, Risk>;

/// The terms on which a drill may fail, or on which any drill may fail by one cause.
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
    /// The name of the accepted cause, such as `not-replicated`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The drills in which that cause is accepted. Without any, it is accepted in all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drills: Vec<String>,
}

/// Reads a YAML or JSON file that maps names to risks, with or without the key `accept` above them. Other settings may
/// stand beside that key, as in `firedrill.yaml`.
///
/// # Errors
/// The file cannot be read, or a risk is invalid.
pub fn read(path: &Path) -> Result<Risks, Error> {
    let ledger = Ledger::default();
    let place = Place::of(path);
    let text = text::read(&ledger, path)?;
    let documents = yaml::documents(&ledger, &text, &place)?;
    let top = if let [only] = &documents[..] { Some(only.cursor()) } else { None };
    // A file of settings may have no risks at all. Under the same name, a file may also hold nothing but risks.
    let has_risks_elsewhere = top.is_some_and(|top| {
        top.fields().any(|(key, value)| key == "x-firedrill" || value.get("reason").exists())
    });
    let has_settings_name = path.file_name().is_some_and(|name| name.eq_ignore_ascii_case("firedrill.yaml"));
    if has_settings_name && !has_risks_elsewhere {
        return Ok(Settings::parse(&text, path)?.risks);
    }
    let all = top.map(|top| {
        ["x-firedrill", "accept"].into_iter().fold(top, |outer, key| {
            let has_risk_beside = outer.fields().any(|(name, it)| name != key && it.get("reason").exists());
            if outer.get(key).exists() && !has_risk_beside { outer.get(key) } else { outer }
        })
    });
    risks_at(all.filter(|all| all.is_map()).ok_or_else(|| place.error(EXPECTED, HELP))?)
}

/// The contents of a file of settings, such as `firedrill.yaml`.
#[doc(hidden)]
#[derive(Debug, Default, PartialEq)]
pub struct Settings {
    /// The entries under `accept`.
    pub risks: Risks,
    pub other_keys: BTreeMap<String, serde_json::Value>,
}

impl Settings {
    /// Decodes the bytes of the file at `path`, and keeps its line ends.
    ///
    /// # Errors
    /// The bytes are no text.
    pub fn decode(bytes: &[u8], path: &Path) -> Result<String, Error> {
        encoding::decode(bytes).map_err(|error| Place::of(path).at(error.line).error(&error.what, error.help))
    }

    /// Parses the text of the file at `path`, which may be empty.
    ///
    /// # Errors
    /// The text is not one mapping, or a risk is invalid.
    pub fn parse(text: &str, path: &Path) -> Result<Settings, Error> {
        let place = Place::of(path);
        let documents = yaml::documents(&Ledger::default(), &text::with_line_feeds(text), &place)?;
        let top = match &documents[..] {
            [] => return Ok(Settings::default()),
            [only] if only.cursor().is_map() => only.cursor(),
            _ => return Err(place.error("expected one document with keys such as `accept`", HELP)),
        };
        let accept = top.get("accept");
        if accept.exists() && !accept.is_null() && !accept.is_map() {
            return Err(accept.error(EXPECTED, HELP));
        }
        let others = top.fields().filter(|(key, _)| *key != "accept");
        let other_keys = others.map(|(key, value)| (key.to_owned(), value.peek_json())).collect();
        Ok(Settings { risks: risks_at(accept)?, other_keys })
    }
}

fn risks_at(all: yaml::Cursor<'_>) -> Result<Risks, Error> {
    let entry = |(name, fields): (&str, yaml::Cursor<'_>)| {
        let invalid = |why: &dyn std::fmt::Display| fields.error(&why.to_string(), HELP);
        let risk = Risk::deserialize(fields.peek_json()).map_err(|why| invalid(&why))?;
        risk.validate().map_err(|why| invalid(&why))?;
        risk.validate_cause().map_err(|why| invalid(&why))?;
        Ok((name.to_owned(), risk))
    };
    all.fields().map(entry).collect()
}

#[doc(hidden)]
#[derive(Debug, thiserror::Error)]
pub enum InvalidCause {
    #[error("`cause` is empty")]
    Empty,
    #[error(
        "`drills` needs a `cause`, because an entry without one is about the drill that it is named after"
    )]
    Missing,
}

#[derive(Debug, thiserror::Error)]
pub enum InvalidRisk {
    #[error("`until` is `{0}`: write a date such as 2027-03-31")]
    Until(String),
    #[error("an accepted risk needs a `reason`")]
    NoReason,
}

impl Risk {
    /// Returns a risk that accepts every failure by this cause, until it gets bounds or kinds.
    #[doc(hidden)]
    pub fn of_cause(cause: &str, reason: &str) -> Risk {
        Risk {
            reason: reason.to_owned(),
            until: None,
            rto: None,
            rpo: None,
            kinds: Vec::new(),
            cause: Some(cause.to_owned()),
            drills: Vec::new(),
        }
    }

    /// # Errors
    /// The cause is empty, or the risk has drills but no cause.
    #[doc(hidden)]
    pub fn validate_cause(&self) -> Result<(), InvalidCause> {
        match &self.cause {
            Some(cause) if cause.trim().is_empty() => Err(InvalidCause::Empty),
            None if !self.drills.is_empty() => Err(InvalidCause::Missing),
            _ => Ok(()),
        }
    }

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
