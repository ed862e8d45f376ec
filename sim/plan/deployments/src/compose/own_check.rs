//! Tests an application with a single database through its own health check or published port, and says what that check
//! cannot show.

use super::plan::Plan;
use super::{Config, DiscoveredProject};
use crate::error::DiscoveryError;
use firedrill_checkers::text::UNTESTED_DATABASE;
use firedrill_engine::topology::{NodeRole, OwnCheck, TestedApplication};
use serde_json::json;

/// Each check that is tried costs a start of the project.
const CHECKS_MAX: usize = 4;
const HOW_TO_CHOOSE: &str = "give a request that writes as `check` in firedrill.yaml";

/// The outcome of a start with one of the possible checks.
enum Attempt {
    Fits(Box<DiscoveredProject>),
    /// The check passes without using the database.
    MissesDatabase(Box<DiscoveredProject>),
    /// The text is the first sentence of the error.
    Fails(String),
    /// No check fits, because the database cannot stand for a managed one. The text is a reason that the user must know.
    NotManaged(Option<String>),
}

impl Config {
    /// Discovers the project with the defaults of `firedrill test`. The results folder is hidden from the containers, and
    /// an application with a single database gets the first of its own checks that uses this database.
    ///
    /// # Errors
    /// Fails as [`discover`](Self::discover) does. A check that does not pass is only a warning.
    pub fn discover_for_test(&self, may_choose_check: bool) -> Result<DiscoveredProject, DiscoveryError> {
        let plan = Plan::read(self)?;
        let config = Config { hides_results: plan.mounts_project(), ..self.clone() };
        let mut checks = plan.own_checks();
        if checks.is_empty() || !may_choose_check || self.hosts.is_some() {
            return config.discover();
        }
        let mut of_database = None;
        if !plan.seems_to_have_single_database() {
            let found = config.discover()?;
            if !plan.has_single_database(&found.config) {
                return Ok(found);
            }
            let is_service = |name: &str| {
                found.config.containers.iter().any(|it| it.name == name && it.role == NodeRole::Service)
            };
            checks.retain(|check| is_service(&check.container));
            of_database = Some(found);
        }
        let reason = match config.choose_check(&plan, &checks)? {
            Ok(found) => return Ok(found),
            Err(reason) => reason,
        };
        let mut found = of_database.map_or_else(|| config.discover(), Ok)?;
        found.warnings.extend(
            reason.map(|why| format!("the drills test the database and not the application, because {why}")),
        );
        Ok(found)
    }

    /// Returns the project with the best of these checks, or else the reason why none fits. The user's own code remains
    /// the subject even if its checks miss the database, and the runs are then inconclusive.
    fn choose_check(
        &self,
        plan: &Plan,
        checks: &[OwnCheck],
    ) -> Result<Result<DiscoveredProject, Option<String>>, DiscoveryError> {
        let mut inconclusive = None;
        let mut reason = None;
        for check in checks.iter().take(CHECKS_MAX) {
            let why = match self.try_check(plan, check)? {
                Attempt::Fits(found) => return Ok(Ok(*found)),
                Attempt::NotManaged(reason) => return Ok(Err(reason)),
                Attempt::Fails(why) => format!("{} cannot be its check: {why}", check.title()),
                Attempt::MissesDatabase(found) => {
                    if plan.runs_own_code(check) {
                        inconclusive.get_or_insert(*found);
                    }
                    format!("{} never reaches the database", check.title())
                }
            };
            reason.get_or_insert(format!("{why} ({HOW_TO_CHOOSE})"));
        }
        Ok(inconclusive.ok_or(reason))
    }

    fn try_check(&self, plan: &Plan, check: &OwnCheck) -> Result<Attempt, DiscoveryError> {
        let tested = TestedApplication { own_check: Some(check.clone()), ..TestedApplication::default() };
        let config = Config { tested_application: Some(tested), ..self.clone() };
        let mut found = match config.discover() {
            Ok(found) => Box::new(found),
            Err(DiscoveryError::NoCluster { problems, logs }) => {
                // No message names these logs, and a folder that stays behind does no harm.
                _ = logs.map(std::fs::remove_dir_all);
                let first = problems.first().and_then(|text| text.lines().next()?.split(". ").next());
                return Ok(Attempt::Fails(first.unwrap_or("the project does not start").to_owned()));
            }
            Err(other) => return Err(other),
        };
        let Some(database) = &found.config.managed else { return Ok(Attempt::NotManaged(None)) };
        if plan.is_on_tmpfs(database) {
            return Ok(Attempt::NotManaged(Some(format!("{} keeps its data on a tmpfs", database.primary))));
        }
        Ok(if found.describe_own_check() { Attempt::Fits(found) } else { Attempt::MissesDatabase(found) })
    }
}

impl DiscoveredProject {
    /// Names the chosen check and its limits, and leaves out the drill that needs a write if the check only reads. It
    /// returns whether the check uses the database.
    fn describe_own_check(&mut self) -> bool {
        let Some(TestedApplication { own_check: Some(check), titles, doubt, .. }) =
            &mut self.config.tested_application
        else {
            return false;
        };
        let title = check.title();
        let name = &check.container;
        self.choices.push(format!("the check of the application is {title}"));
        *titles = vec![title.clone()];
        if let Some(doubt) = doubt {
            self.warnings.retain(|warning| warning != doubt);
            self.warnings.push(format!(
                "no drill can pass, because {title} never reaches the database ({HOW_TO_CHOOSE})"
            ));
            return false;
        }
        let limits = if check.only_reads {
            self.profile["without"]["primary-read-only"] = json!(format!("{title} only reads"));
            format!("whether {name} can write again, because {title} only reads ({HOW_TO_CHOOSE})")
        } else {
            format!("other requests than {title} (`check` in firedrill.yaml sets yours)")
        };
        self.warnings.push(format!("{UNTESTED_DATABASE}{limits}"));
        true
    }
}
