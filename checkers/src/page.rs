//! Provides the HTML page shell and the escaping that this crate shares with `firedrill-reports`.
//!
//! Pages are written with [`maud`], which escapes markup. [`sanitise`] then replaces the characters that are
//! harmless in a browser, but not in an XML parser, a terminal or the log of a CI service.

use crate::text::is_unprintable;
use maud::{Html, ToHtml, html};

/// Followed by `[`, these begin a command of GitHub Actions or Azure Pipelines anywhere in a line of the log.
pub const COMMAND_MARKS: [&str; 2] = ["##", "##vso"];

/// An HTML page in a single file. Its content security policy forbids network access.
#[derive(Default)]
pub struct Document<'a> {
    /// The title, as plain text.
    pub title: &'a str,
    /// The CSS that is embedded in the page, in order.
    pub styles: &'a [&'a str],
    /// The relative address of a file with the same CSS, for servers that forbid embedded styles.
    pub style_sheet: Option<String>,
    /// The content.
    pub body: Html,
    /// The `script` elements that follow the content. They are not sanitised, because a browser does not decode
    /// character references in a script. A page without them may not run scripts.
    pub scripts: Option<Html>,
}

impl Document<'_> {
    /// Renders the page.
    pub fn into_string(self) -> String {
        let policy = html! {
            "default-src 'none'; style-src "
            @if self.style_sheet.is_some() { "'self' " }
            "'unsafe-inline'"
            @if self.scripts.is_some() { "; script-src 'unsafe-inline'" }
        };
        let page = html! {
            (raw("<!doctype html>\n"))
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta http-equiv="Content-Security-Policy" content=(policy);
                    title { (raw(escape(self.title))) } "\n"
                    @if let Some(address) = &self.style_sheet { link rel="stylesheet" href=(address); }
                    style { "\n" @for css in self.styles { (raw(*css)) } }
                }
                "\n"
                body {
                    "\n" (raw(sanitise(&self.body.into_string())))
                    @if let Some(scripts) = &self.scripts { (scripts) }
                }
            }
            "\n"
        };
        page.into_string()
    }
}

/// Marks text as HTML that needs no more escaping.
pub fn raw(html: impl Into<String>) -> Html {
    Html::from_already_escaped(html.into())
}

/// Escapes and sanitises text for an element or a quoted attribute. It is for SVG, which is built from strings.
pub fn escape(text: &str) -> String {
    sanitise(&text.to_html().into_string())
}

/// Makes finished HTML or XML safe to parse and to print. Its attributes must be in double quotes.
///
/// Control characters and the characters that XML cannot hold become U+FFFD. Apostrophes become character
/// references. So does the first character of anything that a CI service would read as a command in its log.
pub fn sanitise(markup: &str) -> String {
    let mut out = String::with_capacity(markup.len() + 8);
    for c in markup.chars() {
        match c {
            '\'' => out.push_str("&#39;"),
            ':' if out.trim_end_matches([' ', '\t']).ends_with(['\n', '\r']) => out.push_str("&#58;"),
            '[' if COMMAND_MARKS.iter().any(|mark| out.ends_with(mark)) => out.push_str("&#91;"),
            _ => out.push(visible(c)),
        }
    }
    out
}

/// Returns U+FFFD for a character that XML cannot hold or that a terminal or a browser would act on, and otherwise the character.
pub fn visible(c: char) -> char {
    match c {
        '\t' | '\n' | '\r' => c,
        '\u{fffe}' | '\u{ffff}' => '\u{fffd}',
        _ if is_unprintable(c) => '\u{fffd}',
        _ => c,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn title_and_body_are_sanitised_but_styles_and_scripts_are_not() {
        let text = "<i>\u{1b}\n::x ##[y]";
        let page = Document {
            title: text,
            styles: &["\n:root{}"],
            body: html! { p { (text) } },
            scripts: Some(html! { script { "f('a')" } }),
            ..Document::default()
        }
        .into_string();
        assert_eq!(page.matches("&lt;i&gt;\u{fffd}\n&#58;:x ##&#91;y]").count(), 2, "{page}");
        assert!(page.contains("\n:root{}") && page.contains("f('a')"), "{page}");
    }

    #[test]
    fn only_a_page_with_scripts_may_run_them() {
        assert!(!Document::default().into_string().contains("script-src"));
        let page = Document { scripts: Some(Html::default()), ..Document::default() };
        assert!(page.into_string().contains("script-src 'unsafe-inline'"));
    }
}
