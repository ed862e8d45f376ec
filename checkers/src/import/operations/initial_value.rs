//! Infers the initial value of registers. In most histories they start empty. In some histories in Jepsen's
//! formats they start at 0, and only the first operations reveal that.

use super::assemble::token;
use crate::import::error::Problem;
use crate::import::syntax::events::Event;
use crate::import::syntax::reader::{HistoryText, OtherEvents};
use crate::import::syntax::scan::{Cursor, Raw, pair};
use crate::import::syntax::words::{Function, Type};
use crate::linear::columns::{Interner, NIL, Token};

/// What "nothing" is where it is no start value. No text of a history is that.
const NOTHING: &[u8] = b"\0nil";

/// Tokens in which the start value is [`NIL`], as the checkers expect it, and "nothing" is a value like others.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Start {
    /// Tokens of the start value and of "nothing", if they are not the same.
    swapped: Option<(Token, Token)>,
    /// Whether the empty text is a value like others. Of strings that grow it is the beginning.
    pub empty_is_a_value: bool,
}

impl Start {
    /// For registers that start as this, written as in a history; `None`: with nothing.
    pub fn new(values: &mut Interner, initial: Option<&str>) -> Start {
        let value = initial.map(|text| Cursor::new(text.as_bytes()).value());
        let start = value.and_then(Result::ok).map_or(NIL, |raw| token(values, raw));
        Start { swapped: (start != NIL).then(|| (start, values.text(NOTHING))), empty_is_a_value: false }
    }

    /// The token of a value.
    #[inline]
    pub fn token(self, values: &mut Interner, raw: Raw<'_>) -> Token {
        let token = match raw {
            Raw::Text([]) if self.empty_is_a_value => values.text(b""),
            _ => token(values, raw),
        };
        match self.swapped {
            Some((start, _)) if token == start => NIL,
            Some((_, nothing)) if token == NIL => nothing,
            _ => token,
        }
    }
}

/// Events that are looked at: after that many a start value that was not read yet makes no difference.
const EVENTS_MAX: u32 = 256;

/// Whether the registers of this history start as 0: 0 was read before a write of it was invoked, and
/// until then no read returned nil. Only Jepsen's formats leave this open.
pub(crate) fn is_zero(script: &HistoryText, values_have_keys: bool) -> bool {
    if !script.format.is_jepsens() {
        return false;
    }
    let mut events = 0;
    let mut zero = None;
    // An error ends the scan; here it means that enough is known.
    let _ = script.each(&mut OtherEvents::default(), |event| {
        events += 1;
        zero = shows_zero(event, values_have_keys);
        match zero.is_some() || events == EVENTS_MAX {
            true => Err(Problem::new(0, "")),
            false => Ok(()),
        }
    });
    zero == Some(true)
}

/// What an event says of the start value; `None`: nothing.
fn shows_zero(event: &Event<'_>, values_have_keys: bool) -> Option<bool> {
    const ZERO: Raw<'_> = Raw::Int(0);
    let both = match event.value {
        Raw::Vector(vector) => pair(vector),
        _ => None,
    };
    // Of independent keys the value stands behind the key.
    let value = match (event.function, both) {
        (Function::Cas, Some((_, Raw::Vector(inner)))) if values_have_keys => {
            return shows_zero(&Event { value: Raw::Vector(inner), ..*event }, false);
        }
        (Function::Cas, _) => event.value,
        (_, Some((_, value))) if values_have_keys => value,
        _ => event.value,
    };
    match (event.kind, event.function) {
        (Type::Invoke, Function::Write) => (value == ZERO).then_some(false),
        (Type::Invoke, Function::Cas) => both.filter(|(_, to)| *to == ZERO).map(|_| false),
        (Type::Ok, Function::Read) if value == Raw::Nil => Some(false),
        (Type::Ok, Function::Read) => (value == ZERO).then_some(true),
        (Type::Ok, Function::Cas) => both.filter(|(from, _)| *from == ZERO).map(|_| true),
        _ => None,
    }
}
