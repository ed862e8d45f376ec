//! Decides the order of a campaign's runs: one seed of every scenario first, and then the others with as few starts as possible.

use super::{Job, Task};
use crate::backends::{Backend, binary};
use firedrill_checkers::CompactSort;
use std::collections::{BTreeMap, VecDeque};

/// The standard drills that deployments and applications have failed most often. The order is a judgement, and changes no result.
const FAIL_MOST: [&str; 10] = [
    "long-cut",
    "process-killed",
    "machine-lost",
    "volume-lost",
    "all-restart",
    "frozen",
    "planned-restart",
    "switchover",
    "primary-read-only",
    "primary-silent",
];

/// Moves the first seed of each job to the front.
#[doc(hidden)]
pub fn breadth_first(jobs: &[Job], tasks: &mut [Task]) {
    let rank = |job: &Job| {
        let name = job.loaded.scenario.name.rsplit('/').next();
        FAIL_MOST.iter().position(|it| Some(*it) == name).unwrap_or(FAIL_MOST.len())
    };
    let own = Vec::from_iter(jobs.iter().map(rank).zip(0..));
    let is_real = |job: usize| jobs[job].backend == Backend::Binary;
    // Drills with the same first fault follow each other, because a run shares most with the one before it.
    let faults = Vec::from_iter(
        (0..jobs.len()).map(|at| is_real(at).then(|| binary::first_fault(&jobs[at].loaded.scenario))),
    );
    let leader = |at: usize| {
        let alike =
            (0..jobs.len()).filter(|other| *other == at || is_real(at) && faults[*other] == faults[at]);
        alike.map(|other| own[other]).min()
    };
    let places: Vec<(_, (usize, usize))> = (0..jobs.len()).map(|at| (leader(at), own[at])).collect();
    let is_first = |task: &Task| jobs[task.job].seeds.first() == Some(&task.seed);
    let by_start = |task: &Task| (start_of(jobs, task), task.seed);
    tasks.compact_sort_by_key(|task| match (is_first(task), is_real(task.job)) {
        (true, _) => (false, None, Some(&places[task.job])),
        (false, true) => (true, Some(by_start(task)), Some(&places[task.job])),
        (false, false) => (true, None, None),
    });
}

fn start_of(jobs: &[Job], task: &Task) -> u64 {
    binary::seed_of_start(&jobs[task.job].loaded.scenario.system, task.seed)
}

/// Hands out the tasks of real programs. Every thread needs a start of its own, so it pays to give each another seed.
pub(super) struct Queue {
    /// The seed of each task's start.
    starts: Vec<u64>,
    /// The tasks that must begin in their order.
    first: std::ops::Range<usize>,
    groups: BTreeMap<u64, Group>,
}

#[derive(Default)]
struct Group {
    later: VecDeque<usize>,
    not_begun: usize,
    threads: usize,
}

impl Queue {
    /// Returns `None` for models, which have no starts.
    pub(super) fn of(jobs: &[Job], tasks: &[Task], first: usize) -> Option<Queue> {
        jobs.iter().all(|job| job.backend == Backend::Binary).then(|| {
            binary::expect_runs_of(jobs.iter().map(|job| &job.loaded.scenario));
            Queue::new(tasks.iter().map(|task| start_of(jobs, task)).collect(), first)
        })
    }

    fn new(starts: Vec<u64>, first: usize) -> Queue {
        let mut groups = BTreeMap::<u64, Group>::new();
        for (at, start) in starts.iter().enumerate() {
            let group = groups.entry(*start).or_default();
            group.not_begun += 1;
            group.later.extend((at >= first).then_some(at));
        }
        Queue { starts, first: 0..first, groups }
    }

    /// Returns the task for a thread that has done `last`, and the start that it leaves if no other task needs that.
    pub(super) fn next(&mut self, last: Option<usize>) -> Option<(usize, Option<u64>)> {
        let own = last.map(|at| self.starts[at]);
        if let Some(group) = own.and_then(|own| self.groups.get_mut(&own)) {
            group.threads -= 1;
        }
        let finished = own.filter(|own| !self.groups.contains_key(own));
        let at = self.first.next().or_else(|| {
            let free = || self.groups.iter().find(|(_, it)| it.threads == 0);
            let longest = || self.groups.iter().max_by_key(|(_, it)| it.later.len() / it.threads);
            let start = own.filter(|_| finished.is_none()).or_else(|| Some(*free().or_else(longest)?.0))?;
            self.groups.get_mut(&start)?.later.pop_front()
        })?;
        let group = self.groups.get_mut(&self.starts[at])?;
        group.threads += 1;
        group.not_begun -= 1;
        if group.not_begun == 0 {
            self.groups.remove(&self.starts[at]);
        }
        Some((at, finished))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_the_first_pass_each_thread_takes_a_start_of_its_own_and_then_helps_another() {
        let mut queue = Queue::new(vec![1, 1, 2, 2, 2, 2, 3, 3], 2);
        let mut last = [None; 2];
        let taken = [0, 1, 0, 1, 1, 0, 1, 0, 0].map(|thread| {
            let next = queue.next(last[thread]);
            last[thread] = next.map(|(at, _)| at);
            next
        });
        let expected =
            [(0, None), (1, None), (2, Some(1)), (6, Some(1)), (7, None), (3, None), (4, Some(3)), (5, None)];
        assert_eq!((&taken[..8], taken[8]), (&expected.map(Some)[..], None));
    }
}
