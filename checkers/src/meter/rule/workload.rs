//! Finds the times in which all writes of the workload to a shard fail. The probes have keys and connections of their own, so they can
//! miss such an outage.

use crate::record::SimTime;
use std::ops::Range;

/// The series of bad writes to one shard. Each lasts from the earliest end of its writes until the last one was sent, so the timeouts of
/// the clients cannot lengthen it.
#[derive(Clone, Default)]
pub(super) struct BadWrites {
    finished: Vec<Range<SimTime>>,
    current: Option<Range<SimTime>>,
}

impl BadWrites {
    /// Adds a write. The writes must come in the order in which they were sent.
    #[inline]
    pub fn add(&mut self, sent: SimTime, ended: SimTime, is_good: bool) {
        if !is_good {
            let first_end = self.current.as_ref().map_or(ended, |series| series.start.min(ended));
            self.current = Some(first_end..sent);
        } else if let Some(series) = self.current.take() {
            self.finished.push(series);
        }
    }

    /// Returns the parts of the series that lie after `start`.
    pub fn outages(&self, start: SimTime) -> impl Iterator<Item = Range<SimTime>> {
        let all = self.finished.iter().chain(&self.current);
        all.map(move |series| series.start.max(start)..series.end).filter(|outage| !outage.is_empty())
    }
}
