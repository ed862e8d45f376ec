//! Tests the client whose HTTP requests a description gives.

use super::script::{End, ServerAction, accept, answer, end, play, response};
use super::{login, operation, read_list, settings, write};
use crate::http::{Endpoint, Extraction, Meaning, Message, Pattern};
use crate::{Action, Cause, Protocol, Reply, Request, SessionSettings};
use regex_lite::Regex;
use std::sync::Arc;

fn service(name: &'static str, extraction: Extraction) -> SessionSettings {
    let pattern = |status, body: Option<&str>| Pattern {
        statuses: status..=status,
        body: body.map(|it| Regex::new(it).unwrap()),
    };
    let endpoint = Endpoint {
        render: Box::new(|operation, _| {
            Ok(Message {
                method: "PUT".to_owned(),
                path: format!("/{}", operation.key),
                ..Message::default()
            })
        }),
        meanings: vec![
            (pattern(404, Some("no such key")), Meaning::Absent),
            (pattern(503, None), Meaning::Failed),
            (pattern(200, None), Meaning::Ok),
        ],
        extraction,
    };
    settings(Protocol::Http(Arc::new([(name, endpoint)].into())), &["a:1"])
}

fn list(values: &[&str]) -> End {
    End::Ok(Reply::List(values.iter().map(|value| (*value).to_owned()).collect()))
}

#[test]
fn a_body_ends_by_its_length_by_its_last_chunk_or_with_the_connection() {
    let chunked = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2;x\r\n1,\r\n1\r\n2\r\n0\r\nA: b\r\n\r\n";
    let script = [
        accept("a:1"),
        answer(r"PUT /k1 HTTP/1.1\r\nHost: a:1\r\n", response(200, "1 2\n")),
        answer("", chunked),
        answer("", "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 3\r\n\r\n1,2"),
        accept("a:1"),
        ServerAction::Last("", b"HTTP/1.0 200 OK\r\n\r\n[1, \"2\"]".to_vec()),
    ];
    let ends = play(&service("read_list", Extraction::Body), &vec![read_list(); 4], &script);
    assert!(ends.iter().all(|end| *end == list(&["1", "2"])), "{ends:?}");
}

#[test]
fn only_the_listed_responses_mean_absent_or_failed() {
    let after = |name, request, status, body| {
        end(&service(name, Extraction::Body), request, &[accept("a:1"), answer("", response(status, body))])
    };
    assert_eq!(after("read_list", read_list(), 404, "no such key"), list(&[]));
    assert!(matches!(after("read_list", read_list(), 404, "no such route"), End::Unknown(_)));
    assert!(matches!(after("write", write(), 503, ""), End::Failed(_)));
    assert!(matches!(after("write", write(), 500, ""), End::Unknown(_)));
    assert!(matches!(after("write", write(), 400, ""), End::Unknown(_)));
}

#[test]
fn a_value_that_is_not_where_the_description_says_is_a_mistake_and_no_missing_key() {
    let read = |extraction, body| {
        let request = Request::Perform(operation(Action::Read));
        end(&service("read", extraction), request, &[accept("a:1"), answer("", response(200, body))])
    };
    let pointer = || Extraction::Pointer("/data/v".to_owned());
    let matches = || Extraction::Matches(Regex::new("v=(.*);").unwrap());
    for end in [
        read(pointer(), r#"{"data": {"v": "7."}}"#),
        read(matches(), "v=7.;"),
        read(Extraction::Body, "7.\n"),
    ] {
        assert_eq!(end, End::Ok(Reply::Value(Some("7.".to_owned()))));
    }
    assert_eq!(read(pointer(), r#"{"data": {"v": null}}"#), End::Ok(Reply::Value(None)));
    let without_request = end(&service("read", pointer()), write(), &[accept("a:1")]);
    for end in [read(pointer(), r#"{"data": {}}"#), read(matches(), ""), without_request] {
        assert!(matches!(&end, End::Failed(failure) if failure.cause == Cause::Mistake), "{end:?}");
    }
}

#[test]
fn a_write_follows_a_redirect_with_its_login_but_not_in_a_circle() {
    let settings = SessionSettings { login: login("app", "secret"), ..service("write", Extraction::Body) };
    let to = |place: &str| {
        answer(
            "Basic YXBwOnNlY3JldA==",
            format!("HTTP/1.1 307 Go\r\nLocation: {place}\r\nContent-Length: 0\r\n\r\n"),
        )
    };
    let script =
        [accept("a:1"), to("http://b/other?x"), accept("b:80"), answer("PUT /other?x", response(200, ""))];
    assert_eq!(end(&settings, write(), &script), End::Ok(Reply::Done));
    assert!(matches!(
        end(&settings, write(), &[vec![accept("a:1")], vec![to("/k1"); 5]].concat()),
        End::Failed(_)
    ));
}

#[test]
fn a_check_follows_ten_redirects_but_not_eleven() {
    use crate::http::script::{Outcome, Script, ScriptedRequest, Text, Visitor};
    let url = Text::literal("http://a:1/");
    let request =
        ScriptedRequest { method: "GET".to_owned(), url, follows_redirects: true, ..Default::default() };
    let visitor = Visitor::new(Script { repeated: vec![request], ..Script::default() });
    let redirect = "HTTP/1.1 302 Found\r\nLocation: /next\r\nContent-Length: 0\r\n\r\n";
    let outcome = |last: &str| {
        let replies = [redirect; 10].into_iter().chain([last]);
        let script = Vec::from_iter(replies.flat_map(|reply| [accept("a:1"), answer("GET", reply)]));
        let visit = crate::Request::Visit(visitor.clone().into(), String::new());
        match end(&settings(Protocol::Redis, &[]), visit, &script) {
            End::Ok(Reply::Visited(outcome, _)) => outcome,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(outcome(&response(200, "")), Outcome::Passed);
    assert_eq!(outcome(redirect), Outcome::Failed("a:1: more than 10 redirects".to_owned()));
}
