//! Lists the drills that fail one container on the path of the clients or the application.

use super::Planner::Variants;
use super::needs::require;
use super::{Drill, Group, Need, OnModels, Pitfall, Topic};
use crate::drills::expect::{Expect, Loss};
use crate::drills::fault::{self, Target};
use crate::drills::fit::{Fit, Plan};
use crate::drills::platform::{Injection, Reason};
use crate::drills::standard::{RESTART_MS, in_words};
use crate::topology::Dependency;
use firedrill_checkers::text::listed;

/// The replicas of a service are alike, so a few stand for all. Another start may use another one than the discovery did.
const REPLICAS_MAX: usize = 3;

pub(super) const GROUP: Group = Group {
    title: "The application's path",
    about: "Each [container on the path](../internals/discovery.md#the-path) fails alone, while its machine keeps running. It gets one of these drills, as in \
        `dependency-restart-cache`. The proxies to which the clients connect have `proxy-lost` and `rolling-kill` instead.",
    needs: &[Need::Dependency],
    drills: &[DEPENDENCY_DOWN, DEPENDENCY_RESTART],
};

/// Plans a kill of each container of a dependency in turn. `failure` follows the container's name in the description.
fn plan(
    fit: &Fit<'_>,
    dependency: &Dependency,
    failure: &str,
    inject: &dyn Fn(&Target) -> Injection,
) -> Plan {
    let names = &dependency.containers[..dependency.containers.len().min(REPLICAS_MAX)];
    // A data node's pod is not ready without its sidecar, which can cause a failover.
    let may_fail_over = names.iter().any(|name| fit.topology.is_in_data_pod(name));
    let expect = [Expect::Recovery, fit.lost(if may_fail_over { Loss::Failures(1) } else { Loss::None })];
    let injections = names.iter().map(|name| inject(&Target::named(name))).collect();
    let mut plan = fit.in_turn("container", injections, None, &expect);
    plan.description = match names {
        [name] => format!("The container {name} {failure}."),
        _ => format!("Each of the containers {} in turn {failure}.", listed(names)),
    };
    if fit.topology.managed.is_some() {
        // The state of a managed database is its provider's concern.
        plan.expect.retain(|expect| matches!(expect, Expect::Loses(_)));
    }
    // The name of a drill is also that of its file.
    plan.named(Some(&dependency.name.replace(['.', '/'], "-")))
}

fn select<'a>(
    fit: &'a Fit<'_>,
    needs_failover: bool,
    otherwise: Reason,
) -> Result<Vec<&'a Dependency>, Reason> {
    let all = Vec::from_iter(fit.dependencies()?.iter().filter(|it| it.needs_failover == needs_failover));
    require(!all.is_empty(), otherwise)?;
    Ok(all)
}

const DEPENDENCY_DOWN: Drill = Drill {
    name: "dependency-down",
    title: "A container on the path is down",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "It is killed, and stays down for a long time. This is for a container between the clients and the database, and for one \
        whose work another could take over.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: Variants(|fit| {
        let all = select(fit, true, "no container on the path has another that could take over")?;
        let down = fit.long();
        let failure = format!("is killed, and stays down for {}", in_words(down));
        let inject = |target: &Target| Injection::lasting(down, fault::crash(target, down), String::new());
        Ok(all.into_iter().map(|it| plan(fit, it, &failure, &inject)).collect())
    }),
};

const DEPENDENCY_RESTART: Drill = Drill {
    name: "dependency-restart",
    title: "A container on the path restarts",
    topic: Topic::Crashes,
    failure_rank: None,
    about: "It is killed, and starts again 2 s later. This is for any other container, such as a single cache.",
    needs: &[],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[Pitfall::LateFailure, Pitfall::SideService],
    plan: Variants(|fit| {
        let all = select(fit, false, "`dependency-down` fails each container on the path")?;
        let failure = format!("is killed, and starts again {} later", in_words(RESTART_MS));
        let inject =
            |target: &Target| fit.platform.setting().brief(fault::crash(target, RESTART_MS), String::new());
        Ok(all.into_iter().map(|it| plan(fit, it, &failure, &inject)).collect())
    }),
};
