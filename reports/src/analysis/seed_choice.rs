//! Says how a campaign has chosen its seeds, and why each repeated drill has got more than one.

use crate::analysis::cover::listed;
use crate::result::Campaign;
use crate::result::seed_choice::{SeedReason, SeedSummary};
use std::collections::BTreeMap;

/// Returns the note on the choice, followed by a sentence with the drills of each reason. A campaign with fixed seeds has none.
pub(crate) fn in_words(campaign: &Campaign) -> Option<String> {
    let SeedSummary { note, repeated, .. } = SeedSummary::of(campaign)?;
    let mut by_reason = BTreeMap::<SeedReason, Vec<String>>::new();
    for (drill, further) in repeated {
        by_reason.entry(further.reason).or_default().push(drill);
    }
    let sentence =
        |(reason, drills): (_, Vec<String>)| format!(" Repeated {}: {}.", why(reason), listed(&drills));
    Some(note + &String::from_iter(by_reason.into_iter().map(sentence)))
}

fn why(reason: SeedReason) -> &'static str {
    match reason {
        SeedReason::Inconclusive => "after an inconclusive run",
        SeedReason::ShortRace => "for a short race",
        SeedReason::NearLimit => "for a result near a limit",
        SeedReason::Baseline => "for a difference from the baseline",
        SeedReason::Advice => "to measure advice",
        SeedReason::OtherPosition => "because another seed places the fault's targets differently",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::seed_choice::{FurtherSeeds, SeedChoice};
    use crate::result::{ScenarioResult, Seed};
    use crate::text::Style;
    use crate::{Report, html, human, json, markdown, screen};

    fn text_of(report: &dyn Report, campaign: &Campaign) -> String {
        let mut bytes = Vec::new();
        report.write(campaign, &mut bytes).unwrap();
        Vec::from_iter(String::from_utf8(bytes).unwrap().split_whitespace()).join(" ")
    }

    #[test]
    fn every_report_states_the_runs_and_the_reasons() {
        let mut campaign = Campaign::default();
        for (name, runs) in [("frozen", 1), ("short-cut", 3)] {
            let mut result = ScenarioResult::default();
            result.summary.name = name.to_owned();
            result.summary.runs = runs;
            campaign.scenarios.push(result);
        }
        assert!(!text_of(&json::Json, &campaign).contains("seed_choice"));

        let further = FurtherSeeds { reason: SeedReason::ShortRace, seeds: vec![Seed(2), Seed(3)] };
        let repeated = BTreeMap::from([("short-cut".to_owned(), further)]);
        campaign.cover.seed_choice = Some(SeedChoice { is_complete: true, repeated });
        campaign.cover.provenance = Some(Default::default());
        let words = in_words(&campaign).unwrap();
        assert!(words.starts_with("The verdicts are based on 4 runs."), "{words}");
        assert!(words.ends_with("--runs 3 runs all seeds. Repeated for a short race: short-cut."), "{words}");

        let screen = screen::Screen { style: Style::Plain, width: 100, next: None };
        let human = human::Human { style: Style::Plain };
        for report in [&screen as &dyn Report, &human, &markdown::Markdown] {
            assert!(text_of(report, &campaign).contains(&words));
        }
        assert!(html::pages(&campaign).into_iter().any(|(_, page)| page.contains(&words)));
        assert!(text_of(&json::Json, &campaign).contains(r#""reason": "short_race""#));
    }
}
