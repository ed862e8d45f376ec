//! Implements `firedrill new`, which writes scenarios from a deployment's configuration files, or from a server's description.

use clap::ValueEnum;
use firedrill_import::Request;
use firedrill_workflow::console::details;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::drills::ImportArgs;
use firedrill_workflow::inputs::images::ImageArgs;
use firedrill_workflow::inputs::project::Project;
use std::path::PathBuf;

/// Arguments of `new`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Files of one deployment. Containers are started once to find their roles: a Compose file, manifests, a chart's folder or archive with
    /// files of values, a kustomization, or the output of `kubectl get`. Other files give a model: redis.conf, sentinel.conf, pika.conf, what
    /// `redis-cli` prints, or the values of Memgraph's chart. A patroni.yml runs on generated hosts. Add the haproxy.cfg of a proxy, for
    /// Patroni also its keepalived.conf and etcd's variables, and experiments of Chaos Mesh that should become scenarios. `-` is the standard input.
    #[arg(long, required_unless_present_any = ["update", "system"], num_args = 1.., value_name = "FILE")]
    from: Vec<String>,
    /// Write the description of a server, such as mysql or rabbitmq, and the standard drills for it. A path names a description of your own.
    #[arg(long, value_name = "NAME")]
    system: Option<String>,
    /// Folder for the deployment and its scenarios.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Begin the names of the scenarios with this, such as `staging/`, to run them together with those of another deployment.
    #[arg(long, value_name = "TEXT")]
    prefix: Option<String>,
    #[command(flatten)]
    import: ImportArgs,
    /// Write the drills of configuration files for the installed servers, and not only for a model.
    #[arg(long)]
    real: bool,
    #[command(flatten)]
    images: ImageArgs,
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
    let project = Project::of(&args.from)?;
    let request = Request {
        from: project.names.iter().map(PathBuf::from).collect(),
        settings: project.settings,
        system: args.system.clone(),
        out: args.out.clone(),
        prefix: args.prefix.clone(),
        update: args.update,
        real: args.real,
        ..Request::default()
    };
    details::expect_new();
    let report = args.import.import(request, &args.images)?;
    match args.format {
        Form::Human => print!("{}", details::of_new(&report)),
        Form::Json => println!("{:#}", report.to_json()),
    }
    Ok(Exit::Holds)
}
