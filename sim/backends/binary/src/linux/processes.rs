//! Holds the state of simulated processes and threads, and creates and ends them.

use super::calls::{Call, Scheduling, SharedMapping, SignalStack};
use super::clocks::{Interval, TimerKey};
use super::credentials::{Credentials, Owner, Sender};
use super::exec::Exec;
use super::files::Descriptors;
use super::fs::InodeId;
use super::job_control::{CONTINUED, STOPPED};
use super::signals::{Action, DEFAULT, IGNORE, SIGNALS, SignalInfo};
use super::table::cases;
use super::waiting::Channel;
use super::{Event, JobId, Linux, MemoryId, ProcessId, ThreadId, fast_path};
use crate::guest::layout::STACK_SIZE;
use crate::guest::{Memory, Tracee};
use linux_raw_sys::general::{
    CLD_CONTINUED, CLD_EXITED, CLD_KILLED, CLD_STOPPED, RLIM_NLIMITS, RLIMIT_CORE, RLIMIT_NOFILE,
    RLIMIT_STACK, SA_NOCLDWAIT, SI_USER, SIGABRT, SIGBUS, SIGCHLD, SIGCONT, SIGFPE, SIGILL, SIGSEGV,
};
use std::collections::BTreeMap;
use std::rc::Rc;

/// A world has no more threads than this, so that a program that starts processes without end cannot exhaust the host.
pub const THREADS_MAX: usize = 4_096;

#[derive(Clone)]
pub struct Process {
    pub node: usize,
    pub job: JobId,
    pub pid: i32,
    /// `None` once the parent has ended, and for the first process of a job.
    pub parent: Option<ProcessId>,
    /// It adopts the orphans among its descendants.
    pub is_subreaper: bool,
    pub group: i32,
    pub session: i32,
    pub threads: Vec<ThreadId>,
    /// The real first thread, if it has exited while others run on.
    pub exited_leader: Option<Tracee>,
    /// The wait status, from the end of the process until its parent has asked for it.
    pub status: Option<i32>,
    pub is_stopped: bool,
    /// The wait status of its last stop or continuation, until its parent has asked for it.
    pub unreported_change: Option<i32>,
    /// After `vfork`, the process uses its parent's memory until it calls `exec` or ends.
    pub borrows_memory: bool,
    /// The signals that its end sends to its parent, and that its parent's end sends to it.
    pub exit_signal: u32,
    pub death_signal: u32,
    pub descriptors: Descriptors,
    pub credentials: Credentials,
    pub(super) restrictions: Option<super::container::Restrictions>,
    pub root: InodeId,
    pub directory: InodeId,
    pub umask: u32,
    /// The kinds of mappings that a core dump would contain.
    pub coredump_filter: u32,
    /// The soft and the hard limit of each resource.
    pub limits: [(u64, u64); RLIM_NLIMITS as usize],
    pub actions: [Action; SIGNALS as usize + 1],
    pub signals: Vec<SignalInfo>,
    /// Handlers that have not returned.
    pub signal_frames: u32,
    pub timers: BTreeMap<i32, SignalTimer>,
    pub executable: Vec<u8>,
    pub started_with: Rc<Exec>,
    pub name: Vec<u8>,
    /// The address and length of its arguments.
    pub arguments: (u64, usize),
    /// On the machine's monotonic clock.
    pub started: u64,
    pub cpu_time: std::time::Duration,
    /// The start and the end of the heap of `brk`.
    pub heap: (u64, u64),
    /// It is null while the process has no program.
    pub memory: MemoryId,
    pub shared_mappings: Vec<SharedMapping>,
    /// The mapped files that hold code: start, end, offset in the file, and path.
    pub code: Vec<(u64, u64, u64, Vec<u8>)>,
    /// Whether one of them needs slow readings of the clock. `calibration` explains that.
    pub is_hasty: bool,
    /// The breakpoints in that code, by their addresses.
    pub traps: BTreeMap<u64, super::traps::Trap>,
    pub aio: super::calls::AioContexts,
    pub fast_path: fast_path::ProcessState,
}

/// A timer of `alarm`, `setitimer` or `timer_create`.
#[derive(Clone, Copy, Default)]
pub struct SignalTimer {
    pub(super) interval: Interval,
    /// Zero if it sends none.
    pub signal: u32,
    pub value: u64,
    pub thread: Option<ThreadId>,
    pub clock: u32,
}

#[derive(Clone)]
pub struct Thread {
    pub tracee: Tracee,
    pub process: ProcessId,
    pub node: usize,
    pub tid: i32,
    /// The system call that it is in.
    pub call: Option<Call>,
    pub is_blocked: bool,
    pub channels: Vec<Channel>,
    pub timer: Option<TimerKey>,
    pub mask: u64,
    /// The mask to restore after a call that waits with another one, such as `sigsuspend`.
    pub saved_mask: Option<u64>,
    pub signal_stack: SignalStack,
    pub signals: Vec<SignalInfo>,
    /// The address that is cleared and woken as a futex when the thread ends.
    pub clear_tid: u64,
    /// The address of the list of the robust mutexes that it holds.
    pub robust_list: u64,
    pub scheduling: Scheduling,
    pub cpu: super::scheduler::CpuUsage,
    /// When it last passed the breakpoint of a busy loop, and how often it has done so at that moment.
    pub turns: (u64, u32),
    /// The loop in which it was made to sleep.
    pub spin: Option<crate::guest::loops::Spin>,
    /// It has slept in a busy loop without `pause`, and has neither waited nor woken another thread since.
    pub has_spun: bool,
    pub(super) hold: super::holds::HoldState,
    /// The address of the lock before which it was held, and which it passes next without another draw.
    pub held_before: Option<u64>,
    pub costs: super::costs::ThreadCosts,
    pub fast_path: fast_path::ThreadState,
    /// It is set until the dynamic linker has relocated a new program.
    pub linking: Option<Box<super::linking::Linking>>,
}

impl Process {
    /// The first process of a job, before it has a program.
    pub(super) fn new(node: usize, job: JobId, pid: i32, root: InodeId, credentials: Credentials) -> Process {
        let mut limits = [(u64::MAX, u64::MAX); RLIM_NLIMITS as usize];
        limits[RLIMIT_NOFILE as usize] = (16_384, 65_536);
        limits[RLIMIT_STACK as usize].0 = STACK_SIZE;
        limits[RLIMIT_CORE as usize].0 = 0;
        Process {
            node,
            job,
            pid,
            parent: None,
            is_subreaper: false,
            group: pid,
            session: pid,
            threads: Vec::new(),
            exited_leader: None,
            status: None,
            is_stopped: false,
            unreported_change: None,
            borrows_memory: false,
            exit_signal: SIGCHLD,
            death_signal: 0,
            descriptors: Descriptors::default(),
            credentials,
            restrictions: None,
            root,
            directory: root,
            umask: 0o022,
            coredump_filter: 0x33,
            limits,
            actions: [Action::default(); SIGNALS as usize + 1],
            signals: Vec::new(),
            signal_frames: 0,
            timers: BTreeMap::new(),
            executable: Vec::new(),
            started_with: Rc::default(),
            name: Vec::new(),
            arguments: (0, 0),
            started: 0,
            cpu_time: std::time::Duration::ZERO,
            heap: (0, 0),
            memory: MemoryId::default(),
            shared_mappings: Vec::new(),
            code: Vec::new(),
            is_hasty: false,
            traps: BTreeMap::new(),
            aio: Default::default(),
            fast_path: fast_path::ProcessState::default(),
        }
    }

    /// What `fork` copies.
    pub(super) fn child(&self, pid: i32, parent: ProcessId) -> Process {
        Process {
            parent: Some(parent),
            descriptors: self.descriptors.clone(),
            executable: self.executable.clone(),
            name: self.name.clone(),
            shared_mappings: self.shared_mappings.clone(),
            code: self.code.clone(),
            is_hasty: self.is_hasty,
            traps: self.traps.clone(),
            fast_path: self.fast_path.clone(),
            group: self.group,
            session: self.session,
            umask: self.umask,
            restrictions: self.restrictions.clone(),
            coredump_filter: self.coredump_filter,
            limits: self.limits,
            actions: self.actions,
            signal_frames: self.signal_frames,
            arguments: self.arguments,
            heap: self.heap,
            directory: self.directory,
            started_with: self.started_with.clone(),
            ..Process::new(self.node, self.job, pid, self.root, self.credentials.clone())
        }
    }

    /// A signal names the real user of its sender.
    pub(super) fn sender(&self) -> Sender {
        Sender {
            pid: self.pid,
            owner: Owner { user: self.credentials.user.real, group: self.credentials.group.real },
        }
    }

    /// A connection names the effective user of its peer.
    pub(super) fn peer(&self) -> Sender {
        Sender { pid: self.pid, owner: self.credentials.effective_owner() }
    }

    /// Process 1 gets only the signals for which it has a handler. Only containers have such a process.
    pub(super) fn is_immune_to(&self, signal: u32) -> bool {
        self.pid == 1 && self.actions[signal as usize].handler == DEFAULT
    }

    pub(super) fn ignores(&self, signal: u32) -> bool {
        self.actions[signal as usize].ignores(signal) || self.is_immune_to(signal)
    }
}

impl Linux {
    pub(super) fn last_pid(&mut self, node: usize) -> &mut i32 {
        let node = &mut self.nodes[node];
        self.shared_ids.get_mut(&node.host).map_or(&mut node.last_pid, |shared| &mut shared.last_pid)
    }

    pub(super) fn next_pid(&mut self, node: usize) -> i32 {
        let last = self.last_pid(node);
        *last += 1;
        *last
    }

    pub(super) fn process_numbered(&self, node: usize, pid: i32) -> Option<ProcessId> {
        let found = self.nodes_seen_by(node).find_map(|it| it.processes.get(&pid).copied());
        if found.is_none() && pid == 1 { self.pause_of(node) } else { found }
    }

    pub(super) fn thread_numbered(&self, node: usize, tid: i32) -> Option<ThreadId> {
        let threads = self.processes_seen_by(node).flat_map(|process| &self.processes[process].threads);
        threads.copied().find(|thread| self.threads[*thread].tid == tid)
    }

    /// The sender of the signals that come from outside a node.
    pub(super) fn outsider(&self, node: usize) -> Sender {
        Sender { pid: 0, owner: if self.is_container(node) { Owner::ROOT } else { Owner::USER } }
    }

    /// Processes without a parent belong to an `init` that reaps them at once. A container cannot see that process.
    pub(super) fn parent_pid(&self, id: ProcessId) -> i32 {
        self.processes[id]
            .parent
            .map_or(self.confined(id).is_none().into(), |parent| self.processes[parent].pid)
    }

    pub(super) fn memory_of(&self, id: ProcessId) -> Option<Memory> {
        self.processes[id].threads.first().map(|thread| self.threads[*thread].tracee.memory())
    }

    /// Adds a process, and takes the references to what it has inherited.
    pub(super) fn add_process(&mut self, mut process: Process) -> ProcessId {
        process.started = self.monotonic(process.node);
        process.descriptors.open().for_each(|(_, descriptor)| _ = self.retain_file(descriptor.file));
        let node = &mut self.nodes[process.node];
        let mapped = process.shared_mappings.iter().map(|mapping| mapping.inode);
        mapped
            .chain([process.root, process.directory])
            .for_each(|inode| self.stores[process.node].tree.hold(inode));
        let pid = process.pid;
        let id = self.processes.insert(process);
        node.processes.insert(pid, id);
        id
    }

    /// Adds a thread that is ready to run.
    pub(super) fn add_thread(&mut self, process: ProcessId, tracee: Tracee, tid: i32, mask: u64) -> ThreadId {
        let id = self.threads.insert(Thread {
            tracee,
            process,
            node: self.processes[process].node,
            tid,
            call: None,
            is_blocked: false,
            channels: Vec::new(),
            timer: None,
            mask,
            saved_mask: None,
            signal_stack: SignalStack::default(),
            signals: Vec::new(),
            clear_tid: 0,
            robust_list: 0,
            scheduling: Scheduling::default(),
            cpu: Default::default(),
            has_spun: false,
            hold: Default::default(),
            held_before: None,
            costs: Default::default(),
            turns: (0, 0),
            spin: None,
            fast_path: Default::default(),
            linking: None,
        });
        self.processes[process].threads.push(id);
        self.enqueue(id);
        id
    }

    /// Forgets a thread, and returns the real one.
    pub(super) fn remove_thread(&mut self, id: ThreadId) -> Tracee {
        self.stop_waiting(id);
        let thread = self.threads.remove(id).expect("it was running");
        self.processes[thread.process].threads.retain(|other| *other != id);
        if self.nodes[thread.node].disk.syncing.remove(&id).is_some() {
            self.notify(Channel::Disk(thread.node));
        }
        if let Some(ends) = thread.call.and_then(|call| call.held) {
            self.close_ends(ends);
        }
        self.measure_thread(&thread.tracee);
        thread.tracee
    }

    /// Kills the real process behind a simulated one, which then has no threads and no memory.
    pub(super) fn kill_real_process(&mut self, id: ProcessId) {
        let threads = self.processes[id].threads.clone();
        let mut tracees: Vec<Tracee> = threads.into_iter().map(|thread| self.remove_thread(thread)).collect();
        self.release_memory(id);
        let process = &mut self.processes[id];
        process.aio.clear();
        tracees.extend(process.exited_leader.take());
        let times = Tracee::kill_process(&tracees.iter().collect::<Vec<_>>());
        let sum = &mut self.nodes[process.node].host_cpu;
        sum.user += times.user;
        sum.system += times.system;
        let node = process.node;
        let mappings = std::mem::take(&mut process.shared_mappings);
        mappings.into_iter().for_each(|mapping| self.stores[node].tree.release(mapping.inode));
        if std::mem::take(&mut process.borrows_memory)
            && let Some(parent) = process.parent
        {
            self.notify(Channel::Children(parent));
        }
    }

    /// Ends a process with a wait status.
    pub(super) fn end_process(&mut self, id: ProcessId, status: i32) {
        self.see_end(id, status);
        self.end_work(id);
        let Some(process) = self.processes.get_mut(id).filter(|process| process.status.is_none()) else {
            return;
        };
        process.status = Some(status);
        let node = process.node;
        let job = process.job;
        let folders = [process.root, process.directory];
        let timers = std::mem::take(&mut process.timers);
        // Closing a file can write it back. If the host cannot read a mapped file, the next access to it reports that.
        let _ = self.note_activity(node);
        if self.machine_of(node).has_power {
            self.abandon_mutexes_of_process(id);
            let mut calls =
                self.processes[id].threads.iter().filter_map(|thread| self.threads[*thread].call.as_ref());
            if self.nodes[node].disk.faults.is_stuck() && calls.any(Call::waits_for_disk) {
                self.meet(cases::KILL_ON_STUCK_DISK);
            }
        }
        self.end_sdk_output(id, matches!(exit_of(status), crate::Exit::Code(_)));
        self.kill_real_process(id);
        self.close_descriptors(id, |_, _| true);
        folders.into_iter().for_each(|folder| self.stores[node].tree.release(folder));
        timers.values().for_each(|timer| self.cancel_timer(node, timer.interval.next));
        self.undo_semaphores(id);
        if self.first_process(node) == Some(id) {
            self.end_container(node);
        }
        self.observe_exit(id, exit_of(status));
        self.orphan_children(id);
        self.tell_manager(id, |_| Some(super::ServiceEvent::Ended(exit_of(status))));
        if self.jobs.get(&job).is_some_and(|job| job.leader == id) {
            self.end_job(job);
            self.events.push(Event::Ended { job, exit: exit_of(status) });
        } else if [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT].contains(&(status as u32 & 0x7f)) {
            let name = String::from_utf8_lossy(&self.processes[id].name).into_owned();
            self.events.push(Event::ChildCrashed { job, name, exit: exit_of(status) });
        }
        self.notify(Channel::End(id));
        self.notify_parent(id, status);
    }

    fn orphan_children(&mut self, id: ProcessId) {
        let node = self.processes[id].node;
        let ancestors = std::iter::successors(self.processes[id].parent, |it| self.processes[*it].parent);
        let mut reapers =
            ancestors.filter(|it| self.processes[*it].is_subreaper).chain(self.process_numbered(node, 1));
        let reaper = reapers.find(|it| self.processes[*it].status.is_none());
        for child in self.children_of(id) {
            let Some(process) = self.processes.get_mut(child) else { continue };
            process.parent = reaper;
            process.exit_signal = SIGCHLD;
            match (process.status, process.death_signal) {
                (Some(status), _) => self.notify_parent(child, status),
                (None, 0) => {}
                (None, signal) => self.send_signal(
                    child,
                    None,
                    SignalInfo::of_process(signal, SI_USER as i32, self.outsider(node), 0),
                ),
            }
        }
    }

    fn notify_parent(&mut self, id: ProcessId, status: i32) {
        let Process { parent, exit_signal, .. } = self.processes[id];
        let Some(parent) = parent else { return self.reap(id) };
        let sender = self.processes[id].sender();
        if self.is_pause(parent) {
            return self.reap(id);
        } else if self.is_built_in_init(parent) {
            return self.reap_for_init(parent, id, status);
        }
        let action = self.processes[parent].actions[SIGCHLD as usize];
        if action.handler == IGNORE || action.flags & u64::from(SA_NOCLDWAIT) != 0 {
            self.reap(id);
        }
        self.notify(Channel::Children(parent));
        if exit_signal != 0 && (exit_signal != SIGCHLD || action.handler != IGNORE) {
            self.send_signal(parent, None, child_info(exit_signal, sender, status));
        }
    }

    pub(super) fn children_of(&self, id: ProcessId) -> Vec<ProcessId> {
        let neighbours = self.nodes[self.processes[id].node].processes.values().copied();
        neighbours.filter(|other| self.processes[*other].parent == Some(id)).collect()
    }

    pub fn is_first_process_alive(&self, node: usize) -> bool {
        self.first_process(node).is_some_and(|id| self.processes[id].status.is_none())
    }

    /// Forgets a process that has ended.
    pub(super) fn reap(&mut self, id: ProcessId) {
        if let Some(process) = self.processes.remove(id) {
            self.nodes[process.node].processes.remove(&process.pid);
        }
    }
}

/// Builds the `siginfo_t` that tells a parent about a child with this wait status.
pub(super) fn child_info(signal: u32, child: Sender, status: i32) -> SignalInfo {
    match exit_of(status) {
        _ if status == CONTINUED => {
            SignalInfo::of_process(signal, CLD_CONTINUED as i32, child, SIGCONT.into())
        }
        _ if status & 0xff == STOPPED => {
            SignalInfo::of_process(signal, CLD_STOPPED as i32, child, status as u64 >> 8)
        }
        crate::Exit::Code(code) => SignalInfo::of_process(signal, CLD_EXITED as i32, child, code.into()),
        crate::Exit::Signal(cause) => SignalInfo::of_process(signal, CLD_KILLED as i32, child, cause.into()),
    }
}

fn exit_of(status: i32) -> crate::Exit {
    match status & 0x7f {
        0 => crate::Exit::Code((status >> 8) as u8),
        signal => crate::Exit::Signal(signal as u8),
    }
}
