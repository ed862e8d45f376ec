//! Collects the facts about a deployment that the cause of a failure can state, such as the timeout that a failover waits for.

use super::{Formation, Server, Watch};
use crate::discovery::audit::{normalised, options_in};
use firedrill_checkers::record::setup::{Setting, Setup};
use firedrill_checkers::record::{ClueGroup, ClueKind};
use firedrill_engine::topology::NodeRole;
use firedrill_files::secrets::is_secret_name;
use firedrill_gallery::profiles::{Catalog, Protocol, Purpose};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// Returns the timeout and the quorum, which hold for the whole cluster.
fn settings_of_cluster(formation: &Formation) -> Vec<Setting> {
    let mut settings = Vec::new();
    if let Some((name, value)) = formation.timing.setting.as_ref().and_then(|it| it.split_once(' ')) {
        settings.extend(
            ClueKind::all_in(ClueGroup::OfTimeout).map(|kind| Setting::new("", name, value, kind.name())),
        );
    }
    if formation.quorum > 0 {
        settings.push(Setting::new(
            "",
            "quorum",
            &formation.quorum.to_string(),
            ClueKind::NoAgreement.name(),
        ));
    }
    settings
}

impl Formation {
    /// Whether the servers elect no primary themselves, and neither a manager nor an arbiter does it for them.
    fn needs_promotion(&self, catalog: &Catalog) -> bool {
        let is_group = self
            .timing
            .folders
            .iter()
            .filter_map(|id| catalog.by_id(id))
            .any(|it| it.purpose == Purpose::Group);
        let decides = |server: &Server| {
            server.role == NodeRole::Arbiter
                || server.product.purpose == Purpose::Manager
                || server.role == NodeRole::Data && server.product.needs_majority
        };
        self.shards.is_empty() && !is_group && !self.servers.iter().any(decides)
    }

    /// Whether the data nodes only replicate, and no known program runs beside them that could decide on a failover.
    pub(crate) fn lacks_manager(&self) -> bool {
        let only_stores = |server: &Server| {
            matches!(server.product.purpose, Purpose::Store(_))
                && server.role != NodeRole::Arbiter
                && !server.product.needs_majority
        };
        self.timing.folders.len() == 1
            && self.timing.fields["asynchronous"] == true
            && self.silent.is_empty()
            && self.operators.is_empty()
            && self.servers.iter().all(only_stores)
    }
}

impl Watch<'_> {
    /// Describes the containers for the causes of a run. It must be called before the run is prepared.
    pub(crate) fn setup(&mut self, formation: &Formation) -> Setup {
        let mut setup = Setup { settings: settings_of_cluster(formation), ..Setup::default() };
        for server in &formation.servers {
            let name = self.name(server.node).to_owned();
            let purpose = server.product.purpose;
            if server.role == NodeRole::Proxy || purpose == Purpose::Proxy {
                setup.proxies.push((name, server.product.name.clone()));
            } else if formation.is_witness(server) {
                setup.witnesses.push(name);
            } else if server.role == NodeRole::Arbiter || purpose == Purpose::Sentinel {
                setup.voters.push(name);
            } else if server.role == NodeRole::Data || purpose == Purpose::Manager {
                if self.lacks_watchdog(server) {
                    let denied =
                        |kind| Setting::new(&name, "/dev/watchdog", "not writable by its user", kind);
                    setup
                        .settings
                        .extend(ClueKind::all_in(ClueGroup::OfWatchdog).map(ClueKind::name).map(denied));
                }
                setup.settings.extend(self.advised_settings(server));
                setup.settings.extend(self.data_in_memory(server));
            }
        }
        setup.operators = formation.operators.iter().map(|node| self.name(*node).to_owned()).collect();
        setup.operator_promotes = !setup.operators.is_empty()
            && self.subject.resource_of(formation.first_target()).is_some()
            && formation.needs_promotion(&self.subject.catalog);
        setup.settings.extend(self.settings_of_resource(formation));
        if !self.subject.is_in_pods {
            let without_restart =
                self.subject.instances.iter().filter(|it| it.may_end && !self.subject.is_on_hosts);
            setup.without_restart = without_restart.map(|it| it.name.clone()).collect();
            // In Kubernetes, an operator may run outside the watched pods.
            setup.lacks_manager = formation.lacks_manager();
        }
        setup
    }

    /// Whether a service of a host has tried in vain to open the watchdog.
    pub(super) fn lacks_watchdog(&self, server: &Server) -> bool {
        self.subject.is_on_hosts && self.world.state(server.node).lacks_watchdog
    }

    /// Returns the settings of a server that its profile advises to change, once for each kind of clue that the change helps with.
    fn advised_settings(&mut self, server: &Server) -> Vec<Setting> {
        let values = self.values_of(server);
        let mut settings = Vec::new();
        for advice in self.subject.catalog.advice_for(&server.product) {
            let unmet = advice.edits.iter().filter(|edit| !edit.is_met_by(&values));
            let edited = unmet.filter_map(|edit| Some(edit.setting()?.0));
            for name in advice.caused_by.iter().map(String::as_str).chain(edited) {
                if let Some(value) = values.get(&normalised(name))
                    && !is_secret_name(name)
                {
                    let setting = |kind: &String| Setting::new(self.name(server.node), name, value, kind);
                    settings.extend(advice.helps.iter().map(setting));
                }
            }
        }
        settings
    }

    /// Returns the fields of the custom resource that its operator's profile names as causes.
    fn settings_of_resource(&self, formation: &Formation) -> Vec<Setting> {
        let Some(resource) = self.subject.resource_of(formation.first_target()) else { return Vec::new() };
        let Some(product) = resource.profile(&self.subject.catalog) else { return Vec::new() };
        let mut settings = Vec::new();
        for advice in &product.advice {
            for name in &advice.caused_by {
                let Some(value) = resource.settings.get(name).or(product.settings.get(name)) else {
                    continue;
                };
                let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                settings.extend(advice.helps.iter().map(|kind| Setting::new("", name, &value, kind)));
            }
        }
        settings
    }

    /// Returns the tmpfs that holds a server's working folder, or a folder that one of its options calls a `dir`.
    fn data_in_memory(&mut self, server: &Server) -> Vec<Setting> {
        let process = &server.process;
        let options = self.values_of(server).into_iter().chain(process.environment.clone());
        let is_about_data =
            |name: &str| ["dir", "datadir", "pgdata"].iter().any(|end| normalised(name).ends_with(end));
        let named = options.filter(|(name, _)| is_about_data(name) && !normalised(name).contains("tmp"));
        let folders =
            Vec::from_iter(named.map(|(_, folder)| folder).chain([process.working_directory.clone()]));
        let mut mounts = self.subject.instances[server.node].in_memory.iter();
        let Some(mount) = mounts.find(|mount| folders.iter().any(|it| Path::new(it).starts_with(mount)))
        else {
            return Vec::new();
        };
        let of_server = server.product.signs.iter().filter(|sign| sign.kind.ends_with("-not-kept"));
        let kinds = ClueKind::all_in(ClueGroup::OfRestart)
            .map(|kind| kind.name())
            .chain(of_server.map(|it| it.kind.as_str()));
        kinds.map(|kind| Setting::new(self.name(server.node), "tmpfs", mount, kind)).collect()
    }

    /// Returns the options of a server's command line, which override its files, and the settings that the server has reported.
    fn values_of(&mut self, server: &Server) -> BTreeMap<String, String> {
        let command_line = server.process.arguments.join(" ").replace(" --", "\n").replace(" -c ", "\n");
        let given = options_in(command_line.lines()).into_iter().filter(|(_, values)| values.len() == 1);
        let mut values =
            BTreeMap::from_iter(given.filter_map(|(name, values)| Some((name, values.into_iter().next()?))));
        let reported = match self.memory.reported.get(&(server.node, server.port)) {
            Some(known) => known.clone(),
            None if server.product.purpose == Purpose::Store(Protocol::Redis) => self.told_settings(server),
            None => Value::Null,
        };
        for (name, value) in reported.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null())
        {
            values.insert(normalised(name), value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        }
        values.retain(|_, value| !value.is_empty());
        values
    }
}
