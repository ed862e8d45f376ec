//! Describes real programs: the machines and settings of a description, and what limits the results of a real server.

use super::system::{Description, plain};
use firedrill_contract::terms::CompactSort;
use firedrill_deployments::programs::Config;
use firedrill_deployments::programs::description::{Command, Machines, Process, ProcessRole};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::Job;
use firedrill_engine::passwords::Passwords;
use firedrill_engine::scenario::Scenario;
use firedrill_reports::cover::listed;
use firedrill_reports::result::cover::Cover;
use firedrill_systems::SystemConfig;
use firedrill_systems::servers;
use serde_json::Value;

const INSTALLED: &str =
    "The servers are those installed on the test machine, so check that their releases are yours.";

const WITHOUT_ROLES: &str = "Whether failovers took place. The description has no event `primary` in `log` or `status`, so \
    Firedrill cannot tell which node is the primary.";

const WITHOUT_PRIMARY: &str =
    "Whether failovers took place, because no container reports that it is the only primary.";

pub(super) fn describe(scenario: &Scenario, config: &Config) -> Description {
    let passwords = Passwords::of(scenario);
    let setting = |(name, value): (&String, &Value)| format!("{name} {}", shown(name, value, &passwords));
    let mut groups: Vec<&Machines> = config.machines.values().filter(|group| group.count > 0).collect();
    groups.compact_sort_by_key(|group| {
        !group.processes.values().any(|process| process.role == ProcessRole::Data)
    });
    Description {
        software: config.software.clone(),
        topology: groups.into_iter().map(machines).collect::<Vec<_>>().join("; "),
        settings: config.settings.iter().map(setting).collect::<Vec<_>>().join(", "),
        accuracy: String::new(),
    }
}

/// A setting without its passwords, at any depth.
fn shown(name: &str, value: &Value, passwords: &Passwords) -> String {
    let text = match value {
        Value::Array(items) => {
            format!(
                "[{}]",
                items.iter().map(|item| shown(name, item, passwords)).collect::<Vec<_>>().join(" ")
            )
        }
        Value::Object(fields) => {
            let field =
                |(name, value): (&String, &Value)| format!("{name} {}", shown(name, value, passwords));
            format!("({})", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        single => plain(single),
    };
    passwords.shown(name, &text)
}

/// Such as `3 machines, each with a data node (Patroni) and a helper process (Consul)`.
fn machines(group: &Machines) -> String {
    let mut all: Vec<(&String, &Process)> = group.processes.iter().collect();
    all.compact_sort_by_key(|(_, process)| process.role != ProcessRole::Data);
    let processes = listed(&all.into_iter().map(process).collect::<Vec<_>>());
    match group.count {
        1 => format!("1 machine with {processes}"),
        count => format!("{count} machines, each with {processes}"),
    }
}

fn process((name, process): (&String, &Process)) -> String {
    let role = match process.role {
        ProcessRole::Data => "a data node",
        ProcessRole::Arbiter => "an arbiter of failovers",
        _ => "a helper process",
    };
    let product = match &process.command {
        Command::Shell(line) => servers::product_in(line),
        Command::Words(words) => servers::product_in(&words.join(" ")),
    };
    format!("{role} ({})", product.unwrap_or(name))
}

/// Adds what applies only to the scenarios that run on real programs.
pub(super) fn add(jobs: &[Job], cover: &mut Cover) {
    for scenario in jobs.iter().filter(|job| job.backend.has_programs()).map(|job| &job.loaded.scenario) {
        cover.servers.extend(servers::files(SystemConfig::of(scenario)));
        cover.without_roles.extend((!scenario.system.shows_failovers()).then(|| scenario.name.clone()));
    }
    let is_installed =
        |job: &Job| job.backend == Backend::Binary && !job.loaded.scenario.system.runs_containers();
    cover.assumptions.extend(jobs.iter().any(is_installed).then(|| INSTALLED.to_owned()));
    let why = if jobs.iter().any(is_installed) { WITHOUT_ROLES } else { WITHOUT_PRIMARY };
    cover.untested.extend((!cover.without_roles.is_empty()).then(|| why.to_owned()));
}
