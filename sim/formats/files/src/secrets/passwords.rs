//! Remembers secrets by their values, and masks them wherever they appear.

use crate::secrets::MASK;
use crate::secrets::escapes::Unescaped;
use crate::secrets::forms::{base64_forms, text_forms};
use crate::secrets::matcher::{Matcher, ORDINARY_MAX, Reach, State};
use crate::secrets::names::is_secret_name;
use crate::secrets::places::{offset_in, places, places_in_command};
use crate::secrets::private::{is_public, is_unmistakable, secrets_in};
use crate::secrets::values::{LENGTH_DISTINCT, LENGTH_MIN, is_distinctive, is_doubtful, is_password};
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::OnceLock;

/// Ends a text that was cut, perhaps in the middle of a password.
pub const CUT: char = '…';

/// Logs are cut without that sign, but not before this length.
const CUT_LENGTH_MIN: usize = 200;

/// A set of secrets.
#[derive(Clone, Default)]
pub struct Passwords {
    values: BTreeSet<String>,
    /// The long values of private sources. Those that `public` shows are no secrets.
    private: BTreeSet<String>,
    /// The names of the deployment's services and images, in small letters.
    names: BTreeSet<String>,
    /// All names, images and paths of the deployment, in small letters.
    public: BTreeSet<String>,
    matchers: Matchers,
}

/// Each is built when it first masks a text.
#[derive(Clone, Default)]
struct Matchers {
    all: OnceLock<Box<Matcher>>,
    long: OnceLock<Box<Matcher>>,
    not_public: OnceLock<Box<Matcher>>,
    unmistakable: OnceLock<Box<Matcher>>,
}

impl std::fmt::Debug for Passwords {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(MASK)
    }
}

impl Passwords {
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        let private = self.private.difference(&self.values).filter(|it| !is_public(it, &self.public));
        self.values.iter().chain(private).map(String::as_str)
    }

    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    pub fn contains(&self, value: &str) -> bool {
        self.values.contains(value) || self.private.contains(value) && !is_public(value, &self.public)
    }

    /// Adds a value as it is.
    pub fn insert(&mut self, password: &str) {
        if !password.is_empty() && self.values.insert(password.to_owned()) {
            self.matchers = Matchers::default();
        }
    }

    /// Adds the secrets and the names of another set.
    pub fn add_all(&mut self, other: &Passwords) {
        for (own, more) in [
            (&mut self.values, &other.values),
            (&mut self.private, &other.private),
            (&mut self.names, &other.names),
            (&mut self.public, &other.public),
        ] {
            if !more.is_subset(own) {
                own.extend(more.iter().cloned());
                self.matchers = Matchers::default();
            }
        }
    }

    /// Returns the set without the values that only their source has made secrets.
    pub fn without_private(&self) -> Passwords {
        Passwords { values: self.values.clone(), names: self.names.clone(), ..Passwords::default() }
    }

    /// Learns a value of a private source, such as `.env`, whatever its name. Only long values and their long parts count.
    pub fn learn_private(&mut self, value: &str) {
        self.learn_text(value);
        for secret in secrets_in(value) {
            if self.private.insert(secret.to_owned()) {
                self.matchers = Matchers::default();
            }
        }
    }

    /// Notes a name, an image or a path of the deployment. A private value that it shows is no secret.
    pub fn keep_public(&mut self, text: &str) {
        if !text.is_empty() && self.public.insert(text.to_ascii_lowercase()) {
            self.matchers = Matchers::default();
        }
    }

    /// Keeps the name of a service or an image readable. A password that occurs in it is then masked only in the position
    /// of a password, because a masked name would garble the text and show what the password is.
    pub fn keep_name(&mut self, name: &str) {
        self.keep_public(name);
        if self.names.insert(name.to_ascii_lowercase()) {
            self.matchers = Matchers::default();
        }
    }

    fn reach_of(&self, password: &str) -> Reach {
        let lower = password.to_ascii_lowercase();
        let is_in_name =
            password.len() <= ORDINARY_MAX && self.names.iter().any(|name| name.contains(&lower));
        match password.len() {
            _ if !is_distinctive(password) || is_in_name => Reach::Position,
            ..LENGTH_DISTINCT => Reach::Word,
            _ => Reach::Anywhere,
        }
    }

    /// Learns each line of a secret, because output is quoted line by line.
    pub fn learn(&mut self, secret: &str) {
        secret
            .lines()
            .map(str::trim)
            .filter(|line| is_password(line) || is_doubtful(line))
            .for_each(|line| self.insert(line));
    }

    /// Learns the passwords in a script, a configuration file or a connection string.
    pub fn learn_text(&mut self, text: &str) {
        places(text).into_iter().for_each(|password| self.learn(password));
    }

    /// Learns the passwords among the words of a command.
    pub fn learn_command(&mut self, words: &[&str]) {
        places_in_command(words).into_iter().for_each(|password| self.learn(password));
    }

    /// Learns the passwords in a variable, and its whole value if its name is that of a secret.
    pub fn learn_pair(&mut self, name: &str, value: &str) {
        if is_secret_name(name) {
            self.learn(value);
        }
        self.learn_text(value);
    }

    /// Learns the passwords in a file. A private key is a secret as a whole, and so is a single line under the name of one.
    pub fn learn_file(&mut self, path: &str, text: &str) {
        let name = path.rsplit('/').next().unwrap_or_default();
        let is_private_key = text.starts_with("-----BEGIN") && text.contains("PRIVATE KEY-----");
        if is_private_key || is_secret_name(name) && text.trim().lines().count() == 1 {
            self.learn(text);
        }
        // PostgreSQL and PgBouncer keep passwords in a column.
        for line in text.lines() {
            match name {
                _ if name.contains("pgpass") => self.learn(line.splitn(5, ':').nth(4).unwrap_or_default()),
                _ if name.contains("userlist") => self.learn(line.split('"').nth(3).unwrap_or_default()),
                _ => break,
            }
        }
        self.learn_text(text);
    }

    /// Returns a text without these secrets.
    pub fn hide(&self, text: &str) -> String {
        masked(text, &self.ranges_in(text))
    }

    /// Returns the parts of a text that [`hide`](Self::hide) masks, in their order.
    pub fn ranges_in(&self, text: &str) -> Vec<Range<usize>> {
        let matcher = self.matchers.all.get_or_init(|| self.matcher(self.iter(), |_| true));
        in_any_spelling(matcher, text, &|text| {
            let positions = LazyCell::new(|| {
                let mut is_start = vec![false; text.len()];
                places(text).into_iter().for_each(|place| is_start[offset_in(text, place)] = true);
                is_start
            });
            found(matcher, text, &|end, state| {
                let is_masked =
                    |length: &usize| match (state.words >> length & 1, state.ordinary >> length & 1) {
                        (0, 0) => false,
                        (1, _) if is_word(text, end - length..end) => true,
                        _ => positions[end - length] && !text[end..].starts_with(char::is_alphanumeric),
                    };
                let longest = (u32::BITS - (state.words | state.ordinary).leading_zeros()) as usize;
                let cut = if state.begun >= LENGTH_MIN && is_cut(text, end) { state.begun } else { 0 };
                (1..longest).rev().find(is_masked).unwrap_or(0).max(state.long).max(cut)
            })
        })
    }

    /// Masks only the secrets that no name or keyword is likely to equal. This suits a file that a program must still read.
    pub fn hide_long(&self, text: &str) -> String {
        // A private value with spaces may be a setting that the program needs.
        let is_wanted = |it: &&str| self.values.contains(*it) || is_unmistakable(it) && !it.contains(' ');
        let matcher =
            self.matchers.long.get_or_init(|| self.matcher(self.iter().filter(is_wanted), |_| true));
        masked(text, &in_any_spelling(matcher, text, &|text| found(matcher, text, &|_, state| state.long)))
    }

    /// Returns the parts of a value that are long secrets, even if these are plain words or have spaces.
    pub fn long_ranges_in(&self, value: &str) -> Vec<Range<usize>> {
        let matcher = self
            .matchers
            .not_public
            .get_or_init(|| self.matcher(self.iter().filter(|it| !is_public(it, &self.public)), |_| true));
        in_any_spelling(matcher, value, &|text| found(matcher, text, &|_, state| state.long))
    }

    /// Masks only the secrets that cannot be a part of a file's format, such as a key or a number in JSON.
    pub(crate) fn hide_in_document(&self, text: &str) -> String {
        let matcher = self.matchers.unmistakable.get_or_init(|| {
            self.matcher(self.iter().filter(|it| !is_public(it, &self.public)), is_unmistakable)
        });
        let ranges = in_any_spelling(matcher, text, &|text| {
            found(matcher, text, &|end, state| {
                let is_cut = state.begun >= LENGTH_DISTINCT && text[end..].starts_with(CUT);
                if is_cut { state.begun } else { state.long }
            })
        });
        masked(text, &ranges)
    }

    /// The Base64 forms of a secret count even if it is not `is_wanted` as text.
    fn matcher<'a>(
        &self,
        secrets: impl Iterator<Item = &'a str>,
        is_wanted: fn(&str) -> bool,
    ) -> Box<Matcher> {
        let mut patterns = BTreeSet::new();
        for secret in secrets {
            if is_wanted(secret) {
                patterns.extend(text_forms(secret).map(|form| {
                    let reach = self.reach_of(&form);
                    (form, reach)
                }));
            }
            patterns.extend(base64_forms(secret).into_iter().map(|form| (form, Reach::Anywhere)));
        }
        Box::new(Matcher::new(&patterns))
    }
}

/// Searches a text as it is, and again with its escapes resolved. The returned ranges are in order, and do not overlap.
fn in_any_spelling(
    matcher: &Matcher,
    text: &str,
    search: &dyn Fn(&str) -> Vec<Range<usize>>,
) -> Vec<Range<usize>> {
    if matcher.is_empty() {
        return Vec::new();
    }
    let mut ranges = search(text);
    if let Some(unescaped) = Unescaped::of(text) {
        ranges.extend(search(&unescaped.text).into_iter().map(|range| unescaped.original(range)));
    }
    ranges.sort_by_key(|range| range.end);
    let mut joined = Vec::new();
    ranges.into_iter().for_each(|range| join(&mut joined, range));
    joined
}

/// `length_before` says how many bytes must be masked before a position.
fn found(matcher: &Matcher, text: &str, length_before: &dyn Fn(usize, &State) -> usize) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    for (end, state) in matcher.states(text) {
        join(&mut ranges, end - length_before(end, state)..end);
    }
    ranges
}

/// Appends a range that ends no earlier than the others, and joins it with those that it overlaps.
fn join(ranges: &mut Vec<Range<usize>>, mut range: Range<usize>) {
    while let Some(overlapped) = ranges.pop_if(|last| last.end > range.start) {
        range.start = range.start.min(overlapped.start);
    }
    ranges.extend((!range.is_empty()).then_some(range));
}

fn masked(text: &str, ranges: &[Range<usize>]) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut end = 0;
    for range in ranges {
        shown.extend([&text[end..range.start], MASK]);
        end = range.end;
    }
    shown + &text[end..]
}

/// Whether a short password stands alone, and is no part of a name such as `cache-1`.
fn is_word(text: &str, place: Range<usize>) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
    let begins_word = match &text.as_bytes()[..place.start] {
        [.., b'\\', b'n' | b'r' | b't'] | [.., b'\\', b'x', _, _] => true,
        _ => !text[..place.start].ends_with(is_part),
    };
    begins_word && !text[place.end..].starts_with(is_part)
}

/// Whether a line may have been cut here. A message can quote that line between backticks.
fn is_cut(text: &str, end: usize) -> bool {
    let (before, after) = text.split_at(end);
    let is_long = || end >= CUT_LENGTH_MIN && !before.as_bytes()[end - CUT_LENGTH_MIN..].contains(&b'\n');
    after.starts_with(CUT) || (after.is_empty() || after.starts_with(['\n', '`'])) && is_long()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_that_begins_with_a_dollar_sign_is_masked_unless_it_is_plainly_a_variable() {
        let mut passwords = Passwords::default();
        for value in ["$uperman", "$$money99", "$FROM_SHELL", "${from_shell}"] {
            passwords.learn_pair("DB_PASSWORD", value);
        }
        assert_eq!(
            passwords.hide("$uperman $$money99 $FROM_SHELL ${from_shell}"),
            "*** *** $FROM_SHELL ${from_shell}"
        );
    }

    fn known(values: &[&str]) -> Passwords {
        let mut passwords = Passwords::default();
        values.iter().for_each(|value| passwords.learn(value));
        passwords
    }

    #[test]
    fn a_long_password_is_masked_anywhere_and_a_short_one_as_a_word() {
        let passwords = known(&["Tulip-4711", "cache", "größe"]);
        assert_eq!(
            passwords.hide(r"xTULIP-4711x cache, cache-1 caches \r\ncache\r\n mysql -pcache größe"),
            r"x***x ***, cache-1 caches \r\n***\r\n mysql -p*** ***"
        );
        assert_eq!(passwords.hide_long("cache Tulip-4711"), "cache ***");
    }

    #[test]
    fn an_ordinary_word_is_masked_only_in_the_position_of_a_password() {
        assert_eq!(
            known(&["postgres", "a"])
                .hide("postgres://postgres:postgres@db is a server, password=a password=ab"),
            "postgres://postgres:***@db is a server, password=*** password=ab"
        );
        assert!(
            crate::secrets::values::ORDINARY.split_whitespace().all(|word| word.len() < u32::BITS as usize)
        );
    }

    #[test]
    fn a_password_that_occurs_in_a_name_is_masked_only_in_the_position_of_a_password() {
        let mut passwords = known(&["directus", "shop", "Tulip-4711"]);
        assert_eq!(passwords.hide("application: directus"), "application: ***");
        ["Directus-db", "shop"].into_iter().for_each(|name| passwords.keep_name(name));
        assert_eq!(
            passwords
                .hide("directus-db and shop: postgres://directus:directus@db DB_PASSWORD=shop Tulip-4711"),
            "directus-db and shop: postgres://directus:***@db DB_PASSWORD=*** ***"
        );
    }

    #[test]
    fn passwords_that_overlap_leave_no_part() {
        let passwords = known(&["abcdefgh", "efghijkl", "bcde", "xabcdefghijklmx"]);
        assert_eq!(passwords.hide("abcdefghijkl xabcdefghijklmx xabcdefghy"), "*** *** x***y");
        assert_eq!(known(&["aaaaaaaaab"]).hide(&("a".repeat(50) + "b")), "a".repeat(41) + "***");
    }

    #[test]
    fn a_password_is_masked_when_it_is_encoded_escaped_or_cut() {
        let passwords = known(&["p%40ss-w0rd", "say \"hello\"", "first line\nsecond line"]);
        assert_eq!(
            passwords.hide(r#"p@ss-w0rd say%20%22hello%22 say \"hello\" second line"#),
            "*** *** *** ***"
        );
        let long = "x ".repeat(100);
        assert_eq!(
            passwords.hide(&format!("{long}p@ss-w\np@ss-w\np@ss…")),
            format!("{long}***\np@ss-w\n***…")
        );
    }

    #[test]
    fn files_give_their_passwords_but_not_their_other_lines() {
        let mut passwords = Passwords::default();
        passwords.learn_file("/etc/db_password.txt", "One-1\n");
        passwords.learn_file("/root/.pgpass", "db:5432:*:app:Two:2\n*:*:*:b:Three-3\n");
        passwords.learn_file("userlist.txt", "\"app\" \"Four-4\"\n");
        passwords.learn_file("set-password.sh", "set -eu\nDB_PW=Five-5\n");
        assert_eq!(Vec::from_iter(passwords.iter()), ["Five-5", "Four-4", "One-1", "Three-3", "Two:2"]);
    }

    #[test]
    fn a_password_that_is_learnt_after_a_text_was_masked_counts_too() {
        let mut passwords = known(&["Tulip-4711"]);
        assert_eq!(passwords.hide("Aster-0815"), "Aster-0815");
        passwords.learn_pair("JWT_SECRET", "Aster-0815");
        assert_eq!(passwords.hide("Aster-0815"), "***");
    }

    #[test]
    fn a_secret_is_masked_in_every_escaped_spelling() {
        let passwords = known(&["a/b <c>&'d' ü\"😀_\\e"]);
        for spelling in [
            r#"a\/b \u003cc\u003e\u0026'd' \u00fc\"\ud83d\ude00_\\e"#,
            r"a/b+%3Cc%3E%26'd'+%c3%bc%22%F0%9F%98%80_%5Ce",
            r"a&#x2F;b &lt;c&gt;&amp;&#39;d&#x27; &#252;&quot;😀_\e",
            r#"a/b \<c\>&'d' ü"😀\_\\e"#,
            r#"a/b <c>&'d' ü\\\"😀_\\\\e"#,
        ] {
            assert_eq!(passwords.hide(&format!("100% \\ {spelling}&x")), "100% \\ ***&x", "{spelling}");
        }
    }

    #[test]
    fn a_secret_is_masked_between_apostrophes() {
        let mut passwords = Passwords::default();
        passwords.insert("k9'made-up");
        for quoted in ["'k9''made-up'", r"'k9'\''made-up'", r#"'k9'"'"'made-up'"#] {
            assert_eq!(passwords.hide(quoted), "'***'");
        }
    }

    #[test]
    fn a_secret_is_masked_in_base64_at_every_alignment() {
        use base64::Engine;
        use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
        let secret = "made-up>>>???~~~password";
        let passwords = known(&[secret]);
        for user in ["", "a:", "ab:", "abc:"] {
            for engine in [STANDARD, URL_SAFE_NO_PAD] {
                let shown = passwords.hide(&engine.encode(format!("{user}{secret}\n")));
                assert!(shown.contains(MASK) && shown.len() <= 14, "{shown}");
            }
        }
    }

    #[test]
    fn a_long_private_value_is_a_secret_unless_the_deployment_shows_it() {
        let mut passwords = Passwords::default();
        let public = [
            "registry.example/shop:1.2",
            "http://web:8000/health",
            "/var/lib/postgresql/data/pgdata",
            "--min-replicas-to-write 1 --appendonly yes",
            "172.28.100.0/24",
            "production",
        ];
        let secret = ["https://chat.example/hooks/madeuptoken99", "made up words 42", "x7Kq92mZ"];
        public.iter().chain(&secret).for_each(|value| passwords.learn_private(value));
        passwords.learn_private("{\n  \"type\": \"account\",\n  \"id\": \"made-up-identity\"\n}");
        ["registry.example/shop:1.2", "web", "/var/lib/postgresql/data"]
            .into_iter()
            .for_each(|name| passwords.keep_public(name));
        for value in public {
            assert_eq!(passwords.hide(value), value);
        }
        for value in secret.into_iter().chain(["madeuptoken99", "made-up-identity"]) {
            assert_eq!(passwords.hide(value), MASK);
        }
    }

    #[test]
    fn a_document_keeps_its_keys_words_and_numbers() {
        let mut passwords = known(&["failover", "client-1", "123456789012", "made-up-password"]);
        passwords.learn_private("serializable");
        passwords.learn_private("{\n  \"version\": 100,\n}");
        let document =
            r#"{"failover": 123456789012, "version": 100, "client-1": "serializable", "log": "SECRET"}"#;
        assert_eq!(
            passwords.hide_in_document(&document.replace("SECRET", "made-up-password")),
            document.replace("SECRET", MASK)
        );
    }
}
