//! Tests that an import keeps the user's machines and numbers of members, and warns of groups that tolerate no loss.

use crate::{Request, import};
use serde_json::{Value, json};

struct Imported {
    folder: tempfile::TempDir,
    report: Value,
}

impl Imported {
    fn of(files: &[impl AsRef<str>]) -> Imported {
        let folder = tempfile::tempdir().expect("there is room");
        let mut options = Request { out: folder.path().join("out"), ..Request::default() };
        for (at, text) in files.iter().enumerate() {
            options.from.push(folder.path().join(format!("{at}.conf")));
            std::fs::write(&options.from[at], text.as_ref()).expect("there is room");
        }
        Imported { report: import(&options).unwrap_or_else(|error| panic!("{error}")).to_json(), folder }
    }

    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.folder.path().join("out").join(name)).expect("it was written")
    }

    fn json(&self, name: &str) -> Value {
        serde_json::from_str(&self.text(name)).expect("it is JSON")
    }

    /// Returns the setting `placement` of a model, and the further machines that its drills share.
    fn machines(&self) -> Value {
        json!([
            self.json("deployment.json")["sentinel"]["placement"],
            self.json("machine-lost.json")["machines"]
        ])
    }

    #[track_caller]
    fn says(&self, field: &str, text: &str) {
        assert!(self.report[field].to_string().contains(text), "`{field}` lacks {text:?}: {:#}", self.report);
    }
}

/// Returns a `sentinel.conf` with the replicas and the other sentinels at these addresses.
fn sentinel(own: &str, quorum: u8, replicas: &[&str], others: &[&str]) -> String {
    let mut text = format!("{own}\nsentinel monitor m 10.0.0.1 6379 {quorum}\nsentinel current-epoch 1\n");
    text.extend(replicas.iter().map(|at| format!("sentinel known-replica m 10.0.0.{at}\n")));
    text.extend(
        others.iter().zip(1..).map(|(at, id)| format!("sentinel known-sentinel m 10.0.0.{at} {id}\n")),
    );
    text
}

#[test]
fn sentinels_and_their_proxy_run_where_their_addresses_say() {
    let (replicas, others) = (["2 6379", "3 6379"], ["2 26379", "3 26379"]);
    let paired = sentinel("", 2, &replicas, &others);
    assert_eq!(Imported::of(&[&paired]).machines(), json!(["with_data", null]));
    assert_eq!(
        Imported::of(&[sentinel("bind 10.0.0.9", 2, &replicas, &others)]).machines(),
        json!([null, [["data-2", "sentinel-2"], ["data-3", "sentinel-3"]]])
    );
    let named = Imported::of(&[sentinel("sentinel announce-ip cache-1", 2, &replicas, &others)]);
    assert_eq!(named.machines(), json!(["with_data", null]));
    named.says("assumed", "a sentinel runs beside a data node");
    let proxy = "listen redis\n bind 10.0.0.1:6380\n server a 10.0.0.1:6379\n";
    assert_eq!(
        Imported::of(&[&paired, proxy]).machines(),
        json!(["with_data", [["data-1", "sentinel-1", "haproxy-1"]]])
    );
    let (one, other) = (sentinel("bind 10.0.0.8", 2, &[], &[]), sentinel("bind 10.0.0.2", 2, &[], &[]));
    let files = [&one, &other, "bind 10.0.0.1\n", "bind 10.0.0.2\nreplicaof 10.0.0.1 6379\n"];
    assert_eq!(Imported::of(&files).machines(), json!([null, [["data-2", "sentinel-2"]]]));
}

#[test]
fn numbers_that_a_sentinel_prints_are_kept() {
    let info =
        |counts| format!("sentinel_masters:1\nmaster0:name=m,status=ok,address=10.0.0.1:6379,{counts}\n");
    Imported::of(&[info("slaves=0,sentinels=1")]).says("summary", "0 replicas, 1 sentinel,");
    let file = sentinel("", 2, &["2 6379"], &["2 26379", "3 26379"]);
    Imported::of(&[info("slaves=1,sentinels=3"), file]).says("summary", "1 replica, 3 sentinels");
    let peer = "name\na\nip\n10.0.0.1\nport\n26379\nflags\nsentinel\nlink-refcount\n1\n";
    let listed = Imported::of(&[&sentinel("", 2, &[], &[]), peer]);
    listed.says("summary", "2 sentinels");
    assert_eq!(listed.machines()[0], "with_data");
}

#[test]
fn groups_and_shards_without_a_spare_draw_a_warning() {
    let (replica, others) = (["2 6379"], ["8 26379", "9 26379"]);
    assert_eq!(Imported::of(&[sentinel("", 2, &replica, &others)]).report["warnings"], json!([]));
    for (file, warning) in [
        (&*sentinel("", 1, &replica, &[]), "Sentinel tolerates no loss: it has only 1 member"),
        (&sentinel("", 1, &replica, &others[..1]), "it has 2 members and needs 2"),
        (&sentinel("", 3, &replica, &others), "Lower the quorum to 2"),
        (&sentinel("", 2, &replica, &["8 26379", "8 26380"]), "Sentinel loses its quorum with one machine"),
        (&sentinel("", 2, &["1 6380"], &others), "data-1 and data-2 share a machine, so no copy"),
        (&sentinel("", 2, &[], &others), "the primary has no replica"),
        ("cluster_size:2\ncluster_known_nodes:2\n", "at least three primaries"),
        ("cluster_size:3\ncluster_known_nodes:3\n", "no replica of any primary"),
        ("data: [{}, {}]\ncoordinators: [{}, {}]\n", "the group of coordinators tolerates no loss"),
    ] {
        Imported::of(&[file]).says("warnings", warning);
    }
}

#[test]
fn each_file_of_a_cluster_is_a_node_on_its_machine() {
    let on = |machines: u16| {
        let file =
            |at| format!("cluster-enabled yes\nbind 10.0.0.{}\nport {}\n", 1 + at % machines, 7000 + at);
        Imported::of(&Vec::from_iter((0..6).map(file)))
    };
    assert_eq!(
        on(3).machines()[1],
        json!([["node-1", "node-6"], ["node-2", "node-4"], ["node-3", "node-5"]])
    );
    assert_eq!(on(3).report["warnings"], json!([]));
    on(2).says("warnings", "the group of primaries loses its quorum with one machine");
    Imported::of(&["cluster-enabled yes\n"; 8]).says("summary", "4 primaries and 4 replicas");
}

#[test]
fn the_drills_strike_the_machine_that_has_most_primaries() {
    let line = |(id, address, slots): (&str, &str, &str)| {
        format!("{} {address}@1 master - 0 0 1 connected {slots}\n", id.repeat(40))
    };
    let with_replica = |(id, _, _): (&str, &str, &str)| {
        format!("{} 10.0.1.{id}:1@1 slave {} 0 0 1 connected\n", format!("f{id}").repeat(20), id.repeat(40))
    };
    let primaries = [
        ("1", "10.0.0.1:1", "0-5000"),
        ("2", "10.0.0.2:1", "5001-11000"),
        ("3", "10.0.0.2:2", "11001-16383"),
    ];
    let imported = Imported::of(&[primaries.map(line).concat() + &primaries.map(with_replica).concat()]);
    assert_eq!(imported.machines()[1], json!([["node-1", "node-2"]]));
}
