//! This crate runs a failover protocol as a real process.
//!
//! Read the modules in this order. Those without a link are in `firedrill-driver`.
//!
//! - `driver` executes a node's effects on sockets, files and clocks.
//! - [`resp`] implements the wire protocol of Redis-like systems. [`cluster_bus`] adds the bus of a cluster, and
//!   [`bolt`] is the protocol of Memgraph's clients.
//! - `disk` defines the record format of a node's files. `memory_disk` and `faulty_disk` are disks for drills.
//! - `tls` authenticates peers, and `certificates` creates the certificates that it reads.
//! - [`process`] combines these into `firedrill node`, which [`config`] configures.
//! - `memgraph` runs the model of Memgraph from that server's own flags.
#![forbid(unsafe_code)]

pub mod bolt;
mod children;
pub mod cluster_bus;
pub mod config;
pub mod memgraph;
pub mod process;
pub mod resp;
