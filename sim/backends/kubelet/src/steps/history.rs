//! Records the life of each pod as typed facts, from which the reports derive causes.

use crate::api::Mirror;
use crate::object::Object;
use crate::selector::selects;
use crate::slots::lasting_name;
use crate::{Slot, view};
use firedrill_binary::orchestration::facts::{Budget, Container, Deletion, Pod};
use firedrill_binary::orchestration::{Runtime, SimTime};
use serde_json::Value;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A cause quotes this many characters of a probe's command.
const COMMAND_MAX: usize = 80;

#[derive(Clone)]
pub(crate) struct History {
    entries: Vec<Entry>,
    /// The position of each pod in `entries`, by its UID.
    positions: BTreeMap<String, usize>,
    /// The position of the pod that each slot had at the last step.
    occupants: Vec<Option<usize>>,
    /// Each watch costs the API server time, so these two begin only when they can matter.
    leases: Option<Mirror>,
    budgets: Option<Mirror>,
    /// The process from which the watches come.
    from: usize,
}

#[derive(Clone)]
struct Entry {
    object: Rc<Value>,
    facts: Pod,
    /// The identities under which the pod holds Leases now.
    identities: Vec<String>,
}

fn now_of(runtime: &dyn Runtime) -> SimTime {
    SimTime(runtime.now().as_micros() as u64)
}

impl History {
    pub(crate) fn new(from: usize) -> History {
        History {
            entries: Vec::new(),
            positions: BTreeMap::new(),
            occupants: Vec::new(),
            leases: None,
            budgets: None,
            from,
        }
    }

    pub(crate) fn mirrors(&mut self) -> impl Iterator<Item = &mut Mirror> {
        self.leases.iter_mut().chain(&mut self.budgets)
    }

    fn position(&mut self, object: &Rc<Value>, slots: &[Slot]) -> usize {
        if let Some(known) = self.positions.get(object.uid()) {
            return *known;
        }
        let name = object.name().to_owned();
        let facts = Pod { name, workload: lasting_name(slots, object).to_owned(), ..Pod::default() };
        self.positions.insert(object.uid().to_owned(), self.entries.len());
        self.entries.push(Entry { object: object.clone(), facts, identities: Vec::new() });
        self.entries.len() - 1
    }

    /// Takes note of the pods as the API server has them now.
    pub(crate) fn see_pods(&mut self, runtime: &dyn Runtime, pods: &Mirror, slots: &[Slot]) {
        let now = now_of(runtime);
        for (uid, object) in pods.objects.iter().chain(&pods.deleted) {
            let at = self.position(object, slots);
            self.entries[at].see_object(object, !pods.objects.contains_key(uid), now);
            // A pod needs permissions to hold a Lease, and the default account usually has none.
            if self.leases.is_none() && !["", "default"].contains(&view::Pod(object).service_account()) {
                let query = "fieldSelector=metadata.namespace%21%3Dkube-node-lease";
                self.leases = Some(Mirror::new(self.from, "/apis/coordination.k8s.io/v1/leases", query));
            }
        }
    }

    /// Begins to follow the disruption budgets when a node is cordoned, which is the first step of a drain.
    pub(crate) fn see_nodes(&mut self, nodes: &Mirror) {
        if self.budgets.is_none() && nodes.all().any(|node| node["spec"]["unschedulable"] == true) {
            self.budgets = Some(Mirror::new(self.from, "/apis/policy/v1/poddisruptionbudgets", ""));
        }
    }

    pub(crate) fn follow_api_server(&mut self, runtime: &mut dyn Runtime) {
        if let Some(budgets) = &mut self.budgets {
            budgets.step(runtime);
        }
        if let Some(leases) = &mut self.leases
            && leases.step(runtime)
        {
            let holders = Vec::from_iter(leases.all().map(|lease| lease["spec"]["holderIdentity"].text()));
            self.entries.iter_mut().for_each(|entry| entry.see_holders(&holders, now_of(runtime)));
        }
    }

    /// Takes note of the containers as they really are, which the API server may learn much later.
    pub(crate) fn see_containers(&mut self, runtime: &dyn Runtime, slots: &[Slot]) {
        let now = now_of(runtime);
        self.occupants.resize(slots.len(), None);
        for (number, slot) in slots.iter().enumerate() {
            let occupant = slot.is_taken.then(|| self.position(&slot.pod, slots));
            let former = std::mem::replace(&mut self.occupants[number], occupant);
            if let Some(former) = former
                && Some(former) != occupant
            {
                self.entries[former].leave_slot(now);
            }
            if let Some(at) = occupant {
                self.entries[at].see_slot(runtime, slot, now);
            }
        }
    }

    pub(crate) fn pods(&self) -> Vec<Pod> {
        let budgets = || self.budgets.iter().flat_map(Mirror::all);
        let with_budget = |entry: &Entry| Pod {
            budget: budgets().find_map(|budget| budget_of(budget, &entry.object)),
            ..entry.facts.clone()
        };
        self.entries.iter().map(with_budget).collect()
    }
}

impl Entry {
    fn see_object(&mut self, object: &Rc<Value>, is_gone: bool, now: SimTime) {
        self.object = object.clone();
        view::Pod(object).node_name().unwrap_or_default().clone_into(&mut self.facts.node);
        self.facts.ready.set(now, object.is_ready() && !is_gone);
        if is_gone || object.is_deleted() {
            let is_eviction = object.condition("DisruptionTarget")["reason"] == "EvictionByEvictionAPI";
            self.facts.deletion.get_or_insert(Deletion { at: now, is_eviction });
        }
    }

    /// The libraries for leader election name a holder by its host name, to which most add `_` and a random part for each process.
    fn see_holders(&mut self, holders: &[&str], now: SimTime) {
        let is_own = |holder: &&&str| holder.split('_').next() == Some(&self.facts.name);
        let own = Vec::from_iter(holders.iter().filter(is_own).map(|it| (*it).to_owned()));
        if !own.iter().any(|identity| self.identities.contains(identity)) {
            self.facts.holds_lease.set(now, false);
        }
        self.facts.holds_lease.set(now, !own.is_empty());
        self.identities = own;
    }

    fn see_slot(&mut self, runtime: &dyn Runtime, slot: &Slot, now: SimTime) {
        if self.facts.containers.is_empty() {
            let specs = view::Pod(&slot.pod).main_containers().zip(&slot.names);
            self.facts.containers.extend(specs.map(|(spec, name)| Container {
                member: name.clone(),
                readiness_probe: readiness_probe_of(spec),
                ..Container::default()
            }));
        }
        for (container, node) in self.facts.containers.iter_mut().zip(slot.first_node..) {
            let state = runtime.state(node);
            container.running.set(now, state.is_running);
            container.paused.set(now, state.is_running && state.is_paused);
            container.stopping.set(now, state.is_running && state.is_stopping);
            self.facts.cut_off.set(now, state.is_cut_off);
        }
    }

    fn leave_slot(&mut self, now: SimTime) {
        self.facts.cut_off.set(now, false);
        for container in &mut self.facts.containers {
            for periods in [&mut container.running, &mut container.paused, &mut container.stopping] {
                periods.set(now, false);
            }
        }
    }
}

/// Describes what the readiness probe of a container does.
fn readiness_probe_of(container: view::Container<'_>) -> Option<String> {
    let action = container.readiness_probe().action();
    if let Some(target) = action.http_get() {
        return Some(format!("httpGet {}", target.path()));
    }
    for (kind, target) in [("tcpSocket", action.tcp_socket()), ("grpc", action.grpc())] {
        if let Some(target) = target {
            return Some(format!("{kind} {}", container.port_of(target)));
        }
    }
    // A command is cut between its words, so that a password in it stays whole and can be masked.
    let mut command = String::new();
    for word in action.command().flat_map(str::split_whitespace) {
        if command.len() > COMMAND_MAX {
            return Some(command + "…");
        }
        command += word;
        command.push(' ');
    }
    command.pop().map(|_| command)
}

/// Returns the limit of a budget, if the budget covers this pod.
fn budget_of(budget: &Value, pod: &Value) -> Option<Budget> {
    let spec = &budget["spec"];
    // A budget without a selector covers no pod, and one with an empty selector covers all.
    let covers = budget.namespace() == pod.namespace()
        && spec["selector"].is_object()
        && selects(&spec["selector"], view::Pod(pod).labels());
    if !covers {
        return None;
    }
    let field = ["maxUnavailable", "minAvailable"].into_iter().find(|field| !spec[field].is_null())?;
    let limit = format!("{field}: {}", spec[field].to_string().trim_matches('"'));
    Some(Budget { name: budget.name().to_owned(), limit })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn entry(name: &str) -> Entry {
        let facts = Pod { name: name.to_owned(), ..Pod::default() };
        Entry { object: Rc::default(), facts, identities: Vec::new() }
    }

    #[test]
    fn each_process_of_a_pod_holds_a_lease_for_a_period_of_its_own() {
        let mut entry = entry("boss-1");
        for (time, holder) in [(1, "boss-1_a"), (2, "boss-1_a"), (3, "boss-1_b"), (4, "boss-10_c")] {
            entry.see_holders(&[holder], SimTime(time));
        }
        assert_eq!(Vec::from_iter(entry.facts.holds_lease.edges()), [1, 3, 3, 4].map(SimTime));
    }

    #[test]
    fn only_a_deletion_through_the_eviction_api_is_an_eviction() {
        let is_eviction = |reason: &str| {
            let mut entry = entry("db-0");
            let status = json!({ "conditions": [{ "type": "DisruptionTarget", "reason": reason }] });
            entry.see_object(&Rc::new(json!({ "status": status })), true, SimTime(1));
            entry.facts.deletion.map(|it| it.is_eviction)
        };
        assert_eq!(
            ["EvictionByEvictionAPI", "DeletionByTaintManager"].map(is_eviction),
            [Some(true), Some(false)]
        );
    }

    #[test]
    fn a_probe_is_described_by_its_action() {
        let probes = [
            json!({ "exec": { "command": ["sh", "-c", "ping\n  now"] } }),
            json!({ "httpGet": { "path": "/up" } }),
            json!({ "tcpSocket": { "port": 5 } }),
            Value::Null,
        ];
        let described =
            probes.map(|it| readiness_probe_of(view::Container(&json!({ "readinessProbe": it }))));
        assert_eq!(
            described.each_ref().map(Option::as_deref),
            [Some("sh -c ping now"), Some("httpGet /up"), Some("tcpSocket 5"), None]
        );
    }

    #[test]
    fn a_budget_covers_only_the_pods_that_it_selects() {
        let pod = json!({ "metadata": { "labels": { "app": "db" } } });
        let limit = |selector: Value| {
            let budget = json!({ "spec": { "selector": selector, "minAvailable": "50%" } });
            budget_of(&budget, &pod).map(|it| it.limit)
        };
        assert_eq!(limit(json!({ "matchLabels": { "app": "db" } })).unwrap(), "minAvailable: 50%");
        assert_eq!([json!({ "matchLabels": { "app": "web" } }), Value::Null].map(limit), [None, None]);
    }
}
