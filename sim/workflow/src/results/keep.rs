//! Writes the recorded runs of a campaign, and the capsules of its failed runs, to the campaign's folder.

use crate::console::progress::{self, ProgressBar};
use crate::console::signals;
use crate::exit::Failure;
use crate::results::outputs::file_name;
use firedrill_checkers::record::{Fact, NodeIndex, Records};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{
    Capsule, Job, Keep, MadeRuns, PACKED, RunDigest, SAMPLE, Store, StoreError, checked_replay, line_from,
    pack_run, record_of, runs_to_keep, unpack_run, whole_run,
};
use firedrill_engine::files::Content;
use firedrill_engine::run::{Detail, Outcome, measure};
use firedrill_reports::lanes::node_name;
use firedrill_reports::result::{
    FailureLine, RecordLoader, RunLine, ScenarioResult, ScenarioSummary, Seed, StoredRun,
};
use firedrill_reports::text::printable;
use firedrill_simulator::activity;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The folder with the logs of programs that did not work.
pub(crate) const LOGS: &str = "start-logs";

/// The folder of the recorded runs that a report draws, and that of the samples, which it does not read.
const DRAWN: &str = "records";
const SAMPLES: &str = "records/samples";

/// At most this many failing seeds of a scenario get a capsule.
const CAPSULES_MAX: usize = 10;

/// The reports read a record several times, so records stay in memory up to this size of their files.
const KEPT_BYTES_MAX: usize = 4 << 20;

type Replayed = (Outcome, RunLine);

const NOT_POISONED: &str = "no thread panics while it holds the lock";

/// Returns the path of a run's capsule within a campaign's folder.
pub fn capsule_name(scenario: &str, seed: Seed) -> String {
    format!("capsules/{}-{seed}.json", file_name(scenario))
}

fn record_name(scenario: &str, seed: Seed, folder: &str) -> String {
    format!("{folder}/{}-{seed}{PACKED}", file_name(scenario))
}

/// Returns a reader for the recorded runs in a campaign's folder.
pub fn shelf(folder: &Path) -> RecordLoader {
    let folder = folder.join(DRAWN);
    let kept = Mutex::new((BTreeMap::<PathBuf, StoredRun>::new(), 0));
    let take = move |scenario: &str, seed| {
        let path = folder.join(format!("{}-{seed}{PACKED}", file_name(scenario)));
        let (runs, total) = &mut *kept.lock().expect(NOT_POISONED);
        if let Some(run) = runs.get(&path) {
            return Some(run.clone());
        }
        // Other programs may have unpacked it.
        let bytes = std::fs::read(&path).or_else(|_| std::fs::read(path.with_extension(""))).ok()?;
        let run = unpack_run(&bytes).ok()?;
        if *total + bytes.len() <= KEPT_BYTES_MAX {
            *total += bytes.len();
            runs.insert(path, run.clone());
        }
        Some(run)
    };
    RecordLoader(Some(Arc::new(take)))
}

/// Warns if the replay of a failed run has another digest than that run, and returns whether it has.
fn warn_if_replay_differs(job: &Job, failure: &FailureLine, outcome: &Outcome) -> bool {
    let differs = RunDigest::of_failure(failure).is_some_and(|digest| digest.trace() != outcome.trace.hex());
    if differs {
        let name = &job.loaded.scenario.name;
        let FailureLine { seed, replay, .. } = failure;
        crate::inputs::backend::warn_once(format!(
            "seed {seed} of {name} gives a different run now, so the report cannot draw it. `{replay}` names what differs"
        ));
    }
    differs
}

/// Stores the runs that are worth keeping in a campaign's folder.
pub struct RunArchive<'a> {
    pub store: &'a Store,
    pub made: &'a MadeRuns,
    pub keep: Keep,
    /// The seeds that were run, of each job.
    pub seeds: Vec<Vec<u64>>,
    /// Folders of the campaign's parts, which have samples already.
    pub parts: &'a [PathBuf],
}

impl RunArchive<'_> {
    /// Writes the capsules and records of all scenarios, on several threads, and adds them to the results. A run that is not
    /// stored is replayed for that. If the folder has no room for a record, that error is the returned value, so that the
    /// caller can still write the reports.
    pub(crate) fn keep_runs(
        &self,
        jobs: &[Job],
        results: &mut [ScenarioResult],
        threads: usize,
    ) -> Result<Option<StoreError>, Failure> {
        if self.needs_replays_of_programs(jobs, results) && signals::heard().is_none() {
            progress::mention("all runs are done; replaying the worst ones for the pictures of the report");
        }
        let total = results.len();
        let queue = Mutex::new((results.iter_mut().enumerate(), ProgressBar::new(total as f64)));
        let next_scenario = || {
            let (remaining, bar) = &mut *queue.lock().expect(NOT_POISONED);
            let (index, result) = remaining.next()?;
            let completed = if index == 0 { 0.0 } else { 1.0 };
            bar.advance(completed, || format!("replays for the report, {} of {total}", index + 1));
            Some((index, result))
        };

        let no_room = Mutex::new(None);
        let work = || -> Result<(), Failure> {
            while let Some((index, result)) = next_scenario() {
                let job = &jobs[index];
                // A signal stops a replay of real programs. The runs that need no replay are still written.
                let replayed = activity::unless_stopped(|| self.write_capsules(job, result)).transpose()?;
                let runs = (&self.seeds[index][..], replayed.unwrap_or_default());
                activity::unless_stopped(|| self.write_records(job, runs, result, &no_room)).transpose()?;
            }
            Ok(())
        };
        on_threads(threads.min(total).max(1), &work)?;
        Ok(no_room.into_inner().expect(NOT_POISONED))
    }

    fn needs_replays_of_programs(&self, jobs: &[Job], results: &[ScenarioResult]) -> bool {
        let lacks = |job: &Job, seed: Seed| {
            let name = record_name(&job.loaded.scenario.name, seed, DRAWN);
            !self.made.has(job, seed.0) && self.folders().all(|folder| !folder.join(&name).is_file())
        };
        jobs.iter().zip(&self.seeds).zip(results).any(|((job, seeds), result)| {
            job.backend == Backend::Binary
                && runs_to_keep(seeds, &result.summary, self.keep)
                    .into_iter()
                    .any(|(seed, _)| lacks(job, seed))
        })
    }

    /// Returns the folders that can have files of this campaign's runs: those of its parts, and its own if it is resumed.
    fn folders(&self) -> impl Iterator<Item = &Path> {
        self.parts.iter().map(PathBuf::as_path).chain([self.store.folder()])
    }

    /// Returns a run of real programs that a part or an earlier command has recorded for its report, which saves a
    /// replay. The run gets the reason and the command of this campaign.
    fn recorded_earlier(
        &self,
        job: &Job,
        seed: Seed,
        why: &str,
        summary: &ScenarioSummary,
    ) -> Option<StoredRun> {
        if job.backend != Backend::Binary {
            return None;
        }
        let replay = match summary.failures.iter().find(|failure| failure.seed == seed) {
            Some(failure) => failure.replay.clone(),
            None => {
                checked_replay(job, summary.gathered.as_ref()?.slowest.iter().find(|line| line.seed == seed)?)
            }
        };
        let run = unpack_run(&self.read_earlier(&record_name(&summary.name, seed, DRAWN))?).ok()?;
        Some(StoredRun { why: why.to_owned(), replay, ..run })
    }

    /// Writes the records of a scenario's worst runs and samples. After the first error, which goes to `no_room`, no thread
    /// writes further records.
    fn write_records(
        &self,
        job: &Job,
        (seeds, mut replayed): (&[u64], BTreeMap<Seed, Replayed>),
        result: &mut ScenarioResult,
        no_room: &Mutex<Option<StoreError>>,
    ) -> Result<(), Failure> {
        for (seed, why) in runs_to_keep(seeds, &result.summary, self.keep) {
            let name = record_name(&result.summary.name, seed, if why == SAMPLE { SAMPLES } else { DRAWN });
            let Some(bytes) =
                self.replay_and_pack(job, (seed, replayed.remove(&seed)), why, &name, result)?
            else {
                continue;
            };
            let mut no_room = no_room.lock().expect(NOT_POISONED);
            if no_room.is_none() {
                *no_room = self.store.write(&name, Content::Exact(&bytes)).err();
            }
        }
        Ok(())
    }

    /// Replays one run unless it is stored, and returns the contents of its file `name`. It adds the run to `result`
    /// unless it is a sample, and writes the logs of programs that did not work. Returns `None` if the run needs a
    /// replay after an interrupt, or if its replay is another run.
    fn replay_and_pack(
        &self,
        job: &Job,
        (seed, replayed): (Seed, Option<Replayed>),
        why: String,
        name: &str,
        result: &mut ScenarioResult,
    ) -> Result<Option<Vec<u8>>, Failure> {
        let is_sample = why == SAMPLE;
        if is_sample && let Some(bytes) = self.read_earlier(name) {
            return Ok(Some(bytes));
        }
        let recorded = match self.recorded_earlier(job, seed, &why, &result.summary) {
            Some(stored) => Some(stored),
            None if replayed.is_none() && self.must_not_replay(job, seed) => None,
            None => {
                let failure = result.summary.failures.iter().find(|failure| failure.seed == seed);
                let replayed = replayed.map_or_else(|| self.replay(job, seed, failure), |it| Ok(Some(it)))?;
                replayed.map(|(outcome, line)| record_of(job, why, outcome, line))
            }
        };
        let Some(mut stored) = recorded else { return Ok(None) };
        let bytes = pack_run(&stored, name);
        if !stored.measurement.problems().is_empty() {
            self.write_logs(&result.summary.name, &stored)?;
        }
        if !is_sample {
            // To save memory, the reports read the records from the folder, one run after the other.
            stored.records = Records::default();
            result.stored.push(stored);
        }
        Ok(Some(bytes))
    }

    /// After an interrupt, only the stored runs are recorded.
    fn must_not_replay(&self, job: &Job, seed: Seed) -> bool {
        signals::heard().is_some() && job.backend.repeats() && !self.made.has(job, seed.0)
    }

    /// Reads or replays a run, and measures it. Returns `None` if the replay of a failure is another run.
    fn replay(
        &self,
        job: &Job,
        seed: Seed,
        failure: Option<&FailureLine>,
    ) -> Result<Option<Replayed>, Failure> {
        let outcome = whole_run(job, seed.0, &Detail { notes: true, ..Detail::default() }, self.made)?;
        if failure.is_some_and(|failure| warn_if_replay_differs(job, failure, &outcome)) {
            return Ok(None);
        }
        let line = line_from(job, seed.0, &outcome, measure(&job.loaded.scenario, &outcome.records));
        Ok(Some((outcome, line)))
    }

    /// Writes the log of each program, because a run that could not start has no timeline worth reading.
    fn write_logs(&self, scenario: &str, run: &StoredRun) -> Result<(), StoreError> {
        let mut logs = BTreeMap::<NodeIndex, String>::new();
        for seen in &run.records.observations {
            if let Fact::Note(line) = &seen.fact {
                *logs.entry(seen.node).or_default() += &format!("{}\n", printable(line));
            }
        }
        for (node, log) in logs {
            let name = format!("{scenario}-{}-{}", run.seed, node_name(&run.records, node));
            self.store.write(&format!("{LOGS}/{}.start.log", file_name(&name)), Content::Text(&log))?;
        }
        Ok(())
    }

    /// Reads a file of a run from the folder of the part or the interrupted command that has made the run.
    fn read_earlier(&self, name: &str) -> Option<Vec<u8>> {
        self.folders().find_map(|folder| std::fs::read(folder.join(name)).ok())
    }

    /// Writes a capsule, the file from which a run can be replayed, for each of the first [`CAPSULES_MAX`] failing
    /// runs, and notes its path in the result. A run that is not stored is replayed for that, and gets no capsule if
    /// its replay differs. It returns the first runs, which the report draws too.
    fn write_capsules(
        &self,
        job: &Job,
        result: &mut ScenarioResult,
    ) -> Result<BTreeMap<Seed, Replayed>, Failure> {
        let mut replayed = BTreeMap::new();
        let scenario = &job.loaded.scenario;
        for failure in result.summary.failures.iter_mut().take(CAPSULES_MAX) {
            let name = capsule_name(&scenario.name, failure.seed);
            // The machine that made the run knows its circumstances.
            if let Some(capsule) = self.read_earlier(&name)
                && RunDigest::of_failure(failure).is_some()
            {
                self.store.write(&name, Content::Exact(&capsule))?;
                failure.capsule = Some(name);
                continue;
            }
            let Some((outcome, line)) = self.replay(job, failure.seed, Some(failure))? else { continue };
            let capsule = Capsule::of(scenario, failure.seed.0, &outcome, &line).to_json();
            self.store.write(&name, Content::Exact(capsule.as_bytes()))?;
            failure.capsule = Some(name);
            failure.replay = checked_replay(job, &line);
            if replayed.len() < 2 {
                replayed.insert(failure.seed, (outcome, line));
            }
        }
        Ok(replayed)
    }
}

/// Calls `work` once on each of several threads, and returns the first error.
fn on_threads(threads: usize, work: &(dyn Fn() -> Result<(), Failure> + Sync)) -> Result<(), Failure> {
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        for worker in workers {
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        }
        Ok(())
    })
}
