//! Tests how clients find the server for an operation.

use super::script::{End, ServerAction, accept, answer, end, mysql, play, postgresql};
use super::{login, operation, settings, write};
use crate::{Action, Protocol, Reply, Request};

const DONE: End = End::Ok(Reply::Done);

fn inserted() -> Vec<ServerAction> {
    vec![answer("insert", postgresql::ready(&[postgresql::message(b'C', b"INSERT 0 1\0")]))]
}

#[test]
fn postgresql_passes_over_a_dead_server_and_a_replica_and_then_keeps_its_session() {
    let settings = settings(Protocol::Postgresql, &["a:1", "b:1", "c:1"]);
    let search =
        [vec![ServerAction::Refuse("a:1")], postgresql::session("b:1", "t"), postgresql::session("c:1", "f")];
    assert_eq!(
        play(&settings, &[write(), write()], &[search.concat(), inserted(), inserted()].concat()),
        [DONE, DONE]
    );
}

#[test]
fn a_pooler_that_remembers_a_standby_gets_writes() {
    let parameters = [&b"in_hot_standby\0on\0"[..], b"default_transaction_read_only\0off\0"];
    let [standby, read_only] = parameters.map(|body| postgresql::message(b'S', body));
    let welcome = postgresql::ready(&[postgresql::message(b'R', &[0; 4]), standby, read_only]);
    let login = vec![accept("a:1"), answer("", welcome)];
    let role = answer("recovery", postgresql::row(&["f", "off"]));
    assert_eq!(
        end(&settings(Protocol::Postgresql, &["a:1"]), write(), &[login.clone(), inserted()].concat()),
        DONE
    );
    let script = [login, vec![role], inserted()].concat();
    assert_eq!(end(&settings(Protocol::Postgresql, &["a:1", "b:1"]), write(), &script), DONE);
}

#[test]
fn mysql_passes_over_a_replica_but_not_over_a_proxy_that_asks_one() {
    let asked = |address, value| {
        [mysql::session(address, "ON"), vec![answer("last_insert_id", mysql::rows(&[&[value, "0"]]))]]
            .concat()
    };
    let script = [asked("a:1", "1"), asked("b:1", "0"), vec![answer("insert", mysql::ok(1, 1))]].concat();
    assert_eq!(end(&settings(Protocol::Mysql, &["a:1", "b:1"]), write(), &script), DONE);
}

#[test]
fn a_write_is_not_sent_after_its_deadline_but_the_next_one_gets_the_session() {
    let settings = settings(Protocol::Postgresql, &["a:1", "b:1"]);
    let script = [vec![accept("a:1"), answer("", "")], postgresql::session("b:1", "f"), inserted()].concat();
    assert!(matches!(play(&settings, &[write(), write()], &script)[..], [End::Failed(_), DONE]));
}

#[test]
fn mysql_goes_on_to_the_next_server_after_a_failure_but_not_after_a_deadlock() {
    let refused = |code| vec![answer("insert", mysql::error(1, code))];
    let written = vec![answer("insert", mysql::ok(1, 1))];
    let deadlock = [refused(1213), vec![answer("wsrep", mysql::rows(&[]))]].concat();
    let script =
        [mysql::session("a:1", "OFF"), deadlock, refused(1290), mysql::session("b:1", "OFF"), written];
    let ends =
        play(&settings(Protocol::Mysql, &["a:1", "b:1"]), &[write(), write(), write()], &script.concat());
    assert!(matches!(ends[..], [End::Failed(_), End::Failed(_), DONE]));
}

#[test]
fn a_read_of_one_node_goes_to_that_node_and_not_to_the_proxy() {
    let request = Request::ReadAt("b:2".parse().unwrap(), operation(Action::Read));
    let script =
        [accept("b:2"), answer("", postgresql::welcome()), answer("select v", postgresql::row(&["7"]))];
    let value = Reply::Value(Some("7".to_owned()));
    assert_eq!(end(&settings(Protocol::Postgresql, &["proxy:1"]), request, &script), End::Ok(value));
}

#[test]
fn a_sentinel_client_checks_the_role_and_asks_again_after_a_refusal() {
    let protocol = Protocol::RedisSentinel { group: "shop".to_owned(), login: login("", "of-sentinels") };
    let asks = |host: char| {
        let address = format!("*2\r\n$1\r\n{host}\r\n$1\r\n1\r\n");
        vec![accept("t:2"), answer("of-sentinels", "+OK\r\n"), answer("shop", address)]
    };
    let joins = |address, role| vec![accept(address), answer("ROLE", format!("*1\r\n+{role}\r\n"))];
    let script = [
        vec![ServerAction::Refuse("s:2")],
        asks('a'),
        joins("a:1", "master"),
        vec![answer("SET", "-READONLY no\r\n")],
        asks('a'),
        joins("a:1", "slave"),
        asks('b'),
        joins("b:1", "master"),
        vec![answer("SET", "+OK\r\n")],
    ];
    let ends = play(&settings(protocol, &["s:2", "t:2"]), &[write(), write(), write()], &script.concat());
    assert!(matches!(ends[..], [End::Failed(_), End::Failed(_), DONE]), "{ends:?}");
}

#[test]
fn a_cluster_client_follows_ask_once_and_reloads_its_map_after_moved() {
    let slots = |host: char| format!("*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$1\r\n{host}\r\n:1\r\n");
    let script = [
        accept("a:1"),
        answer("SLOTS", slots('a')),
        answer("SET", "-ASK 12706 b:1\r\n"),
        accept("b:1"),
        answer("ASKING", "+OK\r\n"),
        answer("SET", "+OK\r\n"),
        // An empty host is that of the node that answers, so this shows that the second write went to `a`.
        answer("SET", "-MOVED 12706 :3\r\n"),
        accept("a:3"),
        answer("SET", "+OK\r\n"),
        answer("SLOTS", slots('c')),
        accept("c:1"),
        answer("SET", "+OK\r\n"),
    ];
    let ends = play(&settings(Protocol::RedisCluster, &["a:1"]), &[write(), write(), write()], &script);
    assert_eq!(ends, [DONE, DONE, DONE]);
}
