//! Tests the checking of locks: who holds a lock, who may release it, and how violations are described.

use crate::generated::rng::Rng;
use firedrill_checkers::import::{self, Options};
use firedrill_checkers::linear::model::{self, Call, Model};
use firedrill_checkers::linear::{self, Class, Overall, Report};
use std::fmt::Write as _;

/// Own lines of acquires and releases that all succeeded, one after another.
fn in_turn(events: &[(u8, &str)]) -> String {
    let line = |kind: &str, (process, f): &(u8, &str)| {
        format!("{{\"process\": {process}, \"type\": \"{kind}\", \"f\": \"{f}\", \"key\": \"cron\"}}\n")
    };
    events.iter().flat_map(|event| [line("invoke", event), line("ok", event)]).collect()
}

fn judged(text: &str, only_holder_releases: Option<bool>) -> Report {
    let options = Options { only_holder_releases, ..Options::default() };
    let history = import::parse("h", text.as_bytes().to_vec(), &options).expect("a history");
    linear::check_imported(&history, &linear::Options::default())
}

fn class(text: &str) -> Option<Class> {
    judged(text, None).strongest().map(|(_, evidence)| evidence.class)
}

#[test]
fn a_lock_is_held_by_one_at_a_time() {
    let twice = in_turn(&[(0, "acquire"), (1, "acquire")]);
    assert_eq!(class(&twice), Some(Class::TwoHolders));
    let report = judged(&twice, None).to_human();
    for part in ["lock held by two", "process 0: acquire", "process 1: acquire", "got it too"] {
        assert!(report.contains(part), "{report}");
    }
    assert!(!report.contains("read"), "{report}");
    assert_eq!(class(&in_turn(&[(0, "acquire"), (0, "release"), (1, "acquire")])), None);
}

#[test]
fn a_lock_is_released_by_its_holder() {
    assert_eq!(class(&in_turn(&[(0, "release")])), Some(Class::UnheldRelease));
    assert_eq!(
        class(&in_turn(&[(0, "acquire"), (0, "release"), (0, "release")])),
        Some(Class::UnheldRelease)
    );
    let by_another = in_turn(&[(0, "acquire"), (1, "release"), (2, "acquire")]);
    let report = judged(&by_another, None).to_human();
    assert!(report.contains("a client released the lock of another one"), "{report}");
    assert_eq!(judged(&by_another, Some(false)).verdict, Overall::Holds);
    // Knossos's mutex has no holder.
    let edn = by_another.replace("\"key\": \"cron\"", ":value nil").replace("\"process\":", ":process");
    let edn = edn.replace("\"type\": \"", ":type :").replace("\"f\": \"", ":f :").replace('"', "");
    assert_eq!(judged(&edn, None).verdict, Overall::Holds, "{edn}");
    assert_eq!(judged(&edn, Some(true)).verdict, Overall::Violated);
}

/// A lock that its holder alone releases, or anyone.
struct Lock {
    only_holder_releases: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Does {
    Acquire(u8),
    Release(u8),
}

impl Model for Lock {
    type State = Option<u8>;
    type Operation = Does;

    fn initial(&self) -> Option<u8> {
        None
    }

    fn step(&self, holder: &Option<u8>, operation: &Does) -> Option<Option<u8>> {
        match (holder, operation) {
            (None, Does::Acquire(client)) => Some(Some(*client)),
            (Some(holder), Does::Release(client)) => {
                (!self.only_holder_releases || holder == client).then_some(None)
            }
            _ => None,
        }
    }
}

/// Operations of three clients at random times, some of unknown outcome.
fn draw(rng: &mut Rng) -> Vec<Call<Does>> {
    let mut calls = Vec::new();
    let mut now = 0;
    let mut free = [0_u64; 3];
    let mut has = [false; 3];
    for _ in 0..2 + rng.below(6) {
        let client = rng.below(3) as usize;
        now += 1 + rng.below(4);
        let invoked = now.max(free[client] + 1);
        let completed = invoked + 1 + rng.below(5);
        free[client] = completed;
        let releases = has[client] != rng.percent(10);
        has[client] = !releases;
        let operation = if releases { Does::Release(client as u8) } else { Does::Acquire(client as u8) };
        calls.push(Call { operation, invoked, completed: (!rng.percent(15)).then_some(completed) });
    }
    calls
}

fn written(calls: &[Call<Does>]) -> String {
    // A client goes on after an unknown outcome, so that one is told at once.
    let mut events: Vec<(u64, u8, usize)> = Vec::new();
    for (i, call) in calls.iter().enumerate() {
        events.push((call.invoked, 0, i));
        events.push(call.completed.map_or((call.invoked, 1, i), |at| (at, 2, i)));
    }
    events.sort_unstable();
    let mut text = String::new();
    for (_, kind, i) in events {
        let kind = match kind {
            0 => "invoke",
            1 => "info",
            _ => "ok",
        };
        let (f, client) = match calls[i].operation {
            Does::Acquire(client) => ("acquire", client),
            Does::Release(client) => ("release", client),
        };
        writeln!(text, "{{\"process\": {client}, \"type\": \"{kind}\", \"f\": \"{f}\"}}")
            .expect("memory takes it");
    }
    text
}

#[test]
fn locks_agree_with_a_search_over_a_plain_model() {
    for only_holder_releases in [false, true] {
        let lock = Lock { only_holder_releases };
        let mut rng = Rng::new(11);
        let mut tally = [0; 3];
        for _ in 0..5_000 {
            let calls = draw(&mut rng);
            let text = written(&calls);
            let report = judged(&text, Some(only_holder_releases));
            let expected = model::check(&lock, &calls, None, &linear::Options::default()).verdict;
            assert_eq!(report.verdict, expected, "{text}{}", report.to_human());
            let Some((_, evidence)) = report.strongest() else {
                tally[0] += 1;
                continue;
            };
            let is_named = evidence.class != Class::NoOrder;
            tally[if is_named { 1 } else { 2 }] += 1;
            assert!(!report.to_human().contains("start value"), "{}", report.to_human());
        }
        assert!(tally[0] > 500 && tally[1] > 500 && tally[2] < tally[1] / 2, "{tally:?}");
    }
}
