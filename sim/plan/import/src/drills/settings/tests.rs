use super::*;
use firedrill_engine::scenario::risks::Risk;
use std::collections::BTreeSet;

fn read(bytes: impl AsRef<[u8]>) -> Result<ProjectSettings, String> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(FILE_NAME);
    std::fs::write(&path, bytes).unwrap();
    ProjectSettings::read(&path)
        .map_err(|why| why.to_string().replace(&format!("{}/", folder.path().display()), ""))
}

fn error(text: &str) -> String {
    read(text).err().unwrap_or_else(|| panic!("this is accepted: {text}"))
}

#[test]
fn a_misspelt_key_at_any_depth_gets_its_line_and_the_nearest_name() {
    for (text, line, name) in [
        ("\nrot: 30s", 2, "rto"),
        ("drills:\n  detection: 5s\n  failover_take: 35s", 3, "failover_takes"),
        ("drills:\n  restore:\n    evry: 1h", 3, "every"),
        ("drills:\n  without:\n    frozn: never", 3, "frozen"),
        ("drills:\n  drills:\n    frozen:\n      duraton: 5m", 4, "duration"),
        ("accept:\n  frozen:\n    reasn: slow", 3, "reason"),
        ("accept:\n  volume-lots: {reason: rare}", 2, "volume-lost"),
        ("client:\n  wait_replica: 1", 2, "wait_replicas"),
        ("client:\n  protocol: http\n  requests:\n    apend: {path: /}", 4, "append"),
        ("client:\n  requests:\n    read:\n      ok:\n        - 200\n        - staus: 204", 6, "status"),
        ("services:\n  db:\n    status:\n      comand: ok", 4, "command"),
        ("objectives:\n  netwrk: {rto: 60s}", 2, "network"),
        ("stores:\n  redis:\n    cahce: true", 3, "cache"),
        ("incidents:\n  night:\n    fauls: []", 3, "faults"),
        ("normal_network:\n  pause: 2s", 2, "pauses"),
        ("services:\n  db:\n    log:\n      primry: leads", 4, "primary"),
    ] {
        let error = error(text);
        let is_exact = error.starts_with(&format!("firedrill.yaml:{line}: "));
        assert!(is_exact && error.contains(&format!("did you mean `{name}`?")), "{error}");
    }
}

#[test]
fn a_wrong_value_or_a_repeated_key_gets_its_line_and_shows_no_password() {
    for text in [
        "\nrto: 30",
        "\nrto: 2h",
        "\nrto:",
        "\nrpo: # later",
        "\nrpo: 2s\nrpo: 3s",
        "\nstart_time: fast",
        "\nnodes: many",
        "\nfiles: {a: b}",
        "\naccept: [frozen]",
        "drills:\n  recovery: 0s",
        "accept:\n  frozen: {until: 2030-01-01}",
        "accept:\n  frozen: {reason: rare}",
        "accept:\n  frozen: {reason: rare, rto: 1m, rpo: }",
        "services:\n  db: {password: 918273645}",
        "objectives:\n  network: {rto: 60}",
        "objectives:\n  network: {rto: 0s}",
        "objectives:\n  network: {rpo: }",
        "stores:\n  redis: {cache: true, rpo: 1s}",
        "incidents:\n  night: [{pause: {target: primary, at: 5s}}]",
        "incidents:\n  night: {story: It broke.}",
        "incidents:\n  frozen: {faults: [{pause: {target: primary, at: 5s}}]}",
        "incidents:\n  ../night: {faults: [{pause: {target: primary, at: 5s}}]}",
        "incidents:\n  night: {faults: [{pause: {target: primary, at: soon}}]}",
        "\nnormal_network: {pauses: 0s}",
    ] {
        let error = error(text);
        assert!(error.starts_with("firedrill.yaml:2: ") && !error.contains("918273645"), "{error}");
    }
}

#[test]
fn encodings_and_empty_keys_change_nothing() {
    let text = "\u{feff}rto: 30s\r\n\r\nrpo: 0\r\naccept:\r\n";
    let wide = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [text.as_bytes(), &wide] {
        let settings = read(bytes).unwrap();
        assert_eq!([settings.rto, settings.rpo], [Some(Duration::from_secs(30)), Some(Duration::ZERO)]);
    }
    assert!(read("# Nothing yet\n").is_ok());
}

/// Returns the names that serde lists when it meets an unknown field or variant.
fn expected_names(error: &str) -> BTreeSet<String> {
    let list = error.split_once("expected").unwrap_or_else(|| panic!("{error}")).1;
    list.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

fn keys_of(schema: &Value) -> BTreeSet<String> {
    schema["properties"].as_object().unwrap().keys().cloned().collect()
}

#[test]
fn the_schema_has_the_keys_that_are_read() {
    let schema = schema::form();
    let keys = &schema["properties"];
    let of_hints = |fields: Value| {
        let mut file = SettingsDocument::default();
        file.fields = fields.as_object().unwrap().clone();
        expected_names(&check_hints(&file).unwrap_err().to_string())
    };
    assert!(of_hints(json!({ "?": 1 })).is_subset(&keys_of(&schema)));
    let of_service = of_hints(json!({ "services": { "db": { "?": 1 } } }));
    assert_eq!(of_service, keys_of(&keys["services"]["additionalProperties"]));
    let of_drills = Profile::of_fields(json!({ "?": 1 })).unwrap_err().to_string();
    assert_eq!(expected_names(&of_drills), keys_of(&keys["drills"]));

    let risk = &keys["accept"]["additionalProperties"];
    let of_risk = |value| expected_names(&serde_json::from_value::<Risk>(value).unwrap_err().to_string());
    assert!(of_risk(json!({ "?": 1 })).is_subset(&keys_of(risk)));
    let kinds = serde_json::from_value(risk["properties"]["kinds"]["items"]["enum"].clone()).unwrap();
    let mut read = of_risk(json!({ "kinds": ["?"] }));
    read.insert("other".to_owned());
    assert_eq!(read, kinds);
}

#[test]
fn every_key_of_the_schema_is_read() {
    let example = r#"{
        "files": ["compose.yaml"], "hosts": { "db1": { "files": "db1" } },
        "rto": "30s", "rpo": 0, "accept": { "frozen": { "reason": "rare", "rto": "1m" } },
        "client": "redis", "check": "http://web/", "test": ["web true"], "invariant": [], "standby": false,
        "set_up": ["db true"], "date": "2027-03-01", "host_address": "192.168.1.9", "start_time": "1s",
        "failed_look_up": "5ms", "data_size": "1GiB", "write_rate": "5MB/s", "rates": { "disk": "100MB/s" },
        "drills": { "detection": "10s" }, "accept_refusals": [], "cpu_features": [], "services": { "db": { "role": "data" } },
        "control_plane": [], "nodes": 4, "zones": 2, "node_labels": { "disk": ["ssd"] }, "proxy_delay": "1s",
        "dns_cache": "30s", "attach_time": "1m", "outside_clients": true, "dns_pods": 3,
        "objectives": { "network": { "rto": "1m" } }, "stores": { "redis": { "cache": true } }, "normal_network": { "pauses": "2s" },
        "incidents": { "monday": { "faults": [{ "pause": { "target": "primary", "at": "10s", "for": "40s" } }] } }
    }"#;
    let example: Value = serde_json::from_str(example).unwrap();
    assert_eq!(keys_of(&json!({ "properties": example })), keys_of(&schema::form()));
    assert!(read(example.to_string()).is_err(), "`files` and `hosts` exclude each other");
    for key in ["files", "hosts"] {
        let mut example = example.clone();
        example.as_object_mut().unwrap().remove(key);
        assert_eq!(read(example.to_string()).err(), None);
    }
}

#[test]
fn kept_settings_outlast_an_edit_of_their_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(FILE_NAME);
    let rto_after = |text: &str, path: &Path| {
        std::fs::write(path, text).unwrap();
        ProjectSettings::read(path).unwrap().rto.unwrap().as_secs()
    };
    assert_eq!([rto_after("rto: 10s", &path), rto_after("rto: 20s", &path)], [10, 20]);
    SettingsDocument::read(&path).unwrap().keep();
    assert_eq!(rto_after("rto: 30s", &folder.path().join(".").join(FILE_NAME)), 20);
}
