//! Compares the drills of models with those that they got before. Users have stored these drills, and the digests of their runs.
//!
//! Each case has a file `NAME.txt` beside this one, with its notes and its drills. `UPDATE_GOLDEN=1` renews those texts.

use crate::project::Project;
use crate::samples::Sample;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

enum Input {
    Sample(&'static str),
    /// A sample in which the first text is replaced with the second.
    Edited(&'static str, &'static str, &'static str),
    Text(&'static str),
}

use Input::{Edited, Sample as Plain, Text};

const CASES: &[(&str, Input)] = &[
    ("sentinel", Plain("config-files")),
    ("sentinel-experiments", Plain("chaos-mesh")),
    (
        "sentinel-syncs-always",
        Text("sentinel monitor m 10.0.0.1 6379 2\nappendonly yes\nappendfsync always\n"),
    ),
    ("cluster", Plain("client-output")),
    ("cluster-lone-primary", Text("cluster_size:3\ncluster_known_nodes:5\n")),
    ("memgraph-pods", Plain("values-memgraph")),
    (
        "memgraph-clients-outside",
        Edited(
            "values-memgraph",
            "affinity: {unique: true}",
            "externalAccessConfig: {dataInstance: {serviceType: NodePort}, coordinator: {serviceType: NodePort}}",
        ),
    ),
    ("memgraph-no-coordinators", Text("replicaCount: 2\nmemgraphConfig: [--also-log-to-stderr=true]\n")),
];

/// The cases that are also stored with an RTO and an RPO, both in seconds.
const OBJECTIVES: &[(&str, u64, u64)] =
    &[("sentinel", 8, 0), ("sentinel-experiments", 1_200, 5), ("cluster", 40, 2), ("memgraph-pods", 60, 0)];

/// Imports a case, and returns the project that holds its drills, with the report.
fn import(input: &Input, objectives: Option<(u64, u64)>) -> (Project, serde_json::Value) {
    let (project, from) = match *input {
        Plain(name) => (Sample::named(name).project(), Sample::named(name).from),
        Edited(name, old, new) => (Sample::named(name).edited(old, new), Sample::named(name).from),
        Text(text) => (Project::new(&[("input", text)]), &["input"][..]),
    };
    let mut options = project.options(from);
    if let Some((rto, rpo)) = objectives {
        options.rto = Some(Duration::from_secs(rto));
        options.rpo = Some(Duration::from_secs(rpo));
    }
    let report = project.import_with(&options).unwrap_or_else(|error| panic!("{error}"));
    (project, report)
}

/// Returns the notes and the drills of a case. `first_case` has the case that first had each drill, so that it is stored only once.
fn written(
    case: &str,
    input: &Input,
    objectives: Option<(u64, u64)>,
    first_case: &mut BTreeMap<String, String>,
) -> String {
    let (project, report) = import(input, objectives);
    let texts =
        |field: &str| report[field].as_array().expect("it is a list").iter().filter_map(|it| it.as_str());
    let mut all: String = texts("notes").map(|note| format!("note: {note}\n")).collect();
    for file in texts("wrote").filter(|file| *file != "deployment.json") {
        let text = std::fs::read_to_string(project.folder.join("out").join(file)).expect("it was written");
        match first_case.get(&text) {
            Some(earlier) => all += &format!("{file}: as in {earlier}\n"),
            None => {
                all += &text;
                first_case.insert(text, case.to_owned());
            }
        }
    }
    all
}

#[test]
fn models_get_their_stored_drills() {
    let plain = CASES.iter().map(|(name, input)| ((*name).to_owned(), input, None));
    let with_objectives = OBJECTIVES.iter().map(|(name, rto, rpo)| {
        let (_, input) = CASES.iter().find(|(own, _)| own == name).expect("there is such a case");
        (format!("{name}-objectives"), input, Some((*rto, *rpo)))
    });
    let mut first_case = BTreeMap::new();
    let mut changes = Vec::new();
    for (case, input, objectives) in plain.chain(with_objectives) {
        let now = written(&case, input, objectives, &mut first_case);
        let path = Path::new("tests/golden").join(case).with_extension("txt");
        let stored = std::fs::read_to_string(&path).unwrap_or_default();
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, now).expect("the text can be written");
        } else if now != stored {
            let line = now.lines().zip(stored.lines()).take_while(|(now, stored)| now == stored).count();
            let now = now.lines().nth(line).unwrap_or("the end");
            let stored = stored.lines().nth(line).unwrap_or("the end");
            changes.push(format!("{}:{}\n  stored: {stored}\n  now:    {now}", path.display(), line + 1));
        }
    }
    assert!(changes.is_empty(), "{}\nIf this is intended, renew with UPDATE_GOLDEN=1.", changes.join("\n"));
}

#[test]
fn a_model_whose_disk_does_not_matter_gets_the_loss_of_a_replica_once() {
    let report = crate::project::read("replicaCount: 2\nmemgraphConfig: ['--log-level=INFO']\n");
    crate::project::assert_says(&report, "notes", "replica-lost takes its place");
    assert_eq!(report["wrote"].to_string().matches("replica-lost.json").count(), 1, "{report:#}");
}

#[test]
fn a_server_that_goes_on_after_a_failed_snapshot_gets_no_full_disk() {
    let has_drill = |options: &str| {
        let without_replicas = "cluster_size:3\ncluster_known_nodes:3\n";
        let options = format!("cluster-enabled yes\nsave 60 100\n{options}");
        let report = crate::project::Project::new(&[("info", without_replicas), ("redis.conf", &options)])
            .import(&["info", "redis.conf"])
            .expect("it is valid");
        report["wrote"].to_string().contains("disk-full.json")
    };
    assert!(has_drill(""));
    assert!(!has_drill("stop-writes-on-bgsave-error no\n"));
}
