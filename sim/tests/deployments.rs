//! Tests that `new` turns a deployment's own files into scenarios that run.

use super::program::program;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Output;

const SENTINEL: &str = "port 26379\r\nsentinel monitor main 10.0.0.1 6379 2\r\nsentinel down-after-milliseconds main 5000\r\n\
    sentinel known-replica main 10.0.0.2 6379\r\nsentinel known-replica main 10.0.0.3 6379\r\n\
    sentinel known-sentinel main 10.0.0.2 26379 a\r\nsentinel known-sentinel main 10.0.0.3 26379 b\r\n";
const DATA: &str = "# a data node\nappendonly yes\nmin-replicas-to-write 1\n";
const CLUSTER: &str = "cluster-enabled yes\ncluster-node-timeout 5000\nappendonly yes\n";

/// The folder that `new` is to write for these files, and how it ends.
pub fn tried(name: &str, files: &[impl AsRef<[u8]>]) -> (PathBuf, Output) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("deployments").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("the folder for temporary files takes one");
    let mut command = program(&["new", "--format", "json", "--out"]);
    command.arg(folder.join("out")).arg("--from");
    for (number, text) in files.iter().enumerate() {
        let path = folder.join(format!("{number}.conf"));
        std::fs::write(&path, text).expect("there is room");
        command.arg(path);
    }
    (folder.join("out"), command.output().expect("the program is built"))
}

/// The folder that `new` writes for these files, and what it says about them.
fn made(name: &str, files: &[&str]) -> (PathBuf, Value) {
    let (folder, output) = tried(name, files);
    assert!(output.status.success(), "{output:?}");
    (folder, serde_json::from_slice(&output.stdout).expect("it is JSON"))
}

/// The deployment that `new` writes for these files, and what it says about them.
fn system(name: &str, files: &[&str]) -> (Value, Value) {
    let (folder, said) = made(name, files);
    let text = std::fs::read_to_string(folder.join("deployment.json")).expect("it was written");
    let mut system: Value = serde_json::from_str(&text).expect("it is JSON");
    // They repeat what it says.
    system.as_object_mut().expect("it is an object").remove("reservations");
    (system, said)
}

/// How a run of this scenario ends.
fn exit(folder: &Path, scenario: &str) -> Option<i32> {
    let output =
        program(&["run", "--runs", "2"]).arg(folder.join(scenario)).output().expect("the program is built");
    output.status.code()
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_deployment_under_sentinel_becomes_scenarios_that_run() {
    let (folder, said) = made("sentinel", &[SENTINEL, DATA]);
    assert_eq!(said["wrote"].as_array().map(Vec::len), Some(28), "{said}");
    assert_eq!(said["cannot"], Value::Array(Vec::new()), "{said}");
    assert!(program(&["validate"]).arg(&folder).status().expect("the program is built").success());
    assert_eq!((exit(&folder, "machine-lost.json"), exit(&folder, "short-stall.json")), (Some(0), Some(0)));
    assert_eq!(
        (exit(&folder, "second-failover.json"), exit(&folder, "arbiters-restart.json")),
        (Some(0), Some(0))
    );
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_model_survives_a_cut_under_clock_drift_only_with_fencing() {
    // The primary must stop before its successor takes over.
    const FENCED: &str = "appendonly yes\nmin-replicas-to-write 1\nmin-replicas-max-lag 2\n";
    let exits = [("fenced", FENCED), ("unfenced", "appendonly yes\n")].map(|(name, data)| {
        let (folder, _) = made(name, &[SENTINEL, data]);
        exit(&folder, "clock-drift.json")
    });
    assert_eq!(exits, [Some(0), Some(1)]);
}

#[test]
fn scenarios_of_two_deployments_run_together_if_their_names_begin_differently() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("deployments/prefixes");
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("the folder for temporary files takes one");
    let conf = folder.join("sentinel.conf");
    std::fs::write(&conf, SENTINEL).expect("there is room");
    let write = |out: &str, more: &[&str]| {
        let mut command = program(&["new", "--out"]);
        command.arg(folder.join(out)).arg("--from").arg(&conf).args(more);
        assert!(command.output().expect("the program is built").status.success());
        folder.join(out).join("short-stall.json")
    };
    let live = write("live", &[]);
    let other = write("other", &[]);
    let staging = write("staging", &["--prefix", "staging/"]);
    let run = |with: &Path| {
        let output = program(&["run", "-v", "--runs", "1"]).args([live.as_path(), with]).output();
        let output = output.expect("the program is built");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let (code, said) = run(&other);
    assert!(code == Some(65) && said.contains("--prefix"), "{said}");
    let (code, said) = run(&staging);
    assert!(code == Some(0) && said.contains("staging/short-stall"), "{said}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_cluster_becomes_scenarios_that_run() {
    let (folder, said) = made("cluster", &[CLUSTER]);
    assert_eq!(said["wrote"].as_array().map(Vec::len), Some(22), "{said}");
    assert!(program(&["validate"]).arg(&folder).status().expect("the program is built").success());
    assert_eq!((exit(&folder, "machine-lost.json"), exit(&folder, "slow-disk.json")), (Some(0), Some(0)));
}

/// Options that newcomers take for details, and that prevent every failover.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn what_prevents_failovers_is_said_and_shown() {
    let closed = format!("bind 127.0.0.1\n{SENTINEL}");
    let renamed = "rename-command CONFIG hidden\n";
    let encrypted = format!("{SENTINEL}tls-replication yes\r\n");
    let closed_cluster = format!("{CLUSTER}protected-mode yes\n");
    let loopback = SENTINEL.replacen("10.0.0.1", "127.0.0.1", 1);
    let locked = format!("{SENTINEL}user default off\n");
    let few_rights = "user watcher on >a &* +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client +script|kill\n";
    let logs_in = format!("{SENTINEL}sentinel auth-user main watcher\nsentinel auth-pass main a\n");
    let plain_bus = format!("{CLUSTER}port 0\ntls-port 6379\ntls-replication yes\n");
    let cases: [(&str, &[&str]); 9] = [
        ("plain-bus", &[&plain_bus]),
        ("locked-sentinels", &[&locked]),
        ("valkey-9-0-0", &[&logs_in, few_rights, "redis_version:7.2.4\nvalkey_version:9.0.0\nrole:master\n"]),
        ("closed-cluster", &[&closed_cluster]),
        ("tls-without-port", &[&encrypted]),
        ("loopback", &[&loopback]),
        ("closed-sentinels", &[&closed]),
        ("closed-servers", &[SENTINEL, "protected-mode yes\n"]),
        ("renamed", &[SENTINEL, renamed]),
    ];
    for (name, files) in cases {
        let (folder, said) = made(name, files);
        assert_eq!(said["warnings"].as_array().map(Vec::len), Some(1), "{said}");
        // A target is missed, or clients are not served again.
        assert!(matches!(exit(&folder, "frozen.json"), Some(3 | 4)), "{name}");
    }
    let known = format!("{SENTINEL}sentinel rename-command main CONFIG hidden\n");
    let (folder, said) = made("renamed-twice", &[&known, renamed]);
    assert_eq!((said["warnings"].as_array().map(Vec::len), exit(&folder, "frozen.json")), (Some(0), Some(0)));
}

#[test]
fn announced_ports_are_not_called_harmless_and_loopback_is_warned_of() {
    let (_, said) = made(
        "announced",
        &[&format!("{CLUSTER}cluster-announce-bus-port 6380\ncluster-announce-ip 127.0.0.1\n")],
    );
    assert!(said["assumed"].to_string().contains("cluster-announce-bus-port 6380: all nodes"), "{said}");
    assert!(said["warnings"].to_string().contains("cluster-announce-ip 127.0.0.1: only nodes"), "{said}");
}

#[test]
fn memgraph_without_coordinators_or_without_its_log_gets_a_warning() {
    let (folder, said) = made("memgraph-alone", &["replicaCount: 2\nmemgraphConfig: ['--log-level=INFO']\n"]);
    assert!(said["warnings"].to_string().contains("no coordinators"), "{said}");
    assert!(program(&["validate"]).arg(&folder).status().expect("the program is built").success());
    let (_, said) = made("memgraph-no-log", &["data: [{args: ['--storage-wal-enabled=false']}, {}]\n"]);
    assert!(said["warnings"].to_string().contains("replication needs the log"), "{said}");
}

#[test]
fn what_people_paste_from_their_terminals_is_read() {
    let sentinel = "127.0.0.1:26379> info sentinel\nsentinel_masters:1\n\
                    master0:name=m,status=ok,address=10.0.0.1:6379,slaves=3,sentinels=5\n";
    assert_eq!(
        made("pasted", &[sentinel]).1["summary"],
        "1 primary, 3 replicas, 5 sentinels, quorum 3, down-after 30.0 s"
    );
    let running = "appendonly\nno\nport\n6379\n";
    let (_, said) = made("log-turned-on", &[running, "port 6379\nappendonly yes\n"]);
    assert!(said["warnings"][0].as_str().is_some_and(|text| text.contains("reads an empty log")), "{said}");
}

/// Two machines with both, and one with a sentinel only: all three votes are there only as long as all machines are.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_lost_machine_takes_its_sentinel_along() {
    let file = "sentinel monitor main 10.0.0.1 6379 3\nsentinel down-after-milliseconds main 5000\n\
        sentinel known-replica main 10.0.0.2 6379\nsentinel known-sentinel main 10.0.0.2 26379 a\n\
        sentinel known-sentinel main 10.0.0.3 26379 b\n";
    let (folder, _) = made("arbiter", &[file]);
    assert_eq!((exit(&folder, "machine-lost.json"), exit(&folder, "frozen.json")), (Some(3), Some(0)));
}

#[test]
fn what_several_files_say_is_said_once() {
    let named = format!("{SENTINEL}sentinel announce-ip sentinel-1\n");
    let (_, said) = made("said-once", &[&named, &named]);
    assert_eq!(said["cannot"], serde_json::json!(["sentinel announce-ip"]));
}

#[test]
fn files_of_the_user_are_not_overwritten() {
    let (folder, _) = made("twice", &[DATA]);
    let again = program(&["new", "--from"])
        .arg(folder.with_file_name("0.conf"))
        .arg("--out")
        .arg(&folder)
        .output()
        .expect("the program is built");
    assert_eq!(again.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&again.stderr).contains("deployment.json exists already"), "{again:?}");
}

#[test]
fn a_chart_of_memgraph_gives_its_flags_to_the_scenarios() {
    let values = "image: {tag: 3.13.1}\ndata:\n- id: '0'\n  args: [--bolt-port=7687]\n- id: '1'\ncoordinators:\n- id: '1'\n  \
                  args: ['--storage-wal-file-flush-every-n-tx=8', '--flag-of-tomorrow=1']\n- id: '2'\n- id: '3'\n";
    let (folder, said) = made("chart-memgraph", &[values]);
    assert_eq!(said["summary"], "Memgraph 3.13 with 2 data instances and 3 coordinators, down after 5 s");
    assert!(said["used"].to_string().contains("--storage-wal-file-flush-every-n-tx=8"), "{said}");
    assert_eq!(said["not_understood"][0]["name"], "--flag-of-tomorrow");
    assert_eq!(said["wrote"].as_array().map(Vec::len), Some(20), "{said}");
    assert!(program(&["validate"]).arg(&folder).status().expect("the program is built").success());
}

#[test]
fn the_chart_of_memgraph_says_which_pods_share_a_machine() {
    let memgraph = |affinity: &str| {
        let values = format!(
            "image: {{repository: memgraph, tag: 3.12.0_23_8cb3}}\naffinity: {affinity}\ndata: [{{id: '0'}}, {{id: '1'}}]\n"
        );
        made("chart-affinity", &[&values])
    };
    let (folder, said) = memgraph("{parity: true}");
    let drill = std::fs::read_to_string(folder.join("machine-lost.json")).expect("it was written");
    assert!(
        drill.contains("coordinator-1") && said["used"].to_string().contains("version 3.12"),
        "{said} {drill}"
    );
    assert!(memgraph("{unique: true}").1["used"].to_string().contains("a machine for each pod"));
    let (folder, _) = memgraph("{}");
    let drill = std::fs::read_to_string(folder.join("machine-lost.json")).expect("it was written");
    assert!(drill.contains(r#"["data-1","coordinator-1"]"#), "{drill}");
}

/// As in charts before Memgraph 3.0.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn clients_outside_of_kubernetes_are_served_until_their_routing_table_expires() {
    let values = "memgraph:\n  image: {tag: 2.22.0}\n  externalAccessConfig:\n    dataInstance: {serviceType: NodePort}\n    \
                  coordinator: {serviceType: NodePort}\ndata:\n- id: '0'\n  args: [--also-log-to-stderr]\n- id: '1'\n";
    let (folder, said) = made("chart-memgraph-outside", &[values]);
    assert_eq!(said["not_simulated"], serde_json::json!(["Memgraph 2.22.0"]));
    assert_eq!(exit(&folder, "short-stall.json"), Some(6));
    // The user accepts that 3.12 stands in for this release.
    let path = folder.join("deployment.json");
    let text = std::fs::read_to_string(&path).expect("it was written");
    let mut accepted: Value = serde_json::from_str(&text).expect("it is JSON");
    accepted["not_simulated"] = serde_json::json!([]);
    std::fs::write(path, accepted.to_string()).expect("there is room");
    assert!(said["warnings"].to_string().contains("after 5 minutes"), "{said}");
    assert_eq!(said["ignored"], serde_json::json!(["also-log-to-stderr"]));
    assert_eq!(
        (exit(&folder, "short-stall.json"), exit(&folder, "routing-table-expires.json")),
        (Some(0), Some(4))
    );
}

const HAPROXY: &str = "\u{feff}# redis and a web site\r\nglobal\r\n  maxconn 256000\r\n  daemon\r\ndefaults\r\n  mode tcp\r\n  timeout connect 3s\r\n\
    \x20 timeout client 1m\r\n  timeout server 1m\r\n  default-server inter 1s fall 2 rise 1\r\nfrontend web\r\n  bind :80\r\n  default_backend web\r\n\
    backend web\r\n  server a 10.0.0.7:8080 check\r\nlisten redis\r\n  bind :6379\r\n  option tcp-check\r\n  tcp-check send AUTH\\ hush\\r\\n\r\n\
    \x20 tcp-check expect string +OK\r\n  tcp-check send info\\ replication\\r\\n\r\n  tcp-check expect string role:master # not slave\r\n\
    \x20 balance first\r\n  server r1 10.0.0.1:6379 check on-marked-down shutdown-sessions\r\n  server r2 10.0.0.2:6379 check resolvers dns\r\n\
    \x20 server r3 10.0.0.3:6379 check\r\n  acl office src 10.0.0.0/8\r\n";

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn clients_dial_the_proxy_that_haproxy_cfg_describes() {
    let (folder, said) = made("haproxy-cfg", &[SENTINEL, HAPROXY]);
    let system = std::fs::read_to_string(folder.join("deployment.json")).expect("it was written");
    let system: Value = serde_json::from_str(&system).expect("it is JSON");
    let wanted = serde_json::json!({
        "check": "role", "inter": "1s", "fall": 2, "rise": 1, "on-marked-down": "shutdown-sessions", "balance": "first",
        "timeout connect": "3s", "timeout client": "1min", "timeout server": "1min"
    });
    assert_eq!(system["sentinel"]["proxy"]["haproxy"], wanted);
    assert_eq!(said["cannot"], serde_json::json!(["haproxy: acl"]));
    assert!(!said.to_string().contains("hush"), "{said}");
    assert_eq!(exit(&folder, "machine-lost.json"), Some(0), "{said}");
}

#[test]
fn without_a_file_of_the_servers_haproxy_cfg_tells_how_many_there_are() {
    let alone = HAPROXY.replace("string role:master", "string +PONG");
    let (_, said) = made("haproxy-cfg-alone", &[&alone]);
    assert_eq!(
        said["summary"],
        "1 primary, 2 replicas, 3 sentinels, quorum 2, down-after 30.0 s, behind HAProxy"
    );
    assert!(said["assumed"].to_string().contains("writes go to replicas too"), "{said}");
}

const LOCKED: &str = "requirepass hush\nmasterauth hush\n";
const WATCHER: &str = "sentinel monitor main 10.0.0.1 6379 2\nsentinel down-after-milliseconds main 5000\n";

#[test]
fn options_in_a_file_of_a_sentinel_are_not_those_of_the_data_nodes() {
    let watcher = format!("{WATCHER}sentinel auth-pass main hush\n");
    let own = "requirepass other\nmasterauth other\nmasteruser nobody\nuser default on nopass ~* +@all\nuser admin on >other +@all\n\
               appendonly yes\nsave 1 1\nmaxmemory 1mb\nreplica-priority 0\ncluster-enabled yes\nrename-command CONFIG other\n";
    let (plain, _) = system("sides-plain", &[LOCKED, &watcher]);
    let (found, said) = system("sides-own", &[LOCKED, &format!("{watcher}{own}")]);
    assert_eq!((&found, &said["warnings"]), (&plain, &serde_json::json!([])));
    assert!(said["ignored"].to_string().contains("appendonly in sentinel.conf"), "{said}");
    let other_group =
        format!("{watcher}sentinel monitor more 10.0.1.1 6379 2\nsentinel auth-pass more other\n");
    assert_eq!(system("sides-groups", &[LOCKED, &other_group]).0, plain);
    let users = [LOCKED, &format!("{watcher}aclfile /etc/sentinel.acl\n"), "user default off\n"];
    let mut locked_out = plain;
    locked_out["sentinel"]["refused_by"] = serde_json::json!(["sentinels"]);
    assert_eq!(system("sides-acl", &users).0, locked_out);
}

#[test]
fn what_a_data_node_printed_is_not_taken_for_the_sentinel_in_the_same_file() {
    let pasted = "a:6379> config get *\nbind\n127.0.0.1\nappendonly\nyes\na:26379> info sentinel\nsentinel_masters:1\n\
                  master0:name=m,status=ok,address=10.0.0.1:6379,slaves=2,sentinels=3\n";
    let (found, _) = system("sides-pasted", &[pasted]);
    let sentinel = &found["sentinel"];
    assert!(sentinel["bind"].is_null() && sentinel["data"]["bind"] == "127.0.0.1", "{found}");
    assert_eq!(sentinel["data"]["persistence"], "log_every_second");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_order_of_the_files_never_changes_the_result() {
    let replica = |more: &str| format!("{LOCKED}replicaof 10.0.0.1 6379\n{more}\n");
    let one = replica("replica-priority 0\nrepl-timeout 9\nsave 9 1");
    let other = replica("repl-timeout 7\nsave 7 1");
    let watcher = format!("{WATCHER}requirepass other\nsentinel auth-pass main hush\n");
    let slower = watcher.replace("5000", "9000");
    let info = |release: &str| format!("redis_version:{release}\nrole:master\nconnected_slaves:1\n");
    let watches = "redis_version:7.4.0\nsentinel_masters:1\nmaster0:name=m,status=ok,address=a:6379,slaves=1,sentinels=3\n";
    let nodes = format!("{} 10.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-16383\n", "a".repeat(40));
    let sets: [&[&str]; 3] = [
        &[LOCKED, &one, &other, &watcher, &slower],
        &[&info("6.2.6"), watches, "appendonly\nno\nport\n6379\n", DATA, HAPROXY],
        &[&nodes, "cluster_size:3\ncluster_known_nodes:6\n", CLUSTER, &CLUSTER.replace("5000", "900")],
    ];
    for set in sets {
        let first = system("order", set);
        let mut files = set.to_vec();
        // Each file is first once and last once, and each pair comes in both orders.
        for turn in 0..2 * files.len() {
            if turn == files.len() {
                files.reverse();
            }
            files.rotate_left(1);
            assert_eq!(system("order", &files), first, "{files:?}");
        }
    }
    assert_eq!(system("order", sets[1]).0["sentinel"]["version"], "redis-6.2.6");
}

/// Redis 7.0.15 marks a primary `+sdown` that answers NOAUTH, and a replica gives up after each error of AUTH.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_login_that_fails_is_warned_of_and_simulated() {
    let watcher = format!("{WATCHER}sentinel auth-pass main hush\n");
    let user = "user copy on >other +psync +replconf +ping\nprimaryuser copy\n";
    let default = "user default on >hush ~* &* +@all\nmasterauth hush\n";
    let cases: [(&str, &[&str]); 9] = [
        ("no sentinel auth-pass", &[LOCKED, WATCHER]),
        ("no sentinel auth-pass", &[default, WATCHER]),
        ("sentinel auth-pass is not accepted", &[LOCKED, &watcher.replace("hush", "other")]),
        (
            "masterauth is not accepted as the password of user `copy`",
            &[&format!("{LOCKED}{user}"), &watcher],
        ),
        ("no masterauth", &["requirepass hush\nreplicaof 10.0.0.1 6379\n", &watcher]),
        ("masterauth without requirepass", &["masterauth hush\n", WATCHER]),
        ("masterauth is not accepted", &[&format!("{CLUSTER}requirepass hush\nmasterauth other\n")]),
        ("masterauth is not accepted", &[&format!("{CLUSTER}{LOCKED}{user}")]),
        ("no masterauth", &[&format!("{CLUSTER}requirepass hush\n")]),
    ];
    for (warning, files) in cases {
        let (folder, said) = made("login-fails", files);
        assert!(said["warnings"][0].as_str().is_some_and(|text| text.starts_with(warning)), "{said}");
        assert_eq!(said["cannot"], serde_json::json!([]), "{files:?}");
        assert!(matches!(exit(&folder, "frozen.json"), Some(1 | 3 | 4)), "{files:?}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_login_that_works_or_is_not_shown_is_not_warned_of() {
    let printed = "sentinel_masters:1\nmaster0:name=m,status=ok,address=10.0.0.1:6379,slaves=2,sentinels=3\n";
    let user = "user copy on >hush +psync +replconf +ping\nmasteruser copy\n";
    let incomplete: [&[&str]; 2] = [
        &[LOCKED, &format!("{WATCHER}include /nowhere/login.inc\n")],
        &["masterauth hush\ninclude /nowhere/login.inc\n", WATCHER],
    ];
    for files in incomplete {
        // The only warning is about the missing file, in which the login may stand.
        let (_, said) = made("login-works", files);
        assert_eq!(said["warnings"].as_array().map(Vec::len), Some(1), "{said}");
        assert_eq!(said["not_understood"][0]["name"], "include", "{said}");
    }
    let cases: [&[&str]; 4] = [
        &[LOCKED, printed],
        &[DATA, &format!("{WATCHER}sentinel auth-pass main hush\n")],
        &["user default off\nuser app on >hush ~* &* +@all\nport 6379\n"],
        &[&format!("{CLUSTER}{LOCKED}{user}")],
    ];
    for files in cases {
        let (folder, said) = made("login-works", files);
        assert_eq!(said["warnings"], serde_json::json!([]), "{files:?}");
        assert_eq!(exit(&folder, "short-stall.json"), Some(0), "{files:?}");
    }
}

#[test]
fn passwords_that_differ_among_files_of_one_side_are_warned_of() {
    let watcher = format!("{WATCHER}sentinel auth-pass main hush\n");
    let own = |password: &str| format!("{watcher}requirepass {password}\n");
    let cases: [(&str, &[&str]); 4] = [
        (
            "or a wrong one, in 1 of 2 files",
            &[LOCKED, "requirepass hush\nmasterauth other\nreplicaof a 6379\n"],
        ),
        ("differ in sentinel auth-pass", &[LOCKED, &watcher, WATCHER]),
        ("sentinels refuse each other", &[LOCKED, &own("one"), &own("two")]),
        ("sentinels refuse each other", &[LOCKED, &format!("{}sentinel sentinel-pass two\n", own("one"))]),
    ];
    for (warning, files) in cases {
        let (_, said) = made("logins-differ", files);
        assert!(said["warnings"].to_string().contains(warning), "{said}");
    }
}

#[test]
fn line_ends_do_not_change_the_result() {
    let files = [
        format!("# a node\nsave 900 1\n{LOCKED}appendonly yes\n"),
        SENTINEL.replace('\r', ""),
        HAPROXY.replace('\r', ""),
        "appendonly\nyes\nlogfile\n\n".to_owned(),
        "# values\ndata:\n- id: '0'\n- id: '1'\n".to_owned(),
        "cluster_size:4\ncluster_known_nodes:8\n".to_owned(),
    ];
    for file in files {
        let clean = system("line-ends", &[&file]);
        for end in ["\r", "\r\n", "\r\r\n"] {
            assert_eq!(system("line-ends", &[&file.replace('\n', end)]), clean, "{end:?} in {file}");
        }
    }
}

#[test]
fn keydb_and_dragonfly_are_refused_by_name() {
    let keydb = [
        "port 6379\nactive-replica yes\n",
        "multi-master yes\n",
        "port\n6379\nserver-threads\n2\n",
        "# Server\nredis_version:6.3.4\nexecutable:/usr/bin/keydb-server\n",
        "role:active-replica\nmaster_global_link_status:up\nused_memory:1\n",
    ];
    let dragonfly =
        ["--port=6379\n--proactor_threads=4\n", "redis_version:7.4.0\ndragonfly_version:df-v1.34.1\n"];
    for (server, files) in [("KeyDB", &keydb[..]), ("Dragonfly", &dragonfly)] {
        for file in files {
            let (_, output) = tried("foreign", &[file]);
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(
                output.status.code() == Some(65) && said.contains(&format!("belongs to {server}")),
                "{file}: {said}"
            );
        }
    }
    made("not-foreign", &["# from keydb-server\nactivedefrag yes\nreplicaof keydb 6379\n"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn drills_of_memgraph_last_until_clients_have_recovered() {
    let (folder, _) = made("memgraph-recovers", &["data: [{id: '0'}, {id: '1'}]\n"]);
    let run = |scenario: &str| {
        let output = program(&["run", "-v", "--seeds", "1..2"])
            .arg(folder.join(scenario))
            .output()
            .expect("the program is built");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let frozen = run("frozen.json");
    let lost = run("machine-lost.json");
    assert!(frozen.contains("the outage lasts as long as the fault lasts"), "{frozen}");
    assert!(lost.contains("17 min"), "writes fail until the SYNC replica is back: {lost}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_slow_disk_is_drilled_wherever_something_waits_for_it() {
    let cases: [&[&str]; 3] = [
        &[WATCHER],
        &["cluster-enabled yes\ncluster-node-timeout 2000\n"],
        &["data: [{id: '0'}, {id: '1'}]\n"],
    ];
    for files in cases {
        let (folder, said) = made("slow-disk", files);
        assert_eq!(said["notes"], serde_json::json!([]));
        assert_eq!(exit(&folder, "slow-disk.json"), Some(0), "{files:?}");
    }
}

#[test]
fn no_scenario_passes_while_something_that_breaks_failovers_is_not_simulated() {
    let (folder, said) =
        made("not-simulated", &[SENTINEL, &format!("{DATA}replica-announce-ip 127.0.0.1\n")]);
    assert_eq!(said["not_simulated"], serde_json::json!(["replica-announce-ip 127.0.0.1"]), "{said}");
    let run = program(&["run", "--runs", "1"]).arg(folder.join("short-stall.json")).output();
    let run = run.expect("the program is built");
    assert_eq!(run.status.code(), Some(6), "{run:?}");
    assert!(String::from_utf8_lossy(&run.stdout).contains("127.0.0.1"), "{run:?}");

    let year = program(&["availability", "--runs", "1"]).arg(folder.join("short-stall.json")).output();
    assert_eq!(year.expect("the program is built").status.code(), Some(6));

    let file = folder.join("deployment.json");
    let mut deployment: Value =
        serde_json::from_slice(&std::fs::read(&file).expect("it was written")).expect("it is JSON");
    deployment["not_simulated"] = serde_json::json!([]);
    std::fs::write(file, deployment.to_string()).expect("there is room");
    assert_eq!(exit(&folder, "short-stall.json"), Some(0));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn categories_and_patterns_decide_whether_the_user_of_the_sentinels_can_promote() {
    let watcher = format!("{SENTINEL}sentinel auth-user main watch\nsentinel auth-pass main hush\n");
    let exit_with = |rules: &str| {
        let data = format!("{DATA}user watch on >hush {rules}\nuser app on >other ~app:* +@read +@write\n");
        let (folder, said) = made("categories", &[&watcher, &data]);
        assert_eq!(said["cannot"], serde_json::json!([]), "{said}");
        (said["warnings"].to_string().contains("may not"), exit(&folder, "frozen.json") == Some(0))
    };
    assert_eq!(exit_with("&__sentinel__:hello +@all -@write"), (false, true));
    assert_eq!(exit_with("&* +@all -@dangerous"), (true, false));
    assert_eq!(exit_with("&news.* +@all"), (true, false));
    assert_eq!(exit_with("&* +@all -config|rewrite"), (true, false), "the whole transaction is discarded");
}

/// Its script asks in vain, and then the server's own file counts.
#[test]
fn a_server_starts_as_it_was_if_no_sentinel_answers() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("deployments");
    std::fs::create_dir_all(&folder).expect("the folder for temporary files takes one");
    let scenario = r#"{ "version": 1, "name": "asks-in-vain", "duration": "60s", "seeds": "1..2",
        "system": { "sentinel": { "client": { "finds_primary_by": "nothing" }, "data": { "start_script": "asks_sentinels" } } },
        "faults": [ { "crash": { "target": "sentinel-1+sentinel-2+sentinel-3", "at": "20s", "forever": true } },
                    { "crash": { "target": "data-1", "at": "22s", "restart_after": "1s" } } ],
        "expect": [ "rto.max <= 3s" ] }"#;
    std::fs::write(folder.join("asks-in-vain.json"), scenario).expect("there is room");
    assert_eq!(exit(&folder, "asks-in-vain.json"), Some(0));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_shard_fails_over_although_another_has_no_replica() {
    let (folder, _) = made("uneven", &["cluster_size:3\ncluster_known_nodes:4\n"]);
    let run = |name: &str| {
        program(&["run", "-v", "--runs", "1"]).arg(folder.join(name)).output().expect("the program is built")
    };
    assert_eq!(run("machine-lost.json").status.code(), Some(0));
    assert!(String::from_utf8_lossy(&run("lone-primary-lost.json").stdout).contains("no replica was up"));
}
