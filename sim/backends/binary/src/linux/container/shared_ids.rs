//! Lets the containers of a pod share their process ids. Process 1 is then the pod's `pause`, which only reaps orphans.
//!
//! Each process still belongs to its own node, so a fault or the end of a container affects no other one. The `pause` belongs to no
//! node's list and has no thread.

use crate::linux::credentials::{Credentials, Owner};
use crate::linux::exec::Exec;
use crate::linux::fs::{ProcEntry, Target};
use crate::linux::processes::Process;
use crate::linux::{JobId, Linux, Node, ProcessId};
use firedrill_simulator::world::HostIndex;
use linux_raw_sys::general::{SIGINT, SIGTERM};
use rustix::io::Errno;
use std::rc::Rc;

const PAUSE: &str = "/pause";

#[derive(Clone, Copy)]
pub(in crate::linux) struct SharedIds {
    pub(super) pause: ProcessId,
    pub(in crate::linux) last_pid: i32,
}

impl Linux {
    /// Starts the `pause` of a container's pod, if the sandbox asks for one and the pod has none yet.
    pub(super) fn start_pause(&mut self, node: usize) {
        let Some((user, group)) = self.sandbox(node).and_then(|it| it.pause_owner) else { return };
        if self.pause_of(node).is_some() {
            return;
        }
        let credentials = Credentials::new(Owner { user, group }, Vec::new(), 0);
        let (path, name) =
            if self.system_of(node).is_some() { ("/sbin/init", "systemd") } else { (PAUSE, "pause") };
        let pause = self.processes.insert(Process {
            executable: path.into(),
            name: name.into(),
            started_with: Rc::new(Exec { arguments: vec![path.into()], ..Exec::default() }),
            started: self.monotonic(node),
            ..Process::new(node, JobId::NONE, 1, self.nodes[node].mounts.top.root, credentials)
        });
        self.shared_ids.insert(self.nodes[node].host, SharedIds { pause, last_pid: 1 });
    }

    /// Ends the `pause` of a pod, and with it all processes that share its ids.
    pub(in crate::linux) fn end_pause(&mut self, host: HostIndex) {
        if let Some(SharedIds { pause, .. }) = self.shared_ids.get(&host).copied() {
            self.nodes_on(host).into_iter().for_each(|node| self.kill(node, None));
            self.shared_ids.remove(&host);
            self.processes.remove(pause);
        }
    }

    pub(in crate::linux) fn pause_of(&self, node: usize) -> Option<ProcessId> {
        self.shared_ids.get(&self.nodes[node].host).map(|it| it.pause)
    }

    pub(in crate::linux) fn is_pause(&self, id: ProcessId) -> bool {
        self.pause_of(self.processes[id].node) == Some(id)
    }

    /// The nodes whose processes have an id in this one, including itself.
    pub(in crate::linux) fn nodes_seen_by(&self, node: usize) -> impl Iterator<Item = &Node> {
        let all = if self.pause_of(node).is_some() { &self.nodes[..] } else { &self.nodes[node..=node] };
        all.iter().filter(move |other| other.host == self.nodes[node].host)
    }

    pub(in crate::linux) fn processes_seen_by(&self, node: usize) -> impl Iterator<Item = ProcessId> {
        let others = self.nodes_seen_by(node).flat_map(|it| it.processes.values().copied());
        self.pause_of(node).into_iter().chain(others)
    }

    pub(in crate::linux) fn share_ids(&self, one: usize, other: usize) -> bool {
        one == other || self.pause_of(one).is_some_and(|pause| self.pause_of(other) == Some(pause))
    }

    /// The real `pause` ends on two signals, after which the kubelet would give the pod a new network.
    pub(super) fn signal_pause(&mut self, pause: ProcessId, signal: u32) {
        if [SIGINT, SIGTERM].contains(&signal) {
            let name = &self.nodes[self.processes[pause].node].name;
            self.report_problem(format!(
                "a process in the pod of {name} ends process 1, which is not simulated. With `shareProcessNamespace`, that is the pod's \
                 `pause`: send the signal to the server's own process"
            ));
        }
    }

    /// The links in the folder of the `pause` in `/proc`. Its standard streams lead nowhere.
    pub(in crate::linux) fn link_of_pause(path: &str) -> Option<ProcEntry> {
        match path {
            "cwd" => Some(ProcEntry::Link(b"/".into())),
            "fd/0" | "fd/1" | "fd/2" => Some(ProcEntry::Link(b"/dev/null".into())),
            _ => None,
        }
    }

    /// Follows a link in `/proc` that belongs to a process of another container. Returns `None` if the usual rules apply to it.
    ///
    /// Paths are resolved with the reader's mounts, so they cannot continue in the files of that container.
    pub(in crate::linux) fn follow_foreign_link(
        &mut self,
        reader: ProcessId,
        link: &Target,
    ) -> Result<Option<Target>, Errno> {
        let Target::Proc(path) = link else { return Ok(None) };
        let own = self.processes[reader].node;
        // The services of a host have the same files.
        if self.system_of(own).is_some() {
            return Ok(None);
        }
        let subject = self.proc_subject(reader, path);
        let Some((id, rest)) =
            subject.filter(|(id, _)| self.processes[*id].node != own || self.is_pause(*id))
        else {
            return Ok(None);
        };
        let is_reachable = match self.proc_entry(reader, path) {
            _ if rest == "exe" => {
                let Process { node, ref executable, .. } = self.processes[id];
                let path = String::from_utf8_lossy(executable);
                let (_, inode) = self.nodes[node].mounts.walk(&mut self.stores[node].tree, &path, false)?;
                return Ok(Some(Target::Inode(inode.ok_or(Errno::NOENT)?)));
            }
            Some(ProcEntry::Descriptor(file)) => match self.target_of(file) {
                Target::Inode(inode) => self.stores[own].tree.directory(inode).is_none(),
                _ => true,
            },
            _ => rest != "root" && rest != "cwd",
        };
        if is_reachable {
            return Ok(None);
        }
        let program = String::from_utf8_lossy(&self.processes[reader].name).into_owned();
        self.report_problem(format!(
            "{program} enters a folder of another container through /proc, which is not simulated: share the folder as a volume"
        ));
        Err(Errno::ACCESS)
    }
}
