//! Works through the steps of runbooks and restores. Such a fault ends with its last step, or with the first command that has failed.

use super::commands::describe_failure;
use super::{Harness, request_ids};
use crate::run::alarms::Alarm;
use crate::run::time::{Moment, moment};
use crate::scenario::faults::{Answer, Fault, OperatorSession, RunbookStep};
use firedrill_checkers::record::runbooks::Runbook;
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_contract::{Op, Outcome, RequestId};
use firedrill_simulator::view::View;
use firedrill_simulator::world::World;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

const COMMAND_TIMEOUT: Duration = Duration::from_secs(900);
/// A command that fails is repeated, because its server may still be starting.
const RETRY_EVERY: Duration = Duration::from_secs(2);
const RETRY_FOR: Duration = Duration::from_secs(60);

/// A runbook that has begun.
#[derive(Clone)]
pub(super) struct ActiveRunbook {
    injection: usize,
    /// The remaining steps. The first is the present one.
    steps: VecDeque<RunbookStep>,
    step_began: SimTime,
    /// The operator who chooses the next step when none remains, and the answer that is still to be reported.
    session: Option<Rc<OperatorSession>>,
    answer: Option<Answer>,
    pub(super) record: Runbook,
}

/// Returns the beginning of a shell command that sets `RESTORE_TIME`. The node computes the time, because only it knows its clock.
fn export_restore_time(ago: Duration) -> String {
    let seconds_ago = ago.as_micros().div_ceil(Duration::from_secs(1).as_micros());
    format!(
        "export RESTORE_TIME=\"$(date -u -d @$(($(date +%s) - {seconds_ago})) '+%Y-%m-%d %H:%M:%S+00')\"; "
    )
}

fn answer_of(outcome: &Outcome, refusal: Option<&str>) -> Answer {
    match outcome {
        Outcome::Fail(failure) | Outcome::Unknown(failure) => {
            let error = refusal.map_or(describe_failure(*failure), |it| it.trim_start_matches(Op::REFUSED));
            Err(error.trim().to_owned())
        }
        Outcome::Text(text) => Ok(text.clone()),
        _ => Ok(String::new()),
    }
}

impl ActiveRunbook {
    fn present_step(&mut self, view: &View, now: SimTime) -> Option<RunbookStep> {
        if self.steps.is_empty()
            && let Some(session) = &self.session
        {
            let answer = self.answer.take().unwrap_or(Ok(String::new()));
            self.steps.extend(session.next_step(answer, view, now));
        }
        self.steps.front().cloned()
    }
}

impl Harness<'_> {
    /// Returns the extra time that a command gets with `--data-size`. It may move that data itself, or wait for a server that loads it.
    pub(super) fn time_for_data(&self) -> Duration {
        self.scenario.system.container_set().map_or(Duration::ZERO, |containers| containers.time_for_data())
    }

    /// Begins the steps of an injection, if it has any.
    pub(super) fn begin_runbook(&mut self, injection: usize, steps: &[RunbookStep], world: &mut dyn World) {
        if steps.is_empty() {
            return;
        }
        let mut record = Runbook { began: world.now(), ..Runbook::default() };
        if let Fault::Restore(restore) = &self.scenario.faults[self.injections[injection].fault] {
            record.cycle = Some(moment(restore.cycle));
            record.calculated = restore.calculated.map(moment);
            record.point = restore.back.map(|back| record.began.earlier_by(back.0));
        }
        let steps = steps.iter().cloned().collect();
        self.runbooks.push(ActiveRunbook {
            injection,
            steps,
            step_began: world.now(),
            session: None,
            answer: None,
            record,
        });
        self.continue_runbook(self.runbooks.len() - 1, world);
    }

    /// Carries out steps until one must wait for an answer or an alarm. After the last step, the fault heals.
    pub(super) fn continue_runbook(&mut self, index: usize, world: &mut dyn World) {
        let injection = self.runbooks[index].injection;
        while let Some(step) = self.runbooks[index].present_step(&self.view, world.now()) {
            match step {
                // A command stays the present step until it is answered, so that it can be repeated.
                RunbookStep::Run(node, words) | RunbookStep::RunWhileDown(node, words) => {
                    return self.send_runbook_command(index, node, words, COMMAND_TIMEOUT, world);
                }
                RunbookStep::Ask(node, words, within) => {
                    return self.send_runbook_command(index, node, words, within.0, world);
                }
                RunbookStep::Wait(pause) => {
                    let runbook = &mut self.runbooks[index];
                    runbook.steps.pop_front();
                    runbook.step_began = world.now().later_by(pause.0);
                    Alarm::Runbook(index).set(runbook.step_began, world);
                    return;
                }
                RunbookStep::Act(action) => world.act(self.injections[injection].id, &action),
                RunbookStep::Consult(operator) => {
                    self.runbooks[index].session = Some(Rc::new(operator.begin()))
                }
            }
            self.runbooks[index].steps.pop_front();
        }
        self.runbooks[index].record.ended = Some(world.now());
        self.heal(injection, world);
    }

    fn send_runbook_command(
        &self,
        index: usize,
        node: NodeIndex,
        mut words: String,
        within: Duration,
        world: &mut dyn World,
    ) {
        if let Some(restore_point) = self.runbooks[index].record.point {
            words.insert_str(0, &export_restore_time(world.now().time_since(restore_point)));
        }
        let op = Op::Command { node: self.view.address(node), words };
        let request = RequestId(request_ids::RUNBOOKS + index as u64);
        world.request(self.operator, request, op, within + self.time_for_data());
    }

    /// Returns the index of the runbook that has sent this request, if one has.
    pub(super) fn runbook_of(&self, request: RequestId) -> Option<usize> {
        let index = request.0.checked_sub(request_ids::RUNBOOKS)? as usize;
        (index < self.runbooks.len()).then_some(index)
    }

    /// Continues after a command that has succeeded, repeats one that may still succeed, or else gives up all further commands.
    pub(super) fn on_runbook_answer(&mut self, index: usize, outcome: &Outcome, world: &mut dyn World) {
        let now = world.now();
        let may_retry = now < self.runbooks[index].step_began.later_by(RETRY_FOR + self.time_for_data());
        let refusal = self.last_refusal.take();
        let runbook = &mut self.runbooks[index];
        self.injections[runbook.injection].commands_executed += 1;
        match (outcome, runbook.steps.front()) {
            (_, Some(RunbookStep::Ask(..))) => {
                runbook.answer = Some(answer_of(outcome, refusal.as_deref()));
                runbook.steps.pop_front();
            }
            (Outcome::Fail(_), Some(RunbookStep::Run(..))) if may_retry => {
                Alarm::Runbook(index).set(now.later_by(RETRY_EVERY), world);
                return;
            }
            (
                Outcome::Fail(_) | Outcome::Unknown(_),
                Some(RunbookStep::Run(node, _) | RunbookStep::RunWhileDown(node, _)),
            ) => {
                runbook.record.member = self.view.name(*node).to_owned();
                runbook.record.error = answer_of(outcome, refusal.as_deref()).err();
                // The data nodes still start, so that the run shows what is left.
                runbook.steps.retain(|step| matches!(step, RunbookStep::Act(_)));
            }
            _ => {
                runbook.steps.pop_front();
            }
        }
        runbook.step_began = now;
        self.continue_runbook(index, world);
    }
}
