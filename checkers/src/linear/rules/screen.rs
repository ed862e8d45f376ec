//! Screens registers with repeated values for violations that can be proved in linear time, before any
//! search.
//!
//! An operation that saw the value `v` during `[inv, ret]` needs a write of `v` that was invoked before `ret`
//! and was not certainly overwritten before `inv`. It was certainly overwritten if an operation lies entirely
//! between the two that wrote or saw another value, or was rejected because the value was not `v`. If no
//! write of `v` qualifies, the history is not linearizable. The converse does not hold, so a key that passes
//! the screen goes to the search.

use crate::linear::columns::{Kind, Lane, NIL, OPEN, Token};
use crate::linear::evidence::explain::Core;
use crate::linear::evidence::report::{Class, Finding};
use std::collections::BTreeMap;

/// A violation that shows without a search.
pub(crate) fn check(lane: &Lane<'_>) -> Option<Finding> {
    let events = events(lane);
    let mut screen = Screen { lane, writes: BTreeMap::new(), barriers: [None; 2], refused: BTreeMap::new() };
    let mut barriers_at: Vec<[Option<Barrier>; 2]> = vec![[None; 2]; lane.len()];
    for event in events {
        let i = (event >> 1) as usize;
        let is_return = event & 1 == 1;
        if !is_return {
            if let Some(value) = sees(lane, i) {
                barriers_at[i] = screen.barriers(value);
            }
            if let Some(value) = sets(lane, i) {
                screen.begun(value, i);
            }
            continue;
        }
        let finding = sees(lane, i).and_then(|value| {
            let mut barriers = barriers_at[i].into_iter();
            barriers.find_map(|barrier| screen.judge(i, value, barrier))
        });
        if finding.is_some() {
            return finding;
        }
        match sets(lane, i).or(sees(lane, i)) {
            Some(value) => screen.left(value, i),
            None if lane.kind[i] == Kind::NotEqual => screen.refused(lane.a[i], i),
            None => {}
        }
    }
    None
}

/// All events in order: operation, and whether it is its completion.
fn events(lane: &Lane<'_>) -> Vec<u32> {
    let mut at = vec![u32::MAX; lane.events as usize + 1];
    for i in 0..lane.len() {
        at[lane.inv[i] as usize] = (i as u32) << 1;
        if lane.ret[i] != OPEN {
            at[lane.ret[i] as usize] = (i as u32) << 1 | 1;
        }
    }
    at.retain(|&e| e != u32::MAX);
    at
}

/// The value the operation puts in place. A compare-and-set from a value to itself only meets it.
fn sets(lane: &Lane<'_>, i: usize) -> Option<Token> {
    match lane.kind[i] {
        Kind::Write => Some(lane.a[i]),
        Kind::Cas if lane.a[i] != lane.b[i] => Some(lane.b[i]),
        _ => None,
    }
}

fn sees(lane: &Lane<'_>, i: usize) -> Option<Token> {
    matches!(lane.kind[i], Kind::Read | Kind::Cas).then(|| lane.a[i])
}

/// A completed operation that shows what was there: who, the value it left behind, when it began.
type Barrier = (usize, Token, u32);

struct Screen<'a> {
    lane: &'a Lane<'a>,
    /// For each value, of its writes invoked so far the one that completes last.
    writes: BTreeMap<Token, usize>,
    /// Of the barriers so far the one that began last, and the one of another value that began last.
    barriers: [Option<Barrier>; 2],
    /// For each value, of the operations refused because it was not there the one that began last.
    refused: BTreeMap<Token, Barrier>,
}

impl Screen<'_> {
    fn begun(&mut self, value: Token, i: usize) {
        let latest = self.writes.entry(value).or_insert(i);
        if self.lane.ret[i] > self.lane.ret[*latest] {
            *latest = i;
        }
    }

    /// An operation completed that left the value behind.
    fn left(&mut self, value: Token, i: usize) {
        let new = (i, value, self.lane.inv[i]);
        let later = |slot: &Option<Barrier>| slot.is_none_or(|b| b.2 < new.2);
        match self.barriers {
            [Some(first), _] if first.1 == value => {
                self.barriers[0] = Some(if first.2 < new.2 { new } else { first });
            }
            [first, _] if later(&self.barriers[0]) => self.barriers = [Some(new), first],
            [_, second] if later(&second) => self.barriers[1] = Some(new),
            _ => {}
        }
    }

    fn refused(&mut self, value: Token, i: usize) {
        let new = (i, value, self.lane.inv[i]);
        let latest = self.refused.entry(value).or_insert(new);
        *latest = if latest.2 < new.2 { new } else { *latest };
    }

    /// Of the operations so far that show that the value had gone the ones that began last: one that left another there,
    /// which convinces more, and one that was refused.
    fn barriers(&self, value: Token) -> [Option<Barrier>; 2] {
        let other = self.barriers.into_iter().flatten().find(|b| b.1 != value);
        [other, self.refused.get(&value).copied()]
    }

    /// Whether the operation could see the value, given what had shown that it was gone when the operation began.
    fn judge(&self, i: usize, value: Token, barrier: Option<Barrier>) -> Option<Finding> {
        let write = self.writes.get(&value).copied();
        match (write, barrier) {
            (None, None) if value == NIL => None,
            (None, _) if value != NIL => Some(self.unwritten(i, value)),
            (Some(w), Some(b)) if self.lane.ret[w] < b.2 => Some(self.stale(i, value, Some(w), b)),
            (None, Some(b)) => Some(self.stale(i, value, None, b)),
            _ => None,
        }
    }

    fn stale(&self, i: usize, value: Token, write: Option<usize>, barrier: Barrier) -> Finding {
        let mut core = Core::default();
        core.add(write, "sets {older}, the last to do so before it was read");
        core.add(
            Some(barrier.0),
            match self.lane.kind[barrier.0] {
                Kind::Write => "began after that and replaces it by {newer}",
                Kind::NotEqual => "began after that and is refused because {older} is not there",
                Kind::Cas => "began after that and leaves {newer} there",
                _ => "began after that and reads {newer}: {older} has gone",
            },
        );
        core.add(Some(i), "began after that, and reads {older} although no write had set it again");
        let summary = "{older} was read after it had been replaced, and no write had set it again";
        let mut finding = core.finding(Class::StaleRead, summary);
        finding.staleness = Some((barrier.0, i));
        finding.values = Some((value, barrier.1));
        finding
    }

    fn unwritten(&self, i: usize, value: Token) -> Finding {
        let lane = self.lane;
        let writer =
            |kind: Kind| (0..lane.len()).find(|&w| w != i && lane.kind[w] == kind && is(lane, w, value));
        let mut core = Core::default();
        core.add(Some(i), "reads {older}");
        if let Some(later) = writer(Kind::Write).or(writer(Kind::Cas)) {
            core.add(Some(later), "is the first to set {older}, and began later");
            let summary = "{older} was read before any operation wrote it";
            return core.finding(Class::FutureRead, summary).about(value);
        }
        let finding = match writer(Kind::Aborted) {
            Some(aborted) => {
                core.add(Some(aborted), "would have set {older}, but certainly failed");
                core.finding(Class::AbortedRead, "{older} was read, and its only write had certainly failed")
            }
            None => core.finding(Class::Phantom, "{older} was read, and no operation wrote it"),
        };
        finding.about(value)
    }
}

fn is(lane: &Lane<'_>, w: usize, value: Token) -> bool {
    sets(lane, w).unwrap_or(lane.a[w]) == value
}
