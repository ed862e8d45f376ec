//! Lets the discovery watch the containers of a plan while they start.

use super::plan::{self, Plan};
use super::{Config, Survey};
use crate::Findings;
use crate::RealPrograms;
use crate::discovery::watch::{self, Watch};
use crate::discovery::{Instance, Presence, Subject};
use crate::survey::SURVEYED;
use firedrill_compose::Restart;
use std::ops::Range;

fn subject_of(plan: &Plan, config: &Config) -> Result<Subject, String> {
    let instance = |(node, it): (usize, &plan::Instance)| Instance {
        name: it.name.clone(),
        image: it.service.image.clone(),
        address: it.address,
        host_names: plan.names_of(node).into_values().flatten().collect(),
        hints: it.hints.clone(),
        hints_place: it.service.place_of("x-firedrill").to_string(),
        environment: it.service.environment.clone(),
        command_environment: it.command(Vec::new()).environment,
        presence: Presence::Required,
        may_end: !matches!(it.service.restart, Restart::Always | Restart::UnlessStopped),
    };
    Subject {
        instances: plan.instances.iter().enumerate().map(instance).collect(),
        nodes: config.containers.clone(),
        hints: plan.hints.clone(),
        catalog: plan.catalog.clone(),
        hints_place: plan.project.hints_place.to_string(),
        shards: config.shards.clone(),
        follows_application: config.follows_application,
        starts_degraded: config.starts_degraded,
        application: config.tested_application.clone(),
        managed: config.managed.clone(),
        ..Subject::default()
    }
    .with_texts(plan.texts(), config.date.as_deref())
}

/// Adds the clients and the watcher to the containers of a plan.
pub(super) fn prepare(
    plan: Plan,
    config: &Config,
    clients: Range<usize>,
    real: &mut RealPrograms,
) -> Result<(), String> {
    let (subject, hide) =
        (subject_of(&plan, config)?, |message: String| plan.project.passwords.hide(&message));
    real.deployment.date = subject.date;
    watch::follow_hints(&subject, &mut real.deployment).map_err(hide)?;
    watch::add_clients(&subject, clients.clone(), &mut real.deployment).map_err(hide)?;
    let (findings, config) = (real.findings.clone(), config.clone());
    // An entry point may print a password and then fail.
    let passwords = plan.passwords().iter().map(str::to_owned).collect();
    findings.replace(Findings {
        digests: plan.digests(),
        project: plan.project.name.clone(),
        passwords,
        ..Findings::default()
    });
    real.deployment.watcher = Some(Box::new(move |world| {
        let Findings { software, passwords, survey, processes, .. } = &mut *findings.borrow_mut();
        let mut watch = Watch::new(world, &subject, clients, passwords);
        let mut formation = watch.await_cluster()?;
        // The survey begins again with a standby, so the checks can wait until then.
        let single = watch.single_database(&formation).filter(|_| {
            !config.is_surveyed()
                && config.managed.is_none()
                && plan.has_own_network(formation.first_target())
        });
        if single.is_none() {
            watch.try_application(&mut formation)?;
        }
        *software = watch.software(&formation);
        if !config.is_surveyed() {
            if single.is_none() {
                watch.compare_members(&mut formation, plan.scripts())?;
            }
            *processes = (0..subject.instances.len()).map(|node| watch.world.running(node)).collect();
            let found =
                &mut survey.insert(Survey::new(&plan, &subject, &config, &formation, software)).config;
            found.managed = single.or(found.managed.take());
            return Err(SURVEYED.to_owned());
        }
        // Nothing depends on the roles of a managed database's servers, and asking for them would cost most of the CPU time.
        if config.managed.is_none() {
            watch.observe(&formation)?;
        }
        watch.direct_clients(&formation);
        Ok(())
    }));
    Ok(())
}
