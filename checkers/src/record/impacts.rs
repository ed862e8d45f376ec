//! Defines what each fault took away from the deployment. The verdict rule derives from this which time of an outage does not count.

use super::{NodeIndex, SimTime};
use serde::{Deserialize, Serialize};

/// The nodes, links or services that one injection of a fault took away, and for how long.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Impact {
    /// The index of the fault in its scenario. The repetitions of one fault share it, because they are not independent.
    pub fault: u32,
    /// When the fault began.
    pub from: SimTime,
    /// When the fault healed, or else when the run ended. This moment is not included.
    pub until: SimTime,
    /// Whether the fault is an operator's planned action, and so no failure.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_planned: bool,
    /// The nodes that it stopped, froze, isolated from all others, or left without a working disk.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub out: Vec<NodeIndex>,
    /// The pairs of data nodes between which it dropped the traffic in at least one direction. The lower index comes first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub separated: Vec<(NodeIndex, NodeIndex)>,
    /// The service that it withheld.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withheld: Option<Withheld>,
}

impl Impact {
    /// Whether the fault was active at this time.
    pub fn is_active(&self, at: SimTime) -> bool {
        self.from <= at && at < self.until
    }
}

/// Something that a drill can withhold, and that no member of a deployment can replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Withheld {
    /// DNS gave no answer, or an old one.
    Dns,
    /// The application got no request.
    Requests,
    /// A certificate had expired, and nobody had renewed it yet.
    Certificate,
}
