//! The options of an import.

use crate::drills::Request;
use crate::drills::kubernetes::HelmOptions;
use crate::translation::{redis::release, sources::memgraph::chart};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

/// A server and its release, such as `redis-7.2` or `memgraph-3.12`.
#[derive(Clone, Debug)]
pub struct ServerVersion {
    text: String,
}

impl FromStr for ServerVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        release::parse(text).map(|_| ServerVersion { text: text.to_owned() })
    }
}

/// A Helm chart as `helm list` shows it, such as `memgraph-high-availability-1.3.3`.
#[derive(Clone, Debug)]
pub struct ChartVersion {
    text: String,
}

impl FromStr for ChartVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        chart::parse(text).map(|_| ChartVersion { text: text.to_owned() })
    }
}

/// What to read, and where to write the scenarios.
#[derive(Clone, Default)]
pub struct Options {
    /// The files of one deployment. `-` is the standard input. A `firedrill.yaml` among them gives the options that are not set.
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
    /// Whether real programs will run the drills of configuration files. Containers always run as they are.
    pub real: bool,
    /// The places in which those drills look for images.
    pub images: Vec<PathBuf>,
    /// The namespace of the objects of manifests that name none.
    pub namespace: Option<String>,
    /// The URLs and the commands that make the application the workload, as `--check` and `--test` take them.
    pub check: Vec<String>,
    /// See `check`.
    pub test: Vec<String>,
    /// The checks and tests whose wrong answers break safety, as `--invariant` takes them.
    pub invariant: Vec<String>,
    /// The image or the program for the drills of an upgrade.
    pub upgrade_to: Option<String>,
    /// The bytes that each data node holds in production.
    pub data_size: Option<u64>,
    /// The bytes that a primary adds to its log in each second.
    pub write_rate: Option<u64>,
    /// A command that writes drills for its own run sets this, to the detection time of its baseline or else to 0. The short faults then
    /// keep their length, so that a detection which has become too eager fails.
    pub least_detection_ms: Option<u64>,
    /// `firedrill test` sets this. An application with a single database then gets a check of its own, and no container
    /// sees the results.
    pub is_for_test: bool,
    /// The options for a chart among the files.
    pub helm: HelmOptions,
}

impl Options {
    pub(crate) fn request(&self) -> Request {
        let mut request = Request::default();
        let Options {
            from,
            system,
            out,
            version,
            chart,
            prefix,
            rto,
            rpo,
            profiles,
            env_files,
            environment,
            update,
            forget_options,
            real,
            images,
            namespace,
            check,
            test,
            invariant,
            upgrade_to,
            data_size,
            write_rate,
            least_detection_ms,
            is_for_test,
            helm,
        } = self.clone();
        request.helm = helm;
        request.is_for_test = is_for_test;
        request.least_detection_ms = least_detection_ms;
        request.from = from;
        request.system = system;
        request.out = out;
        request.prefix = prefix;
        request.version = version.map(|it| it.text);
        request.chart = chart.map(|it| it.text);
        request.rto = rto;
        request.rpo = rpo;
        request.update = update;
        request.forget_options = forget_options;
        request.profiles = profiles;
        request.env_files = env_files;
        request.environment = environment;
        request.real = real;
        request.images = images;
        request.namespace = namespace;
        request.check = check;
        request.test = test;
        request.upgrade_to = upgrade_to;
        request.invariant = invariant;
        request.data_size = data_size;
        request.write_rate = write_rate;
        request
    }
}
