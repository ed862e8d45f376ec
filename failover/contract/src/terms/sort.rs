//! A stable sort whose machine code exists only once.
//!
//! The standard library compiles 7 to 30 KB for each combination of element type and comparison. This sort compiles two small
//! functions instead, and is two to three times slower. So use the standard sorts only for lists that grow with a run's operations.

use alloc::vec::Vec;
use core::cmp::Ordering;

/// Up to this length, an insertion sort is faster than allocating a list of positions.
const SHORT: usize = 16;

/// The stable sorts of a slice, with the same results as the standard library's.
pub trait CompactSort<T> {
    /// Like `sort_by`.
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like `sort_by_key`.
    fn compact_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.compact_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Like `sort`.
    fn compact_sort(&mut self)
    where
        T: Ord,
    {
        self.compact_sort_by(T::cmp);
    }
}

impl<T> CompactSort<T> for [T] {
    fn compact_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        sort(self.len(), &mut (self, compare));
    }
}

/// A slice without its types.
trait Elements {
    fn compare(&mut self, a: usize, b: usize) -> Ordering;
    fn swap(&mut self, a: usize, b: usize);
}

impl<T, F: FnMut(&T, &T) -> Ordering> Elements for (&mut [T], F) {
    fn compare(&mut self, a: usize, b: usize) -> Ordering {
        (self.1)(&self.0[a], &self.0[b])
    }

    fn swap(&mut self, a: usize, b: usize) {
        self.0.swap(a, b);
    }
}

#[inline(never)]
fn sort(len: usize, elements: &mut dyn Elements) {
    if len <= SHORT {
        for mut at in 1..len {
            while at > 0 && elements.compare(at, at - 1).is_lt() {
                elements.swap(at, at - 1);
                at -= 1;
            }
        }
        return;
    }
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|&a, &b| elements.compare(a, b));
    // Each cycle of the permutation is followed once. A position that names itself has its element.
    for first in 0..len {
        let mut at = first;
        loop {
            let source = core::mem::replace(&mut sources[at], at);
            if source == first {
                break;
            }
            elements.swap(at, source);
            at = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_is_that_of_the_standard_stable_sort() {
        let mut state = 1_u64;
        for len in 0..200 {
            // Few keys give many ties, whose order the second field shows.
            let mut ours: Vec<(u64, usize)> = Vec::new();
            for at in 0..len {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                ours.push(((state >> 33) % 12, at));
            }
            let mut standard = ours.clone();
            standard.sort_by_key(|pair| pair.0);
            ours.compact_sort_by_key(|pair| pair.0);
            assert_eq!(ours, standard);
        }
    }
}
