//! Open files of every kind, and the descriptor tables of processes.

use super::clocks::Interval;
use super::credentials::{Owner, Sender};
use super::epoll::Epoll;
use super::fs::{Device, InodeId, LockOwner, Target};
use super::pipes::Pipe;
use super::waiting::Channel;
use super::{FileId, JobId, Linux, PipeId, ProcessId};
use firedrill_simulator::shared::net::SocketId;
use firedrill_simulator::world::HostIndex;
use linux_raw_sys::general::{
    IN_CLOSE_NOWRITE, IN_CLOSE_WRITE, O_ACCMODE, O_NONBLOCK, O_RDONLY, O_RDWR, O_WRONLY, POLLERR, POLLHUP,
    POLLIN, POLLOUT, POLLRDHUP, POLLRDNORM, POLLWRNORM, RLIMIT_NOFILE,
};
use linux_raw_sys::net::SOCK_DGRAM;
use rustix::io::{Errno, Result};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub const READABLE: u32 = POLLIN | POLLRDNORM;
pub const WRITABLE: u32 = POLLOUT | POLLWRNORM;
/// The highest value of an eventfd.
pub const COUNTER_MAX: u64 = u64::MAX - 1;

#[derive(Clone)]
pub struct OpenFile {
    pub kind: Kind,
    /// The access mode and the status flags of `open`.
    pub flags: u32,
    pub node: usize,
    /// The owner and the permissions of a file without an inode, which decide who may open it through `/proc`.
    pub owner: Owner,
    pub permissions: u32,
    /// The path by which a container has opened it.
    pub path: Option<Vec<u8>>,
    pub socket: SocketOptions,
    /// If it reads a named pipe that had no writer when it was opened: how many that had had. It reports no hang-up until one more.
    pub writers_before: Option<u32>,
    pub costs: super::costs::FileCosts,
    references: u32,
    /// The epoll instances that have this file in their interest list.
    pub watched_by: Vec<(FileId, super::epoll::Key)>,
}

#[derive(Clone)]
pub enum Kind {
    Regular {
        inode: InodeId,
        offset: u64,
        path: Vec<u8>,
    },
    /// `entries` is the listing as it was at the first read: name, inode number and type.
    Directory {
        target: Target,
        entries: Option<Vec<(Vec<u8>, u64, u32)>>,
        position: usize,
    },
    /// Opened with `O_PATH`.
    Path(Target),
    /// A file of `/proc`.
    Text {
        target: Target,
        bytes: Vec<u8>,
        offset: u64,
    },
    Device(Device, Target),
    /// The standard output or standard error of a job, which the world reads.
    Output {
        job: JobId,
        is_error: bool,
    },
    Pipe(Ends),
    Unix(UnixSocket),
    Tcp(SocketId),
    /// A socket for UDP, raw IP or Ethernet frames.
    Datagram(SocketId),
    Netlink(super::calls::NetlinkSocket),
    Epoll(Epoll),
    /// An eventfd.
    Counter {
        value: u64,
        is_semaphore: bool,
    },
    Timer(TimerFile),
    Inotify(super::calls::Inotify),
    /// A pidfd.
    Process(ProcessId),
    /// A signalfd.
    Signals {
        mask: u64,
    },
}

impl Kind {
    /// Whether an epoll instance accepts such a file.
    pub fn can_be_watched(&self) -> bool {
        !matches!(
            self,
            Kind::Regular { .. }
                | Kind::Directory { .. }
                | Kind::Path(_)
                | Kind::Text { .. }
                | Kind::Device(..)
        )
    }
}

/// The pipe that a file reads from, and the one that it writes to.
#[derive(Clone, Copy, Default)]
pub struct Ends {
    pub input: Option<PipeId>,
    pub output: Option<PipeId>,
}

#[derive(Clone, Copy, Default)]
pub struct TimerFile {
    pub(super) interval: Interval,
    pub expirations: u64,
    pub is_wall: bool,
    /// Whether a step of the wall clock makes the next read fail, and whether one has happened.
    pub cancels_on_set: bool,
    pub is_cancelled: bool,
}

#[derive(Clone, Default)]
pub struct UnixSocket {
    /// `SOCK_STREAM`, `SOCK_DGRAM` or `SOCK_SEQPACKET`.
    pub socket_type: u32,
    pub name: Option<UnixName>,
    /// The `sun_path` of this end and of the other.
    pub path: Vec<u8>,
    pub peer_path: Vec<u8>,
    /// The process that connected, or that listens.
    pub peer: Sender,
    pub is_connected: bool,
    pub ends: Ends,
    /// The connections that wait at a listener.
    pub backlog: Option<VecDeque<FileId>>,
    /// As on Linux, one more connection than this may wait.
    pub backlog_limit: usize,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnixName {
    File(InodeId),
    Abstract(HostIndex, Vec<u8>),
}

/// The options of a socket that the network does not keep.
#[derive(Clone, Default)]
pub struct SocketOptions {
    /// The type that `socket` was called with. Unix sockets keep their own.
    pub socket_type: u32,
    pub receive_timeout: u64,
    pub send_timeout: u64,
    /// `connect` was called, and has not yet reported its result.
    pub is_connecting: bool,
    /// The directions that `shutdown` has ended, unless it is a TCP socket.
    pub read_shut: bool,
    pub write_shut: bool,
    /// The interface that a packet socket is bound to, or 0.
    pub interface: u32,
    /// The multicast groups that it has joined, each with an interface.
    pub groups: BTreeSet<(std::net::IpAddr, u32)>,
    /// The other options as they were set, by level and name.
    pub stored: BTreeMap<(u32, u32), Vec<u8>>,
}

impl OpenFile {
    pub fn is_nonblocking(&self) -> bool {
        self.flags & O_NONBLOCK != 0
    }

    pub fn can_read(&self) -> bool {
        matches!(self.flags & O_ACCMODE, O_RDONLY | O_RDWR)
    }

    pub fn can_write(&self) -> bool {
        matches!(self.flags & O_ACCMODE, O_WRONLY | O_RDWR)
    }

    /// Whether it stays open when one of its descriptors is closed.
    pub fn is_shared(&self) -> bool {
        self.references > 1
    }

    pub fn is_socket(&self) -> bool {
        matches!(self.kind, Kind::Unix(_) | Kind::Tcp(_) | Kind::Datagram(_) | Kind::Netlink(_))
    }

    /// The inode that this file keeps alive.
    pub fn inode(&self) -> Option<InodeId> {
        match self.kind {
            Kind::Regular { inode, .. }
            | Kind::Directory { target: Target::Inode(inode), .. }
            | Kind::Path(Target::Inode(inode))
            | Kind::Device(_, Target::Inode(inode)) => Some(inode),
            _ => None,
        }
    }

    pub fn ends(&self) -> Option<Ends> {
        if let Kind::Pipe(ends) | Kind::Unix(UnixSocket { ends, .. }) = self.kind { Some(ends) } else { None }
    }

    /// What `/proc/self/fd` shows for it.
    pub fn name(&self, id: FileId) -> Vec<u8> {
        match &self.kind {
            Kind::Regular { path, .. } => path.clone(),
            Kind::Pipe(_) | Kind::Output { .. } => b"pipe:[1]".to_vec(),
            _ if self.is_socket() => format!("socket:[{}]", super::fs::proc_net::socket_inode(id)).into(),
            _ => self.path.clone().unwrap_or_else(|| b"anon_inode:[other]".to_vec()),
        }
    }
}

#[derive(Clone, Copy)]
pub struct Descriptor {
    pub file: FileId,
    pub closes_on_exec: bool,
}

#[derive(Clone, Default)]
pub struct Descriptors(Vec<Option<Descriptor>>);

impl Descriptors {
    pub fn get(&self, number: i32) -> Option<Descriptor> {
        *self.0.get(usize::try_from(number).ok()?)?
    }

    pub fn get_mut(&mut self, number: i32) -> Option<&mut Descriptor> {
        self.0.get_mut(usize::try_from(number).ok()?)?.as_mut()
    }

    pub fn open(&self) -> impl Iterator<Item = (i32, Descriptor)> {
        (0..).zip(&self.0).filter_map(|(number, descriptor)| Some((number, (*descriptor)?)))
    }
}

impl Linux {
    /// A new open file. Its one reference belongs to the caller.
    pub(super) fn open_file(&mut self, process: ProcessId, kind: Kind, flags: u32) -> FileId {
        let node = self.processes[process].node;
        let file = OpenFile {
            costs: Default::default(),
            kind,
            flags,
            node,
            owner: self.processes[process].credentials.owner(),
            permissions: 0o600,
            path: None,
            socket: SocketOptions::default(),
            writers_before: None,
            references: 1,
            watched_by: Vec::new(),
        };
        if let Some(inode) = file.inode() {
            self.stores[node].tree.hold(inode);
        }
        self.files.insert(file)
    }

    pub(super) fn retain_file(&mut self, file: FileId) -> FileId {
        self.files[file].references += 1;
        file
    }

    pub(super) fn release_file(&mut self, id: FileId) {
        self.files[id].references -= 1;
        if self.files[id].references > 0 {
            return;
        }
        self.forget_interests(id);
        let file = self.files.remove(id).expect("it had a reference");
        let node = file.node;
        if let Some(inode) = file.inode() {
            if !matches!(file.kind, Kind::Path(_)) {
                self.report_use(
                    node,
                    inode,
                    if file.can_write() { IN_CLOSE_WRITE } else { IN_CLOSE_NOWRITE },
                );
            }
            self.release_locks(node, inode, &[LockOwner::Whole(id), LockOwner::File(id)]);
            self.stores[node].tree.release(inode);
        }
        match file.kind {
            Kind::Tcp(socket) | Kind::Datagram(socket) => self.net.close(socket),
            Kind::Pipe(ends) => self.close_ends(ends),
            Kind::Unix(socket) => {
                self.stores[node].unix_listeners.retain(|_, listener| *listener != id);
                for waiting in socket.backlog.into_iter().flatten() {
                    if let Some(ends) = self.files[waiting].ends() {
                        self.reset_unix_peer(ends);
                    }
                    self.release_file(waiting);
                }
                if socket.socket_type != SOCK_DGRAM
                    && socket.ends.input.is_some_and(|pipe| !self.pipes[pipe].is_empty())
                {
                    self.reset_unix_peer(socket.ends);
                }
                // Threads may wait for room in its backlog.
                self.notify(Channel::File(id));
                self.close_ends(socket.ends);
            }
            Kind::Inotify(_) => self.stores[node].watches.forget(id),
            Kind::Device(super::fs::Device::Watchdog, _) => self.close_watchdog(node),
            Kind::Timer(timer) => self.cancel_timer(node, timer.interval.next),
            _ => {}
        }
    }

    fn reset_unix_peer(&mut self, ends: Ends) {
        if let Some(pipe) = ends.output {
            self.pipes[pipe].was_reset = true;
        }
    }

    fn release_locks(&mut self, node: usize, inode: InodeId, owners: &[LockOwner]) {
        if owners.iter().filter(|owner| self.stores[node].locks.release(inode, **owner)).count() > 0 {
            self.notify(Channel::Locks(self.stores.key(node)));
        }
    }

    /// The lowest free descriptor from `lowest` on. Calls that would lose something without one ask first.
    pub(super) fn free_descriptor(&self, id: ProcessId, lowest: usize) -> Result<usize> {
        let process = &self.processes[id];
        let limit = process.limits[RLIMIT_NOFILE as usize].0 as usize;
        (lowest..limit)
            .find(|number| process.descriptors.0.get(*number).is_none_or(Option::is_none))
            .ok_or(Errno::MFILE)
    }

    /// Gives the caller's reference to a file to the lowest free descriptor from `lowest` on.
    pub(super) fn install(&mut self, id: ProcessId, descriptor: Descriptor, lowest: usize) -> Result<u64> {
        let number = self.free_descriptor(id, lowest).inspect_err(|_| self.release_file(descriptor.file))?;
        self.replace_descriptor(id, number, Some(descriptor));
        Ok(number as u64)
    }

    /// Sets a descriptor, and closes what it was before. Returns whether it was open.
    pub(super) fn replace_descriptor(
        &mut self,
        id: ProcessId,
        number: usize,
        descriptor: Option<Descriptor>,
    ) -> bool {
        let table = &mut self.processes[id].descriptors.0;
        if descriptor.is_some() && table.len() <= number {
            table.resize(number + 1, None);
        }
        let Some(closed) = table.get_mut(number).and_then(|place| std::mem::replace(place, descriptor))
        else {
            return false;
        };
        // POSIX locks end with any descriptor of their file, except one of `O_PATH`.
        let file = &self.files[closed.file];
        if let Some(inode) = file.inode()
            && !matches!(file.kind, Kind::Path(_))
        {
            self.release_locks(self.processes[id].node, inode, &[LockOwner::Process(id)]);
        }
        self.release_file(closed.file);
        true
    }

    /// Closes the descriptors of a process that meet a condition.
    pub(super) fn close_descriptors(&mut self, id: ProcessId, closes: impl Fn(i32, Descriptor) -> bool) {
        let open: Vec<(i32, Descriptor)> = self.processes[id].descriptors.open().collect();
        for (number, _) in open.into_iter().filter(|(number, descriptor)| closes(*number, *descriptor)) {
            self.replace_descriptor(id, number as usize, None);
        }
    }

    /// Whether a Unix or UDP socket receives no more, and whether it sends no more. Only connections follow their peers in that.
    pub(super) fn ended_directions(&self, id: FileId) -> (bool, bool) {
        let file = &self.files[id];
        let Ends { input, output } = match &file.kind {
            Kind::Unix(socket) if socket.socket_type != SOCK_DGRAM => socket.ends,
            _ => Ends::default(),
        };
        (
            file.socket.read_shut || input.is_some_and(|pipe| self.pipes[pipe].has_ended()),
            file.socket.write_shut || output.is_some_and(|pipe| self.pipes[pipe].is_broken()),
        )
    }

    /// The events that `poll` reports for a file now.
    pub(super) fn events_of(&mut self, id: FileId, process: ProcessId) -> u32 {
        let when = |condition: bool, events: u32| if condition { events } else { 0 };
        let of_shutdown =
            |(reads, writes)| when(reads, READABLE | POLLRDHUP) | when(reads && writes, POLLHUP);
        let file = &self.files[id];
        match &file.kind {
            Kind::Tcp(socket) | Kind::Datagram(socket) => {
                let ready = self.net.readiness(*socket);
                when(ready.readable, READABLE)
                    | when(ready.writable && !file.costs.is_throttled, WRITABLE)
                    | when(ready.read_closed, POLLRDHUP)
                    | when(ready.hung_up, POLLHUP)
                    | when(ready.error, POLLERR)
                    | of_shutdown(self.ended_directions(id))
            }
            Kind::Pipe(ends) => {
                let input = ends.input.map(|id| &self.pipes[id]);
                let output = ends.output.map(|id| &self.pipes[id]);
                let has_hung_up =
                    |pipe: &Pipe| pipe.has_ended() && file.writers_before != Some(pipe.writers_ever);
                input.map_or(0, |pipe| when(!pipe.is_empty(), READABLE) | when(has_hung_up(pipe), POLLHUP))
                    | output
                        .map_or(0, |pipe| when(pipe.has_room(), WRITABLE) | when(pipe.is_broken(), POLLERR))
            }
            Kind::Unix(UnixSocket { backlog: Some(waiting), .. }) => {
                when(!waiting.is_empty(), READABLE) | of_shutdown(self.ended_directions(id))
            }
            Kind::Unix(UnixSocket { ends, is_connected, socket_type, .. }) => {
                let input = ends.input.map(|id| &self.pipes[id]);
                let output = ends.output.map(|id| &self.pipes[id]);
                of_shutdown(self.ended_directions(id))
                    | when(input.is_some_and(|pipe| !pipe.is_empty()), READABLE)
                    | when(output.is_none_or(|pipe| pipe.is_broken() || pipe.has_room()), WRITABLE)
                    | when(!is_connected && *socket_type != SOCK_DGRAM, POLLHUP)
                    | when(input.is_some_and(|pipe| pipe.was_reset), POLLERR)
            }
            Kind::Netlink(socket) => WRITABLE | when(!socket.datagrams.is_empty(), READABLE),
            Kind::Counter { value, .. } => when(*value < COUNTER_MAX, WRITABLE) | when(*value > 0, READABLE),
            Kind::Timer(timer) => when(timer.expirations > 0 || timer.is_cancelled, READABLE),
            Kind::Signals { mask } => when(self.pending_in_process(process) & mask != 0, READABLE),
            Kind::Process(id) => when(self.processes.get(*id).is_none_or(|it| it.status.is_some()), READABLE),
            Kind::Inotify(inotify) => when(!inotify.events.is_empty(), READABLE),
            Kind::Output { .. } => WRITABLE,
            Kind::Epoll(_) => when(self.has_ready_interest(id, process), READABLE),
            _ => READABLE | WRITABLE,
        }
    }

    /// The channels that are notified when the events of a file change.
    pub(super) fn channels_of(&self, id: FileId, process: ProcessId) -> Vec<Channel> {
        let file = &self.files[id];
        match (&file.kind, file.ends()) {
            (Kind::Tcp(socket) | Kind::Datagram(socket), _) => vec![Channel::Socket(*socket)],
            (Kind::Counter { .. }, _) => vec![Channel::File(id), Channel::CounterRoom(id)],
            (Kind::Process(id), _) => vec![Channel::End(*id)],
            (Kind::Signals { .. }, _) => vec![Channel::Signals(process)],
            (_, Some(Ends { input, output })) => {
                let pipes = input.map(Channel::PipeData).into_iter().chain(output.map(Channel::PipeRoom));
                pipes.chain([Channel::File(id)]).collect()
            }
            _ => vec![Channel::File(id)],
        }
    }
}
