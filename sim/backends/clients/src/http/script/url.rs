//! Reads the address of a request, and resolves the target of a redirect.

use crate::Address;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

const UNPRINTABLE: &AsciiSet = &CONTROLS.add(b' ');

#[derive(Clone)]
pub struct Url {
    pub is_secure: bool,
    pub server: Address,
    /// The host and the port as they were written, which the header `Host` repeats.
    pub(super) authority: String,
    /// The path with its query.
    pub target: String,
    /// The fragment with its `#`, which no request carries.
    fragment: String,
}

/// Resolves the segments `.` and `..` in a path, and returns it with a slash at its beginning.
fn without_dots(path: &str) -> String {
    let mut segments = Vec::new();
    for segment in path.strip_prefix('/').unwrap_or(path).split('/') {
        match segment {
            "." => {}
            ".." => _ = segments.pop(),
            name => segments.push(name),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        segments.push("");
    }
    format!("/{}", segments.join("/"))
}

impl Url {
    pub fn parse(text: &str) -> Option<Url> {
        let (text, fragment) = text.split_at(text.find('#').unwrap_or(text.len()));
        let (scheme, rest) = text.split_once("://")?;
        let is_secure = ["http", "https"].iter().position(|it| scheme.eq_ignore_ascii_case(it))? == 1;
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
        let with_port = || format!("{authority}:{}", if is_secure { 443 } else { 80 }).parse().ok();
        Some(Url {
            is_secure,
            server: authority.parse().ok().or_else(with_port)?,
            authority: authority.to_owned(),
            target: utf8_percent_encode(&(without_dots(path) + query), UNPRINTABLE).to_string(),
            fragment: fragment.to_owned(),
        })
    }

    fn scheme(&self) -> &'static str {
        if self.is_secure { "https" } else { "http" }
    }

    fn origin(&self) -> String {
        format!("{}://{}", self.scheme(), self.authority)
    }

    /// Returns the whole URL, with its host in lower case and without the default port.
    pub(super) fn normalized(&self) -> String {
        let origin = self.origin().to_ascii_lowercase();
        let origin = origin.strip_suffix(if self.is_secure { ":443" } else { ":80" }).unwrap_or(&origin);
        format!("{origin}{}{}", self.target, self.fragment)
    }

    pub(super) fn path(&self) -> &str {
        self.target.split('?').next().unwrap_or_default()
    }

    pub fn join(&self, location: &str) -> Option<Url> {
        if location.split(['/', '?', '#']).next()?.contains(':') {
            return Url::parse(location);
        }
        let folder = self.path().rsplit_once('/')?.0;
        Url::parse(&match location.as_bytes() {
            [b'/', b'/', ..] => format!("{}:{location}", self.scheme()),
            [b'/', ..] => format!("{}{location}", self.origin()),
            [] | [b'#', ..] => format!("{}{}{location}", self.origin(), self.target),
            [b'?', ..] => format!("{}{}{location}", self.origin(), self.path()),
            _ => format!("{}{folder}/{location}", self.origin()),
        })
    }

    /// Whether the path has one of these words, with or without a sign between their parts.
    pub(super) fn mentions(&self, words: &[&str]) -> bool {
        let path = self.path().to_ascii_lowercase();
        let parts = Vec::from_iter(path.split(|it: char| !it.is_ascii_alphabetic()));
        parts.iter().any(|it| words.contains(it)) || parts.windows(2).any(|it| words.contains(&&*it.concat()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_is_resolved_as_in_a_browser() {
        let base = Url::parse("http://web:8000/a/b/c?d").unwrap();
        let joined = |location| base.join(location).map(|it| format!("{}{}", it.server, it.target)).unwrap();
        assert_eq!(
            ["/x?to=http://y", "x y#top", "../x", "?e", "//other/x", "https://other"].map(joined),
            [
                "web:8000/x?to=http://y",
                "web:8000/a/b/x%20y",
                "web:8000/a/x",
                "web:8000/a/b/c?e",
                "other:80/x",
                "other:443/"
            ]
        );
        assert_eq!(
            ["#e", "x/../../y/.", "/../x?/.."].map(joined),
            ["web:8000/a/b/c?d", "web:8000/a/y/", "web:8000/x?/.."]
        );
        assert_eq!(base.join("HTTP://Web:80/A#b").unwrap().normalized(), "http://web/A#b");
        let is_login = |path| base.join(path).unwrap().mentions(&["login", "signin"]);
        assert_eq!(["/wp-login.php", "/users/sign_in", "/bloginfo"].map(is_login), [true, true, false]);
    }
}
