//! Applies the evidence rules of `run` to the runs of a comparison, and derives the exit code.

use super::sides::Side;
use firedrill_checkers::expect;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Job, judge};
use firedrill_engine::scenario::Loaded;
use firedrill_reports::compare::{Change, Comparison, Gate, Sides};
use firedrill_reports::result::{Judgement, RunLine, Verdict};
use firedrill_reports::text::plural;
use firedrill_workflow::exit::Exit;
use std::collections::BTreeSet;

/// Of runs whose scenario is not known, this share in percent may have a fault without effect, as in a scenario with drawn times.
const INERT_PERCENT: usize = 2;

#[derive(Default)]
pub(super) struct Proof {
    unproven: Vec<String>,
    notes: Vec<String>,
    missed: Vec<String>,
    /// The verdict of `run` for the limits that neither side meets.
    of_both: Verdict,
    /// Only B breaks a limit on many runs together, such as one on a percentile, which no single seed shows.
    only_b: bool,
}

impl Proof {
    pub(super) fn of(a: (&Side, &[RunLine]), b: (&Side, &[RunLine])) -> Proof {
        let mut proof = Proof::default();
        proof.add_evidence("A", a.0, a.1);
        proof.add_evidence("B", b.0, b.1);
        // `run` has already given its verdict on the limits of a stored campaign.
        for job in b.0.jobs() {
            let name = &job.loaded.scenario.name;
            let are_alone = a.0.jobs().len() == 1 && b.0.jobs().len() == 1;
            let of_a = if are_alone { a.1.to_vec() } else { runs_of(name, a.1) };
            proof.add_limits(job, &of_a, &runs_of(name, b.1));
        }
        proof
    }

    /// Adds what keeps the runs of one side from proving anything.
    fn add_evidence(&mut self, label: &str, side: &Side, lines: &[RunLine]) {
        let scenarios = side.settings();
        for name in lines.iter().map(|line| &line.scenario).collect::<BTreeSet<_>>() {
            let runs = runs_of(name, lines);
            let on_side = |what: &str| format!("{label}, {name}: {what}");
            if let Some(short) =
                runs.iter().find(|run| !run.measurement.shortened.is_empty() && !run.cut_short)
            {
                self.notes.push(on_side(&short.measurement.shortened.join("; ")));
            }
            let reasons = match scenarios.iter().find(|scenario| scenario.name == *name) {
                Some(scenario) => {
                    let loaded =
                        Loaded { scenario: scenario.clone(), path: String::new(), text: String::new() };
                    let job = Job { loaded, seeds: Vec::new(), own_seeds: false, backend: Backend::Kernel };
                    judge(&job, runs).summary.unproven
                }
                None => unproven_without_scenario(&runs),
            };
            self.unproven.extend(reasons.iter().map(|why| on_side(why)));
        }
    }

    /// Checks both sides against the upper limits of B's scenario.
    fn add_limits(&mut self, job: &Job, a: &[RunLine], b: &[RunLine]) {
        if a.is_empty() {
            return;
        }
        let a = judge(job, a.to_vec()).summary.expectations;
        let b = judge(job, b.to_vec()).summary.expectations;
        for (of_a, of_b) in a.iter().zip(&b).filter(|(_, of_b)| of_b.verdict == Judgement::Broken) {
            let limit = &of_b.expect;
            if !limit.is_limit() {
                continue;
            }
            let name = &job.loaded.scenario.name;
            if of_a.verdict == Judgement::Broken {
                self.of_both = self.of_both.worst(of_b.asks_for());
                self.missed.push(format!("Neither A nor B meets `{limit}` in {name}. B: {}", of_b.text));
            } else if matches!(
                limit.aggregation,
                expect::Aggregation::Percentile(_)
                    | expect::Aggregation::Mean
                    | expect::Aggregation::Sum
                    | expect::Aggregation::Share(_)
            ) {
                self.only_b = true;
                self.missed.push(format!("Only B misses a limit in {name}: {}", of_b.text));
            }
        }
    }

    /// Puts all this into the result, and gives the exit code.
    pub(super) fn conclude(self, sides: &mut Sides, comparison: &Comparison, gate: &Gate) -> Exit {
        sides.unproven = self.unproven;
        sides.missed = self.missed;
        sides.notes.extend(self.notes);
        if comparison.verdict == Change::Unpaired
            && comparison.scenarios.iter().all(|s| s.verdict != Change::Unpaired)
        {
            sides.unproven.push(comparison.phrase().to_owned());
        }
        if self.only_b && *gate != Gate::All {
            sides.verdict = "worse";
        }
        let is_unproven = sides.pairs == 0 || !sides.unproven.is_empty();
        let verdict = match self.of_both {
            _ if sides.verdict == "worse" => Verdict::Regressed,
            Verdict::Ok if is_unproven || sides.verdict == "unsure" => Verdict::Inconclusive,
            verdict => verdict,
        };
        if is_unproven && sides.verdict != "worse" {
            sides.verdict = "unsure";
        }
        Exit::of_verdict(verdict)
    }
}

fn runs_of(scenario: &str, lines: &[RunLine]) -> Vec<RunLine> {
    lines.iter().filter(|line| line.scenario == scenario).cloned().collect()
}

/// What the runs of a baseline or of another build show by themselves.
fn unproven_without_scenario(runs: &[RunLine]) -> Vec<String> {
    let inert = runs.iter().filter(|run| run.inert).count();
    let without_effect = (inert * 100 > runs.len() * INERT_PERCENT)
        .then(|| format!("in {inert} of {} a fault had no effect", plural(runs.len() as u64, "run")));
    let short = runs.iter().find(|run| run.cut_short).map(|run| run.measurement.shortened.join("; "));
    without_effect.into_iter().chain(short).collect()
}
