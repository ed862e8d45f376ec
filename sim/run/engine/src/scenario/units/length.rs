//! Parses a duration, which is either fixed or a range from which each seed picks a value.

use super::Span;
use firedrill_contract::Random;
use firedrill_contract::as_text;
use rand_chacha::ChaCha8Rng;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

/// `"10s"`, or `"10s..20s"` for any time between the two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Length {
    pub from: Span,
    /// The longest; the same for a fixed time.
    pub to: Span,
}

/// The regular expression of a time or a range.
pub(super) const PATTERN: &str = r"^[0-9]+(\.[0-9]+)? ?(us|µs|ms|s|sec|m|min|h|d)( ?\.\. ?[0-9]+(\.[0-9]+)? ?(us|µs|ms|s|sec|m|min|h|d))?$";

impl Length {
    /// The longest that it can be.
    pub fn longest(self) -> Span {
        self.to
    }

    /// The length of one run. A fixed one draws nothing, so that what follows is drawn as before.
    pub fn draw(self, random: &mut ChaCha8Rng) -> Span {
        if self.from == self.to {
            return self.to;
        }
        Span(Duration::from_micros(random.between(self.from.micros(), self.to.micros())))
    }
}

impl std::str::FromStr for Length {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let (from, to) = text.split_once("..").unwrap_or((text, text));
        let from: Span = from.trim().parse()?;
        let to: Span = to.trim().parse()?;
        if from > to {
            return Err(format!("the range `{text}` ends before it begins"));
        }
        Ok(Length { from, to })
    }
}

impl fmt::Display for Length {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.from == self.to {
            true => self.to.fmt(f),
            false => write!(f, "{}..{}", self.from, self.to),
        }
    }
}

as_text!(
    Length,
    "a length of time with its unit, as \"20s\", or a range that each seed draws from, as \"20s..30s\"",
    PATTERN
);

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_contract::stream;

    #[test]
    fn a_range_is_drawn_from_and_a_fixed_length_draws_nothing() {
        let mut random = stream(1, 1, 0, 0);
        let mut untouched = stream(1, 1, 0, 0);
        let fixed: Length = "20s".parse().expect("a time");
        assert_eq!(fixed.draw(&mut random), Span::secs(20));
        let range: Length = "20s .. 30s".parse().expect("a range, with room around its dots");
        let drawn = range.draw(&mut random);
        assert_eq!(drawn, range.draw(&mut untouched), "the fixed one had left the random numbers alone");
        assert!(drawn > Span::secs(20) && drawn < Span::secs(30), "{drawn}");
        assert_eq!((range.to_string(), fixed.to_string()), ("20s..30s".to_owned(), "20s".to_owned()));
        for text in ["30s..20s", "20s..", "..", "20..30s"] {
            assert!(text.parse::<Length>().is_err(), "{text}");
        }
    }
}
