//! Recognizes the files in which the drills keep rendered manifests, exports, and what came through a pipe.

use std::path::Path;

/// The file without the Secrets, and the file with them, which follows it among the manifests.
const NAMES: [&str; 2] = ["manifests.yaml", "secrets.yaml"];
/// The manifests of `--upgrade-to` that the import has rendered. They include each source that stays as it is.
const UPGRADE: &str = "upgrade.yaml";
/// The import begins the first file with such a comment for each input that is no pipe.
const MARK: &str = "# Firedrill has written this file";

#[derive(Clone, Copy)]
pub(super) struct Stored {
    /// The position of the first file among the manifests.
    pub(super) file: usize,
    /// The position of the file with the Secrets.
    pub(super) secrets: Option<usize>,
    /// The number of marks. It is 0 for a pipe, and for a user's files that happen to have these names.
    pub(super) inputs: usize,
    pub(super) has_rendered_upgrade: bool,
}

impl Stored {
    pub(super) fn among(files: &[&Path], upgrade_files: &[String]) -> Option<Stored> {
        let file = files.iter().rposition(|it| it.ends_with(NAMES[0]))?;
        let beside = |name| files[file].with_file_name(name);
        let text = std::fs::read_to_string(files[file]).ok()?;
        Some(Stored {
            file,
            secrets: files.iter().position(|it| *it == beside(NAMES[1])),
            inputs: text.lines().take_while(|line| line.starts_with(MARK)).count(),
            has_rendered_upgrade: upgrade_files.iter().any(|it| Path::new(it) == beside(UPGRADE)),
        })
    }
}
