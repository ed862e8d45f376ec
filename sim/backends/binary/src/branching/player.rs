//! Takes the steps of one run, from a tape while that is possible and then in a world.

use super::tape::{self, Input, Tape, TapeStep};
use super::{Audience, Store};
use crate::host;
use crate::world::{BinaryWorld, Clients, Progress};
use crate::{Branching, ProgramWorld, Report, Reuse, Usage};
use firedrill_checkers::record::SimTime;
use firedrill_simulator::activity::{self, Phase};
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// A snapshot costs about as much as this many microseconds of a run, so it must save more.
const WORTH_A_SNAPSHOT: u64 = 2_000_000;
/// A run leaves no snapshot at a fault if it has left one fewer microseconds before, because that one serves as well.
const NEARLY_AT_ONCE: u64 = 100_000;
/// The work of a sweep is spread unevenly over virtual time, so it leaves a snapshot after this much real time.
const TRUNK_SNAPSHOT_AFTER: Duration = Duration::from_millis(500);
const TWIG_SNAPSHOT_AFTER: Duration = Duration::from_millis(60);
/// A tape ends when it takes about this much memory.
const TAPE_BYTES_MAX: usize = 32 << 20;

pub(super) struct Player<'a> {
    store: &'a mut Store,
    clients: Clients,
    state: State,
    tape: Tape,
    tape_bytes: usize,
    pub(super) now: SimTime,
    takes_snapshots: bool,
    shares_first_fault: bool,
    reuse: Reuse,
    /// The real time at which the running world was copied.
    copied_at: Option<Instant>,
    /// Each copy lengthens the time until a trunk's next snapshot, so that a long one does not push its early snapshots out.
    copies: u32,
    /// The time of the last snapshot that this run has left.
    left_snapshot_at: Option<SimTime>,
    /// The cost of the worlds that this run has frozen.
    spent: Usage,
    has_started: bool,
    not_copied: Option<String>,
}

enum State {
    /// These tapes have had all steps so far.
    Reading(Vec<Rc<Tape>>),
    Running(Box<BinaryWorld>),
    Failed(String),
}

impl<'a> Player<'a> {
    /// `started` is the world of a store that has no snapshot yet.
    pub(super) fn new(
        store: &'a mut Store,
        started: Option<BinaryWorld>,
        clients: Clients,
        branching: &Branching,
    ) -> Self {
        let tapes = [&store.last_trunk]
            .into_iter()
            .chain(store.snapshots.iter().map(|(tape, _)| tape))
            .chain([&store.last_run])
            .cloned()
            .collect();
        let mut player = Player {
            has_started: started.is_some(),
            state: started.map_or(State::Reading(tapes), |world| State::Running(world.into())),
            store,
            clients,
            tape: Tape::new(),
            tape_bytes: 0,
            now: SimTime(0),
            takes_snapshots: branching.deployment.is_some(),
            shares_first_fault: branching.shares_first_fault,
            reuse: branching.reuse,
            copied_at: None,
            copies: 0,
            left_snapshot_at: None,
            spent: Usage::default(),
            not_copied: None,
        };
        player.not_copied = player.leave_snapshot(Audience::AnyRun).err();
        player.takes_snapshots &= !player.store.snapshots.is_empty();
        activity::enter(Phase::Running);
        player.step(Input::Join(player.clients.identity()));
        player
    }

    pub(super) fn step(&mut self, input: Input) -> Rc<TapeStep> {
        if matches!(input, Input::Act(..)) && self.is_recording() && tape::first_fault(&self.tape).is_none() {
            self.store.begin_first_fault(&input);
        }
        let step = self.read(&input).unwrap_or_else(|| self.take(input).into());
        // Reading goes on by the length of the tape, and no tape that it reads is longer than the limit allows.
        if self.is_recording() {
            self.tape_bytes += step.bytes();
            self.tape.push(step.clone());
        }
        self.now = step.now;
        step
    }

    fn is_recording(&self) -> bool {
        self.takes_snapshots && self.tape_bytes < TAPE_BYTES_MAX
    }

    fn read(&mut self, input: &Input) -> Option<Rc<TapeStep>> {
        let State::Reading(tapes) = &mut self.state else { return None };
        let at = self.tape.len();
        let step = tapes.iter().filter_map(|tape| tape.get(at)).find(|step| step.answers(input))?.clone();
        tapes.retain(|tape| tape.get(at).is_some_and(|own| Rc::ptr_eq(own, &step)));
        Some(step)
    }

    fn take(&mut self, input: Input) -> TapeStep {
        let repeated = self.catch_up();
        // All seeds of a start come this far, and their client programs have started by now. Most starts have only one seed, so a
        // campaign leaves this snapshot when the second one arrives.
        let is_needed_again =
            repeated.map_or(matches!(self.reuse, Reuse::Trunk | Reuse::Twig), |micros| micros > 0);
        let is_common = matches!(input, Input::Branch(_)) && is_needed_again;
        let has_run_for = |time: Duration| self.copied_at.is_some_and(|at| at.elapsed() >= time);
        let is_worth_it = match self.reuse {
            // The next drill probably needs the snapshot of a group, so that one may replace the oldest.
            Reuse::Unknown | Reuse::Schedule if repeated.is_none() => {
                self.is_parting(&input)
                    && (self.store.has_room() || self.shares_first_fault && self.store.has_memory())
            }
            Reuse::Unknown | Reuse::Schedule => repeated >= Some(WORTH_A_SNAPSHOT),
            Reuse::Trunk => {
                matches!(input, Input::Act(..) | Input::Request(..))
                    && has_run_for(TRUNK_SNAPSHOT_AFTER * self.copies)
            }
            Reuse::Twig => repeated.is_some() && has_run_for(TWIG_SNAPSHOT_AFTER),
        };
        if is_common || is_worth_it {
            let audience = match self.reuse {
                Reuse::Twig if !is_common => Audience::NextTwig,
                Reuse::Unknown if self.shares_first_fault => Audience::Group,
                _ => Audience::AnyRun,
            };
            // Without this snapshot, later runs only have more steps to repeat.
            let _ = self.leave_snapshot(audience);
        }
        match &mut self.state {
            State::Running(world) => TapeStep::take(world, input, &self.clients),
            _ => TapeStep { input, now: self.now, progress: Progress::Ended, happenings: Vec::new() },
        }
    }

    /// The drills of a deployment often differ only from their first fault on, and some only from its end on.
    fn is_parting(&self, input: &Input) -> bool {
        let earlier =
            || self.tape.iter().filter(|it| matches!(it.input, Input::Act(..) | Input::Undo(_))).count();
        match input {
            _ if self.left_snapshot_at.is_some_and(|at| at.0 > 0 && self.now.0 - at.0 < NEARLY_AT_ONCE) => {
                false
            }
            Input::Act(..) | Input::Undo(_) => earlier() <= usize::from(self.shares_first_fault),
            _ => false,
        }
    }

    /// Ends the reading, and returns how many microseconds it had to repeat for that.
    fn catch_up(&mut self) -> Option<u64> {
        let State::Reading(_) = self.state else { return None };
        let (done, snapshot) = self.store.latest_on(&self.tape);
        let copy = host::tolerating(|| snapshot.copy());
        self.continue_with(copy);
        let State::Running(world) = &mut self.state else { return None };
        let differs =
            |it: &&Rc<TapeStep>| !TapeStep::take(world, it.input.clone(), &self.clients).repeats(it);
        if let Some(at) = self.tape[done..].iter().find(differs).map(|step| step.now.0 as f64 / 1e6) {
            world.abandon(format!(
                "the programs did not repeat an earlier run with the same inputs, after {at:.3} s. `firedrill doctor --real` checks whether they are deterministic"
            ));
        }
        Some(self.now.0 - self.tape[..done].last().map_or(0, |step| step.now.0))
    }

    /// Freezes the running world, and goes on with a copy. The error says why it cannot be copied.
    fn leave_snapshot(&mut self, audience: Audience) -> Result<(), String> {
        let mappings = match &self.state {
            State::Running(world) if self.is_recording() && !world.is_over() => world.prepare_snapshot()?,
            // Every other drill would wait for the same failure.
            State::Running(world)
                if self.is_recording() && self.tape.is_empty() && world.has_not_formed() =>
            {
                let Ok(mappings) = world.prepare_snapshot() else { return Ok(()) };
                mappings
            }
            _ => return Ok(()),
        };
        let State::Running(world) = std::mem::replace(&mut self.state, State::Reading(Vec::new())) else {
            unreachable!()
        };
        self.spent += world.report().usage;
        self.left_snapshot_at = Some(self.now);
        let copy = host::tolerating(|| {
            let snapshot = world.freeze(mappings)?;
            let copy = snapshot.copy();
            self.store.add(self.tape.clone(), snapshot, audience);
            copy
        });
        self.continue_with(copy);
        Ok(())
    }

    #[expect(clippy::disallowed_methods, reason = "the places of snapshots change no run")]
    fn continue_with(&mut self, copy: io::Result<BinaryWorld>) {
        self.copied_at = Some(Instant::now());
        self.copies += 1;
        self.state = match copy {
            Ok(world) => State::Running(world.into()),
            Err(error) => State::Failed(error.to_string()),
        };
    }

    /// Asks the world, for which a tape cannot answer.
    pub(super) fn ask<T: Default>(&mut self, question: impl FnOnce(&mut BinaryWorld) -> T) -> T {
        self.catch_up();
        if let State::Running(world) = &mut self.state { question(world) } else { T::default() }
    }

    pub(super) fn report(&mut self) -> Report {
        let mut report = self.ask(|world| world.report());
        report.usage += self.spent;
        report.is_from_snapshot = !self.has_started;
        report.not_copied = self.not_copied.clone();
        if let State::Failed(error) = &self.state {
            report.failed_copy = Some(error.clone());
        }
        report
    }
}

impl Drop for Player<'_> {
    fn drop(&mut self) {
        match &self.state {
            // After an interrupt, the program may exit as soon as its runs have ended.
            _ if std::thread::panicking() => *self.store = Store::default(),
            // The snapshots lack the breakpoint of a new busy loop, and a process that the host has killed would not end again.
            State::Running(world) if !world.is_abandoned() => {
                let kept = if self.reuse == Reuse::Trunk {
                    &mut self.store.last_trunk
                } else {
                    &mut self.store.last_run
                };
                *kept = std::mem::take(&mut self.tape).into()
            }
            State::Reading(_) => {}
            _ => *self.store = Store::default(),
        }
    }
}
