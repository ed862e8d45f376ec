//! Tests redis-rs, a real client library, against our data nodes and sentinels on loopback sockets.

use crate::live::{self, GROUP, Live, eventually, free_addresses, wait_for_replicas, wait_until_complete};
use firedrill_contract::SocketAddrV4;
use firedrill_node::config::{Data, Role, Scripts};
use firedrill_protocols::redis::config::settings::Durability;
use firedrill_protocols::redis::persistence::Persistence;
use redis::Commands;
use redis::sentinel::{SentinelClient, SentinelServerType};
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

/// One primary, two replicas, three sentinels that know each other.
fn deployment() -> (Vec<Live>, Vec<Live>) {
    let addresses = free_addresses(6);
    let primary = addresses[0];
    let data: Vec<Live> =
        addresses[..3].iter().map(|&addr| Live::data(addr, (addr != primary).then_some(primary))).collect();
    let sentinels: Vec<Live> =
        addresses[3..].iter().map(|&addr| Live::sentinel(addr, primary, None)).collect();
    sentinels.iter().for_each(|sentinel| wait_until_complete(sentinel.addr));
    (data, sentinels)
}

fn client(sentinels: &[Live], server: SentinelServerType) -> SentinelClient {
    let nodes = sentinels.iter().map(|sentinel| format!("redis://{}", sentinel.addr)).collect();
    SentinelClient::build(nodes, GROUP.to_owned(), None, server).expect("valid addresses")
}

/// What a peer hears that says all it has to say, and then only listens.
fn hears(addr: SocketAddrV4, said: &str) -> String {
    let mut stream = eventually("dial", || TcpStream::connect(addr).ok());
    stream.write_all(said.as_bytes()).expect("the node reads");
    stream.shutdown(Shutdown::Write).expect("it is open");
    let mut heard = String::new();
    let _ = stream.read_to_string(&mut heard);
    heard
}

#[test]
fn whoever_speaks_plainly_is_answered_as_by_a_real_server() {
    let addr = free_addresses(1)[0];
    let _node = Live::data(addr, None);
    for (said, heard) in [
        ("SET a 1\r\nGET a\r\nPING\r\n", "+OK\r\n$1\r\n1\r\n+PONG\r\n"),
        ("GET\r\n", "-ERR wrong number of arguments for 'get' command\r\n"),
        ("INCRBY a x\r\n", "-ERR value is not an integer or out of range\r\n"),
        ("SELECT 1\r\n", "-ERR DB index is out of range\r\n"),
        ("SET b \"\\x41\"\r\nGET b\r\n", "+OK\r\n$1\r\nA\r\n"),
        ("FLUSHALL PLEASE\r\nDBSIZE\r\n", ":2\r\n"),
        ("POST / HTTP/1.1\r\nHost: x\r\n\r\nFLUSHALL\r\n", "a web page must not give orders here\r\n"),
        ("DBSIZE\r\n", ":2\r\n"),
        ("KEYS [^a]\r\n", "*1\r\n$1\r\nb\r\n"),
        ("HELLO 3\r\nGET c\r\n", "_\r\n"),
        ("HELLO 3\r\nRESET\r\nGET c\r\n", "+RESET\r\n$-1\r\n"),
    ] {
        let answer = hears(addr, said);
        assert!(answer.ends_with(heard), "{said:?}: {answer:?}");
    }
}

#[test]
fn whoever_leaves_hears_even_the_answers_that_waited_for_the_disk() {
    let addr = free_addresses(1)[0];
    let durability = Durability { persistence: Some(Persistence::LogAlways), ..Durability::default() };
    let role = Role::Data(Box::new(Data { durability, ..Data::default() }));
    let _node = Live::start(addr, role, None);
    assert_eq!(hears(addr, "SET a 1\r\nGET a\r\n"), "+OK\r\n$1\r\n1\r\n");
    assert_eq!(hears(addr, "SET a 2\r\nSUBSCRIBE b\r\nQUIT\r\n").matches("+OK").count(), 2);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_replica_gets_a_copy_larger_than_what_may_wait_for_a_peer_and_what_was_written_meanwhile() {
    let addresses = free_addresses(2);
    let connect = |addr| redis::Client::open(format!("redis://{addr}")).expect("valid").get_connection().ok();
    let _primary = Live::data(addresses[0], None);
    let mut primary = eventually("primary", || connect(addresses[0]));
    let large = vec![b'x'; 1 << 20];
    let count = 24;
    for key in 0..count {
        let _: () = primary.set(format!("large-{key}"), &large).expect("it is a primary");
    }
    let _replica = Live::data(addresses[1], Some(addresses[0]));
    let mut replica = eventually("replica", || connect(addresses[1]));
    let mut written = 0;
    eventually("copy", || {
        written += 1;
        let _: () = primary.set(format!("small-{written}"), written).expect("it is a primary");
        let copied: usize = redis::cmd("DBSIZE").query(&mut replica).ok()?;
        (copied >= count).then_some(())
    });
    wait_for_replicas(addresses[0], "last", 1);
    let keys: usize = redis::cmd("DBSIZE").query(&mut replica).expect("it runs");
    assert_eq!(keys, count + written + 1);
    assert_eq!(replica.get::<_, Vec<u8>>("large-7").expect("a value"), large);
}

#[test]
fn redis_rs_writes_through_a_failover_and_loses_nothing_that_was_acknowledged() {
    let (mut data, sentinels) = deployment();
    let old_primary = data[0].addr;
    let mut events = subscribe(sentinels[0].addr);
    let mut client = client(&sentinels, SentinelServerType::Master);
    let mut connection = None;
    let mut acknowledged = Vec::new();
    let mut attempt = |client: &mut SentinelClient, number: u32| {
        if connection.is_none() {
            connection = client.get_connection().ok();
        }
        let Some(open) = &mut connection else { return false };
        let written: redis::RedisResult<()> = open.set(format!("k{number}"), number);
        if written.is_err() {
            connection = None;
        }
        written.is_ok()
    };
    for number in 0..100 {
        eventually("write before the failure", || attempt(&mut client, number).then_some(()));
        acknowledged.push(number);
    }
    wait_for_replicas(old_primary, "k0", 2);
    data[0].kill();
    for number in 100..200 {
        eventually("write after the failure", || attempt(&mut client, number).then_some(()));
        acknowledged.push(number);
    }
    let mut reader = client.get_connection().expect("there is a primary");
    for number in acknowledged {
        let value: Option<u32> = reader.get(format!("k{number}")).expect("the primary answers");
        assert_eq!(value, Some(number));
    }
    let switched = events.recv();
    let words: Vec<&str> = switched.split(' ').collect();
    assert_eq!(words[..3], [GROUP, &old_primary.ip().to_string(), &old_primary.port().to_string()]);
    assert_ne!(words[4], old_primary.port().to_string());
}

/// Listens to `+switch-master` on a sentinel.
struct Events(std::sync::mpsc::Receiver<String>);

impl Events {
    fn recv(&mut self) -> String {
        self.0.recv_timeout(Duration::from_secs(60)).expect("the sentinels tell of the new primary")
    }
}

fn subscribe(sentinel: std::net::SocketAddrV4) -> Events {
    let (sender, receiver) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let client = redis::Client::open(format!("redis://{sentinel}")).expect("a valid address");
        let mut connection = client.get_connection().expect("the sentinel is up");
        let mut events = connection.as_pubsub();
        events.subscribe("+switch-master").expect("the sentinel lets us");
        if let Ok(message) = events.get_message() {
            let _ = sender.send(message.get_payload().expect("text"));
        }
    });
    Events(receiver)
}

#[test]
fn the_scripts_of_a_real_sentinel_are_run_when_the_primary_moves() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let folder = temporary.path().to_owned();
    let script = folder.join("reconfigure");
    let told = folder.join("told");
    std::fs::write(&script, format!("#!/bin/sh\necho \"$@\" >> {}\n", told.display())).expect("a script");
    std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).expect("it can be run");

    let addresses = free_addresses(6);
    let mut data: Vec<Live> =
        (0..3).map(|n| Live::data(addresses[n], (n > 0).then_some(addresses[0]))).collect();
    let scripts = Scripts { client_reconfig: Some(script.display().to_string()), ..Scripts::default() };
    let sentinel = |addr: &SocketAddrV4| Live::sentinel_with(*addr, addresses[0], scripts.clone(), None);
    let sentinels: Vec<Live> = addresses[3..].iter().map(sentinel).collect();
    sentinels.iter().for_each(|sentinel| wait_until_complete(sentinel.addr));
    data[0].kill();
    let lines = eventually("call by the leader and both observers", || {
        let lines = std::fs::read_to_string(&told).ok()?;
        (lines.lines().count() == 3).then_some(lines)
    });
    let from = format!("start {} {} ", addresses[0].ip(), addresses[0].port());
    assert!(lines.lines().all(|line| line.contains(&from)), "{lines}");
    let told_by = |role: &str| lines.lines().filter(|line| line.starts_with(role)).count();
    assert_eq!((told_by("mymaster leader"), told_by("mymaster observer")), (1, 2), "{lines}");
}

#[test]
fn a_replica_refuses_writes_and_serves_reads_transactions_are_whole_and_version_three_is_spoken() {
    let (_data, sentinels) = deployment();
    let mut primary = client(&sentinels, SentinelServerType::Master).get_connection().expect("a primary");
    let (pushed, length): (u32, u32) = redis::pipe()
        .atomic()
        .cmd("RPUSH")
        .arg("k1")
        .arg(7)
        .cmd("LLEN")
        .arg("k1")
        .query(&mut primary)
        .expect("a transaction");
    assert_eq!((pushed, length), (1, 1));
    let acknowledged: u32 = redis::cmd("WAIT").arg(2).arg(5000).query(&mut primary).expect("WAIT");
    assert_eq!(acknowledged, 2);
    let mut replica = client(&sentinels, SentinelServerType::Replica).get_connection().expect("a replica");
    let list: Vec<u32> = replica.lrange("k1", 0, -1).expect("replicas serve reads");
    assert_eq!(list, [7]);
    let refused: redis::RedisResult<()> = replica.set("k2", 1);
    let error = refused.expect_err("replicas refuse writes");
    assert_eq!(error.code(), Some("READONLY"));

    let resp3 = format!("redis://{}/?protocol=resp3", sentinels[0].addr);
    let mut sentinel =
        redis::Client::open(resp3).and_then(|client| client.get_connection()).expect("HELLO 3 is understood");
    let entries: Vec<redis::Value> =
        redis::cmd("SENTINEL").arg("MASTERS").query(&mut sentinel).expect("SENTINEL MASTERS");
    assert!(matches!(entries[..], [redis::Value::Map(_)]), "{entries:?}");
    assert_eq!(live::field(&entries[0], "flags").as_deref(), Some("master"));
}
