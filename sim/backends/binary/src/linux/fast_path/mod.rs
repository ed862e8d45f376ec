//! The fast path: calls that a guest serves by itself, without stopping. These are reads and writes on TCP sockets, naps, and
//! the calls of the modules below.
//!
//! Before a thread continues, the supervisor puts the unread bytes and the free room of its busiest sockets into the shared
//! page. Patched call sites serve themselves from there and log what they did, and the supervisor replays the log at the
//! thread's next stop. No packet is delivered during a slice, so a run is the same with and without the fast path.

mod answers;
mod interests;
mod own_files;
mod read_ahead;
mod seeks;
mod self_pipes;
mod statistics;

use super::calls::Call;
use super::files::{Descriptor, Kind};
use super::{FileId, Linux, ThreadId};
use crate::guest::Sysno;
use crate::guest::arch::{CALL_LENGTH, common_number};
use crate::guest::layout::{SHARED_SIZE, field, record, slot};
use crate::guest::patch::Trampolines;
use firedrill_simulator::shared::net::{Outlook, SocketId};
use std::collections::BTreeMap;

const SERVED: [Sysno; 5] = [Sysno::read, Sysno::write, Sysno::writev, Sysno::recvfrom, Sysno::sendto];
/// Unwinders recognise a signal frame by the bytes of its return. A new thread or process needs its parent's registers anyway.
const UNPATCHED: [Sysno; 4] = [Sysno::rt_sigreturn, Sysno::clone, Sysno::clone3, Sysno::vfork];
/// A site is patched after this many calls, because patching costs as much as a few of them. If that fails, it is tried again
/// whenever the number has doubled.
const PATCH_AFTER: u32 = 12;
/// The most bytes of one socket that are offered. They are copied at every stop until the guest reads them.
const INPUT_MAX: usize = 16 << 10;
/// Whether the stub can open a file of `/proc`, fill a new epoll instance, and answer `wait4` and `getrusage`.
const HAS_FURTHER_ANSWERS: bool = cfg!(target_arch = "x86_64");

#[derive(Clone)]
pub(super) struct FastPath {
    is_enabled: bool,
    /// The socket behind each slot.
    offered: Vec<SocketId>,
    offered_file: Option<FileId>,
    new_epoll: Option<FileId>,
    /// The content of the file of `/proc` that the thread may open.
    own_text: Option<Vec<u8>>,
}

#[derive(Clone, Default)]
pub struct ProcessState {
    trampolines: Option<Trampolines>,
    /// How often each site has made a call.
    sites: BTreeMap<u64, u32>,
}

#[derive(Clone, Default)]
pub struct ThreadState {
    /// The descriptors that are offered, the most recently needed first.
    descriptors: Vec<i32>,
    habits: answers::Habits,
    reading: Option<read_ahead::Reading>,
    own_file: Option<own_files::OwnFile>,
    /// Whether its last call has waited until its timeout.
    pub(super) has_timed_out: bool,
    /// The descriptor of the epoll instance that its last call has created.
    created_epoll: Option<i32>,
}

impl FastPath {
    pub(super) fn new(is_enabled: bool) -> FastPath {
        FastPath { is_enabled, offered: Vec::new(), offered_file: None, new_epoll: None, own_text: None }
    }
}

impl ProcessState {
    pub(super) fn new(trampolines: u64) -> ProcessState {
        ProcessState { trampolines: Some(Trampolines::new(trampolines)), ..ProcessState::default() }
    }
}

impl ThreadState {
    /// The thread is about to use this descriptor.
    fn favour(&mut self, descriptor: i32) {
        match self.descriptors.iter().position(|known| *known == descriptor) {
            Some(at) => self.descriptors[..=at].rotate_right(1),
            None => {
                self.descriptors.insert(0, descriptor);
                self.descriptors.truncate(field::SLOTS_MAX);
            }
        }
    }
}

impl Linux {
    /// The thread has learnt that this descriptor is ready.
    pub(super) fn expect_use(&mut self, id: ThreadId, descriptor: i32) {
        if self.fast_path.is_enabled && matches!(self.open_at(id, Some(descriptor)), Some((.., Kind::Tcp(_))))
        {
            self.threads[id].fast_path.favour(descriptor);
        }
    }

    /// Looks at a call that has stopped a thread, and patches its site if that is used often.
    pub(super) fn consider_patching(&mut self, call: &Call) {
        if !self.fast_path.is_enabled {
            return;
        }
        let id = call.thread;
        let owner = call.process;
        if SERVED.iter().any(|served| served.id() as u64 == call.number) {
            self.expect_use(id, call.arguments[0] as i32);
        }
        self.learn_habits(call);
        let thread = &mut self.threads[id];
        let process = &mut self.processes[owner];
        // A site that is not patched would not take the offer.
        thread.fast_path.reading = match read_ahead::Reading::after(call, thread.fast_path.reading) {
            Some(reading) if thread.tracee.next_instruction().is_none() => Some(reading),
            _ => None,
        };
        let Some(returns_to) = thread.tracee.next_instruction() else { return };
        // Memory that is only borrowed belongs to another process.
        if process.borrows_memory {
            return;
        }
        let calls = process.fast_path.sites.entry(returns_to).or_default();
        *calls = calls.saturating_add(1);
        let is_due = (*calls).is_multiple_of(PATCH_AFTER) && (*calls / PATCH_AFTER).is_power_of_two();
        if !is_due {
            return;
        }
        let Some(trampolines) = &mut process.fast_path.trampolines else { return };
        let memory = thread.tracee.memory();
        if !UNPATCHED.iter().any(|it| it.id() as u64 == call.number)
            && trampolines.patch_in_place(memory, returns_to, call.number).is_some()
        {
            *calls = u32::MAX;
        // A signal frame may hold the old return address.
        } else if process.signal_frames == 0
            && let Some(moved_to) = trampolines.move_call(memory, returns_to)
        {
            process.fast_path.sites.insert(moved_to, u32::MAX);
            for other in &process.threads {
                // A thread stands behind the call's instruction, or on it if its call is to be repeated.
                let tracee = &mut self.threads[*other].tracee;
                if let Some(distance @ (0 | CALL_LENGTH)) =
                    tracee.next_instruction().map(|next| returns_to.wrapping_sub(next))
                {
                    tracee.jump(moved_to - distance);
                }
            }
        }
    }

    /// Fills the page for a thread that is about to continue.
    pub(super) fn offer(&mut self, id: ThreadId) {
        self.supervisor.page.set(field::LOG_END, field::LOG as u64);
        self.supervisor.page.set(field::FUTEX_WORD, u64::MAX);
        let input = self.offer_sockets(id);
        self.offer_answers(id);
        self.offer_self_pipe(id);
        self.offer_file(id, input);
        self.offer_seek(id);
        if HAS_FURTHER_ANSWERS {
            self.offer_new_epoll(id);
            self.offer_statistics(id);
            self.offer_own_file(id, input);
        }
    }

    /// Fills the slots of the thread's sockets, and returns the end of their unread bytes in the page.
    fn offer_sockets(&mut self, id: ThreadId) -> usize {
        let (edited, epoll) = self.edited_epoll(id).unzip();
        self.supervisor.page.set(field::EDITED_EPOLL, edited.unwrap_or(answers::NONE));
        self.fast_path.offered.clear();
        let thread = &self.threads[id];
        let table = &self.processes[thread.process].descriptors;
        let is_open = self.nodes[thread.node].pauses_at_send.is_none() && !self.watches_sends();
        let descriptors = if is_open { &thread.fast_path.descriptors[..] } else { &[] };
        let has_sample = self.has_sample();
        let mut at = field::SLOTS;
        let mut input = field::INPUT;
        for descriptor in descriptors {
            let Some(Descriptor { file, .. }) = table.get(*descriptor) else { continue };
            let open = &self.files[file];
            let Kind::Tcp(socket) = open.kind else { continue };
            let Some(Outlook { unread, mut room, has_read_closed }) = self.net.outlook(socket) else {
                continue;
            };
            if has_sample {
                room = self.room_without_marks(thread.process, *descriptor, socket);
            }
            // Without room the socket is full, or it is not open and has errors to report.
            if room == 0 || open.is_shared() && self.fast_path.offered.contains(&socket) {
                continue;
            }
            let length = unread.len().min(INPUT_MAX).min(field::LOG - input);
            let then = match length < unread.len() {
                true => slot::THEN_MORE,
                false if open.is_nonblocking() && !has_read_closed => slot::THEN_EAGAIN,
                false => slot::THEN_ASK,
            };
            let interest = epoll.and_then(|epoll| self.plain_interest(epoll, (*descriptor, file), open));
            let page = &mut self.supervisor.page;
            if length > 0 {
                page.write(input, &unread[..length]);
            }
            page.set_u32(at + slot::DESCRIPTOR, *descriptor as u32);
            page.set_u32(at + slot::INPUT, input as u32);
            page.set_u32(at + slot::INPUT_LEFT, length as u32);
            page.set_u32(at + slot::THEN, then);
            page.set_u32(at + slot::ROOM, room.min(SHARED_SIZE as usize) as u32);
            page.set_u32(at + slot::INTEREST, interest.map_or(u32::MAX, u32::from));
            self.fast_path.offered.push(socket);
            at += slot::SIZE;
            input += length;
        }
        self.supervisor.page.set(field::SLOTS_END, at as u64);
        input
    }

    /// The word and the timeout of the futex wait at which a thread has just stopped, if the stub has copied them.
    pub(super) fn copied_futex(&self) -> Option<(u32, [u64; 2])> {
        let page = &self.supervisor.page;
        let word = page.get(field::FUTEX_WORD).try_into().ok()?;
        Some((word, [0, 8].map(|at| page.get(field::FUTEX_TIMEOUT + at))))
    }

    /// Takes the stub's copy of the span if there is one, and otherwise reads it at `address`.
    pub(super) fn span_of_sleep(&self, call: &Call, address: u64) -> rustix::io::Result<u64> {
        match self.copied_futex() {
            Some((_, [_, nanos])) if call.number == Sysno::nanosleep.id() as u64 => {
                Ok(nanos.min(super::SECOND))
            }
            _ => super::abi::read_timespec(call.memory, address),
        }
    }

    /// Brings about the effects of the calls that the thread has served by itself.
    pub(super) fn replay_served_calls(&mut self, id: ThreadId) {
        let end = self.supervisor.page.get(field::LOG_END).min(SHARED_SIZE) as usize;
        let mut at = field::LOG;
        while at + record::SIZE <= end {
            let page = &self.supervisor.page;
            let number = common_number(page.get_u32(at + record::NUMBER).into());
            let result = page.get(at + record::RESULT) as i64;
            let detail = page.get_u32(at + record::SLOT) as usize;
            let length = result.max(0) as usize;
            let Some(call) = Sysno::new(number as usize) else { return };
            self.set_now(page.get(at + record::TIME).min(self.now + super::SECOND));
            at += record::SIZE;
            let socket = self.fast_path.offered.get(detail.wrapping_sub(field::SLOTS) / slot::SIZE);
            let mut written = 0;
            match (call, socket.copied()) {
                (Sysno::read, _) if detail == field::FILE_SLOT => self.replay_file_read(id, length),
                (Sysno::read, _) if detail == field::PIPE_INPUT => self.replay_pipe_read(id),
                (Sysno::write, _) if detail == field::PIPE_OUTPUT => written = self.replay_pipe_write(id),
                (Sysno::lseek, _) => self.replay_seek(id, length as u64),
                (Sysno::epoll_ctl, _) if at + record::INTEREST_SIZE <= end => {
                    self.replay_interest(id, detail, at);
                    at += record::INTEREST_SIZE;
                }
                (Sysno::read | Sysno::recvfrom, Some(socket)) => {
                    self.net.consume(socket, length);
                    self.charge_traffic(self.threads[id].node, socket, length);
                }
                (Sysno::write | Sysno::writev | Sysno::sendto, Some(socket)) => {
                    let Some(bytes) = self.supervisor.page.bytes().get(at..at.saturating_add(length)) else {
                        return;
                    };
                    // The room was offered, so the network takes all.
                    let _ = self.net.send(socket, bytes);
                    written = xxhash_rust::xxh3::xxh3_64(bytes);
                    self.charge_send(id, length);
                    self.charge_traffic(self.threads[id].node, socket, length);
                    at += length.next_multiple_of(8);
                }
                _ => self.replay_answer(id, call, detail, length),
            }
            self.digest_call(self.threads[id].node, self.threads[id].tid, (number, result, written));
            self.usage.fast_calls += 1;
        }
    }
}
