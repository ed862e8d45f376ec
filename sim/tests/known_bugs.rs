//! Every known bug names the real software that has it: versions, and the function in its source.

use firedrill_engine::scenario::load;
use std::path::Path;

/// Folders below `scenarios/museum` whose entries are complete.
const FOLDERS: [&str; 3] = ["cluster", "memgraph", "sentinel"];

#[test]
fn known_bugs_name_versions_and_functions() {
    for folder in FOLDERS {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/museum").join(folder);
        for path in
            std::fs::read_dir(folder).expect("the folder is there").flatten().map(|entry| entry.path())
        {
            let scenario = load(&path).unwrap_or_else(|error| panic!("{error}")).scenario;
            assert!(!scenario.affects.is_empty(), "{}: `affects` is missing", scenario.name);
            for affected in &scenario.affects {
                assert!(is_range(&affected.versions), "{}: versions {:?}", scenario.name, affected.versions);
                let place = affected.function.split_once(": ");
                let is_place = place.is_some_and(|(file, function)| file.contains('.') && is_name(function));
                assert!(is_place, "{}: function {:?}", scenario.name, affected.function);
            }
        }
    }
}

/// `X`, `X to Y`, `X and later`, or `unreleased, WHEN`.
fn is_range(versions: &str) -> bool {
    if let Some((first, last)) = versions.split_once(" to ") {
        return number(first).zip(number(last)).is_some_and(|(first, last)| first < last);
    }
    let version = versions.strip_suffix(" and later").unwrap_or(versions);
    number(version).is_some() || versions.starts_with("unreleased, ")
}

/// The parts of a version, as `3.0.0-beta2`.
fn number(version: &str) -> Option<Vec<u32>> {
    let parts = version.split(['.', '-']).map(|part| part.trim_start_matches("beta").parse().ok());
    parts.collect::<Option<Vec<u32>>>().filter(|parts| parts.len() > 1)
}

fn is_name(function: &str) -> bool {
    !function.is_empty() && function.chars().all(|c| c.is_ascii_alphanumeric() || "_:".contains(c))
}
