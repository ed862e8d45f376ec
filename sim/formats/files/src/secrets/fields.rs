//! Finds the passwords in a scenario, which results must replace with references.

use super::{is_password, is_secret_name, places};
use serde_json::Value;

/// The fields of a scenario that hold prose, in which the word "password" is followed by no password.
const PROSE: [&str; 8] = ["name", "story", "note", "source", "tags", "affects", "expect", "not_simulated"];

/// Returns the paths of the fields of a scenario that hold a password, which is told by a field's name or by its text.
pub fn with_passwords(scenario: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for (key, value) in scenario.as_object().into_iter().flatten() {
        if !PROSE.contains(&key.as_str()) {
            collect(value, key, false, &mut found);
        }
    }
    found
}

fn collect(value: &Value, path: &str, is_named: bool, found: &mut Vec<String>) {
    let holds = |text: &str| (is_named && is_secret(text)) || holds_password(text);
    match value {
        Value::Object(fields) => {
            // A digest has the name of its file, which may be that of a secret.
            for (key, field) in fields.iter().filter(|(key, _)| *key != "digests") {
                collect(field, &(path.to_owned() + &path_step(key)), is_named || is_secret_name(key), found);
            }
        }
        // The words of a command, or the lines of a file.
        Value::Array(items) if items.iter().all(Value::is_string) => {
            let items: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
            if items.iter().any(|item| holds(item)) || holds_password(&items.join(" ")) {
                found.push(path.to_owned());
            }
        }
        Value::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                collect(item, &format!("{path}[{at}]"), is_named, found);
            }
        }
        Value::String(text) if holds(text) => found.push(path.to_owned()),
        Value::Number(_) if is_named => found.push(path.to_owned()),
        _ => {}
    }
}

/// Whether a value is a password, and none of the words that `new` writes in the place of one.
fn is_secret(value: &str) -> bool {
    let is_numbered = value.strip_prefix("password-").is_some_and(|number| number.parse::<u32>().is_ok());
    is_password(value) && !is_numbered && !["right", "wrong"].contains(&value)
}

/// Whether a command, a connection string or the text of a file holds a password.
pub fn holds_password(text: &str) -> bool {
    text.contains("PRIVATE KEY-----") || places(text).into_iter().any(is_secret)
}

/// Returns the part of a path that leads to this key: `.command`, or `["client.py"]` if the key would split the path.
pub fn path_step(key: &str) -> String {
    match key.is_empty() || key.contains(['.', '[', ']', '"']) {
        true => format!("[{}]", serde_json::Value::from(key)),
        false => format!(".{key}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_password_is_found_by_the_name_of_its_field() {
        let scenario = json!({"story": "password: changed", "system": {
            "settings": {"adminPassword": "a", "pw": 1234, "password_file": "/a", "ttl": 30, "key": "k", "requirepass": "right"},
            "environment": {"PGPASSWORD": "a", "API_KEY": "a", "PASSWORD": "", "PWD": "/data"},
            "files": {".pgpass": ["*:*:*:a:b"]}, "command": ["db", "--password", "a"],
        }});
        let found = with_passwords(&scenario).join(" ").replace("system.", "");
        let expected = r#"command environment.API_KEY environment.PGPASSWORD files[".pgpass"] settings.adminPassword settings.pw"#;
        assert_eq!(found, expected);
    }

    #[test]
    fn the_warning_follows_the_common_rules_but_skips_placeholders_and_digests() {
        let scenario = json!({"system": {
            "a": {"RABBITMQ_ERLANG_COOKIE": "a", "JWT_SECRET": "a", "ALLOW_EMPTY_PASSWORD": "1", "DB_PASS": "$WORD"},
            "b": ["port 1", "requirepass s3"], "c": ["requirepass right", "masterauth password-1"],
            "digests": {"db_password.txt": "0a1b"},
        }});
        let found = with_passwords(&scenario).join(" ").replace("system.", "");
        assert_eq!(found, "a.JWT_SECRET a.RABBITMQ_ERLANG_COOKIE b");
    }
}
