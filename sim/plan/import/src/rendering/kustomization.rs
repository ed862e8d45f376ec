//! Renders a kustomization, unless it needs something from the network.

use super::objects::{items, parse};
use super::tool::Tool;
use super::tree::{Changes, Copies, absolute};
use crate::drills::settings::KUSTOMIZATIONS;
use firedrill_files::input::{Error, Ledger, text};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The values of these keys are paths, for each of which Kustomize also takes a URL.
const KEYS_OF_PATHS: [&str; 16] = [
    "bases",
    "components",
    "configurations",
    "crds",
    "env",
    "envs",
    "files",
    "generators",
    "patches",
    "patchesStrategicMerge",
    "path",
    "paths",
    "resources",
    "targetFilePath",
    "transformers",
    "validators",
];

/// Each entry of these keys configures a plugin, either inline or in the files that it names.
const KEYS_OF_PLUGINS: [&str; 3] = ["generators", "transformers", "validators"];

/// Each file that has been searched for paths, with the kustomization whose plugins it configures.
type Searched = BTreeSet<(PathBuf, Option<PathBuf>)>;

pub(crate) struct Kustomization {
    /// The path as the user wrote it.
    pub(super) given: PathBuf,
    /// The absolute paths of its own file, which comes first, and of all files that it uses.
    pub(super) files: Vec<PathBuf>,
}

fn file_in(folder: &Path) -> Option<PathBuf> {
    KUSTOMIZATIONS.iter().map(|name| folder.join(name)).find(|path| path.is_file())
}

/// Returns the paths in a kustomization. An entry of `files` may begin with a key and an equals sign.
fn paths_in(value: &Value, is_path: bool) -> Vec<&str> {
    match value {
        Value::String(text) if is_path && !text.contains('\n') && !text.starts_with('{') => {
            vec![text.split_once('=').filter(|(key, _)| !key.contains('/')).map_or(text, |(_, path)| path)]
        }
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(key, inner)| paths_in(inner, KEYS_OF_PATHS.contains(&key.as_str())))
            .collect(),
        other => items(other).iter().flat_map(|item| paths_in(item, is_path)).collect(),
    }
}

fn is_remote(path: &str) -> bool {
    let host = path.split(['/', ':']).next().unwrap_or_default();
    path.contains("://") || host.contains('@') || host.eq_ignore_ascii_case("github.com")
}

impl Kustomization {
    pub(super) fn at(given: &Path) -> Result<Kustomization, Error> {
        let mut kustomization = Kustomization { given: given.to_owned(), files: Vec::new() };
        let folder = if given.is_dir() { absolute(given)? } else { absolute(&given.with_file_name("."))? };
        let file = file_in(&folder)
            .ok_or_else(|| Error::Missing(format!("cannot read {}: no such file", given.display())))?;
        kustomization.add(&file, None, &mut Searched::new())?;
        Ok(kustomization)
    }

    /// Adds the file of a kustomization. If its resources configure plugins, `user` is the kustomization that runs those.
    fn add(&mut self, file: &Path, user: Option<&Path>, searched: &mut Searched) -> Result<(), Error> {
        if !searched.insert((file.to_owned(), user.map(Path::to_owned))) {
            return Ok(());
        }
        self.remember(file);
        for object in parse(&text::read(&Ledger::default(), file)?, file)? {
            for name in paths_in(&object.value, false) {
                self.add_named(name, file, user, searched)?;
            }
            let plugins = KEYS_OF_PLUGINS.iter().flat_map(|key| items(&object.value[key]));
            for entry in plugins.filter_map(Value::as_str) {
                self.add_paths_of_plugins(entry, file, searched)?;
                for name in paths_in(&entry.into(), true) {
                    self.add_named(name, file, Some(file), searched)?;
                }
            }
        }
        Ok(())
    }

    fn add_named(
        &mut self,
        name: &str,
        file: &Path,
        user: Option<&Path>,
        searched: &mut Searched,
    ) -> Result<(), Error> {
        let path = text::normalized(&file.with_file_name(name));
        match file_in(&path) {
            Some(inner) => self.add(&inner, user, searched),
            None if path.is_file() => {
                self.remember(&path);
                let Some(user) = user else { return Ok(()) };
                self.add_paths_of_plugins(&std::fs::read_to_string(path).unwrap_or_default(), user, searched)
            }
            None if is_remote(name) => Err(self.refusal(file, name)),
            // Kustomize reports a missing file itself.
            None => Ok(()),
        }
    }

    /// A plugin's paths are relative to the kustomization that runs it. Kustomize reports an invalid configuration itself.
    fn add_paths_of_plugins(
        &mut self,
        text: &str,
        user: &Path,
        searched: &mut Searched,
    ) -> Result<(), Error> {
        let plugins = parse(text, user).unwrap_or_default();
        let mut names = plugins.iter().flat_map(|it| paths_in(&it.value, false));
        names.try_for_each(|name| self.add_named(name, user, None, searched))
    }

    fn remember(&mut self, file: &Path) {
        if !self.files.iter().any(|it| it == file) {
            self.files.push(file.to_owned());
        }
    }

    fn refusal(&self, file: &Path, url: &str) -> Error {
        // A URL can have a token before its host or among its parameters.
        let shown = url.rsplit('@').next().and_then(|rest| rest.split('?').next()).unwrap_or_default();
        Error::BadInput(format!(
            "{} needs {shown}, and Firedrill downloads nothing\n  help: make a local copy with `kustomize localize`, or {}",
            file.display(),
            self.pipe("")
        ))
    }

    fn pipe(&self, flags: &str) -> String {
        format!("run `kubectl kustomize {flags}{} | firedrill test -`", self.folder().display())
    }

    pub(super) fn folder(&self) -> &Path {
        self.files[0].parent().unwrap_or(&self.files[0])
    }

    /// Returns the manifests that the kustomization gives if some of its files have other texts.
    pub(super) fn render(&self, changes: &Changes) -> Result<String, Error> {
        let copies = (!changes.is_empty()).then(|| Copies::of(&self.files, changes)).transpose()?;
        let folder = copies.as_ref().map_or_else(|| self.folder().to_owned(), |it| it.path_of(self.folder()));
        let output =
            Tool::Kubectl.output(&["kustomize".as_ref(), folder.as_os_str()], &self.given, Path::new(""));
        output.map_err(|error| match error {
            Error::BadInput(message) if message.contains("--enable-helm") => Error::BadInput(format!(
                "{} has `helmCharts`, for which Kustomize may download charts\n  help: {}",
                self.given.display(),
                self.pipe("--enable-helm ")
            )),
            other => other,
        })
    }
}
