//! Renders a shaded table that shows which faults were injected at which stage of a failover, and with what
//! result.

use super::parts::{Cell, cell, note, styled_cell, table};
use crate::result::ScenarioResult;
use crate::result::gathered::InjectionOutcomes;
use crate::text::{count, ms, plural};
use firedrill_checkers::injections::InjectionStage;
use maud::{Html, html};
use std::collections::BTreeMap;

impl InjectionOutcomes {
    /// Shaded by the share of failed runs: none, below a tenth, below a half, more.
    fn shade(&self) -> &'static str {
        match self.failed * 10 {
            0 => "heat-0",
            tenths if tenths < self.runs => "heat-1",
            tenths if tenths < 5 * self.runs => "heat-2",
            _ => "heat-3",
        }
    }

    fn cell(&self) -> Cell {
        let content = html! {
            (plural(self.runs, "run"))
            @if let Some((censored, time)) = self.worst { @if censored { ", > " } @else { ", to " } (ms(time)) }
            @if self.failed > 0 { br; "✖ " (count(self.failed)) " failed" }
        };
        styled_cell(self.shade(), content)
    }
}

/// The table over these scenarios; empty where no run tells when its faults struck, or all are of one kind and moment.
pub fn faults_by_stage<'a>(scenarios: impl Iterator<Item = &'a ScenarioResult>) -> Html {
    let mut hits: BTreeMap<(String, InjectionStage), InjectionOutcomes> = BTreeMap::new();
    for gathered in scenarios.map(ScenarioResult::gathered) {
        for (met, hit) in &gathered.strikes {
            hits.entry(met.clone()).or_default().add(hit);
        }
    }
    if hits.len() < 2 {
        return Html::default();
    }
    let mut kinds: Vec<&str> = hits.keys().map(|(kind, _)| kind.as_str()).collect();
    kinds.dedup();
    let met: Vec<InjectionStage> =
        InjectionStage::ALL.into_iter().filter(|m| hits.keys().any(|(_, moment)| moment == m)).collect();
    let headings: Vec<&str> = std::iter::once("fault").chain(met.iter().map(|m| m.word())).collect();
    let rows = kinds.iter().map(|kind| {
        let cells = met.iter().map(|moment| {
            hits.get(&((*kind).to_owned(), *moment))
                .map_or_else(|| styled_cell("soft", "–"), InjectionOutcomes::cell)
        });
        std::iter::once(cell(kind)).chain(cells).collect::<Vec<_>>()
    });
    let legend = html! {
        "Columns: what the system was doing when the fault was injected; " em { "calm" } " is before anything else, "
        em { "after" } " follows a settled failover. Cells: runs, their longest recovery, failed runs; the darker, "
        "the larger their share. A run counts in every cell that applies to it."
    };
    html! {
        h3 { "When each fault was injected" } "\n"
        (table(&headings, rows))
        (note(legend))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use firedrill_checkers::injections::InjectedFault;

    #[test]
    fn runs_are_counted_by_the_stage_of_their_faults() {
        let mut campaign = sample::campaign();
        let result = &mut campaign.scenarios[0];
        for line in &mut result.lines {
            line.measurement.strikes.clear();
        }
        assert_eq!(faults_by_stage(std::iter::once(&*result)).into_string(), "");
        let injected =
            |kind: &str, moment| InjectedFault { kind: kind.into(), moment, ..InjectedFault::default() };
        let line = result.lines.iter_mut().find(|line| !line.inert).expect("some run counts");
        line.failures = vec!["x".into()];
        line.measurement.strikes = vec![
            injected("cut", InjectionStage::Calm),
            injected("cut", InjectionStage::Calm),
            injected("crash", InjectionStage::Elect),
        ];
        let page = faults_by_stage(std::iter::once(&*result)).into_string();
        assert_eq!(page.matches("heat-3\">1 run").count(), 2, "{page}");
        assert_eq!(page.matches("<th ").count(), 3, "{page}");
        assert_eq!(page.matches(">–<").count(), 2, "{page}");
    }
}
