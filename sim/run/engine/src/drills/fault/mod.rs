//! Builds the faults of a scenario from targets and times in ms. The manual's page about faults explains each kind.
//!
//! A platform builds a fault before the drill knows its time, so each starts at 0 until it gets one from [`Timed::starting`].

pub mod at;
mod spelling;
mod target;

pub use crate::scenario::faults::Fault;
pub use spelling::to_json;
pub use target::Target;

use crate::scenario::faults::{
    Clock, Command, Crash, Cut, Direction, Disk, DiskHarm, Dns, DnsHarm, HostCrash, Keeps, Pause, Shape,
    Terminate,
};
use crate::scenario::{At, Length, Span};

pub trait Timed: Into<Fault> {
    fn starting(self, at: At) -> Fault {
        let mut fault = self.into();
        fault.set_start(at);
        fault
    }
}

impl<Kind: Into<Fault>> Timed for Kind {}

/// Returns a length that is the same for all seeds.
pub fn length(time: u64) -> Length {
    Length { from: Span::millis(time), to: Span::millis(time) }
}

/// Kills a process, which is started again after the time `down`.
pub fn crash(target: &Target, down: u64) -> Crash {
    Crash { restart_after: Some(length(down)), ..kill(target) }
}

/// Kills a process, and leaves its restart to Docker or the kubelet.
pub fn kill(target: &Target) -> Crash {
    Crash {
        at: at::time(0),
        times: 1,
        every: None,
        target: target.to_string(),
        restart_after: None,
        data: Keeps::Kept,
        forever: false,
        new_address: false,
        name_vanishes: false,
    }
}

pub fn host_crash(target: &Target, down: u64) -> HostCrash {
    HostCrash {
        at: at::time(0),
        times: 1,
        every: None,
        target: target.to_string(),
        restart_after: Some(length(down)),
        spread: None,
        data: Keeps::Kept,
        forever: false,
        new_address: false,
        name_vanishes: false,
    }
}

pub fn terminate(target: &Target, grace: u64, down: u64) -> Terminate {
    Terminate {
        at: at::time(0),
        times: 1,
        every: None,
        target: target.to_string(),
        grace: Span::millis(grace),
        restart_after: Some(length(down)),
        data: Keeps::Kept,
        new_address: false,
        name_vanishes: false,
    }
}

pub fn pause(target: &Target, lasts: u64) -> Pause {
    let span = Some(length(lasts));
    Pause { at: at::time(0), times: 1, every: None, span, target: target.to_string(), hold_outputs: false }
}

/// Cuts the target off from everything else.
pub fn cut(target: &Target, lasts: u64) -> Cut {
    Cut {
        at: at::time(0),
        times: 1,
        every: None,
        span: Some(length(lasts)),
        target: target.to_string(),
        from: None,
        direction: Direction::Both,
        shape: Shape::Split,
        with_clients: 0,
        left_behind: false,
    }
}

/// Cuts the target and one client off from everything else.
pub fn cut_with_client(target: &Target, lasts: u64) -> Cut {
    Cut { with_clients: 1, ..cut(target, lasts) }
}

pub fn clock_ahead(target: &Target, jump: u64, lasts: u64) -> Clock {
    Clock { jump: Some(Span::millis(jump)), ..clock_drift(target, 0, lasts) }
}

pub fn clock_behind(target: &Target, jump: u64, lasts: u64) -> Clock {
    Clock { jump_back: Some(Span::millis(jump)), ..clock_drift(target, 0, lasts) }
}

/// Lets clocks run fast by this many parts per million.
pub fn clock_drift(target: &Target, drift_ppm: i64, lasts: u64) -> Clock {
    Clock {
        at: at::time(0),
        times: 1,
        every: None,
        span: Some(length(lasts)),
        target: target.to_string(),
        jump: None,
        jump_back: None,
        drift_ppm,
    }
}

pub fn disk(target: &Target, harm: DiskHarm, lasts: u64) -> Disk {
    Disk {
        path: None,
        free: None,
        at: at::time(0),
        times: 1,
        every: None,
        span: Some(length(lasts)),
        target: target.to_string(),
        harm,
    }
}

pub fn dns(target: &Target, harm: DnsHarm, lasts: u64) -> Dns {
    Dns {
        at: at::time(0),
        times: 1,
        every: None,
        span: Some(length(lasts)),
        target: target.to_string(),
        harm,
    }
}

/// Returns an operator's planned command, which is measured as a switchover.
pub fn command(target: &Target, words: &str) -> Command {
    Command {
        at: at::time(0),
        times: 1,
        every: None,
        target: target.to_string(),
        words: words.to_owned(),
        each: false,
        unplanned: false,
    }
}

/// Returns a command on the target of the fault before. If it fails, the run is inconclusive.
pub fn follow_up(words: &str) -> Command {
    Command { unplanned: true, ..command(&Target::Same, words) }
}

pub fn follow_up_on_each(targets: &Target, words: &str) -> Command {
    Command { unplanned: true, each: true, ..command(targets, words) }
}
