//! Gives the addresses of a drill's details and of its page in the viewer. A link exists only if its target does.

use super::{Details, timeline_of};
use crate::result::{Campaign, ScenarioSummary};
use maud::{Html, html};

#[derive(Clone, Copy)]
pub(super) struct Links<'a> {
    pub details: Details,
    /// The positions of the scenarios that have a page of the viewer in the folder of the report.
    pub timelines: &'a [usize],
}

impl Links<'_> {
    pub fn details(self, index: usize, scenario: &ScenarioSummary) -> String {
        self.details.link(index, scenario)
    }

    pub fn timeline(self, index: usize, scenario: &ScenarioSummary) -> Option<String> {
        self.timelines.contains(&index).then(|| timeline_of(scenario))
    }

    /// Renders the name of a scenario as a link to its details.
    pub fn by_name(self, campaign: &Campaign, name: &str) -> Option<Html> {
        let index = campaign.scenarios.iter().position(|it| it.summary.name == name)?;
        Some(html! { a href=(self.details(index, &campaign.scenarios[index].summary)) { (name) } })
    }
}

/// Renders the button that opens a run in the viewer.
pub(super) fn viewer(address: Option<String>) -> Html {
    html! { @if let Some(address) = address { a.viewer.screen href=(address) { "Open in the viewer →" } } }
}
