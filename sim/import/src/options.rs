//! The options of an import.

use crate::Error;
use crate::folder::record::{RECORD, Record, seen_from};
use crate::input::is_pipe;
use crate::input::text::normalized;
use crate::redis::release;
use crate::servers;
use crate::sources::{Inputs, chart};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

/// Faults last longer than the recovery time objective, so a larger one would make the runs very long.
const RTO_MAX: Duration = Duration::from_secs(3_600);

/// A server and its release, such as `redis-7.2` or `memgraph-3.12`.
#[derive(Clone, Debug)]
pub struct ServerVersion {
    text: String,
    named: release::Named,
}

impl FromStr for ServerVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(ServerVersion { text: text.to_owned(), named: release::parse(text)? })
    }
}

/// A Helm chart as `helm list` shows it, such as `redis-22.0.6`.
#[derive(Clone, Debug)]
pub struct ChartVersion {
    text: String,
    named: chart::Named,
}

impl FromStr for ChartVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(ChartVersion { text: text.to_owned(), named: chart::parse(text)? })
    }
}

/// What to read, and where to write the scenarios.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Options {
    /// The files of one deployment. `-` is the standard input.
    pub from: Vec<PathBuf>,
    /// In place of `from`: the name of a server that comes with Firedrill, or the path of a description of real programs.
    pub system: Option<String>,
    /// The folder for the deployment and its scenarios.
    pub out: PathBuf,
    /// The server's release, if the files do not name it.
    pub version: Option<ServerVersion>,
    /// The chart that the values are for.
    pub chart: Option<ChartVersion>,
    /// The beginning of each scenario's name.
    pub prefix: Option<String>,
    /// The recovery time objective: the longest time until a write succeeds again and is kept.
    pub rto: Option<Duration>,
    /// The recovery point objective: the longest window of acknowledged writes that may be lost.
    pub rpo: Option<Duration>,
    /// The active profiles of a Compose project. If there are none, `COMPOSE_PROFILES` counts.
    pub profiles: Vec<String>,
    /// The files with variables for a Compose project, in place of its `.env`.
    pub env_files: Vec<PathBuf>,
    /// The variables of the shell, which Compose files can use.
    pub environment: BTreeMap<String, String>,
    /// Whether to update an earlier import in `out`. Options that are not given keep their earlier values.
    pub update: bool,
    /// With `update`: the earlier import's options and targets no longer apply. The user's edits are still kept.
    pub forget_options: bool,
    /// Whether the drills of a Compose project or of manifests run their containers. The import then starts them once, in the simulation, with
    /// the variables of this process.
    pub real: bool,
    /// The places in which those drills look for images.
    pub images: Vec<PathBuf>,
}

impl Options {
    pub(crate) fn inputs(&self) -> Inputs<'_> {
        Inputs {
            from: &self.from,
            version: self.version.as_ref().map(|version| version.named),
            chart: self.chart.as_ref().map(|chart| &chart.named),
            profiles: &self.profiles,
            env_files: &self.env_files,
            environment: &self.environment,
            real: self.real,
            images: &self.images,
            out: &self.out,
        }
    }

    /// Returns these options, completed with those of an earlier import, and checks them.
    pub(crate) fn completed(&self, record: Option<&Record>) -> Result<Options, Error> {
        let mut all = self.clone();
        if let Some(record) = record {
            let damaged =
                |why: String| Error::BadInput(format!("{}: {why}", self.out.join(RECORD).display()));
            if all.from.is_empty() && all.system.is_none() {
                // The path of a description in the working folder must not look like a name.
                let found = |path: &Path| Path::new(".").join(normalized(&self.out.join(path)));
                all.system = record.system.as_deref().map(|system| moved(system, found));
            }
            if all.from.is_empty() && all.system.is_none() && !record.from.iter().any(|path| is_pipe(path)) {
                all.from = record.from.iter().map(|path| normalized(&self.out.join(path))).collect();
            }
            all.version =
                all.version.or(record.version.as_deref().map(str::parse).transpose().map_err(damaged)?);
            all.chart = all.chart.or(record.chart.as_deref().map(str::parse).transpose().map_err(damaged)?);
            if all.profiles.is_empty() {
                all.profiles.clone_from(&record.profiles);
            }
            for (paths, earlier) in
                [(&mut all.env_files, &record.env_files), (&mut all.images, &record.images)]
            {
                if paths.is_empty() {
                    *paths = earlier.iter().map(|path| normalized(&self.out.join(path))).collect();
                }
            }
            all.prefix = all.prefix.or_else(|| Some(record.prefix.clone()));
            all.rto = all.rto.or(record.rto_ms.map(Duration::from_millis));
            all.rpo = all.rpo.or(record.rpo_ms.map(Duration::from_millis));
        }
        let is_about_files = !all.from.is_empty() || all.version.is_some() || all.chart.is_some();
        if all.system.is_some() && (is_about_files || !all.profiles.is_empty() || !all.env_files.is_empty()) {
            return Err(Error::Usage(
                "--system reads no configuration files, so --from, --version, --chart, --profile and --env-file do not apply\n  \
                 help: leave them out, and adapt the description that it writes".to_owned(),
            ));
        }
        if all.from.is_empty() && all.system.is_none() {
            let why = match record {
                Some(_) => "was imported from a pipe".to_owned(),
                None => format!("has no {RECORD} that names the configuration files"),
            };
            return Err(Error::Usage(format!(
                "{} {why}\n  help: give the files with --from",
                self.out.display()
            )));
        }
        if all.rto.is_some_and(|rto| !(Duration::from_millis(1)..=RTO_MAX).contains(&rto)) {
            return Err(Error::Usage("--rto must be between 1ms and 1h".to_owned()));
        }
        Ok(all)
    }

    /// Returns a record of these options, without the generated files.
    pub(crate) fn record(&self) -> Record {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        Record {
            from: self.from.iter().map(|path| seen_from(&self.out, path)).collect(),
            system: self
                .system
                .as_deref()
                .map(|system| moved(system, |path| Path::new(".").join(seen_from(&self.out, path)))),
            version: self.version.as_ref().map(|version| version.text.clone()),
            chart: self.chart.as_ref().map(|chart| chart.text.clone()),
            prefix: self.prefix.clone().unwrap_or_default(),
            profiles: self.profiles.clone(),
            env_files: self.env_files.iter().map(|path| seen_from(&self.out, path)).collect(),
            images: self.images.iter().map(|path| seen_from(&self.out, path)).collect(),
            rto_ms: self.rto.map(millis),
            rpo_ms: self.rpo.map(millis),
            ..Record::default()
        }
    }
}

/// Changes the value of `--system` if it is a path.
fn moved(system: &str, change: impl Fn(&Path) -> PathBuf) -> String {
    if servers::is_path(system) { change(Path::new(system)).display().to_string() } else { system.to_owned() }
}
