//! Injects faults into the containers of a Compose project, with their restart policies and grace periods.

use super::{Injection, Platform, Reason, Setting, Victim};
use crate::drills::fault::{self, Fault, Target};
use crate::drills::profile::millis;
use crate::drills::standard::{RESTART_MS, in_words};
use crate::scenario::faults::{Crash, Keeps, Terminate};
use crate::topology::Member;
use crate::topology::NodeRole;
use std::collections::BTreeMap;

/// Compose needs about this long to create and remove the containers.
const CREATION_MS: u64 = 500;

pub(super) struct Compose<'a>(pub Setting<'a>);

impl Compose<'_> {
    /// Returns the container whose settings apply. The first primary stands for a target that only a run can resolve.
    fn container(&self, target: &Target) -> Option<&Member> {
        let topology = self.0.topology;
        let named = if let Target::Named(name) = target { topology.member(name) } else { None };
        named
            .or_else(|| topology.member(topology.first_primary.as_ref()?))
            .or_else(|| topology.members.iter().find(|member| member.role == NodeRole::Data))
    }

    pub(super) fn restarts(&self, target: &Target) -> bool {
        self.container(target).is_some_and(|container| container.has_restart_policy)
    }

    fn stop_grace(&self, target: &Target) -> u64 {
        self.container(target).map_or(0, |container| millis(container.stop_grace))
    }
}

impl Platform for Compose<'_> {
    fn setting(&self) -> Setting<'_> {
        self.0
    }

    fn kill(&self, Victim { target, words }: &Victim) -> Injection {
        let lasts = self.long();
        let (crash, then) = match self.restarts(target) {
            true => (fault::kill(target), ", and Docker restarts its container".to_owned()),
            false => (
                fault::crash(target, lasts),
                format!(". Its container has no restart policy, and stays down for {}", in_words(lasts)),
            ),
        };
        let description = format!("The process of {words} is killed{then}.");
        Injection { lasts, ..self.0.brief(crash, description) }
    }

    fn kill_unattended(&self, victim: &Victim) -> Injection {
        let crash = Crash { forever: !self.restarts(&victim.target), ..fault::kill(&victim.target) };
        Injection { fault: crash.into(), ..self.kill(victim) }
    }

    fn restarter(&self) -> &'static str {
        "its restart policy"
    }

    fn stop(&self, Victim { target, words }: &Victim) -> Injection {
        let description = format!(
            "An operator restarts {words} with `docker stop`, which waits up to {}, and `docker start`.",
            in_words(self.stop_grace(target))
        );
        let restart = fault::terminate(target, self.grace(target), RESTART_MS);
        let lasts = self.0.recovery.max(self.stop_grace(&Target::Primary) + RESTART_MS);
        Injection { lasts, ..self.0.brief(restart, description) }
    }

    fn recreate_all(&self) -> Result<(Vec<Fault>, Injection), Reason> {
        let topology = self.0.topology;
        let mut by_grace = BTreeMap::<u64, Vec<&str>>::new();
        let roles =
            [NodeRole::Data, NodeRole::Arbiter, NodeRole::Proxy, NodeRole::Service, NodeRole::Operator];
        // The standby of a managed database is no part of the user's project.
        let standby = topology.managed.as_ref().and_then(|it| it.standby.as_deref());
        for name in roles.into_iter().flat_map(|role| topology.names(role)).filter(|it| Some(*it) != standby)
        {
            by_grace.entry(self.grace(&Target::named(name))).or_default().push(name);
        }
        let replace = |(grace, names): (u64, Vec<&str>)| {
            let stop = fault::terminate(&Target::all(&names), grace, CREATION_MS);
            Fault::from(Terminate { data: Keeps::NewContainer, ..stop })
        };
        let longest = by_grace.keys().max().copied().unwrap_or_default();
        let first = topology
            .names(NodeRole::Data)
            .into_iter()
            .find(|it| Some(*it) != standby)
            .ok_or("there is no data node")?;
        let of_data =
            by_grace.remove_entry(&self.grace(&Target::named(first))).expect("each member has an entry");
        let description = "An operator runs `docker compose up --force-recreate`, which replaces all containers and keeps their volumes.";
        let injection = self.0.brief(replace(of_data), description.to_owned());
        Ok((
            by_grace.into_iter().map(replace).collect(),
            Injection { lasts: injection.lasts + longest, ..injection },
        ))
    }

    fn grace(&self, target: &Target) -> u64 {
        // A fault cannot have a grace period of 0.
        self.stop_grace(target).max(1)
    }

    fn times_return(&self, fault: &Fault) -> bool {
        matches!(fault, Fault::Crash(_) | Fault::Terminate(_))
    }
}
