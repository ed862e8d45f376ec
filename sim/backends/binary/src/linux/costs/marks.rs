//! Finds the marks of the sample in the bytes of system calls. [`crate::data`] defines their format.

use crate::data::{DIGITS, MARK};
use memchr::memmem;
use std::collections::BTreeSet;

/// Returns the position and the number of each complete mark.
pub(super) fn find(bytes: &[u8]) -> impl Iterator<Item = (usize, u16)> {
    memmem::find_iter(bytes, MARK).filter_map(|at| {
        let digits = bytes.get(at + MARK.len()..)?.get(..DIGITS)?;
        let append_digit = |number: u16, digit: &u8| number << 5 | u16::from(digit.wrapping_sub(b'0') & 31);
        Some((at, digits.iter().rev().fold(0, append_digit)))
    })
}

/// The marks that have passed through an open file or a connection. Each counts once, because the free pages of a database may
/// repeat it.
#[derive(Clone, Default)]
pub(super) struct SeenMarks(BTreeSet<u16>);

impl SeenMarks {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the marks in these bytes, and returns how many of them are new.
    pub(super) fn add(&mut self, bytes: &[u8]) -> u64 {
        let before = self.0.len();
        self.0.extend(find(bytes).map(|(_, number)| number));
        (self.0.len() - before) as u64
    }

    /// Returns the length of the longest prefix that holds at most `limit` new marks.
    pub(super) fn prefix_with_new(&self, bytes: &[u8], limit: usize) -> usize {
        let mut new = find(bytes).filter(|(_, number)| !self.0.contains(number));
        new.nth(limit).map_or(bytes.len(), |(at, _)| at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::{BYTES_PER_MARK, MARKS_PER_VALUE, VALUES_MAX, sample_value};

    #[test]
    fn each_kibibyte_of_the_sample_has_a_mark_with_a_unique_number() {
        for value in [0, 1, VALUES_MAX - 1] {
            let expected = (0..MARKS_PER_VALUE)
                .map(|at| (at as usize * BYTES_PER_MARK, (value * MARKS_PER_VALUE + at) as u16));
            assert!(find(sample_value(value).as_bytes()).eq(expected));
        }
    }

    #[test]
    fn a_mark_counts_once_and_only_if_it_is_complete() {
        let value = sample_value(0).into_bytes();
        let mut seen = SeenMarks::default();
        assert_eq!(seen.add(&value[..MARK.len() + DIGITS - 1]), 0);
        assert_eq!(seen.add(&value[..2 * BYTES_PER_MARK]), 2);
        assert_eq!(seen.add(&value), MARKS_PER_VALUE - 2);
    }

    #[test]
    fn a_prefix_ends_before_the_first_new_mark_above_the_limit() {
        let value = sample_value(0).into_bytes();
        let mut seen = SeenMarks::default();
        seen.add(&value[..2 * BYTES_PER_MARK]);
        assert_eq!(seen.prefix_with_new(&value, 3), 5 * BYTES_PER_MARK);
        assert_eq!(seen.prefix_with_new(&value, 100), value.len());
    }
}
