//! Finds the health checks and published ports through which an application can be tested if the user gives no check.

use super::{Instance, Plan};
use crate::compose::Config;
use crate::discovery::HOW_TO_UPDATE;
use crate::error::InputError;
use crate::programs::application::Trial;
use crate::programs::application::notation::Requests;
use firedrill_binary::Startup;
use firedrill_binary::application::{Check, CheckMethod};
use firedrill_checkers::text::shell_word;
use firedrill_containers::compose::Source;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::{ManagedDatabase, NodeRole, OwnCheck};
use std::path::Path;

/// A check writes if the primary sends its standby something during all but one of this many attempts.
const ATTEMPTS: usize = 6;

impl Instance {
    /// Whether the container runs the user's own code, and not only a tool such as a dashboard.
    fn has_own_code(&self) -> bool {
        let is_bound =
            |source: &Source| matches!(source, Source::Bind { path } if !path.starts_with("/var/run"));
        self.service.is_built || self.service.mounts.iter().any(|mount| is_bound(&mount.source))
    }

    fn own_checks(&self) -> impl Iterator<Item = OwnCheck> {
        let ports = self.service.ports.iter().filter(|port| !port.is_udp).map(|port| Some(port.target));
        let all = self.health_check().map(|_| None).into_iter().chain(ports.take(2));
        all.map(|port| OwnCheck { container: self.name.clone(), port, only_reads: false })
    }

    fn url(&self, port: u16) -> String {
        let scheme = if matches!(port, 443 | 8443) { "https" } else { "http" };
        format!("{scheme}://{}:{port}/", self.service.name)
    }
}

impl Plan {
    /// Returns the possible checks, those of the user's own code first. There are none if the hints have chosen a
    /// workload, even the empty `check`, or ask for drills of the database itself.
    pub(in crate::compose) fn own_checks(&self) -> Vec<OwnCheck> {
        let hints = &self.hints;
        let names_check = self.project.hints.get("check").is_some()
            || hints.settings.as_ref().is_some_and(|settings| settings.fields.contains_key("check"));
        let has_disasters = ["restore", "sites"].iter().any(|key| hints.drills.contains_key(*key));
        if names_check || has_disasters || hints.tests_application() || hints.client.is_some() {
            return Vec::new();
        }
        let may_be_application = |it: &&Instance| {
            self.database_of(it).is_none()
                && it.hints.role.is_none_or(|role| role == NodeRole::Service)
                && !it.service.image.contains("exporter")
                && self
                    .nodes_of(&it.service.name)
                    .next()
                    .is_some_and(|first| self.instances[first].name == it.name)
        };
        let mut instances = Vec::from_iter(self.instances.iter().filter(may_be_application));
        instances.compact_sort_by_key(|it| (!it.has_own_code(), it.service.depends_on.is_empty()));
        instances.into_iter().flat_map(Instance::own_checks).collect()
    }

    fn node_named(&self, name: &str) -> Option<usize> {
        self.instances.iter().position(|it| it.name == name)
    }

    pub(in crate::compose) fn runs_own_code(&self, check: &OwnCheck) -> bool {
        self.node_named(&check.container).is_some_and(|node| self.instances[node].has_own_code())
    }

    /// Whether a discovery has found one data node, to which a standby can be added.
    pub(in crate::compose) fn has_single_database(&self, found: &Config) -> bool {
        let members = Vec::from_iter(found.containers.iter().filter(|it| it.role <= NodeRole::Arbiter));
        matches!(members[..], [only] if self.catalog.by_name(&only.product).is_some_and(|it| it.standby.is_some()))
    }

    /// Whether a database keeps its files on a tmpfs, as no managed one does.
    pub(in crate::compose) fn is_on_tmpfs(&self, database: &ManagedDatabase) -> bool {
        let Some(node) = self.node_named(&database.primary) else { return false };
        let mounts = self.instances[node].service.mounts.iter();
        let around = mounts.filter(|mount| Path::new(&database.data_folder).starts_with(&mount.target));
        around.max_by_key(|it| it.target.len()).is_some_and(|it| matches!(it.source, Source::Tmpfs { .. }))
    }

    /// Adds the chosen check to the hints. The drills store only its container, because a health check may hold a password.
    pub(super) fn add_own_check(&mut self, check: &OwnCheck) -> Result<(), InputError> {
        let outdated = || {
            let what = "the check of the application has changed since the drills were written";
            InputError::Outdated(format!("{what}: {HOW_TO_UPDATE}"))
        };
        let instance = &self.instances[self.node_named(&check.container).ok_or_else(outdated)?];
        if self.hints.tests_application() {
            return Err(outdated());
        }
        if let Some(port) = check.port {
            self.hints.check.push(instance.url(port));
            return Ok(());
        }
        let words = instance.health_check().ok_or_else(outdated)?.command.words;
        let command = Vec::from_iter(words.iter().map(|word| shell_word(word))).join(" ");
        self.hints.test.push(format!("{} {command}", instance.name));
        Ok(())
    }

    /// Repeats a check that passes, and returns whether it leaves the database unchanged, which shows in the traffic of
    /// the replication. It returns `None` without a standby. `client` is the node that sends requests.
    pub(in crate::compose) fn only_reads(
        &self,
        own: &OwnCheck,
        world: &mut dyn Startup,
        client: usize,
    ) -> Option<bool> {
        let managed = self.managed.as_ref()?;
        let primary = self.node_named(&managed.primary)?;
        let standby = self.node_named(managed.standby.as_ref()?)?;
        let node = self.node_named(&own.container)?;
        let instance = &self.instances[node];
        let mut check = match own.port {
            Some(port) => Requests::read(&instance.url(port)).ok()?.into_check().ok()?,
            None => Check::new(
                instance.name.clone(),
                CheckMethod::Command(node, instance.health_check()?.command),
            ),
        };
        let mut trial = Trial::new(world, client, vec![primary]);
        let mut silent = 0;
        for _ in 0..ATTEMPTS {
            let before = world.bytes_sent(&[primary], &[standby])?;
            trial.attempt(world, &mut check, &[]).ok()?;
            silent += usize::from(world.bytes_sent(&[primary], &[standby])? == before);
        }
        Some(silent > 1)
    }
}
