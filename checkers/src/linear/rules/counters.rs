//! Checks counters, where clients add amounts to a sum that starts at 0 and read that sum.
//!
//! The result of a read is bounded by the amounts that were certainly added before it began and those that
//! may have been added before it completed. These bounds refute most wrong histories in linear time. If all
//! reads are within them, a search looks for a linearization.

use crate::linear::columns::{Interner, Kind, Lane, OPEN, Token};
use crate::linear::evidence::explain::Core;
use crate::linear::evidence::report::{Class, Finding};
use crate::linear::search::Transition;
use crate::linear::search::machine::Machine;

/// The number that a token stands for.
fn number(values: &Interner, token: Token) -> i64 {
    values.number_of(token).unwrap_or(0)
}

/// The sums of the amounts below 0 and of those above.
#[derive(Clone, Copy, Default)]
struct Sums {
    negative: i128,
    positive: i128,
}

impl Sums {
    fn add(&mut self, amount: i128) {
        if amount > 0 {
            self.positive += amount;
        } else {
            self.negative += amount;
        }
    }
}

/// A read outside of its bounds.
pub(crate) fn check(lane: &Lane<'_>, values: &Interner) -> Option<Finding> {
    let positions = lane.events as usize + 2;
    // Sums of what began, and of what was acknowledged, up to a position.
    let mut began = vec![Sums::default(); positions];
    let mut acknowledged = began.clone();
    for i in (0..lane.len()).filter(|&i| lane.kind[i] == Kind::Append) {
        let amount = number(values, lane.a[i]);
        began[lane.inv[i] as usize].add(i128::from(amount));
        if lane.ret[i] != OPEN {
            acknowledged[lane.ret[i] as usize].add(i128::from(amount));
        }
    }
    for sums in [&mut began, &mut acknowledged] {
        for at in 1..positions {
            let Sums { negative, positive } = sums[at - 1];
            sums[at].negative += negative;
            sums[at].positive += positive;
        }
    }
    (0..lane.len()).filter(|&i| lane.kind[i] == Kind::Read && lane.ret[i] != OPEN).find_map(|i| {
        let before = acknowledged[lane.inv[i] as usize];
        let after = began[lane.ret[i] as usize];
        let least = before.positive + after.negative;
        let most = before.negative + after.positive;
        let seen = i128::from(number(values, lane.a[i]));
        (!(least..=most).contains(&seen)).then(|| outside(i, seen, least, most))
    })
}

fn outside(read: usize, seen: i128, least: i128, most: i128) -> Finding {
    let mut core = Core::default();
    core.add(Some(read), &format!("saw {seen}, and the sum was between {least} and {most} all the time"));
    match seen < least {
        true => core.finding(Class::LostWrite, "a read is below the sum of all acknowledged additions"),
        false => core.finding(Class::Phantom, "a read is above the sum of all additions so far"),
    }
}

/// The sum as a machine for the searches. A state is the sum above the least one that is possible.
pub(crate) struct Sum<'a> {
    values: &'a Interner,
    least: i128,
}

impl<'a> Sum<'a> {
    /// At 0. `None`: the amounts are so large that not every sum has a number.
    pub fn new(lane: &Lane<'_>, values: &'a Interner) -> Option<Self> {
        let mut least = 0;
        let mut most = 0;
        for i in (0..lane.len()).filter(|&i| lane.kind[i] == Kind::Append) {
            let amount = i128::from(number(values, lane.a[i]));
            least += amount.min(0);
            most += amount.max(0);
        }
        (most - least < i128::from(u32::MAX)).then_some(Sum { values, least })
    }
}

impl Machine for Sum<'_> {
    fn initial(&self) -> u32 {
        (-self.least) as u32
    }

    fn step(&mut self, state: u32, step: Transition) -> Option<u32> {
        let number = i128::from(number(self.values, step.a));
        if step.kind == Kind::Append {
            return u32::try_from(i128::from(state) + number).ok();
        }
        (step.kind == Kind::Read && i128::from(state) + self.least == number).then_some(state)
    }

    fn observes(&self, step: Transition) -> bool {
        step.kind == Kind::Read
    }
}
