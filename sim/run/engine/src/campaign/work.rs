//! Runs tasks on worker threads, which take them from one queue and send the results back to the calling thread.

use super::order::Queue;
use super::{Job, lines_of, replay_command};
use crate::backends::activity;
use crate::run::beginning;
use firedrill_checkers::CompactSort;
use firedrill_reports::result::RunLine;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, mpsc};

/// One run to execute, given by a job index and a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Task {
    pub job: usize,
    pub seed: u64,
}

/// Returns the tasks for which `done` has no result.
pub fn remaining(tasks: &[Task], jobs: &[Job], done: &[RunLine]) -> Vec<Task> {
    let done: BTreeSet<(&str, u64)> = done.iter().map(|line| (line.scenario.as_str(), line.seed.0)).collect();
    let is_done = |task: &Task| done.contains(&(jobs[task.job].loaded.scenario.name.as_str(), task.seed));
    tasks.iter().filter(|task| !is_done(task)).copied().collect()
}

/// A flag that is set when the user interrupts the campaign.
pub type Interrupt = AtomicBool;

/// Receives the result of every finished run.
pub trait Progress {
    /// Handles the result of one run.
    ///
    /// # Errors
    /// Fails if the result cannot be stored, which ends the campaign.
    fn done(&mut self, task: Task, line: RunLine) -> std::io::Result<()>;
    /// Returns whether the campaign should stop early, for example after the first failure.
    fn enough(&self) -> bool {
        false
    }
    /// Returns whether results must arrive in task order. If not, no result waits for a slower run.
    fn in_order(&self) -> bool {
        true
    }
}

/// Executes all tasks on `threads` threads, and passes the results to `progress` on the calling thread. After an
/// interrupt, no new runs start. Those in progress are finished and reported, unless their real programs are stopped.
///
/// # Errors
/// Fails if `progress` cannot store a result.
pub fn execute(
    jobs: &[Job],
    tasks: &[Task],
    threads: usize,
    interrupt: &Interrupt,
    make: &(dyn Fn(&Job, u64) -> RunLine + Sync),
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let one = |tasks: &[Task], done: &mut Done<'_>| {
        done(make(&jobs[tasks[0].job], tasks[0].seed));
    };
    let work = Work { jobs, tasks, together: &|_| 1, make: &one, queue: None };
    work.execute(threads, interrupt, progress)
}

/// Works as [`execute`]. After the `first` tasks, each thread stays with one start of the real programs for as long as it can.
///
/// # Errors
/// Fails if `progress` cannot store a result.
#[doc(hidden)]
pub fn execute_by_start(
    jobs: &[Job],
    (tasks, first): (&[Task], usize),
    threads: usize,
    interrupt: &Interrupt,
    make: &(dyn Fn(&Job, u64) -> RunLine + Sync),
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let one = |tasks: &[Task], done: &mut Done<'_>| _ = done(make(&jobs[tasks[0].job], tasks[0].seed));
    let queue = Queue::of(jobs, tasks, if progress.in_order() { tasks.len() } else { first }).map(Mutex::new);
    Work { jobs, tasks, together: &|_| 1, make: &one, queue }.execute(threads, interrupt, progress)
}

/// Executes tasks whose runs on the kernel may be identical until the first fault. Consecutive tasks with the same
/// prefix simulate it only once. The results equal those of separate runs.
///
/// # Errors
/// Fails if `progress` cannot store a result.
pub fn execute_alike(
    jobs: &[Job],
    tasks: &[Task],
    threads: usize,
    interrupt: &Interrupt,
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let beginnings = beginnings(jobs);
    // Limit the size of a group, so that every thread gets work even if all runs share a prefix.
    let share = tasks.len().div_ceil(threads.max(1)).max(1);
    let together = |tasks: &[Task]| {
        let alike =
            |task: &&Task| task.seed == tasks[0].seed && beginnings[task.job] == beginnings[tasks[0].job];
        tasks.iter().take(share).take_while(alike).count()
    };
    let make = |tasks: &[Task], done: &mut Done<'_>| {
        let group: Vec<&Job> = tasks.iter().map(|task| &jobs[task.job]).collect();
        lines_of(&group, tasks[0].seed, done);
    };
    Work { jobs, tasks, together: &together, make: &make, queue: None }.execute(threads, interrupt, progress)
}

/// Returns a group number for each job. Jobs have the same number if their runs are identical until the first fault.
pub fn beginnings(jobs: &[Job]) -> Vec<usize> {
    let mut known = BTreeMap::new();
    let number = |(at, job): (usize, &Job)| *known.entry(beginning(&job.loaded.scenario)).or_insert(at);
    jobs.iter().enumerate().map(number).collect()
}

/// A callback that takes the line of a run and returns whether to continue.
type Done<'a> = dyn FnMut(RunLine) -> bool + 'a;

/// A function that executes some tasks and passes on each line as soon as it is ready.
type Make<'a> = dyn Fn(&[Task], &mut Done<'_>) + Sync + 'a;

/// The tasks of the workers, and the functions that execute them.
struct Work<'a> {
    jobs: &'a [Job],
    tasks: &'a [Task],
    /// Returns how many tasks from the front of the slice one worker takes as a group.
    together: &'a (dyn Fn(&[Task]) -> usize + Sync),
    make: &'a Make<'a>,
    /// Chooses the tasks, unless they are taken in their order.
    queue: Option<Mutex<Queue>>,
}

impl Work<'_> {
    fn execute(
        &self,
        threads: usize,
        interrupt: &Interrupt,
        progress: &mut dyn Progress,
    ) -> std::io::Result<()> {
        let tasks = self.tasks;
        let next = Mutex::new(0);
        let stop = AtomicBool::new(false);
        let (sender, results) = mpsc::sync_channel::<(usize, RunLine)>(256);
        std::thread::scope(|scope| {
            for _ in 0..threads.clamp(1, tasks.len().max(1)) {
                let sender = sender.clone();
                let next = &next;
                let stop = &stop;
                scope.spawn(move || {
                    let mut last = None;
                    while !interrupt.load(Ordering::Relaxed) && !stop.load(Ordering::Relaxed) {
                        let Some(group) = self.next(next, last) else { return };
                        last = Some(group.start);
                        let mut at = group.start;
                        let mut send = |line| {
                            // After an error the receiver is gone, and `stop` is set.
                            let _ = sender.send((at, line));
                            at += 1;
                            !interrupt.load(Ordering::Relaxed) && !stop.load(Ordering::Relaxed)
                        };
                        let made = catch_unwind(AssertUnwindSafe(|| (self.make)(&tasks[group], &mut send)));
                        if let Err(panic) = made {
                            if activity::is_stop(&*panic) {
                                return;
                            }
                            let Task { job, seed } = tasks[at];
                            eprintln!(
                                "internal error; reproduce it with: {}",
                                replay_command(&self.jobs[job], seed)
                            );
                            resume_unwind(panic);
                        }
                    }
                });
            }
            drop(sender);
            let ended = deliver(tasks, &results, &stop, progress);
            stop.store(true, Ordering::Relaxed);
            // Dropping the receiver unblocks the workers that wait for room in the channel.
            drop(results);
            ended
        })
    }

    /// Takes the next group of tasks from the queue, for a worker that has just done the task `last`.
    fn next(&self, next: &Mutex<usize>, last: Option<usize>) -> Option<Range<usize>> {
        if let Some(queue) = &self.queue {
            let (at, finished) = queue.lock().expect("no worker fails while it takes tasks").next(last)?;
            finished.into_iter().for_each(crate::backends::binary::drop_start);
            return Some(at..at + 1);
        }
        let mut next = next.lock().expect("no worker fails while it takes tasks");
        let from = *next;
        let left = self.tasks.get(*next..)?;
        *next += if left.is_empty() { return None } else { (self.together)(left) };
        Some(from..*next)
    }
}

/// Applies `work` to every item on `threads` threads, and returns the results in the order of the items.
pub fn spread<T: Sync, R: Send>(items: &[T], threads: usize, work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let worker = || {
        let mut own = Vec::new();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(at) else { return own };
            own.push((at, work(item)));
        }
    };
    let mut all: Vec<(usize, R)> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(worker)).collect();
        let ended: Vec<_> = workers.into_iter().map(|worker| worker.join()).collect();
        ended.into_iter().flat_map(|own| own.unwrap_or_else(|panic| resume_unwind(panic))).collect()
    });
    all.compact_sort_by_key(|(at, _)| *at);
    all.into_iter().map(|(_, result)| result).collect()
}

/// Returns the number of threads that this machine can run in parallel.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Passes results to `progress`. If it wants them in order, early results are buffered.
fn deliver(
    tasks: &[Task],
    results: &mpsc::Receiver<(usize, RunLine)>,
    stop: &AtomicBool,
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let mut early = BTreeMap::new();
    let mut due = 0;
    for (at, line) in results {
        if !progress.in_order() {
            progress.done(tasks[at], line)?;
        } else {
            early.insert(at, line);
            while let Some(line) = early.remove(&due) {
                progress.done(tasks[due], line)?;
                due += 1;
            }
        }
        if progress.enough() {
            stop.store(true, Ordering::Relaxed);
            return Ok(());
        }
    }
    // After an interrupt, a run in the middle may be missing. The results after the gap are still delivered.
    for (at, line) in early {
        progress.done(tasks[at], line)?;
    }
    Ok(())
}
