//! Tests the program as users' scripts see it: its exit codes, and errors that give the location and the next step.

use rustix::process::{Pid, Signal, kill_process};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios");

pub(crate) fn program(arguments: &[&str]) -> Command {
    let mut program = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    program.args(arguments).env("FIREDRILL_SCENARIOS", SCENARIOS);
    program.env("FIREDRILL_CACHE", Path::new(env!("CARGO_TARGET_TMPDIR")).join("cache"));
    // What a test reads must not depend on the load of the machine.
    program.env("FIREDRILL_PROGRESS_EVERY", "24h");
    program
}

/// A file with this text, in a folder of this test.
fn file(name: &str, text: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("program").join(name);
    let folder = path.parent().expect("it is in one");
    std::fs::create_dir_all(folder).expect("the folder for temporary files takes one");
    std::fs::write(&path, text).expect("there is room");
    path
}

/// The scenario `sentinel/primary-crash` with one word replaced.
fn spoiled(name: &str, word: &str, by: &str) -> PathBuf {
    let path = format!("{SCENARIOS}/sentinel/primary-crash.json");
    let text = std::fs::read_to_string(path).expect("it is shipped");
    assert!(text.contains(word), "it says {word}");
    file(name, &text.replacen(word, by, 1))
}

/// Ends with this code, and says all these words on stderr.
#[track_caller]
pub(crate) fn ends(arguments: &[&str], code: i32, words: &[&str]) {
    let output = program(arguments).output().expect("the program is built");
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {told}");
    for word in words {
        assert!(told.contains(word), "{arguments:?} does not say {word:?}: {told}");
    }
    assert!(!told.contains("panicked"), "{arguments:?}: {told}");
}

pub(crate) fn text(path: &Path) -> &str {
    path.to_str().expect("a plain path")
}

#[test]
fn scenarios_are_found_by_the_names_of_earlier_releases() {
    let path = "memgraph/rolling-update.json";
    for name in ["memgraph/rolling-update", "memgraph/rolling-update*", "memgraph/rolling-*", path] {
        let output = program(&["list", "--plain", name]).output().expect("the program is built");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.starts_with("memgraph/upgrade-one-by-one"), "{name}: {printed}");
    }
}

#[test]
fn a_bad_scenario_is_refused_at_its_place_with_the_nearest_right_name() {
    let field = spoiled("field.json", "down_after", "down_aftr");
    ends(
        &["run", text(&field)],
        65,
        &["field.json:8:", "system.sentinel.down_aftr", "`down-after-milliseconds`?"],
    );
    let metric = spoiled("metric.json", "rto.p50", "rtoo.p50");
    ends(&["run", text(&metric)], 65, &["metric.json:14:", "expect[0]", "`rto.p50`"]);
    let bare = file("bare.json", r#"{"version": 1, "name": "x", "system": "own"}"#);
    ends(&["run", text(&bare)], 65, &["bare.json:1:", r#"{"sentinel": {}}"#]);
    ends(&["validate", text(&field), text(&metric)], 65, &["field.json:8:", "metric.json:14:"]);
    ends(&["run", "no-such-scenario"], 9, &["firedrill list"]);
    ends(&["run", "/no/such.json"], 66, &["/no/such.json"]);
}

#[test]
fn scenarios_come_through_pipes_too() {
    let shipped = format!("{SCENARIOS}/sentinel/primary-crash.json");
    for name in ["-", "/dev/stdin"] {
        let file = std::fs::File::open(&shipped).expect("it is shipped");
        let mut cat =
            Command::new("cat").stdin(file).stdout(Stdio::piped()).spawn().expect("every system has it");
        let pipe = cat.stdout.take().expect("piped");
        let output = program(&["validate", name]).stdin(pipe).output().expect("the program is built");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        assert!(cat.wait().is_ok_and(|cat| cat.success()));
    }
}

#[test]
fn a_fault_that_harms_nothing_is_refused_and_what_can_never_come_true_is_doubted() {
    let harmless =
        spoiled("harmless.json", r#"{"crash": {"#, r#"{"slow": {"target": "all", "at": "9s"}}, {"crash": {"#);
    ends(
        &["run", text(&harmless)],
        65,
        &["harmless.json:", "faults[0].slow", "makes no link worse", "`delay`"],
    );
    let hopeless = spoiled("hopeless.json", r#""quorum": 2"#, r#""quorum": 4"#);
    ends(&["validate", text(&hopeless)], 0, &["warning", "quorum of 4 among 3 sentinels"]);
    let crowd = r#"{"cut": {"target": "primary", "at": "9s", "with_clients": 9}}, {"crash": {"#;
    let crowded = spoiled("crowded.json", r#"{"crash": {"#, crowd);
    ends(&["validate", text(&crowded)], 0, &["warning", "isolates 9 clients, but the workload has only 4"]);
    let nowhere = ["node", "--role", "sentinel", "--listen", "0.0.0.0:26379", "--data", "s1"];
    ends(
        &[&nowhere[..], &["--primary", "127.0.0.1:6379"]].concat(),
        65,
        &["others cannot connect to 0.0.0.0:26379"],
    );
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_hazard_without_a_cure_must_cost_what_it_states() {
    let path = format!("{SCENARIOS}/museum/memgraph/hazard-finalize-lost.json");
    let mut entry: serde_json::Value =
        serde_json::from_slice(&std::fs::read(path).expect("it is shipped")).expect("it is JSON");
    ends(&["known-bugs", text(&file("hazard.json", &entry.to_string()))], 0, &[]);
    entry["expect"] = serde_json::json!(["rto.p50 <= 1ms", "rpo.writes_max > 1000000"]);
    ends(&["known-bugs", text(&file("hazard.json", &entry.to_string()))], 8, &[]);
}

#[test]
fn an_expectation_that_does_not_hold_is_told_by_the_exit_code() {
    let strict = spoiled("strict.json", "rto.p50 <= 7s", "rto.p50 <= 7ms");
    ends(&["run", text(&strict), "--seeds", "3"], 3, &[]);
}

#[test]
fn histories_are_judged_by_exit_codes() {
    let line = |kind: &str, f: &str, value: &str, time: u32| {
        format!("{{:process 0, :type :{kind}, :f :{f}, :value {value}, :time {time}}}\n")
    };
    let write = line("invoke", "write", "1", 1) + &line("ok", "write", "1", 2);
    let read = |value| line("invoke", "read", "nil", 3) + &line("ok", "read", value, 4);
    let good = file("good.edn", &(write.clone() + &read("1")));
    let bad = file("bad.edn", &(write + &read("2")));
    ends(&["check", text(&good)], 0, &[]);
    ends(&["check", text(&bad)], 1, &[]);
    let answer = file("answer.edn", &line("ok", "write", "1", 1));
    ends(&["check", text(&answer)], 65, &["answer.edn:1"]);
    ends(&["check", "/no/such.edn"], 66, &["/no/such.edn"]);
}

#[test]
fn a_verdict_that_depends_on_the_meaning_of_nil_is_unknown() {
    let event = |process: u8, kind: &str, f: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let write = event(0, "invoke", "write", "1") + &event(0, "ok", "write", "1");
    let read = event(1, "invoke", "read", "nil") + &event(1, "ok", "read", "nil");
    let lost = file("lost.edn", &format!("{write}{read}"));
    for format in ["human", "json", "html"] {
        let output =
            program(&["check", text(&lost), "--format", format]).output().expect("the program is built");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("--nil-read nothing"), "{format}: {printed}");
        assert_eq!(output.status.code(), Some(6), "{format}: {printed}");
    }
    ends(&["check", text(&lost), "--nil-read", "nothing"], 1, &[]);
    ends(&["check", text(&lost), "--nil-read", "unknown"], 0, &[]);
    ends(&["check", text(&file("still-empty.edn", &format!("{read}{write}")))], 0, &[]);
}

#[test]
fn a_completion_with_another_key_than_its_invocation_is_refused() {
    let history = |invoked: &str, completed: &str| {
        let event = |kind: &str, key: &str| {
            format!(r#"{{"process": 0, "type": "{kind}", "f": "write", {key} "value": 1}}"#) + "\n"
        };
        file("keys.jsonl", &(event("invoke", invoked) + &event("ok", completed)))
    };
    let x = r#""key": "x","#;
    let y = r#""key": "y","#;
    ends(
        &["check", text(&history(x, y))],
        65,
        &["keys.jsonl:2", "on the key y, but had invoked it on the key x"],
    );
    ends(&["check", text(&history("", x))], 65, &["without a key"]);
    ends(&["check", text(&history(x, ""))], 0, &[]);

    let independent = "{:process 0, :type :invoke, :f :read, :value [1 nil]}\n{:process 0, :type :ok, :f :read, :value [2 5]}\n";
    ends(&["check", text(&file("keys.edn", independent))], 65, &["on the key 2"]);
}

#[test]
fn kept_records_are_judged_and_torn_ones_refused() {
    let whole = file("whole.json.gz", "");
    ends(&["replay", "sentinel/primary-crash", "--seed", "3", "--records", text(&whole)], 0, &[]);
    ends(&["check", text(&whole)], 0, &[]);
    let bytes = std::fs::read(&whole).expect("it was written");
    ends(&["check", text(&whole), "--key", "k1"], 0, &[]);
    ends(&["check", text(&whole), "--key", "zzz"], 65, &["no key `zzz`"]);
    ends(&["replay", text(&whole)], 65, &["contains the records of a run", "firedrill check"]);
    let torn = file("torn.json.gz", "");
    std::fs::write(&torn, &bytes[..bytes.len() / 2]).expect("there is room");
    ends(&["check", text(&torn)], 65, &["torn.json.gz", "the records of the run are incomplete", "gunzip"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_folder_has_the_same_bytes_however_many_threads_made_it() {
    let made_by = |threads: &str| {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("campaign-by-{threads}"));
        // Of an earlier run of this test, if any.
        let _ = std::fs::remove_dir_all(&folder);
        let scenarios = ["raft/leader-killed", "sentinel/primary-crash", "cluster/primary-killed"];
        let options = ["run", "--seeds", "1..2", "--keep", "all", "--jobs", threads, "--out", text(&folder)];
        program(&options).args(scenarios).output().expect("the program is built");
        folder
    };
    let one = made_by("1");
    let three = made_by("3");
    let names = |folder: &Path| {
        let entries = std::fs::read_dir(folder.join("records")).expect("runs were kept");
        let mut names: Vec<_> = entries.flatten().map(|entry| entry.file_name()).collect();
        names.sort();
        names
    };
    assert_eq!(names(&one), names(&three));
    assert!(names(&one).len() > 3, "a run of each scenario, and the samples' folder");
    for name in ["report.html", "summary.json", "junit.xml"] {
        assert_eq!(
            std::fs::read(one.join(name)).expect(name),
            std::fs::read(three.join(name)).expect(name),
            "{name}"
        );
    }
    let here = program(&["report", "summary.json"]).current_dir(&one).output().expect("the program is built");
    assert_ne!(here.status.code(), Some(66), "a file of the folder that one stands in is enough");
}

/// What an earlier campaign left in the folder would pass for runs of the new one.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_new_campaign_replaces_the_one_in_its_folder_and_says_so() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("replaced");
    let _ = std::fs::remove_dir_all(&folder);
    let strict = spoiled("replaced.json", "rto.p50 <= 7s", "rto.p50 <= 7ms");
    ends(&["run", text(&strict), "--seeds", "3", "--out", text(&folder)], 3, &[]);
    let capsule = folder.join("capsules/sentinel-primary-crash-3.json");
    ends(&["replay", text(&capsule), "--seed", "3"], 2, &["has its own seed"]);
    ends(&["check", text(&folder)], 65, &["contains the results of a test run", "records"]);
    let junit =
        program(&["report", text(&folder), "--format", "junit"]).output().expect("the program is built");
    assert!(String::from_utf8_lossy(&junit.stdout).contains("capsules/sentinel-primary-crash-3.json"));
    let notes = folder.join("records/notes.txt");
    std::fs::write(&notes, "mine").expect("there is room");
    let again = ["run", "raft/leader-killed", "--seeds", "1", "--out", text(&folder)];
    ends(&again, 0, &["contains another test run", "replaces it when it is complete"]);
    assert!(!capsule.exists() && notes.exists(), "what it left, and nothing else");
    let told = program(&again).output().expect("the program is built").stderr;
    assert!(!String::from_utf8_lossy(&told).contains("another test run"), "the same one is no other");
    std::fs::write(folder.join("campaign.json"), r#"{"name": "spring sale"}"#).expect("there is room");
    ends(&again, 2, &["campaign.json, which was edited"]);
}

#[test]
fn a_system_that_never_served_is_no_evidence_against_its_faults() {
    let alone = r#"{"version": 1, "name": "mine/alone", "story": "MAIN is killed.", "duration": "60s",
        "workload": {"append": {"clients": 2, "rate": "20/s", "op_timeout": "1s"}},
        "system": {"memgraph": {"instances": ["sync"]}}, "expect": ["rpo.writes == 0"], "seeds": "1",
        "faults": [{"crash": {"target": "primary", "at": "20s"}}]}"#;
    let alone = file("alone/scenario.json", alone);
    ends(&["validate", text(&alone)], 0, &["warning", "without readers"]);
    let folder = alone.parent().expect("its folder");
    // By the name it gives itself, as `list` shows it.
    let run =
        program(&["--scenarios", text(folder), "run", "mine/al*"]).output().expect("the program is built");
    let told = String::from_utf8_lossy(&run.stdout);
    assert_eq!(run.status.code(), Some(6), "{told}");
    assert!(told.contains("no request ever succeeded"), "{told}");
    // Its mean outage is a lower bound: that the objective would allow it says nothing.
    ends(&["availability", text(&alone)], 6, &[]);
}

#[test]
fn every_kind_of_fault_is_listed_with_its_fields_and_their_words() {
    let listed = program(&["list", "--faults"]).output().expect("the program is built").stdout;
    let listed = String::from_utf8_lossy(&listed);
    for words in
        ["\ncrash ", "\ncertificates ", "  target ", "  [direction] ", "\"inbound\" | ", "\"slow\": .."]
    {
        assert!(listed.contains(words), "no {words:?}: {listed}");
    }
}

#[test]
fn what_cannot_be_written_is_said() {
    ends(
        &["run", "sentinel/primary-crash", "--seeds", "1", "--out", "/dev/null/x"],
        74,
        &["/dev/null/x", "--out"],
    );
    let capsule = file("capsule.json", "{\"version\": 1, \"scen");
    ends(&["replay", text(&capsule)], 65, &["capsule.json"]);
}

/// `/dev/full` is a full disk.
#[test]
#[cfg(target_os = "linux")]
fn a_full_disk_behind_the_output_is_an_error_and_a_reader_that_left_is_none() {
    for arguments in [&["schema"][..], &["list"], &["run", "sentinel/primary-crash", "--seeds", "1"]] {
        let full = std::fs::OpenOptions::new().write(true).open("/dev/full").expect("Linux has it");
        let output = program(arguments).stdout(full).output().expect("the program is built");
        let told = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(74), "{arguments:?}: {told}");
        assert!(told.contains("cannot write") && !told.contains("panicked"), "{told}");
    }
    let mut left =
        program(&["schema"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    drop(left.stdout.take());
    let output = left.wait_with_output().expect("it ends");
    assert_eq!((output.status.code(), output.stderr.is_empty()), (Some(141), true));
}

#[test]
fn a_campaign_that_was_stopped_is_reported_as_what_it_is() {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("stopped");
    let _ = std::fs::remove_dir_all(&out);
    let mut run = program(&["run", "raft/leader-killed", "--seeds", "1..100000", "-v", "--out", text(&out)])
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program is built");
    for (number, _) in BufReader::new(run.stderr.take().expect("piped")).lines().enumerate() {
        if number == 0 {
            // The first run tells its story: it has begun, and will be finished.
            kill_process(Pid::from_raw(run.id() as i32).expect("a process"), Signal::INT)
                .expect("it is ours");
        }
    }
    assert_eq!(run.wait().expect("it ends").code(), Some(130));
    let report = program(&["report", text(&out)]).output().expect("the program is built");
    let told = String::from_utf8_lossy(&report.stdout);
    assert!(told.contains("INCONCLUSIVE") && told.contains("stopped early"), "{told}");
}

#[test]
fn a_violation_is_drawn_with_what_happened_around_it() {
    let page = file("violation.html", "");
    let replay = program(&["replay", "canary/early-ack", "--seed", "1", "--explain", text(&page)]).output();
    assert!(replay.is_ok_and(|replay| !replay.stdout.is_empty()));
    let page = std::fs::read_to_string(&page).expect("it was written");
    for part in ["not linearizable", ">faults<", ">primary<", "1: append", " s</text>", "</svg>"] {
        assert!(page.contains(part), "no {part}: {page}");
    }
}

#[test]
fn tab_completes_scenarios_by_name_in_bash() {
    let press_tab = r#"
        firedrill() { "$PROGRAM" "$@"; }
        eval "$(firedrill completions bash)"
        COMP_WORDS=(firedrill run sentinel/primary-cra) COMP_CWORD=2
        _firedrill firedrill sentinel/primary-cra run
        printf '%s\n' "${COMPREPLY[@]}""#;
    let bash = Command::new("bash")
        .args(["-c", press_tab])
        .env("PROGRAM", env!("CARGO_BIN_EXE_firedrill"))
        .env("FIREDRILL_SCENARIOS", SCENARIOS)
        .output()
        .expect("bash is there");
    let offered = String::from_utf8_lossy(&bash.stdout);
    assert!(offered.lines().any(|name| name == "sentinel/primary-crash"), "{bash:?}");
}

#[test]
fn a_run_ends_with_the_next_command_and_the_verdict_and_fits_a_narrow_terminal() {
    let run = program(&["run", "sentinel/primary-crash", "--runs", "2"])
        .env("COLUMNS", "60")
        .output()
        .expect("the program is built");
    let told = String::from_utf8_lossy(&run.stdout);
    let (others, verdict) = told.trim_end().rsplit_once('\n').expect("several lines");
    let (others, next) = others.rsplit_once('\n').expect("several lines");
    assert!(verdict.starts_with("PASS  1 scenario passed"), "{told}");
    assert!(next.starts_with("next  firedrill replay sentinel/primary-crash --seed "), "{told}");
    assert!(others.lines().all(|line| line.chars().count() <= 60), "{told}");
    assert!(run.stderr.is_empty(), "no progress in a pipe: {run:?}");
}
