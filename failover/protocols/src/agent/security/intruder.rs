//! This simulated process has stolen the certificates of the backup agent and of a client.
//!
//! It attempts what those roles must not do: depose the primary, write to the log, install a state and delete backups.

use crate::agent::backup::{BackupId, Name, SourceMessage, StoreAsk, StoreMessage};
use crate::agent::message::{Message, Order, PeerMessage};
use crate::agent::settings::{AgentConfig, AtPort, BACKUP_PORT, NodeId, RESTORE_PORT};
use crate::agent::wal::{Position, Term};
use crate::agent::{Agent, Job, Kind, Timer};
use crate::contract::*;
use crate::flat::FlatMap;
use alloc::boxed::Box;
use alloc::sync::Arc;

/// A term above all that are in use.
const HIGH: Term = Term(1_000);

/// How often it tries everything.
const EVERY: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub struct Intruder {
    settings: Arc<AgentConfig>,
    /// What is tried on which session.
    attempts: FlatMap<SessionId, Message>,
}

impl Intruder {
    /// One that knows the cluster.
    pub fn new(settings: Arc<AgentConfig>) -> Self {
        Intruder { settings, attempts: FlatMap::new() }
    }

    fn try_everything(&mut self, cx: &mut Cx<'_, Agent>) {
        let append = PeerMessage::Append {
            term: HIGH,
            previous: Position::default(),
            entries: [].into(),
            commit: crate::agent::wal::Lsn(0),
        };
        let verbs = [
            Message::Order(Order::Resign),
            Message::Order(Order::Follow { primary: NodeId(1), term: HIGH }),
            Message::Source(Box::new(SourceMessage::Seed { changes: [].into(), of: Term(1) })),
            Message::Peer(append),
        ];
        for node in self.settings.cluster.nodes() {
            let address = self.settings.cluster.address(node);
            for verb in &verbs {
                let session = cx.open(address.at_port(BACKUP_PORT), Kind::Backup);
                self.attempts.insert(session, verb.clone());
                let session = cx.open(address, Kind::Client);
                self.attempts.insert(session, verb.clone());
            }
        }
        if let Some(store) = self.settings.cluster.store {
            let session = cx.open(store.at_port(RESTORE_PORT), Kind::RestoreRead);
            let ask = StoreAsk::Delete { name: Name::Catalog(BackupId(1)) };
            self.attempts.insert(session, Message::Store(Box::new(StoreMessage::Ask { id: 1, ask })));
        }
        cx.set_timer(Timer::Job(Job::Schedule), EVERY);
    }
}

impl Node<Agent> for Intruder {
    fn start(&mut self, cx: &mut Cx<'_, Agent>, _disk: &DiskImage<Agent>) {
        cx.set_timer(Timer::Job(Job::Schedule), EVERY);
    }

    fn on_open(&mut self, cx: &mut Cx<'_, Agent>, session: SessionId, _opened: Opened<Kind>) {
        if let Some(message) = self.attempts.remove(&session) {
            cx.send(session, message);
        }
    }

    fn on_message(&mut self, _cx: &mut Cx<'_, Agent>, _session: SessionId, _message: Message) {}

    fn on_close(&mut self, _cx: &mut Cx<'_, Agent>, session: SessionId, _why: Closed) {
        self.attempts.remove(&session);
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, Agent>, _timer: Timer) {
        self.try_everything(cx);
    }
}
