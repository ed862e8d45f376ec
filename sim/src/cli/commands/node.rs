//! Implements `firedrill node`, which runs one node of a system as a real server.

use crate::cli::Cli;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use firedrill_contract::SocketAddrV4;
use firedrill_engine::scenario::Span;
use firedrill_node::config::{Config, Data, Role, Scripts, Watch};
use firedrill_protocols::memgraph::version::Version;
use firedrill_protocols::redis::config::settings::Durability;
use firedrill_protocols::redis::persistence::Persistence;
use firedrill_protocols::sentinel::settings::Options;
use firedrill_systems::backends::standalone;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::select;
use std::net::{SocketAddr, ToSocketAddrs};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

const EXAMPLES: &str = "Examples:
  firedrill node --role data --listen 127.0.0.1:6379 --data d1
  firedrill node --role data --listen 127.0.0.1:6380 --data d2 --follow 127.0.0.1:6379
  firedrill node --role sentinel --listen 127.0.0.1:26379 --data s1 --primary 127.0.0.1:6379 --down-after 5s
  firedrill node --role data --listen 127.0.0.1:6379 --data d1 --show-config > d1.json; firedrill node --config d1.json
  firedrill node --of memgraph/main-killed                the processes of a scenario's system; --name NAME is one
  firedrill node --as memgraph-3.12 -- --bolt-port=7687 --management-port=10000 --data-directory=d1
SIGTERM and Ctrl-C shut a node down cleanly. It logs to standard error.";

/// Arguments of `node`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Configuration as JSON, in place of the other options; --show-config prints one.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["role", "listen"])]
    config: Option<PathBuf>,
    /// A process of this scenario's system, in place of the other options; without --name its processes are listed.
    #[arg(long, value_name = "SCENARIO", conflicts_with_all = ["role", "listen", "config"])]
    of: Option<String>,
    /// With --of: which process.
    #[arg(long, requires = "of")]
    name: Option<String>,
    /// With --of: the system's addresses are in 127.N.0.0/16.
    #[arg(long, value_name = "N", default_value_t = 1, requires = "of")]
    network: u8,
    /// With --of and --name: the addresses are in 10.N.0.0/16 instead, as for containers with fixed addresses.
    #[arg(long, requires = "name")]
    private: bool,
    /// Imitate this program, with its own flags after `--`.
    #[arg(long = "as", value_enum, value_name = "PROGRAM", conflicts_with_all = ["role", "listen", "config", "of"])]
    stand_in: Option<StandIn>,
    /// With --as: the flags of that program.
    #[arg(last = true, requires = "stand_in")]
    flags: Vec<String>,
    /// Kind of node.
    #[arg(long, value_enum, required_unless_present_any = ["config", "of", "stand_in"])]
    role: Option<RoleName>,
    /// Address to listen on; others know the node by it.
    #[arg(long, value_name = "IP:PORT", value_parser = address, required_unless_present_any = ["config", "of", "stand_in"])]
    listen: Option<SocketAddrV4>,
    /// Folder for its data.
    #[arg(long, value_name = "DIR", default_value = "node-data")]
    data: PathBuf,
    /// Folder with identity.pem (certificates and key) and trust.pem (authorities): streams are TLS 1.3, with certificates
    /// on both sides, reloaded when they change.
    #[arg(long, value_name = "DIR", conflicts_with = "config")]
    tls: Option<PathBuf>,
    /// Data node: the primary it follows at its first start.
    #[arg(long, value_name = "IP:PORT", value_parser = address)]
    follow: Option<SocketAddrV4>,
    /// Data node: what it saves: nothing, snapshots by the rules of Redis, or a log that is synced each second or before each
    /// reply. As with Redis, a snapshot that is in the folder already is loaded even with `nothing`.
    #[arg(long, default_value = "log-every-second", value_parser = persistence())]
    keep: Persistence,
    /// Data node: its priority for promotion; 0 for never.
    #[arg(long, default_value_t = Data::default().priority)]
    priority: u32,
    /// Sentinel: name of the group it watches.
    #[arg(long, default_value = "mymaster")]
    group: String,
    /// Sentinel: the group's primary.
    #[arg(long, value_name = "IP:PORT", value_parser = address)]
    primary: Option<SocketAddrV4>,
    /// Sentinel: how many must agree that the primary is down.
    #[arg(long, default_value_t = 2)]
    quorum: u32,
    /// Sentinel: time without an answer after which the primary is suspected.
    #[arg(long, default_value_t = Span(Options::default().down_after.0))]
    down_after: Span,
    /// Sentinel: timeout of a failover.
    #[arg(long, default_value_t = Options::default().failover_timeout)]
    failover_timeout: Span,
    /// Sentinel: program to run on each event of the level "warning".
    #[arg(long, value_name = "PROGRAM")]
    notification_script: Option<String>,
    /// Sentinel: program to run when the primary's address changes.
    #[arg(long, value_name = "PROGRAM")]
    client_reconfig_script: Option<String>,
    /// Print the configuration that these options give, for --config, and exit.
    #[arg(long, conflicts_with = "of")]
    show_config: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum RoleName {
    /// A Redis-like data node.
    Data,
    /// A sentinel.
    Sentinel,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum StandIn {
    /// A data instance or a coordinator of the model of Memgraph 3.12.
    #[value(name = "memgraph-3.12")]
    Memgraph3_12,
    /// A data instance or a coordinator of the model of Memgraph 3.13.
    #[value(name = "memgraph-3.13")]
    Memgraph3_13,
    /// Memgraph's console, for queries on the standard input.
    Mgconsole,
}

const KEPT: [(&str, Persistence); 4] = [
    ("nothing", Persistence::None),
    ("snapshots", Persistence::Snapshots),
    ("log-every-second", Persistence::LogEverySecond),
    ("log-always", Persistence::LogAlways),
];

fn persistence() -> impl TypedValueParser<Value = Persistence> {
    let named = |word: String| KEPT.iter().find(|(name, _)| *name == word).map(|&(_, kept)| kept);
    PossibleValuesParser::new(KEPT.map(|(name, _)| name)).map(move |word| named(word).expect("one of these"))
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    if let Some(program) = args.stand_in {
        let ended = match program {
            StandIn::Memgraph3_12 => firedrill_node::memgraph::server(Version::V3_12, &args.flags),
            StandIn::Memgraph3_13 => firedrill_node::memgraph::server(Version::V3_13, &args.flags),
            StandIn::Mgconsole => firedrill_node::memgraph::console(&args.flags),
        };
        return ended.map(|()| Exit::Holds).map_err(Failure::Node);
    }
    if let Some(of) = &args.of {
        return of_scenario(cli, args, of);
    }
    let config = match &args.config {
        Some(path) => {
            let text = std::fs::read_to_string(path)
                .map_err(|error| Failure::Missing(format!("cannot read {}: {error}", path.display())))?;
            serde_json::from_str(&text)
                .map_err(|error| Failure::BadInput(format!("{}: {error}", path.display())))?
        }
        None => from_options(args)?,
    };
    check_address(&config)?;
    check_scripts(&config)?;
    if args.show_config {
        println!("{}", serde_json::to_string_pretty(&config).expect("a configuration is JSON"));
        return Ok(Exit::Holds);
    }
    firedrill_node::process::run(&config).map_err(Failure::Node)?;
    Ok(Exit::Holds)
}

/// Sentinels tell each other and their clients where they are.
fn check_address(config: &Config) -> Result<(), Failure> {
    match &config.role {
        Role::Sentinel(_) if config.listen.ip().is_unspecified() => Err(Failure::BadInput(format!(
            "a sentinel announces the address it listens on, and others cannot connect to {}: give an address of this machine",
            config.listen
        ))),
        _ => Ok(()),
    }
}

/// A script that cannot be run is told at the start, not when the primary has died.
fn check_scripts(config: &Config) -> Result<(), Failure> {
    let Role::Sentinel(watch) = &config.role else { return Ok(()) };
    for script in [&watch.scripts.notification, &watch.scripts.client_reconfig].into_iter().flatten() {
        let program = |file: std::fs::Metadata| file.is_file() && file.permissions().mode() & 0o111 != 0;
        if !std::fs::metadata(script).is_ok_and(program) {
            return Err(Failure::Missing(format!("{script} is not executable")));
        }
    }
    Ok(())
}

fn of_scenario(cli: &Cli, args: &Args, of: &str) -> Result<Exit, Failure> {
    let loaded = select::scenarios(&cli.scenarios, &[of.to_owned()])?.remove(0);
    match &args.name {
        Some(name) => {
            let network = [if args.private { 10 } else { 127 }, args.network];
            standalone::be_alone_in(&loaded.scenario, name, network, args.data.clone(), args.tls.clone())
                .map_err(Failure::Node)?;
        }
        None => {
            for (name, address) in standalone::processes(&loaded.scenario, args.network) {
                println!("{name} {address}");
            }
        }
    }
    Ok(Exit::Holds)
}

/// An address; a name counts if it is one of this machine's or known to it.
fn address(text: &str) -> Result<SocketAddrV4, String> {
    let known = text.to_socket_addrs().map_err(|error| format!("{error}; write it like 127.0.0.1:6379"))?;
    let first = known.into_iter().find_map(|address| match address {
        SocketAddr::V4(address) => Some(address),
        SocketAddr::V6(_) => None,
    });
    first.ok_or_else(|| "it has no IPv4 address".to_owned())
}

fn from_options(args: &Args) -> Result<Config, Failure> {
    let listen = args.listen.expect("clap requires it");
    let role = match args.role.expect("clap requires it") {
        RoleName::Data => Role::Data(Box::new(Data {
            follows: args.follow,
            priority: args.priority,
            durability: Durability { persistence: Some(args.keep), ..Durability::default() },
            ..Data::default()
        })),
        RoleName::Sentinel => {
            let primary = args
                .primary
                .ok_or_else(|| Failure::BadInput("a sentinel needs --primary IP:PORT".to_owned()))?;
            Role::Sentinel(Box::new(Watch {
                group: args.group.clone(),
                quorum: args.quorum,
                options: Options {
                    down_after: args.down_after.into(),
                    failover_timeout: args.failover_timeout,
                    ..Options::default()
                },
                scripts: Scripts {
                    notification: args.notification_script.clone(),
                    client_reconfig: args.client_reconfig_script.clone(),
                },
                ..Watch::new(primary)
            }))
        }
    };
    Ok(Config { listen, data: args.data.clone(), tls: args.tls.clone(), role })
}
