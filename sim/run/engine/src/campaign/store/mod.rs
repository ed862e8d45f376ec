//! Manages the output folder of a campaign. Results are written as they arrive, so an interruption loses no finished
//! run and the campaign can be resumed.
//!
//! - `campaign.json` holds the plan: the scenarios with their text, the seeds, the backends and the build id.
//! - `runs.jsonl` has one line for each run. Lines are appended as runs end, and sorted when the campaign is over.
//! - `seeds.json` holds the seeds that were added to the plan because of the first results, if the command chose any.
//! - `cover.json` holds the parts of the reports' summary that are not results, such as the date.
//! - `fix.patch` holds the measured changes of the deployment's files, if there are any. `rollout.sh` and `rollout.patch` roll them out.
//! - The reports are the files in `REPORTS`, the style sheet `report.css`, and the pages in `scenarios/` and `timelines/`.
//! - `start-logs/` holds the logs of the programs in recorded runs that could not start or be simulated.
//! - `capsules/` and `records/` hold the failing and the worst runs. Records are JSON, compressed with gzip.
//! - `records/samples/` holds some of the other runs, or all of them with `--keep all`.
//! - `made/` holds runs that their seed cannot reproduce, until the campaign is over.
//! - `unfinished/` holds the same files for a new campaign, which replaces this one when all its runs are done.
//!
//! The folder may have other files too, anywhere. [`OutputFolder`] leaves them alone.

mod names;
mod unlisted;

pub(super) use names::Place;
pub use names::{COVER, PATCH, REPORTS, ROLLOUT_PATCH, ROLLOUT_SCRIPT, SEED_CHOICE, stem_of};

use super::made::MADE;
use super::{Job, MadeRuns, Plan, Runs};
use crate::files::{Content, FolderError, OutputFolder, State, beginning};
use firedrill_gallery::RUNS;
use firedrill_reports::result::RunLine;
use names::{ADVICE, PLAN, SUBFOLDERS, Subject};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

/// A campaign's folder.
pub struct Store {
    output: Arc<OutputFolder>,
    /// Where the campaign currently writes, and the path of that place.
    place: Place,
    folder: PathBuf,
    /// The files that this campaign has written.
    written: Mutex<BTreeSet<String>>,
    /// How the folder's previous campaign differs from this one, if it does.
    pub replaced: Option<String>,
}

/// The reason why a folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// The folder holds another campaign.
    #[error(
        "{path} contains another test run ({difference}); resume it with the same arguments, or name a new folder"
    )]
    Other { path: String, difference: String },
    /// The folder holds no campaign.
    #[error(
        "{path} contains no test run: {why}\n  help: `firedrill run --out` makes one, in a folder of its own"
    )]
    NoCampaign {
        path: String,
        /// What is missing or broken.
        why: String,
    },
}

impl Store {
    /// Locks a folder for a campaign, and changes nothing in it.
    ///
    /// # Errors
    /// Fails if the folder cannot be written or is in use, or if something of the user's has the name of a result.
    pub fn lock(folder: &Path) -> Result<Arc<OutputFolder>, StoreError> {
        let output = OutputFolder::open(folder)?;
        adopt_unlisted(&output);
        output.keep_visible_list();
        for place in Place::ALL {
            // The list has no digest of this file, because it grows.
            let runs = beginning(&place.below(folder).join(RUNS));
            if !runs.is_empty() && !["{\"run\"", "{\"scenario\""].iter().any(|start| runs.starts_with(start))
            {
                output.give_up(&place.of(RUNS));
            }
            names::fixed().try_for_each(|name| output.must_be_free(&place.of(name)))?;
            SUBFOLDERS.iter().try_for_each(|name| output.must_allow_subfolder(&place.of(name)))?;
        }
        Ok(Arc::new(output))
    }

    /// Begins a campaign in a [locked](Self::lock) folder, and returns it with the results of the campaign to resume.
    /// `jobs` are the jobs of the plan that this machine runs. If there is nothing to resume, a new campaign begins without
    /// results. It writes into `unfinished/` if the folder has earlier results, which stay until [`Self::replace_earlier`].
    ///
    /// # Errors
    /// Fails if the folder cannot be written, if a file of the user's has a name that one of these jobs may need, or if the
    /// campaign to resume is a different one.
    pub fn open(
        output: Arc<OutputFolder>,
        plan: &Plan,
        jobs: &[Job],
        resume: bool,
    ) -> Result<(Self, Runs), StoreError> {
        must_have_room(&output, jobs)?;
        let top = output.path().to_owned();
        if unfinished(&top).is_some() && !top.join(PLAN).exists() {
            // The process was killed while one campaign replaced the other, so finish the replacement.
            replace_campaign(&output)?;
        }
        let mut store = Store {
            output,
            place: Place::Top,
            folder: top.clone(),
            written: Mutex::default(),
            replaced: None,
        };

        if resume && let Some(place) = place_to_resume(&top, plan)? {
            store.move_to(place);
            let runs = Runs::open(&store.folder.join(RUNS), jobs, true);
            let runs = runs.map_err(|error| no_runs(&store.folder, &error))?;
            // The resumed command measures its own changes, or none.
            ADVICE.iter().try_for_each(|name| store.output.remove(&place.of(name)))?;
            return Ok((store, runs));
        }

        if top.join(PLAN).exists() {
            store.replaced = plan.difference(&read_plan(&top)?);
            // The results of an earlier campaign must survive if this one is interrupted.
            if fs::metadata(top.join(RUNS)).is_ok_and(|runs| runs.len() > 0) {
                store.move_to(Place::Unfinished);
            }
        }

        // The plan is written last, so a folder with a plan always has a results file.
        remove_campaign(&store.output, store.place)?;
        let runs = Runs::in_file(store.output.write_growing(&store.place.of(RUNS), |_| Ok(()))?);
        store.write_plan(plan)?;
        Ok((store, runs))
    }

    fn move_to(&mut self, place: Place) {
        self.place = place;
        self.folder = place.below(self.output.path());
    }

    /// Returns the folder that holds the campaign's files.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the folder that keeps an earlier campaign until this one is complete.
    pub fn earlier(&self) -> Option<&Path> {
        (self.place == Place::Unfinished).then(|| self.output.path())
    }

    /// Returns the storage for the full records of runs that are impossible or expensive to repeat.
    pub fn made_runs(&self) -> MadeRuns {
        MadeRuns(Some((self.output.clone(), self.place)))
    }

    /// Removes those records, once the ones worth keeping have been copied.
    ///
    /// # Errors
    /// Fails if a file cannot be removed.
    pub fn remove_made_runs(&self) -> Result<(), StoreError> {
        remove_from_subfolders(&self.output, self.place, is_made)
    }

    /// Replaces the earlier campaign with this one, which must be complete.
    ///
    /// # Errors
    /// Fails if a file operation fails. The next campaign in the folder then finishes the replacement.
    pub fn replace_earlier(&mut self) -> Result<(), StoreError> {
        if self.place == Place::Top {
            return Ok(());
        }
        self.move_to(Place::Top);
        replace_campaign(&self.output)
    }

    /// Rewrites the results file in the order of jobs and seeds, whatever the order in which the runs finished.
    ///
    /// # Errors
    /// Fails if a file operation fails. No results are lost in that case.
    pub fn put_in_order(&self, runs: &mut Runs, jobs: &[Job]) -> Result<(), StoreError> {
        runs.sort(jobs);
        if runs.is_in_order() {
            return Ok(());
        }
        let mut sorted = Runs::in_memory();
        self.output.write_growing(&self.place.of(RUNS), |file| {
            sorted = runs.copy_to(file.try_clone()?)?;
            Ok(())
        })?;
        *runs = sorted;
        Ok(())
    }

    /// Writes the plan to `campaign.json`.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write_plan(&self, plan: &Plan) -> Result<(), StoreError> {
        self.write(PLAN, Content::Exact(&serde_json::to_vec_pretty(plan).expect("a plan is JSON")))
    }

    /// Adds the path and advice on resuming to an error from storing a result.
    pub fn explained(&self, error: io::Error) -> io::Error {
        let folder = self.folder.display();
        let help = format!(
            "help: the results in {folder} are kept; free some space there and continue with --resume"
        );
        io::Error::new(error.kind(), format!("{folder}/{RUNS}: {error}\n  {help}"))
    }

    /// Writes one file of the campaign. A new name must be added to `names`, so that it is checked and removed.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, name: &str, content: Content<'_>) -> Result<(), StoreError> {
        self.output.write(&self.place.of(name), content)?;
        self.written().insert(name.to_owned());
        Ok(())
    }

    /// Lets [`remove_others`](Self::remove_others) also remove what has been written so far, unless it is written again.
    pub fn mark_as_provisional(&self) {
        self.written().clear();
    }

    /// Removes the recorded runs, pages and capsules of an earlier campaign, or from before a resume, which would be
    /// mistaken for results.
    ///
    /// # Errors
    /// Fails if a file cannot be removed.
    pub fn remove_others(&self) -> Result<(), StoreError> {
        let written = self.written();
        remove_from_subfolders(&self.output, self.place, |name| !written.contains(name) && !is_made(name))
    }

    fn written(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.written.lock().expect("no thread panics while holding the lock")
    }
}

/// Counts the files of campaigns that the folder's list lacks as Firedrill's, such as those of an earlier release.
pub fn adopt_unlisted(output: &OutputFolder) {
    Place::ALL.into_iter().for_each(|place| unlisted::adopt(output, place));
}

/// Refuses a file in a subfolder that is not Firedrill's, and whose name a run of these jobs may need.
fn must_have_room(output: &OutputFolder, jobs: &[Job]) -> Result<(), FolderError> {
    for place in Place::ALL {
        for name in SUBFOLDERS.iter().flat_map(|subfolder| output.names_in(&place.of(subfolder))) {
            let Some(subject) = place.within(&name).and_then(Subject::of) else { continue };
            if jobs.iter().any(|job| subject.is_of(&job.loaded.scenario.name)) {
                output.must_be_free(&name)?;
            }
        }
    }
    Ok(())
}

/// Replaces the folder's campaign with the unfinished one. The process may be killed between any two steps. The folder has
/// no plan until the replacement is done, and repeating the steps completes it.
fn replace_campaign(output: &OutputFolder) -> Result<(), StoreError> {
    let take = |name: &str| output.rename(&Place::Unfinished.of(name), name);
    if output.state(&Place::Unfinished.of(RUNS)) != State::Free {
        remove_campaign(output, Place::Top)?;
        take(RUNS)?;
    }
    for name in output.names_in(&Place::Unfinished.of(MADE)).iter().filter(|name| output.is_listed(name)) {
        Place::Unfinished.within(name).map_or(Ok(()), take)?;
    }
    take(PLAN)?;
    remove_campaign(output, Place::Unfinished)
}

/// Removes a campaign's files, starting with the plan.
fn remove_campaign(output: &OutputFolder, place: Place) -> Result<(), StoreError> {
    names::fixed().try_for_each(|name| output.remove(&place.of(name)))?;
    remove_from_subfolders(output, place, |_| true)
}

/// Removes those of a campaign's files in its subfolders whose names are `chosen`.
fn remove_from_subfolders(
    output: &OutputFolder,
    place: Place,
    chosen: impl Fn(&str) -> bool,
) -> Result<(), StoreError> {
    for name in output.listed() {
        if place.within(&name).is_some_and(|own| Subject::of(own).is_some() && chosen(own)) {
            output.remove(&name)?;
        }
    }
    Ok(())
}

fn is_made(name: &str) -> bool {
    Path::new(name).starts_with(MADE)
}

/// Returns the place of the newest campaign with this plan, or `None` if that has no results file or the folder has no
/// campaign. Fails if the folder holds only other campaigns.
fn place_to_resume(top: &Path, plan: &Plan) -> Result<Option<Place>, StoreError> {
    let mut other = None;
    for place in [Place::Unfinished, Place::Top] {
        let folder = place.below(top);
        if !folder.join(PLAN).exists() {
            continue;
        }
        match plan.difference(&read_plan(&folder)?) {
            // The process may have been killed before the first result.
            None => return Ok(folder.join(RUNS).exists().then_some(place)),
            Some(difference) => {
                let path = folder.display().to_string();
                other.get_or_insert(StoreError::Other { path, difference });
            }
        }
    }
    other.map_or(Ok(None), Err)
}

/// Reads the plan of a folder.
///
/// # Errors
/// Fails if the plan is missing or damaged.
pub fn read_plan(folder: &Path) -> Result<Plan, StoreError> {
    let path = folder.join(PLAN);
    let none = |why: String| StoreError::NoCampaign { path: folder.display().to_string(), why };
    let text = fs::read_to_string(&path).map_err(|error| none(format!("campaign.json: {error}")))?;
    Plan::read(&text).map_err(|error| none(format!("campaign.json: {error}")))
}

/// Returns the subfolder of a newer campaign that was interrupted or is still running, if there is one.
pub fn unfinished(folder: &Path) -> Option<PathBuf> {
    Some(Place::Unfinished.below(folder)).filter(|beside| beside.join(PLAN).exists())
}

/// Opens the results of a folder. A truncated last line is ignored.
///
/// # Errors
/// Fails if there is no results file, or if an earlier line is damaged.
pub fn open_runs(folder: &Path, jobs: &[Job]) -> Result<Runs, StoreError> {
    Runs::open(&folder.join(RUNS), jobs, false).map_err(|error| no_runs(folder, &error))
}

/// Reads all results of a folder into memory, in file order.
///
/// # Errors
/// Fails if there is no results file, or if a line before the last is damaged.
pub fn read_results(folder: &Path) -> Result<Vec<RunLine>, StoreError> {
    let file = File::open(folder.join(RUNS)).map_err(|error| no_runs(folder, &error))?;
    let read = firedrill_reports::json::read_lines(io::BufReader::new(file));
    Ok(read.map_err(|error| no_runs(folder, &error))?.lines)
}

fn no_runs(folder: &Path, error: &dyn std::fmt::Display) -> StoreError {
    StoreError::NoCampaign { path: folder.display().to_string(), why: format!("{RUNS}: {error}") }
}
