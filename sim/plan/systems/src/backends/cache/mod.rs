//! Remembers the runs of containers between commands. A run is a function of the build, the scenario, the seed and the deployment's inputs.
//!
//! `key` digests all of those, and `shelf` keeps the entries. A wrong hit would be a false pass, so a run whose inputs cannot all be listed
//! is not stored. Any trouble with an entry is a miss.

mod key;
mod shelf;

use firedrill_binary::file_fingerprint;
use firedrill_checkers::record::Records;
use firedrill_engine::backends::{FinishedRun, RunOptions};
use firedrill_engine::run::{Detail, Outcome};
use firedrill_engine::scenario::Scenario;
use firedrill_simulator::trace::TraceHash;
use firedrill_simulator::view::View;
use key::Key;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use shelf::Shelf;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::SystemTime;

/// The cache takes at most about this many bytes.
const BYTES_MAX: u64 = 1_000_000_000;

struct RunCache {
    shelf: Shelf,
    /// A file that has changed since then may differ from what a snapshot holds.
    opened_at: SystemTime,
    /// The keys of the runs that this command has taken from the cache.
    reused: Mutex<BTreeSet<String>>,
    made: Mutex<BTreeSet<String>>,
}

static CACHE: OnceLock<RunCache> = OnceLock::new();
static TROUBLES: AtomicU64 = AtomicU64::new(0);

#[derive(Serialize, Deserialize)]
struct Entry {
    key: String,
    /// The places of the project's files at that time.
    paths: Vec<PathBuf>,
    /// The fields of the run's [`TraceHash`].
    trace: (u64, u64, Vec<u64>),
    records: Records,
    view: Option<View>,
}

/// Lets all later runs of this process use the user's cache. Without a usable folder, they use none.
#[expect(clippy::disallowed_methods, reason = "the time decides only which runs are stored")]
pub fn open() {
    let Ok(images) = firedrill_containers::images::Cache::of_user() else { return };
    if let Ok(shelf) = Shelf::open(images.folder().with_file_name("runs"), BYTES_MAX) {
        let (reused, made) = Default::default();
        let _ = CACHE.set(RunCache { shelf, opened_at: SystemTime::now(), reused, made });
    }
}

/// Returns the number of runs that earlier commands have made for this one.
pub fn reused() -> usize {
    CACHE.get().map_or(0, |it| it.reused.lock().unwrap_or_else(PoisonError::into_inner).len())
}

/// Returns the stored run, or makes and stores it.
pub(super) fn run(
    (scenario, seed, detail): (&Scenario, u64, &Detail),
    options: RunOptions,
    make: impl FnOnce() -> FinishedRun,
) -> FinishedRun {
    let is_sound =
        |it: &FinishedRun| it.outcome.records.programs.as_ref().is_some_and(|it| it.problems.is_empty());
    let make = || {
        let finished = make();
        if !is_sound(&finished) {
            note_trouble();
        }
        finished
    };
    // The other runs give more than their records, or are meant to be watched.
    let is_plain = !(options.from_beginning || options.keeps_any_start)
        && options.until.is_none()
        && detail.events.is_empty()
        && !tracing::enabled!(tracing::Level::INFO);
    let Some(cache) = CACHE.get() else { return make() };
    if !is_plain {
        return make();
    }
    let key_now = || Key::of(scenario, seed, detail, options.ends_at_first_fault);
    let Some(key) = key_now() else { return make() };
    if let Some(finished) = cache.find(&key) {
        return finished;
    }
    let finished = make();
    let Outcome { records, trace, .. } = &finished.outcome;
    if is_sound(&finished) && cache.is_settled(&key, key_now()) {
        cache.made.lock().unwrap_or_else(PoisonError::into_inner).insert(key.name.clone());
        let trace = (trace.digest, trace.events, trace.checkpoints.clone());
        let entry = Entry {
            key: key.name,
            paths: key.paths,
            trace,
            records: records.clone(),
            view: finished.view.clone(),
        };
        cache.shelf.put(&entry.key, &entry);
    }
    finished
}

/// Keeps the work that is under way from being stored, because a part of it has failed for a reason that may lie in the host.
pub fn note_trouble() {
    TROUBLES.fetch_add(1, Ordering::Relaxed);
}

/// Returns the stored result of some work with the inputs of these drills, or does the work and stores its result. `facts` must name all
/// else on which that depends. An error is not stored.
pub fn remembered<T: Serialize + DeserializeOwned, E>(
    drills: &[&Scenario],
    facts: impl FnOnce() -> String,
    work: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    let key_of = |drill: &&Scenario| Key::of(drill, 0, &Detail::default(), false);
    let known =
        CACHE.get().and_then(|cache| Some((cache, drills.iter().map(key_of).collect::<Option<Vec<_>>>()?)));
    let Some((cache, keys)) = known.filter(|(_, keys)| !keys.is_empty()) else { return work() };
    let name = Key::name_of_all(&keys, &facts());
    if let Some((own, found)) = cache.shelf.get::<(String, T)>(&name)
        && own == name
    {
        return Ok(found);
    }
    let troubles = TROUBLES.load(Ordering::Relaxed);
    let made = work()?;
    let is_settled = keys.iter().zip(drills).all(|(key, drill)| cache.is_settled(key, key_of(drill)));
    if is_settled && troubles == TROUBLES.load(Ordering::Relaxed) {
        cache.shelf.put(&name, &(&name, &made));
    }
    Ok(made)
}

impl RunCache {
    /// Whether the inputs are still those of this key, and have been so since the command began.
    fn is_settled(&self, key: &Key, now: Option<Key>) -> bool {
        now.is_some_and(|now| now.name == key.name && now.changed_at < self.opened_at)
    }

    fn find(&self, key: &Key) -> Option<FinishedRun> {
        let Entry { paths, trace, mut records, view, .. } =
            self.shelf.get(&key.name).filter(|it: &Entry| it.key == key.name)?;
        let prints = &mut records.programs.as_mut()?.fingerprints;
        for files in [&mut prints.files, &mut prints.read] {
            *files = moved(files, &paths, &key.paths);
            // The key lacks the libraries of the programs that the host provides.
            let mut of_host = files.iter().filter(|(name, _)| Path::new(name).is_absolute());
            if of_host.any(|(name, print)| file_fingerprint(Path::new(name)).unwrap_or_default() != *print) {
                return None;
            }
        }
        // A start alone is no run.
        if view.is_none() && !self.made.lock().unwrap_or_else(PoisonError::into_inner).contains(&key.name) {
            self.reused.lock().unwrap_or_else(PoisonError::into_inner).insert(key.name.clone());
        }
        let (digest, events, checkpoints) = trace;
        let trace = TraceHash { digest, events, checkpoints };
        Some(FinishedRun {
            view,
            ..FinishedRun::of(Outcome { records, trace, events: Vec::new(), starved: None })
        })
    }
}

/// Gives the files of a project the names that they have in its present place.
fn moved(files: &BTreeMap<String, String>, from: &[PathBuf], to: &[PathBuf]) -> BTreeMap<String, String> {
    let new_name = |name: &String| {
        from.iter().zip(to).find_map(|(from, to)| {
            let rest = Path::new(name).strip_prefix(from).ok()?;
            Some(PathBuf::from_iter(to.iter().chain(rest)).display().to_string())
        })
    };
    files
        .iter()
        .map(|(name, print)| (new_name(name).unwrap_or_else(|| name.clone()), print.clone()))
        .collect()
}
