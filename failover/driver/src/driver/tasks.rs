//! These background tasks accept peers, open connections, move bytes and wait for the disk.
//!
//! They do not depend on the node's system, so they are compiled only once.

use super::Side;
use super::clock::Clock;
use super::events::{Accepted, Event, Events};
use super::net::{Datagrams, Listener, Net, Opening, Stream};
use super::session::{self, Outbox, Place, SessionEvent};
use crate::disk::Syncing;
use firedrill_contract::*;
use std::rc::Rc;
use tokio::task::{AbortHandle, JoinSet};

/// Tasks that end with the node.
#[derive(Default)]
pub(super) struct Tasks(JoinSet<()>);

impl Tasks {
    /// Let peers in at a port.
    pub(super) fn accept(&mut self, door: Door, listener: Box<dyn Listener>) {
        self.0.spawn_local(accept_all(door, listener));
    }

    pub(super) fn receive(&mut self, socket: Rc<dyn Datagrams>, events: Rc<Events>) {
        self.0.spawn_local(receive_all(socket, events));
    }

    /// Dial, and carry the session's bytes if somebody answers.
    pub(super) fn dial(&mut self, dial: Dial, outbox: Rc<Outbox>, place: Place) -> AbortHandle {
        self.0.spawn_local(dial_and_serve(dial, outbox, place))
    }

    /// Carry the bytes of a session that a peer has dialled.
    pub(super) fn serve(&mut self, stream: Stream, outbox: Rc<Outbox>, place: Place) -> AbortHandle {
        self.0.spawn_local(session::serve(stream, outbox, place))
    }

    /// Send a datagram after so long.
    pub(super) fn cast(
        &mut self,
        delay: Duration,
        socket: Rc<dyn Datagrams>,
        bytes: Vec<u8>,
        to: SocketAddrV4,
    ) {
        self.0.spawn_local(async move {
            tokio::time::sleep(delay).await;
            // A datagram that cannot be sent is a lost datagram.
            let _ = socket.send(&bytes, to).await;
        });
    }

    /// Tell when a sync has ended, and how.
    pub(super) fn sync(&mut self, token: Token, synced: Syncing, events: Rc<Events>) {
        self.0.spawn_local(async move {
            let result = synced.await;
            // A node that stands still for it takes nothing else: it must not wait for room.
            events.add(Event::Synced(token, result));
        });
    }

    /// Removes finished tasks, which have already reported their results. A panic in one of them is propagated.
    pub(super) fn reap(&mut self) {
        while let Some(ended) = self.0.try_join_next() {
            if let Err(error) = ended
                && error.is_panic()
            {
                std::panic::resume_unwind(error.into_panic());
            }
        }
    }

    /// End them where they are.
    pub(super) async fn shut(&mut self) {
        self.0.shutdown().await;
    }

    /// Let them come to their end, for so long at most.
    pub(super) async fn finish(&mut self, linger: Duration) {
        let _ = tokio::time::timeout(linger, async { while self.0.join_next().await.is_some() {} }).await;
    }
}

/// Where peers come in.
pub(super) struct Door {
    pub(super) net: Rc<dyn Net>,
    pub(super) port: usize,
    pub(super) clock: Clock,
    pub(super) events: Rc<Events>,
}

/// Peers whose trust is being established at a time; further ones wait in the host's queue.
const GREETINGS_MAX: usize = 256;
/// A peer that has not proved itself by then is let go.
const GREETING_MAX: Duration = Duration::from_secs(10);

async fn accept_all(door: Door, listener: Box<dyn Listener>) {
    let door = Rc::new(door);
    let mut greetings = JoinSet::new();
    loop {
        while greetings.try_join_next().is_some() {}
        if greetings.len() >= GREETINGS_MAX {
            greetings.join_next().await;
        }
        match listener.accept().await {
            Ok((stream, from)) if door.net.round_trips() == 0 => {
                let accepted = Accepted { port: door.port, stream: Ok(stream), from };
                door.events.tell(Event::Accepted(accepted)).await;
            }
            // One that is slow to prove itself must not keep the others out.
            Ok((stream, from)) => drop(greetings.spawn_local(greet(door.clone(), stream, from))),
            // Out of descriptors, or a peer that gave up in the queue: both pass.
            Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
        }
    }
}

async fn greet(door: Rc<Door>, stream: Stream, from: SocketAddrV4) {
    let opening = Opening { side: Side::Accepted, peer: from, wall: door.clock.wall() };
    let Ok(stream) = tokio::time::timeout(GREETING_MAX, door.net.secure(stream, opening)).await else {
        return;
    };
    door.events.tell(Event::Accepted(Accepted { port: door.port, stream, from })).await;
}

async fn receive_all(socket: Rc<dyn Datagrams>, events: Rc<Events>) {
    let mut buffer = vec![0u8; 64 << 10];
    loop {
        match socket.receive(&mut buffer).await {
            Ok((length, from)) => {
                events.tell(Event::Datagram(from, buffer[..length].to_vec())).await;
            }
            // A refused datagram shows up here on Linux; it is as lost as any other.
            Err(_) => tokio::time::sleep(Duration::from_millis(1)).await,
        }
    }
}

/// A dial to be made.
pub(super) struct Dial {
    pub(super) net: Rc<dyn Net>,
    pub(super) source: Option<Ipv4Addr>,
    pub(super) target: Target,
    pub(super) limit: Duration,
    pub(super) clock: Clock,
}

/// Where a dial goes.
pub(super) enum Target {
    Addr(SocketAddrV4),
    Name(std::sync::Arc<str>, u16),
    Nobody,
    BlackHole,
}

async fn dial_and_serve(dial: Dial, outbox: Rc<Outbox>, mut place: Place) {
    let target = match dial.target {
        Target::Addr(addr) => Some(addr),
        Target::Name(name, port) => dial.net.resolve(&name, port).await,
        Target::Nobody => None,
        Target::BlackHole => {
            tokio::time::sleep(dial.limit).await;
            return place.tell(SessionEvent::Closed(Closed::Timeout)).await;
        }
    };
    let Some(target) = target else {
        return place.tell(SessionEvent::Closed(Closed::Unresolved)).await;
    };
    place.outward.1 = *target.ip();
    let back = (place.outward.1, place.outward.0);
    let connect = async {
        place.gate.pass_both(place.outward).await;
        tokio::time::sleep(place.gate.delay(place.outward, HANDSHAKE_BYTES)).await;
        let stream = dial.net.connect(dial.source, target).await;
        tokio::time::sleep(place.gate.delay(back, HANDSHAKE_BYTES)).await;
        // The answer, a refusal too, comes through the link.
        place.gate.pass(back).await;
        let stream = stream?;
        for _ in 0..dial.net.round_trips() {
            tokio::time::sleep(place.gate.delay(place.outward, HANDSHAKE_BYTES)).await;
            tokio::time::sleep(place.gate.delay(back, CERTIFICATE_BYTES)).await;
        }
        let opening = Opening { side: Side::Dialled, peer: target, wall: dial.clock.wall() };
        dial.net.secure(stream, opening).await
    };
    match tokio::time::timeout(dial.limit, connect).await {
        Ok(Ok(stream)) => {
            place.peer_boot = place.gate.boot(place.outward.1);
            place.tell(SessionEvent::Open).await;
            session::serve(stream, outbox, place).await;
        }
        Ok(Err(error)) => place.report_failure(&error).await,
        Err(_) => place.tell(SessionEvent::Closed(Closed::Timeout)).await,
    }
}

/// Bytes of a packet that opens a connection.
const HANDSHAKE_BYTES: usize = 64;
/// Bytes of a server's answer with its certificate.
const CERTIFICATE_BYTES: usize = 1024;
