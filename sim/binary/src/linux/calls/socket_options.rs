//! Handles `setsockopt` and `getsockopt`. `table::options` says which options exist here. Those without an effect are only stored.

use super::{Call, Halt, Reply};
use crate::linux::abi::{encode, read_timeval, timeval_of};
use crate::linux::files::Kind;
use crate::linux::table::{cases, options};
use crate::linux::{FileId, Linux, USER};
use firedrill_worlds::shared::net::{Options, SocketId};
use linux_raw_sys::net::*;
use rustix::io::Errno;
use std::net::Ipv4Addr;
use std::time::Duration;

const TCP: u32 = IPPROTO_TCP as u32;
const IP: u32 = IPPROTO_IP as u32;
/// Linux's default `wmem_max` and `rmem_max`.
const BUFFER_MAX: u32 = 212_992;

const READ_ONLY: [OptionName; 7] = [
    (SOL_SOCKET, SO_ERROR),
    (SOL_SOCKET, SO_TYPE),
    (SOL_SOCKET, SO_DOMAIN),
    (SOL_SOCKET, SO_PROTOCOL),
    (SOL_SOCKET, SO_ACCEPTCONN),
    (SOL_SOCKET, SO_PEERCRED),
    (TCP, TCP_INFO),
];

/// Linux ends the wait of `TCP_DEFER_ACCEPT` only when it repeats its answer to the connection request.
fn deferral(seconds: u32) -> Duration {
    let (mut total, mut interval) = (1, 1);
    for _ in 1..u8::MAX {
        if total >= seconds {
            break;
        }
        interval = (2 * interval).min(120);
        total += interval;
    }
    Duration::from_secs(total.into())
}

/// Sets an option of the network. Returns false if it is none.
fn set_network_option(options: &mut Options, option: (u32, u32), value: u32) -> Result<bool, Errno> {
    let in_range = |limit: u32| if (1..=limit).contains(&value) { Ok(value) } else { Err(Errno::INVAL) };
    // Linux doubles the size of a buffer, to make room for its own bookkeeping.
    let buffer = 2 * value.clamp(2_304, BUFFER_MAX) as usize;
    match option {
        (SOL_SOCKET, SO_REUSEADDR) => options.reuse_address = value != 0,
        (SOL_SOCKET, SO_REUSEPORT) => options.reuse_port = value != 0,
        (SOL_SOCKET, SO_KEEPALIVE) => options.keepalive.enabled = value != 0,
        (SOL_SOCKET, SO_SNDBUF) => (options.send_buffer, options.fixed_send_buffer) = (buffer, true),
        (SOL_SOCKET, SO_RCVBUF) => (options.receive_buffer, options.fixed_receive_buffer) = (buffer, true),
        (TCP, TCP_NODELAY) => options.no_delay = value != 0,
        (TCP, TCP_CORK) => options.cork = value != 0,
        (TCP, TCP_DEFER_ACCEPT) => options.defer_accept = (value as i32 > 0).then(|| deferral(value)),
        (TCP, TCP_LINGER2) => {
            options.fin_timeout = match value as i32 {
                ..0 => None,
                0 => Options::default().fin_timeout,
                _ => Some(Duration::from_secs(value.min(120).into())),
            }
        }
        (TCP, TCP_KEEPIDLE) => options.keepalive.idle = Duration::from_secs(in_range(32_767)?.into()),
        (TCP, TCP_KEEPINTVL) => options.keepalive.interval = Duration::from_secs(in_range(32_767)?.into()),
        (TCP, TCP_KEEPCNT) => options.keepalive.probes = in_range(127)?,
        (TCP, TCP_USER_TIMEOUT) => {
            options.user_timeout = (value != 0).then(|| Duration::from_millis(value.into()))
        }
        _ => return Ok(false),
    }
    Ok(true)
}

fn network_option(options: &Options, option: (u32, u32)) -> Option<u32> {
    Some(match option {
        (SOL_SOCKET, SO_REUSEADDR) => options.reuse_address.into(),
        (SOL_SOCKET, SO_REUSEPORT) => options.reuse_port.into(),
        (SOL_SOCKET, SO_KEEPALIVE) => options.keepalive.enabled.into(),
        (SOL_SOCKET, SO_SNDBUF) => options.send_buffer as u32,
        (SOL_SOCKET, SO_RCVBUF) => options.receive_buffer as u32,
        (TCP, TCP_NODELAY) => options.no_delay.into(),
        (TCP, TCP_CORK) => options.cork.into(),
        (TCP, TCP_DEFER_ACCEPT) => options.defer_accept.map_or(0, |time| time.as_secs() as u32),
        (TCP, TCP_LINGER2) => options.fin_timeout.map_or(u32::MAX, |time| time.as_secs() as u32),
        (TCP, TCP_KEEPIDLE) => options.keepalive.idle.as_secs() as u32,
        (TCP, TCP_KEEPINTVL) => options.keepalive.interval.as_secs() as u32,
        (TCP, TCP_KEEPCNT) => options.keepalive.probes,
        (TCP, TCP_USER_TIMEOUT) => options.user_timeout.map_or(0, |timeout| timeout.as_millis() as u32),
        _ => return None,
    })
}

/// An option's level and number.
type OptionName = (u32, u32);

impl Linux {
    /// The socket of a call and its id in the network, if the option is simulated.
    fn socket_with(
        &mut self,
        call: &Call,
        descriptor: i32,
        (level, name): OptionName,
    ) -> Result<(FileId, Option<SocketId>), Halt> {
        let id = self.socket_file(call, descriptor)?;
        let socket = match self.files[id].kind {
            Kind::Udp(_) if level == TCP => return Err(Errno::NOPROTOOPT.into()),
            Kind::Tcp(socket) | Kind::Udp(socket) => Some(socket),
            Kind::Unix(_) if level != SOL_SOCKET => return Err(Errno::OPNOTSUPP.into()),
            _ => None,
        };
        match level {
            SOL_SOCKET => self.admit(&options::SOCKET, name)?,
            TCP => self.admit(&options::TCP, name)?,
            IP => self.admit(&options::IP, name)?,
            SOL_NETLINK => self.meet(cases::NETLINK_OPTION),
            _ => return Err(self.refuse(cases::OTHER_LEVEL)),
        }
        if socket.is_none() && level == SOL_SOCKET && [SO_SNDBUF, SO_RCVBUF].contains(&name) {
            self.meet(cases::UNIX_BUFFER);
        }
        Ok((id, socket))
    }

    pub(super) fn setsockopt(
        &mut self,
        call: &Call,
        descriptor: i32,
        option: OptionName,
        address: u64,
        length: u32,
    ) -> Reply {
        let ((id, socket), length) = (self.socket_with(call, descriptor, option)?, length as usize);
        let bytes = call.memory.read(address, length.min(64))?;
        let word = |at: usize| {
            bytes
                .get(4 * at..4 * at + 4)
                .map(|word| u32::from_le_bytes(word.try_into().expect("four bytes")))
                .ok_or(Errno::INVAL)
        };
        let mut options = socket.map(|socket| self.net.options(socket)).unwrap_or_default();
        let own = &mut self.files[id].socket;
        match option {
            (SOL_SOCKET, SO_RCVTIMEO_OLD | SO_SNDTIMEO_OLD) if length < 16 => return Err(Errno::INVAL.into()),
            (SOL_SOCKET, SO_RCVTIMEO_OLD) => {
                own.receive_timeout = read_timeval(call.memory, address).map_err(|_| Errno::DOM)?
            }
            (SOL_SOCKET, SO_SNDTIMEO_OLD) => {
                own.send_timeout = read_timeval(call.memory, address).map_err(|_| Errno::DOM)?
            }
            (SOL_SOCKET, SO_LINGER) => {
                let (is_on, seconds) = (word(0)? != 0, word(1)?);
                options.abort_on_close = is_on && seconds == 0;
                options.linger = (is_on && seconds > 0).then(|| Duration::from_secs(seconds.into()));
                own.stored.insert(option, bytes);
            }
            (TCP, TCP_QUICKACK) => {
                self.net.acknowledge_quickly(socket.ok_or(Errno::NOPROTOOPT)?, word(0)? != 0)
            }
            (IP, IP_ADD_MEMBERSHIP | IP_DROP_MEMBERSHIP) => {
                let group = Ipv4Addr::from(word(0)?.to_le_bytes()).into();
                self.net.set_membership(socket.ok_or(Errno::INVAL)?, group, option.1 == IP_ADD_MEMBERSHIP);
            }
            _ if option.0 != IP && length < 4 => {
                return Err(Errno::INVAL.into());
            }
            _ if socket.is_some() && set_network_option(&mut options, option, word(0).unwrap_or(0))? => {}
            _ if READ_ONLY.contains(&option) => return Err(Errno::NOPROTOOPT.into()),
            _ => _ = own.stored.insert(option, bytes),
        }
        socket.into_iter().for_each(|socket| self.net.set_options(socket, options));
        Ok(0)
    }

    pub(super) fn getsockopt(
        &mut self,
        call: &Call,
        descriptor: i32,
        option: OptionName,
        address: u64,
        length_at: u64,
    ) -> Reply {
        let (id, socket) = self.socket_with(call, descriptor, option)?;
        let room = usize::try_from(call.memory.read_u32(length_at)? as i32).map_err(|_| Errno::INVAL)?;
        let mut bytes = match self.number_option(id, socket, option) {
            Some(number) => number.to_le_bytes().to_vec(),
            None => self.structured_option(id, option)?,
        };
        bytes.truncate(room);
        call.memory.write(address, &bytes)?;
        Ok(call.memory.write(length_at, &(bytes.len() as u32).to_le_bytes()).map(|()| 0)?)
    }

    fn number_option(&mut self, id: FileId, socket: Option<SocketId>, option: (u32, u32)) -> Option<u32> {
        let (domain, socket_type, protocol, listens) = match &self.files[id].kind {
            Kind::Tcp(socket) => (AF_INET, SOCK_STREAM, TCP, self.net.is_listening(*socket)),
            Kind::Udp(_) => (AF_INET, SOCK_DGRAM, IPPROTO_UDP as u32, false),
            Kind::Unix(socket) => (AF_UNIX, socket.socket_type, 0, socket.backlog.is_some()),
            _ => (AF_NETLINK, SOCK_RAW, 0, false),
        };
        match option {
            (SOL_SOCKET, SO_ERROR) => {
                Some(self.take_socket_error(id).map_or(0, |errno| errno.raw_os_error() as u32))
            }
            (SOL_SOCKET, SO_DOMAIN) => Some(domain),
            (SOL_SOCKET, SO_TYPE) => Some(socket_type),
            (SOL_SOCKET, SO_PROTOCOL) => Some(protocol),
            (SOL_SOCKET, SO_ACCEPTCONN) => Some(listens.into()),
            (SOL_SOCKET, SO_SNDBUF | SO_RCVBUF) if socket.is_none() => Some(BUFFER_MAX),
            (TCP, TCP_MAXSEG) => Some(self.net.packet_size() as u32),
            (TCP, TCP_QUICKACK) => Some(self.net.acknowledges_quickly(socket?).into()),
            _ => network_option(&self.net.options(socket?), option),
        }
    }

    fn structured_option(&self, id: FileId, option: (u32, u32)) -> Result<Vec<u8>, Halt> {
        let file = &self.files[id];
        let stored = |size: usize| file.socket.stored.get(&option).cloned().unwrap_or(vec![0; size]);
        Ok(match (option, &file.kind) {
            ((SOL_SOCKET, SO_RCVTIMEO_OLD), _) => timeval_of(file.socket.receive_timeout),
            ((SOL_SOCKET, SO_SNDTIMEO_OLD), _) => timeval_of(file.socket.send_timeout),
            ((SOL_SOCKET, SO_LINGER), _) => stored(size_of::<linger>()),
            ((SOL_SOCKET, SO_PEERCRED), Kind::Unix(socket)) => {
                encode!(ucred { pid: socket.peer_pid, uid: USER, gid: USER })
            }
            // Only the state is simulated: established, or closed.
            ((TCP, TCP_INFO), Kind::Tcp(socket)) => {
                encode!(tcp_info { tcpi_state: if self.net.peer_address(*socket).is_some() { 1 } else { 7 } })
            }
            ((SOL_SOCKET, SO_PEERCRED), _) => encode!(ucred { uid: u32::MAX, gid: u32::MAX }),
            ((IP, IP_ADD_MEMBERSHIP | IP_DROP_MEMBERSHIP), _) => return Err(Errno::NOPROTOOPT.into()),
            _ => stored(4),
        })
    }
}
