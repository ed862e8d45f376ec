//! Assembles events into operations, by matching each completion with its client's open invocation and
//! recording the key and the result.

use super::initial_value::Start;
use crate::import::error::Problem;
use crate::import::syntax::canonical::{canonical, number, unescaped};
use crate::import::syntax::events::Event;
use crate::import::syntax::scan::{Cursor, Raw, elements, pair};
use crate::import::syntax::words::{Function, Type};
use crate::import::{Interpretation, Model};
use crate::linear::columns::{Builder, Columns, Interner, KeyMeta, Kind, NIL, Object, Token};
use std::collections::BTreeMap;

/// Processes with numbers below this are found by index.
const DIRECT: i64 = 1 << 22;

/// No operation is open, no key is known.
const NONE: u32 = u32::MAX;

/// What a process has open.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Open {
    /// The operation, by number of its invocation.
    pub operation: u32,
    function: Function,
    /// Whether its value is `[key value]`.
    pub independent: bool,
}

/// The open operation of each process.
#[derive(Debug, Default)]
pub(crate) struct Processes {
    direct: Vec<Option<Open>>,
    others: BTreeMap<i64, Open>,
    /// [`Interpretation::values_have_keys`].
    values_have_keys: bool,
}

impl Processes {
    /// Nothing is open yet.
    pub fn new(reading: &Interpretation) -> Processes {
        Processes { values_have_keys: reading.values_have_keys, ..Processes::default() }
    }

    #[inline]
    fn slot(&mut self, process: i64) -> &mut Option<Open> {
        let at = process as usize;
        if at >= self.direct.len() {
            self.direct.resize((at + 1).max(2 * self.direct.len()), None);
        }
        &mut self.direct[at]
    }

    #[inline]
    fn take(&mut self, process: i64) -> Option<Open> {
        if (0..DIRECT).contains(&process) { self.slot(process).take() } else { self.others.remove(&process) }
    }

    #[inline]
    fn put(&mut self, process: i64, open: Open) -> Option<Open> {
        if (0..DIRECT).contains(&process) {
            self.slot(process).replace(open)
        } else {
            self.others.insert(process, open)
        }
    }

    /// Follows an event: the operation it invokes or ends. An unknown outcome without an invocation is `None`.
    ///
    /// # Errors
    /// A completion without invocation, or an invocation while another is open.
    #[inline(always)]
    pub fn follow(&mut self, event: &Event<'_>, next: u32) -> Result<Option<Open>, Problem> {
        if event.kind == Type::Invoke {
            let independent = self.values_have_keys && is_independent(event);
            let open = Open { operation: next, function: event.function, independent };
            return match self.put(event.process, open) {
                None => Ok(Some(open)),
                Some(_) => Err(Problem::new(
                    event.offset,
                    format!("process {} invokes an operation while it has another open", event.client()),
                )),
            };
        }
        match self.take(event.process) {
            Some(open) if open.function == event.function => Ok(Some(open)),
            Some(open) => Err(Problem::new(
                event.offset,
                format!(
                    "process {} completes a {} but had invoked a {}",
                    event.client(),
                    firedrill_contract::terms::in_words(&event.function),
                    firedrill_contract::terms::in_words(&open.function)
                ),
            )),
            None if event.kind == Type::Info => Ok(None),
            None => Err(Problem::new(
                event.offset,
                format!("process {} completes an operation that it did not invoke", event.client()),
            )),
        }
    }
}

/// Whether the value of an invocation is `[key value]`, as Jepsen's independent generators write it.
fn is_independent(event: &Event<'_>) -> bool {
    let Raw::Vector(vector) = event.value else { return false };
    match event.function {
        _ if event.key != Raw::Nil => false,
        Function::Cas => matches!(pair(vector), Some((_, Raw::Vector(_)))),
        _ => pair(vector).is_some(),
    }
}

/// Collects a history.
#[derive(Debug, Default)]
pub(crate) struct Assembler {
    builder: Builder,
    values: Interner,
    start: Start,
    /// Keys by token, small integers by index.
    key_names: Interner,
    keys: Vec<u32>,
    other_keys: BTreeMap<Token, u32>,
    processes: Processes,
    /// What keys hold; unknown only where it makes no difference.
    model: Option<Model>,
    reading: Interpretation,
    /// Unknown outcomes without an invocation.
    pub infos_ignored: u64,
    /// Failed compare-and-sets that were taken as not having happened, and no more.
    pub refusals_ignored: u64,
    /// Reads of nil that were taken as not known.
    pub nil_reads_ignored: u64,
}

impl Assembler {
    /// For a text of this length and a model, if it is known.
    pub fn new(bytes: usize, model: Option<Model>, reading: &Interpretation) -> Self {
        // Two events of about 80 bytes make an operation; memory that is not written to costs nothing.
        let builder = Builder::with_capacity(bytes / 160);
        let mut values = Interner::default();
        let mut start = Start::new(&mut values, reading.initial.as_deref());
        start.empty_is_a_value = model == Some(Model::Register);
        let processes = Processes::new(reading);
        Assembler {
            builder,
            values,
            start,
            processes,
            model,
            reading: reading.clone(),
            ..Assembler::default()
        }
    }

    /// Number of operations so far.
    pub fn operations(&self) -> usize {
        self.builder.operations()
    }

    /// Takes one event.
    #[inline]
    pub fn event(&mut self, event: &Event<'_>) -> Result<(), Problem> {
        let Some(open) = self.processes.follow(event, self.builder.operations() as u32)? else {
            self.infos_ignored += 1;
            return Ok(());
        };
        if event.kind != Type::Invoke {
            self.check_key_of_completion(event, open)?;
            if event.version > 0 {
                self.builder.version(open.operation, event.version);
            }
        }
        match event.kind {
            Type::Invoke => self.invoke(event, open),
            Type::Ok => self.ok(event, open),
            Type::Fail => self.fail(event, open),
            Type::Info => Ok(()),
        }
    }

    /// Refuses a completion that names another key than its invocation. Either key could be the true one, and the wrong one
    /// would hide a lost write.
    #[inline]
    fn check_key_of_completion(&mut self, event: &Event<'_>, open: Open) -> Result<(), Problem> {
        let key = match (open.independent, event.kind) {
            (false, _) => event.key,
            (true, Type::Ok) => as_pair(event.value).map_or(Raw::Nil, |(key, _)| key),
            // The value of a failure may describe its error.
            (true, _) => Raw::Nil,
        };
        let invoked = self.builder.key_of(open.operation);
        if key == Raw::Nil || self.key(key, event)? == invoked {
            return Ok(());
        }
        let first = match self.builder.meta(invoked).name.as_str() {
            "" => "without a key".to_owned(),
            name => format!("on the key {name}"),
        };
        Err(Problem::new(
            event.offset,
            format!(
                "process {} completes an operation on the key {}, but had invoked it {first}; give both events the same key",
                event.client(),
                spell(key)
            ),
        ))
    }

    /// Everything as columns.
    pub fn finish(self) -> Columns {
        let mut columns = self.builder.finish();
        columns.values = self.values;
        columns.strings = self.model == Some(Model::Kv);
        columns.object = match self.model {
            Some(Model::Set) => Object::Set,
            Some(Model::Counter) => Object::Counter,
            Some(Model::Mutex) => Object::Lock,
            _ => Object::Other,
        };
        if columns.strings {
            columns.values.know_contents();
        }
        columns
    }

    #[inline]
    fn invoke(&mut self, event: &Event<'_>, open: Open) -> Result<(), Problem> {
        self.fits(event)?;
        let (key, value) = self.split(event, open.independent)?;
        let key = self.key(key, event)?;
        let (kind, a, b) = match event.function {
            Function::Read | Function::Get => (None, NIL, NIL),
            Function::Write if self.model == Some(Model::Set) => (Some(Kind::Append), self.token(value), NIL),
            Function::Write | Function::Put => (Some(Kind::Write), self.token(value), NIL),
            Function::Add if self.model == Some(Model::Counter) && !is_whole(value) => {
                return Err(Problem::new(
                    event.value_at,
                    "a counter adds whole numbers of at most 18 digits",
                ));
            }
            Function::Append | Function::Add => (Some(Kind::Append), self.token(value), NIL),
            // A lock is a register that holds nothing or its holder.
            Function::Acquire => (Some(Kind::Cas), NIL, self.holder(event)),
            Function::Release => (Some(Kind::Cas), self.holder(event), NIL),
            Function::Txn | Function::Transfer | Function::Debit | Function::Credit => {
                return Err(Problem::new(event.offset, "transactions among operations on single keys"));
            }
            Function::Cas => {
                let Some((from, to)) = as_pair(value) else {
                    return Err(Problem::new(event.value_at, "a cas needs a pair: expected and new value"));
                };
                (Some(Kind::Cas), self.token(from), self.token(to))
            }
        };
        self.builder.invoke(key, kind, a, b);
        Ok(())
    }

    #[inline]
    fn ok(&mut self, event: &Event<'_>, open: Open) -> Result<(), Problem> {
        let operation = open.operation;
        match event.function {
            Function::Cas if is_refusal(event) => return self.fail(event, open),
            Function::Write
            | Function::Put
            | Function::Append
            | Function::Add
            | Function::Cas
            | Function::Acquire
            | Function::Release => self.builder.returned(operation),
            Function::Txn | Function::Transfer | Function::Debit | Function::Credit => {}
            Function::Read | Function::Get => {
                let (_, value) = self.split(event, open.independent)?;
                match (self.model, value) {
                    // Knossos's registers take such a read as one whose result is not known, whatever they hold.
                    (Some(Model::Register | Model::Set | Model::Counter), Raw::Nil)
                        if !self.reading.nil_tells(event) =>
                    {
                        self.nil_reads_ignored += 1;
                        return Ok(());
                    }
                    (Some(Model::Append | Model::Set), _) => return self.list(event, operation, value),
                    // A counter that is not there is 0, as its token is.
                    (Some(Model::Counter), value) if value != Raw::Nil && !is_whole(value) => {
                        let why = "a read of a counter returns a whole number of at most 18 digits";
                        return Err(Problem::new(event.value_at, why));
                    }
                    _ => {}
                }
                let seen = self.token(value);
                self.builder.complete(operation, Kind::Read, seen, NIL);
            }
        }
        Ok(())
    }

    /// A definite failure. A refused compare-and-set is an observation: the value was not the expected one, or, if the
    /// event tells it, was another. With a reason (`error`) it says nothing but that it did not happen.
    fn fail(&mut self, event: &Event<'_>, open: Open) -> Result<(), Problem> {
        let operation = open.operation;
        let tells = self.reading.refusals_tell.unwrap_or(event.key != Raw::Nil);
        let refused = tells
            && event.function == Function::Cas
            && !event.error
            && (is_refusal(event) || !matches!(event.value, Raw::Word(_) | Raw::Text(_)));
        match event.current {
            Some(current) if event.function == Function::Cas => {
                let seen = self.token(current);
                self.builder.complete(operation, Kind::Read, seen, NIL);
            }
            _ if refused => {
                let (a, _) = self.builder.arguments(operation);
                self.builder.complete(operation, Kind::NotEqual, a, NIL);
            }
            _ => {
                self.refusals_ignored += u64::from(event.function == Function::Cas && !tells);
                self.builder.abort(operation);
            }
        }
        Ok(())
    }

    /// A read of a whole list: how much of it is the longest list so far, and what follows.
    fn list(&mut self, event: &Event<'_>, operation: u32, value: Raw<'_>) -> Result<(), Problem> {
        let vector = match value {
            Raw::Vector(vector) => vector,
            Raw::Word([b'#', set @ ..]) if set.starts_with(b"{") => set,
            Raw::Nil => b"[]",
            _ => return Err(Problem::new(event.value_at, "a read of a list or set returns a vector")),
        };
        let key = self.builder.key_of(operation);
        let mut shared = 0;
        let mut tail = Vec::new();
        for element in elements(vector) {
            let token = token(&mut self.values, element);
            let spine = &mut self.builder.meta(key).spine;
            if !tail.is_empty() {
                tail.push(token);
            } else if shared == spine.len() {
                spine.push(token);
                shared += 1;
            } else if spine[shared] == token {
                shared += 1;
            } else {
                tail.push(token);
            }
        }
        let mut diverging = 0;
        if !tail.is_empty() {
            let tails = &mut self.builder.meta(key).tails;
            tails.push(tail);
            diverging = tails.len() as u32;
        }
        self.builder.complete(operation, Kind::ReadList, shared as u32, diverging);
        Ok(())
    }

    /// Refuses operations that the model does not have.
    #[inline]
    fn fits(&self, event: &Event<'_>) -> Result<(), Problem> {
        let allowed: &[&str] = match (self.model, event.function) {
            (Some(Model::Register), Function::Read | Function::Write | Function::Cas)
            | (Some(Model::Mutex), Function::Acquire | Function::Release)
            | (Some(Model::Append), Function::Read | Function::Append)
            | (Some(Model::Kv), Function::Get | Function::Put | Function::Append)
            | (Some(Model::Set), Function::Read | Function::Add | Function::Write)
            | (Some(Model::Counter), Function::Read | Function::Add)
            | (None, _) => return Ok(()),
            (Some(Model::Register), _) => &["read", "write", "cas"],
            (Some(Model::Append), _) => &["read", "append"],
            (Some(Model::Kv), _) => &["get", "put", "append"],
            (Some(Model::Mutex), _) => &["acquire", "release"],
            (Some(Model::Set | Model::Counter), _) => &["read", "add"],
            (Some(Model::Transactions | Model::Bank), _) => &["txn", "transfer", "read"],
        };
        let function = format!("{:?}", event.function).to_lowercase();
        Err(Problem::unknown_word(event.offset, "for this model the operation", function.as_bytes(), allowed))
    }

    /// Key and value of an event.
    #[inline(always)]
    fn split<'a>(&self, event: &Event<'a>, independent: bool) -> Result<(Raw<'a>, Raw<'a>), Problem> {
        if !independent {
            return Ok((event.key, event.value));
        }
        match event.value {
            Raw::Vector(vector) => pair(vector),
            _ => None,
        }
        .ok_or_else(|| {
            Problem::new(event.value_at, "its invocation had a value `[key value]`, so this needs one")
        })
    }

    /// Who holds a lock that this event takes or gives back; the same for all where anyone may release it, and where
    /// the events do not tell whose they are.
    fn holder(&mut self, event: &Event<'_>) -> Token {
        match event.has_process() && self.reading.only_holder_releases {
            true => token(&mut self.values, Raw::Int(event.process)),
            false => self.values.integer(0),
        }
    }

    #[inline]
    fn token(&mut self, raw: Raw<'_>) -> Token {
        match raw {
            // Strings are put together of what they are written as.
            Raw::Text(text @ [_, ..]) if self.model == Some(Model::Kv) => self.values.text(&unescaped(text)),
            _ => self.start.token(&mut self.values, raw),
        }
    }

    /// The number of a key.
    #[inline]
    fn key(&mut self, raw: Raw<'_>, event: &Event<'_>) -> Result<u32, Problem> {
        if matches!(raw, Raw::Vector(_)) {
            return Err(Problem::new(event.value_at, "a key is a number or a word"));
        }
        let token = match raw {
            // A key of no characters is one.
            Raw::Text([]) => self.key_names.text(b""),
            other => token(&mut self.key_names, other),
        };
        if i64::from(token) < DIRECT {
            if self.keys.len() <= token as usize {
                self.keys.resize(token as usize + 1, NONE);
            }
            let known = self.keys[token as usize];
            if known != NONE {
                return Ok(known);
            }
        } else if let Some(&known) = self.other_keys.get(&token) {
            return Ok(known);
        }
        let key = self.builder.key(KeyMeta {
            name: if raw == Raw::Nil { String::new() } else { spell(raw) },
            ..KeyMeta::default()
        });
        if i64::from(token) < DIRECT {
            self.keys[token as usize] = key;
        } else {
            self.other_keys.insert(token, key);
        }
        Ok(key)
    }
}

/// Whether a compare-and-set was answered with "no", as clients do that return a boolean.
pub(crate) fn is_refusal(event: &Event<'_>) -> bool {
    event.value == Raw::Word(b"false")
}

/// A whole number, perhaps written as 5.0.
fn is_whole(raw: Raw<'_>) -> bool {
    match raw {
        Raw::Int(_) => true,
        // As clients of Redis return it.
        Raw::Text(text) => whole(text).is_some(),
        Raw::Word(word) => number(word).is_some_and(|text| !text.contains(&b'.') && !text.contains(&b'e')),
        _ => false,
    }
}

/// A text that is a whole number, as it is usually written.
#[inline]
fn whole(text: &[u8]) -> Option<u64> {
    if text.is_empty() || text.len() > 18 || (text[0] == b'0' && text.len() > 1) {
        return None;
    }
    text.iter().try_fold(0, |n, &b| b.is_ascii_digit().then(|| n * 10 + u64::from(b - b'0')))
}

/// The token of a value. The empty string is nothing: it is what strings start as.
#[inline(always)]
pub(crate) fn token(values: &mut Interner, raw: Raw<'_>) -> Token {
    match raw {
        Raw::Nil => NIL,
        Raw::Int(value) if value >= 0 => values.integer(value as u64),
        _ => token_of_text(values, raw),
    }
}

/// The same for what has to be looked up by its text.
fn token_of_text(values: &mut Interner, raw: Raw<'_>) -> Token {
    match raw {
        Raw::Nil | Raw::Text([]) => NIL,
        Raw::Int(value) => values.text(value.to_string().as_bytes()),
        // Many stores return as text what was written as a number.
        Raw::Text(text @ [b'0'..=b'9', ..]) => match whole(text) {
            Some(number) => values.integer(number),
            None => values.text(&unescaped(text)),
        },
        Raw::Text(text) if text.contains(&b'\\') => values.text(&unescaped(text)),
        Raw::Text(text) => values.text(text),
        Raw::Word(word @ [b':' | b'a'..=b'z', ..]) => values.text(word),
        Raw::Word(_) | Raw::Vector(_) => {
            let text = canonical(raw);
            match Cursor::new(&text).value() {
                // `5N` is 5.
                Ok(Raw::Int(value @ 0..)) => values.integer(value as u64),
                _ => values.text(&text),
            }
        }
    }
}

pub(crate) fn as_pair(raw: Raw<'_>) -> Option<(Raw<'_>, Raw<'_>)> {
    match raw {
        Raw::Vector(vector) => pair(vector),
        _ => None,
    }
}

/// A value for people.
pub(crate) fn spell(raw: Raw<'_>) -> String {
    match raw {
        Raw::Nil => "nil".into(),
        Raw::Text([]) => "\"\"".into(),
        Raw::Int(value) => value.to_string(),
        Raw::Text(text) | Raw::Word(text) | Raw::Vector(text) => String::from_utf8_lossy(text).into_owned(),
    }
}
