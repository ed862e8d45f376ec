//! Defines a mistake in a description, with the place at which the user can correct it.

use firedrill_files::secrets::fields::path_step;
use std::fmt;

/// What is wrong with a description, and where.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mistake {
    /// The path below the description, such as `.client.files["client.py"]`.
    pub place: String,
    /// The line of a template, from 1.
    pub line: Option<usize>,
    pub what: String,
    pub help: Option<String>,
}

impl Mistake {
    pub(super) fn new(what: impl Into<String>) -> Mistake {
        Mistake { what: what.into(), ..Mistake::default() }
    }

    /// The same mistake as seen from the object in which these keys lead to it.
    pub(super) fn below(self, keys: &[&str]) -> Mistake {
        let path: String = keys.iter().map(|key| path_step(key)).collect();
        Mistake { place: path + &self.place, ..self }
    }

    /// The same mistake as seen from the list that holds it.
    pub(super) fn in_item(self, index: usize) -> Mistake {
        Mistake { place: format!("[{index}]{}", self.place), ..self }
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.place.is_empty() {
            write!(f, "{}: ", self.place.trim_start_matches('.'))?;
        }
        f.write_str(&self.what)?;
        self.help.iter().try_for_each(|help| write!(f, "; {help}"))
    }
}

impl std::error::Error for Mistake {}

impl From<Mistake> for String {
    fn from(mistake: Mistake) -> String {
        mistake.to_string()
    }
}
