//! Writes a capture in the format pcapng, which can name addresses and comment on packets.

use super::{BYTES_MAX, Capture, Loss};
use std::fmt;
use std::io::{self, Write};
use std::net::IpAddr;

const SECTION: u32 = 0x0a0d_0d0a;
const INTERFACE: u32 = 1;
const NAMES: u32 = 4;
const PACKET: u32 = 6;
const BYTE_ORDER: u32 = 0x1a2b_3c4d;
/// Packets begin with their IP header.
const LINKTYPE_RAW: u32 = 101;
const COMMENT: u16 = 1;
const END_OF_LIST: [u8; 4] = [0; 4];
const DAY_MICROS: u64 = 86_400_000_000;

fn padded(bytes: &[u8]) -> Vec<u8> {
    [bytes, &[0; 3][..bytes.len().wrapping_neg() % 4]].concat()
}

fn words(words: &[u32]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

/// Builds an option, or a record of names.
fn entry(kind: u16, value: &[u8]) -> Vec<u8> {
    [&kind.to_le_bytes(), &(value.len() as u16).to_le_bytes(), &padded(value)[..]].concat()
}

fn write_block(out: &mut dyn Write, kind: u32, body: &[u8]) -> io::Result<()> {
    let length = 12 + body.len() as u32;
    [&words(&[kind, length]), body, &length.to_le_bytes()].iter().try_for_each(|part| out.write_all(part))
}

impl Loss {
    fn comment(self) -> &'static str {
        match self {
            Loss::Partition => "dropped by a partition",
            Loss::Link => "dropped by a lossy link or a filter",
            Loss::Down => "dropped: the receiving machine is down",
            Loss::NoRoute => "dropped: no route to the address",
        }
    }
}

impl Capture {
    pub fn packets(&self) -> usize {
        self.recorded.packets.len()
    }

    /// The number of packets that are marked as dropped.
    pub fn dropped(&self) -> usize {
        self.recorded.packets.iter().filter(|packet| packet.loss.is_some()).count()
    }

    /// Whether the later packets are missing, because the capture has reached its limit of 1 GiB.
    pub fn is_truncated(&self) -> bool {
        self.recorded.bytes >= BYTES_MAX
    }

    /// Writes the file. The run begins at midnight, so a packet's time of day in UTC is its time in the timeline.
    ///
    /// # Errors
    /// Writing has failed.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        // The version is 1.0, and the section's length is unknown.
        write_block(out, SECTION, &words(&[BYTE_ORDER, 1, u32::MAX, u32::MAX]))?;
        write_block(out, INTERFACE, &words(&[LINKTYPE_RAW, 0]))?;
        write_block(out, NAMES, &self.names())?;
        let midnight = (self.origin + 1).next_multiple_of(DAY_MICROS);
        for packet in &self.recorded.packets {
            let at = packet.at + midnight - self.origin;
            let length = packet.bytes.len() as u32;
            let mut body = words(&[0, (at >> 32) as u32, at as u32, length, length]);
            body.extend(padded(&packet.bytes));
            if let Some(loss) = packet.loss {
                body.extend(entry(COMMENT, loss.comment().as_bytes()).into_iter().chain(END_OF_LIST));
            }
            write_block(out, PACKET, &body)?;
        }
        out.flush()
    }

    fn names(&self) -> Vec<u8> {
        let mut body = Vec::new();
        for (ip, (host, is_loopback)) in &self.recorded.addresses {
            let Some(machine) = self.machines.get(usize::from(host.0)) else { continue };
            let name = format!("{machine}{}\0", if *is_loopback { "-loopback" } else { "" });
            body.extend(match ip {
                IpAddr::V4(ip) => entry(1, &[&ip.octets(), name.as_bytes()].concat()),
                IpAddr::V6(ip) => entry(2, &[&ip.octets(), name.as_bytes()].concat()),
            });
        }
        body.extend(END_OF_LIST);
        body
    }
}

impl fmt::Debug for Capture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a capture of {} packets", self.packets())
    }
}
