//! Lists the failures that `needs_operator` has excused. They are no findings, but each one is an outage that lasts until a repair.

use crate::setting::STRICT_DISK;
use crate::template::message_of;
use firedrill_reports::html::frame;
use firedrill_reports::text::{plural, printable};
use maud::html;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The name of the page in the folder of a search.
pub(crate) const PAGE: &str = "excused.html";
/// Further lines of one reason are counted with the first, because random words in them would fill the summary.
const LINES_PER_REASON: usize = 8;

/// A log line that shows a state which only an operator can repair. All fields but `runs` describe its occurrence with the most usual settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Excuse {
    pub node: String,
    pub line: String,
    pub reason: String,
    /// The last fault of that node before the line.
    pub after: Option<String>,
    pub settings: Vec<String>,
    pub runs: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Excuses(Vec<Excuse>);

impl Excuses {
    /// Takes the lines of one run. Lines that differ only in numbers count once.
    pub fn of_run(all: impl Iterator<Item = Excuse>) -> Excuses {
        let mut distinct = BTreeMap::new();
        for excuse in all {
            distinct.entry((excuse.reason.clone(), message_of(&excuse.line))).or_insert(excuse);
        }
        Excuses(distinct.into_values().collect())
    }

    pub fn add(&mut self, other: Excuses) {
        for new in other.0 {
            let of_reason = Vec::from_iter(self.0.iter_mut().filter(|it| it.reason == new.reason));
            let is_full = of_reason.len() >= LINES_PER_REASON;
            let equal = of_reason.iter().position(|it| message_of(&it.line) == message_of(&new.line));
            match equal.or(is_full.then_some(0)).and_then(|at| of_reason.into_iter().nth(at)) {
                Some(known) if equal.is_some() && new.rarity() < known.rarity() => {
                    *known = Excuse { runs: known.runs + new.runs, ..new };
                }
                Some(known) => known.runs += new.runs,
                None => self.0.push(new),
            }
        }
    }

    pub fn first_reason(&self) -> Option<&str> {
        self.0.first().map(|it| it.reason.as_str())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for excuse in &self.0 {
            lines.push(format!("Excused in {}: {}", plural(excuse.runs, "run"), excuse.reason));
            lines.extend(excuse.details().iter().map(|line| format!("   {line}")));
        }
        lines
    }

    pub fn page(&self, name: &str) -> String {
        let content = html! {
            p.product { "Firedrill search" }
            h1.wrap { "Failures that need an operator" }
            p.soft {
                "These failures of " (name) " are not reported as bugs, because " code { "needs_operator" } " excuses them. To get them as bugs with a reproducer, put "
                code { "needs_operator: []" } " into " code { "search.yaml" } "."
            }
            @for excuse in &self.0 {
                h2.wrap { "In " (plural(excuse.runs, "run")) ", " (printable(&excuse.reason)) }
                ul.wrap { @for line in excuse.details() { li { (printable(&line)) } } }
            }
        };
        frame::page(&format!("Firedrill: {name}"), content)
    }
}

impl Excuse {
    fn rarity(&self) -> (bool, usize) {
        (self.settings.iter().any(|label| label == STRICT_DISK), self.settings.len())
    }

    fn details(&self) -> Vec<String> {
        let mut lines = vec![format!("{} logged: {}", self.node, self.line)];
        lines.extend(self.after.iter().map(|fault| format!("for example after: {fault}")));
        lines.extend(self.settings.iter().map(|setting| format!("with {setting}")));
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_counts_once_in_each_run_and_no_run_is_dropped() {
        let run = |lines: &[&str]| {
            Excuses::of_run(lines.iter().map(|line| Excuse {
                node: "a".to_owned(),
                line: (*line).to_owned(),
                reason: "repair it".to_owned(),
                after: None,
                settings: Vec::new(),
                runs: 1,
            }))
        };
        let mut all = run(&["bad file at 1", "bad file at 2"]);
        all.add(run(&["bad file at 3"]));
        assert_eq!(all.lines(), ["Excused in 2 runs: repair it", "   a logged: bad file at 1"]);
        ('g'..='z').for_each(|name| all.add(run(&[&format!("bad file named {name}")])));
        assert_eq!((all.0.len(), all.0.iter().map(|it| it.runs).sum::<u64>()), (LINES_PER_REASON, 22));
    }
}
