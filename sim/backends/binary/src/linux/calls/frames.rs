//! Implements packet sockets, through which programs send and receive ARP.

use super::messages::Message;
use super::socket_addresses::{Address, LinkAddress, bytes_at};
use super::{Call, Halt};
use crate::Capability;
use crate::linux::abi::Buffers;
use crate::linux::files::Kind;
use crate::linux::interfaces::{ETHERNET, LOOPBACK};
use crate::linux::table::cases;
use crate::linux::{FileId, Linux};
use firedrill_simulator::shared::net::{IpOptions, Protocol, SocketId};
use linux_raw_sys::net::{SOCK_DGRAM, SOCK_RAW};
use nix::libc::{ETH_P_ARP, PACKET_BROADCAST, PACKET_HOST, PACKET_MULTICAST};
use rustix::io::Errno;

const HEADER: usize = 14;

impl Linux {
    /// A new packet socket. `protocol` has the network's byte order.
    pub(super) fn packet_socket(
        &mut self,
        call: &Call,
        socket_type: u32,
        protocol: u32,
    ) -> Result<Kind, Halt> {
        self.require(call, Capability::NetRaw)?;
        if ![SOCK_RAW, SOCK_DGRAM].contains(&socket_type) {
            return Err(Errno::SOCKTNOSUPPORT.into());
        }
        self.meet(cases::PACKET_SOCKET);
        let options = IpOptions { frame_type: u16::from_be(protocol as u16), ..IpOptions::default() };
        Ok(Kind::Datagram(self.net.open(
            self.nodes[call.node].host,
            call.node as u16,
            Protocol::Frames,
            options,
        )))
    }

    /// A packet socket of the type `SOCK_DGRAM` leaves the Ethernet header to the kernel.
    fn hides_header(&self, id: FileId) -> bool {
        self.files[id].socket.socket_type == SOCK_DGRAM
    }

    pub(super) fn bind_link(&mut self, (id, socket): (FileId, SocketId), to: &Address) -> Result<(), Halt> {
        let Address::Link(link) = to else { return Err(Errno::INVAL.into()) };
        match link.interface {
            0 | ETHERNET => self.files[id].socket.interface = link.interface,
            LOOPBACK => return Err(self.refuse(cases::OTHER_FRAME)),
            _ => return Err(Errno::NODEV.into()),
        }
        if link.frame_type != 0 {
            let mut options = self.net.ip_options(socket);
            options.frame_type = link.frame_type;
            self.net.set_ip_options(socket, options);
        }
        Ok(())
    }

    pub(super) fn link_address(&self, (id, socket): (FileId, SocketId)) -> LinkAddress {
        let file = &self.files[id];
        let frame_type = self.net.ip_options(socket).frame_type;
        let interface = file.socket.interface;
        let hardware = (interface != 0).then(|| self.net.hardware_address_of(self.nodes[file.node].host));
        LinkAddress { frame_type, interface, packet_type: PACKET_HOST, hardware }
    }

    pub(super) fn send_frame(
        &mut self,
        call: &mut Call,
        (id, socket): (FileId, SocketId),
        buffers: &Buffers,
        to: Option<Address>,
    ) -> Result<usize, Halt> {
        let to = match to {
            None => LinkAddress { hardware: None, ..self.link_address((id, socket)) },
            Some(Address::Link(link)) => link,
            Some(_) => return Err(Errno::INVAL.into()),
        };
        let host = self.nodes[self.files[id].node].host;
        let interface = self.interface_at(host, to.interface).map_err(|_| Errno::NXIO)?;
        let mut frame = Vec::new();
        if self.hides_header(id) {
            let receiver = to.hardware.ok_or(Errno::INVAL)?;
            frame = [&receiver[..], &interface.hardware, &to.frame_type.to_be_bytes()].concat();
        }
        if frame.len() + buffers.len() > HEADER + interface.mtu as usize {
            return Err(Errno::MSGSIZE.into());
        }
        frame.extend(buffers.read(buffers.len())?);
        if u16::from_be_bytes(bytes_at(&frame, 12)?) != ETH_P_ARP as u16 || interface.index != ETHERNET {
            return Err(self.refuse(cases::OTHER_FRAME));
        }
        call.note_written(&frame);
        self.net.send_frame(host, &frame);
        Ok(buffers.len())
    }

    pub(super) fn frame_message(&self, id: FileId, frame: &[u8]) -> Message {
        let packet_type = match frame[..6] {
            [0xff, 0xff, 0xff, 0xff, 0xff, 0xff] => PACKET_BROADCAST,
            _ if frame[0] & 1 == 1 => PACKET_MULTICAST,
            _ => PACKET_HOST,
        };
        let frame_type = u16::from_be_bytes([frame[12], frame[13]]);
        let hardware = bytes_at(frame, 6).ok();
        let from = Address::Link(LinkAddress { frame_type, interface: ETHERNET, packet_type, hardware });
        let start = if self.hides_header(id) { HEADER } else { 0 };
        Message { bytes: frame[start..].to_vec(), from, control: Vec::new() }
    }
}
