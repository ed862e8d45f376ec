//! Gives a history another order of its file operations. One thread is held before a call, while the other threads go on.
//!
//! Such a run crashes no member. It only records the calls that overtake the held one, and each new pair of calls becomes a class.

use super::Purpose;
use super::states::{Crash, Traits, matters, micros};
use super::trial::RESTART_CHECK_LASTS;
use crate::kinds::Kind;
use crate::plan::Plan;
use crate::plan::step::{PlanStep, span};
use crate::plan::untimed;
use firedrill_checkers::record::Records;
use firedrill_simulator::world::Syscall;
use firedrill_simulator::world::programs::DurableStep;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::rc::Rc;

/// A thread is held for this many milliseconds. That is long enough for several syncs, and too short for most failure detectors.
const HOLD_LASTS: u64 = 200;
/// Another writing thread is sought among this many later steps.
const SEARCHED_STEPS: usize = 200;

/// One call, in the terms of the fault `delay_threads`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct HeldCall {
    name: String,
    /// The microsecond of the run from which the calls of this name are counted, and the number of those that pass.
    from: u64,
    skip: usize,
}

/// Returns the steps of a node before which a thread is worth holding.
pub(super) fn calls_to_hold<'a>(
    steps: &[DurableStep],
    calls: &'a [Rc<str>],
    node: usize,
) -> Vec<(usize, Traits<&'a str>)> {
    let own = (0..steps.len()).filter(|at| steps[*at].node == node && can_be_overtaken(steps, *at));
    own.map(|at| (at, Traits { crash: Crash::Hold, call: &*calls[at], ..Traits::default() })).collect()
}

/// Whether another thread of the node changes another file soon after this step, and so might have come first.
fn can_be_overtaken(steps: &[DurableStep], at: usize) -> bool {
    let step = &steps[at];
    let later = steps[at + 1..].iter().take(SEARCHED_STEPS);
    let mut soon = later.take_while(|it| micros(it) < micros(step) + HOLD_LASTS * 1_000);
    changes_file(step)
        && soon
            .any(|it| it.node == step.node && it.tid != step.tid && it.path != step.path && changes_file(it))
}

fn changes_file(step: &DurableStep) -> bool {
    matters(step) && step.call != Syscall::Sync
}

impl HeldCall {
    /// Names the last of these steps.
    pub fn of(steps: &[DurableStep]) -> HeldCall {
        let (step, earlier) = steps.split_last().expect("a held call is a step");
        let in_slice = earlier.iter().rev().take_while(|it| it.slice_began >= step.slice_began);
        HeldCall {
            name: step.name.to_owned(),
            from: step.slice_began.as_micros() as u64,
            skip: in_slice.filter(|it| it.node == step.node && it.name == step.name).count(),
        }
    }

    /// Repeats a plan up to the millisecond `at`, in which `node` makes this call, and holds its thread there.
    pub fn plan(&self, earlier: &Plan, (node, at): (&str, u64), purpose: Purpose) -> Plan {
        let hold = json!({
            "on": node, "point": self.name, "from": format!("{}us", self.from), "skip": self.skip, "for": span(HOLD_LASTS),
        });
        let fault = untimed::delay_threads(node, json!({ "points": ["write"], "only": [hold] }));
        let step =
            PlanStep { at, lasts: 2 * HOLD_LASTS, source: Kind::DelayThreads.name(), ..PlanStep::new(fault) };
        let mut plan = Plan { lingers: RESTART_CHECK_LASTS, inherited: at, purpose, ..earlier.until(at) };
        plan.schedule.push(step);
        plan
    }
}

/// Whether a plan comes from [`HeldCall::plan`].
pub(super) fn only_holds(plan: &Plan) -> bool {
    matches!(plan.purpose, Purpose::Trial { .. })
        && plan.schedule.last().is_some_and(PlanStep::delays_threads)
}

/// Returns the states of a node while its thread was held, each with the index of the step after which the node is killed.
pub(super) fn overtaking_states<'a>(
    steps: &[DurableStep],
    calls: &'a [Rc<str>],
    node: usize,
    records: &Records,
) -> Vec<(usize, Traits<&'a str>)> {
    let mut holds = records.programs.iter().flat_map(|it| &it.holds);
    let Some((hold, began)) = holds.find_map(|it| Some((it, it.began?.0))) else { return Vec::new() };
    let own = steps.iter().enumerate().filter(|(_, it)| it.node == node && micros(it) >= began);
    let held = own.clone().find(|(_, it)| it.tid == hold.thread);
    let Some((held, _)) = held.filter(|(_, it)| usize::from(hold.node.0) == it.node) else {
        return Vec::new();
    };
    let state = |at: usize| {
        (
            at,
            Traits {
                crash: Crash::Overtaking,
                call: &*calls[at],
                neighbours: ["", &*calls[held]],
                ..Traits::default()
            },
        )
    };
    own.filter(|(at, it)| *at < held && changes_file(it)).map(|(at, _)| state(at)).collect()
}
