//! Explains why scenarios did not pass, and joins those that have the same cause, the same trouble or the same accepted risk.

use super::Account;
use crate::analysis::cover::advice::some_scenarios;
use crate::analysis::cover::listed;
use crate::result::cause::Clue;
use crate::result::{Campaign, ScenarioSummary, Verdict};
use crate::text::capitalised;

/// Scenarios that have the same cause or the same trouble.
pub(crate) struct Explanation<'a> {
    /// The first of them, whose run gives the evidence.
    pub index: usize,
    pub summary: &'a ScenarioSummary,
    pub others: Vec<&'a str>,
    pub sentences: Vec<String>,
}

impl ScenarioSummary {
    /// Returns the reason why the scenario did not pass.
    pub(crate) fn why(&self) -> Vec<String> {
        match (&self.cause, self.unproven.first()) {
            (Some(cause), _) => cause.sentences(),
            (None, Some(reason)) => vec![format!("{}.", capitalised(reason.trim_end_matches(['.', ':'])))],
            (None, None) => Vec::new(),
        }
    }

    /// Returns a text that is equal for the drills that have the same cause. Other scenarios of a model may each have their own settings.
    pub(crate) fn identity_of_cause(&self, campaign: &Campaign) -> Option<String> {
        let of_model = campaign.cover.are_drills.then_some(&self.system);
        let software = self.programs.as_ref().map(|it| &it.software).or(of_model)?;
        Some(format!("{software} {}", self.cause.as_ref()?.identity()?))
    }

    /// Returns the trouble that its cause does not state already.
    pub(crate) fn further_trouble(&self) -> impl Iterator<Item = &Clue> {
        self.trouble.iter().filter(|clue| self.cause.as_ref().is_none_or(|cause| !cause.states(clue)))
    }
}

impl<'a> Account<'a> {
    /// Returns a sentence for each accepted risk. Scenarios with the same risk and the same outcome share it.
    pub fn risks(&self) -> Vec<String> {
        let mut groups: Vec<(&ScenarioSummary, Vec<&String>)> = Vec::new();
        for (_, s) in self.indexed().filter(|(_, s)| s.acceptance.is_some()) {
            match groups.iter_mut().find(|(first, _)| first.acceptance_in_words() == s.acceptance_in_words())
            {
                Some((_, names)) => names.push(&s.name),
                None => groups.push((s, vec![&s.name])),
            }
        }
        let sentence = |(first, names): &(&ScenarioSummary, Vec<&String>)| {
            Some(format!("{}: {}", listed(names), first.acceptance_shared_by(names.len())?))
        };
        groups.iter().filter_map(sentence).collect()
    }

    /// Returns the causes of the scenarios that did not pass, with the most harmful ones first.
    pub fn causes(&self) -> Vec<Explanation<'a>> {
        let mut failed: Vec<_> = self.indexed().filter(|(_, s)| s.verdict != Verdict::Ok).collect();
        failed.sort_by_cached_key(|(index, s)| (s.is_accepted(), std::cmp::Reverse(self.row(*index).harm())));
        // The simplest failure explains a cause best: a cut, and not a cut while clocks drift.
        let identities =
            Vec::from_iter(failed.iter().map(|(_, s)| (&s.name, s.identity_of_cause(self.campaign))));
        failed.sort_by_cached_key(|(_, s)| {
            let own = s.identity_of_cause(self.campaign);
            let first =
                identities.iter().position(|(name, it)| own.is_some() && *it == own || **name == s.name);
            (
                first,
                s.is_accepted(),
                self.campaign.cover.faults.as_ref().and_then(|it| it.get(&s.name)).map(Vec::len),
            )
        });
        let why = |s: &ScenarioSummary| match s.why() {
            none if none.is_empty() && s.runs > 0 => {
                vec![format!("Firedrill has not found why the verdict is “{}”.", s.verdict.phrase())]
            }
            sentences => sentences,
        };
        grouped(failed.into_iter().map(|(index, s)| (index, s, why(s), s.identity_of_cause(self.campaign))))
    }

    /// Returns the trouble that no cause states, also that of the scenarios which passed.
    pub fn trouble(&self) -> Vec<Explanation<'a>> {
        let own = self.indexed().filter(|(_, s)| !s.is_control());
        grouped(own.flat_map(|(index, s)| {
            s.further_trouble().map(move |clue| (index, s, vec![clue.sentence()], None))
        }))
    }

    fn indexed(&self) -> impl Iterator<Item = (usize, &'a ScenarioSummary)> {
        self.campaign.scenarios.iter().map(|result| &result.summary).enumerate()
    }
}

/// Joins the explanations with one identity. Those without any are joined if they differ only in their numbers, which are times and the
/// numbers of members.
fn grouped<'a>(
    all: impl Iterator<Item = (usize, &'a ScenarioSummary, Vec<String>, Option<String>)>,
) -> Vec<Explanation<'a>> {
    let mut groups: Vec<(String, Explanation)> = Vec::new();
    for (index, summary, sentences, identity) in all.filter(|(_, _, sentences, _)| !sentences.is_empty()) {
        let identity =
            identity.unwrap_or_else(|| sentences.concat().replace(|c: char| c.is_ascii_digit(), ""));
        match groups.iter_mut().find(|(other, _)| *other == identity) {
            Some((_, group)) if group.index != index && !group.others.contains(&&*summary.name) => {
                group.others.push(&summary.name)
            }
            Some(_) => {}
            None => groups.push((identity, Explanation { index, summary, others: Vec::new(), sentences })),
        }
    }
    groups.into_iter().map(|(_, group)| group).collect()
}

impl Explanation<'_> {
    /// Returns the sentences, and names the other scenarios to which they apply.
    pub fn text(&self) -> String {
        const NAMED_MAX: usize = 8;
        let names =
            if self.others.len() > NAMED_MAX { some_scenarios(&self.others) } else { listed(&self.others) };
        let others = (!self.others.is_empty()).then(|| format!("The same happened in {names}."));
        self.sentences.iter().cloned().chain(others).collect::<Vec<_>>().join(" ")
    }
}
