//! Carries Ethernet frames, which packet sockets and ARP send. Cuts and loss treat them like datagrams.

use super::datagram::Datagram;
use super::neighbours::NeighbourUpdate;
use super::sockets::Protocol;
use super::{Event, Net};
use crate::world::HostIndex;
use bytes::Bytes;
use std::net::Ipv4Addr;

const EVERYBODY: [u8; 6] = [0xff; 6];
/// `ETH_P_ALL`.
const EVERY_TYPE: u16 = 3;
const TYPE_ARP: u16 = 0x0806;
/// The start of an ARP packet about IPv4 on Ethernet, up to the last byte of its operation.
const ARP_START: [u8; 7] = [0, 1, 8, 0, 6, 4, 0];
const REQUEST: u8 = 1;
const REPLY: u8 = 2;

/// An ARP packet (RFC 826).
struct Arp {
    operation: u8,
    sender: ([u8; 6], Ipv4Addr),
    target: ([u8; 6], Ipv4Addr),
}

impl Arp {
    fn parse(bytes: &[u8]) -> Option<Arp> {
        let (&operation, rest) = bytes.strip_prefix(&ARP_START)?.split_first()?;
        let party = |at: usize| {
            let (hardware, rest) = rest.get(at..)?.split_first_chunk::<6>()?;
            Some((*hardware, Ipv4Addr::from(*rest.first_chunk::<4>()?)))
        };
        [REQUEST, REPLY].contains(&operation).then_some(Arp {
            operation,
            sender: party(0)?,
            target: party(10)?,
        })
    }

    fn frame(&self, to: [u8; 6]) -> Vec<u8> {
        let party = |(hardware, ip): ([u8; 6], Ipv4Addr)| [&hardware[..], &ip.octets()].concat();
        let header = [&to[..], &self.sender.0, &TYPE_ARP.to_be_bytes()].concat();
        [&header[..], &ARP_START, &[self.operation], &party(self.sender), &party(self.target)].concat()
    }
}

impl Net {
    /// Sends a frame, which begins with its Ethernet header, to the other machines that the header names.
    pub fn send_frame(&mut self, from: HostIndex, frame: &[u8]) {
        let Some(to) = frame.first_chunk::<14>().and_then(|header| header.first_chunk::<6>()) else { return };
        let is_for_many = to[0] & 1 == 1;
        let only = self.host_with(*to);
        let frame = Bytes::copy_from_slice(frame);
        for host in (0..self.hosts.len() as u16).map(HostIndex) {
            if host != from && (is_for_many || only == Some(host)) {
                for at in self.datagram_arrivals(from, host, frame.len()) {
                    self.schedule(at, Event::Frame { host, frame: frame.clone() });
                }
            }
        }
    }

    /// Sends an ARP request to the holder that is known, or else to everybody.
    pub(super) fn ask_who_has(&mut self, host: HostIndex, ip: Ipv4Addr, known: Option<[u8; 6]>) {
        let sender = (self.hardware_address_of(host), self.host(host).ip);
        let request = Arp { operation: REQUEST, sender, target: ([0; 6], ip) };
        self.send_frame(host, &request.frame(known.unwrap_or(EVERYBODY)));
    }

    pub(super) fn frame_arrives(&mut self, host: HostIndex, frame: &Bytes) {
        if !self.is_running(host) {
            return;
        }
        let kind = u16::from_be_bytes([frame[12], frame[13]]);
        let nowhere = (Ipv4Addr::UNSPECIFIED, 0).into();
        let copy = Datagram {
            protocol: Protocol::Frames,
            from: nowhere,
            to: nowhere,
            bytes: frame.clone(),
            hop_limit: 0,
            traffic_class: 0,
        };
        for id in self.host(host).ports.get(&(Protocol::Frames, 0)).cloned().unwrap_or_default() {
            if [kind, EVERY_TYPE].contains(&self.sockets[id].ip.frame_type) {
                self.enqueue_datagram(id, copy.clone());
            }
        }
        if let Some(arp) = Arp::parse(&frame[14..])
            && kind == TYPE_ARP
        {
            self.arp_arrives(host, &arp, frame[0] & 1 == 0);
        }
    }

    /// `arp_process` in Linux, with `arp_accept` and `arp_ignore` at 0.
    fn arp_arrives(&mut self, host: HostIndex, arp: &Arp, is_for_us_alone: bool) {
        let Arp { operation, sender: (hardware, sender), target: (target_hardware, target) } = *arp;
        if target.is_loopback() || self.holds(host, sender.into()) {
            return;
        }
        if operation == REQUEST && self.holds(host, target.into()) {
            if self.floating.contains(&sender) {
                self.note_neighbour(host, sender);
                self.learn(host, sender, NeighbourUpdate { hardware, confirms: false, overrides: true });
            }
            let own = (self.hardware_address_of(host), target);
            let reply = Arp { operation: REPLY, sender: own, target: arp.sender };
            return self.send_frame(host, &reply.frame(hardware));
        }
        let is_gratuitous = sender == target && (operation == REQUEST || target_hardware == hardware);
        let confirms = operation == REPLY && is_for_us_alone;
        self.learn(host, sender, NeighbourUpdate { hardware, confirms, overrides: is_gratuitous });
    }
}
