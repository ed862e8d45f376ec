//! Converts between BSON and JSON. Binary data is written from `{"$binary": TEXT}`, and read as a text.

use crate::failure::text;
use serde_json::{Map, Number, Value};

pub(super) const BINARY: &str = "$binary";
/// These keys mark a number of 64 bits, and a text of 16 bytes that is a UUID.
pub(super) const LONG: &str = "$numberLong";
pub(super) const UUID: &str = "$uuid";
/// MongoDB allows no deeper documents.
const DEPTH_MAX: usize = 200;

/// Writes a document with its fields in this order, because a command's name must come first.
pub(crate) fn document<'a>(fields: impl IntoIterator<Item = (&'a str, &'a Value)>) -> Vec<u8> {
    let counted =
        |count: usize, bytes: &[&[u8]]| [&(count as u32).to_le_bytes()[..], &bytes.concat()].concat();
    let mut body = Vec::new();
    for (name, value) in fields {
        let (kind, content) = match value {
            Value::Null => (0x0a, Vec::new()),
            Value::Bool(flag) => (0x08, vec![u8::from(*flag)]),
            Value::Number(number) => narrowest(number),
            Value::String(text) => (0x02, counted(text.len() + 1, &[text.as_bytes(), &[0]])),
            Value::Array(items) => {
                let names = Vec::from_iter((0..items.len()).map(|at| at.to_string()));
                (0x04, document(Vec::from_iter(names.iter().map(String::as_str).zip(items))))
            }
            Value::Object(inner) => match inner.iter().next().map(|(name, it)| (&**name, it)) {
                Some((BINARY, Value::String(text))) => (0x05, counted(text.len(), &[&[0], text.as_bytes()])),
                Some((UUID, Value::String(text))) => (0x05, counted(text.len(), &[&[4], text.as_bytes()])),
                Some((LONG, Value::Number(number))) => wide(number),
                _ => (0x03, document(Vec::from_iter(inner.iter().map(|(name, it)| (&**name, it))))),
            },
        };
        body.extend([&[kind], name.as_bytes(), &[0], &content].concat());
    }
    counted(body.len() + 5, &[&body, &[0]])
}

/// Returns the type and the bytes of a number in the narrowest type that holds it, as MongoDB's drivers choose it.
fn narrowest(number: &Number) -> (u8, Vec<u8>) {
    match number.as_i64().map(i32::try_from) {
        Some(Ok(small)) => (0x10, small.to_le_bytes().to_vec()),
        _ => wide(number),
    }
}

/// Returns the type and the bytes of a number in 64 bits. BSON has no unsigned type, so an integer above `i64::MAX` becomes the
/// nearest double.
fn wide(number: &Number) -> (u8, Vec<u8>) {
    match number.as_i64() {
        Some(integer) => (0x12, integer.to_le_bytes().to_vec()),
        None => (0x01, number.as_f64().unwrap_or(f64::NAN).to_le_bytes().to_vec()),
    }
}

pub(super) fn parse(mut bytes: &[u8]) -> Option<Value> {
    value(0x03, &mut bytes, 0)
}

fn length(bytes: &mut &[u8]) -> Option<usize> {
    Some(u32::from_le_bytes(*bytes.split_off(..4)?.first_chunk()?) as usize)
}

/// Takes the fields of a document from the front.
fn fields(bytes: &mut &[u8], depth: usize) -> Option<Vec<(String, Value)>> {
    if depth >= DEPTH_MAX {
        return None;
    }
    let size = length(bytes)?.checked_sub(4)?;
    let mut body = bytes.split_off(..size)?;
    let mut fields = Vec::new();
    while let kind @ 1.. = *body.split_off_first()? {
        let name = body.split_off(..=memchr::memchr(0, body)?)?;
        fields.push((text(&name[..name.len() - 1]), value(kind, &mut body, depth + 1)?));
    }
    Some(fields)
}

/// Takes a value from the front. Those for which a client has no use become null.
fn value(kind: u8, bytes: &mut &[u8], depth: usize) -> Option<Value> {
    let mut eight = || bytes.split_off(..8)?.first_chunk().copied();
    Some(match kind {
        // Servers send whole numbers as doubles, such as `ok: 1.0`, and the client uses no fraction.
        0x01 => (f64::from_le_bytes(eight()?) as i64).into(),
        0x09 | 0x11 | 0x12 => i64::from_le_bytes(eight()?).into(),
        0x02 => {
            let size = length(bytes)?;
            text(bytes.split_off(..size)?.split_last()?.1).into()
        }
        0x03 => Map::from_iter(fields(bytes, depth)?).into(),
        0x04 => fields(bytes, depth)?.into_iter().map(|(_, item)| item).collect(),
        0x05 => {
            let size = length(bytes)?;
            text(&bytes.split_off(..=size)?[1..]).into()
        }
        // The id of an election ends with its term.
        0x07 => u32::from_be_bytes(*bytes.split_off(..12)?.last_chunk()?).into(),
        0x08 => (*bytes.split_off_first()? != 0).into(),
        0x10 => (length(bytes)? as i32).into(),
        0x13 => bytes.split_off(..16).map(|_| Value::Null)?,
        0x06 | 0x0a | 0x7f | 0xff => Value::Null,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_document_is_written_as_the_specification_shows_it() {
        assert_eq!(document([("hello", &json!("world"))]), b"\x16\0\0\0\x02hello\0\x06\0\0\0world\0\0");
    }

    #[test]
    fn a_number_is_written_in_a_type_that_keeps_its_value() {
        let written = |number: Value| {
            let bytes = document([("n", &number)]);
            // The length, the type and the name come before the content, and a zero after it.
            (bytes[4], bytes[7..bytes.len() - 1].to_vec())
        };
        for small in [i32::MIN, -1, i32::MAX] {
            assert_eq!(written(json!(small)), (0x10, small.to_le_bytes().to_vec()));
        }
        for large in [i64::MIN, i64::from(i32::MIN) - 1, i64::from(i32::MAX) + 1, i64::MAX] {
            assert_eq!(written(json!(large)), (0x12, large.to_le_bytes().to_vec()));
        }
        assert_eq!(written(json!({ LONG: 1 })), (0x12, 1_i64.to_le_bytes().to_vec()));
        // The specification shows this fraction.
        assert_eq!(written(json!(5.05)), (0x01, b"\x33\x33\x33\x33\x33\x33\x14\x40".to_vec()));
        assert_eq!(written(json!(u64::MAX)), (0x01, 2_f64.powi(64).to_le_bytes().to_vec()));
    }

    #[test]
    fn a_document_is_read_back_but_no_part_of_it() {
        let items = json!([1, -2, true, null, "é", {"a": []}, 6, 7, 8, 9, 10, 11]);
        let bytes = document([("items", &items), ("raw", &json!({ BINARY: "x" }))]);
        assert_eq!(parse(&bytes), Some(json!({ "items": items, "raw": "x" })));
        assert!((0..bytes.len()).all(|end| parse(&bytes[..end]).is_none()));
    }
}
