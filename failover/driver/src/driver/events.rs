//! This module queues the events of a node in the order in which they happened.

use super::net::Stream;
use super::session::SessionEvent;
use firedrill_contract::*;
use std::cell::{Cell, RefCell};
use std::io;
use tokio::sync::{Notify, Semaphore};

/// Something that the node's driver has to see to.
pub(super) enum Event {
    /// What a task tells of its session.
    Session(SessionId, SessionEvent),
    /// A peer was let in, or not.
    Accepted(Accepted),
    Synced(Token, Result<(), DiskError>),
    Datagram(SocketAddrV4, Vec<u8>),
    /// The world asks a client role for an operation.
    Request {
        request: RequestId,
        op: Op,
        deadline: Duration,
    },
    /// The world sends a signal.
    Signal(Signal),
    /// A program that the node started has ended.
    ChildEnded(ChildId, Ended),
}

impl Event {
    /// Events of a session keep their order, and so do all others.
    pub fn session(&self) -> Option<SessionId> {
        match self {
            Event::Session(session, _) => Some(*session),
            _ => None,
        }
    }
}

/// A stream that a peer dialled, unless the peer is not trusted.
pub(super) struct Accepted {
    pub port: usize,
    pub stream: io::Result<Stream>,
    pub from: SocketAddrV4,
}

/// Events that may wait for the driver, and so many more that it has taken: this bound is what makes a busy node slow its peers.
const EVENTS_MAX: usize = 128;

/// The events that the driver has not taken yet. All of a node runs on one thread, so this need not be a channel.
pub(super) struct Events {
    waiting: RefCell<Vec<Event>>,
    added: Notify,
    /// For those that have to wait: who came first gets it first, however much another has to tell.
    room: Semaphore,
    /// How many of those waiting have taken room.
    told: Cell<usize>,
}

impl Events {
    pub fn new() -> Events {
        let room = Semaphore::new(EVENTS_MAX);
        Events { waiting: RefCell::default(), added: Notify::new(), room, told: Cell::new(0) }
    }

    /// Add one, however many there are: the world does not wait for a node.
    pub fn add(&self, event: Event) {
        if !self.room.is_closed() {
            self.waiting.borrow_mut().push(event);
            self.added.notify_one();
        }
    }

    /// Add one as soon as there is room.
    pub async fn tell(&self, event: Event) {
        // There is none any more once the node has come to its end.
        if let Ok(room) = self.room.acquire().await {
            room.forget();
            self.told.set(self.told.get() + 1);
            self.add(event);
        }
    }

    /// Wait for some, and take all there are into `events`, which is empty.
    pub async fn take(&self, events: &mut Vec<Event>) {
        while self.waiting.borrow().is_empty() {
            self.added.notified().await;
        }
        std::mem::swap(&mut *self.waiting.borrow_mut(), events);
        self.room.add_permits(self.told.take());
    }

    /// Wait for the first that is wanted, and take it alone.
    pub async fn take_one(&self, is_wanted: impl Fn(&Event) -> bool) -> Event {
        loop {
            let at = self.waiting.borrow().iter().position(&is_wanted);
            if let Some(at) = at {
                return self.waiting.borrow_mut().remove(at);
            }
            self.added.notified().await;
        }
    }

    /// The node has come to its end: new connections are closed, and no caller waits for it any more.
    pub fn close(&self) {
        self.room.close();
        self.waiting.take();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::rc::Rc;

    /// Lets all tasks run until each waits.
    async fn settle() {
        for _ in 0..10 {
            tokio::task::yield_now().await;
        }
    }

    fn tell(events: &Rc<Events>, peer: u64, times: usize) {
        let events = events.clone();
        tokio::task::spawn_local(async move {
            for _ in 0..times {
                events.tell(Event::Session(SessionId(peer), SessionEvent::Open)).await;
            }
        });
    }

    async fn taken(events: &Events) -> Vec<SessionId> {
        settle().await;
        let mut taken = Vec::new();
        events.take(&mut taken).await;
        taken.iter().filter_map(Event::session).collect()
    }

    #[tokio::test(flavor = "local")]
    async fn who_tells_a_busy_node_much_waits_and_does_not_keep_others_out() {
        let events = Rc::new(Events::new());
        tell(&events, 0, 3 * EVENTS_MAX);
        settle().await;
        tell(&events, 1, 1);
        assert_eq!(taken(&events).await, [SessionId(0)].repeat(EVENTS_MAX));
        let next = taken(&events).await;
        assert!(next.len() == EVENTS_MAX && next.contains(&SessionId(1)));
    }

    #[tokio::test(flavor = "local")]
    async fn the_world_does_not_wait_and_nobody_waits_for_a_node_that_has_gone() {
        let events = Rc::new(Events::new());
        tell(&events, 0, EVENTS_MAX + 1);
        settle().await;
        events.add(Event::Signal(Signal::Terminate));
        assert_eq!(events.waiting.borrow().len(), EVENTS_MAX + 1);
        events.close();
        settle().await;
        events.add(Event::Signal(Signal::Terminate));
        assert_eq!((events.waiting.borrow().len(), Rc::strong_count(&events)), (0, 1));
    }
}
