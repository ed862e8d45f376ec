//! This crate defines the terms that protocols announce and checkers read, so that both use the same names.
//!
//! Records on disk hold these names in snake_case. The CamelCase names in older records are still accepted.

mod sort;
mod words;

use serde::{Deserialize, Serialize};
pub use sort::CompactSort;
pub use words::in_words;

/// The options of Redis and its sentinels whose value is a password.
pub const REDIS_PASSWORD_OPTIONS: &[&str] = &[
    "requirepass",
    "masterauth",
    "primaryauth",
    "tls-key-file-pass",
    "tls-client-key-file-pass",
    "sentinel-pass",
    "auth-pass",
];

/// A part of the data with a primary of its own. Systems without shards use shard 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Shard(pub u16);

/// Role of a node for one shard, or within its group of arbiters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Accepts writes, or would if nothing else forbade it.
    #[serde(alias = "Primary")]
    Primary,
    /// Follows a primary.
    #[serde(alias = "Replica")]
    Replica,
    /// Stands for election.
    #[serde(alias = "Candidate")]
    Candidate,
    /// Leads a group of arbiters.
    #[serde(alias = "Leader")]
    Leader,
    /// Follows such a leader.
    #[serde(alias = "Follower")]
    Follower,
    /// Knows that it may not serve: fenced, isolated, draining.
    #[serde(alias = "Fenced")]
    Fenced,
    /// Starting, joining or rejoining: serves nothing yet.
    #[serde(alias = "Joining")]
    Joining,
}

/// The steps of a failover, in their usual order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mark {
    /// One node doubts the primary.
    #[serde(alias = "Suspected")]
    Suspected,
    /// The deciding node or group declared it dead.
    #[serde(alias = "Declared")]
    Declared,
    /// A node won the right to run this failover, or the new primary won its term.
    #[serde(alias = "Elected")]
    Elected,
    /// The old primary is known to be unable to acknowledge: fence acknowledged, lease over, pause confirmed.
    #[serde(alias = "Fenced")]
    Fenced,
    /// The new primary was told, or told itself, to take over.
    #[serde(alias = "Promoting")]
    Promoting,
    /// The promotion is known to have succeeded.
    #[serde(alias = "Promoted")]
    Promoted,
    /// The new primary acknowledges writes from now on. For records of other tools: our own nodes say `Writable(true)`.
    #[serde(alias = "Writable")]
    Writable,
    /// Clients or routers are told of the new primary.
    #[serde(alias = "Routed")]
    Routed,
    /// The configuration settled; the failover is over.
    #[serde(alias = "Settled")]
    Settled,
    /// The failover was given up.
    #[serde(alias = "Aborted")]
    Aborted,
}

/// Name of the gauge with which a client says that it sends a write again whose answer did not come; its value is the operation's number.
pub const SENT_AGAIN: &str = "sent_again";

/// Why an operation failed or stayed unknown, by class, as clients tell them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Failure {
    /// No answer before the deadline.
    #[serde(alias = "Timeout")]
    Timeout,
    /// Connection refused, or no address to connect to.
    #[serde(alias = "Unreachable")]
    Unreachable,
    /// The connection ended while the operation was open.
    #[serde(alias = "Disconnected")]
    Disconnected,
    /// The server said that it is not the primary.
    #[serde(alias = "NotPrimary")]
    NotPrimary,
    /// The server refuses writes for lack of replicas, lease or quorum.
    #[serde(alias = "Unsafe")]
    Unsafe,
    /// The server, or the cluster, is not in service.
    #[serde(alias = "Unavailable")]
    Unavailable,
    /// The client could not find out where to go.
    #[serde(alias = "NoRoute")]
    NoRoute,
    /// A limit or breaker refused it.
    #[serde(alias = "Limited")]
    Limited,
    /// The store's own rules refused it, such as a compare-and-set that did not tell the current value.
    #[serde(alias = "Rejected")]
    Rejected,
    /// Any other error.
    #[serde(alias = "Other")]
    Other,
}
