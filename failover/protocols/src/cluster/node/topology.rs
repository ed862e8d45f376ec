//! This module builds the replies to CLUSTER SLOTS, SHARDS, NODES and INFO.

use super::ClusterNode;
use crate::cluster::bus::{Flags, NodeId};
use crate::cluster::settings::{EndpointType, NodeSpec};
use crate::contract::Endpoint;
use crate::redis::wire::message::Reply;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use firedrill_contract::terms::CompactSort;

fn text(text: &str) -> Reply {
    Reply::Text(text.into())
}

/// Empty for a node whose address was lost.
fn ip_text(spec: &NodeSpec) -> String {
    let ip = spec.client.ip();
    if ip.is_unspecified() { String::new() } else { format!("{ip}") }
}

impl ClusterNode {
    /// Replicas that can be read: neither failed nor without data.
    fn usable_replicas(&self, primary: NodeId) -> impl Iterator<Item = NodeId> + '_ {
        let replicas = self.table.replicas_of(primary);
        replicas.filter(|&id| !self.table.flags(id).any(Flags::FAIL) && self.offset_of(id) != 0)
    }

    fn offset_of(&self, id: NodeId) -> u64 {
        if id == self.table.me { self.my_offset() } else { self.table.peer(id).offset }
    }

    pub(crate) fn slots_reply(&self) -> Reply {
        let mut entries = Vec::new();
        for id in self.table.ids().filter(|&id| self.table.is_voter(id)) {
            let replicas: Vec<NodeId> = self.usable_replicas(id).collect();
            for &(first, last) in self.table.peer(id).slots.ranges() {
                let mut entry =
                    vec![Reply::Integer(first.into()), Reply::Integer(last.into()), self.node_reply(id)];
                entry.extend(replicas.iter().map(|&replica| self.node_reply(replica)));
                entries.push(Reply::Array(entry));
            }
        }
        Reply::Array(entries)
    }

    fn node_reply(&self, id: NodeId) -> Reply {
        let spec = &self.settings.nodes[id.index()];
        let preferred = self.settings.options.preferred_endpoint_type;
        let endpoint = match preferred {
            EndpointType::UnknownEndpoint => Reply::Nil,
            EndpointType::Ip | EndpointType::Hostname => text(&self.host_of(id)),
        };
        // What else is known of where it is.
        let ip = (preferred != EndpointType::Ip).then(|| ("ip", ip_text(spec)));
        let announced = spec.hostname.as_ref().filter(|_| preferred != EndpointType::Hostname);
        let hostname = announced.map(|name| ("hostname", String::from(&**name)));
        let more = ip.into_iter().chain(hostname).flat_map(|(key, value)| [text(key), text(&value)]);
        Reply::Array(vec![
            endpoint,
            Reply::Integer(spec.client.port().into()),
            Reply::Text(format!("{}", id.run_id().0).into()),
            Reply::Array(more.collect()),
        ])
    }

    /// The host that clients are told.
    fn host_of(&self, id: NodeId) -> String {
        match self.settings.endpoint(id) {
            Endpoint::Addr(address) => format!("{}", address.ip()),
            Endpoint::Name(name, _) => String::from(&*name),
        }
    }

    /// Redis 7.0 lists each primary with its replicas, Valkey the nodes that say they are of one shard: there a failed
    /// primary stands beside its successor, here alone.
    pub(crate) fn shards_reply(&self) -> Reply {
        let by_shard_id = self.table.rules.shard_ids;
        let is_head = |&id: &NodeId| match by_shard_id {
            true => !self.table.ids().any(|other| other < id && self.table.same_shard(other, id)),
            false => self.table.is_primary(id),
        };
        let shards = self.table.ids().filter(is_head).map(|head| {
            let nodes: Vec<NodeId> = match by_shard_id {
                true => self.table.ids().filter(|&id| self.table.same_shard(id, head)).collect(),
                false => core::iter::once(head).chain(self.table.replicas_of(head)).collect(),
            };
            self.shard_reply(&nodes)
        });
        Reply::Array(shards.collect())
    }

    fn shard_reply(&self, nodes: &[NodeId]) -> Reply {
        let owner = nodes.iter().find(|&&id| !self.table.peer(id).slots.is_empty());
        let ranges = owner.map_or(&[][..], |&id| self.table.peer(id).slots.ranges());
        let slots = ranges.iter().flat_map(|&(first, last)| [first, last]);
        let slots = slots.map(|slot| Reply::Integer(slot.into())).collect();
        let nodes = nodes.iter().map(|&id| self.shard_member(id)).collect();
        Reply::Map(vec![(text("slots"), Reply::Array(slots)), (text("nodes"), Reply::Array(nodes))])
    }

    fn shard_member(&self, id: NodeId) -> Reply {
        let NodeSpec { client: address, hostname, .. } = &self.settings.nodes[id.index()];
        let (primary, offset) = (self.table.is_primary(id), self.offset_of(id));
        let health = match self.table.flags(id).any(Flags::FAIL) {
            true => "fail",
            false if !primary && offset == 0 => "loading",
            false => "online",
        };
        let mut member = vec![
            (text("id"), text(&format!("{}", id.run_id().0))),
            (text("port"), Reply::Integer(address.port().into())),
            (text("ip"), text(&ip_text(&self.settings.nodes[id.index()]))),
            (text("endpoint"), text(&self.host_of(id))),
        ];
        member.extend(hostname.as_ref().map(|name| (text("hostname"), text(name))));
        member.extend([
            (text("role"), text(if primary { "master" } else { "replica" })),
            (text("replication-offset"), Reply::Integer(offset as i64)),
            (text("health"), text(health)),
        ]);
        Reply::Map(member)
    }

    pub(crate) fn nodes_text(&self) -> String {
        self.table.ids().map(|id| self.node_line(id)).collect()
    }

    fn node_line(&self, id: NodeId) -> String {
        let (beat, peer) = (&self.table.beats[id.index()], self.table.peer(id));
        let spec = &self.settings.nodes[id.index()];
        let mut flags = String::from(if id == self.table.me { "myself," } else { "" });
        flags += if peer.replica_of.is_some() { "slave" } else { "master" };
        for (flag, word) in [
            (Flags::PFAIL, ",fail?"),
            (Flags::FAIL, ",fail"),
            (Flags::NO_ADDRESS, ",noaddr"),
            (Flags::NO_FAILOVER, ",nofailover"),
        ] {
            flags += if beat.flags.any(flag) { word } else { "" };
        }
        let primary = peer.replica_of.map_or_else(|| "-".into(), |primary| format!("{}", primary.run_id().0));
        let link = if id == self.table.me || beat.linked { "connected" } else { "disconnected" };
        let ranges = peer.slots.ranges();
        let slots: String = (ranges.iter())
            .map(|(first, last)| if first == last { format!(" {first}") } else { format!(" {first}-{last}") })
            .collect();
        let open = if id == self.table.me { self.open_slots_text() } else { String::new() };
        let hostname = spec.hostname.as_ref().map_or_else(String::new, |name| format!(",{name}"));
        format!(
            "{} {}:{}@{}{hostname} {flags} {primary} {} {} {} {link}{slots}{open}\n",
            id.run_id().0,
            ip_text(spec),
            spec.client.port(),
            spec.bus.port(),
            beat.ping_sent.0,
            beat.pong_received.0,
            self.table.epoch_of(id),
        )
    }

    /// The slots on their way from and to this node, as `redis-cli --cluster check` looks for them.
    fn open_slots_text(&self) -> String {
        let open = &self.table.open;
        let leaving = open.migrating.iter().map(|(slot, to)| (slot.0, "->-", to));
        let coming = open.importing.iter().map(|(slot, from)| (slot.0, "-<-", from));
        let mut all: Vec<_> = leaving.chain(coming).collect();
        all.compact_sort_by_key(|&(slot, ..)| slot);
        all.iter().map(|(slot, arrow, node)| format!(" [{slot}{arrow}{}]", node.run_id().0)).collect()
    }

    pub(crate) fn info_text(&self) -> String {
        let slots_of = |flags: Flags| -> usize {
            let owners = self.table.ids().filter(|&id| self.table.flags(id).any(flags));
            owners.map(|id| self.table.peer(id).slots.len()).sum()
        };
        let assigned = slots_of(Flags::PRIMARY.with(Flags::REPLICA));
        let (suspected, failed) = (slots_of(Flags::PFAIL), slots_of(Flags::FAIL));
        format!(
            "cluster_state:{}\r\ncluster_slots_assigned:{assigned}\r\ncluster_slots_ok:{}\r\n\
             cluster_slots_pfail:{suspected}\r\ncluster_slots_fail:{failed}\r\n\
             cluster_known_nodes:{}\r\ncluster_size:{}\r\ncluster_current_epoch:{}\r\ncluster_my_epoch:{}\r\n",
            if self.table.state_ok { "ok" } else { "fail" },
            assigned - suspected - failed,
            self.table.ids().count(),
            self.table.size,
            self.table.current_epoch,
            self.table.peer(self.table.my_head()).config_epoch,
        )
    }
}
