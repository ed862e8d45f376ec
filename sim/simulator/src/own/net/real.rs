//! Rejects conversions from and to operating system sockets, because simulated machines cannot reach such sockets.

use super::{TcpListener, TcpStream, UdpSocket, UnixDatagram, UnixListener, UnixStream, refused};
use std::io;

pub(super) fn outside(instead: &str) -> String {
    format!("a socket of std is outside the simulation: use {instead}")
}

macro_rules! real {
    ($($ours:ident $std:ty, $instead:literal;)*) => {$(
        impl $ours {
            /// An error: a socket of std is outside the simulation.
            pub fn from_std(_: $std) -> io::Result<$ours> {
                Err(refused(&outside($instead)))
            }

            /// An error: std does not know simulated sockets.
            pub fn into_std(self) -> io::Result<$std> {
                Err(refused("std cannot use a simulated socket: keep it as it is"))
            }
        }
    )*};
}

real! {
    TcpListener std::net::TcpListener, "TcpListener::bind";
    TcpStream std::net::TcpStream, "TcpStream::connect";
    UdpSocket std::net::UdpSocket, "UdpSocket::bind";
}

#[cfg(unix)]
real! {
    UnixDatagram std::os::unix::net::UnixDatagram, "UnixDatagram::bind";
    UnixListener std::os::unix::net::UnixListener, "UnixListener::bind";
    UnixStream std::os::unix::net::UnixStream, "UnixStream::connect";
}
