//! Compares a campaign with a baseline, pairing the runs by seed. The same seed draws the same faults in
//! both, so each pair differs only by the change under test.
//!
//! **The noise rule.** A pair counts as changed if its two values differ by more than 5 % of the baseline
//! value and by more than an absolute floor. The floor is 50 ms for times, which is usually one probe
//! interval. It is 10 for failed requests and 0.5 for other counts. A metric has *improved* or *regressed* if
//! one direction outnumbers the other among the changed pairs, according to a two-sided sign test at 1 %.
//! Otherwise it is *within noise*, or *undecided* if most runs are worse.
//!
//! This rule detects a shift of every run by more than the floor, and also a slowdown of 3 % of 300 runs. A
//! seed that passed in the baseline and now breaks a limit is a regression by itself. [`Gate`] decides which
//! worse figures are regressions and which are the cost of an improvement.

mod few_seeds;
mod first_difference;
mod gate;
#[cfg(feature = "cli")]
mod sides;
mod unpaired;

pub use first_difference::{FirstDifference, parts_at};
pub use gate::Gate;
pub use gate::UnknownFigure;
#[cfg(feature = "cli")]
pub use sides::{SideMetric, Sides, page};
pub use unpaired::Unpaired;

pub use crate::result::comparison::{Change, Comparison, MetricComparison, ScenarioComparison};

use crate::result::comparison::Outside;
use crate::result::{RunLine, Seed, Verdict};
use crate::text::{count, of_metric, plural};
use firedrill_checkers::expect::{KnownMetric, Subject, parse, registry};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::stats::{Distribution, Sample};
use std::collections::{BTreeMap, BTreeSet};

/// Relative part of the noise rule.
pub const NOISE_RATIO: f64 = 0.05;

/// Absolute part of the noise rule for times, in milliseconds.
pub const NOISE_MS: f64 = 50.0;

/// Absolute part of the noise rule for counts.
pub const NOISE_COUNT: f64 = 0.5;

/// Absolute part of the noise rule for failed requests: each outage has some, more or less by chance.
const FAILED_REQUESTS: f64 = 10.0;

/// Absolute part of the noise rule for times that are measured only about once a second.
const COARSE_MS: f64 = 1_500.0;

/// Two-sided probability below which a sign test decides.
pub const SIGN_TEST_LEVEL: f64 = 0.01;

/// Above this probability of the sign test the changed pairs point neither way.
const LEANS_NEITHER_WAY: f64 = 0.5;

/// Fewer pairs cannot show a regression: a sign test over seven never reaches the level.
pub(crate) const PAIRS_MIN: usize = 8;

/// An undecided comparison asks for at least this many seeds.
const RUNS_ADVISED: u64 = 20;

/// The note for runs that an earlier release stored.
const COUNTED_DIFFERENTLY: &str = "One side counted losses the old way: an earlier release counted the probes as part of the \
    workload. Lost writes, divergent writes and stale reads are therefore not compared.";

/// Flipped seeds that are named; the rest is counted.
const FLIPS_SHOWN: usize = 10;

impl Change {
    /// The word that begins a line about it.
    fn label(self) -> &'static str {
        match self {
            Change::Improved => "IMPROVED ",
            Change::WithinNoise => "EQUAL    ",
            Change::Regressed => "REGRESSED",
            Change::Unpaired | Change::Undecided => "UNSURE   ",
            Change::TradeOff => "COST     ",
        }
    }

    /// Returns the best verdict that a test run with this change can get.
    pub fn asks_for(self) -> Verdict {
        match self {
            Change::Regressed => Verdict::Regressed,
            Change::Unpaired | Change::Undecided => Verdict::Inconclusive,
            Change::Improved | Change::TradeOff | Change::WithinNoise => Verdict::Ok,
        }
    }

    /// The phrase that people read.
    pub fn phrase(self) -> &'static str {
        match self {
            Change::Improved => "improved",
            Change::WithinNoise => "within noise",
            Change::Regressed => "regressed",
            Change::Unpaired => "not enough to compare, too few seeds are on both sides",
            Change::TradeOff => "a trade-off",
            Change::Undecided => "may have regressed, but too few runs show it",
        }
    }
}

/// A figure of a run that can be compared: less is better.
struct Metric {
    name: &'static str,
    /// What people call it.
    label: &'static str,
    floor: f64,
    get: fn(&Measurement) -> Option<f64>,
}

/// What a run without recovery counts as: longer than anything, and equal to itself.
pub const NEVER_MS: f64 = 1e9;

/// An outage without a bound is worse than any other, however short the drill's fault was.
fn outage(longest: firedrill_checkers::measure::LongestOutage) -> Option<f64> {
    if longest.lasts_with_fault { Some(NEVER_MS) } else { span(Some(longest.counted)) }
}

/// The compared metrics.
const METRICS: [Metric; 21] = [
    Metric {
        name: "rto.longest",
        label: "longest outage",
        floor: NOISE_MS,
        get: |m| if m.rto.judges_longest { outage(m.rto.longest?) } else { None },
    },
    Metric {
        name: "rpo.longest",
        label: "longest loss",
        floor: NOISE_MS,
        get: |m| {
            let longest = if m.rpo.judges_longest { m.rpo.longest? } else { return None };
            Some(if longest.lasts_with_fault { NEVER_MS } else { longest.length.ms })
        },
    },
    Metric {
        name: "split_brain.lost_writes",
        label: "writes lost to split-brain",
        floor: NOISE_COUNT,
        get: |m| m.rpo.judges_longest.then_some(m.split_brain.lost_writes as f64),
    },
    Metric {
        name: "application.outage",
        label: "longest outage of the application",
        floor: COARSE_MS,
        get: |m| outage(m.application.as_ref()?.outage?),
    },
    Metric { name: "rto", label: "recovery", floor: NOISE_MS, get: |m| span(m.rto.first) },
    Metric {
        name: "rto.stable",
        label: "recovery until stable",
        floor: NOISE_MS,
        get: |m| span(m.rto.stable),
    },
    Metric {
        name: "rto.unavail_total",
        label: "time without writes",
        floor: NOISE_MS,
        get: |m| m.rto.unavail_total,
    },
    Metric {
        name: "clients.unserved",
        label: "time without answers, mean of all shards",
        floor: NOISE_MS,
        get: |m| m.clients.unserved_ms,
    },
    Metric {
        name: "rto.redundancy",
        label: "time until replicas are in sync",
        floor: NOISE_MS,
        get: |m| span(m.rto.redundancy),
    },
    Metric {
        name: "rpo.writes",
        label: "lost writes",
        floor: NOISE_COUNT,
        get: |m| m.rpo.writes.map(|w| w as f64),
    },
    Metric {
        name: "rpo.span",
        label: "time in which lost writes were acknowledged",
        floor: NOISE_MS,
        get: |m| m.rpo.span_ms.or((m.rpo.writes == Some(0)).then_some(0.0)),
    },
    Metric {
        name: "failovers.unwanted",
        label: "unwanted failovers",
        floor: NOISE_COUNT,
        get: |m| m.failover.unwanted.map(f64::from),
    },
    Metric {
        name: "split_brain.ms",
        label: "time with two primaries",
        floor: NOISE_MS,
        get: |m| Some(m.split_brain.ms),
    },
    Metric {
        name: "split_brain.divergent_writes",
        label: "writes to a second primary",
        floor: NOISE_COUNT,
        get: |m| Some(m.split_brain.divergent_writes as f64),
    },
    Metric {
        name: "reads.stale",
        label: "stale reads",
        floor: NOISE_COUNT,
        get: |m| Some(m.reads.stale as f64),
    },
    Metric {
        name: "load.failed",
        label: "failed requests",
        floor: FAILED_REQUESTS,
        get: |m| Some(m.load.failed as f64),
    },
    Metric {
        name: "whole.after",
        label: "time to full recovery",
        floor: COARSE_MS,
        get: |m| span(m.whole.as_ref()?.after),
    },
    Metric {
        name: "application.rto",
        label: "recovery of the application",
        floor: COARSE_MS,
        get: |m| span(m.application.as_ref()?.recovery),
    },
    Metric {
        name: "application.delay",
        label: "delay of the application",
        floor: COARSE_MS,
        get: |m| span(m.application.as_ref()?.delay),
    },
    Metric {
        name: "restore.rto",
        label: "restore time",
        floor: COARSE_MS,
        get: |m| span(m.restore.as_ref()?.total_time()),
    },
    Metric {
        name: "restore.loss",
        label: "data loss of a restore",
        floor: COARSE_MS,
        get: |m| span(m.restore.as_ref()?.worst_loss()),
    },
];

/// Each older metric with the metric of the verdict rule that has taken its place in the standard drills. Both are compared, because a
/// stored baseline may have only the older one.
const SUCCESSORS: [(&str, &str); 5] = [
    ("rto", "rto.longest"),
    ("rpo.span", "rpo.longest"),
    ("split_brain.divergent_writes", "split_brain.lost_writes"),
    ("application.rto", "application.outage"),
    ("application.delay", "application.outage"),
];

fn successor(metric: &str) -> Option<&'static str> {
    SUCCESSORS.into_iter().find(|(older, _)| *older == metric).map(|(_, newer)| newer)
}

/// Returns the figure of the verdict rule if the run is judged by that, and else the figure of this name.
pub(crate) fn judged_figure(metric: &str, line: &RunLine) -> Option<f64> {
    successor(metric).and_then(|newer| figure(newer, line)).or_else(|| figure(metric, line))
}

fn span(span: Option<firedrill_checkers::measure::Span>) -> Option<f64> {
    span.map(|span| if span.censored { NEVER_MS } else { span.ms })
}

/// Compares `now` with `baseline`, paired by scenario, backend and seed. Inert runs are left out on both sides.
pub fn compare(baseline: &[RunLine], now: &[RunLine]) -> Comparison {
    compare_gated(baseline, now, &Gate::Auto)
}

/// The same with another rule for what counts as a regression.
pub fn compare_gated(baseline: &[RunLine], now: &[RunLine], gate: &Gate) -> Comparison {
    compare_with_more(baseline, now, &[], gate)
}

/// Compares as [`compare_gated`] does, with `more` runs that were made only to decide the scenarios that have few pairs.
pub fn compare_with_more(baseline: &[RunLine], now: &[RunLine], more: &[RunLine], gate: &Gate) -> Comparison {
    let before = by_scenario(baseline);
    let after = by_scenario(now);
    let mut out = Comparison::default();
    for (key, runs) in &after {
        match before.get(key) {
            Some(old) => out.scenarios.push(scenario(*key, old, runs, more)),
            None => out.unpaired.push(key.0.to_owned()),
        }
    }
    out.unpaired.extend(before.keys().filter(|key| !after.contains_key(*key)).map(|key| key.0.to_owned()));
    gate.apply(&mut out.scenarios);
    for scenario in &mut out.scenarios {
        let failures = scenario.failures_count.then_some(Change::Regressed);
        let further = (!scenario.further_failing.is_empty()).then_some(Change::Undecided);
        let figures = scenario.metrics.iter().map(|m| m.verdict);
        scenario.verdict = worst(figures.chain([scenario.verdict]).chain(failures).chain(further));
    }
    let lacking = gate.lacks_a_figure(&out.scenarios).then_some(Change::Unpaired);
    out.verdict = worst(out.scenarios.iter().map(|s| s.verdict).chain(lacking));
    out.next_step = next_step(&out);
    out
}

/// Returns what the user can do about a comparison that has reached no decision.
fn next_step(comparison: &Comparison) -> Option<String> {
    let scenarios = &comparison.scenarios;
    let open = scenarios.iter().filter(|s| s.metrics.iter().any(|m| m.verdict == Change::Undecided));
    let step = match (comparison.verdict, open.map(|s| s.pairs).max()) {
        (Change::Unpaired, _) if scenarios.is_empty() || scenarios.iter().any(|s| s.lacks_pairs()) => {
            "store the baseline again with the scenarios and seeds of this command".to_owned()
        }
        (Change::Unpaired, _) => "name only figures in --gate that both sides have".to_owned(),
        (Change::Undecided, Some(pairs)) => {
            let runs = RUNS_ADVISED.max(2 * pairs);
            format!("store the baseline with --runs {runs}, and compare again with --runs {runs}")
        }
        (Change::Undecided, None) => "run the failed seed without the change too".to_owned(),
        _ => return None,
    };
    Some(format!("To decide, {step}."))
}

type Runs<'a> = BTreeMap<Seed, &'a RunLine>;

fn by_scenario(lines: &[RunLine]) -> BTreeMap<(&str, &str), Runs<'_>> {
    let mut out: BTreeMap<(&str, &str), Runs<'_>> = BTreeMap::new();
    for line in lines {
        out.entry((&line.scenario, &line.backend)).or_default().insert(line.seed, line);
    }
    out
}

fn worst(verdicts: impl Iterator<Item = Change> + Clone) -> Change {
    let by_weight = [
        Change::Regressed,
        Change::Unpaired,
        Change::Undecided,
        Change::TradeOff,
        Change::Improved,
        Change::WithinNoise,
    ];
    by_weight.into_iter().find(|worst| verdicts.clone().any(|v| v == *worst)).unwrap_or(Change::Unpaired)
}

/// Whether only one of two runs counts the probes as part of the workload.
fn are_counted_differently(a: &RunLine, b: &RunLine) -> bool {
    a.measurement.probes_apart != b.measurement.probes_apart
}

/// The expectations that a run breaks, without those whose verdict depends on a way of counting that its partner does not share.
fn failures<'a>(line: &'a RunLine, partner: &RunLine) -> Vec<&'a String> {
    let is_recounted =
        |text: &str| parse(text).is_ok_and(|e| e.subject.once_counted_probes() && !e.forbids_any());
    let differs = are_counted_differently(line, partner);
    line.failures.iter().filter(|text| !(differs && is_recounted(text))).collect()
}

/// A scenario before the gate is applied: its verdict says only what the seeds that pass or are missing show.
fn scenario(
    (name, backend): (&str, &str),
    old: &Runs<'_>,
    new: &Runs<'_>,
    more: &[RunLine],
) -> ScenarioComparison {
    let more = Vec::from_iter(more.iter().filter(|line| line.scenario == name));
    let all = || new.values().chain(&more).copied();
    let pairs: Vec<(&RunLine, &RunLine)> =
        all().filter_map(|line| old.get(&line.seed).map(|before| (*before, line))).collect();
    let mut newly_failing = Vec::new();
    let mut newly_passing = Vec::new();
    let mut newly_broken = BTreeSet::new();
    for (a, b) in &pairs {
        let before = failures(a, b);
        let now = failures(b, a);
        match (before.is_empty(), now.is_empty()) {
            (true, false) => newly_failing.push(b.seed),
            (false, true) => newly_passing.push(b.seed),
            _ => {}
        }
        newly_broken.extend(now.into_iter().filter(|text| !before.contains(text)).cloned());
    }
    let effective: Vec<(&RunLine, &RunLine)> =
        pairs.iter().copied().filter(|(a, b)| !a.inert && !b.inert).collect();
    // A scenario that fails on both sides has an accepted risk, so one more failure says nothing new.
    let is_accepted = old.values().any(|it| it.failed()) && new.values().any(|it| it.failed());
    let failing = more.iter().filter(|line| line.failed() && !is_accepted).map(|line| line.seed);
    let further_failing = failing.filter(|seed| !newly_failing.contains(seed)).collect();
    let alone = Vec::from_iter(all().filter(|line| !old.contains_key(&line.seed) && !line.inert));
    let metrics: Vec<MetricComparison> =
        METRICS.iter().filter_map(|m| metric(m, &effective, &alone)).collect();
    let without_partner = new.keys().filter(|seed| !old.contains_key(seed)).count();
    // The runs would have been enough, but for the baseline.
    let thinned_out = pairs.len() < PAIRS_MIN && new.len() >= PAIRS_MIN;
    // Runs in which a fault had no effect have no figures to compare.
    let has_only_inert_pairs = effective.is_empty() && all().any(|line| !line.inert);
    let verdict = match newly_passing.is_empty() {
        _ if pairs.is_empty() || thinned_out || has_only_inert_pairs => Change::Unpaired,
        false => Change::Improved,
        true => Change::WithinNoise,
    };
    ScenarioComparison {
        name: name.to_owned(),
        backend: backend.to_owned(),
        verdict,
        pairs: pairs.len() as u64,
        without_partner: without_partner as u64,
        baseline_only: old.len().saturating_sub(pairs.len()) as u64,
        identical: pairs.iter().filter(|(a, b)| a.trace_hash == b.trace_hash).count() as u64,
        newly_failing,
        newly_passing,
        further_failing,
        newly_broken: newly_broken.into_iter().collect(),
        failures_count: false,
        counted_differently: pairs.iter().any(|(a, b)| are_counted_differently(a, b)),
        metrics,
    }
}

/// The figure of a run that is compared under this name; recovery that never came counts as longer than any other.
pub fn figure(metric: &str, line: &RunLine) -> Option<f64> {
    METRICS.iter().find(|known| known.name == metric)?.of(line)
}

/// How many pairs of figures got worse and better, by the noise rule.
pub fn tally(metric: &str, pairs: impl Iterator<Item = (f64, f64)>) -> Tally {
    let floor = METRICS.iter().find(|known| known.name == metric).map_or(NOISE_MS, |known| known.floor);
    let mut tally = Tally::default();
    for (old, new) in pairs.filter(|pair| is_changed(*pair, floor)) {
        *if new > old { &mut tally.worse } else { &mut tally.better } += 1;
    }
    tally
}

/// Changed pairs by their direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Pairs whose second figure is larger.
    pub worse: u64,
    /// Pairs whose second figure is smaller.
    pub better: u64,
}

impl Tally {
    /// What the sign test makes of it.
    pub fn verdict(self) -> Change {
        verdict(self.worse, self.better)
    }
}

fn is_changed((old, new): (f64, f64), floor: f64) -> bool {
    (new - old).abs() > (old.abs() * NOISE_RATIO).max(floor)
}

impl Metric {
    fn of(&self, line: &RunLine) -> Option<f64> {
        (self.get)(&line.measurement).filter(|value| value.is_finite())
    }

    /// Whether it means the same in two runs, of which an earlier release may have stored one.
    fn is_comparable(&self, a: &RunLine, b: &RunLine) -> bool {
        if !are_counted_differently(a, b) {
            return true;
        }
        // Earlier releases included the time between two periods of loss.
        let has_gaps = self.name == "rpo.span" && a.measurement.rpo.periods + b.measurement.rpo.periods > 1;
        let subject = registry::find(self.name).map(|metric| Subject::Known(KnownMetric(metric)));
        !has_gaps && !subject.is_some_and(|subject| subject.once_counted_probes())
    }
}

fn metric(metric: &Metric, pairs: &[(&RunLine, &RunLine)], more: &[&RunLine]) -> Option<MetricComparison> {
    let figure = |line: &RunLine| metric.of(line);
    let pairs = pairs.iter().filter(|(a, b)| metric.is_comparable(a, b));
    let figures: Vec<(f64, f64)> = pairs.filter_map(|(a, b)| Some((figure(a)?, figure(b)?))).collect();
    if figures.is_empty() {
        return None;
    }
    let changed: Vec<(f64, f64)> =
        figures.iter().filter(|pair| is_changed(**pair, metric.floor)).copied().collect();
    let worse = changed.iter().filter(|(old, new)| new > old).count() as u64;
    let better = changed.len() as u64 - worse;
    let differences = sorted(figures.iter().map(|(old, new)| new - old));
    // If the baseline's own seeds give the same figures as before, other seeds can differ from them only by chance.
    let more = if changed.is_empty() { &[] } else { more };
    let by_pairs = verdict(worse, better);
    let outside =
        Outside::of(metric, &figures, more.iter().filter_map(|line| figure(line))).filter(|outside| {
            figures.len() < PAIRS_MIN || by_pairs == Change::WithinNoise && outside.is_mostly_worse()
        });
    Some(MetricComparison {
        metric: metric.name.to_owned(),
        verdict: outside.map_or(by_pairs, |outside| outside.verdict(figures.len() as u64)),
        outside,
        pairs: figures.len() as u64,
        worse,
        better,
        baseline_p50: median(&sorted(figures.iter().map(|f| f.0))),
        now_p50: median(&sorted(figures.iter().map(|f| f.1))),
        difference_p50: median(&differences),
        interval: median_interval(&differences),
        changed_p50: (!changed.is_empty()).then(|| {
            (median(&sorted(changed.iter().map(|f| f.0))), median(&sorted(changed.iter().map(|f| f.1))))
        }),
        differences: thinned(&differences, 200),
    })
}

fn verdict(worse: u64, better: u64) -> Change {
    if sign_test(worse, better) >= SIGN_TEST_LEVEL {
        Change::WithinNoise
    } else if worse > better {
        Change::Regressed
    } else {
        Change::Improved
    }
}

/// Two-sided probability of a split at least as uneven as this one, if both directions were equally likely.
pub fn sign_test(worse: u64, better: u64) -> f64 {
    let n = worse + better;
    let mut tail = 0.0;
    // C(n, k) / 2^n by its logarithm, so that thousands of pairs neither overflow nor vanish too early.
    let mut log_term = -(n as f64) * std::f64::consts::LN_2;
    for k in 0..=worse.min(better) {
        tail += log_term.exp();
        log_term += ((n - k) as f64).ln() - ((k + 1) as f64).ln();
    }
    (2.0 * tail).min(1.0)
}

fn sorted(values: impl Iterator<Item = f64>) -> Distribution {
    values.map(Sample::exact).collect()
}

fn median(of: &Distribution) -> f64 {
    of.quantile(500).map_or(0.0, |median| median.value)
}

fn median_interval(of: &Distribution) -> Option<(f64, f64)> {
    let (low, high) = of.interval(500);
    Some((low?.value, high?.value))
}

/// At most `limit` of the values, evenly spread, both ends kept.
fn thinned(of: &Distribution, limit: usize) -> Vec<f64> {
    let all = of.sorted();
    let drawn = of.len().min(limit);
    (0..drawn).map(|i| all[i * (all.len() - 1) / (drawn - 1).max(1)].value).collect()
}

impl Comparison {
    /// The rule, for the foot of every report that shows a comparison.
    pub const RULE: &'static str = "A pair of equal seeds counts as changed beyond 5 % and 50 ms (counts: beyond 5 % \
        and at least 1). Improved or regressed: a sign test over the changed pairs at 1 %. With fewer than eight pairs, the runs \
        are counted that lie outside the range of the baseline by more than its width, 10 % and 500 ms, also at 1 %. Undecided: most \
        runs are worse, but chance is not ruled out. A seed that newly breaks a \
        limit is a regression by itself. Trade-off: recovery time, data loss or split-brain improved, none of the three got worse, \
        and no limit is newly broken.";

    /// The verdict as people read it.
    pub fn phrase(&self) -> &'static str {
        let gains = self.scenarios.iter().flat_map(|s| &s.metrics).any(|m| m.verdict == Change::Improved);
        let are_paired =
            !self.scenarios.is_empty() && self.scenarios.iter().all(|s| s.verdict != Change::Unpaired);
        match self.verdict {
            Change::TradeOff if !gains => "worse only in figures that are not gated",
            Change::Unpaired if are_paired => "not enough to compare, a gated figure is missing on one side",
            verdict => verdict.phrase(),
        }
    }

    /// The comparison in sentences: flipped seeds first, then every metric that is not within noise.
    pub fn lines(&self) -> Vec<String> {
        // A screen shows only the first lines, so those that decide the exit code come first.
        let is_failing = matches!(self.verdict, Change::Regressed | Change::Unpaired | Change::Undecided);
        let (deciding, others): (Vec<_>, Vec<_>) =
            self.scenarios.iter().partition(|s| is_failing && s.verdict == self.verdict);
        let mut out: Vec<String> =
            deciding.into_iter().chain(others).flat_map(ScenarioComparison::lines).collect();
        if !self.unpaired.is_empty() {
            out.push(format!("Not compared, runs on one side only: {}.", self.unpaired.join(", ")));
        }
        if out.is_empty() {
            let pairs = self.scenarios.iter().map(|s| s.pairs).sum();
            out.push(format!("{}, nothing beyond noise.", plural(pairs, "paired run")));
        }
        if self.scenarios.iter().any(|scenario| scenario.counted_differently) {
            // It comes first, because a screen shows only some lines.
            out.insert(0, format!("{COUNTED_DIFFERENTLY} Store a new baseline with --save-baseline."));
        }
        out.extend(self.next_step.clone());
        out
    }
}

impl ScenarioComparison {
    /// Returns the metrics without the older ones that only repeat a figure of the verdict rule.
    pub(crate) fn shown(&self) -> impl Iterator<Item = &MetricComparison> + Clone {
        self.metrics.iter().filter(|older| {
            let newer = self.metrics.iter().find(|it| Some(it.metric.as_str()) == successor(&older.metric));
            newer.is_none_or(|newer| ![newer.verdict, Change::WithinNoise].contains(&older.verdict))
        })
    }

    /// Whether too few of its seeds have run on both sides.
    fn lacks_pairs(&self) -> bool {
        self.verdict == Change::Unpaired
    }

    /// What changed, a sentence for each.
    pub fn lines(&self) -> Vec<String> {
        let mut out = Vec::new();
        let name = &self.name;
        let failing = seed_list(&self.newly_failing);
        if self.failures_count {
            out.push(format!("{}  {name}: newly failing: {failing}", Change::Regressed.label()));
        } else if !self.newly_failing.is_empty() {
            let broken = self.newly_broken.join("`, `");
            out.push(format!(
                "CHANGED    {name}: `{broken}` is not an upper limit and no longer passes: {failing}"
            ));
        }
        if !self.further_failing.is_empty() {
            out.push(format!(
                "FAILED     {name}: {}, which ran only for the comparison",
                seed_list(&self.further_failing)
            ));
        }
        if !self.newly_passing.is_empty() {
            let passing = seed_list(&self.newly_passing);
            out.push(format!("{}  {name}: newly passing: {passing}", Change::Improved.label()));
        }
        let changed = self.shown().filter(|m| !matches!(m.verdict, Change::WithinNoise | Change::Undecided));
        out.extend(changed.map(|m| format!("{}  ({})", m.sentence(), self.name)));
        // One is enough to ask for more runs, but it must not hide a loss or a split-brain.
        let is_shown = |m: &&MetricComparison| match self.verdict {
            Change::Regressed => false,
            Change::Undecided => m.verdict == Change::Undecided,
            _ => m.leans_to_worse(),
        };
        let is_damage = |m: &MetricComparison| ["rpo.writes", "split_brain.ms"].contains(&m.metric.as_str());
        for (at, m) in self.shown().filter(is_shown).enumerate() {
            if at == 0 || is_damage(m) {
                out.push(format!("{}  ({name})", m.sentence()));
            }
        }
        out.extend(self.shown().find(|m| m.leans_to_better()).map(|m| format!("{}  ({name})", m.sentence())));
        if self.without_partner > 0 {
            let runs = plural(self.without_partner, "run");
            out.push(format!(
                "{name}: the baseline lacks the seeds of {runs}; {} compared",
                plural(self.pairs, "pair")
            ));
        } else if self.lacks_pairs() && self.metrics.is_empty() {
            out.push(format!(
                "{name}: not compared, because each pair has a run in which a fault had no effect"
            ));
        }
        out
    }
}

/// Some seeds by name, the rest by number.
pub fn seed_list(seeds: &[Seed]) -> String {
    let shown: Vec<String> = seeds.iter().take(FLIPS_SHOWN).map(|seed| seed.to_string()).collect();
    let rest = seeds.len().saturating_sub(FLIPS_SHOWN);
    let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
    if rest > 0 {
        format!("{noun} {} and {} more", shown.join(" "), count(rest as u64))
    } else {
        format!("{noun} {}", shown.join(" "))
    }
}

impl MetricComparison {
    /// A figure of this metric in its unit; a run that never recovered is `never`.
    pub fn show(&self, value: f64) -> String {
        if value.abs() >= NEVER_MS / 2.0 { "never".to_owned() } else { of_metric(&self.metric, value) }
    }

    /// What people call the metric.
    pub fn label(&self) -> &str {
        METRICS.iter().find(|known| known.name == self.metric).map_or(&self.metric, |known| known.label)
    }

    /// Pairs that are the same on both sides, but for noise.
    pub fn equal(&self) -> u64 {
        self.pairs - self.worse - self.better
    }

    /// The medians that show the change: of all runs, or where most are as before, of those that changed.
    pub fn typical(&self) -> (f64, f64) {
        let few = (self.worse + self.better) * 2 <= self.pairs;
        match self.changed_p50 {
            Some(of_changed) if few => of_changed,
            _ => (self.baseline_p50, self.now_p50),
        }
    }

    /// Most runs are clearly worse than the whole baseline, or most pairs are worse and none is better, but chance is not ruled out.
    pub(crate) fn leans_to_worse(&self) -> bool {
        let is_open = matches!(self.verdict, Change::WithinNoise | Change::Undecided);
        is_open && self.counts().is_mostly_worse() && (self.outside.is_some() || self.better == 0)
    }

    /// The counts on which the verdict rests.
    fn counts(&self) -> Outside {
        self.outside.unwrap_or(Outside { runs: self.pairs, worse: self.worse, better: self.better })
    }

    /// One line: what changed, by how much, in how many pairs.
    pub fn sentence(&self) -> String {
        let (before, now) = self.typical();
        let Outside { runs, worse, better } = self.counts();
        let mut most = ("worse", worse);
        let mut others = ("better", better);
        if self.verdict == Change::Improved || self.leans_to_better() {
            std::mem::swap(&mut most, &mut others);
        }
        let others = match others {
            (_, 0) => String::new(),
            (word, runs) => format!(", {word} in {}", count(runs)),
        };
        format!(
            "{}  {} {} -> {}, {} in {} of {}{others}",
            match self.verdict {
                Change::WithinNoise if self.leans_to_worse() || self.leans_to_better() => "LIKELY   ",
                verdict => verdict.label(),
            },
            self.label(),
            self.show(before),
            self.show(now),
            most.0,
            count(most.1),
            plural(runs, "run"),
        )
    }

    /// Whether the second side is `better` or `worse`, `equal` but for noise, or `unsure`: there are differences, and too few
    /// pairs to say which way they point.
    pub fn verdict_word(&self) -> &'static str {
        let (low, high) = self.interval.unwrap_or((f64::NEG_INFINITY, f64::INFINITY));
        let metric = METRICS.iter().find(|known| known.name == self.metric);
        let noise = (self.baseline_p50.abs() * NOISE_RATIO).max(metric.map_or(NOISE_MS, |known| known.floor));
        let both_ways = self.worse.min(self.better) > 0 || self.worse + self.better == 0;
        match self.verdict {
            Change::Improved => "better",
            Change::Regressed | Change::TradeOff => "worse",
            Change::Undecided => "unsure",
            _ if both_ways
                && low >= -noise
                && high <= noise
                && sign_test(self.worse, self.better) > LEANS_NEITHER_WAY =>
            {
                "equal"
            }
            _ => "unsure",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    fn run(seed: u64, ms: f64) -> RunLine {
        let mut line = RunLine { scenario: "s".into(), seed: Seed(seed), ..RunLine::default() };
        line.measurement.rto.first = Some(Span { ms, censored: false });
        line
    }

    fn rto(baseline: &[RunLine], now: &[RunLine]) -> MetricComparison {
        compare(baseline, now).scenarios[0].metrics[0].clone()
    }

    #[test]
    fn the_same_runs_are_within_noise() {
        let runs: Vec<RunLine> = (0..300).map(|i| run(i, 5_000.0 + i as f64)).collect();
        let comparison = compare(&runs, &runs);
        assert_eq!(comparison.verdict, Change::WithinNoise);
        assert_eq!(comparison.scenarios[0].identical, 300);
    }

    #[test]
    fn a_shift_of_every_run_beyond_the_floor_is_a_regression_and_back_an_improvement() {
        let old: Vec<RunLine> = (0..30).map(|i| run(i, 5_000.0 + 10.0 * i as f64)).collect();
        let new: Vec<RunLine> = (0..30).map(|i| run(i, 6_000.0 + 10.0 * i as f64)).collect();
        let metric = rto(&old, &new);
        assert_eq!((metric.verdict, metric.worse, metric.difference_p50), (Change::Regressed, 30, 1_000.0));
        assert_eq!(metric.interval, Some((1_000.0, 1_000.0)));
        assert_eq!(rto(&new, &old).verdict, Change::Improved);
    }

    #[test]
    fn a_few_runs_that_are_all_slower_are_not_called_noise() {
        let runs = |ms| (0..3).map(|seed| run(seed, ms)).collect::<Vec<_>>();
        let comparison = compare(&runs(6_000.0), &runs(12_000.0));
        let lines = [
            "UNSURE     recovery 6.00 s -> 12.0 s, worse in 3 of 3 runs  (s)",
            "To decide, store the baseline with --runs 20, and compare again with --runs 20.",
        ];
        assert_eq!(comparison.lines(), lines);
        assert_eq!(comparison.verdict, Change::Undecided);
        assert!(comparison.phrase().starts_with("may have regressed"));
    }

    #[test]
    fn an_unsure_recovery_does_not_hide_an_unsure_loss() {
        let runs = |ms, lost| {
            let mut all = Vec::from_iter((0..3).map(|seed| run(seed, ms)));
            all.iter_mut().for_each(|line| line.measurement.rpo.writes = Some(lost));
            all
        };
        let lines = compare(&runs(6_000.0, 0), &runs(12_000.0, 500)).lines();
        assert!(lines.len() == 3 && lines[1].starts_with("UNSURE     lost writes"), "{lines:?}");
    }

    #[test]
    fn a_slower_tail_is_caught_though_the_median_stands_still() {
        let old: Vec<RunLine> = (0..300).map(|i| run(i, 5_000.0)).collect();
        let new: Vec<RunLine> = (0..300).map(|i| run(i, if i < 9 { 60_000.0 } else { 5_000.0 })).collect();
        let metric = rto(&old, &new);
        assert_eq!((metric.verdict, metric.difference_p50), (Change::Regressed, 0.0));
        assert_eq!(metric.sentence(), "REGRESSED  recovery 5.00 s -> 60.0 s, worse in 9 of 300 runs");
    }

    #[test]
    fn a_shift_within_the_rule_is_noise_however_many_pairs_show_it() {
        let old: Vec<RunLine> = (0..1_000).map(|i| run(i, 5_000.0)).collect();
        let new: Vec<RunLine> = (0..1_000).map(|i| run(i, 5_240.0)).collect();
        assert_eq!(rto(&old, &new).verdict, Change::WithinNoise);
    }

    #[test]
    fn equal_is_said_only_where_the_pairs_show_it() {
        let word = |a: &[f64], b: &[f64]| {
            let runs = |times: &[f64]| -> Vec<RunLine> {
                times.iter().enumerate().map(|(seed, ms)| run(seed as u64, *ms)).collect()
            };
            rto(&runs(a), &runs(b)).verdict_word()
        };
        assert_eq!(word(&[5_000.0; 20], &[5_010.0; 20]), "equal");
        assert_eq!(word(&[5_000.0; 20], &[9_000.0; 20]), "worse");
        assert_eq!(word(&[9_000.0; 20], &[5_000.0; 20]), "better");
        assert_eq!(word(&[5_000.0; 3], &[5_000.0; 3]), "unsure", "three pairs show nothing");
        let mut one_worse = [5_000.0; 20];
        one_worse[7] = 60_000.0;
        assert_eq!(word(&[5_000.0; 20], &one_worse), "unsure", "it may be the first of many");
    }

    #[test]
    fn a_seed_that_newly_fails_is_a_regression_by_itself() {
        let old: Vec<RunLine> = (0..5).map(|i| run(i, 5_000.0)).collect();
        let mut new = old.clone();
        new[3].failures.push("split_brain.grade".into());
        let comparison = compare(&old, &new);
        assert_eq!(comparison.verdict, Change::Regressed);
        assert_eq!(comparison.lines(), ["REGRESSED  s: newly failing: seed 3"]);
        assert_eq!(compare(&new, &old).verdict, Change::Improved);
    }

    #[test]
    fn a_count_that_the_baseline_does_not_have_is_not_compared() {
        let mut old: Vec<RunLine> = (0..10).map(|i| run(i, 5_000.0)).collect();
        let mut new = old.clone();
        new.iter_mut().for_each(|line| line.measurement.failover.unwanted = Some(1));
        let stored = serde_json::to_string(&old).unwrap().replace("\"unwanted\":null,", "");
        assert!(!stored.contains("unwanted"));
        old = serde_json::from_str(&stored).unwrap();
        assert_eq!(compare(&old, &new).verdict, Change::WithinNoise);
        old.iter_mut().for_each(|line| line.measurement.failover.unwanted = Some(0));
        assert_eq!(compare(&old, &new).verdict, Change::Regressed);
    }

    #[test]
    fn a_run_that_stopped_recovering_is_worse_than_any_time() {
        let old: Vec<RunLine> = (0..10).map(|i| run(i, 5_000.0)).collect();
        let mut new = old.clone();
        for line in &mut new {
            line.measurement.rto.first = Some(Span { ms: 1.0, censored: true });
        }
        assert_eq!(rto(&old, &new).verdict, Change::Regressed);
        assert_eq!(rto(&new, &new).verdict, Change::WithinNoise);
    }

    #[test]
    fn scenarios_of_one_side_are_named_and_not_compared() {
        let comparison = compare(&[], &[run(1, 1.0)]);
        assert_eq!((comparison.unpaired, comparison.verdict), (vec!["s".to_owned()], Change::Unpaired));
    }

    #[test]
    fn a_baseline_that_lacks_most_runs_proves_nothing() {
        let now: Vec<RunLine> = (0..30).map(|i| run(i, 5_000.0)).collect();
        let cut = compare(&now[..2], &now);
        assert_eq!(cut.verdict, Change::Unpaired);
        assert_eq!(cut.lines()[0], "s: the baseline lacks the seeds of 28 runs; 2 pairs compared");
        assert!(cut.lines()[1].starts_with("To decide, store the baseline again"), "{:?}", cut.lines());
        assert_eq!(compare(&now[..20], &now).verdict, Change::WithinNoise, "enough pairs are left");
        assert_eq!(compare(&now[..2], &now[..2]).verdict, Change::WithinNoise, "no more runs were wanted");
        assert_eq!(compare(&now[..10], &now[20..]).verdict, Change::Unpaired);
    }

    #[test]
    fn a_baseline_whose_faults_had_no_effect_proves_nothing() {
        let now: Vec<RunLine> = (0..3).map(|i| run(i, 5_000.0)).collect();
        let inert = Vec::from_iter(now.iter().map(|line| RunLine { inert: true, ..line.clone() }));
        assert_eq!(compare(&inert, &now).verdict, Change::Unpaired);
    }

    #[test]
    fn a_small_shift_in_most_of_eight_pairs_is_undecided() {
        let old: Vec<RunLine> = (0..8).map(|i| run(i, 5_000.0)).collect();
        let new: Vec<RunLine> = (0..8).map(|i| run(i, if i < 7 { 5_400.0 } else { 5_000.0 })).collect();
        assert_eq!(compare(&old, &new).verdict, Change::Undecided);
    }

    #[test]
    fn the_sign_test_agrees_with_the_binomial_table() {
        // 2 * (1 + 10) / 2^10
        assert!((sign_test(9, 1) - 0.021_484_375).abs() < 1e-12);
        assert!((sign_test(8, 0) - 0.007_812_5).abs() < 1e-12);
        assert!((sign_test(5, 5) - 1.0).abs() < 1e-12);
        assert!((sign_test(0, 0) - 1.0).abs() < 1e-12);
    }
}
