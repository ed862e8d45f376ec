//! Follows whether the deployment is healthy: before the first fault, between faults that wait for that, and at the end.
//! A deployment is healthy if it has the redundancy with which it began.
//!
//! While no fault is active, a recovery `check` is repeated. It asks the world about the members, looks at their `roles`, and
//! reads a recent write from every copy. `health` keeps the results. With `until_whole`, they decide the `pace` of the run,
//! and `restart_loops` ends a useless wait.
//!
//! Scenarios and stored records have other words: healthy is `whole` there, a recovery check is a roll call, and a problem is a flaw.

mod check;
mod health;
mod pace;
mod restart_loops;
mod roles;

use self::health::Health;
use super::Harness;
use crate::run::alarms::Alarm;
use crate::run::time::{Moment, START};
use crate::scenario::faults::Fault;
use crate::scenario::units::WHOLE;
use crate::scenario::{At, Evidence, Scenario, UntilWhole};
use firedrill_checkers::expect::{Expectation, Need};
use firedrill_checkers::record::roll_calls::{Flaw as Problem, RollCalls};
use firedrill_checkers::record::{Life, NodeClass, NodeIndex, Operation, Shard, SimTime};
use firedrill_simulator::world::World;
use std::time::Duration;

/// How often the harness looks whether a check is due or overdue.
const TICK: Duration = Duration::from_millis(500);

/// The state of a run that has recovery checks.
#[derive(Clone, Default)]
pub(super) struct Recovery {
    limits: UntilWhole,
    health: Health,
    roles: roles::Roles,
    restart_loops: restart_loops::RestartLoops,
    /// The check that is in progress.
    check: Option<check::Check>,
    checks_begun: u64,
    /// The last promotion since the last fault began.
    promoted_at: Option<SimTime>,
    /// The tick at which every shard had first acknowledged a write after a promotion.
    writable_since: Option<SimTime>,
    start_delay: pace::StartDelay,
    /// The reason that the client of the checks has given for its last failure.
    last_failure_reason: String,
}

/// Whether a run of this scenario has recovery checks. Their requests would change the digests of other runs.
pub(super) fn has_recovery_checks(scenario: &Scenario) -> bool {
    scenario.workload.load().until_whole.is_some()
        || !scenario.probe.evidence.is_empty()
        || scenario.probe.steady_state.is_some()
        || has_expectation_of_health(scenario)
        || scenario.faults.iter().any(waits_for_health)
}

/// Whether an expectation names a metric that only recovery checks measure.
fn has_expectation_of_health(scenario: &Scenario) -> bool {
    let is_about_health =
        |expectation: &Expectation| expectation.subject.need() == Some(Need::RecoveryChecks);
    scenario.expect.iter().chain(&scenario.caught_by).any(is_about_health)
}

/// Whether a fault begins only when the deployment is healthy.
fn waits_for_health(fault: &Fault) -> bool {
    matches!(fault.at(), At::Event { on, .. } if on == WHOLE)
}

impl Recovery {
    /// Returns `None` for a scenario without recovery checks.
    pub(super) fn of(scenario: &Scenario) -> Option<Box<Recovery>> {
        if !has_recovery_checks(scenario) {
            return None;
        }
        let limits = scenario.workload.load().until_whole.unwrap_or_default();
        Some(Box::new(Recovery { limits, ..Recovery::default() }))
    }

    /// Whether the load may end so soon after a passed check that no further check lies in between. The clients may then not
    /// have shown yet that they can write again.
    fn may_end_between_checks(&self) -> bool {
        self.limits.stays.0 <= health::PAUSE_WHILE_HEALTHY
    }

    /// Drops the open check and the last result, because a member has exited or has changed its role.
    fn start_over(&mut self) {
        self.check = None;
        self.health.invalidate();
    }

    pub(super) fn on_fault(&mut self, now: SimTime) {
        self.check = None;
        self.promoted_at = None;
        self.writable_since = None;
        self.health.on_fault(now);
    }

    pub(super) fn on_application_checked(&mut self, passed_at: Option<SimTime>) {
        self.health.on_application_checked(passed_at);
    }
}

impl Harness<'_> {
    fn recovery(&self) -> &Recovery {
        self.recovery.as_ref().expect("only a run with recovery checks gets here")
    }

    fn recovery_mut(&mut self) -> &mut Recovery {
        self.recovery.as_mut().expect("only a run with recovery checks gets here")
    }

    pub(super) fn schedule_recovery_checks(&mut self, world: &mut dyn World) {
        if self.scenario.probe.evidence.contains(&Evidence::Inventory) {
            world.take_inventories();
        }
        if self.recovery.is_some() {
            Alarm::RecoveryTick.set(self.load_begins.later_by(TICK), world);
        }
    }

    /// Begins a check that is due, or ends the wait of one that is overdue. No check begins during a fault. A tick may
    /// also end faults or the load early, and the ticks stop when the load has ended.
    pub(super) fn on_recovery_tick(&mut self, world: &mut dyn World) {
        if self.load_ended.is_none() {
            self.end_faults_after_failover(world);
        }
        // That step may have ended the load too.
        if self.load_ended.is_some() {
            return;
        }
        let now = world.now();
        Alarm::RecoveryTick.set(now.later_by(TICK), world);

        let is_fault_active = self.has_active_fault();
        let recovery = self.recovery_mut();
        recovery.health.on_tick(now, is_fault_active);

        if let Some(check) = &recovery.check {
            if check.is_overdue(now) {
                self.time_out_check(world);
            }
        } else if !is_fault_active && now >= recovery.health.next_check {
            self.begin_check(world);
        } else if recovery.health.has_passed_check() && recovery.may_end_between_checks() {
            self.advance_drill(world);
        }
    }

    /// Whether a fault waits for its healing or for the answer to a command. A fault that lasts forever does not count.
    fn has_active_fault(&self) -> bool {
        if !self.open_commands.is_empty() {
            return true;
        }
        self.injections.iter().any(|injection| {
            let is_command = matches!(self.scenario.faults[injection.fault], Fault::Command(_));
            injection.healed.is_none() && !injection.outlasts_healing && !is_command
        })
    }

    /// Records the result of the open check, and lets the drill continue according to it.
    fn complete_check(&mut self, problems: Vec<Problem>, world: &mut dyn World) {
        let is_restore_ahead = self.is_restore_ahead();
        let is_before_faults = self.injections.is_empty();
        let check = self.recovery_mut().check.take().expect("a recovery check is open");
        let hopeless = self.hopeless_members(&check.looping, check.are_peers_ready, world.now());
        let gives_up = !hopeless.is_empty();
        let health = &mut self.recovery_mut().health;
        health.on_check_completed(check.began, [hopeless, problems].concat(), is_before_faults);
        if is_restore_ahead && health.has_passed_check() {
            // The backups before a restore may take hours, and nothing depends on the checks of that time.
            health.next_check = health.next_check.later_by(check.began.time_since(START) / 10);
        }
        if gives_up {
            self.end_load_if_overdue(Duration::ZERO, world);
        } else {
            self.advance_drill(world);
        }
    }

    fn is_restore_ahead(&self) -> bool {
        let mut faults = self.scenario.faults.iter().zip(&self.times_injected);
        faults.any(|(fault, times)| matches!(fault, Fault::Restore(_)) && *times == 0)
    }

    /// Asks for a new check if a server has exited, was killed, or has lost its machine.
    pub(super) fn recheck_if_server_stopped(&mut self, node: NodeIndex, life: Life) {
        let has_stopped = matches!(life, Life::Exited | Life::Killed | Life::HostLost);
        if let Some(recovery) = self.recovery.as_mut()
            && has_stopped
            && self.view.servers().contains(&node)
        {
            recovery.roles.forget(node);
            recovery.start_over();
        }
    }

    /// Whether the final reads need not wait for the system to settle. That holds if the load has ended right after a passed
    /// check, and no recent operation has waited long for its answer.
    pub(super) fn is_at_rest(&self) -> bool {
        const RECENT_OPERATIONS: usize = 100;
        const LONG_WAIT: Duration = Duration::from_millis(100);
        let Some(recovery) = &self.recovery else { return false };
        let Some(load_ended) = self.load_ended else { return false };
        if !recovery.may_end_between_checks() || !recovery.health.has_passed_check() {
            return false;
        }
        let has_waited_long = |operation: &Operation| {
            operation.completed.is_none() && load_ended.time_since(operation.invoked.at) >= LONG_WAIT
        };
        let operations = &self.clients.recorder.history().operations;
        !operations.iter().rev().take(RECENT_OPERATIONS).any(has_waited_long)
    }

    /// Whether the remaining faults have not begun only because the deployment never became healthy, and the expectation
    /// `whole` reports that.
    pub(super) fn is_blocked_by_failed_recovery(&self) -> bool {
        let Some(recovery) = &self.recovery else { return false };
        let has_not_recovered = recovery.health.has_known_problems() || recovery.health.awaits_application();
        has_not_recovered && self.next_fault_waits_for_health() && has_expectation_of_health(self.scenario)
    }

    /// Returns the results of all checks. A member that has a problem at the end gets the last lines of its log.
    pub(super) fn take_recovery_record(&mut self, world: &dyn World) -> Option<RollCalls> {
        let mut record = self.recovery.take()?.health.record;
        if let Some(problems) = record.at_end.as_mut() {
            if problems.is_empty() {
                // A data node may have exited since the last check.
                problems.extend(self.problems_of_stopped_members(&[NodeClass::Data]));
            }
            for problem in problems {
                let member = self.view.named(&problem.member);
                problem.last_lines = member.map(|node| world.last_lines(node)).unwrap_or_default();
            }
        }
        Some(record)
    }

    /// Returns the shards that hold keys.
    fn shards_with_keys(&self) -> impl Iterator<Item = Shard> {
        (0..self.view.shards()).filter(|shard| self.view.owns_keys(*shard)).map(Shard)
    }

    /// Returns the shards to which the probes write.
    fn probed_shards(&self) -> impl Iterator<Item = Shard> {
        self.shards_with_keys().filter(|shard| self.scenario.probe.shard.is_none_or(|only| only == shard.0))
    }
}
