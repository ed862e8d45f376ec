//! Tests the checker for stores with revisions, using random histories of a correct store and planted bugs.

use crate::generated::rng::Rng;
use firedrill_checkers::linear::Overall;
use firedrill_checkers::transactions::OPEN;
use firedrill_checkers::transactions::store::{
    self, Answer, Comparison, Entry, Found, Operation, Range, Request, RequestOp, Store,
};
use std::collections::{BTreeMap, BTreeSet};

/// Of each key its value, the revision of its last put, and its lease.
type State = BTreeMap<String, (String, i64, i64)>;

/// What a correct store goes through.
struct Simulated {
    /// By revision.
    states: Vec<State>,
    leases: BTreeSet<i64>,
}

/// Puts with and without a lease, deletes, compare-and-sets, ends of leases, reads of one key and of all, by up to three
/// clients at once; some outcomes stay unknown. With each read, the answer it would have got before the last change.
fn draw(rng: &mut Rng) -> (Store, Vec<(usize, Answer)>) {
    let mut simulated = Simulated { states: vec![State::new(); 2], leases: BTreeSet::from([1, 2]) };
    let mut store = Store { complete: true, ..Store::default() };
    let mut open: Vec<usize> = Vec::new();
    let mut now: u32 = 0;
    let mut older: Vec<_> = Vec::new();
    for lease in [1, 2] {
        let answer = Some(Answer { revision: 1, ..Answer::default() });
        let request = Request::LeaseGrantOf { lease };
        let invoked = now + 1;
        let completed = now + 2;
        store.operations.push(Operation {
            process: 0,
            invoked,
            completed,
            request,
            answer,
            origin: Default::default(),
        });
        now += 2;
    }
    let total = 6 + rng.below(12) as usize;
    while store.operations.len() < total || !open.is_empty() {
        now += 1;
        if store.operations.len() < total && (open.is_empty() || open.len() < 3 && rng.percent(60)) {
            let n = store.operations.len();
            open.push(n);
            store.operations.push(Operation {
                process: n as i64,
                invoked: now,
                completed: OPEN,
                request: request(rng, n, simulated.states.len()),
                answer: None,
                origin: Default::default(),
            });
            continue;
        }
        let i = open.swap_remove(rng.below(open.len() as u64) as usize);
        let unknown = rng.percent(10);
        if unknown && rng.percent(50) {
            continue;
        }
        let request = store.operations[i].request.clone();
        let reads =
            matches!(&request, Request::Transaction { then, .. } if matches!(then[0], RequestOp::Range(_)));
        let last = simulated.states.len() - 1;
        let before = (reads && last >= 2).then(|| {
            let states = simulated.states[..last].to_vec();
            let leases = simulated.leases.clone();
            Simulated { states, leases }.answer(&request)
        });
        match simulated.answer(&request) {
            // Refused: its client leaves it out.
            None => store.operations[i].request = Request::LeaseGrant,
            Some(_) if unknown => {}
            Some(answer) => {
                store.operations[i].completed = now;
                older.extend(before.flatten().map(|before| (i, before)));
                store.operations[i].answer = Some(answer);
            }
        }
    }
    (store, older)
}

fn request(rng: &mut Rng, n: usize, states: usize) -> Request {
    let key = ["a", "b", "c"][rng.below(3) as usize].to_owned();
    let one = Range { start: key.clone(), ..Range::default() };
    let all = Range { start: "a".into(), end: "d".into(), limit: rng.below(4) as i64, ..Range::default() };
    let lease = rng.below(4).saturating_sub(1) as i64;
    let put = RequestOp::Put { key: key.clone(), value: n.to_string(), lease };
    let revision = (1 + rng.below(states as u64) as i64).max(2) % 9;
    let (comparisons, then, otherwise) = match rng.below(8) {
        0 | 1 => (vec![], vec![put], vec![]),
        2 => (vec![], vec![RequestOp::Delete { key }], vec![]),
        3 => (vec![Comparison { key, revision, version: 0 }], vec![put], vec![RequestOp::Range(one)]),
        4 => (vec![Comparison { key, revision: 0, version: 2 }], vec![put], vec![RequestOp::Range(one)]),
        5 => return Request::LeaseRevoke { lease: 1 + rng.below(2) as i64 },
        6 => (vec![], vec![RequestOp::Range(one)], vec![]),
        _ => (vec![], vec![RequestOp::Range(all)], vec![]),
    };
    Request::Transaction { comparisons, then, otherwise }
}

impl Simulated {
    /// What the store answers; `None`: that there is no such lease.
    fn answer(&mut self, request: &Request) -> Option<Answer> {
        let mut state = self.states.last().expect("it has a first state").clone();
        let next = self.states.len() as i64;
        let mut answer = Answer::default();
        let mut changed = false;
        match request {
            Request::LeaseGrant | Request::LeaseGrantOf { .. } => {}
            Request::LeaseRevoke { lease } => {
                if !self.leases.remove(lease) {
                    return None;
                }
                state.retain(|_, held| held.2 != *lease);
                changed = state.len() < self.states.last().map_or(0, BTreeMap::len);
            }
            Request::Transaction { comparisons, then, otherwise } => {
                answer.failure = !comparisons.iter().all(|c| self.holds(c));
                for step in if answer.failure { otherwise } else { then } {
                    if matches!(step, RequestOp::Put { lease, .. } if *lease != 0 && !self.leases.contains(lease))
                    {
                        return None;
                    }
                    let (found, changes) = take(step, &mut state, next);
                    answer.found.push(found);
                    changed |= changes;
                }
            }
        }
        if changed {
            self.states.push(state);
        }
        Some(Answer { revision: self.states.len() as i64 - 1, ..answer })
    }

    fn holds(&self, comparison: &Comparison) -> bool {
        let key = &comparison.key;
        let written = |state: &State| state.get(key).map_or(0, |held| held.1);
        let last = self.states.last().map_or(0, written);
        if comparison.version == 0 {
            return last == comparison.revision;
        }
        // Different revisions of the last put since the key was created.
        let since = self.states.iter().rev().take_while(|state| state.contains_key(key));
        since.map(written).collect::<BTreeSet<_>>().len() as i64 == comparison.version
    }
}

/// A step's result, and whether it changed something.
fn take(step: &RequestOp, state: &mut State, next: i64) -> (Found, bool) {
    match step {
        RequestOp::Put { key, value, lease } => {
            state.insert(key.clone(), (value.clone(), next, *lease));
            (Found::default(), true)
        }
        RequestOp::Delete { key } => {
            let deleted = i64::from(state.remove(key).is_some());
            (Found { deleted, ..Found::default() }, deleted > 0)
        }
        RequestOp::Range(range) => {
            let within = |key: &str| match range.end.as_str() {
                "" => key == range.start,
                end => range.start.as_str() <= key && key < end,
            };
            let all = state.iter().filter(|(key, _)| within(key));
            let entry = |(key, (value, revision, _)): (&String, &(String, i64, i64))| Entry {
                key: key.clone(),
                value: value.clone(),
                revision: *revision,
            };
            let mut entries: Vec<Entry> = all.map(entry).collect();
            let count = entries.len() as i64;
            if range.limit > 0 {
                entries.truncate(range.limit as usize);
            }
            (Found { entries, count, deleted: 0 }, false)
        }
    }
}

/// Reads of a single range.
fn read(operation: &Operation) -> Option<&Range> {
    match &operation.request {
        Request::Transaction { then, .. } => match then.as_slice() {
            [RequestOp::Range(range)] if operation.answer.is_some() => Some(range),
            _ => None,
        },
        _ => None,
    }
}

/// Whether a write of unknown outcome may have changed the key.
fn is_doubtful(store: &Store, key: &str) -> bool {
    let touches = |operation: &Operation| match &operation.request {
        Request::Transaction { then, .. } => then.iter().any(|step| match step {
            RequestOp::Put { key: other, .. } | RequestOp::Delete { key: other } => other == key,
            RequestOp::Range(_) => false,
        }),
        Request::LeaseRevoke { .. } => true,
        Request::LeaseGrant | Request::LeaseGrantOf { .. } => false,
    };
    store.operations.iter().any(|operation| operation.answer.is_none() && touches(operation))
}

#[test]
fn a_correct_store_raises_no_false_alarm_and_old_answers_and_lost_keys_are_found() {
    let mut rng = Rng::new(80);
    let mut stale = 0;
    let mut lost = 0;
    for _ in 0..6_000 {
        let (store, older) = draw(&mut rng);
        let report = store::check(&store);
        assert_eq!(report.verdict, Overall::Holds, "{}\n{store:#?}", report.to_human());
        let partial = Store { complete: false, ..store.clone() };
        assert_ne!(store::check(&partial).verdict, Overall::Violated, "{partial:#?}");
        for (i, before) in older {
            // It was replaced before the read began, by a write that everybody knows of.
            let replaced = store.operations.iter().any(|o| {
                o.completed < store.operations[i].invoked
                    && o.answer.as_ref().is_some_and(|a| a.revision > before.revision)
            });
            if replaced {
                let mut wrong = store.clone();
                wrong.operations[i].answer = Some(before);
                assert_eq!(store::check(&wrong).verdict, Overall::Violated, "{i} {wrong:#?}");
                stale += 1;
            }
        }
        for i in (0..store.operations.len()).filter(|&i| read(&store.operations[i]).is_some()) {
            let mut wrong = store.clone();
            let found = &mut wrong.operations[i].answer.as_mut().expect("a read that was answered").found[0];
            if found.entries.is_empty() {
                continue;
            }
            let gone = found.entries.remove(rng.below(found.entries.len() as u64) as usize);
            found.count -= 1;
            if !is_doubtful(&store, &gone.key) {
                assert_eq!(store::check(&wrong).verdict, Overall::Violated, "{gone:?} {wrong:#?}");
                lost += 1;
            }
        }
    }
    assert!(stale > 1_000 && lost > 1_000, "{stale} stale, {lost} lost");
}

fn put(key: &str, lease: i64) -> Request {
    let then = vec![RequestOp::Put { key: key.into(), value: "1".into(), lease }];
    Request::Transaction { comparisons: vec![], then, otherwise: vec![] }
}

/// One client after the other; an answer without results for each revision.
fn sequence(operations: &[(Request, i64)]) -> Store {
    let operation = |(n, (request, revision)): (u32, &(Request, i64))| Operation {
        process: 0,
        invoked: 2 * n + 1,
        completed: 2 * n + 2,
        request: request.clone(),
        answer: Some(Answer { revision: *revision, ..Answer::default() }),
        origin: Default::default(),
    };
    Store { operations: (0..).zip(operations).map(operation).collect(), complete: true, ..Store::default() }
}

#[test]
fn a_put_needs_a_lease_that_was_granted_and_has_not_ended() {
    let grant = (Request::LeaseGrantOf { lease: 1 }, 1);
    let revoke = |revision| (Request::LeaseRevoke { lease: 1 }, revision);
    let verdict = |operations: &[(Request, i64)]| store::check(&sequence(operations)).verdict;
    assert_eq!(verdict(&[grant.clone(), (put("a", 1), 2)]), Overall::Holds);
    assert_eq!(verdict(&[grant.clone(), (put("a", 2), 2)]), Overall::Violated, "never granted");
    let ended = [grant.clone(), (put("a", 1), 2), revoke(3), (put("a", 1), 4)];
    assert_eq!(verdict(&ended), Overall::Violated, "it had ended");
    assert_eq!(verdict(&ended[..3]), Overall::Holds);
    assert_eq!(verdict(&[grant.clone(), (put("a", 1), 2), revoke(2)]), Overall::Violated, "`a` was left");
    assert_eq!(verdict(&[grant, (put("a", 0), 2), revoke(3)]), Overall::Violated, "nothing to delete");
}

#[test]
fn a_revision_that_nobody_made_is_an_error_only_if_nobody_is_missing() {
    let mut store = sequence(&[(put("a", 0), 2), (put("a", 0), 4)]);
    let report = store::check(&store);
    assert_eq!(report.verdict, Overall::Violated);
    assert!(
        report.to_human().contains("no write of this history can have made revision 3"),
        "{}",
        report.to_human()
    );
    store.complete = false;
    let report = store::check(&store);
    assert_eq!(report.verdict, Overall::Unknown);
    assert!(report.notes[0].contains("Check the whole folder"), "{:?}", report.notes);
}
