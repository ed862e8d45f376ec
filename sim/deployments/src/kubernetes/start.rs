//! Waits until the pods are ready, and then lets the discovery find their servers.

use super::manifests::Manifests;
use super::{
    Config, Container, Survey, hints, identity_of, namespace, node_labels, programs, services, standby,
};
use crate::Findings;
use crate::RealPrograms;
use crate::discovery::nodes::{Node, NodeRole};
use crate::discovery::watch::{self, Watch};
use crate::discovery::{HOW_TO_UPDATE, Instance, Presence, Subject};
use crate::survey::SURVEYED;
use firedrill_binary::Startup;
use firedrill_binary::activity::{self, Phase};
use firedrill_checkers::record::Sentence;
use firedrill_kubelet::control_plane::{API_SERVER, GATEWAY, KUBECTL};
use firedrill_kubelet::object::{Object, containers_of, has_ended};
use firedrill_kubelet::{Cluster, Slot, UnreadyKind};
use serde_json::Value;
use std::any::Any;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

pub(super) const ROUND: Duration = Duration::from_secs(1);
/// The start is given up if nothing new has happened for the first time, and in any case after the second.
const PATIENCE: Duration = Duration::from_secs(180);
const START_WITHIN: Duration = Duration::from_secs(1_800);
/// No further pod is expected when all have been ready for this long. An operator gets the longer time.
const SETTLED_AFTER: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(30)];

pub(super) fn cluster_of(world: &dyn Startup) -> &Cluster {
    world
        .orchestrator()
        .and_then(|it| (it as &dyn Any).downcast_ref())
        .expect("this system has given the world a cluster")
}

fn subject_of(manifests: &Manifests, config: &Config) -> Result<Subject, String> {
    Subject {
        instances: Vec::new(),
        nodes: config.containers.iter().map(Container::as_node).collect(),
        hints: manifests.hints.project.clone(),
        catalog: manifests.catalog.clone(),
        hints_place: manifests.hints.place.to_string(),
        shards: config.shards.clone(),
        follows_application: config.follows_application,
        size: config.size.clone(),
        largest_volume: manifests.largest_volume(),
        starts_degraded: config.starts_degraded,
        has_parallel_pods: manifests.workloads().any(|it| it["spec"]["podManagementPolicy"] == "Parallel"),
        is_in_pods: true,
        application: config.tested_application.clone(),
        managed: config.managed.clone(),
        services_of_pair: manifests.services_of_pair.clone(),
        ..Subject::default()
    }
    .with_texts(manifests.texts(), config.date.as_deref())
}

/// Adds the clients and the watcher to the programs.
pub(super) fn prepare(
    manifests: Manifests,
    config: &Config,
    clients: Range<usize>,
    real: &mut RealPrograms,
) -> Result<(), String> {
    let mut subject = subject_of(&manifests, config)?;
    real.deployment.date = subject.date;
    watch::add_clients(&subject, clients.clone(), &mut real.deployment)
        .map_err(|why| manifests.passwords.hide(&why))?;
    let (findings, config) = (real.findings.clone(), config.clone());
    let passwords = manifests.passwords.iter().map(str::to_owned).collect();
    findings.replace(Findings {
        digests: programs::digests(&config, &manifests)?,
        passwords,
        ..Findings::default()
    });
    let misplaced = namespace::misplaced_service(&manifests);
    let watcher = move |world: &mut dyn Startup| {
        let Findings { software, passwords, survey_of_pods, .. } = &mut *findings.borrow_mut();
        let not_ready = await_pods(world, &manifests, &config)?;
        add_instances(&mut subject, cluster_of(world))?;
        let release = get(world, "/version")["gitVersion"].text().trim_start_matches('v').to_owned();
        let mut watch = Watch::new(world, &subject, clients, passwords);
        let mut formation = watch.await_cluster().map_err(|why| not_ready.clone().unwrap_or(why))?;
        services::choose(&mut watch, &mut formation, &config)?;
        watch.try_application(&mut formation)?;
        *software = format!("{} on Kubernetes {release}", watch.software(&formation));
        if !config.is_surveyed() {
            watch.compare_members(&mut formation, manifests.scripts())?;
            watch.survey_size(&mut formation)?;
            let survey = survey_of_pods.insert(Survey::new(
                cluster_of(watch.world),
                &subject,
                &config,
                &formation,
                software,
            ));
            survey.warnings.splice(0..0, blocked_traffic(cluster_of(watch.world), &[false]));
            complete(survey, &manifests, not_ready.as_deref())?;
            let seen = (cluster_of(watch.world), &manifests);
            survey.with_standby =
                watch.single_database(&formation).and_then(|it| standby::planned(&survey.config, it, seen));
            return Err(SURVEYED.to_owned());
        }
        watch.apply_size(&formation)?;
        if config.managed.is_none() {
            watch.observe(&formation)?;
        }
        watch.direct_clients(&formation);
        Ok(())
    };
    real.deployment.watcher =
        Some(Box::new(move |world| watcher(world).map_err(|why: String| explained(&why, misplaced, world))));
    Ok(())
}

/// Puts the likely causes of a failed start before its message, which ends with the last lines of a container.
fn explained(why: &str, misplaced: Option<String>, world: &dyn Startup) -> String {
    let blocked = blocked_traffic(cluster_of(world), &[true, false]);
    let causes = Vec::from_iter(misplaced.into_iter().chain(blocked));
    match why == SURVEYED || causes.is_empty() {
        true => why.to_owned(),
        false => format!("{}. The start has failed: {why}", causes.join(". Also, ")),
    }
}

/// Says what network policies have blocked, with the next step. `origins` says for each origin whether it is the clients.
fn blocked_traffic(cluster: &Cluster, origins: &[bool]) -> Option<String> {
    const SHOWN_MAX: usize = 2;
    let all = Vec::from_iter(origins.iter().flat_map(|it| cluster.blocked_traffic(*it).take(SHOWN_MAX)));
    (!all.is_empty()).then(|| {
        format!(
            "{}. If that traffic is needed, add a rule for it, or leave the policy out with the annotation `firedrill/hints: \"{{ignore: true}}\"`",
            all.join("; ")
        )
    })
}

/// Adds to a survey what only the manifests tell, and the reason why a pod is not ready.
fn complete(survey: &mut Survey, manifests: &Manifests, not_ready: Option<&str>) -> Result<(), String> {
    survey.pods.rolling_workloads.retain(|name| manifests.rolls(name));
    survey.pods.ready_time.0 += manifests
        .workloads()
        .filter_map(|it| it["spec"]["minReadySeconds"].seconds())
        .max()
        .unwrap_or_default();
    survey.assumed.extend(
        manifests
            .has_hooks()
            .then(|| "the hooks of `helm install` are applied together with the other objects".to_owned()),
    );
    survey.warnings.splice(0..0, namespace::misplaced_service(manifests));
    survey.config.starts_degraded |= not_ready.is_some();
    survey.warnings.extend(not_ready.map(Sentence::without_last_lines).map(str::to_owned));
    (survey.config.digests, survey.left_out) =
        (programs::digests(&survey.config, manifests)?, manifests.left_out.clone());
    Ok(())
}

/// Returns null if the API server gives no answer.
fn get(world: &mut dyn Startup, path: &str) -> Value {
    let node = cluster_of(world).settings().process(KUBECTL);
    world.get_json(node, GATEWAY.port(), path)
}

/// A part of the cluster for which the start waits.
#[derive(Default)]
struct Obstacle {
    what: String,
    why: String,
    /// The node whose output may explain it.
    node: Option<usize>,
    is_only_unready: bool,
}

fn obstacle(cluster: &Cluster, manifests: &Manifests) -> Option<Obstacle> {
    if !cluster.has_applied_manifests() {
        return Some(Obstacle {
            what: "the control plane".to_owned(),
            why: "has not taken the manifests".to_owned(),
            node: Some(cluster.settings().process(API_SERVER)),
            is_only_unready: false,
        });
    }
    let late = cluster.pods().filter_map(|pod| Some((pod.name(), cluster.unready(pod)?)));
    late.min_by_key(|(name, unready)| (unready.kind, *name))
        .map(|(name, unready)| Obstacle {
            what: format!("the pod {name}"),
            why: format!("is not ready, because {}", unready.why),
            node: unready.node,
            is_only_unready: unready.kind == UnreadyKind::FailsReadiness,
        })
        .or_else(|| {
            let name =
                |workload: &Value| format!("{}/{}", workload["kind"].text().to_lowercase(), workload.name());
            let pods_of = |workload: &Value| {
                cluster.slots().iter().filter(|slot| slot.workload() == Some(name(workload))).count() as u64
            };
            let idle =
                manifests.workloads().find(|it| pods_of(it) < it["spec"]["replicas"].as_u64().unwrap_or(1));
            idle.map(|it| Obstacle {
                what: name(it),
                why: format!("has only {} of its pods", pods_of(it)),
                ..Obstacle::default()
            })
        })
}

/// Some charts keep their standbys from being ready. So if all containers run, a pod that is not ready only gives its reason.
fn await_pods(
    world: &mut dyn Startup,
    manifests: &Manifests,
    config: &Config,
) -> Result<Option<String>, String> {
    let settled_after =
        SETTLED_AFTER[usize::from(manifests.objects().any(|it| it["kind"] == "CustomResourceDefinition"))];
    let (mut seen, mut progress_at, mut waited_at) = (BTreeSet::new(), Duration::ZERO, Duration::ZERO);
    activity::enter(Phase::Starting(vec!["the control plane".to_owned()]));
    while world.wait(ROUND) {
        let now = world.now();
        let Some(Obstacle { what, why, node, is_only_unready }) = obstacle(cluster_of(world), manifests)
        else {
            if now >= waited_at + settled_after {
                return Ok(None);
            }
            continue;
        };
        activity::enter(Phase::Starting(vec![what.clone()]));
        // The output of a probe may differ each time.
        let is_new = seen.insert(format!("{what} {}", why.split('(').next().unwrap_or_default()));
        (progress_at, waited_at) = (if is_new { now } else { progress_at }, now);
        if now > START_WITHIN.min(progress_at + PATIENCE) {
            let details =
                if let Some(node) = node { world.explanation(node) } else { failed_creation(world) };
            let advice = if why.contains("node affinity/selector") { node_labels::ADVICE } else { "" };
            let message =
                format!("{} s after the start of the cluster, {what} {why}{details}{advice}", now.as_secs());
            let may_go_on = is_only_unready && (config.starts_degraded || !config.is_surveyed());
            return if may_go_on { Ok(Some(message)) } else { Err(message) };
        }
    }
    Err("the cluster has not started".to_owned())
}

/// Quotes a controller that could not create a pod, as a further sentence.
fn failed_creation(world: &mut dyn Startup) -> String {
    let events = get(world, "/api/v1/events?fieldSelector=reason%3DFailedCreate");
    events["items"]
        .items()
        .last()
        .map(|event| format!(". A controller says: {}", event["message"].text()))
        .unwrap_or_default()
}

/// Describes the containers of all slots. In a survey they follow the nodes of the layout, which are not looked at.
fn add_instances(subject: &mut Subject, cluster: &Cluster) -> Result<(), String> {
    let is_surveyed = subject.is_surveyed();
    for slot in cluster.slots() {
        let end = slot.first_node + slot.names.len();
        subject.instances.resize(end, Instance::absent());
        subject.nodes.resize(end.max(subject.nodes.len()), Node::default());
        let is_live = cluster.pods().any(|pod| pod.uid() == slot.pod.uid() && !has_ended(pod));
        if !is_live && subject.nodes[slot.first_node..end].iter().any(|node| node.role < NodeRole::Service) {
            return Err(format!("the pod {} no longer exists: {HOW_TO_UPDATE}", slot.names[0]));
        }
        for (at, container) in containers_of(&slot.pod).enumerate() {
            let node = slot.first_node + at;
            subject.instances[node] = instance(cluster, slot, (at, container), is_live)?;
            subject.pod_addresses.extend(
                slot.pod["status"]["podIP"].text().parse::<std::net::Ipv4Addr>().map(|ip| (node, ip)),
            );
            if !is_surveyed {
                let Instance { name, image, .. } = subject.instances[node].clone();
                subject.nodes[node] = Node {
                    name,
                    image,
                    service: slot.group.clone(),
                    machine: Some(slot.names[0].clone()),
                    ..Node::default()
                };
            }
        }
    }
    Ok(())
}

fn instance(
    cluster: &Cluster,
    slot: &Slot,
    (at, container): (usize, &Value),
    is_live: bool,
) -> Result<Instance, String> {
    let is_init =
        at >= slot.pod["spec"]["containers"].items().len() && container["restartPolicy"] != "Always";
    let is_job = is_init || !is_live || slot.pod["metadata"]["ownerReferences"][0]["kind"] == "Job";
    let mut hints = hints::of_container(&slot.pod, container)?;
    hints.role = is_job.then_some(NodeRole::Job).or(hints.role);
    let environment = slot.environments.get(&(slot.first_node + at)).cloned().unwrap_or_default();
    Ok(Instance {
        name: slot.names[at].clone(),
        image: container["image"].text().to_owned(),
        address: identity_of(slot),
        host_names: services::names_of(cluster, &slot.pod),
        hints,
        hints_place: slot.names[at].clone(),
        command_environment: environment.clone(),
        environment,
        presence: match (is_job, container["ports"].is_null()) {
            (true, _) => Presence::Absent,
            (false, true) => Presence::Sidecar,
            (false, false) => Presence::Required,
        },
        may_end: false,
    })
}
