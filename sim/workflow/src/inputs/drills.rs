//! Lets commands take the files of a deployment in the place of scenarios.

use crate::exit::Failure;
use crate::inputs::backend::{BackendArgs, check_host};
use crate::inputs::drills_folder::DrillsFolder;
use crate::inputs::images::ImageArgs;
use crate::inputs::project::Project;
use firedrill_binary::host::{Trouble, in_file};
use firedrill_containers::compose::settings::has_settings_name;
use firedrill_engine::backends::Backend;
use firedrill_engine::drills::catalog::without_store;
use firedrill_engine::files::{FolderError, TemporaryFolder};
use firedrill_engine::scenario::Span;
use firedrill_engine::scenario::units::Bytes;
use firedrill_engine::topology::ByteRate;
use firedrill_files::input::Error;
use firedrill_import::{Renderer, Report, Request, chart_version, server_version};
use firedrill_reports::result::RunLine;
use firedrill_reports::text::{printable, shell_word};
use firedrill_systems::backends::binary;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{BufRead, Read};
use std::path::{Path, PathBuf};

/// The folder of the generated drills, below that of the results.
pub const DRILLS: &str = "drills";

/// The options from which drills are generated.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
pub struct ImportArgs {
    /// Server and release, such as redis-7.2, valkey-9 or memgraph-3.12, if the files do not say it.
    #[arg(long, value_name = "VERSION", value_parser = server_version)]
    version: Option<String>,
    /// Memgraph's chart for a values.yaml, as `helm list` shows it, such as memgraph-high-availability-1.3.3. The drills pass only for the release that is described.
    #[arg(long, value_name = "CHART", value_parser = chart_version)]
    chart: Option<String>,
    /// Active profile of a Compose project. Default: COMPOSE_PROFILES.
    #[arg(long, value_name = "NAME")]
    profile: Vec<String>,
    /// File with variables for a Compose project. Default: the .env beside the Compose file.
    #[arg(long, value_name = "FILE")]
    env_file: Vec<PathBuf>,
    /// Namespace for objects in the manifests that name none, as in `helm install --namespace`. Default: default.
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,
    /// File with values for a chart, as in `helm install`. Repeat it for more.
    #[arg(short = 'f', long, value_name = "FILE")]
    values: Vec<PathBuf>,
    /// Value for a chart, as in `helm install`. Repeat it for more.
    #[arg(long, value_name = "NAME=VALUE")]
    set: Vec<String>,
    /// Name of a chart's release. Default: the name of the chart.
    #[arg(long, value_name = "NAME")]
    release: Option<String>,
    /// Test your application with this request, which must use the database: a URL, 'POST URL BODY', 'curl ...' or FILE.hurl.
    #[arg(long, value_name = "URL")]
    check: Vec<String>,
    /// Test your application with a command in one of its services, such as 'web pytest -q tests/smoke'. Its exit code counts.
    #[arg(long, value_name = "SERVICE COMMAND")]
    test: Vec<String>,
    /// A rule of your application that must always hold, written as a check or a test. A wrong answer, or the exit code 99, breaks safety.
    #[arg(long, value_name = "CHECK|TEST")]
    invariant: Vec<String>,
    /// Add drills that upgrade the members to this image or program, or a release to these manifests, chart or values, fail over while the releases are mixed, and roll back.
    #[arg(long, value_name = "IMAGE|PROGRAM|FILE")]
    upgrade_to: Option<String>,
    /// Data that each data node holds in production, such as 100GiB. Restarts, copies and restores then take as long as they would with it.
    #[arg(long, value_name = "SIZE")]
    data_size: Option<Bytes>,
    /// Writes in production, as bytes of the primary's log, such as 5MB/s. They decide what a crash replays and whether buffers overflow.
    #[arg(long, value_name = "SIZE/s")]
    write_rate: Option<ByteRate>,
    /// Recovery time objective, such as 10s: the longest time in which no write is acknowledged. Default: a fixed limit, such as 60s for Sentinel and Patroni.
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
    /// Adds the user's options to those of the command, and lets the importer write the drills. It boots a deployment of containers.
    pub fn import(&self, mut options: Request, images: &ImageArgs) -> Result<Report, Failure> {
        options.version.clone_from(&self.version);
        options.chart.clone_from(&self.chart);
        options.rto = self.rto.map(|time| time.0);
        options.rpo = self.rpo.map(|time| time.0);
        options.profiles.clone_from(&self.profile);
        options.env_files.clone_from(&self.env_file);
        options.namespace.clone_from(&self.namespace);
        options.helm.values.clone_from(&self.values);
        options.helm.set.clone_from(&self.set);
        options.helm.release.clone_from(&self.release);
        options.check = self.check.clone();
        options.test = self.test.clone();
        options.invariant.clone_from(&self.invariant);
        options.upgrade_to.clone_from(&self.upgrade_to);
        options.data_size = self.data_size.map(|it| it.0);
        options.write_rate = self.write_rate.map(ByteRate::bytes);
        options.environment = environment();
        if options.real {
            check_host()?;
        }
        images.apply();
        if images.has_paths_from_command_line() {
            options.images.clone_from(&images.images);
        }
        Ok(firedrill_import::import(&options)?)
    }
}

pub fn environment() -> BTreeMap<String, String> {
    let text = |(name, value): (OsString, OsString)| name.into_string().ok().zip(value.into_string().ok());
    std::env::vars_os().filter_map(text).collect()
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::Missing(message) => Failure::Missing(message),
            Error::Usage(message) => Failure::Usage(message),
            Error::Unwritable { path, source } if path == std::env::temp_dir() => {
                Failure::Unwritable { path, source }
            }
            Error::Unwritable { path, source } => FolderError::Io { path, source }.into(),
            other => Failure::BadInput(other.to_string()),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
#[command(next_help_heading = "With the files of a deployment")]
pub struct ComposeArgs {
    #[command(flatten)]
    import: ImportArgs,
    /// Run only this drill or incident, such as machine-lost. Repeat it for more.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    drill: Vec<String>,
    /// The detection time in the runs of `--baseline`, or 0. Short faults are sized for at least this time.
    #[arg(skip)]
    least_detection_ms: u64,
    /// Whether the drills get the defaults of `firedrill test`.
    #[arg(skip)]
    pub is_for_test: bool,
}

/// The scenarios that a command line stands for.
pub struct Drills {
    pub names: Vec<String>,
    /// The paths of the drills whose seeds a hint has set.
    pub with_given_seeds: Vec<PathBuf>,
    folder: Option<DrillsFolder>,
}

impl Drills {
    /// Keeps the files of the drills, because the command will not be refused any more, and its output has commands that name them.
    pub fn keep_files(&mut self) {
        self.folder.iter_mut().for_each(DrillsFolder::keep);
    }
}

impl ComposeArgs {
    pub fn only(drill: &str) -> ComposeArgs {
        ComposeArgs { drill: vec![drill.to_owned()], ..ComposeArgs::default() }
    }

    /// Lets the short faults last at least as long as in a baseline.
    pub(crate) fn with_fault_lengths_of(&self, baseline: &[RunLine]) -> ComposeArgs {
        let least_detection_ms = baseline.iter().find_map(|line| line.detection_ms).unwrap_or(0);
        ComposeArgs { least_detection_ms, ..self.clone() }
    }

    /// Lets the drills wait as long as this much data needs.
    pub fn with_room_for(&self, size: Option<Bytes>) -> ComposeArgs {
        let mut all = self.clone();
        all.import.data_size = all.import.data_size.max(size);
        all
    }

    /// Returns the first name that is a file of a deployment. A pipe counts as one if an option for deployments is given.
    pub fn first_file<'a>(&self, names: &'a [String]) -> Option<&'a String> {
        let has_deployment_options = self.import != ImportArgs::default() || !self.drill.is_empty();
        // A chart may have the results of an earlier command in it, and then looks like a folder of scenarios.
        let is_rendered =
            |name: &str| self.import != ImportArgs::default() && Renderer::of(Path::new(name)).is_some();
        names.iter().find(|name| {
            is_deployment_file(name) || is_rendered(name) || (is_pipe(name) && has_deployment_options)
        })
    }

    /// Returns the scenarios that the names of a project stand for. If they are the files of a deployment, this writes its standard
    /// drills below `results`, or else into a temporary folder, and prints what it has read. With real programs, it
    /// first boots the whole deployment to discover its servers.
    ///
    /// Other names boot and write nothing. They are returned unchanged, unless `--drill` chooses from a folder.
    pub fn discover_and_write_drills(
        &self,
        project: &Project,
        real: &BackendArgs,
        results: Option<&Path>,
    ) -> Result<Drills, Failure> {
        let names = &project.names;
        let Some(first_file) = self.first_file(names) else {
            let names = self.choose_among_written_scenarios(names)?;
            return Ok(Drills { names, with_given_seeds: Vec::new(), folder: None });
        };
        must_be_one_deployment(first_file, names)?;
        let (folder, mut guard) = folder_for_drills(results)?;
        let report = match self.write_drills(project, real, &folder) {
            Ok(report) => report,
            // The user has not chosen the temporary folder, so its error is a trouble of the host.
            Err(
                Failure::Unwritable { path, source } | Failure::Folder(FolderError::Io { path, source }, _),
            ) if results.is_none() => {
                return Err(in_file(&path)(source).into());
            }
            Err(other) => return Err(other),
        };
        guard.lock()?;
        let names = self.chosen_drills(&folder, Some(&report));
        let is_suite = names.as_ref().is_ok_and(|names| self.drill.is_empty() || names.len() > 1);
        crate::console::details::tell(&report, is_suite);
        let with_given_seeds = report.files_with_given_seeds().iter().map(|file| folder.join(file)).collect();
        Ok(Drills { names: names?, with_given_seeds, folder: Some(guard) })
    }

    /// Reads the files of a deployment, and writes its drills into `folder`. With real programs, this starts the deployment
    /// once to discover its servers and their roles.
    fn write_drills(&self, project: &Project, real: &BackendArgs, folder: &Path) -> Result<Report, Failure> {
        let options = Request {
            from: project.names.iter().map(PathBuf::from).collect(),
            settings: project.settings.clone(),
            out: folder.to_owned(),
            real: real.backend().has_programs(),
            // The folder may hold the drills of an earlier command, whose options must not apply again.
            update: true,
            forget_options: true,
            is_for_test: self.is_for_test,
            is_in_real_time: real.backend() == Backend::Docker,
            least_detection_ms: Some(self.least_detection_ms),
            ..Request::default()
        };
        if real.backend() != Backend::Binary {
            return self.import.import(options, &real.images);
        }
        // The first run can continue from the started deployment, if the discovery runs on the thread that keeps it.
        let import_args = self.import.clone();
        let images = real.images.clone();
        binary::keeping_discovery(move || import_args.import(options, &images))
    }

    /// Returns `names`, which are scenarios that exist already, or those drills of one folder that `--drill` names. The
    /// other options for deployments are errors here, because they apply only while drills are written.
    fn choose_among_written_scenarios(&self, names: &[String]) -> Result<Vec<String>, Failure> {
        match names {
            _ if self.import != ImportArgs::default() => Err(Failure::Usage(
                "--rto, --rpo, --data-size, --write-rate, --check, --test, --invariant, --upgrade-to, --version, --chart, --profile, --env-file, --values, --set, --release and --namespace need a Compose file or other files of a deployment\n  \
                 help: to change the objectives of existing drills, run `firedrill new --update --rto TIME --out DIR`".to_owned(),
            )),
            _ if self.drill.is_empty() => Ok(names.to_vec()),
            [folder] if Path::new(folder).is_dir() => self.chosen_drills(Path::new(folder), None),
            _ => Err(Failure::Usage(
                "--drill needs the files of a deployment, or one folder of drills\n  help: name the scenarios' files, and leave out --drill".to_owned(),
            )),
        }
    }

    /// Returns the files of the drills that `--drill` names, or without that option the whole folder. A drill that the
    /// folder lacks is an error, which includes the report's reason for omitting it.
    fn chosen_drills(&self, folder: &Path, report: Option<&Report>) -> Result<Vec<String>, Failure> {
        if self.drill.is_empty() {
            return Ok(vec![folder.display().to_string()]);
        }
        let stem = |path: PathBuf| Some(path.file_stem()?.to_str()?.to_owned());
        let written: Vec<String> =
            firedrill_gallery::scenarios(folder).into_iter().filter_map(stem).collect();
        // A plain name stands for the drill of every store.
        let meant = |name: &str| {
            Vec::from_iter(written.iter().filter(|own| *own == name || without_store(own) == name))
        };
        if let Some(unknown) = self.drill.iter().find(|name| meant(name).is_empty()) {
            let reason = report.and_then(|report| report.reason_to_omit(unknown));
            return Err(Failure::Usage(format!(
                "--drill: this project has no drill `{}`{}\n  help: choose from {}",
                printable(unknown),
                reason.map(|reason| format!(": {}", printable(reason))).unwrap_or_default(),
                written.join(", ")
            )));
        }
        Ok(self
            .drill
            .iter()
            .flat_map(|name| meant(name))
            .map(|name| folder.join(format!("{name}.json")).display().to_string())
            .collect())
    }

    /// The same options for another invocation of this program.
    pub fn arguments(&self) -> Vec<String> {
        let ImportArgs {
            version,
            chart,
            profile,
            env_file,
            namespace,
            values,
            set,
            release,
            check,
            test,
            invariant,
            upgrade_to,
            data_size,
            write_rate,
            rto,
            rpo,
        } = &self.import;
        let mut all: Vec<String> = self.drill.iter().map(|name| format!("--drill={name}")).collect();
        all.extend(version.iter().map(|release| format!("--version={release}")));
        all.extend(chart.iter().map(|release| format!("--chart={release}")));
        all.extend(profile.iter().map(|name| format!("--profile={name}")));
        all.extend(env_file.iter().map(|path| format!("--env-file={}", path.display())));
        all.extend(namespace.iter().map(|name| format!("--namespace={name}")));
        all.extend(values.iter().map(|path| format!("--values={}", path.display())));
        all.extend(set.iter().map(|value| format!("--set={value}")));
        all.extend(release.iter().map(|name| format!("--release={name}")));
        all.extend(check.iter().map(|url| format!("--check={url}")));
        all.extend(test.iter().map(|line| format!("--test={line}")));
        all.extend(invariant.iter().map(|line| format!("--invariant={line}")));
        all.extend(upgrade_to.iter().map(|release| format!("--upgrade-to={release}")));
        all.extend(data_size.map(|size| format!("--data-size={size}")));
        all.extend(write_rate.map(|rate| format!("--write-rate={rate}")));
        all.extend(rto.map(|time| format!("--rto={time}")));
        all.extend(rpo.map(|time| format!("--rpo={time}")));
        all
    }
}

/// Returns the folder for the drills of a deployment, with its guard. Without a folder for results it is temporary.
fn folder_for_drills(results: Option<&Path>) -> Result<(PathBuf, DrillsFolder), Failure> {
    if let Some(path) = results.map(|results| results.join(DRILLS)) {
        return DrillsFolder::at(&path).map(|guard| (path, guard));
    }
    let temporary = TemporaryFolder::new("drills")
        .map_err(|error| Trouble::of_unusable(&std::env::temp_dir(), &error).report())?;
    // The temporary folder has a lock of its own, so the importer needs a subfolder to lock.
    Ok((temporary.path().join(DRILLS), DrillsFolder::Temporary(Some(temporary))))
}

/// Refuses scenarios beside the files of a deployment, and a first file that does not exist.
fn must_be_one_deployment(first: &str, names: &[String]) -> Result<(), Failure> {
    let file = printable(&shell_word(first));
    let may_belong = |name: &str| {
        is_deployment_file(name)
            || is_pipe(name)
            || Renderer::of(Path::new(name)).is_some()
            || Path::new(name).is_file() && firedrill_engine::scenario::load(Path::new(name)).is_err()
    };
    if let Some(other) = names.iter().find(|name| !may_belong(name)) {
        return Err(Failure::Usage(format!(
            "{file} cannot be combined with `{}`\n  help: to take only some of its drills, name them with --drill",
            printable(other)
        )));
    }
    if first != "-" && !Path::new(first).exists() {
        return Err(Failure::Missing(format!("cannot read {file}: no such file")));
    }
    Ok(())
}

pub fn is_pipe(name: &str) -> bool {
    name == "-" || std::fs::metadata(name).is_ok_and(|it| !it.is_file() && !it.is_dir())
}

/// Guesses whether an argument names a file of a deployment, and not a scenario. A YAML or configuration file is one
/// unless it loads as a scenario, even if it does not exist. Any other file is judged by its first bytes.
pub fn is_deployment_file(name: &str) -> bool {
    let path = Path::new(name);
    if has_settings_name(path) {
        return true;
    }
    if Renderer::of(path).is_some() {
        // A folder with scenarios stands for those, even if it is also a chart.
        return !path.is_dir()
            || firedrill_gallery::scenarios(path)
                .iter()
                .all(|it| firedrill_engine::scenario::load(it).is_err());
    }
    if has_extension(path, &["yaml", "yml", "conf", "cfg"]) {
        return is_pipe(name) || (!path.is_dir() && firedrill_engine::scenario::load(path).is_err());
    }
    let beginning = first_bytes(name);
    let beginning = firedrill_files::input::encoding::decode_lossy(&beginning);
    let is_binary =
        beginning.starts_with(|first: char| first.is_ascii_control() && !first.is_ascii_whitespace());
    let text: String = beginning.chars().filter(char::is_ascii_graphic).collect();
    match text.chars().next() {
        // Manifests and Compose files can be JSON too, but only a scenario has a system.
        Some('{') => {
            let has_key_of_deployment = text.contains("\"apiVersion\":") || text.contains("\"services\":{");
            has_key_of_deployment && !text.contains("\"system\":")
        }
        // A slash begins a comment in a scenario.
        None | Some('/') => false,
        _ => !is_binary && !text.starts_with("#!") && !has_extension(path, &["json"]),
    }
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().is_some_and(|own| extensions.iter().any(|extension| own.eq_ignore_ascii_case(extension)))
}

/// Returns the beginning of a file or of the standard input. It is empty for folders, and for files of results.
fn first_bytes(name: &str) -> Vec<u8> {
    const LENGTH: u64 = 4_096;
    let path = Path::new(name);
    let mut bytes = Vec::new();
    if let Some(piped) = firedrill_files::input::text::piped(path) {
        bytes = piped;
    } else if name == "-" {
        // The bytes stay in the buffer for their reader.
        bytes.extend_from_slice(std::io::stdin().lock().fill_buf().unwrap_or_default());
    } else if path.is_file() && !has_extension(path, &["gz", "capsule", "jsonl"]) {
        // If the file cannot be read, the command that opens it next reports the reason.
        _ = std::fs::File::open(path).and_then(|file| file.take(LENGTH).read_to_end(&mut bytes));
    }
    bytes
}

/// Returns the error for a file of a deployment in a place that needs drills.
pub fn needs_drills(name: &str, what: &str) -> Failure {
    let file = printable(&shell_word(name));
    Failure::Usage(format!(
        "{what} needs scenarios, and {file} is not one\n  help: `firedrill new --from {file} --out drills` writes the drills of a \
         Compose file or of manifests, and `firedrill run --out DIR` keeps them in DIR/{DRILLS}"
    ))
}
