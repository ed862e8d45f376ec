//! Lists the assumptions of a campaign and the topics that its scenarios do not test.

use super::distinct;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::Job;
use firedrill_engine::scenario::faults::{Direction, Fault};
use firedrill_engine::scenario::{Scenario, Span};
use firedrill_engine::topology::NodeRole;
use firedrill_reports::text::number;
use firedrill_systems::SystemConfig;

const ON_DOCKER: &str = "On Docker, a power loss is approximated: the container is isolated and killed, but keeps the data that it has not \
    synced. The drill starts a killed container when its restart policy would. Other work on this machine lengthens all times.";

/// Returns the sentences about clients, hardware and faults that hold for the whole campaign. If the scenarios differ
/// in their clients or their simulated hardware, one sentence says only that.
pub(super) fn assumptions(jobs: &[Job]) -> Vec<String> {
    let simulated = || {
        jobs.iter()
            .filter(|job| ![Backend::Tcp, Backend::Docker].contains(&job.backend))
            .map(|job| &job.loaded.scenario)
    };
    let hardware = distinct(simulated().map(hardware));
    let hardware = match hardware.as_slice() {
        [] | [_] => hardware,
        _ => vec!["Network and disk times are simulated, and differ between the scenarios.".to_owned()],
    };
    let machines = match simulated().filter(|scenario| !scenario.machines.is_empty()).count() {
        0 => "",
        _ => "Nodes share machines as the scenarios state, and a fault of a machine hits all its nodes.",
    };
    let end = "Every fault ends before its run does, unless the scenario says otherwise. No administrator steps in, apart from the \
               commands in the scenarios.";
    let clients = distinct(jobs.iter().map(clients));
    let clients = if clients.len() > 1 {
        vec!["The clients differ between the scenarios.".to_owned()]
    } else {
        clients
    };
    let docker = if jobs.iter().any(|job| job.backend == Backend::Docker) { ON_DOCKER } else { "" };
    let others = [docker, machines, end].map(str::to_owned);
    distinct(clients.into_iter().chain(hardware).chain(others).chain(time_watched(jobs)))
}

/// Says how long the runs go on after the recovery, if that decides their end.
fn time_watched(jobs: &[Job]) -> Option<String> {
    let limits = jobs.iter().filter_map(|job| job.loaded.scenario.workload.load().until_whole);
    let shortest = number(limits.map(|limits| limits.stays.0).min()?.as_secs_f64());
    Some(format!(
        "A run may end as early as {shortest} s after the full recovery, and then misses a later failure."
    ))
}

/// Whether a model meets a fault whose effect on Linux comes from lost acknowledgements.
pub(super) fn needs_acknowledgements(job: &Job) -> bool {
    const HEAVY_LOSS_PPM: u32 = 200_000;
    !job.backend.has_programs()
        && job.loaded.scenario.faults.iter().any(|fault| match fault {
            Fault::Cut(cut) => cut.direction != Direction::Both,
            Fault::Slow(slow) => slow.loss.ppm >= HEAVY_LOSS_PPM,
            _ => false,
        })
}

fn hardware(scenario: &Scenario) -> String {
    let time = |span: Span| format!("{} ms", number(span.0.as_secs_f64() * 1e3));
    let network = scenario.network.latency;
    let sync = scenario.disk.sync;
    format!(
        "A message between machines takes {} and a disk sync {} (medians; the 99th percentiles are {} and {}).",
        time(network.p50),
        time(sync.p50),
        time(network.p99),
        time(sync.p99)
    )
}

/// Returns a sentence about the clients that produce a job's load. The first case that applies decides.
fn clients(job: &Job) -> String {
    let scenario = &job.loaded.scenario;
    let config = &scenario.to_value()["system"][scenario.system.name()];
    let real = if job.backend == Backend::Binary { config["real"]["client"].as_str() } else { None };
    match (real, config["client"]["library"].as_str().or(config["client"]["driver"].as_str())) {
        (Some(library), _) => format!("The clients use the real library {library}."),
        _ if matches!(SystemConfig::of(scenario), SystemConfig::Programs(_)) => "The clients are real programs that the scenarios name.".to_owned(),
        _ if super::containers::application(scenario).is_some() => "The load goes through your application, so its own clients reach the database.".to_owned(),
        _ if super::containers::tests_application(scenario) => "Checks test your application, and Firedrill's own clients measure the database.".to_owned(),
        _ if scenario.system.runs_containers() => "The load comes from Firedrill's clients. Your client library may recover later.".to_owned(),
        (None, Some(library)) => format!("The clients are models that behave like the library or driver `{library}`."),
        (None, None) => "The clients are models that look for the new primary after an error or a timeout. Your client library \
                         may recover later."
            .to_owned(),
    }
}

/// Whether a Compose project has several members, and no setting puts any of its containers on a machine.
pub(super) fn assumes_own_machines(scenario: &Scenario) -> bool {
    let SystemConfig::Compose(config) = SystemConfig::of(scenario) else { return false };
    let members = config.containers.iter().filter(|node| node.role < NodeRole::Service).count();
    config.managed.is_none() && members > 1 && config.machines().is_empty()
}

/// Returns the bytes that the server in a scenario's containers loads in each second of its start.
pub(super) fn load_rate(scenario: &Scenario) -> Option<u64> {
    let size = match SystemConfig::of(scenario) {
        SystemConfig::Compose(config) => config.size.as_ref(),
        SystemConfig::Kubernetes(config) => config.size.as_ref(),
        _ => None,
    };
    size?.load_rate()
}

fn has_data_size(scenario: &Scenario) -> bool {
    let config = &scenario.to_value()["system"][scenario.system.name()];
    ["/size/data_size", "/data/data_size", "/load/data"].iter().any(|path| config.pointer(path).is_some())
}

/// Returns the topics that the campaign does not test. Data size and the application are always listed, in a narrower
/// form if every scenario covers them. Restores are listed unless some scenario has a backup or a restore.
pub(super) fn untested(jobs: &[Job]) -> Vec<String> {
    let scenarios = || jobs.iter().map(|job| &job.loaded.scenario);
    let application = match scenarios().all(super::containers::tests_application) {
        true => {
            "The other requests of your application, your monitoring, and other combinations of failures."
        }
        false => {
            "Your application's own reaction to errors, your monitoring, and other combinations of failures."
        }
    };
    let size = match scenarios().all(has_data_size) {
        true => {
            "Performance, and the shape of your data. Loading and copying take the time that the assumed rates give."
        }
        false => {
            "Performance and large data sets. The data set is small, so copying or loading your data may take longer than here."
        }
    };
    let others = [size, application];
    let has_backups = |scenario: &Scenario| {
        !scenario.to_value()["system"]["agent"]["backup"].is_null()
            || scenario.faults.iter().any(|it| matches!(it, Fault::Restore(_)))
    };
    let backups = (!scenarios().any(has_backups)).then(|| "Restoring from a backup.".to_owned());
    others.map(str::to_owned).into_iter().chain(backups).collect()
}
