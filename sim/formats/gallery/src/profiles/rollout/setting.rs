//! Finds the options to which a change gives new values in one container, and compares values in their different spellings.

use crate::profiles::Syntax;
use crate::profiles::edit::Edit;
use regex_lite::Regex;

/// An option with its new value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    pub option: String,
    pub value: String,
}

/// Splits a configuration into names and values, whether it is a command line, a variable, YAML or a server's own format.
fn words_of(text: &str) -> Vec<&str> {
    let words = text.split(|c: char| c.is_whitespace() || "=:,;\"'{}[]\\".contains(c));
    words.filter(|word| !word.is_empty()).collect()
}

fn normal(name: &str) -> String {
    name.trim_start_matches('-').to_lowercase().replace('_', "-")
}

/// Whether a word is the name of an option, or a variable such as `ETCD_ELECTION_TIMEOUT` for it.
fn is_name(word: &str, option: &str) -> bool {
    let is_variable = !word.contains(char::is_lowercase);
    normal(word) == normal(option) || is_variable && normal(word).ends_with(&format!("-{}", normal(option)))
}

/// Returns the numbers that a value may stand for, in milliseconds or bytes. Servers differ in whether `k` is 1000 or
/// 1024, and in the unit of a bare number.
fn amounts(value: &str) -> Vec<f64> {
    let (number, unit) = value.split_at(value.find(char::is_alphabetic).unwrap_or(value.len()));
    let factors: &[f64] = match unit {
        "" => &[1.0, 1e3, 1024.0, 8192.0, 1_048_576.0],
        "ms" | "b" => &[1.0],
        "s" => &[1e3],
        "min" => &[6e4],
        "h" => &[3.6e6],
        "k" | "kb" => &[1e3, 1024.0],
        "m" | "mb" => &[1e6, 1_048_576.0],
        "g" | "gb" => &[1e9, 1_073_741_824.0],
        _ => &[],
    };
    let number = number.trim().parse::<f64>();
    number.into_iter().flat_map(|number| factors.iter().map(move |factor| number * factor)).collect()
}

impl Setting {
    /// Returns the settings that an edit has made in a container with these texts. It returns `None` if the edit has not
    /// changed them, and an empty list if it has removed something or has no plain option.
    pub fn made_by(edit: &Edit, syntax: Option<&Syntax>, old: &str, new: &str) -> Option<Vec<Setting>> {
        let Some(find) = &edit.find else {
            let option = edit.option.trim_end_matches(" *").to_owned();
            let distance = if option == edit.option { 1 } else { 2 };
            let alias = syntax.and_then(|syntax| syntax.alias_of(&option)).map(str::to_owned);
            let value = edit.to.trim_matches(['"', '\'']);
            let names = [option].into_iter().chain(alias).filter(|name| !name.is_empty());
            let mut settings = names.map(|option| Setting { option, value: value.to_owned() });
            return settings
                .find(|it| it.count_in(new, distance) > it.count_in(old, distance))
                .map(|it| vec![it]);
        };
        let find = Regex::new(find).ok()?;
        let line = old.lines().find(|line| find.is_match(line) && !new.lines().any(|it| it == *line))?;
        let mut replaced = String::new();
        find.captures(line)?.expand(&edit.to, &mut replaced);
        let words = words_of(&replaced);
        let parts = words.split_last().filter(|(_, names)| !names.is_empty());
        Some(Vec::from_iter(parts.map(|(value, names)| Setting {
            option: names.join(" ").trim_start_matches('-').to_owned(),
            value: (*value).to_owned(),
        })))
    }

    /// Counts the lines in which the value begins `distance` words after the option.
    fn count_in(&self, text: &str, distance: usize) -> usize {
        let value = words_of(&self.value);
        let sets = |line: &&str| {
            let words = words_of(line);
            let mut names = (0..words.len()).filter(|at| is_name(words[*at], &self.option));
            names.any(|at| {
                let rest = words.get(at + distance..).unwrap_or_default();
                let is_empty = rest.first().is_none_or(|next| next.starts_with("--"));
                if value.is_empty() { is_empty } else { rest.starts_with(&value) }
            })
        };
        text.lines().filter(|line| !line.trim_start().starts_with('#')).filter(sets).count()
    }

    /// Whether the setting can stand in a command without changing its meaning, with or without quotes.
    pub fn is_plain(&self) -> bool {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || " _-.,:/=+%@".contains(letter);
        self.option.chars().chain(self.value.chars()).all(is_plain)
    }

    /// Whether a server that reports this value has the setting.
    pub fn has_value(&self, reported: &str) -> bool {
        let [own, other] =
            [self.value.as_str(), reported].map(|it| it.trim().trim_matches(['"', '\'']).to_lowercase());
        let are_both = |words: [&str; 4]| words.contains(&own.as_str()) && words.contains(&other.as_str());
        let has_unit = own.contains(char::is_alphabetic) || other.contains(char::is_alphabetic);
        own == other
            || are_both(["on", "true", "yes", "1"])
            || are_both(["off", "false", "no", "0"])
            || has_unit && amounts(&own).iter().any(|amount| amounts(&other).contains(amount))
    }
}
