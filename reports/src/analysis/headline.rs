//! Answers a reader's first four questions: whether the scenarios passed, how long clients could not write,
//! what was lost, and how certain the results are. The HTML page, the pull-request comment and the terminal
//! output use the same wording.

pub use crate::text::Mood;

use super::account::Account;
use super::clients::{answered_before, answered_earlier, hung, largest, up_to, up_to_largest, waited};
use super::cover::objectives::{Row, shown_gap};
use super::damage;
use crate::result::comparison::Change;
use crate::result::{
    Campaign, Figure, PhaseSummary, RpoSummary, RtoSummary, ScenarioResult, ScenarioSummary, Verdict,
};
use crate::text::{
    applied_twice, bytes, capitalised, count, ms, ms_or, percent, percentile, percentile_label, plural,
};
use firedrill_checkers::expect::Verdict as Judgement;
use firedrill_checkers::measure::Span;
use std::cmp::Ordering;

/// One question with its answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The question.
    pub question: &'static str,
    /// The answer in a few words.
    pub short: String,
    /// What stands behind it, one sentence per line.
    pub lines: Vec<String>,
    /// How the answer reads: decides colour and sign.
    pub mood: Mood,
}

/// How a verdict reads.
pub fn mood(verdict: Verdict) -> Mood {
    match verdict {
        Verdict::Ok => Mood::Good,
        Verdict::Inconclusive => Mood::Unsure,
        Verdict::Regressed
        | Verdict::TargetMissed
        | Verdict::Stuck
        | Verdict::Safety
        | Verdict::CanaryMissed
        | Verdict::Nondeterministic => Mood::Bad,
    }
}

impl ScenarioSummary {
    /// Whether clients were served at the end of every run, although the deployment was not always whole.
    pub(crate) fn only_lacks_redundancy(&self) -> bool {
        let is_unhealthy = self.whole.as_ref().is_some_and(|whole| whole.runs_not_whole > 0);
        self.verdict == Verdict::Stuck && self.stuck == 0 && is_unhealthy && !self.only_lacks_application()
    }

    /// Whether the database was back at the end of every run, and the user's application was not.
    fn only_lacks_application(&self) -> bool {
        let is_down = self.application.as_ref().and_then(|it| it.recovery).is_some_and(|it| it.censored);
        self.verdict == Verdict::Stuck && self.stuck == 0 && is_down
    }

    pub(crate) fn phrase(&self) -> &'static str {
        match () {
            () if self.is_accepted() => "accepted",
            () if self.only_lacks_application() => "no recovery of the application",
            () if self.only_lacks_redundancy() => "not whole again",
            () => self.verdict.phrase(),
        }
    }

    /// Its verdict in words, and their colour.
    pub(crate) fn outcome(&self) -> (String, Mood) {
        match self.expected_damage() {
            Some(damage) => (damage::as_expected(damage), Mood::Plain),
            None if self.is_accepted() => (self.phrase().to_owned(), Mood::Unsure),
            None => (self.phrase().to_owned(), mood(self.verdict)),
        }
    }

    /// The same for a column of a table.
    pub(crate) fn short_outcome(&self) -> (String, Mood) {
        match self.expected_damage() {
            Some(damage) => (format!("as expected: shows {damage}"), Mood::Plain),
            None => self.outcome(),
        }
    }
}

/// What was asked for and what became of it, of a scenario that states how much may be lost.
pub fn asked_for(s: &ScenarioSummary) -> Option<String> {
    let asked = s.loss_target?;
    let lost = s.rpo.bytes_max?;
    let word = |kept| if kept { "met" } else { "missed" };
    let mut out = match s.recovery().target {
        Some(target) => {
            format!("Asked for: recovery in {} ({})", ms(target), word(!over_target(s.recovery())))
        }
        None => "Asked for: recovery in no given time".to_owned(),
    };
    out.push_str(&format!(
        ", at most {} lost ({}: up to {} in a run)",
        bytes(asked),
        word(keeps_loss_target(s)),
        bytes(lost)
    ));
    Some(out)
}

/// Whether no run lost more than the scenario's target. Lost probe writes miss a target of nothing too.
pub(crate) fn keeps_loss_target(s: &ScenarioSummary) -> bool {
    s.rpo.bytes_max <= s.loss_target && (s.loss_target != Some(0) || s.rpo.runs_with_probe_loss_only == 0)
}

/// Leaves out the scenarios that a stopped campaign did not reach.
pub(crate) fn those_that_ran(campaign: &Campaign) -> Vec<&ScenarioSummary> {
    campaign.scenarios.iter().map(|s| &s.summary).filter(|s| s.runs > 0 || !campaign.partial).collect()
}

/// Returns the words that follow a verdict if all drills ran on a model, which the reader could take for the deployment itself.
pub(crate) fn about_model(campaign: &Campaign) -> &'static str {
    let ran = those_that_ran(campaign);
    let is_on_model = |s: &&ScenarioSummary| ["kernel", "turmoil"].contains(&s.backend.as_str());
    if campaign.cover.are_drills && !ran.is_empty() && ran.iter().all(is_on_model) {
        " (on a model; try --real)"
    } else {
        ""
    }
}

/// The four answers.
pub fn answers(campaign: &Campaign) -> [Answer; 4] {
    let scenarios = those_that_ran(campaign);
    let account = Account::of(campaign);
    let counted: Vec<&ScenarioSummary> = account.summaries().collect();
    let mut all = [held(campaign, &scenarios), outage(&account, &counted), lost(&counted), sure(&scenarios)];
    // A limit that Firedrill chose is no reason for a green answer.
    let is_unjudged =
        |row: Row<'_>| row.mood == Mood::Plain && (row.recovery.is_default || row.loss.is_default);
    for (answer, is_plain) in all
        .iter_mut()
        .zip([account.rows().any(is_unjudged), account.rows().any(|row| row.recovery.is_default)])
    {
        if is_plain && answer.mood == Mood::Good {
            answer.mood = Mood::Plain;
        }
    }
    all
}

/// Number of scenarios per verdict, worst first, leaving out what did not occur and the failures that are accepted.
pub fn tally(scenarios: &[&ScenarioSummary]) -> Vec<(Verdict, u64)> {
    let of = |verdict| {
        (verdict, scenarios.iter().filter(|s| s.verdict == verdict && !s.is_accepted()).count() as u64)
    };
    Verdict::BY_WEIGHT.iter().rev().map(|verdict| of(*verdict)).filter(|(_, n)| *n > 0).collect()
}

/// `2 scenarios show a loss`, if some scenarios passed with damage that they require.
pub(crate) fn expected_damage(scenarios: &[&ScenarioSummary]) -> Option<String> {
    let all: Vec<&str> = scenarios.iter().filter_map(|s| s.expected_damage()).collect();
    let first = all.first()?;
    let damage = if all.iter().all(|damage| damage == first) { first } else { "a loss or other damage" };
    let show = if all.len() == 1 { "shows" } else { "show" };
    Some(format!("{} {show} {damage}", plural(all.len() as u64, "scenario")))
}

fn held(campaign: &Campaign, scenarios: &[&ScenarioSummary]) -> Answer {
    let total = scenarios.len() as u64;
    let ok = scenarios.iter().filter(|s| s.verdict == Verdict::Ok).count() as u64;
    let verdict =
        scenarios.iter().filter(|s| !s.is_accepted()).fold(Verdict::Ok, |worst, s| worst.worst(s.verdict));
    let is_unsure = campaign.comparison.as_ref().is_some_and(|comparison| comparison.is_unsure());
    let compared = campaign.comparison.as_ref().map(|comparison| comparison.verdict);
    let regressed = compared == Some(Change::Regressed);
    let unpaired = compared == Some(Change::Unpaired);
    let only_measured = scenarios.iter().all(|s| s.only_measured());
    let expected = expected_damage(scenarios);
    let all_damage = scenarios.iter().all(|s| s.expected_damage().is_some());
    let accepted = scenarios.iter().filter(|s| s.is_accepted()).count() as u64;
    let short = match (total, mood(verdict)) {
        (0, _) => "Nothing was run".to_owned(),
        (_, Mood::Good) if accepted > 0 && regressed => "No: worse than the baseline".to_owned(),
        (_, Mood::Good) if campaign.partial && !regressed => {
            "Not known: it has not run to its end".to_owned()
        }
        _ if campaign.has_further_failure() => "No: a seed failed that ran for the comparison".to_owned(),
        (_, Mood::Good) if is_unsure => "Unsure: it may be worse than the baseline".to_owned(),
        (_, Mood::Good) if accepted > 0 => {
            format!(
                "Only with {}: {} of {} passed",
                plural(accepted, "accepted risk"),
                count(ok),
                plural(total, "scenario")
            )
        }
        (_, Mood::Good) if only_measured => "Nothing had to hold".to_owned(),
        (_, Mood::Good) if regressed => "All passed, but worse than the baseline".to_owned(),
        (_, Mood::Good) if unpaired => "All passed, but too little was compared with the baseline".to_owned(),
        (1, Mood::Good) if all_damage => capitalised(&scenarios[0].outcome().0),
        (_, Mood::Good) if all_damage => format!("As expected: {}", expected.as_deref().unwrap_or_default()),
        (1, Mood::Good) => "Yes".to_owned(),
        (1, Mood::Unsure) => "Inconclusive".to_owned(),
        (1, Mood::Bad | Mood::Plain) => "No".to_owned(),
        (_, Mood::Good) => format!("Yes: {} of {} passed", count(ok), plural(total, "scenario")),
        (_, Mood::Unsure) => format!("Inconclusive: {} of {} passed", count(ok), plural(total, "scenario")),
        (_, Mood::Bad | Mood::Plain) if ok == 0 => {
            format!("No: none of {} passed", plural(total, "scenario"))
        }
        (_, Mood::Bad | Mood::Plain) => {
            format!("No: only {} of {} passed", count(ok), plural(total, "scenario"))
        }
    };
    let mut lines: Vec<String> = tally(scenarios)
        .into_iter()
        .filter(|(verdict, _)| *verdict != Verdict::Ok)
        .map(|(verdict, n)| format!("{} {}: {}", count(n), verdict.phrase(), names(scenarios, verdict)))
        .collect();
    lines.extend(expected.iter().filter(|_| !all_damage).map(|damage| format!("As expected, {damage}.")));
    if let Some(comparison) = &campaign.comparison {
        lines.push(format!("Against the baseline: {}.", comparison.phrase()));
    }
    if campaign.partial {
        lines.push("Stopped before its end: this is what was done until then.".to_owned());
        let unreached = campaign.scenarios.len() as u64 - total;
        lines.extend(
            (unreached > 0).then(|| format!("{} did not run.", plural(unreached, "further scenario"))),
        );
    }
    let mood = match verdict {
        _ if total == 0 => Mood::Unsure,
        Verdict::Ok if regressed || campaign.has_further_failure() => Mood::Bad,
        Verdict::Ok if only_measured => Mood::Unsure,
        Verdict::Ok if campaign.partial || unpaired || is_unsure => Mood::Unsure,
        Verdict::Ok if expected.is_some() || accepted > 0 => Mood::Plain,
        verdict => mood(verdict),
    };
    Answer { question: "Did it pass?", short: short + about_model(campaign), lines, mood }
}

fn names(scenarios: &[&ScenarioSummary], verdict: Verdict) -> String {
    let all: Vec<&str> = scenarios
        .iter()
        .filter(|s| s.verdict == verdict && !s.is_accepted())
        .map(|s| s.name.as_str())
        .collect();
    let shown = all.iter().take(3).copied().collect::<Vec<_>>().join(", ");
    if all.len() > 3 { format!("{shown} and {} more", all.len() - 3) } else { shown }
}

// --------------------------------------------------------------------------------------------------------- outage

/// Missed expectations that the answer names.
const OUTAGES_NAMED_MAX: usize = 3;

fn outage(account: &Account<'_>, scenarios: &[&ScenarioSummary]) -> Answer {
    let question = "How long was the outage?";
    let hung = all_clients_hung(scenarios);
    let with_hung = |short: String| match &hung {
        Some((wait, _)) => format!("{short}; all clients waited {wait}"),
        None => short,
    };
    let Some(worst) = slowest(scenarios) else {
        let (short, mut lines, mood) = match longest_gap(account) {
            Some((short, line)) => (with_hung(short), vec![line], Mood::Plain),
            None => ("Not measured".to_owned(), vec![], Mood::Unsure),
        };
        lines.extend(hung.map(|(_, line)| line));
        return Answer { question, short, lines, mood };
    };
    let rto = worst.recovery();
    let mut lines = vec![format!(
        "From the fault to a write that survives: {} of {}, the slowest scenario; its median is {}.",
        percentile_label(99, rto.samples),
        worst.name,
        percentile(rto, "p50")
    )];
    let no_answer = answered_earlier(worst).and_then(|_| longest_no_answer(scenarios));
    // Named, as it need not be the slowest scenario.
    lines.extend(no_answer.filter(|(s, _)| !std::ptr::eq(*s, worst)).map(|(s, longest)| {
        format!("Clients were without an answer for {} in {}.", up_to_largest(longest), s.name)
    }));
    lines.extend(answers_that_did_not_last(scenarios));
    lines.extend(hung.iter().map(|(_, line)| line.clone()));
    if let Some((name, phase)) = longest_phase(worst)
        && let Some(share) = phase.share
    {
        lines.push(format!("Most of it in {name}: {} of that scenario's recovery time.", percent(share)));
    }
    let over = scenarios.iter().filter(|s| over_target(s.recovery())).count() as u64;
    let targets =
        scenarios.iter().filter(|s| s.recovery().target.is_some() && s.recovery().samples > 0).count() as u64;
    lines.push(against_targets(targets, over));
    let missed = missed_outages(scenarios);
    lines.extend(missed.iter().map(|(expect, name)| format!("`{expect}` is missed in {name}.")));
    let censored: u64 = scenarios.iter().map(|s| s.recovery().censored).sum();
    if censored > 0 {
        lines.push(format!(
            "{} never recovered; they count as longer than any other.",
            plural(censored, "run")
        ));
    }
    let mood = if over > 0 || !missed.is_empty() {
        Mood::Bad
    } else if targets > 0 && censored == 0 {
        Mood::Good
    } else {
        Mood::Plain
    };
    Answer { question, short: with_hung(slowest_in_words(worst, no_answer)), lines, mood }
}

/// The slowest recovery, and the longest time without an answer, which may be another scenario's.
fn slowest_in_words(worst: &ScenarioSummary, no_answer: Option<(&ScenarioSummary, &Figure)>) -> String {
    let rto = worst.recovery();
    let recovery = up_to(&ms_or(rto.p99), rto.p99.is_some() && rto.is_lower_bound("p99"));
    outage_and_recovery(&recovery, no_answer.map(|(_, longest)| longest))
}

/// The outage is what clients saw, so a longer recovery only follows it.
fn outage_and_recovery(recovery: &str, no_answer: Option<&Figure>) -> String {
    match no_answer {
        Some(longest) => {
            format!("{} without an answer; recovery took {recovery}", capitalised(&up_to_largest(longest)))
        }
        None => capitalised(recovery),
    }
}

/// The scenario whose clients were without an answer for longest, but for clients that hang, which are told apart.
fn longest_no_answer<'a>(scenarios: &[&'a ScenarioSummary]) -> Option<(&'a ScenarioSummary, &'a Figure)> {
    let measured = scenarios.iter().copied().filter(|s| hung(s).is_none());
    let all = measured.filter_map(|s| Some((s, s.clients.no_answer_ms.as_ref()?)));
    all.max_by(|(_, a), (_, b)| (a.censored > 0).cmp(&(b.censored > 0)).then(a.max.total_cmp(&b.max)))
}

/// Expectations of outages other than the recovery target, such as `write_gap.max <= 5s`, that are broken, and in which scenario.
fn missed_outages<'a>(scenarios: &[&'a ScenarioSummary]) -> Vec<(&'a str, &'a str)> {
    let is_outage = |expect: &str| {
        ["rto", "write_gap", "unavail", "clients.no_answer"].iter().any(|name| expect.starts_with(name))
    };
    let of = |s: &&'a ScenarioSummary| {
        let broken = s.expectations.iter().filter(|e| e.verdict == Judgement::Broken);
        let name = s.name.as_str();
        broken.map(|e| e.expect.trim()).filter(|e| is_outage(e)).map(|e| (e, name)).collect::<Vec<_>>()
    };
    scenarios.iter().filter(|s| !over_target(s.recovery())).flat_map(of).take(OUTAGES_NAMED_MAX).collect()
}

/// How many scenarios set a recovery target, and how many of them miss it.
fn against_targets(targets: u64, over: u64) -> String {
    match (targets, over) {
        (0, _) => "No scenario sets a recovery target.".to_owned(),
        (_, 0) => format!("{} with a recovery target, all within it at p99.", plural(targets, "scenario")),
        _ => format!(
            "{} of {} with a recovery target miss it at p99.",
            count(over),
            plural(targets, "scenario")
        ),
    }
}

/// How long all clients waited although the service was back, and in which scenario, where that was longest.
fn all_clients_hung(scenarios: &[&ScenarioSummary]) -> Option<(String, String)> {
    let all = scenarios.iter().filter_map(|s| Some((*s, hung(s)?)));
    let (s, longest) = all.max_by(|(_, a), (_, b)| a.span.ms.total_cmp(&b.span.ms))?;
    Some((waited(&longest.span), format!("In {}, {}.", s.name, super::clients::all_waited(s, &longest))))
}

/// Where clients were answered again long before their writes were safe: monitoring shows the first figure only.
fn answers_that_did_not_last(scenarios: &[&ScenarioSummary]) -> Option<String> {
    let lost = |s: &ScenarioSummary| s.rpo.judged_ms_max().unwrap_or(0.0);
    let apart = scenarios.iter().copied().filter_map(|s| Some((s, answered_earlier(s)?)));
    let (worst, no_answer) = apart.max_by(|(a, _), (b, _)| lost(a).total_cmp(&lost(b)))?;
    let answered = match no_answer.max {
        0.0 => "all the time".to_owned(),
        _ => format!("again within {}", largest(no_answer)),
    };
    Some(format!(
        "In {}, clients were answered {answered}, but {}.",
        worst.name,
        damage::largest_loss(&worst.rpo)?
    ))
}

/// The answer where no fault strikes from which a recovery could be counted, as in a rolling restart: the longest time between
/// two writes that were kept, and in which scenario.
fn longest_gap(account: &Account<'_>) -> Option<(String, String)> {
    let longest = |scenario: &ScenarioResult| scenario.gathered().longest_gap;
    let gaps = account.results().iter().filter_map(|s| Some((longest(s)?, s)));
    let order = |(a, _): &(Span, _), (b, _): &(Span, _)| (a.censored, a.ms).partial_cmp(&(b.censored, b.ms));
    let (gap, result) = gaps.max_by(|a, b| order(a, b).unwrap_or(Ordering::Equal))?;
    let s = &result.summary;
    let shown = shown_gap(result).unwrap_or(gap);
    if gap.ms == 0.0 {
        return Some(("Not at all".to_owned(), "Every write probe was acknowledged.".to_owned()));
    }
    let scenarios: Vec<&ScenarioSummary> = account.summaries().collect();
    let no_answer = answered_before(s, gap.ms).and_then(|_| longest_no_answer(&scenarios));
    let why = "no fault struck from which to count a recovery";
    Some((
        outage_and_recovery(&up_to(&ms(shown.ms), shown.censored), no_answer.map(|(_, longest)| longest)),
        format!("The longest time between two writes that were kept, in {}: {why}.", s.name),
    ))
}

fn slowest<'a>(scenarios: &[&'a ScenarioSummary]) -> Option<&'a ScenarioSummary> {
    // A lower bound counts as more than any exact figure.
    let key = |s: &ScenarioSummary| (s.recovery().is_lower_bound("p99"), s.recovery().p99.unwrap_or(0.0));
    let measured = scenarios.iter().copied().filter(|s| s.recovery().samples > 0);
    // The first of equals, so that the order of scenarios and not of comparisons decides.
    measured.fold(None, |best: Option<&ScenarioSummary>, s| match best {
        Some(best) if key(best) >= key(s) => Some(best),
        _ => Some(s),
    })
}

/// The phase with the largest share of the recovery time; `None` if more time belongs to no phase, or if the
/// beginning of that phase was not observed. It then includes the phases before it.
pub fn longest_phase(scenario: &ScenarioSummary) -> Option<(&'static str, PhaseSummary)> {
    if !scenario.has_phases_of_recovery() {
        return None;
    }
    let named = scenario.phases_ms.named();
    let known = || named.iter().filter_map(|(name, _, phase)| Some((*name, (*phase)?)));
    let share = |phase: &PhaseSummary| phase.share.unwrap_or(-1.0);
    let longest = known().fold(None, |best: Option<(&'static str, PhaseSummary)>, next| match best {
        Some(best) if share(&best.1) >= share(&next.1) => Some(best),
        _ => Some(next),
    });
    let unknown = 1.0 - known().filter_map(|(_, phase)| phase.share).sum::<f64>();
    let phases = &scenario.phases_ms;
    let has_beginning =
        |name: &str| if name == "redirect" { phases.promote.is_some() } else { phases.detect.is_some() };
    longest.filter(|(name, phase)| has_beginning(name) && phase.share.is_none_or(|share| share > unknown))
}

/// Whether the 99th percentile is known to be above the scenario's target.
pub fn over_target(rto: &RtoSummary) -> bool {
    let over =
        |(target, p99): (f64, f64)| if rto.is_lower_bound("p99") { p99 >= target } else { p99 > target };
    rto.target.zip(rto.p99).is_some_and(over)
}

// ----------------------------------------------------------------------------------------------------------- loss

fn lost(scenarios: &[&ScenarioSummary]) -> Answer {
    let runs: u64 = scenarios.iter().map(|s| s.runs).sum();
    let with_loss: u64 = scenarios.iter().map(|s| s.rpo.runs_with_loss).sum();
    let known = scenarios.iter().any(|s| s.rpo.writes_max.is_some());
    let worst = scenarios.iter().max_by_key(|s| (s.rpo.writes_max, s.rpo.probe_writes_max));
    let span = |s: &ScenarioSummary| s.rpo.judged_ms_max().unwrap_or(0.0);
    let short = match worst.map(|s| (s.rpo.writes_max.unwrap_or(0), span(s))) {
        _ if !known => "Not measured".to_owned(),
        Some((writes @ 1.., 0.0)) => format!("Up to {} a run", plural(writes, "write")),
        Some((writes @ 1.., span)) => format!("Up to {} a run, during {}", plural(writes, "write"), ms(span)),
        _ if with_loss > 0 => "Only writes of the probes".to_owned(),
        _ => "No acknowledged write".to_owned(),
    };
    let mut lines = Vec::new();
    if let Some(worst) = worst
        && with_loss > 0
    {
        lines.push(format!(
            "Acknowledged writes were lost in {} of {}.",
            count(with_loss),
            plural(runs, "run")
        ));
        let longest =
            scenarios.iter().filter(|s| span(s) > span(worst)).max_by(|a, b| span(a).total_cmp(&span(b)));
        let said = |s: &&ScenarioSummary| {
            Some(format!("In {}, {} at worst.", s.name, damage::largest_loss(&s.rpo)?))
        };
        lines.extend([worst].into_iter().chain(longest).filter_map(said));
    } else if known {
        lines.push(format!("Every acknowledged write of {} was there at the end.", plural(runs, "run")));
    }
    let twice = scenarios
        .iter()
        .filter_map(|s| Some(format!("Applied twice in {}: {}.", s.name, applied_twice(&s.rpo)?)));
    lines.extend(twice.take(1));
    lines.push(split_brain_line(scenarios, runs));
    let shared = scenarios
        .iter()
        .filter_map(|s| Some(format!("Split-brain in {}: {}.", s.name, damage::longest_shared_address(s)?)));
    lines.extend(shared.take(1));
    let mood = if !known {
        Mood::Unsure
    } else if scenarios.iter().any(|s| s.verdict == Verdict::Safety || loses_too_much(s)) {
        Mood::Bad
    } else if with_loss == 0 {
        Mood::Good
    } else {
        Mood::Plain
    };
    if with_loss > 0 && mood == Mood::Plain {
        lines.push("All of it within what the scenarios allow.".to_owned());
    }
    Answer { question: "What was lost?", short, lines, mood }
}

/// Whether more was lost than an expectation allows.
fn loses_too_much(s: &ScenarioSummary) -> bool {
    s.expectations.iter().any(|e| e.verdict != Judgement::Ok && e.expect.trim_start().starts_with("rpo"))
}

/// From when the lost writes were, counted from the fault.
pub fn loss_age(rpo: &RpoSummary) -> String {
    let before = rpo
        .time_ms_max
        .filter(|age| *age > 0.0)
        .map(|age| format!("the oldest {} before the fault", ms(age)));
    let after = rpo.post_ms_max.filter(|age| *age > 0.0).map(|age| format!("the last {} after it", ms(age)));
    match (before, after) {
        (Some(before), Some(after)) => format!("{before}, {after}"),
        (Some(before), None) => before,
        (None, Some(after)) => format!("acknowledged after the fault, {after}"),
        (None, None) => "their age was not measured".to_owned(),
    }
}

fn split_brain_line(scenarios: &[&ScenarioSummary], runs: u64) -> String {
    let split: u64 = scenarios.iter().map(|s| damage::runs_with_two_primaries(&s.split_brain)).sum();
    if split == 0 {
        if let Some(lost) = scenarios.iter().filter_map(|s| s.lost_to_alternating_primaries()).max() {
            return format!(
                "Two primaries acknowledged writes, and up to {} of those were lost.",
                count(lost)
            );
        }
        return format!("Never two writable primaries in {}.", plural(runs, "run"));
    }
    let with_two = scenarios.iter().filter(|s| damage::runs_with_two_primaries(&s.split_brain) > 0);
    let longest = with_two.map(|s| s.split_brain.ms_max).fold(0.0, f64::max);
    let divergent = scenarios.iter().map(|s| s.split_brain.divergent_writes_max).max().unwrap_or(0);
    let unused: u64 = scenarios.iter().map(|s| damage::unused_runs(&s.split_brain)).sum();
    let harm = match divergent {
        _ if unused == split => format!("but {}", damage::UNUSED),
        0 => "without a divergent write of the workload".to_owned(),
        writes => format!("with up to {}", plural(writes, "divergent write")),
    };
    let some = match (1..split).contains(&unused) {
        true => format!(" In {} of them, {}.", count(unused), damage::UNUSED),
        false => String::new(),
    };
    format!("Two writable primaries in {}, for up to {}, {harm}.{some}", plural(split, "run"), ms(longest))
}

// ------------------------------------------------------------------------------------------------------- evidence

fn sure(scenarios: &[&ScenarioSummary]) -> Answer {
    let runs: u64 = scenarios.iter().map(|s| s.runs).sum();
    let inert: u64 = scenarios.iter().map(|s| s.inert).sum();
    let injected: u64 = scenarios.iter().map(|s| s.faults.injected).sum();
    let effective: u64 = scenarios.iter().map(|s| s.faults.effective).sum();
    let mut lines = vec![format!(
        "{} of {} had a proven effect; {} without effect.",
        count(effective),
        plural(injected, "fault"),
        plural(inert, "run"),
    )];
    if let Some(smallest) = scenarios.iter().map(|s| conclusive_runs(s)).filter(|runs| *runs > 0).min() {
        let few = plural(smallest, "conclusive run");
        lines.push(match rule_of_three(smallest) {
            1.0 => format!("{few} in the smallest scenario: too few to say how rare a failure is that none showed."),
            chance => format!(
                "A failure that no run showed has a chance below {} per run (95 %; {few} in the smallest scenario).",
                percent(chance),
            ),
        });
    }
    let lacking = scenarios.iter().filter(|s| s.runs > 0 && conclusive_runs(s) == 0).count() as u64;
    if lacking > 0 {
        let lacking = plural(lacking, "scenario");
        lines.push(format!("The chance of a failure is unknown for {lacking} without conclusive evidence."));
    }
    let short_of_p99 =
        scenarios.iter().filter(|s| s.recovery().samples > 0 && s.recovery().samples < 299).count() as u64;
    if short_of_p99 > 0 {
        lines.push(format!(
            "{} with fewer than 299 samples: their p99 is the maximum.",
            plural(short_of_p99, "scenario")
        ));
    }
    let unknown: u64 = scenarios.iter().map(|s| s.linearizable.unknown).sum();
    if unknown > 0 {
        lines.push(format!("The linearizability check reached its limit in {}.", plural(unknown, "run")));
    }
    let mood = if runs == 0 || inert > 0 || unknown > 0 || lacking > 0 { Mood::Unsure } else { Mood::Plain };
    Answer { question: "How sure are we?", short: plural(runs, "run"), lines, mood }
}

/// The number of runs from which a scenario's confidence follows. Whatever would keep the scenario from passing, such
/// as a server that did not start, also leaves it without any, even if it has failed for another reason.
pub(crate) fn conclusive_runs(s: &ScenarioSummary) -> u64 {
    if s.verdict == Verdict::Inconclusive || !s.unproven.is_empty() {
        0
    } else {
        s.runs.saturating_sub(s.inert + runs_without_success(s))
    }
}

/// The runs in which the system never worked. They fail, but say nothing about its failovers.
pub(crate) fn runs_without_success(s: &ScenarioSummary) -> u64 {
    s.gathered.as_ref().map_or(0, |gathered| gathered.runs_without_success)
}

/// Upper bound, at 95 %, of the probability of something that none of `runs` runs showed.
pub fn rule_of_three(runs: u64) -> f64 {
    if runs == 0 { 1.0 } else { (3.0 / runs as f64).min(1.0) }
}

#[cfg(test)]
mod asked {
    use super::*;

    #[test]
    fn a_loss_target_is_called_met_or_missed_beside_the_recovery_target() {
        let mut s = ScenarioSummary { loss_target: Some(1024), ..ScenarioSummary::default() };
        assert_eq!(asked_for(&s), None, "nothing measured");
        s.rpo.bytes_max = Some(1024);
        s.rto_ms.target = Some(45_000.0);
        assert!(
            asked_for(&s).is_some_and(|text| text.contains("45.0 s (met)") && text.contains("(met: up to 1"))
        );
        s.rpo.bytes_max = Some(500_000);
        assert!(asked_for(&s).is_some_and(|text| text.contains("(missed: up to ")));
        s.loss_target = None;
        assert_eq!(asked_for(&s), None, "nothing asked for");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::ExpectationResult;
    use crate::sample;
    use firedrill_checkers::measure::AllWaited;

    #[test]
    fn an_empty_campaign_claims_nothing() {
        let answers = answers(&Campaign::default());
        assert_eq!(answers[0].short, "Nothing was run");
        assert!(answers.iter().all(|a| a.mood != Mood::Good));
    }

    #[test]
    fn without_a_recovery_the_longest_gap_says_how_long_clients_were_out() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios.truncate(1);
        let scenario = &mut campaign.scenarios[0];
        scenario.summary.rto_ms = RtoSummary::default();
        let gap = |campaign: &mut Campaign, ms| {
            for line in &mut campaign.scenarios[0].lines {
                line.measurement.rto.write_gap = Some(Span { ms, censored: false });
                line.measurement.rto.resolution_ms = Some(50.0);
            }
            answers(campaign)[1].short.clone()
        };
        assert_eq!(gap(&mut campaign, 7_550.0), "Up to 7.55 s");
        assert_eq!(gap(&mut campaign, 52.0), "Not at all", "that is how far probes are apart");
    }

    #[test]
    fn the_time_without_an_answer_stands_beside_the_time_until_writes_survive() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios.truncate(1);
        for line in &mut campaign.scenarios[0].lines {
            line.measurement.rto.first = Some(Span { ms: 17_200.0, censored: false });
            line.measurement.clients.no_answer = Some(Span { ms: 5_700.0, censored: false });
            line.measurement.rpo.writes = Some(9);
            line.measurement.rpo.span_ms = Some(11_000.0);
        }
        campaign.scenarios[0].summary = crate::analysis::summarise::summarise(&campaign.scenarios[0].lines);
        let outage = &answers(&campaign)[1];
        assert_eq!(outage.short, "Up to 5.70 s without an answer; recovery took up to 17.2 s");
        assert!(
            outage.lines.iter().any(|line| line.contains("but writes acknowledged during 11.0 s were lost"))
        );
    }

    #[test]
    fn the_longest_time_without_an_answer_is_that_of_all_scenarios() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios.truncate(2);
        for (scenario, (recovery, no_answer)) in
            campaign.scenarios.iter_mut().zip([(11_300.0, 57.0), (8_000.0, 7_900.0)])
        {
            for line in &mut scenario.lines {
                line.measurement.rto.first = Some(Span { ms: recovery, censored: false });
                line.measurement.clients.no_answer = Some(Span { ms: no_answer, censored: false });
                line.measurement.clients.all_waited = None;
            }
            scenario.summary = crate::analysis::summarise::summarise(&scenario.lines);
        }
        let name = campaign.scenarios[1].summary.name.clone();
        let outage = &answers(&campaign)[1];
        assert_eq!(outage.short, "Up to 7.90 s without an answer; recovery took up to 11.3 s");
        let line = format!("Clients were without an answer for up to 7.90 s in {name}.");
        assert!(outage.lines.contains(&line), "{:?}", outage.lines);
    }

    #[test]
    fn an_outage_that_an_expectation_forbids_is_bad_news_whatever_the_recovery_target() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios.truncate(1);
        let broken = ExpectationResult {
            line: None,
            expect: "write_gap.max <= 5s".to_owned(),
            verdict: Judgement::Broken,
            measured: Some(11_200.0),
            censored: false,
            bound: Some(5_000.0),
            runs_needed: None,
            class: None,
            text: String::new(),
        };
        campaign.scenarios[0].summary.expectations.push(broken);
        let outage = &answers(&campaign)[1];
        assert_eq!(outage.mood, Mood::Bad);
        assert!(outage.lines.iter().any(|line| line.starts_with("`write_gap.max <= 5s` is missed in ")));
    }

    #[test]
    fn the_headline_keeps_clients_that_hang_apart_from_the_recovery() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios.truncate(1);
        for line in &mut campaign.scenarios[0].lines {
            line.measurement.rto.first = Some(Span { ms: 10_600.0, censored: false });
            let span = Span { ms: 925_000.0, censored: false };
            line.measurement.clients.all_waited = Some(AllWaited { span, clients: 4, cut_off: 0 });
            line.measurement.clients.no_answer = Some(span);
        }
        campaign.scenarios[0].summary = crate::analysis::summarise::summarise(&campaign.scenarios[0].lines);
        let outage = &answers(&campaign)[1];
        assert_eq!(outage.short, "Up to 10.6 s; all clients waited 15 min 25 s");
        assert!(outage.lines.iter().any(|line| line.contains(", all 4 clients waited 15 min 25 s for an")));
    }

    #[test]
    fn no_phase_is_called_the_longest_if_more_time_is_in_none() {
        let mut lines = sample::campaign(sample::Size::Small).scenarios[0].lines.clone();
        let longest =
            |lines: &[_]| longest_phase(&crate::analysis::summarise::summarise(lines)).map(|(name, _)| name);
        assert_eq!(longest(&lines), Some("detect"));
        let all = lines.len();
        lines.iter_mut().take(all * 2 / 3).for_each(|line| line.measurement.rto.phases = Default::default());
        assert_eq!(longest(&lines), None);
    }

    #[test]
    fn a_broken_promise_is_named_with_its_scenario() {
        let campaign = sample::campaign(sample::Size::Small);
        let held = &answers(&campaign)[0];
        assert_eq!(held.mood, Mood::Bad);
        assert!(held.lines[0].contains("safety broken: sentinel/primary-cut-off"), "{:?}", held.lines);
    }

    #[test]
    fn worse_than_the_baseline_is_no_good_news_though_all_hold() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios.truncate(1);
        assert_eq!(answers(&campaign)[0].mood, Mood::Good);
        campaign.comparison =
            Some(crate::result::comparison::Comparison { verdict: Change::Regressed, ..Default::default() });
        assert_eq!(answers(&campaign)[0].mood, Mood::Bad);
    }

    #[test]
    fn a_loss_within_what_a_scenario_allows_is_told_plainly_and_one_beyond_it_as_bad_news() {
        let lost = |verdict| {
            let expectation = ExpectationResult {
                line: None,
                expect: "rpo.writes_max <= 2".to_owned(),
                verdict,
                measured: Some(2.0),
                censored: false,
                bound: Some(2.0),
                runs_needed: None,
                class: None,
                text: String::new(),
            };
            let mut scenario = ScenarioSummary { runs: 5, ..ScenarioSummary::default() };
            scenario.rpo = RpoSummary { writes_max: Some(2), runs_with_loss: 1, ..RpoSummary::default() };
            scenario.expectations = vec![expectation];
            let answer = super::lost(&[&scenario]);
            (answer.mood, answer.lines.iter().any(|line| line.contains("within what the scenarios allow")))
        };
        assert_eq!(lost(Judgement::Ok), (Mood::Plain, true));
        assert_eq!(lost(Judgement::Broken), (Mood::Bad, false));
    }

    #[test]
    fn the_slowest_scenario_is_one_that_never_recovered() {
        let mut a = ScenarioSummary { name: "a".into(), ..ScenarioSummary::default() };
        a.rto_ms = RtoSummary { samples: 300, p99: Some(1e6), ..RtoSummary::default() };
        let mut b = ScenarioSummary { name: "b".into(), ..ScenarioSummary::default() };
        b.rto_ms = RtoSummary { samples: 300, p99: Some(70.0), ..RtoSummary::default() };
        b.rto_ms.lower_bounds = vec!["p99".into()];
        assert_eq!(slowest(&[&a, &b]).map(|s| s.name.as_str()), Some("b"));
    }
}
