//! Lists the backends, and dispatches runs to them.

use crate::run::{Detail, Outcome};
use crate::scenario::Scenario;

/// Where a scenario is run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Backend {
    /// The built-in models of servers, thousands of times faster than real time.
    #[default]
    Kernel,
    /// The built-in models with their real wire protocols, on the simulated TCP of the turmoil library.
    Turmoil,
    /// Real processes on loopback sockets, in real time.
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

    /// Runs one seed. If real programs cannot be started, the records say why, and the run is inconclusive.
    ///
    /// # Panics
    /// Panics if the backend does not [support](Backend::check_support) the scenario.
    pub fn run(self, scenario: &Scenario, seed: u64, detail: &Detail) -> Outcome {
        match self {
            Backend::Kernel => crate::run::run(scenario, seed, detail),
            Backend::Binary => super::binary::run(scenario, seed, detail),
            Backend::Docker => super::docker::run(scenario, seed, detail),
            Backend::Turmoil => {
                super::turmoil::run(scenario, seed, detail).expect("the caller asked whether it is supported")
            }
            Backend::Tcp => {
                match std::env::current_exe()
                    .and_then(|program| super::tcp::run(scenario, seed, detail, &program))
                {
                    Ok(outcome) => outcome.expect("the caller asked whether it is supported"),
                    Err(error) => super::not_started(error.to_string()),
                }
            }
        }
    }
}
