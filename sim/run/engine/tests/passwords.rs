//! Tests which values of a scenario are passwords.

use firedrill_engine::passwords::Passwords;
use serde_json::Value;
use serde_json::json;

fn passwords(settings: &Value, process: &Value) -> Passwords {
    let programs = json!({"settings": settings, "machines": {"db": {"processes": {"db": process}}}});
    let text = json!({"name": "a", "system": {"programs": programs}}).to_string();
    Passwords::of(&firedrill_engine::scenario::reread(&text).expect("it has the form of a scenario"))
}

#[test]
fn a_password_is_found_by_its_name_or_by_its_place() {
    let values = [
        "postgres://app:Xy7word@db/shop",
        "redis://:Xy7word@a,redis://:other@b",
        "app:Xy7word@tcp(db:3306)/shop",
        "host=db password=Xy7word user=app",
        "host=db password = 'Xy7word'",
        "Server=db;Pwd=Xy7word;Database=shop",
        "jdbc:postgresql://db/shop?password=Xy7word&ssl=true",
        "--verbose --password Xy7word",
        "-Dstore.keyPassword=Xy7word",
        "--requirepass Xy7word",
        "redis-cli -h db -a Xy7word ping",
        "mysql -u app -pXy7word",
        "etcdctl --user root:Xy7word get a",
        "Authorization: Bearer Xy7word",
        "user app on >Xy7word +@all",
        "sentinel auth-pass shop Xy7word",
        "CREATE USER app PASSWORD 'Xy7word'",
        "CREATE USER app IDENTIFIED BY 'Xy7word'",
        r#"{"user": "app", "password": "Xy7word"}"#,
    ];
    let by_place = values.map(|value| ("options", value));
    let by_name = ["PGPASSWORD", "db_pass", "REDISCLI_AUTH", "apiKey", "pw_1"].map(|name| (name, "Xy7word"));
    for (name, value) in by_place.into_iter().chain(by_name) {
        let pair = json!({name: value});
        for found in [passwords(&pair, &json!({})), passwords(&json!({}), &json!({"environment": pair}))] {
            assert_eq!(
                found.hide("app at shop on db tried Xy7word."),
                "app at shop on db tried ***.",
                "{value}"
            );
            assert!(!found.shown(name, value).contains("Xy7word"), "{value}");
        }
    }
}

#[test]
fn a_setting_that_a_template_uses_as_a_password_is_one() {
    for process in [
        json!({"environment": {"PGPASSWORD": "{{ word }}"}}),
        json!({"environment": {"URL": "postgres://{{ user }}:{{ word | urlencode }}@db"}}),
        json!({"command": ["server", "--password", "{{ word }}"]}),
        json!({"files": {"a.yml": ["user: {{ user }}", "password: {{ word }}"]}}),
    ] {
        let found = passwords(&json!({"user": "alice", "word": "two words"}), &process);
        assert_eq!(found.hide("alice: two words, two%20words"), "alice: ***, ***", "{process}");
    }
}

#[test]
fn a_template_can_take_a_password_from_a_nested_setting() {
    let settings = json!({"login": {"app": "Xy7word", "name": "alice"}, "words": ["Zq8word", "plain"]});
    let process = json!({"environment": {"PGPASSWORD": "{{ login.app }}", "DB_PASS": "{{ words[0] }}"}});
    assert_eq!(passwords(&settings, &process).hide("alice Xy7word Zq8word plain"), "alice *** *** plain");
}

#[test]
fn a_password_in_the_command_of_a_fault_is_hidden() {
    let fault = json!({"command": {"target": "primary", "at": "9s", "words": "admin --password Xy7word"}});
    let text = json!({"name": "a", "system": {"sentinel": {}}, "faults": [fault]}).to_string();
    let found =
        Passwords::of(&firedrill_engine::scenario::reread(&text).expect("it has the form of a scenario"));
    assert_eq!(found.hide("ran Xy7word"), "ran ***");
}

#[test]
fn ordinary_settings_about_keys_and_tokens_stay_readable() {
    let settings =
        json!({"max_keys": 5000, "tokens_per_second": 1000, "auth_plugin": "native", "lock_key": "leader"});
    assert!(passwords(&settings, &json!({})).is_empty());
}

#[test]
fn a_password_is_hidden_when_it_is_nested_decoded_escaped_or_cut() {
    let settings = json!({"url": "amqp://a:p%40ss-w0rd@mq", "passwords": {"app": ["say \"hello\"", 90210]}});
    let found = passwords(&settings, &json!({}));
    assert_eq!(found.hide(r#"p@ss-w0rd "say \"hello\"" 90210 902100"#), r#"*** "***" *** 902100"#);
    let long = "x ".repeat(100);
    assert_eq!(found.hide(&format!("{long}p@ss-w\nnext")), format!("{long}***\nnext"));
}

#[test]
fn a_short_or_common_password_is_hidden_only_in_the_place_of_one() {
    let settings =
        json!({"dsn": "postgres://postgres:postgres@db", "password": "a", "password_file": "/run/login"});
    let found = passwords(&settings, &json!({"log": {"aborted": "password: rejected"}}));
    assert_eq!(found.hide("postgres://postgres:postgres@db"), "postgres://postgres:***@db");
    assert_eq!(
        found.hide("a password=a in /run/login was rejected"),
        "a password=*** in /run/login was rejected"
    );
}
