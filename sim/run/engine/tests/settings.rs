//! Tests the names of settings.

use firedrill_engine::scenario::form::{form, rename_old, settings_of};
use serde_json::json;

#[test]
fn a_setting_has_the_servers_name_and_older_ones() {
    let settings = settings_of("sentinel");
    let named = |path: &str| settings.iter().find(|setting| setting.path == path);
    let down_after = named("system.sentinel.down-after-milliseconds").expect("listed");
    assert_eq!(down_after.old_names, ["down_after"]);
    assert!(named("system.sentinel.data.min-replicas-to-write").is_some());
    assert!(settings.iter().all(|setting| setting.path.starts_with("system.sentinel.")));
    assert_eq!(settings_of("unknown"), []);
}

#[test]
fn old_names_are_replaced_wherever_they_stand() {
    let mut patch =
        json!({ "system": { "sentinel": { "down_after": "5s", "data": { "backlog": "1MiB" } } } });
    rename_old(&mut patch, form());
    let data = json!({ "repl-backlog-size": "1MiB" });
    let new = json!({ "system": { "sentinel": { "down-after-milliseconds": "5s", "data": data } } });
    assert_eq!(patch, new);
}
