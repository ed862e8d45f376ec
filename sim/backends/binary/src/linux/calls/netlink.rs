//! Implements netlink sockets: their ports and groups, and the framing of requests and replies. `routing` has the answers.

use super::socket_addresses::bytes_at;
use super::{Call, Halt};
use crate::Capability;
use crate::linux::abi::{decode, encode};
use crate::linux::files::Kind;
use crate::linux::table::cases;
use crate::linux::waiting::Channel;
use crate::linux::{FileId, Linux};
use linux_raw_sys::netlink::*;
use rustix::io::Errno;
use std::collections::VecDeque;

const HEADER: usize = size_of::<nlmsghdr>();
/// A list is split into datagrams of at most this size, because readers offer one page.
const DATAGRAM_MAX: usize = 3_776;

#[derive(Clone, Default)]
pub struct NetlinkSocket {
    pub(super) protocol: u32,
    /// It is 0 until the socket is bound.
    pub(super) port: u32,
    /// The lowest bit stands for group 1.
    pub(super) groups: u64,
    /// Each datagram has the bit of the group that it was sent to, or 0.
    pub datagrams: VecDeque<(Vec<u8>, u32)>,
    /// A datagram was dropped, which the next receive reports.
    pub(super) has_overflowed: bool,
}

impl NetlinkSocket {
    /// Linux charges each datagram at least 768 bytes of the default buffer of 208 KiB.
    const DATAGRAMS_MAX: usize = NetlinkSocket::BUFFER / 768;
    pub(super) const BUFFER: usize = 208 << 10;

    fn push(&mut self, bytes: Vec<u8>, group: u32) {
        match self.datagrams.len() < NetlinkSocket::DATAGRAMS_MAX {
            true => self.datagrams.push_back((bytes, group)),
            false => self.has_overflowed = true,
        }
    }
}

pub(super) struct Request<'a> {
    pub(super) kind: u16,
    pub(super) flags: u32,
    pub(super) body: &'a [u8],
    sequence: u32,
    /// The port of the socket that has sent it.
    port: u32,
}

/// The type and the bodies of the messages that answer a request.
pub(super) type Answer = (u16, Vec<Vec<u8>>);

impl Request<'_> {
    pub(super) fn wants_list(&self) -> bool {
        is_query(self.kind) && self.flags & NLM_F_DUMP != 0
    }

    /// The attribute of this type, among those that follow a structure of `start` bytes.
    pub(super) fn attribute(&self, start: usize, wanted: u16) -> Option<&[u8]> {
        let mut rest = self.body.get(start..)?;
        loop {
            let [length, kind] = [0, 2].map(|at| bytes_at(rest, at).map(u16::from_le_bytes).ok());
            let value = rest.get(4..length?.into())?;
            if kind? == wanted {
                return Some(value);
            }
            rest = rest.get(usize::from(length?).next_multiple_of(4)..)?;
        }
    }

    fn message(&self, kind: impl Into<u32>, flags: u32, body: &[u8]) -> Vec<u8> {
        let header = encode!(nlmsghdr {
            nlmsg_len: (HEADER + body.len()) as u32,
            nlmsg_type: Into::<u32>::into(kind),
            nlmsg_flags: flags,
            nlmsg_seq: self.sequence,
            nlmsg_pid: self.port
        });
        [&header[..], body].concat()
    }

    /// The datagrams that report the result. An error repeats the whole request, and an acknowledgement only its header.
    fn replies(&self, whole: &[u8], result: Result<Answer, Errno>) -> Vec<Vec<u8>> {
        let (kind, bodies) = match result {
            Ok(answer) => answer,
            Err(errno) => {
                let body = [&(-errno.raw_os_error()).to_le_bytes()[..], whole].concat();
                return vec![self.message(NLMSG_ERROR, 0, &body)];
            }
        };
        if !self.wants_list() {
            let acknowledgement =
                self.message(NLMSG_ERROR, NLM_F_CAPPED, &[&[0; 4], &whole[..HEADER]].concat());
            let replies = bodies.iter().map(|body| self.message(kind, 0, body));
            return replies.chain((self.flags & NLM_F_ACK != 0).then_some(acknowledgement)).collect();
        }
        let mut datagrams: Vec<Vec<u8>> = Vec::new();
        let messages = bodies.iter().map(|body| self.message(kind, NLM_F_MULTI, body));
        for message in messages.chain([self.message(NLMSG_DONE, NLM_F_MULTI, &[0; 4])]) {
            match datagrams.last_mut().filter(|last| last.len() + message.len() <= DATAGRAM_MAX) {
                Some(last) => last.extend(message),
                None => datagrams.push(message),
            }
        }
        datagrams
    }
}

/// The routing requests come in fours: new, delete, get and set.
pub(super) fn is_query(kind: u16) -> bool {
    kind % 4 == 2
}

pub(super) fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes =
        [encode!(rtattr { rta_len: 4 + value.len() as u32, rta_type: kind }), value.to_vec()].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

impl Linux {
    pub(super) fn netlink_socket(&mut self, id: FileId) -> &mut NetlinkSocket {
        let Kind::Netlink(socket) = &mut self.files[id].kind else { unreachable!("callers check the kind") };
        socket
    }

    /// The netlink sockets on the caller's machine.
    fn netlink_sockets(&self, call: &Call) -> impl Iterator<Item = (FileId, &NetlinkSocket)> {
        let host = self.nodes[call.node].host;
        self.files.iter().filter_map(move |(id, file)| match &file.kind {
            Kind::Netlink(socket) if self.nodes[file.node].host == host => Some((id, socket)),
            _ => None,
        })
    }

    /// Gives a socket the port that it wants. With 0 it keeps its port, or gets the process id or a negative number.
    pub(super) fn bind_netlink(&mut self, call: &Call, id: FileId, wanted: u32) -> Result<u32, Errno> {
        let NetlinkSocket { protocol, port, .. } = *self.netlink_socket(id);
        if port != 0 {
            return if [0, port].contains(&wanted) { Ok(port) } else { Err(Errno::INVAL) };
        }
        let is_free = |port: &u32| {
            self.netlink_sockets(call).all(|(_, it)| (it.protocol, it.port) != (protocol, *port))
        };
        let usual = [self.processes[call.process].pid].into_iter().chain((i32::MIN..-4_096).rev());
        let port = match wanted {
            0 => usual.map(i32::cast_unsigned).find(is_free),
            _ => Some(wanted).filter(is_free),
        };
        self.netlink_socket(id).port = port.ok_or(Errno::ADDRINUSE)?;
        Ok(self.netlink_socket(id).port)
    }

    /// Answers each request in a datagram that a program has sent to the kernel.
    pub(super) fn send_netlink(&mut self, call: &Call, id: FileId, mut bytes: &[u8]) -> Result<(), Halt> {
        let port = self.bind_netlink(call, id, 0)?;
        while bytes.len() >= HEADER {
            let length = decode!(bytes, nlmsghdr, nlmsg_len) as usize;
            let Some(body) = bytes.get(HEADER..length) else { break };
            let request = Request {
                kind: decode!(bytes, nlmsghdr, nlmsg_type) as u16,
                flags: decode!(bytes, nlmsghdr, nlmsg_flags) as u32,
                sequence: decode!(bytes, nlmsghdr, nlmsg_seq) as u32,
                port,
                body,
            };
            let result = match self.answer_netlink(call, id, &request) {
                Ok(answer) => Ok(answer),
                Err(Halt::Errno(errno)) => Err(errno),
                Err(halt) => return Err(halt),
            };
            let replies = request.replies(&bytes[..length], result);
            replies.into_iter().for_each(|reply| self.netlink_socket(id).push(reply, 0));
            self.notify(Channel::File(id));
            bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
        Ok(())
    }

    fn answer_netlink(&mut self, call: &Call, id: FileId, request: &Request) -> Result<Answer, Halt> {
        if request.flags & NLM_F_REQUEST == 0
            || u32::from(request.kind) < NLMSG_MIN_TYPE
            || request.body.is_empty()
        {
            return Ok((0, Vec::new()));
        }
        if self.netlink_socket(id).protocol == NETLINK_SOCK_DIAG {
            return Err(self.refuse(cases::SOCKET_DIAGNOSIS));
        }
        if !is_query(request.kind) {
            self.require(call, Capability::NetAdmin)?;
        }
        self.answer_routing(call, request)
    }

    /// Tells the members of a group on the caller's machine what a request has changed.
    pub(super) fn announce(
        &mut self,
        call: &Call,
        request: &Request,
        group: u32,
        (kind, body): (u16, Vec<u8>),
    ) {
        let bit = 1 << (group - 1);
        let message = request.message(kind, 0, &body);
        let is_member = |it: &NetlinkSocket| it.protocol == NETLINK_ROUTE && it.groups & u64::from(bit) != 0;
        let members: Vec<FileId> =
            self.netlink_sockets(call).filter(|(_, socket)| is_member(socket)).map(|(id, _)| id).collect();
        for id in members {
            self.netlink_socket(id).push(message.clone(), bit);
            self.notify(Channel::File(id));
        }
    }
}
