//! Manages the output folder of a campaign. Results are written as they arrive, so an interruption loses no finished
//! run and the campaign can be resumed.
//!
//! - `campaign.json` holds the plan: the scenarios with their text, the seeds, the backends and the build id.
//! - `runs.jsonl` has one line for each run. Lines are appended as runs end, and sorted when the campaign is over.
//! - `seeds.json` holds the seeds that were added to the plan because of the first results, if the command chose any.
//! - `cover.json` holds the parts of the reports' summary that are not results, such as the date.
//! - `fix.patch` holds the measured changes of the deployment's files, if there are any.
//! - The reports are the files in `REPORTS`, the style sheet `report.css`, and the pages in `scenarios/` and `timelines/`.
//! - `start-logs/` holds the logs of the programs in recorded runs that could not start or be simulated.
//! - `capsules/` and `records/` hold the failing and the worst runs. Records are JSON, compressed with gzip.
//! - `records/samples/` holds some of the other runs, or all of them with `--keep all`.
//! - `made/` holds runs that their seed cannot reproduce, until the campaign is over.
//! - `unfinished/` holds the same files for a new campaign, which replaces this one when all its runs are done.

use super::made::MADE;
use super::{Job, MadeRuns, PACKED, Plan, Runs};
use crate::files::replace;
use crate::gallery::RUNS;
use firedrill_reports::result::RunLine;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// A campaign's folder.
pub struct Store {
    /// The folder to which the campaign currently writes.
    folder: PathBuf,
    /// The folder of an earlier campaign, which this one replaces when it is complete.
    earlier: Option<PathBuf>,
    /// Files that this campaign wrote.
    written: Mutex<BTreeSet<PathBuf>>,
    /// How the folder's previous campaign differs from this one, if it does.
    pub replaced: Option<String>,
    /// The lock on the folder, which is held while the campaign writes. Two campaigns in one folder would mix their
    /// results.
    _claim: File,
}

/// The file that holds the campaign's plan.
const PLAN: &str = "campaign.json";

/// The file with the [`firedrill_reports::result::cover::Cover`] of the reports.
#[doc(hidden)]
pub const COVER: &str = "cover.json";

/// The file with the [`firedrill_reports::result::seed_choice::SeedChoice`] of a campaign that chooses its seeds.
#[doc(hidden)]
pub const SEED_CHOICE: &str = "seeds.json";

/// The file with the measured changes of the deployment's files.
const PATCH: &str = "fix.patch";

/// The subfolder in which a campaign starts if the folder already has results.
const UNFINISHED: &str = "unfinished";

/// The file names of a campaign's reports.
pub const REPORTS: [&str; 7] = [
    "summary.json",
    "report.html",
    "report.md",
    "junit.xml",
    "report.txt",
    "annotations.txt",
    "code-quality.json",
];

/// The subfolders for capsules, recorded runs and pages, each with the suffix of its files.
const FOLDERS: [(&str, &str); 6] = [
    ("capsules", ".json"),
    ("records/samples", PACKED),
    ("records", PACKED),
    ("scenarios", ".html"),
    // Users may have folders of these names, so the suffixes are unusual ones.
    ("timelines", ".timeline.html"),
    ("start-logs", ".start.log"),
];

/// The reason why a folder cannot be used. The program then exits with code 74.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A file operation failed.
    #[error(
        "cannot {what} {path}: {source}\n  help: name another folder with --out, or free some space there"
    )]
    Io { what: &'static str, path: String, source: io::Error },
    /// The folder holds another campaign.
    #[error(
        "{path} contains another test run ({difference}); resume it with the same arguments, or name a new folder"
    )]
    Other { path: String, difference: String },
    /// Another campaign is writing to the folder.
    #[error(
        "another test run is writing to {path}\n  help: wait until it has ended, or name another folder with --out"
    )]
    InUse { path: String },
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
    /// Locks the folder, and returns it with the results of the campaign to resume. `jobs` are the jobs of the plan
    /// that this machine runs. If there is nothing to resume, a new campaign begins without results. It writes into
    /// `unfinished/` if the folder has earlier results, which stay until [`Self::replace_earlier`].
    ///
    /// # Errors
    /// Fails if the folder cannot be written or is in use, or if the campaign to resume is a different one.
    pub fn open(folder: &Path, plan: &Plan, jobs: &[Job], resume: bool) -> Result<(Self, Runs), StoreError> {
        fs::create_dir_all(folder).map_err(|source| io_error("create", folder, source))?;
        let claim = lock_folder(folder)?;
        // A campaign that replaces another one lies in this subfolder until it is complete.
        let beside = folder.join(UNFINISHED);
        if beside.join(PLAN).exists() && !folder.join(PLAN).exists() {
            // The process was killed while one campaign replaced the other, so finish the replacement.
            replace_campaign(folder, &beside)?;
        }
        let mut store = Store {
            folder: folder.to_owned(),
            earlier: None,
            written: Mutex::default(),
            replaced: None,
            _claim: claim,
        };

        if resume && let Some(own) = folder_to_resume(&[&beside, folder], plan)? {
            let runs = Runs::open(&own.join(RUNS), jobs, true).map_err(|error| no_runs(own, &error))?;
            // The resumed command measures its own changes, or none.
            remove([own.join(PATCH)].into_iter())?;
            store.write_into(own, folder);
            return Ok((store, runs));
        }

        if folder.join(PLAN).exists() {
            store.replaced = plan.difference(&read_plan(folder)?);
            // The results of an earlier campaign must survive if this one is interrupted.
            let has_earlier_results = fs::metadata(folder.join(RUNS)).is_ok_and(|runs| runs.len() > 0);
            if has_earlier_results {
                store.write_into(&beside, folder);
                fs::create_dir_all(&beside).map_err(|source| io_error("create", &beside, source))?;
            }
        }

        // The plan is written last, so a folder with a plan always has a results file.
        remove_campaign(&store.folder)?;
        let results = store.folder.join(RUNS);
        let runs = Runs::create(&results).map_err(|source| io_error("write", &results, source))?;
        store.write_plan(plan)?;
        Ok((store, runs))
    }

    /// Puts the campaign's files into `own`. If that is not the folder that the user has named, the latter has an earlier campaign.
    fn write_into(&mut self, own: &Path, named: &Path) {
        own.clone_into(&mut self.folder);
        self.earlier = (own != named).then(|| named.to_owned());
    }

    /// Returns the folder that holds the campaign's files.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the folder that keeps an earlier campaign until this one is complete.
    pub fn earlier(&self) -> Option<&Path> {
        self.earlier.as_deref()
    }

    /// Replaces the earlier campaign with this one, which must be complete.
    ///
    /// # Errors
    /// Fails if a file operation fails. The next campaign in the folder then finishes the replacement.
    pub fn replace_earlier(&mut self) -> Result<(), StoreError> {
        let Some(folder) = self.earlier.take() else { return Ok(()) };
        let beside = std::mem::replace(&mut self.folder, folder);
        replace_campaign(&self.folder, &beside)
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
        let path = self.folder.join(RUNS);
        let unwritable = |source| io_error("write", &path, source);
        let fresh = self.folder.join(format!("{RUNS}.new"));
        let sorted = runs.copy_to(&fresh).and_then(|sorted| fs::rename(&fresh, &path).map(|()| sorted));
        *runs = sorted.inspect_err(|_| drop(fs::remove_file(&fresh))).map_err(unwritable)?;
        Ok(())
    }

    /// Writes the plan to `campaign.json`.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write_plan(&self, plan: &Plan) -> Result<(), StoreError> {
        self.write(PLAN, &serde_json::to_vec_pretty(plan).expect("a plan is JSON"))
    }

    /// Adds the path and advice on resuming to an error from storing a result.
    pub fn explained(&self, error: io::Error) -> io::Error {
        let folder = self.folder.display();
        let help = format!(
            "help: the results in {folder} are kept; free some space there and continue with --resume"
        );
        io::Error::new(error.kind(), format!("{folder}/{RUNS}: {error}\n  {help}"))
    }

    /// Writes one file in the folder.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, name: &str, bytes: &[u8]) -> Result<(), StoreError> {
        let path = self.folder.join(name);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent).map_err(|source| io_error("create", parent, source))?;
        }
        replace(&path, |out| out.write_all(bytes)).map_err(|source| io_error("write", &path, source))?;
        self.written.lock().expect("no thread panics while holding the lock").insert(path);
        Ok(())
    }

    /// Writes `fix.patch`, and returns its path.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    #[doc(hidden)]
    pub fn write_patch(&self, patch: &[u8]) -> Result<PathBuf, StoreError> {
        self.write(PATCH, patch).map(|()| self.folder.join(PATCH))
    }

    /// Lets [`remove_others`](Self::remove_others) also remove what has been written so far, unless it is written again.
    #[doc(hidden)]
    pub fn mark_as_provisional(&self) {
        self.written.lock().expect("no thread panics while holding the lock").clear();
    }

    /// Removes the recorded runs, pages and capsules that this campaign did not write, and nothing else. Leftovers from
    /// an earlier campaign, or from before a resume, would be mistaken for results.
    ///
    /// # Errors
    /// Fails if a file cannot be removed.
    pub fn remove_others(&self) -> Result<(), StoreError> {
        remove_runs(&self.folder, &self.written.lock().expect("no thread panics while holding the lock"))
    }
}

/// Replaces the campaign in `folder` with the one in `beside`. The process may be killed between any two steps. The
/// folder has no plan until the replacement is done, and repeating the steps completes it.
fn replace_campaign(folder: &Path, beside: &Path) -> Result<(), StoreError> {
    let take = |name: &str| {
        let moved = fs::rename(beside.join(name), folder.join(name));
        moved.map_err(|source| io_error("replace", &folder.join(name), source))
    };
    if beside.join(RUNS).exists() {
        remove_campaign(folder)?;
        take(RUNS)?;
    }
    if beside.join(MADE).exists() {
        take(MADE)?;
    }
    take(PLAN)?;
    remove_campaign(beside)?;
    // The subfolder stays if it contains other files.
    let _ = fs::remove_dir(beside);
    Ok(())
}

/// Removes a campaign's files from a folder, starting with the plan. Other files are left alone.
fn remove_campaign(folder: &Path) -> Result<(), StoreError> {
    remove(
        [PLAN, RUNS, SEED_CHOICE, COVER, PATCH, firedrill_reports::html::STYLE_SHEET.0]
            .iter()
            .chain(&REPORTS)
            .map(|name| folder.join(name)),
    )?;
    MadeRuns::of(folder).clear();
    remove_runs(folder, &BTreeSet::new())
}

/// Removes the recorded runs, pages and capsules of a folder, except the files in `wanted`.
fn remove_runs(folder: &Path, wanted: &BTreeSet<PathBuf>) -> Result<(), StoreError> {
    for (runs, ending) in FOLDERS {
        let entries = fs::read_dir(folder.join(runs)).into_iter().flatten().flatten();
        let others = entries.map(|entry| entry.path()).filter(|path| !wanted.contains(path));
        remove(others.filter(|path| path.to_string_lossy().ends_with(ending)))?;
    }
    // A folder that is not empty stays.
    FOLDERS.iter().for_each(|(runs, _)| drop(fs::remove_dir(folder.join(runs))));
    Ok(())
}

/// Returns the first of these folders that has this plan, or `None` if that has no results file or no folder has a
/// plan. Fails if they hold only other campaigns.
fn folder_to_resume<'a>(folders: &[&'a Path], plan: &Plan) -> Result<Option<&'a Path>, StoreError> {
    let mut other = None;
    for folder in folders.iter().filter(|folder| folder.join(PLAN).exists()) {
        match plan.difference(&read_plan(folder)?) {
            // The process may have been killed before the first result.
            None if folder.join(RUNS).exists() => return Ok(Some(folder)),
            None => return Ok(None),
            Some(difference) => {
                let path = folder.display().to_string();
                other.get_or_insert(StoreError::Other { path, difference });
            }
        }
    }
    other.map_or(Ok(None), Err)
}

/// Locks the folder for one campaign. The lock is released when the process ends for any reason. Some network file
/// systems do not support locks, and there the user must avoid concurrent campaigns.
fn lock_folder(folder: &Path) -> Result<File, StoreError> {
    let open = File::open(folder).map_err(|source| io_error("open", folder, source))?;
    match rustix::fs::flock(&open, rustix::fs::FlockOperation::NonBlockingLockExclusive) {
        Err(rustix::io::Errno::WOULDBLOCK) => Err(StoreError::InUse { path: folder.display().to_string() }),
        Ok(()) | Err(_) => Ok(open),
    }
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
    Some(folder.join(UNFINISHED)).filter(|beside| beside.join(PLAN).exists())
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

fn remove(files: impl Iterator<Item = PathBuf>) -> Result<(), StoreError> {
    for path in files {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(io_error("remove", &path, error));
            }
            _ => {}
        }
    }
    Ok(())
}

fn io_error(what: &'static str, path: &Path, source: io::Error) -> StoreError {
    StoreError::Io { what, path: path.display().to_string(), source }
}
