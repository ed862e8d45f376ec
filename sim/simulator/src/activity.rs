//! Tells other threads what each run of real programs is doing, and lets them stop all such runs.
//!
//! A run that is stopped has no result: its thread unwinds, as after a panic but without a message, and so ends its
//! programs and removes their files. No caller can therefore mistake half a run for a whole one. A caller that has
//! something to keep calls [`unless_stopped`]. Nothing here is visible to a run, so digests do not depend on it.

use firedrill_files::secrets::run::mask;
use std::any::Any;
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// The progress of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    #[default]
    Preparing,
    /// A command runs alone on one machine, for example to print a release.
    Command(String),
    /// A command prepares the disk of a node.
    SetUp {
        node: String,
        command: String,
    },
    /// The programs start, and these are not ready yet.
    Starting(Vec<String>),
    Running,
    Checking,
}

/// The state of one run.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    /// Names the run, as `etcd/leader-killed seed 3`. It is empty outside a run.
    pub name: String,
    pub phase: Phase,
    /// The simulated time. It begins again with each command, and when the programs are ready.
    pub time: Duration,
    /// When the workload ends.
    pub duration: Duration,
    /// A program has computed for some time without a system call, so simulated time stands still.
    pub is_computing: bool,
    /// The busy containers that their CPU limits slow down.
    pub throttled: Vec<String>,
    /// The other containers that call Kubernetes' API server in a busy loop.
    pub looping: Vec<String>,
}

/// The payload with which a stopped run unwinds.
struct Stopped;

type Shared = Arc<Mutex<Activity>>;

static IS_STOPPED: AtomicBool = AtomicBool::new(false);
static ALL: Mutex<Vec<Shared>> = Mutex::new(Vec::new());
static LISTENER: OnceLock<fn(Option<&Activity>)> = OnceLock::new();
static OF_COMPUTATIONS: OnceLock<fn(&str)> = OnceLock::new();

thread_local! {
    static OWN: RefCell<Option<Shared>> = const { RefCell::new(None) };
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Stops all runs of real programs in this process, and all that begin later.
pub fn stop_all() {
    IS_STOPPED.store(true, Ordering::SeqCst);
}

pub fn is_stopped() -> bool {
    IS_STOPPED.load(Ordering::SeqCst)
}

/// Unwinds if runs are stopped.
pub fn leave_if_stopped() {
    if is_stopped() {
        resume_unwind(Box::new(Stopped));
    }
}

/// Whether a thread unwinds because its run was stopped.
pub fn is_stop(payload: &(dyn Any + Send)) -> bool {
    payload.is::<Stopped>()
}

/// Returns the result of `work`, or `None` if one of its runs was stopped.
pub fn unless_stopped<T>(work: impl FnOnce() -> T) -> Option<T> {
    match catch_unwind(AssertUnwindSafe(work)) {
        Ok(result) => Some(result),
        Err(payload) if is_stop(&*payload) => None,
        Err(payload) => resume_unwind(payload),
    }
}

/// The runs that are under way, the oldest first.
pub fn all() -> Vec<Activity> {
    locked(&ALL).iter().map(|activity| locked(activity).clone()).collect()
}

/// Has `listener` called at the end of each activity. It gets the last state of those that were stopped.
pub fn listen(listener: fn(Option<&Activity>)) {
    let _ = LISTENER.set(listener);
}

/// Has `listener` called with a sentence about each program that computes for long or is throttled, while it still runs.
pub fn listen_for_computations(listener: fn(&str)) {
    let _ = OF_COMPUTATIONS.set(listener);
}

pub fn announce_computation(program: &str, place: &str) {
    let text = format!(
        "{program} has computed for about 15 s without a system call, at {place}. Simulated time stands still meanwhile, so a loop \
         that times its own work may never end"
    );
    OF_COMPUTATIONS.get().inspect(|listener| listener(&mask(&text)));
}

/// Names a busy container, unless an earlier run of this process has named it.
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub fn announce_throttling(container: &str) {
    static NAMED: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let text = format!("{container} is busy, and is slowed as its CPU would slow it");
    let mut named = locked(&NAMED);
    if !named.contains(&text) {
        OF_COMPUTATIONS.get().inspect(|listener| listener(&mask(&text)));
        named.push(text);
    }
}

/// Lists an activity of this thread until it is dropped.
pub struct Listed(Option<Shared>);

/// Begins an activity, unless this thread has one already.
pub fn begin(activity: Activity) -> Listed {
    OWN.with_borrow_mut(|own| {
        if own.is_some() {
            return Listed(None);
        }
        let shared = own.insert(Arc::new(Mutex::new(activity)));
        locked(&ALL).push(shared.clone());
        Listed(Some(shared.clone()))
    })
}

/// Begins the activity of a run. Once runs are stopped, it unwinds instead.
pub fn begin_run(activity: Activity) -> Listed {
    leave_if_stopped();
    let listed = begin(activity);
    // A thread that has just stopped the runs has not seen this one, and will not wait for it.
    leave_if_stopped();
    listed
}

impl Drop for Listed {
    fn drop(&mut self) {
        let Some(own) = self.0.take() else { return };
        OWN.set(None);
        let notify = |stopped| LISTENER.get().inspect(|listener| listener(stopped));
        // The program may exit as soon as the list is empty, so a stopped run is reported while it is still listed.
        let last = (std::thread::panicking() && is_stopped()).then(|| locked(&own).clone());
        if last.is_some() {
            notify(last.as_ref());
        }
        locked(&ALL).retain(|other| !Arc::ptr_eq(other, &own));
        notify(None);
    }
}

/// Changes the activity of this thread, if it has one.
pub fn update(change: impl FnOnce(&mut Activity)) {
    OWN.with_borrow(|own| own.as_ref().map(|own| change(&mut locked(own))));
}

/// Announces the phase of this thread's run, without the run's passwords.
pub fn enter(mut phase: Phase) {
    match &mut phase {
        Phase::Command(command) | Phase::SetUp { command, .. } => *command = mask(command),
        Phase::Starting(awaited) => awaited.iter_mut().for_each(|text| *text = mask(text)),
        Phase::Preparing | Phase::Running | Phase::Checking => {}
    }
    update(|activity| activity.phase = phase);
}

/// Announces the simulated time of this thread's run, and unwinds if runs are stopped.
pub fn reach(time: Duration) {
    leave_if_stopped();
    update(|activity| {
        activity.time = time;
        activity.is_computing = false;
    });
}
