//! Stores the full records of runs that are impossible or expensive to repeat, which are those of real programs. Which runs are
//! worth keeping is known only at the end of a campaign, so all of them are stored until then.

use super::line::{run_with_line, scenario_hash};
use super::records::{unpack, unpack_records};
use super::{Job, PACKED, pack};
use crate::run::{Detail, Outcome};
use crate::trace::TraceHash;
use firedrill_reports::result::RunLine;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The name of the subfolder for these runs in a campaign's folder.
pub(super) const MADE: &str = "made";

/// A run that can be replayed is stored only below this limit. A campaign with more runs hardly notices a few replays.
const FILES_MAX: usize = 1_000;

/// The subfolder in which a campaign stores runs that cannot be repeated.
#[derive(Clone, Debug)]
pub struct MadeRuns(PathBuf);

impl MadeRuns {
    /// Returns the stored runs of the campaign in this folder.
    pub fn of(campaign: &Path) -> MadeRuns {
        MadeRuns(campaign.join(MADE))
    }

    /// Executes a run, stores its records, and returns its result line.
    pub fn line_of(&self, job: &Job, seed: u64) -> RunLine {
        let scenario = &job.loaded.scenario;
        let (outcome, mut line) = run_with_line(job, seed, Detail { notes: true, ..Detail::default() });
        if let Err(error) = self.store(job, seed, &outcome) {
            // The campaign continues, because its verdict needs no records. A later attempt to read them reports that
            // they are missing.
            eprintln!("{}, seed {seed}: cannot store its records: {error}", scenario.name);
        }
        // The CPU time of processes in real time is not measured.
        if !job.backend.repeats() {
            line.cpu_seconds = None;
        }
        line
    }

    fn store(&self, job: &Job, seed: u64, outcome: &Outcome) -> io::Result<()> {
        fs::create_dir_all(&self.0)?;
        if job.backend.repeats() && fs::read_dir(&self.0)?.count() >= FILES_MAX {
            return Ok(());
        }
        let path = self.path(job, seed);
        fs::write(&path, pack(&outcome.records, PACKED)).inspect_err(|_| drop(fs::remove_file(&path)))?;
        let TraceHash { digest, events, checkpoints } = &outcome.trace;
        fs::write(self.trace_path(job, seed), pack(&(digest, events, checkpoints), PACKED))
    }

    /// Whether the run is stored with its digest, so that it need not be replayed.
    pub fn has(&self, job: &Job, seed: u64) -> bool {
        self.trace(job, seed).is_some()
    }

    fn trace(&self, job: &Job, seed: u64) -> Option<TraceHash> {
        let (digest, events, checkpoints) = unpack(&fs::read(self.trace_path(job, seed)).ok()?).ok()?;
        Some(TraceHash { digest, events, checkpoints })
    }

    fn trace_path(&self, job: &Job, seed: u64) -> PathBuf {
        self.0.join(format!("{}-{seed}.trace{PACKED}", scenario_hash(&job.loaded.scenario)))
    }

    /// Loads a run that was stored here.
    ///
    /// # Errors
    /// Fails if the run was not stored or cannot be read.
    pub fn outcome(&self, job: &Job, seed: u64) -> io::Result<Outcome> {
        let path = self.path(job, seed);
        let lost = |why: &str| io::Error::other(format!("the records in {} are gone: {why}", path.display()));
        let bytes = fs::read(&path).map_err(|error| lost(&error.to_string()))?;
        let records = unpack_records(&bytes).map_err(|error| lost(&error.to_string()))?;
        Ok(Outcome {
            records,
            trace: self.trace(job, seed).unwrap_or_default(),
            events: Vec::new(),
            starved: None,
        })
    }

    /// Removes the stored runs, once those worth keeping have been copied. Other files in the folder are left alone.
    pub fn clear(&self) {
        let files = fs::read_dir(&self.0).into_iter().flatten().flatten().map(|file| file.path());
        for path in files.filter(|path| path.to_string_lossy().ends_with(PACKED)) {
            let _ = fs::remove_file(path);
        }
        // The folder may be missing or may contain other files, and neither is an error.
        let _ = fs::remove_dir(&self.0);
    }

    fn path(&self, job: &Job, seed: u64) -> PathBuf {
        self.0.join(format!("{}-{seed}{PACKED}", job.loaded.scenario.name.replace('/', "-")))
    }
}
