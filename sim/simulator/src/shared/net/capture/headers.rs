//! Builds packets of IP, TCP and UDP.

use std::net::{IpAddr, SocketAddr};

pub(super) const FIN: u8 = 1;
pub(super) const SYN: u8 = 2;
pub(super) const RST: u8 = 4;
pub(super) const PSH: u8 = 8;
pub(super) const ACK: u8 = 16;

const TCP: u8 = 6;
const UDP: u8 = 17;
const HOP_LIMIT: u8 = 64;
/// Linux uses this scale with its default buffers.
const WINDOW_SCALE: u8 = 7;

pub(super) struct Tcp {
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
    pub(super) sequence: u32,
    pub(super) acknowledged: u32,
    pub(super) flags: u8,
    /// In bytes.
    pub(super) window: u64,
    pub(super) options: Vec<u8>,
}

/// The largest segment, the permission of selective acknowledgements, and the scale of the window.
pub(super) fn options_of_syn(mtu: u16) -> Vec<u8> {
    let [high, low] = (mtu - 40).to_be_bytes();
    vec![2, 4, high, low, 1, 1, 4, 2, 1, 3, 3, WINDOW_SCALE]
}

pub(super) fn selective_acknowledgement(ranges: &[[u32; 2]]) -> Vec<u8> {
    let edges = Vec::from_iter(ranges.iter().take(4).flatten().flat_map(|edge| edge.to_be_bytes()));
    if edges.is_empty() { edges } else { [&[1, 1, 5, 2 + edges.len() as u8], &edges[..]].concat() }
}

impl Tcp {
    pub(super) fn packet(&self, payload: &[u8]) -> Vec<u8> {
        let window =
            if self.flags & SYN == 0 { self.window.div_ceil(1 << WINDOW_SCALE) } else { self.window };
        let parts: [&[u8]; 9] = [
            &self.from.port().to_be_bytes(),
            &self.to.port().to_be_bytes(),
            &self.sequence.to_be_bytes(),
            &self.acknowledged.to_be_bytes(),
            &[(5 + self.options.len() as u8 / 4) << 4, self.flags],
            &(window.min(0xffff) as u16).to_be_bytes(),
            &[0; 4],
            &self.options,
            payload,
        ];
        with_checksum(self.from.ip(), self.to.ip(), TCP, parts.concat(), 16)
    }
}

pub(super) fn udp(from: SocketAddr, to: SocketAddr, payload: &[u8]) -> Vec<u8> {
    let header = [from.port(), to.port(), (8 + payload.len()) as u16, 0].map(u16::to_be_bytes);
    with_checksum(from.ip(), to.ip(), UDP, [header.as_flattened(), payload].concat(), 6)
}

fn checksum(parts: &[&[u8]]) -> [u8; 2] {
    let words = parts.iter().flat_map(|part| part.chunks(2));
    let sum: u64 =
        words.map(|word| u64::from(word[0]) << 8 | word.get(1).map_or(0, |low| u64::from(*low))).sum();
    // The result is never zero, which UDP would take for a missing checksum.
    (!((sum % 0xffff) as u16)).to_be_bytes()
}

/// Both addresses in one family.
fn octets(from: IpAddr, to: IpAddr) -> Vec<u8> {
    let long = |ip| match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
        IpAddr::V6(ip) => ip.octets(),
    };
    match (from, to) {
        (IpAddr::V4(from), IpAddr::V4(to)) => [from.octets(), to.octets()].concat(),
        _ => [long(from), long(to)].concat(),
    }
}

fn with_checksum(from: IpAddr, to: IpAddr, protocol: u8, mut content: Vec<u8>, at: usize) -> Vec<u8> {
    let sum = checksum(&[&octets(from, to), &[0, protocol], &(content.len() as u32).to_be_bytes(), &content]);
    // TCP has only one valid form of a zero.
    let sum = if protocol == TCP && sum == [0xff; 2] { [0; 2] } else { sum };
    content[at..at + 2].copy_from_slice(&sum);
    ip(from, to, protocol, &content)
}

pub(super) fn ip(from: IpAddr, to: IpAddr, protocol: u8, content: &[u8]) -> Vec<u8> {
    let addresses = octets(from, to);
    if addresses.len() > 8 {
        let [high, low] = (content.len() as u16).to_be_bytes();
        return [&[0x60, 0, 0, 0, high, low, protocol, HOP_LIMIT], &addresses[..], content].concat();
    }
    let [high, low] = ((20 + content.len()) as u16).to_be_bytes();
    let start = [0x45, 0, high, low, 0, 0, 0x40, 0, HOP_LIMIT, protocol];
    [&start[..], &checksum(&[&start, &addresses]), &addresses, content].concat()
}
