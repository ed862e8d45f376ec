//! Orders the events of the network. Nearly all are packets, which are never cancelled and so fit into a heap.

use super::{Event, SocketId};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BinaryHeap};

/// The time of an event, and then the order in which it was scheduled.
pub(super) type EventKey = (u64, u64);

#[derive(Clone, Default)]
pub(super) struct Queue {
    timers: BTreeMap<EventKey, SocketId>,
    others: BinaryHeap<Scheduled>,
    /// The number of events so far.
    pub scheduled: u64,
}

/// The earliest one is the greatest.
#[derive(Clone)]
struct Scheduled(EventKey, Event);

impl Queue {
    pub fn push(&mut self, at: u64, event: Event) -> EventKey {
        self.scheduled += 1;
        let key = (at, self.scheduled);
        match event {
            Event::Timer(socket) => _ = self.timers.insert(key, socket),
            other => self.others.push(Scheduled(key, other)),
        }
        key
    }

    pub fn cancel_timer(&mut self, key: Option<EventKey>) {
        if let Some(key) = key {
            self.timers.remove(&key);
        }
    }

    /// Drops the events that meet a condition, unless they are the timers of sockets.
    pub fn drop_packets(&mut self, is_lost: impl Fn(&Event) -> bool) {
        self.others.retain(|Scheduled(_, event)| !is_lost(event));
    }

    pub fn next_time(&self) -> Option<u64> {
        let timer = self.timers.first_key_value().map(|((at, _), _)| *at);
        let other = self.others.peek().map(|Scheduled((at, _), _)| *at);
        timer.into_iter().chain(other).min()
    }

    /// Removes the first event if it is due, and returns it with its time.
    pub fn pop(&mut self, now: u64) -> Option<(u64, Event)> {
        let other = self.others.peek().map(|first| first.0).filter(|(at, _)| *at <= now);
        if let Some(timer) = self.timers.first_entry()
            && timer.key().0 <= now
            && other.is_none_or(|other| *timer.key() < other)
        {
            let ((at, _), socket) = timer.remove_entry();
            return Some((at, Event::Timer(socket)));
        }
        let (at, _) = other?;
        self.others.pop().map(|Scheduled(_, event)| (at, event))
    }
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Scheduled) -> Ordering {
        other.0.cmp(&self.0)
    }
}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Scheduled) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Scheduled) -> bool {
        self.0 == other.0
    }
}

impl Eq for Scheduled {}
