//! Compares scenarios side by side. All scenarios with the tag `compare:METRIC` become the rows of one table
//! for that metric, which shows the cost of each variant of a plan.

use crate::result::{Campaign, Figure, ScenarioResult};
use crate::table::Table;
use crate::text::{Style, count, of_metric};
use firedrill_checkers::expect::registry::{self, Metric};

/// The mark of such a tag.
const TAG: &str = "compare:";

/// One table.
pub struct SideBySide {
    /// What is compared.
    pub metric: &'static Metric,
    /// One row a scenario, in the campaign's order.
    pub rows: Vec<Row>,
}

/// One scenario in it: figures as people read them.
#[derive(Debug, PartialEq, Eq)]
pub struct Row {
    /// Its name.
    pub scenario: String,
    /// Runs that have the metric; inert ones are left out.
    pub runs: u64,
    /// Smallest, median and largest value.
    pub min: String,
    /// The middle one.
    pub median: String,
    /// A lower bound (`> 70 s`) if some run ended before its value was known.
    pub max: String,
    /// Most acknowledged writes lost in a run.
    pub lost: String,
}

/// The tables of a campaign; a table needs two scenarios.
pub fn tables(campaign: &Campaign) -> Vec<SideBySide> {
    let mut tables: Vec<SideBySide> = Vec::new();
    for scenario in &campaign.scenarios {
        for metric in metrics(scenario) {
            let Some(row) = row(scenario, metric) else { continue };
            match tables.iter_mut().find(|table| table.metric.name == metric.name) {
                Some(table) => table.rows.push(row),
                None => tables.push(SideBySide { metric, rows: vec![row] }),
            }
        }
    }
    tables.retain(|table| table.rows.len() > 1);
    tables
}

/// What a scenario asks to be compared by. A tag that names no metric asks for nothing.
fn metrics(scenario: &ScenarioResult) -> impl Iterator<Item = &'static Metric> {
    scenario.summary.tags.iter().filter_map(|tag| registry::find(tag.strip_prefix(TAG)?))
}

/// Returns the smallest, median and largest value of a metric in one scenario, or `None` if no run measured it. A value
/// that is only a lower bound is marked with `>`.
fn row(scenario: &ScenarioResult, metric: &Metric) -> Option<Row> {
    let gathered = scenario.gathered();
    let (_, figure) = gathered.figures.iter().find(|(known, _)| known.0.name == metric.name)?;
    let Figure { samples, min, p50, max, censored, .. } = *figure;
    // Runs whose value is a lower bound come after all others.
    let known = samples - censored;
    let show = |value: f64, place: u64| {
        let value = of_metric(metric.name, value);
        if place > known { format!("> {value}") } else { value }
    };
    Some(Row {
        scenario: scenario.summary.name.clone(),
        runs: samples,
        min: show(min, 1),
        median: show(p50, samples.div_ceil(2)),
        max: show(max, samples),
        lost: super::damage::most_lost(&scenario.summary.rpo).unwrap_or_else(|| "?".to_owned()),
    })
}

impl SideBySide {
    /// The table for a terminal, without colours.
    pub fn text(&self) -> String {
        self.table().text(usize::MAX, Style::Plain)
    }

    /// The same, to be fitted to a width.
    pub fn table(&self) -> Table {
        let metric = format!("{}:", self.metric.name);
        let head = [metric.as_str(), "runs", "min", "median", "max", "lost"];
        let mut table = Table::new(&head).right(&[1, 2, 3, 4, 5]);
        for row in &self.rows {
            let Row { scenario, runs, min, median, max, lost } = row;
            table.row([scenario, &count(*runs), min, median, max, lost].map(String::as_str));
        }
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::{RunLine, ScenarioSummary, Seed};
    use firedrill_checkers::measure::Span;

    fn scenario(name: &str, tag: &str, gaps: &[f64]) -> ScenarioResult {
        let line = |(at, gap): (usize, &f64)| {
            let mut line = RunLine { seed: Seed(at as u64), ..RunLine::default() };
            line.measurement.rto.write_gap = Some(Span { ms: *gap, censored: *gap > 60_000.0 });
            line
        };
        ScenarioResult {
            summary: ScenarioSummary {
                name: name.to_owned(),
                tags: vec![tag.to_owned()],
                ..ScenarioSummary::default()
            },
            lines: gaps.iter().enumerate().map(line).collect(),
            stored: Vec::new(),
        }
    }

    fn campaign(scenarios: Vec<ScenarioResult>) -> Campaign {
        Campaign { scenarios, ..Campaign::default() }
    }

    #[test]
    fn variants_stand_beside_each_other_and_a_lower_bound_is_marked() {
        let campaign = campaign(vec![
            scenario("crash", "compare:write_gap", &[7_000.0, 6_000.0, 70_000.0]),
            scenario("other", "cluster", &[1.0]),
            scenario("notify", "compare:write_gap", &[40.0, 50.0, 30.0]),
        ]);
        let tables = tables(&campaign);
        assert_eq!(tables.len(), 1);
        let rows: Vec<(&str, &str, &str)> =
            tables[0].rows.iter().map(|r| (r.scenario.as_str(), r.median.as_str(), r.max.as_str())).collect();
        assert_eq!(rows, [("crash", "7.00 s", "> 70.0 s"), ("notify", "40 ms", "50 ms")]);
        assert!(tables[0].text().contains("median"));
        let mut markdown = Vec::new();
        crate::Report::write(&crate::markdown::Markdown, &campaign, &mut markdown).unwrap();
        assert!(String::from_utf8(markdown).unwrap().contains("| notify | 3 | 30 ms | 40 ms | 50 ms | ? |"));
    }

    #[test]
    fn one_scenario_alone_and_an_unknown_metric_make_no_table() {
        let alone = campaign(vec![scenario("crash", "compare:write_gap", &[1.0])]);
        assert!(tables(&alone).is_empty());
        let unknown = ["a", "b"].map(|name| scenario(name, "compare:beauty", &[1.0]));
        assert!(tables(&campaign(unknown.into())).is_empty());
    }
}
