//! Arranges all drills in groups, each drill with its result.

use super::objectives::Row;
use crate::analysis::account::Account;
use crate::result::Verdict;
use crate::text::Mood;
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeMap;

/// The result of a drill. The order is that of the cells in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    Failed,
    /// The scenario has passed, because its `targets` decide no verdict.
    MissedTarget,
    Inconclusive,
    Accepted,
    NotRun,
    AsExpected,
    OnlyMeasured,
    /// The drill has passed, but no objective of the user's covers all its harm.
    Unjudged,
    Passed,
}

impl Outcome {
    fn of(row: &Row<'_>) -> Outcome {
        let s = row.summary;
        match row.mood {
            _ if s.runs == 0 => Outcome::NotRun,
            _ if s.is_accepted() => Outcome::Accepted,
            _ if s.expected_damage().is_some() => Outcome::AsExpected,
            Mood::Bad if s.verdict == Verdict::Ok => Outcome::MissedTarget,
            Mood::Bad => Outcome::Failed,
            Mood::Unsure => Outcome::Inconclusive,
            Mood::Plain if s.only_measured() => Outcome::OnlyMeasured,
            Mood::Plain => Outcome::Unjudged,
            Mood::Good => Outcome::Passed,
        }
    }

    /// Returns a symbol that no other result has, and the words for it.
    pub fn in_words(self) -> [&'static str; 2] {
        match self {
            Outcome::Failed => ["✖", "failed"],
            Outcome::MissedTarget => ["▲", "missed a target"],
            Outcome::Inconclusive => ["?", "inconclusive"],
            Outcome::Accepted => ["!", "accepted"],
            Outcome::NotRun => ["–", "not run"],
            Outcome::AsExpected => ["•", "as expected"],
            Outcome::OnlyMeasured => ["=", "only measured"],
            Outcome::Unjudged => ["○", "passed, but lacks an objective"],
            Outcome::Passed => ["✔", "passed"],
        }
    }

    pub fn mood(self) -> Mood {
        match self {
            Outcome::Failed | Outcome::MissedTarget => Mood::Bad,
            Outcome::Inconclusive | Outcome::Accepted | Outcome::NotRun => Mood::Unsure,
            Outcome::AsExpected | Outcome::OnlyMeasured | Outcome::Unjudged => Mood::Plain,
            Outcome::Passed => Mood::Good,
        }
    }
}

pub(crate) struct Cell<'a> {
    pub row: Row<'a>,
    pub outcome: Outcome,
    /// No other cell has the same title.
    pub title: String,
}

impl Cell<'_> {
    /// Returns the recovery time, the loss if there was any, and the other reasons of a failure.
    pub fn figures(&self) -> String {
        let row = &self.row;
        let loss =
            if row.loss.is_open { "all data lost".to_owned() } else { format!("loss {}", row.loss.brief()) };
        let parts = [
            row.recovery.ms.map(|_| format!("recovery {}", row.recovery.brief())),
            (row.loss.has_harm && row.loss.ms.is_some()).then_some(loss),
            (self.outcome != Outcome::Unjudged && !row.reasons.is_empty()).then(|| row.reasons.clone()),
        ];
        Vec::from_iter(parts.into_iter().flatten()).join(", ")
    }
}

pub(crate) struct Grid<'a> {
    /// The heading of each group, and its cells with the worst first. A single group of scenarios has no heading.
    pub groups: Vec<(&'a str, Vec<Cell<'a>>)>,
}

impl<'a> Grid<'a> {
    /// Groups standard drills by their topics, and other scenarios by their systems.
    pub fn of(account: &Account<'a>) -> Grid<'a> {
        let rows = Vec::from_iter(account.rows());
        let has_topics = rows.iter().any(|row| row.topic.is_some());
        let has_systems = rows.iter().any(|row| row.summary.system != rows[0].summary.system);
        let group = |row: &Row<'a>| match (has_topics, has_systems) {
            (true, _) => row.group(),
            (false, true) => row.summary.system.as_str(),
            (false, false) => "",
        };
        let mut uses: BTreeMap<Option<&str>, usize> = BTreeMap::new();
        rows.iter().for_each(|row| *uses.entry(row.title).or_default() += 1);
        let cell = |row: Row<'a>| {
            // Earlier releases stored one title for all variants of a drill, and two deployments have the same drills.
            let title = match row.title {
                Some(title) if uses[&row.title] > 1 => format!("{title} ({})", row.summary.name),
                _ => row.heading().to_owned(),
            };
            Cell { outcome: Outcome::of(&row), title, row }
        };
        let mut cells = Vec::from_iter(rows.into_iter().map(cell));
        cells.compact_sort_by_key(|it| {
            (it.row.topic.is_none(), it.row.topic, group(&it.row), it.outcome, it.row.index)
        });
        let mut groups: Vec<(&str, Vec<Cell<'a>>)> = Vec::new();
        for cell in cells {
            match groups.last_mut() {
                Some((heading, own)) if *heading == group(&cell.row) => own.push(cell),
                _ => groups.push((group(&cell.row), vec![cell])),
            }
        }
        Grid { groups }
    }

    pub fn cells(&self) -> impl Iterator<Item = &Cell<'a>> {
        self.groups.iter().flat_map(|(_, cells)| cells)
    }

    /// Returns the number of drills with each result that occurs, with the worst first.
    pub fn tally(&self) -> BTreeMap<Outcome, u64> {
        let mut tally = BTreeMap::new();
        self.cells().for_each(|cell| *tally.entry(cell.outcome).or_default() += 1);
        tally
    }
}
