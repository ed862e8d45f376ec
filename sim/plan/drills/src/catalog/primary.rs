//! Lists the drills that strike the primary.

use super::Planner::{One, Variants};
use super::{Drill, Evidence, Group, Need, Topic};
use crate::expect::Expect::{self, NoFailover, Recovery, RecoveryWithin};
use crate::expect::Loss;
use crate::fault::{self, Fault, Target, Timed, at};
use crate::fit::{Fit, Load, Plan};
use crate::platform::{Strike, Victim};
use crate::profile::{Switchover, millis};
use crate::standard::{SHORT_MS, in_words};
use firedrill_deployments::topology::Route;
use firedrill_scenario::Span;
use firedrill_scenario::faults::{Cut, DiskHarm, Hang};

pub(super) const GROUP: Group = Group {
    title: "The primary",
    about: "If Firedrill cannot tell which node is the primary, the drills that kill, freeze or isolate it do that to each \
            data node in turn.",
    needs: &[Need::OwnDatabase],
    drills: &[
        PROCESS_KILLED,
        MACHINE_LOST,
        LONG_OUTAGE,
        FROZEN,
        LONG_CUT,
        SHORT_CUT,
        SWITCHOVER,
        PLANNED_RESTART,
        VOLUME_LOST,
        SLOW_DISK,
        DISK_FULL,
        DISK_HANGS,
        MANAGER_HANGS,
    ],
};

/// Strikes the primary, which must then rejoin its cluster.
fn take_out(fit: &Fit<'_>, drill: &str, strike: &dyn Fn(&Victim) -> Strike, expect: &[Expect]) -> Plan {
    let strikes = fit.possible_primaries().iter().map(strike).collect();
    fit.in_turn("data node", strikes, fit.rejoin(drill), expect)
}

const PROCESS_KILLED: Drill = Drill {
    name: "process-killed",
    title: "The primary crashes",
    topic: Topic::Crashes,
    failure_rank: Some(1),
    about: "Its process is killed. Docker's restart policy, the kubelet or a supervisor starts it again.",
    needs: &[],
    evidence: &[],
    plan: One(|fit| {
        Ok(take_out(
            fit,
            "process-killed",
            &|victim| fit.platform.kill(victim),
            &[Recovery, fit.lost(Loss::None)],
        ))
    }),
};

const MACHINE_LOST: Drill = Drill {
    name: "machine-lost",
    title: "The primary's machine fails",
    topic: Topic::Crashes,
    failure_rank: Some(2),
    about: "The machine loses power for a long time.",
    needs: &[],
    evidence: &[],
    plan: One(|fit| {
        Ok(take_out(
            fit,
            "machine-lost",
            &|victim| fit.platform.power_off(victim),
            &[Recovery, fit.lost(Loss::Failures(1))],
        ))
    }),
};

const LONG_OUTAGE: Drill = Drill {
    name: "long-outage",
    title: "The primary is away for many minutes",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "Its machine has no power for so long that replicas may give up. MySQL and MariaDB get this drill.",
    needs: &[Need::Failover, Need::LongOutage],
    evidence: &[],
    plan: One(|fit| {
        let down = millis(fit.profile.long_outage);
        let story = format!("The primary's machine loses power for {}.", in_words(down));
        let strike = Strike::lasting(down, fault::host_crash(&Target::Primary, down), story);
        let repair = fit.repair("long-outage").or(fit.rejoin("machine-lost"));
        Ok(Plan {
            load: Load::Sparse(1_000),
            ..fit.once(strike, repair, &[Recovery, fit.lost(Loss::Failures(1))])
        })
    }),
};

const FROZEN: Drill = Drill {
    name: "frozen",
    title: "The primary hangs",
    topic: Topic::Crashes,
    failure_rank: Some(5),
    about: "Its process stops for a long time.",
    needs: &[],
    evidence: &[],
    plan: One(|fit| {
        let lasts = fit.long();
        let freeze = |Victim { target, words }: &Victim| {
            let story = format!(
                "The process of {words} freezes for {}, which is longer than a failover takes.",
                in_words(lasts)
            );
            Strike::lasting(lasts, fault::pause(target, lasts), story)
        };
        Ok(take_out(fit, "frozen", &freeze, &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};

const LONG_CUT: Drill = Drill {
    name: "long-cut",
    title: "The primary is cut off",
    topic: Topic::Network,
    failure_rank: Some(0),
    about: "The primary and one client are cut off for a long time. A proxy or your application keeps its way to the primary, so that \
            writes still arrive. The variant `-machine` then cuts that way too.",
    needs: &[],
    evidence: &[Evidence::Writer],
    plan: Variants(|fit| {
        let cut = |strike: &dyn Fn(&Victim) -> Strike| {
            take_out(fit, "long-cut", strike, &[Recovery, fit.lost(Loss::Isolation)])
        };
        // Without a replica, there is no successor beside which a writer could do harm.
        let usual =
            Plan { lacks_writer: fit.topology.replicas() == 0, ..cut(&|victim| fit.isolation(victim)) };
        let of_machine = fit.has_intermediary().then(|| {
            Plan { lacks_writer: true, ..cut(&|victim| fit.platform.isolate(victim)) }.named(Some("machine"))
        });
        Ok([usual].into_iter().chain(of_machine).collect())
    }),
};

const SHORT_CUT: Drill = Drill {
    name: "short-cut",
    title: "The network fails for a moment",
    topic: Topic::Network,
    failure_rank: None,
    about: "The primary and one client are cut off for half the detection time, and at most 2.5 s. No failover may follow.",
    needs: &[],
    evidence: &[],
    plan: One(|fit| {
        let Victim { target, words } = fit.primary();
        let lasts = (fit.objectives.first_detection_ms / 2).clamp(1, SHORT_MS);
        let story = format!(
            "The network around {words} and one client fails for {}. No failover should follow.",
            in_words(lasts)
        );
        let strike = Strike::lasting(lasts, fault::cut_with_client(&target, lasts), story);
        Ok(fit.once(
            strike,
            fit.repair("short-cut"),
            &[RecoveryWithin(fit.pause()), NoFailover, fit.lost(Loss::None)],
        ))
    }),
};

const SWITCHOVER: Drill = Drill {
    name: "switchover",
    title: "The primary hands over",
    topic: Topic::Operations,
    failure_rank: Some(7),
    about: "An operator hands the primary's role to a replica.",
    needs: &[Need::Switchover],
    evidence: &[],
    plan: One(|fit| {
        let (target, words, loss) = match (&fit.profile.switchover, &fit.profile.usual_switchover) {
            (None, Some(Switchover::Primary(words))) => (Target::Primary, &**words, Loss::None),
            (None, Some(Switchover::Arbiter(words))) => {
                (Target::named(fit.last_arbiter()?), &**words, Loss::Isolation)
            }
            _ => (fit.primary().target, fit.switchover()?, Loss::None),
        };
        let strike = Strike {
            fault: fault::command(&target, words).into(),
            story: "An operator hands the primary's role to a replica.".to_owned(),
            down: Some(0),
            lasts: millis(fit.profile.round),
        };
        Ok(fit.once(
            strike,
            fit.repair("switchover"),
            &[
                if matches!(loss, Loss::None) { RecoveryWithin(fit.pause()) } else { Recovery },
                fit.lost(loss),
                Expect::Handover,
            ],
        ))
    }),
};

const PLANNED_RESTART: Drill = Drill {
    name: "planned-restart",
    title: "The primary is restarted",
    topic: Topic::Operations,
    failure_rank: Some(6),
    about: "Its process gets SIGTERM, and restarts.",
    needs: &[Need::NoKubernetes],
    evidence: &[],
    // One node is enough even if no primary is known, because `rolling-restart` restarts each.
    plan: One(|fit| {
        Ok(fit.once(
            fit.platform.stop(&fit.primary()),
            fit.rejoin("planned-restart"),
            &[Recovery, fit.lost(Loss::None)],
        ))
    }),
};

const VOLUME_LOST: Drill = Drill {
    name: "volume-lost",
    title: "The primary loses its disk",
    topic: Topic::Disks,
    failure_rank: Some(3),
    about: "It restarts with a new disk, which has only what `set_up` has put there. A pod is deleted with its claims.",
    needs: &[],
    evidence: &[Evidence::DataGone],
    plan: One(|fit| {
        let victims = fit.possible_primaries();
        let repair = fit.rejoin("volume-lost");
        let mut strikes =
            victims.iter().map(|victim| fit.platform.wipe(victim)).collect::<Result<Vec<_>, _>>()?;
        let is_command = matches!(strikes[0].fault, Fault::Command(_));
        // Only the first fault has a known time, which the repair of a deleted pod needs.
        if is_command && repair.is_some() {
            strikes.truncate(1);
        }
        Ok(fit.in_turn("data node", strikes, repair, &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};

const SLOW_DISK: Drill = Drill {
    name: "slow-disk",
    title: "The primary's disk is slow",
    topic: Topic::Disks,
    failure_rank: None,
    about: "Each sync takes 200 ms longer. No failover may follow.",
    needs: &[],
    evidence: &[],
    plan: One(|fit| {
        let Victim { target, words } = fit.primary();
        let lasts = fit.long();
        let story = format!(
            "Each sync of the disk of {words} takes 200 ms longer for {}. No failover should follow.",
            in_words(lasts)
        );
        let slow = fault::disk(&target, DiskHarm::Slow(Span::millis(200)), lasts);
        let expect = [RecoveryWithin(fit.pause()), NoFailover, fit.lost(Loss::None)];
        Ok(fit.once(Strike::lasting(lasts, slow, story), fit.repair("slow-disk"), &expect))
    }),
};

const DISK_FULL: Drill = Drill {
    name: "disk-full",
    title: "The primary's disk is full",
    topic: Topic::Disks,
    failure_rank: None,
    about: "The disk has no free space for a long time. etcd, MariaDB, MySQL, PostgreSQL, Redis and Valkey get this drill.",
    needs: &[Need::GrowingFiles],
    evidence: &[],
    plan: One(|fit| {
        let Victim { target, words } = fit.primary();
        let lasts = fit.long();
        let story = format!("The disk of {words} has no free space for {}.", in_words(lasts));
        let strike = Strike::lasting(lasts, fault::disk(&target, DiskHarm::Full, lasts), story);
        // A server may refuse only the writes that need a new block, so the first refusal can come late.
        let mut plan = fit.once(strike, fit.repair("disk-full"), &[Recovery, fit.lost(Loss::Failures(1))]);
        if let Some(words) = &fit.profile.burst {
            plan.faults.insert(1, fault::follow_up(words).starting(fit.after(500)));
        }
        Ok(Plan { load: Load::LargeValues, ..plan })
    }),
};

const DISK_HANGS: Drill = Drill {
    name: "disk-hangs",
    title: "The primary's disk hangs",
    topic: Topic::Disks,
    failure_rank: None,
    about: "The disk answers nothing for a long time, while the process runs on.",
    needs: &[Need::Peer, Need::Syncs],
    evidence: &[],
    plan: One(|fit| {
        let Victim { target, words } = fit.primary();
        let lasts = fit.long();
        let story = format!("The disk of {words} hangs for {}, while its process runs on.", in_words(lasts));
        let strike = Strike::lasting(lasts, fault::disk(&target, DiskHarm::Stuck, lasts), story);
        Ok(fit.once(strike, fit.rejoin("disk-hangs"), &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};

const MANAGER_HANGS: Drill = Drill {
    name: "manager-hangs",
    title: "The primary's manager hangs",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "A manager such as Patroni stops for a long time, while its database runs on. Without a proxy, one client loses its way to \
            that database, and tries any second primary.",
    needs: &[Need::Failover, Need::Manager, Need::UnattendedRejoin],
    evidence: &[],
    plan: One(|fit| {
        let program = fit.manager()?.to_owned();
        let lasts = fit.long();
        let mut story =
            format!("On the primary, {program} hangs for {}, while the database runs on.", in_words(lasts));
        let hang = Hang::new(Target::Primary.to_string(), program, fault::length(lasts));
        let mut faults = vec![hang.starting(fit.start())];
        if fit.topology.route == Route::Direct {
            let link = Cut { with_clients: 1, ..fit.link(Target::Client, Target::Primary, lasts) };
            faults.push(link.starting(at::after_start(0)));
            story += " One client looks for another primary.";
        }
        // A replica gets all writes until its promotion, so only the time with two primaries can lose more than a failure does.
        Ok(fit.plan(&story, faults, lasts, &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};
