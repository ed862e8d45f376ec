//! Answers how long the outage was.

use super::Answer;
use crate::analysis::account::Account;
use crate::analysis::clients::{
    all_waited, answered_before, answered_earlier, hung, largest, up_to_largest, waited,
};
use crate::analysis::cover::objectives::outage_of;
use crate::analysis::scenario::figures::longest_phase;
use crate::analysis::scenario::goals::over_target;
use crate::analysis::{damage, restore};
use crate::result::{Figure, Judgement, ScenarioSummary};
use crate::text::{Mood, NOT_MEASURED, capitalised, count, percent, percentile, percentile_label, plural};
use firedrill_checkers::expect::Expectation;

/// The answer names this many missed expectations.
const OUTAGES_NAMED_MAX: usize = 3;

/// Answers "How long was the outage?" with the longest recovery, and adds the longest time in which all clients hung.
/// Objectives decide the mood only if a recovery was measured. With only a write gap the answer is plain, and with
/// neither it is unsure.
pub(super) fn answer(account: &Account<'_>) -> Answer {
    let scenarios = Vec::from_iter(account.summaries());
    let (mut short, mut lines) = longest_recovery(account, &scenarios);
    if let Some((wait, line)) = all_clients_hung(&scenarios) {
        short += &format!("; all clients waited {wait}");
        lines.push(line);
    }
    let mood = if scenarios.iter().any(|s| s.recovery().samples > 0) {
        let (judgements, mood) = against_objectives(account, &scenarios);
        lines.extend(judgements);
        mood
    } else if account.slowest().is_some() {
        // Only a gap between writes is known, because no fault struck from which a recovery could count.
        Mood::Plain
    } else {
        Mood::Unsure
    };
    Answer { question: "How long was the outage?", short, lines, mood }
}

/// Returns the longest recovery in a few words, and the sentences about it.
fn longest_recovery(account: &Account<'_>, scenarios: &[&ScenarioSummary]) -> (String, Vec<String>) {
    let mut lines = Vec::from_iter(account.slowest_recovery());
    let Some((result, span)) = account.slowest() else {
        let restored = account.slowest_restore().map(restore::time);
        return (
            capitalised(restored.as_deref().unwrap_or(NOT_MEASURED)),
            Vec::from_iter(account.worst_restore()),
        );
    };
    let slowest = &result.summary;
    if slowest.recovery().samples == 0 {
        lines.push(
            "That is the longest time between two writes that were kept, because no fault was injected."
                .to_owned(),
        );
    }
    lines.extend(distribution(slowest));

    // The outage is what clients saw, so a longer recovery only follows it.
    let mut short = capitalised(&outage_of(result));
    if answered_before(slowest, span.ms).is_some()
        && let Some((s, longest)) = longest_no_answer(scenarios)
    {
        let no_answer = up_to_largest(longest);
        short = format!("{} without an answer; recovery took {}", capitalised(&no_answer), outage_of(result));
        if s.name != slowest.name {
            lines.push(format!("Clients got no answer for {no_answer} in {}.", s.name));
        }
    }
    lines.extend(answers_that_did_not_last(scenarios));
    lines.extend(account.worst_restore());
    (short, lines)
}

/// Gives the percentiles of the slowest scenario, and the phase that takes most of its time.
fn distribution(s: &ScenarioSummary) -> Vec<String> {
    let rto = s.recovery();
    let mut lines = Vec::new();
    if rto.samples > 0 {
        lines.push(format!(
            "From the fault to a write that survives, its median is {}, and its {} is {}.",
            percentile(rto, "p50"),
            percentile_label(99, rto.samples),
            percentile(rto, "p99")
        ));
    }
    if let Some((name, phase)) = longest_phase(s)
        && let Some(share) = phase.share
    {
        lines.push(format!("The longest phase is {name}, with {} of that recovery time.", percent(share)));
    }
    lines
}

/// Returns the sentences on recovery targets and missed expectations, and the mood. It is bad if any is missed. It is
/// good only if there is a target, every run recovered, and no limit is a default of Firedrill.
fn against_objectives(account: &Account<'_>, scenarios: &[&ScenarioSummary]) -> (Vec<String>, Mood) {
    let over = scenarios.iter().filter(|s| over_target(s.recovery())).count() as u64;
    let has_target = |s: &&&ScenarioSummary| s.recovery().target.is_some() && s.recovery().samples > 0;
    let targets = scenarios.iter().filter(has_target).count() as u64;
    let mut lines = vec![against_targets(targets, over)];
    let missed = missed_outages(scenarios);
    lines.extend(missed.iter().map(|(expect, name)| format!("`{expect}` is missed in {name}.")));
    let censored: u64 = scenarios.iter().map(|s| s.recovery().censored).sum();
    if censored > 0 {
        lines.push(format!(
            "{} never recovered; they count as longer than any other.",
            plural(censored, "run")
        ));
    }
    // A limit that Firedrill chose is no reason for a green answer.
    let is_users_limit = || account.rows().all(|row| !row.recovery.is_default);
    let mood = if over > 0 || !missed.is_empty() {
        Mood::Bad
    } else if targets > 0 && censored == 0 && is_users_limit() {
        Mood::Good
    } else {
        Mood::Plain
    };
    (lines, mood)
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

/// Expectations of outages other than the recovery target, such as `write_gap.max <= 5s`, that are broken, and in which scenario.
fn missed_outages<'a>(scenarios: &[&'a ScenarioSummary]) -> Vec<(&'a str, &'a str)> {
    let is_outage =
        |expect: &Expectation| expect.metric().starts_with("rto") || expect.metric() == "clients.no_answer";
    let of = |s: &&'a ScenarioSummary| {
        let broken = s.expectations.iter().filter(|e| e.verdict == Judgement::Broken);
        let name = s.name.as_str();
        broken.filter(|e| is_outage(&e.expect)).map(|e| (e.expect.text.as_str(), name)).collect::<Vec<_>>()
    };
    scenarios.iter().filter(|s| !over_target(s.recovery())).flat_map(of).take(OUTAGES_NAMED_MAX).collect()
}

/// The scenario whose clients were without an answer for longest, but for clients that hang, which are told apart.
fn longest_no_answer<'a>(scenarios: &[&'a ScenarioSummary]) -> Option<(&'a ScenarioSummary, &'a Figure)> {
    let measured = scenarios.iter().copied().filter(|s| hung(s).is_none());
    let all = measured.filter_map(|s| Some((s, s.clients.no_answer_ms.as_ref()?)));
    all.max_by(|(_, a), (_, b)| (a.censored > 0).cmp(&(b.censored > 0)).then(a.max.total_cmp(&b.max)))
}

/// How long all clients waited although the service was back, and in which scenario, where that was longest.
fn all_clients_hung(scenarios: &[&ScenarioSummary]) -> Option<(String, String)> {
    let all = scenarios.iter().filter_map(|s| Some((*s, hung(s)?)));
    let (s, longest) = all.max_by(|(_, a), (_, b)| a.span.ms.total_cmp(&b.span.ms))?;
    Some((waited(&longest.span), format!("In {}, {}.", s.name, all_waited(s, &longest))))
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
