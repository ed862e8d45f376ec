//! Restarts all servers of a model once, in the way in which its deployment is upgraded.

use super::pods::{SHORT_GRACE_MS, Turn};
use super::{EARLIEST_START_MS, GRACE_MS, LATEST_START_MS, Models, Procedure, SENTINEL_FAILOVER};
use crate::fault::{self, Fault, Target, Timed, at};
use crate::model::{ModelKind, Pods};
use crate::standard::RESTART_MS;

/// The shortest time between the turns of two servers.
const TURN_MS: u64 = 20_000;
/// A pod may take this much longer to end and to start.
const POD_SLACK_MS: u64 = 5_000;

fn command(member: &str, words: &str, time: u64) -> Fault {
    fault::command(&Target::named(member), words).starting(at::time(time))
}

fn restart(member: &str, time: u64) -> Fault {
    fault::terminate(&Target::named(member), SHORT_GRACE_MS, RESTART_MS).starting(at::time(time))
}

impl Models<'_> {
    /// Returns the restarts, and the outage that they may cause.
    pub fn rollout(&self) -> (Procedure, u64) {
        match self.facts.pods {
            Some(pods) if self.facts.has_sentinels() => (self.pods_when_ready(pods), 5_000),
            Some(pods) => (self.pods_by_time(pods), 10_000),
            None if self.facts.pods_together => (self.pods_together(), 20_000),
            None => (self.by_hand(), 5_000),
        }
    }

    /// A StatefulSet replaces the pod with the highest number first, and the next one as soon as that is ready.
    fn pods_when_ready(&self, pods: Pods) -> Procedure {
        let mut faults = Vec::new();
        let mut turn = Turn::First;
        for pod in (2..=self.facts.data_nodes).rev() {
            faults.push(pods.replace_with_sentinel(pod).starting(turn.start(0)));
            turn = Turn::AfterReady(pods.ready_after_ms);
        }
        faults.extend(pods.replace_primary(turn));
        let description = format!(
            "`helm upgrade`: each pod is replaced once, the highest number first, and the next one when that is ready. \
             The primary is in the last one: {}",
            pods.fate_of_primary()
        );
        let each = pods.ready_after_ms + pods.back_ms + POD_SLACK_MS;
        let all = u64::from(self.facts.data_nodes) * each + pods.primary_back_ms - pods.back_ms;
        Procedure {
            description,
            faults,
            lasts: all + pods.follows_itself_ms.unwrap_or(pods.repaired_after_ms),
        }
    }

    /// Replaces the pods of a StatefulSet without sentinels, at fixed times.
    fn pods_by_time(&self, pods: Pods) -> Procedure {
        let facts = self.facts;
        let is_cluster = facts.kind == ModelKind::Cluster;
        let turn = TURN_MS.max(pods.back_ms + pods.ready_after_ms + POD_SLACK_MS);
        let time_of = |pod: u32| EARLIEST_START_MS + u64::from(facts.data_nodes - pod) * turn;
        let replace = |pod: u32| {
            let is_primary = pod == 1 && !is_cluster;
            let back = if is_primary { pods.primary_back_ms + pods.unseen_ms() } else { pods.back_ms };
            let time = if pod == 1 && pods.primary_apart { EARLIEST_START_MS } else { time_of(pod) };
            pods.replace(&Target::Named(facts.data_node(pod)), SHORT_GRACE_MS, back).starting(at::time(time))
        };
        let mut faults: Vec<Fault> = (1..=facts.data_nodes).rev().map(replace).collect();
        let mut description =
            "`helm upgrade`: each pod is replaced once, the highest number first.".to_owned();
        if is_cluster && facts.loses_volumes {
            // The first pod comes last, and finds no `nodes.conf`.
            faults.extend(self.create_cluster(time_of(1) + 15_000));
            description += " The first pod then creates a new cluster of all.";
        } else if pods.primary_apart {
            description += " The primary's is replaced together with the first replica's.";
        } else if is_cluster {
            description += " Nothing moves a primary's role before its turn.";
        }
        Procedure { description, faults, lasts: u64::from(facts.data_nodes) * turn + pods.unseen_ms() }
    }

    /// Returns the commands of `redis-cli --cluster create`, for nodes that have each lost their data and their id once.
    fn create_cluster(&self, time: u64) -> Vec<Fault> {
        let facts = self.facts;
        let mut faults = Vec::new();
        for (node, (first, last)) in (1..).zip(&facts.slots) {
            faults.push(command(
                &facts.data_node(node),
                &format!("cluster addslotsrange {first} {last}"),
                time,
            ));
        }
        for node in 2..=facts.data_nodes {
            faults.push(command(&facts.data_node(node), "cluster meet node-1 7000", time + 1_000));
        }
        for (node, shard) in (facts.shards.len() as u32 + 1..).zip(&facts.shards_of_replicas) {
            let new_id = *shard as u32 + facts.data_nodes;
            faults.push(command(
                &facts.data_node(node),
                &format!("cluster replicate {new_id}"),
                time + 6_000,
            ));
        }
        faults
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
