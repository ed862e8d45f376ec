//! This module models the Redis data node, which Sentinel deployments and clusters share.
//!
//! It follows Redis 7.0 by default. [`version`] lists the other releases of Redis, Valkey and Pika, and how they
//! differ.
//!
//! # How a failover works
//!
//! A data node does not detect a failed primary and elect a new one. Sentinels, the cluster bus or an operator decide,
//! and the data node changes its role. The files in parentheses are in `server/replication/`.
//!
//! 1. **Replicate** (`primary.rs`). The primary sends each write to its replicas and answers the client without waiting
//!    for them. A replication id and a byte offset identify each position in this stream, and a backlog keeps the most
//!    recent part (see [`replication`]).
//! 2. **Lose the link** (`replica.rs`). When the primary fails, each replica keeps its data and offset, and keeps
//!    trying to reconnect.
//! 3. **Promote** (`replica.rs`). One replica receives `SLAVEOF NO ONE` or wins a cluster election. It takes a new
//!    replication id, and remembers the old id and the offset at which the two histories fork.
//! 4. **Repoint** (`replica.rs`). The other replicas are told to follow the new primary. Each sends `PSYNC` with its
//!    replication id and offset.
//! 5. **Resynchronize** (`primary.rs`). If that position is part of the new primary's history and is still in its
//!    backlog, the stream continues from there (a partial resync). Otherwise, the replica receives a full copy.
//! 6. **Demote** (`replica.rs`). The old primary rejoins as a replica in the same way. If it accepted writes after the
//!    fork, a full copy replaces its data, and those writes are lost even though they were acknowledged.
//!
//! The `FAILOVER` command (`failover.rs`) is the planned alternative. Without FORCE it loses no writes, because the
//! primary pauses them until the replica has caught up. Pika replicates differently, as `server/pika/mod.rs` explains.
//!
//! # Folders
//!
//! Each entry imports only from the entries above it.
//!
//! | Module | Contents |
//! |---|---|
//! | [`version`] | The releases and their differences. |
//! | [`wire`] | Typed commands, replies and values, and their form in RESP. |
//! | [`store`] | The key space, and the execution of commands on keys. |
//! | [`commands`] | The names and ACL categories of commands, and the parser for an operator's commands. |
//! | [`auth`] | ACL users, and the login that clients send. |
//! | [`persistence`] | The persistence modes, and the records on disk. |
//! | [`replication`] | Replication ids, offsets, the backlog and the output buffer limit. |
//! | [`config`] | The settings of a data node. |
//! | [`client`] | The parts that Sentinel clients and cluster clients share. |
//! | [`server`] | The data node itself. Every file that extends [`Server`](server::Server) is here. |
//!
//! # Terms
//!
//! The code says primary, replica and epoch. `master`, `slave` and `config epoch` appear only where the wire protocol
//! uses them.

pub mod auth;
pub mod client;
pub mod commands;
pub mod config;
pub mod persistence;
pub mod replication;
pub mod server;
pub mod store;
pub mod version;
pub mod wire;

#[cfg(test)]
mod tests;
