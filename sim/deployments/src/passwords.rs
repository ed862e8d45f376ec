//! Finds the passwords in a scenario, so that users can be warned before they share a capsule. A capsule must keep its
//! passwords, because a replay needs them. A warning that is often wrong gets ignored, so a name such as `key` is not enough.

use super::programs::path_step;
use serde_json::Value;

/// The fields of a scenario that hold prose, in which the word "password" is followed by no password.
const PROSE: [&str; 8] = ["name", "story", "note", "source", "tags", "affects", "expect", "not_simulated"];

/// Values that are no secret. `new` writes `right` and `wrong` in the place of a deployment's passwords.
const HARMLESS: [&str; 11] = ["", "right", "wrong", "***", "true", "false", "yes", "no", "on", "off", "none"];

/// Returns the paths of the fields of a scenario that hold a password, which is told by a field's name or by its text.
#[doc(hidden)]
pub fn fields_with_passwords(scenario: &Value) -> Vec<String> {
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
            for (key, field) in fields {
                collect(field, &(path.to_owned() + &path_step(key)), is_named || names_password(key), found);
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

/// Whether a setting, a variable or an option of this name holds a password.
fn names_password(name: &str) -> bool {
    const ENDINGS: [&str; 12] = [
        "password",
        "passwords",
        "passwd",
        "passphrase",
        "secret",
        "token",
        "credentials",
        "requirepass",
        "masterauth",
        "primaryauth",
        "apikey",
        "pgpass",
    ];
    let name = name.to_ascii_lowercase();
    let mut words = name.rsplit(|letter: char| !letter.is_ascii_alphabetic()).filter(|word| !word.is_empty());
    match (words.next().unwrap_or_default(), words.next()) {
        // etcd's cluster token only tells clusters apart, and `PWD` is the working directory.
        ("token", Some("cluster")) | ("pwd", None) => false,
        ("pass" | "pwd" | "pw", _) | ("auth", Some("rediscli" | "valkeycli")) => true,
        ("key", Some("secret" | "api" | "access" | "private")) => true,
        (last, _) => ENDINGS.iter().any(|ending| last.ends_with(ending)),
    }
}

/// Whether a value can be a password. A shell variable or a piece of code only says where the password comes from.
fn is_secret(value: &str) -> bool {
    let is_quoted = value.starts_with(['"', '\'']);
    let bare = value.trim_matches(['"', '\'', '\\', ',', ';']);
    let is_reference = bare.starts_with('$')
        || (!is_quoted && ["os.environ", "process.env", "os.getenv"].iter().any(|it| bare.starts_with(it)));
    // `new` numbers the passwords in its copies of the configuration files.
    let is_placeholder = bare.strip_prefix("password-").is_some_and(|number| number.parse::<u32>().is_ok());
    !is_reference && !is_placeholder && !HARMLESS.iter().any(|word| bare.eq_ignore_ascii_case(word))
}

/// Whether a command, a connection string or the text of a file holds a password.
pub(crate) fn holds_password(text: &str) -> bool {
    text.contains("PRIVATE KEY-----")
        || text.lines().any(|line| in_address(line) || in_assignment(line) || in_arguments(line))
}

/// `scheme://user:password@host`, or `user:password@tcp(host)` as Go's MySQL driver has it.
fn in_address(line: &str) -> bool {
    let logins =
        line.split("://").skip(1).chain(line.split_whitespace().filter(|word| word.contains("@tcp(")));
    logins
        .filter_map(|rest| rest.split(['/', ',', '"', '\'']).next()?.rsplit_once('@')?.0.split_once(':'))
        .any(|(_, it)| is_secret(it))
}

/// `name=value` or `name: value`, as in connection strings, YAML and JSON.
fn in_assignment(line: &str) -> bool {
    line.match_indices(['=', ':']).any(|(at, _)| {
        let before = line[..at].trim_end_matches([' ', '"', '\'', '\\']);
        let name = before.rsplit(|letter: char| !letter.is_alphanumeric() && !"_-.".contains(letter)).next();
        let value = line[at + 1..].trim_start().split([' ', '&', ';', ')']).next().unwrap_or_default();
        // ODBC abbreviates the name.
        let is_named = name.is_some_and(|name| {
            names_password(name) || (name.eq_ignore_ascii_case("pwd") && line.contains(';'))
        });
        is_named && !value.starts_with('=') && is_secret(value)
    })
}

/// A password that is a word of its own, as in options, in the configuration and commands of Redis, and in SQL.
fn in_arguments(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    let has = |wanted: &str| words.iter().any(|word| word.to_ascii_lowercase().ends_with(wanted));
    let has_rules = has("setuser") || has("--user") || words.first() == Some(&"user");
    let follows_name = |(at, pair): (usize, &[&str])| {
        let name = pair[0].trim_matches(['"', '\'']).to_ascii_lowercase();
        let is_option = name.starts_with("--") || at == 0 || pair[1].starts_with(['"', '\'']);
        let is_named = match name.as_str() {
            "-a" => has("-cli"),
            "auth" => at == 0 || has("hello"),
            "-u" | "--user" => {
                pair[1].split_once(':').is_some_and(|(_, it)| it.contains(char::is_alphabetic))
            }
            "bearer" | "basic" => has("authorization:"),
            "by" => has("identified"),
            _ => {
                firedrill_terms::REDIS_PASSWORD_OPTIONS.contains(&name.as_str())
                    || (is_option && !name.contains('=') && names_password(&name))
            }
        };
        is_named && !pair[1].starts_with(['-', '=']) && is_secret(pair[1])
    };
    let is_rule = |word: &&str| word.trim_start_matches(['"', '\'']).strip_prefix('>').is_some_and(is_secret);
    let is_of_mysql = |word: &&str| word.strip_prefix("-p").is_some_and(is_secret);
    let runs_mysql =
        words.first().is_some_and(|program| ["mysql", "mariadb"].iter().any(|it| program.starts_with(it)));
    words.windows(2).enumerate().any(follows_name)
        || (runs_mysql && words.iter().any(is_of_mysql))
        || (has_rules && words.iter().any(is_rule))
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
        let found = fields_with_passwords(&scenario).join(" ").replace("system.", "");
        let expected = r#"command environment.API_KEY environment.PGPASSWORD files[".pgpass"] settings.adminPassword settings.pw"#;
        assert_eq!(found, expected);
    }

    #[test]
    fn a_password_is_found_in_connection_strings_commands_and_files() {
        for text in [
            "postgres://app:s3@db-1:5432/app",
            "redis://:s3@db-1",
            "app:s3@tcp(db-1)/app",
            "user=app password=s3 dbname=app",
            "jdbc:postgresql://db-1/app?user=a&password=s3",
            "Server=db;Uid=a;Pwd=s3;",
            r#"{"password": "s3"}"#,
            "superuser:\n  password: s3\n",
            "port 1\nrequirepass s3",
            "config set masterauth s3",
            "user app on >s3 +@all",
            "redis-cli -a s3 ping",
            "PGPASSWORD=s3 psql",
            "mysql -u app -ps3",
            "etcdctl --user root:s3 get a",
            "psql -c \"alter user a password 's3'\"",
        ] {
            assert!(holds_password(text), "{text}");
        }
        for text in [
            "postgres://app@db-1:5432/app",
            "http://db-1:2379,http://a@db-2",
            "user=postgres password=$PASSWORD",
            "connect(password=os.environ['PASSWORD'])",
            "password_encryption = scram-sha-256",
            "etcd --initial-cluster-token drill",
            "psql --no-password -c x && ls -a /data >/dev/null",
            "# the password comes from a file",
            "requirepass right",
            "requirepass password-1",
            "key = op['key']",
        ] {
            assert!(!holds_password(text), "{text}");
        }
    }
}
