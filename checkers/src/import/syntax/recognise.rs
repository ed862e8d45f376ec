//! Detects the format of a history from its first bytes, and its data model from the first operations that
//! reveal it.

use super::events::Event;
use super::log;
use super::reader::{HistoryText, OtherEvents};
use super::scan::{Cursor, Raw, elements, pair};
use super::words::{Function, Type};
use crate::import::error::Problem;
use crate::import::{Format, Model, etcd};

/// The first operation of a log stands within so many bytes.
const LOG_BEGINS_WITHIN: usize = 1 << 16;

/// The format.
pub(crate) fn format(text: &[u8]) -> Result<Format, Problem> {
    if etcd::is_one(text) {
        return Ok(Format::EtcdRobustness);
    }
    let mut cursor = Cursor::new(text);
    cursor.blanks_and_comments();
    while matches!(cursor.peek(), b'[' | b'(') {
        cursor.at += 1;
        cursor.blanks_and_comments();
    }
    let brace = cursor.peek() == b'{';
    if brace {
        cursor.at += 1;
        cursor.blanks();
    }
    // A console's log may begin with whatever was printed before the first operation.
    let beginning = &text[..text.len().min(LOG_BEGINS_WITHIN)];
    let has = |mark: &[u8]| beginning.windows(mark.len()).any(|w| w == mark);
    match cursor.peek() {
        b'"' if brace => Ok(Format::JsonLines),
        b':' | b'#' | b';' if brace => Ok(Format::Edn),
        b'#' if has(b"{:") => Ok(Format::Edn),
        _ if has(log::OLDER) => Ok(Format::JepsenLog),
        _ if log::MARKS.iter().any(|mark| has(mark)) || log::has_invocation(beginning) => {
            Ok(Format::JepsenText)
        }
        _ => Err(Problem::new(
            cursor.at,
            "not a history: expected JSON lines (`{\"process\": ...}`), EDN (`{:process ...}`), or the text of Jepsen's \
             history.txt or jepsen.log (`0 :invoke :read nil`)",
        )),
    }
}

/// What the first operations show.
#[derive(Default)]
struct ModelHints {
    reads: bool,
    writes: bool,
    appends: bool,
    adds: bool,
    /// Whether reads return a map: of all accounts, if nothing is written.
    maps: bool,
    /// Whether reads name a key, as `[key nil]`.
    keyed: bool,
}

/// Events after which registers are no more taken for something else that is written to.
const EVENTS_MAX: u32 = 256;

/// The model that the first telling operations have: `append` goes with `read` as well as with `get`, `add` with sets and
/// with counters.
pub(crate) fn model(script: &HistoryText) -> Option<Model> {
    let mut model = None;
    let mut signs = ModelHints::default();
    let mut events = 0;
    // An error ends the scan; here it means that enough is known. True errors are met again when reading.
    let _ = script.each(&mut OtherEvents::default(), |event| {
        events += 1;
        model = signs.add(event);
        if model.is_some() || signs.writes && events >= EVENTS_MAX {
            Err(Problem::new(0, ""))
        } else {
            Ok(())
        }
    });
    model.or(match signs {
        ModelHints { writes: true, .. } => Some(Model::Register),
        ModelHints { maps: true, .. } => Some(Model::Bank),
        ModelHints { adds: true, .. } => Some(Model::Set),
        ModelHints { reads: true, .. } => Some(Model::Register),
        ModelHints { appends: true, .. } => Some(Model::Append),
        ModelHints { .. } => None,
    })
}

impl ModelHints {
    /// The model, as soon as it is certain.
    fn add(&mut self, event: &Event<'_>) -> Option<Model> {
        let ok = event.kind == Type::Ok;
        match event.function {
            Function::Read | Function::Write if has_steps(event.value) => return Some(Model::Transactions),
            Function::Get | Function::Put => return Some(Model::Kv),
            Function::Cas => return Some(Model::Register),
            Function::Acquire | Function::Release => return Some(Model::Mutex),
            Function::Txn => return Some(Model::Transactions),
            Function::Transfer | Function::Debit | Function::Credit => return Some(Model::Bank),
            Function::Read if !self.writes && matches!(event.value, Raw::Word([b'{', ..])) => {
                self.maps = true;
                return None;
            }
            Function::Write if event.kind == Type::Invoke => self.writes = true,
            Function::Append => self.appends = true,
            Function::Add => self.adds = true,
            Function::Read if ok && (self.writes || self.adds) => return self.shown(event.value),
            Function::Read => {
                self.reads = true;
                self.keyed |= matches!(event.value, Raw::Vector(vector) if pair(vector).is_some_and(|p| p.1 == Raw::Nil));
            }
            Function::Write => {}
        }
        (self.reads && self.appends).then_some(Model::Append)
    }

    /// What a read shows of something that is written or added to.
    fn shown(&self, value: Raw<'_>) -> Option<Model> {
        let keyed = match value {
            Raw::Vector(vector) if self.keyed => pair(vector).map(|pair| pair.1),
            _ => None,
        };
        match keyed.unwrap_or(value) {
            Raw::Nil => None,
            Raw::Word([b'#', b'{', ..]) => Some(Model::Set),
            Raw::Vector(_) if self.adds => Some(Model::Set),
            _ if self.adds => Some(Model::Counter),
            _ => Some(Model::Register),
        }
    }
}

/// Whether values stand behind their keys, as `[key value]`: Jepsen's independent generators write all invocations so, and a
/// read asks for `[key nil]`.
pub(crate) fn values_have_keys(script: &HistoryText) -> bool {
    let mut answer = None;
    // An error ends the scan; here it means that enough is known, mostly after one event.
    let _ = script.each(&mut OtherEvents::default(), |event| {
        if event.kind == Type::Invoke {
            answer = shows_keys(event);
        }
        if answer.is_some() { Err(Problem::new(0, "")) } else { Ok(()) }
    });
    answer.unwrap_or(true)
}

/// What an invocation shows of that; `None`: it may be either.
fn shows_keys(event: &Event<'_>) -> Option<bool> {
    let pair = match event.value {
        Raw::Vector(vector) if event.key == Raw::Nil => pair(vector),
        _ => None,
    };
    match (event.function, pair) {
        (_, None) => Some(false),
        (Function::Cas, Some((_, new))) => (!matches!(new, Raw::Vector(_))).then_some(false),
        (Function::Write | Function::Put | Function::Append | Function::Add, _) => None,
        (_, Some((_, asked))) => (asked == Raw::Nil).then_some(true),
    }
}

/// Whether sets stand by key, as `[key set]`: reads ask for `[key nil]` and get that. If not, what was added are pairs.
pub(crate) fn sets_have_keys(script: &HistoryText) -> bool {
    let mut asked = false;
    let mut answered = true;
    let _ = script.each(&mut OtherEvents::default(), |event| {
        let value = match event.value {
            Raw::Vector(vector) => pair(vector).map(|pair| pair.1),
            _ => None,
        };
        match (event.function, event.kind) {
            (Function::Read, Type::Invoke) => asked |= value == Some(Raw::Nil),
            (Function::Read, Type::Ok) => {
                answered &= matches!(value, Some(Raw::Nil | Raw::Vector(_) | Raw::Word([b'#', ..])));
            }
            _ => {}
        }
        Ok(())
    });
    asked && answered
}

/// Whether a value is a list of steps, as in `[[:r 1 nil] [:w 2 3]]`.
pub(crate) fn has_steps(value: Raw<'_>) -> bool {
    let Raw::Vector(vector) = value else { return false };
    let Some(Raw::Vector(step)) = elements(vector).next() else { return false };
    let f = match elements(step).next() {
        Some(Raw::Word(word)) => word.strip_prefix(b":").unwrap_or(word),
        Some(Raw::Text(text)) => text,
        _ => return false,
    };
    [&b"r"[..], b"w", b"read", b"write", b"append"].contains(&f)
}
