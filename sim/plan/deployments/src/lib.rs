//! Turns a deployment of real programs into what the world of [`firedrill_binary`] runs. No model takes part.
//!
//! There are three kinds: a [`compose`] project, manifests for [`kubernetes`], and a description of installed [`programs`]. Each is a
//! [`RealSystem`]. The first two say nothing about roles, so `first_start` starts them once while `discovery` watches. Each kind gives a
//! `topology`, which is all that the drills need.

pub mod compose;
mod containers;
pub mod derived_times;
mod discovery;
pub mod error;
mod first_start;
pub mod host;
pub mod images;
mod inputs;
pub mod installed;
pub mod kubernetes;
mod log_notes;
pub mod programs;
mod real_programs;
pub mod recovery_check;
pub mod redis_text;
pub mod runtime;
pub mod settings_file;
mod settings_hints;
pub mod size;
mod slots;
pub mod topology;

pub use containers::Containers;
pub use inputs::Inputs;
pub use real_programs::{Findings, RealPrograms};
pub use runtime::keeping_discovery;

use firedrill_checkers::measure::Voters;
use firedrill_contract::units::Span;
use firedrill_contract::{Key, Shard};
use firedrill_simulator::layout::{Client, Network, NoModel};
use firedrill_simulator::world::Layout;

/// A system in which every process is a real program.
pub trait RealSystem {
    /// Returns its machines and processes, with one process for each client.
    fn layout(&self, network: Network, clients: &[Client]) -> Layout<NoModel>;

    /// Returns the reasons for which its settings cannot run.
    fn mistakes(&self) -> Vec<String>;

    /// Returns the shard that owns a key.
    fn shard_of(&self, _: Key) -> Shard {
        Shard(0)
    }

    /// Returns the kind of node that votes on failovers, if its log shows their steps.
    fn voters(&self) -> Option<Voters> {
        None
    }

    /// Whether a fault may give its nodes another address.
    fn follows_addresses(&self) -> bool {
        false
    }

    /// Returns the time that it needs before the load may begin.
    fn warmup(&self) -> Span {
        Span::secs(1)
    }

    /// Returns the time that replication needs after the last write.
    fn quiesce(&self) -> Span;
}
