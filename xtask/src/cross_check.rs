//! Implements `cargo xtask cross-check`, which runs scenarios on the kernel and on turmoil, and compares their verdicts and times.

use crate::page::Place;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Interrupt, build_id, cross_check};
use firedrill_engine::campaign::{cores, line_of, spread};
use firedrill_reports::result::CrossCheck;
use firedrill_reports::text::{count, plural};
use firedrill_workflow::exit::Exit;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::inputs::{seeds::SeedArgs, select};
use std::collections::BTreeMap;
use std::path::Path;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenarios, folders or patterns. Default: all but the known bugs.
    names: Vec<String>,
    #[command(flatten)]
    seeds: SeedArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Write the table into this Markdown file, such as xtask/calibration/cross-check.md.
    #[arg(long, value_name = "FILE")]
    table: Option<PathBuf>,
}

/// Each result goes to the table at once, so that a comparison of hours can end at any moment. A difference is inconclusive.
pub(crate) fn main(gallery: &Path, args: &Args) -> Result<Exit, Failure> {
    let threads = args.jobs.unwrap_or_else(cores);
    let table = args.table.as_deref();
    let mut exit = Exit::Holds;
    for job in &select::jobs(gallery, &args.names, args.seeds.chosen()?.as_ref(), Backend::Kernel)? {
        let name = &job.loaded.scenario.name;
        if let Err(why) = Backend::Turmoil.check_support(&job.loaded.scenario) {
            eprintln!("{name}: not cross-checked, {why}");
            continue;
        }
        let lines = spread(&job.seeds, threads, |seed| line_of(job, *seed));
        let check = cross_check(job, &lines, Backend::Turmoil, lines.len(), threads, &Interrupt::new(false))?;
        eprintln!(
            "{name}: {} of {} equal on turmoil, median recovery {} against {}, {} alike{}",
            count(check.agree as u64),
            plural(check.runs as u64, "verdict"),
            span(check.p50_here),
            span(check.p50_there),
            plural(check.close as u64, "seed"),
            if check.equal { "" } else { "  DIFFERENT" }
        );
        if let Some(path) = table {
            PLACE.renew(path, |table| with_row(table, name, &row(name, &check)))?;
        }
        if !check.equal {
            exit = Exit::Verdict(6);
        }
    }
    Ok(exit)
}

fn span(ms: Option<f64>) -> String {
    ms.map_or("none".to_owned(), |ms| format!("{ms:.0} ms"))
}

const PLACE: Place = Place("cross-checks");
const HEAD: &str = "\
| scenario | verdicts equal | median recovery, kernel | turmoil | apart | seeds within the margin | build |
|---|---|---|---|---|---|---|
";

/// The table with this scenario's row in its place, in order of names; the rows of others stay.
fn with_row(table: &str, name: &str, row: &str) -> String {
    let scenario = |row: &str| row.strip_prefix("| `")?.split('`').next().map(str::to_owned);
    let mut rows: BTreeMap<String, String> =
        table.lines().filter_map(|row| Some((scenario(row)?, row.to_owned()))).collect();
    rows.insert(name.to_owned(), row.to_owned());
    rows.into_values().fold(HEAD.to_owned(), |table, row| table + &row + "\n")
}

fn row(name: &str, check: &CrossCheck) -> String {
    let here = check.p50_here;
    let there = check.p50_there;
    let apart = match (here, there) {
        (Some(here), Some(there)) if here > 0.0 => format!("{:+.1} %", (there - here) / here * 100.0),
        _ => "-".to_owned(),
    };
    let verdict = if check.equal { apart } else { format!("**{apart}, differs**") };
    let CrossCheck { agree, runs, close, .. } = check;
    let engine = &build_id()[..build_id().len().min(8)];
    format!(
        "| `{name}` | {agree} of {runs} | {} | {} | {verdict} | {close} | `{engine}` |",
        span(here),
        span(there)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(p50_there: Option<f64>, equal: bool) -> CrossCheck {
        CrossCheck { runs: 30, agree: 30, p50_here: Some(200.0), p50_there, equal, ..CrossCheck::default() }
    }

    #[test]
    fn a_row_is_renewed_in_its_place_and_all_else_stays() {
        let page = "before\n<!-- cross-checks -->\n<!-- end of cross-checks -->\nafter\n";
        let put = |page: &str, name: &str, check: &CrossCheck| {
            PLACE.renewed(page, |table| with_row(table, name, &row(name, check))).expect("it has a place")
        };
        let first = put(page, "b/two", &check(Some(210.0), true));
        let both = put(&first, "a/one", &check(None, true));
        let renewed = put(&both, "b/two", &check(Some(190.0), false));
        assert!(renewed.starts_with("before\n") && renewed.ends_with("\nafter\n"));
        let rows: Vec<&str> = renewed.lines().filter(|line| line.starts_with("| `")).collect();
        assert_eq!(rows.len(), 2);
        assert!(rows[0].starts_with("| `a/one` | 30 of 30 | 200 ms | none | - |"), "{}", rows[0]);
        assert!(
            rows[1].starts_with("| `b/two` | 30 of 30 | 200 ms | 190 ms | **-5.0 %, differs** |"),
            "{}",
            rows[1]
        );
        assert_eq!(PLACE.renewed("no place", str::to_owned), None);
    }
}
