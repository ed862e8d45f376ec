//! The deployments in the folder `samples`. Each is understood completely, and has the password [`PASSWORD`].

use crate::project::Project;
use serde_json::json;
use std::path::Path;

pub const PASSWORD: &str = "Canary-4711";

pub struct Sample {
    pub name: &'static str,
    /// The files that the user names. They may refer to others.
    pub from: &'static [&'static str],
    summary: &'static str,
}

const fn sample(name: &'static str, from: &'static [&'static str], summary: &'static str) -> Sample {
    Sample { name, from, summary }
}

const VALUES: &[&str] = &["values.yaml"];

#[rustfmt::skip]
pub const SAMPLES: [Sample; 5] = [
    sample("chaos-mesh", &["sentinel.conf", "experiments.yaml"], "1 primary, 2 replicas, 3 sentinels, quorum 2, down-after 5.00 s; 3 experiments of Chaos Mesh"),
    sample("client-output", &["session.txt"], "a cluster of 3 primaries and 3 replicas, cluster-node-timeout 2.00 s"),
    sample("config-files", &["redis.conf", "sentinel.conf", "haproxy.cfg"], "1 primary, 2 replicas, 3 sentinels, quorum 2, down-after 5.00 s, behind HAProxy"),
    sample("pika", &["pika.conf", "sentinel.conf"], "1 primary, 2 replicas, 3 sentinels, quorum 2, down-after 5.00 s"),
    sample("values-memgraph", VALUES, "Memgraph 3.13 with 2 data instances and 3 coordinators, down after 5 s"),
];

impl Sample {
    pub fn named(name: &str) -> &'static Sample {
        SAMPLES.iter().find(|sample| sample.name == name).expect("there is such a sample")
    }

    /// Returns the path and the text of each of its files.
    pub fn files(&self) -> Vec<(String, String)> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples").join(self.name);
        let pattern = format!("{}/**/*", glob::Pattern::escape(&root.to_string_lossy()));
        let paths = glob::glob(&pattern).expect("it is a pattern").flatten().filter(|path| path.is_file());
        let file = |path: std::path::PathBuf| {
            let name = path.strip_prefix(&root).expect("it is inside").to_string_lossy().into_owned();
            (name, std::fs::read_to_string(path).expect("it is text"))
        };
        paths.map(file).collect()
    }

    /// Returns a copy that a test may change.
    pub fn project(&self) -> Project {
        let project = Project::new(&[]);
        self.files().iter().for_each(|(name, text)| project.write(name, text));
        project
    }

    /// Returns a copy in which a text is replaced in all files.
    pub fn edited(&self, old: &str, new: &str) -> Project {
        let project = Project::new(&[]);
        let files = self.files();
        assert!(files.iter().any(|(_, text)| text.contains(old)), "{} lacks {old:?}", self.name);
        files.iter().for_each(|(name, text)| project.write(name, text.replace(old, new)));
        project
    }
}

#[test]
fn every_sample_is_understood_completely() {
    for sample in &SAMPLES {
        let report = sample.project().import(sample.from).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(report["summary"], sample.summary, "{}", sample.name);
        assert_eq!([&report["not_understood"], &report["not_simulated"]], [&json!([]); 2], "{}", sample.name);
    }
}

#[test]
fn encodings_and_line_endings_change_nothing() {
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes();
    for sample in &SAMPLES {
        for save in [&utf16 as &dyn Fn(&str) -> Vec<u8>, &windows] {
            let project = Project::new(&[]);
            sample.files().iter().for_each(|(name, text)| project.write(name, save(text)));
            let report = project.import(sample.from).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!((&report["summary"], &report["not_understood"]), (&json!(sample.summary), &json!([])));
        }
    }
}
