//! Describes the requests of an HTTP service, and what its responses mean.

use super::link::{Message, Response};
use crate::Operation;
use regex_lite::Regex;
use serde_json::Value;
use std::collections::BTreeMap;

/// The endpoint for each operation, by [`crate::Action::name`].
pub type Api = BTreeMap<&'static str, Endpoint>;

/// Makes the request for an operation. It gets the server's name if the operation reads that server's own copy.
pub type Render = Box<
    dyn Fn(&Operation, Option<&str>) -> Result<Message, String> + Send + Sync + std::panic::RefUnwindSafe,
>;

pub struct Endpoint {
    pub render: Render,
    /// The first pattern that matches a response gives its meaning. Without a match, the outcome is unknown.
    pub meanings: Vec<(Pattern, Meaning)>,
    pub extraction: Extraction,
}

/// A response matches if it has the status and its body matches the expression.
pub struct Pattern {
    pub statuses: std::ops::RangeInclusive<u16>,
    pub body: Option<Regex>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    Ok,
    /// The key does not exist.
    Absent,
    /// A compare-and-set has found another value.
    Mismatch,
    /// The operation certainly had no effect.
    Failed,
}

/// Where the body of a response has the value or the list.
pub enum Extraction {
    /// The body is the value. A list is a JSON array, or values between commas or white space.
    Body,
    /// A JSON pointer (RFC 6901) leads to a value, an array of values, or `null`.
    Pointer(String),
    /// Each match is a value: its first group, or all of it.
    Matches(Regex),
}

impl Endpoint {
    pub(super) fn meaning_of(&self, response: &Response) -> Option<Meaning> {
        let matches = |Pattern { statuses, body }: &Pattern| {
            statuses.contains(&response.status) && body.as_ref().is_none_or(|it| it.is_match(&response.body))
        };
        self.meanings.iter().find(|(pattern, _)| matches(pattern)).map(|(_, meaning)| *meaning)
    }
}

impl Extraction {
    /// Returns `None` if the body lacks what the description promises. That must not pass for a missing key.
    pub(super) fn values(&self, body: &str, is_list: bool) -> Option<Vec<String>> {
        match self {
            Extraction::Body => match serde_json::from_str(body) {
                Ok(json @ (Value::Array(_) | Value::String(_) | Value::Null)) => in_json(&json, is_list),
                _ => in_json(&body.trim().into(), is_list),
            },
            Extraction::Pointer(pointer) => {
                in_json(serde_json::from_str::<Value>(body).ok()?.pointer(pointer)?, is_list)
            }
            Extraction::Matches(pattern) => {
                let found = pattern.captures_iter(body).filter_map(|groups| groups.get(1).or(groups.get(0)));
                let values: Vec<String> = found.map(|value| value.as_str().to_owned()).collect();
                (is_list || !values.is_empty()).then_some(values)
            }
        }
    }
}

fn in_json(json: &Value, is_list: bool) -> Option<Vec<String>> {
    let single = |json: &Value| match json {
        Value::String(value) => Some(value.clone()),
        Value::Number(value) => Some(value.to_string()),
        _ => None,
    };
    match json {
        Value::Null => Some(Vec::new()),
        Value::Array(items) if is_list => items.iter().map(single).collect(),
        Value::String(list) if is_list => {
            Some(list.replace(',', " ").split_whitespace().map(str::to_owned).collect())
        }
        value => Some(vec![single(value)?]),
    }
}
