//! Words the verdict of one scenario, and the reasons for it.

use crate::analysis::clients::remarks;
use crate::analysis::{damage, full_recovery};
use crate::result::cause::Symptom;
use crate::result::{Judgement, ScenarioSummary, Verdict, judgement_word};
use crate::text::{Mood, count, plural};
use firedrill_checkers::record::SummaryNote;

/// This many failing seeds are named, and the others are counted.
const SEEDS_SHOWN: usize = 6;

/// The note of a scenario that only measured.
const UNCLAIMED: &str =
    "there are no expectations; add some: \"expect\": [\"rto.max <= 10s\", \"rpo.writes_max == 0\"]";

/// The note of a scenario that passed although writes were lost.
const UNJUDGED: &str = "no expectation is about lost writes; to forbid them: \"rpo.writes_max == 0\"";

/// How a verdict reads.
pub fn mood(verdict: Verdict) -> Mood {
    match verdict {
        Verdict::Ok => Mood::Good,
        Verdict::Inconclusive => Mood::Unsure,
        Verdict::Regressed
        | Verdict::TargetMissed
        | Verdict::Stuck
        | Verdict::Safety
        | Verdict::CanaryMissed
        | Verdict::Nondeterministic => Mood::Bad,
    }
}

impl ScenarioSummary {
    /// Whether clients were served at the end of every run, although the deployment did not always recover fully.
    pub(crate) fn only_lacks_redundancy(&self) -> bool {
        let is_unhealthy = self.whole.as_ref().is_some_and(|whole| whole.runs_not_whole > 0);
        self.verdict == Verdict::Stuck && self.stuck == 0 && is_unhealthy && !self.only_lacks_application()
    }

    /// Whether it fails for something that is worse after the recovery than before the fault.
    pub(crate) fn is_damaged(&self) -> bool {
        let mut broken = self.expectations.iter().filter(|it| it.verdict == Judgement::Broken);
        broken.any(|it| it.expect.symptom() == Some(Symptom::Damage))
    }

    /// Whether the database was back at the end of every run, and the user's application was not.
    fn only_lacks_application(&self) -> bool {
        let is_down = self.application.as_ref().and_then(|it| it.recovery).is_some_and(|it| it.censored);
        self.verdict == Verdict::Stuck && self.stuck == 0 && is_down
    }

    pub(crate) fn phrase(&self) -> &'static str {
        if self.is_accepted() {
            "accepted"
        } else if self.only_lacks_application() {
            "no recovery of the application"
        } else if self.only_lacks_redundancy() {
            "not fully recovered"
        } else if self.verdict == Verdict::Stuck && self.stuck == 0 && self.is_damaged() {
            "damaged"
        } else {
            self.verdict.phrase()
        }
    }

    /// Its verdict in words, and their colour.
    pub(crate) fn outcome(&self) -> (String, Mood) {
        match self.expected_damage() {
            Some(damage) => (damage::as_expected(damage), Mood::Plain),
            None if self.is_accepted() => (self.phrase().to_owned(), Mood::Unsure),
            None => (self.phrase().to_owned(), mood(self.verdict)),
        }
    }

    /// Returns the outcome in words that fit a column of a table.
    pub(crate) fn short_outcome(&self) -> (String, Mood) {
        match self.expected_damage() {
            Some(damage) => (format!("as expected: shows {damage}"), Mood::Plain),
            None => self.outcome(),
        }
    }
}

/// Returns words such as `target missed, 3 of 20 runs failed`.
pub(crate) fn outcome_of_runs(s: &ScenarioSummary) -> String {
    let runs = plural(s.runs, "run");
    match s.verdict {
        Verdict::Ok if s.only_measured() => format!("measured, {runs}"),
        Verdict::Ok => format!("{}, {runs}", s.outcome().0),
        _ if s.failures_total == 0 => format!("{}, {runs}", s.phrase()),
        _ => format!("{}, {} of {runs} failed", s.phrase(), count(s.failures_total)),
    }
}

/// Returns what a reader of the verdict and the figures alone would get wrong.
pub(crate) fn notes(s: &ScenarioSummary) -> Vec<String> {
    let mut notes = remarks(s);
    let has_passed = s.verdict == Verdict::Ok;
    // A scenario that passes has no complaints, but the line on lost writes still needs its reason.
    if has_passed {
        let unknown_losses =
            s.notes.iter().filter(|note| SummaryNote::parse(note) == SummaryNote::NoFinalState);
        notes.extend(unknown_losses.cloned());
    }
    if s.only_measured() {
        notes.push(UNCLAIMED.to_owned());
    } else if has_passed && s.rpo.runs_with_loss > 0 && !looks_at_losses(s) {
        notes.push(UNJUDGED.to_owned());
    }
    notes
}

pub(crate) fn looks_at_losses(s: &ScenarioSummary) -> bool {
    let about = ["rpo", "restore.loss", "lineariz", "divergent"];
    s.expectations.iter().any(|e| about.iter().any(|word| e.expect.metric().contains(word)))
}

/// Says of a scenario that did not pass which expectations it broke, in which seeds, and which evidence it lacks.
pub(crate) fn complaints(s: &ScenarioSummary) -> Vec<String> {
    if s.verdict == Verdict::Ok {
        return Vec::new();
    }
    let mut out = Vec::from_iter(s.acceptance_in_words());
    for e in s.expectations.iter().filter(|e| e.verdict != Judgement::Ok) {
        let words = if e.text.is_empty() { &e.expect.text } else { &e.text };
        // Users' tests match the line with the formula, so the sentence has a line of its own.
        out.extend(e.in_words());
        out.push(format!("{}: {words}", judgement_word(e.verdict)));
        if let Some((seed, what)) = s.clients.first_disagreement.as_ref()
            && e.expect.text == "converged"
        {
            out.push(format!("at the end of seed {seed}, {what}"));
        }
        if e.verdict == Judgement::Broken && e.expect.text == "whole" {
            out.extend(full_recovery::problems(s));
        }
    }
    if let Some(first) = s.backup.as_ref().and_then(|backup| backup.first_broken.as_ref()) {
        out.push(format!("first broken backup rule: {first}"));
    }
    out.extend(s.notes.iter().cloned());
    if s.failures_total > 0 {
        let seeds: Vec<String> = s.failures.iter().take(SEEDS_SHOWN).map(|f| f.seed.to_string()).collect();
        let rest = s.failures_total.saturating_sub(seeds.len() as u64);
        let rest = if rest > 0 { format!(" and {} more", count(rest)) } else { String::new() };
        out.push(format!("failing seeds: {}{rest}", seeds.join(", ")));
    }
    out
}
