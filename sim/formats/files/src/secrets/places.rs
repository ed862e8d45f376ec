//! Finds passwords by their position: in URLs, in assignments, and among the words of commands and configuration lines.
//!
//! Each rule reads a line once, so the time is linear in the length of the text.

use crate::secrets::names::is_secret_name;
use crate::secrets::values::is_password;
use firedrill_contract::terms::REDIS_PASSWORD_OPTIONS;

/// A password without quotes may end at one of these, as in `password=a;host=b`.
const SEPARATORS: [char; 10] = [';', '&', ',', '"', '\'', ')', '}', ']', '\\', '`'];
/// Quotes, and the backslashes before them inside another quoted text.
pub(crate) const QUOTING: [char; 3] = ['"', '\'', '\\'];

/// Returns the parts of a script, a configuration file or a connection string that may be passwords. They overlap where it is not
/// certain at which character one ends.
pub fn places(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for line in text.lines() {
        line.split_whitespace().for_each(|word| in_urls(word, &mut found));
        in_assignments(line, &mut found);
        // The comments of a configuration file explain its options, so the word after one is rarely its value.
        if !line.trim_start().starts_with('#') {
            let word = |text| Word { name: name_at_end(text), text, rest: &line[offset_in(line, text)..] };
            Arguments::new(&Vec::from_iter(line.split_whitespace().map(word)), Kind::Text).search(&mut found);
        }
    }
    found.retain(|value| is_password(value));
    found
}

/// Does the same for the words of one command, which need no quotes.
pub(crate) fn places_in_command<'a>(words: &[&'a str]) -> Vec<&'a str> {
    among_words(words, Kind::Command)
}

/// Does the same for the words of one configuration line, in which an option needs no dashes.
pub fn places_in_setting<'a>(words: &[&'a str]) -> Vec<&'a str> {
    among_words(words, Kind::Setting)
}

fn among_words<'a>(words: &[&'a str], kind: Kind) -> Vec<&'a str> {
    let word = |&text: &&'a str| Word {
        name: if text.chars().all(is_of_name) { text } else { "" },
        text,
        rest: text,
    };
    let mut found = Vec::new();
    Arguments::new(&Vec::from_iter(words.iter().map(word)), kind).search(&mut found);
    for word in words {
        found.extend(places(word));
        let assigned =
            word.split_once('=').filter(|(name, _)| name.chars().all(is_of_name) && is_secret_name(name));
        found.extend(assigned.map(|(_, value)| value));
    }
    found.retain(|value| is_password(value));
    found
}

/// The position of a slice in the text that it is a part of.
pub(crate) fn offset_in(text: &str, part: &str) -> usize {
    part.as_ptr().addr() - text.as_ptr().addr()
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '_' | '-' | '.')
}

/// The name with which a text ends, apart from its closing quote.
fn name_at_end(text: &str) -> &str {
    let text = text.trim_end_matches(',').trim_end_matches(QUOTING);
    let (before, name) = text.split_at(text.trim_end_matches(is_of_name).len());
    // `printf` separates the lines of a file by `\n`.
    if before.ends_with('\\') { name.strip_prefix('n').unwrap_or(name) } else { name }
}

/// The text between the quotes with which `rest` begins.
fn quoted(rest: &str) -> Option<&str> {
    let quote = ["\"", "'", "\\\""].into_iter().find(|quote| rest.starts_with(quote))?;
    let inside = &rest[quote.len()..];
    let closes =
        |at: &usize| quote != "\"" || (at - inside[..*at].trim_end_matches('\\').len()).is_multiple_of(2);
    inside.match_indices(quote).map(|(at, _)| at).find(closes).map(|end| &inside[..end])
}

/// Adds the value with which `rest` begins, and returns how far it has read. Without quotes, the value is the text up to the
/// first separator. The whole word is added as well if `with_word`.
fn add_value<'a>(rest: &'a str, with_word: bool, found: &mut Vec<&'a str>) -> usize {
    if let Some(value) = quoted(rest) {
        // In `echo "Password: "; echo "done"`, the first quote closes a text.
        found.extend((!value.starts_with([' ', ';'])).then_some(value));
        return 0;
    }
    let bare = rest.trim_start_matches(QUOTING);
    let short = bare.split(|c: char| c.is_whitespace() || SEPARATORS.contains(&c)).next().unwrap_or_default();
    found.push(short);
    let word = if with_word { bare.split(char::is_whitespace).next().unwrap_or_default() } else { short };
    let long = word.trim_end_matches(SEPARATORS);
    found.extend((long.len() > short.len() && (short.is_empty() || is_password(short))).then_some(long));
    offset_in(rest, word) + word.len()
}

/// `scheme://user:password@host`, or `user:password@host` as Go's MySQL driver has it.
pub(crate) fn in_urls<'a>(word: &'a str, found: &mut Vec<&'a str>) {
    if !word.contains('@') {
        return;
    }
    let mut scheme: Option<&str> = None;
    for part in word.split("://") {
        // The password should have `@` and `/` encoded, but often has not.
        let last_before_path = part.split('/').next().and_then(|authority| authority.rfind('@'));
        for end in [last_before_path, scheme.and(part.find('@'))].into_iter().flatten() {
            let login = &part[..end];
            let host = &part[end + 1..];
            let is_number = |text: &str| text.starts_with(|c: char| c.is_ascii_digit());
            match (login.split_once(':'), scheme) {
                // These are the tag and digest of an image, and the two ports of a node of Redis Cluster.
                (Some((_, middle)), None)
                    if host.starts_with("sha256:") || is_number(middle) && is_number(host) => {}
                (Some((user, password)), _) if !user.contains('/') => found.push(password),
                // The clients of Redis take a single word for the password, and a long one is a token.
                (None, Some(scheme))
                    if !login.contains('/') && (scheme.starts_with("redis") || login.len() >= 16) =>
                {
                    found.push(login)
                }
                _ => {}
            }
        }
        scheme = Some(name_at_end(part));
    }
}

/// `name=value` or `name: value`, as in variables, connection strings, INI, YAML and JSON.
fn in_assignments<'a>(line: &'a str, found: &mut Vec<&'a str>) {
    let mut start = 0;
    let mut word_end = 0;
    let mut value_end = 0;
    for (at, sign) in line.match_indices(['=', ':']) {
        let before = &line[start..at];
        let after = &line[at + 1..];
        start = at + 1;
        let name = name_at_end(before.trim_end());
        let lead = &before[..offset_in(before, name)];
        // ODBC abbreviates the name.
        if at < value_end || !(is_secret_name(name) || name == "PWD" && lead.ends_with(';')) {
            continue;
        }
        if let Some(rest) = assigned(lead, before, sign, after) {
            let from = offset_in(line, rest);
            let count = found.len();
            word_end = word_end.max(from + add_value(rest, from >= word_end, found));
            value_end = from + found.get(count).map_or(0, |value| value.len());
        }
    }
}

/// Returns the text from the value on, unless the sign after a secret's name is no assignment. `lead` precedes the name.
fn assigned<'a>(lead: &str, before: &str, sign: &str, after: &'a str) -> Option<&'a str> {
    let rest = after.trim_start();
    let is_spaced = rest.len() < after.len();
    if lead.ends_with("${") {
        return after.strip_prefix(['-', '=']);
    }
    let is_something_else = match sign {
        "=" => after.starts_with('=') || is_spaced && !before.ends_with([' ', '\t']),
        // A sentence such as "wrong password: retrying".
        _ if is_spaced => {
            let follows_word = lead.trim_end().ends_with(char::is_alphabetic) && !lead.ends_with("echo ");
            follows_word
                && rest
                    .trim_start_matches(char::is_lowercase)
                    .chars()
                    .next()
                    .is_none_or(|c| " \"'.,".contains(c))
        }
        _ if before.ends_with(QUOTING) => false,
        // An address such as `auth:8080`, an image such as `shop/auth:latest`, or a mount.
        _ => lead.ends_with('/') || after.starts_with(|c: char| c.is_ascii_digit() || c == '/' || c == ':'),
    };
    (!is_something_else).then_some(rest)
}

struct Word<'a> {
    text: &'a str,
    /// The option or keyword that it may be.
    name: &'a str,
    /// The line from this word on.
    rest: &'a str,
}

/// A search among the words of one line.
struct Arguments<'a, 'b> {
    words: &'b [Word<'a>],
    kind: Kind,
    /// The last word in this command that gives later ones a meaning.
    subject: Subject,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    /// The words still have their quotes, and may be prose.
    Text,
    Command,
    Setting,
}

#[derive(Clone, Copy, PartialEq)]
enum Subject {
    None,
    RedisClient,
    Mysql,
    Mongo,
    RedisUser,
    SqlUser,
}

impl<'a, 'b> Arguments<'a, 'b> {
    fn new(words: &'b [Word<'a>], kind: Kind) -> Self {
        Arguments { words, kind, subject: Subject::None }
    }

    fn search(mut self, found: &mut Vec<&'a str>) {
        for (at, word) in self.words.iter().enumerate() {
            let name = word.name.to_ascii_lowercase();
            match self.inside(at).or_else(|| Some(self.words.get(at + self.distance(at, &name)?)?.rest)) {
                Some(rest) if rest.starts_with("--") => {}
                Some(rest) if self.kind != Kind::Text => found.push(rest),
                Some(rest) => _ = add_value(rest, true, found),
                None => {}
            }
            self.follow(word, &name);
        }
    }

    fn follow(&mut self, word: &Word<'_>, name: &str) {
        let program =
            word.text.rsplit("bin/").next().unwrap_or_default().trim_start_matches(['"', '\'', '(', '$']);
        self.subject = match name {
            _ if word.text.ends_with([';', '|', '&']) => Subject::None,
            _ if program.ends_with("-cli") => Subject::RedisClient,
            _ if self.subject != Subject::None && name != "setuser" && name != "identified" => self.subject,
            "user" | "--user" | "setuser" => Subject::RedisUser,
            "identified" => Subject::SqlUser,
            _ if program.starts_with("mysql") || program.starts_with("mariadb") => Subject::Mysql,
            _ if program.starts_with("mongo") => Subject::Mongo,
            _ => Subject::None,
        };
    }

    /// Whether the word that stands this far before another is one of these.
    fn follows(&self, at: usize, distance: usize, names: &[&str]) -> bool {
        let before =
            at.checked_sub(distance).map_or("", |before| self.words[before].name.trim_start_matches('-'));
        names.iter().any(|name| before.eq_ignore_ascii_case(name))
    }

    /// Returns the line from the password on, if that begins inside this word.
    fn inside(&self, at: usize) -> Option<&'a str> {
        let Word { text, rest, .. } = self.words[at];
        let bare = text.trim_start_matches(QUOTING);
        let is_login = bare.starts_with("--user=")
            || at > 0 && ["-u", "--user"].contains(&self.words[at - 1].name)
            || self.follows(at, 1, &["auth"]) && self.follows(at, 2, &["stats"]);
        let password = match self.subject {
            // A licence key of Memgraph has this prefix wherever it stands.
            _ if bare.starts_with("mglk-") => Some(bare),
            _ if is_login && bare.contains(':') => {
                // Neither a URL nor the numbers of a user and a group.
                let (user, password) = bare.split_once(':')?;
                let is_number = |text: &str| text.trim_matches(QUOTING).parse::<u32>().is_ok();
                let are_ids = is_number(user.trim_start_matches("--user=")) && is_number(password);
                (!password.starts_with("//") && !are_ids).then_some(password)
            }
            Subject::Mysql | Subject::Mongo => bare.strip_prefix("-p"),
            // The signs of the shell redirect to a path or a descriptor.
            Subject::RedisUser => {
                bare.strip_prefix(['>', '<', '#', '!']).filter(|it| !it.starts_with(['/', '&', '>', '<']))
            }
            _ => None,
        };
        password.filter(|it| !it.is_empty()).map(|it| &rest[offset_in(rest, it)..])
    }

    /// Returns how many words after this one the password stands, if this word announces one.
    fn distance(&self, at: usize, name: &str) -> Option<usize> {
        let word = &self.words[at];
        let next = self.words.get(at + 1)?.text;
        let left = self.words.len() - at - 1;
        let is_of_group = self.follows(at, 1, &["sentinel"]);
        let is_named = match name.trim_start_matches('-') {
            _ if next.len() == 2 && next.starts_with('-') => false,
            "auth-pass" if is_of_group && left > 1 => return Some(2),
            // The new name of a command is all that protects it.
            "rename-command" => return Some(2 + usize::from(is_of_group)),
            "auth" if self.follows(at, 2, &["hello"]) || word.name == "AUTH" && at == 0 && left == 2 => {
                return Some(2);
            }
            // Memgraph's query is `SET DATABASE SETTING 'enterprise.license' TO 'key'`.
            _ if self.follows(at, 1, &["setting"]) && next.eq_ignore_ascii_case("to") => {
                return is_secret_name(word.name).then_some(2);
            }
            "auth" if word.name == "AUTH" && self.follows(at, 1, &["send"]) => true,
            "a" => word.name == "-a" && self.subject == Subject::RedisClient,
            "p" => word.name == "-p" && self.subject == Subject::Mongo,
            "by" => self.subject == Subject::SqlUser,
            "bearer" => word.name == "Bearer",
            "basic" => at > 0 && self.words[at - 1].text.to_ascii_lowercase().ends_with("authorization:"),
            option if REDIS_PASSWORD_OPTIONS.contains(&option) => true,
            // Prose mentions passwords too, so a blank alone does not make the next word a value.
            _ => {
                let is_pair = at == 0 && left == 1 && word.name == word.text && !next.ends_with(',');
                let is_quoted = next.starts_with(['"', '\'']) && word.text.ends_with(word.name);
                let is_argument = self.kind == Kind::Setting && !name.ends_with("key") && !name.contains('_');
                (name.starts_with('-') || is_pair || is_quoted || is_argument) && is_secret_name(word.name)
            }
        };
        is_named.then_some(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_found_in_urls_assignments_commands_and_sql() {
        for text in [
            "postgres://app:s3@db-1:5432/app",
            "redis://:other@a,redis://:s3@b",
            "redis://s3@db",
            "DSN=app:s3@tcp(db-1:3306)/app",
            "user=app password=s3 dbname=app",
            "host=db password = 's3'",
            "[client]\npassword=s3",
            "jdbc:postgresql://db-1/app?user=a&password=s3&ssl=true",
            "Server=db;Uid=a;PWD=s3;Database=shop",
            r#"{"user":"a","password":"s3"}"#,
            r#"echo "{\"password\": \"s3\"}""#,
            "superuser:\n  password: s3\n",
            "requirepass : s3",
            "PGPASSWORD=s3 psql",
            "psql ${DB_PASSWORD:-s3}",
            "-Dstore.keyPassword=s3",
            "server --verbose --password s3",
            r#"["server", "--token", "s3"]"#,
            "port 1\nrequirepass s3",
            r"printf 'port 1\nrequirepass s3\n'",
            "config set masterauth s3",
            "sentinel auth-pass shop s3",
            "sentinel set shop auth-pass s3 quorum 2",
            "rename-command CONFIG s3",
            "user app on >s3 +@all",
            "redis-cli acl setuser app '>s3'",
            "AUTH s3",
            "hello 3 auth app s3",
            "redis-cli -h db -a s3 ping",
            "/usr/bin/mysql --user app -ps3",
            "mongosh -u app -p s3",
            "etcdctl --user root:s3 get a",
            "stats auth admin:s3",
            "Authorization: Bearer s3",
            "psql -c \"alter user a password 's3'\"",
            "CREATE USER app IDENTIFIED WITH caching_sha2_password BY 's3';",
            "SET DATABASE SETTING 'enterprise.license' TO 's3';",
            r#"echo "set database setting \"enterprise.license\" to \"s3\";" | mgconsole"#,
            "memgraph --license-key=s3",
        ] {
            assert!(places(text).contains(&"s3"), "{text}: {:?}", places(text));
        }
    }

    #[test]
    fn prose_references_and_addresses_hold_no_password() {
        for text in [
            "postgres://app@db-1:5432/app",
            "http://db-1:2379,http://a@db-2",
            "image: redis:7@sha256:0a",
            "10.0.0.1:6379@16379 myself",
            "upstream auth:8080",
            "user=postgres password=$PASSWORD",
            "PASSWORD= psql ${PASSWORD:?missing}",
            "connect(password=os.environ['PASSWORD'])",
            "password_encryption = scram-sha-256",
            "ALLOW_EMPTY_PASSWORD=yes PWD=/data TLS_KEY=/certs/db.key",
            "etcd --initial-cluster-token drill",
            "initdb --auth trust",
            "psql --no-password -c x && ls -a /data >/dev/null",
            "mysqld --initialize && mkdir -pv data",
            "docker run --user 1000:1000 shop",
            "echo \"wrong password: retrying\"",
            "printf \"Password: \"; echo \"done\"",
            "# requirepass protects the server",
            "the password comes from a file",
            "key = op['key']",
            "SET DATABASE SETTING 'organization.name' TO 'shop';",
        ] {
            assert_eq!(places(text), [""; 0], "{text}");
        }
    }

    #[test]
    fn a_password_with_blanks_or_separators_is_found_whole() {
        assert_eq!(places(r#"requirepass "a \" b""#), [r#"a \" b"#]);
        assert_eq!(places("the cluster uses mglk-GAAA+/x= now"), ["mglk-GAAA+/x="]);
        assert_eq!(places("password=a;b c"), ["a", "a;b"]);
        assert!(
            places("amqp://u:a@b@mq/shop").contains(&"a@b") && places("amqp://u:a/b@mq").contains(&"a/b")
        );
        assert_eq!(
            places_in_command(&["db", "--password", "a b", "APP_SECRET=c", "HOST=d"]),
            ["a b", "c", "c"]
        );
    }

    #[test]
    fn the_places_of_a_repetitive_line_are_no_longer_than_twice_the_line() {
        for piece in ["password=", "password=a;", "password='", "a://b:c@", "--password ", "pw: \\\"", "é:ü@"]
        {
            let line = piece.repeat(2_000);
            let length: usize = places(&line).iter().map(|place| place.len()).sum();
            assert!(length <= 2 * line.len(), "{piece}");
        }
    }
}
