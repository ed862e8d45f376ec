//! Finds the first moment at which two runs of the same seed differ, based on the events in their timelines.

use crate::result::Seed;
use crate::run::timeline::{Line, Weight, timeline};
use firedrill_checkers::record::Records;
use serde::Serialize;

/// Events of the same text this near to each other are the same event: timers are drawn anew where a setting changed.
const SAME_WITHIN_US: u64 = 100_000;

/// The first event in which two runs of the same seed differ.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct FirstDifference {
    /// Name of the scenario.
    pub scenario: String,
    /// The seed of both runs.
    pub seed: Seed,
    /// The moment of the first event that only one of them has.
    pub ms: f64,
    /// That event of the first run; `null`: nothing happened there.
    pub a: Option<String>,
    /// That event of the second run.
    pub b: Option<String>,
}

/// What a line says happened, whoever of several nodes was the first to notice it, and however long it took.
fn kind(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_unit = |word: &&str| matches!(word.trim_matches([',', ')', ';']), "µs" | "ms" | "s" | "min");
    let is_number = |word: &str| word.trim_start_matches('(').parse::<f64>().is_ok();
    let notices = |word: &&str| matches!(*word, "suspects" | "declares" | "sees" | "knows" | "sends");
    let skipped = usize::from(words.get(1).is_some_and(notices));
    let part_of_time = |at: usize| {
        is_number(words[at]) && words.get(at + 1).is_some_and(is_unit)
            || at > 0 && is_unit(&words[at]) && is_number(words[at - 1])
    };
    let kept = (skipped..words.len()).filter(|at| !part_of_time(*at)).map(|at| words[at]);
    kept.collect::<Vec<_>>().join(" ")
}

/// The first event that only one of two runs has: of those that matter, or failing that, of all.
pub fn parts_at(scenario: &str, seed: Seed, a: &Records, b: &Records) -> Option<FirstDifference> {
    let a = timeline(a, None, &[], true).lines;
    let b = timeline(b, None, &[], true).lines;
    [Weight::Step, Weight::Background].into_iter().find_map(|least| {
        let lines = |all: &[Line]| all.iter().filter(|line| line.weight >= least).cloned().collect();
        let (a, b) = alone(lines(&a), lines(&b));
        let at = a.iter().chain(&b).map(|line| line.at).min()?;
        let event = |lines: &[Line]| {
            lines.iter().find(|line| line.at.0 <= at.0 + SAME_WITHIN_US).map(|line| line.text.clone())
        };
        Some(FirstDifference {
            scenario: scenario.to_owned(),
            seed,
            ms: at.as_ms(),
            a: event(&a),
            b: event(&b),
        })
    })
}

/// The lines of each side that have no partner on the other one.
fn alone(a: Vec<Line>, mut b: Vec<Line>) -> (Vec<Line>, Vec<Line>) {
    let mut alone = Vec::new();
    let mut kinds: Vec<String> = b.iter().map(|line| kind(&line.text)).collect();
    for line in a {
        let own = kind(&line.text);
        let near = |other: &Line| other.at.0.abs_diff(line.at.0) <= SAME_WITHIN_US;
        match b.iter().zip(&kinds).position(|(other, kind)| *kind == own && near(other)) {
            Some(partner) => {
                b.remove(partner);
                kinds.remove(partner);
            }
            None => alone.push(line),
        }
    }
    (alone, b)
}

impl FirstDifference {
    /// In one line.
    pub fn sentence(&self) -> String {
        let event = |event: &Option<String>| event.clone().unwrap_or_else(|| "nothing happens".to_owned());
        let at = crate::text::number(self.ms / 1_000.0);
        format!(
            "{} seed {}, at {at} s: A: {}; B: {}",
            self.scenario,
            self.seed,
            event(&self.a),
            event(&self.b)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::{
        Fact, Instant, NodeClass, NodeIndex, NodeInfo, Observation, Role, Shard, SimTime,
    };

    #[test]
    fn a_few_microseconds_or_another_witness_are_no_other_event() {
        let good =
            |ms| kind(&format!("first good probe: client-1 acknowledged by node-1, {ms} after the fault"));
        assert_eq!(good("2.25 ms"), good("2.31 ms"));
        assert_eq!(kind("node-5 suspects node-1"), kind("node-6 suspects node-1"));
        assert_ne!(kind("node-5 promotes itself"), kind("node-6 promotes itself"));
        assert_ne!(kind("node-1 is primary (epoch 3)"), kind("node-1 is primary (epoch 4)"));
    }

    /// A node that changes roles at these times in milliseconds.
    fn run(roles: &[(u64, Role)]) -> Records {
        let observation = |(seq, (ms, role)): (usize, &(u64, Role))| Observation {
            instant: Instant { at: SimTime(ms * 1_000), seq: seq as u64 },
            node: NodeIndex(0),
            shard: Shard(0),
            fact: Fact::Role(*role),
        };
        let mut records = Records::default();
        records.topology.nodes.push(NodeInfo {
            name: "data-1".to_owned(),
            class: NodeClass::Data,
            host: "a".to_owned(),
            zone: "a".to_owned(),
            region: "a".to_owned(),
            shard: Some(Shard(0)),
        });
        records.observations = roles.iter().enumerate().map(observation).collect();
        records
    }

    #[test]
    fn runs_part_where_only_one_of_them_goes_on() {
        let a = run(&[(0, Role::Replica), (1_000, Role::Primary)]);
        let b = run(&[(0, Role::Replica), (1_050, Role::Primary), (7_000, Role::Replica)]);
        assert_eq!(parts_at("s", Seed(1), &a, &a), None);
        let parts = parts_at("s", Seed(3), &a, &b).expect("the second one goes on");
        assert_eq!((parts.ms, parts.a.as_deref()), (7_000.0, None), "50 ms are no difference");
        assert!(parts.b.as_deref().is_some_and(|event| event.starts_with("data-1 is")), "{parts:?}");
    }
}
