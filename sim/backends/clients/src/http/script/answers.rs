//! Reads values from a response, as the queries and filters of Hurl 8.0 do.

use super::Url;
use super::cookies::{SetCookie, date_in};
use super::html::{Selector, unescaped};
use crate::http::link::Response;
use regex_lite::Regex;
use serde_json::Value;

#[derive(Clone)]
pub struct Query {
    pub source: Source,
    pub filters: Vec<Filter>,
}

#[derive(Clone)]
pub enum Source {
    Status,
    /// The version of HTTP, such as `1.1`.
    Version,
    Url,
    Body,
    /// A text, or a list if the response has several headers of this name.
    Header(String),
    /// The list of the values of all headers of this name.
    Headers(String),
    Cookie(String, CookiePart),
    Json(Vec<JsonStep>),
    Attribute {
        selector: Selector,
        normalizes_space: bool,
    },
}

#[derive(Clone, Copy)]
pub enum CookiePart {
    Value,
    /// The attribute of this name, which has a text.
    Text(&'static str),
    MaxAge,
    /// Hurl gives this part a type that JSON lacks, so only its existence can be tested.
    Expires,
    /// The attribute of this name, which has no value. Only its existence can be tested.
    Flag(&'static str),
}

#[derive(Clone)]
pub enum JsonStep {
    Member(String),
    Index(usize),
}

#[derive(Clone)]
pub enum Filter {
    /// Takes the first group of the first match.
    Regex(Regex),
    Count,
    ToInt,
    UrlDecode,
    HtmlUnescape,
}

/// A query can find nothing, which `not` accepts. An error fails every assert.
pub(super) type Found = Result<Option<Value>, String>;

impl CookiePart {
    fn of(self, cookie: &SetCookie<'_>) -> Found {
        let text = |name| cookie.all(name).next().flatten();
        Ok(match self {
            CookiePart::Value => Some(cookie.value.into()),
            CookiePart::Text(name) => text(name).map(Value::from),
            CookiePart::MaxAge => {
                cookie.all("max-age").find_map(|it| it?.parse::<i64>().ok()).map(Value::from)
            }
            CookiePart::Expires if text("expires").is_some_and(|it| date_in(it).is_none()) => {
                return Err("the cookie's `Expires` is no date".to_owned());
            }
            CookiePart::Expires => text("expires").map(Value::from),
            CookiePart::Flag(name) => cookie.all(name).any(|it| it.is_none()).then_some(true.into()),
        })
    }
}

impl Source {
    fn find(&self, url: &Url, response: &Response) -> Found {
        let headers = |name: &str| Vec::from_iter(response.all(&name.to_ascii_lowercase()).map(Value::from));
        Ok(match self {
            Source::Status => Some(response.status.into()),
            Source::Version => Some(if response.is_http_1_0 { "1.0" } else { "1.1" }.into()),
            Source::Url => Some(url.normalized().into()),
            Source::Body => Some(response.decoded()?.into()),
            Source::Header(name) => match headers(name) {
                several if several.len() > 1 => Some(several.into()),
                mut one => one.pop(),
            },
            Source::Headers(name) => Some(headers(name).into()),
            Source::Cookie(name, part) => {
                let mut all = response.all("set-cookie").filter_map(SetCookie::parse);
                return all.find(|it| it.name == name).map_or(Ok(None), |it| part.of(&it));
            }
            Source::Json(path) => {
                let all: Value =
                    serde_json::from_str(&response.decoded()?).map_err(|_| "the answer is no JSON")?;
                let found = path.iter().try_fold(&all, |value, step| match step {
                    JsonStep::Member(name) => value.get(name),
                    JsonStep::Index(index) => value.get(index),
                });
                found.cloned()
            }
            Source::Attribute { selector, normalizes_space } => {
                let kind = response.header("content-type").unwrap_or_default().to_ascii_lowercase();
                let text = selector.find(&response.decoded()?, kind.starts_with("text/html"))?;
                let normalized = || Vec::from_iter(text.split_ascii_whitespace()).join(" ");
                Some(if *normalizes_space { normalized() } else { text }.into())
            }
        })
    }
}

impl Query {
    pub(super) fn find(&self, url: &Url, response: &Response) -> Found {
        let found = self.source.find(url, response)?;
        self.filters
            .iter()
            .try_fold(found, |value, filter| filter.apply(&value.ok_or("a filter gets no value")?))
    }
}

impl Filter {
    fn apply(&self, value: &Value) -> Found {
        let text = || value.as_str().ok_or("a filter needs a text");
        Ok(Some(match self {
            Filter::Regex(pattern) => {
                return Ok(pattern.captures(text()?).and_then(|it| Some(it.get(1)?.as_str().into())));
            }
            Filter::Count => value.as_array().ok_or("`count` needs a list")?.len().into(),
            Filter::ToInt => {
                let integer = match value {
                    Value::String(text) => text.parse().ok(),
                    _ if value.is_f64() => value.as_f64().map(|it| it as i64),
                    _ => value.as_i64(),
                };
                integer.ok_or("`toInt` needs a number, or a text that is an integer")?.into()
            }
            Filter::UrlDecode => percent_encoding::percent_decode_str(text()?).decode_utf8_lossy().into(),
            Filter::HtmlUnescape => unescaped(text()?, false)?.into(),
        }))
    }
}
