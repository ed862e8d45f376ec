//! Explains the violations of a lock in terms of locking.
//!
//! A lock is checked as a register that is empty or contains its holder. Acquiring is a compare-and-set from
//! empty, and releasing is a compare-and-set back to empty. The register rules would report a violation as "a
//! stale read of the start value". This module instead looks for two clients that held the lock at once, and
//! for releases of a lock that was not held. If any client may release the lock, all clients count as one
//! holder.

use super::explain::Core;
use super::report::{Class, Finding};
use crate::linear::columns::{Kind, Lane, NIL, OPEN, Token};
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeMap;

/// Operations of each holder that may have happened, in order of invocation: when each began, and the latest completion up
/// to it.
type Turns = BTreeMap<Token, Vec<(u32, u32)>>;

/// A contradiction between two operations; `None`: it takes more of them.
pub(crate) fn explain(lane: &Lane<'_>) -> Option<Finding> {
    let acquires = turns(lane, acquired);
    let releases = turns(lane, released);
    let unheld = |(one, other)| unheld(lane, &acquires, &releases, one, other);
    neighbours(lane, released, true).find_map(unheld).or_else(|| {
        neighbours(lane, acquired, false).find_map(|(one, other)| {
            let (one, holder) = one?;
            let (other, next) = other;
            let is_free = is_between(lane, &releases, holder, one, other);
            (!is_free && !is_between(lane, &releases, next, other, one)).then(|| two_holders(one, other))
        })
    })
}

/// Who gets the lock by this operation.
fn acquired(lane: &Lane<'_>, i: usize) -> Option<Token> {
    (lane.kind[i] == Kind::Cas && lane.a[i] == NIL).then(|| lane.b[i])
}

/// Who gives the lock back by this operation.
fn released(lane: &Lane<'_>, i: usize) -> Option<Token> {
    (lane.kind[i] == Kind::Cas && lane.b[i] == NIL).then(|| lane.a[i])
}

fn turns(lane: &Lane<'_>, whose: fn(&Lane<'_>, usize) -> Option<Token>) -> Turns {
    let mut turns = Turns::new();
    for i in 0..lane.len() {
        let Some(holder) = whose(lane, i) else { continue };
        let turns = turns.entry(holder).or_default();
        let latest = turns.last().map_or(0, |turn| turn.1);
        turns.push((lane.inv[i], lane.ret[i].max(latest)));
    }
    turns
}

/// An operation and its holder.
type Turn = (usize, Token);

/// The acknowledged operations by completion, each with the one before it; holder by holder if wanted.
fn neighbours(
    lane: &Lane<'_>,
    whose: fn(&Lane<'_>, usize) -> Option<Token>,
    by_holder: bool,
) -> impl Iterator<Item = (Option<Turn>, Turn)> {
    let mut all: Vec<Turn> = (0..lane.len())
        .filter(|&i| lane.ret[i] != OPEN)
        .filter_map(|i| whose(lane, i).map(|holder| (i, holder)))
        .collect();
    all.compact_sort_by_key(|turn| (by_holder.then_some(turn.1), lane.ret[turn.0]));
    let before: Vec<Option<Turn>> = std::iter::once(None).chain(all.iter().copied().map(Some)).collect();
    before.into_iter().zip(all)
}

/// Whether `one` can stand before `other` with an operation of this holder between them.
fn is_between(lane: &Lane<'_>, turns: &Turns, holder: Token, one: usize, other: usize) -> bool {
    lane.inv[one] < lane.ret[other] && happens(turns, holder, lane.inv[one], lane.ret[other])
}

/// Whether an operation of this holder can have taken effect after the one time and before the other.
fn happens(turns: &Turns, holder: Token, after: u32, before: u32) -> bool {
    let turns = turns.get(&holder).map_or(&[][..], Vec::as_slice);
    let begun = turns.partition_point(|turn| turn.0 < before);
    begun.checked_sub(1).is_some_and(|last| turns[last].1 > after)
}

/// A release without an acquire of the same holder before it, or since the release before it.
fn unheld(
    lane: &Lane<'_>,
    acquires: &Turns,
    releases: &Turns,
    one: Option<Turn>,
    other: Turn,
) -> Option<Finding> {
    let (release, holder) = other;
    let mut core = Core::default();
    if !happens(acquires, holder, 0, lane.ret[release]) {
        let has_it = |i: &usize| {
            lane.ret[*i] < lane.inv[release]
                && acquired(lane, *i).is_some_and(|whose| !is_between(lane, releases, whose, *i, release))
        };
        let holding = (0..lane.len()).filter(has_it).max_by_key(|&i| lane.ret[i]);
        core.add(holding, "got the lock");
        core.add(Some(release), "released it, and had never acquired it");
        let summary = match holding {
            Some(_) => "a client released the lock of another one",
            None => "a client released the lock and had not acquired it",
        };
        return Some(core.finding(Class::UnheldRelease, summary));
    }
    let (before, _) = one.filter(|one| one.1 == holder)?;
    let is_held = is_between(lane, acquires, holder, before, release)
        || is_between(lane, acquires, holder, release, before);
    core.add(Some(before), "released the lock");
    core.add(Some(release), "released it again, and it had not been acquired in between");
    (!is_held).then(|| core.finding(Class::UnheldRelease, "the lock was released twice in a row"))
}

fn two_holders(one: usize, other: usize) -> Finding {
    let mut core = Core::default();
    core.add(Some(one), "got the lock");
    core.add(Some(other), "got it too, and it had not been released in between");
    core.finding(Class::TwoHolders, "the lock was given to a client while another one held it")
}

/// What the register's rules found, in words of locks.
pub(crate) fn reword(lane: &Lane<'_>, finding: Finding) -> Finding {
    let mut core = Core::default();
    for (i, _) in finding.core {
        let part = match (lane.ret[i] == OPEN, acquired(lane, i)) {
            (true, _) => "may have taken effect at any later time, or never",
            (false, Some(_)) => "got the lock",
            (false, None) => "released it",
        };
        core.add(Some(i), part);
    }
    core.finding(Class::NoOrder, "these operations fit no order in which one client at a time holds the lock")
}
