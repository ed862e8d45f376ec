//! Reads the results of an earlier test run from their folder.

use crate::exit::Failure;
use crate::results::keep::{capsule_name, shelf};
use crate::results::outputs::file_name;
use crate::seed_choice::Choice;
use clap::ValueEnum;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Job, Plan, Runs, build_id, open_runs, read_plan, warnings};
use firedrill_engine::scenario::load_recorded;
use firedrill_reports::result::{Campaign, StoredRun, Verdict};
use std::path::{Path, PathBuf};

/// The jobs of a stored campaign, all of them or those of its part.
pub fn planned_jobs(plan: &Plan) -> Result<Vec<Job>, Failure> {
    let mut jobs = Vec::new();
    for planned in &plan.jobs {
        let mut loaded = load_recorded(&planned.text, &planned.path)?;
        if plan.has_wide_risks() {
            crate::risks::accept::upgrade_stored(&mut loaded);
        }
        let backend = Backend::from_str(&planned.backend, true).unwrap_or_default();
        let seeds = if plan.part.is_some() { Vec::new() } else { planned.seeds.list(0)? };
        jobs.push(Job { loaded, seeds, own_seeds: planned.own_seeds, backend });
    }
    crate::inputs::select::must_have_distinct_names(
        jobs.iter().map(|job| (job.loaded.scenario.name.as_str(), job.loaded.path.as_str())),
    )?;
    match plan.part {
        Some(part) => Ok(part.take_planned(plan, &jobs)?),
        None => Ok(jobs),
    }
}

/// Returns the jobs of the campaign in a folder with the seeds that it has chosen, and that choice if it makes one.
pub fn stored_jobs(plan: &Plan, folder: &Path) -> Result<(Vec<Job>, Option<Choice>), Failure> {
    let mut jobs = planned_jobs(plan)?;
    let choice = Choice::stored(plan, folder)?;
    if let Some(choice) = &choice {
        choice.add_to(&mut jobs);
    }
    Ok((jobs, choice))
}

/// The contents of a campaign's folder.
pub struct Stored {
    pub jobs: Vec<Job>,
    pub runs: Runs,
    pub campaign: Campaign,
}

/// The campaign of a folder, judged again from its runs.
pub fn stored_campaign(folder: &Path) -> Result<Stored, Failure> {
    let plan = read_plan(folder)?;
    let (jobs, choice) = stored_jobs(&plan, folder)?;
    let mut runs = open_runs(folder, &jobs)?;
    let partial = !runs.missing(&jobs).is_empty() || choice.as_ref().is_some_and(|it| !it.chosen.is_complete);
    let mut campaign = crate::results::conclude::judge_campaign(&jobs, &mut runs, None)?;
    campaign.partial = partial;
    describe_stored(&mut campaign, &jobs, folder, &plan.engine);
    // The defaults of this build need not be those of runs that another build made.
    let described = || if plan.engine == build_id() { crate::cover::of(&jobs) } else { Default::default() };
    campaign.cover = crate::cover::stored(folder)?.unwrap_or_else(described);
    campaign.cover.seed_choice = choice.map(|choice| choice.chosen);
    crate::results::baseline::restore_comparison(folder, &mut campaign);
    if campaign.partial && campaign.exit() == 0 {
        campaign.exit = Some(Verdict::Inconclusive.exit());
    }
    Ok(Stored { jobs, runs, campaign })
}

/// Completes a campaign that was evaluated from the runs in a folder, which the build `engine` made.
pub fn describe_stored(campaign: &mut Campaign, jobs: &[Job], folder: &Path, engine: &str) {
    for (result, job) in campaign.scenarios.iter_mut().zip(jobs) {
        if engine != build_id() {
            result
                .summary
                .failures
                .iter_mut()
                .for_each(|it| firedrill_engine::campaign::RunDigest::name_build(it, engine));
            // They follow from the defaults of this build, which need not be those of the runs.
            let warnings = warnings(&job.loaded.scenario);
            result.summary.notes.retain(|note| !warnings.contains(note));
        }
    }
    add_capsules(campaign, folder);
    campaign.heading = crate::results::conclude::heading(engine, campaign);
}

/// Gives each failure its capsule, if the folder has one.
pub(super) fn add_capsules(campaign: &mut Campaign, folder: &Path) {
    for summary in campaign.scenarios.iter_mut().map(|result| &mut result.summary) {
        for failure in &mut summary.failures {
            let capsule = capsule_name(&summary.name, failure.seed);
            failure.capsule = folder.join(&capsule).is_file().then_some(capsule);
        }
    }
}

/// Lets the reports of a campaign draw the runs that are recorded in its folder.
pub fn add_recorded_runs(campaign: &mut Campaign, folder: &Path) {
    campaign.shelf = shelf(folder);
    for result in &mut campaign.scenarios {
        result.stored = outlines(folder, &result.summary.name);
    }
}

/// The recorded runs of a scenario without their records; a broken file is left out.
fn outlines(folder: &Path, scenario: &str) -> Vec<StoredRun> {
    let prefix = format!("{}-", file_name(scenario));
    let Ok(entries) = std::fs::read_dir(folder.join("records")) else { return Vec::new() };
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.compact_sort();
    let named = |path: &PathBuf| {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        let name = name.strip_suffix(".gz").unwrap_or(&name);
        let seed = name.strip_suffix(".json").and_then(|name| name.strip_prefix(&prefix));
        seed.is_some_and(|rest| rest.bytes().all(|b| b.is_ascii_digit()))
    };
    paths
        .iter()
        .filter(|path| named(path))
        .filter_map(|path| firedrill_engine::campaign::unpack_outline(&std::fs::read(path).ok()?).ok())
        .collect()
}
