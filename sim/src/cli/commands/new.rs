//! Implements `firedrill new`, which writes scenarios from a deployment's configuration files, or from a server's description.

use crate::cli::{Exit, Failure};
use crate::scenario::Span;
use clap::ValueEnum;
use firedrill_import::{ChartVersion, Error, Options, ServerVersion, import};
use std::ffi::OsString;
use std::path::PathBuf;

/// Arguments of `new`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Files of one deployment: redis.conf, sentinel.conf, pika.conf or patroni.yml; what `redis-cli` prints; a Compose file; the values of a Helm
    /// chart; or Kubernetes manifests, such as the output of `helm template`. Add the haproxy.cfg of a proxy, for Patroni also its keepalived.conf, and experiments
    /// of Chaos Mesh that should become scenarios. `-` is the standard input.
    #[arg(long, required_unless_present_any = ["update", "system"], num_args = 1.., value_name = "FILE")]
    from: Vec<PathBuf>,
    /// Write the description of a server, such as mysql or rabbitmq, and the standard drills for it. A path names a description of your own.
    #[arg(long, value_name = "NAME")]
    system: Option<String>,
    /// Folder for the deployment and its scenarios.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Server and release, such as redis-7.2, valkey-9 or memgraph-3.12, if the files do not say it.
    #[arg(long, value_name = "VERSION")]
    version: Option<ServerVersion>,
    /// Begin the names of the scenarios with this, such as `staging/`, to run them together with those of another deployment.
    #[arg(long, value_name = "TEXT")]
    prefix: Option<String>,
    /// Chart of a values.yaml as `helm list` shows it, such as redis-23.1.1. The drills pass only for the release that is described.
    #[arg(long, value_name = "CHART")]
    chart: Option<ChartVersion>,
    /// Active profile of a Compose project. Default: COMPOSE_PROFILES.
    #[arg(long, value_name = "NAME")]
    profile: Vec<String>,
    /// File with variables for a Compose project. Default: the .env beside the Compose file.
    #[arg(long, value_name = "FILE")]
    env_file: Vec<PathBuf>,
    /// Recovery time objective, such as 10s: the longest time until a write succeeds again and is kept. Default: what the settings need.
    #[arg(long, value_name = "TIME")]
    rto: Option<Span>,
    /// Recovery point objective, such as 1s: the longest window of acknowledged writes that may be lost. 0 allows no loss.
    #[arg(long, value_name = "TIME", value_parser = time_or_zero)]
    rpo: Option<Span>,
    /// Read the files again into an existing folder. Your expectations, edits and own scenarios are kept, and options that you leave
    /// out keep their earlier values.
    #[arg(long)]
    update: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Form,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum Form {
    /// Text.
    #[default]
    Human,
    /// JSON.
    Json,
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    let mut options = Options::default();
    options.from.clone_from(&args.from);
    options.system.clone_from(&args.system);
    options.out.clone_from(&args.out);
    options.version.clone_from(&args.version);
    options.chart.clone_from(&args.chart);
    options.prefix.clone_from(&args.prefix);
    options.rto = args.rto.map(|time| time.0);
    options.rpo = args.rpo.map(|time| time.0);
    options.profiles.clone_from(&args.profile);
    options.env_files.clone_from(&args.env_file);
    let text = |(name, value): (OsString, OsString)| name.into_string().ok().zip(value.into_string().ok());
    options.environment = std::env::vars_os().filter_map(text).collect();
    options.update = args.update;
    let report = import(&options).map_err(failure)?;
    match args.format {
        Form::Human => print!("{}", report.to_text()),
        Form::Json => println!("{:#}", report.to_json()),
    }
    Ok(Exit::Holds)
}

/// Parses a time. Zero needs no unit.
fn time_or_zero(text: &str) -> Result<Span, String> {
    if text == "0" { Ok(Span::default()) } else { text.parse() }
}

fn failure(error: Error) -> Failure {
    match error {
        Error::Missing(message) => Failure::Missing(message),
        Error::Usage(message) => Failure::Usage(message),
        Error::Unwritable { path, source } => Failure::Unwritable { path, source },
        other => Failure::BadInput(other.to_string()),
    }
}
