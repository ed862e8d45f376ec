//! `firedrill new`: scenarios for a deployment, from its own configuration files.

use super::{Exit, Failure};
use clap::ValueEnum;
use firedrill_import::{ChartVersion, Error, Options, ServerVersion, import};
use std::path::PathBuf;

/// Arguments of `new`.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Files of one deployment: redis.conf, valkey.conf, sentinel.conf, or what `redis-cli` prints for `config get '*'`, `info`,
    /// `sentinel masters`, `sentinel replicas GROUP`, `cluster nodes` or `cluster info`; or the values.yaml of a Helm chart, a compose.yaml, or a RedisFailover. The haproxy.cfg of a proxy before them.
    #[arg(long, required = true, num_args = 1.., value_name = "FILE")]
    from: Vec<PathBuf>,
    /// Folder for the deployment and its scenarios.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Server and release, such as redis-7.2, valkey-9 or memgraph-3.12, if the files do not say it.
    #[arg(long, value_name = "VERSION")]
    version: Option<ServerVersion>,
    /// Begin the names of the scenarios with this, such as `staging/`, to run them together with those of another deployment.
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    prefix: String,
    /// Chart of a values.yaml as `helm list` shows it, such as redis-22.0.6, if the values fit several or its release matters.
    #[arg(long, value_name = "CHART")]
    chart: Option<ChartVersion>,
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

pub(super) fn main(args: &Args) -> Result<Exit, Failure> {
    let mut options = Options::default();
    options.from.clone_from(&args.from);
    options.out.clone_from(&args.out);
    options.version.clone_from(&args.version);
    options.chart.clone_from(&args.chart);
    options.prefix.clone_from(&args.prefix);
    let report = import(&options).map_err(failure)?;
    match args.format {
        Form::Human => print!("{}", report.to_text()),
        Form::Json => println!("{:#}", report.to_json()),
    }
    Ok(Exit::Holds)
}

fn failure(error: Error) -> Failure {
    match error {
        Error::Missing(message) => Failure::Missing(message),
        Error::Usage(message) => Failure::Usage(message),
        Error::Unwritable { path, source } => Failure::Unwritable { path, source },
        other => Failure::BadInput(other.to_string()),
    }
}
