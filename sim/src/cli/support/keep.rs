//! Writes the recorded runs of a campaign, and the capsules of its failed runs, to the campaign's folder.

use super::outputs::file_name;
use super::progress::{self, ProgressBar};
use super::signals;
use crate::backends::{Backend, activity};
use crate::campaign::{
    Capsule, Job, Keep, MadeRuns, PACKED, RunDigest, SAMPLE, Store, StoreError, checked_replay, line_from,
    pack_run, record_of, runs_to_keep, unpack_run, whole_run,
};
use crate::cli::Failure;
use crate::run::{Detail, Outcome, measure};
use firedrill_checkers::record::{Fact, NodeIndex, Records};
use firedrill_reports::lanes::node_name;
use firedrill_reports::result::{FailureLine, ScenarioResult, Seed, Shelf, StoredRun};
use firedrill_reports::text::printable;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The folder with the logs of programs that did not work.
pub(crate) const LOGS: &str = "start-logs";

/// Failing seeds of a scenario that get a capsule.
const CAPSULES_MAX: usize = 10;

/// Where in a campaign's folder the capsule of a run lies.
pub(crate) fn capsule_name(scenario: &str, seed: Seed) -> String {
    format!("capsules/{}-{seed}.json", file_name(scenario))
}

/// The recorded runs of a campaign's folder.
pub(crate) fn shelf(folder: &Path) -> Shelf {
    let folder = folder.join("records");
    let take = move |scenario: &str, seed| {
        let path = folder.join(format!("{}-{seed}{PACKED}", file_name(scenario)));
        // Other programs may have unpacked it.
        let bytes = std::fs::read(&path).or_else(|_| std::fs::read(path.with_extension("")));
        unpack_run(&bytes.ok()?).ok()
    };
    Shelf(Some(Arc::new(take)))
}

/// Warns if the repetition of a failed run differs from it.
fn is_another_run(job: &Job, failure: &FailureLine, outcome: &Outcome) -> bool {
    let differs = RunDigest::of_failure(failure).is_some_and(|it| it.trace() != outcome.trace.hex());
    if differs {
        let name = &job.loaded.scenario.name;
        let FailureLine { seed, replay, .. } = failure;
        super::real::warn_once(format!(
            "seed {seed} of {name} gives another run now, so the report cannot draw it. `{replay}` names what differs"
        ));
    }
    differs
}

/// What is kept, and where.
pub(crate) struct Keeper<'a> {
    pub(crate) store: &'a Store,
    pub(crate) made: &'a MadeRuns,
    pub(crate) keep: Keep,
    /// The seeds that were run, of each job.
    pub(crate) seeds: Vec<Vec<u64>>,
    /// Folders of the campaign's parts, which have samples already.
    pub(crate) parts: &'a [PathBuf],
}

impl Keeper<'_> {
    /// Keep the runs of all scenarios, each of which is made again where that is possible: as long as a run of each takes.
    /// Gives why records are missing, if there was no room for all. After an interrupt, no run is replayed for its record.
    pub(crate) fn keep_runs(
        &self,
        jobs: &[Job],
        results: &mut [ScenarioResult],
        threads: usize,
    ) -> Result<Option<StoreError>, Failure> {
        let total = results.len();
        let needs_replay = |(job, seeds): (&Job, &Vec<u64>)| {
            job.backend == Backend::Binary && seeds.iter().any(|seed| !self.made.has(job, *seed))
        };
        if jobs.iter().zip(&self.seeds).any(needs_replay) && signals::heard().is_none() {
            progress::say("all runs are done; replaying the worst ones for the pictures of the report");
        }
        let no_room = Mutex::new(None);
        let planned = jobs.iter().zip(&self.seeds);
        let work = Mutex::new((planned.zip(results).enumerate(), ProgressBar::new(total as f64)));
        let next = || {
            let (rest, bar) = &mut *work.lock().expect("no thread panics while holding the lock");
            let (done, ((job, seeds), result)) = rest.next()?;
            let status = || format!("replays for pictures, scenario {} of {total}", done + 1);
            bar.advance(if done == 0 { 0.0 } else { 1.0 }, status);
            Some((job, seeds, result))
        };
        let keep_some = || -> Result<(), Failure> {
            while let Some((job, seeds, result)) = next() {
                activity::unless_stopped(|| self.write_capsules(job, result)).transpose()?;
                activity::unless_stopped(|| self.write_records(job, seeds, result, &no_room)).transpose()?;
            }
            Ok(())
        };
        std::thread::scope(|scope| {
            let workers: Vec<_> =
                (0..threads.clamp(1, total.max(1))).map(|_| scope.spawn(keep_some)).collect();
            let join = |worker: std::thread::ScopedJoinHandle<'_, _>| {
                worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            };
            workers.into_iter().try_for_each(join)
        })?;
        Ok(no_room.into_inner().expect("no thread panicked while holding the lock"))
    }

    fn write_records(
        &self,
        job: &Job,
        seeds: &[u64],
        result: &mut ScenarioResult,
        no_room: &Mutex<Option<StoreError>>,
    ) -> Result<(), Failure> {
        for (seed, why) in runs_to_keep(seeds, &result.summary, self.keep) {
            // A report reads and draws what lies in `records/`, not the samples below it.
            let folder = if why == SAMPLE { "records/samples" } else { "records" };
            let name = format!("{folder}/{}-{seed}{PACKED}", file_name(&result.summary.name));
            let bytes = if let Some(bytes) = (why == SAMPLE).then(|| self.of_parts(&name)).flatten() {
                bytes
            } else if job.backend.repeats() && signals::heard().is_some() && !self.made.has(job, seed.0) {
                continue;
            } else {
                let told = Detail { notes: true, ..Detail::default() };
                let outcome = whole_run(job, seed.0, &told, self.made)?;
                if result
                    .summary
                    .failures
                    .iter()
                    .any(|it| it.seed == seed && is_another_run(job, it, &outcome))
                {
                    continue;
                }
                let mut stored = record_of(job, seed, why, outcome);
                let bytes = pack_run(&stored, &name);
                if !stored.measurement.problems().is_empty() {
                    self.write_logs(&result.summary.name, &stored)?;
                }
                if stored.why != SAMPLE {
                    // The reports read them from the folder, one after the other.
                    stored.records = Records::default();
                    result.stored.push(stored);
                }
                bytes
            };
            let mut no_room = no_room.lock().expect("no thread panics while holding the lock");
            if no_room.is_none() {
                *no_room = self.store.write(&name, &bytes).err();
            }
        }
        Ok(())
    }

    /// Writes the log of each program, because a run that could not start has no timeline worth reading.
    fn write_logs(&self, scenario: &str, run: &StoredRun) -> Result<(), StoreError> {
        let mut logs = BTreeMap::<NodeIndex, String>::new();
        for seen in &run.records.observations {
            if let Fact::Note(line) = &seen.fact {
                *logs.entry(seen.node).or_default() += &format!("{}\n", printable(line));
            }
        }
        logs.into_iter().try_for_each(|(node, log)| {
            let name = format!("{scenario}-{}-{}", run.seed, node_name(&run.records, node));
            self.store.write(&format!("{LOGS}/{}.start.log", file_name(&name)), log.as_bytes())
        })
    }

    /// A file of a run, as the machine that made the run kept it.
    fn of_parts(&self, name: &str) -> Option<Vec<u8>> {
        self.parts.iter().find_map(|folder| std::fs::read(folder.join(name)).ok())
    }

    fn write_capsules(&self, job: &Job, result: &mut ScenarioResult) -> Result<(), Failure> {
        let scenario = &job.loaded.scenario;
        for failure in result.summary.failures.iter_mut().take(CAPSULES_MAX) {
            let name = capsule_name(&scenario.name, failure.seed);
            // The machine that made the run knows its circumstances.
            if let Some(capsule) = self.of_parts(&name)
                && RunDigest::of_failure(failure).is_some()
            {
                self.store.write(&name, &capsule)?;
                failure.capsule = Some(name);
                continue;
            }
            let outcome = whole_run(job, failure.seed.0, &Detail::default(), self.made)?;
            if is_another_run(job, failure, &outcome) {
                continue;
            }
            let line = line_from(job, failure.seed.0, &outcome, measure(scenario, &outcome.records));
            let capsule = Capsule::of(scenario, failure.seed.0, &outcome, &line).to_json_with(&outcome);
            self.store.write(&name, capsule.as_bytes())?;
            super::outputs::warn_of_passwords(&capsule);
            failure.capsule = Some(name);
            failure.replay = checked_replay(job, &line);
        }
        Ok(())
    }
}
