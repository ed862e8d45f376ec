//! Injects faults into pods and nodes. An operator acts through `kubectl`, and a failure must last until the control plane has noticed it.

use super::{Injection, Platform, Reason, Rollout, Setting, Victim};
use crate::drills::fault::{self, Fault, Target};
use crate::drills::profile::{Upgrade, millis};
use crate::drills::standard::{BEYOND_RECOVERY_MS, RESTART_MS, in_words, ms};
use crate::scenario::faults::{Command, Runbook};
use crate::topology::NodeRole;
use crate::topology::{PodFacts, SeenPod};

/// The node controller has marked a silent node after 50 s and one of its rounds of 5 s.
const NOTICED_MS: u64 = 55_000;
/// Pods tolerate an unreachable node for this long.
const TOLERATED_MS: u64 = 300_000;
/// Most pods end long before their grace period does, which some operators set to half an hour.
const GRACE_MAX_MS: u64 = 120_000;
/// With this patch, a StatefulSet replaces only the pods that an operator deletes.
const ON_DELETE: &str = r#"{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}"#;
pub const DELETE: &str = "kubectl delete --namespace $NAMESPACE --wait=false";
pub const POD: &str = "--namespace $NAMESPACE pod/$POD";

/// Returns the commands that wait until a deleted pod has a ready successor of the same name.
pub fn await_successor(timeout: &str) -> String {
    // The successor may not exist at once, which `kubectl wait` takes for an error.
    format!(
        "for pause in 1 2 4 8 16 32; do kubectl get {POD} && break; sleep $pause; done; \
         kubectl wait --for condition=Ready {POD} --timeout {timeout}"
    )
}

pub struct Kubernetes<'a> {
    pub setting: Setting<'a>,
    pub pods: &'a PodFacts,
}

impl Kubernetes<'_> {
    /// The time from a pod's arrival on its node until its containers run.
    pub fn start(&self) -> u64 {
        millis(self.pods.start_time)
    }

    /// The time from the deletion of a pod until it has ended.
    pub fn stopping(&self) -> u64 {
        self.grace(&Target::Data).min(GRACE_MAX_MS) + 3_000
    }

    /// The time from the deletion of a pod without data until its successor is ready.
    fn empty_replacement(&self) -> u64 {
        self.stopping() + millis(self.pods.ready_time)
    }

    /// The time from the deletion of a pod until its successor is ready, for which that may have to load or copy the declared data.
    pub fn replacement(&self) -> u64 {
        self.empty_replacement() + self.setting.topology.size.rebuild.map_or(0, millis)
    }

    /// The time that a rolling update of the data nodes may take.
    pub fn rollout(&self) -> u64 {
        self.replacement() * self.pods.count as u64 + self.setting.recovery
    }

    /// Returns the workloads that roll the data nodes, as arguments of `kubectl`.
    pub fn workloads(&self) -> Result<String, Reason> {
        match self.pods.rolling_workloads.is_empty() {
            true => Err("no StatefulSet of the manifests rolls the data nodes"),
            false => Ok(Vec::from_iter(self.pods.rolling_workloads.iter().map(String::as_str)).join(" ")),
        }
    }

    /// Returns the command of a runbook that deletes each replica's pod in turn, and waits for its successor.
    fn replace_replicas(&self) -> Result<String, Reason> {
        let rolls = |pod: &SeenPod| {
            let owner = pod.name.rsplit_once('-').map(|(name, _)| format!("statefulset/{name}"));
            owner.is_some_and(|owner| self.pods.rolling_workloads.contains(&owner))
        };
        if !self.pods.seen.iter().filter(|pod| pod.data_container.is_some()).all(rolls) {
            return Err("a data node belongs to no StatefulSet that rolls");
        }
        self.check_primary_stays()?;
        let shards = 0..self.setting.topology.shards.max(1);
        let replicas = Vec::from_iter(shards.map(|shard| format!("replicas:{shard}"))).join("+");
        let timeout = ms(self.rollout());
        Ok(format!("{replicas} kubectl delete {POD} --timeout {timeout}; {}", await_successor(&timeout)))
    }

    /// Fails if the pod on a lost node would be evicted before that node is back.
    pub fn check_primary_stays(&self) -> Result<(), Reason> {
        match self.outage() > TOLERATED_MS {
            true => Err("within this RTO, Kubernetes would replace the old primary with the new release"),
            false => Ok(()),
        }
    }

    /// The name that a data node's container has in its pod.
    pub fn data_container(&self) -> &str {
        self.pods
            .seen
            .iter()
            .find_map(|pod| Some(&*pod.containers[pod.data_container?].0))
            .unwrap_or_default()
    }

    /// Returns the command that deletes a pod at once, with its volumes.
    fn destruction(&self) -> String {
        let claims = if self.pods.has_claims { format!("{DELETE} pvc $CLAIMS && ") } else { String::new() };
        format!("{claims}{DELETE} pod $POD --force")
    }
}

impl Platform for Kubernetes<'_> {
    fn setting(&self) -> Setting<'_> {
        self.setting
    }

    fn kill(&self, victim: &Victim) -> Injection {
        let description = format!("The {} is killed, and the kubelet restarts it.", victim.own("container"));
        Injection::lasting(self.long(), fault::kill(&victim.target), description)
    }

    fn restarter(&self) -> &'static str {
        "the kubelet"
    }

    fn stop(&self, victim: &Victim) -> Injection {
        Injection {
            fault: fault::command(&victim.target, &format!("{DELETE} pod $POD")).into(),
            description: format!(
                "The {} is deleted, with its hooks and its grace period.",
                victim.own("pod")
            ),
            down: None,
            lasts: self.replacement(),
        }
    }

    fn wipe(&self, victim: &Victim) -> Result<Injection, Reason> {
        if !self.pods.has_claims {
            return Err("the pods have no claims, so `pod-deleted` loses their data already");
        }
        Ok(Injection::lasting(
            self.setting.recovery.max(RESTART_MS) + self.start(),
            fault::command(&victim.target, &self.destruction()),
            format!("The {} and its volumes are deleted at once.", victim.own("pod")),
        ))
    }

    fn power_off(&self, victim: &Victim) -> Injection {
        let down = self.outage();
        let description = format!("The {} loses power for {}.", victim.own("node"), in_words(down));
        Injection::lasting(down + self.start(), fault::host_crash(&victim.target, down), description)
    }

    fn lose_zone(&self, victim: &Victim) -> Result<Injection, Reason> {
        let down = self.outage().max(NOTICED_MS + TOLERATED_MS + BEYOND_RECOVERY_MS);
        let description = format!(
            "The {} loses power for {}, so that Kubernetes evicts its pods.",
            victim.own("zone"),
            in_words(down)
        );
        let zone = Target::ZoneOf(victim.target.clone().into());
        Ok(Injection::lasting(down + self.start(), fault::host_crash(&zone, down), description))
    }

    fn power_cycle_all(&self) -> Injection {
        Injection::lasting(
            self.setting.recovery.max(RESTART_MS) + millis(self.pods.ready_time),
            fault::host_crash(&Target::all(&self.pods.nodes), RESTART_MS),
            "All nodes lose power for a moment, so all pods start together.".to_owned(),
        )
    }

    fn recreate_all(&self) -> Result<(Vec<Fault>, Injection), Reason> {
        // The command runs once for each target, so one member stands for its pod.
        let mut places = Vec::new();
        let mut names = Vec::new();
        for role in [NodeRole::Data, NodeRole::Arbiter, NodeRole::Proxy] {
            for member in self.setting.topology.members.iter().filter(|it| it.role == role) {
                if !places.contains(&&member.place) {
                    places.push(&member.place);
                    names.push(member.name.as_str());
                }
            }
        }
        let delete =
            Command { each: true, ..fault::command(&Target::all(&names), &format!("{DELETE} pod $POD")) };
        let description =
            "The pods of all members are deleted together, and their successors get the same claims.";
        let injection = Injection {
            fault: delete.into(),
            description: description.to_owned(),
            down: None,
            lasts: self.rollout(),
        };
        Ok((Vec::new(), injection))
    }

    fn isolate(&self, victim: &Victim) -> Injection {
        let node = Victim::new(victim.target.clone(), &format!("the {}", victim.own("node")));
        Injection::isolation(&node, self.outage())
    }

    /// The StatefulSet chooses the order, so no member is named.
    fn upgrade(&self, upgrade: &Upgrade, rollout: Rollout) -> Result<Vec<(Target, Injection)>, Reason> {
        let workloads = self.workloads()?;
        let timeout = ms(self.rollout());
        // A command runs once for each of its targets, and any data node gives it the namespace.
        let first = self.setting.topology.names(NodeRole::Data)[0];
        let kubectl = format!("{first} kubectl --namespace $NAMESPACE");
        let set = format!("{kubectl} set image {workloads} {}={}", self.data_container(), upgrade.to);
        let wait =
            format!("data kubectl rollout status --namespace $NAMESPACE {workloads} --timeout {timeout}");
        let commands = match rollout {
            Rollout::All => vec![set, wait],
            Rollout::Back => vec![format!("{kubectl} rollout undo {workloads}"), wait],
            Rollout::AllButPrimary => {
                vec![
                    format!("{kubectl} patch {workloads} --type merge --patch '{ON_DELETE}'"),
                    set,
                    self.replace_replicas()?,
                ]
            }
        };
        // A runbook repeats a failed command for a minute.
        let lasts = self.rollout() + 60_000;
        let injection =
            Injection { fault: Runbook::new(commands).into(), description: String::new(), down: None, lasts };
        Ok(vec![(Target::Data, injection)])
    }

    fn grace(&self, _: &Target) -> u64 {
        millis(self.pods.grace_period)
    }

    fn outage(&self) -> u64 {
        self.setting.outlasted().max(NOTICED_MS) + BEYOND_RECOVERY_MS
    }

    /// A pod ends, and its successor waits in a back-off. The caller adds the time for the data.
    fn comeback(&self) -> u64 {
        self.empty_replacement() + NOTICED_MS
    }

    fn alone(&self, name: &str) -> Target {
        Target::Pod(name.to_owned())
    }

    fn destroy_command(&self) -> Option<String> {
        Some(self.destruction())
    }
}
