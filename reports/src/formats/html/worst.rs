//! Renders the timelines of the runs with the longest recovery, for a campaign that has too many scenarios to
//! draw them all.

use super::legend::legend;
use super::parts::figure;
use crate::formats::svg::swimlanes;
use crate::result::{Campaign, StoredRun};
use firedrill_contract::terms::CompactSort;
use maud::{Html, html};

/// Runs that are drawn.
const WORST: usize = 10;

/// Draws the [`WORST`] recorded runs with the longest recoveries of the campaign. Runs that never recovered come first,
/// and runs without an outage are left out.
pub(super) fn worst(campaign: &Campaign) -> Html {
    let mut runs: Vec<(f64, usize, &StoredRun)> = Vec::new();
    for (index, result) in campaign.scenarios.iter().enumerate() {
        let time = |run: &StoredRun| {
            let span = run.measurement.rto.judged()?;
            Some(if span.censored { f64::MAX } else { span.ms }).filter(|ms| *ms > 0.0)
        };
        runs.extend(result.stored.iter().filter_map(|run| Some((time(run)?, index, run))));
    }
    runs.compact_sort_by(|a, b| b.0.total_cmp(&a.0).then(a.1.cmp(&b.1)).then(a.2.seed.cmp(&b.2.seed)));
    let drawn = runs.iter().take(WORST).enumerate().map(|(at, (_, index, run))| {
        let name = &campaign.scenarios[*index].summary.name;
        let whole = campaign.recorded(name, run);
        let pictures = whole.map(|run| swimlanes::swimlanes(&format!("worst{at}"), name, &run));
        html! {
            h3 { (name) ", seed " (run.seed.0) } "\n"
            @if let Some(picture) = pictures.into_iter().flatten().next() {
                (figure("wide", &picture.svg, &picture.caption))
                (legend(&picture.svg))
            }
            pre { (run.replay) } "\n"
        }
    });
    html! {
        @if !runs.is_empty() { h2 { "The longest recoveries" } "\n" }
        @for run in drawn { (run) }
    }
}
