//! Compares the clients for Redis with redis-py.

use super::guarded::{assert_excludes, assert_guards, assert_style_denied};
use super::loopback::Loopback;
use super::{Server, assert_agrees, assert_denied, eventually, final_list, free_port, output_of, shipped};
use crate::tests::{login, write};
use crate::transaction::Style;
use crate::{Protocol, Reply, Role, SessionSettings};

fn settings(protocol: Protocol, servers: &[&Server]) -> SessionSettings {
    let servers = servers.iter().map(|server| server.address.clone()).collect();
    SessionSettings { servers, login: login("", "secret"), ..SessionSettings::new(protocol) }
}

fn started(configuration: &str, options: &str) -> Server {
    let mut server = Server::new();
    // A sentinel rewrites its file, so the server's user has to own it.
    let text = format!("bind 127.0.0.1\nport {}\nrequirepass secret\n{configuration}", server.address.port);
    server.write("template", &text);
    output_of(&mut server.command("cp", "template redis.conf"));
    server.start("redis-server", &format!("FOLDER/redis.conf {options}"), &settings(Protocol::Redis, &[]));
    server
}

fn call(server: &Server, words: &str) -> String {
    output_of(&mut server.command("redis-cli", &format!("-p PORT -a secret {words}"))).trim().to_owned()
}

fn variables(mode: &str, server: &Server) -> Vec<(&'static str, String)> {
    let texts =
        [("MODE", mode), ("SERVERS", &server.address.to_string()), ("PASSWORD", "secret"), ("GROUP", "shop")];
    texts.map(|(name, value)| (name, value.to_owned())).into()
}

fn primary_and_replica() -> (Server, Server) {
    let primary = started("user app on >other ~* +@all\nrepl-diskless-sync-delay 0\n", "");
    let replica = started(&format!("masterauth secret\nreplicaof 127.0.0.1 {}\n", primary.address.port), "");
    (primary, replica)
}

#[test]
#[ignore = "needs the packages redis-server and python3-redis"]
fn redis_agrees_with_redis_py() {
    let (primary, replica) = primary_and_replica();
    let both =
        SessionSettings { database: "2".to_owned(), ..settings(Protocol::Redis, &[&replica, &primary]) };
    assert_agrees(&both, &shipped("redis_py.py"), &variables("single", &primary));
    eventually("the replica had the list", || replica.own_list(&both) == final_list());
    assert_eq!(replica.role(&both), Role::Replica);
    assert_eq!(
        primary.role(&SessionSettings { login: login("app", "other"), ..both.clone() }),
        Role::Primary
    );
    assert_denied(&both, login("app", "hunter2"), "WRONGPASS");
    assert_denied(&both, login("", ""), "NOAUTH");
    call(&primary, "config set min-replicas-to-write 2");
    assert_eq!(primary.role(&both), Role::ReadOnlyPrimary);
    for (server, error) in [(&primary, "NOREPLICAS"), (&replica, "READONLY")] {
        let mut client = Loopback::new(settings(Protocol::Redis, &[server]));
        assert!(client.ask(write()).unwrap_err().reason.contains(error) && !client.may_have_written());
    }
}

#[test]
#[ignore = "needs the packages redis-server and python3-redis"]
fn sentinel_agrees_with_redis_py() {
    let (primary, replica) = primary_and_replica();
    eventually("the replica was online", || call(&primary, "info replication").contains("state=online"));
    let monitor = format!(
        "sentinel monitor shop 127.0.0.1 {} 1\nsentinel auth-pass shop secret\n",
        primary.address.port
    );
    let sentinel = started(&monitor, "--sentinel");
    let through = |group: &str, password| {
        settings(
            Protocol::RedisSentinel { group: group.to_owned(), login: login("", password) },
            &[&sentinel],
        )
    };
    let mut variables = variables("sentinel", &sentinel);
    variables.push(("OPTIONS", r#"{"sentinel_kwargs": {"password": "secret"}}"#.to_owned()));
    assert_agrees(&through("shop", "secret"), &shipped("redis_py.py"), &variables);
    assert_denied(&through("shop", "hunter2"), login("", "secret"), "WRONGPASS");
    assert_denied(&through("other", "secret"), login("", "secret"), "does not monitor");

    let mut client = Loopback::new(through("shop", "secret"));
    assert_eq!(client.ask(write()), Ok(Reply::Done));
    eventually("the failover began", || call(&sentinel, "sentinel failover shop") == "OK");
    eventually("the replica was promoted", || call(&replica, "role").starts_with("master"));
    drop(primary);
    call(&replica, "del k1");
    eventually("the client wrote again", || client.ask(write()).is_ok());
    assert_eq!(call(&replica, "get k1"), "7");
}

#[test]
#[ignore = "needs the packages redis-server and python3-redis"]
fn cluster_agrees_with_redis_py() {
    let buses = [free_port(), free_port()];
    let [a, b] = buses.map(|bus| started(&format!("cluster-enabled yes\ncluster-port {bus}\n"), ""));
    call(&a, "cluster addslotsrange 0 8191");
    call(&b, "cluster addslotsrange 8192 16383");
    call(&a, &format!("cluster meet 127.0.0.1 {} {}", b.address.port, buses[1]));
    eventually("the cluster formed", || {
        [&a, &b].iter().all(|node| call(node, "cluster info").contains("state:ok"))
    });
    let cluster = settings(Protocol::RedisCluster, &[&a]);
    assert_agrees(&cluster, &shipped("redis_py.py"), &variables("cluster", &a));
    // Only the owner of the slot has a copy, and a final read follows no redirect.
    assert_eq!([a.own_list(&cluster), b.own_list(&cluster)], [None, final_list()]);
    assert_excludes(&cluster, Style::Lock, "t1");

    let slot = call(&b, "cluster keyslot k1");
    let id = |node| call(node, "cluster myid");
    assert_eq!(call(&a, &format!("cluster setslot {slot} importing {}", id(&b))), "OK");
    assert_eq!(call(&b, &format!("cluster setslot {slot} migrating {}", id(&a))), "OK");
    assert_eq!(Loopback::new(cluster.clone()).ask(write()), Ok(Reply::Done));
    assert_eq!(call(&a, &format!("cluster countkeysinslot {slot}")), "1");
    assert_excludes(&cluster, Style::CompareAndSet, "k1");
    assert_eq!(call(&a, &format!("cluster countkeysinslot {slot}")), "2");
}

#[test]
#[ignore = "needs the package redis-server"]
fn redis_guards_its_lists() {
    let limited = "user reader on >other ~* +@all -set\nuser plain on >other ~* +@all -exec\n";
    let server = started(limited, "");
    let settings = settings(Protocol::Redis, &[&server]);
    assert_guards(&settings);
    for user in ["reader", "plain"] {
        let limited = SessionSettings { login: login(user, "other"), ..settings.clone() };
        assert_style_denied(&limited, Style::CompareAndSet, "t5");
        assert_style_denied(&limited, Style::Lock, "t5");
    }
    let lacking = started("rename-command MULTI \"\"\n", "");
    assert_style_denied(
        &SessionSettings { servers: vec![lacking.address.clone()], ..settings },
        Style::Lock,
        "t5",
    );
}
