//! Explains why scenarios did not pass, and joins those that have the same cause, the same trouble or the same accepted risk.

use super::Account;
use crate::analysis::cover::listed;
use crate::result::cause::{Clue, ClueKind, NamedCause, Symptom};
use crate::result::{Campaign, ScenarioSummary, Seed, Verdict};
use crate::text::{capitalised, without_repetitions};

/// Scenarios that have the same cause or the same trouble.
pub(crate) struct Explanation<'a> {
    /// The first of them, whose run gives the evidence.
    pub index: usize,
    pub summary: &'a ScenarioSummary,
    pub others: Vec<&'a str>,
    pub sentences: Vec<String>,
    /// The cause that it states. Its drill can have further ones.
    pub cause: Option<NamedCause>,
    pub place: Place,
    /// Whether it is the cause of a failure, and not trouble that fails nothing.
    is_cause: bool,
}

/// Where the evidence of a cause is, seen from the run that the scenario's page in the viewer shows.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Place {
    /// The page opens there by itself.
    Decisive,
    Moment {
        ms: f64,
    },
    OtherRun,
}

/// One cause of one scenario.
struct Explained {
    sentences: Vec<String>,
    /// It is equal for equal causes.
    identity: Option<String>,
    cause: Option<NamedCause>,
    place: Place,
    /// Whether it was there before the first fault. It then comes first, because the other causes may follow from it.
    precedes_faults: bool,
}

impl Explained {
    fn unnamed(sentences: Vec<String>) -> Explained {
        Explained { sentences, identity: None, cause: None, place: Place::Decisive, precedes_faults: false }
    }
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

    /// Returns a text that is equal for the drills that have the same causes.
    pub(crate) fn identity_of_cause(&self, campaign: &Campaign) -> Option<String> {
        Some(format!("{} {}", self.software(campaign)?, self.cause.as_ref()?.identity()?))
    }

    /// Returns the software in which causes of one name are one weakness. The scenarios of a model have none unless they
    /// are drills, because each may have its own settings.
    fn software(&self, campaign: &Campaign) -> Option<&String> {
        let of_model = campaign.cover.are_drills.then_some(&self.system);
        self.programs.as_ref().map(|it| &it.software).or(of_model)
    }

    /// Returns the clue for a problem that the deployment had before the first fault.
    pub(crate) fn unhealthy_start(&self) -> Option<&Clue> {
        self.trouble.iter().find(|clue| clue.clue_kind() == ClueKind::UnhealthyStart)
    }

    /// Returns each of its causes. A problem from before the first fault is one of them, even if it has broken no expectation.
    fn explained_causes(&self, campaign: &Campaign) -> Vec<Explained> {
        let mut all = self.explained_failures(campaign);
        let Some((clue, software)) = self.unhealthy_start().zip(self.software(campaign)) else { return all };
        let named = NamedCause::of(Seed::default(), std::slice::from_ref(clue), Symptom::Redundancy);
        let identity = Some(format!("{software} {}", named.name));
        // Without a failure, that problem is the reason why the drill is inconclusive.
        if self.cause.is_none() {
            all.clear();
        }
        if all.iter().all(|cause| cause.identity != identity) {
            all.push(Explained {
                identity,
                cause: Some(named),
                precedes_faults: true,
                ..Explained::unnamed(vec![clue.sentence()])
            });
        }
        all
    }

    /// Returns the causes of its failures. A scenario that still fails leaves out those that are accepted.
    fn explained_failures(&self, campaign: &Campaign) -> Vec<Explained> {
        if let Some((cause, software)) = self.cause.as_ref().zip(self.software(campaign)) {
            let all = cause.all_named();
            let has_open_cause = !self.is_accepted() && all.iter().any(|it| !it.is_accepted);
            let shown = Vec::from_iter(all.iter().filter(|it| !(has_open_cause && it.is_accepted)));
            if !all.is_empty() {
                let explained = |it: &NamedCause| Explained {
                    sentences: [it]
                        .into_iter()
                        .chain(shown.iter().copied().filter(|other| restates(other, it)))
                        .flat_map(|own| cause.sentences_about(own, &all))
                        .collect(),
                    // A container that stops working is one weakness, whichever store has failed and whichever events show it.
                    identity: Some(match &it.clue {
                        Some(clue) if clue.clue_kind() == ClueKind::StoppedWork => {
                            format!("{} {}", clue.kind, firedrill_checkers::judge::service_of(&clue.member))
                        }
                        _ => format!("{software} {}", it.name),
                    }),
                    cause: Some(it.clone()),
                    place: match &it.clue {
                        Some(_) if all.len() > 1 && it.seed != cause.seed => Place::OtherRun,
                        Some(clue) if all.len() > 1 => Place::Moment { ms: clue.at_ms },
                        _ => Place::Decisive,
                    },
                    precedes_faults: it.clue.iter().any(|clue| clue.clue_kind().precedes_faults()),
                };
                let is_own = |it: &&NamedCause| !shown.iter().any(|other| restates(it, other));
                return shown.iter().copied().filter(is_own).map(explained).collect();
            }
        }
        let mut sentences = self.why();
        if sentences.is_empty() && self.runs > 0 {
            sentences
                .push(format!("Firedrill has not found why the verdict is “{}”.", self.verdict.phrase()));
        }
        let cause = self.cause.as_ref().and_then(|cause| cause.all_named().into_iter().next());
        vec![Explained { cause, ..Explained::unnamed(sentences) }]
    }

    /// Returns the trouble that its causes do not state already, in this run or in another.
    pub(crate) fn further_trouble(&self) -> impl Iterator<Item = &Clue> {
        self.trouble
            .iter()
            .filter(|clue| clue.clue_kind() != ClueKind::UnhealthyStart)
            .filter(|clue| self.cause.as_ref().is_none_or(|cause| !cause.states(clue) && !cause.names(clue)))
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

    /// Returns each cause of the scenarios that did not pass once, with the most harmful ones first. A drill with several
    /// causes belongs to each of them. One entry under `accept` covers one of these findings.
    pub fn causes(&self) -> Vec<Explanation<'a>> {
        let mut failed: Vec<_> = self.indexed().filter(|(_, s)| s.verdict != Verdict::Ok).collect();
        failed.sort_by_cached_key(|(index, s)| (s.is_accepted(), std::cmp::Reverse(self.row(*index).harm())));
        let mut cases = Vec::new();
        let mut identities = Vec::new();
        for (index, s) in failed {
            let causes = s.explained_causes(self.campaign);
            // The simplest failure explains a cause best: a partition, and not a partition while clocks drift.
            let faults = self.campaign.cover.faults.as_ref().and_then(|it| it.get(&s.name)).map(Vec::len);
            let simplicity = (s.is_accepted(), causes.len(), faults);
            for cause in causes {
                let identity = cause.identity.clone();
                let first = identities.iter().position(|other| identity.is_some() && *other == identity);
                let rank = (!cause.precedes_faults, first.unwrap_or(identities.len()), simplicity);
                identities.push(identity);
                cases.push((rank, (index, s, cause)));
            }
        }
        cases.sort_by_key(|(rank, _)| *rank);
        grouped(cases.into_iter().map(|(_, case)| case), true)
    }

    /// Returns the trouble that no cause states, also that of the scenarios which passed.
    pub fn trouble(&self) -> Vec<Explanation<'a>> {
        let own = self.indexed().filter(|(_, s)| !s.is_control());
        let all = own.flat_map(|(index, s)| {
            s.further_trouble().map(move |clue| (index, s, Explained::unnamed(vec![clue.sentence()])))
        });
        grouped(all, false)
    }

    fn indexed(&self) -> impl Iterator<Item = (usize, &'a ScenarioSummary)> {
        self.campaign.scenarios.iter().map(|result| &result.summary).enumerate()
    }
}

/// Joins the explanations with one identity. Those without any are joined if they differ only in their numbers, which are times and the
/// numbers of members.
fn grouped<'a>(
    all: impl Iterator<Item = (usize, &'a ScenarioSummary, Explained)>,
    is_cause: bool,
) -> Vec<Explanation<'a>> {
    let mut groups: Vec<(String, Explanation)> = Vec::new();
    for (index, summary, cause) in all.filter(|(.., cause)| !cause.sentences.is_empty()) {
        let Explained { sentences, identity, cause, place, .. } = cause;
        let identity =
            identity.unwrap_or_else(|| sentences.concat().replace(|c: char| c.is_ascii_digit(), ""));
        match groups.iter_mut().find(|(other, _)| *other == identity) {
            Some((_, group)) if group.index != index && !group.others.contains(&&*summary.name) => {
                group.others.push(&summary.name)
            }
            Some(_) => {}
            None => groups.push((
                identity,
                Explanation {
                    index,
                    summary,
                    others: Vec::new(),
                    sentences: without_repetitions(&sentences),
                    cause,
                    place,
                    is_cause,
                },
            )),
        }
    }
    groups.into_iter().map(|(_, group)| group).collect()
}

impl Explanation<'_> {
    /// Returns the sentences, and names the other scenarios to which they apply.
    pub fn text(&self) -> String {
        const NAMED_MAX: usize = 8;
        let names = if self.others.len() > NAMED_MAX {
            format!("{} others", self.others.len())
        } else {
            listed(&self.others)
        };
        // The other scenarios share the cause, but their harm can differ.
        let start = if self.is_cause { "The same cause occurred" } else { "The same happened" };
        let others = (!self.others.is_empty()).then(|| format!("{start} in {names}."));
        self.sentences.iter().cloned().chain(others).collect::<Vec<_>>().join(" ")
    }
}

/// Whether a cause says that the container has stopped working whose failing check is the other cause.
fn restates(cause: &NamedCause, other: &NamedCause) -> bool {
    cause.clue.as_ref().zip(other.clue.as_ref()).is_some_and(|(own, of_check)| {
        own.clue_kind() == ClueKind::StoppedWork
            && of_check.clue_kind() == ClueKind::CheckFailed
            && own.member == of_check.member
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::ScenarioResult;
    use crate::result::cause::Cause;

    /// Returns a failed drill with one clue of each of these kinds.
    fn drill(name: &str, kinds: &[(&str, Symptom)]) -> ScenarioResult {
        let clue = |(kind, symptom): &(&str, Symptom)| Clue {
            kind: (*kind).to_owned(),
            text: format!("{kind} in {name}"),
            explains: vec![*symptom],
            ..Clue::default()
        };
        let symptoms = Vec::from_iter(kinds.iter().map(|(_, symptom)| *symptom));
        let cause = Some(Cause::of(Seed(1), &Vec::from_iter(kinds.iter().map(clue)), &symptoms));
        let name = name.to_owned();
        let summary =
            ScenarioSummary { name, runs: 1, verdict: Verdict::Safety, cause, ..Default::default() };
        ScenarioResult { summary, ..ScenarioResult::default() }
    }

    #[test]
    fn each_cause_is_one_finding_and_a_drill_with_two_causes_belongs_to_both() {
        let scenarios = vec![
            drill("a", &[("stale-primary", Symptom::Loss), ("torn-file", Symptom::Redundancy)]),
            drill("b", &[("not-replicated", Symptom::Loss)]),
            drill("c", &[("stale-primary", Symptom::Loss), ("two-primaries", Symptom::SplitBrain)]),
        ];
        let mut campaign = Campaign { scenarios, ..Campaign::default() };
        campaign.cover.are_drills = true;
        assert_eq!(
            Vec::from_iter(Account::of(&campaign).causes().iter().map(Explanation::text)),
            ["not-replicated in b. The same cause occurred in c and a.", "torn-file in a."]
        );
    }

    #[test]
    fn a_container_whose_check_fails_for_good_is_one_finding() {
        let kinds = [("check-failed", Symptom::Application), ("stopped-work", Symptom::Damage)];
        let mut campaign = Campaign { scenarios: vec![drill("a", &kinds)], ..Campaign::default() };
        campaign.cover.are_drills = true;
        assert_eq!(
            Vec::from_iter(Account::of(&campaign).causes().iter().map(Explanation::text)),
            ["check-failed in a. stopped-work in a."]
        );
    }

    #[test]
    fn a_problem_from_before_the_first_fault_is_one_finding_and_comes_first() {
        let start = ("unhealthy-start", Symptom::Redundancy);
        let mut scenarios =
            vec![drill("a", &[("not-stored", Symptom::Loss)]), drill("b", &[start]), drill("c", &[])];
        let clues = scenarios[1].summary.cause.as_ref().unwrap().clues.clone();
        scenarios.iter_mut().for_each(|result| result.summary.trouble.clone_from(&clues));
        scenarios[2].summary.cause = None;
        scenarios[2].summary.verdict = Verdict::Inconclusive;
        let mut campaign = Campaign { scenarios, ..Campaign::default() };
        campaign.cover.are_drills = true;
        let account = Account::of(&campaign);
        assert_eq!(
            Vec::from_iter(account.causes().iter().map(Explanation::text)),
            ["unhealthy-start in b. The same cause occurred in c and a.", "not-stored in a."]
        );
        assert!(account.trouble().is_empty());
    }
}
