//! Defines what the simulation has seen inside real programs, and what can prove the story of a drill.

use super::NodeIndex;
use super::cluster::Cluster;
use super::roll_calls::Growth;
use super::state::State;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The facts that neither the clients nor the logs can show.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Witnessed {
    /// Whether the simulation could look into the programs. It cannot on a real engine, which leaves the sets empty.
    pub sees_inside: bool,
    /// The index of each cut in the journal, with each data node that a client, a proxy or an application has reached during it.
    pub reached: BTreeSet<(u32, NodeIndex)>,
    /// The entries of `reached` that got only traffic in which writes cannot be told from health checks.
    pub unreadable: BTreeSet<(u32, NodeIndex)>,
    /// The data nodes that still have a volume on which their data first was, with its path.
    pub kept_data: BTreeSet<(NodeIndex, String)>,
    /// The other volumes that a restore has not destroyed, by their paths.
    pub kept_volumes: BTreeSet<String>,
    /// The servers that have run with another image, and whether that gave them another program. It is `None` without containers.
    pub upgraded: Option<BTreeSet<(NodeIndex, bool)>>,
    /// The reason why the user's own data was not counted.
    pub lack_of_inventory: Option<String>,
    /// The lists of the servers that have grown since the start.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub grown: Vec<Growth>,
    /// The state of the containers before the first fault and after each recovery.
    pub state: State,
    /// Only runs in Kubernetes have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<Cluster>,
}
