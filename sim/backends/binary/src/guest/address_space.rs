//! Lists a guest's mappings, and chooses the addresses of new ones. Allocators and hash tables take their seeds from addresses, and the
//! host's choice depends on its release, its settings and its file systems. The rules here are those of Linux 6.12 with ext4.

use super::layout::{STACK_GUARD, STACK_SIZE, STACK_TOP, STUB, USER_START, page_down};
use firedrill_simulator::shared::disk::PageSet;
use linux_raw_sys::general::{PROT_EXEC, PROT_NONE, PROT_READ, PROT_WRITE};
use std::collections::BTreeMap;
use std::ops::Range;

const HUGE_PAGE: u64 = 2 << 20;
/// The addresses for `MAP_32BIT`.
const LOW: Range<u64> = 1 << 30..2 << 30;

/// The content of a mapping, which decides whether it is aligned for huge pages.
#[derive(Clone, Copy)]
pub enum Backing {
    Private,
    SharedMemory,
    File { offset: u64 },
}

/// The properties of some pages. Neighbours with the same ones form one mapping.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Area {
    pub protection: u32,
    /// For a file or shared memory, a number that tells this view from others.
    pub view: Option<u64>,
    pub is_shared: bool,
    /// It shares a file that was not opened for writing.
    pub is_read_only: bool,
    /// It has `MADV_DONTFORK`.
    pub stays_with_parent: bool,
    /// The host does not let it be executed yet, so that the supervisor sees a jump there.
    pub is_withheld: bool,
}

impl Area {
    pub fn anonymous(protection: u32) -> Area {
        Area { protection, ..Area::default() }
    }

    /// The protection on the host. Any access includes reading there, because only some CPUs can forbid that.
    pub fn real_protection(self) -> u64 {
        let readable = if self.protection == PROT_NONE { PROT_NONE } else { self.protection | PROT_READ };
        u64::from(if self.is_withheld { readable & !PROT_EXEC } else { readable })
    }
}

/// All addresses and lengths are those of whole pages.
#[derive(Clone)]
pub struct AddressSpace {
    /// The end and the properties of each mapping, by its start.
    areas: BTreeMap<u64, (u64, Area)>,
    /// The mapped addresses in fewer ranges, for the search for gaps.
    mapped: PageSet,
    views: u64,
}

impl Default for AddressSpace {
    /// The space of the blank process. The stub does not count, because it is not the program's.
    fn default() -> AddressSpace {
        let mut space = AddressSpace { areas: BTreeMap::new(), mapped: PageSet::default(), views: 0 };
        let stack = STACK_TOP - STACK_SIZE;
        space.add(stack - STACK_GUARD..stack, Area::anonymous(PROT_NONE));
        space.add(stack..STACK_TOP, Area::anonymous(PROT_READ | PROT_WRITE));
        space
    }
}

impl AddressSpace {
    /// Returns the properties of a new private mapping of a file.
    pub fn new_view(&mut self, protection: u32) -> Area {
        self.views += 1;
        Area { view: Some(self.views), ..Area::anonymous(protection) }
    }

    /// Replaces whatever the range has.
    pub fn add(&mut self, range: Range<u64>, area: Area) {
        if range.is_empty() {
            return;
        }
        let before = self.areas.range(..range.start).next_back();
        let start = before
            .filter(|(_, it)| it.0 >= range.start && it.1 == area)
            .map_or(range.start, |(start, _)| *start);
        let after = self.areas.range(..=range.end).next_back();
        let end = after.filter(|(_, it)| it.1 == area).map_or(range.end, |(_, it)| it.0.max(range.end));
        self.remove(start..end);
        self.areas.insert(start, (end, area));
        self.mapped.insert(start..end);
    }

    pub fn remove(&mut self, range: Range<u64>) {
        while !range.is_empty()
            && let Some((&start, &(end, area))) = self.areas.range(..range.end).next_back()
            && end > range.start
        {
            self.areas.remove(&start);
            let rests = [(start, (range.start, area)), (range.end, (end, area))];
            self.areas.extend(rests.into_iter().filter(|(start, (end, _))| start < end));
        }
        self.mapped.remove(range);
    }

    /// The parts of the mappings that lie in a range, in their order.
    pub fn areas_in(&self, range: Range<u64>) -> Vec<(Range<u64>, Area)> {
        let first = self.areas.range(..range.start).next_back();
        let all = first.into_iter().chain(self.areas.range(range.clone()));
        let parts = all.map(|(start, (end, area))| (range.start.max(*start)..range.end.min(*end), *area));
        parts.filter(|(part, _)| !part.is_empty()).collect()
    }

    pub fn areas(&self) -> impl Iterator<Item = (Range<u64>, Area)> {
        self.areas.iter().map(|(start, (end, area))| (*start..*end, *area))
    }

    /// The first address of a range that is not mapped, or its end.
    pub fn end_of_mapped(&self, range: Range<u64>) -> u64 {
        self.mapped.reach(range, 0)
    }

    pub fn is_mapped(&self, range: Range<u64>) -> bool {
        self.end_of_mapped(range.clone()) == range.end
    }

    /// The addresses above the stub are never free, because the host has put its vDSO somewhere there.
    pub fn is_free(&self, start: u64, length: u64) -> bool {
        let end = start.saturating_add(length);
        end <= STUB && self.mapped.ranges_before(end).next_back().is_none_or(|last| last.end <= start)
    }

    /// Returns the address of a new mapping. A `hint` that is not zero is taken if it is free.
    pub fn place(&self, hint: u64, length: u64, backing: Backing) -> Option<u64> {
        let hint = page_down(hint);
        let fit =
            |length| self.take_hint(hint, length).or_else(|| self.highest_gap(USER_START..STUB, length));
        let offset = match backing {
            Backing::Private if hint == 0 && length.is_multiple_of(HUGE_PAGE) => 0,
            Backing::File { offset } if length >= HUGE_PAGE + offset.wrapping_neg() % HUGE_PAGE => offset,
            _ => return fit(length),
        };
        match fit(length.checked_add(HUGE_PAGE)?)? {
            start if start == hint => Some(start),
            start => Some(start + HUGE_PAGE - start.wrapping_sub(offset) % HUGE_PAGE),
        }
    }

    /// As [`AddressSpace::place`] for `MAP_32BIT`.
    pub fn place_low(&self, hint: u64, length: u64) -> Option<u64> {
        let wanted = self.take_hint(page_down(hint), length).filter(|start| start + length <= LOW.end);
        wanted.or_else(|| self.highest_gap(LOW, length))
    }

    fn take_hint(&self, hint: u64, length: u64) -> Option<u64> {
        Some(hint.max(USER_START)).filter(|start| hint != 0 && self.is_free(*start, length))
    }

    fn highest_gap(&self, within: Range<u64>, length: u64) -> Option<u64> {
        let mut end = within.end;
        for taken in self.mapped.ranges_before(end).rev() {
            if end.saturating_sub(taken.end) >= length {
                break;
            }
            end = taken.start;
        }
        end.checked_sub(length).filter(|start| *start >= within.start)
    }
}
