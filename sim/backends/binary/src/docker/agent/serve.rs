//! Carries out orders inside an agent's container. Each connection has a thread, which passes on what arrives.

use super::{Bytes, COPIES, End, HOME, Order, Reply, names, neighbours};
use crate::docker::locked;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// A peer that takes no bytes for this long must not hold up the other connections.
const SEND_WITHIN: Duration = Duration::from_millis(500);

/// A connection that is still being made has no socket yet.
type Connections = Arc<Mutex<BTreeMap<u64, Option<TcpStream>>>>;

fn reply(reply: &Reply) {
    // Without a reader, the input ends too.
    let _ = writeln!(io::stdout().lock(), "{}", serde_json::to_string(reply).expect("a reply is plain data"));
}

/// Serves until the standard input ends.
///
/// # Errors
/// The program is not in an agent's container, where it could change the network of a real machine.
pub fn serve() -> io::Result<()> {
    if !Path::new(HOME).join("firedrill").exists() {
        return Err(io::Error::other(
            "this command is only for the containers that `--backend docker` starts",
        ));
    }
    let connections = Connections::default();
    let mut blocked = BTreeSet::new();
    for line in io::stdin().lines() {
        match serde_json::from_str(&line?)? {
            Order::Connect(ticket, host, port) => {
                locked(&connections).insert(ticket, None);
                let connections = connections.clone();
                std::thread::Builder::new()
                    .spawn(move || reply(&Reply::Closed(ticket, relay(ticket, &host, port, &connections))))?;
            }
            Order::Send(ticket, bytes) => {
                if let Some(Some(socket)) = locked(&connections).get_mut(&ticket)
                    && socket.write_all(&bytes.to_vec()).is_err()
                {
                    let _ = socket.shutdown(Shutdown::Both);
                }
            }
            Order::Close(ticket) => {
                _ = locked(&connections).remove(&ticket).flatten().map(|it| it.shutdown(Shutdown::Both))
            }
            Order::Block(wanted) => {
                let changed = neighbours::change(&blocked, &wanted);
                reply(&Reply::Done(
                    changed.map_err(|error| format!("a partition on Docker has failed: {error}")),
                ));
                blocked = wanted;
            }
            Order::ListPorts => reply(&Reply::Ports(open_ports())),
            Order::RemoveCopies => {
                std::fs::read_dir(COPIES)?
                    .flatten()
                    .for_each(|entry| _ = std::fs::remove_dir_all(entry.path()));
                reply(&Reply::Done(Ok(())));
            }
        }
    }
    Ok(())
}

fn relay(ticket: u64, host: &str, port: u16, connections: &Connections) -> End {
    let Some(address) = host.parse().ok().or_else(|| names::look_up(host)) else { return End::UnknownName };
    let pass_on = || -> io::Result<()> {
        let mut socket = TcpStream::connect((address, port))?;
        socket.set_nodelay(true)?;
        socket.set_write_timeout(Some(SEND_WITHIN))?;
        match locked(connections).get_mut(&ticket) {
            Some(place) => *place = Some(socket.try_clone()?),
            None => return Ok(()),
        }
        reply(&Reply::Connected(ticket, address));
        let mut buffer = vec![0; 1 << 16];
        loop {
            match socket.read(&mut buffer)? {
                0 => return Ok(()),
                length => reply(&Reply::Received(ticket, Bytes::new(&buffer[..length]))),
            }
        }
    };
    pass_on().map_or_else(|error| End::Errno(error.raw_os_error().unwrap_or(0)), |()| End::Orderly)
}

fn open_ports() -> BTreeSet<u16> {
    let tables =
        ["tcp", "tcp6"].map(|name| std::fs::read_to_string(format!("/proc/net/{name}")).unwrap_or_default());
    tables.iter().flat_map(|table| table.lines()).filter_map(open_port).collect()
}

/// Reads a row of the kernel's table of sockets, whose addresses are words in the machine's byte order.
fn open_port(row: &str) -> Option<u16> {
    const LISTENS: &str = "0A";
    let fields: Vec<&str> = row.split_whitespace().collect();
    if fields.get(3) != Some(&LISTENS) {
        return None;
    }
    let (address, port) = fields.get(1)?.split_once(':')?;
    let is_loopback = address.ends_with("7F") || address == "00000000000000000000000001000000";
    if is_loopback { None } else { u16::from_str_radix(port, 16).ok() }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_listener_beyond_loopback_is_an_open_port() {
        let rows = [
            "0: 00000000:18EB 00000000:0000 0A",
            "1: 0100007F:1538 00000000:0000 0A",
            "2: 020012AC:18EB 030012AC:9C40 01",
        ];
        assert_eq!(rows.map(super::open_port), [Some(6379), None, None]);
    }
}
