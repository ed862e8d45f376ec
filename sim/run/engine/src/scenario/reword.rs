//! Rewrites the parser's type errors so that they use JSON terms instead of Rust types.

/// `invalid type: string "3s", expected u64` becomes `expected a whole number, 0 or more; found "3s"`. Other messages stay.
pub(super) fn reworded(message: &str) -> String {
    let rest = message.strip_prefix("invalid type: ").or_else(|| message.strip_prefix("invalid value: "));
    match rest.and_then(|rest| rest.rsplit_once(", expected ")) {
        Some((is, should_be)) => format!("expected {}; found {}", expected(should_be), found(is)),
        None => message.to_owned(),
    }
}

fn expected(kind: &str) -> &str {
    match kind {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number, 0 or more",
        "i8" | "i16" | "i32" | "i64" => "a whole number",
        "f32" | "f64" => "a number",
        "a boolean" => "true or false",
        "a string" => "a string in double quotes",
        "a sequence" => "a list in [ ]",
        _ if kind == "a map" || kind.starts_with("struct ") => "an object in { }",
        _ => kind,
    }
}

fn found(value: &str) -> &str {
    let unquoted = |kind| value.strip_prefix(kind).map(|rest: &str| rest.trim_matches('`'));
    match value {
        "sequence" => "a list",
        "map" => "an object",
        "unit value" => "null",
        "unit variant" => "only a name",
        _ => (value.strip_prefix("string "))
            .or_else(|| ["integer ", "floating point ", "boolean "].into_iter().find_map(unquoted))
            .unwrap_or(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::de::DeserializeOwned;

    fn said<T: DeserializeOwned>(json: &str) -> String {
        let value = serde_json::from_str(json).expect("it is JSON");
        reworded(&serde_json::from_value::<T>(value).err().expect("it is refused").to_string())
    }

    #[test]
    fn types_of_rust_are_not_named() {
        assert_eq!(said::<u64>(r#""3s""#), r#"expected a whole number, 0 or more; found "3s""#);
        assert_eq!(said::<u8>("300"), "expected a whole number from 0 to 255; found 300");
        assert_eq!(said::<bool>("1.5"), "expected true or false; found 1.5");
        assert_eq!(said::<Vec<u8>>("{}"), "expected a list in [ ]; found an object");
        assert_eq!(said::<String>("null"), "expected a string in double quotes; found null");
        assert_eq!(reworded("missing field `name`"), "missing field `name`");
    }
}
