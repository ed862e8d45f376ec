//! Writes any text into Markdown so that a reader sees exactly that text. Everything that is not a constant goes through this file.

use crate::text::{Piece, pieces, printable};

/// An invisible joiner keeps `@name` from notifying somebody.
const AT_SIGN: &str = "@\u{2060}";

/// Escapes running text or the content of a table's cell.
pub(super) fn text(raw: &str) -> String {
    let raw = printable(raw);
    let mut out = String::with_capacity(raw.len());
    for (at, letter) in raw.char_indices() {
        match letter {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '@' => out.push_str(AT_SIGN),
            // Four spaces would begin a block of code.
            ' ' if at == 0 && raw.starts_with("  ") => out.push_str("&#32;"),
            _ if is_markup(&raw[..at], letter, &raw[at + letter.len_utf8()..]) => out.extend(['\\', letter]),
            _ => out.push(letter),
        }
    }
    out
}

/// Whether a sign can have a meaning between these two texts, which may be all of their line.
fn is_markup(before: &str, sign: char, after: &str) -> bool {
    let indented = before.trim_start();
    let ends_marker = after.is_empty() || after.starts_with(' ');
    match sign {
        '\\' | '`' | '*' | '~' | '[' | ']' | '|' | '#' | '$' => true,
        '_' => !(before.ends_with(char::is_alphanumeric) && after.starts_with(char::is_alphanumeric)),
        // These begin a list or a rule, or underline a heading.
        '-' | '+' | '=' => indented.is_empty() && (ends_marker || after.starts_with(sign)),
        '.' | ')' if !indented.is_empty() && indented.bytes().all(|byte| byte.is_ascii_digit()) => {
            ends_marker
        }
        // GitHub would make a link of a bare address, and show the backslashes in it.
        '.' => before.ends_with("www"),
        ':' => after.starts_with("//"),
        _ => false,
    }
}

/// Escapes the content of an HTML element that begins a line, where a backslash has no meaning.
pub(super) fn in_html(raw: &str) -> String {
    crate::text::escape(&printable(raw)).replace('@', AT_SIGN)
}

/// Escapes a sentence, but keeps its pieces of code as code.
pub(super) fn with_code(sentence: &str) -> String {
    let written = |piece| match piece {
        Piece::Text(raw) => text(raw),
        Piece::Code(raw) => code(raw),
    };
    pieces(sentence).into_iter().map(written).collect()
}

/// Escapes a sentence in a table, where a vertical bar would end the cell even inside code.
pub(super) fn in_cell(sentence: &str) -> String {
    if sentence.contains('|') { text(sentence) } else { with_code(sentence) }
}

/// Returns a span of code.
pub(super) fn code(raw: &str) -> String {
    let mark = backticks_around(raw, 1);
    // A parser removes one space from each end.
    let space = if raw.contains('`') || raw.starts_with(' ') { " " } else { "" };
    format!("{mark}{space}{}{space}{mark}", printable(raw))
}

/// Returns a block of code.
pub(super) fn block(language: &str, lines: &[String]) -> String {
    let content = String::from_iter(lines.iter().map(|line| printable(line) + "\n"));
    let fence = backticks_around(&content, 3);
    format!("{fence}{language}\n{content}{fence}\n")
}

/// Returns more backticks than the content has in a row, so that nothing in it ends the code.
fn backticks_around(content: &str, least: usize) -> String {
    let longest = content.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(least.max(longest + 1))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use pulldown_cmark::{Event, Options, Parser};

    /// Returns the text that a reader sees, without any markup.
    pub(in crate::formats::markdown) fn seen(markdown: &str) -> String {
        let options = Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_MATH;
        let texts = Parser::new_ext(markdown, options).filter_map(|event| match event {
            Event::Text(text) | Event::Code(text) => Some(text.into_string()),
            _ => None,
        });
        texts.collect()
    }

    #[test]
    fn every_short_text_is_read_as_it_was_written() {
        let parts = Vec::from_iter("_*`~[]()<>&|\\#$!-+=.1a ".chars());
        let longer = |texts: &[String]| {
            Vec::from_iter(
                texts.iter().flat_map(|text| parts.iter().map(move |part| format!("{text}{part}"))),
            )
        };
        let mut all = longer(&longer(&longer(&[String::new()])));
        all.extend(
            ["_db_1_", "a__b__c", "[a](b)", "![a](b)", "&amp;", "<b>a</b>", "    a", "12) a"]
                .map(String::from),
        );
        for raw in all.iter().filter(|raw| !raw.trim().is_empty()) {
            for page in [text(raw), format!("- {}", text(raw)), format!("| {} |\n|---|", text(raw))] {
                assert_eq!(seen(&page).trim(), raw.trim(), "{page}");
            }
            assert_eq!(seen(&code(raw)), *raw);
            assert_eq!(seen(&block("", std::slice::from_ref(raw))), format!("{raw}\n"));
        }
    }

    #[test]
    fn ordinary_text_stays_readable_in_the_source() {
        let plain = "rpo.writes_max == 0, 1.5 s (db-1)";
        assert_eq!(text(plain), plain);
        assert_eq!(text("http://www.a/_b"), "http\\://www\\.a/\\_b");
    }

    #[test]
    fn a_quoted_line_keeps_its_backticks_and_a_cell_keeps_its_bars() {
        assert_eq!(with_code("Set `a_`. It logged: “no `b`”."), "Set `a_`. It logged: “no \\`b\\`”.");
        assert_eq!(seen(&format!("| {} |\n|---|", in_cell("`a | b` fails"))), "`a | b` fails");
    }
}
