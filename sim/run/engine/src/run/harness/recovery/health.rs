//! Keeps what the recovery checks have found so far, and decides when the next check is due. It needs no world.

use crate::run::time::{Moment, START};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::roll_calls::{Flaw as Problem, RollCalls};
use std::time::Duration;

/// The time from the beginning of one check to that of the next.
pub(super) const PAUSE_WHILE_HEALTHY: Duration = Duration::from_secs(3);
const PAUSE_WHILE_UNHEALTHY: Duration = Duration::from_secs(1);
/// Members may load or copy their data for hours. Beyond this length, a problem is measured only to a hundredth of its length.
const LONG_PROBLEM: Duration = Duration::from_secs(180);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// The deployment has had no problem since this moment, and the user's application has worked too, if there is one.
    Healthy { since: SimTime },
    /// The deployment has no problem, but the checks of the user's application have not passed since the last fault.
    AwaitingApplication,
    /// The last check has found a problem, or something has happened since then that needs a new check.
    Unhealthy,
}

#[derive(Clone, Default)]
pub(super) struct Health {
    pub(super) next_check: SimTime,
    /// The beginning of the last check that was completed.
    pub(super) last_check: SimTime,
    /// The beginning of the first check without a problem, if no later check has found one.
    healthy_since: Option<SimTime>,
    /// Whether any check before the first fault has found no problem.
    pub(super) was_healthy_at_start: bool,
    /// The time since which no fault has been active. It is `None` during a fault.
    pub(super) fault_free_since: Option<SimTime>,
    /// Whether the world checks an application of the user.
    has_application: bool,
    /// The time since which the checks of that application have passed, if that is after the last fault.
    application_works_since: Option<SimTime>,
    /// The part of the run's records that the judges read.
    pub(super) record: RollCalls,
}

impl Health {
    /// Whether the last check has found no problem and still counts. The user's application may fail nevertheless.
    pub(super) fn has_passed_check(&self) -> bool {
        self.healthy_since.is_some()
    }

    pub(super) fn awaits_application(&self) -> bool {
        self.has_application && self.application_works_since.is_none()
    }

    /// Whether a check has been completed since the last fault, and the latest one has found a problem.
    pub(super) fn has_known_problems(&self) -> bool {
        self.record.at_end.as_ref().is_some_and(|problems| !problems.is_empty())
    }

    pub(super) fn status(&self) -> Status {
        let Some(healthy_since) = self.healthy_since else { return Status::Unhealthy };
        if self.awaits_application() {
            return Status::AwaitingApplication;
        }
        Status::Healthy { since: healthy_since.max(self.application_works_since.unwrap_or(START)) }
    }

    /// Stops trusting the last check, and makes the next one due at once.
    pub(super) fn invalidate(&mut self) {
        self.healthy_since = None;
        self.next_check = START;
    }

    pub(super) fn on_tick(&mut self, now: SimTime, is_fault_active: bool) {
        if is_fault_active {
            self.fault_free_since = None;
        } else {
            self.fault_free_since.get_or_insert(now);
        }
    }

    /// Forgets the results from before a fault that begins now, and opens an unhealthy period in the record.
    pub(super) fn on_fault(&mut self, now: SimTime) {
        let is_first_fault = self.record.spells.is_empty();
        let was_start_checked = self.was_healthy_at_start || !self.record.at_start.is_empty();
        if is_first_fault && !was_start_checked {
            let what =
                "the first fault began before the first recovery check had ended, so let it begin later";
            self.record.at_start.push(Problem::new("", what.to_owned()));
        }
        self.invalidate();
        self.fault_free_since = None;
        self.application_works_since = None;
        self.record.at_end = None;

        // A fault that begins before the deployment has recovered prolongs the period of the preceding fault.
        let has_open_period = matches!(self.record.spells.last(), Some((_, None)));
        if !has_open_period {
            self.record.spells.push((now, None));
        }
        debug_assert!(
            self.record.spells.iter().rev().skip(1).all(|(_, end)| end.is_some()),
            "only the last unhealthy period can be open"
        );
    }

    /// Takes the world's report on the user's application. `passed_at` is `None` while one of its checks fails.
    pub(super) fn on_application_checked(&mut self, passed_at: Option<SimTime>) {
        self.has_application = true;
        // A pass counts only if it began after the last fault had ended.
        if let Some(passed_at) = passed_at
            && self.fault_free_since.is_some_and(|fault_ended| fault_ended <= passed_at)
        {
            self.application_works_since.get_or_insert(passed_at);
        } else {
            self.application_works_since = None;
        }
    }

    /// Takes the result of the check that began at `began`, and schedules the next check.
    pub(super) fn on_check_completed(
        &mut self,
        began: SimTime,
        problems: Vec<Problem>,
        is_before_faults: bool,
    ) {
        let is_healthy = problems.is_empty();
        if is_healthy {
            self.healthy_since.get_or_insert(began);
        } else {
            self.healthy_since = None;
        }
        self.last_check = began;
        self.next_check = began.later_by(self.pause_after_check(began, is_healthy));

        if is_before_faults {
            self.was_healthy_at_start |= is_healthy;
            if self.was_healthy_at_start {
                self.record.at_start.clear();
            } else {
                self.record.at_start.clone_from(&problems);
                // The first fault may come soon, and the start must have passed a check by then.
                self.next_check = began;
            }
        }

        // A problem that returns opens the last unhealthy period again.
        if let Some((_, end)) = self.record.spells.last_mut() {
            *end = self.healthy_since;
        }
        self.record.at_end = Some(problems);
    }

    /// The pause grows during a long wait, in which checks would otherwise cost more than the deployment does.
    fn pause_after_check(&self, began: SimTime, is_healthy: bool) -> Duration {
        let waited =
            self.fault_free_since.map_or(Duration::ZERO, |fault_ended| began.time_since(fault_ended));
        if !is_healthy {
            PAUSE_WHILE_UNHEALTHY + waited.saturating_sub(LONG_PROBLEM) / 100
        } else if self.awaits_application() {
            // An application may need a quarter of an hour to reconnect.
            PAUSE_WHILE_HEALTHY + waited / 20
        } else {
            PAUSE_WHILE_HEALTHY
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn second(number: u64) -> SimTime {
        START.later_by(Duration::from_secs(number))
    }

    fn problem() -> Vec<Problem> {
        vec![Problem::new("db-2", "db-2 is not running".to_owned())]
    }

    /// A deployment that was healthy at its start, and had a fault from 10 s to 20 s.
    fn after_a_fault() -> Health {
        let mut health = Health::default();
        health.on_check_completed(second(1), Vec::new(), true);
        health.on_fault(second(10));
        health.on_tick(second(20), false);
        health
    }

    #[test]
    fn the_deployment_is_healthy_since_the_first_of_the_checks_that_passed() {
        let mut health = after_a_fault();
        health.on_check_completed(second(20), problem(), false);
        assert_eq!(health.status(), Status::Unhealthy);
        assert_eq!(health.next_check, second(21));
        health.on_check_completed(second(21), Vec::new(), false);
        health.on_check_completed(second(24), Vec::new(), false);
        assert_eq!(health.status(), Status::Healthy { since: second(21) });
        assert_eq!(health.next_check, second(27));
        assert_eq!(health.record.spells, [(second(10), Some(second(21)))]);
    }

    #[test]
    fn a_problem_that_returns_opens_the_unhealthy_period_again() {
        let mut health = after_a_fault();
        health.on_check_completed(second(20), Vec::new(), false);
        health.on_check_completed(second(23), problem(), false);
        assert_eq!(health.record.spells, [(second(10), None)]);
        assert!(health.has_known_problems());
    }

    #[test]
    fn a_fault_begins_a_new_period_only_after_a_recovery() {
        let mut health = after_a_fault();
        health.on_fault(second(25));
        health.on_check_completed(second(30), Vec::new(), false);
        health.on_fault(second(40));
        assert_eq!(health.record.spells, [(second(10), Some(second(30))), (second(40), None)]);
        assert_eq!(health.record.at_end, None);
    }

    #[test]
    fn the_start_is_checked_without_a_pause_until_one_check_passes() {
        let mut health = Health::default();
        health.on_check_completed(second(1), problem(), true);
        assert_eq!(health.next_check, second(1));
        assert_eq!(health.record.at_start, problem());
        health.on_check_completed(second(2), Vec::new(), true);
        health.on_check_completed(second(5), problem(), true);
        assert!(health.was_healthy_at_start && health.record.at_start.is_empty());
    }

    #[test]
    fn a_fault_before_the_first_check_is_a_problem_of_the_start() {
        let mut health = Health::default();
        health.on_fault(second(1));
        health.on_fault(second(2));
        assert_eq!(health.record.at_start.len(), 1);
        assert!(after_a_fault().record.at_start.is_empty());
    }

    #[test]
    fn only_a_pass_after_the_fault_shows_that_the_application_works() {
        let mut health = after_a_fault();
        health.on_check_completed(second(20), Vec::new(), false);
        health.on_application_checked(Some(second(19)));
        assert_eq!(health.status(), Status::AwaitingApplication);
        health.on_application_checked(Some(second(22)));
        health.on_application_checked(Some(second(23)));
        assert_eq!(health.status(), Status::Healthy { since: second(22) });
        health.on_application_checked(None);
        assert_eq!(health.status(), Status::AwaitingApplication);
    }

    #[test]
    fn checks_become_rarer_during_a_long_wait() {
        let mut health = after_a_fault();
        health.on_check_completed(second(1_200), problem(), false);
        assert_eq!(health.next_check, second(1_211));
        health.on_application_checked(None);
        health.on_check_completed(second(2_020), Vec::new(), false);
        assert_eq!(health.next_check, second(2_123));
    }
}
