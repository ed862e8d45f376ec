//! Checks the output paths of commands, so that no command overwrites a file that the user may still want.

use crate::cli::{Failure, write};
use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// What a file is that the user names with a flag.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Baseline,
    Capsule,
    Records,
    Trace,
    Page,
    Picture,
}

/// The first bytes of a file as text, without white space, and without the marks and zero bytes of UTF-16.
pub(crate) fn beginning(path: &Path) -> String {
    let mut bytes = Vec::new();
    // A file that cannot be read has no beginning, and whoever opens it next reports the reason.
    let _ = std::fs::File::open(path).and_then(|file| file.take(512).read_to_end(&mut bytes));
    bytes.into_iter().filter(u8::is_ascii_graphic).map(char::from).collect()
}

/// Refuses a path that holds something else than an earlier file of this kind, such as the scenario in
/// `run --save-baseline a.json b.json`.
pub(crate) fn must_be_free(flag: &str, path: &Path, kind: Kind) -> Result<(), Failure> {
    let begins = if path.is_file() && !path.starts_with("/dev") { beginning(path) } else { String::new() };
    let (name, is_same_kind) = match kind {
        Kind::Baseline => {
            ("baseline", begins.starts_with("{\"run\":") || begins.starts_with("{\"scenario\":\""))
        }
        Kind::Capsule => ("reproducer", begins.contains("\"capsule\":")),
        Kind::Records => ("record of a run", crate::campaign::holds_records(path)),
        Kind::Trace => ("trace", begins.contains("\"traceEvents\"")),
        Kind::Picture => ("picture", begins.starts_with("<svg")),
        Kind::Page => ("page", begins.to_ascii_lowercase().starts_with("<!doctypehtml")),
    };
    // A damaged baseline may begin with anything. Histories have the same ending, but are JSON.
    let is_damaged = matches!(kind, Kind::Baseline)
        && path.extension().is_some_and(|ending| ending == "jsonl")
        && !begins.starts_with(['{', '[']);
    if begins.is_empty() || is_same_kind || is_damaged {
        return Ok(());
    }
    Err(Failure::Usage(format!(
        "{flag} would overwrite {}, which is not a {name}\n  help: name a new file after {flag}, or remove this one",
        path.display()
    )))
}

/// Refuses a path that holds a scenario, a capsule or a part of a stored campaign, for outputs that have no fixed form.
pub(crate) fn must_not_be_an_input(flag: &str, path: &Path) -> Result<(), Failure> {
    let is_input = path.is_file()
        && !path.starts_with("/dev")
        && (crate::scenario::load(path).is_ok()
            || beginning(path).contains("\"capsule\":")
            || crate::campaign::holds_records(path)
            || (path.with_file_name("campaign.json").is_file()
                && ["campaign.json", "seeds.json", "cover.json", "runs.jsonl"]
                    .iter()
                    .any(|name| path.ends_with(name))));
    match is_input {
        true => Err(Failure::Usage(format!(
            "{flag} would overwrite {}, which is not a report\n  help: name a new file after {flag}",
            path.display()
        ))),
        false => Ok(()),
    }
}

/// Writes the files of one result into a folder. If the folder has a different result under these names, its files are first
/// renamed with a number, as from `worst.capsule` to `worst.1.capsule`, so that the usual names always hold the newest result.
pub(crate) fn write_result(folder: &Path, files: &[(&str, &str)]) -> Result<(), Failure> {
    let unwritable = |path: &Path, source| Failure::Unwritable { path: path.to_owned(), source };
    std::fs::create_dir_all(folder).map_err(|source| unwritable(folder, source))?;
    let differs = |(name, text): &(&str, &str)| {
        std::fs::read(folder.join(name)).is_ok_and(|old| old != text.as_bytes())
    };
    if files.iter().any(differs) {
        let earlier: Vec<PathBuf> =
            files.iter().map(|(name, _)| folder.join(name)).filter(|path| path.is_file()).collect();
        let is_free =
            |number: &u32| files.iter().all(|(name, _)| !numbered(&folder.join(name), *number).exists());
        let number = (1..=u32::MAX).find(is_free).unwrap_or(u32::MAX);
        let mut kept = Vec::new();
        for path in earlier {
            let aside = numbered(&path, number);
            std::fs::rename(&path, &aside).map_err(|source| unwritable(&aside, source))?;
            kept.push(aside.display().to_string());
        }
        eprintln!("note: the earlier result is kept as {}", kept.join(", "));
    }
    files.iter().try_for_each(|(name, text)| write(&folder.join(name), text.as_bytes()))?;
    files.iter().filter(|(name, _)| name.ends_with(".capsule")).for_each(|(_, text)| warn_of_passwords(text));
    Ok(())
}

/// Warns if a capsule that was just written holds a password, because users commit and share capsules. A command warns of each
/// field only once, however many capsules it writes.
pub(crate) fn warn_of_passwords(capsule: &str) {
    static NAMED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let Ok(capsule) = serde_json::from_str::<serde_json::Value>(capsule) else { return };
    let mut fields = crate::campaign::fields_with_passwords(&capsule["scenario"]);
    let mut named = NAMED.lock().unwrap_or_else(PoisonError::into_inner);
    fields.retain(|field| named.insert(field.clone()));
    if !fields.is_empty() {
        eprintln!(
            "warning: a reproducer of {} contains a password in `{}`\n  help: if that password is real, do not commit or share the reproducer, and use a test password in the scenario",
            capsule["scenario"]["name"].as_str().unwrap_or_default(),
            fields.join("`, `")
        );
    }
}

/// Warns that the results of another build may show passwords, because they are hidden while a run is recorded.
pub(crate) fn warn_of_stored_passwords(jobs: &[crate::campaign::Job]) {
    let has_password = |job: &&crate::campaign::Job| {
        !crate::campaign::fields_with_passwords(&job.loaded.scenario.to_value()).is_empty()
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
pub(crate) fn numbered(path: &Path, number: u32) -> PathBuf {
    path.with_extension(format!("{number}.{}", path.extension().unwrap_or_default().to_string_lossy()))
}

/// Converts a scenario's name into a file name.
pub(crate) fn file_name(scenario: &str) -> String {
    firedrill_reports::text::file_stem(scenario.replace('/', "-"))
}
