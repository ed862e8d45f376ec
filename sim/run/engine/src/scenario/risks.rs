//! Defines the risks that a user has accepted.

use crate::scenario::Span;
use firedrill_checkers::symptoms::Symptom;
use jiff::civil::Date;
use serde::de::{Error as _, IntoDeserializer};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// The accepted risks, by their names. An entry without `drills` is about the drill that it is named after.
pub type Risks = BTreeMap<String, Risk>;

/// The terms on which a drill may fail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "fields, as in `{reason: TEXT, rpo: 5s}`")]
pub struct Risk {
    pub reason: String,
    /// The last day on which it is accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Day>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "rto")]
    pub rto: Option<Bound>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "rpo")]
    pub rpo: Option<Bound>,
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "kinds")]
    pub kinds: Vec<Kind>,
    /// The name of the only accepted cause, such as `not-replicated`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "cause")]
    pub cause: Option<String>,
    /// The drills in which that cause is accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "drills")]
    pub drills: Vec<String>,
}

/// A day in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Day(Date);

impl TryFrom<String> for Day {
    type Error = InvalidRisk;

    fn try_from(text: String) -> Result<Day, InvalidRisk> {
        // Without this comparison, `27-03-31` would be a day in the year 27.
        let day = text.parse::<Date>().ok().filter(|day| day.to_string() == text);
        day.map(Day).ok_or(InvalidRisk::Until(text))
    }
}

impl From<Day> for String {
    fn from(day: Day) -> String {
        day.to_string()
    }
}

impl fmt::Display for Day {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.0)
    }
}

/// The longest outage or loss that a risk accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "String")]
pub enum Bound {
    /// It must end by itself within this time.
    Time(Span),
    /// It may last as long as the drill's longest fault, and this much longer. This is written as `fault + 10s`.
    AfterFault(Span),
}

impl FromStr for Bound {
    type Err = String;

    fn from_str(text: &str) -> Result<Bound, String> {
        let Some(rest) = text.strip_prefix("fault") else { return text.parse().map(Bound::Time) };
        match rest.trim_start().strip_prefix('+') {
            Some(time) => time.trim_start().parse().map(Bound::AfterFault),
            None => Err(format!("`{text}` lacks the time after the fault: write `fault + 10s`")),
        }
    }
}

impl From<Bound> for String {
    fn from(bound: Bound) -> String {
        bound.to_string()
    }
}

impl fmt::Display for Bound {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Bound::Time(time) => write!(out, "{time}"),
            Bound::AfterFault(time) => write!(out, "fault + {time}"),
        }
    }
}

/// A kind of failure. `None` stands for the expectations that have no symptom, and is written as `other`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kind(pub Option<Symptom>);

const OTHER: &str = "other";

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(symptom) => symptom.serialize(to),
            None => to.serialize_str(OTHER),
        }
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Kind, D::Error> {
        match String::deserialize(from)? {
            name if name == OTHER => Ok(Kind(None)),
            name => Symptom::deserialize(name.into_deserializer()).map(|symptom| Kind(Some(symptom))),
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(serde_json::json!(self).as_str().unwrap_or_default())
    }
}

/// Returns the error for a field that is written without a value, as after an unfinished edit or with an unset variable.
fn empty<E: serde::de::Error>(field: &'static str, example: &'static str) -> E {
    E::custom(InvalidRisk::Empty { field, example })
}

fn bound<'de, D: Deserializer<'de>>(from: D, field: &'static str) -> Result<Option<Bound>, D::Error> {
    let text = match serde_json::Value::deserialize(from)? {
        serde_json::Value::Null => String::new(),
        serde_json::Value::String(text) => text,
        other => other.to_string(),
    };
    if text.trim().is_empty() {
        return Err(empty(field, "5s"));
    }
    text.parse().map(Some).map_err(|why| D::Error::custom(format!("`{field}`: {why}")))
}

fn rto<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Bound>, D::Error> {
    bound(from, "rto")
}

fn rpo<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Bound>, D::Error> {
    bound(from, "rpo")
}

fn kinds<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Kind>, D::Error> {
    let kinds = Option::<Vec<Kind>>::deserialize(from)?;
    kinds.filter(|kinds| !kinds.is_empty()).ok_or_else(|| empty("kinds", "[redundancy]"))
}

fn cause<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    let cause = Option::<String>::deserialize(from)?.filter(|cause| !cause.trim().is_empty());
    cause.map(Some).ok_or_else(|| empty("cause", "not-replicated"))
}

fn drills<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let drills = Option::<Vec<String>>::deserialize(from)?;
    drills.filter(|drills| !drills.is_empty()).ok_or_else(|| empty("drills", "[long-cut]"))
}

#[derive(Debug, thiserror::Error)]
pub enum InvalidRisk {
    #[error("`until` is `{0}`: write a date such as 2027-03-31")]
    Until(String),
    #[error("an accepted risk needs a `reason`")]
    NoReason,
    #[error("`{field}` is empty: give it a value, as in `{field}: {example}`, or remove it")]
    Empty { field: &'static str, example: &'static str },
    #[error(
        "an accepted risk needs a bound: add `rto: 30s` for an outage, `rpo: 5s` for lost writes, or `kinds: [redundancy]` \
         for another failure. Or remove the entry, and let `firedrill test --accept-remaining REASON` write it"
    )]
    NoBound,
    #[error(
        "`drills` needs a `cause`, because an entry without one is about the drill that it is named after"
    )]
    DrillsWithoutCause,
}

impl Risk {
    /// Whether it says which failures it accepts. Earlier releases also stored risks that did not.
    pub fn has_terms(&self) -> bool {
        self.rto.is_some() || self.rpo.is_some() || !self.kinds.is_empty()
    }

    /// # Errors
    /// The risk lacks a reason or a bound, or has drills but no cause.
    pub fn validate(&self) -> Result<(), InvalidRisk> {
        if self.reason.trim().is_empty() {
            Err(InvalidRisk::NoReason)
        } else if !self.has_terms() {
            Err(InvalidRisk::NoBound)
        } else {
            self.validate_cause()
        }
    }

    /// # Errors
    /// The risk has drills but no cause.
    pub fn validate_cause(&self) -> Result<(), InvalidRisk> {
        if self.cause.is_none() && !self.drills.is_empty() {
            Err(InvalidRisk::DrillsWithoutCause)
        } else {
            Ok(())
        }
    }
}
