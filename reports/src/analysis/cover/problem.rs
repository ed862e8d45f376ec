//! Names the problem of a finding in a few words. The title says what is wrong with the deployment, and the title of a
//! drill says only which fault has shown that.

use crate::analysis::account::Explanation;
use crate::analysis::damage;
use crate::analysis::transactions::example;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::result::{Campaign, Judgement, Verdict};

pub(super) fn title(campaign: &Campaign, finding: &Explanation<'_>) -> String {
    if let Some((found, _)) = finding.example(campaign) {
        return format!(
            "Transactions show a forbidden anomaly: {}",
            uncapitalised(&example::title(&found.anomaly))
        );
    }
    let broken = finding.summary.expectations.iter().filter(|it| it.verdict == Judgement::Broken);
    let broken = Vec::from_iter(broken.map(|result| &result.expect));
    if !broken.is_empty() && broken.into_iter().all(damage::only_improvement_breaks) {
        return "The expected damage does not show".to_owned();
    }
    let (clue, symptom) = evidence(finding);
    let problem = match symptom {
        // Without a clue there may also have been too few.
        Some(Symptom::Failover) if clue.is_none() => {
            return "The number of failovers is not as expected".to_owned();
        }
        Some(symptom) => of_symptom(symptom),
        None if finding.summary.verdict == Verdict::Inconclusive => "The result is inconclusive",
        None => "An expectation is broken",
    };
    match clue {
        None if symptom.is_some() => format!("{problem}, for an unknown reason"),
        None => problem.to_owned(),
        Some(clue) if !clue.property.is_empty() => format!("A property fails: {}", clue.property),
        Some(clue) if clue.clue_kind() == ClueKind::StoppedWork => {
            format!("The container {} stops working for good", clue.member)
        }
        // A server profile defines further kinds, whose names are a few plain words.
        Some(clue) => clue
            .clue_kind()
            .title()
            .map_or_else(|| format!("{problem}: {}", clue.kind.replace('-', " ")), str::to_owned),
    }
}

fn uncapitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
}

/// Returns the observation on which a finding rests, and the symptom that it explains.
fn evidence(finding: &Explanation<'_>) -> (Option<Clue>, Option<Symptom>) {
    if let Some(named) = &finding.cause {
        return (named.clue.clone(), named.symptoms.first().copied());
    }
    let Some(cause) = &finding.summary.cause else { return (None, None) };
    let clue = cause.clues.first();
    let symptom = clue.and_then(|it| it.explains.first()).or(cause.symptoms.first());
    (clue.cloned(), symptom.copied())
}

fn of_symptom(symptom: Symptom) -> &'static str {
    match symptom {
        Symptom::Loss => "Acknowledged writes are lost",
        Symptom::Outage => "The outage lasts too long",
        Symptom::Redundancy => "The deployment does not fully recover",
        Symptom::Application => "The application fails its checks",
        Symptom::SplitBrain => "Two primaries accept writes",
        Symptom::Inconsistency => "Clients see inconsistent data",
        Symptom::Failover => "An unwanted failover takes place",
        Symptom::SideService => "A container does not return to its steady state",
        Symptom::Property => "A property fails",
        Symptom::Damage => "The fault leaves damage",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::account::Account;
    use crate::result::cause::Cause;
    use crate::result::{ScenarioResult, ScenarioSummary, Seed};

    /// Returns the titles for a drill with these symptoms, each with the kind that explains it.
    fn titles(all: &[(Symptom, Option<&str>)]) -> Vec<String> {
        let clue = |(symptom, kind): &(Symptom, Option<&str>)| {
            let kind = (*kind)?.to_owned();
            Some(Clue { text: kind.clone(), kind, explains: vec![*symptom], ..Clue::default() })
        };
        let symptoms = Vec::from_iter(all.iter().map(|(symptom, _)| *symptom));
        let cause = Some(Cause::of(Seed(1), &Vec::from_iter(all.iter().filter_map(clue)), &symptoms));
        let summary = ScenarioSummary { runs: 1, verdict: Verdict::Safety, cause, ..Default::default() };
        let mut campaign = Campaign::default();
        campaign.scenarios.push(ScenarioResult { summary, ..Default::default() });
        campaign.cover.are_drills = true;
        Account::of(&campaign).causes().iter().map(|finding| title(&campaign, finding)).collect()
    }

    #[test]
    fn each_cause_of_a_drill_gets_the_title_of_its_own_problem() {
        assert_eq!(
            titles(&[(Symptom::Loss, Some("not-stored")), (Symptom::Redundancy, Some("torn-file"))]),
            [
                "A restart loses writes that were not on disk",
                "The deployment does not fully recover: torn file"
            ]
        );
    }

    #[test]
    fn a_title_claims_no_cause_that_is_unknown() {
        assert_eq!(
            titles(&[(Symptom::Loss, None), (Symptom::Outage, Some("no-copy"))]),
            ["Acknowledged writes are lost, for an unknown reason", "No replica is left to take over"]
        );
    }
}
