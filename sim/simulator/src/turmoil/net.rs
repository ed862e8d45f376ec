//! Implements the driver's network on the single turmoil host that represents all machines.

use super::machine::Machine;
use async_trait::async_trait;
use firedrill_contract::flat::{FlatMap, FlatSet};
use firedrill_contract::{Ipv4Addr, SocketAddrV4};
use firedrill_driver::driver::{Datagrams, Listener, Net, Stream, v4};
use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::{Mutex, Notify, mpsc, oneshot};
use turmoil::net::{TcpListener, TcpStream, UdpSocket};

/// Connections that wait to be accepted by a process that does not run: turmoil's own queue must never fill, it ends
/// the simulation.
const BACKLOG: usize = 1024;

/// A packet takes one tick.
const ONE_WAY: Duration = Duration::from_millis(1);

/// Where all machines are for turmoil.
pub(super) const HOST: Ipv4Addr = Ipv4Addr::new(192, 168, 0, 1);

/// The first of the ports that stand for the addresses of machines.
const FIRST_PORT: u16 = 1024;

/// How long an accepted stream waits to learn from which machine it was dialled.
const SOURCE_PATIENCE: Duration = Duration::from_millis(10);

/// What is known of machines and ports beside turmoil's own books.
///
/// Which port of the host stands for an address of a machine, and which machine dialled from a port. And who listens where:
/// turmoil never frees the port of a refused dial, so that a client that dials a dead process every few
/// milliseconds would soon have none left.
#[derive(Debug, Default)]
pub(super) struct Addresses {
    /// Each address that was ever bound; its place counts from [`FIRST_PORT`].
    bound: RefCell<Vec<SocketAddrV4>>,
    by_port: RefCell<FlatMap<SocketAddrV4, Ipv4Addr>>,
    added: Notify,
    listening: RefCell<FlatSet<SocketAddrV4>>,
}

impl Addresses {
    /// Where turmoil knows this address of a machine.
    fn on_host(&self, addr: SocketAddrV4) -> SocketAddrV4 {
        let mut bound = self.bound.borrow_mut();
        let place = bound.iter().position(|other| *other == addr).unwrap_or_else(|| {
            bound.push(addr);
            bound.len() - 1
        });
        SocketAddrV4::new(HOST, FIRST_PORT + place as u16)
    }

    /// The machine's address that turmoil knows by this one.
    fn on_machine(&self, addr: SocketAddrV4) -> Option<SocketAddrV4> {
        self.bound.borrow().get(usize::from(addr.port().checked_sub(FIRST_PORT)?)).copied()
    }

    fn add(&self, dialled_from: SocketAddrV4, machine: Ipv4Addr) {
        self.by_port.borrow_mut().insert(dialled_from, machine);
        self.added.notify_waiters();
    }

    async fn dial(&self, from: Option<Ipv4Addr>, to: SocketAddrV4) -> io::Result<TcpStream> {
        let stream = TcpStream::connect(self.on_host(to)).await?;
        if let Some(machine) = from {
            self.add(v4(stream.local_addr()?)?, machine);
        }
        Ok(stream)
    }

    fn listens(&self, addr: SocketAddrV4) -> bool {
        self.listening.borrow().contains(&addr)
    }

    async fn of(&self, peer: SocketAddrV4) -> Ipv4Addr {
        loop {
            let added = self.added.notified();
            // Taken out: the port will be another machine's one day.
            if let Some(machine) = self.by_port.borrow_mut().remove(&peer) {
                return machine;
            }
            added.await;
        }
    }
}

/// Sockets of the turmoil host. The host dials and accepts for its processes, as an operating system does, so that a
/// process that is stopped does not keep its peers from connecting, or from learning who connects.
#[derive(Clone)]
pub(super) struct TurmoilNet {
    pub(super) machine: Rc<Machine>,
    pub(super) addresses: Rc<Addresses>,
}

type Accepted = (TcpStream, SocketAddrV4);

#[async_trait(?Send)]
impl Net for TurmoilNet {
    async fn bind(&self, addr: SocketAddrV4) -> io::Result<Box<dyn Listener>> {
        if self.addresses.listens(addr) {
            // The host closes the port of a process that was killed just now.
            tokio::task::yield_now().await;
        }
        let listener =
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, self.addresses.on_host(addr).port())).await?;
        let (sender, receiver) = mpsc::channel(BACKLOG);
        self.addresses.listening.borrow_mut().insert(addr);
        let addresses = self.addresses.clone();
        self.machine.spawn(async move {
            accept_all(listener, sender, &addresses).await;
            addresses.listening.borrow_mut().remove(&addr);
        });
        Ok(Box::new(Backlog(Mutex::new(receiver))))
    }

    async fn connect(&self, from: Option<Ipv4Addr>, to: SocketAddrV4) -> io::Result<Stream> {
        if !self.addresses.listens(to) {
            // Who begins to listen before the packet is there accepts it.
            tokio::time::sleep(ONE_WAY).await;
        }
        if !self.addresses.listens(to) {
            tokio::time::sleep(ONE_WAY).await;
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let (dialled, stream) = oneshot::channel();
        let addresses = self.addresses.clone();
        self.machine.spawn(async move {
            let _ = dialled.send(addresses.dial(from, to).await);
        });
        let stream = stream.await.map_err(|_| io::Error::other("the host stopped dialling"))??;
        Ok(Box::new(stream))
    }

    async fn bind_datagrams(&self, addr: SocketAddrV4) -> io::Result<Rc<dyn Datagrams>> {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, self.addresses.on_host(addr).port())).await?;
        Ok(Rc::new(Socket { socket, addresses: self.addresses.clone() }))
    }

    async fn resolve(&self, _name: &str, _port: u16) -> Option<SocketAddrV4> {
        None
    }
}

/// What the host has accepted for a process.
struct Backlog(Mutex<mpsc::Receiver<Accepted>>);

#[async_trait(?Send)]
impl Listener for Backlog {
    async fn accept(&self) -> io::Result<(Stream, SocketAddrV4)> {
        let accepted = self.0.lock().await.recv().await;
        let (stream, from) = accepted.ok_or_else(|| io::Error::other("the host stopped listening"))?;
        Ok((Box::new(stream), from))
    }
}

struct Socket {
    socket: UdpSocket,
    addresses: Rc<Addresses>,
}

#[async_trait(?Send)]
impl Datagrams for Socket {
    async fn send(&self, bytes: &[u8], to: SocketAddrV4) -> io::Result<()> {
        self.socket.send_to(bytes, self.addresses.on_host(to)).await.map(|_| ())
    }

    async fn receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddrV4)> {
        let (length, from) = self.socket.recv_from(buffer).await?;
        let from = v4(from)?;
        Ok((length, self.addresses.on_machine(from).unwrap_or(from)))
    }
}

/// Accept until the process is gone.
async fn accept_all(listener: TcpListener, accepted: mpsc::Sender<Accepted>, addresses: &Addresses) {
    loop {
        let stream = tokio::select! {
            biased;
            () = accepted.closed() => return,
            stream = listener.accept() => stream,
        };
        let Ok((stream, peer)) = stream else { continue };
        let Ok(peer) = v4(peer) else { continue };
        let machine = tokio::time::timeout(SOURCE_PATIENCE, addresses.of(peer)).await;
        let from = SocketAddrV4::new(machine.unwrap_or(*peer.ip()), peer.port());
        // With a full backlog the peer is turned away, as by a real host.
        let _ = accepted.try_send((stream, from));
    }
}
