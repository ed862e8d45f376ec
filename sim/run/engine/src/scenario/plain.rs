//! Sanitizes text from files for the terminal, so that it cannot move the cursor or flood the screen.

use firedrill_checkers::text::printable;

/// Characters of a message that quotes a file.
const TEXT_MAX: usize = 400;
/// Characters of a quoted line, and how many of them stand before the place in question if it is longer.
const LINE_MAX: usize = 160;
const BEFORE_MAX: usize = 60;

/// A message without control characters but line ends, and with its middle left out if it is very long.
pub(crate) fn plain(text: &str) -> String {
    let shown = |text: &str| text.split('\n').map(printable).collect::<Vec<_>>().join("\n");
    let length = text.chars().count();
    if length <= TEXT_MAX {
        return shown(text);
    }
    let start: String = text.chars().take(TEXT_MAX / 2).collect();
    let end: String = text.chars().skip(length - TEXT_MAX / 2).collect();
    format!("{} ... {}", shown(&start), shown(&end))
}

/// The part of a line around a column (from 1), and the column there.
pub(super) fn around(line: &str, column: usize) -> (String, usize) {
    let length = line.chars().count();
    let skipped = if length <= LINE_MAX { 0 } else { column.saturating_sub(BEFORE_MAX) };
    let part: String = line.chars().skip(skipped).take(LINE_MAX).collect();
    let mut part = printable(&part.replace('\t', " "));
    if skipped + LINE_MAX < length {
        part.push_str(" ...");
    }
    if skipped == 0 {
        return (part, column);
    }
    (format!("... {part}"), column - skipped + 4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_file_cannot_write_to_the_terminal() {
        assert_eq!(plain("a\x1b[31mb\u{9b}\nc"), "a\u{fffd}[31mb\u{fffd}\nc");
        assert!(plain(&"x".repeat(5_000_000)).len() < 500);
    }

    #[test]
    fn a_long_line_is_quoted_around_its_place() {
        assert_eq!(around("short", 3), ("short".to_owned(), 3));
        let line = format!("{}!{}", "a".repeat(1_000), "b".repeat(1_000));
        let (part, column) = around(&line, 1_001);
        assert_eq!(part.chars().nth(column - 1), Some('!'), "{part}");
        assert!(part.len() < 200 && part.starts_with("... a") && part.ends_with("b ..."), "{part}");
    }
}
