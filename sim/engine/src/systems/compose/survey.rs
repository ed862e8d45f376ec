//! Puts what the first start of a project has shown into a description and into words.

use super::known::Purpose;
use super::plan::Plan;
use super::watch::{Formation, Route};
use super::{Config, Node, NodeRole};
use crate::systems::programs::description::{ClientOperation, Protocol};
use crate::units::Span;
use firedrill_compose::{NetworkMode, Restart, Service, Source};
use firedrill_reports::cover::listed;
use firedrill_reports::text::plural;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The result of a project's first start. It holds no password.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Survey {
    /// The system, with its containers and digests.
    pub config: Config,
    /// The servers with their releases.
    pub software: String,
    /// The chosen roles, route and login, in phrases for the user.
    pub choices: Vec<String>,
    pub warnings: Vec<String>,
    pub assumed: Vec<String>,
    /// The parts that are not simulated, but keep no drill from passing.
    pub left_out: Vec<String>,
    /// The parts without which no drill may pass.
    pub not_simulated: Vec<String>,
    /// The fields of a `server.yaml` that fit the standard drills to the project.
    pub profile: Value,
    /// The grace period of the primary's service, and whether that service has a restart policy.
    pub stop_grace: Span,
    pub restarts: bool,
    /// Whether the client can read back what it has written.
    pub measures_loss: bool,
    /// Whether the final reads reach each data node.
    pub compares_copies: bool,
}

impl Survey {
    pub(super) fn new(plan: &Plan, before: &Config, formation: &Formation, software: &str) -> Survey {
        let data = formation.with_role(NodeRole::Data);
        let primary = &plan.instances[formation.primary.unwrap_or(data[0].node)];
        let config = Config {
            containers: nodes(plan, formation),
            shards: formation.shards.clone(),
            has_primary: matches!(data[0].kind.purpose, Purpose::Store(_)) || primary.hints.tell_primary(),
            logs_votes: formation.logs_votes,
            starts_degraded: !formation.flaws.is_empty(),
            digests: plan.digests(),
            basis: plan.basis(),
            ..before.clone()
        };
        let mut survey = Survey {
            software: software.to_owned(),
            choices: choices(&config, formation),
            warnings: warnings(&config, formation),
            assumed: assumed(formation),
            left_out: Vec::new(),
            not_simulated: Vec::new(),
            profile: profile(plan, &config, formation, software),
            stop_grace: primary.service.stop_grace_period.map_or(Span::secs(10), Span),
            restarts: primary.service.restart != Restart::No,
            measures_loss: plan.hints.check.is_none(),
            compares_copies: formation.route != Route::Application,
            config,
        };
        survey.add_omissions(plan);
        survey
    }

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

/// The ways in which a service runs differently than in Docker, each with the key that causes it.
fn differences(service: &Service) -> impl Iterator<Item = (&'static str, &'static str)> {
    let has_sized_tmpfs =
        service.mounts.iter().any(|it| matches!(it.source, Source::Tmpfs { size: Some(_), .. }));
    let all = [
        (service.networks.len() > 1, "networks", "a container has the same address on all its networks"),
        (
            !service.ports.is_empty(),
            "ports",
            "ports are not published, so the clients run inside the project's networks",
        ),
        (service.tty || service.stdin_open, "tty", "a container gets no terminal, and its input is empty"),
        (
            service.memory_limit.is_some() || service.cpu_limit.is_some() || has_sized_tmpfs,
            "deploy",
            "limits of memory and CPU are not enforced",
        ),
        (
            service.depends_on.iter().any(|it| !it.required),
            "depends_on",
            "a dependency is required in spite of `required: false`",
        ),
        (
            service.network_mode == NetworkMode::Host,
            "network_mode",
            "all containers on the host's network share one machine",
        ),
        (
            matches!(service.network_mode, NetworkMode::Service(_)),
            "network_mode",
            "a container keeps the network of another one that stops or restarts, although Docker disconnects it",
        ),
    ];
    all.into_iter().filter_map(|(applies, key, what)| applies.then_some((key, what)))
}

fn nodes(plan: &Plan, formation: &Formation) -> Vec<Node> {
    let mut nodes = plan.nodes();
    for (at, node) in nodes.iter_mut().enumerate() {
        let own = || formation.servers.iter().filter(|server| server.node == at);
        if let Some(main) = own().min_by_key(|server| server.role) {
            let manager = own().find(|server| server.kind.purpose == Purpose::Manager);
            (node.role, node.product) = (main.role, manager.unwrap_or(main).kind.product.to_owned());
            node.port = (main.role < NodeRole::Service).then_some(main.port);
        }
        node.role = plan.instances[at]
            .hints
            .role
            .or(formation.jobs.contains(&at).then_some(NodeRole::Job))
            .unwrap_or(node.role);
        node.shard = formation.shard_of.get(&at).map(|shard| shard.0);
    }
    nodes
}

fn choices(config: &Config, formation: &Formation) -> Vec<String> {
    let mut groups = BTreeMap::<(NodeRole, &str), Vec<String>>::new();
    config
        .containers
        .iter()
        .for_each(|node| groups.entry((node.role, &node.product)).or_default().push(node.name.clone()));
    let group = |((role, product), names): ((NodeRole, &str), Vec<String>)| {
        let title = match role {
            NodeRole::Data => "data nodes",
            NodeRole::Arbiter => "arbiters",
            NodeRole::Proxy => "proxies",
            NodeRole::Service => "other containers, which run but get no workload",
            NodeRole::Job => "jobs, which end before a drill begins",
        };
        format!(
            "{title}: {}{}",
            listed(&names),
            if product.is_empty() { String::new() } else { format!(" ({product})") }
        )
    };
    let mut choices: Vec<String> = groups.into_iter().map(group).collect();
    let name = |node: usize| &config.containers[node].name;
    choices.extend(formation.primary.map(|node| {
        format!("each run asks the data nodes for the primary, which was {} this time", name(node))
    }));
    let proxies: Vec<String> = formation
        .with_role(NodeRole::Proxy)
        .iter()
        .map(|it| format!("{}:{}", name(it.node), it.port))
        .collect();
    choices.push(match formation.route {
        Route::Direct if !config.shards.is_empty() => {
            format!("clients follow the slots of {}", plural(config.shards.len() as u64, "shard"))
        }
        Route::Direct => "clients try each data node until one takes their writes".to_owned(),
        Route::Sentinels => format!(
            "clients ask the sentinels for the primary of `{}`",
            formation.group.as_deref().unwrap_or_default()
        ),
        Route::Proxies => format!("clients connect through {}", listed(&proxies)),
        Route::Hinted | Route::Application => "clients work as `x-firedrill` says".to_owned(),
    });
    choices.extend(formation.login.iter().map(|login| format!("clients log in {login}")));
    choices
}

fn warnings(config: &Config, formation: &Formation) -> Vec<String> {
    let mut flaws = BTreeMap::<&String, Vec<String>>::new();
    formation
        .flaws
        .iter()
        .for_each(|(node, flaw)| flaws.entry(flaw).or_default().push(config.containers[*node].name.clone()));
    let flaws = flaws.into_iter().map(|(flaw, names)| {
        format!(
            "before any fault, {}{} {flaw}",
            if names.len() > 1 { "each of " } else { "" },
            listed(&names)
        )
    });
    let silent = formation.silent.iter().map(|node| {
        let name = &config.containers[*node].name;
        format!("{name} listens on no port that others can reach (`x-firedrill: {{role: service}}` says that it need not)")
    });
    let alone = formation.with_role(NodeRole::Data).len() == 1;
    flaws
        .chain(silent)
        .chain(formation.bypassed.clone())
        .chain(alone.then(|| "there is only one data node, so nothing can take over".to_owned()))
        .collect()
}

fn assumed(formation: &Formation) -> Vec<String> {
    let mut assumed = vec![
        "a container returns with its old address, and an operator starts it after a fault if no restart policy does".to_owned(),
        "the look-up of a stopped container's name fails at once (Docker asks the host's name server, which can take seconds)".to_owned(),
    ];
    if formation.group.is_some() && !formation.logs_votes {
        assumed.push(
            "detection and election count as promotion, because the sentinels do not log to their output"
                .to_owned(),
        );
    }
    if formation.timing.setting.is_none() {
        let detection = Span(formation.timing.detection);
        assumed.push(format!("failures are detected after {detection} or more (`x-firedrill: {{drills: {{detection: TIME}}}}` sets yours)"));
    }
    assumed
}

fn profile(plan: &Plan, config: &Config, formation: &Formation, software: &str) -> Value {
    let (timing, data) = (&formation.timing, formation.with_role(NodeRole::Data));
    let about = [software.to_owned(), plural(data.len() as u64, "data node")]
        .into_iter()
        .chain(timing.setting.clone());
    let mut profile = json!({
        "about": about.collect::<Vec<_>>().join(", "),
        "detection": Span(timing.detection),
        "recovery": Span(timing.recovery),
        "round": Span(timing.round),
        "rejoins": Span(timing.rejoins),
        "asynchronous": timing.is_asynchronous,
    });
    let requests =
        plan.hints.built_in_client().map(|client| &client.requests).filter(|requests| !requests.is_empty());
    if requests.is_some_and(|requests| !requests.contains_key(&ClientOperation::Append)) {
        profile["workload"] = json!("register");
    }
    if let Some(proxy) = formation.with_role(NodeRole::Proxy).first() {
        profile["proxy"] = json!(config.containers[proxy.node].name);
    }
    if data[0].kind.purpose == Purpose::Store(Protocol::Etcd) || !config.shards.is_empty() {
        profile["without"] = json!({ "volume-lost": "a node without its data is no member, so an operator must add it again" });
    }
    if formation.never_syncs {
        profile["without"]["slow-disk"] =
            json!("without `appendonly`, the primary does not wait for its disk");
    }
    plan.hints.drills.iter().for_each(|(field, value)| profile[field] = value.clone());
    profile
}
