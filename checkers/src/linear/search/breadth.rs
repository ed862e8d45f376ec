//! Searches breadth-first over the events, keeping all configurations that are still possible after each
//! completion.
//!
//! A configuration consists of the state, one bit for each open operation that is already placed, and the
//! number of operations used from each class of unknown operations. Operations are placed only when a
//! completion forces it. If two configurations differ only in what they used and what they observed, and one
//! used no more and observed no less, that one dominates and the other is dropped.

use super::super::columns::mix;
use super::machine::Machine;
use super::table::Fingerprints;
use super::{Answer, Found, LOOKS_A_STEP, Problem, Transition, twins};
use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

/// Operations open at once, at most.
const OPEN_MAX: usize = 128;

/// Classes of unknown operations, at most; beyond this the search does not apply.
const CLASSES_MAX: usize = 32;

/// Configurations a beam looks at for each that it keeps: those that took the fewest operations to reach.
const LOOK: usize = 4;

/// Configurations met on the way past one completion, at most: about 400 MB with those that wait.
const ALIVE_MAX: usize = 1 << 21;

/// Which part of the truth is wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum Mode {
    /// Everything.
    Full,
    /// Keep few configurations, the thriftiest with unknown operations and then with writes: can prove that there is an
    /// order, not that there is none.
    Beam {
        /// How many.
        width: usize,
    },
    /// Unknown operations are never used up: can prove that there is no order, not that there is one.
    Relaxed,
}

/// Whether a search in this mode can hold the problem: not with too many classes or too many operations open at once.
pub(in super::super) fn applies(problem: &Problem, mode: Mode) -> bool {
    let countable = problem.classes.iter().all(|c| c.inv.len() <= usize::from(u8::MAX));
    let counts = problem.classes.len() <= CLASSES_MAX && countable;
    (mode == Mode::Relaxed || counts) && open_at_once(problem) <= OPEN_MAX
}

/// The most operations that are open at one time.
pub(super) fn open_at_once(problem: &Problem) -> usize {
    let mut change = vec![0_i8; problem.events as usize + 1];
    for (&inv, &ret) in problem.inv.iter().zip(&problem.ret) {
        // Those that may have happened before everything else are all invoked at 0.
        change[inv as usize] = i8::from(inv > 0);
        change[ret as usize] = -1;
    }
    let mut open = problem.optional as i64;
    let mut most = problem.optional as i64;
    for change in change {
        open += i64::from(change);
        most = most.max(open);
    }
    most as usize
}

/// Searches in this mode, which must apply, up to this number of steps.
pub(in super::super) fn search(
    problem: &Problem,
    machine: &mut impl Machine,
    budget: u64,
    mode: Mode,
) -> Answer {
    let start = machine.initial();
    search_from(problem, machine, budget, mode, &[start])
}

/// The same with any of these states at the beginning.
pub(super) fn search_from(
    problem: &Problem,
    machine: &mut impl Machine,
    budget: u64,
    mode: Mode,
    starts: &[u32],
) -> Answer {
    Breadth::new(problem, machine, mode, budget).run(&owners(problem), starts)
}

/// For a problem without an order: the operation that none gets past, and the states that can be there when it
/// completes. `None` if that takes more than the budget.
pub(in super::super) fn dead_end(
    problem: &Problem,
    machine: &mut impl Machine,
    budget: u64,
) -> Option<(usize, BTreeSet<u32>)> {
    if !applies(problem, Mode::Full) {
        return None;
    }
    let start = machine.initial();
    let mut breadth = Breadth::new(problem, machine, Mode::Full, budget);
    breadth.states = Some(BTreeSet::new());
    match breadth.run(&owners(problem), &[start]).found {
        Found::Nothing { stuck } => Some((stuck, breadth.states?)),
        Found::Order | Found::Exhausted { .. } => None,
    }
}

/// Which event stands at each position.
fn owners(problem: &Problem) -> Vec<Option<(u32, bool)>> {
    let mut owner = vec![None; problem.events as usize + 1];
    for (i, (&inv, &ret)) in problem.inv.iter().zip(&problem.ret).enumerate() {
        if inv > 0 {
            owner[inv as usize] = Some((i as u32, false));
        }
        owner[ret as usize] = Some((i as u32, true));
    }
    owner
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Configuration {
    state: u32,
    placed: u128,
    used: [u8; CLASSES_MAX],
}

impl Configuration {
    fn cost(&self) -> u32 {
        self.used.iter().map(|&u| u32::from(u)).sum()
    }

    fn fingerprint(&self) -> u128 {
        let mut low = mix(u64::from(self.state));
        let mut high = mix(!u64::from(self.state));
        let mut add = |word: u64| {
            low = mix(low ^ word);
            high = mix(high.rotate_left(23) ^ word.wrapping_mul(0xE703_7ED1_A0B4_28DB));
        };
        add(self.placed as u64);
        add((self.placed >> 64) as u64);
        for word in self.used.as_chunks().0 {
            add(u64::from_le_bytes(*word));
        }
        u128::from(high) << 64 | u128::from(low)
    }

    /// Whether this can do all that `other` can do, if the two differ in nothing but unknown operations that were used
    /// and observations that were placed.
    fn dominates(&self, other: &Configuration) -> bool {
        let saw_as_much = other.placed & !self.placed == 0;
        saw_as_much && self.used.iter().zip(&other.used).all(|(a, b)| a <= b)
    }
}

struct Breadth<'a, M> {
    problem: &'a Problem,
    machine: &'a mut M,
    mode: Mode,
    /// What each operation, and each class, does: twins have one number.
    twin: (Vec<u32>, Vec<u32>),
    /// Operation in each slot.
    open: Vec<u32>,
    /// Slots in use.
    open_mask: u128,
    /// Slots of operations that leave every state as it is.
    observing: u128,
    /// Slots of operations that any state allows: as long as they wait they are a way back to what they set.
    willing: u128,
    /// Of each slot, the slots of twins that complete earlier; of each class, the slots of twins that complete.
    ahead: Vec<u128>,
    ahead_of_class: Vec<u128>,
    /// Operations, classes and configurations looked at: [`LOOKS_A_STEP`] of them are a step.
    looks: u64,
    budget: u64,
    /// If somebody wants to know: the states that were reached on the way past the last completion.
    states: Option<BTreeSet<u32>>,
}

/// The way past one completion: configurations are reached, and wait until the completed operation is placed in them.
struct Passage {
    /// The slot of the operation that completes, as a bit.
    wanted: u128,
    work: VecDeque<Configuration>,
    done: Vec<Configuration>,
    visited: Fingerprints,
}

impl<'a, M: Machine> Breadth<'a, M> {
    fn new(problem: &'a Problem, machine: &'a mut M, mode: Mode, budget: u64) -> Self {
        let (of_steps, of_classes, _) = twins(problem);
        Breadth {
            problem,
            machine,
            mode,
            twin: (of_steps, of_classes),
            open: Vec::new(),
            open_mask: 0,
            observing: 0,
            willing: 0,
            ahead: Vec::new(),
            ahead_of_class: vec![0; problem.classes.len()],
            looks: 0,
            budget,
            states: None,
        }
    }

    fn run(&mut self, owner: &[Option<(u32, bool)>], starts: &[u32]) -> Answer {
        let start = |&state: &u32| Configuration { state, placed: 0, used: [0; CLASSES_MAX] };
        let mut alive: Vec<Configuration> = starts.iter().map(start).collect();
        let mut slot_of = vec![0u8; self.problem.steps.len()];
        for (op, slot) in (0..self.problem.optional as u32).zip(&mut slot_of) {
            *slot = self.take_slot(op);
        }
        for (position, event) in owner.iter().enumerate() {
            let Some((op, is_return)) = *event else { continue };
            if !is_return {
                slot_of[op as usize] = self.take_slot(op);
                continue;
            }
            let slot = slot_of[op as usize];
            let origin = self.problem.origin[op as usize] as usize;
            let without = if self.is_optional(op as usize) { unplaced(&alive, slot) } else { Vec::new() };
            let Some(mut next) = self.complete(alive, slot, position as u32) else {
                return self.answer(Found::Exhausted { furthest: origin });
            };
            next.extend(without);
            if next.is_empty() {
                return self.answer(match self.mode {
                    Mode::Full | Mode::Relaxed => Found::Nothing { stuck: origin },
                    Mode::Beam { .. } => Found::Exhausted { furthest: origin },
                });
            }
            alive = next;
            self.open_mask &= !(1 << slot);
        }
        self.answer(match self.mode {
            Mode::Full | Mode::Beam { .. } => Found::Order,
            Mode::Relaxed => Found::Exhausted { furthest: 0 },
        })
    }

    fn answer(&self, found: Found) -> Answer {
        Answer { found, steps: self.looks / LOOKS_A_STEP }
    }

    fn is_spent(&self) -> bool {
        self.looks / LOOKS_A_STEP > self.budget
    }

    fn is_optional(&self, op: usize) -> bool {
        op < self.problem.optional
    }

    fn take_slot(&mut self, op: u32) -> u8 {
        let slot = (!self.open_mask).trailing_zeros() as usize;
        assert!(slot < OPEN_MAX, "more operations are open than the search applies to");
        if slot == self.open.len() {
            self.open.push(op);
            self.ahead.push(0);
        }
        self.open[slot] = op;
        self.open_mask |= 1 << slot;
        let step = self.problem.steps[op as usize];
        let observes = self.machine.observes(step);
        let mark = |slots: u128, is_one: bool| slots & !(1 << slot) | u128::from(is_one) << slot;
        self.observing = mark(self.observing, observes);
        self.willing = mark(self.willing, !observes && !self.machine.demands(step));
        self.find_twins(slot);
        slot as u8
    }

    /// Notes who does the same as the operation that has just been invoked, and who of them completes first.
    fn find_twins(&mut self, slot: usize) {
        let op = self.open[slot] as usize;
        let own = 1u128 << slot;
        self.ahead[slot] = 0;
        for other in 0..self.open.len() {
            self.ahead[other] &= !own;
            let that = self.open[other] as usize;
            if other == slot || self.open_mask & 1 << other == 0 || self.twin.0[that] != self.twin.0[op] {
                continue;
            }
            // An operation that could also have happened before cannot replace one that has to happen now.
            let (first, second) =
                if self.problem.ret[that] < self.problem.ret[op] { (other, slot) } else { (slot, other) };
            let optional = |slot: usize| self.is_optional(self.open[slot] as usize);
            if !optional(first) || optional(second) {
                self.ahead[second] |= 1 << first;
            }
        }
        for (ahead, twin) in self.ahead_of_class.iter_mut().zip(&self.twin.1) {
            *ahead = *ahead & !own | if *twin == self.twin.0[op] { own } else { 0 };
        }
    }

    /// All configurations in which the operation in `slot`, which completes at `position`, has been placed; `None` if
    /// the budget ends first.
    fn complete(&mut self, alive: Vec<Configuration>, slot: u8, position: u32) -> Option<Vec<Configuration>> {
        let mut passage = Passage {
            wanted: 1u128 << slot,
            work: VecDeque::new(),
            done: Vec::new(),
            visited: Fingerprints::new(),
        };
        self.states.iter_mut().for_each(BTreeSet::clear);
        for configuration in alive {
            self.reach(configuration, &mut passage);
        }
        let mut blocked = Vec::new();
        while let Some(configuration) = passage.work.pop_front() {
            if matches!(self.mode, Mode::Beam { width } if passage.done.len() >= LOOK * width) {
                break;
            }
            if self.is_spent() || passage.visited.len() > ALIVE_MAX {
                return None;
            }
            blocked.clear();
            self.place_open(&configuration, &mut blocked, &mut passage);
            self.use_classes(&configuration, position, &mut blocked, &mut passage);
        }
        self.thin(passage.done)
    }

    /// Places each open operation that may come next; what cannot is `blocked`.
    fn place_open(&mut self, from: &Configuration, blocked: &mut Vec<Transition>, passage: &mut Passage) {
        let missing = self.open_mask & !from.placed;
        self.looks += u64::from(missing.count_ones());
        for at in bits(missing) {
            if self.ahead[at] & missing != 0 {
                continue;
            }
            let step = self.problem.steps[self.open[at] as usize];
            match self.machine.step(from.state, step) {
                None => blocked.push(step),
                Some(_) if self.machine.observes(step) => {}
                Some(state) => {
                    let next = Configuration { state, placed: from.placed | 1 << at, ..*from };
                    self.reach(next, passage);
                }
            }
        }
    }

    /// Uses one of each class of unknown operations that was invoked before `position` and that helps what is blocked.
    fn use_classes(
        &mut self,
        from: &Configuration,
        position: u32,
        blocked: &mut Vec<Transition>,
        passage: &mut Passage,
    ) {
        let classes = &self.problem.classes;
        let counted = self.mode != Mode::Relaxed;
        let missing = self.open_mask & !from.placed;
        self.looks += classes.len() as u64;
        let available = |c: usize| {
            let used = if counted { usize::from(from.used[c]) } else { 0 };
            classes[c].inv.get(used).is_some_and(|&inv| inv < position)
        };
        for (c, class) in classes.iter().enumerate() {
            if available(c) && self.machine.step(from.state, class.step).is_none() {
                blocked.push(class.step);
            }
        }
        for (c, class) in classes.iter().enumerate() {
            let serves = available(c) && self.ahead_of_class[c] & missing == 0;
            if !serves || !self.machine.could_help(from.state, class.step, blocked) {
                continue;
            }
            if let Some(state) = self.machine.step(from.state, class.step) {
                let mut next = Configuration { state, ..*from };
                if counted {
                    next.used[c] += 1;
                }
                self.reach(next, passage);
            }
        }
    }

    /// Places what is eager, and files the configuration: as done if the wanted operation is placed, else as work.
    fn reach(&mut self, mut configuration: Configuration, passage: &mut Passage) {
        let missing = self.open_mask & !configuration.placed;
        self.looks += u64::from(missing.count_ones());
        for at in bits(missing) {
            let step = self.problem.steps[self.open[at] as usize];
            if self.machine.observes(step) && self.machine.step(configuration.state, step).is_some() {
                configuration.placed |= 1 << at;
            }
        }
        if !passage.visited.insert(configuration.fingerprint()) {
            return;
        }
        self.states.iter_mut().for_each(|states| _ = states.insert(configuration.state));
        if configuration.placed & passage.wanted != 0 {
            configuration.placed &= !passage.wanted;
            passage.done.push(configuration);
        } else {
            passage.work.push_back(configuration);
        }
    }

    /// Drops what is dominated; a beam also drops all but the thriftiest. `None` if the budget ends first.
    fn thin(&mut self, mut all: Vec<Configuration>) -> Option<Vec<Configuration>> {
        let observing = self.observing;
        // A state comes before those that it dominates.
        all.sort_unstable_by_key(|c| {
            let seen = (c.placed & observing).count_ones();
            (c.state, c.placed & !observing, c.cost(), Reverse(seen), c.placed, c.used)
        });
        let mut kept: Vec<Configuration> = Vec::with_capacity(all.len());
        let mut group = 0;
        for configuration in all {
            let same = |k: &Configuration| {
                k.state == configuration.state && (k.placed ^ configuration.placed) & !observing == 0
            };
            if kept.get(group).is_none_or(|k| !same(k)) {
                group = kept.len();
            }
            self.looks += (kept.len() - group) as u64;
            if self.is_spent() {
                return None;
            }
            if !kept[group..].iter().any(|k| k.dominates(&configuration)) {
                kept.push(configuration);
            }
        }
        if let Mode::Beam { width } = self.mode {
            let spent = |c: &Configuration| (c.placed & self.willing).count_ones();
            kept.sort_unstable_by_key(|c| (c.cost(), spent(c), c.state, c.placed, c.used));
            kept.truncate(width);
        }
        Some(kept)
    }
}

/// Those in which the operation of the slot has not been placed.
fn unplaced(all: &[Configuration], slot: u8) -> Vec<Configuration> {
    all.iter().copied().filter(|c| c.placed & 1 << slot == 0).collect()
}

/// The places of the bits that are set, from the lowest on.
fn bits(mut mask: u128) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let at = mask.trailing_zeros() as usize;
        mask &= mask.wrapping_sub(1);
        (at < 128).then_some(at)
    })
}
