//! Tests the summary at the top of reports: its date, its advice, and that a stored campaign reproduces it.

use crate::campaigns::fresh;
use crate::program::{ends, program, text};
use crate::user::Folder;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// A primary that is cut off with a client, and that the sentinels give up only after 12 s.
fn slow_deployment(name: &str) -> (PathBuf, PathBuf) {
    let folder = fresh(name);
    std::fs::create_dir_all(&folder).expect("there is room");
    let scenario = r#"{
      "name": "cut", "story": "The primary is cut off.", "duration": "60s", "seeds": "1..2",
      "system": {"sentinel": {"down-after-milliseconds": 12000}},
      "workload": {"append": {"clients": 2, "rate": "20/s"}},
      "faults": [{"cut": {"target": "primary", "at": "14s", "for": "25s", "with_clients": 1}}],
      "expect": ["rto.max <= 10s", "rpo.span_max <= 5s"]
    }"#;
    std::fs::write(folder.join("cut.json"), scenario).expect("there is room");
    (folder.join("cut.json"), folder)
}

fn run_on_day(day: u64, arguments: &[&str]) -> String {
    let output = program(arguments)
        .env("SOURCE_DATE_EPOCH", (day * 86_400).to_string())
        .output()
        .expect("it is built");
    assert_eq!(output.status.code(), Some(3), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it prints text")
}

fn read(folder: &Path, name: &str) -> String {
    std::fs::read_to_string(folder.join(name)).expect("it was written")
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_terminal_explains_a_cause_by_its_simplest_drill_and_the_report_gives_titles() {
    let folder = Folder::new("simplest-drill");
    folder.write(
        "sentinel.conf",
        "sentinel monitor a 10.0.0.1 6379 2\nsentinel down-after-milliseconds a 1000\n",
    );
    let drills = "clock-drift,long-cut,short-stall,rolling-upgrade,short-cut";
    let command = format!("run sentinel.conf --rpo 0s --drill {drills} --seeds 1 --out out");
    folder.says(&command, 1, &["finding long-cut and "]);
    folder.says(
        "report out -v",
        1,
        &["finding long-cut (safety broken)", "The same cause also failed clock-drift"],
    );
    let page = folder.read("out/report.html");
    assert!(page.contains("The servers are upgraded") && !page.contains("Other scenarios"));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_write_gap_that_stands_for_a_recovery_time_is_marked_and_explained() {
    let folder = Folder::new("write-gap");
    let run = |names: &str| {
        let command = format!("run raft/leadership-transferred {names} --seeds 1 --out out");
        (folder.says(&command, 0, &[]), folder.read("out/report.md"))
    };
    let sentence = "There it counts as the gap between two writes that were kept.";
    assert!(run("raft/members-join-and-leave").1.contains(sentence));
    assert!(!run("raft/leader-killed").1.contains(sentence));

    // Of these, only the first has an objective for its write gap. Both of its figures and the note get the mark.
    let (table, _) =
        run("raft/members-join-and-leave raft/leader-killed raft/follower-flaps sentinel/primary-crash");
    assert!(table.contains("* write gap: the longest time between two writes that were kept"), "{table}");
    assert_eq!(table.matches('*').count(), 3, "{table}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn both_reports_say_what_was_tested_and_which_changes_meet_the_objectives() {
    let (scenario, folder) = slow_deployment("summary");
    let out = folder.join("out");
    let printed =
        run_on_day(1, &["run", text(&scenario), "--out", text(&out), "--advise", "--title", "Carts"]);
    assert!(printed.contains("\nadvice "), "{printed}");
    for report in ["report.html", "report.md"] {
        let report = read(&out, report);
        let (summary, _) = report.split_once("Details for engineers").expect("the details follow");
        for words in [
            "Failover test: Carts",
            "1970-01-02",
            "Redis 7.0",
            "1 primary and 2 replicas",
            "down-after-milliseconds 12s",
            "2 clients with 20 operations per second",
            "no real server ran",
            "The primary is cut off.",
            "Missed",
            "down-after-milliseconds 5000",
            "With 1",
            "Recovery time in cut",
            "No run has tested these failures: a killed process",
        ] {
            assert!(summary.contains(words), "no `{words}`: {summary}");
        }
    }
    let later = run_on_day(9, &["report", text(&out), "--format", "markdown"]);
    assert_eq!(later, read(&out, "report.md"), "the stored campaign keeps its date and its advice");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_merged_campaign_has_the_date_of_its_last_part() {
    let (scenario, folder) = slow_deployment("summary-parts");
    let [one, two, merged, whole] = ["1", "2", "merged", "whole"].map(|name| folder.join(name));
    run_on_day(5, &["run", text(&scenario), "--partition", "slice:1/2", "--out", text(&one)]);
    run_on_day(4, &["run", text(&scenario), "--partition", "slice:2/2", "--out", text(&two)]);
    run_on_day(9, &["merge", text(&one), text(&two), "--out", text(&merged)]);
    run_on_day(5, &["run", text(&scenario), "--out", text(&whole)]);
    run_on_day(7, &["run", text(&scenario), "--out", text(&whole), "--resume"]);
    assert!(read(&merged, "report.html").contains("1970-01-06"));
    assert!(read(&merged, "report.html") == read(&whole, "report.html"));
    std::fs::write(whole.join("cover.json"), "{").expect("it is ours");
    ends(&["report", text(&whole)], 65, &["cover.json", "delete this file"]);
    std::fs::remove_file(whole.join("cover.json")).expect("it is ours");
    assert!(
        run_on_day(9, &["report", text(&whole), "--format", "markdown"]).contains("**Date:** Not recorded")
    );
}

/// The signed part of both reports in a folder of results.
fn summaries(folder: &Folder, results: &str) -> [String; 2] {
    ["report.html", "report.md"].map(|name| {
        let report = folder.read(&format!("{results}/{name}"));
        report.split_once("Details for engineers").expect("the details follow").0.to_owned()
    })
}

#[track_caller]
fn assert_summaries_say(folder: &Folder, results: &str, all: &[&str]) {
    for summary in summaries(folder, results) {
        all.iter().for_each(|words| assert!(summary.contains(words), "no `{words}`: {summary}"));
    }
}

/// A folder with the drills of a Sentinel deployment about which `new` has each kind of reservation.
fn imported(name: &str) -> Folder {
    let folder = Folder::new(name);
    folder.write(
        "sentinel.conf",
        "sentinel monitor m 10.0.0.1 6379 2\nsentinel down-after-milliseconds m 10000\n",
    );
    folder.write("redis.conf", "appendonly yes\nappendfsync no\n");
    folder.run("new --from sentinel.conf redis.conf --rto 10s --rpo 1s --out drills", 0);
    folder
}

const RESERVATIONS: [&str; 4] = [
    "Assumed: 2 replicas and 3 sentinels",
    "Not simulated: appendfsync no",
    "no failover can meet the recovery target",
    "Parts of the deployment were not simulated",
];

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_reservations_of_an_import_reach_every_report_of_its_drills() {
    let folder = imported("reservations");
    folder.run("new --update --out drills", 0);
    for part in 1..=2 {
        folder.run(
            &format!("run drills/short-stall.json --seeds 1..2 --partition slice:{part}/2 --out {part}"),
            0,
        );
    }
    assert_summaries_say(&folder, "1", &RESERVATIONS);
    assert_summaries_say(
        &folder,
        "1",
        &["Derived from sentinel.conf and redis.conf, with the caveats below"],
    );
    assert!(!summaries(&folder, "1").concat().contains("edited"));
    std::fs::remove_dir_all(folder.0.join("drills")).expect("it is ours");
    folder.run("merge 1 2 --out merged", 0);
    assert_summaries_say(&folder, "merged", &RESERVATIONS);
    std::fs::remove_file(folder.0.join("merged/cover.json")).expect("it is ours");
    folder.says("report merged --format markdown", 0, &RESERVATIONS);
}

#[test]
fn a_summary_attributes_to_the_files_only_what_comes_from_them() {
    let folder = imported("reservations-edited");
    folder.scenario("drills/own", &json!({}));
    let own = folder.says("run drills/own.json --format markdown", 0, &["their own system"]);
    assert!(!own.contains("sentinel.conf") && !own.contains("Assumed"), "{own}");
    let edit = |file: &str, patch: Value| {
        let mut value = serde_json::from_str(&folder.read(file)).expect("it is JSON");
        firedrill_engine::scenario::merge(&mut value, &patch);
        folder.write(file, &value.to_string());
    };
    let run = "run drills/short-stall.json --runs 1 --format markdown";
    edit("drills/deployment.json", json!({"sentinel": {"replicas": 3}}));
    folder.says(run, 0, &["edited after the import"]);
    edit("drills/deployment.json", json!({"reservations": null}));
    edit("drills/import.lock", json!({"generated": {"deployment.json": {"reservations": null}}}));
    folder.says(run, 0, &["did not record what it assumed"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn writes_that_were_acknowledged_and_lost_are_no_outage() {
    let folder = Folder::new("summary-outage");
    folder.write(
        "sentinel.conf",
        "sentinel monitor m 10.0.0.1 6379 2\nsentinel down-after-milliseconds m 10000\n",
    );
    folder.run("new --from sentinel.conf --rto 10s --rpo 1s --out drills", 0);
    let output = folder.command("run drills/rolling-upgrade.json --runs 1 --format jsonl").output();
    let line: serde_json::Value =
        serde_json::from_slice(&output.expect("it is built").stdout).expect("one run");
    let run = &line["measurement"];
    assert!(run["rpo"]["longest"]["length"]["ms"].as_f64() > Some(10_000.0), "{run}");
    assert!(run["rto"]["longest"]["counted"]["ms"].as_f64() < Some(1_000.0), "{run}");
}

const CACHE: &str = "port 6379\nappendonly no\n";

#[test]
fn every_output_of_a_change_has_its_preconditions_and_its_source() {
    let folder = Folder::new("summary-rollout");
    folder.write("redis.conf", CACHE);
    let run = "run redis.conf --rpo 0s --drill process-killed --seeds 1 --out out";
    for options in ["", " --advise"] {
        let printed = folder.run(&format!("{run}{options}"), 1);
        let files = ["out/report.md", "out/report.html", "out/cover.json"].map(|name| folder.read(name));
        for output in files.iter().chain([&printed]) {
            let words = Vec::from_iter(output.split_whitespace()).join(" ");
            assert!(words.contains("and starts empty"), "{options}: {output}");
            assert!(words.contains("docs/management/persistence.md"), "{options}: {output}");
        }
    }
    let summary: Value = serde_json::from_str(&folder.read("out/summary.json")).expect("it is JSON");
    let steps = summary["advice"]["steps"].as_array().expect("it is a list");
    assert!(steps.iter().any(|step| step["requires"].to_string().contains("and starts empty")));
    assert!(steps.iter().all(|step| step["rollout"].is_null()));
}

#[test]
fn the_verdict_on_a_model_of_a_deployment_says_so() {
    let folder = Folder::new("summary-model");
    let run = "run redis.conf --drill process-killed --seeds 1 --out out";
    folder.write("redis.conf", "appendonly yes\nappendfsync always\n");
    folder.says(run, 0, &["1 drill passed (on a model; try --real)"]);
    for page in ["out/report.md", "out/report.html"] {
        assert!(folder.read(page).contains("Yes (on a model; try --real)"), "{page}");
    }
    assert!(!folder.run("run sentinel/primary-crash --seeds 1", 0).contains("on a model"));
}

#[test]
fn a_scenario_that_cannot_pass_gets_no_advice_and_no_confidence() {
    let folder = Folder::new("summary-inconclusive");
    folder.scenario("a", &json!({"not_simulated": ["a firewall"], "seeds": "1..5"}));
    let printed =
        folder.says("run a.json --advise --out results", 6, &["note: --advise has nothing to measure"]);
    assert!(printed.contains("leaves out a, which is inconclusive"), "{printed}");
    assert!(!summaries(&folder, "results").concat().contains("confidence"));
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod real {
    use super::*;

    /// Writes `a.json`, in which one process has these fields and a client fails with the text of its `LOGIN`.
    fn describe(folder: &Folder, process: &Value, needs: &Value) {
        let programs = json!({
            "software": "Shop", "needs": needs,
            "settings": {"dsn": "postgres://app:Hush-one@db", "word": "Hush-two", "api_token": "Hush-three", "ttl": 7},
            "machines": {"db": {"processes": {"db": process}}},
            "client": {
                "command": "while read line; do echo fail no login with $LOGIN; done",
                "environment": {"LOGIN": "host=db password=Hush-four"},
            },
        });
        let scenario = json!({
            "name": "a", "system": {"programs": programs}, "workload": {"append": {"clients": 1, "rate": "1/s"}},
            "probe": {"every": "1s"}, "duration": "14s", "seeds": "1..4",
            "faults": [{"host_crash": {"target": "db-1", "at": "4s", "restart_after": "1s"}}],
        });
        folder.write("a.json", &scenario.to_string());
    }

    #[test]
    fn no_report_shows_a_password_that_programs_print() {
        let print = "echo starting with {{ dsn }} {{ api_token }} $PGPASSWORD";
        for (name, exit, fields) in [
            ("set-up", 6, json!({"set_up": [format!("{print}; exit 3")]})),
            ("start", 6, json!({"command": format!("{print}; exit 3"), "ready": {"matches": "ready"}})),
            ("log", 6, json!({})),
        ] {
            let folder = Folder::new(&format!("summary-passwords-{name}"));
            let mut process = json!({
                "port": 1, "command": format!("{print}; exec sleep 999"), "environment": {"PGPASSWORD": "{{ word }}"},
            });
            firedrill_engine::scenario::merge(&mut process, &fields);
            describe(&folder, &process, &json!({}));
            let mut all = folder.run("run a.json --backend binary --jobs 1 --out results", exit);
            for format in ["human", "json", "jsonl", "junit", "markdown", "html", "trace"] {
                let output = folder.command(&format!("report results --full --format {format}")).output();
                all += &String::from_utf8_lossy(&output.expect("it is built").stdout);
            }
            let files =
                "report.html report.md report.txt cover.json annotations.txt code-quality.json runs.jsonl";
            all.extend(files.split(' ').map(|file| folder.read(&format!("results/{file}"))));
            assert_eq!(all.lines().find(|line| line.contains("Hush")), None, "{name}");
            assert!(all.contains("starting with postgres://app:***@db *** ***"), "{name}: {all}");
            assert!(all.contains("ttl 7") && !all.contains("% confidence"), "{name}");
        }
    }

    #[test]
    fn a_summary_names_the_servers_that_ran_and_not_their_tools() {
        let folder = Folder::new("summary-servers");
        folder.write(
            "bin/etcd",
            "#!/bin/sh\n[ \"$1\" = --version ] && echo 'etcd Version: 9.8.7' || exec sleep 999\n",
        );
        let etcd = folder.0.join("bin/etcd");
        let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(&etcd, executable).expect("it is ours");
        describe(
            &folder,
            &json!({"port": 1, "command": "ls; exec etcd"}),
            &json!({"etcd": "etcd", "sleep": "coreutils"}),
        );
        folder.run(&format!("run a.json --run {} --seeds 1 --out results", text(&etcd)), 6);
        let words = ["Shop with etcd 9.8.7", "1 machine with a data node (etcd)", "Whether failovers"];
        assert_summaries_say(&folder, "results", &words);
        let summary = folder.read("results/report.md");
        let fingerprints =
            summary.lines().find(|line| line.contains("**Fingerprints:**")).expect("programs ran");
        assert!(fingerprints.contains(":** sleep ") && !fingerprints.contains("sh"), "{fingerprints}");
    }
}

#[test]
fn losing_all_data_meets_no_limit_on_the_window_of_loss() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("empty.json");
    let scenario = r#"{"name": "empty", "system": {"sentinel": {"down_after": "30s"}}, "workload": {"append": {}}, "duration": "60s",
      "faults": [{"crash": {"target": "primary", "at": "15s", "data": "volume_lost", "restart_after": "1s"}}],
      "expect": ["rpo.span_max <= 5m"], "seeds": "1"}"#;
    for metric in ["span", "time", "age"] {
        std::fs::write(&file, scenario.replace("span", metric)).expect("there is room");
        crate::program::ends(&["run", text(&file)], 6, &[]);
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_first_page_has_the_method_plain_titles_a_diff_both_pictures_and_the_provenance() {
    let folder = Folder::new("first-page");
    folder.write(
        "sentinel.conf",
        "sentinel monitor shop 10.0.0.1 6379 2\nsentinel down-after-milliseconds shop 3000\n",
    );
    let summary_with = |redis: &str| {
        folder.write("redis.conf", redis);
        folder.run("run sentinel.conf redis.conf --rpo 0s --drill long-cut --seeds 4 --jobs 1 --out out", 1);
        folder.read("out/report.html").split("Details for engineers").next().expect("it begins").to_owned()
    };
    let page = summary_with("min-replicas-to-write 0\n");
    for words in [
        "(model)</h1>",
        "<strong>long-cut</strong> <small>The primary is partitioned: ",
        "<h3>Network</h3>",
        "- min-replicas-to-write 0",
        "+ min-replicas-to-write 1",
        "data-1, primary",
        "class=\"harms\"",
        "<dd>firedrill run sentinel.conf redis.conf --rpo 0s --drill long-cut --seeds 4</dd>",
        firedrill_engine::campaign::build_id(),
    ] {
        assert!(page.contains(words), "no `{words}`: {}", folder.read("out/report.md"));
    }
    let inputs = |page: &str| page.lines().find(|it| it.contains("Input digests")).map(str::to_owned);
    assert_ne!(inputs(&page), inputs(&summary_with("appendonly yes\n")));
}
