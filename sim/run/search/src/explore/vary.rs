//! Changes a value of a scenario. The value is named by its shortest unambiguous path, such as `down_after`, `cut.for`
//! or `load.clients`.

use super::fields::{Field, Kind, fields};
use firedrill_engine::scenario::{LoadError, Loaded, Scenario, Span, load_text};
use firedrill_files::input::nearest::nearest;
use serde_json::{Map, Value};
use std::time::Duration;

/// Why a name leads to no value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    #[error("`{name}` names no value of {scenario}{}", hint(.near, .times))]
    Unknown {
        name: String,
        scenario: String,
        near: Vec<String>,
        /// What the system calls its times, where no name is near.
        times: Vec<String>,
    },
    #[error("`{name}` can mean {} values of {scenario}\n  help: write one of {}", .candidates.len(), list(.candidates))]
    Ambiguous { name: String, scenario: String, candidates: Vec<String> },
}

fn list(names: &[String]) -> String {
    const SHOWN: usize = 12;
    let shown: Vec<String> = names.iter().take(SHOWN).map(|name| format!("`{name}`")).collect();
    let more = names.len().saturating_sub(SHOWN);
    shown.join(", ") + &if more > 0 { format!(" and {more} more") } else { String::new() }
}

fn hint(near: &[String], times: &[String]) -> String {
    match (near, times) {
        ([], []) => String::new(),
        ([], times) => format!("\n  help: its system has these time settings: {}", list(times)),
        (near, _) => format!("\n  help: did you mean {}?", list(near)),
    }
}

/// The value that a name means. A name is the end of a path, from which parts may be left out: `cut.for` and `faults[0].for`
/// both mean `faults[0].cut.for`. A value that the scenario writes or has a default for comes before one that it lacks.
///
/// # Errors
/// No value has this name, or several have.
pub fn find(scenario: &Scenario, name: &str) -> Result<Field, NameError> {
    let (candidates, mut of_project): (Vec<String>, Vec<Field>) =
        super::compose::named(scenario, name).into_iter().unzip();
    if candidates.len() > 1 {
        return Err(NameError::Ambiguous {
            name: name.to_owned(),
            scenario: scenario.name.clone(),
            candidates,
        });
    }
    if let Some(field) = of_project.pop() {
        return Ok(field);
    }
    let all = fields(scenario);
    let wanted = parts(name);
    if let Some(exact) = all.iter().find(|field| parts(&field.path) == wanted) {
        return Ok(exact.clone());
    }
    let named: Vec<&Field> = all.iter().filter(|field| means(field, &wanted)).collect();
    let there: Vec<&Field> = named.iter().copied().filter(|field| field.value.is_some()).collect();
    let candidates = if there.is_empty() { &named } else { &there };
    let name = name.to_owned();
    let scenario = scenario.name.clone();
    match candidates.as_slice() {
        [one] => Ok((*one).clone()),
        [] => Err(NameError::Unknown { near: near(&all, &name), times: times(&all), name, scenario }),
        several => {
            let candidates = several.iter().map(|field| shortest(&all, field)).collect();
            Err(NameError::Ambiguous { name, scenario, candidates })
        }
    }
}

/// The parts of a path; `-` and `_` are the same, and `load` is short for `workload`.
fn parts(path: &str) -> Vec<String> {
    let part = |part: &str| match part.to_ascii_lowercase().replace('-', "_").as_str() {
        "load" => "workload".to_owned(),
        other => other.to_owned(),
    };
    path.split(['.', '[']).map(|text| part(text.trim_end_matches(']'))).collect()
}

/// Whether the wanted parts are among those of the path, in this order, with the last one at its end.
fn means(field: &Field, wanted: &[String]) -> bool {
    let (Some(last), path) = (wanted.last(), parts(&field.path)) else { return false };
    let mut others = field.other_names.iter().map(|name| name.replace('-', "_"));
    if path.last() != Some(last) && !others.any(|name| name == *last) {
        return false;
    }
    let mut rest = path[..path.len() - 1].iter();
    wanted[..wanted.len() - 1].iter().all(|part| rest.any(|known| known == part))
}

/// The fewest parts from the end of a path that mean this value alone.
fn shortest(all: &[Field], field: &Field) -> String {
    let starts = field.path.rmatch_indices('.').map(|(at, _)| at + 1);
    let alone = |name: &&str| all.iter().filter(|other| means(other, &parts(name))).count() == 1;
    starts.map(|at| &field.path[at..]).find(alone).unwrap_or(&field.path).to_owned()
}

/// The names of the system's own times, those with a value first.
fn times(all: &[Field]) -> Vec<String> {
    let is_time = |field: &&Field| field.path.starts_with("system.") && field.kind == Kind::Time;
    let (set, unset): (Vec<&Field>, Vec<&Field>) =
        all.iter().filter(is_time).partition(|field| field.value.is_some());
    set.into_iter().chain(unset).map(|field| shortest(all, field)).collect()
}

/// Names that look like a wrong one.
fn near(all: &[Field], wrong: &str) -> Vec<String> {
    // Redis has two options for what is one setting here.
    let wrong = if ["appendonly", "appendfsync"].contains(&wrong) { "persistence" } else { wrong };
    let last = |path: &str| path.rsplit('.').next().unwrap_or(path).to_owned();
    let names: Vec<String> = all
        .iter()
        .flat_map(|field| [last(&field.path)].into_iter().chain(field.other_names.clone()))
        .collect();
    let Some(name) = nearest(&last(wrong), names.iter().map(String::as_str)) else { return Vec::new() };
    let wanted = parts(name);
    all.iter().filter(|field| means(field, &wanted)).map(|field| shortest(all, field)).collect()
}

/// The scenario with another value at this path, checked like a file.
///
/// # Errors
/// The value does not belong there, or the scenario makes no sense with it.
pub fn set(scenario: &Scenario, path: &str, value: Value) -> Result<Loaded, LoadError> {
    let mut tree = scenario.to_value();
    *place(&mut tree, path) = value;
    let text = serde_json::to_string_pretty(&tree).expect("a value is JSON");
    load_text(&text, &scenario.name)
}

/// The same with a value as people type it: `5s`, `2`, `true`, `primary`.
///
/// # Errors
/// As [`set`].
pub fn set_text(scenario: &Scenario, path: &str, text: &str) -> Result<Loaded, LoadError> {
    let as_text = || set(scenario, path, Value::String(text.to_owned()));
    match serde_json::from_str(text) {
        Ok(value) => set(scenario, path, value).or_else(|error| as_text().map_err(|_| error)),
        Err(_) => as_text(),
    }
}

/// The value at a path; objects on the way to it are made.
fn place<'a>(tree: &'a mut Value, path: &str) -> &'a mut Value {
    let (path, key) = super::compose::split(path);
    path.split(['.', '[']).chain(key).fold(tree, |inside, part| {
        let index = part.strip_suffix(']').and_then(|index| index.parse::<usize>().ok());
        match (index, inside) {
            (Some(index), Value::Array(items)) => &mut items[index],
            (_, inside) => {
                if !inside.is_object() {
                    *inside = Value::Object(Map::new());
                }
                inside.as_object_mut().expect("just made one").entry(part).or_insert(Value::Null)
            }
        }
    })
}

/// A name and the values that it takes in turn, as `--vary` has them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Values {
    pub name: String,
    /// Each as it was typed; a range with steps is still one of them.
    pub texts: Vec<String>,
}

impl std::str::FromStr for Values {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let form = || {
            format!(
                "`{text}` is not NAME=VALUE,VALUE; write for example down_after=1s,2s,5s or clients=1..8/1"
            )
        };
        let (name, values) = text.split_once('=').ok_or_else(form)?;
        let texts = split(values);
        if name.trim().is_empty() || texts.iter().any(String::is_empty) {
            return Err(form());
        }
        Ok(Values { name: name.trim().to_owned(), texts })
    }
}

/// Splits at the commas that stand outside brackets and quotes.
fn split(values: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut depth = 0_i32;
    let mut quoted = false;
    for letter in values.chars() {
        match letter {
            '"' => quoted = !quoted,
            '{' | '[' if !quoted => depth += 1,
            '}' | ']' if !quoted => depth -= 1,
            ',' if !quoted && depth == 0 => {
                parts.push(String::new());
                continue;
            }
            _ => {}
        }
        parts.last_mut().expect("there is one from the start").push(letter);
    }
    parts.iter().map(|part| part.trim().to_owned()).collect()
}

/// More values than this in one range are a slip.
const STEPS_MAX: u64 = 100;

impl Values {
    /// The values for a field, ranges with their steps written out: `1s..10s/3s` is 1s, 4s, 7s and 10s. Without steps a range
    /// takes 1, 2, 3, 5, 10, 20 and so on; where a range is itself a value that seeds draw from, it stays one.
    ///
    /// # Errors
    /// A range has no steps, or too many.
    pub fn for_field(&self, kind: &Kind) -> Result<Vec<String>, String> {
        let mut values = Vec::new();
        for text in &self.texts {
            match text.split_once("..") {
                Some((from, to)) if steps_apply(kind, to) => values.extend(steps(kind, text, from, to)?),
                _ => values.push(text.clone()),
            }
        }
        let mut seen = std::collections::BTreeSet::new();
        values.retain(|value| seen.insert(value.clone()));
        Ok(values)
    }
}

fn steps_apply(kind: &Kind, to: &str) -> bool {
    match kind {
        Kind::Time | Kind::Whole => true,
        Kind::TimeOrRange | Kind::Moment => to.contains('/'),
        _ => false,
    }
}

fn steps(kind: &Kind, text: &str, from: &str, to: &str) -> Result<Vec<String>, String> {
    let whole = *kind == Kind::Whole;
    let number = |part: &str| -> Result<u64, String> {
        let part = part.trim();
        if whole {
            return part.parse().map_err(|_| format!("`{part}` in `{text}` is not a whole number"));
        }
        part.parse::<Span>().map(Span::micros)
    };
    let (to, by) = to.split_once('/').map_or((to, None), |(to, by)| (to, Some(by)));
    let from = number(from)?;
    let to = number(to)?;
    let by = by.map(number).transpose()?;
    if from > to || by == Some(0) {
        return Err(format!("`{text}` is an empty range; write FROM..TO/STEP, as 1s..10s/1s"));
    }
    let values = match by {
        Some(by) if (to - from) / by >= STEPS_MAX => {
            return Err(format!("`{text}` has more than {STEPS_MAX} values; choose a larger step"));
        }
        Some(by) => (0..=(to - from) / by).map(|step| from + step * by).collect(),
        None => round_numbers(from, to),
    };
    let shown = |value: u64| match whole {
        true => value.to_string(),
        false => Span(Duration::from_micros(value)).to_string(),
    };
    Ok(values.into_iter().map(shown).collect())
}

/// Both ends, and 1, 2, 3, 5, 10, 20 and so on between them.
fn round_numbers(from: u64, to: u64) -> Vec<u64> {
    let decades = (0..19).map(|power| 10_u64.pow(power));
    let round = decades.flat_map(|ten| [1, 2, 3, 5].map(|digit| ten.saturating_mul(digit)));
    let mut values: Vec<u64> = round.filter(|value| *value > from && *value < to).collect();
    values.insert(0, from);
    if to > from {
        values.push(to);
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario(name: &str) -> Scenario {
        let path = std::path::Path::new(firedrill_gallery::BUILT_IN).join(format!("{name}.json"));
        firedrill_engine::scenario::load(&path).expect("it is in the gallery").scenario
    }

    #[test]
    fn the_end_of_a_path_names_a_value() {
        let crash = scenario("sentinel/primary-crash");
        for (name, path) in [
            ("down_after", "system.sentinel.down-after-milliseconds"),
            ("down-after-milliseconds", "system.sentinel.down-after-milliseconds"),
            ("min_replicas", "system.sentinel.data.min-replicas-to-write"),
            ("min-replicas-to-write", "system.sentinel.data.min-replicas-to-write"),
            ("load.clients", "workload.append.clients"),
            ("crash.at", "faults[0].crash.at"),
            ("faults[0].at", "faults[0].crash.at"),
            ("duration", "duration"),
        ] {
            assert_eq!(find(&crash, name).map(|field| field.path).as_deref(), Ok(path), "{name}");
        }
    }

    #[test]
    fn an_unclear_name_is_answered_with_the_names_that_are_clear() {
        let crash = scenario("sentinel/primary-crash");
        let unknown = find(&crash, "down_afer").expect_err("a slip").to_string();
        assert!(unknown.contains("did you mean `down-after-milliseconds`"), "{unknown}");
        let Err(NameError::Ambiguous { candidates, .. }) = find(&crash, "p99") else {
            panic!("many have it")
        };
        assert!(candidates.contains(&"sync.p99".to_owned()), "{candidates:?}");
        assert!(candidates.iter().all(|name| find(&crash, name).is_ok()), "{candidates:?}");
        assert!(find(&crash, "expect").is_err(), "it changes no run");
    }

    #[test]
    fn a_value_is_set_and_checked_like_that_of_a_file() {
        let crash = scenario("sentinel/primary-crash");
        let with = |name: &str, value: &str| {
            set_text(&crash, &find(&crash, name).expect(name).path, value).map(|loaded| loaded.scenario)
        };
        let fast = with("down_after", "1s").expect("it is a time").system;
        assert_eq!(fast, with("down_after", "1000ms").expect("the same").system);
        assert_ne!(fast, crash.system);
        assert_eq!(with("clients", "7").expect("a number").workload.load().clients, 7);
        assert_eq!(with("load.shard", "0").expect("it was left out").workload.load().shard, Some(0));
        assert!(with("crash.target", "replica").is_ok() && with("crash.target", "nothing").is_err());
        let no_unit = with("op_timeout", "5").expect_err("no unit").to_string();
        assert!(no_unit.contains("op_timeout"), "{no_unit}");
        assert_eq!(fast, with("down-after-milliseconds", "1000").expect("its name has the unit").system);
        assert!(with("clients", "0").is_err(), "as in a file");
    }

    #[test]
    fn ranges_have_steps_unless_seeds_draw_from_them() {
        let values = |text: &str, kind: Kind| text.parse::<Values>()?.for_field(&kind);
        let texts = |list: &[&str]| Ok(list.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>());
        assert_eq!(values("a=1s..10s/3s,500ms", Kind::Time), texts(&["1s", "4s", "7s", "10s", "500ms"]));
        assert_eq!(values("a=1s..10s", Kind::Time), texts(&["1s", "2s", "3s", "5s", "10s"]));
        assert_eq!(values("a=0..4/2", Kind::Whole), texts(&["0", "2", "4"]));
        assert_eq!(values("a=1s..5s,7s", Kind::TimeOrRange), texts(&["1s..5s", "7s"]));
        assert_eq!(values("a=1s..3s/1s", Kind::TimeOrRange), texts(&["1s", "2s", "3s"]));
        assert_eq!(
            values("a={\"on\": \"x\", \"plus\": \"1s\"},2s", Kind::Moment).map(|all| all.len()),
            Ok(2)
        );
        for wrong in ["a", "=1", "a=", "a=1s,,2s"] {
            assert!(wrong.parse::<Values>().is_err(), "{wrong}");
        }
        assert!(values("a=5s..1s", Kind::Time).is_err() && values("a=1us..9s/1us", Kind::Time).is_err());
    }

    #[test]
    fn every_value_of_every_scenario_has_a_name_that_finds_it() {
        for name in ["memgraph/main-killed", "agent/primary-crash-sync", "cluster/primary-killed"] {
            let scenario = scenario(name);
            for field in fields(&scenario) {
                assert_eq!(find(&scenario, &field.path).map(|found| found.path), Ok(field.path), "{name}");
            }
        }
    }
}
