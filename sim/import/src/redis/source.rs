//! Configuration as people and servers save it: `redis.conf` and its relatives, or what `redis-cli` printed.

use crate::error::Error;
use crate::redis::foreign;
use crate::redis::options::{OF_PIKA, is_option};
use crate::redis::printed::{PRINTED, printed};
use crate::redis::secrecy;
use crate::redis::sides::{is_of_sentinel, is_printed};
use crate::redis::text;
use std::path::{Path, PathBuf};

/// Files that include each other deeper than this include themselves.
const DEPTH_MAX: usize = 16;

/// No deployment has more.
const LINES_MAX: usize = 10_000;

/// One option with its values.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Line(pub Vec<String>);

impl Line {
    /// Whether it gives this option a value that is not empty.
    pub fn sets(&self, option: &str) -> bool {
        self.0[0] == option && self.0.get(1).is_some_and(|value| !value.is_empty())
    }

    /// Whether it makes the server a replica.
    pub fn is_of_replica(&self) -> bool {
        ["replicaof", "slaveof"].contains(&&*self.0[0])
            && self.0.get(1).is_some_and(|host| !host.is_empty() && host != "no")
    }
}

/// The options of a file, in order; those of the files that it includes in their place.
pub(crate) fn read(path: &Path) -> Result<Vec<Line>, Error> {
    let mut lines = Vec::new();
    read_into(path, &mut lines, 0)?;
    foreign::check_lines(&lines, &format!("{}: ", path.display()))?;
    let known = lines.iter().filter(|Line(words)| !words[0].contains(':') && is_option(&words[0])).count();
    let all = lines.iter().filter(|Line(words)| words[0] != PRINTED).count();
    let is_pika = lines.iter().any(|Line(words)| OF_PIKA.contains(&&*words[0]));
    if known == 0 || !is_pika && known * 3 < all {
        let help = "give a redis.conf, valkey.conf or sentinel.conf, or what `redis-cli` prints for `config get '*'`, `info`, \
                    `sentinel masters` or `sentinel replicas GROUP`";
        return Err(Error::BadInput(format!(
            "{}: this file sets no options of Redis, Valkey or Sentinel, or hardly any\n  help: {help}",
            path.display()
        )));
    }
    Ok(lines)
}

fn read_into(path: &Path, lines: &mut Vec<Line>, depth: usize) -> Result<(), Error> {
    let shown = path.display();
    if lines.len() > LINES_MAX {
        return Err(Error::BadInput(format!(
            "{shown}: more than {LINES_MAX} options: does a file include itself?"
        )));
    }
    let text = text::read(path)?;
    foreign::check_file(path, &text)?;
    if let Some(printed) = printed(&text) {
        if !is_printed(&printed) {
            lines.push(Line(vec![PRINTED.to_owned()]));
        }
        lines.extend(printed);
        return Ok(());
    }
    text_into(&text, path, lines, depth)
}

/// Whether a file turns the append-only log on that the running server does not have: what `redis-cli` printed says so.
pub(crate) fn turns_log_on(files: &[Vec<Line>]) -> bool {
    let has = |file: &[Line], value: &str| {
        let last = file.iter().rev().find(|Line(words)| words[0] == "appendonly");
        last.and_then(|Line(words)| words.get(1)).is_some_and(|word| word.eq_ignore_ascii_case(value))
    };
    files.iter().any(|file| is_printed(file) && has(file, "no"))
        && files.iter().any(|file| !is_printed(file) && !is_of_sentinel(file) && has(file, "yes"))
}

/// Options that stand in a text of another file.
pub(crate) fn options(text: &str, path: &Path) -> Result<Vec<Line>, Error> {
    let mut lines = Vec::new();
    text_into(&text::with_line_feeds(text), path, &mut lines, 0)?;
    foreign::check_lines(&lines, &format!("{}: ", path.display()))?;
    Ok(lines)
}

/// Whether it is a pika.conf, whose lines are `name : value`.
pub(crate) fn is_of_pika(text: &str) -> bool {
    let name = |line: &str| line.split_once(':').map(|(name, _)| name.trim().to_lowercase());
    text.lines().filter_map(name).any(|name| OF_PIKA.contains(&&*name))
}

fn text_into(text: &str, path: &Path, lines: &mut Vec<Line>, depth: usize) -> Result<(), Error> {
    let shown = path.display();
    let is_pika = is_of_pika(text);
    for (number, text) in text.lines().enumerate() {
        let text = if is_pika { text.replacen(':', " ", 1) } else { text.to_owned() };
        let text = text.trim();
        if text.is_empty() || text.starts_with('#') {
            continue;
        }
        let mut words = words(text)
            .ok_or_else(|| Error::BadInput(format!("{shown}:{}: a quote is not closed", number + 1)))?;
        words[0] = words[0].to_lowercase();
        secrecy::drop_comment(&mut words);
        if let Some(option) = secrecy::joined(&words) {
            let what = format!("{shown}:{}: `{option}` stands behind another option", number + 1);
            return Err(Error::BadInput(format!("{what}\n  help: give each option a line of its own")));
        }
        let included =
            if words[0] == "include" && depth < DEPTH_MAX { files(path, &words[1..]) } else { Vec::new() };
        if included.is_empty() {
            lines.push(Line(words));
        }
        for file in included {
            read_into(&file, lines, depth + 1)?;
        }
    }
    Ok(())
}

/// The files that an `include` names. The server resolves them where it was started, which is often not here: then the folder of the file
/// is tried too.
fn files(from: &Path, patterns: &[String]) -> Vec<PathBuf> {
    let folder = from.parent().unwrap_or(Path::new("."));
    let found = |pattern: &Path| -> Vec<PathBuf> {
        glob::glob(&pattern.to_string_lossy())
            .into_iter()
            .flatten()
            .flatten()
            .filter(|path| path.is_file())
            .collect()
    };
    let of = |pattern: &String| {
        let name = Path::new(pattern).file_name().unwrap_or_default();
        [folder.join(pattern), folder.join(name)]
            .iter()
            .map(|path| found(path))
            .find(|files| !files.is_empty())
    };
    patterns.iter().filter_map(of).flatten().collect()
}

/// The words of a line by the rules of the servers: in double quotes `\n`, `\xHH` and others are escapes, in single quotes only `\'`.
/// `None` where a quote is not closed.
pub(crate) fn words(text: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let (word, after) = match first {
            '"' | '\'' => quoted(&rest[1..], first)?,
            _ => {
                let end = rest.find(char::is_whitespace).unwrap_or(rest.len());
                (rest[..end].to_owned(), &rest[end..])
            }
        };
        words.push(word);
        rest = after.trim_start();
    }
    Some(words)
}

fn quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let mut word = String::new();
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            _ if c == quote => return Some((word, &text[at + 1..])),
            '\\' if quote == '"' => match chars.next()?.1 {
                'n' => word.push('\n'),
                'r' => word.push('\r'),
                't' => word.push('\t'),
                'x' => {
                    let digits: String = [chars.next()?.1, chars.next()?.1].iter().collect();
                    word.push(char::from(u8::from_str_radix(&digits, 16).ok()?));
                }
                other => word.push(other),
            },
            '\\' if text[at + 1..].starts_with('\'') => word.push(chars.next()?.1),
            _ => word.push(c),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        let folder =
            std::env::temp_dir().join(format!("firedrill-new-{}-{}", std::process::id(), text.len()));
        std::fs::create_dir_all(&folder).expect("a folder for the test");
        let path = folder.join("a.conf");
        std::fs::write(&path, text).expect("a file for the test");
        let read = read(&path);
        std::fs::remove_dir_all(&folder).expect("it is there");
        read.expect("it can be read").into_iter().map(|Line(words)| words.join("|")).collect()
    }

    #[test]
    fn files_are_read_as_the_servers_read_them() {
        let text = "\u{feff}# a comment\r\n\r\nMin-Replicas-To-Write  1\r\nrequirepass \"a \\\"b\\\" \\x41\"\r\nsave ''\r\n";
        assert_eq!(lines(text), ["min-replicas-to-write|1", "requirepass|a \"b\" A", "save|"]);
    }

    #[test]
    fn a_pika_conf_has_a_colon_behind_each_name() {
        let text = "port: 9221\nthread-num:1\nwrite-binlog : yes\nslaveof :\n";
        assert_eq!(lines(text), ["port|9221", "thread-num|1", "write-binlog|yes", "slaveof"]);
    }

    #[test]
    fn what_redis_cli_prints_is_read_in_each_of_its_forms() {
        let wanted = ["printed", "save|3600|1", "appendonly|no", "logfile|"];
        assert_eq!(
            lines("1) \"save\"\n2) \"3600 1\"\n3) \"appendonly\"\n4) \"no\"\n5) \"logfile\"\n6) \"\"\n"),
            wanted
        );
        assert_eq!(lines("save\n3600 1\nappendonly\nno\nlogfile\n\n"), wanted);
        assert_eq!(
            lines("1# \"save\" => \"3600 1\"\n2# \"appendonly\" => \"no\"\n3# \"logfile\" => \"\"\n"),
            wanted
        );
    }

    #[test]
    fn the_entries_of_sentinel_masters_become_lines_of_its_file() {
        let text = " 1)  1) \"name\"\n     2) \"mymaster\"\n     3) \"ip\"\n     4) \"10.0.0.1\"\n     5) \"port\"\n     6) \"6379\"\n\
                    \x20    7) \"num-slaves\"\n     8) \"1\"\n     9) \"num-other-sentinels\"\n    10) \"0\"\n    11) \"quorum\"\n    12) \"2\"\n";
        assert_eq!(
            lines(text),
            ["printed", "sentinel|monitor|mymaster|10.0.0.1|6379|2", "sentinel|known-replica|mymaster|0"]
        );
    }
}
