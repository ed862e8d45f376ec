//! Masks the passwords in the commands and configuration lines of Redis, whose position is certain even if their value is unknown.

use crate::secrets::MASK;
use crate::secrets::places::QUOTING;
use firedrill_contract::terms::REDIS_PASSWORD_OPTIONS;
use std::mem::take;

pub(crate) fn is_option(word: &str) -> bool {
    let name = word
        .trim_start_matches('`')
        .trim_end_matches(':')
        .trim_matches(QUOTING)
        .replace('_', "-")
        .to_ascii_lowercase();
    REDIS_PASSWORD_OPTIONS.contains(&&*name)
}

/// An operator's command, or a text that quotes one, without its passwords.
pub fn without_passwords(command: &str) -> String {
    hide_words(command, &mut false, |_| MASK.to_owned())
}

/// Hides the words that follow an option, and passwords in rules of users. `expected`: the next word is one, also afterwards.
pub(crate) fn hide_words(text: &str, expected: &mut bool, hidden: impl Fn(&str) -> String) -> String {
    // Expectations have `<` and `>`, too.
    let is_rule = |word: &str| {
        let lower = word.trim_matches(QUOTING).to_ascii_lowercase();
        ["setuser", "on"].contains(&&*lower) || (word.len() > 1 && word.starts_with(['+', '~', '&']))
    };
    let has_rules = text.split_whitespace().any(is_rule);
    // In a command that changes a user, a password may look like anything.
    let is_acl = has_rules && text.to_ascii_lowercase().contains("setuser");
    let mut shown = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(|letter: char| !letter.is_whitespace()) {
        shown += &rest[..start];
        rest = &rest[start..];
        let word = &rest[..blank_after(rest, 0)];
        let bare = word.trim_start_matches(QUOTING);
        let is_quoted = bare.len() < word.len();
        let is_password = has_rules
            && bare.starts_with(['>', '<'])
            && (bare.len() > 1 || is_quoted)
            && (is_acl || !is_erlang_pid(bare));
        let secret_from =
            if take(expected) { Some(0) } else { is_password.then(|| word.len() - bare.len() + 1) };
        let Some(from) = secret_from else {
            *expected = is_option(word);
            shown += word;
            rest = &rest[word.len()..];
            continue;
        };
        let end = quoted_len(rest, word);
        shown = shown + &rest[..from] + &hidden(&rest[from..end]);
        rest = &rest[end..];
    }
    shown + rest
}

/// Whether a word is a process id such as `<0.230.0>`, which RabbitMQ writes into every line of its log. Punctuation may follow.
fn is_erlang_pid(word: &str) -> bool {
    let Some((id, rest)) = word.strip_prefix('<').and_then(|rest| rest.split_once('>')) else { return false };
    id.split('.').map(|number| number.parse::<u64>().is_ok()).eq([true; 3])
        && rest.chars().all(|letter| letter.is_ascii_punctuation())
}

fn blank_after(text: &str, from: usize) -> usize {
    text[from..].find(char::is_whitespace).map_or(text.len(), |at| from + at)
}

/// The length of the argument that begins with `word`: blanks between quotes belong to it. In JSON and in traces each quote and
/// backslash of a command has one more backslash.
fn quoted_len(text: &str, word: &str) -> usize {
    let Some(opens) = word.find(['"', '\'']) else { return word.len() };
    let backslashes = |at: usize| at - text[..at].trim_end_matches('\\').len();
    let quote = &text[opens..=opens];
    let depth = backslashes(opens);
    let closes = |at: &usize| match quote {
        "'" => backslashes(*at) == 0,
        _ => backslashes(*at) % (2 * depth + 2) == depth,
    };
    match text.match_indices(quote).map(|(at, _)| at).filter(|at| *at > opens).find(closes) {
        Some(at) => blank_after(text, at),
        // The closing quote was forgotten.
        None if opens == depth => text.len(),
        None => word.len(),
    }
}

#[cfg(test)]
mod tests {
    use super::without_passwords;

    #[test]
    fn erlang_pids_are_not_taken_for_passwords() {
        let line = "[info] <0.230.0> rabbit on node 'rabbit@a' down, leader <14.1.0>, closing";
        assert_eq!(without_passwords(line), line);
        assert_eq!(without_passwords("user app on <0.1.0>x <1.2> >0.1.0>"), "user app on <*** <*** >***");
        assert_eq!(without_passwords("ACL SETUSER app <0.230.0>"), "ACL SETUSER app <***");
    }
}
