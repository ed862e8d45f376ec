//! This crate defines the contract between failover code and its runner, which is a production driver or a simulator.
//!
//! A [`System`] names the types that its nodes share. A [`Node`] implements one role, such as a data node, a sentinel
//! or a client. The runner calls one handler at a time. The handler updates the node's state and requests [`Effect`]s
//! through its [`Cx`]. The runner executes all of them in order before it calls the next handler. Each such *step* is
//! therefore atomic, and the code that sends a message sits next to the rule that causes it.
//!
//! **Sessions.** Peers communicate over sessions, which are ordered byte streams (TCP connections). Each session has a
//! kind, which is the wire protocol of its port. Replies are matched to requests by their order. [`Cx::open`] starts to
//! connect, and the result arrives in [`Node::on_open`] or [`Node::on_close`]. The runner never reconnects, because
//! that decision is part of the failover code.
//!
//! A network partition causes only silence, whereas a dead process causes refused or reset connections. Messages queued
//! before a close are still sent, and there are no half-closed sessions. `on_close` is not called for a session that
//! the node closed itself, because that would re-enter the node in the middle of a step. Datagrams ([`Cx::cast`]) may
//! be lost, duplicated or reordered.
//!
//! **Messages.** A message is one exchange of the real protocol, with only the fields that it has on the wire. The
//! driver's codec tracks which command each reply answers, so the number of replies must follow from the message.
//!
//! **Durability.** A node appends records to named files or replaces their content. [`Cx::sync`] returns a token, and
//! effects that must wait until the data is durable are queued with `after(token)`. [`Cx::persist`] combines these
//! calls for votes and terms. The node keeps working during a slow sync unless it calls [`Cx::await_sync`], and a
//! failed sync is reported as an event. A process crash preserves everything that was written and sent. A host crash
//! preserves what was synced, and possibly part of the rest.
//!
//! **Child processes.** [`Cx::run`] starts a program on the node's host, as a sentinel does with its scripts. The exit
//! code arrives as an event.
//!
//! **Clocks.** [`Cx::now`] reads the node's monotonic clock, which timers use. It drifts, and stops while a virtual
//! machine is suspended. [`Cx::wall`] reads the node's wall clock, which can be offset and can jump. Neither shows the
//! true time, which no protocol can read.
//!
//! **Randomness.** [`Cx::random`] is the only source of randomness. Each node gets a separate ChaCha8 stream for each
//! incarnation, that is, for each start of its process.

#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;

mod context;
mod disk;
mod effect;
#[allow(missing_docs, reason = "its methods are those of the standard maps")]
pub mod flat;
mod observe;
mod operation;
mod random;
mod settings;
pub mod terms;
mod time;
#[allow(missing_docs, reason = "its small functions are explained by their types")]
pub mod units;

pub use crate::terms::{Failure, Mark, Role, Shard};
pub use context::{After, Cx, LookedUp, Surroundings};
pub use disk::{DiskError, DiskImage};
pub use effect::{ChildId, Effect, Ended, Endpoint, Orchestration, RequestId, SessionId, Token};
pub use observe::Observation;
pub use operation::{Key, Op, Outcome, Value};
pub use rand_chacha::ChaCha8Rng;
pub use random::{Random, stream};
pub use time::{LocalTime, WallTime};

pub use core::net::{Ipv4Addr, SocketAddrV4};
pub use core::time::Duration;

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;
use core::hash::Hash;

/// The types that all roles of one system share.
pub trait System: Sized + 'static {
    /// The name of the system in scenario files.
    const NAME: &'static str;
    /// One message of the real protocol. `Hash` feeds the trace, and `Debug` gives its text in timelines.
    type Message: Clone + Debug + Hash + 'static;
    /// The wire protocol of a session, which depends on the port that was connected to.
    type Kind: Copy + Ord + Debug + Hash + 'static;
    /// The name of a timer. Setting a timer again reschedules it.
    type Timer: Copy + Ord + Debug + Hash + 'static;
    /// A value that nodes store on disk. Each record holds one value.
    type Record: Clone + Debug + Hash + serde::Serialize + serde::de::DeserializeOwned + 'static;

    /// The files that hold a node's role and survive the loss of its data volume, because start scripts write them
    /// again.
    const CONFIGURATION: &'static [&'static str] = &[];

    /// Returns the size of the message on the wire in bytes, including framing. Bandwidth and queue limits use this
    /// size.
    fn wire_size(message: &Self::Message) -> usize;

    /// Returns whether the message is part of a replica's catch-up, which is a copy of the node's data or of everything
    /// that the replica missed. Together, such messages may exceed the usual limit of a peer's send queue.
    fn is_copy(message: &Self::Message) -> bool {
        let _ = message;
        false
    }

    /// Returns the `TCP_USER_TIMEOUT` that servers set on outgoing sessions of this kind, or `None` if they set none.
    /// The session ends when sent data stays unacknowledged for this long.
    fn user_timeout(kind: Self::Kind) -> Option<Duration> {
        let _ = kind;
        None
    }
}

/// Which side opened a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opened<K> {
    /// This node opened it with [`Cx::open`].
    Dialled,
    /// A peer connected to one of this node's ports.
    Accepted {
        /// The wire protocol of that port.
        kind: K,
        /// The peer's address. The port is ephemeral, so only the host identifies the peer.
        from: SocketAddrV4,
    },
}

/// Why a session ended or could not be opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Closed {
    /// No process listens on that port.
    Refused,
    /// The host name does not resolve in this node's zone.
    Unresolved,
    /// The peer is gone, and its host reset the connection.
    Reset,
    /// The peer closed the session, or its process ended.
    Eof,
    /// The network timed out after a very long silence. Protocols have shorter timeouts of their own.
    Timeout,
}

/// A signal that an operator or orchestrator sends to a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Signal {
    /// SIGTERM asks for a clean shutdown. The node finishes it by calling [`Cx::exit`].
    Terminate,
}

/// The event handlers of a process that plays one role in a system.
///
/// Each start of a process creates a new node; what survived on its disk is passed to [`Node::start`].
/// Handlers return nothing and cannot fail. Every failure of a peer, a disk or the network is an input that the node
/// must handle.
pub trait Node<S: System> {
    /// Called before [`Node::start`] if the machine's address differs from the one that the node was created for.
    fn readdressed(&mut self, ip: Ipv4Addr) {
        let _ = ip;
    }

    /// Called after [`Node::readdressed`] if the machine got that address since the process last ran.
    fn replaced(&mut self) {}

    /// Called when the process starts. `disk` holds the files that survived earlier runs, and is empty at the first
    /// start.
    fn start(&mut self, cx: &mut Cx<'_, S>, disk: &DiskImage<S>);

    /// Called when a session is established, whether this node or a peer opened it.
    fn on_open(&mut self, cx: &mut Cx<'_, S>, session: SessionId, opened: Opened<S::Kind>);

    /// Called for each message of an open session, in the order in which the messages were sent.
    fn on_message(&mut self, cx: &mut Cx<'_, S>, session: SessionId, message: S::Message);

    /// Called when a session ends or cannot be opened. It is not called for sessions that this node closed itself.
    fn on_close(&mut self, cx: &mut Cx<'_, S>, session: SessionId, why: Closed);

    /// Called when a timer fires. After a pause of the process, the call may be late.
    fn on_timer(&mut self, cx: &mut Cx<'_, S>, timer: S::Timer);

    /// Called when a sync has finished. On success, the effects queued with `after(token)` were executed just before
    /// this call. On failure, they are dropped. Most nodes only need to handle failures.
    fn on_synced(&mut self, cx: &mut Cx<'_, S>, token: Token, result: Result<(), DiskError>) {
        let _ = (cx, token, result);
    }

    /// Called when a datagram arrives.
    fn on_datagram(&mut self, cx: &mut Cx<'_, S>, from: SocketAddrV4, message: S::Message) {
        let _ = (cx, from, message);
    }

    /// Called when the workload gives this client an operation. The client must answer exactly once with
    /// [`Cx::complete`], at the latest when `deadline` has passed. Only client roles receive operations.
    fn on_request(&mut self, cx: &mut Cx<'_, S>, request: RequestId, op: Op, deadline: Duration) {
        let _ = (op, deadline);
        cx.complete(request, Outcome::Fail(Failure::Rejected), None);
    }

    /// Called when the process receives a signal. The default implementation exits at once.
    fn on_signal(&mut self, cx: &mut Cx<'_, S>, signal: Signal) {
        let Signal::Terminate = signal;
        cx.exit();
    }

    /// Called when a child process of this node has ended.
    fn on_child_ended(&mut self, cx: &mut Cx<'_, S>, child: ChildId, ended: Ended) {
        let _ = (cx, child, ended);
    }

    /// Returns the evidence that the backup checks need: the logs of a data node, or the catalog and restores of a
    /// store. Like [`Node::inspect`], it is only for ground truth.
    fn exhibits(&self) -> Vec<BackupEvidence> {
        Vec::new()
    }

    /// Returns the node's data, with one entry for each shard that it stores. Clients and arbiters return nothing.
    ///
    /// This is ground truth for the checks. Protocol code must not base decisions on it.
    fn inspect(&self) -> Vec<Inspection> {
        Vec::new()
    }

    /// Returns the work that this node has started but not finished, for the report at the end of a run. Protocol code
    /// must not base decisions on it.
    fn unfinished(&self) -> Vec<Unfinished> {
        Vec::new()
    }
}

/// A description of work that is not finished when a run ends, such as `34 slots left to move`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unfinished {
    /// The work is still in progress.
    UnderWay(String),
    /// The node abandoned the work.
    GivenUp(String),
}

/// The state of a data node, which a simulator reads at the end of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Inspection {
    /// The shard that the data belongs to.
    pub shard: Shard,
    /// The node's role in that shard.
    pub role: Role,
    /// The epoch that the node acts under.
    pub epoch: u64,
    /// Each key with its elements in order. A register is a list with one element.
    pub state: Vec<(Key, Vec<Value>)>,
}

/// Evidence that a simulator collects to check backups.
///
/// Positions count the entries of a log from 1. A position and the term of its entry together identify one history.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub enum BackupEvidence {
    /// A log that a data node has, or had until it was truncated. It lists the term and operation of each entry, from
    /// the first one on. Entries that change no key have no operation.
    Log(Vec<(u64, Option<Op>)>),
    /// A catalog entry.
    Backup(CatalogEvidence),
    /// A piece of archived log.
    Piece {
        /// The term that the piece is stored under.
        term: u64,
        /// The position before its first entry.
        after: u64,
        /// The position of its last entry.
        last: u64,
    },
    /// The result of a restore.
    Restore(RestoreEvidence),
}

/// A catalog entry, as the backup checks see it.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct CatalogEvidence {
    /// The id of the backup.
    pub id: u32,
    /// The backup that this one is based on.
    pub parent: Option<u32>,
    /// The term of the log entry at `stop`.
    pub term: u64,
    /// The log position at which the copy began.
    pub start: u64,
    /// The log position that a restore of this backup must reach.
    pub stop: u64,
    /// The number of bytes that the backup stored.
    pub bytes: u64,
    /// The store's event count when the last byte became durable, or `None` if it never did.
    pub durable_at: Option<u64>,
    /// The store's event count when the backup was added to the catalog.
    pub listed_at: u64,
}

/// A restore, as the backup checks see it.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct RestoreEvidence {
    /// The id of the backup that was restored.
    pub backup: u32,
    /// The term of the log entry at `target`.
    pub term: u64,
    /// The log position to restore to.
    pub target: u64,
    /// The number of the restore order, as the restorer announced it. It is 0 for a restore made by the check itself.
    pub order: u32,
    /// The restored state, or `None` if the restore was refused.
    pub state: Option<Vec<(Key, Vec<Value>)>>,
    /// The reason why the restore was refused.
    pub why: alloc::string::String,
}
