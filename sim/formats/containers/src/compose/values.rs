//! Reads single values in the forms that Compose accepts. Each function marks the value as used.

use firedrill_files::input::yaml::{Cursor, Style, Value};
use firedrill_files::input::{Error, limits};
use serde_json::Value as Json;
use std::collections::BTreeSet;
use std::time::Duration;

/// The key of the hints for Firedrill.
pub(crate) const HINTS: &str = "x-firedrill";

/// Takes a text that is not empty.
pub(crate) fn text(at: Cursor<'_>) -> Option<String> {
    at.text().filter(|text| !text.is_empty()).map(str::to_owned)
}

/// Keeps the first of the items with the same key. Compose does so in most lists, because a later file may repeat an item.
pub(crate) fn distinct<T, K: Ord>(items: impl IntoIterator<Item = T>, key: impl Fn(&T) -> K) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.into_iter().filter(|item| seen.insert(key(item))).collect()
}

pub(crate) fn distinct_texts(at: Cursor<'_>) -> Vec<String> {
    distinct(at.texts(), String::clone)
}

/// Takes a value with `parse`. `form` completes the advice "write ...".
pub(crate) fn parsed<T>(
    at: Cursor<'_>,
    form: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>, Error> {
    text(at).map(|text| parse(&text).ok_or_else(|| invalid(at, form))).transpose()
}

/// Returns the error for an invalid value. It does not quote the value, which may be a password.
pub(crate) fn invalid(at: Cursor<'_>, form: &str) -> Error {
    at.error("this value is not valid", &format!("write {form}"))
}

/// Fails if a list that has `count` items may not grow. Lookups in such lists take linear time.
pub(crate) fn check_count(at: Cursor<'_>, count: usize, what: &str) -> Result<(), Error> {
    match count < limits::REPLICAS as usize {
        true => Ok(()),
        false => Err(limits::exceeded(&at.place(), &format!("{} {what}", limits::REPLICAS))),
    }
}

/// Takes a boolean, which may stand in quotes.
pub(crate) fn flag(at: Cursor<'_>, default: bool) -> Result<bool, Error> {
    let parse = |text: &str| match &*text.to_lowercase() {
        "true" | "yes" | "y" | "on" => Some(true),
        "false" | "no" | "n" | "off" => Some(false),
        _ => None,
    };
    Ok(parsed(at, "`true` or `false`", parse)?.unwrap_or(default))
}

/// Reads a duration such as `1m30s`, or `None` if the key is absent. Only `0` needs no unit.
pub(crate) fn duration(at: Cursor<'_>) -> Result<Option<Duration>, Error> {
    parsed(at, "a duration with a unit, such as 10s or 1m30s", |mut rest| {
        let mut nanos = 0.0;
        if rest == "0" {
            rest = "";
        }
        while !rest.is_empty() {
            let (number, after) = rest.split_at(rest.find(|c| !is_numeric(c))?);
            let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
            let factor = match unit {
                "ns" => 1.0,
                "us" | "µs" | "μs" => 1e3,
                "ms" => 1e6,
                "s" => 1e9,
                "m" => 60e9,
                "h" => 3_600e9,
                "d" => 86_400e9,
                "w" => 604_800e9,
                _ => return None,
            };
            nanos += number.parse::<f64>().ok()? * factor;
            rest = after;
        }
        (nanos < i64::MAX as f64).then(|| Duration::from_nanos(nanos.round() as u64))
    })
}

fn is_numeric(c: char) -> bool {
    c.is_ascii_digit() || c == '.'
}

/// Takes a number of bytes. Zero means that there is no limit.
pub(crate) fn size(at: Cursor<'_>) -> Result<Option<u64>, Error> {
    Ok(parsed(at, "a size such as 512m or 2g", bytes)?.filter(|size| *size > 0))
}

/// Parses a size. All of Docker's units are powers of 1,024.
pub(crate) fn bytes(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c| !is_numeric(c)).unwrap_or(text.len()));
    let unit = unit.trim_start().to_lowercase();
    let unit = unit.strip_suffix("ib").or(unit.strip_suffix('b')).unwrap_or(&unit);
    let power = ["", "k", "m", "g", "t", "p"].iter().position(|known| *known == unit)?;
    Some((number.parse::<f64>().ok()? * (1u64 << (10 * power)) as f64) as u64)
}

/// Takes permissions. A number follows the rules of YAML, and a text is octal.
pub(crate) fn mode(at: Cursor<'_>) -> Result<Option<u32>, Error> {
    parsed(at, "permissions such as 0440", |text| {
        u32::try_from(at.peek_integer().or_else(|| i64::from_str_radix(text, 8).ok())?).ok()
    })
}

/// Takes everything at and below a position.
pub(crate) fn json(at: Cursor<'_>) -> Json {
    at.mark_used();
    match at.node().map(|node| &node.value) {
        None | Some(Value::Null) => Json::Null,
        Some(Value::Scalar(text, _)) => typed(at).unwrap_or_else(|| text.as_str().into()),
        Some(Value::List(_)) => at.items().map(json).collect(),
        Some(Value::Map(_)) => at.fields().map(|(key, field)| (key, json(field))).collect(),
    }
}

/// Returns the number or boolean that a scalar without quotes means to Compose, for which `yes` is a text.
fn typed(at: Cursor<'_>) -> Option<Json> {
    let Value::Scalar(text, Style::Plain) = &at.node()?.value else { return None };
    match text.as_str() {
        "true" | "True" | "TRUE" => Some(true.into()),
        "false" | "False" | "FALSE" => Some(false.into()),
        _ => at.peek_integer().map(Json::from).or_else(|| {
            text.parse::<f64>().ok().filter(|number| text.contains('.') && number.is_finite()).map(Json::from)
        }),
    }
}
