//! Chooses the files that `firedrill test` reads, and tells the user of `run` which files it leaves unread.

use super::Args;
use crate::exit::Failure;
use crate::inputs::drills::{DRILLS, environment};
use crate::inputs::project::{is_same_file, settings_file};
use firedrill_containers::compose::default_files::COMPOSE_FILE;
use firedrill_containers::compose::settings::{FILE_NAME, RESULTS, SettingsDocument, is_settings_file};
use firedrill_engine::campaign::Job;
use firedrill_engine::files::{Content, OutputFolder};
use firedrill_import::{ProjectSettings, command_for_working_folder, find_deployment};
use firedrill_reports::text::{plural, printable, shell_word};
use firedrill_systems::SystemConfig;
use std::path::{Path, PathBuf};

impl Args {
    /// Returns these arguments with the defaults of `firedrill test`: real programs, the deployment in the working
    /// folder, and its `firedrill.yaml`.
    pub(super) fn with_defaults_of_test(&self) -> Result<Args, Failure> {
        let mut args = Args { is_test: true, ..self.clone() };
        args.real.imply_real();
        args.compose.is_for_test = true;
        let folder = match &self.names[..] {
            [] => Some(PathBuf::new()),
            [only] if is_settings_file(Path::new(only)) => Path::new(only).parent().map(Path::to_owned),
            [only] if is_folder_of_deployment(Path::new(only)) => Some(without_dots(Path::new(only))),
            _ if self.compose.first_file(&self.names).is_some() => None,
            // These are scenarios, to which no settings apply.
            _ => return Ok(args),
        };
        let mut settings = settings_file(&self.names, folder.as_deref())?;
        if let Some(folder) = folder {
            args.names = files_of(&folder, settings.as_deref())?;
            if settings.is_none() {
                // The deployment may have been found in a subfolder.
                settings = settings_file(&args.names, None)?;
                if names_files(settings.as_deref())? {
                    args.names.clear();
                }
            }
            if std::env::var_os(COMPOSE_FILE).is_some() && self.names.is_empty() {
                args.implied_names.clone_from(&args.names);
            }
        }
        args.names.retain(|name| !is_settings_file(Path::new(name)));
        args.names.extend(settings.map(|path| path.display().to_string()));
        Ok(args)
    }

    /// Returns the `firedrill.yaml` among the files of the command.
    pub(super) fn named_settings(&self) -> Option<&Path> {
        self.names.iter().map(Path::new).find(|path| is_settings_file(path))
    }

    /// Returns the words that the report adds to the command, because another shell would not find these files.
    pub(super) fn implied_words(&self) -> String {
        self.implied_names.iter().map(|name| format!(" {}", shell_word(name))).collect()
    }
}

/// Returns the files of the deployment in a folder. There are none if the folder's own settings name them.
fn files_of(folder: &Path, settings: Option<&Path>) -> Result<Vec<String>, Failure> {
    // A misspelt `files` must be reported before a missing deployment.
    if names_files(settings)? && settings.is_some_and(|path| is_same_file(path, &folder.join(FILE_NAME))) {
        return Ok(Vec::new());
    }
    Ok(find_deployment(folder, &environment())?.iter().map(|path| path.display().to_string()).collect())
}

fn names_files(settings: Option<&Path>) -> Result<bool, Failure> {
    Ok(settings.map(ProjectSettings::read).transpose()?.is_some_and(|it| it.names_files()))
}

/// A folder of written drills is run as it is.
fn is_folder_of_deployment(path: &Path) -> bool {
    path.is_dir() && !path.join(firedrill_gallery::DEPLOYMENT).exists()
}

fn without_dots(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != std::path::Component::CurDir).collect()
}

/// Keeps the usual folder of results out of Git, if this command has created it.
pub(super) fn ignore_in_git(args: &Args, folder: &OutputFolder) -> Result<(), Failure> {
    if args.is_test && folder.path() == Path::new(RESULTS) && folder.is_new() {
        folder.write(".gitignore", Content::Text("*\n"))?;
    }
    Ok(())
}

/// Prints one line if the command tests something else than the user probably means: the gallery beside a deployment, or
/// a deployment without its `firedrill.yaml`.
pub(super) fn note_unread_files(args: &Args, jobs: &[Job]) {
    if let Some(note) = note_of_gallery(args, jobs).or_else(|| note_of_settings(args, jobs)) {
        eprintln!("note: {}", printable(&note));
    }
}

fn note_of_gallery(args: &Args, jobs: &[Job]) -> Option<String> {
    if !args.names.is_empty() {
        return None;
    }
    let has_drills = Path::new(DRILLS).join(firedrill_gallery::DEPLOYMENT).exists();
    let command = command_for_working_folder(&environment())
        .or_else(|| has_drills.then(|| format!("firedrill run {DRILLS}")))
        .or_else(|| Path::new(FILE_NAME).exists().then(|| "firedrill test".to_owned()))?;
    let count = plural(jobs.len() as u64, "scenario");
    let unread = if Path::new(FILE_NAME).exists() { format!(" or {FILE_NAME}") } else { String::new() };
    Some(format!(
        "this runs {count} from the built-in set, not your deployment{unread}; `{command}` tests yours"
    ))
}

fn note_of_settings(args: &Args, jobs: &[Job]) -> Option<String> {
    let of_drills = jobs.first().map_or(&[][..], |job| match SystemConfig::of(&job.loaded.scenario) {
        SystemConfig::Compose(config) => &config.files,
        SystemConfig::Kubernetes(config) => &config.files,
        _ => &[],
    });
    let is_read =
        |path: &Path| args.names.iter().chain(of_drills).any(|it| is_same_file(Path::new(it), path));
    let first_file = args.compose.first_file(&args.names);
    let beside = first_file.map(|first| Path::new(first).with_file_name(FILE_NAME));
    let mut usual = [Some(PathBuf::from(FILE_NAME)), beside].into_iter().flatten();
    let unread = usual.find(|path| path.is_file() && is_settings_file(path) && !is_read(path))?;
    let help = match first_file {
        Some(_) => "add it to the files",
        None => "`firedrill test` in its folder does",
    };
    if args.accept.as_ref().is_some_and(|path| is_same_file(path, &unread)) {
        let has_other_keys =
            SettingsDocument::read(&unread).is_ok_and(|it| it.fields.keys().any(|key| key != "accept"));
        let note =
            format!("this command reads only `accept` of {}, and not all keys; {help}", unread.display());
        return has_other_keys.then_some(note);
    }
    Some(format!("this command does not read {}; {help}", unread.display()))
}
