//! Lists the backends, checks whether a backend can run a scenario, and dispatches runs to it.

use crate::faults::{DnsHarm, Fault};
use crate::run::{Detail, Outcome};
use crate::scenario::logs;
use crate::scenario::{Scenario, Span};
use crate::systems::{SystemConfig, SystemUnderTest, Visit};
use crate::world::Point;

/// The longest scenario that turmoil and tcp accept. A simulated minute takes a second on turmoil, and a minute on tcp.
const LONGEST_ELSEWHERE: Span = Span::secs(3_600);

/// Returns the name of the setting, if there is one, that overrides which primary a restarted data node follows.
fn told_at_start(system: &SystemConfig) -> Option<&'static str> {
    let SystemConfig::Sentinel(config) = system else { return None };
    let script = config.data.start_script.map(|_| "start_script");
    script.or_else(|| config.data.restarts_following_itself.then_some("restarts_following_itself"))
}

/// Returns whether the scenario sets `monitors_loopback`. Turmoil and tcp cannot run it, because their machines have no
/// loopback addresses of their own.
fn monitors_loopback(system: &SystemConfig) -> bool {
    matches!(system, SystemConfig::Sentinel(config) if config.monitors_loopback)
}

/// Where a scenario is run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Backend {
    /// The event loop: exact to the microsecond, thousands of times real time.
    #[default]
    Kernel,
    /// The production driver over turmoil's simulated TCP.
    Turmoil,
    /// Real processes on loopback sockets, in real time.
    Tcp,
    /// Real, unmodified programs in virtual time, repeatable by seed.
    Binary,
    /// The containers of a Compose file on this machine's Docker engine, in real time.
    Docker,
}

fn needs_simulated_disks(fault: &Fault) -> bool {
    match fault {
        Fault::Crash(it) => it.data.needs_simulated_disks(),
        Fault::HostCrash(it) => it.data.needs_simulated_disks(),
        Fault::Terminate(it) => it.data.needs_simulated_disks(),
        _ => false,
    }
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
    #[doc(hidden)]
    pub fn has_programs(self) -> bool {
        matches!(self, Backend::Binary | Backend::Docker)
    }

    /// Checks whether this backend can run a scenario.
    ///
    /// # Errors
    /// Returns the reason as a message for the user. An unsupported scenario is never run in a simplified form.
    pub fn supports(self, scenario: &Scenario) -> Result<(), String> {
        struct HasWire;
        impl Visit for HasWire {
            type Out = bool;
            fn visit<T: SystemUnderTest>(self, system: &T) -> bool {
                system.wire().is_some()
            }
        }
        let hides_own_name =
            |fault: &Fault| matches!(fault, Fault::Dns(dns) if dns.harm == DnsHarm::OwnNameMissing);
        if scenario.system.needs_real_programs() && self != Backend::Docker {
            let no_model = || "it has real programs and no model: add --real".to_owned();
            return if self == Backend::Binary { super::binary::can_run(scenario) } else { Err(no_model()) };
        }
        let Some(has_wire) = scenario.system.accept(HasWire).or((self == Backend::Docker).then_some(false))
        else {
            return Err(
                "own code is drilled from a test of its crate: see `firedrill manual own-servers`".to_owned()
            );
        };
        match self {
            Backend::Binary => super::binary::can_run(scenario),
            _ if scenario.faults.iter().any(needs_simulated_disks) => {
                Err("`only_synced`, `synced_and_names` and `first_start` need real programs on simulated disks: use --real".to_owned())
            }
            Backend::Docker => super::docker::can_run(scenario),
            _ if scenario.disk.mode != crate::scenario::DiskMode::Ext4 => {
                Err("`disk.mode` needs real programs on simulated disks: add --real".to_owned())
            }
            _ if scenario.network.mtu.is_some() => {
                Err("`network.mtu` needs real programs on simulated TCP: add --real".to_owned())
            }
            _ if scenario.faults.iter().any(hides_own_name) => {
                Err("`own_name_missing` needs real programs, because models never look up their own names: add --real"
                    .to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::DiskSpace(_))) => {
                Err("`path` and `free` of the fault `disk` need real programs on simulated disks: add --real".to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::Idle(_) | Fault::Failover(_))) => {
                Err("the faults `idle` and `failover` need real programs in virtual time: add --real".to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::Runbook(_) | Fault::Restore(_) | Fault::Upgrade(_))) => {
                Err("the faults `runbook`, `restore` and `upgrade` need real programs: add --real".to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::Damage(_))) => {
                Err("the fault `damage` needs real programs on simulated disks: add --real".to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::Hang(_))) => {
                Err("the fault `hang` needs real programs: add --real, or use `pause`".to_owned())
            }
            _ if scenario.probe.digest.is_some()
                || scenario.faults.iter().any(|fault| matches!(fault, Fault::Command(it) if it.is_for_real_redis())) =>
            {
                Err("`probe.digest` and commands that begin with `redis:` need real programs: add --real".to_owned())
            }
            _ if logs::awaited_points(scenario).any(|point| point != Point::Logged) => {
                Err("a fault at a system call needs real programs in virtual time: add --real".to_owned())
            }
            Backend::Kernel => Ok(()),
            _ if scenario.network.link_bandwidth.is_some() => {
                Err("`network.link_bandwidth` needs the backend kernel or binary".to_owned())
            }
            _ if logs::are_read(scenario) => {
                Err("faults and expectations that read the log need the backend kernel or binary".to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::Reset(_))) => {
                Err("the fault `reset` needs the backend kernel or binary".to_owned())
            }
            _ if scenario.faults.iter().any(|fault| matches!(fault, Fault::Dns(_))) => {
                Err("names are looked up at once here: the fault `dns` needs the backend kernel or binary"
                    .to_owned())
            }
            _ if scenario.faults.iter().any(Fault::readdresses) => {
                Err("machines keep their addresses here: `new_address` needs the backend kernel or binary"
                    .to_owned())
            }
            _ if scenario.duration > LONGEST_ELSEWHERE => {
                Err(format!("{} of simulated time would take hours here", scenario.duration))
            }
            Backend::Tcp if told_at_start(&scenario.system).is_some() => {
                let setting = told_at_start(&scenario.system).unwrap_or_default();
                Err(format!("`{setting}` exists in the simulator only"))
            }
            _ if monitors_loopback(&scenario.system) => {
                Err("`monitors_loopback` exists in the kernel only".to_owned())
            }
            _ if scenario.network.tcp_user_timeout.is_some() => {
                Err("`network.tcp_user_timeout` exists in the kernel only".to_owned())
            }
            _ if scenario.network.tls.is_some() && !cfg!(feature = "tls") => {
                Err("TLS needs the feature `tls` of the crate firedrill".to_owned())
            }
            Backend::Turmoil | Backend::Tcp if has_wire => {
                // `servers` starts the real program to ask for its version, so it must not be called for turmoil.
                let servers = if self == Backend::Tcp { scenario.system.servers() } else { None };
                servers.map_or(Ok(()), |servers| super::tcp::can_run(scenario, &servers))
            }
            Backend::Turmoil | Backend::Tcp => {
                Err(format!("the system `{}` has no wire form yet", scenario.system.name()))
            }
        }
    }

    /// Runs one seed. If real programs cannot be started, the records say why, and the run is inconclusive.
    ///
    /// # Panics
    /// Panics if the backend does not [support](Backend::supports) the scenario.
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
