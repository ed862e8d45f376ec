//! Lets machines that have lost power together return at uneven times, as real ones do.

use crate::drills::fault::Fault;
use crate::drills::fit::Fit;
use crate::drills::platform::Injection;
use crate::drills::standard::in_words;
use crate::scenario::Span;

/// This outlasts the usual timeouts after which members give up on an absent one.
const SPREAD_MAX_MS: u64 = 20_000;

/// Returns the time by which some machines are later than the first. A cluster may have to wait for its last member, so most of the
/// recovery target must remain.
pub(super) fn spread(fit: &Fit<'_>) -> u64 {
    // The drills of models are frozen.
    if fit.model.is_some() || fit.topology.members.len() < 2 {
        return 0;
    }
    (fit.objectives.recovery_ms().min(fit.recovery) / 4).min(SPREAD_MAX_MS) / 1_000 * 1_000
}

/// Spreads the returns after a power loss. Any other injection stays as it is.
pub(super) fn uneven(fit: &Fit<'_>, mut injection: Injection) -> Injection {
    let spread = spread(fit);
    if let Fault::HostCrash(crash) = &mut injection.fault
        && spread > 0
    {
        crash.spread = Some(Span::millis(spread));
        injection.description +=
            &format!(" Some machines return up to {} after the others.", in_words(spread));
        injection.down = injection.down.map(|down| down + spread);
        injection.lasts += spread;
    }
    injection
}
