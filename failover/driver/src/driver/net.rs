//! This module defines the driver's minimal network interface, the only place where real and simulated sockets differ.
//!
//! It uses trait objects instead of type parameters, so the driver is compiled once per system, whichever network it
//! runs on.

use super::Side;
use async_trait::async_trait;
use firedrill_contract::WallTime;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::rc::Rc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, UdpSocket};

/// Bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Duplex for T {}

/// A connected byte stream.
pub type Stream = Box<dyn Duplex>;

/// Where byte streams come from.
#[async_trait(?Send)]
pub trait Net {
    /// Listen on an address.
    async fn bind(&self, addr: SocketAddrV4) -> io::Result<Box<dyn Listener>>;

    /// Dial `to`. `from` is the host's own address where it has several: peers tell links apart by it.
    async fn connect(&self, from: Option<Ipv4Addr>, to: SocketAddrV4) -> io::Result<Stream>;

    /// Round trips that [`Net::secure`] takes.
    fn round_trips(&self) -> u32 {
        0
    }

    /// Make a fresh stream safe before anybody speaks on it; plain networks give it back as it is.
    async fn secure(&self, stream: Stream, opening: Opening) -> io::Result<Stream> {
        let _ = opening;
        Ok(stream)
    }

    /// Bind a datagram port.
    async fn bind_datagrams(&self, addr: SocketAddrV4) -> io::Result<Rc<dyn Datagrams>>;

    /// The address of a host name; `None` if it does not resolve.
    async fn resolve(&self, name: &str, port: u16) -> Option<SocketAddrV4>;
}

#[async_trait(?Send)]
pub trait Listener {
    /// The next stream that a peer dialled, with the peer's address.
    async fn accept(&self) -> io::Result<(Stream, SocketAddrV4)>;
}

/// A bound datagram port.
#[async_trait(?Send)]
pub trait Datagrams {
    /// Send one datagram. It may get lost without an error.
    async fn send(&self, bytes: &[u8], to: SocketAddrV4) -> io::Result<()>;

    /// The next datagram: its length in `buffer` and its sender.
    async fn receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddrV4)>;
}

/// What is known of a stream that has just been connected.
#[derive(Clone, Copy, Debug)]
pub struct Opening {
    /// Which end we are.
    pub side: Side,
    /// The address we dialled, or that the dial came from.
    pub peer: SocketAddrV4,
    pub wall: WallTime,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct TokioNet;

/// The IPv4 form of an address; IPv6 peers do not exist for the protocols.
///
/// # Errors
/// The address is IPv6.
pub fn v4(addr: SocketAddr) -> io::Result<SocketAddrV4> {
    match addr {
        SocketAddr::V4(addr) => Ok(addr),
        SocketAddr::V6(_) => Err(io::Error::new(io::ErrorKind::Unsupported, "only IPv4 is supported")),
    }
}

#[async_trait(?Send)]
impl Net for TokioNet {
    async fn bind(&self, addr: SocketAddrV4) -> io::Result<Box<dyn Listener>> {
        let socket = TcpSocket::new_v4()?;
        // A restarted process must get its port back while old connections are in TIME_WAIT.
        socket.set_reuseaddr(true)?;
        socket.bind(addr.into())?;
        Ok(Box::new(socket.listen(1024)?))
    }

    async fn connect(&self, from: Option<Ipv4Addr>, to: SocketAddrV4) -> io::Result<Stream> {
        let socket = TcpSocket::new_v4()?;
        if let Some(from) = from {
            socket.bind(SocketAddrV4::new(from, 0).into())?;
        }
        let stream = socket.connect(to.into()).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }

    async fn bind_datagrams(&self, addr: SocketAddrV4) -> io::Result<Rc<dyn Datagrams>> {
        Ok(Rc::new(UdpSocket::bind(addr).await?))
    }

    async fn resolve(&self, name: &str, port: u16) -> Option<SocketAddrV4> {
        let found = tokio::net::lookup_host((name, port)).await.ok()?;
        found.filter_map(|addr| v4(addr).ok()).next()
    }
}

#[async_trait(?Send)]
impl Listener for TcpListener {
    async fn accept(&self) -> io::Result<(Stream, SocketAddrV4)> {
        let (stream, from) = TcpListener::accept(self).await?;
        stream.set_nodelay(true)?;
        Ok((Box::new(stream), v4(from)?))
    }
}

#[async_trait(?Send)]
impl Datagrams for UdpSocket {
    async fn send(&self, bytes: &[u8], to: SocketAddrV4) -> io::Result<()> {
        self.send_to(bytes, to).await.map(|_| ())
    }

    async fn receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddrV4)> {
        let (length, from) = self.recv_from(buffer).await?;
        Ok((length, v4(from)?))
    }
}
