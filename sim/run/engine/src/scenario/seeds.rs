//! Parses the seeds to run. The accepted forms are `1..300` (both ends included), `7`, `3,9,0x1f`, `random:50`,
//! `@file`, and a 40-digit commit hash.

use rand_core::Rng;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;

/// A set of seeds, as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seeds(String);

/// Why seeds cannot be had.
#[derive(Debug, thiserror::Error)]
pub enum SeedsError {
    /// The text is not one of the forms.
    #[error("`{0}` is not a set of seeds; write 1..300, 7, 3,9,0x1f, random:50 or @FILE")]
    Form(String),
    /// A word of a file is not one of the forms.
    #[error("`{word}` in {path} is not a set of seeds; write 1..300, 7, 0x1f or random:50")]
    Word { word: String, path: String },
    /// A file of seeds cannot be read.
    #[error("cannot read seeds from {path}: {source}")]
    File { path: String, source: std::io::Error },
    #[error("`{0}` exceeds the limit of 100 million seeds")]
    TooMany(String),
}

const SEEDS_MAX: u64 = 100_000_000;

impl Seeds {
    /// Seeds by their text, checked for form.
    ///
    /// # Errors
    /// The text is not one of the forms.
    pub fn new(text: &str) -> Result<Self, SeedsError> {
        let seeds = Seeds(text.to_owned());
        if !text.starts_with('@') {
            seeds.ranges(None)?;
        }
        Ok(seeds)
    }

    /// These seeds in as few words as their order allows.
    pub fn of(seeds: &[u64]) -> Self {
        Seeds::joined(seeds.iter().copied())
    }

    /// Whether they differ from draw to draw.
    pub fn are_drawn(&self) -> bool {
        self.0.contains("random:")
    }

    /// The seeds, in order, each once: the same run twice would count as two. `entropy` decides what `random:` draws.
    ///
    /// # Errors
    /// The text is not one of the forms, or names a file that cannot be read.
    pub fn list(&self, entropy: u64) -> Result<Vec<u64>, SeedsError> {
        Ok(self.iter(entropy)?.collect())
    }

    /// Returns the seeds of [`Seeds::list`] one by one. Ascending ranges take no memory, however long they are.
    pub fn iter(&self, entropy: u64) -> Result<impl Iterator<Item = u64> + use<>, SeedsError> {
        let mut ranges = self.ranges(Some(entropy))?;
        if !ranges.is_sorted_by(|one, next| one.end() < next.start()) {
            let mut seen = BTreeSet::new();
            ranges = ranges
                .into_iter()
                .flatten()
                .filter(|seed| seen.insert(*seed))
                .map(|seed| seed..=seed)
                .collect();
        }
        Ok(ranges.into_iter().flatten())
    }

    /// Returns the same seeds as [`Seeds::of`] writes them, without holding them all in memory.
    ///
    /// # Errors
    /// The text names a file that cannot be read, or that holds something else than seeds.
    pub fn resolved(&self, entropy: u64) -> Result<Seeds, SeedsError> {
        Ok(Seeds::joined(self.iter(entropy)?))
    }

    fn joined(seeds: impl Iterator<Item = u64>) -> Seeds {
        let mut ranges: Vec<(u64, u64)> = Vec::new();
        seeds.for_each(|seed| match ranges.last_mut() {
            Some((_, last)) if last.checked_add(1) == Some(seed) => *last = seed,
            _ => ranges.push((seed, seed)),
        });
        let text = ranges
            .iter()
            .map(|(first, last)| if first == last { first.to_string() } else { format!("{first}..{last}") });
        Seeds(text.collect::<Vec<_>>().join(","))
    }

    /// Parses the text. Without `entropy` it is only checked, and `random:` draws nothing.
    fn ranges(&self, entropy: Option<u64>) -> Result<Vec<RangeInclusive<u64>>, SeedsError> {
        let mut ranges = Vec::new();
        if let Some(path) = self.0.strip_prefix('@') {
            let unreadable = |source| SeedsError::File { path: path.to_owned(), source };
            let bytes = std::fs::read(path).map_err(unreadable)?;
            let text = super::decode(&bytes, path)
                .map_err(|error| unreadable(std::io::Error::other(error.to_string())))?;
            let parts = text.split(|c: char| c == ',' || c.is_whitespace());
            for part in parts.filter(|part| !part.is_empty()) {
                self.part(part, entropy, &mut ranges)?;
            }
        } else if !self.0.is_empty() || entropy.is_none() {
            // An empty text is no valid input, but it is how an empty list is written.
            for part in self.0.split(',') {
                self.part(part.trim(), entropy, &mut ranges)?;
            }
        }
        Ok(ranges)
    }

    fn part(
        &self,
        part: &str,
        entropy: Option<u64>,
        ranges: &mut Vec<RangeInclusive<u64>>,
    ) -> Result<(), SeedsError> {
        let form = || match self.0.strip_prefix('@') {
            Some(path) => SeedsError::Word { word: part.to_owned(), path: path.to_owned() },
            None => SeedsError::Form(self.0.clone()),
        };
        let too_many = || SeedsError::TooMany(self.0.clone());
        if let Some(count) = part.strip_prefix("random:") {
            let count: u64 = count.parse().map_err(|_| form())?;
            if count > SEEDS_MAX {
                return Err(too_many());
            }
            if let Some(mut random) = entropy.map(|entropy| firedrill_contract::stream(entropy, 9, 0, 0)) {
                ranges.extend((0..count).map(|_| random.next_u64() >> 11).map(|seed| seed..=seed));
            }
            return Ok(());
        }
        let (from, to) = part.split_once("..").unwrap_or((part, part));
        let from = number(from).ok_or_else(form)?;
        let to = number(to).ok_or_else(form)?;
        if to.checked_sub(from).ok_or_else(form)? >= SEEDS_MAX {
            return Err(too_many());
        }
        ranges.push(from..=to);
        Ok(())
    }
}

/// A seed: decimal, `0x..`, or a commit hash of which the first 64 bits count.
fn number(text: &str) -> Option<u64> {
    let text = text.trim();
    if let Some(hex) = text.strip_prefix("0x") {
        return u64::from_str_radix(hex, 16).ok();
    }
    if text.len() == 40 && text.bytes().all(|b| b.is_ascii_hexdigit()) {
        return u64::from_str_radix(&text[..16], 16).ok();
    }
    text.parse().ok()
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::str::FromStr for Seeds {
    type Err = SeedsError;
    fn from_str(text: &str) -> Result<Self, SeedsError> {
        Seeds::new(text)
    }
}

impl<'de> Deserialize<'de> for Seeds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Seeds::new(&text).map_err(serde::de::Error::custom)
    }
}

impl Serialize for Seeds {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl JsonSchema for Seeds {
    fn schema_name() -> Cow<'static, str> {
        "Seeds".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "description": "Seeds: 1..300, 7, 3,9,0x1f, random:50 or @FILE." })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(text: &str) -> Vec<u64> {
        Seeds::new(text).expect(text).list(1).expect(text)
    }

    #[test]
    fn seeds_are_ranges_lists_and_hashes() {
        assert_eq!(list("1..3"), [1, 2, 3]);
        assert_eq!(list("7, 0x10,9..10"), [7, 16, 9, 10]);
        assert_eq!(list("1..3,2,5,0x5"), [1, 2, 3, 5], "a seed counts once");
        assert_eq!(list("00000000000000ff000000000000000000000000"), [255]);
        assert_eq!(list("random:3").len(), 3);
        assert_eq!(list("random:3"), list("random:3"), "one entropy, one draw");
        for seeds in [vec![5], vec![1, 2, 3, 9, 8, 7], vec![u64::MAX, 0]] {
            assert_eq!(list(&Seeds::of(&seeds).to_string()), seeds);
        }
        assert_eq!(Seeds::of(&[1, 2, 3, 9]).to_string(), "1..3,9");
        for text in ["", "a", "3..1", "1..", "random:x", "1..99999999999"] {
            assert!(Seeds::new(text).is_err(), "{text}");
        }
    }
    #[test]
    fn a_file_has_seeds_between_blanks_or_commas_and_its_wrong_word_is_named() {
        let path = tempfile::NamedTempFile::new().expect("a temporary file").into_temp_path();
        let seeds = Seeds::new(&format!("@{}", path.display())).expect("it is read later");
        std::fs::write(&path, "\u{feff}1, 2\r\n7..8,\n0x10\n").expect("there is room");
        let read = seeds.list(1);
        std::fs::write(&path, "1\nseven\n").expect("there is room");
        let refused = seeds.list(1).expect_err("a word").to_string();
        assert_eq!(read.expect("seeds"), [1, 2, 7, 8, 16]);
        assert!(refused.starts_with("`seven` in ") && refused.contains("1..300"), "{refused}");
    }
}
