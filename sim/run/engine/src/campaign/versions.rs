//! Checks the format version of stored JSON, which is given in a field such as `"capsule": 1`. Older versions are
//! accepted. Newer ones are rejected by their number, because any other parse error would be misleading.

use serde::Deserialize;
use std::collections::BTreeMap;

/// Checks that this program can read the version of a text. A text without the field is accepted here, because it is
/// either of the first version or another kind of file.
pub(super) fn check(text: &str, form: &str, newest: u32) -> Result<(), String> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Field {
        Version(u32),
        Other(serde::de::IgnoredAny),
    }
    let fields: BTreeMap<String, Field> = serde_json::from_str(text).unwrap_or_default();
    match fields.get(form) {
        Some(Field::Version(version)) if *version > newest => Err(format!(
            "it has version {version} of the format `{form}`, and this program reads up to {newest}: use a newer firedrill"
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::check;

    #[test]
    fn only_newer_versions_are_refused() {
        for text in ["{}", "[", r#"{"capsule": 1}"#, r#"{"capsule": "x"}"#, r#"{"other": 9, "capsule": 0}"#] {
            assert_eq!(check(text, "capsule", 1), Ok(()), "{text}");
        }
        let refused = check(r#"{"new": {"a": []}, "capsule": 2}"#, "capsule", 1).expect_err("it is newer");
        assert!(refused.contains("version 2 of the format `capsule`"), "{refused}");
    }
}
