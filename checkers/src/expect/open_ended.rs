//! Turns the figures that grow with an outage into lower bounds if that outage had not ended with the run.

use crate::measure::{Measurement, Service, Span};
use crate::stats::Sample;

pub(super) fn at_least_if(censored: bool, value: Option<f64>) -> Option<Sample> {
    value.map(|value| Sample { value, censored })
}

pub(super) fn is_open(span: Option<Span>) -> bool {
    span.is_some_and(|span| span.censored)
}

/// Whether writes were failing or being lost at the end.
pub(super) fn is_unavailable(run: &Measurement) -> bool {
    is_open(run.rto.write_gap) || is_open(run.rto.stable)
}

/// Whether writes got no acknowledgement at the end.
pub(super) fn is_unanswered(run: &Measurement) -> bool {
    is_open(run.clients.no_answer)
}

/// Whether writes were still being acknowledged and lost at the end.
pub(super) fn is_losing(run: &Measurement) -> bool {
    is_open(run.rto.write_gap) && !is_unanswered(run) && run.rpo.lost_any()
}

/// A recovery that has not ended has no phases yet, and each of them may take any time.
pub(super) fn phase(run: &Measurement, known: Option<Sample>) -> Option<Sample> {
    known.or(is_open(run.rto.judged()).then_some(Sample { value: 0.0, censored: true }))
}

/// Returns 1 if an alert fires. An alert that has not fired may still do so while the outage lasts.
pub(super) fn alert(run: &Measurement, fires_after: fn(&Service) -> Option<f64>) -> Option<Sample> {
    let fires = fires_after(run.service.as_ref()?).is_some();
    at_least_if(!fires && is_unanswered(run), Some(f64::from(u8::from(fires))))
}
