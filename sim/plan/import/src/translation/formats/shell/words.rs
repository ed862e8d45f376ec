//! Parses words with their quotes and expansions.

use super::{Parsed, Parser, Part, Piece, Word};
use crate::translation::formats::interpolation::name_length;

/// The operators inside `${..}`. A longer one comes before its beginning.
const OPERATORS: [&str; 19] =
    [":-", ":=", ":+", ":?", "##", "%%", "//", "^^", ",,", "-", "=", "+", "?", "#", "%", "/", ":", "^", ","];

pub(super) fn ends_word(c: char) -> bool {
    c.is_ascii_whitespace() || ";&|<>()".contains(c)
}

fn push_text(word: &mut Word, text: &str, is_quoted: bool) {
    match word.last_mut() {
        Some(Part { piece: Piece::Text(last), is_quoted: was_quoted }) if *was_quoted == is_quoted => {
            last.push_str(text)
        }
        _ => word.push(Part { piece: Piece::Text(text.to_owned()), is_quoted }),
    }
}

impl Parser {
    /// Parses the next word of a command, if there is one.
    pub(super) fn word(&mut self) -> Parsed<Option<Word>> {
        self.skip_blanks();
        let word = match self.eat("<(") {
            true => self.substitution().map(|_| vec![Part { piece: Piece::Process, is_quoted: true }])?,
            false => self.parts(&ends_word, false)?,
        };
        self.skip_blanks();
        Ok(Some(word).filter(|word| !word.is_empty()))
    }

    pub(super) fn required_word(&mut self) -> Parsed<Word> {
        self.word()?.ok_or_else(|| self.error())
    }

    /// Parses up to the first character for which `ends` holds. Inside double quotes and here-documents (`is_quoted`), quotes are text.
    pub(super) fn parts(&mut self, ends: &dyn Fn(char) -> bool, is_quoted: bool) -> Parsed<Word> {
        let mut word = Word::new();
        while let Some(c) = self.peek().filter(|c| !ends(*c)) {
            self.next();
            match c {
                '\\' => match self.peek() {
                    Some('\n') => drop(self.next()),
                    Some(next) if !is_quoted || "$`\\".contains(next) || ends(next) => {
                        self.next();
                        push_text(&mut word, next.encode_utf8(&mut [0; 4]), true);
                    }
                    _ => push_text(&mut word, "\\", true),
                },
                '\'' if !is_quoted => {
                    let end = self.rest().find('\'').ok_or_else(|| self.error())?;
                    push_text(&mut word, &self.rest()[..end], true);
                    self.advance(end + 1);
                }
                '"' if !is_quoted => {
                    let inner = self.nested(|parser| parser.parts(&|c| c == '"', true))?;
                    self.expect("\"")?;
                    if inner.is_empty() {
                        push_text(&mut word, "", true);
                    }
                    word.extend(inner);
                }
                '$' if !is_quoted && self.eat("'") => {
                    self.beyond_dash("$'..'");
                    word.push(Part { piece: self.escaped_text()?, is_quoted: true });
                }
                // Bash gives `$".."` and `$[..]` a meaning, and other shells do not.
                '$' if self.peek().is_some_and(|next| next == '[' || next == '"' && !is_quoted) => {
                    return Err(self.error());
                }
                '$' => match self.nested(|parser| parser.expansion(is_quoted))? {
                    Some(piece) => word.push(Part { piece, is_quoted }),
                    None => push_text(&mut word, "$", is_quoted),
                },
                '`' => word.push(Part { piece: self.backquoted(is_quoted && ends('"'))?, is_quoted }),
                _ => push_text(&mut word, c.encode_utf8(&mut [0; 4]), is_quoted),
            }
        }
        Ok(word)
    }

    /// Parses the rest of a command in backquotes, which loses one level of backslashes first.
    fn backquoted(&mut self, is_in_double_quotes: bool) -> Parsed<Piece> {
        let (line, mut text) = (self.line, String::new());
        loop {
            match self.next().ok_or_else(|| self.error())? {
                '`' => break,
                '\\' if self
                    .peek()
                    .is_some_and(|c| "$`\\".contains(c) || c == '"' && is_in_double_quotes) =>
                {
                    text.extend(self.next())
                }
                other => text.push(other),
            }
        }
        let mut inner = Parser::new(&text, line, self.depth);
        let script = inner.whole()?;
        self.extensions.append(&mut inner.extensions);
        Ok(Piece::Output(script))
    }

    /// Parses the rest of `$'..'`.
    fn escaped_text(&mut self) -> Parsed<Piece> {
        let (mut text, mut is_supported) = (String::new(), true);
        loop {
            match self.next().ok_or_else(|| self.error())? {
                '\'' => return Ok(if is_supported { Piece::Text(text) } else { Piece::Escapes }),
                '\\' => text.push(match self.next().ok_or_else(|| self.error())? {
                    'n' => '\n',
                    'r' => '\r',
                    't' => '\t',
                    other => {
                        is_supported &= "\\'\"".contains(other);
                        other
                    }
                }),
                other => text.push(other),
            }
        }
    }

    /// Parses what follows a dollar sign. `None` means that the sign is text.
    fn expansion(&mut self, is_quoted: bool) -> Parsed<Option<Piece>> {
        if self.eat("((") {
            return Ok(Some(Piece::Arithmetic(self.arithmetic()?)));
        }
        if self.eat("(") {
            return self.substitution().map(Some);
        }
        let is_braced = self.eat("{");
        let prefix = ["#", "!"]
            .into_iter()
            .find(|sign| is_braced && self.rest().chars().nth(1) != Some('}') && self.eat(sign));
        let length = match self.peek() {
            Some(c) if c.is_ascii_digit() || "@*#?$!-".contains(c) => 1,
            _ => name_length(self.rest()),
        };
        if length == 0 {
            return if is_braced { Err(self.error()) } else { Ok(None) };
        }
        let name = format!("{}{}", prefix.unwrap_or_default(), &self.rest()[..length]);
        self.advance(length);
        let (mut index, mut operator, mut argument) = (None, "", Word::new());
        if is_braced {
            if self.eat("[") {
                index = Some(self.parts(&|c| c == ']', false)?);
                self.expect("]")?;
            }
            operator = OPERATORS.into_iter().find(|operator| self.eat(operator)).unwrap_or_default();
            argument = match is_quoted && operator.ends_with(['-', '=', '+', '?']) {
                true => self.quoted_argument()?,
                false => self.parts(&|c| c == '}', false)?,
            };
            if operator.is_empty() && !argument.is_empty() {
                return Err(self.error());
            }
            self.expect("}")?;
            if index.is_some() || prefix == Some("!") || operator.starts_with(['^', ',']) {
                self.only_in_bash("${name[..]}, ${!name} or ${name^^}");
            } else if operator == ":" || operator.starts_with('/') {
                self.beyond_dash("${name:..} or ${name/../..}");
            }
        }
        Ok(Some(Piece::Parameter { name, index, operator, argument }))
    }

    /// Parses the default of `"${name:-default}"`, in which single quotes are text and double quotes are dropped.
    fn quoted_argument(&mut self) -> Parsed<Word> {
        let mut word = Word::new();
        loop {
            word.extend(self.parts(&|c| c == '}' || c == '"', true)?);
            if !self.eat("\"") {
                return Ok(word);
            }
            word.extend(self.parts(&|c| c == '"', true)?);
            self.expect("\"")?;
        }
    }

    fn substitution(&mut self) -> Parsed<Piece> {
        let script = self.script()?;
        self.expect(")").map(|()| Piece::Output(script))
    }

    /// Parses the rest of `(( .. ))`.
    pub(super) fn arithmetic(&mut self) -> Parsed<Word> {
        let (mut word, mut open) = (Word::new(), 0);
        loop {
            word.extend(self.parts(&|c| "()".contains(c), true)?);
            if open == 0 && self.eat("))") {
                return Ok(word);
            }
            let bracket = self.next().ok_or_else(|| self.error())?;
            open += if bracket == '(' { 1 } else { -1 };
            push_text(&mut word, bracket.encode_utf8(&mut [0; 4]), true);
        }
    }
}
