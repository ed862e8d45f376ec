//! Writes the records of a run as it happens.

use crate::view::View;
use crate::world::World;
use firedrill_checkers::record::{
    Action, AddressEvent, Audit, CutClient, Fact, Failure, FaultRecord, History, Instant, KeyIndex, KeyInfo,
    Life, LifeEvent, MessageRecord, NodeIndex, Observation, Operation, Outcome, Purpose, Records, Returned,
    Shard, SimTime,
};
use firedrill_contract as node;
use firedrill_files::secrets::run::mask;

/// The records so far.
#[derive(Clone)]
pub struct Recorder {
    records: Records,
    seq: u64,
}

impl Recorder {
    /// Preallocates room for `operations` operations, because growing the history costs more than recording it.
    pub(super) fn new(topology: firedrill_checkers::record::Topology, operations: usize) -> Self {
        let mut records = Records { topology, ..Records::default() };
        records.history.operations.reserve(operations);
        Recorder { records, seq: 0 }
    }

    pub fn stamp(&mut self, at: SimTime) -> Instant {
        self.seq += 1;
        Instant { at, seq: self.seq }
    }

    /// A key that has not been used before.
    pub(super) fn new_key(&mut self, prefix: char, shard_of: impl Fn(node::Key) -> node::Shard) -> KeyIndex {
        let keys = &mut self.records.history.keys;
        let key = KeyIndex(keys.len() as u32);
        let shard = shard_of(node::Key(key.0));
        keys.push(KeyInfo { name: format!("{prefix}{}", key.0), shard, spine: Vec::new() });
        key
    }

    /// Marks the records as those of the workload `queue`, and returns the key of the queue.
    pub(super) fn new_queue(&mut self, shard_of: impl Fn(node::Key) -> node::Shard) -> KeyIndex {
        self.records.is_queue = true;
        self.new_key('k', shard_of)
    }

    pub(super) fn shard(&self, key: KeyIndex) -> Shard {
        self.records.history.keys[key.0 as usize].shard
    }

    /// A client asks; the number of the operation.
    pub(super) fn invoke(&mut self, at: SimTime, asked: Request) -> usize {
        let invoked = self.stamp(at);
        self.records.history.operations.push(Operation {
            process: asked.process,
            client: asked.client,
            purpose: asked.purpose,
            key: asked.key,
            action: asked.action,
            bytes: asked.bytes,
            invoked,
            completed: None,
            outcome: Outcome::Info(Failure::Timeout),
            answered_by: None,
        });
        self.records.history.operations.len() - 1
    }

    /// The client has its answer.
    pub(super) fn complete(
        &mut self,
        at: SimTime,
        operation: usize,
        outcome: node::Outcome,
        by: Option<NodeIndex>,
    ) {
        let completed = self.stamp(at);
        if let node::Outcome::Audit { accounts, .. } = &outcome {
            self.records.audits.push(Audit { operation: operation as u32, accounts: accounts.to_vec() });
        }
        let History { keys, operations } = &mut self.records.history;
        let operation = &mut operations[operation];
        operation.completed = Some(completed);
        operation.answered_by = by;
        operation.outcome = outcome_of(outcome, &mut keys[operation.key.0 as usize]);
    }

    pub(super) fn operation(&self, at: usize) -> &Operation {
        &self.records.history.operations[at]
    }

    pub fn observe(
        &mut self,
        at: SimTime,
        node: NodeIndex,
        shard: node::Shard,
        fact: node::Observation,
        view: &View,
    ) {
        let instant = self.stamp(at);
        let fact = fact_of(fact, view);
        self.log_fact(at, node, &fact);
        self.records.observations.push(Observation { instant, node, shard, fact });
    }

    fn log_fact(&self, at: SimTime, node: NodeIndex, fact: &Fact) {
        let micros = at.0;
        let node = self.name(node);
        match fact {
            Fact::Note(text) => tracing::debug!(micros, node, "{}", mask(text)),
            Fact::Mark { mark, about: Some(about) } => {
                tracing::info!(
                    micros,
                    node,
                    "{} {}",
                    firedrill_contract::terms::in_words(mark),
                    self.name(*about)
                );
            }
            Fact::Mark { mark, about: None } => {
                tracing::info!(micros, node, "{}", firedrill_contract::terms::in_words(mark))
            }
            Fact::Role(role) => {
                tracing::info!(micros, node, "is {}", firedrill_contract::terms::in_words(role))
            }
            Fact::Epoch(epoch) => tracing::info!(micros, node, "is in epoch {epoch}"),
            Fact::Writable(true) => tracing::info!(micros, node, "accepts writes"),
            Fact::Writable(false) => tracing::info!(micros, node, "accepts no writes"),
            Fact::Gauge { name, value } => tracing::info!(micros, node, "{name} is {value:.0}"),
        }
    }

    fn name(&self, node: NodeIndex) -> &str {
        &self.records.topology.nodes[usize::from(node.0)].name
    }

    pub fn life(&mut self, at: SimTime, node: NodeIndex, life: Life) {
        let instant = self.stamp(at);
        tracing::info!(
            micros = at.0,
            node = self.name(node),
            "{}",
            firedrill_contract::terms::in_words(&life)
        );
        self.records.journal.life.push(LifeEvent { instant, node, life });
    }

    /// The machine of a node gains or loses a floating address.
    pub fn address(&mut self, at: SimTime, node: NodeIndex, address: std::net::IpAddr, is_held: bool) {
        let instant = self.stamp(at);
        let verb = if is_held { "gains" } else { "loses" };
        tracing::info!(micros = at.0, node = self.name(node), "its machine {verb} the address {address}");
        self.records.journal.addresses.push(AddressEvent::new(instant, node, address, is_held));
    }

    pub fn message(&mut self, at: SimTime, sent: SimTime, from: NodeIndex, to: NodeIndex, label: String) {
        let delivered = self.stamp(at);
        // A model prints an operator's command word by word.
        let label = if label.contains("Other(") {
            firedrill_files::secrets::without_passwords(&label)
        } else {
            label
        };
        tracing::trace!(micros = at.0, node = self.name(to), "from {}: {}", self.name(from), mask(&label));
        let sent = Instant { at: sent, seq: delivered.seq };
        let message = MessageRecord { sent, delivered: Some(delivered), from, to, label };
        self.records.journal.messages.push(message);
    }

    /// A fault strikes; its number among the records.
    pub fn fault(
        &mut self,
        at: SimTime,
        kind: &str,
        label: String,
        targets: Vec<NodeIndex>,
        planned: bool,
    ) -> usize {
        let began = self.stamp(at);
        tracing::info!(micros = at.0, "FAULT {label}");
        self.records.journal.faults.push(FaultRecord {
            kind: kind.to_owned(),
            label,
            targets,
            began,
            healed: None,
            effects: 0,
            planned,
        });
        self.records.journal.faults.len() - 1
    }

    pub fn healed(&mut self, at: SimTime, fault: usize) {
        let instant = self.stamp(at);
        let fault = &mut self.records.journal.faults[fault];
        tracing::info!(micros = at.0, "HEALED {}", fault.label);
        fault.healed.get_or_insert(instant);
    }

    pub fn set_effects(&mut self, fault: usize, effects: u64) {
        self.records.journal.faults[fault].effects = effects;
    }

    /// Why a fault had no effect, for the timeline too.
    pub fn without_effect(&mut self, fault: usize, why: String) {
        let journal = &mut self.records.journal;
        let label = &mut journal.faults[fault].label;
        *label = format!("{label} ({why})");
        journal.without_effect.insert(fault as u32, why);
    }

    /// Records how a fault of the scenario was cut short. The first reason for each fault is kept.
    pub fn shortened(&mut self, fault: usize, how: String) {
        self.records.journal.shortened.entry(fault as u32).or_insert(how);
    }

    pub fn cut_client(&mut self, client: NodeIndex, from: SimTime, until: SimTime) {
        self.records.cut_clients.push(CutClient { client, from, until });
    }

    pub fn acknowledged_appends(&self) -> Acknowledged {
        let mut acknowledged = Vec::new();
        for operation in &self.records.history.operations {
            if let Action::Append(value) = operation.action
                && matches!(operation.outcome, Outcome::Ok(_))
            {
                let value = value as usize;
                acknowledged.resize(acknowledged.len().max(value + 1), false);
                acknowledged[value] = true;
            }
        }
        Acknowledged(acknowledged)
    }

    pub fn topology(&self) -> &firedrill_checkers::record::Topology {
        &self.records.topology
    }

    /// When the last fault began, or the state of a process last changed after a fault.
    pub(super) fn last_disturbance(&self) -> Option<SimTime> {
        let journal = &self.records.journal;
        let began = journal.faults.last()?.began.at;
        Some(journal.life.last().map_or(began, |event| event.instant.at.max(began)))
    }

    pub fn history(&self) -> &History {
        &self.records.history
    }

    pub fn finish(mut self, end: SimTime, healed: SimTime, world: &dyn World) -> Records {
        self.records.end = end;
        self.records.healed = healed;
        let journal = &mut self.records.journal;
        journal.messages_sent = world.messages();
        journal.bytes_sent = world.traffic().map(|traffic| traffic.sent);
        journal.bytes_replicated = world.traffic().map(|traffic| traffic.replicated);
        self.records
    }

    /// What was seen of backups, if there are any.
    pub fn set_backups(&mut self, seen: firedrill_checkers::backup::BackupRecords) {
        self.records.backups = (!seen.catalog.is_empty() || !seen.logs.is_empty()).then_some(seen);
    }

    pub fn set_truth(&mut self, truth: firedrill_checkers::record::GroundTruth) {
        self.records.truth = Some(truth);
    }
}

/// By value: whether its append was acknowledged. Values count up from 1, whatever their key.
pub struct Acknowledged(Vec<bool>);

impl Acknowledged {
    /// How many of them a node holds.
    pub fn held_in(&self, seen: &node::Inspection) -> u64 {
        let values = seen.state.iter().flat_map(|(_, values)| values);
        values.filter(|value| self.0.get(**value as usize) == Some(&true)).count() as u64
    }
}

/// What a client asks.
pub(super) struct Request {
    pub(super) process: u32,
    pub(super) client: NodeIndex,
    pub(super) purpose: Purpose,
    pub(super) key: KeyIndex,
    pub(super) action: Action,
    pub(super) bytes: u32,
}

fn outcome_of(outcome: node::Outcome, key: &mut KeyInfo) -> Outcome {
    match outcome {
        node::Outcome::Done | node::Outcome::Text(_) => Outcome::Ok(Returned::Done),
        node::Outcome::Version(version) => Outcome::Ok(Returned::Version(version)),
        node::Outcome::Value(value) => Outcome::Ok(Returned::Value(value)),
        node::Outcome::List(list) | node::Outcome::Audit { list, .. } => Outcome::Ok(list_of(&list, key)),
        node::Outcome::Mismatch(found) => Outcome::Ok(Returned::Mismatch(found)),
        node::Outcome::Fail(why) => Outcome::Fail(why),
        node::Outcome::Unknown(why) => Outcome::Info(why),
    }
}

/// A list as what it shares with the longest list read before; a longer one becomes the new spine.
fn list_of(list: &[u64], key: &mut KeyInfo) -> Returned {
    // Most reads see the beginning of what was read before, or all of it: those are compared as a whole.
    let common = list.len().min(key.spine.len());
    let shared = if list[..common] == key.spine[..common] {
        common
    } else {
        list.iter().zip(&key.spine).take_while(|(a, b)| a == b).count()
    };
    if shared == key.spine.len() {
        key.spine.extend_from_slice(&list[shared..]);
        return Returned::List { shared: list.len() as u32, tail: Vec::new() };
    }
    Returned::List { shared: shared as u32, tail: list[shared..].to_vec() }
}

fn fact_of(fact: node::Observation, view: &View) -> Fact {
    match fact {
        node::Observation::Role(role) => Fact::Role(role),
        node::Observation::Epoch(epoch) => Fact::Epoch(epoch),
        node::Observation::Writable(writable) => Fact::Writable(writable),
        node::Observation::Mark { mark, about } => {
            Fact::Mark { mark, about: about.and_then(|address| view.node_at(address)) }
        }
        node::Observation::Gauge { name, value } => {
            Fact::Gauge { name: name.to_owned(), value: value as f64 }
        }
        node::Observation::Note(text) => Fact::Note(text),
    }
}

/// The event that a fault can wait for, as scenarios name it.
pub fn event_name(fact: &node::Observation) -> Option<&'static str> {
    Some(match fact {
        node::Observation::Writable(true) => "writable",
        node::Observation::Mark { mark, .. } => match mark {
            node::Mark::Suspected => "suspected",
            node::Mark::Declared => "declared",
            node::Mark::Elected => "elected",
            node::Mark::Fenced => "fenced",
            node::Mark::Promoting => "promoting",
            node::Mark::Promoted => "promoted",
            node::Mark::Writable => "writable",
            node::Mark::Routed => "routed",
            node::Mark::Settled => "settled",
            node::Mark::Aborted => "aborted",
        },
        _ => return None,
    })
}
