//! Lets the results of the recovery checks delay the first fault, start the next one, and end the load.

use super::check::last_acknowledged_write;
use super::health::Status;
use super::{Harness, Recovery, waits_for_health};
use crate::run::alarms::Alarm;
use crate::run::time::Moment;
use crate::scenario::At;
use crate::scenario::faults::Fault;
use crate::scenario::units::WHOLE;
use firedrill_checkers::record::{Purpose, SimTime};
use firedrill_simulator::world::World;
use std::time::Duration;

/// The first fault waits at most this long for a deployment that is still forming.
const START_DELAY_MAX: Duration = Duration::from_secs(30);

/// Delays the faults that have a fixed time until the deployment has started. All get the same delay, which keeps the
/// distances between them.
#[derive(Clone, Default)]
pub(super) struct StartDelay {
    /// The faults that wait for the start, each with the time at which it was due. The earliest comes first.
    held: Vec<(usize, SimTime)>,
    /// The delay is known as soon as the first fault waits no longer.
    length: Option<Duration>,
    /// The faults that have been due once. Their next alarm already includes the delay.
    seen: Vec<usize>,
}

impl Harness<'_> {
    /// Whether the length of the run follows from the recovery checks, which the setting `until_whole` asks for.
    fn is_paced_by_recovery(&self) -> bool {
        self.scenario.workload.load().until_whole.is_some()
    }

    /// Postpones a fault that is due, if the deployment is still starting or has started late. Returns whether it did.
    /// Only a fault with a fixed time in a run with `until_whole` is postponed, and only once.
    pub(in crate::run::harness) fn postpone_for_start(
        &mut self,
        fault: usize,
        world: &mut dyn World,
    ) -> bool {
        let has_fixed_time = matches!(self.scenario.faults[fault].at(), At::Time(_) | At::Range(..));
        if !self.is_paced_by_recovery() || !has_fixed_time {
            return false;
        }
        let recovery = self.recovery_mut();
        let delay = &mut recovery.start_delay;
        if delay.seen.contains(&fault) {
            return false;
        }
        delay.seen.push(fault);

        // The deployment was healthy before the first fault was due, so no fault needs a delay.
        if delay.held.is_empty() && recovery.health.was_healthy_at_start {
            delay.length.get_or_insert(Duration::ZERO);
        }
        match delay.length {
            Some(Duration::ZERO) => return false,
            Some(length) => Alarm::Inject(fault).set(world.now().later_by(length), world),
            None => delay.held.push((fault, world.now())),
        }
        true
    }

    /// Whether a fault is still to be injected, for the first time or once more.
    fn is_pending(&self, fault: usize) -> bool {
        let (times, _) = self.scenario.faults[fault].repeats();
        self.times_injected[fault] < times && !self.triggers.has_expired(fault)
    }

    fn next_pending_fault(&self) -> Option<usize> {
        (0..self.times_injected.len()).find(|fault| self.is_pending(*fault))
    }

    pub(super) fn next_fault_waits_for_health(&self) -> bool {
        let Some(next) = self.next_pending_fault() else { return false };
        self.waiting.iter().any(|waiting| waiting.fault == next && waiting.event == WHOLE)
    }

    /// Implements the setting `after_failover`: the last faults of a drill end early once a new primary has taken writes for
    /// that long. These are the last fault that waits for a healthy deployment, and those after it.
    pub(super) fn end_faults_after_failover(&mut self, world: &mut dyn World) {
        let now = world.now();
        let Some(required) = self.recovery().limits.after_failover else { return };
        let Some(promoted_at) = self.recovery().promoted_at else { return };
        let Some(first_to_end) = self.scenario.faults.iter().rposition(waits_for_health) else { return };
        if self.next_pending_fault().is_some() || !self.has_every_shard_taken_a_write(promoted_at, now) {
            return;
        }
        let writable_since = *self.recovery_mut().writable_since.get_or_insert(now);
        if now < writable_since.later_by(required.0) || !self.have_last_probes_succeeded(promoted_at) {
            return;
        }

        self.recovery_mut().promoted_at = None;
        for index in 0..self.injections.len() {
            let injection = &self.injections[index];
            let is_command = matches!(self.scenario.faults[injection.fault], Fault::Command(_));
            if injection.fault < first_to_end || injection.healed.is_some() || is_command {
                continue;
            }
            // Healing would not undo this fault, such as a crash without a restart, so the load ends instead.
            if injection.outlasts_healing {
                self.end_load_early(world);
                return;
            }
            self.heal_early(index, world);
        }
    }

    /// Whether the last acknowledged write of each shard was sent after `since`.
    fn has_every_shard_taken_a_write(&self, since: SimTime, now: SimTime) -> bool {
        let history = self.clients.recorder.history();
        self.shards_with_keys().all(|shard| {
            let last = last_acknowledged_write(history, shard, now);
            last.is_some_and(|index| history.operations[index].invoked.at > since)
        })
    }

    /// Whether the last completed probe write of each shard was sent after `since`, and has succeeded. The last one on a new connection
    /// must have succeeded too.
    fn have_last_probes_succeeded(&self, since: SimTime) -> bool {
        let history = self.clients.recorder.history();
        self.probed_shards().all(|shard| {
            let last = |purpose: Purpose| {
                history.operations.iter().rfind(|operation| {
                    operation.purpose == purpose
                        && operation.is_write()
                        && operation.completed.is_some()
                        && history.keys[operation.key.0 as usize].shard == shard
                })
            };
            last(Purpose::Probe).is_some_and(|probe| probe.outcome.is_ok() && probe.invoked.at > since)
                && last(Purpose::NewConnection).is_none_or(|probe| probe.outcome.is_ok())
        })
    }

    /// Takes the step that the health of the deployment allows: it starts the next fault, ends the load, or keeps waiting.
    pub(super) fn advance_drill(&mut self, world: &mut dyn World) {
        if !self.recovery().start_delay.held.is_empty() {
            self.release_faults_if_started(world);
            return;
        }
        let status = self.recovery().health.status();
        if matches!(status, Status::Healthy { .. }) && self.next_fault_waits_for_health() {
            self.on_event(WHOLE, world);
            return;
        }
        // A copy of a scenario without its faults must last at least as long as the original.
        if !self.is_paced_by_recovery() || self.times_injected.is_empty() {
            return;
        }
        let limits = self.recovery().limits;
        match status {
            Status::Healthy { since } => self.end_load_or_heal_faults(since, world),
            Status::AwaitingApplication => {
                self.end_load_if_overdue(limits.application.unwrap_or(limits.within).0, world);
            }
            Status::Unhealthy => self.end_load_if_overdue(limits.within.0, world),
        }
    }

    /// Returns the end of the last fault, or `now` while a fault is active.
    fn fault_free_since(&self, now: SimTime) -> SimTime {
        self.recovery().health.fault_free_since.unwrap_or(now)
    }

    /// Ends the load if the deployment has stayed healthy for long enough, and otherwise heals the faults that are
    /// still open. It does nothing while a fault is still to be injected.
    fn end_load_or_heal_faults(&mut self, healthy_since: SimTime, world: &mut dyn World) {
        if self.next_pending_fault().is_some() {
            return;
        }
        let now = world.now();
        let recovery = self.recovery();
        let fault_ended = self.fault_free_since(now);
        let has_stayed_healthy = self.has_watched_long_enough(healthy_since, now);
        // The probes measure the recovery time, so a short drill waits for their success, but no longer than `within`.
        let awaits_probes = recovery.may_end_between_checks()
            && now < fault_ended.later_by(recovery.limits.within.0)
            && !self.have_last_probes_succeeded(fault_ended);
        if has_stayed_healthy && !awaits_probes {
            self.end_load_early(world);
        } else {
            // Commands heal only now, because their consequences have lasted until now.
            self.heal_all(world);
        }
    }

    /// Whether the deployment has been healthy for `stays`. With `at_least`, it must also have had that time to react to the
    /// last fault, and a further check must confirm both, because some problems show only in a check.
    fn has_watched_long_enough(&self, healthy_since: SimTime, now: SimTime) -> bool {
        let Recovery { limits, health, .. } = self.recovery();
        let healthy_enough = healthy_since.later_by(limits.stays.0);
        let Some((at_least, last_fault)) = limits.at_least.zip(self.injections.last()) else {
            return now >= healthy_enough;
        };
        health.last_check >= healthy_enough.max(last_fault.began.later_by(at_least.0))
    }

    /// Gives up on a recovery that has taken longer than `limit`, unless a further fault begins without that recovery.
    pub(super) fn end_load_if_overdue(&mut self, limit: Duration, world: &mut dyn World) {
        let now = world.now();
        let only_recovery_is_awaited =
            self.next_pending_fault().is_none() || self.next_fault_waits_for_health();
        if only_recovery_is_awaited && now >= self.fault_free_since(now).later_by(limit) {
            self.end_load_early(world);
        }
    }

    /// Schedules the faults that wait for the start, once the deployment is healthy or they have waited for
    /// [`START_DELAY_MAX`]. If no write has been acknowledged by then, it ends the load instead.
    fn release_faults_if_started(&mut self, world: &mut dyn World) {
        let recovery = self.recovery_mut();
        debug_assert!(recovery.start_delay.length.is_none(), "faults are held only until the delay is known");
        let (_, first_due) = recovery.start_delay.held[0];
        let delay = world.now().time_since(first_due);
        if !recovery.health.was_healthy_at_start && delay < START_DELAY_MAX {
            return;
        }
        recovery.start_delay.length = Some(delay);
        let held = std::mem::take(&mut recovery.start_delay.held);

        // Faults would show nothing about a deployment that has never acknowledged a write.
        let operations = &self.clients.recorder.history().operations;
        if !operations.iter().any(|operation| operation.is_write() && operation.outcome.is_ok()) {
            self.end_load_early(world);
            return;
        }
        for (fault, due) in held {
            Alarm::Inject(fault).set(due.later_by(delay), world);
        }
    }

    fn end_load_early(&mut self, world: &mut dyn World) {
        debug_assert!(self.load_ended.is_none(), "ticks and checks stop when the load ends");
        let now = world.now();
        self.healed_at = self.healed_at.min(self.fault_free_since(now));
        self.clients.end_load();
        world.end_load();
        self.load_ended = Some(now);
        self.schedule_end(now, world);
    }
}
