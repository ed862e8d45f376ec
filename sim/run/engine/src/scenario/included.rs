//! Inlines the files that a system references with `{"from": "FILE"}`, so that capsules and reports contain everything
//! that a run needs.

use super::load::{LoadError, decode};
use super::references::PATH_FIELDS;
use firedrill_gallery as gallery;
use serde_json::Value;
use std::path::Path;

/// A scenario is copied into every capsule and report.
const FILE_MAX: usize = 1 << 20;

/// Replaces each such name among the `files` below this value, and tells whether there was one.
pub(super) fn include_files(value: &mut Value, folder: &Path) -> Result<bool, LoadError> {
    let mut has_any = false;
    for (key, inner) in value.as_object_mut().into_iter().flatten() {
        if (key == "compose" || key == "kubernetes") && inner["files"].is_array() {
            locate_project(inner, folder);
            has_any = true;
        } else if key != "files" {
            has_any |= include_files(inner, folder)?;
        } else {
            for file in inner.as_object_mut().into_iter().flat_map(|files| files.values_mut()) {
                let Some(name) = file.get("from").and_then(Value::as_str) else { continue };
                *file = text_of(&folder.join(name))?.into();
                has_any = true;
            }
        }
    }
    Ok(has_any)
}

/// Makes the paths of a system of containers work from the working directory. Its files may hold passwords, and are never inlined.
fn locate_project(project: &mut Value, folder: &Path) {
    let here = Path::new(".").canonicalize().unwrap_or_default();
    let located = |path: &str| {
        // Compose takes the project's folder from the path of a link, and not from its target.
        let joined = Path::new(".").join(folder).join(path);
        let absolute = match joined.file_name() {
            Some(name) if joined.is_file() => joined.parent()?.canonicalize().ok()?.join(name),
            _ => joined.canonicalize().ok()?,
        };
        let shortest = match absolute.strip_prefix(&here) {
            Ok(below) if absolute != here => below,
            _ => &absolute,
        };
        Some(shortest.display().to_string())
    };
    for field in PATH_FIELDS {
        for path in project.get_mut(field).and_then(Value::as_array_mut).into_iter().flatten() {
            // A scenario that a command has written elsewhere keeps its paths from the working directory.
            *path = path.as_str().and_then(located).map_or_else(|| path.clone(), Value::from);
        }
    }
}

fn text_of(path: &Path) -> Result<String, LoadError> {
    let shown = path.display().to_string();
    let unreadable = |source| LoadError::Missing { path: shown.clone(), source };
    if std::fs::metadata(path).is_ok_and(|file| !file.is_file() || file.len() > FILE_MAX as u64) {
        return Err(unreadable(std::io::Error::other(
            "a scenario can only include plain files of up to 1 MiB",
        )));
    }
    // A script with Windows line ends would not run.
    Ok(decode(&gallery::read(path).map_err(unreadable)?, &shown)?.replace("\r\n", "\n"))
}
