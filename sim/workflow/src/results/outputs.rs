//! Checks the output paths of commands, so that no command overwrites a file that the user may still want.

use crate::exit::Failure;
use firedrill_engine::files::{
    Content, FolderError, Kind, OutputFolder, State, is_device, must_be_replaceable, seal,
};
use std::path::{Path, PathBuf};

pub use firedrill_engine::campaign::stem_of as file_name;

/// Refuses a path that holds something else than an earlier file of this kind, such as the scenario in
/// `run --save-baseline a.json b.json`, and one that cannot be written.
pub fn must_be_free(flag: &str, path: &Path, kind: Kind) -> Result<(), Failure> {
    if !path.is_file() || is_device(path) {
        return Ok(());
    }
    // The report of a test run without failures can be an empty list.
    let is_empty = path.metadata().is_ok_and(|file| file.len() < 4)
        && std::fs::read(path).is_ok_and(|bytes| matches!(bytes.trim_ascii(), b"" | b"[]"));
    if matches!(kind, Kind::Report | Kind::Page) && seal::is_broken(path) {
        return Err(Failure::Usage(format!(
            "{flag} would overwrite {}, which was edited after Firedrill wrote it\n  help: name a new file after {flag}, or remove this one",
            path.display()
        )));
    }
    if is_empty || Kind::of(path) == Some(kind) {
        return must_be_replaceable(path)
            .map_err(|source| Failure::Unwritable { path: path.to_owned(), source });
    }
    let name = match kind {
        Kind::Runs => "baseline",
        Kind::Capsule => "reproducer",
        Kind::Records => "record of a run",
        Kind::Trace => "trace",
        Kind::Picture => "picture",
        Kind::Page => "page",
        Kind::StyleSheet | Kind::Report => "report",
    };
    Err(Failure::Usage(format!(
        "{flag} would overwrite {}, which is not a {name} of Firedrill\n  help: name a new file after {flag}, or remove this one",
        path.display()
    )))
}

/// Checks, before a long search, that [`write_result`] can write files of these names.
pub fn must_have_room(folder: &Path, names: &[&str]) -> Result<(), FolderError> {
    open_for_result(folder, names).map(drop)
}

/// The folder is often the working folder, which several searches share. So each locks it only briefly, and waits for its turn.
fn open_for_result(path: &Path, names: &[&str]) -> Result<OutputFolder, FolderError> {
    let folder = match OutputFolder::open(path) {
        Err(FolderError::InUse { .. }) => {
            eprintln!("note: waiting for another command that is writing to {}", path.display());
            OutputFolder::wait_for(path)?
        }
        opened => opened?,
    };
    for name in names {
        // Earlier releases kept no list. Their files of JSON lie beside a page.
        let file = path.join(name);
        let has_page = name.ends_with(".json") && Kind::of(&file.with_extension("html")) == Some(Kind::Page);
        if !folder.is_listed(name) && (has_page || Kind::of(&file).is_some()) {
            folder.adopt(name);
        }
        if folder.state(name) == State::Foreign {
            folder.must_be_free(name)?;
        }
    }
    Ok(folder)
}

/// Writes the files of one result into a folder. If the folder has a different result under these names, its files are first
/// renamed with a number, as from `worst.capsule` to `worst.1.capsule`, so that the usual names always hold the newest result.
pub fn write_result(path: &Path, files: &[(&str, Content<'_>)]) -> Result<(), FolderError> {
    let names = Vec::from_iter(files.iter().map(|(name, _)| *name));
    let folder = open_for_result(path, &names)?;
    let differs = |(name, content): &(&str, Content<'_>)| {
        folder.state(name) == State::Edited
            || std::fs::read(path.join(name)).is_ok_and(|old| old != *content.bytes())
    };
    if files.iter().any(differs) {
        let aside = |name: &str, number: u32| numbered(Path::new(name), number).display().to_string();
        let is_free =
            |number: &u32| names.iter().all(|name| folder.state(&aside(name, *number)) == State::Free);
        let number = (1..=u32::MAX).find(is_free).unwrap_or(u32::MAX);
        let mut kept = Vec::new();
        for name in names.iter().filter(|name| folder.state(name) != State::Free) {
            folder.rename(name, &aside(name, number))?;
            kept.push(path.join(aside(name, number)).display().to_string());
        }
        eprintln!("note: the earlier result is kept as {}", kept.join(", "));
    }
    folder.write_all(files)?;
    Ok(())
}

/// Warns that the results of another build may show passwords, because they are hidden while a run is recorded.
pub fn warn_of_stored_passwords(jobs: &[firedrill_engine::campaign::Job]) {
    let has_password = |job: &&firedrill_engine::campaign::Job| {
        !firedrill_files::secrets::fields::with_passwords(&job.loaded.scenario.to_value()).is_empty()
    };
    if let Some(job) = jobs.iter().find(has_password) {
        eprintln!(
            "warning: {} has a password, and another build made its runs, so the report may show that password\n  \
             help: run the scenarios again before you share the report",
            firedrill_reports::text::printable(&job.loaded.scenario.name)
        );
    }
}

/// The path with a number before its ending.
pub fn numbered(path: &Path, number: u32) -> PathBuf {
    path.with_extension(format!("{number}.{}", path.extension().unwrap_or_default().to_string_lossy()))
}

/// Writes a file that the user named.
pub fn write_file(path: &std::path::Path, content: Content<'_>) -> Result<(), Failure> {
    firedrill_engine::files::replace(path, content)
        .map_err(|source| Failure::Unwritable { path: path.to_owned(), source })
}
