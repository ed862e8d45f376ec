//! Tests that the cluster client of redis-rs keeps writing when a primary dies. The cluster nodes are our own, and run
//! as real processes.

use crate::live::{eventually, wait_for_replicas};
use firedrill_contract::SocketAddrV4;
use firedrill_engine::scenario::load;
use firedrill_systems::backends::standalone::processes;
use redis::Commands;
use redis::cluster::{ClusterClient, ClusterConnection};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use xtask::tcp::Network;

/// Its node timeout is longer than a busy machine lets a process stand still.
const SCENARIO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/cluster/hand-over-crash.json");

/// All nodes of the scenario's cluster; they end with this.
struct Nodes {
    children: Vec<(String, Child)>,
    addresses: Vec<SocketAddrV4>,
    folder: PathBuf,
    _network: Network,
}

impl Nodes {
    fn start() -> Nodes {
        let network = Network::take().expect("a free network");
        let number = network.bytes()[1];
        let loaded = load(Path::new(SCENARIO)).unwrap_or_else(|error| panic!("{error}"));
        let folder = tempfile::tempdir().expect("a temporary folder").keep();
        let listed = processes(&loaded.scenario, number);
        let start = |name: &str| {
            Command::new(env!("CARGO_BIN_EXE_firedrill"))
                .args(["node", "--of", SCENARIO, "--name", name, "--network", &number.to_string()])
                .arg("--data")
                .arg(folder.join(name))
                .stderr(Stdio::null())
                .spawn()
                .expect("the program is built")
        };
        Nodes {
            children: listed.iter().map(|(name, _)| (name.clone(), start(name))).collect(),
            addresses: listed.iter().map(|(_, address)| *address).collect(),
            folder,
            _network: network,
        }
    }

    fn kill(&mut self, name: &str) {
        let (_, child) = self.children.iter_mut().find(|(other, _)| other == name).expect("it is there");
        child.kill().expect("it runs");
        child.wait().expect("it is ours");
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for (_, child) in &mut self.children {
            let _ = child.kill();
            let _ = child.wait();
        }
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

/// Write once; after an error the client begins anew, as applications do.
fn write(client: &ClusterClient, connection: &mut ClusterConnection, number: u32) -> Option<()> {
    let written = connection.set(format!("key-{number}"), number).ok();
    if written.is_none()
        && let Ok(fresh) = client.get_connection()
    {
        *connection = fresh;
    }
    written
}

#[test]
fn redis_rs_writes_to_every_shard_through_a_failover_and_loses_nothing_that_was_replicated() {
    let mut nodes = Nodes::start();
    let seeds = nodes.addresses.iter().map(|address| format!("redis://{address}"));
    let client = ClusterClient::builder(seeds)
        .connection_timeout(Duration::from_millis(500))
        .response_timeout(Duration::from_millis(500))
        .build()
        .expect("valid addresses");
    let mut connection = eventually("cluster", || client.get_connection().ok());
    for number in 0..200 {
        eventually("write before the failure", || write(&client, &mut connection, number));
    }
    // A key of the node that is killed.
    wait_for_replicas(nodes.addresses[0], "key-0", 1);
    nodes.kill("node-1");
    for number in 200..400 {
        eventually("write after the failure", || write(&client, &mut connection, number));
    }
    for number in 0..400 {
        let read = || connection.get::<_, Option<u32>>(format!("key-{number}")).ok();
        assert_eq!(eventually("read", read), Some(number));
    }
    what_no_cluster_does_is_refused(*nodes.addresses.last().expect("there are some"));
}

/// Each of these once ended a node or took its slots out of service.
fn what_no_cluster_does_is_refused(node: SocketAddrV4) {
    let client = redis::Client::open(format!("redis://{node}")).expect("a valid address");
    let mut connection = client.get_connection().expect("it lives");
    for (command, refusal) in [
        ("CLUSTER SETSLOT 16384 STABLE", "Invalid or out of range slot"),
        ("REPLICAOF 127.0.0.1 1", "REPLICAOF not allowed in cluster mode"),
        ("FAILOVER TIMEOUT 1000", "FAILOVER not allowed in cluster mode"),
    ] {
        let (name, arguments) = command.split_once(' ').expect("two words");
        let answer: redis::RedisResult<()> =
            redis::cmd(name).arg(arguments.split(' ').collect::<Vec<_>>()).query(&mut connection);
        let error = answer.expect_err(command).to_string();
        assert!(error.contains(refusal), "{error}");
    }
}
