//! Judges each container that uses the database by its own state, because no check may reach it. A container stalls from the moment
//! in which it exits or waits on a dead connection, until it hears from the database or has been calm for a while.

use super::CheckTask;
use super::diagnosis::{Found, Symptom};
use super::given_up::{Second, Work};
use crate::Exit;
use crate::linux::{Held, SECOND};
use crate::world::{BinaryWorld, Task};
use firedrill_checkers::record::application::{Application, Finding};
use firedrill_simulator::shared::net::Health;

/// A container that fails again within this time has not recovered in between.
const CALM: u64 = 10 * SECOND;
/// A run waits this long for a worker to try its broken connections. That is enough for one that polls each minute.
const TRIES_WITHIN: u64 = 65 * SECOND;

/// The state of one container. Times are in nanoseconds.
#[derive(Clone, Default)]
pub(super) struct Watched {
    /// The bytes that it has got from the database.
    heard: u64,
    stall: Option<OpenStall>,
    /// Whether it has gone on with other connections while one of its threads still waits.
    works_beside: bool,
    /// The time since which all its connections are broken.
    broken_since: Option<u64>,
    /// Its last exit that has been noticed.
    ended_at: Option<std::time::Duration>,
    /// The lines that it has logged.
    lines: u64,
    work: Work,
}

#[derive(Clone)]
struct OpenStall {
    symptom: Symptom,
    finding: Finding,
    last_seen: u64,
}

fn is_dead(it: &Held) -> bool {
    [Health::Dead, Health::Dropped].contains(&it.connection.health)
}

impl BinaryWorld {
    pub(super) fn watch_containers(&mut self) {
        let awaited = self.awaits_container();
        let database = self.database_nodes();
        for member in self.application.plan.watched.clone() {
            let heard = self.bytes_between(&database, &self.successors_of(member));
            // A real engine does not show the traffic, but only the members are watched there.
            if heard > 0 || self.shared.real_time.is_some() {
                let mut own = self.application.watched.remove(&member).unwrap_or_default();
                let has_heard = std::mem::replace(&mut own.heard, heard) != heard;
                self.watch_container(self.running_successor(member), &mut own, has_heard);
                self.application.watched.insert(member, own);
            }
        }
        if awaited != self.awaits_container() {
            self.announce_checks();
        }
        self.plan(self.shared.linux.now() + SECOND, Task::Check(CheckTask::Watch));
    }

    pub(super) fn running_successor(&self, member: usize) -> usize {
        self.successors_of(member).into_iter().find(|it| self.takes_commands(*it)).unwrap_or(member)
    }

    fn watch_container(&mut self, node: usize, own: &mut Watched, has_heard: bool) {
        let now = self.shared.linux.now();
        let ended_at = self.programs.get(&node).and_then(|it| it.ended_at).map(|(_, last)| last);
        let has_succeeded = self.programs.get(&node).is_some_and(|it| it.exit == Some(Exit::Code(0)));
        let has_ended = own.ended_at != ended_at;
        // A container that has failed before the first fault counts from then on.
        if self.has_had_fault || has_succeeded || self.takes_commands(node) {
            own.ended_at = ended_at;
        }
        self.follow_work(node, own, has_heard);
        let found = match self.takes_commands(node) {
            _ if !self.has_had_fault => None,
            true if self.shared.real_time.is_some() => None,
            true => self.wait_of(node, own, has_heard),
            false => {
                // A job that its policy repeats ends with success between its turns.
                let found = (has_ended || own.stall.is_some()).then(|| self.absence_of_member(node));
                found.filter(|(kind, _)| !has_succeeded || *kind == Symptom::StaysDown)
            }
        };
        if let Some((symptom, text)) = found {
            let mut finding = self.finding(node, (symptom, text));
            if let Some(earlier) = &own.stall {
                finding.from = earlier.finding.from;
            }
            own.stall = Some(OpenStall { symptom, finding, last_seen: now });
        } else if let Some(stall) = own.stall.take_if(|it| has_heard || now >= it.last_seen + CALM) {
            self.application.record.stalls.push(stall.finding);
        }
    }

    fn follow_work(&self, node: usize, own: &mut Watched, has_heard: bool) {
        let lines = self.programs.get(&node).map_or(0, |it| it.last_lines.count);
        let lines = lines.saturating_sub(std::mem::replace(&mut own.lines, lines));
        // A run that watches the steady state finds such a container by itself.
        if self.shared.real_time.is_some() || !self.takes_commands(node) || self.behaviour.is_recording() {
            own.work = Work::default();
            return;
        }
        let is_open = |it: &Held| [Health::Working, Health::Connecting].contains(&it.connection.health);
        let is_connected = self.connections_to_database(node).iter().any(is_open);
        own.work.add(Second { has_heard, is_connected, lines }, self.shared.linux.now());
    }

    /// Returns the time after which a container that complains without a connection has given up.
    fn reconnection_due(&self, own: &Watched) -> Option<u64> {
        let last_bad = self.application.repeaters.iter().map(|it| it.last_bad).max()?;
        let since = own.work.complains_since(last_bad, self.shared.linux.now())?;
        Some(since.max(last_bad).max(self.application.faults_changed_at?) + TRIES_WITHIN)
    }

    /// Describes the wait of a running container, if that keeps it from its work.
    fn wait_of(&self, node: usize, own: &mut Watched, has_heard: bool) -> Option<Found> {
        let all = self.connections_to_database(node);
        let is_broken =
            !has_heard && !all.is_empty() && all.iter().all(|it| it.connection.health != Health::Working);
        own.broken_since = is_broken.then(|| own.broken_since.unwrap_or(self.shared.linux.now()));
        let waits = all.iter().any(|it| is_dead(it) && (it.connection.retransmits || it.is_awaited));
        own.works_beside = waits && (own.works_beside || has_heard && own.stall.is_some());
        (waits && !own.works_beside).then(|| self.state_of_connections(node, false))?
    }

    fn finding(&self, node: usize, (kind, text): Found) -> Finding {
        Finding {
            kind: kind.name().to_owned(),
            member: self.shared.members[node].name.clone(),
            text,
            from: self.shared.now(),
            until: self.shared.now(),
        }
    }

    /// Whether the run must go on for a container that no check reaches, or for one that stalls.
    pub(super) fn awaits_container(&self) -> bool {
        self.application.watched.iter().any(|(member, own)| {
            let is_untried =
                own.broken_since.is_some_and(|since| self.shared.linux.now() < since + TRIES_WITHIN);
            // Nothing will start a container that stays down.
            own.stall.as_ref().is_some_and(|it| it.symptom != Symptom::StaysDown)
                || self.reconnection_due(own).is_some_and(|due| self.shared.linux.now() < due)
                || is_untried && own.stall.is_none() && !self.application.plan.members.contains(member)
        })
    }

    /// Records the stalls that have not ended, the containers that have given up, and those that still depend on a dead connection.
    pub(super) fn record_last_states(&self, record: &mut Application) {
        for (member, own) in &self.application.watched {
            let node = self.running_successor(*member);
            let is_idle = own.broken_since.is_some() && !self.application.plan.members.contains(member);
            if let Some(stall) = &own.stall {
                record.open_stalls.push(stall.finding.clone());
            } else if self.reconnection_due(own).is_some_and(|due| self.shared.linux.now() >= due) {
                let from = self.time_of_run(own.work.heard_at);
                let state = self.state_of_connections(node, true);
                record.given_up.extend(state.map(|it| Finding { from, ..self.finding(node, it) }));
            } else if own.works_beside || is_idle && self.connections_to_database(node).iter().any(is_dead) {
                record
                    .hanging
                    .extend(self.state_of_connections(node, false).map(|it| self.finding(node, it)));
            }
        }
    }
}
