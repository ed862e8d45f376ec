//! Tests what a scenario can leave out.

use firedrill_engine::scenario::load_text;

#[test]
fn a_name_and_a_system_are_a_scenario() {
    let text = r#"{"name": "mine", "system": {"sentinel": {}}, "faults": [{"crash": {"target": "primary", "at": "20s"}}]}"#;
    let loaded = load_text(text, "mine.json").expect("a scenario");
    assert_eq!(loaded.scenario.workload.load().clients, 4);
    assert_eq!(loaded.scenario.seeds.list(0).expect("seeds").len(), 20);
}
