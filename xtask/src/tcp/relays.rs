//! Applies link faults to real servers, which have no gate of their own. If a scenario cuts links, each server listens
//! at a hidden address, and a relay at its public address forwards the traffic that the links allow.
//!
//! The operating system accepts a connection before the relay sees it. A connection attempt across a cut therefore
//! succeeds, but gets no reply.

use super::home::Home;
use firedrill_contract::flat::FlatSet;
use firedrill_contract::{Ipv4Addr, SocketAddrV4};
use firedrill_driver::driver::{Direction, Gate};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, spawn_local};
use tokio::time::Instant;

/// Where a server listens that others know by this address: hosts have the lower half of the network.
pub(super) fn hidden(known: SocketAddrV4) -> SocketAddrV4 {
    let [a, b, c, d] = known.ip().octets();
    SocketAddrV4::new(Ipv4Addr::new(a, b, c | 0x80, d), known.port())
}

/// The relays of a world.
pub(super) struct Relays {
    gate: Gate,
    /// Hosts of servers; clients have a gate of their own for what they receive.
    servers: Rc<FlatSet<Ipv4Addr>>,
}

/// What takes connections for a server; they outlive it, as its host does. None are taken after it is dropped.
pub(super) struct Relay(AbortHandle);

impl Drop for Relay {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Relays {
    pub(super) fn new(gate: Gate, servers: FlatSet<Ipv4Addr>) -> Relays {
        Relays { gate, servers: Rc::new(servers) }
    }

    /// Take connections for the server that others know by this address.
    pub(super) fn open(&self, home: &Home, known: SocketAddrV4) -> io::Result<Relay> {
        let listener = home.within(|| {
            let socket = TcpSocket::new_v4()?;
            socket.set_reuseaddr(true)?;
            socket.bind(known.into())?;
            socket.listen(511)
        })?;
        let gate = self.gate.clone();
        let servers = self.servers.clone();
        Ok(Relay(home.spawn(accept(listener, known, gate, servers))))
    }
}

async fn accept(listener: TcpListener, known: SocketAddrV4, gate: Gate, servers: Rc<FlatSet<Ipv4Addr>>) {
    loop {
        let Ok((stream, SocketAddr::V4(from))) = listener.accept().await else { continue };
        // Redis 6.2 dials from the address at which it listens.
        let [a, b, c, d] = from.ip().octets();
        let dialler = Ipv4Addr::new(a, b, c & 0x7f, d);
        let way = (dialler, *known.ip());
        let receives = servers.contains(&dialler);
        let gate = gate.clone();
        // Whatever ends a connection, both its ends see that.
        spawn_local(async move { drop(carry(stream, hidden(known), &Link { gate, way, receives }).await) });
    }
}

struct Link {
    gate: Gate,
    /// From the one that dialled.
    way: Direction,
    /// Who dialled is a server: nobody else delays what it receives.
    receives: bool,
}

impl Link {
    /// How often the two hosts have lost power.
    fn boots(&self) -> (u32, u32) {
        (self.gate.boot(self.way.0), self.gate.boot(self.way.1))
    }
}

async fn carry(dialled: TcpStream, to: SocketAddrV4, link: &Link) -> io::Result<()> {
    let boots = link.boots();
    link.gate.pass_both(link.way).await;
    if link.boots() != boots {
        return Ok(());
    }
    let socket = TcpSocket::new_v4()?;
    // The server sees who it is.
    socket.bind(SocketAddr::new(link.way.0.into(), 0))?;
    let server = socket.connect(to.into()).await?;
    dialled.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (from_dialler, to_dialler) = dialled.into_split();
    let (from_server, to_server) = server.into_split();
    let back = (link.way.1, link.way.0);
    let one_way = |way, delays| Half { gate: &link.gate, way, delays };
    tokio::select! {
        () = one_way(link.way, true).carry(from_dialler, to_server) => {}
        () = one_way(back, link.receives).carry(from_server, to_dialler) => {}
        () = forgotten(link, boots) => {}
    }
    Ok(())
}

/// Until one of the hosts has lost its power and is up again: it knows nothing of this connection.
async fn forgotten(link: &Link, boots: (u32, u32)) {
    while link.boots() == boots {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    link.gate.pass_both(link.way).await;
}

/// One direction of a connection.
struct Half<'a> {
    gate: &'a Gate,
    way: Direction,
    delays: bool,
}

/// Pieces that are on their way at a time, of up to 16 KiB.
const IN_TRANSIT: usize = 64;

impl Half<'_> {
    /// Hand over what comes until it ends. Its end passes the link like data.
    async fn carry(self, mut from: OwnedReadHalf, mut to: OwnedWriteHalf) {
        let (sender, mut pieces) = mpsc::channel(IN_TRANSIT);
        let read = async {
            loop {
                let mut piece = vec![0; 16 << 10];
                let length = from.read(&mut piece).await.unwrap_or(0);
                piece.truncate(length);
                let delay =
                    if self.delays { self.gate.delay(self.way, length.max(64)) } else { Duration::ZERO };
                let sent = sender.send((Instant::now() + delay, piece)).await;
                if length == 0 || sent.is_err() {
                    // The other half has the end to hand over.
                    return std::future::pending().await;
                }
            }
        };
        let write = async {
            while let Some((due, piece)) = pieces.recv().await {
                tokio::time::sleep_until(due).await;
                self.gate.pass(self.way).await;
                if piece.is_empty() {
                    break;
                }
                if to.write_all(&piece).await.is_err() {
                    // That it has gone is said by its host, on the way back.
                    self.gate.pass((self.way.1, self.way.0)).await;
                    break;
                }
            }
        };
        tokio::select! {
            () = write => {}
            () = read => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Network;
    use super::super::wire::monotonic;
    use super::*;
    use std::cell::Cell;

    async fn dial(from: Ipv4Addr, to: SocketAddrV4) -> io::Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind(SocketAddr::new(from.into(), 0))?;
        socket.connect(to.into()).await
    }

    /// Gives back what it gets from this machine.
    async fn echo(at: SocketAddrV4, only: Ipv4Addr) -> io::Result<()> {
        let (mut stream, from) = TcpListener::bind(at).await?.accept().await?;
        assert_eq!(from.ip(), only, "a server sees who dialled");
        let (mut reader, mut writer) = stream.split();
        tokio::io::copy(&mut reader, &mut writer).await.map(drop)
    }

    /// Let tasks run until this many steps are done.
    fn run_until(home: &mut Home, steps: &Cell<u32>, wanted: u32) {
        let late = monotonic() + 10_000_000;
        while steps.get() < wanted && monotonic() < late {
            home.run_until(monotonic() + 10_000);
        }
        assert_eq!(steps.get(), wanted);
    }

    #[test]
    fn a_cut_holds_back_what_servers_say_to_each_other_until_it_heals() {
        let network = Network::take().expect("a free network");
        let [a, b] = network.bytes();
        let one = Ipv4Addr::new(a, b, 0, 1);
        let two = Ipv4Addr::new(a, b, 0, 2);
        let known = SocketAddrV4::new(one, 7_000);
        let gate = Gate::default();
        let steps = Rc::new(Cell::new(0));
        let mut home = Home::new().expect("a runtime");
        let relays = Relays::new(gate.clone(), FlatSet::from_iter([one, two]));
        let relay = relays.open(&home, known).expect("a free port");
        home.spawn(async move { echo(hidden(known), two).await.expect("a stream") });
        let done = steps.clone();
        home.spawn(async move {
            let mut stream = dial(two, known).await.expect("it listens");
            for cut in [None, Some((two, one)), Some((one, two))] {
                cut.into_iter().for_each(|way| gate.cut(way));
                stream.write_all(b"?").await.expect("the host takes it");
                if let Some(way) = cut {
                    let soon = tokio::time::timeout(Duration::from_millis(300), stream.read_u8()).await;
                    assert!(soon.is_err(), "{way:?} is cut");
                    gate.heal(way);
                }
                assert_eq!(stream.read_u8().await.expect("it comes in the end"), b'?');
                done.set(done.get() + 1);
            }
        });
        run_until(&mut home, &steps, 3);
        drop(relay);
        let done = steps.clone();
        home.spawn(async move {
            assert!(dial(two, known).await.is_err(), "a process that is down refuses");
            done.set(4);
        });
        run_until(&mut home, &steps, 4);
    }
}
