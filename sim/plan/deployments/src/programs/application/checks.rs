//! Reads the checks of the user's application.

use crate::programs::description::BuiltInClient;
use firedrill_engine::topology::TestedApplication;
use serde_json::json;

/// A value of one of the three options, or of their hints.
pub(crate) struct Line<'a> {
    pub(crate) text: &'a str,
    /// The name of the option.
    pub(crate) option: &'static str,
    /// Whether it is no command.
    pub(crate) is_request: bool,
}

impl Line<'_> {
    pub(crate) fn is_invariant(&self) -> bool {
        self.option == "invariant"
    }
}

/// Takes the checks, the tests and the invariants.
pub(crate) fn lines(all: [&[String]; 3]) -> impl Iterator<Item = Line<'_>> {
    ["check", "test", "invariant"].into_iter().zip(all).flat_map(|(option, texts)| {
        let is_request =
            move |text: &str| option == "check" || option != "test" && super::notation::is_request(text);
        texts.iter().map(move |text| Line { text, option, is_request: is_request(text) })
    })
}

pub(crate) fn lines_of(application: &TestedApplication) -> impl Iterator<Item = Line<'_>> {
    lines([&application.check, &application.test, &application.invariant])
}

const CHECK_FORM: &str = "write a URL such as http://web:8000/orders, `POST URL BODY`, a command of curl, or a file that ends in .hurl";

/// The parts of `[METHOD] URL [BODY]`.
pub(super) struct Parts {
    pub(super) method: String,
    pub(super) is_secure: bool,
    pub(super) server: String,
    pub(super) path: String,
    pub(super) body: String,
}

impl Parts {
    pub(super) fn content_type(&self) -> Option<&'static str> {
        let is_json = self.body.starts_with(['{', '[']);
        (!self.body.is_empty()).then_some(if is_json {
            "application/json"
        } else {
            "application/x-www-form-urlencoded"
        })
    }
}

pub(super) fn parts_of(check: &str) -> Result<Parts, String> {
    // A space ends the URL, unless it only pads the name of a variable.
    let padded = regex_lite::Regex::new(r"\{\{\s*(\w+)\s*\}\}").expect("the pattern is valid");
    let check = &padded.replace_all(check, "{{${1}}}");
    let first_word = |text: &'_ str| {
        let (word, rest) = text.trim().split_once(char::is_whitespace).unwrap_or((text.trim(), ""));
        (word.to_owned(), rest.trim().to_owned())
    };
    let (first, rest) = first_word(check);
    let (method, (url, body)) =
        if first.contains("://") { ("GET".to_owned(), (first, rest)) } else { (first, first_word(&rest)) };
    let (scheme, rest) = url.split_once("://").ok_or(CHECK_FORM)?;
    let (port, is_secure) = match &*scheme.to_ascii_lowercase() {
        "http" => (80, false),
        "https" => (443, true),
        _ => return Err(CHECK_FORM.to_owned()),
    };
    let (server, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    if server.contains('@') {
        return Err("a URL cannot have a login: write `curl -u name:$PASSWORD URL`".to_owned());
    }
    let (host, port) =
        server.rsplit_once(':').map_or((server, Some(port)), |(host, port)| (host, port.parse::<u16>().ok()));
    let is_method = method.chars().all(|it| it.is_ascii_alphabetic())
        && (body.is_empty() || !method.eq_ignore_ascii_case("GET"));
    if host.is_empty() || !is_method {
        return Err(CHECK_FORM.into());
    }
    let port = port.ok_or(CHECK_FORM)?;
    let path = format!("/{}", path.strip_prefix('/').unwrap_or(path));
    Ok(Parts { method: method.to_ascii_uppercase(), is_secure, server: format!("{host}:{port}"), path, body })
}

/// Whether a text has a URL with a password, or a field such as `token`, whose value does not come from a variable.
pub(crate) fn has_written_secret(text: &str) -> bool {
    const NAME: &str = r"(?:pass(?:word|wd|phrase)(?:\d|_?confirm\w*)?|\bpwd|\bpass|token|secret|(?:api|secret|access)[-_]?key)";
    const LITERAL: &str = r#"[^$&\s"'{\\]"#;
    // The name is that of a parameter, of a key in JSON, or of a part of a form.
    let after_name = r#"(?:(?:\]|%5D)?=|\\?"\s*:\s*\\?"|"\r\n\r\n)"#;
    let of_curl = r#"\bcurl\b.*\s(?:-[a-z]*u|--user)\s*["']?[\w.@-]+:"#;
    let pattern =
        format!(r"(?i){of_curl}{LITERAL}|{NAME}{after_name}{LITERAL}|://[^/\s:@]*:{LITERAL}[^/\s@]*@");
    regex_lite::Regex::new(&pattern).expect("the pattern is valid").is_match(text)
}

/// Returns the client for `[METHOD] URL [BODY]`. Its request is an append, and every read fails.
pub(crate) fn client_of(check: &str) -> Result<BuiltInClient, String> {
    let parts = parts_of(check)?;
    let path = &parts.path;
    let tls = parts.is_secure.then(|| json!({}));
    let mut append = json!({ "method": parts.method, "path": path });
    if let Some(kind) = parts.content_type() {
        append["headers"] = json!({ "Content-Type": kind });
        append["body"] = json!(parts.body);
    }
    let requests = json!({ "append": append, "read_list": { "path": path, "failed": [{ "matches": "^" }] } });
    let client = json!({ "protocol": "http", "servers": [parts.server], "requests": requests, "tls": tls });
    let client: BuiltInClient = serde_json::from_value(client).map_err(|_| CHECK_FORM)?;
    client.settings(&Default::default()).map_err(String::from)?;
    Ok(client)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_may_stand_in_a_command_only_as_a_variable() {
        let lines = [
            "web curl http://u:p@web/",
            r#"web curl -d "{\"password\": \"a\"}" web"#,
            "web curl http://u:$P@web/?token=$T",
            "web curl http://web:80/a@b",
        ];
        assert_eq!(lines.map(has_written_secret), [true, true, false, false]);
    }

    #[test]
    fn a_check_is_a_url_with_an_optional_method_and_body() {
        let read = |check| {
            let client = json!(client_of(check).ok()?);
            let request = &client["requests"]["append"];
            Some(
                format!(
                    "{} {} {} {}",
                    client["servers"][0], request["method"], request["path"], request["body"]
                )
                .replace('"', ""),
            )
        };
        assert_eq!(read("HTTP://web?a=1").unwrap(), "web:80 GET /?a=1 null");
        assert_eq!(read(" post  https://web:8443/orders  a=1 b").unwrap(), "web:8443 POST /orders a=1 b");
        let wrong = [
            "web:8000/",
            "ftp://web/",
            "http://web:x/",
            "http:///",
            "http://a:b@web/",
            "http://web/ body",
            "POST",
            "",
        ];
        assert_eq!(wrong.map(read), [const { None }; 8]);
    }
}
