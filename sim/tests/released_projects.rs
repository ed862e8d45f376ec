//! Tests that the files of release 9a343805 are read whole. It made them with `firedrill test`, and with `new` and `run` on a Compose file, from
//! which it still derived a model.

use crate::released_deployments::{assert_kept, copy_of_release, drills_of, stored};

const RELEASE: &str = "9a343805";

#[test]
fn results_keep_their_verdicts_and_accepted_risks() {
    for sample in ["compose", "modelled"] {
        let folder = copy_of_release(RELEASE, sample, "results");
        let released = stored(&folder, "results/summary.json");
        let now = folder.json("report results --format json");
        for (at, scenario) in released["scenarios"].as_array().expect("it has drills").iter().enumerate() {
            for field in ["name", "runs", "verdict", "faults", "trace_hash"] {
                assert!(!scenario[field].is_null(), "{field}");
                assert_kept(&scenario[field], &now["scenarios"][at][field], field);
            }
            assert_eq!(scenario["acceptance"]["applies"], now["scenarios"][at]["acceptance"]["applies"]);
        }
    }
}

#[test]
fn the_settings_and_the_drills_of_a_test_are_valid() {
    let folder = copy_of_release(RELEASE, "compose", "valid");
    folder.says("validate compose.yaml", 0, &["firedrill.yaml: valid"]);
    let printed = folder.run("validate results/drills", 0);
    for name in drills_of(&folder, "results/drills") {
        assert!(printed.contains(&format!("{name}: valid")), "{name}: {printed}");
    }
}

#[test]
fn the_model_of_a_compose_file_still_runs_and_replays() {
    let folder = copy_of_release(RELEASE, "modelled", "run");
    folder.says("run drills/process-killed.json --seeds 1 --out results", 3, &["1 target missed"]);
    let folder = copy_of_release(RELEASE, "modelled", "replay");
    folder.says("replay results/capsules/process-killed-1.json", 3, &["still there"]);
}
