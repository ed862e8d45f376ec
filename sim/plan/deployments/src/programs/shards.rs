//! Divides the data nodes of a description into shards, by their `slots`.

use super::description::{Process, ProcessRole};
use super::{Config, Mistake};
use crate::slots::{Shards, shard_with};
use firedrill_binary::{Monitor, Program};
use firedrill_contract::terms::CompactSort;
use firedrill_contract::{Observation, Shard};
use std::collections::BTreeSet;

/// The number of slots in a Redis cluster.
const SLOTS: u32 = 16_384;

impl Config {
    /// Returns the ranges of each shard. There are none if the keys are not divided.
    pub(crate) fn shards(&self) -> Shards {
        let processes =
            self.machines.values().filter(|group| group.count > 0).flat_map(|group| group.processes.values());
        let all = processes.map(|process| &process.slots).filter(|slots| !slots.is_empty());
        BTreeSet::from_iter(all).into_iter().cloned().collect()
    }

    pub(super) fn shard_of_process(&self, process: &Process) -> Shard {
        process.slots.first().and_then(|[first, _]| shard_with(&self.shards(), *first)).unwrap_or(Shard(0))
    }

    pub(super) fn check_slots(&self) -> Result<(), Mistake> {
        let mut ranges = self.shards().concat();
        if ranges.is_empty() {
            return Ok(());
        }
        for instance in self.instances() {
            if instance.process.slots.is_empty() == (instance.process.role == ProcessRole::Data) {
                return Err(
                    instance.has(Mistake::new("give `slots` to all data nodes, and to no other process"))
                );
            }
        }
        ranges.compact_sort();
        let end = ranges.iter().try_fold(0, |next, &[first, last]| {
            (u32::from(first) == next && first <= last).then_some(u32::from(last) + 1)
        });
        if end == Some(SLOTS) {
            return Ok(());
        }
        let what = format!(
            "the shards must have each slot from 0 to {} once, but their `slots` are {ranges:?}",
            SLOTS - 1
        );
        Err(Mistake::new(what).below(&["machines"]))
    }
}

/// Lets the events of a program count for its own shard.
pub(super) fn in_shard(mut program: Program, shard: Shard) -> Program {
    let moved = move |facts: Vec<(Shard, Observation)>| {
        Vec::from_iter(facts.into_iter().map(|(_, fact)| (shard, fact)))
    };
    let log = program.log;
    program.log = Box::new(move || {
        let mut read = log();
        Box::new(move |line| moved(read(line)))
    });
    for Monitor { query, every, read } in std::mem::take(&mut program.monitors) {
        let read = Box::new(move |succeeded, reply: &str| moved(read(succeeded, reply)));
        program.monitors.push(Monitor { query, every, read });
    }
    program
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_shards_must_have_each_slot_once() {
        for (second, is_valid) in [
            (json!([[100, 16383]]), true),
            (json!([[200, 16383], [100, 199]]), true),
            (json!([[101, 16383]]), false),
            (json!([[99, 16383]]), false),
            (json!([[100, 16382]]), false),
            (json!([]), false),
        ] {
            let processes = json!({ "a": { "slots": [[0, 99]] }, "b": { "slots": second } });
            let config: Config = serde_json::from_value(
                json!({ "machines": { "m": { "count": 2, "processes": processes } } }),
            )
            .unwrap();
            assert_eq!(config.check_slots().is_ok(), is_valid, "{second}");
        }
    }
}
