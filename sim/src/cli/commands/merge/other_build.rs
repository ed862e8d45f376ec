//! Merges parts that another build of Firedrill made. This build cannot repeat their runs, so the merged folder gets only the
//! capsules and recorded runs that the parts have.

use firedrill_engine::campaign::{Job, PACKED, Runs, SAMPLE, Store, build_id, runs_to_keep};
use firedrill_engine::files::Content;
use firedrill_reports::result::Campaign;
use firedrill_reports::result::cover::Cover;
use firedrill_reports::text::plural;
use firedrill_workflow::console::format::Format;
use firedrill_workflow::cover;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::results::conclude::{self, Outputs, write_campaign};
use firedrill_workflow::results::keep::capsule_name;
use firedrill_workflow::results::outputs::{file_name, warn_of_stored_passwords};
use firedrill_workflow::results::stored::{add_recorded_runs, describe_stored};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The digest of each scenario's settings in its first run, with the folder of that run. The digest includes a build's
/// defaults, so this build cannot compute it.
#[derive(Default)]
pub(super) struct SettingsOfParts(BTreeMap<String, (String, PathBuf)>);

impl SettingsOfParts {
    /// Rejects a part with a run whose settings differ from those of the runs so far.
    pub(super) fn must_agree(&mut self, folder: &Path, jobs: &[Job], runs: &mut Runs) -> Result<(), Failure> {
        let path = folder.join("runs.jsonl");
        for at in 0..jobs.len() {
            for line in runs.of(at) {
                let line = line
                    .map_err(|error| Failure::BadInput(format!("{} is damaged: {error}", path.display())))?;
                let first = || (line.scenario_hash.clone(), path.clone());
                let (digest, other) = self.0.entry(line.scenario.clone()).or_insert_with(first);
                if *digest != line.scenario_hash {
                    return Err(Failure::BadInput(format!(
                        "{}: seed {} of {} was run with other settings than its first run in {}\n  help: restore the file, \
                         or run this part again",
                        path.display(),
                        line.seed,
                        line.scenario,
                        other.display()
                    )));
                }
            }
        }
        Ok(())
    }
}

/// Returns the cover that the parts have stored. One made now would describe the defaults of this build.
pub(super) fn cover(parts: &[PathBuf], jobs: &[Job]) -> Result<Cover, Failure> {
    match parts.iter().any(|part| part.join(firedrill_engine::campaign::COVER).exists()) {
        true => cover::of_parts(parts, jobs),
        false => Ok(Cover::default()),
    }
}

/// Writes the reports of the merged campaign and prints its results, without making any run.
pub(super) fn conclude(
    outputs: &Outputs<'_>,
    jobs: &[Job],
    runs: &mut Runs,
    campaign: &mut Campaign,
    store: &Store,
    engine: &str,
) -> Result<(), Failure> {
    let left_out = copy_runs(outputs, runs, campaign, store)?;
    describe_stored(campaign, jobs, store.folder(), engine);
    let mut drawn = campaign.clone();
    add_recorded_runs(&mut drawn, store.folder());
    write_campaign(store, &drawn.reproducible())?;
    store.remove_others()?;
    let pictures = match left_out {
        0 => String::new(),
        _ => format!(
            "; the report leaves out the pictures of {} that no part has recorded",
            plural(left_out, "run")
        ),
    };
    eprintln!(
        "note: build {engine} made the parts, and this is {}, in which a replay may differ{pictures}",
        build_id()
    );
    warn_of_stored_passwords(jobs);
    if outputs.format == Format::Human {
        println!("report   {}", store.folder().join("report.html").display());
    }
    conclude::conclude(outputs, jobs, runs, campaign, None)
}

/// Copies the capsules and recorded runs that the whole campaign keeps. Returns the number of runs that its report would
/// draw and that no part has.
fn copy_runs(outputs: &Outputs<'_>, runs: &Runs, campaign: &Campaign, store: &Store) -> Result<u64, Failure> {
    let find = |name: &str| outputs.parts.iter().find_map(|part| std::fs::read(part.join(name)).ok());
    let mut left_out = 0;
    for (at, summary) in campaign.scenarios.iter().map(|result| &result.summary).enumerate() {
        for name in summary.failures.iter().map(|failure| capsule_name(&summary.name, failure.seed)) {
            if let Some(bytes) = find(&name) {
                store.write(&name, Content::Exact(&bytes))?;
            }
        }
        for (seed, why) in runs_to_keep(&runs.seeds(at), summary, outputs.keep) {
            let file = format!("{}-{seed}{PACKED}", file_name(&summary.name));
            let drawn = format!("records/{file}");
            let sample = format!("records/samples/{file}");
            let found = if why == SAMPLE { find(&drawn).or_else(|| find(&sample)) } else { find(&drawn) };
            match found {
                Some(bytes) => {
                    store.write(if why == SAMPLE { &sample } else { &drawn }, Content::Exact(&bytes))?
                }
                None => left_out += u64::from(why != SAMPLE),
            }
        }
    }
    Ok(left_out)
}
