//! Recognises the states from which a server is meant to recover only with an operator. They break no promise.

use crate::plan::Plan;
use firedrill_checkers::record::{Fact, Records};
use serde::{Deserialize, Serialize};

const RESHARDER: &str = "resharder";

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Repair {
    /// A part of the log line that shows the state.
    log: String,
    /// Whether the same line would show a bug if no machine had lost power.
    #[serde(default)]
    after_power_loss: bool,
    reason: String,
}

/// Returns the reason for which the system of this run needs an operator, if it does.
pub(crate) fn needed<'a>(repairs: &'a [Repair], plan: &Plan, records: &Records) -> Option<&'a str> {
    let has_lost_power = plan.loses_power();
    let is_needed = |repair: &&Repair| {
        (has_lost_power || !repair.after_power_loss)
            && lines(records).any(|(_, line)| line.contains(&repair.log))
    };
    let open_slot = "an unfinished resharding left a slot open, which needs `redis-cli --cluster fix`";
    repairs
        .iter()
        .find(is_needed)
        .map(|it| it.reason.as_str())
        .or(has_open_slot(records).then_some(open_slot))
}

/// A resharder that waits for a dead node logs nothing, so only the lack of its last line shows this state.
fn has_open_slot(records: &Records) -> bool {
    records.topology.nodes.iter().any(|node| node.name == RESHARDER)
        && !lines(records).any(|(node, line)| node == RESHARDER && line.starts_with("moved "))
}

/// The log lines, each with the name of its node.
pub(crate) fn lines(records: &Records) -> impl Iterator<Item = (&str, &str)> {
    records.observations.iter().filter_map(|seen| match &seen.fact {
        Fact::Note(line) => Some((records.topology.nodes[usize::from(seen.node.0)].name.as_str(), &**line)),
        _ => None,
    })
}
