//! Tests in which file and line a mistake is shown.

use firedrill_engine::scenario::load;

const SYSTEM: &str = r#"{"programs": {
  "version_command": "db --version",
  "client": {"command": "sh client.sh", "files": {"client.sh": {"from": "client.sh"}}},
  "machines": {"db": {"processes": {"db": {
"port": 1,
"command": ["db",
  "--port"],
"environment": {"A": "a",
  "B": "b"},
"files": {"db.conf": ["one",
  "two"],
  "other.conf": "three"},
"set_up": ["true",
  "init"],
"log": {"primary": "leads",
  "replica": "follows"},
"ready": {"send": "",
  "matches": "up"},
"status": {"command": "role",
  "events": {"primary": "first"}}
  }}}}
}}"#;

/// The first line of the error for these files, without their folder.
fn error(files: &[(&str, &str)]) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (name, text) in [("client.sh", "true\n")].iter().chain(files) {
        std::fs::write(folder.path().join(name), text).expect("a file for the test");
    }
    let error = load(&folder.path().join("a.json")).expect_err("it has a mistake").to_string();
    error.lines().next().unwrap_or_default().replace(&format!("{}/", folder.path().display()), "")
}

fn scenario(system: &str) -> String {
    format!("{{\"name\": \"a\",\n\"system\": {system}}}")
}

#[test]
fn a_mistake_is_shown_at_its_line_in_the_scenario_or_in_the_deployment() {
    for (right, wrong) in [
        ("db --version", "{{ nothing }}"),
        ("--port", "{{ prot }}"),
        ("\"b\"", "\"{% if %}\""),
        ("two", "{{ prot }}"),
        ("three", "{{ prot }}"),
        ("other.conf", "../other.conf"),
        ("init", "{{ prot }}"),
        ("follows", "("),
        ("\"up\"", "\"[\""),
        ("\"role\"", "\"{{ prot }}\""),
        ("first", "*"),
        ("\"set_up\"", "\"setup\""),
    ] {
        let line = SYSTEM.lines().position(|line| line.contains(right)).expect("it is there") + 1;
        let system = SYSTEM.replace(right, wrong);
        let own = error(&[("a.json", &scenario(&system))]);
        assert!(own.starts_with(&format!("a.json:{}:", line + 1)), "{wrong}: {own}");
        for name in ["\"d.json\"", r#"{"from": "d.json", "programs": {"warmup": "2s"}}"#] {
            let shared = error(&[("a.json", &scenario(name)), ("d.json", &system)]);
            assert!(shared.starts_with(&format!("d.json:{line}:")), "{wrong}: {shared}");
        }
    }
}

#[test]
fn a_mistake_in_an_override_or_in_an_included_file_is_shown_there() {
    let overriding = scenario("{\"from\": \"d.json\",\n\"programs\": {\"version_command\": \"{{ x }}\"}}");
    let shown = error(&[("a.json", &overriding), ("d.json", SYSTEM)]);
    assert!(shown.starts_with("a.json:3:33: the template uses the unknown variable `x`"), "{shown}");
    let client = ("client.sh", "true\ntrue\necho {{ x }}\n");
    let shown = error(&[("a.json", &scenario("\"d.json\"")), ("d.json", SYSTEM), client]);
    assert!(shown.starts_with("client.sh:3:6:"), "{shown}");
}
