//! Starts and ends containers. A container is a node with a [`Sandbox`]: it has the files of an image, users, and a process 1.
//!
//! | part | how it works |
//! |---|---|
//! | files | An entry of the image becomes an inode at its first use, and its content is copied at its first change. The image's digest stands for these files, so only those of bind mounts get fingerprints. |
//! | mounts | All containers keep their inodes in one tree, and each has its own table of mounts (`linux/fs/mounts.rs`). Containers that share a volume therefore share its locks, Unix sockets, named pipes and inotify events, also across machines. |
//! | bind mounts | They are copies with a fixed time. The files of root and of the Compose file's owner belong to 1000:1000, and others keep their owners. A missing source becomes a folder of root, as in Docker. |
//! | users | `linux/credentials.rs` has Linux's rules for ids and capabilities, and `linux/permissions.rs` applies them to files. Standard output belongs to the container's user, so a process that has changed its user cannot open `/dev/stdout`. |
//! | process 1 | It gets only the signals that it handles, and `SIGKILL` and `SIGSTOP` from outside. It adopts orphans, and its exit kills the container. With `has_init`, process 1 has no thread, and the supervisor passes its signals on. |
//! | a restart | The writable layer and the volumes stay. Process ids, `/dev/shm`, each tmpfs and System V objects are reset. |
//!
//! A slow, stuck or failing disk applies to a shared volume whenever the affected container syncs or waits, so a failing disk can
//! lose pages that another container has written there.
//!
//! Unlike in Docker, the second process has the id 2, and the address of a job that has exited is never reused.
//! `docs/internals/linux.md` lists the larger differences.

mod accounts;
mod file_systems;
mod hosts;
mod pod_volumes;
mod servers;
mod shared_ids;
#[cfg(test)]
mod tests;

pub use file_systems::VolumeName;
pub(super) use hosts::Restrictions;
pub use hosts::{Invocation, NOTIFY_SOCKET, ServiceEvent};
pub use servers::{ProgramFile, Volume};
pub(super) use shared_ids::SharedIds;

use super::costs::CpuAccount;
use super::credentials::ALL_CAPABILITIES;
use super::exec::Exec;
use super::fs::{Body, InodeId, Mounted};
use super::processes::Process;
use super::signals::{SignalInfo, UNBLOCKABLE, bit};
use super::{JobId, Linux, ProcessId};
use crate::{Command, Sandbox};
use linux_raw_sys::general::{RLIMIT_NOFILE, SIGCHLD};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const INIT: &str = "/sbin/docker-init";
/// The hard limit on descriptors. Entry points raise their limit far beyond that of a plain node.
const DESCRIPTORS_MAX: u64 = 1 << 20;

#[derive(Clone)]
pub(super) struct Container {
    pub(super) sandbox: Rc<Sandbox>,
    /// The file system of each of the sandbox's mounts, except those in memory.
    lasting: Vec<Option<InodeId>>,
    /// The file systems that the next start discards.
    in_memory: Vec<InodeId>,
    /// The files of [`Linux::put_file`], by their paths.
    given: BTreeMap<String, Mounted>,
    /// The id of the process with which the container ends. It is 1 unless the pod shares its ids. A service of a host has none.
    first_pid: i32,
}

impl Container {
    pub(super) fn new(sandbox: Sandbox) -> Container {
        Container {
            first_pid: sandbox.host.is_none().into(),
            sandbox: Rc::new(sandbox),
            lasting: Vec::new(),
            in_memory: Vec::new(),
            given: BTreeMap::new(),
        }
    }
}

impl Linux {
    pub(super) fn is_container(&self, node: usize) -> bool {
        self.nodes[node].container.is_some()
    }

    fn container(&mut self, node: usize) -> &mut Container {
        self.nodes[node].container.as_mut().expect("the node is a container")
    }

    pub(super) fn sandbox(&self, node: usize) -> Option<&Sandbox> {
        self.nodes[node].container.as_ref().map(|container| &*container.sandbox)
    }

    /// A container with all capabilities stands for a privileged one, whose `/proc/sys` Docker leaves writable.
    pub(super) fn is_privileged(&self, node: usize) -> bool {
        self.sandbox(node).is_some_and(|sandbox| accounts::capabilities_of(sandbox) == Ok(ALL_CAPABILITIES))
    }

    pub(super) fn host_name(&self, node: usize) -> &str {
        self.sandbox(node).map_or(&self.machine_of(node).name, |sandbox| &sandbox.host_name)
    }

    /// The process that was started with a container, until it is gone.
    pub(super) fn first_process(&self, node: usize) -> Option<ProcessId> {
        self.nodes[node].processes.get(&self.nodes[node].container.as_ref()?.first_pid).copied()
    }

    /// Starts the first process. The writable layer and the volumes are as the last run of the container has left them.
    pub fn start_container(&mut self, node: usize, command: &Command) -> io::Result<JobId> {
        self.kill(node, None);
        self.forget_shared_memory(node);
        for journal in self.nodes[node].disk.journals() {
            self.stores[node].tree.set_mode(journal, self.disk_mode);
        }
        self.renew_account(node);
        self.nodes[node].cpu = self.sandbox(node).map(CpuAccount::new);
        self.mount_all(node)?;
        self.apply_settings(node)?;
        self.start_pause(node);
        self.nodes[node].last_pid = 0;
        self.container(node).first_pid = *self.last_pid(node) + 1;
        self.spawn(node, command, false, None)
    }

    fn account_files(&mut self, node: usize) -> [String; 2] {
        ["/etc/passwd", "/etc/group"]
            .map(|path| String::from_utf8_lossy(&self.read_file(node, path).unwrap_or_default()).into_owned())
    }

    /// Gives the first process of a job the container's user and working directory, and returns its environment.
    pub(super) fn enter_container(
        &mut self,
        id: ProcessId,
        command: &Command,
    ) -> io::Result<BTreeMap<String, String>> {
        let node = self.processes[id].node;
        let sandbox = self.container(node).sandbox.clone();
        let [users, groups] = self.account_files(node);
        let (credentials, home) = accounts::log_in(&sandbox, &users, &groups).map_err(io::Error::other)?;
        self.processes[id].credentials = credentials;
        self.processes[id].limits[RLIMIT_NOFILE as usize].1 = DESCRIPTORS_MAX;
        let tree = &mut self.stores[node].tree;
        let directory = match self.nodes[node].mounts.walk(tree, &sandbox.working_directory, true) {
            Ok(((parent, name), None)) => tree.add(parent, &name, Body::empty_directory(), 0o755),
            Ok((_, Some(found))) if tree.directory(found).is_some() => found,
            _ => {
                let path = sandbox.working_directory.escape_debug();
                return Err(io::Error::other(format!(
                    "the working directory {path} is not a folder; choose another"
                )));
            }
        };
        self.change_directory(id, directory);
        let usual = [("PATH", PATH), ("HOSTNAME", &sandbox.host_name), ("HOME", &home)];
        let given = command
            .environment
            .clone()
            .into_iter()
            .filter(|(name, value)| name != "HOME" || !value.is_empty());
        Ok(usual.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).chain(given).collect())
    }

    /// Whether this is the init of `docker run --init`. It has no thread, because the supervisor does its work.
    pub(super) fn is_built_in_init(&self, id: ProcessId) -> bool {
        self.processes[id].pid == 1 && self.sandbox(self.processes[id].node).is_some_and(|it| it.has_init)
    }

    /// Lets the built-in init start the process of the command, which has the id 2.
    pub(super) fn fork_from_init(&mut self, id: ProcessId, command: &Command) -> ProcessId {
        let pid = self.next_pid(self.processes[id].node);
        let init = &mut self.processes[id];
        let words = [INIT, "--"].into_iter().chain(command.words.iter().map(String::as_str));
        init.started_with = Rc::new(Exec { arguments: words.map(Vec::from).collect(), ..Exec::default() });
        init.executable = INIT.into();
        init.name = b"docker-init".into();
        init.credentials = init.credentials.after_exec(init.credentials.owner(), 0);
        let child = Process { group: pid, ..init.child(pid, id) };
        self.add_process(child)
    }

    /// The built-in init reaps each child at once. It ends with the command, whose signal it reports as a shell does.
    pub(super) fn reap_for_init(&mut self, init: ProcessId, child: ProcessId, status: i32) {
        let is_command = self.processes[child].pid == 2;
        self.reap(child);
        if is_command {
            self.end_process(init, if status & 0x7f == 0 { status } else { (128 + (status & 0x7f)) << 8 });
        }
    }

    /// Whether a signal for process 1 needs no delivery: its own container cannot kill or stop it, and the built-in init passes
    /// signals on.
    pub(super) fn intercepts_for_init(&mut self, id: ProcessId, info: SignalInfo) -> bool {
        if self.is_pause(id) {
            self.signal_pause(id, info.signal);
            return true;
        }
        let is_futile = UNBLOCKABLE & bit(info.signal) != 0;
        let is_built_in = self.is_built_in_init(id);
        if is_built_in
            && !is_futile
            && info.signal != SIGCHLD
            && let Some(command) = self.process_numbered(self.processes[id].node, 2)
        {
            self.send_signal(
                command,
                None,
                SignalInfo::of_process(info.signal, 0, self.processes[id].sender(), 0),
            );
        }
        is_futile || is_built_in
    }

    /// The first process has ended. Added addresses go with the network namespace, unless another node of the machine still runs in it.
    pub(super) fn end_container(&mut self, node: usize) {
        self.kill(node, None);
        let host = self.nodes[node].host;
        if self
            .nodes_on(host)
            .into_iter()
            .all(|other| other == node || self.nodes[other].processes.is_empty())
        {
            self.remove_added_addresses(host);
        }
    }
}
