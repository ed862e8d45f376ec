//! Measures the share of weaknesses that `new` and the standard drills catch, on pairs of a weak and a fixed deployment.

mod catch;
mod pairs;
mod program;

use crate::bench::Error;
use crate::bench::figure::{Bar, Table};
use crate::bench::programs::children_seconds;
use catch::Drill;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::files::TemporaryFolder;
use firedrill_reports::text::printable;
use pairs::{Defect, Deployment};
use program::{Half, Program, Stop};
use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};

const TARGET_PERCENT: f64 = 95.0;

/// The options of the section `defects`.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
pub struct DefectOptions {
    /// `defects`: the folder of the deployments. Default: xtask/bench/defects.
    #[arg(long, value_name = "DIR")]
    defects: Option<PathBuf>,
    /// `defects`: only the pairs whose names, such as etcd/no-fsync, contain this text.
    #[arg(long, value_name = "TEXT", value_delimiter = ',')]
    defect: Vec<String>,
    /// `defects`: only the pairs of this batch.
    #[arg(long, value_name = "NAME")]
    batch: Option<String>,
    /// `defects`: only the drills whose names begin with this text.
    #[arg(long, value_name = "TEXT", value_delimiter = ',')]
    drill: Vec<String>,
    /// `defects`: keep the drills and their results in this folder, and reuse the results of the fixed deployments there.
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// The paths of `--images`.
    #[arg(skip)]
    pub image_paths: Vec<PathBuf>,
    /// Whether missing images are downloaded.
    #[arg(skip)]
    pub pulls_images: bool,
}

pub(super) fn measure(
    options: &DefectOptions,
    other: Option<&Path>,
    table: &mut Table<impl Write>,
) -> Result<(), Error> {
    let deployments = selected(options)?;
    let program = Program::new(other, options)?;
    let temporary = TemporaryFolder::new("bench")?;
    let root = std::path::absolute(options.keep.as_deref().unwrap_or(temporary.path()))?;
    let began = children_seconds()?;
    let mut batches: BTreeMap<&str, Vec<bool>> = BTreeMap::new();
    for deployment in &deployments {
        let Deployment { name, batch, servers, about, .. } = deployment;
        table.heading(&printable(&format!("{name} ({}; batch {batch}): {about}", servers.join(", "))))?;
        let caught = measure_pairs(&program, deployment, &root.join(name), &mut table.out)?;
        batches.entry(batch).or_default().extend(caught);
    }
    table.heading("Weaknesses that the standard drills caught")?;
    for (batch, caught) in &batches {
        share(table, &format!("batch {batch}"), caught, Bar::None)?;
    }
    share(
        table,
        "all weaknesses",
        &batches.into_values().flatten().collect::<Vec<_>>(),
        Bar::AtLeast(TARGET_PERCENT),
    )?;
    Ok(table.figure("CPU time", children_seconds()? - began, "s", Bar::None)?)
}

fn share(table: &mut Table<impl Write>, what: &str, pairs: &[bool], bar: Bar) -> std::io::Result<()> {
    let caught = pairs.iter().filter(|caught| **caught).count();
    let percent = 100.0 * caught as f64 / pairs.len() as f64;
    table.figure(&format!("{what}, {caught} of {}", pairs.len()), percent, "%", bar)
}

fn selected(options: &DefectOptions) -> Result<Vec<Deployment>, Error> {
    let root = options.defects.as_deref().unwrap_or(Path::new("xtask/bench/defects"));
    let mut deployments = pairs::read_all(root)?;
    let unknown = |what: String, mut known: Vec<String>| {
        known.compact_sort();
        known.dedup();
        Err(Error::BadInput(format!("{what}\n  help: choose from {}", known.join(", "))))
    };
    if let Some(batch) = &options.batch {
        let batches: Vec<String> = deployments.iter().map(|it| it.batch.clone()).collect();
        if !batches.contains(batch) {
            return unknown(format!("--batch: there is no batch `{batch}`"), batches);
        }
        deployments.retain(|deployment| deployment.batch == *batch);
    }
    let names_of =
        |it: &Deployment| it.defects.keys().map(|name| format!("{}/{name}", it.name)).collect::<Vec<_>>();
    let names: Vec<String> = deployments.iter().flat_map(names_of).collect();
    if names.is_empty() {
        let help = "give --defects a folder that has a folder with a defects.yaml for each deployment";
        return Err(Error::BadInput(format!("{} has no pairs\n  help: {help}", root.display())));
    }
    if let Some(text) = options.defect.iter().find(|text| !names.iter().any(|name| name.contains(*text))) {
        return unknown(format!("--defect: no name contains `{text}`"), names);
    }
    let is_chosen =
        |name: String| options.defect.is_empty() || options.defect.iter().any(|it| name.contains(it));
    for Deployment { name, defects, .. } in &mut deployments {
        defects.retain(|defect, _| is_chosen(format!("{name}/{defect}")));
    }
    deployments.retain(|deployment| !deployment.defects.is_empty());
    Ok(deployments)
}

/// Runs the fixed deployment and then each weak one. Returns for each weakness whether it was caught.
fn measure_pairs(
    program: &Program,
    deployment: &Deployment,
    folder: &Path,
    out: &mut impl Write,
) -> Result<Vec<bool>, Error> {
    let began = children_seconds()?;
    let fixed = match (Half { program, deployment, folder: folder.join("cured") }).run_all() {
        Ok(drills) => drills,
        Err(stop) => {
            let text =
                format!("no verdict, so each of its weaknesses counts as missed: {}", described(stop)?);
            print(out, "the fixed deployment", began, &text, &[])?;
            return Ok(vec![false; deployment.defects.len()]);
        }
    };
    let others = not_passed(&fixed);
    let text = format!("passes {} of {} drills", fixed.len() - others.len(), fixed.len());
    print(out, "the fixed deployment", began, &text, &others)?;
    let mut caught = Vec::new();
    for (name, defect) in &deployment.defects {
        let began = children_seconds()?;
        let weak = Half { program, deployment, folder: folder.join("weak").join(name) };
        let mut outcome = outcome_of(&weak, defect, &fixed)?;
        if !outcome.is_caught {
            outcome.notes.push(format!("{} ({})", defect.about.trim(), defect.source));
        }
        let text = format!("{} {}", if outcome.is_caught { "caught" } else { "MISSED" }, outcome.how);
        print(out, name, began, &text, &outcome.notes)?;
        caught.push(outcome.is_caught);
    }
    Ok(caught)
}

struct Outcome {
    is_caught: bool,
    how: String,
    notes: Vec<String>,
}

fn outcome_of(weak: &Half<'_>, defect: &Defect, fixed: &[Drill]) -> Result<Outcome, Error> {
    let files = defect.weaken(&weak.deployment.files).map_err(Error::BadInput)?;
    let results =
        weak.write_drills(&files).and_then(|names| weak.run_until_failure(catch::candidates(fixed, names)));
    let drills = match results {
        Ok(drills) => drills,
        Err(stop) => {
            let is_caught =
                matches!(&stop, Stop::Refused(error) if catch::names_cause(error, defect.cause.as_deref()));
            return Ok(Outcome { is_caught, how: format!("as {}", described(stop)?), notes: Vec::new() });
        }
    };
    let Some(failed) = drills.iter().find(|drill| drill.failed()) else {
        return Ok(Outcome {
            is_caught: false,
            how: format!("by {} drills", drills.len()),
            notes: not_passed(&drills),
        });
    };
    let is_new = fixed.iter().all(|drill| drill.name != failed.name);
    let notes = Vec::from_iter(is_new.then(|| "only the weak deployment has this drill".to_owned()));
    Ok(Outcome { is_caught: true, how: format!("by {}: {}", failed.name, failed.reasons.join("; ")), notes })
}

fn not_passed(drills: &[Drill]) -> Vec<String> {
    let line = |drill: &Drill| {
        let word = if drill.failed() { "fails" } else { "is inconclusive" };
        format!("{} {word}: {}", drill.name, drill.reasons.join("; "))
    };
    drills.iter().filter(|drill| !drill.passed()).map(line).collect()
}

fn described(stop: Stop) -> std::io::Result<String> {
    let text = match stop {
        Stop::Refused(error) => format!("`new` refused it: {error}"),
        Stop::Failed(text) => text,
        Stop::Io(error) => return Err(error),
    };
    Ok(text.lines().next().unwrap_or_default().to_owned())
}

fn print(out: &mut impl Write, name: &str, began: f64, text: &str, notes: &[String]) -> Result<(), Error> {
    writeln!(out, "  {name:<36} {:>6.1} s  {}", children_seconds()? - began, printable(text))?;
    for note in notes {
        writeln!(out, "      {}", printable(note))?;
    }
    Ok(out.flush()?)
}
