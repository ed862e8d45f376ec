//! Answers a reader's first four questions: whether the scenarios passed, how long clients could not write,
//! what was lost, and how certain the results are.
//!
//! Each answer begins with the claim that the summary of a report and the terminal make, and adds the details behind it.

mod loss;
mod outage;
#[cfg(test)]
mod tests;

pub use super::account::confidence::rule_of_three;
pub use super::scenario::figures::{longest_phase, loss_age};
pub use super::scenario::goals::{asked_for, over_target};
pub use super::scenario::outcome::mood;
pub use crate::text::Mood;

use super::account::Account;
use super::account::confidence::{conclusive_runs, confidence};
use super::cover::objectives::Row;
use super::verdict::{Conclusion, those_that_ran};
use crate::result::{Campaign, ScenarioSummary};
use crate::text::{count, plural};
use firedrill_checkers::stats::samples_needed;

/// One question with its answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The question.
    pub question: &'static str,
    /// The answer in a few words.
    pub short: String,
    /// The facts behind the answer, one sentence per line.
    pub lines: Vec<String>,
    /// How the answer reads: decides colour and sign.
    pub mood: Mood,
}

/// The four answers.
pub fn answers(campaign: &Campaign) -> [Answer; 4] {
    let account = Account::of(campaign);
    [verdict(campaign, &account), outage::answer(&account), loss::answer(&account), certainty(campaign)]
}

/// Answers only the first question, which is all that the summary of a report needs.
pub(crate) fn verdict(campaign: &Campaign, account: &Account<'_>) -> Answer {
    let conclusion = Conclusion::of(campaign);
    let mut lines = conclusion.details();
    lines.extend(account.stopped_early());
    if conclusion.unreached() > 0 {
        let further = format!("further {}", campaign.noun());
        lines.push(format!("{} did not run.", plural(conclusion.unreached(), &further)));
    }
    // A limit that Firedrill chose is no reason for a green answer.
    let is_unjudged =
        |row: Row<'_>| row.mood == Mood::Plain && (row.recovery.is_default || row.loss.is_default);
    let mood = match conclusion.mood() {
        Mood::Good if account.rows().any(is_unjudged) => Mood::Plain,
        mood => mood,
    };
    Answer { question: "Did it pass?", short: conclusion.answer(), lines, mood }
}

/// Answers "How sure are we?" with the number of runs and the limits of their evidence. The answer is never good or
/// bad. It is unsure if nothing ran, a fault had no effect, a linearizability check was undecided, or a scenario has no
/// conclusive run.
fn certainty(campaign: &Campaign) -> Answer {
    let scenarios = those_that_ran(campaign);
    let sum = |figure: fn(&ScenarioSummary) -> u64| scenarios.iter().map(|s| figure(s)).sum::<u64>();
    let runs = sum(|s| s.runs);
    let inert = sum(|s| s.inert);
    let mut lines = vec![format!(
        "{} of {} had a proven effect; {} without effect.",
        count(sum(|s| s.faults.effective)),
        plural(sum(|s| s.faults.injected), "fault"),
        plural(inert, "run"),
    )];
    lines.extend(confidence(campaign));
    let needed = samples_needed(990) as u64;
    let few = scenarios.iter().filter(|s| (1..needed).contains(&s.recovery().samples)).count() as u64;
    if few > 0 {
        lines.push(format!(
            "{} with fewer than {needed} samples: their p99 is the maximum.",
            plural(few, campaign.noun())
        ));
    }
    let unknown = sum(|s| s.linearizable.unknown);
    if unknown > 0 {
        lines.push(format!("The linearizability check reached its limit in {}.", plural(unknown, "run")));
    }
    let lacks_evidence = scenarios.iter().any(|s| s.runs > 0 && conclusive_runs(s) == 0);
    let mood =
        if runs == 0 || inert > 0 || unknown > 0 || lacks_evidence { Mood::Unsure } else { Mood::Plain };
    Answer { question: "How sure are we?", short: plural(runs, "run"), lines, mood }
}
