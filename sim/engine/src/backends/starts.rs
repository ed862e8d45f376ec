//! Decides from which start of its servers a run of real programs branches.

use crate::run::Detail;
use crate::scenario::Scenario;
use crate::systems::SystemConfig;
use crate::trace::StableHasher;
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

const USUAL_STARTS: u32 = 4;

/// The number of starts that all seeds share, or 0 if each seed has its own.
pub(super) fn count(system: &SystemConfig) -> u32 {
    match system {
        SystemConfig::Programs(config) => config.starts.unwrap_or(USUAL_STARTS),
        SystemConfig::Compose(config) => config.starts.unwrap_or(USUAL_STARTS),
        // Redis starts in a fiftieth of a run, and draws its ids and the seed of all its delays then.
        _ => 0,
    }
}

/// The seed of a run's start. Consecutive seeds take turns.
pub(super) fn seed_of(system: &SystemConfig, seed: u64) -> u64 {
    seed.wrapping_sub(1).checked_rem(count(system).into()).map_or(seed, |turn| turn + 1)
}

/// A digest of the parts of a run that its start depends on.
pub(super) fn digest(scenario: &Scenario, seed: u64, detail: &Detail) -> u64 {
    let Scenario { system, network, zones, disk, timer_lateness, .. } = scenario;
    let described = serde_json::json!([system, network, zones, disk, timer_lateness]).to_string();
    // The variables decide which programs are found, and fill in Compose files.
    let variables: Vec<_> = std::env::vars_os().collect();
    StableHasher::digest(&(described, seed_of(system, seed), detail.notes, detail.messages, variables))
}

/// Whether later runs are likely to use this start. One that belongs to a single seed is kept from its second use on, because
/// most campaigns never need it again.
pub(super) fn is_worth_keeping(system: &SystemConfig, digest: u64) -> bool {
    const REMEMBERED: usize = 64;
    static RECENT: Mutex<VecDeque<u64>> = Mutex::new(VecDeque::new());
    let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    if count(system) > 0 || recent.contains(&digest) {
        return true;
    }
    recent.push_front(digest);
    recent.truncate(REMEMBERED);
    false
}
