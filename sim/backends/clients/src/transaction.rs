//! Defines the transactions on lists, with which clients contend for a few keys.

use crate::Address;
use std::collections::BTreeMap;
use std::time::Duration;

/// The way in which a transaction is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Style {
    /// The database's own transaction carries out any steps.
    Transaction,
    /// The steps are a read and an append of one key. The write happens only if the list is unchanged.
    CompareAndSet,
    /// The steps are a read and an append of one key, under a lock that expires.
    Lock,
    /// The only step is a read.
    Read,
}

#[derive(Clone, Debug)]
pub struct Transaction {
    pub style: Style,
    pub steps: Vec<Step>,
    pub target: Target,
    /// The holder of a lock waits between its read and its write until the lock has certainly expired.
    pub stalls: bool,
    /// The client waits for this time before the step with this index, as an application does that works between two statements.
    pub pause: Option<(usize, Duration)>,
    /// The client ends the database's own transaction with a rollback, which it reports as a conflict.
    pub rolls_back: bool,
}

pub(crate) const ROLLED_BACK: &str = "the client has rolled the transaction back";

impl Transaction {
    pub(crate) fn pause_before(&self, step: usize) -> Option<Duration> {
        self.pause.filter(|(before, _)| *before == step).map(|(_, time)| time)
    }

    pub(crate) fn is_write(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Append { .. }))
    }
}

/// Keys and values consist of letters and digits. A key that was never written is an empty list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    Read { key: String },
    Append { key: String, value: String },
}

impl Step {
    pub fn key(&self) -> &str {
        let (Step::Read { key } | Step::Append { key, .. }) = self;
        key
    }
}

/// The server of a transaction. Only the first kind gets appends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The client finds the server as it does for a write.
    Primary,
    /// This data node answers from its own copy.
    Copy(Address),
    /// This address, such as the read port of a proxy, takes the usual login.
    Endpoint(Address),
}

/// The ways in which a client can use its server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Abilities {
    /// The settings of the session, with names and values in small letters.
    pub settings: BTreeMap<String, String>,
    /// The styles that the protocol has, each with its statements.
    pub statements: BTreeMap<Style, Statements>,
    /// Whether a replica can read several lists in one transaction.
    pub has_transactions_on_replicas: bool,
}

/// The statements of a style in the database's own language. `{key}` and `{value}` stand for those of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Statements {
    pub begin: Vec<String>,
    pub read: String,
    pub append: String,
    pub commit: Vec<String>,
}

/// The choices of the user's application that the transactions follow. MongoDB has its own in the options of the database.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Choices {
    /// Without it, SQL transactions have the default of their session.
    pub isolation: Option<Isolation>,
    /// The holder of a lock writes without making sure that it still holds the lock.
    pub has_unfenced_locks: bool,
    pub reads_from: ReadsFrom,
    /// Without it, PostgreSQL's sessions have the setting of the server.
    pub synchronous_commit: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    ReadUncommitted,
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

impl Isolation {
    pub const ALL: [Isolation; 4] = [
        Isolation::ReadUncommitted,
        Isolation::ReadCommitted,
        Isolation::RepeatableRead,
        Isolation::Serializable,
    ];

    /// Returns its name in SQL.
    pub fn name(self) -> &'static str {
        match self {
            Isolation::ReadUncommitted => "read uncommitted",
            Isolation::ReadCommitted => "read committed",
            Isolation::RepeatableRead => "repeatable read",
            Isolation::Serializable => "serializable",
        }
    }
}

/// The places from which the application reads, beside the one to which it writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ReadsFrom {
    #[default]
    Primary,
    /// The application reads from the data nodes that are replicas at that moment.
    Replicas,
    Endpoints(Vec<Address>),
}
