//! Recognises the places in which passwords stand: after certain names, and in URLs, command lines and headers.

use firedrill_simulator::secrets::line_without_passwords;
use regex_lite::Regex;
use std::ops::Range;
use std::sync::LazyLock;

/// A name with one of these in it is that of a secret.
const SECRET_PARTS: [&str; 7] =
    ["password", "passwd", "passphrase", "passcode", "secret", "credential", "authorization"];

/// So is a name that ends with one of these, or has one as a word.
const SECRET_WORDS: [&str; 5] = ["pass", "pwd", "pw", "token", "cookie"];

/// So is a name that ends with one of these. Elsewhere in a name, as in `auth_plugin`, they say nothing.
const SECRET_ENDINGS: [&str; 4] = ["auth", "key", "apikeys", "tokens"];

/// The keys that a database stores are no secrets.
const KEYS_OF_DATA: [&str; 8] =
    ["lockkey", "leaderkey", "primarykey", "shardkey", "partitionkey", "sortkey", "cachekey", "routingkey"];

/// A name with one of these endings says where or how a secret is kept, as `password_file` does.
const HARMLESS_ENDINGS: [&str; 16] = [
    "file",
    "path",
    "dir",
    "encryption",
    "method",
    "mode",
    "type",
    "ttl",
    "timeout",
    "count",
    "size",
    "length",
    "prefix",
    "user",
    "username",
    "enabled",
];

/// A word, or a text between quotes.
const VALUE: &str = r#"(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s"']\S*))"#;

/// Whether the value of a setting, variable or flag with this name is a secret.
#[doc(hidden)]
pub fn is_secret_name(name: &str) -> bool {
    let name = name.to_lowercase();
    // The name of this server ends with "key".
    let name =
        name.strip_suffix("valkey").filter(|rest| !rest.ends_with(char::is_alphabetic)).unwrap_or(&name);
    let mut words = name.split(|c: char| !c.is_alphabetic());
    let joined: String = words.clone().collect();
    let is_secret = SECRET_PARTS.iter().any(|part| joined.contains(part))
        || SECRET_WORDS.iter().chain(&SECRET_ENDINGS).any(|word| joined.ends_with(word))
        || words.any(|word| SECRET_WORDS.contains(&word));
    is_secret
        && !joined.starts_with("without")
        && !HARMLESS_ENDINGS.iter().chain(&KEYS_OF_DATA).any(|ending| joined.ends_with(ending))
}

fn regex(pattern: &str) -> Regex {
    Regex::new(&pattern.replace("VALUE", VALUE)).expect("the tests use every pattern")
}

/// Returns a line of a scenario as an error shows it. A star replaces each character of a password, also in an address
/// such as `mysql://app:secret@db-1`, so the mark below the line stays in its place.
pub(crate) fn excerpt_of(line: &str) -> String {
    let hide_logins = |text: &str| -> String {
        let mut places = passwords_in(text);
        // The tag of an image stands between the same signs, as in `redis:7@sha256:`.
        places
            .retain(|place| text[place.end..].starts_with('@') && !text[place.end..].starts_with("@sha256:"));
        let is_secret = |at: usize| places.iter().any(|place| place.contains(&at));
        text.char_indices().map(|(at, letter)| if is_secret(at) { '*' } else { letter }).collect()
    };
    // Each quoted text is searched alone, because the colon after a key begins no password.
    line_without_passwords(line).split_inclusive('"').map(hide_logins).collect()
}

/// The parts of a text that may be passwords. They overlap where it is not certain at which character one ends.
#[doc(hidden)]
pub fn passwords_in(text: &str) -> Vec<Range<usize>> {
    static NAME: LazyLock<Regex> = LazyLock::new(|| regex(r"-*[A-Za-z][\w.-]*"));
    static ASSIGNED: LazyLock<Regex> = LazyLock::new(|| regex(r#"^["']?[ \t]*[=:][ \t]*VALUE"#));
    static FOLLOWING: LazyLock<Regex> = LazyLock::new(|| regex(r"^[ \t]+VALUE"));
    static UNNAMED: LazyLock<[Regex; 9]> = LazyLock::new(|| {
        [
            // The password of a URL should have `@` and `/` encoded, but often has not.
            r"(?:://|^|[\s='\x22])[^\s:/@]*:([^\s/]+)@",
            r"://[^\s:/@]*:([^\s@]+)@",
            r"(?:redis|valkey)-cli\b[^;|\n]*?\s-a[ \t]+VALUE",
            r"\b(?:mysql|mariadb|mongo)\w*\b[^;|\n]*?\s-p[ \t]?VALUE",
            r#"(?:^|\s)(?:-u|--user)[= ]["']?[^\s:]+:([^\s"']+)"#,
            r"\b(?:Bearer|Basic) ([^\s'\x22]+)",
            r"(?i)\b(?:setuser|user) [^;|\n]*? >([^\s/&'\x22][^\s'\x22]*)",
            r"(?i)\bsentinel auth-pass \S+ VALUE",
            r"(?i)\bidentified by VALUE",
        ]
        .map(regex)
    });
    let value = |captures: regex_lite::Captures<'_>| Some(captures.iter().skip(1).flatten().next()?.range());
    let mut found: Vec<Range<usize>> =
        UNNAMED.iter().flat_map(|pattern| pattern.captures_iter(text)).filter_map(value).collect();
    for name in NAME.find_iter(text).filter(|name| is_secret_name(name.as_str())) {
        let rest = &text[name.end()..];
        // Prose mentions passwords too, so a blank separates only a flag, an option or a quoted text from its name.
        let takes_next = name.as_str().starts_with('-')
            || firedrill_protocols::redis::passwords::OPTIONS.contains(&name.as_str())
            || rest.trim_start_matches(' ').starts_with(['"', '\'']);
        let is_of_a_group = text[..name.start()].ends_with("sentinel ") && name.as_str() == "auth-pass";
        let following = || FOLLOWING.captures(rest).filter(|_| takes_next && !is_of_a_group);
        let Some(place) = ASSIGNED.captures(rest).or_else(following).and_then(value) else { continue };
        if !rest[place.clone()].starts_with("--") {
            found.push(name.end() + place.start..name.end() + place.end);
        }
    }
    // In `password=a;host=b`, the password may or may not end at the separator.
    let shorter = |place: &Range<usize>| {
        let length = text[place.clone()].find([';', '&', ',', '"', '\'', ')'])?;
        Some(place.start..place.start + length)
    };
    let shorter: Vec<Range<usize>> = found.iter().filter_map(shorter).collect();
    found.into_iter().chain(shorter).filter(|place| !place.is_empty()).collect()
}
