//! Tests that the files of two releases are read whole. Release e39322c5 added drills and results of applications, restores, sites and upgrades,
//! and the user's own `product.yaml`. Release 4bd4d89a added accepted risks, data sizes and recovery checks to the same files. Each release
//! made its samples, from the inputs that lie beside them.

use crate::released_deployments::{assert_kept, copy_of_release, drills_of, stored, update_keeps_an_edit};
use crate::user::Folder;
use serde_json::Value;

/// Runs a check on the samples of each release. It gets a function that copies a sample for a test.
fn for_each_release(check: impl Fn(&dyn Fn(&str, &str) -> Folder)) {
    for release in ["e39322c5", "4bd4d89a"] {
        check(&|sample, test| copy_of_release(release, sample, test));
    }
}

#[test]
fn drills_are_valid_and_keep_their_systems() {
    for_each_release(|copy_of| {
        for (sample, drills, kind) in [
            ("imported", "drills", None),
            ("server", "drills", Some("programs")),
            ("compose", "results/drills", Some("compose")),
            ("application", "results/drills", Some("compose")),
            ("kubernetes", "drills", Some("kubernetes")),
        ] {
            let folder = copy_of(sample, "valid");
            let printed = folder.run(&format!("validate {drills}"), 0);
            let names = drills_of(&folder, drills);
            for name in &names {
                assert!(printed.contains(&format!("{name}: valid")), "{name}: {printed}");
            }
            let Some(kind) = kind else { continue };
            let mut released = stored(&folder, &format!("{drills}/deployment.json"))[kind].take();
            // Paths are resolved as they are read.
            released.as_object_mut().expect("it has settings").remove("files");
            let read = folder.json(&format!("validate --print {drills}/{}", names[0]));
            assert_kept(&released, &read["system"][kind], sample);
        }
    });
}

#[test]
fn an_update_keeps_edits_and_every_drill() {
    for_each_release(|copy_of| {
        for sample in ["imported", "server"] {
            let folder = copy_of(sample, "update");
            let released = drills_of(&folder, "drills");
            update_keeps_an_edit(&folder, "drills", "--rto 77s");
            let now = drills_of(&folder, "drills");
            assert!(released.iter().all(|name| now.contains(name)), "{now:?}");
        }
    });
}

#[test]
fn a_released_server_description_gives_the_same_faults() {
    for_each_release(|copy_of| {
        let folder = copy_of("server", "fields");
        folder.run("new --system ./mine --out new", 0);
        for name in drills_of(&folder, "drills") {
            let [mut released, mut now] =
                ["drills", "new"].map(|drills| stored(&folder, &format!("{drills}/{name}")));
            // A rolling drill goes on with a failover after the faults that it had.
            if let Some(faults) = now["faults"].as_array_mut()
                && name.starts_with("rolling-")
            {
                let failover = faults.iter().position(|fault| fault.get("host_crash").is_some());
                faults.truncate(failover.expect("the members of this description can fail over"));
            }
            // A second power loss tears the files.
            if name == "all-restart.json" {
                now["faults"].as_array_mut().expect("a drill has faults").truncate(1);
            }
            // The time for which a drill watches after the recovery is no part of the description.
            if let Some(Value::Object(limits)) = released.pointer_mut("/workload/register/until_whole") {
                limits.remove("stays");
            }
            for field in ["system", "workload", "faults", "zones", "network"] {
                assert_kept(&released[field], &now[field], &format!("{name}: {field}"));
            }
        }
    });
}

#[test]
fn results_keep_their_figures_and_causes() {
    for_each_release(|copy_of| {
        for (sample, exit, cause) in
            [("compose", 3, "without its data"), ("application", 4, "had not looked the name up")]
        {
            let folder = copy_of(sample, "results");
            let released = stored(&folder, "results/summary.json");
            let now = folder.json("report results --format json");
            for (at, scenario) in released["scenarios"].as_array().expect("it has drills").iter().enumerate()
            {
                for field in
                    ["name", "programs", "runs", "verdict", "rpo", "faults", "expectations", "trace_hash"]
                {
                    assert!(!scenario[field].is_null(), "{field}");
                    assert_kept(&scenario[field], &now["scenarios"][at][field], field);
                }
            }
            let lines = |text: &str| {
                Vec::from_iter(text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()))
            };
            let now = lines(&folder.run("report results --format jsonl", exit));
            for released in lines(&folder.read("results/runs.jsonl")) {
                let own = now.iter().find(|line| line["trace_hash"] == released["trace_hash"]);
                assert_kept(&released, own.expect("each run is reported"), "the run");
            }
            folder.says("report results --format html", exit, &["Redis 7.0.15", cause]);
        }
        copy_of("compose", "baseline").run("compare baseline.jsonl results", 0);
    });
}

#[test]
fn results_keep_their_accepted_risk_data_size_and_recovery_check() {
    let folder = copy_of_release("4bd4d89a", "compose", "risks");
    let released = stored(&folder, "results/summary.json");
    let now = folder.json("report results --format json");
    assert_eq!(released["scenarios"][0]["acceptance"]["applies"], true);
    for field in ["acceptance", "data", "whole"] {
        assert!(!released["scenarios"][0][field].is_null(), "{field}");
        assert_kept(&released["scenarios"][0][field], &now["scenarios"][0][field], field);
    }
}

#[test]
fn the_folder_of_a_search_is_merged_and_its_finding_is_replayed() {
    for_each_release(|copy_of| {
        let folder = copy_of("search", "findings");
        folder.says(
            "merge findings --out all",
            1,
            &["a sentinel suspects a server", "1 suspected bug in 6 runs"],
        );
        let released = stored(&folder, "findings/search.state");
        let now = stored(&folder, "all/search.state");
        assert_kept(&released["findings"], &now["findings"], "findings");
        folder.says("replay findings/1.capsule", 3, &["violation: still there"]);
    });
}

#[test]
#[ignore = "needs the images of .ci/images"]
fn released_compose_drills_of_an_application_are_replayed() {
    for_each_release(|copy_of| {
        // Without the images, the program would ask an installed Docker for them.
        assert!(std::env::var_os("FIREDRILL_IMAGES").is_some(), "FIREDRILL_IMAGES is not set");
        let line = "replay results/capsules/primary-silent-1.json --real";
        copy_of("application", "real").says(line, 4, &["violation: still there"]);
    });
}
