//! The simulated Linux: all that system calls can see or change, for all machines of a world.
//!
//! A *machine* has an address and clocks. A *node* on a machine has its own file system and process ids. It is either
//! a *container*, which has an image and users, or *plain*, which has the host's installations and one user.
//! A *job* is a program that the world starts on a node, with the processes that it starts in turn.
//!
//! Exactly one thread runs at a time (`scheduler`). When it makes a system call, a handler in `calls` answers it or parks the
//! thread (`waiting`); a parked call is tried again when something that it waits for changes. Time passes a little with each
//! call, and jumps when no thread can run. All times here are nanoseconds.

mod abi;
mod boot;
mod busy;
mod calibration;
mod calls;
mod census;
mod clocks;
mod container;
mod control;
mod costs;
mod credentials;
mod disk;
mod disk_history;
mod epoll;
mod exec;
mod fast_path;
mod files;
pub mod fs;
mod full_disk;
mod generated_code;
mod holds;
mod inspection;
mod interfaces;
mod job_control;
mod linking;
mod memory;
mod naps;
mod observation;
mod passwords;
mod permissions;
mod pipes;
mod processes;
mod profiling;
mod scheduler;
mod sdk;
mod signals;
mod snapshot;
mod stacks;
mod strace;
mod table;
mod traps;
mod true_time;
mod waiting;

pub use clocks::TimerKey;
pub use container::{Invocation, NOTIFY_SOCKET, ProgramFile, ServiceEvent, Volume};
pub use control::{Event, JobId, NodeSpec};
pub use disk_history::DiskHistory;
pub use observation::Deed;
pub use sdk::{CATALOG, TEMPLATES};
pub use snapshot::{Frozen, Mappings};
pub use strace::shown_bytes;
pub use table::refusal_names;

use crate::guest::{CPUS, Supervisor};
use clocks::Machine;
use disk::Disk;
use files::OpenFile;
use firedrill_contract::ChaCha8Rng;
use firedrill_simulator::kernel::Latency;
use firedrill_simulator::kernel::lateness::LateWakes;
use firedrill_simulator::shared::disk::{DiskMode, Survivors};
use firedrill_simulator::shared::net::Net;
use firedrill_simulator::trace::Tracer;
use firedrill_simulator::world::{FaultId, HostIndex};
use fs::{InodeId, Mounts, RunFolder, Stores, Tree};
pub use inspection::Held;
use pipes::Pipe;
use processes::{Process, Thread};
use slotmap::SlotMap;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddrV4;
use std::path::PathBuf;
use std::rc::Rc;
use waiting::Channel;

pub const SECOND: u64 = 1_000_000_000;

/// What every simulated machine appears to be.
const MEMORY_BYTES: u64 = 8 << 30;
const KERNEL_RELEASE: &str = "6.1.0";
/// The user and group of all processes of a plain node. It is not root, which several servers refuse to run as.
const USER: u32 = 1_000;
/// The working directory and home of every job.
pub const HOME: &str = crate::HOME;
/// The resolver that every machine asks.
pub const NAME_SERVER: SocketAddrV4 = SocketAddrV4::new(crate::orchestration::NAME_SERVER, 53);

/// Purposes of random streams. The other worlds use smaller numbers.
mod purpose {
    pub(super) const SCHEDULE: u16 = 50;
    pub(super) const NODE: u16 = 51;
    pub(super) const DISK: u16 = 52;
    pub(super) const MACHINE: u16 = 53;
}

slotmap::new_key_type! {
    pub struct ProcessId;
    pub struct ThreadId;
    /// An open file description, which several descriptors may share.
    pub struct FileId;
    pub struct PipeId;
    pub struct MemoryId;
}

pub struct Linux {
    pub net: Net,
    pub tracer: Tracer,
    /// True time.
    now: u64,
    /// The true time at which the run begins. Before it, the servers start and find each other.
    pub origin: u64,
    machines: Vec<Machine>,
    nodes: Vec<Node>,
    stores: Stores,
    /// The root of each volume and bind mount of the containers.
    volumes: BTreeMap<container::VolumeName, InodeId>,
    /// The settings below `/proc/sys` that have been changed, by their hosts and paths.
    sysctls: BTreeMap<(HostIndex, &'static str), String>,
    /// The machine on which each host runs that is a pod.
    pod_machines: BTreeMap<HostIndex, HostIndex>,
    /// The pods whose containers share their process ids.
    shared_ids: BTreeMap<HostIndex, container::SharedIds>,
    processes: SlotMap<ProcessId, Process>,
    threads: SlotMap<ThreadId, Thread>,
    memories: SlotMap<MemoryId, memory::ProcessMemory>,
    files: SlotMap<FileId, OpenFile>,
    pipes: SlotMap<PipeId, Pipe>,
    /// The files of discarded messages that are being released.
    discarded: VecDeque<FileId>,
    added_addresses: Vec<interfaces::InterfaceAddress>,
    jobs: BTreeMap<JobId, control::Job>,
    last_job: u64,
    runnable: VecDeque<ThreadId>,
    waiters: BTreeMap<Channel, Vec<ThreadId>>,
    /// The epoll instances that watch each channel, with the key of their interest.
    watchers: BTreeMap<Channel, Vec<(FileId, epoll::Key)>>,
    schedule: scheduler::Schedule,
    late_wakes: Option<LateWakes>,
    sync_latency: Latency,
    /// The mode of the disks that nodes get from now on.
    pub disk_mode: DiskMode,
    pub survivors: Survivors,
    fast_path: fast_path::FastPath,
    holds: holds::Holds,
    /// The points at which a thread stops, because a fault waits for them.
    pub watched: Vec<firedrill_simulator::world::Point>,
    /// The changes of files in this run, if it records them.
    pub disk_history: Option<DiskHistory>,
    pub observation: observation::Observation,
    pub sdk: sdk::Sdk,
    pub examiner: stacks::Examiner,
    events: Vec<Event>,
    effects: BTreeMap<FaultId, u64>,
    /// Why this run is no evidence, without repetitions.
    problems: Vec<String>,
    host_files: HostFiles,
    /// The rows of the table that the run has met and that are not exact, by their names.
    deviations: BTreeMap<&'static str, table::Support>,
    /// The refusal that the present call has met.
    last_refusal: Option<&'static str>,
    /// The missing calls and options that may fail without making the run inconclusive.
    pub accepted_refusals: Vec<String>,
    pub cpu: crate::guest::Cpu,
    /// Whether the run learns the passwords that programs are given.
    pub learns_passwords: bool,
    /// The nodes and paths of the files that containers have opened during that time, which show their libraries.
    pub opened_at_start: std::collections::BTreeSet<(usize, Vec<u8>)>,
    usage: crate::Usage,
    costs: costs::CostModel,
    census: census::Census,
    /// The busy loops that are known, and the one that has ended this run.
    pub busy_loops: Vec<crate::KnownLoop>,
    pub new_busy_loop: Option<crate::KnownLoop>,
    /// How often in a row a thread did not spin at a remembered place, by its address.
    false_alarms: BTreeMap<u64, u32>,
    /// A world without the fast path has none.
    loaded_copies: Option<Rc<RefCell<linking::LoadedCopies>>>,
    start_counts: linking::StartCounts,
    // Fields are dropped in order, and the guests must be gone before their files.
    supervisor: Supervisor,
    folder: RunFolder,
}

/// The real paths of the host's files that a run depends on.
#[derive(Clone, Default)]
pub struct HostFiles {
    /// Programs and libraries.
    pub loaded: BTreeSet<PathBuf>,
    /// All files that were opened, and scripts that were run.
    pub read: BTreeSet<PathBuf>,
}

#[derive(Clone)]
struct Node {
    name: String,
    host: HostIndex,
    capabilities: Vec<crate::Capability>,
    container: Option<container::Container>,
    mounts: Mounts,
    disk: Disk,
    processes: BTreeMap<i32, ProcessId>,
    last_pid: i32,
    /// The last process id before the first program, which varies only a little between boots.
    pid_at_boot: i32,
    /// The source of `getrandom` and its like.
    random: ChaCha8Rng,
    /// The faults that keep its threads from running, and the threads that would run.
    paused_by: Vec<FaultId>,
    parked: Vec<ThreadId>,
    /// This fault pauses the node when it next sends to the network.
    pauses_at_send: Option<FaultId>,
    /// System V shared memory segments, by their ids.
    segments: BTreeMap<i32, calls::Segment>,
    semaphores: calls::Semaphores,
    refused: Vec<&'static str>,
    /// Only a container that has started has one.
    cpu: Option<costs::CpuAccount>,
    /// The real CPU time of its processes that have ended.
    host_cpu: crate::guest::CpuTimes,
}

impl Linux {
    fn tree_of(&mut self, process: ProcessId) -> &mut Tree {
        &mut self.stores[self.processes[process].node].tree
    }

    /// Notes that the run depends on a regular file, if that is the host's.
    fn note_read(&mut self, node: usize, inode: InodeId) {
        let tree = &mut self.stores[node].tree;
        let real = tree.content(inode).and_then(|content| content.host_path()).map(PathBuf::from);
        self.host_files.read.extend(real.filter(|real| !tree.is_of_image(real)));
    }

    fn random_bytes(&mut self, node: usize, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        rand_core::Rng::fill_bytes(&mut self.nodes[node].random, &mut bytes);
        bytes
    }

    /// Makes the run inconclusive.
    pub fn report_problem(&mut self, problem: String) {
        const PROBLEMS_MAX: usize = 10;
        if self.problems.len() < PROBLEMS_MAX && !self.problems.contains(&problem) {
            self.problems.push(problem);
        }
    }

    pub fn count_effect(&mut self, fault: FaultId) {
        *self.effects.entry(fault).or_default() += 1;
    }

    /// Kills the real processes. Nothing can run afterwards.
    pub fn shut_down(&mut self) {
        let processes: Vec<ProcessId> = self.processes.keys().collect();
        processes.into_iter().for_each(|process| self.kill_real_process(process));
    }
}

impl Drop for Linux {
    fn drop(&mut self) {
        self.shut_down();
    }
}
