//! Defines the results of the transactions of a run.

use crate::transactions::Level;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// With fewer concurrent operations or transactions than this, the absence of anomalies shows nothing.
pub const CONCURRENT_MIN: u64 = 10;

/// The figures and the anomalies of the transactions in all bursts of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Transactions {
    pub committed: u64,
    pub aborted: u64,
    pub unknown: u64,
    /// The judged transactions that began while another one used one of their keys, if one of the two appends to that key.
    pub concurrent: u64,
    /// The settings of the sessions, such as `isolation: repeatable read`.
    pub settings: BTreeMap<String, String>,
    /// The strongest model that held on the way of the writes. It is `None` if too few transactions were concurrent, and no anomaly
    /// has ruled a model out.
    pub held: Option<Level>,
    /// The reason why `held` is `None`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why_untested: Option<String>,
    /// The stronger of the model that the server promises and the one that the user demands.
    pub promise: Option<Promise>,
    /// The commits that were acknowledged, and that the final state lacks after a fault.
    pub lost: u64,
    /// The lists whose final state could not be read after a fault. Their transactions are not judged.
    pub unread_lists: u64,
    /// It is `None` if the clients read only where they write.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replicas: Option<ReplicaReads>,
    /// One example of each kind of anomaly and each place. Those that break a promise come first, and then the gravest.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<Anomaly>,
}

/// A model that must hold.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Promise {
    pub model: Level,
    /// The documentation that makes the promise. It is `None` for a demand of the user.
    pub source: Option<String>,
}

impl Promise {
    pub fn new(model: Level, source: Option<String>) -> Promise {
        Promise { model, source }
    }
}

/// The reads from replicas or through a read port.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplicaReads {
    pub reads: u64,
    /// The reads that lack a surviving commit which was acknowledged before they began.
    pub stale: u64,
    /// The longest time from the acknowledgement of such a commit to the beginning of the read.
    pub staleness_ms_max: Option<f64>,
    /// The reads of a list to which their own client had committed an append, and those of them that lack it.
    pub after_own_write: u64,
    pub without_own_write: u64,
    /// The strongest model that held with these reads. It is `None` without any read.
    pub held: Option<Level>,
    /// The model that the user demands of them.
    pub demand: Option<Level>,
}

/// The kinds of anomalies, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A read has an element that no client appended, or has one twice.
    CorruptRead,
    /// Two reads of a list contradict each other, although no fault has taken either away.
    IncompatibleOrder,
    /// Only a part of a transaction has survived, or it misses its own write.
    BrokenAtomicity,
    /// An acknowledged commit is missing at the end.
    LostCommit,
    /// Two clients have held a lock at once, and one has overwritten the other's update.
    TwoHolders,
    /// G0.
    WriteCycle,
    /// G1a.
    AbortedRead,
    /// G1b.
    IntermediateRead,
    /// G1c.
    CircularFlow,
    /// P4: two transactions have read the same version of a list, and both have appended to it.
    LostUpdate,
    /// A transaction has seen two versions of a list.
    NonRepeatableRead,
    /// G-single.
    ReadSkew,
    /// G-nonadjacent.
    LongFork,
    /// G2-item.
    WriteSkew,
    /// A client's own order is broken, as by a read that lacks that client's earlier commit.
    SessionOrder,
    /// Real time is broken, as by a read that lacks an earlier commit of another client.
    StaleRead,
}

impl Kind {
    /// Returns the name in the field's words.
    pub fn name(self) -> &'static str {
        match self {
            Kind::CorruptRead => "corrupt read",
            Kind::IncompatibleOrder => "incompatible order",
            Kind::BrokenAtomicity => "broken atomicity",
            Kind::LostCommit => "lost commit",
            Kind::TwoHolders => "two holders of a lock",
            Kind::WriteCycle => "write cycle (G0)",
            Kind::AbortedRead => "aborted read (G1a)",
            Kind::IntermediateRead => "intermediate read (G1b)",
            Kind::CircularFlow => "circular information flow (G1c)",
            Kind::LostUpdate => "lost update (P4)",
            Kind::NonRepeatableRead => "non-repeatable read",
            Kind::ReadSkew => "read skew (G-single)",
            Kind::LongFork => "long fork (G-nonadjacent)",
            Kind::WriteSkew => "write skew (G2-item)",
            Kind::SessionOrder => "broken session order",
            Kind::StaleRead => "stale read",
        }
    }

    /// Returns the strongest model that allows it. Lost commits and locks are no matter of isolation, so they rule out none.
    pub fn leaves(self) -> Level {
        match self {
            Kind::CorruptRead | Kind::IncompatibleOrder | Kind::WriteCycle => Level::None,
            Kind::BrokenAtomicity | Kind::AbortedRead | Kind::IntermediateRead | Kind::CircularFlow => {
                Level::ReadUncommitted
            }
            Kind::LostUpdate | Kind::NonRepeatableRead | Kind::ReadSkew | Kind::LongFork => {
                Level::ReadCommitted
            }
            Kind::WriteSkew => Level::SnapshotIsolation,
            Kind::SessionOrder => Level::Serializable,
            Kind::StaleRead => Level::SessionSerializable,
            Kind::LostCommit | Kind::TwoHolders => Level::StrictSerializable,
        }
    }
}

/// The smallest example of one kind of anomaly.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Anomaly {
    pub kind: Kind,
    /// The number of cases that were found. For cycles, it is a lower bound.
    pub count: u64,
    /// Whether it needs a read from a replica.
    pub on_replica: bool,
    /// Whether the promise or the demand forbids it.
    pub breaks_promise: bool,
    /// A sentence without its full stop.
    pub summary: String,
    /// If all have a `next`, they form a cycle, and the last one points to the first.
    pub transactions: Vec<Participant>,
}

/// A transaction of an example.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Participant {
    pub process: u32,
    pub server: Option<String>,
    pub invoked_ms: f64,
    pub completed_ms: Option<f64>,
    pub statements: Vec<Statement>,
    /// Its part in the anomaly, as words that follow its name, such as `read t3 without the 17 that the next one appended`.
    pub part: String,
    /// The reason why it must come before the next transaction.
    pub next: Option<Dependency>,
}

/// A statement in the database's own language.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Statement {
    pub text: String,
    /// The list that it has read, such as `[.. 12 17]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<String>,
    /// Whether the anomaly rests on this statement.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub matters: bool,
}

/// The reasons for which one transaction must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dependency {
    /// The next one has appended after its append.
    WriteWrite,
    /// The next one has read its append.
    WriteRead,
    /// It has read a list without the append of the next one.
    ReadWrite,
    /// Its client began the next one later.
    Session,
    /// It had completed before the next one began.
    RealTime,
}
