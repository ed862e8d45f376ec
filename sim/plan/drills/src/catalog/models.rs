//! Lists the drills that only models get, and explains to the user what a model's drills lack.

use super::Planner::One;
use super::members::REPLICA_LOST;
use super::{Drill, Group, OnModels, Topic, disks};
use crate::expect::Expect::{NoFailover, OnePrimary, Recovery, RecoveryWithin};
use crate::expect::Loss;
use crate::fault::{self, Target, Timed};
use crate::fit::Plan;
use crate::model::{DiskTest, ModelFacts, NEW_POD_MS};
use crate::platform::Victim;
use crate::standard::{SHORT_MS, in_words};
use firedrill_scenario::faults::{Crash, Keeps};

/// Large processes stop for this long when they fork, and virtual machines when they are moved. A shorter detection time takes that
/// for a failure.
const USUAL_STALL_MS: u64 = 1_500;
/// All pods are away for this long when they start together.
const ALL_DOWN_MS: u64 = 15_000;

/// The next step for a drill that depends on a script of the pods. Real servers in the simulation do not get that script either.
const ON_STAGING: &str =
    "to test it, run this drill on a staging cluster with `firedrill export --to chaos-mesh`";

pub(super) const GROUP: Group = Group {
    title: "Models",
    about: "Real programs have other drills for these failures.",
    needs: &[],
    drills: &[
        LONE_PRIMARY_LOST,
        SHORT_STALL,
        ROLLING_UPGRADE,
        POD_LOST,
        ROUTING_TABLE_EXPIRES,
        PODS_START_TOGETHER,
    ],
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

const POD_LOST: Drill = Drill {
    name: "pod-lost",
    title: "The primary's pod is evicted",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "A pod without a volume is back before the sentinels miss it, and its replicas copy the empty primary.",
    needs: &[],
    on_models: OnModels::If(|model| {
        // Some pods wait until there is another primary.
        let returns_at_once = model.pods.is_some_and(|pods| pods.primary_back_ms <= NEW_POD_MS);
        returns_at_once && model.loses_volumes && model.has_sentinels()
    }),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let models = fit.models()?;
        let back = models.quick_return();
        let description = format!(
            "The primary's pod is evicted without a preStop hook, as for lack of memory, and another one is there {} later. What \
             the pod had stored is lost with it.",
            in_words(back)
        );
        let eviction = Crash {
            data: Keeps::VolumeLost,
            new_address: models.facts.pods_move(),
            ..fault::crash(&Target::Primary, back)
        };
        Ok(fit.plan(
            &description,
            vec![eviction.starting(fit.start())],
            fit.recovery,
            &[Recovery, fit.lost(Loss::None)],
        ))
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

fn has_several_pods(model: &ModelFacts) -> bool {
    (model.pods.is_some() || model.in_kubernetes) && model.servers().len() > 1
}

const PODS_START_TOGETHER: Drill = Drill {
    name: "pods-start-together",
    title: "All pods start together",
    topic: Topic::Operations,
    failure_rank: None,
    about: "All pods stop at the same moment, and their successors start together.",
    needs: &[],
    on_models: OnModels::If(has_several_pods),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let model = fit.models()?.facts;
        let back = ALL_DOWN_MS + model.unseen_ms();
        let lasts = back + fit.recovery + 10_000;
        let mut description = "All pods stop at the same moment and start together, as after a restart of the whole Kubernetes cluster."
            .to_owned();
        let mut restart = fault::terminate(&Target::all(&model.servers()), 10_000, back);
        if model.loses_volumes {
            restart.data = Keeps::VolumeLost;
            description += " What they had stored is lost with them.";
        }
        // With a start script, the model can only show that the servers themselves would come together. The script decides whether
        // they get the chance.
        let has_script = model.start_script.is_some();
        restart.new_address = model.pods_move() && !has_script;
        let mut expect = vec![RecoveryWithin(lasts), OnePrimary];
        if !(has_script && model.loses_volumes) {
            expect.push(fit.lost(Loss::None));
        }
        let depends = |script| format!("{script}, on which the outcome depends ({ON_STAGING})");
        Ok(Plan {
            not_simulated: model.start_script.iter().map(depends).collect(),
            has_side_effects: true,
            ..fit.plan(&description, vec![restart.starting(fit.start())], lasts, &expect)
        })
    }),
};

/// Explains which drills are missing or cannot pass on the model.
pub(crate) fn notes(model: &ModelFacts) -> Vec<String> {
    if model.has_only_experiments {
        return Vec::new();
    }
    let mut notes = Vec::from_iter(why_no_slow_disk(model));
    if let Some(script) = &model.start_script
        && has_several_pods(model)
    {
        notes.push(format!(
            "{} cannot pass, on the model or with real servers, because its outcome depends on {script} ({ON_STAGING})",
            PODS_START_TOGETHER.name
        ));
    }
    notes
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
const LISTED: [&str; 32] = [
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
    "pod-lost",
    "routing-table-expires",
    "pods-start-together",
];

/// Returns the place of a drill in the report of an import.
pub(super) fn place(model: &ModelFacts, drill: &str) -> usize {
    let is_substitute = drill == REPLICA_LOST.name && !model.has_spare_replica();
    let listed_as = if is_substitute { disks::SLOW_DISK.name } else { drill };
    LISTED.iter().position(|name| *name == listed_as).unwrap_or(LISTED.len())
}
