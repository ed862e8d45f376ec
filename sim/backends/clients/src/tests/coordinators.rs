//! Tests the outcomes that the clients of Consul, ZooKeeper and etcd draw from errors.

use super::script::{End, accept, answer, end, response};
use super::{read_list, settings, write};
use crate::{Cause, Protocol, Reply};

#[test]
fn consul_tells_a_rate_limit_from_a_denial_and_from_an_open_write() {
    let after = |status, body| {
        end(
            &settings(Protocol::Consul, &["a:1"]),
            write(),
            &[accept("a:1"), answer("PUT", response(status, body))],
        )
    };
    assert_eq!(after(200, "true"), End::Ok(Reply::Done));
    assert_eq!(after(200, "false").refusal(), Some(Cause::Conflict));
    assert_eq!(after(403, "Permission denied").refusal(), Some(Cause::Denied));
    assert_eq!(after(429, "rate limit exceeded").refusal(), Some(Cause::Outage));
    assert!(matches!(after(500, "leadership lost"), End::Unknown(_)));
}

#[test]
fn zookeeper_tells_a_demanded_login_from_a_denial_and_from_an_open_write() {
    let reply = |request: i32, code: i32| [16, request, 0, 0, code].map(i32::to_be_bytes).concat();
    let after = |code| {
        let session = [8, 0, 10_000].map(i32::to_be_bytes).concat();
        let script = [
            accept("a:1"),
            answer("", session),
            answer("/k1", reply(1, -101)),
            answer("anyone", reply(2, code)),
        ];
        end(&settings(Protocol::Zookeeper { syncs: false }, &["a:1"]), write(), &script)
    };
    assert_eq!(after(0), End::Ok(Reply::Done));
    assert_eq!(after(-102).refusal(), Some(Cause::Denied));
    assert_eq!(after(-124).refusal(), Some(Cause::Unsupported));
    assert!(matches!(after(-4), End::Unknown(_)));
}

#[test]
fn etcd_says_why_its_gateway_cannot_be_used() {
    for (status, body, words) in
        [(404, "Not Found", "enable-grpc-gateway"), (400, "CommonName of client", "common name")]
    {
        let script = [accept("a:1"), answer("POST", response(status, body))];
        let End::Failed(failure) = end(&settings(Protocol::Etcd, &["a:1"]), read_list(), &script) else {
            panic!()
        };
        assert!(failure.cause == Cause::Unsupported && failure.reason.contains(words), "{failure:?}");
    }
}

#[test]
fn zookeeper_orders_a_list_by_the_numbers_of_its_children() {
    let numbers = |all: &[i32]| Vec::from_iter(all.iter().flat_map(|it| it.to_be_bytes()));
    let children =
        [&numbers(&[52, 1, 0, 0, 0, 2, 12])[..], b"3-0000000001", &numbers(&[12]), b"8-0000000000"];
    let script = [accept("a:1"), answer("", numbers(&[8, 0, 10_000])), answer("/k1", children.concat())];
    let read = end(&settings(Protocol::Zookeeper { syncs: false }, &["a:1"]), read_list(), &script);
    assert_eq!(read, End::Ok(Reply::List(vec!["8".to_owned(), "3".to_owned()])));
}
