//! Finds the passwords of a project before its containers start, also in the files that they mount.

use super::Plan;
use firedrill_containers::compose::{Service, Source};
use firedrill_files::secrets::{Passwords, is_secret_name};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A larger file is no configuration.
const FILE_MAX: u64 = 1 << 20;

/// Such files in a mounted folder are read as well as those that have a digest.
const ENDINGS: [&str; 4] = [".env", ".json", ".properties", "userlist.txt"];

impl Plan {
    /// Returns the project's passwords, and those in its small mounted files, so that output can be masked.
    pub(in crate::compose) fn passwords(&self) -> Passwords {
        let name_of = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // Each file comes with the name that says what it holds, which may be that of its mount or of a variable.
        let mut files: BTreeSet<(PathBuf, String)> =
            self.mounted_files().into_iter().map(|path| (path.clone(), name_of(&path))).collect();
        for service in self.instances.iter().map(|instance| &instance.service) {
            for mount in &service.mounts {
                let Source::Bind { path } = &mount.source else { continue };
                let inside =
                    std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
                files.extend(inside.map(|path| (path.clone(), name_of(&path))).filter(|(_, name)| {
                    is_secret_name(name) || ENDINGS.iter().any(|ending| name.ends_with(ending))
                }));
                files.insert((path.clone(), mount.target.clone()));
                files.extend(named_by_variables(service, &mount.target, path));
            }
        }
        let mut passwords = self.project.passwords.clone();
        for instance in self.instances.iter().filter(|it| it.unit().is_some()) {
            // Paths and addresses explain the errors in a log.
            let values = instance.service.environment.values();
            values
                .filter(|it| !it.starts_with('/') && !it.contains("://"))
                .for_each(|it| passwords.learn_private(it));
        }
        for (path, name) in files {
            if path.metadata().is_ok_and(|about| about.is_file() && about.len() <= FILE_MAX) {
                let text = std::fs::read_to_string(path).unwrap_or_default();
                passwords.learn_file(&name, &text);
                // Applications read such a file themselves.
                if name.ends_with(".env") {
                    let values = text.lines().filter_map(|line| Some(line.split_once('=')?.1));
                    values.for_each(|value| passwords.learn_private(value.trim().trim_matches(['"', '\''])));
                }
            }
        }
        passwords
    }
}

/// The files of a mount that variables such as `DB_PASSWORD_FILE` point to, each with a name such as `DB_PASSWORD`.
fn named_by_variables(service: &Service, target: &str, source: &Path) -> Vec<(PathBuf, String)> {
    let file = |(name, value): (&String, &String)| {
        let name = name.strip_suffix("_FILE").filter(|name| is_secret_name(name))?;
        let below = Path::new(value).strip_prefix(target).ok()?;
        Some((source.iter().chain(below).collect(), name.to_owned()))
    };
    service.environment.iter().filter_map(file).collect()
}
