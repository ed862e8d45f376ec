//! Holds the state of one simulated process: its node, and the timers, sessions and disk that its host keeps
//! for it.

use super::session::{ConnId, Sessions, Side};
use super::{Disk, Host, Input};
use crate::world::{FaultId, HostIndex, Machine, Names, Resolution};
use firedrill_checkers::record::NodeClass;
use firedrill_contract::{
    Cx, DiskError, Duration, Effect, Ipv4Addr, LocalTime, LookedUp, Node, SocketAddrV4, Surroundings, System,
    Token, WallTime, stream,
};
use std::collections::VecDeque;
use std::rc::Rc;

/// The purpose number of the random stream that a process's protocol code uses.
pub const PURPOSE_PROTOCOL: u16 = 1;
/// The purpose number of the random stream that decides which unsynced data survives a power loss.
pub const PURPOSE_DISK: u16 = 3;

#[derive(Clone)]
pub(super) struct Process<S: System> {
    pub(super) name: String,
    pub(super) host: HostIndex,
    pub(super) class: NodeClass,
    /// The address of its first port, which is also the source address of its datagrams.
    pub(super) address: SocketAddrV4,
    /// The new IP address of its host, if the address has changed.
    pub(super) moved_to: Option<Ipv4Addr>,
    /// Whether the address has changed since the process last started.
    pub(super) moved_lately: bool,
    make: Rc<dyn Fn() -> Box<dyn Machine<S>>>,
    /// The node, or `None` while the process is down.
    pub(super) machine: Option<Box<dyn Machine<S>>>,
    up: bool,
    /// The number of starts so far. Inputs for an earlier incarnation are dropped.
    pub(super) incarnation: u32,
    pub(super) surroundings: Surroundings,
    pub(super) timers: Timers<S::Timer>,
    pub(super) sessions: Sessions,
    pub(super) disk: Disk<S>,
    pub(super) disk_free_at: u64,
    /// Inputs that wait for the process to run, in order.
    pub(super) inbox: VecDeque<Input<S>>,
    pub(super) busy_until: u64,
    /// The faults that currently pause the process.
    pub(super) paused_by: Vec<FaultId>,
    /// The sync on which the process is blocked.
    pub(super) awaited: Option<Token>,
    /// The fault that will pause the process at its next step that sends a message.
    pub(super) hold_next: Option<FaultId>,
    pub(super) held_effects: Vec<Effect<S>>,
    pub(super) held_syncs: Vec<(Token, Result<(), DiskError>)>,
    /// Effects that wait for a sync.
    pub(super) waiting: Vec<(Token, Effect<S>)>,
    notes: bool,
}

impl<S: System> Process<S> {
    pub(super) fn new(
        process: crate::world::Process<S>,
        ip: Ipv4Addr,
        seed: u64,
        owner: u32,
        notes: bool,
    ) -> Self {
        Process {
            name: process.name,
            host: process.host,
            class: process.class,
            address: SocketAddrV4::new(ip, process.listens.first().map_or(0, |(port, _)| *port)),
            moved_to: None,
            moved_lately: false,
            make: process.make.into(),
            machine: None,
            up: false,
            incarnation: 0,
            surroundings: surroundings(seed, owner, 0, notes),
            timers: Timers::new(),
            sessions: Sessions::default(),
            disk: Disk::new(),
            disk_free_at: 0,
            inbox: VecDeque::new(),
            busy_until: 0,
            paused_by: Vec::new(),
            awaited: None,
            hold_next: None,
            held_effects: Vec::new(),
            held_syncs: Vec::new(),
            waiting: Vec::new(),
            notes,
        }
    }

    pub(super) fn is_up(&self) -> bool {
        self.up
    }

    /// Returns whether the process is paused by a fault or blocked on its disk.
    pub(super) fn is_held(&self) -> bool {
        !self.paused_by.is_empty() || self.awaited.is_some()
    }

    /// Returns whether the process can immediately handle an input that arrives at `now`.
    pub(super) fn is_free(&self, now: u64) -> bool {
        !self.is_held() && self.busy_until <= now && self.inbox.is_empty()
    }

    /// Returns whether the process is up and this is its current incarnation.
    pub(super) fn runs(&self, incarnation: u32) -> bool {
        self.up && self.incarnation == incarnation
    }

    /// Calls `handler` on the node. Does nothing if the process is down.
    #[inline(always)]
    pub(super) fn step(
        &mut self,
        host: &Host,
        names: &Names,
        now: u64,
        effects: &mut Vec<Effect<S>>,
        handler: impl FnOnce(&mut dyn Node<S>, &mut Cx<'_, S>),
    ) {
        debug_assert!(effects.is_empty(), "a step begins before the effects of another are executed");
        let Some(machine) = &mut self.machine else { return };
        let index = self.host;
        let look_up = move |name: &str| looked_up(names.look_up(index, &host.zone, name));
        (self.surroundings.now, self.surroundings.wall) = host.clock.both(now);
        handler(machine.as_mut(), &mut Cx::new(&mut self.surroundings, effects).with_names(&look_up));
    }

    pub(super) fn begin(&mut self, seed: u64, owner: u32) {
        self.incarnation += 1;
        self.up = true;
        self.surroundings = surroundings(seed, owner, self.incarnation, self.notes);
        self.machine = Some((self.make)());
    }

    pub(super) fn reseed(&mut self, seed: u64, owner: u32) {
        self.surroundings.random = stream(seed, PURPOSE_PROTOCOL, owner, self.incarnation);
    }

    /// Ends the process and returns the streams that it had open.
    pub(super) fn end(&mut self) -> Vec<(ConnId, Side)> {
        self.up = false;
        self.machine = None;
        self.timers = Timers::new();
        self.inbox.clear();
        self.busy_until = 0;
        self.paused_by.clear();
        self.awaited = None;
        self.hold_next = None;
        self.held_effects.clear();
        self.held_syncs.clear();
        self.waiting.clear();
        self.disk.process_ended();
        self.sessions.take()
    }
}

/// A documentation address (RFC 5737), which no simulated host has.
const NOBODYS_ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

fn looked_up((meaning, took): (Resolution, Duration)) -> LookedUp {
    let ip = match meaning {
        Resolution::Ip(ip) => Some(ip),
        Resolution::BlackHole => Some(NOBODYS_ADDRESS),
        Resolution::Unknown => None,
    };
    LookedUp { ip, took }
}

fn surroundings(seed: u64, owner: u32, incarnation: u32, notes: bool) -> Surroundings {
    Surroundings {
        now: LocalTime(0),
        wall: WallTime(0),
        random: stream(seed, PURPOSE_PROTOCOL, owner, incarnation),
        next_session: 0,
        next_token: 0,
        notes,
    }
}

/// The timers of a process. Only a few are set at a time, so a vector is faster than a map.
#[derive(Clone)]
pub(super) struct Timers<T> {
    set: Vec<(T, LocalTime, u64)>,
    next_id: u64,
}

impl<T: Copy + Eq> Timers<T> {
    fn new() -> Self {
        Timers { set: Vec::new(), next_id: 0 }
    }

    /// Sets or moves a timer, and returns the id that its event must carry.
    pub(super) fn set(&mut self, timer: T, due: LocalTime) -> u64 {
        self.next_id += 1;
        match self.set.iter_mut().find(|(other, ..)| *other == timer) {
            Some(entry) => *entry = (timer, due, self.next_id),
            None => self.set.push((timer, due, self.next_id)),
        }
        self.next_id
    }

    pub(super) fn cancel(&mut self, timer: T) {
        if let Some(at) = self.set.iter().position(|(other, ..)| *other == timer) {
            self.set.swap_remove(at);
        }
    }

    /// Returns whether the event with this id is still the timer's current one.
    pub(super) fn is_set(&self, timer: T, id: u64) -> bool {
        self.set.iter().any(|(other, _, current)| *other == timer && *current == id)
    }

    /// Clears the timer and returns true if the event with this id is its current one. Returns false for an
    /// outdated event.
    pub(super) fn fire(&mut self, timer: T, id: u64) -> bool {
        let Some(at) = self.set.iter().position(|(other, _, current)| *other == timer && *current == id)
        else {
            return false;
        };
        self.set.swap_remove(at);
        true
    }

    /// Gives every timer a new id, so that the events scheduled with the old ids are ignored.
    pub(super) fn renumber(&mut self) -> Vec<(T, LocalTime, u64)> {
        for entry in &mut self.set {
            self.next_id += 1;
            entry.2 = self.next_id;
        }
        self.set.clone()
    }
}
