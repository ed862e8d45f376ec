//! Finds the long faults with which an outage or a loss ends.

use super::Run;
use firedrill_checkers::record::SimTime;

pub const SECOND: u64 = 1_000_000;

/// Returns the end of each long fault that lies at least 5 s after `begin`, and at most 1 s after `end`.
pub fn ends(run: &Run, begin: SimTime, end: SimTime) -> Vec<SimTime> {
    let mut ends = Vec::new();
    for fault in &run.records.journal.faults {
        let Some(healed) = fault.healed else { continue };
        let length = healed.at.0 - fault.began.at.0;
        let is_long = !fault.planned && length >= 10 * SECOND && length > run.rto.unwrap_or(30 * SECOND);
        if is_long && healed.at.0 >= begin.0 + 5 * SECOND && healed.at.0 <= end.0 + SECOND {
            ends.push(healed.at);
        }
    }
    ends
}
