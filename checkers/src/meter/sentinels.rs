//! Checks whether the sentinels agree on the primary. Clients may not notice if they do not, but the next failover finds no quorum.

use crate::record::{Fact, Life, NodeIndex, Records};
use std::collections::BTreeMap;

/// The gauges with digests of the address and of the run id of the server that a sentinel takes for the primary. Both are zero
/// if it names none.
pub const FOLLOWED_PRIMARY: [&str; 2] = ["followed_address", "followed_run_id"];

/// Counts the primaries that sentinels name at the end. It is `None` if none of them answers then.
pub(super) fn figure(records: &Records) -> Option<(String, f64)> {
    let mut views = last_views(records);
    let mut count = 0.0;
    // One server can have several names, and gets a new run id at each start. Views that share either one belong together.
    while let Some(first) = views.pop() {
        let mut linked = vec![first];
        while let Some(view) = linked.pop() {
            linked.extend(views.extract_if(.., |other| other[0] == view[0] || other[1] == view[1]));
        }
        count += 1.0;
    }
    (count > 0.0).then(|| ("sentinels.primaries".to_owned(), count))
}

/// An answer stays valid until its sentinel ends, but not while that one is paused.
fn last_views(records: &Records) -> Vec<[u64; 2]> {
    let mut views = BTreeMap::<NodeIndex, _>::new();
    for seen in &records.observations {
        if let Fact::Gauge { name, value } = &seen.fact
            && let Some(at) = FOLLOWED_PRIMARY.iter().position(|known| known == name)
        {
            let (since, view) = views.entry(seen.node).or_insert((seen.instant, [0; 2]));
            *since = seen.instant;
            view[at] = *value as u64;
        }
    }
    views.retain(|node, (since, view)| {
        let mut later = records
            .journal
            .life
            .iter()
            .filter(|it| it.node == *node && it.instant > *since)
            .map(|it| it.life);
        let has_ended =
            later.clone().any(|life| matches!(life, Life::Exited | Life::Killed | Life::HostLost));
        view[0] != 0 && !has_ended && later.next_back() != Some(Life::Paused)
    });
    views.into_values().map(|(_, view)| view).collect()
}

#[cfg(test)]
mod tests {
    use super::super::tests::builder::{A, B, C, RunBuilder};
    use super::*;

    fn count(views: &[(NodeIndex, [f64; 2])], last: Option<Life>) -> Option<f64> {
        let mut builder = RunBuilder::new(30_000);
        for (at, (node, view)) in (1..).zip(views) {
            FOLLOWED_PRIMARY
                .iter()
                .zip(view)
                .for_each(|(name, value)| builder.gauge(at, *node, name, *value));
        }
        last.into_iter().for_each(|life| builder.life(100, C, life));
        builder.measure().extra.get("sentinels.primaries").copied()
    }

    #[test]
    fn only_the_last_answers_of_running_sentinels_count() {
        let apart = [(A, [1.0, 1.0]), (B, [2.0, 2.0]), (C, [3.0, 3.0])];
        assert_eq!(count(&[], None), None);
        assert_eq!(count(&apart, None), Some(3.0));
        assert_eq!([Life::Killed, Life::Paused].map(|life| count(&apart, Some(life))), [Some(2.0); 2]);
        assert_eq!(count(&[apart[0], (A, [0.0, 0.0]), apart[2]], Some(Life::Killed)), None);
        assert_eq!(count(&[apart[0], apart[1], (B, [1.0, 1.0])], None), Some(1.0));
        assert_eq!(
            count(&[apart[0], (B, [2.0, 1.0]), (C, [2.0, 9.0])], None),
            Some(1.0),
            "one server has two names"
        );
    }
}
