//! Tests that passwords are used but never printed.

use super::deployments::tried;
use firedrill_contract::Op;
use firedrill_engine::scenario::faults::{Command, Fault};
use firedrill_engine::scenario::view_of;
use firedrill_engine::scenario::{LoadError, load_text};
use firedrill_protocols::redis::auth::login::Login;
use firedrill_protocols::redis::wire::message::{self as redis, Message};
use firedrill_simulator::trace::Tracer;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng;
use serde_json::json;

#[test]
fn commands_are_shown_without_passwords_and_sent_with_them() {
    let view = view_of(
        &firedrill_engine::scenario::reread(r#"{"name": "a", "system": {"sentinel": {}}}"#)
            .expect("it is valid"),
    );
    for (words, shown) in [
        ("acl setuser replica resetpass >new <old +ping", "acl setuser replica resetpass >*** <*** +ping"),
        ("CONFIG SET RequirePass a\"b maxmemory 5", "CONFIG SET RequirePass *** maxmemory 5"),
        ("config set masterauth x primaryauth y", "config set masterauth *** primaryauth ***"),
        ("sentinel set mymaster auth-pass x", "sentinel set mymaster auth-pass ***"),
        ("config set maxmemory 5", "config set maxmemory 5"),
        (r#"config set "requirepass" "a \" b  c\\" save """#, r#"config set "requirepass" *** save """#),
        (r#"config set masterauth 'a \' b' requirepass "c d"#, "config set masterauth *** requirepass ***"),
        (r#"acl setuser app ">a b" >"c d" '> e' on"#, r#"acl setuser app ">*** >*** '>*** on"#),
    ] {
        let command: Command =
            serde_json::from_value(json!({"target": "data-1", "at": "1s", "words": words}))
                .expect("a command");
        let plan = Fault::Command(command).plan(&view, &mut ChaCha8Rng::seed_from_u64(1));
        assert_eq!(plan.label, format!("operator to data-1: {shown}"));
        assert_eq!(plan.commands[0].1, words);
    }
}

#[test]
fn traces_tell_commands_without_passwords() {
    let mut tracer = Tracer::new();
    tracer.keep(0..1);
    let words = r#"config set requirepass "a \" hidden""#.to_owned();
    let asked = Op::Command { node: "10.1.0.1:6379".parse().expect("an address"), words };
    tracer.event(0, 0, 0, 0, || format!("asked {asked:?}"));
    let line = &tracer.log().expect("it is kept").lines[0];
    assert!(line.contains("asked Command") && line.contains("requirepass ***"), "{line}");
    assert!(!line.contains("hidden"), "{line}");
}

#[test]
fn traces_tell_logins_without_passwords() {
    let mut tracer = Tracer::new();
    tracer.keep(0..2);
    let login = Login::new("somebody", "hidden").command().expect("there is a password");
    let change = "CONFIG,SET,requirepass,a hidden".split(',').map(|word| word.as_bytes().into());
    for message in [Message::from(login), Message::from(redis::Command::Other(change.collect()))] {
        tracer.event(0, 0, 0, 0, || format!("{message:?}"));
    }
    let lines = tracer.log().expect("it is kept").lines.join("\n");
    assert!(lines.contains("AUTH ***") && lines.contains("requirepass ***"), "{lines}");
    assert!(!lines.contains("hidden") && !lines.contains("104, 105"), "{lines}");
}

#[test]
fn errors_quote_no_password_that_is_a_number() {
    for password in ["4711", "47.50", "-4711", "true"] {
        let system = format!("{{\"sentinel\": {{\"data\": {{\"requirepass\": {password}}}}}}}");
        let text = format!("{{\"version\": 1, \"name\": \"a\", \"story\": \"s\", \"system\": {system}}}");
        let error = load_text(&text, "s.json").expect_err("a password is a text").to_string();
        assert!(error.contains("requirepass"), "{error}");
        assert!(!error.contains(password) && !error.contains("47.5"), "{error}");
    }
}

#[test]
fn refused_commands_show_no_part_of_a_password() {
    for words in [
        "config set requirepass my hunter2 phrase",
        "sentinel set mymaster auth-pass my hunter2 phrase",
        "config set tls-key-file-pass hunter2",
        "auth hunter2",
        "hello 3 auth user hunter2",
    ] {
        let fault = format!(r#"{{"command": {{"target": "primary", "at": "20s", "words": "{words}"}}}}"#);
        let text = format!(r#"{{"name": "a", "system": {{"sentinel": {{}}}}, "faults": [{fault}]}}"#);
        let error = load_text(&text, "s.json").expect_err(words).to_string();
        assert!(error.contains("faults[0].command") && !error.contains("hunter2"), "{error}");
    }
}

/// Hidden text is as long as before, so that the mark below the line stays where it was.
#[test]
fn lines_below_errors_are_shown_without_passwords() {
    for (line, shown) in [
        (r#"{"requirepass": "a \"b, c", "port": 1}"#, r#"{"requirepass": "********", "port": 1}"#),
        (r#"{"auth_pass": 123}"#, r#"{"auth_pass": ****"#),
        (r#""client": {"password": "äb"}, "#, r#""client": {"password": "**"}, "#),
        (r#""requirepass: "ab", "x": 1"#, r#""requirepass: "**", "x": 1"#),
        (r#""requirepass" "ab""#, r#""requirepass" "**""#),
        (r#""masterauth": "", "x": "y""#, r#""masterauth": "", "x": "y""#),
        (r#"["a on >old +ping", "b"]"#, r#"["a on >*** +ping", "b"]"#),
        (r#""config set requirepass new", "at": "1s""#, r#""config set requirepass ***", "at": "1s""#),
        (r#""config set masterauth \"a b\" save", "at""#, r#""config set masterauth ************", "at""#),
        (r#""config set requirepass", "at": "1s""#, r#""config set requirepass", "at": "1s""#),
        (r#""servers": ["mysql://app:ä@b@db-1:3306"]"#, r#""servers": ["mysql://app:***@db-1:3306"]"#),
        (r#""servers":["a:1","redis://:a/b@c:1"]"#, r#""servers":["a:1","redis://:***@c:1"]"#),
        (r#""servers": ["app:ab@{{ ip }}:1"]"#, r#""servers": ["app:**@{{ ip }}:1"]"#),
        (r#"["mysql://app@db:1", "redis:7@sha256:0"]"#, r#"["mysql://app@db:1", "redis:7@sha256:0"]"#),
        (r#"["rto.p50 <2s", "a password is asked for"]"#, r#"["rto.p50 <2s", "a password is asked for"]"#),
    ] {
        match load_text(line, "s.json") {
            Err(LoadError::Bad(diagnosis)) => assert_eq!(diagnosis.excerpt, shown),
            other => panic!("{line}: {other:?}"),
        }
    }
}

#[test]
fn new_shows_no_password_of_a_damaged_file() {
    let files: [&[u8]; 15] = [
        b"save 900 1\rrequirepass hush\r",
        b"save 900 1 requirepass hush\n",
        b"maxmemory 1gb user app on >hush\n",
        b"repl-timeout 60 masterauth=hush\n",
        b"repl-timeout 60 # the password is hush\n",
        b"port 6379\nrequirepass\nhush\n",
        b"port 6379\nrequirepass=hush\n",
        b"port 6379\nloadmodule gears.so password hush\n",
        b"port 6379\nuser app on >hush\xe4 +@all\n",
        b"requirepass\nhush\xe4\nport\n6379\n",
        b"sentinel monitor m a 6379 2\nsentinel hush\nhush\nsentinel auth-pass=hush m\n",
        b"sentinel monitor m a 6379 2\nsentinel down-after-milliseconds m 5000 sentinel auth-pass m hush\n",
        b"auth:\n  password: hush\xe4\n",
        b"services:\n  a: {image: redis, command: 'redis-server --user app on >hush ${RIGHTS}'}\n",
        b"services:\n  a: {image: redis, command: redis-server --requirepass=hush}\n",
    ];
    for file in files {
        let (folder, output) = tried("damaged", &[file]);
        let written = std::fs::read(folder.join("deployment.json")).unwrap_or_default();
        let all = String::from_utf8_lossy(&[output.stdout, output.stderr, written].concat()).into_owned();
        assert!(matches!(output.status.code(), Some(0 | 65)) && !all.contains("hush"), "{all}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn every_command_writes_reproducers_that_only_refer_to_a_password() {
    let folder = crate::user::Folder::new("capsule-passwords");
    let system = json!({"sentinel": {
        "auth-pass": "hunter2", "client": {"password": "hunter2"}, "data": {"requirepass": "hunter2", "masterauth": "hunter2"},
    }});
    folder.scenario("a", &json!({"system": system, "expect": ["rpo.writes_max == 0"]}));
    for line in [
        "run a.json --out results",
        "run a.json --out results --resume",
        "replay a.json --seed 1 --capsule one.capsule",
        "run a.json --known known",
        "replay a.json --seed 1 --capsule one.capsule",
        "shrink a.json --seed 1 --out small",
        "hunt a.json --runs 3 --out worst",
        "report results",
    ] {
        let output = folder.command(line).output().expect("the program is built");
        assert!(matches!(output.status.code(), Some(0 | 1 | 3 | 4)), "{line}: {output:?}");
    }
    let mut search = std::process::Command::new("grep");
    let found =
        search.args(["-rl", "hunter2", "."]).current_dir(&folder.0).output().expect("grep is installed");
    assert_eq!(String::from_utf8_lossy(&found.stdout), "./a.json\n");

    let capsule = firedrill_engine::campaign::Capsule::read(&folder.0.join("one.capsule"))
        .expect("a.json is beside it");
    assert_eq!(capsule.scenario.to_value()["system"]["sentinel"]["client"]["password"], "hunter2");
    std::fs::create_dir(folder.0.join("moved")).expect("there is room");
    std::fs::rename(folder.0.join("a.json"), folder.0.join("moved/a.json")).expect("it exists");
    let known = folder.command("run moved/a.json --known known").output().expect("the program is built");
    assert!(matches!(known.status.code(), Some(0 | 1 | 3 | 4)), "{known:?}");
    assert!(folder.run("replay one.capsule", 65).contains("takes a password from a.json"));
    let report = folder.command("report results").output().expect("the program is built");
    assert!(String::from_utf8_lossy(&report.stdout).contains("rpo.writes_max"), "{report:?}");
}

#[test]
fn a_reproducer_refers_to_the_password_in_the_earlier_one_from_which_it_is_derived() {
    let folder = crate::user::Folder::new("capsule-derived");
    let system = json!({"sentinel": {
        "auth-pass": "hunter2", "client": {"password": "hunter2"}, "data": {"requirepass": "hunter2", "masterauth": "hunter2"},
    }});
    folder.scenario("a", &json!({"system": system, "expect": ["rto.max <= 1ms"]}));
    folder.run("replay a.json --seed 1 --capsule new.capsule", 3);
    // Earlier releases stored the password itself.
    let capsule =
        firedrill_engine::campaign::Capsule::read(&folder.0.join("new.capsule")).expect("a.json is there");
    folder.write("old.capsule", &serde_json::to_string(&capsule).expect("it is JSON"));
    assert!(folder.read("old.capsule").contains("hunter2"));
    std::fs::remove_file(folder.0.join("a.json")).expect("it exists");

    folder.run("replay old.capsule --capsule derived.capsule", 3);
    assert!(!folder.read("derived.capsule").contains("hunter2"));
    assert!(!folder.run("replay derived.capsule", 3).contains("differs from the original"));
}

#[test]
fn no_password_is_found_in_a_built_in_file_unless_it_speaks_of_one() {
    let mut warned = Vec::new();
    for path in firedrill_gallery::scenarios(firedrill_gallery::BUILT_IN.as_ref()) {
        let scenario = firedrill_engine::scenario::load(&path).expect("it is built in").scenario.to_value();
        let fields = firedrill_files::secrets::fields::with_passwords(&scenario);
        if !fields.is_empty() {
            let text = json!([scenario["system"], scenario["faults"]]).to_string().to_lowercase();
            warned.push((text.contains("pass"), path, fields));
        }
    }
    assert!(!warned.is_empty());
    warned.retain(|(is_right, ..)| !is_right);
    assert_eq!(warned, []);
}
