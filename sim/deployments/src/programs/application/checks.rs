//! Defines what a scenario stores about the user's application, and reads its checks.

use crate::programs::description::BuiltInClient;
use firedrill_contract::settings;
use serde_json::{Value, json};

settings! {
    /// The application that `--check` and `--test` make the workload.
    #[non_exhaustive]
    pub struct TestedApplication {
        /// The values of `--check`. They apply in addition to the hint `check`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        check: Vec<String> = Vec::new(),
        /// The values of `--test`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        test: Vec<String> = Vec::new(),
        /// The containers that use the database during a check. In a description, these are the processes that may.
        members: Vec<String> = Vec::new(),
        /// The client libraries that were recognised in them.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        libraries: Vec<String> = Vec::new(),
        /// The reason why no run can be evidence. Only a real engine needs it, because a simulated run finds it out itself.
        #[serde(skip_serializing_if = "Option::is_none")]
        doubt: Option<String> = None,
    }
}

const CHECK_FORM: &str = "write a URL such as http://web:8000/orders, or `POST URL BODY`";

/// Returns the client for `[METHOD] URL [BODY]`. Its request is an append, and every read fails.
pub(crate) fn client_of(check: &str) -> Result<BuiltInClient, String> {
    let first_word = |text: &'_ str| {
        let (word, rest) = text.trim().split_once(char::is_whitespace).unwrap_or((text.trim(), ""));
        (word.to_owned(), rest.trim().to_owned())
    };
    let (first, rest) = first_word(check);
    let (method, (url, body)) =
        if first.contains("://") { ("GET".to_owned(), (first, rest)) } else { (first, first_word(&rest)) };
    let (scheme, rest) = url.split_once("://").ok_or(CHECK_FORM)?;
    let (port, tls) = match &*scheme.to_ascii_lowercase() {
        "http" => (80, Value::Null),
        "https" => (443, json!({})),
        _ => return Err(CHECK_FORM.to_owned()),
    };
    let (server, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    if server.contains('@') {
        return Err(
            "a URL cannot have a login: give `--test` a command that reads it from a variable".to_owned()
        );
    }
    let (host, port) =
        server.rsplit_once(':').map_or((server, Some(port)), |(host, port)| (host, port.parse::<u16>().ok()));
    let is_method = method.chars().all(|it| it.is_ascii_alphabetic())
        && (body.is_empty() || !method.eq_ignore_ascii_case("GET"));
    let port = port.filter(|_| !host.is_empty() && is_method).ok_or(CHECK_FORM)?;
    let path = format!("/{}", path.strip_prefix('/').unwrap_or(path));
    let mut append = json!({ "method": method.to_ascii_uppercase(), "path": path });
    if !body.is_empty() {
        let kind = if body.starts_with(['{', '[']) {
            "application/json"
        } else {
            "application/x-www-form-urlencoded"
        };
        (append["headers"], append["body"]) = (json!({ "Content-Type": kind }), json!(body));
    }
    let requests = json!({ "append": append, "read_list": { "path": path, "failed": [{ "matches": "^" }] } });
    let client = json!({ "protocol": "http", "servers": [format!("{host}:{port}")], "requests": requests, "tls": tls });
    let client: BuiltInClient = serde_json::from_value(client).map_err(|_| CHECK_FORM)?;
    client.settings(&Default::default()).map_err(String::from)?;
    Ok(client)
}

#[cfg(test)]
mod tests {
    use super::*;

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
