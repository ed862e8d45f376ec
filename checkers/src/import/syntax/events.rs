//! Parses EDN and JSON histories one event at a time.

use super::layout::{Field, Layout};
use super::reader::OtherEvents;
use super::scan::{Cursor, Raw};
use super::words::{Dialect, FUNCTIONS, Function, TYPES, Type, Word, names};
use crate::import::error::{Problem, is_typo};
use crate::import::operations::clients::UNNUMBERED;
use std::collections::BTreeMap;

/// One line of a history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Event<'a> {
    /// Where it starts.
    pub offset: usize,
    /// Who: a number, or [`UNNUMBERED`] until [`crate::import::operations::clients`] gives one.
    pub process: i64,
    /// The name of one that has no number. Not changed where there is one.
    pub client: Option<&'a [u8]>,
    /// What happened.
    pub kind: Type,
    /// What was asked.
    pub function: Function,
    /// The key, where it is a field of its own.
    pub key: Raw<'a>,
    /// Argument or result.
    pub value: Raw<'a>,
    /// Where `value` stands.
    pub value_at: usize,
    /// For a refused compare-and-set: what was there.
    pub current: Option<Raw<'a>>,
    /// Whether a reason was given for a failure.
    pub error: bool,
    /// Clock reading, as it is written: few need it ([`Event::ns`]).
    pub time: &'a [u8],
    /// Who answered.
    pub node: Raw<'a>,
    /// The store's number for what was set or seen; 0: not told.
    pub version: u64,
}

impl Event<'_> {
    /// Nothing yet.
    pub fn new() -> Self {
        Event {
            offset: 0,
            process: 0,
            client: None,
            kind: Type::Invoke,
            function: Function::Read,
            key: Raw::Nil,
            value: Raw::Nil,
            value_at: 0,
            current: None,
            error: false,
            time: &[],
            node: Raw::Nil,
            version: 0,
        }
    }
}

/// Which fields an event had; the rest of it goes straight into the event.
#[derive(Default)]
pub(crate) struct Seen<'a> {
    /// [`CLIENT`], [`NAMED`], [`TYPE`], [`FUNCTION`] and [`TYPO`].
    pub fields: u32,
    /// A type and an operation that we do not know, and where they stand: they matter only if a client used them.
    pub strange_type: Option<(&'a [u8], usize)>,
    pub strange_function: Option<(&'a [u8], usize)>,
    /// A field whose name is nearly one that we need, where it stands, and which one.
    typo: Option<(&'a [u8], usize, &'static str)>,
}

/// A process with a number.
const CLIENT: u32 = 1;
/// Another process.
const NAMED: u32 = 2;
/// A type that we know.
pub(crate) const TYPE: u32 = 4;
/// An operation that we know.
pub(crate) const FUNCTION: u32 = 8;
/// [`Seen::typo`] is there.
const TYPO: u32 = 16;

impl<'a> Event<'a> {
    /// Clock reading in nanoseconds.
    pub fn ns(&self) -> Option<i64> {
        ns(self.time)
    }

    /// Whether its client has no number yet.
    #[inline(always)]
    pub fn is_unnumbered(&self) -> bool {
        self.process == UNNUMBERED
    }

    /// Whether its client has a name and no number.
    #[inline(always)]
    pub fn is_named(&self) -> bool {
        self.process < -i64::MAX / 2 && self.client.is_some()
    }

    /// The client as people know it.
    pub fn client(&self) -> String {
        match self.client {
            // Their numbers are ours, and far from all others.
            Some(name) if self.process < -i64::MAX / 2 => String::from_utf8_lossy(name).into_owned(),
            None if self.process < -i64::MAX / 2 => format!("#{}", self.process - UNNUMBERED),
            _ => self.process.to_string(),
        }
    }

    /// Whether the history says whose event it is.
    pub fn has_process(&self) -> bool {
        self.process >= -i64::MAX / 2 || self.client.is_some()
    }

    /// Notes the client's name if it has no number of its own.
    pub fn name_client(&self, clients: &mut BTreeMap<i64, String>) {
        if self.process < -i64::MAX / 2 {
            clients.entry(self.process).or_insert_with(|| self.client());
        }
    }

    /// Forgets the event before.
    #[inline(always)]
    pub(crate) fn begin(&mut self, offset: usize) {
        self.offset = offset;
        self.key = Raw::Nil;
        self.value = Raw::Nil;
        self.value_at = offset;
        self.current = None;
        self.error = false;
        self.time = &[];
        self.node = Raw::Nil;
        self.version = 0;
    }

    #[inline(always)]
    pub(crate) fn set_process(&mut self, cursor: &mut Cursor<'a>, bytes: u64) -> Result<u32, Problem> {
        let at = cursor.at;
        match cursor.value_of(bytes)? {
            Raw::Int(process) => {
                self.process = process;
                Ok(CLIENT)
            }
            Raw::Word(word) if word.iter().all(|b| b"+-.0123456789eE".contains(b)) => {
                // Tables that had a gap somewhere write 3 as 3.0.
                if let Some(Raw::Int(process)) =
                    word.strip_suffix(b".0").and_then(|whole| Cursor::new(whole).value().ok())
                {
                    self.process = process;
                    return Ok(CLIENT);
                }
                Err(Problem::new(at, "a client's number is an integer of at most 18 digits"))
            }
            Raw::Word(name) | Raw::Text(name) => Ok(self.set_name(name)),
            Raw::Nil | Raw::Vector(_) => Err(Problem::new(at, "a process is a number or a name")),
        }
    }

    /// A client that is called by a name. One in quotes may be a number all the same.
    #[cold]
    fn set_name(&mut self, name: &'a [u8]) -> u32 {
        if let Ok(Raw::Int(number)) = Cursor::new(name).value()
            && !name.contains(&b' ')
        {
            self.process = number;
            return CLIENT;
        }
        self.process = UNNUMBERED;
        self.client = Some(name.strip_prefix(b":").unwrap_or(name));
        NAMED
    }

    /// Reads the value of a field, which begins with these bytes.
    #[inline(always)]
    fn set(
        &mut self,
        field: Field,
        seen: &mut Seen<'a>,
        cursor: &mut Cursor<'a>,
        bytes: u64,
        dialect: Dialect,
    ) -> Result<(), Problem> {
        let at = cursor.at;
        match field {
            Field::Process => seen.fields |= self.set_process(cursor, bytes)?,
            Field::Type => match one_of(&TYPES, cursor, bytes, dialect)? {
                Ok(kind) => {
                    self.kind = kind;
                    seen.fields |= TYPE;
                }
                Err(strange) => seen.strange_type = Some((strange, at)),
            },
            Field::Function => match one_of(&FUNCTIONS, cursor, bytes, dialect)? {
                Ok(function) => {
                    self.function = function;
                    seen.fields |= FUNCTION;
                }
                Err(strange) => seen.strange_function = Some((strange, at)),
            },
            Field::Value => {
                self.value = cursor.value_of(bytes)?;
                self.value_at = at;
            }
            Field::Key => self.key = cursor.value_of(bytes)?,
            Field::Current => self.current = Some(cursor.value_of(bytes)?),
            Field::Time => {
                cursor.skip(bytes)?;
                self.time = &cursor.text[at..cursor.at];
            }
            Field::Node => self.node = cursor.value_of(bytes)?,
            Field::Version => {
                self.version = match cursor.value_of(bytes)? {
                    Raw::Nil => 0,
                    Raw::Int(version @ 0..) => version as u64,
                    _ => return Err(Problem::new(at, "a version is a whole number from 1")),
                }
            }
            Field::Error => self.error = is_reason(cursor.value_of(bytes)?),
            Field::Other | Field::End => cursor.skip(bytes)?,
        }
        Ok(())
    }

    /// Whether it is complete, and of a client.
    #[inline(always)]
    pub(crate) fn finish(&mut self, seen: &Seen<'a>) -> Result<bool, Problem> {
        if seen.fields == CLIENT | TYPE | FUNCTION { Ok(true) } else { self.incomplete(seen) }
    }

    /// What is not there, or strange, is an error only if a client did it.
    #[cold]
    fn incomplete(&mut self, seen: &Seen<'a>) -> Result<bool, Problem> {
        let is_known = seen.fields & (TYPE | FUNCTION) == TYPE | FUNCTION;
        if seen.fields & NAMED != 0 && (!is_known || self.client == Some(b"nemesis")) {
            return Ok(false);
        }
        if seen.fields & (CLIENT | NAMED) == 0 {
            // A map that has nothing of an event is none.
            if seen.fields == 0 && seen.strange_type.is_none() && seen.strange_function.is_none() {
                return Ok(false);
            }
            self.process = UNNUMBERED;
            self.client = None;
        }
        if seen.fields & TYPE == 0 {
            self.misspelt(seen)?;
            return Err(match seen.strange_type {
                Some((word, at)) => Problem::unknown_word(at, "type", word, &names(&TYPES)),
                None => Problem::new(self.offset, "an event without `type`"),
            });
        }
        self.misspelt(seen)?;
        // Elle's own examples leave out that a vector of steps is a transaction.
        match (seen.strange_function, self.value) {
            _ if is_known => Ok(true),
            (Some((word, at)), _) => Err(Problem::unknown_operation(at, word, &names(&FUNCTIONS))),
            (None, Raw::Vector([b'[', inside @ .., _])) if inside.trim_ascii_start().starts_with(b"[") => {
                self.function = Function::Txn;
                Ok(true)
            }
            (None, _) => Err(Problem::new(self.offset, "an event without `f`")),
        }
    }
}

impl<'a> Event<'a> {
    /// An error if a field that is missing was probably meant by one that is there.
    fn misspelt(&self, seen: &Seen<'a>) -> Result<(), Problem> {
        let Some((name, at, needed)) = seen.typo else { return Ok(()) };
        let asks =
            matches!(self.function, Function::Read | Function::Get | Function::Acquire | Function::Release);
        let is_missing = match needed {
            "process" => seen.fields & (CLIENT | NAMED) == 0,
            "type" => seen.fields & TYPE == 0,
            "key" => self.key == Raw::Nil && self.kind == Type::Invoke,
            _ if self.value_at != self.offset => false,
            _ => asks == (self.kind == Type::Ok) && matches!(self.kind, Type::Invoke | Type::Ok),
        };
        match is_missing {
            true => Err(Problem::unknown_word(at, "field", name, &NEEDED)),
            false => Ok(()),
        }
    }

    /// Counts an event that is none of a client.
    #[cold]
    pub(crate) fn skipped(&self, aside: &mut OtherEvents) {
        aside.events += 1;
        let is_named = self.is_named() && self.client.is_some_and(|name| name != b"nemesis");
        aside.named += u64::from(is_named);
    }
}

/// Whether an error says why an operation failed. That a compare-and-set met another value is no reason: it is the refusal.
fn is_reason(error: Raw<'_>) -> bool {
    match error {
        Raw::Nil => false,
        Raw::Text(text) | Raw::Word(text) => {
            let text = String::from_utf8_lossy(text).to_lowercase();
            !["precondition", "mismatch"].iter().any(|word| text.contains(word))
        }
        _ => true,
    }
}

/// A clock reading in nanoseconds.
pub(crate) fn ns(time: &[u8]) -> Option<i64> {
    match Cursor::new(time).value() {
        Ok(Raw::Int(ns)) => Some(ns),
        _ => None,
    }
}

/// One of our words, or what stands in its place.
#[inline(always)]
fn one_of<'a, T: Copy>(
    words: &[Word<T>],
    cursor: &mut Cursor<'a>,
    bytes: u64,
    dialect: Dialect,
) -> Result<Result<T, &'a [u8]>, Problem> {
    for word in words {
        if let Some(length) = word.begins(bytes, dialect) {
            cursor.at += length;
            return Ok(Ok(word.is));
        }
    }
    let (text, end) = any_word(cursor.text, cursor.at, dialect)?;
    cursor.at = end;
    Ok(named(words, text).ok_or(text))
}

/// The word that is written like this, in whatever case.
pub(crate) fn named<T: Copy>(words: &[Word<T>], text: &[u8]) -> Option<T> {
    let text = text.trim_ascii();
    words.iter().find(|word| word.name.as_bytes().eq_ignore_ascii_case(text)).map(|word| word.is)
}

/// A word of any kind and length, perhaps behind blanks, and where it ends.
fn any_word(text: &[u8], at: usize, dialect: Dialect) -> Result<(&[u8], usize), Problem> {
    let mut cursor = Cursor { text, at };
    cursor.blanks();
    let word = if dialect == Dialect::Edn { keyword(&mut cursor)? } else { quoted(&mut cursor)? };
    Ok((word, cursor.at))
}

/// An event in brackets; the cursor stands on the opening one. Whether it is of a client.
#[inline(always)]
fn fields<'a>(
    cursor: &mut Cursor<'a>,
    layout: &mut Layout,
    event: &mut Event<'a>,
    dialect: Dialect,
) -> Result<bool, Problem> {
    let mut here = Cursor { text: cursor.text, at: cursor.at + 1 };
    event.begin(cursor.at);
    let mut seen = Seen::default();
    let mut place = 0;
    loop {
        let piece = layout.before(place);
        let (field, bytes) = match piece.pass(&mut here) {
            Some(bytes) => (piece.field, bytes),
            None => {
                let (field, at) =
                    new_piece(here.text, here.at, (&mut *layout, place), event.offset, dialect, &mut seen)?;
                here.at = at;
                (field, here.eight())
            }
        };
        if field == Field::End {
            cursor.at = here.at;
            return event.finish(&seen);
        }
        event.set(field, &mut seen, &mut here, bytes, dialect)?;
        place += 1;
    }
}

/// Whether the event that begins here has an `index`. Asked of one event only, so it is no field of all.
pub(crate) fn has_index(text: &[u8], event_at: usize, dialect: Dialect) -> bool {
    let mut cursor = Cursor { text, at: event_at + 1 };
    loop {
        let field = match dialect {
            Dialect::Edn => edn_field(&mut cursor, event_at),
            Dialect::Json => json_field(&mut cursor, event_at),
        };
        let (Ok(Some((name, _))), Ok(value)) = (field, cursor.value()) else { return false };
        if name.eq_ignore_ascii_case(b"index") {
            return value != Raw::Nil;
        }
    }
}

/// Reads up to the next value what is not as in the event before. The field and where its value begins.
#[cold]
fn new_piece<'a>(
    text: &'a [u8],
    from: usize,
    (layout, place): (&mut Layout, usize),
    event_at: usize,
    dialect: Dialect,
    seen: &mut Seen<'a>,
) -> Result<(Field, usize), Problem> {
    let mut cursor = Cursor { text, at: from };
    let name = match dialect {
        Dialect::Edn => edn_field(&mut cursor, event_at)?,
        Dialect::Json => json_field(&mut cursor, event_at)?,
    };
    let Some((name, name_at)) = name else {
        layout.learn(place, text, from..cursor.at, Field::End);
        return Ok((Field::End, cursor.at));
    };
    let field = field_of(name, dialect);
    let near = NEEDED.iter().find(|needed| field == Field::Other && is_typo(name, needed));
    if let Some(needed) = near {
        // Not learnt: it is looked at wherever it stands.
        seen.typo = Some((name, name_at, needed));
        seen.fields |= TYPO;
        return Ok((field, cursor.at));
    }
    // A keyword that touches its value, as in `:f"read"`, might be the beginning of a longer one.
    if dialect == Dialect::Json || text[cursor.at - 1] == b' ' {
        layout.learn(place, text, from..cursor.at, field);
    }
    Ok((field, cursor.at))
}

/// Fields that change what an event says if they are missing. Of all others a misspelling does no harm.
const NEEDED: [&str; 4] = ["process", "type", "key", "value"];

/// The field of this name, in whatever case it is written.
fn field_of(name: &[u8], dialect: Dialect) -> Field {
    match name {
        b"process" => Field::Process,
        b"type" => Field::Type,
        b"f" => Field::Function,
        b"value" => Field::Value,
        b"key" => Field::Key,
        b"time" => Field::Time,
        b"node" => Field::Node,
        b"version" => Field::Version,
        b"error" => Field::Error,
        b"current" if dialect == Dialect::Json => Field::Current,
        _ if name.iter().any(u8::is_ascii_uppercase) => field_of(&name.to_ascii_lowercase(), dialect),
        _ => Field::Other,
    }
}

/// The next event of a Jepsen or Knossos history in EDN, or of Porcupine's key-value logs: maps in any layout. False
/// at the end.
#[inline]
pub(crate) fn edn<'a>(
    cursor: &mut Cursor<'a>,
    layout: &mut Layout,
    aside: &mut OtherEvents,
    event: &mut Event<'a>,
) -> Result<bool, Problem> {
    loop {
        cursor.blanks();
        if cursor.peek() != b'{' && !next_map(cursor)? {
            return Ok(false);
        }
        if fields(cursor, layout, event, Dialect::Edn)? {
            return Ok(true);
        }
        event.skipped(aside);
    }
}

/// Goes to the next map past whatever may stand around one. False at the end.
#[cold]
fn next_map(cursor: &mut Cursor<'_>) -> Result<bool, Problem> {
    loop {
        cursor.blanks_and_comments();
        match cursor.peek() {
            b'{' => return Ok(true),
            b'[' | b'(' | b']' | b')' => cursor.at += 1,
            b'#' if cursor.text[cursor.at..].starts_with(b"#_") => cursor.past_discarded()?,
            b'#' => {
                cursor.at += 1;
                cursor.word();
            }
            0 if cursor.is_done() => return Ok(false),
            _ => return Err(Problem::new(cursor.at, "expected an operation: a map in braces")),
        }
    }
}

/// The name of the next field and where it stands; the cursor goes to the value, or behind the end.
fn edn_field<'a>(cursor: &mut Cursor<'a>, event_at: usize) -> Result<Option<(&'a [u8], usize)>, Problem> {
    cursor.past_discarded()?;
    let at = cursor.at;
    let name = match cursor.peek() {
        b':' => cursor.word(),
        // As JSON would have it.
        b'"' => cursor.string()?,
        b'}' => {
            cursor.at += 1;
            return Ok(None);
        }
        0 if cursor.is_done() => return Err(Problem::unfinished(event_at, "a map that is never closed")),
        _ => return Err(Problem::new(cursor.at, "expected a field such as `:process`")),
    };
    cursor.blanks();
    if matches!(cursor.peek(), b';' | b'#') {
        cursor.past_discarded()?;
    }
    Ok(Some((name.strip_prefix(b":").unwrap_or(name), at)))
}

/// A keyword without its colon; a string will do as well. Anything else is no word that we know.
#[inline(always)]
fn keyword<'a>(cursor: &mut Cursor<'a>) -> Result<&'a [u8], Problem> {
    if cursor.peek() == b':' {
        cursor.at += 1;
        return Ok(cursor.word());
    }
    let at = cursor.at;
    match cursor.value()? {
        Raw::Word(name) | Raw::Text(name) => Ok(name),
        _ => Ok(&cursor.text[at..cursor.at]),
    }
}

/// The next event of our own JSON lines. False at the end.
#[inline]
pub(crate) fn json<'a>(
    cursor: &mut Cursor<'a>,
    layout: &mut Layout,
    aside: &mut OtherEvents,
    event: &mut Event<'a>,
) -> Result<bool, Problem> {
    loop {
        cursor.blanks();
        match cursor.peek() {
            b'{' => {}
            b'[' | b']' => {
                cursor.at += 1;
                continue;
            }
            0 if cursor.is_done() => return Ok(false),
            _ => return Err(Problem::new(cursor.at, "expected an operation: an object in braces")),
        }
        if fields(cursor, layout, event, Dialect::Json)? {
            return Ok(true);
        }
        event.skipped(aside);
    }
}

/// The name of the next field and where it stands; the cursor goes to the value, or behind the end.
fn json_field<'a>(cursor: &mut Cursor<'a>, event_at: usize) -> Result<Option<(&'a [u8], usize)>, Problem> {
    cursor.blanks();
    match cursor.peek() {
        b'"' => {}
        b'}' => {
            cursor.at += 1;
            return Ok(None);
        }
        0 if cursor.is_done() => return Err(Problem::unfinished(event_at, "an object that is never closed")),
        _ => return Err(Problem::new(cursor.at, "expected a field name in quotes")),
    }
    let name_at = cursor.at + 1;
    let name = cursor.string()?;
    cursor.blanks();
    if cursor.peek() != b':' {
        return Err(Problem::new(cursor.at, "expected `:` after the field's name"));
    }
    cursor.at += 1;
    cursor.blanks();
    Ok(Some((name, name_at)))
}

#[inline(always)]
fn quoted<'a>(cursor: &mut Cursor<'a>) -> Result<&'a [u8], Problem> {
    match cursor.peek() {
        b'"' => cursor.string(),
        _ => Err(Problem::new(cursor.at, "expected a word in quotes")),
    }
}
