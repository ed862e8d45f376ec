//! Lets the results of the roll calls start faults, delay the first one, and end the load.

use super::Harness;
use super::roll_call::last_write;
use crate::faults::Fault;
use crate::run::agenda::Alarm;
use crate::scenario::At;
use crate::units::WHOLE;
use crate::world::World;
use firedrill_checkers::record::{Purpose, Shard, SimTime};

/// The first fault waits this long for a deployment that is still forming.
const START_WITHIN: u64 = 30_000_000;

/// The delay of the faults that begin at a given time. All get the same, so that their distances stay.
#[derive(Clone, Default)]
pub(super) struct Delay {
    /// The faults that wait for the start, each with the time at which it was due.
    held: Vec<(usize, SimTime)>,
    /// It is set when they wait no longer.
    micros: Option<u64>,
    delayed: Vec<usize>,
}

/// The world's news about the checks of the user's application.
#[derive(Clone, Default)]
pub(super) struct Application {
    is_checked: bool,
    /// The time since which they have passed, if that is after the last fault.
    pub(super) works_since: Option<SimTime>,
}

impl Application {
    pub(super) fn is_awaited(&self) -> bool {
        self.is_checked && self.works_since.is_none()
    }
}

impl Harness<'_> {
    pub(in super::super) fn see_checks(&mut self, passed_at: Option<SimTime>) {
        let Some(whole) = &mut self.whole else { return };
        let passed_at = passed_at.filter(|at| whole.calm_since.is_some_and(|calm| calm <= *at));
        let works_since = whole.application.works_since.or(passed_at).filter(|_| passed_at.is_some());
        whole.application = Application { is_checked: true, works_since };
    }

    fn is_paced(&self) -> bool {
        self.scenario.workload.load().until_whole.is_some()
    }

    /// Postpones a fault that is due and returns true, if the deployment is not whole yet or was late in that.
    pub(in super::super) fn postpones(&mut self, fault: usize, world: &mut dyn World) -> bool {
        let has_time = matches!(self.scenario.faults[fault].at(), At::Time(_) | At::Range(..));
        if !self.is_paced() || !has_time || self.wholeness().delay.delayed.contains(&fault) {
            return false;
        }
        let now = world.now();
        let whole = self.wholeness();
        whole.delay.delayed.push(fault);
        if whole.delay.held.is_empty() && whole.was_whole_at_start {
            whole.delay.micros.get_or_insert(0);
        }
        match whole.delay.micros {
            None => whole.delay.held.push((fault, now)),
            Some(0) => return false,
            Some(delay) => world.alarm(SimTime(now.0 + delay), Alarm::Strike(fault).tag()),
        }
        true
    }

    pub(super) fn has_active_fault(&self) -> bool {
        let is_command = |fault: usize| matches!(self.scenario.faults[fault], Fault::Command(_));
        let mut unhealed = self.struck.iter().filter(|struck| struck.healed.is_none() && !struck.lasting);
        !self.commands.is_empty() || unhealed.any(|struck| !is_command(struck.fault))
    }

    fn is_pending(&self, fault: usize) -> bool {
        self.strikes[fault] < self.scenario.faults[fault].repeats().0 && !self.triggers.has_expired(fault)
    }

    /// Ends the faults that have begun since the deployment was last whole, once their failover is complete.
    pub(super) fn end_after_failover(&mut self, world: &mut dyn World) {
        let now = world.now();
        let whole = self.wholeness();
        let (Some(span), Some(promoted)) = (whole.limits.after_failover, whole.promoted_at) else { return };
        let waits = |fault: &Fault| matches!(fault.at(), At::Event { on, .. } if on == WHOLE);
        let Some(first) = self.scenario.faults.iter().rposition(waits) else { return };
        let history = self.clients.recorder.history();
        let is_served = |shard: u16| {
            last_write(history, Shard(shard), now)
                .is_some_and(|at| history.operations[at].invoked.at > promoted)
        };
        if (0..self.strikes.len()).any(|fault| self.is_pending(fault))
            || !(0..self.view.shards()).filter(|shard| self.view.owns_keys(*shard)).all(is_served)
            || now.0 < self.wholeness().served_since.get_or_insert(now).0 + span.micros()
            || !self.probes_succeed_since(promoted)
        {
            return;
        }
        self.wholeness().promoted_at = None;
        for at in 0..self.struck.len() {
            let struck = &self.struck[at];
            match &self.scenario.faults[struck.fault] {
                _ if struck.fault < first || struck.healed.is_some() => {}
                Fault::Command(_) => {}
                _ if struck.lasting => return self.end_load_early(world),
                _ => self.end_early(at, world),
            }
        }
    }

    /// Whether the next fault waits for the deployment to be whole.
    pub(super) fn awaits_whole(&self) -> bool {
        let next = (0..self.strikes.len()).find(|fault| self.is_pending(*fault));
        self.waiting.iter().any(|(fault, on, _)| Some(*fault) == next && on == WHOLE)
    }

    /// Whether the last probe of each shard that has ended began after this time, and has succeeded.
    fn probes_succeed_since(&self, since: SimTime) -> bool {
        let history = self.clients.recorder.history();
        let is_probed = |shard: &u16| {
            self.view.owns_keys(*shard) && self.scenario.probe.shard.is_none_or(|only| only == *shard)
        };
        (0..self.view.shards()).filter(is_probed).all(|shard| {
            let mut writes =
                history.operations.iter().rev().filter(|it| it.purpose == Purpose::Probe && it.is_write());
            let last = writes
                .find(|it| it.completed.is_some() && history.keys[it.key.0 as usize].shard == Shard(shard));
            last.is_some_and(|it| it.outcome.is_ok() && it.invoked.at > since)
        })
    }

    pub(super) fn set_pace(&mut self, world: &mut dyn World) {
        let now = world.now();
        let awaits_whole = self.awaits_whole();
        let is_last = (0..self.strikes.len()).all(|fault| !self.is_pending(fault));
        let calm_since = self.wholeness().calm_since.unwrap_or(now);
        let is_overdue = now.0 >= calm_since.0 + self.wholeness().limits.within.micros();
        let is_served = !self.wholeness().ends_soon() || is_overdue || self.probes_succeed_since(calm_since);
        let whole = self.wholeness();
        let mut limits = whole.limits;
        let mut since = whole.whole_since.and(whole.whole_since.max(whole.application.works_since));
        if since.take_if(|_| whole.application.is_awaited()).is_some() {
            limits.within = limits.application.unwrap_or(limits.within);
        }
        if !whole.delay.held.is_empty() {
            return self.release_first_faults(world);
        }
        match since {
            Some(_) if awaits_whole => self.event(WHOLE, world),
            // A copy of a scenario without its faults must last at least as long as the original.
            _ if !self.is_paced() || self.strikes.is_empty() => {}
            Some(since) if is_last && is_served && now.0 >= since.0 + limits.stays.micros() => {
                self.end_load_early(world)
            }
            // Commands heal only now, because their consequences have lasted until now.
            Some(_) if is_last => self.heal_all(world),
            None if (is_last || awaits_whole) && now.0 >= calm_since.0 + limits.within.micros() => {
                self.end_load_early(world)
            }
            _ => {}
        }
    }

    fn release_first_faults(&mut self, world: &mut dyn World) {
        let operations = &self.clients.recorder.history().operations;
        let has_written = operations.iter().any(|it| it.is_write() && it.outcome.is_ok());
        let now = world.now();
        let whole = self.wholeness();
        let delay = now.0 - whole.delay.held[0].1.0;
        if !whole.was_whole_at_start && delay < START_WITHIN {
            return;
        }
        whole.delay.micros = Some(delay);
        let held = std::mem::take(&mut whole.delay.held);
        match has_written {
            true => held
                .into_iter()
                .for_each(|(fault, due)| world.alarm(SimTime(due.0 + delay), Alarm::Strike(fault).tag())),
            false => self.end_load_early(world),
        }
    }

    fn end_load_early(&mut self, world: &mut dyn World) {
        let now = world.now();
        self.healed_at = self.healed_at.min(self.wholeness().calm_since.unwrap_or(now));
        self.clients.end_load();
        self.load_ended = Some(now);
        self.plan_end(now, world);
    }
}
