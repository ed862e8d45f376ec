//! Tests the plans of `delay_threads`.

use firedrill_contract::stream;
use firedrill_engine::scenario::faults::Fault;
use firedrill_simulator::world::Action;
use serde_json::{Value, json};

fn delay(mut fields: Value) -> Fault {
    fields["target"] = json!("data-1");
    fields["at"] = json!("1s");
    serde_json::from_value(json!({ "delay_threads": fields })).expect("it is a fault")
}

#[test]
fn each_node_gets_its_own_holds_in_order_and_the_stream_of_the_faults_is_left_alone() {
    let hold = |on, from| json!({"on": on, "point": "write", "from": from, "for": "1ms"});
    let fault = delay(json!({"only": [hold("data-2", "3s"), hold("data-2", "2s")]}));
    let view = crate::view_of_sentinel();
    let mut random = stream(1, 0, 0, 0);
    let times = |action: &Action| match action {
        Action::DelayThreads(_, delays) => Vec::from_iter(delays.only.iter().flatten().map(|it| it.from.0)),
        other => panic!("{other:?} delays nothing"),
    };
    let plan = fault.plan(&view, &mut random);
    assert_eq!(Vec::from_iter(plan.actions.iter().map(times)), [vec![], vec![2_000_000, 3_000_000]]);
    assert_eq!(random, stream(1, 0, 0, 0));
}

#[test]
fn settings_that_can_hold_no_thread_are_refused() {
    let at_lock = json!([{"on": "data-1", "point": "kv+0x10", "from": "2s", "for": "1ms"}]);
    let useless = [
        json!({"points": []}),
        json!({"chance": "0%"}),
        json!({"longest": "99us"}),
        json!({"only": []}),
        json!({"points": ["write"], "only": at_lock}),
    ];
    assert!(useless.into_iter().all(|fields| delay(fields).is_nothing().is_some()));
    assert_eq!(delay(json!({"only": at_lock})).is_nothing(), None);
}
