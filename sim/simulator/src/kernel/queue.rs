//! The event queue orders events by time. Events of the same microsecond keep the order in which they were
//! scheduled.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The maximum number of upcoming events that are kept in the sorted array.
const SOON_MAX: usize = 64;

/// A handle for an event. Events are large, so the queue moves only their handles.
pub(super) type Ticket = u32;
pub(super) const TICKET_BITS: u32 = 25;

/// The sort key of an event. From the highest bits down, it holds the time, the number of events scheduled
/// earlier, and the ticket.
type Key = u128;

fn time_of(key: Key) -> u64 {
    (key >> 64) as u64
}

#[derive(Clone)]
pub(super) struct Queue {
    /// The keys of the earliest events, sorted with the next event last. A new message usually arrives before
    /// almost everything else that is pending, so its position is found quickly.
    soon: [Key; SOON_MAX],
    soon_count: usize,
    /// The keys of all later events.
    later: BinaryHeap<Reverse<Key>>,
    /// The time of the earliest event in `later`.
    horizon: u64,
    /// The lower half of the next key, without a ticket.
    order: u64,
}

impl Queue {
    pub(super) fn new() -> Self {
        Queue { soon: [0; SOON_MAX], soon_count: 0, later: BinaryHeap::new(), horizon: u64::MAX, order: 0 }
    }

    #[inline(always)]
    pub(super) fn push(&mut self, at: u64, ticket: Ticket) {
        let key = Key::from(at) << 64 | Key::from(self.order | u64::from(ticket));
        self.order += 1 << TICKET_BITS;
        if self.soon_count < SOON_MAX && at < self.horizon {
            self.schedule_soon(key);
        } else {
            self.schedule_later(key);
        }
    }

    /// Inserts a key into `soon`. It is the newest key, so it fires after all others with the same time.
    #[inline(always)]
    fn schedule_soon(&mut self, key: Key) {
        // The position is usually near the end, so shifting keys one by one is cheaper than searching first.
        let mut place = self.soon_count;
        self.soon_count += 1;
        while place > 0 && time_of(self.soon[place - 1]) <= time_of(key) {
            self.soon[place] = self.soon[place - 1];
            place -= 1;
        }
        self.soon[place] = key;
    }

    /// Schedules a key that is at or beyond the horizon, or for which `soon` has no room.
    #[inline(never)]
    fn schedule_later(&mut self, key: Key) {
        if time_of(key) < self.horizon {
            self.later.extend(self.soon[..SOON_MAX / 2].iter().copied().map(Reverse));
            self.horizon = time_of(self.soon[SOON_MAX / 2 - 1]);
            self.soon.copy_within(SOON_MAX / 2.., 0);
            self.soon_count = SOON_MAX / 2;
        }
        if time_of(key) < self.horizon { self.schedule_soon(key) } else { self.later.push(Reverse(key)) }
    }

    /// Refills `soon` from the heap. It moves many keys at once, because otherwise the horizon would be so
    /// close that most new events would go to the heap.
    #[inline(never)]
    fn look_ahead(&mut self) {
        self.soon_count = self.later.len().min(SOON_MAX / 2);
        for place in self.soon[..self.soon_count].iter_mut().rev() {
            Reverse(*place) = self.later.pop().expect("they were counted");
        }
        self.horizon = self.later.peek().map_or(u64::MAX, |Reverse(next)| time_of(*next));
    }

    /// Removes the next event and returns its time and its ticket.
    #[inline(always)]
    pub(super) fn pop(&mut self) -> Option<(u64, Ticket)> {
        if self.soon_count == 0 {
            self.look_ahead();
        }
        self.soon_count = self.soon_count.checked_sub(1)?;
        let key = self.soon[self.soon_count % SOON_MAX];
        Some((time_of(key), key as u32 & ((1 << TICKET_BITS) - 1)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_and_then_in_order_of_scheduling() {
        let mut queue = Queue::new();
        queue.push(5, 3);
        queue.push(3, 9);
        queue.push(5, 7);
        assert_eq!(queue.pop(), Some((3, 9)));
        queue.push(5, 6);
        assert_eq!(queue.pop(), Some((5, 3)));
        assert_eq!(queue.pop(), Some((5, 7)));
        assert_eq!(queue.pop(), Some((5, 6)));
        assert_eq!(queue.pop(), None);
    }

    #[test]
    fn many_events_come_in_order_while_others_are_scheduled() {
        let mut queue = Queue::new();
        let mut random = 1u64;
        let mut expected = std::collections::BTreeSet::new();
        for number in 0..20_000 {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            // Alternate between phases with few pending events and phases with hundreds.
            if random >> 60 < 7 + u64::from(number) / 2_000 % 2 * 2 {
                assert_eq!(queue.pop(), expected.pop_first());
            } else {
                let at = random >> 40 & 0xfff;
                queue.push(at, number);
                expected.insert((at, number));
            }
        }
        while let Some(next) = expected.pop_first() {
            assert_eq!(queue.pop(), Some(next));
        }
        assert_eq!(queue.pop(), None);
    }
}
