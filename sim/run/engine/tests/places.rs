//! Tests targets that name racks and zones.

use firedrill_contract::stream;
use firedrill_engine::scenario::load_text;
use firedrill_engine::scenario::view_of;

/// Resolves the target of a fault, in a scenario with these places.
fn affected(places: &str, target: &str) -> Result<String, String> {
    let text = format!(
        r#"{{"name": "a", "system": {{"sentinel": {{}}}}, {places}, "faults": [{{"cut": {{"target": "{target}", "at": "20s"}}}}]}}"#
    );
    let scenario = load_text(&text, "a.json").map_err(|error| error.to_string())?.scenario;
    let view = view_of(&scenario);
    let nodes = view.resolve(target, &mut stream(1, 0, 0, 0));
    Ok(nodes.iter().map(|node| view.name(*node)).collect::<Vec<_>>().join(" "))
}

#[test]
fn a_rack_is_named_by_itself_or_by_a_node_in_it() {
    let racks = r#""machines": [["data-2", "sentinel-2"]], "racks": {"1": ["data-1", "sentinel-1"], "2": ["data-2"]}"#;
    for (target, nodes) in [
        ("rack:1", "data-1 sentinel-1"),
        ("rack:sentinel-1", "data-1 sentinel-1"),
        ("rack:data-2", "data-2 sentinel-2"),
        ("rack:data-3", "data-3"),
        ("zone:data-3", "data-3 sentinel-3"),
    ] {
        assert_eq!(affected(racks, target).as_deref(), Ok(nodes), "{target}");
    }
}

#[test]
fn racks_that_cannot_be_are_refused() {
    let one = r#""racks": {"r1": ["data-1"], "r2": ["data-2"]}"#;
    for (places, target, said) in [
        (one, "rack:r3", "did you mean `rack:r"),
        (one, "rack:zone:zone-1", "matches no target"),
        (r#""zones": {}"#, "rack:primary", "say in `racks`"),
        (r#""racks": {"a": ["data-1"], "b": ["data-1"]}"#, "data-1", "is in rack `a` already"),
        (
            r#""zones": {"x": ["data-1"]}, "racks": {"a": ["data-1", "data-2"]}"#,
            "data-1",
            "`data-2` is in another zone than `data-1`",
        ),
    ] {
        let told = affected(places, target).expect_err(places);
        assert!(told.contains(said), "{told}");
    }
}
