//! Measures every performance figure that the project promises, and compares it with its target. Each [`Section`] has
//! its own file. Some figures come from child processes.

mod backups;
mod bugs;
mod checkers;
pub(crate) mod command;
mod defects;
mod figure;
mod fuzz;
pub mod fuzz_targets;
mod gossip;
mod histories;
mod library;
mod live;
mod malformed_input;
mod memory;
mod node;
mod programs;
mod reports;
mod speed;
mod tls;

pub use bugs::BugOptions;
pub use defects::DefectOptions;
use figure::Table;
use firedrill_engine::campaign::StoreError;
use firedrill_engine::scenario::{LoadError, Loaded};
use firedrill_reports::result::Campaign;
use std::io::Write;
use std::path::Path;

/// A group of figures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Section {
    /// Simulated seconds per CPU-second: each system under load, judged, and an idle one.
    Speed,
    /// Real programs in virtual time: speed, start, memory and shares of the CPU time, for each system that is installed.
    Programs,
    /// The CPU time of the drills and the search of the Rust library, on a small and a large input.
    Library,
    /// Peak memory of a thousand runs, and of one that lasts a day.
    Memory,
    /// A report over twenty thousand stored runs; a million runs in four parts, merged and reported (5 GB of temporary files).
    Reports,
    /// The cluster bus: speed and memory from 6 to 200 nodes.
    Gossip,
    /// The checkers, beside times of Porcupine that were recorded on another machine.
    Checkers,
    /// A restore drill over a long chain, and a year of nightly backups.
    Backups,
    /// The memory of a node on real sockets, under heavy writes and misbehaving peers.
    Node,
    /// Random, incomplete, oversized and slow input, during which every kind of node must keep serving.
    MalformedInput,
    /// The time that TLS adds to a connection and to a failover.
    Tls,
    /// Mutated input for every parser, none of which may panic.
    Fuzz,
    /// The CPU time of the built-in drills of etcd, Patroni and ZooKeeper.
    Drills,
    /// The CPU time in which `hunt --bugs` finds each known bug, beside that of uniformly random faults.
    Bugs,
    /// The share of weak deployments that the standard drills fail, while they pass the fixed ones.
    Defects,
    /// The CPU time of the drills of `--scenario`, by phase, program and system call.
    Causes,
}

/// An error of the program that runs the benchmarks.
pub type ProgramError = Box<dyn std::error::Error>;

/// Why a benchmark could not be completed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    Scenario(#[from] LoadError),
    #[error("{0}")]
    Store(#[from] StoreError),
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("{0}")]
    BadInput(String),
    #[error("{0}")]
    Program(ProgramError),
}

/// The inputs of the benchmarks.
pub struct Bench<'a> {
    /// The folder of the scenarios that the benchmarks name.
    pub gallery: &'a Path,
    /// The scenarios to measure in place of the usual ones, if any.
    pub scenarios: Vec<Loaded>,
    /// The number of runs of which the median counts.
    pub runs: u64,
    /// Whether the checkers also get histories of ten million operations.
    pub large: bool,
    /// The number of small histories with which each checker is compared to its definition.
    pub proof: u64,
    /// The number of damaged inputs for each parser.
    pub inputs: u64,
    /// Chooses the real programs of a scenario, as the command line asks.
    pub prepare_programs: &'a dyn Fn(&mut Loaded) -> Result<(), ProgramError>,
    /// Reads a stored campaign as `firedrill report` does.
    pub read_campaign: &'a dyn Fn(&Path) -> Result<Campaign, ProgramError>,
}

impl Bench<'_> {
    /// Prints the figures of these sections, and returns whether all of them meet their targets. `other` is another build of the program.
    pub fn measure(
        &self,
        sections: &[Section],
        other: Option<&Path>,
        bugs: &BugOptions,
        defects: &DefectOptions,
        out: impl Write,
    ) -> Result<bool, Error> {
        let table = &mut Table::new(out);
        for section in sections {
            match section {
                Section::Speed => speed::measure(self, table)?,
                Section::Programs => programs::measure(self, other, table)?,
                Section::Drills => programs::measure_drills(other, table)?,
                Section::Bugs => bugs::measure(self, bugs, table)?,
                Section::Defects => defects::measure(defects, other, table)?,
                Section::Causes => programs::causes::measure(self, table)?,
                Section::Library => library::measure(self, table)?,
                Section::Memory => memory::measure(self, table)?,
                Section::Reports => reports::measure(self, table)?,
                Section::Gossip => gossip::measure(self, table)?,
                Section::Checkers => checkers::measure(self, table)?,
                Section::Backups => backups::measure(table)?,
                Section::Node => node::measure(table)?,
                Section::MalformedInput => malformed_input::measure(self, table)?,
                Section::Tls => tls::measure(self, table)?,
                Section::Fuzz => fuzz::measure(self.inputs, table)?,
            }
        }
        Ok(table.close()?)
    }
}
