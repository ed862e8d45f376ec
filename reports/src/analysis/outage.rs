//! Says in words what the verdict rule has left out of an outage, and which single client waited for longer than the deployment was down.

use super::cover::objectives::outage_in_words;
use crate::result::ScenarioSummary;
use firedrill_checkers::measure::{LongestOutage, Span};

/// A client's own outage is worth a remark if it exceeds that of the deployment by this many ms. Its writes are rarer than the probes,
/// and its last attempt may run into a timeout.
const LATER_MS: f64 = 3_000.0;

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
