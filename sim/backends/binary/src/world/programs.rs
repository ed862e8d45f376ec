//! Starts and stops real programs, reads their output, and handles their exits.

use super::journal::LogReader;
use super::last_lines::{LastLines, refusals};
use super::{BinaryWorld, Purpose, Task, images};
use crate::linux::JobId;
use crate::linux::fs::Tree;
use crate::{Additions, Command, Crash, Exit, Launch, Monitor, Program, Query, Start};
use firedrill_checkers::record::programs::NEW_ADDRESS;
use firedrill_checkers::record::{FAILOVER_BLOCKED, KUBERNETES_STEP, Life, NodeIndex, Sentence};
use firedrill_contract::{Ipv4Addr, Observation, Role, Shard};
use firedrill_simulator::world::{Data, Happening, MEANS, Resolution};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// A longer line is cut here.
const LINE_MAX: usize = 64 << 20;
/// Of the lines that a program prints before the run begins, the last ones of this number are kept.
const START_LOG_MAX: usize = 5_000;
const SIGTERM: u8 = 15;

type Facts = Vec<(Shard, Observation)>;

#[derive(Clone)]
pub(super) struct RealNode {
    pub(super) program: Rc<Program>,
    pub(super) additions: Rc<Additions>,
    pub(super) built_in: Option<firedrill_clients::SessionSettings>,
    /// A new disk. The simulated Linux makes those of containers itself.
    pub(super) image: Option<Arc<Tree>>,
    pub(super) job: Option<JobId>,
    pub(super) client: Option<super::clients::Client>,
    pub(super) starts: u32,
    pub(super) is_ready: bool,
    pub(super) once: super::start::Once,
    /// A line of its output has matched the check `formed`.
    pub(super) has_logged_forming: bool,
    /// The role that it has announced last.
    pub(super) role: Option<Role>,
    /// It was asked to end, so that its end is no reason to start it again.
    pub(super) is_ending: bool,
    /// It is down and has new volumes, on which commands may run.
    pub(super) is_wiped: bool,
    pub(super) release: super::upgrades::Release,
    pub(super) last_ip: Option<Ipv4Addr>,
    /// The variables of its last start.
    environment: BTreeMap<String, String>,
    pub(super) log: LogReader,
    /// The incomplete last line of its standard output.
    partial_output: Vec<u8>,
    /// The incomplete last line of its standard error.
    partial_error: Vec<u8>,
    pub(super) last_lines: LastLines,
    /// The lines of all its starts before the run, and the first and the last time at which it ended by itself.
    pub(super) start_log: VecDeque<String>,
    pub(super) ended_at: Option<(Duration, Duration)>,
    /// How its last start has ended, if it has ended by itself.
    pub(super) exit: Option<Exit>,
    pub(super) monitors: Rc<[crate::Monitor<Facts>]>,
    /// What each monitor has found last.
    pub(super) seen: Vec<Facts>,
    pub(super) status: super::monitors::Status,
}

impl RealNode {
    /// Forgets what the previous process has left, as `command` is about to start.
    pub(super) fn begin_life(&mut self, command: &crate::Command) {
        self.is_ending = false;
        self.exit = None;
        self.partial_output.clear();
        self.partial_error.clear();
        self.log.restart();
        self.seen = vec![Vec::new(); self.monitors.len()];
        self.last_lines = LastLines::default();
        self.environment.clone_from(&command.environment);
        self.starts += 1;
        self.is_wiped = false;
    }

    fn partial_line(&mut self, is_error: bool) -> &mut Vec<u8> {
        if is_error { &mut self.partial_error } else { &mut self.partial_output }
    }

    pub(super) fn new(mut program: Program, mut additions: Additions, image: Option<Arc<Tree>>) -> RealNode {
        RealNode {
            image,
            job: None,
            client: program.is_client.then(Default::default),
            starts: 0,
            is_ready: program.ready.is_none(),
            once: Default::default(),
            has_logged_forming: false,
            role: None,
            is_ending: false,
            is_wiped: false,
            release: Default::default(),
            last_ip: None,
            environment: BTreeMap::new(),
            log: LogReader::new(
                std::mem::replace(&mut program.log, Program::new(Command::default()).log).into(),
            ),
            partial_output: Vec::new(),
            partial_error: Vec::new(),
            last_lines: LastLines::default(),
            start_log: VecDeque::new(),
            ended_at: None,
            exit: None,
            monitors: std::mem::take(&mut program.monitors).into(),
            seen: Vec::new(),
            status: Default::default(),
            built_in: additions.built_in.take(),
            program: program.into(),
            additions: additions.into(),
        }
    }

    /// Copies of a world share these, so they can change only while the servers start.
    pub(super) fn description(&mut self) -> (&mut Program, &mut Additions) {
        Rc::get_mut(&mut self.program)
            .zip(Rc::get_mut(&mut self.additions))
            .expect("the world has no copy yet")
    }
}

/// Many entry points colour their lines even without a terminal.
fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let first = parts.next();
    let rest = parts.map(|part| {
        part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m').unwrap_or(part)
    });
    first.into_iter().chain(rest).collect()
}

impl BinaryWorld {
    pub(super) fn real(&mut self, node: usize) -> &mut RealNode {
        self.programs.get_mut(&node).expect("callers know that a program runs there")
    }

    pub(super) fn start_program(&mut self, node: usize, data: Data) {
        if let Some(settings) = self.real(node).built_in.clone() {
            return self.start_load_client(node, settings);
        }
        if self.staying_client(node).is_some() {
            return self.fail(node, "is a program, but `staying` of the workload needs a built-in client");
        }
        self.prepare_disk(node, data);

        let ip = self.shared.ip_of(node);
        let former_ip = self.real(node).last_ip.replace(ip).filter(|last| *last != ip);
        let start =
            Start { ip, is_first: self.real(node).starts == 0, is_replaced: former_ip.is_some(), data };
        let launch = self.prepare_launch(node, &start);
        self.real(node).begin_life(&launch.command);
        if let Some(former) = former_ip {
            let note = format!("{NEW_ADDRESS}{ip} in the place of {former}");
            self.announce(node, Shard(0), Observation::Note(note));
        }

        match self.launch(node, &launch) {
            Ok(job) => {
                self.real(node).job = Some(job);
                self.jobs.insert(job, Purpose::Program(node));
                self.begin_monitors(node);
                if self.is_container(node) {
                    self.container_started(node);
                }
            }
            Err(error) => self.fail(node, &format!("cannot run `{}`: {error}", launch.command.program())),
        }
    }

    /// Leaves a node with the files that this start is meant to find.
    fn prepare_disk(&mut self, node: usize, data: Data) {
        if data != Data::Kept {
            // After a wipe, the commands of a restore may have filled a shared volume already.
            if !self.programs[&node].is_wiped {
                self.empty_data_volumes(node, false);
            }
            self.replace_disk(node, data);
        } else if let Some(managed) = self.shared.containers.get(&node)
            && self.programs[&node].is_wiped
        {
            // The commands of a restore ran in containers of their own.
            self.shared.linux.recreate_container(node, managed.spec.sandbox.clone());
        }
    }

    /// Chooses the command and the files of a start. In a pod, the command is the one that the kubelet has asked for.
    fn prepare_launch(&mut self, node: usize, start: &Start) -> Launch {
        let in_pod = self.shared.command_in_pod(node);
        let mut launch = self.launch_of_release(node, start);
        if let Some(command) = in_pod {
            launch.command = command;
        }
        if self.real(node).client.is_some() {
            self.inform_client(node, &mut launch.command);
        }
        launch
    }

    fn launch(&mut self, node: usize, launch: &Launch) -> std::io::Result<JobId> {
        if let Some(real) = &mut self.shared.real_time {
            return Ok(JobId::of_engine(real.ticket()));
        } else if self.is_container(node) {
            self.attach(node);
        }
        if self.has_sandbox(node) {
            return self.shared.linux.start_container(node, &launch.command);
        }
        let host = &self.shared.hosts[usize::from(self.shared.members[node].host.0)];
        let tree = self.shared.linux.tree(node);
        images::name_machine(tree, host);
        launch.files.iter().for_each(|(path, bytes)| tree.put_file(path, bytes));
        if self.programs[&node].additions.has_watchdog {
            self.shared.linux.give_watchdog(node);
        }
        self.update_hosts_files();
        self.shared.linux.start_job(node, &launch.command, self.programs[&node].program.is_client)
    }

    pub(super) fn wipe(&mut self, node: usize) {
        if self.is_unit(node) {
            self.expect_restored_contents();
            self.reset_data_folders(node);
            self.real(node).is_wiped = true;
        } else if self.programs.get(&node).is_some_and(|real| real.job.is_none())
            && !self.shared.is_in_pod(node)
            && self.shared.real_time.is_none()
        {
            self.empty_volumes(node);
            self.expect_restored_contents();
            self.replace_disk(node, Data::VolumeLost);
            self.real(node).is_wiped = true;
        }
    }

    /// Starts a command as the first process of a container that is down, as `docker compose run` does.
    pub(super) fn run_in_place(&mut self, node: usize, command: &Command) -> std::io::Result<JobId> {
        if self.is_unit(node) {
            return self.shared.linux.start_job(node, command, false);
        }
        // This drops the planned removal of the container's network.
        self.real(node).starts += 1;
        self.attach(node);
        self.shared.linux.start_container(node, command)
    }

    fn replace_disk(&mut self, node: usize, data: Data) {
        let real = &self.programs[&node];
        let linux = &mut self.shared.linux;
        linux.kill(node, None);
        let Some(image) = &real.image else { return linux.renew_container(node) };
        let survivors = if data == Data::VolumeLost { real.program.configuration.as_slice() } else { &[] };
        let kept: Vec<_> =
            survivors.iter().filter_map(|path| Some((path, linux.tree(node).read_file(path)?))).collect();
        linux.replace_tree(node, image);
        kept.into_iter().for_each(|(path, bytes)| linux.tree(node).put_file(path, &bytes));
    }

    /// Kills what is left of a program.
    pub(super) fn stop_program(&mut self, node: usize) {
        self.end_monitors(node);
        self.forget_sent(node);
        self.stop_built_in(super::built_in::User::Load(node));
        let Some(job) = self.real(node).job.take() else { return };
        if self.is_unit(node) {
            return;
        } else if self.is_container(node) && self.shared.real_time.is_none() {
            self.detach(node);
        }
        if self.real(node).program.leaves_children {
            return self.shared.linux.kill_leader(job);
        }
        self.shared.linux.kill(node, None);
        self.jobs.retain(
            |_, purpose| !matches!(purpose, Purpose::Program(of) | Purpose::PreStop(of) | Purpose::Health(of) if *of == node),
        );
    }

    pub(super) fn terminate_program(&mut self, node: usize) {
        let real = self.real(node);
        let Some(job) = real.job else { return };
        let was_ending = std::mem::replace(&mut real.is_ending, true);
        let hook = if was_ending { None } else { real.program.pre_stop.clone() };
        self.see_shutdown(node, None);
        let Some(hook) = hook else {
            return self.shared.linux.signal_job(job, self.stop_signal(node));
        };
        match self.shared.linux.start_job(node, &hook, false) {
            Ok(hook) => _ = self.jobs.insert(hook, Purpose::PreStop(node)),
            Err(error) => self.fail(node, &format!("cannot run `{}`: {error}", hook.program())),
        }
    }

    fn stop_signal(&self, node: usize) -> u8 {
        let of_docker = self.shared.containers.get(&node).map(|managed| managed.spec.stop_signal);
        of_docker.or(self.shared.stop_signal_in_pod(node)).unwrap_or(SIGTERM)
    }

    pub(super) fn pre_stop_ended(&mut self, node: usize, hook: JobId) {
        self.jobs.remove(&hook);
        self.terminate_program(node);
    }

    pub(super) fn program_ended(&mut self, node: usize, job: JobId, exit: Exit) {
        // A program that we have killed is announced already.
        if self.real(node).job != Some(job) {
            return;
        }
        for is_error in [false, true] {
            if !self.real(node).partial_line(is_error).is_empty() {
                self.read_output(node, is_error, b"\n");
            }
        }
        let RealNode { is_ending, starts, .. } = *self.real(node);
        let restart_after = self.real(node).program.restart_after;
        let signal = self.stop_signal(node);
        let is_container = self.is_container(node);
        let has_failed = exit != Exit::Code(0)
            && !(is_ending && [Exit::Signal(signal), Exit::Code(128 + signal)].contains(&exit));
        if self.real(node).client.is_some() && !is_ending {
            self.fail(node, &format!("exited with {exit:#}, but a client must answer until its input ends"));
        } else if !self.has_had_fault
            && !self.has_sandbox(node)
            && restart_after.is_none()
            && (has_failed || !self.real(node).is_ready)
        {
            self.fail(node, &Sentence::EarlyExit.with(&[&exit]));
        } else if has_failed && self.has_begun && !self.is_abandoned {
            // Before the run, a program that is restarted may fail until the others are there.
            self.record_crash(node, self.shared.members[node].name.clone(), exit);
        }
        if has_failed && self.shared.notes {
            self.announce(node, Shard(0), Observation::Note(Sentence::ProgramEnds.with(&[&exit])));
        }
        self.shared.note_exit(node, exit);
        let now = Duration::from_nanos(self.shared.linux.now());
        let real = self.real(node);
        real.exit = Some(exit);
        real.ended_at = Some((real.ended_at.map_or(now, |(first, _)| first), now));
        self.keep_start_line(node, &format!("[exited with {exit:#}]"));
        self.end(node, Life::Exited);
        if is_container && self.shared.real_time.is_none() && !self.is_unit(node) {
            self.container_ended(node, exit);
        } else if let Some(pause) = restart_after
            && !is_ending
        {
            self.plan_after(pause, Task::Restart { node, starts });
        }
    }

    pub(super) fn record_crash(&mut self, node: usize, name: String, exit: Exit) {
        let at = Duration::from_micros(self.shared.now().0);
        let mut last_lines = self.real(node).last_lines.lines();
        // After a fault, that is the likelier cause.
        if !self.has_had_fault {
            last_lines.extend(refusals(&self.shared.linux.take_refused(node)));
        }
        if let Some(stack) = self.take_stack_of_crash(node) {
            self.report.stacks.insert(self.report.crashes.len(), stack);
        }
        self.report.crashes.push(Crash { node: name, at, exit, last_lines });
    }

    /// Ends the run, because a program does not work. `what` continues a sentence that begins with the node's name.
    pub(super) fn fail(&mut self, node: usize, what: &str) {
        let log = self.explanation_of(node);
        let name = self.name_in_messages(node);
        let problem = match self.take_stack_of_crash(node) {
            Some(stack) => stack.below(&format!("{name} {what}{}{log}", stack.clause())),
            None => format!("{name} {what}{log}"),
        };
        self.shared.linux.report_problem(problem);
        self.is_over = true;
    }

    pub(super) fn explanation_of(&mut self, node: usize) -> String {
        let refused = self.shared.linux.take_refused(node);
        self.real(node).last_lines.explanation(&refused)
    }

    pub(super) fn read_output(&mut self, node: usize, is_error: bool, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let partial = self.real(node).partial_line(is_error);
            partial.extend_from_slice(piece);
            if piece.ends_with(b"\n") || partial.len() > LINE_MAX {
                let line = String::from_utf8_lossy(&std::mem::take(partial)).trim_end().to_owned();
                match self.real(node).client.is_some() && !is_error {
                    true => self.read_answer(node, &line),
                    false => self
                        .read_line(node, if self.has_sandbox(node) { without_colours(&line) } else { line }),
                }
            }
        }
    }

    pub(super) fn read_line(&mut self, node: usize, line: String) {
        if let Some((name, to)) = line.strip_prefix(MEANS).and_then(|words| words.split_once(' ')) {
            let meaning = to.parse().map_or_else(|_| self.shared.names.resolve("", to), Resolution::Ip);
            return self.shared.names.everywhere(name, meaning);
        }
        // Processes that outlive their program still write to its log, which then says nothing about the program.
        let facts = if self.real(node).job.is_some() { self.real(node).log.read(&line) } else { Vec::new() };
        facts.into_iter().for_each(|(shard, fact)| {
            self.announce(node, shard, self.shared.with_identity(node, &line, fact))
        });
        let real = self.real(node);
        let passes = |check: &Monitor<bool>| matches!(check.query, Query::Log) && (check.read)(true, &line);
        real.is_ready |= real.program.ready.as_ref().is_some_and(passes);
        real.has_logged_forming |= real.additions.formed.as_ref().is_some_and(passes);
        self.shared.keep_pod_output(node, &line);
        self.record_line(node, &line);
        self.keep_line(node, &line);
    }

    /// Keeps a line that may have to explain a failure.
    pub(super) fn keep_line(&mut self, node: usize, line: &str) {
        let now = self.shared.linux.now();
        self.real(node).last_lines.push(line, now);
        self.keep_start_line(node, line);
    }

    fn keep_start_line(&mut self, node: usize, line: &str) {
        if !self.has_begun {
            let seconds = self.shared.linux.now() as f64 / 1e9;
            let log = &mut self.real(node).start_log;
            log.push_back(format!("{seconds:9.3} s  {}\n", line.chars().take(2_000).collect::<String>()));
            log.drain(..log.len().saturating_sub(START_LOG_MAX));
        }
    }

    pub(super) fn announce(&mut self, node: usize, shard: Shard, fact: Observation) {
        if let Observation::Role(role) = fact {
            self.real(node).role = Some(role);
            self.real(node).status.has_had_role = true;
        }
        let mut fact = match fact {
            Observation::Note(text)
                if !self.shared.notes
                    && ![FAILOVER_BLOCKED, KUBERNETES_STEP].iter().any(|kind| text.starts_with(kind)) =>
            {
                return;
            }
            Observation::Mark { mark, about } => {
                Observation::Mark { mark, about: about.map(|it| self.shared.identity_at(it)) }
            }
            other => other,
        };
        self.shared.note_fact(node, shard, &mut fact);
        self.shared.happenings.push(Happening::Observed { node: NodeIndex(node as u16), shard, fact });
    }

    /// A command of the user, with the variables of the program on its node.
    pub(super) fn on_node(&self, node: usize, mut command: Command) -> Command {
        command
            .environment
            .extend(self.programs.get(&node).into_iter().flat_map(|real| real.environment.clone()));
        command
    }

    /// Runs a command of the user inside the world. On a node without a program it sees what the first program sees.
    pub(super) fn inspect_world(&mut self, number: usize) {
        let (node, command) = &self.inspections[number];
        let node = &self.shared.counterpart(*node);
        let command = &self.on_node(*node, command.clone());
        if !self.takes_commands(*node) {
            self.report.inspections[number] =
                (Some(Exit::Code(1)), "the container is not running\n".to_owned());
            return;
        }
        let sees_host = !self.has_sandbox(*node);
        let mounts = self.programs.values().flat_map(|real| &real.program.mounts);
        let linux = &mut self.shared.linux;
        if sees_host {
            for (host, at) in mounts {
                linux.tree(*node).mount(host, at);
            }
        }
        match linux.start_job(*node, command, false) {
            Ok(job) => _ = self.jobs.insert(job, Purpose::Inspection(number)),
            Err(error) => {
                self.report.inspections[number] =
                    (Some(Exit::Code(127)), format!("cannot run `{}`: {error}\n", command.program()))
            }
        }
    }
}
