//! Lets the discovery watch the containers of a plan while they start.

use super::plan::{self, Plan};
use super::{Config, DiscoveredProject, Node};
use crate::Findings;
use crate::RealPrograms;
use crate::discovery::watch::{self, Formation, Memory, Services, Watch};
use crate::discovery::{Instance, Presence, Subject, stores};
use crate::first_start::DiscoveryState;
use firedrill_binary::{Startup, TwoWatchers};
use firedrill_containers::compose::{Restart, Service};
use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

/// Describes the containers of a plan to the discovery, with what the drills have stored about them.
pub(super) fn subject_of(plan: &Plan, config: &Config) -> Result<Subject, String> {
    let instance = |(node, it): (usize, &plan::Instance)| Instance {
        name: it.name.clone(),
        image: it.service.image.clone(),
        address: it.address,
        host_names: plan.names_of(node).into_values().flatten().collect(),
        hints: it.hints.clone(),
        hints_place: it.service.place_of("x-firedrill").to_string(),
        environment: it.service.environment.clone(),
        command_environment: it.command(Vec::new()).environment,
        presence: if plan.may_be_silent(node) { Presence::Sidecar } else { Presence::Required },
        may_end: !matches!(it.service.restart, Restart::Always | Restart::UnlessStopped),
        in_memory: it.folders_in_memory(),
    };
    let is_ignored = |it: &&Service| plan.instances.iter().all(|instance| instance.service.name != it.name);
    let ignored = |it: &Service| Instance {
        name: it.name.clone(),
        image: it.image.clone(),
        environment: it.environment.clone(),
        ..Instance::absent()
    };
    Subject {
        ignored: plan.project.services.iter().filter(is_ignored).map(ignored).collect(),
        instances: plan.instances.iter().enumerate().map(instance).collect(),
        nodes: config.containers.clone(),
        hints: plan.hints.clone(),
        catalog: plan.catalog.clone(),
        hints_place: plan.project.hints_place.to_string(),
        shards: config.shards.clone(),
        read_endpoints: config.read_endpoints.clone(),
        follows_application: config.follows_application,
        size: config.size.clone(),
        starts_degraded: config.starts_degraded,
        application: config.tested_application.clone(),
        managed: config.managed.clone(),
        store: config.store.clone(),
        age: config.age.clone(),
        is_on_hosts: plan.is_on_hosts(),
        ..Subject::default()
    }
    .for_its_store()
    .with_texts(plan.texts(), config.date.as_deref())
}

/// Adds the clients to the deployment, and the callbacks that the world runs while the containers start. The discovery,
/// and drills that continue it, get a pair: the first discovers the roles, and the second prepares a run from there.
/// The single `watcher` prepares a run without a discovery.
pub(super) fn prepare(
    plan: Plan,
    config: &Config,
    clients: Range<usize>,
    real: &mut RealPrograms,
) -> Result<(), String> {
    let subject = subject_of(&plan, config)?;
    let hide = |message: String| plan.project.passwords.hide(&message);
    real.deployment.date = subject.date;
    watch::follow_hints(&subject, &mut real.deployment).map_err(hide)?;
    watch::add_clients(&subject, clients.clone(), &mut real.deployment).map_err(hide)?;
    let findings = real.findings.clone();
    let config = config.clone();
    // An entry point may print a password and then fail.
    let passwords = plan.passwords().iter().map(str::to_owned).collect();
    findings.replace(Findings {
        digests: plan.digests(),
        project: plan.project.name.clone(),
        passwords,
        ..Findings::default()
    });
    let of_first = subject_of(&plan, &Config { store: None, ..config.clone() })?;
    let of_first = Subject { nodes: plan.nodes(), shards: Vec::new(), ..of_first };
    // A standby, a client program and the monitors of hints are parts of the world, which only the first store has.
    let has_monitors =
        of_first.instances.iter().any(|it| it.hints.status.is_some() || !it.hints.log.is_empty());
    let may_share = config.managed.is_none()
        && ![&of_first, &subject].into_iter().any(watch::has_client_program)
        && !has_monitors;
    let of_first = may_share.then_some(of_first);
    let start = Rc::new(Start { plan, config, subject, of_first, clients, findings });
    if start.config.continues_survey || !start.config.has_stored_roles() {
        let first = start.clone();
        let second = start.clone();
        real.deployment.two_watchers = Some(TwoWatchers::new(
            start.identity(),
            Box::new(move |world| Ok(first.survey(world)?.into())),
            Box::new(move |world, seen| second.follow_survey(world, seen.into())),
        ));
    }
    real.deployment.watcher = Some(Box::new(move |world| start.start_run(world, None)));
    Ok(())
}

/// The state that the callbacks of one start share.
struct Start {
    plan: Plan,
    config: Config,
    subject: Subject,
    /// The containers as the first store's discovery sees them. It is `None` if the stores cannot share a start.
    of_first: Option<Subject>,
    clients: Range<usize>,
    findings: Rc<RefCell<Findings>>,
}

impl Start {
    /// Returns a text that differs between projects whose discoveries could differ: in their files, images, clients or
    /// options.
    fn identity(&self) -> String {
        let plan = &self.plan;
        let Config { profiles, variables, replace_images, managed, store, .. } = &self.config;
        let clients = (
            &plan.hints.check,
            &plan.hints.test,
            &plan.hints.invariant,
            watch::has_client_program(&self.subject),
        );
        let store = if self.of_first.is_some() { &None } else { store };
        let options = (profiles, variables, replace_images, managed, store);
        format!("{:?}", (&plan.project.name, &self.findings.borrow().digests, clients, options))
    }

    fn without_roles(&self) -> Subject {
        Subject { nodes: self.plan.nodes(), shards: Vec::new(), ..self.subject.clone() }
    }

    fn await_cluster(
        &self,
        world: &mut dyn Startup,
        subject: &Subject,
        memory: Memory,
    ) -> Result<(Formation, Memory), String> {
        let findings = &mut *self.findings.borrow_mut();
        let mut watch = Watch::new(world, subject, self.clients.clone(), &mut findings.passwords);
        watch.memory = memory;
        let formation = watch.await_cluster();
        findings.databases = watch.containers_with_databases();
        Ok((formation?, watch.memory))
    }

    /// Waits for a cluster without using stored roles. The only store is then discovered at once, and each of several in a copy of the world.
    fn survey(&self, world: &mut dyn Startup) -> Result<DiscoveryState, String> {
        let subject = self.of_first.clone().unwrap_or_else(|| self.without_roles());
        let (formation, memory) = self.await_cluster(world, &subject, Memory::default())?;
        let has_several = || self.config.store.is_some() || !stores::further(&subject, &formation).is_empty();
        if self.of_first.is_some() && has_several() {
            return Ok(DiscoveryState::new(None, memory, &self.findings.borrow()));
        }
        self.discover(world, &subject, formation, memory)
    }

    /// Prepares a run. Before the drills exist, it discovers one of the stores that share the survey instead.
    fn follow_survey(&self, world: &mut dyn Startup, seen: DiscoveryState) -> Result<(), String> {
        if self.config.has_stored_roles() {
            return self.start_run(world, Some(seen));
        }
        let (_, memory) = seen.resume(&mut self.findings.borrow_mut());
        let subject = self.without_roles();
        let (formation, memory) = self.await_cluster(world, &subject, memory)?;
        self.discover(world, &subject, formation, memory).map(drop)
    }

    /// Examines a cluster, and puts the discovered project into the findings. If the project has a single database that needs a
    /// standby, the checks and comparisons are left to the next start.
    fn discover(
        &self,
        world: &mut dyn Startup,
        subject: &Subject,
        mut formation: Formation,
        memory: Memory,
    ) -> Result<DiscoveryState, String> {
        let plan = &self.plan;
        let findings = &mut *self.findings.borrow_mut();
        let mut watch = Watch::new(world, subject, self.clients.clone(), &mut findings.passwords);
        watch.memory = memory;
        // The discovery begins again with a standby, so the checks can wait until then.
        let may_get_standby = !self.config.has_stored_roles()
            && self.config.managed.is_none()
            && !plan.is_on_hosts()
            && plan.has_own_network(formation.first_target());
        let single = if may_get_standby { watch.single_database(&formation) } else { None };
        if single.is_none() && !plan.has_only_databases {
            watch.follow_application(&mut formation)?;
        }
        if let Some(check) = formation.application.as_mut().and_then(|it| it.own_check.as_mut()) {
            check.only_reads = plan.only_reads(check, watch.world, self.clients.start).unwrap_or(false);
        }
        watch.discover_reads(&mut formation, &Services::default())?;
        findings.software = watch.software(&formation);
        if single.is_none() {
            watch.compare_members(&mut formation, plan.scripts())?;
        }
        watch.discover_size(&mut formation)?;
        findings.processes = (0..subject.instances.len()).map(|node| watch.world.running(node)).collect();
        let mut discovered =
            DiscoveredProject::new(plan, subject, &self.config, &formation, &findings.software);
        discovered.config.managed = single.or(discovered.config.managed);
        let memory = watch.memory;
        findings.discovered_project = Some(discovered);
        Ok(DiscoveryState::new(Some(formation), memory, findings))
    }

    /// Whether the discovery has found what the drills expect. The files may have changed since those were written.
    fn agrees_with(&self, found: &Config) -> bool {
        let role = |it: &Node| (it.role, it.port, it.shard, it.product.clone());
        let own = &self.config;
        own.containers.iter().map(role).eq(found.containers.iter().map(role))
            && (&own.shards, own.follows_application) == (&found.shards, found.follows_application)
            && (own.starts_degraded || !found.starts_degraded)
    }

    /// Prepares a run. It takes over the cluster of a preceding discovery if that agrees with the drills, and otherwise
    /// waits until the containers have the stored roles.
    fn start_run(&self, world: &mut dyn Startup, seen: Option<DiscoveryState>) -> Result<(), String> {
        let findings = &mut *self.findings.borrow_mut();
        let (formed, memory): (_, Option<Memory>) = seen.map(|seen| seen.resume(findings)).unzip();
        let agrees = findings.discovered_project.as_ref().is_some_and(|it| self.agrees_with(&it.config));
        let mut watch = Watch::new(world, &self.subject, self.clients.clone(), &mut findings.passwords);
        watch.memory = memory.unwrap_or_default();
        let mut formation = match formed.flatten() {
            Some(formation) if agrees => formation,
            _ => {
                let mut formation = watch.await_cluster()?;
                watch.follow_application(&mut formation)?;
                findings.software = watch.software(&formation);
                formation
            }
        };
        watch.restore_reads(&mut formation)?;
        findings.setup = Some(watch.setup(&formation));
        watch.prepare_run(&formation)
    }
}
