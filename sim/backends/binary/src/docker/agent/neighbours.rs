//! Cuts links by giving peers a wrong hardware address in the neighbour table of this network namespace.
//!
//! Their packets then leave without an error and reach no machine, as in a partition. No firewall rule is needed, and the entries end
//! with the container.

use socket2::{Domain, Socket, Type};
use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;

const AF_NETLINK: i32 = 16;
const RTM_NEWNEIGH: u16 = 28;
const RTM_DELNEIGH: u16 = 29;
/// The flags `NLM_F_REQUEST`, `NLM_F_ACK`, `NLM_F_REPLACE` and `NLM_F_CREATE`.
const FLAGS: u16 = 0x1 | 0x4 | 0x100 | 0x400;
const NUD_PERMANENT: u16 = 0x80;
/// A locally administered address that no container has.
const NOWHERE: [u8; 6] = [0x02, 0xfd, 0, 0, 0, 0];

pub(super) fn change(blocked: &BTreeSet<Ipv4Addr>, wanted: &BTreeSet<Ipv4Addr>) -> io::Result<()> {
    let mut socket = Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, None)?;
    // An entry on an interface that does not lead to its peer has no effect.
    for interface in interfaces()? {
        for peer in blocked.difference(wanted) {
            // Another agent of the same namespace may have removed it.
            let _ = send(&mut socket, &message(RTM_DELNEIGH, interface, *peer));
        }
        wanted
            .difference(blocked)
            .try_for_each(|peer| send(&mut socket, &message(RTM_NEWNEIGH, interface, *peer)))?;
    }
    Ok(())
}

fn interfaces() -> io::Result<Vec<u32>> {
    let all = std::fs::read_dir("/sys/class/net")?
        .flatten()
        .filter(|it| it.file_name().to_string_lossy().starts_with("eth"));
    Ok(all
        .filter_map(|it| std::fs::read_to_string(it.path().join("ifindex")).ok()?.trim().parse().ok())
        .collect())
}

/// The structures `nlmsghdr` and `ndmsg`, and the attributes `NDA_DST` and `NDA_LLADDR`.
fn message(kind: u16, interface: u32, peer: Ipv4Addr) -> Vec<u8> {
    let pair = |first: u16, second: u16| [first.to_ne_bytes(), second.to_ne_bytes()].concat();
    let flags = if kind == RTM_NEWNEIGH { FLAGS } else { FLAGS & 0xff };
    let head = [&48u32.to_ne_bytes()[..], &pair(kind, flags), &[0; 8]].concat();
    let neighbour = [&[2, 0, 0, 0][..], &interface.to_ne_bytes(), &pair(NUD_PERMANENT, 0)].concat();
    [&head[..], &neighbour, &pair(8, 1), &peer.octets(), &pair(10, 2), &NOWHERE, &[0; 2]].concat()
}

fn send(socket: &mut Socket, message: &[u8]) -> io::Result<()> {
    socket.write_all(message)?;
    let mut answer = [0; 256];
    let length = socket.read(&mut answer)?;
    match answer[..length].get(16..20).and_then(|code| code.try_into().ok()).map(i32::from_ne_bytes) {
        Some(0) => Ok(()),
        code => Err(io::Error::from_raw_os_error(-code.unwrap_or_default())),
    }
}
