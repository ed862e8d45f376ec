//! Tests the compare-and-set and the locks of the key-value stores against scripted servers.

use super::script::{End, ServerAction, accept, answer, end, play, play_within, response};
use super::settings;
use crate::transaction::{Step, Style, Target, Transaction};
use crate::{Cause, Protocol, Reply, Request, SessionSettings};
use std::time::Duration;

/// The first token of a client with the seed 1.
const TOKEN: &str = "$32\r\n814dd7b9784d57c15b9c2972e9b4fd6c\r\n";
const OK: &str = "+OK\r\n";
const NIL: &str = "$-1\r\n";

/// Reads the list, and appends the value unless the style only reads.
pub(super) fn transaction(style: Style, key: &str, value: &str) -> Transaction {
    let mut steps = vec![Step::Read { key: key.to_owned() }];
    if style != Style::Read {
        steps.push(Step::Append { key: key.to_owned(), value: value.to_owned() });
    }
    Transaction { style, steps, target: Target::Primary, stalls: false, pause: None, rolls_back: false }
}

fn request(style: Style) -> Request {
    Request::Transact(Box::new(transaction(style, "t7", "3")))
}

pub(super) fn unfenced(settings: &SessionSettings) -> SessionSettings {
    let mut settings = settings.clone();
    settings.login.choices.has_unfenced_locks = true;
    settings
}

fn committed_at(server: &str, list: &[&str]) -> End {
    let list = list.iter().map(|value| (*value).to_owned()).collect();
    End::Ok(Reply::Committed(server.parse().unwrap(), vec![list]))
}

fn committed() -> End {
    committed_at("a:1", &["1", "2"])
}

fn after(settings: &SessionSettings, style: Style, parts: &[&[ServerAction]]) -> End {
    end(settings, request(style), &[&[accept("a:1")], &parts.concat()[..]].concat())
}

fn redis() -> SessionSettings {
    settings(Protocol::Redis, &["a:1"])
}

fn redis_read() -> ServerAction {
    answer(r"GET\r\n$14\r\nfiredrill-{t7}\r\n", "$3\r\n1,2\r\n")
}

fn redis_write(reply: &str) -> [ServerAction; 3] {
    [answer("MULTI", OK), answer("1,2,3", "+QUEUED\r\n"), answer("EXEC", reply)]
}

fn redis_check(token: &str) -> [ServerAction; 2] {
    [answer(r"WATCH\r\n$19\r\nfiredrill-{t7}-lock", OK), answer(r"GET\r\n$19", token)]
}

#[test]
fn a_compare_and_set_of_redis_is_in_doubt_only_after_exec() {
    let watched = [answer("WATCH", OK), redis_read()];
    let ending = |steps: &[ServerAction]| after(&redis(), Style::CompareAndSet, &[&watched, steps]);
    assert_eq!(ending(&redis_write("*1\r\n+OK\r\n")), committed());
    assert_eq!(ending(&redis_write("*-1\r\n")).refusal(), Some(Cause::Conflict));
    assert_eq!(ending(&redis_write("-EXECABORT because of: NOREPLICAS\r\n")).refusal(), Some(Cause::Outage));
    assert!(matches!(ending(&redis_write("")), End::Unknown(_)));
    assert_eq!(ending(&[answer("MULTI", OK), answer("SET", "")]).refusal(), Some(Cause::Timeout));
    assert!(matches!(ending(&[answer("MULTI", OK), answer("SET", OK)]), End::Unknown(_)));
    let lacking = [answer("MULTI", "-ERR unknown command 'MULTI'\r\n"), answer("UNWATCH", OK)];
    assert_eq!(ending(&lacking).refusal(), Some(Cause::Denied));
}

#[test]
fn redis_waits_for_its_replicas_and_releases_the_lock_whatever_they_say() {
    let mut settings = unfenced(&redis());
    settings.login.wait_replicas = 1;
    let ending = |count: &str| {
        let write = [answer("NX", OK), redis_read(), answer("1,2,3", OK), answer("WAIT", count)];
        let release = [answer("MULTI", OK), answer("DEL", "+QUEUED\r\n"), answer("EXEC", "-NOPERM\r\n")];
        after(&settings, Style::Lock, &[&write, &redis_check(TOKEN), &release])
    };
    assert_eq!(ending(":1\r\n"), committed());
    assert!(matches!(ending(":0\r\n"), End::Unknown(_)));
}

#[test]
fn a_lock_of_redis_with_another_token_is_neither_used_nor_released() {
    let foreign = [&redis_check("$1\r\nx\r\n")[..], &[answer("UNWATCH", OK)]].concat();
    let end = after(&redis(), Style::Lock, &[&[answer("NX", OK), redis_read()], &foreign, &foreign]);
    assert_eq!(end.refusal(), Some(Cause::Conflict));
    assert!(matches!(after(&redis(), Style::Lock, &[&[answer("NX", "")]]), End::Failed(_)));
}

#[test]
fn a_release_without_an_answer_keeps_the_commit_and_ends_the_session() {
    let script = [
        &[accept("a:1"), answer("NX", OK), redis_read()][..],
        &redis_check(TOKEN),
        &redis_write("*1\r\n+OK\r\n"),
        &[answer("WATCH", ""), accept("a:1"), answer("NX", NIL), redis_read()],
    ];
    let mut ends = play(&redis(), &[Style::Lock, Style::Lock, Style::Read].map(request), &script.concat());
    assert_eq!(ends.remove(1).refusal(), Some(Cause::Conflict));
    assert_eq!(ends, [committed(), committed()]);
}

#[test]
fn a_migrating_slot_takes_a_compare_and_set_and_refuses_a_lock() {
    let cluster = settings(Protocol::RedisCluster, &["a:1"]);
    let slots = [answer("SLOTS", "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$1\r\na\r\n:1\r\n")];
    let ask = "-ASK 1 b:1\r\n";
    let asking = answer("ASKING", OK);
    let source = [answer("WATCH", OK), redis_read(), answer("MULTI", OK), answer("SET", ask)];
    let target = [accept("b:1"), asking.clone(), answer("WATCH", OK), asking.clone(), redis_read(), asking];
    let script = [&slots[..], &source, &[answer("DISCARD", OK)], &target, &redis_write("*1\r\n+OK\r\n")];
    assert_eq!(after(&cluster, Style::CompareAndSet, &script), committed_at("b:1", &["1", "2"]));
    assert_eq!(
        after(&cluster, Style::Lock, &[&slots, &[answer("NX", ask)]]).refusal(),
        Some(Cause::Conflict)
    );
}

fn etcd(wanted: &'static str, fields: &str) -> ServerAction {
    answer(wanted, response(200, &format!(r#"{{{fields}"header":{{}}}}"#)))
}

fn etcd_read() -> ServerAction {
    etcd("kv/range", r#""kvs":[{"value":"MSwy","mod_revision":"41"}],"#)
}

fn etcd_grant() -> ServerAction {
    etcd("lease/grant", r#""ID":"77","TTL":"2","#)
}

#[test]
fn etcd_compares_the_revision_of_the_list_or_the_key_of_the_lock() {
    let settings = settings(Protocol::Etcd, &["a:1"]);
    let compared = |reply| after(&settings, Style::CompareAndSet, &[&[etcd_read(), reply]]);
    assert_eq!(compared(etcd(r#"\"mod_revision\":\"41\""#, r#""succeeded":true,"#)), committed());
    assert_eq!(compared(etcd("kv/txn", "")).refusal(), Some(Cause::Conflict));
    assert!(matches!(compared(answer("kv/txn", "")), End::Unknown(_)));

    let locked = [etcd_grant(), etcd("lock/lock", r#""key":"b3du","#), etcd_read()];
    let ending = |settings, write| after(settings, Style::Lock, &[&locked, &[write, etcd("revoke", "")]]);
    assert_eq!(ending(&settings, etcd("b3du", r#""succeeded":true,"#)), committed());
    assert_eq!(ending(&settings, etcd("b3du", "")).refusal(), Some(Cause::Conflict));
    assert_eq!(ending(&unfenced(&settings), etcd("kv/put", "")), committed());
}

#[test]
fn a_client_that_gives_up_its_wait_in_etcd_revokes_its_lease() {
    let script = [
        accept("a:1"),
        etcd_grant(),
        answer("lock/lock", ""),
        accept("a:1"),
        etcd(r#"\"77\""#, ""),
        etcd_read(),
    ];
    let mut ends =
        play(&settings(Protocol::Etcd, &["a:1"]), &[Style::Lock, Style::Read].map(request), &script);
    assert_eq!(ends.pop(), Some(committed()));
    assert_eq!(ends.remove(0).refusal(), Some(Cause::Conflict));
}

#[test]
fn a_stalled_holder_writes_only_if_its_lock_can_expire_before_the_deadline() {
    let settings = unfenced(&settings(Protocol::Etcd, &["a:1"]));
    let stalled =
        [Request::Transact(Box::new(Transaction { stalls: true, ..transaction(Style::Lock, "t7", "3") }))];
    let locked = [accept("a:1"), etcd_grant(), etcd("lock/lock", r#""key":"b3du","#), etcd_read()];
    let within = |seconds, write: &[ServerAction]| {
        let script = [&locked, write, &[etcd("revoke", "")]].concat();
        play_within(Duration::from_secs(seconds), &settings, &stalled, &script).remove(0)
    };
    assert_eq!(within(3, &[]).refusal(), Some(Cause::Conflict));
    assert_eq!(within(4, &[etcd("kv/put", "")]), committed());
}

#[test]
fn consul_tells_a_lost_lock_from_a_denial_and_from_an_open_write() {
    let settings = settings(Protocol::Consul, &["a:1"]);
    let ok = |wanted, body| answer(wanted, response(200, body));
    let read = ok("t7?consistent", r#"[{"Value":"MSwy","ModifyIndex":41}]"#);
    let compared = |body| after(&settings, Style::CompareAndSet, &[&[read.clone(), ok("t7?cas=41", body)]]);
    assert_eq!(compared("true"), committed());
    assert_eq!(compared("false").refusal(), Some(Cause::Conflict));

    let session = [ok("session/create", r#"{"ID":"s1"}"#)];
    let destroy = [ok("session/destroy/s1", "true")];
    let fenced = |status, body| {
        let steps = [ok("acquire=s1", "true"), read.clone(), answer("check-session", response(status, body))];
        after(&settings, Style::Lock, &[&session, &steps, &destroy])
    };
    assert_eq!(fenced(200, r#"{"Results":[]}"#), committed());
    assert_eq!(fenced(409, "failed session check").refusal(), Some(Cause::Conflict));
    assert_eq!(fenced(409, "Permission denied").refusal(), Some(Cause::Denied));
    assert!(matches!(fenced(500, "leadership lost"), End::Unknown(_)));
    let taken = after(&settings, Style::Lock, &[&session, &[ok("acquire=s1", "false")], &destroy]);
    assert_eq!(taken.refusal(), Some(Cause::Conflict));
}

#[test]
fn zookeeper_writes_under_a_lock_whatever_the_version_is() {
    let settings = settings(Protocol::Zookeeper { syncs: false }, &["a:1"]);
    let reply = |request: i32, code: i32| [16, request, 0, 0, code].map(i32::to_be_bytes).concat();
    let session = [answer("", [8, 0, 10_000].map(i32::to_be_bytes).concat())];
    let read = |request: i32| {
        let head = [59, request, 0, 0, 0, 3].map(i32::to_be_bytes).concat();
        answer("/firedrill-t7", [&head[..], b"1,2", &[0; 32], &[0, 0, 0, 5]].concat())
    };
    let compared = |code| {
        let steps = [read(1), answer(r"1,2,3\x00\x00\x00\x05", reply(2, code))];
        after(&settings, Style::CompareAndSet, &[&session, &steps])
    };
    assert_eq!(compared(0), committed());
    assert_eq!(compared(-103).refusal(), Some(Cause::Conflict));

    let locked = |code| {
        let write = answer(r"1,2,3\xff\xff\xff\xff", reply(3, code));
        let steps = [answer("t7-lock", reply(1, 0)), read(2), write, answer("t7-lock", reply(4, -101))];
        after(&settings, Style::Lock, &[&session, &steps])
    };
    assert_eq!(locked(0), committed());
    assert!(matches!(locked(-112), End::Failed(_)));
    assert!(matches!(locked(-4), End::Unknown(_)));
    let taken = after(&settings, Style::Lock, &[&session, &[answer("t7-lock", reply(1, -110))]]);
    assert_eq!(taken.refusal(), Some(Cause::Conflict));
}

#[test]
fn the_abilities_follow_the_protocol_and_the_choices() {
    let prepared = |settings: &SessionSettings, opening: &[ServerAction]| {
        let script = [&[accept("a:1")], opening].concat();
        match end(settings, Request::Prepare(Vec::new()), &script) {
            End::Ok(Reply::Prepared(abilities)) => abilities,
            other => panic!("{other:?}"),
        }
    };
    let session = [answer("", [8, 0, 10_000].map(i32::to_be_bytes).concat())];
    for (protocol, opening, expected) in [
        (Protocol::Redis, &[][..], &["unfenced"][..]),
        (Protocol::Etcd, &[], &["unfenced", "linearizable"]),
        (Protocol::EtcdSerializable, &[], &["unfenced", "serializable"]),
        (Protocol::Consul, &[], &["unfenced", "consistent"]),
        (Protocol::Zookeeper { syncs: true }, &session, &["fenced", "synced"]),
    ] {
        let abilities = prepared(&unfenced(&settings(protocol, &["a:1"])), opening);
        assert_eq!(Vec::from_iter(abilities.settings.values()), expected);
        assert_eq!(abilities.statements.len(), 3);
    }
    assert_eq!(prepared(&redis(), &[]).settings["locks"], "fenced");
    let graph = SessionSettings { database: format!("{}shop", crate::GRAPH), ..redis() };
    assert!(prepared(&graph, &[]).statements.is_empty());
}
