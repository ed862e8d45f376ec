//! Defines what the discovery stores about each container.

use firedrill_checkers::record::NodeClass;
use firedrill_contract::settings;
use firedrill_contract::{Ipv4Addr, Shard};
use firedrill_engine::topology::NodeRole;
use std::collections::BTreeMap;

settings! {
    /// A container.
    #[schemars(rename = "ComposeContainer")]
    pub struct Node {
        /// The name by which faults and results know the container.
        name: String = String::new(),
        /// The service of the Compose file.
        service: String = String::new(),
        /// The name of the image.
        image: String = String::new(),
        /// The server that it runs, if that is a known one.
        #[serde(skip_serializing_if = "String::is_empty")]
        product: String = String::new(),
        /// How faults and checks treat the container.
        role: NodeRole = NodeRole::Service,
        /// The container's address.
        address: Ipv4Addr = Ipv4Addr::UNSPECIFIED,
        /// The port that clients use.
        #[serde(skip_serializing_if = "Option::is_none")]
        port: Option<u16> = None,
        /// The shard of a node of a Redis or Valkey cluster.
        #[serde(skip_serializing_if = "Option::is_none")]
        shard: Option<u16> = None,
        /// The machine that it shares with other containers. By default it has its own.
        #[serde(skip_serializing_if = "Option::is_none")]
        machine: Option<String> = None,
        /// For a service of a host, the files from which it takes its settings, as seen from the project's folder.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        files: Vec<String> = Vec::new(),
        /// The profiles of the servers that a data node runs, such as `galera`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        profiles: Vec<String> = Vec::new(),
        /// The settings that its server has reported, as far as advice could change them. Names that begin with `client.` are those of the clients.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        settings: BTreeMap<String, String> = BTreeMap::new(),
    }
}

impl Node {
    pub(crate) fn class_and_shard(&self) -> (NodeClass, Option<Shard>) {
        match self.role {
            NodeRole::Data => (NodeClass::Data, Some(Shard(self.shard.unwrap_or(0)))),
            NodeRole::Arbiter => (NodeClass::Arbiter, None),
            _ => (NodeClass::Service, None),
        }
    }
}
