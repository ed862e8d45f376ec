//! Fills variables into the parts of a request.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::collections::BTreeMap;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

pub type Variables = BTreeMap<String, String>;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Clone, Default)]
pub struct Text(pub Vec<Part>);

#[derive(Clone)]
pub enum Part {
    Literal(String),
    Variable(String, Encoding),
    /// A function of the variable `value`.
    Computed(Arc<dyn Fn(&str) -> String + Send + Sync + RefUnwindSafe>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    None,
    Url,
    /// The text stands inside a string of JSON.
    Json,
    /// The text is taken out of a URL, as a login is.
    FromUrl,
}

impl Encoding {
    pub fn apply(self, text: &str) -> String {
        match self {
            Encoding::None => text.to_owned(),
            Encoding::Url => utf8_percent_encode(text, RESERVED).to_string(),
            Encoding::FromUrl => percent_decode_str(text).decode_utf8_lossy().into_owned(),
            Encoding::Json => {
                let quoted = serde_json::Value::from(text).to_string();
                quoted[1..quoted.len() - 1].to_owned()
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("only the name of a variable can stand between `{{{{` and `}}}}`")]
pub struct TemplateError;

impl From<TemplateError> for String {
    fn from(error: TemplateError) -> String {
        error.to_string()
    }
}

impl Text {
    pub fn literal(text: &str) -> Text {
        Text(vec![Part::Literal(text.to_owned())])
    }

    /// Reads a text in which `{{ name }}` is a variable. `encoding` applies to the values of the variables.
    ///
    /// # Errors
    /// The braces hold something else than a name.
    pub fn from_template(mut text: &str, encoding: Encoding) -> Result<Text, TemplateError> {
        let mut parts = Vec::new();
        while let Some((before, rest)) = text.split_once("{{") {
            let is_name = |name: &str| {
                !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "_-".contains(it))
            };
            let found = rest.split_once("}}").filter(|(name, _)| is_name(name.trim()));
            let (name, after) = found.ok_or(TemplateError)?;
            parts
                .extend([Part::Literal(before.to_owned()), Part::Variable(name.trim().to_owned(), encoding)]);
            text = after;
        }
        parts.push(Part::Literal(text.to_owned()));
        Ok(Text(parts))
    }

    /// Reads a text that is encoded for a URL as a whole.
    ///
    /// # Errors
    /// See [`Text::from_template`].
    pub fn from_url_template(text: &str) -> Result<Text, TemplateError> {
        Text::wholly_encoded(text, Encoding::Url)
    }

    /// Reads a text to which `encoding` applies as a whole, and not only in its variables.
    ///
    /// # Errors
    /// See [`Text::from_template`].
    pub fn wholly_encoded(text: &str, encoding: Encoding) -> Result<Text, TemplateError> {
        let encoded = |part| match part {
            Part::Literal(text) => Part::Literal(encoding.apply(&text)),
            other => other,
        };
        Ok(Text(Text::from_template(text, encoding)?.0.into_iter().map(encoded).collect()))
    }

    /// Appends a text, with the separator before it unless this one is empty.
    pub fn append(&mut self, separator: &str, other: Text) {
        self.0.extend((!self.0.is_empty()).then(|| Part::Literal(separator.to_owned())));
        self.0.extend(other.0);
    }

    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|part| if let Part::Variable(name, _) = part { Some(&**name) } else { None })
    }

    /// A variable without a value stays as it was written.
    pub fn fill(&self, variables: &Variables) -> String {
        let fill = |part: &Part| match part {
            Part::Literal(text) => text.clone(),
            Part::Variable(name, encoding) => {
                variables.get(name).map_or_else(|| format!("{{{{{name}}}}}"), |value| encoding.apply(value))
            }
            Part::Computed(compute) => compute(variables.get("value").map_or("1", String::as_str)),
        };
        self.0.iter().map(fill).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_is_encoded_for_its_place() {
        let variables = Variables::from([("a".to_owned(), "x&\"y".to_owned())]);
        let json = Text::from_template(r#"{"b":{"c":"{{ a }}"}}"#, Encoding::Json).unwrap();
        assert_eq!(json.fill(&variables), r#"{"b":{"c":"x&\"y"}}"#);
        assert_eq!(Text::from_url_template("1 {{a}}").unwrap().fill(&variables), "1%20x%26%22y");
        let error = Text::from_template("{{ a | upper }}", Encoding::None).err().unwrap();
        assert_eq!(error.to_string(), "only the name of a variable can stand between `{{` and `}}`");
    }
}
