//! Tests the plans of disk faults.

use firedrill_engine::scenario::faults::Fault;
use firedrill_simulator::world::Action;
use serde_json::{Value, json};

fn disk(mut fields: Value) -> Fault {
    fields["target"] = json!("data-1");
    fields["at"] = json!("10s");
    serde_json::from_value(json!({ "disk": fields })).expect("it is a fault")
}

#[test]
fn a_path_and_the_free_space_reach_the_action_and_survive_a_stored_scenario() {
    let fault = disk(json!({"harm": "full", "path": "/wal", "free": "64KiB"}));
    assert_eq!(serde_json::from_value::<Fault>(json!(fault)).expect("it is a fault"), fault);
    let view = crate::view_of_sentinel();
    let plan = fault.plan(&view, &mut firedrill_contract::stream(1, 0, 0, 0));
    assert_eq!(
        plan.actions,
        [Action::Fill { node: plan.targets[0], path: Some("/wal".into()), free: 65_536 }]
    );
    assert_eq!((fault.kind(), &*plan.label), ("disk", "disk of data-1 is full at /wal, with 64KiB left"));
}

#[test]
fn a_relative_path_and_space_for_another_harm_are_refused() {
    assert!(disk(json!({"harm": "stuck", "free": "1MiB"})).is_nothing().is_some());
    assert!(disk(json!({"harm": "full", "path": "wal"})).is_nothing().is_some());
    assert!(disk(json!({"harm": "full", "path": "/wal"})).is_nothing().is_none());
}
