//! Evaluates an expectation over the runs of a scenario.

use super::probes::ProbeCount;
use super::registry::{DefaultAggregation, Unit, WhenMissing};
use super::{Aggregation, ExitClass, Expectation, Operator, Share, Subject};
use crate::measure::Measurement;
use crate::samples::Samples;
use crate::stats::{Sample, runs_to_see, samples_needed};
use serde::{Deserialize, Serialize};

/// The outcome of evaluating one expectation, over one run or over all runs of a scenario.
///
/// Reports call this type `Judgement`, because their own `Verdict` combines all expectations of a scenario and decides
/// the exit code. [`crate::linear::Verdict`] says only whether one key of one history is linearizable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The expectation is met.
    Ok,
    /// The runs do not decide whether the expectation is met.
    Inconclusive,
    /// The expectation is not met.
    Broken,
}

/// The verdict on an expectation, with the evidence for it.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Judged {
    /// Whether the expectation is met.
    pub verdict: Verdict,
    /// The value that decided the verdict, in the metric's unit, or from 0 to 1 for a share of runs. It is
    /// `None` if no run measured the metric.
    pub measured: Option<f64>,
    /// Whether `measured` is only a lower bound, because the run ended before the true value was known.
    pub censored: bool,
    /// Whether the figure lasted as long as the fault in some run, and so has no bound.
    pub lasts_with_fault: bool,
    /// The exit class of a broken expectation, or `None` if it is not broken.
    pub class: Option<ExitClass>,
    /// The index of the worst run among the runs that were given.
    pub worst_run: Option<usize>,
    /// The number of runs needed to decide an expectation that a further run could still meet. It is `None`
    /// if more runs are not needed.
    pub runs_needed: Option<usize>,
    /// A one-line description of the result.
    pub text: String,
}

impl Default for Judged {
    /// Returns an inconclusive verdict, because nothing was measured.
    fn default() -> Self {
        Judged {
            verdict: Verdict::Inconclusive,
            measured: None,
            censored: false,
            lasts_with_fault: false,
            class: None,
            worst_run: None,
            runs_needed: None,
            text: String::new(),
        }
    }
}

/// Evaluates an expectation one run at a time, without keeping the runs in memory.
#[derive(Clone, Debug)]
pub struct Judging<'a> {
    expectation: &'a Expectation,
    /// The number of runs added so far.
    runs: usize,
    /// The number of runs that count and have a value for the metric.
    measured_runs: usize,
    /// The number of runs that count but have no value for the metric.
    unmeasured_runs: usize,
    worst: Option<WorstRun>,
    /// The verdicts on the single runs. It is `None` unless the expectation applies to each run and a run was measured.
    per_run: Option<PerRunVerdicts>,
    /// The values of all runs. They are kept only if the expectation aggregates them.
    samples: Samples,
    /// For a share of runs, `met` counts the runs in which the comparison is true, and `undecided` those in
    /// which it is inconclusive.
    met: usize,
    undecided: usize,
    /// The matching count of the probes, if the expectation forbids every occurrence of an anomaly.
    probes: Option<ProbeCount>,
    only_in_probes: OnlyInProbes,
    /// Whether the workload shows the anomaly in any run.
    in_workload: bool,
    /// Tells whether the figure of a run has no bound, and so breaks this expectation.
    lasts_with_fault: Option<fn(&Measurement) -> bool>,
    /// Whether that was so in any run.
    has_run_without_bound: bool,
}

/// The run that speaks most against the expectation.
#[derive(Clone, Copy, Debug)]
struct WorstRun {
    /// The position among all runs that were added, including the skipped ones.
    index: usize,
    sample: Sample,
}

/// The result of comparing each run with the bound by itself.
#[derive(Clone, Copy, Debug)]
struct PerRunVerdicts {
    worst: Verdict,
    broken_runs: usize,
}

/// The runs in which the probes show a forbidden anomaly and the workload does not.
#[derive(Clone, Copy, Debug, Default)]
struct OnlyInProbes {
    runs: usize,
    /// The most anomalies that the probes had in one of these runs.
    largest_count: u64,
}

/// The value of all runs together.
#[derive(Clone, Copy)]
struct Aggregate {
    sample: Sample,
    /// The number of runs, if they are too few for the percentile and `sample` is their maximum instead.
    maximum_of: Option<usize>,
}

/// A verdict, with the reasons for which a missed bound is only inconclusive.
#[derive(Clone, Copy)]
struct Decision {
    verdict: Verdict,
    /// The number of runs that would decide, if a further run could still meet the expectation.
    runs_needed: Option<usize>,
    /// Whether a median misses its bound so narrowly that other seeds may meet it.
    may_be_chance: bool,
}

/// The value given to a run in which only the probes show a forbidden anomaly. It is the smallest count that
/// breaks the expectation.
const PROBE_PLACEHOLDER: Sample = Sample { value: 1.0, censored: false };

/// The words for a figure that has no bound.
pub const AS_LONG_AS_THE_FAULT: &str = "as long as the fault lasts";

/// A median that misses its bound by more than this share of the bound is broken, however few the runs are.
const NEAR_MISS: f64 = 0.1;

impl<'a> Judging<'a> {
    /// Starts an evaluation with no runs.
    pub fn new(expectation: &'a Expectation) -> Self {
        Judging {
            expectation,
            runs: 0,
            measured_runs: 0,
            unmeasured_runs: 0,
            worst: None,
            per_run: None,
            samples: Samples::default(),
            met: 0,
            undecided: 0,
            probes: expectation.probe_counterpart(),
            only_in_probes: OnlyInProbes::default(),
            in_workload: false,
            lasts_with_fault: expectation.test_of_bound(),
            has_run_without_bound: false,
        }
    }

    /// Adds one run and returns whether it is the worst so far. A run without a value for the metric is only counted.
    ///
    /// A run in which a fault had no effect is skipped unless the expectation concerns safety, because a safety
    /// violation counts whatever caused it.
    pub fn add(&mut self, run: &Measurement) -> bool {
        let index = self.runs;
        self.runs += 1;
        // Damage is real whichever fault has done it, and it can be the very reason why a later fault had no effect.
        let is_damage = self.expectation.subject.name() == super::registry::DAMAGE;
        if run.inert() && self.expectation.class() != ExitClass::Safety && !is_damage {
            return false;
        }
        let Some(mut sample) = self.read_and_count_anomalies(run) else {
            self.unmeasured_runs += 1;
            return false;
        };
        self.measured_runs += 1;
        let has_no_bound = self.lasts_with_fault.is_some_and(|lasts_with_fault| lasts_with_fault(run));
        self.has_run_without_bound |= has_no_bound;
        sample.censored |= has_no_bound;
        let verdict = if has_no_bound { Verdict::Broken } else { self.expectation.compare(sample) };
        if self.expectation.share().is_some() {
            self.met += usize::from(verdict == Verdict::Ok);
            self.undecided += usize::from(verdict == Verdict::Inconclusive);
        } else if self.expectation.aggregation == Aggregation::EachRun {
            let per_run = self.per_run.get_or_insert(PerRunVerdicts { worst: verdict, broken_runs: 0 });
            per_run.worst = per_run.worst.max(verdict);
            per_run.broken_runs += usize::from(verdict == Verdict::Broken);
        } else {
            self.samples.push(sample);
        }
        let badness = |sample| self.expectation.badness(sample);
        // If several runs are equally bad, the first one is kept.
        let is_worst = self.worst.is_none_or(|worst| match self.expectation.share() {
            Some(Share { at_least: false, .. }) => badness(sample) < badness(worst.sample),
            _ => badness(sample) > badness(worst.sample),
        });
        if is_worst {
            self.worst = Some(WorstRun { index, sample });
        }
        is_worst
    }

    /// Returns the metric's value in a run, or [`PROBE_PLACEHOLDER`] if only the probes show the forbidden anomaly. It
    /// also records whether the workload or only the probes showed it.
    fn read_and_count_anomalies(&mut self, run: &Measurement) -> Option<Sample> {
        let sample = self.expectation.subject.read(run);
        let in_workload = sample.is_some_and(|sample| sample.value > 0.0);
        self.in_workload |= in_workload;
        match self.probes.map(|probes| (probes.count)(run)) {
            Some(count @ 1..) if !in_workload => {
                self.only_in_probes.runs += 1;
                self.only_in_probes.largest_count = self.only_in_probes.largest_count.max(count);
                Some(PROBE_PLACEHOLDER)
            }
            _ => sample,
        }
    }

    /// Returns the verdict over all runs added so far. It is inconclusive if no run that counts has measured the
    /// metric.
    pub fn judged(&self) -> Judged {
        let expectation = self.expectation;
        let Some(worst) = self.worst else {
            let text = match self.unmeasured_runs {
                0 => format!("{}: no run counts", expectation.text),
                runs => format!("{}: not measured in any of {}", expectation.text, plural(runs, "run")),
            };
            return Judged { text, ..Judged::default() };
        };
        if let Some(share) = expectation.share() {
            return self.judged_by_share(share, worst.index);
        }
        let aggregate = self.aggregate(worst.sample);
        let decision = self.decide(aggregate);
        Judged {
            verdict: decision.verdict,
            measured: Some(self.reported_value(aggregate.sample)),
            censored: aggregate.sample.censored,
            lasts_with_fault: self.has_no_bound(aggregate),
            class: (decision.verdict == Verdict::Broken).then(|| expectation.class()),
            worst_run: Some(worst.index),
            runs_needed: decision.runs_needed,
            text: self.describe(aggregate, decision),
        }
    }

    fn has_no_bound(&self, aggregate: Aggregate) -> bool {
        self.has_run_without_bound && aggregate.sample.censored
    }

    /// Compares the runs with the bound. A met bound is inconclusive if a run lacks a metric that every run must have.
    /// A missed bound is inconclusive if further runs could still meet it, or if a median misses it only narrowly.
    fn decide(&self, aggregate: Aggregate) -> Decision {
        let expectation = self.expectation;
        let compared = match self.per_run {
            Some(per_run) => per_run.worst,
            None if self.has_no_bound(aggregate) => Verdict::Broken,
            None => expectation.compare(aggregate.sample),
        };
        let is_missed = compared == Verdict::Broken;
        let lacks_runs = compared == Verdict::Ok
            && self.unmeasured_runs > 0
            && expectation.when_missing() == WhenMissing::Inconclusive;
        let runs_needed = expectation
            .runs_to_decide(aggregate.sample, aggregate.maximum_of.is_some())
            .filter(|needed| is_missed && self.measured_runs < *needed);
        let may_be_chance = is_missed && self.is_near_miss_of_median(aggregate.sample);
        let is_open = lacks_runs || runs_needed.is_some() || may_be_chance;
        Decision {
            verdict: if is_open { Verdict::Inconclusive } else { compared },
            runs_needed,
            may_be_chance,
        }
    }

    /// Returns the value that reports show. If the workload never had the anomaly and the probes did, a positive
    /// aggregate consists of placeholders, so the probes' largest count replaces it.
    fn reported_value(&self, aggregate: Sample) -> f64 {
        if self.in_workload || self.only_in_probes.runs == 0 {
            aggregate.value
        } else if aggregate.value > 0.0 {
            self.only_in_probes.largest_count as f64
        } else {
            0.0
        }
    }

    /// Returns one line with the expectation, the measured value, the anomalies that only the probes had, and the reason
    /// why a missed bound is inconclusive.
    fn describe(&self, aggregate: Aggregate, decision: Decision) -> String {
        let mut text = match self.describe_probes() {
            None => self.describe_value(aggregate),
            Some(probes) if self.in_workload => format!("{}; {probes}", self.describe_value(aggregate)),
            Some(probes) => format!("{}: {probes}", self.expectation.text),
        };
        if let Some(needed) = decision.runs_needed {
            text.push_str(&format!("; too few to rule it out, which takes {needed} runs"));
        }
        if decision.may_be_chance {
            text.push_str("; such a small miss may be chance, so run more seeds");
        }
        text
    }

    /// Describes the runs in which only the probes had the anomaly, or returns `None` if there are none.
    fn describe_probes(&self) -> Option<String> {
        let what = self.probes?.what;
        let OnlyInProbes { runs, largest_count } = self.only_in_probes;
        let all = plural(self.measured_runs, "run");
        (runs > 0)
            .then(|| format!("in {runs} of {all} only the probes had {what}, up to {largest_count} in a run"))
    }

    /// Returns whether a median misses its bound so narrowly that the true median may still meet it. The median of a few runs
    /// depends on their seeds.
    fn is_near_miss_of_median(&self, median: Sample) -> bool {
        let Expectation { aggregation, operator, bound, .. } = *self.expectation;
        let is_near = !median.censored && (median.value - bound).abs() <= bound * NEAR_MISS && bound > 0.0;
        if aggregation != Aggregation::Percentile(500) || !is_near {
            return false;
        }
        let (lowest, highest) = self.samples.distribution().interval(500);
        let best = match operator {
            Operator::AtMost | Operator::Below => lowest,
            Operator::AtLeast | Operator::Above => highest,
            Operator::Equal | Operator::Unequal => return false,
        };
        best.is_none_or(|best| self.expectation.compare(best) != Verdict::Broken)
    }

    /// Judges an expectation on the share of runs in which its comparison is true. A run without a value counts as
    /// unknown if every run must have the metric, and is left out otherwise.
    fn judged_by_share(&self, share: Share, worst_run: usize) -> Judged {
        let expectation = self.expectation;
        let absent =
            if expectation.when_missing() == WhenMissing::Inconclusive { self.unmeasured_runs } else { 0 };
        let unknown = self.undecided + absent;
        let runs = self.measured_runs + absent;
        let verdict = share.verdict(self.met, unknown, runs);
        let mut text = format!("{}: true in {} of {}", expectation.text, self.met, plural(runs, "run"));
        if unknown > 0 {
            text.push_str(&format!(", not known in {unknown}"));
        }
        if verdict == Verdict::Inconclusive {
            text.push_str("; that may be chance, so run more seeds");
        }
        Judged {
            verdict,
            measured: Some(self.met as f64 / runs as f64),
            censored: false,
            lasts_with_fault: false,
            class: (verdict == Verdict::Broken).then(|| expectation.class()),
            worst_run: Some(worst_run),
            runs_needed: None,
            text,
        }
    }

    /// Returns the value to compare with the bound. For an expectation on each run, that is the value of the worst run.
    fn aggregate(&self, worst: Sample) -> Aggregate {
        if self.expectation.aggregation == Aggregation::EachRun {
            return Aggregate { sample: worst, maximum_of: None };
        }
        let distribution = self.samples.distribution();
        let sample = match self.expectation.aggregation {
            Aggregation::EachRun | Aggregation::Share(_) => None,
            Aggregation::Min => distribution.min(),
            Aggregation::Max => distribution.max(),
            Aggregation::Mean => distribution.mean(),
            Aggregation::Sum => {
                let sum = distribution.sorted().iter().map(|sample| sample.value).sum();
                Some(Sample { value: sum, censored: distribution.censored() > 0 })
            }
            Aggregation::Percentile(per_mille) => {
                let quantile = distribution.quantile(per_mille);
                let sample = quantile.map(|q| Sample { value: q.value, censored: q.censored });
                let maximum_of = quantile.and_then(|quantile| quantile.maximum_of);
                return Aggregate { sample: sample.unwrap_or(worst), maximum_of };
            }
        };
        Aggregate { sample: sample.unwrap_or(worst), maximum_of: None }
    }

    /// Returns the expectation, its value and how that was aggregated, as in `rto.max <= 5s: 7.50 s, the largest of 20
    /// runs`. Runs without a value are counted at the end.
    fn describe_value(&self, aggregate: Aggregate) -> String {
        let Aggregate { sample, maximum_of } = aggregate;
        let (unit, plain) = match &self.expectation.subject {
            Subject::Known(metric) => (metric.0.unit, metric.0.plain),
            Subject::Extra(_) => (Unit::Count, DefaultAggregation::EachRun),
        };
        let figure = match unit {
            _ if self.has_no_bound(aggregate) => {
                format!("{AS_LONG_AS_THE_FAULT} ({} here)", crate::text::duration(sample.value))
            }
            Unit::Time if !sample.censored => {
                crate::text::duration_beside(sample.value, self.expectation.bound)
            }
            _ => figure(sample, unit),
        };
        let runs = plural(self.measured_runs, "run");
        let measured = match self.expectation.aggregation {
            Aggregation::EachRun | Aggregation::Share(_) => self.describe_per_run(&figure, unit),
            Aggregation::Min | Aggregation::Max | Aggregation::Mean | Aggregation::Percentile(_)
                if self.measured_runs == 1 =>
            {
                format!("{figure} in 1 run")
            }
            Aggregation::Min => format!("{figure}, the smallest of {runs}"),
            Aggregation::Max => format!("{figure}, the largest of {runs}"),
            Aggregation::Mean => format!("{figure}, the mean of {runs}"),
            Aggregation::Sum if plain == DefaultAggregation::Sum => format!("{figure} of {runs}"),
            Aggregation::Sum => format!("{figure}, the sum of {runs}"),
            Aggregation::Percentile(per_mille) => match maximum_of {
                Some(n) => format!("{figure}, {} (max of {n})", percentile_name(per_mille)),
                None => format!("{figure}, {} of {runs}", percentile_name(per_mille)),
            },
        };
        let absent = match self.unmeasured_runs {
            0 => String::new(),
            absent => format!(", not measured in {}", plural(absent, "run")),
        };
        format!("{}: {measured}{absent}", self.expectation.text)
    }

    /// Describes how many runs do not meet the expectation, and the worst value.
    fn describe_per_run(&self, worst: &str, unit: Unit) -> String {
        let runs = plural(self.measured_runs, "run");
        let worst = if unit == Unit::Flag { String::new() } else { format!(", worst value {worst}") };
        match self.per_run.map_or(0, |per_run| per_run.broken_runs) {
            0 => format!("not broken in {runs}{worst}"),
            broken => format!("not met in {broken} of {runs}{worst}"),
        }
    }
}

impl Expectation {
    /// Evaluates the expectation over all runs of a scenario. Runs in which a fault had no effect are skipped
    /// unless the expectation concerns safety.
    pub fn judge(&self, runs: &[Measurement]) -> Judged {
        let mut judging = Judging::new(self);
        for run in runs {
            judging.add(run);
        }
        judging.judged()
    }

    /// Returns how many runs are needed to reject an expectation that one further run could still meet, such
    /// as `sessions.read_your_writes.max >= 1`. Returns `None` if the result is already final.
    fn runs_to_decide(&self, sample: Sample, is_maximum: bool) -> Option<usize> {
        let at_least = matches!(self.operator, Operator::AtLeast | Operator::Above);
        let at_most = matches!(self.operator, Operator::AtMost | Operator::Below);
        let equal = self.operator == Operator::Equal;
        match self.aggregation {
            Aggregation::Max if at_least || (equal && sample.value < self.bound) => Some(runs_to_see(1)),
            Aggregation::Min if at_most || (equal && sample.value > self.bound) => Some(runs_to_see(1)),
            Aggregation::Sum if at_least => Some(runs_to_see(self.occurrences_needed())),
            // With too few runs, the maximum is usually below the true percentile.
            Aggregation::Percentile(per_mille) if at_least && is_maximum => Some(samples_needed(per_mille)),
            _ => None,
        }
    }

    /// Returns the number of runs that must show the event for a sum to reach its lower bound.
    fn occurrences_needed(&self) -> usize {
        let counts_runs =
            matches!(&self.subject, Subject::Known(metric) if metric.0.plain == DefaultAggregation::Sum);
        let more = usize::from(self.operator == Operator::Above);
        if counts_runs { (self.bound.ceil() as usize).saturating_add(more).max(1) } else { 1 }
    }

    /// Returns the exit class if this run breaks the expectation whatever the other runs show. Its seed is
    /// then a failing seed.
    ///
    /// A single run cannot break a bound on a percentile or a mean, nor a lower bound that only the maximum
    /// has to reach.
    pub fn broken_by(&self, run: &Measurement) -> Option<ExitClass> {
        let upper = matches!(self.operator, Operator::AtMost | Operator::Below | Operator::Equal);
        let lower = matches!(self.operator, Operator::AtLeast | Operator::Above);
        let alone = match self.aggregation {
            Aggregation::EachRun => true,
            // Values are never negative, so a sum is at least as large as its largest term.
            Aggregation::Max | Aggregation::Sum => upper && self.reaches_bound(run),
            Aggregation::Min => lower,
            Aggregation::Mean | Aggregation::Percentile(_) | Aggregation::Share(_) => false,
        };
        alone.then(|| self.judge(std::slice::from_ref(run)).class).flatten()
    }

    /// Returns whether the run reaches or exceeds the bound, so that no other run can make up for it.
    fn reaches_bound(&self, run: &Measurement) -> bool {
        self.subject.read(run).is_some_and(|sample| sample.value >= self.bound)
            || self.probe_counterpart().is_some_and(|probes| (probes.count)(run) > 0)
            || self.test_of_bound().is_some_and(|lasts_with_fault| lasts_with_fault(run))
    }

    /// Returns the test for a figure without a bound, if the expectation is an upper limit on such a figure.
    fn test_of_bound(&self) -> Option<fn(&Measurement) -> bool> {
        let is_upper = matches!(self.operator, Operator::AtMost | Operator::Below | Operator::Equal);
        if is_upper { self.subject.facts().lasts_with_fault } else { None }
    }

    /// Returns the probes' count that matches the metric, if the probes can break this expectation.
    fn probe_counterpart(&self) -> Option<ProbeCount> {
        if self.forbids_any() { self.subject.facts().of_probes } else { None }
    }

    /// Returns a key that orders samples from best to worst for this expectation.
    fn badness(&self, sample: Sample) -> (bool, f64) {
        match self.operator {
            Operator::AtMost | Operator::Below => (sample.censored, sample.value),
            Operator::AtLeast | Operator::Above => (!sample.censored, -sample.value),
            Operator::Equal => (sample.censored, (sample.value - self.bound).abs()),
            Operator::Unequal => (!sample.censored, -(sample.value - self.bound).abs()),
        }
    }

    /// Compares one value with the bound.
    ///
    /// A censored value is only a lower bound of the true one. Once it reaches the bound, it breaks an upper
    /// limit and meets a lower limit. Below the bound it is inconclusive.
    fn compare(&self, sample: Sample) -> Verdict {
        let Sample { value, censored } = sample;
        let holds = match self.operator {
            Operator::AtMost => value <= self.bound,
            Operator::Below => value < self.bound,
            Operator::AtLeast => value >= self.bound,
            Operator::Above => value > self.bound,
            Operator::Equal => value == self.bound,
            Operator::Unequal => value != self.bound,
        };
        if censored {
            let reached = value >= self.bound;
            return match self.operator {
                _ if !reached => Verdict::Inconclusive,
                Operator::AtMost | Operator::Below | Operator::Equal => Verdict::Broken,
                Operator::AtLeast | Operator::Above | Operator::Unequal => Verdict::Ok,
            };
        }
        if holds { Verdict::Ok } else { Verdict::Broken }
    }

    fn when_missing(&self) -> WhenMissing {
        match &self.subject {
            Subject::Known(metric) => metric.0.absent,
            Subject::Extra(_) => WhenMissing::LeftOut,
        }
    }
}

/// Formats a value with its unit.
pub fn figure(sample: Sample, unit: Unit) -> String {
    let above = if sample.censored { "> " } else { "" };
    let value = sample.value;
    match unit {
        Unit::Time => format!("{above}{}", crate::text::duration(value)),
        Unit::Bytes => format!("{above}{} B", (value * 100.0).round() / 100.0),
        Unit::Count => format!("{above}{}", (value * 1_000.0).round() / 1_000.0),
        Unit::Flag => if value == 1.0 { "yes" } else { "no" }.to_owned(),
    }
}

/// Names a percentile that is given in thousandths: `p99` for 990, and `p999` for 999.
pub fn percentile_name(per_mille: u32) -> String {
    if per_mille.is_multiple_of(10) { format!("p{}", per_mille / 10) } else { format!("p{per_mille}") }
}

fn plural(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
