//! Delays the restart of a process that has not exited yet. The process restarts as soon as it exits, as with
//! `systemctl restart` and Kubernetes. A container's restart policy can bring a restart forward.

use super::super::agenda::Alarm;
use super::Harness;
use crate::faults::{Fault, Plan};
use crate::world::{Action, World};
use firedrill_checkers::record::{NodeIndex, SimTime};

impl Harness<'_> {
    /// Lets Docker or the kubelet restart the containers whose processes a fault kills, unless the fault says when they return.
    pub(super) fn apply_restart_policies(&self, fault: &Fault, plan: &mut Plan) {
        let (Some(containers), Fault::Crash(crash)) = (self.scenario.system.containers(), fault) else {
            return;
        };
        let restart_time = |node| containers.restart_delay(node);
        if crash.restart_after.is_some() || crash.forever {
            return;
        }
        let times: Option<Vec<_>> = plan.targets.iter().map(|node| restart_time(*node)).collect();
        plan.heal_after = times.and_then(|times| times.into_iter().max());
        for (after, action) in &mut plan.later {
            let by_policy =
                if let Action::Start { node, .. } = action { restart_time(*node) } else { plan.heal_after };
            *after = by_policy.unwrap_or(*after);
        }
    }

    /// Returns whether the process that this fault terminated is still running.
    fn is_ending(&self, struck: usize, node: NodeIndex) -> bool {
        let asked =
            |(target, starts): &(NodeIndex, u32)| *target == node && self.view.starts(node) == *starts;
        self.view.is_up(node) && self.struck[struck].targets.iter().any(asked)
    }

    /// Returns the processes that must exit before this action can be performed.
    fn must_end(&self, struck: usize, action: &Action) -> Vec<NodeIndex> {
        let on = |host| self.view.processes_on(host);
        let waits = match action {
            Action::Start { node, .. } | Action::Recreate(node) => {
                // If the machine gets another address, all of its processes are replaced together.
                let hosts = self.view.hosts_of(&[*node]);
                let moves = |(held, action): &(usize, Action)| {
                    *held == struck
                        && matches!(action, Action::Readdress { host, .. } if hosts.contains(host))
                };
                let neighbours = self.held.iter().any(moves).then(|| hosts.iter().copied().flat_map(on));
                neighbours.into_iter().flatten().chain([*node]).collect()
            }
            Action::Readdress { host, .. } => on(*host),
            Action::PointNames { from, .. } => {
                let targets: Vec<NodeIndex> =
                    self.struck[struck].targets.iter().map(|(node, _)| *node).collect();
                let hosts = self.view.hosts_of(&targets).into_iter();
                hosts.filter(|host| self.view.ip_of(*host) == Some(*from)).flat_map(on).collect()
            }
            _ => Vec::new(),
        };
        waits.into_iter().filter(|node| self.is_ending(struck, *node)).collect()
    }

    /// Postpones the action and returns `true` if a process must exit first. That process is killed when its grace
    /// period ends.
    pub(super) fn must_wait(&mut self, struck: usize, action: &Action, world: &mut dyn World) -> bool {
        // Faults without a grace period restart only processes that they have already killed.
        let Some(grace) = self.struck[struck].grace else { return false };
        let waits = self.must_end(struck, action);
        if waits.is_empty() {
            return false;
        }
        self.held.push((struck, action.clone()));
        let kill_at = SimTime(self.struck[struck].began.0 + grace.micros()).max(world.now());
        for node in waits {
            self.later.push((struck, Action::Kill(node)));
            world.alarm(kill_at, Alarm::Later(self.later.len() - 1).tag());
        }
        true
    }

    /// Performs the postponed actions and heals that waited for a process to exit.
    pub(super) fn see_end(&mut self, world: &mut dyn World) {
        for (struck, action) in std::mem::take(&mut self.held) {
            if self.must_end(struck, &action).is_empty() {
                self.act_later(struck, &action, world);
            } else {
                self.held.push((struck, action));
            }
        }
        for struck in std::mem::take(&mut self.heals_late) {
            self.heal(struck, world);
        }
    }

    /// Returns whether a fault must continue because a process has not exited. The fault then heals when the process
    /// exits.
    pub(super) fn heals_later(&mut self, struck: usize) -> bool {
        let waits = self.held.iter().any(|(held, _)| *held == struck);
        if waits {
            self.heals_late.push(struck);
        }
        waits
    }
}
