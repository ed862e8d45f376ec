//! Keeps passwords out of messages. Messages name options and quote their values, so a password must not end up as either.

use crate::redis::options::{SECRETS, is_option};

/// Stands for a line whose first word may be a password.
pub(crate) const NOT_SHOWN: &str =
    "a line that is no option with its value (not shown: it may hold a password)";

/// Whether the values of this line are never quoted.
fn is_secret(words: &[String]) -> bool {
    let at = usize::from(words[0] == "sentinel");
    let name = words.get(at).map(|name| name.to_lowercase()).unwrap_or_default();
    SECRETS.contains(&&*name) || ["user", "rename-command", "loadmodule"].contains(&&*name)
}

/// Removes a comment behind the values. In passwords and their hashes `#` begins none.
pub(crate) fn drop_comment(words: &mut Vec<String>) {
    let is_secret = is_secret(words);
    let begins = |word: &String| word == "#" || word.starts_with('#') && !is_secret;
    if let Some(at) = words.iter().skip(2).position(begins) {
        words.truncate(at + 2);
    }
}

/// The option with a password that stands among the values of another one, as after a lost line end.
pub(crate) fn joined(words: &[String]) -> Option<&'static str> {
    let values = words.get(1..).filter(|_| !is_secret(words))?;
    let has = |option: &&str| {
        values.iter().any(|word| word.split('=').next().is_some_and(|name| name.eq_ignore_ascii_case(option)))
    };
    let has_user = has(&"user") && values.iter().any(|word| word.starts_with('>'));
    SECRETS.iter().copied().chain(["rename-command"]).find(has).or(has_user.then_some("user"))
}

/// Whether the first word can be printed as the name of an option. A password on a line of its own cannot, nor `requirepass=..`.
pub(crate) fn is_name(words: &[String]) -> bool {
    let is_plain = |name: &String| name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    words.first().is_some_and(|name| is_plain(name) && (words.len() > 1 || is_option(name)))
}
