//! Implements what all sockets have in common: creation, options, addresses, readiness and closing.

use super::datagram::Inbox;
use super::sender::Tail;
use super::stream::Stream;
use super::{Net, Result, SocketId};
use crate::world::HostIndex;
use std::collections::VecDeque;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::time::Duration;

/// Linux's default `ip_local_port_range`.
const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;
/// Linux's default `wmem_default` and `rmem_default`.
const DATAGRAM_BUFFER: usize = 212_992;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    Tcp,
    Udp,
    /// The IP packets with this protocol number.
    Raw(u8),
    /// Ethernet frames, for a packet socket.
    Frames,
}

/// The settings that decide which addresses a socket can use, and which packets it receives. Accepted sockets inherit them.
#[derive(Clone, Copy, Debug, Default)]
pub struct IpOptions {
    /// The socket has the family IPv6. The network still knows its IPv4 addresses as such, and not as mapped ones.
    pub is_ipv6: bool,
    /// `IPV6_V6ONLY`.
    pub is_ipv6_only: bool,
    /// `IP_FREEBIND`: it can be bound to an address that its machine does not have.
    pub binds_freely: bool,
    /// `IP_MULTICAST_ALL` is off, so the groups that other sockets have joined do not count.
    pub hears_only_own_groups: bool,
    /// A filter rejects every datagram.
    pub drops_all: bool,
    /// The type of the frames that a packet socket receives.
    pub frame_type: u16,
}

/// The socket options that change what the network does. Accepted sockets inherit their listener's.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The most bytes that may be written and not yet acknowledged.
    pub send_buffer: usize,
    /// The most bytes that may be delivered and not yet read.
    pub receive_buffer: usize,
    /// The program has chosen the size of the buffer. Otherwise it grows with the traffic, as on Linux.
    pub fixed_send_buffer: bool,
    pub fixed_receive_buffer: bool,
    /// `TCP_NODELAY`, which switches Nagle's algorithm off.
    pub no_delay: bool,
    /// `TCP_CORK`: bytes that do not fill a packet wait for about 200 ms.
    pub cork: bool,
    pub reuse_address: bool,
    pub reuse_port: bool,
    /// Its address is only forwarded to it, so another socket can take the same port.
    pub is_forwarded: bool,
    /// `SO_LINGER` with a time of zero: closing the socket resets the connection.
    pub abort_on_close: bool,
    /// `SO_LINGER` with a time above zero. See [`Net::linger`].
    pub linger: Option<Duration>,
    /// `TCP_LINGER2`: how long a closed socket waits for the peer's end. With `None` it resets the connection instead.
    pub fin_timeout: Option<Duration>,
    /// `TCP_DEFER_ACCEPT`: how long a listener hides a connection that has sent nothing.
    pub defer_accept: Option<Duration>,
    /// `TCP_USER_TIMEOUT`.
    pub user_timeout: Option<Duration>,
    pub keepalive: Keepalive,
}

impl Default for Options {
    /// Linux's defaults.
    fn default() -> Options {
        Options {
            send_buffer: 16 << 10,
            receive_buffer: 128 << 10,
            fixed_send_buffer: false,
            fixed_receive_buffer: false,
            no_delay: false,
            cork: false,
            reuse_address: false,
            reuse_port: false,
            is_forwarded: false,
            abort_on_close: false,
            linger: None,
            fin_timeout: Some(Duration::from_secs(60)),
            defer_accept: None,
            user_timeout: None,
            keepalive: Keepalive {
                enabled: false,
                idle: Duration::from_secs(7_200),
                interval: Duration::from_secs(75),
                probes: 9,
            },
        }
    }
}

/// `SO_KEEPALIVE`, `TCP_KEEPIDLE`, `TCP_KEEPINTVL` and `TCP_KEEPCNT`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keepalive {
    pub enabled: bool,
    pub idle: Duration,
    pub interval: Duration,
    pub probes: u32,
}

/// What `poll` reports for a socket.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readiness {
    pub readable: bool,
    pub writable: bool,
    /// The peer sends nothing more.
    pub read_closed: bool,
    /// Neither direction carries anything more.
    pub hung_up: bool,
    pub error: bool,
}

#[derive(Clone)]
pub(super) struct Socket {
    pub(super) host: HostIndex,
    pub(super) owner: u16,
    pub(super) local: Option<SocketAddr>,
    pub(super) remote: Option<SocketAddr>,
    /// The address that it was bound to. A connection can give it a more specific one for its duration.
    pub(super) bound: Option<IpAddr>,
    pub(super) options: Options,
    pub(super) ip: IpOptions,
    /// The error that the next call reports, once.
    pub(super) error: Option<ErrorKind>,
    pub(super) state: State,
}

#[derive(Clone)]
pub(super) enum State {
    /// A TCP socket that neither listens nor connects.
    Unconnected,
    Listening {
        backlog: usize,
        waiting: VecDeque<SocketId>,
    },
    Stream(Box<Stream>),
    Datagram(Inbox),
}

impl Socket {
    pub(super) fn protocol(&self) -> Protocol {
        if let State::Datagram(inbox) = &self.state { inbox.protocol } else { Protocol::Tcp }
    }

    /// Whether its local address includes this one.
    pub(super) fn covers(&self, ip: IpAddr) -> bool {
        self.local.is_some_and(|local| self.would_cover(local.ip(), ip))
    }

    fn would_cover(&self, local: IpAddr, ip: IpAddr) -> bool {
        match local {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => ip.is_ipv4(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => ip.is_ipv6() || !self.ip.is_ipv6_only,
            _ => local == ip,
        }
    }

    /// Drops the peer, and the local address that was chosen for that peer.
    pub(super) fn forget_peer(&mut self) {
        self.remote = None;
        if let Some((local, bound)) = self.local.as_mut().zip(self.bound) {
            local.set_ip(bound);
        }
    }

    fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening { .. })
    }
}

impl Net {
    /// A new TCP socket. `owner` is any number, which comes back with the socket's changes.
    pub fn tcp_socket(&mut self, host: HostIndex, owner: u16) -> SocketId {
        self.socket_in(State::Unconnected, host, owner)
    }

    /// A new UDP socket. Even at its machine's own address it receives broadcasts, and the groups that it has joined.
    pub fn udp_socket(&mut self, host: HostIndex, owner: u16) -> SocketId {
        let mut inbox = Inbox::new(Protocol::Udp);
        inbox.is_wildcard = true;
        let id = self.socket_in(State::Datagram(inbox), host, owner);
        self.sockets[id].ip.hears_only_own_groups = true;
        id
    }

    /// A new socket that follows all of Linux's rules. Raw and packet sockets have no port, and receive from the start.
    pub fn open(&mut self, host: HostIndex, owner: u16, protocol: Protocol, ip: IpOptions) -> SocketId {
        let state = if protocol == Protocol::Tcp {
            State::Unconnected
        } else {
            State::Datagram(Inbox::new(protocol))
        };
        let id = self.socket_in(state, host, owner);
        self.sockets[id].ip = ip;
        if matches!(protocol, Protocol::Raw(_) | Protocol::Frames) {
            self.occupy(id, (Ipv4Addr::UNSPECIFIED, 0).into());
        }
        id
    }

    fn socket_in(&mut self, state: State, host: HostIndex, owner: u16) -> SocketId {
        let mut options = Options::default();
        if matches!(state, State::Datagram(_)) {
            options.send_buffer = DATAGRAM_BUFFER;
            options.receive_buffer = DATAGRAM_BUFFER;
        }
        self.sockets.insert(Socket {
            host,
            owner,
            local: None,
            remote: None,
            bound: None,
            options,
            ip: IpOptions::default(),
            error: None,
            state,
        })
    }

    /// Sockets of a machine that lost power are gone, although their users may still hold their ids.
    pub(super) fn socket(&mut self, id: SocketId) -> Result<&mut Socket> {
        self.sockets.get_mut(id).ok_or(ErrorKind::NotConnected)
    }

    pub fn options(&self, id: SocketId) -> Options {
        self.sockets.get(id).map(|socket| socket.options).unwrap_or_default()
    }

    pub fn set_options(&mut self, id: SocketId, options: Options) {
        let Ok(socket) = self.socket(id) else { return };
        let before = std::mem::replace(&mut socket.options, options);
        if before.keepalive != options.keepalive {
            self.arm_keepalive(id);
        }
        if options.no_delay && !before.no_delay {
            self.transmit_with(id, Some(Tail::Send));
        } else if before.cork && !options.cork {
            self.transmit(id);
        }
        if options.send_buffer > before.send_buffer {
            self.announce_room(id);
        }
    }

    pub fn protocol(&self, id: SocketId) -> Option<Protocol> {
        self.sockets.get(id).map(Socket::protocol)
    }

    pub fn ip_options(&self, id: SocketId) -> IpOptions {
        self.sockets.get(id).map(|socket| socket.ip).unwrap_or_default()
    }

    pub fn set_ip_options(&mut self, id: SocketId, options: IpOptions) {
        if let Ok(socket) = self.socket(id) {
            socket.ip = options;
        }
    }

    pub fn local_address(&self, id: SocketId) -> Option<SocketAddr> {
        self.sockets.get(id)?.local
    }

    /// The address of the peer, while the socket is connected.
    pub fn peer_address(&self, id: SocketId) -> Option<SocketAddr> {
        let socket = self.sockets.get(id)?;
        match &socket.state {
            State::Stream(stream) if stream.connecting || stream.broken => None,
            _ => socket.remote,
        }
    }

    /// Both addresses of a connection, even after it broke.
    pub fn endpoints(&self, id: SocketId) -> Option<(SocketAddr, SocketAddr)> {
        let socket = self.sockets.get(id)?;
        socket.local.zip(socket.remote)
    }

    pub fn is_listening(&self, id: SocketId) -> bool {
        self.sockets.get(id).is_some_and(Socket::is_listening)
    }

    /// `SO_ERROR`.
    pub fn take_error(&mut self, id: SocketId) -> Option<ErrorKind> {
        self.socket(id).ok()?.error.take()
    }

    /// Gives the socket an address of its machine. Port 0 takes a free port.
    ///
    /// # Errors
    /// The socket has an address already, the machine does not have this one, or the port is in use.
    pub fn bind(&mut self, id: SocketId, wanted: SocketAddr) -> Result<SocketAddr> {
        let socket = self.socket(id)?;
        let host = socket.host;
        let protocol = socket.protocol();
        let ip = wanted.ip();
        let has_port = matches!(protocol, Protocol::Tcp | Protocol::Udp);
        let binds_freely = socket.ip.binds_freely;
        if socket.local.is_some() && has_port || socket.remote.is_some() {
            return Err(ErrorKind::InvalidInput);
        }
        let binds_freely = binds_freely || ip.is_ipv4() && self.allows_nonlocal_binds(host);
        if !(ip.is_unspecified() || self.holds(host, ip) || self.is_for_many(host, ip) || binds_freely) {
            return Err(ErrorKind::AddrNotAvailable);
        }
        if !has_port {
            let socket = &mut self.sockets[id];
            let address = SocketAddr::new(ip, 0);
            socket.local = Some(address);
            socket.bound = Some(ip);
            return Ok(address);
        }
        let port = match wanted.port() {
            0 => self.free_port(host, protocol)?,
            _ if self.is_taken(id, wanted) => return Err(ErrorKind::AddrInUse),
            port => port,
        };
        let address = SocketAddr::new(ip, port);
        self.occupy(id, address);
        Ok(address)
    }

    fn occupy(&mut self, id: SocketId, address: SocketAddr) {
        let socket = &mut self.sockets[id];
        socket.local = Some(address);
        socket.bound = Some(address.ip());
        let host = socket.host;
        let key = (socket.protocol(), address.port());
        self.host_mut(host).ports.entry(key).or_default().push(id);
    }

    /// Gives the socket a free port unless it has one, and returns its address.
    pub(super) fn bind_any(&mut self, id: SocketId) -> Result<SocketAddr> {
        let socket = self.socket(id)?;
        match socket.local {
            Some(local) => Ok(local),
            None if socket.ip.is_ipv6 => self.bind(id, (Ipv6Addr::UNSPECIFIED, 0).into()),
            None => self.bind(id, (Ipv4Addr::UNSPECIFIED, 0).into()),
        }
    }

    /// Whether a connection that a server has closed still occupies this port, as it does for a minute in TIME_WAIT.
    pub fn is_in_time_wait(&self, host: HostIndex, port: u16) -> bool {
        self.host(host).closed_ports.contains_key(&port)
    }

    /// Whether another socket keeps this one from using an address.
    pub(super) fn is_taken(&self, id: SocketId, wanted: SocketAddr) -> bool {
        let socket = &self.sockets[id];
        let Options { reuse_address, reuse_port, .. } = socket.options;
        let conflicts = |other: &Socket| {
            let ip = other.local.map_or(wanted.ip(), |local| local.ip());
            let overlaps = other.would_cover(ip, wanted.ip()) || socket.would_cover(wanted.ip(), ip);
            let shares = reuse_address && other.options.reuse_address && !other.is_listening()
                || reuse_port && other.options.reuse_port;
            overlaps && !shares && !other.options.is_forwarded
        };
        let users = self.host(socket.host).ports.get(&(socket.protocol(), wanted.port()));
        let mut others = users.into_iter().flatten().filter(|other| **other != id);
        let waits = socket.protocol() == Protocol::Tcp && self.is_in_time_wait(socket.host, wanted.port());
        waits && !reuse_address || others.any(|other| conflicts(&self.sockets[*other]))
    }

    fn free_port(&mut self, host: HostIndex, protocol: Protocol) -> Result<u16> {
        let machine = self.host_mut(host);
        let next = machine.last_port.saturating_add(1).max(*EPHEMERAL_PORTS.start());
        let mut ports = (next..=*EPHEMERAL_PORTS.end()).chain(EPHEMERAL_PORTS);
        let free = ports.find(|port| !machine.ports.contains_key(&(protocol, *port)));
        machine.last_port = free.ok_or(ErrorKind::AddrNotAvailable)?;
        Ok(machine.last_port)
    }

    /// The socket of a machine that receives what is sent between these addresses, among those that `accepts` allows. That is
    /// the newest one, unless several share the address by `SO_REUSEPORT`: then a hash of the sender's address chooses.
    pub(super) fn receiver(
        &self,
        (host, protocol): (HostIndex, Protocol),
        (from, to): (SocketAddr, SocketAddr),
        accepts: impl Fn(&Socket) -> bool,
    ) -> Option<SocketId> {
        // A service's address stands for the machine's own.
        let ip = if self.holds(host, to.ip()) { to.ip() } else { self.address_of(host) };
        let receives = |socket: &Socket| accepts(socket) && socket.covers(ip);
        let users = self.host(host).ports.get(&(protocol, to.port()))?;
        let receivers = users.iter().copied().filter(|id| receives(&self.sockets[*id]));
        let forwarded = receivers.clone().find(|id| self.sockets[*id].options.is_forwarded);
        let newest = forwarded.or_else(|| receivers.clone().next_back())?;
        let Socket { local, remote, options, .. } = self.sockets[newest];
        if !options.reuse_port {
            return Some(newest);
        }
        let mut group =
            receivers.filter(|id| (self.sockets[*id].local, self.sockets[*id].remote) == (local, remote));
        let hash = xxhash_rust::xxh3::xxh3_64(from.to_string().as_bytes());
        group.nth((hash % group.clone().count() as u64) as usize)
    }

    pub fn readiness(&self, id: SocketId) -> Readiness {
        let Some(socket) = self.sockets.get(id) else {
            return Readiness {
                readable: true,
                writable: true,
                read_closed: true,
                hung_up: true,
                error: false,
            };
        };
        let none = Readiness { error: socket.error.is_some(), ..Readiness::default() };
        match &socket.state {
            State::Unconnected => Readiness { writable: true, hung_up: true, ..none },
            State::Listening { waiting, .. } => Readiness { readable: !waiting.is_empty(), ..none },
            State::Stream(stream) => Readiness { error: none.error, ..stream.readiness(self.has_room(id)) },
            State::Datagram(inbox) => Readiness { readable: !inbox.is_empty(), writable: true, ..none },
        }
    }

    /// Closes a socket. A stream still delivers what was written to it.
    pub fn close(&mut self, id: SocketId) {
        let Ok(socket) = self.socket(id) else { return };
        if let Some(local) = socket.local {
            let host = socket.host;
            let key = (socket.protocol(), local.port());
            let ports = &mut self.host_mut(host).ports;
            if let Some(users) = ports.get_mut(&key) {
                users.retain(|user| *user != id);
                if users.is_empty() {
                    ports.remove(&key);
                }
            }
        }
        match &mut self.sockets[id].state {
            State::Stream(_) => return self.close_stream(id),
            State::Listening { waiting, .. } => {
                std::mem::take(waiting).into_iter().for_each(|id| self.abort(id))
            }
            State::Unconnected | State::Datagram(_) => {}
        }
        self.sockets.remove(id);
    }
}
