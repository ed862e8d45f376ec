//! Tests that replies are read in any pieces, and that a write counts as failed only if it certainly had no effect.

use super::script::{End, ServerAction, accept, answer, end, mysql, play, postgresql, response};
use super::{operation, read_list, settings, write};
use crate::{Action, Cause, Protocol, Reply, Request, Role, SessionSettings};

/// Each protocol with the steps up to its first operation.
fn opened(name: &str) -> (SessionSettings, Vec<ServerAction>) {
    let (protocol, steps) = match name {
        "redis" => (Protocol::Redis, vec![accept("a:1")]),
        "postgresql" => (Protocol::Postgresql, vec![accept("a:1"), answer("", postgresql::welcome())]),
        "mysql" => (Protocol::Mysql, mysql::session("a:1", "OFF")),
        _ => (Protocol::Etcd, vec![accept("a:1")]),
    };
    (settings(protocol, &["a:1"]), steps)
}

fn after(name: &str, request: Request, steps: &[ServerAction]) -> End {
    let (settings, opening) = opened(name);
    end(&settings, request, &[&opening, steps].concat())
}

#[test]
fn a_list_is_read_from_replies_that_are_split_at_every_byte() {
    let pairs = r#"{"header":{},"kvs":[{"value":"Mg==","create_revision":"10"},{"value":"MQ==","create_revision":"9"}]}"#;
    for (name, reply) in [
        ("redis", b"*2\r\n$1\r\n1\r\n$1\r\n2\r\n".to_vec()),
        (
            "postgresql",
            postgresql::ready(
                &["1", "2"]
                    .map(|it| postgresql::message(b'D', &[b"\0\x01\0\0\0\x01", it.as_bytes()].concat())),
            ),
        ),
        ("mysql", mysql::rows(&[&["1"], &["2"]])),
        ("etcd", response(200, pairs).into_bytes()),
    ] {
        let list = Reply::List(vec!["1".to_owned(), "2".to_owned()]);
        assert_eq!(after(name, read_list(), &[answer("", reply)]), End::Ok(list), "{name}");
    }
}

#[test]
fn only_errors_that_rule_out_an_effect_fail_a_write() {
    let of_postgresql = |code| postgresql::ready(&[postgresql::error(code)]);
    let of_etcd =
        |status, message| response(status, &format!(r#"{{"message":"etcdserver: {message}"}}"#)).into_bytes();
    for (name, certain, uncertain) in [
        ("redis", b"-READONLY replica\r\n".to_vec(), b"-ERR Connection timed out\r\n".to_vec()),
        ("redis", b"-ERR READONLY replica\r\n".to_vec(), b"-ERR timeout\r\n".to_vec()),
        ("postgresql", of_postgresql("25006"), of_postgresql("08P01")),
        ("mysql", mysql::error(1, 1290), mysql::error(1, 3101)),
        ("mysql", mysql::error(1, 1792), mysql::error(1, 1047)),
        ("etcd", of_etcd(403, "permission denied"), of_etcd(503, "request timed out")),
    ] {
        assert!(matches!(after(name, write(), &[answer("", certain)]), End::Failed(_)), "{name}");
        assert!(matches!(after(name, write(), &[answer("", uncertain)]), End::Unknown(_)), "{name}");
    }
}

#[test]
fn a_write_without_an_answer_is_unknown_and_one_without_a_connection_has_failed() {
    for name in ["redis", "postgresql", "mysql", "etcd"] {
        assert!(matches!(after(name, write(), &[answer("", "")]), End::Unknown(_)), "{name}");
        assert!(
            matches!(after(name, write(), &[ServerAction::Last("", Vec::new())]), End::Unknown(_)),
            "{name}"
        );
        assert!(
            matches!(end(&opened(name).0, write(), &[ServerAction::Refuse("a:1")]), End::Failed(_)),
            "{name}"
        );
    }
    // PostgreSQL has committed when it is stopped while it waits for a synchronous replica.
    let End::Unknown(failure) =
        after("postgresql", write(), &[ServerAction::Last("insert", postgresql::error("57P01"))])
    else {
        panic!("the outcome is not unknown");
    };
    assert_eq!(failure.reason, "a:1: refused (57P01)");
}

#[test]
fn a_deadlock_of_galera_fails_a_write_only_inside_the_primary_component() {
    let deadlock = |status: Vec<u8>| {
        after("mysql", write(), &[answer("insert", mysql::error(1, 1213)), answer("wsrep", status)])
    };
    let status = |component| {
        mysql::rows(&[
            &["wsrep_provider_name", "Galera"],
            &["wsrep_ready", "ON"],
            &["wsrep_cluster_status", component],
        ])
    };
    assert!(matches!(deadlock(status("Primary")), End::Failed(_)));
    assert!(matches!(deadlock(status("non-Primary")), End::Unknown(_)));
    assert!(matches!(deadlock(Vec::new()), End::Unknown(_)));
}

#[test]
fn a_write_that_too_few_replicas_confirm_is_unknown() {
    let (mut settings, opening) = opened("redis");
    settings.login.wait_replicas = 2;
    let with = |reply: &str| {
        end(
            &settings,
            write(),
            &[opening.clone(), vec![answer("SET", "+OK\r\n"), answer("WAIT", reply)]].concat(),
        )
    };
    assert!(matches!(with(":2\r\n"), End::Ok(_)));
    for reply in [":1\r\n", "-READONLY replica\r\n", ""] {
        assert!(matches!(with(reply), End::Unknown(_)), "{reply}");
    }
    let read = [opening, vec![answer("LRANGE", "*0\r\n")]].concat();
    assert!(matches!(end(&settings, read_list(), &read), End::Ok(_)));
}

#[test]
fn a_client_that_keeps_its_session_waits_without_a_limit() {
    let (settings, opening) = opened("postgresql");
    let script = [opening, vec![answer("insert", "")]].concat();
    assert_eq!(end(&SessionSettings { keeps_sessions: true, ..settings }, write(), &script), End::Waiting);
}

#[test]
fn a_write_creates_what_is_missing_and_a_read_does_not() {
    let steps = [
        answer("insert", mysql::error(1, 1146)),
        answer("create table", mysql::error(1, 1049)),
        answer("create database if not exists `firedrill`", mysql::ok(1, 1)),
        answer("create table", mysql::ok(1, 0)),
        answer("insert", mysql::ok(1, 1)),
    ];
    assert_eq!(after("mysql", write(), &steps), End::Ok(Reply::Done));
    assert_eq!(
        after("mysql", read_list(), &[answer("select", mysql::error(1, 1146))]),
        End::Ok(Reply::List(Vec::new()))
    );
    // The statement that is left open is not the write.
    assert!(matches!(after("mysql", write(), &[steps[0].clone(), answer("create", "")]), End::Failed(_)));
}

#[test]
fn a_compare_and_set_tells_a_mismatch() {
    let cas = |expected: Option<&str>| {
        Request::Perform(operation(Action::Cas {
            expected: expected.map(str::to_owned),
            value: "2".to_owned(),
        }))
    };
    let updated =
        |count: u8| postgresql::ready(&[postgresql::message(b'C', format!("UPDATE {count}\0").as_bytes())]);
    for (name, swapped, mismatch) in [
        ("redis", b":1\r\n".to_vec(), b":0\r\n".to_vec()),
        ("postgresql", updated(1), updated(0)),
        ("mysql", mysql::ok(1, 1), mysql::ok(1, 0)),
        (
            "etcd",
            response(200, r#"{"header":{},"succeeded":true}"#).into(),
            response(200, r#"{"header":{}}"#).into(),
        ),
    ] {
        assert_eq!(after(name, cas(Some("1")), &[answer("", swapped)]), End::Ok(Reply::Done), "{name}");
        assert_eq!(after(name, cas(Some("1")), &[answer("", mismatch)]), End::Ok(Reply::Mismatch), "{name}");
    }
    assert_eq!(
        after("mysql", cas(None), &[answer("insert", mysql::error(1, 1062))]),
        End::Ok(Reply::Mismatch)
    );
}

#[test]
fn the_reply_of_another_protocol_is_a_denial() {
    for (protocol, script) in [
        (Protocol::Postgresql, vec![accept("a:1"), answer("", "-ERR unknown command\r\n")]),
        (Protocol::Mysql, vec![ServerAction::Accept("a:1", b"SSH-2.0-OpenSSH\r\n".to_vec())]),
        (Protocol::Redis, vec![accept("a:1"), answer("", response(400, ""))]),
        (Protocol::Etcd, vec![accept("a:1"), answer("", "-ERR unknown command\r\n")]),
    ] {
        let End::Failed(failure) = end(&settings(protocol, &["a:1"]), read_list(), &script) else { panic!() };
        assert!(
            failure.cause == Cause::Unsupported && failure.reason.contains("not in the protocol"),
            "{failure:?}"
        );
    }
}

#[test]
fn mysql_has_roles_with_group_replication_and_with_galera() {
    let role = |variables: &[&[&str]], details: &[&[&str]]| {
        let steps = vec![answer("variables", mysql::rows(variables)), answer("", mysql::rows(details))];
        let request = Request::Role("a:1".parse().unwrap());
        match play(&settings(Protocol::Mysql, &[]), &[request], &[mysql::login("a:1"), steps].concat())
            .remove(0)
        {
            End::Ok(Reply::Role(role, _)) => role,
            other => panic!("{other:?}"),
        }
    };
    let group = |read_only, states: [&str; 3]| {
        let variables: [&[&str]; 2] = [&["read_only", read_only], &["group_replication_group_name", "g"]];
        role(&variables, &[&[states[0], "1"], &[states[1], "0"], &[states[2], "0"]])
    };
    assert_eq!(group("OFF", ["ONLINE", "ONLINE", "UNREACHABLE"]), Role::Primary);
    assert_eq!(group("OFF", ["ONLINE", "UNREACHABLE", "UNREACHABLE"]), Role::ReadOnlyPrimary);
    assert_eq!(group("ON", ["ONLINE", "ONLINE", "ONLINE"]), Role::Replica);
    assert_eq!(group("ON", ["RECOVERING", "ONLINE", "ONLINE"]), Role::Candidate);
    let galera = |component, index| {
        let status: [&[&str]; 3] =
            [&["wsrep_ready", "ON"], &["wsrep_cluster_status", component], &["wsrep_local_index", index]];
        role(&[&["read_only", "OFF"], &["wsrep_on", "ON"]], &status)
    };
    assert_eq!([galera("Primary", "1"), galera("non-Primary", "0")], [Role::Replica, Role::Candidate]);
}

#[test]
fn the_first_node_of_galera_must_hear_from_its_group() {
    let role = |causal_read| {
        let steps = vec![
            answer("variables", mysql::rows(&[&["read_only", "OFF"], &["wsrep_on", "ON"]])),
            answer(
                "status",
                mysql::rows(&[
                    &["wsrep_ready", "ON"],
                    &["wsrep_cluster_status", "Primary"],
                    &["wsrep_local_index", "0"],
                ]),
            ),
            answer("wsrep_sync_wait = 1", mysql::ok(1, 0)),
            answer("select", causal_read),
            answer("default", mysql::ok(1, 0)),
        ];
        let request = Request::Role("a:1".parse().unwrap());
        play(&settings(Protocol::Mysql, &[]), &[request], &[mysql::login("a:1"), steps].concat()).remove(0)
    };
    assert!(matches!(role(mysql::rows(&[&["1"]])), End::Ok(Reply::FirstOfGroup)));
    assert!(matches!(role(mysql::error(1, 1205)), End::Ok(Reply::Role(Role::Candidate, _))));
}

#[test]
fn a_copy_is_read_again_if_the_kept_session_has_died_unnoticed() {
    let read = || Request::ReadAt("a:1".parse().unwrap(), operation(Action::Read));
    let session =
        || vec![accept("a:1"), answer("", postgresql::welcome()), answer("", postgresql::row(&["7"]))];
    let script = [session(), vec![ServerAction::Last("", Vec::new())], session()].concat();
    let ends = play(&settings(Protocol::Postgresql, &["a:1"]), &[read(), read()], &script);
    assert_eq!(ends[1], End::Ok(Reply::Value(Some("7".to_owned()))));
}

#[test]
fn an_append_inserts_one_row_and_is_repeated_only_if_it_had_no_effect() {
    let append = || crate::Request::Perform(super::operation(crate::Action::Append("7".to_owned())));
    let inserted = |count: &str| {
        postgresql::ready(&[postgresql::message(b'C', format!("INSERT 0 {count}\0").as_bytes())])
    };
    for (name, taken, done) in
        [("postgresql", inserted("0"), inserted("1")), ("mysql", mysql::error(1, 1062), mysql::ok(1, 1))]
    {
        let taken = answer("max(k)", taken);
        assert_eq!(after(name, append(), &[taken.clone(), answer("max(k)", done)]), End::Ok(Reply::Done));
        assert!(matches!(after(name, append(), &[taken.clone(), answer("", "")]), End::Unknown(_)));
        assert_eq!(after(name, append(), &vec![taken; 8]).refusal(), Some(crate::Cause::Conflict));
    }
}
