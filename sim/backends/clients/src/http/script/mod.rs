//! Sends the requests that check a web application, as a visitor who logs in once and keeps the cookies.
//!
//! `text` fills variables in, `url` follows addresses, `answers` reads values from a response, and `visit` does the work.

mod answers;
mod text;
mod url;
mod visit;

pub use answers::{Assert, Filter, Predicate, Query, Source};
pub use text::{Encoding, Part, TemplateError, Text, Variables};
pub use url::Url;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

#[derive(Default)]
#[non_exhaustive]
pub struct Script {
    /// These requests are sent before the first attempt, and again when the application has forgotten the visitor.
    pub login: Vec<ScriptedRequest>,
    pub repeated: Vec<ScriptedRequest>,
    pub variables: Variables,
}

/// One request, with the demands on its answer.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct ScriptedRequest {
    pub method: String,
    pub url: Text,
    pub headers: Vec<(String, Text)>,
    pub body: Text,
    /// The user and the password for basic authentication, joined by a colon.
    pub user: Option<Text>,
    pub follows_redirects: bool,
    pub accepts_any_certificate: bool,
    /// Without it, every status below 400 is right.
    pub status: Option<RangeInclusive<u16>>,
    pub captures: Vec<(String, Query)>,
    pub asserts: Vec<Assert>,
}

/// The state that a visitor keeps between attempts.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Session {
    is_logged_in: bool,
    /// The key is the host and the cookie's name.
    cookies: BTreeMap<(String, String), String>,
    captured: Variables,
}

#[derive(Clone)]
#[non_exhaustive]
pub struct Visitor {
    pub script: Arc<Script>,
    pub session: Session,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Passed,
    /// The application limits the rate of requests, and may have said how long to wait.
    Limited(Option<Duration>),
    /// The application has not answered, or has said that it cannot serve the request.
    Failed(String),
    /// The application has served the request, but its answer is not the expected one.
    Wrong(String),
}

impl Visitor {
    pub fn new(script: Script) -> Visitor {
        Visitor { script: script.into(), session: Session::default() }
    }
}

impl ScriptedRequest {
    /// Returns all texts in which variables can stand.
    pub fn texts(&self) -> impl Iterator<Item = &Text> {
        let expected = self.asserts.iter().filter_map(|it| it.predicate.operand());
        let headers = self.headers.iter().map(|(_, value)| value);
        [&self.url, &self.body].into_iter().chain(&self.user).chain(headers).chain(expected)
    }

    pub fn has_header(&self, name: &str) -> bool {
        self.headers.iter().any(|(own, _)| own.eq_ignore_ascii_case(name))
    }
}

// Both types hold secrets, which no log may show.
impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Session")
    }
}

impl std::fmt::Debug for Visitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Visitor")
    }
}
