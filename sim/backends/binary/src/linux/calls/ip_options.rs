//! Handles the socket options that concern addresses, interfaces and multicast groups.

use super::socket_addresses::{Address, bytes_at, word_at};
use super::socket_options::OptionName;
use super::{Call, Halt};
use crate::Capability;
use crate::linux::files::Kind;
use crate::linux::interfaces::{ETHERNET, LOOPBACK};
use crate::linux::table::cases;
use crate::linux::{FileId, Linux};
use firedrill_simulator::shared::net::{IpOptions, Protocol, SocketId};
use firedrill_simulator::world::HostIndex;
use linux_raw_sys::net::*;
use rustix::io::Errno;
use std::net::{IpAddr, Ipv4Addr};

pub(super) const IP: u32 = IPPROTO_IP as u32;
pub(super) const IPV6: u32 = IPPROTO_IPV6 as u32;
/// The instruction of a packet filter that returns a constant.
const RETURN_CONSTANT: u16 = 6;

/// The numbers that are not zero until a program sets them.
const DEFAULTS: [(OptionName, u32); 10] = [
    ((IP, IP_TTL), 64),
    ((IP, IP_MTU_DISCOVER), IP_PMTUDISC_WANT),
    ((IP, IP_MULTICAST_TTL), 1),
    ((IP, IP_MULTICAST_LOOP), 1),
    ((IP, IP_MULTICAST_ALL), 1),
    ((IPV6, IPV6_UNICAST_HOPS), 64),
    ((IPV6, IPV6_MTU_DISCOVER), IPV6_PMTUDISC_WANT),
    ((IPV6, IPV6_MULTICAST_HOPS), 1),
    ((IPV6, IPV6_MULTICAST_LOOP), 1),
    ((IPV6, IPV6_MULTICAST_ALL), 1),
];

pub(super) fn default_of(option: OptionName) -> u32 {
    DEFAULTS.iter().find(|(name, _)| *name == option).map_or(0, |(_, value)| *value)
}

/// The value of an option of IPv4, which a program may pass as a single byte.
fn number_in(bytes: &[u8]) -> Result<u32, Errno> {
    word_at(bytes, 0).or(bytes.first().map(|byte| (*byte).into()).ok_or(Errno::INVAL))
}

impl Linux {
    /// The value of an option that is stored as a number.
    pub(super) fn int_option(&self, id: FileId, option: OptionName) -> u32 {
        let stored = self.files[id].socket.stored.get(&option);
        stored.and_then(|bytes| number_in(bytes).ok()).unwrap_or(default_of(option))
    }

    /// The address that `IP_MULTICAST_IF` has chosen.
    pub(super) fn multicast_source(&self, id: FileId) -> Option<IpAddr> {
        let ip = Ipv4Addr::from(self.int_option(id, (IP, IP_MULTICAST_IF)).to_le_bytes());
        (!ip.is_unspecified()).then_some(ip.into())
    }

    fn change_ip_options(&mut self, socket: SocketId, change: impl FnOnce(&mut IpOptions)) {
        let mut options = self.net.ip_options(socket);
        change(&mut options);
        self.net.set_ip_options(socket, options);
    }

    /// Sets an option of the level `IPPROTO_IP`.
    pub(super) fn set_ip_option(
        &mut self,
        (id, socket): (FileId, SocketId),
        option: OptionName,
        bytes: &[u8],
    ) -> Result<(), Errno> {
        let host = self.nodes[self.files[id].node].host;
        let protocol = self.net.protocol(socket);
        let mut value = number_in(bytes)?;
        match option.1 {
            IP_ADD_MEMBERSHIP | IP_DROP_MEMBERSHIP => {
                let group = (bytes_at::<4>(bytes, 0)?.into(), self.interface_in(host, &bytes[4..])?.0);
                return self.change_membership((id, socket), group, option.1 == IP_ADD_MEMBERSHIP);
            }
            MCAST_JOIN_GROUP | MCAST_LEAVE_GROUP => {
                let group = Address::parse(bytes.get(8..).ok_or(Errno::INVAL)?)?.inet()?.ip();
                let interface = self.interface_at(host, if value == 0 { ETHERNET } else { value })?.index;
                return self.change_membership(
                    (id, socket),
                    (group, interface),
                    option.1 == MCAST_JOIN_GROUP,
                );
            }
            IP_MULTICAST_IF | IP_MULTICAST_TTL if protocol == Some(Protocol::Tcp) => {
                return Err(Errno::INVAL);
            }
            IP_MULTICAST_IF => {
                let request = if bytes.len() < size_of::<ip_mreq>() { bytes } else { &bytes[4..] };
                let chosen = self.interface_in(host, request);
                let (_, ip) = chosen
                    .map_err(|errno| if errno == Errno::NODEV { Errno::ADDRNOTAVAIL } else { errno })?;
                value = u32::from_le_bytes(ip.octets());
            }
            IP_TTL | IP_MULTICAST_TTL if value == u32::MAX => value = default_of(option),
            IP_TTL | IP_MULTICAST_TTL if value > 255 => return Err(Errno::INVAL),
            IP_HDRINCL if !matches!(protocol, Some(Protocol::Raw(_))) => return Err(Errno::NOPROTOOPT),
            IP_MTU => return Err(Errno::NOPROTOOPT),
            IP_FREEBIND => self.change_ip_options(socket, |options| options.binds_freely = value != 0),
            IP_MULTICAST_ALL => {
                self.change_ip_options(socket, |options| options.hears_only_own_groups = value == 0)
            }
            _ => {}
        }
        self.files[id].socket.stored.insert(option, value.to_le_bytes().to_vec());
        Ok(())
    }

    /// Sets an option of the level `IPPROTO_IPV6`.
    pub(super) fn set_ipv6_option(
        &mut self,
        (id, socket): (FileId, SocketId),
        option: OptionName,
        bytes: &[u8],
    ) -> Result<(), Errno> {
        let host = self.nodes[self.files[id].node].host;
        let mut value = word_at(bytes, 0)?;
        let interface = |index: u32| self.interface_at(host, if index == 0 { ETHERNET } else { index });
        match option.1 {
            IPV6_ADD_MEMBERSHIP | IPV6_DROP_MEMBERSHIP => {
                let group = (bytes_at::<16>(bytes, 0)?.into(), interface(word_at(bytes, 16)?)?.index);
                return self.change_membership((id, socket), group, option.1 == IPV6_ADD_MEMBERSHIP);
            }
            IPV6_MULTICAST_IF => _ = interface(value)?,
            IPV6_UNICAST_HOPS | IPV6_MULTICAST_HOPS | IPV6_TCLASS if value == u32::MAX => {
                value = default_of(option)
            }
            IPV6_UNICAST_HOPS | IPV6_MULTICAST_HOPS | IPV6_TCLASS if value > 255 => return Err(Errno::INVAL),
            IPV6_V6ONLY if self.net.local_address(socket).is_some() => return Err(Errno::INVAL),
            IPV6_V6ONLY => {
                value = value.min(1);
                self.change_ip_options(socket, |options| options.is_ipv6_only = value != 0);
            }
            IPV6_FREEBIND => self.change_ip_options(socket, |options| options.binds_freely = value != 0),
            IPV6_MULTICAST_ALL => {
                self.change_ip_options(socket, |options| options.hears_only_own_groups = value == 0)
            }
            _ => {}
        }
        self.files[id].socket.stored.insert(option, value.to_le_bytes().to_vec());
        Ok(())
    }

    /// The index and the address of the interface that the end of a `struct ip_mreq` or `ip_mreqn` names.
    fn interface_in(&self, host: HostIndex, bytes: &[u8]) -> Result<(u32, Ipv4Addr), Errno> {
        let ip = Ipv4Addr::from(bytes_at(bytes, 0)?);
        match word_at(bytes, 4).unwrap_or(0) {
            LOOPBACK if ip.is_unspecified() => Ok((LOOPBACK, Ipv4Addr::LOCALHOST)),
            0 if ip.is_loopback() => Ok((LOOPBACK, ip)),
            0 if ip.is_unspecified() || self.net.holds(host, ip.into()) => Ok((ETHERNET, ip)),
            index => Ok((self.interface_at(host, index)?.index, ip)),
        }
    }

    fn change_membership(
        &mut self,
        (id, socket): (FileId, SocketId),
        (group, interface): (IpAddr, u32),
        joins: bool,
    ) -> Result<(), Errno> {
        if matches!(self.files[id].kind, Kind::Tcp(_)) {
            return Err(Errno::PROTO);
        }
        let groups = &mut self.files[id].socket.groups;
        match joins {
            true if !group.is_multicast() => return Err(Errno::INVAL),
            // This is the default of `net.ipv4.igmp_max_memberships`. For IPv6, Linux counts memory.
            true if groups.len() >= if group.is_ipv4() { 20 } else { 256 } => return Err(Errno::NOBUFS),
            true if !groups.insert((group, interface)) => return Err(Errno::ADDRINUSE),
            false if !groups.remove(&(group, interface)) => return Err(Errno::ADDRNOTAVAIL),
            _ => {}
        }
        let is_member = groups.iter().any(|(joined, _)| *joined == group);
        self.net.set_membership(socket, group, is_member);
        Ok(())
    }

    /// `SO_BINDTODEVICE`. Only a change of the interface needs a privilege.
    pub(super) fn bind_to_device(&mut self, call: &Call, id: FileId, name: &[u8]) -> Result<(), Errno> {
        let mut value = Vec::new();
        if name.first().is_some_and(|first| *first != 0) {
            value = [self.interface_named(self.nodes[call.node].host, name)?.name.as_bytes(), &[0]].concat();
        }
        let option = (SOL_SOCKET, SO_BINDTODEVICE);
        if self.files[id].socket.stored.get(&option).is_some_and(|name| !name.is_empty()) {
            self.require(call, Capability::NetRaw)?;
        }
        self.files[id].socket.stored.insert(option, value);
        Ok(())
    }

    /// `SO_ATTACH_FILTER` with a `struct sock_fprog`. keepalived attaches a filter that drops everything to its sending sockets.
    pub(super) fn attach_filter(&mut self, call: &Call, id: FileId, program: &[u8]) -> Result<(), Halt> {
        let length = u16::from_le_bytes(bytes_at(program, 0)?);
        let address = u64::from_le_bytes(bytes_at(program, 8)?);
        if length == 0 || address == 0 {
            return Err(Errno::INVAL.into());
        }
        let first = call.memory.read(address, 8)?;
        match (&self.files[id].kind, u16::from_le_bytes(bytes_at(&first, 0)?), word_at(&first, 4)?) {
            (&Kind::Datagram(socket), RETURN_CONSTANT, kept @ (0 | 0xffff..)) => {
                self.change_ip_options(socket, |options| options.drops_all = kept == 0);
                Ok(())
            }
            _ => Err(self.refuse(cases::OTHER_FILTER)),
        }
    }
}
