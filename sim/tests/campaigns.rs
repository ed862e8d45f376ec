//! Tests campaigns that are interrupted, that write to a folder in use, or whose output nobody reads.

use crate::program::{ends, program, text};
use firedrill_engine::files::{LIST, VISIBLE_LIST};
use rustix::process::{Pid, Signal, kill_process};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

const OLD_BASELINE: &str = r#"{"run":1,"scenario_hash":"an earlier one"}"#;

/// A folder of this test that does not exist yet.
pub(crate) fn fresh(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("campaigns").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(folder.parent().expect("it is in one")).expect("the parent can be made");
    folder
}

/// A campaign that would take hours, with its first run under way; `then` sees it before anything reads on.
fn long_campaign(arguments: &[&str], then: impl FnOnce(&Child)) -> Option<i32> {
    long_campaign_of("raft/leader-killed", arguments, then)
}

fn long_campaign_of(scenario: &str, arguments: &[&str], then: impl FnOnce(&Child)) -> Option<i32> {
    let long = ["run", scenario, "--seeds", "1..100000", "--jobs", "1", "-v"];
    let mut run = program(&[&long[..], arguments].concat())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program is built");
    let mut lines = BufReader::new(run.stderr.take().expect("piped")).lines();
    // What the program says of the folder comes before it takes signals.
    let logged = lines.by_ref().map_while(Result::ok).find(|line| !line.contains("test run"));
    assert!(logged.is_some(), "the first run logs what happens in it");
    then(&run);
    lines.for_each(drop);
    run.wait().expect("it ends").code()
}

fn send(signal: Signal, run: &Child) {
    kill_process(Pid::from_raw(run.id() as i32).expect("a process"), signal).expect("it is ours");
}

/// What `nohup` starts ignores SIGHUP, and so does all that it starts in turn.
fn hears_hang_ups() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_none_or(|mask| mask & 1 == 0)
}

#[test]
fn the_exit_code_names_the_signal_and_a_stopped_campaign_replaces_no_baseline() {
    let baseline = fresh("baseline.jsonl");
    std::fs::write(&baseline, OLD_BASELINE).expect("there is room");
    let signals = [(Signal::TERM, 143), (Signal::HUP, 129)];
    for (signal, code) in signals.into_iter().take(if hears_hang_ups() { 2 } else { 1 }) {
        let ended = long_campaign(&["--save-baseline", text(&baseline)], |run| send(signal, run));
        assert_eq!(ended, Some(code));
        assert_eq!(std::fs::read_to_string(&baseline).expect("it is there"), OLD_BASELINE);
    }
}

#[test]
fn two_campaigns_do_not_write_to_one_folder() {
    let out = fresh("shared");
    let ended = long_campaign(&["--out", text(&out)], |run| {
        let second = ["run", "raft/leader-killed", "--seeds", "1", "--out", text(&out)];
        ends(&second, 2, &["another command is writing to", "--out"]);
        send(Signal::INT, run);
    });
    assert_eq!(ended, Some(130));
    ends(
        &["run", "raft/leader-killed", "--seeds", "1", "--out", text(&out)],
        0,
        &["contains another test run", "replaces it when it is complete"],
    );
}

#[test]
fn a_stopped_campaign_leaves_the_complete_one_in_its_folder() {
    let out = fresh("stopped");
    // What others keep there is not ours.
    std::fs::create_dir_all(out.join("made")).expect("it can be made");
    std::fs::write(out.join("made/notes.txt"), "mine").expect("there is room");
    let campaign = campaign("stopped-scenarios");
    assert_eq!(run_to(&out, &campaign, &[]), 3);
    let complete = content(&out);
    assert!(complete.contains_key(Path::new("made/notes.txt")));
    let ended = long_campaign(&["--out", text(&out)], |run| send(Signal::INT, run));
    assert_eq!(ended, Some(130));
    let (stopped, kept): (BTreeMap<_, _>, _) =
        content(&out).into_iter().partition(|(name, _)| name.starts_with("unfinished"));
    assert!(kept.keys().eq(complete.keys()));
    assert!(
        kept.iter().all(|(name, bytes)| [LIST, VISIBLE_LIST].map(Path::new).contains(&&**name)
            || *bytes == complete[name]),
        "{:?}",
        kept.keys()
    );
    assert!(stopped.contains_key(Path::new("unfinished/report.html")), "{:?}", stopped.keys());
    ends(&["report", text(&out)], 3, &["unfinished has a later test run, which is not complete"]);
    assert_eq!(run_to(&out, &campaign, &[]), 3);
    assert!(content(&out) == complete, "the complete campaign that came last is there, and nothing else");
}

#[test]
fn a_stopped_campaign_has_its_reports_before_its_records() {
    let folder = fresh("stopped-reports");
    let bad = short(&folder, "bad", "rto.max <= 1ms");
    let out = folder.join("out");
    let ended = long_campaign_of(&bad, &["--out", text(&out)], |run| {
        std::fs::write(out.join("capsules"), "so that no capsule can be written").expect("there is room");
        send(Signal::INT, run);
    });
    assert_eq!(ended, Some(2));
    let report = std::fs::read_to_string(out.join("report.txt")).expect("it was written before");
    assert!(report.contains("target missed"), "{report}");
}

#[test]
fn a_stopped_campaign_is_resumed_and_takes_the_place_of_the_earlier_one() {
    let campaign = campaign("taken-scenarios");
    let whole = fresh("taken-whole");
    assert_eq!(run_to(&whole, &campaign, &[]), 3);
    let whole_files = content(&whole);
    let [plan, runs] = ["campaign.json", "runs.jsonl"].map(|name| whole_files[Path::new(name)].clone());
    let out = fresh("taken");
    let earlier = [&campaign[..2], &["--seeds", "1"].map(str::to_owned)].concat();
    // As kills leave it: half way, and before each step by which one campaign takes the place of the other.
    for (stopped_runs, removed) in [
        (Some(&runs[..runs.len() / 2]), &[][..]),
        (Some(&runs), &["campaign.json"]),
        (None, &["campaign.json", "report.html"]),
    ] {
        assert_eq!(run_to(&out, &earlier, &[]), 0);
        let beside = out.join("unfinished");
        std::fs::create_dir_all(&beside).expect("it can be made");
        std::fs::write(beside.join("campaign.json"), &plan).expect("there is room");
        let place = stopped_runs.map_or(&out, |_| &beside).join("runs.jsonl");
        std::fs::write(place, stopped_runs.unwrap_or(&runs)).expect("there is room");
        removed.iter().for_each(|name| std::fs::remove_file(out.join(name)).expect("it is there"));
        assert_eq!(run_to(&out, &campaign, &["--resume"]), 3, "{removed:?}");
        assert!(content(&out) == whole_files, "{removed:?}: {:?}", content(&out).keys());
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_campaign_whose_messages_nobody_reads_ends_as_any_other() {
    let out = fresh("unread");
    let arguments = ["run", "raft/leader-killed", "--seeds", "1..2", "-v", "--out", text(&out)];
    let mut run = program(&arguments)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program is built");
    drop(run.stderr.take());
    assert_eq!(run.wait().expect("it ends").code(), Some(0));
    assert!(out.join("report.html").is_file());
}

#[test]
fn histograms_are_written_a_file_a_scenario_into_a_folder() {
    let out = fresh("histograms");
    let plots = fresh("plots");
    ends(
        &["run", "raft/leader-killed", "sentinel/primary-crash", "--seeds", "1", "--out", text(&out)],
        0,
        &[],
    );
    std::fs::create_dir_all(&plots).expect("it can be made");
    ends(&["report", text(&out), "--format", "hgrm", "--output", text(&plots)], 0, &[]);
    for name in ["raft-leader-killed.hgrm", "sentinel-primary-crash.hgrm"] {
        let series = std::fs::read_to_string(plots.join(name)).expect("it was written");
        assert_eq!(series.matches("1/(1-Percentile)").count(), 1, "{name}: {series}");
    }
}

#[test]
fn an_objective_that_is_no_percentage_is_refused() {
    let year =
        |objective| ["availability", "sentinel/primary-crash", "--seeds", "1", "--objective", objective];
    ends(&year("0.9999"), 2, &["did you mean 99.99?"]);
    ends(&year("101"), 2, &["from 50 to 100"]);
}

/// Every file below a folder, with its bytes.
pub(crate) fn content(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir(folder).expect("a folder").flatten() {
        let path = entry.path();
        if path.is_dir() {
            let below = content(&path).into_iter();
            found.extend(below.map(|(name, bytes)| (Path::new(&entry.file_name()).join(name), bytes)));
        } else {
            found.insert(entry.file_name().into(), std::fs::read(&path).expect("a file"));
        }
    }
    found
}

/// A short scenario that expects this.
pub(crate) fn short(folder: &Path, name: &str, expected: &str) -> String {
    let text = r#"{"version": 1, "name": "parts/NAME", "story": "The leader is killed under a light load.",
        "system": {"raft": {"servers": 3}}, "workload": {"append": {"clients": 1, "rate": "2/s", "op_timeout": "500ms"}},
        "probe": {"every": "500ms"}, "duration": "20s", "expect": ["EXPECTED"], "seeds": "1..3",
        "faults": [{"crash": {"target": "primary", "at": "8s", "restart_after": "5s"}}]}"#;
    std::fs::create_dir_all(folder).expect("it can be made");
    let path = folder.join(format!("{name}.json"));
    std::fs::write(&path, text.replace("NAME", name).replace("EXPECTED", expected)).expect("there is room");
    super::program::text(&path).to_owned()
}

/// Two scenarios of which one fails, with a sampled seed among theirs and not in their order.
fn campaign(name: &str) -> Vec<String> {
    let folder = fresh(name);
    let good = short(&folder, "good", "linearizable");
    let bad = short(&folder, "bad", "rto.max <= 1ms");
    ["run", &good, &bad, "--seeds", "99..101,7,3"].map(str::to_owned).to_vec()
}

fn run_to(folder: &Path, campaign: &[String], more: &[&str]) -> i32 {
    let arguments: Vec<&str> = campaign.iter().map(String::as_str).chain(["--out", text(folder)]).collect();
    let output = program(&[&arguments, more].concat()).output().expect("the program is built");
    output.status.code().expect("it ends by itself")
}

#[test]
fn merged_parts_are_the_folder_of_one_machine_byte_for_byte() {
    let campaign = campaign("merged");
    let whole = fresh("merged-whole");
    assert_eq!(run_to(&whole, &campaign, &[]), 3);
    let parts = ["slice:1/3", "slice:2/3", "slice:3/3"].map(|part| {
        let folder = fresh(&format!("merged-{}", &part[6..7]));
        assert_eq!(run_to(&folder, &campaign, &["--partition", part, "--jobs", "2"]), 3, "{part}");
        folder
    });
    let [one, two, three] = parts.each_ref().map(|folder| text(folder));
    let merged = fresh("merged-all");
    let into = text(&merged);
    let merge = |parts: Vec<&'static str>| {
        let folder = |part: &str| match part {
            "1" => one,
            "2" => two,
            _ => three,
        };
        ["merge", "--out", into].into_iter().chain(parts.into_iter().map(folder)).collect::<Vec<_>>()
    };
    ends(&merge(vec!["3", "1"]), 66, &["parts are missing: slice:2/3"]);
    ends(&merge(vec!["3", "1", "2", "1"]), 65, &["are the same part, slice:1/3"]);
    // As a kill leaves it: without the last run, and with half of another.
    let runs = parts[1].join("runs.jsonl");
    let bytes = std::fs::read(&runs).expect("it has runs");
    std::fs::write(&runs, &bytes[..bytes.len() - 100]).expect("there is room");
    ends(&merge(vec!["3", "1", "2"]), 66, &["1 run of slice:2/3 in", "--resume"]);
    assert!(!merged.exists(), "nothing is written before all is there");
    assert_eq!(run_to(&parts[1], &campaign, &["--partition", "slice:2/3", "--resume"]), 3);
    // A later campaign was stopped there.
    let later = parts[0].join("unfinished");
    std::fs::create_dir(&later).expect("it can be made");
    std::fs::copy(whole.join("campaign.json"), later.join("campaign.json")).expect("there is room");
    ends(&merge(vec!["3", "1", "2"]), 66, &["has a later test run", "--resume"]);
    std::fs::remove_dir_all(&later).expect("it is ours");
    // Editors leave out the last end of line.
    let runs = parts[0].join("runs.jsonl");
    let bytes = std::fs::read(&runs).expect("it has runs");
    std::fs::write(&runs, bytes.trim_ascii_end()).expect("there is room");
    assert_eq!(run_to(&merged, &campaign[..2], &["--seeds", "1"]), 0);
    ends(&merge(vec!["3", "1", "2"]), 3, &["contains another test run (other scenarios or seeds)"]);
    let merged = content(&merged);
    let whole = content(&whole);
    assert_eq!(merged.keys().collect::<Vec<_>>(), whole.keys().collect::<Vec<_>>());
    for sort in ["capsules", "records/samples"] {
        assert!(whole.keys().any(|name| name.starts_with(sort)), "there are {sort}");
    }
    for (name, bytes) in &whole {
        assert!(merged[name] == *bytes, "{} differs", name.display());
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_part_without_runs_is_named_and_merged() {
    let parts = ["slice:1/3", "slice:2/3", "slice:3/3"].map(|part| {
        let folder = fresh(&format!("few-{}", &part[6..7]));
        let run =
            ["run", "raft/leader-killed", "--seeds", "1..2", "--partition", part, "--out", text(&folder)];
        ends(&run, 0, if part == "slice:3/3" { &["slice:3/3 has no runs"] } else { &[] });
        folder
    });
    let [one, two, three] = parts.each_ref().map(|folder| text(folder));
    ends(&["merge", one, two, three, "--out", text(&fresh("few-all"))], 0, &[]);
}

#[test]
fn a_part_replaces_no_baseline() {
    let out = fresh("part-of-baseline");
    let baseline = fresh("whole-baseline.jsonl");
    std::fs::write(&baseline, OLD_BASELINE).expect("there is room");
    let run =
        ["run", "raft/leader-killed", "--seeds", "1..4", "--partition", "slice:1/2", "--out", text(&out)];
    let save = ["--save-baseline", text(&baseline)];
    ends(&[&run[..], &save].concat(), 2, &["slice:1/2 cannot be a baseline", "firedrill merge"]);
    assert_eq!(std::fs::read_to_string(&baseline).expect("it is there"), OLD_BASELINE);
}

#[test]
fn parts_that_cannot_be_joined_are_refused_before_they_run() {
    let out = fresh("refused");
    let run = |more: &[&str]| {
        let all = ["run", "raft/leader-killed", "--out", text(&out), "--partition"];
        [&all, more].concat().into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    for (arguments, word) in [
        (run(&["slice:0/4"]), "counted from 1"),
        (run(&["3/4"]), "slice:K/N"),
        (run(&["slice:1/2", "--seeds", "random:5"]), "name the seeds"),
    ] {
        ends(&arguments.iter().map(String::as_str).collect::<Vec<_>>(), 2, &[word]);
    }
    assert!(!out.exists());
}

#[test]
fn a_folder_with_capsules_and_results_is_run_without_them() {
    let folder = fresh("repository");
    std::fs::create_dir_all(folder.join("drills")).expect("there is room");
    short(&folder.join("drills"), "bad", "rto.max <= 1ms");
    let [known, results] = ["drill-failures", "results"].map(|name| folder.join(name));
    let run = ["run", text(&folder), "--seeds", "1", "--known", text(&known), "--out", text(&results)];
    ends(&run, 3, &[]);
    assert!(known.read_dir().is_ok_and(|mut capsules| capsules.next().is_some()), "a failure is kept");
    assert!(results.join("capsules").is_dir() && results.join("summary.json").is_file());
    ends(&run, 3, &[]);
    ends(&["list", text(&folder)], 0, &[]);
    ends(&["run", text(&known)], 9, &["only reproducers", "firedrill replay"]);
    std::fs::write(folder.join("summary.json"), "{}").expect("there is room");
    ends(&["list", text(&folder)], 65, &["summary.json:1"]);
}

#[test]
fn parts_of_one_earlier_build_are_merged_with_the_runs_that_they_recorded() {
    let folder = crate::user::Folder::new("merge-earlier");
    folder.scenario("a", &serde_json::json!({"expect": ["rpo.writes_max == 0"], "seeds": "1..4"}));
    // An earlier build has another id, and other defaults give its scenarios other digests.
    let age = |part: &str, build: &str, digest: &str| {
        let plan = format!("{part}/campaign.json");
        let runs = format!("{part}/runs.jsonl");
        let mut fields: serde_json::Value = serde_json::from_str(&folder.read(&plan)).expect("a plan");
        fields["engine"] = build.into();
        folder.write(&plan, &fields.to_string());
        folder.write(
            &runs,
            &folder.read(&runs).replace("scenario_hash\":\"", &format!("scenario_hash\":\"{digest}")),
        );
    };
    for number in 1..=2 {
        folder.run(&format!("run a.json --partition slice:{number}/2 --out part-{number}"), 1);
    }
    age("part-1", "earlier", "0");
    folder.says("merge part-1 part-2 --out all", 65, &["part-1 was made by build earlier, and part-2 by"]);
    age("part-2", "earlier", "");
    folder.says("merge part-1 part-2 --out all", 65, &["part-2/runs.jsonl", "other settings"]);
    age("part-2", "earlier", "0");
    folder.says("merge part-1 part-2 --out all --advise", 2, &["leave out --advise"]);
    folder.says("merge part-1 part-2 --out all", 1, &["of 4 runs failed", "build earlier made the parts"]);
    assert_eq!(folder.read("all/capsules/a-2.json"), folder.read("part-2/capsules/a-2.json"));
    assert!(folder.read("all/report.html").contains("Build earlier: 4 runs"));
    assert!(folder.0.join("all/records").read_dir().is_ok_and(|mut files| files.next().is_some()));
    folder.says("report all", 1, &["of 4 runs failed"]);
    for part in ["part-1", "part-2"] {
        std::fs::remove_dir_all(folder.0.join(part).join("records")).expect("the part has records");
    }
    folder.says("merge part-1 part-2 --out bare", 1, &["leaves out the pictures"]);
}
