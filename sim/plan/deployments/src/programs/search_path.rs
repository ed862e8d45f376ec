//! Finds the programs that a description lists under `needs` on this machine.

use super::Config;
use crate::installed::Installed;
use std::path::{Path, PathBuf};

impl Config {
    /// The programs of `needs`, the one that `run` names first.
    #[doc(hidden)]
    pub fn installed(&self) -> Result<Vec<Installed>, String> {
        let named = self
            .run
            .as_deref()
            .map(|run| self.find(run, None).ok_or(format!("there is no program `{run}`")))
            .transpose()?;
        if let Some(named) = named.as_ref().filter(|named| !self.needs.contains_key(named.name())) {
            let needs: Vec<&str> = self.needs.keys().map(String::as_str).collect();
            return Err(format!(
                "`{}` is none of the programs that it needs: {}",
                named.name(),
                needs.join(", ")
            ));
        }
        let mut found: Vec<Installed> = named.iter().cloned().collect();
        for (need, package) in &self.needs {
            let is_file = need.starts_with('/') && Path::new(need).exists();
            match self.find(need, named.as_ref()) {
                Some(program) => found.push(program),
                None if is_file => {}
                None => {
                    return Err(format!("`{need}` is not installed: the package `{package}` provides it"));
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
