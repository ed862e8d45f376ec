//! Judges an expectation over the runs of a scenario.

use super::probes::{OfProbes, counterpart};
use super::registry::{Absent, Plain, Unit};
use super::{Aggregation, ExitClass, Expectation, Operator, Share, Subject};
use crate::measure::Measurement;
use crate::samples::Samples;
use crate::stats::{Sample, runs_to_see, samples_needed};
use serde::{Deserialize, Serialize};

/// What became of an expectation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It holds.
    Ok,
    /// The runs cannot say whether it holds.
    Inconclusive,
    /// It does not hold.
    Broken,
}

/// An expectation, judged.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Judged {
    /// Whether it holds.
    pub verdict: Verdict,
    /// The figure it was judged by, in the metric's unit, or from 0 to 1 for a share of runs. `None`: measured in no run.
    pub measured: Option<f64>,
    /// The figure is a lower bound: the run ended before its true value was known.
    pub censored: bool,
    /// The class of exit that a broken expectation asks for; `None` unless broken.
    pub class: Option<ExitClass>,
    /// The run that comes out worst, as an index into the runs given.
    pub worst_run: Option<usize>,
    /// For an expectation that some run has yet to fulfil: how many runs decide it. `None`: it is decided.
    pub runs_needed: Option<usize>,
    /// One line for people.
    pub text: String,
}

/// Judges an expectation while the runs pass by, of which it keeps next to nothing.
#[derive(Clone, Debug)]
pub struct Judging<'a> {
    expectation: &'a Expectation,
    /// All runs so far.
    runs: usize,
    /// Those that count and have the figure.
    found: usize,
    /// Those that count and do not have it.
    absent: usize,
    worst: Option<(usize, Sample)>,
    /// The worst verdict on a single run, and how many runs break the expectation by themselves.
    of_each: Option<(Verdict, usize)>,
    /// The figures, where one of them alone does not decide.
    samples: Samples,
    /// For a share of runs: in how many the comparison is true, and in how many it is undecided.
    met: usize,
    undecided: usize,
    /// The probes' counterpart of the metric, if the expectation forbids any.
    probes: Option<OfProbes>,
    /// The runs in which only the probes show the anomaly, and their largest count.
    only_probes: (usize, u64),
    /// Whether the workload shows it in some run.
    in_workload: bool,
}

/// What a run counts as if only its probes show what an expectation forbids: the least amount that breaks the expectation.
const SOME: Sample = Sample { value: 1.0, censored: false };

impl<'a> Judging<'a> {
    /// Begins with no run.
    pub fn new(expectation: &'a Expectation) -> Self {
        Judging {
            expectation,
            runs: 0,
            found: 0,
            absent: 0,
            worst: None,
            of_each: None,
            samples: Samples::default(),
            met: 0,
            undecided: 0,
            probes: expectation.of_probes(),
            only_probes: (0, 0),
            in_workload: false,
        }
    }

    /// Takes one run. Says whether it is the worst so far. Runs with an inert fault do not count, except where safety is concerned: a
    /// violation is one however it came about.
    pub fn add(&mut self, run: &Measurement) -> bool {
        let index = self.runs;
        self.runs += 1;
        if run.inert() && self.expectation.class() != ExitClass::Safety {
            return false;
        }
        let Some(sample) = self.read(run) else {
            self.absent += 1;
            return false;
        };
        self.found += 1;
        if self.expectation.share().is_some() {
            let verdict = self.expectation.compare(sample);
            self.met += usize::from(verdict == Verdict::Ok);
            self.undecided += usize::from(verdict == Verdict::Inconclusive);
        } else if self.expectation.aggregation == Aggregation::EachRun {
            let verdict = self.expectation.compare(sample);
            let (worst, broken) = self.of_each.unwrap_or((verdict, 0));
            self.of_each = Some((worst.max(verdict), broken + usize::from(verdict == Verdict::Broken)));
        } else {
            self.samples.push(sample);
        }
        let away = |sample| self.expectation.away(sample);
        // The first of equals.
        let is_worst = self.worst.is_none_or(|(_, worst)| match self.expectation.share() {
            Some(Share { at_least: false, .. }) => away(sample) < away(worst),
            _ => away(sample) > away(worst),
        });
        if is_worst {
            self.worst = Some((index, sample));
        }
        is_worst
    }

    /// The figure of a run, which is [`SOME`] if only the probes show what the expectation forbids.
    fn read(&mut self, run: &Measurement) -> Option<Sample> {
        let sample = self.expectation.subject.read(run);
        let in_workload = sample.is_some_and(|sample| sample.value > 0.0);
        self.in_workload |= in_workload;
        match self.probes.map(|probes| (probes.count)(run)) {
            Some(count @ 1..) if !in_workload => {
                self.only_probes = (self.only_probes.0 + 1, self.only_probes.1.max(count));
                Some(SOME)
            }
            _ => sample,
        }
    }

    /// The verdict over all runs so far.
    pub fn judged(&self) -> Judged {
        let expectation = self.expectation;
        let Some(worst) = self.worst else {
            let text = format!("{}: not measured in any of {}", expectation.text, plural(self.absent, "run"));
            return Judged {
                verdict: Verdict::Inconclusive,
                measured: None,
                censored: false,
                class: None,
                worst_run: None,
                runs_needed: None,
                text,
            };
        };
        if let Some(share) = expectation.share() {
            return self.judged_by_share(share, worst.0);
        }
        let (mut sample, maximum_of) = self.aggregate(worst.1);
        let mut verdict = self.of_each.map_or_else(|| expectation.compare(sample), |(verdict, _)| verdict);
        if verdict == Verdict::Ok && self.absent > 0 && expectation.absent() == Absent::Inconclusive {
            verdict = Verdict::Inconclusive;
        }
        let needed = expectation.runs_to_decide(sample, maximum_of.is_some());
        let runs_needed = needed.filter(|needed| verdict == Verdict::Broken && self.found < *needed);
        if runs_needed.is_some() {
            verdict = Verdict::Inconclusive;
        }
        let mut text = self.words(sample, maximum_of);
        if let (Some(probes), (runs @ 1.., most)) = (self.probes, self.only_probes) {
            let runs = format!("{runs} of {}", plural(self.found, "run"));
            let seen = format!("in {runs} only the probes had {}, up to {most} in a run", probes.what);
            if self.in_workload {
                text.push_str(&format!("; {seen}"));
            } else {
                text = format!("{}: {seen}", expectation.text);
                // The figure that decides is then the probes' count.
                sample.value = if sample.value > 0.0 { most as f64 } else { 0.0 };
            }
        }
        if let Some(needed) = runs_needed {
            text.push_str(&format!("; too few to rule it out, {needed} runs decide"));
        }
        Judged {
            verdict,
            measured: Some(sample.value),
            censored: sample.censored,
            class: (verdict == Verdict::Broken).then(|| expectation.class()),
            worst_run: Some(worst.0),
            runs_needed,
            text,
        }
    }

    fn judged_by_share(&self, share: Share, worst_run: usize) -> Judged {
        let expectation = self.expectation;
        let absent = if expectation.absent() == Absent::Inconclusive { self.absent } else { 0 };
        let (unknown, runs) = (self.undecided + absent, self.found + absent);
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
            class: (verdict == Verdict::Broken).then(|| expectation.class()),
            worst_run: Some(worst_run),
            runs_needed: None,
            text,
        }
    }

    /// The one figure to judge by; and of how many runs it is the maximum, where they are too few for the percentile.
    fn aggregate(&self, worst: Sample) -> (Sample, Option<usize>) {
        if self.expectation.aggregation == Aggregation::EachRun {
            return (worst, None);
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
                return (sample.unwrap_or(worst), quantile.and_then(|quantile| quantile.maximum_of));
            }
        };
        (sample.unwrap_or(worst), None)
    }

    fn words(&self, sample: Sample, maximum_of: Option<usize>) -> String {
        let (unit, plain) = match &self.expectation.subject {
            Subject::Known(metric) => (metric.0.unit, metric.0.plain),
            Subject::Extra(_) => (Unit::Count, Plain::EachRun),
        };
        let figure = figure(sample, unit);
        let runs = plural(self.found, "run");
        let measured = match self.expectation.aggregation {
            Aggregation::EachRun | Aggregation::Share(_) => self.words_of_each(&figure, unit),
            Aggregation::Min => format!("{figure}, the smallest of {runs}"),
            Aggregation::Max => format!("{figure}, the largest of {runs}"),
            Aggregation::Mean => format!("{figure}, the mean of {runs}"),
            Aggregation::Sum if plain == Plain::Sum => format!("{figure} of {runs}"),
            Aggregation::Sum => format!("{figure}, the sum of {runs}"),
            Aggregation::Percentile(per_mille) => match maximum_of {
                Some(n) => format!("{figure}, {} (max of {n})", percentile_name(per_mille)),
                None => format!("{figure}, {} of {runs}", percentile_name(per_mille)),
            },
        };
        let absent = match self.absent {
            0 => String::new(),
            absent => format!(", not measured in {}", plural(absent, "run")),
        };
        format!("{}: {measured}{absent}", self.expectation.text)
    }

    /// In how many runs it is not met, and the worst of them.
    fn words_of_each(&self, worst: &str, unit: Unit) -> String {
        let runs = plural(self.found, "run");
        let worst = if unit == Unit::Flag { String::new() } else { format!(", worst value {worst}") };
        match self.of_each.map_or(0, |(_, broken)| broken) {
            0 => format!("not broken in {runs}{worst}"),
            broken => format!("not met in {broken} of {runs}{worst}"),
        }
    }
}

impl Expectation {
    /// Judges it over all runs of a scenario. Runs with an inert fault do not count, except where safety is concerned.
    pub fn judge(&self, runs: &[Measurement]) -> Judged {
        let mut judging = Judging::new(self);
        for run in runs {
            judging.add(run);
        }
        judging.judged()
    }

    /// How many runs it takes to say that an expectation is not met which a single further run could still fulfil, such as
    /// `sessions.read_your_writes.max >= 1`. `None`: what the runs show is final.
    fn runs_to_decide(&self, sample: Sample, is_maximum: bool) -> Option<usize> {
        let at_least = matches!(self.operator, Operator::AtLeast | Operator::Above);
        let at_most = matches!(self.operator, Operator::AtMost | Operator::Below);
        let equal = self.operator == Operator::Equal;
        match self.aggregation {
            Aggregation::Max if at_least || (equal && sample.value < self.bound) => Some(runs_to_see(1)),
            Aggregation::Min if at_most || (equal && sample.value > self.bound) => Some(runs_to_see(1)),
            Aggregation::Sum if at_least => Some(runs_to_see(self.times())),
            // The maximum of too few runs lies below the percentile as a rule.
            Aggregation::Percentile(per_mille) if at_least && is_maximum => Some(samples_needed(per_mille)),
            _ => None,
        }
    }

    /// In how many runs something must be seen to fulfil a lower bound of a sum.
    fn times(&self) -> usize {
        let counts_runs = matches!(&self.subject, Subject::Known(metric) if metric.0.plain == Plain::Sum);
        let more = usize::from(self.operator == Operator::Above);
        if counts_runs { (self.bound.ceil() as usize).saturating_add(more).max(1) } else { 1 }
    }

    /// The class of exit if this run alone breaks the expectation whatever the other runs are: that makes it a failing
    /// seed. A run above the bound of a percentile or a mean is none, and neither is one below what only the largest
    /// has to reach.
    pub fn broken_by(&self, run: &Measurement) -> Option<ExitClass> {
        let upper = matches!(self.operator, Operator::AtMost | Operator::Below | Operator::Equal);
        let lower = matches!(self.operator, Operator::AtLeast | Operator::Above);
        let alone = match self.aggregation {
            Aggregation::EachRun => true,
            // Figures are never negative, so a sum is at least its largest part.
            Aggregation::Max | Aggregation::Sum => upper && self.exceeds(run),
            Aggregation::Min => lower,
            Aggregation::Mean | Aggregation::Percentile(_) | Aggregation::Share(_) => false,
        };
        alone.then(|| self.judge(std::slice::from_ref(run)).class).flatten()
    }

    /// Whether the run lies above the bound, so that no other run can make good for it.
    fn exceeds(&self, run: &Measurement) -> bool {
        self.subject.read(run).is_some_and(|sample| sample.value >= self.bound)
            || self.of_probes().is_some_and(|probes| (probes.count)(run) > 0)
    }

    /// The probes' counterpart of its metric, if the probes can break it.
    fn of_probes(&self) -> Option<OfProbes> {
        counterpart(&self.subject).filter(|_| self.forbids_any())
    }

    /// How far a figure is on the wrong side.
    fn away(&self, sample: Sample) -> (bool, f64) {
        match self.operator {
            Operator::AtMost | Operator::Below => (sample.censored, sample.value),
            Operator::AtLeast | Operator::Above => (!sample.censored, -sample.value),
            Operator::Equal => (sample.censored, (sample.value - self.bound).abs()),
            Operator::Unequal => (!sample.censored, -(sample.value - self.bound).abs()),
        }
    }

    /// Whether a figure keeps the expectation. Of a censored one only a lower bound is known: it can break an upper limit
    /// or keep a lower one, but below the limit it says nothing.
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

    fn absent(&self) -> Absent {
        match &self.subject {
            Subject::Known(metric) => metric.0.absent,
            Subject::Extra(_) => Absent::LeftOut,
        }
    }
}

/// A figure with its unit, as people read it.
pub fn figure(sample: Sample, unit: Unit) -> String {
    let above = if sample.censored { "> " } else { "" };
    let value = sample.value;
    match unit {
        Unit::Time if value >= 1_000.0 => format!("{above}{:.3} s", value / 1_000.0),
        Unit::Time => format!("{above}{value:.3} ms"),
        Unit::Bytes => format!("{above}{value} B"),
        Unit::Count => format!("{above}{value}"),
        Unit::Flag => if value == 1.0 { "yes" } else { "no" }.to_owned(),
    }
}

/// `p99` for 990, `p999` for 999.
pub fn percentile_name(per_mille: u32) -> String {
    if per_mille.is_multiple_of(10) { format!("p{}", per_mille / 10) } else { format!("p{per_mille}") }
}

fn plural(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
