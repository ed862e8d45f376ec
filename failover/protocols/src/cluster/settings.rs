//! This module defines a cluster's options and the rules that differ between versions.

use super::Kind;
use super::bus::{NodeId, ShardId};
use super::quirks::Quirks;
use super::slots::SlotSet;
use super::state::Owners;
use crate::contract::{Duration, Endpoint, Shard, SocketAddrV4};
use crate::redis::{self, version::Version};
use crate::units::Span;
use alloc::sync::Arc;
use alloc::vec::Vec;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Declares the rules, and the form in which a scenario changes single ones.
macro_rules! rules {
    ($($(#[$doc:meta])* $rule:ident,)*) => {
        /// The rules in which versions differ, one switch each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub struct Rules {
            $($(#[$doc])* pub $rule: bool,)*
        }

        /// Overrides for individual rules of the chosen version.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, default)]
        pub struct RulesPatch {
            $(
                $(#[$doc])*
                #[serde(skip_serializing_if = "Option::is_none")]
                pub $rule: Option<bool>,
            )*
        }

        impl RulesPatch {
            /// The rules with these changes.
            pub fn apply(self, rules: Rules) -> Rules {
                Rules { $($rule: self.$rule.unwrap_or(rules.$rule),)* }
            }
        }
    };
}

rules! {
    /// Only failure reports from primaries that own slots are counted (valkey #634, 8.0).
    only_voters_report,
    /// Among replicas with equal offsets, the one with the smaller name ranks first (valkey #762, 8.0).
    rank_tie_break,
    /// A primary votes for the replicas of one failed primary at most once in two node timeouts (removed by
    /// valkey #1305, #1356).
    vote_spacing,
    /// A candidate that sees another node win its epoch starts a new election at once (valkey #1009).
    retry_on_lost_epoch,
    /// A manual failover cancels an automatic election that is in progress (valkey 8.1).
    manual_resets_election,
    /// A forced manual failover starts as soon as it is requested (valkey 9). Otherwise, it starts at the next cron
    /// tick.
    force_at_once,
    /// Election delays scale with the node timeout. They also grow with the failed primary's rank among all failed
    /// primaries, and are longer for replicas without data (valkey #1018, 9.0).
    short_election_delay,
    /// A replica that is certain to rank first starts its election at once, and also requests the votes of primaries
    /// that do not yet know of the failure (valkey #2227, 9.1).
    best_ranked_at_once,
    /// A restarted primary votes only when it is sure of the cluster's state (valkey 9.1).
    safe_to_join,
    /// A primary that refuses a vote because of an outdated slot claim tells the candidate who owns the slots (valkey
    /// 9.1).
    refusal_updates,
    /// Nodes tell each other which shard they belong to. When a primary becomes the replica of another node in its
    /// shard, its slots pass to that node (`clusterProcessPacket` of Redis 7.4, 7.2.11 and Valkey 8, valkey #2301).
    shard_ids,
    /// SETSLOT is sent to the replicas first, so a slot migration survives a failover (valkey #445, 8.0).
    replicated_set_slot,
    /// A replica also replaces a failed primary that owns no slots (9.x).
    empty_shards_elect,
    /// A replica's rank can improve while it waits, which shortens its election delay (Valkey). Redis 7.0 only ever
    /// lengthens the delay.
    rank_may_fall,
    /// A node ignores the role and slots in a message whose configuration epoch is older than the one that it knows for
    /// the sender (valkey #1777, #2811, #3084).
    stale_headers_ignored,
    /// An unreachable node is reconnected twenty times per node timeout instead of at every cron tick (valkey #2154,
    /// 9.0). A node without a link gets no pings, so a dead process is often suspected later.
    dials_spaced,
    /// A promoted replica saves and announces its new role just before its event loop next sleeps (valkey #1813, 9.0).
    /// Elections are also decided just before a sleep, so the other nodes learn of the promotion only when something
    /// wakes the new primary, at the latest its next cron tick.
    winners_tell_later,
    /// A node that starts to follow another primary notifies all nodes at once (valkey #1295, 8.1). Otherwise, they learn
    /// it from its next pings.
    followers_tell,
    /// A node is marked as failed when another node answers at its address (valkey #1191, 8.1). Without this rule, it
    /// is not even suspected.
    lost_address_fails,
}

impl Rules {
    /// The rules of a version. Elections are the same in all releases of Redis from 6.2 on.
    pub fn of(version: Version) -> Rules {
        let (since8, since9) = (version >= Version::Valkey8, version >= Version::Valkey9);
        Rules {
            only_voters_report: since8,
            rank_tie_break: since8,
            vote_spacing: !since8,
            retry_on_lost_epoch: since8,
            manual_resets_election: since8,
            force_at_once: since9,
            short_election_delay: since9,
            best_ranked_at_once: since9,
            safe_to_join: since9,
            refusal_updates: since9,
            shard_ids: version >= Version::Redis7_2,
            replicated_set_slot: since8,
            empty_shards_elect: since9,
            rank_may_fall: since8,
            stale_headers_ignored: since9,
            dials_spaced: since9,
            winners_tell_later: since9,
            followers_tell: since8,
            lost_address_fails: since8,
        }
    }
}

/// What a primary does when it is asked to shut down.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HandOver {
    /// The primary waits for its replicas and exits without a handover. The failure detector must notice that it is
    /// gone.
    #[default]
    None,
    /// The primary asks its best replica to run an ordinary manual failover, and waits for it (valkey #939).
    Notify,
    /// The primary pauses writes until its replicas have caught up, tells one of them to take over, and exits
    /// (valkey #1091, shipped in 9.0 as `shutdown-on-sigterm failover`).
    Force,
    /// The form of [`HandOver::Force`] that was reviewed before its release. The primary picks the replica with the
    /// largest acknowledged offset, even if it has not caught up, and tells it on that replica's own connection.
    ForceLargest,
}

/// How nodes are identified to clients in redirections and in the slot map. The cluster bus and replication always use
/// IP addresses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum EndpointType {
    #[default]
    Ip,
    /// Nodes are identified by their announced host names. A node that announces none appears as `?`.
    Hostname,
    /// Nodes are identified only by their ports. The client uses the host that it sent the request to.
    UnknownEndpoint,
}

impl EndpointType {
    /// As `redis.conf` has it.
    pub fn word(self) -> &'static str {
        match self {
            EndpointType::Ip => "ip",
            EndpointType::Hostname => "hostname",
            EndpointType::UnknownEndpoint => "unknown-endpoint",
        }
    }
}

/// One node as the cluster was created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSpec {
    /// Where clients and replicas dial.
    pub client: SocketAddrV4,
    /// Where other nodes dial.
    pub bus: SocketAddrV4,
    /// The host name that it announces, if any.
    pub hostname: Option<Arc<str>>,
    /// Its primary; `None`: it is one.
    pub replica_of: Option<NodeId>,
    /// Its slots at the start, if it is a primary.
    pub slots: SlotSet,
    /// Its configuration epoch at the start; primaries get different ones.
    pub config_epoch: u64,
    /// Shard it says it belongs to at the start.
    pub shard_id: ShardId,
    /// Shard it belongs to at the start, as observations name it.
    pub shard: Shard,
    /// It never stands for an automatic election.
    pub no_failover: bool,
}

settings! {
    /// The options of a cluster's nodes, named as in `redis.conf`. The defaults are those of Redis and Valkey.
    pub struct Options {
        /// How long a node may be silent before it is suspected to have failed.
        #[serde(deserialize_with = "crate::units::in_millis")]
        #[schemars(with = "crate::units::Millis")]
        "cluster-node-timeout" | "node_timeout" => node_timeout: Span = Span::secs(15),
        /// The maximum age of a replica's data, in node timeouts, for the replica to start an election. 0 allows any
        /// age.
        "cluster-replica-validity-factor" | "replica_validity_factor" => replica_validity_factor: u32 = 10,
        /// How many working replicas a primary must keep when one of its replicas migrates to a primary that has none.
        "cluster-migration-barrier" | "migration_barrier" => migration_barrier: u32 = 1,
        /// Whether replicas migrate to primaries that have no replicas.
        "cluster-allow-replica-migration" | "allow_replica_migration" => allow_replica_migration: bool = true,
        /// Whether the cluster stops serving all keys while any slot has no owner.
        "cluster-require-full-coverage" | "require_full_coverage" => require_full_coverage: bool = true,
        /// Whether nodes answer reads while the cluster is down.
        "cluster-allow-reads-when-down" | "allow_reads_when_down" => allow_reads_when_down: bool = false,
        /// How long a manual failover may take.
        #[serde(deserialize_with = "crate::units::in_millis")]
        #[schemars(with = "crate::units::Millis")]
        "cluster-manual-failover-timeout" | "manual_failover_timeout" => manual_failover_timeout: Span = Span::secs(5),
        /// How long the second small message on an outgoing bus link waits for the peer's delayed ACK, because Nagle's
        /// algorithm is enabled on those links. It is zero where a real kernel causes this delay.
        nagle_delay: Span = Span::millis(40),
        /// The average time to rewrite `nodes.conf`, not counting the sync. It varies by up to 50% either way, and the
        /// process is blocked during that time.
        config_save: Span = Span::default(),
        /// The average time that a node is busy after it learns that slots have a new owner. It varies by up to 50%
        /// either way.
        claim_work: Span = Span::default(),
        /// Whether a node keeps running when it cannot save its configuration file
        /// (`cluster-config-save-behavior best-effort`, valkey #1032). Otherwise, it exits.
        save_best_effort: bool = false,
        /// Whether each node announces its machine's current address, as with `cluster-announce-ip $(POD_IP)`.
        /// Otherwise, a node that restarts with a new address keeps reporting the old one.
        "cluster-announce-ip" | "announce_ip" => announce_ip: bool = false,
        /// Whether each node announces the host name of its machine.
        "cluster-announce-hostname" | "announce_hostname" => announce_hostname: bool = false,
        "cluster-preferred-endpoint-type" | "preferred_endpoint_type" => preferred_endpoint_type: EndpointType = EndpointType::Ip,
        /// What a primary does on SIGTERM.
        hand_over: HandOver = HandOver::None,
        /// How long a primary that is shutting down waits for its replicas. With 0, it does not wait.
        #[serde(deserialize_with = "crate::units::in_seconds")]
        #[schemars(with = "crate::units::Seconds")]
        "shutdown-timeout" | "shutdown_timeout" => shutdown_timeout: Span = Span::secs(10),
        /// The primary sends no PING in the replication stream while writes are paused for a shutdown. No release does
        /// this.
        shutdown_blocks_ping: bool = false,
    }
}

/// A cluster's settings; the same at all of its nodes.
#[derive(Clone, Debug)]
pub struct ClusterNodeConfig {
    /// The nodes; a [`NodeId`] is an index into them.
    pub nodes: Vec<NodeSpec>,
    /// Who owns which slot at the start: [`Owners::created`] of the nodes.
    pub owners: Owners,
    pub rules: Rules,
    pub quirks: Quirks,
    pub options: Options,
    /// Replicas too old to understand a hand-over; the primary gives up if one is attached.
    pub old_replicas: Vec<NodeId>,
    /// A primary that gets slots of others, and keeps its shard.
    pub receiver: Option<NodeId>,
    /// Kinds of connections that the nodes refuse from other machines.
    pub closed: Vec<Kind>,
    /// The data side: replication, persistence.
    pub data: redis::config::settings::DataNodeConfig,
}

impl ClusterNodeConfig {
    /// Defaults of the projects for these nodes under a version's rules.
    pub fn new(nodes: Vec<NodeSpec>, version: Version) -> ClusterNodeConfig {
        let mut data = redis::config::settings::DataNodeConfig::default();
        data.options.version = Some(version);
        ClusterNodeConfig {
            owners: Owners::created(&nodes),
            nodes,
            rules: Rules::of(version),
            quirks: Quirks::default(),
            options: Options::default(),
            old_replicas: Vec::new(),
            receiver: None,
            closed: Vec::new(),
            data,
        }
    }

    /// The node that listens for clients at `addr`: the last one that came there.
    pub fn node_at(&self, addr: SocketAddrV4) -> Option<NodeId> {
        let at = self.nodes.iter().rposition(|node| node.client == addr)?;
        Some(NodeId(at as u16))
    }

    /// What clients are told of where a node is.
    pub fn endpoint(&self, node: NodeId) -> Endpoint {
        let spec = &self.nodes[node.index()];
        match self.options.preferred_endpoint_type {
            EndpointType::Ip if spec.client.ip().is_unspecified() => Endpoint::Name("".into(), 0),
            EndpointType::Ip => Endpoint::Addr(spec.client),
            EndpointType::Hostname => {
                Endpoint::Name(spec.hostname.clone().unwrap_or_else(|| "?".into()), spec.client.port())
            }
            EndpointType::UnknownEndpoint => Endpoint::Name("".into(), spec.client.port()),
        }
    }

    /// Node timeout in the milliseconds that node code counts in.
    pub(super) fn node_timeout_ms(&self) -> i64 {
        millis(self.options.node_timeout.0)
    }
}

/// Whole milliseconds of a setting.
pub(super) fn millis(span: Duration) -> i64 {
    i64::try_from(span.as_millis()).unwrap_or(i64::MAX)
}
