//! Holds the options that say where container images come from.

use crate::console::progress;
use firedrill_deployments::images;
use firedrill_reports::text::printable;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const VARIABLE: &str = "FIREDRILL_IMAGES";
/// Work that is shorter than this prints nothing.
const FIRST_LINE_AFTER: Duration = Duration::from_secs(2);
const LINE_EVERY: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default, clap::Args)]
pub struct ImageArgs {
    /// Take container images from this OCI layout, archive of `docker save`, or folder of those. Can be repeated.
    #[arg(long, env = VARIABLE, value_name = "PATH")]
    pub images: Vec<PathBuf>,
    /// Download missing container images with docker, podman or skopeo.
    #[arg(long)]
    pub pull: bool,
}

impl ImageArgs {
    pub fn has_paths_from_command_line(&self) -> bool {
        self.images.iter().any(|path| std::env::var_os(VARIABLE).is_none_or(|value| value != *path))
    }

    /// Makes all runs of this process use these options.
    pub fn apply(&self) {
        images::use_images(&self.images, self.pull);
        images::listen(show);
    }
}

#[expect(clippy::disallowed_methods, reason = "the user waits in real time")]
fn show(task: &str) {
    static NEXT: Mutex<Option<Instant>> = Mutex::new(None);
    let mut next = NEXT.lock().unwrap_or_else(PoisonError::into_inner);
    let now = Instant::now();
    if now >= *next.get_or_insert(now + FIRST_LINE_AFTER) {
        *next = Some(now + LINE_EVERY);
        progress::say_if_due(&format!("progress: {}", printable(task)));
    }
}
