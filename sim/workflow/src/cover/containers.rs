//! Describes the containers of a Compose project or of manifests.

use super::distinct;
use super::system::Description;
use firedrill_deployments::compose::{Config, Node};
use firedrill_deployments::kubernetes;
use firedrill_engine::passwords::Passwords;
use firedrill_engine::scenario::Scenario;
use firedrill_engine::topology::NodeRole;
use firedrill_engine::topology::Route;
use firedrill_reports::cover::listed;
use firedrill_reports::text::plural;
use firedrill_systems::SystemConfig;
use std::collections::BTreeMap;

/// Each role with its noun for one container and for several.
const ROLES: [(NodeRole, [&str; 2]); 6] = [
    (NodeRole::Data, ["data node", "data nodes"]),
    (NodeRole::Arbiter, ["arbiter of failovers", "arbiters of failovers"]),
    (NodeRole::Proxy, ["proxy", "proxies"]),
    (NodeRole::Operator, ["pod of the operator", "pods of the operator"]),
    (NodeRole::Service, ["other container", "other containers"]),
    (NodeRole::Job, ["job that runs once", "jobs that run once"]),
];

/// The addresses of the user's application, if the load goes through it.
pub(super) fn application(scenario: &Scenario) -> Option<String> {
    match SystemConfig::of(scenario).topology()?.route {
        Route::Application(addresses) => Some(addresses),
        _ => None,
    }
}

/// Whether the load or the checks go through the user's application.
pub(super) fn tests_application(scenario: &Scenario) -> bool {
    application(scenario).is_some()
        || firedrill_systems::servers::tested_application(SystemConfig::of(scenario)).is_some()
}

/// The variables and overrides without which the files would describe another deployment.
pub(super) fn configuration(scenario: &Scenario) -> Vec<String> {
    let name = |path: &String| path.rsplit('/').next().unwrap_or_default().to_owned();
    let images = |replaced: &BTreeMap<String, String>| {
        Vec::from_iter(replaced.iter().map(|(old, new)| format!("the image {new} for {old}")))
    };
    match SystemConfig::of(scenario) {
        SystemConfig::Compose(config) => {
            let shell = config.shell.iter().filter(|(name, _)| !config.variables.contains_key(*name));
            let shell = shell.map(|(name, value)| format!("{name}={value}"));
            let profiles = config.profiles.iter().map(|profile| format!("the profile {profile}"));
            let files = config.digests.keys().filter(|path| *path == ".env" && config.env_files.is_empty());
            let files = files.chain(&config.env_files).map(|path| format!("those in {}", name(path)));
            shell.chain(files).chain(profiles).chain(images(&config.replace_images)).collect()
        }
        SystemConfig::Kubernetes(config) => images(&config.replace_images),
        _ => Vec::new(),
    }
}

pub(super) fn describe(scenario: &Scenario, config: &Config) -> Description {
    let passwords = Passwords::of(scenario);
    let settings =
        config.variables.iter().map(|(name, value)| format!("{name} {}", passwords.shown(name, value)));
    let groups: Vec<String> =
        ROLES.iter().filter_map(|(role, nouns)| group(&config.containers, *role, nouns)).collect();
    Description {
        software: listed(&distinct(config.containers.iter().map(|node| node.product.clone()))),
        topology: format!("{}. {}", listed(&groups), machines(config)),
        settings: settings.collect::<Vec<_>>().join(", "),
        accuracy: String::new(),
    }
}

pub(super) fn describe_pods(config: &kubernetes::Config) -> Description {
    let in_pod = |container: &kubernetes::Container| {
        let mut node = container.as_node();
        node.name.clone_from(&container.pod);
        node
    };
    let nodes: Vec<Node> = config
        .containers
        .iter()
        .filter(|it| it.role < NodeRole::Service || it.role == NodeRole::Operator)
        .map(in_pod)
        .collect();
    let groups: Vec<String> = ROLES.iter().filter_map(|(role, nouns)| group(&nodes, *role, nouns)).collect();
    let machines = plural(config.nodes.into(), "node");
    let zones = plural(config.zones.min(config.nodes).into(), "zone");
    Description {
        software: listed(&distinct(nodes.iter().map(|node| node.product.clone()))),
        topology: format!(
            "{}. The pods ran on {machines} in {zones}, with the real control plane and Firedrill's kubelet.",
            listed(&groups)
        ),
        settings: String::new(),
        accuracy: String::new(),
    }
}

/// Such as `3 data nodes (Redis: cache and replica)`.
fn group(all: &[Node], role: NodeRole, nouns: &[&str; 2]) -> Option<String> {
    let nodes: Vec<&Node> = all.iter().filter(|node| node.role == role).collect();
    let products = listed(&distinct(nodes.iter().map(|node| node.product.clone())));
    let names = distinct(nodes.iter().map(|node| node.name.clone())).join(", ");
    let about = distinct([products, names].into_iter()).join(": ");
    let [one, several] = nouns;
    match nodes.len() {
        0 => None,
        1 => Some(format!("1 {one} ({about})")),
        count => Some(format!("{count} {several} ({about})")),
    }
}

fn machines(config: &Config) -> String {
    if config.hosts.is_some() {
        return format!(
            "They ran as units of systemd on {}.",
            plural(config.machines().len() as u64, "host")
        );
    }
    let together = |machine: &String| {
        let on_it = config.containers.iter().filter(|node| node.machine.as_ref() == Some(machine));
        let names: Vec<&String> = on_it.map(|node| &node.name).collect();
        (names.len() > 1).then(|| listed(&names))
    };
    match distinct(config.containers.iter().filter_map(|node| together(node.machine.as_ref()?))).join("; ") {
        none if none.is_empty() => "Each container counted as a machine of its own.".to_owned(),
        shared => format!("These shared a machine: {shared}. Any other container had a machine of its own."),
    }
}
