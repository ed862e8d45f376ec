//! Defines what the harness asks of the clients that send transactions, and what they answer.

use firedrill_checkers::record::transactions::{Abilities, Place, Step, Style};
use firedrill_checkers::record::{NodeIndex, Value};
use std::time::Duration;

/// A client for transactions. It shares the machine and the settings of a client of the workload, but no connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct TransactionClient {
    pub number: u16,
    pub node: NodeIndex,
}

/// A client gets its next request only after it has answered, except for `Close`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum TransactionRequest {
    /// The client prepares the server, and asks for the settings with these names.
    Prepare(Vec<String>),
    Run {
        style: Style,
        place: Place,
        steps: Vec<Step>,
        stalls: bool,
        /// The client waits for this time before the step with this index.
        pause: Option<(usize, Duration)>,
        rolls_back: bool,
    },
    /// The client closes its connections, and never answers its open request.
    Close,
}

impl TransactionRequest {
    /// Returns the time after which the client gives up.
    pub fn timeout(&self) -> Duration {
        match self {
            // Consul may keep a session for twice its least TTL of 10 s.
            TransactionRequest::Run { stalls: true, .. } => Duration::from_secs(40),
            TransactionRequest::Prepare(_) => Duration::from_secs(5),
            TransactionRequest::Run { .. } | TransactionRequest::Close => Duration::from_secs(2),
        }
    }
}

#[derive(Clone, Debug)]
pub enum TransactionAnswer {
    Prepared(Abilities),
    /// The reads have found these lists, in their order.
    Committed {
        server: String,
        lists: Vec<Vec<Value>>,
    },
    /// Another transaction has won, and this one has had no effect.
    Conflict,
    Failed {
        may_have_written: bool,
        reason: String,
    },
}
