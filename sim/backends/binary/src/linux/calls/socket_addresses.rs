//! Reads and writes the addresses of sockets.

use super::Call;
use crate::linux::Linux;
use firedrill_simulator::shared::net::SocketId;
use linux_raw_sys::net::*;
use nix::libc::ARPHRD_ETHER;
use rustix::io::Errno;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// The size of `struct sockaddr_in6` without its scope, which old programs leave out.
const IPV6_ADDRESS_MIN: usize = 24;

/// A socket address as a guest passes it.
pub(super) enum Address {
    Unspecified,
    Inet(SocketAddr),
    /// `sun_path`, without a terminating zero. An abstract name begins with a zero.
    Unix(Vec<u8>),
    Netlink {
        port: u32,
        groups: u32,
    },
    Link(LinkAddress),
}

/// `struct sockaddr_ll`.
#[derive(Clone, Copy, Default)]
pub(super) struct LinkAddress {
    pub(super) frame_type: u16,
    pub(super) interface: u32,
    /// Whether a received frame was for this machine, or for many.
    pub(super) packet_type: u8,
    pub(super) hardware: Option<[u8; 6]>,
}

/// The bytes from this offset on, if there are enough.
pub(super) fn bytes_at<const N: usize>(bytes: &[u8], at: usize) -> Result<[u8; N], Errno> {
    bytes.get(at..).and_then(<[u8]>::first_chunk).copied().ok_or(Errno::INVAL)
}

pub(super) fn word_at(bytes: &[u8], at: usize) -> Result<u32, Errno> {
    bytes_at(bytes, at).map(u32::from_le_bytes)
}

pub(super) fn octets(ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}

impl Address {
    pub(super) fn read(call: &Call, address: u64, length: u32) -> Result<Address, Errno> {
        if !(2..=size_of::<__kernel_sockaddr_storage>()).contains(&(length as usize)) {
            return Err(Errno::INVAL);
        }
        Address::parse(&call.memory.read(address, length as usize)?)
    }

    pub(super) fn parse(bytes: &[u8]) -> Result<Address, Errno> {
        let port = || bytes_at(bytes, 2).map(u16::from_be_bytes);
        match (u32::from(u16::from_le_bytes(bytes_at(bytes, 0)?)), &bytes[2..]) {
            (AF_UNSPEC, _) => Ok(Address::Unspecified),
            (AF_INET, _) if bytes.len() < size_of::<sockaddr_in>() => Err(Errno::INVAL),
            (AF_INET, _) => Ok(Address::Inet((Ipv4Addr::from(bytes_at(bytes, 4)?), port()?).into())),
            (AF_INET6, _) if bytes.len() < IPV6_ADDRESS_MIN => Err(Errno::INVAL),
            (AF_INET6, _) => Ok(Address::Inet((Ipv6Addr::from(bytes_at::<16>(bytes, 8)?), port()?).into())),
            (AF_UNIX, name @ [0, ..]) => Ok(Address::Unix(name.to_vec())),
            (AF_UNIX, path) => {
                Ok(Address::Unix(path.iter().copied().take_while(|byte| *byte != 0).collect()))
            }
            (AF_NETLINK, _) => Ok(Address::Netlink { port: word_at(bytes, 4)?, groups: word_at(bytes, 8)? }),
            (AF_PACKET, _) => {
                let [hardware @ .., _, _] = bytes_at::<8>(bytes, 12)?;
                let frame_type = port()?;
                let interface = word_at(bytes, 4)?;
                Ok(Address::Link(LinkAddress {
                    frame_type,
                    interface,
                    packet_type: 0,
                    hardware: Some(hardware),
                }))
            }
            _ => Err(Errno::AFNOSUPPORT),
        }
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let (family, rest) = match self {
            Address::Unspecified => return Vec::new(),
            Address::Inet(SocketAddr::V6(at)) => {
                (AF_INET6, [&at.port().to_be_bytes()[..], &[0; 4], &at.ip().octets(), &[0; 4]].concat())
            }
            Address::Inet(SocketAddr::V4(at)) => {
                (AF_INET, [&at.port().to_be_bytes()[..], &at.ip().octets(), &[0; 8]].concat())
            }
            Address::Unix(name) if name.first().is_none_or(|first| *first == 0) => (AF_UNIX, name.clone()),
            Address::Unix(path) => (AF_UNIX, [path, &[0][..]].concat()),
            Address::Netlink { port, groups } => {
                (AF_NETLINK, [&[0; 2][..], &port.to_le_bytes(), &groups.to_le_bytes()].concat())
            }
            Address::Link(link) => {
                let (kind, hardware) = link.hardware.as_ref().map_or((0, &[][..]), |it| (ARPHRD_ETHER, it));
                let start = [&link.frame_type.to_be_bytes()[..], &link.interface.to_le_bytes()].concat();
                let sizes = [link.packet_type, hardware.len() as u8];
                (AF_PACKET, [&start[..], &kind.to_le_bytes(), &sizes, hardware].concat())
            }
        };
        [&(family as u16).to_le_bytes()[..], &rest].concat()
    }

    /// Stores as much of the address as fits, unless the caller does not want it, and its whole length.
    pub(super) fn write(&self, call: &Call, address: u64, length_at: u64) -> Result<(), Errno> {
        write_address(call, &self.to_bytes(), address, length_at)
    }

    /// As [`Address::write`] for the sender of a message. Linux then pads the address of a link to its whole structure.
    pub(super) fn write_sender(&self, call: &Call, address: u64, length_at: u64) -> Result<(), Errno> {
        let mut bytes = self.to_bytes();
        if matches!(self, Address::Link(_)) {
            bytes.resize(size_of::<nix::libc::sockaddr_ll>(), 0);
        }
        write_address(call, &bytes, address, length_at)
    }

    pub(super) fn inet(&self) -> Result<SocketAddr, Errno> {
        if let Address::Inet(address) = self { Ok(*address) } else { Err(Errno::AFNOSUPPORT) }
    }
}

impl Linux {
    /// The address in the network that a program means. The network knows a mapped address as one of IPv4.
    pub(super) fn network_address(&self, socket: SocketId, address: &Address) -> Result<SocketAddr, Errno> {
        match (address.inet()?, self.net.ip_options(socket).is_ipv6) {
            (SocketAddr::V6(_), false) => Err(Errno::AFNOSUPPORT),
            (SocketAddr::V4(_), true) => Err(Errno::INVAL),
            (address, _) => Ok(SocketAddr::new(address.ip().to_canonical(), address.port())),
        }
    }

    /// An address of the network as the program of this socket sees it. `None` stands for the unspecified address.
    pub(in crate::linux) fn seen_by(&self, socket: SocketId, address: Option<SocketAddr>) -> SocketAddr {
        match (address, self.net.ip_options(socket).is_ipv6) {
            (Some(SocketAddr::V4(at)), true) => (at.ip().to_ipv6_mapped(), at.port()).into(),
            (Some(address), _) => address,
            (None, true) => (Ipv6Addr::UNSPECIFIED, 0).into(),
            (None, false) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        }
    }
}

fn write_address(call: &Call, bytes: &[u8], address: u64, length_at: u64) -> Result<(), Errno> {
    if address == 0 {
        return Ok(());
    }
    let room = usize::try_from(call.memory.read_u32(length_at)? as i32).map_err(|_| Errno::INVAL)?;
    call.memory.write(address, &bytes[..bytes.len().min(room)])?;
    call.memory.write(length_at, &(bytes.len() as u32).to_le_bytes())
}
