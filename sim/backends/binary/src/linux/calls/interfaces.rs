//! Answers the requests of `ioctl` about network interfaces.

use super::socket_addresses::Address;
use super::{Call, Halt, Reply};
use crate::linux::Linux;
use crate::linux::interfaces::Interface;
use firedrill_simulator::shared::net::host_bits;
use linux_raw_sys::ioctl::{
    SIOCGIFADDR, SIOCGIFBRDADDR, SIOCGIFCONF, SIOCGIFDSTADDR, SIOCGIFFLAGS, SIOCGIFHWADDR, SIOCGIFINDEX,
    SIOCGIFMAP, SIOCGIFMETRIC, SIOCGIFMTU, SIOCGIFNAME, SIOCGIFNETMASK, SIOCGIFTXQLEN,
};
use linux_raw_sys::net::IFNAMSIZ;
use nix::libc::ifreq;
use rustix::io::Errno;
use std::net::Ipv4Addr;

const SIOCETHTOOL: u32 = nix::libc::SIOCETHTOOL as u32;

/// A `struct ifreq` with this name and this value.
fn named(name: &[u8], value: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; size_of::<ifreq>()];
    bytes[..name.len()].copy_from_slice(name);
    bytes[IFNAMSIZ as usize..][..value.len()].copy_from_slice(value);
    bytes
}

fn socket_address(ip: Ipv4Addr) -> Vec<u8> {
    Address::Inet((ip, 0).into()).to_bytes()
}

pub(super) fn until_zero(bytes: &[u8]) -> &[u8] {
    bytes.split(|byte| *byte == 0).next().unwrap_or_default()
}

impl Linux {
    fn list_addresses(&self, call: &Call, address: u64) -> Reply {
        let [room, buffer] = call.memory.read_words(address)?;
        let fitting = if buffer == 0 { usize::MAX } else { room as u32 as usize / size_of::<ifreq>() };
        let addresses = self.addresses(self.nodes[call.node].host).into_iter().take(fitting);
        let list: Vec<u8> = addresses.flat_map(|it| named(&it.label, &socket_address(it.ip))).collect();
        call.memory.write_optional(buffer, &list)?;
        Ok(call.memory.write(address, &(list.len() as u32).to_le_bytes()).map(|()| 0)?)
    }

    pub(super) fn interface_request(&mut self, call: &Call, request: u32, address: u64) -> Reply {
        if request == SIOCGIFCONF {
            return self.list_addresses(call, address);
        }
        let host = self.nodes[call.node].host;
        let asked = call.memory.read(address, size_of::<ifreq>())?;
        // A label such as `eth0:1` names an interface and one of its addresses.
        let label = until_zero(&asked[..IFNAMSIZ as usize - 1]);
        let is_meant = |it: &Interface| match request {
            SIOCGIFNAME => asked[IFNAMSIZ as usize..].starts_with(&it.index.to_le_bytes()),
            _ => label.split(|byte| *byte == b':').next() == Some(it.name.as_bytes()),
        };
        let interface = self.interfaces(host).into_iter().find(is_meant).ok_or(Errno::NODEV)?;
        let labelled =
            self.addresses(host).into_iter().find(|it| it.label == label).ok_or(Errno::ADDRNOTAVAIL);
        let value = match request {
            SIOCGIFNAME | SIOCGIFINDEX => interface.index.to_le_bytes().to_vec(),
            SIOCGIFFLAGS => (interface.flags as u16).to_le_bytes().to_vec(),
            SIOCGIFMTU => interface.mtu.to_le_bytes().to_vec(),
            SIOCGIFTXQLEN => super::routing::QUEUE_LENGTH.to_le_bytes().to_vec(),
            // A virtual interface has no metric and no hardware resources.
            SIOCGIFMETRIC | SIOCGIFMAP => Vec::new(),
            SIOCGIFADDR | SIOCGIFDSTADDR => socket_address(labelled?.ip),
            SIOCGIFNETMASK => socket_address(Ipv4Addr::from_bits(!host_bits(labelled?.prefix))),
            SIOCGIFBRDADDR => socket_address(labelled?.broadcast.unwrap_or(Ipv4Addr::UNSPECIFIED)),
            SIOCGIFHWADDR => [&interface.hardware_type.to_le_bytes()[..], &interface.hardware].concat(),
            SIOCETHTOOL => return Err(Errno::OPNOTSUPP.into()),
            _ => return Err(Halt::Unsupported(format!("the request {request:#x} of `ioctl`"), Errno::INVAL)),
        };
        let name = if request == SIOCGIFNAME { interface.name.as_bytes() } else { label };
        Ok(call.memory.write(address, &named(name, &value)).map(|()| 0)?)
    }
}
