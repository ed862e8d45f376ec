//! Decides what one end of a connection sends and when it sends it again. It follows Linux's `tcp_output.c`, `tcp_timer.c` and
//! `tcp_recovery.c`.
//!
//! Offsets count the bytes of the stream, in which its end counts as one byte.

use super::congestion::{Congestion, RoundTrip, TIMEOUT_MAX};
use super::receiver::{Acknowledgement, Stamp, discard};
use bytes::BytesMut;
use firedrill_driver::driver::{JIFFY_MICROS, RETRANSMIT_MICROS, timer_fires};
use std::collections::VecDeque;

/// Linux gives a connection up after the time of 15 retransmissions, or of 8 if its program has closed it.
const GIVE_UP_MICROS: u64 = 924_600_000;
const ORPHAN_GIVE_UP_MICROS: u64 = 102_200_000;
const PROBES_MAX: u32 = 15;
const ORPHAN_PROBES_MAX: u32 = 8;

/// What happens to the last bytes of the buffer if they do not fill a packet.
#[derive(Clone, Copy)]
pub(super) enum Tail {
    Send,
    /// Nagle's algorithm: they wait while an earlier small packet is unacknowledged.
    Nagle,
    Cork,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    InFlight,
    /// The receiver has it, behind a gap.
    Held,
    Lost,
}

/// A part of the stream that was sent and is not acknowledged.
#[derive(Clone, Copy)]
pub(super) struct Piece {
    pub(super) offset: u64,
    pub(super) length: usize,
    /// The stream ends behind it.
    pub(super) ends: bool,
    pub(super) stamp: Stamp,
    is_repeated: bool,
    fate: Fate,
}

impl Piece {
    fn end(&self) -> u64 {
        self.offset + self.length as u64 + u64::from(self.ends)
    }

    fn packets(&self, packet_size: usize) -> usize {
        self.length.div_ceil(packet_size).max(1)
    }
}

#[derive(Clone, Copy)]
struct Recovery {
    /// It is over when the stream is acknowledged up to this offset.
    until: u64,
    after_timeout: bool,
    /// The last transmission and the window before a timeout, until an acknowledgement shows whether anything was lost.
    undo: Option<(u64, Congestion)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Wait {
    /// The last packets may be lost, which no later packet would show.
    LossProbe,
    Retransmission,
    /// Bytes wait although nothing is in flight, because the peer's window is closed or the socket is corked.
    WindowProbe,
}

/// What the sender wants after its timer has fired.
pub(super) enum Expiry {
    Nothing,
    Send(Piece),
    /// A packet without bytes, which the peer must answer.
    Probe,
    GiveUp,
}

#[derive(Clone, Default)]
pub(super) struct Sender {
    /// The bytes from the offset `acknowledged` on.
    buffer: BytesMut,
    /// The program writes no more.
    pub(super) has_ended: bool,
    end_was_sent: bool,
    acknowledged: u64,
    sent: u64,
    /// The peer has room for the bytes before this offset.
    window_end: u64,
    /// The end of the last packet that was not full.
    small_end: u64,
    /// The most bytes in one packet.
    pub(super) packet_size: usize,
    pieces: VecDeque<Piece>,
    /// The packets of the pieces that are neither held nor lost.
    in_flight: usize,
    /// The most packets in flight in the present round trip, and the offset whose acknowledgement ends that round trip.
    used: (usize, u64),
    last: Stamp,
    pub(super) round_trip: RoundTrip,
    pub(super) congestion: Congestion,
    recovery: Option<Recovery>,
    /// A loss was just found, so that one packet is repeated even if the congestion window is full.
    must_repeat: bool,
    /// The offset whose acknowledgement allows another loss probe.
    probed_until: u64,
    timer: Option<(u64, Wait)>,
    doublings: u8,
    /// When the first of the present retransmissions or window probes was sent.
    stalled_since: Option<u64>,
    /// The window probes and keepalive probes since the last packet from the peer.
    pub(super) unanswered: u32,
}

impl Sender {
    /// A sender that knows the peer's window and the round trip from the handshake.
    pub(super) fn new(packet_size: usize, window: usize, round_trip: u64) -> Sender {
        let round_trip = RoundTrip::new(round_trip);
        Sender { packet_size, window_end: window as u64, round_trip, ..Sender::default() }
    }

    pub(super) fn write(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    pub(super) fn bytes(&self, piece: &Piece) -> &[u8] {
        &self.buffer[(piece.offset - self.acknowledged) as usize..][..piece.length]
    }

    pub(super) fn unacknowledged(&self) -> usize {
        self.buffer.len()
    }

    /// The unacknowledged bytes that the peer has room for.
    pub(super) fn peer_window(&self) -> usize {
        self.window_end.saturating_sub(self.acknowledged) as usize
    }

    /// The peer has acknowledged the end of the stream.
    pub(super) fn is_done(&self) -> bool {
        self.end_was_sent && self.pieces.is_empty()
    }

    /// When [`Sender::expire`] is due. There is no such time if the sender has nothing to deliver.
    pub(super) fn deadline(&self) -> Option<u64> {
        self.timer.map(|(at, _)| at)
    }

    fn unsent(&self) -> usize {
        self.buffer.len().saturating_sub((self.sent - self.acknowledged) as usize)
    }

    /// The next piece that may be sent now, of at most this many packets.
    pub(super) fn next(&mut self, now: u64, packets: usize, tail: Tail) -> Option<Piece> {
        if self.recovery.is_some()
            && let Some(at) = self.pieces.iter().position(|piece| piece.fate == Fate::Lost)
        {
            if !std::mem::take(&mut self.must_repeat) && self.in_flight >= self.congestion.window {
                return None;
            }
            if at == 0 {
                self.await_acknowledgement(now, now);
            }
            return Some(self.repeat(at, now));
        }
        let piece = self.fresh(now, packets, false, tail);
        if piece.is_some() && (self.recovery.is_none() || self.pieces.len() == 1) {
            self.await_acknowledgement(now, self.pieces[0].stamp.at);
        } else if self.timer.is_none() && self.unsent() > 0 {
            self.set_timer(now, self.round_trip.timeout(0), Wait::WindowProbe);
        }
        piece
    }

    /// A piece that was never sent. A probe may exceed the congestion window.
    fn fresh(&mut self, now: u64, packets: usize, is_probe: bool, tail: Tail) -> Option<Piece> {
        let unsent = self.unsent();
        if self.end_was_sent || unsent == 0 && !self.has_ended {
            return None;
        }
        if self.pieces.is_empty() {
            self.congestion.rest((now - self.last.at) / self.round_trip.timeout(0));
        }
        let allowed = if is_probe { packets } else { self.congestion.window.saturating_sub(self.in_flight) };
        let window = self.window_end.saturating_sub(self.sent) as usize;
        let mut length = unsent.min(window).min(packets.min(allowed) * self.packet_size);
        let ends = self.has_ended && length == unsent;
        if length == unsent && !ends && !length.is_multiple_of(self.packet_size) {
            match tail {
                Tail::Nagle if self.small_end > self.acknowledged => length -= length % self.packet_size,
                Tail::Cork => length -= length % self.packet_size,
                Tail::Nagle | Tail::Send => self.small_end = self.sent + length as u64,
            }
        }
        if length == 0 && !ends {
            return None;
        }
        if self.pieces.is_empty() {
            self.doublings = 0;
            self.stalled_since = None;
        }
        let stamp = self.stamp(now);
        let piece =
            Piece { offset: self.sent, length, ends, stamp, is_repeated: false, fate: Fate::InFlight };
        self.pieces.push_back(piece);
        self.sent = piece.end();
        self.end_was_sent = ends;
        self.in_flight += piece.packets(self.packet_size);
        if self.acknowledged >= self.used.1 || self.in_flight > self.used.0 {
            self.used = (self.in_flight, self.sent);
        }
        Some(piece)
    }

    fn stamp(&mut self, now: u64) -> Stamp {
        self.last = Stamp { number: self.last.number + 1, at: now };
        self.last
    }

    /// Sends one packet again, from the start of this piece. Small pieces behind it fill the packet (`tcp_retrans_collapse`).
    fn repeat(&mut self, at: usize, now: u64) -> Piece {
        self.split(at, self.packet_size);
        let mut piece =
            Piece { stamp: self.stamp(now), is_repeated: true, fate: Fate::InFlight, ..self.pieces[at] };
        while let Some(next) = self.pieces.get(at + 1)
            && next.fate != Fate::Held
            && piece.length + next.length <= self.packet_size
        {
            piece.length += next.length;
            piece.ends = next.ends;
            self.pieces.remove(at + 1);
        }
        self.pieces[at] = piece;
        self.recount();
        piece
    }

    /// Makes another piece of the bytes that this one has beyond `length`.
    fn split(&mut self, at: usize, length: usize) {
        let whole = self.pieces[at];
        if (1..whole.length).contains(&length) {
            self.pieces[at] = Piece { length, ends: false, ..whole };
            let rest = Piece { offset: whole.offset + length as u64, length: whole.length - length, ..whole };
            self.pieces.insert(at + 1, rest);
        }
    }

    fn recount(&mut self) {
        let flying = self.pieces.iter().filter(|piece| piece.fate == Fate::InFlight);
        self.in_flight = flying.map(|piece| piece.packets(self.packet_size)).sum();
    }

    fn change_fates(&mut self, from: Fate, to: Fate) {
        self.pieces.iter_mut().filter(|piece| piece.fate == from).for_each(|piece| piece.fate = to);
        self.recount();
    }
}

/// Acknowledgements.
impl Sender {
    pub(super) fn acknowledge(&mut self, acknowledgement: &Acknowledgement, now: u64) {
        self.unanswered = 0;
        self.window_end = self.window_end.max(acknowledgement.window_end);
        if acknowledgement.next > self.acknowledged {
            self.advance(acknowledgement, now);
        }
        let newest = acknowledgement.newest.number;
        let is_overtaken = self.pieces.front().is_some_and(|first| first.stamp.number < newest);
        if is_overtaken || !acknowledgement.held.is_empty() {
            self.find_losses(acknowledgement, now);
        }
    }

    fn advance(&mut self, &Acknowledgement { next, newest, .. }: &Acknowledgement, now: u64) {
        let mut packets = 0;
        let mut first_sent = None;
        let mut is_ambiguous = false;
        while let Some(first) = self.pieces.front().filter(|first| first.offset < next) {
            let covered = (next - first.offset) as usize;
            let first = *first;
            let mut arrived = first.packets(self.packet_size);
            if first.end() <= next {
                self.pieces.pop_front();
            } else {
                self.pieces[0] = Piece { offset: next, length: first.length - covered, ..first };
                arrived -= self.pieces[0].packets(self.packet_size);
            }
            packets += arrived;
            self.in_flight -= if first.fate == Fate::InFlight { arrived } else { 0 };
            first_sent = first_sent.or(Some(first.stamp.at));
            is_ambiguous |= first.is_repeated;
        }
        // Only the timestamp that the peer returns says which copy of a repeated packet has arrived.
        let sent_at = match first_sent {
            Some(first_sent) if !is_ambiguous => first_sent,
            _ => newest.at,
        };
        self.round_trip.measure(now - sent_at);
        discard(&mut self.buffer, (next - self.acknowledged) as usize);
        self.acknowledged = next;
        self.doublings = 0;
        self.stalled_since = None;

        let undo = self.recovery.as_mut().and_then(|recovery| recovery.undo.take());
        if let Some((_, congestion)) = undo.filter(|(last, _)| newest.number <= *last) {
            // A packet from before the timeout was acknowledged, so the link was only slow.
            self.congestion = congestion;
            self.recovery = None;
            self.change_fates(Fate::Lost, Fate::InFlight);
        }
        let has_lost = |pieces: &VecDeque<Piece>| pieces.iter().any(|piece| piece.fate == Fate::Lost);
        self.recovery.take_if(|recovery| next >= recovery.until && !has_lost(&self.pieces));
        if self.recovery.is_none_or(|recovery| recovery.after_timeout) {
            self.congestion.grow(packets, self.used.0, now);
        }
        self.timer = None;
        if !self.pieces.is_empty() {
            self.await_acknowledgement(now, now);
        }
    }

    /// A packet is lost if one that was sent later has arrived (RACK, RFC 8985). Links keep the order of a stream's bytes,
    /// so there is no need to wait for late packets.
    fn find_losses(&mut self, Acknowledgement { held, newest, .. }: &Acknowledgement, now: u64) {
        let mut has_found = false;
        for piece in self.pieces.iter_mut().filter(|piece| piece.fate != Fate::Held) {
            let candidate = held.get(held.partition_point(|range| range.end < piece.end()));
            if candidate.is_some_and(|range| range.start <= piece.offset) {
                piece.fate = Fate::Held;
            } else if piece.fate == Fate::InFlight && piece.stamp.number < newest.number {
                piece.fate = Fate::Lost;
                has_found = true;
            }
        }
        self.recount();
        if has_found && self.recovery.is_none() {
            self.congestion.reduce();
            self.recovery = Some(Recovery { until: self.sent, after_timeout: false, undo: None });
            self.must_repeat = true;
            self.probed_until = 0;
            self.await_acknowledgement(now, now);
        }
    }
}

/// The timer.
impl Sender {
    fn set_timer(&mut self, now: u64, span: u64, wait: Wait) {
        self.timer = Some((timer_fires(now, span.next_multiple_of(JIFFY_MICROS)), wait));
    }

    /// Sets the timer for packets in flight, whose timeout began at `since` (`tcp_schedule_loss_probe`).
    fn await_acknowledgement(&mut self, now: u64, since: u64) {
        let timeout = (since + self.round_trip.timeout(self.doublings)).saturating_sub(now);
        if self.recovery.is_some() {
            return self.set_timer(now, timeout, Wait::Retransmission);
        }
        // The peer may delay its acknowledgement of a single packet.
        let margin = if self.in_flight == 1 { RETRANSMIT_MICROS } else { 2_000 };
        let span = 2 * self.round_trip.smoothed + margin;
        self.set_timer(now, if timeout > 0 { span.min(timeout) } else { span }, Wait::LossProbe);
    }

    /// Fires the timer. An orphan is a socket that its program has closed.
    pub(super) fn expire(&mut self, now: u64, user_timeout: Option<u64>, is_orphan: bool) -> Expiry {
        let Some((_, wait)) = self.timer.take() else { return Expiry::Nothing };
        if wait == Wait::LossProbe {
            return self.probe_for_loss(now);
        }
        let stalled = now - *self.stalled_since.get_or_insert(now);
        let expiry = match wait {
            _ if user_timeout.is_some_and(|limit| stalled >= limit) => Expiry::GiveUp,
            Wait::WindowProbe => self.probe_window(now, is_orphan),
            _ if user_timeout.is_none() && is_orphan && stalled >= ORPHAN_GIVE_UP_MICROS => Expiry::GiveUp,
            _ if user_timeout.is_none() && stalled >= GIVE_UP_MICROS => Expiry::GiveUp,
            _ => Expiry::Send(self.start_again(now)),
        };
        if self.timer.is_none() {
            self.doublings = self.doublings.saturating_add(1);
            let left = user_timeout.map_or(u64::MAX, |limit| limit.saturating_sub(stalled));
            self.set_timer(now, self.round_trip.timeout(self.doublings).min(left), wait);
        }
        expiry
    }

    fn probe_for_loss(&mut self, now: u64) -> Expiry {
        let timeout = self.round_trip.timeout(0);
        if self.probed_until > self.acknowledged {
            let left = (self.pieces[0].stamp.at + timeout).saturating_sub(now);
            self.set_timer(now, left, Wait::Retransmission);
            return Expiry::Nothing;
        }
        let piece = self.fresh(now, 1, true, Tail::Send).unwrap_or_else(|| {
            let last = self.pieces.len() - 1;
            self.split(last, (self.pieces[last].packets(self.packet_size) - 1) * self.packet_size);
            self.repeat(self.pieces.len() - 1, now)
        });
        self.probed_until = self.sent;
        self.set_timer(now, timeout, Wait::Retransmission);
        Expiry::Send(piece)
    }

    /// A peer that answers the probes keeps the connection open, but an orphan waits only until they are two minutes apart.
    fn probe_window(&mut self, now: u64, is_orphan: bool) -> Expiry {
        let is_abandoned = is_orphan && self.round_trip.timeout(self.doublings) >= TIMEOUT_MAX;
        if is_abandoned || self.unanswered >= if is_orphan { ORPHAN_PROBES_MAX } else { PROBES_MAX } {
            return Expiry::GiveUp;
        }
        if let Some(piece) = self.fresh(now, 1, true, Tail::Send) {
            self.await_acknowledgement(now, now);
            return Expiry::Send(piece);
        }
        self.unanswered += 1;
        Expiry::Probe
    }

    /// After a timeout all packets count as lost, and only the oldest is sent until the peer acknowledges it.
    fn start_again(&mut self, now: u64) -> Piece {
        let undo = match self.recovery {
            Some(recovery) => recovery.undo,
            None => {
                let before = self.congestion;
                self.congestion.reduce();
                Some((self.last.number, before))
            }
        };
        self.recovery = Some(Recovery { until: self.sent, after_timeout: true, undo });
        self.congestion.window = 1;
        self.probed_until = 0;
        self.must_repeat = false;
        self.change_fates(Fate::InFlight, Fate::Lost);
        self.repeat(0, now)
    }
}
