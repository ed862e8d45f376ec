//! Restarts all servers of a model once, in the way in which its deployment is upgraded.

use super::{EARLIEST_START_MS, GRACE_MS, LATEST_START_MS, Models, Procedure, SENTINEL_FAILOVER};
use crate::drills::fault::{self, Fault, Target, Timed, at};
use crate::drills::model::ModelKind;
use crate::drills::standard::RESTART_MS;

/// The shortest time between the turns of two servers.
const TURN_MS: u64 = 20_000;
/// The grace period of each restart.
const SHORT_GRACE_MS: u64 = 10_000;

fn command(member: &str, words: &str, time: u64) -> Fault {
    fault::command(&Target::named(member), words).starting(at::time(time))
}

fn restart(member: &str, time: u64) -> Fault {
    fault::terminate(&Target::named(member), SHORT_GRACE_MS, RESTART_MS).starting(at::time(time))
}

impl Models<'_> {
    /// Returns the restarts, and the outage that they may cause.
    pub fn rollout(&self) -> (Procedure, u64) {
        if self.facts.pods_together { (self.pods_together(), 20_000) } else { (self.by_hand(), 5_000) }
    }

    /// Each of Memgraph's pods is a StatefulSet of its own, so none waits for another.
    fn pods_together(&self) -> Procedure {
        let description = "`helm upgrade` with the chart's `updateStrategy: RollingUpdate` replaces all pods at the same time. \
                     Set it to OnDelete to go pod by pod.";
        let restart = fault::terminate(&Target::all(&self.facts.servers()), GRACE_MS, 8_000);
        let faults = vec![restart.starting(at::between(EARLIEST_START_MS, LATEST_START_MS))];
        Procedure { description: description.to_owned(), faults, lasts: 20_000 }
    }

    /// An operator restarts the replicas first, and moves the role of a primary before its turn.
    fn by_hand(&self) -> Procedure {
        let facts = self.facts;
        let shards = facts.shards.len() as u32;
        let without_failover: Vec<u32> = match facts.kind {
            ModelKind::Sentinel => (2..=facts.data_nodes).collect(),
            ModelKind::Cluster => (shards + 1..=facts.data_nodes).collect(),
            ModelKind::Memgraph => (1..=facts.data_nodes).rev().collect(),
        };
        let mut faults = Vec::new();
        let mut time = EARLIEST_START_MS;
        for node in without_failover {
            faults.push(restart(&facts.data_node(node), time));
            time += TURN_MS;
        }
        match facts.kind {
            ModelKind::Sentinel => {
                if facts.has_sentinels() {
                    faults.push(command("sentinel-1", SENTINEL_FAILOVER, time));
                }
                faults.push(restart("data-1", time + TURN_MS));
            }
            ModelKind::Cluster => {
                for (primary, replicas) in (1..).zip(&facts.shards) {
                    // The shards without a replica come last, so the first replicas have the order of their primaries.
                    if *replicas > 0 {
                        faults.push(command(&facts.data_node(primary + shards), "cluster failover", time));
                    }
                    faults.push(restart(&facts.data_node(primary), time + TURN_MS / 2));
                    time += TURN_MS;
                }
            }
            ModelKind::Memgraph if facts.coordinators > 0 => faults.push(restart("leader", time)),
            ModelKind::Memgraph => {}
        }
        let description = if facts.fails_over() && !facts.is_memgraph() {
            "The replicas restart one by one. An operator then orders a failover and restarts the old primary."
        } else {
            "Each process is restarted once, replicas first."
        };
        Procedure { description: description.to_owned(), faults, lasts: time + TURN_MS - LATEST_START_MS }
    }
}
