//! Lists the backends, and dispatches runs to them.

use crate::run::{Detail, Injected, Outcome};
use crate::scenario::{Scenario, Span};
use firedrill_simulator::view::View;
use firedrill_simulator::world::programs::{DurableStep, Reuse};
use std::time::Duration;

/// Where a scenario is run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Backend {
    /// The built-in models of servers, thousands of times faster than real time.
    #[default]
    Kernel,
    /// The built-in models with their real wire protocols, on the simulated TCP of the turmoil library.
    Turmoil,
    /// The models on loopback sockets, in real time. It checks the simulation itself, and only `cargo xtask` has it.
    #[cfg_attr(feature = "cli", value(hide = true))]
    Tcp,
    /// Real, unmodified programs in virtual time, repeatable by seed.
    Binary,
    /// The containers of a Compose file on this machine's Docker engine, in real time.
    Docker,
}

impl Backend {
    /// Its name in results.
    pub fn name(self) -> &'static str {
        match self {
            Backend::Kernel => "kernel",
            Backend::Turmoil => "turmoil",
            Backend::Tcp => "tcp",
            Backend::Binary => "binary",
            Backend::Docker => "docker",
        }
    }

    /// Whether a seed always reproduces its run.
    pub fn repeats(self) -> bool {
        match self {
            Backend::Kernel | Backend::Turmoil | Backend::Binary => true,
            Backend::Tcp | Backend::Docker => false,
        }
    }

    /// Whether it runs the user's own programs, and records their logs.
    pub fn has_programs(self) -> bool {
        matches!(self, Backend::Binary | Backend::Docker)
    }

    /// Checks whether this backend can run a scenario. For real programs, it also checks this host and looks for the programs.
    ///
    /// # Errors
    /// An unsupported scenario is never run in a simplified form.
    pub fn check_support(self, scenario: &Scenario) -> Result<(), Unsupported> {
        scenario.system.check_support(self, scenario)
    }

    /// Runs one seed. If real programs cannot be started, the records say why, and the run is inconclusive.
    ///
    /// # Panics
    /// Panics if the backend does not [support](Backend::check_support) the scenario.
    pub fn run(self, scenario: &Scenario, seed: u64, detail: &Detail) -> Outcome {
        self.run_with(scenario, seed, detail, RunOptions::default()).outcome
    }

    /// Runs one seed in a certain way, and also returns what only tools need.
    pub fn run_with(
        self,
        scenario: &Scenario,
        seed: u64,
        detail: &Detail,
        options: RunOptions,
    ) -> FinishedRun {
        match self {
            Backend::Kernel => FinishedRun::of(crate::run::run(scenario, seed, detail)),
            other => scenario.system.run(other, scenario, seed, detail, options),
        }
    }
}

/// How real programs run. The other backends have no snapshots, and ignore this.
#[derive(Clone, Copy, Default)]
pub struct RunOptions {
    /// Whether the run neither uses nor leaves a snapshot.
    pub from_beginning: bool,
    /// Whether the start gets a snapshot even if no other run is likely to use it.
    pub keeps_any_start: bool,
    /// The moment at which the run ends early.
    pub until: Option<Span>,
    pub ends_at_first_fault: bool,
    pub reuse: Reuse,
}

/// A run, with the facts that only real programs in virtual time have.
pub struct FinishedRun {
    pub outcome: Outcome,
    pub cost: Cost,
    /// The faults that began.
    pub injected: Vec<Injected>,
    /// The calls of the programs to their disks, if the run records notes.
    pub durable_steps: Vec<DurableStep>,
    /// The roles and machines at the first fault, if the run has ended there.
    pub view: Option<View>,
}

impl FinishedRun {
    pub fn of(outcome: Outcome) -> FinishedRun {
        FinishedRun {
            outcome,
            cost: Cost::default(),
            injected: Vec::new(),
            durable_steps: Vec::new(),
            view: None,
        }
    }
}

/// The cost of a run beyond the CPU time of the calling thread. It differs between repetitions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cost {
    /// The CPU time of the programs.
    pub programs_cpu: Duration,
    /// The memory of the programs when the run ended, in bytes, if it was asked for.
    pub programs_memory: u64,
    /// How often a thread stopped for the supervisor.
    pub stops: u64,
    /// How many system calls took the fast path.
    pub fast_calls: u64,
    /// The CPU time of the supervisor, if that was another thread.
    pub supervisor_cpu: Duration,
    /// The parts of `programs_cpu` in the servers' own code, and in that of client programs.
    pub servers_user: Duration,
    pub clients_user: Duration,
    /// Whether an earlier run had started the servers.
    pub is_from_snapshot: bool,
    /// The memory of the snapshots of the run's start, in bytes.
    pub snapshots_memory: u64,
}

/// The reason why a backend cannot run a scenario, as a message for the user.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unsupported {
    #[error("the system `own` runs only from a test in your crate: see `firedrill manual own-servers`")]
    OwnCode,
    /// The scenario uses something that only real programs in virtual time have.
    #[error("{0}")]
    NeedsRealPrograms(&'static str),
    /// The scenario uses something that turmoil and tcp lack.
    #[error("{0}")]
    NeedsKernel(String),
    /// The backend has checked the scenario's programs and this machine, and refuses them.
    #[error("{0}")]
    ProgramsCannotRun(String),
}
