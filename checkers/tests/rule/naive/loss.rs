//! Computes the losses.

use super::long_faults::{self, SECOND};
use super::roles::{self, NEVER, Reign};
use super::{Run, acknowledged_writes, end_of, first_fault, shard_of, shards};
use firedrill_checkers::record::{Operation, Records, SimTime};
use std::collections::BTreeMap;

pub struct Loss {
    pub length: u64,
    pub is_lower_bound: bool,
    pub ends_with_fault: bool,
}

/// Writes with the same name belong to one loss.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Name {
    Term(usize),
    Scattered,
    FirstFault(SimTime),
}

pub fn all(run: &Run) -> Vec<Loss> {
    let records = run.records;
    let mut losses = Vec::new();
    for shard in shards(records) {
        let writes = acknowledged_writes(records, shard);
        let terms = roles::reigns(records, shard);
        let lost = Vec::from_iter((0..writes.len()).filter(|position| run.is_lost(writes[*position])));
        let is_scattered = |term: usize| {
            let mut own = lost.iter().map(|position| writes[*position]);
            let oldest = own.find(|write| term_of(records, &terms, write) == Some(term));
            oldest.is_some_and(|oldest| is_outlived(run, &writes, &terms, term, oldest))
        };
        let scattered = Vec::from_iter((0..terms.len()).map(is_scattered));

        let mut named: BTreeMap<Name, Vec<usize>> = BTreeMap::new();
        for position in lost.iter().copied() {
            let name = match term_of(records, &terms, writes[position]) {
                Some(term) if terms[term].until != NEVER && scattered[term] => Name::Scattered,
                Some(term) if terms[term].until != NEVER => Name::Term(term),
                _ => Name::FirstFault(first_fault_of_loss(records, end_of(records, writes[position]).at)),
            };
            named.entry(name).or_default().push(position);
        }
        // Losses that follow the same surviving write are one. Each has the position of its last write.
        let mut joined: BTreeMap<Option<usize>, usize> = BTreeMap::new();
        for positions in named.values() {
            let first = end_of(records, writes[positions[0]]).at;
            let is_older_survivor =
                |write: &&Operation| run.survives(write) && end_of(records, write).at < first;
            let last = joined.entry(writes.iter().rposition(is_older_survivor)).or_default();
            *last = positions[positions.len() - 1].max(*last);
        }
        for (survivor, last) in joined {
            let begin = match survivor {
                Some(position) => end_of(records, writes[position]).at,
                None => {
                    let mut all = records.history.operations.iter();
                    let first_write = all.find(|it| it.is_write() && shard_of(records, it.key) == shard);
                    first_write.expect("a write was lost").invoked.at
                }
            };
            let last = end_of(records, writes[last]).at;
            let end = last.max(first_fault_of_loss(records, last));
            let is_last_fault = |healed: &SimTime| {
                records.journal.faults.iter().all(|fault| fault.began.at <= *healed || fault.began.at > end)
            };
            losses.push(Loss {
                length: end.0 - begin.0,
                is_lower_bound: survivor.is_none(),
                ends_with_fault: long_faults::ends(run, begin, end).iter().any(is_last_fault),
            });
        }
    }
    losses
}

/// Returns the position of the term to which a lost write belongs.
fn term_of(records: &Records, terms: &[Reign], write: &Operation) -> Option<usize> {
    let at = end_of(records, write).at;
    let mut candidates =
        Vec::from_iter((0..terms.len()).filter(|term| Some(terms[*term].node) == write.answered_by));
    if candidates.is_empty() {
        candidates = Vec::from_iter(0..terms.len());
    }
    candidates.into_iter().min_by_key(|term| {
        let Reign { from, until, .. } = terms[*term];
        let distance = if at < from.at { from.at.0 - at.0 } else { at.0.saturating_sub(until.at.0) };
        (distance, until.at)
    })
}

/// Whether a write that is known to be of the same term survives, although it was sent over a second after this one was acknowledged.
fn is_outlived(run: &Run, writes: &[&Operation], terms: &[Reign], term: usize, lost: &Operation) -> bool {
    writes.iter().any(|write| {
        let at = end_of(run.records, write).at;
        let is_in_term = terms[term].from.at <= at && at <= terms[term].until.at;
        let is_of_other = |other: usize| {
            other != term && terms[other].from.at.0 <= at.0 + SECOND && at <= terms[other].until.at
        };
        let is_own = match write.answered_by {
            Some(node) => node == terms[term].node,
            None => !(0..terms.len()).any(is_of_other),
        };
        run.survives(write)
            && is_in_term
            && is_own
            && write.invoked.at.0 > end_of(run.records, lost).at.0 + SECOND
    })
}

/// The first fault of the loss to which a write belongs if it was acknowledged at this time.
fn first_fault_of_loss(records: &Records, acknowledged: SimTime) -> SimTime {
    let mut first = first_fault(records);
    let Some(roll_calls) = &records.roll_calls else { return first };
    for (_, recovery) in &roll_calls.spells {
        let Some(recovery) = *recovery else { continue };
        let next = records.journal.faults.iter().find(|fault| fault.began.at >= recovery);
        let Some(next) = next else { continue };
        if recovery <= acknowledged {
            first = first.max(next.began.at);
        }
    }
    first
}
