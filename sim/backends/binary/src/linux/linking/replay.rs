//! Makes the recorded calls of a linker for a thread whose real process is a fork of a loaded copy.
//!
//! The copy is valid only if the supervisor answers each call exactly as it did in the recording. That covers every file that the
//! linker has read, mapped or missed, and every breakpoint. At the first difference, a real linker catches up and takes over.

use super::Mode;
use super::calls::OUTPUT_MAX;
use super::copies::Key;
use super::recording::{Recorder, Recording, Request, pointers_at};
use crate::guest::arch::Roles;
use crate::guest::layout::{STACK_SIZE, STACK_TOP};
use crate::guest::loader::Plan;
use crate::guest::{Change, Stop, Tracee};
use crate::linux::{Linux, ThreadId};
use linux_raw_sys::general::PATH_MAX;
use std::io;
use std::rc::Rc;

/// The copy's memory is already in its final state, so replayed calls read and write at the unused end of the stack.
const SCRATCH_PATH: u64 = STACK_TOP - STACK_SIZE;
pub(super) const SCRATCH_OUTPUT: u64 = SCRATCH_PATH + PATH_MAX as u64;
const SCRATCH_SIZE: usize = PATH_MAX as usize + OUTPUT_MAX as usize;

#[derive(Clone)]
pub(super) struct Replay {
    key: Key,
    recording: Rc<Recording>,
    /// The index of the answer that the supervisor is giving, and the number of its changes that it has made.
    answer: usize,
    changes: usize,
}

impl Replay {
    /// The recording must begin with the changes of this plan.
    pub(super) fn new(key: Key, recording: Rc<Recording>, plan: &Plan) -> Replay {
        Replay { key, recording, answer: 0, changes: plan.changes.len() }
    }

    pub(super) fn last_request(&self) -> Option<&Request> {
        self.recording.requests[..self.answer].last()
    }

    /// Whether the recording has this change next. The copy then has it already.
    pub(super) fn accepts(&mut self, change: &Change) -> bool {
        let is_next = self.recording.answers[self.answer].changes.get(self.changes) == Some(change);
        self.changes += usize::from(is_next);
        is_next
    }
}

/// Returns the stop of a request with pointers to the scratch area, and puts its path there.
fn redirect(request: &Request, tracee: &Tracee) -> io::Result<Stop> {
    let Stop::Call { number, mut arguments } = request.stop else { return Ok(request.stop) };
    let pointers = pointers_at(request.stop);
    if let Some(at) = pointers.path {
        tracee.memory().write(SCRATCH_PATH, &request.path)?;
        arguments[at] = SCRATCH_PATH;
    }
    if let Some((at, _)) = pointers.output {
        arguments[at] = SCRATCH_OUTPUT;
    }
    Ok(Stop::Call { number, arguments })
}

impl Linux {
    /// Returns the next recorded stop of a thread, or `None` if its real process must run.
    pub(super) fn replay_next_stop(&mut self, id: ThreadId) -> io::Result<Option<Stop>> {
        let registers = *self.threads[id].tracee.registers();
        let Some(Mode::Replaying(replay)) = self.mode_mut(id) else { return Ok(None) };
        let recording = replay.recording.clone();
        let answer = &recording.answers[replay.answer];
        if answer.registers != registers || answer.changes.len() != replay.changes {
            return self.catch_up(id).map(|()| None);
        }
        let request = &recording.requests[replay.answer];
        replay.answer += 1;
        replay.changes = 0;
        let is_last = replay.answer == recording.answers.len();
        let tracee = &mut self.threads[id].tracee;
        *tracee.registers() = request.registers;
        let stop = redirect(request, tracee)?;
        if is_last {
            tracee.memory().write(SCRATCH_PATH, &[0; SCRATCH_SIZE])?;
            self.finish_linking(id, &recording.id_places)?;
        }
        Ok(Some(stop))
    }

    /// Replaces the fork of a copy with a real linker that has come as far as the replay. That linker gets the recorded answers,
    /// because the simulated kernel has served its calls already. Its recording takes the place of the old one.
    pub(super) fn catch_up(&mut self, id: ThreadId) -> io::Result<()> {
        let Some(Mode::Replaying(replay)) = self.mode_mut(id).cloned() else { return Ok(()) };
        let answers = replay.recording.answers[..replay.answer].to_vec();
        let requests = replay.recording.requests[..replay.answer].to_vec();
        let changes = replay.recording.answers[replay.answer].changes[..replay.changes].to_vec();
        self.loaded_copies.iter().for_each(|copies| copies.borrow_mut().remove(replay.key));

        let blank = self.supervisor.blank_process()?;
        let mut fork = std::mem::replace(&mut self.threads[id].tracee, blank);
        let registers = *fork.registers();
        Tracee::kill_process(&[&fork]);
        for (answer, request) in answers.iter().zip(&requests) {
            self.repeat_changes(id, &answer.changes)?;
            *self.threads[id].tracee.registers() = answer.registers;
            self.run_to_request(id, request)?;
        }
        self.repeat_changes(id, &changes)?;
        *self.threads[id].tracee.registers() = registers;

        let recording = Recording { answers, requests, id_places: Vec::new() };
        if let Some(mode) = self.mode_mut(id) {
            *mode = Mode::Recording(Recorder { key: replay.key, recording, changes, is_repeatable: true });
        }
        Ok(())
    }

    fn repeat_changes(&mut self, id: ThreadId, changes: &[Change]) -> io::Result<()> {
        changes
            .iter()
            .try_for_each(|change| change.apply(&mut self.threads[id].tracee, &mut self.supervisor.page))
    }

    fn run_to_request(&mut self, id: ThreadId, request: &Request) -> io::Result<()> {
        self.usage.stops += 1;
        self.run_real_thread(id)?;
        let mut expected = request.registers;
        if self.threads[id].tracee.pc() != *expected.pc() {
            return Err(io::Error::other("its dynamic linker has acted differently with the same inputs"));
        }
        Ok(())
    }
}
