//! Charges the declared data by the marks of its sample. The stages of a copy overlap, so the slowest of them sets its pace.
//!
//! The sample is no larger than the buffers on its way. A connection is therefore throttled at its sender, which would otherwise be done
//! at once, and would give up on a receiver that still has minutes to go. The connection refuses writes meanwhile, and the thread gets
//! no delay, so an event loop keeps serving its other clients.

use super::marks::{self, SeenMarks};
use super::{Direction, Throughput};
use crate::data::{BYTES_PER_MARK, Costs, MARK};
use crate::linux::abi::Buffers;
use crate::linux::calls::Call;
use crate::linux::clocks::Alarm;
use crate::linux::exec::Exec;
use crate::linux::files::Kind;
use crate::linux::true_time::{TrueTime, nanos_of};
use crate::linux::waiting::Channel;
use crate::linux::{FileId, Linux, ProcessId};
use firedrill_checkers::record::data::WorkKind;
use firedrill_contract::units::Bytes;
use firedrill_simulator::shared::net::SocketId;
use memchr::memmem;
use std::rc::Rc;
use std::time::Duration;

/// One send takes as many marks as pass in this time, and at least one.
const SEND_QUANTUM: Duration = Duration::from_millis(50);

/// No copy begins with a send of at most this many bytes, so the fast path can serve the short messages of a server.
const SMALL_SEND: usize = BYTES_PER_MARK / 2;

/// The state of the model for one open file or connection.
#[derive(Clone, Default)]
pub struct FileCosts {
    seen: SeenMarks,
    /// Whether the connection accepts no bytes until its [`Alarm::Sent`].
    pub is_throttled: bool,
}

/// One thread's use of the sample.
#[derive(Clone, Copy, Default)]
pub(super) struct Progress {
    /// The new marks of its last read. Only its next call shows whether it loads them or passes them on.
    undecided_marks: u64,
    /// Whether the last marks that it has read came from a log.
    has_read_log: bool,
    /// The time at which the disk has finished its reads of marks, if it has read any as a tool.
    reads_end_at: Option<TrueTime>,
    /// The time at which the disk has finished its writes of marks.
    writes_end_at: TrueTime,
}

impl Costs {
    /// The declared data for which this many marks stand.
    fn size_of(&self, marks: u64) -> Bytes {
        Bytes(marks * self.weight)
    }

    /// The pace of a copy that goes from a disk through the server to the network.
    fn send_throughput(&self) -> Throughput {
        self.disk_throughput().min(Throughput(self.link)).limited_by(self.copy.map(Throughput))
    }

    fn is_log(&self, file: &Kind) -> bool {
        self.logs.iter().any(|part| has_in_path(file, part))
    }

    /// The pace at which a server that keeps its data in memory loads this file or connection.
    fn load_throughput_of(&self, file: &Kind) -> Option<Throughput> {
        let tail = self.tail.as_ref().filter(|it| has_in_path(file, &it.after));
        Some(self.load_throughput()?.limited_by(tail.map(|it| Throughput(it.load))))
    }
}

fn has_in_path(file: &Kind, part: &str) -> bool {
    matches!(file, Kind::Regular { path, .. } if memmem::find(path, part.as_bytes()).is_some())
}

impl Linux {
    /// The costs, if they apply already and a sample stands for the data.
    fn sample(&self) -> Option<Rc<Costs>> {
        self.costs.active.as_ref().filter(|it| it.weight > 0).cloned()
    }

    /// As [`Linux::sample`], but only if this node may hold the sample. The connections of other nodes are not searched.
    fn sample_on(&self, node: usize) -> Option<Rc<Costs>> {
        self.sample().filter(|it| !it.other_nodes.contains(&node))
    }

    /// Whether a connection carries only the recent writes of a group. Galera sends those to a joiner after its state transfer, and
    /// the sample is recent enough to be among them.
    fn is_of_group(&self, costs: &Costs, id: FileId) -> bool {
        let Kind::Tcp(socket) = self.files[id].kind else { return false };
        let ends = [self.net.local_address(socket), self.net.peer_address(socket)];
        ends.into_iter().flatten().any(|end| costs.group_ports.contains(&end.port()))
    }

    /// Whether reads of files are searched for marks, so that the fast path must not serve them.
    pub(in crate::linux) fn has_sample(&self) -> bool {
        self.sample().is_some()
    }

    /// Gives the server the arguments that fit it to the sample.
    pub(in crate::linux) fn add_arguments_for_sample(&self, node: usize, exec: &mut Exec) {
        if let Some(costs) = &self.costs.active
            && costs.is_server(node, &exec.path)
        {
            exec.arguments.extend(costs.arguments.iter().map(|word| word.clone().into_bytes()));
        }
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
        if self.sample_on(process.node).is_none() {
            return room;
        }
        let is_unmarked =
            process.descriptors.get(descriptor).is_some_and(|it| self.files[it.file].costs.seen.is_empty());
        if is_unmarked && marks::find(self.net.unread(socket)).next().is_none() {
            room.min(SMALL_SEND)
        } else {
            0
        }
    }

    /// Lets a server that loads the sample read one mark at a time, so that it answers its clients in between.
    pub(in crate::linux) fn shorten_read(&self, call: &Call, id: FileId, buffers: Buffers) -> Buffers {
        let is_loading = !self.files[id].costs.seen.is_empty()
            && self.sample().is_some_and(|it| it.load.is_some() && self.is_server(&it, call.process))
            && (self.threads[call.thread].costs.sample.undecided_marks > 0 || !self.files[id].is_socket());
        if is_loading { buffers.first(BYTES_PER_MARK) } else { buffers }
    }

    /// Charges the marks that a call has just read from a file or a socket.
    pub(in crate::linux) fn charge_marks_read(
        &mut self,
        call: &Call,
        id: FileId,
        buffers: &Buffers,
        length: usize,
    ) {
        let Some(costs) = self.sample() else { return };
        let is_server = self.is_server(&costs, call.process);
        let is_socket = self.files[id].is_socket();
        // The sender sets the pace at which a tool receives.
        if length < MARK.len() || is_socket && !is_server || self.is_of_group(&costs, id) {
            return;
        }
        let marks = self.files[id].costs.seen.add(&buffers.read(length).unwrap_or_default());
        if marks == 0 {
            return;
        }
        let progress = &mut self.threads[call.thread].costs.sample;
        progress.has_read_log = costs.is_log(&self.files[id].kind);
        if progress.has_read_log {
            return;
        }

        if !is_server {
            self.charge_read_of_tool(call, costs.size_of(marks), costs.disk_throughput());
        } else if let Some(throughput) = costs.load_throughput_of(&self.files[id].kind) {
            // The server reads on without having passed the marks of its previous read on, so it has loaded those.
            let loaded = std::mem::replace(&mut progress.undecided_marks, marks);
            if loaded > 0 {
                self.charge_work(call, WorkKind::Load, costs.size_of(loaded), throughput);
            }
        } else if is_socket && let Some(rate) = costs.import {
            let throughput = Throughput(rate).min(costs.disk_throughput());
            self.charge_work(call, WorkKind::Import, costs.size_of(marks), throughput);
        }
    }

    /// A tool such as `tar` passes bytes on while the disk is reading, so it waits only for its earlier reads.
    fn charge_read_of_tool(&mut self, call: &Call, size: Bytes, disk: Throughput) {
        let now = self.true_time();
        let thread = &mut self.threads[call.thread].costs;
        let start = thread.sample.reads_end_at.map_or(now, |end| end.max(now));
        let end = start + disk.time_for(size);
        thread.sample.reads_end_at = Some(end);
        thread.delay.extend_to(start);
        self.end_slice_if_delayed(call.thread);
        self.log_work(call, WorkKind::Copy, Direction::Input, size, start..end).is_only_read = true;
    }

    /// Charges the marks that a call has just written to a file or a pipe, and the work that a log line triggers.
    pub(in crate::linux) fn charge_marks_written(&mut self, call: &Call, id: FileId, bytes: &[u8]) {
        self.charge_work_of_log_line(call, bytes);
        let Some(costs) = self.sample() else { return };
        let is_server = self.is_server(&costs, call.process);
        let is_file = matches!(self.files[id].kind, Kind::Regular { .. });
        // A server that keeps its data on disk writes its own files all the time.
        if is_server && costs.load.is_none() || costs.is_log(&self.files[id].kind) {
            return;
        }
        // A pipe is free, except that with TLS a server's own pipe is the last place that shows the marks of a copy.
        let hides_copy = is_server && costs.is_encrypted;
        if !is_file && !hides_copy {
            return;
        }
        let marks = self.files[id].costs.seen.add(bytes);
        if marks == 0 {
            return;
        }

        let size = costs.size_of(marks);
        let span = self.write_throughput(&costs, call, is_server).time_for(size);
        let now = self.true_time();
        let thread = &mut self.threads[call.thread].costs;
        // Real data would have been written while the thread was waiting for it, so the write may begin in the past.
        let start = thread.sample.writes_end_at.max(self.costs.work.busy_since(now)).max(now - span);
        let end = start + span;
        thread.sample.writes_end_at = end;
        thread.delay.extend_to(end);
        let passes_marks_on = std::mem::take(&mut thread.sample.undecided_marks) > 0;
        self.end_slice_if_delayed(call.thread);

        let is_from_memory = is_server && is_file && !passes_marks_on;
        let kind = if is_from_memory { WorkKind::Save } else { WorkKind::Copy };
        self.log_work(call, kind, Direction::Output, size, start..end).is_replication |=
            is_server && !is_from_memory;
    }

    fn write_throughput(&self, costs: &Costs, call: &Call, is_server: bool) -> Throughput {
        if costs.is_encrypted || !is_server && self.fetches_sample(call) {
            // TLS may have hidden the marks from the sender, so the writer takes the time of the network too.
            costs.send_throughput()
        } else if is_server {
            costs.disk_throughput().limited_by(costs.copy.map(Throughput))
        } else {
            costs.disk_throughput()
        }
    }

    /// A tool that has a connection, and has read no marks from a file, gets the sample over the network.
    fn fetches_sample(&self, call: &Call) -> bool {
        let mut descriptors = self.processes[call.process].descriptors.open();
        self.threads[call.thread].costs.sample.reads_end_at.is_none()
            && descriptors.any(|(_, it)| matches!(self.files[it.file].kind, Kind::Tcp(_)))
    }

    /// Returns how many of these bytes a connection accepts now.
    pub(in crate::linux) fn sendable(
        &self,
        call: &Call,
        (id, socket): (FileId, SocketId),
        bytes: &[u8],
    ) -> usize {
        let Some(costs) = self.sample_on(call.node) else { return bytes.len() };
        // The network itself blocks or fails such a send.
        if self.net.room(socket) == 0 {
            return bytes.len();
        }
        let connection = &self.files[id].costs;
        if connection.is_throttled {
            return 0;
        }
        if self.threads[call.thread].costs.sample.has_read_log || self.is_of_group(&costs, id) {
            return bytes.len();
        }
        let time_per_mark = costs.send_throughput().time_for(costs.size_of(1));
        let marks = (nanos_of(SEND_QUANTUM) / nanos_of(time_per_mark).max(1)).max(1);
        connection.seen.prefix_with_new(bytes, marks as usize)
    }

    /// Charges the bytes that a call has just sent, and throttles the connection for the time of their marks.
    pub(in crate::linux) fn charge_marks_sent(&mut self, call: &Call, id: FileId, bytes: &[u8]) {
        self.charge_send(call.thread, bytes.len());
        let Some(costs) = self.sample_on(call.node) else { return };
        if self.is_of_group(&costs, id) {
            return;
        }
        let progress = &mut self.threads[call.thread].costs.sample;
        let connection = &mut self.files[id].costs;
        let is_short_message = bytes.len() <= SMALL_SEND && connection.seen.is_empty();
        if is_short_message || progress.has_read_log {
            return;
        }
        let marks = connection.seen.add(bytes);
        if marks == 0 {
            return;
        }

        // The thread has passed the marks of its last read on, so it has not loaded them.
        progress.undecided_marks = 0;
        connection.is_throttled = true;
        let size = costs.size_of(marks);
        let span = costs.send_throughput().time_for(size);
        self.set_timer(call.node, self.monotonic(call.node) + nanos_of(span), Alarm::Sent(id));

        let now = self.true_time();
        let is_replication = self.leads_to_other_data_node(&costs, call.node, id);
        self.log_work(call, WorkKind::Copy, Direction::Output, size, now..now + span).is_replication |=
            is_replication;
    }

    fn leads_to_other_data_node(&self, costs: &Costs, own: usize, id: FileId) -> bool {
        let Kind::Tcp(socket) = self.files[id].kind else { return false };
        let Some(peer) = self.net.connection(socket).and_then(|it| it.peer) else { return false };
        costs.data_nodes.iter().any(|node| *node != own && self.nodes[*node].host == peer)
    }

    /// Lets a connection accept bytes again, unless it has been closed meanwhile.
    pub(in crate::linux) fn end_throttling(&mut self, id: FileId) {
        if let Some(file) = self.files.get_mut(id)
            && let Kind::Tcp(socket) = file.kind
        {
            file.costs.is_throttled = false;
            self.notify(Channel::Socket(socket));
        }
    }
}
