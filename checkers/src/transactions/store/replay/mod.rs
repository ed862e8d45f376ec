//! Replays the writes in order of revision, and compares every response with the state that they produce.

mod answers;

use super::leases::Leases;
use super::revisions::Revisions;
use super::{Found, Operation, Range, Request, RequestOp, Store, anomaly};
use crate::transactions::report::{Anomaly, Class};
use std::collections::{BTreeMap, BTreeSet};

/// What became of a key at a revision.
#[derive(Clone, Copy, Debug)]
enum Change<'a> {
    Put(StoredValue<'a>),
    Deleted,
}

/// What a key holds.
#[derive(Clone, Copy, Debug)]
struct StoredValue<'a> {
    value: &'a str,
    /// Of the last put.
    revision: i64,
    /// Puts since the key was created; `None`: not known, as for the lease.
    version: Option<i64>,
    lease: Option<i64>,
}

/// A key in a state.
#[derive(Clone, Copy, Debug)]
enum Seen<'a> {
    There(StoredValue<'a>),
    Absent,
    /// A stranger may have changed it after this revision.
    Unsure(i64),
}

/// Changes of one operation, in order.
type Changes<'a> = Vec<(&'a str, Change<'a>)>;

/// An answer that does not fit: about which key, in the state of which revision, and what is wrong.
struct Mismatch<'a> {
    operation: usize,
    key: &'a str,
    at: i64,
    what: String,
}

/// What a search found.
pub(super) enum OrderSearch {
    Explained,
    /// No choice of writes explains all answers; what the furthest one failed at.
    Nothing(Anomaly),
    Exhausted {
        steps: u64,
    },
}

/// Revisions that a search may replay: some seconds.
const STEPS_MAX: u64 = 1 << 20;

/// The state of the store while its writes are replayed.
pub(super) struct Replay<'a> {
    store: &'a Store,
    revisions: &'a Revisions<'a>,
    leases: Leases,
    /// What reads show of revisions without a known writer: key and value.
    shown: BTreeMap<i64, Vec<(&'a str, &'a str)>>,
    /// Of each key its changes so far.
    keys: BTreeMap<&'a str, BTreeMap<i64, Change<'a>>>,
    /// Who made them, as far as it was replayed.
    makers: BTreeMap<i64, usize>,
    /// Runs of revisions made by strangers: the first by the last of each.
    strangers: BTreeMap<i64, i64>,
    /// The keys that strangers may have changed; `None`: any.
    open: Option<BTreeSet<&'a str>>,
    /// Which writes of unknown outcome were used.
    used: Vec<bool>,
    /// Of each such write the last one before it that asks for the same.
    same: Vec<Option<usize>>,
}

/// A revision that was replayed, for taking it back.
struct UndoEntry<'a> {
    changed: Vec<&'a str>,
    /// The write of unknown outcome that made it.
    unknown: Option<usize>,
    /// The next candidate to try in its place; `None`: there was no choice.
    next: Option<usize>,
}

impl<'a> Replay<'a> {
    /// An empty store.
    pub fn new(store: &'a Store, revisions: &'a Revisions<'a>) -> Self {
        let mut shown: BTreeMap<i64, Vec<(&str, &str)>> = BTreeMap::new();
        for (operation, range, found) in store.operations.iter().flat_map(Operation::ranges) {
            debug_assert!(operation.answer.is_some());
            let told = |revision: i64| revision > 1 && !revisions.writers.contains_key(&revision);
            for entry in found.entries.iter().filter(|e| told(e.revision) && !range.keys_only) {
                let keys = shown.entry(entry.revision).or_default();
                if keys.iter().all(|(key, _)| *key != entry.key) {
                    keys.push((&entry.key, &entry.value));
                }
            }
        }
        Replay {
            store,
            revisions,
            leases: Leases::new(store),
            shown,
            keys: BTreeMap::new(),
            makers: BTreeMap::new(),
            strangers: BTreeMap::new(),
            open: is_whole(store, revisions).then(|| open_keys(store, revisions)),
            used: vec![false; revisions.unknown.len()],
            same: same_requests(store, revisions),
        }
    }

    /// Lets anybody have made the revisions without a known writer. What does not fit even then.
    pub fn with_strangers(&mut self) -> Option<Anomaly> {
        let mut next = 2;
        for revision in self.revisions.writers.range(2..).map(|(revision, _)| *revision) {
            if next < revision {
                self.strangers.insert(revision - 1, next);
            }
            next = revision + 1;
        }
        if next <= self.revisions.last() {
            self.strangers.insert(self.revisions.last(), next);
        }
        let mut known: Vec<i64> = self.revisions.answered.keys().chain(self.shown.keys()).copied().collect();
        known.sort_unstable();
        known.dedup();
        known
            .into_iter()
            .find_map(|revision| self.by_anybody(revision).err())
            .map(|wrong| self.explain(&wrong))
    }

    /// Revisions that strangers made.
    pub fn missing(&self) -> u64 {
        self.strangers.iter().map(|(last, first)| (last - first + 1) as u64).sum()
    }

    fn by_anybody(&mut self, revision: i64) -> Result<(), Mismatch<'a>> {
        let maker = match self.revisions.writers.get(&revision) {
            Some(&writer) => Some((writer, self.execute(writer, revision, true)?)),
            // A stranger may have been there first and left nothing to change, but not of keys that are out of its reach.
            None => self.candidates(revision).find_map(|i| {
                let changes = self.execute(i, revision, true).ok()?;
                changes.iter().any(|(key, _)| !self.is_open(key)).then_some((i, changes))
            }),
        };
        let (maker, changes) = match maker {
            Some((maker, changes)) => {
                self.found_maker(revision);
                (Some(maker), changes)
            }
            None => {
                let put = |&(key, value): &(&'a str, &'a str)| {
                    (key, Change::Put(StoredValue { value, revision, version: None, lease: None }))
                };
                (None, self.shown.get(&revision).into_iter().flatten().map(put).collect())
            }
        };
        self.apply(revision, maker, changes);
        self.answers(revision, maker)
    }

    /// Whether a stranger may have changed a key.
    fn is_open(&self, key: &str) -> bool {
        self.open.as_ref().is_none_or(|open| open.contains(key))
    }

    /// Takes a revision out of those that strangers made.
    fn found_maker(&mut self, revision: i64) {
        let run = self.strangers.range(revision..).next().map(|(last, first)| (*first, *last));
        let Some((first, last)) = run.filter(|(first, _)| *first <= revision) else { return };
        self.strangers.remove(&last);
        if first < revision {
            self.strangers.insert(revision - 1, first);
        }
        if revision < last {
            self.strangers.insert(last, revision + 1);
        }
    }

    /// Operations that were answered at a revision and may have made it.
    fn candidates(&self, revision: i64) -> impl Iterator<Item = usize> + use<'a> {
        let answered = self.revisions.answered.get(&revision).map_or(&[][..], Vec::as_slice);
        let store = self.store;
        answered.iter().copied().filter(move |&i| store.operations[i].may_have_written())
    }

    /// Looks for writes of unknown outcome that made the missing revisions and explain every answer.
    pub fn search(&mut self) -> OrderSearch {
        let first = self.strangers.first_key_value().map_or(1, |(_, first)| *first);
        let perhaps =
            |revision: &&i64| self.is_strangers(**revision) && self.candidates(**revision).next().is_some();
        let answered = self.revisions.answered.keys().filter(perhaps).count() as u64;
        if self.missing() > answered + self.revisions.unknown.len() as u64 {
            return OrderSearch::Nothing(self.made_by_nobody(first));
        }
        self.strangers.clear();
        self.keys.clear();
        self.makers.clear();
        let deadlines = self.revisions.deadlines();
        let last = self.revisions.last();
        let mut made: Vec<UndoEntry<'a>> = Vec::new();
        let mut revision = 1;
        let mut from = 0;
        let mut steps = 0;
        let mut furthest: Option<(i64, Anomaly)> = None;
        while revision <= last {
            steps += 1;
            if steps > STEPS_MAX {
                return OrderSearch::Exhausted { steps };
            }
            let deadline = deadlines.range(revision..).next().map_or(u32::MAX, |(_, first)| *first);
            let anomaly = match self.make(revision, from, deadline) {
                Ok(one) => {
                    made.push(one);
                    revision += 1;
                    from = 0;
                    continue;
                }
                // No choice changes this key.
                Err(Some(wrong)) if self.open.is_some() && !self.is_open(wrong.key) => {
                    return OrderSearch::Nothing(self.explain(&wrong));
                }
                Err(Some(wrong)) => self.explain(&wrong),
                Err(None) => self.made_by_nobody(revision),
            };
            if furthest.as_ref().is_none_or(|(at, _)| revision > *at) {
                furthest = Some((revision, anomaly));
            }
            // Back to the last revision that something else may have made.
            loop {
                let Some(one) = made.pop() else {
                    let nothing = furthest.map(|(_, anomaly)| anomaly);
                    return OrderSearch::Nothing(nothing.unwrap_or_else(|| self.made_by_nobody(first)));
                };
                revision -= 1;
                self.undo(revision, &one);
                if let Some(next) = one.next {
                    from = next;
                    break;
                }
            }
        }
        OrderSearch::Explained
    }

    /// Replays one revision by the first candidate from `from` on that explains the answers at it.
    fn make(
        &mut self,
        revision: i64,
        from: usize,
        deadline: u32,
    ) -> Result<UndoEntry<'a>, Option<Mismatch<'a>>> {
        if revision == 1 || self.revisions.writers.contains_key(&revision) {
            let writer = self.revisions.writers.get(&revision).copied();
            let changes = writer.map_or(Ok(Vec::new()), |writer| self.execute(writer, revision, true))?;
            let one = UndoEntry { changed: self.apply(revision, writer, changes), unknown: None, next: None };
            return match self.answers(revision, writer) {
                Ok(()) => Ok(one),
                Err(wrong) => {
                    self.undo(revision, &one);
                    Err(Some(wrong))
                }
            };
        }
        let answered: Vec<usize> = self.candidates(revision).collect();
        let mut reason = None;
        for n in from..answered.len() + self.revisions.unknown.len() {
            let unknown = n.checked_sub(answered.len());
            let writer = match unknown {
                None => answered[n],
                Some(u) if self.is_possible(u, deadline) => self.revisions.unknown[u],
                Some(_) => continue,
            };
            let changes = match self.execute(writer, revision, unknown.is_none()) {
                Ok(changes) if !changes.is_empty() && self.shows(revision, &changes) => changes,
                _ => continue,
            };
            let changed = self.apply(revision, Some(writer), changes);
            if let Some(u) = unknown {
                self.used[u] = true;
            }
            let one = UndoEntry { changed, unknown, next: Some(n + 1) };
            match self.answers(revision, unknown.is_none().then_some(writer)) {
                Ok(()) => return Ok(one),
                Err(wrong) => {
                    self.undo(revision, &one);
                    reason.get_or_insert(wrong);
                }
            }
        }
        Err(reason)
    }

    /// Whether a write of unknown outcome is left, began early enough, and is the first of those that do the same.
    fn is_possible(&self, u: usize, deadline: u32) -> bool {
        let mut earlier = std::iter::successors(self.same[u], |&other| self.same[other]);
        !self.used[u]
            && self.store.operations[self.revisions.unknown[u]].invoked < deadline
            && earlier.all(|other| self.used[other])
    }

    /// Whether changes are what reads show of the revision.
    fn shows(&self, revision: i64, changes: &Changes<'a>) -> bool {
        let holds = |(key, value): &(&str, &str)| {
            let last = changes.iter().rev().find(|(changed, _)| changed == key);
            matches!(last, Some((_, Change::Put(held))) if held.value == *value)
        };
        self.shown.get(&revision).into_iter().flatten().all(holds)
    }

    fn apply(&mut self, revision: i64, maker: Option<usize>, changes: Changes<'a>) -> Vec<&'a str> {
        self.makers.extend(maker.map(|maker| (revision, maker)));
        let mut changed = Vec::new();
        for (key, change) in changes {
            self.keys.entry(key).or_default().insert(revision, change);
            changed.push(key);
        }
        changed
    }

    fn undo(&mut self, revision: i64, one: &UndoEntry<'a>) {
        for key in &one.changed {
            self.keys.get_mut(key).and_then(|changes| changes.remove(&revision));
        }
        self.makers.remove(&revision);
        if let Some(u) = one.unknown {
            self.used[u] = false;
        }
    }

    /// Compares all answers at a revision but that of its maker.
    fn answers(&self, revision: i64, maker: Option<usize>) -> Result<(), Mismatch<'a>> {
        let answered = self.revisions.answered.get(&revision).into_iter().flatten();
        for &i in answered.filter(|i| Some(**i) != maker) {
            // In the state after the revision was made, as if to make the next one.
            if let Some((key, _)) = self.execute(i, revision + 1, true)?.first() {
                let what = format!("changes `{key}`, which makes a revision, and was answered at {revision}");
                return Err(Mismatch { operation: i, key, at: revision, what });
            }
        }
        Ok(())
    }

    fn is_strangers(&self, revision: i64) -> bool {
        self.strangers.range(revision..).next().is_some_and(|(_, first)| *first <= revision)
    }

    fn explain(&self, wrong: &Mismatch<'a>) -> Anomaly {
        let last = self.keys.get(wrong.key).and_then(|changes| changes.range(..=wrong.at).next_back());
        let writer = last.and_then(|(revision, _)| {
            let writer = *self.makers.get(revision)?;
            let part =
                format!("made revision {revision}, the last change of `{}` up to {}", wrong.key, wrong.at);
            (writer != wrong.operation).then(|| self.store.part(writer, part))
        });
        let steps =
            writer.into_iter().chain([self.store.part(wrong.operation, wrong.what.clone())]).collect();
        let summary = "an answer does not show what the writes up to its revision had left";
        anomaly(Class::WrongState, summary, steps)
    }

    fn made_by_nobody(&self, revision: i64) -> Anomaly {
        let shows = self.revisions.answered.range(revision..).next().and_then(|(_, members)| members.first());
        let part = |&i: &usize| {
            let at = self.store.operations[i].answer.as_ref().map_or(revision, |answer| answer.revision);
            self.store.part(i, format!("was answered at revision {at}"))
        };
        let summary = format!(
            "no write of this history can have made revision {revision}; is the file of a client missing?"
        );
        anomaly(Class::WrongState, &summary, shows.map(part).into_iter().collect())
    }
}

/// Whether the history has the writes of all clients. If it is not known, the revisions show it: those of others would be
/// missing.
fn is_whole(store: &Store, revisions: &Revisions<'_>) -> bool {
    let may_be_made = |revision: &i64| {
        let answered = revisions.answered.get(revision).into_iter().flatten();
        revisions.writers.contains_key(revision)
            || answered.into_iter().any(|&i| store.operations[i].may_have_written())
    };
    let known = || revisions.answered.range(2..).filter(|(revision, _)| may_be_made(revision)).count();
    store.complete || known() as i64 == revisions.last() - 1
}

/// The keys that writes of unknown outcome may have changed.
fn open_keys<'a>(store: &'a Store, revisions: &Revisions<'_>) -> BTreeSet<&'a str> {
    let mut open = BTreeSet::new();
    for &i in &revisions.unknown {
        let operation = &store.operations[i];
        open.extend(operation.keys());
        if let Request::LeaseRevoke { lease: ended } = operation.request {
            let attached = |step: &'a RequestOp| match step {
                RequestOp::Put { key, lease, .. } if *lease == ended => Some(key.as_str()),
                _ => None,
            };
            open.extend(store.operations.iter().flat_map(Operation::steps).filter_map(attached));
        }
    }
    open
}

fn same_requests(store: &Store, revisions: &Revisions<'_>) -> Vec<Option<usize>> {
    let mut last = BTreeMap::new();
    let unknown = revisions.unknown.iter().enumerate();
    unknown.map(|(u, &i)| last.insert(&store.operations[i].request, u)).collect()
}

impl Operation {
    /// The ranges that it read, with what was found.
    fn ranges(&self) -> impl Iterator<Item = (&Operation, &Range, &Found)> {
        let found = self.answer.iter().flat_map(|answer| &answer.found);
        self.done().iter().zip(found).filter_map(move |(step, found)| match step {
            RequestOp::Range(range) => Some((self, range, found)),
            RequestOp::Put { .. } | RequestOp::Delete { .. } => None,
        })
    }
}
