//! Recognises the states from which a server is meant to recover only with an operator. They break no promise.

use crate::description::Description;
use crate::plan::Plan;
use firedrill_checkers::record::{Fact, Records};
use firedrill_servers::Job;
use serde::{Deserialize, Serialize};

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
pub(crate) fn needed<'a>(description: &'a Description, plan: &Plan, records: &Records) -> Option<&'a str> {
    let has_lost_power = plan.loses_power();
    let is_needed = |repair: &&Repair| {
        (has_lost_power || !repair.after_power_loss)
            && lines(records).any(|(_, line)| line.contains(&repair.log))
    };
    let unfinished =
        || description.jobs.iter().find(|job| is_unfinished(job, records)).map(|job| &*job.reason);
    description.needs_operator.iter().find(is_needed).map(|it| it.reason.as_str()).or_else(unfinished)
}

fn is_unfinished(job: &Job, records: &Records) -> bool {
    records.topology.nodes.iter().any(|node| node.name == job.node)
        && !lines(records).any(|(node, line)| node == job.node && line.starts_with(&job.done))
}

/// The log lines, each with the name of its node.
pub(crate) fn lines(records: &Records) -> impl Iterator<Item = (&str, &str)> {
    records.observations.iter().filter_map(|seen| match &seen.fact {
        Fact::Note(line) => Some((records.topology.nodes[usize::from(seen.node.0)].name.as_str(), &**line)),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resharding_is_unfinished_until_its_last_line() {
        let job = &firedrill_servers::Catalog::built_in().by_id("cluster").unwrap().jobs[0];
        let is_open = |begins_after: &str| {
            let reshard = serde_json::json!({"from": "node-1", "to": "node-2", "first": 0, "last": 1, "begins_after": begins_after});
            let scenario = serde_json::json!({"name": "a", "system": {"cluster": {"reshard": reshard}}, "duration": "5s"});
            let scenario = serde_json::from_value(scenario).unwrap();
            is_unfinished(job, &firedrill_engine::run::run(&scenario, 1, &crate::lab::with_log()).records)
        };
        assert_eq!(["1s", "1000s"].map(is_open), [false, true]);
        assert!(!is_unfinished(job, &Records::default()));
    }
}
