//! Decides the order of a campaign's runs: one seed of every scenario first, and then the others with as few starts as possible.
//!
//! A *start* is the start-up of a deployment's real programs. Several seeds share one, and their runs continue from its snapshot.
//! A start is named by its own seed.

use super::{Job, Task};
use crate::backends::{Backend, starts};
use firedrill_contract::terms::CompactSort;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// The place of a task in a campaign. The variants are in the order in which they run.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum TaskOrder {
    FirstSeed {
        job: JobOrder,
    },
    /// Models have no starts, so these tasks keep their order.
    LaterSeedOfModel,
    LaterSeedOfPrograms {
        start: u64,
        seed: u64,
        job: JobOrder,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct JobOrder {
    /// The best priority among the jobs with the same first fault.
    group: Priority,
    own: Priority,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    rank: usize,
    /// Jobs of equal rank keep the order of the command line.
    job: usize,
}

/// Moves the first seed of each job to the front, and sorts the other runs of real programs by their start.
/// `failure_rank` says how likely a job is to fail. Rank 0 runs first, and jobs without a rank run last.
pub fn breadth_first(jobs: &[Job], tasks: &mut [Task], failure_rank: &dyn Fn(&Job) -> Option<usize>) {
    let job_orders = order_jobs(jobs, failure_rank);
    tasks.compact_sort_by_key(|task| {
        let job = job_orders[task.job];
        if jobs[task.job].seeds.first() == Some(&task.seed) {
            TaskOrder::FirstSeed { job }
        } else if jobs[task.job].backend == Backend::Binary {
            TaskOrder::LaterSeedOfPrograms { start: start_of(jobs, task), seed: task.seed, job }
        } else {
            TaskOrder::LaterSeedOfModel
        }
    });
}

/// Drills with the same first fault follow each other, because a run shares most with the one before it.
fn order_jobs(jobs: &[Job], failure_rank: &dyn Fn(&Job) -> Option<usize>) -> Vec<JobOrder> {
    let mut priorities = Vec::new();
    let mut best_by_first_fault = BTreeMap::<u64, Priority>::new();
    for (index, job) in jobs.iter().enumerate() {
        let own = Priority { rank: failure_rank(job).unwrap_or(usize::MAX), job: index };
        // Models share nothing between runs, so they belong to no group.
        let first_fault = (job.backend == Backend::Binary).then(|| starts::first_fault(&job.loaded.scenario));
        if let Some(first_fault) = first_fault {
            let best = best_by_first_fault.entry(first_fault).or_insert(own);
            *best = own.min(*best);
        }
        priorities.push((own, first_fault));
    }
    let with_group = |(own, first_fault): (Priority, Option<u64>)| JobOrder {
        group: first_fault.map_or(own, |first_fault| best_by_first_fault[&first_fault]),
        own,
    };
    priorities.into_iter().map(with_group).collect()
}

fn start_of(jobs: &[Job], task: &Task) -> u64 {
    starts::seed_of(&jobs[task.job].loaded.scenario.system, task.seed)
}

/// Hands out the tasks of real programs. Two threads cannot use one snapshot at the same time, so each thread gets a start
/// of its own if possible, and stays with it.
pub(super) struct StartQueue {
    /// The start of each task.
    starts: Vec<u64>,
    /// The remaining tasks of those that must begin in their order, whatever their start is.
    in_order: Range<usize>,
    /// The starts that have tasks which have not begun.
    needed: BTreeMap<u64, NeededStart>,
}

#[derive(Default)]
struct NeededStart {
    /// Its tasks that have not begun, without those that are handed out in order.
    free_tasks: VecDeque<usize>,
    /// The number of all its tasks that have not begun.
    tasks_left: usize,
    /// The number of threads whose present task has this start.
    threads: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Assignment {
    pub(super) task: usize,
    /// The start of the thread's previous task, if no task that is still to begin needs its snapshots.
    pub(super) finished_start: Option<u64>,
}

/// A start that has threads, and tasks that have not begun.
pub(super) struct BusyStart {
    pub(super) start: u64,
    pub(super) threads: usize,
    pub(super) tasks: Vec<usize>,
}

impl StartQueue {
    /// The first `in_order` tasks begin in their order. Returns `None` if any job runs a model, which has no starts.
    pub(super) fn of(jobs: &[Job], tasks: &[Task], in_order: usize) -> Option<StartQueue> {
        if jobs.iter().any(|job| job.backend != Backend::Binary) {
            return None;
        }
        starts::expect_runs_of(jobs.iter().map(|job| &job.loaded.scenario));
        Some(StartQueue::new(tasks.iter().map(|task| start_of(jobs, task)).collect(), in_order))
    }

    fn new(starts: Vec<u64>, in_order: usize) -> StartQueue {
        assert!(in_order <= starts.len(), "only tasks that exist can begin in order");
        let mut needed = BTreeMap::<u64, NeededStart>::new();
        for (task, start) in starts.iter().enumerate() {
            let start = needed.entry(*start).or_default();
            start.tasks_left += 1;
            if task >= in_order {
                start.free_tasks.push_back(task);
            }
        }
        StartQueue { starts, in_order: 0..in_order, needed }
    }

    /// Returns the next task for a thread that has just completed the task `previous`, or `None` if all tasks have begun.
    /// If the start of `previous` has no tasks left, the thread goes to `suggested_start`.
    pub(super) fn next(
        &mut self,
        previous: Option<usize>,
        suggested_start: Option<u64>,
    ) -> Option<Assignment> {
        // The thread leaves its start. It prefers that start again if tasks still need it.
        let mut preferred_start = suggested_start.filter(|start| self.needed.contains_key(start));
        let mut finished_start = None;
        if let Some(previous) = previous {
            let start = self.starts[previous];
            if let Some(needed) = self.needed.get_mut(&start) {
                assert!(needed.threads > 0, "a thread is counted from the beginning of its task");
                needed.threads -= 1;
                preferred_start = Some(start);
            } else {
                finished_start = Some(start);
            }
        }

        let task = match self.in_order.next() {
            Some(task) => task,
            None => {
                let start = preferred_start.or_else(|| self.start_most_in_need())?;
                self.take_free_task(start)
            }
        };
        self.begin(task);
        Some(Assignment { task, finished_start })
    }

    /// Returns the starts that a thread could join after the task `previous`, or `None` if it has other work.
    pub(super) fn starts_to_join(&self, previous: Option<usize>) -> Option<Vec<BusyStart>> {
        let can_stay = previous.is_some_and(|task| self.needed.contains_key(&self.starts[task]));
        if can_stay || !self.in_order.is_empty() || self.needed.values().any(|needed| needed.threads == 0) {
            return None;
        }
        let busy = |(start, needed): (&u64, &NeededStart)| BusyStart {
            start: *start,
            threads: needed.threads,
            tasks: Vec::from(needed.free_tasks.clone()),
        };
        Some(self.needed.iter().map(busy).collect())
    }

    /// Returns a start without a thread, or else the one with the most tasks for each of its threads.
    fn start_most_in_need(&self) -> Option<u64> {
        if let Some((start, _)) = self.needed.iter().find(|(_, needed)| needed.threads == 0) {
            return Some(*start);
        }
        let (start, _) =
            self.needed.iter().max_by_key(|(_, needed)| needed.free_tasks.len() / needed.threads)?;
        Some(*start)
    }

    fn take_free_task(&mut self, start: u64) -> usize {
        let needed = self.needed.get_mut(&start).expect("only a needed start is chosen");
        assert_eq!(needed.free_tasks.len(), needed.tasks_left, "all tasks that have an order have begun");
        needed.free_tasks.pop_front().expect("a start without tasks is removed")
    }

    fn begin(&mut self, task: usize) {
        let start = self.starts[task];
        let needed = self.needed.get_mut(&start).expect("a start stays until its last task begins");
        needed.threads += 1;
        needed.tasks_left -= 1;
        if needed.tasks_left == 0 {
            self.needed.remove(&start);
        }
    }
}

/// A thread that joins a start must boot the servers once more, which takes about as long as this many drills.
const RUNS_PER_BOOT: usize = 3;

/// Returns the start with the most wanted tasks for each thread, unless its threads finish before another one has booted.
pub(super) fn start_worth_joining(starts: &[BusyStart], is_wanted: &dyn Fn(usize) -> bool) -> Option<u64> {
    let backlog =
        |busy: &BusyStart| busy.tasks.iter().filter(|task| is_wanted(**task)).count() / busy.threads;
    let (runs, start) = starts.iter().map(|busy| (backlog(busy), busy.start)).max()?;
    (runs >= RUNS_PER_BOOT).then_some(start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_the_first_pass_each_thread_takes_a_start_of_its_own_and_then_helps_another() {
        let mut queue = StartQueue::new(vec![1, 1, 2, 2, 2, 2, 3, 3], 2);
        let mut last = [None; 2];
        let taken = [0, 1, 0, 1, 1, 0, 1, 0, 0].map(|thread| {
            let next = queue.next(last[thread], None);
            last[thread] = next.map(|next| next.task);
            next.map(|next| (next.task, next.finished_start))
        });
        let expected =
            [(0, None), (1, None), (2, Some(1)), (6, Some(1)), (7, None), (3, None), (4, Some(3)), (5, None)];
        assert_eq!((&taken[..8], taken[8]), (&expected.map(Some)[..], None));
    }

    #[test]
    fn a_thread_joins_a_start_only_for_enough_wanted_tasks() {
        let mut queue = StartQueue::new(vec![1, 2, 2, 2, 2, 2], 1);
        queue.next(None, None);
        assert!(queue.starts_to_join(Some(0)).is_none(), "the second start has no thread yet");
        queue.next(None, None);
        let busy = queue.starts_to_join(Some(0)).expect("only the second start is left");
        assert_eq!(start_worth_joining(&busy, &|task| task > 2), Some(2));
        assert_eq!(start_worth_joining(&busy, &|task| task > 3), None);
    }

    /// Orders two seeds of three jobs, of which `b` and `c` have a rank, and `a` and `c` the same first fault.
    fn ordered(backend: Backend) -> Vec<String> {
        let job = |(name, at): (&str, &str)| {
            let crash = serde_json::json!({"crash": {"target": "primary", "at": at}});
            let text = serde_json::json!({"name": name, "system": {"own": {"servers": ["data-1"]}}, "faults": [crash]});
            let loaded = crate::scenario::load_text(&text.to_string(), name).expect("the scenario is valid");
            Job { loaded, seeds: vec![1, 2], own_seeds: true, backend }
        };
        let jobs = [("a", "20s"), ("b", "21s"), ("c", "20s")].map(job);
        let mut tasks: Vec<Task> = (0..3).flat_map(|job| [1, 2].map(|seed| Task { job, seed })).collect();
        breadth_first(&jobs, &mut tasks, &|job| {
            ["c", "b"].iter().position(|name| *name == job.loaded.scenario.name)
        });
        tasks.iter().map(|task| format!("{}{}", jobs[task.job].loaded.scenario.name, task.seed)).collect()
    }

    #[test]
    fn first_seeds_run_in_the_order_of_their_ranks() {
        assert_eq!(ordered(Backend::Kernel), ["c1", "b1", "a1", "a2", "b2", "c2"]);
    }

    #[test]
    fn real_programs_with_the_same_first_fault_follow_each_other() {
        assert_eq!(ordered(Backend::Binary), ["c1", "a1", "b1", "c2", "a2", "b2"]);
    }
}
