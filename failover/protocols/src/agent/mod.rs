//! This module models graph agents: a replicated property graph whose primary holds a lease.
//!
//! It includes everything that a published recipe for highly available graph agents calls for: leases, a witness,
//! fencing, backups and a second region.
//!
//! # Roles
//!
//! - Each data [`node`] keeps the graph and a write-ahead log. One is the primary, and the others are replicas.
//! - The [`coordination`] service provides keys, leases and watches on top of Raft, like etcd. Its leader key names the
//!   primary and is tied to the primary's lease.
//! - The health [`operations::monitor`] probes the data nodes.
//! - The [`routing::router`] tells each [`routing::client`] where the primary is.
//! - A power switch, a watchdog and a shared disk are optional means of [`fencing`].
//!
//! # How a failover works
//!
//! 1. **Lose the lease** (`node/leasing.rs`). The primary renews its lease periodically. If renewals fail, it stops
//!    acknowledging writes shortly before the lease can expire (`lease/mod.rs`, `node/gate.rs`).
//! 2. **Free the key** (`coordination/mod.rs`). The coordination service expires the lease and deletes the leader key.
//!    With power fencing, the monitor can delete the key earlier, after the primary was powered off
//!    (`operations/monitor.rs`).
//! 3. **Campaign** (`node/election.rs`). A replica that sees the free key waits for a random time. If it is eligible
//!    under the replication mode, it increments the term and requests a lease and the votes of its peers.
//! 4. **Vote** (`node/election.rs`). A peer refuses if it knows of a primary or has voted for another node in this
//!    term. It also refuses if its own log is ahead, unless the candidate is known to have every acknowledged write.
//!    One refusal ends the attempt. Quorum mode requires the votes of a majority. In the other modes, the candidate
//!    continues when every peer has answered or the time for votes is over.
//! 5. **Take the key** (`node/election.rs`). The candidate writes the leader key in a transaction that succeeds only if
//!    the key is free and the term is new. At most one candidate can therefore win.
//! 6. **Fence** (`node/election.rs`). The winner fences the nodes that may still be serving, by the configured method.
//!    By default, it relies on the old lease having expired. If fencing fails, it abandons the promotion.
//! 7. **Promote** (`node/election.rs`). The winner replays its log and writes the first entry of its term. Once that
//!    entry passes the gate, it serves clients and publishes its address.
//! 8. **Reroute** (`routing/router.rs`, `node/replication.rs`). The routers tell the clients of the new primary. The
//!    replicas connect to it and discard any entries that conflict with its log.
//!
//! [`mod@settings`] can weaken or replace most steps, for example by letting the monitor order promotions. [`anywhere`] is
//! a different kind of cluster without failover, in which every node accepts writes and the copies merge.
//!
//! # Folders
//!
//! | Module | Contents |
//! |---|---|
//! | [`node`], [`wal`] | The data node and its write-ahead log. |
//! | [`lease`] | The arithmetic of leases, the lease rules of real services, and the keeper process. |
//! | [`coordination`] | The coordination service and its client. |
//! | [`fencing`] | The power switch, the watchdog and the shared disk. |
//! | [`routing`] | The router and the client. |
//! | [`operations`] | The health monitor, and rollouts with rollback. |
//! | [`backup`] | Backups, the log archive and restores. |
//! | [`cdc`] | Change data capture. |
//! | [`security`] | The messages that each role may send, and an intruder that tries others. |
//! | [`anywhere`], [`versions`] | The cluster without a primary, and version vectors. |
//! | [`mod@settings`], [`mod@quirks`] | The settings, and the switches for known bugs. |
//!
//! Read [`node::states`] and [`lease`] first, which contain only tables and arithmetic. Then read `node/gate.rs`, the
//! only place where a write may be acknowledged.

pub mod anywhere;
pub mod backup;
pub mod cdc;
pub mod coordination;
pub mod fencing;
pub mod lease;
mod message;
pub mod node;
pub mod operations;
pub mod quirks;
pub mod routing;
pub mod security;
pub mod settings;
pub mod versions;
pub mod wal;

pub use message::{
    Answer, Ask, Body, Changed, CoordinationMessage, DiskMessage, Message, PeerMessage, Refusal, Route,
};
pub use settings::{AgentConfig, NodeId};

use crate::contract::System;
use crate::raft;

#[derive(Clone, Copy, Debug)]
pub enum Agent {}

impl System for Agent {
    const NAME: &'static str = "agent";
    type Message = Message;
    type Kind = Kind;
    type Timer = Timer;
    type Record = Record;

    fn wire_size(message: &Message) -> usize {
        message.wire_size()
    }
}

/// What is spoken on a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// Clients' queries at a data node.
    Client,
    /// A replica follows its primary.
    Replication,
    /// Votes between data nodes.
    Peer,
    /// Heartbeats between data nodes (datagrams).
    Heartbeat,
    /// HTTP health checks.
    Health,
    /// Clients of the coordination service.
    Coordination,
    /// Members of the coordination service.
    Raft,
    /// Clients at a router.
    Route,
    /// Orders to the power switch.
    Fence,
    /// A data process pets the watchdog beside it.
    Watchdog,
    /// A keeper tells the data process beside it to look at its lease.
    Keeper,
    /// Reads and writes of the shared disk.
    Disk,
    /// Data nodes tell each other of writes, where every one of them takes them.
    Gossip,
    /// A backup process at a data node.
    Backup,
    /// A restorer brings a state to a data node.
    Seed,
    /// A backup agent at the object store.
    Store,
    /// Read-only clients of the object store.
    RestoreRead,
}

/// Every timer of every role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A data node renews its lease.
    Renew,
    /// A data node's lease may have run out.
    LeaseDeadline,
    /// A data node may stand for election.
    Stand,
    /// A candidate has waited long enough for votes.
    VoteWindow,
    /// A data node says that it lives.
    Heartbeat,
    /// A replica looks for its primary again.
    Follow,
    /// A fence takes too long.
    FenceLimit,
    /// A synchronous member may be too slow.
    SyncWatch,
    /// A node without log saves its memory.
    Save,
    /// The oldest request to the coordination service may be too old.
    Coordination,
    /// The leader of the coordination service looks for leases that are over.
    Expiry,
    /// A member of the coordination service has had no leader for long.
    NoLeader,
    /// A member of the coordination service passes on the renewals that wait for a leader.
    LateRenewals,
    /// A member of the coordination service tells the leader which sessions it heard of.
    Touched,
    Raft(raft::Timer),
    /// The monitor probes a data node.
    Probe(NodeId),
    /// A probe of the monitor takes too long.
    ProbeLimit(NodeId),
    /// The monitor has waited long enough for the replicas' opinions.
    Confirm,
    /// A router asks again.
    Refresh,
    /// The oldest operation of a client is due.
    Deadline,
    /// A client tries again.
    BackOff,
    /// A client has heard nothing for too long.
    Silence,
    /// The power switch has done a job.
    Power(NodeId),
    /// A data node looks for the shared disk again.
    Disk,
    /// A reset in a slot must have been read by now.
    Poison,
    /// A slot is read.
    Slot,
    /// The slot's watchdog may be due.
    SlotLimit,
    /// A data node has heard no heartbeat of its primary for too long.
    PrimarySilent,
    /// A data node reads the keys that it is not told of.
    Look,
    /// A data node without primary tells a peer what it may lack.
    Gossip(NodeId),
    /// A client looks at a reader that may be silent.
    ReaderSilence,
    /// Of a backup process.
    Job(Job),
}

/// The timers of backup processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Job {
    /// A backup is due.
    Schedule,
    /// A run that broke off begins again.
    Again,
    /// The token bucket has something again.
    Throttle,
    /// The right to write is to be renewed.
    Writer,
    /// The log is to be archived.
    Archive,
    /// A restore is to be drilled.
    Drill,
    /// Decision and machine for a restore are there.
    Prepare,
    /// Answers of the store may be late.
    StoreLook,
    /// Answers of the source may be late.
    SourceLook,
    /// A process that was killed for its memory is started again.
    Restart,
}

/// What the nodes keep on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Record {
    /// A record of a data node's log.
    Wal(wal::WalRecord),
    /// A data node's term and vote.
    Meta {
        /// Highest term it takes part in.
        term: wal::Term,
        /// The candidate it voted for in it.
        voted: Option<NodeId>,
    },
    /// A branch of a log that another primary overruled, kept for the operator.
    Branch(alloc::vec::Vec<wal::Entry>),
    /// A node without log: its whole memory, as the changes that made it.
    Memory(alloc::vec::Vec<wal::Entry>),
    /// A member of the coordination service.
    Raft(raft::Record<coordination::Command, ()>),
    /// A block of the shared disk.
    Block(wal::Entry),
    /// The shared disk's lock, registrations and slots.
    Reservations(fencing::shared_disk::Reservations),
    /// A write of a node where every one takes writes.
    Update(anywhere::Update),
    Store(backup::StoreRecord),
    /// A change that a reader of changes has handed on.
    Handed(wal::Entry),
}
