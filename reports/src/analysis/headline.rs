//! Answers the question with which a report begins.

pub(crate) use super::scenario::figures::longest_phase;
pub(crate) use super::scenario::goals::{asked_for, over_target};
pub(crate) use super::scenario::outcome::mood;
pub(crate) use crate::text::Mood;

use super::account::Account;
use super::cover::objectives::Row;
use super::verdict::Conclusion;
use crate::result::Campaign;

pub(crate) const QUESTION: &str = "Did it pass?";

/// Returns the answer to [`QUESTION`] in a few words, and its colour.
pub(crate) fn verdict(campaign: &Campaign, account: &Account<'_>) -> (String, Mood) {
    let conclusion = Conclusion::of(campaign);
    // A limit that Firedrill chose is no reason for a green answer.
    let is_unjudged =
        |row: Row<'_>| row.mood == Mood::Plain && (row.recovery.is_default || row.loss.is_default);
    let mood = match conclusion.mood() {
        Mood::Good if account.rows().any(is_unjudged) => Mood::Plain,
        mood => mood,
    };
    (conclusion.answer(), mood)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::comparison::{Change, Comparison};

    #[test]
    fn only_a_pass_that_is_no_worse_than_its_baseline_is_green() {
        let answer = |campaign: &Campaign| verdict(campaign, &Account::of(campaign));
        assert_eq!(answer(&Campaign::default()), ("Nothing was run".to_owned(), Mood::Unsure));
        let mut campaign = crate::sample::campaign();
        assert_eq!(answer(&campaign).1, Mood::Bad);
        campaign.scenarios.truncate(1);
        assert_eq!(answer(&campaign).1, Mood::Good);
        campaign.comparison = Some(Comparison { verdict: Change::Regressed, ..Comparison::default() });
        assert_eq!(answer(&campaign).1, Mood::Bad);
    }
}
