//! Reduces an event to the part that stays the same when it recurs. It knows no protocol, so it serves every one.

use crate::Exit;
use firedrill_checkers::record::behaviour::Pattern;
use firedrill_files::secrets::run::mask;
use std::collections::BTreeSet;

/// A log line is known by this many of its words.
const LINE_WORDS_MAX: usize = 24;
const EXAMPLE_MAX: usize = 160;
const WORD_MAX: usize = 40;
/// The word after one of these may be a password that Firedrill does not know.
const LOGINS: [&str; 6] = ["auth", "hello", "login", "pass", "password", "connect"];

/// Returns the words without digits. Those with digits are times, counters, addresses and ids.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let all = text.split(|it: char| !it.is_alphanumeric() && it != '_');
    all.filter(|word| (2..=WORD_MAX).contains(&word.len()) && !word.contains(|it: char| it.is_ascii_digit()))
}

/// Replaces each number with `N`, also a hexadecimal one.
fn without_numbers(text: &str) -> String {
    let mut result = String::new();
    for piece in text.split_inclusive(|it: char| !it.is_ascii_alphanumeric()) {
        let word = piece.trim_end_matches(|it: char| !it.is_ascii_alphanumeric());
        result += if word.contains(|it: char| it.is_ascii_digit()) { "N" } else { word };
        result += &piece[word.len()..];
    }
    result
}

/// Removes a length of four bytes at the beginning, or after a type. Its last byte can be a letter, which would join the first word.
fn without_length(head: &[u8]) -> &[u8] {
    match head {
        [0, 0, _, _, rest @ ..] | [_, 0, 0, _, _, rest @ ..] => rest,
        _ => head,
    }
}

fn shortened(text: &str) -> String {
    text.chars().take(EXAMPLE_MAX).collect()
}

/// Knows the words that name a member. A failover changes them, as it changes an address.
#[derive(Clone, Default)]
pub(super) struct Patterns {
    names: BTreeSet<String>,
}

impl Patterns {
    pub fn new<'a>(members: impl Iterator<Item = &'a str>) -> Patterns {
        Patterns { names: members.flat_map(words).map(str::to_owned).collect() }
    }

    /// A message is known by its first two words, which are usually a command and its subject.
    pub fn of_message(&self, head: &[u8]) -> Pattern {
        let words = self.first_words(head);
        let family = words.split(' ').next().unwrap_or_default().to_owned();
        let key = format!("message {words}");
        Pattern { family, key, example: if words.is_empty() { "(binary)".to_owned() } else { words } }
    }

    fn first_words(&self, head: &[u8]) -> String {
        // PostgreSQL's passwords begin with `p`. The letters in a record of TLS are random.
        // Half of all random bytes are beyond ASCII, which reveals the later segments of such a record.
        let is_random = head.iter().take(32).filter(|byte| !byte.is_ascii()).count() >= 8;
        if is_random || matches!(head, [b'p', 0, ..] | [20..=23, 3, ..]) {
            return String::new();
        }
        let readable = |byte: &u8| if byte.is_ascii_graphic() { char::from(*byte) } else { ' ' };
        let text = mask(&String::from_iter(without_length(head).iter().map(readable)));
        // In binary data, two letters often meet by chance.
        let is_text = head.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
        let mut words =
            words(&text).filter(|word| (is_text || word.len() > 3) && !self.names.contains(*word));
        match (words.next(), words.next()) {
            (Some(first), Some(second)) if !LOGINS.iter().any(|it| it.eq_ignore_ascii_case(first)) => {
                format!("{first} {second}")
            }
            (Some(first), _) => first.to_owned(),
            // This tells an empty reply from one with a number.
            (None, _) if is_text => without_numbers(text.split_whitespace().next().unwrap_or_default()),
            (None, _) => String::new(),
        }
    }

    /// The words of a line count in any order, because a list of the members changes its order with their roles.
    pub fn of_line(&self, line: &str) -> Pattern {
        let line = mask(line);
        let words = words(&line).filter(|word| !self.names.contains(*word)).take(LINE_WORDS_MAX);
        let key = format!("line {}", Vec::from_iter(BTreeSet::from_iter(words)).join(" "));
        Pattern { family: String::new(), key, example: shortened(&line) }
    }

    pub fn of_exit(program: &str, exit: Exit) -> Pattern {
        let family = without_numbers(program);
        Pattern { key: format!("{family} {exit}"), example: format!("{program} with {exit}"), family }
    }

    pub fn of_file(path: &str) -> Pattern {
        let key = shortened(&without_numbers(&mask(path)));
        let family = key.rfind('/').map_or("", |end| &key[..=end]).to_owned();
        Pattern { family, example: key.clone(), key }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(head: &[u8]) -> String {
        Patterns::default().of_message(head).example
    }

    #[test]
    fn a_message_is_known_by_its_first_two_words_in_any_protocol() {
        assert_eq!(message(b"*3\r\n$3\r\nSET\r\n$8\r\norder:17\r\n$2\r\nok\r\n"), "SET order");
        assert_eq!(message(b"Q\0\0\0\x41INSERT INTO orders"), "INSERT INTO");
        assert_eq!(message(b"GET /orders/17 HTTP/1.1\r\n"), "GET orders");
        assert_eq!([message(b":17\r\n"), message(b"$-1\r\n")], [":N", "$-N"]);
    }

    #[test]
    fn no_pattern_shows_a_password_or_encrypted_bytes() {
        assert_eq!(message(b"*2\r\n$4\r\nauth\r\n$5\r\ntulip\r\n"), "auth");
        assert_eq!(message(b"p\0\0\0\x0atulip\0"), "(binary)");
        assert_eq!(message(&b"word\x91\xf0\xa3\xc8".repeat(9)), "(binary)");
        assert_eq!(message(b"\x17\x03\x03\0\x20random letters"), "(binary)");
    }

    #[test]
    fn lines_that_differ_in_numbers_members_or_order_are_one_pattern() {
        let patterns = Patterns::new(["db-east", "db-west"].into_iter());
        let key = |line| patterns.of_line(line).key;
        assert_eq!(key("10:01 db-east leads, db-west follows"), key("10:02 db-east follows, db-west leads"));
        assert_ne!(key("report 1 is written"), key("report 2 has failed"));
    }

    #[test]
    fn numbered_files_of_one_folder_are_one_pattern() {
        let pattern = Patterns::of_file("/backups/shop-1700000000.3f9a.rdb");
        assert_eq!([pattern.family, pattern.key], ["/backups/", "/backups/shop-N.N.rdb"]);
    }
}
