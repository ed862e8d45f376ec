//! Converts between PackStream and JSON. A structure is read as the list of its fields.

use crate::failure::text;
use serde_json::{Map, Value};

const DEPTH_MAX: usize = 32;

pub(super) fn write(value: &Value, out: &mut Vec<u8>) {
    // The markers of a short value, and of one whose length has four bytes.
    let mut head = |[tiny, large]: [u8; 2], length: usize| match length {
        0..16 => out.push(tiny + length as u8),
        _ => out.extend([large].into_iter().chain((length as u32).to_be_bytes())),
    };
    match value {
        Value::Null => out.push(0xc0),
        Value::Bool(flag) => out.push(0xc2 + u8::from(*flag)),
        Value::Number(number) => {
            out.extend([0xcb].into_iter().chain(number.as_i64().unwrap_or(0).to_be_bytes()))
        }
        Value::String(text) => {
            head([0x80, 0xd2], text.len());
            out.extend(text.as_bytes());
        }
        Value::Array(items) => {
            head([0x90, 0xd6], items.len());
            items.iter().for_each(|item| write(item, out));
        }
        Value::Object(fields) => {
            head([0xa0, 0xda], fields.len());
            fields.iter().for_each(|(name, value)| {
                [&name.clone().into(), value].into_iter().for_each(|it| write(it, out))
            });
        }
    }
}

/// Takes a value from the front.
pub(super) fn read(bytes: &mut &[u8], depth: usize) -> Option<Value> {
    let marker = *bytes.split_off_first()?;
    if depth >= DEPTH_MAX {
        return None;
    }
    // The last two bits of most markers give the width of the number that follows.
    let width = 1 << (marker & 3);
    let mut number =
        || Some(bytes.split_off(..width)?.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)));
    let (kind, length) = match marker {
        0x00..=0x7f | 0xf0..=0xff => return Some((marker as i8).into()),
        0xc0 => return Some(Value::Null),
        0xc1 => return Some(f64::from_be_bytes(*bytes.split_off(..8)?.first_chunk()?).into()),
        0xc2 | 0xc3 => return Some((marker == 0xc3).into()),
        0xc8..=0xcb => return Some(((number()? << (64 - 8 * width)) as i64 >> (64 - 8 * width)).into()),
        0x80..=0xbf => (marker & 0xf0, usize::from(marker & 0x0f)),
        0xcc..=0xce | 0xd0..=0xd2 => (0x80, number()? as usize),
        0xd4..=0xd6 => (0x90, number()? as usize),
        0xd8..=0xda => (0xa0, number()? as usize),
        _ => return None,
    };
    if kind == 0xb0 {
        bytes.split_off_first()?;
    }
    let mut next = || read(bytes, depth + 1);
    Some(match kind {
        0x80 => text(bytes.split_off(..length)?).into(),
        0xa0 => (0..length)
            .map(|_| Some((next()?.as_str()?.to_owned(), next()?)))
            .collect::<Option<Map<_, _>>>()?
            .into(),
        _ => (0..length).map(|_| next()).collect::<Option<_>>()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn numbers_of_every_width_keep_their_sign() {
        let forms: [&[u8]; 5] = [b"\xf0", b"\xc8\xef", b"\xc9\x01\x00", b"\xca\xff\xff\x7f\xff", b"\x7f"];
        assert_eq!(forms.map(|mut bytes| read(&mut bytes, 0).unwrap()), [-16, -17, 256, -32_769, 127]);
    }

    #[test]
    fn a_value_is_read_back_but_no_part_of_it() {
        let value = json!({"a": [null, true, -1, "x".repeat(16)], "b": vec![0; 16]});
        let mut bytes = Vec::new();
        write(&value, &mut bytes);
        assert_eq!(read(&mut &bytes[..], 0), Some(value));
        assert!((0..bytes.len()).all(|end| read(&mut &bytes[..end], 0).is_none()));
    }
}
