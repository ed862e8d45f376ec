//! Tests that files of every released format can be read: those of the first release (commit 9c74f34), which have no
//! version field, and those of version 1. Files with a newer version number are rejected.

use crate::program::{ends, text};
use firedrill_driver::disk::{Disk, Folder};
use firedrill_protocols::sentinel::SentinelSystem;
use std::path::{Path, PathBuf};

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released");

#[test]
fn campaigns_baselines_records_and_capsules_of_every_release_are_read() {
    for released in ["campaign", "campaign-with-versions"] {
        let [campaign, runs, records, capsule] =
            ["", "/runs.jsonl", "/records/released-small-3.json.gz", "/capsules/released-small-3.json"]
                .map(|name| format!("{RELEASED}/{released}{name}"));
        ends(&["report", &campaign], 3, &[]);
        ends(&["report", &campaign, "--format", "html"], 3, &[]);
        // The same runs on both sides: as a campaign and as a baseline.
        ends(&["compare", &campaign, &runs], 0, &[]);
        ends(&["check", &records], 0, &[]);
        ends(&["replay", &capsule], 3, &[]);
    }
}

/// A copy of released files in which a text is replaced.
fn changed(name: &str, from: &str, old: &str, new: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("it can be made");
    for file in std::fs::read_dir(Path::new(RELEASED).join(from)).expect("a folder").flatten() {
        let copy = folder.join(file.file_name());
        match std::fs::read_to_string(file.path()) {
            Ok(text) => std::fs::write(copy, text.replacen(old, new, 1)).expect("there is room"),
            Err(_) if file.path().is_dir() => {}
            Err(_) => drop(std::fs::copy(file.path(), copy).expect("there is room")),
        }
    }
    folder
}

#[test]
fn files_of_a_newer_version_are_refused_by_their_number() {
    let plan = changed("plan", "campaign", "{\n", "{\n  \"campaign\": 3, \"news\": 1,\n");
    ends(&["report", text(&plan)], 66, &["version 3 of the format `campaign`", "use a newer firedrill"]);
    let runs = changed("runs", "campaign", "{\"scenario\"", "{\"run\":2,\"scenario\"");
    ends(&["report", text(&runs)], 66, &["line 1: a run of version 2", "use a newer firedrill"]);
    let baseline = runs.join("runs.jsonl");
    ends(&["run", "raft/leader-killed", "--baseline", text(&baseline)], 65, &["a run of version 2"]);
    let capsule = changed("capsule", "campaign/capsules", "\"capsule\": 1", "\"capsule\": 2, \"news\": 1");
    let capsule = capsule.join("released-small-3.json");
    for command in ["replay", "shrink", "why"] {
        ends(&[command, text(&capsule)], 65, &["version 2 of the format `capsule`", "use a newer firedrill"]);
    }
    ends(&["run", text(&capsule)], 65, &["this is the reproducer (capsule) of a run", "`firedrill replay`"]);
}

#[test]
fn a_node_reads_data_of_every_release_and_refuses_newer_data() {
    let folder = changed("node", "node", "", "");
    let load = || Disk::<SentinelSystem>::new(Folder::new(&folder).expect("it is there")).load();
    assert_eq!(load().expect("it is read").records("appendonly.aof").len(), 2);
    let version = |text| std::fs::write(folder.join("firedrill-node.version"), text).expect("there is room");
    version("1\n");
    assert_eq!(load().expect("it is read").records("appendonly.aof").len(), 2);
    version("2\n");
    let refused = load().expect_err("it is newer").to_string();
    assert!(refused.contains("data of version 2") && refused.contains("use a newer"), "{refused}");
}
