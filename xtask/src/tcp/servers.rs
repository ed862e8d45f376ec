//! Runs real servers instead of modelled nodes on the `tcp` backend. This module starts them and
//! waits until they are ready.

use super::Tcp;
use super::home::ChildEvent;
use super::hosts::{self, with_hosts};
use super::relays::{Relays, hidden};
use super::wire::{Assignment, Line, monotonic};
use firedrill_checkers::record::NodeClass;
use firedrill_contract::flat::FlatSet;
use firedrill_contract::{Ipv4Addr, Observation, SocketAddrV4, System};
use firedrill_driver::driver::Gate;
use firedrill_simulator::world::{HOSTS, Layout, Log, MEANS, Resolution, Server};
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

/// Longest wait until servers have found each other. Redis needs some seconds for the first copy to its replicas.
const READY_MAX: Duration = Duration::from_secs(60);

/// From one question to a server to the next.
const LOOK_PERIOD: Duration = Duration::from_millis(100);

/// The relays of these servers, if they need any.
pub(super) fn relays_of<S: System>(layout: &Layout<S>, gate: &Gate) -> Option<Relays> {
    let servers =
        layout.processes.iter().filter(|process| process.server.as_ref().is_some_and(|s| s.relayed));
    let ips: FlatSet<Ipv4Addr> =
        servers.map(|process| layout.hosts[usize::from(process.host.0)].ip).collect();
    (!ips.is_empty()).then(|| Relays::new(gate.clone(), ips))
}

/// Where a server listens that others know by this address.
fn listens_at(server: &Server, known: SocketAddrV4) -> SocketAddrV4 {
    if server.relayed { hidden(known) } else { known }
}

/// The configuration of a real server, in the folder of its data.
pub(super) const CONFIG: &str = "server.conf";

/// What a cluster's node writes itself once it runs: whoever wipes its data wipes this, too.
const CLUSTER_STATE: &str = "nodes.conf";

/// Be this server from now on, under the same process id. Returns only if it cannot be started.
pub(super) fn be_server(server: &Server, listen: SocketAddrV4, assignment: &Assignment) -> io::Error {
    let config = assignment.data.join(CONFIG);
    let fill = |text: &str| {
        text.replace("{ip}", &listen.ip().to_string())
            .replace("{port}", &listen.port().to_string())
            .replace("{data}", &assignment.data.to_string_lossy())
            .replace("{config}", &config.to_string_lossy())
    };
    let written = std::fs::create_dir_all(&assignment.data).and_then(|()| match config.exists() {
        true => Ok(()),
        false => {
            let lost = |name: &str| assignment.wipes > 0 && name == CLUSTER_STATE;
            let mut files = server.files.iter().filter(|(name, _)| *name != HOSTS && !lost(name));
            files.try_for_each(|(name, text)| write_file(&assignment.data.join(name), text))?;
            std::fs::write(&config, fill(&server.config))
        }
    });
    if let Err(error) = written {
        return error;
    }
    let mut words: Vec<String> = server.command.iter().map(|word| fill(word)).collect();
    if looks_names_up(server) {
        words = with_hosts(&assignment.data.join(HOSTS), &words);
    }
    let error = Command::new(&words[0]).args(&words[1..]).stdin(Stdio::null()).exec();
    io::Error::new(error.kind(), format!("{} cannot be started: {error}", words[0]))
}

fn write_file(path: &Path, text: &str) -> io::Result<()> {
    std::fs::write(path, text)?;
    let is_script = text.starts_with("#!");
    if is_script { std::fs::set_permissions(path, Permissions::from_mode(0o700)) } else { Ok(()) }
}

fn looks_names_up(server: &Server) -> bool {
    server.files.iter().any(|(name, _)| *name == HOSTS)
}

/// Lines of a server's log as those that our nodes write.
pub(super) fn translate(mut log: Log, notes: bool) -> impl FnMut(&str) -> Vec<Line> {
    move |line| {
        if let Some((name, to)) = line.strip_prefix(MEANS).and_then(|words| words.split_once(' ')) {
            return vec![Line::Renamed { name: name.to_owned(), to: to.to_owned() }];
        }
        let facts = log(line).into_iter().filter(|(_, fact)| notes || !matches!(fact, Observation::Note(_)));
        facts.map(|(shard, fact)| Line::Observed { at: monotonic(), shard, fact: fact.into() }).collect()
    }
}

impl<S: System> Tcp<S> {
    /// Of the servers that run from the start: data nodes first, so that those that watch them find them complete.
    pub(super) fn start_servers(&mut self, nodes: &[u16]) -> io::Result<()> {
        // What they say until all are ready belongs to the beginning.
        self.began = u64::MAX;
        for watchers in [false, true] {
            let is_next = |node: &&u16| {
                let process = &self.processes[usize::from(**node)];
                process.server.is_some() && (process.class == NodeClass::Arbiter) == watchers
            };
            let next: Vec<u16> = nodes.iter().filter(is_next).copied().collect();
            next.iter().try_for_each(|node| self.spawn(*node))?;
            next.iter().try_for_each(|node| self.await_server(*node))?;
        }
        Ok(())
    }

    /// Tell real servers that look names up what these mean now.
    pub(super) fn write_hosts(&self) -> io::Result<()> {
        let looking = self.processes.iter().zip(0..).filter(|(process, _)| {
            let server = process.server.as_ref();
            server.is_some_and(looks_names_up)
        });
        for (process, node) in looking {
            let folder = self.data(node);
            let part = &self.parts[usize::from(process.host.0)];
            std::fs::create_dir_all(&folder)?;
            hosts::write(&folder.join(HOSTS), &part.names(), part.zone())?;
        }
        Ok(())
    }

    /// A script gave a host name another meaning.
    pub(super) fn renamed(&mut self, name: &str, to: &str) {
        let Some(part) = self.parts.first() else { return };
        let ip = to.parse().ok().or_else(|| match part.names().resolve(part.zone(), to) {
            Resolution::Ip(ip) => Some(ip),
            Resolution::Unknown | Resolution::BlackHole => None,
        });
        if let Some(ip) = ip {
            self.rename(name, ip);
        }
    }

    /// Open the way to a server that is about to start, and give its own address.
    pub(super) fn open_way(&mut self, node: u16) -> io::Result<Option<SocketAddrV4>> {
        let process = &mut self.processes[usize::from(node)];
        let Some(server) = &process.server else { return Ok(None) };
        if let Some(relays) = self.relays.as_ref()
            && process.relays.is_empty()
        {
            let addresses = self.names.iter().filter(|(_, by)| **by == node);
            let opened = addresses.map(|(address, _)| relays.open(&self.home, *address));
            process.relays = opened.collect::<io::Result<_>>()?;
        }
        Ok(Some(listens_at(server, process.address)))
    }

    /// Ask a running server for what its log does not say, as long as what is returned is kept.
    pub(super) fn look_at(&self, node: u16) -> Option<Arc<()>> {
        let process = &self.processes[usize::from(node)];
        let server = process.server.as_ref()?;
        let (shard, look) = server.look.clone()?;
        let address = listens_at(server, process.address);
        let line = move |fact: Observation| Line::Observed { at: monotonic(), shard, fact: fact.into() };
        Some(self.home.ask(node, process.incarnation, LOOK_PERIOD, move || look(address), line))
    }

    fn await_server(&mut self, node: u16) -> io::Result<()> {
        let late = monotonic() + READY_MAX.as_micros() as u64;
        loop {
            let process = &self.processes[usize::from(node)];
            let name = &process.name;
            let server = process.server.as_ref().expect("it is one");
            if (server.is_ready)(listens_at(server, process.address)) {
                return Ok(());
            }
            if monotonic() > late {
                let seconds = READY_MAX.as_secs();
                return Err(io::Error::other(format!("{name} did not become ready within {seconds} s")));
            }
            // Relays run with the clients, of which there are none yet.
            match self.home.run_until(monotonic() + LOOK_PERIOD.as_micros() as u64) {
                Some(ChildEvent::Ended(node, _)) => {
                    let name = &self.processes[usize::from(node)].name;
                    let what = format!(
                        "{name} exited before it was ready\n  help: see its output above, if there is any"
                    );
                    return Err(io::Error::other(what));
                }
                Some(event) => self.hear(event),
                None => {}
            }
        }
    }
}
