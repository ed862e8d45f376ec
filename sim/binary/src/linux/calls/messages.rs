//! Sending to and receiving from sockets.

use super::sockets::{Address, errno_of};
use super::{Call, Halt, Reply};
use crate::linux::abi::{Buffers, decode, encode};
use crate::linux::files::{Descriptor, Kind};
use crate::linux::table::cases;
use crate::linux::{FileId, Linux, PipeId};
use firedrill_worlds::shared::net::SocketId;
use linux_raw_sys::net::*;
use rustix::io::Errno;
use std::io::ErrorKind;
use std::mem::offset_of;

const DATAGRAM_MAX: usize = 65_507;
const CONTROL_MAX: usize = 20 << 10;
/// Linux's `SCM_MAX_FD`.
const FILES_MAX: usize = 253;
const CONTROL_HEADER: usize = size_of::<cmsghdr>();

pub(super) struct Received {
    pub(super) length: usize,
    /// The length of a message, which may be more than what fitted.
    whole: usize,
    from: Address,
    /// The references to these belong to the receiver.
    files: Vec<FileId>,
}

impl Received {
    fn bytes(length: usize, whole: usize, from: Address) -> Received {
        Received { length, whole, from, files: Vec::new() }
    }

    fn result(&self, flags: u32) -> u64 {
        (if flags & MSG_TRUNC != 0 { self.whole } else { self.length }) as u64
    }
}

impl Linux {
    /// Receives from a socket. Files that came with the bytes are dropped.
    pub(super) fn receive(
        &mut self,
        call: &mut Call,
        id: FileId,
        buffers: &Buffers,
        flags: u32,
    ) -> Result<Received, Halt> {
        let mut received = self.receive_with_files(call, id, buffers, flags)?;
        received.files.drain(..).for_each(|file| self.release_file(file));
        Ok(received)
    }

    fn receive_with_files(
        &mut self,
        call: &mut Call,
        id: FileId,
        buffers: &Buffers,
        flags: u32,
    ) -> Result<Received, Halt> {
        let peeks = flags & MSG_PEEK != 0;
        let message = match &mut self.files[id].kind {
            _ if flags & MSG_ERRQUEUE != 0 => return Err(Errno::AGAIN.into()),
            _ if flags & MSG_OOB != 0 => return Err(Errno::INVAL.into()),
            Kind::Tcp(socket) => {
                let socket = *socket;
                return self
                    .receive_stream(call, (id, socket), buffers, flags)
                    .map(|length| Received::bytes(length, length, Address::Unspecified));
            }
            Kind::Unix(socket) => match (socket.socket_type, socket.ends.input) {
                (SOCK_DGRAM, input) if input.is_none_or(|pipe| self.pipes[pipe].is_empty()) => None,
                (_, Some(pipe)) => {
                    let peer = Some(socket.peer_path.clone()).filter(|path| !path.is_empty());
                    return self.receive_unix(call, (id, pipe), peer, buffers, flags);
                }
                (SOCK_STREAM, None) => return Err(Errno::INVAL.into()),
                (_, None) => return Err(Errno::NOTCONN.into()),
            },
            Kind::Udp(socket) => {
                if let Some(error) = self.net.take_error(*socket) {
                    return Err(errno_of(error).into());
                }
                let datagram = self.net.receive_datagram(*socket, peeks).ok();
                datagram.map(|(bytes, from)| (bytes.to_vec(), Address::Inet(from)))
            }
            Kind::Netlink(replies) => if peeks { replies.front().cloned() } else { replies.pop_front() }
                .map(|bytes| (bytes, Address::Netlink(0))),
            _ => return Err(Errno::NOTSOCK.into()),
        };
        let Some((bytes, from)) = message else {
            // After `shutdown`, only a call that would wait for a datagram reports the end.
            let file = &self.files[id];
            if file.socket.read_shut && !file.is_nonblocking() && flags & MSG_DONTWAIT == 0 {
                return Ok(Received::bytes(0, 0, Address::Unspecified));
            }
            return Err(self.would_block(call, id, flags, false));
        };
        Ok(Received::bytes(buffers.fill(&bytes)?, bytes.len(), from))
    }

    fn receive_unix(
        &mut self,
        call: &mut Call,
        (id, pipe): (FileId, PipeId),
        peer: Option<Vec<u8>>,
        buffers: &Buffers,
        flags: u32,
    ) -> Result<Received, Halt> {
        let is_stream = !self.pipes[pipe].keeps_boundaries;
        let waits_for_all = is_stream && flags & (MSG_WAITALL | MSG_PEEK) == MSG_WAITALL;
        loop {
            // A stream returns its remaining bytes before the error.
            let is_empty = self.pipes[pipe].is_empty();
            if (!is_stream || is_empty)
                && let Some(errno) = self.take_socket_error(id)
                && call.progress == 0
            {
                return Err(errno.into());
            }
            // A socket can be shut down before it is connected, which its pipe does not know.
            if is_empty && call.progress == 0 && self.files[id].socket.read_shut {
                return Ok(Received::bytes(0, 0, Address::Unspecified));
            }
            let (length, whole, files) =
                match self.read_pipe(call, (id, pipe), &buffers.skip(call.progress), flags) {
                    Err(Halt::Errno(_) | Halt::Restart) if call.progress > 0 => (0, 0, Vec::new()),
                    result => result?,
                };
            let earlier = call.progress;
            call.progress += length;
            if !waits_for_all || length == 0 || !files.is_empty() || call.progress == buffers.len() {
                return Ok(Received {
                    length: earlier + length,
                    whole: earlier + whole,
                    from: peer
                        .filter(|_| !is_empty || earlier > 0)
                        .map_or(Address::Unspecified, Address::Unix),
                    files,
                });
            }
        }
    }

    fn receive_stream(
        &mut self,
        call: &mut Call,
        (id, socket): (FileId, SocketId),
        buffers: &Buffers,
        flags: u32,
    ) -> Result<usize, Halt> {
        loop {
            let rest = buffers.skip(call.progress);
            // An error must wait for the next call once this one has bytes to return.
            if call.progress > 0 && self.net.unread(socket).is_empty() && self.net.has_read_closed(socket) {
                return Ok(call.progress);
            }
            let length = match self.net.receive(socket) {
                // With MSG_TRUNC, TCP drops the bytes.
                Ok(bytes) if flags & MSG_TRUNC != 0 => bytes.len().min(rest.len()),
                Ok(bytes) => rest.fill(bytes)?,
                Err(ErrorKind::WouldBlock) if rest.len() > 0 => {
                    return self.wait_for_rest(call, id, flags, false);
                }
                Err(ErrorKind::WouldBlock) => 0,
                Err(error) => return Err(errno_of(error).into()),
            };
            if flags & MSG_PEEK != 0 {
                return Ok(length);
            }
            self.net.consume(socket, length);
            call.progress += length;
            if flags & MSG_WAITALL == 0 || length == 0 || call.progress == buffers.len() {
                return Ok(call.progress);
            }
        }
    }

    pub(super) fn send(
        &mut self,
        call: &mut Call,
        id: FileId,
        buffers: &Buffers,
        flags: u32,
        to: Option<Address>,
        files: &[FileId],
    ) -> Result<usize, Halt> {
        if flags & (MSG_OOB | nix::libc::MSG_FASTOPEN as u32) != 0 {
            return Err(self.refuse(cases::URGENT_DATA));
        }
        if matches!(self.files[id].kind, Kind::Tcp(_) | Kind::Udp(_)) && self.holds_send(call.node) {
            return Err(Halt::Yield);
        }
        match (&self.files[id].kind, to) {
            (Kind::Tcp(socket), _) => self.send_stream(call, (id, *socket), buffers, flags),
            (Kind::Udp(socket), to) => {
                let to =
                    to.map_or(self.net.peer_address(*socket).ok_or(Errno::DESTADDRREQ), |to| to.inet())?;
                let bytes = Some(buffers.read(DATAGRAM_MAX)?)
                    .filter(|bytes| bytes.len() == buffers.len())
                    .ok_or(Errno::MSGSIZE)?;
                if let Some(error) = self.net.take_error(*socket) {
                    return Err(errno_of(error).into());
                }
                if self.files[id].socket.write_shut {
                    return Err(Errno::PIPE.into());
                }
                call.note_written(&bytes);
                self.net.send_datagram(*socket, to, &bytes, true).map_err(errno_of)?;
                Ok(bytes.len())
            }
            (Kind::Unix(_), to) => self.send_unix(call, id, buffers, flags, to, files),
            _ => self.answer_netlink(call, id, &buffers.read(CONTROL_MAX)?).map(|()| buffers.len()),
        }
    }

    fn send_stream(
        &mut self,
        call: &mut Call,
        (id, socket): (FileId, SocketId),
        buffers: &Buffers,
        flags: u32,
    ) -> Result<usize, Halt> {
        // One byte more than there is room for lets the network know that the writer has more.
        let bytes = buffers.skip(call.progress).read(self.net.room(socket) + 1)?;
        let sent = if flags & MSG_MORE == 0 {
            self.net.send(socket, &bytes)
        } else {
            self.net.send_more(socket, &bytes)
        };
        match sent {
            Ok(length) => {
                call.note_written(&bytes[..length]);
                call.progress += length;
            }
            Err(ErrorKind::WouldBlock) => {}
            Err(ErrorKind::BrokenPipe) => return self.broken_pipe(call, flags),
            Err(_) if call.progress > 0 => return Ok(call.progress),
            Err(error) => return Err(errno_of(error).into()),
        }
        if call.progress == buffers.len() {
            Ok(call.progress)
        } else {
            self.wait_for_rest(call, id, flags, true)
        }
    }

    pub(super) fn sendto(
        &mut self,
        call: &mut Call,
        descriptor: i32,
        (address, length): (u64, u64),
        flags: u32,
        (to, to_length): (u64, u32),
    ) -> Reply {
        let id = self.socket_file(call, descriptor)?;
        let to = (to != 0 && to_length != 0).then(|| Address::read(call, to, to_length)).transpose()?;
        Ok(self.send(call, id, &Buffers::single(call.memory, address, length), flags, to, &[])? as u64)
    }

    pub(super) fn recvfrom(
        &mut self,
        call: &mut Call,
        descriptor: i32,
        (address, length): (u64, u64),
        flags: u32,
        (from, from_length): (u64, u64),
    ) -> Reply {
        let id = self.socket_file(call, descriptor)?;
        let received = self.receive(call, id, &Buffers::single(call.memory, address, length), flags)?;
        received.from.write(call, from, from_length)?;
        Ok(received.result(flags))
    }

    pub(super) fn sendmsg(&mut self, call: &mut Call, descriptor: i32, address: u64, flags: u32) -> Reply {
        let id = self.socket_file(call, descriptor)?;
        let [name, name_length, vector, count, control, control_length, _] =
            call.memory.read_words(address)?;
        let to = (name != 0 && name_length as u32 != 0)
            .then(|| Address::read(call, name, name_length as u32))
            .transpose()?;
        let control = call.memory.read(control, (control_length as usize).min(CONTROL_MAX))?;
        let files = self.files_in(call, &control)?;
        Ok(self.send(call, id, &Buffers::vector(call.memory, vector, count)?, flags, to, &files)? as u64)
    }

    /// The files that control messages pass.
    fn files_in(&mut self, call: &Call, mut control: &[u8]) -> Result<Vec<FileId>, Errno> {
        let mut files = Vec::new();
        while control.len() >= CONTROL_HEADER {
            let length = decode!(control, cmsghdr, cmsg_len) as usize;
            let data = control.get(CONTROL_HEADER..length).ok_or(Errno::INVAL)?;
            if [decode!(control, cmsghdr, cmsg_level), decode!(control, cmsghdr, cmsg_type)]
                == [SOL_SOCKET, SCM_RIGHTS].map(u64::from)
            {
                if files.len() + data.len() / 4 > FILES_MAX {
                    return Err(Errno::INVAL);
                }
                for number in data.chunks_exact(4) {
                    files.push(
                        self.file_or_path(call, i32::from_le_bytes(number.try_into().expect("four bytes")))?,
                    );
                }
            } else {
                self.meet(cases::CONTROL_MESSAGE);
            }
            control = control.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(files)
    }

    pub(super) fn recvmsg(&mut self, call: &mut Call, descriptor: i32, address: u64, flags: u32) -> Reply {
        let id = self.socket_file(call, descriptor)?;
        let [name, _, vector, count, control, control_room, _] = call.memory.read_words(address)?;
        let received =
            self.receive_with_files(call, id, &Buffers::vector(call.memory, vector, count)?, flags)?;
        let mut reported = if received.whole > received.length { MSG_TRUNC } else { 0 };
        let mut numbers = Vec::new();
        for file in received.files.iter().copied() {
            if control == 0
                || (CONTROL_HEADER + numbers.len() + 4) as u64 > control_room
                || self.free_descriptor(call.process, 0).is_err()
            {
                self.release_file(file);
                reported |= MSG_CTRUNC;
            } else if let Ok(number) = self.install(
                call.process,
                Descriptor { file, closes_on_exec: flags & MSG_CMSG_CLOEXEC != 0 },
                0,
            ) {
                numbers.extend((number as u32).to_le_bytes());
            }
        }
        let length = if numbers.is_empty() { 0 } else { (CONTROL_HEADER + numbers.len()) as u64 };
        if length > 0 {
            let header = encode!(cmsghdr { cmsg_len: length, cmsg_level: SOL_SOCKET, cmsg_type: SCM_RIGHTS });
            call.memory.write(control, &[header, numbers].concat())?;
        }
        received.from.write(call, name, address + offset_of!(msghdr, msg_namelen) as u64)?;
        let results =
            [&length.next_multiple_of(8).min(control_room).to_le_bytes()[..], &reported.to_le_bytes()]
                .concat();
        call.memory.write(address + offset_of!(msghdr, msg_controllen) as u64, &results)?;
        Ok(received.result(flags))
    }

    /// `sendmmsg` and `recvmmsg`. Only the first message may wait.
    pub(super) fn many_messages(
        &mut self,
        call: &mut Call,
        descriptor: i32,
        (messages, count): (u64, u32),
        flags: u32,
        transfer: fn(&mut Linux, &mut Call, i32, u64, u32) -> Reply,
    ) -> Reply {
        let count = u64::from(count).min(1_024);
        for done in 0..count {
            let address = messages.wrapping_add(done * size_of::<mmsghdr>() as u64);
            match transfer(self, call, descriptor, address, flags | if done > 0 { MSG_DONTWAIT } else { 0 }) {
                Ok(length) => call
                    .memory
                    .write(address + offset_of!(mmsghdr, msg_len) as u64, &(length as u32).to_le_bytes())?,
                Err(_) if done > 0 => return Ok(done),
                Err(halt) => return Err(halt),
            }
            call.progress = 0;
        }
        Ok(count)
    }
}
