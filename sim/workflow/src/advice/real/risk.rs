//! Ranks the drills by the risk that a change harms them. A search with a budget checks them in this order.
//!
//! A server profile states the cost of each change in the words of the field, such as "a server exits when its disk is
//! full". A drill whose name or title shares rare words with that text is the likeliest to show the cost.

use firedrill_contract::terms::CompactSort;
use firedrill_reports::result::cover::Topic;
use std::collections::BTreeSet;

/// Every change is checked in this many drills, whatever the budget.
const GUARDS: usize = 2;

/// These words say nothing about a fault. Shorter ones are left out too.
const FILLERS: [&str; 11] =
    ["after", "during", "each", "every", "that", "then", "when", "which", "while", "with", "without"];

/// The facts about a drill from which its risk follows.
pub(super) struct Exposure {
    words: BTreeSet<String>,
    topic: Option<Topic>,
    /// The part of its limits that a passing drill has used.
    nearness: f64,
}

impl Exposure {
    pub(super) fn new(description: &str, topic: Option<Topic>, nearness: f64) -> Exposure {
        Exposure { words: words(description), topic, nearness }
    }
}

fn words(text: &str) -> BTreeSet<String> {
    let all = text.split(|c: char| !c.is_alphabetic()).map(str::to_lowercase);
    let telling = all.filter(|word| word.len() > 3 && !FILLERS.contains(&word.as_str()));
    telling.map(|word| word.trim_end_matches('s').to_owned()).collect()
}

/// Returns for each drill how much the cost concerns it. A word counts less the more drills have it.
fn concerns(drills: &[Exposure], cost: &str) -> Vec<f64> {
    let of_cost = words(cost);
    let rarity = |word: &String| 1.0 / drills.iter().filter(|it| it.words.contains(word)).count() as f64;
    drills
        .iter()
        .map(|drill| drill.words.intersection(&of_cost).map(rarity).fold(0.0, |a, b| a + b))
        .collect()
}

/// Returns the positions of the scores, with the highest first. Equal ones keep their order.
fn ranked(scores: &[f64]) -> Vec<usize> {
    let mut order = Vec::from_iter(0..scores.len());
    order.compact_sort_by(|a, b| scores[*b].total_cmp(&scores[*a]).then(a.cmp(b)));
    order
}

/// Returns the drills that a text about a change concerns most. They do not depend on any result, so a command knows
/// in which drills another command would check that change.
pub(super) fn guards(drills: &[Exposure], text: &str) -> Vec<usize> {
    ranked(&concerns(drills, text)).into_iter().take(GUARDS).collect()
}

/// Returns all drills, with those first that the cost concerns or that are near a limit. The riskiest drill of each
/// topic moves ahead, so that a few runs cover different kinds of faults.
pub(super) fn by_risk(drills: &[Exposure], cost: &str) -> Vec<usize> {
    let mut scores = concerns(drills, cost);
    scores.iter_mut().zip(drills).for_each(|(score, drill)| *score += drill.nearness);
    let mut topics = BTreeSet::new();
    for drill in ranked(&scores) {
        if topics.insert(drills[drill].topic) {
            scores[drill] += 0.5;
        }
    }
    ranked(&scores)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drills() -> Vec<Exposure> {
        let all = [
            ("rolling-kill Each member crashes", Topic::Crashes, 0.1),
            ("frozen The primary hangs", Topic::Crashes, 0.9),
            ("all-restart All machines lose power", Topic::Crashes, 0.0),
            ("volume-lost The primary loses its disk", Topic::Disks, 0.2),
            ("disk-full The disk is full", Topic::Disks, 0.0),
            ("long-cut The primary is cut off", Topic::Network, 0.0),
        ];
        all.map(|(text, topic, nearness)| Exposure::new(text, Some(topic), nearness)).into()
    }

    #[test]
    fn the_guards_of_a_change_are_the_drills_that_its_cost_describes() {
        let cost = "Each write then waits for the disk, and a server exits when its disk is full.";
        assert_eq!(guards(&drills(), cost), [4, 3]);
        assert_eq!(guards(&drills(), "A power loss can take the writes of two seconds.")[0], 2);
    }

    #[test]
    fn a_drill_near_its_limit_comes_first_and_then_one_of_each_other_topic() {
        assert_eq!(by_risk(&drills(), "It needs more memory.")[..3], [1, 3, 5]);
    }
}
