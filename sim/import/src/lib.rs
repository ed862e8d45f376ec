//! Turns the configuration files of a deployment into Firedrill scenarios. This is the library behind `firedrill new`.

mod deployment;
mod error;
mod folder;
mod redis;
mod report;
mod scenarios;
mod sources;

pub use error::Error;

use deployment::{Deployment, release};
use sources::chart;
use std::path::PathBuf;
use std::str::FromStr;

/// A server and its release, such as `redis-7.2` or `memgraph-3.12`.
#[derive(Clone, Debug)]
pub struct ServerVersion(release::Named);

impl FromStr for ServerVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        release::parse(text).map(ServerVersion)
    }
}

/// A Helm chart as `helm list` shows it, such as `redis-22.0.6`.
#[derive(Clone, Debug)]
pub struct ChartVersion(chart::Named);

impl FromStr for ChartVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        chart::parse(text).map(ChartVersion)
    }
}

/// What to read, and where to write the scenarios.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The files of one deployment.
    pub from: Vec<PathBuf>,
    /// The folder for the deployment and its scenarios.
    pub out: PathBuf,
    /// The server's release, if the files do not name it.
    pub version: Option<ServerVersion>,
    /// The chart that the values are for.
    pub chart: Option<ChartVersion>,
    /// The beginning of each scenario's name.
    pub prefix: String,
}

/// The result of an import.
#[derive(Debug)]
pub struct Report {
    options: Options,
    deployment: Deployment,
    wrote: Vec<String>,
}

impl Report {
    /// Returns the report as lines of text for a terminal.
    pub fn to_text(&self) -> String {
        report::text(&self.options, &self.deployment, &self.wrote)
    }

    /// Returns the report as one JSON document.
    pub fn to_json(&self) -> serde_json::Value {
        report::document(&self.options, &self.deployment, &self.wrote)
    }
}

/// Reads the files of a deployment and writes its scenarios.
///
/// # Errors
/// An input is missing or invalid, or the folder cannot be written.
pub fn import(options: &Options) -> Result<Report, Error> {
    let version = options.version.as_ref().map(|version| version.0);
    let chart = options.chart.as_ref().map(|chart| &chart.0);
    let deployment = sources::files::read(&options.from, version, chart)?;
    let wrote = folder::write_folder(&options.out, &options.prefix, &deployment)?;
    Ok(Report { options: options.clone(), deployment, wrote })
}
