//! Builds the tables that have a line for each scenario or for each system.

use crate::analysis::clients::waited;
use crate::analysis::cover::objectives::write_gaps;
use crate::analysis::scenario::figures::{judged_gap, unnoticed};
use crate::analysis::scenario::outcome::looks_at_losses;
use crate::analysis::{damage, outage};
use crate::result::{ScenarioResult, ScenarioSummary, Verdict};
use crate::table::{Cell, Table};
use crate::text::{Mood, count, ms, ms_or, percentile, plural};
use firedrill_checkers::measure::Span;
use firedrill_checkers::stats::{Distribution, Sample};
use firedrill_contract::terms::CompactSort;

/// Marks an outage of which some time does not count.
const LEFT_OUT_MARK: &str = "+";

/// Marks a write gap in the columns for recovery times.
const GAP_MARK: &str = "*";

pub(super) fn by_scenario(scenarios: &[&ScenarioResult]) -> Table {
    if scenarios.iter().any(|scenario| scenario.summary.application.is_some()) {
        of_application(scenarios)
    } else {
        of_databases(scenarios)
    }
}

/// Puts the recovery of the application beside that of its database.
fn of_application(scenarios: &[&ScenarioResult]) -> Table {
    let is_by_rule = scenarios.iter().any(|it| it.summary.limits("application.outage"));
    let judged = if is_by_rule { "counted" } else { "delay" };
    let headings = ["scenario", "result", "runs", "database", "application", judged, "lost", "anomaly"];
    // The standby of a managed database is ours, so its state says nothing about the user's.
    let are_all_managed =
        scenarios.iter().all(|it| it.summary.application.as_ref().is_some_and(|it| it.is_managed));
    let columns = if are_all_managed { headings.len() - 1 } else { headings.len() };
    let mut table = Table::new(&headings[..columns]).right(&Vec::from_iter(2..columns));
    let time = |span: Option<Span>| span.as_ref().map_or("-".to_owned(), waited);
    for s in scenarios.iter().map(|scenario| &scenario.summary) {
        let (outcome, mood) = s.short_outcome();
        let it = s.application.clone().unwrap_or_default();
        let lost = if it.is_managed && !looks_at_losses(s) {
            Some("-".to_owned())
        } else {
            damage::most_lost(&s.rpo)
        };
        let outage = if s.limits("application.outage") { it.outage } else { None };
        let database = if s.limits("rto.longest") { s.judged_outage() } else { None };
        let figures = [
            count(s.runs),
            time(database.map(|it| it.worst.counted).or(it.database)),
            time(outage.map(|it| it.elapsed).or(it.recovery)),
            time(outage.map(|it| it.counted).or(it.delay)),
            lost.unwrap_or_else(|| "?".to_owned()),
            if it.is_managed {
                "-"
            } else if s.split_brain.runs > 0 || s.lost_to_alternating_primaries().is_some() {
                "split-brain"
            } else {
                s.anomaly_in_a_cell()
            }
            .to_owned(),
        ];
        table.row(
            [Cell::from(s.name.as_str()), Cell::new(&outcome, mood)]
                .into_iter()
                .chain(figures.map(Cell::from))
                .take(columns),
        );
    }
    table
}

/// Returns a table with a line for each scenario: its result, median and slowest recovery, loss, split-brain and
/// anomaly. The number of runs is in the heading if all scenarios have the same, and else after each name.
pub(super) fn of_databases(scenarios: &[&ScenarioResult]) -> Table {
    // With a column for the runs, the names of drills would not fit into 100 characters.
    let runs_of_first = scenarios.first().map(|it| it.summary.runs);
    let common_runs = runs_of_first.filter(|runs| scenarios.iter().all(|it| it.summary.runs == *runs));
    let title = match common_runs {
        Some(runs) => format!("scenario ({} each)", plural(runs, "run")),
        None => "scenario (runs)".to_owned(),
    };
    let mut table = Table::new(&[&title, "result", "recovery", "slowest", "lost", "split-brain", "anomaly"])
        .right(&[2, 3, 4, 5, 6]);
    for scenario in scenarios {
        let s = &scenario.summary;
        let name =
            if common_runs.is_some() { s.name.clone() } else { format!("{} ({})", s.name, count(s.runs)) };
        let (outcome, mood) = s.short_outcome();
        let [median, slowest] = recovery_in_cells(scenario);
        let mark = if s.shortened_outage().is_some() { LEFT_OUT_MARK } else { "" };
        table.row([
            Cell::from(name),
            Cell::new(&outcome, mood),
            median.into(),
            (slowest + mark).into(),
            loss_in_a_cell(s).into(),
            split_brain_in_a_cell(s).into(),
            s.anomaly_in_a_cell().into(),
        ]);
    }
    explain_marks(scenarios, &mut table);
    table
}

/// Returns the median and the slowest value of the figure that the objective applies to, as the report does.
fn recovery_in_cells(scenario: &ScenarioResult) -> [String; 2] {
    if let Some(gap) = judged_gap(scenario) {
        let median = ms_or(write_gaps(scenario).map(|all| all.p50));
        return [format!("{GAP_MARK}{median}"), format!("{GAP_MARK}{}", waited(&gap))];
    }
    let rto = scenario.summary.recovery();
    let unnoticed = unnoticed(scenario);
    ["p50", "max"].map(|name| match unnoticed {
        Some(gap) => format!("< {}", ms(gap)),
        None if rto.samples == 0 => "-".to_owned(),
        None => percentile(rto, name),
    })
}

fn loss_in_a_cell(s: &ScenarioSummary) -> String {
    let writes = damage::most_lost(&s.rpo).unwrap_or_else(|| "?".to_owned());
    let at_least = if s.rpo.runs_with_nothing_left > 0 || s.rpo.judges_longest && s.rpo.lasts_with_fault {
        "> "
    } else {
        ""
    };
    match s.rpo.judged_ms_max() {
        Some(span) if span > 0.0 => format!("{writes} in {at_least}{}", ms(span)),
        _ => writes,
    }
}

fn split_brain_in_a_cell(s: &ScenarioSummary) -> String {
    if let Some(lost) = s.lost_to_alternating_primaries() {
        return format!("{} lost", count(lost));
    }
    match s.split_brain.runs {
        0 => "-".to_owned(),
        _ if s.split_brain.shared_address.is_some() => format!("{} (address)", ms(s.split_brain.ms_max)),
        _ => ms(s.split_brain.ms_max),
    }
}

fn explain_marks(scenarios: &[&ScenarioResult], table: &mut Table) {
    if scenarios.iter().any(|it| judged_gap(it).is_some()) {
        table.note(format!("{GAP_MARK} write gap: the longest time between two writes that were kept"));
    }
    for s in scenarios.iter().map(|scenario| &scenario.summary) {
        if let Some(words) = s.shortened_outage().and_then(outage::left_out) {
            table.note(format!("{LEFT_OUT_MARK} {}: {words}", s.name));
        }
    }
}

/// A line for each system, with the median and the slowest recovery of all of its runs.
pub(super) fn by_system(scenarios: &[&ScenarioResult]) -> Table {
    let mut table = Table::new(&[
        "system",
        "scenarios passed",
        "runs",
        "recovery",
        "slowest",
        "most lost",
        "two primaries",
    ])
    .right(&[1, 2, 3, 4, 5, 6]);
    let mut systems: Vec<&str> = scenarios.iter().map(|s| s.summary.system.as_str()).collect();
    systems.compact_sort();
    systems.dedup();
    for system in systems {
        let own: Vec<&ScenarioResult> =
            scenarios.iter().copied().filter(|s| s.summary.system == system).collect();
        let passed = own.iter().filter(|s| s.summary.verdict == Verdict::Ok).count();
        let sum = |read: fn(&ScenarioSummary) -> u64| own.iter().map(|s| read(&s.summary)).sum::<u64>();
        let recoveries = recoveries(&own);
        let show = |sample: Option<Sample>| {
            let above = if sample.is_some_and(|sample| sample.censored) { "> " } else { "" };
            format!("{above}{}", ms_or(sample.map(|sample| sample.value)))
        };
        let median = recoveries.quantile(500).map(|q| Sample { value: q.value, censored: q.censored });
        let lost = own.iter().filter_map(|s| s.summary.rpo.most_lost_writes()).max();
        let mood = match own.iter().any(|s| s.summary.expected_damage().is_some()) {
            _ if passed < own.len() => Mood::Bad,
            true => Mood::Plain,
            false => Mood::Good,
        };
        table.row([
            Cell::from(system),
            Cell::new(&format!("{passed} of {}", own.len()), mood),
            count(sum(|s| s.runs)).into(),
            show(median).into(),
            show(recoveries.max()).into(),
            lost.map_or_else(|| "?".to_owned(), |lost| plural(lost, "write")).into(),
            format!("in {}", plural(sum(|s| s.split_brain.runs), "run")).into(),
        ]);
    }
    table
}

fn recoveries(scenarios: &[&ScenarioResult]) -> Distribution {
    scenarios.iter().flat_map(|s| s.gathered().recovery.sorted().to_vec()).collect()
}
