//! Adds the standby of a managed database to a plan. The user's files stay as they are.
//!
//! On the read-only old primary of PostgreSQL or MariaDB, triggers stop the writes after `BEGIN READ WRITE` and those in open
//! sessions of `root`. A table that stays locked gets no trigger, so the application may still write to it.

use super::{Instance, Plan};
use crate::discovery::HOW_TO_UPDATE;
use firedrill_containers::compose::Source;
use firedrill_engine::topology::ManagedDatabase;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::{Product, Purpose};
use std::path::Path;
use std::sync::Arc;

/// A server keeps its sockets and locks below these folders, so two servers cannot share them.
const OF_SOCKETS: [&str; 3] = ["/run", "/var/run", "/tmp"];

impl Plan {
    /// Whether a container has an address and names of its own, which a standby can take over.
    pub(in crate::compose) fn has_own_network(&self, node: usize) -> bool {
        let shares =
            |other: usize| other != node && self.instances[other].address == self.instances[node].address;
        !self.instances[node].service.networks.is_empty() && !(0..self.instances.len()).any(shares)
    }

    /// Returns the database that a container's command names.
    pub(super) fn database_of(&self, instance: &Instance) -> Option<Arc<Product>> {
        // An init and an entry point may come first.
        let words = instance.main_command().ok()?.words;
        let mut first = words.iter().skip_while(|it| it.ends_with("tini") || *it == "--").take(2);
        let found = first.find_map(|word| self.catalog.by_process(word, &[]))?;
        matches!(found.purpose, Purpose::Store(_)).then_some(found)
    }

    /// Whether the commands alone suggest a single database, to which a standby can be added.
    pub(in crate::compose) fn seems_to_have_single_database(&self) -> bool {
        let is_alone = |it: &Instance| {
            self.instances.iter().filter(|other| other.service.image == it.service.image).count() == 1
        };
        self.instances.iter().filter_map(|it| self.database_of(it)).any(|it| it.standby.is_some())
            && self.instances.iter().all(|it| match self.database_of(it) {
                Some(_) => is_alone(it) && it.service.depends_on.is_empty(),
                None => it.hints.role.is_none_or(|role| role > NodeRole::Arbiter),
            })
    }

    /// Leaves out all containers but those whose command is a database. It returns `None` unless one of them seems to be the single
    /// database of a tested application.
    pub(in crate::compose) fn only_databases(mut self) -> Option<Plan> {
        let seems_single = self.hints.tests_application() && self.seems_to_have_single_database();
        let mut instances = std::mem::take(&mut self.instances);
        instances.retain(|it| self.database_of(it).is_some());
        self.hints.set_up.clear();
        seems_single.then_some(Plan { instances, has_only_databases: true, ..self })
    }

    /// Adds a container that differs from the primary's in its names and its data. It gets its address afterwards.
    pub(super) fn add_standby(&mut self, managed: &ManagedDatabase) -> Result<(), String> {
        let missing = || {
            format!(
                "the database {} of the drills is no longer in the project: {HOW_TO_UPDATE}",
                managed.primary
            )
        };
        let primary = self.instances.iter().find(|it| it.name == managed.primary).ok_or_else(missing)?;
        let Some(name) = managed.standby.clone() else { return Ok(()) };
        let mut service = primary.service.clone();
        service.name = name.clone();
        service.hostname = None;
        service.container_name = None;
        service.ports = Vec::new();
        service.volumes_from = Vec::new();
        service.networks.iter_mut().for_each(|it| {
            it.aliases = Vec::new();
            it.address = None;
        });
        let data = Path::new(&managed.data_folder);
        for mount in &mut service.mounts {
            let target = Path::new(&mount.target);
            let is_folder = match &mount.source {
                Source::Bind { path } => !path.is_file(),
                other => matches!(other, Source::Volume { .. }),
            };
            let is_own = data.starts_with(target)
                || target.starts_with(data) && data.parent().is_some()
                || OF_SOCKETS.iter().any(|it| target.starts_with(it));
            if is_folder && is_own && !mount.read_only {
                mount.source = Source::Anonymous { no_copy: false };
            }
        }
        let hints = primary.hints.clone();
        let image = primary.image.clone();
        self.instances.push(Instance {
            container_name: name.clone(),
            name,
            service,
            hints,
            image,
            on_host: None,
            ..*primary
        });
        Ok(())
    }

    /// Gives the primary the options that replication needs, and the standby the command that comes before its entry point.
    pub(super) fn prepare_pair(&mut self, managed: &ManagedDatabase) -> Result<(), String> {
        let Some(product) = self.catalog.by_name(&managed.product).cloned() else { return Ok(()) };
        let at = self.instances.iter().position(|it| it.name == managed.primary);
        let (Some(commands), Some(at), Some(_)) = (&product.standby, at, &managed.standby) else {
            return Ok(());
        };
        let primary = &self.instances[at];
        let last = self.instances.len() - 1;
        let original = primary.main_command()?;
        let changes = commands
            .changed_variables(&|name| original.environment.get(name).is_some_and(|it| !it.is_empty()));
        let wrapper = commands.wrapper(&primary.address.to_string(), managed.port);
        for (node, words) in
            [(at, commands.words_of_primary(&original.words)), (last, [wrapper, original.words].concat())]
        {
            let service = &mut self.instances[node].service;
            service.entrypoint = Some(words);
            service.command = None;
            service
                .environment
                .extend(changes.iter().map(|(name, value)| ((*name).clone(), (*value).clone())));
        }
        Ok(())
    }
}
