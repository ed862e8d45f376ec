//! Tests how `firedrill test` finds its files, and how all commands read `firedrill.yaml`. No container starts here.

use crate::user::Folder;

const COMPOSE: &str = "services:\n  db: {image: 'firedrill.test/absent:1'}\n";
const SENTINEL: &str = "sentinel monitor shop 10.0.0.1 6379 2\nsentinel down-after-milliseconds shop 1000\n";

#[test]
fn a_folder_without_one_deployment_gets_the_next_step() {
    let folder = Folder::new("test-finds");
    folder.says("test", 2, &["has no compose.yaml", "name its files"]);
    assert!(!folder.0.join("firedrill-results").exists());
    folder.write("firedrill.yaml", "file: [db.yaml]\n");
    folder.says("test", 65, &["firedrill.yaml:1", "did you mean `files`"]);
    folder.write("firedrill.yaml", "x-firedrill: {standby: false}\n");
    folder.says("test", 65, &["write the keys of `x-firedrill` in its place"]);
    folder.write("firedrill.yaml", "");
    folder.write("compose.yaml", COMPOSE);
    folder.write("docker-compose.yml", COMPOSE);
    folder.says("test", 2, &["several deployments", "`firedrill test docker-compose.yml`"]);
}

#[test]
fn the_settings_leave_the_override_file_in_place_and_name_only_known_services() {
    let folder = Folder::new("test-services");
    folder.write("compose.yaml", COMPOSE);
    folder.write("compose.override.yaml", "services:\n  cache: {image: 'firedrill.test/absent:2'}\n");
    folder.write("firedrill.yaml", "services:\n  cache: {ignore: true}\n");
    folder.says("validate firedrill.yaml", 0, &["compose.yaml, firedrill.yaml: valid"]);
    folder.write("firedrill.yaml", "services:\n  cahce: {ignore: true}\n");
    folder.says("validate compose.yaml firedrill.yaml", 65, &["firedrill.yaml:2", "did you mean `cache`"]);
    folder.write("firedrill.yaml", "nodes: 4\n");
    folder.says("validate compose.yaml firedrill.yaml", 65, &["firedrill.yaml:1", "only for Kubernetes"]);
}

#[test]
fn options_override_the_settings_and_an_update_follows_them() {
    let folder = Folder::new("test-objectives");
    folder.write("conf/sentinel.conf", SENTINEL);
    let write =
        |rest: &str| folder.write("firedrill.yaml", &format!("files: [conf/sentinel.conf]\n{rest}\n"));
    let objectives = |line: &str| {
        let report = folder.json(&format!("new {line} --out drills --format json"));
        [report["rto_ms"].as_u64(), report["rpo_ms"].as_u64()]
    };
    let run = "run drills --drill process-killed --seeds 1";
    write("rto: 30s\nrpo: 1s");
    assert_eq!(objectives("--from firedrill.yaml --rpo 1h"), [Some(30_000), Some(3_600_000)]);
    write("rto: 5m\nrpo: 2s");
    folder.says(run, 65, &["firedrill.yaml:2: rto", "firedrill new --update --out drills"]);
    assert_eq!(objectives("--update"), [Some(300_000), Some(3_600_000)]);
    write("rto: 5m\naccept: {frozen: {reason: It is rare, rto: 10m}}");
    folder.says(run, 6, &["The changes of `accept` in firedrill.yaml apply only after"]);
}

#[test]
fn run_says_that_it_leaves_the_settings_unread() {
    let folder = Folder::new("test-unread");
    folder.write("sentinel.conf", SENTINEL);
    folder.write("firedrill.yaml", "rto: 5m\n");
    let options = "--drill process-killed --rpo 1h --seeds 2";
    let note = "does not read firedrill.yaml";
    folder.says(&format!("run sentinel.conf --rto 5m {options}"), 0, &[note, "--runs 2 runs seeds 1 to 2"]);
    assert!(!folder.run(&format!("run sentinel.conf firedrill.yaml {options}"), 0).contains(note));
}
