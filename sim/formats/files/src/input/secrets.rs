//! Keeps passwords out of all output.
//!
//! The parsers pass everything that they read to [`Secrets`], which remembers each value that appears in the
//! position of a password. Reports, errors and written files leave the crate only through the `hide`
//! functions of [`Secrets`].

pub use crate::secrets::{Passwords, is_secret_name, keep_public, known, remember, remember_private_file};

use super::unknown;
use crate::secrets::{is_distinctive, is_password, places, places_in_setting};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use std::cell::RefCell;

/// The passwords that the input contains.
#[derive(Default)]
pub struct Secrets {
    passwords: RefCell<Passwords>,
    /// The secrets that a copy of a configuration has replaced. The position gives the number of the stand-in.
    replaced: RefCell<Vec<String>>,
}

fn stand_in(index: usize) -> String {
    format!("private-{}", index + 1)
}

/// Splits the text of a configuration after each word. Spaces between double quotes end no word.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let mut is_escaped = false;
    text.split_inclusive(move |c: char| {
        is_quoted = c != '\n' && is_quoted != (c == '"' && !is_escaped);
        is_escaped = c == '\\' && !is_escaped;
        c.is_whitespace() && !is_quoted
    })
}

/// Whether a field of a manifest or a chart gives the name of a Secret, as `tlsSecret: shop-tls` does. Pods often share that name.
fn names_object(field: &str, value: &str) -> bool {
    field.ends_with("Secret")
        && value.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c))
}

impl Secrets {
    /// Leaves out very short values and ordinary words. No message quotes the value of a password option, which protects these too.
    pub fn learn(&self, value: &str) {
        let value = value.trim().trim_matches(['"', '\'']);
        if is_password(value) && is_distinctive(value) && !unknown::is_in(value) {
            self.passwords.borrow_mut().insert(value);
        }
    }

    /// Keeps the name of a service or an image readable, even if a password occurs in it.
    pub fn keep_name(&self, name: &str) {
        self.passwords.borrow_mut().keep_name(name);
    }

    /// Keeps a name, an image or a path readable, even if a private source has it as a value.
    pub fn keep_public(&self, text: &str) {
        self.passwords.borrow_mut().keep_public(text);
    }

    /// Learns a value of `.env`, the shell or a Secret, which is a secret under any name if it is long. A path of this
    /// machine is none, because messages and printed commands need it.
    pub fn learn_private(&self, value: &str) {
        let is_path = value.contains('/') && std::path::Path::new(value).exists();
        if !is_path && !unknown::is_in(value) {
            self.passwords.borrow_mut().learn_private(value);
        }
    }

    pub fn add_all(&self, secrets: &Passwords) {
        self.passwords.borrow_mut().add_all(secrets);
    }

    /// Learns the value of a key or variable if its name says that it is a secret.
    pub fn learn_pair(&self, name: &str, value: &str) {
        if is_secret_name(name) && !names_object(name, value) {
            self.learn(value);
        }
        self.learn_text(value);
    }

    /// Learns the secrets in a script, a command or configuration lines.
    pub fn learn_text(&self, text: &str) {
        places(text).into_iter().for_each(|value| self.learn(value));
    }

    /// Learns the secrets among the words of one command or configuration line.
    pub fn learn_words(&self, words: &[impl AsRef<str>]) {
        let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
        places_in_setting(&words).into_iter().for_each(|value| self.learn(value));
    }

    /// Returns a message without secrets.
    pub fn hide(&self, text: &str) -> String {
        unknown::shown(&self.passwords.borrow().hide(text))
    }

    /// Removes secrets from each text of a report.
    pub fn hide_in_report(&self, value: &mut Value) {
        each_text(value, &|text| self.hide(text));
    }

    /// Removes secrets from each text of a scenario file. A short password may equal a word of the format, which must stay.
    pub fn hide_in_file(&self, value: &mut Value) {
        each_text(value, &|text| self.hide_in_text(&self.with_known_stand_ins(text)));
    }

    /// Replaces each secret in a configuration that a server must read with a valid name, such as `private-1`. The same
    /// secret always gets the same name, so the runs stay the same. A private value that spans several words is a setting.
    pub fn replace_in_copy(&self, text: &str) -> String {
        self.with_stand_ins(text, true)
    }

    /// The settings of a model must name a user as the copies do.
    fn with_known_stand_ins(&self, text: &str) -> String {
        self.with_stand_ins(text, false)
    }

    fn with_stand_ins(&self, text: &str, may_add: bool) -> String {
        let mut replaced = self.replaced.borrow_mut();
        let mut shown = String::new();
        for word in words(text) {
            let mut end = 0;
            for range in self.passwords.borrow().long_ranges_in(word) {
                let secret = &word[range.clone()];
                if may_add && !replaced.iter().any(|it| it == secret) {
                    replaced.push(secret.to_owned());
                }
                if let Some(index) = replaced.iter().position(|it| it == secret) {
                    shown.extend([&word[end..range.start], &stand_in(index)]);
                    end = range.end;
                }
            }
            shown += &word[end..];
        }
        shown
    }

    /// Removes the long secrets from a text that no server reads.
    pub fn hide_in_text(&self, text: &str) -> String {
        unknown::shown(&self.passwords.borrow().hide_long(text))
    }

    pub fn passwords(&self) -> Passwords {
        self.passwords.borrow().clone()
    }
}

/// Begins a comment with a secret in Base64.
const LISTED: &str = "# Firedrill masks ";

/// Writes secrets as comments for rendered manifests, in which they no longer show their source.
pub fn as_comments<'a>(secrets: impl Iterator<Item = &'a str>) -> String {
    secrets.map(|secret| format!("{LISTED}{}\n", STANDARD.encode(secret))).collect()
}

/// Reads the comments of [`as_comments`].
pub fn listed_in(text: &str) -> Passwords {
    let mut secrets = Passwords::default();
    for bytes in text.lines().filter_map(|line| STANDARD.decode(line.strip_prefix(LISTED)?).ok()) {
        secrets.insert(&String::from_utf8_lossy(&bytes));
    }
    secrets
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
    fn the_name_of_a_secret_of_kubernetes_is_no_password() {
        let secrets = Secrets::default();
        [
            ("tlsSecret", "shop-cache"),
            ("existingSecret", "shop-login"),
            ("jwtSecret", "First-111"),
            ("JWT_SECRET", "second-22"),
        ]
        .into_iter()
        .for_each(|(name, value)| secrets.learn_pair(name, value));
        assert_eq!(
            secrets.hide("shop-cache-0 shop-login First-111 second-22"),
            "shop-cache-0 shop-login *** ***"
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
