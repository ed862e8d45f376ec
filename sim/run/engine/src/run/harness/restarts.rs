//! Delays the restart of a process that has not exited yet. The process restarts as soon as it exits, as with
//! `systemctl restart` and Kubernetes. A container's restart policy can bring a restart forward.

use super::Harness;
use super::faults::Target;
use crate::run::time::Moment;
use crate::scenario::faults::{Fault, Plan};
use firedrill_checkers::record::NodeIndex;
use firedrill_simulator::world::{Action, HostIndex, World};

impl Harness<'_> {
    /// Lets Docker or the kubelet restart the containers whose processes a fault kills, unless the fault says when they return.
    pub(super) fn apply_restart_policies(&self, fault: &Fault, plan: &mut Plan) {
        let Some(containers) = self.scenario.system.container_set() else { return };
        let Fault::Crash(crash) = fault else { return };
        if crash.restart_after.is_some() || crash.forever {
            return;
        }
        // The fault heals with the last restart. It has no such time if a policy does not restart one of the targets.
        let delays: Option<Vec<_>> =
            plan.targets.iter().map(|node| containers.restart_delay(*node)).collect();
        plan.heal_after = delays.and_then(|delays| delays.into_iter().max());
        for (after, action) in &mut plan.later {
            let by_policy = match action {
                Action::Start { node, .. } => containers.restart_delay(*node),
                _ => plan.heal_after,
            };
            if let Some(delay) = by_policy {
                *after = delay;
            }
        }
    }

    /// Whether the process that this injection has asked to exit is still running.
    fn is_still_exiting(&self, injection: usize, node: NodeIndex) -> bool {
        let is_same_process =
            |target: &Target| target.node == node && self.view.starts(node) == target.starts_before;
        self.view.is_up(node) && self.injections[injection].targets.iter().any(is_same_process)
    }

    fn processes_on_all(&self, hosts: &[HostIndex]) -> Vec<NodeIndex> {
        hosts.iter().flat_map(|host| self.view.processes_on(*host)).collect()
    }

    /// Returns the processes that must exit before this action can be performed.
    fn processes_blocking(&self, injection: usize, action: &Action) -> Vec<NodeIndex> {
        let mut affected = match action {
            Action::Start { node, .. } | Action::Recreate(node) | Action::Replace(node) => {
                // If the machine gets another address, all of its processes are replaced together.
                let hosts = self.view.hosts_of(&[*node]);
                let gets_new_address = self.actions_awaiting_exit.iter().any(|(owner, waiting)| {
                    *owner == injection
                        && matches!(waiting, Action::Readdress { host, .. } if hosts.contains(host))
                });
                let mut nodes = if gets_new_address { self.processes_on_all(&hosts) } else { Vec::new() };
                nodes.push(*node);
                nodes
            }
            Action::Readdress { host, .. } => self.view.processes_on(*host),
            Action::PointNames { from, .. } => {
                let targets: Vec<NodeIndex> =
                    self.injections[injection].targets.iter().map(|target| target.node).collect();
                let mut hosts = self.view.hosts_of(&targets);
                hosts.retain(|host| self.view.ip_of(*host) == Some(*from));
                self.processes_on_all(&hosts)
            }
            _ => Vec::new(),
        };
        affected.retain(|node| self.is_still_exiting(injection, *node));
        affected
    }

    /// Whether an action must wait for any process to exit. Compose stops all old containers before it starts the new ones, and
    /// those with different grace periods belong to different faults.
    fn awaits_exit(&self, injection: usize, action: &Action) -> bool {
        let is_stopping = |other: usize| {
            let stop = &self.injections[other];
            stop.grace.is_some()
                && stop.targets.iter().any(|target| self.is_still_exiting(other, target.node))
        };
        !self.processes_blocking(injection, action).is_empty()
            || matches!(action, Action::Replace(_)) && (0..self.injections.len()).any(is_stopping)
    }

    /// Postpones the action if a process must exit first, and returns whether it did. That process is killed when its grace
    /// period ends.
    pub(super) fn postpone_until_exit(
        &mut self,
        injection: usize,
        action: &Action,
        world: &mut dyn World,
    ) -> bool {
        // Faults without a grace period restart only processes that they have already killed.
        let Some(grace) = self.injections[injection].grace else { return false };
        if !self.awaits_exit(injection, action) {
            return false;
        }
        self.actions_awaiting_exit.push((injection, action.clone()));
        let kill_at = self.injections[injection].began.later_by(grace.0).max(world.now());
        for node in self.processes_blocking(injection, action) {
            self.schedule_action(injection, Action::Kill(node), kill_at, world);
        }
        true
    }

    /// Postpones the healing of a fault if one of its actions waits for a process to exit, and returns whether it did.
    pub(super) fn postpone_healing_until_exit(&mut self, injection: usize) -> bool {
        let has_waiting_action = self.actions_awaiting_exit.iter().any(|(owner, _)| *owner == injection);
        if has_waiting_action {
            self.healings_awaiting_exit.push(injection);
        }
        has_waiting_action
    }

    /// Performs the postponed actions and healings that no running process blocks any longer.
    pub(super) fn resume_after_exit(&mut self, world: &mut dyn World) {
        for (injection, action) in std::mem::take(&mut self.actions_awaiting_exit) {
            if self.awaits_exit(injection, &action) {
                self.actions_awaiting_exit.push((injection, action));
            } else {
                self.perform_delayed_action(injection, &action, world);
            }
        }
        for injection in std::mem::take(&mut self.healings_awaiting_exit) {
            self.heal(injection, world);
        }
    }
}
