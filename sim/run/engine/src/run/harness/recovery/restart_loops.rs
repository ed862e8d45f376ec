//! Gives up on a member that repeats one failure, so that a drill with a long limit does not wait for hours.
//!
//! A member may also fail because it waits for a peer, which may be loading its data. So its failures count only while the
//! other members are ready: they have no problem, and their copies can be read.

use super::Harness;
use crate::run::time::Moment;
use firedrill_checkers::record::roll_calls::Flaw as Problem;
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_simulator::world::{RepeatedFailure, World};
use std::collections::BTreeMap;
use std::time::Duration;

/// A member must fail this often, and for this long, beside ready peers. The time outlasts the usual timeouts of peers,
/// such as those of locks and elections, which no check shows.
const FAILURES: u32 = 3;
const PATIENCE: Duration = Duration::from_secs(300);

/// The members that have a problem in one check, and that repeat a failure.
pub(super) type Looping = BTreeMap<NodeIndex, RepeatedFailure>;

/// Follows each member that repeats a failure, from the first check that has found its peers ready.
#[derive(Clone, Default)]
pub(super) struct RestartLoops(BTreeMap<NodeIndex, Watch>);

#[derive(Clone)]
struct Watch {
    began: SimTime,
    /// The series at that time, and its length at the latest check.
    first: RepeatedFailure,
    times: u32,
    /// Whether any check since the latest failure has found the peers ready. A peer need not stay ready, because the
    /// member's own attempts may block it, as a full copy does.
    were_peers_ready: bool,
}

impl RestartLoops {
    /// Takes what a check has found out about one member, and returns whether waiting for it is useless. That is decided
    /// only right after a failure, because a start that is still running may be the one that succeeds.
    fn is_hopeless(
        &mut self,
        node: NodeIndex,
        failure: &RepeatedFailure,
        are_peers_ready: bool,
        now: SimTime,
    ) -> bool {
        let still_counts = |watch: &Watch| {
            watch.first.since == failure.since && (watch.were_peers_ready || watch.times == failure.times)
        };
        let Some(mut watch) = self.0.remove(&node).filter(still_counts) else {
            if are_peers_ready {
                let first = failure.clone();
                self.0
                    .insert(node, Watch { began: now, first, times: failure.times, were_peers_ready: true });
            }
            return false;
        };
        let has_failed_again = failure.times > watch.times;
        watch.times = failure.times;
        watch.were_peers_ready = are_peers_ready || (watch.were_peers_ready && !has_failed_again);
        let has_waited = watch.times >= watch.first.times + FAILURES && now >= watch.began.later_by(PATIENCE);
        self.0.insert(node, watch);
        has_failed_again && has_waited
    }
}

impl Harness<'_> {
    /// Returns the members among these problems that repeat a failure. There are none if the drill gives up soon anyway.
    pub(super) fn looping_members(&self, problems: &[Problem], world: &mut dyn World) -> Looping {
        let limits = self.scenario.workload.load().until_whole;
        if self.injections.is_empty() || limits.is_none_or(|limits| limits.within.0 <= PATIENCE) {
            return Looping::new();
        }
        let members = problems.iter().filter_map(|problem| self.view.named(&problem.member));
        members.filter_map(|node| Some((node, world.repeated_failure(node)?))).collect()
    }

    /// Whether only looping members have these problems, and no other member is still starting.
    pub(super) fn are_only_looping(&self, problems: &[Problem], looping: &Looping) -> bool {
        let is_looping = |problem: &Problem| {
            self.view.named(&problem.member).is_some_and(|node| looping.contains_key(&node))
        };
        problems.iter().all(is_looping) && looping.values().all(|failure| !failure.has_starting_peer)
    }

    /// Takes the looping members of a check, and returns a problem for each one that will not recover.
    pub(super) fn hopeless_members(
        &mut self,
        looping: &Looping,
        are_peers_ready: bool,
        now: SimTime,
    ) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (node, failure) in looping {
            if self.recovery_mut().restart_loops.is_hopeless(*node, failure, are_peers_ready, now) {
                let name = self.view.name(*node);
                let RepeatedFailure { times, how, .. } = failure;
                let what = format!(
                    "{name} has failed {times} times in a row without progress, so the drill ended early: {how}"
                );
                problems.push(Problem::new(name, what));
            }
        }
        problems
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::time::START;

    /// Returns the minute in which the member is given up. Each check has the length of the series and whether the peers
    /// are ready, and follows the one before after a minute. A shorter series is a new one.
    fn given_up(checks: &[(u32, bool)]) -> Option<usize> {
        let mut loops = RestartLoops::default();
        let mut failure = RepeatedFailure::default();
        checks.iter().zip(0..).position(|(&(times, are_peers_ready), minute)| {
            let now = START.later_by(Duration::from_secs(60 * minute));
            if times < failure.times {
                failure.since = now;
            }
            failure.times = times;
            loops.is_hopeless(NodeIndex(0), &failure, are_peers_ready, now)
        })
    }

    #[test]
    fn a_member_is_given_up_after_five_minutes_beside_ready_peers() {
        assert_eq!(given_up(&Vec::from_iter((2..20).map(|times| (times, true)))), Some(5));
        assert_eq!(given_up(&Vec::from_iter((2..30).map(|times| (times, times >= 12)))), Some(15));
    }

    #[test]
    fn a_member_that_waits_for_a_peer_is_not_given_up() {
        assert_eq!(given_up(&Vec::from_iter((2..60).map(|times| (times, times < 5)))), None);
    }

    #[test]
    fn a_peer_that_each_attempt_blocks_for_a_while_counts_as_ready() {
        let checks = Vec::from_iter((2..10).flat_map(|times| [(times, true), (times, false)]));
        assert_eq!(given_up(&checks), Some(6));
    }

    #[test]
    fn a_start_that_still_runs_or_gets_further_is_awaited() {
        assert_eq!(given_up(&[2, 3, 4, 5, 5, 5, 5, 5, 5].map(|times| (times, true))), None);
        assert_eq!(given_up(&[2, 3, 4, 5, 2, 3, 4, 5, 6].map(|times| (times, true))), None);
    }
}
