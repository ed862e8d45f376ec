//! `firedrill museum`: every known bug is caught by its expectations, and gone with its remedy.

use super::progress::ProgressBar;
use super::{Cli, Exit, Failure, select};
use crate::backends::Backend;
use crate::campaign::{Job, cores, line_of, spread};
use crate::scenario::{Loaded, load_text};
use firedrill_checkers::expect::{self, Verdict};
use firedrill_checkers::measure::Measurement;
use firedrill_reports::text::printable;
use std::sync::Mutex;

/// Arguments of `museum`.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Known bugs or folders of them. Default: all.
    names: Vec<String>,
}

/// The result of one entry.
struct Shown {
    name: String,
    /// The software that has the bug, as the entry says.
    affects: String,
    complaint: Option<String>,
    cured: Option<bool>,
}

pub(super) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    let entries = select::museum(cli, &args.names)?;
    if entries.is_empty() {
        return Err(Failure::Nothing("the known bugs".to_owned()));
    }
    select::warn_if_shortened(&entries);
    let bar = Mutex::new((0, ProgressBar::new(entries.len() as f64)));
    let shown: Vec<Shown> = spread(&entries, cores(), |entry| {
        let shown = show(entry);
        let (done, bar) = &mut *bar.lock().expect("no thread panics while holding the lock");
        *done += 1;
        bar.advance(1.0, || format!("{done} of {} known bugs", entries.len()));
        shown
    });
    drop(bar);
    let mut bad = 0;
    for entry in &shown {
        let word = match (&entry.complaint, entry.cured) {
            (Some(_), _) => "MISSED",
            (None, Some(_)) => "caught, and gone with its fix",
            (None, None) => "caught (no fix exists)",
        };
        println!("{:<56} {word}", printable(&entry.name));
        if !entry.affects.is_empty() {
            println!("    affects {}", entry.affects);
        }
        if let Some(complaint) = &entry.complaint {
            println!("    {complaint}");
            bad += 1;
        }
    }
    println!("{} of {} known bugs reproduced", shown.len() - bad, shown.len());
    Ok(if bad == 0 { Exit::Holds } else { Exit::Verdict(8) })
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
    if entry.scenario.caught_by.is_empty() {
        return Err("`caught_by` is empty: add the expectations that show the bug".to_owned());
    }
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
        return Err("`expect` is empty: add what must hold with the fix".to_owned());
    }
    all_hold(&cured.scenario.expect, &runs).map_err(|text| format!("still fails with its fix: {text}"))?;
    match all_hold(&entry.scenario.caught_by, &runs) {
        Ok(()) => Err("the fix changes nothing: the bug still shows".to_owned()),
        Err(_) => Ok(Some(true)),
    }
}

/// Whether all these expectations hold; else what was measured for the first that does not.
fn all_hold(texts: &[String], runs: &[Measurement]) -> Result<(), String> {
    for text in texts {
        let judged = expect::parse(text).map_err(|error| error.to_string())?.judge(runs);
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
