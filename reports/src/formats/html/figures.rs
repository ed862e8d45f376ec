//! Renders the figures that supplement the headline: the quality of failovers and reads, the errors that
//! clients got, error budgets, and a list of all metrics.

use super::parts::{Cell, cell, code_cell, collapsed, note, number_cell, table};
use crate::result::{Figure, RtoSummary, ScenarioResult, ScenarioSummary};
use crate::run::lanes::failure_word;
use crate::text::{applied_twice, count, ms, number, of_metric, percent};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::slo::{MONTH, Objective};
use maud::{Html, html};

/// Quality of failovers and reads, and what clients were told: only what is not zero, for zero is what is wanted.
pub fn quality(s: &ScenarioSummary) -> Html {
    let f = &s.failovers;
    let r = &s.reads;
    let oldest = r.staleness_ms_max.map_or(String::new(), |age| format!(", the oldest by {}", ms(age)));
    let anomalies = |kind: &str| s.anomalies.get(kind).copied().unwrap_or(0);
    let counted = [
        (f.false_failovers, "false failovers", "away from a primary that could serve".to_owned()),
        (f.missed, "missed failovers", "a long outage, a candidate alive, and no promotion".to_owned()),
        (
            f.needless,
            "needless failovers",
            "the fault had healed before the primary was judged dead".to_owned(),
        ),
        (
            f.unwanted,
            "unwanted failovers",
            "false, needless, longer than the fault, or writes lost without a shorter outage".to_owned(),
        ),
        (f.flaps, "flaps", "promotions shortly after another one of the same shard".to_owned()),
        (
            f.wrong_candidates.unwrap_or(0),
            "wrong candidates",
            "promoted although another one held more acknowledged writes".to_owned(),
        ),
        (f.aborted, "aborted failovers", "begun and given up".to_owned()),
        (
            anomalies("stale_reads"),
            "stale reads",
            format!("missed a write acknowledged before they began{oldest}"),
        ),
        (
            anomalies("dirty_reads"),
            "reads of data that was later lost",
            "showed a write that is not in the final state".to_owned(),
        ),
        (
            anomalies("duplicates"),
            "duplicates",
            format!("applied twice: {}", applied_twice(&s.rpo).unwrap_or_default()),
        ),
        (
            anomalies("phantom_writes"),
            "phantom writes",
            "reported as failed and there all the same".to_owned(),
        ),
        (s.stuck, "runs stuck", "no good write after the last heal, or none at the end".to_owned()),
        (
            s.not_converged,
            "runs not converged",
            "replicas differ, or writes are not served, at the end".to_owned(),
        ),
        (s.rpo.runs_unresolved, "runs unresolved", "two primaries of a shard survived unmerged".to_owned()),
        (
            s.truth_disagreements,
            "disagreements",
            "meter and ground truth differ: an error of this program".to_owned(),
        ),
    ];
    let rows: Vec<_> = counted
        .iter()
        .filter(|(n, _, _)| *n > 0)
        .map(|(n, what, meaning)| [number_cell(count(*n)), cell(what), cell(meaning)])
        .collect();
    html! {
        @if !rows.is_empty() {
            h3 { "Also seen, all runs together" } "\n"
            (table(&["#count", "what", "meaning"], rows))
        }
        (rates(s))
        (refusals(s))
    }
}

/// How often failovers can go wrong, judging by these runs: also where none did.
fn rates(s: &ScenarioSummary) -> Html {
    if s.faults.effective == 0 {
        return Html::default();
    }
    let words = [
        ("false", "away from a primary that could serve"),
        ("missed", "none, in a long outage with a candidate alive"),
        ("needless", "for a fault that had healed before the verdict"),
        ("unwanted", "false, needless, longer than the fault, or writes lost without a shorter outage"),
        ("flaps", "shortly after another one"),
        ("wrong_candidates", "past a candidate that held more"),
    ];
    let rows = words.iter().filter_map(|(kind, meaning)| {
        let incidence = s.failovers.rates.get(*kind)?;
        let in_time = incidence
            .in_time
            .map_or("–".to_owned(), |f| format!("{} to {}", rounded(f.low), rounded(f.high)));
        Some([cell(meaning), cell(incidence.per_fault.words()), number_cell(in_time)])
    });
    let headings = ["failovers", "of the faults", "#in 1,000 hours, at 95 %"];
    collapsed("How often failovers go wrong", table(&headings, rows))
}

/// A rate to two digits, which is more than its interval supports.
fn rounded(rate: f64) -> String {
    if rate < 10.0 {
        return number((rate * 100.0).round() / 100.0);
    }
    let unit = 10_f64.powf(rate.log10().floor() - 1.0);
    count(((rate / unit).round() * unit) as u64)
}

fn refusals(s: &ScenarioSummary) -> Html {
    let total: u64 = s.refusals.values().sum();
    if total == 0 {
        return Html::default();
    }
    let rows = s.refusals.iter().map(|(failure, n)| {
        [cell(failure_word(*failure)), number_cell(count(*n)), number_cell(percent(*n as f64 / total as f64))]
    });
    let summary = format!("What clients were told: {} operations not acknowledged", count(total));
    collapsed(&summary, table(&["told", "#operations", "#share"], rows))
}

/// What the tail of the recovery time means for the usual promises of availability.
pub fn budget(rto: &RtoSummary) -> Html {
    let Some(p99) = rto.p99.filter(|p99| *p99 > 0.0 && p99.is_finite()) else { return Html::default() };
    let outage = SimTime((p99 * 1_000.0).round() as u64);
    let above = if rto.is_lower_bound("p99") { "at least " } else { "" };
    let rows = [999_000, 999_500, 999_900].map(|good_per_million| {
        let objective = Objective { good_per_million, period: MONTH };
        let used =
            objective.used_by(outage).map_or("–".to_owned(), |used| format!("{above}{}", percent(used)));
        let fits = objective.outages_allowed(outage).map_or("–".to_owned(), count);
        let promise = format!("{} %", number(f64::from(good_per_million) / 10_000.0));
        [cell(promise), number_cell(ms(objective.budget().as_ms())), number_cell(used), number_cell(fits)]
    });
    let headings = ["promise for 30 days", "#budget", "#one such outage uses", "#such outages that fit"];
    collapsed("What an outage at p99 means for an error budget", table(&headings, rows))
}

/// Every measure of the registry that some run has, and the system's own.
pub fn all(result: &ScenarioResult) -> Html {
    let gathered = result.gathered();
    // `clients.lost_later` repeats `rpo.span`, and is too short in runs that an earlier release stored.
    let known = gathered.figures.iter().map(|(metric, figure)| (metric.0, figure));
    let known = known.filter(|(metric, _)| metric.name != "clients.lost_later");
    let (zero, some): (Vec<_>, Vec<_>) = known.partition(|(_, f)| f.min == 0.0 && f.max == 0.0);
    let known = some.iter().map(|(metric, figure)| row(metric.name, metric.meaning, figure));
    let own = result.summary.extra.iter().map(|(name, figure)| row(name, "a measure of this system", figure));
    let rows: Vec<_> = known.chain(own).collect();
    if rows.is_empty() {
        return Html::default();
    }
    let zero = zero.iter().map(|(metric, _)| metric.name).collect::<Vec<_>>().join(", ");
    let headings = ["metric", "#runs", "#min", "#p50", "#p99", "#max", "meaning"];
    let zero = note(format!("0 in every run that measured it: {zero}."));
    collapsed("All figures", html! { div.metrics { (table(&headings, rows)) } (zero) })
}

/// These rows are a large part of the page, so the style sheet aligns their numbers without a class on each cell.
fn row(name: &str, meaning: &str, f: &Figure) -> [Cell; 7] {
    let above = if f.censored > 0 { "> " } else { "" };
    let [min, p50, p99] = [f.min, f.p50, f.p99].map(|value| cell(of_metric(name, value)));
    let max = cell(format!("{above}{}", of_metric(name, f.max)));
    [code_cell(name), cell(count(f.samples)), min, p50, p99, max, cell(meaning)]
}
