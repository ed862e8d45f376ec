//! Draws the deployment of a recorded run as it was before the first fault. The picture is made of boxes, which a phone can wrap.

use crate::result::Campaign;
use crate::run::lanes::{Lane, lanes, role_word};
use firedrill_checkers::record::{NodeClass, Role};
use maud::{Html, html};

/// Each group with the arrow that leads to it, and the most nodes that it names.
const GROUPS: [(NodeClass, &str, &str, usize); 4] = [
    (NodeClass::Client, "", "Clients", 2),
    (NodeClass::Data, "→", "Data nodes", 9),
    (NodeClass::Arbiter, "←", "Arbiters of failovers", 5),
    (NodeClass::Service, "", "Other members", 3),
];

/// This node carries out the commands of faults, and is no part of the deployment.
const OPERATOR: &str = "operator";

/// It is empty if the scenarios test different deployments, or if no run was recorded.
pub(super) fn picture(campaign: &Campaign) -> Html {
    let cover = &campaign.cover;
    let is_one = cover.topology.len() == 1 || cover.are_drills && cover.sources.len() == 1;
    if !is_one {
        return Html::default();
    }
    let recorded = (0..campaign.scenarios.len()).find_map(|at| super::worst_run(campaign, at));
    let Some(run) = recorded else { return Html::default() };
    let drawn = lanes(&run.records);
    let first_fault = run.records.journal.faults.iter().map(|it| it.began.at).min().unwrap_or(drawn.end);
    let role = |lane: &Lane| {
        let last = lane.roles.iter().rfind(|it| it.from < first_fault);
        if lane.class == NodeClass::Data { last.map(|it| it.what) } else { None }
    };
    html! {
        div.deployment role="group" aria-label="The deployment" {
            @for (class, arrow, heading, most) in GROUPS {
                @let nodes = Vec::from_iter(drawn.lanes.iter().filter(|lane| lane.class == class && lane.name != OPERATOR));
                @if !nodes.is_empty() {
                    @if !arrow.is_empty() { span.arrow aria-hidden="true" { (arrow) } }
                    div {
                        small { (heading) }
                        @for lane in nodes.iter().take(most) {
                            span.data[class == NodeClass::Data].primary[role(lane) == Some(Role::Primary)] {
                                (lane.name) @if let Some(role) = role(lane) { ", " (role_word(role)) }
                            }
                            " "
                        }
                        @if nodes.len() > most { "and " (nodes.len() - most) " more" }
                    }
                }
            }
        }
        "\n"
    }
}
