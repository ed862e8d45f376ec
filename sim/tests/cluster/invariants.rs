//! Tests the invariants of the cluster protocol under random fault schedules. A voter votes once per epoch, a slot has
//! one owner per epoch, and all nodes agree on one configuration after the faults heal.
//!
//! The tests observe nodes from outside, through the cluster bus, where every message carries its sender's view of
//! itself.

use firedrill_contract::*;
use firedrill_engine::run::{Detail, Setup, drive, kernel_settings, measure};
use firedrill_engine::scenario::{Scenario, Span, clients_of, load_recorded};
use firedrill_protocols::cluster::bus::{Body, Header, NodeId, Packet};
use firedrill_protocols::cluster::slots::{SLOTS, SlotSet};
use firedrill_protocols::cluster::{Cluster, Kind, Message, Timer};
use firedrill_simulator::kernel::Kernel;
use firedrill_simulator::layout::{Client, Network, SIMULATED};
use firedrill_simulator::world::{Layout, Machine};
use firedrill_systems::cluster::Config;
use firedrill_systems::{SystemConfig, SystemSettings};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// What was heard on the bus in one run.
#[derive(Default)]
struct Heard {
    /// Whom a voter gave its vote in an epoch.
    votes: BTreeMap<(NodeId, u64), NodeId>,
    /// What primaries claimed under a configuration epoch.
    claims: BTreeMap<u64, BTreeMap<NodeId, SlotSet>>,
    /// The last word of each node about itself.
    last: BTreeMap<NodeId, Header>,
    /// Promises that were broken.
    broken: BTreeSet<String>,
}

impl Heard {
    fn hear(&mut self, listener: NodeId, packet: &Packet) {
        let header = &packet.header;
        self.last.insert(header.sender, header.clone());
        if packet.body == Body::AuthAck {
            let vote = (header.sender, header.current_epoch);
            let first = *self.votes.entry(vote).or_insert(listener);
            if first != listener {
                self.broken.insert(format!("{vote:?} voted for {first:?} and for {listener:?}"));
            }
        }
        if header.replica_of.is_none() && !header.slots.is_empty() {
            let claims = self.claims.entry(header.config_epoch).or_default();
            claims.insert(header.sender, header.slots.clone());
            for (other, slots) in claims.iter().filter(|(other, _)| **other != header.sender) {
                if slots.common(&header.slots) > 0 {
                    let epoch = header.config_epoch;
                    self.broken.insert(format!("{other:?} and {:?} own slots in {epoch}", header.sender));
                }
            }
        }
    }

    /// What is wrong with the configuration that the nodes ended with.
    fn disagreements(&self, nodes: usize) -> Vec<String> {
        let mut wrong = Vec::new();
        let owners: Vec<(&NodeId, &Header)> = (self.last.iter())
            .filter(|(_, header)| header.replica_of.is_none() && !header.slots.is_empty())
            .collect();
        let epochs: BTreeSet<u64> = owners.iter().map(|(_, header)| header.config_epoch).collect();
        let owned: usize = owners.iter().map(|(_, header)| header.slots.len()).sum();
        if self.last.len() < nodes {
            wrong.push(format!("only {} of {nodes} nodes speak", self.last.len()));
        }
        if epochs.len() < owners.len() {
            wrong.push("two primaries share an epoch".into());
        }
        if owned != SLOTS {
            wrong.push(format!("{owned} slots are owned"));
        }
        for (node, header) in &self.last {
            let follows_owner = |primary| owners.iter().any(|(owner, _)| **owner == primary);
            if !header.state_ok {
                wrong.push(format!("{node:?} sees the cluster out of service"));
            }
            if header.replica_of.is_some_and(|primary| !follows_owner(primary)) {
                wrong.push(format!("{node:?} follows {:?}, which owns nothing", header.replica_of));
            }
        }
        wrong
    }
}

/// A cluster whose nodes are listened to.
struct Watched {
    config: Config,
    heard: Rc<RefCell<Heard>>,
}

impl Watched {
    fn nodes(&self) -> usize {
        usize::from(self.config.shards * (1 + self.config.replicas))
    }
}

impl SystemSettings for Watched {
    type System = Cluster;

    fn layout(&self, network: Network, clients: &[Client]) -> Layout<Cluster> {
        let mut layout = self.config.layout(network, clients);
        let nodes = self.nodes();
        let processes = core::mem::take(&mut layout.processes).into_iter().enumerate();
        layout.processes = processes
            .map(|(at, mut process)| {
                if at < nodes {
                    let make = process.make;
                    let heard = self.heard.clone();
                    let id = NodeId(at as u16);
                    process.make =
                        Box::new(move || Box::new(Listener { node: make(), id, heard: heard.clone() }));
                }
                process
            })
            .collect();
        layout
    }

    fn shard_of(&self, key: Key) -> Shard {
        self.config.shard_of(key)
    }

    fn warmup(&self) -> Span {
        self.config.warmup()
    }
}

/// A node, and an ear at its bus port.
#[derive(Clone)]
struct Listener {
    node: Box<dyn Machine<Cluster>>,
    id: NodeId,
    heard: Rc<RefCell<Heard>>,
}

type Ctx<'a> = Cx<'a, Cluster>;

impl Node<Cluster> for Listener {
    fn start(&mut self, cx: &mut Ctx<'_>, disk: &DiskImage<Cluster>) {
        self.node.start(cx, disk);
    }
    fn on_open(&mut self, cx: &mut Ctx<'_>, session: SessionId, opened: Opened<Kind>) {
        self.node.on_open(cx, session, opened);
    }
    fn on_message(&mut self, cx: &mut Ctx<'_>, session: SessionId, message: Message) {
        if let Message::Bus(packet) = &message {
            self.heard.borrow_mut().hear(self.id, packet);
        }
        self.node.on_message(cx, session, message);
    }
    fn on_close(&mut self, cx: &mut Ctx<'_>, session: SessionId, why: Closed) {
        self.node.on_close(cx, session, why);
    }
    fn on_timer(&mut self, cx: &mut Ctx<'_>, timer: Timer) {
        self.node.on_timer(cx, timer);
    }
    fn on_synced(&mut self, cx: &mut Ctx<'_>, token: Token, result: Result<(), DiskError>) {
        self.node.on_synced(cx, token, result);
    }
    fn on_request(&mut self, cx: &mut Ctx<'_>, request: RequestId, op: Op, deadline: Duration) {
        self.node.on_request(cx, request, op, deadline);
    }
    fn on_signal(&mut self, cx: &mut Ctx<'_>, signal: Signal) {
        self.node.on_signal(cx, signal);
    }
    fn inspect(&self) -> Vec<Inspection> {
        self.node.inspect()
    }
}

fn one_of<T: Clone>(random: &mut ChaCha8Rng, of: &[T]) -> T {
    of[random.between(0, of.len() as u64 - 1) as usize].clone()
}

/// Some fault, within the first forty seconds.
fn fault(random: &mut ChaCha8Rng, nodes: u64) -> Value {
    let target = format!("node-{}", random.between(1, nodes));
    let other = format!("node-{}", random.between(1, nodes));
    let at = format!("{}ms", random.between(10_000, 30_000));
    let span = format!("{}ms", random.between(50, 9_000));
    let pause = random.between(10, 9_000);
    let soon = format!("{pause}ms");
    match random.between(0, 11) {
        0 | 1 => json!({"crash": {"target": target, "at": at, "restart_after": soon}}),
        2 => json!({"host_crash": {"target": target, "at": at, "restart_after": soon}}),
        3 => json!({"pause": {"target": target, "at": at, "for": span}}),
        4 => json!({"pause": {"target": target, "at": at, "for": span, "hold_outputs": true}}),
        5 => json!({"cut": {"target": target, "at": at, "for": span}}),
        6 if target != other => {
            let direction = one_of(random, &["both", "inbound", "outbound"]);
            json!({"cut": {"target": target, "from": other, "at": at, "for": span, "direction": direction}})
        }
        7 => json!({"slow": {"target": target, "at": at, "for": span, "delay": "80ms", "jitter": "600ms"}}),
        8 => json!({"clock": {"target": target, "at": at, "for": span, "drift_ppm": 60_000}}),
        9 => {
            // A restart is counted from the SIGTERM, and comes after the grace period.
            let back = format!("{}ms", 12_000 + pause);
            json!({"terminate": {"target": target, "at": at, "grace": "12s", "restart_after": back}})
        }
        _ => {
            let words = one_of(random, &["cluster failover", "cluster failover force"]);
            json!({"command": {"target": target, "at": at, "words": words, "unplanned": true}})
        }
    }
}

/// A scenario that a seed makes up.
fn scenario(seed: u64) -> (Scenario, Config) {
    let mut random = stream(seed, 0, 0, 0);
    let shards = one_of(&mut random, &[3, 3, 4, 5]);
    let replicas = one_of(&mut random, &[1, 1, 2]);
    let system = json!({
        "shards": shards, "replicas": replicas, "node_timeout": one_of(&mut random, &["1s", "2s"]),
        "version": one_of(&mut random, &["redis-7.0", "valkey-8", "valkey-9"]),
        "hand_over": one_of(&mut random, &["none", "notify", "force"]),
        "require_full_coverage": one_of(&mut random, &[true, false]),
    });
    let count = random.between(1, 6);
    let faults: Vec<Value> = (0..count).map(|_| fault(&mut random, shards * (1 + replicas))).collect();
    // After the heal a replica may need a minute: that long it waits for a copy from a primary that has lost power since.
    let scenario = json!({
        "version": 1, "name": "cluster/made-up", "story": "Made up.", "system": {"cluster": system},
        "network": {"latency": {"p50": "200us", "p99": "2ms"}}, "faults": faults,
        "workload": {"append": {"clients": 2, "rate": "60/s", "op_timeout": "500ms"}},
        "probe": {"every": "200ms"}, "duration": "130s", "heal_at": "45s", "seeds": "1",
    });
    // Not by serde_json itself: each way to read scenarios takes its time to compile.
    let scenario = load_recorded(&scenario.to_string(), "made up").expect("it is valid").scenario;
    let SystemConfig::Cluster(config) = SystemConfig::of(&scenario) else { panic!("made up as a cluster") };
    let config = (**config).clone();
    (scenario, config)
}

/// Runs what a seed makes up; what was broken.
fn broken_by(seed: u64) -> Vec<String> {
    let (scenario, config) = scenario(seed);
    let system = Watched { config, heard: Rc::default() };
    let layout = system.layout(SIMULATED, &clients_of(&scenario));
    let setup = Setup::new(&scenario, &layout);
    let settings = kernel_settings(&scenario, &layout, seed, &Detail::default());
    let mut kernel = Kernel::new(layout, settings);
    let records = drive(&scenario, setup, &mut kernel, seed);
    let heard = system.heard.borrow();
    let mut broken: Vec<String> = heard.broken.iter().cloned().collect();
    broken.extend(heard.disagreements(system.nodes()));
    let measured = measure(&scenario, &records);
    if measured.converged == Some(false) {
        broken.push("the nodes of a shard hold different data".into());
    }
    if measured.truth_agrees == Some(false) {
        broken.push("final reads and ground truth differ".into());
    }
    broken
}

fn hunt(seeds: std::ops::Range<u64>) {
    let mut found = 0;
    for seed in seeds {
        let broken = broken_by(seed);
        if !broken.is_empty() {
            found += 1;
            let scenario = serde_json::to_string(&scenario(seed).0).expect("it was made of JSON");
            eprintln!(
                "seed {seed}: {broken:?}; `firedrill replay FILE --seed {seed}` tells it, of this:\n{scenario}"
            );
        }
    }
    assert_eq!(found, 0, "schedules broke what the protocol promises");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn random_faults_break_no_promise() {
    hunt(0..15);
}

#[test]
#[ignore = "takes a minute; .ci/nightly runs it"]
fn more_random_faults_break_no_promise() {
    hunt(15..60);
}

/// For a longer search: `cargo test --release -p firedrill -- --ignored thousands_of_random_faults`.
#[test]
#[ignore = "takes minutes; .ci/measure runs it"]
fn thousands_of_random_faults_break_no_promise() {
    hunt(1_000..5_000);
}
