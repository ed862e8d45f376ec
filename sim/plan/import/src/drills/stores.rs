//! Gives each further store of a deployment its drills, in the folder of the first one.
//!
//! Their names begin with that of the store, as in `postgresql.frozen`. Their `system` is a patch of the first store's.

use super::draft::Draft;
use super::folder::Files;
use super::settings::ProjectSettings;
use firedrill_checkers::symptoms::tags;
use firedrill_checkers::text::{UNTESTED_DATABASE, listed, ms};
use firedrill_deployments::error::DiscoveryError;
use firedrill_engine::drills::catalog::{self, Omission, name_for_store};
use firedrill_engine::drills::expect::Objectives;
use firedrill_engine::drills::profile::millis;
use firedrill_engine::scenario::{Span, merge};
use firedrill_engine::topology::{FurtherStore, NodeRole};
use firedrill_files::input::Error;
use firedrill_gallery::DEPLOYMENT;
use serde_json::{Value, json};

/// Returns the merge patch (RFC 7396) that turns one value into another.
fn difference(from: &Value, to: &Value) -> Value {
    let (Value::Object(from), Value::Object(to)) = (from, to) else { return to.clone() };
    let removed = from.keys().filter(|key| !to.contains_key(*key)).map(|key| (key.clone(), Value::Null));
    let changed = to.iter().filter(|(key, value)| from.get(*key) != Some(value));
    changed
        .map(|(key, value)| (key.clone(), difference(from.get(key).unwrap_or(&Value::Null), value)))
        .chain(removed)
        .collect()
}

impl Draft {
    /// Returns the first store and then the further ones.
    pub(super) fn stores(&self) -> impl Iterator<Item = &Draft> {
        [self].into_iter().chain(&self.further_stores)
    }

    pub(super) fn for_each_store(&mut self, mut change: impl FnMut(&mut Draft)) {
        change(self);
        self.further_stores.iter_mut().for_each(change);
    }

    /// Adds the further stores that the first start has seen. One that takes no writes becomes a gap.
    pub(super) fn add_further_stores(
        &mut self,
        discover: impl Fn(&FurtherStore) -> Result<Result<Draft, Error>, DiscoveryError>,
    ) -> Result<(), Error> {
        for store in self.topology.further_stores.clone() {
            match discover(&store) {
                Ok(draft) => self.add_store(draft?),
                Err(error) => {
                    if let DiscoveryError::NoCluster { logs: Some(logs), .. } = &error {
                        // No message names these logs, and a folder that stays behind does no harm.
                        _ = std::fs::remove_dir_all(logs);
                    }
                    let text = error.to_string();
                    let why =
                        text.lines().next().and_then(|line| line.split(". ").next()).unwrap_or_default();
                    self.gaps.push(format!(
                        "{UNTESTED_DATABASE}{} in {}, because {}. Give it the `role` `data` to see more, or `service` to exclude it",
                        store.name,
                        listed(&store.data),
                        why.trim_end_matches(['.', ':'])
                    ));
                }
            }
        }
        let members =
            self.stores().flat_map(|it| &it.topology.members).filter(|it| it.role < NodeRole::Service);
        let names = Vec::from_iter(members.map(|it| it.name.clone()));
        self.for_each_store(|store| store.profile.of_stores.clone_from(&names));
        Ok(())
    }

    fn add_store(&mut self, store: Draft) {
        let Draft { choices, warnings, assumed, gaps, .. } = self;
        for (all, own) in [
            (choices, &store.choices),
            (warnings, &store.warnings),
            (assumed, &store.assumed),
            (gaps, &store.gaps),
        ] {
            let named = |text: &String| {
                if text.starts_with(UNTESTED_DATABASE) {
                    text.clone()
                } else {
                    format!("{}: {text}", store.store)
                }
            };
            all.extend(Vec::from_iter(own.iter().filter(|text| !all.contains(text)).map(named)));
        }
        let (software, _) = store.summary.rsplit_once(" in ").unwrap_or_default();
        // The stores have one platform, which the first one names.
        let software = software.split(" on Kubernetes").next().unwrap_or_default();
        self.summary = format!("{software} beside {}", self.summary);
        self.further_stores.push(store);
    }

    /// Returns the position among the [`stores`](Self::stores) of the one that the settings name at a path.
    pub(super) fn find_store(
        &self,
        name: &str,
        path: &[&str],
        settings: &ProjectSettings,
    ) -> Result<usize, Error> {
        let has_container = |it: &Draft| it.topology.names(NodeRole::Data).contains(&name);
        if let Some(at) = self.stores().position(has_container) {
            return Ok(at);
        }
        // An excluded container named `redis` must not pass its settings to the Redis that is tested.
        let found = self.stores().position(|it| name.eq_ignore_ascii_case(&it.store));
        if let Some(store) = found.and_then(|at| self.stores().nth(at))
            && store.topology.member(name).is_some_and(|it| it.role >= NodeRole::Service)
        {
            let help = format!(
                "leave it out, or name the store by one of {}",
                store.topology.names(NodeRole::Data).join(", ")
            );
            return Err(settings.file.error(path, "this is also a container that no drill tests", &help));
        }
        found.ok_or_else(|| {
            let name_of = |it: &Draft| {
                if it.store.is_empty() {
                    it.topology.names(NodeRole::Data).join(", ")
                } else {
                    it.store.clone()
                }
            };
            let help = format!("choose from {}", Vec::from_iter(self.stores().map(name_of)).join(", "));
            settings.file.error(path, "there is no such store", &help)
        })
    }

    pub(super) fn store_at(&mut self, position: usize) -> &mut Draft {
        match position {
            0 => self,
            _ => &mut self.further_stores[position - 1],
        }
    }

    /// Gives each store its objectives, its incidents and the normal network.
    pub(super) fn follow_service(&mut self, settings: &ProjectSettings) -> Result<(), Error> {
        let service = &settings.service;
        let mut of_programs = super::settings::OF_SERVICE.into_iter().skip(1);
        if self.model.is_some()
            && let Some(key) = of_programs.find(|key| settings.file.fields.contains_key(*key))
        {
            return Err(settings.file.error(
                &[key],
                "a model cannot follow this",
                "give a Compose file or manifests",
            ));
        }
        self.for_each_store(|store| {
            store.profile.objectives = service.objectives;
            store.profile.normal_network = service.normal_network;
        });
        let mut named = Vec::new();
        for (name, given) in &service.stores {
            let at = self.find_store(name, &["stores", name], settings)?;
            if named.contains(&at) {
                return Err(settings.file.error(
                    &["stores", name],
                    "another entry names this store too",
                    "join the two",
                ));
            }
            named.push(at);
            let profile = &mut self.store_at(at).profile;
            profile.store = given.clone();
            if given.cache {
                profile.consistency.transactions = 0;
                self.used.push(format!("{name} is a cache"));
            }
        }
        self.add_incidents(settings)
    }

    /// Says which stores get aged containers. In real time, none does.
    pub(super) fn describe_ages(&mut self, is_in_real_time: bool) {
        let mut assumed = Vec::new();
        self.for_each_store(|store| {
            if !store.fit(Objectives::default()).can_age() {
                return;
            }
            let saves = format!("{} saves a snapshot every {}", store.store, ms(millis(store.profile.saves_every) as f64));
            if is_in_real_time {
                store.profile.saves_every = Span::default();
                assumed.push(format!("{saves}, but in real time the drills begin before the first one"));
            } else {
                assumed.push(format!(
                    "{saves}, so the drills that restart it do so just before the second one (`drills: {{saves_every: TIME}}` sets yours)"
                ));
            }
        });
        self.assumed.extend(assumed);
    }

    /// Makes a gap of each class with objectives in which the deployment has no drill.
    pub(super) fn add_gaps_of_classes(&mut self, drills: &Files) {
        let classes = Vec::from_iter(
            drills.iter().filter_map(|(file, _)| Some(catalog::title_of(file.strip_suffix(".json")?)?.1)),
        );
        for (name, class, given) in self.profile.objectives.all() {
            if given != Default::default() && !classes.contains(&class) {
                self.gaps.push(format!("{UNTESTED_DATABASE}your objectives for `{name}`. Keep a drill of that class, or leave them out"));
            }
        }
    }

    pub(super) fn drills_of_all_stores(&mut self, objectives: Objectives, prefix: &str) -> Files {
        let mut files = self.standard_drills(objectives, prefix);
        if self.further_stores.is_empty() {
            return files;
        }
        files.iter_mut().for_each(|(_, scenario)| self.tag(scenario));
        for mut store in std::mem::take(&mut self.further_stores) {
            files.extend(self.drills_of_further(&mut store, objectives, prefix));
            self.further_stores.push(store);
        }
        files
    }

    fn tag(&self, scenario: &mut Value) {
        let mut all = scenario["tags"].as_array().cloned().unwrap_or_default();
        all.push(json!(format!("{}{}", tags::STORE, self.store)));
        scenario["tags"] = all.into();
    }

    fn drills_of_further(&mut self, store: &mut Draft, objectives: Objectives, prefix: &str) -> Files {
        let objectives = Objectives {
            assumed_recovery_ms: store.default_rto_ms(),
            first_recovery_ms: store.usual_recovery_ms(),
            first_detection_ms: store.detection_ms,
            ..objectives
        };
        let mut system = difference(&self.system, &store.system);
        system["from"] = json!(DEPLOYMENT);
        let mut files = Files::new();
        for (own_file, mut scenario) in store.standard_drills(objectives, "") {
            let own = own_file.trim_end_matches(".json");
            if catalog::is_beside_stores(own) {
                continue;
            }
            let is_incident = store.incidents.iter().any(|(name, _)| name == own);
            let name = name_for_store(if is_incident { "" } else { &store.store }, own);
            let file = format!("{name}.json");
            scenario["name"] = json!(format!("{prefix}{name}"));
            let changes = std::mem::replace(&mut scenario["system"], system.clone());
            if changes.is_object() {
                merge(&mut scenario["system"], &changes);
            }
            store.tag(&mut scenario);
            self.own_objectives
                .extend(store.own_objectives.get(&own_file).map(|given| (file.clone(), *given)));
            self.with_given_seeds.extend(store.with_given_seeds.contains(&own_file).then(|| file.clone()));
            files.push((file, scenario));
        }
        let named = |it: Omission| Omission { drill: name_for_store(&store.store, &it.drill), ..it };
        self.omitted.extend(std::mem::take(&mut store.omitted).into_iter().map(named));
        files
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_turns_one_system_into_the_other() {
        let mut first = json!({"compose": {"files": ["a"], "containers": [1, 2], "managed": {"port": 1}, "size": {"a": 1}}});
        let second =
            json!({"compose": {"files": ["a"], "containers": [2], "store": {"name": "b"}, "size": {}}});
        let patch = difference(&first, &second);
        assert!(patch["compose"].get("files").is_none());
        merge(&mut first, &patch);
        assert_eq!(first, second);
    }
}
