//! Creates the file that is filled beside its final place, and then renamed. So a reader never sees a partly written file.

use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use tempfile::NamedTempFile;

/// The beginning of a draft's name. The rest is random.
pub(crate) const PREFIX: &str = ".firedrill-draft-";

/// Creates a draft for `path`. It calls `announce` with the draft's path before the draft exists.
pub(crate) fn beside(
    path: &Path,
    mode: u32,
    mut announce: impl FnMut(&Path) -> io::Result<()>,
) -> io::Result<NamedTempFile> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // The errors of `tempfile`'s own way to create a file would name the draft, which means nothing to the user.
    tempfile::Builder::new().prefix(PREFIX).make_in(folder, |draft| {
        announce(draft)?;
        File::options().read(true).write(true).create_new(true).mode(mode).open(draft)
    })
}
