//! The report of an import, as text and as JSON.

use crate::redis::options::is_bookkeeping;
use firedrill_engine::gallery::DEPLOYMENT;
use firedrill_engine::scenario::NOT_SIMULATED;
use firedrill_reports::text::{plural, printable, shell_word};
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The text names at most this many ignored options before it only counts the least interesting ones.
const NAMED_MAX: usize = 5;

/// What an import read, assumed and wrote.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    #[serde(skip)]
    pub(crate) folder: PathBuf,
    pub(crate) read: Vec<String>,
    pub(crate) chart: Option<String>,
    pub(crate) summary: String,
    pub(crate) warnings: Vec<String>,
    pub(crate) assumed: Vec<String>,
    pub(crate) used: Vec<String>,
    pub(crate) ignored: Vec<String>,
    pub(crate) cannot: Vec<String>,
    pub(crate) notes: Vec<String>,
    pub(crate) not_simulated: Vec<String>,
    pub(crate) rto_ms: Option<u64>,
    pub(crate) rpo_ms: Option<u64>,
    /// The deployment and the scenarios that are in the folder now.
    pub(crate) wrote: Vec<String>,
    /// The files that an update changed, or `None` after a first import.
    pub(crate) updated: Option<Vec<String>>,
}

impl Report {
    /// Returns the report as one JSON document.
    pub fn to_json(&self) -> serde_json::Value {
        serde_json::json!(self)
    }

    /// Returns the report as lines of text for a terminal.
    pub fn to_text(&self) -> String {
        let mut out = String::new();
        let mut line = |word: &str, text: &str| out.push_str(&format!("{word:<8} {}\n", printable(text)));
        self.chart.iter().for_each(|chart| line("chart", chart));
        line("read", &format!("{}: {}", self.read.join(", "), self.summary));
        self.warnings.iter().for_each(|text| line("warning", text));
        self.assumed.iter().for_each(|text| line("assumed", text));
        if !self.used.is_empty() {
            line("used", &self.used.join("; "));
        }
        let ignored = self.ignored_in_short();
        if !ignored.is_empty() {
            line("ignored", &format!("{}: without effect on failovers", ignored.join(", ")));
        }
        self.cannot.iter().for_each(|text| line("cannot", text));
        self.notes.iter().for_each(|text| line("note", text));
        let folder = self.folder.display();
        match self.updated.as_deref() {
            None => line("wrote", &format!("{folder}/{DEPLOYMENT} and {} scenarios", self.wrote.len() - 1)),
            Some([]) => line("wrote", &format!("nothing: {folder} is up to date")),
            Some(names) => line("wrote", &format!("{} in {folder}", names.join(", "))),
        }
        line("next", &format!("firedrill run {}", shell_word(&folder.to_string())));
        out
    }

    /// Names the ignored options that a reader might expect to matter, and counts the others.
    fn ignored_in_short(&self) -> Vec<String> {
        // Some lines of HAProxy are used in part.
        let is_used = |name: &str| {
            name.strip_prefix("haproxy: ")
                .is_some_and(|name| self.used.iter().any(|used| used.starts_with(name)))
        };
        let ignored: BTreeSet<&String> = self.ignored.iter().filter(|name| !is_used(name)).collect();
        let is_counted = |name: &&String| ignored.len() > NAMED_MAX && is_bookkeeping(name);
        let (counted, named): (Vec<&String>, Vec<&String>) = ignored.iter().copied().partition(is_counted);
        let others = (!counted.is_empty()).then(|| plural(counted.len() as u64, "other option"));
        named.into_iter().cloned().chain(others).collect()
    }
}

/// Explains why no scenario will pass, if the deployment has something that is not simulated.
pub(crate) fn blocking_note(not_simulated: &[String]) -> Option<String> {
    (!not_simulated.is_empty()).then(|| {
        format!(
            "no scenario passes while `{NOT_SIMULATED}` in {DEPLOYMENT} lists: {}",
            not_simulated.join("; ")
        )
    })
}
