//! Defines what a run in Kubernetes records about its pods and its DNS. Causes rest on these facts, and no verdict does.

use super::SimTime;
use serde::{Deserialize, Serialize};

/// The pods and the failed lookups of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cluster {
    /// The pods in the order of their creation. A pod that replaces another one has an entry of its own.
    pub pods: Vec<Pod>,
    /// The failed lookups of names that have resolved before, in the order of their times.
    pub failed_lookups: Vec<FailedLookups>,
}

/// The life of one pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pod {
    pub name: String,
    /// The name that the pod shares with its siblings and its successors.
    pub workload: String,
    /// The name of its node. It is empty if the pod was never scheduled.
    pub node: String,
    /// Its main containers. The list is empty if no kubelet has begun to start the pod.
    pub containers: Vec<Container>,
    /// When the API server listed the pod as ready.
    pub ready: Periods,
    /// When the pod had no link to the API server.
    pub cut_off: Periods,
    /// When a Lease named the pod as its holder. A new process in the same pod begins a new period.
    pub holds_lease: Periods,
    pub deletion: Option<Deletion>,
    /// The disruption budget that covers the pod. Only runs that drain a node have it.
    pub budget: Option<Budget>,
}

/// One container of a pod, with all its restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Container {
    /// Its name in faults and results. The topology lacks the containers of further pods, such as the surge of a Deployment.
    pub member: String,
    /// The action of its readiness probe, such as a command.
    pub readiness_probe: Option<String>,
    pub running: Periods,
    pub paused: Periods,
    /// The times from a stop signal until the end of the container.
    pub stopping: Periods,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    pub at: SimTime,
    /// Whether the deletion came through the eviction API, which obeys the disruption budgets.
    pub is_eviction: bool,
}

/// A PodDisruptionBudget.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Budget {
    pub name: String,
    /// Its limit as the manifest has it, such as `maxUnavailable: 1`.
    pub limit: String,
}

/// The lookups of one name that have failed for one asker and one reason within a second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedLookups {
    /// The time of the first of them.
    pub at: SimTime,
    pub count: u32,
    /// The first container of the pod that asked, or a client.
    pub asker: String,
    /// The name, without a search domain that does not belong to it.
    pub name: String,
    pub failure: LookupFailure,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LookupFailure {
    /// The lookup went to the pod of CoreDNS on this node, which was lost or cut off.
    LostServer(String),
    /// The asker's node had no link to the control plane.
    CutOff,
    /// A fault kept the DNS from answering.
    Silence,
    /// A fault made the DNS answer with SERVFAIL.
    ServerFailure,
    /// The name no longer existed.
    NoSuchName,
}

/// A period that includes its beginning, and not its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    pub from: SimTime,
    /// It is `None` if the period outlasts the run.
    pub until: Option<SimTime>,
}

/// The periods in which something was true, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Periods(pub Vec<Period>);

impl Periods {
    /// Begins or ends a period, unless the state is the same as before.
    pub fn set(&mut self, now: SimTime, is_true: bool) {
        match self.0.last_mut().filter(|last| last.until.is_none()) {
            Some(open) if !is_true => open.until = Some(now),
            None if is_true => self.0.push(Period { from: now, until: None }),
            _ => {}
        }
    }

    /// Returns the period that includes this time.
    pub fn at(&self, time: SimTime) -> Option<Period> {
        self.0.iter().copied().find(|it| it.from <= time && it.until.is_none_or(|until| time < until))
    }

    pub fn include(&self, time: SimTime) -> bool {
        self.at(time).is_some()
    }

    /// Returns all beginnings and ends.
    pub fn edges(&self) -> impl Iterator<Item = SimTime> {
        self.0.iter().flat_map(|it| [Some(it.from), it.until]).flatten()
    }

    fn count_from(&mut self, origin: SimTime) {
        self.0.retain(|it| it.until.is_none_or(|until| until > origin));
        for period in &mut self.0 {
            period.from = since(origin, period.from);
            period.until = period.until.map(|until| since(origin, until));
        }
    }
}

impl Pod {
    /// Converts the times from the clock of the world, which includes the start of the cluster, to that of the run.
    pub fn count_from(&mut self, origin: SimTime) {
        let containers = self.containers.iter_mut();
        let of_containers = containers.flat_map(|it| [&mut it.running, &mut it.paused, &mut it.stopping]);
        for periods in of_containers.chain([&mut self.ready, &mut self.cut_off, &mut self.holds_lease]) {
            periods.count_from(origin);
        }
        if let Some(deletion) = &mut self.deletion {
            deletion.at = since(origin, deletion.at);
        }
    }
}

fn since(origin: SimTime, time: SimTime) -> SimTime {
    SimTime(time.0.saturating_sub(origin.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_keeps_only_the_periods_that_reach_into_it() {
        let mut pod = Pod::default();
        for (time, is_ready) in [(1, true), (2, false), (3, true), (4, true), (12, false), (15, true)] {
            pod.ready.set(SimTime(time), is_ready);
        }
        pod.count_from(SimTime(10));
        assert_eq!(Vec::from_iter(pod.ready.edges()), [0, 2, 5].map(SimTime));
        assert_eq!([0, 2, 9].map(|time| pod.ready.include(SimTime(time))), [true, false, true]);
    }
}
