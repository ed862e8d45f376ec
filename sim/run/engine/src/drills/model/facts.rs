//! Describes a deployment on one of our models, as far as its drills depend on it. All times are in ms unless their name says otherwise.

use std::collections::BTreeMap;

/// A snapshot that is due later than this would need runs that take too long.
const SNAPSHOT_AFTER_MAX_S: u64 = 600;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ModelKind {
    /// A primary with replicas, with or without sentinels.
    #[default]
    Sentinel,
    Cluster,
    Memgraph,
}

/// This takes the place of a `Topology`, which only real programs have.
#[derive(Clone, Debug, Default)]
pub struct ModelFacts {
    pub kind: ModelKind,
    pub data_nodes: u32,
    /// The number of replicas of the primary that the drills take out.
    pub replicas: u32,
    pub sentinels: u64,
    pub coordinators: u64,
    /// Whether nothing replaces a primary.
    pub is_unwatched: bool,
    /// The number of replicas of each shard of a cluster.
    pub shards: Vec<u32>,
    /// A primary without a replica, in a cluster whose other primaries have one.
    pub lone_primary: Option<String>,

    /// The silence after which a node is suspected.
    pub detection_ms: u64,
    /// The time that a node needs to load its data and then get a full copy.
    pub return_s: u64,
    /// Whether there is an append-only file. Only then does a reply wait for the disk.
    pub has_log: bool,
    /// Whether `appendfsync` is `always`.
    pub syncs_always: bool,
    /// The time at which a snapshot is due under the load of the drills.
    pub snapshot_after_s: Option<u64>,
    /// Whether sentinels look host names up.
    pub uses_names: bool,
    /// Whether Memgraph's clients are outside of its network.
    pub has_clients_outside: bool,

    /// The nodes that share a machine.
    pub machines: Vec<Vec<String>>,
    /// The nodes of each zone, if the system does not place them itself.
    pub zones: Option<BTreeMap<String, Vec<String>>>,
    /// Whether the servers run in pods.
    pub in_kubernetes: bool,
    /// Whether an upgrade of the chart replaces all pods at the same time.
    pub pods_together: bool,
    /// Whether the pods keep their data in an `emptyDir`, which outlives a container but not the pod.
    pub loses_volumes: bool,

    /// Whether the input has nothing but experiments of Chaos Mesh, so that it gets no standard drill.
    pub has_only_experiments: bool,
}

/// A fault must have an effect, so the test of a model's disks depends on the operations that wait for them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DiskTest {
    /// Replies wait for the append-only file.
    SlowLog,
    /// No reply waits for the disk, but the steps of a failover do.
    SlowFailover,
    /// Commits do not wait for the disk, but coordinators sync their votes and their log.
    SlowRestart,
    /// Nothing waits for the disk, but a server refuses writes once a snapshot has failed.
    FailedSnapshot {
        due_s: u64,
    },
    /// The disk does not matter, so a replica is lost instead.
    ReplicaLost,
    None,
}

impl DiskTest {
    pub fn is_slow_disk(self) -> bool {
        matches!(self, DiskTest::SlowLog | DiskTest::SlowFailover | DiskTest::SlowRestart)
    }
}

impl ModelFacts {
    pub fn is_memgraph(&self) -> bool {
        self.kind == ModelKind::Memgraph
    }

    pub fn has_sentinels(&self) -> bool {
        self.kind == ModelKind::Sentinel && !self.is_unwatched
    }

    pub fn has_arbiters(&self) -> bool {
        self.has_sentinels() || self.coordinators > 0
    }

    /// Whether a replica replaces a failed primary without an operator.
    pub fn fails_over(&self) -> bool {
        if self.is_memgraph() {
            self.coordinators > 0 && self.data_nodes > 1
        } else {
            self.replicas > 0 && !self.is_unwatched
        }
    }

    /// Whether writes go on while a replica is away. Memgraph waits for a synchronous replica, which its other drills show already.
    pub fn has_spare_replica(&self) -> bool {
        self.replicas > 0 && !self.is_memgraph()
    }

    /// Returns the name of a data node, from 1.
    pub fn data_node(&self, number: u32) -> String {
        let role = if self.kind == ModelKind::Cluster { "node" } else { "data" };
        format!("{role}-{number}")
    }

    /// Returns the names of the data nodes and the arbiters.
    pub fn servers(&self) -> Vec<String> {
        let data = (1..=self.data_nodes).map(|number| self.data_node(number));
        let sentinels = (1..=self.sentinels).map(|number| format!("sentinel-{number}"));
        let coordinators = (1..=self.coordinators).map(|number| format!("coordinator-{number}"));
        data.chain(sentinels).chain(coordinators).collect()
    }

    pub fn disk_test(&self) -> DiskTest {
        let substitute = if self.replicas > 0 { DiskTest::ReplicaLost } else { DiskTest::None };
        if self.coordinators > 0 {
            DiskTest::SlowRestart
        } else if self.is_memgraph() {
            substitute
        } else if self.has_log {
            // With `appendfsync always`, the model shows an outage on a slow disk that real Redis does not have.
            if self.syncs_always { DiskTest::None } else { DiskTest::SlowLog }
        } else if self.fails_over() {
            DiskTest::SlowFailover
        } else {
            match self.snapshot_after_s {
                Some(due_s) if due_s <= SNAPSHOT_AFTER_MAX_S => DiskTest::FailedSnapshot { due_s },
                _ => substitute,
            }
        }
    }
}
