//! Defines a key moment of a run, with its explanation.

use crate::formats::watch::names::Name;
use crate::result::cause::Symptom;
use firedrill_checkers::record::SimTime;
use serde::Serialize;

/// Findings of the same moment have this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Look {
    Fault,
    Step,
    #[default]
    Problem,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Tab {
    Operations,
    Logs,
    Connections,
}

#[derive(Default, Serialize)]
pub struct Finding {
    pub at: SimTime,
    pub look: Look,
    pub node: Option<Name>,
    /// A few words for the list of key moments.
    pub title: String,
    pub text: String,
    pub blocks: Vec<Block>,
    /// The tab and the time of the row that shows it. Without one, that is the event at its own time.
    pub row: Option<(Tab, SimTime)>,
    #[serde(skip)]
    pub explains: Vec<Symptom>,
    #[serde(skip)]
    pub is_cause: bool,
}

/// A piece of evidence, such as a quoted line or a transaction.
#[derive(Default, Serialize)]
pub struct Block {
    pub heading: String,
    pub note: String,
    /// Each line says whether the finding rests on it.
    pub lines: Vec<(String, bool)>,
    /// The reason why it comes before the next block.
    pub arrow: String,
    pub row: Option<(Tab, SimTime)>,
}

impl Finding {
    /// Returns the times of the rows to which it refers.
    pub fn moments(&self) -> impl Iterator<Item = SimTime> {
        let rows = self.blocks.iter().filter_map(|block| block.row).chain(self.row);
        rows.map(|(_, at)| at).chain([self.at])
    }
}

pub(super) fn time(ms: f64) -> SimTime {
    SimTime((ms * 1e3).round() as u64)
}
