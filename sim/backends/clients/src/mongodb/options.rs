//! Reads the options of a connection string that decide how safe a write or a read is. They follow the database's name, as in `shop?w=1`.

use crate::failure::{Cause, Result};
use serde_json::{Map, Value, json};

/// The names of the options, in small letters. MongoDB ignores their letter case.
pub const MONGODB_OPTIONS: [&str; 4] = ["w", "journal", "wtimeoutms", "retrywrites"];

/// The names of the options for reads, in small letters.
pub const MONGODB_READ_OPTIONS: &[&str] = &["readconcernlevel"];

/// The level of a read concern.
#[derive(Clone, Copy)]
pub(super) enum Level {
    Local,
    Available,
    Majority,
    Linearizable,
    Snapshot,
}

impl Level {
    fn named(name: &str) -> Option<Level> {
        let all = [Level::Local, Level::Available, Level::Majority, Level::Linearizable, Level::Snapshot];
        all.into_iter().find(|level| level.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Level::Local => "local",
            Level::Available => "available",
            Level::Majority => "majority",
            Level::Linearizable => "linearizable",
            Level::Snapshot => "snapshot",
        }
    }

    /// Returns the field `readConcern`.
    pub(super) fn concern(self) -> Value {
        json!({ "level": self.name() })
    }
}

pub(super) struct Options {
    /// The field `writeConcern`. If it is empty, the server's default applies.
    pub concern: Map<String, Value>,
    pub retries: bool,
    /// Without it, the server's default applies.
    pub level: Option<Level>,
}

pub(super) fn parse(query: &str) -> Result<Options> {
    let mut options = Options { concern: Map::new(), retries: true, level: None };
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (name, text) = pair.split_once('=').unwrap_or((pair, ""));
        let value = serde_json::from_str(&text.to_lowercase()).unwrap_or_else(|_| Value::from(text));
        match (&*name.to_lowercase(), value) {
            ("w", value) if !text.is_empty() => _ = options.concern.insert("w".to_owned(), value),
            ("journal", value @ Value::Bool(_)) => _ = options.concern.insert("j".to_owned(), value),
            ("wtimeoutms", value @ Value::Number(_)) => {
                _ = options.concern.insert("wtimeout".to_owned(), value)
            }
            ("retrywrites", Value::Bool(retries)) => options.retries = retries,
            ("readconcernlevel", _) if Level::named(text).is_some() => options.level = Level::named(text),
            _ => {
                return Err(Cause::Mistake.because(format!(
                    "the option `{name}` of the database is unknown or has a wrong value; write them as in \
                     `shop?w=1&journal=true&wtimeoutMS=500&retryWrites=false&readConcernLevel=majority`"
                )));
            }
        }
    }
    // A driver cannot repeat a write whose answer it does not ask for.
    options.retries &= options.concern.get("w").is_none_or(|members| members != 0);
    Ok(options)
}
