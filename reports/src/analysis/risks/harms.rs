//! Attributes each broken expectation of each run to its cause, and keeps the worst figure for each pair.

use crate::result::cause::{CauseTally, Clue, Figure, Harm, NamedCause, Symptom};
use crate::result::{Judgement, RunLine, ScenarioResult, ScenarioSummary, Seed};
use firedrill_checkers::expect::{Expectation, registry};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::measure::account::{Ending, Service};

/// A run that does not recover breaks this, also if its scenario has no such expectation.
pub(super) const STUCK: &str = "stuck";

/// These metrics count only writes that the length of a loss includes.
const LOSS_METRICS: [&str; 8] = [
    "rpo.before_host_crash",
    LONGEST_LOSS,
    "rpo.span",
    "rpo.writes",
    "rpo.bytes",
    "rpo.runs_with_loss",
    "clients.lost_later",
    "restore.loss",
];
const LONGEST_LOSS: &str = "rpo.longest";

impl CauseTally {
    /// Adds one run of a scenario that has these expectations.
    pub fn add<'a>(&mut self, line: &RunLine, expectations: impl Iterator<Item = &'a Expectation>) {
        let loss = Harm::of(LONGEST_LOSS, LONGEST_LOSS, &line.measurement);
        self.worst_loss.get_or_insert_with(|| loss.clone()).add(&loss);

        let broken = expectations.filter(|it| line.failures.contains(&it.text));
        let broken = broken.map(|it| (it.text.as_str(), it.subject.name()));
        for (expect, metric) in broken.chain(line.measurement.stuck.then_some((STUCK, STUCK))) {
            for mut cause in causes_of(line, expect, metric) {
                cause.harms.push(Harm::of(expect, metric, &line.measurement));
                self.insert(cause);
            }
        }
    }

    /// Returns the causes of the expectations that all runs together have broken. A percentile can break although no
    /// single run does, and its cause is then unknown.
    pub fn finish(mut self, summary: &ScenarioSummary) -> Vec<NamedCause> {
        let broken = Vec::from_iter(summary.expectations.iter().filter(|it| it.verdict == Judgement::Broken));
        for cause in &mut self.causes {
            cause
                .harms
                .retain(|harm| harm.expect == STUCK || broken.iter().any(|it| it.expect.text == harm.expect));
        }
        self.causes.retain(|cause| !cause.harms.is_empty());
        for result in broken {
            if self.causes.iter().flat_map(|cause| &cause.harms).any(|harm| harm.expect == result.expect.text)
            {
                continue;
            }
            let metric = result.expect.metric();
            let mut harm = Harm::without_length(&result.expect.text, metric);
            if let (Some(Figure::Loss), Some(worst)) = (harm.figure, &self.worst_loss) {
                harm.ms = worst.ms;
                harm.lasts_with_fault = worst.lasts_with_fault;
            } else if ScenarioResult::is_recovery_metric(metric)
                && (!result.censored || result.lasts_with_fault)
            {
                harm.ms = result.measured;
                harm.lasts_with_fault = result.lasts_with_fault;
            }
            let mut cause = NamedCause::unknown(Seed::default(), metric);
            cause.harms.push(harm);
            self.insert(cause);
        }
        self.causes
    }

    pub(crate) fn insert(&mut self, new: NamedCause) {
        let Some(known) = self.causes.iter_mut().find(|it| it.name == new.name) else {
            return self.causes.push(new);
        };
        for symptom in new.symptoms {
            if !known.symptoms.contains(&symptom) {
                known.symptoms.push(symptom);
            }
        }
        for harm in new.harms {
            let Some(earlier) = known.harms.iter_mut().find(|it| it.expect == harm.expect) else {
                known.harms.push(harm);
                continue;
            };
            if earlier.add(&harm) {
                known.seed = new.seed;
                known.clue.clone_from(&new.clue);
            }
        }
    }
}

/// Returns the causes of a broken expectation. Each forbidden anomaly is a cause of its own, so that an accepted one hides
/// no other. Anomalies of transactions explain nothing about the workload.
fn causes_of(line: &RunLine, expect: &str, metric: &str) -> Vec<NamedCause> {
    let Some(symptom) = Symptom::of(expect) else { return vec![NamedCause::unknown(line.seed, metric)] };
    let (anomalies, others): (Vec<Clue>, Vec<Clue>) =
        line.clues.iter().cloned().partition(|clue| clue.clue_kind().is_anomaly());
    if metric == registry::BROKEN_PROMISES && !anomalies.is_empty() {
        return anomalies.chunks(1).map(|clue| NamedCause::of(line.seed, clue, symptom)).collect();
    }
    NamedCause::all_of(line.seed, &others, symptom)
}

impl Harm {
    fn without_length(expect: &str, metric: &str) -> Harm {
        let symptom = Symptom::of(expect);
        let kind = match metric {
            "restore.holes" | "rpo.duplicates" | "rpo.phantom_writes" | "rpo.unexpected" => {
                Some(Symptom::Inconsistency)
            }
            "split_brain.divergent_writes" | "split_brain.lost_writes" => Some(Symptom::SplitBrain),
            "runbook.succeeds" => None,
            _ => symptom,
        };
        let figure = match (kind, symptom) {
            (Some(Symptom::Outage | Symptom::Application), _) => Some(Figure::Outage),
            (Some(Symptom::Loss | Symptom::SplitBrain), Some(Symptom::Loss)) => Some(Figure::Loss),
            _ => None,
        };
        let is_all_in_figure = ScenarioResult::is_recovery_metric(metric) || LOSS_METRICS.contains(&metric);
        Harm { expect: expect.to_owned(), kind, figure, is_all_in_figure, ..Harm::default() }
    }

    fn of(expect: &str, metric: &str, run: &Measurement) -> Harm {
        let harm = Harm::without_length(expect, metric);
        let (ms, lasts_with_fault) = match harm.figure {
            Some(Figure::Loss) => longest_loss(run),
            Some(Figure::Outage) => longest_outage(run, metric, harm.kind == Some(Symptom::Application)),
            None => (None, false),
        };
        let lacks_own_data = harm.kind == Some(Symptom::Redundancy)
            && run.whole.iter().flat_map(|whole| &whole.flaws).any(|flaw| flaw.lacks_own_data());
        Harm { ms, lasts_with_fault, lacks_own_data, ..harm }
    }

    /// Adds the same harm of another run, and returns whether that run is worse.
    fn add(&mut self, other: &Harm) -> bool {
        self.lacks_own_data |= other.lacks_own_data;
        self.lasts_with_fault |= other.lasts_with_fault;
        let is_worse = self.ms.is_some_and(|own| other.ms.is_none_or(|ms| ms > own));
        if is_worse {
            self.ms = other.ms;
        }
        is_worse
    }
}

/// Returns the first of these metrics that the run has measured, unless that is only a lower bound.
fn exact(run: &Measurement, metrics: &[&str]) -> Option<f64> {
    let sample = metrics.iter().find_map(|name| (registry::find(name)?.read)(run))?;
    (!sample.censored).then_some(sample.value)
}

/// Returns the longest of some entries of the account, and whether one of them lasted as long as the fault. If all ended by
/// themselves, the figure is that of the `metric`, which the runs of earlier releases have too.
fn longest(entries: &[(f64, Ending)], metric: Option<f64>) -> (Option<f64>, bool) {
    match entries.iter().map(|(_, ending)| *ending).max().unwrap_or_default() {
        Ending::Recovered => (metric, false),
        Ending::WithFault => (entries.iter().map(|(ms, _)| *ms).reduce(f64::max), true),
        Ending::Never => (None, false),
    }
}

fn longest_outage(run: &Measurement, metric: &str, is_of_application: bool) -> (Option<f64>, bool) {
    if run.stuck {
        return (None, false);
    }
    let measured = if ScenarioResult::is_recovery_metric(metric) {
        exact(run, &[metric])
    } else if is_of_application {
        exact(run, &["application.outage", "application.rto"])
    } else {
        exact(run, &["rto.longest", "rto"])
    };
    let outages = run.account.outages.iter();
    let own = outages.filter(|outage| matches!(outage.service, Service::Check(_)) == is_of_application);
    // The verdict rule excludes some outages, however they end.
    let counted = own.filter(|outage| outage.counted_ms > 0.0);
    longest(&Vec::from_iter(counted.map(|outage| (outage.counted_ms, outage.ending))), measured)
}

fn longest_loss(run: &Measurement) -> (Option<f64>, bool) {
    // A single lost write spans no time, but exceeds a bound of 0.
    let measured = |metric| run.rpo.writes.and(exact(run, &[metric])).map(|ms| ms.max(0.001));
    let losses = &run.account.losses;
    if run.restore.is_some() {
        (measured("restore.loss"), false)
    } else if run.rpo.everything || losses.iter().any(|loss| loss.is_everything) {
        (None, false)
    } else {
        let metric = if run.rpo.judges_longest { LONGEST_LOSS } else { "rpo.span" };
        longest(&Vec::from_iter(losses.iter().map(|loss| (loss.ms(), loss.ending))), measured(metric))
    }
}
