//! Lists a machine's sockets as Linux does for `ss` and `lsof`.

use super::sockets::{Protocol, State};
use super::stream::Stream;
use super::{Net, SocketId};
use crate::world::HostIndex;
use std::net::SocketAddr;

/// The states of TCP, with Linux's numbers. Other sockets are `Established` if they have a peer, and else `Closed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TcpState {
    Established = 1,
    SynSent = 2,
    FinWait1 = 4,
    FinWait2 = 5,
    TimeWait = 6,
    Closed = 7,
    CloseWait = 8,
    LastAck = 9,
    Listen = 10,
    Closing = 11,
}

/// One line of the list.
#[derive(Clone, Copy, Debug)]
pub struct Listed {
    pub id: SocketId,
    pub local: SocketAddr,
    pub remote: Option<SocketAddr>,
    pub state: TcpState,
    /// The bytes that wait for the program, or the connections that wait at a listener.
    pub unread: usize,
    pub unacknowledged: usize,
}

/// The state of a connection, unless Linux has forgotten it.
fn state_of(stream: &Stream) -> Option<TcpState> {
    Some(match (stream.sender.has_ended, stream.sender.is_done(), stream.receiver.has_ended) {
        _ if stream.broken => return None,
        _ if stream.connecting => TcpState::SynSent,
        (false, _, false) => TcpState::Established,
        (false, _, true) => TcpState::CloseWait,
        (true, false, false) => TcpState::FinWait1,
        (true, true, false) => TcpState::FinWait2,
        (true, false, true) if stream.ended_first => TcpState::Closing,
        (true, false, true) => TcpState::LastAck,
        (true, true, true) if stream.ended_first => TcpState::TimeWait,
        (true, true, true) => return None,
    })
}

impl Net {
    /// Whether a machine accepts TCP connections at this port of any of its addresses.
    pub fn has_listener(&self, host: HostIndex, port: u16) -> bool {
        let mut listeners = self.sockets.values().filter(|it| matches!(it.state, State::Listening { .. }));
        listeners.any(|it| it.host == host && it.local.is_some_and(|local| local.port() == port))
    }

    /// The sockets of one protocol on a machine. A TCP socket is listed only while it listens or has a connection.
    pub fn list(&self, host: HostIndex, protocol: Protocol) -> Vec<Listed> {
        let sockets = self.sockets.iter().filter(|(_, it)| it.host == host && it.protocol() == protocol);
        let listed = sockets.filter_map(|(id, socket)| {
            let (state, unread) = match &socket.state {
                State::Unconnected => return None,
                State::Listening { waiting, .. } => (TcpState::Listen, waiting.len()),
                State::Stream(stream) => (state_of(stream)?, stream.receiver.unread.len()),
                State::Datagram(inbox) if socket.remote.is_some() => (TcpState::Established, inbox.bytes()),
                State::Datagram(inbox) => (TcpState::Closed, inbox.bytes()),
            };
            let local = socket.local?;
            let remote = socket.remote;
            Some(Listed { id, local, remote, state, unread, unacknowledged: self.undelivered(id) })
        });
        listed.collect()
    }
}
