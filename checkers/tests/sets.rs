//! Tests sets and counters. Small random histories are compared with a search over a plain model, and
//! recorded histories are imported.

use crate::generated::rng::Rng;
use firedrill_checkers::import::{self, Model as Kind, Options};
use firedrill_checkers::linear::model::{self, Call, Model};
use firedrill_checkers::linear::{self, Class, Overall};
use std::collections::BTreeSet;
use std::fmt::Write as _;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Does {
    Add(i64),
    Read(Vec<i64>),
}

/// A set, or a sum if `sums`: then a read shows one number.
struct Plain {
    sums: bool,
}

impl Model for Plain {
    type State = BTreeSet<i64>;
    type Operation = Does;

    fn initial(&self) -> BTreeSet<i64> {
        if self.sums { BTreeSet::from([0]) } else { BTreeSet::new() }
    }

    fn step(&self, state: &BTreeSet<i64>, operation: &Does) -> Option<BTreeSet<i64>> {
        match operation {
            Does::Add(amount) if self.sums => Some(state.iter().map(|sum| sum + amount).collect()),
            Does::Add(element) => Some(state.iter().chain([element]).copied().collect()),
            Does::Read(seen) => state.iter().eq(seen).then(|| state.clone()),
        }
    }
}

/// Up to four clients; what reads saw is sometimes one change old or new, or invented.
fn draw(rng: &mut Rng, plain: &Plain) -> Vec<Call<Does>> {
    let mut state = plain.initial();
    let mut calls = Vec::new();
    let mut now = 0;
    let mut last = state.clone();
    let mut free = [0_u64; 4];
    for n in 0..3 + rng.below(7) {
        let client = rng.below(4) as usize;
        now += 1 + rng.below(3);
        let invoked = now.max(free[client] + 1);
        let completed = invoked + 1 + rng.below(8);
        free[client] = completed;
        let amount = if plain.sums { rng.below(5) as i64 - 1 } else { (n + rng.below(2)) as i64 / 2 };
        let operation = if rng.percent(50) {
            last.clone_from(&state);
            state = plain.step(&state, &Does::Add(amount)).expect("adding is always possible");
            Does::Add(amount)
        } else {
            let mut seen: Vec<i64> = if rng.percent(20) { &last } else { &state }.iter().copied().collect();
            if rng.percent(5) {
                seen = vec![rng.below(4) as i64];
            }
            Does::Read(seen)
        };
        let is_read = matches!(operation, Does::Read(_));
        let completed = (is_read || !rng.percent(15)).then_some(completed);
        calls.push(Call { operation, invoked, completed });
    }
    calls
}

/// The calls as lines of Jepsen's, each by a client of its own.
fn written(calls: &[Call<Does>], plain: &Plain) -> String {
    let mut events: Vec<(u64, bool, usize)> = Vec::new();
    for (i, call) in calls.iter().enumerate() {
        events.push((call.invoked, false, i));
        events.extend(call.completed.map(|at| (at, true, i)));
    }
    events.sort_unstable();
    let mut text = String::new();
    for (_, is_end, i) in events {
        let kind = if is_end { "ok" } else { "invoke" };
        let (f, value) = match &calls[i].operation {
            Does::Add(amount) => ("add", amount.to_string()),
            Does::Read(_) if !is_end => ("read", "nil".to_owned()),
            Does::Read(seen) if plain.sums => ("read", seen[0].to_string()),
            Does::Read(seen) => (
                "read",
                format!("#{{{}}}", seen.iter().rev().map(i64::to_string).collect::<Vec<_>>().join(" ")),
            ),
        };
        writeln!(text, "{{:process {i}, :type :{kind}, :f :{f}, :value {value}}}").expect("memory takes it");
    }
    text
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn sets_and_counters_agree_with_a_search_over_a_plain_model() {
    for sums in [false, true] {
        let plain = Plain { sums };
        let mut rng = Rng::new(7);
        let mut holding = 0;
        let mut violated = 0;
        for _ in 0..6_000 {
            let calls = draw(&mut rng, &plain);
            let text = written(&calls, &plain);
            let kind = if sums { Kind::Counter } else { Kind::Set };
            let options = Options { model: Some(kind), ..Options::default() };
            let history = import::parse("h", text.clone().into_bytes(), &options).expect("a history");
            let report = linear::check_imported(&history, &linear::Options::default());
            let expected = model::check(&plain, &calls, None, &linear::Options::default()).verdict;
            assert_eq!(report.verdict, expected, "{text}{}", report.to_human());
            if expected == Overall::Holds {
                let order = linear::order(&history.columns, 0, &linear::Options::default());
                // Rows are numbered by invocation.
                let mut rows: Vec<usize> = (0..calls.len()).collect();
                rows.sort_by_key(|&i| (calls[i].invoked, i));
                let order: Option<Vec<usize>> =
                    order.map(|order| order.iter().map(|&row| rows[row as usize]).collect());
                let is_one = order.as_ref().is_none_or(|order| model::explains(&plain, &calls, order));
                assert!(is_one && (order.is_some() || !sums), "{text}{order:?}");
            }
            if expected == Overall::Holds {
                holding += 1;
            } else {
                violated += 1;
            }
        }
        assert!(holding > 500 && violated > 500, "{holding} hold, {violated} do not");
    }
}

fn found(text: &str) -> (Option<Kind>, Option<Class>) {
    let history = import::parse("h", text.as_bytes().to_vec(), &Options::default()).expect("a history");
    let report = linear::check_imported(&history, &linear::Options::default());
    (history.model, report.strongest().map(|(_, evidence)| evidence.class))
}

#[test]
fn what_reads_return_shows_whether_it_is_a_set_or_a_counter() {
    let history = |read: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :add, :value 2}} {{:process 0, :type :ok, :f :add, :value 2}}\n\
             {{:process 0, :type :invoke, :f :add, :value 3}} {{:process 0, :type :ok, :f :add, :value 3}}\n\
             {{:process 1, :type :invoke, :f :read, :value nil}} {{:process 1, :type :ok, :f :read, :value {read}}}"
        )
    };
    assert_eq!(found(&history("#{3 2}")), (Some(Kind::Set), None));
    assert_eq!(found(&history("[2 3]")), (Some(Kind::Set), None));
    assert_eq!(found(&history("[3]")), (Some(Kind::Set), Some(Class::LostWrite)));
    assert_eq!(found(&history("[2 3 4]")), (Some(Kind::Set), Some(Class::Phantom)));
    assert_eq!(found(&history("5")), (Some(Kind::Counter), None));
    assert_eq!(found(&history("3")), (Some(Kind::Counter), Some(Class::LostWrite)));
    assert_eq!(found(&history("6")), (Some(Kind::Counter), Some(Class::Phantom)));
}

#[test]
fn sets_may_stand_by_key_and_their_elements_may_be_pairs() {
    let history = |asked: &str, read: &str| {
        format!(
            "{{:process 0, :type :invoke, :f :add, :value [7 1]}} {{:process 0, :type :ok, :f :add, :value [7 1]}}\n\
             {{:process 1, :type :invoke, :f :read, :value {asked}}} {{:process 1, :type :ok, :f :read, :value {read}}}"
        )
    };
    assert_eq!(found(&history("[7 nil]", "[7 #{1}]")), (Some(Kind::Set), None));
    assert_eq!(found(&history("[7 nil]", "[7 []]")), (Some(Kind::Set), Some(Class::LostWrite)));
    assert_eq!(found(&history("[8 nil]", "[8 []]")), (Some(Kind::Set), None), "another set");
    assert_eq!(found(&history("nil", "#{[7 1]}")), (Some(Kind::Set), None));
    assert_eq!(found(&history("nil", "#{[1 7]}")), (Some(Kind::Set), Some(Class::Phantom)));
}

/// Redis answers nil for a key that is gone, as after a failover to an empty replica.
#[test]
fn a_set_or_counter_that_vanished_has_lost_what_was_added() {
    let line = |process: u8, kind: &str, f: &str, value: &str| {
        format!("{{\"process\": {process}, \"type\": \"{kind}\", \"f\": \"{f}\", \"value\": {value}}}\n")
    };
    let read = |value: &str| [line(1, "invoke", "read", "null"), line(1, "ok", "read", value)].concat();
    let added = [line(0, "invoke", "add", "5"), line(0, "ok", "add", "5")].concat();
    for (shown, kind) in [("5", Kind::Counter), ("[5]", Kind::Set)] {
        let vanished = [added.clone(), read(shown), read("null")].concat();
        assert!(matches!(found(&vanished), (Some(model), Some(_)) if model == kind), "{vanished}");
        // Nothing was there yet.
        let empty = [read("null"), added.clone(), read(shown)].concat();
        assert_eq!(found(&empty), (Some(kind), None), "{empty}");
    }
    // Jepsen's checkers take such a read as one that shows nothing. That is told.
    let edn = "{:process 0, :type :invoke, :f :add, :value 5} {:process 0, :type :ok, :f :add, :value 5}\n\
               {:process 1, :type :invoke, :f :read} {:process 1, :type :ok, :f :read, :value nil}";
    let judged = |nil_reads_tell| {
        let options = Options { nil_reads_tell, ..Options::default() };
        let history = import::parse("h", edn.into(), &options).expect("a history");
        (history.nil_reads_ignored, linear::check_imported(&history, &linear::Options::default()).verdict)
    };
    assert_eq!(judged(None), (1, Overall::Holds));
    assert_eq!(judged(Some(true)), (0, Overall::Violated));
}
