//! Simulates the clocks of a machine. They can run fast or slow, they stop while the machine is suspended, and the wall
//! clock can jump.
//!
//! `tokio::time` advances with the world's ticks. `std::time` calls the operating system, and [`super::system`]
//! intercepts those calls.

use crate::shared::clock::Clock;
use crate::world::{ClockFault, FaultId};
use std::cell::Cell;
use std::time::{Duration, SystemTime};

/// What the clocks show to the code that runs on this thread now, in microseconds.
#[derive(Clone, Copy)]
struct Shown {
    local: u64,
    wall: i64,
}

thread_local! {
    static SHOWN: Cell<Option<Shown>> = const { Cell::new(None) };
    /// Readings of the wall clock and of both clocks.
    static READINGS: Cell<(u64, u64)> = const { Cell::new((0, 0)) };
}

/// A reading in microseconds, of the wall clock (since 1970) or of the monotonic one. Each is a microsecond later than the one
/// before, so that no code waits forever for time to pass while it does not let it pass.
pub(super) fn read(wall: bool) -> Option<u64> {
    let mut shown = SHOWN.get()?;
    shown.local += 1;
    shown.wall += 1;
    SHOWN.set(Some(shown));
    let (walls, all) = READINGS.get();
    READINGS.set((walls + u64::from(wall), all + 1));
    Some(if wall { shown.wall.max(0) as u64 } else { shown.local })
}

/// The monotonic clock in microseconds, for the machine's own use. It does not count as a reading.
pub(super) fn peek() -> Option<u64> {
    SHOWN.get().map(|shown| shown.local)
}

/// The wall clock for programs.
pub(super) fn system_time() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_micros(read(true).unwrap_or(0))
}

/// The clocks of one machine.
pub(super) struct Clocks {
    clock: Clock,
    /// No later reading of a process is below it.
    shown: u64,
    faults: Vec<(FaultId, ClockFault)>,
}

/// While this lives, code on this thread reads the clocks of a machine.
pub(super) struct Reading;

impl Drop for Reading {
    fn drop(&mut self) {
        SHOWN.set(None);
    }
}

impl Clocks {
    pub(super) fn new() -> Clocks {
        Clocks { clock: Clock::new(), shown: 0, faults: Vec::new() }
    }

    /// What `tokio::time` shows at a moment of the world.
    pub(super) fn local(&self, now: u64) -> u64 {
        self.clock.local(now).0
    }

    pub(super) fn show(&mut self, now: u64) -> Reading {
        let local = self.local(now).max(self.shown);
        SHOWN.set(Some(Shown { local, wall: self.clock.wall(now).0 }));
        Reading
    }

    /// What had been read when code stopped to read these clocks; `acted`: it also did something by its timers.
    pub(super) fn hidden(&mut self, before: (u64, u64), acted: bool) -> Vec<(FaultId, u64)> {
        self.shown = SHOWN.get().map_or(self.shown, |shown| shown.local);
        let (walls, all) = READINGS.get();
        let walls = walls - before.0;
        let all = all - before.1 + u64::from(acted);
        let misled = |fault: &ClockFault| if matches!(fault, ClockFault::Jump(_)) { walls } else { all };
        self.faults.iter().map(|(id, fault)| (*id, misled(fault))).collect()
    }

    /// Readings on this thread so far.
    pub(super) fn readings() -> (u64, u64) {
        READINGS.get()
    }

    pub(super) fn begin(&mut self, now: u64, fault: FaultId, kind: ClockFault) {
        self.faults.push((fault, kind));
        match kind {
            ClockFault::Jump(micros) => self.clock.jump_wall(micros),
            ClockFault::Drift(ppm) => self.clock.set_drift(now, self.clock.drift() + ppm),
        }
    }

    pub(super) fn end(&mut self, now: u64, fault: FaultId) {
        for (_, kind) in self.faults.extract_if(.., |(id, _)| *id == fault).collect::<Vec<_>>() {
            match kind {
                ClockFault::Jump(micros) => self.clock.jump_wall(-micros),
                ClockFault::Drift(ppm) => self.clock.set_drift(now, self.clock.drift() - ppm),
            }
        }
    }

    /// The machine is suspended, or goes on.
    pub(super) fn stop(&mut self, now: u64, stopped: bool) {
        self.clock.set_stopped(now, stopped);
    }
}
