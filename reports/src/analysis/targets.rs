//! Compares targets with measurements for all scenarios that state how much data may be lost. It shows which
//! variants of a plan meet both the recovery target and the loss target, and why the others do not.

use super::scenario::goals::{keeps_loss_target, over_target};
use crate::result::{Campaign, ScenarioResult};
use crate::table::{Cell, Table, wrap};
use crate::text::{Mood, Style, bytes, count, ms, percentile, printable};

/// One scenario against its two targets.
#[derive(Debug, PartialEq, Eq)]
pub struct Row {
    /// Its name.
    pub scenario: String,
    /// Recovery time.
    pub recovery: TargetResult,
    /// Lost bytes.
    pub loss: TargetResult,
    /// Why it keeps them, or cannot, in the scenario's own words.
    pub why: String,
}

/// One target, and whether the runs met it.
#[derive(Debug, PartialEq, Eq)]
pub struct TargetResult {
    /// `None`: nothing was asked for.
    pub met: Option<bool>,
    /// What was measured, and what was asked for.
    pub words: String,
}

impl TargetResult {
    pub(crate) fn text(&self) -> String {
        let word = match self.met {
            Some(true) => "met: ",
            Some(false) => "MISSED: ",
            None => "",
        };
        format!("{word}{}", self.words)
    }
}

impl Row {
    /// Whether everything that was asked for was met.
    pub fn keeps_all(&self) -> bool {
        self.recovery.met != Some(false) && self.loss.met != Some(false)
    }
}

/// The rows of a campaign.
pub fn rows(campaign: &Campaign) -> Vec<Row> {
    campaign.scenarios.iter().filter_map(row).collect()
}

/// Compares a scenario's p99 recovery time and its largest loss in bytes with their targets. Returns `None` unless it
/// has a loss target and the loss was measured. A recovery target is optional.
fn row(result: &ScenarioResult) -> Option<Row> {
    let s = &result.summary;
    let asked = s.loss_target?;
    let worst = s.rpo.bytes_max?;
    let over = result.gathered().lost_bytes.iter().filter(|lost| **lost > asked || asked == 0).count();
    let over = match over as u64 {
        0 => String::new(),
        runs => format!(" ({} of {} runs over)", count(runs), count(s.runs)),
    };
    let measured = percentile(s.recovery(), "p99");
    let recovery = match s.recovery().target {
        Some(target) => TargetResult {
            met: Some(!over_target(s.recovery())),
            words: format!("{measured} of {}", ms(target)),
        },
        None => TargetResult { met: None, words: measured },
    };
    let loss = TargetResult {
        met: Some(keeps_loss_target(s)),
        words: format!("{} of {}{over}", bytes(worst), bytes(asked)),
    };
    Some(Row { scenario: s.name.clone(), recovery, loss, why: s.remark.clone() })
}

/// The table for a terminal, with the reason below each scenario that misses a target; nothing if nothing was asked for.
pub fn text(rows: &[Row], style: Style) -> String {
    text_within(usize::MAX, rows, style)
}

/// The same in lines of at most `width` characters.
pub fn text_within(width: usize, rows: &[Row], style: Style) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["objectives:", "recovery", "largest loss"]);
    for row in rows {
        let cell = |kept: &TargetResult| {
            let mood = match kept.met {
                Some(true) => Mood::Good,
                Some(false) => Mood::Bad,
                None => Mood::Plain,
            };
            Cell::new(&kept.text(), mood)
        };
        table.row([row.scenario.as_str().into(), cell(&row.recovery), cell(&row.loss)]);
        if !row.keeps_all() && !row.why.is_empty() {
            table.note(format!("why: {}", row.why));
        }
    }
    let verdict = wrap(&verdict(rows), width.saturating_sub(2));
    table.text(width, style) + &verdict.iter().map(|line| format!("  {line}\n")).collect::<String>()
}

/// One sentence: how many keep what was asked for, and who does not.
pub(crate) fn verdict(rows: &[Row]) -> String {
    let misses: Vec<String> =
        rows.iter().filter(|row| !row.keeps_all()).map(|row| printable(&row.scenario)).collect();
    let kept = rows.len() - misses.len();
    match misses.len() {
        0 if kept == 1 => "It meets its objectives.".to_owned(),
        0 => format!("All {kept} meet their objectives."),
        _ => format!("{kept} of {} meet their objectives; not {}.", rows.len(), misses.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::{RtoSummary, RunLine, ScenarioSummary};

    fn scenario(name: &str, p99: f64, lost: &[u64]) -> ScenarioResult {
        let line = |lost: &u64| {
            let mut line = RunLine::default();
            line.measurement.rpo.writes = Some(lost / 64);
            line.measurement.rpo.bytes = Some(*lost);
            line
        };
        let mut summary = ScenarioSummary {
            name: name.to_owned(),
            runs: lost.len() as u64,
            loss_target: Some(1_024),
            remark: format!("because of {name}"),
            rto_ms: RtoSummary {
                p99: Some(p99),
                target: Some(45_000.0),
                samples: 300,
                ..RtoSummary::default()
            },
            ..ScenarioSummary::default()
        };
        summary.rpo.bytes_max = lost.iter().copied().max();
        ScenarioResult { summary, lines: lost.iter().map(line).collect(), stored: Vec::new() }
    }

    fn campaign() -> Campaign {
        let nothing_asked =
            ScenarioResult { summary: ScenarioSummary::default(), ..scenario("x", 1.0, &[0]) };
        let scenarios = vec![
            scenario("quorum", 29_000.0, &[0, 0, 1_024]),
            scenario("async", 31_000.0, &[0, 500_000, 300_000]),
            scenario("slow", 46_000.0, &[0]),
            nothing_asked,
        ];
        Campaign { scenarios, ..Campaign::default() }
    }

    #[test]
    fn who_misses_a_target_is_named_with_the_reason_and_the_share_of_runs() {
        let text = text(&rows(&campaign()), Style::Plain);
        assert!(text.contains("met: 31.0 s of 45.0 s") && text.contains("(2 of 3 runs over)"), "{text}");
        assert!(text.contains("why: because of async") && !text.contains("because of quorum"), "{text}");
        assert!(text.contains("MISSED: 46.0 s of 45.0 s"), "{text}");
        assert!(text.ends_with("1 of 3 meet their objectives; not async, slow.\n"), "{text}");
    }

    #[test]
    fn a_campaign_that_was_asked_for_nothing_has_no_table() {
        let mut nothing = campaign();
        nothing.scenarios.drain(..3);
        assert_eq!(text(&rows(&nothing), Style::Plain), "");
    }
}
