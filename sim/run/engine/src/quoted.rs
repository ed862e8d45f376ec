//! Reads hints in which numbers and switches may stand in quotes, as they do after a template or a variable has filled them in.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::{Error, Segment};

/// Reads a value, and takes a text for a number or a switch wherever no text is allowed.
///
/// # Errors
/// The value has another form than `T`.
pub fn read_unquoted<T: DeserializeOwned>(mut value: Value) -> Result<T, Error<serde_json::Error>> {
    loop {
        match serde_path_to_error::deserialize(&value) {
            Err(error) if unquote(&mut value, &error).is_some() => {}
            result => return result,
        }
    }
}

fn unquote(value: &mut Value, error: &Error<serde_json::Error>) -> Option<()> {
    let place = error.path().iter().try_fold(value, |outer, segment| match segment {
        Segment::Seq { index } => outer.get_mut(index),
        Segment::Map { key } | Segment::Enum { variant: key } => outer.get_mut(key),
        Segment::Unknown => None,
    })?;
    let message = error.inner().to_string();
    let text = message.split_once("invalid type: string \"")?.1.split('"').next()?;
    let plain = serde_json::from_str(text).ok().filter(|it: &Value| it.is_number() || it.is_boolean())?;
    *find(place, text)? = plain;
    Some(())
}

/// The path of an error ends at a type that has several forms, so the text may lie deeper.
fn find<'a>(value: &'a mut Value, text: &str) -> Option<&'a mut Value> {
    match value {
        Value::Array(items) => items.iter_mut().find_map(|it| find(it, text)),
        Value::Object(fields) => fields.values_mut().find_map(|it| find(it, text)),
        other => (*other == text).then_some(other),
    }
}
