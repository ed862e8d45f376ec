//! A set of page numbers, stored as ranges.

use std::collections::BTreeMap;
use std::ops::Range;

/// The end of each range by its start. No two ranges touch.
#[derive(Clone, Default)]
pub(super) struct PageSet(BTreeMap<u64, u64>);

impl PageSet {
    /// The first page from this one on that is not in the set.
    pub(super) fn first_gap(&self, page: u64) -> u64 {
        self.0.range(..=page).next_back().map_or(page, |(_, end)| page.max(*end))
    }

    pub(super) fn contains(&self, page: u64) -> bool {
        self.first_gap(page) > page
    }

    /// The pages of the set in a range.
    pub(super) fn within(&self, pages: Range<u64>) -> impl Iterator<Item = u64> {
        self.0.range(..pages.end).flat_map(move |(start, end)| pages.start.max(*start)..pages.end.min(*end))
    }

    pub(super) fn insert(&mut self, pages: Range<u64>) {
        if self.first_gap(pages.start) >= pages.end {
            return;
        }
        let before = self.0.range(..=pages.start).next_back().filter(|(_, end)| **end >= pages.start);
        let merged = before.map_or(pages.start, |(start, _)| *start)..self.first_gap(pages.end);
        self.remove(merged.clone());
        self.0.insert(merged.start, merged.end);
    }

    pub(super) fn remove(&mut self, pages: Range<u64>) {
        while !pages.is_empty()
            && let Some((&start, &end)) = self.0.range(..pages.end).next_back()
            && end > pages.start
        {
            self.0.remove(&start);
            let rests = [(start, pages.start), (pages.end, end)];
            self.0.extend(rests.into_iter().filter(|(start, end)| start < end));
        }
    }
}
