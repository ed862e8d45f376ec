//! Puts what the first start of a project has shown into a description and into words.

use super::Config;
use super::plan::Plan;
use crate::discovery::watch::{Formation, Route};
use crate::discovery::{Subject, stores, summary};
use firedrill_containers::compose::{NetworkMode, Restart, Service};
use firedrill_contract::units::Span;
use firedrill_engine::topology::Dependency;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// The result of a project's first start. It holds no password.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DiscoveredProject {
    /// The system, with its containers and digests.
    pub config: Config,
    /// The servers with their releases.
    pub software: String,
    /// The chosen roles, route and login, in phrases for the user.
    pub choices: Vec<String>,
    /// The parts that no drill tests and that the user has not excluded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<String>,
    pub warnings: Vec<String>,
    pub assumed: Vec<String>,
    /// The parts that are not simulated, but keep no drill from passing.
    pub left_out: Vec<String>,
    /// The parts without which no drill may pass.
    pub not_simulated: Vec<String>,
    /// The fields that fit the standard drills to the project.
    pub profile: Value,
    #[serde(default)]
    pub derived_times: crate::derived_times::DerivedTimes,
    /// The grace period of the primary's service, and whether that service has a restart policy.
    pub stop_grace: Span,
    pub restarts: bool,
    /// The data nodes, arbiters and proxies, in groups whose members differ only in their names.
    pub alike: Vec<Vec<String>>,
    /// The name of each group with a quorum, with the number of its members and the number that it needs.
    pub quorums: Vec<(String, usize, usize)>,
    /// The data node that was the primary.
    pub primary: Option<String>,
    /// The grace period of each container.
    pub stop_graces: BTreeMap<String, Span>,
    /// The containers that have no restart policy.
    pub without_restart: Vec<String>,
    /// Whether the client can read back what it has written.
    pub measures_loss: bool,
    /// Whether the final reads reach each data node.
    pub compares_copies: bool,
    /// Whether runs measure `sentinels.primaries`.
    pub asks_sentinels: bool,
    /// Whether the clients of the workload are built in, and speak the protocol of a database.
    #[serde(default)]
    pub has_built_in_client: bool,
    /// The containers on the path of the clients and the application.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dependencies: Vec<Dependency>,
    /// The name of the profile of its database, and the other databases.
    #[serde(skip)]
    pub store: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_stores: Vec<firedrill_engine::topology::FurtherStore>,
}

impl DiscoveredProject {
    /// Combines the plan and the formed cluster into the system that drills store, and the phrases for the user.
    /// `before` is the configuration with which the discovery began.
    pub(super) fn new(
        plan: &Plan,
        subject: &Subject,
        before: &Config,
        formation: &Formation,
        software: &str,
    ) -> DiscoveredProject {
        let primary = &plan.instances[formation.first_target()];
        let config = Config {
            containers: summary::nodes(subject, formation),
            shards: formation.shards.clone(),
            has_primary: summary::has_primary(subject, formation),
            logs_votes: formation.logs_votes,
            application: summary::application(formation),
            tested_application: formation.application.clone(),
            shell: plan.shell(),
            date: subject.date.map(crate::discovery::certificates::date_in_words),
            read_endpoints: formation.read_endpoints(),
            follows_application: formation.follows_application,
            size: formation.size.as_ref().map(|it| it.size.clone()),
            starts_degraded: !formation.problems.is_empty(),
            digests: plan.digests(),
            basis: plan.basis(),
            continues_survey: true,
            // A single database has no election, so another start would only repeat the application's migrations.
            starts: before.starts.or(before.managed.as_ref().map(|_| 1)),
            ..before.clone()
        };
        let mut discovered = DiscoveredProject {
            software: software.to_owned(),
            choices: summary::choices(subject, &config.containers, formation),
            gaps: summary::gaps(subject, &config.containers, formation),
            warnings: [
                summary::warnings(subject, &config.containers, formation),
                Vec::from_iter(plan.warning_of_modes()),
                plan.port_conflicts(),
                plan.hosts.remarks.warnings.lines().collect(),
                plan.covered_volumes(formation.first_target()),
                plan.unequal_installations(&Vec::from_iter(
                    formation.with_role(firedrill_engine::topology::NodeRole::Data).iter().map(|it| it.node),
                )),
            ]
            .concat(),
            assumed: [assumed(plan), summary::assumed(subject, formation)].concat(),
            left_out: plan.hosts.remarks.left_out.lines().collect(),
            not_simulated: plan.hosts.remarks.not_simulated.lines().collect(),
            profile: summary::profile(subject, formation, software),
            derived_times: summary::derived_times(subject, formation),
            stop_grace: stop_grace(&primary.service),
            restarts: primary.service.restart != Restart::No,
            alike: plan.alike(&config.containers),
            quorums: summary::quorums(subject, formation),
            primary: formation.primary.map(|node| config.containers[node].name.clone()),
            stop_graces: plan.instances.iter().map(|it| (it.name.clone(), stop_grace(&it.service))).collect(),
            without_restart: plan
                .instances
                .iter()
                .filter(|it| it.service.restart == Restart::No)
                .map(|it| it.name.clone())
                .collect(),
            measures_loss: before.managed.is_none() || formation.route == Route::Application,
            compares_copies: formation.route != Route::Application && before.managed.is_none(),
            asks_sentinels: summary::asks_sentinels(subject, formation),
            has_built_in_client: summary::has_built_in_client(formation),
            dependencies: formation.dependencies.clone(),
            store: stores::name_of_tested(formation),
            further_stores: stores::further(subject, formation),
            config,
        };
        discovered.add_omissions(plan);
        discovered
    }

    /// Lists where the simulation differs from Docker. Only a service with several fixed addresses goes into
    /// `not_simulated`, which forbids a pass. Ignored services and all other differences go into `left_out`.
    fn add_omissions(&mut self, plan: &Plan) {
        let mut left_out = BTreeMap::<&str, Vec<String>>::new();
        for service in &plan.project.services {
            if plan.instances.iter().all(|instance| instance.service.name != service.name) {
                self.left_out.push(format!(
                    "{}: the service `{}` does not run, because of `ignore`",
                    service.place, service.name
                ));
                continue;
            }
            if service.networks.iter().filter(|attachment| attachment.address.is_some()).count() > 1 {
                let place = service.place_of("networks");
                self.not_simulated
                    .push(format!("{place}: `{}` gets only the first of its fixed addresses", service.name));
            }
            for (key, what) in differences(service) {
                left_out.entry(what).or_default().push(service.place_of(key).to_string());
            }
        }
        self.left_out.extend(left_out.into_iter().map(|(what, places)| match places.len() {
            1 => format!("{}: {what}", places[0]),
            count => format!("{} and {} more: {what}", places[0], count - 1),
        }));
    }
}

fn stop_grace(service: &Service) -> Span {
    service.stop_grace_period.map_or(Span::secs(10), Span)
}

/// Returns a phrase for each assumption about Docker and its host that no hint replaces.
fn assumed(plan: &Plan) -> Vec<String> {
    if plan.is_on_hosts() {
        let operator =
            "an operator starts a service that a fault has killed, if its unit does not restart".to_owned();
        return plan.hosts.remarks.assumed.lines().chain([operator]).collect();
    }
    let of_docker = [
        Some("an operator starts a container that a fault has stopped, if no restart policy does"),
        plan.hints.start_time.is_none().then_some("Docker starts a container in 0.3 s (`x-firedrill: {start_time: TIME}` sets yours)"),
        plan.hints.failed_look_up.is_none().then_some(
            "the lookup of a stopped container's name fails after 2 ms (`x-firedrill: {failed_look_up: TIME}` describes a host with a slower DNS server)",
        ),
    ];
    let mut assumed = Vec::from_iter(of_docker.into_iter().flatten().map(str::to_owned));
    if let Some(address) = plan.host_address
        && plan.hints.host_address.is_none()
    {
        assumed.push(format!("{address} is the Docker host, and leads to the published ports (`x-firedrill: {{host_address: ADDRESS}}` sets yours)"));
    }
    assumed
}

/// The ways in which a service runs differently than in Docker, each with the key that causes it.
fn differences(service: &Service) -> impl Iterator<Item = (&'static str, &'static str)> {
    let all = [
        (service.networks.len() > 1, "networks", "a container has the same address on all its networks"),
        (
            service
                .ports
                .iter()
                .any(|port| port.published.is_some() && (port.is_udp || service.replicas > 1)),
            "ports",
            "only TCP ports are published, and only for the first replica",
        ),
        (
            service.mounts.iter().any(|mount| mount.target.ends_with("/docker.sock")),
            "volumes",
            "no Docker engine answers at `docker.sock`, so a container that acts through it has no effect",
        ),
        (service.tty || service.stdin_open, "tty", "a container gets no terminal, and its input is empty"),
        (
            service.cpu_limit.is_some(),
            "deploy",
            "a limit of CPU slows only a container that stays busy with system calls",
        ),
        (
            service.network_mode == NetworkMode::Host,
            "network_mode",
            "all containers on the host's network share one machine",
        ),
        (
            matches!(service.network_mode, NetworkMode::Service(_)),
            "network_mode",
            "Docker disconnects a container when the one whose network it shares restarts, so such a run is inconclusive",
        ),
    ];
    all.into_iter().filter_map(|(applies, key, what)| applies.then_some((key, what)))
}
