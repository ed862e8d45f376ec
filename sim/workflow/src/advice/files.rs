//! Finds the user's files behind a folder of drills, and writes drills for changed copies of them. It never writes to the originals.

use super::stored::import_copies;
use super::{Candidate, sources};
use crate::inputs::drills::environment;
use firedrill_containers::compose::settings::override_hints;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::campaign::Job;
use firedrill_engine::files::TemporaryFolder;
use firedrill_engine::system::SystemUnderTest;
use firedrill_files::input::withheld;
use firedrill_gallery::profiles::OWN_FOLDERS;
use firedrill_gallery::profiles::edit::{
    Changed, Container, Located, Mount, Surroundings, Written, changed_text, locate_in, mounts_in, written_in,
};
use firedrill_gallery::{BUILT_IN, DEPLOYMENT};
use firedrill_import::{Renderer, Request, Untraced};
use firedrill_reports::result::cover::ChangedLine;
use firedrill_systems::SystemConfig;
use firedrill_systems::servers::{Advisor, Peers, Reach};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

/// The reason why no drill can run with changed copies of the files.
#[derive(Debug, thiserror::Error)]
pub(super) enum CopyError {
    #[error(transparent)]
    NoFolder(io::Error),
    #[error("cannot copy {}: {source}", path.display())]
    NotCopied { path: PathBuf, source: io::Error },
    /// No drills can be written for the copies.
    #[error("{0}")]
    Import(String),
    /// The containers were created, and their servers then formed no working deployment.
    #[error("{0}")]
    FailedStart(String),
    #[error("the drill {0} does not apply then")]
    DrillIsGone(String),
    #[error("{} is mounted by its absolute path, so a copy cannot take its place", .0.display())]
    AbsoluteMount(PathBuf),
}

impl CopyError {
    /// The message names the user's own files, so it leaves out the `root` of their copies.
    pub(super) fn of_import(error: firedrill_files::input::Error, root: &Path) -> CopyError {
        let message = error.to_string().replace(&*root.to_string_lossy(), "");
        match error {
            firedrill_files::input::Error::NoCluster { logs, .. } => {
                // The finding quotes the last lines. Results are published, so they name no temporary folder.
                let _ = fs::remove_dir_all(logs);
                CopyError::FailedStart(message)
            }
            _ => CopyError::Import(message),
        }
    }
}

/// A larger file is no configuration.
const TEXT_MAX: u64 = 4 << 20;
/// The copies of the mounted folders may take this many bytes.
const COPY_MAX: u64 = 1 << 30;
/// A longer line is shown from shortly before its change.
const SHOWN_MAX: usize = 90;
/// The file that gives the copies their additional hints.
const HINTS_FILE: &str = "advised-hints.yaml";
const UPGRADE_FILE: &str = "upgrade.yaml";

/// The file in which the drills keep rendered manifests.
const STORED_MANIFESTS: &str = "real/manifests.yaml";

/// All paths are absolute.
#[derive(Clone)]
pub(super) struct Files {
    drills: PathBuf,
    /// The options of the import, if the drills come from files.
    import: Option<Request>,
    /// The files and folders that a run or an import reads.
    needed: Vec<PathBuf>,
    is_on_hosts: bool,
    /// The files that a change may concern, with their texts.
    texts: Vec<(PathBuf, String)>,
    /// The variables that override those of files such as `.env`.
    variables: BTreeMap<String, String>,
    /// The advisor of each store, by its name.
    advisors: BTreeMap<String, Arc<Advisor>>,
    /// The hints that the copies get in addition to those in the user's files.
    hints: Option<Value>,
    /// The file in which the drills keep the manifests of a chart or a kustomization, with its original text.
    rendered: Option<Arc<(PathBuf, String)>>,
}

pub(super) fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut all: Vec<PathBuf> =
        fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    all.compact_sort();
    all
}

/// Resolves links in the folder, but not in the last part, because a link to a file must be copied under its own name.
fn absolute(path: impl AsRef<Path>) -> Option<PathBuf> {
    let path = std::path::absolute(path).ok()?;
    match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => Some(parent.canonicalize().ok()?.join(name)),
        _ => path.canonicalize().ok(),
    }
}

impl Files {
    /// Returns `None` unless all jobs lie in one folder.
    pub fn of_all(jobs: &[Job]) -> Option<Files> {
        let folder = |job: &Job| Path::new(&job.loaded.path).parent().map(Path::to_owned);
        let first = jobs.first().filter(|first| jobs.iter().all(|job| folder(job) == folder(first)))?;
        let mut files = Files::of(first)?;
        for system in jobs.iter().map(|job| SystemConfig::of(&job.loaded.scenario)) {
            files.advisors.entry(system.store().to_owned()).or_insert_with(|| Arc::new(Advisor::of(system)));
        }
        Some(files)
    }

    /// Returns `None` for a built-in scenario.
    pub fn of(job: &Job) -> Option<Files> {
        let path = Path::new(&job.loaded.path);
        if path.starts_with(BUILT_IN) {
            return None;
        }
        let drills = absolute(path)?.parent()?.to_owned();
        let own = |it: &PathBuf| it.is_file() || it.ends_with("real");
        let mut needed: Vec<PathBuf> = entries(&drills).into_iter().filter(own).collect();
        let system = SystemConfig::of(&job.loaded.scenario);
        let (import, is_rendered) = import_of(&drills, system).unzip();
        let mut variables = environment();
        let editable: Vec<PathBuf> = match (system, &import) {
            (SystemConfig::Compose(config), _) => {
                let project = absolute(config.files.first()?)?.parent()?.to_owned();
                variables.extend(config.variables.clone());
                needed.extend(config.host_paths().iter().filter_map(absolute));
                config
                    .digests
                    .keys()
                    .filter(|name| !name.starts_with(OWN_FOLDERS))
                    .filter_map(|name| absolute(project.join(name)))
                    .collect()
            }
            (_, Some(import)) => {
                import.from.iter().flat_map(|path| [vec![path.clone()], entries(path)].concat()).collect()
            }
            (SystemConfig::Programs(_), None) => {
                [vec![drills.join(DEPLOYMENT)], entries(&drills.join("real"))].concat()
            }
            _ => return None,
        };
        for import in import.iter() {
            needed.extend(import.from.iter().chain(&import.env_files).cloned());
            needed.extend(import.from.first().map(|first| first.with_file_name(OWN_FOLDERS)));
        }
        let text = |path: PathBuf| {
            let bytes = fs::read(&path).ok().filter(|bytes| bytes.len() as u64 <= TEXT_MAX)?;
            Some((path, withheld::resolved(firedrill_engine::scenario::decode(&bytes, "").ok()?)?))
        };
        let stored = drills.join(STORED_MANIFESTS);
        Some(Files {
            rendered: if is_rendered == Some(true) { text(stored).map(Arc::new) } else { None },
            drills,
            import,
            needed,
            is_on_hosts: system.topology().is_some_and(|it| it.is_on_hosts),
            variables,
            advisors: [(system.store().to_owned(), Arc::new(Advisor::of(system)))].into(),
            hints: None,
            texts: editable.into_iter().filter_map(text).collect(),
        })
    }

    /// A patch can add a store, which then has no advisor of its own.
    fn advisor(&self, store: &str) -> &Advisor {
        self.advisors.get(store).or(self.advisors.values().next()).expect("there is a drill")
    }

    pub fn stores(&self) -> impl Iterator<Item = &str> {
        self.advisors.keys().map(String::as_str)
    }

    pub fn texts(&self) -> Vec<&str> {
        self.texts.iter().map(|(_, text)| text.as_str()).collect()
    }

    fn within<T>(&self, reach: &Reach, act: impl FnOnce(&[&str], &Surroundings<'_>) -> T) -> T {
        let paths: Vec<&Path> = self.texts.iter().map(|(path, _)| path.as_path()).collect();
        let context = Surroundings {
            paths: &paths,
            variables: &self.variables,
            containers: &reach.containers,
            bystanders: &reach.bystanders,
            syntax: reach.syntax.as_ref(),
        };
        act(&self.texts(), &context)
    }

    pub fn locate(&self, candidate: &Candidate) -> Located {
        let reach = self.advisor(&candidate.store).reach(&candidate.advice, &candidate.member);
        self.within(&reach, |texts, context| locate_in(&candidate.advice.edits, texts, context))
    }

    pub fn peers(&self, store: &str) -> Vec<Peers> {
        self.advisor(store).peers()
    }

    pub fn written_for(&self, container: &Container) -> Vec<Written> {
        self.within(
            &Reach { containers: vec![container.clone()], bystanders: Vec::new(), syntax: None },
            written_in,
        )
    }

    pub fn mounts_of(&self, container: &Container) -> Vec<Mount> {
        self.within(
            &Reach { containers: vec![container.clone()], bystanders: Vec::new(), syntax: None },
            mounts_in,
        )
    }

    /// Whether one of the files has the name with which this path ends.
    pub fn has_file_like(&self, path: &str) -> bool {
        self.texts.iter().any(|(own, _)| own.file_name() == Path::new(path).file_name())
    }

    /// Returns the file and the line of a setting, as in `redis.conf:7`.
    pub fn place_of(&self, setting: &Written) -> String {
        format!("{}:{}", self.name_of(&self.texts[setting.file].0), setting.line)
    }

    fn name_of(&self, path: &Path) -> String {
        let base = match &self.rendered {
            Some(_) => absolute("."),
            None => self.import.as_ref().and_then(|import| Some(import.from.first()?.parent()?.to_owned())),
        };
        path.strip_prefix(base.as_ref().unwrap_or(&self.drills)).unwrap_or(path).display().to_string()
    }

    pub fn is_of_platform(&self, candidate: &Candidate) -> bool {
        self.advisor(&candidate.store).is_of_platform(&candidate.advice)
    }

    /// Returns these files with a candidate's change, or `None` if they have it already or have no place for it. A
    /// change in the application becomes a hint of the copies, which [`Files::changed_since`] does not list.
    pub fn changed_by(&self, candidate: &Candidate) -> Option<Files> {
        if let Some(hints) = &candidate.advice.hints {
            let mut all = self.hints.clone().unwrap_or_default();
            override_hints(&mut all, hints);
            // The setting `client` describes only the clients of the first store.
            let can_follow = candidate.store.is_empty() && self.advisor("").can_follow(hints);
            let is_new = self.import.is_some() && can_follow && self.hints.as_ref() != Some(&all);
            return is_new.then(|| Files { hints: Some(all), ..self.clone() });
        }
        if let Located::Lines(changes) = self.locate(candidate) { Some(self.with(&changes)) } else { None }
    }

    /// Returns these files as they would be after the changes.
    pub fn with(&self, changes: &[Changed]) -> Files {
        changes.iter().for_each(|change| keep_new_value_readable(&change.after));
        let changed =
            |(at, (path, text)): (usize, &(PathBuf, String))| (path.clone(), changed_text(text, at, changes));
        Files { texts: self.texts.iter().enumerate().map(changed).collect(), ..self.clone() }
    }

    /// Returns each file whose text differs from that in `original`, with its new text.
    pub(crate) fn changed_since<'a>(&'a self, original: &Files) -> Vec<(&'a Path, &'a str)> {
        let changed = self.texts.iter().filter(|file| !original.texts.contains(file));
        changed.map(|(path, text)| (path.as_path(), text.as_str())).collect()
    }

    /// Does the same as [`changed_since`](Self::changed_since), with the sources of rendered manifests in their place.
    pub(crate) fn to_patch(&self, original: &Files) -> Result<Vec<(PathBuf, String)>, Untraced> {
        let own = self.changed_since(original).into_iter();
        let mut changed = Vec::from_iter(own.map(|(path, text)| (path.to_owned(), text.to_owned())));
        if let Some(sources) = self.changed_sources().transpose()? {
            changed.retain(|(path, _)| !self.is_rendered(path));
            changed.extend(sources);
        }
        Ok(changed)
    }

    fn is_rendered(&self, path: &Path) -> bool {
        self.rendered.as_ref().is_some_and(|it| it.0 == path)
    }

    /// Returns the new texts of the files from which the manifests were rendered, if those manifests have changed.
    fn changed_sources(&self) -> Option<Result<BTreeMap<PathBuf, String>, Untraced>> {
        let (path, old) = self.rendered.as_deref()?;
        let (_, new) = self.texts.iter().find(|(own, new)| own == path && new != old)?;
        sources::trace(&self.drills, old, new)
    }

    /// Returns the changes as a report shows them. For rendered manifests, these are the lines of their sources if they can be found.
    pub fn shown(&self, changes: &[Changed]) -> Vec<ChangedLine> {
        let mut passwords = firedrill_files::secrets::known();
        self.texts.iter().for_each(|(_, text)| passwords.learn_text(text));
        let mut all = Vec::from_iter(changes.iter().map(|it| (self.texts[it.file].0.clone(), it.clone())));
        if let Some(Ok(new)) = self.with(changes).changed_sources() {
            let earlier = self.changed_sources().and_then(Result::ok).unwrap_or_default();
            all.retain(|(path, _)| !self.is_rendered(path));
            for (path, text) in new {
                passwords.learn_text(&text);
                let old = earlier
                    .get(&path)
                    .cloned()
                    .or_else(|| fs::read_to_string(&path).ok())
                    .unwrap_or_default();
                all.extend(sources::changed_lines(&old, &text).into_iter().map(|line| (path.clone(), line)));
            }
        }
        let shown = |(path, Changed { index, before, after, .. }): &(PathBuf, Changed)| {
            let mut line =
                ChangedLine { file: self.name_of(path), line: *index as u64 + 1, ..ChangedLine::default() };
            [line.before, line.after] = excerpts([before, after].map(|text| passwords.hide(text.trim())));
            line
        };
        all.iter().map(shown).collect()
    }

    /// Copies the files into a temporary folder, and returns the same jobs for those copies.
    pub fn jobs(&self, jobs: &[Job]) -> Result<(TemporaryFolder, Vec<Job>), CopyError> {
        let root = TemporaryFolder::new("advice").map_err(CopyError::NoFolder)?;
        let moved = |path: &Path| root.path().join(path.strip_prefix("/").unwrap_or(path));
        let mut room = COPY_MAX;
        for path in self.needed.iter().filter(|path| path.exists()) {
            copy(path, &moved(path), self.is_on_hosts, &mut room)
                .map_err(|source| CopyError::NotCopied { path: path.clone(), source })?;
        }
        for (path, text) in &self.texts {
            fs::write(moved(path), text)
                .map_err(|source| CopyError::NotCopied { path: path.clone(), source })?;
        }
        if let Some(mut options) = self.import.clone() {
            options.from.iter_mut().chain(&mut options.env_files).for_each(|path| *path = moved(path));
            if let (Some(hints), Some(job)) = (&self.hints, jobs.first()) {
                let path = root.path().join(HINTS_FILE);
                fs::write(&path, with_hints(SystemConfig::of(&job.loaded.scenario), hints).to_string())
                    .map_err(|source| CopyError::NotCopied { path: path.clone(), source })?;
                options.from.push(path);
            }
            if let (Some(_), Some(job)) = (&self.rendered, jobs.first()) {
                options.upgrade_to = copy_upgrade(SystemConfig::of(&job.loaded.scenario), root.path())?;
            }
            options.out = moved(&self.drills);
            options.environment = environment();
            import_copies(&options, root.path(), jobs, || self.facts())?;
        }
        let job = |job: &Job| {
            let path = moved(&self.drills).join(Path::new(&job.loaded.path).file_name().unwrap_or_default());
            // A fix that spreads the pods removes the drills that pack them, and these must still show its effect.
            if !path.exists() && packs_pods(SystemConfig::of(&job.loaded.scenario)) {
                fs::copy(&job.loaded.path, &path)
                    .map_err(|source| CopyError::NotCopied { path: path.clone(), source })?;
            }
            let mut loaded = firedrill_engine::scenario::load(&path)
                .map_err(|_| CopyError::DrillIsGone(job.loaded.scenario.name.clone()))?;
            let system = SystemConfig::of(&job.loaded.scenario);
            SystemConfig::edit(&mut loaded.scenario, |copy| {
                if let Some(program) = system.program() {
                    copy.set_program(program);
                }
                for name in system.companions() {
                    copy.add_companion(&name);
                }
            });
            Ok(Job { loaded, own_seeds: false, ..job.clone() })
        };
        let jobs: Vec<Job> = jobs.iter().map(job).collect::<Result<_, CopyError>>()?;
        if let Some(SystemConfig::Compose(config)) =
            jobs.first().map(|job| SystemConfig::of(&job.loaded.scenario))
        {
            let is_original = |path: &PathBuf| {
                self.texts.iter().any(|(own, text)| {
                    own.starts_with(path) && fs::read_to_string(own).is_ok_and(|it| it != *text)
                })
            };
            if let Some(path) = config.host_paths().iter().find(|path| is_original(path)) {
                return Err(CopyError::AbsoluteMount(path.clone()));
            }
        }
        Ok((root, jobs))
    }

    /// Returns all that tells these files from others whose drills have the same inputs. It holds their passwords.
    pub fn facts(&self) -> String {
        let given = Vec::from_iter(self.needed.iter().map(|path| (path, fs::read_to_string(path).ok())));
        format!("{:?}", (given, &self.texts, &self.hints))
    }
}

/// A value that a fix writes into `.env` is no secret, although the copies read it from there.
fn keep_new_value_readable(line: &str) {
    let Some((name, value)) = line.split_once('=') else { return };
    let is_variable = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_variable && firedrill_files::secrets::known().hide(line) == line {
        firedrill_files::secrets::keep_public(value);
    }
}

/// Joins the rendered manifests of an upgrade in one file, because the copies have no chart that its values could change.
fn copy_upgrade(system: &SystemConfig, root: &Path) -> Result<Option<String>, CopyError> {
    let SystemConfig::Kubernetes(config) = system else { return Ok(None) };
    let path = root.join(UPGRADE_FILE);
    let text =
        |path: &String| withheld::read(Path::new(path)).ok_or(io::Error::from(io::ErrorKind::NotFound));
    let texts: io::Result<Vec<String>> = config.upgrade_files.iter().map(text).collect();
    texts
        .and_then(|texts| fs::write(&path, texts.join("\n---\n")))
        .map_err(|source| CopyError::NotCopied { path: path.clone(), source })?;
    Ok((!config.upgrade_files.is_empty()).then(|| path.display().to_string()))
}

fn packs_pods(system: &SystemConfig) -> bool {
    matches!(system, SystemConfig::Kubernetes(config) if config.placement != Default::default())
}

/// Returns a Compose file or a manifest that adds these hints to a deployment. Under `advised`, they override even `firedrill.yaml`.
fn with_hints(system: &SystemConfig, hints: &Value) -> Value {
    let hints = json!({"advised": hints});
    if !matches!(system, SystemConfig::Kubernetes(_)) {
        return json!({"services": {}, "x-firedrill": hints});
    }
    let metadata = json!({"name": "firedrill-advice", "annotations": {"firedrill/hints": hints.to_string()}});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
}

/// Returns the options that repeat the import of a folder, unless its drills come from a description or from a pipe that was not kept.
/// It also returns whether they have a chart or a kustomization. The copies then get the stored manifests, because
/// another rendering would have other passwords, and so give other runs.
fn import_of(drills: &Path, system: &SystemConfig) -> Option<(Request, bool)> {
    let lock: serde_json::Value = serde_json::from_str(
        &firedrill_engine::scenario::decode(&fs::read(drills.join("import.lock")).ok()?, "").ok()?,
    )
    .ok()?;
    let paths = |field: &str| -> Option<Vec<PathBuf>> {
        let all = lock[field].as_array().into_iter().flatten();
        all.map(|path| {
            absolute(drills.join(path.as_str()?))
                .filter(|path| path.exists() && !path.starts_with("/proc") && !path.starts_with("/dev"))
        })
        .collect()
    };
    let mut options = Request::default();
    let from = paths("from");
    let is_rendered = from.iter().flatten().any(|path| Renderer::of(path).is_some());
    options.from = match (from, system) {
        (from, SystemConfig::Kubernetes(config)) if from.is_none() || is_rendered => {
            config.files.iter().filter_map(absolute).collect()
        }
        (from, _) => from.filter(|from| !from.is_empty())?,
    };
    if let SystemConfig::Kubernetes(config) = system {
        options.namespace.clone_from(&config.namespace);
    }
    options.env_files = paths("env_files")?;
    options.images = paths("images").unwrap_or_default();
    options.update = true;
    options.real = system.container_set().is_some();
    Some((options, is_rendered))
}

/// Copies files and folders with their modes, without special files. The links in a host's folder lead to paths on that host, so
/// `keeps_links` copies them as they are. Otherwise links are followed, except to folders.
fn copy(from: &Path, to: &Path, keeps_links: bool, room: &mut u64) -> io::Result<()> {
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    if from.is_dir() {
        fs::create_dir_all(to)?;
        return entries(from).into_iter().try_for_each(|path| {
            let inner = to.join(path.file_name().unwrap_or_default());
            match path.read_link() {
                Ok(target) if keeps_links && !inner.is_symlink() => std::os::unix::fs::symlink(target, inner),
                Ok(_) if keeps_links || path.is_dir() => Ok(()),
                _ => copy(&path, &inner, keeps_links, room),
            }
        });
    }
    if from.is_file() && !to.exists() {
        let size = from.metadata()?.len();
        *room =
            room.checked_sub(size).ok_or_else(|| io::Error::other("the deployment's files exceed 1 GiB"))?;
        // A copy of a read-only file must still take the change.
        let mode = std::os::unix::fs::PermissionsExt::mode(&from.metadata()?.permissions());
        fs::copy(from, to)?;
        fs::set_permissions(to, std::os::unix::fs::PermissionsExt::from_mode(mode | 0o200))?;
    }
    Ok(())
}

/// Shortens two long versions of a line to the words around their difference. An ellipsis marks each omission.
fn excerpts(lines: [String; 2]) -> [String; 2] {
    if lines.iter().all(|line| line.chars().count() <= SHOWN_MAX) || lines.iter().any(String::is_empty) {
        return lines;
    }
    let before: Vec<&str> = lines[0].split(' ').collect();
    let after: Vec<&str> = lines[1].split(' ').collect();
    let start = before.iter().zip(&after).take_while(|(a, b)| a == b).count();
    let end =
        before[start..].iter().rev().zip(after[start..].iter().rev()).take_while(|(a, b)| a == b).count();
    // Words that are only inserted need their successors, or the old text might be empty and look like a new line.
    let end = if start + end == before.len() { end.saturating_sub(2) } else { end };
    let first = start.saturating_sub(2);
    let head = if first > 0 { "… " } else { "" };
    let tail = if end > 0 { " …" } else { "" };
    [before, after].map(|words| format!("{head}{}{tail}", words[first..words.len() - end].join(" ")))
}

#[cfg(test)]
mod tests {
    #[test]
    fn words_at_the_start_of_a_long_line_are_shown_with_their_successors() {
        let old = format!("--save 60{}", " --other 1".repeat(10));
        assert_eq!(
            super::excerpts([old.clone(), format!("--new 1 {old}")]),
            ["--save 60 …", "--new 1 --save 60 …"]
        );
    }
}
