//! The link gate injects partitions and delays between hosts. The driver applies it below the sessions, so real sockets
//! can be partitioned without privileges.
//!
//! A partition stalls bytes without losing them. They stay in order and are delivered at TCP's next retransmission
//! after the link heals, with the backoff counted from the first stalled data. Connection attempts are retried as on
//! Linux ([`Retries`]).
//!
//! A partition also holds back the closing of a connection, so a peer that dies behind it just seems silent. A host
//! that has lost power forgets its connections. It sends nothing more on them, and after its restart it answers data on
//! them with a reset.

use super::retries::Retries;
use firedrill_contract::flat::FlatMap;
use std::cell::{Cell, RefCell};
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// From one host to another.
pub type Direction = (Ipv4Addr, Ipv4Addr);

/// Draws how long so many bytes take in a direction.
pub type Shaper = Box<dyn FnMut(Direction, usize) -> Duration>;

/// Draws after what times the copies of a datagram of so many bytes arrive: none if it is lost, several if the link
/// doubles it.
pub type Caster = Box<dyn FnMut(Direction, usize) -> Vec<Duration>>;

/// Draws a place in the queue for one of those that arrive at the same instant.
pub type Queueing = Box<dyn FnMut() -> u64>;

/// The state of all directed links as a driver sees them. Clones are the same gate.
#[derive(Clone, Default)]
pub struct Gate(Rc<Inner>);

#[derive(Default)]
struct Inner {
    cuts: RefCell<FlatMap<Direction, Cut>>,
    shaper: RefCell<Option<Shaper>>,
    caster: RefCell<Option<Caster>>,
    queueing: RefCell<Option<Queueing>>,
    boots: RefCell<FlatMap<Ipv4Addr, u32>>,
    syn_linear_timeouts: Cell<u8>,
    held: Cell<u64>,
    changed: Notify,
    worsened: Notify,
}

/// A direction that is, or was, cut.
#[derive(Clone, Copy, Debug, Default)]
struct Cut {
    /// Cuts that are on.
    on: u32,
    /// How often something had to wait.
    held: u64,
}

impl std::fmt::Debug for Gate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Gate").field("cuts", &self.0.cuts.borrow()).finish_non_exhaustive()
    }
}

impl Gate {
    /// Stop a direction. Cuts count: two of them need two heals.
    pub fn cut(&self, direction: Direction) {
        self.0.cuts.borrow_mut().entry(direction).or_default().on += 1;
        self.0.worsened.notify_waiters();
    }

    /// Take one cut away.
    pub fn heal(&self, direction: Direction) {
        if let Some(cut) = self.0.cuts.borrow_mut().get_mut(&direction) {
            cut.on = cut.on.saturating_sub(1);
        }
        self.0.changed.notify_waiters();
    }

    /// Who says how long data take; without one they take no time here.
    pub fn set_shaper(&self, shaper: Option<Shaper>) {
        *self.0.shaper.borrow_mut() = shaper;
    }

    /// Who says what becomes of datagrams; without one each arrives once and takes no time here.
    pub fn set_caster(&self, caster: Option<Caster>) {
        *self.0.caster.borrow_mut() = caster;
    }

    /// Who says in what order things arrive that arrive at one instant: where time has a coarse grain, races that a real network
    /// leaves open would always end the same way. Without one they arrive in the order in which the runtime finds them.
    pub fn set_queueing(&self, queueing: Option<Queueing>) {
        *self.0.queueing.borrow_mut() = queueing;
    }

    /// `tcp_syn_linear_timeouts` of Linux, by which dials behind a cut are repeated; 0 if it is not set.
    pub fn set_syn_linear_timeouts(&self, count: u8) {
        self.0.syn_linear_timeouts.set(count);
    }

    /// Put what arrived at one instant into the order in which it is let in; what shares a lane keeps its order.
    pub(super) fn queue<T, L: Ord>(&self, arrived: &mut [T], lane: impl Fn(&T) -> L) {
        if arrived.len() < 2 {
            return;
        }
        let mut queueing = self.0.queueing.borrow_mut();
        let Some(draw) = queueing.as_mut() else { return };
        let mut places = FlatMap::new();
        for one in &*arrived {
            places.entry(lane(one)).or_insert_with(&mut *draw);
        }
        arrived.sort_by_key(|one| places[&lane(one)]);
    }

    /// The host lost power.
    pub fn lose_host(&self, host: Ipv4Addr) {
        *self.0.boots.borrow_mut().entry(host).or_default() += 1;
        self.0.changed.notify_waiters();
    }

    /// How often the host has lost power.
    pub fn boot(&self, host: Ipv4Addr) -> u32 {
        self.0.boots.borrow().get(&host).copied().unwrap_or(0)
    }

    /// Whether data passes now.
    pub fn is_open(&self, direction: Direction) -> bool {
        self.0.cuts.borrow().get(&direction).is_none_or(|cut| cut.on == 0)
    }

    /// How long data sent now take.
    pub fn delay(&self, direction: Direction, bytes: usize) -> Duration {
        self.0.shaper.borrow_mut().as_mut().map_or(Duration::ZERO, |shaper| shaper(direction, bytes))
    }

    /// After what times the copies of a datagram sent now arrive.
    pub fn copies(&self, direction: Direction, bytes: usize) -> Vec<Duration> {
        match &mut *self.0.caster.borrow_mut() {
            Some(caster) => caster(direction, bytes),
            None => vec![Duration::ZERO],
        }
    }

    /// How often something had to wait at a cut: the proof that cuts had an effect.
    pub fn held(&self) -> u64 {
        self.0.held.get()
    }

    /// The same for one direction.
    pub fn held_at(&self, direction: Direction) -> u64 {
        self.0.cuts.borrow().get(&direction).map_or(0, |cut| cut.held)
    }

    /// Wait until a direction is open; nothing is held back by this.
    pub async fn wait_open(&self, direction: Direction) {
        loop {
            let changed = self.0.changed.notified();
            if self.is_open(direction) {
                return;
            }
            changed.await;
        }
    }

    /// Whether data pass and can be acknowledged.
    fn is_open_both(&self, (from, to): Direction) -> bool {
        self.is_open((from, to)) && self.is_open((to, from))
    }

    /// Wait until a direction or the way back is cut.
    pub(super) async fn wait_cut(&self, direction: Direction) {
        loop {
            let worsened = self.0.worsened.notified();
            if !self.is_open_both(direction) {
                return;
            }
            worsened.await;
        }
    }

    /// Wait until a direction and the way back are open.
    pub(super) async fn wait_open_both(&self, direction: Direction) {
        while !self.is_open_both(direction) {
            self.wait_open(direction).await;
            self.wait_open((direction.1, direction.0)).await;
        }
    }

    /// Let a piece of a stream pass: at once if the direction is open, else at the first retransmission after that.
    pub async fn pass(&self, direction: Direction) {
        if self.is_open(direction) {
            return;
        }
        self.count(direction);
        let stalled = Instant::now();
        while !self.is_open(direction) {
            self.wait_open(direction).await;
            tokio::time::sleep_until(next_attempt(stalled, Retries::of_streams())).await;
        }
    }

    /// Count something that a cut holds back.
    pub(super) fn count(&self, direction: Direction) {
        self.0.held.set(self.0.held.get() + 1);
        if let Some(cut) = self.0.cuts.borrow_mut().get_mut(&direction) {
            cut.held += 1;
        }
    }

    /// Wait for an attempt to dial that finds both directions open, as a handshake needs.
    pub async fn pass_both(&self, direction: Direction) {
        let back = (direction.1, direction.0);
        let began = Instant::now();
        let retries = Retries::of_dials(self.0.syn_linear_timeouts.get());
        while let Some(cut) = [direction, back].into_iter().find(|way| !self.is_open(*way)) {
            self.count(cut);
            self.wait_open(cut).await;
            tokio::time::sleep_until(next_attempt(began, retries)).await;
        }
    }
}

/// The first attempt from now on of those that began at `since`.
fn next_attempt(since: Instant, retries: Retries) -> Instant {
    since + Duration::from_micros(retries.next(0, since.elapsed().as_micros() as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAY: Direction = (Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2));

    /// When something that meets a cut at 0.1 s passes, if the link heals after so many milliseconds.
    async fn passes_at(healed_ms: u64, pass: impl AsyncFnOnce(Gate)) -> u128 {
        let gate = Gate::default();
        let began = Instant::now();
        gate.cut(WAY);
        let other = gate.clone();
        let heal = async move {
            tokio::time::sleep(Duration::from_millis(healed_ms)).await;
            other.heal(WAY);
        };
        let meet = async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            pass(gate).await;
        };
        tokio::join!(heal, meet);
        began.elapsed().as_millis()
    }

    #[test]
    fn what_arrives_at_one_instant_is_let_in_by_lot_and_a_lane_keeps_its_order() {
        let gate = Gate::default();
        let let_in = || {
            let mut arrived = [('a', 1), ('b', 1), ('a', 2), ('c', 1), ('b', 2)];
            gate.queue(&mut arrived, |one| one.0);
            arrived.map(|(lane, count)| format!("{lane}{count}")).join(" ")
        };
        assert_eq!(let_in(), "a1 b1 a2 c1 b2", "nobody draws: as they came");
        let mut lots = [3, 1, 2].into_iter();
        gate.set_queueing(Some(Box::new(move || lots.next().unwrap_or_default())));
        assert_eq!(let_in(), "b1 b2 c1 a1 a2");
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_stream_moves_on_at_the_next_retransmission() {
        for (healed, passed) in [(50, 100), (150, 304), (305, 708), (708, 708), (2_000, 3_172)] {
            assert_eq!(passes_at(healed, async |gate: Gate| gate.pass(WAY).await).await, passed, "{healed}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_dial_behind_a_cut_opens_at_its_next_attempt() {
        for (healed, passed) in [(50, 100), (150, 1_124), (1_200, 3_140), (4_000, 7_268)] {
            assert_eq!(
                passes_at(healed, async |gate: Gate| gate.pass_both(WAY).await).await,
                passed,
                "{healed}"
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn dials_are_repeated_each_second_first_where_the_gate_is_told_so() {
        let dial = async |gate: Gate| {
            gate.set_syn_linear_timeouts(4);
            gate.pass_both(WAY).await;
        };
        assert_eq!(passes_at(4_000, dial).await, 4_196);
    }
}
