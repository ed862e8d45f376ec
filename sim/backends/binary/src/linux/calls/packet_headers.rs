//! Carries a datagram's hop limit and traffic class from its sender's options or control messages to its receiver's. IPv4 calls
//! them TTL and TOS. The simulated network has no routers, so they arrive unchanged.

use super::ip_options::{IP, IPV6};
use super::messages::ControlMessage;
use super::socket_options::OptionName;
use crate::linux::{FileId, Linux};
use firedrill_simulator::shared::net::Datagram;
use linux_raw_sys::net::*;
use rustix::io::Errno;

impl Linux {
    pub(super) fn fill_header(
        &self,
        id: FileId,
        given: &[ControlMessage],
        datagram: &mut Datagram,
    ) -> Result<(), Errno> {
        let (level, hop_message, [unicast_hops, multicast_hops], class) = match datagram.to.is_ipv4() {
            true => (IP, IP_TTL, [IP_TTL, IP_MULTICAST_TTL], IP_TOS),
            false => (IPV6, IPV6_HOPLIMIT, [IPV6_UNICAST_HOPS, IPV6_MULTICAST_HOPS], IPV6_TCLASS),
        };
        let field = |message: u32, option: u32| -> Result<u8, Errno> {
            let chosen = given.iter().rfind(|(name, _)| *name == (level, message));
            let chosen = chosen.map(|(name, data)| value_of(*name, data)).transpose()?.flatten();
            Ok(chosen.unwrap_or(self.int_option(id, (level, option)) as u8))
        };
        let hop_option = if datagram.to.ip().is_multicast() { multicast_hops } else { unicast_hops };
        datagram.hop_limit = field(hop_message, hop_option)?;
        datagram.traffic_class = field(class, class)?;
        Ok(())
    }

    pub(super) fn header_messages(
        &self,
        id: FileId,
        datagram: &Datagram,
    ) -> impl Iterator<Item = ControlMessage> {
        let [hops, class] = [datagram.hop_limit, datagram.traffic_class].map(|field| vec![field, 0, 0, 0]);
        let (level, fields) = match datagram.to.is_ipv4() {
            true => (IP, [(IP_RECVTTL, IP_TTL, hops), (IP_RECVTOS, IP_TOS, vec![datagram.traffic_class])]),
            false => {
                (IPV6, [(IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, hops), (IPV6_RECVTCLASS, IPV6_TCLASS, class)])
            }
        };
        let wanted =
            fields.into_iter().filter(move |(option, ..)| self.int_option(id, (level, *option)) != 0);
        wanted.map(move |(_, kind, data)| ((level, kind), data))
    }
}

/// Reads a sender's control message. `None` leaves the choice to the socket.
fn value_of(name: OptionName, data: &[u8]) -> Result<Option<u8>, Errno> {
    match (name, data) {
        ((IP, IP_TTL), [0, ..]) => Err(Errno::INVAL),
        ((IPV6, IPV6_HOPLIMIT), [255, 255, 255, 255]) => Ok(None),
        ((IPV6, IPV6_TCLASS), [255, 255, 255, 255]) => Ok(Some(255)),
        ((IP, IP_TOS), [value]) | (_, [value, 0, 0, 0]) => Ok(Some(*value)),
        _ => Err(Errno::INVAL),
    }
}
