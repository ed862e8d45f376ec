//! Tests the parsing of expectations, the error messages for invalid ones, and their evaluation.

use super::aggregate::Percentiles;
use super::registry::{METRICS, Unit};
use super::*;
use crate::measure::{Linearizability, Span};
use crate::stats::{Distribution, Sample};

fn read(text: &str) -> Expectation {
    parse(text).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn refuse(text: &str) -> ParseError {
    parse(text).expect_err(text)
}

fn recovered(ms: f64) -> Measurement {
    let mut run = Measurement { faults: 1, faults_effective: 1, ..Measurement::default() };
    run.rto.first = Some(Span { ms, censored: false });
    run.rpo.writes = Some(0);
    run
}

fn never_recovered(ms: f64) -> Measurement {
    let mut run = recovered(ms);
    run.rto.first = Some(Span { ms, censored: true });
    run
}

fn with(change: impl Fn(&mut Measurement)) -> Measurement {
    let mut run = recovered(1.0);
    change(&mut run);
    run
}

#[test]
fn every_form_of_an_expectation_is_read() {
    for (text, aggregation, operator, bound) in [
        ("rto.p99 <= 12s", Aggregation::Percentile(990), Operator::AtMost, 12_000.0),
        ("rto.max < 30s", Aggregation::Max, Operator::Below, 30_000.0),
        ("rpo.writes_max == 0", Aggregation::Max, Operator::Equal, 0.0),
        ("rpo.bytes_max <= 1024B", Aggregation::Max, Operator::AtMost, 1024.0),
        ("rpo.bytes<=1.5KiB", Aggregation::EachRun, Operator::AtMost, 1536.0),
        ("rpo.time_ms_max <= 200ms", Aggregation::Max, Operator::AtMost, 200.0),
        ("split_brain.grade <= 1", Aggregation::EachRun, Operator::AtMost, 1.0),
        ("split_brain.ms.max <= 250us", Aggregation::Max, Operator::AtMost, 0.25),
        ("failovers >= 1", Aggregation::EachRun, Operator::AtLeast, 1.0),
        ("linearizable", Aggregation::EachRun, Operator::Equal, 1.0),
        ("not linearizable", Aggregation::EachRun, Operator::Equal, 0.0),
        ("converged == false", Aggregation::EachRun, Operator::Equal, 0.0),
        ("phases.detect.p50 < 2m", Aggregation::Percentile(500), Operator::Below, 120_000.0),
        ("false_failovers == 0", Aggregation::EachRun, Operator::Equal, 0.0),
        ("stuck == 0", Aggregation::Sum, Operator::Equal, 0.0),
        ("rto.censored == 0", Aggregation::Sum, Operator::Equal, 0.0),
        ("extra.restore_ms.p50 <= 200ms", Aggregation::Percentile(500), Operator::AtMost, 200.0),
        ("extra.replication_lag != 7", Aggregation::EachRun, Operator::Unequal, 7.0),
        ("  rto.first.p999  >  1h ", Aggregation::Percentile(999), Operator::Above, 3_600_000.0),
    ] {
        let found = read(text);
        assert_eq!(
            (found.aggregation, found.operator, found.bound),
            (aggregation, operator, bound),
            "{text}"
        );
        assert_eq!(found.to_string(), text.trim());
    }
}

#[test]
fn every_metric_has_one_name_and_can_be_read_back() {
    let mut names: Vec<&str> =
        METRICS.iter().flat_map(|m| m.aliases.iter().copied().chain([m.name])).collect();
    let all = names.len();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), all, "no name means two metrics");
    for metric in METRICS {
        let text = match metric.unit {
            Unit::Time => format!("{} <= 1s", metric.name),
            Unit::Bytes => format!("{} <= 1B", metric.name),
            Unit::Count => format!("{} <= 1", metric.name),
            Unit::Flag => metric.name.to_owned(),
        };
        assert_eq!(read(&text).subject, Subject::Known(KnownMetric(metric)));
        assert!(!metric.meaning.is_empty());
    }
}

#[test]
fn a_wrong_name_is_refused_with_the_nearest_right_one() {
    for (text, position, suggestion) in [
        ("rtp.p99 <= 12s", 0, "rto.p99"),
        ("split_brian.grade <= 1", 0, "split_brain.grade"),
        ("rto.p98 <= 12s", 4, "p90"),
        ("rto.reed <= 12s", 0, "rto.read"),
        ("failovers.p97 <= 1", 10, "p90"),
        ("linearisable", 0, "linearizable"),
        ("not convergd", 4, "converged"),
        ("rpo.write == 0", 0, "rpo.writes"),
        ("rpo == 0", 0, "rpo.writes"),
        ("rto => 3s", 4, ">="),
        ("rto = 3s", 4, "=="),
        ("rpo.bytes <= 3kib", 14, "3KiB"),
        ("linearizable.p99", 12, "linearizable"),
        ("failovers == 3s", 14, "3"),
    ] {
        let error = refuse(text);
        assert_eq!(error.position, position, "{text}: {error}");
        assert_eq!(error.suggestion.as_deref(), Some(suggestion), "{text}: {error}");
        assert!(!error.allowed.is_empty() || error.what.contains("plain number"), "{text}: {error}");
    }
}

#[test]
fn what_cannot_be_meant_is_refused_with_what_is_allowed() {
    for (text, position, what) in [
        ("", 0, "expected the name of a metric"),
        ("not", 3, "expected the name of a metric"),
        ("quux <= 3", 0, "unknown metric `quux`"),
        ("rto.p99", 7, "expected a comparison"),
        ("rto.p99 <=", 10, "expected a value"),
        ("rto.p99 <= 12", 13, "`12` needs a unit"),
        ("rto.p99 <= 12x", 13, "unknown unit `x`"),
        ("rto.p99 <= s", 11, "`s` is not a number"),
        ("rto.p99 <= 1s 2s", 14, "`2s` is too much"),
        ("not rto <= 1s", 4, "`not` needs a metric that is yes or no"),
        ("not linearizable == true", 17, "`not` stands without a comparison"),
        ("linearizable == maybe", 16, "expected yes or no"),
        ("rto.p99 <= -1s", 11, "`-1s` is not a number"),
    ] {
        let error = refuse(text);
        assert_eq!((error.position, error.what.as_str()), (position, what), "{text}");
    }
}

#[test]
fn the_error_reads_as_a_sentence() {
    let error = refuse("failovers.p97 <= 1");
    assert!(
        error
            .to_string()
            .starts_with("unknown aggregation `p97` at column 11; did you mean `p90`?; allowed: min, max")
    );
}

#[test]
fn at_most_is_judged_on_the_largest_run_and_at_least_on_the_smallest() {
    let runs: Vec<Measurement> =
        [1, 2, 3].map(|count| with(|run| run.failover.count = count)).into_iter().collect();
    let judged = |text: &str| read(text).judge(&runs);
    assert_eq!(judged("failovers >= 1").verdict, Verdict::Ok);
    assert_eq!(judged("failovers >= 1").measured, Some(1.0));
    let broken = judged("failovers <= 2");
    assert_eq!((broken.verdict, broken.measured, broken.worst_run), (Verdict::Broken, Some(3.0), Some(2)));
    assert_eq!(broken.class, Some(ExitClass::Target));
    let equal = judged("failovers == 1");
    assert_eq!((equal.verdict, equal.worst_run), (Verdict::Broken, Some(2)));
    assert_eq!(judged("failovers != 2").verdict, Verdict::Broken);
    assert_eq!(judged("failovers.sum == 6").verdict, Verdict::Ok);
    assert_eq!(judged("failovers.mean == 2").verdict, Verdict::Ok);
    assert_eq!(judged("failovers.min == 1").verdict, Verdict::Ok);
}

#[test]
fn a_percentile_of_few_runs_is_their_maximum_and_says_so() {
    let runs: Vec<Measurement> = (1..=20).map(|n| recovered(f64::from(n) * 100.0)).collect();
    let judged = read("rto.p99 <= 12s").judge(&runs);
    assert_eq!((judged.verdict, judged.measured), (Verdict::Ok, Some(2_000.0)));
    assert_eq!(judged.text, "rto.p99 <= 12s: 2.00 s, p99 (max of 20)");
    assert_eq!(judged.class, None);
}

#[test]
fn a_median_that_narrowly_misses_is_inconclusive_until_the_runs_rule_out_chance() {
    let verdict = |text: &str, times: &[f64]| {
        read(text).judge(&times.iter().copied().map(recovered).collect::<Vec<_>>()).verdict
    };
    let five = [2_100.0, 2_500.0, 2_830.0, 2_900.0, 3_200.0];
    assert_eq!(verdict("rto.p50 <= 2.8s", &five), Verdict::Inconclusive);
    assert_eq!(verdict("rto.p50 >= 2.9s", &five), Verdict::Inconclusive);
    assert_eq!(verdict("rto.p50 <= 2.8s", &five.repeat(40)), Verdict::Broken);
    assert_eq!(verdict("rto.p50 <= 2.8s", &[2_830.0; 6]), Verdict::Broken);
    // One run is enough for a clear miss, and for any miss of a limit on each run.
    assert_eq!(verdict("rto.p50 <= 2.8s", &[3_100.0]), Verdict::Broken);
    assert_eq!(verdict("rto.max <= 2.8s", &[2_830.0]), Verdict::Broken);
    assert_eq!(read("rto.p50 <= 2.8s").judge(&[never_recovered(2_830.0)]).verdict, Verdict::Broken);
}

#[test]
fn a_run_that_never_recovered_breaks_every_target_it_outlived() {
    let mut runs: Vec<Measurement> = (0..98).map(|_| recovered(1_000.0)).collect();
    runs.push(never_recovered(40_000.0));
    let judged = read("rto.p99 <= 12s").judge(&runs);
    assert_eq!((judged.verdict, judged.censored, judged.measured), (Verdict::Broken, true, Some(40_000.0)));
    assert_eq!(judged.worst_run, Some(98));
    assert!(judged.text.contains("> 40.0 s"), "{}", judged.text);
    assert_eq!(read("rto.p50 <= 12s").judge(&runs).verdict, Verdict::Ok);
    assert_eq!(read("rto.censored == 0").judge(&runs).verdict, Verdict::Broken);
    assert_eq!(read("rto >= 500ms").judge(&runs).verdict, Verdict::Ok);
}

#[test]
fn a_run_that_ended_before_the_target_could_be_missed_is_inconclusive() {
    let judged = read("rto <= 60s").judge(&[recovered(1.0), never_recovered(40_000.0)]);
    assert_eq!((judged.verdict, judged.worst_run), (Verdict::Inconclusive, Some(1)));
}

#[test]
fn a_loss_is_a_matter_of_safety_where_it_is_forbidden_and_a_target_where_it_is_limited() {
    let runs = [with(|run| run.rpo.writes = Some(5))];
    let class = |text: &str| read(text).judge(&runs).class.map(ExitClass::code);
    assert_eq!(class("rpo.writes == 0"), Some(1));
    assert_eq!(class("rpo.writes < 1"), Some(1));
    assert_eq!(class("rpo.writes <= 3"), Some(3));
    assert_eq!(class("rpo.writes <= 5"), None);
}

#[test]
fn classes_follow_what_is_broken() {
    let runs = [with(|run| {
        run.split_brain.grade = 3;
        run.converged = Some(false);
        run.stuck = true;
        run.linearizable = Linearizability::Violated { key: "k".into(), why: "w".into(), levels: None };
    })];
    let class = |text: &str| read(text).judge(&runs).class.map(ExitClass::code);
    assert_eq!(class("split_brain.grade <= 1"), Some(1));
    assert_eq!(class("linearizable"), Some(1));
    assert_eq!(class("not linearizable"), None);
    assert_eq!(class("converged"), Some(4));
    assert_eq!(class("stuck == 0"), Some(4));
    assert_eq!(class("rto < 1ms"), Some(3));
}

#[test]
fn what_was_not_measured_is_never_a_pass() {
    let unknown = with(|run| run.linearizable = Linearizability::Unknown { why: "budget".into() });
    let holds = with(|run| run.linearizable = Linearizability::Holds);
    assert_eq!(read("linearizable").judge(&[holds.clone(), unknown]).verdict, Verdict::Inconclusive);
    assert_eq!(read("linearizable").judge(&[holds]).verdict, Verdict::Ok);
    let lost = with(|run| run.rpo.writes = Some(2));
    let blind = with(|run| run.rpo.writes = None);
    assert_eq!(
        read("rpo.writes == 0").judge(&[recovered(1.0), blind.clone()]).verdict,
        Verdict::Inconclusive
    );
    assert_eq!(read("rpo.writes == 0").judge(&[lost, blind]).verdict, Verdict::Broken);
    let nothing = read("phases.fence.p50 <= 1s").judge(&[recovered(1.0)]);
    assert_eq!((nothing.verdict, nothing.measured), (Verdict::Inconclusive, None));
    assert_eq!(read("rto <= 1s").judge(&[]).verdict, Verdict::Inconclusive);
    assert_eq!(read("extra.unheard == 1").judge(&[recovered(1.0)]).verdict, Verdict::Inconclusive);
}

#[test]
fn a_phase_that_some_runs_lack_is_judged_on_the_others() {
    let fenced = with(|run| run.rto.phases.fence = Some(20.0));
    let judged = read("phases.fence.max <= 25ms").judge(&[recovered(1.0), fenced]);
    assert_eq!((judged.verdict, judged.worst_run), (Verdict::Ok, Some(1)));
    assert_eq!(judged.text, "phases.fence.max <= 25ms: 20 ms in 1 run, not measured in 1 run");
}

#[test]
fn runs_with_an_inert_fault_do_not_count_for_targets_but_do_for_safety() {
    let inert = with(|run| {
        run.faults_effective = 0;
        run.rto.first = Some(Span { ms: 0.0, censored: false });
        run.split_brain.grade = 4;
    });
    let runs = [recovered(9_000.0), inert];
    assert_eq!(read("rto.min >= 5s").judge(&runs).verdict, Verdict::Ok);
    assert_eq!(read("split_brain.grade <= 1").judge(&runs).verdict, Verdict::Broken);
}

#[test]
fn a_seed_fails_by_itself_only_if_no_other_run_can_make_good_for_it() {
    let slow = with(|run| {
        run.rto.first = Some(Span { ms: 9_000.0, censored: false });
        run.failover.count = 2;
        run.stuck = true;
    });
    let fails = |text: &str| read(text).broken_by(&slow).map(ExitClass::code);
    assert_eq!(fails("rto <= 5s"), Some(3));
    assert_eq!(fails("rto.max <= 5s"), Some(3));
    assert_eq!(fails("rto.p99 <= 5s"), None, "the percentile may hold all the same");
    assert_eq!(fails("rto.mean <= 5s"), None);
    assert_eq!(fails("stuck == 0"), Some(4));
    assert_eq!(fails("stuck.sum >= 2"), None, "other runs may be stuck too");
    assert_eq!(fails("failovers.max == 3"), None, "another run may have three");
    assert_eq!(fails("failovers.max == 1"), Some(3));
    assert_eq!(fails("failovers.min >= 3"), Some(3));
    assert_eq!(fails("failovers.max >= 3"), None);
}

#[test]
fn an_expectation_is_a_string_in_json() {
    let expectation = read("rto.p99 <= 12s");
    let json = serde_json::to_string(&expectation).unwrap();
    assert_eq!(json, "\"rto.p99 <= 12s\"");
    assert_eq!(serde_json::from_str::<Expectation>(&json).unwrap(), expectation);
    assert!(
        serde_json::from_str::<Expectation>("\"rtp <= 1s\"")
            .unwrap_err()
            .to_string()
            .contains("did you mean")
    );
}

#[test]
fn percentiles_keep_the_runs_that_never_recovered_and_tell_which_figures_are_bounds() {
    let samples = [(6_000.0, false), (40_000.0, true)];
    let samples = samples.map(|(value, censored)| Sample { value, censored });
    let percentiles = Percentiles::of(&samples.into_iter().collect()).unwrap();
    assert_eq!((percentiles.p50, percentiles.p99, percentiles.max), (6_000.0, 40_000.0, 40_000.0));
    assert_eq!((percentiles.censored, percentiles.samples), (1, 2));
    assert_eq!(percentiles.maxima, ["p90", "p95", "p99"]);
    assert_eq!(percentiles.lower_bounds, ["p90", "p95", "p99", "max"]);
    assert_eq!(Percentiles::of(&Distribution::default()), None, "nothing measured is not zero");
}

#[test]
fn what_one_more_run_could_still_show_is_open_until_enough_runs_did_not() {
    let calm = |runs: usize| vec![recovered(100.0); runs];
    let judged = |text: &str, runs: usize| {
        let judged = read(text).judge(&calm(runs));
        (judged.verdict, judged.runs_needed)
    };
    for text in ["reads.stale.max >= 1", "reads.stale.max > 0", "reads.stale.max == 1", "rto.min <= 50ms"] {
        assert_eq!(judged(text, 2), (Verdict::Inconclusive, Some(59)), "{text}");
        assert_eq!(judged(text, 58), (Verdict::Inconclusive, Some(59)), "{text}");
        assert_eq!(judged(text, 59), (Verdict::Broken, None), "{text}");
    }
    assert_eq!(judged("stuck >= 1", 5), (Verdict::Inconclusive, Some(59)));
    assert_eq!(judged("stuck >= 3", 100), (Verdict::Inconclusive, Some(124)));
    assert_eq!(judged("rto.p99 >= 1s", 298), (Verdict::Inconclusive, Some(299)));
    assert_eq!(judged("rto.p99 >= 1s", 299), (Verdict::Broken, None));
    // One run is enough to break these.
    for text in
        ["failovers >= 1", "failovers.min >= 1", "rto.max <= 50ms", "rto.max == 50ms", "rto.p50 >= 1s"]
    {
        assert_eq!(judged(text, 2), (Verdict::Broken, None), "{text}");
    }
    let text = read("reads.stale.max >= 1").judge(&calm(2)).text;
    assert_eq!(
        text,
        "reads.stale.max >= 1: 0, the largest of 2 runs; too few to rule it out, which takes 59 runs"
    );
}

#[test]
fn the_words_count_the_runs_that_break_an_expectation() {
    let mut runs = vec![with(|run| run.failover.count = 1); 19];
    runs.push(recovered(1.0));
    let words = |text: &str| read(text).judge(&runs).text;
    assert_eq!(words("failovers == 0"), "failovers == 0: not met in 19 of 20 runs, worst value 1");
    assert_eq!(words("failovers <= 1"), "failovers <= 1: not broken in 20 runs, worst value 1");
    assert_eq!(words("failovers.max == 0"), "failovers.max == 0: 1, the largest of 20 runs");
    assert_eq!(words("not rto.outage"), "not rto.outage: not broken in 20 runs");
    runs[3].stuck = true;
    assert_eq!(read("stuck == 0").judge(&runs).text, "stuck == 0: 1 of 20 runs");
}

fn losing(writes: u64, probe_writes: u64) -> Measurement {
    let mut run = Measurement::default();
    run.rpo.writes = Some(writes);
    run.rpo.bytes = Some(writes * 64);
    run.rpo.probe_writes = Some(probe_writes);
    run
}

#[test]
fn lost_probe_writes_break_an_expectation_of_no_loss_and_no_threshold() {
    let runs = [losing(0, 0), losing(0, 12)];
    for text in ["rpo.writes == 0", "rpo.writes_max < 1", "rpo.bytes.sum <= 0"] {
        let expectation = parse(text).unwrap();
        let judged = expectation.judge(&runs);
        assert_eq!((judged.class, judged.worst_run), (Some(ExitClass::Safety), Some(1)), "{text}");
        assert!(judged.text.ends_with("in 1 of 2 runs only the probes had lost writes, up to 12 in a run"));
        assert_eq!(expectation.broken_by(&runs[1]), Some(ExitClass::Safety), "{text}");
        assert_eq!(expectation.broken_by(&runs[0]), None, "{text}");
    }
    assert_eq!(parse("rpo.runs_with_loss == 0").unwrap().judge(&runs).verdict, Verdict::Broken);
    assert_eq!(parse("rpo.writes_max <= 5").unwrap().judge(&runs).verdict, Verdict::Ok);
    assert_eq!(parse("rpo.writes == 0").unwrap().judge(&[losing(3, 800)]).measured, Some(3.0));
}

#[test]
fn a_share_of_runs_is_broken_only_if_chance_cannot_explain_the_miss() {
    let verdict = |text: &str, lossy: usize, all: usize| {
        let runs: Vec<Measurement> = (0..all).map(|run| losing(u64::from(run < lossy), 0)).collect();
        parse(text).unwrap().judge(&runs).verdict
    };
    for text in ["rpo.writes == 0 in at least 95% of runs", "rpo.writes >= 1 in at most 5 % of runs"] {
        assert_eq!(verdict(text, 5, 100), Verdict::Ok, "{text}");
        assert_eq!(verdict(text, 1, 10), Verdict::Inconclusive, "{text}");
        assert_eq!(verdict(text, 6, 10), Verdict::Broken, "{text}");
        assert_eq!(verdict(text, 100, 1_000), Verdict::Broken, "{text}");
        assert!(parse(text).unwrap().is_limit() && parse(text).unwrap().class() == ExitClass::Target);
    }
    let rare = "rpo.writes >= 1 in at least 0.5% of runs";
    assert_eq!(verdict(rare, 0, 10), Verdict::Inconclusive);
    assert_eq!(verdict(rare, 2, 300), Verdict::Ok);
    assert_eq!(verdict(rare, 0, 3_000), Verdict::Broken);
    assert_eq!(verdict("not converged in at most 1% of runs", 0, 3), Verdict::Inconclusive, "not measured");
}

#[test]
fn a_share_of_runs_that_is_written_wrongly_is_refused_with_its_form() {
    let why = |text: &str| parse(text).unwrap_err().to_string();
    for text in
        ["rto <= 1s in 95% of runs", "rto <= 1s in at least 95 of runs", "rto <= 1s in at most 101% of runs"]
    {
        assert!(why(text).contains("in at least 95% of runs"), "{}", why(text));
    }
    assert!(why("rto.max <= 1s in at least 95% of runs").contains("did you mean `rto`?"));
    assert!(why("rto <= 1s in at least 0% of runs").starts_with("this share is always met"));
}

#[test]
fn limits_are_told_from_lower_bounds() {
    let kinds = |text: &str| parse(text).map(|e| (e.is_limit(), e.is_lower_bound())).unwrap();
    for text in ["rto.max <= 1s", "rpo.writes == 0", "linearizable", "not outage"] {
        assert_eq!(kinds(text), (true, false), "{text}");
    }
    for text in ["rto.min >= 1s", "rpo.writes > 0", "not linearizable", "outage", "failovers == 1"] {
        assert_eq!(kinds(text), (false, true), "{text}");
    }
    assert_eq!(kinds("rpo.writes >= 0"), (false, false));
}
