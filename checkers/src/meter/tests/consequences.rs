//! Tests to which fault a late outage belongs, and which failovers follow a real loss of the primary.

use super::builder::*;
use super::exactly;
use crate::measure::Measurement;
use crate::record::*;

/// Builds a run of 200 s in which writes fail for 3 s from `from` on.
fn outage_from(from: u64) -> RunBuilder {
    let mut builder = RunBuilder::new(200_000);
    builder.good_probes(0, from, 100, A);
    builder.bad_probes(from, from + 3_000, 100);
    builder.good_probes(from + 3_000, 190_000, 100, B);
    builder
}

fn command(builder: &mut RunBuilder, ms: u64, target: NodeIndex, planned: bool) {
    let fault = builder.fault(ms, "command", target);
    fault.healed = Some(fault.began);
    fault.planned = planned;
}

fn passing(builder: &mut RunBuilder, kind: &str, target: NodeIndex, (from, until): (u64, u64)) {
    builder.fault(from, kind, target).healed = Some(Instant { at: at(until), seq: u64::MAX });
}

fn pod_step(builder: &mut RunBuilder, ms: u64, step: &str) {
    builder.observe(ms, C, Fact::Note(format!("{KUBERNETES_STEP}pod {step}")));
}

/// Returns the recovery time and the longest outage that belongs to no fault.
fn times(mut builder: RunBuilder) -> (f64, f64) {
    builder.survives_all_but(&[B], &[]);
    let Measurement { rto, clients, .. } = builder.measure();
    (rto.first.expect("it has a fault").ms, clients.unprovoked.expect("it has probes").ms)
}

#[test]
fn an_outage_at_the_end_of_a_grace_period_is_recovery_time() {
    for grace in [30_100, 120_000] {
        let mut builder = outage_from(10_000 + grace);
        command(&mut builder, 10_000, A, true);
        builder.life(10_000 + grace, A, Life::Killed);
        assert_eq!(times(builder), (grace as f64 + 3_001.0, 0.0));
    }
}

#[test]
fn an_outage_long_after_the_last_consequence_belongs_to_no_fault() {
    let mut builder = outage_from(60_000);
    command(&mut builder, 10_000, C, true);
    pod_step(&mut builder, 10_010, "host-c is being deleted");
    builder.life(11_000, C, Life::Exited);
    pod_step(&mut builder, 11_100, "host-c is gone");
    builder.life(12_000, C, Life::Up);
    pod_step(&mut builder, 12_000, "host-c has started");
    pod_step(&mut builder, 20_000, "host-c is ready");
    builder.life(60_000, A, Life::Exited);
    assert_eq!(times(builder), (0.0, 3_001.0));
}

#[test]
fn a_fault_unfolds_while_a_pod_is_in_transition() {
    for (step, end) in [
        ("proxy-7d is being deleted", "proxy-7d is gone"),
        ("host-a is evicted", "host-a is gone"),
        ("host-c cannot be scheduled", "host-c is ready"),
    ] {
        let mut builder = outage_from(100_000);
        command(&mut builder, 10_000, C, false);
        pod_step(&mut builder, 11_000, step);
        pod_step(&mut builder, 100_100, end);
        assert_eq!(times(builder), (93_001.0, 0.0), "{step}");
    }
}

#[test]
fn a_rollout_unfolds_across_its_pauses() {
    let mut builder = outage_from(100_000);
    command(&mut builder, 10_000, A, true);
    for (ms, pod) in [(10_100, "host-c"), (99_900, "host-a")] {
        pod_step(&mut builder, ms, &format!("{pod} is being deleted"));
        pod_step(&mut builder, ms + 1_000, &format!("{pod} is gone"));
    }
    assert_eq!(times(builder), (93_001.0, 0.0));
}

#[test]
fn a_fault_unfolds_during_a_restart_back_off() {
    let mut builder = outage_from(110_000);
    passing(&mut builder, "crash", C, (10_000, 11_000));
    for (ms, life) in
        [(10_000, Life::Killed), (11_000, Life::Up), (12_000, Life::Exited), (105_000, Life::Up)]
    {
        builder.life(ms, C, life);
    }
    assert_eq!(times(builder), (103_001.0, 0.0));
}

#[test]
fn a_harmless_later_fault_takes_no_outage_away() {
    let mut deleted = outage_from(40_100);
    command(&mut deleted, 10_000, A, true);
    passing(&mut deleted, "pause", C, (30_000, 31_000));
    deleted.life(40_100, A, Life::Killed);
    assert_eq!(times(deleted), (33_101.0, 0.0));

    let mut never_healed = outage_from(100_000);
    never_healed.fault(10_000, "disk", A);
    passing(&mut never_healed, "pause", C, (30_000, 31_000));
    assert_eq!(times(never_healed), (93_001.0, 0.0));
}

/// Returns the numbers of false, needless and unwanted failovers if `b` is promoted at 80 s.
fn judged(before: impl Fn(&mut RunBuilder)) -> (u32, u32, Option<u32>) {
    let mut builder = outage_from(80_000);
    before(&mut builder);
    builder.mark(79_900, Mark::Declared, A);
    builder.promote(80_000, B);
    builder.survives_all_but(&[B], &[]);
    let failover = builder.measure().failover;
    assert_eq!(failover.count, 1);
    (failover.false_failovers, failover.needless, failover.unwanted)
}

#[test]
fn a_failover_after_a_real_loss_of_the_primary_is_never_unwanted() {
    for life in [Life::Killed, Life::HostLost, Life::Exited] {
        let back_in_time = judged(|builder| {
            passing(builder, "crash", A, (75_000, 76_000));
            builder.life(75_000, A, life);
            builder.life(76_000, A, Life::Up);
        });
        assert_eq!(back_in_time, (0, 0, Some(0)), "{life:?}");
    }
    let stopped_by_itself = judged(|builder| {
        passing(builder, "pause", C, (70_000, 71_000));
        builder.life(79_000, A, Life::Exited);
    });
    let handed_over = judged(|builder| {
        command(builder, 70_000, A, true);
        passing(builder, "dns", C, (71_000, 72_000));
        builder.life(85_000, A, Life::Exited);
    });
    let evicted = judged(|builder| pod_step(builder, 79_000, "host-a is evicted"));
    assert_eq!([stopped_by_itself, handed_over, evicted], [(0, 0, Some(0)); 3]);
}

#[test]
fn an_earlier_restart_does_not_excuse_an_unrelated_failover() {
    let restart = |builder: &mut RunBuilder, ms: u64| {
        passing(builder, "crash", A, (ms, ms + 1_000));
        builder.life(ms, A, Life::Killed);
        builder.life(ms + 1_000, A, Life::Up);
    };
    assert_eq!(judged(|builder| restart(builder, 10_000)).2, Some(1));
    let cut_later = judged(|builder| {
        restart(builder, 70_000);
        passing(builder, "cut", A, (75_000, 76_000));
    });
    assert_eq!(cut_later.2, Some(1));
}

#[test]
fn a_short_outage_does_not_hide_the_longer_one_of_a_planned_action() {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 10_000, 100, A);
    command(&mut builder, 10_000, A, true);
    builder.bad_probes(10_000, 10_200, 100);
    builder.good_probes(10_200, 41_000, 100, A);
    builder.life(41_000, A, Life::Killed);
    builder.bad_probes(41_000, 44_000, 100);
    builder.good_probes(44_000, 50_000, 100, B);
    builder.survives_all_but(&[B], &[]);
    assert_eq!(builder.measure().rto.first, exactly(34_001.0));
}
