//! Holds this process's choice of where container images come from.

use firedrill_binary::host::Trouble;
pub use firedrill_containers::images::{Cache, CachedImage, Error};
use firedrill_containers::images::{Progress, Store};
use firedrill_simulator::activity;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock, PoisonError};

static CHOICE: Mutex<(Vec<PathBuf>, bool)> = Mutex::new((Vec::new(), false));
static LISTENER: OnceLock<Progress> = OnceLock::new();

/// Makes all later runs look for images in `paths` first, and lets them download missing ones if `pulls` is set.
pub fn use_images(paths: &[PathBuf], pulls: bool) {
    *CHOICE.lock().unwrap_or_else(PoisonError::into_inner) = (paths.to_vec(), pulls);
}

/// Has `listener` called many times a second while an image is downloaded or unpacked.
pub fn listen(listener: Progress) {
    let _ = LISTENER.set(listener);
}

/// The store with the chosen paths, followed by those that a drill remembers. Its work unwinds if runs are stopped.
pub fn store(more_paths: &[PathBuf]) -> Store {
    let (mut paths, pulls) = CHOICE.lock().unwrap_or_else(PoisonError::into_inner).clone();
    // A drill may have moved to a machine that gets its images in another way.
    paths.extend(more_paths.iter().filter(|path| path.exists()).cloned());
    Store::new(&paths, pulls)
        .on_trouble(|[cause, cure]| _ = Trouble::new(cause, cure).report())
        .with_progress(|task| {
            activity::leave_if_stopped();
            LISTENER.get().inspect(|listener| listener(task));
        })
}
