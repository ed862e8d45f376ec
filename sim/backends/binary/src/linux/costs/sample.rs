//! Charges the marks of the sample. The stages of a copy overlap, so the slowest of them sets its pace.
//!
//! The sample is no larger than the buffers on its way. A connection is therefore slowed at its sender, which would otherwise be done
//! at once, and would give up on a receiver that still has minutes to go. It refuses writes meanwhile, so no event loop stands still.

use super::{PAUSE_MAX, nanos};
use crate::data::{BYTES_PER_MARK, Costs, DIGITS, MARK};
use crate::linux::abi::Buffers;
use crate::linux::calls::Call;
use crate::linux::clocks::Alarm;
use crate::linux::files::Kind;
use crate::linux::{FileId, Linux, ProcessId, SECOND};
use firedrill_checkers::record::data::WorkKind;
use firedrill_simulator::shared::net::SocketId;
use memchr::memmem;
use std::collections::BTreeSet;
use std::rc::Rc;

/// One send takes the marks of this much time, and at least one.
const SEND_STEP: u64 = SECOND / 20;

/// No copy begins with a send of at most this size, so the fast path can serve the small talk of a server.
const SMALL_SEND: usize = BYTES_PER_MARK / 2;

/// The marks that have passed through an open file or a connection.
#[derive(Clone, Default)]
pub struct Passage {
    /// Each counts once, because the free pages of a database may repeat it.
    seen: BTreeSet<u16>,
    /// The connection takes no bytes until its alarm.
    pub is_held: bool,
}

/// Returns the position and the number of each mark.
fn marks(bytes: &[u8]) -> impl Iterator<Item = (usize, u16)> {
    memmem::find_iter(bytes, MARK).filter_map(|at| {
        let digits = bytes.get(at + MARK.len()..)?.get(..DIGITS)?;
        Some((
            at,
            digits
                .iter()
                .rev()
                .fold(0, |number, digit| number << 5 | u16::from(digit.wrapping_sub(b'0') & 31)),
        ))
    })
}

impl Costs {
    fn rate_of_sends(&self) -> u64 {
        self.disk.min(self.link).min(self.copy.unwrap_or(u64::MAX))
    }

    fn is_log(&self, file: &Kind) -> bool {
        matches!(file, Kind::Regular { path, .. } if self.logs.iter().any(|part| memmem::find(path, part.as_bytes()).is_some()))
    }
}

impl Linux {
    fn sample(&self) -> Option<Rc<Costs>> {
        self.meter.costs.as_ref().filter(|it| it.weight > 0).cloned()
    }

    /// Whether reads of files are searched for marks, so that the fast path must not serve them.
    pub(in crate::linux) fn has_sample(&self) -> bool {
        self.sample().is_some()
    }

    /// Whether the connections of this node are searched too.
    fn holds_sample(&self, node: usize) -> bool {
        self.sample().is_some_and(|it| !it.other_nodes.contains(&node))
    }

    /// The bytes that the fast path may send on a connection. With none, it must not read from it either.
    pub(in crate::linux) fn room_without_marks(
        &self,
        process: ProcessId,
        descriptor: i32,
        socket: SocketId,
    ) -> usize {
        let room = self.net.room(socket);
        let process = &self.processes[process];
        if !self.holds_sample(process.node) {
            return room;
        }
        let is_unmarked =
            process.descriptors.get(descriptor).is_some_and(|it| self.files[it.file].passage.seen.is_empty());
        if is_unmarked && marks(self.net.unread(socket)).next().is_none() { room.min(SMALL_SEND) } else { 0 }
    }

    fn new_marks(&mut self, id: FileId, bytes: &[u8]) -> u64 {
        marks(bytes).filter(|(_, number)| self.files[id].passage.seen.insert(*number)).count() as u64
    }

    /// Lets a server that loads the sample read one mark at a time, so that it answers its clients in between.
    pub(in crate::linux) fn shorten_read(&self, call: &Call, id: FileId, buffers: Buffers) -> Buffers {
        let is_loading = !self.files[id].passage.seen.is_empty()
            && self.sample().is_some_and(|it| it.load.is_some() && self.is_server(&it, call.process))
            && (self.threads[call.thread].debt.undecided > 0 || !self.files[id].is_socket());
        if is_loading { buffers.first(BYTES_PER_MARK) } else { buffers }
    }

    /// Charges the bytes that a call has just read from a file or a socket.
    pub(in crate::linux) fn weigh_input(
        &mut self,
        call: &Call,
        id: FileId,
        buffers: &Buffers,
        length: usize,
    ) {
        let Some(costs) = self.sample().filter(|_| length >= MARK.len()) else { return };
        let is_server = self.is_server(&costs, call.process);
        let is_socket = self.files[id].is_socket();
        if is_socket && !is_server {
            return;
        }
        let count = self.new_marks(id, &buffers.read(length).unwrap_or_default());
        let is_log = costs.is_log(&self.files[id].kind);
        let debt = &mut self.threads[call.thread].debt;
        debt.has_read_log = if count > 0 { is_log } else { debt.has_read_log };
        let (kind, count, rate) = match (is_server, costs.load, costs.import) {
            _ if count == 0 || is_log => return,
            (true, Some(rate), _) => {
                (WorkKind::Load, std::mem::replace(&mut debt.undecided, count), rate.min(costs.disk))
            }
            (true, None, Some(rate)) if is_socket => (WorkKind::Import, count, rate.min(costs.disk)),
            (true, ..) => return,
            (false, ..) => {
                // The thread passes these bytes on while the disk is reading, and waits only for those before.
                let from = debt.read_at.max(self.now);
                debt.read_at = from + nanos(count * costs.weight, costs.disk);
                let time = from..debt.read_at;
                self.note_work(call.process, (WorkKind::Copy, false), count * costs.weight, time)
                    .is_only_read = true;
                return self.hold_until(call.thread, from);
            }
        };
        if count > 0 {
            let time = self.charge(call.thread, count * costs.weight, rate);
            self.hold_until(call.thread, time.end);
            self.note_work(call.process, (kind, false), count * costs.weight, time);
        }
    }

    /// Charges the bytes that a call has just written to a file or a pipe.
    pub(in crate::linux) fn weigh_output(&mut self, call: &Call, id: FileId, bytes: &[u8]) {
        self.begin_logged_steps(call, bytes);
        let Some(costs) = self.sample() else { return };
        let is_server = self.is_server(&costs, call.process);
        let kind = &self.files[id].kind;
        let is_file = matches!(kind, Kind::Regular { .. });
        // With TLS, a server's own pipe is the last place that shows the marks of a copy.
        if is_server && costs.load.is_none()
            || costs.is_log(kind)
            || !(is_file || is_server && costs.is_encrypted)
        {
            return;
        }
        let bytes = self.new_marks(id, bytes) * costs.weight;
        if bytes == 0 {
            return;
        }
        // A tool that has a connection and has read no sample from a file gets it over the network, which TLS may hide.
        let mut files =
            self.processes[call.process].descriptors.open().map(|(_, it)| &self.files[it.file].kind);
        let is_fetched = !is_server
            && self.threads[call.thread].debt.read_at == 0
            && files.any(|it| matches!(it, Kind::Tcp(_)));
        drop(files);
        let rate = match costs.copy.filter(|_| is_server) {
            _ if costs.is_encrypted || is_fetched => costs.rate_of_sends(),
            own => costs.disk.min(own.unwrap_or(u64::MAX)),
        };
        let cost = nanos(bytes, rate);
        let debt = &mut self.threads[call.thread].debt;
        let busy = &self.meter.busy;
        // Real bytes would have been written while the thread was waiting for them.
        let awaited_since = if busy.end + PAUSE_MAX >= self.now { busy.start } else { self.now };
        let from = debt.written_at.max(awaited_since).max(self.now.saturating_sub(cost));
        let is_from_memory = std::mem::take(&mut debt.undecided) == 0 && is_server && is_file;
        debt.written_at = from + cost;
        self.hold_until(call.thread, from + cost);
        let kind = if is_from_memory { WorkKind::Save } else { WorkKind::Copy };
        self.note_work(call.process, (kind, true), bytes, from..from + cost).is_replication |=
            is_server && !is_from_memory;
    }

    /// Returns how many of these bytes a connection takes now.
    pub(in crate::linux) fn sendable(
        &self,
        call: &Call,
        (id, socket): (FileId, SocketId),
        bytes: &[u8],
    ) -> usize {
        let Some(costs) = self.sample().filter(|_| self.holds_sample(call.node)) else { return bytes.len() };
        let passage = &self.files[id].passage;
        if self.net.room(socket) == 0 {
            return bytes.len();
        } else if passage.is_held {
            return 0;
        } else if self.threads[call.thread].debt.has_read_log {
            return bytes.len();
        }
        let count = (SEND_STEP / nanos(costs.weight, costs.rate_of_sends()).max(1)).max(1);
        marks(bytes)
            .filter(|(_, number)| !passage.seen.contains(number))
            .nth(count as usize)
            .map_or(bytes.len(), |(at, _)| at)
    }

    /// Charges the bytes that a call has just sent.
    pub(in crate::linux) fn weigh_sent(&mut self, call: &Call, id: FileId, bytes: &[u8]) {
        self.charge_send(call.thread, bytes.len());
        let is_small_talk = bytes.len() <= SMALL_SEND && self.files[id].passage.seen.is_empty();
        let counts =
            !is_small_talk && self.holds_sample(call.node) && !self.threads[call.thread].debt.has_read_log;
        let Some(costs) = self.sample().filter(|_| counts) else { return };
        let bytes = self.new_marks(id, bytes) * costs.weight;
        if bytes > 0 {
            let cost = nanos(bytes, costs.rate_of_sends());
            self.threads[call.thread].debt.undecided = 0;
            self.files[id].passage.is_held = true;
            self.set_timer(call.node, self.monotonic(call.node) + cost, Alarm::Sent(id));
            let peer =
                if let Kind::Tcp(socket) = self.files[id].kind { self.net.connection(socket) } else { None };
            let is_peer = |node: &usize| {
                *node != call.node && peer.and_then(|it| it.peer) == Some(self.nodes[*node].host)
            };
            let is_replication = costs.data_nodes.iter().any(is_peer);
            self.note_work(call.process, (WorkKind::Copy, true), bytes, self.now..self.now + cost)
                .is_replication |= is_replication;
        }
    }

    pub(in crate::linux) fn release_connection(&mut self, id: FileId) {
        if let Some(file) = self.files.get_mut(id)
            && let Kind::Tcp(socket) = file.kind
        {
            file.passage.is_held = false;
            self.notify(crate::linux::waiting::Channel::Socket(socket));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::{MARKS_PER_VALUE, VALUES_MAX, sample_value};

    #[test]
    fn each_kibibyte_of_the_sample_has_a_mark_with_a_number_of_its_own() {
        for value in [0, 1, VALUES_MAX - 1] {
            let expected = (0..MARKS_PER_VALUE)
                .map(|at| (at as usize * BYTES_PER_MARK, (value * MARKS_PER_VALUE + at) as u16));
            assert!(marks(sample_value(value).as_bytes()).eq(expected));
        }
    }
}
