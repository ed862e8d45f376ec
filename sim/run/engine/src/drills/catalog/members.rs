//! Lists the drills that affect other members than the primary, or all members at once.

use super::Planner::{One, Variants};
use super::needs::require;
use super::returns;
use super::{Drill, Evidence, Group, Need, OnModels, Pitfall, Topic};
use crate::drills::expect::Expect::{
    NoFailover, OneHolder, OneHolderDuringFailover, Recovery, RecoveryAfterLag, RecoveryWithin,
};
use crate::drills::expect::Loss;
use crate::drills::fault::{self, Fault, Target, Timed, at};
use crate::drills::fit::{Fit, Plan};
use crate::drills::model::{DiskTest, ModelFacts};
use crate::drills::platform::{Injection, Reason, Victim};
use crate::drills::profile::millis;
use crate::drills::standard::in_words;
use crate::scenario::faults::{Command, Keeps, Reset};
use crate::topology::LogAdvance;
use crate::topology::NodeRole;
use firedrill_checkers::text::data_size;

pub(super) const GROUP: Group = Group {
    title: "The other members",
    about: "If several members have the same role, command, variables, files and neighbours, only one of them is tested. It is the one \
            that your proxies and applications [use most](#the-victims).",
    needs: &[Need::OwnDatabase],
    drills: &[
        REPLICA_LOST,
        REPLICA_AWAY,
        REPLICA_VOLUME_LOST,
        ARBITER_LOST,
        MEMBER_LOST,
        COORDINATOR_DOWN,
        PROXY_LOST,
        PROXY_KILLED,
        ALL_RESTART,
        CERTIFICATE_EXPIRED,
    ],
};

/// Returns the member that stands for most members of a role.
fn usual<'a>(fit: &Fit<'a>, role: NodeRole) -> Result<&'a str, Reason> {
    fit.representatives(role).first().copied().ok_or("no member has that role")
}

fn loses_power(fit: &Fit<'_>, victim: &Victim) -> Plan {
    let description = fit.platform.power_off(victim).description;
    fit.sequence(&description, vec![fit.power_loss(victim)], &[Recovery, fit.lost(Loss::Failures(1))])
}

/// Plans the loss of a replica of Memgraph, for which its primary may wait.
fn unnoticed_loss(fit: &Fit<'_>) -> Plan {
    let description = "The machine of a replica loses power. Clients should not notice it.";
    let down = 30_000;
    let lost = fault::host_crash(&Target::named("data-2"), down).starting(fit.start());
    fit.plan(description, vec![lost], down, &[RecoveryWithin(1_000), NoFailover, fit.lost(Loss::None)])
}

pub(super) const REPLICA_LOST: Drill = Drill {
    name: "replica-lost",
    title: "A replica's machine fails",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The machine of a replica loses power for a long time.",
    needs: &[Need::Failover],
    on_models: OnModels::If(|model| model.has_spare_replica() || model.disk_test() == DiskTest::ReplicaLost),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        if fit.model.is_some_and(ModelFacts::is_memgraph) {
            return Ok(unnoticed_loss(fit));
        }
        let are_alike = match &fit.groups(NodeRole::Data)[..] {
            [only] => fit.busiest_of(only).is_none(),
            _ => fit.model.is_some(),
        };
        let victim = if are_alike {
            fit.one_replica("a replica")
        } else {
            Victim::member(usual(fit, NodeRole::Data)?)
        };
        Ok(loses_power(fit, &victim))
    }),
};

const REPLICA_AWAY: Drill = Drill {
    name: "replica-away",
    title: "A replica is away for minutes",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "Its machine has no power for 3 minutes, while [the primary's log advances](disasters.md). \
        It needs `--write-rate`, and containers with PostgreSQL, Redis or Valkey.",
    needs: &[Need::Peer],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure],
    plan: Variants(|fit| {
        let size = &fit.topology.size;
        require(size.write_rate.is_some(), "no write rate is given (`--write-rate`)")?;
        require(fit.topology.has_primary, "nothing shows which data node is the primary")?;
        let advance = size.advance.as_ref().ok_or("no command is known that advances the server's log")?;
        let plan = |(variant, victim)| stays_away(fit, &victim, advance).named(variant);
        Ok(fit.kinds_of_replicas().into_iter().map(plan).collect())
    }),
};

fn stays_away(fit: &Fit<'_>, victim: &Victim, advance: &LogAdvance) -> Plan {
    let down = millis(advance.absence);
    let mut description = format!(
        "The {} loses power for {}. Meanwhile the primary's log grows by {}.",
        fit.platform.part_of(victim, "machine"),
        in_words(down),
        data_size(advance.missed.0)
    );
    if advance.written < advance.missed {
        description += &format!(
            " Only {} are really written, and a limit of the log that the rest would pass is lowered.",
            data_size(advance.written.0)
        );
    }
    let time_to_start = fit.platform.power_off(victim).lasts.saturating_sub(fit.platform.outage());
    let injection = Injection::lasting(down, fault::host_crash(&victim.target, down), description);
    let mut plan = fit.once(
        Injection { lasts: down + time_to_start, ..injection },
        fit.repair("replica-away").or(fit.rejoin("machine-lost")),
        &[Recovery, fit.lost(Loss::Failures(1))],
    );
    // The log advances as late as possible, when the primary has given up whatever it held for the replica.
    let lead = millis(fit.profile.round) + Command::PATIENCE.as_millis() as u64;
    let command = fault::follow_up_on_each(&Target::Primary, &advance.command);
    plan.faults.push(command.starting(fit.after(down.saturating_sub(lead))));
    plan
}

const REPLICA_VOLUME_LOST: Drill = Drill {
    name: "replica-volume-lost",
    title: "A replica loses its disk",
    topic: Topic::Disks,
    failure_rank: None,
    about: "It restarts with a new disk, as in `volume-lost`. Each replica that differs from the others gets a variant.",
    needs: &[Need::Failover],
    on_models: OnModels::Never,
    evidence: &[Evidence::DataGone],
    pitfalls: &[Pitfall::LateFailure],
    plan: Variants(|fit| {
        require(!fit.profile.without.contains_key("volume-lost"), "`volume-lost` is left out")?;
        let plan = |(variant, victim)| {
            let plan = fit.once(
                fit.platform.wipe(&victim)?,
                fit.repair("replica-volume-lost").or(fit.rejoin("volume-lost")),
                &[Recovery, fit.lost(Loss::Failures(1))],
            );
            // A description may need another `set_up` for a new disk.
            let system = fit.profile.drills.get("volume-lost").and_then(|patch| patch.get("system"));
            Ok(Plan {
                patches: Vec::from_iter(system.map(|it| serde_json::json!({ "system": it }))),
                ..plan.named(variant)
            })
        };
        fit.kinds_of_replicas().into_iter().map(plan).collect()
    }),
};

const ARBITER_LOST: Drill = Drill {
    name: "arbiter-lost",
    title: "An arbiter's machine fails",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The machine of one arbiter loses power for a long time.",
    needs: &[Need::Arbiter],
    on_models: OnModels::If(ModelFacts::has_sentinels),
    evidence: &[],
    pitfalls: &[Pitfall::SideService],
    plan: One(|fit| {
        if fit.model.is_some() {
            return Ok(loses_power(fit, &Victim::new(Target::Arbiter, "a sentinel")));
        }
        let arbiter = usual(fit, NodeRole::Arbiter)?;
        require(
            !fit.topology.is_in_data_pod(arbiter),
            "the arbiters are lost with the pods of the data nodes",
        )?;
        Ok(loses_power(fit, &Victim::member(arbiter)))
    }),
};

pub(super) const MEMBER_LOST: Drill = Drill {
    name: "member-lost",
    title: "An unusual member's machine fails",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "Each member whose settings or users differ from those of the others in its role loses power for a long time, as in `member-lost-db-3`.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::SideService],
    plan: Variants(|fit| {
        let data =
            if Need::Failover.check(fit).is_ok() { fit.representatives(NodeRole::Data) } else { Vec::new() };
        let mut proxies = fit.groups(NodeRole::Proxy);
        proxies.retain(|group| !fit.first_proxy().is_ok_and(|first| group.contains(&first)));
        let unusual =
            data.into_iter().skip(1).chain(fit.representatives(NodeRole::Arbiter).into_iter().skip(1));
        let plan =
            |name: &str| Plan { variant: Some(name.to_owned()), ..loses_power(fit, &Victim::member(name)) };
        let plans: Vec<Plan> =
            unusual.chain(proxies.into_iter().filter_map(|mut group| group.pop())).map(plan).collect();
        if plans.is_empty() && fit.groups(NodeRole::Data).len() > 1 {
            Need::Failover.check(fit)?;
        }
        require(!plans.is_empty(), "the other drills already fail each kind of member")?;
        Ok(plans)
    }),
};

const COORDINATOR_DOWN: Drill = Drill {
    name: "coordinator-down",
    title: "All arbiters are down",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The arbiters are down for a long time. The system `patroni` calls it `store-down`.",
    needs: &[Need::Coordinator],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let target = fit.profile.coordinator.as_deref().map_or(Target::Arbiters, Target::named);
        let description = format!(
            "All processes that decide on failovers are down for {}. Clients should not notice it.",
            in_words(fit.long())
        );
        let injection = Injection::lasting(fit.long(), fault::crash(&target, fit.long()), description);
        Ok(fit.once(
            injection,
            fit.repair("coordinator-down"),
            &[RecoveryWithin(fit.pause()), fit.lost(Loss::None)],
        ))
    }),
};

const PROXY_LOST: Drill = Drill {
    name: "proxy-lost",
    title: "A proxy's machine fails",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The machine of each proxy in turn loses power for a long time. Two machines must never hold the same address.",
    needs: &[Need::Proxy],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        // With keepalived's `nopreempt`, any proxy may hold the address at the start.
        let proxies = fit.proxies();
        let expect = match proxies.iter().any(|name| fit.topology.may_be_beside_data(name)) {
            true if fit.topology.runs_containers() => {
                [Recovery, fit.lost(Loss::Failures(1)), OneHolderDuringFailover]
            }
            true => [Recovery, fit.lost(Loss::Failures(1)), OneHolder],
            false => [Recovery, fit.lost(Loss::None), OneHolder],
        };
        let injection = |name| fit.platform.power_off(&Victim::new(Target::named(name), "a proxy"));
        Ok(fit.in_turn(
            "proxy",
            proxies.into_iter().map(injection).collect(),
            fit.repair("proxy-lost"),
            &expect,
        ))
    }),
};

const PROXY_KILLED: Drill = Drill {
    name: "proxy-killed",
    title: "A proxy crashes",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The process of each proxy in turn is down for a long time, while its machine keeps running.",
    needs: &[Need::Proxy, Need::NoContainers],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let description = format!(
            "The process of a proxy is killed and stays down for {}, while its machine runs on.",
            in_words(fit.long())
        );
        let injection = |name| {
            Injection::lasting(
                fit.long(),
                fault::crash(&Target::named(name), fit.long()),
                description.clone(),
            )
        };
        let injections = fit.proxies().into_iter().map(injection).collect();
        Ok(fit.in_turn("proxy", injections, fit.repair("proxy-killed"), &[Recovery, fit.lost(Loss::None)]))
    }),
};

const ALL_RESTART: Drill = Drill {
    name: "all-restart",
    title: "All machines lose power",
    topic: Topic::Crashes,
    failure_rank: Some(4),
    about: "All machines lose power at once, and [return at uneven times](#power-losses). The servers then rewrite their files, \
            and a second power loss tears the last unsynced write of each.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::ShortRace, Pitfall::LateFailure, Pitfall::SideService, Pitfall::Reload],
    plan: One(|fit| {
        let repair = fit.repair("all-restart");
        let expect = [RecoveryAfterLag(returns::spread(fit)), fit.lost(Loss::Failures(1))];
        let first = returns::uneven(fit, fit.platform.power_cycle_all());
        if fit.has_one_victim {
            return Ok(fit.once(first, repair, &expect));
        }
        // The first power loss tears a write only now and then. The second always does, but keeps all earlier writes.
        let mut second = fit.platform.power_cycle_all();
        if let Fault::HostCrash(crash) = &mut second.fault {
            crash.data = Keeps::Torn;
        }
        // In production, a server has long replaced its first files, whose names a start script may rely on.
        let rewrite = fit.rewrite_of_files();
        let then = if rewrite.is_some() { "the servers rewrite their files, and " } else { "" };
        let description = format!(
            "{} After a full recovery, {then}a second power loss tears the last writes.",
            first.description
        );
        let mut steps = vec![fit.step(first, repair)];
        steps.extend(rewrite);
        steps.push(fit.step(second, repair));
        Ok(fit.sequence(&description, steps, &expect))
    }),
};

const CERTIFICATE_EXPIRED: Drill = Drill {
    name: "certificate-expired",
    title: "A certificate expires",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The first [certificate](compose.md) expires, and an operator renews it 30 s later.",
    needs: &[Need::Renewal],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure],
    plan: One(|fit| {
        const RENEWED_AFTER_MS: u64 = 30_000;
        let (words, expired) = fit.renewal()?;
        // Open connections outlive their certificate, so they are reset after it has expired.
        let faults = vec![
            Reset::new(Target::all(&fit.members()).to_string()).starting(at::time(expired)),
            fault::follow_up_on_each(&Target::Same, words).starting(at::time(expired + RENEWED_AFTER_MS)),
        ];
        let description = format!(
            "The first certificate expires, and all connections are reset. An operator renews it on each member {} later.",
            in_words(RENEWED_AFTER_MS)
        );
        let lasts = expired + RENEWED_AFTER_MS + fit.recovery;
        let plan = fit.plan(&description, faults, lasts, &[Recovery, fit.lost(Loss::Failures(1))]);
        Ok(Plan { tags: &[crate::scenario::CERTIFICATE_EXPIRES], ..plan })
    }),
};
