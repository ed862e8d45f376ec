//! Runs tasks on worker threads, which take them from one queue and send the results back to the calling thread.
//!
//! A *start* is one boot of a deployment's real programs, up to the moment at which the load begins. It is kept as a snapshot,
//! from which the runs of several seeds continue. A start is identified by the seed with which it has booted.

use super::order::{StartQueue, start_worth_joining};
use super::{Job, lines_of, replay_command};
use crate::run::beginning;
use firedrill_contract::terms::CompactSort;
use firedrill_reports::result::RunLine;
use firedrill_simulator::activity;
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

/// Decides during a campaign which of its tasks run, and runs them. No decision may depend on the order of the calls.
pub trait Selection: Sync {
    /// Decides whether a task runs. It may wait for other runs, or start real programs.
    fn is_wanted(&self, task: Task) -> bool;
    /// Returns that decision if it is known without waiting.
    fn decision(&self, task: Task) -> Option<bool>;
    fn run(&self, task: Task) -> RunLine;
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
    execute_singly(jobs, tasks, Schedule::in_order(&|_| 1), threads, interrupt, make, progress)
}

/// Works as [`execute`], but avoids booting real programs again. The first `in_order` tasks begin in their order. After
/// those, each thread takes the tasks that continue from the same start (the snapshot of one boot) for as long as there
/// are any.
///
/// All tasks begin in their order if `progress` wants its results so, or if any job has another backend than `binary`.
///
/// # Errors
/// Fails if `progress` cannot store a result.
pub fn execute_by_start(
    jobs: &[Job],
    tasks: &[Task],
    in_order: usize,
    threads: usize,
    interrupt: &Interrupt,
    make: &(dyn Fn(&Job, u64) -> RunLine + Sync),
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let schedule = Schedule::by_start(jobs, tasks, in_order, progress);
    execute_singly(jobs, tasks, schedule, threads, interrupt, make, progress)
}

/// Works as [`execute_by_start`], but skips the tasks that `selection` does not want. Each task is decided only when its
/// turn comes, so no thread waits for the end of the first `in_order` tasks.
///
/// # Errors
/// Fails if `progress` cannot store a result.
pub fn execute_selected(
    jobs: &[Job],
    tasks: &[Task],
    in_order: usize,
    threads: usize,
    interrupt: &Interrupt,
    selection: &dyn Selection,
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let schedule = Schedule::by_start(jobs, tasks, in_order, progress);
    let run_batch = |batch: &[Task], report: &mut Report<'_>| {
        report(selection.run(batch[0]));
    };
    let pool =
        Pool { selection: Some(selection), ..Pool::new(jobs, tasks, &schedule, &run_batch, interrupt) };
    pool.execute(threads, progress)
}

/// Executes the tasks of a schedule whose batches have one task each.
fn execute_singly(
    jobs: &[Job],
    tasks: &[Task],
    schedule: Schedule<'_>,
    threads: usize,
    interrupt: &Interrupt,
    make: &(dyn Fn(&Job, u64) -> RunLine + Sync),
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let run_batch = |batch: &[Task], report: &mut Report<'_>| {
        debug_assert_eq!(batch.len(), 1);
        let Task { job, seed } = batch[0];
        report(make(&jobs[job], seed));
    };
    Pool::new(jobs, tasks, &schedule, &run_batch, interrupt).execute(threads, progress)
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
    // Limit the size of a batch, so that every thread gets work even if all runs share a prefix.
    let batch_max = tasks.len().div_ceil(threads.max(1)).max(1);
    let batch_size = |left: &[Task]| {
        let first = left[0];
        let is_alike =
            |task: &&Task| task.seed == first.seed && beginnings[task.job] == beginnings[first.job];
        left.iter().take(batch_max).take_while(is_alike).count()
    };
    let run_batch = |batch: &[Task], report: &mut Report<'_>| {
        let jobs_of_batch: Vec<&Job> = batch.iter().map(|task| &jobs[task.job]).collect();
        lines_of(&jobs_of_batch, batch[0].seed, report);
    };
    Pool::new(jobs, tasks, &Schedule::in_order(&batch_size), &run_batch, interrupt).execute(threads, progress)
}

/// Returns a group number for each job. Jobs have the same number if their runs are identical until the first fault.
pub fn beginnings(jobs: &[Job]) -> Vec<usize> {
    let mut known = BTreeMap::new();
    let number = |(at, job): (usize, &Job)| *known.entry(beginning(&job.loaded.scenario)).or_insert(at);
    jobs.iter().enumerate().map(number).collect()
}

/// Takes the line of a run, and returns whether to continue.
type Report<'a> = dyn FnMut(RunLine) -> bool + 'a;

/// Executes consecutive tasks, and reports each line as soon as it is ready.
type RunBatch<'a> = dyn Fn(&[Task], &mut Report<'_>) + Sync + 'a;

/// Returns how many tasks from the front of the slice one worker takes at once.
type BatchSize<'a> = dyn Fn(&[Task]) -> usize + Sync + 'a;

/// The index of a task, with the line of its run unless it was skipped.
type TaskResult = (usize, Option<RunLine>);

const NOT_POISONED: &str = "no worker fails while it takes tasks";

/// Workers wait when this many results are unread, so that a slow disk cannot fill the memory.
const UNREAD_RESULTS_MAX: usize = 256;

/// Decides which tasks a worker takes next.
enum Schedule<'a> {
    /// Each batch begins with the first task that no worker has taken.
    InOrder { next_task: Mutex<usize>, batch_size: &'a BatchSize<'a> },
    /// Each batch is one task. The first tasks go out in their order, and later a worker stays with its start if it can.
    ByStart(Mutex<StartQueue>),
}

impl<'a> Schedule<'a> {
    fn in_order(batch_size: &'a BatchSize<'a>) -> Self {
        Schedule::InOrder { next_task: Mutex::new(0), batch_size }
    }

    fn by_start(jobs: &[Job], tasks: &[Task], in_order: usize, progress: &dyn Progress) -> Self {
        // If the results must arrive in order, a task that begins early would only wait for those before it.
        let in_order = if progress.in_order() { tasks.len() } else { in_order };
        match StartQueue::of(jobs, tasks, in_order) {
            Some(queue) => Schedule::ByStart(Mutex::new(queue)),
            None => Schedule::in_order(&|_| 1),
        }
    }

    /// Returns the indices of the next tasks for a worker whose last batch began with the task `previous`, or `None` if
    /// all tasks have begun. By start, it also drops the snapshots of the previous start if no waiting task needs them.
    /// With `None` it drops nothing, so the last starts stay until they have been idle for a while or the process
    /// exits.
    fn next_batch(
        &self,
        tasks: &[Task],
        previous: Option<usize>,
        suggested_start: Option<u64>,
    ) -> Option<Range<usize>> {
        match self {
            Schedule::InOrder { next_task, batch_size } => {
                let mut next_task = next_task.lock().expect(NOT_POISONED);
                let first = *next_task;
                if first == tasks.len() {
                    return None;
                }
                *next_task += batch_size(&tasks[first..]);
                debug_assert!(
                    first < *next_task && *next_task <= tasks.len(),
                    "a batch has some of the tasks left"
                );
                Some(first..*next_task)
            }
            Schedule::ByStart(queue) => {
                let assignment = queue.lock().expect(NOT_POISONED).next(previous, suggested_start)?;
                // This waits for processes to exit, so it happens outside the lock.
                if let Some(start) = assignment.finished_start {
                    (crate::system::registry().drop_start)(start);
                }
                Some(assignment.task..assignment.task + 1)
            }
        }
    }
}

/// Everything that the worker threads share.
struct Pool<'a> {
    jobs: &'a [Job],
    tasks: &'a [Task],
    schedule: &'a Schedule<'a>,
    run_batch: &'a RunBatch<'a>,
    interrupt: &'a Interrupt,
    /// Without a selection, all tasks run.
    selection: Option<&'a dyn Selection>,
    /// Set when the calling thread takes no more results.
    is_closed: AtomicBool,
}

impl<'a> Pool<'a> {
    fn new(
        jobs: &'a [Job],
        tasks: &'a [Task],
        schedule: &'a Schedule<'a>,
        run_batch: &'a RunBatch<'a>,
        interrupt: &'a Interrupt,
    ) -> Self {
        Pool {
            jobs,
            tasks,
            schedule,
            run_batch,
            interrupt,
            selection: None,
            is_closed: AtomicBool::new(false),
        }
    }

    /// Starts at least one worker, and passes the results to `progress` on the calling thread. It returns when all
    /// workers have ended. If `progress` fails or has enough, the results of the runs still in progress are discarded.
    fn execute(&self, threads: usize, progress: &mut dyn Progress) -> std::io::Result<()> {
        let (sender, results) = mpsc::sync_channel(UNREAD_RESULTS_MAX);
        std::thread::scope(|scope| {
            for _ in 0..threads.min(self.tasks.len()).max(1) {
                let sender = sender.clone();
                scope.spawn(move || self.work(&sender));
            }
            // The results end when the last worker drops its sender.
            drop(sender);
            let delivered = deliver(self.tasks, &results, progress);
            self.is_closed.store(true, Ordering::Relaxed);
            // Dropping the receiver unblocks the workers that wait for room in the channel.
            drop(results);
            delivered
        })
    }

    fn should_continue(&self) -> bool {
        !self.interrupt.load(Ordering::Relaxed) && !self.is_closed.load(Ordering::Relaxed)
    }

    /// Returns a worker's next tasks, or `None` if it has no more work. Under a selection, a start has few runs, so a
    /// worker joins the start of another only if enough of its tasks are wanted.
    fn next_batch(&self, previous: Option<usize>) -> Option<Range<usize>> {
        let (Some(selection), Schedule::ByStart(queue)) = (self.selection, self.schedule) else {
            return self.schedule.next_batch(self.tasks, previous, None);
        };
        let busy_starts = || queue.lock().expect(NOT_POISONED).starts_to_join(previous);
        let by_known_decisions = |starts: &[_]| {
            start_worth_joining(starts, &|task| selection.decision(self.tasks[task]) == Some(true))
        };
        let Some(starts) = busy_starts() else { return self.schedule.next_batch(self.tasks, previous, None) };
        let start = by_known_decisions(&starts).or_else(|| {
            // The worker has nothing else to do, so it can wait for the open decisions.
            for task in starts.iter().flat_map(|busy| &busy.tasks) {
                activity::unless_stopped(|| selection.is_wanted(self.tasks[*task]))?;
            }
            by_known_decisions(&busy_starts()?)
        })?;
        self.schedule.next_batch(self.tasks, previous, Some(start))
    }

    /// Executes one batch after another on a worker thread, until none is left or the campaign stops. A run that a
    /// signal has stopped gives no result. Any other panic is passed on, after printing the command that reproduces it.
    fn work(&self, results: &mpsc::SyncSender<TaskResult>) {
        let mut previous = None;
        while self.should_continue() {
            let Some(batch) = self.next_batch(previous) else { return };
            previous = Some(batch.start);

            let mut current_task = batch.start;
            let mut report = |line| {
                // Sending fails only after the pool has closed, which the next line notices.
                let _ = results.send((current_task, Some(line)));
                current_task += 1;
                self.should_continue()
            };
            let ran = catch_unwind(AssertUnwindSafe(|| {
                if self.selection.is_none_or(|selection| selection.is_wanted(self.tasks[batch.start])) {
                    (self.run_batch)(&self.tasks[batch], &mut report);
                } else {
                    let _ = results.send((batch.start, None));
                }
            }));
            if let Err(panic) = ran {
                // A signal stops real programs by unwinding their run, which is no bug.
                if activity::is_stop(&*panic) {
                    return;
                }
                let Task { job, seed } = self.tasks[current_task];
                eprintln!("internal error; reproduce it with: {}", replay_command(&self.jobs[job], seed));
                resume_unwind(panic);
            }
        }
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

/// Passes results to `progress`, until the workers have ended or `progress` has enough. If it wants them in order, a result
/// waits for those of all earlier tasks.
fn deliver(
    tasks: &[Task],
    results: &mpsc::Receiver<TaskResult>,
    progress: &mut dyn Progress,
) -> std::io::Result<()> {
    let mut waiting = BTreeMap::new();
    let mut next_in_order = 0;
    for (task, line) in results {
        if progress.in_order() {
            debug_assert!(task >= next_in_order && !waiting.contains_key(&task), "each task has one result");
            waiting.insert(task, line);
            while let Some(line) = waiting.remove(&next_in_order) {
                if let Some(line) = line {
                    progress.done(tasks[next_in_order], line)?;
                }
                next_in_order += 1;
            }
        } else if let Some(line) = line {
            progress.done(tasks[task], line)?;
        }
        if progress.enough() {
            return Ok(());
        }
    }
    // After an interrupt, a run in the middle may be missing. The results after the gap are still delivered.
    for (task, line) in waiting {
        if let Some(line) = line {
            progress.done(tasks[task], line)?;
        }
    }
    Ok(())
}
