//! Runs a user's tokio code on simulated machines, with one runtime for each process. Users reach this world through
//! `firedrill::own`, which has the instructions.

mod bound;
mod client;
mod clocks;
mod disk;
mod env;
mod fabric;
pub mod fs;
pub mod isolation;
mod messages;
pub mod net;
mod panics;
mod process;
pub mod signal;
pub mod system;
mod whole_files;
mod world;

pub use client::{Asker, Client};
pub use env::{Env, Files};
pub use {
    client::{Begin, operations},
    env::ended,
    world::{Make, OwnWorld},
};

use firedrill_contract::System;
use std::future::Future;
use std::pin::Pin;

/// The main future of a process.
pub type Program = Pin<Box<dyn Future<Output = ()>>>;

/// What such servers say to each other is bytes on streams of their own: no messages, timers or records of ours.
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
