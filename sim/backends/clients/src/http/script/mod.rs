//! Sends the requests that check a web application, as a visitor who logs in once and keeps the cookies.
//!
//! `text` fills variables in, `url` follows addresses, `redirects` and `cookies` change the following requests, `answers` and `html`
//! read values from a response, `predicates` tests them, and `visit` does the work.

mod answers;
mod cookies;
mod html;
mod predicates;
mod redirects;
mod text;
mod url;
mod visit;

pub use answers::{CookiePart, Filter, JsonStep, Query, Source};
pub use html::Selector;
pub use predicates::{Assert, Operand, Predicate};
pub use redirects::Redirection;
pub use text::{Encoding, Part, TemplateError, Text, Variables};
pub use url::Url;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

#[derive(Default)]
pub struct Script {
    /// These requests are sent before the first attempt, and again when the application has forgotten the visitor.
    pub login: Vec<ScriptedRequest>,
    pub repeated: Vec<ScriptedRequest>,
    pub variables: Variables,
    /// The names of the variables that are texts even if they look like numbers.
    pub secrets: BTreeSet<String>,
}

/// One request, with the demands on its answer.
#[derive(Clone, Default)]
pub struct ScriptedRequest {
    pub method: String,
    pub url: Text,
    pub headers: Vec<(String, Text)>,
    pub body: Text,
    /// The type of the body, unless a header names one. Unlike that header, it is dropped with the body after a redirect.
    pub body_type: Option<String>,
    /// The user and the password for basic authentication, joined by a colon.
    pub user: Option<Text>,
    pub follows_redirects: bool,
    pub redirection: Redirection,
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
    cookies: cookies::Jar,
    captured: predicates::Values,
}

#[derive(Clone)]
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
        let expected = self.asserts.iter().filter_map(|it| it.predicate.operand()?.text());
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
