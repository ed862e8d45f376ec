//! Gives the files of a deployment one meaning in every command: their containers, with their `firedrill.yaml`.

use crate::exit::Failure;
use crate::inputs::backend::BackendArgs;
use crate::inputs::drills::{ComposeArgs, environment, is_deployment_file};
use firedrill_containers::compose::settings::{FILE_NAME, SettingsDocument, misnamed_beside, separate};
use firedrill_import::{ProjectSettings, find_deployment};
use firedrill_reports::text::printable;
use std::path::{Component, Path, PathBuf};

/// The names of a command line, with the settings that apply to them. A command reads and checks its settings here.
#[derive(Default)]
pub struct Project {
    /// Scenarios, or the files of a deployment. The path of the settings comes last.
    pub names: Vec<String>,
    pub settings: Option<ProjectSettings>,
    /// Whether the command has looked for a `firedrill.yaml` that it does not name.
    pub(crate) has_looked_for_settings: bool,
}

impl Project {
    /// Takes the names as they are. Containers also get the `firedrill.yaml` of the working folder, or the one beside them.
    pub fn of(names: &[String]) -> Result<Project, Failure> {
        let mut project = Project::as_named(names)?;
        if project.has_containers() {
            project.look_for_settings(None)?;
        }
        Ok(project)
    }

    /// Finds the deployment for `firedrill test`, whose names may be left out, or be a folder or only the settings.
    pub fn find(names: &[String], compose: &ComposeArgs) -> Result<Project, Failure> {
        let mut project = Project::as_named(names)?;
        match names {
            [] => project.look_in(Path::new(""))?,
            [only] if project.settings.is_some() => {
                project.look_in(Path::new(only).parent().unwrap_or(Path::new("")))?
            }
            [only] if is_folder_of_deployment(Path::new(only)) => {
                project.look_in(&without_dots(Path::new(only)))?
            }
            _ if compose.first_file(names).is_some() => project.look_for_settings(None)?,
            // These are scenarios, to which no settings apply.
            _ => {}
        }
        Ok(project)
    }

    fn as_named(names: &[String]) -> Result<Project, Failure> {
        let (files, document) = separate(names)?;
        let settings = document.map(checked_and_kept).transpose()?;
        let mut project = Project { settings, ..Project::default() };
        project.set_files(&files);
        Ok(project)
    }

    /// Returns the names without that of the settings.
    pub fn files(&self) -> &[String] {
        &self.names[..self.names.len() - usize::from(self.settings.is_some())]
    }

    pub fn set_files(&mut self, files: &[PathBuf]) {
        let paths = files.iter().map(PathBuf::as_path).chain(self.settings_path());
        self.names = paths.map(|path| path.display().to_string()).collect();
    }

    pub(crate) fn settings_path(&self) -> Option<&Path> {
        self.settings.as_ref().map(ProjectSettings::path)
    }

    /// Whether the names are a Compose project, a chart, a kustomization or manifests.
    pub fn has_containers(&self) -> bool {
        let files = self.files().iter().filter(|name| is_deployment_file(name)).map(PathBuf::from).collect();
        firedrill_import::describe_containers(files, self.settings.clone())
    }

    /// Replaces the names with the files of the deployment in a folder. There are none if the folder's own settings name them.
    fn look_in(&mut self, folder: &Path) -> Result<(), Failure> {
        // A misspelt `files` must be reported before a missing deployment.
        self.look_for_settings(Some(folder))?;
        let has_own_settings =
            self.settings_path().is_some_and(|path| is_same_file(path, &folder.join(FILE_NAME)));
        if has_own_settings && self.settings_name_files() {
            self.set_files(&[]);
            return Ok(());
        }
        self.set_files(&find_deployment(folder, &environment())?);
        if self.settings.is_none() {
            // The deployment may have been found in a subfolder.
            self.look_for_settings(None)?;
            if self.settings_name_files() {
                self.set_files(&[]);
            }
        }
        Ok(())
    }

    fn settings_name_files(&self) -> bool {
        self.settings.as_ref().is_some_and(ProjectSettings::names_files)
    }

    /// Unless there are settings already, takes those of the working folder, or else those in `folder` or beside the first name.
    fn look_for_settings(&mut self, folder: Option<&Path>) -> Result<(), Failure> {
        self.has_looked_for_settings = true;
        if self.settings.is_some() {
            return Ok(());
        }
        let mut usual = vec![PathBuf::from(FILE_NAME)];
        usual.extend(match (folder, self.names.first().map(Path::new)) {
            (Some(folder), _) => Some(folder.join(FILE_NAME)),
            (None, Some(first)) if first.is_dir() => Some(first.join(FILE_NAME)),
            (None, first) => first.map(|file| file.with_file_name(FILE_NAME)),
        });
        let Some(path) = usual.iter().find(|path| path.exists()) else {
            return refuse_misnamed_settings(&usual);
        };
        if let Some(document) = SettingsDocument::recognise(path)? {
            self.settings = Some(checked_and_kept(document)?);
            self.names.push(path.display().to_string());
        } else if !self.names.iter().any(|name| is_same_file(Path::new(name), path)) {
            return Err(Failure::BadInput(format!(
                "{} is a Compose file or a manifest, but Firedrill reads its settings from that name\n  \
                 help: write the keys of `x-firedrill` in its place, or rename the file",
                printable(&path.display().to_string())
            )));
        }
        Ok(())
    }
}

/// Chooses real programs if the names are containers. The command itself reports names that cannot be read.
pub fn choose_backend(names: &[String], real: &mut BackendArgs) {
    if Project::as_named(names).is_ok_and(|project| project.has_containers()) {
        real.imply_real();
    }
}

fn checked_and_kept(document: SettingsDocument) -> Result<ProjectSettings, Failure> {
    document.keep();
    Ok(ProjectSettings::of(document)?)
}

fn refuse_misnamed_settings(usual: &[PathBuf]) -> Result<(), Failure> {
    match usual.iter().find_map(|path| misnamed_beside(path)) {
        Some(other) => Err(Failure::Usage(format!(
            "{} would be ignored\n  help: rename it to {FILE_NAME}",
            printable(&other.display().to_string())
        ))),
        None => Ok(()),
    }
}

/// A folder of written drills is run as it is.
fn is_folder_of_deployment(path: &Path) -> bool {
    path.is_dir() && !path.join(firedrill_gallery::DEPLOYMENT).exists()
}

fn without_dots(path: &Path) -> PathBuf {
    path.components().filter(|part| *part != Component::CurDir).collect()
}

pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}
