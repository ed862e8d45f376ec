//! Defines how a scenario describes a system of real programs.

pub use super::built_in_description::{
    BuiltInClient, ClientOperation, ClientTls, HttpPattern, HttpRequest, HttpResponse, Protocol, ReadSource,
    WriteConcern,
};
use crate::error::UnreadFile;
use firedrill_contract::settings;
use firedrill_contract::units::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

settings! {
    /// Settings of the system `programs`. Commands, variables and files are Jinja templates.
    pub struct Config {
        /// The name of the software, for results.
        software: String = String::new(),
        /// A command that prints the release of the software, such as `etcd --version`.
        #[serde(skip_serializing_if = "Option::is_none")]
        version_command: Option<Command> = None,
        /// The programs and files that must be installed, each with the package that provides it.
        needs: BTreeMap<String, String> = BTreeMap::new(),
        /// The folders that are searched for the programs in `needs`, after those of `PATH`. A `*` selects the newest
        /// matching folder.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        path: Vec<String> = Vec::new(),
        /// The path of another installation of one of the programs. Its folder is searched first. `--run` sets this.
        #[serde(skip_serializing_if = "Option::is_none")]
        run: Option<String> = None,
        /// The path of the installation that the fault `upgrade` changes to. `--upgrade-to` sets this.
        #[serde(skip_serializing_if = "Option::is_none")]
        upgrade_to: Option<String> = None,
        /// The features that the CPU shows in addition to the usual ones, such as `avx512f` on x86-64 or `sha3` on Arm. The host must have them.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        cpu_features: Vec<String> = Vec::new(),
        /// The system calls and options that are not simulated, and whose failure the servers can do without. Any other one makes
        /// a run inconclusive.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        accept_refusals: Vec<String> = Vec::new(),
        /// Values for the templates, which `sweep` and `compare` can vary.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        settings: BTreeMap<String, serde_json::Value> = BTreeMap::new(),
        /// The kinds of machines, by name. Three machines of the kind `db` are called `db-1`, `db-2` and `db-3`.
        machines: BTreeMap<String, Machines> = BTreeMap::new(),
        /// The program that carries out the operations of the workload.
        #[serde(skip_serializing_if = "Option::is_none")]
        client: Option<ClientProgram> = None,
        /// The application among the services, whose checks run beside the clients. `--check` and `--test` set this.
        #[serde(skip_serializing_if = "Option::is_none")]
        tested_application: Option<firedrill_engine::topology::TestedApplication> = None,
        /// The time from the moment at which all processes are ready to the first operation.
        warmup: Span = Span::secs(1),
        /// The time that replication needs after the last write, before the final reads check what survived.
        quiesce: Span = Span::secs(3),
        /// The number of starts from which all runs branch. The default is 4. With 0, each seed starts the servers itself.
        #[serde(skip_serializing_if = "Option::is_none")]
        starts: Option<u32> = None,
    }

    /// Machines that run the same processes.
    pub struct Machines {
        /// The number of machines. Each has its own zone: `zone-1`, `zone-2` and so on.
        count: u16 = 1,
        /// The processes on each machine, by name. Like the containers of a pod, they share the machine's address and
        /// clocks but have separate files.
        processes: BTreeMap<String, Process> = BTreeMap::new(),
    }

    /// A program, with the processes that it starts.
    pub struct Process {
        /// How faults and checks treat the process.
        role: ProcessRole = ProcessRole::Data,
        /// The port at which clients reach the process.
        #[serde(skip_serializing_if = "Option::is_none")]
        port: Option<u16> = None,
        /// The first and the last slot of each range that a node of a Redis or Valkey cluster serves. Data nodes with the same
        /// ranges form a shard.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        slots: Vec<[u16; 2]> = Vec::new(),
        /// The command that starts the process. It runs in the folder `/data`, must stay in the foreground, and must
        /// log to its output.
        command: Command = Command::Shell(String::new()),
        /// The environment variables for all commands of the process.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        environment: BTreeMap<String, String> = BTreeMap::new(),
        /// The initial files on the process's disk, by path. A file that begins with `#!` is executable.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        files: BTreeMap<String, Text> = BTreeMap::new(),
        /// Commands that prepare a new disk, such as `initdb`. They run once for all seeds, without a network.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        set_up: Vec<Command> = Vec::new(),
        /// The delay of the process's first start, relative to the other processes.
        #[serde(skip_serializing_if = "Option::is_none")]
        start_after: Option<Span> = None,
        /// The readiness check of the process. The run begins when all processes are ready.
        #[serde(skip_serializing_if = "Option::is_none")]
        ready: Option<Ready> = None,
        /// Commands that run once and with a network when all processes are ready, such as those that form a cluster. A command
        /// that fails is repeated every second.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        once: Vec<Command> = Vec::new(),
        /// A second check of readiness, for which the run waits after all commands of `once` have succeeded.
        #[serde(skip_serializing_if = "Option::is_none")]
        formed: Option<Ready> = None,
        /// The delay before the process is restarted after it has exited by itself. By default it stays down.
        #[serde(skip_serializing_if = "Option::is_none")]
        restart_after: Option<Span> = None,
        /// A command that runs when the process is terminated, before it receives SIGTERM.
        #[serde(skip_serializing_if = "Option::is_none")]
        pre_stop: Option<Command> = None,
        /// Whether child processes outlive the process. By default they end with it, as in a container.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        leaves_children: bool = false,
        /// The privileges of the process, which it needs to move a floating address. They apply only inside the simulation.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        capabilities: Vec<Capability> = Vec::new(),
        /// Whether the process has a simulated `/dev/watchdog`, which resets its machine unless it is written in time.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        watchdog: bool = false,
        /// For each event, a regular expression that matches the output lines which announce the event.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        log: BTreeMap<Event, String> = BTreeMap::new(),
        /// A status query that is repeated during the run, for events that the log does not show.
        #[serde(skip_serializing_if = "Option::is_none")]
        status: Option<Status> = None,
    }

    /// A check that a process is ready.
    pub struct Ready {
        #[serde(flatten)]
        question: Question = Question::default(),
        /// A regular expression that the reply must match. Without `command`, `http` or `send`, a line of the process's
        /// output must match it.
        #[serde(skip_serializing_if = "Option::is_none")]
        matches: Option<String> = None,
    }

    /// A query whose reply shows the state of a process.
    pub struct Status {
        #[serde(flatten)]
        question: Question = Question::default(),
        /// For each event, a regular expression that matches the replies which announce the event.
        events: BTreeMap<Event, String> = BTreeMap::new(),
    }

    /// A query to a process, sent from the process's own machine. It has one of `command`, `http`, `send` and `protocol`.
    pub struct Question {
        /// A command, which must succeed. Its output is the reply.
        #[serde(skip_serializing_if = "Option::is_none")]
        command: Option<Command> = None,
        /// A path for an HTTP GET. The whole response is the reply, and readiness needs the status 200.
        #[serde(skip_serializing_if = "Option::is_none")]
        http: Option<String> = None,
        /// A text to send over TCP. The reply is everything that arrives until the process closes the connection. An
        /// empty text only connects.
        #[serde(skip_serializing_if = "Option::is_none")]
        send: Option<String> = None,
        /// A protocol in which Firedrill logs in and asks for the role. The reply is `primary`, `refuses_writes`, `replica` or
        /// `candidate`, and `status` needs no `events`.
        #[serde(skip_serializing_if = "Option::is_none")]
        protocol: Option<Protocol> = None,
        /// The user for `protocol`.
        #[serde(skip_serializing_if = "Option::is_none")]
        user: Option<String> = None,
        /// The password for `protocol`.
        #[serde(skip_serializing_if = "Option::is_none")]
        password: Option<String> = None,
        /// The database for `protocol`.
        #[serde(skip_serializing_if = "Option::is_none")]
        database: Option<String> = None,
        /// The port for `http`, `send` and `protocol`. The default is that of the process.
        #[serde(skip_serializing_if = "Option::is_none")]
        port: Option<u16> = None,
        /// The time from a reply to the next query.
        every: Span = Span::millis(200),
    }

    /// Your own client program.
    pub struct OwnClient {
        /// The command that starts the client. The client reads operations from its input and prints the results.
        command: Command = Command::Shell(String::new()),
        /// Environment variables in addition to `SERVERS`.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        environment: BTreeMap<String, String> = BTreeMap::new(),
        /// The client's files, by path.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        files: BTreeMap<String, Text> = BTreeMap::new(),
        /// A client that comes with Firedrill, to use instead of `command`.
        #[serde(skip_serializing_if = "Option::is_none")]
        library: Option<ShippedClient> = None,
    }
}

/// How faults and checks treat a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProcessRole {
    /// The process holds the clients' data, and is read at the end of a run.
    Data,
    /// The process decides on failovers, as etcd does for Patroni.
    Arbiter,
    /// The process has any other job, such as that of a proxy.
    Service,
}

/// A privilege of a process, by the name that Docker and Kubernetes use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Capability {
    /// The process may add and remove addresses.
    NetAdmin,
    /// The process may open raw and packet sockets.
    NetRaw,
}

/// A command line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "a command, as a text for the shell or as a list of words")]
pub enum Command {
    /// A text for `sh -c`.
    Shell(String),
    /// The program and its arguments.
    Words(Vec<String>),
}

/// The content of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "a text, a list of lines, or {\"from\": \"FILE\"}")]
pub enum Text {
    /// The whole content as one string.
    Whole(String),
    /// The content as a list of lines.
    Lines(Vec<String>),
    /// A file beside the description, which is read when the scenario is loaded.
    File {
        /// The name of that file.
        from: String,
    },
}

/// The program of the clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum ClientProgram {
    /// A client that comes with Firedrill.
    Shipped(ShippedClient),
    /// Your own client, or a shipped client with additional environment variables.
    Own(OwnClient),
    /// A client that is built into Firedrill, and needs nothing installed. The name of its protocol alone will do.
    BuiltIn(Box<BuiltInClient>),
}

/// A client that comes with Firedrill, by the library that it uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ShippedClient {
    /// Python's `redis`, for Sentinel, clusters and single addresses.
    RedisPy,
    /// Node's `ioredis`, for Sentinel, clusters and single addresses.
    Ioredis,
    /// etcd's JSON gateway, through Python's own HTTP client.
    Etcd,
    /// PostgreSQL's libpq, through Python's `psycopg2`.
    Postgresql,
    /// Python's `kazoo`.
    Zookeeper,
}

/// An event that a process can announce. If a group of the event's regular expression matches a number, that number is
/// the epoch or term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The process suspects that the primary has failed.
    Suspected,
    /// The process has declared the primary dead.
    Declared,
    /// The process has won the right to take over.
    Elected,
    /// The process begins to take over.
    Promoting,
    /// The process is the primary and accepts writes.
    Primary,
    /// The process follows a primary.
    Replica,
    /// The process is a candidate in an election, or serves no requests for another reason.
    Candidate,
    /// The process leads the arbiters.
    Leader,
    /// The process follows the leader of the arbiters.
    Follower,
    /// The process is still the primary, but accepts no writes.
    RefusesWrites,
    /// The process accepts writes again.
    AcceptsWrites,
    /// The process directs clients to a new primary.
    Routed,
    /// The process has aborted a failover.
    Aborted,
    /// The process says why it does not take over. If no replica is promoted, results quote the line from the match on.
    Blocked,
}

/// Serde's own reader of untagged enums would lose the name of an unknown field.
impl<'de> Deserialize<'de> for ClientProgram {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut value = serde_json::Value::deserialize(deserializer)?;
        // Three libraries have the names of their protocols.
        if ShippedClient::deserialize(&value).is_err() && Protocol::deserialize(&value).is_ok() {
            value = serde_json::json!({ "protocol": value });
        }
        super::built_in_description::check_kind(&value).map_err(serde::de::Error::custom)?;
        let read = match value.is_string() {
            true => serde_json::from_value(value).map(ClientProgram::Shipped),
            false if value.get("protocol").is_some() => {
                serde_json::from_value(value).map(ClientProgram::BuiltIn)
            }
            false => serde_json::from_value(value).map(ClientProgram::Own),
        };
        read.map_err(serde::de::Error::custom)
    }
}

impl Text {
    /// The content, unless it is in a file that was not read.
    pub fn content(&self) -> Result<String, UnreadFile> {
        match self {
            Text::Whole(text) => Ok(text.clone()),
            Text::Lines(lines) => Ok(lines.iter().flat_map(|line| [line, "\n"]).collect()),
            Text::File { from } => Err(UnreadFile { path: from.clone() }),
        }
    }
}
