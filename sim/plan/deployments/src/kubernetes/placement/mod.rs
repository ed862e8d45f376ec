//! Works out what the rules of a running cluster allow: which pods may share a node or a zone, and which may be evicted together.
//!
//! `groups` lists the pods that stand in for each other. `forecast` applies their `rules` as the scheduler would, from which `spreading`
//! words warnings and `crowding` chooses the placements for the drills. `budgets` warns about disruption budgets. In a run, the real
//! `scheduler` places the pods.

mod budgets;
mod crowding;
mod forecast;
mod groups;
mod nodes;
mod rules;
pub(super) mod scheduler;
mod spreading;
#[cfg(test)]
mod tests;

use super::kind::pod_template;
use super::manifests::Manifests;
use super::{Config, DiscoveredCluster};
use crate::discovery::summary::Quorum;
use budgets::Budget;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::Crowding;
use firedrill_kubelet::object::{Object, has_ended};
use firedrill_kubelet::{Cluster, Slot};
use forecast::Forecast;
use groups::{Member, Pod};
use nodes::Domain;
use serde_json::Value;

/// The pods of a first start, with their rules.
pub(super) struct Rules {
    forecast: Forecast,
    groups: Vec<groups::Group>,
}

impl Rules {
    pub(super) fn new(
        cluster: &Cluster,
        manifests: &Manifests,
        discovered: &DiscoveredCluster,
        quorums: &[Quorum],
    ) -> Rules {
        let config = &discovered.config;
        let pod = |slot: &Slot| {
            let object = cluster.pods().find(|pod| pod.uid() == slot.pod.uid() && !has_ended(pod))?;
            let own = config.containers.iter().filter(|it| it.pod == slot.names[0]);
            let members = own.map(|it| Member {
                name: it.name.clone(),
                role: it.role,
                shard: it.shard,
                is_primary: discovered.primary.as_ref() == Some(&it.name),
            });
            Some(Pod {
                name: slot.names[0].clone(),
                workload: slot.workload().unwrap_or_else(|| slot.group.clone()),
                members: members.collect(),
                is_pinned: is_pinned(slot, manifests),
                object: object.clone(),
            })
        };
        let mut pods = Vec::from_iter(cluster.slots().iter().filter_map(pod));
        pods.compact_sort_by_key(|pod| {
            (pod.object["metadata"]["creationTimestamp"].text().to_owned(), pod.name.len(), pod.name.clone())
        });
        Rules::of_pods(pods, config, quorums)
    }

    fn of_pods(pods: Vec<Pod>, config: &Config, quorums: &[Quorum]) -> Rules {
        Rules { groups: groups::of(&pods, quorums), forecast: Forecast { pods, nodes: nodes::of(config) } }
    }

    /// Adds the warnings, and the placements for the drills. `get` asks the API server.
    pub(super) fn add_to(
        &self,
        discovered: &mut DiscoveredCluster,
        manifests: &Manifests,
        get: &mut dyn FnMut(&str) -> Value,
    ) {
        discovered.warnings.extend(self.warnings(manifests, get));
        let crowding = self.crowding();
        if crowding == <[Crowding; 2]>::default() || scheduler::can_pack(&get("/version")) {
            discovered.pods.crowding = crowding;
        } else {
            let warning = "the drills of nodes and zones keep the default placement, because packing the pods needs Kubernetes 1.25";
            discovered.warnings.push(warning.to_owned());
        }
    }

    fn warnings(&self, manifests: &Manifests, get: &mut dyn FnMut(&str) -> Value) -> Vec<String> {
        let written = manifests.objects().filter(|it| it["kind"] == "PodDisruptionBudget");
        let mut budgets = Vec::from_iter(written.map(|it| Budget::new(it, manifests.namespace_of(it), true)));
        // A request changes the course of the start, so it is made only where an operator may have budgets of its own.
        if manifests.has_operator() {
            let live = get("/apis/policy/v1/poddisruptionbudgets");
            if let Some(items) = live["items"].as_array() {
                let is_written = |it: &Value| budgets.iter().any(|own| own.is(it));
                budgets = items.iter().map(|it| Budget::new(it, it.namespace(), is_written(it))).collect();
            }
        }
        let of_budgets = budgets::warnings(&self.forecast.pods, &self.groups, &budgets);
        [spreading::warnings(&self.forecast, &self.groups), of_budgets].concat()
    }

    /// Returns the placements for the drills that lose a node, and for those that lose a zone.
    fn crowding(&self) -> [Crowding; 2] {
        [Domain::Node, Domain::Zone].map(|domain| crowding::of(&self.forecast, &self.groups, domain))
    }
}

/// Whether the manifests name the node of a pod, or may tie it to one with a volume of their own.
fn is_pinned(slot: &Slot, manifests: &Manifests) -> bool {
    manifests.objects().any(|it| {
        let names_node = pod_template(it)["spec"]["nodeName"] == slot.pod["spec"]["nodeName"];
        let is_local_volume = it["kind"] == "PersistentVolume" && it["spec"]["nodeAffinity"].is_object();
        names_node && slot.pod.name().starts_with(it.name()) || is_local_volume && !slot.claims().is_empty()
    })
}
