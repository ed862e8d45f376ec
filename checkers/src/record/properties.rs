//! Defines the properties that a program checks itself through an Antithesis SDK, and the test commands that have run.

use super::SimTime;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The properties of one run, or of several together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Properties {
    /// They are ordered by message and kind.
    pub all: Vec<Property>,
    /// The test commands that were found, ordered by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<TestCommand>,
    /// Why a failure may have gone unseen, such as a malformed line. Each makes its run inconclusive.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub problems: BTreeSet<String>,
    /// The parts of the project that were not used, each as a sentence without its full stop.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub warnings: BTreeSet<String>,
}

/// The kinds of assertions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PropertyKind {
    #[default]
    Always,
    AlwaysOrUnreachable,
    Sometimes,
    Reachable,
    Unreachable,
    /// A test command exits with 0. The message is the name of the command.
    Exit,
    /// A condition over all servers, which a test in Rust states.
    Invariant,
}

/// All assertions with one message and kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Property {
    pub message: String,
    pub kind: PropertyKind,
    /// The place of the first assertion that was declared or evaluated.
    pub location: Location,
    /// How often a program has reported a true condition. Most SDKs report only the first one of each process.
    pub passes: u64,
    /// The number of reports of a false condition. A reached `Unreachable` counts here.
    pub failures: u64,
    /// The first failure on each node, in order of time. A `Sometimes` has none, because its condition may be false.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub first_failures: Vec<AssertionFailure>,
}

/// A place in a program's source. An unknown part is empty or 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Location {
    pub file: String,
    pub line: u64,
    pub function: String,
}

/// One evaluation that has broken a property.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AssertionFailure {
    pub node: String,
    /// It is 0 for a failure before the run.
    pub at: SimTime,
    pub location: Location,
    /// The details as JSON, or the exit and the last lines of a test command.
    pub details: String,
    /// The error of the node's disk that came before. Only measurements have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provoked_by: Option<String>,
    /// The thread that has reported it. A test command has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stack: Option<super::stacks::Stack>,
}

/// The state of a property after some runs. The order is that of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    Failed,
    /// It has failed only after an error of its node's disk. Many servers assert that their disk never fails.
    Excused,
    NeverTrue,
    NeverReached,
    Passed,
}

/// How often one test command has run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestCommand {
    /// The template and the file, as `main/parallel_driver_write`.
    pub name: String,
    /// The number of runs that have chosen its template.
    pub runs: u64,
    pub started: u64,
    pub succeeded: u64,
    pub failed: u64,
    /// How often it was killed, because it still ran long after the last fault had ended.
    #[serde(skip_serializing_if = "super::programs::is_zero")]
    pub hung: u64,
}

impl PropertyKind {
    pub fn name(self) -> &'static str {
        match self {
            PropertyKind::Always => "Always",
            PropertyKind::AlwaysOrUnreachable => "AlwaysOrUnreachable",
            PropertyKind::Sometimes => "Sometimes",
            PropertyKind::Reachable => "Reachable",
            PropertyKind::Unreachable => "Unreachable",
            PropertyKind::Exit => "exits with 0",
            PropertyKind::Invariant => "Invariant",
        }
    }

    /// Whether a server states it about itself, and may therefore assume a sound disk.
    pub fn is_assertion(self) -> bool {
        !matches!(self, PropertyKind::Exit | PropertyKind::Invariant)
    }

    /// Whether one failure breaks the property.
    pub fn is_invariant(self) -> bool {
        !matches!(self, PropertyKind::Sometimes | PropertyKind::Reachable)
    }
}

impl std::fmt::Display for Location {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.file)?;
        if self.line > 0 {
            write!(f, ":{}", self.line)?;
        }
        if self.function.is_empty() { Ok(()) } else { write!(f, " in {}", self.function) }
    }
}

impl Property {
    /// A property keeps the failures of this many nodes.
    pub const FAILURES_MAX: usize = 8;

    /// Returns the first failure that no fault excuses.
    pub fn failure(&self) -> Option<&AssertionFailure> {
        self.first_failures.iter().find(|failure| failure.provoked_by.is_none())
    }

    pub fn standing(&self) -> Standing {
        let may_stay_unreached =
            matches!(self.kind, PropertyKind::AlwaysOrUnreachable | PropertyKind::Unreachable);
        if self.failure().is_some() {
            Standing::Failed
        } else if !self.first_failures.is_empty() {
            Standing::Excused
        } else if self.passes > 0 || may_stay_unreached {
            Standing::Passed
        } else if self.failures > 0 {
            Standing::NeverTrue
        } else {
            Standing::NeverReached
        }
    }

    /// Returns a sentence about one of its failures, without the details and the full stop.
    pub fn describe(&self, failure: &AssertionFailure) -> String {
        let AssertionFailure { node, at, location, .. } = failure;
        let message = &self.message;
        let time =
            if at.0 == 0 { "before the run".to_owned() } else { format!("at {:.3} s", at.as_ms() / 1e3) };
        let place = if location.file.is_empty() { String::new() } else { format!(" ({location})") };
        match self.kind {
            PropertyKind::Exit => format!("The test command {message} failed on {node} {time}"),
            PropertyKind::Unreachable => {
                format!("The unreachable assertion \"{message}\"{place} was reached on {node} {time}")
            }
            PropertyKind::Invariant => format!("The invariant \"{message}\"{place} failed on {node} {time}"),
            _ => format!("The assertion \"{message}\"{place} failed on {node} {time}"),
        }
    }

    /// As [`Property::describe`], with the innermost calls of its thread if the program has lines.
    pub fn describe_with_calls(&self, failure: &AssertionFailure) -> String {
        let calls = failure.stack.as_ref().and_then(super::stacks::Stack::calls_with_lines);
        self.describe(failure) + &calls.map(|calls| format!(", in {calls}")).unwrap_or_default()
    }

    fn add(&mut self, other: &Property) {
        self.passes += other.passes;
        self.failures += other.failures;
        // The failures of one run are enough, and those that count replace those that are excused.
        if other.standing() < self.standing() && !other.first_failures.is_empty() {
            self.first_failures.clone_from(&other.first_failures);
        }
    }
}

impl Properties {
    /// Returns the position of a property, or else the position at which it belongs.
    ///
    /// # Errors
    /// No such property is known.
    pub fn position(&self, message: &str, kind: PropertyKind) -> Result<usize, usize> {
        self.all.binary_search_by(|it| (it.message.as_str(), it.kind).cmp(&(message, kind)))
    }

    /// Adds the properties of further runs.
    pub fn add(&mut self, other: &Properties) {
        for property in &other.all {
            match self.position(&property.message, property.kind) {
                Ok(at) => self.all[at].add(property),
                Err(at) => self.all.insert(at, property.clone()),
            }
        }
        for command in &other.commands {
            let own = self.command(&command.name);
            own.runs += command.runs;
            own.started += command.started;
            own.succeeded += command.succeeded;
            own.failed += command.failed;
            own.hung += command.hung;
        }
        other.problems.iter().for_each(|problem| self.add_problem(problem.clone()));
        other.warnings.iter().for_each(|warning| self.warn(warning.clone()));
    }

    /// Returns the counts of a test command, which begin at 0.
    pub fn command(&mut self, name: &str) -> &mut TestCommand {
        let at = self.commands.partition_point(|it| it.name.as_str() < name);
        if self.commands.get(at).is_none_or(|it| it.name != name) {
            self.commands.insert(at, TestCommand { name: name.to_owned(), ..TestCommand::default() });
        }
        &mut self.commands[at]
    }

    pub fn add_problem(&mut self, problem: String) {
        const PROBLEMS_MAX: usize = 3;
        if self.problems.len() < PROBLEMS_MAX {
            self.problems.insert(problem);
        }
    }

    pub fn warn(&mut self, warning: String) {
        const WARNINGS_MAX: usize = 50;
        if self.warnings.len() < WARNINGS_MAX {
            self.warnings.insert(warning);
        }
    }

    /// Returns the broken property that has failed first, with that failure.
    pub fn first_failure(&self) -> Option<(&Property, &AssertionFailure)> {
        self.failures().min_by_key(|(_, failure)| failure.at)
    }

    /// Returns each broken property with its first failure.
    pub fn failures(&self) -> impl Iterator<Item = (&Property, &AssertionFailure)> {
        self.all.iter().filter_map(|property| Some((property, property.failure()?)))
    }

    /// Counts the properties that must be reached or be true at least once, and that have not.
    pub fn unreached(&self) -> u64 {
        let is_unreached =
            |it: &&Property| matches!(it.standing(), Standing::NeverTrue | Standing::NeverReached);
        self.all.iter().filter(is_unreached).count() as u64
    }

    /// Replaces each text that may quote a program.
    pub fn rewrite(&mut self, change: impl Fn(&str) -> String) {
        for mut property in std::mem::take(&mut self.all) {
            property.message = change(&property.message);
            for failure in &mut property.first_failures {
                failure.details = change(&failure.details);
            }
            // A new message may have another place in the order, or equal another one.
            self.add(&Properties { all: vec![property], ..Properties::default() });
        }
        self.problems = self.problems.iter().map(|text| change(text)).collect();
        self.warnings = self.warnings.iter().map(|text| change(text)).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(kind: PropertyKind, passes: u64, failures: u64, failure: Option<AssertionFailure>) -> Properties {
        let first_failures = Vec::from_iter(failure);
        let property =
            Property { message: "a".into(), kind, passes, failures, first_failures, ..Property::default() };
        Properties { all: vec![property], ..Properties::default() }
    }

    #[test]
    fn a_sometimes_needs_a_true_condition_in_only_one_of_the_runs() {
        let mut all = run(PropertyKind::Sometimes, 0, 0, None);
        assert_eq!(all.all[0].standing(), Standing::NeverReached);
        all.add(&run(PropertyKind::Sometimes, 0, 2, None));
        assert_eq!((all.all[0].standing(), all.unreached()), (Standing::NeverTrue, 1));
        all.add(&run(PropertyKind::Sometimes, 1, 0, None));
        assert_eq!((all.all[0].standing(), all.unreached()), (Standing::Passed, 0));
    }

    #[test]
    fn only_some_kinds_must_be_reached() {
        use PropertyKind::{Always, AlwaysOrUnreachable, Reachable, Unreachable};
        let unreached =
            [Always, AlwaysOrUnreachable, Reachable, Unreachable].map(|it| run(it, 0, 0, None).unreached());
        assert_eq!(unreached, [1, 0, 1, 0]);
    }

    #[test]
    fn an_excused_failure_does_not_hide_that_of_a_later_run() {
        let excused = AssertionFailure { provoked_by: Some("disk".into()), ..AssertionFailure::default() };
        let mut all = run(PropertyKind::Always, 0, 1, Some(excused));
        assert_eq!(all.all[0].standing(), Standing::Excused);
        all.add(&run(PropertyKind::Always, 0, 1, Some(AssertionFailure::default())));
        all.add(&run(PropertyKind::Always, 5, 0, None));
        assert_eq!(all.all[0].standing(), Standing::Failed);
    }
}
