//! Reduces a log line to its template, which is the same for all lines that one statement of a program prints.

const MASK: &str = "<>";
const TEMPLATE_BYTES_MAX: usize = 160;

/// Masks the words of a line that have a digit, such as times, ids and addresses.
pub(crate) fn template(line: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"._:-".contains(c);
    let mut masked = String::new();
    for piece in line.split_inclusive(is_separator) {
        let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
        masked.extend([if word.bytes().any(|byte| byte.is_ascii_digit()) { MASK } else { word }, separator]);
        if masked.len() >= TEMPLATE_BYTES_MAX {
            break;
        }
    }
    masked
}

/// The template without the time and the ids before the message, which begins with the first word of more than three letters.
/// Shorter words directly before that one belong to it.
pub(crate) fn message_of(line: &str) -> String {
    let whole = template(line);
    let long_word =
        whole.as_bytes().windows(4).position(|it| it.iter().all(u8::is_ascii_alphabetic)).unwrap_or(0);
    let start = whole[..long_word].rfind(MASK).unwrap_or(0);
    whole[start..].trim_start_matches(|letter: char| !letter.is_alphabetic()).trim_end().to_owned()
}

pub(crate) fn pattern(template: &str) -> String {
    template.split(MASK).map(regex_lite::escape).collect::<Vec<_>>().join(r"\S+")
}

/// Masks the numbers and random names in a path, and keeps its endings.
pub(crate) fn path_template(path: &str) -> String {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric();
    let mask = |piece: &str| {
        let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
        // Words such as `ipv4` are too short to be random, and are no hexadecimal numbers.
        let stem = word.trim_end_matches(|it: char| it.is_ascii_digit());
        if stem != word
            && word.len() < 6
            && stem.chars().all(char::is_lowercase)
            && stem.contains(|it: char| !it.is_ascii_hexdigit())
        {
            return [stem, MASK, separator].concat();
        }
        let is_random = word.contains(|it: char| it.is_ascii_digit())
            || (word.len() == 6 || word.matches(char::is_uppercase).count() > 1)
                && word.contains(char::is_uppercase)
                && word.contains(char::is_lowercase);
        [if is_random { MASK } else { word }, separator].concat()
    };
    path.split_inclusive(is_separator).map(mask).collect()
}

pub(crate) fn path_pattern(template: &str) -> String {
    format!("^{}$", template.split(MASK).map(regex_lite::escape).collect::<Vec<_>>().join("[0-9A-Za-z]+"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_one_kind_share_a_template_whose_pattern_matches_them() {
        let paths = ["/data/wal/0000-00af.wal", "/data/wal/0001-0b00.wal"];
        assert_eq!(paths.map(path_template), ["/data/wal/<>-<>.wal"; 2]);
        assert_eq!(
            ["currentEpoch.tmp", "a.conf.XkQwpz", "ipv4.conf"].map(path_template),
            ["currentEpoch.tmp", "a.conf.<>", "ipv<>.conf"]
        );
        let regex = regex_lite::Regex::new(&path_pattern(&path_template(paths[0]))).expect("it is escaped");
        assert!(regex.is_match(paths[1]) && !regex.is_match("/data/wal/0-0.wal.tmp"));
    }

    #[test]
    fn a_message_has_no_time_before_it() {
        assert_eq!(message_of("54:S 01 Jan 2026 00:00:18.626 # Bad file a.6"), "Bad file <>");
        assert_eq!(message_of("2026-01-01 00:00:01 UTC [77] FATAL: no"), "FATAL: no");
        assert_eq!(message_of("panic: index 3"), "panic: index <>");
    }

    #[test]
    fn lines_that_differ_in_numbers_share_a_template_whose_pattern_matches_them() {
        let lines = ["12:00:01 +vote (8e9f) für 10.1.0.2:6379", "13:10:44 +vote (a1) für db-2"];
        assert_eq!(lines.map(template), ["<> +vote (<>) für <>"; 2]);
        let regex = regex_lite::Regex::new(&pattern(&template(lines[0]))).expect("it is escaped");
        assert!(lines.iter().all(|line| regex.is_match(line)) && !regex.is_match("1 -vote (2) für 3"));
    }
}
