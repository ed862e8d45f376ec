//! Docker Compose: finds the services that run servers, and accounts for all others.

mod service;

use super::{Inputs, haproxy, left_out, memgraph, other_software};
use crate::Error;
use crate::translation::containers::group::{self, Group, Process};
use crate::translation::containers::image::Family;
use crate::translation::containers::site::Site;
use crate::translation::containers::{Program, files};
use crate::translation::deployment::{Deployment, Kind};
use crate::translation::formats::yaml::{Cursor, Node};
use crate::translation::input::AS_PROGRAMS;
use crate::translation::input::Ledger;
use crate::translation::redis::line::last;
use crate::translation::redis::release::Release;
use firedrill_compose::Loader;
use serde_json::json;
use service::Service;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The next step for a project that the models cannot stand for.
pub(super) const WITH_REAL: &str =
    "add --real to test the containers themselves (`firedrill manual compose`)";

const RULES: &str = include_str!("../../../../rules/compose.txt");

const SAME_ADDRESS: &str = "containers return under their old address: without `ipv4_address` Docker may give them another (`new_address` of a fault)";

/// Reads the deployment of a Compose project.
pub(super) fn deployment(
    ledger: &Ledger,
    documents: Vec<(PathBuf, Node)>,
    inputs: &Inputs<'_>,
    env_files: &[PathBuf],
    release: Release,
) -> Result<Deployment, Error> {
    let mut loader = Loader::new(ledger, inputs.environment);
    let project = loader.load(documents, env_files)?;
    let project = project.cursor();
    let profiles = if inputs.profiles.is_empty() { &loader.profiles[..] } else { inputs.profiles };
    let (mut services, mut inactive) = (Vec::new(), Vec::new());
    for (name, node) in project.get("services").fields() {
        let is_active = firedrill_compose::is_active(node, profiles);
        match is_active.then(|| Service::read(ledger, &loader, project, name, node)).transpose()? {
            Some(service) if service.count > 0 => services.push(service),
            Some(service) => ignore(&service, "the service has no containers"),
            None => {
                inactive.push(format!("`{name}` ({})", node.get("profiles").texts().join(", ")));
                node.ignore("the service's profile is not active");
            }
        }
    }
    let runs = |is: &dyn Fn(Program) -> bool| {
        services.iter().flat_map(|service| &service.started.launches).any(|launch| is(launch.program))
    };
    let (mut found, members) = if runs(&Program::is_data_node) {
        redis(ledger, &services, release)?
    } else if runs(&|program| program == Program::Memgraph) {
        memgraph(ledger, &services, release)?
    } else {
        let with_real = format!("\n  help: {}\n  help: ", WITH_REAL);
        let error = no_servers(project, &services, &inactive).to_string();
        return Err(Error::BadInput(error.replacen("\n  help: ", &with_real, 1)));
    };
    account(ledger, &services, &members, &mut found)?;
    project.apply_rules(&[RULES]);

    found.in_docker = true;
    found.stays_down = !services[members[0]].restarts();
    if found.stays_down {
        found.used.push(format!("no `restart` of `{}`: killed, it stays down", services[members[0]].name));
    }
    found.assumed.extend(about_network(&services, &members, &found));
    if !inactive.is_empty() {
        found.assumed.push(format!(
            "{} do not run, because their profiles are not active (`--profile`)",
            inactive.join(", ")
        ));
    }
    found.used.extend(
        loader.override_file.iter().map(|path| format!("{}, which Compose reads by itself", path.display())),
    );
    let from_shell = Vec::from_iter(loader.from_shell.take());
    if !from_shell.is_empty() {
        found.used.push(format!("variables of this shell: {}", from_shell.join(", ")));
    }
    Ok(found)
}

fn no_servers(project: Cursor<'_>, services: &[Service<'_>], inactive: &[String]) -> Error {
    let images: Vec<&str> = services.iter().map(|service| &*service.container.image.name).collect();
    if let Some(error) = other_software::refusal(&project.place().at(0), &project.peek_json(), &images) {
        return error;
    }
    let reasons = services.iter().filter_map(|service| {
        service.container.why_no_server(service.name, &service.started, &service.problems)
    });
    let help = match inactive {
        [] => format!(
            "give the servers' configuration files instead, such as redis.conf or patroni.yml. To test another server, {AS_PROGRAMS}"
        ),
        _ => {
            format!("choose a profile with --profile; these services are not active: {}", inactive.join(", "))
        }
    };
    project.place().at(0).error(
        &format!(
            "we found no service that runs a server of Redis, Valkey, Pika or Memgraph{}",
            reasons.collect::<String>()
        ),
        &help,
    )
}

/// Returns the deployment and the positions of its services, the primary's first.
fn redis(
    ledger: &Ledger,
    services: &[Service<'_>],
    release: Release,
) -> Result<(Deployment, Vec<usize>), Error> {
    let mut processes = Vec::new();
    for (at, service) in services.iter().enumerate() {
        let Service { name, container, volumes, started, .. } = service;
        // `links` gives a service further names in the containers that link to it.
        let links = services.iter().flat_map(|other| other.node.get("links").texts());
        let aliases = links.filter_map(|link| {
            link.split_once(':').filter(|(target, _)| target == name).map(|(_, alias)| alias.to_owned())
        });
        let hosts: BTreeSet<String> = if started.runs_redis() {
            service.hosts().into_iter().chain(aliases).collect()
        } else {
            continue;
        };
        for launch in started.launches.iter().filter(|launch| launch.program.is_redis()) {
            let mut process =
                Process::new(name, at, &container.image, launch, container.options(ledger, volumes, launch)?);
            let folder = files::absolute(
                &launch.working_dir,
                last(&process.lines, &["dir"]).map_or(".", |line| line.word(1)),
            );
            if let Some(volume) = volumes
                .holding(&container.mounts, &folder)
                .filter(|volume| volume.is_in_memory && !process.is_sentinel())
            {
                ledger
                    .add(volume.place.clone(), "tmpfs")?
                    .reject("it holds the data, which is then lost at each restart");
            }
            (process.hosts, process.published, process.count) =
                (hosts.clone(), service.published(), service.count);
            process.site = Site::of_service(at, service.node);
            process.asks_for_role = started.calls.iter().any(|call| call.asks_for_role());
            processes.push(process);
        }
    }
    let calls: Vec<_> = services.iter().flat_map(|service| service.started.calls.iter().cloned()).collect();
    let Group { mut deployment, members } = group::join(ledger, processes, &calls, "services", release)?;
    let asks = |member: &&Process| {
        !member.is_sentinel() && services[member.owner].started.calls.iter().any(|call| call.asks_sentinel())
    };
    match members.iter().find(asks).filter(|_| deployment.has_sentinels()) {
        Some(member) if member.owner == members[0].owner => {
            deployment.system["sentinel"]["data"]["start_script"] = json!("asks_sentinels");
            deployment
                .used
                .push(format!("`{}` asks the sentinels for the primary when it starts", member.service));
        }
        Some(member) => deployment
            .cannot
            .push(format!("`{}` asking the sentinels for the primary when it starts", member.service)),
        None => {}
    }
    let mut owners: Vec<usize> = members.iter().map(|member| member.owner).collect();
    for (at, service) in services.iter().enumerate() {
        let Some(launch) = service.started.launch_of(Program::HaProxy) else { continue };
        if deployment.system["sentinel"]["proxy"].is_null()
            && haproxy::apply_launch(ledger, launch, &mut deployment)?
        {
            owners.push(at);
        }
    }
    Ok((deployment, owners))
}

fn memgraph(
    ledger: &Ledger,
    services: &[Service<'_>],
    release: Release,
) -> Result<(Deployment, Vec<usize>), Error> {
    let (mut servers, mut owners) = (memgraph::Servers::default(), Vec::new());
    for (at, service) in services.iter().enumerate() {
        if servers.add_container(
            ledger,
            &service.container,
            &service.volumes,
            &service.started,
            (&Site::of_service(at, service.node), service.count),
        )? {
            owners.push(at);
        }
    }
    Ok((servers.deployment(release)?, owners))
}

/// Accounts for each service: as a part of the deployment, as a bystander, or as something that is not understood.
fn account(
    ledger: &Ledger,
    services: &[Service<'_>],
    members: &[usize],
    found: &mut Deployment,
) -> Result<(), Error> {
    let mut clients = Vec::new();
    for (at, service) in services.iter().enumerate() {
        let Service { name, node, container, started, .. } = service;
        let is_helper =
            started.launches.is_empty() && (container.image.is_of_server() || !started.calls.is_empty());
        if members.contains(&at) || is_helper {
            service.problems.iter().try_for_each(|(place, name, why)| {
                ledger.add(place.clone(), name).map(|entry| entry.reject(why))
            })?;
        }
        if members.contains(&at) {
            found.warnings.extend(container.account(ledger, name, started, false)?);
            // Each of these is read for the primary only, but all services have them.
            service.restarts();
            service.published();
            service.hosts();
            let unloaded = container
                .mounts
                .iter()
                .filter(|mount| !mount.is_layer && mount.path.ends_with(".conf") && !mount.was_read.get());
            for mount in unloaded.filter(|_| started.unfollowed.is_empty() && service.problems.is_empty()) {
                found.warnings.push(format!(
                    "`{name}` mounts {}, but does not load it: name the file in `command`. If it turns `appendonly` on, a server \
                     that has only a snapshot starts empty",
                    mount.path
                ));
            }
            let (own, of_primary) = (service.networks(), services[members[0]].networks());
            if own.zip(of_primary).is_some_and(|(own, of_primary)| own.is_disjoint(&of_primary)) {
                ledger.add(node.place(), name)?.reject("it shares no network with the primary");
            }
            continue;
        }
        if let Some(server) = server_with_data(service, services) {
            found.leave_out(name, server);
            ignore(service, "it is reported as a whole");
            continue;
        }
        let controls_docker = container.mounts.iter().any(|mount| mount.path.ends_with("docker.sock"));
        if is_helper {
            started.unfollowed.iter().try_for_each(|(place, name, why)| {
                ledger.add(place.clone(), name).map(|entry| entry.reject(why))
            })?;
            ignore(service, "the service only runs commands, which are accounted for one by one");
        } else if !started.launches.is_empty() || container.image.family == Family::Observer {
            ignore(service, "the service observes the servers, or is another deployment");
        } else if container.may_be_server(name) || controls_docker && container.image.name.contains("heal") {
            let reason = service.problems.first().map_or_else(
                || format!("the image `{}` is not known", container.image.name),
                |(.., why)| why.clone(),
            );
            ignore(service, "it is reported as a whole");
            ledger
                .add(node.place(), &format!("services.{name}"))?
                .reject(&format!("it may be a server, a sentinel or a proxy, but {reason}"));
        } else if !node.get("image").exists() && !node.get("build").exists() {
            node.reject(
                "it has neither `image` nor `build`; check its indentation, or give the file that it adds to",
            );
        } else {
            clients.push(format!("`{name}`"));
            ignore(service, "the service is an application");
        }
    }
    if !clients.is_empty() {
        found.assumed.push(format!(
            "these services at most use the servers, and do not manage them: {}",
            clients.join(", ")
        ));
    }
    Ok(())
}

/// Returns the server that a service outside the model runs, if that server keeps data.
fn server_with_data(service: &Service<'_>, all: &[Service<'_>]) -> Option<&'static str> {
    let awaits_its_exit = |other: &Service<'_>| {
        let condition = other.node.get("depends_on").get(service.name).get("condition");
        condition.peek() == Some("service_completed_successfully")
    };
    if all.iter().any(awaits_its_exit) {
        return None;
    }
    let container = &service.container;
    let command = container.entrypoint.iter().chain(&container.command).flatten();
    let command = Vec::from_iter(command.map(|chunk| &*chunk.text));
    left_out::started_server(&service.started)
        .or_else(|| left_out::server_of_container(&container.image.name, &command))
}

fn ignore(service: &Service<'_>, reason: &'static str) {
    service.node.ignore(reason);
    service
        .container
        .variables
        .values()
        .filter_map(|variable| variable.entry.as_ref())
        .for_each(|entry| entry.ignore(reason));
}

/// Returns what is assumed of machines and addresses.
fn about_network(services: &[Service<'_>], positions: &[usize], found: &Deployment) -> Vec<String> {
    let members = || positions.iter().map(|at| &services[*at]);
    let has_address =
        |service: &Service<'_>| service.hosts().iter().any(|host| host.parse::<std::net::IpAddr>().is_ok());
    let announces = found.files.iter().flatten().any(|line| line.name().contains("announce-"));
    let names_others = found.has_sentinels() || found.kind == Kind::Cluster;
    let mut assumed = Vec::new();
    if !members().all(|service| has_address(service) || service.networks().is_none()) {
        assumed.push(SAME_ADDRESS.to_owned());
    }
    if names_others && !announces && members().any(|service| !service.published().is_empty()) {
        let who = if found.has_sentinels() { "sentinels" } else { "nodes" };
        assumed.push(format!("clients run in containers, too: from outside, the addresses that {who} name cannot be reached, whatever `ports` publishes"));
    }
    let is_tied = |at: &usize| Site::of_service(*at, services[*at].node).is_tied();
    let which = if positions.iter().any(is_tied) { " that no constraint ties to one" } else { "" };
    assumed.push(format!("a machine for each container{which}: Compose alone runs all on one"));
    assumed
}
