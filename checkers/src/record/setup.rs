//! Defines the facts about a deployment that a cause can state, although no event of the run shows them.

use serde::{Deserialize, Serialize};

/// The facts that the start of a run has shown about its containers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Setup {
    pub settings: Vec<Setting>,
    /// The proxies and poolers between the clients and the data, each with the name of its server.
    pub proxies: Vec<(String, String)>,
    /// The arbiters that a failover can do without.
    pub witnesses: Vec<String>,
    /// The containers that run an arbiter, also beside a data node.
    pub voters: Vec<String>,
    /// The containers that Docker may leave down after their process has exited.
    pub without_restart: Vec<String>,
    /// Whether no program was recognised that would promote a replica.
    pub lacks_manager: bool,
    /// The containers that run an operator.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub operators: Vec<String>,
    /// Whether only an operator promotes a replica. It is false if the servers fail over by themselves, as with Patroni or Sentinel.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub operator_promotes: bool,
}

/// A setting that can be the reason for some kinds of clues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Setting {
    /// The member that has it. It is empty for a setting of the whole cluster.
    pub member: String,
    pub name: String,
    pub value: String,
    /// The kind of the clue.
    pub clue: String,
}

impl Setting {
    pub fn new(member: &str, name: &str, value: &str, clue: &str) -> Setting {
        let [member, name, value, clue] = [member, name, value, clue].map(str::to_owned);
        Setting { member, name, value, clue }
    }
}
