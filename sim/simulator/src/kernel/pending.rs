//! Stores all scheduled events. Stream segments in flight are the most frequent and the largest events, so
//! they have their own storage and are not moved between sending and delivery.

use super::queue::{Queue, TICKET_BITS, Ticket};
use super::session::{ConnId, Side};
use super::{Event, Piece};
use firedrill_contract::System;

/// A piece of an open stream that is in flight to the other side.
#[derive(Clone)]
pub(super) struct Flight<S: System> {
    pub(super) conn: ConnId,
    pub(super) to: Side,
    /// The `boot` count of the sending host when it sent the piece.
    pub(super) boot: u32,
    pub(super) sent: u64,
    pub(super) piece: Piece<S>,
}

/// The index of a flight in its slab.
#[derive(Clone, Copy)]
pub(super) struct FlightId(u32);

pub(super) enum Next<S: System> {
    /// A flight arrives. It must be [landed](Pending::land) before another flight starts.
    Flight(FlightId),
    Alarm(u64),
    Event(Event<S>),
}

/// An allocator that reuses slots, starting with the one freed last. The value in a free slot owns no
/// resources, so it need not be dropped.
#[derive(Clone)]
struct Slab<T> {
    /// The slots. Each free slot also holds the index of the next free one.
    places: Vec<(T, u32)>,
    /// The index of the first free slot, or the number of slots if none is free.
    free: u32,
}

impl<T> Slab<T> {
    /// Stores a value and returns its slot. After inlining, the value is built directly in the slot without a
    /// copy.
    #[inline(always)]
    fn put(&mut self, empty: fn() -> T, value: impl FnOnce() -> T) -> u32 {
        let at = self.free;
        if at as usize >= self.places.len() {
            self.grow(empty);
        }
        let (place, next) = &mut self.places[at as usize];
        self.free = *next;
        std::mem::forget(std::mem::replace(place, value()));
        at
    }

    #[cold]
    fn grow(&mut self, empty: fn() -> T) {
        let count = self.places.len() as u32 + 1;
        assert!(count < 1 << (TICKET_BITS - 1), "more than 16 million events are pending at once");
        self.places.push((empty(), count));
    }

    /// Frees a slot. The caller must move out any resources that the value owns.
    #[inline(always)]
    fn release(&mut self, at: u32) -> &mut T {
        let (place, next) = &mut self.places[at as usize];
        *next = std::mem::replace(&mut self.free, at);
        place
    }
}

#[derive(Clone)]
pub(super) struct Pending<S: System> {
    /// Odd tickets refer to `flights`, and even tickets to `events`.
    queue: Queue,
    flights: Slab<Flight<S>>,
    events: Slab<Event<S>>,
}

impl<S: System> Pending<S> {
    pub(super) fn new() -> Self {
        let flights = Slab { places: Vec::new(), free: 0 };
        let events = Slab { places: Vec::new(), free: 0 };
        Pending { queue: Queue::new(), flights, events }
    }

    pub(super) fn push(&mut self, at: u64, event: Event<S>) {
        self.push_inline(at, || event);
    }

    /// Like `push`, but builds the event in place. It is used for the most frequent events.
    #[inline(always)]
    pub(super) fn push_inline(&mut self, at: u64, event: impl FnOnce() -> Event<S>) {
        let ticket: Ticket = self.events.put(|| Event::Children, event) << 1;
        self.queue.push(at, ticket);
    }

    #[inline(always)]
    pub(super) fn fly(&mut self, until: u64, flight: impl FnOnce() -> Flight<S>) {
        let empty = || Flight { conn: ConnId(0), to: Side::Dialler, boot: 0, sent: 0, piece: Piece::Again };
        let ticket: Ticket = self.flights.put(empty, flight) << 1 | 1;
        self.queue.push(until, ticket);
    }

    /// Removes the next event and returns it with its time.
    #[inline(always)]
    pub(super) fn next(&mut self) -> Option<(u64, Next<S>)> {
        let (at, ticket) = self.queue.pop()?;
        if ticket & 1 == 1 {
            return Some((at, Next::Flight(FlightId(ticket >> 1))));
        }
        Some(match self.events.release(ticket >> 1) {
            Event::Alarm(tag) => (at, Next::Alarm(*tag)),
            other => (at, Next::Event(std::mem::replace(other, Event::Children))),
        })
    }

    /// Frees the slot of a flight that has arrived. The caller must move its piece out.
    #[inline(always)]
    pub(super) fn land(&mut self, FlightId(at): FlightId) -> &mut Flight<S> {
        self.flights.release(at)
    }
}
