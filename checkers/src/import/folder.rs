//! Imports a folder, which is either a run in Jepsen's store or a report of etcd's robustness tests.

use super::error::Problem;
use super::syntax::input;
use super::{ImportError, ImportedHistory, Options, etcd, parse, store};
use firedrill_contract::terms::CompactSort;
use std::io;
use std::path::{Path, PathBuf};

/// Files in which Jepsen and Maelstrom leave a history, the most exact one first.
const HISTORIES: [&str; 4] = ["history.edn", "history.txt", "jepsen.log", "history.json"];

/// Reads the history of a folder.
pub(super) fn open(path: &Path, options: &Options) -> Result<ImportedHistory, ImportError> {
    if let Some(file) = HISTORIES.iter().map(|name| path.join(name)).find(|file| file.is_file()) {
        return parse(&file.display().to_string(), input::read(&file)?, options);
    }
    let io = |source| ImportError::Io { path: path.to_owned(), source };
    let mut inside: Vec<PathBuf> = Vec::new();
    for entry in std::fs::read_dir(path).map_err(io)? {
        inside.push(entry.map_err(io)?.path());
    }
    inside.compact_sort();
    let mut reports = etcd::Reports::default();
    let mut found = false;
    for client in std::iter::once(path).chain(inside.iter().map(PathBuf::as_path)) {
        found |= saved(&client.join("operations.json"), |text| reports.file(text))?;
        saved(&client.join("watch.json"), |text| reports.watches(text))?;
    }
    if found {
        return store(&path.display().to_string(), reports.finish(true), options);
    }
    Err(io(io::Error::other(nothing(path, &inside))))
}

/// Why a folder has no history, and where one may be.
fn nothing(path: &Path, inside: &[PathBuf]) -> String {
    let is_run = |folder: &Path| HISTORIES.iter().any(|name| folder.join(name).is_file());
    let deeper = inside.iter().flat_map(|folder| [folder.clone(), folder.join("latest")]);
    let latest =
        [path.join("latest"), path.join("current")].into_iter().chain(deeper).find(|folder| is_run(folder));
    if let Some(run) = latest {
        return format!("a folder of several runs; check one of them, such as {}", run.display());
    }
    if path.join("test.jepsen").is_file() {
        return "Jepsen wrote no history.edn for this run; `lein run analyze` in its project writes it"
            .to_owned();
    }
    "no history in this folder: expected Jepsen's history.edn, history.txt or jepsen.log, or the client-N/operations.json of \
     etcd's robustness tests"
        .to_owned()
}

/// Reads a file that a client may have saved; whether it did.
fn saved(path: &Path, read: impl FnOnce(&[u8]) -> Result<(), Problem>) -> Result<bool, ImportError> {
    if !path.is_file() {
        return Ok(false);
    }
    let name = path.display().to_string();
    let text = input::decode(input::read(path)?).map_err(|problem| problem.locate(&name, b""))?;
    read(&text).map_err(|problem| problem.locate(&name, &text))?;
    Ok(true)
}
