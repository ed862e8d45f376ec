//! Finds the outage by which a run is judged. Says in words what the verdict rule has left out of it, and which single client waited for longer than the deployment was down.

use super::cover::objectives::outage_in_words;
use crate::result::ScenarioSummary;
use firedrill_checkers::measure::account::{Ending, Outage};
use firedrill_checkers::measure::{LongestOutage, Measurement, Span};

/// A client's own outage is worth a remark if it exceeds that of the deployment by this many ms. Its writes are rarer than the probes,
/// and its last attempt may run into a timeout.
const LATER_MS: f64 = 3_000.0;

/// Returns the full length of the outage by which a run is judged.
pub(crate) fn outage_length(measured: &Measurement) -> Option<Span> {
    match measured.rto.longest {
        Some(_) if measured.rto.judges_longest => {
            Some(judged_outage(measured).map_or(Span::default(), |outage| Span {
                ms: outage.elapsed_ms(),
                censored: outage.ending == Ending::Never,
            }))
        }
        _ => measured.rto.first,
    }
}

/// Returns the entry of the account that decides the RTO, if the run is judged by the verdict rule.
pub(crate) fn judged_outage(measured: &Measurement) -> Option<&Outage> {
    let outages = measured.account.outages_of_shards().map(|(_, outage)| outage);
    let worst =
        outages.reduce(|worst, outage| if outage.badness() > worst.badness() { outage } else { worst });
    if measured.rto.judges_longest { worst } else { None }
}

/// Returns words such as `40.3 s in all, but Firedrill does not count the time in which several failures left no majority`,
/// if any time was left out.
pub(crate) fn left_out(outage: &LongestOutage) -> Option<String> {
    let reason = outage.left_out?.in_words();
    Some(format!(
        "{} in all, but Firedrill does not count the time in which {reason}",
        outage_in_words(outage.elapsed)
    ))
}

impl ScenarioSummary {
    /// Returns the outage that the scenario's objective applies to, if some of its time was left out.
    pub(crate) fn shortened_outage(&self) -> Option<&LongestOutage> {
        let of_application = self.application.as_ref().and_then(|application| application.outage.as_ref());
        let of_database = self.judged_outage().map(|outage| &outage.worst);
        let judged = [("rto.longest", of_database), ("application.outage", of_application)];
        judged
            .into_iter()
            .find_map(|(metric, outage)| outage.filter(|it| it.left_out.is_some() && self.limits(metric)))
    }

    /// Whether an expectation names this metric.
    pub(crate) fn limits(&self, metric: &str) -> bool {
        self.expectations.iter().any(|result| result.expect.metric() == metric)
    }

    /// Returns the longest outage of a single client, if that was clearly longer than the outage of the deployment.
    pub(crate) fn outage_of_one_client(&self) -> Option<Span> {
        let outage = self.judged_outage()?;
        outage.client.filter(|client| client.ms > outage.worst.elapsed.ms + LATER_MS)
    }
}
