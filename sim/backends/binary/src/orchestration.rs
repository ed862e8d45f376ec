//! Defines the interface between a world and an orchestrator, such as the kubelet, which decides what runs in it.
//!
//! A pod occupies a *slot*: a host of the layout, whose processes are the pod's containers. The orchestrator places a slot on a
//! machine, and the slot then shares that machine's power and links. Slots and machines are named by any of their nodes.

use crate::{Command, Exit, Sandbox};
pub use firedrill_checkers::record::KUBERNETES_STEP;
pub use firedrill_checkers::record::{Sentence, SimTime, cluster as facts};
pub use firedrill_simulator::shared::net::{Dropped, Filter, Permit, Protocol, Translations};
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::rc::Rc;
use std::time::Duration;

/// The time since 1970 at which a world begins, unless it has another date.
pub const EPOCH: Duration = Duration::from_micros(firedrill_simulator::kernel::clock::EPOCH_MICROS as u64);

/// The address of the DNS server on every host.
pub const NAME_SERVER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 53);

/// The address at which filters see the DNS server, whose pods have none of their own.
pub const NAME_SERVER_POD: Ipv4Addr = Ipv4Addr::new(10, 244, 0, 53);

/// With an orchestrator, the world starts only the clients by itself.
pub struct Orchestration {
    pub orchestrator: Box<dyn Orchestrator>,
    /// The nodes of all slots.
    pub containers: BTreeSet<usize>,
    /// The nodes that stand for parts of the orchestrator. Faults can strike them, but they have no process.
    pub agents: BTreeSet<usize>,
    /// For a node of a slot, the same node of a spare slot, in which a successor can run while the old pod still does.
    pub spares: BTreeMap<usize, usize>,
    /// A machine that is cut off from this node gets no answers to its lookups.
    pub name_server: usize,
    /// With a node here, the clients and the probes are outside the cluster, and so are the requests that a watcher sends from that node.
    /// The final reads stay inside.
    pub outside: Option<usize>,
}

impl Orchestration {
    pub fn new(orchestrator: Box<dyn Orchestrator>, name_server: usize) -> Orchestration {
        Orchestration {
            orchestrator,
            containers: BTreeSet::new(),
            agents: BTreeSet::new(),
            spares: BTreeMap::new(),
            name_server,
            outside: None,
        }
    }
}

pub trait Orchestrator: Any {
    fn copy(&self) -> Box<dyn Orchestrator>;

    /// Does all that is due. The world calls it after each change that the runtime can show, and at the times that it asks for.
    fn step(&mut self, runtime: &mut dyn Runtime);

    /// Returns all records of a name, or `None` if the name does not exist.
    fn look_up(&mut self, name: &str, now: Duration, is_for_pod: bool) -> Option<Vec<Record>>;

    /// Returns the agent whose machine gets a lookup, if the DNS server runs in pods. `placement` is a random number that is the same
    /// for a whole run, and `choice` is one for this lookup.
    fn name_server(&self, _placement: u64, _choice: u64, _now: Duration) -> Option<usize> {
        None
    }

    /// Returns another node and command for an operator's words, if these are not meant to run in their target.
    fn redirect(&self, target: usize, words: &str) -> Option<(usize, Command)>;

    /// Takes the roles from the orchestrator of a run, which continues from this one's discovery.
    fn learn_roles(&mut self, _of_run: &dyn Orchestrator) {}

    /// Returns the lives of all pods so far. Their times are those of [`Runtime::now`].
    fn history(&self) -> Vec<facts::Pod> {
        Vec::new()
    }

    /// Returns the pods that are meant to keep running.
    fn attendance(&self) -> Vec<Attendance> {
        Vec::new()
    }
}

/// The state of a pod in a recovery check.
#[derive(Clone, Debug, Default)]
pub struct Attendance {
    /// The name that it shares with the pods that do the same work.
    pub workload: String,
    /// A sentence that says why it is not ready, with the node whose output may explain it.
    pub trouble: Option<(String, Option<usize>)>,
    /// Its containers run, and only a probe keeps it from being ready.
    pub is_only_unready: bool,
}

/// A record of the DNS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    Address(Ipv4Addr),
    Pointer(String),
    Service { target: String, port: u16 },
}

/// A connection or a command that the orchestrator has begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Handle(pub(crate) u64);

/// The state of a connection or a command.
#[derive(Clone, Debug, Default)]
pub struct Transfer {
    /// The connection is open, or the command has started.
    pub has_begun: bool,
    /// The bytes that have arrived, or the command's output. The orchestrator may remove those that it has used.
    pub bytes: Vec<u8>,
    /// The standard error of an attached command.
    pub errors: Vec<u8>,
    pub exit: Option<Exit>,
    /// Whether the peer has closed the connection or the command has succeeded, or why not.
    pub end: Option<Result<(), String>>,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct NodeState {
    pub is_running: bool,
    pub is_paused: bool,
    /// A fault has stopped the container, and does not let it return yet.
    pub is_held: bool,
    /// How the container's last process 1 has ended.
    pub exit: Option<Exit>,
    /// Its memory limit has killed a process since its last start.
    pub is_oom_killed: bool,
    pub power_losses: u32,
    /// The container has got its stop signal since its last start.
    pub is_stopping: bool,
    /// A fault drops the traffic between the node and the control plane, in at least one direction.
    pub is_cut_off: bool,
}

/// The lines that one life of a container has printed, each with its time.
#[derive(Clone, Debug, Default)]
pub struct Output {
    lines: VecDeque<(Duration, Rc<str>)>,
    dropped: usize,
    bytes: usize,
}

impl Output {
    /// Older lines are dropped, because each copy of a world holds the others.
    const BYTES_MAX: usize = 1 << 20;

    pub fn push(&mut self, time: Duration, line: &str) {
        self.bytes += line.len() + 1;
        self.lines.push_back((time, line.into()));
        while self.bytes > Self::BYTES_MAX
            && let Some((_, oldest)) = self.lines.pop_front()
        {
            self.bytes = self.bytes - oldest.len() - 1;
            self.dropped += 1;
        }
    }

    /// Counts all lines, including the dropped ones.
    pub fn count(&self) -> usize {
        self.dropped + self.lines.len()
    }

    pub fn lines_from(&self, first: usize) -> impl Iterator<Item = &(Duration, Rc<str>)> {
        self.lines.iter().skip(first.saturating_sub(self.dropped))
    }
}

/// A file of a volume: its relative path, its content and its permissions.
pub type VolumeFile = (String, Vec<u8>, u32);

/// The operations of a container runtime and a network plug-in. None of them waits.
pub trait Runtime {
    fn now(&self) -> Duration;

    /// The time since 1970 at which `now` was zero.
    fn date(&self) -> Duration {
        EPOCH
    }

    /// Asks for a step at this time or earlier. The request lasts until the next step.
    fn wake_at(&mut self, time: Duration);

    /// Draws a span of up to this length from the run's seed.
    fn jitter(&mut self, longest: Duration) -> Duration;

    /// Adds a line to the timeline.
    fn note(&mut self, node: usize, text: String);

    /// Ends the run as inconclusive.
    fn abort(&mut self, problem: String);

    fn state(&self, node: usize) -> NodeState;

    /// Starts an agent, or a program outside the pods.
    fn start_node(&mut self, node: usize);

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>>;

    fn put_file(&mut self, node: usize, path: &str, bytes: &[u8]);

    /// Opens a TCP connection from a node's machine, and sends these bytes.
    fn send(&mut self, from: usize, to: SocketAddrV4, bytes: Vec<u8>) -> Handle;

    /// Runs a command on a node, with the variables of its program.
    fn exec(&mut self, node: usize, words: Vec<String>) -> Handle;

    /// Runs a command that takes input, and whose two outputs stay apart.
    fn exec_attached(&mut self, node: usize, words: Vec<String>) -> Handle;

    /// Opens a TCP port on a node's machine.
    fn listen(&mut self, node: usize, port: u16) -> Handle;

    fn accept(&mut self, listener: Handle) -> Option<Handle>;

    /// Sends bytes to the peer of a connection, or to an attached command.
    fn write(&mut self, handle: Handle, bytes: &[u8]);

    /// Tells a command or a peer that no more bytes come. Returns false while earlier ones wait, and must then be repeated.
    fn end_input(&mut self, handle: Handle) -> bool;

    /// Returns the output of a node's latest container, or of the one before.
    fn output(&self, node: usize, is_previous: bool) -> &Output;

    fn transfer(&mut self, handle: Handle) -> &mut Transfer;

    /// Kills the first process of a command, and leaves its children and its handle.
    fn kill_command(&mut self, _handle: Handle) {}

    /// Whether a command, or a child that has outlived it, can still write to its output. No step follows when that changes.
    fn has_open_output(&self, _handle: Handle) -> bool {
        false
    }

    /// Closes a connection or kills a command. The handle must not be used afterwards.
    fn close(&mut self, handle: Handle);

    /// Whether the run has begun. A slot that is added earlier takes the indices of the clients, so no run can follow.
    fn has_begun(&self) -> bool;

    /// Adds a slot that the layout lacks, and returns the first of its consecutive nodes. Faults and checks do not see them.
    fn add_slot(&mut self, names: &[String]) -> usize;

    /// Adds a node to a slot, and returns it. Faults and checks do not see it.
    fn extend_slot(&mut self, _slot: usize, _name: &str) -> Option<usize> {
        None
    }

    /// Gives an empty slot a network with this address, on a machine.
    fn place(&mut self, slot: usize, machine: usize, ip: Ipv4Addr);

    /// Lets the checks follow the pod that is about to run in a spare slot.
    fn prepare_spare(&mut self, _spare: usize) {}

    /// Makes a spare slot the one that faults and checks know by the pod's name. The main slot must be empty, and becomes the spare.
    fn promote_spare(&mut self, _spare: usize) {}

    /// Removes the network of a slot whose containers have ended.
    fn vacate(&mut self, slot: usize);

    /// Gives these translations to the machines that have a link to a node. Returns whether all machines have one.
    fn distribute(&mut self, from: usize, translations: &Translations) -> bool;

    /// Says which translated addresses are node ports or load balancers.
    fn set_entrances(&mut self, _addresses: BTreeSet<SocketAddr>) {}

    /// Limits the connections and datagrams of a slot, including its lookups, until it is placed again.
    fn set_filter(&mut self, _slot: usize, _filter: Filter) {}

    /// Returns the traffic that filters have dropped since the last call. No step follows when they drop some.
    fn take_dropped(&mut self) -> Vec<Dropped> {
        Vec::new()
    }

    /// Creates the volume that [`crate::Source::Volume`] names, unless it exists. `slot` is any slot.
    fn create_volume(&mut self, slot: usize, name: &str, mode_and_group: (u32, u32), is_in_memory: bool);

    /// Replaces all files of a volume at once, by changing the link `..data`.
    fn fill_volume(&mut self, slot: usize, name: &str, files: &[VolumeFile]);

    /// Starts a new container, with a new writable layer.
    fn start_container(&mut self, node: usize, sandbox: Sandbox, command: Command);

    /// Sends a container the stop signal of its image.
    fn stop_container(&mut self, node: usize);

    fn kill_container(&mut self, node: usize);
}

impl Transfer {
    #[cfg_attr(
        not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
        expect(dead_code)
    )]
    pub(crate) fn failed(error: impl Into<io::Error>) -> Transfer {
        Transfer { end: Some(Err(error.into().to_string())), ..Transfer::default() }
    }
}
