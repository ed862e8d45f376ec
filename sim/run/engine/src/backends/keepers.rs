//! Keeps the snapshots of started deployments between runs.
//!
//! Only the thread that has started a process may trace it, and the threads of a campaign or a search come and go. Each start
//! therefore has a thread of its own, its keeper, to which callers hand their runs. A caller never waits for a keeper that is
//! busy, but has the same start made once more.

use super::starts::Start;
use firedrill_binary::Snapshots;
use firedrill_deployments::Findings;
use std::panic::resume_unwind;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

const BUDGET_VARIABLE: &str = "FIREDRILL_SNAPSHOT_MB";
pub(super) const IDLE_KEEPERS_MAX: usize = 8;
/// A program that uses this library gets its memory back when it has made no run for about this long.
const IDLE_FOR: Duration = Duration::from_secs(30);

/// The start of a keeper that has only made a survey. Its drills do not exist yet.
const OF_SURVEY: Start = Start { deployment: 0, seed: firedrill_binary::TwoWatchers::SEED };

/// The results of a start that later runs need.
#[derive(Default)]
pub(super) struct Kept {
    pub(super) snapshots: Snapshots,
    pub(super) findings: Findings,
    /// The passwords that were known when the start was complete.
    pub(super) passwords: firedrill_secrets::Passwords,
}

type Work = Box<dyn FnOnce(&mut Kept) + Send>;

struct Keeper {
    start: Start,
    bytes: u64,
    work: Sender<Work>,
    thread: JoinHandle<()>,
}

struct Keepers {
    /// The one that was used last comes last.
    idle: Vec<Keeper>,
    begun: u64,
    ended: u64,
    failed: Option<(u64, String)>,
    /// The starts that were dropped for lack of memory, each with the budget that would have kept it.
    dropped: Vec<(Start, u64)>,
    /// The largest such budget of a start that was needed again.
    lacking: u64,
}

fn keepers() -> MutexGuard<'static, Keepers> {
    static ALL: Mutex<Keepers> = Mutex::new(Keepers {
        idle: Vec::new(),
        begun: 0,
        ended: 0,
        failed: None,
        dropped: Vec::new(),
        lacking: 0,
    });
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The bytes that the snapshots of idle keepers may take. The default is a quarter of the machine's or the container's memory.
pub(super) fn budget() -> Result<u64, String> {
    if let Some(given) = std::env::var_os(BUDGET_VARIABLE).filter(|given| !given.is_empty()) {
        let megabytes = given.to_string_lossy().trim().parse::<u64>();
        return megabytes.map(|number| number.saturating_mul(1_000_000)).map_err(|_| {
            format!(
                "{BUDGET_VARIABLE} must be a whole number of megabytes, such as 2000, or 0 for no snapshots"
            )
        });
    }
    let limits = [
        ("/proc/meminfo", 1_024),
        ("/sys/fs/cgroup/memory.max", 1),
        ("/sys/fs/cgroup/memory/memory.limit_in_bytes", 1),
    ];
    let first_number = |(path, unit): (&str, u64)| {
        std::fs::read_to_string(path)
            .ok()?
            .split_whitespace()
            .find_map(|word| word.parse::<u64>().ok())?
            .checked_mul(unit)
    };
    Ok(limits.into_iter().filter_map(first_number).min().unwrap_or(4 << 30) / 4)
}

impl Keeper {
    fn new(start: Start) -> Keeper {
        let (work, orders) = mpsc::channel::<Work>();
        let serve = move || {
            let mut kept = Kept::default();
            let mut seen = 0;
            loop {
                match orders.recv_timeout(IDLE_FOR / 2) {
                    Ok(work) => work(&mut kept),
                    Err(RecvTimeoutError::Disconnected) => return,
                    Err(RecvTimeoutError::Timeout) => {
                        let mut all = keepers();
                        if std::mem::replace(&mut seen, all.ended) == all.begun {
                            all.idle.clear();
                        }
                    }
                }
            }
        };
        // An import needs the stack of a main thread.
        let thread = std::thread::Builder::new().stack_size(8 << 20).spawn(serve);
        Keeper { start, bytes: 0, work, thread: thread.expect("the host has room for a thread") }
    }

    /// Waits until its processes are gone, and passes on a panic of its work.
    fn end(self) {
        drop(self.work);
        self.thread.join().unwrap_or_else(|panic| resume_unwind(panic));
    }
}

/// Lets a keeper of this start do some work, and waits for it.
pub(super) fn with_start<T: Send + 'static>(
    start: Start,
    work: impl FnOnce(&mut Kept) -> T + Send + 'static,
) -> T {
    let known = {
        let mut all = keepers();
        all.begun += 1;
        let find = |start: Start| all.idle.iter().rposition(|keeper| keeper.start == start);
        let found = find(start).or_else(|| find(Start { seed: start.seed, ..OF_SURVEY }));
        let dropped = all.dropped.iter().find(|(own, _)| *own == start && found.is_none());
        all.lacking = all.lacking.max(dropped.map_or(0, |(_, bytes)| *bytes));
        found.map(|at| Keeper { start, ..all.idle.remove(at) })
    };
    let keeper = known.unwrap_or_else(|| Keeper::new(start));
    let (sender, done) = mpsc::channel();
    let span = tracing::Span::current();
    let _ = keeper
        .work
        .send(Box::new(move |kept| _ = sender.send((span.in_scope(|| work(kept)), kept.snapshots.bytes()))));
    let (result, bytes) = done.recv().ok().unzip();
    put_back(Keeper { bytes: bytes.unwrap_or(0), ..keeper }).into_iter().for_each(Keeper::end);
    result.expect("a keeper that gives no result has panicked")
}

/// Returns the keepers for which there is no room.
fn put_back(keeper: Keeper) -> Vec<Keeper> {
    let budget = budget().unwrap_or(0);
    let mut all = keepers();
    let mut surplus = Vec::new();
    all.ended += 1;
    let deployment = keeper.start.deployment;
    let needed = keeper.bytes + all.idle.iter().map(|keeper| keeper.bytes).sum::<u64>();
    if (1..=budget).contains(&keeper.bytes) { &mut all.idle } else { &mut surplus }.push(keeper);
    while all.idle.len() > IDLE_KEEPERS_MAX
        || all.idle.iter().map(|keeper| keeper.bytes).sum::<u64>() > budget
    {
        let starts: Vec<Start> = all.idle.iter().map(|keeper| keeper.start).collect();
        surplus.push(all.idle.remove(least_useful(&starts, deployment)));
    }
    for keeper in surplus.iter().filter(|keeper| keeper.bytes > 0 && needed > budget) {
        all.dropped.insert(0, (keeper.start, needed));
        all.dropped.truncate(IDLE_KEEPERS_MAX);
    }
    surplus
}

/// Does work that may survey a deployment on the thread of a keeper, so that the first run can continue from that survey.
#[doc(hidden)]
pub fn keeping_survey<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    with_start(OF_SURVEY, |kept| {
        let result;
        (result, kept.snapshots) = firedrill_deployments::keeping_survey(work);
        result
    })
}

/// Returns a warning if servers have had to start again because their snapshots did not fit into the memory.
#[doc(hidden)]
pub fn lack_of_memory() -> Option<String> {
    let needed = Some(keepers().lacking.div_ceil(1_000_000)).filter(|it| *it > 0)?;
    Some(format!(
        "snapshots were dropped for lack of memory, so the servers start more often. They need at least {needed} MB, and may take {} MB. \
         The results are the same. If the machine has more memory, raise {BUDGET_VARIABLE}",
        budget().ok()? / 1_000_000
    ))
}

/// Drops the snapshots of the starts with this seed, which a campaign no longer needs.
pub(crate) fn drop_start(seed: u64) {
    let idle = Vec::from_iter(keepers().idle.extract_if(.., |keeper| keeper.start.seed == seed));
    idle.into_iter().for_each(Keeper::end);
}

/// Seeds take the starts of their deployment in turn, so the one that was unused for longest is needed next, and must stay.
fn least_useful(starts: &[Start], deployment: u64) -> usize {
    let repeated = || (0..starts.len()).find(|at| starts[at + 1..].contains(&starts[*at]));
    starts
        .iter()
        .position(|start| start.deployment != deployment)
        .or_else(repeated)
        .unwrap_or(starts.len() - 1)
}

/// Remembers that the host could not copy a deployment, and frees what it may have lacked for that.
pub(super) fn give_up(start: Start, error: &str) {
    keepers().failed = Some((start.deployment, error.to_owned()));
    drop_snapshots();
}

/// The error with which the host has failed to copy this deployment.
pub(super) fn failure(start: Start) -> Option<String> {
    keepers().failed.clone().filter(|(deployment, _)| *deployment == start.deployment).map(|(_, error)| error)
}

/// Drops all snapshots that no run is using, so that the next run starts its servers anew.
pub fn drop_snapshots() {
    let idle = std::mem::take(&mut keepers().idle);
    idle.into_iter().for_each(Keeper::end);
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
}
