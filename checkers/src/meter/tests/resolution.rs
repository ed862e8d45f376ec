//! Tests the figures of runs whose probes have a `resolution`.

use super::builder::*;
use super::exactly;
use crate::measure::Measurement;
use crate::meter::MeterOptions;

/// Builds a run with a probe every 100 ms up to a fault at 10 s.
fn until_the_fault() -> RunBuilder {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 10_000, 100, A);
    builder.fault(10_000, "pause", A);
    builder
}

fn measure(mut builder: RunBuilder) -> Measurement {
    builder.survives_all_but(&[A, B, C], &[]);
    builder.measure_with(&MeterOptions {
        deadline: at(2_000),
        resolution: Some(at(100)),
        regular_interval: Some(at(100)),
        ..MeterOptions::default()
    })
}

#[test]
fn a_wait_within_the_deadline_is_recovery_time() {
    let mut builder = until_the_fault();
    (10_000..11_000).step_by(50).for_each(|ms| _ = builder.probe(ms, Some(11_040), A));
    builder.good_probes(11_100, 50_000, 100, A);
    let m = measure(builder);
    assert_eq!((m.rto.first, m.clients.no_answer), (exactly(1_040.0), exactly(1_040.0)));
}

#[test]
fn the_first_good_answer_ends_an_outage_even_if_it_overtakes_other_probes() {
    let mut builder = until_the_fault();
    builder.bad_probes(10_000, 14_500, 50);
    builder.probe(14_500, Some(15_500), A);
    builder.bad_probes(14_550, 15_000, 50);
    builder.good_probes(15_000, 50_000, 100, A);
    let m = measure(builder);
    assert_eq!((m.rto.first, m.clients.no_answer), (exactly(5_001.0), exactly(5_001.0)));
    assert_eq!(m.rto.resolution_ms, Some(100.0));
    let used = m.service.expect("probes have failed").hour_bad_share;
    assert!((used * 3_600.0 - 5.0).abs() < 0.2, "the further probes do not count as requests: {used}");
}

#[test]
fn a_slow_answer_long_after_the_fault_is_no_recovery_time() {
    let mut builder = until_the_fault();
    builder.good_probes(10_000, 30_000, 100, A);
    builder.probe(30_000, Some(30_090), A);
    builder.good_probes(30_100, 50_000, 100, A);
    let m = measure(builder);
    assert_eq!((m.rto.first, m.clients.no_answer), (exactly(0.0), exactly(90.0)));
}

#[test]
fn a_wait_does_not_hide_the_outage_that_follows_it() {
    let mut builder = until_the_fault();
    builder.probe(10_000, Some(10_090), A);
    builder.good_probes(10_100, 15_000, 100, A);
    builder.bad_probes(15_000, 18_000, 50);
    builder.good_probes(18_000, 50_000, 100, A);
    assert_eq!(measure(builder).rto.first, exactly(8_001.0));
}
