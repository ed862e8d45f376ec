//! Runs checks against a scripted server. The expected requests are those of curl 7.88, and the expected verdicts follow the source
//! of Hurl 8.0.1.

use super::{Requests, hurl};
use firedrill_binary::application::Work;
use firedrill_clients::http::script::Outcome;
use firedrill_clients::{Client, Effect, Event};
use std::time::Duration;

const OK: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

/// Makes one attempt with the value 7, and returns its outcome and its requests. Those beyond `answers` get an empty page.
fn attempt(check: &str, answers: &[Vec<u8>]) -> (Outcome, Vec<String>) {
    let mut requests = Requests::read(check).unwrap_or_else(|why| panic!("{check}: {why}"));
    requests.resolve(&|_| Some("p%40ss".to_owned())).unwrap();
    let mut check = requests.into_check().unwrap();
    let Work::Request(settings, request) = check.work(7) else { panic!("the check is a command") };
    let mut client = Client::new(settings, 1);
    let mut sent = Vec::new();
    client.begin(request, Duration::from_secs(1));
    loop {
        if let Some(answer) = client.poll(Duration::ZERO) {
            return (check.take_answer(answer), sent);
        }
        let effects = client.take_effects();
        assert!(!effects.is_empty(), "the client waits after {sent:?}");
        for effect in effects {
            match effect {
                Effect::Connect(id, _) => client.deliver(id, Event::Connected),
                Effect::Send(id, bytes) if !bytes.is_empty() => {
                    client.deliver(id, Event::Received(answers.get(sent.len()).map_or(OK, Vec::as_slice)));
                    sent.push(on_one_line(&String::from_utf8(bytes).unwrap()));
                }
                _ => {}
            }
        }
    }
}

/// Leaves out the headers that every request has.
fn on_one_line(request: &str) -> String {
    let usual = ["Host: web", "Accept: */*", "User-Agent: firedrill", "Content-Length"];
    let lines =
        request.lines().filter(|line| !line.is_empty() && !usual.iter().any(|it| line.starts_with(it)));
    Vec::from_iter(lines).join("|").replace(" HTTP/1.1", "")
}

fn answer(status: u16, headers: &[&str], body: &[u8]) -> Vec<u8> {
    let headers = String::from_iter(headers.iter().flat_map(|it| [it, "\r\n"]));
    [format!("HTTP/1.1 {status} Words\r\n{headers}Content-Length: {}\r\n\r\n", body.len()).as_bytes(), body]
        .concat()
}

fn file(text: &str) -> String {
    format!("{}{text}", hurl::FIRST_LINE)
}

/// Tests the lines below `[Asserts]`, each of which begins with `+` if it must hold and with `-` if it must not.
fn assert_verdicts(captures: &str, answer: &[u8], lines: &str) {
    for line in lines.trim().lines().map(str::trim) {
        let check = file(&format!(
            "GET http://WEB:80/a\nHTTP 200\n[Captures]\n{captures}\n[Asserts]\n{}",
            &line[1..]
        ));
        let (outcome, _) = attempt(&check, &[answer.to_vec()]);
        let is_right = match &outcome {
            Outcome::Passed => line.starts_with('+'),
            Outcome::Wrong(why) => line.starts_with('-') && why.contains("does not hold"),
            _ => false,
        };
        assert!(is_right, "{line}: {outcome:?}");
    }
}

#[test]
fn a_missing_value_meets_only_negated_predicates_and_an_error_meets_none() {
    let lines = r#"
        + jsonpath "$.error" not contains "lost"
        + jsonpath "$.error" not == 1
        + jsonpath "$.error" not isEmpty
        - jsonpath "$.error" != 1
        + jsonpath "$.error" not != 1
        - jsonpath "$.error" count not == 1
        + jsonpath "$.none" exists
        + jsonpath "$.object[0]" not exists
        + jsonpath "$.list['0']" not exists
        + regex "(absent)" not exists
        - regex "(absent)" toInt not exists
        - jsonpath "$.object" count not exists
        - xpath "string(//a[@id='b']/@href)" not exists"#;
    assert_verdicts("", &answer(200, &[], br#"{"none": null, "object": {"0": 1}, "list": [1]}"#), lines);
    let lines = r#"
        - jsonpath "$.error" not exists
        + xpath "string(//a[@id='c']/@href)" == ""
        + xpath "normalize-space(//a[@id='b']/@title)" == "x y""#;
    assert_verdicts("", &answer(200, &["Content-Type: text/html"], b"<a id=b title=' x  y '>"), lines);
}

#[test]
fn values_and_variables_keep_their_types() {
    let body =
        br#"{"half": 1.5, "n": 7, "text": "7", "padded": " 7", "list": [1.0], "yes": true, "code": "%ff"}"#;
    let lines = r#"
        + jsonpath "$.half" toInt == 1
        + jsonpath "$.text" toInt == 7.0
        - jsonpath "$.padded" toInt == 7
        + jsonpath "$.n" == {{value}}
        - jsonpath "$.text" == {{value}}
        + jsonpath "$.text" == "{{value}}"
        + jsonpath "$.text" == {{text}}
        - jsonpath "$.n" == {{text}}
        + jsonpath "$.list" == {{list}}
        + jsonpath "$.list" contains 1
        - jsonpath "$.text" contains 7
        - jsonpath "$.text" not contains 8
        - jsonpath "$.n" not isEmpty
        - jsonpath "$.text" not < 1
        + jsonpath "$.half" <= 1.5
        - jsonpath "$.yes" <= {{yes}}
        + jsonpath "$.code" urlDecode exists"#;
    let captures = "text: jsonpath \"$.text\"\nlist: jsonpath \"$.list\"\nyes: jsonpath \"$.yes\"";
    assert_verdicts(captures, &answer(200, &[], body), lines);
}

#[test]
fn headers_and_cookies_are_read_as_in_hurl() {
    let headers = [
        "Vary: a",
        "Vary: b",
        "Content-Type: text/plain; charset=ISO-8859-1",
        "Set-Cookie: id=1; httponly; Max-Age=60; Path=/x; Expires=Wed, 13 Jan 2038 22:23:01 GMT",
    ];
    let page = answer(200, &headers, b"caf\xe9");
    let lines = r#"
        + cookie "id[HttpOnly]" exists
        - cookie "id[HttpOnly]" not exists
        + cookie "id[Secure]" not exists
        + cookie "id[Expires]" exists
        + cookie "id[max-age]" == 60
        + cookie "id[Path]" == "/x"
        + cookie "id[Value]" == "1"
        + header "Vary" count == 2
        + header "Vary" contains "b"
        - header "Vary" == "a"
        + body == "café"
        + url == "http://web/a""#;
    assert_verdicts("", &page, lines);
    let passes = |response| {
        attempt(&file(&format!("GET http://web/\n{response}")), std::slice::from_ref(&page)).0
            == Outcome::Passed
    };
    assert_eq!(
        ["HTTP/1.1 200\nVary: b", "HTTP 200\nVary: c", "HTTP/1.0 200"].map(passes),
        [true, false, false]
    );
}

#[test]
fn each_program_follows_a_redirect_in_its_own_way() {
    let put = file("PUT http://web/\n[Options]\nlocation: true\n[1]");
    let cases = [
        ("curl -L -d a web", 302, "GET /next"),
        ("curl -L -X POST -d a web", 302, "POST /next"),
        ("curl -L -X PUT -d a web", 303, "PUT /next"),
        ("curl -L -I web", 303, "HEAD /next"),
        ("curl -L -H 'Content-Type: a/b' -d a web", 301, "GET /next|Content-Type: a/b"),
        ("curl -L -d a web", 300, "POST /next|Content-Type: application/x-www-form-urlencoded|a"),
        (&put, 302, "GET /next"),
        (&put, 307, "PUT /next|Content-Type: application/json|[1]"),
    ];
    for (check, status, expected) in cases {
        assert_eq!(attempt(check, &[answer(status, &["Location: /next"], b"")]).1[1], expected, "{check}");
    }
    let elsewhere = answer(302, &["Location: http://web:81/"], b"");
    assert_eq!(attempt("curl -L -u a:b -H 'Cookie: c=d' web", &[elsewhere]).1[1], "GET /");
}

#[test]
fn options_of_curl_combine_as_in_curl() {
    let cases = [
        ("curl http://me:p%40ss@web", "GET /|Authorization: Basic bWU6cEBzcw=="),
        ("curl http://me:$LOGIN_WORD@web", "GET /|Authorization: Basic bWU6cEBzcw=="),
        ("curl http://me@web", "GET /|Authorization: Basic bWU6"),
        ("curl -u a:b http://me:c@web", "GET /|Authorization: Basic YTpi"),
        ("curl -u a:b -H 'Authorization: Own' web", "GET /|Authorization: Own"),
        ("curl -u a:b -H Authorization: -H Content-Type: -d a web", "POST /|a"),
        ("curl -A a -A b -b c=1 -H 'Cookie: d=2' web", "GET /|User-Agent: b|Cookie: d=2"),
        ("curl -G -d a=1 'web/x/../y?#top'", "GET /y?a=1"),
        ("curl -X POST -I web", "POST /"),
        ("curl -g 'web/{a,b}'", "GET /{a,b}"),
    ];
    for (check, expected) in cases {
        assert_eq!(attempt(check, &[]).1, [expected], "{check}");
    }
}

#[test]
fn a_refusal_names_the_secure_cookie_that_plain_http_has_lost() {
    let answers =
        [answer(200, &["Set-Cookie: id=1; Secure", "Set-Cookie: a=2; Path=/b"], b""), answer(403, &[], b"")];
    let (outcome, sent) = attempt("curl web/in && curl web/orders", &answers);
    assert_eq!(sent, ["GET /in", "GET /orders"]);
    assert!(matches!(&outcome, Outcome::Failed(why) if why.contains("cookie id is `Secure`")), "{outcome:?}");
}

#[test]
fn each_new_uuid_is_another_one() {
    let (_, sent) =
        attempt(&file("POST http://web/\n`{{newUuid}} {{newUuid}}`\nPOST http://web/\n`{{newUuid}}`"), &[]);
    let uuids = sent.iter().flat_map(|it| it.split(['|', ' '])).filter(|it| it.len() == 36);
    assert_eq!(std::collections::BTreeSet::from_iter(uuids).len(), 3, "{sent:?}");
}
