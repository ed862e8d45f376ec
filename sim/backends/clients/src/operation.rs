//! Defines what a client can be asked, and what it replies.

use crate::http::script::{Outcome, Session, Visitor};
use crate::transaction::{Abilities, Transaction};
use crate::{Address, Topic};

#[derive(Clone, Debug)]
pub enum Request {
    /// Carries out the operation on the server that the client finds.
    Perform(Operation),
    /// Reads from this server's own copy, whatever its role.
    ReadAt(Address, Operation),
    /// Logs in at this server, and asks for its role.
    Role(Address),
    /// Sends these bytes over a new connection, and reads until the function accepts the reply or the connection ends. The reply is
    /// a value.
    Exchange(Address, Vec<u8>, fn(&[u8]) -> bool),
    /// Counts the user's own data in this server's copy.
    Inventory(Address),
    /// Sends this statement to the server, and lists the rows of its answer.
    Query(Address, String),
    /// Sends this statement to the server, and fails if that refuses it.
    Execute(Address, String),
    /// Sends the requests of a check, with this text as its `value`.
    Visit(Box<Visitor>, String),
    /// Works like `Exchange`, but keeps the connection for the next poll if the function has accepted the reply. If the connection
    /// breaks, the reply is the part that has arrived.
    Poll(Address, Vec<u8>, fn(&[u8]) -> bool),
    /// Asks this server one question of the search for the primary, on a session that it keeps. The reply is `Directions`, or
    /// `Done` if the searching client must log in itself.
    Scout(Address, Topic),
    /// Creates the table of the transactions on the primary, and asks for the settings with these names. The reply is `Prepared`,
    /// and has no styles if the protocol has none.
    Prepare(Vec<String>),
    /// Carries out the transaction once. A failure with the cause `Conflict` leaves the client ready for the next one.
    Transact(Box<Transaction>),
}

#[derive(Clone, Debug)]
pub struct Operation {
    pub key: String,
    pub action: Action,
}

/// Values are not empty, and hold no comma.
#[derive(Clone, Debug)]
pub enum Action {
    Append(String),
    ReadList,
    Write(String),
    Read,
    Cas { expected: Option<String>, value: String },
    Remove,
}

impl Action {
    /// The name that the manual uses.
    pub fn name(&self) -> &'static str {
        match self {
            Action::Append(_) => "append",
            Action::ReadList => "read_list",
            Action::Write(_) => "write",
            Action::Read => "read",
            Action::Cas { .. } => "cas",
            Action::Remove => "remove",
        }
    }

    pub(crate) fn is_write(&self) -> bool {
        !matches!(self, Action::Read | Action::ReadList)
    }

    /// The reply to a read that has found these values, which are none if the key does not exist.
    pub(crate) fn found(&self, values: Vec<String>) -> Reply {
        match self {
            Action::ReadList => Reply::List(values),
            _ => Reply::Value(values.into_iter().next()),
        }
    }

    /// The reply to a write that the server has accepted. Only a compare-and-set can have changed nothing.
    pub(crate) fn written(&self, has_changed: bool) -> Reply {
        match self {
            Action::Cas { .. } if !has_changed => Reply::Mismatch,
            _ => Reply::Done,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Done,
    /// A compare-and-set has found another value than it expected.
    Mismatch,
    Value(Option<String>),
    List(Vec<String>),
    /// The server's role, and its term if the protocol has terms.
    Role(Role, Option<u64>),
    /// The server is the first of a group whose members all take writes, and has just heard from that group.
    FirstOfGroup,
    /// The number of entries in each part of the data, such as `the table shop.orders`, and the checksum of each table.
    Inventory(std::collections::BTreeMap<String, u64>, std::collections::BTreeMap<String, String>),
    /// The outcome of a check, and the session for its next attempt.
    Visited(Outcome, Box<Session>),
    /// The server takes no writes. It names this primary, or none.
    Directions(Option<Address>),
    Prepared(Box<Abilities>),
    /// The transaction has committed on this server, and its reads have found these lists.
    Committed(Address, Vec<Vec<String>>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Primary,
    /// A primary that accepts no writes at the moment.
    ReadOnlyPrimary,
    Replica,
    /// A server that serves no data, for example because it has no quorum or is still loading.
    Candidate,
    /// A member that holds no data, but decides on failovers.
    Arbiter,
    /// A member that holds no data, and passes requests on.
    Relay,
}

impl Role {
    /// The roles of the members that hold data.
    pub const ALL: [Role; 4] = [Role::Primary, Role::ReadOnlyPrimary, Role::Replica, Role::Candidate];

    /// The event of a description that means the same.
    pub fn name(self) -> &'static str {
        match self {
            Role::Primary => "primary",
            Role::ReadOnlyPrimary => "refuses_writes",
            Role::Replica => "replica",
            Role::Candidate => "candidate",
            Role::Arbiter => "arbiter",
            Role::Relay => "relay",
        }
    }
}
