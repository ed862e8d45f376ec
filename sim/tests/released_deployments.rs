//! Tests that the files of release 32454ee9 are read whole: drills with their import records, results of real programs, a search's
//! folder, `server.yaml` and `search.yaml`. That release made the samples, from the inputs that lie beside them.

use crate::user::Folder;
use serde_json::Value;

const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released");

fn copy_of(sample: &str, test: &str) -> Folder {
    copy_of_release("32454ee9", sample, test)
}

/// Returns a copy of a sample, because commands write beside their input.
pub(crate) fn copy_of_release(release: &str, sample: &str, test: &str) -> Folder {
    let folder = Folder::new(&format!("released-{release}-{sample}-{test}"));
    let copied = std::process::Command::new("cp")
        .arg("-R")
        .arg(format!("{SAMPLES}/{release}/{sample}/."))
        .arg(&folder.0)
        .status();
    assert!(copied.expect("every system has cp").success());
    folder
}

pub(crate) fn stored(folder: &Folder, name: &str) -> Value {
    serde_json::from_str(&folder.read(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Asserts that `now` has every value of `released`. Objects may have gained fields.
#[track_caller]
pub(crate) fn assert_kept(released: &Value, now: &Value, place: &str) {
    match released {
        Value::Object(fields) => {
            // The sentence about a loss is for people, and may change.
            for (name, value) in fields.iter().filter(|(name, _)| (place, name.as_str()) != ("rpo", "text")) {
                assert_kept(value, &now[name], &format!("{place}.{name}"));
            }
        }
        Value::Array(items) => {
            assert_eq!(now.as_array().map(Vec::len), Some(items.len()), "{place}: {now}");
            for (at, item) in items.iter().enumerate() {
                assert_kept(item, &now[at], &format!("{place}[{at}]"));
            }
        }
        _ => assert_eq!(released, now, "{place}"),
    }
}

/// Returns the names of the drills that an import record lists.
pub(crate) fn drills_of(folder: &Folder, drills: &str) -> Vec<String> {
    let record = stored(folder, &format!("{drills}/import.lock"));
    let files = record["generated"].as_object().expect("the record lists its files").keys();
    let names: Vec<String> = files.filter(|name| *name != "deployment.json").cloned().collect();
    assert!(names.len() >= 8, "{names:?}");
    names
}

#[test]
fn drills_of_every_kind_of_deployment_are_valid() {
    for (sample, drills) in [
        ("imported", "drills"),
        ("server", "drills"),
        ("compose", "results/drills"),
        ("kubernetes", "drills"),
    ] {
        let folder = copy_of(sample, "valid");
        let printed = folder.run(&format!("validate {drills}"), 0);
        for name in drills_of(&folder, drills) {
            assert!(printed.contains(&format!("{name}: valid")), "{name}: {printed}");
        }
    }
}

#[test]
fn drills_of_containers_keep_what_their_first_start_found() {
    for (sample, drills) in [("compose", "results/drills"), ("kubernetes", "drills")] {
        let folder = copy_of(sample, "found");
        let mut released = stored(&folder, &format!("{drills}/deployment.json"));
        let read = folder.json(&format!("validate --print {drills}/process-killed.json"));
        let files = released[sample].as_object_mut().and_then(|system| system.remove("files"));
        assert_eq!(files.expect("it names its files").as_array().map(Vec::len), Some(1));
        let file = read["system"][sample]["files"][0].as_str().expect("it names its files");
        assert!(folder.0.join(file).is_file(), "{file}");
        assert_kept(&released[sample], &read["system"][sample], sample);
    }
}

/// Edits a drill as a user would, and updates the folder. The input and the edit are known only from the import record.
pub(crate) fn update_keeps_an_edit(folder: &Folder, drills: &str, options: &str) {
    let name = format!("{drills}/process-killed.json");
    let mut drill = stored(folder, &name);
    drill["story"] = "My own words.".into();
    folder.write(&name, &drill.to_string());
    folder.run(&format!("new --update {options} --out {drills}"), 0);
    let drill = stored(folder, &name);
    assert_eq!(drill["story"], "My own words.");
    assert!(drill["expect"].to_string().contains("<= 77s"), "{drill}");
}

#[test]
fn an_update_repeats_a_released_import_and_keeps_edits() {
    for sample in ["imported", "server"] {
        update_keeps_an_edit(&copy_of(sample, "update"), "drills", "--rto 77s");
    }
}

#[test]
fn results_of_real_programs_are_reported_without_the_programs() {
    let folder = copy_of("compose", "results");
    let released = stored(&folder, "results/summary.json");
    let now = folder.json("report results --format json");
    // The other fields are sentences for people, which may change.
    for field in ["name", "backend", "programs", "runs", "verdict", "rto_ms", "rpo", "faults", "trace_hash"] {
        assert!(!released["scenarios"][0][field].is_null(), "{field}");
        assert_kept(&released["scenarios"][0][field], &now["scenarios"][0][field], field);
    }
    let line: Value = folder.json("report results --format jsonl");
    assert_kept(&stored(&folder, "results/runs.jsonl"), &line, "the run");
    let cover = ["Redis 7.0.15", "redis:7 (sha256:3b49bc2f", "2026-12-29", "only one data node"];
    folder.says("report results --format markdown", 1, &cover);
    folder.says("report results --format html", 1, &["Redis 7.0.15", "cache killed"]);
    folder.run("compare results results/runs.jsonl", 0);
    folder.says("check results/records/process-killed-1.json.gz", 1, &["264 operations on 9 keys"]);
    folder.says("replay results/capsules/process-killed-1.json", 2, &["real programs", "add --real"]);
}

#[test]
fn the_folder_of_a_search_is_merged_and_its_finding_is_replayed() {
    let folder = copy_of("search", "findings");
    folder.says(
        "merge findings --out all",
        1,
        &["a sentinel suspects a server", "1 suspected bug in 6 runs"],
    );
    let released = stored(&folder, "findings/search.state");
    let now = stored(&folder, "all/search.state");
    for field in ["findings", "runs", "coverage", "seed"] {
        assert!(!released[field].is_null(), "{field}");
        assert_kept(&released[field], &now[field], field);
    }
    folder.says("replay findings/1.capsule", 3, &["violation: still there"]);
    folder.says("validate findings/1.json", 0, &["1.json: valid"]);
}

#[test]
fn a_search_checks_the_promises_of_a_released_description() {
    let promises = [
        "no loss of writes older than 5 min 00 s",
        "recovery within 14 min 00 s",
        "a failover within 12 min 40 s",
        "an interrupted switchover within 60.0 s",
        "`log /sdown/ == 0`",
    ];
    // The verdict depends on the faults that the single run draws.
    let output = copy_of("search", "promises").command("hunt buggy.json --bugs --runs 1 --out new").output();
    let output = output.expect("the program is built");
    let printed = String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    for promise in promises {
        assert!(printed.contains(promise), "{promise}: {output:?}");
    }
}

#[test]
fn every_field_of_a_released_server_description_shapes_the_drills() {
    let folder = copy_of("server", "fields");
    let said = ["a store with a judge and a proxy", "a single point of failure", "the store never syncs"];
    folder.says("new -v --system ./mine --out new", 0, &said);
    for name in drills_of(&folder, "drills") {
        let [released, now] = ["drills", "new"].map(|drills| stored(&folder, &format!("{drills}/{name}")));
        for field in ["system", "workload"] {
            assert_kept(&released[field], &now[field], &format!("{name}: {field}"));
        }
        // This store tells no primary, so the released faults are followed by the same ones for its other node.
        for (at, fault) in released["faults"].as_array().expect("a drill has faults").iter().enumerate() {
            let mut fault = fault.clone();
            if at > 0 {
                fault["command"].as_object_mut().expect("it is a repair").remove("at");
            }
            assert_kept(&fault, &now["faults"][at], &format!("{name}: faults"));
        }
        // These are only upper limits for a drill that ends when its deployment is whole.
        for field in ["heal_at", "duration"] {
            let time = |drill: &Value| {
                drill[field]
                    .as_str()
                    .and_then(|text| text.parse::<firedrill_engine::scenario::units::Span>().ok())
            };
            assert!(time(&released).is_some() && time(&now) >= time(&released), "{name}: {field}");
        }
        for expectation in released["expect"].as_array().expect("a drill has expectations") {
            // New drills limit a loss by a time, where this release counted writes.
            let text = expectation.as_str().expect("an expectation is a text");
            let text = text.replace("rto.max", "rto.longest.max").replace("write_gap.max", "rto.longest.max");
            let wanted = match text.as_str() {
                "rpo.writes_max <= 5" => vec!["rpo.longest.max <= 2250ms"],
                "rpo.writes_max <= 200" => vec!["rpo.longest.max <= 30250ms", "split_brain.lost_writes == 0"],
                // The machines now return up to 4 s apart.
                "rto.longest.max <= 17s" if name == "all-restart.json" => vec!["rto.longest.max <= 21s"],
                other => vec![other],
            };
            let all = now["expect"].as_array().expect("a drill has expectations");
            assert!(wanted.iter().all(|text| all.iter().any(|own| own == text)), "{name}: {now}");
        }
    }
    assert_eq!(stored(&folder, "new/frozen.json")["story"], "The store hangs.");
    assert!(!folder.0.join("new/slow-disk.json").exists());
}

#[test]
#[ignore = "needs the images of .ci/images"]
fn released_compose_drills_are_replayed_and_updated() {
    // Without the images, the program would ask an installed Docker for them.
    assert!(std::env::var_os("FIREDRILL_IMAGES").is_some(), "FIREDRILL_IMAGES is not set");
    let folder = copy_of("compose", "real");
    folder.says("replay results/capsules/process-killed-1.json --real", 1, &["violation: still there"]);
    folder.says("run results/drills/process-killed.json --real --seeds 1 -v", 1, &["rpo.writes_max == 0"]);
    update_keeps_an_edit(&folder, "results/drills", "--real --rto 77s");
}

#[test]
#[ignore = "needs the control plane and the images of .ci/images"]
fn released_kubernetes_drills_run() {
    assert!(std::env::var_os("FIREDRILL_IMAGES").is_some(), "FIREDRILL_IMAGES is not set");
    copy_of("kubernetes", "real").says("run drills/process-killed.json --real --seeds 1", 0, &["passed"]);
}
