//! This module sends a full copy of the node's data to one replica.
//!
//! A copy may be larger than any outbox. Its pieces therefore wait as messages, which share their data with the node,
//! and are encoded only as fast as the replica reads them. Other messages for that replica queue behind them.

use super::session::{Held, Outbox, Share};
use firedrill_contract::{Duration, LocalTime, System};
use std::collections::VecDeque;

/// A replica that has taken no piece for so long is given up: Redis's `repl-timeout`.
const PATIENCE: Duration = Duration::from_secs(60);

/// What waits for the outbox to have room.
pub(super) struct Copying<S: System> {
    messages: VecDeque<S::Message>,
    /// Since when the outbox has no room. It will tell when it has.
    waits: Option<LocalTime>,
    pieces: Share,
    /// The messages that are no piece of a copy.
    behind: Share,
}

impl<S: System> Copying<S> {
    /// Nothing yet. All copies together are counted in `copies`, what waits behind them in `held`.
    pub fn new(copies: Held, held: Held) -> Self {
        Copying {
            messages: VecDeque::new(),
            waits: None,
            pieces: Share::new(copies),
            behind: Share::new(held),
        }
    }

    /// Whether this message has to wait for its turn.
    pub fn concerns(&self, message: &S::Message) -> bool {
        self.waits.is_some() || S::is_copy(message)
    }

    /// Whether a copy, or what was said behind it, still waits.
    pub fn is_under_way(&self) -> bool {
        self.waits.is_some()
    }

    /// Bytes that wait behind the pieces.
    pub fn behind(&self) -> usize {
        self.behind.bytes()
    }

    /// Whether the replica has stopped taking its copy.
    pub fn is_stuck(&self, now: LocalTime) -> bool {
        self.pieces.bytes() > 0 && self.waits.is_some_and(|since| now.since(since) > PATIENCE)
    }

    pub fn push(&mut self, message: S::Message) {
        let share = self.share_of(&message);
        share.set(share.bytes() + S::wire_size(&message));
        self.messages.push_back(message);
    }

    /// The next message for which the outbox has room. Once there is none, the outbox tells when to ask again.
    pub fn next(&mut self, outbox: &Outbox, now: LocalTime) -> Option<S::Message> {
        if !outbox.has_room() {
            self.waits.get_or_insert(now);
            outbox.report_room();
            return None;
        }
        self.waits = None;
        self.pop()
    }

    /// The session ends: what still leaves. The rest of a copy does not, nor what is of no use without it.
    pub fn end(&mut self) -> Option<S::Message> {
        if self.pieces.bytes() > 0 { None } else { self.pop() }
    }

    fn pop(&mut self) -> Option<S::Message> {
        let message = self.messages.pop_front()?;
        let share = self.share_of(&message);
        share.set(share.bytes() - S::wire_size(&message));
        Some(message)
    }

    fn share_of(&mut self, message: &S::Message) -> &mut Share {
        if S::is_copy(message) { &mut self.pieces } else { &mut self.behind }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::BytesMut;
    use firedrill_protocols::redis::wire::message::{Message, Snapshot};
    use firedrill_protocols::sentinel::SentinelSystem;

    #[test]
    fn a_replica_that_takes_nothing_for_a_minute_is_stuck_from_when_it_stopped() {
        let copies = Held::default();
        let held = Held::default();
        let outbox = Outbox::new(held.clone());
        let mut copying: Copying<SentinelSystem> = Copying::new(copies.clone(), held);
        let second = |count: u64| LocalTime(count * 1_000_000);
        let piece = || Message::Snapshot(Snapshot::KeepAlive);
        copying.push(piece());
        assert!(copying.next(&outbox, second(1_000)).is_some());
        outbox.push(&mut BytesMut::zeroed(2 << 20));
        copying.push(piece());
        assert!(copying.next(&outbox, second(1_100)).is_none());
        assert!(copying.next(&outbox, second(1_150)).is_none(), "asking again changes nothing");
        assert_eq!([1_160, 1_161].map(|now| copying.is_stuck(second(now))), [false, true]);
        assert!(copying.is_under_way() && copies.bytes() > 0);
    }
}
