//! Reads the small text files that a project gives to its containers, which may hold logins, certificates and scripts.

use super::Plan;
use crate::discovery::certificates::Texts;
use firedrill_containers::compose::Source;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

const FILE_MAX: u64 = 256 << 10;
/// A mounted folder may hold a whole application, so only the entries nearest to its top are looked at.
const ENTRIES_MAX: usize = 1_000;
const ENDINGS: [&str; 10] = ["cer", "cert", "cnf", "conf", "crt", "hcl", "json", "key", "pem", "sql"];
const ENDINGS_OF_SCRIPTS: [&str; 8] = ["bash", "cfg", "cnf", "conf", "sh", "sql", "yaml", "yml"];

/// Returns the files with these endings below a folder, the shallowest first. It skips hidden folders and
/// `node_modules`, and opens no further folder after [`ENTRIES_MAX`] entries.
fn files_below(top: &Path, endings: &[&str]) -> Vec<PathBuf> {
    let mut folders = VecDeque::from([top.to_owned()]);
    let mut files = Vec::new();
    let mut count = 0;
    while let Some(folder) = folders.pop_front()
        && count < ENTRIES_MAX
    {
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        for path in entries.collect::<BTreeSet<_>>() {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            count += 1;
            if path.is_dir() && !name.starts_with('.') && name != "node_modules" {
                folders.push_back(path);
            } else if path.extension().is_some_and(|end| endings.iter().any(|own| end == *own)) {
                files.push(path);
            }
        }
    }
    files
}

impl Plan {
    pub(in crate::compose) fn texts(&self) -> Texts {
        self.texts_with(&ENDINGS)
    }

    /// Returns the scripts, the configuration files, and the commands and variables of the services.
    pub(in crate::compose) fn scripts(&self) -> Texts {
        let commands = self.instances.iter().map(|it| &it.service).flat_map(|it| {
            let variables = it.environment.iter().map(|(name, value)| {
                (format!("the variable {name} of {}", it.name), format!("{name}={value}"))
            });
            let words = it.entrypoint.iter().chain(&it.command).flatten().map(String::as_str);
            variables.chain([(format!("the command of {}", it.name), Vec::from_iter(words).join(" "))])
        });
        self.texts_with(&ENDINGS_OF_SCRIPTS).into_iter().chain(commands).collect()
    }

    /// Returns the names and texts of the small mounted files with these endings, of inline configs and secrets, and of
    /// variables with PEM blocks. A file that is mounted by itself counts with any ending.
    fn texts_with(&self, endings: &[&str]) -> Texts {
        let mut mounted = BTreeSet::new();
        let mut texts = BTreeMap::new();
        for service in self.instances.iter().map(|instance| &instance.service) {
            for mount in &service.mounts {
                match &mount.source {
                    Source::Bind { path } => _ = mounted.insert(path),
                    Source::Content { text, .. } => _ = texts.insert(mount.target.clone(), text.clone()),
                    _ => {}
                }
            }
            let with_blocks = service.environment.iter().filter(|(_, value)| value.contains("-----BEGIN "));
            texts
                .extend(with_blocks.map(|(name, value)| {
                    (format!("the variable {name} of {}", service.name), value.clone())
                }));
        }
        let folder = self.project.folder();
        for path in
            mounted.into_iter().flat_map(|top| [top.clone()].into_iter().chain(files_below(top, endings)))
        {
            if path.metadata().is_ok_and(|about| about.is_file() && about.len() <= FILE_MAX) {
                let name = path.strip_prefix(folder).unwrap_or(&path).display().to_string();
                texts.extend(std::fs::read_to_string(&path).ok().map(|text| (name, text)));
            }
        }
        Vec::from_iter(texts)
    }
}
