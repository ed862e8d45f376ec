//! Generates smaller variants of a scenario, with fewer nodes and clients, shorter faults or an earlier start. The
//! variants are not validated here.

use super::fits::room;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::load_begins;
use firedrill_engine::scenario::{At, Scenario, Span, reread};
use serde_json::{Value, json};
use std::time::Duration;

/// The numbers that say how many nodes a system has, and the least that is tried: without a second copy every fault loses data.
const NODES: [(&str, &str, u64); 16] = [
    ("sentinel", "groups", 1),
    ("sentinel", "replicas", 1),
    ("sentinel", "sentinels", 1),
    ("cluster", "shards", 1),
    ("cluster", "replicas", 1),
    ("cluster", "extra_primaries", 0),
    ("cluster", "extra_replicas", 0),
    ("memgraph", "unregistered", 0),
    ("memgraph", "spare_coordinators", 0),
    ("memgraph", "instances", 2),
    ("memgraph", "coordinators", 1),
    ("agent", "agents", 2),
    ("agent", "coordinators", 1),
    ("agent", "routers", 1),
    ("raft", "spare", 0),
    ("raft", "servers", 2),
];

/// The scenario as JSON, changed, if what comes out still has the form of a scenario.
pub(super) fn edited(scenario: &Scenario, edit: impl FnOnce(&mut Value)) -> Option<Scenario> {
    let mut value = scenario.to_value();
    edit(&mut value);
    reread(&value.to_string())
}

/// The scenario with a field of a fault set, or left out for `null`.
pub(super) fn with_field(scenario: &Scenario, fault: usize, field: &str, value: Value) -> Option<Scenario> {
    let kind = scenario.faults[fault].kind();
    edited(scenario, |scenario| {
        let Some(fields) = scenario["faults"][fault][kind].as_object_mut() else { return };
        match value {
            Value::Null => drop(fields.remove(field)),
            value => drop(fields.insert(field.to_owned(), value)),
        }
    })
}

/// The values between `least` and `now` that are worth trying, the smallest first.
fn below(least: u64, now: u64) -> Vec<u64> {
    let mut values = vec![least, least + 1, (least + now) / 2, now.saturating_sub(1)];
    values.retain(|value| *value >= least && *value < now);
    values.compact_sort();
    values.dedup();
    values
}

/// The settings of a system that say how many nodes it has.
pub(super) fn numbers_of_nodes(scenario: &Scenario) -> Vec<&'static str> {
    let system = scenario.system.name();
    NODES.iter().filter(|(of, ..)| *of == system).map(|(_, field, _)| *field).collect()
}

/// The same with fewer nodes of one sort.
pub(super) fn with_fewer_nodes(scenario: &Scenario, field: &str) -> Vec<Scenario> {
    let system = scenario.system.name();
    let least = NODES.iter().find(|(of, name, _)| *of == system && *name == field).map_or(1, |node| node.2);
    let now = match &scenario.to_value()["system"][system][field] {
        Value::Array(nodes) => nodes.len() as u64,
        number => number.as_u64().unwrap_or(0),
    };
    let fewer = |count: u64| {
        edited(scenario, |scenario| match &mut scenario["system"][system][field] {
            Value::Array(nodes) => nodes.truncate(count as usize),
            number => *number = json!(count),
        })
    };
    below(least, now).into_iter().filter_map(fewer).collect()
}

/// The same with a tenth of the operations.
pub(super) fn with_lower_rate(scenario: &Scenario) -> Option<Scenario> {
    let kind = scenario.workload.kind();
    let load = scenario.workload.load();
    let rate = firedrill_engine::scenario::Rate { per_1000s: load.rate.per_1000s / 10 };
    // Clients still write a few times a second: losses and stalls are seen.
    let is_enough = rate.per_1000s >= 2_000 * load.clients as u64;
    is_enough.then(|| edited(scenario, |value| value["workload"][kind]["rate"] = json!(rate.to_string())))?
}

/// The same with fewer clients, the rate of each unchanged.
pub(super) fn with_fewer_clients(scenario: &Scenario) -> Vec<Scenario> {
    let kind = scenario.workload.kind();
    let load = scenario.workload.load();
    let fewer = |clients: u64| {
        let rate = load.rate.per_1000s * clients / load.clients as u64;
        let rate = firedrill_engine::scenario::Rate { per_1000s: rate.max(1) };
        edited(scenario, |scenario| {
            scenario["workload"][kind]["clients"] = json!(clients);
            scenario["workload"][kind]["rate"] = json!(rate.to_string());
        })
    };
    below(1, load.clients as u64).into_iter().filter_map(fewer).collect()
}

/// The field that says how long a fault lasts, and how long it does at most. `None`: it has no length, or no end.
pub(super) fn length(scenario: &Scenario, fault: usize) -> Option<(&'static str, Span)> {
    let fault = &scenario.faults[fault];
    let field = match fault {
        Fault::Crash(_) | Fault::HostCrash(_) | Fault::Terminate(_) => "restart_after",
        Fault::Command(_) | Fault::Rename(_) => return None,
        _ => "for",
    };
    if fault.stays() {
        return None;
    }
    Some((field, fault.over_after().unwrap_or_else(|| Span(room(scenario, fault)))))
}

/// The same with everything earlier, by as much as there is idle time before the first fault.
pub(super) fn earlier(scenario: &Scenario) -> Vec<Scenario> {
    let first = scenario.faults.iter().filter_map(|fault| match fault.at() {
        At::Time(at) => Some(at.0),
        _ => None,
    });
    let settled = load_begins(scenario).0 + Duration::from_secs(2);
    let Some(idle) = first.min().and_then(|first| first.checked_sub(settled)) else { return Vec::new() };
    let by = |seconds: u64| {
        let by = Duration::from_secs(seconds);
        let heal_at = Span(scenario.heal_at().0.checked_sub(by)?);
        let moved = edited(scenario, |value| {
            value["heal_at"] = json!(heal_at.to_string());
            value["duration"] = json!(Span(scenario.duration.0.saturating_sub(by)).to_string());
        })?;
        (0..moved.faults.len()).try_fold(moved, |moved, fault| match moved.faults[fault].at() {
            At::Time(at) => {
                let at = Span(at.0.checked_sub(by)?).to_string();
                with_field(&moved, fault, "at", json!(at))
            }
            _ => Some(moved),
        })
    };
    let idle = idle.as_secs();
    [idle, idle / 2].into_iter().filter(|seconds| *seconds > 0).filter_map(by).collect()
}

/// The same with an earlier end: all faults heal when the last one is over, and the quiet tail stays as long as it was.
pub(super) fn ending_earlier(scenario: &Scenario) -> Option<Scenario> {
    let mut over = Duration::ZERO;
    for fault in &scenario.faults {
        let (At::Time(at), (1, _)) = (fault.at(), fault.repeats()) else { return None };
        over = over.max(at.0 + fault.over_after()?.0);
    }
    let heal_at = Duration::from_secs(over.as_secs() + 2);
    let saved = scenario.heal_at().0.checked_sub(heal_at)?;
    edited(scenario, |value| {
        value["heal_at"] = json!(Span(heal_at).to_string());
        let duration = scenario.duration.0.saturating_sub(saved).as_secs() + 1;
        value["duration"] = json!(Span::secs(duration).to_string());
    })
}
