//! Puts the nodes of a model on the machines that the files give them.

use super::cluster::shards_of_replicas;
use super::machines::{numbered, shared};
use super::{Deployment, Kind};
use firedrill_checkers::text::listed;
use firedrill_contract::terms::CompactSort;
use serde_json::json;

/// The machine of each process. Equal numbers mean the same machine.
#[derive(Debug, Default)]
pub(crate) struct Placement {
    /// The primary comes first. The nodes of a cluster may have any order.
    pub data: Vec<usize>,
    /// The sentinels or the coordinators.
    pub arbiters: Vec<usize>,
    pub proxy: Option<usize>,
}

impl Placement {
    /// Returns the sentinels' machines in an order in which each has the number of the data node beside it, where it can.
    fn paired(&self) -> Vec<usize> {
        let mut left = self.arbiters.clone();
        let mut take = |machine: &usize| Some(left.remove(left.iter().position(|own| own == machine)?));
        let beside: Vec<Option<usize>> =
            (0..self.arbiters.len()).map(|at| take(self.data.get(at)?)).collect();
        let mut left = left.into_iter();
        beside.into_iter().filter_map(|machine| machine.or_else(|| left.next())).collect()
    }

    /// Returns the machines of a cluster in the order of its nodes. As with `redis-cli --cluster create`, the primaries are spread over
    /// the machines, and a replica avoids the machine of its primary.
    fn spread(&self, shards: &[u32]) -> Vec<usize> {
        let mut nodes: Vec<(usize, usize)> = Vec::new();
        for machine in &self.data {
            nodes.push((nodes.iter().filter(|(_, other)| other == machine).count(), *machine));
        }
        nodes.compact_sort();
        let mut placed: Vec<usize> = nodes.into_iter().map(|(_, machine)| machine).collect();
        let mut left = placed.split_off(shards.len());
        let turn = left.len().min(1);
        left.rotate_left(turn);
        for shard in shards_of_replicas(shards) {
            let apart = left.iter().position(|machine| *machine != placed[shard]);
            placed.push(left.remove(apart.unwrap_or(0)));
        }
        placed
    }
}

impl Deployment {
    /// Lets the drills lose the processes of a machine together.
    pub fn place(&mut self, placement: &Placement) {
        let processes = match self.kind {
            Kind::Sentinel => return self.place_watched(placement),
            Kind::Cluster if placement.data.len() == self.nodes as usize => {
                numbered("node", &placement.spread(&self.shards))
            }
            Kind::Memgraph => {
                [numbered("data", &placement.data), numbered("coordinator", &placement.arbiters)].concat()
            }
            Kind::Cluster | Kind::Programs => return,
        };
        self.machines = shared(processes);
        self.used.extend(in_words(&self.machines));
        if self.kind == Kind::Cluster && !self.machines.is_empty() {
            self.assumed.push(
                "primaries and replicas are spread over the machines as by `redis-cli --cluster create`"
                    .to_owned(),
            );
        }
    }

    fn place_watched(&mut self, placement: &Placement) {
        // Such sentinels are beside the data nodes already, and their addresses mean another server on each machine.
        if self.system["sentinel"]["monitors_loopback"] == true {
            return;
        }
        let sentinels = placement.paired();
        let (data, proxy) =
            (numbered("data", &placement.data), numbered("haproxy", placement.proxy.as_slice()));
        self.machines = shared([data, numbered("sentinel", &sentinels), proxy].concat());
        self.used.extend(in_words(&self.machines));
        if !sentinels.is_empty() && placement.data.starts_with(&sentinels) {
            // Unlike `machines`, this setting also applies to the scenarios that the user adds.
            self.system["sentinel"]["placement"] = json!("with_data");
            self.machines.retain(|names| names.len() > 2 || !names[1].starts_with("sentinel"));
        }
    }
}

/// Returns a sentence for each machine that processes share.
pub(crate) fn in_words(machines: &[Vec<String>]) -> impl Iterator<Item = String> {
    machines.iter().map(|names| format!("{} share a machine", listed(names)))
}
