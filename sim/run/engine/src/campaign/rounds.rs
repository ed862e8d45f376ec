//! Runs several jobs on the same seeds, for the commands that compare them.

use super::{Interrupt, Job, Progress, Task, beginnings, execute_alike};
use firedrill_contract::terms::CompactSort;
use firedrill_reports::result::RunLine;
use std::io;

/// Is told of each finished run, and may end the work with an error.
pub type OnRun<'a> = dyn FnMut(&RunLine) -> io::Result<()> + 'a;

/// The runs that some jobs have made so far.
pub struct Rounds<'a> {
    jobs: &'a [Job],
    threads: usize,
    interrupt: &'a Interrupt,
    /// The lines of each job, in the order of its seeds.
    pub lines: Vec<Vec<RunLine>>,
}

impl<'a> Rounds<'a> {
    pub fn new(jobs: &'a [Job], threads: usize, interrupt: &'a Interrupt) -> Self {
        Rounds { jobs, threads, interrupt, lines: vec![Vec::new(); jobs.len()] }
    }

    /// Brings the jobs at these positions to a number of seeds. Returns whether there was anything to run.
    ///
    /// # Errors
    /// `on_run` has failed.
    pub fn run(&mut self, chosen: &[usize], seeds: usize, on_run: &mut OnRun<'_>) -> io::Result<bool> {
        let tasks = self.missing(chosen, seeds);
        let mut collector = Collector { lines: &mut self.lines, on_run };
        execute_alike(self.jobs, &tasks, self.threads, self.interrupt, &mut collector)?;
        Ok(!tasks.is_empty())
    }

    /// The tasks go seed by seed, so that an interrupt leaves as many runs of one job as of another. Those of one seed that begin alike
    /// stand together, and share that beginning.
    fn missing(&self, chosen: &[usize], seeds: usize) -> Vec<Task> {
        let beginnings = beginnings(self.jobs);
        let mut tasks = Vec::new();
        for &job in chosen {
            let open = self.jobs[job].seeds.iter().enumerate().take(seeds).skip(self.lines[job].len());
            tasks.extend(open.map(|(round, &seed)| (round, Task { job, seed })));
        }
        tasks.compact_sort_by_key(|(round, task)| (*round, beginnings[task.job], task.job));
        tasks.into_iter().map(|(_, task)| task).collect()
    }
}

struct Collector<'a, 'b> {
    lines: &'a mut [Vec<RunLine>],
    on_run: &'a mut OnRun<'b>,
}

impl Progress for Collector<'_, '_> {
    fn done(&mut self, task: Task, line: RunLine) -> io::Result<()> {
        (self.on_run)(&line)?;
        self.lines[task.job].push(line);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backends::Backend;

    #[test]
    fn jobs_take_turns_so_that_an_interrupt_leaves_pairs() {
        let loaded = crate::scenario::load_text(r#"{"name": "a", "system": {"own": {}}}"#, "a.json").unwrap();
        let job = Job { loaded, seeds: vec![7, 9], own_seeds: false, backend: Backend::Kernel };
        let tasks = Rounds::new(&[job.clone(), job], 1, &Interrupt::default()).missing(&[0, 1], 2);
        let order: Vec<(usize, u64)> = tasks.iter().map(|task| (task.job, task.seed)).collect();
        assert_eq!(order, [(0, 7), (1, 7), (0, 9), (1, 9)]);
    }
}
