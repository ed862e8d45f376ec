//! Sends the commands of faults through the operator's client, and decides from each answer whether it had an effect.

use super::{Harness, request_ids};
use crate::scenario::faults::{Command, Fault};
use firedrill_checkers::record::{NodeIndex, Sentence};
use firedrill_contract::{Failure, Observation, Op, Outcome, RequestId};
use firedrill_simulator::world::World;

/// The distance between the request ids of one injection's commands. It exceeds the number of injections in any run.
const REQUEST_IDS_APART: u64 = 1 << 20;

/// Explains why an operator's command was not executed, for servers that gave no reason.
pub(super) fn describe_failure(failure: Failure) -> &'static str {
    match failure {
        Failure::Timeout => Sentence::NoAnswer.wording(),
        Failure::Unreachable | Failure::NoRoute => Sentence::Unreachable.wording(),
        Failure::Disconnected => Sentence::Disconnected.wording(),
        Failure::NotPrimary => "refused: the node is not the primary",
        Failure::Unsafe => "refused: too few replicas, or no lease or quorum",
        Failure::Unavailable => "refused: the node is not in service",
        Failure::Limited => "refused: a limit was reached, or an earlier command is not finished",
        Failure::Rejected | Failure::Other => {
            "refused: this node does not know such a command, or it would change nothing"
        }
    }
}

impl Harness<'_> {
    /// `number` counts the commands of this injection.
    pub(super) fn send_command(
        &mut self,
        injection: usize,
        number: usize,
        target: NodeIndex,
        words: String,
        world: &mut dyn World,
    ) {
        let request = request_ids::COMMANDS + number as u64 * REQUEST_IDS_APART + injection as u64;
        self.open_commands.insert(request, injection);
        let op = Op::Command { node: self.view.address(target), words };
        world.request(self.operator, RequestId(request), op, Command::PATIENCE + self.time_for_data());
    }

    /// Remembers why a server refused a command. The operator's client reports the reason just before it completes the
    /// command.
    pub(super) fn remember_refusal(&mut self, node: NodeIndex, fact: &Observation) {
        if node == self.operator
            && let Observation::Note(note) = fact
            && note.starts_with(Op::REFUSED)
        {
            self.last_refusal = Some(note.clone());
        }
    }

    /// Returns the server's own words for a command that has just failed, or else a description of the failure.
    pub(super) fn take_refusal(&mut self, failure: Failure) -> String {
        self.last_refusal.take().unwrap_or_else(|| describe_failure(failure).to_owned())
    }

    /// Counts a command as an effect of its fault, or records why it had none.
    pub(super) fn on_command_answer(&mut self, index: usize, outcome: &Outcome) {
        let injection = &mut self.injections[index];
        let ends_hang =
            matches!(self.scenario.faults[injection.fault], Fault::Hang(_)) && injection.healed.is_some();
        // The signal to continue proves no effect, because a program that has started during the hang would accept it too.
        if ends_hang {
            // Without an answer, the program may still be stopped, which is not the deployment's fault.
            if matches!(outcome, Outcome::Unknown(_)) {
                injection.commands_executed = 0;
                injection.why_without_effect =
                    Some("the command that ends the hang got no answer".to_owned());
            }
            self.last_refusal = None;
            return;
        }
        match self.why_command_had_no_effect(index, outcome) {
            Some(why) => self.injections[index].why_without_effect = Some(why),
            None => self.injections[index].commands_executed += 1,
        }
    }

    /// Returns why an operator's command counts as without effect: it failed, got no answer, or matched nothing.
    /// Returns `None` if it succeeded, was expected to get no answer, or has triggered a later fault.
    fn why_command_had_no_effect(&mut self, injection: usize, outcome: &Outcome) -> Option<String> {
        // A command may get no answer because one of its own steps has set off the fault that kills its server.
        if self.has_triggered_later_fault(injection) {
            return None;
        }
        let command = match &self.scenario.faults[self.injections[injection].fault] {
            Fault::Command(command) => Some(command),
            _ => None,
        };
        let system = &self.scenario.system;
        match outcome {
            // Some commands, such as one that shuts the server down, are expected to get no answer.
            Outcome::Unknown(failure)
                if command.is_some_and(|command| system.command_explains(&command.words, *failure)) =>
            {
                None
            }
            Outcome::Fail(failure) | Outcome::Unknown(failure) => Some(self.take_refusal(*failure)),
            Outcome::Text(answer)
                if command.is_some_and(|command| system.command_matched_nothing(&command.words, answer)) =>
            {
                Some("it matched nothing: the server answered 0".to_owned())
            }
            _ => None,
        }
    }

    /// Whether a target of this injection has caused the event that a later fault waited for.
    fn has_triggered_later_fault(&self, index: usize) -> bool {
        let injection = &self.injections[index];
        self.injections[index + 1..]
            .iter()
            .any(|later| self.triggers.cause_of(later.fault).is_some_and(|node| injection.has_target(node)))
    }
}
