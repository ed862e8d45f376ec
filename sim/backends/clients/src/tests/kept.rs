//! Tests the questions that are repeated on one connection.

use super::script::{End, ServerAction, accept, answer, play, postgresql};
use super::{login, settings, write};
use crate::{Protocol, Reply, Request, Role, Topic};

fn scout(topic: Topic) -> Request {
    Request::Scout("a:1".parse().unwrap(), topic)
}

#[test]
fn a_scout_logs_in_once_and_repeats_only_a_refusal_that_a_new_session_would_get() {
    let settings = settings(Protocol::Postgresql, &["a:1", "b:1"]);
    let says = |row: [&str; 2]| vec![answer("recovery", postgresql::row(&row))];
    for last in [["f", "off"], ["f", "on"]] {
        let script = [postgresql::session("a:1", "t"), says(["t", "on"]), says(last)].concat();
        let ends = play(&settings, &vec![scout(Topic::OwnRole); 3], &script);
        assert_eq!(ends, [Reply::Directions(None), Reply::Directions(None), Reply::Done].map(End::Ok));
    }
}

#[test]
fn a_primary_that_a_scout_has_named_gets_a_write_only_after_a_login_to_a_sentinel() {
    let protocol = Protocol::RedisSentinel { group: "shop".to_owned(), login: login("", "") };
    let named = || ServerAction::Scout("s:2", Some("a:1"));
    let script = [
        named(),
        ServerAction::Refuse("a:1"),
        named(),
        accept("a:1"),
        answer("ROLE", "*1\r\n+master\r\n"),
        accept("s:2"),
        answer("shop", "-ERR max number of clients reached\r\n"),
    ];
    let ends = play(&settings(protocol, &["s:2"]), &[write(), write()], &script);
    assert!(matches!(ends[..], [End::Failed(_), End::Failed(_)]), "{ends:?}");
}

#[test]
fn a_poll_uses_its_connection_until_the_server_closes_it() {
    let poll = Request::Poll("a:1".parse().unwrap(), b"PING".to_vec(), |reply| reply.ends_with(b"\n"));
    let script = [
        accept("a:1"),
        answer("PING", "1\n"),
        ServerAction::Last("PING", b"2".to_vec()),
        accept("a:1"),
        answer("PING", "3\n"),
    ];
    let ends = play(&settings(Protocol::Redis, &[]), &vec![poll; 3], &script);
    assert_eq!(ends, ["1\n", "2", "3\n"].map(|reply| End::Ok(Reply::Value(Some(reply.to_owned())))));
}

#[test]
fn redis_is_asked_for_all_of_info_only_while_it_loads_or_after_its_role_has_changed() {
    let bulk = |text: &str| format!("${}\r\n{text}\r\n", text.len());
    let all = |text: &str| answer(r"*1\r\n$4\r\nINFO", bulk(text));
    let section = |text: &str| answer("replication", bulk(text));
    let script = [
        accept("a:1"),
        all("loading:1\r\nrole:master"),
        all("loading:0\r\nrole:master"),
        section("role:master"),
        section("role:slave"),
        all("loading:0\r\nrole:slave"),
    ];
    let requests = vec![Request::Role("a:1".parse().unwrap()); 4];
    let roles = [Role::Candidate, Role::Primary, Role::Primary, Role::Replica];
    assert_eq!(
        play(&settings(Protocol::Redis, &[]), &requests, &script),
        roles.map(|it| End::Ok(Reply::Role(it, None)))
    );
}
