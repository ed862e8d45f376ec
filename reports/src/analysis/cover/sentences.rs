//! Writes the text of the summary, apart from its table. The HTML and Markdown reports only lay it out.

use super::advice::some;
use super::listed;
use super::objectives::shortened;
use crate::analysis::account::confidence::confidence;
use crate::analysis::account::{Account, Explanation};
use crate::analysis::steady_state::Comparisons;
use crate::result::comparison::{Change, Comparison, MetricComparison, ScenarioComparison};
use crate::result::{Campaign, ScenarioSummary};
use crate::text::{count, plural};
use std::collections::BTreeSet;

/// A list with more items ends with their number, so that the summary fits on two pages.
const ITEMS_MAX: usize = 7;

/// The length at which an item of a list is cut.
const ITEM_LENGTH_MAX: usize = 320;

/// Caveats matter more than the number of pages. These limits only keep a report within the size of a comment.
const CAVEATS_MAX: usize = 40;
const CAVEAT_LENGTH_MAX: usize = 600;

/// Begins the name of a container image among the fingerprints of files.
const IMAGE: &str = "image ";

/// More explanations would not fit on two pages.
const TROUBLE_MAX: usize = 3;

/// Stands in the place of advice that was not asked for.
pub(crate) fn no_advice(campaign: &Campaign) -> &'static str {
    let has_failed = summaries(campaign).any(|s| s.cause.is_some());
    let has_model =
        summaries(campaign).any(|s| ["sentinel", "cluster", "memgraph"].contains(&s.system.as_str()));
    if !campaign.cover.candidates.is_empty() {
        "These changes fit what happened, but are untested. Add `--advise` to the command to measure them."
    } else if has_model {
        "No changes were measured. Add `--advise` to the command to find the three that help most."
    } else if has_failed {
        "Firedrill knows no setting that fits this cause. After a change of your own, run the same command again."
    } else {
        "No changes were measured. `firedrill sweep` measures the effect of other settings."
    }
}

/// Returns the trouble that is no finding, and a sentence about that which does not fit.
pub(crate) fn also_seen<'a>(account: &Account<'a>) -> (Vec<Explanation<'a>>, Option<String>) {
    let mut all = account.trouble();
    let more = all.split_off(all.len().min(TROUBLE_MAX)).len() as u64;
    (all, (more > 0).then(|| format!("The details have {} more.", count(more))))
}

pub(super) fn summaries(campaign: &Campaign) -> impl Iterator<Item = &ScenarioSummary> + Clone {
    campaign.scenarios.iter().map(|result| &result.summary)
}

pub(super) fn distinct<'a>(texts: impl Iterator<Item = &'a String>) -> Vec<String> {
    texts.filter(|text| !text.is_empty()).cloned().collect::<BTreeSet<_>>().into_iter().collect()
}

/// The software that ran. Real programs report their own release, which may differ from the scenario's.
pub(super) fn software(campaign: &Campaign) -> Vec<String> {
    let real = distinct(summaries(campaign).filter_map(|s| Some(&s.programs.as_ref()?.software)));
    let named = [real, campaign.cover.software.clone(), distinct(summaries(campaign).map(|s| &s.system))];
    named.into_iter().find(|names| !names.is_empty()).unwrap_or_default()
}

/// What was tested, when and how, as labels with their texts.
pub(crate) fn facts(campaign: &Campaign) -> Vec<(&'static str, String)> {
    let cover = &campaign.cover;
    let noun = campaign.noun();
    let some = |texts: &[String], most: usize| match texts.len() {
        kinds if kinds > most => format!("Differs between the {noun}s ({kinds} variants)"),
        _ => texts.join(" | "),
    };
    let date =
        if cover.date.is_empty() { "Not recorded".to_owned() } else { format!("{} (UTC)", cover.date) };
    let facts = [
        ("Date", date),
        ("Deployment", shortened(&listed(&cover.sources), ITEM_LENGTH_MAX)),
        ("Software", shortened(&listed(&software(campaign)), ITEM_LENGTH_MAX) + unknown_release(campaign)),
        ("Images", images(campaign).join(", ")),
        ("Topology", some(&cover.topology, 2)),
        ("Settings", some(&cover.settings, 1)),
        ("Variables", shortened(&cover.configuration.join(", "), CAVEAT_LENGTH_MAX)),
        ("Load", some(&cover.load, 2)),
        ("Method", method(campaign)),
        ("Fingerprints", programs(campaign)),
    ];
    facts
        .into_iter()
        .chain(super::subject::provenance(campaign))
        .filter(|(_, text)| !text.is_empty())
        .collect()
}

fn unknown_release(campaign: &Campaign) -> &'static str {
    let lacks = |software: &str| !software.is_empty() && !software.contains('.');
    match summaries(campaign).filter_map(|s| s.programs.as_ref()).any(|programs| lacks(&programs.software)) {
        true if images(campaign).is_empty() => {
            " (no release was recorded; version_command in the description can print it)"
        }
        _ => "",
    }
}

/// Returns a paragraph on how the runs were made, with a sentence for each kind of backend, and on how much confidence
/// they give.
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
    let engines =
        summaries(campaign).filter_map(|s| Some(&s.programs.as_ref()?.engine)).find(|it| !it.is_empty());
    sentences.extend(
        engines.map(|engine| format!("The containers ran on one machine, in real time, under {engine}.")),
    );
    sentences.extend(confidence(campaign));
    sentences.join(" ")
}

/// Each file that real programs loaded, with its fingerprint.
pub(crate) fn files(campaign: &Campaign) -> BTreeSet<(&String, &String)> {
    let all = summaries(campaign).filter_map(|s| s.programs.as_ref());
    all.flat_map(|programs| &programs.fingerprints.files).collect()
}

/// The name and the digest of each container image.
fn images(campaign: &Campaign) -> Vec<String> {
    let image =
        |(name, digest): (&String, &String)| Some(format!("{} ({digest})", name.strip_prefix(IMAGE)?));
    files(campaign).into_iter().filter_map(image).collect()
}

/// The fingerprints of the servers. The details also have those of tools and libraries.
fn programs(campaign: &Campaign) -> String {
    let mut files = files(campaign);
    files.retain(|(name, _)| !name.starts_with(IMAGE));
    let server = |(path, digest): &(&String, &String)| {
        Some(format!("{} {digest}", campaign.cover.servers.get(*path)?))
    };
    let named: Vec<String> = files.iter().filter_map(server).collect();
    listed(&named)
}

/// How the configuration files that real servers got differ from the user's.
pub(crate) fn changed_files(campaign: &Campaign) -> Vec<String> {
    distinct(summaries(campaign).filter_map(|s| s.programs.as_ref()).flat_map(|programs| &programs.changes))
}

/// The lists of exceptions, which stand directly below the findings.
pub(crate) fn exceptions(campaign: &Campaign) -> [(&'static str, Vec<String>); 3] {
    [
        ("Containers that behave differently after a fault", Comparisons::of(summaries(campaign)).warnings()),
        ("Accepted risks", Account::of(campaign).risks()),
        ("Drills that were left out or changed", campaign.cover.waived.clone()),
    ]
    .map(|(heading, items)| (heading, limited(items, CAVEATS_MAX, CAVEAT_LENGTH_MAX)))
}

/// The lists with which the summary ends, each under its heading.
pub(crate) fn caveats(campaign: &Campaign) -> [(&'static str, Vec<String>); 4] {
    let warnings = campaign.cover.warnings.clone();
    let comparisons = Comparisons::of(summaries(campaign));
    [
        ("Warnings about the configuration", warnings),
        ("Assumptions", assumptions(campaign)),
        ("Not tested", [comparisons.limits(), untested(campaign)].concat()),
        ("Other containers, before and after the fault", comparisons.listing()),
    ]
    .map(|(heading, items)| (heading, limited(items, CAVEATS_MAX, CAVEAT_LENGTH_MAX)))
}

/// The assumptions, including the changes that real servers' configuration files needed.
fn assumptions(campaign: &Campaign) -> Vec<String> {
    let changes = changed_files(campaign);
    let changed = (!changes.is_empty()).then(|| {
        let changes = plural(changes.len() as u64, "change");
        format!("The servers got your configuration files with {changes}, such as addresses and paths. The details list them.")
    });
    let programs = || summaries(campaign).filter_map(|s| s.programs.as_ref());
    let caveats: BTreeSet<_> = programs().flat_map(|programs| &programs.caveats).collect();
    let caveats = caveats
        .into_iter()
        .map(|(name, how)| format!("The runs met {name}, where the simulation differs from Linux. {how}"));
    let modes = distinct(programs().map(|programs| &programs.disk_mode).filter(|mode| !mode.is_empty()));
    let modes = modes.into_iter().map(|mode| match mode.as_str() {
        "strict" => "A power loss may take all that POSIX allows (disk mode strict).".to_owned(),
        _ => format!("A power loss takes what it would on {mode} with its default options."),
    });
    caveats
        .chain(changed)
        .chain(modes)
        .chain(campaign.cover.assumptions.iter().map(|it| without_hint(it)))
        .collect()
}

/// Removes the closing bracket that shows an engineer how to change an assumption. The terminal and `cover.json` have it.
fn without_hint(assumption: &str) -> String {
    let start = [" (`", " (the hint `", " (the setting `"].iter().filter_map(|it| assumption.rfind(it)).max();
    match start.filter(|at| assumption.ends_with(").") && assumption[*at..].matches(')').count() == 1) {
        Some(at) => format!("{}.", &assumption[..at]),
        None => assumption.to_owned(),
    }
}

/// Why results are inconclusive, and what the scenarios leave out.
fn untested(campaign: &Campaign) -> Vec<String> {
    let noun = campaign.noun();
    let reasons = distinct(summaries(campaign).flat_map(|s| &s.unproven));
    let unproven = reasons.iter().map(|reason| {
        let names: Vec<&String> =
            summaries(campaign).filter(|s| s.unproven.contains(reason)).map(|s| &s.name).collect();
        format!("Not proven by {}: {}.", some(&names, noun), reason.trim_end_matches('.'))
    });
    let unproven = limited(unproven.collect(), ITEMS_MAX, CAVEAT_LENGTH_MAX);
    let is_new = |part: &&String| !unproven.iter().any(|reason| reason.contains(&format!(" {part}")));
    let left_out = campaign.cover.left_out.iter().filter(is_new);
    let left_out: Vec<String> =
        left_out.map(|part| format!("Not simulated: {}.", part.trim_end_matches('.'))).collect();
    let failures = Vec::from_iter(Account::of(campaign).untested_failures());
    [unproven, left_out, failures, campaign.cover.untested.clone()].concat()
}

/// The changes since the baseline: what is worse, and then what is better.
pub(crate) fn changes(comparison: &Comparison) -> Vec<String> {
    let scenarios = || comparison.scenarios.iter();
    let flipped = |what: &str, runs: fn(&ScenarioComparison) -> usize| {
        let all = scenarios().filter(|s| runs(s) > 0);
        let all = Vec::from_iter(all.map(|s| format!("{} ({} of {})", s.name, runs(s), count(s.pairs))));
        (!all.is_empty()).then(|| as_many_as_fit(&format!("Runs that {what}: "), &all))
    };
    let failing = flipped("passed before and fail now", |s| s.newly_failing.len());
    let passing = flipped("failed before and pass now", |s| s.newly_passing.len());
    let moved = |applies: fn(&MetricComparison) -> bool, word: &'static str| {
        let all = scenarios().flat_map(|s| s.shown().map(move |metric| (s, metric)));
        all.filter(move |(_, metric)| applies(metric)).map(move |(s, metric)| {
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
    let worse = failing.into_iter().chain(moved(|m| m.verdict == Change::Regressed, "worse"));
    let mut all = Vec::from_iter(worse.chain(moved(MetricComparison::leans_to_worse, "probably worse")));
    let better = moved(|m| m.verdict == Change::Improved, "better").chain(passing);
    let mut better = better.chain(moved(MetricComparison::leans_to_better, "probably better"));
    // A long list of what is worse must not hide that something is better.
    better.next().into_iter().for_each(|first| all.insert(all.len().min(ITEMS_MAX - 2), first));
    all.extend(better.chain(moved(|m| m.verdict == Change::TradeOff, "a cost")));
    limited(if all.is_empty() { comparison.lines() } else { all }, ITEMS_MAX, ITEM_LENGTH_MAX)
}

/// Returns a sentence that names the first scenarios and counts the others, so that it need not be cut.
fn as_many_as_fit(start: &str, scenarios: &[String]) -> String {
    let mut sentence = start.to_owned() + &scenarios[0];
    let mut rest = &scenarios[1..];
    let end = |rest: &[String]| match rest.len() {
        0 => ".".to_owned(),
        more => format!(", and {more} more."),
    };
    while let [next, others @ ..] = rest
        && format!("{sentence}, {next}{}", end(others)).chars().count() <= ITEM_LENGTH_MAX
    {
        sentence = format!("{sentence}, {next}");
        rest = others;
    }
    sentence + &end(rest)
}

fn limited(mut items: Vec<String>, items_max: usize, length_max: usize) -> Vec<String> {
    if items.len() > items_max {
        let more = items.split_off(items_max - 1).len();
        items.push(format!(
            "{} did not fit here: see the details and cover.json.",
            plural(more as u64, "more item")
        ));
    }
    items.iter().map(|item| shortened(item, length_max)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::{ScenarioResult, Seed, Verdict};

    fn campaign(scenarios: &[(u64, u64, Verdict)]) -> Campaign {
        let result = |&(runs, inert, verdict): &(u64, u64, Verdict)| ScenarioResult {
            summary: ScenarioSummary { runs, inert, verdict, ..ScenarioSummary::default() },
            ..ScenarioResult::default()
        };
        Campaign { scenarios: scenarios.iter().map(result).collect(), ..Campaign::default() }
    }

    #[test]
    fn confidence_counts_only_conclusive_runs() {
        let summary = method(&campaign(&[(20, 0, Verdict::Inconclusive)]));
        assert!(!summary.contains('%'), "{summary}");
        let summary = method(&campaign(&[(20, 10, Verdict::Ok), (5, 0, Verdict::Inconclusive)]));
        for words in ["After 10 conclusive runs", "unknown for 1 scenario", "below 30"] {
            assert!(summary.contains(words), "{summary}");
        }
    }

    #[test]
    fn confidence_names_the_starts_that_runs_share() {
        for (starts, is_named) in [(0, false), (4, true), (20, false)] {
            let mut campaign = campaign(&[(20, 0, Verdict::Ok)]);
            campaign.scenarios[0].summary.programs.get_or_insert_default().starts = starts;
            assert_eq!(method(&campaign).contains(&format!("share {starts} starts")), is_named);
        }
    }

    #[test]
    fn no_failover_is_claimed_to_be_missing_where_none_could_be_seen() {
        let mut campaign = campaign(&[(1, 0, Verdict::Ok)]);
        campaign.scenarios[0].summary.failovers.max = Some(0);
        assert!(Account::of(&campaign).limits().concat().contains("No failover took place"));
        campaign.cover.without_roles.push(String::new());
        assert!(!Account::of(&campaign).limits().concat().contains("failover"));
    }

    #[test]
    fn each_scenario_that_fails_since_the_baseline_is_named_or_counted() {
        let said = |count: u64| {
            let one = |number| ScenarioComparison {
                name: format!("drill-{number}"),
                pairs: 3,
                newly_failing: vec![Seed(1)],
                ..ScenarioComparison::default()
            };
            changes(&Comparison { scenarios: (1..=count).map(one).collect(), ..Comparison::default() })
        };
        assert_eq!(said(2), ["Runs that passed before and fail now: drill-1 (1 of 3), drill-2 (1 of 3)."]);
        let many = said(30).concat();
        let named = many.matches("(1 of 3)").count();
        assert!(named > 10 && many.ends_with(&format!(", and {} more.", 30 - named)), "{many}");
    }

    #[test]
    fn an_assumption_loses_only_its_hint() {
        assert_eq!(without_hint("Assumed: 2 s (`x-firedrill: {a: TIME}` sets yours)."), "Assumed: 2 s.");
        let kept = "Assumed: one node (`a`) is slow (median).";
        assert_eq!(without_hint(kept), kept);
    }

    #[test]
    fn caveats_are_not_cut_to_fit_two_pages() {
        let mut campaign = campaign(&[]);
        campaign.cover.left_out = (0..20).map(|number| format!("part {number}")).collect();
        assert_eq!(caveats(&campaign)[2].1.last().expect("there are some"), "Not simulated: part 19.");
    }
}
