//! Unix sockets for datagrams, as syslog and `sd_notify` use them. A socket with a name has a pipe into which all its senders write.

use super::socket_addresses::Address;
use super::{Call, Halt};
use crate::linux::abi::Buffers;
use crate::linux::credentials::Sender;
use crate::linux::files::Ends;
use crate::linux::pipes::{Origin, Pipe, SOCKET_CAPACITY};
use crate::linux::table::cases;
use crate::linux::waiting::{Channel, OnSignal, Timeout};
use crate::linux::{FileId, Linux, PipeId};
use linux_raw_sys::net::{MSG_DONTWAIT, MSG_NOSIGNAL, SOCK_DGRAM};
use rustix::io::Errno;

impl Linux {
    /// Lets a socket receive under its new name. One of a pair has its pipe already.
    pub(super) fn open_mailbox(&mut self, call: &Call, id: FileId) {
        self.meet(cases::NAMED_DATAGRAMS);
        if self.unix_socket(id).ends.input.is_none() {
            let mut pipe = Pipe::new(SOCKET_CAPACITY, true);
            pipe.writers = 0;
            self.unix_socket(id).ends.input = Some(self.pipes.insert(pipe));
            self.follow_new_ends(call, id);
        }
    }

    fn follow_new_ends(&mut self, call: &Call, id: FileId) {
        self.renew_interests(id, call.process);
        self.notify(Channel::File(id));
    }

    /// Returns the socket that has a name, and its pipe. A connected socket hears only its peer.
    fn mailbox(&mut self, call: &Call, sender: FileId, path: &[u8]) -> Result<(FileId, PipeId), Errno> {
        let receiver = self.named_socket(call, path)?;
        let own_input = self.unix_socket(sender).ends.input;
        let socket = self.unix_socket(receiver);
        match socket.ends.input {
            Some(_) if socket.socket_type != SOCK_DGRAM => Err(Errno::PROTOTYPE),
            Some(_) if socket.is_connected && socket.ends.output != own_input => Err(Errno::PERM),
            Some(pipe) => Ok((receiver, pipe)),
            None => Err(Errno::PROTOTYPE),
        }
    }

    pub(super) fn connect_to_mailbox(&mut self, call: &Call, id: FileId, path: &[u8]) -> Result<(), Errno> {
        if self.socket_of_manager(call.node, path).is_some() {
            let socket = self.unix_socket(id);
            socket.peer_path = path.to_vec();
            socket.is_connected = true;
            return Ok(());
        }
        let (receiver, pipe) = self.mailbox(call, id, path)?;
        self.pipes[pipe].writers += 1;
        let peer_path = self.unix_socket(receiver).path.clone();
        let socket = self.unix_socket(id);
        socket.peer_path = peer_path;
        socket.is_connected = true;
        let output = socket.ends.output.replace(pipe);
        self.close_ends(Ends { input: None, output });
        self.follow_new_ends(call, id);
        Ok(())
    }

    /// Linux forgets a peer that was closed, and what that has sent.
    fn forget_peer(&mut self, call: &Call, id: FileId) {
        let socket = self.unix_socket(id);
        socket.is_connected = false;
        let has_name = socket.name.is_some();
        let ends = std::mem::take(&mut socket.ends);
        self.close_ends(ends);
        if has_name {
            self.open_mailbox(call, id);
        }
    }

    pub(super) fn send_unix_datagram(
        &mut self,
        call: &mut Call,
        id: FileId,
        buffers: &Buffers,
        flags: u32,
        to: Option<Address>,
        files: &[FileId],
    ) -> Result<usize, Halt> {
        let path = if let Some(Address::Unix(path)) = &to {
            path.clone()
        } else {
            self.unix_socket(id).peer_path.clone()
        };
        if let Some(event) = self.socket_of_manager(call.node, &path) {
            let text = String::from_utf8_lossy(&buffers.read(SOCKET_CAPACITY)?).into_owned();
            self.tell_manager(call.process, |_| Some(event(text)));
            return Ok(buffers.len());
        }
        let (pipe, node) = match to {
            Some(Address::Unix(path)) => {
                let (receiver, pipe) = self.mailbox(call, id, &path)?;
                (pipe, self.files[receiver].node)
            }
            _ => (self.unix_socket(id).ends.output.ok_or(Errno::NOTCONN)?, call.node),
        };
        if self.files[id].socket.write_shut {
            return Err(Errno::PIPE.into());
        }
        if self.pipes[pipe].readers == 0 {
            self.forget_peer(call, id);
            return Err(Errno::CONNREFUSED.into());
        }
        let target = &self.pipes[pipe];
        // The sender's own channels do not include the pipe of a receiver that it only names.
        if (target.room() + 1..=target.capacity).contains(&buffers.len().max(1)) && !target.is_broken() {
            return Err(self.wait_for_mailbox(call, (id, pipe), flags));
        }
        let length = self.write_pipe(call, (id, pipe), buffers, flags | MSG_NOSIGNAL, files)?;
        let sender = self.processes[call.process].sender();
        let process = Sender { pid: if self.share_ids(node, call.node) { sender.pid } else { 0 }, ..sender };
        let path = self.unix_socket(id).path.clone();
        self.pipes[pipe].sign_last_message(Origin { path, process });
        Ok(length)
    }

    fn wait_for_mailbox(&mut self, call: &mut Call, (id, pipe): (FileId, PipeId), flags: u32) -> Halt {
        let (timeout, on_signal) = match self.files[id].socket.send_timeout {
            _ if self.files[id].is_nonblocking() || flags & MSG_DONTWAIT != 0 => return Errno::AGAIN.into(),
            0 => (Timeout::Never, OnSignal::Restart),
            span => (Timeout::After(span), OnSignal::Fail),
        };
        let channels = [Channel::PipeRoom(pipe), Channel::File(id)];
        self.wait(call, &channels, timeout, on_signal).err().unwrap_or(Errno::AGAIN.into())
    }
}
