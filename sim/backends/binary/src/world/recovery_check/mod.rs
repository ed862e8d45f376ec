//! Carries out the world's part of a recovery check. `members` checks that all members run and are healthy. If they do, the servers get the
//! deployment's questions. The state before the first fault is the measure for both. If those find no problem either, a second round of questions
//! may read the `state` from which the judges derive damage.

mod exchanges;
mod growth;
mod inventory;
mod members;
mod repetition;
mod state;

use super::built_in::User;
use super::{BinaryWorld, Task};
use crate::roll_call::{Answer, Question, QuestionRoute};
use exchanges::{share_connection, share_reply};
use firedrill_checkers::record::NodeIndex;
use firedrill_checkers::record::roll_calls::Growth;
use firedrill_checkers::record::state::State;
use firedrill_simulator::world::{Data, Happening};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// A sentence without its full stop, and the node that it names.
type Problem = (Option<usize>, String);
/// The text of a reply or the reason for its failure, once it has come.
type Reply = Option<Result<String, String>>;

#[derive(Clone)]
pub(super) struct RecoveryCheck {
    questions: Rc<[Question]>,
    /// The highest count of each question that had an answer before the first fault.
    first_counts: BTreeMap<usize, u64>,
    members: members::Members,
    inventories: inventory::Inventories,
    lists: growth::Lists,
    state: state::Reader,
    open: Option<Open>,
    /// The number of questions so far. Each has its own ticket, so that a late answer is not taken for that of a later recovery check.
    tickets: u64,
    /// Whether no client program has been started since the last fault.
    has_old_client: bool,
}

#[derive(Clone)]
struct Open {
    number: u64,
    /// The node from whose machine new clients connect.
    client: usize,
    first_ticket: u64,
    round: Round,
    problems: Vec<Problem>,
    /// One entry for each question, or none if the members have problems already.
    replies: Vec<Reply>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    Health,
    State,
}

impl RecoveryCheck {
    pub(super) fn new(questions: Vec<Question>) -> RecoveryCheck {
        RecoveryCheck {
            inventories: inventory::Inventories::default(),
            state: state::Reader::default(),
            questions: questions.into(),
            first_counts: BTreeMap::new(),
            members: members::Members::default(),
            lists: growth::Lists::default(),
            open: None,
            tickets: 0,
            has_old_client: false,
        }
    }

    /// A fault has begun or ended.
    pub(super) fn see_fault(&mut self, now: u64) {
        self.has_old_client = true;
        self.members.forget_restarts(now);
        self.lists.await_recovery();
        self.state.see_fault();
    }

    fn round_of(&self, question: &Question) -> Round {
        let is_of_state = question.guarantees.is_some()
            || inventory::is_inventory(question) && !self.inventories.are_checked;
        if is_of_state { Round::State } else { Round::Health }
    }

    pub(super) fn state(&self) -> State {
        self.state.record.clone()
    }

    pub(super) fn grown(&self) -> Vec<Growth> {
        self.lists.grown()
    }

    pub(super) fn see_start(&mut self, node: usize, now: u64) {
        self.members.see_start(node, now);
    }

    pub(super) fn see_note_of_kubelet(&mut self, node: usize, text: &str) {
        self.members.see_note_of_kubelet(node, text);
    }

    /// Returns the words that follow a member's name if this answer shows a problem.
    fn judge(&mut self, at: usize, answer: Answer, is_before_faults: bool) -> Option<String> {
        let answer = if inventory::is_inventory(&self.questions[at]) {
            self.inventories.judge(at, answer)
        } else {
            answer
        };
        let problem = &self.questions[at].flaw;
        let first = self.first_counts.get(&at).copied();
        match answer {
            Answer::Bad(quote) => Some(format!("{problem} ({quote})")),
            Answer::Counted(count) if is_before_faults => {
                self.first_counts.insert(at, count.max(first.unwrap_or(0)));
                None
            }
            Answer::Counted(count) => first
                .filter(|first| count < *first)
                .map(|first| format!("{problem} ({count}, and {first} at the start)")),
            Answer::Useless(quote) => {
                first.or(self.questions[at].needs_answer.then_some(0)).map(|_| match self.questions[at].way {
                    QuestionRoute::Connect(..) => format!("{problem} ({quote})"),
                    QuestionRoute::Ask(_) if quote.is_empty() => "does not answer".to_owned(),
                    QuestionRoute::Ask(_) => format!("does not answer ({quote})"),
                })
            }
        }
    }
}

/// Whether a question counts a list, and needs a connection or a command for that alone.
fn is_costly_list(question: &Question, all: &[Question]) -> bool {
    question.list.is_some()
        && !question.shares_connection
        && all.iter().all(|other| other.list.is_some() || !share_reply(question, other))
}

impl BinaryWorld {
    pub(super) fn begin_recovery_check(&mut self, number: u64, client: usize) {
        self.shared.trace("roll call", client, &number);
        self.close_recovery_check();
        self.witness_servers();
        let problems = self.problems_of_members();
        self.ask_questions(number, client, Round::Health, problems);
    }

    fn ask_questions(&mut self, number: u64, client: usize, round: Round, problems: Vec<Problem>) {
        let questions = if problems.is_empty() { self.recovery.questions.clone() } else { Rc::from([]) };
        let first_ticket = self.recovery.tickets;
        self.recovery.tickets += questions.len() as u64;
        self.recovery.open = Some(Open {
            number,
            client,
            first_ticket,
            round,
            problems,
            replies: vec![None; questions.len()],
        });
        self.plan_after(
            if questions.is_empty() { Duration::ZERO } else { ANSWER_WITHIN },
            Task::EndRecoveryCheck(number),
        );
        let reads_all_lists = !questions.is_empty()
            && round == Round::Health
            && self.recovery.lists.take_turn(self.shared.linux.now(), !self.has_had_fault);
        for (at, question) in questions.iter().enumerate() {
            let is_skipped = self.recovery.round_of(question) != round
                || round == Round::State && !self.has_state_for(question)
                || !reads_all_lists && is_costly_list(question, &questions);
            let ticket = first_ticket + at as u64;
            let is_covered = |earlier| share_reply(earlier, question) || share_connection(earlier, question);
            let node = self.shared.counterpart(question.node);
            match question.way.clone() {
                _ if is_skipped || self.programs[&node].job.is_none() => {
                    self.take_recovery_answer(ticket, Err(String::new()))
                }
                _ if questions[..at].iter().any(is_covered) => {}
                _ if share_connection(question, question) => _ = self.ask_on_connection(ticket),
                QuestionRoute::Ask(query) => self.ask_in_recovery_check(node, query, ticket),
                QuestionRoute::Connect(settings, request) => {
                    self.request_in_recovery_check(client, settings, request, ticket)
                }
            }
        }
    }

    pub(super) fn take_recovery_answer(&mut self, ticket: u64, reply: Result<String, String>) {
        let Some(open) = self.recovery.open.as_mut().filter(|open| ticket >= open.first_ticket) else {
            return;
        };
        let at = (ticket - open.first_ticket) as usize;
        let asked = &self.recovery.questions[at];
        for (question, own) in self.recovery.questions.iter().zip(&mut open.replies) {
            if share_reply(asked, question) {
                *own = Some(reply.clone());
            }
        }
        open.replies[at] = Some(reply);
        if open.replies.iter().all(Option::is_some) {
            let number = open.number;
            self.end_recovery_check(number);
        }
    }

    fn close_recovery_check(&mut self) -> Option<Open> {
        let open = self.recovery.open.take()?;
        for ticket in open.first_ticket..self.recovery.tickets {
            self.stop_built_in(User::RecoveryCheck(ticket));
            self.stop_built_in(User::Questions(ticket));
        }
        Some(open)
    }

    pub(super) fn end_recovery_check(&mut self, number: u64) {
        let is_open = self.recovery.open.as_ref().is_some_and(|open| open.number == number);
        let Some(open) = is_open.then(|| self.close_recovery_check()).flatten() else { return };
        let problems = match open.round {
            Round::Health => self.problems_in_replies(open.problems, open.replies),
            Round::State => self.compare_guarantees(&open.replies),
        };
        if open.round == Round::Health && problems.is_empty() && self.begin_reading_state() {
            return self.ask_questions(number, open.client, Round::State, problems);
        }
        let known = |node: &usize| self.shared.is_in_layout(*node);
        let for_harness =
            |(node, what): Problem| (node.filter(known).map(|node| NodeIndex(node as u16)), what);
        let problems = problems.into_iter().map(for_harness).collect();
        let reads_copies = self.built_in.reads_copies;
        self.shared.happenings.push(Happening::RollCalled { number, flaws: problems, reads_copies });
    }

    /// Adds the problems that the replies about the members' health show.
    fn problems_in_replies(&mut self, mut problems: Vec<Problem>, replies: Vec<Reply>) -> Vec<Problem> {
        let mut lengths = Vec::new();
        for (at, reply) in replies.into_iter().enumerate() {
            if self.recovery.round_of(&self.recovery.questions[at]) != Round::Health {
                continue;
            }
            let Question { node, read, list, .. } = self.recovery.questions[at].clone();
            let node = self.shared.counterpart(node);
            if self.may_change_slots(node) && !self.shared.members[node].is_up {
                continue;
            }
            let answer = match reply.unwrap_or_else(|| Err("no reply in time".to_owned())) {
                Ok(reply) => read(&reply),
                Err(why) => Answer::Useless(why.trim().chars().take(200).collect()),
            };
            if let Some(list) = list {
                if let Answer::Counted(count) = answer {
                    lengths.push((list, (count, self.shared.members[node].name.clone())));
                }
                continue;
            }
            let what = self.recovery.judge(at, answer, !self.has_had_fault);
            let problem = what.map(|what| (Some(node), format!("{} {what}", self.shared.members[node].name)));
            problems.extend(problem.filter(|problem| !problems.contains(problem)));
        }
        self.recovery.lists.add(lengths, problems.is_empty(), !self.has_had_fault);
        problems
    }

    /// The start of a client program costs much CPU time, so it is repeated only once after each fault.
    pub(super) fn restart_client(&mut self, node: usize) {
        self.shared.trace("new client", node, &());
        if !self.programs.contains_key(&node) {
            self.models.stop(&mut self.shared, node);
            self.models.start(&mut self.shared, node);
        } else if std::mem::take(&mut self.recovery.has_old_client) || self.runs_built_in(node) {
            self.stop_program(node);
            self.start_program(node, Data::Kept);
        }
        self.handle_events();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Query;

    #[test]
    fn a_count_or_a_silence_is_a_problem_only_in_comparison_with_the_start() {
        let question =
            Question::new(0, QuestionRoute::Ask(Query::Log), "lacks peers", |_| Answer::Counted(0));
        let mut recovery = RecoveryCheck::new(vec![question.clone(), question]);
        let silence = || Answer::Useless(String::new());
        for count in [1, 2, 1] {
            assert_eq!(recovery.judge(0, Answer::Counted(count), true), None);
        }
        assert_eq!(recovery.judge(1, silence(), true), None);
        assert_eq!(recovery.judge(0, Answer::Counted(3), false), None);
        assert_eq!(
            recovery.judge(0, Answer::Counted(1), false).unwrap(),
            "lacks peers (1, and 2 at the start)"
        );
        assert_eq!(recovery.judge(0, silence(), false).unwrap(), "does not answer");
        assert_eq!(recovery.judge(1, silence(), false), None);
        assert_eq!(recovery.judge(1, Answer::Bad("alone".to_owned()), true).unwrap(), "lacks peers (alone)");
    }
}
