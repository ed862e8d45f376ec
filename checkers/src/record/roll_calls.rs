//! Defines what the roll calls of a run have found. A roll call checks whether the deployment is whole, which means that it has the
//! redundancy with which it began.

use super::SimTime;
use serde::{Deserialize, Serialize};

/// The results of all roll calls of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RollCalls {
    /// The flaws before the first fault. It is empty if any roll call has found none at that time.
    pub at_start: Vec<Flaw>,
    /// The flaws at the end, or `None` if no roll call was completed after the last fault.
    pub at_end: Option<Vec<Flaw>>,
    /// The periods from a fault until the deployment had fully recovered. The last one has no end if it never did.
    pub spells: Vec<(SimTime, Option<SimTime>)>,
    /// Whether the clients can read each data node, so that the final reads compare the copies.
    pub compares_copies: bool,
}

/// One way in which a deployment is not whole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Flaw {
    /// The member that shows it. It is empty if the flaw is one of the whole deployment.
    pub member: String,
    /// A sentence without its full stop, which names that member.
    pub what: String,
    /// The end of that member's log.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub last_lines: Vec<String>,
}

impl Flaw {
    /// Returns a flaw without lines of a log.
    pub fn new(member: &str, what: String) -> Flaw {
        Flaw { member: member.to_owned(), what, last_lines: Vec::new() }
    }
}

/// A list of the servers, such as their known peers, that is longer after the last recovery than before the first fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Growth {
    /// The entries of the list in words, such as "other sentinels".
    pub entries: String,
    /// The consequence of the growth, as a sentence without its full stop. It may be empty.
    pub means: String,
    /// The member with the longest list at the end.
    pub member: String,
    /// The lengths of the longest list that any member had.
    pub at_start: u64,
    pub at_end: u64,
    /// Whether the further entries cost the deployment nothing that a failover needs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_harmless: bool,
}

impl Growth {
    /// Adds it to the growths of other runs, which keep the largest of each list. Returns its place if it is kept.
    pub fn add_to(&self, largest: &mut Vec<Growth>) -> Option<usize> {
        let Some(at) = largest.iter().position(|other| other.entries == self.entries) else {
            largest.push(self.clone());
            return Some(largest.len() - 1);
        };
        if self.added() <= largest[at].added() {
            return None;
        }
        largest[at] = self.clone();
        Some(at)
    }

    fn added(&self) -> u64 {
        self.at_end.saturating_sub(self.at_start)
    }
}

/// A summary names this many flaws. The first are usually the cause of the others.
const NAMED: usize = 3;

/// Joins the first flaws to one sentence, and adds the first log that they have as indented lines.
pub fn describe(flaws: &[Flaw]) -> String {
    let named = &flaws[..flaws.len().min(NAMED)];
    let mut text = named.iter().map(|flaw| flaw.what.as_str()).collect::<Vec<_>>().join("; ");
    if flaws.len() > NAMED {
        text += &format!("; and {} more", flaws.len() - NAMED);
    }
    if let Some(flaw) = named.iter().find(|flaw| !flaw.last_lines.is_empty()) {
        text += &format!(". The last lines of {}:", flaw.member);
        flaw.last_lines.iter().for_each(|line| text += &format!("\n  {line}"));
    }
    text
}
