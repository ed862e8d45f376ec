//! Values that only the running deployment knows, such as an unset variable, a Secret or the address of a pod.
//!
//! Such a value travels through commands and files as a label between two private-use characters. It stays one word however the text
//! is split, and two uses of the same value remain equal.

const BEGIN: char = '\u{e000}';
const END: char = '\u{e001}';

/// Returns the placeholder for the value with this label.
pub fn placeholder(label: &str) -> String {
    let label: String =
        label.chars().take(60).map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect();
    format!("{BEGIN}{label}{END}")
}

/// Whether a text contains a placeholder.
pub fn is_in(text: &str) -> bool {
    text.contains(BEGIN)
}

/// Whether a text is one placeholder and nothing else.
pub fn is_whole(text: &str) -> bool {
    text.starts_with(BEGIN) && text.find(END) == Some(text.len().saturating_sub(END.len_utf8()))
}

/// Returns the label of the first placeholder in a text.
pub fn label(text: &str) -> Option<&str> {
    text.split_once(BEGIN)?.1.split(END).next()
}

/// Returns the labels of all placeholders in a text.
pub fn labels(text: &str) -> impl Iterator<Item = &str> {
    text.split(BEGIN).skip(1).filter_map(|rest| rest.split(END).next())
}

/// Replaces each placeholder with the text for its label.
pub fn replaced(text: &str, with: &dyn Fn(&str) -> String) -> String {
    let mut pieces = text.split(BEGIN);
    let start = pieces.next().unwrap_or_default().to_owned();
    pieces
        .map(|piece| piece.split_once(END).unwrap_or((piece, "")))
        .fold(start, |out, (label, rest)| out + &with(label) + rest)
}

/// Explains why a text with a placeholder cannot be used.
pub fn explain(text: &str) -> String {
    format!("its value depends on `{}`, which is not set here", label(text).unwrap_or_default())
}

/// Writes each placeholder as `${LABEL}`.
pub fn shown(text: &str) -> String {
    text.replace(BEGIN, "${").replace(END, "}")
}
