//! Tells whether an outage or a loss ended only because the drill ended a long fault. Its length then describes the drill.

use crate::meter::index::Run;
use crate::record::SimTime;
use std::ops::Range;

/// A shorter fault is never long, however low the RTO is. A restart alone may take this time.
const LONG_FROM_US: u64 = 10_000_000;
/// Harm must have lasted this long when the fault ends. Harm that began later may have another cause, such as a second fault.
const LASTED_US: u64 = 5_000_000;
/// Clients write at least this often, so harm that lasts until the fault's end shows this close to it.
const SEEN_WITHIN_US: u64 = 1_000_000;

/// Returns the last seconds of each long fault with which this harm has ended.
pub(super) fn last_seconds<'a>(
    run: &'a Run,
    harm: Range<SimTime>,
) -> impl Iterator<Item = Range<SimTime>> + 'a {
    let failures = run.records.journal.faults.iter().filter(|fault| !fault.planned);
    failures.filter_map(move |fault| {
        let end = fault.healed?.at;
        let length = end.0 - fault.began.at.0;
        let is_long = length >= LONG_FROM_US && length > run.options.objective.0;
        let has_lasted = harm.start.0 + LASTED_US <= end.0 && end.0 <= harm.end.0 + SEEN_WITHIN_US;
        (is_long && has_lasted).then(|| SimTime(end.0 - LASTED_US)..end)
    })
}
