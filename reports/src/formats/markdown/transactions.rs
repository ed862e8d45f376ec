//! Renders the results of the transactions as Markdown, with an example of each anomaly.

use super::escape::{block, text, with_code};
use crate::analysis::cover::advice::some_scenarios;
use crate::analysis::transactions::{self, example, words};
use crate::result::Campaign;
use crate::result::transactions::Example;

/// Returns the parts of the text, so that a comment can leave out those that do not fit.
pub(super) fn parts(campaign: &Campaign) -> Vec<String> {
    let all = transactions::of_campaign(campaign);
    let mut parts = Vec::new();
    for sum in &all {
        let place =
            if all.len() > 1 { format!(" in {}", some_scenarios(&sum.scenarios)) } else { String::new() };
        let mut facts = format!("### Transactions{}\n\n", text(&place));
        facts.extend(
            words::facts(sum).iter().map(|(label, it)| format!("- **{label}:** {}\n", with_code(it))),
        );
        parts.push(facts + "\n");
        for (prevention, anomalies) in words::preventions(campaign, sum) {
            let step = &prevention.change;
            let sentences = [step.change.clone(), prevention.way_to_measure(), step.cost.clone()];
            let sentences = sentences.into_iter().chain(step.rollout_in_words()).map(|it| with_code(&it));
            parts.push(format!("**{anomalies}:** {}\n\n", Vec::from_iter(sentences).join(" ")));
        }
        parts.extend(sum.anomalies.iter().map(example_with_statements));
    }
    parts
}

fn example_with_statements(one: &Example) -> String {
    let mut lines = example::lines(&one.anomaly, false);
    if !one.replay.is_empty() {
        lines.push(one.replay.clone());
    }
    let heading = format!("{} ({})", example::headline(&one.anomaly), one.origin());
    format!("{}\n\n{}\n", text(&heading), block("", &lines))
}
