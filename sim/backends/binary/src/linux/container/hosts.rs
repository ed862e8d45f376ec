//! Lets the nodes of one machine be the services of a host. They share its files, its disk and its process ids.
//!
//! Process 1 has no thread, because the world does the work of systemd. It learns of exits, of messages to the sockets of `sd_notify`
//! and of syslog, and of each start of `systemctl`.

use super::accounts;
use crate::linux::credentials::Owner;
use crate::linux::exec::Exec;
use crate::linux::files::Kind;
use crate::linux::fs::{Body, Device, InodeId};
use crate::linux::signals::{IGNORE, SignalInfo};
use crate::linux::{Event, FileId, JobId, Linux, ProcessId};
use crate::{Command, Exit, HostEntry, HostSystem};
use firedrill_containers::systemd::{Access, Execution, PathTest, Privilege};
use firedrill_simulator::world::HostIndex;
use linux_raw_sys::general::{R_OK, RLIMIT_NOFILE, SI_USER, SIGPIPE, SIGSTOP, W_OK, X_OK};
use rustix::io::Errno;
use std::io;
use std::rc::Rc;

pub const NOTIFY_SOCKET: &str = "/run/systemd/notify";
const LOG_SOCKET: &str = "/dev/log";

/// The facts about a process that the manager of a host's services needs.
#[derive(Clone)]
pub enum ServiceEvent {
    Ended(Exit),
    /// The text of `sd_notify`.
    Notified(String),
    /// A message for syslog.
    Logged(String),
    /// It has written to a file below `/var/log`, where packaged servers keep their logs.
    Printed(Vec<u8>),
    /// It has tried to open the watchdog, and may not.
    LacksWatchdog,
    /// It has started `systemctl`, and waits for [`Linux::answer_systemctl`].
    Asked {
        words: Vec<String>,
        is_root: bool,
    },
}

/// The circumstances of one command of a unit.
#[derive(Clone, Copy)]
pub struct Invocation<'a> {
    pub execution: &'a Execution,
    pub privilege: Privilege,
}

/// The paths that a unit restricts, without symbolic links.
pub(in crate::linux) type Restrictions = Rc<[(Vec<u8>, Access)]>;

impl Linux {
    pub(in crate::linux) fn system_of(&self, node: usize) -> Option<&HostSystem> {
        self.sandbox(node)?.host.as_deref()
    }

    /// The nodes that have the same disk as this one, including itself.
    pub fn nodes_on_disk_of(&self, node: usize) -> Vec<usize> {
        if self.system_of(node).is_some() { self.nodes_on(self.nodes[node].host) } else { vec![node] }
    }

    /// Gives a service the disk of the first one on its host, and returns whether there is such an earlier one.
    pub(super) fn join_host(&mut self, node: usize) -> bool {
        let first = self.nodes_on_disk_of(node)[0];
        if first != node {
            self.nodes[node].disk.journal = self.nodes[first].disk.journal;
            self.nodes[node].mounts = self.nodes[first].mounts.clone();
        }
        first != node
    }

    /// Does what happens between the power and the first service: mounts, sysctls, devices and `tmpfiles.d`.
    pub fn boot_host(&mut self, host: HostIndex) -> io::Result<()> {
        let nodes = self.nodes_on(host);
        let first = nodes[0];
        let sandbox = self.container(first).sandbox.clone();
        let system = sandbox.host.as_ref().expect("the machine is a host");
        self.stores[first].tree.set_mode(self.nodes[first].disk.journal, self.disk_mode);
        self.mount_all(first)?;
        self.apply_settings(first)?;
        self.net.allow_nonlocal_binds(host, system.allows_nonlocal_binds);
        self.machine_mut(first).link.clone_from(&system.link);
        self.end_pause(host);
        self.start_pause(first);
        *self.last_pid(first) = self.nodes[first].last_pid;
        for node in nodes {
            self.join_host(node);
            self.renew_account(node);
            self.nodes[node].cpu = self.sandbox(node).map(super::CpuAccount::new);
        }
        for path in [NOTIFY_SOCKET, LOG_SOCKET] {
            let tree = &mut self.stores[first].tree;
            let ((folder, name), _) = self.nodes[first].mounts.walk(tree, path, true)?;
            tree.add(folder, &name, Body::Socket, 0o666);
        }
        // `systemd-tmpfiles` goes on after a line that names an unknown user.
        system.at_boot.iter().for_each(|entry| _ = self.prepare_entry(first, entry));
        Ok(())
    }

    /// Gives a file its owner and its mode, and creates a missing folder.
    pub fn prepare_entry(&mut self, node: usize, entry: &HostEntry) -> io::Result<()> {
        let [users, groups] = self.account_files(node);
        let owner =
            accounts::owner_of(&entry.user, &entry.group, &users, &groups).map_err(io::Error::other)?;
        let tree = &mut self.stores[node].tree;
        let inode = match self.nodes[node].mounts.walk(tree, &entry.path, entry.is_folder)? {
            (_, Some(inode)) => inode,
            ((folder, name), None) if entry.is_folder => {
                tree.add(folder, &name, Body::empty_directory(), 0o755)
            }
            (_, None) => return Ok(()),
        };
        let inode = tree.inode_mut(inode);
        inode.owner = owner;
        inode.permissions = entry.mode.unwrap_or(inode.permissions);
        Ok(())
    }

    fn inode_on_host(&mut self, node: usize, path: &str) -> Option<InodeId> {
        self.nodes[node].mounts.walk(&mut self.stores[node].tree, path, false).ok()?.1
    }

    pub fn remove_path(&mut self, node: usize, path: &str) {
        let now = self.wall(node);
        if let Ok(((folder, name), Some(_))) =
            self.nodes[node].mounts.walk(&mut self.stores[node].tree, path, false)
        {
            self.storage(node).change(vec![(folder, name, None)], now);
        }
    }

    /// Replaces the text of a file as a deployment does, durably and with the file's owner and mode.
    pub fn deploy_file(&mut self, node: usize, path: &str, bytes: &[u8]) {
        let now = self.wall(node);
        let tree = &mut self.stores[node].tree;
        let Ok(((folder, name), old)) = self.nodes[node].mounts.walk(tree, path, true) else { return };
        let (owner, permissions) =
            old.map_or((Owner::ROOT, 0o644), |it| (tree.inode(it).owner, tree.inode(it).permissions));
        let new = tree.create(tree.file_with(bytes), permissions, now);
        tree.inode_mut(new).owner = owner;
        tree.adopt(folder, new);
        self.storage(node).change(vec![(folder, name, Some(new))], now);
        self.write_back(node);
    }

    pub fn passes(&mut self, node: usize, test: PathTest, path: &str) -> bool {
        let Some(id) = self.inode_on_host(node, path) else { return false };
        let tree = &mut self.stores[node].tree;
        match test {
            PathTest::Exists => true,
            PathTest::IsFolder => tree.directory(id).is_some(),
            PathTest::IsFileWithContent => tree.content(id).is_some_and(|it| it.len() > 0),
            PathTest::IsExecutable => tree.content(id).is_some() && tree.inode(id).permissions & 0o111 != 0,
        }
    }

    /// Returns the home and the shell of a user.
    pub fn login_of(&mut self, node: usize, user: &str) -> Option<[String; 2]> {
        accounts::home_and_shell(user, &self.account_files(node)[0])
    }

    /// Starts a command of a unit, and returns its job and its process id. Nothing is added to its variables.
    pub fn start_in_unit(
        &mut self,
        node: usize,
        command: &Command,
        how: Invocation<'_>,
    ) -> io::Result<(JobId, i32)> {
        let job = self.spawn(node, command, false, Some(how))?;
        Ok((job, self.processes[self.jobs[&job].leader].pid))
    }

    pub(in crate::linux) fn enter_unit(&mut self, id: ProcessId, how: Invocation<'_>) -> io::Result<()> {
        let node = self.processes[id].node;
        let execution = how.execution;
        let [users, groups] = self.account_files(node);
        let (credentials, home) = accounts::of_invocation(how, &users, &groups).map_err(io::Error::other)?;
        if let Some(wanted) = &execution.working_directory {
            let found = self.inode_on_host(node, if wanted.path == "~" { &home } else { &wanted.path });
            match found.filter(|it| self.stores[node].tree.directory(*it).is_some()) {
                Some(folder) => self.change_directory(id, folder),
                None if wanted.may_be_missing => {}
                None => {
                    return Err(io::Error::other(format!(
                        "its working directory {} does not exist",
                        wanted.path
                    )));
                }
            }
        }
        let mut restrictions = Vec::new();
        for (path, access) in if how.privilege == Privilege::Full { &[][..] } else { &execution.paths } {
            let mounts = &self.nodes[node].mounts;
            let tree = &mut self.stores[node].tree;
            if let Ok(((folder, name), Some(_))) = mounts.walk(tree, path, false) {
                restrictions.push((mounts.path(tree, mounts.top.root, folder, Some(&name)), *access));
            }
        }
        let process = &mut self.processes[id];
        process.credentials = credentials;
        process.parent = self.shared_ids.get(&self.nodes[node].host).map(|it| it.pause);
        process.umask = execution.umask;
        process.restrictions = (!restrictions.is_empty()).then(|| restrictions.into());
        let (soft, hard) = execution.open_files;
        process.limits[RLIMIT_NOFILE as usize] = [soft, hard].map(|it| it.min(super::DESCRIPTORS_MAX)).into();
        if execution.ignores_broken_pipes {
            process.actions[SIGPIPE as usize].handler = IGNORE;
        }
        Ok(())
    }

    /// Fails if the unit of a process forbids this use of a path, which is one of `R_OK`, `W_OK` and `X_OK`.
    pub(in crate::linux) fn check_restrictions(
        &self,
        id: ProcessId,
        path: &[u8],
        wanted: u32,
    ) -> Result<(), Errno> {
        let Some(rules) = &self.processes[id].restrictions else { return Ok(()) };
        let nearest = |among: &[Access]| {
            let covers = |own: &[u8]| {
                path.strip_prefix(own)
                    .is_some_and(|rest| own == b"/" || rest.first().is_none_or(|it| *it == b'/'))
            };
            let own = rules.iter().filter(|(own, access)| among.contains(access) && covers(own));
            own.max_by_key(|(own, _)| own.len()).map(|(_, access)| *access)
        };
        match nearest(&[Access::Writable, Access::ReadOnly, Access::Hidden]) {
            Some(Access::Hidden) if path.starts_with(b"/dev/") => Err(Errno::NOENT),
            Some(Access::Hidden) => Err(Errno::ACCESS),
            Some(Access::ReadOnly) if wanted == W_OK => Err(Errno::ROFS),
            _ if wanted == X_OK
                && nearest(&[Access::Executable, Access::NotExecutable]) == Some(Access::NotExecutable) =>
            {
                Err(Errno::ACCESS)
            }
            _ => Ok(()),
        }
    }

    /// Fails unless both the unit and the permissions let a process open a file. A read-only mount does not protect a device or a pipe.
    pub(in crate::linux) fn check_opening(
        &mut self,
        id: ProcessId,
        inode: InodeId,
        path: &[u8],
        wanted: u32,
    ) -> Result<(), Errno> {
        let body = &self.stores[self.processes[id].node].tree.inode(inode).body;
        let is_watchdog = matches!(body, Body::Device(Device::Watchdog));
        let writes_file = wanted & W_OK != 0 && matches!(body, Body::File(_));
        let result = self
            .check_restrictions(id, path, if writes_file { W_OK } else { R_OK })
            .and_then(|()| self.check_access(id, inode, wanted));
        if is_watchdog && result.is_err() {
            self.tell_manager(id, |_| Some(ServiceEvent::LacksWatchdog));
        }
        result
    }

    /// The ids of the running processes of some jobs, each with whether its parent is process 1.
    pub fn processes_of(&self, node: usize, jobs: &[JobId]) -> Vec<(i32, bool)> {
        let all = self.nodes[node].processes.values().map(|id| &self.processes[*id]);
        let own = all.filter(|it| it.status.is_none() && jobs.contains(&it.job));
        own.map(|it| (it.pid, it.parent == self.pause_of(node))).collect()
    }

    /// Sends a signal from process 1.
    pub fn signal_process(&mut self, node: usize, pid: i32, signal: u8) {
        let Some(id) = self.nodes[node].processes.get(&pid).copied() else { return };
        let sender = crate::linux::credentials::Sender { pid: 1, owner: Owner::ROOT };
        match u32::from(signal) {
            SIGSTOP => _ = self.stop_by(id, SIGSTOP),
            signal => self.send_signal(id, None, SignalInfo::of_process(signal, SI_USER as i32, sender, 0)),
        }
    }

    pub(in crate::linux) fn tell_manager(
        &mut self,
        id: ProcessId,
        event: impl FnOnce(&Linux) -> Option<ServiceEvent>,
    ) {
        let process = &self.processes[id];
        if self.system_of(process.node).is_some()
            && let Some(event) = event(self)
        {
            self.events.push(Event::Service { node: process.node, pid: process.pid, event });
        }
    }

    pub(in crate::linux) fn see_write_on_host(
        &mut self,
        id: ProcessId,
        file: FileId,
        bytes: impl FnOnce() -> Option<Vec<u8>>,
    ) {
        self.tell_manager(id, |linux| match &linux.files[file].kind {
            Kind::Regular { path, .. } if path.starts_with(b"/var/log/") => {
                bytes().map(ServiceEvent::Printed)
            }
            _ => None,
        });
    }

    /// Returns how a datagram to this socket reaches the manager, if the socket is one of its own.
    pub(in crate::linux) fn socket_of_manager(
        &self,
        node: usize,
        path: &[u8],
    ) -> Option<fn(String) -> ServiceEvent> {
        self.system_of(node)?;
        match str::from_utf8(path).ok()? {
            NOTIFY_SOCKET => Some(ServiceEvent::Notified),
            LOG_SOCKET => Some(ServiceEvent::Logged),
            _ => None,
        }
    }

    /// Passes the start of `systemctl` on. That is a script, so its arguments follow the interpreter and its own path.
    pub(in crate::linux) fn see_program(&mut self, id: ProcessId, started_as: &[u8]) {
        self.tell_manager(id, |linux| {
            let process = &linux.processes[id];
            let words = process
                .started_with
                .arguments
                .iter()
                .skip(2)
                .map(|it| String::from_utf8_lossy(it).into_owned());
            let is_root = process.credentials.user.effective == 0;
            started_as
                .ends_with(b"/systemctl")
                .then(|| ServiceEvent::Asked { words: words.collect(), is_root })
        });
    }

    /// Lets a waiting `systemctl` print a text and exit. The text of an error goes to the standard error.
    pub fn answer_systemctl(&mut self, node: usize, pid: i32, code: u8, text: &str) {
        let Some(id) =
            self.nodes[node].processes.get(&pid).copied().filter(|id| self.processes[*id].status.is_none())
        else {
            return;
        };
        let script =
            format!("printf %s \"$1\" {}; exit {code}", if text.starts_with("Failed") { ">&2" } else { "" });
        let arguments = ["sh", "-c", &script, "systemctl", text].map(Vec::from).into();
        if text.is_empty()
            || self.exec(id, Exec { path: b"/bin/sh".into(), arguments, environment: Vec::new() }, 0).is_err()
        {
            self.end_process(id, i32::from(code) << 8);
        }
    }
}
