//! Makes the starts of a campaign's real programs, and tells whether two seeds place a scenario's victims alike.
//!
//! Each start runs only once for that, until the first fault of one scenario. The roles and machines at that moment serve all
//! scenarios of the deployment, and their runs continue from the same snapshot.

use super::Job;
use super::position::Position;
use crate::backends::{Backend, FinishedRun, RunOptions, starts};
use crate::run::Detail;
use crate::scenario::{At, Scenario};
use firedrill_simulator::view::View;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

/// The roles and machines of the members in each start that has been made so far. Threads can share it.
pub struct StartViews {
    /// The digest of each scenario's deployment, by the scenario's name.
    deployments: BTreeMap<String, u64>,
    /// The scenario with which the starts of each deployment are made.
    scouts: BTreeMap<u64, Scenario>,
    /// The starts that a thread has begun, by their deployment and their seed.
    begun: Mutex<BTreeMap<(u64, u64), Arc<PendingView>>>,
}

/// The view of a start, once it is made. It is `None` if the deployment did not become healthy.
type PendingView = OnceLock<Option<StartView>>;

struct StartView {
    view: View,
    has_crash: bool,
}

impl StartViews {
    /// Starts nothing yet. `jobs` must be those of the whole campaign, so that all its parts see the same.
    pub fn of(jobs: &[Job]) -> StartViews {
        let mut deployments = BTreeMap::new();
        let mut scouts = BTreeMap::<u64, Scenario>::new();
        for scenario in jobs.iter().map(|job| &job.loaded.scenario) {
            let deployment = starts::deployment_of(scenario);
            deployments.insert(scenario.name.clone(), deployment);
            if scouts
                .get(&deployment)
                .is_none_or(|scout| unfitness_as_scout(scenario) < unfitness_as_scout(scout))
            {
                scouts.insert(deployment, scenario.clone());
            }
        }
        StartViews { deployments, scouts, begun: Mutex::default() }
    }

    /// Returns the seed of the start from which a run continues.
    pub fn start_of(scenario: &Scenario, seed: u64) -> u64 {
        starts::seed_of(&scenario.system, seed)
    }

    /// Makes the start of a run, unless a thread has begun that already. This is cheap while its snapshot exists.
    pub fn prepare(&self, scenario: &Scenario, seed: u64) {
        let (pending, is_new) = self.pending(scenario, seed);
        if is_new {
            pending.get_or_init(|| self.make(scenario, seed));
        }
    }

    /// Whether the victims of a scenario have the same position with both seeds. A start that has not become healthy
    /// is like no other. It makes the starts that are missing, or waits for the thread that makes them.
    pub fn are_alike(&self, scenario: &Scenario, one: u64, other: u64) -> bool {
        let position = |seed| {
            let (pending, _) = self.pending(scenario, seed);
            let start = pending.get_or_init(|| self.make(scenario, seed)).as_ref()?;
            Some((Position::of(scenario, seed, &start.view), start.has_crash))
        };
        let of_one = position(one);
        of_one.is_some() && of_one == position(other)
    }

    /// Returns the place for the view of a run's start, and whether this call has created it.
    fn pending(&self, scenario: &Scenario, seed: u64) -> (Arc<PendingView>, bool) {
        let start = (self.deployments[&scenario.name], Self::start_of(scenario, seed));
        let mut begun = self.begun.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new = !begun.contains_key(&start);
        (Arc::clone(begun.entry(start).or_default()), is_new)
    }

    fn make(&self, scenario: &Scenario, seed: u64) -> Option<StartView> {
        let scout = &self.scouts[&self.deployments[&scenario.name]];
        // The runs of a campaign record notes, and only runs that agree in this share a snapshot.
        let detail = Detail { notes: true, ..Detail::default() };
        let options = RunOptions { ends_at_first_fault: true, ..RunOptions::default() };
        let FinishedRun { outcome, view, .. } =
            Backend::Binary.run_with(scout, Self::start_of(scenario, seed), &detail, options);
        let programs = outcome.records.programs?;
        let is_healthy = outcome.records.roll_calls.is_none_or(|checks| checks.at_start.is_empty());
        let has_crash = !programs.crashes.is_empty();
        (is_healthy && programs.problems.is_empty()).then_some(StartView { view: view?, has_crash })
    }
}

/// The best scenario for a start lets its first fault wait until the deployment is healthy, and has that fault early.
fn unfitness_as_scout(scenario: &Scenario) -> (bool, Duration) {
    let first_fault = match scenario.faults.first().map(|fault| fault.at()) {
        Some(At::Time(time) | At::Range(_, time)) => time.0,
        _ => Duration::MAX,
    };
    (scenario.workload.load().until_whole.is_none(), first_fault)
}
