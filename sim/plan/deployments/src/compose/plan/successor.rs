//! Compares a project with a changed copy of its files, and lets the copy's containers replace the project's.

use super::Plan;
use crate::compose::Config;
use firedrill_binary::{Container, Deployment, Mount, Program, Source, Upgrade};
use firedrill_containers::compose::Service;
use firedrill_containers::images::{Entry, Image, Kind};
use firedrill_contract::units::Span;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The difference between a project and a changed copy of it.
pub struct ProjectChange {
    /// All containers, in the order of the nodes.
    pub containers: Vec<ContainerChange>,
    /// Whether a network differs. Compose then recreates all of its containers at once.
    pub has_new_network: bool,
    /// The Compose files, without `firedrill.yaml`.
    pub files: Vec<PathBuf>,
}

/// A container before and after a change. Its texts may hold passwords, so it has no `Debug`.
#[derive(Clone, Default)]
pub struct ContainerChange {
    pub name: String,
    /// Its number within its service, from 1.
    pub number: usize,
    /// The services that must start before it.
    pub dependencies: Vec<String>,
    pub stop_grace: Span,
    /// Its arguments before the change, as `docker inspect` lists them.
    pub arguments: Vec<String>,
    /// Its mounted configuration files before the change, each with its path in the container.
    pub files: Vec<(String, String)>,
    /// Its command, variables and mounted configuration files, before and after the change.
    pub old_text: String,
    pub new_text: String,
    /// Whether its command or its variables differ.
    pub has_new_command: bool,
    /// Whether a setting of Docker differs, such as the restart policy or a mount.
    pub has_new_settings: bool,
    /// It is set for a service of a host.
    pub unit: Option<UnitChange>,
}

#[derive(Clone)]
pub struct UnitChange {
    pub name: String,
    pub user: String,
    /// The files of the project that differ, each with its path on the host.
    pub changed_files: Vec<(PathBuf, String)>,
}

impl Config {
    /// Compares the containers with those of `successor`.
    ///
    /// # Errors
    /// One of the projects cannot be read, they have different containers, or the change reaches a service that does not run.
    pub fn change_to(&self, successor: &Config) -> Result<ProjectChange, String> {
        let old = Plan::read(self).map_err(|error| error.to_string())?;
        let new = old.read_successor(successor)?;
        if let Some(service) = old.changed_service_outside_test(&new, self, successor) {
            return Err(format!("the change also reaches {service}, which the test does not run"));
        }
        let mut containers = Vec::new();
        for (node, instance) in old.instances.iter().enumerate() {
            let service = &instance.service;
            containers.push(ContainerChange {
                name: instance.name.clone(),
                number: old.instances[..=node].iter().filter(|it| it.service.name == service.name).count(),
                dependencies: service.depends_on.iter().map(|it| it.service.clone()).collect(),
                stop_grace: service.stop_grace_period.map_or(Span::secs(10), Span),
                arguments: instance.main_command()?.words.into_iter().skip(1).collect(),
                files: old.configuration_files(node)?,
                old_text: old.command_and_files(node)?,
                new_text: new.command_and_files(node)?,
                has_new_command: old.command_as_text(node)? != new.command_as_text(node)?,
                has_new_settings: old.settings_as_text(node)? != new.settings_as_text(node)?,
                unit: old.change_of_unit(node, &new)?,
            });
        }
        let (files, _) =
            firedrill_containers::compose::settings::separate(&self.files).map_err(|why| why.to_string())?;
        Ok(ProjectChange {
            containers,
            has_new_network: old.networks_as_text() != new.networks_as_text(),
            files: files.iter().map(PathBuf::from).collect(),
        })
    }
}

impl Plan {
    fn change_of_unit(&self, node: usize, new: &Plan) -> Result<Option<UnitChange>, String> {
        let instance = &self.instances[node];
        let Some(unit) = instance.unit() else { return Ok(None) };
        let changed = self.changed_files(node, new)?;
        let changed_file = |mount: &firedrill_containers::compose::Mount| match &mount.source {
            firedrill_containers::compose::Source::Bind { path }
                if changed.iter().any(|(it, _)| *it == mount.target) =>
            {
                Some((path.clone(), mount.target.clone()))
            }
            _ => None,
        };
        let user = &unit.execution.user;
        Ok(Some(UnitChange {
            name: unit.name.clone(),
            user: if user.is_empty() { "root" } else { user }.to_owned(),
            changed_files: instance.service.mounts.iter().filter_map(changed_file).collect(),
        }))
    }

    /// Returns the paths and the new texts of a node's files that differ in `new`.
    fn changed_files(&self, node: usize, new: &Plan) -> Result<Vec<(String, String)>, String> {
        let old = self.configuration_files(node)?;
        Ok(new.configuration_files(node)?.into_iter().filter(|file| !old.contains(file)).collect())
    }

    fn read_successor(&self, successor: &Config) -> Result<Plan, String> {
        let new = Plan::read(successor).map_err(|error| error.to_string())?;
        if self.instances.iter().map(|it| &it.name).ne(new.instances.iter().map(|it| &it.name)) {
            return Err("the change adds or removes a container".to_owned());
        }
        Ok(new)
    }

    /// Finds an ignored service, or one of another profile, that shares a changed file or setting with the tested ones.
    fn changed_service_outside_test(
        &self,
        new: &Plan,
        config: &Config,
        successor: &Config,
    ) -> Option<String> {
        let all_services = |config: &Config, plan: &Plan| {
            let with_all_profiles = Config { profiles: vec!["*".to_owned()], ..config.clone() };
            super::load(&with_all_profiles).map_or_else(|_| plan.project.services.clone(), |it| it.services)
        };
        let pairs = self.mounted_files().into_iter().zip(new.mounted_files());
        let changed_files: Vec<PathBuf> = pairs
            .filter(|(old, new)| configuration_in(old) != configuration_in(new))
            .map(|(old, _)| old)
            .collect();
        let repository = |service: &Service| service.image.split([':', '@']).next().map(str::to_owned);
        let new_services = all_services(successor, new);
        let is_reached = |service: &Service| {
            // An application may mount the whole project without reading a server's file.
            let is_alike = self.instances.iter().any(|it| repository(&it.service) == repository(service));
            let mounts_changed_file = service.mounts.iter().any(|mount| {
                let firedrill_containers::compose::Source::Bind { path } = &mount.source else {
                    return false;
                };
                changed_files
                    .iter()
                    .any(|file| (is_alike || path.is_file()) && place_in(path, file).is_some())
            });
            let has_new_command = new_services.iter().any(|new| {
                new.name == service.name
                    && (new.command != service.command || new.environment != service.environment)
            });
            mounts_changed_file || is_alike && has_new_command
        };
        let is_tested = |service: &Service| self.instances.iter().any(|it| it.service.name == service.name);
        all_services(config, self).into_iter().find(|it| !is_tested(it) && is_reached(it)).map(|it| it.name)
    }

    fn command_as_text(&self, node: usize) -> Result<String, String> {
        let command = self.instances[node].main_command()?;
        let variables = command.environment.iter().map(|(name, value)| format!("{name}={value}\n"));
        Ok(variables.chain([command.words.join(" ") + "\n"]).collect())
    }

    fn command_and_files(&self, node: usize) -> Result<String, String> {
        let files = self.configuration_files(node)?.into_iter().map(|(_, text)| text + "\n");
        Ok(self.command_as_text(node)? + &files.collect::<String>())
    }

    fn configuration_files(&self, node: usize) -> Result<Vec<(String, String)>, String> {
        let mounted = self.mounted_files();
        let mut files = Vec::new();
        for Mount { source, target, .. } in self.mounts_of(node)?.into_values() {
            match source {
                Source::File { content, .. } => files.push((target, content)),
                Source::Bind(path) => {
                    for file in &mounted {
                        let Some(place) = place_in(&path, file) else { continue };
                        let inside = format!("{target}/{}", place.display());
                        files.push((inside.trim_end_matches('/').to_owned(), configuration_in(file)));
                    }
                }
                _ => {}
            }
        }
        Ok(files
            .into_iter()
            .map(|(path, bytes)| (path, String::from_utf8_lossy(&bytes).into_owned()))
            .collect())
    }

    fn networks_as_text(&self) -> String {
        let networks = self.project.networks.iter();
        networks
            .map(|(key, it)| format!("{key} {:?} {:?} {:?}\n", it.subnet, it.ip_range, it.gateway))
            .collect()
    }

    /// Describes a container without its command and files, and without the folder in which the project lies.
    fn settings_as_text(&self, node: usize) -> Result<String, String> {
        let mut container = self.container(node)?;
        let sandbox = &mut container.sandbox;
        let root = Entry::new(Kind::Directory(Arc::default()), 0o755);
        sandbox.image = Arc::new(Image::new(sandbox.image.digest.clone(), Default::default(), root));
        sandbox.project_owner = None;
        for mount in &mut sandbox.mounts {
            match &mut mount.source {
                Source::Bind(path) => *path = PathBuf::new(),
                Source::File { content, .. } => content.clear(),
                _ => {}
            }
        }
        if let Some(check) = &mut container.health_check {
            check.command.environment.clear();
        }
        Ok(format!("{container:?} {:?}", self.instances[node].service.stop_grace_period))
    }

    /// Gives each container the one that replaces it at the fault `upgrade`.
    pub(super) fn add_successors(
        &self,
        successor: &Config,
        deployment: &mut Deployment,
    ) -> Result<(), String> {
        let new = self.read_successor(successor)?;
        let identity = format!("{:?}", new.digests());
        let files = Vec::from_iter(new.mounted_files());
        for (node, instance) in new.instances.iter().enumerate() {
            let mut container = new.container(node)?;
            keep_bound_data(&mut container, &self.container(node)?, &files);
            if let Some(service) = &mut container.service {
                let changed = self.changed_files(node, &new)?.into_iter();
                service.deployed_files = changed.map(|(path, text)| (path, text.into())).collect();
            }
            let mut upgrade = Upgrade::new(Program::new(instance.main_command()?));
            upgrade.container = Some(container);
            upgrade.identity.clone_from(&identity);
            deployment.additions.entry(node).or_default().upgrade = Some(upgrade);
        }
        Ok(())
    }
}

/// Returns nothing for a file that is too large to be a configuration.
fn configuration_in(file: &Path) -> Vec<u8> {
    const BYTES_MAX: u64 = 4 << 20;
    let is_small = file.metadata().is_ok_and(|it| it.len() <= BYTES_MAX);
    if is_small { fs::read(file).unwrap_or_default() } else { Vec::new() }
}

/// Returns the path of a file within a bind mount. It is empty if the mount is that file.
fn place_in(mounted: &Path, file: &Path) -> Option<PathBuf> {
    Some(file.canonicalize().ok()?.strip_prefix(mounted.canonicalize().ok()?).ok()?.to_owned())
}

/// The changed project is a copy, so its bind mounts would lack what the old container has written. Each keeps its old
/// source, and only the changed `files` come from the copy.
fn keep_bound_data(new: &mut Container, old: &Container, files: &[PathBuf]) {
    new.sandbox.project_owner = old.sandbox.project_owner;
    let mut changed_files = Vec::new();
    for mount in &mut new.sandbox.mounts {
        let before = old.sandbox.mounts.iter().find(|it| it.target == mount.target);
        let (Source::Bind(copy), Some(Source::Bind(original))) = (&mount.source, before.map(|it| &it.source))
        else {
            continue;
        };
        if copy.is_file() && configuration_in(copy) != configuration_in(original) {
            continue;
        }
        for file in files {
            if copy.is_dir()
                && let Some(place) = place_in(copy, file)
                && configuration_in(file) != configuration_in(&original.join(&place))
            {
                let source = Source::Bind(copy.join(&place));
                let mut changed = Mount::new(source, format!("{}/{}", mount.target, place.display()));
                changed.is_read_only = mount.is_read_only;
                changed_files.push(changed);
            }
        }
        mount.source = Source::Bind(original.clone());
    }
    changed_files.retain(|file| new.sandbox.mounts.iter().all(|it| it.target != file.target));
    new.sandbox.mounts.extend(changed_files);
}
