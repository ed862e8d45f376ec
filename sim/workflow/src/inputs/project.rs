//! Gives the files of a deployment one meaning in every command: their containers, with their `firedrill.yaml`.

use crate::exit::Failure;
use crate::inputs::backend::BackendArgs;
use crate::inputs::drills::is_deployment_file;
use firedrill_containers::compose::settings::{FILE_NAME, is_settings_file, misnamed_beside};
use firedrill_reports::text::printable;
use std::path::{Path, PathBuf};

/// Whether the names of a command line are a Compose project, a chart, a kustomization or manifests.
pub fn are_containers(names: &[String]) -> bool {
    let files: Vec<PathBuf> =
        names.iter().filter(|name| is_deployment_file(name)).map(PathBuf::from).collect();
    firedrill_import::describe_containers(&files)
}

/// Chooses real programs if the names are containers.
pub fn choose_backend(names: &[String], real: &mut BackendArgs) {
    if are_containers(names) {
        real.imply_real();
    }
}

/// Returns the names with the `firedrill.yaml` of their containers at the end.
pub fn with_settings(names: &[String]) -> Result<Vec<String>, Failure> {
    let mut all = names.to_vec();
    if are_containers(names)
        && let Some(settings) = settings_file(names, None)?
    {
        all.retain(|name| !is_settings_file(Path::new(name)));
        all.push(settings.display().to_string());
    }
    Ok(all)
}

/// Returns the `firedrill.yaml` among the names, or else that of the working folder, or else the one in `folder` or beside the first name.
pub fn settings_file(names: &[String], folder: Option<&Path>) -> Result<Option<PathBuf>, Failure> {
    let (_, named) = firedrill_containers::compose::settings::separate(names)?;
    let beside = match (folder, names.first().map(Path::new)) {
        (Some(folder), _) => Some(folder.join(FILE_NAME)),
        (None, Some(first)) if first.is_dir() => Some(first.join(FILE_NAME)),
        (None, first) => first.map(|file| file.with_file_name(FILE_NAME)),
    };
    let usual: Vec<PathBuf> = [PathBuf::from(FILE_NAME)].into_iter().chain(beside).collect();
    let found =
        named.map(|settings| settings.path).or_else(|| usual.iter().find(|path| path.exists()).cloned());
    let Some(path) = found else {
        return match usual.iter().find_map(|path| misnamed_beside(path)) {
            Some(other) => Err(Failure::Usage(format!(
                "{} would be ignored\n  help: rename it to {FILE_NAME}",
                printable(&other.display().to_string())
            ))),
            None => Ok(None),
        };
    };
    if is_settings_file(&path) {
        return Ok(Some(path));
    }
    if names.iter().any(|name| is_same_file(Path::new(name), &path)) {
        return Ok(None);
    }
    Err(Failure::BadInput(format!(
        "{} is a Compose file or a manifest, but Firedrill reads its settings from that name\n  \
         help: write the keys of `x-firedrill` in its place, or rename the file",
        printable(&path.display().to_string())
    )))
}

pub fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}
