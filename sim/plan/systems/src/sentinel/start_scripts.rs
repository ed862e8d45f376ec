//! Models how the start scripts and clients of Helm charts find the sentinels: through host names that resolve to the
//! current pods.

use super::{Config, PORT_SENTINEL, group_name};
use firedrill_contract::SocketAddrV4;
use firedrill_protocols::redis::config::hosts::Hosts;
use firedrill_protocols::sentinel::SentinelSystem;
use firedrill_protocols::sentinel::data_node::Question;
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::{HostIndex, Resolution};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A script that starts a data node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StartScript {
    /// The script asks the sentinels for the primary and starts the node as its replica, as Bitnami's charts do.
    AsksSentinels,
    /// The script asks the sentinels only in a pod that replaces another one (`new_address`), as CloudPirates' charts
    /// do. A process that restarts in the same pod uses its existing configuration file.
    AsksSentinelsInNewPods,
}

/// The sentinels, and the names by which those dial them who know any.
pub(super) struct Known {
    addresses: Vec<SocketAddrV4>,
    pub(super) hosts: Hosts,
}

impl Config {
    /// The sentinels' host names for those who use them though sentinels and data nodes know addresses only.
    pub(super) fn known_sentinels(
        &self,
        build: &mut Builder<SentinelSystem>,
        machines: &[HostIndex],
        hosts: &Hosts,
    ) -> Known {
        let addresses: Vec<SocketAddrV4> =
            machines.iter().map(|host| build.address(*host, PORT_SENTINEL)).collect();
        let are_wanted = self.client.sentinels_by_name || self.data.start_script.is_some();
        if self.knows_names() || !are_wanted {
            return Known { addresses, hosts: hosts.clone() };
        }
        let named = addresses.iter().zip(1..).map(|(at, number)| (*at.ip(), format!("sentinel-{number}")));
        let named: Vec<_> = named.collect();
        for (ip, name) in &named {
            build.names().everywhere(name, Resolution::Ip(*ip));
        }
        Known { addresses, hosts: Hosts::new(named.into_iter().map(|(ip, name)| (ip, name.into()))) }
    }

    /// What the script of the data node at this place asks. The sentinel of its own pod comes last: it may not have started yet.
    pub(super) fn question(&self, known: &Known, at: usize, group: u16) -> Question {
        let mut sentinels = known.addresses.clone();
        let count = sentinels.len().max(1);
        sentinels.rotate_left((at + 1) % count);
        Question { sentinels, hosts: known.hosts.clone(), group: group_name(group).into() }
    }
}
