//! Writes the HTTP request of a probe or a hook, and follows its redirects as the kubelet does (`RedirectChecker` in `pkg/probe/http`).

use crate::view;
use firedrill_clients::http::script::Url;
use firedrill_clients::http::wire::{self, HTTP_1_1};
use std::net::SocketAddrV4;

/// A redirect in the reply to this many requests is a failure.
const REQUESTS_MAX: usize = 10;

#[derive(Clone)]
pub(super) struct Get {
    pub(super) to: SocketAddrV4,
    pub(super) is_secure: bool,
    /// The path with its query.
    target: String,
    /// The headers that the manifest gives.
    headers: Vec<(String, String)>,
    /// Counts this request and those that have led to it.
    requests: usize,
}

impl Get {
    pub(super) fn new(get: view::Target<'_>, to: SocketAddrV4) -> Get {
        Get {
            to,
            is_secure: get.scheme() == "HTTPS",
            target: format!("/{}", get.path().trim_start_matches('/')),
            headers: get.headers().map(|it| (it.name().to_owned(), it.value().to_owned())).collect(),
            requests: 1,
        }
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        let given = self.headers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let host = self.to.to_string();
        let usual =
            [("Host", &*host), ("User-Agent", "kube-probe/1.34"), ("Accept", "*/*"), ("Connection", "close")];
        let usual = usual
            .into_iter()
            .filter(|(name, _)| given.clone().all(|(own, _)| !own.eq_ignore_ascii_case(name)));
        wire::request("GET", &self.target, HTTP_1_1, &Vec::from_iter(usual.chain(given.clone())), "")
    }

    /// Returns the next request if the reply with this head redirects to the pod's own address. Any other reply is final.
    pub(super) fn redirected(&self, status: u16, head: &str) -> Result<Option<Get>, String> {
        let is_redirect = matches!(status, 301..=303 | 307 | 308);
        let (true, Some(location)) = (is_redirect, location_in(head)) else { return Ok(None) };
        let scheme = if self.is_secure { "https" } else { "http" };
        let next =
            Url::parse(&format!("{scheme}://{}{}", self.to, self.target)).and_then(|url| url.join(location));
        let Some(next) = next.filter(|url| url.server.host == self.to.ip().to_string()) else {
            return Ok(None);
        };
        if self.requests == REQUESTS_MAX {
            return Err(format!("{REQUESTS_MAX} redirects in a row"));
        }
        // Go keeps a header `Host` only for a relative location.
        let is_relative = Url::parse(location).is_none();
        let mut headers = self.headers.clone();
        headers.retain(|(name, _)| is_relative || !name.eq_ignore_ascii_case("Host"));
        Ok(Some(Get {
            to: SocketAddrV4::new(*self.to.ip(), next.server.port),
            is_secure: next.is_secure,
            target: next.target,
            headers,
            requests: self.requests + 1,
        }))
    }
}

fn location_in(head: &str) -> Option<&str> {
    let mut headers = head.lines().filter_map(|line| line.split_once(':'));
    let (_, location) = headers.find(|(name, _)| name.eq_ignore_ascii_case("Location"))?;
    Some(location.trim()).filter(|location| !location.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(path: &str, header: &str, value: &str) -> Get {
        let get = serde_json::json!({ "path": path, "httpHeaders": [{ "name": header, "value": value }] });
        Get::new(view::Target(&get), SocketAddrV4::new([10, 244, 1, 2].into(), 80))
    }

    fn follow(get: &Get, status: u16, location: &str) -> Result<Option<Get>, String> {
        get.redirected(status, &format!("HTTP/1.1 {status} Moved\r\nlocation: {location}\r\n\r\n"))
    }

    fn text(get: &Get) -> String {
        String::from_utf8(get.bytes()).unwrap()
    }

    #[test]
    fn a_header_of_the_probe_replaces_the_usual_one() {
        assert_eq!(
            text(&get("ready", "accept", "text/plain")),
            "GET /ready HTTP/1.1\r\nHost: 10.244.1.2:80\r\nUser-Agent: kube-probe/1.34\r\nConnection: close\r\naccept: text/plain\r\n\r\n"
        );
    }

    #[test]
    fn a_redirect_to_the_same_address_is_followed_with_any_port_and_scheme() {
        let first = get("/a/health", "Host", "web");
        let relative = text(&follow(&first, 301, "health/?full").unwrap().unwrap());
        assert!(
            relative.starts_with("GET /a/health/?full ") && relative.contains("Host: web\r"),
            "{relative}"
        );
        let absolute = follow(&first, 308, "https://10.244.1.2:8443/up").unwrap().unwrap();
        assert!(absolute.is_secure);
        assert!(text(&absolute).starts_with("GET /up HTTP/1.1\r\nHost: 10.244.1.2:8443\r"));
    }

    #[test]
    fn another_host_another_status_and_a_missing_location_are_final() {
        for (status, location) in [(302, "http://web/up"), (304, "/up"), (201, "/up"), (301, "")] {
            assert!(matches!(follow(&get("/", "Host", "web"), status, location), Ok(None)), "{status}");
        }
    }

    #[test]
    fn the_tenth_redirect_fails() {
        let tenth = (1..10).fold(get("/", "a", "b"), |get, _| follow(&get, 302, "/").unwrap().unwrap());
        assert_eq!(follow(&tenth, 302, "/").err().unwrap(), "10 redirects in a row");
    }
}
