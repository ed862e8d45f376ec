//! A set of page numbers, stored as ranges.

use std::collections::BTreeMap;
use std::ops::Range;

/// A set of the pages of one file.
#[derive(Clone, Default)]
pub struct PageSet {
    /// The end of each range by its start. No two ranges touch.
    ranges: BTreeMap<u64, u64>,
    count: u64,
}

impl PageSet {
    pub fn of(pages: Range<u64>) -> PageSet {
        let mut set = PageSet::default();
        set.insert(pages);
        set
    }

    pub fn count(&self) -> u64 {
        self.count
    }

    /// The ranges of the set that begin before a page, in their order.
    pub fn ranges_before(&self, page: u64) -> impl DoubleEndedIterator<Item = Range<u64>> {
        self.ranges.range(..page).map(|(start, end)| *start..*end)
    }

    /// The end of the first part of a range that the set covers if it may gain `spare` pages.
    pub fn reach(&self, pages: Range<u64>, mut spare: u64) -> u64 {
        let mut page = self.first_gap(pages.start);
        while page < pages.end {
            let next = self.ranges.range(page..pages.end).next().map_or(pages.end, |(start, _)| *start);
            if next - page > spare {
                return page + spare;
            }
            spare -= next - page;
            page = self.first_gap(next);
        }
        pages.end
    }

    /// The first page from this one on that is not in the set.
    pub(super) fn first_gap(&self, page: u64) -> u64 {
        self.ranges.range(..=page).next_back().map_or(page, |(_, end)| page.max(*end))
    }

    pub(super) fn contains(&self, page: u64) -> bool {
        self.first_gap(page) > page
    }

    /// The pages of the set in a range.
    pub(super) fn within(&self, pages: Range<u64>) -> impl Iterator<Item = u64> {
        self.ranges
            .range(..pages.end)
            .flat_map(move |(start, end)| pages.start.max(*start)..pages.end.min(*end))
    }

    pub fn insert(&mut self, pages: Range<u64>) {
        if self.first_gap(pages.start) >= pages.end {
            return;
        }
        let before = self.ranges.range(..=pages.start).next_back().filter(|(_, end)| **end >= pages.start);
        let merged = before.map_or(pages.start, |(start, _)| *start)..self.first_gap(pages.end);
        self.remove(merged.clone());
        self.ranges.insert(merged.start, merged.end);
        self.count += merged.end - merged.start;
    }

    pub fn remove(&mut self, pages: Range<u64>) {
        while !pages.is_empty()
            && let Some((&start, &end)) = self.ranges.range(..pages.end).next_back()
            && end > pages.start
        {
            self.ranges.remove(&start);
            self.count -= end.min(pages.end) - start.max(pages.start);
            let rests = [(start, pages.start), (pages.end, end)];
            self.ranges.extend(rests.into_iter().filter(|(start, end)| start < end));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_gaps_of_a_range_need_spare_pages() {
        let mut set = PageSet::of(2..9);
        set.insert(7..12);
        set.remove(4..6);
        assert_eq!(set.count(), 8);
        assert_eq!([0, 1, 2, 3, 4, 5, 9].map(|spare| set.reach(0..14, spare)), [0, 1, 4, 5, 12, 13, 14]);
        assert_eq!(set.reach(6..8, 0), 8);
    }
}
