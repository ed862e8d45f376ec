//! Creating and connecting sockets. No socket is real: IPv4 sockets live in the simulated network, and machines have no IPv6.

use super::{Call, Halt, Reply};
use crate::linux::files::{Kind, UnixSocket};
use crate::linux::table::cases;
use crate::linux::waiting::{Channel, OnSignal, Timeout};
use crate::linux::{FileId, Linux};
use firedrill_worlds::shared::net::SocketId;
use linux_raw_sys::general::{O_CLOEXEC, O_NONBLOCK, O_RDWR};
use linux_raw_sys::net::*;
use linux_raw_sys::netlink::NETLINK_ROUTE;
use rustix::io::Errno;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};

/// A socket address as a guest passes it.
pub(super) enum Address {
    Unspecified,
    Inet(SocketAddr),
    /// `sun_path`, without a terminating zero. An abstract name begins with a zero.
    Unix(Vec<u8>),
    Netlink(u32),
}

impl Address {
    pub(super) fn read(call: &Call, address: u64, length: u32) -> Result<Address, Errno> {
        if !(2..=size_of::<__kernel_sockaddr_storage>()).contains(&(length as usize)) {
            return Err(Errno::INVAL);
        }
        let bytes = call.memory.read(address, length as usize)?;
        match (u32::from(u16::from_le_bytes([bytes[0], bytes[1]])), &bytes[2..]) {
            (AF_UNSPEC, _) => Ok(Address::Unspecified),
            (AF_INET, [high, low, a, b, c, d, _, _, _, _, _, _, _, _, ..]) => {
                Ok(Address::Inet((Ipv4Addr::new(*a, *b, *c, *d), u16::from_be_bytes([*high, *low])).into()))
            }
            (AF_INET, _) => Err(Errno::INVAL),
            (AF_UNIX, name @ [0, ..]) => Ok(Address::Unix(name.to_vec())),
            (AF_UNIX, path) => {
                Ok(Address::Unix(path.iter().copied().take_while(|byte| *byte != 0).collect()))
            }
            (AF_NETLINK, _) => Ok(Address::Netlink(0)),
            _ => Err(Errno::AFNOSUPPORT),
        }
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let (family, rest) = match self {
            Address::Unspecified | Address::Inet(SocketAddr::V6(_)) => return Vec::new(),
            Address::Inet(SocketAddr::V4(at)) => {
                (AF_INET, [&at.port().to_be_bytes()[..], &at.ip().octets(), &[0; 8]].concat())
            }
            Address::Unix(name) if name.first().is_none_or(|first| *first == 0) => (AF_UNIX, name.clone()),
            Address::Unix(path) => (AF_UNIX, [path, &[0][..]].concat()),
            Address::Netlink(port) => (AF_NETLINK, [&[0; 2][..], &port.to_le_bytes(), &[0; 4]].concat()),
        };
        [&(family as u16).to_le_bytes()[..], &rest].concat()
    }

    /// Stores as much of the address as fits, unless the caller does not want it, and its whole length.
    pub(super) fn write(&self, call: &Call, address: u64, length_at: u64) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        let (bytes, room) = (
            self.to_bytes(),
            usize::try_from(call.memory.read_u32(length_at)? as i32).map_err(|_| Errno::INVAL)?,
        );
        call.memory.write(address, &bytes[..bytes.len().min(room)])?;
        call.memory.write(length_at, &(bytes.len() as u32).to_le_bytes())
    }

    pub(super) fn inet(&self) -> Result<SocketAddr, Errno> {
        if let Address::Inet(address) = self { Ok(*address) } else { Err(Errno::AFNOSUPPORT) }
    }
}

pub(super) fn errno_of(error: ErrorKind) -> Errno {
    match error {
        ErrorKind::WouldBlock => Errno::AGAIN,
        ErrorKind::ConnectionRefused => Errno::CONNREFUSED,
        ErrorKind::ConnectionReset => Errno::CONNRESET,
        ErrorKind::ConnectionAborted => Errno::CONNABORTED,
        ErrorKind::NotConnected => Errno::NOTCONN,
        ErrorKind::AddrInUse => Errno::ADDRINUSE,
        ErrorKind::AddrNotAvailable => Errno::ADDRNOTAVAIL,
        ErrorKind::BrokenPipe => Errno::PIPE,
        ErrorKind::TimedOut => Errno::TIMEDOUT,
        _ => Errno::INVAL,
    }
}

/// Splits the second argument of `socket` into the type and the flags of the open file.
pub(super) fn type_and_flags(value: u32) -> Result<(u32, u32), Errno> {
    let flags = value & !0xf;
    if flags & !(O_CLOEXEC | O_NONBLOCK) == 0 { Ok((value & 0xf, flags | O_RDWR)) } else { Err(Errno::INVAL) }
}

impl Linux {
    pub(super) fn socket_file(&self, call: &Call, descriptor: i32) -> Result<FileId, Errno> {
        Some(self.file(call, descriptor)?).filter(|file| self.files[*file].is_socket()).ok_or(Errno::NOTSOCK)
    }

    /// The error that a socket reports once, to its next call or as `SO_ERROR`.
    pub(super) fn take_socket_error(&mut self, id: FileId) -> Option<Errno> {
        match &self.files[id].kind {
            Kind::Tcp(socket) | Kind::Udp(socket) => self.net.take_error(*socket).map(errno_of),
            Kind::Unix(socket) => {
                std::mem::take(&mut self.pipes[socket.ends.input?].was_reset).then_some(Errno::CONNRESET)
            }
            _ => None,
        }
    }

    /// Lets the last `close` of a socket with `SO_LINGER` wait for the peer's acknowledgements. As on Linux, a socket that
    /// does not block waits too, and neither a timeout nor a signal makes the call fail.
    pub(super) fn linger(&mut self, call: &mut Call, descriptor: i32) -> Result<(), Halt> {
        if let Ok(id) = self.file(call, descriptor)
            && let Kind::Tcp(socket) = self.files[id].kind
            && !self.files[id].is_shared()
            && let Some(limit) = self.net.linger(socket)
        {
            let timeout = Timeout::After(limit.as_nanos() as u64);
            if let Err(Halt::Block) = self.wait(call, &[Channel::Socket(socket)], timeout, OnSignal::Fail) {
                return Err(Halt::Block);
            }
        }
        Ok(())
    }

    pub(super) fn socket(&mut self, call: &Call, family: u32, kind: u32, protocol: u32) -> Reply {
        let (socket_type, flags) = type_and_flags(kind)?;
        let (host, owner) = (self.nodes[call.node].host, call.node as u16);
        let kind = match (family, socket_type) {
            (AF_INET, SOCK_STREAM) if [0, IPPROTO_TCP as u32].contains(&protocol) => {
                Kind::Tcp(self.net.tcp_socket(host, owner))
            }
            (AF_INET, SOCK_DGRAM) if [0, IPPROTO_UDP as u32].contains(&protocol) => {
                Kind::Udp(self.net.udp_socket(host, owner))
            }
            (AF_INET, SOCK_RAW) | (AF_PACKET, _) => return Err(Errno::PERM.into()),
            (AF_UNIX, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET) => {
                Kind::Unix(UnixSocket { socket_type, ..UnixSocket::default() })
            }
            (AF_NETLINK, SOCK_RAW | SOCK_DGRAM) if protocol == NETLINK_ROUTE => {
                Kind::Netlink(Default::default())
            }
            (AF_INET | AF_UNIX | AF_NETLINK, _) => return Err(self.refuse(cases::OTHER_PROTOCOL)),
            _ => return Err(self.refuse(cases::OTHER_FAMILY)),
        };
        self.new_descriptor(call, kind, flags)
    }

    pub(super) fn bind(&mut self, call: &Call, descriptor: i32, address: u64, length: u32) -> Reply {
        let (id, address) = (self.socket_file(call, descriptor)?, Address::read(call, address, length)?);
        match (&self.files[id].kind, address) {
            (Kind::Tcp(socket) | Kind::Udp(socket), address) => {
                _ = self.net.bind(*socket, address.inet()?).map_err(errno_of)?
            }
            (Kind::Unix(_), Address::Unix(path)) => self.bind_unix(call, id, path)?,
            (Kind::Netlink(_), Address::Netlink(_)) => {}
            _ => return Err(Errno::INVAL.into()),
        }
        Ok(0)
    }

    pub(super) fn listen(&mut self, call: &Call, descriptor: i32, backlog: u32) -> Reply {
        let id = self.socket_file(call, descriptor)?;
        match self.files[id].kind {
            Kind::Tcp(socket) => self.net.listen(socket, backlog as usize).map_err(errno_of)?,
            Kind::Unix(_) => self.listen_unix(call, id, backlog)?,
            _ => return Err(Errno::OPNOTSUPP.into()),
        }
        Ok(0)
    }

    pub(super) fn accept(
        &mut self,
        call: &mut Call,
        descriptor: i32,
        address: u64,
        length_at: u64,
        flags: u32,
    ) -> Reply {
        if flags & !(O_CLOEXEC | O_NONBLOCK) != 0 {
            return Err(Errno::INVAL.into());
        }
        let id = self.socket_file(call, descriptor)?;
        // The connection stays in the queue if the process has too many files.
        self.free_descriptor(call.process, 0)?;
        let (number, peer) = match self.files[id].kind {
            Kind::Tcp(listener) => match self.net.accept(listener) {
                Ok(socket) => {
                    let peer = self
                        .net
                        .endpoints(socket)
                        .map_or(Address::Unspecified, |(_, peer)| Address::Inet(peer));
                    let number = self.new_descriptor(call, Kind::Tcp(socket), flags | O_RDWR)?;
                    let accepted = self.file(call, number as i32)?;
                    self.files[accepted].socket = self.files[id].socket.clone();
                    (number, peer)
                }
                Err(ErrorKind::WouldBlock) => return Err(self.would_block(call, id, 0, false)),
                Err(error) => return Err(errno_of(error).into()),
            },
            Kind::Unix(_) => self.accept_unix(call, id, flags)?,
            _ => return Err(Errno::OPNOTSUPP.into()),
        };
        peer.write(call, address, length_at)?;
        Ok(number)
    }

    pub(super) fn connect(&mut self, call: &mut Call, descriptor: i32, address: u64, length: u32) -> Reply {
        let (id, address) = (self.socket_file(call, descriptor)?, Address::read(call, address, length)?);
        if address.inet().is_ok_and(|to| to.ip().is_loopback()) {
            self.meet(cases::LOOPBACK);
        }
        match (&self.files[id].kind, address) {
            // HAProxy closes connections in this way, so that they are reset.
            (Kind::Tcp(socket) | Kind::Udp(socket), Address::Unspecified) => {
                self.net.disconnect(*socket);
                self.files[id].socket.is_connecting = false;
            }
            (Kind::Tcp(socket), address) => return self.connect_tcp(call, id, *socket, address.inet()?),
            (Kind::Udp(socket), address) => self.net.connect(*socket, address.inet()?).map_err(errno_of)?,
            (Kind::Unix(_), Address::Unix(path)) => self.connect_unix(call, id, path)?,
            (Kind::Netlink(_), Address::Netlink(_)) => {}
            _ => return Err(Errno::INVAL.into()),
        }
        Ok(0)
    }

    fn connect_tcp(&mut self, call: &mut Call, id: FileId, socket: SocketId, to: SocketAddr) -> Reply {
        let was_connecting = std::mem::take(&mut self.files[id].socket.is_connecting);
        let pending = match self.net.connected(socket) {
            Ok(()) if was_connecting => return Ok(0),
            Ok(()) => return Err(Errno::ISCONN.into()),
            Err(ErrorKind::NotConnected) if self.net.is_listening(socket) => return Err(Errno::ISCONN.into()),
            Err(ErrorKind::NotConnected) => {
                self.net.connect(socket, to).map(|()| Errno::INPROGRESS).map_err(errno_of)?
            }
            Err(ErrorKind::WouldBlock) if call.timeout.is_some() => Errno::INPROGRESS,
            Err(ErrorKind::WouldBlock) => Errno::ALREADY,
            Err(error) => return Err(errno_of(error).into()),
        };
        self.files[id].socket.is_connecting = true;
        match self.would_block(call, id, 0, true) {
            Halt::Errno(Errno::AGAIN) => Err(pending.into()),
            other => Err(other),
        }
    }

    pub(super) fn shutdown(&mut self, call: &Call, descriptor: i32, how: u32) -> Reply {
        let id = self.socket_file(call, descriptor)?;
        let (reads, writes) = (how != SHUT_WR, how != SHUT_RD);
        match self.files[id].kind {
            _ if how > SHUT_RDWR => return Err(Errno::INVAL.into()),
            Kind::Tcp(socket) if self.net.has_finished(socket) => return Err(Errno::NOTCONN.into()),
            Kind::Tcp(socket) => {
                if self.net.endpoints(socket).is_none() && !self.net.is_listening(socket) {
                    self.meet(cases::EARLY_SHUTDOWN);
                }
                return Ok(self.net.shutdown(socket, reads, writes).map(|()| 0).map_err(errno_of)?);
            }
            Kind::Netlink(_) => return Err(Errno::OPNOTSUPP.into()),
            _ => {}
        }
        let own = &mut self.files[id].socket;
        (own.read_shut, own.write_shut) = (own.read_shut || reads, own.write_shut || writes);
        // Programs wake a reader of a UDP socket in this way, although the call fails if the socket has no peer.
        if let Kind::Udp(socket) = self.files[id].kind {
            self.notify(Channel::Socket(socket));
            return Ok(self.net.peer_address(socket).map(|_| 0).ok_or(Errno::NOTCONN)?);
        }
        self.shutdown_unix(id, reads, writes);
        Ok(0)
    }

    pub(super) fn socket_name(
        &mut self,
        call: &Call,
        descriptor: i32,
        at: u64,
        length_at: u64,
        of_peer: bool,
    ) -> Reply {
        let address = match &self.files[self.socket_file(call, descriptor)?].kind {
            Kind::Tcp(socket) if of_peer && self.net.has_finished(*socket) => {
                return Err(Errno::NOTCONN.into());
            }
            Kind::Tcp(socket) | Kind::Udp(socket) if of_peer => {
                Address::Inet(self.net.peer_address(*socket).ok_or(Errno::NOTCONN)?)
            }
            Kind::Tcp(socket) | Kind::Udp(socket) => {
                Address::Inet(self.net.local_address(*socket).unwrap_or((Ipv4Addr::UNSPECIFIED, 0).into()))
            }
            Kind::Unix(socket) if of_peer && !socket.is_connected => return Err(Errno::NOTCONN.into()),
            Kind::Unix(socket) => {
                Address::Unix(if of_peer { &socket.peer_path } else { &socket.path }.clone())
            }
            _ => Address::Netlink(if of_peer { 0 } else { self.processes[call.process].pid as u32 }),
        };
        if at == 0 {
            return Err(Errno::FAULT.into());
        }
        Ok(address.write(call, at, length_at).map(|()| 0)?)
    }
}
