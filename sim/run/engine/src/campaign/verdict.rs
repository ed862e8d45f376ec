//! Turns each run into a result line, and the lines of a scenario into a verdict.

use super::causes::{self, Causes};
use super::evidence::Evidence;
use super::{Job, checked_replay, warnings};
use crate::backends::Backend;
use crate::run::{self, Continuation, run_alike};
use crate::scenario::{Scenario, Workload};
use firedrill_checkers::expect::registry::UNWRITTEN;
use firedrill_checkers::expect::{self, Aggregation, Expectation, Judging};
use firedrill_checkers::measure::{Linearizability, Measurement, Rpo};
use firedrill_reports::result::{
    ExpectationResult, FailureLine, Judgement, RunExpectation, RunLine, ScenarioResult, ScenarioSummary,
    Seed, Verdict,
};
use firedrill_reports::summarise::gather::Gatherer;
use firedrill_reports::summarise::recovery_target;
use firedrill_reports::text::LOG_LINE;
use std::borrow::Borrow;
use xxhash_rust::xxh3::Xxh3;

/// The number of failing seeds that a summary lists. The rest are only counted.
const FAILURES_LISTED: usize = 50;

/// Runs one seed and returns its result line.
pub fn line_of(job: &Job, seed: u64) -> RunLine {
    line_with(job, seed, run::Detail::default())
}

/// Runs one seed without computing its digest, for callers that do not read it. The line holds the digest of an empty
/// run.
pub fn line_without_digest(job: &Job, seed: u64) -> RunLine {
    line_with(job, seed, run::Detail { no_digest: true, ..run::Detail::default() })
}

/// Runs one seed, and also returns the CPU time that it has cost outside this thread.
fn run_timed(job: &Job, seed: u64, detail: &run::Detail) -> (run::Outcome, std::time::Duration) {
    match job.backend {
        Backend::Binary => crate::backends::binary::run_timed(&job.loaded.scenario, seed, detail),
        other => (other.run(&job.loaded.scenario, seed, detail), std::time::Duration::ZERO),
    }
}

fn line_with(job: &Job, seed: u64, detail: run::Detail) -> RunLine {
    run_with_line(job, seed, detail).1
}

pub(super) fn run_with_line(job: &Job, seed: u64, detail: run::Detail) -> (run::Outcome, RunLine) {
    let began = cpu_time::ThreadTime::now();
    let scenario = &job.loaded.scenario;
    let _run = tracing::info_span!("run", scenario = scenario.name, seed).entered();
    // The clues of a run come from the logs of its programs.
    let notes = detail.notes || job.backend.has_programs();
    let detail = run::Detail { notes: notes || tracing::enabled!(tracing::Level::DEBUG), ..detail };
    let (outcome, programs_cpu) = run_timed(job, seed, &detail);
    let line = line_from(job, seed, &outcome, run::measure(scenario, &outcome.records));
    (outcome, RunLine { cpu_seconds: Some((began.elapsed() + programs_cpu).as_secs_f64()), ..line })
}

/// Runs one seed of several jobs whose runs are identical until the first fault, and passes the lines to `done`. The
/// lines equal those of [`line_of`]. On the kernel the common prefix runs once, and its CPU time is charged to the
/// first job. `done` returns whether to continue.
pub fn lines_of(jobs: &[&Job], seed: u64, done: &mut dyn FnMut(RunLine) -> bool) {
    // With logging on, the runs are made separately, because each log line names its scenario.
    let elsewhere = jobs.iter().any(|job| job.backend != Backend::Kernel);
    if jobs.len() == 1 || elsewhere || tracing::enabled!(tracing::Level::INFO) {
        let _ = jobs.iter().all(|job| done(line_of(job, seed)));
        return;
    }
    let ways: Vec<Continuation<'_>> =
        jobs.iter().map(|job| Continuation { scenario: &job.loaded.scenario, branch: None }).collect();
    let mut rest = jobs.iter();
    let mut began = cpu_time::ThreadTime::now();
    run_alike(&ways, seed, &run::Detail::default(), &mut |outcome| {
        let job = rest.next().expect("one outcome a job");
        let line = line_from(job, seed, &outcome, run::measure(&job.loaded.scenario, &outcome.records));
        let goes_on = done(RunLine { cpu_seconds: Some(began.elapsed().as_secs_f64()), ..line });
        began = cpu_time::ThreadTime::now();
        goes_on
    });
}

/// Runs one seed for a campaign that stops at the first failure. If the scenario expects linearizability, the run ends
/// as soon as a violation is certain. The line of such a run reports the violation, and omits the figures that need a
/// complete run.
pub fn line_until_broken(job: &Job, seed: u64) -> RunLine {
    let scenario = &job.loaded.scenario;
    let expected = scenario.expect.iter().any(|text| text.trim() == "linearizable");
    // The load of such a scenario ends early without a violation too.
    if !expected || scenario.linearizability_budget == 0 || scenario.workload.load().until_whole.is_some() {
        return line_of(job, seed);
    }
    let began = cpu_time::ThreadTime::now();
    let (outcome, programs_cpu) = run_timed(
        job,
        seed,
        &run::Detail { watch: true, notes: job.backend.has_programs(), ..run::Detail::default() },
    );
    let mut measurement = run::measure(scenario, &outcome.records);
    if outcome.records.end.0 < scenario.duration.micros() && measurement.problems().is_empty() {
        measurement = broken(measurement, outcome.records.end.0 as f64 / 1e6);
    }
    let line = line_from(job, seed, &outcome, measurement);
    RunLine { cpu_seconds: Some((began.elapsed() + programs_cpu).as_secs_f64()), ..line }
}

/// Reduces a measurement to the parts that are valid for a run that was stopped early.
fn broken(measured: Measurement, seconds: f64) -> Measurement {
    let linearizable = match measured.linearizable {
        Linearizability::Violated { key, why, levels } => Linearizability::Violated {
            key,
            levels,
            why: format!("{why} (the run was ended there, at {seconds:.3} s)"),
        },
        other => other,
    };
    // Faults that had not started yet must not count as faults without effect.
    let faults = measured.faults_effective;
    Measurement {
        linearizable,
        faults,
        faults_effective: faults,
        strikes: measured.strikes,
        rpo: Rpo {
            unknown_because: Some("the run was stopped at its first violation".to_owned()),
            ..Rpo::default()
        },
        probes_apart: true,
        programs: measured.programs,
        ..Measurement::default()
    }
}

/// Builds the result line of a run that has been executed and measured. The line has no CPU time.
pub fn line_from(job: &Job, seed: u64, outcome: &run::Outcome, mut measurement: Measurement) -> RunLine {
    if outcome.starved.is_some() {
        // The host stalled a process, which may have caused what happened. Like a run whose faults had no effect, this
        // run counts only for safety violations.
        measurement.faults_effective = 0;
    }
    let expectations = expectations_of_a_run(job, &measurement);
    let has_failed = measurement.stuck || expectations.iter().any(|it| it.verdict == Judgement::Broken);
    let has_clues = (has_failed || measurement.programs.is_some()) && measurement.problems().is_empty();
    RunLine {
        clues: if has_clues {
            causes::clues(&job.loaded.scenario, &outcome.records, &measurement)
        } else {
            Vec::new()
        },
        scenario: job.loaded.scenario.name.clone(),
        seed: Seed(seed),
        backend: world_of(job).to_owned(),
        trace_hash: outcome.trace.hex(),
        scenario_hash: scenario_hash(&job.loaded.scenario),
        cut_short: !measurement.shortened.is_empty() && !job.loaded.scenario.allows_shortened_faults(),
        inert: measurement.faults_effective < measurement.faults,
        failures: expectations
            .iter()
            .filter(|expectation| expectation.verdict == Judgement::Broken)
            .map(|expectation| expectation.expect.clone())
            .collect(),
        expectations,
        measurement,
        sim_seconds: outcome.records.end.0 as f64 / 1e6,
        cpu_seconds: None,
        events: outcome.trace.events,
        detection_ms: None,
    }
}

/// Returns the name of the world in which a job runs. A user's own code has a world that no [`Backend`] selects.
fn world_of(job: &Job) -> &'static str {
    match job.loaded.scenario.system {
        crate::systems::SystemConfig::Own(_) => "own",
        _ => job.backend.name(),
    }
}

/// Returns a digest of the whole scenario, which shows whether a stored run was made with these settings.
pub(super) fn scenario_hash(scenario: &Scenario) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(scenario.to_json().as_bytes()))
}

/// Returns the expectations that this run alone violates or leaves inconclusive, regardless of the other runs.
fn expectations_of_a_run(job: &Job, measurement: &Measurement) -> Vec<RunExpectation> {
    let mut verdicts = Vec::new();
    for expectation in expectations_of(&job.loaded.scenario) {
        if expectation.broken_by(measurement).is_some() {
            verdicts.push(RunExpectation { expect: expectation.text, verdict: Judgement::Broken });
        } else if expectation.aggregation == Aggregation::EachRun
            && expectation.judge(std::slice::from_ref(measurement)).verdict == Judgement::Inconclusive
        {
            verdicts.push(RunExpectation { expect: expectation.text, verdict: Judgement::Inconclusive });
        }
    }
    verdicts
}

/// Returns what a scenario expects. No guarantee allows a server to make up values or messages, so that need not be stated.
fn expectations_of(scenario: &Scenario) -> Vec<Expectation> {
    let mut all = parsed(&scenario.expect);
    let metric = if matches!(scenario.workload, Workload::Queue(_)) { "rpo.unexpected" } else { UNWRITTEN };
    if all.iter().all(|expectation| expectation.subject.name() != metric) {
        all.extend(expect::parse(&format!("{metric} == 0")));
    }
    all
}

pub(super) fn parsed(texts: &[String]) -> Vec<Expectation> {
    texts.iter().filter_map(|text| expect::parse(text).ok()).collect()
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
    let scenario = &job.loaded.scenario;
    let expectations = expectations_of(scenario);
    let mut judging: Vec<Judging<'_>> = expectations.iter().map(Judging::new).collect();
    // This holds the worst run for each expectation.
    let mut worst: Vec<Option<FailureLine>> = vec![None; expectations.len()];
    let mut failed = Vec::new();
    let mut causes = Causes::default();
    let mut gatherer = Gatherer::default();
    let mut evidence = Evidence::default();
    let mut hash = Xxh3::new();
    for line in lines {
        let line = line?;
        let line = line.borrow();
        let listed = || FailureLine {
            seed: line.seed,
            what: line.failures.join("; "),
            replay: checked_replay(job, line),
            ..FailureLine::default()
        };
        causes.add(line);
        for (at, (judging, worst)) in judging.iter_mut().zip(&mut worst).enumerate() {
            if judging.add(&line.measurement) {
                causes.add_worst(at, line);
                *worst = Some(listed());
            }
        }
        // Each expectation's worst run is listed first and may be among these, so collect one spare for each.
        if line.failed() && failed.len() < FAILURES_LISTED + expectations.len() {
            failed.push(listed());
        }
        gatherer.add(line);
        evidence.add(&job.loaded.scenario, line);
        hash.update(line.trace_hash.as_bytes());
    }
    let mut summary = described(job, gatherer.summary());
    let mut verdict = Verdict::Ok;
    let mut listed = Vec::new();
    for ((expectation, judging), worst) in expectations.iter().zip(&judging).zip(worst) {
        let judged = judging.judged();
        let is_implied = expectation.subject.name() == UNWRITTEN
            && scenario.expect.iter().all(|text| text.trim() != expectation.text);
        if is_implied && judged.verdict != Judgement::Broken {
            continue;
        }
        if let (true, Some(worst)) = (judged.class.is_some(), worst) {
            let what = if worst.what.is_empty() { expectation.text.clone() } else { worst.what };
            listed.push(FailureLine { what, ..worst });
        }
        let line = line_that_has(&job.loaded.text, &expectation.text);
        let result = ExpectationResult { line, ..ExpectationResult::of(expectation, &judged) };
        verdict = verdict.worst(result.asks_for());
        summary.expectations.push(result);
    }
    summary.shortened = evidence.shortened(summary.runs);
    summary.notes = match summary.shortened.is_empty() {
        true => warnings(scenario),
        false => super::warnings::of_settings(scenario),
    };
    for (asked, note) in evidence.weaknesses(job, &summary) {
        // A note may be followed by indented lines from a program's log.
        let mut lines = note.split("\n  ");
        let first = lines.next().unwrap_or_default().to_owned();
        if asked == Verdict::Inconclusive {
            summary.unproven.push(first.clone());
        }
        summary.notes.extend([first].into_iter().chain(lines.map(|line| format!("{LOG_LINE}{line}"))));
        verdict = verdict.worst(asked);
    }
    summary.limits_of_evidence = Vec::from_iter(evidence.limits);
    listed.extend(failed);
    summary.failures = failures(listed);
    // The summary's digest covers the digests of all runs, in seed order.
    summary.trace_hash = format!("{:016x}", hash.digest());
    summary.cause = causes.of(&summary);
    summary.verdict = verdict;
    summary.exit = verdict.exit();
    summary.shows = summary.expected_damage().map(str::to_owned);
    Ok(summary)
}

/// Returns the number of the line in a scenario's text that contains an expectation, starting at 1.
fn line_that_has(text: &str, expectation: &str) -> Option<u64> {
    let quoted = serde_json::to_string(expectation).expect("text is JSON");
    Some(text.lines().position(|line| line.contains(&quoted))? as u64 + 1)
}

/// Adds the scenario's name, description and targets to the measured figures.
fn described(job: &Job, figures: ScenarioSummary) -> ScenarioSummary {
    let scenario = &job.loaded.scenario;
    let mut summary = ScenarioSummary {
        name: scenario.name.clone(),
        system: scenario.system.name().to_owned(),
        is_pika: matches!(&scenario.system, crate::systems::SystemConfig::Sentinel(it) if it.version.is_pika()),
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
    summary.set_recovery_target(target.or_else(|| recovery_target(parsed(&scenario.expect).iter())));
    summary
}

/// Lists the failing runs. The worst run of each violated expectation comes first, because users want to see it, and
/// the others follow in seed order.
fn failures(all: Vec<FailureLine>) -> Vec<FailureLine> {
    let mut listed: Vec<FailureLine> = Vec::new();
    for failure in all {
        if listed.len() < FAILURES_LISTED && !listed.iter().any(|other| other.seed == failure.seed) {
            listed.push(failure);
        }
    }
    listed
}
