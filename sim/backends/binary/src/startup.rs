//! Lets a system look into its containers while they start. It learns in this way which servers they run and when these
//! have formed their cluster, so that no description has to say it.

use crate::{Command, Exit, Monitor, Query, Running};
use firedrill_clients::http::wire::{self, HTTP_1_0};
use firedrill_clients::{Failure, Reply, Request, SessionSettings};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::Log;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// Returns when the run may begin. An error is a sentence without its full stop, and makes the run inconclusive.
pub type Watcher = Box<dyn FnOnce(&mut dyn Startup) -> Result<(), String>>;

/// The findings that the first half of a [`TwoWatchers`] hands to the second.
pub enum Seen {
    /// One start continues from here.
    Own(Box<dyn std::any::Any>),
    /// The containers have several stores. The discovery and the start of each continue from a copy of this world.
    Shared(std::rc::Rc<dyn std::any::Any>),
}

pub(crate) type First = Box<dyn FnOnce(&mut dyn Startup) -> Result<Seen, String>>;
type Second = Box<dyn FnOnce(&mut dyn Startup, Seen) -> Result<(), String>>;

/// Takes the place of the watcher in one start. The first half knows no roles, so it can run before the drills exist, as their survey.
pub struct TwoWatchers {
    /// A text that is equal only for equal containers and first halves.
    pub identity: String,
    pub survey: First,
    pub rest: Second,
}

impl TwoWatchers {
    /// The seed of that start.
    pub const SEED: u64 = 1;

    pub fn new(identity: String, survey: First, rest: Second) -> TwoWatchers {
        TwoWatchers { identity, survey, rest }
    }
}

/// The traffic of all connections from one client to one port of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conversation {
    /// The node that has opened the connections. It is `None` for the requests of the watcher.
    pub client: Option<usize>,
    pub server: usize,
    pub port: u16,
    /// Whether both ends share their network, as the containers of a pod do.
    pub is_local: bool,
    /// The time at which bytes last arrived at either end.
    pub last_at: Duration,
    /// The number of times that bytes have arrived at the server.
    pub requests: u64,
    /// The last refusal. Encrypted connections show none.
    pub refusal: Option<Refusal>,
}

/// The reply of a server that takes no write because it is read-only.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub at: Duration,
    /// The name of the error.
    pub error: &'static str,
    /// The address that the client has dialled, which may be that of a Service.
    pub dialled: Option<std::net::IpAddr>,
}

/// A world before its run begins. The world goes on while a method waits for an answer.
pub trait Startup {
    fn now(&self) -> Duration;

    /// Returns false if the world has ended with a problem, which it has reported itself.
    fn wait(&mut self, span: Duration) -> bool;

    fn orchestrator(&self) -> Option<&dyn crate::orchestration::Orchestrator> {
        None
    }

    fn state(&self, node: usize) -> ContainerState;

    /// The end of a sentence that quotes a node's last lines. It is empty if the node has printed nothing.
    fn explanation(&mut self, node: usize) -> String;

    fn running(&mut self, node: usize) -> Vec<Running>;

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>>;

    /// Asks a running node once, and returns whether the query succeeded and its reply, unless it timed out.
    fn ask(&mut self, node: usize, query: Query) -> Option<(bool, String)>;

    /// Does the same for a command that may take this long.
    fn run(&mut self, node: usize, command: Command, _patience: Duration) -> Option<(bool, String)> {
        self.ask(node, Query::Command(command))
    }

    /// Returns up to this many of the lines that a node has printed, with the newest first.
    fn last_start_lines(&self, _node: usize, _count: usize) -> Vec<String> {
        Vec::new()
    }

    /// Lets the reader of a node's log see a line that was printed before that reader was chosen.
    fn repeat_line(&mut self, _node: usize, _line: &str) {}

    /// Adds variables to those of all client programs. Each client gets `SERVERS` in another order.
    fn set_client_variables(&mut self, _variables: BTreeMap<String, String>) {}

    /// Gets a path over HTTP from a port of a running node. Returns null if no reply comes, or if its body is no JSON.
    fn get_json(&mut self, node: usize, port: u16, path: &str) -> Value {
        let request = wire::request("GET", path, HTTP_1_0, &[], "");
        let reply = self.ask(node, Query::Exchange { port, request, is_complete: |_| false });
        let body = |reply: &[u8]| serde_json::from_slice(&reply[wire::head_of(reply)?.1..]).ok();
        reply.and_then(|(_, reply)| body(reply.as_bytes())).unwrap_or_default()
    }

    /// Lets a new built-in client on this node's machine carry out one request.
    ///
    /// # Errors
    /// The request has failed, or got no answer in time.
    fn request(&mut self, from: usize, settings: SessionSettings, request: Request)
    -> Result<Reply, Failure>;

    /// Works like `request`, but a failure may have one of the hidden causes.
    fn request_exactly(
        &mut self,
        from: usize,
        settings: SessionSettings,
        request: Request,
    ) -> Result<Reply, Failure> {
        self.request(from, settings, request)
    }

    /// Reads a node's log and polls it in these ways from now on.
    fn observe(
        &mut self,
        node: usize,
        log: Box<dyn Fn() -> Log>,
        monitors: Vec<Monitor<Vec<(Shard, Observation)>>>,
    );

    /// Chooses the questions that a roll call asks.
    fn set_questions(&mut self, questions: Vec<crate::roll_call::Question>) {
        let _ = questions;
    }

    fn set_consoles(&mut self, _consoles: Vec<crate::roll_call::Console>) {}

    /// Lets data take time during the run. Returns false in real time, where a sample can stand for nothing.
    fn set_costs(&mut self, _costs: crate::data::Costs) -> bool {
        false
    }

    fn memory_limit(&self, _node: usize) -> Option<u64> {
        None
    }

    /// Does `docker restart` for a container of a Compose project, without a grace period.
    fn restart(&mut self, _node: usize) {}

    /// Lets the run repeat the checks of an application.
    fn set_application(&mut self, _application: crate::application::Application) {}

    /// Returns the bytes that these nodes have sent to those so far, or `None` if a real engine carries them.
    fn bytes_sent(&self, _senders: &[usize], _receivers: &[usize]) -> Option<u64> {
        None
    }

    /// Returns the addresses that programs have added to their machines, and still hold.
    fn floating_addresses(&self) -> Vec<std::net::Ipv4Addr> {
        Vec::new()
    }

    /// Returns the use that the containers and our own clients have made of each container so far. A real engine shows none.
    fn conversations(&self) -> Vec<Conversation> {
        Vec::new()
    }

    /// Whether a container has test templates, and its project has emitted `setup_complete`.
    fn awaits_test_commands(&self, _node: usize) -> bool {
        false
    }

    /// Returns the paths of the files that a container has opened.
    fn opened_files(&self, _node: usize) -> Vec<String> {
        Vec::new()
    }

    /// Chooses the built-in client of a node. Its final reads go to the data nodes if `reads_copies`, and else to its servers.
    fn set_client(&mut self, node: usize, settings: SessionSettings, reads_copies: bool);

    /// Does the same for all clients, which are these nodes. If `rotates`, each begins with the next of the servers.
    fn set_clients(
        &mut self,
        nodes: std::ops::Range<usize>,
        mut settings: SessionSettings,
        rotates: bool,
        reads_copies: bool,
    ) {
        for node in nodes {
            self.set_client(node, settings.clone(), reads_copies);
            settings.servers.rotate_left(rotates.into());
        }
    }
}

impl Running {
    /// Describes a process without arguments, variables or ports, so that other crates can implement [`Startup::running`].
    pub fn new(program: String, working_directory: String) -> Running {
        Running {
            program,
            arguments: Vec::new(),
            environment: BTreeMap::new(),
            working_directory,
            listens: Vec::new(),
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ContainerState {
    /// It is 0 while the container waits for its dependencies.
    pub starts: u32,
    pub is_running: bool,
    /// How it last ended by itself.
    pub exit: Option<Exit>,
    /// The first and the last time at which it ended by itself.
    pub ended_at: Option<(Duration, Duration)>,
    /// It has ended, and no policy restarts it.
    pub is_finished: bool,
    /// It has a health check, which has not succeeded yet or has failed too often.
    pub lacks_health: bool,
    /// It runs, and its health check has neither passed nor failed often enough yet.
    pub awaits_health: bool,
    /// It is a service of a host, which has tried to open the watchdog and may not.
    pub lacks_watchdog: bool,
}
