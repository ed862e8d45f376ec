//! Parses words with their quotes and expansions.

use super::{Parsed, Parser, Part, Piece, Word};
use crate::formats::interpolation::name_length;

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
            true => vec![Part { piece: self.substitution()?, is_quoted: true }],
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
                '$' if !is_quoted && self.eat("'") => push_text(&mut word, &self.escaped_text()?, true),
                '$' => match self.nested(Parser::expansion)? {
                    Some(piece) => word.push(Part { piece, is_quoted }),
                    None => push_text(&mut word, "$", is_quoted),
                },
                '`' => {
                    let end = self.rest().find('`').ok_or_else(|| self.error())?;
                    let script = Parser::new(&self.rest()[..end], self.line, self.depth).whole()?;
                    self.advance(end + 1);
                    word.push(Part { piece: Piece::Output(script), is_quoted });
                }
                _ => push_text(&mut word, c.encode_utf8(&mut [0; 4]), is_quoted),
            }
        }
        Ok(word)
    }

    /// Parses the rest of `$'..'`.
    fn escaped_text(&mut self) -> Parsed<String> {
        let mut text = String::new();
        loop {
            match self.next().ok_or_else(|| self.error())? {
                '\'' => return Ok(text),
                '\\' => text.push(match self.next().ok_or_else(|| self.error())? {
                    'n' => '\n',
                    'r' => '\r',
                    't' => '\t',
                    other => other,
                }),
                other => text.push(other),
            }
        }
    }

    /// Parses what follows a dollar sign. `None` means that the sign is text.
    fn expansion(&mut self) -> Parsed<Option<Piece>> {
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
            argument = self.parts(&|c| c == '}', false)?;
            self.expect("}")?;
        }
        Ok(Some(Piece::Parameter { name, index, operator, argument }))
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
