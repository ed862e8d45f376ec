//! Masks the passwords in the lines that errors quote from a scenario, which may be broken JSON.

use crate::secrets::commands::{hide_words, is_option};
use crate::secrets::places::{in_urls, offset_in};
use std::mem::take;

/// Returns a line of a scenario as an error shows it. A star replaces each character of a password, also in an address
/// such as `mysql://app:secret@db-1`, so the mark below the line stays in its place.
pub fn excerpt_of(line: &str) -> String {
    let line = line_without_passwords(line);
    let mut found = Vec::new();
    // Each quoted text is searched alone, because the colon after a key begins no password.
    line.split(['"', ' ']).for_each(|word| in_urls(word, &mut found));
    let mut is_secret = vec![false; line.len()];
    for password in found {
        is_secret[offset_in(&line, password)..][..password.len()].fill(true);
    }
    line.char_indices().map(|(at, letter)| if is_secret[at] { '*' } else { letter }).collect()
}

/// A line of a scenario without its passwords, and as long as before: places in it stay where they are. It may be broken JSON.
pub fn line_without_passwords(line: &str) -> String {
    let stars = |secret: &str| "*".repeat(secret.chars().count());
    let mut escaped = false;
    let ends = |letter: char| {
        let is_plain = !take(&mut escaped);
        escaped = is_plain && letter == '\\';
        is_plain && letter == '"'
    };
    let mut expected = false;
    let show = |(at, part): (usize, &str)| {
        let value = part.trim_start_matches(|letter: char| letter == ':' || letter.is_whitespace());
        if !expected {
            if let Some(from) = login_in_command(part) {
                return format!("{}{}", &part[..from], stars(&part[from..]));
            }
            let shown = hide_words(part, &mut expected, stars);
            expected |= part.trim_end_matches(':') == "password";
            return shown;
        }
        // Between a name and its value.
        if value.is_empty() {
            return part.to_owned();
        }
        expected = false;
        let is_text = at % 2 == 1;
        if !is_text && value.starts_with([',', '}', ']']) {
            return part.to_owned();
        }
        let before = if is_text { "" } else { &part[..part.len() - value.len()] };
        format!("{before}{}", stars(&part[before.len()..]))
    };
    line.split(ends).enumerate().map(show).collect::<Vec<_>>().join("\"")
}

/// Where the password begins in an operator's command that has one. In a command that is refused it is not known where it ends.
fn login_in_command(text: &str) -> Option<usize> {
    let is = |word: &str, names: &[&str]| names.iter().any(|name| word.eq_ignore_ascii_case(name));
    let mut words = text.split_inclusive(char::is_whitespace);
    words.clone().next().filter(|first| is(first.trim_end(), &["auth", "hello", "config", "sentinel"]))?;
    let mut end = 0;
    words.find(|word| {
        end += word.len();
        is_option(word.trim_end()) || is(word.trim_end(), &["auth"])
    })?;
    (end < text.len()).then_some(end)
}

/// A message about a text, without the passwords of that text: parsers quote what they did not expect.
pub fn message_without_passwords(message: &str, text: &str) -> String {
    let mut message = message.to_owned();
    for line in text.lines() {
        let shown: Vec<bool> = line_without_passwords(line).chars().map(|letter| letter != '*').collect();
        let letters: Vec<(char, bool)> = line.chars().zip(shown).collect();
        for run in letters.chunk_by(|a, b| a.1 == b.1).filter(|run| !run[0].1) {
            let secret: String = run.iter().map(|(letter, _)| letter).collect();
            // A value without quotes is hidden with the brackets that follow it.
            let bare = secret.split([',', '}', ']', ' ']).next().unwrap_or_default();
            for quoted in quotations(&secret).into_iter().chain(quotations(bare)) {
                message = message.replace(&quoted, "`***`");
            }
        }
    }
    message
}

/// How a parser may quote a value: a text as it is, and a number as it understood it.
fn quotations(value: &str) -> Vec<String> {
    if value.is_empty() {
        return Vec::new();
    }
    let mut quoted = vec![format!("`{value}`"), format!("\"{value}\"")];
    if let Ok(number) = value.parse::<f64>() {
        quoted.extend([format!("`{number}`"), format!("`{number}.0`")]);
    }
    quoted
}
