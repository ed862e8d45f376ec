//! Judges histories with planted outages, losses and second primaries.

mod history;

use super::harm::assert_no_improvement;
use super::{figures, measure, naive};
use firedrill_checkers::judge::Terms;
use firedrill_checkers::measure::{LeftOut, Measurement};
use firedrill_checkers::record::{Action, Failure, KeyIndex, Outcome, Purpose, Returned, SimTime};
use history::{FIRST_FAULT, Harm, Plan, Planted, SECOND, TICK};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::ops::Range;

fn harms() -> impl Strategy<Value = Harm> {
    prop_oneof![
        4 => Just(Harm::Outage),
        1 => Just(Harm::Stall),
        2 => (1..9_u64).prop_map(Harm::Loss),
        2 => any::<bool>().prop_map(|takes_all| Harm::SecondPrimary { takes_all }),
        3 => (1..4_u64).prop_map(Harm::Restart),
        2 => Just(Harm::Refusal),
        1 => Just(Harm::StaleReads),
        1 => Just(Harm::UnwrittenValue),
        6 => (0..3_u16).prop_map(Harm::CopyOut),
        2 => (0..3_u16, 1..3_u16).prop_map(|(first, count)| Harm::ArbitersOut { first, count }),
        2 => Just(Harm::Partition),
    ]
}

/// A period may begin before the first fault, and may outlast the load.
fn periods() -> impl Strategy<Value = Range<u64>> {
    (0..90_u64, 1..40_u64)
        .prop_map(|(first, ticks)| first * TICK + TICK / 2..(first + ticks) * TICK + TICK / 2)
}

fn plans() -> impl Strategy<Value = Plan> {
    let planted = prop::collection::vec((harms(), 0..2_u16, periods()), 0..8);
    let recovery = prop::option::of((2..9_u64).prop_map(|seconds| seconds * SECOND + TICK / 4));
    (1..3_u16, 0..4_u16, any::<bool>(), recovery, planted).prop_map(
        |(shards, arbiters, has_proxy, recovers_at, planted)| {
            let planted = planted.into_iter().map(|(harm, shard, period)| Planted {
                harm,
                shard: shard % shards,
                period,
            });
            Plan { shards, arbiters, has_proxy, recovers_at, planted: planted.collect() }
        },
    )
}

/// Long tests run only in the profile `gate`, which has debug assertions. Other builds try the first of the same cases.
const CASES: u32 = if cfg!(debug_assertions) { 150 } else { 30 };

proptest! {
    #![proptest_config(ProptestConfig { cases: CASES, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_second_implementation_agrees_on_planted_harm(plan in plans()) {
        let records = plan.records();
        prop_assert_eq!(figures(&measure(&records, &Terms::default())), naive::figures(&records, None));
    }

    #[test]
    fn added_harm_never_improves_a_run(plan in plans(), period in periods()) {
        assert_no_improvement(&plan.records(), &Terms::default(), SimTime(period.start)..SimTime(period.end));
    }
}

/// Measures a run of one shard. The periods are in seconds.
fn measured(plan: Plan, harms: &[(Harm, Range<u64>)]) -> Measurement {
    let planted = harms.iter().map(|(harm, seconds)| {
        let period = seconds.start * SECOND + TICK / 2..seconds.end * SECOND + TICK / 2;
        Planted { harm: *harm, shard: 0, period }
    });
    measure(&Plan { shards: 1, planted: planted.collect(), ..plan }.records(), &Terms::default())
}

/// Returns the counted and the full length of the longest outage in whole seconds, and the reason for their difference.
fn outage(arbiters: u16, harms: &[(Harm, Range<u64>)]) -> (f64, f64, Option<LeftOut>) {
    let outage =
        measured(Plan { arbiters, ..Plan::default() }, harms).rto.longest.expect("probes follow the fault");
    ((outage.counted.ms / 1e3).round(), (outage.elapsed.ms / 1e3).round(), outage.left_out)
}

#[test]
fn the_longest_outage_counts_and_not_the_first() {
    assert_eq!(outage(3, &[(Harm::Outage, 1..2), (Harm::Outage, 4..8)]), (4.0, 4.0, None));
    assert_eq!(outage(3, &[(Harm::Stall, 3..6)]), (3.0, 3.0, None));
}

#[test]
fn an_outage_of_the_workload_counts_although_it_spares_the_probes() {
    let mut records = Plan { shards: 1, ..Plan::default() }.records();
    let period = SimTime(3 * SECOND)..SimTime(7 * SECOND);
    for operation in &mut records.history.operations {
        if operation.purpose == Purpose::Workload && period.contains(&operation.invoked.at) {
            operation.outcome = Outcome::Fail(Failure::Rejected);
        }
    }
    let measured = measure(&records, &Terms::default());
    let outage = measured.rto.longest.expect("probes follow the fault");
    assert_eq!((outage.counted.ms / 1e3).round(), 4.0);
    assert_eq!(figures(&measured).outage, naive::figures(&records, None).outage);
}

#[test]
fn one_failure_excuses_no_time_whatever_it_takes_away() {
    let all = Harm::ArbitersOut { first: 0, count: 3 };
    assert_eq!(outage(3, &[(Harm::Outage, 2..8), (Harm::Partition, 2..8)]), (6.0, 6.0, None));
    assert_eq!(outage(3, &[(Harm::Outage, 2..8), (all, 2..8), (Harm::CopyOut(0), 2..8)]), (6.0, 6.0, None));
}

#[test]
fn time_is_left_out_only_while_several_failures_leave_no_majority() {
    let arbiter = |first| Harm::ArbitersOut { first, count: 1 };
    let harms = [(Harm::Outage, 2..8), (Harm::CopyOut(0), 2..8), (arbiter(0), 2..8), (arbiter(1), 3..7)];
    assert_eq!(outage(3, &harms), (2.0, 6.0, Some(LeftOut::NoMajority)));
    assert_eq!(outage(5, &harms), (6.0, 6.0, None));
}

#[test]
fn lost_arbiters_do_not_excuse_the_outage_of_an_untouched_primary() {
    let arbiter = |first| Harm::ArbitersOut { first, count: 1 };
    let harms = [(Harm::Outage, 2..8), (arbiter(0), 2..8), (arbiter(1), 3..7)];
    assert_eq!(outage(3, &harms), (6.0, 6.0, None));
}

#[test]
fn a_stale_read_of_a_register_leaves_the_rpo_unproven() {
    let terms = Terms { expectations: vec!["rpo.longest <= 1s".parse().unwrap()], ..Terms::default() };
    let lacks_evidence = |reads_old_value: bool| {
        let mut records = Plan { shards: 1, ..Plan::default() }.records();
        let key = KeyIndex(2);
        let mut written = Vec::new();
        for operation in records.history.operations.iter_mut().filter(|operation| operation.key == key) {
            if let Some(value) = operation.action.value() {
                operation.action = Action::Write(value);
                written.push(value);
            } else if reads_old_value && written.len() == 50 {
                operation.outcome = Outcome::Ok(Returned::Value(written.first().copied()));
            } else {
                operation.outcome = Outcome::Ok(Returned::Value(written.last().copied()));
            }
        }
        let measured = measure(&records, &terms);
        assert_eq!(measured.rpo.writes, Some(0));
        !measured.missing_evidence.is_empty()
    };
    assert!(lacks_evidence(true));
    assert!(!lacks_evidence(false));
}

#[test]
fn a_replica_is_behind_only_if_it_has_missed_a_surviving_write() {
    let harms = [(Harm::Partition, 2..5), (Harm::CopyOut(0), 4..7), (Harm::Outage, 4..8)];
    assert_eq!(outage(3, &harms), (1.0, 4.0, Some(LeftOut::NoCurrentCopy)));
    let with_loss = [&harms[..], &[(Harm::Loss(1), 2..4)]].concat();
    assert_eq!(outage(3, &with_loss), (4.0, 4.0, None));
}

#[test]
fn scattered_and_old_losses_count_in_full() {
    let loss = |plan, harms: &[(Harm, Range<u64>)]| {
        measured(plan, harms).rpo.longest.expect("a final state").length.ms
    };
    assert!((5_900.0..6_200.0).contains(&loss(Plan::default(), &[(Harm::Loss(30), 2..9)])));
    // These writes were lost 0.7 s and 0.4 s before the fault.
    assert!(loss(Plan::default(), &[(Harm::Loss(3), 0..1)]) > 0.7 * FIRST_FAULT as f64 / 1e3);
    let twice = [(Harm::Loss(1), 1..2), (Harm::CopyOut(1), 6..7), (Harm::Loss(1), 6..8)];
    assert!(loss(Plan::default(), &twice) > 6_900.0);
    assert!(
        (2_000.0..2_200.0).contains(&loss(Plan { recovers_at: Some(5 * SECOND), ..Plan::default() }, &twice))
    );
}

#[test]
fn writes_that_different_events_erased_are_different_losses() {
    let seconds = |harms: &[(Harm, Range<u64>)]| {
        let losses = measured(Plan::default(), harms).account.losses;
        Vec::from_iter(losses.iter().map(|loss| (loss.ms() / 1e3).round()))
    };
    assert_eq!(seconds(&[(Harm::Restart(1), 2..3), (Harm::Restart(1), 6..8)]), [1.0, 2.0]);
    let second = Harm::SecondPrimary { takes_all: false };
    assert_eq!(seconds(&[(second, 2..3), (second, 6..8)]), [1.0, 2.0]);
    // No failover explains these, so one event may have erased them all.
    assert_eq!(seconds(&[(Harm::Restart(3), 1..4), (Harm::Restart(3), 5..8)]), [7.0]);
}

#[test]
fn a_lost_write_is_no_outage() {
    assert_eq!(outage(3, &[(Harm::Loss(1), 2..8)]), (0.0, 0.0, None));
}

#[test]
fn refused_connections_are_an_outage_unless_all_arbiters_are_out() {
    let account = measured(Plan::default(), &[(Harm::Refusal, 2..6)]).account;
    let [refused] = &account.outages[..] else { panic!("{:?}", account.outages) };
    assert_eq!((refused.only_new_connections, (refused.counted_ms / 1e3).round()), (true, 4.0));
    let without =
        |count| outage(3, &[(Harm::Refusal, 2..6), (Harm::ArbitersOut { first: 0, count }, 2..6)]).0;
    assert_eq!([without(2), without(3)], [4.0, 0.0]);
}

#[test]
fn split_brain_needs_an_acknowledgement_of_each_primary() {
    for has_proxy in [false, true] {
        let lost = |takes_all| {
            let plan = Plan { has_proxy, ..Plan::default() };
            measured(plan, &[(Harm::SecondPrimary { takes_all }, 2..4)]).split_brain.lost_writes
        };
        assert_eq!([lost(false), lost(true)], [40, 0]);
    }
}
