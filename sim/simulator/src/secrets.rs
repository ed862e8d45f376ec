//! Hides passwords in text that is shown to users, such as operators' commands and lines of scenarios.

use firedrill_terms::REDIS_PASSWORD_OPTIONS as OPTIONS;
use std::mem::take;

/// Quotes, and the backslashes before them inside another quoted text.
const QUOTING: [char; 3] = ['"', '\'', '\\'];

fn is_option(word: &str) -> bool {
    let name = word.trim_end_matches(':').trim_matches(QUOTING).replace('_', "-").to_ascii_lowercase();
    OPTIONS.contains(&&*name)
}

/// An operator's command, or a text that quotes one, without its passwords.
pub fn without_passwords(command: &str) -> String {
    hide_words(command, &mut false, |_| "***".to_owned())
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
            // What stands without quotes is hidden with the brackets that follow it.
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

/// Hides the words that follow an option, and passwords in rules of users. `expected`: the next word is one, also afterwards.
fn hide_words(text: &str, expected: &mut bool, hidden: impl Fn(&str) -> String) -> String {
    // Expectations have `<` and `>`, too.
    let is_rule = |word: &str| {
        let lower = word.trim_matches(QUOTING).to_ascii_lowercase();
        ["setuser", "on"].contains(&&*lower) || (word.len() > 1 && word.starts_with(['+', '~', '&']))
    };
    let has_rules = text.split_whitespace().any(is_rule);
    // In a command that changes a user, a password may look like anything.
    let is_acl = has_rules && text.to_ascii_lowercase().contains("setuser");
    let (mut shown, mut rest) = (String::new(), text);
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
    let (quote, depth) = (&text[opens..=opens], backslashes(opens));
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
