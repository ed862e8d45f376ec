//! Checks that the members run, have stopped restarting, and are as healthy and as ready as they were.

use super::Problem;
use super::repetition::{Failure, Series};
use crate::Exit;
use crate::linux::SECOND;
use crate::orchestration::Attendance;
use crate::world::BinaryWorld;
use firedrill_checkers::record::{NodeClass, Note, Sentence};
use firedrill_simulator::world::RepeatedFailure;
use std::collections::{BTreeMap, BTreeSet};

/// A member that has ended this often after the last fault must outlive its longest start twice, within these limits.
const LOOP_ENDS: u32 = 2;
const STABLE_AFTER: [u64; 2] = [10 * SECOND, 120 * SECOND];
const QUOTED_LINES: usize = 5;

#[derive(Clone, Default)]
pub(super) struct Members {
    /// The services that were running before the first fault.
    services: BTreeSet<usize>,
    /// The highest number of healthy or ready members of each group. Some checks pass only on the primary, whichever member that is.
    most_fit: BTreeMap<String, usize>,
    /// The ends of each member since the last fault.
    restarts: BTreeMap<usize, Restarts>,
}

#[derive(Clone, Default)]
struct Restarts {
    started_at: u64,
    /// A fault has begun since that start, and may be the cause of its end.
    is_cut_short: bool,
    ends: u32,
    longest: u64,
    /// The end of the last start that has ended, and its last lines.
    exit: Option<Exit>,
    lines: Vec<String>,
    /// The kubelet's reason for stopping the present start.
    stopped_for: Option<String>,
    series: Series,
}

impl Restarts {
    fn is_looping(&self, now: u64) -> bool {
        self.ends >= LOOP_ENDS
            && now - self.started_at < (2 * self.longest).clamp(STABLE_AFTER[0], STABLE_AFTER[1])
    }
}

impl Members {
    pub(super) fn forget_restarts(&mut self, now: u64) {
        for restarts in self.restarts.values_mut() {
            // The end of a fault follows the start by which it brings its target back.
            let is_cut_short = restarts.started_at + SECOND / 100 < now;
            *restarts = Restarts { started_at: restarts.started_at, is_cut_short, ..Restarts::default() };
        }
    }

    pub(super) fn see_start(&mut self, node: usize, now: u64) {
        let restarts = self.restarts.entry(node).or_default();
        restarts.started_at = now;
        restarts.is_cut_short = false;
        restarts.stopped_for = None;
    }

    pub(super) fn see_note_of_kubelet(&mut self, node: usize, text: &str) {
        if matches!(Note::parse(text), Note::ProbeFailed | Note::PostStartFailed) {
            self.restarts.entry(node).or_default().stopped_for = Some(text.to_owned());
        }
    }

    fn repeated_failure(&self, node: usize) -> Option<RepeatedFailure> {
        self.restarts.get(&node)?.series.repeated()
    }

    /// Returns the troubles of each group that has fewer fit members than before the first fault. A fit member has no trouble.
    fn shortfalls(
        &mut self,
        mut groups: BTreeMap<String, Vec<Option<Problem>>>,
        is_before_faults: bool,
    ) -> Vec<Problem> {
        self.most_fit.keys().for_each(|name| _ = groups.entry(name.clone()).or_default());
        let mut problems = Vec::new();
        for (name, members) in groups {
            let fit = members.iter().filter(|it| it.is_none()).count();
            let most = self.most_fit.entry(name.clone()).or_default();
            *most = if is_before_faults { fit.max(*most) } else { *most };
            match fit < *most {
                true if fit == members.len() => {
                    problems.push((None, format!("{name} has only {fit} of its {most} pods")))
                }
                true => problems.extend(members.into_iter().flatten()),
                false => {}
            }
        }
        problems
    }
}

impl BinaryWorld {
    pub(in crate::world) fn see_end(&mut self, node: usize) {
        let now = self.shared.linux.now();
        let real = self.programs.get(&node);
        if let Some((restarts, real)) = self
            .recovery
            .members
            .restarts
            .get_mut(&node)
            .zip(real)
            .filter(|(it, _)| self.has_begun && !it.is_cut_short)
        {
            restarts.ends += 1;
            restarts.longest = restarts.longest.max(now - restarts.started_at);
            restarts.exit = real.exit;
            restarts.lines = real.last_lines.lines();
            let failure = match restarts.stopped_for.take() {
                Some(note) => Failure::by_kubelet(note),
                None => Failure::of_exit(real.exit, &restarts.lines),
            };
            restarts.series.add(failure, self.shared.linux.written_bytes(node), self.shared.now());
        }
    }

    pub(in crate::world) fn repeated_failure_of(&mut self, node: usize) -> Option<RepeatedFailure> {
        let mut failure = self.recovery.members.repeated_failure(node)?;
        let starting = self.starting_servers();
        failure.has_starting_peer =
            starting.into_iter().any(|peer| self.recovery.members.repeated_failure(peer).is_none());
        Some(failure)
    }

    pub(in crate::world) fn lines_that_explain(&self, node: usize) -> Vec<String> {
        let mut lines = match self.recovery.members.restarts.get(&node) {
            Some(restarts) if restarts.is_looping(self.shared.linux.now()) => restarts.lines.clone(),
            _ => self.programs.get(&node).map(|real| real.last_lines.lines()).unwrap_or_default(),
        };
        lines.split_off(lines.len().saturating_sub(QUOTED_LINES))
    }

    pub(super) fn problems_of_members(&mut self) -> Vec<Problem> {
        let is_server = |node: &usize| {
            let is_client = self.programs.get(node).is_some_and(|real| real.client.is_some());
            !is_client && !self.shared.members[*node].class.is_client() && !self.is_managed(*node)
        };
        let servers: Vec<usize> = (0..self.shared.members.len()).filter(is_server).collect();
        if !self.has_had_fault {
            let has_succeeded =
                |node: &usize| self.programs.get(node).is_some_and(|real| real.exit == Some(Exit::Code(0)));
            let services = &mut self.recovery.members.services;
            services.extend(servers.iter().filter(|node| self.shared.members[**node].is_up));
            services.retain(|node| !has_succeeded(node));
        }
        let named =
            |node: usize, what: String| (Some(node), format!("{} {what}", self.shared.members[node].name));
        let mut problems: Vec<Problem> =
            servers.iter().filter_map(|node| Some(named(*node, self.absence(*node)?))).collect();
        let mut groups = BTreeMap::<String, Vec<Option<Problem>>>::new();
        for (node, health) in servers.iter().filter_map(|node| Some((*node, self.health_of(*node)?))) {
            let member = &self.shared.members[node];
            let group = if member.class == NodeClass::Service {
                member.name.clone()
            } else {
                format!("{:?}", member.class)
            };
            groups.entry(group).or_default().push(health.err().map(|what| named(node, what)));
        }
        let pods =
            self.shared.pods.as_ref().and_then(|pods| pods.orchestrator.as_ref()).map(|it| it.attendance());
        let mut troubles = Vec::new();
        for Attendance { workload, trouble, is_only_unready } in pods.unwrap_or_default() {
            let problem = trouble.map(|(what, node)| (node, what));
            if !is_only_unready {
                troubles.extend(problem.clone());
            }
            groups.entry(workload).or_default().push(problem);
        }
        for problem in
            troubles.into_iter().chain(self.recovery.members.shortfalls(groups, !self.has_had_fault))
        {
            if problems.iter().all(|other| *other != problem && (other.0.is_none() || other.0 != problem.0)) {
                problems.push(problem);
            }
        }
        problems
    }

    /// Whether the successor of a member's pod may run in another slot. The orchestrator then answers for it.
    pub(super) fn may_change_slots(&self, node: usize) -> bool {
        self.shared.is_in_pod(node) && self.shared.members[node].class != NodeClass::Data
            || self.shared.main_of(node).is_some()
    }

    /// Says why a member does not count as running, in words that follow its name.
    fn absence(&self, node: usize) -> Option<String> {
        let member = &self.shared.members[node];
        let now = self.shared.linux.now();
        let restarts = self.recovery.members.restarts.get(&node);
        let real = self.programs.get(&node);
        let is_service = member.class == NodeClass::Service;
        if let Some(restarts) = restarts.filter(|restarts| restarts.is_looping(now)) {
            // A service that succeeds again and again is a periodic job.
            // The words of this problem become the name of a cause, which users have stored in their accepted risks.
            let how = restarts.exit.map(|exit| format!(", last with {exit}")).unwrap_or_default();
            return (!is_service || restarts.exit != Some(Exit::Code(0)))
                .then(|| format!("keeps restarting: it has ended {} times{how}", restarts.ends));
        }
        let awaits_next_round = || {
            real.is_some_and(|real| real.exit == Some(Exit::Code(0)))
                && self.is_container(node)
                && !crate::Startup::state(self, node).is_finished
        };
        let should_run = match is_service {
            _ if self.may_change_slots(node) => false,
            true => self.recovery.members.services.contains(&node) && !awaits_next_round(),
            false => member.starts_at < self.shared.now(),
        };
        let how = real.and_then(|real| real.exit).map(|exit| Sentence::HasEnded.with(&[&exit]));
        (should_run && !member.is_up).then(|| format!("is not running{}", how.unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_needs_as_many_fit_members_as_at_the_start() {
        let mut members = Members::default();
        let mut is_first = true;
        let unfit = |node: usize| Some((Some(node), "is unhealthy".to_owned()));
        let mut shortfalls = |states: Vec<Option<Problem>>| {
            members.shortfalls([("db".to_owned(), states)].into(), std::mem::take(&mut is_first))
        };
        assert_eq!(shortfalls(vec![None, unfit(1)]), []);
        assert_eq!(shortfalls(vec![None, None]), []);
        assert_eq!(shortfalls(vec![unfit(0), None]), []);
        assert_eq!(shortfalls(vec![unfit(0), unfit(1)]).len(), 2);
        assert_eq!(shortfalls(Vec::new()), [(None, "db has only 0 of its 1 pods".to_owned())]);
    }

    #[test]
    fn a_member_that_kept_ending_must_outlive_its_longest_start() {
        let restarts = |ends, longest| Restarts { ends, longest: longest * SECOND, ..Restarts::default() };
        assert!(!restarts(1, 1).is_looping(0));
        assert!(restarts(2, 1).is_looping(9 * SECOND) && !restarts(2, 1).is_looping(10 * SECOND));
        assert!(restarts(2, 30).is_looping(59 * SECOND) && !restarts(2, 30).is_looping(60 * SECOND));
    }
}
