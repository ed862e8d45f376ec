//! Lists the distinct ways in which a power loss can damage one write, if all earlier changes survive.
//!
//! The random power loss reaches the same outcomes, but some of them only once in a hundred times.

use super::{DiskMode, PAGE, SECTOR};
use crate::world::Tear;
use firedrill_contract::{ChaCha8Rng, Random};
use std::ops::Range;

/// A write that has not been sent to the device.
#[derive(Clone)]
pub(super) struct Write {
    pub range: Range<u64>,
    pub old_length: u64,
    /// On ext4, the length that the journal can store without the data, because the file's last block has room up to there.
    pub journaled_length: u64,
    /// Whether it fills a new block, which ext4 shows either completely or not at all.
    pub has_new_blocks: bool,
}

/// The result of a tear.
#[derive(Debug, PartialEq)]
pub(super) struct Damage {
    /// These bytes have their earlier values.
    pub lost: Range<u64>,
    pub length: u64,
}

impl Write {
    /// Draws one of the tears that the mode allows, if there is any.
    pub fn draw_tear(&self, mode: DiskMode, random: &mut ChaCha8Rng) -> Option<Tear> {
        let allowed = Vec::from_iter(Tear::ALL.into_iter().filter(|tear| self.damage(*tear, mode).is_some()));
        let last = allowed.len().checked_sub(1)?;
        Some(allowed[random.between(0, last as u64) as usize])
    }

    /// Returns `None` if the mode does not allow this tear, or if another kind gives the same result.
    pub fn damage(&self, tear: Tear, mode: DiskMode) -> Option<Damage> {
        let Range { start, end } = self.range;
        let is_strict = mode == DiskMode::Strict;
        let appends = end > self.old_length;
        let length = end.max(self.old_length);
        let block = if self.has_new_blocks && !is_strict { PAGE } else { SECTOR };
        if tear == Tear::Zeros {
            let length = if is_strict { length } else { self.journaled_length };
            return (appends && length > self.old_length)
                .then(|| Damage { lost: start..length.max(start), length });
        }
        if tear == Tear::Gap {
            let lost = start..(start + 1).next_multiple_of(block);
            // In ordered mode, the data of an append reaches the device before its length does.
            return (lost.end < end && (is_strict || !appends)).then_some(Damage { lost, length });
        }
        let piece = match (appends, is_strict) {
            (true, true) => 1,
            (true, false) => PAGE,
            (false, _) => block,
        };
        let from = if appends { start.max(self.old_length) } else { start };
        let first = from / piece + 1;
        let last = Some((end - 1) / piece).filter(|last| *last >= first)?;
        let half = first.midpoint(last);
        let at = match tear {
            Tear::Start if first < half => first * piece,
            Tear::End if last > half => last * piece,
            Tear::Half => half * piece,
            _ => return None,
        };
        Some(if appends { Damage { lost: at..at, length: at } } else { Damage { lost: at..end, length } })
    }
}
