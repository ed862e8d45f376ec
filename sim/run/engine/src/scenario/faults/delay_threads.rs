//! Defines the fault that holds single threads back, as a busy scheduler or a page fault does.

use super::{Injectable, Plan, Timing, named};
use crate::scenario::units::{Chance, Span};
use firedrill_checkers::record::holds::Hold;
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_contract::terms::CompactSort;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, DelayPoint, PlannedHold, ThreadDelays};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

const ALL: Chance = Chance { ppm: 1_000_000 };

fault! {
    /// Single threads of the target are held for a moment at system calls and locks, while all other threads, packets and
    /// disks go on. This exposes races. It needs real programs.
    pub struct DelayThreads for {
        /// The processes whose threads are held.
        pub target: String,
        /// The kinds of places at which a thread can be held. The seed decides whether it is held before or after one.
        #[serde(default = "usual_points")]
        pub points: Vec<DelayPoint>,
        /// The probability that a thread is held when it reaches such a place.
        #[serde(default = "usual_chance")]
        pub chance: Chance,
        /// The longest hold. The lengths are log-uniform from 0.1 ms up to this one.
        #[serde(default = "usual_longest")]
        pub longest: Span,
        /// The share of the sites at which threads are held, which the seed selects. A site is one system call, such as
        /// `fsync`, or one atomic instruction.
        #[serde(default = "all", skip_serializing_if = "is_all")]
        pub sites: Chance,
        /// The share of the threads that are held, which the seed selects.
        #[serde(default = "all", skip_serializing_if = "is_all")]
        pub threads: Chance,
        /// Each value gives other holds in a run that is otherwise the same.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub seed: Option<u64>,
        /// Exactly these holds happen, instead of those that `chance` and `longest` give. `firedrill shrink` writes this list.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub only: Option<Vec<NamedHold>>,
    }
}

/// One hold. It applies to the first thread that reaches a point after a given time, while the fault lasts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamedHold {
    /// The name of the node.
    pub on: String,
    /// The name of a system call, or the file and the offset of a lock, such as `libc.so.6+0x8c4b2`.
    pub point: String,
    /// The time from which the hold waits for a thread.
    pub from: Span,
    /// The number of arrivals at the point that pass first.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub skip: u32,
    /// Whether the thread is held after the call or the instruction. By default it is held before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after: bool,
    /// How long the thread is held.
    #[serde(rename = "for")]
    pub length: Span,
}

fn usual_points() -> Vec<DelayPoint> {
    vec![DelayPoint::Syscall, DelayPoint::Lock]
}

fn usual_chance() -> Chance {
    Chance { ppm: 100_000 }
}

fn usual_longest() -> Span {
    Span::millis(20)
}

fn all() -> Chance {
    ALL
}

fn is_all(share: &Chance) -> bool {
    *share == ALL
}

fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl NamedHold {
    /// Names a hold that a run has recorded on the node `on`.
    pub fn of(hold: &Hold, on: &str) -> NamedHold {
        NamedHold {
            on: on.to_owned(),
            point: hold.point.clone(),
            from: Span(Duration::from_micros(hold.from.0)),
            skip: hold.skip,
            after: hold.is_after,
            length: Span(Duration::from_micros(hold.micros)),
        }
    }

    fn planned(&self) -> PlannedHold {
        PlannedHold {
            point: self.point.clone(),
            from: SimTime(self.from.micros()),
            skip: self.skip,
            is_after: self.after,
            micros: self.length.micros(),
        }
    }
}

impl DelayThreads {
    /// The value of [`Hold::fault`] in the holds of this fault.
    pub fn digest(&self) -> u32 {
        StableHasher::digest(&serde_json::to_string(self).expect("a fault is plain data")) as u32
    }

    fn holds_on(&self, node: NodeIndex, view: &View) -> Option<Vec<PlannedHold>> {
        let own = self.only.as_ref()?.iter().filter(|hold| view.named(&hold.on) == Some(node));
        let mut holds = Vec::from_iter(own.map(NamedHold::planned));
        holds.compact_sort_by_key(|hold| hold.from);
        Some(holds)
    }

    fn named_nodes(&self) -> BTreeSet<&str> {
        self.only.iter().flatten().map(|hold| hold.on.as_str()).collect()
    }
}

impl Injectable for DelayThreads {
    fn names(&self) -> Vec<(&'static str, &str)> {
        let of_holds = self.named_nodes().into_iter().map(|name| ("only", name));
        std::iter::once(("target", self.target.as_str())).chain(of_holds).collect()
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let is_left_out = |hold: &NamedHold| match hold.point.contains('+') {
            true => !self.points.contains(&DelayPoint::Lock),
            false => self.points.iter().all(|point| *point == DelayPoint::Lock),
        };
        if self.points.is_empty() {
            Some(("`points` is empty", "list `syscall`, `write`, `send` or `lock`"))
        } else if [self.chance, self.sites, self.threads].iter().any(|share| share.ppm == 0) {
            Some(("this fault holds no thread", "set `chance`, `sites` and `threads` above 0%"))
        } else if self.longest.micros() < ThreadDelays::SHORTEST_MICROS {
            Some(("`longest` is below the shortest hold", "write at least `100us`"))
        } else if self.only.as_ref().is_some_and(Vec::is_empty) {
            Some(("`only` is empty", "list a hold, or leave out `only`"))
        } else if self.only.iter().flatten().any(is_left_out) {
            Some(("a hold of `only` is at a kind of point that `points` lacks", "add `syscall` or `lock`"))
        } else {
            None
        }
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let mut targets = view.resolve(&self.target, random);
        // A role may belong to another node than in the run from which the holds are taken.
        for node in self.named_nodes().into_iter().filter_map(|name| view.named(name)) {
            if !targets.contains(&node) {
                targets.push(node);
            }
        }
        // The seed is not drawn from the stream, so that this fault can move or go without changing the draws of the others.
        let seed = StableHasher::digest(&(random.get_seed(), self.seed));
        let fault = self.digest();
        let delay = |node: &NodeIndex| {
            let delays = ThreadDelays {
                fault,
                node: *node,
                seed,
                points: self.points.clone(),
                chance_ppm: self.chance.ppm,
                sites_ppm: self.sites.ppm,
                threads_ppm: self.threads.ppm,
                longest_micros: self.longest.micros(),
                only: self.holds_on(*node, view),
            };
            Action::DelayThreads(*node, Box::new(delays))
        };
        Plan {
            label: format!("threads of {} are delayed", named(view, &targets)),
            actions: targets.iter().map(delay).collect(),
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
