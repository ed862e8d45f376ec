//! Checks a key-value store that numbers its states, such as etcd as its robustness tests record it. Every
//! response carries the revision of the whole store, so the order of all writes is known. Strict
//! serializability over all keys can then be checked by replaying the writes in order of revision:
//!
//! 1. No two writes have the same revision.
//! 2. No response at a revision arrived before the write that created this revision, or any earlier one,
//!    began.
//! 3. Every response matches the state that the writes up to its revision produce (`replay`).
//!
//! If no acknowledged write created a revision, a write with an unknown outcome did, and a search with a
//! budget looks for that write. An earlier pass allows arbitrary writes at these revisions. A history that
//! fails even then needs no search.
//!
//! For example, `put k a -> revision 2` followed by `get k -> a at 2` is valid. A later
//! `get k -> nothing at 1` is a violation.

mod leases;
mod replay;
mod revisions;
mod words;

use super::Origin;
use super::report::{Anomaly, Class, CycleStep, Level, Report, Statistics};
use crate::linear::Overall;
use replay::{OrderSearch, Replay};
use revisions::Revisions;
use std::collections::BTreeSet;

/// A history of a store.
#[derive(Clone, Debug, Default)]
pub struct Store {
    /// In order of invocation.
    pub operations: Vec<Operation>,
    /// Operations that say nothing of the store's state: compaction, defragmentation, reads of unknown outcome.
    pub ignored: u64,
    /// Whether these are the operations of all clients. If not, a revision may have been made by somebody else.
    pub complete: bool,
}

/// One request of one client.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The client.
    pub process: i64,
    /// Position of the invocation among all events.
    pub invoked: u32,
    /// Position of the completion, or [`super::OPEN`].
    pub completed: u32,
    /// What was asked.
    pub request: Request,
    /// What was answered; `None`: it is unknown whether it happened.
    pub answer: Option<Answer>,
    /// Where it stands in its source.
    pub origin: Origin,
}

/// What is asked of the store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Request {
    /// If all comparisons hold, the one list of steps, else the other, all at once. A single read or write is one step
    /// without comparisons.
    Transaction {
        /// What must hold.
        comparisons: Vec<Comparison>,
        /// Done if it does.
        then: Vec<RequestOp>,
        /// Done if it does not.
        otherwise: Vec<RequestOp>,
    },
    /// Get a lease whose number is not known.
    LeaseGrant,
    /// Get the lease with this number.
    LeaseGrantOf {
        /// Which.
        lease: i64,
    },
    /// End a lease: deletes the keys that are attached to it.
    LeaseRevoke {
        /// Which.
        lease: i64,
    },
}

/// Which keys are read.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Range {
    /// The key, or the first one.
    pub start: String,
    /// Behind the last one; empty: only `start`.
    pub end: String,
    /// At most so many; 0: all.
    pub limit: i64,
    /// Of this revision; 0: the latest.
    pub revision: i64,
    /// Without values.
    pub keys_only: bool,
}

/// A comparison of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Comparison {
    /// Of this key.
    pub key: String,
    /// The revision of its last write; 0: it is not there.
    pub revision: i64,
    /// If positive: how often it was written since it came to be, in place of the revision.
    pub version: i64,
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestOp {
    /// Read keys.
    Range(Range),
    /// Set a key.
    Put {
        /// Which.
        key: String,
        /// To what.
        value: String,
        /// The lease it is attached to; 0: none.
        lease: i64,
    },
    /// Take a key away.
    Delete {
        /// Which.
        key: String,
    },
}

/// What was answered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Answer {
    /// The store's revision after it.
    pub revision: i64,
    /// Of a transaction: whether the comparisons did not hold.
    pub failure: bool,
    /// What each range or step found; empty if only the revision is known.
    pub found: Vec<Found>,
}

/// What a step found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The keys that were there.
    pub entries: Vec<Entry>,
    /// How many there are without a limit.
    pub count: i64,
    /// How many were taken away.
    pub deleted: i64,
}

/// A key that was there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The key.
    pub key: String,
    /// Its value.
    pub value: String,
    /// The revision of its last write.
    pub revision: i64,
}

/// Whether one order of all operations explains every answer.
pub fn check(store: &Store) -> Report {
    let revisions = Revisions::new(store);
    let (found, note) = match revisions.out_of_order() {
        Some(anomaly) => (Conclusion::Violated(anomaly), None),
        None => explained(store, &revisions),
    };
    let verdict = match found {
        Conclusion::Holds => Overall::Holds,
        Conclusion::Violated(_) => Overall::Violated,
        Conclusion::Unknown => Overall::Unknown,
    };
    let anomalies = match found {
        Conclusion::Violated(anomaly) => vec![anomaly],
        Conclusion::Holds | Conclusion::Unknown => Vec::new(),
    };
    let level = match anomalies.first() {
        Some(anomaly) => Some(anomaly.class.leaves()),
        None => (verdict == Overall::Holds).then_some(Level::StrictSerializable),
    };
    Report { verdict, level, anomalies, notes: note.into_iter().collect(), statistics: store.statistics() }
}

/// A verdict with what proves it.
enum Conclusion {
    Holds,
    Violated(Anomaly),
    Unknown,
}

/// Replays the writes; with what to say where that gives no verdict.
fn explained(store: &Store, revisions: &Revisions<'_>) -> (Conclusion, Option<String>) {
    let mut replay = Replay::new(store, revisions);
    if let Some(anomaly) = replay.with_strangers() {
        return (Conclusion::Violated(anomaly), None);
    }
    let missing = replay.missing();
    if missing == 0 {
        return (Conclusion::Holds, None);
    }
    let unknown = revisions.unknown.len();
    let unexplained = match replay.search() {
        OrderSearch::Explained => return (Conclusion::Holds, None),
        OrderSearch::Exhausted { steps } => {
            let note = format!(
                "no verdict in {steps} steps: {unknown} writes of unknown outcome allow too many orders"
            );
            return (Conclusion::Unknown, Some(note));
        }
        OrderSearch::Nothing(anomaly) => anomaly,
    };
    if store.complete {
        return (Conclusion::Violated(unexplained), None);
    }
    let note = format!(
        "{missing} revisions were made by no operation in this history that succeeded, and the {unknown} writes of \
         unknown outcome do not explain them. Check the whole folder of the report, with the files of all clients."
    );
    (Conclusion::Unknown, Some(note))
}

impl Store {
    fn statistics(&self) -> Statistics {
        let committed = self.operations.iter().filter(|o| o.answer.is_some()).count() as u64;
        let keys: BTreeSet<&str> = self.operations.iter().flat_map(Operation::keys).collect();
        Statistics {
            transactions: self.operations.len() as u64,
            committed,
            aborted: 0,
            unknown: self.operations.len() as u64 - committed,
            keys: keys.len() as u64,
            search_steps: 0,
        }
    }

    fn part(&self, i: usize, part: String) -> CycleStep {
        CycleStep { transaction: self.operations[i].describe(), part }
    }
}

fn anomaly(class: Class, summary: &str, steps: Vec<CycleStep>) -> Anomaly {
    Anomaly { class, name: class.name(), summary: summary.to_owned(), steps, circle: false }
}

impl Range {
    fn holds(&self, key: &str) -> bool {
        if self.end.is_empty() {
            key == self.start
        } else {
            self.start.as_str() <= key && key < self.end.as_str()
        }
    }
}

impl Operation {
    /// The steps that were taken, as far as the answer shows.
    fn done(&self) -> &[RequestOp] {
        let failure = self.answer.as_ref().is_some_and(|answer| answer.failure);
        match &self.request {
            Request::Transaction { otherwise, .. } if failure => otherwise,
            Request::Transaction { then, .. } => then,
            Request::LeaseGrant | Request::LeaseGrantOf { .. } | Request::LeaseRevoke { .. } => &[],
        }
    }

    /// The steps of both branches.
    fn steps(&self) -> impl Iterator<Item = &RequestOp> {
        let (then, otherwise) = match &self.request {
            Request::Transaction { then, otherwise, .. } => (then.as_slice(), otherwise.as_slice()),
            Request::LeaseGrant | Request::LeaseGrantOf { .. } | Request::LeaseRevoke { .. } => {
                (&[][..], &[][..])
            }
        };
        then.iter().chain(otherwise)
    }

    /// Keys that it sets or deletes if it happens.
    fn keys(&self) -> impl Iterator<Item = &str> {
        self.steps().filter_map(|step| match step {
            RequestOp::Put { key, .. } | RequestOp::Delete { key } => Some(key.as_str()),
            RequestOp::Range(_) => None,
        })
    }

    /// Whether its answer shows that it made a revision.
    fn writes(&self) -> bool {
        let found = self.answer.iter().flat_map(|answer| &answer.found);
        self.done().iter().any(|step| matches!(step, RequestOp::Put { .. }))
            || found.into_iter().any(|f| f.deleted > 0)
    }

    /// Whether it changes something if it happens.
    fn may_write(&self) -> bool {
        matches!(self.request, Request::LeaseRevoke { .. }) || self.keys().next().is_some()
    }

    /// Whether it may have made the revision it was answered at although the answer does not show it: the end of a lease
    /// tells no keys, and of some transactions only the revision is known.
    fn may_have_written(&self) -> bool {
        let tells = self.answer.as_ref().is_some_and(|answer| !answer.found.is_empty());
        !self.writes() && self.may_write() && !tells
    }
}
