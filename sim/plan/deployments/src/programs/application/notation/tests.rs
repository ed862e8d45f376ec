use super::*;

/// Returns each request on one line, with a star before those of the login.
fn sent(check: &str) -> Vec<String> {
    let all = Requests::read(check).unwrap();
    let variables = Variables::from(
        [("value", "7"), ("key", "check"), ("WORD", "a&b")].map(|(a, b)| (a.to_owned(), b.to_owned())),
    );
    let line = |(at, it): (usize, &ScriptedRequest)| {
        let headers =
            it.headers.iter().filter(|it| !["Accept", "User-Agent"].contains(&&*it.0)).map(|it| &it.1);
        let kind = it.body_type.as_deref().map(Text::literal);
        let texts = [&it.url].into_iter().chain(&it.user).chain(headers).chain(&kind).chain([&it.body]);
        let texts = Vec::from_iter(texts.map(|it| it.fill(&variables))).join("|");
        format!("{}{} {texts}", if at < all.script.login.len() { "*" } else { "" }, it.method)
    };
    all.steps().enumerate().map(line).collect()
}

fn file(text: &str) -> String {
    format!("{}{text}", hurl::FIRST_LINE)
}

#[test]
fn a_plain_check_can_compute_with_its_value() {
    assert_eq!(
        sent("PUT http://web/{{key}} [{{ value | int + 1 }}]"),
        ["PUT http://web:80/check|application/json|[8]"]
    );
}

#[test]
fn commands_of_curl_are_read_as_a_shell_and_curl_would() {
    let line = "curl -sSc jar web/login --data-urlencode \"word=$WORD\" -d n={{ value }} && \\\r\n curl -b jar -XPUT \
        -u me:${WORD} -H 'X-Cost: $5' --json '{\"n\": {{ value }}}' http://web/a";
    assert_eq!(
        sent(line),
        [
            "*POST http://web/login|application/x-www-form-urlencoded|word=a%26b&n=7",
            "PUT http://web/a|me:a&b|$5|application/json|{\"n\": 7}"
        ]
    );
    assert_eq!(sent("curl -G -d b=2 'http://web/?a=1'"), ["GET http://web/?a=1&b=2|"]);
    assert_eq!(Requests::read("curl --rate 30/m web").unwrap().pause, Some(Duration::from_secs(2)));
}

#[test]
fn a_file_of_hurl_has_a_login_and_requests_to_repeat() {
    let text = "POST http://web/login # first\n[Form]\nuser[word]: {{WORD}}\nHTTP 302\n[Captures]\n\
        id: header \"Location\" regex /\\/(\\d+)/\n\n# firedrill: repeat\nPOST http://web/a\nX-Id: {{id}}\n[Query]\nq: a b\n\
        {\n\"n\": \"}{{value}}\"\n}\nHTTP 201\n[Asserts]\njsonpath \"$.all[0]['a b']\" count <= 1\n";
    let expected = [
        "*POST http://web/login|application/x-www-form-urlencoded|user%5Bword%5D=a%26b",
        "POST http://web/a?q=a%20b|{{id}}|application/json|{\n\"n\": \"}7\"\n}",
    ];
    assert_eq!(sent(&file(text)), expected);
    assert_eq!(sent(&file(&text.replace('\n', "\r\n"))), expected);
    let mut all = Requests::read(&file(text)).unwrap();
    assert!(all.resolve(&|_| None).unwrap_err().contains("`WORD`"));
    assert!(all.resolve(&|_| Some("a&b".to_owned())).unwrap().contains(&"a%26b".to_owned()));
    assert_eq!(all.title(), "POST http://web/a");
}

#[test]
fn nothing_that_is_unsupported_is_skipped() {
    let of_curl = [
        ("curl --retry 3 web", "--retry"),
        ("curl web | grep ok", "`|`"),
        ("curl -H \"A: $(cat a)\" web", "no shell"),
        ("curl -d @body web", "file"),
        ("curl -b jar web", "file"),
        ("curl 'web", "quote"),
        ("curl --rate 0/s web", "rate"),
        ("curl -s", "URL"),
        ("curl 'web/{a,b}'", "several URLs"),
        ("curl web/[1-3]", "several URLs"),
        ("curl -I -d a web", "--head"),
        ("curl -e 'a;auto' web", ";auto"),
        ("curl -F 'a=\"b\"' web", "--form-string"),
    ];
    let of_hurl = [
        ("[Options]\nretry: 3", "line 3: the option `retry`"),
        ("[Asserts]", "line 2: [Asserts] belongs after"),
        ("HTTP 200\n[Asserts]\nduration < 9", "`duration`"),
        ("HTTP 200\n[Asserts]\njsonpath \"$..a\" exists", "JSONPath"),
        ("HTTP 200\n[Captures]\na: body base64Decode", "`base64Decode`"),
        ("HTTP 200\n[Asserts]\njsonpath \"$['a','b']\" exists", "line 4: a JSONPath"),
        ("HTTP 200\n[Asserts]\njsonpath \"$.a.length()\" not exists", "line 4: a JSONPath"),
        ("HTTP 200\n[Asserts]\ncookie \"a[Colour]\" not exists", "line 4: a cookie has only"),
        ("HTTP 200\n[Asserts]\ncookie \"a[Secure]\" == true", "line 4: only `exists`"),
        ("HTTP 200\n[Captures]\na: cookie \"a[Expires]\"", "line 4: only `exists`"),
        ("HTTP 200\n[Asserts]\nbody == []", "line 4: a number"),
        ("HTTP 200\n[Asserts]\nstatus < 99999999999999999999", "line 4: a number"),
        ("HTTP 200\n[Asserts]\nstatus <= true", "line 4: only numbers"),
        ("HTTP 200\n[Asserts]\nbody startsWith 1", "line 4: a text"),
        ("HTTP 200\nHTTP 201", "line 3: a request can have only one"),
        ("# @cookie_storage_clear", "line 2: the commands"),
        ("HTTP 200\n{}", "only a request"),
        ("file,a.bin;", "not supported"),
        ("{", "does not end"),
        ("# firedrill: repeat", "no request"),
    ];
    let of_hurl = of_hurl.map(|(text, words)| (file(&format!("GET http://web/\n{text}")), words));
    for (check, words) in of_curl.map(|(line, words)| (line.to_owned(), words)).into_iter().chain(of_hurl) {
        let error = Requests::read(&check).err().unwrap_or_default();
        assert!(error.contains(words), "{check}: {error}");
    }
}

#[test]
fn a_secret_is_noticed_in_every_part_of_a_request() {
    let checks = [
        "curl -u me:X web",
        "curl http://me:X@web/",
        "curl -H 'Authorization: Bearer X' web",
        "curl -b session=X web",
        "curl -F password=X web",
        "curl -d log=me -d pwd=X web",
        "POST http://web/ {\"user\": {\"password\": \"X\"}}",
        "http://web/?Token=X",
    ];
    for check in checks {
        let has = |value| Requests::read(&check.replace('X', value)).unwrap().has_written_secret();
        assert_eq!(["made-up", "{{WORD}}"].map(has), [true, false], "{check}");
    }
    assert!(
        !Requests::read("POST http://web/ {\"key\": \"a\", \"projectKey\": \"b\"}")
            .unwrap()
            .has_written_secret()
    );
}
