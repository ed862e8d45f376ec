//! Merges a service with the defaults of its image, as Docker does when it creates a container.

use super::addresses::HOST_GATEWAY;
use super::{Instance, Plan};
use firedrill_binary::{Command, Condition, Container, Deployment, HealthCheck, Program, Restart, Sandbox};
use firedrill_containers::compose::{self, NetworkMode};
use firedrill_containers::signals::signal_number;
use std::collections::BTreeMap;

/// Joins the entry point and the command as Docker does (`merge` in moby's `daemon/commit.go`). A service's own entry point discards the
/// image's command, unless it is an empty list. An empty command counts as none.
fn command_line(service: &compose::Service, image: &firedrill_containers::images::Config) -> Vec<String> {
    let has_own_entry_point = service.entrypoint.as_ref().is_some_and(|words| !words.is_empty());
    let inherited = if has_own_entry_point { &[] } else { &image.command[..] };
    let arguments = service.command.as_deref().filter(|words| !words.is_empty()).unwrap_or(inherited);
    let entry_point = service.entrypoint.as_deref().unwrap_or(&image.entrypoint);
    [if entry_point == [""] { &[] } else { entry_point }, arguments].concat()
}

impl Instance {
    /// A command as `docker exec` would run it.
    pub(in crate::compose) fn command(&self, words: Vec<String>) -> Command {
        let mut environment = self.image.config.environment.clone();
        environment.retain(|name, _| !self.service.unset_environment.contains(name));
        environment.extend(self.service.environment.clone());
        Command { environment, ..Command::new(words) }
    }

    /// Returns the container's first process. It fails if neither the service nor its image gives one.
    pub(super) fn main_command(&self) -> Result<Command, String> {
        let service = &self.service;
        let words = command_line(service, &self.image.config);
        match words.is_empty() {
            true => Err(format!(
                "{}: neither `{}` nor its image has a command: add `command`",
                service.place, service.name
            )),
            false => Ok(self.command(words)),
        }
    }

    /// Returns the health check, in which each field of the service overrides that of the image. There is none if
    /// neither has a test, or if the test is `NONE`.
    pub(super) fn health_check(&self) -> Option<HealthCheck> {
        let own = &self.service.healthcheck;
        let image = self.image.config.health_check.clone().unwrap_or_default();
        let words = match own.test.as_ref().unwrap_or(&image.test).split_first()? {
            (kind, words) if kind == "CMD" => words.to_vec(),
            (kind, script) if kind == "CMD-SHELL" => {
                [&["/bin/sh".to_owned(), "-c".to_owned()], script].concat()
            }
            _ => return None,
        };
        let mut check = HealthCheck::new(self.command(words));
        check.interval = own.interval.or(image.interval).unwrap_or(check.interval);
        check.timeout = own.timeout.or(image.timeout).unwrap_or(check.timeout);
        check.start_period = own.start_period.or(image.start_period).unwrap_or(check.start_period);
        check.start_interval = own.start_interval.or(image.start_interval).unwrap_or(check.start_interval);
        check.retries = own.retries.or(image.retries).unwrap_or(check.retries);
        Some(check)
    }

    /// Docker's ids are random. This one is the same in every run.
    fn short_id(&self) -> String {
        format!("c{:011x}", xxhash_rust::xxh3::xxh3_64(self.name.as_bytes()) >> 20)
    }

    fn host_name(&self) -> String {
        self.service.hostname.clone().unwrap_or_else(|| self.short_id())
    }
}

impl Plan {
    pub(in crate::compose) fn add_containers(&self, deployment: &mut Deployment) -> Result<(), String> {
        for (node, instance) in self.instances.iter().enumerate() {
            deployment.programs.insert(node, Program::new(instance.main_command()?));
            deployment.containers.insert(node, self.container(node)?);
        }
        deployment.accepted_refusals.clone_from(&self.hints.accept_refusals);
        deployment.cpu_features.clone_from(&self.hints.cpu_features);
        Ok(())
    }

    /// Returns a container's file system, user, rights and limits. The service overrides the image's user and working
    /// directory.
    fn sandbox(&self, node: usize, host_name: String) -> Result<Sandbox, String> {
        let Instance { service, image, hints, .. } = &self.instances[node];
        let mut sandbox = Sandbox::new(image.clone(), host_name);
        let given = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        sandbox.user = given(&service.user).unwrap_or(sandbox.user);
        sandbox.working_directory = given(&service.working_dir).unwrap_or(sandbox.working_directory);
        #[cfg(unix)]
        if let Some(file) = self.project.files.first().and_then(|path| path.metadata().ok()) {
            sandbox.project_owner = Some(std::os::unix::fs::MetadataExt::uid(&file));
        }
        sandbox.watchdogs.clone_from(&service.watchdogs);
        sandbox.is_watchdog_writable = hints.writable_watchdog;
        sandbox.groups.clone_from(&service.group_add);
        if service.privileged {
            sandbox.added_capabilities = vec!["ALL".to_owned()];
            sandbox.dropped_capabilities = Vec::new();
        } else {
            sandbox.added_capabilities = service.cap_add.clone();
            sandbox.dropped_capabilities = service.cap_drop.clone();
        }
        sandbox.no_new_privileges = service.no_new_privileges;
        sandbox.has_read_only_root = service.read_only;
        sandbox.has_init = service.init;
        sandbox.memory_limit = service.memory_limit;
        sandbox.swap_limit =
            service.memory_and_swap_limit.unwrap_or(0).saturating_sub(service.memory_limit.unwrap_or(0));
        sandbox.cpu_limit = service.cpu_limit.map(|cpus| (cpus * 1e3).round() as u32);
        sandbox.mounts = self.mounts_of(node)?.into_values().collect();
        Ok(sandbox)
    }

    /// Translates a service's container for the backend: its sandbox, dependencies, health check, restart policy and
    /// network. It fails for an unknown stop signal, an unreadable mounted folder, or a shared network or volume of an
    /// ignored service.
    pub(super) fn container(&self, node: usize) -> Result<Container, String> {
        let instance = &self.instances[node];
        if let Some((container, _)) = &instance.on_host {
            let failed_look_up = self.hints.failed_look_up.map_or(container.failed_look_up, |time| time.0);
            return Ok(Container { failed_look_up, ..container.clone() });
        }
        // A container in another one's network namespace also has that one's host name and name servers.
        let owner = &self.instances[self.namespace_of(node)?];
        let service = &instance.service;
        let mut container = Container::new(self.sandbox(node, owner.host_name())?);
        container.has_generated_host_name =
            service.hostname.is_none() && service.network_mode != NetworkMode::Host;
        for dependency in &service.depends_on {
            let condition = match dependency.condition {
                compose::Condition::Started => Condition::Started,
                compose::Condition::Healthy => Condition::Healthy,
                compose::Condition::CompletedSuccessfully => Condition::Completed,
            };
            container.dependencies.extend(self.nodes_of(&dependency.service).map(|other| (other, condition)));
            if !dependency.required {
                container.optional_dependencies.extend(self.nodes_of(&dependency.service));
            }
        }
        container.health_check = instance.health_check();
        container.restart = match service.restart {
            compose::Restart::No => Restart::No,
            compose::Restart::Always | compose::Restart::UnlessStopped => Restart::Always,
            compose::Restart::OnFailure(limit) => Restart::OnFailure(limit),
        };
        let signal = service.stop_signal.as_ref().unwrap_or(&instance.image.config.stop_signal);
        let unknown = || {
            format!(
                "{}: `{signal}` is not a signal: write a name such as SIGINT",
                service.place_of("stop_signal")
            )
        };
        container.stop_signal = signal_number(signal).ok_or_else(unknown)?;
        container.networks = self.names_of(node);
        container.prefix_length = instance.prefix_length;
        container.gateway = owner.gateway;
        container.published = self.published_by(node);
        let networks = &owner.service.networks;
        container.is_endpoint = self.managed.as_ref().is_some_and(|it| it.primary == instance.name);
        // A managed database has its address for itself.
        let is_managed = container.is_endpoint
            || self.managed.as_ref().is_some_and(|it| it.standby.as_ref() == Some(&instance.name));
        container.has_dynamic_address =
            !is_managed && !networks.is_empty() && networks.iter().all(|it| it.address.is_none());
        container.network_owner = Some(self.namespace_of(node)?).filter(|owner| *owner != node);
        container.start_time = self.hints.start_time.map_or(container.start_time, |time| time.0);
        container.failed_look_up = self.hints.failed_look_up.map_or(container.failed_look_up, |time| time.0);
        self.add_resolver(&owner.service, &mut container);
        Ok(container)
    }

    /// Gives a container the links, extra hosts and DNS options of the service that owns its network namespace.
    fn add_resolver(&self, service: &compose::Service, container: &mut Container) {
        for link in &service.links {
            container
                .links
                .extend(self.nodes_of(&link.service).map(|other| (link.alias.to_lowercase(), other)));
        }
        for (name, address) in &service.extra_hosts {
            container
                .hosts_lines
                .push(format!("{}\t{name}", address.replace("host-gateway", &HOST_GATEWAY.to_string())));
        }
        for (keyword, words) in [("search", &service.dns_search), ("options", &service.dns_opt)] {
            container
                .resolver_lines
                .extend((!words.is_empty()).then(|| format!("{keyword} {}", words.join(" "))));
        }
        container.domain = service.domainname.clone().unwrap_or_default();
    }

    /// Returns the DNS names of a container on each of its networks. It has none on the default bridge or the host's
    /// network.
    pub(in crate::compose) fn names_of(&self, node: usize) -> BTreeMap<String, Vec<String>> {
        let instance = &self.instances[node];
        if let Some((container, names)) = &instance.on_host {
            return container.networks.keys().map(|network| (network.clone(), names.clone())).collect();
        }
        let bridge = "bridge".to_owned();
        let own = [
            instance.container_name.clone(),
            instance.service.name.clone(),
            instance.short_id(),
            instance.host_name(),
        ];
        let names = |attachment: &compose::Attachment| {
            let names = own.iter().chain(&attachment.aliases).map(|name| name.to_lowercase());
            (self.project.networks[&attachment.network].name.to_lowercase(), names.collect())
        };
        match instance.service.network_mode {
            NetworkMode::Bridge => [(bridge, Vec::new())].into(),
            NetworkMode::Host => {
                let all = self.project.networks.values().map(|network| network.name.to_lowercase());
                all.chain([bridge]).map(|network| (network, Vec::new())).collect()
            }
            _ => instance.service.networks.iter().map(names).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_entry_points_and_commands_mean_what_they_mean_to_docker() {
        let image = firedrill_containers::images::Config {
            entrypoint: vec!["enter".to_owned()],
            command: vec!["serve".to_owned()],
            ..firedrill_containers::images::Config::default()
        };
        let line = |entrypoint: Option<&[&str]>, command: Option<&[&str]>| {
            let owned = |words: &[&str]| Vec::from_iter(words.iter().map(|word| (*word).to_owned()));
            let service = compose::Service {
                entrypoint: entrypoint.map(owned),
                command: command.map(owned),
                ..compose::Service::default()
            };
            command_line(&service, &image).join(" ")
        };
        assert_eq!(line(None, Some(&[])), "enter serve");
        // Compose reads `entrypoint: ""` as an empty list too.
        assert_eq!(line(Some(&[]), None), "serve");
        assert_eq!(line(Some(&[]), Some(&[])), "serve");
        assert_eq!(line(Some(&[]), Some(&["own"])), "own");
        assert_eq!(line(Some(&[""]), None), "");
        assert_eq!(line(Some(&["sh"]), None), "sh");
    }
}
