//! Finds the term of a primary to which a lost write belongs, and the event after that term.

use crate::measure::account::{Erasure, ErasureKind};
use crate::meter::failover::timeline::PrimaryTerm;
use crate::meter::index::Run;
use crate::record::{Fact, NodeIndex, Role, SimTime};

/// Roles are polled, and concurrent writes have no order. So two events are only known to follow each other if they lie this far apart.
pub(super) const APART_US: u64 = 1_000_000;

/// The terms of one shard's primaries, in the order of their beginnings.
#[derive(Clone, Copy)]
pub(super) struct Terms<'a>(pub &'a [PrimaryTerm]);

impl Terms<'_> {
    /// Returns the position of the term in which a write was acknowledged and lost. Of two primaries, the one that gives way loses
    /// its writes.
    pub fn of_lost_write(self, node: Option<NodeIndex>, at: SimTime) -> Option<usize> {
        let node = node.filter(|node| self.0.iter().any(|term| term.node == *node));
        let own = self.0.iter().enumerate().filter(|(_, term)| node.is_none_or(|node| term.node == node));
        let distance =
            |term: &PrimaryTerm| term.from.0.saturating_sub(at.0).max(at.0.saturating_sub(term.until.0));
        own.min_by_key(|(_, term)| (distance(term), term.survives, term.until)).map(|(position, _)| position)
    }

    /// Whether a write was certainly acknowledged in the term at this position.
    pub fn certainly_has(self, position: usize, node: Option<NodeIndex>, at: SimTime) -> bool {
        let term = &self.0[position];
        let may_have = |other: &PrimaryTerm| other.from.0 <= at.0 + APART_US && at <= other.until;
        let is_own = match node {
            Some(node) => node == term.node,
            None => self.0.iter().all(|other| other == term || !may_have(other)),
        };
        is_own && (term.from..=term.until).contains(&at)
    }

    /// Returns the event with which another term took the place of the one at this position.
    pub fn event_after(self, run: &Run, position: usize) -> Option<Erasure> {
        let term = &self.0[position];
        let later = self.0.iter().filter(|other| other.until > term.until);
        let beside = later.clone().rfind(|other| other.from <= term.until);
        let next = beside.or(later.clone().next())?;
        // A replaced primary that returns beside its successor does not make that successor an old primary.
        let is_successor = self.0.iter().any(|other| other.node == term.node && other.from < next.from);
        let has_led_before = self.0.iter().any(|other| {
            other.node == next.node && other.from < term.from && !(other == next && is_successor)
        });
        let (kind, at) = if next.node == term.node {
            (ErasureKind::Restart, next.from)
        } else if has_led_before && !has_followed(run, next.node, term.from, next.from.min(term.until)) {
            (ErasureKind::OldPrimary, if next.from > term.from { next.from } else { term.until })
        } else {
            (ErasureKind::Promotion, next.from)
        };
        Some(Erasure { kind, node: run.name_of(next.node), at_ms: at.as_ms() })
    }
}

/// Whether a node was a replica at some time in this period.
fn has_followed(run: &Run, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
    let mut is_replica = false;
    for seen in run.records.observations.iter().filter(|seen| seen.node == node && seen.instant.at <= until) {
        if let Fact::Role(role) = seen.fact {
            is_replica = role == Role::Replica || is_replica && seen.instant.at > from;
        }
    }
    is_replica
}
