//! This module models Redis Sentinel, a group of processes that monitors Redis-like data nodes and promotes a replica
//! when the primary fails.
//!
//! It follows Redis 7.0 (`sentinel.c`) and its documentation, "High availability with Redis Sentinel".
//!
//! # Roles
//!
//! A [`DataNode`] is a primary or a replica. A [`Sentinel`] monitors the data nodes. A [`Client`] asks the sentinels
//! for the primary's address. If there are several groups of data nodes, a [`Router`] has one client for each group.
//!
//! # How a failover works
//!
//! The timer in `node/mod.rs` drives the steps, and the files in parentheses are in `node/`. Comments in the code refer
//! to steps 1 to 10 as rules 1 to 10.
//!
//! 1. **Suspect** (`instance.rs`). Each sentinel pings every node over the connections in `link.rs`. If the primary
//!    gives no valid reply for `down-after-milliseconds`, the sentinel marks it as subjectively down (`s_down`).
//! 2. **Declare** (`election.rs`). The sentinel asks the other sentinels whether they agree. When `quorum` sentinels
//!    do, including itself, it marks the primary as objectively down (`o_down`).
//! 3. **Start** (`election.rs`). The sentinel increments its epoch and requests votes. It does not do so if it started
//!    an attempt, or voted for another sentinel, within the last two failover timeouts.
//! 4. **Vote** (`election.rs`). Each sentinel votes once per epoch, for the first candidate that asks. It saves the
//!    epoch of the vote to disk before it replies.
//! 5. **Count** (`election.rs`). A candidate becomes the leader when it has the votes of a majority of all known
//!    sentinels, and at least `quorum` votes.
//! 6. **Select** (`failover.rs`). Among the healthy replicas, the leader picks the one with the lowest priority number,
//!    then the largest replication offset, then the smallest run id. It never picks a replica that has priority 0, or
//!    that lost its link to the primary more than ten `down-after-milliseconds` before the primary was marked as down.
//!    If no replica qualifies, the leader aborts the attempt.
//! 7. **Promote** (`failover.rs`). The leader sends `SLAVEOF NO ONE` to that replica.
//! 8. **Wait** (`failover.rs`). When the replica's `INFO` reports that it is a primary, the leader publishes the new
//!    configuration in its hello messages. The other sentinels adopt it because its epoch is higher (`hello.rs`).
//! 9. **Repoint** (`failover.rs`). The leader tells the other replicas to follow the new primary, `parallel-syncs` at a
//!    time.
//! 10. **Switch** (`failover.rs`). The leader updates its own configuration and lists the old primary as a replica.
//!     When the old primary returns, any sentinel can demote it.
//!
//! A client asks the sentinels again when its connection breaks or its node turns out not to be the primary (see
//! [`client`]).
//!
//! # Guarantees
//!
//! All sentinels eventually adopt the configuration with the highest epoch. Sentinel uses only the commands that an
//! operator could send, and has no lease and no fencing. A primary that is merely unreachable keeps acknowledging
//! writes, and those writes are lost when it is demoted. The scenarios show what else is not guaranteed.
//!
//! # Folders
//!
//! | Module | Contents |
//! |---|---|
//! | [`node`] | The sentinel: monitoring, election, failover, hello messages, commands and scripts. |
//! | [`data_node`] | The monitored server, its start script, and the health checks of proxies. |
//! | [`client`] | Discovery of the primary, connection pools, and the behaviour of client libraries. |
//! | [`operator_commands`] | The parser for an operator's commands. |
//! | [`mod@settings`], [`mod@quirks`] | The settings and saved state, and the switches for known bugs. |
//!
//! Replication between the data nodes is in [`crate::redis`].

pub mod client;
pub mod data_node;
pub mod node;
pub mod operator_commands;
pub mod quirks;
pub mod settings;
#[cfg(test)]
mod tests;

pub use client::Client;
pub use client::pool::Pool;
pub use client::router::Router;
pub use data_node::DataNode;
pub use data_node::health_checks::{check, check_ping};
pub use node::Sentinel;

use crate::contract::System;
use crate::proxy;
use crate::redis;
use crate::redis::server::RedisSystem;
use crate::redis::wire::message::Message;
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// The system: a replicated Redis under sentinels.
#[derive(Clone, Debug)]
pub enum SentinelSystem {}

impl System for SentinelSystem {
    const NAME: &'static str = "sentinel";
    type Message = Message;
    type Kind = Kind;
    type Timer = Timer;
    type Record = Record;
    const CONFIGURATION: &'static [&'static str] = &[redis::persistence::disk::CONFIG];

    #[inline]
    fn wire_size(message: &Message) -> usize {
        message.wire_size()
    }

    fn is_copy(message: &Message) -> bool {
        message.is_copy()
    }
}

impl RedisSystem for SentinelSystem {
    const DATA: Kind = Kind::Data;

    fn record(record: &Record) -> Option<&redis::persistence::disk::Record> {
        match record {
            Record::Data(record) => Some(record),
            Record::Sentinel(_) => None,
        }
    }
}

/// Ports of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// RESP to a data node: clients, sentinels, replicas.
    Data,
    /// RESP to a sentinel.
    Sentinel,
}

/// Timers of all roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A data node's.
    Data(redis::server::Timer),
    /// A data node was told to end.
    Ending,
    /// A sentinel's: everything but replies happens on it.
    Tick,
    /// A client's, of the group with this number.
    Client(u16, client::Timer),
    /// That of a proxy between clients and data nodes.
    Proxy(proxy::Timer),
}

impl From<redis::server::Timer> for Timer {
    fn from(timer: redis::server::Timer) -> Timer {
        Timer::Data(timer)
    }
}

/// What nodes keep on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// A data node's.
    Data(redis::persistence::disk::Record),
    /// A sentinel's configuration file. Boxed, for each effect of a step has room for a record.
    Sentinel(Box<settings::Saved>),
}

impl From<redis::persistence::disk::Record> for Record {
    fn from(record: redis::persistence::disk::Record) -> Record {
        Record::Data(record)
    }
}
