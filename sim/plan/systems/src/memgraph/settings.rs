//! Defines the settings of the system `memgraph`. The defaults are those of Memgraph and its drivers.

use crate::release::Release;
use firedrill_contract::settings;
use firedrill_contract::units::Bytes;
use firedrill_protocols::memgraph::client::Bank;
use firedrill_protocols::memgraph::coordinator::Choice;
use firedrill_protocols::memgraph::quirks::Quirks;
use firedrill_protocols::memgraph::settings::{
    ClientSettings, ClusterSettings, InstanceSettings, OperatorSettings, RaftSettings, RollingUpdate,
};
use firedrill_protocols::memgraph::state::Mode;
use firedrill_protocols::memgraph::version::Version;
use firedrill_protocols::proxy::settings::Service;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{IntoDeserializer, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;

settings! {
    /// Settings of the system `memgraph`. The defaults are those of Memgraph and its drivers.
    pub struct Config {
        /// The release of Memgraph. It decides which reply a client gets when a SYNC replica does not confirm a write,
        /// whether MAIN waits for its replicas one after another, and some rules of administration. The model describes
        /// 3.12 and 3.13. An older release runs as 3.12 with its known bugs, and never passes.
        version: Release<Version> = Version::V3_12.into(),
        /// The release that a process runs after it restarts, as after an upgrade of the image. Two releases run
        /// together until the last process has restarted.
        #[serde(skip_serializing_if = "Option::is_none")]
        upgrade_to: Option<Version> = None,
        /// The number of coordinators. With 0, as in the free edition, there is no automatic failover, and clients
        /// connect to MAIN by the host name `main.example.com`.
        coordinators: u16 = 3,
        /// The person who promotes a replica when there are no coordinators. Without an operator, only `command` faults
        /// change roles.
        #[serde(skip_serializing_if = "Option::is_none")]
        operator: Option<OperatorSettings> = None,
        /// The replication mode of each data instance, with one entry per instance. The first instance becomes MAIN.
        instances: Vec<Mode> = vec![Mode::Sync; 3],
        /// The number of instances, counted from the last, that run but are not registered yet.
        unregistered: u16 = 0,
        /// The number of coordinators, counted from the last, that run but are not members yet.
        spare_coordinators: u16 = 0,
        /// How a failover chooses the new MAIN.
        choice: Choice = Choice::Commits,
        /// Whether failovers follow the design of v2.16 to v2.20, in which a failover is a sequence of calls and Raft
        /// entries under a lock.
        locked_failover: bool = false,
        /// Whether each coordinator and the instance with the same number have their own region. If false, all share
        /// one region.
        regions: bool = false,
        /// The cluster's settings.
        settings: ClusterSettings = ClusterSettings::default(),
        /// The settings of Raft between the coordinators.
        raft: RaftSettings = RaftSettings::default(),
        #[serde(flatten)]
        instance: InstanceSettings = InstanceSettings::default(),
        /// How much data an instance may hold (`--memory-limit`), as one limit for all instances or a list with one
        /// limit each. The data of the workload and of `load` count towards it. Snapshots from MAIN and restarts are
        /// not limited.
        #[serde(skip_serializing_if = "MemoryLimits::is_empty")]
        memory_limit: MemoryLimits = MemoryLimits::default(),
        /// How the routing clients behave.
        client: ClientSettings = ClientSettings::default(),
        /// The host names of the nodes, and the zones in which they resolve.
        names: NameSettings = NameSettings::default(),
        /// The readiness probe of the load balancer, which checks for an open port. The load balancer forwards to any
        /// coordinator that passes it. Without this setting, all clients are sent to `coordinator-1`.
        #[serde(skip_serializing_if = "Option::is_none")]
        service: Option<Service> = None,
        /// Network policies that block connections between zones.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        policies: Vec<Policy> = Vec::new(),
        /// A rolling update that restarts every process, one after another.
        #[serde(skip_serializing_if = "Option::is_none")]
        rolling_update: Option<RollingUpdate> = None,
        /// Adds a bank workload, in which each append also moves money between accounts and each read audits the
        /// accounts.
        #[serde(skip_serializing_if = "Option::is_none")]
        bank: Option<Bank> = None,
        /// The names of the known bugs to switch on.
        quirks: Quirks = Quirks::default(),
    }
}

/// The memory limits of data instances: none, one for all, or one for each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemoryLimits(Vec<Bytes>);

impl MemoryLimits {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// That of an instance. The last one of a list is also that of the instances after it.
    pub(super) fn of(&self, instance: usize) -> Option<Bytes> {
        self.0.get(instance).or(self.0.last()).copied()
    }
}

impl Serialize for MemoryLimits {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.as_slice() {
            [all] => all.serialize(serializer),
            each => each.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for MemoryLimits {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OneOrEach;
        impl<'de> Visitor<'de> for OneOrEach {
            type Value = MemoryLimits;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a size such as \"2GiB\", or a list with one for each instance")
            }

            fn visit_str<E: serde::de::Error>(self, all: &str) -> Result<MemoryLimits, E> {
                Ok(MemoryLimits(vec![Bytes::deserialize(all.into_deserializer())?]))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<MemoryLimits, A::Error> {
                let mut limits = Vec::new();
                while let Some(limit) = list.next_element()? {
                    limits.push(limit);
                }
                Ok(MemoryLimits(limits))
            }
        }
        deserializer.deserialize_any(OneOrEach)
    }
}

impl JsonSchema for MemoryLimits {
    fn schema_name() -> Cow<'static, str> {
        "MemoryLimits".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let size = generator.subschema_for::<Bytes>();
        json_schema!({ "anyOf": [size, { "type": "array", "items": size }] })
    }
}

/// A network policy that blocks connections by host name. In the blocked zone, the affected names resolve to a
/// firewall. Processes that connect by address, such as the operator, are not affected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Policy {
    /// The zone whose connections are blocked, such as `clients`, `outside` or `zone-1`.
    pub from: String,
    /// The destination, which is a node or a whole zone. For example, `zone-1` has the first coordinator and the first
    /// instance.
    pub to: String,
    /// What happens to a blocked connection attempt.
    pub how: Denial,
}

/// What happens to a blocked connection attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Denial {
    /// The attempt is refused at once.
    Reject,
    /// The attempt gets no response.
    BlackHole,
}

fn is_none(count: &u16) -> bool {
    *count == 0
}

settings! {
    /// Settings of host names and zones. Every node has an internal name (`data-1.internal`), which resolves in all
    /// zones of the cluster, and an external name (`data-1.example.com`), which resolves everywhere.
    #[derive(Copy)]
    pub struct NameSettings {
        /// Whether clients are in the zone `outside`, where internal names do not work.
        clients_outside: bool = false,
        /// The number of clients, counted from the first, that stay in the cluster's network despite `clients_outside`.
        #[serde(skip_serializing_if = "is_none")]
        clients_inside: u16 = 0,
        /// How external names fail inside the cluster's network. By default they work there too.
        #[serde(skip_serializing_if = "Option::is_none")]
        external_inside: Option<Hidden> = None,
        /// The first port of Services of type NodePort. Each external name then answers only at its own port, and the
        /// coordinators get the first ports.
        #[serde(skip_serializing_if = "Option::is_none")]
        node_port: Option<u16> = None,
        /// Whether DNS is split-horizon. Outside the cluster, each external name then resolves to the server's load
        /// balancer in the zone `load-balancers`. Inside the cluster's network, it resolves to the server itself.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        split_horizon: bool = false,
        /// Whether a coordinator returns internal names to clients that reached it by an internal name. Memgraph does
        /// not do this, but Neo4j's single servers do.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        as_reached: bool = false,
        /// How internal names fail in the zone `outside`.
        internal_outside: Hidden = Hidden::Unknown,
        /// The name under which data instances are registered for clients.
        instances: Advertised = Advertised::External,
        /// The name under which coordinators are registered for clients.
        coordinators: Advertised = Advertised::External,
        /// The source of a coordinator's own entry in the routing table.
        self_bolt_address: SelfBoltAddress = SelfBoltAddress::Registered,
    }
}

/// How a host name fails in a zone where it is not valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Hidden {
    /// The name does not resolve.
    Unknown,
    /// The name resolves to an address that never answers.
    BlackHole,
}

/// The name under which a server is advertised to clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Advertised {
    /// Clients get the internal name.
    Internal,
    /// Clients get the external name.
    External,
    /// Clients get the external name with Bolt's own port, as when an operator forgets about the NodePort.
    ExternalBoltPort,
    /// Clients get the name of a load balancer that all coordinators share. It leads to `coordinator-1` until the name
    /// is changed. This is for coordinators only.
    LoadBalancer,
}

/// The source of a coordinator's own entry in the routing table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SelfBoltAddress {
    /// The entry comes from the coordinator's registration, as it does since v3.0.
    Registered,
    /// The first coordinator publishes the name by which its Raft peers know it, as it does up to v2.22 (Memgraph issue
    /// 2528).
    Hostname,
}
