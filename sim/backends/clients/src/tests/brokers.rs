//! Tests the outcomes that the clients of NATS, RabbitMQ and Bolt draw from unusual replies.

use super::script::{End, ServerAction, accept, answer, end};
use super::{operation, read_list, settings};
use crate::{Action, Protocol, Reply, Request};

fn append() -> Request {
    Request::Perform(operation(Action::Append("7".to_owned())))
}

fn method(class: u8, method: u8, arguments: &[u8]) -> Vec<u8> {
    [&[1, 0, 1, 0, 0, 0, 4 + arguments.len() as u8, 0, class, 0, method], arguments, &[0xce]].concat()
}

#[test]
fn rabbitmq_must_confirm_a_message_that_it_has_routed() {
    let after = |steps: &[ServerAction]| {
        let opening = [
            accept("a:1"),
            answer("AMQP", method(10, 10, &[])),
            answer("guest", method(10, 30, &[0, 0, 0, 2, 0, 0, 0, 60])),
            answer("", ""),
            answer("/", method(10, 41, &[])),
            answer("", method(20, 11, &[])),
            answer("", method(85, 11, &[])),
        ];
        end(&settings(Protocol::Amqp, &["a:1"]), append(), &[&opening, steps].concat())
    };
    assert_eq!(after(&[answer("k1 7", method(60, 80, &[]))]), End::Ok(Reply::Done));
    assert!(matches!(after(&[ServerAction::Last("k1 7", method(60, 120, &[]))]), End::Unknown(_)));
    // The server also confirms a message that it has returned.
    let returned = [method(60, 50, &[]), method(60, 80, &[])].concat();
    assert!(matches!(
        after(&[answer("k1 7", returned), ServerAction::Last("quorum", Vec::new())]),
        End::Failed(_)
    ));
}

#[test]
fn nats_says_when_it_demands_tls_or_refuses_a_login() {
    let denial = |steps: &[ServerAction]| match end(&settings(Protocol::Nats, &["a:1"]), append(), steps) {
        End::Failed(failure) if failure.cause.is_denial() => failure.reason,
        other => panic!("{other:?}"),
    };
    let greeting = |info: &str| ServerAction::Accept("a:1", format!("INFO {info}\r\n").into_bytes());
    assert_eq!(denial(&[greeting(r#"{"tls_required":true}"#)]), "a:1: the server demands TLS");
    let refusal = answer("CONNECT", "-ERR 'Authorization Violation'\r\n");
    assert!(denial(&[greeting(r#"{"nonce":"a"}"#), refusal.clone()]).contains("NKeys"));
    assert_eq!(denial(&[greeting("{}"), refusal]), "a:1: Authorization Violation");
}

#[test]
fn bolt_connects_to_the_writer_of_the_table_even_if_that_is_out_of_reach() {
    let success = |fields: &[u8]| [&[0, 2 + fields.len() as u8, 0xb1, 0x70], fields, &[0, 0]].concat();
    let table = b"\xa1\x82rt\xa1\x87servers\x91\xa2\x89addresses\x91\x88inside:2\x84role\x85WRITE";
    let steps = [
        accept("a:1"),
        answer("", [0, 0, 4, 4]),
        answer("basic", success(b"\xa0")),
        ServerAction::Last("a:1", success(table)),
        ServerAction::Refuse("inside:2"),
    ];
    let End::Failed(failure) = end(&settings(Protocol::BoltRouting, &["a:1"]), append(), &steps) else {
        panic!()
    };
    assert_eq!(failure.reason, "inside:2: connection refused");
}

#[test]
fn rabbitmq_names_the_logins_that_it_offers_in_place_of_ours() {
    let steps = [accept("a:1"), answer("AMQP", method(10, 10, b"\0\x09\0\0\0\x01x\0\0\0\x08EXTERNAL"))];
    let end = end(&settings(Protocol::Amqp, &["a:1"]), append(), &steps);
    assert!(matches!(&end, End::Failed(failure) if failure.reason.contains("with EXTERNAL;")), "{end:?}");
}

#[test]
fn nats_reads_in_batches_and_takes_no_error_for_the_end() {
    let inbox = crate::scram::md5_in_hex(&crate::io::Io::new(1).nonce());
    let reply =
        |request: u8, body: &str| format!("MSG _INBOX.{inbox}.{request} 1 {}\r\n{body}\r\n", body.len());
    let read = |last: &str, then: ServerAction| {
        let steps = [
            ServerAction::Accept("a:1", b"INFO {}\r\n".to_vec()),
            answer("CONNECT", "PONG\r\n"),
            answer("last_by_subj", reply(1, last)),
            then,
        ];
        end(&settings(Protocol::Nats, &["a:1"]), read_list(), &steps)
    };
    let found =
        |values: &[&str]| End::Ok(Action::ReadList.found(values.iter().map(|it| it.to_string()).collect()));
    let first = r#"{"message":{"seq":1,"data":"Nw=="}}"#;
    let third = r#"{"message":{"seq":3,"data":"OA=="}}"#;
    let absent = r#"{"error":{"err_code":10037,"description":"no message found"}}"#;
    let batch = |rest| answer("next_by_subj", [reply(4, rest), reply(2, first), reply(3, rest)].concat());
    assert_eq!(read(third, batch(third)), found(&["7", "8"]));
    assert!(matches!(read(third, batch(absent)), End::Failed(_)));
    let info = |body| answer("subjects_filter", reply(2, body));
    assert_eq!(read(absent, info(r#"{"state":{}}"#)), found(&[]));
    assert!(matches!(read(absent, info(r#"{"state":{"subjects":{"firedrill.k1":2}}}"#)), End::Failed(_)));
}

#[test]
fn bolt_stores_the_payload_of_a_value() {
    let success = b"\0\x03\xb1\x70\xa0\0\0";
    let steps = [
        accept("a:1"),
        answer("", [0, 0, 4, 4]),
        answer("basic", success),
        answer("ROLE", [&success[..], b"\0\x08\xb1\x71\x91\x84main\0\0", success].concat()),
        answer("[$payload]", success.repeat(2)),
    ];
    let padded = Request::Perform(operation(Action::Append("7...".to_owned())));
    assert_eq!(end(&settings(Protocol::Bolt, &["a:1"]), padded, &steps), End::Ok(Reply::Done));
}
