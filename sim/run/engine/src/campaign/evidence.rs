//! Finds the reasons why the runs of a scenario may prove nothing, such as a fault without effect or a program that crashed.

use super::Job;
use crate::faults::Fault;
use crate::run::crashes::is_deliberate;
use crate::scenario::{Scenario, shortened};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::programs::Crash;
use firedrill_checkers::record::{Sentence, roll_calls};
use firedrill_reports::result::{ExpectationResult, RunLine, ScenarioSummary, Seed, Verdict};
use firedrill_reports::text::plural;
use std::collections::BTreeSet;

/// The number of reasons that a summary lists. Further reasons appear in the individual runs.
const REASONS_SHOWN: usize = 5;

/// Whether a weakness applies, the verdict that it implies, and the note that explains it.
type Weakness = (bool, Verdict, String);

/// Tracks whether the runs count as evidence: there must be enough of them, their faults must have had an effect, and
/// their checks must have finished.
#[derive(Default)]
pub(super) struct Evidence {
    /// The number of runs in which no request ever succeeded.
    dead: u64,
    stuck: u64,
    /// The kinds of faults that had no effect, with the reasons. Only the first few in alphabetical order are kept.
    inert: BTreeSet<String>,
    /// The number of runs with a fault that was cut short, and the descriptions from the run with the most such faults.
    shortened: (u64, Vec<String>),
    /// Whether a fault was cut short although the scenario does not allow that.
    cut_short: bool,
    /// The runs whose real programs could not be started or simulated.
    problems: Incidents,
    /// The runs with a crash that no fault explains, and those in which a fault gave a program a reason to end.
    crashes: Incidents,
    provoked_exits: Incidents,
    /// The runs whose lost writes could not be counted.
    without_final_state: Incidents,
    hanging: Incidents,
    busy_loops: Incidents,
    not_copied: Incidents,
    /// The runs whose deployment was not whole before any fault.
    flawed_starts: Incidents,
    /// The runs in which the application passed checks that prove nothing, or a restore had nothing to bring back.
    empty_checks: Incidents,
    /// The runs that would pass without a fact of `probe.evidence`, and the limits of that evidence.
    untrue_stories: Incidents,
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
    fn add(&mut self, seed: Seed, words: Option<String>) {
        let Some(words) = words else { return };
        self.runs += 1;
        if self.runs == 1 {
            self.first = format!("with seed {seed}, {words}");
        }
    }
}

impl Evidence {
    pub fn add(&mut self, scenario: &Scenario, line: &RunLine) {
        let m = &line.measurement;
        self.problems.add(line.seed, (!m.problems().is_empty()).then(|| m.problems().join("; ")));
        self.crashes.add(line.seed, unprovoked_crash(scenario, m).map(Crash::describe));
        let flaws = m.whole.as_ref().map_or(&[][..], |whole| &whole.flaws);
        // The expectation `whole` quotes a member that has stayed down, so its lines need not be shown twice.
        let described = |crash: &Crash| {
            let mut crash = crash.clone();
            crash.last_lines.retain(|_| flaws.first().is_none_or(|flaw| flaw.member != crash.node));
            crash.describe()
        };
        let provoked =
            crashes(m).iter().find_map(|crash| Some((crash.provoked_by.as_ref()?, described(crash))));
        self.provoked_exits
            .add(line.seed, provoked.map(|(fault, how)| format!("after the fault \"{fault}\", {how}")));
        self.without_final_state.add(line.seed, m.rpo.unknown_because.clone());
        self.hanging.add(
            line.seed,
            m.programs.as_ref().and_then(|programs| programs.hanging_clients.first().cloned()),
        );
        self.not_copied.add(line.seed, m.programs.as_ref().and_then(|programs| programs.not_copied.clone()));
        self.busy_loops
            .add(line.seed, m.programs.as_ref().and_then(|programs| programs.busy_loops.first().cloned()));
        let at_start = m.whole.as_ref().map(|whole| &whole.flaws_at_start).filter(|flaws| !flaws.is_empty());
        self.flawed_starts.add(line.seed, at_start.map(|flaws| roll_calls::describe(flaws)));
        self.empty_checks.add(line.seed, m.application.as_ref().and_then(|it| it.doubt.clone()));
        self.empty_checks
            .add(line.seed, m.restore.as_ref().filter(|it| it.has_kept_data).map(|_| KEPT_DATA.to_owned()));
        // A failure may itself have stopped the story, and then needs no second explanation.
        self.untrue_stories
            .add(line.seed, m.missing_evidence.first().filter(|_| !line.failed() && !line.inert).cloned());
        self.limits.extend(
            m.limits_of_evidence.iter().take(REASONS_SHOWN.saturating_sub(self.limits.len())).cloned(),
        );
        self.cut_short |= line.cut_short;
        self.shortened.0 += u64::from(!m.shortened.is_empty());
        if m.shortened.len() > self.shortened.1.len() {
            self.shortened.1.clone_from(&m.shortened);
        }
        self.dead += u64::from(m.never_served);
        self.stuck += u64::from(m.stuck && !line.inert && !m.never_served);
        for strike in m.strikes.iter().filter(|strike| line.inert && strike.inert) {
            self.inert.insert(match &strike.why {
                Some(why) => format!("{} ({why})", strike.kind),
                None => strike.kind.clone(),
            });
            if self.inert.len() > REASONS_SHOWN {
                self.inert.pop_last();
            }
        }
    }

    /// Returns a sentence about the faults that were cut short, or an empty string if there were none.
    pub fn shortened(&self, runs: u64) -> String {
        match &self.shortened {
            (0, _) => String::new(),
            (some, how) => format!("in {some} of {}, {}", plural(runs, "run"), how.join("; ")),
        }
    }

    /// Returns each weakness of the evidence, with the verdict that it implies.
    pub fn weaknesses(&self, job: &Job, summary: &ScenarioSummary) -> Vec<(Verdict, String)> {
        let scenario = &job.loaded.scenario;
        let all = self
            .of_programs(scenario, summary.runs)
            .into_iter()
            .chain(self.of_faults(scenario, summary))
            .chain(of_coverage(job, summary.runs))
            .chain(self.of_checks(scenario, summary));
        all.filter(|(applies, ..)| *applies).map(|(_, verdict, note)| (verdict, note)).collect()
    }

    fn of_programs(&self, scenario: &Scenario, runs: u64) -> [Weakness; 6] {
        let all = plural(runs, "run");
        let Evidence { problems, crashes, provoked_exits, hanging, busy_loops, not_copied, .. } = self;
        let may_crash = counts_crashes(scenario);
        [
            (
                problems.runs > 0,
                Verdict::Inconclusive,
                format!("in {} of {all} the real programs did not work: {}", problems.runs, problems.first),
            ),
            (
                hanging.runs > 0,
                Verdict::Inconclusive,
                format!(
                    "in {} of {all} a client hung: {}. Give its library a timeout",
                    hanging.runs, hanging.first
                ),
            ),
            (
                busy_loops.runs > 0,
                Verdict::Ok,
                format!(
                    "in {} of {all} a thread waited in a busy loop, and was made to sleep there: {}",
                    busy_loops.runs, busy_loops.first
                ),
            ),
            (
                not_copied.runs > 0,
                Verdict::Ok,
                format!("{} of {all} ran without a snapshot: {}", not_copied.runs, not_copied.first),
            ),
            (
                crashes.runs > 0,
                if may_crash { Verdict::Ok } else { Verdict::Inconclusive },
                format!(
                    "in {} of {all} a program crashed{}: {}",
                    crashes.runs,
                    if may_crash {
                        ""
                    } else {
                        " (expect `crashes == 0` to forbid that, or `crashes <= 1` to allow it)"
                    },
                    crashes.first
                ),
            ),
            (
                provoked_exits.runs > 0,
                Verdict::Ok,
                format!(
                    "in {} of {all} a fault made a program end: {}",
                    provoked_exits.runs, provoked_exits.first
                ),
            ),
        ]
    }

    fn of_faults(&self, scenario: &Scenario, summary: &ScenarioSummary) -> [Weakness; 5] {
        let runs = summary.runs;
        let all = plural(summary.runs, "run");
        let inert = summary.inert.saturating_sub(self.problems.runs);
        let forgiven = inert * 1_000_000 <= runs * u64::from(scenario.inert_max().ppm);
        let about_recovery = |e: &ExpectationResult| e.measured.is_none() && e.expect.starts_with("rto");
        let flawed = &self.flawed_starts;
        let untrue = &self.untrue_stories;
        [
            (
                untrue.runs > 0,
                Verdict::Inconclusive,
                Sentence::StoryUnproven.with(&[&untrue.runs, &all, &untrue.first]),
            ),
            (
                flawed.runs > 0,
                Verdict::Inconclusive,
                format!(
                    "in {} of {all} the deployment was not whole before any fault: {}",
                    flawed.runs, flawed.first
                ),
            ),
            (
                self.cut_short,
                Verdict::Inconclusive,
                format!("{}. {}", summary.shortened, shortened::help(self.shortened.1.len())),
            ),
            (
                runs > 0 && scenario.faults.is_empty() && summary.expectations.iter().any(about_recovery),
                Verdict::Inconclusive,
                "the scenario has no fault, so there is no recovery to measure".to_owned(),
            ),
            (
                inert > 0,
                if forgiven { Verdict::Ok } else { Verdict::Inconclusive },
                format!("in {inert} of {all} a fault had no effect{}", self.kinds_of_inert()),
            ),
        ]
    }

    fn of_checks(&self, scenario: &Scenario, summary: &ScenarioSummary) -> [Weakness; 6] {
        let all = plural(summary.runs, "run");
        let unknown = summary.linearizable.unknown;
        let disagree = summary.truth_disagreements;
        let Evidence { dead, stuck, .. } = *self;
        let about_stuck = scenario.expect.iter().any(|text| text.starts_with("stuck"));
        let unread = &self.without_final_state;
        [
            // The expectations about lost writes decide whether this makes the scenario inconclusive.
            (unread.runs > 0, Verdict::Ok, Sentence::NoFinalState.with(&[&unread.runs, &all, &unread.first])),
            (
                self.empty_checks.runs > 0,
                Verdict::Inconclusive,
                format!(
                    "in {} of {all} the recovery is not proven: {}",
                    self.empty_checks.runs, self.empty_checks.first
                ),
            ),
            (
                unknown > 0,
                Verdict::Inconclusive,
                format!("the linearizability check reached its limit in {unknown} of {all}"),
            ),
            (
                dead > 0,
                Verdict::Inconclusive,
                format!("in {dead} of {all} no request ever succeeded, not even before the first fault"),
            ),
            (
                disagree > 0,
                Verdict::Inconclusive,
                format!("in {disagree} of {all} the meter and the simulator's ground truth disagree"),
            ),
            (
                stuck > 0 && !about_stuck,
                Verdict::Stuck,
                format!("in {stuck} of {all} writes were still not served when the run ended"),
            ),
        ]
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
    super::verdict::parsed(&scenario.expect).iter().any(|expectation| expectation.subject.name() == "crashes")
}

/// Returns whether a run is inconclusive because of a crash that neither a fault nor an expectation accounts for.
#[doc(hidden)]
pub fn has_unexplained_crash(scenario: &Scenario, measurement: &Measurement) -> bool {
    unprovoked_crash(scenario, measurement).is_some() && !counts_crashes(scenario)
}

/// Checks that the runs cover what the scenario describes.
fn of_coverage(job: &Job, runs: u64) -> [Weakness; 3] {
    let scenario = &job.loaded.scenario;
    let wanted = scenario.min_runs.filter(|_| job.own_seeds).unwrap_or(0);
    let is_covered =
        |entry: &&String| job.backend.has_programs() && scenario.system.real_servers_cover(entry);
    let not_simulated: Vec<&str> =
        scenario.not_simulated.iter().filter(|entry| !is_covered(entry)).map(String::as_str).collect();
    // An entry for a release has its own next step. To remove it would let another release pass in its place.
    let next = match not_simulated.iter().all(|entry| Sentence::UntestedRelease.occurs_in(entry)) {
        true => "",
        false => ". Correct that, then remove it from `not_simulated`",
    };
    let stand_in = scenario.system.stand_in();
    [
        (
            runs < wanted,
            Verdict::Inconclusive,
            format!("{runs} runs are fewer than the {wanted} that the scenario asks for"),
        ),
        (
            !not_simulated.is_empty(),
            Verdict::Inconclusive,
            format!(
                "the real deployment may do worse, because this is not simulated: {}{next}",
                not_simulated.join("; ")
            ),
        ),
        (stand_in.is_some(), Verdict::Inconclusive, stand_in.unwrap_or_default()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_disk_fault_still_excuses_an_exit_in_a_stored_run_of_an_earlier_release() {
        let is_unexplained = |faults: serde_json::Value, how: &str, is_examined: bool| {
            let scenario = json!({"name": "a", "system": {"sentinel": {}}, "faults": faults}).to_string();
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
