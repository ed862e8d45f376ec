//! Kubernetes objects as `helm template` and `kubectl get -o yaml` print them, for any chart.

mod lifecycle;
mod network;
mod objects;
mod operator;
mod pod;

use super::{haproxy, left_out, memgraph, other_software};
use crate::Error;
use crate::translation::containers::group::{self, Group, Process};
use crate::translation::containers::image::Family;
use crate::translation::containers::site::{Site, named_node};
use crate::translation::containers::{Program, files};
use crate::translation::deployment::{Deployment, Kind};
use crate::translation::formats::yaml::Node;
use crate::translation::input::AS_PROGRAMS;
use crate::translation::input::rules::is_listed;
use crate::translation::input::{Ledger, Place};
use crate::translation::redis::foreign;
use crate::translation::redis::line::last;
use crate::translation::redis::release::Release;
use objects::{Object, Objects};
use pod::Workload;

const RULES: &str = include_str!("../../../../rules/kubernetes.txt");

/// The kinds of objects that cannot change how the servers fail over.
const HARMLESS_KINDS: &str = "Namespace ServiceAccount Role RoleBinding ClusterRole ClusterRoleBinding PodDisruptionBudget PodSecurityPolicy \
    SecurityContextConstraints PriorityClass StorageClass PersistentVolume PersistentVolumeClaim ServiceMonitor PodMonitor PrometheusRule \
    CustomResourceDefinition ControllerRevision Endpoints EndpointSlice Event Lease Ingress IngressClass HTTPRoute Certificate Issuer \
    ClusterIssuer ExternalSecret SealedSecret ResourceQuota LimitRange";

const GET_ALL: &str = "give the output of `kubectl get statefulset,deployment,configmap,service -o yaml` in the namespace of the servers";

/// Reads the deployment that a set of objects describes.
pub(super) fn deployment(ledger: &Ledger, documents: &[Node], release: Release) -> Result<Deployment, Error> {
    let objects = Objects::of(documents);
    let mut workloads = Vec::new();
    let resource = objects.of_kind("RedisFailover").next();
    for object in objects.all() {
        foreign::check_name(object.kind, &format!("{}: ", object.node.place()))?;
        if resource.is_none() && object.is_workload() && !object.is_test() && !objects.has_owner_of(object) {
            workloads.push(Workload::read(ledger, &objects, object)?);
        }
    }
    let runs = |is: &dyn Fn(Program) -> bool| {
        workloads.iter().flat_map(Workload::launches).any(|launch| is(launch.program))
    };
    let (mut found, members) = match resource {
        Some(resource) => (operator::deployment(ledger, resource.node, release)?, Vec::new()),
        None if runs(&Program::is_data_node) => redis(ledger, &objects, &mut workloads, release)?,
        None if runs(&|program| program == Program::Memgraph) => memgraph(ledger, &mut workloads, release)?,
        None => return Err(no_servers(&objects, &workloads, documents[0].entry.place())),
    };
    // Beside a RedisFailover no workload is evaluated, so this looks at the objects.
    for object in objects.all().filter(|object| !object.is_test() && !objects.has_owner_of(object)) {
        for server in servers_with_data(object) {
            found.leave_out(object.name, server);
        }
    }
    account_workloads(ledger, &workloads, &members, &mut found)?;
    let members: Vec<&Workload> = members.iter().map(|at| &workloads[*at]).collect();
    network::account(&objects, &members, &mut found);
    for object in objects.all() {
        match object.kind {
            "RedisFailover" if resource.is_some_and(|resource| std::ptr::eq(resource, object)) => {}
            _ if object.is_workload() && resource.is_some() => {
                object.node.ignore("the RedisFailover describes the pods of its operator")
            }
            _ if object.is_test() => object.node.ignore("it runs only for `helm test`"),
            _ if objects.has_owner_of(object) && object.is_workload() => {
                object.node.ignore("its owner describes it")
            }
            "ConfigMap" | "Secret" => object.node.ignore("no container of the servers reads it"),
            kind if is_listed(HARMLESS_KINDS, kind) => {
                object.node.ignore("objects of this kind do not change how the servers run")
            }
            "HorizontalPodAutoscaler"
                if members
                    .iter()
                    .all(|member| object.node.at("spec/scaleTargetRef/name").peek() != Some(member.name)) =>
            {
                object.node.ignore("it scales another workload");
            }
            "Service" | "NetworkPolicy" => {}
            _ if object.is_workload() => {}
            _ => object.node.reject("we do not know what objects of this kind do to the servers"),
        }
        object.node.apply_rules(&[RULES]);
    }
    Ok(found)
}

/// Returns the servers in a workload that keep data and have no model. Jobs and init containers exit, so they are no servers.
fn servers_with_data(object: &Object<'_>) -> Vec<&'static str> {
    if !object.is_workload() || ["Job", "CronJob"].contains(&object.kind) {
        return Vec::new();
    }
    if object.node.at("spec/replicas").peek_integer() == Some(0) {
        return Vec::new();
    }
    let containers = object.template().at("spec/containers").items();
    let servers = containers.filter_map(|container| {
        let command = container.get("command").items().chain(container.get("args").items());
        let command = Vec::from_iter(command.filter_map(|word| word.peek()));
        left_out::server_of_container(container.get("image").peek()?, &command)
    });
    servers.collect()
}

fn no_servers(objects: &Objects<'_>, workloads: &[Workload<'_>], place: Place) -> Error {
    let all = objects.all().map(|object| object.node.peek_json()).collect();
    if let Some(error) = other_software::refusal(&place.at(0), &all, &[]) {
        return error;
    }
    let help =
        format!("{GET_ALL}. To test a server other than Redis, Valkey, Pika or Memgraph, {AS_PROGRAMS}");
    let is_custom = |object: &&Object<'_>| {
        let group =
            object.node.get("apiVersion").peek().and_then(|text| text.split_once('/')).unwrap_or_default().0;
        let is_of_operator =
            group.contains('.') && !group.ends_with(".k8s.io") && !is_listed(HARMLESS_KINDS, object.kind);
        is_of_operator && workloads.is_empty()
            || is_listed("*Redis* *Valkey* *Memgraph* HelmRelease Application", object.kind)
    };
    if let Some(object) = objects.all().find(is_custom) {
        let what = format!(
            "`kind: {}` is not known; of the resources of operators, only RedisFailover is read",
            object.kind
        );
        return object.node.place().error(&what, &help);
    }
    let containers =
        workloads.iter().filter_map(|workload| workload.pods.first()).flat_map(|pod| &pod.containers);
    let reasons =
        containers.filter_map(|own| own.container.why_no_server(own.name, &own.started, &own.problems));
    place.at(0).error(
        &format!(
            "we found no pod that runs a server of Redis, Valkey, Pika or Memgraph{}",
            reasons.collect::<String>()
        ),
        &help,
    )
}

/// Returns the deployment and the positions of its workloads, the primary's first.
fn redis(
    ledger: &Ledger,
    objects: &Objects<'_>,
    workloads: &mut [Workload<'_>],
    release: Release,
) -> Result<(Deployment, Vec<usize>), Error> {
    let (mut processes, mut calls, mut without_volume) = (Vec::new(), Vec::new(), Vec::new());
    for (at, workload) in workloads.iter().enumerate() {
        for (nth, pod) in workload.pods.iter().enumerate() {
            let asks_for_role = pod.calls().any(|call| call.asks_for_role());
            // These belong to the choice of the primary, which the drill `pods-start-together` is about.
            let chooses_primary =
                |call: &&_| asks_for_role && workload.runs_redis() && lifecycle::is_about_roles(call);
            calls.extend(pod.calls().filter(|call| !chooses_primary(call)).cloned());
            for own in &pod.containers {
                for launch in own.started.launches.iter().filter(|launch| launch.program.is_redis()) {
                    let lines = own.container.options(ledger, &pod.volumes, launch)?;
                    let folder = files::absolute(
                        &launch.working_dir,
                        last(&lines, &["dir", "db-path"]).map_or(".", |line| line.word(1)),
                    );
                    let mut process = Process::new(workload.name, at, &own.container.image, launch, lines);
                    (process.hosts, process.count, process.asks_for_role) =
                        (network::hosts(objects, workload, pod), pod.count, asks_for_role);
                    process.site = Site::of_pod(at, nth, workload.spec());
                    if !process.is_sentinel() && !pod.volumes.is_persistent(&own.container.mounts, &folder) {
                        without_volume.push(at);
                    }
                    processes.push(process);
                }
            }
        }
    }
    let is_primary = |process: &&Process| {
        process.program == Program::Redis && !process.lines.iter().any(|line| line.is_of_replica())
    };
    let primaries: Vec<(usize, u32)> =
        processes.iter().filter(is_primary).map(|process| (process.owner, process.count)).collect();
    let Group { mut deployment, members } = group::join(ledger, processes, &calls, "pods", release)?;
    let mut owners: Vec<usize> = members.iter().map(|member| member.owner).collect();
    let sentinels = || members.iter().filter(|member| member.is_sentinel());
    let facts = lifecycle::Facts {
        has_own_services: network::has_own_services(objects, &workloads[owners[0]]),
        sentinels_are_apart: sentinels().any(|sentinel| sentinel.owner != owners[0]),
        replicas_are_apart: members.iter().any(|member| !member.is_sentinel() && member.owner != owners[0]),
        each_pod_may_lead: primaries
            .iter()
            .filter(|(owner, _)| *owner == owners[0])
            .map(|(_, count)| count)
            .sum::<u32>()
            > 1,
    };
    let mut unique = std::collections::BTreeSet::new();
    owners.retain(|owner| unique.insert(*owner));
    for (nth, owner) in owners.iter().enumerate() {
        let lifecycle = lifecycle::read(ledger, &mut workloads[*owner], &mut deployment)?;
        if nth == 0 {
            lifecycle.apply(&workloads[*owner], &facts, &mut deployment);
        }
    }
    let mut deployment = deployment.on_volumes(!without_volume.contains(&owners[0]));
    for (at, workload) in workloads.iter().enumerate() {
        let Some(launch) = workload.launches().find(|launch| launch.program == Program::HaProxy) else {
            continue;
        };
        if deployment.system["sentinel"]["proxy"].is_null()
            && haproxy::apply_launch(ledger, launch, &mut deployment)?
            && !owners.contains(&at)
        {
            owners.push(at);
        }
    }
    Ok((deployment, owners))
}

fn memgraph(
    ledger: &Ledger,
    workloads: &mut [Workload<'_>],
    release: Release,
) -> Result<(Deployment, Vec<usize>), Error> {
    let (mut servers, mut owners, mut is_kept) = (memgraph::Servers::default(), Vec::new(), true);
    for (at, workload) in workloads.iter().enumerate() {
        let pods = workload.pods.iter().enumerate();
        for (nth, pod, own) in
            pods.flat_map(|(nth, pod)| pod.containers.iter().map(move |own| (nth, pod, own)))
        {
            let site = Site::of_pod(at, nth, workload.spec());
            if servers.add_container(
                ledger,
                &own.container,
                &pod.volumes,
                &own.started,
                (&site, pod.count),
            )? {
                is_kept &= pod.volumes.is_persistent(&own.container.mounts, "/var/lib/memgraph/mg_data");
                owners.extend((!owners.contains(&at)).then_some(at));
            }
        }
    }
    let mut deployment = servers.deployment(release)?.on_volumes(is_kept);
    let is_automatic =
        |at: &usize| workloads[*at].object.node.at("spec/updateStrategy/type").text() != Some("OnDelete");
    deployment.pods_together = owners.len() > 1 && owners.iter().all(is_automatic);
    deployment.in_kubernetes = true;
    for owner in &owners {
        lifecycle::read(ledger, &mut workloads[*owner], &mut deployment)?;
    }
    Ok((deployment, owners))
}

/// Accounts for each workload and container: as a part of the deployment, as a bystander, or as something that is not understood.
fn account_workloads(
    ledger: &Ledger,
    workloads: &[Workload<'_>],
    members: &[usize],
    found: &mut Deployment,
) -> Result<(), Error> {
    let mut clients = Vec::new();
    for (at, workload) in workloads.iter().enumerate() {
        let containers = || workload.pods.iter().take(1).flat_map(|pod| &pod.containers);
        let is_helper = workload.launches().next().is_none()
            && containers().any(|own| own.container.image.is_of_server() || !own.started.calls.is_empty());
        let is_member = members.contains(&at);
        for own in containers().filter(|_| is_member || is_helper) {
            let is_followed = own.is_init || is_helper || !own.started.launches.is_empty();
            if own.container.image.family == Family::Observer {
                own.node.ignore("the container only observes the servers");
            } else if !is_followed || own.is_init && own.container.is_opaque() {
                own.node.ignore("it is reported as a whole");
                let why = "it runs in the pods of the servers, and we do not know what it does to them";
                ledger.add(own.node.place(), &format!("container {}", own.name))?.reject(why);
            } else {
                own.problems.iter().try_for_each(|(place, name, why)| {
                    ledger.add(place.clone(), name).map(|entry| entry.reject(why))
                })?;
                found.warnings.extend(own.container.account(
                    ledger,
                    own.name,
                    &own.started,
                    own.is_init || is_helper,
                )?);
            }
        }
        if is_member {
            if workload.object.kind == "DaemonSet" {
                workload.object.node.get("kind").reject("the number of its pods is not in the manifest");
            }
        } else if let Some(server) = containers().find_map(|own| left_out::started_server(&own.started)) {
            found.leave_out(workload.name, server);
            workload.object.node.ignore("it is reported as a whole");
        } else if !servers_with_data(workload.object).is_empty() {
            workload.object.node.ignore("it is reported as a whole");
        } else if is_helper
            || workload.launches().next().is_some()
            || containers().all(|own| own.container.image.family == Family::Observer)
        {
            workload.object.node.ignore("the workload runs commands that are accounted for one by one, observes, or is another deployment");
        } else if containers().any(|own| own.container.may_be_server(workload.name)) {
            workload.object.node.ignore("it is reported as a whole");
            let name = format!("{} {}", workload.object.kind, workload.name);
            ledger
                .add(workload.object.node.place(), &name)?
                .reject("it may be a server, a proxy or an operator, but its image is not known");
        } else {
            clients.push(format!("`{}`", workload.name));
            workload.object.node.ignore("the workload is an application");
        }
    }
    if !clients.is_empty() {
        found.assumed.push(format!(
            "these workloads at most use the servers, and do not manage them: {}",
            clients.join(", ")
        ));
    }
    if !members.is_empty() && (found.nodes > 1 || found.kind == Kind::Memgraph) {
        let is_tied = members.iter().any(|at| named_node(workloads[*at].spec()).is_some());
        let which = if is_tied { " that names none" } else { "" };
        found
            .assumed
            .push(format!("a node of Kubernetes for each pod{which}: rules of affinity are not evaluated"));
    }
    Ok(())
}
