//! Tests the operator's commands.

use firedrill_engine::scenario::faults::{Fault, with_addresses};

#[test]
fn messages_to_subscribers_are_refused_by_name() {
    let is_nothing = |words: &str| {
        let command = serde_json::json!({ "target": "primary", "words": words, "at": "10s" });
        let fault: Fault =
            serde_json::from_value(serde_json::json!({ "command": command })).expect("it is a command");
        fault.is_nothing().is_some()
    };
    assert!(is_nothing("SPUBLISH news hello") && !is_nothing("cluster reset hard"));
}

#[test]
fn a_nodes_name_before_a_port_is_its_address() {
    let view = crate::view_of_sentinel();
    let address = |words| with_addresses(&view, words);
    assert_eq!(address("replicaof data-2 6379"), "replicaof 10.1.0.1 6379");
    assert_eq!(address("sentinel monitor data-1 data-3 6379 2"), "sentinel monitor data-1 10.1.0.2 6379 2");
    assert_eq!(address("cluster forget data-1"), "cluster forget data-1");
}
