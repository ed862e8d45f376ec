//! Defines what a run records about the state of its containers before the first fault and after each recovery.

use super::{NodeIndex, SimTime};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The number of entries in each part of the user's own data, such as the rows of each table.
pub type Counts = BTreeMap<String, u64>;

/// The state that the clients of the workload cannot see.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    /// The user's own data in each data node that has listed it before the first fault.
    pub data: Vec<NodeData>,
    /// The same from the same seed without the faults. That run is made only if something seems to have changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_without_faults: Option<Vec<NodeData>>,
    /// The settings that have stayed weaker after a recovery, each once.
    pub weaker_settings: Vec<WeakerSetting>,
    /// The kills for a failed liveness probe since the first fault, in their order.
    pub liveness_kills: Vec<LivenessKill>,
}

/// The inventories of one data node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeData {
    /// The data node.
    pub node: NodeIndex,
    /// The user as whom it was listed. Another user may see less.
    pub user: String,
    /// Each part that it had before the first fault.
    pub before: BTreeMap<String, Extent>,
    /// The highest count of each part since the last recovery, or `None` if the node was not listed since then.
    pub after: Option<Counts>,
}

/// The numbers of entries that one part had while no fault had begun.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extent {
    /// The lowest count. It is 0 if some inventory lacked the part.
    pub lowest: u64,
    /// The highest count.
    pub highest: u64,
    /// Whether something has deleted entries, as the consumer of a queue does.
    pub has_shrunk: bool,
}

impl NodeData {
    /// Begins with the node's first inventory.
    pub fn new(node: NodeIndex, user: &str, counts: &Counts) -> NodeData {
        let extent = |count| Extent { lowest: count, highest: count, has_shrunk: false };
        let before = counts.iter().map(|(part, count)| (part.clone(), extent(*count))).collect();
        NodeData { node, user: user.to_owned(), before, after: None }
    }

    /// Adds a further inventory from before the first fault.
    pub fn add_before(&mut self, counts: &Counts) {
        for part in counts.keys() {
            self.before.entry(part.clone()).or_default();
        }
        for (part, extent) in &mut self.before {
            let count = counts.get(part).copied();
            extent.has_shrunk |= count < Some(extent.highest);
            extent.lowest = extent.lowest.min(count.unwrap_or(0));
            extent.highest = extent.highest.max(count.unwrap_or(0));
        }
    }

    /// Adds an inventory from after a recovery. The highest count stays, because a replica may still be catching up.
    pub fn add_after(&mut self, counts: &Counts) {
        let after = self.after.get_or_insert_default();
        for (part, count) in counts {
            let highest = after.entry(part.clone()).or_default();
            *highest = (*highest).max(*count);
        }
    }
}

/// A setting of a primary that guarantees less than the primary's did before the first fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WeakerSetting {
    /// The name of the setting.
    pub setting: String,
    /// The primary before the first fault.
    pub first_primary: String,
    /// The value there.
    pub before: String,
    /// The primary after a recovery.
    pub primary: String,
    /// The value there.
    pub after: String,
    /// When the weaker value was first seen.
    pub start_ms: u64,
}

/// The kubelet has stopped a container, because its liveness probe failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LivenessKill {
    /// The container, or the one whose successor it is.
    pub container: String,
    /// When the kubelet decided that.
    pub at: SimTime,
    /// The result of the probe, such as its exit code.
    pub result: String,
}
