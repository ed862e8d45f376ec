//! Lets code play the person who rolls out a change, and who chooses each step from the answer to the last one.
//!
//! That code runs on a thread of its own, so it can be written as plain statements. It and the simulation never run at the same
//! time, which keeps the run deterministic.

use super::RunbookStep;
use crate::scenario::units::Span;
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use std::fmt;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

/// The output of a command, or the reason why it has failed.
pub type Answer = Result<String, String>;

/// The work of an operator. It begins anew in each run.
#[derive(Clone)]
pub struct Operator(Arc<dyn Fn(&mut Terminal) + Send + Sync>);

impl fmt::Debug for Operator {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Operator")
    }
}

impl PartialEq for Operator {
    fn eq(&self, other: &Operator) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Operator {
    pub fn new(work: impl Fn(&mut Terminal) + Send + Sync + 'static) -> Operator {
        Operator(Arc::new(work))
    }

    pub fn begin(&self) -> OperatorSession {
        let (send_reply, replies) = channel::<Reply>();
        let (send_step, steps) = channel();
        let work = self.0.clone();
        let thread = std::thread::spawn(move || {
            if let Ok(Reply { view, now, .. }) = replies.recv() {
                work(&mut Terminal { steps: send_step, replies, view, now });
            }
        });
        OperatorSession { replies: Some(send_reply), steps, thread: Some(thread) }
    }
}

/// The result of a step, and the state after it.
struct Reply {
    answer: Answer,
    view: View,
    now: SimTime,
}

/// The run has ended before the operator's work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunEnded;

/// The operator's access to a running deployment. Virtual time passes only within its methods.
pub struct Terminal {
    steps: Sender<RunbookStep>,
    replies: Receiver<Reply>,
    view: View,
    now: SimTime,
}

impl Terminal {
    /// Returns the state of the nodes after the last step.
    pub fn view(&self) -> &View {
        &self.view
    }

    pub fn now(&self) -> SimTime {
        self.now
    }

    /// Runs a shell command in a node's container.
    pub fn run(&mut self, node: NodeIndex, command: &str, within: Span) -> Result<Answer, RunEnded> {
        self.take(RunbookStep::Ask(node, command.to_owned(), within))
    }

    pub fn act(&mut self, action: Action) -> Result<(), RunEnded> {
        self.take(RunbookStep::Act(action)).map(drop)
    }

    pub fn wait(&mut self, time: Span) -> Result<(), RunEnded> {
        self.take(RunbookStep::Wait(time)).map(drop)
    }

    fn take(&mut self, step: RunbookStep) -> Result<Answer, RunEnded> {
        self.steps.send(step).map_err(|_| RunEnded)?;
        let Reply { answer, view, now } = self.replies.recv().map_err(|_| RunEnded)?;
        self.view = view;
        self.now = now;
        Ok(answer)
    }
}

/// The harness's side of an operator at work. Dropping it ends that work.
pub struct OperatorSession {
    replies: Option<Sender<Reply>>,
    steps: Receiver<RunbookStep>,
    thread: Option<JoinHandle<()>>,
}

impl OperatorSession {
    /// Reports the result of the last step, and returns the next one. Returns `None` when the work is done.
    pub fn next_step(&self, answer: Answer, view: &View, now: SimTime) -> Option<RunbookStep> {
        self.replies.as_ref()?.send(Reply { answer, view: view.clone(), now }).ok()?;
        self.steps.recv().ok()
    }
}

impl Drop for OperatorSession {
    fn drop(&mut self) {
        self.replies = None;
        if let Some(Err(panic)) = self.thread.take().map(JoinHandle::join)
            && !std::thread::panicking()
        {
            std::panic::resume_unwind(panic);
        }
    }
}
