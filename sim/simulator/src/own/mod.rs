//! Runs a user's tokio code on simulated machines, with one runtime for each process. Users reach this world through
//! `firedrill::own`, which has the instructions.

pub mod assertions;
mod board;
mod bound;
mod client;
mod clocks;
mod current;
mod disk;
mod env;
mod fabric;
mod files;
pub mod fs;
mod invariants;
pub mod isolation;
mod logs;
mod messages;
pub mod net;
mod panics;
mod points;
mod process;
pub mod signal;
pub mod system;
mod tasks;
mod threads;
mod tokio_seed;
mod whole_files;
mod world;

pub use client::{Asker, Begin, Client, operations};
pub use env::{Env, Files, ended};
pub use invariants::{Holds, Invariant, Nodes};
pub use points::{ReachedPoint, point};
pub use world::{Code, OwnThreads, OwnWorld, Setting};

use firedrill_contract::System;
use std::future::Future;
use std::pin::Pin;

/// The resolution of time in microseconds, which is that of tokio's timers.
const TICK: u64 = 1_000;

/// The main future of a process.
pub type Program = Pin<Box<dyn Future<Output = ()>>>;

/// Such servers exchange bytes on their own streams, and use none of our messages, timers or records.
#[derive(Clone)]
pub struct OwnCode;

impl System for OwnCode {
    const NAME: &'static str = "own";
    type Message = ();
    type Kind = ();
    type Timer = ();
    type Record = ();

    fn wire_size((): &()) -> usize {
        0
    }
}
