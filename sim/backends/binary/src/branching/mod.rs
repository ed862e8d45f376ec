//! Lets many runs share one start of their servers, and whatever else they have in common.
//!
//! A run begins by reading the `tape` of earlier runs, with no program running. At its first input that no tape has, the `player`
//! copies the latest snapshot on the way, repeats the few steps since, and goes on with that world. It leaves a new snapshot
//! there, because searches tend to vary the same moment again. `run` presents all this to the harness as an ordinary world.
//!
//! A start has snapshots before the clients join, before the first fault, and wherever a run had to repeat more than two
//! simulated seconds. Its second seed adds a snapshot before the first operation. Drills with the same first fault follow each
//! other and share a snapshot at its end, which is dropped when a different first fault runs. A start keeps at most five
//! snapshots, or nine in a search for bugs.
//!
//! Only the thread that has started a process may trace it. Each start therefore has its own *snapshot thread*, to which jobs
//! hand their runs. The first starts of all stores of a project continue from one survey, and so share a thread.
//! A newly found busy loop that counts its iterations discards the snapshots of that start, because they lack
//! its breakpoint.

mod player;
mod run;
mod tape;

use crate::world::{Clients, Discovered, Servers, Snapshot};
use crate::{Branching, Error, ProgramWorld, Report, Reuse};
use firedrill_contract::terms::CompactSort;
use player::Player;
use std::rc::{Rc, Weak};
use tape::{Input, Tape};

/// In a search for bugs, a start keeps this many snapshots beside its first, and drops the one that was unused for longest.
const LATER_SNAPSHOTS_OF_SEARCH: usize = 8;
/// Drills with a common beginning follow each other, so they seldom return to an old snapshot.
const LATER_SNAPSHOTS_OF_DRILLS: usize = 4;

/// The runs that are expected to use a snapshot, which decides when it is dropped.
#[derive(Clone, Copy)]
enum Audience {
    AnyRun,
    /// The drills that have the same first fault.
    Group,
    NextTwig,
}

/// The snapshots of one start.
#[derive(Default)]
pub(crate) struct Store {
    identity: String,
    /// Each with the steps that lead to it. The first has none, and the others are in the order of their last use.
    snapshots: Vec<(Rc<Tape>, Snapshot)>,
    last_run: Rc<Tape>,
    last_trunk: Rc<Tape>,
    /// The steps to the snapshot that the last twig has left. The next twig's snapshot replaces it.
    last_fork: Weak<Tape>,
    /// The steps to the snapshots that serve only a group of drills with one first fault. Those drills follow each other.
    of_group: Vec<Weak<Tape>>,
    later_snapshots_max: usize,
    bytes_max: u64,
    discovered: Option<Discovered>,
}

impl Store {
    pub(crate) fn bytes(&self) -> u64 {
        let of_tape = |tape: &Tape| tape.iter().map(|step| step.bytes() as u64).sum::<u64>();
        self.snapshots.iter().map(|(tape, snapshot)| snapshot.bytes() + of_tape(tape)).sum::<u64>()
            + of_tape(&self.last_run)
            + of_tape(&self.last_trunk)
            + self.discovered.as_ref().map_or(0, Discovered::bytes)
    }

    pub(crate) fn discover(&mut self, servers: Servers) -> Result<Report, Error> {
        *self = Store { discovered: self.discovered.take(), ..Store::default() };
        servers.discover(&mut self.discovered)
    }

    pub(crate) fn of_same_survey(&self) -> Option<Store> {
        Some(Store { discovered: Some(self.discovered.as_ref()?.shared()?), ..Store::default() })
    }

    fn has_memory(&self) -> bool {
        let next = self.snapshots.last().map_or(0, |(_, snapshot)| snapshot.bytes());
        self.bytes() + next <= self.bytes_max
    }

    fn has_room(&self) -> bool {
        self.snapshots.len() <= self.later_snapshots_max && self.has_memory()
    }

    /// Drops the snapshots of the groups that are over, because a run has come to this first fault.
    fn begin_first_fault(&mut self, fault: &Input) {
        let is_over = |tape: &Rc<Tape>| {
            self.of_group.iter().any(|own| own.as_ptr() == Rc::as_ptr(tape))
                && tape::first_fault(tape).is_some_and(|own| own != fault)
        };
        self.snapshots.retain(|(tape, _)| !is_over(tape));
        self.of_group.retain(|tape| tape.strong_count() > 0);
    }

    fn add(&mut self, tape: Tape, snapshot: Snapshot, audience: Audience) {
        let tape = Rc::new(tape);
        match audience {
            Audience::AnyRun => {}
            Audience::Group => self.of_group.push(Rc::downgrade(&tape)),
            Audience::NextTwig => {
                let replaced = std::mem::replace(&mut self.last_fork, Rc::downgrade(&tape));
                self.snapshots.retain(|(own, _)| Rc::as_ptr(own) != replaced.as_ptr());
            }
        }
        while self.snapshots.len() > 1 && !self.has_room() {
            self.snapshots.remove(1);
        }
        self.snapshots.push((tape, snapshot));
    }

    /// Returns the latest snapshot on a way, and the number of steps before it.
    fn latest_on(&mut self, way: &Tape) -> (usize, &Snapshot) {
        // Runs share a step only if they share all earlier ones.
        let is_on_way = |tape: &Tape| {
            tape.last().is_none_or(|last| way.get(tape.len() - 1).is_some_and(|step| Rc::ptr_eq(step, last)))
        };
        // All snapshots on the way count as used, and the early ones most, because they serve more runs.
        self.snapshots[1..]
            .compact_sort_by_key(|(tape, _)| is_on_way(tape).then_some(std::cmp::Reverse(tape.len())));
        let on_way = self.snapshots.iter().filter(|(tape, _)| is_on_way(tape));
        on_way
            .map(|(tape, it)| (tape.len(), it))
            .max_by_key(|(steps, _)| *steps)
            .expect("the first is on every way")
    }

    pub(crate) fn run(
        &mut self,
        (servers, clients): (Servers, Clients),
        branching: &Branching,
    ) -> Result<Box<dyn ProgramWorld + '_>, Error> {
        let identity = branching.deployment.as_ref().map(|deployment| servers.identity() + deployment);
        let mut world = None;
        if identity.as_ref() != Some(&self.identity) || self.snapshots.is_empty() {
            let discovered = self.discovered.take();
            *self = Store { identity: identity.unwrap_or_default(), discovered, ..Store::default() };
            world = Some(servers.start(Some(&mut self.discovered))?);
        }
        self.bytes_max = branching.bytes_max;
        self.later_snapshots_max = match branching.reuse {
            Reuse::Unknown => LATER_SNAPSHOTS_OF_DRILLS,
            Reuse::Schedule | Reuse::Trunk | Reuse::Twig => LATER_SNAPSHOTS_OF_SEARCH,
        };
        let player = Player::new(self, world, clients, branching);
        Ok(Box::new(run::Run::new(player, branching)))
    }
}
