//! `read`, `write` and their variants, for every kind of file.

use super::sync::Request;
use super::{Call, Halt, Reply};
use crate::linux::abi::Buffers;
use crate::linux::files::{COUNTER_MAX, Kind, TimerFile};
use crate::linux::fs::{Device, InodeId, Target};
use crate::linux::pipes::ATOMIC_WRITE;
use crate::linux::signals::SignalInfo;
use crate::linux::table::cases;
use crate::linux::waiting::{Channel, OnSignal, Timeout};
use crate::linux::{Event, FileId, Linux, PipeId, ProcessId};
use firedrill_simulator::shared::disk::{SECTOR, Scope};
use linux_raw_sys::general::{
    __O_SYNC, IN_ACCESS, IN_MODIFY, O_APPEND, O_DIRECT, O_DSYNC, O_SYNC, POSIX_FADV_NOREUSE, RWF_APPEND,
    RWF_DSYNC, RWF_HIPRI, RWF_SYNC, SEEK_CUR, SEEK_DATA, SEEK_END, SEEK_HOLE, SEEK_SET, SI_USER, SIGPIPE,
};
use linux_raw_sys::net::{MSG_DONTWAIT, MSG_NOSIGNAL, MSG_PEEK};
use rustix::io::Errno;

/// The supervisor holds at most this much of a transfer at once.
pub(super) const CHUNK: usize = 4 << 20;
/// The flags of `preadv2` and `pwritev2` that are simulated, and the flags of `open` that do the same.
const TRANSFER_FLAGS: [(u32, u32); 4] =
    [(RWF_HIPRI, 0), (RWF_DSYNC, O_DSYNC), (RWF_SYNC, O_SYNC), (RWF_APPEND, O_APPEND)];

/// The arguments of `read`, `write` and their variants.
#[derive(Clone, Copy)]
pub(super) struct Transfer {
    descriptor: i32,
    address: u64,
    /// The number of bytes, or of the parts of a vector.
    length: u64,
    is_vector: bool,
    offset: Option<u64>,
    flags: u32,
}

/// The bytes of a write to a regular file.
pub(super) struct Source<'a> {
    pub(super) length: usize,
    pub(super) is_aligned: bool,
    /// Takes the number of bytes to skip, and the most that it may return.
    pub(super) read: &'a dyn Fn(usize, usize) -> Result<Vec<u8>, Errno>,
}

impl Transfer {
    pub(super) fn single(descriptor: i32, address: u64, length: u64) -> Transfer {
        Transfer { descriptor, address, length, is_vector: false, offset: None, flags: 0 }
    }

    pub(super) fn vector(descriptor: i32, address: u64, count: u64) -> Transfer {
        Transfer { is_vector: true, ..Transfer::single(descriptor, address, count) }
    }

    pub(super) fn at(self, offset: u64) -> Transfer {
        Transfer { offset: Some(offset), ..self }
    }

    /// For the calls with flags, the offset -1 means the file's own.
    pub(super) fn with(self, offset: u64, flags: u32) -> Transfer {
        Transfer { offset: (offset != u64::MAX).then_some(offset), flags, ..self }
    }
}

impl Linux {
    /// The file, the buffers and the explicit offset of a transfer.
    fn transfer(&mut self, call: &Call, transfer: Transfer) -> Result<(FileId, Buffers, Option<u64>), Halt> {
        let Transfer { descriptor, address, length, is_vector, offset, flags } = transfer;
        if offset.is_some_and(|offset| (offset as i64) < 0) {
            return Err(Errno::INVAL.into());
        }
        let file = self.file(call, descriptor)?;
        if TRANSFER_FLAGS.iter().fold(flags, |rest, (flag, _)| rest & !flag) != 0 {
            return Err(self.refuse(cases::TRANSFER_WITHOUT_WAIT));
        }
        let can_seek = matches!(
            self.files[file].kind,
            Kind::Regular { .. } | Kind::Text { .. } | Kind::Device(..) | Kind::Directory { .. }
        );
        if offset.is_some() && !can_seek {
            return Err(Errno::SPIPE.into());
        }
        let buffers = match is_vector {
            true => Buffers::vector(call.memory, address, length)?,
            false => Buffers::single(call.memory, address, length),
        };
        if offset.is_some_and(|offset| (offset as i64).checked_add(buffers.len() as i64).is_none()) {
            return Err(Errno::INVAL.into());
        }
        Ok((file, buffers, offset))
    }

    pub(super) fn read(&mut self, call: &mut Call, transfer: Transfer) -> Reply {
        let (id, buffers, at) = self.transfer(call, transfer)?;
        if !self.files[id].can_read() {
            return Err(Errno::BADF.into());
        }
        if transfer.is_vector && buffers.len() == 0 {
            return Ok(0);
        }
        self.check_direct_read(call.node, id, at, &buffers)?;
        if buffers.len() > CHUNK
            && matches!(self.files[id].kind, Kind::Device(Device::Zero | Device::Random, _))
        {
            self.meet(cases::LARGE_READ_OF_DEVICE);
        }
        let buffers = self.shorten_read(call, id, buffers);
        let file = &mut self.files[id];
        let length = match &mut file.kind {
            Kind::Directory { .. } => return Err(Errno::ISDIR.into()),
            Kind::Counter { .. } | Kind::Timer(_) => self.read_count(call, id, &buffers)?,
            Kind::Inotify(_) => self.read_events(call, id, &buffers)?,
            Kind::Signals { mask } => {
                let mask = *mask;
                self.read_signals(call, id, mask, &buffers)?
            }
            Kind::Epoll(_) | Kind::Process(_) | Kind::Path(_) | Kind::Output { .. } => {
                return Err(Errno::INVAL.into());
            }
            _ if buffers.len() == 0 => 0,
            Kind::Regular { inode, offset, .. } => {
                let inode = *inode;
                let start = at.unwrap_or(*offset);
                let length = self.read_regular(call.node, inode, start, &buffers)?;
                if length > 0 {
                    self.report_use(call.node, inode, IN_ACCESS);
                    self.charge_read(call.thread, inode, length);
                    self.charge_marks_read(call, id, &buffers, length);
                }
                // A read at a given position leaves the file's offset alone.
                if at.is_none()
                    && let Kind::Regular { offset, .. } = &mut self.files[id].kind
                {
                    *offset += length as u64;
                }
                length
            }
            Kind::Text { bytes, offset, .. } => {
                let length = buffers.fill(bytes.get(at.unwrap_or(*offset) as usize..).unwrap_or_default())?;
                *offset += if at.is_none() { length as u64 } else { 0 };
                length
            }
            Kind::Device(Device::Zero | Device::Full, _) => {
                buffers.fill(&vec![0; buffers.len().min(CHUNK)])?
            }
            Kind::Device(Device::Random, _) => {
                buffers.fill(&self.random_bytes(call.node, buffers.len().min(CHUNK)))?
            }
            Kind::Device(Device::Watchdog, _) => return Err(Errno::INVAL.into()),
            Kind::Device(..) => 0,
            Kind::Pipe(ends) => {
                let pipe = ends.input.ok_or(Errno::BADF)?;
                self.read_pipe(call, (id, pipe), &buffers, 0)?.0
            }
            Kind::Tcp(_) | Kind::Datagram(_) | Kind::Unix(_) | Kind::Netlink(_) => {
                self.receive(call, id, &buffers, 0)?.length
            }
        };
        Ok(length as u64)
    }

    /// A read with `O_DIRECT` must be aligned, unless it begins at the end of the file or behind it.
    fn check_direct_read(
        &mut self,
        node: usize,
        id: FileId,
        at: Option<u64>,
        buffers: &Buffers,
    ) -> Result<(), Errno> {
        let Kind::Regular { inode, offset, .. } = self.files[id].kind else { return Ok(()) };
        let start = at.unwrap_or(offset);
        if self.files[id].flags & O_DIRECT == 0 || start >= self.length_of(node, inode) {
            return Ok(());
        }
        self.check_alignment(node, inode, start, buffers.is_aligned(SECTOR as usize))
    }

    pub(super) fn write(&mut self, call: &mut Call, transfer: Transfer) -> Reply {
        // This call has written its bytes in an earlier slice, and only waits for the device.
        if call.sync.is_some() {
            return self.await_device(call).map(|_| call.progress as u64);
        }
        let (id, buffers, at) = self.transfer(call, transfer)?;
        let file = &self.files[id];
        if !file.can_write() {
            return Err(Errno::BADF.into());
        }
        let length = match file.kind {
            Kind::Epoll(_) | Kind::Process(_) | Kind::Timer(_) | Kind::Signals { .. } => {
                return Err(Errno::INVAL.into());
            }
            _ if transfer.is_vector && buffers.len() == 0 => 0,
            Kind::Regular { inode, ref path, .. } => {
                let added = TRANSFER_FLAGS.iter().filter(|(flag, _)| transfer.flags & flag != 0);
                let flags = added.fold(file.flags, |flags, (_, flag)| flags | flag);
                // The lines are not stored, so that they neither fill a disk nor get lost in its faults.
                if self.may_be_sdk_output(path) && self.claim_sdk_output(call.node, inode, &path.clone()) {
                    let bytes = buffers.read(CHUNK)?;
                    self.receive_sdk_output(call.thread, &bytes);
                    return Ok(bytes.len() as u64);
                }
                let source = |skipped, limit| buffers.skip(skipped).read(limit);
                let is_aligned = buffers.is_aligned(SECTOR as usize);
                let source = Source { length: buffers.len(), is_aligned, read: &source };
                let length = self.write_regular(call, (id, inode, flags), source, at)?;
                self.see_write_on_host(call.process, id, || buffers.read(length).ok());
                length
            }
            Kind::Tcp(_) | Kind::Datagram(_) | Kind::Unix(_) | Kind::Netlink(_) => {
                self.send(call, id, &buffers, 0, None, &Default::default())?
            }
            Kind::Pipe(ends) => {
                self.write_pipe(call, (id, ends.output.ok_or(Errno::BADF)?), &buffers, 0, &[])?
            }
            Kind::Output { job, is_error } => {
                let bytes = buffers.read(CHUNK)?;
                self.charge_log(call.node, job, &bytes)?;
                call.note_written(&bytes);
                self.charge_work_of_log_line(call, &bytes);
                self.receive_sdk_output_in_log(call.thread, is_error, &bytes);
                let length = bytes.len();
                self.events.push(Event::Output { job, is_error, bytes });
                length
            }
            Kind::Counter { value, is_semaphore } => {
                let value = self.increased_count(call, id, value, &buffers)?;
                self.files[id].kind = Kind::Counter { value, is_semaphore };
                self.notify(Channel::File(id));
                size_of::<u64>()
            }
            Kind::Device(Device::Full, _) => return Err(Errno::NOSPC.into()),
            Kind::Device(Device::Watchdog, _) => self.write_to_watchdog(call.node, &buffers.read(CHUNK)?),
            Kind::Device(..) => buffers.len(),
            Kind::Text { ref target, .. } => {
                let target = target.clone();
                self.write_to_proc(call.process, &target, &buffers.read(CHUNK)?).map(|()| buffers.len())?
            }
            _ => return Err(Errno::INVAL.into()),
        };
        Ok(length as u64)
    }

    /// Returns the value of an eventfd after a write. A write that would exceed the maximum waits for a read.
    fn increased_count(
        &mut self,
        call: &mut Call,
        id: FileId,
        value: u64,
        buffers: &Buffers,
    ) -> Result<u64, Halt> {
        let added = u64::from_le_bytes(buffers.read(8)?.try_into().map_err(|_| Errno::INVAL)?);
        if added == u64::MAX {
            return Err(Errno::INVAL.into());
        }
        match value.checked_add(added) {
            Some(sum) if sum <= COUNTER_MAX => Ok(sum),
            _ => Err(self.would_block(call, id, 0, true)),
        }
    }

    fn write_to_proc(&mut self, writer: ProcessId, target: &Target, bytes: &[u8]) -> Result<(), Halt> {
        let node = self.processes[writer].node;
        match target {
            Target::Proc(path) if self.may_change_network(node, path) => self.change_network(node, bytes)?,
            Target::Proc(path) if path.starts_with("/sys/") => {
                self.change_setting(node, path, &String::from_utf8_lossy(bytes))?
            }
            Target::Proc(path) => self.write_process_file(writer, path, &String::from_utf8_lossy(bytes))?,
            _ => self.meet(cases::WRITE_TO_PROC),
        }
        Ok(())
    }

    /// A transfer with `O_DIRECT` must consist of whole sectors.
    fn check_alignment(
        &self,
        node: usize,
        inode: InodeId,
        offset: u64,
        has_aligned_buffers: bool,
    ) -> Result<(), Errno> {
        let is_aligned = offset.is_multiple_of(SECTOR) && has_aligned_buffers;
        if is_aligned || self.stores[node].tree.inode(inode).is_volatile { Ok(()) } else { Err(Errno::INVAL) }
    }

    pub(super) fn write_regular(
        &mut self,
        call: &mut Call,
        (id, inode, flags): (FileId, InodeId, u32),
        source: Source<'_>,
        at: Option<u64>,
    ) -> Result<usize, Halt> {
        if source.length == 0 {
            return Ok(0);
        }
        self.wait_for_journal(call, inode)?;
        // The call may have waited for a pipe or a socket that another thread has since replaced by this file.
        call.progress = 0;
        let Kind::Regular { offset, .. } = self.files[id].kind else {
            unreachable!("the caller has checked")
        };
        let start =
            if flags & O_APPEND != 0 { self.length_of(call.node, inode) } else { at.unwrap_or(offset) };
        if flags & O_DIRECT != 0 {
            self.check_alignment(call.node, inode, start, source.is_aligned)?;
        }
        // A file in memory has no device that a write could bypass the cache for, or wait for.
        let flags = if self.stores[call.node].tree.inode(inode).is_volatile { 0 } else { flags };
        let length = self.writable_length(call, inode, start, source.length as u64)? as usize;
        let range = start..start + length as u64;
        let is_direct = flags & O_DIRECT != 0;
        let is_synced = flags & O_DSYNC != 0;
        // A bad address must fail before the device is asked.
        let mut bytes = (source.read)(0, CHUNK.min(length))?;
        let request = if is_synced { Request::Sync } else { Request::Write };
        let fails = (is_direct || is_synced) && self.begin_request(call, request, Some(inode));
        // A direct write passes through no cache, so nothing is left of one that fails.
        if is_direct && fails {
            return self.await_device(call).map(|_| 0);
        }
        // The bytes are copied in chunks. A bad address after the first one makes the write a short one.
        while !bytes.is_empty() {
            call.note_written(&bytes);
            self.storage(call.node).write(inode, start + call.progress as u64, &bytes)?;
            self.charge_file(call.node, inode, bytes.len() as u64)?;
            self.charge_write(call.thread, inode, bytes.len());
            self.charge_marks_written(call, id, &bytes);
            call.progress += bytes.len();
            bytes = match length - call.progress {
                0 => Vec::new(),
                rest => (source.read)(call.progress, CHUNK.min(rest)).unwrap_or_default(),
            };
        }
        self.touch(call, inode);
        if at.is_none()
            && !fails
            && let Kind::Regular { offset, .. } = &mut self.files[id].kind
        {
            *offset = start + call.progress as u64;
        }
        if is_synced {
            let scope =
                if flags & __O_SYNC != 0 { Scope::File(inode.0, range) } else { Scope::Data(inode.0, range) };
            self.cover(call, scope, Some(id))?;
        } else if is_direct {
            self.storage(call.node).volume(inode).write_back(inode.0, range, false);
        }
        if call.sync.is_some() {
            self.await_device(call)?;
        }
        Ok(call.progress)
    }

    /// Reads in pieces, so that a huge request does not need as much of the supervisor's memory.
    fn read_regular(
        &mut self,
        node: usize,
        inode: InodeId,
        start: u64,
        buffers: &Buffers,
    ) -> Result<usize, Halt> {
        let faults = &self.nodes[node].disk.faults;
        let file = self.stores[node].tree.inode(inode);
        if (faults.is_stuck() || faults.is_failing()) && !file.is_volatile && !file.is_host {
            self.meet(cases::READ_FROM_HARMED_DISK);
        }
        let content = self.stores[node].tree.content(inode).expect("it is a regular file");
        let mut done = 0;
        loop {
            let piece = content.read(start + done as u64, CHUNK.min(buffers.len() - done))?;
            match buffers.skip(done).fill(&piece) {
                Ok(CHUNK) => done += CHUNK,
                Ok(length) => return Ok(done + length),
                Err(_) if done > 0 => return Ok(done),
                Err(errno) => return Err(errno.into()),
            }
        }
    }

    /// `fadvise64` and `readahead`, of which only the arguments are checked.
    pub(super) fn advise(&mut self, call: &Call, descriptor: i32, length: u64, advice: u32) -> Reply {
        match self.files[self.file(call, descriptor)?].kind {
            Kind::Pipe(_) | Kind::Output { .. } => Err(Errno::SPIPE.into()),
            _ if (length as i64) < 0 || advice > POSIX_FADV_NOREUSE => Err(Errno::INVAL.into()),
            _ => Ok(0),
        }
    }

    pub(in crate::linux) fn length_of(&mut self, node: usize, inode: InodeId) -> u64 {
        self.stores[node].tree.content(inode).map_or(0, |content| content.len())
    }

    /// Notes that a file has changed.
    pub(super) fn touch(&mut self, &Call { node, process, .. }: &Call, inode: InodeId) {
        self.clear_set_id(process, inode);
        self.stores[node].tree.inode_mut(inode).modified = self.wall(node);
        self.report_use(node, inode, IN_MODIFY);
    }

    /// What a call does that cannot proceed on a file: it fails at once, or waits for the file to change.
    pub(super) fn would_block(&mut self, call: &mut Call, id: FileId, flags: u32, writes: bool) -> Halt {
        let file = &self.files[id];
        if file.is_nonblocking() || flags & MSG_DONTWAIT != 0 {
            return Errno::AGAIN.into();
        }
        let (timeout, on_signal) =
            match if writes { file.socket.send_timeout } else { file.socket.receive_timeout } {
                0 => (Timeout::Never, OnSignal::Restart),
                span => (Timeout::After(span), OnSignal::Fail),
            };
        call.fails_after_stop = on_signal == OnSignal::Fail;
        let channels = self.channels_of(id, call.process);
        self.wait(call, &channels, timeout, on_signal).err().unwrap_or(Errno::AGAIN.into())
    }

    /// As [`Linux::would_block`] for a transfer that may be done in part, in which case it cannot fail any more.
    pub(super) fn wait_for_rest(
        &mut self,
        call: &mut Call,
        id: FileId,
        flags: u32,
        writes: bool,
    ) -> Result<usize, Halt> {
        match self.would_block(call, id, flags, writes) {
            Halt::Errno(_) | Halt::Restart if call.progress > 0 => Ok(call.progress),
            halt => Err(halt),
        }
    }

    pub(super) fn broken_pipe(&mut self, call: &Call, flags: u32) -> Result<usize, Halt> {
        if flags & MSG_NOSIGNAL == 0 {
            let sender = self.processes[call.process].sender();
            self.send_signal(
                call.process,
                Some(call.thread),
                SignalInfo::of_process(SIGPIPE, SI_USER as i32, sender, 0),
            );
        }
        if call.progress > 0 { Ok(call.progress) } else { Err(Errno::PIPE.into()) }
    }

    /// Returns the bytes read, the length of the message, and the references to the files that came with it.
    pub(super) fn read_pipe(
        &mut self,
        call: &mut Call,
        (id, pipe): (FileId, PipeId),
        buffers: &Buffers,
        flags: u32,
    ) -> Result<(usize, usize, Vec<FileId>), Halt> {
        let source = &self.pipes[pipe];
        if source.is_empty() {
            return if source.has_ended() {
                Ok((0, 0, Vec::new()))
            } else {
                Err(self.would_block(call, id, flags, false))
            };
        }
        let length = buffers.fill(source.next())?;
        let whole = if source.keeps_boundaries { source.next().len() } else { length };
        if flags & MSG_PEEK == 0 {
            return Ok((length, whole, self.take_from_pipe(pipe, length)));
        }
        Ok((length, whole, source.next_files().into_iter().map(|file| self.retain_file(file)).collect()))
    }

    pub(super) fn write_pipe(
        &mut self,
        call: &mut Call,
        (id, pipe): (FileId, PipeId),
        buffers: &Buffers,
        flags: u32,
        files: &[FileId],
    ) -> Result<usize, Halt> {
        let target = &self.pipes[pipe];
        let total = buffers.len();
        let is_message = target.keeps_boundaries && self.files[id].is_socket();
        if total == 0 && !is_message {
            return Ok(0);
        }
        if target.is_broken() || target.refuses_writes {
            return self.broken_pipe(call, flags);
        }
        if is_message && total > target.capacity {
            return Err(Errno::MSGSIZE.into());
        }
        // A pipe with `O_DIRECT` splits a long write into packets.
        let piece = if target.keeps_boundaries && !is_message { ATOMIC_WRITE } else { usize::MAX };
        let needed = if is_message { total.max(1) } else { total.min(ATOMIC_WRITE) };
        while self.pipes[pipe].room() >= needed {
            let bytes = buffers.skip(call.progress).read(self.pipes[pipe].room().min(piece))?;
            let files = if call.progress == 0 { files } else { &[] };
            let files = files.iter().map(|file| self.retain_file(*file)).collect();
            call.note_written(&bytes);
            call.progress += bytes.len();
            self.push_to_pipe(pipe, &bytes, files);
            self.charge_marks_written(call, id, &bytes);
            if call.progress >= total {
                return Ok(call.progress);
            }
        }
        self.wait_for_rest(call, id, flags, true)
    }

    /// Reads an eventfd or a timerfd.
    fn read_count(&mut self, call: &mut Call, id: FileId, buffers: &Buffers) -> Result<usize, Halt> {
        let (count, one_at_a_time) = match &mut self.files[id].kind {
            _ if buffers.len() < 8 => return Err(Errno::INVAL.into()),
            Kind::Timer(timer) if timer.is_cancelled => {
                timer.is_cancelled = false;
                timer.expirations = 0;
                return Err(Errno::CANCELED.into());
            }
            Kind::Counter { value, is_semaphore } => (value, *is_semaphore),
            Kind::Timer(TimerFile { expirations, .. }) => (expirations, false),
            _ => unreachable!("the caller has checked"),
        };
        if *count == 0 {
            return Err(self.would_block(call, id, 0, false));
        }
        let taken = if one_at_a_time { 1 } else { *count };
        let length = buffers.fill(&taken.to_le_bytes())?;
        *count -= taken;
        self.notify(Channel::CounterRoom(id));
        Ok(length)
    }

    pub(super) fn lseek(&mut self, call: &Call, descriptor: i32, distance: i64, whence: u32) -> Reply {
        let id = self.file(call, descriptor)?;
        let (offset, length) = match &mut self.files[id].kind {
            _ if whence > SEEK_HOLE => return Err(Errno::INVAL.into()),
            Kind::Regular { inode, offset, .. } => {
                (offset, self.stores[call.node].tree.content(*inode).map_or(0, |it| it.len()))
            }
            Kind::Text { offset, .. } => (offset, 0),
            Kind::Directory { entries, position, .. } => {
                let base = if whence == SEEK_CUR { *position as i64 } else { 0 };
                let target = base.checked_add(distance).filter(|target| *target >= 0 && whence <= SEEK_CUR);
                *position = target.ok_or(Errno::INVAL)? as usize;
                if whence == SEEK_SET && distance == 0 {
                    *entries = None;
                }
                return Ok(*position as u64);
            }
            Kind::Device(..)
            | Kind::Counter { .. }
            | Kind::Timer(_)
            | Kind::Signals { .. }
            | Kind::Epoll(_) => return Ok(0),
            _ => return Err(Errno::SPIPE.into()),
        };
        let target = match whence {
            SEEK_SET => 0_u64.checked_add_signed(distance),
            SEEK_CUR => offset.checked_add_signed(distance),
            SEEK_END => length.checked_add_signed(distance),
            SEEK_DATA | SEEK_HOLE if distance as u64 >= length => return Err(Errno::NXIO.into()),
            SEEK_DATA => Some(distance as u64),
            SEEK_HOLE => Some(length),
            _ => None,
        };
        *offset = target.filter(|target| i64::try_from(*target).is_ok()).ok_or(Errno::INVAL)?;
        // A file of `/proc` shows new figures when it is read from its start again.
        if let Kind::Text { target: crate::linux::fs::Target::Proc(path), offset: 0, .. } =
            &self.files[id].kind
        {
            let text = self.proc_text(call.process, &path.clone());
            if let Kind::Text { bytes, .. } = &mut self.files[id].kind {
                *bytes = text;
            }
        }
        Ok(target.unwrap_or(0))
    }
}
