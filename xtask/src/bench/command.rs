//! Implements `cargo xtask bench`, which measures every performance figure that the project promises and compares it with
//! its target. The benchmarks are in the crate `firedrill-bench`.

use crate::bench::{Bench, Section};
use clap::ValueEnum;
use firedrill_engine::backends::Backend;
use firedrill_engine::scenario::Loaded;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::inputs::select;
use std::path::Path;

/// Arguments of `bench`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The sections to measure. Default: all but `programs`, `drills`, `bugs`, `defects` and `causes`.
    #[arg(value_enum)]
    sections: Vec<Section>,
    /// `speed`: the number of runs for each figure, of which the median counts.
    #[arg(long, default_value_t = 9)]
    runs: u64,
    /// `programs`: the real program. Default: redis-server.
    #[arg(long, value_name = "PROGRAM")]
    run: Option<String>,
    /// `programs` and `drills`: an earlier build of firedrill, which makes the same runs. `defects`: the build to measure.
    #[arg(long, value_name = "PROGRAM")]
    against: Option<std::path::PathBuf>,
    #[command(flatten)]
    images: firedrill_workflow::inputs::images::ImageArgs,
    /// `speed` and `programs`: these scenarios in place of the usual ones. `causes`: the scenarios to profile.
    #[arg(long, value_name = "SCENARIO")]
    scenario: Vec<String>,
    /// `checkers`: also check histories of 10^7 operations.
    #[arg(long)]
    large: bool,
    /// `checkers`: compare this many small random histories of each kind with the definition.
    #[arg(long, default_value_t = 0, value_name = "COUNT")]
    proof: u64,
    /// `fuzz`: the number of inputs for each parser.
    #[arg(long, default_value_t = 1_000_000, value_name = "COUNT")]
    inputs: u64,
    #[command(flatten)]
    bugs: crate::bench::BugOptions,
    #[command(flatten)]
    defects: crate::bench::DefectOptions,
    /// Measure only the memory that checking this history takes. `checkers` uses this option to get a fresh process.
    #[arg(long, hide = true, value_name = "FILE")]
    memory_of: Option<std::path::PathBuf>,
}

pub(crate) fn main(gallery: &Path, args: &Args) -> Result<Exit, Failure> {
    if let Some(file) = &args.memory_of {
        crate::bench::histories::memory::print(file, &mut std::io::stdout())?;
        return Ok(Exit::Holds);
    }
    // Real programs start only if the command line asks for them.
    let usual = Section::value_variants().iter().filter(|section| {
        ![Section::Drills, Section::Bugs, Section::Defects, Section::Causes].contains(section)
            && (**section != Section::Programs || args.run.is_some())
    });
    let sections: Vec<Section> =
        if args.sections.is_empty() { usual.copied().collect() } else { args.sections.clone() };
    check_options(args, &sections)?;
    let mut defects = args.defects.clone();
    defects.image_paths = args.images.images.clone();
    defects.pulls_images = args.images.pull;
    let mut real = BackendArgs::new(Some(Backend::Binary), args.run.clone());
    real.images.clone_from(&args.images);
    real.images.apply();
    let bench = Bench {
        gallery,
        scenarios: if args.scenario.is_empty() {
            Vec::new()
        } else {
            select::scenarios(gallery, &args.scenario)?
        },
        runs: args.runs,
        large: args.large,
        proof: args.proof,
        inputs: args.inputs,
        prepare_programs: &|loaded: &mut Loaded| Ok(real.prepare(loaded)?),
        read_campaign: &|folder: &Path| {
            Ok(firedrill_workflow::results::stored::stored_campaign(folder)?.campaign)
        },
    };
    let other = args.against.as_deref();
    let out = std::io::stdout();
    let is_met = bench
        .measure(&sections, other, &args.bugs, &defects, out)
        .map_err(|error| Failure::BadInput(error.to_string()))?;
    Ok(if is_met { Exit::Holds } else { Exit::Verdict(3) })
}

/// Refuses an option that none of the sections reads.
fn check_options(args: &Args, sections: &[Section]) -> Result<(), Failure> {
    let lacks = |readers: &[Section]| !sections.iter().any(|section| readers.contains(section));
    let mistake = if args.against.is_some() && lacks(&[Section::Programs, Section::Drills, Section::Defects])
    {
        "--against needs the section `programs`, `drills` or `defects`"
    } else if args.bugs != Default::default() && lacks(&[Section::Bugs]) {
        "--servers, --bug, --budget, --shrink-budget, --search-seed and --strategy need the section `bugs`"
    } else if args.defects != Default::default() && lacks(&[Section::Defects]) {
        "--defects, --defect, --batch and --keep need the section `defects`"
    } else {
        return Ok(());
    };
    Err(Failure::Usage(mistake.to_owned()))
}
