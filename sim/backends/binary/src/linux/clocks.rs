//! The clocks and timers of machines. Timers are kept in a machine's own monotonic time, so that they follow its drift and
//! stand still while it is suspended.

use super::signals::SignalInfo;
use super::waiting::Channel;
use super::{Event, FileId, Linux, ProcessId, SECOND, ThreadId, files::Kind};
use firedrill_contract::{ChaCha8Rng, LocalTime, Random};
use firedrill_simulator::kernel::clock::{Clock, EPOCH_MICROS};
use firedrill_simulator::kernel::lateness::Wake;
use firedrill_simulator::world::{ClockFault, FaultId, HostIndex};
use std::collections::BTreeMap;

/// When a timer fires, and a number that makes it unique.
pub type TimerKey = (u64, u64);

#[derive(Clone, Copy)]
pub(super) enum Alarm {
    /// A thread's wait has timed out.
    Timeout(ThreadId),
    /// A thread that was woken gets a CPU.
    Scheduled(ThreadId),
    /// The hold of a thread is over.
    Released(ThreadId),
    /// A timer of a process, by its id.
    Signal(ProcessId, i32),
    TimerFile(FileId),
    /// A connection has had time for the data that its last marks stand for.
    Sent(FileId),
    /// The device has had time for an asynchronous request of a process.
    Aio(ProcessId, u64),
    /// The watchdog that this node has started.
    Watchdog(usize),
    /// A timer of the world, with the world's own number.
    World(u64),
}

/// A timer that a program can set and read.
#[derive(Clone, Copy, Default)]
pub(super) struct Interval {
    pub(super) next: Option<TimerKey>,
    pub(super) period: u64,
    /// It was set to a time of the wall clock, and moves when that clock is stepped.
    pub(super) follows_wall: bool,
}

#[derive(Clone)]
pub(super) struct Machine {
    pub(super) name: String,
    /// The length of the prefix of its own IPv4 address.
    pub(super) prefix: u8,
    /// The name of its interface for Ethernet.
    pub(super) link: String,
    clock: Clock,
    /// The monotonic clock minus the time that the machine's clock has counted in the run. It is negative after a late boot.
    uptime: i64,
    pub(super) boot_id: [u8; 16],
    pub(super) random: ChaCha8Rng,
    /// Monotonic time minus true time. It changes only between time slices, because guests compute their clocks from it.
    offset: u64,
    /// The monotonic clock has shown this time, and must not go back behind it.
    shown: u64,
    /// The wall clock at the beginning of the world.
    date: i64,
    jump: i64,
    faults: Vec<(FaultId, ClockFault)>,
    pub(super) suspended_by: Vec<FaultId>,
    pub(super) has_power: bool,
    pub(super) watchdog: super::calls::Watchdog,
    timers: BTreeMap<TimerKey, Alarm>,
    last_timer: u64,
    /// The true time of the first timer, which every step of the world asks for. [`Machine::plan`] keeps it up to date.
    first_timer_at: Option<u64>,
}

fn boot_id(random: &mut ChaCha8Rng) -> [u8; 16] {
    std::array::from_fn(|_| random.between(0, 255) as u8)
}

impl Machine {
    pub(super) fn new(name: String, mut random: ChaCha8Rng) -> Machine {
        let uptime = random.between(1_000 * SECOND, 100_000 * SECOND);
        Machine {
            name,
            prefix: firedrill_simulator::shared::net::PREFIX,
            clock: Clock::new(),
            uptime: uptime as i64,
            boot_id: boot_id(&mut random),
            random,
            offset: uptime,
            shown: uptime,
            date: EPOCH_MICROS * 1_000,
            jump: 0,
            faults: Vec::new(),
            suspended_by: Vec::new(),
            has_power: true,
            link: "eth0".to_owned(),
            watchdog: Default::default(),
            timers: BTreeMap::new(),
            last_timer: 0,
            first_timer_at: None,
        }
    }

    /// Gives a machine that is added later the date of this one.
    pub(super) fn share_date(&self, other: Machine) -> Machine {
        Machine { date: self.date, ..other }
    }

    fn counted(&self, now: u64) -> u64 {
        self.clock.local(now / 1_000).0 * 1_000 + now % 1_000
    }

    /// A time that follows the monotonic clock, but does not restart with it. The disk ages by it.
    pub(super) fn age(&self, now: u64) -> u64 {
        (self.monotonic(now) + 1_000 * SECOND).saturating_add_signed(-self.uptime)
    }

    /// The first program starts some seconds after the kernel has. The wall clock goes on, and no timer is left.
    pub(super) fn restart_clock(&mut self, now: u64) {
        self.shown = self.random.between(3 * SECOND, 20 * SECOND);
        self.uptime = self.shown as i64 - self.counted(now) as i64;
        self.boot_id = boot_id(&mut self.random);
        self.timers.clear();
        self.plan();
        self.watchdog = Default::default();
        self.tune(now);
    }

    /// Brings the offset up to date with drift and suspension.
    pub(super) fn tune(&mut self, now: u64) {
        let exact = self.counted(now).saturating_add_signed(self.uptime);
        self.offset = exact.max(self.shown).wrapping_sub(now);
    }

    pub(super) fn monotonic(&self, now: u64) -> u64 {
        now.wrapping_add(self.offset)
    }

    /// Wall time minus monotonic time.
    pub(super) fn wall_offset(&self) -> i64 {
        self.date + self.jump - self.uptime
    }

    pub(super) fn has_true_clock(&self) -> bool {
        self.faults.is_empty()
    }

    pub(super) fn end_slice(&mut self, now: u64) {
        debug_assert!(
            self.monotonic(now) >= self.shown,
            "the monotonic clock of {} has gone back",
            self.name
        );
        self.shown = self.monotonic(now);
    }

    /// Finds the true time of the first timer. It must follow each change of the timers or of the clock's rate.
    fn plan(&mut self) {
        self.first_timer_at = self.timers.first_key_value().and_then(|((due, _), _)| {
            let local = LocalTime(due.saturating_add_signed(-self.uptime).div_ceil(1_000));
            Some(self.clock.when(local, 0)?.saturating_mul(1_000))
        });
    }
}

impl Linux {
    /// The time since 1970 at which the world began.
    pub fn date(&self) -> std::time::Duration {
        std::time::Duration::from_nanos(self.machines[0].date as u64)
    }

    /// It must be called before any program runs.
    pub fn set_date(&mut self, date: std::time::Duration) {
        self.machines.iter_mut().for_each(|machine| machine.date = date.as_nanos() as i64);
    }

    pub(super) fn machine_of(&self, node: usize) -> &Machine {
        &self.machines[usize::from(self.nodes[node].host.0)]
    }

    pub(super) fn machine_mut(&mut self, node: usize) -> &mut Machine {
        &mut self.machines[usize::from(self.nodes[node].host.0)]
    }

    pub fn now(&self) -> u64 {
        self.now
    }

    pub(super) fn monotonic(&self, node: usize) -> u64 {
        self.machine_of(node).monotonic(self.now)
    }

    /// Nanoseconds since 1970.
    pub(super) fn wall(&self, node: usize) -> i64 {
        self.monotonic(node) as i64 + self.machine_of(node).wall_offset()
    }

    /// The monotonic time at which the wall clock shows `wall`, if it does not jump.
    pub(super) fn monotonic_at(&self, node: usize, wall: u64) -> u64 {
        wall.saturating_add_signed(-self.machine_of(node).wall_offset())
    }

    /// The monotonic clock and the wall clock of a node, for code that is not a guest.
    pub fn read_clocks(&mut self, node: usize) -> (u64, i64) {
        let now = self.now;
        self.machine_mut(node).tune(now);
        self.machine_mut(node).end_slice(now);
        self.count_clock_reading(node);
        (self.monotonic(node), self.wall(node))
    }

    pub(super) fn count_clock_reading(&mut self, node: usize) {
        for (fault, _) in &self.machines[usize::from(self.nodes[node].host.0)].faults {
            *self.effects.entry(*fault).or_default() += 1;
        }
    }

    pub(super) fn set_timer(&mut self, node: usize, due: u64, alarm: Alarm) -> TimerKey {
        let machine = self.machine_mut(node);
        machine.last_timer += 1;
        machine.timers.insert((due, machine.last_timer), alarm);
        machine.plan();
        (due, machine.last_timer)
    }

    /// Asks for an [`Event::Timer`] when the node's monotonic clock shows `due`.
    pub fn set_world_timer(&mut self, node: usize, due: u64, number: u64) -> TimerKey {
        self.set_timer(node, due, Alarm::World(number))
    }

    pub fn cancel_timer(&mut self, node: usize, key: Option<TimerKey>) {
        if let Some(key) = key {
            let machine = self.machine_mut(node);
            if machine.timers.remove(&key).is_some() {
                machine.plan();
            }
        }
    }

    /// The true time of the next timer or packet.
    pub fn next_event(&self) -> Option<u64> {
        let first = self.machines.iter().filter_map(|machine| machine.first_timer_at).min();
        // A timer that is overdue fires in the present microsecond.
        let timer = first.map(|at| at.max(self.now / 1_000 * 1_000));
        timer.into_iter().chain(self.net.next_event().map(|micros| micros * 1_000)).min()
    }

    /// Lets time pass, delivers the packets that are due, and fires the timers.
    pub fn advance(&mut self, now: u64) {
        debug_assert!(self.schedule.running.is_none(), "timers and packets are due only between slices");
        self.now = self.now.max(now);
        self.net.advance(self.now / 1_000);
        self.notify_sockets();
        for host in 0..self.machines.len() {
            while self.machines[host].first_timer_at.is_some_and(|at| at <= self.now) {
                self.machines[host].tune(self.now);
                let (key, alarm) = self.machines[host].timers.pop_first().expect("one is due");
                self.machines[host].plan();
                self.fire(key, alarm);
            }
        }
    }

    fn fire(&mut self, key: TimerKey, alarm: Alarm) {
        match alarm {
            Alarm::Timeout(thread) => self.unblock(thread, Wake::Timer),
            Alarm::Scheduled(thread) => self.enqueue(thread),
            Alarm::Released(thread) => self.release_thread(thread),
            Alarm::Sent(file) => self.end_throttling(file),
            Alarm::Aio(process, number) => self.device_answered(process, number),
            Alarm::Watchdog(node) => {
                self.events.extend(self.machine_of(node).has_power.then_some(Event::WatchdogExpired { node }))
            }
            Alarm::World(number) => self.events.push(Event::Timer(number)),
            Alarm::Signal(id, number) => {
                let Some(timer) =
                    self.processes.get(id).and_then(|process| process.timers.get(&number).copied())
                else {
                    return;
                };
                let (interval, _) = self.repeat(self.processes[id].node, key, timer.interval, alarm);
                self.processes[id].timers.entry(number).and_modify(|timer| timer.interval = interval);
                if timer.signal != 0 {
                    self.send_signal(
                        id,
                        timer.thread,
                        SignalInfo::of_timer(timer.signal, number, timer.value),
                    );
                }
            }
            Alarm::TimerFile(id) => {
                let Kind::Timer(timer) = self.files[id].kind else { return };
                let (interval, expired) = self.repeat(self.files[id].node, key, timer.interval, alarm);
                let expirations = timer.expirations + expired;
                self.files[id].kind = Kind::Timer(super::files::TimerFile { interval, expirations, ..timer });
                self.notify(Channel::File(id));
            }
        }
    }

    /// Sets a periodic timer again, and counts the periods that have ended.
    fn repeat(
        &mut self,
        node: usize,
        (due, _): TimerKey,
        interval: Interval,
        alarm: Alarm,
    ) -> (Interval, u64) {
        // Shorter periods would leave no time to run between their timers.
        const SHORTEST: u64 = 10_000;
        let Interval { period, .. } = interval;
        if period == 0 {
            return (Interval::default(), 1);
        }
        let expired =
            1 + (self.monotonic(node).saturating_sub(due) + SHORTEST.saturating_sub(period)) / period;
        let next = Some(self.set_timer(node, due.saturating_add(expired * period), alarm));
        (Interval { next, ..interval }, expired)
    }

    pub fn inject_clock_fault(&mut self, fault: FaultId, host: HostIndex, kind: ClockFault) {
        self.machines[usize::from(host.0)].faults.push((fault, kind));
        self.apply_clock_faults(host);
    }

    pub(super) fn heal_clock(&mut self, fault: FaultId, host: HostIndex) {
        if self.machines[usize::from(host.0)].faults.extract_if(.., |(id, _)| *id == fault).count() > 0 {
            self.apply_clock_faults(host);
        }
    }

    fn apply_clock_faults(&mut self, host: HostIndex) {
        let machine = &mut self.machines[usize::from(host.0)];
        let mut jump = 0;
        let mut drift = 0;
        for (_, kind) in &machine.faults {
            match kind {
                ClockFault::Jump(micros) => jump += micros * 1_000,
                ClockFault::Drift(ppm) => drift += ppm,
            }
        }
        let step = jump - std::mem::replace(&mut machine.jump, jump);
        machine.clock.set_drift(self.now / 1_000, drift);
        if step != 0 {
            self.follow_step(host, step);
        }
        self.machines[usize::from(host.0)].plan();
        self.notify(Channel::WallClock(host));
    }

    /// Moves the timers that were set to a time of the wall clock, and tells the timer files that want to hear of a step.
    fn follow_step(&mut self, host: HostIndex, step: i64) {
        let machine = &mut self.machines[usize::from(host.0)];
        let mut cancelled = Vec::new();
        let mut follow = |interval: &mut Interval| {
            if let Some(key) = interval.next.as_mut()
                && interval.follows_wall
                && let Some(alarm) = machine.timers.remove(key)
            {
                key.0 = key.0.saturating_add_signed(-step);
                machine.timers.insert(*key, alarm);
            }
        };
        for process in self.processes.values_mut().filter(|process| self.nodes[process.node].host == host) {
            process.timers.values_mut().for_each(|timer| follow(&mut timer.interval));
        }
        for (id, file) in self.files.iter_mut().filter(|(_, file)| self.nodes[file.node].host == host) {
            if let Kind::Timer(timer) = &mut file.kind {
                follow(&mut timer.interval);
                timer.is_cancelled |= timer.cancels_on_set;
                cancelled.extend(timer.cancels_on_set.then_some(id));
            }
        }
        cancelled.into_iter().for_each(|id| self.notify(Channel::File(id)));
    }

    pub(super) fn stop_clocks(&mut self, host: HostIndex, stopped: bool) {
        let machine = &mut self.machines[usize::from(host.0)];
        machine.clock.set_stopped(self.now / 1_000, stopped);
        machine.plan();
    }
}
