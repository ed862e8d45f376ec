//! Keeps passwords out of all output.
//!
//! The parsers pass everything that they read to [`Secrets`], which remembers each value that appears in the
//! position of a password. Reports, errors and written files leave the crate only through the `hide`
//! functions of [`Secrets`].

use super::unknown;
use firedrill_terms::REDIS_PASSWORD_OPTIONS as OPTIONS;
use serde_json::Value;
use std::cell::RefCell;
use std::collections::BTreeSet;

const MASK: &str = "***";

/// A shorter value cannot be told from ordinary text. No message quotes the value of a password option, which protects these too.
const LENGTH_MIN: usize = 4;
/// A value of this length is masked even inside a longer word.
const LENGTH_DISTINCT: usize = 8;
/// Only this much of a longer value is compared, such as a private key.
const LENGTH_MAX: usize = 256;

/// Words that messages and scenarios contain anyway. To mask one would garble the text and show which word the password is.
const VOCABULARY: &str = "auth cluster config consul coordinator database default etcd false haproxy hostname keepalived localhost master \
    memgraph mymaster none null pass password patroni pika postgres postgresql primary redis replica replication right secret sentinel server \
    snapshots superuser true user valkey wrong";

/// The passwords that the input contains.
#[derive(Default)]
pub struct Secrets(RefCell<Passwords>);

/// What [`Secrets`] has learnt, as plain data. Very short values and ordinary words are not among them.
#[derive(Clone, Default)]
pub struct Passwords {
    exact: BTreeSet<String>,
    /// The beginning of each value in lower case.
    compared: BTreeSet<String>,
}

impl std::fmt::Debug for Passwords {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(MASK)
    }
}

/// Whether the value of a key, option or variable with this name is a secret.
pub fn is_secret_name(name: &str) -> bool {
    let name = name.trim_start_matches('-').to_lowercase().replace(['-', '_', '.'], "");
    let endings = [
        "pass",
        "passwd",
        "password",
        "passwords",
        "pwd",
        "auth",
        "token",
        "license",
        "licensekey",
        "secretkey",
        "accesskey",
    ];
    endings.iter().any(|ending| name.ends_with(ending)) || name == "secret"
}

impl Secrets {
    pub fn learn(&self, value: &str) {
        let value = value.trim().trim_matches(['"', '\'']);
        let is_ordinary = VOCABULARY.split_whitespace().any(|word| word.eq_ignore_ascii_case(value));
        if value.len() >= LENGTH_MIN && !is_ordinary && !value.starts_with('$') && !unknown::is_in(value) {
            let mut known = self.0.borrow_mut();
            known.exact.insert(value.to_owned());
            known.compared.insert(value.to_ascii_lowercase().chars().take(LENGTH_MAX).collect());
        }
    }

    /// Learns the value of a key or variable if its name says that it is a secret.
    pub fn learn_pair(&self, name: &str, value: &str) {
        if is_secret_name(name) {
            self.learn(value);
        }
        self.learn_text(value);
    }

    /// Learns the secrets in a script, a command or configuration lines.
    pub fn learn_text(&self, text: &str) {
        for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
            let words: Vec<&str> =
                line.split([' ', '\t', ';', '"', '\'']).filter(|word| !word.is_empty()).collect();
            // Prose and log messages mention passwords too, so only the exact names of options count here.
            self.learn_in(&words, |name| {
                name.starts_with('-') && is_secret_name(name) || OPTIONS.contains(&name)
            });
        }
    }

    /// Learns the secrets among the words of one command or configuration line.
    pub fn learn_words(&self, words: &[impl AsRef<str>]) {
        let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
        self.learn_in(&words, is_secret_name);
    }

    fn learn_in(&self, words: &[&str], is_name: impl Fn(&str) -> bool) {
        let word = |at: usize| words.get(at).copied().unwrap_or_default();
        let (mut is_client, mut is_user) = (false, false);
        for (at, own) in words.iter().enumerate() {
            let name = own.to_ascii_lowercase();
            is_client |= name.ends_with("-cli");
            is_user |= ["user", "--user", "setuser"].contains(&&*name);
            match own.split_once(['=', ':']) {
                Some((name, value)) if is_secret_name(name) => self.learn(value),
                _ => {}
            }
            if let Some((login, _)) = own.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@')) {
                self.learn(login.split_once(':').map_or(login, |(_, password)| password));
            }
            match name.trim_start_matches('-') {
                // The name of the group stands between the option and the password.
                "auth-pass" if at + 2 < words.len() => self.learn(word(at + 2)),
                // Whoever knows the new name of a command can run it.
                "rename-command" => {
                    self.learn(word(at + if word(0).eq_ignore_ascii_case("sentinel") { 3 } else { 2 }))
                }
                "a" if is_client => self.learn(word(at + 1)),
                _ if is_user && own.starts_with(['>', '<', '#', '!']) => self.learn(&own[1..]),
                _ if is_name(&name) && !word(at + 1).starts_with("--") => self.learn(word(at + 1)),
                _ => {}
            }
        }
    }

    /// Returns a message without secrets.
    pub fn hide(&self, text: &str) -> String {
        unknown::shown(&self.0.borrow().hide(text))
    }

    /// Removes secrets from each text of a report.
    pub fn hide_in_report(&self, value: &mut Value) {
        each_text(value, &|text| self.hide(text));
    }

    /// Removes secrets from each text of a scenario file. A short password may equal a word of the format, which must stay.
    pub fn hide_in_file(&self, value: &mut Value) {
        each_text(value, &|text| self.hide_in_text(text));
    }

    /// Removes secrets from a configuration file in the same way.
    pub fn hide_in_text(&self, text: &str) -> String {
        unknown::shown(&self.0.borrow().masked(text, LENGTH_DISTINCT))
    }

    pub fn passwords(&self) -> Passwords {
        self.0.borrow().clone()
    }
}

impl Passwords {
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.exact.iter().map(String::as_str)
    }

    /// Returns a message without the passwords.
    pub fn hide(&self, text: &str) -> String {
        self.masked(text, LENGTH_MIN)
    }

    fn masked(&self, text: &str, length_min: usize) -> String {
        // Options are often converted to lower or upper case before they are printed.
        let (secrets, lower) = (&self.compared, text.to_ascii_lowercase());
        let is_part = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || "-_".contains(c));
        let (mut out, mut at) = (String::new(), 0);
        while let Some(next) = text[at..].chars().next() {
            let is_word =
                |end: usize| !is_part(text[..at].chars().next_back()) && !is_part(text[end..].chars().next());
            let is_masked =
                |length: usize| length >= LENGTH_DISTINCT || length >= length_min && is_word(at + length);
            match longest_prefix(secrets, &lower[at..]).filter(|length| is_masked(*length)) {
                Some(length) => {
                    out.push_str(MASK);
                    at += length;
                }
                None => {
                    out.push(next);
                    at += next.len_utf8();
                }
            }
        }
        out
    }
}

/// Returns the length of the longest secret with which a text begins.
fn longest_prefix(secrets: &BTreeSet<String>, mut text: &str) -> Option<usize> {
    use std::ops::Bound::{Included, Unbounded};
    loop {
        // Every secret that is a prefix of the text is also a prefix of the text's predecessor in the set.
        let before = secrets.range::<str, _>((Unbounded, Included(text))).next_back()?;
        let common: usize =
            before.chars().zip(text.chars()).take_while(|(a, b)| a == b).map(|(c, _)| c.len_utf8()).sum();
        match common {
            _ if common == before.len() => return Some(common),
            0..LENGTH_MIN => return None,
            _ => text = &text[..common],
        }
    }
}

fn each_text(value: &mut Value, change: &impl Fn(&str) -> String) {
    match value {
        Value::String(text) => *text = change(text),
        Value::Array(items) => items.iter_mut().for_each(|item| each_text(item, change)),
        Value::Object(fields) => fields.values_mut().for_each(|field| each_text(field, change)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_found_in_commands_urls_and_acl_rules() {
        let secrets = Secrets::default();
        secrets.learn_text("redis-cli -a First-1 ping; x --license-key=Second-2\nuser app on >Third-333\nurl redis://u:Fourth-4@db");
        secrets.learn_text("sentinel auth-pass shop Fifth-55\necho the password follows");
        assert_eq!(
            secrets.hide("first-1 xSecond-2x THIRD-333 Fourth-4 shop Fifth-55 follows"),
            "*** x***x *** *** shop *** follows"
        );
    }

    #[test]
    fn a_password_that_is_an_ordinary_word_does_not_garble_messages() {
        let secrets = Secrets::default();
        ["redis", "a", "time", "timeless-1"].into_iter().for_each(|value| secrets.learn(value));
        assert_eq!(
            secrets.hide("a redis.conf with repl-timeout: time"),
            "a redis.conf with repl-timeout: ***"
        );
    }
}
