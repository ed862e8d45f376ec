//! Tests that a command changes only Firedrill's own files in its output folder, and that a refused command changes none.

use crate::campaigns::content;
use crate::user::Folder;
use firedrill_engine::files::{LIST, OutputFolder, VISIBLE_LIST};
use serde_json::json;
use std::path::Path;

const MINE: &str = "written by hand\n";
const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released");
const SENTINEL: &str = "sentinel monitor main 10.0.0.1 6379 2\nsentinel down-after-milliseconds main 1000\n";
const RUN_DRILL: &str = "run sentinel.conf --drill process-killed --seeds 1 --jobs 1 --out out";

/// Returns a folder with a short scenario that fails, `a.json`, and a `sentinel.conf`.
fn project(name: &str) -> Folder {
    let folder = Folder::new(name);
    folder.scenario("a", &json!({"seeds": "1", "expect": ["rto.max <= 1ms"]}));
    folder.write("sentinel.conf", SENTINEL);
    folder
}

#[track_caller]
fn assert_refused(folder: &Folder, line: &str, words: &[&str]) {
    let before = content(&folder.0);
    folder.says(line, 2, words);
    let after = content(&folder.0);
    assert!(after == before, "{line} has changed the folder: {:?}", after.keys());
}

#[test]
fn every_command_refuses_to_replace_a_file_of_the_user() {
    let folder = project("folders-foreign");
    folder.run("run a.json --partition slice:1/1 --out part", 3);
    for (command, names) in [
        ("run a.json --out out", "report.md fix.patch rollout.sh runs.jsonl capsules/a-1.json records"),
        ("run a.json --out out", "unfinished/campaign.json timelines/a.timeline.html"),
        (RUN_DRILL, "drills/deployment.json capsules/process-killed-1.json"),
        ("new --from sentinel.conf --out out", "frozen.json"),
        ("merge part --out out", "summary.json"),
        ("hunt a.json --out out", "worst.html"),
        ("hunt a.json --bugs --out out", "1.json excused.html"),
        ("shrink a.json --out out", "a-1.min.json"),
        ("why a.json --out out", "a-1.why.html"),
        ("sweep a.json --vary down_after=1s --out out", "sweep.svg"),
        ("compare a.json --b down_after=2s --out out", "compare.json"),
        ("report part --format html --output out", "report.css"),
        ("report part --output out/summary.md", "summary.md"),
        ("run a.json --save-baseline out/base.jsonl", "base.jsonl"),
    ] {
        for name in names.split(' ').map(|name| format!("out/{name}")) {
            folder.write(&name, MINE);
            assert_refused(&folder, command, &[&name]);
            std::fs::remove_dir_all(folder.0.join("out")).expect("it was made");
        }
    }
    folder.write("index.html", "<!doctype html><html lang=\"en\"><title>My shop</title>");
    assert_refused(&folder, "replay a.json --seed 1 --page index.html", &["would overwrite index.html"]);
}

#[test]
fn the_files_of_the_user_stay_among_the_results_and_an_edited_result_is_refused() {
    let folder = project("folders-shared");
    let own = ["scenarios/outage.html", "capsules/notes.json", "capsules/bug-1.json", "made/x.json.gz"];
    own.iter().for_each(|name| folder.write(&format!("out/{name}"), MINE));
    folder.run("run a.json --out out", 3);
    // Firedrill has written these too, so they are no edits.
    folder.run("report out --output out/report.md", 3);
    folder.run("report out --format html --output out", 3);
    folder.scenario("b", &json!({"seeds": "1"}));
    folder.run("run b.json --out out", 0);
    assert_eq!(own.map(|name| folder.read(&format!("out/{name}"))), [MINE; 4]);
    assert!(!folder.0.join("out/capsules/a-1.json").exists());

    folder.write("out/report.md", &(folder.read("out/report.md") + MINE));
    assert_refused(&folder, "run b.json --out out", &["out/report.md, which was edited"]);
    folder.write("out/runs.jsonl", MINE);
    assert_refused(&folder, "run b.json --out out", &["out/runs.jsonl"]);
}

#[test]
fn results_without_a_list_are_replaced_except_for_what_the_user_has_added() {
    let folder = project("folders-released");
    folder.scenario("b", &json!({"seeds": "1"}));
    let released =
        ["campaign", "32454ee9/compose/results", "4bd4d89a/compose/results", "e39322c5/compose/results"];
    folder.run("run a.json --out copied", 3);
    for list in [LIST, VISIBLE_LIST] {
        std::fs::remove_file(folder.0.join("copied").join(list)).expect("it is there");
    }
    let own = ["capsules/process-killed-99.json", "scenarios/process-killed.html", "records/notes.json.gz"];
    for earlier in
        released.map(|name| Path::new(RELEASED).join(name)).into_iter().chain([folder.0.join("copied")])
    {
        let out = folder.0.join("out");
        let files = content(&earlier);
        for (name, bytes) in &files {
            std::fs::create_dir_all(out.join(name).parent().expect("it has one")).expect("it can be made");
            std::fs::write(out.join(name), bytes).expect("there is room");
        }
        own.iter().chain(&["fix.patch"]).for_each(|name| folder.write(&format!("out/{name}"), MINE));
        assert_refused(&folder, "run b.json --out out", &["out/fix.patch"]);
        std::fs::remove_file(out.join("fix.patch")).expect("it is there");

        folder.run("run b.json --out out", 0);
        assert_eq!(own.map(|name| folder.read(&format!("out/{name}"))), [MINE; 3]);
        for name in files.keys().filter(|name| name.starts_with("capsules") || name.starts_with("records")) {
            assert!(!out.join(name).exists(), "{} stays from {}", name.display(), earlier.display());
        }
        std::fs::remove_dir_all(out).expect("it was made");
    }
}

#[test]
fn an_edit_shows_in_results_that_were_copied_without_their_hidden_files() {
    let folder = project("folders-copied");
    folder.run("run a.json --out out", 3);
    let remove_list = || std::fs::remove_file(folder.0.join("out").join(LIST)).expect("it is there");
    remove_list();
    folder.run("run a.json --seeds 2 --out out", 3);
    remove_list();
    folder.write("out/report.md", &(folder.read("out/report.md") + MINE));
    for line in ["run a.json --out out", "report out --output out/report.md"] {
        assert_refused(&folder, line, &["out/report.md, which was edited"]);
    }
}

#[test]
fn a_single_report_is_replaced_until_it_is_edited() {
    let folder = project("folders-single");
    folder.run("run a.json --out out", 3);
    for name in ["summary.md", "page.html", "junit.xml", "summary.txt"] {
        let line = format!("report out --output {name}");
        folder.run(&line, 3);
        folder.write(name, &folder.read(name).replace('\n', "\r\n"));
        folder.run(&line, 3);
        folder.write(name, &(folder.read(name) + MINE));
        assert_refused(&folder, &line, &[&format!("{name}, which was edited")]);
    }
}

#[test]
fn a_refused_command_leaves_the_drills_of_the_results() {
    let folder = project("folders-drills");
    folder.write("out/drills/notes.txt", MINE);
    folder.run(&format!("{RUN_DRILL} --rto 30s"), 1);
    assert_refused(&folder, &format!("{RUN_DRILL} --rto 60s --resume"), &["contains another test run"]);
    assert_refused(&folder, "run sentinel.conf --drill none --rto 60s --out out", &["no drill `none`"]);
    for (locked, line) in [("out", RUN_DRILL), ("out/drills", "new --update --rto 60s --out out/drills")] {
        let _other_command = OutputFolder::open(&folder.0.join(locked)).expect("it is free");
        assert_refused(&folder, line, &["another command is writing to"]);
    }

    folder.run("new --from sentinel.conf --out kept/drills", 0);
    assert_refused(&folder, "run sentinel.conf --out kept", &["has drills of `firedrill new`"]);
}

#[test]
fn the_reproducers_of_the_results_can_be_the_known_failures() {
    let folder = project("folders-known");
    for seed in [1, 2, 2] {
        folder.run(&format!("run a.json --seeds {seed} --known out/capsules --out out"), 3);
    }
    assert_eq!(
        Vec::from_iter(content(&folder.0.join("out/capsules")).into_keys()),
        ["a-1.json", "a-2.json"].map(Path::new)
    );
}

#[test]
fn a_read_only_settings_file_is_refused_before_the_runs() {
    let folder = project("folders-settings");
    folder.write("firedrill.yaml", "rto: 30s\n");
    let read_only = std::os::unix::fs::PermissionsExt::from_mode(0o444);
    std::fs::set_permissions(folder.0.join("firedrill.yaml"), read_only).expect("it is ours");
    // Root may write to any file.
    if std::fs::File::options().write(true).open(folder.0.join("firedrill.yaml")).is_ok() {
        return drop(folder.run("run a.json --accept-remaining rare --out out", 0));
    }
    folder.says(
        "run a.json --accept-remaining rare --out out",
        74,
        &["firedrill.yaml: the file is read-only"],
    );
    assert!(!folder.0.join("out").exists());
}

#[test]
fn the_error_of_a_folder_that_cannot_be_made_names_the_option() {
    project("folders-unwritable").says(
        "run a.json --out a.json/out",
        74,
        &["cannot write a.json/out", "--out"],
    );
}
