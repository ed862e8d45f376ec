//! Translates `probe.steady_state` for the judge, and describes the run without faults that confirms a change.

use super::time::{Moment, START};
use crate::scenario::{Scenario, Span};
use firedrill_checkers::judge::{Watch, needs_run_without_faults};
use firedrill_checkers::record::{Records, SimTime};

/// Returns the settings of the comparison. A scenario without faults has nothing to compare.
pub(super) fn watch_of(scenario: &Scenario, records: &Records) -> Option<Watch> {
    let settings = scenario.probe.steady_state.as_ref()?;
    if scenario.faults.is_empty() {
        return None;
    }
    let has_shards = records.topology.nodes.iter().any(|node| node.shard.is_some_and(|shard| shard.0 > 0));
    let has_equal_peers = scenario.system.has_equal_peers();
    Some(Watch {
        length: SimTime(settings.watch.micros()),
        roles_matter: !has_shards && !has_equal_peers,
        accepted: settings.accept.clone(),
    })
}

/// Returns the scenario without its faults and with the length of this run, if a container seems to have changed in it,
/// or the user's own data seems to be lost.
pub fn confirmation_of(scenario: &Scenario, records: &Records) -> Option<Scenario> {
    let load_end = needs_run_without_faults(records, watch_of(scenario, records).as_ref())?;
    let duration = Span(load_end.time_since(START));
    Some(Scenario { faults: Vec::new(), duration, heal_at: Some(duration), ..scenario.clone() })
}
