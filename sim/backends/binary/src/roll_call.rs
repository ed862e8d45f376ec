//! Describes the questions by which a recovery check learns whether a member is a part of its cluster.

use crate::Query;
use firedrill_clients::{Request, SessionSettings};
use std::rc::Rc;

/// A question about one member.
///
/// A server may hide a command, or demand TLS. So a question without an answer shows a problem only if it had one before the first fault.
#[derive(Clone)]
pub struct Question {
    pub node: usize,
    pub way: QuestionRoute,
    /// The problem that a bad answer shows. It continues a sentence that begins with the member's name.
    pub flaw: String,
    /// Whether the lack of an answer is a problem even before the first fault.
    pub needs_answer: bool,
    pub read: Rc<dyn Fn(&str) -> Answer>,
    /// The exchange may follow others to the same port on one connection. A server that hangs in one of them would hang in all.
    pub shares_connection: bool,
    /// With this, the question only counts the entries of a list, and no answer to it is a problem.
    pub list: Option<List>,
    /// With this, the question only reads the settings of a primary, which are compared with those before the first fault.
    pub guarantees: Option<ReadGuarantees>,
}

/// Finds the guarantees in a reply.
pub type ReadGuarantees = Rc<dyn Fn(&str) -> Vec<Guarantee>>;

/// The value of a setting that protects writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guarantee {
    pub setting: String,
    pub value: String,
    /// A higher one protects more.
    pub strength: usize,
}

/// A list that each member keeps, and that should not grow from one recovery to the next.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct List {
    /// Its entries in words, such as "known sentinels".
    pub entries: String,
    /// The consequence of its growth, as a sentence without its full stop.
    pub means: String,
    /// Whether further entries cost the deployment nothing that a failover needs.
    pub is_harmless: bool,
}

/// How a question reaches its member.
#[derive(Clone)]
pub enum QuestionRoute {
    /// The member is asked on its own machine.
    Ask(Query),
    /// A new client carries out this request from the clients' machines.
    Connect(SessionSettings, Request),
}

/// The meaning of a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The reply says nothing about the member, as a refused login does. The text quotes it.
    Useless(String),
    /// The reply shows the problem in these words.
    Bad(String),
    /// The reply shows the problem if this number is lower than before the first fault.
    Counted(u64),
}

/// Sends an operator's words to one member in its own protocol, with its login.
#[derive(Clone)]
pub struct Console {
    pub node: usize,
    pub query: Rc<dyn Fn(&str) -> Query>,
    /// Returns the error in a reply.
    pub error_in: fn(&str) -> Option<&str>,
    /// The variables with the server's login. An operator's shell command gets those that it names.
    pub variables: Vec<(&'static str, String)>,
}

impl Console {
    pub fn new(
        node: usize,
        query: impl Fn(&str) -> Query + 'static,
        error_in: fn(&str) -> Option<&str>,
    ) -> Console {
        Console { node, query: Rc::new(query), error_in, variables: Vec::new() }
    }
}

impl Question {
    /// Returns the question whether a data node still has the user's own data.
    pub fn about_inventory(
        node: usize,
        client: SessionSettings,
        server: firedrill_clients::Address,
    ) -> Question {
        Question::new(
            node,
            QuestionRoute::Connect(client, Request::Inventory(server)),
            firedrill_checkers::record::Sentence::LacksOwnData.wording(),
            |_| Answer::Counted(0),
        )
    }

    pub fn new(
        node: usize,
        way: QuestionRoute,
        flaw: &str,
        read: impl Fn(&str) -> Answer + 'static,
    ) -> Question {
        Question {
            node,
            way,
            flaw: flaw.to_owned(),
            needs_answer: false,
            shares_connection: false,
            list: None,
            guarantees: None,
            read: Rc::new(read),
        }
    }
}
