//! Draws the random values of a plan.

use crate::variant::Variant;
use firedrill_contract::{Random, stream};
use rand_chacha::ChaCha8Rng;

/// The fractions of the golden ratio and of the root of two, in units of 2^-64.
pub(crate) const STRIDES: [u64; 2] = [0x9e37_79b9_7f4a_7c15, 0x6a09_e667_f3bc_c909];

pub(crate) struct PlanRng {
    random: ChaCha8Rng,
    /// A number that stays the same for a whole plan. It chooses the shard of most steps, and the one arbiter that may lose its disk.
    pub fixed_choice: u64,
    /// Whether schedules are kept short.
    pub keeps_schedule_short: bool,
    /// Whether the schedule sends the commands in their order, as many as it has rounds, and follows each with a fault.
    pub sends_all_commands: bool,
    /// Whether each list of numbers gives its last value, which is the largest.
    pub is_extreme: bool,
    /// The number of the plan plus an offset from the search's seed. Without it, `pick_in_turn` picks at random.
    pub turn: Option<u64>,
}

impl PlanRng {
    pub fn new(seed: u64, purpose: u16, number: u64) -> PlanRng {
        let mut random = stream(seed, purpose, number as u32, (number >> 32) as u32);
        PlanRng {
            fixed_choice: random.between(0, u32::MAX.into()),
            random,
            keeps_schedule_short: false,
            sends_all_commands: false,
            is_extreme: false,
            turn: None,
        }
    }

    /// Takes the fixed choice from the seed of a plan, so that the steps which are added to that plan later have the same.
    pub fn follow(&mut self, seed: u64) {
        self.fixed_choice = PlanRng::new(seed, 0, 0).fixed_choice;
    }

    pub fn below(&mut self, limit: u64) -> u64 {
        self.random.between(0, limit.saturating_sub(1))
    }

    pub fn one_in(&mut self, cases: u64) -> bool {
        self.below(cases) == 0
    }

    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len() as u64) as usize]
    }

    /// Picks so that consecutive plans spread evenly over the items. Independent draws would leave some out for a long time.
    /// Each use needs a `stride` of its own, which is the fraction of an irrational number.
    pub fn pick_in_turn<'a, T>(&mut self, items: &'a [T], stride: u64) -> &'a T {
        match self.turn {
            Some(turn) => {
                &items[((u128::from(turn.wrapping_mul(stride)) * items.len() as u128) >> 64) as usize]
            }
            None => self.pick(items),
        }
    }

    pub fn shuffled<T>(&mut self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut items = Vec::from_iter(items);
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
        items
    }

    /// Draws each order of magnitude equally often, since a race may need a millisecond and a timeout a minute.
    pub fn scale(&mut self, low: u64, high: u64) -> u64 {
        let low = low.max(1);
        let from = low << self.below(u64::from((high.saturating_sub(1) / low).max(1).ilog2()) + 1);
        self.random.between(from, high.clamp(from, 2 * from))
    }

    /// A third of all faults last long enough to be detected.
    pub fn length(&mut self, variant: &Variant) -> u64 {
        match self.one_in(3) {
            true => self.scale(variant.detection, variant.detection * 3 / 2 + variant.rejoins / 3),
            false => self.scale(50, variant.detection),
        }
    }

    pub fn node(&mut self, variant: &Variant) -> String {
        self.pick(&Vec::from_iter(variant.nodes())).to_string()
    }

    /// Draws the other end of a link, because a fault between a node and itself has no effect. A lone node has only its clients.
    pub fn peer_of(&mut self, target: &str, variant: &Variant) -> String {
        let others = Vec::from_iter(variant.nodes().filter(|node| *node != target));
        if variant.nodes().count() == 1 { "clients".to_owned() } else { self.pick(&others).to_string() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn twice_as_many_turns_as_items_pick_them_all() {
        let items = Vec::from_iter(0..10);
        for (stride, first) in
            STRIDES.into_iter().flat_map(|stride| (0..50).map(move |first| (stride, first)))
        {
            let pick =
                |turn| *PlanRng { turn: Some(turn), ..PlanRng::new(1, 0, 0) }.pick_in_turn(&items, stride);
            assert_eq!(BTreeSet::from_iter((first..first + 20).map(pick)).len(), items.len());
        }
    }
}
