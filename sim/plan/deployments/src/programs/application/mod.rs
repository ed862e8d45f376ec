//! Tests an application that runs among the services of a description. Containers use its `checks`, their `notation` and its `trial` too.

mod checks;
pub(crate) mod notation;
mod trial;

pub(crate) use checks::lines_of;
pub(crate) use checks::{Line, client_of, has_written_secret, lines};
use firedrill_engine::topology::TestedApplication;
pub(crate) use trial::{Trial, on_test_key};

use super::description::ProcessRole;
use super::endpoints::watch_after_forming;
use super::{Config, Mistake};
use firedrill_binary::application::{Application, Check, CheckMethod};
use firedrill_binary::{Command, Deployment, Startup};
use firedrill_files::secrets::run::with_passwords;
use std::collections::{BTreeMap, BTreeSet};

/// The variables of each process's commands.
pub(super) type Environments = Vec<BTreeMap<String, String>>;

impl Config {
    /// Finds a process of the application by its own name, or by that of its kind.
    fn application_node(&self, tested: &TestedApplication, name: &str) -> Result<usize, String> {
        let found = self.instances().into_iter().position(|instance| {
            instance.process.role == ProcessRole::Service
                && tested.members.contains(&instance.name())
                && (instance.name() == name || instance.kind == name)
        });
        found.ok_or_else(|| {
            format!("`{name}` is not a service of the application: name one of {}", tested.members.join(", "))
        })
    }

    /// Returns the application with all its possible members. Every other process counts as a part of the database.
    pub(super) fn application(&self, environments: &Environments) -> Result<Option<Application>, Mistake> {
        let plan = self.tested_application.as_ref().map(|tested| self.plan_of(tested, environments));
        plan.transpose().map_err(|why| Mistake::new(why).below(&["tested_application"]))
    }

    fn plan_of(
        &self,
        tested: &TestedApplication,
        environments: &Environments,
    ) -> Result<Application, String> {
        let mut plan = Application {
            members: tested
                .members
                .iter()
                .map(|name| self.application_node(tested, name))
                .collect::<Result<_, _>>()?,
            ..Application::default()
        };
        let others =
            self.instances().into_iter().enumerate().filter(|(node, _)| !plan.members.contains(node));
        plan.servers = others.filter_map(|(node, instance)| Some((node, instance.process.port?))).collect();
        for line in lines_of(tested) {
            let mut check = if line.is_request {
                let mut requests = notation::Requests::read(line.text)?;
                let secrets =
                    requests.resolve(&|name| environments.iter().find_map(|it| it.get(name).cloned()))?;
                with_passwords(|all| secrets.iter().for_each(|secret| all.learn(secret)));
                requests.into_check()?
            } else {
                let (name, words) = line
                    .text
                    .trim()
                    .split_once(char::is_whitespace)
                    .ok_or("write each test as `SERVICE COMMAND`")?;
                let node = self.application_node(tested, name)?;
                let words = ["/bin/sh", "-c", &format!("exec 2>&1; {words}")].map(str::to_owned).to_vec();
                let command = Command { environment: environments[node].clone(), ..Command::new(words) };
                Check::new(name.to_owned(), CheckMethod::Command(node, command))
            };
            check.is_invariant = line.is_invariant();
            plan.checks.push(check);
        }
        match plan.checks.is_empty() || plan.members.is_empty() {
            true => Err("an application needs `members`, and `check` or `test`".to_owned()),
            false => Ok(plan),
        }
    }
}

/// Lets each start try the checks when the cluster has formed. `client` is the node that sends their requests.
pub(super) fn add_to(deployment: &mut Deployment, plan: Application, client: usize) {
    watch_after_forming(deployment, Box::new(move |world| try_checks(world, plan, client)));
}

fn try_checks(world: &mut dyn Startup, mut plan: Application, client: usize) -> Result<(), String> {
    let mut users = BTreeSet::new();
    let has_check = plan.checks.iter().any(|it| !it.is_invariant);
    for check in &mut plan.checks {
        let mut trial = Trial::new(world, client, plan.servers.iter().map(|(node, _)| *node).collect());
        while !trial.is_complete() {
            if let Err(why) = trial.attempt(world, check, &plan.members)
                && trial.is_hopeless()
            {
                let help = trial.help("that to `once`");
                return Err(format!(
                    "the check of {} does not pass without any fault ({why}). {help}",
                    check.service
                ));
            }
        }
        if trial.users().is_empty() && !(check.is_invariant && has_check) {
            return Err(format!(
                "the check of {} passes, but never reaches the database. Choose one that uses it each time",
                check.service
            ));
        }
        users.extend(trial.users());
    }
    plan.watched = std::mem::replace(&mut plan.members, users.into_iter().collect());
    world.set_application(plan);
    Ok(())
}
