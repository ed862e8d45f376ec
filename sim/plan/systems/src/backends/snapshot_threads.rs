//! Keeps the snapshots of started deployments between runs.
//!
//! Only the thread that has started a process may trace it, and the threads of a campaign or a search come and go. Each start
//! therefore has a snapshot thread of its own, to which callers hand their runs. A caller never waits for such a thread if it is
//! busy, but has the same start made once more.

use firedrill_binary::Snapshots;
use firedrill_deployments::Findings;
use firedrill_engine::backends::starts::{self, Start};
use firedrill_engine::scenario::Scenario;
use std::panic::resume_unwind;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

const BUDGET_VARIABLE: &str = "FIREDRILL_SNAPSHOT_MB";
pub(super) const IDLE_THREADS_MAX: usize = 8;
/// A program that uses this library gets its memory back when it has made no run for about this long.
const IDLE_FOR: Duration = Duration::from_secs(30);
/// An import needs the stack of a main thread.
const STACK_BYTES: usize = 8 << 20;
const BYTES_PER_MEGABYTE: u64 = 1_000_000;
/// The memory that is assumed if the host does not say how much it has.
const ASSUMED_MEMORY_BYTES: u64 = 4 << 30;

/// The start of a thread that has only made a discovery. Its drills do not exist yet.
const OF_DISCOVERY: Start = Start { deployment: 0, seed: firedrill_binary::TwoWatchers::SEED };

/// The results of a start that later runs need.
#[derive(Default)]
pub(super) struct StartCache {
    pub(super) snapshots: Snapshots,
    pub(super) findings: Findings,
    /// The passwords that were known when the start was complete.
    pub(super) passwords: firedrill_files::secrets::Passwords,
}

/// The caches of one snapshot thread, by their starts. A thread takes further starts only if it has a shared survey.
#[derive(Default)]
struct Caches(Vec<(Start, StartCache)>);

impl Caches {
    fn of(&mut self, start: Start) -> &mut StartCache {
        let known = self.0.iter().position(|(own, _)| [start, OF_DISCOVERY].contains(own));
        let at = known.unwrap_or_else(|| {
            let snapshots = self.of_same_survey().unwrap_or_default();
            self.0.push((start, StartCache { snapshots, ..StartCache::default() }));
            self.0.len() - 1
        });
        self.0[at].0 = start;
        &mut self.0[at].1
    }

    fn of_same_survey(&self) -> Option<Snapshots> {
        self.0.iter().find_map(|(_, cache)| cache.snapshots.of_same_survey())
    }

    fn contents(&self) -> Contents {
        Contents {
            starts: self.0.iter().map(|(start, _)| *start).collect(),
            bytes: self.0.iter().map(|(_, cache)| cache.snapshots.bytes()).sum(),
            takes_more: self.0.len() < IDLE_THREADS_MAX && self.of_same_survey().is_some(),
        }
    }
}

/// The starts that a snapshot thread holds after its last work.
#[derive(Default)]
struct Contents {
    starts: Vec<Start>,
    /// The memory of its snapshots.
    bytes: u64,
    /// Whether another start with its seed may be able to continue from its survey.
    takes_more: bool,
}

type Work = Box<dyn FnOnce(&mut Caches) + Send>;

struct SnapshotThread {
    /// The start of its last work.
    start: Start,
    has: Contents,
    work: Sender<Work>,
    handle: JoinHandle<()>,
}

struct Pool {
    /// The thread that was used last comes last.
    idle: Vec<SnapshotThread>,
    /// How often a caller has taken a thread, and has returned one.
    taken: u64,
    returned: u64,
    /// The number of threads from which a new one replaces those of other deployments.
    threads_max: usize,
    /// The last deployment that the host could not copy, with the error.
    failed_copy: Option<(u64, String)>,
    /// The starts that were dropped for lack of memory, each with the budget in bytes that would have kept it.
    dropped: Vec<(Start, u64)>,
    /// The largest such budget of a start that was needed again.
    bytes_needed: u64,
}

fn pool() -> MutexGuard<'static, Pool> {
    static POOL: Mutex<Pool> = Mutex::new(Pool {
        idle: Vec::new(),
        taken: 0,
        returned: 0,
        threads_max: usize::MAX,
        failed_copy: None,
        dropped: Vec::new(),
        bytes_needed: 0,
    });
    POOL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The bytes that the snapshots of idle threads may take. The default is a quarter of the machine's or the container's memory.
pub(super) fn budget() -> Result<u64, String> {
    let given = std::env::var_os(BUDGET_VARIABLE).unwrap_or_default();
    if given.is_empty() {
        return Ok(memory_bytes() / 4);
    }
    match given.to_string_lossy().trim().parse::<u64>() {
        Ok(megabytes) => Ok(megabytes.saturating_mul(BYTES_PER_MEGABYTE)),
        Err(_) => Err(format!(
            "{BUDGET_VARIABLE} must be a whole number of megabytes, such as 2000, or 0 for no snapshots"
        )),
    }
}

/// Returns the memory of the machine, or the limit of the container if that is lower.
fn memory_bytes() -> u64 {
    let files_and_units = [
        ("/proc/meminfo", 1_024),
        ("/sys/fs/cgroup/memory.max", 1),
        ("/sys/fs/cgroup/memory/memory.limit_in_bytes", 1),
    ];
    let read_limit = |(path, unit): (&str, u64)| {
        let text = std::fs::read_to_string(path).ok()?;
        let first_number = text.split_whitespace().find_map(|word| word.parse::<u64>().ok())?;
        first_number.checked_mul(unit)
    };
    files_and_units.into_iter().filter_map(read_limit).min().unwrap_or(ASSUMED_MEMORY_BYTES)
}

impl SnapshotThread {
    fn spawn(start: Start) -> SnapshotThread {
        let (work, requests) = mpsc::channel();
        let handle = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || serve(&requests));
        SnapshotThread {
            start,
            has: Contents::default(),
            work,
            handle: handle.expect("the host has room for a thread"),
        }
    }

    /// Waits until its processes are gone, and passes on a panic of its work.
    fn end(self) {
        drop(self.work);
        self.handle.join().unwrap_or_else(|panic| resume_unwind(panic));
    }
}

/// Does the work of a snapshot thread, until its sender is dropped. If the whole pool has been unused for about
/// [`IDLE_FOR`], it ends all idle threads, which frees their snapshots.
fn serve(requests: &Receiver<Work>) {
    let mut caches = Caches::default();
    let mut returned_at_last_timeout = 0;
    loop {
        match requests.recv_timeout(IDLE_FOR / 2) {
            Ok(work) => work(&mut caches),
            Err(RecvTimeoutError::Disconnected) => return,
            Err(RecvTimeoutError::Timeout) => {
                let mut pool = pool();
                // The counts are equal if no thread was busy at the last timeout, and none has been taken since.
                if pool.taken == returned_at_last_timeout {
                    pool.idle.clear();
                }
                returned_at_last_timeout = pool.returned;
            }
        }
    }
}

/// Does some work on a snapshot thread of this start, and waits for the result. Without an idle thread, a new one begins with
/// an empty cache.
pub(super) fn with_start<T: Send + 'static>(
    start: Start,
    work: impl FnOnce(&mut StartCache) -> T + Send + 'static,
) -> T {
    let idle = pool().take(start);
    let mut thread = idle.unwrap_or_else(|| {
        let surplus = pool().make_room_for(start);
        surplus.into_iter().for_each(SnapshotThread::end);
        SnapshotThread::spawn(start)
    });

    let (sender, answers) = mpsc::channel();
    let span = tracing::Span::current();
    let _ = thread.work.send(Box::new(move |caches| {
        let result = span.in_scope(|| work(caches.of(start)));
        let _ = sender.send((result, caches.contents()));
    }));
    let (result, contents) = answers.recv().ok().unzip();

    // A thread that has panicked counts as one without snapshots. It is therefore ended below, which passes on its panic.
    thread.has = contents.unwrap_or_default();
    let budget = budget().unwrap_or(0);
    let surplus = pool().put_back(thread, budget);
    for thread in surplus {
        thread.end();
    }
    result.expect("a snapshot thread that gives no result has panicked")
}

impl Pool {
    /// Takes an idle thread that has this start, or else one whose discovery or shared survey had the same seed.
    fn take(&mut self, start: Start) -> Option<SnapshotThread> {
        self.taken += 1;
        let find = |start: Start| self.idle.iter().rposition(|thread| thread.has.starts.contains(&start));
        let shares =
            |it: &SnapshotThread| it.has.takes_more && it.start.seed == start.seed && start != OF_DISCOVERY;
        let found = find(start).or_else(|| find(Start { seed: start.seed, ..OF_DISCOVERY }));
        if let Some(index) = found.or_else(|| self.idle.iter().rposition(shares)) {
            return Some(SnapshotThread { start, ..self.idle.remove(index) });
        }
        if let Some((_, bytes)) = self.dropped.iter().find(|(dropped, _)| *dropped == start) {
            self.bytes_needed = self.bytes_needed.max(*bytes);
        }
        None
    }

    /// Returns the idle threads that must end before a new one begins this start.
    fn make_room_for(&mut self, start: Start) -> Vec<SnapshotThread> {
        let busy = (self.taken - self.returned) as usize;
        let mut surplus = Vec::new();
        while self.idle.len() + busy > self.threads_max {
            let starts = Vec::from_iter(self.idle.iter().map(|thread| {
                *thread
                    .has
                    .starts
                    .iter()
                    .find(|it| it.deployment == start.deployment)
                    .unwrap_or(&thread.start)
            }));
            let Some(index) = of_other_version(&starts, start.deployment) else { break };
            surplus.push(self.idle.remove(index));
        }
        surplus
    }

    fn idle_bytes(&self) -> u64 {
        self.idle.iter().map(|thread| thread.has.bytes).sum()
    }

    /// Makes a thread idle, and returns the threads that have no snapshots or no room. The caller must end those.
    fn put_back(&mut self, thread: SnapshotThread, budget: u64) -> Vec<SnapshotThread> {
        self.returned += 1;
        debug_assert!(self.returned <= self.taken, "only a thread that was taken comes back");
        let deployment = thread.start.deployment;
        let bytes_of_all = thread.has.bytes + self.idle_bytes();

        let mut surplus = Vec::new();
        if thread.has.bytes > 0 && thread.has.bytes <= budget {
            self.idle.push(thread);
        } else {
            surplus.push(thread);
        }
        while self.idle.len() > IDLE_THREADS_MAX || self.idle_bytes() > budget {
            let starts: Vec<Start> = self.idle.iter().map(|thread| thread.start).collect();
            surplus.push(self.idle.remove(least_useful(&starts, deployment)));
        }

        // The user gets a warning if one of these starts is needed again.
        if bytes_of_all > budget {
            for thread in surplus.iter().filter(|thread| thread.has.bytes > 0) {
                self.dropped.insert(0, (thread.start, bytes_of_all));
                self.dropped.truncate(IDLE_THREADS_MAX);
            }
        }
        surplus
    }
}

/// Does work that may discover a deployment on a snapshot thread, so that the first run can continue from that discovery.
pub fn keeping_discovery<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    with_start(OF_DISCOVERY, |cache| {
        let (result, snapshots) = firedrill_deployments::keeping_discovery(work);
        cache.snapshots = snapshots;
        result
    })
}

/// Keeps the last discovery for the runs of this drill, so that the next discovery does not replace it.
pub fn reserve_discovery(drill: &Scenario) {
    with_start(Start { deployment: starts::deployment_of(drill), ..OF_DISCOVERY }, |_| ());
}

/// Returns a warning if servers have had to start again because their snapshots did not fit into the memory.
pub fn lack_of_memory() -> Option<String> {
    let needed = pool().bytes_needed.div_ceil(BYTES_PER_MEGABYTE);
    if needed == 0 {
        return None;
    }
    Some(format!(
        "snapshots were dropped for lack of memory, so the servers start more often. They need at least {needed} MB, and may take {} MB. \
         The results are the same. If the machine has more memory, raise {BUDGET_VARIABLE}",
        budget().ok()? / BYTES_PER_MEGABYTE
    ))
}

/// Drops the snapshots of the starts with this seed, which a campaign no longer needs.
pub(crate) fn drop_start(seed: u64) {
    let idle = Vec::from_iter(pool().idle.extract_if(.., |thread| thread.start.seed == seed));
    idle.into_iter().for_each(SnapshotThread::end);
}

/// Returns the index of the start to drop first, while `deployment` is in use. The starts are in the order of their last use.
fn least_useful(starts: &[Start], deployment: u64) -> usize {
    if let Some(of_other_deployment) = starts.iter().position(|start| start.deployment != deployment) {
        return of_other_deployment;
    }
    if let Some(duplicate) = (0..starts.len()).find(|index| starts[index + 1..].contains(&starts[*index])) {
        return duplicate;
    }
    // Seeds take the starts of their deployment in turn, so the one that was used last is needed latest.
    starts.len() - 1
}

/// Remembers that the host could not copy a deployment, and frees the memory and processes that it may have lacked for that.
pub(super) fn remember_failed_copy(start: Start, error: &str) {
    pool().failed_copy = Some((start.deployment, error.to_owned()));
    drop_snapshots();
}

/// Returns the error with which the host has failed to copy the deployment of this start.
pub(super) fn failed_copy(start: Start) -> Option<String> {
    let (deployment, error) = pool().failed_copy.clone()?;
    (deployment == start.deployment).then_some(error)
}

/// Does work that goes through many versions of a deployment, and seldom returns to an earlier one. Meanwhile a new start
/// replaces those of other deployments, if there would be more than `count` in all.
pub fn with_few_starts<T>(count: usize, work: impl FnOnce() -> T) -> T {
    pool().threads_max = count;
    let result = work();
    pool().threads_max = usize::MAX;
    result
}

/// Returns the index of the start that gives way to a new one of `deployment`. The starts are in the order of their last use.
fn of_other_version(starts: &[Start], deployment: u64) -> Option<usize> {
    let others = || (0..starts.len()).filter(|index| starts[*index].deployment != deployment);
    let last_used = starts[others().next_back()?].deployment;
    // The deployment that was used last loses its highest seed first, because most drills run only seed 1.
    others()
        .find(|index| starts[*index].deployment != last_used)
        .or_else(|| others().max_by_key(|index| starts[*index].seed))
}

/// Drops all snapshots that no run is using, so that the next run starts its servers anew.
pub fn drop_snapshots() {
    let idle = std::mem::take(&mut pool().idle);
    idle.into_iter().for_each(SnapshotThread::end);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_deployments_go_first_then_repeated_starts_and_then_the_newest() {
        let dropped =
            |all: [(u64, u64); 3]| least_useful(&all.map(|(deployment, seed)| Start { deployment, seed }), 7);
        assert_eq!(dropped([(7, 1), (5, 1), (7, 1)]), 1);
        assert_eq!(dropped([(7, 1), (7, 1), (7, 2)]), 0);
        assert_eq!(dropped([(7, 1), (7, 2), (7, 3)]), 2);
    }

    #[test]
    fn a_new_start_replaces_an_old_version_or_else_a_further_seed_and_never_its_own_deployment() {
        let dropped = |all: [(u64, u64); 3]| {
            of_other_version(&all.map(|(deployment, seed)| Start { deployment, seed }), 7)
        };
        assert_eq!(dropped([(7, 1), (5, 1), (6, 2)]), Some(1));
        assert_eq!(dropped([(5, 1), (5, 3), (5, 2)]), Some(1));
        assert_eq!(dropped([(5, 1), (5, 2), (7, 2)]), Some(1));
        assert_eq!(dropped([(7, 1), (7, 2), (7, 3)]), None);
    }
}
