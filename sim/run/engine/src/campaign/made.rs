//! Stores the full records of runs that are impossible or expensive to repeat, which are those of real programs. Which runs are
//! worth keeping is known only at the end of a campaign, so all of them are stored until then.

use super::line::{run_with_line, scenario_hash};
use super::records::{unpack, unpack_records};
use super::store::{Place, stem_of};
use super::{Job, PACKED, pack};
use crate::files::{Content, FolderError, OutputFolder};
use crate::run::{Detail, Outcome};
use firedrill_reports::result::RunLine;
use firedrill_simulator::trace::TraceHash;
use std::sync::Arc;
use std::{fs, io};

/// The name of the subfolder for these runs in a campaign's folder.
pub(super) const MADE: &str = "made";

/// A run that can be replayed is stored only below this limit. A campaign with more runs hardly notices a few replays.
const FILES_MAX: usize = 1_000;

/// The subfolder in which a campaign stores runs that cannot be repeated. A campaign without a folder stores none.
#[derive(Clone, Default)]
pub struct MadeRuns(pub(super) Option<(Arc<OutputFolder>, Place)>);

impl MadeRuns {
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

    fn store(&self, job: &Job, seed: u64, outcome: &Outcome) -> Result<(), FolderError> {
        let Some((folder, place)) = &self.0 else { return Ok(()) };
        if job.backend.repeats() && folder.names_in(&place.of(MADE)).len() >= FILES_MAX {
            return Ok(());
        }
        let TraceHash { digest, events, checkpoints } = &outcome.trace;
        folder.write_all(&[
            (&place.of(&records_name(job, seed)), Content::Exact(&pack(&outcome.records, PACKED))),
            (
                &place.of(&trace_name(job, seed)),
                Content::Exact(&pack(&(digest, events, checkpoints), PACKED)),
            ),
        ])
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let (folder, place) = self.0.as_ref().ok_or(io::ErrorKind::NotFound)?;
        fs::read(folder.path().join(place.of(name)))
    }

    /// Whether the run is stored with its digest, so that it need not be replayed.
    pub fn has(&self, job: &Job, seed: u64) -> bool {
        self.trace(job, seed).is_some()
    }

    fn trace(&self, job: &Job, seed: u64) -> Option<TraceHash> {
        let (digest, events, checkpoints) = unpack(&self.read(&trace_name(job, seed)).ok()?).ok()?;
        Some(TraceHash { digest, events, checkpoints })
    }

    /// Loads a run that was stored here.
    ///
    /// # Errors
    /// Fails if the run was not stored or cannot be read.
    pub fn outcome(&self, job: &Job, seed: u64) -> io::Result<Outcome> {
        let name = records_name(job, seed);
        let lost = |why: &str| io::Error::other(format!("the records in {name} are gone: {why}"));
        let bytes = self.read(&name).map_err(|error| lost(&error.to_string()))?;
        let records = unpack_records(&bytes).map_err(|error| lost(&error.to_string()))?;
        Ok(Outcome {
            records,
            trace: self.trace(job, seed).unwrap_or_default(),
            events: Vec::new(),
            starved: None,
        })
    }
}

fn records_name(job: &Job, seed: u64) -> String {
    format!("{MADE}/{}-{seed}{PACKED}", stem_of(&job.loaded.scenario.name))
}

fn trace_name(job: &Job, seed: u64) -> String {
    format!("{MADE}/{}-{seed}.trace{PACKED}", scenario_hash(&job.loaded.scenario))
}
