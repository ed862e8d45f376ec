//! Tests which anomalies fail a run, and when a run has tested nothing.

use super::{measure, planted};
use firedrill_checkers::expect::registry::find;
use firedrill_checkers::judge::{ConditionalPromise, Promises, StoryFact, Terms};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::transactions::{Abilities, Statements, Style};
use firedrill_checkers::record::{
    Action, Instant, KeyIndex, KeyInfo, NodeClass, NodeIndex, NodeInfo, Operation, Outcome, Purpose, Records,
    Returned, Shard, SimTime,
};
use firedrill_checkers::transactions::Level;

const WRITE_SKEW: &str = "1 a= b+1, 2 b= a+2";

fn metric(measured: &Measurement, name: &str) -> Option<f64> {
    (find(name).expect("a metric").read)(measured).map(|it| it.value)
}

fn abilities(records: &mut Records) -> &mut Abilities {
    records.transactions.as_mut().unwrap().abilities.as_mut().unwrap()
}

fn promise(isolation: Option<&str>, model: Level) -> ConditionalPromise {
    let when = isolation.map(|it| ("isolation".to_owned(), vec![it.to_owned()])).into_iter().collect();
    ConditionalPromise { when, model, source: "the manual".to_owned() }
}

fn promising(model: Level) -> Promises {
    Promises { of_server: vec![promise(None, model)], ..Promises::default() }
}

fn breaks(text: &str, setting: (&str, &str), promises: &Promises) -> bool {
    let mut records = planted(text);
    abilities(&mut records).settings.insert(setting.0.to_owned(), setting.1.to_owned());
    let measured = measure(&records, &Terms { promises: promises.clone(), ..Terms::default() });
    metric(&measured, "transactions.broken").expect("it is always known") > 0.0
}

#[test]
fn the_first_fitting_promise_applies_unless_the_user_demands_more() {
    let of_server =
        vec![promise(Some("Serializable"), Level::Serializable), promise(None, Level::SnapshotIsolation)];
    let mut promises = Promises { of_server, ..Promises::default() };
    assert!(breaks(WRITE_SKEW, ("isolation", "serializable"), &promises));
    assert!(!breaks(WRITE_SKEW, ("isolation", "repeatable read"), &promises));
    promises.demand = Some(Level::ReadCommitted);
    assert!(breaks(WRITE_SKEW, ("isolation", "serializable"), &promises));
    promises.demand = Some(Level::Serializable);
    assert!(breaks(WRITE_SKEW, ("isolation", "repeatable read"), &promises));
}

#[test]
fn replicas_break_a_promise_only_by_a_demand_or_by_impossible_elements() {
    let mut promises = promising(Level::StrictSerializable);
    assert!(!breaks("1 a+1 | 1r a=", ("", ""), &promises));
    assert!(breaks("1x a+1 | 1r a=1", ("", ""), &promises));
    promises.demand_of_replicas = Some(Level::SessionSerializable);
    assert!(breaks("1 a+1 | 1r a=", ("", ""), &promises));
    assert!(!breaks("1 a+1 | 2r a=", ("", ""), &promises));
}

#[test]
fn two_holders_break_the_promise_of_fenced_locks_or_a_demand() {
    let two_holders = |locks, promises| breaks("1l a= a+1, 2l a= a+2", ("locks", locks), &promises);
    assert!(two_holders("fenced", promising(Level::StrictSerializable)));
    assert!(two_holders("fenced", promising(Level::Serializable)));
    let after_fault = |promises| breaks("! | 1l a= a+1, 2l a= a+2 | 3f a=1", ("locks", "fenced"), &promises);
    assert!(after_fault(promising(Level::StrictSerializable)));
    assert!(!after_fault(promising(Level::Serializable)));
    assert!(!two_holders("unfenced", promising(Level::StrictSerializable)));
    assert!(two_holders("unfenced", Promises { demand: Some(Level::ReadCommitted), ..Promises::default() }));
}

/// Adds appends to one key of the history, of which each overlaps the one before.
fn add_overlapping_appends(records: &mut Records, count: u64) {
    let instant = |seq| Instant { at: SimTime(seq), seq };
    records.history.keys.push(KeyInfo::default());
    records.history.operations.extend((0..count).map(|n| Operation {
        process: n as u32,
        client: NodeIndex(0),
        purpose: Purpose::Workload,
        key: KeyIndex(0),
        action: Action::Append(n),
        bytes: 1,
        invoked: instant(2 * n),
        completed: Some(instant(2 * n + 3)),
        outcome: Outcome::Ok(Returned::Done),
        answered_by: None,
    }));
    let name = "node".to_owned();
    let node = NodeInfo {
        host: name.clone(),
        zone: name.clone(),
        region: name.clone(),
        name,
        class: NodeClass::Data,
        shard: Some(Shard(0)),
    };
    records.topology.nodes.push(node);
}

#[test]
fn a_lost_commit_fails_a_run_that_forbids_any_loss_once() {
    let mut records = planted("1 a+1 | ! | 9f a=");
    let judge = |records: &Records, expectation: &str| {
        let promises = promising(Level::StrictSerializable);
        measure(
            records,
            &Terms { expectations: vec![expectation.parse().unwrap()], promises, ..Terms::default() },
        )
    };
    assert_eq!(metric(&judge(&records, "rpo.writes_max <= 0"), "transactions.broken"), Some(1.0));
    assert_eq!(metric(&judge(&records, "rpo.writes_max <= 5"), "transactions.broken"), Some(0.0));

    add_overlapping_appends(&mut records, 1);
    let end = Instant { at: SimTime(9_000_000), seq: 9_000_000 };
    records.history.operations.push(Operation {
        purpose: Purpose::FinalRead { node: NodeIndex(0) },
        action: Action::Read,
        invoked: end,
        completed: Some(end),
        outcome: Outcome::Ok(Returned::List { shared: 0, tail: Vec::new() }),
        ..records.history.operations[0].clone()
    });
    let measured = judge(&records, "rpo.writes_max <= 0");
    let figures =
        ["rpo.writes", "transactions.lost", "transactions.broken"].map(|name| metric(&measured, name));
    assert_eq!(figures, [Some(1.0), Some(1.0), Some(0.0)]);
}

#[test]
fn counts_are_unknown_where_nothing_was_tested() {
    for records in [Records::default(), planted("1 a+1 | 2 a=1")] {
        let measured = measure(&records, &Terms::default());
        assert_eq!(metric(&measured, "transactions.broken"), Some(0.0));
        for name in ["transactions.anomalies", "transactions.write_skews", "replica_reads.stale"] {
            assert_eq!(metric(&measured, name), None, "{name}");
        }
    }
    let measured = measure(&planted(WRITE_SKEW), &Terms::default());
    assert_eq!(metric(&measured, "transactions.write_skews"), Some(1.0));
    assert_eq!(metric(&measured, "transactions.lost_updates"), Some(0.0));
}

#[test]
fn contention_needs_enough_concurrent_operations_and_transactions() {
    let missing = |operations, readers: usize, reads_replicas, more: &str| {
        let mut records = planted(&format!("1 a+1{} {more}", ", 2 a=".repeat(readers)));
        add_overlapping_appends(&mut records, operations);
        abilities(&mut records).statements.insert(Style::Transaction, Statements::default());
        abilities(&mut records).reads_replicas = reads_replicas;
        measure(&records, &Terms { evidence: vec![StoryFact::Contention], ..Terms::default() })
            .missing_evidence
            .concat()
    };
    assert_eq!(missing(11, 10, false, ""), "");
    assert_eq!(missing(11, 10, true, "| 3r a=1"), "");
    assert!(missing(10, 10, false, "").contains("only 9 of the 10 necessary operations"));
    assert!(missing(11, 9, false, "").contains("needs 10 concurrent transactions, and there were only 9"));
    assert!(missing(11, 10, true, "").contains("replicas were not tested"));
}

#[test]
fn contention_needs_no_transactions_unless_a_model_is_demanded() {
    let mut records = Records::default();
    add_overlapping_appends(&mut records, 11);
    let mut terms = Terms { evidence: vec![StoryFact::Contention], ..Terms::default() };
    assert!(measure(&records, &terms).missing_evidence.is_empty());
    terms.promises.demand = Some(Level::Serializable);
    assert_eq!(measure(&records, &terms).missing_evidence.len(), 1);
}
