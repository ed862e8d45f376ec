//! Reads Kubernetes objects as JSON. The API server has validated them and filled in their defaults.

use base64::Engine;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// Accessors for which a missing value is an empty one.
pub trait Object {
    fn text(&self) -> &str;
    fn items(&self) -> &[Value];
    fn texts(&self) -> Vec<String>;
    fn fields(&self) -> impl Iterator<Item = (&String, &Value)>;
    fn seconds(&self) -> Option<Duration>;
    fn name(&self) -> &str;
    fn namespace(&self) -> &str;
    fn uid(&self) -> &str;
    fn is_deleted(&self) -> bool;
    fn condition(&self, kind: &str) -> &Value;

    fn is_ready(&self) -> bool {
        self.condition("Ready")["status"] == "True"
    }
}

impl Object for Value {
    fn text(&self) -> &str {
        self.as_str().unwrap_or_default()
    }

    fn items(&self) -> &[Value] {
        self.as_array().map_or(&[], Vec::as_slice)
    }

    fn texts(&self) -> Vec<String> {
        self.items().iter().map(|item| item.text().to_owned()).collect()
    }

    fn fields(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.as_object().into_iter().flatten()
    }

    fn seconds(&self) -> Option<Duration> {
        // No run lasts as long as this limit, which keeps sums of times from overflowing.
        self.as_u64().map(|seconds| Duration::from_secs(seconds.min(u32::MAX.into())))
    }

    fn name(&self) -> &str {
        self["metadata"]["name"].text()
    }

    fn namespace(&self) -> &str {
        self["metadata"]["namespace"].as_str().filter(|name| !name.is_empty()).unwrap_or("default")
    }

    fn uid(&self) -> &str {
        self["metadata"]["uid"].text()
    }

    fn is_deleted(&self) -> bool {
        !self["metadata"]["deletionTimestamp"].is_null()
    }

    fn condition(&self, kind: &str) -> &Value {
        self["status"]["conditions"].items().iter().find(|it| it["type"] == kind).unwrap_or(&Value::Null)
    }
}

/// The containers of a pod in the order of its slot's nodes. The init containers come last.
pub fn containers_of(pod: &Value) -> impl Iterator<Item = &Value> {
    pod["spec"]["containers"].items().iter().chain(pod["spec"]["initContainers"].items())
}

/// Whether a pod has ended for good.
pub fn has_ended(pod: &Value) -> bool {
    ["Succeeded", "Failed"].contains(&pod["status"]["phase"].text())
}

/// The decoded values of a ConfigMap or a Secret.
pub fn data_of(object: &Value) -> BTreeMap<String, Vec<u8>> {
    let (encoded, plain) =
        if object["kind"] == "Secret" { ("data", "stringData") } else { ("binaryData", "data") };
    let decode = |value: &Value| {
        base64::engine::general_purpose::STANDARD.decode(value.text().replace('\n', "")).unwrap_or_default()
    };
    let decoded = object[encoded].fields().map(|(key, value)| (key.clone(), decode(value)));
    decoded.chain(object[plain].fields().map(|(key, value)| (key.clone(), value.text().into()))).collect()
}

/// Formats a time since 1970. Leases need the microseconds, and other fields accept them.
pub(crate) fn timestamp(time: Duration) -> String {
    format!("{:.6}", jiff::Timestamp::UNIX_EPOCH + time)
}

/// Reads a quantity such as `500m` or `2Gi`, in thousandths.
pub(crate) fn thousandths(quantity: &Value) -> Option<u64> {
    let text = quantity.as_str()?;
    let (number, suffix) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let power = |letter: &str| Some("KMGTPE".find(&letter.to_uppercase())? as i32 + 1);
    let factor = match suffix {
        "" => 1e3,
        "m" => 1.0,
        _ => {
            1e3 * suffix
                .strip_suffix('i')
                .map_or_else(|| Some(1e3_f64.powi(power(suffix)?)), |it| Some(1_024_f64.powi(power(it)?)))?
        }
    };
    Some((number.parse::<f64>().ok()? * factor).round() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_have_decimal_and_binary_suffixes() {
        let read = ["250m", "2", "1k", "1Ki", "1M", "1e3", "1x"].map(|text| thousandths(&text.into()));
        assert_eq!(
            read,
            [
                Some(250),
                Some(2_000),
                Some(1_000_000),
                Some(1_024_000),
                Some(1_000_000_000),
                Some(1_000_000),
                None
            ]
        );
    }
}
