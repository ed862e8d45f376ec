//! Words what the runs of a campaign say about the runs that were not made.

use crate::result::{Campaign, ScenarioSummary, Verdict};
use crate::text::{count, percent, plural};

/// The number of runs, and what the conclusive ones say about runs that were not made.
pub(crate) fn confidence(campaign: &Campaign) -> Vec<String> {
    let summaries = || campaign.scenarios.iter().map(|result| &result.summary);
    let runs = summaries().map(|s| s.runs).sum();
    let scenarios = campaign.scenarios.len() as u64;
    if runs == 0 {
        return Vec::new();
    }
    let noun = campaign.noun();
    let mut sentences =
        vec![format!("The results are based on {} of {}.", plural(runs, "run"), plural(scenarios, noun))];
    let conclusive = || summaries().map(conclusive_runs);
    let Some(fewest) = conclusive().filter(|runs| *runs > 0).min() else {
        sentences.push(
            "They are not conclusive, so nothing is known about the chance of a worse outcome.".to_owned(),
        );
        return sentences;
    };
    sentences.push(match rule_of_three(fewest) {
        1.0 => format!("With only {} of a {noun}, a worse outcome may well exist.", plural(fewest, "conclusive run")),
        chance => format!(
            "After {} conclusive runs of a {noun}, the chance of a worse outcome is below {} (95 % confidence).",
            count(fewest),
            percent(chance)
        ),
    });
    let shared = summaries()
        .filter_map(|s| Some(u64::from(s.programs.as_ref()?.starts)).filter(|it| (1..s.runs).contains(it)));
    if let Some(starts) = shared.min() {
        sentences.push(format!(
            "The runs share {} of the servers, so this does not cover an unlucky start.",
            plural(starts, "start")
        ));
    }
    if let lacking @ 1.. = conclusive().filter(|runs| *runs == 0).count() as u64 {
        sentences
            .push(format!("That chance is unknown for {} where evidence is missing.", plural(lacking, noun)));
    }
    sentences
}

/// The number of runs from which a scenario's confidence follows. Whatever would keep the scenario from passing, such
/// as a server that did not start, also leaves it without any, even if it has failed for another reason.
pub(crate) fn conclusive_runs(s: &ScenarioSummary) -> u64 {
    if s.verdict == Verdict::Inconclusive || !s.unproven.is_empty() {
        0
    } else {
        s.runs.saturating_sub(s.inert + runs_without_success(s))
    }
}

/// The runs in which the system never worked. They fail, but say nothing about its failovers.
pub(crate) fn runs_without_success(s: &ScenarioSummary) -> u64 {
    s.gathered.as_ref().map_or(0, |gathered| gathered.runs_without_success)
}

/// Upper bound, at 95 %, of the probability of something that none of `runs` runs showed.
pub fn rule_of_three(runs: u64) -> f64 {
    if runs == 0 { 1.0 } else { (3.0 / runs as f64).min(1.0) }
}
