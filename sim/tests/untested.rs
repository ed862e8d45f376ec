//! Tests that a test run is inconclusive if its drills pass, but something has stayed untested. No container starts here.

use crate::user::Folder;
use serde_json::{Value, json};

const SENTINEL: &str = "sentinel monitor shop 10.0.0.1 6379 2\nsentinel down-after-milliseconds shop 1000\n";
const RUN: &str = "run drills --seeds 1";

/// Returns a folder with stored drills, of which only `frozen` is left. That drill meets the objectives.
fn with_one_drill(name: &str) -> Folder {
    let folder = Folder::new(name);
    folder.write("sentinel.conf", SENTINEL);
    let written = folder.json("new --from sentinel.conf --rto 30s --rpo 1h --out drills --format json");
    for file in written["wrote"].as_array().expect("a list").iter().filter_map(Value::as_str) {
        if !["deployment.json", "frozen.json"].contains(&file) {
            std::fs::remove_file(folder.0.join("drills").join(file)).expect("it was written");
        }
    }
    folder.run(RUN, 0);
    folder
}

#[test]
fn an_objective_that_no_drill_limits_is_a_gap_in_every_report() {
    let folder = with_one_drill("untested-objective");
    let mut drill: Value = serde_json::from_str(&folder.read("drills/frozen.json")).expect("it is JSON");
    drill["expect"] = json!(["rto.longest.max <= 30s"]);
    folder.write("drills/frozen.json", &drill.to_string());

    let gap = "No drill tested your RPO";
    let said =
        folder.says(&format!("{RUN} --out results"), 6, &[gap, "passed, but something was not tested"]);
    assert!(!said.contains("your RTO"), "{said}");
    for report in ["summary.json", "report.md", "report.html", "junit.xml"] {
        assert!(folder.read(&format!("results/{report}")).contains(gap), "{report}");
    }
    folder.says("report results", 6, &[gap]);
}

#[test]
fn stored_drills_without_their_source_files_pass_only_once_they_stand_alone() {
    let folder = with_one_drill("untested-sources");
    std::fs::remove_file(folder.0.join("sentinel.conf")).expect("it was written");
    folder.says(RUN, 6, &["may be out of date", "delete their import.lock"]);
    std::fs::remove_file(folder.0.join("drills/import.lock")).expect("it was written");
    folder.run(RUN, 0);
}
