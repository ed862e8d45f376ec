//! Checks whether the sentinels agree on the primary. Clients may not notice if they do not, but the next failover finds no quorum.

use crate::record::{Fact, Life, NodeIndex, Records};
use std::collections::{BTreeMap, BTreeSet};

/// The gauges with digests of the address and of the run id of the server that a sentinel takes for the primary.
pub const FOLLOWED_PRIMARY: [&str; 2] = ["followed_address", "followed_run_id"];

/// Counts the primaries that the running sentinels name at the end. It is `None` if no sentinel was asked.
pub(super) fn figure(records: &Records) -> Option<(String, f64)> {
    let is_end = |life: Life| matches!(life, Life::Exited | Life::Killed | Life::HostLost);
    let ends: BTreeMap<NodeIndex, _> =
        records.journal.life.iter().filter(|it| is_end(it.life)).map(|it| (it.node, it.instant)).collect();
    let mut last = [BTreeMap::new(), BTreeMap::new()];
    for seen in &records.observations {
        if let Fact::Gauge { name, value } = &seen.fact
            && let Some(at) = FOLLOWED_PRIMARY.iter().position(|known| known == name)
        {
            let is_current = ends.get(&seen.node).is_none_or(|end| seen.instant > *end);
            last[at].insert(seen.node, is_current.then_some(*value as u64));
        }
    }
    // One server can have several names, and gets a new run id at each start.
    let counts =
        last.iter().filter(|it| !it.is_empty()).map(|it| BTreeSet::from_iter(it.values().flatten()).len());
    counts.min().map(|count| ("sentinels.primaries".to_owned(), count as f64))
}

#[cfg(test)]
mod tests {
    use super::super::tests::builder::{A, B, C, RunBuilder};
    use super::*;

    fn count(views: &[(NodeIndex, [f64; 2])], killed: Option<NodeIndex>) -> Option<f64> {
        let mut story = RunBuilder::new(30_000);
        for (at, (node, view)) in (1..).zip(views) {
            FOLLOWED_PRIMARY.iter().zip(view).for_each(|(name, value)| story.gauge(at, *node, name, *value));
        }
        killed.into_iter().for_each(|node| story.life(100, node, Life::Killed));
        story.measure().extra.get("sentinels.primaries").copied()
    }

    #[test]
    fn only_the_last_answers_of_running_sentinels_count() {
        let apart = [(A, [1.0, 1.0]), (B, [2.0, 2.0]), (C, [3.0, 3.0])];
        assert_eq!(count(&[], None), None);
        assert_eq!(count(&apart, None), Some(3.0));
        assert_eq!(count(&apart, Some(C)), Some(2.0));
        assert_eq!(count(&[apart[0], apart[1], (B, [1.0, 1.0])], None), Some(1.0));
        assert_eq!(count(&[apart[0], (B, [2.0, 1.0])], None), Some(1.0), "one server has two names");
    }
}
