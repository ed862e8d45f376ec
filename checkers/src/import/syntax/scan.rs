//! Scans words, numbers, strings and nested values from bytes, without copying them.

use super::swar as eight;
use crate::import::error::Problem;

/// A value as it stands in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Raw<'a> {
    /// `nil`, `null`, or not there.
    Nil,
    /// A number that fits.
    Int(i64),
    /// The inside of a string, escapes as they are.
    Text(&'a [u8]),
    /// A keyword, a symbol, a number that does not fit, a map: anything compared byte by byte.
    Word(&'a [u8]),
    /// A vector, brackets included; where it starts.
    Vector(&'a [u8]),
}

/// A place in the text.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cursor<'a> {
    /// The whole text.
    pub text: &'a [u8],
    /// Next byte.
    pub at: usize,
}

/// Bytes that end a word.
pub(crate) const DELIMITER: [bool; 256] = {
    let mut table = [false; 256];
    let set = b" \t\r\n,}{][)(\"";
    let mut i = 0;
    while i < set.len() {
        table[set[i] as usize] = true;
        i += 1;
    }
    table
};

/// Bytes between values.
const BLANK: [bool; 256] = {
    let mut table = [false; 256];
    let set = b" \t\r\n,";
    let mut i = 0;
    while i < set.len() {
        table[set[i] as usize] = true;
        i += 1;
    }
    table
};

/// How deep brackets may stand in one another. The parser recurses once for each.
const DEEPEST: u32 = 256;

/// What is left of a text of which less than sixteen bytes are left.
#[cold]
fn padded(rest: &[u8]) -> u128 {
    let mut bytes = [0; 16];
    bytes[..rest.len()].copy_from_slice(rest);
    u128::from_le_bytes(bytes)
}

impl<'a> Cursor<'a> {
    /// At the beginning.
    pub fn new(text: &'a [u8]) -> Self {
        Cursor { text, at: 0 }
    }

    /// The next byte, 0 at the end.
    #[inline(always)]
    pub fn peek(&self) -> u8 {
        self.text.get(self.at).copied().unwrap_or(0)
    }

    /// Whether everything is read.
    #[inline(always)]
    pub fn is_done(&self) -> bool {
        self.at >= self.text.len()
    }

    /// The next eight bytes, the first as the lowest; zeros behind the end.
    #[inline(always)]
    pub fn eight(&self) -> u64 {
        self.text[self.at..]
            .first_chunk()
            .map_or_else(|| self.sixteen() as u64, |bytes| u64::from_le_bytes(*bytes))
    }

    /// The next sixteen bytes likewise.
    #[inline(always)]
    pub fn sixteen(&self) -> u128 {
        let rest = &self.text[self.at..];
        rest.first_chunk().map_or_else(|| padded(rest), |bytes| u128::from_le_bytes(*bytes))
    }

    /// Skips blanks and commas.
    #[inline(always)]
    pub fn blanks(&mut self) {
        while BLANK[self.peek() as usize] {
            self.at += 1;
        }
    }

    /// Skips blanks, commas and comments to the end of the line.
    pub fn blanks_and_comments(&mut self) {
        self.blanks();
        while self.peek() == b';' {
            while !self.is_done() && self.peek() != b'\n' {
                self.at += 1;
            }
            self.blanks();
        }
    }

    /// Skips blanks, comments and what `#_` discards: `#_ #_ a b` discards both.
    #[cold]
    pub fn past_discarded(&mut self) -> Result<(), Problem> {
        let mut to_discard = 0u64;
        loop {
            self.blanks_and_comments();
            if self.text[self.at..].starts_with(b"#_") {
                self.at += 2;
                to_discard += 1;
            } else if to_discard > 0 {
                self.value()?;
                to_discard -= 1;
            } else {
                return Ok(());
            }
        }
    }

    /// Everything up to the next delimiter.
    #[inline(always)]
    pub fn word(&mut self) -> &'a [u8] {
        let rest = &self.text[self.at..];
        let length = rest.iter().position(|&byte| DELIMITER[byte as usize]).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    /// The inside of a string; the cursor stands on the opening quote.
    #[inline]
    pub fn string(&mut self) -> Result<&'a [u8], Problem> {
        let start = self.at;
        self.at += 1;
        while !self.is_done() {
            self.at += eight::inside_string(self.eight());
            match self.peek() {
                b'"' => {
                    self.at += 1;
                    return Ok(&self.text[start + 1..self.at - 1]);
                }
                b'\\' => self.at = self.text.len().min(self.at + 2),
                b'\n' if !self.is_edn(start) => break,
                b'\n' => self.at += 1,
                _ => {}
            }
        }
        Err(Problem::unfinished(start, "a string that does not end on its line"))
    }

    /// Whether what stands before is EDN, where strings go over several lines. Its first map shows it.
    #[cold]
    fn is_edn(&self, before: usize) -> bool {
        self.text[..before].windows(2).any(|w| w == b"{:")
    }

    /// Any value. What is read most is read here, the rest elsewhere: so the place in the text can stay in a register.
    #[inline(always)]
    pub fn value(&mut self) -> Result<Raw<'a>, Problem> {
        self.value_of(self.eight())
    }

    /// The same where the next eight bytes are at hand.
    #[inline(always)]
    pub fn value_of(&mut self, bytes: u64) -> Result<Raw<'a>, Problem> {
        if bytes as u8 == b'"' {
            let length = eight::inside_string(bytes >> 8);
            if bytes.unbounded_shr(8 + 8 * length as u32) as u8 == b'"' {
                let from = self.at + 1;
                self.at = from + length + 1;
                return Ok(Raw::Text(&self.text[from..from + length]));
            }
        } else if let Some(length) = nothing(bytes) {
            self.at += length;
            return Ok(Raw::Nil);
        } else {
            let (number, length) = eight::number(bytes);
            let after = bytes.unbounded_shr(8 * length as u32) as u8;
            if length > 0 && DELIMITER[after as usize] {
                self.at += length;
                return Ok(Raw::Int(number as i64));
            }
        }
        let (value, at) = other_value(self.text, self.at)?;
        self.at = at;
        Ok(value)
    }

    /// A number; one that does not fit, or is no integer, is a word.
    fn number(&mut self) -> Raw<'a> {
        let from = self.at;
        let negative = self.peek() == b'-';
        self.at += usize::from(negative);
        let digits_at = self.at;
        let mut value: u64 = 0;
        loop {
            let (more, length) = eight::number(self.eight());
            value = value.wrapping_mul(eight::POWERS[length]).wrapping_add(more);
            self.at += length;
            if length < 8 {
                break;
            }
        }
        let fits = (1..=18).contains(&(self.at - digits_at));
        if fits && (self.is_done() || DELIMITER[self.peek() as usize]) {
            return Raw::Int(if negative { -(value as i64) } else { value as i64 });
        }
        self.word();
        Raw::Word(&self.text[from..self.at])
    }

    /// Goes past a value that is not needed now, and of which the next eight bytes are at hand. A whole number is not even
    /// looked at.
    #[inline(always)]
    pub fn skip(&mut self, bytes: u64) -> Result<(), Problem> {
        let from = self.at;
        let mut length = eight::digits(bytes);
        while length == 8 {
            self.at += 8;
            length = eight::digits(self.eight());
        }
        self.at += length;
        if self.at == from || !DELIMITER[self.peek() as usize] {
            self.at = other_value(self.text, from)?.1;
        }
        Ok(())
    }

    /// `#tag value`, `#{set}`, `#"regex"`: the whole of it as a word.
    fn tagged(&mut self) -> Result<Raw<'a>, Problem> {
        let from = self.at;
        self.at += 1;
        self.word();
        self.blanks();
        if matches!(self.peek(), b'{' | b'[' | b'(' | b'"') {
            self.value()?;
        }
        Ok(Raw::Word(&self.text[from..self.at]))
    }

    /// Something in brackets, brackets included.
    pub fn nested(&mut self) -> Result<&'a [u8], Problem> {
        let from = self.at;
        let mut depth = 0u32;
        while let Some(&byte) = self.text.get(self.at) {
            match byte {
                b'"' => {
                    self.string()?;
                    continue;
                }
                b'[' | b'{' | b'(' if depth == DEEPEST => return Err(too_deep(self.at)),
                b'[' | b'{' | b'(' => depth += 1,
                b']' | b'}' | b')' => depth -= 1,
                // A character of EDN, such as `\}`.
                b'\\' => self.at += 1,
                b';' => {
                    self.blanks_and_comments();
                    continue;
                }
                _ => {}
            }
            self.at += 1;
            if depth == 0 {
                return Ok(&self.text[from..self.at]);
            }
        }
        Err(Problem::unfinished(from, "a bracket that is never closed"))
    }
}

#[cold]
fn too_deep(at: usize) -> Problem {
    Problem::new(
        at,
        format!("a value is nested more than {DEEPEST} brackets deep; write it flatter, or as a string"),
    )
}

/// How long "nothing" is, if that is what stands here.
#[inline(always)]
fn nothing(bytes: u64) -> Option<usize> {
    let is = |word: &[u8; 4], length: usize| {
        let mask = u64::MAX >> (64 - 8 * length);
        let after = (bytes >> (8 * length)) as u8;
        bytes & mask == u64::from(u32::from_le_bytes(*word)) && DELIMITER[after as usize]
    };
    if is(b"nil\0", 3) {
        Some(3)
    } else if is(b"null", 4) {
        Some(4)
    } else {
        None
    }
}

/// Any value, perhaps behind blanks, and where it ends.
fn other_value(text: &[u8], at: usize) -> Result<(Raw<'_>, usize), Problem> {
    let mut cursor = Cursor { text, at };
    cursor.blanks();
    let at = cursor.at;
    let value = match cursor.peek() {
        b'0'..=b'9' | b'-' => cursor.number(),
        b'"' => Raw::Text(cursor.string()?),
        b'[' | b'(' => Raw::Vector(cursor.nested()?),
        b'{' => Raw::Word(cursor.nested()?),
        b'#' => cursor.tagged()?,
        b'}' | b']' | b')' => return Err(Problem::new(at, "a value is missing here")),
        0 if cursor.is_done() => {
            return Err(Problem::unfinished(at, "the text ends where a value should be"));
        }
        _ => match cursor.word() {
            b"nil" | b"null" => Raw::Nil,
            word => Raw::Word(word),
        },
    };
    Ok((value, cursor.at))
}

/// The elements of a vector.
pub(crate) struct Elements<'a>(Cursor<'a>);

/// The elements of a vector, brackets included in `vector`.
pub(crate) fn elements(vector: &[u8]) -> Elements<'_> {
    Elements(Cursor::new(&vector[1..vector.len() - 1]))
}

impl<'a> Iterator for Elements<'a> {
    type Item = Raw<'a>;

    fn next(&mut self) -> Option<Raw<'a>> {
        self.0.blanks();
        if matches!(self.0.peek(), b';' | b'#') {
            self.0.past_discarded().ok()?;
        }
        if self.0.is_done() {
            return None;
        }
        // A vector was scanned to its end once, so the only values that fail here are impossible.
        self.0.value().ok()
    }
}

/// The two elements of a pair.
pub(crate) fn pair(vector: &[u8]) -> Option<(Raw<'_>, Raw<'_>)> {
    let mut elements = elements(vector);
    let pair = (elements.next()?, elements.next()?);
    elements.next().is_none().then_some(pair)
}
