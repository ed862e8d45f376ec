//! Tests that counts cover only the workload and do not depend on the probes, while times use both.

use super::builder::*;
use crate::measure::Measurement;
use crate::record::{Action, Mark, Outcome, Purpose, Value};

/// The values of the probes that were sent since there were `known` of them.
fn probes_since(builder: &mut RunBuilder, known: usize) -> Vec<Value> {
    let key = builder.key("probe", 0).0 as usize;
    builder.values_of(key, &[]).split_off(known)
}

/// From 10 s to 40 s, `A` acknowledges three writes of the workload and a probe every so many milliseconds, and loses them all.
fn two_primaries(every: u64) -> Measurement {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 10_000, every, A);
    builder.fault(10_000, "cut", A);
    builder.promote(15_000, B);
    let known = probes_since(&mut builder, 0).len();
    builder.good_probes(10_000, 40_001, every, A);
    let mut lost = probes_since(&mut builder, known);
    lost.extend([12_000, 20_000, 30_000].map(|ms| builder.acked(ms, ms + 1, A)));
    builder.demote(40_100, A);
    builder.acked(41_000, 41_001, B);
    builder.survives_all_but(&[B], &lost);
    builder.measure()
}

#[test]
fn lost_and_divergent_writes_do_not_depend_on_the_probes() {
    for (every, probes) in [(10, 3_001), (500, 61)] {
        let m = two_primaries(every);
        assert_eq!((m.rpo.writes, m.rpo.bytes, m.rpo.causes.stale_primary), (Some(3), Some(30), 3));
        assert_eq!((m.rpo.probe_writes, m.rpo.probe_causes.stale_primary), (Some(probes), probes));
        assert_eq!((m.rpo.survived_between, m.split_brain.divergent_writes), (1, 2));
        assert!(m.split_brain.probe_divergent_writes > 0 && m.split_brain.grade == 4);
        assert_eq!((m.rpo.span_ms, m.clients.lost_later_ms), (Some(30_000.0), Some(30_000.0)));
    }
}

#[test]
fn the_time_between_two_losses_is_not_part_of_the_window() {
    let mut builder = RunBuilder::new(90_000);
    let mut lost = Vec::new();
    for (from, node) in [(0, A), (40_000, B)] {
        builder.good_probes(from, from + 20_000, 100, node);
        let known = probes_since(&mut builder, 0).len();
        builder.good_probes(from + 20_000, from + 22_001, 100, node);
        lost.extend(probes_since(&mut builder, known));
    }
    builder.survives_all_but(&[C], &lost);
    let rpo = builder.measure().rpo;
    assert_eq!((rpo.span_ms, rpo.periods), (Some(4_000.0), 2));
}

#[test]
fn the_pauses_of_a_slow_client_are_part_of_the_window() {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 50_000, 100, B);
    let lost = [10_000, 20_000, 30_000].map(|ms| builder.acked(ms, ms + 1, A));
    builder.survives_all_but(&[B], &lost);
    let rpo = builder.measure().rpo;
    assert_eq!((rpo.span_ms, rpo.periods), (Some(20_000.0), 1));
}

#[test]
fn stale_reads_and_duplicates_of_the_probes_are_counted_apart() {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 200, 100, A);
    let key = builder.key("probe", 0);
    let completed = Some(builder.instant(1_001));
    let nothing = builder.list(key, &[]);
    let read = builder.operation(Purpose::Probe, key, Action::Read, 1_000);
    read.completed = completed;
    read.outcome = Outcome::Ok(nothing);
    builder.final_read("probe", A, &[1, 2, 2]);
    let m = builder.measure();
    assert_eq!((m.reads.stale, m.reads.answered, m.reads.probe_stale), (0, 0, 1));
    assert_eq!((m.rpo.duplicates, m.rpo.probe_duplicates), (0, 1));
}

#[test]
fn a_failover_that_is_announced_after_the_first_good_probe_is_not_missed() {
    let missed = |promoted: bool| {
        let mut builder = RunBuilder::new(90_000);
        builder.good_probes(0, 10_000, 100, A);
        builder.kill(10_000, A);
        builder.bad_probes(10_000, 45_000, 100);
        builder.good_probes(45_000, 80_000, 100, B);
        if promoted {
            builder.mark(45_700, Mark::Promoted, B);
        }
        builder.survives_all_but(&[B], &[]);
        let failover = builder.measure().failover;
        (failover.count, failover.missed)
    };
    assert_eq!((missed(true), missed(false)), ((1, 0), (0, 1)));
}
