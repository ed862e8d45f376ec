//! This crate implements failover protocols as deterministic state machines with effects.
//!
//! The same code serves real clients over TCP and runs in simulations. It performs no I/O and has no clock or
//! randomness of its own; it requests everything through a context. Read [`contract`] first, which defines that
//! interface. Each system has a folder, which opens with an explanation of how that system fails over. To add a system,
//! add a folder and one line to this file.
#![no_std]
#![forbid(unsafe_code)]
extern crate alloc;

#[macro_use(settings)]
extern crate firedrill_contract as contract;

#[macro_use]
mod quirks;

pub mod agent;
#[cfg(test)]
mod application;
pub mod cluster;
pub mod graph;
pub mod memgraph;
pub mod proxy;
pub mod raft;
pub mod redis;
mod requests;
pub mod sentinel;

use firedrill_contract::{flat, units};
