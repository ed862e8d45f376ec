//! Records each stop of a dynamic linker with the supervisor's answer, and keeps a copy of the process at the last one.

use super::calls::{Length, Pointers, pointers_of};
use super::copies::Key;
use super::replay::SCRATCH_OUTPUT;
use super::{Mode, Progress};
use crate::guest::arch::{Registers, Roles};
use crate::guest::loader::Plan;
use crate::guest::{Change, Stop, Sysno};
use crate::linux::{Linux, ThreadId};
use linux_raw_sys::general::{PATH_MAX, PROT_WRITE};
use std::io;

/// The linker gets this number for its thread's id. It is a valid id, but its bytes occur in no text and in no aligned address.
const PLACEHOLDER: u32 = 0x2bfe_c1f9;
/// A linker that stops more often gets no copy, which limits the size of a recording.
const STOPS_MAX: usize = 4_096;

/// A stop of the linker.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) stop: Stop,
    pub(super) registers: Registers,
    /// The path that the call reads, with its terminating zero.
    pub(super) path: Vec<u8>,
}

/// All that the supervisor has done to a thread between two of its runs.
#[derive(Clone)]
pub(super) struct Answer {
    pub(super) changes: Vec<Change>,
    pub(super) registers: Registers,
}

/// Each answer leads to the request with the same index. The first answer loads the program.
#[derive(Clone, Default)]
pub(super) struct Recording {
    pub(super) answers: Vec<Answer>,
    pub(super) requests: Vec<Request>,
    /// The addresses at which the copy holds the placeholder.
    pub(super) id_places: Vec<u64>,
}

#[derive(Clone)]
pub(super) struct Recorder {
    pub(super) key: Key,
    pub(super) recording: Recording,
    /// The changes since the last request.
    pub(super) changes: Vec<Change>,
    pub(super) is_repeatable: bool,
}

impl Recording {
    /// About this much memory holds it.
    pub(super) fn bytes(&self) -> u64 {
        let changes: usize = self.answers.iter().flat_map(|answer| &answer.changes).map(Change::bytes).sum();
        let answers = self.answers.capacity() * size_of::<Answer>();
        (answers + changes + self.requests.capacity() * size_of::<Request>()) as u64
    }
}

impl Recorder {
    pub(super) fn new(key: Key, plan: &Plan) -> Recorder {
        Recorder { key, recording: Recording::default(), changes: plan.changes.clone(), is_repeatable: true }
    }
}

/// The pointers of the call at which a thread has stopped. Other stops have none.
pub(super) fn pointers_at(stop: Stop) -> Pointers {
    let Stop::Call { number, arguments } = stop else { return Pointers::default() };
    pointers_of(number, arguments).unwrap_or_default()
}

impl Linux {
    /// The thread has mapped a file that may change or vanish, so its process must not become a copy.
    pub(in crate::linux) fn forbid_copy(&mut self, id: ThreadId) {
        if let Some(Mode::Recording(recorder)) = self.mode_mut(id) {
            recorder.is_repeatable = false;
        }
    }

    /// Adds the output of the call that has just been served to its answer, and hides the thread's id.
    pub(super) fn complete_answer(&mut self, id: ThreadId) -> io::Result<()> {
        let (request, is_replayed) = match self.mode_mut(id) {
            Some(Mode::Recording(recorder)) => (recorder.recording.requests.last(), false),
            Some(Mode::Replaying(replay)) => (replay.last_request(), true),
            _ => return Ok(()),
        };
        let Some(&Request { stop: stop @ Stop::Call { number, arguments }, mut registers, .. }) = request
        else {
            return Ok(());
        };
        let tracee = &mut self.threads[id].tracee;
        let result = *tracee.registers().result() as i64;
        // A call that is about to be repeated has no result.
        if tracee.pc() != *registers.pc() {
            return Ok(());
        }
        if number == Sysno::set_tid_address as u64 {
            tracee.set_result(PLACEHOLDER.into());
        }
        let (address, length) = match pointers_at(stop).output {
            // A replay has other pointers, and would succeed.
            _ if result == -i64::from(rustix::io::Errno::FAULT.raw_os_error()) => {
                self.forbid_copy(id);
                return Ok(());
            }
            Some((at, Length::Result)) if result > 0 => (arguments[at], result as usize),
            Some((at, Length::Fixed(length))) if result == 0 => (arguments[at], length),
            _ => return Ok(()),
        };
        let bytes = tracee.memory().read(if is_replayed { SCRATCH_OUTPUT } else { address }, length)?;
        self.change_guest(id, Change::Write { address, bytes })
    }

    pub(super) fn record_answer(&mut self, id: ThreadId) {
        let registers = *self.threads[id].tracee.registers();
        if let Some(Mode::Recording(recorder)) = self.mode_mut(id) {
            recorder
                .recording
                .answers
                .push(Answer { changes: std::mem::take(&mut recorder.changes), registers });
        }
    }

    /// Adds the stop that a thread has just made to its recording, if it has one.
    pub(super) fn record_request(&mut self, id: ThreadId, stop: Stop) {
        let tracee = &mut self.threads[id].tracee;
        let memory = tracee.memory();
        let registers = *tracee.registers();
        let Some(Mode::Recording(recorder)) = self.mode_mut(id) else { return };
        let path = match (stop, pointers_at(stop).path) {
            (Stop::Call { arguments, .. }, Some(at)) => {
                memory.read_string(arguments[at], PATH_MAX as usize).map(|path| [&path[..], &[0]].concat())
            }
            _ => Ok(Vec::new()),
        };
        recorder.is_repeatable &= path.is_ok() && recorder.recording.requests.len() < STOPS_MAX;
        // A recording that will not be kept needs only its last request.
        if !recorder.is_repeatable {
            recorder.recording = Recording::default();
        }
        recorder.recording.requests.push(Request { stop, registers, path: path.unwrap_or_default() });
    }

    /// Keeps a copy of a process whose linker has finished. Returns the addresses at which the process holds the placeholder.
    pub(super) fn finish_recording(&mut self, id: ThreadId, progress: Progress) -> io::Result<Vec<u64>> {
        let Some(Mode::Recording(recorder)) =
            self.mode_mut(id).map(|mode| std::mem::replace(mode, Mode::Plain))
        else {
            return Ok(Vec::new());
        };
        let id_places = self.places_of_placeholder(id);
        if progress == Progress::Finished
            && recorder.is_repeatable
            && let Some(copies) = &self.loaded_copies
            && copies.borrow_mut().make_room()
        {
            let process = self.supervisor.fork(&mut self.threads[id].tracee, false)?;
            let recording = Recording { id_places: id_places.clone(), ..recorder.recording };
            copies.borrow_mut().insert(recorder.key, process, recording);
        }
        Ok(id_places)
    }

    /// Searches the linker's variables and all anonymous memory. The data of other files could hold the same bytes by chance.
    fn places_of_placeholder(&self, id: ThreadId) -> Vec<u64> {
        let thread = &self.threads[id];
        let is_of_linker =
            |address| thread.linking.as_ref().is_some_and(|it| it.linker.addresses.contains(&address));
        let areas = self.memories[self.processes[thread.process].memory].space.areas();
        let searched = areas.filter(|(range, area)| {
            area.protection & PROT_WRITE != 0 && (area.view.is_none() || is_of_linker(range.start))
        });
        thread.tracee.memory().places_of(PLACEHOLDER, searched.map(|(range, _)| range))
    }
}
