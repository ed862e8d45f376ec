use super::data_nodes::{DEFAULT_SAVE, snapshot_due};
use super::*;
use crate::translation::redis::sides;
use serde_json::json;

/// The lines of each file, and the deployment that they make together.
pub fn of_files(files: &[&str]) -> (Vec<Vec<Line>>, Deployment) {
    let line = Line::of;
    let files: Vec<Vec<Line>> = files.iter().map(|text| text.lines().map(line).collect()).collect();
    let found = Deployment::of(sides::lines(&files), Release::default(), None).expect("it is a deployment");
    (files, found)
}

pub fn of(text: &str) -> Deployment {
    let lines: Vec<Line> = text.lines().map(Line::of).collect();
    let nodes = topology::seen(std::slice::from_ref(&lines), &Default::default())
        .expect("one file agrees with itself")
        .nodes;
    Deployment::of(lines, Release::default(), nodes).expect("it is a deployment")
}

#[test]
fn a_machine_of_a_cluster_stands_in_one_zone() {
    let machines =
        [["node-1", "node-2"], ["node-5", "node-6"]].map(|names| names.map(str::to_owned).to_vec());
    let found = Deployment { kind: Kind::Cluster, machines: machines.to_vec(), ..Deployment::default() };
    let zones = found.zones().expect("nodes share machines");
    assert_eq!(zones["zone-1"], ["node-1", "node-2"]);
    assert_eq!(zones["zone-2"], ["node-5", "node-6"]);
    assert!(Deployment { kind: Kind::Cluster, ..Deployment::default() }.zones().is_none());
}

#[test]
fn sentinels_and_replicas_are_counted_from_what_a_sentinel_wrote() {
    let found = of("sentinel monitor main 10.0.0.1 6379 2\nsentinel down-after-milliseconds main 5000\n\
                    sentinel known-slave main 10.0.0.2 6379\nsentinel known-sentinel main 10.0.0.5 26379 abc\n\
                    min-slaves-to-write 1\nappendonly yes\nrequirepass hunter2");
    let sentinel = &found.system["sentinel"];
    assert_eq!(
        (&sentinel["replicas"], &sentinel["sentinels"], &sentinel["quorum"]),
        (&json!(1), &json!(2), &json!(2))
    );
    assert_eq!(sentinel["down-after-milliseconds"], "5000ms");
    assert_eq!(sentinel["data"]["min-replicas-to-write"], 1);
    assert_eq!(sentinel["data"]["persistence"], "log_every_second");
    assert!(found.cannot.is_empty() && !format!("{found:?}").contains("hunter2"), "{found:?}");
}

#[test]
fn sentinels_that_resolve_and_announce_names_do_so_in_the_scenario() {
    let monitor = "sentinel monitor main db-0 6379 2\nsentinel resolve-hostnames yes\n";
    let both = of(&format!("{monitor}sentinel announce-hostnames yes"));
    assert_eq!(both.system["sentinel"]["resolve-hostnames"], true);
    let alone = &of(monitor).system["sentinel"];
    assert_eq!((&alone["resolve-hostnames"], alone.get("announce-hostnames")), (&json!(true), None));
    let by_address = of(&monitor.replace("db-0", "10.0.0.1"));
    assert_eq!((by_address.system["sentinel"].get("resolve-hostnames"), by_address.cannot.len()), (None, 0));
}

#[test]
fn announced_addresses_are_taken_to_work_and_announced_names_are_not_simulated() {
    let monitor = "sentinel monitor main 10.0.0.1 6379 2\n";
    let addresses = of(&format!(
        "{monitor}sentinel announce-ip 10.0.0.9\nreplica-announce-ip 10.0.0.1\nreplica-announce-port 7000"
    ));
    let told = addresses.assumed.iter().filter(|line| line.contains("announce-ip 10.0.0."));
    assert_eq!((told.count(), addresses.cannot.len()), (2, 0), "{addresses:?}");
    let names = of(&format!("{monitor}sentinel announce-ip db-9\nreplica-announce-ip db-0"));
    assert_eq!(names.cannot, ["sentinel announce-ip", "replica-announce-ip db-0"]);
}

#[test]
fn a_cluster_announces_names_and_the_addresses_of_its_pods() {
    let found =
        of("cluster-enabled yes\ncluster-announce-hostname db-0.db.svc\ncluster-announce-ip $(POD_IP)\n\
                    cluster-preferred-endpoint-type hostname");
    let cluster = &found.system["cluster"];
    assert_eq!(
        (&cluster["cluster-announce-hostname"], &cluster["cluster-announce-ip"]),
        (&json!(true), &json!(true))
    );
    assert_eq!(cluster["cluster-preferred-endpoint-type"], "hostname");
    assert!(found.cannot.is_empty(), "{found:?}");
    let balanced = of(
        "cluster-enabled yes\ncluster-announce-hostname \ncluster-preferred-endpoint-type unknown-endpoint",
    );
    assert_eq!(balanced.cannot, ["cluster-preferred-endpoint-type unknown-endpoint"]);
}

#[test]
fn replicas_that_never_take_over_are_warned_of_and_simulated() {
    let found = of("cluster-enabled yes\ncluster-slave-no-failover yes");
    assert_eq!(found.system["cluster"]["no_failover"].as_array().map(Vec::len), Some(6));
    assert!(found.warnings[0].contains("no replica takes over") && found.cannot.is_empty(), "{found:?}");
}

#[test]
fn drills_leave_time_for_the_full_copy_of_data_as_large_as_info_says() {
    let found = of("used_memory 2147483648");
    assert_eq!(found.system["sentinel"]["data"]["data_size"], "2GiB");
    assert_eq!((found.return_s, of("port 6379").return_s), (59, 0));
}

#[test]
fn values_that_can_hold_secrets_are_printed_nowhere() {
    let found = of("requirepass geheim\nuser app on >geheim ~geheim:*\nrename-command CONFIG geheim\n\
                    sentinel auth-pass main geheim\nsentinel sentinel-pass geheim\nsentinel rename-command main CONFIG geheim");
    assert_eq!(found.system["sentinel"]["data"]["users"], json!(["app on >right ~*"]));
    assert!(!format!("{found:?}").contains("geheim"), "{found:?}");
}

#[test]
fn passwords_count_only_where_they_differ() {
    let same = of("requirepass geheim\nmasterauth geheim\nsentinel auth-pass main geheim");
    assert!(same.system["sentinel"]["data"]["requirepass"].is_null(), "{same:?}");
    let other = of("requirepass geheim\nmasterauth geheim\nsentinel auth-pass main alt");
    let sentinel = &other.system["sentinel"];
    assert_eq!((&sentinel["auth-pass"], &sentinel["data"]["masterauth"]), (&json!("wrong"), &json!("right")));
    assert!(!format!("{other:?}").contains("geheim"));
}

#[test]
fn users_are_taken_over_without_their_passwords() {
    let found = of(
        "user default off\nuser app on #0123abcd ~* &* +@all\nuser replica on >geheim +ping +replconf +psync\n\
                    user watcher on >klar ~* &* +@all\nuser report on >leise ~report:* +@read\nmasteruser replica\nmasterauth geheim\n\
                    sentinel auth-user main watcher\nsentinel auth-pass main alt",
    );
    let sentinel = &found.system["sentinel"];
    let users = [
        "default off",
        "app on >right ~* &* +@all",
        "replica on >right +ping +replconf +psync",
        "watcher on >right ~* &* +@all",
        "report on >right ~* +@read",
    ];
    assert_eq!(sentinel["data"]["users"], json!(users));
    assert_eq!((&sentinel["auth-user"], &sentinel["auth-pass"]), (&json!("watcher"), &json!("wrong")));
    assert_eq!(sentinel["data"]["masterauth"], "right");
    assert_eq!(sentinel["client"], json!({"user": "app", "password": "right"}));
    assert!(found.cannot.is_empty(), "{found:?}");
    let all = format!("{found:?}");
    assert!(["geheim", "klar", "leise", "alt", "0123"].iter().all(|secret| !all.contains(secret)), "{all}");
}

/// As CONFIG REWRITE writes it.
#[test]
fn the_default_user_with_all_rights_changes_nothing() {
    let found = of("user default on nopass sanitize-payload ~* &* +@all");
    assert!(found.system["sentinel"]["data"]["users"].is_null() && found.cannot.is_empty(), "{found:?}");
}

#[test]
fn a_snapshot_is_due_when_the_first_rule_is_met() {
    assert_eq!(snapshot_due(DEFAULT_SAVE), Some(100), "the rule of 10,000 changes");
    assert_eq!(snapshot_due("900 1 60 1000"), Some(60));
    assert_eq!(of("save").snapshot_after_s, None, "`save \"\"` makes none");
}

#[test]
fn one_replica_has_the_priority_that_forbids_a_promotion() {
    let found = of("replica-priority 0");
    assert_eq!(found.system["sentinel"]["data"]["priorities"], json!([100, 100, 0]));
}

#[test]
fn options_that_begin_like_harmless_ones_are_not_called_harmless() {
    let options = [
        "repl-backlog-ttl 1",
        "replica-ignore-disk-write-errors yes",
        "aof-load-truncated no",
        "cluster-link-sendbuf-limit 1mb",
        "bind-source-addr 10.0.0.1",
        "close-on-replica-write yes",
        "repl-of-tomorrow 1",
        "cluster-of-tomorrow 1",
    ];
    let found = of(&options.join("\n"));
    assert_eq!((found.cannot.len(), found.ignored.len()), (options.len(), 0), "{found:?}");
    let from_disk = of("repl-diskless-sync no\nrepl-diskless-sync-delay 5");
    assert_eq!(from_disk.system["sentinel"]["data"]["repl-diskless-sync-delay"], "0s");
    let cluster = of("cluster-enabled yes\nshutdown-timeout 3\ncluster-config-save-behavior best-effort");
    assert!(
        cluster.cannot.is_empty() && cluster.system["cluster"]["save_best_effort"] == true,
        "{cluster:?}"
    );
}

#[test]
fn the_time_until_busy_is_used_under_both_its_names() {
    for name in ["lua-time-limit", "busy-reply-threshold"] {
        let found = of(&format!("{name} 60000"));
        assert_eq!(found.system["sentinel"]["data"]["busy-reply-threshold"], "60000ms");
    }
}

#[test]
fn options_of_valkey_mean_the_same_as_under_their_names_in_redis() {
    let redis = "requirepass a\nmasteruser copy\nmasterauth b\nuser copy on >c +@all\nsentinel monitor m a 6379 2\n\
                 sentinel master-reboot-down-after-period m 900";
    // The files keep the names as they were written.
    let described = |text: &str| format!("{:?}", Deployment { files: Vec::new(), ..of(text) });
    assert_eq!(described(&redis.replace("master", "primary")), described(redis));
}

#[test]
fn an_option_is_ignored_only_if_its_value_changes_nothing() {
    let found = of("maxmemory 0\nport 6380\nreplica-serve-stale-data no\nmin-replica-to-write 1");
    assert_eq!(found.ignored, ["maxmemory", "port"]);
    let limited = of("maxmemory 2gb\nmaxmemory-policy allkeys-lru");
    assert_eq!(limited.system["sentinel"]["data"]["maxmemory"], "2GiB");
    assert_eq!(limited.used[..2], ["maxmemory 2gb", "maxmemory-policy allkeys-lru"].map(String::from));
    assert_eq!(found.cannot, ["min-replica-to-write", "replica-serve-stale-data no"]);
}
