//! Decides whether real servers can run a scenario in real time, and what they need for it.

use crate::tcp::check_private_hosts;
use firedrill_contract::System;
use firedrill_engine::scenario::Scenario;
use firedrill_engine::scenario::faults::Fault;
use firedrill_protocols::redis::persistence::Persistence;
use firedrill_simulator::world::Layout;
use firedrill_systems::RealTimeServers;
use std::path::Path;

/// Whether real servers can run a scenario; if not, why and what to do.
pub(super) fn can_run(scenario: &Scenario, servers: &RealTimeServers) -> Result<(), String> {
    let Some(program) = servers.program.split_whitespace().next() else {
        return Err("`run` names no program: write it like `redis-server`".to_owned());
    };
    if !is_installed(program) {
        return Err(format!("there is no program `{program}`: install it, or name its file"));
    }
    if !servers.only_modelled.is_empty() {
        let settings = servers.only_modelled.join("`, `");
        return Err(format!(
            "`{program}` is not started with `{settings}`: leave that out, or run our model"
        ));
    }
    if servers.named
        && let Err(reason) = check_private_hosts()
    {
        return Err(format!(
            "real servers look names up in a private `/etc/hosts`, which this machine refuses ({reason}): leave \
             `resolve-hostnames` out, or run our model"
        ));
    }
    if scenario.network.tls.is_some() {
        return Err("real servers are started without TLS: leave `network.tls` out".to_owned());
    }
    match scenario.faults.iter().find_map(|fault| needs_a_model(fault, servers.persistence)) {
        Some(Refusal { fault, why, instead }) => Err(format!(
            "{fault} cannot be applied to real servers: {why}. {instead}, or run our nodes, without `run`"
        )),
        None => Ok(()),
    }
}

/// A fault that neither signals nor links can make.
struct Refusal {
    fault: String,
    why: &'static str,
    /// What to write in its place.
    instead: &'static str,
}

fn needs_a_model(fault: &Fault, persistence: Persistence) -> Option<Refusal> {
    let refuse = |fault: String, why, instead| Some(Refusal { fault, why, instead });
    let whole = || format!("the fault `{}`", fault.kind());
    match fault {
        // The model says how long these take; real servers get programs and keys.
        Fault::Command(command)
            if ["eval ", "del ", "debug "]
                .iter()
                .any(|word| command.words.to_ascii_lowercase().starts_with(word)) =>
        {
            let why = "it only says how long a server is busy";
            refuse(
                format!("the command `{}`", command.words),
                why,
                "Use `pause` to stop the server for that time",
            )
        }
        Fault::Crash(_) | Fault::Terminate(_) | Fault::Command(_) | Fault::Cut(_) | Fault::Slow(_) => None,
        Fault::Pause(pause) if pause.hold_outputs => {
            let why = "what they decide cannot be seen before they send it";
            refuse("`hold_outputs` of the fault `pause`".to_owned(), why, "Leave it out")
        }
        Fault::Pause(_) => None,
        Fault::HostCrash(_) if persistence == Persistence::LogEverySecond => {
            let why = "this machine keeps running, and stores what was not synced";
            let fault = "the fault `host_crash` with a log that is synced each second".to_owned();
            refuse(fault, why, "Set `persistence` to `log_always`")
        }
        Fault::HostCrash(_) => None,
        Fault::Suspend(_) => refuse(whole(), "the clocks of a stopped process keep running", "Use `pause`"),
        Fault::Clock(_) => {
            let why = "all processes of this machine have the same clocks";
            refuse(whole(), why, "Leave it out")
        }
        Fault::Disk(_) => {
            let why = "all processes of this machine have the same disk";
            refuse(whole(), why, "Leave it out")
        }
        Fault::Dns(_) | Fault::Rename(_) => {
            let why = "their DNS lookups cannot be intercepted";
            refuse(whole(), why, "Leave it out")
        }
        Fault::Runbook(_) | Fault::Restore(_) => {
            refuse(whole(), "they run no shell commands", "Use `command`")
        }
        Fault::Hang(_) => refuse(whole(), "their processes belong to the host", "Use `pause`"),
        Fault::DelayThreads(_) => refuse(whole(), "the host schedules their threads", "Leave it out"),
        Fault::Damage(_) => refuse(whole(), "their files belong to the host", "Use `crash`"),
        Fault::Upgrade(_) => refuse(whole(), "they have one release", "Use `terminate`"),
        Fault::Failover(_) => refuse(whole(), "they have no standby", "Use `crash`"),
        Fault::Reset(_) | Fault::Idle(_) => refuse(whole(), "their sockets belong to the host", "Use `cut`"),
        Fault::Certificates(_) => refuse(whole(), "they are started without TLS", "Leave it out"),
    }
}

/// Put relays before the servers if a fault acts on links; without one, nothing is between them.
pub(super) fn relay_if_needed<S: System>(layout: &mut Layout<S>, scenario: &Scenario) {
    let acts_on_links = |fault: &Fault| matches!(fault, Fault::Cut(_) | Fault::Slow(_) | Fault::HostCrash(_));
    let relayed = scenario.faults.iter().any(acts_on_links);
    layout.processes.iter_mut().filter_map(|process| process.server.as_mut()).for_each(|server| {
        server.relayed = relayed;
    });
}

fn is_installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    program.contains('/') && Path::new(program).is_file()
        || !program.contains('/') && std::env::split_paths(&path).any(|folder| folder.join(program).is_file())
}
