//! Says from the state of the simulated kernel why an application fails. The reports choose the findings that have lasted longest
//! while the database was back.

use crate::linux::{Held, SECOND};
use crate::world::BinaryWorld;
use firedrill_checkers::record::NodeClass;
use firedrill_checkers::record::application::Finding;
use firedrill_contract::Role;
use firedrill_contract::units::Span;
use firedrill_simulator::shared::net::Health;

/// A run keeps this many findings.
const FINDINGS_MAX: usize = 400;

/// Linux gives the ports from this one on to the side that opens a connection.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

/// The kinds of findings.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Symptom {
    StaysDown,
    BackOff,
    NotRunning,
    DroppedConnection,
    DeadConnection,
    OldPrimary,
    OldAddress,
    SlowConnect,
    NoReconnect,
    IdleConnection,
    NoBursts,
}

impl Symptom {
    /// The name under which the records store it.
    pub(super) fn name(self) -> &'static str {
        match self {
            Symptom::StaysDown => "stays-down",
            Symptom::BackOff => "back-off",
            Symptom::NotRunning => "not-running",
            Symptom::DroppedConnection => "dropped-connection",
            Symptom::DeadConnection => "dead-connection",
            Symptom::OldPrimary => "old-primary",
            Symptom::OldAddress => "old-address",
            Symptom::SlowConnect => "slow-connect",
            Symptom::NoReconnect => "no-reconnect",
            Symptom::IdleConnection => "idle-connection",
            Symptom::NoBursts => "no-bursts",
        }
    }
}

/// The kind of a finding, and the words that follow the name of its member.
pub(super) type Found = (Symptom, String);

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Says what keeps the program from noticing that these connections are dead.
fn lack_of_timeouts(dead: &[&Held]) -> String {
    let waiting = dead.iter().filter(|it| it.waits_without_timeout).count();
    let first = dead[0].connection;
    let wait = match waiting {
        0 => String::new(),
        _ => format!(" It waited in {} without a timeout.", counted(waiting, "read")),
    };
    let timer = match (dead.iter().any(|it| it.connection.retransmits), first.user_timeout, first.keepalive) {
        (true, None, _) => {
            "Without TCP_USER_TIMEOUT, Linux retransmits an unanswered request for 15 minutes".to_owned()
        }
        (true, Some(limit), _) => format!("Its TCP_USER_TIMEOUT is {}", Span(limit)),
        (false, _, None) => "TCP keepalive is off".to_owned(),
        (false, _, Some(idle)) => format!("TCP keepalive begins only after {}", Span(idle)),
    };
    format!("{wait} {timer}")
}

/// Combines the state of the connections to the database with that of those to another container. An application that
/// fails at that container may not get as far as its database.
fn with_dependency(of_database: Option<Found>, of_other: Option<Found>) -> Option<Found> {
    match (of_database, of_other) {
        (Some((Symptom::NoReconnect, text)), Some((_, more))) => {
            Some((Symptom::NoReconnect, format!("{text}. It also {more}")))
        }
        (None | Some((Symptom::IdleConnection, _)), Some(found)) => Some(found),
        (found, _) => found,
    }
}

impl BinaryWorld {
    pub(super) fn examine_members(&mut self) {
        let now = self.shared.linux.now();
        if now < self.application.examined.0 + SECOND {
            return;
        }
        let plan = self.application.plan.clone();
        let database = self.database_nodes();
        let proxies = plan.servers.iter().map(|(node, _)| *node);
        let proxies =
            Vec::from_iter(proxies.filter(|it| self.shared.members[*it].class == NodeClass::Service));
        for member in plan.members.iter().chain(&proxies).copied() {
            let node = self.running_successor(member);
            let sent = self.bytes_between(&[node], &database);
            let is_mute =
                self.application.examined.1.insert(node, sent) == Some(sent) && !proxies.contains(&member);
            let found = match self.takes_commands(node) {
                false => Some(self.absence_of_member(node)),
                true if self.shared.real_time.is_some() => None,
                true => with_dependency(self.state_of_connections(node, is_mute), self.lost_dependency(node)),
            };
            found.into_iter().for_each(|(kind, text)| {
                self.note_finding(self.shared.members[node].name.clone(), kind, text)
            });
        }
        self.application.examined.0 = now;
    }

    /// Adds a finding, or lengthens the last one of that member.
    pub(super) fn note_finding(&mut self, member: String, symptom: Symptom, text: String) {
        let kind = symptom.name();
        let now = self.shared.now();
        let before = self.time_of_run(self.application.examined.0);
        let findings = &mut self.application.record.findings;
        let is_full = findings.len() >= FINDINGS_MAX;
        match findings.iter_mut().rfind(|it| it.member == member) {
            Some(last) if last.kind == kind && (is_full || last.text == text && last.until >= before) => {
                last.until = now
            }
            _ => {
                let new = Finding { kind: kind.to_owned(), member, text, from: now, until: now };
                findings.push(new);
            }
        }
    }

    pub(super) fn absence_of_member(&self, node: usize) -> Found {
        let is_finished = self.is_container(node) && self.container_state(node).is_finished;
        match self.programs[&node].exit {
            Some(exit) if is_finished => {
                (Symptom::StaysDown, format!("had exited with {exit:#}, and nothing restarted it"))
            }
            Some(exit) => {
                (Symptom::BackOff, format!("had exited with {exit:#}, and waited for its next start"))
            }
            None => (Symptom::NotRunning, "was not running".to_owned()),
        }
    }

    /// The server at the other end of a connection, or at the address that it dials.
    fn server_of(&self, held: &Held) -> Option<usize> {
        let is_there = |node: &usize| match held.connection.peer {
            Some(host) => self.shared.members[*node].host == host,
            None => held.connection.remote.ip() == self.shared.ip_of(*node),
        };
        self.database_nodes().into_iter().find(is_there)
    }

    fn is_no_primary(&self, node: usize) -> bool {
        match &self.application.plan.managed {
            Some(managed) => managed.primary == node && self.application.endpoint.moved_at.is_some(),
            None => {
                self.shared.members[node].class == NodeClass::Data
                    && self.programs[&node].role.is_some_and(|it| it != Role::Primary)
            }
        }
    }

    fn peer_in_words(&self, held: &Held) -> String {
        match self.server_of(held) {
            Some(node) if self.is_managed(node) && self.is_no_primary(node) => "the old primary".to_owned(),
            Some(node) => self.shared.members[node].name.clone(),
            None => held.connection.remote.to_string(),
        }
    }

    /// Says how a node has missed the move of the name, in words that continue a sentence.
    fn missed_move(&self, node: usize) -> &'static str {
        let endpoint = &self.application.endpoint;
        let managed = self.application.plan.managed.as_ref();
        let Some((moved_at, managed)) = endpoint.moved_at.zip(managed) else { return "" };
        match endpoint.lookups.get(&self.shared.members[node].host).filter(|(at, _)| *at >= moved_at) {
            None => ", and had not resolved the name since it moved",
            Some((_, address)) if *address == Some(self.shared.ip_of(managed.primary)) => {
                ", and had not resolved the name since it got an old answer"
            }
            Some(_) => "",
        }
    }

    pub(super) fn connections_to_database(&self, node: usize) -> Vec<Held> {
        let plan = &self.application.plan;
        let mut all = self.shared.linux.connections_of(node);
        let ports = Vec::from_iter(plan.servers.iter().map(|(_, port)| port).chain(&plan.other_ports));
        all.retain(|it| {
            ports.contains(&&it.connection.remote.port()) && !it.connection.remote.ip().is_loopback()
        });
        all
    }

    /// Describes the connections of a node to the first server beside the database, such as a cache, to which none of them works.
    fn lost_dependency(&self, node: usize) -> Option<Found> {
        let of_database =
            Vec::from_iter(self.connections_to_database(node).iter().map(|it| it.connection.remote));
        let mut all = self.shared.linux.connections_of(node);
        all.retain(|it| {
            let remote = it.connection.remote;
            remote.port() < FIRST_EPHEMERAL_PORT
                && !remote.ip().is_loopback()
                && !of_database.contains(&remote)
        });
        let to = |remote| all.iter().filter(move |it| it.connection.remote == remote);
        let first = &all
            .iter()
            .find(|it| to(it.connection.remote).all(|it| it.connection.health != Health::Working))?
            .connection;
        let mut members = self.shared.members.iter().enumerate();
        let peer = members
            .find(|(other, member)| {
                first.peer == Some(member.host) || first.remote.ip() == self.shared.ip_of(*other)
            })
            .map_or_else(
                || first.remote.to_string(),
                |(_, member)| format!("{} at port {}", member.name, first.remote.port()),
            );
        let same = Vec::from_iter(to(first.remote).filter(|it| it.connection.health == first.health));
        let held = format!("{} to {peer}", counted(same.len(), "connection"));
        Some(match first.health {
            Health::Connecting => {
                (Symptom::SlowConnect, format!("waited in an attempt to connect to {peer}"))
            }
            Health::Dead => (
                Symptom::DeadConnection,
                format!("still held {held} whose other end was gone.{}", lack_of_timeouts(&same)),
            ),
            Health::Dropped => (
                Symptom::DroppedConnection,
                format!("still held {held} that had been dropped while idle.{}", lack_of_timeouts(&same)),
            ),
            _ => (Symptom::NoReconnect, format!("held {held} that had been closed, and opened no new one")),
        })
    }

    /// `is_mute` says that the node has sent the database nothing since it was last looked at.
    pub(super) fn state_of_connections(&self, node: usize, is_mute: bool) -> Option<Found> {
        let all = self.connections_to_database(node);
        let is_misled = |it: &&Held| self.server_of(it).is_some_and(|server| self.is_no_primary(server));
        let with = |health| Vec::from_iter(all.iter().filter(move |it| it.connection.health == health));
        let held = |some: &[&Held]| {
            format!("{} to {}", counted(some.len(), "connection"), self.peer_in_words(some[0]))
        };
        let [working, dead, dropped, connecting, closed] =
            [Health::Working, Health::Dead, Health::Dropped, Health::Connecting, Health::Closed].map(with);
        let demoted = Vec::from_iter(working.iter().copied().filter(is_misled));
        let missed = self.missed_move(node);
        let is_used =
            |some: &[&Held]| some.iter().any(|it| it.connection.retransmits || it.waits_without_timeout);
        // A pool may keep a dead connection that it never hands out.
        let is_stuck = |some: &[&Held]| is_used(some) || !some.is_empty() && working.is_empty();
        Some(if is_stuck(&dropped) {
            (
                Symptom::DroppedConnection,
                format!(
                    "still held {} that had been dropped while idle.{}",
                    held(&dropped),
                    lack_of_timeouts(&dropped)
                ),
            )
        } else if is_stuck(&dead) {
            (
                Symptom::DeadConnection,
                format!(
                    "still held {} whose other end was gone{missed}.{}",
                    held(&dead),
                    lack_of_timeouts(&dead)
                ),
            )
        } else if !demoted.is_empty() {
            (Symptom::OldPrimary, format!("still held {}, which takes no writes{missed}", held(&demoted)))
        } else if let Some(first) = connecting.first() {
            let peer = self.peer_in_words(first);
            match is_misled(first) {
                true => (Symptom::OldAddress, format!("still tried to connect to {peer}{missed}")),
                false => (
                    Symptom::SlowConnect,
                    format!(
                        "waited in an attempt to connect to {peer}, which Linux retries with a growing backoff"
                    ),
                ),
            }
        } else if working.is_empty() && is_mute && !closed.is_empty() {
            (
                Symptom::NoReconnect,
                format!("held {} that had been closed, and opened no new one", held(&closed)),
            )
        } else if working.is_empty() && is_mute {
            (Symptom::NoReconnect, format!("had no connection to the database, and opened none{missed}"))
        } else if is_mute {
            (Symptom::IdleConnection, format!("held {}, but sent nothing", held(&working)))
        } else {
            return None;
        })
    }
}
