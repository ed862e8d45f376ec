//! Builds the faults of a test in typed Rust.

use super::cluster::server_name;
use firedrill_engine::drills::fault::{self, at};
use firedrill_engine::drills::fit::Fit;
use firedrill_engine::drills::standard::RESTART_MS;
use firedrill_engine::scenario::faults::{self, Direction, DiskHarm, Keeps};
use firedrill_engine::scenario::{At, Chance, Length, Span};
use serde_json::json;
use std::ops::Range;
use std::time::Duration;

/// A fault without a range waits this long for its event.
const EVENT_WITHIN_MS: u64 = 30_000;

/// The servers that a fault affects. A role is resolved when the fault starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// The server that has announced that it leads.
    Primary,
    /// One of the others, which the seed chooses.
    Replica,
    /// All of the others.
    Replicas,
    /// All servers.
    All,
    /// The server with this [`Env::number`](super::Env::number), which counts from 0.
    Server(usize),
    /// The targets of the fault before.
    Same,
    /// The server whose [`Event`] has started the fault.
    Cause,
}

impl Target {
    fn of_drills(self) -> fault::Target {
        match self {
            Target::Primary => fault::Target::Primary,
            Target::Replica => fault::Target::Replica,
            Target::Replicas => fault::Target::Replicas,
            Target::All => fault::Target::Data,
            Target::Server(number) => fault::Target::Named(server_name(number)),
            Target::Same => fault::Target::Same,
            Target::Cause => fault::Target::named("cause"),
        }
    }
}

/// A step of a server at which a fault starts, before that server continues.
#[derive(Clone, Debug)]
#[must_use]
pub struct Event {
    on: &'static str,
    pattern: String,
    by: Option<Target>,
    nth: u32,
}

impl Event {
    fn new(on: &'static str, pattern: &str) -> Event {
        Event { on, pattern: pattern.to_owned(), by: None, nth: 1 }
    }

    /// A server logs a line with `tracing` that matches this regular expression.
    pub fn log(pattern: &str) -> Event {
        Event::new("log", pattern)
    }

    /// A server reaches the [`point`](super::point) with this name.
    pub fn point(name: &str) -> Event {
        Event::log(&format!("^point: {}$", regex_lite::escape(name)))
    }

    /// A server is about to sync a file whose path matches this regular expression.
    pub fn before_sync(path: &str) -> Event {
        Event::new("before_sync", path)
    }

    /// A server has synced such a file.
    pub fn after_sync(path: &str) -> Event {
        Event::new("after_sync", path)
    }

    /// Counts only the events of these servers.
    pub fn by(self, target: Target) -> Event {
        Event { by: Some(target), ..self }
    }

    /// Waits for the event with this number, which counts from 1.
    pub fn nth(self, nth: u32) -> Event {
        Event { nth, ..self }
    }

    fn counted_in(&self, millis: Range<u64>) -> At {
        let during = Length { from: Span::millis(millis.start), to: Span::millis(millis.end) };
        let mut start = json!({ "on": self.on, "matches": self.pattern, "nth": self.nth, "during": during });
        if let Some(target) = self.by {
            start["by"] = target.of_drills().to_string().into();
        }
        serde_json::from_value(start).unwrap_or_else(|error| panic!("{self:?} is invalid: {error}"))
    }
}

/// A fault, with its start and its length.
///
/// By default, a process that has ended restarts after 2 s, and any other fault lasts 10 s longer than the RTO.
#[derive(Clone, Debug)]
#[must_use]
pub struct Fault {
    kind: faults::Fault,
    between: Option<Range<Duration>>,
    event: Option<Event>,
    length: Option<Duration>,
    /// The faults that start with it.
    companions: Vec<Fault>,
}

impl Fault {
    fn new(kind: impl Into<faults::Fault>) -> Fault {
        Fault { kind: kind.into(), between: None, event: None, length: None, companions: Vec::new() }
    }

    /// Kills the process. Its machine keeps running, so its files keep what was not synced.
    pub fn crash(target: Target) -> Fault {
        Fault::new(fault::kill(&target.of_drills()))
    }

    /// Cuts the power of the machine, which may lose what was not synced.
    pub fn power_loss(target: Target) -> Fault {
        Fault::new(fault::host_crash(&target.of_drills(), 0))
    }

    /// Sends SIGTERM, and kills the process if it still runs after `grace`.
    pub fn terminate(target: Target, grace: Duration) -> Fault {
        Fault::new(fault::terminate(&target.of_drills(), in_ms(grace), 0))
    }

    /// Stops the process, while its clocks go on.
    pub fn pause(target: Target) -> Fault {
        Fault::new(fault::pause(&target.of_drills(), 0))
    }

    /// Partitions the target from all other servers and clients.
    pub fn cut(target: Target) -> Fault {
        Fault::new(fault::cut(&target.of_drills(), 0))
    }

    /// Delays each packet from and to the target.
    pub fn delay(target: Target, delay: Duration) -> Fault {
        Fault::new(faults::Slow { delay: Span(delay), ..slow_link(target) })
    }

    /// Loses this percentage of the packets from and to the target.
    pub fn packet_loss(target: Target, percent: u32) -> Fault {
        Fault::new(faults::Slow { loss: Chance { ppm: percent.saturating_mul(10_000) }, ..slow_link(target) })
    }

    /// Resets the connections of the target.
    pub fn reset(target: Target) -> Fault {
        Fault::new(faults::Reset::new(target.of_drills().to_string()))
    }

    /// Sets the wall clock ahead.
    pub fn clock_ahead(target: Target, jump: Duration) -> Fault {
        Fault::new(fault::clock_ahead(&target.of_drills(), in_ms(jump), 0))
    }

    /// Sets the wall clock back.
    pub fn clock_back(target: Target, jump: Duration) -> Fault {
        Fault::new(fault::clock_behind(&target.of_drills(), in_ms(jump), 0))
    }

    /// Lets all clocks run fast by this many parts per million, or slow if the number is negative.
    pub fn clock_drift(target: Target, ppm: i64) -> Fault {
        Fault::new(fault::clock_drift(&target.of_drills(), ppm, 0))
    }

    /// Lets each sync take this much longer.
    pub fn slow_disk(target: Target, delay: Duration) -> Fault {
        Fault::new(fault::disk(&target.of_drills(), DiskHarm::Slow(Span(delay)), 0))
    }

    /// Lets each sync fail.
    pub fn failing_disk(target: Target) -> Fault {
        Fault::new(fault::disk(&target.of_drills(), DiskHarm::Failing, 0))
    }

    /// Leaves no space on the disk.
    pub fn full_disk(target: Target) -> Fault {
        Fault::new(fault::disk(&target.of_drills(), DiskHarm::Full, 0))
    }

    /// Starts it at a time that the seed draws from this range. Times count from the start of the servers.
    pub fn at(self, range: Range<Duration>) -> Fault {
        Fault { between: Some(range), ..self }
    }

    /// Starts it at an event. Events count for 30 s after the cluster has settled, or in the range of [`Fault::at`].
    pub fn when(self, event: Event) -> Fault {
        Fault { event: Some(event), ..self }
    }

    /// Sets its length, or the time until the process restarts.
    pub fn lasting(self, length: Duration) -> Fault {
        Fault { length: Some(length), ..self }
    }

    /// Starts another fault together with this one. That has the same length, unless it has its own.
    ///
    /// # Panics
    /// Panics if the other fault has a start of its own.
    pub fn and(mut self, mut other: Fault) -> Fault {
        assert!(
            other.between.is_none() && other.event.is_none(),
            "a fault after `and` starts with the first one, so it takes no `at` or `when`"
        );
        let further = std::mem::take(&mut other.companions);
        self.companions.push(other);
        self.companions.extend(further);
        self
    }

    /// Leaves this many of the two clients on the target's side of a partition.
    ///
    /// # Panics
    /// Panics if the fault is no [`Fault::cut`].
    pub fn with_clients(mut self, clients: usize) -> Fault {
        self.as_cut("with_clients").with_clients = clients;
        self
    }

    /// Partitions the target only from these servers.
    ///
    /// # Panics
    /// Panics if the fault is no [`Fault::cut`].
    pub fn between(mut self, others: Target) -> Fault {
        self.as_cut("between").from = Some(others.of_drills().to_string());
        self
    }

    /// Drops only the packets that the target sends.
    ///
    /// # Panics
    /// Panics if the fault is no [`Fault::cut`].
    pub fn outbound(mut self) -> Fault {
        self.as_cut("outbound").direction = Direction::Outbound;
        self
    }

    /// Restarts the server with an empty disk.
    ///
    /// # Panics
    /// Panics if the fault does not end a process.
    pub fn wiped(mut self) -> Fault {
        let kind = self.kind.kind();
        *data_of(&mut self.kind)
            .unwrap_or_else(|| panic!("`wiped` needs a restart, which `{kind}` has not")) = Keeps::Wiped;
        self
    }

    fn as_cut(&mut self, option: &str) -> &mut faults::Cut {
        match &mut self.kind {
            faults::Fault::Cut(cut) => cut,
            other => panic!("`{option}` applies only to `Fault::cut`, not to `{}`", other.kind()),
        }
    }
}

/// Returns the faults of a scenario, and the longest time from the usual start of a drill until they have ended.
pub(super) fn schedule(all: &[Fault], fit: &Fit<'_>) -> (Vec<faults::Fault>, u64) {
    let mut scheduled = Vec::new();
    let mut lasts = 0;
    for fault in all {
        let settled = fit.latest_start();
        let (mut start, wait) = match (&fault.between, &fault.event) {
            (Some(range), Some(event)) => {
                (event.counted_in(in_ms(range.start)..in_ms(range.end)), in_ms(range.end))
            }
            (None, Some(event)) => (event.counted_in(settled..settled + EVENT_WITHIN_MS), EVENT_WITHIN_MS),
            (Some(range), None) if range.start == range.end => (At::Time(Span(range.end)), in_ms(range.end)),
            (Some(range), None) => (At::Range(Span(range.start), Span(range.end)), in_ms(range.end)),
            (None, None) if scheduled.is_empty() => (fit.start(), 0),
            (None, None) => (at::recovery(), 0),
        };
        let mut longest = 0;
        for part in [fault].into_iter().chain(&fault.companions) {
            let mut kind = part.kind.clone();
            let usual = if data_of(&mut kind).is_some() { RESTART_MS } else { fit.long() };
            let length = part.length.or(fault.length).map_or(usual, in_ms);
            kind.set_start(std::mem::replace(&mut start, at::after_start(0)));
            kind.set_length(Span::millis(length));
            longest = longest.max(kind.over_after().map_or(length, |span| in_ms(span.0)));
            scheduled.push(kind);
        }
        lasts += wait + longest;
    }
    (scheduled, lasts)
}

/// Returns the data that a restart finds on the disk, if the fault ends a process.
fn data_of(fault: &mut faults::Fault) -> Option<&mut Keeps> {
    match fault {
        faults::Fault::Crash(crash) => Some(&mut crash.data),
        faults::Fault::HostCrash(crash) => Some(&mut crash.data),
        faults::Fault::Terminate(terminate) => Some(&mut terminate.data),
        _ => None,
    }
}

fn slow_link(target: Target) -> faults::Slow {
    let required = json!({ "target": target.of_drills().to_string(), "at": Span::default() });
    serde_json::from_value(required).expect("all other fields have a default")
}

pub(super) fn in_ms(time: Duration) -> u64 {
    time.as_millis() as u64
}
