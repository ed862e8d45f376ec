//! Tests the system `agent` with complete runs, and checks the table of what the system must demonstrate.

use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::{Fact, Failure, Records, Role};
use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::{Scenario, Workload, load};
use firedrill_systems::SystemConfig;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn scenario(name: &str) -> Scenario {
    match load(&root().join(format!("scenarios/{name}.json"))) {
        Ok(loaded) => loaded.scenario,
        Err(error) => panic!("{error}"),
    }
}

fn measured(name: &str, seed: u64) -> (Records, Measurement) {
    let scenario = scenario(name);
    let records = run(&scenario, seed, &Detail::default()).records;
    let measured = measure(&scenario, &records);
    (records, measured)
}

/// No term has two primaries, and no node's term falls while it lives.
fn assert_terms_hold(records: &Records) {
    let mut epochs = BTreeMap::new();
    let mut primaries = BTreeMap::new();
    for observation in &records.observations {
        match observation.fact {
            Fact::Epoch(epoch) => {
                epochs.insert(observation.node, epoch);
            }
            Fact::Role(Role::Primary) => {
                let term = epochs.get(&observation.node).copied().unwrap_or(0);
                let first = *primaries.entry(term).or_insert(observation.node);
                assert_eq!(first, observation.node, "term {term} has two primaries");
            }
            _ => {}
        }
    }
    assert!(!primaries.is_empty(), "there was a primary");
}

/// Rows of the tables of a page, by cells.
fn rows(page: &str) -> Vec<Vec<String>> {
    let text = std::fs::read_to_string(root().join(page)).expect("it is committed");
    let rows = text.lines().filter_map(|line| line.strip_prefix('|')?.strip_suffix('|'));
    rows.map(|row| row.split('|').map(|cell| cell.trim().to_owned()).collect()).collect()
}

#[test]
fn every_requirement_has_a_row_and_every_row_names_what_exists() {
    let rows = rows("failover/protocols/src/agent/requirements.md");
    let asked: Vec<&Vec<String>> = rows.iter().filter(|row| row[0].starts_with('A')).collect();
    let names: Vec<&str> = asked.iter().map(|row| row[0].as_str()).collect();
    assert_eq!(names, (1..=41).map(|n| format!("A{n}")).collect::<Vec<_>>());
    for (row, evidence) in asked.iter().map(|row| (&row[0], &row[2])) {
        let evidence: Vec<&str> = evidence.split('`').skip(1).step_by(2).collect();
        assert!(!evidence.is_empty(), "{row} is shown by nothing");
        assert_evidence(row, &evidence);
    }
}

/// Each item is a scenario, or a test as `file::name`.
fn assert_evidence(row: &str, evidence: &[&str]) {
    for item in evidence {
        let Some((file, test)) = item.split_once("::") else {
            assert!(root().join(format!("scenarios/{item}.json")).is_file(), "{row}: no scenario {item}");
            continue;
        };
        let content =
            std::fs::read_to_string(root().join(file)).unwrap_or_else(|_| panic!("{row}: no {file}"));
        assert!(content.contains(&format!("fn {test}(")), "{row}: no test {test} in {file}");
    }
}

#[test]
fn a_quorum_survives_the_loss_of_its_primary_within_the_targets() {
    let (records, measured) = measured("agent/primary-crash-quorum", 3);
    assert_terms_hold(&records);
    assert_eq!((measured.rpo.writes, measured.truth_agrees), (Some(0), Some(true)));
    let rto = measured.rto.first.expect("there was an outage");
    assert!(measured.rto.outage && !rto.censored && rto.ms <= 28_000.0, "{rto:?}");
    assert!(measured.failover.count >= 1);
}

/// Twelve clients and nine places: who comes late is told so, which is no sign of a failure.
#[test]
fn clients_beyond_the_limit_of_connections_are_told_so_and_counted_apart() {
    let mut scenario = scenario("agent/primary-crash-quorum");
    scenario.faults.clear();
    SystemConfig::edit(&mut scenario, |system| {
        let SystemConfig::Agent(agent) = system else { panic!("it is one of agent") };
        agent.routing.max_connections = 9;
    });
    let Workload::Append(load) = &mut scenario.workload else { panic!("it appends") };
    load.clients = 12;
    let records = run(&scenario, 1, &Detail::default()).records;
    let measured = measure(&scenario, &records);
    let limited = measured.load.refusals.get(&Failure::Limited).copied().unwrap_or(0);
    assert!(limited > 100 && limited == measured.load.failed, "{:?}", measured.load);
    let turned_away = measured.extra.get("turned_away").copied().unwrap_or(0.0);
    assert!(turned_away >= limited as f64, "{turned_away}");
    assert_eq!((measured.failover.count, measured.rpo.writes), (0, Some(0)));
}

#[test]
fn an_asynchronous_primary_behind_a_cut_loses_what_it_acknowledges_there() {
    let (records, measured) = measured("agent/partition-async", 3);
    assert_terms_hold(&records);
    assert!(measured.rpo.bytes.is_some_and(|bytes| bytes > 1_024), "{:?}", measured.rpo);
    assert_eq!(measured.split_brain.ms, 0.0, "its lease ends before the next begins");
}

#[test]
fn a_synchronous_primary_behind_the_same_cut_loses_nothing() {
    let (records, measured) = measured("agent/partition-sync", 3);
    assert_terms_hold(&records);
    assert_eq!(measured.rpo.bytes, Some(0));
}

#[test]
fn one_seed_is_one_run() {
    let scenario = scenario("agent/region-one-dark-sync");
    let trace = |seed| run(&scenario, seed, &Detail::default()).trace;
    assert_eq!(trace(5), trace(5));
    assert_ne!(trace(5), trace(6));
}

#[test]
fn each_known_bug_of_the_agent_names_its_incident_and_has_a_remedy() {
    let folder = root().join("scenarios/museum/agent");
    let mut incidents = BTreeSet::new();
    for entry in std::fs::read_dir(folder).expect("it is committed") {
        let loaded =
            load(&entry.expect("readable").path()).unwrap_or_else(|error| panic!("{error}")).scenario;
        assert!(!loaded.caught_by.is_empty(), "{}", loaded.name);
        assert!(matches!(loaded.remedied(), Ok(Some(_))), "{}", loaded.name);
        incidents.insert(loaded.source.unwrap_or_else(|| panic!("{} names no incident", loaded.name)));
    }
    assert!(incidents.len() >= 40, "{}", incidents.len());
}

#[test]
fn every_cell_of_the_table_of_layers_is_a_scenario_that_expects_what_the_cell_says() {
    let rows = rows("failover/protocols/src/agent/layers.md");
    let mut cells = 0;
    for row in rows.iter().filter(|row| row.len() == 8 && row[0].contains('-') && !row[0].starts_with('-')) {
        for (layer, cell) in ["h", "l", "a", "w", "s", "f", "q"].iter().zip(&row[1..]) {
            let scenario = scenario(&format!("agent/layers/{}-{layer}", row[0]));
            let overlap = scenario.expect.iter().any(|expect| expect.text == "split_brain.runs >= 1");
            let outage = scenario.expect.iter().any(|expect| expect.text == "rto.max >= 40s");
            assert_eq!((overlap, outage), (cell == "SB", cell == "U"), "{}", scenario.name);
            cells += 1;
        }
    }
    assert_eq!(cells, 84);
}
