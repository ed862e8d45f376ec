//! Draws the random values of a plan.

use crate::variant::Variant;
use firedrill_protocols::contract::{Random, stream};
use rand_chacha::ChaCha8Rng;

pub(crate) struct Dice(ChaCha8Rng);

impl Dice {
    pub fn new(seed: u64, purpose: u16, number: u64) -> Dice {
        Dice(stream(seed, purpose, number as u32, (number >> 32) as u32))
    }

    pub fn below(&mut self, limit: u64) -> u64 {
        self.0.between(0, limit.saturating_sub(1))
    }

    pub fn one_in(&mut self, cases: u64) -> bool {
        self.below(cases) == 0
    }

    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len() as u64) as usize]
    }

    /// Draws each order of magnitude equally often, since a race may need a millisecond and a timeout a minute.
    pub fn scale(&mut self, low: u64, high: u64) -> u64 {
        let from = low << self.below(u64::from((high.saturating_sub(1) / low).max(1).ilog2()) + 1);
        self.0.between(from, high.min(2 * from))
    }

    /// Half of all faults last long enough to be detected.
    pub fn length(&mut self, variant: &Variant) -> u64 {
        match self.one_in(2) {
            true => self.scale(50, variant.detection),
            false => self.scale(variant.detection, 2 * variant.detection + variant.rejoins / 2),
        }
    }

    pub fn node(&mut self, variant: &Variant) -> String {
        self.pick(&Vec::from_iter(variant.nodes())).to_string()
    }
}
