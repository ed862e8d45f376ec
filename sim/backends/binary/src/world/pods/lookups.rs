//! Counts the lookups that fail in a cluster. A resolver tries many names that never exist, so only the names that have resolved count.

use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::cluster::{FailedLookups, LookupFailure};
use firedrill_contract::terms::CompactSort;
use std::collections::{BTreeMap, BTreeSet};

const SECOND_US: u64 = 1_000_000;

#[derive(Clone, Default)]
pub(super) struct Lookups {
    resolved: BTreeSet<String>,
    /// The first time and the number of the failures, by their second, their asker, their name and their reason.
    failed: BTreeMap<(u64, String, String, LookupFailure), (SimTime, u32)>,
}

impl Lookups {
    pub(super) fn note_success(&mut self, name: &str) {
        if !self.resolved.contains(name) {
            self.resolved.insert(name.to_owned());
        }
    }

    pub(super) fn note_failure(&mut self, at: SimTime, asker: &str, name: &str, failure: LookupFailure) {
        // A wrong search domain gets a quick refusal in a healthy cluster too, but its timeout delays the right one.
        let meant = match failure {
            LookupFailure::NoSuchName => self.resolved.get(name),
            _ => self.meant_by(name),
        };
        if let Some(meant) = meant {
            let key = (at.0 / SECOND_US, asker.to_owned(), meant.clone(), failure);
            self.failed.entry(key).or_insert((at, 0)).1 += 1;
        }
    }

    /// Returns the name that a resolver is looking for when it tries this one.
    fn meant_by(&self, name: &str) -> Option<&String> {
        let in_services = name.strip_suffix(".svc.cluster.local");
        let in_namespace = in_services.and_then(|rest| Some(rest.rsplit_once('.')?.0));
        let stems = [Some(name), in_namespace, in_services, name.strip_suffix(".cluster.local")];
        stems.into_iter().flatten().find_map(|stem| {
            let is_completion = |known: &&String| {
                known.strip_prefix(stem).is_some_and(|it| it.is_empty() || it.starts_with('.'))
            };
            self.resolved.iter().find(is_completion)
        })
    }

    pub(super) fn failures(&self) -> Vec<FailedLookups> {
        let entries = self.failed.clone().into_iter();
        let mut all = Vec::from_iter(entries.map(|((_, asker, name, failure), (at, count))| FailedLookups {
            at,
            count,
            asker,
            name,
            failure,
        }));
        all.compact_sort_by_key(|it| it.at);
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "db.shop.svc.cluster.local";

    fn counted(names: &[&str], failure: &LookupFailure) -> Vec<(String, u32)> {
        let mut lookups = Lookups::default();
        lookups.note_success(NAME);
        names.iter().for_each(|name| lookups.note_failure(SimTime(5), "web", name, failure.clone()));
        lookups.failures().into_iter().map(|it| (it.name, it.count)).collect()
    }

    #[test]
    fn a_wrong_search_domain_counts_only_if_it_gets_no_answer() {
        let names =
            [NAME, "db.shop.web.svc.cluster.local", "db.shop.svc.cluster.local.web.svc.cluster.local"];
        assert_eq!(counted(&names, &LookupFailure::NoSuchName), [(NAME.to_owned(), 1)]);
        assert_eq!(counted(&names, &LookupFailure::Silence), [(NAME.to_owned(), 3)]);
    }

    #[test]
    fn a_name_that_has_never_resolved_does_not_count() {
        assert_eq!(counted(&["updates.test.shop.svc.cluster.local", "d"], &LookupFailure::Silence), []);
    }
}
