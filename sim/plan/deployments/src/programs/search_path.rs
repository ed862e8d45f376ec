//! Finds the programs that a description lists under `needs` on this machine.

use super::Config;
use crate::error::ProgramError;
use crate::installed::Installed;
use std::path::{Path, PathBuf};

impl Config {
    /// The programs of `needs`, the one that `run` names first.
    pub fn find_installed(&self) -> Result<Vec<Installed>, ProgramError> {
        let named = match &self.run {
            Some(run) => Some(self.find(run, None).ok_or_else(|| ProgramError::NotFound(run.clone()))?),
            None => None,
        };
        if let Some(named) = &named
            && !self.needs.contains_key(named.name())
        {
            let needs = self.needs.keys().cloned().collect();
            return Err(ProgramError::NotNeeded { name: named.name().to_owned(), needs });
        }
        let mut found: Vec<Installed> = named.iter().cloned().collect();
        for (need, package) in &self.needs {
            let is_file = need.starts_with('/') && Path::new(need).exists();
            match self.find(need, named.as_ref()) {
                Some(program) => found.push(program),
                None if is_file => {}
                None => {
                    return Err(ProgramError::NotInstalled { name: need.clone(), package: package.clone() });
                }
            }
        }
        Ok(found)
    }

    fn find(&self, program: &str, beside: Option<&Installed>) -> Option<Installed> {
        let in_path = || {
            self.path
                .iter()
                .filter_map(|pattern| newest(pattern))
                .find_map(|folder| Installed::in_folder(&folder, program))
        };
        beside.map_or_else(|| Installed::find(program), |other| other.neighbour(program)).or_else(in_path)
    }
}

/// The folder with the highest number in the place of the `*`, such as `/usr/lib/postgresql/15/bin`.
fn newest(pattern: &str) -> Option<PathBuf> {
    let Some((before, after)) = pattern.split_once("/*") else { return Some(pattern.into()) };
    let number = |name: &str| {
        name.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect::<Vec<u64>>()
    };
    let names =
        std::fs::read_dir(before).ok()?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let folders = names.map(|name| (number(&name), PathBuf::from(format!("{before}/{name}{after}"))));
    folders.filter(|(_, folder)| folder.is_dir()).max().map(|(_, folder)| folder)
}
