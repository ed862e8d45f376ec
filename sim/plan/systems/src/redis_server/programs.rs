//! Holds the code that real Redis and Valkey data nodes, sentinels and cluster nodes share on the backend `binary`.

use super::own_files::{Merged, merged};
use super::{Real, Release, bulk, field, program, quoted};
use crate::ProgramsError;
use firedrill_binary::{Command, Launch, Monitor, Program, Query, Start};
use firedrill_contract::{Observation, Shard, System};
use firedrill_deployments::RealPrograms;
use firedrill_deployments::installed::Installed;
use firedrill_deployments::programs::description::ClientProgram;
use firedrill_deployments::redis_text::with_notes;
use firedrill_protocols::redis::config::access::Access;
use firedrill_protocols::redis::config::settings::Durability;
use firedrill_protocols::redis::version::{Product, Version};
use firedrill_simulator::world::{Data, Layout, Log};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

/// Where every server finds its configuration, which it may rewrite.
pub(crate) const CONFIG: &str = "/data/server.conf";

/// From one question to a server to the next.
const ASK_EVERY: Duration = Duration::from_millis(100);

/// The program that `--real` runs if none is named.
pub(crate) fn usual_program(version: Version) -> &'static str {
    match version.product() {
        Product::Valkey => "valkey-server",
        Product::Pika => "pika",
        _ => "redis-server",
    }
}

/// An installed server.
#[derive(Clone)]
pub(crate) struct Server {
    installed: Installed,
    /// The arguments that were named with the program. They follow the configuration file.
    arguments: Vec<String>,
    release: Option<Release>,
    /// The user's files, by the names of their nodes.
    files: BTreeMap<String, String>,
    /// Each change to those files so far, with the nodes whose file it concerns.
    changes: RefCell<BTreeMap<String, Vec<String>>>,
}

impl Server {
    /// Finds the program of a setting `run`, and asks it for its release. The names of nodes begin with one of `kinds`.
    pub(crate) fn find(run: &str, real: &Real, kinds: &[&str]) -> Result<Server, ProgramsError> {
        let words = program(run);
        let (name, arguments) = words.split_first().ok_or(ProgramsError::EmptyRun)?;
        let installed = Installed::find(name).ok_or_else(|| ProgramsError::NoServer(name.clone()))?;
        if let Some(name) = real.files.keys().find(|name| !kinds.contains(&kind_and_number(name).0)) {
            return Err(ProgramsError::FileOfNoNode { name: name.clone(), kind: kinds[0].to_owned() });
        }
        let files = real
            .files
            .iter()
            .map(|(name, text)| Ok((name.clone(), text.content()?)))
            .collect::<Result<_, ProgramsError>>()?;
        let said = Installed::output_of(std::slice::from_ref(&installed), installed.command(["--version"]));
        Ok(Server {
            release: said.ok().and_then(|said| Release::read(&said)),
            installed,
            arguments: arguments.to_vec(),
            files,
            changes: RefCell::default(),
        })
    }

    /// Its product and release, such as `Redis 7.0.15`, or the program's name if it reports none.
    pub(crate) fn software(&self) -> String {
        self.release.map_or_else(|| self.installed.name().to_owned(), |release| release.to_string())
    }

    /// Whether it knows the option or command that this line begins with.
    pub(crate) fn has(&self, line: &str) -> bool {
        self.release.is_none_or(|release| release.has(line))
    }

    /// The command-line client of the same installation, for scripts.
    pub(crate) fn cli(&self, needed_by: &str) -> Result<Installed, ProgramsError> {
        let found = ["redis-cli", "valkey-cli"].into_iter().find_map(|name| self.installed.neighbour(name));
        found.ok_or_else(|| ProgramsError::NoCli { needed_by: needed_by.to_owned() })
    }

    pub(crate) fn command(&self, is_sentinel: bool) -> Command {
        let mode = is_sentinel.then(|| "--sentinel".to_owned());
        self.installed.command([CONFIG.to_owned()].into_iter().chain(mode).chain(self.arguments.clone()))
    }

    /// The configuration of a node: these lines for the scenario's settings, merged into the user's file if there is one. `usual` are
    /// the lines for the default settings. Options that this release lacks are left out, because they say what it does anyway.
    pub(crate) fn configuration(&self, node: &str, ours: &str, usual: &str) -> String {
        let ours: String = ours.lines().filter(|line| self.has(line)).flat_map(|line| [line, "\n"]).collect();
        let Some(own) = self.own_file(node) else { return ours };
        let all: Vec<String> = self.files_like(node).map(|(_, text)| text.clone()).collect();
        let Merged { text, changes } = merged(own, &all, &ours, usual);
        self.note_changes(node, changes);
        text
    }

    /// The user's files for the nodes of the same kind, each with the number of its node.
    fn files_like(&self, node: &str) -> impl Iterator<Item = (u16, &String)> {
        let files =
            self.files.iter().filter(move |(name, _)| kind_and_number(name).0 == kind_and_number(node).0);
        files.map(|(name, text)| (kind_and_number(name).1, text))
    }

    /// The user's file for a node. A node without one has that of the node before it.
    pub(crate) fn own_file(&self, node: &str) -> Option<&str> {
        let earlier = self.files_like(node).filter(|(number, _)| *number <= kind_and_number(node).1);
        earlier.max_by_key(|(number, _)| *number).map(|(_, text)| &**text)
    }

    pub(crate) fn note_changes(&self, node: &str, changes: Vec<String>) {
        for change in changes {
            self.changes.borrow_mut().entry(change).or_default().push(node.to_owned());
        }
    }

    /// A server with this configuration. It is written again when the disk is new, with `{ip}` replaced.
    pub(crate) fn program(
        &self,
        config: String,
        is_sentinel: bool,
        log: impl Fn() -> Log + 'static,
    ) -> Program {
        let mut program = Program::new(Command::default());
        let command = self.command(is_sentinel);
        program.launch = Box::new(move |start: &Start| {
            // A sentinel keeps its state in this file, so the file lies on its volume.
            let is_new = start.is_first
                || start.data == Data::Wiped
                || (is_sentinel && start.data == Data::VolumeLost);
            let file = (CONFIG.to_owned(), config.replace("{ip}", &start.ip.to_string()).into_bytes());
            Launch { command: command.clone(), files: is_new.then_some(file).into_iter().collect() }
        });
        program.configuration.extend((!is_sentinel).then(|| CONFIG.to_owned()));
        program.log = Box::new(move || with_notes(log()));
        self.installed.show_to(&mut program);
        program
    }

    pub(crate) fn deployment(&self, programs: BTreeMap<usize, Program>) -> RealPrograms {
        let mut real = RealPrograms::new(self.software(), std::slice::from_ref(&self.installed), programs);
        let changes = self.changes.borrow();
        real.changes =
            changes.iter().map(|(change, nodes)| format!("{}: {change}", nodes.join(", "))).collect();
        real.modelled_commands = vec!["del", "eval"];
        real
    }
}

fn kind_and_number(node: &str) -> (&str, u16) {
    node.rsplit_once('-').and_then(|(kind, number)| Some((kind, number.parse().ok()?))).unwrap_or(("", 0))
}

/// Lets the real client program, if one is wanted, carry out the workload and the probes. The operator stays a model.
pub(crate) fn add_clients<S: System>(
    real: &mut RealPrograms,
    (wanted, layout): (&Real, &Layout<S>),
    servers: Vec<String>,
    more: Vec<(&'static str, String)>,
) -> Result<(), ProgramsError> {
    let Some(client) = &wanted.client else { return Ok(()) };
    let nodes = (0..layout.processes.len()).filter(|node| layout.processes[*node].class.is_client());
    client.add_beside_servers(&mut real.deployment, nodes.collect(), servers, more, "real.client")?;
    let unnamed =
        if matches!(client, ClientProgram::BuiltIn(_)) { "the built-in client" } else { "a real client" };
    real.software += &format!(" with {}", serde_json::json!(client).as_str().unwrap_or(unnamed));
    Ok(())
}

/// Where a server listens and keeps its files, and that it stays in the foreground and logs to its output.
pub(crate) fn process_lines(port: u16, access: &Access) -> String {
    let bind = match access.bind.split_whitespace().next() {
        None => String::new(),
        Some(_) if access.is_local() => "bind 127.0.0.1\n".to_owned(),
        // Which address comes first decides from where older releases dial.
        Some(first) if firedrill_protocols::redis::config::access::is_loopback(first) => {
            "bind 127.0.0.1 {ip}\n".to_owned()
        }
        Some(_) => "bind 0.0.0.0\n".to_owned(),
    };
    let protected = if access.protected_mode { "yes" } else { "no" };
    format!(
        "{bind}port {port}\nprotected-mode {protected}\nenable-debug-command yes\ndir /data\ndaemonize no\nlogfile \"\"\n"
    )
}

/// How long a sync may take before writes to its file wait. The model's times are whole ticks of the server's timer, and the
/// real write of that tick comes a moment before the time is over.
pub(crate) fn blocks_writes_after(durability: &Durability) -> Option<Duration> {
    durability.file_system.write_blocks_after().map(|span| span.mul_f64(0.95))
}

/// Fails if there are settings that only the model has.
pub(crate) fn refuse_settings(settings: &[&str]) -> Result<(), ProgramsError> {
    match settings {
        [] => Ok(()),
        _ => Err(ProgramsError::SettingsOfModel(settings.iter().map(|name| (*name).to_owned()).collect())),
    }
}

/// Asks a server something that has one text as its answer.
pub(crate) fn question<T>(
    (port, password): (u16, &str),
    commands: &str,
    read: impl Fn(&str) -> T + 'static,
) -> Monitor<T> {
    let login = if password.is_empty() { String::new() } else { format!("AUTH {}\r\n", quoted(password)) };
    // The server closes the connection after QUIT, which ends the reply however many commands there are.
    let request = format!("{login}{commands}\r\nQUIT\r\n").into_bytes();
    Monitor {
        query: Query::Exchange { port, request, is_complete: |_| false },
        every: ASK_EVERY,
        read: Box::new(move |_, reply| read(reply)),
    }
}

/// Asks a primary that needs so many replicas whether it accepts writes, which no log line says.
pub(crate) fn accepts_writes(
    login: (u16, &str),
    shard: Shard,
    min_replicas: u32,
) -> Option<Monitor<Vec<(Shard, Observation)>>> {
    let read = move |reply: &str| {
        let info = bulk(reply.as_bytes())?;
        let good = field(&info, "min_slaves_good_slaves")?.parse::<u32>().ok()?;
        Some((shard, Observation::Writable(field(&info, "role") == Some("master") && good >= min_replicas)))
    };
    (min_replicas > 0)
        .then(|| question(login, "INFO replication", move |reply| read(reply).into_iter().collect()))
}
