//! Changes a request for the target of a redirect.

use super::Url;
use crate::http::link::Message;

/// The programs differ in the request that follows the statuses 301, 302 and 303.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Redirection {
    /// A `POST` becomes a `GET`, and after 303 so does every method but `HEAD`. Browsers do this, and curl without `-X`.
    #[default]
    Usual,
    /// The method stays, but the body is dropped. curl does this with `-X`.
    KeepsMethod,
    /// Every method becomes a `GET`. Hurl does this.
    AlwaysGets,
}

impl Redirection {
    pub(super) fn apply(self, message: &mut Message, status: u16, from: &Url, to: &Url) {
        let is_same_host = from.server.host.eq_ignore_ascii_case(&to.server.host);
        let is_same_origin =
            is_same_host && from.server.port == to.server.port && from.is_secure == to.is_secure;
        let is_dropped = |name: &str| match &*name.to_ascii_lowercase() {
            "authorization" | "cookie" => !is_same_origin,
            "host" => !is_same_host,
            _ => false,
        };
        message.headers.retain(|(name, _)| !is_dropped(name));
        let loses_body = match self {
            _ if !(301..=303).contains(&status) => false,
            Redirection::Usual => message.method == "POST" || status == 303 && message.method != "HEAD",
            Redirection::KeepsMethod => true,
            Redirection::AlwaysGets => message.method != "GET",
        };
        if loses_body {
            message.body = String::new();
        }
        if loses_body && self != Redirection::KeepsMethod {
            message.method = "GET".to_owned();
        }
    }
}
