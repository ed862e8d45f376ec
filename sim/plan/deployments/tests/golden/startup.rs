//! Implements [`Startup`] once for both recording and replaying, so that both word each request in the same way.

use crate::answers::{ClientAnswer, Process, State};
use crate::recording::{Exchange, Player, WAIT};
use crate::scrub;
use firedrill_binary::application::Application;
use firedrill_binary::{Command, ContainerState, Monitor, Query, Running, Startup};
use firedrill_clients::{Failure, Login, Protocol, Reply, Request, SessionSettings};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::Log;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::cell::RefCell;
use std::time::Duration;

pub enum Source<'a> {
    /// A real world answers, and each exchange is added to the list.
    Real(&'a mut dyn Startup, &'a RefCell<Vec<Exchange>>),
    Replay(&'a mut Player),
}

pub struct RecordedStartup<'a> {
    /// The names of the nodes.
    names: Vec<String>,
    source: RefCell<Source<'a>>,
}

impl<'a> RecordedStartup<'a> {
    pub fn new(names: Vec<String>, source: Source<'a>) -> Self {
        RecordedStartup { names, source: RefCell::new(source) }
    }

    /// A real start passes on the whole answer, and stores what `scrub` leaves of it. So a replay with the same result proves that
    /// the discovery does not need the rest.
    fn exchange<T: Clone + Serialize + DeserializeOwned>(
        &self,
        request: String,
        ask: impl FnOnce(&mut dyn Startup) -> T,
        scrub: impl FnOnce(T) -> T,
    ) -> T {
        match &mut *self.source.borrow_mut() {
            Source::Real(world, exchanges) => {
                let at = world.now();
                let answer = ask(*world);
                let stored = serde_json::to_value(scrub(answer.clone())).unwrap_or_else(|error| {
                    panic!("`answers.rs` cannot store the answer to `{request}`: {error}")
                });
                exchanges.borrow_mut().push(Exchange::new(at, request, stored));
                answer
            }
            Source::Replay(player) => serde_json::from_value(player.answer(&request))
                .unwrap_or_else(|error| panic!("the answer to `{request}` is invalid: {error}")),
        }
    }

    /// Is called after each request during which a real world goes on.
    fn let_time_pass(&self) {
        if let Source::Replay(player) = &mut *self.source.borrow_mut() {
            player.let_time_pass();
        }
    }

    fn names_of(&self, nodes: &[usize]) -> String {
        Vec::from_iter(nodes.iter().map(|node| self.names[*node].as_str())).join(",")
    }

    fn query(
        &self,
        request: String,
        ask: impl FnOnce(&mut dyn Startup) -> Option<(bool, String)>,
    ) -> Option<(bool, String)> {
        let answer =
            self.exchange(request, ask, |answer| answer.map(|(is_ok, text)| (is_ok, scrub::reply(&text))));
        self.let_time_pass();
        answer
    }
}

/// Puts a request on one line.
fn words_of(bytes: &[u8]) -> String {
    Vec::from_iter(String::from_utf8_lossy(bytes).split_whitespace()).join(" ")
}

fn describe_command(command: &Command) -> String {
    words_of(command.words.join(" ").as_bytes())
}

fn describe_query(query: &Query) -> String {
    match query {
        Query::Exchange { port, request, .. } => format!("at port {port}: {}", words_of(request)),
        Query::Secured { port, request, .. } => format!("at port {port} with TLS: {}", words_of(request)),
        Query::Command(command) => format!("to run: {}", describe_command(command)),
        Query::Role { port, settings } => {
            format!("at port {port} for its role: {}", describe_client(settings))
        }
        Query::Log => "for its log".to_owned(),
    }
}

fn describe_login(login: &Login) -> String {
    let tls = if login.tls.is_some() { "+tls" } else { "" };
    format!("{}:{}{tls}", login.user, login.password)
}

/// Describes a client in the form of a URL.
fn describe_client(settings: &SessionSettings) -> String {
    let protocol = match &settings.protocol {
        Protocol::Redis => "redis".to_owned(),
        Protocol::RedisSentinel { group, login } => format!("sentinel({group},{})", describe_login(login)),
        Protocol::RedisCluster => "redis-cluster".to_owned(),
        Protocol::Postgresql => "postgresql".to_owned(),
        Protocol::Mysql => "mysql".to_owned(),
        Protocol::Etcd => "etcd".to_owned(),
        _ => panic!("no recording has used this protocol yet: give it a name here"),
    };
    let servers = Vec::from_iter(settings.servers.iter().map(ToString::to_string)).join(",");
    format!("{protocol}://{}@{servers}/{}", describe_login(&settings.login), settings.database)
}

fn describe_request(request: &Request) -> String {
    match request {
        Request::Perform(operation) => format!("{:?} of {}", operation.action, operation.key),
        Request::ReadAt(server, operation) => {
            format!("{:?} of {} at {server}", operation.action, operation.key)
        }
        Request::Role(server) => format!("the role of {server}"),
        Request::Inventory(server) => format!("the inventory of {server}"),
        Request::Query(server, statement) | Request::Execute(server, statement) => {
            format!("at {server}: {}", words_of(statement.as_bytes()))
        }
        Request::Exchange(server, bytes, _) | Request::Poll(server, bytes, _) => {
            format!("at {server}: {}", words_of(bytes))
        }
        Request::Scout(server, topic) => format!("{topic:?} of {server}"),
        Request::Prepare(_) | Request::Transact(_) => unreachable!("a start has no transactions"),
        Request::Visit(..) => {
            panic!("the session of an HTTP check cannot be recorded: use the setting `test`")
        }
    }
}

fn unchanged<T>(answer: T) -> T {
    answer
}

impl Startup for RecordedStartup<'_> {
    fn now(&self) -> Duration {
        match &*self.source.borrow() {
            Source::Real(world, _) => world.now(),
            Source::Replay(player) => player.now(),
        }
    }

    fn wait(&mut self, span: Duration) -> bool {
        let request = format!("{WAIT} {span:?}");
        if let Source::Replay(player) = self.source.get_mut() {
            return player.end_round(&request, span) == json!(true);
        }
        self.exchange(request, |world| world.wait(span), unchanged)
    }

    fn state(&self, node: usize) -> ContainerState {
        let request = format!("state {}", self.names[node]);
        self.exchange(request, |world| State::from(world.state(node)), unchanged).into()
    }

    fn explanation(&mut self, node: usize) -> String {
        self.exchange(format!("explanation {}", self.names[node]), |world| world.explanation(node), unchanged)
    }

    fn running(&mut self, node: usize) -> Vec<Running> {
        let ask =
            |world: &mut dyn Startup| Vec::from_iter(world.running(node).into_iter().map(Process::from));
        let processes = self.exchange(format!("running {}", self.names[node]), ask, scrub::processes);
        processes.into_iter().map(Running::from).collect()
    }

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>> {
        let mut real = None;
        let ask = |world: &mut dyn Startup| {
            real = world.read_file(node, path);
            real.as_deref().map(scrub::file)
        };
        let stored = self.exchange(format!("file {}:{path}", self.names[node]), ask, unchanged);
        real.or(stored.map(String::into_bytes))
    }

    fn ask(&mut self, node: usize, query: Query) -> Option<(bool, String)> {
        self.query(format!("ask {} {}", self.names[node], describe_query(&query)), |world| {
            world.ask(node, query)
        })
    }

    fn run(&mut self, node: usize, command: Command, patience: Duration) -> Option<(bool, String)> {
        let request = format!("ask {} to run: {}", self.names[node], describe_command(&command));
        self.query(request, |world| world.run(node, command, patience))
    }

    fn last_start_lines(&self, node: usize, count: usize) -> Vec<String> {
        let request = format!("lines {} {count}", self.names[node]);
        self.exchange(request, |world| world.last_start_lines(node, count), unchanged)
    }

    fn request(
        &mut self,
        from: usize,
        settings: SessionSettings,
        request: Request,
    ) -> Result<Reply, Failure> {
        self.request_exactly(from, settings, request).map_err(Failure::with_general_cause)
    }

    fn request_exactly(
        &mut self,
        from: usize,
        settings: SessionSettings,
        request: Request,
    ) -> Result<Reply, Failure> {
        let words = format!("client {} {}", describe_client(&settings), describe_request(&request));
        let ask =
            |world: &mut dyn Startup| ClientAnswer::from(world.request_exactly(from, settings, request));
        let answer = self.exchange(words, ask, scrub::client_answer);
        self.let_time_pass();
        answer.into()
    }

    fn memory_limit(&self, node: usize) -> Option<u64> {
        self.exchange(
            format!("memory-limit {}", self.names[node]),
            |world| world.memory_limit(node),
            unchanged,
        )
    }

    fn restart(&mut self, node: usize) {
        self.exchange(format!("restart {}", self.names[node]), |world| world.restart(node), unchanged);
    }

    fn set_application(&mut self, application: Application) {
        let request = format!("set-application {}", self.names_of(&application.members));
        self.exchange(request, |world| world.set_application(application), unchanged);
    }

    fn bytes_sent(&self, senders: &[usize], receivers: &[usize]) -> Option<u64> {
        let request = format!("bytes-sent [{}] to [{}]", self.names_of(senders), self.names_of(receivers));
        self.exchange(request, |world| world.bytes_sent(senders, receivers), unchanged)
    }

    fn opened_files(&self, node: usize) -> Vec<String> {
        self.exchange(
            format!("opened-files {}", self.names[node]),
            |world| world.opened_files(node),
            scrub::paths,
        )
    }

    fn observe(&mut self, _: usize, _: Box<dyn Fn() -> Log>, _: Vec<Monitor<Vec<(Shard, Observation)>>>) {
        unreachable!("a recording ends before the run is prepared")
    }

    fn set_client(&mut self, _: usize, _: SessionSettings, _: bool) {
        unreachable!("a recording ends before the run is prepared")
    }
}
