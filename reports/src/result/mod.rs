//! Defines the results of a campaign: one line per seed, one summary per scenario, and the campaign that
//! holds them. The JSON form of these types is a public interface. Fields keep their name, type and unit, but
//! more fields may be added.
//!
//! Times are numbers of milliseconds. `null` means *not measured* or *does not exist*, and never stands
//! for 0. Seeds are strings in JSON, because JavaScript cannot represent all integers above 2^53.

pub mod cause;
pub mod comparison;
pub mod cover;
pub mod gathered;
mod outage;
pub mod rehearsal;
pub mod seed_choice;
pub mod transactions;

pub use outage::OutageSummary;

use firedrill_checkers::expect::registry::Unit;
use firedrill_checkers::expect::{Aggregation, ExitClass, Expectation, Judged, Operator, Share, Subject};
use firedrill_checkers::measure::{AllWaited, LoggedReason, LossCauses, Measurement, SharedAddress};
use firedrill_checkers::record::{Failure, Records, SimTime};
use firedrill_checkers::stats::{Distribution, Frequency, Rate};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// Verdict of one expectation.
pub use firedrill_checkers::expect::Verdict as Judgement;

/// The version of the JSON format that this file defines.
pub const SCHEMA: u32 = 1;

/// The seed of one run: a number, written as a string in JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Seed(pub u64);

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

impl Serialize for Seed {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Seed {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Seed, D::Error> {
        let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
        text.parse().map(Seed).map_err(|_| {
            serde::de::Error::custom(format!("seed `{text}` is not a decimal number below 2^64"))
        })
    }
}

// ------------------------------------------------------------------------------------------------------- one run

/// The result of one seed of one scenario: one line of `runs.jsonl`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunLine {
    /// Name of the scenario.
    pub scenario: String,
    /// The seed.
    pub seed: Seed,
    /// The backend that ran it: `kernel`, `binary`, `turmoil` or `tcp`.
    pub backend: String,
    /// Digest of the run's records, in hexadecimal.
    pub trace_hash: String,
    /// Digest of the scenario with all its settings, in hexadecimal; empty in runs that an earlier release stored.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub scenario_hash: String,
    /// Whether a fault was cut short although the scenario does not allow that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_short: bool,
    /// Whether a fault had no effect. Such a run is counted but left out of percentiles.
    pub inert: bool,
    /// The measurements of the run.
    pub measurement: Measurement,
    /// What went wrong in this run, as metric names (`split_brain.divergent_writes`); empty if nothing did.
    pub failures: Vec<String>,
    /// The verdicts of the expectations that a single run can meet or break.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expectations: Vec<RunExpectation>,
    /// The observations that can explain the run's failure. A run of a model has them only if it failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clues: Vec<cause::Clue>,
    /// The length of the run in simulated seconds, or in real seconds on `tcp`.
    pub sim_seconds: f64,
    /// The CPU time of the run in seconds. It is left out of all output that must be byte-identical between
    /// two executions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_seconds: Option<f64>,
    /// Events the world processed.
    pub events: u64,
    /// In a baseline, the detection time of the deployment from which the drill was written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detection_ms: Option<u64>,
}

impl RunLine {
    /// Whether anything went wrong in this run.
    pub fn failed(&self) -> bool {
        !self.failures.is_empty()
    }
}

/// The verdict on one expectation in one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunExpectation {
    /// The expectation as the scenario wrote it.
    pub expect: String,
    /// Its verdict in this run alone.
    pub verdict: Judgement,
}

// ------------------------------------------------------------------------------------------------------- verdicts

/// The overall result of a scenario or a campaign. Each has its documented exit code.
///
/// It combines all runs and expectations, and names the kind of failure. A [`Judgement`] is the verdict on one
/// expectation, and [`firedrill_checkers::linear::Verdict`] says only whether one key of one history is linearizable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// All expectations are met.
    #[default]
    Ok,
    /// There is too little evidence, for example because a fault had no effect, a checker used up its budget,
    /// or there were too few runs.
    Inconclusive,
    /// The results are worse than the baseline, although every expectation is met.
    Regressed,
    /// A recovery or loss target was missed, but there was no safety violation.
    TargetMissed,
    /// The system made no progress after every fault had healed.
    Stuck,
    /// A safety expectation was broken.
    Safety,
    /// The bug planted in a canary scenario was not detected, so the testbed itself is unreliable.
    CanaryMissed,
    /// The same seed gave two different runs.
    Nondeterministic,
}

impl Verdict {
    /// All verdicts from best to worst. The worst verdict of a campaign decides its exit code.
    pub const BY_WEIGHT: [Verdict; 8] = [
        Verdict::Ok,
        Verdict::Inconclusive,
        Verdict::Regressed,
        Verdict::TargetMissed,
        Verdict::Stuck,
        Verdict::Safety,
        Verdict::CanaryMissed,
        Verdict::Nondeterministic,
    ];

    /// The exit code.
    pub fn exit(self) -> u8 {
        match self {
            Verdict::Ok => 0,
            Verdict::Safety => 1,
            Verdict::TargetMissed => 3,
            Verdict::Stuck => 4,
            Verdict::Nondeterministic => 5,
            Verdict::Inconclusive => 6,
            Verdict::Regressed => 7,
            Verdict::CanaryMissed => 8,
        }
    }

    /// Returns the name of the verdict in JSON.
    pub fn word(self) -> &'static str {
        match self {
            Verdict::Ok => "ok",
            Verdict::Inconclusive => "inconclusive",
            Verdict::Regressed => "regressed",
            Verdict::TargetMissed => "target_missed",
            Verdict::Stuck => "stuck",
            Verdict::Safety => "safety",
            Verdict::CanaryMissed => "canary_missed",
            Verdict::Nondeterministic => "nondeterministic",
        }
    }

    /// Returns the wording of the verdict in reports.
    pub fn phrase(self) -> &'static str {
        match self {
            Verdict::Ok => "passed",
            Verdict::Inconclusive => "inconclusive",
            Verdict::Regressed => "worse than the baseline",
            Verdict::TargetMissed => "target missed",
            Verdict::Stuck => "no recovery",
            Verdict::Safety => "safety broken",
            Verdict::CanaryMissed => "bug not caught",
            Verdict::Nondeterministic => "not deterministic",
        }
    }

    /// Returns the worse of two verdicts.
    pub fn worst(self, other: Verdict) -> Verdict {
        if self.weight() >= other.weight() { self } else { other }
    }

    fn weight(self) -> usize {
        Verdict::BY_WEIGHT.iter().position(|v| *v == self).unwrap_or(0)
    }
}

// -------------------------------------------------------------------------------------------------------- summary

/// What `--format json` prints.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// The version of the JSON format.
    pub schema: u32,
    /// Exit code of the program.
    pub exit: u8,
    /// One entry per scenario and backend.
    pub scenarios: Vec<ScenarioSummary>,
    /// What had to be tested and was not. With any entry, the exit code is not 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<String>,
    /// Comparison with a baseline, where one was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comparison: Option<comparison::Comparison>,
    /// The changes of settings that help most, if any were measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<cover::MeasuredAdvice>,
    /// How the seeds were chosen, if the drills did not simply run all of theirs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed_choice: Option<seed_choice::SeedSummary>,
    /// The results of the transactions. All drills of a deployment share one entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub transactions: Vec<transactions::TransactionSummary>,
    /// The assertions and the test commands of all runs together, if a program has used an Antithesis SDK.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub properties: Option<firedrill_checkers::record::properties::Properties>,
}

/// The redundancy of the deployment after the faults, over all runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WholeSummary {
    /// The number of runs at whose end the deployment was not whole.
    pub runs_not_whole: u64,
    /// Whether the inventory of the user's own data lacked something in any of them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_own_data: bool,
    /// The seed of the first such run, and its flaws.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_flaws: Option<(Seed, Vec<firedrill_checkers::record::roll_calls::Flaw>)>,
    /// The longest time in each run from a fault until the deployment was whole again.
    pub after_ms: Option<Figure>,
    /// The time in each run for which the load went on after that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watched_ms: Option<Figure>,
    /// The lists of the servers that have grown, each from the run in which it grew most.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub grown: Vec<firedrill_checkers::record::roll_calls::Growth>,
}

/// All runs of one scenario on one backend.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ScenarioSummary {
    /// Name of the scenario.
    pub name: String,
    /// The system under test.
    pub system: String,
    /// Whether its servers are Pika, which lacks the options of Redis that remarks would recommend.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_pika: bool,
    /// The backend that ran it.
    pub backend: String,
    /// The real programs of the first run, with their fingerprints. It is `null` if no real program ran in
    /// the simulation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub programs: Option<firedrill_checkers::record::programs::Programs>,
    /// The data with which those programs were tested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Box<firedrill_checkers::measure::TestedData>>,
    /// The number of runs.
    pub runs: u64,
    /// Runs with a fault that had no effect.
    pub inert: u64,
    /// Verdict over all runs.
    pub verdict: Verdict,
    /// The exit code of the verdict, or 0 if the failure is accepted.
    pub exit: u8,
    /// The risk that the user has accepted for this scenario.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acceptance: Option<Acceptance>,
    /// The expectations in the scenario's order.
    pub expectations: Vec<ExpectationResult>,
    /// The time from a fault to the end of its first outage. [`ScenarioSummary::recovery`] has the figures that are judged.
    pub rto_ms: RtoSummary,
    /// The longest outages, by the verdict rule. Runs that an earlier release stored have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<OutageSummary>,
    /// The outages that clients noticed, whether or not their writes survived.
    pub clients: ClientsSummary,
    /// The phases of recovery. Percentiles of phases do not add up to the percentile of the whole.
    pub phases_ms: PhasesSummary,
    /// Loss of acknowledged writes.
    pub rpo: RpoSummary,
    /// Split-brain over all runs.
    pub split_brain: SplitBrainSummary,
    /// The number of runs with each verdict of the linearizability checker.
    pub linearizable: LinearizableSummary,
    /// The operations of all runs that overlapped another on their key. Runs that an earlier release stored have no count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub concurrent: Option<u64>,
    /// The results of the transactions, if the scenario asks for them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactions: Option<Box<transactions::TransactionSummary>>,
    /// How many faults were injected and how many had an effect.
    pub faults: FaultSummary,
    /// Failovers per run.
    pub failovers: FailoverSummary,
    /// Stale and dirty reads.
    pub reads: ReadSummary,
    /// The number of each anomaly that occurred, such as `stale_reads`, in the workload and the probes of all runs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub anomalies: BTreeMap<String, u64>,
    /// The number of unacknowledged operations in all runs, for each error that clients got.
    pub refusals: BTreeMap<Failure, u64>,
    /// The number of runs that did not recover after the last fault healed.
    pub stuck: u64,
    /// Runs that did not converge after the quiet tail, where it is known.
    pub not_converged: u64,
    /// Whether the deployment got its redundancy back. It is `null` if the scenario does not ask for that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub whole: Option<WholeSummary>,
    /// The run in which the user's application needed longest to recover. Its `delay` is the longest of all runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub application: Option<firedrill_checkers::measure::Application>,
    /// The comparison of the other containers. Each has the changes of the first run in which it has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steady_state: Option<firedrill_checkers::measure::steady_state::SteadyState>,
    /// The restore that has failed or has lost most. Its `took` is the longest of all runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<firedrill_checkers::measure::Restore>,
    /// The number of runs in which the measurements disagree with the simulator's ground truth. Any such run
    /// indicates a bug in Firedrill.
    pub truth_disagreements: u64,
    /// The results of backups and restores, or `null` if the system has no backups.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupSummary>,
    /// System-specific metrics by name.
    pub extra: BTreeMap<String, Figure>,
    /// Comparison of two backends, where it was asked for.
    pub cross_check: Option<CrossCheck>,
    /// Comparison with the same seeds without their faults, where it was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub twins: Option<TwinSummary>,
    /// Failing seeds with the command that replays each.
    pub failures: Vec<FailureLine>,
    /// The total number of failing seeds. It exceeds the length of `failures` if that list was truncated.
    pub failures_total: u64,
    /// Seconds simulated.
    pub sim_seconds: f64,
    /// The CPU time in seconds. It is `null` in output that must be byte-identical.
    pub cpu_seconds: Option<f64>,
    /// Digest of all runs' hashes in seed order.
    pub trace_hash: String,
    /// The scenario's own description of what happens, in one or two sentences.
    pub story: String,
    /// The source on which the scenario is based.
    pub source: String,
    /// The author's comment on the results: which guarantees hold, which do not, and why.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub remark: String,
    /// The target for data loss, in bytes of acknowledged writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss_target: Option<u64>,
    /// File of the scenario, as given to the program.
    pub path: String,
    /// Tags of the scenario.
    pub tags: Vec<String>,
    /// Notes that a reader needs to interpret the numbers, such as skipped faults, an early stop or
    /// assumptions.
    pub notes: Vec<String>,
    /// The notes that make the result inconclusive, such as a fault without effect.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unproven: Vec<String>,
    /// The limits of its evidence that do not keep it from passing, such as a volume that a restore has spared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits_of_evidence: Vec<String>,
    /// The reason why a run failed, or `null` if none did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<cause::Cause>,
    /// The first clue of each kind that deserves a note in any run, such as a failed hook or a loss that the scenario allows.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trouble: Vec<cause::Clue>,
    /// How faults were cut short, whether the scenario allows it or not; empty if none was.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub shortened: String,
    /// The damage that the scenario expects, such as `a loss`, if it passed by showing that damage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shows: Option<String>,
    /// The work that was still in progress when runs ended, or `null` if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub under_way: Option<UnfinishedWork>,
    /// The work that was abandoned before it was finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub given_up: Option<UnfinishedWork>,
    /// The data that reports need about the runs if the campaign does not keep their lines. It is not part of
    /// the JSON.
    #[serde(skip)]
    pub gathered: Option<Arc<gathered::Gathered>>,
}

/// An accepted risk, and how a result compares with it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Acceptance {
    /// The user's reason.
    pub reason: String,
    /// Its date and its bounds, in words.
    pub terms: Vec<String>,
    /// Whether the scenario has failed within these terms. Its verdict then does not count for the campaign.
    pub applies: bool,
    /// The reason why a failure lies outside these terms.
    pub objection: Option<String>,
}

/// Work that runs left undone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnfinishedWork {
    /// The number of runs that left work undone.
    pub runs: u64,
    /// The seed of the first such run.
    pub seed: Seed,
    /// The work that this first run left undone.
    pub what: Vec<String>,
}

impl UnfinishedWork {
    /// Counts a run if it left work undone.
    pub(crate) fn add(sum: &mut Option<UnfinishedWork>, seed: Seed, what: &[String]) {
        if !what.is_empty() {
            sum.get_or_insert_with(|| UnfinishedWork { runs: 0, seed, what: what.to_vec() }).runs += 1;
        }
    }
}

/// One expectation over all runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExpectationResult {
    /// The expectation, which is stored as the scenario wrote it.
    pub expect: Expectation,
    /// Its verdict: `ok`, `broken` or `inconclusive`.
    pub verdict: Judgement,
    /// The measured value in the metric's unit (times in ms); `null` if it was not measured.
    pub measured: Option<f64>,
    /// Whether the measured value is only a lower bound, because the run ended before the true value was
    /// known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub censored: bool,
    /// Whether the figure lasted as long as the fault, and so has no bound.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lasts_with_fault: bool,
    /// The bound in the same unit; `null` for a flag.
    #[serde(default)]
    pub bound: Option<f64>,
    /// The number of runs needed to decide the expectation, if a further run could still meet it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_needed: Option<u64>,
    /// The exit class, if the expectation is broken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<ExitClass>,
    /// A one-line description of the result.
    #[serde(default)]
    pub text: String,
    /// The line of the expectation in the scenario file, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
}

impl ExpectationResult {
    /// Builds the result from an expectation and its evaluation.
    pub fn of(expectation: &Expectation, judged: &Judged) -> ExpectationResult {
        let flag = matches!(&expectation.subject, Subject::Known(metric) if metric.0.unit == Unit::Flag);
        ExpectationResult {
            expect: expectation.clone(),
            verdict: judged.verdict,
            measured: judged.measured,
            censored: judged.censored,
            lasts_with_fault: judged.lasts_with_fault,
            bound: (!flag).then_some(expectation.overall().1).or(expectation.share().map(Share::ratio)),
            runs_needed: judged.runs_needed.map(|runs| runs as u64),
            class: judged.class,
            text: judged.text.clone(),
            line: None,
        }
    }

    /// Returns the verdict that this result implies for its scenario.
    pub fn asks_for(&self) -> Verdict {
        match (self.verdict, self.class) {
            (Judgement::Ok, _) => Verdict::Ok,
            (Judgement::Inconclusive, _) => Verdict::Inconclusive,
            (Judgement::Broken, Some(ExitClass::Safety)) => Verdict::Safety,
            (Judgement::Broken, Some(ExitClass::NoProgress)) => Verdict::Stuck,
            (Judgement::Broken, Some(ExitClass::Target) | None) => Verdict::TargetMissed,
        }
    }
}

/// Returns the name of an expectation's verdict in JSON and in tables.
pub fn judgement_word(verdict: Judgement) -> &'static str {
    match verdict {
        Judgement::Ok => "ok",
        Judgement::Broken => "broken",
        Judgement::Inconclusive => "inconclusive",
    }
}

impl ScenarioSummary {
    /// Whether it has failed within the terms of an accepted risk.
    pub fn is_accepted(&self) -> bool {
        self.acceptance.as_ref().is_some_and(|it| it.applies)
    }

    /// Whether it has failed, and lacks no evidence. No other result is ever accepted.
    pub fn has_certainly_failed(&self) -> bool {
        matches!(self.verdict, Verdict::TargetMissed | Verdict::Stuck | Verdict::Safety)
            && self.unproven.is_empty()
            && self.expectations.iter().all(|it| it.verdict != Judgement::Inconclusive)
    }

    /// Whether `--accept-remaining` can write an entry for it.
    pub fn can_be_accepted_by_cause(&self) -> bool {
        self.has_certainly_failed() && self.cause.as_ref().is_some_and(|cause| !cause.named.is_empty())
    }

    /// Returns whether the scenario passed without having any expectation that could fail.
    pub fn only_measured(&self) -> bool {
        self.verdict == Verdict::Ok && self.expectations.is_empty()
    }

    /// Stores the results of the evaluated expectations and their recovery target. If they imply a worse
    /// verdict, the verdict is updated too.
    pub fn take_expectations(&mut self, judged: &[(Expectation, Judged)]) {
        self.expectations = judged.iter().map(|(e, j)| ExpectationResult::of(e, j)).collect();
        self.set_recovery_target(recovery_target(judged.iter().map(|(e, _)| e)));
        let asked: Vec<Verdict> = self.expectations.iter().map(ExpectationResult::asks_for).collect();
        asked.into_iter().for_each(|verdict| self.worsen(verdict));
    }

    /// Sets the verdict and its exit code if `verdict` is worse than the current one.
    pub fn worsen(&mut self, verdict: Verdict) {
        if let Some(risk) = self.acceptance.as_mut()
            && verdict != Verdict::Ok
        {
            risk.applies = false;
            risk.objection = Some(format!("a further check says \"{}\"", verdict.phrase()));
        }
        self.verdict = self.verdict.worst(verdict);
        self.exit = if self.is_accepted() { 0 } else { self.verdict.exit() };
    }
}

/// The percentiles of the recovery time. Runs in which a fault had no effect are left out.
///
/// A run that never recovered counts as longer than any other. A percentile that falls on such a run holds
/// the time observed so far, and is listed in [`RtoSummary::lower_bounds`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RtoSummary {
    /// Median.
    pub p50: Option<f64>,
    /// 90th percentile; the maximum where there are fewer than 29 samples.
    pub p90: Option<f64>,
    /// 95th percentile; the maximum where there are fewer than 59 samples.
    pub p95: Option<f64>,
    /// 99th percentile; the maximum where there are fewer than 299 samples.
    pub p99: Option<f64>,
    /// The maximum.
    pub max: Option<f64>,
    /// Runs that had not recovered when they ended.
    pub censored: u64,
    /// The number of runs from which the percentiles are computed.
    pub samples: u64,
    /// The names of the figures that are only lower bounds. Print them as `> 70 s`.
    pub lower_bounds: Vec<String>,
    /// The names of the percentiles that have too few samples and hold the maximum instead. Print them as
    /// `p99 (max of 20)`.
    pub maxima: Vec<String>,
    /// The lower end of the 95 % confidence interval of the 99th percentile, computed from order statistics.
    pub p99_low: Option<f64>,
    /// The upper end of that interval. It is `null` if there are too few samples, or if it falls on a run
    /// that never recovered.
    pub p99_high: Option<f64>,
    /// The scenario's target for the slowest recoveries, if it sets one.
    pub target: Option<f64>,
}

impl RtoSummary {
    /// Whether a figure (`p50`, `p99`, `max`, ...) is only a lower bound.
    pub fn is_lower_bound(&self, figure: &str) -> bool {
        self.lower_bounds.iter().any(|name| name == figure)
    }
}

/// The phases of recovery; a phase that the protocol lacks is `null`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PhasesSummary {
    /// The time from the fault until the primary was declared dead.
    pub detect: Option<PhaseSummary>,
    /// The further time until a node won the right to fail over.
    pub elect: Option<PhaseSummary>,
    /// The further time until the old primary was known to be fenced.
    pub fence: Option<PhaseSummary>,
    /// The further time until the new primary accepted writes.
    pub promote: Option<PhaseSummary>,
    /// The further time until a client's write was acknowledged.
    pub redirect: Option<PhaseSummary>,
}

impl PhasesSummary {
    /// Name, meaning and figures of each phase, in order.
    pub fn named(&self) -> [(&'static str, &'static str, Option<PhaseSummary>); 5] {
        [
            ("detect", "fault until the primary was declared down", self.detect),
            ("elect", "until the election was won", self.elect),
            ("fence", "until the old primary was fenced", self.fence),
            ("promote", "until the new primary accepted writes", self.promote),
            ("redirect", "until a client's write was acknowledged", self.redirect),
        ]
    }
}

/// One phase of recovery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PhaseSummary {
    /// Median.
    pub p50: Option<f64>,
    /// 99th percentile; the maximum where there are fewer than 299 samples.
    pub p99: Option<f64>,
    /// The phase's share of the total recovery time, from 0 to 1.
    pub share: Option<f64>,
}

/// Loss of acknowledged writes over all runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RpoSummary {
    /// Most acknowledged writes lost in a run, of the workload and the probes together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_writes_max: Option<u64>,
    /// Whether a run had several losses, so that its lost writes are more than those of its longest loss.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_several_losses: bool,
    /// Whether a loss lasted as long as its fault, so that its length has no bound.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lasts_with_fault: bool,
    /// Most acknowledged writes of the workload lost in a run.
    pub writes_max: Option<u64>,
    /// Most payload bytes lost in a run.
    pub bytes_max: Option<u64>,
    /// The longest time in one run during which writes were acknowledged that were later lost.
    pub span_ms_max: Option<f64>,
    /// The longest loss of any run, by the verdict rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_ms_max: Option<f64>,
    /// Whether the scenario is judged by `longest_ms_max`, as the standard drills are, and not by `span_ms_max`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub judges_longest: bool,
    /// The largest loss in a sentence, such as `writes acknowledged during 32.1 s were lost (820 writes)`; empty without a loss.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Most acknowledged writes of the probes lost in a run. The counts below are those of the workload.
    pub probe_writes_max: Option<u64>,
    /// Runs in which only writes of the probes were lost.
    pub runs_with_probe_loss_only: u64,
    /// Whether the counts of writes and reads include the probes, as they do in runs that an earlier release
    /// stored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub includes_probes: bool,
    /// The largest age of a lost write at the time of the fault.
    pub time_ms_max: Option<f64>,
    /// The longest time from a fault to the acknowledgement of a lost write. It shows how long a stale
    /// primary kept accepting writes.
    pub post_ms_max: Option<f64>,
    /// Runs that lost at least one acknowledged write of the workload or the probes.
    pub runs_with_loss: u64,
    /// Runs in which a shard lost every write that was acknowledged up to its last lost write.
    pub runs_with_nothing_left: u64,
    /// Acknowledged writes lost in all runs together.
    pub writes_total: u64,
    /// The lost writes of all runs, by cause.
    pub causes: LossCauses,
    /// Writes with an unknown outcome that survived, summed over all runs.
    pub unknown_survived: u64,
    /// Writes with an unknown outcome that did not survive. They never count as lost.
    pub unknown_vanished: u64,
    /// Writes that were reported as failed but are in the final state.
    pub phantom_writes: u64,
    /// Writes found more than once in the final state.
    pub duplicates: u64,
    /// The duplicates that the client library had resent.
    #[serde(skip_serializing_if = "is_zero")]
    pub sent_again: u64,
    /// Runs whose final state is not known.
    pub runs_unknown: u64,
    /// Runs in which a shard ended with several primaries, so that the loss depends on which of them is
    /// authoritative.
    pub runs_unresolved: u64,
    /// Whether the workload wrote registers, where an overwritten write cannot be seen to be lost.
    pub visible_only: bool,
}

/// Split-brain over all runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SplitBrainSummary {
    /// The highest grade of any run: 0 means no split-brain, 1 that two nodes had the primary role, 2 that
    /// both accepted writes, 3 that both acknowledged writes, and 4 that their histories diverged.
    pub grade_max: u8,
    /// Longest time with two writable primaries in a run.
    pub ms_max: f64,
    /// Most divergent acknowledged writes in a run.
    pub divergent_writes_max: u64,
    /// The most writes that one run lost to split-brain, by the verdict rule.
    #[serde(skip_serializing_if = "is_zero")]
    pub lost_writes_max: u64,
    /// Runs with two writable primaries (grade 2 or above).
    pub runs: u64,
    /// Runs by grade, 0 to 4.
    pub runs_by_grade: [u64; 5],
    /// Runs of grade 2 in which both primaries took writes, although at most one of them acknowledged any.
    pub runs_written_without_acknowledgement: u64,
    /// The runs in which two machines held the same address. They count in the figures above as grade 2 or more.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shared_address: Option<SharedAddressSummary>,
}

/// The runs in which two machines held the same address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SharedAddressSummary {
    /// The number of these runs.
    pub runs: u64,
    /// The number of these runs without two writable primaries.
    pub runs_without_two_primaries: u64,
    /// The number of these runs of grade 2 in which no two primaries took writes.
    pub runs_without_other_harm: u64,
    /// The case of the run in which it lasted longest.
    pub longest: SharedAddress,
}

/// The number of runs with each verdict of the linearizability checker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinearizableSummary {
    /// Runs in which every key has a linearization.
    pub holds: u64,
    /// Runs in which at least one key has no linearization.
    pub violated: u64,
    /// Runs in which the search used up its budget before it reached a verdict.
    pub unknown: u64,
    /// Runs that were not checked.
    pub not_checked: u64,
}

/// Faults injected and faults with a proven effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FaultSummary {
    /// The number of injected faults.
    pub injected: u64,
    /// The number of faults with a proven effect.
    pub effective: u64,
}

/// Failovers per run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailoverSummary {
    /// The fewest failovers in one run, or `null` if there are no runs.
    pub min: Option<u64>,
    /// The most failovers in one run, or `null` if there are no runs.
    pub max: Option<u64>,
    /// Failovers away from a primary that could serve, all runs together.
    pub false_failovers: u64,
    /// Failovers that should have happened and did not.
    pub missed: u64,
    /// Failovers for a fault that had healed before the primary was declared dead.
    pub needless: u64,
    /// Failovers that were false or needless, made clients wait longer than the fault lasted, or lost writes
    /// without restoring service sooner.
    pub unwanted: u64,
    /// Promotions shortly after another one of the same shard.
    pub flaps: u64,
    /// Failovers that were started and then aborted.
    pub aborted: u64,
    /// Promotions of a node while another candidate held more acknowledged writes. It is `null` if the nodes
    /// cannot be inspected.
    pub wrong_candidates: Option<u64>,
    /// How often failovers went wrong, by kind: `false`, `missed`, `needless`, `unwanted`, `flaps`, `wrong_candidates`.
    pub rates: BTreeMap<String, Incidence>,
}

/// How often an event occurred, with bounds on its true rate.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Incidence {
    /// The rate per fault that had an effect.
    pub per_fault: Rate,
    /// The rate per 1,000 simulated hours, or `null` if no time was simulated.
    pub in_time: Option<Frequency>,
}

/// Stale and dirty reads over all runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReadSummary {
    /// Reads that missed a write acknowledged before they began.
    pub stale: u64,
    /// Reads that showed a write which is not in the final state.
    pub dirty: u64,
    /// Largest age of a stale read.
    pub staleness_ms_max: Option<f64>,
    /// Reads that were answered.
    pub answered: u64,
    /// Most writes that a stale read missed.
    pub versions_behind_max: u64,
}

/// Backups and restores over all runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupSummary {
    /// The number of restore points (backups and archive positions) that were restored and verified at the
    /// end, summed over all runs.
    pub proved: u64,
    /// The number of points for which a restore was refused.
    pub refused: u64,
    /// The number of violations of the backup rules, summed over all runs.
    pub broken: u64,
    /// A description of the first violation.
    pub first_broken: Option<String>,
    /// The number of requested restores that produced a state.
    pub restored: u64,
    /// The time from the request for a restore until the state was restored and verified.
    pub restore_rto_ms: Option<Figure>,
    /// Payload of acknowledged writes that a restored state lacks.
    pub restore_rpo_bytes: Option<Figure>,
    /// The payload bytes of the acknowledged writes that a disaster at the end of the run would lose.
    pub disaster_bytes: Option<Figure>,
}

/// The statistics of one metric over the runs that measured it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Figure {
    /// The number of runs that measured the metric.
    pub samples: u64,
    /// The minimum.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 99th percentile; the maximum where there are fewer than 299 samples.
    pub p99: f64,
    /// The maximum. It is only a lower bound if `censored` is not 0.
    pub max: f64,
    /// The number of runs whose true value is larger than the observed one.
    pub censored: u64,
}

/// A comparison of the same seeds on two backends.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CrossCheck {
    /// The other backend.
    pub backend: String,
    /// Seeds that ran on both.
    pub runs: u64,
    /// The number of seeds whose verdicts agree.
    pub agree: u64,
    /// Median recovery on this backend.
    pub p50_here: Option<f64>,
    /// Median recovery on the other.
    pub p50_there: Option<f64>,
    /// The margin within which the medians count as equal.
    pub margin_ms: Option<f64>,
    /// The number of seeds whose recovery times differ by no more than that margin. Single seeds are
    /// comparable because both backends draw faults and timers in the same way.
    #[serde(default)]
    pub close: u64,
    /// Whether verdicts and times agree.
    pub equal: bool,
}

/// A comparison of runs with their twins, which have the same seeds but no faults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TwinSummary {
    /// Seeds compared.
    pub runs: u64,
    /// The number of probes that also failed in the twin and so are not attributed to the fault.
    pub probes_excused: u64,
    /// The median recovery time without those probes.
    pub rto_p50_ms: Option<f64>,
    /// The largest median write latency of any twin, which is the latency without faults.
    pub write_p50_ms: Option<f64>,
    /// The anomalies of the twins. Each indicates a bug in the system or in the scenario.
    pub unprovoked: Vec<String>,
}

/// A failing seed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FailureLine {
    /// The seed.
    pub seed: Seed,
    /// What went wrong, as a metric name.
    pub what: String,
    /// File of the capsule, if one was written.
    pub capsule: Option<String>,
    /// The command that replays it.
    pub replay: String,
    /// When this failure was first seen, if a folder of known failures records that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_seen: Option<String>,
}

impl FailureLine {
    /// Returns the command that replays it without comparing the digests.
    pub fn unchecked_replay(&self) -> &str {
        self.replay.rsplit_once(" --digest ").map_or(&self.replay, |(start, _)| start)
    }

    /// Returns the command that shrinks this failure, or `None` if the run did not use the kernel backend.
    /// Only kernel runs can be shrunk.
    pub fn shrink(&self) -> Option<String> {
        let on_kernel = self.replay.starts_with("firedrill replay") && !self.replay.contains(" --backend ");
        let replay = self.unchecked_replay();
        let replay = replay.rsplit_once(" --setup ").map_or(replay, |(start, _)| start);
        on_kernel.then(|| replay.replacen("firedrill replay", "firedrill shrink", 1))
    }
}

// ------------------------------------------------------------------------------------------------------- campaign

/// The input of every renderer.
#[derive(Clone, Debug, Default)]
pub struct Campaign {
    /// One entry per scenario and backend, in the order to show.
    pub scenarios: Vec<ScenarioResult>,
    /// An exit code that overrides the worst one of the scenarios, as when the campaign was interrupted or
    /// nothing was selected.
    pub exit: Option<u8>,
    /// The header lines of the report: the build id, the command and the selection. They must not contain the
    /// wall-clock time, or equal campaigns would give different reports.
    pub heading: Vec<String>,
    /// Whether the campaign was stopped before it finished.
    pub partial: bool,
    /// Comparison with a baseline, where one was given.
    pub comparison: Option<comparison::Comparison>,
    /// What was tested and when, for the summary with which reports begin.
    pub cover: cover::Cover,
    /// Loads the records of stored runs that are not kept in memory.
    pub shelf: RecordLoader,
}

/// Loads the records of stored runs on demand, because the records of all scenarios would not fit in memory
/// together.
#[derive(Clone, Default)]
pub struct RecordLoader(pub Option<Arc<LoadRun>>);

/// A function that loads a stored run, given the name of its scenario and its seed.
pub type LoadRun = dyn Fn(&str, Seed) -> Option<StoredRun> + Send + Sync;

impl fmt::Debug for RecordLoader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Shelf({})", if self.0.is_some() { "there" } else { "none" })
    }
}

impl Campaign {
    /// Returns the word for one of its scenarios. A user who has asked for drills reads "drill".
    pub(crate) fn noun(&self) -> &'static str {
        if self.cover.are_drills { "drill" } else { "scenario" }
    }

    /// Returns the properties of all runs together, if any program has used an Antithesis SDK.
    pub(crate) fn properties(&self) -> Option<firedrill_checkers::record::properties::Properties> {
        let mut each =
            self.scenarios.iter().filter_map(|it| it.summary.programs.as_ref()?.properties.as_ref());
        let mut all = each.next()?.clone();
        each.for_each(|other| all.add(other));
        Some(all)
    }

    /// Returns a stored run with its records, loading them if necessary. Returns `None` if they cannot be
    /// loaded.
    pub fn recorded<'a>(&self, scenario: &str, run: &'a StoredRun) -> Option<Cow<'a, StoredRun>> {
        match &self.shelf.0 {
            Some(take) if run.records.topology.nodes.is_empty() => take(scenario, run.seed).map(Cow::Owned),
            _ => Some(Cow::Borrowed(run)),
        }
    }

    /// Returns the scenario's result with the records of its first `runs` stored runs loaded.
    pub fn with_records<'a>(&self, result: &'a ScenarioResult, runs: usize) -> Cow<'a, ScenarioResult> {
        if self.shelf.0.is_none() {
            return Cow::Borrowed(result);
        }
        let mut whole = result.clone();
        let first = result.stored.iter().take(runs);
        let first = first.filter_map(|run| Some(self.recorded(&result.summary.name, run)?.into_owned()));
        whole.stored = first.chain(result.stored.iter().skip(runs).cloned()).collect();
        Cow::Owned(whole)
    }

    /// The worst verdict of the scenarios that are not accepted.
    pub fn verdict(&self) -> Verdict {
        let counted = self.scenarios.iter().filter(|s| !s.summary.is_accepted());
        counted.fold(Verdict::Ok, |worst, s| worst.worst(s.summary.verdict))
    }

    /// Whether the campaign fails only through a seed that ran for the comparison with a baseline.
    pub(crate) fn has_further_failure(&self) -> bool {
        let mut compared = self.comparison.iter().flat_map(|it| &it.scenarios);
        self.verdict() == Verdict::Ok
            && ![0, Verdict::Regressed.exit()].contains(&self.exit())
            && compared.any(|it| !it.further_failing.is_empty())
    }

    /// The exit code of the program.
    pub fn exit(&self) -> u8 {
        let best = if self.cover.gaps.is_empty() { Verdict::Ok } else { Verdict::Inconclusive };
        self.exit.unwrap_or_else(|| self.verdict().worst(best).exit())
    }

    /// The summary in its JSON form.
    pub fn summary(&self) -> Summary {
        Summary {
            schema: SCHEMA,
            exit: self.exit(),
            scenarios: self.scenarios.iter().map(|s| s.summary.clone()).collect(),
            gaps: self.cover.gaps.clone(),
            comparison: self.comparison.clone(),
            advice: self.cover.advice.clone(),
            seed_choice: seed_choice::SeedSummary::of(self),
            transactions: transactions::of_campaign(self),
            properties: self.properties(),
        }
    }

    /// Removes the CPU times, which are the only values that differ between two executions of a campaign.
    pub fn reproducible(mut self) -> Campaign {
        for scenario in &mut self.scenarios {
            scenario.summary.cpu_seconds = None;
            scenario.lines.iter_mut().for_each(|line| line.cpu_seconds = None);
        }
        self
    }
}

/// All results of one scenario.
#[derive(Clone, Debug, Default)]
pub struct ScenarioResult {
    /// Its summary.
    pub summary: ScenarioSummary,
    /// The runs in seed order. It is empty if there were too many to keep, or if only the summary remains.
    pub lines: Vec<RunLine>,
    /// The full records of the worst seed and of failing seeds. Reports draw the first one.
    pub stored: Vec<StoredRun>,
}

impl ScenarioResult {
    /// Finds the line of a seed. Lines are usually in seed order, so a binary search is tried first.
    pub fn line(&self, seed: Seed) -> Option<&RunLine> {
        match self.lines.binary_search_by_key(&seed, |line| line.seed) {
            Ok(at) => self.lines.get(at),
            Err(_) => self.lines.iter().find(|line| line.seed == seed),
        }
    }
}

/// The full records of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StoredRun {
    /// Its seed.
    pub seed: Seed,
    /// Why it was kept: `worst recovery`, `split_brain.divergent_writes`, ...
    pub why: String,
    /// Its records.
    pub records: Records,
    /// The measurements of the run.
    pub measurement: Measurement,
    /// The moments at which a guarantee was violated, if the checker knows them.
    #[serde(default)]
    pub violations: Vec<ViolationAt>,
    /// The command that replays it.
    pub replay: String,
}

/// The moment at which a guarantee was violated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ViolationAt {
    /// The time of the violation.
    pub at: SimTime,
    /// A one-line description of the violation.
    pub what: String,
}

/// What clients noticed. Runs whose fault had no effect are left out.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClientsSummary {
    /// Longest time without an acknowledged write, or in which all clients of the workload waited.
    pub no_answer_ms: Option<Figure>,
    /// The time during which writes were acknowledged that were later lost. Its maximum is
    /// [`RpoSummary::span_ms_max`].
    pub lost_later_ms: Option<Figure>,
    /// Longest time that one client of the workload waited for an answer.
    pub longest_wait_ms: Option<Figure>,
    /// Longest time that a single call of the workload took to succeed or fail.
    pub longest_call_ms: Option<Figure>,
    /// Longest time without an acknowledged write that began while no fault was active.
    pub unprovoked_ms: Option<Figure>,
    /// The number of runs in which such an outage lasted 5 s or more.
    pub runs_unprovoked: u64,
    /// The seed of the first such run, and the time at which its outage began.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_unprovoked: Option<(Seed, f64)>,
    /// The longest time in which all clients of the workload were waiting, if it exceeded the deadline of a
    /// probe.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub all_waited: Option<AllWaited>,
    /// The seed of the first run whose nodes ended with different states, and a description of the
    /// difference.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_disagreement: Option<(Seed, String)>,
    /// Runs with an outage in which no replica was promoted and writes were not served before the fault had ended.
    pub runs_without_promotion: u64,
    /// The known reasons for the missing promotions, each with its number of runs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub why_without_promotion: BTreeMap<String, u64>,
    /// The seed of the first such run in which real servers logged their reasons, and those reasons.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_logged_reasons: Option<(Seed, Vec<LoggedReason>)>,
    /// Runs in which writes also failed until the fault had ended, although a replica was promoted, because
    /// that replica did not keep the role.
    #[serde(skip_serializing_if = "is_zero")]
    pub runs_promoted_in_vain: u64,
    /// The longest time for which writes failed during a fault, if they returned only after it had ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait_for_heal_ms: Option<f64>,
    /// The errors that clients reported during long outages, each with its number of runs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub reported: BTreeMap<String, u64>,
}

fn is_zero(runs: &u64) -> bool {
    *runs == 0
}

/// Computes the statistics of a distribution, or returns `None` if it is empty.
pub fn figure(of: Distribution) -> Option<Figure> {
    Some(Figure {
        samples: of.len() as u64,
        min: of.min()?.value,
        p50: of.quantile(500)?.value,
        p99: of.quantile(990)?.value,
        max: of.max()?.value,
        censored: of.censored() as u64,
    })
}

/// Returns the target that the expectations set for the slowest recoveries. In order of preference, it is the
/// bound on `rto.p99`, on the maximum, or on another percentile above the 90th. A bound on the median does
/// not count.
pub fn recovery_target<'a>(expectations: impl Iterator<Item = &'a Expectation>) -> Option<f64> {
    let of_rto = |e: &&Expectation| ["rto", "rto.longest"].contains(&e.subject.name());
    let upper = |e: &&Expectation| matches!(e.operator, Operator::AtMost | Operator::Below);
    let rank = |e: &Expectation| match e.aggregation {
        Aggregation::Percentile(990) => Some(0),
        Aggregation::Max | Aggregation::EachRun => Some(1),
        Aggregation::Percentile(per_mille) if per_mille > 900 => Some(2),
        _ => None,
    };
    let targets = expectations.filter(of_rto).filter(upper).filter_map(|e| Some((rank(e)?, e.bound)));
    targets.min_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1))).map(|(_, bound)| bound)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_that_was_kept_before_violations_were_has_none() {
        let run = StoredRun {
            violations: vec![ViolationAt { at: SimTime(7), what: "a promise".into() }],
            ..StoredRun::default()
        };
        let mut json = serde_json::to_value(&run).unwrap();
        assert_eq!(serde_json::from_value::<StoredRun>(json.clone()).unwrap(), run);
        json.as_object_mut().unwrap().remove("violations");
        let older: StoredRun = serde_json::from_value(json).unwrap();
        assert_eq!(older, StoredRun { violations: Vec::new(), ..run });
    }
}
