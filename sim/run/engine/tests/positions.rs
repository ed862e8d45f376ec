//! Tests which placements of a fault count as the same.

use firedrill_checkers::record::Life;
use firedrill_contract::{Observation, Role, Shard};
use firedrill_engine::campaign::Position;
use firedrill_engine::run::rng_for_targets;
use firedrill_engine::scenario::reread;
use firedrill_engine::scenario::{Scenario, view_of};
use firedrill_simulator::view::View;
use serde_json::{Value, json};

fn scenario(system: &str, faults: &Value) -> Scenario {
    let text = json!({"name": "a", "system": {system: {}}}).to_string();
    let faults = serde_json::from_value(faults.clone()).expect("these are faults");
    // The faults are not validated, because a model does not know the commands of Kubernetes.
    Scenario { faults, ..reread(&text).expect("the scenario is valid") }
}

/// Returns the view of a system in which every server runs and has no role.
fn running(scenario: &Scenario) -> View {
    let mut view = view_of(scenario);
    for node in view.servers() {
        view.lived(node, Life::Up);
    }
    view
}

/// Returns the position in a cluster whose first three servers are the primaries, and whose next three are their
/// replicas. Each pair of `machines` shares one.
fn in_cluster(faults: &Value, machines: [[usize; 2]; 3]) -> Position {
    let scenario = scenario("cluster", faults);
    let mut view = running(&scenario);
    let servers = view.servers();
    for (node, index) in servers.iter().zip(0..6) {
        let role = if index < 3 { Role::Primary } else { Role::Replica };
        view.observed(*node, Shard(index % 3), &Observation::Role(role));
    }
    let names = machines.map(|pair| pair.map(|index| view.name(servers[index]).to_owned()).to_vec());
    Position::of(&scenario, 1, &view.with_machines(&names))
}

/// Returns the position among three data nodes and three arbiters, of which these lead.
fn with_leaders(faults: &Value, primary: usize, leader: usize) -> Position {
    let scenario = scenario("sentinel", faults);
    let mut view = running(&scenario);
    let servers = view.servers();
    for (index, node) in servers[..3].iter().enumerate() {
        let role = if index == primary { Role::Primary } else { Role::Replica };
        view.observed(*node, Shard(0), &Observation::Role(role));
    }
    view.observed(servers[3 + leader], Shard(0), &Observation::Role(Role::Leader));
    Position::of(&scenario, 1, &view)
}

fn fault(kind: &str, target: &str) -> Value {
    json!({kind: {"target": target, "at": "20s"}})
}

const SPREAD: [[usize; 2]; 3] = [[0, 4], [1, 5], [2, 3]];
const SPREAD_OTHERWISE: [[usize; 2]; 3] = [[0, 5], [1, 3], [2, 4]];
const FIRST_SHARD_TOGETHER: [[usize; 2]; 3] = [[0, 3], [1, 5], [2, 4]];

#[test]
fn neighbours_count_only_for_faults_that_reach_the_whole_machine() {
    for (kind, reaches_machine) in [("host_crash", true), ("cut", true), ("crash", false), ("pause", false)] {
        let position = |machines| in_cluster(&json!([fault(kind, "primary")]), machines);
        assert_eq!(position(SPREAD), position(SPREAD_OTHERWISE), "{kind}");
        assert_eq!(position(SPREAD) != position(FIRST_SHARD_TOGETHER), reaches_machine, "{kind}");
    }
}

#[test]
fn a_command_reaches_the_neighbours_only_if_it_is_about_the_node() {
    for (words, reaches_machine) in [("kubectl drain $NODE", true), ("kubectl delete pod $POD", false)] {
        let faults = json!([{"command": {"target": "primary", "at": "20s", "words": words}}]);
        assert_eq!(in_cluster(&faults, SPREAD) != in_cluster(&faults, FIRST_SHARD_TOGETHER), reaches_machine);
    }
}

#[test]
fn a_later_fault_also_reaches_the_neighbours_of_the_next_primary() {
    // The first primary has a replica of another shard beside it in both, but its own replica has other neighbours.
    let beside_replica = [[0, 4], [1, 2], [3, 5]];
    let once = json!([fault("host_crash", "primary")]);
    assert_eq!(in_cluster(&once, SPREAD), in_cluster(&once, beside_replica));
    let twice = json!([fault("host_crash", "primary"), fault("host_crash", "primary")]);
    assert_ne!(in_cluster(&twice, SPREAD), in_cluster(&twice, beside_replica));
}

#[test]
fn the_role_of_a_victim_counts_and_its_name_does_not() {
    let of_primary = json!([fault("host_crash", "primary")]);
    assert_eq!(with_leaders(&of_primary, 0, 0), with_leaders(&of_primary, 1, 2));
    let of_arbiter = json!([fault("crash", "sentinel-3")]);
    assert_eq!(with_leaders(&of_arbiter, 0, 0), with_leaders(&of_arbiter, 1, 1));
    assert_ne!(with_leaders(&of_arbiter, 0, 0), with_leaders(&of_arbiter, 0, 2));
    let in_turn = json!(["sentinel-1", "sentinel-2", "sentinel-3"].map(|name| fault("crash", name)));
    assert_eq!(with_leaders(&in_turn, 0, 0), with_leaders(&in_turn, 1, 2));
}

#[test]
fn targets_are_drawn_as_the_run_of_that_seed_draws_them() {
    let scenario = scenario("sentinel", &json!([{"crash": {"target": "anybody", "at": "20s..21s"}}]));
    for seed in 1..=4 {
        let (_, injected) = firedrill_engine::run::injected(&scenario, seed).expect("the system has a model");
        let plan = scenario.faults[0].plan(&running(&scenario), &mut rng_for_targets(&scenario, seed));
        assert_eq!(plan.targets, injected[0].plan.targets, "seed {seed}");
    }
}
