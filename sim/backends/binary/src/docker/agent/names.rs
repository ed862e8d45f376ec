//! Asks Docker's embedded DNS server. The C library would load parts of the image, which need not fit our program.

use std::net::{Ipv4Addr, UdpSocket};
use std::time::Duration;

const SERVER: (Ipv4Addr, u16) = (Ipv4Addr::new(127, 0, 0, 11), 53);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

pub(super) fn look_up(name: &str) -> Option<Ipv4Addr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.set_read_timeout(Some(ANSWER_WITHIN)).ok()?;
    let question = question(name);
    let mut answer = [0; 512];
    socket.connect(SERVER).and_then(|()| socket.send(&question)).ok()?;
    let length = socket.recv(&mut answer).ok()?;
    first_address(answer.get(question.len()..length)?)
}

/// A recursive query for an IPv4 address, as RFC 1035 defines it.
fn question(name: &str) -> Vec<u8> {
    let labels = name
        .trim_end_matches('.')
        .split('.')
        .flat_map(|label| [label.len() as u8].into_iter().chain(label.bytes()));
    [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0].into_iter().chain(labels).chain([0, 0, 1, 0, 1]).collect()
}

/// Docker answers with addresses only. A record begins with its name, or with a pointer to that of the question.
fn first_address(records: &[u8]) -> Option<Ipv4Addr> {
    let name = if *records.first()? >= 0xc0 { 2 } else { records.iter().position(|byte| *byte == 0)? + 1 };
    match *records.get(name..name + 14)? {
        [0, 1, 0, 1, _, _, _, _, 0, 4, a, b, c, d] => Some(Ipv4Addr::new(a, b, c, d)),
        _ => None,
    }
}
