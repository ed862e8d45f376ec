//! Finds the commits that a fault has taken away, and leaves out of the check of isolation each transaction that such a loss has touched.
//!
//! The others have read only elements of the final state. So they belong to the history that has survived, even if a former primary
//! has answered them.

use super::keys::{Fate, Key, Run, acknowledged, appends, reads};
use crate::measure::transactions::Kind;
use crate::record::transactions::{Ending, Transaction, key_name};
use crate::record::{Instant, Value};
use crate::transactions::lists::{Example, Findings, Part, Role};
use std::collections::BTreeMap;

/// An append to a list whose final state is known.
#[derive(Clone, Copy)]
struct Append {
    step: usize,
    key: u32,
    value: Value,
    /// The transaction and the step that have read that state.
    reader: u32,
    read: usize,
}

/// Returns the role of each transaction, and the positions of the lost commits.
pub(super) fn check(run: &Run<'_>, findings: &mut Findings<Kind>) -> (Vec<Role>, Vec<usize>) {
    let seen = first_sightings(run);
    let mut roles = Vec::with_capacity(run.all.len());
    let mut lost_commits = Vec::new();
    for (at, transaction) in (0..).zip(run.all) {
        let final_append = |(step, key, value): (usize, u32, Value)| match run.keys[&key].fate {
            Fate::Final(reader, read) => Some(Append { step, key, value, reader, read }),
            _ => None,
        };
        let (kept, missing): (Vec<_>, Vec<_>) = appends(transaction)
            .filter_map(final_append)
            .partition(|it| run.keys[&it.key].positions.contains_key(&it.value));
        // A transaction can commit between two final reads, so only those that began after its commit prove anything.
        let proves = |append: &&Append, committed: Option<Instant>| {
            committed.is_some_and(|it| it < run.transaction(append.reader).invoked)
        };
        if let Some(lost) = missing.iter().find(|it| proves(it, acknowledged(transaction))) {
            findings.offer(Kind::LostCommit, run.size(&[at, lost.reader]), || lost_commit(at, lost));
            lost_commits.push(at as usize);
        }
        let committed = acknowledged(transaction).or(seen.get(&at).copied());
        for lost in missing.iter().filter(|it| proves(it, committed)) {
            // Two servers that still disagree at the end can each have all or nothing of the transaction.
            let server = |append: &Append| &run.transaction(append.reader).server;
            if let Some(kept) = kept.iter().find(|it| server(it) == server(lost)) {
                findings.offer(Kind::BrokenAtomicity, run.size(&[at, lost.reader]), || {
                    partial_commit(at, kept, lost)
                });
                break;
            }
        }
        roles.push(if missing.is_empty() && has_only_seen_survivors(run, transaction) {
            Role::Judged
        } else {
            Role::LeftOut
        });
    }
    (roles, lost_commits)
}

/// Returns when a read first showed an element of each transaction with an unknown outcome. That transaction had committed by then.
fn first_sightings(run: &Run<'_>) -> BTreeMap<u32, Instant> {
    let mut unknown: BTreeMap<u32, Vec<(usize, Value, u32)>> = BTreeMap::new();
    for (at, transaction) in (0..).zip(run.all).filter(|(_, it)| it.ending == Ending::Unknown) {
        for (_, key, value) in appends(transaction) {
            if let (Fate::Final(..), Some(position)) =
                (run.keys[&key].fate, run.keys[&key].positions.get(&value))
            {
                unknown.entry(key).or_default().push((*position, value, at));
            }
        }
    }
    let mut seen = BTreeMap::new();
    for (_, transaction, completed) in run.committed() {
        for (_, key, found) in reads(transaction) {
            let Some(elements) = unknown.get_mut(&key) else { continue };
            for (.., writer) in
                elements.extract_if(.., |(position, value, _)| found.get(*position) == Some(value))
            {
                let first = seen.entry(writer).or_insert(completed);
                *first = completed.min(*first);
            }
        }
    }
    seen
}

fn has_only_seen_survivors(run: &Run<'_>, transaction: &Transaction) -> bool {
    let moment = acknowledged(transaction).unwrap_or(transaction.invoked);
    // No fault explains an element that was aborted or never appended, so its reader stays.
    let is_lost = |key: &Key<'_>, value: &Value| {
        let may_have_committed = key
            .appends
            .get(value)
            .is_some_and(|(writer, _)| run.transaction(*writer).ending != Ending::Aborted);
        may_have_committed && !key.positions.contains_key(value)
    };
    transaction.steps.iter().all(|step| run.is_known(&run.keys[&step.key()], moment))
        && reads(transaction).all(|(_, key, found)| {
            let key = &run.keys[&key];
            key.fate == Fate::Undisturbed || !key.split(found).1.iter().any(|value| is_lost(key, value))
        })
}

fn final_read(append: &Append, has_it: bool) -> Part {
    let with = if has_it { "with" } else { "without" };
    Part::new(
        append.reader,
        &[append.read],
        format!("read {} at the end, {with} {}", key_name(append.key), append.value),
    )
}

fn lost_commit(writer: u32, lost: &Append) -> Example {
    let name = key_name(lost.key);
    let part =
        Part::new(writer, &[lost.step], format!("appended {} to {name}, and was acknowledged", lost.value));
    Example {
        summary: format!(
            "the commit that appended {} to {name} was acknowledged, and is missing at the end",
            lost.value
        ),
        parts: vec![part, final_read(lost, false)],
    }
}

fn partial_commit(writer: u32, kept: &Append, lost: &Append) -> Example {
    let [one, other] = [kept, lost].map(|it| format!("{} to {}", it.value, key_name(it.key)));
    let mut parts = vec![
        Part::new(writer, &[kept.step, lost.step], format!("appended {one} and {other}")),
        final_read(lost, false),
    ];
    if kept.reader == lost.reader {
        parts[1].steps.push(kept.read);
    } else {
        parts.push(final_read(kept, true));
    }
    Example {
        summary: format!("the append of {one} has survived, but not that of {other} by the same transaction"),
        parts,
    }
}
