//! Says what a campaign has tested and how, and what is needed to repeat it.

use super::listed;
use super::objectives::shortened;
use super::sentences::{distinct, software, summaries};
use crate::analysis::account::Account;
use crate::analysis::verdict::those_that_ran;
use crate::analysis::{data_size, seed_choice};
use crate::result::Campaign;
use crate::text::plural;

const LENGTH_MAX: usize = 600;
const INPUTS_MAX: usize = 12;

/// For some backends, the word of a title and the end of a sentence.
const METHODS: [(&[&str], &str, &str); 4] = [
    (&["kernel", "turmoil"], "model", "in a simulation of Firedrill's model, in which no real server ran"),
    (
        &["binary"],
        "simulation",
        "with the real programs, in a simulation of their machines, network, disks and clocks",
    ),
    (&["docker"], "Docker", "with the real containers, on Docker and in real time"),
    (&["tcp"], "real time", "with processes on one machine, in real time"),
];

fn methods(campaign: &Campaign) -> (Vec<&'static str>, Vec<&'static str>) {
    let used =
        METHODS.into_iter().filter(|it| summaries(campaign).any(|s| it.0.contains(&s.backend.as_str())));
    used.map(|(_, word, phrase)| (word, phrase)).unzip()
}

/// The software, or the application with its database. It is `None` if the scenarios test different software.
fn tested(campaign: &Campaign) -> Option<String> {
    let applications = distinct(summaries(campaign).filter_map(|s| Some(&s.application.as_ref()?.service)));
    let [software] = <[String; 1]>::try_from(software(campaign)).ok()?;
    Some(if applications.is_empty() {
        software
    } else {
        format!("the application {} with {software}", listed(&applications))
    })
}

pub(crate) fn title(campaign: &Campaign) -> String {
    let title = match (campaign.cover.title.as_str(), tested(campaign)) {
        ("", Some(tested)) => format!("Failover test of {tested}"),
        ("", None) => "Failover test".to_owned(),
        (title, _) => format!("Failover test: {title}"),
    };
    match methods(campaign).0[..] {
        [method] => format!("{title} ({method})"),
        _ => title,
    }
}

/// The sentences that say what ran, and how.
pub(crate) fn introduction(campaign: &Campaign) -> String {
    let ran = those_that_ran(campaign).len();
    let checks = &campaign.cover.checks;
    if ran == 0 {
        return String::new();
    }
    let first = format!(
        "Firedrill ran {} on {}",
        plural(ran as u64, campaign.noun()),
        tested(campaign).unwrap_or_else(|| "several systems".to_owned())
    );
    let how = methods(campaign).1.join(", and ");
    let all = [
        Some(if how.is_empty() { first + "." } else { format!("{first}, {how}.") }),
        (!checks.is_empty())
            .then(|| format!("It checked the application with {}.", shortened(&listed(checks), LENGTH_MAX))),
        data_size::sentences(Account::of(campaign).summaries()),
    ];
    Vec::from_iter(all.into_iter().flatten()).join(" ")
}

/// The version, the command, the seeds and the inputs, as labels with their texts.
pub(super) fn provenance(campaign: &Campaign) -> Vec<(&'static str, String)> {
    let Some(it) = &campaign.cover.provenance else { return Vec::new() };
    let noun = campaign.noun();
    let mut seeds = match &it.seeds[..] {
        [one] => format!("{} (the same in each {noun})", shortened(one, LENGTH_MAX)),
        several => format!("{}, depending on the {noun}", shortened(&several.join(" or "), LENGTH_MAX)),
    };
    let runs: u64 = summaries(campaign).map(|s| s.runs).sum();
    if runs != it.planned_runs {
        seeds += &format!(" were planned; runs.jsonl has the seeds of the {} here", plural(runs, "run"));
    }
    if let Some(choice) = seed_choice::in_words(campaign) {
        seeds += &format!(". {choice}");
    }
    // The files in folders come last, so that a long list loses mounted files and not the deployment's own.
    let all = it.inputs.iter().map(|(name, digest)| format!("{name} {digest}"));
    let (nested, mut inputs): (Vec<String>, Vec<String>) = all.partition(|it| it.contains('/'));
    inputs.extend(nested);
    let more = inputs.split_off(inputs.len().min(INPUTS_MAX)).len();
    inputs.extend((more > 0).then(|| format!("and {more} more in cover.json")));
    vec![
        ("Firedrill", it.version.clone()),
        ("Command", shortened(&it.command, LENGTH_MAX)),
        ("Seeds", seeds),
        ("Input digests", inputs.join(", ")),
    ]
}
