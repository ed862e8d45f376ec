//! Implements `firedrill known-bugs`, which checks that every known bug is caught by its expectations and disappears
//! with its remedy.

mod fix;

use crate::cli::Cli;
use firedrill_checkers::expect::{Expectation, Verdict};
use firedrill_checkers::measure::Measurement;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Job, cores, judge, line_of, spread};
use firedrill_engine::scenario::{Loaded, Scenario, Seeds, load_text};
use firedrill_reports::text::{plural, printable};
use firedrill_simulator::activity;
use firedrill_workflow::console::progress::ProgressBar;
use firedrill_workflow::console::signals;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::inputs::select;
use std::collections::BTreeMap;
use std::sync::Mutex;

/// Arguments of `known-bugs`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Known bugs or folders of them. Default: all.
    names: Vec<String>,
    /// With --real, Firedrill looks for a bug in the real program. It exits with 0 if the bug occurs, and with 8 if it does not.
    #[command(flatten)]
    real: BackendArgs,
    /// Seeds for the real program. Default: the first 20 of each entry.
    #[arg(long)]
    seeds: Option<Seeds>,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
}

/// Seeds of an entry that the real program runs.
const REAL_RUNS: usize = 20;

/// An entry with this tag has a bug that only real programs show.
const REAL_ONLY: &str = "real-programs";

/// The result of one entry.
struct Shown {
    name: String,
    /// The software that has the bug, as the entry says.
    affects: String,
    complaint: Option<String>,
    cured: Option<bool>,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    let mut entries = select::museum(&cli.scenarios, &args.names)?;
    let threads = args.jobs.unwrap_or_else(cores).max(1);
    if args.real.for_search()? == Backend::Binary {
        return on_real_programs(entries, args, threads);
    }
    if args.seeds.is_some() {
        return Err(Failure::Usage(
            "the models run each entry's own seeds: leave --seeds out, or add --real".to_owned(),
        ));
    }
    let real_only =
        entries.extract_if(.., |entry| entry.scenario.tags.iter().any(|tag| tag == REAL_ONLY)).count();
    if real_only > 0 {
        eprintln!(
            "{} left out, which only the real program shows: add --real",
            plural(real_only as u64, "known bug")
        );
    }
    if entries.is_empty() {
        return Err(Failure::Nothing("the known bugs".to_owned()));
    }
    select::warn_if_shortened(&entries);
    let bar = Mutex::new((0, ProgressBar::new(entries.len() as f64)));
    let shown: Vec<Shown> = spread(&entries, threads, |entry| {
        let shown = show(entry);
        let (done, bar) = &mut *bar.lock().expect("no thread panics while holding the lock");
        *done += 1;
        bar.advance(1.0, || format!("{done} of {}", plural(entries.len() as u64, "known bug")));
        shown
    });
    drop(bar);
    let mut bad = 0;
    for (entry, loaded) in shown.iter().zip(&entries) {
        let word = match (&entry.complaint, entry.cured) {
            (Some(_), _) => "MISSED",
            (None, Some(_)) => "caught, and gone with its fix",
            (None, None) => "caught (no fix exists)",
        };
        println!("{:<56} {word}", printable(&entry.name));
        if !entry.affects.is_empty() {
            println!("    affects {}", entry.affects);
        }
        if let Some(fix) = fix::fix(&loaded.scenario) {
            println!("    fix: {}", printable(&fix));
        }
        if let Some(complaint) = &entry.complaint {
            println!("    {complaint}");
            bad += 1;
        }
    }
    println!(
        "{} of {} reproduced on a model; --real or --run tests a real server",
        shown.len() - bad,
        plural(shown.len() as u64, "known bug")
    );
    Ok(if bad == 0 { Exit::Holds } else { Exit::Verdict(8) })
}

/// Looks for each bug in the real program, which is the affected release or the fixed one.
fn on_real_programs(entries: Vec<Loaded>, args: &Args, threads: usize) -> Result<Exit, Failure> {
    // The real program's scenario has no quirks, so the fixes are read first.
    let fixes: BTreeMap<String, Option<String>> =
        entries.iter().map(|entry| (entry.scenario.name.clone(), fix::fix(&entry.scenario))).collect();
    let mut jobs = Vec::new();
    for mut loaded in entries {
        let mut seeds = args.seeds.as_ref().unwrap_or(&loaded.scenario.seeds).list(select::entropy())?;
        seeds.truncate(if args.seeds.is_some() { usize::MAX } else { REAL_RUNS });
        // Among all entries, those of another system are named as skipped below.
        args.real
            .apply_to(&mut loaded)
            .or_else(|error| if args.names.is_empty() { Ok(()) } else { Err(error) })?;
        jobs.push(Job { loaded, seeds, own_seeds: false, backend: Backend::Binary });
    }
    let mut exit = Exit::Holds;
    let jobs = select::skip_or_refuse_unsupported(jobs)?;
    let asked = signals::listen();
    for job in jobs {
        let scenario = &job.loaded.scenario;
        let bar = Mutex::new(ProgressBar::saying(job.seeds.len() as f64, scenario.name.clone()));
        let lines = spread(&job.seeds, threads, |seed| {
            let line = activity::unless_stopped(|| line_of(&job, *seed))?;
            bar.lock()
                .expect("no thread panics while holding the lock")
                .advance(1.0, || scenario.name.clone());
            Some(line)
        });
        drop(bar);
        let lines: Vec<_> = lines.into_iter().flatten().collect();
        let runs: Vec<Measurement> = lines.iter().map(|line| line.measurement.clone()).collect();
        if let Some(exit) = asked.exit()
            && runs.len() < job.seeds.len()
        {
            let shows = !runs.is_empty()
                && all_hold(&scenario.caught_by, &runs).and(must_name_its_signs(scenario)).is_ok();
            let so_far = if shows { ", in which the bug shows" } else { "" };
            let all = plural(job.seeds.len() as u64, "run");
            println!("{:<56} stopped after {} of {all}{so_far}", printable(&scenario.name), runs.len());
            return Ok(exit);
        }
        let is_weak = lines.iter().all(|line| line.inert || line.cut_short);
        let summary = judge(&job, lines).summary;
        let software = summary.programs.map(|programs| programs.software).unwrap_or_default();
        let caught = all_hold(&scenario.caught_by, &runs).and(must_name_its_signs(scenario));
        // Without a run whose faults all had their effect, the absence of a bug means nothing.
        let has_problems = runs.iter().any(|run| !run.problems().is_empty()) || is_weak && caught.is_err();
        let (word, code) = match &caught {
            _ if has_problems => ("cannot be looked for in", 6),
            Ok(()) => ("shows in", 0),
            Err(_) => ("does not show in", 8),
        };
        println!(
            "{:<56} {word} {} ({})",
            printable(&scenario.name),
            printable(&software),
            plural(summary.runs, "run")
        );
        let mut details: Vec<String> =
            scenario.affects.iter().map(|affected| format!("affects {affected}")).collect();
        if code == 0
            && let Some(Some(fix)) = fixes.get(&scenario.name)
        {
            details.push(format!("fix: {fix}"));
        }
        if !has_problems && let Err(why) = caught {
            details.push(why);
        }
        if has_problems || summary.inert > 0 {
            details.extend(summary.notes);
        }
        for line in details {
            println!("    {}", printable(&line));
        }
        if code != 0 && exit.code() != 6 {
            exit = Exit::Verdict(code);
        }
    }
    Ok(exit)
}

fn must_name_its_signs(scenario: &Scenario) -> Result<(), String> {
    match scenario.caught_by.is_empty() {
        true => Err("`caught_by` is empty: add the expectations that show the bug".to_owned()),
        false => Ok(()),
    }
}

fn show(entry: &Loaded) -> Shown {
    let name = entry.scenario.name.clone();
    let affects: Vec<String> = entry.scenario.affects.iter().map(ToString::to_string).collect();
    let affects = affects.join(", ");
    match caught(entry).and_then(|runs| clean(entry, &runs)) {
        Ok(cured) => Shown { name, affects, complaint: None, cured },
        Err(complaint) => Shown { name, affects, complaint: Some(complaint), cured: None },
    }
}

/// The bug must show: each line of `caught_by` holds over the entry's seeds. Gives their runs.
fn caught(entry: &Loaded) -> Result<Vec<Measurement>, String> {
    must_name_its_signs(&entry.scenario)?;
    let runs = runs_of(entry)?;
    all_hold(&entry.scenario.caught_by, &runs).map_err(|text| format!("not caught: {text}"))?;
    Ok(runs)
}

/// With the remedy every expectation holds, and the bug is gone. `None`: there is no remedy; then the expectations state the
/// bug's impact, and hold for the runs with it.
fn clean(entry: &Loaded, buggy: &[Measurement]) -> Result<Option<bool>, String> {
    let Some(cured) = entry.scenario.remedied().map_err(|error| error.to_string())? else {
        if !entry.scenario.tags.iter().any(|tag| tag == "hazard") {
            return Err("it has no `remedy`: add one, or the tag `hazard` if there is no fix".to_owned());
        }
        return match all_hold(&entry.scenario.expect, buggy) {
            Ok(()) => Ok(None),
            Err(text) => Err(format!("the impact differs from `expect`: {text}")),
        };
    };
    let cured = load_text(&cured.to_json(), &entry.path).map_err(|error| error.to_string())?;
    let runs = runs_of(&cured)?;
    if cured.scenario.expect.is_empty() {
        return Err("`expect` is empty: add the expectations that must pass with the fix".to_owned());
    }
    all_hold(&cured.scenario.expect, &runs).map_err(|text| format!("still fails with its fix: {text}"))?;
    match all_hold(&entry.scenario.caught_by, &runs) {
        Ok(()) => Err("the fix changes nothing: the bug still shows".to_owned()),
        Err(_) => Ok(Some(true)),
    }
}

/// Whether all these expectations hold; else what was measured for the first that does not.
fn all_hold(expectations: &[Expectation], runs: &[Measurement]) -> Result<(), String> {
    for expectation in expectations {
        let judged = expectation.judge(runs);
        if judged.verdict != Verdict::Ok {
            return Err(judged.text);
        }
    }
    Ok(())
}

fn runs_of(loaded: &Loaded) -> Result<Vec<Measurement>, String> {
    let seeds = loaded.scenario.seeds.list(0).map_err(|error| error.to_string())?;
    let job = Job { loaded: loaded.clone(), seeds, own_seeds: true, backend: Backend::Kernel };
    let lines: Vec<_> = job.seeds.iter().map(|seed| line_of(&job, *seed)).collect();
    if let Some(inert) = lines.iter().find(|line| line.inert) {
        return Err(format!("with seed {} a fault had no effect", inert.seed));
    }
    if let Some(short) = lines.iter().find(|line| line.cut_short) {
        return Err(format!("with seed {}, {}", short.seed, short.measurement.shortened.join("; ")));
    }
    Ok(lines.into_iter().map(|line| line.measurement).collect())
}
