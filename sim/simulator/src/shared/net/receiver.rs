//! Puts the bytes that reach one end of a connection in order, and decides when to acknowledge them and how much room to
//! offer. It follows Linux's `tcp_input.c`.

use bytes::{Buf, Bytes, BytesMut};
use firedrill_driver::driver::{DELAYED_ACK_MICROS, timer_fires};
use std::collections::BTreeMap;
use std::ops::Range;

/// So many packets are acknowledged at once when a connection is new, was idle or has lost a packet.
const QUICK_PACKETS: u8 = 16;
/// A receiver assumes that full packets have this size until it sees larger ones.
const FULL_PACKET_MIN: usize = 536;

/// Removes the first bytes of a buffer. Clearing keeps its room, which the next packet would otherwise have to reclaim.
pub(super) fn discard(buffer: &mut BytesMut, bytes: usize) {
    if bytes >= buffer.len() { buffer.clear() } else { buffer.advance(bytes) }
}

/// Identifies one transmission of a sender, as TCP's timestamps do.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Stamp {
    pub(super) number: u64,
    pub(super) at: u64,
}

/// What each packet says about the opposite direction.
#[derive(Clone)]
pub(super) struct Acknowledgement {
    /// Everything before this offset has arrived.
    pub(super) next: u64,
    pub(super) window_end: u64,
    /// What has arrived behind gaps (SACK), in order.
    pub(super) held: Vec<Range<u64>>,
    /// The last transmission that has arrived.
    pub(super) newest: Stamp,
}

/// Bytes of a stream on their way.
#[derive(Clone)]
pub(super) struct Payload {
    pub(super) offset: u64,
    pub(super) bytes: Bytes,
    /// The stream ends behind them.
    pub(super) ends: bool,
    pub(super) stamp: Stamp,
    /// The sender's estimate. Linux's receivers measure the same with timestamps.
    pub(super) round_trip: u64,
}

impl Payload {
    fn end(&self) -> u64 {
        self.offset + self.bytes.len() as u64 + u64::from(self.ends)
    }
}

#[derive(Clone, Default)]
pub(super) struct Receiver {
    pub(super) unread: BytesMut,
    /// The end of the stream has arrived, and everything before it.
    pub(super) has_ended: bool,
    /// When an acknowledgement is sent unless a packet of this end carries it earlier.
    pub(super) acknowledge_at: Option<u64>,
    /// The program answers what it reads, so acknowledgements wait for its answers (Linux's "pingpong").
    pub(super) is_interactive: bool,
    next: u64,
    /// What has arrived behind a gap, by offset.
    held: BTreeMap<u64, Payload>,
    newest: Stamp,
    /// What the peer was last told.
    acknowledged: u64,
    window_end: u64,
    packet_size: usize,
    /// The largest packet so far.
    full_packet: usize,
    /// The unacknowledged packets that were not full.
    small_packets: u8,
    quick_packets: u8,
    last_arrival: Option<u64>,
    round_trip: u64,
    /// When the present measurement of the reader's speed began, and the bytes read since then.
    reading: (u64, usize),
    /// The most bytes that were read in one round trip.
    most_read: usize,
}

impl Receiver {
    /// A receiver that has offered its whole buffer in the handshake.
    pub(super) fn new(packet_size: usize, buffer: usize, now: u64) -> Receiver {
        Receiver {
            packet_size,
            window_end: buffer as u64,
            full_packet: FULL_PACKET_MIN,
            reading: (now, 0),
            most_read: (10 * packet_size).min(buffer / 2),
            ..Receiver::default()
        }
    }

    /// Whether a packet has bytes that did not arrive before.
    pub(super) fn is_new(&self, payload: &Payload) -> bool {
        !payload.bytes.is_empty() && payload.offset + payload.bytes.len() as u64 > self.next
    }

    /// Takes a packet and plans its acknowledgement. A connection counts as idle after `idle` without bytes.
    pub(super) fn take(&mut self, payload: Payload, now: u64, idle: u64) {
        self.newest = self.newest.max(payload.stamp);
        self.round_trip = payload.round_trip;
        let length = payload.bytes.len();
        if length < self.packet_size {
            self.small_packets = self.small_packets.saturating_add(1);
        }
        self.full_packet = self.full_packet.max(length.min(self.packet_size));
        let is_regular = payload.offset == self.next && self.held.is_empty();
        if self.last_arrival.replace(now).is_none_or(|last| now - last > idle) || !is_regular {
            self.quick_packets = QUICK_PACKETS;
        }
        self.is_interactive &= is_regular;
        if payload.offset <= self.next {
            self.append(&payload);
            while let Some(first) = self.held.first_entry().filter(|first| *first.key() <= self.next) {
                let first = first.remove();
                self.append(&first);
            }
        } else if self.held.get(&payload.offset).is_none_or(|earlier| earlier.end() < payload.end()) {
            self.held.insert(payload.offset, payload);
        }
        let is_quick = self.quick_packets > 0 && !self.is_interactive;
        if is_quick || self.next - self.acknowledged > self.full_packet as u64 {
            self.acknowledge_at = Some(now);
        }
        self.acknowledge_at.get_or_insert_with(|| timer_fires(now, DELAYED_ACK_MICROS));
    }

    fn append(&mut self, payload: &Payload) {
        if payload.end() > self.next {
            self.unread.extend_from_slice(&payload.bytes[(self.next - payload.offset) as usize..]);
            self.next = payload.end();
            self.has_ended = payload.ends;
        }
    }

    /// Notes that this end sends new bytes, which may be an answer.
    pub(super) fn note_sending(&mut self, now: u64) {
        self.is_interactive |= self.last_arrival.is_some_and(|last| now - last < DELAYED_ACK_MICROS);
    }

    /// The room that may be offered now. A little room is not offered, because the peer would fill it with tiny packets.
    fn room(&self, buffer: usize) -> u64 {
        let free = buffer.saturating_sub(self.unread.len());
        if free < self.packet_size.max(buffer / 16).min(buffer / 2) { 0 } else { free as u64 }
    }

    /// The acknowledgement for a packet that leaves now.
    pub(super) fn acknowledgement(&mut self, buffer: usize) -> Acknowledgement {
        if self.acknowledge_at.take().is_some() {
            self.quick_packets = self.quick_packets.saturating_sub(1);
        }
        self.acknowledged = self.next;
        self.small_packets = 0;
        self.window_end = self.window_end.max(self.next + self.room(buffer));
        let mut held: Vec<Range<u64>> = Vec::new();
        for payload in self.held.values() {
            match held.last_mut() {
                Some(last) if payload.offset <= last.end => last.end = last.end.max(payload.end()),
                _ => held.push(payload.offset..payload.end()),
            }
        }
        Acknowledgement { next: self.next, window_end: self.window_end, held, newest: self.newest }
    }

    /// Removes bytes that were read, and returns the size of a buffer that keeps up with the reader (`tcp_rcv_space_adjust`).
    pub(super) fn consume(&mut self, bytes: usize, now: u64) -> usize {
        discard(&mut self.unread, bytes);
        let since = self.reading.0;
        let read = self.reading.1 + bytes;
        if now - since < self.round_trip {
            self.reading.1 = read;
            return 0;
        }
        self.reading = (now, 0);
        if read <= self.most_read {
            return 0;
        }
        // The sender may double its speed in each of the next two round trips.
        let needed = 2 * read + 16 * self.packet_size;
        let before = std::mem::replace(&mut self.most_read, read).max(1);
        needed + 2 * needed * (read - before).min(before) / before
    }

    /// Whether a read calls for an acknowledgement, because it has emptied the buffer or doubled a small window
    /// (`tcp_cleanup_rbuf`).
    pub(super) fn acknowledges_reading(&self, buffer: usize) -> bool {
        let is_caught_up = self.unread.is_empty() && self.small_packets > u8::from(self.is_interactive);
        let offered = self.window_end.saturating_sub(self.next);
        let has_opened = 2 * offered <= buffer as u64 && self.room(buffer) >= (2 * offered).max(1);
        is_caught_up || has_opened && !self.has_ended
    }
}
