//! Rewrites the YAML that Compose and `kubectl` accept, but that the specification and our parser do not.
//!
//! Both tools use a descendant of libyaml. It ignores the indentation inside brackets and quotes, accepts a tab after a colon and a
//! comment without a space before it, and knows the escape `\'`. The ports of libyaml to Rust are no substitute, because they refuse
//! the forms that Compose has added since, such as `[::1]`. No rewrite changes a value or the number of a line.

use crate::input::limits;

/// Returns the text in standard YAML. The part from the first unclosed bracket or quote on stays as it is, for the parser to report.
pub(super) fn standardized(text: &str) -> String {
    let mut scan = Scan { text, ..Scan::default() };
    while scan.at < text.len() {
        let before = (scan.copied, scan.out.len());
        if scan.token().is_none() {
            scan.copied = before.0;
            scan.out.truncate(before.1);
            break;
        }
    }
    scan.out + &text[scan.copied..]
}

#[derive(Default)]
struct Scan<'a> {
    text: &'a str,
    at: usize,
    line_start: usize,
    /// The columns of the open lists and mappings, without those in brackets.
    levels: Vec<usize>,
    /// The column of the node on this line that a colon would make a key.
    key: Option<usize>,
    /// The rewritten form of the text before `copied`.
    out: String,
    copied: usize,
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\r' | b'\n' | 0)
}

fn is_punctuation(byte: u8) -> bool {
    b",[]{}".contains(&byte)
}

impl Scan<'_> {
    /// Returns 0 after the end of the text.
    fn byte(&self, ahead: usize) -> u8 {
        self.text.as_bytes().get(self.at + ahead).copied().unwrap_or(0)
    }

    fn skip_while(&mut self, goes_on: impl Fn(u8) -> bool) {
        self.at += self.text.as_bytes()[self.at..].iter().take_while(|byte| goes_on(**byte)).count();
    }

    /// Replaces the next `length` bytes, and moves past them.
    fn replace(&mut self, length: usize, new: &str) {
        self.out.extend([&self.text[self.copied..self.at], new]);
        self.at += length;
        self.copied = self.at;
    }

    fn is_at_document_marker(&self) -> bool {
        let rest = &self.text.as_bytes()[self.at..];
        self.at == self.line_start
            && (rest.starts_with(b"---") || rest.starts_with(b"..."))
            && is_blank(self.byte(3))
    }

    /// Moves past one token outside brackets.
    fn token(&mut self) -> Option<()> {
        let column = self.at - self.line_start;
        match self.byte(0) {
            b'\n' => {
                self.line_start = self.at + 1;
                self.at += 1;
                self.key = None;
            }
            byte if is_blank(byte) => self.at += 1,
            b'#' => self.comment(),
            _ if self.is_at_document_marker() => {
                self.at += 3;
                self.levels = Vec::new();
            }
            first => {
                self.levels.truncate(self.levels.partition_point(|level| *level <= column));
                let key = *self.key.get_or_insert(column);
                match first {
                    b'-' | b'?' | b':' if is_blank(self.byte(1)) => {
                        self.levels.extend(Some(key).filter(|key| self.levels.last() < Some(key)));
                        self.key = None;
                        self.indicator();
                    }
                    b'&' | b'*' | b'!' => self.property(is_blank),
                    b'|' | b'>' => self.block(),
                    b'"' | b'\'' | b'[' | b'{' => {
                        if is_punctuation(first) {
                            self.flow()?
                        } else {
                            self.quoted()?
                        }
                        // Other text here means that a quote is missing further up.
                        self.skip_while(|byte| b" \t\r".contains(&byte));
                        if !b":#\n\0".contains(&self.byte(0)) {
                            return None;
                        }
                    }
                    _ => self.plain(),
                }
            }
        }
        Some(())
    }

    fn comment(&mut self) {
        if self.text.as_bytes()[..self.at].last().is_some_and(|byte| !is_blank(*byte)) {
            self.replace(0, " ");
        }
        self.skip_while(|byte| byte != b'\n');
    }

    fn indicator(&mut self) {
        self.at += 1;
        while self.byte(0) == b'\t' {
            self.replace(1, " ");
        }
    }

    /// Moves past an anchor, an alias or a tag. In `*name: value`, the colon is no part of the name.
    fn property(&mut self, ends: fn(u8) -> bool) {
        let is_alias = self.byte(0) == b'*';
        self.skip_while(|byte| !ends(byte));
        if is_alias && self.text.as_bytes()[self.at - 1] == b':' {
            self.at -= 1;
            self.replace(0, " ");
        }
    }

    fn block(&mut self) {
        self.skip_while(|byte| b"|>+-".contains(&byte) || byte.is_ascii_digit());
        if self.byte(0) == b'#' {
            self.comment();
        }
        self.skip_while(|byte| byte != b'\n');
        self.skip_deeper_lines();
    }

    fn plain(&mut self) {
        self.at += 1;
        while !matches!(self.byte(0), b'\n' | 0) {
            match (self.byte(0), self.byte(1)) {
                (b':', next) if is_blank(next) => return,
                (b' ' | b'\t', b'#') => return,
                _ => self.at += 1,
            }
        }
        self.skip_deeper_lines();
    }

    /// Moves past the further lines of a text without quotes, in which brackets and quotes mean nothing.
    fn skip_deeper_lines(&mut self) {
        while self.byte(0) == b'\n' {
            let line = self.text[self.at + 1..].split('\n').next().unwrap_or_default();
            let indent = line.len() - line.trim_start_matches(' ').len();
            if !line.trim().is_empty() && indent <= self.levels.last().copied().unwrap_or(0) {
                return;
            }
            self.at += 1 + line.len();
        }
    }

    /// Moves past one byte inside brackets or quotes, and indents the line that may begin there.
    fn advance(&mut self) -> Option<()> {
        let byte = *self.text.as_bytes().get(self.at)?;
        self.at += 1;
        if byte == b'\n' {
            self.line_start = self.at;
            if self.is_at_document_marker() || self.out.len() >= limits::TEXT_BYTES {
                return None;
            }
            self.replace(0, &" ".repeat(self.levels.last().map_or(0, |level| level + 2)));
        }
        Some(())
    }

    fn quoted(&mut self) -> Option<()> {
        let quote = self.byte(0);
        self.at += 1;
        loop {
            match (quote, self.byte(0), self.byte(1)) {
                (b'"', b'\\', b'\'') => self.replace(2, "'"),
                (b'"', b'\\', b'"' | b'\\') | (b'\'', b'\'', b'\'') => self.at += 2,
                (_, byte, _) if byte == quote => return self.advance(),
                _ => self.advance()?,
            }
        }
    }

    fn flow(&mut self) -> Option<()> {
        let mut depth = 0;
        loop {
            match self.byte(0) {
                b'[' | b'{' => {
                    depth += 1;
                    self.at += 1;
                }
                b']' | b'}' if depth == 1 => return self.advance(),
                b']' | b'}' => {
                    depth -= 1;
                    self.at += 1;
                }
                b'"' | b'\'' => self.quoted()?,
                b'#' => self.comment(),
                b':' => self.indicator(),
                b'&' | b'*' | b'!' => self.property(|byte| is_blank(byte) || is_punctuation(byte)),
                b'-' if is_punctuation(self.byte(1)) => self.replace(1, "'-'"),
                byte if byte == b',' || is_blank(byte) => self.advance()?,
                _ => self.plain_in_flow()?,
            }
        }
    }

    fn plain_in_flow(&mut self) -> Option<()> {
        loop {
            let was_blank = is_blank(self.byte(0));
            self.advance()?;
            match (self.byte(0), self.byte(1)) {
                (b'#', _) if was_blank => return Some(()),
                (b':', next) if is_blank(next) => return Some(()),
                (b'-', next) if was_blank && is_punctuation(next) => {
                    self.replace(1, "- ");
                    return Some(());
                }
                (byte, _) if is_punctuation(byte) => return Some(()),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::input::yaml::documents;
    use crate::input::{Ledger, Place};
    use serde_json::{Value, json};

    fn read(text: &str) -> Result<Value, String> {
        let all = documents(&Ledger::default(), text, &Place::of("a.yaml".as_ref()));
        Ok(all.map_err(|error| error.to_string())?[0].cursor().peek_json())
    }

    #[test]
    fn the_yaml_of_compose_and_kubectl_is_read() {
        for (text, value) in [
            ("a: [\n  \"b\",\n\tc, # ]\n]", json!(["b", "c"])),
            ("a:\n- b: {\nc: d\n e}\n  f: g", json!([{"b": {"c": "d e"}, "f": "g"}])),
            ("a: \"b '\r\n\tc\\\r\n\\'\"\r\n", json!("b ' c'")),
            ("a: 'it''s\n\n# b'", json!("it's\n# b")),
            ("a:\tb", json!("b")),
            ("a: [\"b\"#c\n]#d", json!(["b"])),
            ("a: |#b\n  c", json!("c")),
            ("a: [-, cat -, it's, ::1]", json!(["-", "cat -", "it's", "::1"])),
            ("b: &b c\na:\n  *b: d", json!({"c": "d"})),
            ("a: [!!binary YWJj, !!int '010', ! 7]", json!(["abc", 8, "7"])),
        ] {
            assert_eq!(read(text).map(|all| all["a"].clone()), Ok(value), "{text}");
        }
    }

    #[test]
    fn brackets_and_quotes_inside_other_texts_stay_as_they_are() {
        let text = "a: |\n  b: [\n  \"\\'\n  c:\td\né: f\n  'g [\nh: [\n'é'\n]\n";
        assert_eq!(read(text), Ok(json!({"a": "b: [\n\"\\'\nc:\td\n", "é": "f 'g [", "h": ["é"]})));
    }

    #[test]
    fn a_mistake_after_a_loose_list_is_reported_at_its_own_line() {
        for mistake in ["c: \"d\ne: \"f\"", "c: *d", "\tc: d"] {
            let error = read(&format!("a: [\n'b'\n]\n{mistake}\n")).expect_err(mistake);
            assert!(error.starts_with("a.yaml:4: "), "{error}");
        }
    }
}
