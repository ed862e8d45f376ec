//! Holds single threads back for the fault `delay_threads`. `draw` decides which arrivals at a point are held, and `locks` makes the
//! atomic instructions of a program such points.
//!
//! A held thread is like one that has lost its CPU. It neither runs nor waits in a call, so a signal reaches it only afterwards,
//! and interrupts nothing. An arrival that is not held has no effect on the run.

mod draw;
mod locks;
mod places;

pub(super) use locks::LockSites;

use super::calls::Call;
use super::clocks::Alarm;
use super::{Linux, ThreadId, TimerKey};
use crate::guest::Sysno;
use crate::guest::layout::field;
use draw::{Drawn, Draws, SiteId};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::holds::Hold;
use firedrill_simulator::world::{DelayPoint, FaultId, Syscall, ThreadDelays};
use std::collections::BTreeSet;

/// A run records no more holds than this, which take about 40 MB.
const RECORDS_MAX: usize = 200_000;

#[derive(Clone, Default)]
pub(super) struct Holds {
    active: Vec<Active>,
    /// The digests of the faults that have begun so far, with their nodes.
    begun: BTreeSet<(u32, usize)>,
    /// It changes whenever the set of the locks to watch does.
    generation: u64,
    records: Vec<Hold>,
    places: places::Places,
}

#[derive(Clone)]
struct Active {
    fault: FaultId,
    node: usize,
    draws: Draws,
}

impl Active {
    fn has(&self, point: DelayPoint) -> bool {
        self.draws.settings.points.contains(&point)
    }
}

#[derive(Clone, Copy, Default)]
pub(super) enum HoldState {
    #[default]
    Free,
    /// The hold begins when the scheduler next looks at the thread, or after its present call.
    Due {
        fault: FaultId,
        drawn: Drawn,
        record: usize,
    },
    Held {
        fault: FaultId,
        timer: TimerKey,
    },
    /// The thread is runnable again, and has not run yet.
    Released,
}

impl Linux {
    pub fn delay_threads(&mut self, fault: FaultId, node: usize, settings: ThreadDelays) {
        let now = self.time_in_run(self.now);
        let is_first = self.holds.begun.insert((settings.fault, node));
        let draws = if is_first { Draws::new(settings, now) } else { Draws::repeated(settings, now) };
        let active = Active { fault, node, draws };
        self.holds.generation += u64::from(active.has(DelayPoint::Lock));
        self.holds.active.push(active);
    }

    /// Ends a fault, together with the holds that it has begun.
    pub(super) fn end_thread_delays(&mut self, fault: FaultId) {
        let ended = Vec::from_iter(self.holds.active.extract_if(.., |it| it.fault == fault));
        if ended.is_empty() {
            return;
        }
        self.holds.generation += u64::from(ended.iter().any(|it| it.has(DelayPoint::Lock)));
        for id in Vec::from_iter(self.threads.keys()) {
            match self.threads[id].hold {
                HoldState::Due { fault: own, .. } if own == fault => self.threads[id].hold = HoldState::Free,
                HoldState::Held { fault: own, timer } if own == fault => {
                    self.cancel_timer(self.threads[id].node, Some(timer));
                    self.release_thread(id);
                }
                _ => {}
            }
        }
    }

    /// The holds of the run so far, in the order in which they were drawn.
    pub fn recorded_holds(&self) -> Vec<Hold> {
        let mut records = self.holds.records.clone();
        let functions = self.holds.places.functions();
        for hold in &mut records {
            hold.function = functions.get(hold.point.as_str()).cloned();
        }
        records
    }

    fn time_in_run(&self, nanos: u64) -> SimTime {
        SimTime(nanos.saturating_sub(self.origin) / 1_000)
    }

    /// Whether a thread must stop at the calls that it could serve by itself. None of those changes a file.
    pub(super) fn delays_fast_calls(&self, id: ThreadId) -> bool {
        let delays = |it: &Active| it.has(DelayPoint::Syscall) || it.has(DelayPoint::Send);
        self.holds.active.iter().any(|it| it.node == self.threads[id].node && delays(it))
    }

    /// Decides whether a thread is held at the call that it has just made.
    pub(super) fn arrive_at_call(&mut self, call: &Call) {
        if self.holds.active.iter().all(|it| it.node != call.node) {
            return;
        }
        let Some(name) = Sysno::new(call.number as usize).map(|it| it.name()) else { return };
        let is_narrow = |it: &Active| it.has(DelayPoint::Write) || it.has(DelayPoint::Send);
        let family = if self.holds.active.iter().any(is_narrow) { self.family_of(call) } else { None };
        let kinds: &[DelayPoint] = match family {
            None | Some(Syscall::Connect) => &[DelayPoint::Syscall],
            Some(Syscall::Send) => &[DelayPoint::Syscall, DelayPoint::Send],
            Some(_) => &[DelayPoint::Syscall, DelayPoint::Write],
        };
        self.arrive(call.thread, kinds, (SiteId::of(name), self.now), || name.to_owned());
    }

    /// Lets the faults of a thread's node decide about its arrival at a site, until one of them holds it.
    fn arrive(
        &mut self,
        id: ThreadId,
        kinds: &[DelayPoint],
        (site, nanos): (SiteId, u64),
        point: impl FnOnce() -> String,
    ) -> Option<Drawn> {
        let now = self.time_in_run(nanos);
        let thread = &mut self.threads[id];
        let Holds { active, records, .. } = &mut self.holds;
        let (drawn, active) = active
            .iter_mut()
            .filter(|it| it.node == thread.node && kinds.iter().any(|kind| it.has(*kind)))
            .find_map(|it| Some((it.draws.arrive(site, thread.tid, now)?, it)))?;
        thread.hold = HoldState::Due { fault: active.fault, drawn, record: records.len() };
        if records.len() < RECORDS_MAX {
            records.push(Hold {
                fault: active.draws.settings.fault,
                node: active.draws.settings.node,
                program: String::from_utf8_lossy(&self.processes[thread.process].name).into_owned(),
                thread: thread.tid,
                point: point(),
                function: None,
                from: drawn.from,
                skip: drawn.skip,
                is_after: drawn.is_after,
                micros: drawn.micros,
                began: None,
            });
        }
        Some(drawn)
    }

    pub(super) fn is_due_for_hold(&self, id: ThreadId) -> bool {
        matches!(self.threads[id].hold, HoldState::Due { .. })
    }

    /// Begins the hold that is due before the thread's call, and returns whether there is one.
    pub(super) fn holds_before_call(&mut self, id: ThreadId) -> bool {
        match self.threads[id].hold {
            HoldState::Due { drawn, .. } if !drawn.is_after => self.begins_hold(id),
            HoldState::Released => {
                // The copy of a futex in the shared page is that of another thread by now.
                self.supervisor.page.set(field::FUTEX_WORD, u64::MAX);
                self.threads[id].hold = HoldState::Free;
                false
            }
            _ => false,
        }
    }

    /// Begins the hold that is due, and returns whether there is one.
    pub(super) fn begins_hold(&mut self, id: ThreadId) -> bool {
        let HoldState::Due { fault, drawn, record } = self.threads[id].hold else { return false };
        let node = self.threads[id].node;
        let due = self.monotonic(node).saturating_add(drawn.micros.saturating_mul(1_000));
        let timer = self.set_timer(node, due, Alarm::Released(id));
        self.threads[id].hold = HoldState::Held { fault, timer };
        let now = self.time_in_run(self.now);
        if let Some(record) = self.holds.records.get_mut(record) {
            record.began = Some(now);
        }
        self.count_effect(fault);
        if super::strace::is_enabled() {
            self.log(node, self.threads[id].tid, &format!("--- held for {} us ---", drawn.micros));
        }
        true
    }

    /// The thread may have been killed during its hold.
    pub(super) fn release_thread(&mut self, id: ThreadId) {
        if let Some(thread) = self.threads.get_mut(id) {
            thread.hold = HoldState::Released;
            self.enqueue(id);
        }
    }
}
