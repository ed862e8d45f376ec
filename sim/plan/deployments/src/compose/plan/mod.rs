//! Reads a project and its images, and lists the containers that `docker compose up` would create.

mod addresses;
mod alike;
mod containers;
mod digests;
pub(super) mod hosts;
mod mounts;
mod own_check;
mod passwords;
mod ports;
mod standby;
pub(super) mod successor;
mod texts;
mod upgrade;

use super::{CONTAINERS_MAX, Config, Node};
use crate::discovery::hints::{ProjectHints, ServiceHints};
use crate::discovery::products::catalog_beside;
use crate::discovery::{HOW_TO_UPDATE, Wording};
use crate::error::InputError;
use crate::runtime::{ContainerRuntime, Simulation};
use firedrill_containers::compose::{Project, Request, Service};
use firedrill_containers::images::{Image, Store};
use firedrill_contract::Ipv4Addr;
use firedrill_gallery::profiles::Catalog;
use firedrill_simulator::view::WORDS;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// A loaded Compose project with its images, and the containers that it would create.
pub(super) struct Plan {
    pub(super) project: Project,
    pub(super) hints: ProjectHints,
    pub(super) catalog: Catalog,
    /// In the order of the nodes.
    pub(super) instances: Vec<Instance>,
    /// The address of the Docker host in its LAN.
    pub(super) host_address: Option<Ipv4Addr>,
    managed: Option<firedrill_engine::topology::ManagedDatabase>,
    /// Whether the application has been left out.
    pub(super) has_only_databases: bool,
    hides_results: bool,
    pub(super) hosts: hosts::Hosts,
}

/// One container of a service.
pub(super) struct Instance {
    /// The name of its node, and Docker's name for it.
    pub(super) name: String,
    container_name: String,
    pub(super) service: Service,
    pub(super) hints: ServiceHints,
    image: Arc<Image>,
    pub(super) address: Ipv4Addr,
    prefix_length: u8,
    gateway: Option<Ipv4Addr>,
    /// For a service of a host, its complete description and the names of that host.
    on_host: Option<(firedrill_binary::Container, Vec<String>)>,
}

/// Loads the Compose files with the variables of the shell, which those of `config` override. It fails if no file uses
/// one of the latter.
pub(super) fn load(config: &Config) -> Result<Project, String> {
    if config.hosts.is_some() {
        return firedrill_containers::compose::without_services(&config.files)
            .map_err(|error| error.to_string());
    }
    let paths = |paths: &[String]| paths.iter().map(PathBuf::from).collect();
    let shell =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let request = Request {
        files: paths(&config.files),
        env_files: paths(&config.env_files),
        profiles: config.profiles.clone(),
        variables: shell.chain(config.variables.clone()).collect(),
    };
    let project = firedrill_containers::compose::load(&request).map_err(|error| error.to_string())?;
    match config.variables.keys().find(|name| !project.shell_variables.contains(*name)) {
        Some(name) => Err(format!(
            "the Compose files do not use the variable `{name}`: write `${{{name}}}` where it should apply"
        )),
        None => Ok(project),
    }
}

/// Gives services other images. A key names a service, or an image with or without its tag, and a service's name takes
/// precedence. A key that matches nothing is an error.
fn replace_images(project: &mut Project, replacements: &BTreeMap<String, String>) -> Result<(), String> {
    let names_image = |key: &str, service: &Service| {
        service.image.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '@']))
    };
    let is_used = |key: &String| project.services.iter().any(|it| it.name == *key || names_image(key, it));
    if let Some(key) = replacements.keys().find(|key| !is_used(key)) {
        return Err(format!(
            "`{key}` is neither a service nor an image of the project, so nothing would be replaced"
        ));
    }
    for service in &mut project.services {
        let by_image =
            replacements.iter().rfind(|(key, _)| names_image(key, service)).map(|(_, image)| image);
        if let Some(image) = replacements.get(&service.name).or(by_image) {
            service.image = image.clone();
            service.is_built = false;
        }
    }
    Ok(())
}

/// Finds a service's image, and unpacks it if the cache lacks it. A built image is also sought under its name with the
/// other separator, `_` or `-`. The error says where the service names the image.
fn image_of(service: &Service, runtime: &dyn ContainerRuntime, store: &Store) -> Result<Arc<Image>, String> {
    let name = &service.name;
    let image = &service.image;
    let found = runtime.image(store, image).or_else(|error| match &service.other_image {
        Some(other) if service.is_built && error.is_missing() => runtime.image(store, other).or(Err(error)),
        _ => Err(error),
    });
    found.map_err(|error| match (error.is_missing(), service.is_built) {
        (true, true) => format!(
            "{}: the image `{image}` has not been built. Run `docker compose build {name}`, and on a machine without Docker give \
             --images the file of `docker save {image}`. {}{}",
            service.place_of("build"),
            Wording::Compose.how_to_ignore(),
            // An engine that cannot be reached may have the image.
            error.note_lines()
        ),
        _ => format!("{}: {error}", service.place_of("image")),
    })
}

/// Returns the name of a service's container in faults and results: the service's name, with a number if it has
/// replicas or if the name is reserved. If that is taken too, it is `SERVICE-container-NUMBER`.
fn node_name(project: &Project, service: &Service, number: u32) -> String {
    let is_reserved = |name: &str| {
        let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
        name == "operator"
            || ["client-", "probe-"].contains(&stem)
            || WORDS.iter().any(|(word, _)| *word == name)
    };
    let numbered = format!("{}-{number}", service.name);
    if service.replicas == 1 && !is_reserved(&service.name) {
        service.name.clone()
    } else if is_reserved(&numbered) || project.service(&numbered).is_some() {
        format!("{}-container-{number}", service.name)
    } else {
        numbered
    }
}

fn read_hints(project: &Project, config: &Config) -> Result<ProjectHints, String> {
    let mut hints = ProjectHints::of_project(project, config.tested_application.as_ref())
        .map_err(|why| project.passwords.hide(&why))?;
    hints.read_files(&config.files, &project.hints_place, Wording::Compose)?;
    if config.own_check().is_none() {
        hints.merge_stored_checks(config.tested_application.as_ref(), config.has_stored_roles())?;
    }
    hints.read_scripts(&config.files)?;
    Ok(hints)
}

/// Lists the containers of all services that are not ignored, still without addresses, and loads their images. One
/// error names all images that cannot be loaded.
fn instances_of(
    project: &Project,
    runtime: &dyn ContainerRuntime,
    store: &Store,
) -> Result<Vec<Instance>, InputError> {
    let mut instances = Vec::new();
    // All missing images are named together, so that the user can fetch them at once.
    let mut missing = BTreeMap::new();
    for service in &project.services {
        let hints = ServiceHints::read(&service.hints, service.place_of("x-firedrill"), Wording::Compose)
            .map_err(|why| InputError::Hints(project.passwords.hide(&why)))?;
        if hints.ignore || service.replicas == 0 {
            continue;
        }
        if instances.len() + service.replicas as usize > CONTAINERS_MAX {
            let how = Wording::Compose.how_to_ignore();
            return Err(InputError::Files(format!(
                "{}: the project has more than {CONTAINERS_MAX} containers. {how}",
                service.place
            )));
        }
        let image = match image_of(service, runtime, store) {
            Ok(image) => image,
            Err(why) => {
                missing.entry(&service.image).or_insert(why);
                continue;
            }
        };
        for number in 1..=service.replicas {
            let usual_name = || project.usual_container_name(&service.name, number);
            instances.push(Instance {
                name: node_name(project, service, number),
                container_name: service.container_name.clone().unwrap_or_else(usual_name),
                service: service.clone(),
                hints: hints.clone(),
                image: image.clone(),
                address: Ipv4Addr::UNSPECIFIED,
                prefix_length: 0,
                gateway: None,
                on_host: None,
            });
        }
    }
    if !missing.is_empty() {
        return Err(InputError::Images(missing.into_values().collect()));
    }
    Ok(instances)
}

impl Plan {
    pub(super) fn read(config: &Config) -> Result<Plan, InputError> {
        Plan::read_on(&Simulation, config)
    }

    /// Loads the project, its hints, the server profiles and the images, and gives each container an address. It may
    /// unpack or download images, but starts nothing.
    pub(super) fn read_on(runtime: &dyn ContainerRuntime, config: &Config) -> Result<Plan, InputError> {
        let mut project = load(config).map_err(InputError::Files)?;
        replace_images(&mut project, &config.replace_images).map_err(InputError::Files)?;
        let hints = read_hints(&project, config).map_err(InputError::Hints)?;
        let catalog =
            catalog_beside(&config.files).map_err(|why| InputError::Profile(project.passwords.hide(&why)))?;
        let store = crate::images::store(&config.images.iter().map(PathBuf::from).collect::<Vec<_>>());
        let find_image = |name: &str| runtime.image(&store, name).map_err(|error| error.to_string());
        let (instances, hosts) = match config.hosts {
            Some(_) => hosts::read(&mut project, &catalog, &find_image)?,
            None => (instances_of(&project, runtime, &store)?, hosts::Hosts::default()),
        };
        let mut plan = Plan {
            project,
            hints,
            catalog,
            instances,
            host_address: None,
            managed: config.managed.clone(),
            has_only_databases: false,
            hides_results: config.hides_results,
            hosts,
        };
        if plan.is_on_hosts() {
            return Ok(plan);
        }
        if let Some(check) = config.own_check() {
            plan.add_own_check(check)?;
        }
        plan.with_standby_and_addresses().map_err(InputError::Files)
    }

    pub(super) fn is_on_hosts(&self) -> bool {
        self.instances.iter().any(|it| it.on_host.is_some())
    }

    /// Adds the standby of a managed database, and all addresses.
    fn with_standby_and_addresses(mut self) -> Result<Plan, String> {
        let managed = self.managed.clone();
        self.host_address = self.hints.host_address.or_else(|| self.guess_host_address());
        if let Some(managed) = &managed {
            self.add_standby(managed)?;
        }
        self.assign_addresses()?;
        if let Some(managed) = &managed {
            self.prepare_pair(managed)?;
        }
        Ok(self)
    }

    fn nodes_of<'a>(&'a self, service: &'a str) -> impl Iterator<Item = usize> + 'a {
        (0..self.instances.len()).filter(move |node| self.instances[*node].service.name == service)
    }

    /// The first container of a service without which `user` cannot be created.
    fn needed(&self, service: &str, user: &Service) -> Result<usize, String> {
        let ignored = || {
            format!("{}: `{}` needs the service `{service}`: ignore both or neither", user.place, user.name)
        };
        self.nodes_of(service).next().ok_or_else(ignored)
    }

    /// The containers without their roles.
    pub(super) fn nodes(&self) -> Vec<Node> {
        let node = |instance: &Instance| Node {
            name: instance.name.clone(),
            service: instance.service.name.clone(),
            image: instance.service.image.clone(),
            address: instance.address,
            machine: instance.hints.machine.clone(),
            files: self.files_of_unit(instance),
            ..Node::default()
        };
        self.instances.iter().map(node).collect()
    }

    /// Fails if the scenario's faults and checks would be about other containers than those that run.
    pub(super) fn check_against(&self, config: &Config) -> Result<(), InputError> {
        if config.has_stored_roles() && config.basis != self.basis() {
            return Err(InputError::Outdated(format!(
                "a `stop_grace_period`, a Firedrill setting, a server profile or a key that is not simulated has changed since the drills were written: {HOW_TO_UPDATE}"
            )));
        }
        // The given roles of the first store's members do not hold in the drills of another one.
        let has_other_role = |name: &String| {
            !config.has_stored_roles() || config.store.iter().any(|it| it.apart.contains(name))
        };
        let is_same = |(instance, node): (&Instance, &Node)| {
            (&instance.name, instance.address, &instance.hints.machine)
                == (&node.name, node.address, &node.machine)
                && instance.hints.role.is_none_or(|role| role == node.role || has_other_role(&node.name))
        };
        if self.instances.len() != config.containers.len()
            || !self.instances.iter().zip(&config.containers).all(is_same)
        {
            return Err(InputError::Outdated(format!(
                "the containers of {} are no longer those of the drills: {HOW_TO_UPDATE}",
                config.files.join(", ")
            )));
        }
        Ok(())
    }
}
