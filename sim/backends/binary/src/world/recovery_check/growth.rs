//! Compares the lengths of the members' lists, such as their known peers, after each recovery with those before the first fault.
//!
//! Only the longest list of each kind counts, whichever member has it. Some lists move with the primary's role, and a member
//! that was replaced begins with a short one.

use crate::linux::SECOND;
use crate::roll_call::List;
use firedrill_checkers::record::roll_calls::Growth;
use std::collections::BTreeMap;

/// While the deployment stays healthy, a list that needs a request of its own is read this rarely.
const PAUSE: u64 = 10 * SECOND;

/// The length of a list, and the member that has it.
pub(super) type Length = (u64, String);

#[derive(Clone, Default)]
pub(super) struct Lists {
    at_start: BTreeMap<List, u64>,
    /// The longest lists of the last check without a problem, after the first fault.
    latest: BTreeMap<List, Length>,
    /// The time from which the lists that need a request are read again. It is `None` until a check has found no problem.
    due: Option<u64>,
}

impl Lists {
    /// Whether the check that begins now reads the lists that need a request of their own.
    pub(super) fn take_turn(&mut self, now: u64, is_before_faults: bool) -> bool {
        let is_due = self.due.is_some_and(|due| due <= now);
        if is_due {
            self.due = Some(now + PAUSE);
        }
        is_due || is_before_faults
    }

    /// A list may hold passing entries until the deployment has recovered, so it is not read before that.
    pub(super) fn await_recovery(&mut self) {
        self.due = None;
    }

    /// Takes the lists that one check has read.
    pub(super) fn add(&mut self, read: Vec<(List, Length)>, is_healthy: bool, is_before_faults: bool) {
        let mut longest = BTreeMap::<List, Length>::new();
        for (list, length) in read {
            if longest.get(&list).is_none_or(|other| length.0 > other.0) {
                longest.insert(list, length);
            }
        }
        if is_before_faults {
            for (list, (count, _)) in longest {
                let first = self.at_start.entry(list).or_default();
                *first = count.max(*first);
            }
        } else if is_healthy {
            self.due.get_or_insert(0);
            self.latest.extend(longest);
        } else {
            self.await_recovery();
        }
    }

    /// Returns the lists that were longer after the last recovery than at the start.
    pub(super) fn grown(&self) -> Vec<Growth> {
        let mut all = Vec::new();
        for (list, (count, member)) in &self.latest {
            let Some(first) = self.at_start.get(list).filter(|first| *first < count) else { continue };
            let mut growth = Growth::default();
            growth.entries.clone_from(&list.entries);
            growth.means.clone_from(&list.means);
            growth.member.clone_from(member);
            growth.at_start = *first;
            growth.at_end = *count;
            growth.is_harmless = list.is_harmless;
            all.push(growth);
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the growth over these checks, each with the lengths on two members and whether it was healthy. The first
    /// check precedes the faults.
    fn growth(checks: &[([u64; 2], bool)]) -> Vec<(String, u64, u64)> {
        let mut lists = Lists::default();
        for (turn, (counts, is_healthy)) in checks.iter().enumerate() {
            let read = counts
                .iter()
                .zip(["a", "b"])
                .map(|(count, name)| (List::default(), (*count, name.to_owned())));
            lists.add(read.collect(), *is_healthy, turn == 0);
        }
        lists.grown().into_iter().map(|it| (it.member, it.at_start, it.at_end)).collect()
    }

    #[test]
    fn the_longest_list_after_the_last_recovery_is_compared_with_the_start() {
        let checks = [([2, 2], true), ([2, 3], true), ([2, 4], true), ([9, 9], false)];
        assert_eq!(growth(&checks), [("b".to_owned(), 2, 4)]);
    }

    #[test]
    fn a_list_that_moves_or_shrinks_again_has_not_grown() {
        assert_eq!(growth(&[([2, 0], true), ([0, 2], true)]), []);
        assert_eq!(growth(&[([2, 2], true), ([3, 3], true), ([2, 2], true)]), []);
    }

    #[test]
    fn a_list_without_an_answer_at_the_start_is_not_compared() {
        let mut lists = Lists::default();
        lists.add(vec![(List::default(), (3, "a".to_owned()))], true, false);
        assert_eq!(lists.grown(), []);
    }

    #[test]
    fn a_costly_list_is_read_after_each_recovery_and_then_rarely() {
        let mut lists = Lists::default();
        assert!(lists.take_turn(0, true) && !lists.take_turn(SECOND, false));
        lists.add(Vec::new(), true, false);
        assert!(lists.take_turn(2 * SECOND, false) && !lists.take_turn(5 * SECOND, false));
        assert!(lists.take_turn(2 * SECOND + PAUSE, false));
    }
}
