//! Parses operations that are written as lines of text, as in Jepsen's `history.txt` and its console log.
//! Fields are separated by tabs, or by other white space in pasted text. Pasted lines may start with line
//! numbers.
//!
//! ```text
//! 0  :invoke  :write  1                                                                        history.txt
//! 2026-01-02 03:04:05,678{GMT}  INFO  [jepsen worker 0] jepsen.util: 0  :invoke  :write  1     jepsen.log
//! INFO  jepsen.util - 0  :invoke  :write  1                                                     older logs
//! ```

use super::events::{Event, FUNCTION, Seen, TYPE, named};
use super::reader::OtherEvents;
use super::scan::{Cursor, Raw};
use super::words::{FUNCTIONS, TYPES};
use crate::import::error::Problem;

/// What stands before an operation of an older log.
pub(crate) const OLDER: &[u8] = b"jepsen.util - ";

/// What stands before one in the logs of today; the module has moved since.
pub(crate) const MARKS: [&[u8]; 2] = [b"] jepsen.util: ", b"] jepsen.print: "];

/// The next event of such a text. Other lines are skipped. False at the end.
pub(crate) fn next<'a>(
    cursor: &mut Cursor<'a>,
    aside: &mut OtherEvents,
    event: &mut Event<'a>,
) -> Result<bool, Problem> {
    while !cursor.is_done() {
        let start = cursor.at;
        let length = cursor.text[start..].iter().position(|&b| b == b'\n');
        let end = length.map_or(cursor.text.len(), |l| start + l);
        cursor.at = (end + 1).min(cursor.text.len());
        if let Some(at) = operation(&cursor.text[start..end])
            && line(&cursor.text[..end], start, start + at, event)?
        {
            return Ok(true);
        }
        aside.events += u64::from(end > start);
    }
    Ok(false)
}

/// Where in a line an operation begins.
fn operation(line: &[u8]) -> Option<usize> {
    let plain = plain(line);
    if plain.is_some() {
        return plain;
    }
    let behind = |mark: &[u8]| line.windows(mark.len()).position(|w| w == mark).map(|at| at + mark.len());
    if line.trim_ascii_start().starts_with(b"INFO") {
        return behind(OLDER);
    }
    MARKS.iter().find_map(|mark| behind(mark))
}

/// Where the process stands in a line that has nothing else before it but perhaps the line's number.
fn plain(line: &[u8]) -> Option<usize> {
    let mut cursor = Cursor::new(line);
    for _ in 0..2 {
        cursor.blanks();
        let at = cursor.at;
        if !cursor.peek().is_ascii_digit() || !cursor.word().iter().all(u8::is_ascii_digit) {
            return None;
        }
        cursor.blanks();
        if cursor.peek() == b':' {
            return Some(at);
        }
    }
    None
}

/// Whether a text has an invocation in such a line.
pub(crate) fn has_invocation(text: &[u8]) -> bool {
    let invokes = |line: &[u8]| line.windows(b":invoke".len()).any(|word| word == b":invoke");
    text.split(|&b| b == b'\n').any(|line| plain(line).is_some() && invokes(line))
}

/// An operation at `at`, which ends with `text`; false if it is none of a client.
fn line<'a>(text: &'a [u8], start: usize, at: usize, event: &mut Event<'a>) -> Result<bool, Problem> {
    event.begin(start);
    let mut seen = Seen::default();
    let mut cursor = Cursor { text, at };
    cursor.blanks();
    if !cursor.peek().is_ascii_digit() {
        return Ok(false);
    }
    let bytes = cursor.eight();
    seen.fields = event.set_process(&mut cursor, bytes)?;
    cursor.blanks();
    let at = cursor.at + 1;
    // A line of prose may begin with a number too.
    let [b':', kind @ ..] = cursor.word() else { return Ok(false) };
    // Behind the line's number.
    if kind == b"nemesis" {
        return Ok(false);
    }
    match named(&TYPES, kind) {
        Some(known) => {
            event.kind = known;
            seen.fields |= TYPE;
        }
        None => seen.strange_type = Some((kind, at)),
    }
    cursor.blanks();
    let at = cursor.at;
    let [b':', function @ ..] = cursor.word() else {
        return Err(Problem::new(at, "expected an operation such as `:read`"));
    };
    match named(&FUNCTIONS, function) {
        Some(known) => {
            event.function = known;
            seen.fields |= FUNCTION;
        }
        None => seen.strange_function = Some((function, at + 1)),
    }
    cursor.blanks();
    event.value_at = cursor.at;
    // A value of nil may have been left out.
    event.value = if cursor.is_done() { Raw::Nil } else { cursor.value()? };
    event.finish(&seen)
}
