//! Compares the leases of real coordination services with those of the model. This module builds the scenario for a
//! measured set and computes the figures of a run. In the model, the primary of the system `agent` holds the lease, and
//! the other nodes record when they see its key disappear.

use super::UnusableSet;
use super::measured::Set;
use firedrill_checkers::record::{Fact, FaultKind, Mark, NodeClass, NodeIndex, Records, Role};
use firedrill_engine::scenario::{Loaded, load_text};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The figures, in the order in which they are shown, and what they mean.
const FIGURES: [&str; 4] = [
    // From the fault until the holder's key is gone.
    "gone_s",
    // From the fault until renewals are answered again, after the longest time without.
    "renewed_s",
    // From the fault until the last answer that a holder got which is cut off with its member.
    "last_renewed_s",
    // For how long it was told that all is well after its key was gone.
    "alive_after_gone_s",
];

pub fn names() -> impl Iterator<Item = String> {
    FIGURES.iter().map(|name| (*name).to_owned())
}

/// The scenario of a set of leases; `None` if it is a set of something else.
pub fn scenario(set: &Set) -> Option<Result<Loaded, UnusableSet>> {
    let service = set.text("service")?;
    let fault = set.text("fault")?;
    Some(stated(set, service, fault))
}

fn stated(set: &Set, service: &str, fault: &str) -> Result<Loaded, UnusableSet> {
    let semantics = match service {
        "etcd" => json!("etcd"),
        "zookeeper" => json!({"zoo_keeper": {}}),
        _ => return Err(UnusableSet::UnknownService(service.to_owned())),
    };
    let asked = set.number("ttl_s");
    let (faults, asks_often) = match fault {
        "holder" => (json!([{"crash": {"target": "primary", "at": STRUCK}}]), false),
        "holder-and-leader" => (json!([{"crash": {"target": "agent-1+coord-1", "at": STRUCK}}]), false),
        "leader" => (json!([{"crash": {"target": "leader", "at": STRUCK}}]), true),
        "leader-silent" => (json!([{"pause": {"target": "leader", "at": STRUCK, "for": "30s"}}]), true),
        // The first primary is a client of the member with its number.
        "follower-cut" => (json!([{"cut": {"target": "agent-1+coord-1", "at": STRUCK, "for": "30s"}}]), true),
        _ => return Err(UnusableSet::UnknownFault(fault.to_owned())),
    };
    let granted = asked.unwrap_or(30.0).max(if service == "zookeeper" { 4.0 } else { 2.0 });
    let every = if asks_often { 0.2 } else { granted / 3.0 };
    let scenario = json!({
        "version": 1,
        "name": format!("calibration/{}", set.id),
        "story": set.description,
        "system": {"agent": {
            "lease_semantics": semantics,
            "lease": {"ttl": millis(granted), "renew_every": millis(every)},
        }},
        "network": {"latency": {"p50": "50us", "p99": "400us"}},
        // The measured services had nothing else to do: a write here is one there, because the primary publishes its position.
        "workload": {"append": {"clients": 1, "rate": "0.1/s", "op_timeout": "500ms"}},
        "probe": {"every": "20s"},
        "duration": "70s",
        "heal_at": "60s",
        "faults": faults,
        "linearizability_budget": 0,
        "seeds": "1..100",
    });
    Ok(load_text(&scenario.to_string(), &set.id)?)
}

/// When the fault strikes: at any moment between two renewals and between two ticks.
const STRUCK: &str = "20s..30s";

fn millis(seconds: f64) -> Value {
    json!(format!("{}ms", (seconds * 1_000.0).round()))
}

/// Every figure that this run has.
pub fn figures(records: &Records) -> BTreeMap<String, f64> {
    let run = Run { records };
    if !run.struck_whom_it_should() {
        return BTreeMap::new();
    }
    let values = [run.gone(), run.renewed(), run.last_renewed(), run.alive_after_gone()];
    FIGURES.iter().zip(values).filter_map(|(name, value)| Some(((*name).to_owned(), value?))).collect()
}

struct Run<'a> {
    records: &'a Records,
}

impl Run<'_> {
    /// When something happened, in seconds after the fault.
    fn times<'a>(&'a self, is: impl Fn(NodeIndex, &Fact) -> bool + 'a) -> impl Iterator<Item = f64> + 'a {
        let struck = self.records.journal.faults.first().map_or(0, |fault| fault.began.at.0) as f64;
        let observations = self.records.observations.iter().filter(move |said| is(said.node, &said.fact));
        observations.map(move |said| (said.instant.at.0 as f64 - struck) / 1e6)
    }

    /// The holder: the first primary.
    fn holder(&self) -> Option<NodeIndex> {
        let said = self.records.observations.iter().find(|said| said.fact == Fact::Role(Role::Primary))?;
        Some(said.node)
    }

    /// Where a fault names a member: the measured leaders were killed, and the measured followers were cut off with their
    /// clients.
    fn struck_whom_it_should(&self) -> bool {
        let Some(fault) = self.records.journal.faults.first().filter(|fault| fault.targets.len() > 1) else {
            return true;
        };
        let mut before = self.records.observations.iter().filter(|said| said.instant.at <= fault.began.at);
        let leader = before.rfind(|said| said.fact == Fact::Role(Role::Leader));
        let right = leader.is_some_and(|said| {
            fault.targets.contains(&said.node) == (fault.fault_kind() == FaultKind::Crash)
        });
        // A holder that is connected to another member gets no answer once it is cut off.
        right && (fault.fault_kind() == FaultKind::Crash || self.last_renewed().is_some_and(|at| at > 1.0))
    }

    /// A data node that is not the holder saw that the key is free.
    fn gone(&self) -> Option<f64> {
        let holder = self.holder()?;
        let data =
            |node: NodeIndex| self.records.topology.nodes[usize::from(node.0)].class == NodeClass::Data;
        let is = |node, fact: &Fact| {
            node != holder && data(node) && matches!(fact, Fact::Mark { mark: Mark::Declared, .. })
        };
        self.times(is).find(|at| *at >= 0.0)
    }

    /// When the holder was told that its lease lives.
    fn answers(&self) -> Vec<f64> {
        let Some(holder) = self.holder() else { return Vec::new() };
        let renewed = |fact: &Fact| matches!(fact, Fact::Gauge { name, .. } if name == "lease_renewals");
        self.times(|node, fact| node == holder && renewed(fact)).collect()
    }

    fn renewed(&self) -> Option<f64> {
        let answers = self.answers();
        let gaps = answers.windows(2).filter(|two| two[1] > 0.0).map(|two| (two[1] - two[0], two[1]));
        gaps.max_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, back)| back)
    }

    /// Only where the holder is cut off: the last answer before it learns that its key is gone.
    fn last_renewed(&self) -> Option<f64> {
        let cut = self.records.journal.faults.first()?;
        let healed = cut.healed?.at.0.saturating_sub(cut.began.at.0) as f64 / 1e6;
        self.answers().into_iter().rfind(|at| *at < healed)
    }

    fn alive_after_gone(&self) -> Option<f64> {
        Some(self.last_renewed()? - self.gone()?)
    }
}
