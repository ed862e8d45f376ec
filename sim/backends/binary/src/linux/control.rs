//! Provides the interface through which the world controls the simulated Linux. The world uses it to start jobs, read
//! their output and inject faults.

use super::calls::Halt;
use super::clocks::Machine;
use super::container::{Container, Invocation, ServiceEvent};
use super::credentials::Credentials;
use super::exec::Exec;
use super::fast_path::FastPath;
use super::files::{Descriptor, Ends, Kind};
use super::fs::{Follow, Mounts, RunFolder, Stores, Target, Tree};
use super::pipes::{PIPE_CAPACITY, Pipe};
use super::processes::Process;
use super::scheduler::Schedule;
use super::signals::{SIGNALS, SignalInfo};
use super::waiting::Channel;
use super::{Disk, HOME, HostFiles, Linux, Node, PipeId, ProcessId, purpose};
use crate::guest::{Supervisor, Tracee};
use crate::{Capability, Command, Exit, Sandbox, Usage};
use firedrill_contract::{Random, stream};
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::kernel::lateness::LateWakes;
use firedrill_simulator::shared::disk::DiskMode;
use firedrill_simulator::shared::net::{Change, Net};
use firedrill_simulator::trace::Tracer;
use firedrill_simulator::world::{DiskFault, FaultId, Host, HostIndex};
use linux_raw_sys::general::{O_RDONLY, O_WRONLY, SI_USER, SIGKILL, SIGSTOP};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct JobId(u64);

impl JobId {
    /// Stands in for the job of a process that the world has not started.
    pub(super) const NONE: JobId = JobId(0);

    /// Names a job that a real engine runs.
    pub fn of_engine(ticket: u64) -> JobId {
        JobId(1 << 63 | ticket)
    }
}

#[derive(Clone)]
pub(super) struct Job {
    pub(super) leader: ProcessId,
    /// The pipe of its standard input, while the world holds the other end.
    input: Option<PipeId>,
}

/// What the world must know.
#[derive(Clone)]
pub enum Event {
    Output {
        job: JobId,
        is_error: bool,
        bytes: Vec<u8>,
    },
    /// A line for the timeline.
    Note {
        node: usize,
        text: String,
    },
    /// A thread stands at a watched system call.
    Reached {
        node: usize,
        point: firedrill_simulator::world::Point,
        subject: String,
    },
    /// The first process of a job has ended.
    Ended {
        job: JobId,
        exit: Exit,
    },
    /// Another process of a job has been ended by an error in its own code.
    ChildCrashed {
        job: JobId,
        name: String,
        exit: Exit,
    },
    /// A process is being killed, because its container holds more bytes than its limit.
    OutOfMemory {
        node: usize,
        program: String,
        used: u64,
        limit: u64,
    },
    /// A socket of the world's own has changed.
    Socket(Change),
    Timer(u64),
    /// The machine of this node must be reset.
    WatchdogExpired {
        node: usize,
    },
    /// A process that listens on TCP has got a signal that asks it to exit.
    AskedToExit {
        node: usize,
        pid: i32,
    },
    /// A node has stopped right before a send.
    Held {
        node: usize,
    },
    /// A node has added an address to its machine, or the machine has lost that address.
    Address {
        node: usize,
        address: std::net::Ipv4Addr,
        is_held: bool,
    },
    /// A process on a host has done something that systemd would notice.
    Service {
        node: usize,
        pid: i32,
        event: ServiceEvent,
    },
    /// A process could not be run any longer, so the run must end.
    Abandoned,
}

pub struct NodeSpec {
    pub name: String,
    pub host: HostIndex,
    pub blocks_writes_after: Option<Duration>,
    pub capabilities: Vec<Capability>,
    /// It makes the node a container, whose capabilities are those of the sandbox.
    pub sandbox: Option<Sandbox>,
}

fn stores_for(nodes: &[NodeSpec], folder: &Path) -> Stores {
    let plain = Tree::new(PathBuf::new());
    let mut stores = Stores::default();
    for (at, spec) in nodes.iter().enumerate() {
        let folder = folder.join(at.to_string());
        match nodes[..at].iter().position(|earlier| earlier.sandbox.is_some()) {
            _ if spec.sandbox.is_none() => stores.push(plain.share(folder, DiskMode::default())),
            Some(first) => stores.share(first),
            None => stores.push(Tree::empty(folder)),
        }
    }
    stores
}

impl Linux {
    pub fn new(
        settings: &WorldSettings,
        hosts: &[Host],
        nodes: Vec<NodeSpec>,
        uses_fast_path: bool,
    ) -> io::Result<Linux> {
        let seed = settings.seed;
        let folder = RunFolder::create()?;
        let stores = stores_for(&nodes, folder.path());
        let machine =
            |(host, at): (&Host, u32)| Machine::new(host.name.clone(), stream(seed, purpose::MACHINE, at, 0));
        let nodes: Vec<Node> =
            nodes.into_iter().zip(0..).map(|(spec, at)| Node::new(spec, seed, at)).collect();
        let net = Net::new(settings, &hosts.iter().map(|host| host.ip).collect::<Vec<_>>());
        let schedule = Schedule::new(seed);
        let mut linux = Linux {
            net,
            tracer: Tracer::new(),
            now: 0,
            origin: 0,
            machines: hosts.iter().zip(0..).map(machine).collect(),
            late_wakes: None,
            nodes,
            stores,
            volumes: BTreeMap::new(),
            sysctls: BTreeMap::new(),
            pod_machines: BTreeMap::new(),
            shared_ids: BTreeMap::new(),
            processes: Default::default(),
            threads: Default::default(),
            memories: Default::default(),
            files: Default::default(),
            pipes: Default::default(),
            discarded: Default::default(),
            added_addresses: Vec::new(),
            jobs: BTreeMap::new(),
            last_job: 0,
            runnable: Default::default(),
            waiters: BTreeMap::new(),
            watchers: BTreeMap::new(),
            schedule,
            sync_latency: settings.sync.clone(),
            disk_mode: DiskMode::default(),
            survivors: Default::default(),
            // The fast path leaves out the arguments that the log of calls shows.
            fast_path: FastPath::new(uses_fast_path && !super::strace::is_enabled()),
            holds: Default::default(),
            watched: Vec::new(),
            observation: Default::default(),
            sdk: Default::default(),
            examiner: Default::default(),
            disk_history: None,
            events: Vec::new(),
            effects: BTreeMap::new(),
            problems: Vec::new(),
            host_files: HostFiles::default(),
            deviations: BTreeMap::new(),
            last_refusal: None,
            accepted_refusals: Vec::new(),
            learns_passwords: false,
            opened_at_start: Default::default(),
            cpu: Default::default(),
            usage: Usage::default(),
            busy_loops: Vec::new(),
            new_busy_loop: None,
            false_alarms: BTreeMap::new(),
            costs: Default::default(),
            census: Default::default(),
            loaded_copies: uses_fast_path.then(Default::default),
            start_counts: Default::default(),
            supervisor: Supervisor::new()?,
            folder,
        };
        linux.draw_lateness(settings, seed);
        linux.create_containers(0);
        Ok(linux)
    }

    /// Adds machines and their nodes. A node that is no container still needs [`Linux::replace_tree`].
    pub fn add_machines(
        &mut self,
        settings: &WorldSettings,
        hosts: &[Host],
        nodes: impl Iterator<Item = NodeSpec>,
    ) {
        let seed = settings.seed;
        self.net.add_machines(settings, &hosts.iter().map(|host| host.ip).collect::<Vec<_>>());
        for (host, at) in hosts.iter().zip(self.machines.len() as u32..) {
            let machine = Machine::new(host.name.clone(), stream(seed, purpose::MACHINE, at, 0));
            self.machines.push(self.machines[0].share_date(machine));
        }
        let first = self.nodes.len();
        for (spec, at) in nodes.zip(first as u32..) {
            match self.nodes.iter().position(|node| node.container.is_some()) {
                Some(container) if spec.sandbox.is_some() => self.stores.share(container),
                _ => self.stores.push(Tree::empty(self.folder.path().join(at.to_string()))),
            }
            self.nodes.push(Node::new(spec, seed, at));
        }
        self.create_containers(first);
        self.draw_lateness(settings, seed);
    }

    fn draw_lateness(&mut self, settings: &WorldSettings, seed: u64) {
        self.late_wakes =
            settings.timer_lateness.map(|lateness| LateWakes::new(lateness, seed, self.nodes.len() as u32));
    }

    /// Draws again what is drawn once for a whole run, such as the kind of its schedule.
    pub fn redraw(&mut self, settings: &WorldSettings, seed: u64) {
        self.schedule = Schedule::new(seed);
        self.draw_lateness(settings, seed);
        self.machines
            .iter_mut()
            .zip(0..)
            .for_each(|(it, at)| it.random = stream(seed, purpose::MACHINE, at, 0));
    }

    pub fn take_events(&mut self, events: &mut Vec<Event>) {
        self.notify_sockets();
        events.append(&mut self.events);
    }

    pub fn tree(&mut self, node: usize) -> &mut Tree {
        &mut self.stores[node].tree
    }

    /// Gives a node without processes a copy of this file system in place of its own.
    pub fn replace_tree(&mut self, node: usize, image: &Tree) {
        self.last_job += 1;
        let folder =
            self.folder.path().join(format!("{}-{}", self.nodes[node].name.replace('/', "-"), self.last_job));
        let store = &mut self.stores[node];
        let state = &mut self.nodes[node];
        std::mem::replace(&mut store.tree, image.share(folder, self.disk_mode)).delete();
        state.segments.clear();
        state.semaphores = Default::default();
        store.fifos.clear();
        self.apply_fills(node);
    }

    /// Starts a program. Its standard input stays open for [`Linux::write_input`] if `keeps_input`, and is empty otherwise.
    /// In a container, it does what `docker exec` does.
    pub fn start_job(&mut self, node: usize, command: &Command, keeps_input: bool) -> io::Result<JobId> {
        if self.is_container(node) && self.first_process(node).is_none() && self.system_of(node).is_none() {
            return Err(io::Error::other("the container is not running"));
        }
        self.spawn(node, command, keeps_input, None)
    }

    /// Gives the first process of a job its working directory, and returns its environment.
    fn enter(
        &mut self,
        id: ProcessId,
        command: &Command,
        how: Option<Invocation<'_>>,
    ) -> io::Result<BTreeMap<String, String>> {
        if let Some(how) = how {
            return self.enter_unit(id, how).map(|()| command.environment.clone());
        } else if self.is_container(self.processes[id].node) {
            return self.enter_container(id, command);
        }
        if let Ok(Some(Target::Inode(home))) =
            self.resolve(id, Target::Inode(Tree::ROOT), HOME.as_bytes(), Follow::Yes).map(|it| it.target)
        {
            self.change_directory(id, home);
        }
        Ok(command.variables())
    }

    pub(super) fn spawn(
        &mut self,
        node: usize,
        command: &Command,
        keeps_input: bool,
        how: Option<Invocation<'_>>,
    ) -> io::Result<JobId> {
        let now = self.now;
        self.machine_mut(node).tune(now);
        self.last_job += 1;
        let job = JobId(self.last_job);
        let pid = self.next_pid(node);
        let Node { mounts, capabilities, .. } = &self.nodes[node];
        let id =
            self.add_process(Process::new(node, job, pid, mounts.top.root, Credentials::plain(capabilities)));
        let variables = self.enter(id, command, how).inspect_err(|_| self.end_process(id, SIGKILL as i32))?;
        let input = self.pipes.insert(Pipe::new(PIPE_CAPACITY, false));
        let streams = [
            (Kind::Pipe(Ends { input: Some(input), output: None }), O_RDONLY),
            (Kind::Output { job, is_error: false }, O_WRONLY),
            (Kind::Output { job, is_error: true }, O_WRONLY),
        ];
        for (number, (kind, flags)) in streams.into_iter().enumerate() {
            let file = self.open_file(id, kind, flags);
            self.replace_descriptor(id, number, Some(Descriptor { file, closes_on_exec: false }));
        }
        let runner = if self.is_built_in_init(id) { self.fork_from_init(id, command) } else { id };
        if let Err(error) = self.exec_from_path(runner, command, &variables) {
            self.close_ends(Ends { input: None, output: Some(input) });
            self.end_process(id, SIGKILL as i32);
            return Err(error);
        }
        self.jobs.insert(job, Job { leader: id, input: Some(input) });
        if !keeps_input {
            self.close_input(job);
        }
        Ok(job)
    }

    /// Runs a command's program, which is searched in the folders of its `PATH` unless it names a folder itself.
    fn exec_from_path(
        &mut self,
        id: ProcessId,
        command: &Command,
        variables: &BTreeMap<String, String>,
    ) -> io::Result<()> {
        let program = command.program();
        let folders = variables.get("PATH").map_or("", String::as_str).split(':');
        let paths: Vec<String> = match program.contains('/') {
            true => vec![program.to_owned()],
            false => folders.map(|folder| format!("{folder}/{program}")).collect(),
        };
        for path in paths {
            let arguments = command.words.iter().map(|word| word.clone().into_bytes()).collect();
            let environment =
                variables.iter().map(|(name, value)| format!("{name}={value}").into_bytes()).collect();
            match self.exec(id, Exec { path: path.into_bytes(), arguments, environment }, 0) {
                Ok(_) => return Ok(()),
                Err(Halt::Errno(Errno::NOENT | Errno::NOTDIR)) => {}
                Err(Halt::Errno(Errno::NOEXEC)) => {
                    let own = std::env::consts::ARCH.replace('_', "-");
                    return Err(io::Error::other(format!(
                        "it is neither a script nor a program for {own} Linux"
                    )));
                }
                Err(Halt::Errno(errno)) => return Err(errno.into()),
                Err(Halt::Host(error)) => return Err(error),
                Err(_) => unreachable!("`exec` never waits"),
            }
        }
        Err(io::Error::new(
            io::ErrorKind::NotFound,
            "the program, or the interpreter that it names, does not exist",
        ))
    }

    /// Appends to a job's standard input, however much waits there already.
    pub fn write_input(&mut self, job: JobId, bytes: &[u8]) {
        if let Some(input) = self.jobs.get(&job).and_then(|job| job.input) {
            self.push_to_pipe(input, bytes, Vec::new());
        }
    }

    pub(crate) fn close_input(&mut self, job: JobId) {
        let output = self.jobs.get_mut(&job).and_then(|job| job.input.take());
        self.close_ends(Ends { input: None, output });
    }

    pub(super) fn end_job(&mut self, job: JobId) {
        self.close_input(job);
        self.jobs.remove(&job);
    }

    /// Sends a signal to the first process of a job. It comes from outside, so it can kill or stop a container's process 1.
    pub fn signal_job(&mut self, job: JobId, signal: u8) {
        let Some(leader) = self.jobs.get(&job).map(|job| job.leader) else { return };
        let sender = self.outsider(self.processes[leader].node);
        match signal.into() {
            SIGKILL => self.kill_leader(job),
            SIGSTOP => _ = self.stop_by(leader, SIGSTOP),
            signal @ 1..=SIGNALS => {
                self.send_signal(leader, None, SignalInfo::of_process(signal, SI_USER as i32, sender, 0))
            }
            _ => self.report_problem(format!("Linux has no signal {signal}")),
        }
    }

    /// Kills the first process of a job, and leaves the processes that it has started.
    pub fn kill_leader(&mut self, job: JobId) {
        if let Some(leader) = self.jobs.get(&job).map(|job| job.leader) {
            self.end_process(leader, SIGKILL as i32);
        }
    }

    /// Whether any process still has the standard output or the standard error of a job.
    pub(crate) fn has_open_output(&self, job: JobId) -> bool {
        self.files.values().any(|file| matches!(file.kind, Kind::Output { job: own, .. } if own == job))
    }

    /// Kills the processes of one job on a node, or of all its jobs.
    pub fn kill(&mut self, node: usize, job: Option<JobId>) {
        let processes = self.nodes[node].processes.values().copied();
        let doomed: Vec<ProcessId> =
            processes.filter(|id| job.is_none_or(|job| self.processes[*id].job == job)).collect();
        doomed.into_iter().for_each(|id| self.end_process(id, SIGKILL as i32));
    }

    pub(crate) fn is_suspended(&self, host: HostIndex) -> bool {
        !self.machines[usize::from(host.0)].suspended_by.is_empty()
    }

    pub fn is_paused(&self, node: usize) -> bool {
        !self.nodes[node].paused_by.is_empty()
    }

    /// Stops all processes of a node until the fault heals: at once, or right before the node next sends.
    pub fn pause(&mut self, fault: FaultId, node: usize, before_send: bool) {
        match before_send {
            true => self.nodes[node].pauses_at_send = Some(fault),
            false => self.nodes[node].paused_by.push(fault),
        }
    }

    /// Ends the pauses of a node whose program has ended, unless its whole machine is suspended.
    pub fn forget_pauses(&mut self, node: usize) {
        self.nodes[node].paused_by = self.machine_of(node).suspended_by.clone();
        self.nodes[node].pauses_at_send = None;
        self.unpark(node);
    }

    /// Whether the node must stop now, because it is about to send.
    pub fn holds_send(&mut self, node: usize) -> bool {
        let Some(fault) = self.nodes[node].pauses_at_send.take() else { return false };
        self.pause(fault, node, false);
        self.count_effect(fault);
        self.events.push(Event::Held { node });
        true
    }

    /// Counts that something had to wait for a paused node.
    pub fn count_pause_effect(&mut self, node: usize) {
        self.nodes[node].paused_by.clone().into_iter().for_each(|fault| self.count_effect(fault));
    }

    pub(super) fn nodes_on(&self, host: HostIndex) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].host == host).collect()
    }

    pub fn suspend(&mut self, fault: FaultId, host: HostIndex) {
        self.machines[usize::from(host.0)].suspended_by.push(fault);
        self.stop_clocks(host, true);
        self.net.suspend(host);
        self.nodes_on(host).into_iter().for_each(|node| self.pause(fault, node, false));
    }

    /// A full disk needs [`Linux::fill_disk`] instead.
    pub fn inject_disk_fault(&mut self, fault: FaultId, node: usize, kind: DiskFault) {
        self.catch_up_disk(node);
        self.nodes_on_disk_of(node).into_iter().for_each(|it| self.nodes[it].disk.faults.inject(fault, kind));
    }

    /// Undoes a fault, and returns the nodes that it kept paused until now.
    pub fn heal(&mut self, fault: FaultId) -> Vec<usize> {
        self.net.heal(fault);
        self.end_thread_delays(fault);
        for host in (0..self.machines.len() as u16).map(HostIndex) {
            self.heal_clock(fault, host);
            let suspended_by = &mut self.machines[usize::from(host.0)].suspended_by;
            if suspended_by.extract_if(.., |by| *by == fault).count() > 0 && suspended_by.is_empty() {
                self.stop_clocks(host, false);
                self.net.resume(host);
            }
        }
        let mut resumed = Vec::new();
        for at in 0..self.nodes.len() {
            if self.nodes[at].disk.faults.is_stuck() || self.nodes[at].disk.faults.is_failing() {
                self.catch_up_disk(at);
            }
            self.end_fill(fault, at);
            let node = &mut self.nodes[at];
            node.disk.faults.heal(fault);
            node.pauses_at_send.take_if(|by| *by == fault);
            if node.paused_by.extract_if(.., |by| *by == fault).count() > 0 && node.paused_by.is_empty() {
                self.unpark(at);
                resumed.push(at);
            }
            self.notify(Channel::Disk(at));
        }
        resumed
    }

    pub fn effects(&self, fault: FaultId) -> u64 {
        let disks = self.nodes.iter().map(|node| node.disk.faults.effects(fault));
        self.effects.get(&fault).copied().unwrap_or(0) + self.net.effects(fault) + disks.sum::<u64>()
    }

    /// Draws all that is random from another seed from now on.
    pub fn reseed(&mut self, seed: u64) {
        self.net.reseed(seed);
        self.schedule.random = stream(seed, purpose::SCHEDULE, 0, 0);
        if let Some(late) = &mut self.late_wakes {
            late.reseed(seed);
        }
        for (node, at) in self.nodes.iter_mut().zip(0..) {
            node.random = stream(seed, purpose::NODE, at, 0);
            node.disk.random = stream(seed, purpose::DISK, at, 0);
        }
    }

    pub fn problems(&self) -> &[String] {
        &self.problems
    }

    pub fn note_host_files(&mut self, files: HostFiles) {
        self.host_files.loaded.extend(files.loaded);
        self.host_files.read.extend(files.read);
    }

    pub fn seen_in_bind_mounts(&self) -> Vec<PathBuf> {
        self.stores.trees().flat_map(|tree| tree.bound.iter().cloned()).collect()
    }

    pub fn host_files(&self) -> HostFiles {
        self.host_files.clone()
    }

    pub(super) fn measure_thread(&mut self, tracee: &Tracee) {
        self.usage.guest_cpu += Duration::from_nanos(tracee.cpu_nanos().unwrap_or(0));
    }

    /// What the run has cost so far.
    pub fn usage(&self, is_client: impl Fn(usize) -> bool) -> Usage {
        let mut usage = self.usage;
        let running = self.threads.values().filter_map(|thread| thread.tracee.cpu_nanos());
        usage.guest_cpu += Duration::from_nanos(running.sum());
        let threads =
            self.processes.values().filter_map(|process| Some(&self.threads[*process.threads.first()?]));
        let running = threads.filter_map(|thread| Some((thread.node, thread.tracee.process_times()?)));
        for (node, times) in self.nodes.iter().map(|node| node.host_cpu).enumerate().chain(running) {
            *if is_client(node) { &mut usage.clients_user } else { &mut usage.servers_user } += times.user;
        }
        usage
    }

    /// The memory of all guests, in bytes, with shared pages counted once.
    pub fn guest_memory(&self) -> u64 {
        let first_threads = self.processes.values().filter_map(|process| process.threads.first());
        first_threads.filter_map(|thread| self.threads[*thread].tracee.proportional_memory()).sum()
    }
}

impl Node {
    fn new(spec: NodeSpec, seed: u64, at: u32) -> Node {
        let mut random = stream(seed, purpose::NODE, at, 0);
        // Programs seed their random numbers with their process id, which therefore differs between nodes.
        let pid_at_boot = random.between(1_000, 8_000) as i32;
        Node {
            name: spec.name,
            capabilities: spec.capabilities,
            host: spec.host,
            container: spec.sandbox.map(Container::new),
            mounts: Mounts::alone(Tree::ROOT),
            disk: Disk::new(spec.blocks_writes_after, stream(seed, purpose::DISK, at, 0)),
            processes: BTreeMap::new(),
            last_pid: pid_at_boot,
            pid_at_boot,
            random,
            paused_by: Vec::new(),
            parked: Vec::new(),
            pauses_at_send: None,
            segments: BTreeMap::new(),
            semaphores: Default::default(),
            refused: Vec::new(),
            cpu: None,
            host_cpu: Default::default(),
        }
    }
}
