//! Lists the drills that test an application: the failures between any database and its users, and those of a managed database.

use super::Planner::One;
use super::{Drill, Group, Need, OnModels, Pitfall, Topic};
use crate::drills::expect::Expect;
use crate::drills::expect::Loss;
use crate::drills::fault::{self, Fault, Target, Timed};
use crate::drills::fit::{Fit, Load, Plan};
use crate::drills::platform::Reason;
use crate::drills::profile::millis;
use crate::drills::standard::{RESTART_MS, in_words};
use crate::scenario::Span;
use crate::scenario::faults::{DnsHarm, Failover, Idle, OldPrimary, Reset, Terminate};
use crate::topology::NodeRole;
use crate::topology::Route;
use serde_json::json;

/// This client meets each fault of the application's network too. The fault then has an effect even on an application that is immune.
const WITNESS: &str = "client-1";
/// A quiet time is longer than the gateway's timeout by this many ms.
const QUIET_BEYOND_MS: u64 = 30_000;

pub(super) const OF_ANY_DATABASE: Group = Group {
    title: "An application",
    about: "These failures lie between [your application](application.md) and its database.",
    needs: &[Need::Application],
    drills: &[IDLE_DROPPED, NAME_SERVER_DOWN],
};

pub(super) const OF_MANAGED_DATABASE: Group = Group {
    title: "A managed database",
    about: "If an application has a single database, Firedrill treats it as a cloud provider's managed service, and tests the application. \
            Of these drills, only `database-crash` and `database-power-loss` limit the lost writes, because they need no standby.",
    needs: &[Need::Application],
    drills: &[
        CONNECTIONS_RESET,
        DATABASE_RESTART,
        DATABASE_CRASH,
        DATABASE_POWER_LOSS,
        DATABASE_AWAY,
        START_WHILE_AWAY,
        PRIMARY_SILENT,
        PRIMARY_READ_ONLY,
        OLD_ANSWER,
    ],
};

/// Plans a drill that may have this loss. Every drill of an application also gets the expectations about its checks.
fn plan(fit: &Fit<'_>, description: &str, faults: Vec<Fault>, lasts: u64, loss: Loss) -> Plan {
    let mut plan = fit.plan(description, faults, lasts, &[Expect::Recovery, fit.lost(loss)]);
    if fit.topology.managed.is_some() {
        // The state of a managed database is its provider's concern.
        plan.expect.retain(|expect| matches!(expect, Expect::Loses(_)));
    }
    plan
}

/// Plans a short failure of the single database itself. No standby takes over, so the user's own settings decide what it loses.
fn loses(fit: &Fit<'_>, description: &str, fault: Fault, loss: Loss) -> Plan {
    Plan { expect: vec![fit.lost(loss)], ..plan(fit, description, vec![fault], RESTART_MS, loss) }
}

fn users(fit: &Fit<'_>) -> Result<Target, Reason> {
    Ok(match &fit.application()?.members[..] {
        // A check that reaches no container makes every run inconclusive, which must not be an invalid one.
        [] => Target::named(WITNESS),
        members => Target::Several(members.iter().map(|name| fit.platform.alone(name)).collect()),
    })
}

fn users_and_witness(fit: &Fit<'_>) -> Result<Target, Reason> {
    Ok(Target::Several(vec![users(fit)?, Target::named(WITNESS)]))
}

fn database(fit: &Fit<'_>) -> Result<Target, Reason> {
    Ok(Target::named(&fit.managed()?.primary))
}

/// Returns the stop of the database, with its grace period.
fn stop(fit: &Fit<'_>, down: u64) -> Result<(Terminate, u64), Reason> {
    let target = database(fit)?;
    let grace = fit.platform.grace(&target);
    Ok((fault::terminate(&target, grace, down), grace))
}

/// Returns the failover of the database, with its length.
fn failover(fit: &Fit<'_>, old_primary: OldPrimary) -> Result<(Failover, u64), Reason> {
    let takes = millis(fit.profile.failover_takes);
    let (primary, standby) = fit.standby()?;
    Ok((Failover::new(primary.to_owned(), standby.to_owned(), old_primary, Span::millis(takes)), takes))
}

/// Gives a drill of manifests the standby, which their other drills lack.
fn with_standby(fit: &Fit<'_>, mut plan: Plan) -> Plan {
    if let Some(it) = &fit.topology.with_standby {
        plan.patches.push(json!({ "system": it.system }));
        let measures_loss = matches!(fit.topology.route, Route::Application(_));
        plan.expect.retain(|it| measures_loss && matches!(it, Expect::Loses(_)));
        plan.load = if measures_loss { Load::Usual } else { Load::Sparse(1_000) };
    }
    plan
}

const IDLE_DROPPED: Drill = Drill {
    name: "idle-dropped",
    title: "A gateway drops idle connections",
    topic: Topic::Network,
    failure_rank: None,
    about: "No request comes for a while, and the gateway notifies neither side. Keepalives prevent that.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let after = millis(fit.profile.idle_timeout);
        let lasts = after + QUIET_BEYOND_MS;
        let servers = [fit.names(NodeRole::Data), fit.names(NodeRole::Arbiter), fit.proxies()].concat();
        let from = Target::Several(servers.into_iter().map(|name| fit.platform.alone(name)).collect());
        let description = format!(
            "No request comes for {}, and a gateway silently drops the connections that are idle for {}.",
            in_words(lasts),
            in_words(after)
        );
        let gateway =
            Idle::new(users(fit)?.to_string(), from.to_string(), Span::millis(after), fault::length(lasts));
        Ok(plan(fit, &description, vec![gateway.starting(fit.start())], lasts, Loss::None))
    }),
};

const NAME_SERVER_DOWN: Drill = Drill {
    name: "name-server-down",
    title: "The DNS fails",
    topic: Topic::Network,
    failure_rank: None,
    about: "DNS lookups fail for a minute, and the application's connections are reset.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let target = users_and_witness(fit)?;
        let lasts = millis(fit.profile.away_for);
        let faults = vec![
            fault::dns(&target, DnsHarm::Failing, lasts).starting(fit.after(0)),
            Reset::new(target.to_string()).starting(fit.after(1_000)),
        ];
        let description = format!(
            "The application's DNS fails for {}, and its connections are reset meanwhile.",
            in_words(lasts)
        );
        Ok(plan(fit, &description, faults, lasts, Loss::None))
    }),
};

const CONNECTIONS_RESET: Drill = Drill {
    name: "connections-reset",
    title: "All connections are reset",
    topic: Topic::Network,
    failure_rank: None,
    about: "The address stays, as when a proxy fails over.",
    needs: &[Need::ManagedDatabase],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::ShortRace],
    plan: One(|fit| {
        let description = "All connections to the database are reset, as when a proxy fails over.";
        Ok(plan(
            fit,
            description,
            vec![Reset::new(database(fit)?.to_string()).starting(fit.start())],
            1_000,
            Loss::None,
        ))
    }),
};

const DATABASE_RESTART: Drill = Drill {
    name: "database-restart",
    title: "The database restarts",
    topic: Topic::Operations,
    failure_rank: None,
    about: "It is stopped for 2 s.",
    needs: &[Need::ManagedDatabase],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::ShortRace],
    plan: One(|fit| {
        let (stop, grace) = stop(fit, RESTART_MS)?;
        let description = "The database restarts, as for a minor upgrade.";
        Ok(plan(fit, description, vec![stop.starting(fit.start())], grace + RESTART_MS, Loss::None))
    }),
};

const DATABASE_CRASH: Drill = Drill {
    name: "database-crash",
    title: "The database crashes",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "Its process is killed, and starts again 2 s later. It must keep its writes.",
    needs: &[Need::ManagedDatabase],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::Reload],
    plan: One(|fit| {
        let crash = fault::crash(&database(fit)?, RESTART_MS).starting(fit.start());
        let description =
            format!("The database's process is killed, and starts again {} later.", in_words(RESTART_MS));
        Ok(loses(fit, &description, crash, Loss::None))
    }),
};

const DATABASE_POWER_LOSS: Drill = Drill {
    name: "database-power-loss",
    title: "The database's machine loses power",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "The machine starts again 2 s later, without the writes that were not synced.",
    needs: &[Need::ManagedDatabase],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::ShortRace, Pitfall::Reload],
    plan: One(|fit| {
        let power_loss = fault::host_crash(&database(fit)?, RESTART_MS).starting(fit.start());
        let description =
            format!("The database's machine loses power, and starts again {} later.", in_words(RESTART_MS));
        Ok(loses(fit, &description, power_loss, Loss::Failures(1)))
    }),
};

const DATABASE_AWAY: Drill = Drill {
    name: "database-away",
    title: "The database is away",
    topic: Topic::Operations,
    failure_rank: None,
    about: "It is stopped for a minute.",
    needs: &[Need::ManagedDatabase],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let away = millis(fit.profile.away_for);
        let (stop, grace) = stop(fit, away)?;
        let description = format!("The database is stopped for {}.", in_words(away));
        Ok(plan(fit, &description, vec![stop.starting(fit.start())], grace.max(away), Loss::None))
    }),
};

const START_WHILE_AWAY: Drill = Drill {
    name: "start-while-away",
    title: "The application starts without its database",
    topic: Topic::Operations,
    failure_rank: None,
    about: "The database is stopped for a minute, and the application is restarted meanwhile.",
    needs: &[Need::ManagedDatabase],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::SideService],
    plan: One(|fit| {
        let away = millis(fit.profile.away_for);
        let (stop, grace) = stop(fit, away)?;
        let restart = fault::crash(&users(fit)?, 1_000).starting(fit.after(away / 4));
        let description = format!(
            "The database is stopped for {}, and the application is restarted meanwhile.",
            in_words(away)
        );
        Ok(plan(fit, &description, vec![stop.starting(fit.after(0)), restart], grace.max(away), Loss::None))
    }),
};

const PRIMARY_SILENT: Drill = Drill {
    name: "primary-silent",
    title: "The primary falls silent",
    topic: Topic::Network,
    failure_rank: Some(9),
    about: "Its address never answers again, and the name moves to the standby.",
    needs: &[Need::Standby],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let (failover, takes) = failover(fit, OldPrimary::Silent)?;
        let description = format!(
            "The primary falls silent permanently, and its name moves to the standby {} later.",
            in_words(takes)
        );
        // The standby may lack the last writes, for which the application is not to blame.
        Ok(with_standby(
            fit,
            plan(fit, &description, vec![failover.starting(fit.start())], takes, Loss::Failures(1)),
        ))
    }),
};

const PRIMARY_READ_ONLY: Drill = Drill {
    name: "primary-read-only",
    title: "The primary turns read-only",
    topic: Topic::Operations,
    failure_rank: Some(8),
    about: "It keeps its connections but refuses writes, and the name moves to the standby.",
    needs: &[Need::Standby],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::SideService],
    plan: One(|fit| {
        let (failover, takes) = failover(fit, OldPrimary::ReadOnly)?;
        let description = format!(
            "The primary stays up but turns read-only, and its name moves to the standby {} later.",
            in_words(takes)
        );
        Ok(with_standby(
            fit,
            plan(fit, &description, vec![failover.starting(fit.start())], takes, Loss::None),
        ))
    }),
};

const OLD_ANSWER: Drill = Drill {
    name: "old-answer",
    title: "The DNS gives the old address",
    topic: Topic::Network,
    failure_rank: None,
    about: "The name moves, the old primary's connections are reset, and DNS lookups still give its address for a while.",
    needs: &[Need::ManagedDatabase, Need::Standby],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let (failover, takes) = failover(fit, OldPrimary::ReadOnly)?;
        let stale = millis(fit.profile.old_answer_for);
        let lasts = takes + stale;
        let faults = vec![
            failover.starting(fit.after(0)),
            fault::dns(&users_and_witness(fit)?, DnsHarm::Stale, lasts).starting(fit.after(0)),
            Reset::new(database(fit)?.to_string()).starting(fit.after(takes + stale / 10)),
        ];
        let description = format!(
            "After a failover, the old primary returns read-only, and the DNS keeps its address for {}.",
            in_words(stale)
        );
        Ok(plan(fit, &description, faults, lasts, Loss::None))
    }),
};
