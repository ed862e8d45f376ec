//! Proves from a short stretch of a history that the whole history has no linearization.
//!
//! The operations before the stretch left some state, and each operation that was open at its start had
//! either taken effect or not. If no combination of a state and these choices gets through the stretch, the
//! whole history has no linearization. This check finds fewer violations than a full search, but its cost
//! does not grow with the length of the earlier history.

use super::breadth::{self, Mode};
use super::machine::Machine;
use super::{Answer, Found, Problem, Transition, classes};

/// Events that the first stretch has before the operation that is to be refuted begins.
const FIRST: u32 = 8;

/// Tries to prove that no order gets past the operation `furthest` of the lane, with ever longer stretches that end with
/// it. `Exhausted` if that fails: there may be an order.
pub(super) fn refute(problem: &Problem, machine: &mut impl Machine, budget: u64, furthest: usize) -> Answer {
    let mut answer = Answer { found: Found::Exhausted { furthest }, steps: 0 };
    let Some(stuck) = problem.origin.iter().position(|&o| o as usize == furthest) else { return answer };
    let mut before = FIRST;
    while answer.steps < budget && before < problem.inv[stuck] {
        let ends = (problem.inv[stuck] - before, problem.ret[stuck]);
        let Some(tried) = search(problem, machine, budget - answer.steps, ends) else { break };
        answer.steps += tried.steps;
        if matches!(tried.found, Found::Nothing { .. }) {
            answer.found = tried.found;
            break;
        }
        before *= 2;
    }
    answer
}

/// For a history without an order: the latest position such that what happens from there on has none either, whatever was
/// there before. `None` if that is not found.
pub(in super::super) fn latest_start(
    problem: &Problem,
    machine: &mut impl Machine,
    budget: u64,
) -> Option<u32> {
    let last = (0..problem.steps.len()).max_by_key(|&i| problem.ret[i])?;
    let mut is_impossible = |from| {
        let answer = search(problem, machine, budget, (from, problem.ret[last]));
        answer.is_some_and(|answer| matches!(answer.found, Found::Nothing { .. }))
    };
    let mut possible = problem.inv[last];
    let mut impossible = possible.checked_sub(1)?;
    while impossible > 0 && !is_impossible(impossible) {
        possible = impossible;
        impossible = (2 * impossible).saturating_sub(problem.inv[last]);
    }
    while impossible > 0 && possible - impossible > 1 {
        let middle = impossible.midpoint(possible);
        *(if is_impossible(middle) { &mut impossible } else { &mut possible }) = middle;
    }
    (impossible > 0).then_some(impossible)
}

/// Searches for an order of what happens between these positions alone; `None` if the search does not apply.
fn search(
    problem: &Problem,
    machine: &mut impl Machine,
    budget: u64,
    (from, to): (u32, u32),
) -> Option<Answer> {
    let part = stretch(problem, machine, from, to);
    let named = part.steps.iter().copied().chain(part.classes.iter().map(|class| class.step));
    let starts = machine.starts(&mut named.into_iter())?;
    let applies = breadth::applies(&part, Mode::Full);
    applies.then(|| breadth::search_from(&part, machine, budget, Mode::Full, &starts))
}

/// What happens between these positions, the first and the last included. What was open at the beginning is optional.
fn stretch(problem: &Problem, machine: &impl Machine, from: u32, to: u32) -> Problem {
    let mut part = Problem { events: to - from + 1, ..Problem::default() };
    let mut unknown: Vec<(Transition, u32, u32)> = Vec::new();
    let since = |position: u32| (position + 1).saturating_sub(from);
    for i in 0..problem.inv.partition_point(|&inv| inv <= to) {
        let step = problem.steps[i];
        let inv = problem.inv[i];
        let ret = problem.ret[i];
        let cannot_count = machine.observes(step) && (inv < from || ret > to);
        if ret < from || cannot_count {
            continue;
        }
        if ret > to {
            unknown.push((step, since(inv), problem.origin[i]));
            continue;
        }
        part.optional += usize::from(inv < from);
        part.steps.push(step);
        part.inv.push(since(inv));
        part.ret.push(since(ret));
        part.origin.push(problem.origin[i]);
    }
    for class in &problem.classes {
        // Between two known operations a second one that does the same changes nothing.
        let enough = class.inv.iter().zip(&class.origin).take(part.steps.len() + 1);
        unknown.extend(enough.filter(|e| *e.0 <= to).map(|(&inv, &origin)| (class.step, since(inv), origin)));
    }
    part.classes = classes(unknown);
    part
}

#[cfg(test)]
mod tests {
    use super::super::machine::Register;
    use super::{Found, Problem, search};
    use crate::generated::proof::{self, Flavour};
    use crate::generated::rng::Rng;

    /// Every stretch of small histories, so that many begin and end in the middle of operations.
    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn no_stretch_refutes_a_history_that_has_an_order() {
        let mut rng = Rng::new(41);
        let mut orders = 0;
        let mut refuted = 0;
        for _ in 0..3_000 {
            let history = proof::draw(&mut rng, Flavour::Repeated);
            let holds = proof::naive(&history);
            let columns = proof::to_columns(&history, Flavour::Repeated);
            let problem = Problem::new(&columns.lane(0), &Register);
            let ends =
                (1..=problem.events).flat_map(|from| (from..=problem.events).map(move |to| (from, to)));
            let found = |ends| search(&problem, &mut Register, 100_000, ends).map(|answer| answer.found);
            let refutes =
                ends.map(found).filter(|found| matches!(found, Some(Found::Nothing { .. }))).count();
            assert!(!holds || refutes == 0, "{history:#?}");
            orders += usize::from(holds);
            refuted += usize::from(refutes > 0);
        }
        assert!(orders > 300 && refuted > 300, "{orders} {refuted}");
    }
}
