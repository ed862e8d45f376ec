//! Decides which files in a folder of drills are Firedrill's, and writes the changes.

use super::record::{RECORD, Record, WrittenBy};
use super::{COPIES, Changes};
use crate::drills::Request;
use firedrill_files::input::Error;
use firedrill_files::{Content, FolderError, OutputFolder, State};
use firedrill_gallery::DEPLOYMENT;
use std::path::Path;

/// Locks a folder of drills. If an earlier release has written it, its record shows which files are Firedrill's.
///
/// # Errors
/// The folder is in use, or cannot be written.
pub fn open_folder(path: &Path) -> Result<OutputFolder, FolderError> {
    let folder = OutputFolder::open(path)?;
    if !folder.is_listed(RECORD)
        && let Ok(Some(record)) = Record::read(path)
    {
        let stored = folder.names_in(COPIES).into_iter().filter(|name| record.has_stored(name));
        let names = record.generated.keys().chain(record.copies.keys()).cloned().chain(stored);
        for name in names.chain([RECORD.to_owned()]) {
            if is_secret(&name) { folder.adopt_with_any_contents(&name) } else { folder.adopt(&name) }
        }
    }
    Ok(folder)
}

/// Refuses a folder that cannot take the drills, before the deployment is started.
pub(crate) fn must_be_usable(request: &Request) -> Result<(), Error> {
    let folder = OutputFolder::open(&request.out)?;
    if request.written_by() == WrittenBy::User {
        return Ok(());
    }
    match Record::read(&request.out)? {
        None => Ok(folder.must_be_free(DEPLOYMENT)?),
        // Earlier releases kept no list, and did not mark a run's drills of containers.
        Some(record) if record.written_by() == WrittenBy::User && folder.is_listed(RECORD) => {
            Err(Error::Usage(format!(
                "{} has drills of `firedrill new`, which this would replace\n  \
                 help: name another folder with --out, or run those drills",
                request.out.display()
            )))
        }
        Some(_) => Ok(()),
    }
}

/// Whether a file holds the Secrets of stored manifests.
fn is_secret(name: &str) -> bool {
    name.strip_prefix(COPIES).is_some_and(|file| file.starts_with("/secrets.yaml"))
}

impl Record {
    /// Whether a file is one of those in which the drills keep their manifests. The record does not list these.
    fn has_stored(&self, name: &str) -> bool {
        let Some(manifests) = self.generated.get(DEPLOYMENT).and_then(|file| file.get("kubernetes")) else {
            return false;
        };
        let is_named = |name: &str| manifests.to_string().contains(&format!("\"{name}\""));
        let is_beside = is_secret(name) || name == format!("{COPIES}/.gitignore");
        is_named(name) || is_beside && is_named(&format!("{COPIES}/manifests.yaml"))
    }
}

impl Changes {
    /// Writes the files and the record, and then removes the obsolete files. A refusal or a full disk changes none of them.
    pub fn apply(&self, path: &Path, record: Record) -> Result<(), Error> {
        let folder = open_folder(path)?;
        let is_of_run = record.written_by() == WrittenBy::Run;
        let mut backups = Vec::new();
        for (name, backup, text) in &self.backups {
            // A run stores its manifests anew whenever they change, so the earlier ones need no backup.
            if !(is_of_run && self.private.contains(name) && folder.state(name) == State::Ours) {
                backups.push((backup, text, self.private.contains(name)));
            }
        }
        for name in self.write.iter().map(|(name, _)| name.as_str()).chain([RECORD]) {
            // The new text keeps the user's edits, or a backup does. Only `new --update` may take over a file of the user.
            if folder.state(name) == State::Edited || !is_of_run {
                if is_secret(name) { folder.adopt_with_any_contents(name) } else { folder.adopt(name) }
            }
        }

        let record = record.into_text();
        let mut files =
            Vec::from_iter(backups.iter().map(|(name, text, is_private)| file(name, text, *is_private)));
        files.extend(self.write.iter().map(|(name, text)| file(name, text, self.private.contains(name))));
        files.push(file(RECORD, &record, false));
        folder.write_all(&files)?;
        backups.iter().for_each(|(name, ..)| folder.give_up(name));
        // With a digest, an edit shows. That of a Secret would help to guess it.
        self.private.iter().filter(|name| !is_secret(name)).for_each(|name| folder.adopt(name));

        for name in &self.remove {
            // It equals the generated file, perhaps with another layout.
            folder.adopt(name);
            folder.remove(name)?;
        }
        if is_of_run {
            // Results get published, so the Secrets of an earlier command must not stay in them.
            let listed = folder.listed();
            let mut obsolete = listed.iter().filter(|name| is_secret(name) && !self.copies.contains(name));
            obsolete.try_for_each(|name| folder.remove(name))?;
        }
        Ok(())
    }

    /// Keeps the text of a file that is about to be replaced, and returns the name of the backup. That replaces no earlier one.
    pub(super) fn back_up(&mut self, folder: &Path, name: &str, text: String) -> String {
        let mut names = (1..=u32::MAX).map(|number| match number {
            1 => format!("{name}.bak"),
            _ => format!("{name}.{number}.bak"),
        });
        let backup = names.find(|it| folder.join(it).symlink_metadata().is_err()).unwrap_or_default();
        self.backups.push((name.to_owned(), backup.clone(), text));
        backup
    }
}

/// A run reads these files, so they are not masked.
fn file<'a>(name: &'a str, text: &'a str, is_private: bool) -> (&'a str, Content<'a>) {
    (name, if is_private { Content::Private(text.as_bytes()) } else { Content::Exact(text.as_bytes()) })
}
