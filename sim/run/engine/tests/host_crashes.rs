//! Tests when crashed machines return.

use firedrill_contract::stream;
use firedrill_engine::scenario::Span;
use firedrill_engine::scenario::faults::Fault;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeSet;

#[test]
fn each_seed_lets_other_machines_return_late_and_the_fault_ends_with_the_last() {
    let view = crate::view_of_sentinel();
    let fault = json!({ "target": "data+arbiters", "at": "5s", "restart_after": "2s", "spread": "10s" });
    let fault = Fault::deserialize(json!({ "host_crash": fault })).expect("it is valid");
    let mut late_nodes = BTreeSet::new();
    for seed in 1..=20 {
        let plan = fault.plan(&view, &mut stream(seed, 0, 0, 0));
        let times = || plan.later.iter().map(|(after, _)| *after);
        assert_eq!(plan.later.len(), plan.targets.len());
        assert_eq!(times().min(), Some(Span::secs(2)));
        assert_eq!(times().max(), plan.heal_after);
        assert!(plan.heal_after <= fault.over_after());
        late_nodes.insert(Vec::from_iter(times().map(|after| after > Span::secs(7))));
    }
    assert!(late_nodes.len() > 5, "{late_nodes:?}");
}
