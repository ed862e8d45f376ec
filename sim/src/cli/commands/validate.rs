//! Implements `firedrill validate`, which finds errors in scenario files.

use crate::cli::support::{compose, select};
use crate::cli::{Cli, Exit, Failure};
use crate::scenario::{Loaded, load};
use firedrill_reports::text::printable;
use std::path::Path;

/// Arguments of `validate`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenarios, folders, files or patterns, or the files of a Compose project. Default: all but the known bugs.
    names: Vec<String>,
    /// Print each scenario with all defaults filled in.
    #[arg(long)]
    print: bool,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    if !args.print && !args.names.is_empty() && args.names.iter().all(|name| compose::is_file(name)) {
        return validate_project(&args.names);
    }
    let mut last = None;
    for path in select::paths(cli, &args.names)? {
        if let Err(failure) = validate(&path, args.print) {
            // The last one is told as the end of the program.
            if let Some(earlier) = last.replace(failure) {
                eprintln!("error: {earlier}\n");
            }
        }
    }
    last.map_or(Ok(Exit::Holds), Err)
}

/// Reads a Compose project without starting it.
fn validate_project(files: &[String]) -> Result<Exit, Failure> {
    let has_manifests = |file: &&String| {
        std::fs::read_to_string(file)
            .is_ok_and(|text| text.lines().any(|line| line.starts_with("apiVersion:")))
    };
    if let Some(file) = files.iter().find(has_manifests) {
        return Err(compose::needs_drills(file, "validate"));
    }
    let project = firedrill_compose::load(&firedrill_compose::Request {
        files: files.iter().map(Into::into).collect(),
        variables: compose::environment(),
        ..Default::default()
    })?;
    firedrill_engine::systems::compose::check_hints(&project)
        .map_err(|why| firedrill_import::Error::BadInput(printable(&why)))?;
    println!("{}: valid", printable(&files.join(", ")));
    let unset =
        project.unset_variables.iter().map(|name| format!("the variable {name} is not set, so it is empty"));
    for warning in unset.chain(project.not_honoured.iter().map(|item| format!("not simulated: {item}"))) {
        eprintln!("warning: {}", printable(&warning));
    }
    Ok(Exit::Holds)
}

fn validate(path: &Path, print: bool) -> Result<(), Failure> {
    let Loaded { scenario, path, .. } = load(path)?;
    scenario.remedied()?;
    if print {
        crate::cli::support::stdout::data(&(scenario.to_json() + "\n"));
        return Ok(());
    }
    println!("{}: valid", printable(&path));
    for warning in crate::campaign::warnings(&scenario) {
        eprintln!("{path}: warning: {warning}");
    }
    Ok(())
}
