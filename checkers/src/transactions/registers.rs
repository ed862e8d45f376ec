//! Checks transactions that write and read single values in several registers. Reads do not show the order of
//! writes, so a search with a budget looks for one. The initial value of a register is unknown, and is taken
//! from the first read that precedes any write to it.

use super::report::{Anomaly, Class, CycleStep, Level, Report, Statistics};
use super::{History, MicroOp};
use crate::linear::columns::{NIL, Token};
use crate::linear::model::{Call, Model, check as search};
use crate::linear::{Ending, Options, Overall};
use std::collections::BTreeMap;

struct Registers {
    count: usize,
}

impl Model for Registers {
    /// What each holds, if that is known.
    type State = Vec<Option<Token>>;
    type Operation = Vec<Access>;

    fn initial(&self) -> Self::State {
        vec![None; self.count]
    }

    fn step(&self, state: &Self::State, accesses: &Vec<Access>) -> Option<Self::State> {
        let mut after = state.clone();
        for access in accesses {
            let held = &mut after[access.key as usize];
            match (access.writes, *held) {
                (false, Some(held)) if held != access.value => return None,
                _ => *held = Some(access.value),
            }
        }
        Some(after)
    }
}

/// A write or read of one register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Access {
    key: u32,
    value: Token,
    writes: bool,
}

/// Judges a history of writes and reads of registers.
pub fn check(history: &History, options: &Options) -> Report {
    if let Some(anomaly) = unwritten(history) {
        return Report {
            verdict: Overall::Violated,
            level: None,
            anomalies: vec![anomaly],
            notes: Vec::new(),
            statistics: super::lists::statistics(history),
        };
    }
    let mut calls = Vec::new();
    let mut rows = Vec::new();
    for (t, transaction) in history.transactions.iter().enumerate() {
        let access = |step: &MicroOp| match step {
            MicroOp::Write { key, value } => Some(Access { key: *key, value: *value, writes: true }),
            MicroOp::Value { key, value } => Some(Access { key: *key, value: *value, writes: false }),
            MicroOp::Append { .. } | MicroOp::List { .. } | MicroOp::Unread { .. } => None,
        };
        let known = transaction.ending == Ending::Ok;
        let operation: Vec<Access> =
            transaction.steps.iter().filter_map(access).filter(|a| known || a.writes).collect();
        if transaction.ending == Ending::Failed || operation.is_empty() {
            continue;
        }
        let completed = known.then_some(u64::from(transaction.completed));
        calls.push(Call { operation, invoked: u64::from(transaction.invoked), completed });
        rows.push(t);
    }
    let found = search(&Registers { count: history.keys.len() }, &calls, None, options);
    let stuck_at = if found.verdict == Overall::Violated { found.stuck } else { None };
    let stuck = stuck_at.map(|at| Anomaly {
        class: Class::NoOrder,
        name: Class::NoOrder.name(),
        summary: "a search found that no order of the transactions explains all reads".into(),
        steps: vec![CycleStep {
            transaction: history.describe(rows[at]),
            part: "no order of the transactions gets past this one".into(),
        }],
        circle: false,
    });
    let furthest = found.stuck.map(|at| history.describe(rows[at]));
    let undecided = super::report::undecided(found.steps, furthest.as_ref());
    Report {
        verdict: found.verdict,
        level: (found.verdict == Overall::Holds).then_some(Level::StrictSerializable),
        anomalies: stuck.into_iter().collect(),
        notes: (found.verdict == Overall::Unknown).then_some(undecided).into_iter().collect(),
        statistics: Statistics { search_steps: found.steps, ..super::lists::statistics(history) },
    }
}

/// A read of a value that no transaction wrote and that was not there at first. The search would only say that no order
/// explains it.
fn unwritten(history: &History) -> Option<Anomaly> {
    let mut written = BTreeMap::new();
    let mut first_write: Vec<Option<usize>> = vec![None; history.keys.len()];
    for (t, transaction) in history.transactions.iter().enumerate() {
        for step in &transaction.steps {
            let MicroOp::Write { key, value } = step else { continue };
            *written.entry((*key, *value)).or_insert(false) |= transaction.ending != Ending::Failed;
            let first = &mut first_write[*key as usize];
            let earlier = first.is_none_or(|f| transaction.completed < history.transactions[f].completed);
            if transaction.ending == Ending::Ok && earlier {
                *first = Some(t);
            }
        }
    }
    let mut start: Vec<Option<(usize, Token)>> = vec![None; history.keys.len()];
    for (t, transaction) in history.transactions.iter().enumerate() {
        if transaction.ending != Ending::Ok {
            continue;
        }
        for step in &transaction.steps {
            let MicroOp::Value { key, value } = step else { continue };
            let writes = written.get(&(*key, *value)).copied();
            if writes == Some(true) {
                continue;
            }
            let name = &history.keys[*key as usize].name;
            let shown = history.value(*value);
            let before = first_write[*key as usize]
                .filter(|&w| *value != NIL && history.transactions[w].completed < transaction.invoked);
            if let Some(writer) = before {
                let (class, why) = match writes {
                    Some(_) => (Class::AbortedRead, "its write certainly failed"),
                    None => (Class::Phantom, "no transaction wrote it"),
                };
                let summary = format!("{shown} was read from {name}, and {why}");
                let parts = [(writer, "replaced what was there at first"), (t, "read it after that")];
                return Some(anomaly(history, class, summary, parts));
            }
            match start[*key as usize] {
                Some((other, seen)) if seen != *value => {
                    let seen = history.value(seen);
                    let summary =
                        format!("{seen} and {shown} were read from {name}, and no transaction wrote either");
                    let parts =
                        [(other, "read one"), (t, "read the other; only one can have been there at first")];
                    return Some(anomaly(history, Class::Phantom, summary, parts));
                }
                Some(_) => {}
                None => start[*key as usize] = Some((t, *value)),
            }
        }
    }
    None
}

fn anomaly(history: &History, class: Class, summary: String, parts: [(usize, &str); 2]) -> Anomaly {
    let step = |(t, part): (usize, &str)| CycleStep { transaction: history.describe(t), part: part.into() };
    Anomaly { class, name: class.name(), summary, steps: parts.map(step).into(), circle: false }
}
