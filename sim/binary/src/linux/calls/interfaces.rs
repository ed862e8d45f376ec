//! The network interfaces of a machine, as routing sockets and `ioctl` list them: `lo` and `eth0`, each with one address.

use super::sockets::Address;
use super::{Call, Halt, Reply};
use crate::linux::abi::{decode, encode};
use crate::linux::files::Kind;
use crate::linux::waiting::Channel;
use crate::linux::{FileId, Linux};
use linux_raw_sys::ioctl::{
    SIOCGIFADDR, SIOCGIFBRDADDR, SIOCGIFCONF, SIOCGIFFLAGS, SIOCGIFHWADDR, SIOCGIFINDEX, SIOCGIFMTU,
    SIOCGIFNAME, SIOCGIFNETMASK,
};
use linux_raw_sys::net::{AF_INET, AF_INET6, IFNAMSIZ};
use linux_raw_sys::netlink::*;
use nix::libc::{
    ARPHRD_ETHER, ARPHRD_LOOPBACK, IFF_BROADCAST, IFF_LOOPBACK, IFF_MULTICAST, IFF_RUNNING, IFF_UP, ifreq,
};
use rustix::io::Errno;
use std::net::{IpAddr, Ipv4Addr};

struct Interface {
    index: u32,
    name: &'static str,
    ip: Ipv4Addr,
    prefix: u32,
    mtu: u32,
    flags: i32,
    hardware: u16,
    mac: [u8; 6],
}

const LOOPBACK_MTU: u32 = 65_536;
const SIOCETHTOOL: u32 = nix::libc::SIOCETHTOOL as u32;

fn attribute(kind: u32, value: &[u8]) -> Vec<u8> {
    let mut bytes =
        [encode!(rtattr { rta_len: 4 + value.len() as u32, rta_type: kind }), value.to_vec()].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

impl Interface {
    fn link_message(&self) -> Vec<u8> {
        [
            encode!(ifinfomsg { ifi_type: self.hardware, ifi_index: self.index, ifi_flags: self.flags }),
            attribute(IFLA_IFNAME as u32, &[self.name.as_bytes(), &[0]].concat()),
            attribute(IFLA_MTU as u32, &self.mtu.to_le_bytes()),
            attribute(IFLA_ADDRESS as u32, &self.mac),
        ]
        .concat()
    }

    fn address_message(&self) -> Vec<u8> {
        [
            encode!(ifaddrmsg { ifa_family: AF_INET, ifa_prefixlen: self.prefix, ifa_index: self.index }),
            attribute(IFA_ADDRESS as u32, &self.ip.octets()),
            attribute(IFA_LOCAL as u32, &self.ip.octets()),
            attribute(IFA_LABEL as u32, &[self.name.as_bytes(), &[0]].concat()),
        ]
        .concat()
    }

    /// A `struct ifreq` with this name and this value.
    fn request(&self, value: &[u8]) -> Vec<u8> {
        let mut bytes = vec![0; size_of::<ifreq>()];
        bytes[..self.name.len()].copy_from_slice(self.name.as_bytes());
        bytes[IFNAMSIZ as usize..][..value.len()].copy_from_slice(value);
        bytes
    }
}

fn socket_address(ip: u32) -> Vec<u8> {
    Address::Inet((Ipv4Addr::from(ip), 0).into()).to_bytes()
}

impl Linux {
    fn interfaces(&self, node: usize) -> [Interface; 2] {
        let IpAddr::V4(ip) = self.net.address_of(self.nodes[node].host) else {
            unreachable!("machines have IPv4 addresses")
        };
        let ([a, b, c, d], up) = (ip.octets(), IFF_UP | IFF_RUNNING);
        [
            Interface {
                index: 1,
                name: "lo",
                ip: Ipv4Addr::LOCALHOST,
                prefix: 8,
                mtu: LOOPBACK_MTU,
                flags: up | IFF_LOOPBACK,
                hardware: ARPHRD_LOOPBACK,
                mac: [0; 6],
            },
            Interface {
                index: 2,
                name: "eth0",
                ip,
                prefix: 16,
                mtu: self.net.mtu().into(),
                flags: up | IFF_BROADCAST | IFF_MULTICAST,
                hardware: ARPHRD_ETHER,
                mac: [2, 0, a, b, c, d],
            },
        ]
    }

    pub(super) fn answer_netlink(&mut self, call: &Call, id: FileId, request: &[u8]) -> Result<(), Halt> {
        let family = *request.get(size_of::<nlmsghdr>()).ok_or(Errno::INVAL)?;
        let (sequence, port) = (decode!(request, nlmsghdr, nlmsg_seq), self.processes[call.process].pid);
        let message = |kind: u32, body: Vec<u8>| {
            let length = (size_of::<nlmsghdr>() + body.len()) as u32;
            [
                encode!(nlmsghdr {
                    nlmsg_len: length,
                    nlmsg_type: kind,
                    nlmsg_flags: NLM_F_MULTI,
                    nlmsg_seq: sequence,
                    nlmsg_pid: port
                }),
                body,
            ]
            .concat()
        };
        let interfaces = self.interfaces(call.node);
        let mut reply = match decode!(request, nlmsghdr, nlmsg_type) as u32 {
            kind if kind == RTM_GETLINK as u32 => {
                interfaces.map(|it| message(RTM_NEWLINK as u32, it.link_message())).concat()
            }
            kind if kind == RTM_GETADDR as u32 && u32::from(family) == AF_INET6 => Vec::new(),
            kind if kind == RTM_GETADDR as u32 => {
                interfaces.map(|it| message(RTM_NEWADDR as u32, it.address_message())).concat()
            }
            // All machines are on one link, so there are no routes to list.
            kind if kind == RTM_GETROUTE as u32 => Vec::new(),
            other => {
                return Err(Halt::Unsupported(
                    format!("the routing request {other} of netlink"),
                    Errno::INVAL,
                ));
            }
        };
        reply.extend(message(NLMSG_DONE, vec![0; 4]));
        if let Kind::Netlink(replies) = &mut self.files[id].kind {
            replies.push_back(reply);
        }
        self.notify(Channel::File(id));
        Ok(())
    }

    pub(super) fn interface_request(&mut self, call: &Call, request: u32, address: u64) -> Reply {
        let interfaces = self.interfaces(call.node);
        if request == SIOCGIFCONF {
            let [room, buffer] = call.memory.read_words(address)?;
            let fitting = if buffer == 0 { usize::MAX } else { room as u32 as usize / size_of::<ifreq>() };
            let list: Vec<u8> = interfaces
                .iter()
                .take(fitting)
                .flat_map(|it| it.request(&socket_address(it.ip.into())))
                .collect();
            call.memory.write_optional(buffer, &list)?;
            return Ok(call.memory.write(address, &(list.len() as u32).to_le_bytes()).map(|()| 0)?);
        }
        let asked = call.memory.read(address, size_of::<ifreq>())?;
        let is_meant = |it: &&Interface| match request {
            SIOCGIFNAME => asked[IFNAMSIZ as usize..].starts_with(&it.index.to_le_bytes()),
            _ => asked.split(|byte| *byte == 0).next() == Some(it.name.as_bytes()),
        };
        let interface = interfaces.iter().find(is_meant).ok_or(Errno::NODEV)?;
        let (ip, host_bits) = (u32::from(interface.ip), u32::MAX >> interface.prefix);
        let value = match request {
            SIOCGIFNAME | SIOCGIFINDEX => interface.index.to_le_bytes().to_vec(),
            SIOCGIFFLAGS => interface.flags.to_le_bytes().to_vec(),
            SIOCGIFMTU => interface.mtu.to_le_bytes().to_vec(),
            SIOCGIFADDR => socket_address(ip),
            SIOCGIFNETMASK => socket_address(!host_bits),
            SIOCGIFBRDADDR => socket_address(ip | host_bits),
            SIOCGIFHWADDR => [&interface.hardware.to_le_bytes()[..], &interface.mac].concat(),
            SIOCETHTOOL => return Err(Errno::OPNOTSUPP.into()),
            _ => return Err(Halt::Unsupported(format!("the request {request:#x} of `ioctl`"), Errno::INVAL)),
        };
        Ok(call.memory.write(address, &interface.request(&value)).map(|()| 0)?)
    }
}
