//! Lets the discovery find the servers in the pods, once those are ready.

use super::kind::ObjectKind;
use super::manifests::Manifests;
use super::placement;
use super::readiness::{await_pods, get};
use super::{
    Config, Container, DiscoveredCluster, hints, identity_of, namespace, operators, programs, secrets,
    services, standby,
};
use crate::Findings;
use crate::RealPrograms;
use crate::discovery::nodes::Node;
use crate::discovery::watch::{self, Formation, Memory, Watch};
use crate::discovery::{HOW_TO_UPDATE, Instance, Presence, Subject, Wording, stores, summary};
use crate::first_start::DiscoveryState;
use firedrill_binary::{Startup, TwoWatchers};
use firedrill_checkers::record::Sentence;
use firedrill_engine::topology::NodeRole;
use firedrill_kubelet::object::{Object, containers_of, has_ended};
use firedrill_kubelet::{Cluster, Slot};
use serde_json::Value;
use std::any::Any;
use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

pub(super) fn cluster_of(world: &dyn Startup) -> &Cluster {
    world
        .orchestrator()
        .and_then(|it| (it as &dyn Any).downcast_ref())
        .expect("this system has given the world a cluster")
}

pub(super) fn subject_of(manifests: &Manifests, config: &Config) -> Result<Subject, String> {
    Subject {
        instances: Vec::new(),
        nodes: config.containers.iter().map(Container::as_node).collect(),
        hints: manifests.hints.project.clone(),
        catalog: manifests.catalog.clone(),
        hints_place: manifests.hints.place.to_string(),
        shards: config.shards.clone(),
        read_endpoints: config.read_endpoints.clone(),
        follows_application: config.follows_application,
        size: config.size.clone(),
        largest_volume: manifests.largest_volume(),
        starts_degraded: config.starts_degraded,
        has_parallel_pods: manifests.workloads().any(|it| it["spec"]["podManagementPolicy"] == "Parallel"),
        is_in_pods: true,
        read_secrets: Some(secrets::read),
        application: config.tested_application.clone(),
        managed: config.managed.clone(),
        store: config.store.clone(),
        age: config.age.clone(),
        services_of_pair: manifests.services_of_pair.clone(),
        ..Subject::default()
    }
    .for_its_store()
    .with_texts(manifests.texts(), config.date.as_deref())
}

/// Adds the clients and the watcher to the programs.
pub(super) fn prepare(
    manifests: Manifests,
    config: &Config,
    clients: Range<usize>,
    real: &mut RealPrograms,
) -> Result<(), String> {
    let subject = subject_of(&manifests, config)?;
    real.deployment.date = subject.date;
    watch::add_clients(&subject, clients.clone(), &mut real.deployment)
        .map_err(|why| manifests.passwords.hide(&why))?;
    let findings = real.findings.clone();
    let config = config.clone();
    let passwords = manifests.passwords.iter().map(str::to_owned).collect();
    findings.replace(Findings {
        digests: programs::digests(&config, &manifests)?,
        passwords,
        ..Findings::default()
    });
    let of_first = subject_of(&manifests, &Config { store: None, ..config.clone() })?;
    // A client program is a part of the world, which only the first store has.
    let may_share = ![&of_first, &subject].into_iter().any(watch::has_client_program);
    let of_first = may_share.then_some(of_first);
    let start = Rc::new(Start { manifests, config, subject, of_first, clients, findings });
    if start.config.continues_survey {
        let first = start.clone();
        let second = start.clone();
        real.deployment.two_watchers = Some(TwoWatchers::new(
            start.identity(),
            Box::new(move |world| Ok(first.survey(world).map_err(|why| first.explained(why, world))?.into())),
            Box::new(move |world, seen| {
                second.follow_survey(world, seen.into()).map_err(|why| second.explained(why, world))
            }),
        ));
    }
    real.deployment.watcher =
        Some(Box::new(move |world| start.watch(world, None).map_err(|why| start.explained(why, world))));
    Ok(())
}

struct Start {
    manifests: Manifests,
    config: Config,
    subject: Subject,
    /// The pods as the first store's discovery sees them. It is `None` if the stores cannot share a start.
    of_first: Option<Subject>,
    clients: Range<usize>,
    findings: Rc<RefCell<Findings>>,
}

/// A cluster that has formed, before the way to it is known.
struct Formed {
    subject: Subject,
    formation: Formation,
    memory: Memory,
    release: String,
    /// The reason why a pod is not ready.
    not_ready: Option<String>,
}

impl Start {
    fn identity(&self) -> String {
        let it = &self.config;
        let hints = &self.subject.hints;
        let cluster =
            (&it.namespace, &it.node_labels, it.proxy_delay, it.dns_cache, it.attach_time, it.placement);
        let images = (&it.replace_images, &it.control_plane);
        let clients = (&hints.check, &hints.test, &hints.invariant, watch::has_client_program(&self.subject));
        let files = (&self.findings.borrow().digests, self.manifests.secrets());
        let store = if self.of_first.is_some() { &None } else { &it.store };
        format!("{:?}", (files, cluster, images, clients, it.outside_clients, store))
    }

    /// Waits for a cluster, as if no drills existed.
    fn form(&self, world: &mut dyn Startup, subject: &Subject, memory: Memory) -> Result<Formed, String> {
        let mut subject = Subject { nodes: Vec::new(), shards: Vec::new(), ..subject.clone() };
        let not_ready = await_pods(world, &self.manifests, &self.config.without_roles())?;
        add_instances(&mut subject, cluster_of(world), &self.manifests)?;
        let findings = &mut *self.findings.borrow_mut();
        let mut watch = Watch::new(world, &subject, self.clients.clone(), &mut findings.passwords);
        watch.memory = memory;
        let (formation, release) = await_cluster(&mut watch, not_ready.clone())?;
        let memory = watch.memory;
        Ok(Formed { subject, formation, memory, release, not_ready })
    }

    /// The only store is discovered at once, and each of several in a copy of the world.
    fn survey(&self, world: &mut dyn Startup) -> Result<DiscoveryState, String> {
        let formed = self.form(world, self.of_first.as_ref().unwrap_or(&self.subject), Memory::default())?;
        let has_several =
            self.config.store.is_some() || !stores::further(&formed.subject, &formed.formation).is_empty();
        if self.of_first.is_some() && has_several {
            return Ok(DiscoveryState::new(None, formed.memory, &self.findings.borrow()));
        }
        self.find_roles(world, formed)
    }

    /// Prepares a run. Before the drills exist, it discovers one of the stores that share the survey instead.
    fn follow_survey(&self, world: &mut dyn Startup, seen: DiscoveryState) -> Result<(), String> {
        if self.config.has_stored_roles() {
            return self.watch(world, Some(seen));
        }
        let (_, memory) = seen.resume(&mut self.findings.borrow_mut());
        let formed = self.form(world, &self.subject, memory)?;
        self.find_roles(world, formed).map(drop)
    }

    /// Examines a cluster, and puts the discovered pods into the findings.
    fn find_roles(&self, world: &mut dyn Startup, formed: Formed) -> Result<DiscoveryState, String> {
        let Formed { subject, mut formation, memory, release, not_ready } = formed;
        let manifests = &self.manifests;
        let config = self.config.without_roles();
        let findings = &mut *self.findings.borrow_mut();
        let mut watch = Watch::new(world, &subject, self.clients.clone(), &mut findings.passwords);
        watch.memory = memory;
        findings.software = find_route(&mut watch, &mut formation, &config, &release)?;
        let services = services::for_reads(cluster_of(watch.world), &formation, &config);
        watch.discover_reads(&mut formation, &services)?;
        watch.compare_members(&mut formation, manifests.scripts())?;
        watch.discover_size(&mut formation)?;
        let cluster = cluster_of(watch.world);
        let mut discovered =
            DiscoveredCluster::new(cluster, &subject, &config, &formation, &findings.software);
        discovered.warnings.splice(0..0, blocked_traffic(cluster, &[false]));
        complete(&mut discovered, manifests, not_ready.as_deref())?;
        discovered.with_standby = watch
            .single_database(&formation)
            .and_then(|it| standby::planned(&discovered.config, it, (cluster, manifests)));
        let quorums = summary::voting_groups(&subject, &formation);
        let rules = placement::Rules::new(cluster, manifests, &discovered, &quorums);
        rules.add_to(&mut discovered, manifests, &mut |path| get(watch.world, path));
        let memory = watch.memory;
        findings.discovered_pods = Some(discovered);
        Ok(DiscoveryState::new(Some(formation), memory, findings))
    }

    /// Waits until the pods have the roles that the drills expect, and prepares the run.
    fn watch(&self, world: &mut dyn Startup, seen: Option<DiscoveryState>) -> Result<(), String> {
        let config = &self.config;
        let findings = &mut *self.findings.borrow_mut();
        let (formed, memory): (_, Option<Memory>) = seen.map(|seen| seen.resume(findings)).unzip();
        let agrees = findings.discovered_pods.as_ref().is_some_and(|it| config.agrees_with(&it.config));
        let not_ready = if agrees { None } else { await_pods(world, &self.manifests, config)? };
        let mut subject = self.subject.clone();
        add_instances(&mut subject, cluster_of(world), &self.manifests)?;
        let mut watch = Watch::new(world, &subject, self.clients.clone(), &mut findings.passwords);
        watch.memory = memory.unwrap_or_default();
        let mut formation = match formed.flatten() {
            Some(formation) if agrees => formation,
            _ => {
                let (mut formation, release) = await_cluster(&mut watch, not_ready)?;
                findings.software = find_route(&mut watch, &mut formation, config, &release)?;
                formation
            }
        };
        watch.restore_reads(&mut formation)?;
        findings.setup = Some(watch.setup(&formation));
        watch.prepare_run(&formation)
    }

    /// Puts the likely causes of a failed start before its message, which ends with the last lines of a container.
    fn explained(&self, why: String, world: &dyn Startup) -> String {
        let blocked = blocked_traffic(cluster_of(world), &[true, false]);
        let causes = Vec::from_iter(namespace::misplaced_service(&self.manifests).into_iter().chain(blocked));
        if causes.is_empty() {
            why
        } else {
            format!("{}. The start has failed: {why}", causes.join(". Also, "))
        }
    }
}

/// Finds the servers, and the release of Kubernetes. `not_ready` is the better explanation if they form no cluster.
fn await_cluster(watch: &mut Watch<'_>, not_ready: Option<String>) -> Result<(Formation, String), String> {
    let release = get(watch.world, "/version")["gitVersion"].text().trim_start_matches('v').to_owned();
    let with_help = |why| format!("{why}\n  help: {}", Wording::Manifests.how_to_set_up());
    Ok((watch.await_cluster().map_err(|why| not_ready.map_or(why, with_help))?, release))
}

/// Finds the way to the servers, and returns the names of the software.
fn find_route(
    watch: &mut Watch<'_>,
    formation: &mut Formation,
    config: &Config,
    release: &str,
) -> Result<String, String> {
    services::choose(watch, formation, config)?;
    watch.follow_application(formation)?;
    Ok(format!("{} on Kubernetes {release}", watch.software(formation)))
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

/// Adds to the discovery what only the manifests tell, and the reason why a pod is not ready.
fn complete(
    discovered: &mut DiscoveredCluster,
    manifests: &Manifests,
    not_ready: Option<&str>,
) -> Result<(), String> {
    let is_on_delete = |name: &&String| {
        let is_named = |it: &&Value| name.strip_prefix("statefulset/") == Some(it.name());
        manifests.workloads().filter(is_named).any(|it| it["spec"]["updateStrategy"]["type"] == "OnDelete")
    };
    let pods = &mut discovered.pods;
    pods.on_delete_workloads = pods.rolling_workloads.iter().filter(is_on_delete).cloned().collect();
    pods.rolling_workloads.retain(|name| manifests.rolls(name));
    discovered.pods.ready_time.0 += manifests
        .workloads()
        .filter_map(|it| it["spec"]["minReadySeconds"].seconds())
        .max()
        .unwrap_or_default();
    discovered.assumed.extend(manifests.assumed());
    discovered.warnings.splice(0..0, namespace::misplaced_service(manifests));
    discovered.config.starts_degraded |= not_ready.is_some();
    discovered.warnings.extend(not_ready.map(Sentence::without_last_lines).map(str::to_owned));
    discovered.config.digests = programs::digests(&discovered.config, manifests)?;
    discovered.left_out = manifests.left_out.clone();
    Ok(())
}

/// Describes the containers of all slots. Those that were not foreseen follow the other nodes of the layout, which are not looked at.
fn add_instances(subject: &mut Subject, cluster: &Cluster, manifests: &Manifests) -> Result<(), String> {
    let has_stored_roles = subject.has_stored_roles();
    subject.service_names = services::by_address(cluster);
    for slot in cluster.slots() {
        let end = slot.first_node + slot.names.len();
        subject.instances.resize(end, Instance::absent());
        subject.nodes.resize(end.max(subject.nodes.len()), Node::default());
        let is_live = cluster.pods().any(|pod| pod.uid() == slot.pod.uid() && !has_ended(pod));
        if !is_live && subject.nodes[slot.first_node..end].iter().any(|node| node.role < NodeRole::Service) {
            return Err(format!("the pod {} no longer exists: {HOW_TO_UPDATE}", slot.names[0]));
        }
        let resource = operators::resource_of(manifests, slot);
        let of_operator =
            operators::is_operator(manifests, slot, cluster.slots()).then_some(NodeRole::Operator);
        for (at, container) in containers_of(&slot.pod).enumerate() {
            let node = slot.first_node + at;
            let mut instance = instance(cluster, slot, (at, container), is_live)?;
            instance.hints.role = instance.hints.role.or(of_operator);
            instance.join_or_avoid(subject.store.as_ref());
            subject.instances[node] = instance;
            subject.resources.extend(resource.clone().map(|it| (node, it)));
            subject.pod_addresses.extend(
                slot.pod["status"]["podIP"].text().parse::<std::net::Ipv4Addr>().map(|ip| (node, ip)),
            );
            if !has_stored_roles {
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
    let is_job =
        is_init || !is_live || ObjectKind::of(&slot.pod["metadata"]["ownerReferences"][0]) == ObjectKind::Job;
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
        in_memory: Vec::new(),
    })
}
