//! Builds the table of the whole service: the worst figures of each class of failure, each store and each check, today
//! and with the patch.

use super::advice::some_drills;
use super::objectives::{Measured, Row, has_no_data_to_keep, outage_in_words};
use super::{listed, seconds};
use crate::analysis::account::Account;
use crate::result::cover::{Figures, MeasuredAdvice};
use crate::result::{Campaign, Verdict};
use crate::text::{Mood, NOT_MEASURED, plural};
use firedrill_checkers::expect::AS_LONG_AS_THE_FAULT;
use firedrill_checkers::symptoms::tags;
use std::collections::{BTreeMap, BTreeSet};

const HEADINGS: [&str; 9] =
    ["", "RTO", "RPO", "today", "recovery", "data loss", "with the patch", "recovery", "data loss"];
/// Changes can be measured on copies of the files, although no patch of the originals makes them.
const HEADINGS_WITHOUT_PATCH: [&str; 9] = {
    let mut all = HEADINGS;
    all[PATCHED] = "with the changes";
    all
};
/// The columns from this one on need a patch.
pub(crate) const PATCHED: usize = 6;
/// A narrow table has this word for a figure that lasts as long as the fault.
pub(crate) const UNBOUNDED: &str = "unbounded";

/// A cell, in full and for a narrow table.
#[derive(Clone)]
pub(crate) struct Entry {
    pub words: String,
    pub short: String,
    pub mood: Mood,
    is_unbounded: bool,
}

impl Entry {
    fn new(words: &str, mood: Mood) -> Entry {
        let short = match words {
            NOT_MEASURED | "none given" | "not judged" => "–".to_owned(),
            "no loss" => "0 s".to_owned(),
            _ => words.replace("at least ", "> ").replace("under ", "< "),
        };
        Entry { words: words.to_owned(), short, mood, is_unbounded: false }
    }

    /// Stands for a figure that lasts as long as the fault.
    fn unbounded(is_missed: bool) -> Entry {
        let figure = Entry::figure(AS_LONG_AS_THE_FAULT, is_missed);
        Entry { short: UNBOUNDED.to_owned(), is_unbounded: true, ..figure }
    }

    fn plain(words: &str) -> Entry {
        Entry::new(words, Mood::Plain)
    }

    fn figure(words: &str, is_missed: bool) -> Entry {
        Entry::new(words, if is_missed { Mood::Bad } else { Mood::Plain })
    }
}

pub(crate) struct Classes {
    pub headings: &'static [&'static str],
    pub rows: Vec<Vec<Entry>>,
    /// The heading of the column [`PATCHED`] in a narrow table.
    pub short_heading: &'static str,
}

impl Classes {
    /// Returns `None` unless drills have run.
    pub fn of(campaign: &Campaign, account: &Account<'_>) -> Option<Classes> {
        let all =
            Vec::from_iter(account.rows().filter(|row| account.counts(row.summary) && row.summary.runs > 0));
        if !campaign.cover.are_drills || all.is_empty() {
            return None;
        }
        let mut classes = BTreeMap::<_, Vec<&Row<'_>>>::new();
        let mut stores = BTreeMap::<_, Vec<&Row<'_>>>::new();
        let mut checks = BTreeSet::new();
        for row in &all {
            classes.entry((row.topic.is_none(), row.topic, row.group())).or_default().push(row);
            for store in row.summary.tags.iter().filter_map(|tag| tag.strip_prefix(tags::STORE)) {
                let kind = if row.summary.has_tag(tags::CACHE) { "cache" } else { "store" };
                stores.entry(format!("{kind} {store}")).or_default().push(row);
            }
            checks.extend(row.summary.application.iter().flat_map(|it| it.outages_of_checks.keys()));
        }

        let advice = advice_with_patch(campaign);
        let patched = advice.and_then(MeasuredAdvice::with_patch);
        let groups = classes.into_iter().map(|((.., name), rows)| (name.to_lowercase(), rows)).chain(stores);
        let mut rows = Vec::from_iter(
            groups.map(|(label, own)| of_drills(&label, &own, patched.as_deref().unwrap_or_default())),
        );
        rows.extend(checks.into_iter().filter_map(|name| of_check(name, &all)));
        let new = Vec::from_iter(advice.iter().flat_map(|it| &it.new_results).filter(|it| !it.not_run));
        if patched.is_some() && !new.is_empty() {
            let mut row = vec![Entry::plain(""); PATCHED];
            row[0] = Entry::plain("new drills");
            row.push(result_with_patch(&new, 0));
            row.extend(figures_with_patch(&new));
            rows.push(row);
        }
        let headings = match advice {
            _ if patched.is_none() => &HEADINGS[..PATCHED],
            Some(advice) if advice.no_patch.is_some() => &HEADINGS_WITHOUT_PATCH[..],
            _ => &HEADINGS[..],
        };
        rows.iter_mut().for_each(|row| row.resize(headings.len(), Entry::plain("")));
        let short_heading =
            if advice.is_some_and(|it| it.no_patch.is_some()) { "changed" } else { "patched" };
        Some(Classes { headings, rows, short_heading })
    }

    /// Whether a narrow table has the word [`UNBOUNDED`].
    pub fn has_unbounded(&self) -> bool {
        self.rows.iter().flatten().any(|it| it.is_unbounded)
    }
}

/// The advice for a model has no patch, and its figures come from other seeds than those of the drills.
fn advice_with_patch(campaign: &Campaign) -> Option<&MeasuredAdvice> {
    campaign.cover.advice.as_ref().filter(|advice| advice.on_real_programs)
}

/// Returns the objective of the worst of some figures, and that figure.
fn worst<'a>(all: impl Iterator<Item = &'a Measured> + Clone) -> [Entry; 2] {
    let bounds = Vec::from_iter(all.clone().filter(|it| it.has_objective()).filter_map(|it| it.bound_ms));
    let rank = |it: &&Measured| {
        (it.fails(), it.is_open, it.lasts_with_fault, it.has_harm, it.ms.unwrap_or(0.0) as u64)
    };
    let Some(it) = all.filter(|it| it.value != NOT_MEASURED).max_by_key(rank) else {
        return [Entry::plain(""), Entry::plain(NOT_MEASURED)];
    };
    let objective = match &it.broken_default {
        Some(limit) => Entry::plain(&format!("default: {limit}")),
        None if it.has_objective() && bounds.iter().any(|ms| Some(*ms) != it.bound_ms) => {
            Entry { words: format!("{} for the worst", it.objective), ..Entry::plain(&it.objective) }
        }
        None => Entry::plain(&it.objective),
    };
    if it.lasts_with_fault && !it.is_open {
        return [objective, Entry::unbounded(it.fails())];
    }
    [objective, Entry::figure(&it.brief(), it.fails())]
}

fn fail(drills: usize) -> &'static str {
    if drills == 1 { "fails" } else { "fail" }
}

fn pass(drills: usize) -> String {
    format!("{drills} {}", if drills == 1 { "passes" } else { "pass" })
}

/// Counts the drills with the worst result.
fn result_today(rows: &[&Row<'_>]) -> Entry {
    let count = |mood, is_accepted| {
        rows.iter().filter(|row| row.mood == mood && row.summary.is_accepted() == is_accepted).count()
    };
    let all = rows.len();
    match [count(Mood::Bad, false), count(Mood::Unsure, false), count(Mood::Unsure, true)] {
        [0, 0, 0] => {
            Entry::new(&pass(all), if count(Mood::Good, false) == all { Mood::Good } else { Mood::Plain })
        }
        [0, 0, accepted] => Entry::new(&format!("{accepted} accepted"), Mood::Unsure),
        [0, open, _] => Entry::new(&format!("{open} unproven"), Mood::Unsure),
        [failed, open, _] => {
            let short = format!("{failed} of {all} {}", fail(failed));
            let words = if open > 0 { format!("{short}, {open} unproven") } else { short.clone() };
            Entry { words, ..Entry::new(&short, Mood::Bad) }
        }
    }
}

fn of_drills(label: &str, rows: &[&Row<'_>], patched: &[&Figures]) -> Vec<Entry> {
    let [rto, recovery] = worst(rows.iter().map(|row| &row.recovery));
    let [rpo, mut loss] = worst(rows.iter().map(|row| &row.loss));
    let counts_loss = loss.words != NOT_MEASURED;
    let is_unknown = |row: &&Row<'_>| row.loss.value == NOT_MEASURED && !has_no_data_to_keep(row.summary);
    if loss.words == "none" && rows.iter().any(is_unknown) {
        loss = Entry::new("unknown", Mood::Unsure);
    }
    let mut entries = vec![Entry::plain(label), rto, rpo, result_today(rows), recovery, loss];

    let again = |row: &&Row<'_>| patched.iter().copied().find(|it| it.name == row.summary.name);
    let repeated = Vec::from_iter(rows.iter().filter_map(again));
    let failed = || rows.iter().filter(|row| row.summary.verdict != Verdict::Ok);
    let untried = failed().filter(|row| again(row).is_none()).count();
    entries.push(result_with_patch(&repeated, untried));
    // The drills that pass anyway say nothing about a failure.
    let says_nothing = untried > 0 && untried == failed().count() && repeated.iter().all(|it| it.met);
    let [recovery, loss] = figures_with_patch(if says_nothing { &[] } else { &repeated });
    entries.extend([recovery, if counts_loss { loss } else { Entry::plain(NOT_MEASURED) }]);
    entries
}

/// A search with a budget repeats only some drills. `untried` counts the others that fail today.
fn result_with_patch(repeated: &[&Figures], untried: usize) -> Entry {
    let all = repeated.len();
    let failed = repeated.iter().filter(|it| !it.met).count();
    let rest = format!("{untried} untried");
    match (failed, untried) {
        (0, 0) if all == 0 => Entry::plain(NOT_MEASURED),
        (0, 0) => Entry::new(&pass(all), Mood::Good),
        (0, _) if all == 0 => Entry::new(&rest, Mood::Unsure),
        (0, _) => Entry { words: format!("{}, {rest}", pass(all)), ..Entry::new(&rest, Mood::Unsure) },
        _ => {
            let rest = if untried > 0 { format!(", {rest}") } else { String::new() };
            let words = format!("{failed} of {all} {}{rest}", fail(failed));
            Entry { words, ..Entry::new(&format!("{failed} {}", fail(failed)), Mood::Bad) }
        }
    }
}

/// Returns the worst recovery time and the worst loss of these drills.
pub(super) fn figures_with_patch(repeated: &[&Figures]) -> [Entry; 2] {
    let any = |has: fn(&Figures) -> bool| repeated.iter().any(|it| has(it));
    let misses_rto = any(|it| it.misses_rto);
    let outage = match repeated.iter().filter_map(|it| it.outage).reduce(|a, b| a.longer(b)) {
        Some(endless) if endless.censored => Entry::figure(&outage_in_words(endless), misses_rto),
        _ if any(|it| it.waits_for_heal && !it.loses_until_healed()) => Entry::unbounded(misses_rto),
        longest => Entry::figure(&longest.map_or(NOT_MEASURED.to_owned(), outage_in_words), misses_rto),
    };
    let misses_rpo = any(|it| it.misses_rpo);
    let loss = match repeated.iter().filter_map(|it| it.loss_ms).reduce(f64::max) {
        _ if any(|it| it.lost_everything) => Entry::figure("all data", misses_rpo),
        _ if any(Figures::loses_until_healed) => Entry::unbounded(misses_rpo),
        // A deployment that never recovers cannot be read.
        Some(0.0) if any(|it| it.loss_ms.is_none() && it.outage.is_some_and(|span| span.censored)) => {
            Entry::new("unknown", Mood::Unsure)
        }
        Some(0.0) => Entry::figure("none", misses_rpo),
        longest => Entry::figure(&longest.map_or(NOT_MEASURED.to_owned(), seconds), misses_rpo),
    };
    [outage, loss]
}

/// The objective of a check is that of the drill in which it was away longest.
fn of_check(name: &str, all: &[Row<'_>]) -> Option<Vec<Entry>> {
    let own = |row: &Row<'_>| row.summary.application.as_ref()?.outages_of_checks.get(name).copied();
    let is_missed = |row: &Row<'_>| {
        own(row)
            .zip(row.recovery.bound_ms)
            .is_some_and(|(it, bound)| it.counted.ms > bound || it.counted.censored || it.lasts_with_fault)
    };
    let row = all.iter().max_by_key(|row| (is_missed(row), own(row).map(|it| it.counted.ms as u64)))?;
    let outage = own(row)?;
    let value = if outage.lasts_with_fault && !outage.counted.censored {
        Entry::unbounded(is_missed(row))
    } else {
        Entry::figure(&outage_in_words(outage.counted), is_missed(row))
    };
    let result = match row.recovery.bound_ms {
        _ if is_missed(row) => Entry::new("missed", Mood::Bad),
        Some(_) => Entry::plain("met"),
        None => Entry::plain(""),
    };
    let [label, rto, rpo] = [&format!("check of {name}"), &row.recovery.objective, ""].map(Entry::plain);
    Some(vec![label, rto, rpo, result, value])
}

/// Says what becomes of the failed drills with the patch, and which drills fail only then.
pub(crate) fn outlook(campaign: &Campaign) -> Option<String> {
    let advice = advice_with_patch(campaign)?;
    let patched = advice.with_patch()?;
    let summaries = || campaign.scenarios.iter().map(|result| &result.summary);
    let failed = Vec::from_iter(summaries().filter(|s| s.verdict != Verdict::Ok && !s.is_accepted()));
    let result = |name: &str| patched.iter().find(|it| it.name == name).map(|it| it.met);
    let [passing, failing, untried] =
        [Some(true), Some(false), None].map(|met| failed.iter().filter(|s| result(&s.name) == met).count());
    let parts = [
        (passing, pass(passing)),
        (failing, format!("{failing} still {}", fail(failing))),
        (untried, format!("{untried} {} untried", if untried == 1 { "is" } else { "are" })),
    ];
    let parts = Vec::from_iter(parts.into_iter().filter(|(drills, _)| *drills > 0).map(|(_, words)| words));
    if parts.is_empty() {
        return None;
    }
    let drills = match failed.iter().any(|s| s.verdict == Verdict::Inconclusive) {
        true => plural(failed.len() as u64, "drill") + " that did not pass",
        false => plural(failed.len() as u64, "failed drill"),
    };
    let means = if advice.no_patch.is_some() { "recommended changes" } else { "patch" };
    let mut text = format!("With the {means}, of {drills}, {}.", listed(&parts));
    let subject = if advice.no_patch.is_some() { ["They make", "They"] } else { ["It makes", "It"] };
    let harmed = summaries().filter(|s| s.verdict == Verdict::Ok && result(&s.name) == Some(false));
    let new = advice.new_results.iter().filter(|it| !it.not_run && !it.met).map(|it| &it.name);
    let broken = Vec::from_iter(harmed.map(|s| &s.name).chain(new));
    if !broken.is_empty() {
        text += &format!(" {} {} fail.", subject[0], some_drills(&broken));
    }
    if patched.len() < campaign.scenarios.len() {
        text += &format!(" {} ran in {} of {} drills.", subject[1], patched.len(), campaign.scenarios.len());
    }
    Some(text)
}

#[test]
fn changes_without_a_patch_are_never_called_one() {
    use crate::result::cover::AdvisedChange;
    use crate::result::{ScenarioResult, ScenarioSummary};
    let words = |no_patch: Option<&str>| {
        let summary = ScenarioSummary { runs: 1, verdict: Verdict::TargetMissed, ..Default::default() };
        let mut campaign = Campaign::default();
        campaign.scenarios.push(ScenarioResult { summary, ..Default::default() });
        campaign.cover.are_drills = true;
        campaign.cover.advice = Some(MeasuredAdvice {
            steps: vec![AdvisedChange::default()],
            on_real_programs: true,
            no_patch: no_patch.map(str::to_owned),
            ..MeasuredAdvice::default()
        });
        let table = Classes::of(&campaign, &Account::of(&campaign)).unwrap();
        [table.headings[PATCHED].to_owned(), table.short_heading.to_owned(), outlook(&campaign).unwrap()]
    };
    assert!(words(None).iter().all(|text| text.contains("patch")));
    assert!(words(Some("a value has no source")).iter().all(|text| !text.contains("patch")));
}

#[test]
fn a_drill_that_never_recovers_leaves_the_loss_with_the_patch_unknown() {
    let sound = Figures { loss_ms: Some(0.0), ..Figures::default() };
    let outage = Some(firedrill_checkers::measure::Span { ms: 9e4, censored: true });
    let stuck = Figures { outage, ..Figures::default() };
    assert_eq!(figures_with_patch(&[&sound])[1].words, "none");
    assert_eq!(figures_with_patch(&[&sound, &stuck])[1].words, "unknown");
}
