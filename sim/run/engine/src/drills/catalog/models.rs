//! Lists the drills that only models get, and explains to the user what a model's drills lack.

use super::Planner::One;
use super::members::REPLICA_LOST;
use super::{Drill, Group, OnModels, Topic, disks};
use crate::drills::expect::Expect::{NoFailover, OnePrimary, Recovery, RecoveryWithin};
use crate::drills::expect::Loss;
use crate::drills::fault::{self, Target, Timed};
use crate::drills::fit::Plan;
use crate::drills::model::{DiskTest, ModelFacts};
use crate::drills::platform::Victim;
use crate::drills::standard::{SHORT_MS, in_words};
use crate::scenario::faults::Keeps;

/// Large processes stop for this long when they fork, and virtual machines when they are moved. A shorter detection time takes that
/// for a failure.
const USUAL_STALL_MS: u64 = 1_500;
/// All pods are away for this long when they start together.
const ALL_DOWN_MS: u64 = 15_000;

pub(super) const GROUP: Group = Group {
    title: "Models",
    about: "Real programs have other drills for these failures.",
    needs: &[],
    drills: &[LONE_PRIMARY_LOST, SHORT_STALL, ROLLING_UPGRADE, ROUTING_TABLE_EXPIRES, PODS_START_TOGETHER],
};

const LONE_PRIMARY_LOST: Drill = Drill {
    name: "lone-primary-lost",
    title: "A primary without a replica fails",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The other drills take out a primary that has a replica, so they alone would make a cluster look safer than it is.",
    needs: &[],
    on_models: OnModels::All,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let node = fit.models()?.facts.lone_primary.as_ref().ok_or("the primaries are alike")?;
        let victim = Victim::new(Target::named(node), &format!("{node}, a primary without a replica,"));
        Ok(fit.once(fit.platform.lose_machine(&victim), None, &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};

const SHORT_STALL: Drill = Drill {
    name: "short-stall",
    title: "The primary hangs for a moment",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "Its process stops for 1.5 to 2.5 s. No failover may follow.",
    needs: &[],
    on_models: OnModels::All,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let lasts = (fit.objectives.first_detection_ms / 2).clamp(USUAL_STALL_MS, SHORT_MS);
        let description = format!(
            "The primary stops for {}, as in a live migration or a slow command. No failover should follow.",
            in_words(lasts)
        );
        let stall = fault::pause(&Target::Primary, lasts).starting(fit.start());
        Ok(fit.plan(
            &description,
            vec![stall],
            lasts,
            &[RecoveryWithin(lasts + 1_000), NoFailover, fit.lost(Loss::None)],
        ))
    }),
};

const ROLLING_UPGRADE: Drill = Drill {
    name: "rolling-upgrade",
    title: "The servers are upgraded",
    topic: Topic::Operations,
    failure_rank: None,
    about: "Each server is restarted once, by an operator or by `helm upgrade`.",
    needs: &[],
    on_models: OnModels::All,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let models = fit.models()?;
        let (mut rollout, outage) = models.rollout();
        if !models.facts.is_memgraph() {
            rollout.description += " All have the same release before and after: a server of a lower one cannot copy from a higher one.";
        }
        Ok(fit.procedure(rollout, &[RecoveryWithin(outage), fit.lost(Loss::None)]))
    }),
};

const ROUTING_TABLE_EXPIRES: Drill = Drill {
    name: "routing-table-expires",
    title: "The clients' routing table expires",
    topic: Topic::Operations,
    failure_rank: None,
    about: "Some wrong names of Memgraph's servers matter only when the clients ask for them again.",
    needs: &[],
    on_models: OnModels::If(|model| model.has_clients_outside),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let description = "Nothing fails, but clients need a new routing table, as they do every 5 minutes.";
        Ok(fit.plan(description, Vec::new(), 250_000, &[RecoveryWithin(5_000), fit.lost(Loss::None)]))
    }),
};

const PODS_START_TOGETHER: Drill = Drill {
    name: "pods-start-together",
    title: "All pods start together",
    topic: Topic::Operations,
    failure_rank: None,
    about: "All pods stop at the same moment, and their successors start together.",
    needs: &[],
    on_models: OnModels::If(|model| model.in_kubernetes && model.servers().len() > 1),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let model = fit.models()?.facts;
        let lasts = ALL_DOWN_MS + fit.recovery + 10_000;
        let mut description = "All pods stop at the same moment and start together, as after a restart of the whole Kubernetes cluster."
            .to_owned();
        let mut restart = fault::terminate(&Target::all(&model.servers()), 10_000, ALL_DOWN_MS);
        if model.loses_volumes {
            restart.data = Keeps::VolumeLost;
            description += " What they had stored is lost with them.";
        }
        let expect = [RecoveryWithin(lasts), OnePrimary, fit.lost(Loss::None)];
        Ok(Plan {
            has_side_effects: true,
            ..fit.plan(&description, vec![restart.starting(fit.start())], lasts, &expect)
        })
    }),
};

/// Explains which drills are missing on the model.
pub fn notes(model: &ModelFacts) -> Vec<String> {
    if model.has_only_experiments {
        return Vec::new();
    }
    why_no_slow_disk(model).into_iter().collect()
}

fn why_no_slow_disk(model: &ModelFacts) -> Option<String> {
    let name = disks::SLOW_DISK.name;
    let replaced_by = |drill: Drill| format!("; {} takes its place", drill.name);
    let instead = match model.disk_test() {
        DiskTest::SlowLog | DiskTest::SlowFailover | DiskTest::SlowRestart => return None,
        DiskTest::FailedSnapshot { .. } => replaced_by(disks::DISK_FULL),
        DiskTest::ReplicaLost => replaced_by(REPLICA_LOST),
        DiskTest::None => String::new(),
    };
    if model.has_log && model.syncs_always {
        return Some(format!(
            "no {name} drill: the model cannot judge a slow disk with `appendfsync always`, which needs real servers"
        ));
    }
    let without =
        if model.is_memgraph() { "coordinators" } else { "an append-only file and without failovers" };
    Some(format!("no {name} drill: without {without}, clients never wait for a disk{instead}"))
}

/// The order in which the report of an import lists the drills of a model. A drill that is not named here comes last.
const LISTED: [&str; 31] = [
    "process-killed",
    "machine-lost",
    "zone-lost",
    "frozen",
    "long-cut",
    "lone-primary-lost",
    "replica-lost",
    "arbiter-lost",
    "second-failover",
    "arbiters-restart",
    "short-stall",
    "short-cut",
    "partial-cut",
    "partial-cut-arbiters",
    "one-way-cut",
    "flapping-link",
    "clock-jump",
    "clock-drift",
    "clock-jump-replica",
    "clock-jump-arbiter",
    "failover-under-lag",
    "old-primary-returns",
    "disk-hangs",
    "switchover",
    "slow-disk",
    "disk-full",
    "planned-restart",
    "rolling-upgrade",
    "volume-lost",
    "routing-table-expires",
    "pods-start-together",
];

/// Returns the place of a drill in the report of an import.
pub(super) fn place(model: &ModelFacts, drill: &str) -> usize {
    let is_substitute = drill == REPLICA_LOST.name && !model.has_spare_replica();
    let listed_as = if is_substitute { disks::SLOW_DISK.name } else { drill };
    LISTED.iter().position(|name| *name == listed_as).unwrap_or(LISTED.len())
}
