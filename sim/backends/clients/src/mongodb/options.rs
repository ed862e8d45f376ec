//! Reads the options of a connection string that decide how safe a write is. They follow the database's name, as in `shop?w=1`.

use crate::failure::{Cause, Result};
use serde_json::{Map, Value};

/// The names of the options, in small letters. MongoDB ignores their letter case.
#[doc(hidden)]
pub const MONGODB_OPTIONS: [&str; 4] = ["w", "journal", "wtimeoutms", "retrywrites"];

pub(super) struct Options {
    /// The field `writeConcern`. If it is empty, the server's default applies.
    pub concern: Map<String, Value>,
    pub retries: bool,
}

pub(super) fn parse(query: &str) -> Result<Options> {
    let mut options = Options { concern: Map::new(), retries: true };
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
            _ => {
                return Err(Cause::Mistake.because(format!(
                    "the option `{name}` of the database is unknown or has a wrong value; write them as in \
                     `shop?w=1&journal=true&wtimeoutMS=500&retryWrites=false`"
                )));
            }
        }
    }
    // A driver cannot repeat a write whose answer it does not ask for.
    options.retries &= options.concern.get("w").is_none_or(|members| members != 0);
    Ok(options)
}
