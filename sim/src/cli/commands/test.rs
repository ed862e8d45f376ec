//! Implements `firedrill test`, which finds the user's deployment, drills its real programs, and measures fixes.

use crate::cli::Cli;
use firedrill_containers::compose::default_files::COMPOSE_FILE;
use firedrill_containers::compose::settings::RESULTS;
use firedrill_workflow::advice::Depth;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::project::Project;
use firedrill_workflow::test_run::{Options, Results, TestRun};
use std::path::PathBuf;

/// Arguments of `test`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Compose files or manifests, their folder, or - for the standard input. Default: `files` of firedrill.yaml, or the deployment in this folder.
    #[arg(value_name = "FILE")]
    names: Vec<String>,
    /// Folder for results and reports.
    #[arg(long, value_name = "DIR", default_value = RESULTS)]
    out: PathBuf,
    /// Make every run, and use none that an earlier command has stored.
    #[arg(long, env = "FIREDRILL_NO_CACHE", value_parser = clap::builder::FalseyValueParser::new())]
    no_cache: bool,
    #[command(flatten)]
    options: Options,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    if !args.no_cache {
        firedrill_systems::backends::cache::open();
    }
    let mut options = args.options.clone();
    options.real.imply_real();
    options.compose.is_for_test = true;
    let project = Project::find(&args.names, &options.compose)?;
    let is_named_by_shell = args.names.is_empty() && std::env::var_os(COMPOSE_FILE).is_some();
    let test_run = TestRun {
        implied_names: if is_named_by_shell { project.files().to_vec() } else { Vec::new() },
        project,
        results: Results::Renewed(args.out.clone()),
        advice: advice(&options),
        options,
    };
    test_run.perform(&cli.scenarios)
}

/// Returns `None` if no fixes are measured. One part of a test run has too few results for that.
fn advice(options: &Options) -> Option<Depth> {
    if options.advise {
        Some(Depth::Thorough)
    } else if options.no_advice || options.partition.is_some() {
        None
    } else {
        Some(Depth::Brief)
    }
}
