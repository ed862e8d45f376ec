//! Runs the drills of a Compose project on the local Docker engine, in real time. The crate `firedrill-docker` runs the containers,
//! and the world of the backend `binary` observes them.

use super::masking;
use crate::SystemConfig;
use crate::layout_of;
use firedrill_binary::docker::{Container, Request};
use firedrill_binary::{Running, Start, Values};
use firedrill_deployments::RealPrograms;
use firedrill_deployments::compose::Config;
use firedrill_engine::run::{Detail, Outcome, Setup, kernel_settings};
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{DiskMode, Scenario, Workload, logs};
use firedrill_files::secrets::run::mask;
use firedrill_simulator::layout::SIMULATED;
use firedrill_simulator::world::{Data, Point};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Returns why Docker cannot produce what a scenario describes. Such a scenario is skipped.
pub fn why_unfit(scenario: &Scenario) -> Option<String> {
    let of_fault = |fault: &Fault| match fault {
        _ if fault.readdresses() || fault.needs_names().is_some() => {
            Some("Docker manages addresses and names itself".to_owned())
        }
        Fault::Pause(pause) if pause.hold_outputs => {
            Some("Docker cannot pause a program just before it sends".to_owned())
        }
        Fault::Restore(restore) if !restore.before_start.is_empty() => {
            Some("on Docker, a restore can have only `commands`, and no `before_start`".to_owned())
        }
        Fault::Terminate(stop) if stop.data == firedrill_engine::scenario::faults::Keeps::NewContainer => {
            Some("`new_container` needs the simulation".to_owned())
        }
        Fault::Crash(_)
        | Fault::Restore(_)
        | Fault::Runbook(_)
        | Fault::HostCrash(_)
        | Fault::Pause(_)
        | Fault::Cut(_)
        | Fault::Terminate(_)
        | Fault::Command(_) => None,
        other => Some(format!("Docker cannot produce the fault `{}`", other.kind())),
    };
    let is_simulated = scenario.disk.mode != DiskMode::Ext4
        || scenario.network.mtu.is_some()
        || !scenario.network.links.is_empty()
        || logs::awaited_points(scenario).any(|point| point != Point::Logged);
    let simulated = is_simulated.then(|| {
        "`disk.mode`, `network.mtu`, `network.links` and faults at system calls need the simulation"
            .to_owned()
    });
    let has_cut = scenario.faults.iter().any(|fault| matches!(fault, Fault::Cut(_) | Fault::Restore(_)));
    let floats = || {
        (has_cut && moves_addresses(scenario))
            .then(|| "a partition on Docker does not stop a floating address".to_owned())
    };
    scenario.faults.iter().find_map(of_fault).or(simulated).or_else(floats)
}

/// A project that does not start counts as having no such program, because its run will say what is wrong.
fn moves_addresses(scenario: &Scenario) -> bool {
    config_of(scenario).is_ok_and(|config| {
        processes_of(&config).is_ok_and(|all| all.iter().flatten().any(Config::moves_addresses))
    })
}

fn config_of(scenario: &Scenario) -> Result<Config, String> {
    match SystemConfig::of(scenario) {
        SystemConfig::Compose(config) if config.hosts.is_none() => Ok(config.without_standby()),
        _ => Err("the backend docker runs only the drills of a Compose file".to_owned()),
    }
}

fn request_of(config: &Config) -> Result<Request, String> {
    let container = |node: firedrill_deployments::compose::Node| Container {
        node: node.name,
        service: node.service,
        image: node.image,
        processes: Vec::new(),
    };
    // The shell takes precedence over files of variables, which Compose no longer reads when it starts the copy.
    let of_files = config.used_variables().into_iter().filter(|(name, _)| std::env::var_os(name).is_none());
    Ok(Request {
        files: config.compose_files(),
        env_files: config.env_files.clone(),
        profiles: config.profiles.clone(),
        variables: of_files
            .filter_map(|(name, value)| Some((name, value?)))
            .chain(config.variables.clone())
            .collect(),
        containers: config
            .engine_containers()
            .map_err(|error| error.to_string())?
            .into_iter()
            .map(container)
            .collect(),
        clients: 0,
        program: std::env::current_exe().map_err(|error| format!("cannot find this program: {error}"))?,
    })
}

/// Checks the engine, the project and the scenario, and creates nothing.
pub fn can_run(scenario: &Scenario) -> Result<(), String> {
    let config = &config_of(scenario)?;
    why_unfit(scenario).map_or(Ok(()), Err)?;
    let start = Start { ip: [0; 4].into(), is_first: true, is_replaced: false, data: Data::Kept };
    let programs = super::binary::programs_of(scenario)?.deployment.programs;
    if programs.values().any(|it| it.is_client && !(it.launch)(&start).command.words.is_empty()) {
        return Err("its client is a program of this machine, and only built-in clients run on Docker. Simulate with --real".to_owned());
    }
    let _masking = masking::begin(scenario);
    let request = request_of(config).map_err(|why| mask(&why))?;
    firedrill_binary::docker::check(&request).map_err(|error| mask(&error.to_string()))
}

/// Returns the processes of each container in a simulated start, which is made once for each project.
fn processes_of(config: &Config) -> Result<Vec<Vec<Running>>, String> {
    static KNOWN: Mutex<BTreeMap<String, Vec<Vec<Running>>>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let key = serde_json::to_string(config).expect("settings are plain data");
    if !known.contains_key(&key) {
        known.insert(key.clone(), config.discover_processes().map_err(|error| error.to_string())?);
    }
    Ok(known[&key].clone())
}

/// Runs one seed, which chooses the times of the faults and the operations. If the containers cannot be started, the records say why.
pub fn run(scenario: &Scenario, seed: u64, detail: &Detail) -> Outcome {
    let processes = config_of(scenario).and_then(|config| processes_of(&config));
    let _listed = super::list_run(scenario, seed);
    let _masking = masking::begin(scenario);
    let mut outcome =
        processes.and_then(|it| attempt(scenario, seed, detail, it)).unwrap_or_else(super::not_started);
    masking::apply(scenario, &mut outcome);
    outcome
}

fn attempt(
    scenario: &Scenario,
    seed: u64,
    detail: &Detail,
    processes: Vec<Vec<Running>>,
) -> Result<Outcome, String> {
    let planned = &config_of(scenario)?;
    // Compose may quote the project when it fails.
    super::binary::programs_of(scenario)?.findings.borrow().mask_passwords();
    let mut request = request_of(planned)?;
    request.clients = layout_of(scenario, planned, SIMULATED).processes.len() - request.containers.len();
    request.containers.iter_mut().zip(processes).for_each(|(container, own)| container.processes = own);
    let engine = firedrill_binary::docker::start(&request).map_err(|error| error.to_string())?;
    let config = planned.at_addresses(&engine.addresses());
    let releases = engine.releases().to_owned();
    let layout = layout_of(scenario, &config, SIMULATED);
    let RealPrograms { mut deployment, findings, .. } =
        config.engine_programs(layout.processes.len()).map_err(|error| error.to_string())?;
    let are_lists = matches!(scenario.workload, Workload::Append(_) | Workload::Queue(_));
    let load = scenario.workload.load();
    deployment.values = Values { are_lists, bytes: load.value.0 as usize, staying_clients: load.staying };
    deployment.engine = Some(Box::new(engine));
    let setup = Setup::new(scenario, &layout).watched(detail.watch);
    let settings = kernel_settings(scenario, &layout, seed, detail);
    let world =
        firedrill_binary::start(layout, &settings, None, deployment).map_err(|error| error.to_string())?;
    findings.borrow().mask_passwords();
    let mut outcome = super::binary::outcome_of(world, (scenario, setup, seed), detail);
    let programs = outcome.records.programs.get_or_insert_default();
    let findings = findings.take();
    super::fingerprints::add_deployment(&mut programs.fingerprints, &findings);
    programs.software = findings.software;
    programs.setup = findings.setup;
    programs.engine = releases;
    Ok(outcome)
}
