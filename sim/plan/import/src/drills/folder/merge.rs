//! Merges a newly generated file with the edits that the user made to the previous one.

use firedrill_contract::terms::CompactSort;
use firedrill_engine::scenario::NOT_SIMULATED;
use firedrill_engine::scenario::reservations::RESERVATIONS;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// A three-way merge of JSON documents. `base` is what was generated before, `edited` is the user's file, and `fresh` is generated now.
pub(super) struct Merge<'a> {
    /// Whether the fresh value wins if both sides changed the same one.
    pub prefers_fresh: bool,
    /// The metrics whose expectations are replaced even if the user edited them.
    pub replaced_metrics: &'a [&'a str],
    /// The places at which an edit was kept.
    pub kept: Vec<String>,
    /// The places at which an edit was replaced.
    pub replaced: Vec<String>,
}

impl Merge<'_> {
    /// Merges the values at one place. `None` stands for a missing key.
    pub fn value(&mut self, place: &str, [base, edited, fresh]: [Option<&Value>; 3]) -> Option<Value> {
        if edited == base || edited == fresh {
            return fresh.cloned();
        }
        let is_reservation = place
            .split_once('.')
            .is_some_and(|(outer, inner)| outer == RESERVATIONS && !inner.starts_with("accepted"));
        if place == "expect" || place == NOT_SIMULATED || is_reservation {
            return self.list(place, [base, edited, fresh]);
        }
        // A key that only one side has added counts as added to an empty object.
        if let (None | Some(Value::Object(_)), Some(Value::Object(a)), Some(Value::Object(b))) =
            (base, edited, fresh)
        {
            let keys: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
            let merged = keys.into_iter().filter_map(|key| {
                let below = if place.is_empty() { key.clone() } else { format!("{place}.{key}") };
                let values = [base, edited, fresh].map(|side| side?.get(key));
                Some((key.clone(), self.value(&below, values)?))
            });
            return Some(Value::Object(merged.collect::<Map<_, _>>()));
        }
        if fresh != base && self.prefers_fresh {
            self.replaced.push(place.to_owned());
            return fresh.cloned();
        }
        self.kept.push(place.to_owned());
        edited.cloned()
    }

    /// Merges a list of texts entry by entry: what the user removed stays removed, and what the user added stays.
    fn list(&mut self, place: &str, sides: [Option<&Value>; 3]) -> Option<Value> {
        let [base, edited, fresh] =
            sides.map(|side| side.and_then(Value::as_array).map_or(&[][..], Vec::as_slice));
        let identity = |entry: &Value| {
            let text = entry.as_str().unwrap_or_default();
            if place == "expect" { metric(text).to_owned() } else { without_line_numbers(text) }
        };
        let has = |list: &[Value], entry: &Value| list.iter().any(|other| identity(other) == identity(entry));
        let is_forced = |entry: &Value| self.replaced_metrics.contains(&identity(entry).as_str());
        let own: Vec<Value> =
            edited.iter().filter(|entry| !base.contains(entry) && !is_forced(entry)).cloned().collect();
        let is_removed = |entry: &Value| has(base, entry) && !has(edited, entry);
        let is_generated = |entry: &&Value| {
            let is_overruled = has(&own, entry) && !edited.contains(entry);
            is_forced(entry) || !is_removed(entry) && !is_overruled && !own.contains(entry)
        };
        let mut merged: Vec<Value> = fresh.iter().filter(is_generated).chain(&own).cloned().collect();
        merged.compact_sort_by_key(|entry| {
            edited.iter().position(|other| identity(other) == identity(entry)).unwrap_or(usize::MAX)
        });
        if merged != fresh {
            self.kept.push(place.to_owned());
        }
        (!merged.is_empty() || sides[1].is_some()).then_some(Value::Array(merged))
    }
}

/// Returns the metric that an expectation such as `rto.max <= 10s` limits.
fn metric(expectation: &str) -> &str {
    expectation.trim_start().split([' ', '<', '>', '=', '!']).next().unwrap_or_default()
}

/// Removes the number from each `file:12`, so that an entry keeps its identity when lines are added above it.
fn without_line_numbers(text: &str) -> String {
    let parts = text.split(':').map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit()));
    parts.collect::<Vec<_>>().join(":")
}
