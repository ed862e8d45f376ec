//! Decides how long the sessions last that only observe a server: those of monitors, of scouts and of the recovery checks.
//!
//! A login can cost a server a new process, so these sessions are kept. But a server may wait for its sessions before it exits, as
//! PostgreSQL does in a "smart" shutdown, so none is kept while a server shuts down. The sessions of the workload and of the probes
//! stand for the user's clients, and stay.

use crate::linux::SECOND;
use crate::world::BinaryWorld;
use firedrill_checkers::record::NodeClass;
use std::collections::BTreeSet;

/// A monitor logs in again after this time if a fault or a command may have changed a setting that only new sessions get. It also
/// does so with a real engine, which does not show the signals inside a container.
const SHORT_SESSION: u64 = 5 * SECOND;
/// Any other session of a monitor ends after this time, which also limits its client's journal.
const LONG_SESSION: u64 = 60 * SECOND;

#[derive(Clone, Default)]
pub(super) struct Sessions {
    /// The listening processes that were asked to exit, by their nodes and ids.
    exiting: BTreeSet<(usize, i32)>,
    /// A monitor's session that begins before this time is a short one.
    short_until: u64,
}

impl BinaryWorld {
    /// Whether the world has asked a node's program to exit, or anyone has asked one of its listening processes that still runs.
    pub(super) fn is_shutting_down(&self, node: usize) -> bool {
        let mut exiting = self.built_in.sessions.exiting.range((node, 0)..=(node, i32::MAX));
        self.programs.get(&node).is_some_and(|real| real.is_ending && real.job.is_some())
            || exiting.any(|(_, pid)| self.shared.linux.is_alive(node, *pid))
    }

    /// Closes the observing sessions, because a node's program or its process `pid` was asked to exit.
    pub(in crate::world) fn see_shutdown(&mut self, node: usize, pid: Option<i32>) {
        let exiting = &mut self.built_in.sessions.exiting;
        exiting.retain(|(node, pid)| self.shared.linux.is_alive(*node, *pid));
        exiting.extend(pid.map(|pid| (node, pid)));
        self.dismiss_scouts(|_, server| server == node);
        self.stop_idle_monitors(node);
        self.close_sessions_of_checks();
    }

    /// Ends all observation of a program that has exited. Its next start may use the same process ids.
    pub(in crate::world) fn stop_observers(&mut self, node: usize) {
        self.built_in.sessions.exiting.retain(|(own, _)| *own != node);
        self.dismiss_scouts(|(client, _), server| client == node || server == node);
        self.stop_idle_monitors(node);
    }

    /// Gives up old sessions, because a fault or a command has begun or ended.
    pub(in crate::world) fn distrust_sessions(&mut self) {
        self.built_in.sessions.short_until = self.shared.linux.now() + SHORT_SESSION;
        self.dismiss_scouts(|_, _| true);
    }

    /// Replaces the idle client of the recovery checks while any server shuts down. A proxy may hide where its sessions lead.
    pub(super) fn close_sessions_of_checks(&mut self) {
        if !self.programs.keys().any(|node| self.is_shutting_down(*node)) {
            return;
        }
        let is_checker = |node: &usize| {
            self.shared.members[*node].class == NodeClass::Service
                && self.runs_built_in(*node)
                && self.is_idle(*node)
        };
        for node in Vec::from_iter(self.programs.keys().copied().filter(is_checker)) {
            self.restart_load_client(node);
        }
    }

    /// Whether a monitor may use a session to this port, which began at `since`, for a poll at the time `next`.
    pub(super) fn may_keep_session(&self, (node, port): (usize, u16), since: u64, next: u64) -> bool {
        if self.is_shutting_down(node) {
            false
        } else if self.shared.real_time.is_some() {
            next <= since + SHORT_SESSION
        } else {
            let lasts = if since < self.built_in.sessions.short_until { SHORT_SESSION } else { LONG_SESSION };
            next <= since + lasts && self.is_port_open(node, port)
        }
    }

    /// A server that was asked to exit by a command or by another signal closes its port before it waits for its sessions.
    fn is_port_open(&self, node: usize, port: u16) -> bool {
        self.shared.linux.net.has_listener(self.shared.members[node].host, port)
    }
}
