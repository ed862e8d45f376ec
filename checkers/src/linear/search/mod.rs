//! The general search handles keys that the linear-time rules do not decide. These have repeated values,
//! rejected compare-and-sets that did not report the value, growing strings, or a user-defined model.
//!
//! There are two exact searches with opposite strengths. [`depth`] quickly finds a linearization if one
//! exists (Wing and Gong 1993, with the memoised configurations of Lowe, "Testing for linearizability",
//! 2017). [`breadth`] quickly proves that none exists (Lowe's just-in-time linearization). Three cheaper
//! checks run before the second search. A check of a short [`stretch`] of the history and a relaxation can
//! only refute, and a narrow beam search can only confirm. All of them count steps, so a budget means the
//! same on every machine.
//!
//! Operations with the same effect and result are *twins*. Among open twins it is always best to place the
//! one that completes first, because swapping it with another twin keeps an order valid. So only that twin is
//! tried, and a hundred clients that write five values give at most five branches.
//!
//! An operation with an unknown outcome never completes, so it would stay open until the end. Twins among
//! these operations therefore form one *class*, for which only the number used is stored. A class is used
//! when no twin that completes is open.

pub(super) mod breadth;
pub(super) mod depth;
pub(super) mod machine;
pub(super) mod stretch;
mod table;

use super::columns::{Kind, Lane, OPEN, Token};
use machine::Machine;

/// What a search found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Found {
    /// There is an order.
    Order,
    /// There is none; the operation that no order could get past.
    Nothing {
        /// Index into the lane, if there is one operation to point at.
        stuck: usize,
    },
    /// The budget or the memory is used up; the operation that was hardest to get past.
    Exhausted {
        /// Index into the lane.
        furthest: usize,
    },
}

/// Looking at so many operations, classes or configurations costs a step, so that a step is about as dear however many
/// clients there are.
const LOOKS_A_STEP: u64 = 8;

/// A search's answer and price.
#[derive(Clone, Copy, Debug)]
pub(super) struct Answer {
    /// The answer.
    pub found: Found,
    /// What it took, in steps of [`LOOKS_A_STEP`].
    pub steps: u64,
}

/// One operation as the searches see it. Two that are equal do the same in every state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Transition {
    /// What it does.
    pub kind: Kind,
    /// First argument.
    pub a: Token,
    /// Second argument.
    pub b: Token,
}

impl Transition {
    /// For sorting those that do the same next to each other.
    fn key(self) -> u128 {
        u128::from(self.kind as u8) << 64 | u128::from(self.a) << 32 | u128::from(self.b)
    }
}

/// Unknown operations with one effect, by time of invocation.
#[derive(Clone, Debug)]
pub(super) struct Class {
    /// The effect.
    pub step: Transition,
    /// When each was invoked.
    pub inv: Vec<u32>,
    /// Which operation of the lane each is.
    pub origin: Vec<u32>,
}

/// A key made ready for searching.
#[derive(Clone, Debug, Default)]
pub(super) struct Problem {
    /// Operations with a known outcome, in order of invocation.
    pub steps: Vec<Transition>,
    /// Their invocations.
    pub inv: Vec<u32>,
    /// Their completions.
    pub ret: Vec<u32>,
    /// Which operation of the lane each is.
    pub origin: Vec<u32>,
    /// The others.
    pub classes: Vec<Class>,
    /// Positions are `1..=events`.
    pub events: u32,
    /// So many of the first operations may have happened before everything else, or will until they complete; they are
    /// invoked at 0.
    pub optional: usize,
}

impl Problem {
    /// Splits a lane into known operations and classes of unknown ones. Unknown operations that cannot change anything
    /// are left out.
    pub fn new(lane: &Lane<'_>, machine: &impl Machine) -> Problem {
        let mut problem = Problem { events: lane.events, ..Problem::default() };
        let mut unknown = Vec::new();
        for i in 0..lane.len() {
            let step = Transition { kind: lane.kind[i], a: lane.a[i], b: lane.b[i] };
            if step.kind == Kind::Aborted {
                continue;
            }
            if lane.ret[i] != OPEN {
                problem.steps.push(step);
                problem.inv.push(lane.inv[i]);
                problem.ret.push(lane.ret[i]);
                problem.origin.push(i as u32);
            } else if !machine.observes(step) && machine.could_matter(step) {
                unknown.push((step, lane.inv[i], i as u32));
            }
        }
        problem.classes = classes(unknown);
        problem
    }
}

/// Numbers what the operations and classes do: twins have one number. First those of the operations, then of the classes,
/// then how many there are.
fn twins(problem: &Problem) -> (Vec<u32>, Vec<u32>, usize) {
    let all = || problem.steps.iter().copied().chain(problem.classes.iter().map(|class| class.step));
    let mut order: Vec<(Transition, usize)> = all().zip(0..).collect();
    order.sort_unstable_by_key(|(step, _)| step.key());
    let mut numbers = vec![0; order.len()];
    let mut count = 0;
    for (at, &(step, i)) in order.iter().enumerate() {
        count += usize::from(at == 0 || order[at - 1].0 != step);
        numbers[i] = count as u32 - 1;
    }
    let of_classes = numbers.split_off(problem.steps.len());
    (numbers, of_classes, count)
}

fn classes(mut unknown: Vec<(Transition, u32, u32)>) -> Vec<Class> {
    unknown.sort_by_key(|(s, inv, _)| (s.key(), *inv));
    let mut classes: Vec<Class> = Vec::new();
    for (step, inv, origin) in unknown {
        match classes.last_mut() {
            Some(c) if c.step == step => {
                c.inv.push(inv);
                c.origin.push(origin);
            }
            _ => classes.push(Class { step, inv: vec![inv], origin: vec![origin] }),
        }
    }
    classes
}

/// All tiers on one key, which share this budget of steps. `attempt` counts how often the key was given up before.
pub(super) fn decide(problem: &Problem, machine: &mut impl Machine, budget: u64, attempt: u32) -> Answer {
    let tiers = tiers(problem, budget);
    let all = DEPTH_SHARES + STRETCH_SHARES + tiers.iter().map(|tier| tier.1).sum::<u64>();
    let share = |shares: u64| (budget / all * shares).max(1);
    let mut answer = depth::search(problem, machine, share(DEPTH_SHARES), attempt);
    if let Found::Exhausted { furthest } = answer.found {
        let short = stretch::refute(problem, machine, share(STRETCH_SHARES), furthest);
        answer = Answer { found: short.found, steps: answer.steps + short.steps };
    }
    for (mode, shares) in tiers {
        if !matches!(answer.found, Found::Exhausted { .. }) {
            break;
        }
        let wide = breadth::search(problem, machine, share(shares), mode);
        // Who was hardest to get past, the search that went deepest knows best.
        let found = if matches!(wide.found, Found::Exhausted { .. }) { answer.found } else { wide.found };
        answer = Answer { found, steps: answer.steps + wide.steps };
    }
    answer
}

/// The same for a part of a history that ends with what no order seems to get past: that is tried first.
pub(super) fn decide_end(problem: &Problem, machine: &mut impl Machine, budget: u64) -> Answer {
    let last = problem.ret.iter().zip(&problem.origin).max_by_key(|end| end.0);
    let short = last.map(|(_, &i)| stretch::refute(problem, machine, budget / 4, i as usize));
    match short {
        Some(short) if matches!(short.found, Found::Nothing { .. }) => short,
        _ => {
            let whole = decide(problem, machine, budget, 0);
            Answer { steps: whole.steps + short.map_or(0, |short| short.steps), ..whole }
        }
    }
}

/// The searches by breadth that apply and are worth their part of the budget.
fn tiers(problem: &Problem, budget: u64) -> Vec<(breadth::Mode, u64)> {
    // About what a beam of one configuration costs.
    let narrowest = (problem.steps.len() * breadth::open_at_once(problem)).max(1) as u64;
    let width = (budget / ALL_SHARES * BEAM_SHARES / narrowest).min(BEAM_WIDEST) as usize;
    let mut tiers = vec![(breadth::Mode::Relaxed, PROOF_SHARES), (breadth::Mode::Full, PROOF_SHARES)];
    if width >= BEAM_NARROWEST {
        tiers.insert(0, (breadth::Mode::Beam { width }, BEAM_SHARES));
    }
    tiers.retain(|(mode, _)| breadth::applies(problem, *mode));
    tiers
}

/// Configurations that a beam must be able to keep to be worth a walk through the whole history.
const BEAM_NARROWEST: usize = 4;

/// Configurations that a beam keeps at most.
const BEAM_WIDEST: u64 = 512;

/// The searches for an order get more than those that prove that there is none: most histories have one.
const DEPTH_SHARES: u64 = 8;

/// See [`DEPTH_SHARES`].
const BEAM_SHARES: u64 = 8;

/// Of the proof from a short stretch.
const STRETCH_SHARES: u64 = 2;

/// Of the relaxation and of the full search by breadth.
const PROOF_SHARES: u64 = 1;

const ALL_SHARES: u64 = DEPTH_SHARES + STRETCH_SHARES + BEAM_SHARES + 2 * PROOF_SHARES;

/// Steps that are worth an attempt at so many operations: an order takes a step for each to write down, and only a part of
/// them is spent on that.
pub(super) fn worthwhile(operations: usize) -> u64 {
    2 * ALL_SHARES / DEPTH_SHARES * operations as u64
}
