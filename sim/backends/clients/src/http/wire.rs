//! Writes HTTP requests and finds the heads of messages, also for callers that move the bytes themselves.

/// With HTTP/1.0, a reply has no chunks and ends with its connection, so a caller needs only [`head_of`] to read it.
pub const HTTP_1_0: &str = "HTTP/1.0";
pub const HTTP_1_1: &str = "HTTP/1.1";

/// Returns a request with exactly these headers, in this order.
pub fn request(method: &str, path: &str, version: &str, headers: &[(&str, &str)], body: &str) -> Vec<u8> {
    let headers: String = headers.iter().flat_map(|(name, value)| [name, ": ", value, "\r\n"]).collect();
    format!("{method} {path} {version}\r\n{headers}\r\n{body}").into_bytes()
}

/// Returns the status code of a message and the length of its head, once that is complete. The code is 0 if there is none.
pub fn head_of(bytes: &[u8]) -> Option<(u16, usize)> {
    let length = memchr::memmem::find(bytes, b"\r\n\r\n")? + 4;
    let head = String::from_utf8_lossy(&bytes[..length]);
    Some((head.split_whitespace().nth(1).and_then(|code| code.parse().ok()).unwrap_or(0), length))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_has_only_the_given_headers() {
        assert_eq!(request("GET", "/a", HTTP_1_0, &[], ""), b"GET /a HTTP/1.0\r\n\r\n");
        assert_eq!(
            request("PUT", "/", HTTP_1_1, &[("Host", "db"), ("Content-Length", "1")], "x"),
            b"PUT / HTTP/1.1\r\nHost: db\r\nContent-Length: 1\r\n\r\nx"
        );
    }

    #[test]
    fn a_head_ends_at_the_first_empty_line() {
        let messages = ["HTTP/1.0 503 No\r\n\r\na\r\n\r\n", "HTTP/1.0 200 OK\r\n", "GET / HTTP/1.1\r\n\r\n"];
        assert_eq!(messages.map(|text| head_of(text.as_bytes())), [Some((503, 19)), None, Some((0, 18))]);
    }
}
