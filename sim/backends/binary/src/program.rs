//! Describes a real program: the files on its disk, how it is started, and how its state is read.

use firedrill_clients::tls::Tls;
use firedrill_contract::{Ipv4Addr, Observation, Shard};
use firedrill_simulator::world::{Data, Log};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

/// The working directory and the home of every program.
pub const HOME: &str = "/data";

/// Where programs are searched, unless a command has another `PATH`.
pub const PATH: &str = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin";

/// A command line, with paths as the node sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Command {
    pub words: Vec<String>,
    /// The file to run, if that is not the first word.
    pub path: Option<String>,
    /// Variables in addition to the few that every program gets. Nothing of the host's environment is passed on.
    pub environment: BTreeMap<String, String>,
    /// How messages quote the command. Its words cannot be quoted, because they may hold a password.
    pub shown_as: Option<String>,
}

impl Command {
    pub fn new(words: impl IntoIterator<Item = impl Into<String>>) -> Command {
        Command { words: words.into_iter().map(Into::into).collect(), ..Command::default() }
    }

    pub fn program(&self) -> &str {
        self.path.as_ref().or(self.words.first()).map_or("", String::as_str)
    }

    /// The command as messages quote it, or else its program.
    pub fn shown(&self) -> &str {
        self.shown_as.as_deref().unwrap_or_else(|| self.program())
    }

    /// The whole environment.
    pub fn variables(&self) -> BTreeMap<String, String> {
        let usual =
            [("HOME", HOME), ("LC_ALL", "C.UTF-8"), ("PATH", PATH), ("TZ", "UTC"), ("USER", "firedrill")];
        let usual = usual.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
        usual.chain(self.environment.clone()).collect()
    }
}

/// A privilege that Linux can give to a process that is not root. It has effects only inside the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Capability {
    /// `CAP_NET_ADMIN` allows a process to add and remove addresses.
    NetAdmin,
    /// `CAP_NET_RAW` allows a process to open raw and packet sockets.
    NetRaw,
}

/// The circumstances of one start of a program.
#[derive(Clone, Copy, Debug)]
pub struct Start {
    /// The address that its machine has now.
    pub ip: Ipv4Addr,
    pub is_first: bool,
    /// Its machine has got another address since the last start.
    pub is_replaced: bool,
    pub data: Data,
}

/// What one start of a program runs, and the files that are written just before.
#[derive(Default)]
pub struct Launch {
    pub command: Command,
    pub files: Vec<(String, Vec<u8>)>,
}

/// A question to a running program, asked from its own machine.
#[derive(Clone)]
#[allow(clippy::large_enum_variant, reason = "the variant is released, and a deployment has few of these")]
pub enum Query {
    /// Sends bytes to a TCP port, and reads until the reply is complete or the connection ends. One of [`Program::monitors`]
    /// repeats its request on the same connection while the server leaves that open.
    Exchange { port: u16, request: Vec<u8>, is_complete: fn(&[u8]) -> bool },
    /// Does the same inside TLS.
    Secured { port: u16, request: Vec<u8>, is_complete: fn(&[u8]) -> bool, tls: Tls },
    /// Runs a command on the program's node. Its reply is its standard output.
    Command(Command),
    /// Logs in with a built-in client, and asks for the role. The reply is the role's name, followed by the term if there is one.
    Role { port: u16, settings: firedrill_clients::SessionSettings },
    /// Asks nothing: each line of the program's output is a reply. Only readiness can be told in this way.
    Log,
}

impl Query {
    /// Puts an exchange into TLS, if that is given.
    pub fn secured(self, tls: Option<Tls>) -> Query {
        match (self, tls) {
            (Query::Exchange { port, request, is_complete }, Some(tls)) => {
                Query::Secured { port, request, is_complete, tls }
            }
            (query, _) => query,
        }
    }
}

/// Asks a program a question again and again.
pub struct Monitor<T> {
    pub query: Query,
    pub every: Duration,
    /// Gets whether the query has succeeded, and its reply. A query that gets no reply in time is not read at all.
    pub read: Reader<T>,
}

type Reader<T> = Box<dyn Fn(bool, &str) -> T>;

pub struct Program {
    pub launch: Box<dyn Fn(&Start) -> Launch>,
    /// The files of a new disk, by their absolute paths. Those that begin with `#!` can be executed.
    pub files: Vec<(String, Vec<u8>)>,
    /// Files and folders of the host that the node would not see otherwise, with the paths at which it sees them.
    pub mounts: Vec<(PathBuf, PathBuf)>,
    /// Commands that prepare a new disk. They run once for all seeds, alone and without a network.
    pub set_up: Vec<Command>,
    /// The files that survive [`Data::VolumeLost`].
    pub configuration: Vec<String>,
    /// Makes a reader for the lines that one start prints.
    pub log: Box<dyn Fn() -> Log>,
    /// The run begins when this has been true for every program that has one.
    pub ready: Option<Monitor<bool>>,
    /// Finds what the log does not say. Only changes are announced.
    pub monitors: Vec<Monitor<Vec<(Shard, Observation)>>>,
    /// The first start is this much later than the layout says, plus up to 20 ms that the seed chooses.
    pub start_delay: Duration,
    /// A program that ends by itself is started again after this time.
    pub restart_after: Option<Duration>,
    /// Runs when the program is asked to end, before it gets SIGTERM.
    pub pre_stop: Option<Command>,
    /// The processes that it has started outlive it, as they do outside a container.
    pub leaves_children: bool,
    /// A write waits once a sync of its file has taken this long, as it does on ext4.
    pub blocks_writes_after: Option<Duration>,
    /// It reads the operations of the load from its input, and prints their outcomes.
    pub is_client: bool,
}

/// The settings that only some programs need.
#[derive(Default)]
pub struct Additions {
    /// Commands that run in turn when all programs are ready. Each is repeated until it succeeds.
    pub once: Vec<Command>,
    /// The run also waits for this, after the commands of `once` have succeeded on all nodes.
    pub formed: Option<Monitor<bool>>,
    pub capabilities: Vec<Capability>,
    /// Whether the program has the device `/dev/watchdog`.
    pub has_watchdog: bool,
    /// A client that runs in the supervisor, in the place of the command.
    pub built_in: Option<firedrill_clients::SessionSettings>,
    pub upgrade: Option<Upgrade>,
}

/// The other release of a program.
pub struct Upgrade {
    /// Only its `launch` counts.
    pub program: Program,
    pub container: Option<crate::Container>,
    /// The file of the host that must have run after an upgrade.
    pub file: Option<PathBuf>,
    /// A text that tells apart the upgrades of runs that share one start.
    pub identity: String,
}

impl Upgrade {
    pub fn new(program: Program) -> Upgrade {
        Upgrade { program, container: None, file: None, identity: String::new() }
    }
}

impl Program {
    /// A program that always runs this command, and whose output means nothing.
    pub fn new(command: Command) -> Program {
        Program {
            launch: Box::new(move |_| Launch { command: command.clone(), files: Vec::new() }),
            files: Vec::new(),
            mounts: Vec::new(),
            set_up: Vec::new(),
            configuration: Vec::new(),
            log: Box::new(|| Box::new(|_| Vec::new())),
            ready: None,
            monitors: Vec::new(),
            start_delay: Duration::ZERO,
            restart_after: None,
            pre_stop: None,
            leaves_children: false,
            blocks_writes_after: None,
            is_client: false,
        }
    }
}
