//! Records what the containers beside the database do: their traffic with each role, their log lines, and the exits and files of their
//! programs. Our own clients and questions are left out. Recording does not change the run.

mod patterns;
mod refusals;

use super::{BinaryWorld, Purpose};
use crate::linux::Deed;
use firedrill_checkers::record::behaviour::{
    AbandonedRequest, Behaviour, Pattern, Peer, Series, Signal, Tick,
};
use firedrill_checkers::record::{NodeClass, NodeIndex};
use firedrill_contract::Role;
use firedrill_simulator::shared::net::Tapped;
use patterns::Patterns;
use refusals::Refusals;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A signal of a container has at most this many patterns, so that random words cannot fill the memory. Further events share one.
const PATTERNS_MAX: usize = 256;

/// The events of one signal, by the keys of their patterns.
type TicksByPattern = BTreeMap<String, (Pattern, Vec<Tick>)>;

#[derive(Clone, Default)]
pub(super) struct Recorder {
    /// The length of a tick in microseconds.
    tick: u64,
    /// The watched containers, by the indices of the harness.
    containers: BTreeSet<usize>,
    under_load: BTreeSet<usize>,
    patterns: Patterns,
    series: BTreeMap<(usize, Signal), TicksByPattern>,
    refusals: Refusals,
}

impl Recorder {
    pub(super) fn is_recording(&self) -> bool {
        !self.containers.is_empty()
    }
}

impl BinaryWorld {
    pub(super) fn begin_recording_behaviour(&mut self, containers: &[NodeIndex], tick: Duration) {
        // A real engine shows neither traffic nor system calls.
        if self.shared.real_time.is_some() {
            return;
        }
        let is_of_database = |class| matches!(class, NodeClass::Data | NodeClass::Arbiter);
        let members = self.shared.members.iter().filter(|it| is_of_database(it.class));
        self.behaviour = Recorder {
            tick: tick.as_micros() as u64,
            containers: containers.iter().map(|node| usize::from(node.0)).collect(),
            patterns: Patterns::new(members.map(|it| it.name.as_str())),
            refusals: std::mem::take(&mut self.behaviour.refusals),
            ..Recorder::default()
        };
        let nodes = (0..self.shared.members.len()).filter(|node| self.watched_container(*node).is_some());
        let nodes = BTreeSet::from_iter(nodes);
        self.shared.linux.net.tap(nodes.iter().map(|node| *node as u16).collect());
        self.shared.linux.observation.nodes = nodes;
    }

    /// Returns the member for which a node stands. A pod's successor may run in a spare slot.
    pub(super) fn member_of(&self, node: usize) -> usize {
        self.shared.counterpart(self.shared.main_of(node).unwrap_or(node))
    }

    fn watched_container(&self, node: usize) -> Option<usize> {
        if self.behaviour.containers.is_empty() {
            return None;
        }
        Some(self.member_of(node)).filter(|member| self.behaviour.containers.contains(member))
    }

    /// Records the segments, exits and files since the last call.
    pub(super) fn record_behaviour(&mut self) {
        if self.behaviour.containers.is_empty() {
            return self.follow_refusals_of_start();
        }
        for segment in self.shared.linux.net.take_tapped() {
            self.record_segment(&segment);
        }
        for (job, deed) in std::mem::take(&mut self.shared.linux.observation.deeds) {
            match (self.jobs.get(&job), deed) {
                (Some(&Purpose::Program(node)), Deed::Exited { program, exit }) => {
                    self.record_event(node, Signal::Exit, Patterns::of_exit(&program, exit), 0);
                }
                (Some(&Purpose::Program(node)), Deed::Wrote { path, bytes }) => {
                    self.record_event(node, Signal::File, Patterns::of_file(&path), bytes);
                }
                _ => {}
            }
        }
    }

    /// The start is shared by all drills and by the discovery, so it knows neither the watched containers nor the data nodes.
    fn follow_refusals_of_start(&mut self) {
        let is_starting = !self.has_begun;
        if std::mem::replace(&mut self.behaviour.refusals.is_tapping, is_starting) != is_starting {
            let members = (0..).zip(&self.shared.members);
            let servers = members.filter(|(_, member)| is_starting && !member.class.is_client());
            self.shared.linux.net.tap(servers.map(|(node, _)| node).collect());
        }
        for segment in self.shared.linux.net.take_tapped() {
            let node = |owner| Self::node_of(owner).map(|it| self.member_of(usize::from(it.0)));
            let (Some(from), Some(to)) = (node(segment.from), node(segment.to)) else { continue };
            // A request of Redis is an array or a line of words.
            if matches!(segment.head.first(), Some(b'*' | b'A'..=b'Z' | b'a'..=b'z')) {
                let request = self.behaviour.patterns.of_message(&segment.head);
                self.behaviour.refusals.see_request(from, &segment, request);
            } else {
                self.behaviour.refusals.see_reply(to, &segment);
            }
        }
    }

    pub(super) fn record_line(&mut self, node: usize, line: &str) {
        if self.watched_container(node).is_some() && !line.is_empty() {
            self.record_event(node, Signal::Log, self.behaviour.patterns.of_line(line), 0);
        }
    }

    /// Notes that one of our clients or checks makes a container work.
    pub(super) fn record_load(&mut self, node: usize) {
        let container = self.watched_container(node);
        self.behaviour.under_load.extend(container);
    }

    fn record_segment(&mut self, segment: &Tapped) {
        let node = |owner| Self::node_of(owner).map(|it| usize::from(it.0));
        let (Some(from), Some(to)) = (node(segment.from), node(segment.to)) else { return };
        let is_ours = |node: usize| self.shared.members[node].class.is_client();
        if is_ours(from) {
            return self.record_load(to);
        } else if is_ours(to) || from == to {
            return;
        }
        let pattern = self.behaviour.patterns.of_message(&segment.head);
        let bytes = segment.length as u64;
        let sender = self.member_of(from);
        self.behaviour.refusals.see_repetition(sender, &pattern);
        self.record_event(from, Signal::Sent(self.as_peer(to)), pattern.clone(), bytes);
        self.record_event(to, Signal::Received(self.as_peer(from)), pattern, bytes);
    }

    fn as_peer(&self, node: usize) -> Peer {
        let member = &self.shared.members[self.member_of(node)];
        match (member.class, self.programs.get(&node).and_then(|real| real.role)) {
            (NodeClass::Data, Some(Role::Primary)) => Peer::Primary,
            (NodeClass::Data, Some(Role::Replica)) => Peer::Replica,
            (NodeClass::Data, _) => Peer::Database,
            (NodeClass::Arbiter, _) => Peer::Arbiter,
            _ => Peer::Container(member.name.clone()),
        }
    }

    fn record_event(&mut self, node: usize, signal: Signal, mut pattern: Pattern, bytes: u64) {
        let Some(container) = self.watched_container(node) else { return };
        let at = (self.shared.now().0 / self.behaviour.tick) as u32;
        let known = self.behaviour.series.entry((container, signal)).or_default();
        if known.len() >= PATTERNS_MAX && !known.contains_key(&pattern.key) {
            pattern = Pattern { example: "(various)".to_owned(), ..Pattern::default() };
        }
        let (_, ticks) = known.entry(pattern.key.clone()).or_insert((pattern, Vec::new()));
        match ticks.last_mut().filter(|tick| tick.at == at) {
            Some(tick) => *tick = Tick { at, events: tick.events + 1, bytes: tick.bytes + bytes },
            None => ticks.push(Tick { at, events: 1, bytes }),
        }
    }

    pub(super) fn recorded_behaviour(&self) -> Option<Behaviour> {
        let Recorder { containers, under_load, series, refusals, .. } = &self.behaviour;
        if containers.is_empty() {
            return None;
        }
        let name = |member: &usize| self.shared.members[*member].name.clone();
        let mut behaviour = Behaviour {
            containers: containers.iter().map(name).collect(),
            under_load: under_load.iter().map(name).collect(),
            ..Behaviour::default()
        };
        for ((member, _), (request, error)) in &refusals.not_repeated {
            if containers.contains(member) && !under_load.contains(member) {
                let request = request.clone();
                let error = (*error).to_owned();
                behaviour.abandoned.push(AbandonedRequest { container: name(member), request, error });
            }
        }
        for ((member, signal), known) in series {
            for (pattern, ticks) in known.values().cloned() {
                behaviour.series.push(Series {
                    container: name(member),
                    signal: signal.clone(),
                    pattern,
                    ticks,
                });
            }
        }
        Some(behaviour)
    }
}
