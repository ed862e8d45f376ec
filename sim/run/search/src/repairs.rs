//! Recognises the states from which a server is meant to recover only with an operator. They break no promise.

use crate::description::Description;
use crate::excuses::{Excuse, Excuses};
use crate::plan::Plan;
use firedrill_checkers::record::{Fact, FaultKind, FaultRecord, Life, Observation, Records, Role};
use firedrill_gallery::profiles::Job;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Repair {
    /// A part of the log line that shows the state.
    log: String,
    /// Whether the same line would show a bug unless its node has just lost power.
    #[serde(default)]
    after_power_loss: bool,
    reason: String,
}

/// A server that has announced a role, and has then run for this many microseconds, has read its files.
const STARTED_AFTER: u64 = 1_000_000;

/// Returns the log lines of this run that show a state which needs an operator.
pub(crate) fn excuses(repairs: &[Repair], plan: &Plan, records: &Records) -> Excuses {
    let excuse = |seen: &Observation| {
        let Fact::Note(line) = &seen.fact else { return None };
        let mut matching = repairs.iter().filter(|it| line.contains(&it.log));
        let repair = matching.find(|it| !it.after_power_loss || follows_power_loss(seen, records))?;
        let is_cause = |it: &&FaultRecord| it.began.at <= seen.instant.at && it.targets.contains(&seen.node);
        let mut faults = records.journal.faults.iter().filter(is_cause);
        let cause = faults.rfind(|it| match it.fault_kind() {
            FaultKind::Command | FaultKind::DelayThreads => false,
            kind => kind == FaultKind::HostCrash || !repair.after_power_loss,
        });
        Some(Excuse {
            node: records.topology.nodes[usize::from(seen.node.0)].name.clone(),
            line: line.to_string(),
            reason: repair.reason.clone(),
            after: cause.map(|it| it.label.clone()),
            settings: plan.settings.iter().map(|it| it.label.clone()).collect(),
            runs: 1,
        })
    };
    Excuses::of_run(records.observations.iter().filter_map(excuse))
}

/// Whether the node of a line has lost power, and has not started successfully since. Later damage is the server's own work.
fn follows_power_loss(line: &Observation, records: &Records) -> bool {
    let earlier =
        records.journal.life.iter().filter(|it| it.node == line.node && it.instant.at <= line.instant.at);
    let lives = Vec::from_iter(earlier.map(|it| (it.life, it.instant.at.0)));
    // A machine can also lose power while its server is down, which its life does not show.
    let is_loss = |it: &&FaultRecord| {
        it.fault_kind() == FaultKind::HostCrash
            && it.began.at <= line.instant.at
            && it.targets.contains(&line.node)
    };
    let Some(loss) = records.journal.faults.iter().rfind(is_loss) else { return false };
    let roles = records
        .observations
        .iter()
        .filter(|it| it.node == line.node && matches!(it.fact, Fact::Role(Role::Primary | Role::Replica)));
    !lives.windows(2).any(|pair| {
        let &[(Life::Up, began), (Life::Killed, ended)] = pair else { return false };
        let has_served =
            |it: &Observation| began <= it.instant.at.0 && it.instant.at.0 + STARTED_AFTER <= ended;
        began > loss.began.at.0 && roles.clone().any(has_served)
    })
}

/// Returns the reason of a job that an operator must finish.
pub(crate) fn unfinished_job<'a>(description: &'a Description, records: &Records) -> Option<&'a str> {
    description.jobs.iter().find(|job| is_unfinished(job, records)).map(|job| &*job.reason)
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
    fn a_power_loss_excuses_only_its_own_node_and_only_until_that_has_started() {
        let is_excused = |faults: serde_json::Value| {
            let scenario = serde_json::json!({"name": "a", "system": {"sentinel": {}}, "duration": "30s", "faults": faults});
            let scenario = serde_json::from_value(scenario).unwrap();
            let mut records = firedrill_engine::run::run(&scenario, 1, &crate::lab::with_log()).records;
            let is_of_node =
                |it: &&Observation| records.topology.nodes[usize::from(it.node.0)].name == "data-2";
            let mut line = records.observations.iter().rfind(is_of_node).unwrap().clone();
            line.instant.at = records.end;
            line.fact = Fact::Note("a bad file".into());
            records.observations.push(line);
            let repair =
                Repair { log: "bad file".to_owned(), after_power_loss: true, reason: "fix it".to_owned() };
            !excuses(&[repair], &Plan::default(), &records).is_empty()
        };
        let loss =
            |node| serde_json::json!({"host_crash": {"target": node, "at": "8s", "restart_after": "1s"}});
        let kill = |at| serde_json::json!({"crash": {"target": "data-2", "at": at, "restart_after": "1s"}});
        assert!(is_excused(serde_json::json!([loss("data-2")])));
        assert!(is_excused(serde_json::json!([loss("data-2"), kill("9100ms")])));
        assert!(!is_excused(serde_json::json!([loss("data-3")])));
        assert!(!is_excused(serde_json::json!([loss("data-2"), kill("15s")])));
    }

    #[test]
    fn a_resharding_is_unfinished_until_its_last_line() {
        let job = &firedrill_gallery::profiles::Catalog::built_in().by_id("cluster").unwrap().jobs[0];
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
