//! Assigns process numbers to clients that have a name instead of a number, and to events that do not
//! identify their client.

use crate::import::error::Problem;
use crate::import::syntax::events::Event;
use crate::import::syntax::scan::{Raw, elements};
use crate::import::syntax::words::{Function, Type};
use std::collections::BTreeMap;

/// Numbers of clients that have none in their history begin here, far from those that clients have.
pub(crate) const UNNUMBERED: i64 = i64::MIN;

/// Numbers for them.
#[derive(Debug, Default)]
pub(crate) struct Clients<'a> {
    names: BTreeMap<&'a [u8], i64>,
    /// Open operations without a process, by invocation.
    open: Vec<(i64, Function, Raw<'a>, Raw<'a>)>,
    next: i64,
}

impl<'a> Clients<'a> {
    /// Gives the event's client its number.
    #[cold]
    pub fn number(&mut self, event: &mut Event<'a>) -> Result<(), Problem> {
        event.process = match event.client {
            Some(name) => match self.names.get(name) {
                Some(&number) => number,
                None => {
                    let number = self.fresh();
                    self.names.insert(name, number);
                    number
                }
            },
            None if event.kind == Type::Invoke => {
                let number = self.fresh();
                self.open.push((number, event.function, event.key, event.value));
                number
            }
            None => self.ended(event)?,
        };
        Ok(())
    }

    fn fresh(&mut self) -> i64 {
        self.next += 1;
        UNNUMBERED + self.next
    }

    /// The operation that an event ends, if only one can be meant: by what it does, then by its arguments. Of equal
    /// writes the first is as good as any.
    fn ended(&mut self, event: &Event<'a>) -> Result<i64, Problem> {
        let does = |open: &&(i64, Function, Raw<'a>, Raw<'a>)| open.1 == event.function;
        let fits = |open: &&(i64, Function, Raw<'a>, Raw<'a>)| {
            open.2 == event.key && are_arguments(event.function, open.3, event.value)
        };
        let number = match self.open.iter().filter(does).count() {
            0 => None,
            1 => self.open.iter().find(does).map(|open| open.0),
            _ => {
                let mut fitting = self.open.iter().filter(does).filter(fits);
                let first = fitting.next();
                let reads = matches!(event.function, Function::Read | Function::Get | Function::Txn);
                if reads && fitting.next().is_some() {
                    let why =
                        "several operations are open that this event may end; give each event its `process`";
                    return Err(Problem::new(event.offset, why));
                }
                first.map(|open| open.0)
            }
        };
        let Some(number) = number else {
            let why = "no operation is open that this event may end; give each event its `process`";
            return Err(Problem::new(event.offset, why));
        };
        self.open.retain(|open| open.0 != number);
        Ok(number)
    }
}

/// Whether a completion may be that of an invocation with these arguments: reads have nothing in common but their keys.
fn are_arguments(function: Function, asked: Raw<'_>, told: Raw<'_>) -> bool {
    match (function, asked, told) {
        (Function::Read | Function::Get, Raw::Vector(asked), Raw::Vector(told)) => same_steps(asked, told),
        (Function::Read | Function::Get, ..) => true,
        (Function::Txn, Raw::Vector(asked), Raw::Vector(told)) => same_steps(asked, told),
        _ => asked == told,
    }
}

/// Steps of a transaction but for what they read.
fn same_steps(asked: &[u8], told: &[u8]) -> bool {
    let step = |raw: Raw<'_>| match raw {
        Raw::Vector(step) => {
            let mut parts = elements(step);
            let f = parts.next();
            let key = parts.next();
            let value = parts.next();
            let reads = matches!(f, Some(Raw::Word(b":r" | b":read") | Raw::Text(b"r" | b"read")));
            let written = if reads { None } else { value };
            format!("{f:?} {key:?} {written:?}")
        }
        other => format!("{other:?}"),
    };
    elements(asked).map(step).eq(elements(told).map(step))
}
