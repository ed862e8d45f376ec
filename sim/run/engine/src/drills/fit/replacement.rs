//! Replaces data pods that no StatefulSet rolls: by the commands of their operator, or else by deleting one after another.

use super::{Fit, SequenceStep};
use crate::drills::fault::{self, Timed};
use crate::drills::platform::kubernetes::{Kubernetes, POD, await_successor};
use crate::drills::platform::{Reason, Rollout};
use crate::drills::profile::{OperatorCommands, Switchover};
use crate::drills::standard::ms;
use crate::scenario::faults::Runbook;
use crate::topology::NodeRole;

const IDENTIFIER: &str = "--ignore-not-found --output jsonpath='{.metadata.uid}{\"\\n\"}'";
/// The commands of a profile write this for the image of an upgrade.
const IMAGE: &str = "$IMAGE";

/// The steps of a replacement, with the sentence that describes them.
pub struct Replacement {
    pub description: &'static str,
    pub steps: Vec<SequenceStep>,
}

impl Fit<'_> {
    /// Restarts all data pods with the same image.
    pub fn restart_of_pods(&self, cluster: &Kubernetes<'_>) -> Result<Replacement, Reason> {
        let mut data_pods = cluster.pods.seen.iter().filter(|pod| pod.data_container.is_some());
        if data_pods.any(|pod| pod.metadata["name"].as_str().is_some_and(|name| name != pod.name)) {
            return Err(
                "the pods of the data nodes have generated names, so `rolling-restart` takes its place",
            );
        }
        let operator = &self.profile.operator;
        if let Some(words) = &operator.restart {
            // Some operators restart the primary within its pod, which only their own condition can tell.
            let replaced =
                if operator.finished.is_some() { self.all_but_primaries() } else { "data".to_owned() };
            let steps = vec![self.by_operator(cluster, words, &replaced)];
            return Ok(Replacement { description: "The operator restarts each data node.", steps });
        }
        if cluster.pods.on_delete_workloads.is_empty() && self.names(NodeRole::Operator).is_empty() {
            return Err("neither a StatefulSet of the manifests nor an operator replaces the data nodes");
        }
        Ok(Replacement {
            description: "Each pod of the data nodes is deleted when the one before is ready again, and the primary's last.",
            steps: self.by_deletion(cluster, None, Rollout::All),
        })
    }

    /// Gives the data pods another image, or their first one again.
    pub fn upgrade_of_pods(
        &self,
        cluster: &Kubernetes<'_>,
        new_image: &str,
        rollout: Rollout,
    ) -> Result<Vec<SequenceStep>, Reason> {
        let first = self.topology.members.iter().find(|it| it.role == NodeRole::Data);
        let old_image = first.map_or("", |it| &it.image);
        let image = if rollout == Rollout::Back { old_image } else { new_image };
        if let Some(words) = &self.profile.operator.upgrade {
            if rollout == Rollout::AllButPrimary {
                return Err("the operator does not pause before the primary's turn");
            }
            return Ok(vec![self.by_operator(cluster, &words.replace(IMAGE, image), "data")]);
        }
        let workloads = Vec::from_iter(cluster.pods.on_delete_workloads.iter().map(String::as_str));
        if workloads.is_empty() {
            return Err(
                "no StatefulSet of the manifests has the data nodes, and no command is known for their operator",
            );
        }
        if rollout == Rollout::AllButPrimary {
            cluster.check_primary_stays()?;
        }
        let container = cluster.data_container();
        let change =
            format!("kubectl --namespace $NAMESPACE set image {} {container}={image}", workloads.join(" "));
        Ok(self.by_deletion(cluster, Some(&change), rollout))
    }

    fn on_first_member(&self, words: &str) -> String {
        format!("{} {words}", self.names(NodeRole::Data)[0])
    }

    /// Returns the target for the replicas of all shards, or for all data nodes if none is known to be a replica.
    fn all_but_primaries(&self) -> String {
        if !self.topology.has_primary || self.topology.replicas() == 0 {
            return "data".to_owned();
        }
        let shards = 0..self.topology.shards.max(1);
        Vec::from_iter(shards.map(|shard| format!("replicas:{shard}"))).join("+")
    }

    /// A runbook repeats a failed command for a minute.
    fn runbook_step(&self, commands: Vec<String>, lasts: u64) -> SequenceStep {
        SequenceStep { faults: vec![Runbook::new(commands).starting(self.start())], lasts: lasts + 60_000 }
    }

    /// Gives the operator a command, and waits until the `replaced` pods have ready successors.
    fn by_operator(&self, cluster: &Kubernetes<'_>, words: &str, replaced: &str) -> SequenceStep {
        let OperatorCommands { finished, .. } = &self.profile.operator;
        let timeout = ms(cluster.rollout());
        // A pod that has been replaced already has another identifier, and its deletion must not be awaited.
        let wait = format!(
            "{replaced} kubectl get {POD} {IDENTIFIER} > now; \
             if grep -qxf now old-$POD; then kubectl wait --for delete {POD} --timeout {timeout}; fi; {}",
            await_successor(&timeout)
        );
        let mut commands = vec![
            format!("{replaced} kubectl get {POD} {IDENTIFIER} > old-$POD"),
            self.on_first_member(words),
            wait,
        ];
        commands.extend(
            finished.iter().map(|words| self.on_first_member(&format!("{words} --timeout {timeout}"))),
        );
        self.runbook_step(commands, cluster.rollout())
    }

    /// Deletes the replicas in turn. When the deployment has recovered, the primary hands its role over if it can, and is deleted too.
    fn by_deletion(
        &self,
        cluster: &Kubernetes<'_>,
        change: Option<&str>,
        rollout: Rollout,
    ) -> Vec<SequenceStep> {
        let timeout = ms(cluster.rollout());
        let replace = |target: &str| {
            format!("{target} kubectl delete {POD} --timeout {timeout}; {}", await_successor(&timeout))
        };
        let others = self.all_but_primaries();
        let first = change.map(|words| self.on_first_member(words)).into_iter().chain([replace(&others)]);
        let mut steps = vec![self.runbook_step(first.collect(), cluster.rollout())];
        if rollout == Rollout::AllButPrimary || others == "data" {
            return steps;
        }
        let shards = 0..self.topology.shards.max(1);
        let primaries = Vec::from_iter(shards.map(|shard| fault::Target::PrimaryOfShard(shard).to_string()));
        // The targets of a runbook are chosen when it begins, so the deletion finds the former primary.
        let handover = self.lossless_switchover().map(|words| format!("primary {words}"));
        let last = handover.into_iter().chain([replace(&primaries.join("+"))]);
        steps.push(self.runbook_step(last.collect(), cluster.replacement() + self.recovery));
        steps
    }

    fn lossless_switchover(&self) -> Option<&str> {
        match (&self.profile.switchover, &self.profile.usual_switchover) {
            _ if self.topology.shards > 1 => None,
            (Some(words), _) | (None, Some(Switchover::Primary(words))) => Some(words),
            _ => None,
        }
    }
}
