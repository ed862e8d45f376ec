//! Checks whether a backend can run a scenario. An unsupported scenario is never run in a simplified form.

use crate::{SystemConfig, SystemSettings, Visit};
use firedrill_engine::backends::{Backend, Unsupported};
use firedrill_engine::scenario::faults::{DnsHarm, Fault};
use firedrill_engine::scenario::{DiskMode, Scenario, Span, logs};
use firedrill_simulator::world::Point;

/// The longest scenario that turmoil and tcp accept. A simulated minute takes a second on turmoil, and a minute on tcp.
const LONGEST_ELSEWHERE: Span = Span::secs(3_600);

/// Checks whether a backend can run a scenario. For real programs, it also checks this host and looks for
/// the programs.
pub(crate) fn check_support(backend: Backend, scenario: &Scenario) -> Result<(), Unsupported> {
    let has_no_model = scenario.system.needs_real_programs();
    if has_no_model && !backend.has_programs() {
        return Err(Unsupported::NeedsRealPrograms("it has real programs and no model: add --real"));
    }
    // Docker has a message of its own for every system that it cannot run.
    if !has_no_model && backend != Backend::Docker && has_wire_form(SystemConfig::of(scenario)).is_none() {
        return Err(Unsupported::OwnCode);
    }
    if backend != Backend::Binary && scenario.faults.iter().any(needs_simulated_disks) {
        return Err(Unsupported::NeedsRealPrograms(
            "`only_synced`, `synced_and_names`, `last_write_...`, `first_start` and `new_container` need real programs on simulated disks: use --real",
        ));
    }
    match backend {
        Backend::Binary => super::binary::can_run(scenario).map_err(Unsupported::ProgramsCannotRun),
        Backend::Docker => super::docker::can_run(scenario).map_err(Unsupported::ProgramsCannotRun),
        Backend::Kernel | Backend::Turmoil | Backend::Tcp => check_model(backend, scenario),
    }
}

/// Fails if the scenario needs something that a backend, which is the kernel, turmoil or tcp, lacks.
fn check_model(backend: Backend, scenario: &Scenario) -> Result<(), Unsupported> {
    if let Some(why) = why_real_programs_are_needed(scenario) {
        return Err(Unsupported::NeedsRealPrograms(why));
    }
    if backend == Backend::Kernel {
        return Ok(());
    }
    if let Some(why) = why_kernel_is_needed(backend, scenario) {
        return Err(Unsupported::NeedsKernel(why));
    }
    if backend == Backend::Tcp {
        let what = "the backend tcp checks Firedrill itself, and only `cargo xtask` has it: use --backend docker or --real";
        let tcp = super::tcp().ok_or(Unsupported::NeedsRealPrograms(what))?;
        return (tcp.check_servers)(scenario).map_err(Unsupported::ProgramsCannotRun);
    }
    Ok(())
}

/// Names the first thing in a scenario that a backend, which is turmoil or tcp, lacks.
fn why_kernel_is_needed(backend: Backend, scenario: &Scenario) -> Option<String> {
    let has_fault = |is_meant: fn(&Fault) -> bool| scenario.faults.iter().any(is_meant);
    let why = if scenario.network.link_bandwidth.is_some() {
        "`network.link_bandwidth` needs the backend kernel or binary".to_owned()
    } else if logs::are_read(scenario) {
        "faults and expectations that read the log need the backend kernel or binary".to_owned()
    } else if has_fault(|fault| matches!(fault, Fault::Reset(_))) {
        "the fault `reset` needs the backend kernel or binary".to_owned()
    } else if has_fault(|fault| matches!(fault, Fault::Dns(_))) {
        "names are looked up at once here: the fault `dns` needs the backend kernel or binary".to_owned()
    } else if has_fault(Fault::readdresses) {
        "machines keep their addresses here: `new_address` needs the backend kernel or binary".to_owned()
    } else if scenario.duration > LONGEST_ELSEWHERE {
        format!("{} of simulated time would take hours here", scenario.duration)
    } else if backend == Backend::Tcp
        && let Some(setting) = told_at_start(SystemConfig::of(scenario))
    {
        format!("`{setting}` exists in the simulator only")
    } else if monitors_loopback(SystemConfig::of(scenario)) {
        "`monitors_loopback` exists in the kernel only".to_owned()
    } else if scenario.network.tcp_user_timeout.is_some() {
        "`network.tcp_user_timeout` exists in the kernel only".to_owned()
    } else if scenario.network.tls.is_some() && !cfg!(feature = "tls") {
        "TLS needs the feature `tls` of the crate firedrill".to_owned()
    } else if has_wire_form(SystemConfig::of(scenario)) != Some(true) {
        format!("the system `{}` cannot run on real sockets yet", scenario.system.name())
    } else {
        return None;
    };
    Some(why)
}

/// Names the first thing in a scenario that no model has.
fn why_real_programs_are_needed(scenario: &Scenario) -> Option<&'static str> {
    let has_fault = |is_meant: fn(&Fault) -> bool| scenario.faults.iter().any(is_meant);
    if scenario.disk.mode != DiskMode::Ext4 {
        Some("`disk.mode` needs real programs on simulated disks: add --real")
    } else if scenario.workload.load().staying > 0 {
        Some("`staying` of the workload needs real programs with a built-in client: add --real")
    } else if scenario.network.mtu.is_some() {
        Some("`network.mtu` needs real programs on simulated TCP: add --real")
    } else if has_fault(|fault| matches!(fault, Fault::Dns(dns) if dns.harm == DnsHarm::OwnNameMissing)) {
        Some(
            "`own_name_missing` needs real programs, because models never look up their own names: add --real",
        )
    } else if has_fault(|fault| matches!(fault, Fault::Disk(disk) if disk.fills_in_part())) {
        Some("`path` and `free` of the fault `disk` need real programs on simulated disks: add --real")
    } else if has_fault(|fault| matches!(fault, Fault::Idle(_) | Fault::Failover(_))) {
        Some("the faults `idle` and `failover` need real programs in virtual time: add --real")
    } else if has_fault(|fault| matches!(fault, Fault::Runbook(_) | Fault::Restore(_) | Fault::Upgrade(_))) {
        Some("the faults `runbook`, `restore` and `upgrade` need real programs: add --real")
    } else if has_fault(|fault| matches!(fault, Fault::Damage(_))) {
        Some("the fault `damage` needs real programs on simulated disks: add --real")
    } else if has_fault(|fault| matches!(fault, Fault::DelayThreads(_))) {
        Some(
            "the fault `delay_threads` needs real programs in virtual time, because models have no threads: add --real",
        )
    } else if has_fault(|fault| matches!(fault, Fault::Hang(_))) {
        Some("the fault `hang` needs real programs: add --real, or use `pause`")
    } else if scenario.probe.digest.is_some()
        || has_fault(|fault| matches!(fault, Fault::Command(command) if command.is_for_real_redis()))
    {
        Some("`probe.digest` and commands that begin with `redis:` need real programs: add --real")
    } else if scenario.probe.steady_state.is_some() {
        Some("`probe.steady_state` needs real programs: add --real")
    } else if logs::awaited_points(scenario).any(|point| point != Point::Logged) {
        Some("a fault at a system call needs real programs in virtual time: add --real")
    } else {
        None
    }
}

/// Whether the system's messages can be sent as bytes. Returns `None` for the system `own`.
fn has_wire_form(system: &SystemConfig) -> Option<bool> {
    struct HasWireForm;
    impl Visit for HasWireForm {
        type Out = bool;
        fn visit<T: SystemSettings>(self, system: &T) -> bool {
            system.wire().is_some()
        }
    }
    system.accept(HasWireForm)
}

fn needs_simulated_disks(fault: &Fault) -> bool {
    match fault {
        Fault::Crash(fault) => fault.data.needs_simulated_disks(),
        Fault::HostCrash(fault) => fault.data.needs_simulated_disks(),
        Fault::Terminate(fault) => fault.data.needs_simulated_disks(),
        _ => false,
    }
}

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
