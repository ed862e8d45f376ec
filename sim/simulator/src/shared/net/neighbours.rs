//! Keeps each machine's belief about who holds a floating address. The states and timers are those of Linux's
//! `net/core/neighbour.c` with its default settings.

use super::addresses::Hop;
use super::datagram::Datagram;
use super::segments::Segment;
use super::stream::Path;
use super::{Event, Net, SocketId};
use crate::world::HostIndex;
use firedrill_contract::Random;
use std::collections::{BTreeSet, VecDeque};
use std::io::ErrorKind;
use std::net::Ipv4Addr;

const SECOND: u64 = 1_000_000;
/// `base_reachable_time`. Linux draws the real span between half of it and one and a half.
const REACHABLE_TIME: u64 = 30 * SECOND;
/// `delay_first_probe_time`.
const DELAY_TIME: u64 = 5 * SECOND;
/// `retrans_time`.
const PROBE_INTERVAL: u64 = SECOND;
/// `locktime`.
const LOCK_TIME: u64 = SECOND;
/// `ucast_solicit` and `mcast_solicit`.
const PROBES: u8 = 3;
/// `unres_qlen`.
const WAITING_MAX: usize = 101;

/// The states that `ip neigh` shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NeighbourState {
    /// The machine asks everybody, and its packets wait.
    Incomplete = 0x01,
    Reachable = 0x02,
    /// Nothing has confirmed the entry lately. The next packet still uses it, and begins the delay.
    Stale = 0x04,
    /// The machine waits for TCP to confirm the entry.
    Delay = 0x08,
    /// The machine asks the holder that it knows, and still sends its packets there.
    Probe = 0x10,
    Failed = 0x20,
}

use NeighbourState::{Delay, Failed, Incomplete, Probe, Reachable, Stale};

/// A packet that waits until its machine knows where to send it.
#[derive(Clone)]
pub(super) enum Parcel {
    Syn(SocketId),
    /// The answer to the connection request that this socket has sent at this time.
    SynAck(SocketId, u64),
    Segment(Box<Segment>),
    Reset(SocketId, SocketId, Path),
    Datagram(SocketId, Datagram),
}

/// How an ARP packet has told a machine about a neighbour.
#[derive(Clone, Copy)]
pub(super) struct NeighbourUpdate {
    pub(super) hardware: [u8; 6],
    /// It is a reply to this machine alone, which proves that the neighbour can be reached.
    pub(super) confirms: bool,
    /// It replaces even an entry that has just changed.
    pub(super) overrides: bool,
}

#[derive(Clone)]
pub(super) struct Neighbour {
    state: NeighbourState,
    /// It is `None` in the states `Incomplete` and `Failed`.
    hardware: Option<[u8; 6]>,
    confirmed: Option<u64>,
    updated: u64,
    reachable_time: u64,
    probes: u8,
    timer: Option<u64>,
    waiting: VecDeque<Parcel>,
}

impl Neighbour {
    fn is_confirmed_within(&self, span: u64, now: u64) -> bool {
        self.confirmed.is_some_and(|at| now <= at + span)
    }

    /// An entry becomes stale without a timer, so that an idle network has no events.
    fn state_at(&self, now: u64) -> NeighbourState {
        let has_expired = self.state == Reachable && !self.is_confirmed_within(self.reachable_time, now);
        if has_expired { Stale } else { self.state }
    }

    fn enter(&mut self, state: NeighbourState, now: u64) {
        self.state = state;
        self.updated = now;
        self.probes = 0;
        self.timer = None;
    }
}

impl Net {
    /// A machine's entries for floating addresses, each with the Ethernet address that it leads to.
    pub fn neighbours(&self, host: HostIndex) -> Vec<(Ipv4Addr, NeighbourState, Option<[u8; 6]>)> {
        let entries = self.host(host).neighbours.iter();
        entries.map(|(ip, entry)| (*ip, entry.state_at(self.now), entry.hardware)).collect()
    }

    /// Has the others look a machine's own address up with ARP while it is away, so that they end with "No route to host".
    /// The `peers` have just spoken with it, and so send their packets in vain for some time first.
    pub fn leave_link(&mut self, host: HostIndex, peers: &BTreeSet<HostIndex>) {
        let ip = self.host(host).ip;
        let hardware = self.hardware_address_of(host);
        if self.floating.insert(ip) {
            for peer in peers.iter().filter(|peer| **peer != host) {
                self.note_neighbour(*peer, ip);
                self.learn(*peer, ip, NeighbourUpdate { hardware, confirms: true, overrides: true });
            }
        }
    }

    /// Ends [`Net::leave_link`], and sends the packets that wait for the machine.
    pub fn return_to_link(&mut self, host: HostIndex) {
        let ip = self.host(host).ip;
        let hardware = self.hardware_address_of(host);
        if self.floating.remove(&ip) {
            for peer in (0..self.hosts.len() as u16).map(HostIndex) {
                self.learn(peer, ip, NeighbourUpdate { hardware, confirms: true, overrides: true });
                self.host_mut(peer).neighbours.remove(&ip);
            }
        }
    }

    fn neighbour(&mut self, host: HostIndex, ip: Ipv4Addr) -> Option<&mut Neighbour> {
        let now = self.now;
        let entry = self.host_mut(host).neighbours.get_mut(&ip)?;
        entry.state = entry.state_at(now);
        Some(entry)
    }

    /// Creates an entry that knows nothing, unless the machine has one for this address.
    pub(super) fn note_neighbour(&mut self, host: HostIndex, ip: Ipv4Addr) {
        if !self.host(host).neighbours.contains_key(&ip) {
            let entry = Neighbour {
                state: Failed,
                hardware: None,
                confirmed: None,
                updated: self.now,
                reachable_time: self.links.random(host).between(REACHABLE_TIME / 2, REACHABLE_TIME * 3 / 2),
                probes: 0,
                timer: None,
                waiting: VecDeque::new(),
            };
            self.host_mut(host).neighbours.insert(ip, entry);
        }
    }

    /// Where a machine sends a packet for a floating address now (`__neigh_event_send`).
    pub(super) fn resolve(&mut self, host: HostIndex, ip: Ipv4Addr) -> Hop<HostIndex> {
        if self.holds(host, ip.into()) {
            return Hop::Known(host);
        }
        self.note_neighbour(host, ip);
        let now = self.now;
        let entry = self.neighbour(host, ip).expect("it was noted");
        let hardware = entry.hardware;
        match entry.state {
            Failed => {
                entry.enter(Incomplete, now);
                self.probe(host, ip);
            }
            Stale => {
                entry.enter(Delay, now);
                self.set_neighbour_timer(host, ip, now + DELAY_TIME);
            }
            Incomplete | Reachable | Delay | Probe => {}
        }
        hardware.map_or(Hop::Unresolved(ip), |hardware| self.host_with(hardware).into())
    }

    /// Keeps a packet until the address is resolved. A full queue drops its oldest packet.
    pub(super) fn hold(&mut self, host: HostIndex, ip: Ipv4Addr, parcel: Parcel) {
        let waiting = &mut self.neighbour(host, ip).expect("it is being resolved").waiting;
        if waiting.len() == WAITING_MAX {
            waiting.pop_front();
        }
        waiting.push_back(parcel);
    }

    /// TCP has made progress with this address, which spares the probes.
    pub(super) fn confirm(&mut self, host: HostIndex, ip: Ipv4Addr) {
        let now = self.now;
        if let Some(entry) = self.neighbour(host, ip) {
            entry.confirmed = Some(now);
        }
    }

    fn set_neighbour_timer(&mut self, host: HostIndex, ip: Ipv4Addr, at: u64) {
        self.neighbour(host, ip).expect("it has a timer").timer = Some(at);
        self.schedule(at, Event::NeighbourTimer { host, ip });
    }

    fn probe(&mut self, host: HostIndex, ip: Ipv4Addr) {
        let entry = self.neighbour(host, ip).expect("it is being probed");
        entry.probes += 1;
        let known = entry.hardware;
        self.ask_who_has(host, ip, known);
        self.set_neighbour_timer(host, ip, self.now + PROBE_INTERVAL);
    }

    /// `neigh_timer_handler`.
    pub(super) fn run_neighbour_timer(&mut self, host: HostIndex, ip: Ipv4Addr) {
        let now = self.now;
        let is_due = |entry: &&mut Neighbour| entry.timer.is_some_and(|at| at <= now);
        let Some(entry) = self.neighbour(host, ip).filter(is_due) else { return };
        match entry.state {
            Delay if entry.is_confirmed_within(DELAY_TIME, now) => entry.enter(Reachable, now),
            Delay => {
                entry.enter(Probe, now);
                self.probe(host, ip);
            }
            _ if entry.probes < PROBES => self.probe(host, ip),
            _ => {
                entry.enter(Failed, now);
                entry.hardware = None;
                // Only a connection attempt fails at once. An open connection goes on to retransmit.
                for parcel in std::mem::take(&mut entry.waiting) {
                    if let Parcel::Syn(id) = parcel
                        && self.dialling(id).is_some_and(|(_, to)| to.ip() == ip)
                    {
                        self.fail(id, ErrorKind::HostUnreachable);
                    }
                }
            }
        }
    }

    /// Updates the entry for an address, if the machine has one (`__neigh_update`).
    pub(super) fn learn(&mut self, host: HostIndex, ip: Ipv4Addr, update: NeighbourUpdate) {
        let now = self.now;
        let Some(entry) = self.neighbour(host, ip) else { return };
        let has_moved = entry.hardware != Some(update.hardware);
        if update.confirms {
            entry.confirmed = Some(now);
        }
        // If two machines answer one request, the first answer wins.
        let is_locked = entry.hardware.is_some() && !update.overrides && now <= entry.updated + LOCK_TIME;
        match (has_moved, update.confirms) {
            (true, _) if is_locked => return,
            (false, false) => return,
            (false, true) if entry.state == Reachable => return,
            (_, true) => entry.enter(Reachable, now),
            (true, false) => {
                entry.enter(Stale, now);
                entry.confirmed = None;
            }
        }
        entry.hardware = Some(update.hardware);
        for parcel in std::mem::take(&mut entry.waiting) {
            match parcel {
                Parcel::Syn(id) => self.post_syn(id),
                Parcel::SynAck(from, sent) => self.syn_arrives(from, host, sent),
                Parcel::Segment(segment) => self.post_segment(segment),
                Parcel::Reset(from, to, path) => self.send_reset(from, to, path),
                Parcel::Datagram(id, datagram) => self.post_to_one(id, host, datagram),
            }
        }
    }
}
