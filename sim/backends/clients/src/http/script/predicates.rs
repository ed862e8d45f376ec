//! Compares the value of a query with the expected one, as the predicates of Hurl 8.0 do.

use super::{Query, Text, Variables};
use regex_lite::Regex;
use serde_json::Value;
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// The variables with their types.
pub(super) type Values = BTreeMap<String, Value>;

#[derive(Clone)]
pub struct Assert {
    pub query: Query,
    pub predicate: Predicate,
    pub is_negated: bool,
    /// The line of the user's file.
    pub written: String,
}

#[derive(Clone)]
pub enum Predicate {
    Exists,
    IsEmpty,
    Equals(Operand),
    /// Unlike the negation of `Equals`, this fails for a missing value.
    Differs(Operand),
    /// The value must stand in one of these relations to the operand.
    Compares(&'static [Ordering], Operand),
    Contains(Operand),
    StartsWith(Operand),
    EndsWith(Operand),
    Matches(Regex),
}

#[derive(Clone)]
pub enum Operand {
    Constant(Value),
    Quoted(Text),
    /// A text that is only one variable. The operand has the type of that variable.
    Variable(Text),
}

/// Returns the texts that stand for variables in a request.
pub(super) fn rendered(values: &Values) -> Variables {
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    values.iter().map(|(name, value)| (name.clone(), plain(value))).collect()
}

/// Gives a variable from outside the type that Hurl's `--variable` would.
pub(super) fn typed(text: &str) -> Value {
    let number = text.parse::<i64>().ok().map(Value::from);
    let scalar = || serde_json::from_str(text).ok().filter(|it: &Value| !it.is_array() && !it.is_object());
    number.or_else(scalar).unwrap_or_else(|| text.into())
}

fn order(value: &Value, other: &Value) -> Option<Ordering> {
    match (value, other) {
        (Value::Number(value), Value::Number(other)) => match value.as_i128().zip(other.as_i128()) {
            Some((value, other)) => Some(value.cmp(&other)),
            None => value.as_f64()?.partial_cmp(&other.as_f64()?),
        },
        (Value::String(value), Value::String(other)) => Some(value.cmp(other)),
        _ => None,
    }
}

/// Whether two values are equal. At any depth, an integer equals the same number with a decimal point.
fn is_equal(value: &Value, other: &Value) -> bool {
    match (value, other) {
        (Value::Array(items), Value::Array(others)) => {
            items.len() == others.len() && items.iter().zip(others).all(|(a, b)| is_equal(a, b))
        }
        (Value::Object(fields), Value::Object(others)) => {
            fields.len() == others.len()
                && fields.iter().all(|(name, it)| others.get(name).is_some_and(|other| is_equal(it, other)))
        }
        _ => order(value, other).map_or_else(|| value == other, Ordering::is_eq),
    }
}

impl Operand {
    pub(super) fn text(&self) -> Option<&Text> {
        if let Operand::Quoted(text) | Operand::Variable(text) = self { Some(text) } else { None }
    }

    fn value(&self, values: &Values) -> Option<Value> {
        match self {
            Operand::Constant(value) => Some(value.clone()),
            Operand::Quoted(text) => Some(text.fill(&rendered(values)).into()),
            Operand::Variable(text) => values.get(text.variables().next()?).cloned(),
        }
    }
}

impl Predicate {
    pub(super) fn operand(&self) -> Option<&Operand> {
        use Predicate::{
            Compares, Contains, Differs, EndsWith, Equals, Exists, IsEmpty, Matches, StartsWith,
        };
        match self {
            Equals(it) | Differs(it) | Compares(_, it) | Contains(it) | StartsWith(it) | EndsWith(it) => {
                Some(it)
            }
            Exists | IsEmpty | Matches(_) => None,
        }
    }

    /// Returns `None` if it does not apply to the types of the value and the operand.
    fn holds(&self, value: &Value, values: &Values) -> Option<bool> {
        let operand = self.operand().map_or(Some(Value::Null), |it| it.value(values))?;
        Some(match (self, value) {
            (Predicate::Exists, _) => true,
            (Predicate::IsEmpty, Value::Array(items)) => items.is_empty(),
            (Predicate::IsEmpty, Value::Object(fields)) => fields.is_empty(),
            (Predicate::IsEmpty, _) => value.as_str()?.is_empty(),
            (Predicate::Equals(_), _) => is_equal(value, &operand),
            (Predicate::Differs(_), _) => !is_equal(value, &operand),
            (Predicate::Compares(wanted, _), _) => wanted.contains(&order(value, &operand)?),
            (Predicate::Contains(_), Value::Array(items)) => items.iter().any(|it| is_equal(it, &operand)),
            (Predicate::Contains(_), _) => value.as_str()?.contains(operand.as_str()?),
            (Predicate::StartsWith(_), _) => value.as_str()?.starts_with(operand.as_str()?),
            (Predicate::EndsWith(_), _) => value.as_str()?.ends_with(operand.as_str()?),
            (Predicate::Matches(pattern), _) => pattern.is_match(value.as_str()?),
        })
    }
}

impl Assert {
    /// No predicate holds for a missing value, so its negation does. Types that do not fit give `None`, with or without `not`.
    pub(super) fn holds(&self, value: Option<&Value>, values: &Values) -> Option<bool> {
        Some(value.map_or(Some(false), |it| self.predicate.holds(it, values))? != self.is_negated)
    }
}
