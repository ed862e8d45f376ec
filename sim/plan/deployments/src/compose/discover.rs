//! Starts a project to discover its roles. A single database gets a standby, which takes another start.

use super::plan::Plan;
use super::{Config, DiscoveredProject, HostFacts};
use crate::Findings;
use crate::error::{DiscoveryError, InputError};
use crate::first_start::{self, unless_failed};
use crate::runtime::{ContainerRuntime, Simulation, beside_kept_discovery};
use firedrill_binary::{Report, Running};
use firedrill_engine::topology::FurtherStore;

impl Config {
    /// Starts the project once, and finds its servers, their roles and the way to them.
    ///
    /// # Errors
    /// A file or an image is missing or invalid, or the containers form no cluster that takes writes.
    pub fn discover(&self) -> Result<DiscoveredProject, DiscoveryError> {
        self.discover_on(&Simulation)
    }

    /// Does the same with the images and containers of this runtime.
    pub fn discover_on(&self, runtime: &dyn ContainerRuntime) -> Result<DiscoveredProject, DiscoveryError> {
        if let Some(result) = self.discover_with_standby(runtime) {
            return result;
        }
        let (report, findings) = self.start_once(runtime)?;
        let discovered = unless_failed(report, findings.discovered_project)?;
        let needs_standby = self.managed.is_none() && discovered.config.managed.is_some();
        if needs_standby {
            return Config { managed: discovered.config.managed, ..self.clone() }.discover_on(runtime);
        }
        Ok(discovered)
    }

    /// Finds the roles and the route of a further store that the `first` discovery has seen.
    ///
    /// # Errors
    /// That store takes no writes.
    pub fn discover_store(
        &self,
        first: &Config,
        store: &FurtherStore,
    ) -> Result<DiscoveredProject, DiscoveryError> {
        let config = Config {
            store: Some(store.clone()),
            tested_application: first.tested_application.clone(),
            hides_results: first.hides_results,
            size: Some(Default::default()),
            // A single node has no election, so another start would be the same.
            starts: (store.data.len() == 1).then_some(1),
            ..self.clone()
        };
        beside_kept_discovery(|| config.discover())
    }

    /// Starts the project once, and returns the processes of each container when the cluster has formed.
    ///
    /// # Errors
    /// The project cannot be read, or its containers form no deployment.
    pub fn discover_processes(&self) -> Result<Vec<Vec<Running>>, DiscoveryError> {
        let (report, findings) = self.start_once(&Simulation)?;
        unless_failed(report, findings.discovered_project)?;
        Ok(findings.processes)
    }

    /// Tries a shortcut for an application with a single database: it starts the databases alone, and then the whole
    /// project with a standby. It returns `None`, so that the ordinary discovery follows, if no standby is needed, a
    /// start cannot be set up, or an unforeseen database appears.
    fn discover_with_standby(
        &self,
        runtime: &dyn ContainerRuntime,
    ) -> Option<Result<DiscoveredProject, DiscoveryError>> {
        if self.managed.is_some() || self.store.is_some() || self.hosts.is_some() {
            return None;
        }
        let databases = self.discover_databases(runtime)?;
        let standby = databases.managed.clone()?.standby;
        let with_standby = Config { managed: databases.managed, ..self.clone() };
        let (report, findings) = with_standby.start_once(runtime).ok()?;
        let was_foreseen = |name: &String| {
            Some(name) == standby.as_ref() || databases.containers.iter().any(|it| it.name == *name)
        };
        findings
            .databases
            .iter()
            .all(was_foreseen)
            .then(|| unless_failed(report, findings.discovered_project))
    }

    /// Starts only the databases, to learn whether one of them gets a standby. The application, which may take long, then starts once.
    fn discover_databases(&self, runtime: &dyn ContainerRuntime) -> Option<Config> {
        let plan = || Plan::read_on(runtime, self).ok()?.only_databases();
        let config = Config { containers: plan()?.nodes(), shards: Vec::new(), ..self.clone() };
        let (_, findings) = first_start::start(runtime, &config, &|layout| {
            let plan = plan().ok_or_else(|| InputError::Outdated("a file has changed".to_owned()))?;
            config.programs_of(plan, layout)
        })
        .ok()?;
        Some(findings.discovered_project?.config)
    }

    /// Starts the project without any stored roles, and returns what the discovery has found.
    fn start_once(&self, runtime: &dyn ContainerRuntime) -> Result<(Report, Findings), DiscoveryError> {
        let config = self.before_discovery(runtime)?;
        first_start::start(runtime, &config, &|layout| config.programs_on(runtime, layout))
    }

    /// Returns the project with the containers that its files have now, none of which has a role yet.
    fn before_discovery(&self, runtime: &dyn ContainerRuntime) -> Result<Config, InputError> {
        let plan = Plan::read_on(runtime, self)?;
        let hosts = plan
            .is_on_hosts()
            .then(|| HostFacts { named_addresses: plan.hosts.named_addresses.iter().copied().collect() });
        Ok(Config { containers: plan.nodes(), shards: Vec::new(), hosts, ..self.clone() })
    }
}
