//! Works through the steps of runbooks and restores. Such a fault ends with its last step, or with the first command that has failed.

use super::super::agenda::Alarm;
use super::Harness;
use crate::faults::{Fault, Step};
use crate::world::World;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::runbooks::Runbook;
use firedrill_protocols::contract::{Op, Outcome, RequestId};
use std::collections::VecDeque;
use std::time::Duration;

/// The request ids of runbooks lie between those of single commands and those of roll calls.
const REQUEST_BASE: u64 = 1 << 47;
const COMMAND_WITHIN: Duration = Duration::from_secs(900);
/// A command that fails is repeated after the first time, until the second has passed. Both are microseconds.
const REPEATS: [u64; 2] = [2_000_000, 60_000_000];

#[derive(Clone)]
pub(super) struct Progress {
    struck: usize,
    steps: VecDeque<Step>,
    /// The time at which the present step began.
    since: SimTime,
    pub(super) record: Runbook,
}

/// Begins a command. The node computes the time, because only it knows its clock.
fn with_restore_time(seconds_ago: u64) -> String {
    format!(
        "export RESTORE_TIME=\"$(date -u -d @$(($(date +%s) - {seconds_ago})) '+%Y-%m-%d %H:%M:%S+00')\"; "
    )
}

impl Harness<'_> {
    /// A command may move the declared data itself, or wait for a server that loads it.
    pub(super) fn time_for_data(&self) -> Duration {
        let system = Some(&self.scenario.system).filter(|it| it.runs_containers());
        let size = system.and_then(|it| it.topology()).unwrap_or_default().size;
        size.restore_time() + size.rebuild.unwrap_or_default().0
    }

    pub(super) fn begin_runbook(&mut self, struck: usize, steps: &[Step], world: &mut dyn World) {
        if steps.is_empty() {
            return;
        }
        let mut record = Runbook::default();
        record.began = world.now();
        if let Fault::Restore(restore) = &self.scenario.faults[self.struck[struck].fault] {
            record.cycle = Some(SimTime(restore.cycle.micros()));
            record.calculated = restore.calculated.map(|span| SimTime(span.micros()));
            record.point = restore.back.map(|span| SimTime(record.began.0.saturating_sub(span.micros())));
        }
        self.runbooks.push(Progress {
            struck,
            steps: steps.iter().cloned().collect(),
            since: world.now(),
            record,
        });
        self.continue_runbook(self.runbooks.len() - 1, world);
    }

    pub(super) fn continue_runbook(&mut self, at: usize, world: &mut dyn World) {
        let struck = self.runbooks[at].struck;
        while let Some(step) = self.runbooks[at].steps.front().cloned() {
            match step {
                Step::Run(node, words) | Step::RunWhileDown(node, words) => {
                    let ago = self.runbooks[at]
                        .record
                        .point
                        .map(|point| (world.now().0 - point.0).div_ceil(1_000_000));
                    let words = ago.map(with_restore_time).unwrap_or_default() + &words;
                    let op = Op::Command { node: self.view.address(node), words };
                    return world.request(
                        self.operator,
                        RequestId(REQUEST_BASE + at as u64),
                        op,
                        COMMAND_WITHIN + self.time_for_data(),
                    );
                }
                Step::Act(action) => world.act(self.struck[struck].id, &action),
                Step::Wait(span) => {
                    self.runbooks[at].steps.pop_front();
                    self.runbooks[at].since = SimTime(world.now().0 + span.micros());
                    return world.alarm(self.runbooks[at].since, Alarm::Runbook(at).tag());
                }
                _ => {}
            }
            self.runbooks[at].steps.pop_front();
        }
        self.runbooks[at].record.ended = Some(world.now());
        self.heal(struck, world);
    }

    /// Returns false if the request is not that of a runbook.
    pub(super) fn take_runbook_answer(
        &mut self,
        request: RequestId,
        outcome: &Outcome,
        world: &mut dyn World,
    ) -> bool {
        let Some(at) =
            request.0.checked_sub(REQUEST_BASE).map(|at| at as usize).filter(|at| *at < self.runbooks.len())
        else {
            return false;
        };
        let patience = REPEATS[1] + self.time_for_data().as_micros() as u64;
        let now = world.now();
        let refusal = self.refusal.take();
        let runbook = &mut self.runbooks[at];
        self.struck[runbook.struck].seen += 1;
        match (outcome, runbook.steps.front()) {
            (Outcome::Fail(_), Some(Step::Run(..))) if now.0 < runbook.since.0 + patience => {
                world.alarm(SimTime(now.0 + REPEATS[0]), Alarm::Runbook(at).tag());
                return true;
            }
            (
                Outcome::Fail(why) | Outcome::Unknown(why),
                Some(Step::Run(node, _) | Step::RunWhileDown(node, _)),
            ) => {
                let error = refusal
                    .as_deref()
                    .map_or(super::faults::refusal_of(*why), |it| it.trim_start_matches(Op::REFUSED));
                runbook.record.member = self.view.name(*node).to_owned();
                runbook.record.error = Some(error.trim().to_owned());
                // The data nodes still start, so that the run shows what is left.
                runbook.steps.retain(|step| matches!(step, Step::Act(_)));
            }
            _ => _ = runbook.steps.pop_front(),
        }
        runbook.since = now;
        self.continue_runbook(at, world);
        true
    }
}
