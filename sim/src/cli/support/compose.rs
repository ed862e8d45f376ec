//! Lets commands take Compose files and manifests in the place of scenarios, and keeps drills of containers in step with their files.

use super::images::ImageArgs;
use super::real::{BackendArgs, check_host, warn_once};
use crate::backends::host::{Trouble, in_file};
use crate::campaign::Setup;
use crate::cli::Failure;
use crate::scenario::{Loaded, Scenario, Span};
use crate::systems::SystemConfig;
use crate::systems::compose::{MODE, SHELL};
use firedrill_import::{Error, Options, Report};
use firedrill_reports::text::{printable, shell_word};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// The folder of the generated drills, below that of the results.
const DRILLS: &str = "drills";

/// The options from which drills are generated.
#[derive(Debug, Default, PartialEq, clap::Args)]
pub(crate) struct ImportArgs {
    /// Active profile of a Compose project. Default: COMPOSE_PROFILES.
    #[arg(long, value_name = "NAME")]
    profile: Vec<String>,
    /// File with variables for a Compose project. Default: the .env beside the Compose file.
    #[arg(long, value_name = "FILE")]
    env_file: Vec<PathBuf>,
    /// Namespace of the objects of manifests that name none, as in `helm install --namespace`. Default: default.
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,
    /// Test your application with this request, such as http://web:8000/orders or 'POST URL BODY'. It must use the database, and get a status of 2xx.
    #[arg(long, value_name = "URL")]
    check: Vec<String>,
    /// Test your application with a command in one of its services, such as 'web pytest -q tests/smoke'. Its exit code counts.
    #[arg(long, value_name = "SERVICE COMMAND")]
    test: Vec<String>,
    /// Add drills that upgrade the members to this image or program, fail over while the releases are mixed, and roll back.
    #[arg(long, value_name = "IMAGE|PROGRAM")]
    upgrade_to: Option<String>,
    /// Recovery time objective, such as 10s: the longest time until a write succeeds again and is kept. Default: what the settings need.
    #[arg(long, value_name = "TIME")]
    rto: Option<Span>,
    /// Recovery point objective, such as 1s: the longest window of acknowledged writes that may be lost. 0 allows no loss.
    #[arg(long, value_name = "TIME", value_parser = time_or_zero)]
    rpo: Option<Span>,
}

/// Parses a time. Zero needs no unit.
fn time_or_zero(text: &str) -> Result<Span, String> {
    if text == "0" { Ok(Span::default()) } else { text.parse() }
}

impl ImportArgs {
    /// Imports with these options added.
    pub(crate) fn import(&self, mut options: Options, images: &ImageArgs) -> Result<Report, Failure> {
        options.rto = self.rto.map(|time| time.0);
        options.rpo = self.rpo.map(|time| time.0);
        options.profiles.clone_from(&self.profile);
        options.env_files.clone_from(&self.env_file);
        options.namespace.clone_from(&self.namespace);
        (options.check, options.test) = (self.check.clone(), self.test.clone());
        options.upgrade_to.clone_from(&self.upgrade_to);
        options.environment = environment();
        if options.real {
            check_host()?;
            images.apply();
        }
        if images.has_paths_from_command_line() {
            options.images.clone_from(&images.images);
        }
        Ok(firedrill_import::import(&options)?)
    }
}

pub(crate) fn environment() -> BTreeMap<String, String> {
    let text = |(name, value): (OsString, OsString)| name.into_string().ok().zip(value.into_string().ok());
    std::env::vars_os().filter_map(text).collect()
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::Missing(message) => Failure::Missing(message),
            Error::Usage(message) => Failure::Usage(message),
            Error::Unwritable { path, source } => Failure::Unwritable { path, source },
            other => Failure::BadInput(other.to_string()),
        }
    }
}

#[derive(Debug, Default, PartialEq, clap::Args)]
#[command(next_help_heading = "With a Compose file or manifests")]
pub(crate) struct ComposeArgs {
    #[command(flatten)]
    import: ImportArgs,
    /// Take only this standard drill, such as machine-lost. Repeat it for more.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    drill: Vec<String>,
}

/// The scenarios that a command line stands for.
pub(crate) struct Drills {
    pub(crate) names: Vec<String>,
    temporary: Option<TempDir>,
}

impl Drills {
    /// Keeps temporary drills, because the output has commands that name them.
    pub(crate) fn kept(self) -> Vec<String> {
        drop(self.temporary.map(TempDir::keep));
        self.names
    }
}

impl ComposeArgs {
    pub(crate) fn only(drill: &str) -> ComposeArgs {
        ComposeArgs { drill: vec![drill.to_owned()], ..ComposeArgs::default() }
    }

    /// Writes the standard drills below `results` if the names are the files of a Compose project. Other names stay as they are.
    pub(crate) fn drills(
        &self,
        names: &[String],
        real: &BackendArgs,
        results: Option<&Path>,
    ) -> Result<Drills, Failure> {
        let Some(first) = names.iter().find(|name| is_file(name)) else {
            return self.among_scenarios(names).map(|names| Drills { names, temporary: None });
        };
        check(first, names, real)?;
        let (out, temporary) = match results {
            Some(results) => (results.join(DRILLS), None),
            None => {
                let unusable = |error| Trouble::of_unusable(&std::env::temp_dir(), &error).report();
                TempDir::with_prefix("firedrill-drills-")
                    .map(|made| (made.path().to_owned(), Some(made)))
                    .map_err(unusable)?
            }
        };
        let mut options = Options::default();
        options.from = names.iter().map(PathBuf::from).collect();
        (options.out, options.real, options.update, options.forget_options) = (out.clone(), true, true, true);
        let report = self.import.import(options, &real.images).map_err(|failure| match failure {
            Failure::Unwritable { path, source } if temporary.is_some() => in_file(&path)(source).into(),
            other => other,
        })?;
        eprintln!("{}", report.findings());
        Ok(Drills { names: self.chosen(&out, Some(&report))?, temporary })
    }

    /// `--drill` also chooses from one folder of drills. The other options shape drills, so they cannot apply to written ones.
    fn among_scenarios(&self, names: &[String]) -> Result<Vec<String>, Failure> {
        match names {
            _ if self.import != ImportArgs::default() => Err(Failure::Usage(
                "--rto, --rpo, --check, --test, --upgrade-to, --profile, --env-file and --namespace need a Compose file or manifests\n  \
                 help: to change the objectives of existing drills, run `firedrill new --update --rto TIME --out DIR`".to_owned(),
            )),
            _ if self.drill.is_empty() => Ok(names.to_vec()),
            [folder] if Path::new(folder).is_dir() => self.chosen(Path::new(folder), None),
            _ => Err(Failure::Usage(
                "--drill needs a Compose file, manifests or one folder of drills\n  help: name the scenarios' files, and leave out --drill".to_owned(),
            )),
        }
    }

    fn chosen(&self, folder: &Path, report: Option<&Report>) -> Result<Vec<String>, Failure> {
        if self.drill.is_empty() {
            return Ok(vec![folder.display().to_string()]);
        }
        let stem = |path: PathBuf| Some(path.file_stem()?.to_str()?.to_owned());
        let known: Vec<String> = crate::gallery::scenarios(folder).into_iter().filter_map(stem).collect();
        let reason = |name: &str| Some(format!(": {}", printable(report?.reason_to_omit(name)?)));
        let path = |name: &String| match known.contains(name) {
            true => Ok(folder.join(format!("{name}.json")).display().to_string()),
            false => Err(Failure::Usage(format!(
                "--drill: this project has no drill `{}`{}\n  help: choose from {}",
                printable(name),
                reason(name).unwrap_or_default(),
                known.join(", ")
            ))),
        };
        self.drill.iter().map(path).collect()
    }

    /// The same options for another invocation of this program.
    pub(crate) fn arguments(&self) -> Vec<String> {
        let ImportArgs { profile, env_file, namespace, check, test, upgrade_to, rto, rpo } = &self.import;
        let mut all: Vec<String> = self.drill.iter().map(|name| format!("--drill={name}")).collect();
        all.extend(profile.iter().map(|name| format!("--profile={name}")));
        all.extend(env_file.iter().map(|path| format!("--env-file={}", path.display())));
        all.extend(namespace.iter().map(|name| format!("--namespace={name}")));
        all.extend(check.iter().map(|url| format!("--check={url}")));
        all.extend(test.iter().map(|line| format!("--test={line}")));
        all.extend(upgrade_to.iter().map(|release| format!("--upgrade-to={release}")));
        all.extend(rto.map(|time| format!("--rto={time}")));
        all.extend(rpo.map(|time| format!("--rpo={time}")));
        all
    }
}

fn check(first: &str, names: &[String], real: &BackendArgs) -> Result<(), Failure> {
    let file = printable(&shell_word(first));
    if let Some(other) = names.iter().find(|name| !is_file(name)) {
        return Err(Failure::Usage(format!(
            "{file} cannot be combined with `{}`\n  help: to take only some of its drills, name them with --drill",
            printable(other)
        )));
    }
    if !Path::new(first).exists() {
        return Err(Failure::Missing(format!("cannot read {file}: no such file")));
    }
    if !real.backend().has_programs() {
        return Err(Failure::Usage(format!(
            "{file} is no scenario, and containers start only if the command line asks for them\n  \
             help: if it is a Compose file or has manifests, add --real to test its containers in the simulation\n  \
             help: `firedrill new --from {file} --out drills` writes drills for the models, which need no images"
        )));
    }
    Ok(())
}

/// Whether an argument names a file in YAML. Scenarios are JSON, whatever their files are called.
pub(crate) fn is_file(name: &str) -> bool {
    let path = Path::new(name);
    let is_yaml = path
        .extension()
        .is_some_and(|end| end.eq_ignore_ascii_case("yaml") || end.eq_ignore_ascii_case("yml"));
    is_yaml && !path.is_dir() && crate::scenario::load(path).is_err()
}

/// Returns the error for a Compose file in a place that needs drills.
pub(crate) fn needs_drills(name: &str, what: &str) -> Failure {
    let file = printable(&shell_word(name));
    Failure::Usage(format!(
        "{what} needs scenarios, and {file} is none\n  help: `firedrill new --from {file} --real --out drills` writes the drills of a \
         Compose file or of manifests, and `firedrill run --out DIR` keeps them in DIR/{DRILLS}"
    ))
}

/// Returns the present digests of a scenario's files and images, and how they differ from the recorded ones. It returns `None`
/// if they cannot be read, which the backend reports.
pub(crate) fn changes(system: &SystemConfig) -> Option<(BTreeMap<String, String>, Vec<Change>)> {
    let containers = system.containers()?;
    let (earlier, now) = (containers.stored_digests().clone(), containers.read_digests().ok()?);
    // An image that `compare` or `sweep` has exchanged is no change.
    let differing = earlier.iter().filter(|(name, digest)| now.get(*name).is_some_and(|new| new != *digest));
    let mut changed = Vec::from_iter(differing.map(|(name, old)| match name.strip_prefix(MODE) {
        Some(path) => Change::Mode { path: path.to_owned(), old: old.clone(), new: now[name].clone() },
        None => Change::Content(name.clone()),
    }));
    if let (SystemConfig::Compose(config), Some(at)) =
        (system, changed.iter().position(|change| matches!(change, Change::Content(name) if name == SHELL)))
    {
        let named = changed_variables(&config.shell, &config.current_shell());
        if !named.is_empty() {
            changed.splice(at..=at, named);
        }
    }
    let only_in = |one: &BTreeMap<String, String>, other: &BTreeMap<String, String>| {
        let own = one.keys().filter(|path| path.starts_with(firedrill_servers::OWN_FOLDERS));
        Vec::from_iter(own.filter(|path| !other.contains_key(*path)).cloned())
    };
    changed.extend(only_in(&now, &earlier).into_iter().map(Change::Added));
    changed.extend(only_in(&earlier, &now).into_iter().map(Change::Removed));
    Some((now, changed))
}

/// Lets downloaded results, which may lie anywhere, use the deployment in the working folder. The stored digests then check its files.
pub(crate) fn find_moved_files(loaded: &mut Loaded) -> Result<(), Failure> {
    let paths = match &mut loaded.scenario.system {
        SystemConfig::Compose(config) => Vec::from_iter(config.files.iter_mut().chain(&mut config.env_files)),
        SystemConfig::Kubernetes(config) => Vec::from_iter(&mut config.files),
        _ => Vec::new(),
    };
    for path in paths.into_iter().filter(|it| !Path::new(it).exists()) {
        let mut ends =
            path.match_indices('/').map(|(at, _)| &path[at + 1..]).filter(|it| !it.contains("../"));
        *path = ends.find(|it| Path::new(it).exists()).map(str::to_owned).ok_or_else(|| {
            let help = "run this command in the folder of your checkout in which the original command ran";
            Failure::Missing(format!("cannot read {}: no such file\n  help: {help}", printable(path)))
        })?;
    }
    Ok(())
}

/// Names each variable that differs. Drills of earlier releases have not recorded theirs.
fn changed_variables(earlier: &BTreeMap<String, String>, now: &BTreeMap<String, String>) -> Vec<Change> {
    let gone = earlier.iter().filter(|(name, _)| !now.contains_key(*name));
    let gone = gone.map(|(name, value)| Change::Unset { name: name.clone(), old: value.clone() });
    let set = now.iter().filter(|(name, value)| earlier.get(*name) != Some(value));
    let set = set.map(|(name, value)| Change::Set {
        name: name.clone(),
        old: earlier.get(name).cloned(),
        new: value.clone(),
    });
    gone.chain(set).collect()
}

/// A file, an image or a variable that is no longer as the drills have recorded it.
pub(crate) enum Change {
    Content(String),
    Mode { path: String, old: String, new: String },
    Added(String),
    Removed(String),
    Set { name: String, old: Option<String>, new: String },
    Unset { name: String, old: String },
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Content(name) => write!(f, "{name} has changed"),
            Change::Mode { path, old, new } => write!(f, "{MODE}{path} has changed from {old} to {new}"),
            Change::Added(path) => write!(f, "{path} has been added"),
            Change::Removed(path) => write!(f, "{path} has been removed"),
            Change::Set { name, old: Some(old), new } => {
                write!(f, "the variable {name} has changed from `{old}` to `{new}`")
            }
            Change::Set { name, old: None, new } => write!(f, "the variable {name} is set to `{new}`"),
            Change::Unset { name, old } => write!(f, "the variable {name}, which was `{old}`, is not set"),
        }
    }
}

/// Refuses a replay that would make another run than the one that was asked for. `written` has the digests of the drill's file,
/// and `now` the present ones.
pub(crate) fn must_be_same_setup(
    asked: Option<Setup>,
    written: &Scenario,
    now: &Scenario,
) -> Result<(), Failure> {
    let changed = || changes(&written.system).map(|(_, changed)| changed).unwrap_or_default();
    let (reasons, help) = match asked {
        Some(asked) => {
            let parts = Setup::of(now).map_or(vec!["the drill"], |now| now.differences(asked));
            let differs = |part: &&str| match &now.system {
                SystemConfig::Compose(config) if *part == SHELL => {
                    let names = Vec::from_iter(config.used_variables().into_keys()).join(", ");
                    format!(
                        "{part} differs: the report of that run names its values, and the files use {names}"
                    )
                }
                _ => format!("{part} differs"),
            };
            let unnamed = || Vec::from_iter(parts.iter().map(differs));
            let named = (!parts.is_empty()
                && Setup::of(written).is_some_and(|it| it.differences(asked).is_empty()))
            .then(|| Vec::from_iter(changed().iter().map(Change::to_string)))
            .filter(|it| !it.is_empty());
            (
                named.unwrap_or_else(unnamed),
                "restore that, or leave out --setup to run the deployment as it is now",
            )
        }
        // A variable that is missing was not left out on purpose, unlike a file that was corrected.
        None => {
            let missing = changed().into_iter().filter(|change| matches!(change, Change::Unset { .. }));
            (
                missing.map(|change| change.to_string()).collect(),
                "set it as it was, or to the value that you want to try",
            )
        }
    };
    match reasons.is_empty() {
        true => Ok(()),
        false => Err(Failure::BadInput(format!(
            "this would be another run: {}\n  help: {help}",
            printable(&reasons.join("; "))
        ))),
    }
}

/// Warns of changed files and images, and records their present digests. Stored runs of other files then belong to another campaign.
pub(crate) fn renew_digests(loaded: &mut Loaded, since: &str) {
    let Some((digests, changed)) = changes(&loaded.scenario.system) else { return };
    changed.iter().for_each(|change| warn_once(format!("since {since}, {change}")));
    match &mut loaded.scenario.system {
        SystemConfig::Compose(config) if changed.is_empty() => config.digests = digests,
        SystemConfig::Compose(config) => (config.shell, config.digests) = (config.current_shell(), digests),
        SystemConfig::Kubernetes(config) => config.digests = digests,
        _ => {}
    }
}
