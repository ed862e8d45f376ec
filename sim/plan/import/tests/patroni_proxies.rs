//! HAProxy and keepalived in front of Patroni.

use crate::project::{Project, assert_says, not_understood};
use crate::samples::PASSWORD;
use serde_json::{Value, json};

const PATRONI: &str = "scope: shop\nname: b\nrestapi: {connect_address: '192.0.2.2:8010'}\npostgresql: {connect_address: '192.0.2.2:5440'}\n";

const HAPROXY: &str = "\
global
  daemon
defaults
  timeout client 30m # Canary-4711
listen stats
  bind *:7000
  stats auth admin:Canary-4711
listen standbys
  bind *:5001
  option httpchk GET /replica
  server a 192.0.2.1:5440 check port 8010
frontend sql
  bind 192.0.2.100:5000 ssl crt /etc/a.pem
  default_backend writer
backend writer
  option httpchk GET /primary
  default-server inter 3s rise 3 on-marked-down shutdown-sessions
  server a 192.0.2.1:5440 check port 8010
  server b 192.0.2.2:5440 check port 8010 check-ssl verify none
";

const KEEPALIVED: &str = "\
! The first proxy
global_defs {
  notification_email { admin@example.org }
}
vrrp_script alive {
  script \"/usr/bin/killall -0 haproxy\"
  weight 2
}
vrrp_instance sql
{
  state MASTER
  interface ens3
  virtual_router_id 7
  priority 101
  authentication {
    auth_pass Canary-4711
  }
  unicast_peer { 192.0.2.12 }
  virtual_ipaddress { 192.0.2.100/24 dev ens3 }
  track_script { alive }
}
";

fn import(haproxy: &str, keepalived: &[&str]) -> (Project, Result<Value, String>) {
    let mut files = vec![("patroni.yml", PATRONI), ("haproxy.cfg", haproxy)];
    files.extend(["keepalived.conf", "second.conf"].into_iter().zip(keepalived.iter().copied()));
    let project = Project::new(&files);
    let report = project.import(&files.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    (project, report)
}

#[test]
fn the_copies_keep_the_checks_and_lead_to_the_simulated_machines() {
    let (project, report) = import(HAPROXY, &[KEEPALIVED]);
    let report = report.expect("it is valid");
    assert_eq!(report["not_understood"], json!([]));
    assert_says(
        &report,
        "summary",
        "2 nodes and etcd, ttl 30 s, behind HAProxy and keepalived on 2 machines",
    );
    let copies = project.copy("haproxy.cfg") + &project.copy("keepalived.conf");
    for kept in [
        "timeout client 30m\n",
        "bind *:5000\n",
        "default-server inter 3s rise 3 on-marked-down shutdown-sessions",
        "server a {{ db[1].ip }}:5432 check port 8008",
        "server b {{ db[0].ip }}:5432 check port 8008\n",
        "interface eth0",
        "weight 2",
        "10.1.0.200",
    ] {
        assert!(copies.contains(kept), "{kept}: {copies}");
    }
    for gone in ["192.0.2", "daemon", "ssl", "standbys", "ens3", "example.org"] {
        assert!(!copies.contains(gone), "{gone}: {copies}");
    }
    assert!(!(project.all_output() + &report.to_string()).contains(&PASSWORD[..8]));
    for change in [
        "haproxy.cfg:2 daemon",
        "haproxy.cfg:8 listen standbys",
        "haproxy.cfg:19 192.0.2.2:5440 is db-1",
        "keepalived.conf:6 script",
    ] {
        assert_says(&report, "assumed", change);
    }
    assert_eq!(
        project.output("deployment.json")["programs"]["client"]["servers"],
        json!(["10.1.0.200:5000"])
    );
    let drill = project.output("proxy-lost.json");
    assert_eq!(drill["expect"][0], "rto.longest.max <= 60s");
    // The clients begin at 13 s, when HAProxy has found the primary.
    assert_eq!(drill["faults"][0]["host_crash"]["at"], "16s..26s");
}

#[test]
fn a_proxy_that_cannot_follow_a_failover_draws_a_warning() {
    assert!(!import(HAPROXY, &[KEEPALIVED]).1.expect("it is valid")["warnings"].to_string().contains(".c"));
    for (old, new, warning) in [
        (
            " on-marked-down shutdown-sessions",
            "",
            "haproxy.cfg:15: haproxy without `on-marked-down shutdown-sessions`",
        ),
        ("  option httpchk GET /primary\n", "", "does not ask Patroni for the primary"),
        ("port 8010 check-ssl", "port 8008 check-ssl", "haproxy.cfg:19: no patroni.yml has the port 8008"),
        ("  server b", "#", "HAProxy knows only 1 of the 3 nodes"),
        ("  track_script { alive }\n", "", "keepalived.conf:9: this vrrp_instance has no `track_script`"),
    ] {
        let (_, report) = import(&HAPROXY.replace(old, new), &[&KEEPALIVED.replace(old, new)]);
        assert_says(&report.expect("it is valid"), "warnings", warning);
    }
}

#[test]
fn what_the_copies_cannot_do_keeps_the_drills_from_passing() {
    for (old, new, lines) in [
        ("192.0.2.2:5440", "192.0.2.2:6432", "19: server"),
        ("  daemon", "  lua-load a.lua", "2: lua-load"),
        ("30m", "${LIMIT}", "4: timeout"),
        ("/usr/bin/killall -0 haproxy", "/opt/check.sh", "6: script"),
        ("  state MASTER", "  notify_master /opt/start.sh", "11: notify_master"),
        ("  state MASTER", "  use_vmac", "11: use_vmac"),
    ] {
        let (_, report) = import(&HAPROXY.replace(old, new), &[&KEEPALIVED.replace(old, new)]);
        assert_eq!(not_understood(&report.expect("it is valid")), [lines]);
    }
    let (_, report) = import("listen cache\n bind *:6379\n server a 192.0.2.1:6379\n", &[KEEPALIVED]);
    assert_eq!(not_understood(&report.expect("it is valid")).len(), 2);
}

#[test]
fn each_machine_keeps_its_own_file_and_the_first_one_holds_the_address() {
    let other = KEEPALIVED.replace("priority 101", "priority 150").replace(PASSWORD, "Another-1");
    let (project, _) = import(HAPROXY, &[KEEPALIVED, &other]);
    let copy = project.copy("keepalived.conf");
    let (first, second) = copy.split_once("number == 2").expect("it has two parts");
    assert!(first.contains("priority 150") && second.contains("priority 101"), "{copy}");
    assert!(first.contains("auth_pass drill-1") && second.contains("auth_pass drill-2"), "{copy}");
}

#[test]
fn damaged_files_are_read_or_refused_with_a_next_step() {
    let cut = |text: &'static str| text.match_indices([' ', '\n']).step_by(7).map(|(end, _)| &text[..end]);
    let pairs =
        cut(HAPROXY).map(|text| (text, KEEPALIVED)).chain(cut(KEEPALIVED).map(|text| (HAPROXY, text)));
    let errors: Vec<String> =
        pairs.filter_map(|(haproxy, keepalived)| import(haproxy, &[keepalived]).1.err()).collect();
    assert!(errors.iter().any(|message| message.contains("braces")));
    assert!(
        errors.iter().all(|message| message.contains("help:") && !message.contains("no scenario can")),
        "{errors:?}"
    );
}
