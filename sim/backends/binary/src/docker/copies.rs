//! Gives a project copies of the files that it mounts, so that no container writes to the user's.

use crate::docker::Result;
use crate::docker::api::text;
use serde_json::Value;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

const BYTES_MAX: u64 = 1 << 30;

/// Copies keep the paths of their originals below a root, so mounts of nested folders still share their files.
pub(crate) struct Copies {
    root: PathBuf,
    room: u64,
}

fn binds(service: &mut Value) -> impl Iterator<Item = &mut Value> {
    let mounts = service.get_mut("volumes").and_then(Value::as_array_mut).into_iter().flatten();
    mounts.filter(|mount| mount["type"] == "bind").map(|mount| &mut mount["source"])
}

fn entries(section: &mut Value) -> impl Iterator<Item = (&String, &mut Value)> {
    section.as_object_mut().into_iter().flatten()
}

impl Copies {
    pub(crate) fn below(root: PathBuf) -> Copies {
        Copies { root, room: BYTES_MAX }
    }

    /// Replaces every path of the host in a project with that of its copy.
    pub(crate) fn replace_all(&mut self, project: &mut Value) -> Result<()> {
        for (_, service) in entries(&mut project["services"]) {
            binds(service).try_for_each(|source| self.replace(source))?;
        }
        for kind in ["secrets", "configs"] {
            entries(&mut project[kind])
                .filter_map(|(_, it)| it.get_mut("file"))
                .try_for_each(|file| self.replace(file))?;
        }
        Ok(())
    }

    /// Gives one service new copies of the paths that no other service mounts.
    pub(crate) fn renew(&mut self, project: &mut Value, original: &Value, name: &str) -> Result<()> {
        let mut original = original.clone();
        let others = entries(&mut original["services"]).filter(|(other, _)| *other != name);
        let shared =
            Vec::from_iter(others.flat_map(|(_, service)| binds(service)).map(|source| source.clone()));
        for (source, own) in binds(&mut original["services"][name]).zip(binds(&mut project["services"][name]))
        {
            if !shared.contains(source) {
                self.replace(source)?;
                *own = source.take();
            }
        }
        Ok(())
    }

    fn replace(&mut self, source: &mut Value) -> Result<()> {
        // Compose has doubled each `$`, so that it can read its own output.
        let from = PathBuf::from(text(source).replace("$$", "$"));
        // The copy of a link leads to the user's files, so no path of a copy may pass through one.
        let resolved = |part: &Path| {
            Some(part.canonicalize().ok()?.join(from.strip_prefix(part).ok()?).components().collect())
        };
        let from: PathBuf = from.ancestors().find_map(resolved).unwrap_or_default();
        if from.ancestors().any(Path::is_symlink) {
            return Err(format!("{}, which the project mounts, has a broken symbolic link", from.display()));
        }
        let names = from.components().filter(|part| matches!(part, std::path::Component::Normal(_)));
        let to = self.root.join(names.collect::<PathBuf>());
        // Docker makes an empty folder for a source that is missing.
        let copied = match from.exists() {
            true => fs::create_dir_all(to.parent().unwrap_or(&to)).and_then(|()| self.copy(&from, &to)),
            false => fs::create_dir_all(&to),
        };
        copied
            .map_err(|error| format!("cannot copy {}, which the project mounts: {error}", from.display()))?;
        *source = to.to_string_lossy().replace('$', "$$").into();
        Ok(())
    }

    fn copy(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let about = from.symlink_metadata()?;
        let is_copied = to.symlink_metadata().is_ok();
        if about.is_dir() && Some(from) != self.root.parent() {
            fs::create_dir_all(to)?;
            for entry in fs::read_dir(from)? {
                let name = entry?.file_name();
                self.copy(&from.join(&name), &to.join(name))?;
            }
        } else if about.is_file() && !is_copied {
            let too_large = || io::Error::other("the mounted files exceed 1 GiB. Move old data away");
            self.room = self.room.checked_sub(about.len()).ok_or_else(too_large)?;
            fs::copy(from, to)?;
        } else if about.is_symlink() && !is_copied {
            return symlink(fs::read_link(from)?, to);
        } else {
            return Ok(());
        }
        // Only root may keep another owner.
        let _ = lchown(to, Some(about.uid()), Some(about.gid()));
        fs::set_permissions(to, about.permissions())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_missing_folder_behind_a_link_is_not_created_among_the_users_files() {
        let user = tempfile::tempdir().unwrap();
        let data = tempfile::tempdir().unwrap();
        let own = tempfile::tempdir().unwrap();
        symlink(data.path(), user.path().join("data")).unwrap();
        let bind = |name: &str| json!({ "type": "bind", "source": user.path().join(name) });
        let mut project = json!({ "services": { "a": { "volumes": [bind(""), bind("data/new")] } } });
        Copies::below(own.path().join("1")).replace_all(&mut project).unwrap();
        assert!(!data.path().join("new").exists());
    }

    #[test]
    fn a_new_container_gets_new_copies_of_the_folders_that_only_it_mounts() {
        let user = tempfile::tempdir().unwrap();
        let own = tempfile::tempdir().unwrap();
        fs::write(user.path().join("both"), "text").unwrap();
        let bind = |name: &str| json!({ "type": "bind", "source": user.path().join(name) });
        let original = json!({ "services": { "a": { "volumes": [bind("both"), bind("data")] }, "b": { "volumes": [bind("both")] } } });
        let mut project = original.clone();
        Copies::below(own.path().join("1")).replace_all(&mut project).unwrap();
        Copies::below(own.path().join("2")).renew(&mut project, &original, "a").unwrap();
        let source = |at: usize| Path::new(text(&project["services"]["a"]["volumes"][at]["source"]));
        assert!(source(0).starts_with(own.path().join("1")) && source(1).starts_with(own.path().join("2")));
        assert_eq!(fs::read_to_string(source(0)).unwrap(), "text");
        assert!(source(1).is_dir() && !user.path().join("data").exists());
    }
}
