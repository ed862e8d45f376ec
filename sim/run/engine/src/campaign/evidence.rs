//! Finds the reasons why the runs of a scenario may prove nothing, such as a fault without effect or a program that crashed.

use super::Job;
use crate::run::crashes::is_deliberate;
use crate::scenario::faults::Fault;
use crate::scenario::{Scenario, shortened};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::programs::Crash;
use firedrill_checkers::record::{Reason, Sentence, roll_calls};
use firedrill_checkers::symptoms::MetricFamily;
use firedrill_reports::result::{ExpectationResult, RunLine, ScenarioSummary, Seed, Verdict};
use firedrill_reports::text::plural;
use std::collections::BTreeSet;

/// The number of reasons that a summary lists. Further reasons appear in the individual runs.
const REASONS_SHOWN: usize = 5;

/// A reason to doubt the runs of a scenario.
pub(super) struct Weakness {
    /// The best verdict that the scenario can still get. With [`Verdict::Ok`], the weakness is only a note.
    pub(super) verdict: Verdict,
    pub(super) note: String,
}

impl Weakness {
    fn inconclusive(note: String) -> Weakness {
        Weakness { verdict: Verdict::Inconclusive, note }
    }

    fn only_note(note: String) -> Weakness {
        Weakness { verdict: Verdict::Ok, note }
    }
}

/// Tracks whether the runs count as evidence: there must be enough of them, their faults must have had an effect, and
/// their checks must have finished.
#[derive(Default)]
pub(super) struct RunEvidence {
    /// The number of runs in which no request ever succeeded.
    never_served: u64,
    /// The number of runs that ended without a recovery.
    stuck: u64,
    /// The kinds of faults that had no effect, with the reasons. Only the first few in alphabetical order are kept.
    inert: BTreeSet<String>,
    /// The number of runs with a fault that was cut short.
    shortened_runs: u64,
    /// The descriptions of those faults, from the run with the most.
    shortened_faults: Vec<String>,
    /// Whether a fault was cut short although the scenario does not allow that.
    cut_short: bool,
    /// The runs whose real programs could not be started or simulated.
    problems: Incidents,
    /// The runs with a crash that no fault explains, and those in which a fault gave a program a reason to end.
    crashes: Incidents,
    provoked_exits: Incidents,
    /// The runs whose lost writes could not be counted.
    without_final_state: Incidents,
    hanging_clients: Incidents,
    /// The runs in which a failure of the programs' own checks may have gone unseen.
    unjudged_properties: Incidents,
    busy_loops: Incidents,
    without_snapshot: Incidents,
    /// The runs whose deployment was not healthy before any fault.
    unhealthy_starts: Incidents,
    /// The runs in which the application passed checks that prove nothing, or a restore had nothing to bring back.
    empty_checks: Incidents,
    /// The runs that would pass without a fact of `probe.evidence`, and the limits of that evidence.
    missing_evidence: Incidents,
    pub limits: BTreeSet<String>,
}

const KEPT_DATA: &str = "the restore lacked no write, so the data has probably survived in a volume that another container shares. \
    Begin `before_start` with a command that empties it. If your archive is continuous, set `every` to 5s or less";

/// The number of runs with some kind of incident, and the description of the first one.
#[derive(Default)]
struct Incidents {
    runs: u64,
    first: String,
}

impl Incidents {
    fn add(&mut self, seed: Seed, description: &str) {
        self.runs += 1;
        if self.runs == 1 {
            self.first = format!("with seed {seed}, {description}");
        }
    }

    /// Returns a sentence such as `in 2 of 9 runs a client hung: with seed 3, ...`, or `None` if no run had the incident.
    fn describe(&self, all_runs: u64, what: &str) -> Option<String> {
        if self.runs == 0 {
            return None;
        }
        Some(format!("{} {what}: {}", in_some_runs(self.runs, all_runs), self.first))
    }
}

fn in_some_runs(some: u64, all: u64) -> String {
    format!("in {some} of {}", plural(all, "run"))
}

impl RunEvidence {
    /// Counts everything in one run that weakens it as evidence.
    pub fn add(&mut self, scenario: &Scenario, line: &RunLine) {
        self.add_programs(line.seed, &line.measurement);
        self.add_crashes(scenario, line.seed, &line.measurement);
        self.add_faults(line);
        self.add_checks(line);
    }

    /// Counts a run whose real programs did not work, had a hanging client or a busy loop, or could not be copied for a
    /// snapshot.
    fn add_programs(&mut self, seed: Seed, measurement: &Measurement) {
        if !measurement.problems().is_empty() {
            self.problems.add(seed, &measurement.problems().join("; "));
        }
        let Some(programs) = &measurement.programs else { return };
        if let Some(client) = programs.hanging_clients.first() {
            self.hanging_clients.add(seed, client);
        }
        if let Some(problem) = programs.properties.as_ref().and_then(|it| it.problems.first()) {
            self.unjudged_properties.add(seed, problem);
        }
        if let Some(why) = &programs.not_copied {
            self.without_snapshot.add(seed, why);
        }
        if let Some(place) = programs.busy_loops.first() {
            self.busy_loops.add(seed, place);
        }
    }

    /// Counts a run's first crash that no fault explains, and separately its first exit that a fault has caused.
    fn add_crashes(&mut self, scenario: &Scenario, seed: Seed, measurement: &Measurement) {
        if let Some(crash) = unprovoked_crash(scenario, measurement) {
            self.crashes.add(seed, &crash.describe());
        }
        let provoked =
            crashes(measurement).iter().find_map(|crash| Some((crash, crash.provoked_by.as_ref()?)));
        if let Some((crash, fault)) = provoked {
            let mut crash = crash.clone();
            // The expectation `whole` quotes a member that has stayed down, so its lines need not be shown twice.
            let first_problem = measurement.whole.as_ref().and_then(|health| health.flaws.first());
            if first_problem.is_some_and(|problem| problem.member == crash.node) {
                crash.last_lines.clear();
            }
            self.provoked_exits.add(seed, &format!("after the fault \"{fault}\", {}", crash.describe()));
        }
    }

    /// Counts what weakens the faults of a run: an unhealthy deployment before them, missing evidence, and faults that
    /// were cut short or had no effect. It keeps the longest list of shortened faults of any run.
    fn add_faults(&mut self, line: &RunLine) {
        let measurement = &line.measurement;
        if let Some(health) = &measurement.whole
            && !health.flaws_at_start.is_empty()
        {
            self.unhealthy_starts.add(line.seed, &roll_calls::describe(&health.flaws_at_start));
        }
        // A failure may itself have prevented what the drill describes, and then needs no second explanation.
        if let Some(missing) = measurement.missing_evidence.first()
            && !line.failed()
            && !line.inert
        {
            self.missing_evidence.add(line.seed, missing);
        }
        let room = REASONS_SHOWN.saturating_sub(self.limits.len());
        self.limits.extend(measurement.limits_of_evidence.iter().take(room).cloned());

        self.cut_short |= line.cut_short;
        if !measurement.shortened.is_empty() {
            self.shortened_runs += 1;
        }
        if measurement.shortened.len() > self.shortened_faults.len() {
            self.shortened_faults.clone_from(&measurement.shortened);
        }
        if line.inert {
            self.add_faults_without_effect(measurement);
        }
    }

    fn add_faults_without_effect(&mut self, measurement: &Measurement) {
        for fault in measurement.strikes.iter().filter(|fault| fault.inert) {
            self.inert.insert(match &fault.why {
                Some(why) => format!("{} ({why})", fault.kind),
                None => fault.kind.clone(),
            });
            if self.inert.len() > REASONS_SHOWN {
                self.inert.pop_last();
            }
        }
    }

    /// Counts a run whose final state is unknown, whose checks prove nothing, or that never served or ended without
    /// service. A run with a fault without effect does not count as stuck.
    fn add_checks(&mut self, line: &RunLine) {
        let measurement = &line.measurement;
        if let Some(why) = &measurement.rpo.unknown_because {
            self.without_final_state.add(line.seed, why);
        }
        if let Some(doubt) =
            measurement.application.as_ref().and_then(|application| application.doubt.as_ref())
        {
            self.empty_checks.add(line.seed, doubt);
        }
        if measurement.restore.as_ref().is_some_and(|restore| restore.has_kept_data) {
            self.empty_checks.add(line.seed, KEPT_DATA);
        }
        if measurement.never_served {
            self.never_served += 1;
        } else if measurement.stuck && !line.inert {
            self.stuck += 1;
        }
    }

    /// Returns a sentence about the faults that were cut short, or an empty string if there were none.
    pub fn describe_shortened_faults(&self, runs: u64) -> String {
        if self.shortened_runs == 0 {
            return String::new();
        }
        format!("{}, {}", in_some_runs(self.shortened_runs, runs), self.shortened_faults.join("; "))
    }

    /// Returns each weakness of the evidence, in the order in which the summary shows them.
    pub fn weaknesses(&self, job: &Job, summary: &ScenarioSummary) -> Vec<Weakness> {
        let scenario = &job.loaded.scenario;
        let mut all = self.weaknesses_of_programs(scenario, summary.runs);
        all.extend(self.weaknesses_of_faults(scenario, summary));
        all.extend(weaknesses_of_coverage(job, summary.runs));
        all.extend(self.weaknesses_of_checks(scenario, summary));
        all
    }

    /// Returns the weaknesses that come from the real programs. Programs that did not work, a hanging client, and an
    /// unexplained crash that no expectation counts make the scenario inconclusive. The others are only notes.
    fn weaknesses_of_programs(&self, scenario: &Scenario, runs: u64) -> Vec<Weakness> {
        let mut found = Vec::new();
        if let Some(note) = self.problems.describe(runs, "the real programs did not work") {
            found.push(Weakness::inconclusive(note));
        }
        if let Some(note) = self.unjudged_properties.describe(runs, "the project's own checks are incomplete")
        {
            found.push(Weakness::inconclusive(note));
        }
        if let Some(note) = self.hanging_clients.describe(runs, "a client hung") {
            found.push(Weakness::inconclusive(format!("{note}. Give its library a timeout")));
        }
        if let Some(note) =
            self.busy_loops.describe(runs, "a thread waited in a busy loop, and was made to sleep there")
        {
            found.push(Weakness::only_note(note));
        }
        if self.without_snapshot.runs > 0 {
            let Incidents { runs: some, first } = &self.without_snapshot;
            let all = plural(runs, "run");
            found.push(Weakness::only_note(format!("{some} of {all} ran without a snapshot: {first}")));
        }
        if counts_crashes(scenario) {
            found.extend(self.crashes.describe(runs, "a program crashed").map(Weakness::only_note));
        } else {
            let what =
                "a program crashed (expect `crashes == 0` to forbid that, or `crashes <= 1` to allow it)";
            found.extend(self.crashes.describe(runs, what).map(Weakness::inconclusive));
        }
        if let Some(note) = self.provoked_exits.describe(runs, "a fault made a process exit") {
            found.push(Weakness::only_note(note));
        }
        found
    }

    /// Returns the weaknesses that come from the faults. Each makes the scenario inconclusive, except that faults
    /// without effect are only a note while their share of the runs is within `inert_max`.
    fn weaknesses_of_faults(&self, scenario: &Scenario, summary: &ScenarioSummary) -> Vec<Weakness> {
        let runs = summary.runs;
        let mut found = Vec::new();
        if self.missing_evidence.runs > 0 {
            let Incidents { runs: some, first } = &self.missing_evidence;
            found.push(Weakness::inconclusive(Sentence::StoryUnproven.with(&[
                some,
                &plural(runs, "run"),
                first,
            ])));
        }
        if let Some(note) =
            self.unhealthy_starts.describe(runs, "the deployment was not healthy before the first fault")
        {
            found.push(Weakness::inconclusive(note));
        }
        if self.cut_short {
            let help = shortened::help(self.shortened_faults.len());
            found.push(Weakness::inconclusive(format!("{}. {help}", summary.shortened)));
        }

        let lacks_recovery_time = |result: &ExpectationResult| {
            result.measured.is_none() && result.expect.family() == MetricFamily::Rto
        };
        if runs > 0 && scenario.faults.is_empty() && summary.expectations.iter().any(lacks_recovery_time) {
            let note = "the scenario has no fault, so there is no recovery to measure";
            found.push(Weakness::inconclusive(note.to_owned()));
        }

        // Runs whose programs did not work have their own note.
        let inert = summary.inert.saturating_sub(self.problems.runs);
        if inert > 0 {
            let note =
                format!("{} a fault had no effect{}", in_some_runs(inert, runs), self.kinds_of_inert());
            let is_within_limit = inert * 1_000_000 <= runs * u64::from(scenario.inert_max().ppm);
            found.push(if is_within_limit {
                Weakness::only_note(note)
            } else {
                Weakness::inconclusive(note)
            });
        }
        found
    }

    /// Returns the weaknesses that come from the checks. An unknown final state is only a note, and a run that ended
    /// without service fails the scenario unless an expectation judges `stuck`. The others make it inconclusive.
    fn weaknesses_of_checks(&self, scenario: &Scenario, summary: &ScenarioSummary) -> Vec<Weakness> {
        let runs = summary.runs;
        let all = plural(runs, "run");
        let mut found = Vec::new();
        if self.without_final_state.runs > 0 {
            // The expectations about lost writes decide whether this makes the scenario inconclusive.
            let Incidents { runs: some, first } = &self.without_final_state;
            found.push(Weakness::only_note(Sentence::NoFinalState.with(&[some, &all, first])));
        }
        if let Some(note) = self.empty_checks.describe(runs, "the recovery is not proven") {
            found.push(Weakness::inconclusive(note));
        }
        if summary.linearizable.unknown > 0 {
            let in_some = in_some_runs(summary.linearizable.unknown, runs);
            found.push(Weakness::inconclusive(format!(
                "the linearizability check reached its limit {in_some}"
            )));
        }
        if self.never_served > 0 {
            let in_some = in_some_runs(self.never_served, runs);
            let note = format!("{in_some} no request ever succeeded, not even before the first fault");
            found.push(Weakness::inconclusive(note));
        }
        if summary.truth_disagreements > 0 {
            let in_some = in_some_runs(summary.truth_disagreements, runs);
            let note = format!("{in_some} the measurement and the simulator's ground truth disagree");
            found.push(Weakness::inconclusive(note));
        }
        // An expectation about `stuck` judges these runs itself.
        if self.stuck > 0 && !scenario.expect.iter().any(|expectation| expectation.metric() == "stuck") {
            let note =
                format!("{} writes were still not served when the run ended", in_some_runs(self.stuck, runs));
            found.push(Weakness { verdict: Verdict::Stuck, note });
        }
        found
    }

    /// Lists the faults without effect and the reasons. The list can be empty, because a run in which the host stalled
    /// a process is inert even if its faults had an effect.
    fn kinds_of_inert(&self) -> String {
        let named: Vec<&str> = self.inert.iter().map(String::as_str).collect();
        if named.is_empty() { String::new() } else { format!(": {}", named.join(", ")) }
    }
}

fn crashes(measurement: &Measurement) -> &[Crash] {
    measurement.programs.as_ref().map_or(&[], |programs| &programs.crashes)
}

fn unprovoked_crash<'a>(scenario: &Scenario, measurement: &'a Measurement) -> Option<&'a Crash> {
    let can_end_a_program = |fault: &Fault| match fault {
        Fault::Command(command) => scenario.system.exit_code_on_command(&command.words).is_some(),
        other => matches!(other, Fault::Disk(_)),
    };
    // A stored run of an earlier release does not say which node a fault hit, and its result must not change for that reason.
    let was_excused = |crash: &Crash| {
        !crash.is_examined && is_deliberate(crash) && scenario.faults.iter().any(can_end_a_program)
    };
    crashes(measurement).iter().find(|crash| crash.provoked_by.is_none() && !was_excused(crash))
}

/// Whether an expectation decides how many crashes are acceptable.
fn counts_crashes(scenario: &Scenario) -> bool {
    scenario.expect.iter().any(|expectation| expectation.subject.name() == "crashes")
}

/// Returns whether a run is inconclusive because of a crash that neither a fault nor an expectation accounts for.
pub fn has_unexplained_crash(scenario: &Scenario, measurement: &Measurement) -> bool {
    unprovoked_crash(scenario, measurement).is_some() && !counts_crashes(scenario)
}

/// Checks that the runs cover what the scenario describes.
fn weaknesses_of_coverage(job: &Job, runs: u64) -> Vec<Weakness> {
    let scenario = &job.loaded.scenario;
    let mut found = Vec::new();
    if let Some(wanted) = scenario.min_runs
        && job.own_seeds
        && runs < wanted
    {
        let made = if runs == 1 { "1 run is".to_owned() } else { format!("{runs} runs are") };
        found.push(Weakness::inconclusive(format!(
            "{made} fewer than the {wanted} that the scenario asks for"
        )));
    }

    let mut not_simulated: Vec<&str> = scenario.not_simulated.iter().map(String::as_str).collect();
    if job.backend.has_programs() {
        not_simulated.retain(|entry| !scenario.system.real_servers_cover(entry));
    }
    if !not_simulated.is_empty() {
        let mut note = format!(
            "the real deployment may do worse, because this is not simulated: {}",
            not_simulated.join("; ")
        );
        // An entry for a release has its own next step. To remove it would let another release pass in its place.
        if !not_simulated.iter().all(|entry| Reason::parse(entry) == Reason::UntestedRelease) {
            note += ". Correct that, then remove it from `not_simulated`";
        }
        found.push(Weakness::inconclusive(note));
    }

    if let Some(note) = scenario.system.stand_in() {
        found.push(Weakness::inconclusive(note));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_disk_fault_still_excuses_an_exit_in_a_stored_run_of_an_earlier_release() {
        let is_unexplained = |faults: serde_json::Value, how: &str, is_examined: bool| {
            let scenario = json!({"name": "a", "system": {"own": {"servers": ["data-1"]}}, "faults": faults})
                .to_string();
            let programs = json!({"crashes": [{"node": "data-1", "how": how, "is_examined": is_examined}]});
            let measurement =
                Measurement { programs: serde_json::from_value(programs).unwrap(), ..Measurement::default() };
            has_unexplained_crash(&crate::scenario::reread(&scenario).unwrap(), &measurement)
        };
        let disk = || json!([{"disk": {"target": "primary", "at": "20s", "harm": "full"}}]);
        assert!(!is_unexplained(disk(), "exit code 1", false));
        assert!(is_unexplained(disk(), "exit code 1", true));
        assert!(is_unexplained(disk(), "signal 11", false));
        assert!(is_unexplained(json!([]), "exit code 1", false));
    }
}
