//! Lists the drills in which the primary's disk is slow, full or stuck.

use super::Planner::One;
use super::{Drill, Need, OnModels, Pitfall, Topic};
use crate::drills::expect::Expect::{NoFailover, Recovery, RecoveryWithin};
use crate::drills::expect::Loss;
use crate::drills::fault::{self, Fault, Target, Timed, at};
use crate::drills::fit::{Fit, Load, Plan};
use crate::drills::model::{DiskTest, ModelFacts, ModelKind};
use crate::drills::platform::models::{LATEST_START_MS, Models};
use crate::drills::platform::{Injection, Victim};
use crate::drills::standard::{RESTART_MS, in_words};
use crate::scenario::Span;
use crate::scenario::faults::DiskHarm;

/// All disks of a model are slow from this time on, which is before the other fault of the drill.
const SLOW_FROM_MS: u64 = 15_000;

pub(super) const SLOW_DISK: Drill = Drill {
    name: "slow-disk",
    title: "The primary's disk is slow",
    topic: Topic::Disks,
    failure_rank: None,
    about: "Each sync takes 200 ms longer. No failover may follow.",
    needs: &[],
    on_models: OnModels::If(|model| model.disk_test().is_slow_disk()),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let Victim { target, words } = fit.writer();
        let (lasts, description, outage) = match fit.model.map(ModelFacts::disk_test) {
            Some(DiskTest::SlowFailover) => return Ok(slow_failover(fit, fit.models()?)),
            Some(DiskTest::SlowRestart) => return Ok(slow_restart(fit, fit.models()?.facts)),
            Some(_) => {
                let description = "Each sync of the primary's disk takes 200 ms longer for half a minute.";
                (30_000, description.to_owned(), Recovery)
            }
            None => {
                let description = format!(
                    "Each sync of the disk of {words} takes 200 ms longer for {}.",
                    in_words(fit.long())
                );
                (fit.long(), description, RecoveryWithin(fit.pause()))
            }
        };
        let slow = fault::disk(&target, DiskHarm::Slow(Span::millis(200)), lasts);
        let injection = Injection::lasting(lasts, slow, format!("{description} No failover should follow."));
        Ok(fit.once(injection, fit.repair("slow-disk"), &[outage, NoFailover, fit.lost(Loss::None)]))
    }),
};

pub(super) const DISK_FULL: Drill = Drill {
    name: "disk-full",
    title: "The primary's disk is full",
    topic: Topic::Disks,
    failure_rank: None,
    about: "The disk has no free space for a long time. etcd, MariaDB, MySQL, PostgreSQL, Redis and Valkey get this drill.",
    needs: &[Need::GrowingFiles],
    on_models: OnModels::If(|model| matches!(model.disk_test(), DiskTest::FailedSnapshot { .. })),
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure, Pitfall::SideService],
    plan: One(|fit| {
        let Victim { target, words } = fit.writer();
        let (lasts, description, loss) = match fit.model.map(ModelFacts::disk_test) {
            Some(DiskTest::FailedSnapshot { due_s }) => {
                let description = "The primary's disk is full until after the next snapshot is due. A server that cannot write it refuses writes.";
                ((due_s + 60) * 1_000, description.to_owned(), Loss::None)
            }
            _ => {
                let description =
                    format!("The disk of {words} has no free space for {}.", in_words(fit.long()));
                (fit.long(), description, Loss::Failures(1))
            }
        };
        let injection = Injection::lasting(lasts, fault::disk(&target, DiskHarm::Full, lasts), description);
        // A server may refuse only the writes that need a new block, so the first refusal can come late.
        let mut plan = fit.once(injection, fit.repair("disk-full"), &[Recovery, fit.lost(loss)]);
        if let Some(words) = &fit.profile.burst {
            plan.faults.insert(1, fault::follow_up(words).starting(fit.after(500)));
        }
        Ok(Plan { load: Load::LargeValues, ..plan })
    }),
};

pub(super) const DISK_HANGS: Drill = Drill {
    name: "disk-hangs",
    title: "The primary's disk hangs",
    topic: Topic::Disks,
    failure_rank: None,
    about: "The disk hangs for a long time, while the process keeps running.",
    needs: &[Need::Peer, Need::Syncs],
    on_models: OnModels::If(|model| model.fails_over() && model.has_log && !model.is_memgraph()),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let primary = fit.writer();
        let lasts = fit.long();
        let disk = fit.platform.part_of(&primary, "disk");
        let description = format!("The {disk} hangs for {}, while its process runs on.", in_words(lasts));
        let injection =
            Injection::lasting(lasts, fault::disk(&primary.target, DiskHarm::Stuck, lasts), description);
        Ok(fit.once(injection, fit.rejoin("disk-hangs"), &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};

/// Returns a slowness of all disks that lasts until the deployment should work again after the drill's other fault.
fn all_disks_slow(slower_ms: u64, lasts: u64) -> Fault {
    let harm = DiskHarm::Slow(Span::millis(slower_ms));
    let slow = fault::disk(&Target::named("everybody"), harm, LATEST_START_MS + lasts - SLOW_FROM_MS);
    slow.starting(at::time(SLOW_FROM_MS))
}

/// Plans [`DiskTest::SlowFailover`].
fn slow_failover(fit: &Fit<'_>, models: Models<'_>) -> Plan {
    let waits = match models.facts.kind {
        ModelKind::Cluster => "Nodes save nodes.conf before they vote or take over",
        _ => "Sentinels save their file before they vote, so votes split more often",
    };
    let description =
        format!("The primary's process is killed while each sync of all disks takes 200 ms longer. {waits}.");
    // After a split vote, sentinels wait twice `failover-timeout`, and the primary must not be back before that.
    let down = if models.facts.has_sentinels() { models.gone() } else { fit.long() };
    let faults = vec![all_disks_slow(200, down), fault::crash(&Target::Primary, down).starting(fit.start())];
    fit.plan(&description, faults, down, &[Recovery, fit.lost(Loss::Failures(1))])
}

/// Plans [`DiskTest::SlowRestart`].
fn slow_restart(fit: &Fit<'_>, model: &ModelFacts) -> Plan {
    let description = "All processes are killed and started again while each sync of all disks takes 500 ms longer. The coordinators sync their \
                 votes and their log before MAIN takes writes again.";
    let kill = fault::crash(&Target::all(&model.servers()), RESTART_MS);
    let faults = vec![all_disks_slow(500, fit.recovery), kill.starting(fit.start())];
    fit.plan(description, faults, fit.recovery, &[Recovery, fit.lost(Loss::None)])
}
