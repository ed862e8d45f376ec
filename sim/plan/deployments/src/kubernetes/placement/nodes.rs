//! Lists the nodes of a cluster in the order in which a packing scheduler fills them.

use crate::kubernetes::Config;
use firedrill_contract::terms::CompactSort;
use firedrill_kubelet::{node_place, standard_labels};
use serde_json::{Value, json};

pub(super) struct Node {
    pub(super) name: String,
    zone: String,
    pub(super) labels: Value,
}

/// The part of a cluster that one failure takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Domain {
    Node,
    Zone,
}

impl Domain {
    pub(super) fn of(self, node: &Node) -> &str {
        match self {
            Domain::Node => &node.name,
            Domain::Zone => &node.zone,
        }
    }

    pub(super) fn noun(self) -> &'static str {
        match self {
            Domain::Node => "node",
            Domain::Zone => "zone",
        }
    }

    pub(super) fn topology_key(self) -> &'static str {
        match self {
            Domain::Node => "kubernetes.io/hostname",
            Domain::Zone => "topology.kubernetes.io/zone",
        }
    }

    /// Returns how many of them these nodes form. The nodes of a zone must follow each other.
    pub(super) fn count_in(self, nodes: &[Node]) -> usize {
        nodes.chunk_by(|a, b| self.of(a) == self.of(b)).count()
    }
}

/// The nodes of a zone follow each other, so that pods which must avoid each other's nodes still fill one zone.
pub(super) fn of(config: &Config) -> Vec<Node> {
    let mut numbers = Vec::from_iter(1..=config.nodes);
    numbers.compact_sort_by_key(|number| ((number - 1) % config.zones.max(1), *number));
    let node = |number: u8| {
        let (name, zone, _) = node_place(number, config.zones);
        let mut labels = standard_labels(number, config.zones);
        for (key, values) in &config.node_labels {
            let value = values.iter().cycle().nth(usize::from(number - 1));
            labels.extend(value.map(|value| (key.clone(), value.clone())));
        }
        Node { name, zone, labels: json!(labels) }
    };
    numbers.into_iter().map(node).collect()
}
