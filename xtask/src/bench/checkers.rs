//! Benchmarks the checkers against recorded times of Porcupine, and against the cost of the runs that they check.

use super::figure::{Bar, Table, median};
use super::{Bench, Error, speed};
use crate::bench::histories::Extent;
use cpu_time::ThreadTime;
use firedrill_engine::run::{Detail, measure as judge, run};
use firedrill_engine::scenario::Loaded;
use std::io::Write;

/// Judging a run may take this share of the CPU time of run and judging together.
const SHARE_MAX: f64 = 20.0;

pub(super) fn measure<W: Write>(bench: &Bench<'_>, table: &mut Table<W>) -> Result<(), Error> {
    table.heading(&format!(
        "judging as a share of a kernel run's CPU time, measurement included (median of {} runs)",
        bench.runs
    ))?;
    for name in speed::names() {
        let loaded = speed::one(bench, name)?;
        table.figure(name, share(&loaded, bench.runs), "%", Bar::AtMost(SHARE_MAX))?;
    }
    table.heading("checkers")?;
    let memory_command = vec![std::env::current_exe()?.into(), "bench".into(), "--memory-of".into()];
    let extent = Extent { large: bench.large, proof: bench.proof, only: None, memory_command };
    let met = crate::bench::histories::run(&mut table.out, &extent)?;
    table.judged("the checkers", met);
    Ok(())
}

/// Median over the seeds 1..=`runs`, in percent.
fn share(loaded: &Loaded, runs: u64) -> f64 {
    let one = |seed| {
        let began = ThreadTime::now();
        let outcome = run(&loaded.scenario, seed, &Detail::default());
        let ran = began.elapsed().as_secs_f64();
        judge(&loaded.scenario, &outcome.records);
        let both = began.elapsed().as_secs_f64();
        100.0 * (both - ran) / both
    };
    median((1..=runs).map(one).collect())
}
