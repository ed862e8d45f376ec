//! Describes in words what a search changed in the user's scenario. A result applies only to the changed scenario, so
//! its headline names the changes.

use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{Scenario, Span};
use serde_json::Value;
use std::collections::BTreeSet;

/// The parts of a scenario, apart from its faults, that decide a run.
const PARTS: [&str; 8] =
    ["system", "network", "machines", "disk", "timer_lateness", "workload", "probe", "duration"];

/// The fields that say how long a fault lasts.
const LENGTHS: [&str; 2] = ["for", "restart_after"];

/// Which faults' lengths are left out, because the sentence around the changes states them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stated {
    /// All lengths are named.
    Nothing,
    /// The length of this fault of the changed scenario is left out.
    LengthOf(usize),
    /// The lengths of all faults are left out, and so are the faults that were removed.
    Faults,
}

/// Each difference, such as `replicas 1 instead of 2`. `origins` says which fault of `before` each fault of `after` was; without it,
/// faults are paired by their kind.
pub fn changes(
    before: &Scenario,
    after: &Scenario,
    origins: Option<&[usize]>,
    stated: Stated,
) -> Vec<String> {
    let old = before.to_value();
    let new = after.to_value();
    let mut found = Vec::new();
    for part in PARTS {
        differences(part, &old[part], &new[part], &mut found);
    }
    if before.heal_at() != after.heal_at() {
        // The default, two thirds of the duration, is rarely a whole number of milliseconds.
        let rounded = |scenario: &Scenario| Span::millis(scenario.heal_at().0.as_millis() as u64);
        found.push(format!("heal_at {} instead of {}", rounded(after), rounded(before)));
    }
    let origins = origins
        .map_or_else(|| paired(&before.faults, &after.faults), |all| all.iter().copied().map(Some).collect());
    for (at, (fault, origin)) in after.faults.iter().zip(&origins).enumerate() {
        let kind = fault.kind();
        let is_stated = |field: &str| {
            LENGTHS.contains(&field) && [Stated::Faults, Stated::LengthOf(at)].contains(&stated)
        };
        let Some(origin) = origin else {
            let mut added = super::terse_faults(after).swap_remove(at);
            if let Some(fields) = added[kind].as_object_mut() {
                fields.retain(|name, _| !is_stated(name));
            }
            found.push(format!("an added {}", fault_in_words(&added)));
            continue;
        };
        let old = &old["faults"][origin][kind];
        let new = &new["faults"][at][kind];
        let is_alone = before.faults.iter().filter(|other| other.kind() == kind).count() == 1;
        let name = if is_alone { kind.to_owned() } else { format!("faults[{origin}].{kind}") };
        for field in fields(old, new).into_iter().filter(|field| !is_stated(field)) {
            found.extend(difference(&format!("{name}.{field}"), &old[field], &new[field]));
        }
    }
    let removed =
        (0..before.faults.len()).filter(|at| stated != Stated::Faults && !origins.contains(&Some(*at)));
    found.extend(removed.map(|at| format!("`faults[{at}].{}` left out", before.faults[at].kind())));
    found
}

/// For each changed fault, the unchanged one that equals it, or else the first one of its kind that is left.
fn paired(before: &[Fault], after: &[Fault]) -> Vec<Option<usize>> {
    let mut origins: Vec<Option<usize>> = vec![None; after.len()];
    let tests: [fn(&Fault, &Fault) -> bool; 2] = [|a, b| a == b, |a, b| a.kind() == b.kind()];
    for is_pair in tests {
        for (at, fault) in after.iter().enumerate() {
            let free =
                (0..before.len()).find(|old| !origins.contains(&Some(*old)) && is_pair(&before[*old], fault));
            origins[at] = origins[at].or(free);
        }
    }
    origins
}

/// Adds the values below these that differ, each under its own name.
fn differences(name: &str, old: &Value, new: &Value, found: &mut Vec<String>) {
    if old.is_object() && new.is_object() {
        fields(old, new).into_iter().for_each(|field| differences(field, &old[field], &new[field], found));
    } else {
        found.extend(difference(name, old, new));
    }
}

fn difference(name: &str, old: &Value, new: &Value) -> Option<String> {
    match (old, new) {
        _ if old == new => None,
        (Value::Null, Value::Array(holds)) if name.ends_with("delay_threads.only") => {
            Some(format!("{name} with {} of its holds", holds.len()))
        }
        (Value::Null, _) => Some(format!("{name} {}", plain(new))),
        (_, Value::Null) => Some(format!("no {name}")),
        (Value::Array(old), Value::Array(new)) if old.len() != new.len() => {
            Some(format!("{} {name} instead of {}", new.len(), old.len()))
        }
        _ => Some(format!("{name} {} instead of {}", plain(new), plain(old))),
    }
}

fn fields<'a>(old: &'a Value, new: &'a Value) -> BTreeSet<&'a str> {
    [old, new]
        .into_iter()
        .filter_map(Value::as_object)
        .flat_map(|fields| fields.keys().map(String::as_str))
        .collect()
}

/// `cut (at 20s, for 6s, target primary)`, from a fault as a scenario file has it.
pub fn fault_in_words(fault: &Value) -> String {
    let one = |(kind, fields): (&String, &Value)| {
        let fields = fields.as_object().into_iter().flatten();
        let fields: Vec<String> = fields.map(|(name, value)| format!("{name} {}", plain(value))).collect();
        format!("{kind} ({})", fields.join(", "))
    };
    fault.as_object().into_iter().flatten().map(one).collect::<Vec<_>>().join(", ")
}

/// A value without quotes, and a share in percent.
fn plain(value: &Value) -> String {
    let Some(text) = value.as_str() else { return value.to_string() };
    let millionths = text.strip_suffix("ppm").and_then(|number| number.parse::<f64>().ok());
    millionths.map_or_else(|| text.to_owned(), |millionths| format!("{}%", millionths / 10_000.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_engine::scenario::load_text;
    use serde_json::json;

    fn scenario(replicas: u32, faults: &Value) -> Scenario {
        let text = json!({"name": "s", "system": {"sentinel": {"replicas": replicas}}, "faults": faults});
        load_text(&text.to_string(), "s.json").expect("it is valid").scenario
    }

    #[test]
    fn every_difference_is_named_but_for_the_stated_length() {
        let cut = |length, clients| json!({"cut": {"target": "primary", "at": "20s", "for": length, "with_clients": clients}});
        let before = scenario(2, &json!([{"pause": {"target": "replica", "at": "9s"}}, cut("30s", 1)]));
        let after = scenario(1, &json!([cut("4s", 4), {"crash": {"target": "replica", "at": "9s"}}]));
        assert_eq!(
            changes(&before, &after, None, Stated::LengthOf(0)),
            [
                "replicas 1 instead of 2",
                "cut.with_clients 4 instead of 1",
                "an added crash (at 9s, target replica)",
                "`faults[0].pause` left out",
            ]
        );
        assert!(
            changes(&before, &after, None, Stated::Nothing).contains(&"cut.for 4s instead of 30s".to_owned())
        );
        assert!(changes(&before, &before, None, Stated::Nothing).is_empty());
    }

    #[test]
    fn a_fault_is_written_without_the_signs_of_json() {
        let fault = json!({"cut": {"at": "20s", "for": "6s", "with_clients": 1}});
        assert_eq!(fault_in_words(&fault), "cut (at 20s, for 6s, with_clients 1)");
        assert_eq!(fault_in_words(&json!({"slow": {"loss": "155000ppm"}})), "slow (loss 15.5%)");
    }
}
