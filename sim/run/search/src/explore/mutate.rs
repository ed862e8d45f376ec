//! Mutates a few values of a scenario to produce the candidates that a hunt tries next.

use super::fits::fits;
use super::{Kind, fields, set};
use firedrill_contract::Random;
use firedrill_engine::scenario::load_begins;
use firedrill_engine::scenario::{Scenario, Span};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::time::Duration;

/// A hunt adds no more faults than this: with many at once no system can serve anybody.
const FAULTS_MAX: usize = 3;
/// Targets that leave the others able to take over.
const TARGETS: [&str; 9] = [
    "primary",
    "replica",
    "replicas",
    "leader",
    "arbiter",
    "old_primary",
    "anybody",
    "minority",
    "primary+leader",
];
/// Values of the load that a hunt changes.
const LOAD: [&str; 4] = ["clients", "reads", "keys", "value"];
/// Fields of faults that it leaves alone: repetition, and what makes a fault endless, which no system could answer.
const FIXED: [&str; 8] =
    ["times", "every", "forever", "left_behind", "from", "words", "unplanned", "duplicate"];
/// Attempts to find a change that leaves the scenario valid.
const ATTEMPTS: usize = 20;

/// What may change.
#[derive(Clone, Copy, Debug)]
pub struct MutationScope {
    /// The kinds and the number of faults.
    pub any_fault: bool,
}

/// Another scenario near this one; the same if nothing can change.
pub fn mutated(scenario: &Scenario, freedom: MutationScope, random: &mut ChaCha8Rng) -> Scenario {
    for _ in 0..ATTEMPTS {
        let changes_faults = freedom.any_fault && (scenario.faults.is_empty() || random.chance(1, 3));
        let changed = if changes_faults {
            other_faults(scenario, random)
        } else {
            other_value(scenario, false, random)
        };
        if let Some(changed) = changed.filter(|changed| changed != scenario && fits(changed, scenario)) {
            return changed;
        }
    }
    scenario.clone()
}

/// The same with another moment or length of one fault.
pub(super) fn retimed(scenario: &Scenario, random: &mut ChaCha8Rng) -> Scenario {
    let mut attempts = (0..ATTEMPTS).filter_map(|_| other_value(scenario, true, random));
    attempts
        .find(|changed| changed != scenario && fits(changed, scenario))
        .unwrap_or_else(|| scenario.clone())
}

/// The scenario with each of the faults that happen most, one at a time: where a hunt for any fault begins.
pub fn usual_faults(scenario: &Scenario) -> Vec<Scenario> {
    let begins = load_begins(scenario).0 + Duration::from_secs(8);
    let at = begins.min(scenario.heal_at().0 / 2).max(load_begins(scenario).0);
    let until_heal = scenario.heal_at().0.saturating_sub(at);
    let lasting = |seconds| Span(Duration::from_secs(seconds).min(until_heal)).to_string();
    let at = Span(at).to_string();
    let clients = scenario.workload.load().clients.div_ceil(2);
    let faults = [
        // Memgraph needs 20 s to replace a main that is cut off: only then are there two.
        json!({"cut": {"target": "primary", "at": at, "for": lasting(30), "with_clients": clients}}),
        json!({"crash": {"target": "primary", "at": at, "restart_after": "1s"}}),
        json!({"crash": {"target": "primary", "at": at}}),
        json!({"disk": {"target": "primary", "at": at, "harm": "full"}}),
        json!({"pause": {"target": "primary", "at": at, "for": lasting(20)}}),
        json!({"host_crash": {"target": "primary", "at": at, "restart_after": lasting(10)}}),
        json!({"disk": {"target": "primary", "at": at, "harm": "stuck"}}),
        json!({"slow": {"target": "primary", "at": at, "delay": "300ms"}}),
        json!({"cut": {"target": "leader", "at": at, "for": lasting(20), "with_clients": clients}}),
        json!({"crash": {"target": "leader", "at": at, "restart_after": lasting(10)}}),
        json!({"crash": {"target": "replica", "at": at, "restart_after": lasting(10)}}),
        json!({"terminate": {"target": "primary", "at": at, "restart_after": lasting(10)}}),
    ];
    faults
        .into_iter()
        .filter_map(|fault| Some(set(scenario, "faults", json!([fault])).ok()?.scenario))
        .collect()
}

/// The same with one value of a fault or of the load changed.
fn other_value(scenario: &Scenario, only_timing: bool, random: &mut ChaCha8Rng) -> Option<Scenario> {
    let name = |path: &str| path.rsplit('.').next().unwrap_or(path).to_owned();
    let open = |path: &str| match path.split_once('.') {
        Some(("workload", _)) => LOAD.contains(&name(path).as_str()),
        Some((part, _)) => part.starts_with("faults[") && !FIXED.contains(&name(path).as_str()),
        None => false,
    };
    let open: Vec<_> = fields(scenario).into_iter().filter(|field| open(&field.path)).collect();
    let is_time = |field: &super::Field| {
        field.value.is_some() && matches!(field.kind, Kind::Moment | Kind::Time | Kind::TimeOrRange)
    };
    let open = open.into_iter().filter(|field| !only_timing || is_time(field));
    // Faults matter more than the load.
    let (load, faults): (Vec<_>, Vec<_>) = open.partition(|field| field.path.starts_with("workload"));
    let open = if faults.is_empty() || random.chance(1, 5) { load } else { faults };
    let field = open.get(random.between(0, open.len().checked_sub(1)? as u64) as usize)?;
    let now = field.value.as_ref();
    let value = match (&field.kind, name(&field.path).as_str()) {
        (_, "target") => json!(TARGETS[random.between(0, TARGETS.len() as u64 - 1) as usize]),
        (_, "drift_ppm") => json!(random.between(0, 100_000) as i64 - 50_000),
        (Kind::Moment, _) => json!(moment(scenario, random)?.to_string()),
        (Kind::Time | Kind::TimeOrRange, _) => json!(length(scenario, now, random).to_string()),
        (Kind::Chance, _) => json!(format!("{}ppm", random.between(0, 100) * 10_000)),
        (Kind::Size, _) => json!(format!("{}B", 16_u64 << random.between(0, 10))),
        (Kind::Whole, "with_clients") => json!(random.between(0, scenario.workload.load().clients as u64)),
        (Kind::Whole, _) => json!(random.between(1, 16)),
        (Kind::Flag, _) => json!(now != Some(&json!(true))),
        (Kind::Word(words), _) => json!(words.get(random.between(0, words.len() as u64 - 1) as usize)?),
        (Kind::Rate | Kind::Other, _) => return None,
    };
    Some(set(scenario, &field.path, value).ok()?.scenario)
}

/// A moment at which clients are at work and faults may begin.
fn moment(scenario: &Scenario, random: &mut ChaCha8Rng) -> Option<Span> {
    let from = load_begins(scenario).0 + Duration::from_secs(2);
    let until = scenario.heal_at().0.checked_sub(Duration::from_secs(1))?;
    let millis = random.between(from.as_millis() as u64, until.as_millis().max(from.as_millis()) as u64);
    Some(Span::millis(millis))
}

/// A length near the present one, or any: short ones are as likely as long ones.
fn length(scenario: &Scenario, now: Option<&Value>, random: &mut ChaCha8Rng) -> Span {
    let now = now.and_then(Value::as_str).and_then(|text| text.parse::<Span>().ok());
    if let Some(now) = now.filter(|now| !now.0.is_zero() && random.chance(1, 2)) {
        return Span::millis((now.0.as_millis() as u64 * random.between(50, 200) / 100).max(10));
    }
    let longest = scenario.heal_at().0.as_millis() as u64;
    let doublings = random.between(0, 13);
    let millis = random.between(10_u64 << doublings, 20_u64 << doublings);
    Span::millis(millis.min(longest.max(10)))
}

/// The same with a fault more or less, or with another one in its place.
fn other_faults(scenario: &Scenario, random: &mut ChaCha8Rng) -> Option<Scenario> {
    let faults = scenario.faults.len();
    let mut list = scenario.to_value()["faults"].as_array().cloned().unwrap_or_default();
    let at = random.between(0, faults.saturating_sub(1) as u64) as usize;
    match random.between(0, 9) {
        0..=1 if faults > 1 => drop(list.remove(at)),
        2..=5 if faults > 0 => list[at] = any_fault(scenario, random)?,
        _ if faults < FAULTS_MAX => list.push(any_fault(scenario, random)?),
        _ => return None,
    }
    Some(set(scenario, "faults", Value::Array(list)).ok()?.scenario)
}

/// A fault of any kind at any time.
fn any_fault(scenario: &Scenario, random: &mut ChaCha8Rng) -> Option<Value> {
    let at = moment(scenario, random)?;
    let until_heal = Span(scenario.heal_at().0.saturating_sub(at.0));
    let lasts = length(scenario, None, random).min(until_heal).to_string();
    let at = at.to_string();
    let target = TARGETS[random.between(0, TARGETS.len() as u64 - 1) as usize];
    let clients = scenario.workload.load().clients as u64;
    let data = if random.chance(1, 4) { "wiped" } else { "kept" };
    let harm = ["stuck", "failing", "failing_once", "full"][random.between(0, 3) as usize];
    let direction = ["both", "inbound", "outbound"][random.between(0, 5).min(2) as usize];
    let direction = if random.chance(1, 2) { "both" } else { direction };
    Some(match random.between(0, 11) {
        0..=1 => json!({"crash": {"target": target, "at": at, "restart_after": lasts, "data": data}}),
        2 => json!({"host_crash": {"target": target, "at": at, "restart_after": lasts, "data": data}}),
        3..=4 => json!({"pause": {"target": target, "at": at, "for": lasts}}),
        5 => json!({"suspend": {"target": target, "at": at, "for": lasts}}),
        6..=8 => json!({"cut": {"target": target, "at": at, "for": lasts, "direction": direction,
            "with_clients": random.between(0, clients.div_ceil(2))}}),
        9 => json!({"slow": {"target": target, "at": at, "for": lasts,
            "delay": Span::millis(random.between(10, 2_000)).to_string()}}),
        10 => json!({"disk": {"target": target, "at": at, "for": lasts, "harm": harm}}),
        _ => json!({"terminate": {"target": target, "at": at, "restart_after": lasts}}),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_contract::stream;
    use firedrill_engine::scenario::load_text;

    #[test]
    fn other_timing_leaves_the_target_the_data_and_the_load_alone() {
        let text = r#"{"name": "a/b", "system": {"sentinel": {}}, "workload": {"append": {"clients": 4, "rate": "100/s"}},
            "duration": "40s", "faults": [{"crash": {"target": "primary", "at": "15s", "restart_after": "5s"}}]}"#;
        let first = load_text(text, "a").expect("it is valid").scenario;
        let mut random = stream(5, 1, 1, 1);
        let without_times = |scenario: &Scenario| {
            let mut value = scenario.to_value();
            (value["faults"][0]["crash"]["at"], value["faults"][0]["crash"]["restart_after"]) =
                Default::default();
            value
        };
        for _ in 0..40 {
            let changed = retimed(&first, &mut random);
            assert_ne!(changed, first);
            assert_eq!(without_times(&changed), without_times(&first));
        }
    }

    #[test]
    fn no_fault_is_cut_short_by_the_healing_of_all() {
        let text = r#"{"version": 1, "name": "a/b", "story": "", "system": {"sentinel": {"down_after": "5s"}},
            "workload": {"append": {"clients": 4, "rate": "100/s", "op_timeout": "500ms"}}, "duration": "40s", "seeds": "1",
            "faults": [{"cut": {"target": "primary", "at": "15s", "for": "5s"}}]}"#;
        let first = load_text(text, "a").expect("it is valid").scenario;
        let mut random = stream(5, 1, 1, 1);
        let mut all = usual_faults(&first);
        for _ in 0..200 {
            let last = all.last().expect("there are usual faults");
            all.push(mutated(last, MutationScope { any_fault: true }, &mut random));
        }
        for scenario in &all {
            assert!(
                fits(scenario, &Scenario { faults: Vec::new(), ..scenario.clone() }),
                "{:?}",
                scenario.faults
            );
        }
    }

    #[test]
    fn every_change_leaves_a_valid_scenario_and_equal_draws_change_the_same() {
        let text = r#"{"version": 1, "name": "a/b", "story": "", "system": {"sentinel": {"down_after": "5s"}},
            "workload": {"append": {"clients": 4, "rate": "100/s", "op_timeout": "500ms"}}, "duration": "60s", "seeds": "1"}"#;
        let first = load_text(text, "a").expect("it is valid").scenario;
        let line = |number| {
            let mut random = stream(number, 1, 1, 1);
            let mut scenario = first.clone();
            for _ in 0..12 {
                scenario = mutated(&scenario, MutationScope { any_fault: true }, &mut random);
                load_text(&scenario.to_json(), "changed").unwrap_or_else(|error| panic!("{error}"));
            }
            scenario
        };
        assert!(line(1) == line(1) && line(1) != line(2));
        assert!(!line(1).faults.is_empty(), "a scenario without faults gets some");
        let mut random = stream(3, 1, 1, 1);
        let still = mutated(&first, MutationScope { any_fault: false }, &mut random);
        assert!(still.faults.is_empty() && still.workload != first.workload, "only the load can change");
    }
}
