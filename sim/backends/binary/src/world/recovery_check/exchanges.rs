//! Spares the servers needless connections. Equal exchanges of a recovery check share their reply, and those that allow it share one
//! connection. Each check connects anew, so that it notices a server that refuses new logins.

use crate::Query;
use crate::roll_call::{Question, QuestionRoute};
use crate::world::BinaryWorld;
use firedrill_clients::tls::Tls;
use firedrill_clients::{Address, Failure, Reply, Request};

/// The parts of a question that sends bytes to a port of its member.
struct Exchange<'a> {
    node: usize,
    port: u16,
    tls: Option<&'a Tls>,
    request: &'a [u8],
    is_complete: fn(&[u8]) -> bool,
}

impl Exchange<'_> {
    fn of(question: &Question) -> Option<Exchange<'_>> {
        let (port, tls, request, is_complete) = match &question.way {
            QuestionRoute::Ask(Query::Exchange { port, request, is_complete }) => {
                (port, None, request, is_complete)
            }
            QuestionRoute::Ask(Query::Secured { port, request, is_complete, tls }) => {
                (port, Some(tls), request, is_complete)
            }
            _ => return None,
        };
        Some(Exchange { node: question.node, port: *port, tls, request, is_complete: *is_complete })
    }

    fn has_target_of(&self, other: &Exchange<'_>) -> bool {
        (self.node, self.port, self.tls.is_some()) == (other.node, other.port, other.tls.is_some())
    }
}

pub(super) fn share_reply(one: &Question, other: &Question) -> bool {
    let exchanges = Exchange::of(one).zip(Exchange::of(other));
    one.shares_connection == other.shares_connection
        && exchanges.is_some_and(|(one, other)| one.has_target_of(&other) && one.request == other.request)
}

pub(super) fn share_connection(one: &Question, other: &Question) -> bool {
    let exchanges = Exchange::of(one).zip(Exchange::of(other));
    one.shares_connection
        && other.shares_connection
        && exchanges.is_some_and(|(one, other)| one.has_target_of(&other))
}

impl BinaryWorld {
    /// Returns the ticket of the first unanswered question on the connection that began with the ticket `first`.
    fn next_on_connection(&self, first: u64) -> Option<(u64, &Question)> {
        let open = self.recovery.open.as_ref()?;
        let questions = &self.recovery.questions;
        let first = questions.get(first.checked_sub(open.first_ticket)? as usize)?;
        let is_next = |at: &usize| open.replies[*at].is_none() && share_connection(first, &questions[*at]);
        (0..open.replies.len()).find(is_next).map(|at| (open.first_ticket + at as u64, &questions[at]))
    }

    /// Sends the next question of a connection, and returns false if none is left.
    pub(super) fn ask_on_connection(&mut self, first: u64) -> bool {
        let next = self.next_on_connection(first).and_then(|(_, question)| Exchange::of(question));
        let Some(Exchange { node, port, tls, request, is_complete }) = next else { return false };
        let node = self.shared.counterpart(node);
        let server = Address { host: self.shared.present_ip(node).to_string(), port };
        let request = Request::Poll(server, request.to_vec(), is_complete);
        let tls = tls.cloned();
        self.poll_in_recovery_check(node, tls, request, first);
        true
    }

    /// Takes the reply to the current question of a connection, and returns whether another question follows it.
    pub(in crate::world) fn take_reply_on_connection(
        &mut self,
        first: u64,
        answer: Result<Reply, Failure>,
    ) -> bool {
        let Some((ticket, _)) = self.next_on_connection(first) else { return false };
        let reply = if let Ok(Reply::Value(Some(text))) = answer { Ok(text) } else { Err(String::new()) };
        self.take_recovery_answer(ticket, reply);
        self.ask_on_connection(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::roll_call::Answer;

    #[test]
    fn only_exchanges_with_one_port_of_one_member_share_anything() {
        let question = |node, port, request: &str, shares_connection| {
            let query = Query::Exchange { port, request: request.into(), is_complete: |_| true };
            let question = Question::new(node, QuestionRoute::Ask(query), "", |_| Answer::Counted(0));
            Question { shares_connection, ..question }
        };
        let first = question(0, 1, "a", true);
        let shared = |other: Question| (share_reply(&first, &other), share_connection(&first, &other));
        assert_eq!(shared(question(0, 1, "a", true)), (true, true));
        assert_eq!(shared(question(0, 1, "b", false)), (false, false));
        assert_eq!(shared(question(0, 1, "b", true)), (false, true));
        assert_eq!(shared(question(0, 2, "a", true)), (false, false));
        assert_eq!(shared(question(1, 1, "a", true)), (false, false));
    }
}
