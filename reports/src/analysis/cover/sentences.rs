//! Writes the text of the summary, apart from its table. The HTML and Markdown reports only lay it out.

use super::listed;
use super::objectives::{longest_outage, loss_in_words, outage_in_words, shortened};
use crate::analysis::headline::{expected_damage, rule_of_three};
use crate::result::comparison::{Change, Comparison, ScenarioComparison};
use crate::result::{Campaign, ScenarioSummary};
use crate::text::{count, percent, plural};
use std::collections::BTreeSet;

/// A list with more items ends with their number, so that the summary fits on two pages.
const ITEMS_MAX: usize = 7;

/// The length at which an item of a list is cut.
const ITEM_LENGTH_MAX: usize = 320;

/// Stands in the place of advice that was not asked for.
pub(crate) const NO_ADVICE: &str =
    "No changes were measured. Add `--advise` to the command to find the three that help most.";

fn summaries(campaign: &Campaign) -> impl Iterator<Item = &ScenarioSummary> + Clone {
    campaign.scenarios.iter().map(|result| &result.summary)
}

fn distinct<'a>(texts: impl Iterator<Item = &'a String>) -> Vec<String> {
    texts.filter(|text| !text.is_empty()).cloned().collect::<BTreeSet<_>>().into_iter().collect()
}

/// The software that ran. Real programs report their own release, which may differ from the scenario's.
fn software(campaign: &Campaign) -> Vec<String> {
    let real = distinct(summaries(campaign).filter_map(|s| Some(&s.programs.as_ref()?.software)));
    let named = [real, campaign.cover.software.clone(), distinct(summaries(campaign).map(|s| &s.system))];
    named.into_iter().find(|names| !names.is_empty()).unwrap_or_default()
}

/// The report's title.
pub(crate) fn title(campaign: &Campaign) -> String {
    match (campaign.cover.title.as_str(), software(campaign).as_slice()) {
        ("", [one]) => format!("Failover test of {one}"),
        ("", _) => "Failover test".to_owned(),
        (title, _) => format!("Failover test: {title}"),
    }
}

/// The sentences below the verdict.
pub(crate) fn findings(campaign: &Campaign) -> Vec<String> {
    let outages =
        campaign.scenarios.iter().filter_map(|result| Some((longest_outage(result)?, &result.summary.name)));
    let outage = outages.max_by(|(a, _), (b, _)| a.ms.total_cmp(&b.ms));
    let outage = outage.map(|(span, name)| {
        format!("The longest outage lasted {}, in the scenario {name}.", outage_in_words(span))
    });
    let span = |s: &ScenarioSummary| match s.rpo.runs_with_nothing_left {
        0 => s.rpo.span_ms_max.unwrap_or(0.0),
        _ => f64::INFINITY,
    };
    let losses = summaries(campaign).filter(|s| s.rpo.runs_with_loss > 0);
    let is_known = |s: &ScenarioSummary| s.rpo.writes_max.is_some() && s.rpo.runs_unknown == 0;
    let loss = match losses.max_by(|a, b| span(a).total_cmp(&span(b))) {
        Some(s) => {
            Some(format!("The largest data loss was {}, in the scenario {}.", loss_in_words(s), s.name))
        }
        None if campaign.scenarios.is_empty() => None,
        None if summaries(campaign).all(is_known) => Some("No acknowledged write was lost.".to_owned()),
        None => Some("Data loss could not be measured in every run.".to_owned()),
    };
    let expected =
        expected_damage(&summaries(campaign).collect::<Vec<_>>()).filter(|_| campaign.scenarios.len() > 1);
    let expected = expected.map(|damage| format!("As expected, {damage}."));
    let partial =
        campaign.partial.then(|| "The test was stopped early, so these results are incomplete.".to_owned());
    [outage, loss, expected, partial].into_iter().flatten().collect()
}

/// What was tested, when and how, as labels with their texts.
pub(crate) fn facts(campaign: &Campaign) -> Vec<(&'static str, String)> {
    let cover = &campaign.cover;
    let some = |texts: &[String], most: usize| match texts.len() {
        kinds if kinds > most => format!("Differs between the scenarios ({kinds} variants)"),
        _ => texts.join(" | "),
    };
    let date =
        if cover.date.is_empty() { "Not recorded".to_owned() } else { format!("{} (UTC)", cover.date) };
    let facts = [
        ("Date", date),
        ("Deployment", shortened(&listed(&cover.sources), ITEM_LENGTH_MAX)),
        ("Software", shortened(&listed(&software(campaign)), ITEM_LENGTH_MAX)),
        ("Topology", some(&cover.topology, 2)),
        ("Settings", some(&cover.settings, 1)),
        ("Load", some(&cover.load, 2)),
        ("Method", method(campaign)),
        ("Fingerprints", programs(campaign)),
    ];
    facts.into_iter().filter(|(_, text)| !text.is_empty()).collect()
}

fn method(campaign: &Campaign) -> String {
    let ran_on = |backends: &[&str]| summaries(campaign).any(|s| backends.contains(&s.backend.as_str()));
    let mut sentences = Vec::new();
    if ran_on(&["kernel", "turmoil"]) {
        sentences.push("Simulation with Firedrill's model of the software; no real server ran.".to_owned());
        sentences.extend(campaign.cover.accuracy.iter().cloned());
    }
    if ran_on(&["binary"]) {
        sentences.push(
            "The real, unmodified programs ran on a simulated network, with simulated disks and clocks."
                .to_owned(),
        );
    }
    if ran_on(&["tcp"]) {
        sentences.push("Real processes ran on one machine, in real time.".to_owned());
    }
    let runs = summaries(campaign).map(|s| s.runs);
    if let Some(fewest @ 1..) = runs.clone().min() {
        let scenarios = plural(campaign.scenarios.len() as u64, "scenario");
        sentences.push(format!("The results rest on {} of {scenarios}.", plural(runs.sum(), "run")));
        sentences.push(match rule_of_three(fewest) {
            1.0 => {
                format!("With only {} of a scenario, a worse outcome may well exist.", plural(fewest, "run"))
            }
            chance => format!(
                "After {} runs of a scenario, the chance of a worse outcome is below {} (95 % confidence).",
                count(fewest),
                percent(chance)
            ),
        });
    }
    sentences.join(" ")
}

/// The real programs with their fingerprints. Their libraries are only counted.
fn programs(campaign: &Campaign) -> String {
    let all = summaries(campaign).filter_map(|s| s.programs.as_ref());
    let files: BTreeSet<(&String, &String)> = all.flat_map(|programs| &programs.fingerprints.files).collect();
    let (libraries, programs): (Vec<_>, Vec<_>) =
        files.into_iter().partition(|(path, _)| path.contains(".so"));
    let named: Vec<String> =
        programs.iter().take(3).map(|(path, digest)| format!("{path}: {digest}")).collect();
    match libraries.len() + programs.len() - named.len() {
        0 => listed(&named),
        others => format!(
            "{}.{} The details list {}.",
            named.join(", "),
            if named.concat().contains("/redis-check-rdb:") {
                " Debian's redis-server is a link to that file."
            } else {
                ""
            },
            plural(others as u64, "more file")
        ),
    }
}

/// The assumptions, including the changes that real servers' configuration files needed.
pub(crate) fn assumptions(campaign: &Campaign) -> Vec<String> {
    let changes = distinct(summaries(campaign).filter_map(|s| s.programs.as_ref()).flat_map(|p| &p.changes));
    let changed = (!changes.is_empty()).then(|| {
        let changes = plural(changes.len() as u64, "change");
        format!("The servers got your configuration files with {changes}, such as addresses and paths. The details list them.")
    });
    limited(changed.into_iter().chain(campaign.cover.assumptions.iter().cloned()).collect())
}

/// Why results are inconclusive, and what the scenarios leave out.
pub(crate) fn untested(campaign: &Campaign) -> Vec<String> {
    let reasons = distinct(summaries(campaign).flat_map(|s| &s.unproven));
    let unproven = reasons.iter().map(|reason| {
        let names: Vec<&String> =
            summaries(campaign).filter(|s| s.unproven.contains(reason)).map(|s| &s.name).collect();
        let subject = if names.len() > 2 { plural(names.len() as u64, "scenario") } else { listed(&names) };
        format!("Not proven by {subject}: {}.", reason.trim_end_matches('.'))
    });
    limited(unproven.chain(campaign.cover.untested.iter().cloned()).collect())
}

/// The changes since the baseline: new failures first, then the figures that moved by more than noise.
pub(crate) fn changes(comparison: &Comparison) -> Vec<String> {
    let seeds = |s: &ScenarioComparison, seeds: usize, what: &str| {
        (seeds > 0).then(|| format!("{}: {seeds} of {} {what}.", s.name, plural(s.pairs, "run")))
    };
    let scenarios = || comparison.scenarios.iter();
    let failing = scenarios().filter_map(|s| seeds(s, s.newly_failing.len(), "passed before and fail now"));
    let passing = scenarios().filter_map(|s| seeds(s, s.newly_passing.len(), "failed before and pass now"));
    let moved = |change: Change, word: &'static str| {
        let all = scenarios().flat_map(|s| s.metrics.iter().map(move |metric| (s, metric)));
        all.filter(move |(_, metric)| metric.verdict == change).map(move |(s, metric)| {
            let (before, now) = metric.changed_p50.unwrap_or((metric.baseline_p50, metric.now_p50));
            format!(
                "{}: {} went from {} to {} ({word}).",
                s.name,
                metric.label(),
                metric.show(before),
                metric.show(now)
            )
        })
    };
    let figures = moved(Change::Regressed, "worse").chain(moved(Change::Improved, "better"));
    let all: Vec<String> =
        failing.chain(figures).chain(passing).chain(moved(Change::TradeOff, "a cost")).collect();
    limited(if all.is_empty() { comparison.lines() } else { all })
}

fn limited(mut items: Vec<String>) -> Vec<String> {
    if items.len() > ITEMS_MAX {
        let more = items.split_off(ITEMS_MAX - 1).len();
        items.push(format!(
            "{} did not fit here: see the details and cover.json.",
            plural(more as u64, "more item")
        ));
    }
    items.iter().map(|item| shortened(item, ITEM_LENGTH_MAX)).collect()
}
