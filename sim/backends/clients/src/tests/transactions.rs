//! Tests the statements and the outcomes of transactions in SQL and MongoDB.

use super::mongodb::reply;
use super::script::{End, ServerAction, accept, answer, end, mysql, play, postgresql};
use super::{login, read_list, settings};
use crate::transaction::{Isolation, Step, Style, Target, Transaction};
use crate::{Cause, Protocol, Reply, Request, SessionSettings};
use serde_json::{Value, json};

pub(super) fn read(key: &str) -> Step {
    Step::Read { key: key.to_owned() }
}

pub(super) fn append(key: &str, value: &str) -> Step {
    Step::Append { key: key.to_owned(), value: value.to_owned() }
}

pub(super) fn request(style: Style, target: Target, steps: &[Step]) -> Request {
    Request::Transact(Box::new(Transaction {
        style,
        steps: steps.to_vec(),
        target,
        stalls: false,
        pause: None,
        rolls_back: false,
    }))
}

pub(super) fn at_level(mut settings: SessionSettings, level: Isolation) -> SessionSettings {
    settings.login.choices.isolation = Some(level);
    settings
}

fn appending() -> Request {
    request(Style::Transaction, Target::Primary, &[append("t1", "7")])
}

fn single_read(target: Target) -> Request {
    request(Style::Read, target, &[read("t1")])
}

fn committed(server: &str, lists: &[&[&str]]) -> End {
    let lists = lists.iter().map(|list| list.iter().map(|it| it.to_string()).collect());
    End::Ok(Reply::Committed(server.parse().unwrap(), lists.collect()))
}

fn of_postgresql() -> SessionSettings {
    settings(Protocol::Postgresql, &["a:1"])
}

fn welcome(address: &'static str, user: &'static str) -> Vec<ServerAction> {
    vec![accept(address), answer(user, postgresql::welcome())]
}

fn done(statement: &'static str) -> ServerAction {
    answer(statement, postgresql::ready(&[]))
}

/// An error that leaves PostgreSQL in a failed transaction.
fn failed(statement: &'static str, code: &str) -> ServerAction {
    answer(statement, [postgresql::error(code), postgresql::message(b'Z', b"E")].concat())
}

fn in_postgresql(request: Request, steps: &[ServerAction]) -> End {
    end(&of_postgresql(), request, &[&welcome("a:1", ""), steps].concat())
}

fn in_mysql(steps: &[ServerAction]) -> End {
    let opening = [mysql::session("a:1", "OFF"), vec![answer("start transaction", mysql::ok(1, 0))]].concat();
    end(&settings(Protocol::Mysql, &["a:1"]), appending(), &[&opening, steps].concat())
}

#[test]
fn a_conflict_is_rolled_back_and_the_session_takes_the_next_transaction() {
    let begin = || done("begin isolation level serializable");
    let steps = vec![
        begin(),
        failed("insert", "40001"),
        done("rollback"),
        begin(),
        answer("select", postgresql::row(&["1,2"])),
        done(r"firedrill_lists.v || \',7\'"),
        done("select"),
        done("commit"),
    ];
    let second = request(Style::Transaction, Target::Primary, &[read("t1"), append("t1", "7"), read("t2")]);
    let settings = at_level(of_postgresql(), Isolation::Serializable);
    let mut ends = play(&settings, &[appending(), second], &[welcome("a:1", ""), steps].concat());
    assert_eq!(ends.pop(), Some(committed("a:1", &[&["1", "2"], &[]])));
    assert_eq!(ends.remove(0).refusal(), Some(Cause::Conflict));
}

#[test]
fn a_transaction_is_in_doubt_only_from_its_commit_on() {
    let before = |step| in_postgresql(appending(), &[done("begin"), step]);
    assert_eq!(before(answer("insert", "")).refusal(), Some(Cause::Timeout));
    assert_eq!(before(failed("insert", "08P01")).refusal(), Some(Cause::Outage));
    let at_commit =
        |reply| in_postgresql(appending(), &[done("begin"), done("insert"), answer("commit", reply)]);
    assert!(matches!(at_commit(Vec::new()), End::Unknown(_)));
    assert!(matches!(at_commit(postgresql::ready(&[postgresql::error("08P01")])), End::Unknown(_)));
    for abort in [postgresql::error("40001"), postgresql::message(b'C', b"ROLLBACK\0")] {
        assert_eq!(at_commit(postgresql::ready(&[abort])).refusal(), Some(Cause::Conflict));
    }
    let reading = request(Style::Transaction, Target::Primary, &[read("t1")]);
    let unanswered = in_postgresql(reading, &[done("begin"), done("select"), answer("commit", "")]);
    assert_eq!(unanswered.refusal(), Some(Cause::Timeout));
}

#[test]
fn a_conflict_of_mysql_keeps_the_session_only_after_a_rollback() {
    for code in [1020, 1205, 1213] {
        let with = |reply| in_mysql(&[answer("insert", mysql::error(1, code)), answer("rollback", reply)]);
        assert_eq!(with(mysql::ok(1, 0)).refusal(), Some(Cause::Conflict), "{code}");
        assert_eq!(with(mysql::error(1, 1047)).refusal(), Some(Cause::Outage), "{code}");
    }
}

#[test]
fn a_commit_that_the_group_may_have_received_is_unknown() {
    let refused = |code| vec![answer("insert", mysql::ok(1, 1)), answer("commit", mysql::error(1, code))];
    let status = |component| {
        let rows: [&[&str]; 3] = [
            &["wsrep_provider_name", "Galera"],
            &["wsrep_ready", "ON"],
            &["wsrep_cluster_status", component],
        ];
        answer("wsrep", mysql::rows(&rows))
    };
    let inside = [refused(1213), vec![status("Primary"), answer("rollback", mysql::ok(1, 0))]].concat();
    assert_eq!(in_mysql(&inside).refusal(), Some(Cause::Conflict));
    assert!(matches!(in_mysql(&[refused(1213), vec![status("non-Primary")]].concat()), End::Unknown(_)));
    assert!(matches!(in_mysql(&refused(3101)), End::Unknown(_)));
}

#[test]
fn a_missing_table_is_empty_on_the_primary_and_an_append_creates_it() {
    let missing = || answer("select", postgresql::ready(&[postgresql::error("42P01")]));
    assert_eq!(in_postgresql(single_read(Target::Primary), &[missing()]), committed("a:1", &[&[]]));
    let copy = single_read(Target::Copy("a:1".parse().unwrap()));
    assert_eq!(in_postgresql(copy, &[done("show"), missing()]).refusal(), Some(Cause::Outage));
    let steps = [
        done("begin"),
        failed("insert", "42P01"),
        done("rollback"),
        done("create table if not exists firedrill_lists"),
        done("begin"),
        done("insert"),
        done("commit"),
    ];
    assert_eq!(in_postgresql(appending(), &steps), committed("a:1", &[]));
}

#[test]
fn a_failed_read_of_a_replica_leaves_the_session_with_the_primary_alone() {
    let mut settings = of_postgresql();
    settings.login = login("app", "");
    settings.login.for_copies = Some(login("admin", "").into());
    // The endpoint has the address of the primary, but a session of its own.
    for (target, opening) in [
        (Target::Copy("b:1".parse().unwrap()), welcome("b:1", "admin")),
        (Target::Endpoint("a:1".parse().unwrap()), welcome("a:1", "app")),
    ] {
        let rest = vec![answer("show", ""), done("select")];
        let script = [welcome("a:1", "app"), vec![done("select")], opening, rest].concat();
        let requests = [Target::Primary, target, Target::Primary].map(single_read);
        assert_eq!(play(&settings, &requests, &script).pop(), Some(committed("a:1", &[&[]])));
    }
}

#[test]
fn a_malformed_transaction_is_not_sent() {
    for malformed in [
        request(Style::Transaction, Target::Copy("a:1".parse().unwrap()), &[append("t1", "7")]),
        request(Style::Transaction, Target::Primary, &[read("t'")]),
        request(Style::Read, Target::Primary, &[append("t1", "7")]),
    ] {
        assert_eq!(end(&of_postgresql(), malformed, &[]).refusal(), Some(Cause::Mistake));
    }
}

fn in_mongodb(database: &str, version: u32, request: Request, steps: &[ServerAction]) -> End {
    let member = json!({
        "ok": 1, "ismaster": true, "setName": "a", "logicalSessionTimeoutMinutes": 30, "maxWireVersion": version,
    });
    let opening = [accept("a:1"), reply("isMaster", member.clone()), reply("isMaster", member)];
    let settings = SessionSettings { database: database.to_owned(), ..settings(Protocol::Mongodb, &["a:1"]) };
    end(&settings, request, &[&opening, steps].concat())
}

fn transient(code: i64) -> Value {
    json!({ "ok": 0, "code": code, "errorLabels": ["TransientTransactionError"] })
}

#[test]
fn only_a_transient_error_of_mongodb_rules_out_a_commit() {
    let at_commit = |fields| {
        let steps = [reply("snapshot", json!({ "ok": 1, "n": 1 })), reply("majority", fields)];
        in_mongodb("?w=majority&readConcernLevel=snapshot", 8, appending(), &steps)
    };
    assert_eq!(at_commit(json!({ "ok": 1 })), committed("a:1", &[]));
    assert_eq!(at_commit(transient(251)).refusal(), Some(Cause::Conflict));
    for unknown in [
        transient(189),
        json!({ "ok": 0, "code": 251, "writeConcernError": { "code": 64 } }),
        json!({ "ok": 1, "writeConcernError": { "code": 64 } }),
    ] {
        assert!(matches!(at_commit(unknown), End::Unknown(_)));
    }
}

#[test]
fn a_primary_of_mongodb_that_steps_down_is_no_conflict() {
    for (code, cause) in [(112, Cause::Conflict), (10_107, Cause::Outage)] {
        let steps = [reply("startTransaction", transient(code)), reply("abortTransaction", transient(251))];
        assert_eq!(in_mongodb("", 8, appending(), &steps).refusal(), Some(cause));
    }
}

#[test]
fn a_single_read_of_mongodb_has_a_level_that_the_release_allows() {
    let found = |level| [reply(level, json!({ "ok": 1 }))];
    let database = "?readConcernLevel=snapshot";
    assert!(matches!(in_mongodb(database, 13, read_list(), &found("snapshot")), End::Ok(_)));
    assert!(matches!(in_mongodb(database, 8, single_read(Target::Primary), &found("majority")), End::Ok(_)));
}

#[test]
fn defaults_that_the_user_may_not_see_are_unknown() {
    let steps = [
        reply("create", json!({ "ok": 0, "code": 48 })),
        reply("getDefault", json!({ "ok": 0, "code": 13 })),
    ];
    let End::Ok(Reply::Prepared(abilities)) = in_mongodb("?w=0", 25, Request::Prepare(Vec::new()), &steps)
    else {
        panic!("the client has not prepared");
    };
    assert_eq!([&abilities.settings["read_concern"], &abilities.settings["write_concern"]], ["unknown", "1"]);
}

#[test]
fn a_standalone_mongodb_has_no_styles() {
    let hello = || reply("isMaster", json!({ "ok": 1, "ismaster": true, "maxWireVersion": 25 }));
    let script = [accept("a:1"), hello(), hello()];
    let prepared = end(&settings(Protocol::Mongodb, &["a:1"]), Request::Prepare(Vec::new()), &script);
    assert_eq!(prepared, End::Ok(Reply::Prepared(Box::default())));
}
