//! Evaluates the result lines of all runs of a scenario, and gives its verdict.

use super::causes::Causes;
use super::evidence::{RunEvidence, Weakness};
use super::line::world_of;
use super::{Job, checked_replay, warnings};
use crate::run::implied_expectations;
use crate::scenario::Scenario;
use firedrill_checkers::expect::registry::{
    BROKEN_PROMISES, DAMAGE, FAILED_PROPERTIES, UNREACHED_PROPERTIES, UNWRITTEN,
};
use firedrill_checkers::expect::{Aggregation, Expectation, Judging};
use firedrill_checkers::measure::Measurement;
use firedrill_reports::result::cause::CauseTally;
use firedrill_reports::result::{
    ExpectationResult, FailureLine, Judgement, RunLine, ScenarioResult, ScenarioSummary, Verdict,
};
use firedrill_reports::summarise::gather::Gatherer;
use firedrill_reports::summarise::recovery_target;
use firedrill_reports::text::LOG_LINE;
use std::borrow::Borrow;
use std::cell::LazyCell;
use xxhash_rust::xxh3::Xxh3;

/// The number of failing seeds that a summary lists. The rest are only counted.
const FAILURES_LISTED: usize = 50;

/// Returns what a scenario expects. That includes the expectations which it need not state.
pub(super) fn expectations_of(scenario: &Scenario) -> Vec<Expectation> {
    let mut all = scenario.expect.clone();
    all.extend(implied_expectations(scenario));
    all
}

/// Evaluates all runs of a scenario and returns the result with its verdict.
pub fn judge(job: &Job, lines: Vec<RunLine>) -> ScenarioResult {
    let read = lines.iter().map(Ok::<_, std::convert::Infallible>);
    let Ok(summary) = judge_each(job, read);
    // The gathered figures are not needed, because the result keeps the lines themselves.
    let summary = ScenarioSummary { gathered: None, ..summary };
    ScenarioResult { summary, lines, stored: Vec::new() }
}

/// Evaluates the runs of a scenario as a stream in seed order, without keeping them in memory.
///
/// # Errors
/// Returns the error of the first run that cannot be read.
pub fn judge_each<L: Borrow<RunLine>, E>(
    job: &Job,
    lines: impl Iterator<Item = Result<L, E>>,
) -> Result<ScenarioSummary, E> {
    let expectations = expectations_of(&job.loaded.scenario);
    let mut tally = Tally::new(job, &expectations);
    for line in lines {
        tally.add(line?.borrow());
    }
    Ok(tally.into_summary())
}

/// All that the verdict needs to know about the runs of a scenario so far. Its size does not grow with their number.
struct Tally<'a> {
    job: &'a Job,
    expectations: Vec<ExpectationTally<'a>>,
    /// The first runs that have failed.
    failed_runs: Vec<FailureLine>,
    causes: Causes,
    named_causes: CauseTally,
    figures: Gatherer,
    evidence: RunEvidence,
    /// A digest of the digests of all runs, in seed order.
    digest: Xxh3,
}

struct ExpectationTally<'a> {
    expectation: &'a Expectation,
    judging: Judging<'a>,
    worst_run: Option<FailureLine>,
}

impl<'a> Tally<'a> {
    /// Creates the tally of a scenario without runs.
    fn new(job: &'a Job, expectations: &'a [Expectation]) -> Self {
        let empty = |expectation| ExpectationTally {
            expectation,
            judging: Judging::new(expectation),
            worst_run: None,
        };
        Tally {
            job,
            expectations: expectations.iter().map(empty).collect(),
            failed_runs: Vec::new(),
            causes: Causes::default(),
            named_causes: CauseTally::default(),
            figures: Gatherer::default(),
            evidence: RunEvidence::default(),
            digest: Xxh3::new(),
        }
    }

    /// Adds one run. The runs must come in seed order, because the digest and the list of failures depend on the order.
    fn add(&mut self, line: &RunLine) {
        // Writing the replay command serialises the whole scenario, so all expectations share one.
        let failure = LazyCell::new(|| failure_line(self.job, line));
        self.causes.add(line);
        self.named_causes.add(line, self.expectations.iter().map(|tally| tally.expectation));
        self.figures.add(line);
        for tally in &mut self.expectations {
            let together = of_all_runs_so_far(tally.expectation, &self.figures);
            let is_worst_so_far = tally.judging.add(together.as_ref().unwrap_or(&line.measurement));
            if is_worst_so_far {
                self.causes.add_worst(&tally.expectation.text, line);
                tally.worst_run = Some(failure.clone());
            }
        }
        // Each expectation's worst run is listed first and may be among these, so collect one spare for each.
        if line.failed() && self.failed_runs.len() < FAILURES_LISTED + self.expectations.len() {
            self.failed_runs.push(failure.clone());
        }
        self.evidence.add(&self.job.loaded.scenario, line);
        self.digest.update(line.trace_hash.as_bytes());
    }

    /// Returns the summary of all runs. Its verdict is the worst of those that the expectations and the weaknesses of
    /// the evidence ask for. It lists at most [`FAILURES_LISTED`] failing seeds.
    fn into_summary(self) -> ScenarioSummary {
        let job = self.job;
        let mut summary = with_description(job, self.figures.summary());
        summary.verdict = Verdict::Ok;

        // Users want to see the worst run of each violated expectation, so those come before the other failing runs.
        let mut failures = Vec::new();
        for tally in self.expectations {
            failures.extend(tally.add_result_to(&mut summary, job));
        }
        failures.extend(self.failed_runs);

        summary.shortened = self.evidence.describe_shortened_faults(summary.runs);
        // If the runs show which faults were cut short, the scenario's own warnings about that would repeat them.
        summary.notes = if summary.shortened.is_empty() {
            warnings(&job.loaded.scenario)
        } else {
            super::warnings::of_settings(&job.loaded.scenario)
        };
        for weakness in self.evidence.weaknesses(job, &summary) {
            add_weakness(&mut summary, &weakness);
        }
        summary.limits_of_evidence = Vec::from_iter(self.evidence.limits);

        summary.failures = first_of_each_seed(failures);
        summary.trace_hash = format!("{:016x}", self.digest.digest());
        summary.cause = self.causes.of(&summary).map(|mut cause| {
            cause.named = self.named_causes.finish(&summary);
            cause
        });
        summary.exit = summary.verdict.exit();
        summary.shows = summary.expected_damage().map(str::to_owned);
        summary
    }
}

impl ExpectationTally<'_> {
    /// Adds the result of this expectation to the summary and to its verdict. Returns the worst run if it is violated.
    fn add_result_to(self, summary: &mut ScenarioSummary, job: &Job) -> Option<FailureLine> {
        let expectation = self.expectation;
        let judged = self.judging.judged();
        // The user has not written the expectations that every scenario has, so they are shown only if they are broken.
        let is_implied = [UNWRITTEN, BROKEN_PROMISES, FAILED_PROPERTIES, DAMAGE]
            .contains(&expectation.subject.name())
            && !job.loaded.scenario.expect.contains(expectation);
        if is_implied && judged.verdict != Judgement::Broken {
            return None;
        }
        let line = line_number_of(&job.loaded.text, &expectation.text);
        let result = ExpectationResult { line, ..ExpectationResult::of(expectation, &judged) };
        summary.verdict = summary.verdict.worst(result.asks_for());
        summary.expectations.push(result);

        let is_violated = judged.class.is_some();
        if !is_violated {
            return None;
        }
        let mut worst_run = self.worst_run?;
        // All runs together can violate a percentile that no run violates alone.
        if worst_run.what.is_empty() {
            worst_run.what.clone_from(&expectation.text);
        }
        Some(worst_run)
    }
}

/// Different runs may reach different properties, so the minimum of the unreached ones is that of all runs together.
fn of_all_runs_so_far(expectation: &Expectation, figures: &Gatherer) -> Option<Measurement> {
    let applies =
        expectation.aggregation == Aggregation::Min && expectation.subject.name() == UNREACHED_PROPERTIES;
    applies.then(|| Measurement { programs: figures.programs().cloned(), ..Measurement::default() })
}

fn failure_line(job: &Job, line: &RunLine) -> FailureLine {
    FailureLine {
        seed: line.seed,
        what: line.failures.join("; "),
        replay: checked_replay(job, line),
        ..FailureLine::default()
    }
}

/// Adds a weakness of the evidence to the notes of the summary, and to its verdict.
fn add_weakness(summary: &mut ScenarioSummary, weakness: &Weakness) {
    // A note may be followed by indented lines from a program's log.
    let mut lines = weakness.note.split("\n  ");
    let sentence = lines.next().unwrap_or_default();
    if weakness.verdict == Verdict::Inconclusive {
        summary.unproven.push(sentence.to_owned());
    }
    summary.notes.push(sentence.to_owned());
    summary.notes.extend(lines.map(|line| format!("{LOG_LINE}{line}")));
    summary.verdict = summary.verdict.worst(weakness.verdict);
}

/// Returns the number of the line in a scenario's text that contains an expectation, starting at 1.
fn line_number_of(text: &str, expectation: &str) -> Option<u64> {
    let quoted = serde_json::to_string(expectation).expect("text is JSON");
    Some(text.lines().position(|line| line.contains(&quoted))? as u64 + 1)
}

/// Adds the scenario's name, description and targets to the measured figures.
fn with_description(job: &Job, figures: ScenarioSummary) -> ScenarioSummary {
    let scenario = &job.loaded.scenario;
    let mut summary = ScenarioSummary {
        name: scenario.name.clone(),
        system: scenario.system.name().to_owned(),
        is_pika: scenario.system.is_pika(),
        backend: world_of(job).to_owned(),
        story: scenario.story.clone(),
        source: scenario.source.clone().unwrap_or_default(),
        remark: scenario.note.clone().unwrap_or_default(),
        loss_target: scenario.targets.and_then(|targets| targets.rpo).map(|bytes| bytes.0),
        path: job.loaded.path.clone(),
        tags: scenario.tags.clone(),
        ..figures
    };
    let target = scenario.targets.and_then(|targets| targets.rto).map(|rto| rto.0.as_secs_f64() * 1e3);
    summary.set_recovery_target(target.or_else(|| recovery_target(scenario.expect.iter())));
    summary
}

/// Keeps the order, drops the repetitions of a seed, and ends the list at its limit.
fn first_of_each_seed(all: Vec<FailureLine>) -> Vec<FailureLine> {
    let mut listed: Vec<FailureLine> = Vec::new();
    for failure in all {
        if listed.len() < FAILURES_LISTED && !listed.iter().any(|other| other.seed == failure.seed) {
            listed.push(failure);
        }
    }
    listed
}
