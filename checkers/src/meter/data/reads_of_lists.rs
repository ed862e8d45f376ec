//! Compares a read of a list with the authoritative final list. Reads are stored relative to the key's spine, which is the longest list
//! that was read first. After split-brain, that can be the branch that has lost.

use super::final_state::{NOWHERE, Survival};
use crate::meter::index::{Run, acknowledged_write};
use crate::record::{Instant, Operation, Value};

/// A list as a read has returned it.
#[derive(Clone, Copy)]
pub(super) struct List<'a> {
    pub shared: usize,
    pub tail: &'a [Value],
}

impl<'a> List<'a> {
    pub fn len(self) -> usize {
        self.shared + self.tail.len()
    }

    /// Returns the number of elements with which both lists begin. A tail never begins as the spine continues.
    pub fn common_prefix(self, other: List<'_>) -> usize {
        if self.shared != other.shared {
            return self.shared.min(other.shared);
        }
        self.shared + self.tail.iter().zip(other.tail).take_while(|(one, other)| one == other).count()
    }

    fn elements_from(self, spine: &'a [Value], first: usize) -> impl Iterator<Item = Value> + 'a {
        spine.iter().take(self.shared).chain(self.tail).skip(first).copied()
    }
}

/// Returns the acknowledgement of the oldest surviving write that a read lacks, and the number of such writes. The read must differ from
/// the final list, so that it may have some later elements of that list and lack others.
pub(super) fn missed_by_diverged_read(
    run: &Run,
    read: &Operation,
    seen: List<'_>,
    final_list: List<'_>,
) -> Option<(Instant, u64)> {
    let key = read.key.0 as usize;
    let spine = &run.records.history.keys[key].spine;
    let common = seen.common_prefix(final_list);
    let mut shown = Vec::from_iter(seen.elements_from(spine, common));
    shown.sort_unstable();
    let mut oldest: Option<Instant> = None;
    let mut count = 0;
    for write in run.finals.writes_of(key) {
        let index = write.operation as usize;
        let position = run.finals.position[index];
        if position == NOWHERE || (position as usize) < common || run.survival[index] == Survival::Vanished {
            continue;
        }
        let operation = &run.records.history.operations[index];
        if let Some(completed) = operation.completed
            && completed < read.invoked
            && acknowledged_write(operation)
            && write.value.is_some_and(|value| shown.binary_search(&value).is_err())
        {
            oldest = Some(oldest.map_or(completed, |oldest| oldest.min(completed)));
            count += 1;
        }
    }
    oldest.map(|oldest| (oldest, count))
}
