//! Lets a repeated search reuse the work around its runs: the discovery of each version, and the rehearsal of the rollout.

use super::candidates::store_of;
use super::files::{CopyError, entries};
use firedrill_engine::campaign::Job;
use firedrill_engine::scenario::Scenario;
use firedrill_import::Request;
use firedrill_systems::backends::cache::remembered;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Stands for the temporary folder of the copies in a stored text.
const ROOT: &str = "\0";

/// Returns the drills whose inputs are together those of the whole deployment. Each store has its own clients.
pub(super) fn one_of_each_store(jobs: &[Job]) -> Vec<&Scenario> {
    BTreeMap::from_iter(jobs.iter().rev().map(|job| (store_of(job), &job.loaded.scenario)))
        .into_values()
        .collect()
}

fn texts_in(folder: &Path) -> BTreeMap<PathBuf, String> {
    let read = |path: PathBuf| Some((PathBuf::from(path.file_name()?), fs::read_to_string(&path).ok()?));
    entries(folder).into_iter().filter_map(read).collect()
}

/// Writes the drills for the copies below `root`. That starts the deployment, unless an earlier command has stored the files that
/// this import changes or removes, or the message of its failed start.
pub(super) fn import_copies(
    options: &Request,
    root: &Path,
    originals: &[Job],
    facts: impl FnOnce() -> String,
) -> Result<(), CopyError> {
    let place = root.to_string_lossy();
    let mut is_written = false;
    let import = || {
        let texts = || [options.out.clone(), options.out.join("real")].map(|folder| texts_in(&folder));
        let [before, read_before] = texts();
        match firedrill_import::import(options).map_err(|error| CopyError::of_import(error, root)) {
            // Such a start takes longest, because it waits for its time limit. Any other error may be one of the host.
            Err(CopyError::FailedStart(message)) => return Ok(Err(message)),
            other => other.map_err(Some)?,
        };
        is_written = true;
        let [after, read_after] = texts();
        // The cleaned copy of an export has its Secrets, and the key of a drill lacks the other release.
        if read_before != read_after || options.upgrade_to.is_some() {
            return Err(None);
        }
        let changed = before.keys().chain(after.keys()).filter(|name| before.get(*name) != after.get(*name));
        let entry = |name: &PathBuf| (name.clone(), after.get(name).map(|text| text.replace(&*place, ROOT)));
        Ok(Ok(BTreeMap::from_iter(changed.map(entry))))
    };
    let changes = match remembered(&one_of_each_store(originals), || format!("import {}", facts()), import) {
        Ok(Ok(changes)) if !is_written => changes,
        Ok(Err(message)) => return Err(CopyError::FailedStart(message)),
        Ok(_) | Err(None) => return Ok(()),
        Err(Some(error)) => return Err(error),
    };
    for (name, text) in changes {
        let path = options.out.join(name);
        let written =
            text.map_or_else(|| fs::remove_file(&path), |text| fs::write(&path, text.replace(ROOT, &place)));
        written.map_err(|source| CopyError::NotCopied { path, source })?;
    }
    Ok(())
}
