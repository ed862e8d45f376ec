//! Shrinks a violation that the search found until it is small enough to read. It removes the later
//! operations, then whole values (their writes and all operations that saw them), then single observations
//! and writes, as long as the history stays non-linearizable. The result is often simple enough for a
//! linear-time rule to classify.
//!
//! A removal must never create a violation, so a linearization of the whole history must always yield one of
//! the rest. Therefore a single write is removed only if no remaining observation can have seen it. A
//! compare-and-set from a removed value stays as a plain write. If rejected compare-and-sets are involved,
//! values and writes stay too, because a rejection may depend on them.

use super::explain::Core;
use super::report::{Class, Finding};
use crate::linear::columns::{KeyMeta, Kind, Lane, NIL, OPEN, Token};
use crate::linear::rules::{screen, zones};
use crate::linear::search::machine::Register;
use crate::linear::search::{Found, Problem, breadth, decide_end, stretch};
use std::collections::BTreeMap;

/// Steps a trial may take; a trial that needs more counts as "an order may exist", and its value stays.
const TRIAL_STEPS: u64 = 200_000;

/// Steps all trials may take together: about a second.
const STEPS_MAX: u64 = 10_000_000;

/// Trials at most.
const TRIALS_MAX: usize = 200;

/// Some of the operations of a lane.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    meta: KeyMeta,
    events: u32,
    inv: Vec<u32>,
    ret: Vec<u32>,
    kind: Vec<Kind>,
    a: Vec<Token>,
    b: Vec<Token>,
    /// Which operation of the whole each is.
    pub origin: Vec<usize>,
}

impl Part {
    /// The operations that `keep` wants, without the values that are `gone`; operations that complete after `end` are
    /// taken as unknown.
    fn of(lane: &Lane<'_>, end: u32, gone: &[Token], keep: impl Fn(usize) -> bool) -> Part {
        let mut part = Part {
            meta: KeyMeta::default(),
            events: lane.events,
            inv: Vec::new(),
            ret: Vec::new(),
            kind: Vec::new(),
            a: Vec::new(),
            b: Vec::new(),
            origin: Vec::new(),
        };
        for i in (0..lane.len()).filter(|&i| keep(i) && lane.inv[i] < end) {
            let over = lane.ret[i] <= end;
            if !over && matches!(lane.kind[i], Kind::Read | Kind::NotEqual) {
                continue;
            }
            let is_gone = |v: Token| v != NIL && gone.binary_search(&v).is_ok();
            let (kind, a, b) = match lane.kind[i] {
                Kind::Cas if is_gone(lane.b[i]) => continue,
                Kind::Cas if is_gone(lane.a[i]) => (Kind::Write, lane.b[i], NIL),
                _ if is_gone(lane.a[i]) => continue,
                kind => (kind, lane.a[i], lane.b[i]),
            };
            part.inv.push(lane.inv[i]);
            part.ret.push(if over { lane.ret[i] } else { OPEN });
            part.kind.push(kind);
            part.a.push(a);
            part.b.push(b);
            part.origin.push(i);
        }
        part
    }

    fn lane(&self) -> Lane<'_> {
        Lane {
            meta: &self.meta,
            events: self.events,
            inv: &self.inv,
            ret: &self.ret,
            version: &[],
            kind: &self.kind,
            a: &self.a,
            b: &self.b,
        }
    }

    /// The same without these values and these operations.
    fn without(&self, end: u32, values: &[Token], operations: &[usize]) -> Part {
        let mut rest = Part::of(&self.lane(), end, values, |i| operations.binary_search(&i).is_err());
        rest.origin.iter_mut().for_each(|i| *i = self.origin[*i]);
        rest
    }

    /// What an operation leaves behind, if it changes something.
    fn sets(&self, i: usize) -> Option<Token> {
        match self.kind[i] {
            Kind::Write => Some(self.a[i]),
            Kind::Cas => Some(self.b[i]),
            _ => None,
        }
    }

    /// Those that met this value.
    fn observers(&self, value: Token) -> impl Iterator<Item = usize> {
        let observes =
            move |i: &usize| matches!(self.kind[*i], Kind::Read | Kind::Cas) && self.a[*i] == value;
        (0..self.origin.len()).filter(observes)
    }

    /// Whether a value was read before any operation wrote it.
    fn has_orphans(&self) -> bool {
        let mut first: BTreeMap<Token, u32> = BTreeMap::from([(NIL, 0)]);
        for i in 0..self.origin.len() {
            first.extend(
                self.sets(i).filter(|value| !first.contains_key(value)).map(|value| (value, self.inv[i])),
            );
        }
        let met = |i: &usize| matches!(self.kind[*i], Kind::Read | Kind::Cas);
        (0..self.origin.len()).filter(met).any(|i| first.get(&self.a[i]).is_none_or(|&inv| inv > self.ret[i]))
    }

    /// What a linear rule says against these operations.
    fn refuted(&self) -> Option<Finding> {
        match zones::check(&self.lane(), &mut zones::Scratch::default()) {
            zones::Decision::Violated(finding) => Some(finding),
            zones::Decision::Repeated => screen::check(&self.lane()),
            zones::Decision::Holds | zones::Decision::Negatives => None,
        }
    }

    /// What every order of these operations comes to: one that needs what cannot be there.
    fn dead_end(&self) -> Finding {
        let lane = self.lane();
        let found = breadth::dead_end(&Problem::new(&lane, &Register), &mut Register, TRIAL_STEPS);
        let Some((stuck, held)) = found else {
            let last = self.origin.len().checked_sub(1);
            return self
                .core(last)
                .finding(Class::NoOrder, "no order of these operations explains all results");
        };
        let (class, summary) = match self.kind[stuck] {
            Kind::NotEqual => (
                Class::FalseMismatch,
                "a compare-and-set from {older} was refused, and in every order of the others {older} is there",
            ),
            _ => (
                Class::NoOrder,
                "{older} was read, and in every order of the other operations it is {held} by then",
            ),
        };
        let finding = self.core(Some(stuck)).finding(class, summary);
        Finding { held: held.into_iter().collect(), ..finding.about(self.a[stuck]) }
    }

    /// The operations that matter, of too many the last, and behind them the one that no order gets past.
    fn core(&self, stuck: Option<usize>) -> Core {
        let others: Vec<usize> = self.relevant().into_iter().filter(|i| Some(*i) != stuck).collect();
        let mut core = Core::default();
        for &i in &others[others.len().saturating_sub(SHOWN_MAX)..] {
            core.add(Some(self.origin[i]), self.part_of(i, stuck.map_or(NIL, |stuck| self.a[stuck])));
        }
        core.add(stuck.map(|i| self.origin[i]), "cannot be in any order of the others");
        core
    }

    /// Those that were open since it no longer matters what was there before, and who last set the values they are about.
    fn relevant(&self) -> Vec<usize> {
        let problem = Problem::new(&self.lane(), &Register);
        let since = stretch::latest_start(&problem, &mut Register, TRIAL_STEPS).unwrap_or(0);
        // What certainly failed is kept for its name alone: in no order does it matter.
        let all = (0..self.origin.len()).filter(|&i| self.kind[i] != Kind::Aborted);
        let (late, early): (Vec<usize>, Vec<usize>) = all.partition(|&i| self.ret[i] >= since);
        let mut relevant = late.clone();
        for value in late.iter().flat_map(|&i| [self.a[i], self.b[i]]).filter(|&v| v != NIL) {
            let sets = |i: &usize| self.sets(*i) == Some(value);
            relevant.extend(early.iter().copied().filter(sets).max_by_key(|&i| self.ret[i]));
        }
        relevant.sort_unstable();
        relevant.dedup();
        relevant
    }

    /// How an operation relates to the value that a read or a refusal cannot be explained with.
    fn part_of(&self, i: usize, value: Token) -> &'static str {
        let leaves = if self.kind[i] == Kind::Cas { self.b[i] } else { self.a[i] };
        match (self.kind[i], self.ret[i], leaves == value) {
            (Kind::Read, _, true) => "reads {older} too",
            (Kind::Read, _, false) => "reads something else",
            (Kind::NotEqual, _, true) => "is refused because {older} is not there",
            (Kind::NotEqual, _, false) => "is refused too",
            (_, OPEN, true) => "can leave {older} there, but only once",
            (_, OPEN, false) => "can have happened at any later time, or never",
            (_, _, true) => "leaves {older} there, at some time before it completes",
            (_, _, false) => "leaves something else there",
        }
    }

    /// Whether they cannot all be true, as far as `left` steps tell.
    fn is_violated(&self, left: &mut u64) -> bool {
        if self.refuted().is_some() {
            return true;
        }
        if *left == 0 {
            return false;
        }
        let answer = decide_end(&Problem::new(&self.lane(), &Register), &mut Register, TRIAL_STEPS);
        *left = left.saturating_sub(answer.steps);
        matches!(answer.found, Found::Nothing { .. })
    }
}

/// Shrinks a violated register lane; `stuck` is the operation the search could not get past. What is left gets the name
/// that a linear rule has for it, if one has.
pub(crate) fn shrink(lane: &Lane<'_>, stuck: usize) -> Finding {
    // What certainly happened convinces more than what was refused, and the past more than the future.
    let positive = |i: usize| lane.kind[i] != Kind::NotEqual;
    let ends = [lane.ret[stuck], OPEN - 1];
    let mut steps = STEPS_MAX;
    let left = &mut steps;
    let base = ends.into_iter().find(|&end| Part::of(lane, end, &[], positive).is_violated(left));
    let (part, end) = match base {
        Some(end) => (without_values(Part::of(lane, end, &[], positive), end, left), end),
        None => {
            let end = ends.into_iter().find(|&end| Part::of(lane, end, &[], |_| true).is_violated(left));
            let end = end.unwrap_or(OPEN - 1);
            (Part::of(lane, end, &[], |_| true), end)
        }
    };
    let part = smallest(lane, part, end, left);
    match part.refuted() {
        Some(finding) => of_the_whole(lane, finding, &part),
        None => part.dead_end(),
    }
}

/// What was found in a part, with the operations of the whole, and in words that are true of it.
fn of_the_whole(lane: &Lane<'_>, mut finding: Finding, part: &Part) -> Finding {
    let newer = finding.values.map_or(NIL, |values| values.1);
    let met = |i: usize| {
        matches!(lane.kind[i], Kind::Read | Kind::Cas) && lane.a[i] == newer && lane.ret[i] != OPEN
    };
    if finding.class == Class::LostWrite && (0..lane.len()).any(met) {
        finding.class = Class::StaleRead;
        finding.summary = "{older} was read after {newer} had replaced it".into();
    }
    Finding {
        core: finding.core.into_iter().map(|(i, text)| (part.origin[i], text)).collect(),
        staleness: finding.staleness.map(|(a, b)| (part.origin[a], part.origin[b])),
        ..finding
    }
}

/// Operations shown of a violation that only a search can prove.
const SHOWN_MAX: usize = 12;

/// Leaves out as many values as can go.
fn without_values(part: Part, end: u32, left: &mut u64) -> Part {
    let gone = dispensable(values(&part.lane()), |gone| part.without(end, gone, &[]).is_violated(left));
    part.without(end, &gone, &[])
}

/// Leaves out observations, writes and values by turns: with each that goes others may have lost their use.
fn smallest(lane: &Lane<'_>, mut part: Part, end: u32, left: &mut u64) -> Part {
    loop {
        let before = part.origin.len();
        part = without_observations(part, end, left);
        part = without_writes(lane, part, end, left);
        if part.origin.len() == before {
            return part;
        }
        if !part.kind.contains(&Kind::NotEqual) {
            part = without_values(part, end, left);
        }
    }
}

/// Leaves out as many observations as can go, the latest first.
fn without_observations(part: Part, end: u32, left: &mut u64) -> Part {
    let observes = |&at: &usize| match part.kind[at] {
        Kind::Read | Kind::NotEqual => true,
        Kind::Cas => part.a[at] == part.b[at],
        _ => false,
    };
    let observations = (0..part.origin.len()).rev().filter(observes).collect();
    let gone = dispensable(observations, |gone| part.without(end, &[], gone).is_violated(left));
    part.without(end, &[], &gone)
}

/// Leaves out as many as can go of the writes that no observation of the part can have met, the earliest first. Of each
/// value that was met one stays, so that it does not look unwritten.
fn without_writes(lane: &Lane<'_>, part: Part, end: u32, left: &mut u64) -> Part {
    if part.kind.contains(&Kind::NotEqual) {
        return part;
    }
    let gone = dispensable(useless_writes(lane, &part), |gone| {
        let rest = part.without(end, &[], gone);
        !rest.has_orphans() && rest.is_violated(left)
    });
    part.without(end, &[], &gone)
}

/// Those that no observation of the part can have met: it was over before the write began, or began when another write
/// had surely replaced it.
fn useless_writes(lane: &Lane<'_>, part: &Part) -> Vec<usize> {
    let replaced = Replaced::of(lane);
    let is_useless = |&at: &usize| {
        let Some(value) = part.sets(at) else { return false };
        let from = part.inv[at];
        let upto = replaced.surely(lane.ret[part.origin[at]]);
        let meets = |other: usize| other != at && from < part.ret[other] && part.inv[other] < upto;
        !part.observers(value).any(meets)
    };
    (0..part.origin.len()).filter(is_useless).collect()
}

/// When what a write left behind had surely been replaced.
struct Replaced<'a> {
    inv: &'a [u32],
    /// Of each operation: the first completion of a known write among it and those invoked later.
    first: Vec<u32>,
}

impl Replaced<'_> {
    fn of<'a>(lane: &Lane<'a>) -> Replaced<'a> {
        let mut first = vec![OPEN; lane.len() + 1];
        for i in (0..lane.len()).rev() {
            let writes = matches!(lane.kind[i], Kind::Write | Kind::Cas);
            first[i] = first[i + 1].min(if writes { lane.ret[i] } else { OPEN });
        }
        Replaced { inv: lane.inv, first }
    }

    /// For a write that completed then.
    fn surely(&self, completed: u32) -> u32 {
        self.first[self.inv.partition_point(|&inv| inv <= completed)]
    }
}

/// Those of the items without which there is still no order, in ascending order. Halves are tried first, then quarters,
/// and so on, since most have nothing to do with it.
fn dispensable<T: Copy + Ord>(
    mut items: Vec<T>,
    mut is_violated_without: impl FnMut(&[T]) -> bool,
) -> Vec<T> {
    let mut gone: Vec<T> = Vec::new();
    let mut trials = 0;
    let mut chunk = items.len().div_ceil(2).max(1);
    loop {
        let mut at = 0;
        while at < items.len() && trials < TRIALS_MAX {
            trials += 1;
            let upto = (at + chunk).min(items.len());
            let mut without = gone.clone();
            without.extend(&items[at..upto]);
            without.sort_unstable();
            if is_violated_without(&without) {
                gone = without;
                items.drain(at..upto);
            } else {
                at = upto;
            }
        }
        if chunk == 1 || trials >= TRIALS_MAX {
            return gone;
        }
        chunk = chunk.div_ceil(2);
    }
}

/// Every value but the start value.
fn values(lane: &Lane<'_>) -> Vec<Token> {
    let mut values: Vec<Token> = lane.a.iter().chain(lane.b).copied().filter(|&v| v != NIL).collect();
    values.sort_unstable();
    values.dedup();
    values
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generated::generate::{Shape, generate};
    use crate::generated::proof::{self, Answer, Flavour};
    use crate::generated::rng::Rng;
    use crate::linear::{Method, Options, Verdict, check_history};
    use crate::record::{Operation, Outcome, Returned};

    #[test]
    fn leaving_out_a_value_never_makes_a_violation() {
        let mut rng = Rng::new(8);
        let mut tried = 0;
        for _ in 0..3_000 {
            let mut history = proof::draw(&mut rng, Flavour::Repeated);
            history.retain(|o| o.answer != Answer::Refused);
            if !proof::naive(&history) {
                continue;
            }
            let columns = proof::to_columns(&history, Flavour::Repeated);
            let lane = columns.lane(0);
            for value in values(&lane) {
                tried += 1;
                let part = Part::of(&lane, OPEN - 1, &[value], |_| true);
                assert!(!part.is_violated(&mut 1_000_000), "without {value}: {history:#?}");
            }
        }
        assert!(tried > 1_000);
    }

    #[test]
    fn leaving_out_a_write_that_nobody_can_have_met_never_makes_a_violation() {
        let mut rng = Rng::new(9);
        let mut tried = 0;
        for _ in 0..10_000 {
            let mut history = proof::draw(&mut rng, Flavour::Repeated);
            history.retain(|o| o.answer != Answer::Refused);
            if !proof::naive(&history) {
                continue;
            }
            let columns = proof::to_columns(&history, Flavour::Repeated);
            let lane = columns.lane(0);
            let all = Part::of(&lane, OPEN - 1, &[], |_| true);
            let useless = useless_writes(&lane, &all);
            tried += useless.len();
            let part = all.without(OPEN - 1, &[], &useless);
            assert!(!part.is_violated(&mut 1_000_000), "without {useless:?}: {history:#?}");
        }
        assert!(tried > 1_000);
    }

    /// Reads that met another value than they can have, among a hundred operations of which a tenth is unknown.
    #[test]
    fn what_a_search_finds_is_short() {
        let mut sizes = Vec::new();
        for seed in 0..300 {
            let shape = Shape {
                unknown_permille: 100,
                unique: false,
                mix: [2, 1, 1],
                seed,
                ..Shape::register(8, 100)
            };
            let mut history = generate(shape).record();
            let answered = |o: &&mut Operation| matches!(o.outcome, Outcome::Ok(Returned::Value(_)));
            let read = history.operations.iter_mut().skip(60).find(answered).expect("a read");
            read.outcome = Outcome::Ok(Returned::Value(Some(1 + seed % 5)));
            let report = check_history(&history, &Options::default());
            if let (Method::Search, Verdict::Violated(evidence)) =
                (report.keys[0].method, &report.keys[0].verdict)
            {
                sizes.push(evidence.core.len());
            }
        }
        sizes.sort_unstable();
        assert!(sizes.len() > 10 && sizes[sizes.len() / 2] <= 6, "{sizes:?}");
    }
}
