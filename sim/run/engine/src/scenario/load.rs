//! Loads scenario files. Every error says what is wrong, where it is, and how to fix it.

use super::Scenario;
use super::check::{self, Invalid};
use super::deployment::inserted;
use super::locate::{self, line_and_column};
use super::plain::{around, plain};
use super::references;
use super::refine::refine;
use super::reword::reworded;
use firedrill_files::input::nearest::nearest;
use firedrill_files::secrets::{excerpt_of, message_without_passwords};
use firedrill_gallery as gallery;
use serde::de::DeserializeOwned;
use std::fmt;
use std::io::Read;
use std::path::Path;

/// A scenario and where it came from.
#[derive(Clone, Debug)]
pub struct Loaded {
    pub scenario: Scenario,
    /// Its file, as it was named.
    pub path: String,
    /// Its text, for reports and capsules.
    pub text: String,
}

/// Why a scenario cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file cannot be read.
    #[error("cannot read {path}: {source}\n  help: `firedrill list --plain` lists the available scenarios")]
    Missing { path: String, source: std::io::Error },
    /// The file is not a valid scenario.
    #[error("{0}")]
    Bad(Box<Diagnosis>),
}

/// What is wrong, where, and how to mend it.
#[derive(Debug)]
pub struct Diagnosis {
    pub path: String,
    /// Line, from 1.
    pub line: usize,
    /// Column, from 1.
    pub column: usize,
    /// The place inside the document, as `faults[1].crash.at`.
    pub place: String,
    pub what: String,
    /// How to mend it.
    pub help: Option<String>,
    /// The text of the line, without passwords.
    pub excerpt: String,
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (excerpt, column) = around(&self.excerpt, self.column);
        writeln!(f, "{}:{}:{}: {}", plain(&self.path), self.line, self.column, plain(&self.what))?;
        let number = self.line.to_string();
        let margin = " ".repeat(number.len());
        writeln!(f, "  {margin} |")?;
        writeln!(f, "  {number} | {excerpt}")?;
        writeln!(f, "  {margin} | {}^", " ".repeat(column.saturating_sub(1)))?;
        let place = if self.place.is_empty() { "the top" } else { &self.place };
        write!(f, "  {margin} = at {}", plain(place))?;
        match &self.help {
            Some(help) => write!(f, "\n  {margin} = help: {}", plain(help)),
            None => Ok(()),
        }
    }
}

/// Read and check a scenario file; `-` is the standard input.
///
/// # Errors
/// The file cannot be read, is not JSON, does not have the form, or makes no sense.
pub fn load(path: &Path) -> Result<Loaded, LoadError> {
    let shown = path.display().to_string();
    let read = match shown.as_str() {
        "-" => {
            let mut bytes = Vec::new();
            std::io::stdin().lock().read_to_end(&mut bytes).map(|_| bytes)
        }
        _ => gallery::read(path),
    };
    let bytes = read.map_err(|source| LoadError::Missing { path: shown.clone(), source })?;
    load_at(&decode(&bytes, &shown)?, path)
}

/// Reads a scenario's text as if it were the file at this path, beside which its deployment lies.
///
/// # Errors
/// The text is not JSON, does not have the form, or makes no sense.
pub fn load_at(written: &str, path: &Path) -> Result<Loaded, LoadError> {
    let shown = path.display().to_string();
    let unreadable = |why| LoadError::Missing { path: shown.clone(), source: std::io::Error::other(why) };
    let text = inserted(references::resolved(written.to_owned(), path).map_err(unreadable)?, path)?;
    // A file that refers to its passwords cannot provide them.
    if !references::are_in(written) {
        references::add_source(path, &text);
    }
    checked(&text, &shown).map_err(|(error, line)| match error {
        LoadError::Bad(diagnosis) if text != written => {
            LoadError::Bad(Box::new(locate::traced(*diagnosis, line, written, path)))
        }
        other => other,
    })
}

/// The text of a file as editors save it: UTF-8 with or without a byte-order mark, or UTF-16 with one.
///
/// # Errors
/// The bytes do not show the encoding.
pub fn decode(bytes: &[u8], path: &str) -> Result<String, LoadError> {
    firedrill_files::input::encoding::decode(bytes).map_err(|error| {
        bad(
            path,
            &error.text,
            error.line,
            error.column,
            String::new(),
            Some(error.help.to_owned()),
            error.what,
        )
    })
}

/// Check the text of a scenario.
///
/// # Errors
/// As [`load`], but for reading.
pub fn load_text(text: &str, path: &str) -> Result<Loaded, LoadError> {
    checked(text, path).map_err(|(error, _)| error)
}

/// An error in a template comes with its line in that template.
fn checked(text: &str, path: &str) -> Result<Loaded, (LoadError, Option<usize>)> {
    let scenario = parse_scenario(text, path).map_err(|error| (error, None))?;
    check::check(&scenario, text).map_err(|Invalid { place, what, help, line: in_template }| {
        let what = message_without_passwords(&what, text);
        let (line, column) =
            line_and_column(text, locate::place(text, &place).map_or(0, |place| place.value));
        (bad(path, text, line, column, place, help, what), in_template)
    })?;
    Ok(Loaded { scenario, path: path.to_owned(), text: text.to_owned() })
}

/// The scenario of a run that was made before. Rules that came since do not hide it, and neither does a password
/// whose file is missing.
///
/// # Errors
/// It does not have the form of a scenario.
pub fn load_recorded(text: &str, path: &str) -> Result<Loaded, LoadError> {
    let (scenario, text) = match references::resolved(text.to_owned(), Path::new(path)) {
        Ok(text) => (parse_scenario(&text, path)?, text),
        Err(_) => (parse_scenario(&references::unresolved(text), path)?, text.to_owned()),
    };
    Ok(Loaded { scenario, path: path.to_owned(), text })
}

/// A scenario that the program itself wrote or changed. Everything reads scenarios through one parser: with each other one,
/// the code that serde makes for all their types would be compiled once more.
pub fn reread(text: &str) -> Option<Scenario> {
    parse(text, "").ok()
}

fn parse_scenario(text: &str, path: &str) -> Result<Scenario, LoadError> {
    let text = &*super::deployment::without_reservations(text);
    let refined = |diagnosis| {
        let refined = refine(diagnosis, text);
        Diagnosis { what: message_without_passwords(&refined.what, text), ..refined }
    };
    deserialize(text, path).map_err(|error| in_plain_words(error, refined))
}

/// `refine` gets the diagnosis in the parser's words.
fn in_plain_words(error: LoadError, refine: impl Fn(Diagnosis) -> Diagnosis) -> LoadError {
    let LoadError::Bad(diagnosis) = error else { return error };
    let refined = refine(*diagnosis);
    LoadError::Bad(Box::new(Diagnosis { what: reworded(&refined.what), ..refined }))
}

/// Parse JSON into a type, with the place of an error.
///
/// # Errors
/// The text is not JSON or does not have the type's form.
pub fn parse<T: DeserializeOwned>(text: &str, path: &str) -> Result<T, LoadError> {
    deserialize(text, path).map_err(|error| in_plain_words(error, |diagnosis| diagnosis))
}

/// An error of syntax comes first. Inside a system, whose type is erased, it would look like a wrong value.
fn deserialize<T: DeserializeOwned>(text: &str, path: &str) -> Result<T, LoadError> {
    deserialize_once(text, path)
        .map_err(|error| deserialize_once::<serde_json::Value>(text, path).err().unwrap_or(error))
}

fn deserialize_once<T: DeserializeOwned>(text: &str, path: &str) -> Result<T, LoadError> {
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let parsed = serde_path_to_error::deserialize(&mut deserializer).map_err(|error| {
        let place = error.path().to_string();
        let inner = error.into_inner();
        let noticed = columns_as_characters(text, inner.line().max(1), inner.column().max(1));
        let message = inner.to_string();
        let what = message.rsplit_once(" at line ").map_or(&*message, |(what, _)| what).to_owned();
        if !inner.is_data() {
            let help = help_for_other_formats(text, noticed);
            return bad(path, text, noticed.0, noticed.1, place, help, what);
        }
        // The parser may notice a wrong value only at what follows it.
        let found = locate::place(text, &place);
        let at = found.map(|place| if what.starts_with("unknown field") { place.key } else { place.value });
        let (line, column) = at.map_or(noticed, |at| line_and_column(text, at));
        let is_expectation = place.starts_with("expect[") || place.starts_with("caught_by[");
        let help =
            is_expectation.then(|| "`firedrill list --metrics` explains what can be expected".to_owned());
        bad(path, text, line, column, place, help.or_else(|| help_for(&what)), what)
    })?;
    deserializer.end().map_err(|error| {
        let what = "there is text after the end of the scenario".to_owned();
        let noticed = columns_as_characters(text, error.line(), error.column());
        let help = help_for_other_formats(text, noticed);
        bad(path, text, noticed.0, noticed.1, String::new(), help, what)
    })?;
    Ok(parsed)
}

/// The parser counts the bytes of a line; people and carets count characters.
fn columns_as_characters(text: &str, line: usize, column: usize) -> (usize, usize) {
    let bytes = text.lines().nth(line.saturating_sub(1)).unwrap_or("").as_bytes();
    let before = bytes.get(..column.saturating_sub(1)).unwrap_or(bytes);
    (line, String::from_utf8_lossy(before).chars().count() + 1)
}

/// What looks like JSON to its author, and is not.
fn help_for_other_formats(text: &str, (line, column): (usize, usize)) -> Option<String> {
    let line = text.lines().nth(line.saturating_sub(1)).unwrap_or("");
    let here: String = line.chars().skip(column.saturating_sub(1)).take(80).collect();
    let here = here.trim_start();
    let first = text.lines().map(str::trim).find(|line| !line.is_empty()).unwrap_or("");
    let help = if first.is_empty() {
        "the file is empty; `firedrill list --plain` names scenarios to begin with"
    } else if first.starts_with("```") || here.starts_with("```") {
        "this is a block of a Markdown page: leave out the lines with ```"
    } else if here.starts_with("//") || here.starts_with("/*") || here.starts_with('#') {
        "JSON has no comments: say it in `story` or `note`, or leave it out"
    } else if here.starts_with('\'') {
        "strings need double quotes"
    } else if first.starts_with("---") || (!first.starts_with(['{', '[', '"']) && first.contains(':')) {
        "this looks like YAML, and scenarios are JSON: convert it, with `yq -o json` for example"
    } else if !first.starts_with('{') {
        "a scenario is a JSON object, `{ \"version\": 1, ... }`"
    } else {
        return None;
    };
    Some(help.to_owned())
}

fn bad(
    path: &str,
    text: &str,
    line: usize,
    column: usize,
    place: String,
    help: Option<String>,
    what: String,
) -> LoadError {
    let excerpt = excerpt_of(text.lines().nth(line.saturating_sub(1)).unwrap_or(""));
    // A question mark stands for what was not read to its end.
    let place = place.trim_end_matches(['.', '?']).to_owned();
    LoadError::Bad(Box::new(Diagnosis { path: path.to_owned(), line, column, place, what, help, excerpt }))
}

/// From "unknown field `x`, expected one of `a`, `b`": the nearest right name.
fn help_for(what: &str) -> Option<String> {
    if what.contains("unit variant, expected") {
        return Some(
            "write an object with its settings; an empty one takes the defaults: `{\"sentinel\": {}}`"
                .to_owned(),
        );
    }
    if !what.starts_with("unknown") {
        return None;
    }
    let mut names = what.split('`').skip(1).step_by(2);
    let wrong = names.next()?;
    let allowed: Vec<&str> = names.collect();
    if allowed.contains(&"lettuce") && !allowed.iter().any(|name| wrong.starts_with(name)) {
        let own = "`closes_on_timeout`, `resends`, `connect_timeout` and others say how it behaves";
        return Some(format!("these libraries are known. For another one, leave `library` out; {own}"));
    }
    let release =
        (crate::system::registry().release_meant)(wrong).filter(|name| allowed.contains(&name.as_str()));
    let name = release.or_else(|| nearest(wrong, allowed.iter().copied()).map(str::to_owned))?;
    Some(format!("did you mean `{name}`?"))
}
