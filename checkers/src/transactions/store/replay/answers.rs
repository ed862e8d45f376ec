//! Computes the correct response to a request in the replayed state, and compares it with the recorded
//! response.

use super::super::{Answer, Comparison, Found, Range, Request, RequestOp};
use super::{Change, Changes, Mismatch, Replay, Seen, StoredValue};

impl<'a> Replay<'a> {
    /// What an operation changes if it makes `revision`. `answered`: compare its answer with what the store returns.
    pub(super) fn execute(
        &self,
        i: usize,
        revision: i64,
        answered: bool,
    ) -> Result<Changes<'a>, Mismatch<'a>> {
        let operation = &self.store.operations[i];
        let answer = if answered { operation.answer.as_ref() } else { None };
        let before = revision - 1;
        let (comparisons, then, otherwise) = match &operation.request {
            Request::LeaseGrant | Request::LeaseGrantOf { .. } => return Ok(Vec::new()),
            Request::LeaseRevoke { lease } => return Ok(self.attached(*lease, before)),
            Request::Transaction { comparisons, then, otherwise } => (comparisons, then, otherwise),
        };
        let failure = self.compared(i, comparisons, answer, before)?;
        let mut changes = Vec::new();
        for (n, step) in (if failure { otherwise } else { then }).iter().enumerate() {
            let found = answer.and_then(|answer| answer.found.get(n));
            let wrong = |key: &'a str, what: String| Mismatch { operation: i, key, at: before, what };
            match step {
                RequestOp::Put { key, value, lease } => {
                    if let Some(what) = self.leases.refusal(*lease, revision) {
                        return Err(wrong(key, what));
                    }
                    let version = match self.look(key, before, &changes) {
                        Seen::There(held) => held.version.map(|version| version + 1),
                        Seen::Absent => Some(1),
                        Seen::Unsure(_) => None,
                    };
                    changes.push((
                        key,
                        Change::Put(StoredValue { value, revision, version, lease: Some(*lease) }),
                    ));
                }
                RequestOp::Delete { key } => match (self.look(key, before, &changes), found) {
                    (Seen::There(_), Some(Found { deleted: 0, .. })) => {
                        return Err(wrong(key, format!("`{key}` is there at revision {before}")));
                    }
                    (Seen::Absent, Some(Found { deleted: 1.., .. })) => {
                        return Err(wrong(key, format!("`{key}` is not there at revision {before}")));
                    }
                    (Seen::There(_), _) | (Seen::Unsure(_), Some(Found { deleted: 1.., .. })) => {
                        changes.push((key, Change::Deleted));
                    }
                    (Seen::Absent | Seen::Unsure(_), _) => {}
                },
                RequestOp::Range(range) => {
                    if let Some((key, at, what)) = found.and_then(|f| self.range(range, f, before, &changes))
                    {
                        return Err(Mismatch { operation: i, key, at, what });
                    }
                }
            }
        }
        Ok(changes)
    }

    /// The keys that the end of a lease deletes.
    fn attached(&self, lease: i64, before: i64) -> Changes<'a> {
        let hangs = |key: &&str| matches!(self.look(key, before, &[]), Seen::There(held) if held.lease == Some(lease) && lease != 0);
        self.keys.keys().copied().filter(hangs).map(|key| (key, Change::Deleted)).collect()
    }

    /// Whether the comparisons of a transaction do not hold; as the answer has it where that is not known.
    fn compared(
        &self,
        i: usize,
        comparisons: &'a [Comparison],
        answer: Option<&Answer>,
        before: i64,
    ) -> Result<bool, Mismatch<'a>> {
        let holds = |c: &Comparison| match (self.look(&c.key, before, &[]), c.version) {
            (Seen::Unsure(_), _) => None,
            (Seen::There(held), 1..) => held.version.map(|version| version == c.version),
            (Seen::There(held), _) => Some(held.revision == c.revision),
            (Seen::Absent, 1..) => Some(false),
            (Seen::Absent, _) => Some(c.revision == 0),
        };
        let differs = comparisons.iter().find(|c| holds(c) == Some(false));
        let is_known = differs.is_some() || comparisons.iter().all(|c| holds(c).is_some());
        let Some(answer) = answer else { return Ok(differs.is_some()) };
        match (differs, answer.failure) {
            (Some(c), false) => {
                let what = match self.look(&c.key, before, &[]) {
                    Seen::There(held) => {
                        format!("`{}` was last written at revision {}", c.key, held.revision)
                    }
                    _ => format!("`{}` is not there at revision {before}", c.key),
                };
                Err(Mismatch { operation: i, key: &c.key, at: before, what })
            }
            (None, true) if is_known => {
                let key = comparisons.first().map_or("", |c| c.key.as_str());
                let what = "every comparison holds, and yet it failed".to_owned();
                Err(Mismatch { operation: i, key, at: before, what })
            }
            (_, failure) => Ok(failure),
        }
    }

    /// What a key holds at a revision, or after the changes so far of the operation that makes the next one.
    fn look(&self, key: &str, at: i64, changes: &[(&'a str, Change<'a>)]) -> Seen<'a> {
        let own = changes.iter().rev().find(|(changed, _)| *changed == key).map(|(_, change)| (at, change));
        let last = || {
            let changes = self.keys.get(key)?;
            changes.range(..=at).next_back().map(|(revision, change)| (*revision, change))
        };
        let last = own.or_else(last);
        let since = last.map_or(1, |(revision, _)| revision);
        let stranger = self.strangers.range(since + 1..).next();
        if stranger.is_some_and(|(_, first)| *first <= at) && self.is_open(key) {
            return Seen::Unsure(since);
        }
        match last {
            // A stranger may have attached it to a lease that ended since.
            Some((_, Change::Put(held))) if held.lease.is_none() && self.leases.end_within(since, at) => {
                Seen::Unsure(since)
            }
            Some((_, Change::Put(held))) => Seen::There(*held),
            Some((_, Change::Deleted)) | None => Seen::Absent,
        }
    }

    /// What is wrong with the answer to a range: the key, the revision it was read at, the reason.
    fn range(
        &self,
        range: &'a Range,
        found: &'a Found,
        latest: i64,
        changes: &[(&'a str, Change<'a>)],
    ) -> Option<(&'a str, i64, String)> {
        let (at, changes) = match range.revision {
            1.. if range.revision < latest => (range.revision, &[][..]),
            _ => (latest, changes),
        };
        let entries = &found.entries;
        if let Some(two) = entries.windows(2).find(|two| two[0].key >= two[1].key) {
            let what = format!("it shows `{}` behind `{}`, and keys come in order", two[1].key, two[0].key);
            return Some((&two[1].key, at, what));
        }
        for entry in entries {
            let same = |held: &StoredValue<'_>| {
                held.revision == entry.revision && (range.keys_only || held.value == entry.value)
            };
            let is_right = match self.look(&entry.key, at, changes) {
                Seen::There(held) => same(&held),
                Seen::Absent => false,
                Seen::Unsure(since) => {
                    match self.keys.get(entry.key.as_str()).and_then(|c| c.get(&entry.revision)) {
                        Some(Change::Put(held)) => same(held),
                        Some(Change::Deleted) => false,
                        None => entry.revision > since && self.is_strangers(entry.revision),
                    }
                }
            };
            if !is_right || !range.holds(&entry.key) {
                let key = &entry.key;
                let value = &entry.value;
                let revision = entry.revision;
                let what =
                    format!("it shows `{key}` = {value} as written at revision {revision}, at revision {at}");
                return Some((key, at, what));
            }
        }
        self.left_out(range, found, at, changes)
    }

    /// A key that was there and is not shown.
    fn left_out(
        &self,
        range: &'a Range,
        found: &'a Found,
        at: i64,
        changes: &[(&'a str, Change<'a>)],
    ) -> Option<(&'a str, i64, String)> {
        let entries = &found.entries;
        let is_cut = range.limit > 0 && entries.len() as i64 >= range.limit;
        let end = if is_cut { entries.last().map(|entry| entry.key.as_str()) } else { None };
        let shown = |key: &str| entries.binary_search_by(|entry| entry.key.as_str().cmp(key)).is_ok();
        let own = changes.iter().map(|(key, _)| *key);
        let known = self.keys.range(range.start.as_str()..).map(|(key, _)| *key);
        let missing = known
            .take_while(|key| range.holds(key))
            .chain(own.filter(|key| range.holds(key)))
            .find(|key| {
                end.is_none_or(|end| *key < end)
                    && !shown(key)
                    && matches!(self.look(key, at, changes), Seen::There(_))
            })?;
        Some((missing, at, format!("`{missing}` is there at revision {at}, and it does not show it")))
    }
}
