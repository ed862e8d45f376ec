//! Implements `run --cross-check`, which repeats scenarios on turmoil, reports the results beside the kernel's, and
//! updates the comparison table in the docs.

use super::page::Place;
use crate::cli::Failure;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{ENGINE, Interrupt, Job, Runs, cross_check};
use firedrill_reports::result::{Campaign, CrossCheck, RunLine, Verdict};
use firedrill_reports::text::{count, plural};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::Ordering;

/// Compare so many seeds of each scenario; a difference makes it inconclusive. Each result goes to the table at once, so that a
/// comparison of hours can end at any moment.
pub(crate) fn check(
    jobs: &[Job],
    made: &mut Runs,
    campaign: &mut Campaign,
    runs: usize,
    threads: usize,
    table: Option<&Path>,
    interrupt: &Interrupt,
) -> Result<(), Failure> {
    for (at, (job, result)) in jobs.iter().zip(&mut campaign.scenarios).enumerate() {
        let name = &job.loaded.scenario.name;
        if let Err(why) = Backend::Turmoil.check_support(&job.loaded.scenario) {
            eprintln!("{name}: not cross-checked, {why}");
            continue;
        }
        let lines = made.of(at).collect::<std::io::Result<Vec<RunLine>>>()?;
        let check = cross_check(job, &lines, Backend::Turmoil, runs, threads, interrupt)?;
        if interrupt.load(Ordering::Relaxed) {
            return Ok(());
        }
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
            result.summary.notes.push("the kernel and turmoil disagree".to_owned());
            result.summary.worsen(Verdict::Inconclusive);
        }
        result.summary.cross_check = Some(check);
    }
    Ok(())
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
    let engine = &ENGINE[..ENGINE.len().min(8)];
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
