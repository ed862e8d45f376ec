//! Nothing in the input is dropped in silence: an unknown key is named wherever it stands.

use crate::project::Project;
use crate::samples::{SAMPLES, Sample};
use serde_json::Value;
use yaml_rust2::{Yaml, YamlEmitter, YamlLoader};

const KEY: &str = "zzunknown";

/// The places below which any key is harmless. Everywhere else an unknown key must keep the scenarios from passing.
const HARMLESS_BELOW: &str = "/labels/ /selector/ /ports/ /tcpSocket/ /resources/ /metrics/ /affinity/ Chaos:/metadata/ \
    Schedule:/metadata/ Workflow:/metadata/ /labelSelectors/ /parameters/";

#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    /// The import fails, and the message names the key.
    Refused,
    /// The key is a warning with its file and line, and stands under `not_simulated`.
    Blocks,
    /// The report names the key with the reason why it has no effect.
    Harmless,
}

fn outcome(project: &Project, sample: &Sample, file: &str, text: &str) -> Outcome {
    project.write(file, text);
    let names_key = |value: &Value| value.to_string().to_lowercase().contains(KEY);
    let context = format!("{}/{file}:\n{text}", sample.name);
    let report = match project.import(sample.from) {
        Ok(report) => report,
        Err(message) => {
            assert!(message.to_lowercase().contains(KEY), "{message}\n{context}");
            return Outcome::Refused;
        }
    };
    let item = report["not_understood"].as_array().and_then(|all| all.iter().find(|item| names_key(item)));
    match item {
        Some(item) if item["may_matter"] == true => {
            let line = item["line"].as_u64().and_then(|line| text.lines().nth(line as usize - 1));
            assert!(line.is_some_and(|line| line.to_lowercase().contains(KEY)), "{item}\n{context}");
            assert!(item["file"].as_str().is_some_and(|path| path.ends_with(file)), "{item}\n{context}");
            assert!(names_key(&report["warnings"]), "{context}");
            assert!(names_key(&project.output("deployment.json")["not_simulated"]), "{context}");
            Outcome::Blocks
        }
        Some(_) => Outcome::Harmless,
        None => {
            // The labels of a selector are named with the nodes that they are taken to mean, and PostgreSQL's parameters are used.
            assert!(
                ["without_effect", "assumed", "used"].iter().any(|field| names_key(&report[field])),
                "dropped in silence: {context}"
            );
            Outcome::Harmless
        }
    }
}

/// Returns a copy of a node for each mapping in it, with the key added to that mapping. Each comes with the mapping's path.
fn with_key(node: &Yaml) -> Vec<(String, Yaml)> {
    let mut copies = Vec::new();
    match node {
        Yaml::Hash(fields) => {
            let mut copy = fields.clone();
            copy.insert(Yaml::String(KEY.to_owned()), Yaml::Integer(7));
            copies.push((String::new(), Yaml::Hash(copy)));
            for (key, value) in fields {
                for (path, changed) in with_key(value) {
                    let mut copy = fields.clone();
                    copy[key] = changed;
                    copies.push((format!("/{}{path}", key.as_str().unwrap_or_default()), Yaml::Hash(copy)));
                }
            }
        }
        Yaml::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                for (path, changed) in with_key(item) {
                    let mut copy = items.clone();
                    copy[at] = changed;
                    copies.push((path, Yaml::Array(copy)));
                }
            }
        }
        _ => {}
    }
    copies
}

fn text_of(documents: &[Yaml]) -> String {
    let text = |document: &Yaml| {
        let mut text = String::new();
        YamlEmitter::new(&mut text).dump(document).expect("it is YAML");
        // The emitter quotes the merge key, which would make it an ordinary one.
        text.replace("\"<<\":", "<<:") + "\n"
    };
    documents.iter().map(text).collect()
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn an_unknown_key_is_named_at_every_level_of_every_yaml_file() {
    let mut blocking = 0;
    let mut too_mild = Vec::new();
    for sample in &SAMPLES {
        for (file, text) in sample.files().iter().filter(|(file, _)| file.ends_with(".yaml")) {
            let project = sample.project();
            let documents = YamlLoader::load_from_str(text).expect("it is YAML");
            for at in 0..documents.len() {
                for (path, document) in with_key(&documents[at]) {
                    let changed = [&documents[..at], &[document], &documents[at + 1..]].concat();
                    let path = format!("{}:{path}/", documents[at]["kind"].as_str().unwrap_or(file));
                    let is_allowed = HARMLESS_BELOW.split_whitespace().any(|place| path.contains(place));
                    match outcome(&project, sample, file, &text_of(&changed)) {
                        Outcome::Harmless if !is_allowed => too_mild.push(format!("{} {path}", sample.name)),
                        outcome => blocking += usize::from(outcome == Outcome::Blocks),
                    }
                }
            }
        }
    }
    assert!(too_mild.is_empty(), "{too_mild:#?}");
    assert!(blocking > 25, "only {blocking} places were tried");
}

#[test]
fn an_unknown_line_is_named_wherever_it_stands_in_every_other_file() {
    for sample in SAMPLES.iter().filter(|sample| sample.name != "client-output") {
        for (file, text) in sample.files().iter().filter(|(file, _)| !file.ends_with(".yaml")) {
            let project = sample.project();
            let lines = text.lines().collect::<Vec<_>>();
            let line = match &**file {
                _ if file.ends_with(".env") => format!("{KEY}=7"),
                "pika.conf" => format!("{KEY} : 7"),
                _ => format!("{KEY} 7"),
            };
            for at in 1..=lines.len() {
                let changed = [&lines[..at], &[&*line], &lines[at..]].concat().join("\n");
                // A variable that nothing reads cannot reach a server.
                let is_harmless = outcome(&project, sample, file, &changed) == Outcome::Harmless;
                assert_eq!(is_harmless, file.ends_with(".env"), "{}/{file}:\n{changed}", sample.name);
            }
        }
    }
}
