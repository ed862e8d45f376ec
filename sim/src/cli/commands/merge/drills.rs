//! Gives a merged campaign the drills that each of its parts has written for itself.

use super::Stored;
use firedrill_engine::campaign::Plan;
use firedrill_engine::files::{Content, FolderError, LIST, OutputFolder};
use firedrill_import::detection_of_run;
use firedrill_import::drills::open_folder;
use firedrill_reports::result::cover::Cover;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::inputs::drills::DRILLS;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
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

/// The drills of the first part, and their place in the merged folder. With them, that folder is enough to replay a failure.
pub(super) struct Copy {
    to: OutputFolder,
    /// The bytes of each file, and whether only its owner may read them.
    files: BTreeMap<String, (Vec<u8>, bool)>,
}

impl Copy {
    /// Returns `None` if the part has written no drills. It refuses to replace anything but the drills of an earlier run.
    pub(super) fn prepare(part: &Stored, results: &Path) -> Result<Option<Copy>, Failure> {
        if part.own_drills().is_none() {
            return Ok(None);
        }
        let to = open_folder(&results.join(DRILLS))?;
        if !to.listed().is_empty() && detection_of_run(to.path()).is_none() {
            return Err(Failure::Usage(format!(
                "the drills of the parts would replace {}\n  help: name another folder with --out",
                to.path().display()
            )));
        }
        let from = part.folder.join(DRILLS);
        let mut files = BTreeMap::new();
        read_below(&from, "", &mut files)
            .map_err(|error| Failure::Missing(format!("cannot read {}: {error}", from.display())))?;
        files.keys().try_for_each(|name| to.must_be_free(name))?;
        Ok(Some(Copy { to, files }))
    }

    /// Writes the files, and lets the cover name their new folder.
    pub(super) fn write(&self, parts: &[Stored], cover: &mut Cover) -> Result<(), FolderError> {
        for folder in parts.iter().filter_map(Stored::own_drills) {
            let old = format!(" {})", folder.display());
            let new = format!(" {})", self.to.path().display());
            cover.sources.iter_mut().for_each(|text| *text = text.replace(&old, &new));
        }
        for (name, (bytes, is_private)) in &self.files {
            self.to.write(name, if *is_private { Content::Private(bytes) } else { Content::Exact(bytes) })?;
        }
        let earlier = self.to.listed();
        earlier
            .iter()
            .filter(|name| !self.files.contains_key(*name))
            .try_for_each(|name| self.to.remove(name))
    }
}

fn read_below(folder: &Path, prefix: &str, files: &mut BTreeMap<String, (Vec<u8>, bool)>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            read_below(&entry.path(), &format!("{name}/"), files)?;
        } else if name != LIST {
            let is_private = entry.metadata()?.permissions().mode() & 0o077 == 0;
            files.insert(name, (fs::read(entry.path())?, is_private));
        }
    }
    Ok(())
}
