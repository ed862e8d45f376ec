//! Reads attributes and character references in HTML.

use crate::http::link::letter_of_windows_1252;

/// The names of the characters from U+00A0 to U+00FF.
const LATIN_1: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn sup2 sup3 \
    acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave Aacute Acirc Atilde Auml Aring AElig Ccedil \
    Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc \
    Uuml Yacute THORN szlig agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml \
    eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave uacute ucirc uuml yacute thorn yuml";
const MARKUP: [(&str, char); 4] = [("amp", '&'), ("lt", '<'), ("gt", '>'), ("quot", '"')];

/// The attribute `wanted` of the first element that has it, among those with this tag and a certain value of another attribute.
#[derive(Clone)]
pub struct Selector {
    pub tag: String,
    pub having: (String, String),
    pub wanted: String,
}

/// Returns the character of a numeric reference, and the text after it. `text` follows the `&#`.
fn numeric(text: &str) -> Option<(char, &str)> {
    let (radix, text) = text.strip_prefix(['x', 'X']).map_or((10, text), |rest| (16, rest));
    let (digits, rest) = text.split_at(text.find(|it: char| !it.is_digit(radix)).unwrap_or(text.len()));
    let letter = match u32::from_str_radix(digits, radix) {
        _ if digits.is_empty() => return None,
        Ok(code @ 1..=0xff) => Some(letter_of_windows_1252(code as u8)),
        Ok(code @ 0x100..) => char::from_u32(code),
        _ => None,
    };
    Some((letter.unwrap_or(char::REPLACEMENT_CHARACTER), rest.strip_prefix(';').unwrap_or(rest)))
}

/// Returns the character of a reference, and the text after it. `text` follows the `&`.
fn reference(text: &str, needs_semicolon: bool) -> Result<Option<(char, &str)>, String> {
    if let Some(number) = text.strip_prefix('#') {
        return Ok(numeric(number));
    }
    let mut known = MARKUP.into_iter().chain(LATIN_1.split_whitespace().zip('\u{a0}'..));
    let is_name = |name: &str| !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric());
    match text.split_once(';').filter(|(name, _)| is_name(name)) {
        Some(("apos", rest)) => Ok(Some(('\'', rest))),
        Some((name, rest)) => match known.find(|it| it.0 == name) {
            Some((_, letter)) => Ok(Some((letter, rest))),
            None => Err(format!("the entity `&{name};` is not supported")),
        },
        None if needs_semicolon => Ok(None),
        None => Ok(known.find_map(|(name, letter)| Some((letter, text.strip_prefix(name)?)))),
    }
}

/// Replaces the character references. HTML lets the oldest names lack their semicolon, but not in an attribute.
pub(super) fn unescaped(html: &str, is_attribute: bool) -> Result<String, String> {
    let mut parts = html.split('&');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (letter, rest) = reference(part, is_attribute)?.unwrap_or(('&', part));
        text.push(letter);
        text.push_str(rest);
    }
    Ok(text)
}

/// Takes the attributes from the beginning of a text, up to the end of their tag.
fn take_attributes<'a>(text: &mut &'a str) -> Vec<(&'a str, &'a str)> {
    let mut all = Vec::new();
    loop {
        *text = text.trim_start_matches(|it: char| it.is_whitespace() || it == '/');
        let end = |text: &str, signs: &str| text.find(|it: char| it.is_whitespace() || signs.contains(it));
        let Some(length @ 1..) = end(text, "=>") else { return all };
        let (name, rest) = text.split_at(length);
        let (value, rest) = match rest.trim_start().strip_prefix('=').map(str::trim_start) {
            Some(it) if it.starts_with(['"', '\'']) => it[1..].split_once(&it[..1]).unwrap_or_default(),
            Some(it) => it.split_at(end(it, ">").unwrap_or(it.len())),
            None => ("", rest),
        };
        all.push((name, value));
        *text = rest;
    }
}

/// Returns the text after the first `end` in any case, or nothing if there is none.
fn after<'a>(text: &'a str, end: &str) -> &'a str {
    let at = text.as_bytes().windows(end.len()).position(|it| it.eq_ignore_ascii_case(end.as_bytes()));
    at.map_or("", |at| &text[at + end.len()..])
}

impl Selector {
    /// Returns the value, which is empty if no element has it, as XPath's `string` does. A document that is no HTML counts as XML.
    pub(super) fn find(&self, document: &str, is_html: bool) -> Result<String, String> {
        if document.trim().is_empty() || !is_html && !document.trim_start().starts_with('<') {
            return Err("the answer is neither HTML nor XML".to_owned());
        } else if !is_html && document.contains("xmlns=") {
            return Err("XML with a default namespace is not supported".to_owned());
        }
        // The names of HTML reach XPath in lower case.
        let is = |own: &str, name: &str| if is_html { own.to_ascii_lowercase() == name } else { own == name };
        let mut rest = document;
        while let Some((_, markup)) = rest.split_once('<') {
            let length =
                markup.find(|it: char| it.is_whitespace() || "/<>".contains(it)).unwrap_or(markup.len());
            let tag = &markup[..length];
            rest = if tag.starts_with("!--") { after(markup, "-->") } else { &markup[length..] };
            if !tag.starts_with(char::is_alphabetic) {
                continue;
            }
            let attributes = take_attributes(&mut rest);
            let value_of = |name: &str| attributes.iter().find(|it| is(it.0, name)).map(|it| it.1);
            if (self.tag == "*" || is(tag, &self.tag))
                && value_of(&self.having.0)
                    .is_some_and(|it| unescaped(it, true).as_ref() == Ok(&self.having.1))
                && let Some(value) = value_of(&self.wanted)
            {
                return unescaped(value, true);
            } else if is_html && (is(tag, "script") || is(tag, "style")) {
                rest = after(rest, &format!("</{tag}"));
            }
        }
        Ok(String::new())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(page: &str, is_html: bool) -> Result<String, String> {
        let having = ("name".to_owned(), "csrf".to_owned());
        Selector { tag: "input".to_owned(), having, wanted: "value".to_owned() }.find(page, is_html)
    }

    #[test]
    fn a_token_is_found_however_its_element_is_written() {
        let pages = [
            r#"<input name="user" value="no"><input type="hidden" name="csrf" value="a&#x2B;b&amp;" />"#,
            "<INPUT\n required Value = 'a+b&' name=csrf>",
            "<!-- <input name=csrf value=no> --><input name=csrf><input title='1<2' name=csrf value=a+b&>",
            "<script>'<input name=csrf value=no>'</SCRIPT>1 < 2<input name=csrf value=a+b&>",
        ];
        for page in pages {
            assert_eq!(token(page, true).unwrap(), "a+b&", "{page}");
        }
        assert_eq!(token("<input name=csrf> value=a ", true).unwrap(), "");
        assert_eq!(token("<INPUT name='csrf' value='a'/>", false).unwrap(), "");
        assert!(token("{}", false).is_err());
    }

    #[test]
    fn a_reference_is_replaced_or_refused() {
        assert_eq!(unescaped("&yuml;&#X41&#128;&copy=1 &x &#;", false).unwrap(), "ÿA€©=1 &x &#;");
        assert_eq!(unescaped("?a&copy=1&amp;b", true).unwrap(), "?a&copy=1&b");
        assert!(unescaped("&notin;", false).unwrap_err().contains("&notin;"));
    }
}
