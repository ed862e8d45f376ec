//! Measures how long a report over many stored runs takes, including reading the runs, evaluating them again and
//! rendering the page.

use super::figure::{Bar, Table};
use super::{Bench, Error};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Job, Part, Plan, Store, line_of};
use firedrill_engine::files::TemporaryFolder;
use firedrill_reports::Report;
use firedrill_reports::html::Html;
use firedrill_reports::result::{RunLine, Seed};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

const RUNS: u64 = 20_000;
const SECONDS: f64 = 5.0;
/// What machines of a cluster send back, and what may be spent on it.
const MANY: u64 = 1_000_000;
const PARTS: usize = 4;
const MANY_SECONDS: f64 = 60.0;
const MANY_MEBIBYTES: f64 = 300.0;
const SMALL_SCENARIO: &str = "raft/leader-killed";

const SCENARIO: &str = "sentinel/primary-crash";

pub(super) fn measure<W: Write>(bench: &Bench<'_>, table: &mut Table<W>) -> Result<(), Error> {
    table.heading("reports")?;
    let temporary = TemporaryFolder::new("bench")?;
    let folder = temporary.path().join("bench");
    let measured = store_runs(bench, &folder).and_then(|()| make_report(bench, &folder));
    std::fs::remove_dir_all(&folder)?;
    let what = format!("{RUNS} stored runs to a page");
    table.figure(&what, measured?, "s of CPU", Bar::AtMost(SECONDS))?;
    let measured = merge_many(bench, &folder);
    let (seconds, mebibytes) = measured?;
    table.figure("1,000,000 runs in 4 parts merged and reported", seconds, "s", Bar::AtMost(MANY_SECONDS))?;
    table.figure("their peak memory", mebibytes, "MiB", Bar::AtMost(MANY_MEBIBYTES))?;
    Ok(())
}

/// How long `merge` and then `report` take, and the larger peak of the two.
#[expect(clippy::disallowed_methods, reason = "this measures real time")]
fn merge_many(bench: &Bench<'_>, folder: &Path) -> Result<(f64, f64), Error> {
    let loaded = super::speed::one(bench, SMALL_SCENARIO)?;
    let job = Job { loaded, seeds: (1..=MANY).collect(), own_seeds: false, backend: Backend::Kernel };
    let made: Vec<RunLine> = (1..=10).map(|seed| line_of(&job, seed)).collect();
    let all = [job];
    let parts: Vec<PathBuf> = (1..=PARTS).map(|number| folder.join(format!("part-{number}"))).collect();
    for (at, path) in parts.iter().enumerate() {
        let part = Part { number: at + 1, of: PARTS };
        let own = part.take(&all);
        let (_claim, mut runs) = Store::open(Store::lock(path)?, &Plan::of(&all, Some(part)), &own, false)?;
        for seed in &own[0].seeds {
            runs.append(0, &varied(&made[*seed as usize % made.len()], *seed))?;
        }
    }
    let out = folder.join("all");
    let run = |command: &str, paths: &[&Path]| -> std::io::Result<f64> {
        let mut child = Command::new(std::env::current_exe()?);
        child.arg(command).args(paths).stdout(Stdio::null()).stderr(Stdio::null());
        super::memory::watch(&mut child.spawn()?)
    };
    let paths: Vec<&Path> = parts.iter().map(PathBuf::as_path).chain([Path::new("--out"), &out]).collect();
    let began = Instant::now();
    let peaks = [run("merge", &paths)?, run("report", &[&out])?];
    Ok((began.elapsed().as_secs_f64(), peaks[0].max(peaks[1])))
}

/// A run under another seed, with times of its own: what is equal takes no memory.
fn varied(line: &RunLine, seed: u64) -> RunLine {
    let mut line = RunLine { seed: Seed(seed), ..line.clone() };
    let more = (seed * 7_919 % 1_000_003) as f64 / 1_000.0;
    let m = &mut line.measurement;
    let rto = &mut m.rto;
    let clients = &mut m.clients;
    for span in [
        &mut rto.first,
        &mut rto.stable,
        &mut rto.read,
        &mut rto.write_gap,
        &mut rto.weighted_mean,
        &mut rto.redundancy,
        &mut clients.no_answer,
        &mut clients.longest_wait,
    ] {
        span.iter_mut().for_each(|span| span.ms = ((span.ms + more) * 1_000.0).round() / 1_000.0);
    }
    for value in [
        &mut rto.phases.detect,
        &mut rto.phases.elect,
        &mut rto.phases.promote,
        &mut rto.phases.redirect,
        &mut m.load.write_p50_ms,
        &mut m.load.write_p99_ms,
        &mut m.cost.messages_per_write,
        &mut m.cost.bytes_per_write,
        &mut m.cost.write_amplification,
    ] {
        value.iter_mut().for_each(|value| *value += more);
    }
    line
}

/// A folder as a campaign leaves it. A few runs are made, and stored again under other seeds.
fn store_runs(bench: &Bench<'_>, folder: &std::path::Path) -> Result<(), Error> {
    let loaded = super::speed::one(bench, SCENARIO)?;
    let job = Job { loaded, seeds: (1..=RUNS).collect(), own_seeds: false, backend: Backend::Kernel };
    let made: Vec<RunLine> = (1..=10).map(|seed| line_of(&job, seed)).collect();
    let jobs = std::slice::from_ref(&job);
    let (_claim, mut runs) = Store::open(Store::lock(folder)?, &Plan::of(jobs, None), jobs, false)?;
    for seed in 1..=RUNS {
        runs.append(0, &RunLine { seed: Seed(seed), ..made[seed as usize % made.len()].clone() })?;
    }
    Ok(())
}

fn make_report(bench: &Bench<'_>, folder: &std::path::Path) -> Result<f64, Error> {
    let began = cpu_time::ThreadTime::now();
    let campaign = (bench.read_campaign)(folder).map_err(Error::Program)?;
    let read: u64 = campaign.scenarios.iter().map(|scenario| scenario.summary.runs).sum();
    if read != RUNS {
        return Err(Error::BadInput(format!("{read} of {RUNS} stored runs were read back")));
    }
    Html.write(&campaign, &mut std::io::sink())?;
    Ok(began.elapsed().as_secs_f64())
}
