//! Tests that no limit holds for an outage that had not ended with the run.

use super::builder::*;
use crate::expect::{Verdict, parse};
use crate::measure::{Measurement, Span};
use crate::record::*;

/// Builds a run with an outage of 10 s, and a second one that begins at 47 s and lasts until `until`. Probes stop at 50 s.
fn two_outages(until: u64) -> Measurement {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 10_000, 100, A);
    builder.acked(100, 101, A);
    builder.kill(10_000, A);
    builder.bad_probes(10_000, 20_000, 100);
    builder.acked(10_000, 20_000, B);
    builder.mark(15_000, Mark::Declared, A);
    builder.promote(19_000, B);
    builder.good_probes(20_000, 47_000, 100, B);
    builder.bad_probes(47_000, until, 100);
    let completed = Some(builder.instant(47_500));
    builder.append(Purpose::Workload, "load", 47_000).completed = completed;
    if until < 50_000 {
        builder.good_probes(until, 50_000, 100, B);
        builder.acked(until, until + 1, B);
    }
    builder.survives_all_but(&[B, C], &[]);
    let mut run = builder.measure();
    run.extra.insert("last_fault.write_gap".to_owned(), 10_000.0);
    run
}

#[test]
fn no_limit_holds_while_a_short_outage_outlasts_the_run() {
    let ended = two_outages(49_000);
    let open = two_outages(50_000);
    let times = "rto rto.stable rto.weighted_mean write_gap unavail_total unavail_max clients.no_answer \
                 clients.longest_wait phases.detect phases.redirect phases.stabilise last_fault.write_gap";
    let limits = times.split(' ').map(|metric| format!("{metric}.max <= 1h"));
    let shares =
        ["slo.budget_used <= 1", "slo.hour_bad_share <= 1", "alerts.ratio <= 0.5"].map(str::to_owned);
    for text in limits.chain(shares) {
        let limit = parse(&text).expect("it is an expectation");
        assert_eq!(limit.judge(std::slice::from_ref(&ended)).verdict, Verdict::Ok, "{text}");
        let both = limit.judge(&[ended.clone(), open.clone()]);
        assert_eq!((both.verdict, both.censored), (Verdict::Inconclusive, true), "{text}");
    }
}

#[test]
fn the_lower_bound_is_the_longest_outage_that_was_seen() {
    let open = two_outages(50_000);
    assert_eq!(open.clients.no_answer, Some(Span { ms: 10_001.0, censored: true }));
    assert_eq!(open.rto.write_gap, Some(Span { ms: 10_100.0, censored: true }));
}

#[test]
fn a_loss_that_goes_on_to_the_end_has_no_upper_bound() {
    let mut builder = RunBuilder::new(60_000);
    builder.good_probes(0, 10_000, 100, A);
    builder.fault(10_000, "cut", A);
    builder.promote(12_000, B);
    builder.epoch(12_000, B, 2);
    let kept = builder.values_of(0, &[]).len();
    builder.good_probes(10_000, 50_000, 100, A);
    let lost = builder.values_of(0, &[]).split_off(kept);
    builder.survives_all_but(&[B, C], &lost);
    let run = [builder.measure()];
    for text in ["rpo.span <= 1h", "clients.lost_later <= 1h", "rpo.post <= 1h"] {
        let judged = parse(text).expect("it is an expectation").judge(&run);
        assert_eq!((judged.verdict, judged.censored), (Verdict::Inconclusive, true), "{text}");
    }
}

#[test]
fn an_outage_has_ended_if_one_of_two_probes_is_served() {
    let mut builder = RunBuilder::new(60_000);
    let stuck = builder.node("probe-2", NodeClass::Probe, None);
    builder.good_probes(0, 10_000, 100, A);
    builder.kill(10_000, A);
    builder.bad_probes(10_000, 15_000, 100);
    builder.good_probes(15_000, 50_000, 100, B);
    (20_000..50_000).step_by(100).for_each(|ms| builder.probe(ms, None, A).client = stuck);
    builder.survives_all_but(&[B, C], &[]);
    let run = builder.measure();
    let ended = |ms| Some(Span { ms, censored: false });
    assert_eq!((run.rto.first, run.rto.write_gap), (ended(5_001.0), ended(5_100.0)));
    assert_eq!(run.clients.no_answer, ended(5_001.0));
    assert!(run.rto.stable.is_some_and(|stable| stable.censored));
}
