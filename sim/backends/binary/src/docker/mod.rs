//! Runs a copy of a Compose project on the local Docker engine, in real time.
//!
//! The real Compose reads the user's files (`compose`), and `harmless` rewrites the result so that it reaches nothing outside its own
//! networks. `project` starts that copy, and `leftovers` removes it. During a run, `events` follows the containers, `members` strikes
//! them, and `engine` connects both with the world. Every connection of a client begins in an `agent`, which is a container in the
//! project's networks. So this process speaks only with the engine's socket (`api`).
//!
//! This crate is a part of `firedrill-engine` and has no stable interface of its own.

#![forbid(unsafe_code)]
#![expect(clippy::disallowed_methods, reason = "Docker runs in real time")]

mod agent;
mod api;
mod compose;
mod copies;
mod engine;
mod error;
mod events;
mod harmless;
mod leftovers;
mod members;
mod project;

pub use agent::serve as serve_as_agent;
pub use engine::Engine;
pub use error::StartError;
pub use project::{check, is_busy, start};

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The subcommand with which [`Request::program`] becomes an agent.
pub const AGENT_COMMAND: &str = "docker-agent";

/// An error is a sentence without its full stop.
type Result<T, E = String> = std::result::Result<T, E>;

/// A project as the drills know it.
#[derive(Clone, Default)]
pub struct Request {
    pub files: Vec<String>,
    pub env_files: Vec<String>,
    pub profiles: Vec<String>,
    /// The variables that Compose gets in addition to those of the shell.
    pub variables: BTreeMap<String, String>,
    /// The containers in the order of their nodes. Other services are left out.
    pub containers: Vec<Container>,
    /// The number of clients, whose nodes follow those of the containers.
    pub clients: usize,
    /// The program `firedrill`.
    pub program: PathBuf,
}

#[derive(Clone, Default)]
pub struct Container {
    pub node: String,
    pub service: String,
    pub image: String,
    /// Its processes in a simulated start. Real ones overwrite their arguments with a title, so `/proc` would not show these.
    pub processes: Vec<crate::Running>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
