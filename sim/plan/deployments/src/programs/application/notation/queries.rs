//! Reads the captures and the asserts of a file of Hurl.

use firedrill_clients::http::script::{Assert, Encoding, Filter, Predicate, Query, Source, Text};
use regex_lite::Regex;
use std::cmp::Ordering::{Equal, Greater, Less};

/// The rest of a line.
struct Words<'a>(&'a str);

/// Reads a text up to the sign `end`, and returns it with the text after that sign, if the sign occurs.
pub(super) fn unescape(text: &str, end: char) -> Result<(String, Option<&str>), String> {
    let mut read = String::new();
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match (letter, (letter == '\\').then(|| letters.next()).flatten()) {
            _ if letter == end => return Ok((read, Some(letters.as_str()))),
            (_, None) => read.push(letter),
            // A pattern between slashes keeps its own escapes.
            (_, Some(next)) if end == '/' && next != '/' => read.extend([letter, next]),
            (_, Some('n')) => read.push('\n'),
            (_, Some('r')) => read.push('\r'),
            (_, Some('t')) => read.push('\t'),
            (_, Some(next)) if "\\\"#:/`".contains(next) => read.push(next),
            (_, Some(next)) => {
                return Err(format!("the escape `\\{next}` is not supported: write two backslashes for one"));
            }
        }
    }
    Ok((read, None))
}

/// Turns a JSONPath that names one value into a JSON pointer.
fn pointer_of(path: &str) -> Option<String> {
    let mut rest = path.strip_prefix('$')?;
    let mut pointer = String::new();
    while !rest.is_empty() {
        let (name, after) = if let Some(quoted) = rest.strip_prefix("['") {
            quoted.split_once("']")?
        } else if let Some(index) = rest.strip_prefix(".[").or(rest.strip_prefix('[')) {
            index.split_once(']').filter(|it| it.0.parse::<usize>().is_ok())?
        } else {
            let name = rest.strip_prefix('.')?;
            Some(name.split_at(name.find(['.', '[']).unwrap_or(name.len())))
                .filter(|it| !["", "*"].contains(&it.0))?
        };
        pointer += &format!("/{}", name.replace('~', "~0").replace('/', "~1"));
        rest = after;
    }
    Some(pointer)
}

fn attribute_of(xpath: &str) -> Option<Source> {
    let form =
        r#"^(?:string|normalize-space)\(\s*//([\w*-]+)\[@([\w-]+)\s*=\s*['"]([^'"]*)['"]\]/@([\w-]+)\s*\)$"#;
    let (_, [tag, name, value, wanted]) = Regex::new(form).ok()?.captures(xpath)?.extract();
    let having = (name.to_ascii_lowercase(), value.to_owned());
    Some(Source::Attribute { tag: tag.to_owned(), having, wanted: wanted.to_ascii_lowercase() })
}

impl<'a> Words<'a> {
    fn peek(&self) -> &'a str {
        self.0.split_whitespace().next().filter(|it| !it.starts_with('#')).unwrap_or_default()
    }

    fn word(&mut self) -> &'a str {
        let word = self.peek();
        self.0 = &self.0.trim_start()[word.len()..];
        word
    }

    fn between(&mut self, sign: char) -> Result<String, String> {
        let missing = "a text in double quotes must follow";
        let (text, rest) = unescape(self.0.trim_start().strip_prefix(sign).ok_or(missing)?, sign)?;
        self.0 = rest.ok_or(missing)?;
        Ok(text)
    }

    /// Reads the argument of a query, which is compiled before any variable has a value.
    fn constant(&mut self) -> Result<String, String> {
        let text = self.between(if self.peek().starts_with('/') { '/' } else { '"' })?;
        if text.contains("{{") {
            Err("a query or a pattern cannot have a variable".to_owned())
        } else {
            Ok(text)
        }
    }

    fn pattern(&mut self) -> Result<Regex, String> {
        Regex::new(&self.constant()?).map_err(|why| format!("the pattern is invalid: {why}"))
    }

    /// Reads the operand of a predicate as JSON.
    fn operand(&mut self) -> Result<Text, String> {
        if self.peek().starts_with('"') {
            let quoted = serde_json::json!(self.between('"')?).to_string();
            return Ok(Text::from_template(&quoted, Encoding::Json)?);
        }
        let text = std::mem::take(&mut self.0).split('#').next().unwrap_or_default().trim();
        match text.starts_with("{{") || serde_json::from_str::<serde_json::Value>(text).is_ok() {
            true => Ok(Text::from_template(text, Encoding::None)?),
            false => {
                Err("a number, `true`, `false`, `null` or a text in double quotes must follow".to_owned())
            }
        }
    }

    fn source(&mut self) -> Result<Source, String> {
        Ok(match if self.peek() == "regex" { "body" } else { self.word() } {
            "status" => Source::Status,
            "url" => Source::Url,
            "body" => Source::Body,
            "header" => Source::Header(self.constant()?),
            "cookie" => Source::Cookie(self.constant()?),
            "jsonpath" => Source::Json(
                pointer_of(&self.constant()?)
                    .ok_or("a JSONPath can only name one value, as `$.items[0].id` does")?,
            ),
            "xpath" => attribute_of(&self.constant()?).ok_or(
                "an XPath must have the form `string(//input[@name='token']/@value)`. Otherwise use `regex`",
            )?,
            other => return Err(unsupported(other)),
        })
    }

    fn query(&mut self) -> Result<Query, String> {
        let mut query = Query { source: self.source()?, filters: Vec::new() };
        loop {
            let before = self.0;
            query.filters.push(match self.word() {
                "regex" => Filter::Regex(
                    Some(self.pattern()?)
                        .filter(|it| it.captures_len() > 1)
                        .ok_or("`regex` needs a group in brackets")?,
                ),
                "count" => Filter::Count,
                "toInt" => Filter::ToInt,
                "urlDecode" => Filter::UrlDecode,
                "htmlUnescape" => Filter::HtmlUnescape,
                _ => {
                    self.0 = before;
                    return Ok(query);
                }
            });
        }
    }

    fn end<T>(&mut self, read: T) -> Result<T, String> {
        if self.peek().is_empty() { Ok(read) } else { Err(unsupported(self.word())) }
    }
}

fn unsupported(word: &str) -> String {
    let what = if word.is_empty() {
        "the line ends too early".to_owned()
    } else {
        format!("`{word}` is not supported")
    };
    format!("{what}. `firedrill manual checks` lists the queries, filters and predicates")
}

pub(super) fn capture(text: &str) -> Result<Query, String> {
    let mut words = Words(text);
    words.query().and_then(|query| words.end(query))
}

pub(super) fn assert(line: &str) -> Result<Assert, String> {
    let mut words = Words(line);
    let query = words.query()?;
    let first = words.word();
    let name = if first == "not" { words.word() } else { first };
    let predicate = match name {
        "==" | "!=" => Predicate::Compares(&[Equal], words.operand()?),
        "<" => Predicate::Compares(&[Less], words.operand()?),
        "<=" => Predicate::Compares(&[Less, Equal], words.operand()?),
        ">" => Predicate::Compares(&[Greater], words.operand()?),
        ">=" => Predicate::Compares(&[Greater, Equal], words.operand()?),
        "contains" => Predicate::Contains(words.operand()?),
        "startsWith" => Predicate::StartsWith(words.operand()?),
        "endsWith" => Predicate::EndsWith(words.operand()?),
        "matches" => Predicate::Matches(words.pattern()?),
        "exists" => Predicate::Exists,
        "isEmpty" => Predicate::IsEmpty,
        other => return Err(unsupported(other)),
    };
    words.end(Assert {
        query,
        predicate,
        is_negated: (first == "not") != (name == "!="),
        written: line.to_owned(),
    })
}
