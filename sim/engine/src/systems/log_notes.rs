//! Turns the lines that real programs log into notes for timelines and results.

use firedrill_checkers::record::FAILOVER_BLOCKED;
use firedrill_protocols::contract::Observation;

/// A longer reason would fill the summary.
const REASON_MAX: usize = 200;

/// The note for a line that says why no failover takes place. `text` begins with the reason, and may have further lines.
pub(super) fn failover_blocked(text: &str) -> Observation {
    let line = text.trim_start().lines().next().unwrap_or_default().trim_end();
    Observation::Note(FAILOVER_BLOCKED.chars().chain(line.chars().take(REASON_MAX)).collect())
}
