//! Reads values from a response, and compares them with the expected ones. The words are those of Hurl.

use super::{Text, Url, Variables};
use crate::http::link::Response;
use regex_lite::Regex;
use serde_json::Value;
use std::cmp::Ordering;

#[derive(Clone)]
pub struct Query {
    pub source: Source,
    pub filters: Vec<Filter>,
}

#[derive(Clone)]
#[non_exhaustive]
pub enum Source {
    Status,
    Url,
    Body,
    Header(String),
    Cookie(String),
    /// A JSON pointer.
    Json(String),
    /// The attribute `wanted` of the first element with this tag whose attribute has a certain value.
    Attribute {
        tag: String,
        having: (String, String),
        wanted: String,
    },
}

#[derive(Clone)]
#[non_exhaustive]
pub enum Filter {
    /// Takes the first group of the first match.
    Regex(Regex),
    Count,
    ToInt,
    UrlDecode,
    HtmlUnescape,
}

#[derive(Clone)]
#[non_exhaustive]
pub enum Predicate {
    Exists,
    IsEmpty,
    /// The operand is JSON, and the value must stand in one of these relations to it.
    Compares(&'static [Ordering], Text),
    Contains(Text),
    StartsWith(Text),
    EndsWith(Text),
    Matches(Regex),
}

#[derive(Clone)]
pub struct Assert {
    pub query: Query,
    pub predicate: Predicate,
    pub is_negated: bool,
    /// The line of the user's file.
    pub written: String,
}

pub(super) fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Divides a header `Set-Cookie` into the name, the value and the attributes.
pub(super) fn cookie_in(header: &str) -> Option<(&str, &str, &str)> {
    let (pair, attributes) = header.split_once(';').unwrap_or((header, ""));
    pair.split_once('=').map(|(name, value)| (name.trim(), value.trim(), attributes))
}

fn unescaped(html: &str) -> String {
    let letter = |name: &str| match name {
        "amp" => Some('&'),
        "lt" => Some('<'),
        "gt" => Some('>'),
        "quot" => Some('"'),
        "apos" => Some('\''),
        _ => char::from_u32(match name.strip_prefix("#x") {
            Some(digits) => u32::from_str_radix(digits, 16).ok()?,
            None => name.strip_prefix('#')?.parse().ok()?,
        }),
    };
    let mut parts = html.split('&');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |all, part| {
        let known = part.split_once(';').and_then(|(name, rest)| Some(format!("{}{rest}", letter(name)?)));
        all + &known.unwrap_or_else(|| format!("&{part}"))
    })
}

/// Returns the attributes at the beginning of a text, up to the end of their tag.
fn attributes(mut text: &str) -> Vec<(String, String)> {
    let mut all = Vec::new();
    loop {
        text = text.trim_start_matches(|it: char| it.is_whitespace() || it == '/');
        let end = |text: &str, signs: &str| text.find(|it: char| it.is_whitespace() || signs.contains(it));
        let Some(length @ 1..) = end(text, "=>") else { return all };
        let (name, rest) = text.split_at(length);
        let (value, rest) = match rest.trim_start().strip_prefix('=').map(str::trim_start) {
            Some(it) if it.starts_with(['"', '\'']) => it[1..].split_once(&it[..1]).unwrap_or_default(),
            Some(it) => it.split_at(end(it, ">").unwrap_or(it.len())),
            None => ("", rest),
        };
        all.push((name.to_ascii_lowercase(), unescaped(value)));
        text = rest;
    }
}

fn attribute_in(html: &str, tag: &str, having: &(String, String), wanted: &str) -> Option<String> {
    let elements = html.split('<').filter_map(|it| it.split_once(char::is_whitespace));
    let elements = elements.filter(|(own, _)| tag == "*" || own.eq_ignore_ascii_case(tag));
    let found = elements.map(|(_, rest)| attributes(rest)).find(|all| all.contains(having))?;
    found.into_iter().find(|(name, _)| name == wanted).map(|(_, value)| value)
}

impl Query {
    pub(super) fn find(&self, url: &Url, response: &Response) -> Option<Value> {
        let value: Value = match &self.source {
            Source::Status => response.status.into(),
            Source::Url => format!("{}{}", url.origin(), url.target).into(),
            Source::Body => response.body.as_str().into(),
            Source::Header(name) => response.header(&name.to_ascii_lowercase())?.into(),
            Source::Cookie(name) => {
                response.all("set-cookie").filter_map(cookie_in).find(|it| it.0 == name)?.1.into()
            }
            Source::Json(path) => {
                serde_json::from_str::<Value>(&response.body).ok()?.pointer_mut(path)?.take()
            }
            Source::Attribute { tag, having, wanted } => {
                attribute_in(&response.body, tag, having, wanted)?.into()
            }
        };
        self.filters.iter().try_fold(value, |value, filter| filter.apply(&value))
    }
}

impl Filter {
    fn apply(&self, value: &Value) -> Option<Value> {
        Some(match self {
            Filter::Regex(pattern) => pattern.captures(value.as_str()?)?.get(1)?.as_str().into(),
            Filter::Count => value.as_array()?.len().into(),
            Filter::ToInt => plain(value).trim().parse::<i64>().ok()?.into(),
            Filter::UrlDecode => {
                percent_encoding::percent_decode_str(value.as_str()?).decode_utf8().ok()?.into()
            }
            Filter::HtmlUnescape => unescaped(value.as_str()?).into(),
        })
    }
}

fn order(value: &Value, other: &Value) -> Option<Ordering> {
    match (value, other) {
        (Value::Number(value), Value::Number(other)) => match value.as_i128().zip(other.as_i128()) {
            Some((value, other)) => Some(value.cmp(&other)),
            None => value.as_f64()?.partial_cmp(&other.as_f64()?),
        },
        (Value::String(value), Value::String(other)) => Some(value.cmp(other)),
        _ => (value == other).then_some(Ordering::Equal),
    }
}

impl Predicate {
    pub(super) fn operand(&self) -> Option<&Text> {
        use Predicate::{Compares, Contains, EndsWith, StartsWith};
        if let Compares(_, it) | Contains(it) | StartsWith(it) | EndsWith(it) = self {
            Some(it)
        } else {
            None
        }
    }

    /// Returns `None` for a value of a type to which it does not apply.
    pub(super) fn holds(&self, value: &Value, variables: &Variables) -> Option<bool> {
        let text = self.operand().map(|it| it.fill(variables)).unwrap_or_default();
        // A variable without quotes takes the type of the value.
        let is_bare =
            !text.starts_with('"') && self.operand().is_some_and(|it| it.variables().next().is_some());
        let operand: Option<Value> =
            if is_bare && value.is_string() { None } else { serde_json::from_str(&text).ok() };
        let operand = operand.unwrap_or_else(|| text.into());
        Some(match (self, value) {
            (Predicate::Exists, _) => true,
            (Predicate::IsEmpty, _) => ["\"\"", "[]", "{}"].contains(&&*value.to_string()),
            (Predicate::Compares([Ordering::Equal], _), _) => order(value, &operand) == Some(Ordering::Equal),
            (Predicate::Compares(wanted, _), _) => wanted.contains(&order(value, &operand)?),
            (Predicate::Contains(_), Value::Array(items)) => items.contains(&operand),
            (Predicate::Contains(_), _) => value.as_str()?.contains(&plain(&operand)),
            (Predicate::StartsWith(_), _) => value.as_str()?.starts_with(&plain(&operand)),
            (Predicate::EndsWith(_), _) => value.as_str()?.ends_with(&plain(&operand)),
            (Predicate::Matches(pattern), _) => pattern.is_match(value.as_str()?),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_token_is_found_however_its_element_is_written() {
        let having = ("name".to_owned(), "csrf".to_owned());
        let pages = [
            r#"<input name="user" value="no"><input type="hidden" name="csrf" value="a&#x2B;b&amp;" />"#,
            "<INPUT\n required Value = 'a+b&' name=csrf>",
        ];
        for page in pages {
            assert_eq!(attribute_in(page, "input", &having, "value").unwrap(), "a+b&");
        }
        assert_eq!(attribute_in("<input name=csrf> value=a ", "input", &having, "value"), None);
    }

    #[test]
    fn a_comparison_respects_the_types() {
        let at_most_one = Predicate::Compares(&[Ordering::Less, Ordering::Equal], Text::literal("1"));
        let held =
            [json!(1), json!(0.5), json!(2), json!("1")].map(|it| at_most_one.holds(&it, &Variables::new()));
        assert_eq!(held, [Some(true), Some(true), Some(false), None]);
    }
}
