//! This module defines the list and sorted set commands that only applications send.
//!
//! Their arguments stay unparsed until they are executed. Before that, a server checks only the number of arguments, so
//! MULTI queues a command with a bad option and it fails at EXEC. The arguments also go to replicas and into the log
//! unchanged.

use crate::redis::wire::scores::{Scores, score_text};
use crate::redis::wire::values::{Datum, Key};
use crate::redis::wire::words::Words;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

/// A command of [`SPECS`] with the right number of words.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct Call {
    /// In lower case. The log holds the name, so the order of [`SPECS`] is free.
    pub(crate) name: String,
    pub(crate) keys: Vec<Key>,
    /// The words after the keys.
    pub(crate) arguments: Vec<Datum>,
}

/// The description of a command, as COMMAND reports it.
pub struct Spec {
    pub name: &'static str,
    /// Number of words with the name; negative: at least so many.
    pub arity: i64,
    pub flags: &'static [&'static str],
    /// The keys are the words from 1 to this one; negative counts from the end.
    pub last_key: i64,
}

const fn spec(name: &'static str, arity: i64, flags: &'static [&'static str], last_key: i64) -> Spec {
    Spec { name, arity, flags, last_key }
}

const READ: &[&str] = &["readonly"];
const READ_FAST: &[&str] = &["readonly", "fast"];
const GROW: &[&str] = &["write", "denyoom"];
const GROW_FAST: &[&str] = &["write", "denyoom", "fast"];
const SHRINK: &[&str] = &["write"];
const SHRINK_FAST: &[&str] = &["write", "fast"];
const BLOCKING: &[&str] = &["write", "blocking"];

pub static SPECS: &[Spec] = &[
    spec("lpush", -3, GROW_FAST, 1),
    spec("lpop", -2, SHRINK_FAST, 1),
    spec("rpop", -2, SHRINK_FAST, 1),
    spec("blpop", -3, BLOCKING, -2),
    spec("brpop", -3, BLOCKING, -2),
    spec("lindex", 3, READ, 1),
    spec("lset", 4, GROW, 1),
    spec("lrem", 4, SHRINK, 1),
    spec("ltrim", 4, SHRINK, 1),
    spec("lmove", 5, GROW, 2),
    spec("rpoplpush", 3, GROW, 2),
    spec("zadd", -4, GROW_FAST, 1),
    spec("zincrby", 4, GROW_FAST, 1),
    spec("zrem", -3, SHRINK_FAST, 1),
    spec("zcard", 2, READ_FAST, 1),
    spec("zscore", 3, READ_FAST, 1),
    spec("zrank", 3, READ_FAST, 1),
    spec("zrevrank", 3, READ_FAST, 1),
    spec("zcount", 4, READ_FAST, 1),
    spec("zrange", -4, READ, 1),
    spec("zrevrange", -4, READ, 1),
    spec("zrangebyscore", -4, READ, 1),
    spec("zrevrangebyscore", -4, READ, 1),
    spec("zremrangebyscore", 4, SHRINK, 1),
    spec("zremrangebyrank", 4, SHRINK, 1),
    spec("zpopmin", -2, SHRINK_FAST, 1),
    spec("zpopmax", -2, SHRINK_FAST, 1),
];

impl Call {
    /// The call in these words; `None` if the name is not in [`SPECS`] or the number of words is wrong.
    pub fn parse(name: &str, rest: &[&[u8]]) -> Option<Call> {
        let spec = SPECS.iter().find(|spec| spec.name.eq_ignore_ascii_case(name))?;
        let words = rest.len() as i64 + 1;
        if words < spec.arity.abs() || (spec.arity > 0 && words > spec.arity) {
            return None;
        }
        let (keys, arguments) = rest.split_at(spec.last_key.rem_euclid(words) as usize);
        Some(Call {
            name: spec.name.into(),
            keys: keys.iter().map(|key| Key::from_bytes(key)).collect(),
            arguments: arguments.iter().map(|word| Datum::from_bytes(word)).collect(),
        })
    }

    /// The ZADD that makes a sorted set.
    pub fn adding(key: Key, scores: &Scores) -> Call {
        let arguments = scores.iter().flat_map(|(member, score)| [score_text(*score), member.clone()]);
        Call { name: "zadd".into(), keys: alloc::vec![key], arguments: arguments.collect() }
    }

    /// `None` only for a name in the log of a later release.
    fn spec(&self) -> Option<&'static Spec> {
        SPECS.iter().find(|spec| spec.name == self.name)
    }

    pub(crate) fn has_flag(&self, flag: &str) -> bool {
        self.spec().is_some_and(|spec| spec.flags.contains(&flag))
    }

    pub(crate) fn each_word(&self, out: &mut dyn Words) {
        out.text(self.name.as_bytes());
        self.keys.iter().for_each(|key| out.key(key));
        self.arguments.iter().for_each(|word| out.datum(word));
    }
}

impl From<Call> for super::data::Data {
    fn from(call: Call) -> Self {
        Self::Call(Box::new(call))
    }
}
