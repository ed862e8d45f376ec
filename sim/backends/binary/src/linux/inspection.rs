//! Lets the world look at the files and processes of a node, as `docker cp` and `docker top` do.

use super::Linux;
use super::files::Kind;
use super::processes::Process;
use super::waiting::Channel;
use crate::Running;
use firedrill_simulator::shared::net::Connection;
use std::collections::BTreeSet;

/// A connection that a process has open.
pub struct Held {
    pub connection: Connection,
    /// A thread waits for it, and no timer will wake that thread.
    pub waits_without_timeout: bool,
    /// A thread waits for it in a call that names it. An event loop also watches idle connections, and so does not count.
    pub is_awaited: bool,
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

impl Linux {
    /// The bytes of a regular file. Symbolic links are followed.
    pub fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>> {
        let tree = &mut self.stores[node].tree;
        let (_, inode) = self.nodes[node].mounts.walk(tree, path, false).ok()?;
        tree.content(inode?)?.read(0, usize::MAX).ok()
    }

    /// The processes that have not ended, ordered by their ids.
    pub fn running(&self, node: usize) -> Vec<Running> {
        let all = self.nodes[node].processes.values().map(|id| &self.processes[*id]);
        all.filter(|process| process.status.is_none()).map(|process| self.describe_process(process)).collect()
    }

    /// The TCP connections that the processes of a node have dialled and not closed.
    pub fn connections_of(&self, node: usize) -> Vec<Held> {
        let processes = self.nodes[node].processes.values().map(|id| &self.processes[*id]);
        let files = processes.flat_map(|it| it.descriptors.open()).map(|(_, it)| &self.files[it.file].kind);
        let sockets =
            files.filter_map(|kind| if let Kind::Tcp(socket) = kind { Some(*socket) } else { None });
        let held = |socket| {
            let mut waiters = self.waiters.get(&Channel::Socket(socket)).into_iter().flatten();
            let is_awaited = waiters.clone().next().is_some();
            let waits_without_timeout =
                waiters.any(|it| self.threads.get(*it).is_some_and(|it| it.timer.is_none()));
            Some(Held { connection: self.net.connection(socket)?, waits_without_timeout, is_awaited })
        };
        BTreeSet::from_iter(sockets).into_iter().filter_map(held).collect()
    }

    pub(super) fn listens(&self, process: &Process) -> bool {
        let is_listener = |kind: &Kind| matches!(kind, Kind::Tcp(socket) if self.net.is_listening(*socket));
        process.descriptors.open().any(|(_, it)| is_listener(&self.files[it.file].kind))
    }

    /// Whether a node has a process with this id that has not exited.
    pub fn is_alive(&self, node: usize, pid: i32) -> bool {
        self.nodes[node].processes.get(&pid).is_some_and(|id| self.processes[*id].status.is_none())
    }

    fn describe_process(&self, process: &Process) -> Running {
        let variable =
            |bytes: &Vec<u8>| text(bytes).split_once('=').map(|(name, value)| (name.into(), value.into()));
        let listens = process.descriptors.open().filter_map(|(_, it)| match self.files[it.file].kind {
            Kind::Tcp(socket) if self.net.is_listening(socket) => self.net.local_address(socket),
            _ => None,
        });
        let mounts = &self.nodes[process.node].mounts;
        let tree = &self.stores[process.node].tree;
        Running {
            program: text(&process.executable),
            arguments: process.started_with.arguments.iter().map(|word| text(word)).collect(),
            environment: process.started_with.environment.iter().filter_map(variable).collect(),
            working_directory: text(&mounts.path(tree, mounts.top.root, process.directory, None)),
            listens: Vec::from_iter(listens.collect::<BTreeSet<_>>()),
        }
    }
}
