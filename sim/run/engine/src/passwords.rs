//! Finds the passwords in the description of a system, also those that its templates take from settings.

use crate::scenario::{Loaded, Scenario, references};
use firedrill_files::secrets::fields::with_passwords as fields_with_passwords;
use firedrill_files::secrets::{MASK, is_secret_name, places};
use serde_json::{Map, Value};

/// A shorter text around the expression of a template, or a shorter number, is no password.
const LENGTH_MIN: usize = 4;

/// The keys whose texts are patterns or names, in which a word such as `password` is followed by no secret.
const PATTERNS: [&str; 4] = ["log", "matches", "events", "needs"];

/// Encloses the position of a setting in a template. No scenario may contain this character.
const MARK: char = '\u{1}';

/// The passwords of a scenario.
#[derive(Clone, Debug, Default)]
pub struct Passwords(pub firedrill_files::secrets::Passwords);

impl Passwords {
    /// Finds the passwords in the settings, variables, commands and files of a scenario's system, and in its faults.
    pub fn of(scenario: &Scenario) -> Passwords {
        let whole = scenario.to_value();
        let system = &whole["system"];
        let none = Map::new();
        let settings = system["programs"]["settings"].as_object().unwrap_or(&none);
        let mut search = PasswordSearch { settings, used: Vec::new(), found: Default::default() };
        search.find_in_value(system, Place::default());
        search.find_in_value(&whole["faults"], Place::default());
        scenario.system.public_names().iter().for_each(|name| search.found.keep_name(name));
        Passwords(search.found)
    }

    /// Returns whether no password was found.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the value of a setting or variable as a report may show it.
    pub fn shown(&self, name: &str, value: &str) -> String {
        // Settings such as `auth` and `keys` are often switches or counts.
        let is_count = value.len() < LENGTH_MIN && value.bytes().all(|byte| byte.is_ascii_digit());
        let is_plain = is_count && !name.to_lowercase().contains("pass")
            || ["true", "false", "yes", "no"].contains(&value);
        if !is_plain && (is_secret_name(name) || self.0.contains(value)) {
            MASK.to_owned()
        } else {
            self.hide(value)
        }
    }

    /// Returns a text without these passwords.
    pub fn hide(&self, text: &str) -> String {
        self.0.hide(text)
    }
}

/// Replaces the passwords in the JSON of a scenario with references to the user's files.
pub fn refer_to_passwords(scenario: &Scenario, json: &mut Value) {
    // The words that `new` writes in the place of passwords are no secrets.
    if !fields_with_passwords(json).is_empty() {
        references::insert(json, &Passwords::of(scenario).0);
    }
}

/// Returns the text of a scenario for results.
pub(crate) fn text_with_references(loaded: &Loaded) -> String {
    let Ok(original) = serde_json::from_str::<Value>(&loaded.text) else { return loaded.text.clone() };
    let mut json = original.clone();
    refer_to_passwords(&loaded.scenario, &mut json);
    if json == original { loaded.text.clone() } else { json.to_string() }
}

/// Where a value stands in a description.
#[derive(Clone, Copy, Default)]
struct Place {
    /// Whether it is below `settings` or `environment`, where the user chooses the names.
    has_user_names: bool,
    /// Whether its name, or that of a free value around it, says that it is a secret.
    is_secret: bool,
}

struct PasswordSearch<'a> {
    /// The variables of the templates.
    settings: &'a Map<String, Value>,
    /// The setting of each expression that was marked.
    used: Vec<&'a Value>,
    found: firedrill_files::secrets::Passwords,
}

impl PasswordSearch<'_> {
    /// Collects the passwords in a part of a scenario: the values below a name that means a secret, and those that a
    /// text or a list of words shows by its form.
    fn find_in_value(&mut self, value: &Value, place: Place) {
        match value {
            Value::Object(fields) => {
                for (name, inner) in fields
                    .iter()
                    .filter(|(name, _)| place.has_user_names || !PATTERNS.contains(&name.as_str()))
                {
                    let has_user_names = place.has_user_names || name == "settings" || name == "environment";
                    // Among the user's own names, even `key` is likely to mean a secret.
                    let is_named = is_secret_name(name) || place.has_user_names && name == "key";
                    let is_secret = place.is_secret || is_named && (has_user_names || inner.is_string());
                    self.find_in_value(inner, Place { has_user_names, is_secret });
                }
            }
            Value::Array(items) => {
                items.iter().for_each(|item| self.find_in_value(item, place));
                // In a list of words, a flag and its value are two items.
                let quoted =
                    |word: &str| if word.contains(' ') { format!("'{word}'") } else { word.to_owned() };
                let words: Vec<String> =
                    items.iter().filter_map(Value::as_str).map(|word| quoted(&self.marked(word))).collect();
                self.text(&words.join(" "));
            }
            Value::String(text) => {
                let text = self.marked(text);
                self.text(&text);
                if place.is_secret {
                    self.learn(&text);
                }
            }
            Value::Number(number) if place.is_secret => self.learn(&number.to_string()),
            _ => {}
        }
    }

    /// Replaces each expression of a template with the position in `used` of the setting that it begins with.
    fn marked(&mut self, template: &str) -> String {
        let mut marked = String::new();
        let mut rest = template;
        while let Some((before, (expression, after))) =
            rest.split_once("{{").and_then(|(before, rest)| Some((before, rest.split_once("}}")?)))
        {
            let mut names =
                expression.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
            let mut setting = names.next().and_then(|name| self.settings.get(name)).unwrap_or(&Value::Null);
            // If a step of the path is a variable, every value below it may be meant.
            while let Some(inner) = names.next().and_then(|name| {
                setting.get(name).or(name.parse().ok().and_then(|at: usize| setting.get(at)))
            }) {
                setting = inner;
            }
            marked += &format!("{before}{MARK}{}{MARK}", self.used.len());
            self.used.push(setting);
            rest = after;
        }
        marked + rest
    }

    fn text(&mut self, text: &str) {
        places(text).into_iter().for_each(|password| self.learn(password));
    }

    /// Remembers a password. A setting from which a template builds one is a password too.
    fn learn(&mut self, password: &str) {
        let is_built = password.contains(MARK);
        for (at, part) in password.split(MARK).enumerate() {
            // The marks enclose the numbers of settings, so the parts with odd indices are such numbers.
            if at % 2 == 1 {
                if let Ok(number) = part.parse::<usize>()
                    && let Some(setting) = self.used.get(number).copied()
                {
                    self.remember_all(setting);
                }
            } else if !is_built || part.len() >= LENGTH_MIN {
                self.found.learn(part);
            }
        }
    }

    fn remember_all(&mut self, setting: &Value) {
        match setting {
            Value::String(text) => self.found.learn(text),
            Value::Number(number) => self.found.learn(&number.to_string()),
            Value::Array(items) => items.iter().for_each(|item| self.remember_all(item)),
            Value::Object(fields) => fields.values().for_each(|field| self.remember_all(field)),
            Value::Null | Value::Bool(_) => {}
        }
    }
}
