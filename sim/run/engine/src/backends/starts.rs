//! Decides from which start of its servers a run of real programs branches.
//!
//! A *start* is one boot of the programs, up to the moment at which the load begins. Several seeds can continue from its snapshot.

use crate::run::Detail;
use crate::scenario::Scenario;
use crate::system::AnySystem;
use firedrill_simulator::trace::StableHasher;
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

/// The seed of a run's start. Consecutive seeds take turns.
pub fn seed_of(system: &AnySystem, seed: u64) -> u64 {
    match system.starts() {
        0 => seed,
        starts => seed.wrapping_sub(1) % u64::from(starts) + 1,
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Start {
    /// A digest of all else that the start depends on. A start that belongs to one seed counts as a deployment of its own.
    pub deployment: u64,
    pub seed: u64,
}

/// Returns the start of a run. Runs with equal starts can continue from the same snapshot.
pub fn of(scenario: &Scenario, seed: u64, detail: &Detail) -> Start {
    let Scenario { system, network, zones, disk, timer_lateness, .. } = scenario;
    let described = serde_json::json!([system, network, zones, disk, timer_lateness]).to_string();
    // The variables decide which programs are found, and fill in Compose files.
    let variables: Vec<_> = std::env::vars_os().collect();
    let notes = detail.notes || crate::scenario::logs::are_read(scenario);
    let unshared_seed = (system.starts() == 0).then_some(seed);
    let parts = (described, unshared_seed, notes, detail.messages, variables);
    Start { deployment: StableHasher::digest(&parts), seed: seed_of(system, seed) }
}

/// Returns a digest that is equal for scenarios whose runs of one seed have the same start.
pub fn deployment_of(scenario: &Scenario) -> u64 {
    of(scenario, 1, &Detail { notes: true, ..Detail::default() }).deployment
}

/// Returns whether later runs are likely to use this start, which is always so for a shared one. A start that belongs
/// to a single seed is remembered at its first use and kept from its second, because most campaigns never need it
/// again.
pub fn note_use_and_decide_to_keep(system: &AnySystem, start: Start) -> bool {
    const REMEMBERED: usize = 64;
    static RECENT: Mutex<VecDeque<Start>> = Mutex::new(VecDeque::new());
    let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    if system.starts() > 0 || recent.contains(&start) {
        return true;
    }
    recent.push_front(start);
    recent.truncate(REMEMBERED);
    false
}

/// The first faults of the present campaign's scenarios. They only decide where snapshots are taken, and so change no run.
static FIRST_FAULTS: Mutex<Vec<u64>> = Mutex::new(Vec::new());

/// Returns a digest that is equal for scenarios that should run one after another, because they have the same first fault. The time
/// until a restart is left out, because the runs are the same until the earlier restart.
pub fn first_fault(scenario: &Scenario) -> u64 {
    let mut fault = serde_json::json!(scenario.faults.first());
    let kinds = fault.as_object_mut().into_iter().flat_map(|kinds| kinds.values_mut());
    for fields in kinds.filter_map(serde_json::Value::as_object_mut) {
        fields.remove("restart_after");
    }
    StableHasher::digest(&serde_json::json!([scenario.system, fault]).to_string())
}

/// Returns a digest that is equal for scenarios whose runs are likely to be the same until their first fault ends.
fn first_fault_with_its_end(scenario: &Scenario) -> u64 {
    StableHasher::digest(&serde_json::json!([scenario.system, scenario.faults.first()]).to_string())
}

/// Announces the scenarios of a campaign, for [`shares_first_fault`].
pub fn expect_runs_of<'a>(scenarios: impl Iterator<Item = &'a Scenario>) {
    *FIRST_FAULTS.lock().unwrap_or_else(PoisonError::into_inner) =
        scenarios.map(first_fault_with_its_end).collect();
}

/// Whether another scenario of the campaign has the same first fault, so that a snapshot at its end is of use.
pub fn shares_first_fault(scenario: &Scenario) -> bool {
    let own = first_fault_with_its_end(scenario);
    let all = FIRST_FAULTS.lock().unwrap_or_else(PoisonError::into_inner);
    all.iter().filter(|other| **other == own).count() > 1
}
