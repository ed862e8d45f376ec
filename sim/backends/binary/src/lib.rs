//! The backend `binary`: unmodified Linux programs in virtual time, on the simulated network, repeatable by seed.
//!
//! The calling thread becomes a supervisor that owns all state. Programs run as real processes under ptrace, one thread at a
//! time, and every system call that touches the outside is answered by the supervisor. The four layers are:
//!
//! - `guest`, the transport: real processes, their memory, and the way in which calls reach the supervisor.
//! - `linux`, the meaning: a simulated kernel with files, sockets, processes, signals and clocks.
//! - `world`, the [`World`] that the harness drives: it starts [`Program`]s, reads their logs, and injects faults.
//! - `branching`, the [`Snapshots`]: many runs continue copies of one world.
//!
//! `docker` runs the same drills on a real engine, and `stacks` unwinds the programs. The simulation is no security sandbox: it keeps
//! well-behaved programs from reaching the host by accident.

#![deny(unsafe_code)]

pub mod application;
mod container;
pub mod data;
pub mod docker;
pub mod examination;
mod fingerprint;
pub mod host;
pub mod orchestration;
pub mod profile;
mod program;
pub mod real_time;
pub mod roll_call;
mod sandbox;
mod snapshots;
mod startup;
mod sysctls;

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod branching;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod guest;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod linux;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod stacks;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod world;

pub use container::{Condition, Container, HealthCheck, Restart, Service};
pub use fingerprint::{cpu_fingerprint, file_fingerprint, file_mode};
pub use firedrill_simulator::world::programs::{ASSERTIONS, DurableStep, Exit, Reuse};
pub use program::{
    Additions, Capability, Command, HOME, Launch, Monitor, PATH, Program, Query, Start, Upgrade,
};
pub use sandbox::{HostEntry, HostSystem, Mount, Running, Sandbox, Source};
pub use snapshots::{Branching, Snapshots};
pub use startup::{ContainerState, Seen, Startup, TwoWatchers, Watcher};
pub use startup::{Conversation, Refusal};

use firedrill_contract::{SocketAddrV4, System};
use firedrill_driver::driver::Wire;
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::shared::disk::DiskMode;
use firedrill_simulator::simulation::Simulation;
#[cfg(doc)]
use firedrill_simulator::world::World;
use firedrill_simulator::world::{HostIndex, Layout};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

/// What runs in a world, beyond its layout.
#[derive(Default)]
pub struct Deployment {
    /// The programs, by the index of the layout's process that each replaces. Other processes run as their models.
    pub programs: BTreeMap<usize, Program>,
    /// The further settings of some programs, by the same indices as `programs`.
    pub additions: BTreeMap<usize, Additions>,
    /// The programs that run in containers, by the same indices as `programs`.
    pub containers: BTreeMap<usize, Container>,
    /// Decides which pods run, and where.
    pub orchestration: Option<orchestration::Orchestration>,
    /// Runs the containers in real time, in the place of the simulation.
    pub engine: Option<Box<dyn real_time::ContainerEngine>>,
    /// Decides when the containers are ready for the run.
    pub watcher: Option<Watcher>,
    pub two_watchers: Option<TwoWatchers>,
    /// Whether the watcher begins only when all programs are ready and have formed their cluster.
    pub watches_after_forming: bool,
    /// The questions that a recovery check asks. A watcher may replace them.
    pub questions: Vec<roll_call::Question>,
    /// The ways in which an operator sends commands in the Redis protocol. A watcher may replace them.
    pub consoles: Vec<roll_call::Console>,
    /// Virtual addresses, each of which leads to a machine whatever address that has.
    pub services: Vec<(SocketAddrV4, HostIndex)>,
    /// The variables that a user's command needs to find the programs.
    pub environment: BTreeMap<String, String>,
    /// Commands that run inside the world: when, on which process's node, and what. The run ends with the last of them.
    pub inspections: Vec<(Duration, usize, Command)>,
    pub values: Values,
    pub disk_mode: DiskMode,
    /// The time since 1970 that the wall clocks show at first, if it is not [`orchestration::EPOCH`].
    pub date: Option<Duration>,
    /// The size of the largest packet between machines, if it is not Ethernet's.
    pub mtu: Option<u16>,
    /// Whether some seeds let small TCP segments arrive in two parts.
    pub splits_segments: bool,
    /// The features that the CPU shows in addition to the usual ones, by their names in `/proc/cpuinfo`.
    pub cpu_features: Vec<String>,
    /// The missing calls and options that may fail without making the run inconclusive, among [`refusal_names`].
    pub accepted_refusals: Vec<String>,
    /// The places at which threads are made to sleep, because they would spin there.
    pub busy_loops: Vec<BusyLoop>,
    /// The loops that have ended earlier attempts of this run.
    pub known_loops: Vec<KnownLoop>,
    /// Lets every call stop the guest. A run is the same either way.
    pub without_fast_path: bool,
    pub examination: examination::Examination,
}

/// An instruction in a loop that waits without a system call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BusyLoop {
    /// The program or library, as the node sees it.
    pub file: String,
    pub offset: u64,
}

/// A busy loop that counts its turns, with all that a run has learned about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownLoop {
    /// The program or library, as the node sees it.
    pub file: String,
    /// It tells the file from another build at the same path.
    pub file_size: Option<u64>,
    pub offset: u64,
    pub function: Option<String>,
    /// Threads sleep there. Otherwise they do so only after one has proved never to leave the loop.
    pub is_certain: bool,
}

impl std::fmt::Display for KnownLoop {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}+{:#x}", self.file, self.offset)?;
        self.function.iter().try_for_each(|function| write!(f, " in `{function}`"))
    }
}

impl From<BusyLoop> for KnownLoop {
    fn from(BusyLoop { file, offset }: BusyLoop) -> KnownLoop {
        KnownLoop { file, file_size: None, offset, function: None, is_certain: true }
    }
}

impl KnownLoop {
    /// A run is repeated for at most this many loops.
    pub const MAX: usize = 12;

    /// Whether a run that knew only `known` is to be repeated with this loop. That is never so once `known` has reached its limit.
    pub fn is_new_among(&self, known: &[KnownLoop]) -> bool {
        !known.contains(self) && known.len() < KnownLoop::MAX
    }
}

/// What client programs store under a key.
#[derive(Clone, Copy, Debug, Default)]
pub struct Values {
    /// A key holds a list of values, and not just one.
    pub are_lists: bool,
    /// The size of a value.
    pub bytes: usize,
    /// The number of the workload's clients that stay with one server each.
    pub staying_clients: usize,
}

/// A world of real programs.
pub trait ProgramWorld: Simulation {
    fn report(&self) -> Report;

    /// The memory of all programs now, in bytes, with shared pages counted once.
    fn memory(&self) -> u64;

    /// Continues the world after the run, until its last test command has exited. It does nothing without test commands.
    fn finish_test_commands(&mut self, _are_faults_over: bool) {}

    /// Ends the run and kills its programs, which completes [`Report::usage`].
    fn end_programs(&mut self) {}
}

/// What a run has shown about its programs, apart from the records.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Why the run is no evidence. Each is a sentence without its full stop.
    pub problems: Vec<String>,
    /// The programs that ended with an error or by a fatal signal of their own.
    pub crashes: Vec<Crash>,
    /// The stack of each crash that a signal explains, by its index in `crashes`.
    pub stacks: BTreeMap<usize, firedrill_checkers::record::stacks::Stack>,
    pub examined: examination::Examined,
    /// A sentence for each client program that had not answered for a long time when the run ended.
    pub hanging: Vec<String>,
    /// The busy loop that has ended the run. A run that knows it gets further.
    pub busy_loop: Option<BusyLoop>,
    /// The loop of `busy_loop`, in the form that [`Deployment::known_loops`] takes.
    pub known_loop: Option<KnownLoop>,
    /// The loops that count their turns, and in which threads were made to sleep.
    pub slept_in: Vec<KnownLoop>,
    /// How each inspection ended, if it did, and what it printed.
    pub inspections: Vec<(Option<Exit>, String)>,
    /// The programs and libraries that were loaded.
    pub loaded: Vec<PathBuf>,
    /// The other files of the host that were opened.
    pub read: Vec<PathBuf>,
    /// The entries of bind mounts that were looked up or listed.
    pub seen: Vec<PathBuf>,
    pub deviations: Vec<Deviation>,
    pub usage: Usage,
    /// An earlier run has started the servers, so the watcher of this one was not called.
    pub is_from_snapshot: bool,
    /// Why the started servers allow no snapshot.
    pub not_copied: Option<String>,
    /// The host's error while it copied the world. The run has no result, and must be repeated without snapshots.
    pub failed_copy: Option<String>,
    /// The name and the log of each program, if the world ended before its run began. Passwords are not masked yet.
    pub start_logs: Vec<(String, String)>,
    /// A run that records its notes also lists these.
    pub durable_steps: Vec<DurableStep>,
    pub witnessed: firedrill_checkers::record::witnessed::Witnessed,
    pub data: firedrill_checkers::record::data::DataUse,
    pub behaviour: Option<firedrill_checkers::record::behaviour::Behaviour>,
    pub holds: Vec<firedrill_checkers::record::holds::Hold>,
    pub connections: Option<firedrill_checkers::record::connections::Connections>,
    pub properties: Option<firedrill_checkers::record::properties::Properties>,
    pub code: Vec<firedrill_checkers::record::code::Module>,
    /// The attempts of the application's checks.
    pub application: Option<firedrill_checkers::record::application::Application>,
}

/// A system call, an option or a situation that a run has met, and in which the simulation differs from Linux.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deviation {
    pub name: &'static str,
    /// The call has failed. Otherwise it was approximated.
    pub is_refusal: bool,
    /// The difference in complete sentences. It is empty for what is missing, which [`Report::problems`] describes.
    pub how: &'static str,
    pub can_affect_verdict: bool,
}

#[derive(Clone, Debug)]
pub struct Crash {
    pub node: String,
    pub at: Duration,
    pub exit: Exit,
    pub last_lines: Vec<String>,
}

/// What a run has cost. None of it is the same in every repetition.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// The CPU time of all programs, in their own code and in the host's kernel.
    pub guest_cpu: Duration,
    /// How often a thread stopped for the supervisor, and how many calls it served by itself.
    pub stops: u64,
    pub fast_calls: u64,
    /// The CPU time in the code of servers, and in that of client programs. It is coarse for processes that still run.
    pub servers_user: Duration,
    pub clients_user: Duration,
}

impl std::ops::AddAssign for Usage {
    fn add_assign(&mut self, other: Usage) {
        self.guest_cpu += other.guest_cpu;
        self.stops += other.stops;
        self.fast_calls += other.fast_calls;
        self.servers_user += other.servers_user;
        self.clients_user += other.clients_user;
    }
}

/// Why no world could be started.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{}", host::Trouble::other_platform())]
    Platform,
    #[error("this machine cannot simulate real programs: {0}")]
    Host(#[from] std::io::Error),
    /// No function returns this. A limit that proves too small is named by [`Error::Host`].
    #[error("real programs cannot run while the address space is limited to {0} KiB")]
    AddressSpace(u64),
    #[error("{0}")]
    SetUp(String),
}

/// Checks that real programs can be simulated on this machine.
///
/// # Errors
/// It is no Linux on x86-64 or 64-bit Arm, or it forbids what the supervisor needs.
pub fn check_host() -> Result<(), Error> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    return Ok(host::tolerating(guest::Supervisor::new).map(drop)?);
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Err(Error::Platform)
}

/// The names by which a deployment can accept a refusal. There are none where no program can be simulated.
pub fn refusal_names() -> Vec<&'static str> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    return linux::refusal_names();
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Vec::new()
}

/// The folders in which a program asks the loader to search for its libraries. A file that cannot be read has none.
#[cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    expect(unused_variables)
)]
pub fn library_paths_of(program: &std::path::Path) -> Vec<String> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    return guest::library_paths_of(program).unwrap_or_default();
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Vec::new()
}

/// The reason why a program that ran alone has not succeeded.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{why}")]
pub struct LoneFailure {
    /// Its exit, if it could be simulated to its end.
    pub exit: Option<Exit>,
    /// The end of a sentence.
    pub why: String,
}

impl LoneFailure {
    fn cannot_run(error: impl std::fmt::Display) -> LoneFailure {
        LoneFailure { exit: None, why: format!("cannot run: {error}") }
    }
}

/// Returns the output of a program that runs alone in a world without a network, as for `--version`. It runs once in the life of this process.
///
/// # Errors
/// Why it has not succeeded, as the end of a sentence.
#[cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    expect(unused_variables)
)]
pub fn output_of(program: &Program) -> Result<String, LoneFailure> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    return world::output_of(program);
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Err(LoneFailure::cannot_run(Error::Platform))
}

/// Runs a program alone on one machine until it ends. `output` gets what it prints, and whether that is its standard error.
///
/// # Errors
/// It cannot be started, which has the kind of the reason, or it cannot be simulated to its end.
#[cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    expect(unused_variables)
)]
pub fn run_alone(program: &Program, seed: u64, output: &mut dyn FnMut(bool, &[u8])) -> std::io::Result<Exit> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    return world::run_alone(program, seed, output);
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Err(std::io::Error::other(Error::Platform))
}

/// As [`run_alone`] for a command that is process 1 of a container. The image's entry point and variables are not added to it.
///
/// # Errors
/// It cannot be started, which has the kind of the reason, or it cannot be simulated to its end.
#[cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    expect(unused_variables)
)]
pub fn run_container(
    sandbox: &Sandbox,
    command: &Command,
    seed: u64,
    output: &mut dyn FnMut(bool, &[u8]),
) -> std::io::Result<Exit> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    return world::run_container(sandbox, command, seed, output);
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Err(std::io::Error::other(Error::Platform))
}

/// Starts a world, and lets it run until all programs are ready. The models speak to the programs through `wire`.
///
/// # Errors
/// The host cannot run programs under ptrace, or a set-up command has failed.
#[cfg_attr(
    not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    expect(unused_variables)
)]
pub fn start<S: System>(
    layout: Layout<S>,
    settings: &WorldSettings,
    wire: Option<Rc<dyn Wire<S>>>,
    deployment: Deployment,
) -> Result<Box<dyn ProgramWorld>, Error> {
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    {
        let (servers, clients) = world::divide(layout, settings, wire, deployment);
        let mut world = servers.start(None)?;
        world.join(&clients);
        Ok(Box::new(world))
    }
    #[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
    Err(Error::Platform)
}
