//! Gives a merged campaign the drills that each of its parts has written for itself.

use super::Stored;
use crate::campaign::Plan;
use crate::cli::Failure;
use crate::cli::support::compose::DRILLS;
use firedrill_import::detection_of_run;
use firedrill_reports::result::cover::Cover;
use std::path::Path;
use std::{fs, io};

impl Stored {
    /// Returns the folder of its own drills, by the name that it had when the part ran.
    fn own_drills(&self) -> Option<&Path> {
        let first = Path::new(&self.plan.jobs.first()?.path);
        first
            .parent()
            .filter(|it| it.ends_with(DRILLS) && detection_of_run(&self.folder.join(DRILLS)).is_some())
    }

    /// Returns the plan that the part would have had with this folder of results.
    pub(super) fn plan_with_drills_in(&self, results: &Path) -> Plan {
        let mut plan = self.plan.clone();
        for job in &mut plan.jobs {
            if let Some(name) =
                self.own_drills().and_then(|folder| Path::new(&job.path).strip_prefix(folder).ok())
            {
                job.path = results.join(DRILLS).join(name).display().to_string();
            }
        }
        plan
    }
}

/// Refuses to replace drills that no run has written.
pub(super) fn must_be_free(part: &Stored, results: &Path) -> Result<(), Failure> {
    let path = results.join(DRILLS);
    match part.own_drills().is_some() && path.exists() && detection_of_run(&path).is_none() {
        true => Err(Failure::Usage(format!(
            "the drills of the parts would replace {}\n  help: name another folder with --out",
            path.display()
        ))),
        false => Ok(()),
    }
}

/// Copies the drills, so that the merged folder is enough to replay a failure.
pub(super) fn copy(parts: &[Stored], results: &Path, cover: &mut Cover) -> Result<(), Failure> {
    let path = results.join(DRILLS);
    for folder in parts.iter().filter_map(Stored::own_drills) {
        let old = format!(" {})", folder.display());
        let new = format!(" {})", path.display());
        cover.sources.iter_mut().for_each(|text| *text = text.replace(&old, &new));
    }
    let mut first = parts.iter().take(1).filter(|part| part.own_drills().is_some());
    first
        .try_for_each(|part| copy_folder(&part.folder.join(DRILLS), &path))
        .map_err(|source| Failure::Unwritable { path, source })
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    fs::read_dir(from)?.try_for_each(|entry| {
        let entry = entry?;
        let from = entry.path();
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() { copy_folder(&from, &to) } else { fs::copy(from, to).map(drop) }
    })
}
