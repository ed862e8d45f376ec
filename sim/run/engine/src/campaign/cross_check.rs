//! Runs a scenario on a second backend, and checks that the verdicts and recovery times agree.
//!
//! A seed gives different runs on two backends because latencies differ, so the comparison uses failure rates and
//! medians. Faults and timers are drawn in the same way, though, and most seeds recover in the same time. The number of
//! such seeds is reported beside the verdict, because it reveals small differences that the medians of a few runs would
//! hide or invent.

use super::{Interrupt, Job, Progress, Task, execute, line_of};
use crate::backends::Backend;
use firedrill_checkers::stats::{Distribution, Rate, Sample};
use firedrill_reports::result::{CrossCheck, RunLine};

/// The number of one-way hops in a failover, approximately (queries, votes, SLAVEOF, INFO, and the client's path to the
/// new primary). The coarser backend rounds each hop by up to two ticks of 1 ms, and medians within that total count as
/// equal.
const HOPS: f64 = 12.0;
const TICK_MS: f64 = 1.0;
/// Medians also count as equal within this relative margin, if it is the larger one.
const MARGIN_SHARE: f64 = 0.03;
/// With fewer runs than this, medians are reported but do not affect the verdict.
const RUNS_FOR_TIMES: usize = 30;

/// Runs the first `runs` seeds of a job on the backend `there`, and compares the results with those in `here`. After an
/// interrupt, the comparison covers the runs that had already started.
pub fn cross_check(
    job: &Job,
    here: &[RunLine],
    there: Backend,
    runs: usize,
    threads: usize,
    interrupt: &Interrupt,
) -> std::io::Result<CrossCheck> {
    let there_lines = lines_of(&Job { backend: there, ..job.clone() }, runs, threads, interrupt)?;
    let failing = |lines: &[RunLine]| lines.iter().filter(|line| line.failed()).count() as u64;
    let same =
        |line: &&RunLine| here.iter().any(|other| other.seed == line.seed && other.failed() == line.failed());
    let agree = there_lines.iter().filter(same).count() as u64;
    let p50_here = median(here);
    let p50_there = median(&there_lines);
    let margin_ms = p50_here.map(|p50| (2.0 * TICK_MS * HOPS).max(p50 * MARGIN_SHARE));
    let close = |line: &&RunLine| {
        let other = here.iter().find(|other| other.seed == line.seed);
        match (other.and_then(recovery), recovery(line), margin_ms) {
            (Some(a), Some(b), Some(margin)) => (a - b).abs() <= margin,
            (a, b, _) => a == b,
        }
    };
    let close = there_lines.iter().filter(close).count() as u64;
    let rates_agree = overlap(
        Rate::new(failing(here), here.len() as u64),
        Rate::new(failing(&there_lines), there_lines.len() as u64),
    );
    let times_agree = match (p50_here, p50_there, margin_ms) {
        (Some(a), Some(b), Some(margin)) if there_lines.len() >= RUNS_FOR_TIMES => (a - b).abs() <= margin,
        (Some(_), Some(_), _) | (None, None, _) => true,
        _ => false,
    };
    Ok(CrossCheck {
        backend: there.name().to_owned(),
        runs: there_lines.len() as u64,
        agree,
        p50_here,
        p50_there,
        margin_ms,
        close,
        equal: rates_agree && times_agree,
    })
}

/// Runs the first `runs` seeds of a job and returns their results.
fn lines_of(job: &Job, runs: usize, threads: usize, interrupt: &Interrupt) -> std::io::Result<Vec<RunLine>> {
    struct Lines(Vec<RunLine>);
    impl Progress for Lines {
        fn done(&mut self, _: Task, line: RunLine) -> std::io::Result<()> {
            self.0.push(line);
            Ok(())
        }
    }
    let tasks: Vec<Task> = job.seeds.iter().take(runs).map(|&seed| Task { job: 0, seed }).collect();
    let mut lines = Lines(Vec::new());
    execute(std::slice::from_ref(job), &tasks, threads, interrupt, &line_of, &mut lines)?;
    Ok(lines.0)
}

fn overlap(a: Rate, b: Rate) -> bool {
    a.low <= b.high && b.low <= a.high
}

/// Returns the time until the first successful write in milliseconds, or `None` if there was none.
fn recovery(line: &RunLine) -> Option<f64> {
    line.measurement.rto.judged().filter(|span| !span.censored).map(|span| span.ms)
}

fn median(lines: &[RunLine]) -> Option<f64> {
    let spans = lines.iter().filter(|line| !line.inert).filter_map(|line| line.measurement.rto.judged());
    let all: Distribution = spans.map(|span| Sample { value: span.ms, censored: span.censored }).collect();
    all.quantile(500).filter(|quantile| !quantile.censored).map(|quantile| quantile.value)
}
