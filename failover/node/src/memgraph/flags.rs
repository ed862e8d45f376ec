//! Reads a command line in the style of gflags, which Memgraph and its console use.

use std::collections::BTreeMap;
use std::io;
use std::str::FromStr;

/// The flags that have not been taken yet, by their names with dashes.
pub(super) struct Flags(BTreeMap<String, String>);

impl Flags {
    /// A flag is `--name=value` or `--name value`. Without a value, it is a switch that is on.
    pub(super) fn new(words: &[String]) -> Flags {
        let (mut flags, mut words) = (Flags(BTreeMap::new()), words.iter().peekable());
        while let Some(word) = words.next() {
            let (name, value) = word.split_once('=').unwrap_or_else(|| {
                (word, words.next_if(|next| !next.starts_with('-')).map_or("true", String::as_str))
            });
            if name.starts_with('-') {
                flags.set(&name.trim_start_matches('-').replace('_', "-"), value);
            }
        }
        flags
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), value.to_owned());
    }

    pub(super) fn take<T: FromStr>(&mut self, name: &str) -> io::Result<Option<T>> {
        let invalid = |value: &str| io::Error::other(format!("`{value}` is not a valid value of --{name}"));
        self.0.remove(name).map(|value| value.parse().map_err(|_| invalid(&value))).transpose()
    }

    pub(super) fn require<T: FromStr>(&mut self, name: &str) -> io::Result<T> {
        self.take(name)?
            .ok_or_else(|| io::Error::other(format!("--{name} is missing, which high availability needs")))
    }

    /// Returns only names, because a value may be a licence key.
    pub(super) fn unused(&self) -> Vec<&str> {
        self.0.keys().map(String::as_str).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_has_its_value_behind_a_sign_or_in_the_next_word() {
        let words =
            "--also-log-to-stderr --bolt_port=7691 --coordinator-id 2 --license-key abc --metrics-port=x";
        let mut flags = Flags::new(&Vec::from_iter(words.split(' ').map(str::to_owned)));
        assert_eq!(flags.take("bolt-port").unwrap(), Some(7691));
        assert_eq!(flags.require::<u16>("coordinator-id").unwrap(), 2);
        assert!(
            flags.take::<u16>("metrics-port").is_err() && flags.require::<u16>("management-port").is_err()
        );
        assert_eq!(flags.unused(), ["also-log-to-stderr", "license-key"]);
    }
}
