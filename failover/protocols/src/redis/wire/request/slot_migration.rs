//! This module defines the commands of atomic slot migration (Valkey 9, `cluster_migrateslots.c`). They come from
//! operators, or pass between the two primaries and their replicas.

use crate::redis::wire::values::RunId;
use crate::redis::wire::words::Words;
use alloc::vec::Vec;

/// First and last slots.
pub type Ranges = Vec<(u16, u16)>;

/// CLUSTER MIGRATESLOTS and its like.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SlotMigration {
    /// MIGRATESLOTS, to the owner: these slots to these nodes.
    Start(Vec<(Ranges, RunId)>),
    /// CANCELSLOTMIGRATIONS: those that leave this node.
    Cancel,
    /// GETSLOTMIGRATIONS: those under way and those that are over.
    List,
    /// SYNCSLOTS ESTABLISH: slots will come under this name.
    Establish {
        /// Their owner; replicas are not told.
        source: Option<RunId>,
        name: RunId,
        slots: Ranges,
    },
    /// SYNCSLOTS: the next step.
    Step(MigrationStep),
    /// SYNCSLOTS FINISH: replicas learn how an import ended.
    Finish { name: RunId, success: bool },
}

/// Steps of a migration, in the order in which they are told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MigrationStep {
    /// Either side is there.
    Ack,
    /// Source: these were all keys as they stood.
    SnapshotEof,
    /// Target: hold writes back.
    RequestPause,
    /// Source: no more writes will come.
    Paused,
    /// Target: may I own the slots?
    RequestFailover,
    FailoverGranted,
}

impl MigrationStep {
    const ALL: [(MigrationStep, &'static str); 6] = [
        (MigrationStep::Ack, "ACK"),
        (MigrationStep::SnapshotEof, "SNAPSHOT-EOF"),
        (MigrationStep::RequestPause, "REQUEST-PAUSE"),
        (MigrationStep::Paused, "PAUSED"),
        (MigrationStep::RequestFailover, "REQUEST-FAILOVER"),
        (MigrationStep::FailoverGranted, "FAILOVER-GRANTED"),
    ];

    fn name(self) -> &'static str {
        MigrationStep::ALL.iter().find(|(step, _)| *step == self).map_or("", |(_, name)| name)
    }
}

impl SlotMigration {
    pub(crate) fn each_word(&self, out: &mut impl Words) {
        let mut say = |words: &[&str]| words.iter().for_each(|word| out.text(word.as_bytes()));
        match self {
            SlotMigration::Cancel => say(&["CANCELSLOTMIGRATIONS"]),
            SlotMigration::List => say(&["GETSLOTMIGRATIONS"]),
            SlotMigration::Step(step) => say(&["SYNCSLOTS", step.name()]),
            SlotMigration::Start(moves) => {
                out.text(b"MIGRATESLOTS");
                for (slots, to) in moves {
                    ranges(out, slots);
                    out.text(b"NODE");
                    out.hex(&to.0);
                }
            }
            SlotMigration::Establish { source, name, slots } => {
                say(&["SYNCSLOTS", "ESTABLISH"]);
                if let Some(source) = source {
                    out.text(b"SOURCE");
                    out.hex(&source.0);
                }
                out.text(b"NAME");
                out.hex(&name.0);
                ranges(out, slots);
            }
            SlotMigration::Finish { name, success } => {
                let how = if *success { "success" } else { "failed" };
                say(&["SYNCSLOTS", "FINISH", "STATE", how, "NAME"]);
                out.hex(&name.0);
            }
        }
    }

    /// Reads the words behind CLUSTER; `id` knows the nodes' names. `None`: they say nothing of this, or say it wrongly.
    pub fn parse(words: &[&str], id: impl Fn(&str) -> Option<RunId>) -> Option<SlotMigration> {
        let upper: Vec<_> = words.iter().map(|word| word.to_ascii_uppercase()).collect();
        let upper: Vec<&str> = upper.iter().map(|word| &**word).collect();
        match upper[..] {
            ["CANCELSLOTMIGRATIONS"] => Some(SlotMigration::Cancel),
            ["GETSLOTMIGRATIONS"] => Some(SlotMigration::List),
            ["MIGRATESLOTS", _, ..] => moves(&words[1..], id).map(SlotMigration::Start),
            ["SYNCSLOTS", "ESTABLISH", ..] => established(&words[2..], id),
            ["SYNCSLOTS", "FINISH", "STATE", how @ ("SUCCESS" | "FAILED"), "NAME", _, ..] => {
                Some(SlotMigration::Finish { name: id(words[5])?, success: how == "SUCCESS" })
            }
            ["SYNCSLOTS", step] => MigrationStep::ALL
                .iter()
                .find(|(_, name)| *name == step)
                .map(|(step, _)| SlotMigration::Step(*step)),
            _ => None,
        }
    }
}

fn ranges(out: &mut impl Words, slots: &Ranges) {
    out.text(b"SLOTSRANGE");
    for (first, last) in slots {
        out.number(u64::from(*first));
        out.number(u64::from(*last));
    }
}

/// `SLOTSRANGE first last ... NODE id`, once or more often.
fn moves(mut words: &[&str], id: impl Fn(&str) -> Option<RunId>) -> Option<Vec<(Ranges, RunId)>> {
    let mut moves = Vec::new();
    while !words.is_empty() {
        let (slots, rest) = read_ranges(words)?;
        let [node, to, rest @ ..] = rest else { return None };
        node.eq_ignore_ascii_case("node").then_some(())?;
        moves.push((slots, id(to)?));
        words = rest;
    }
    Some(moves)
}

fn read_ranges<'a, 'b>(words: &'a [&'b str]) -> Option<(Ranges, &'a [&'b str])> {
    let (word, mut rest) = words.split_first()?;
    word.eq_ignore_ascii_case("slotsrange").then_some(())?;
    let mut slots = Vec::new();
    while let [first, last, after @ ..] = rest
        && let Ok(first) = first.parse()
    {
        slots.push((first, last.parse().ok()?));
        rest = after;
    }
    (!slots.is_empty()).then_some((slots, rest))
}

fn established(mut words: &[&str], id: impl Fn(&str) -> Option<RunId>) -> Option<SlotMigration> {
    let (mut source, mut name, mut slots) = (None, None, None);
    while let [field, value, rest @ ..] = words {
        match &*field.to_ascii_uppercase() {
            "SOURCE" => (source, words) = (Some(id(value)?), rest),
            "NAME" => (name, words) = (Some(id(value)?), rest),
            _ => {
                let (found, rest) = read_ranges(words)?;
                (slots, words) = (Some(found), rest);
            }
        }
    }
    Some(SlotMigration::Establish { source, name: name?, slots: slots? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::redis::wire::values::Hex;
    use alloc::string::{String, ToString};
    use alloc::vec;

    fn id(word: &str) -> Option<RunId> {
        Hex::parse(word.as_bytes()).map(RunId)
    }

    #[test]
    fn every_command_reads_back_as_it_is_said() {
        let (to, name) = (RunId(Hex([7; 20])), RunId(Hex([9; 20])));
        let slots = vec![(0, 99), (200, 200)];
        let mut commands = vec![
            SlotMigration::Start(vec![(slots.clone(), to), (vec![(5, 6)], name)]),
            SlotMigration::Cancel,
            SlotMigration::List,
            SlotMigration::Establish { source: Some(to), name, slots: slots.clone() },
            SlotMigration::Establish { source: None, name, slots },
            SlotMigration::Finish { name, success: false },
        ];
        commands.extend(MigrationStep::ALL.map(|(step, _)| SlotMigration::Step(step)));
        for command in commands {
            let words = said(&command);
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            assert_eq!(SlotMigration::parse(&words, id), Some(command), "{words:?}");
        }
    }

    #[test]
    fn incomplete_words_are_none() {
        for words in [
            "migrateslots",
            "migrateslots slotsrange 1 node 2",
            "migrateslots slotsrange 1 2",
            "syncslots nonsense",
        ] {
            let words: Vec<&str> = words.split(' ').collect();
            assert_eq!(SlotMigration::parse(&words, id), None, "{words:?}");
        }
    }

    struct Said(Vec<String>);

    impl Words for Said {
        fn text(&mut self, text: &[u8]) {
            self.0.push(String::from_utf8_lossy(text).into_owned());
        }
        fn number(&mut self, number: u64) {
            self.0.push(number.to_string());
        }
        fn datum(&mut self, _: &crate::redis::wire::values::Datum) {}
        fn key(&mut self, _: &crate::redis::wire::values::Key) {}
        fn hex(&mut self, hex: &Hex) {
            self.0.push(hex.to_string());
        }
        fn format(&mut self, parts: core::fmt::Arguments<'_>) {
            self.0.push(parts.to_string());
        }
    }

    fn said(command: &SlotMigration) -> Vec<String> {
        let mut said = Said(Vec::new());
        command.each_word(&mut said);
        said.0
    }
}
