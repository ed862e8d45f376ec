//! Words the figures of one scenario, each with its label.

use super::goals::over_target;
use super::outcome::looks_at_losses;
use crate::analysis::clients::{WORTH_SAYING_MS, answers_did_not_last, largest, up_to_largest, waited};
use crate::analysis::cover::objectives::{Row, longest_outage, shown_gap, unnoticed_ms};
use crate::analysis::{application, damage, data_size, full_recovery, outage, restore};
use crate::result::{Figure, PhaseSummary, ScenarioResult, ScenarioSummary};
use crate::text::{applied_twice, count, ms, percent, percentile, plural, printable};
use firedrill_checkers::measure::Span;
use firedrill_checkers::stats::samples_needed;

/// How much is said about a scenario.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Only the figures that say something about the user's deployment.
    Brief,
    /// Every figure.
    Full,
}

/// A label, and the figure that stands beside it.
type Labelled = (&'static str, String);

/// Returns the labelled figures of one scenario: its programs, the application, the recovery, the clients and the data.
/// In brief, an application on a managed database gets only the first two, unless an expectation concerns lost writes.
pub(crate) fn figures(result: &ScenarioResult, row: &Row<'_>, detail: Detail) -> Vec<Labelled> {
    let s = &result.summary;
    let mut all = of_programs(s);
    if let Some(application) = &s.application {
        all.push(("application", printable(&application::returns(application))));
        // The standby of a managed database is ours, so its figures say nothing about the user's.
        if detail == Detail::Brief && application.is_managed && !looks_at_losses(s) {
            return all;
        }
    }
    all.extend(of_recovery(result, row, detail));
    all.extend(of_clients(s, detail));
    all.extend(of_data(s));
    all
}

/// Returns the lines on which real programs ran and where, their disk mode, and how the simulation differed from Linux.
/// A model has none.
fn of_programs(s: &ScenarioSummary) -> Vec<Labelled> {
    let Some(programs) = s.programs.as_ref().filter(|programs| !programs.software.is_empty()) else {
        return Vec::new();
    };
    let place = match programs.engine.as_str() {
        "" => "in virtual time".to_owned(),
        engine => format!("under {}", printable(engine)),
    };
    let mut all = vec![("real programs", format!("{}, {place}", programs.software))];
    if !programs.disk_mode.is_empty() {
        all.push(("disk mode", programs.disk_mode.clone()));
    }
    for (name, how) in &programs.caveats {
        all.push(("unlike Linux", printable(&format!("{name}: {how}"))));
    }
    all
}

/// Returns the lines on the recovery, each only if it applies. In brief, the outcome of a restore replaces the recovery
/// time. The p99 appears only in full, and only with enough samples.
fn of_recovery(result: &ScenarioResult, row: &Row<'_>, detail: Detail) -> Vec<Labelled> {
    let s = &result.summary;
    let mut all = Vec::new();
    if let Some(restore) = &s.restore {
        all.push(("restore", restore::outcome(restore)));
    }
    if s.restore.is_none() || detail == Detail::Full {
        all.push(("recovery", recovery(result, row) + data_size::mark_of_recovery(s)));
    }
    // With fewer samples, the 99th percentile is the slowest recovery.
    if detail == Detail::Full && s.recovery().samples >= samples_needed(990) as u64 {
        all.push(("recovery p99", percentile(s.recovery(), "p99")));
    }
    if let Some(work) = data_size::work(s) {
        all.push(("at your size", work));
    }
    if let Some(gap) = judged_gap(result) {
        all.push(("write gap", format!("{} between two writes that were kept", waited(&gap))));
    }
    if let Some(words) = s.shortened_outage().and_then(outage::left_out) {
        all.push(("outage", words));
    }
    all
}

/// Returns the lines on how long clients waited. A time of 0 without an answer is left out if the recovery time or a
/// long wait contradicts it.
fn of_clients(s: &ScenarioSummary, detail: Detail) -> Vec<Labelled> {
    let mut all = Vec::new();
    if let Some(client) = s.outage_of_one_client() {
        all.push(("one client", format!("had no write kept for {}", waited(&client))));
    }
    let has_waited = s.clients.longest_wait_ms.is_some_and(|wait| wait.max >= WORTH_SAYING_MS);
    // Time before the first answer is part of the recovery only.
    let is_known = |longest: &&Figure| {
        longest.max > 0.0 || s.rto_ms.max.is_none_or(|slowest| slowest == 0.0) && !has_waited
    };
    // The recovery time includes that time, and a second figure for the same outage would only contradict it.
    let is_part_of_recovery =
        |longest: &&Figure| s.judged_outage().is_some_and(|it| longest.max <= it.worst.elapsed.ms);
    if let Some(longest) =
        s.clients.no_answer_ms.as_ref().filter(|it| is_known(it) && !is_part_of_recovery(it))
    {
        // A time so short says little beside a loss, but a full report still gives it.
        let is_outweighed = answers_did_not_last(s) && (detail == Detail::Brief || longest.max == 0.0);
        all.push(("no answer", no_answer(longest, is_outweighed)));
    }
    if let Some(call) = &s.clients.longest_call_ms {
        all.push(("longest call", format!("{} until it succeeded or failed", largest(call))));
    }
    all
}

/// Returns the lines on the safety of the data. Lost writes, two primaries and consistency always have a line, and the
/// others only if there is something to report.
fn of_data(s: &ScenarioSummary) -> Vec<Labelled> {
    let mut all = vec![("lost writes", loss(s))];
    if let Some(twice) = applied_twice(&s.rpo) {
        all.push(("applied twice", twice));
    }
    all.push(("two primaries", two_primaries(s)));
    if let Some(shared) = damage::longest_shared_address(s) {
        all.push(("split-brain", printable(&shared)));
    }
    all.push(("consistency", s.consistency()));
    if let Some(when) = full_recovery::when(s) {
        all.push(("full recovery", when));
    }
    if let Some(backup) = &s.backup {
        all.push(("backups", backup.words()));
    }
    all
}

/// `median 6.26 s, slowest 6.34 s, target 9.00 s; detect takes 79 % of it`
fn recovery(result: &ScenarioResult, row: &Row<'_>) -> String {
    let s = &result.summary;
    let rto = result.summary.recovery();
    if rto.samples == 0 {
        return if s.faults.injected == 0 { "no fault" } else { "not measured" }.to_owned();
    }
    let mut text = match unnoticed(result) {
        Some(gap) => format!("no probe failed, and writes were at most {} apart", ms(gap)),
        None => format!("median {}, slowest {}", percentile(rto, "p50"), percentile(rto, "max")),
    };
    if let Some(target) = rto.target {
        let missed = if over_target(rto) { " MISSED" } else { "" };
        let word = if row.recovery.is_default { "default limit" } else { "target" };
        text += &format!(", {word} {}{missed}", ms(target));
    }
    if let Some((name, share)) = longest_phase(s).and_then(|(name, phase)| Some((name, phase.share?))) {
        text += &format!("; {name} takes {} of it", percent(share));
    }
    text
}

/// Returns the limit of an outage that was too short for any probe to fail.
pub(crate) fn unnoticed(result: &ScenarioResult) -> Option<f64> {
    let s = &result.summary;
    let is_unnoticed = match s.judged_outage() {
        Some(_) => longest_outage(result) == Some(Span::default()),
        None => s.rto_ms.max == Some(0.0) && s.rto_ms.censored == 0,
    };
    if is_unnoticed { unnoticed_ms(result) } else { None }
}

/// Returns the longest write gap if the scenario's objective applies to it, and not to its recovery time.
pub(crate) fn judged_gap(result: &ScenarioResult) -> Option<Span> {
    if result.summary.recovery().samples > 0 { shown_gap(result) } else { None }
}

/// The phase with the largest share of the recovery time; `None` if more time belongs to no phase, or if the
/// beginning of that phase was not observed. It then includes the phases before it.
pub fn longest_phase(scenario: &ScenarioSummary) -> Option<(&'static str, PhaseSummary)> {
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

/// How long clients got no answer to writes. Where that is hardly any time but answers did not last, this is what they noticed.
fn no_answer(longest: &Figure, lost: bool) -> String {
    if lost && longest.censored == 0 && longest.max < WORTH_SAYING_MS {
        return "never for long: writes were acknowledged, and lost later".to_owned();
    }
    if longest.max == 0.0 && longest.censored == 0 {
        return "never".to_owned();
    }
    format!("clients could not write for {}", up_to_largest(longest))
}

fn loss(s: &ScenarioSummary) -> String {
    let lossy = format!("in {} of {}", count(s.rpo.runs_with_loss), plural(s.runs, "run"));
    match damage::largest_loss(&s.rpo) {
        Some(loss) if s.runs == 1 => loss,
        Some(loss) => format!("{loss} at worst; {lossy}"),
        None if s.rpo.writes_max.is_some() => "none".to_owned(),
        None => format!("not measured: no final state in {}", plural(s.rpo.runs_unknown, "run")),
    }
}

pub(crate) fn two_primaries(s: &ScenarioSummary) -> String {
    if let Some(lost) = s.lost_to_alternating_primaries() {
        return format!("both acknowledged writes, and {} of those were lost", count(lost));
    }
    match damage::runs_with_two_primaries(&s.split_brain) {
        0 => "never".to_owned(),
        _ => damage::two_primaries(&s.split_brain),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn writes_that_are_answered_and_lost_are_no_short_outage() {
        let longest = |max, censored| Figure { max, censored, ..Figure::default() };
        assert_eq!(no_answer(&longest(57.0, 0), false), "clients could not write for up to 57 ms");
        let lost = no_answer(&longest(0.0, 0), true);
        assert_eq!(lost, "never for long: writes were acknowledged, and lost later");
        assert_eq!(no_answer(&longest(0.0, 0), false), "never");
        assert_eq!(no_answer(&longest(57.0, 1), true), "clients could not write for at least 57 ms");
    }

    #[test]
    fn no_phase_is_called_the_longest_if_more_time_is_in_none() {
        let mut lines = sample::campaign().scenarios[0].lines.clone();
        let longest =
            |lines: &[_]| longest_phase(&crate::analysis::summarise::summarise(lines)).map(|(name, _)| name);
        assert_eq!(longest(&lines), Some("detect"));
        let all = lines.len();
        lines.iter_mut().take(all * 2 / 3).for_each(|line| line.measurement.rto.phases = Default::default());
        assert_eq!(longest(&lines), None);
    }
}
