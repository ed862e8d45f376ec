//! Runs the test commands of a project that is set up for Antithesis.
//!
//! A run chooses one template when it leaves its start. Its `first_` command runs while the run's clock stands still, so that it
//! precedes every fault. Drivers start in turns until the load ends. The `eventually_` or `finally_` command may destroy data, so
//! it runs after the final reads.

mod schedule;
mod templates;

use super::last_lines::LastLines;
use super::{BinaryWorld, Purpose, Task};
use crate::linux::{JobId, SECOND, TEMPLATES};
use crate::{Command, Exit};
use firedrill_checkers::record::Sentence;
use firedrill_checkers::record::properties::{Location, Properties, PropertyKind};
use firedrill_contract::{Observation, Random, Shard, stream};
use schedule::{Role, Schedule};
use std::collections::BTreeMap;
use std::time::Duration;
use templates::TestCommand;

const PURPOSE_COMMANDS: u16 = 97;
const SHORTEST_PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// A command that something waits for may take this long.
const EXIT_WITHIN: u64 = 300 * SECOND;
const LINE_MAX: usize = 4_096;
/// The details of a failed command have this many lines of its output.
const LINES_QUOTED: usize = 4;
const SIGKILL: u8 = 9;

#[derive(Clone, Default)]
pub(super) struct TestCommands {
    templates: Vec<Vec<TestCommand>>,
    /// The commands of the template that this run has chosen, and their schedule.
    chosen: Vec<TestCommand>,
    schedule: Option<Schedule>,
    running: BTreeMap<JobId, Running>,
    has_load_ended: bool,
    has_driven: bool,
    has_killed: bool,
    /// The true time of the last turn that a fault has caused.
    last_turn_at_fault: u64,
}

#[derive(Clone)]
struct Running {
    command: TestCommand,
    node: usize,
    /// How often its container had started when the command began.
    starts: u32,
    partial_line: Vec<u8>,
    last_lines: LastLines,
}

impl BinaryWorld {
    pub(super) fn properties(&self) -> Option<Properties> {
        Some(self.shared.linux.properties()).filter(|properties| *properties != Properties::default())
    }

    /// Chooses the template of a run, and starts its commands. Consecutive seeds take turns.
    pub(super) fn begin_test_commands(&mut self, seed: u64) {
        self.shared.linux.sdk.forget_notes();
        let state = &mut self.test_commands;
        let Some(at) = seed.wrapping_sub(1).checked_rem(state.templates.len() as u64) else { return };
        state.chosen = state.templates[at as usize].clone();
        let roles = state.chosen.iter().map(|command| command.role).collect();
        let first = state.schedule.insert(Schedule::new(roles, stream(seed, PURPOSE_COMMANDS, 0, 0))).first();
        for command in &state.chosen {
            self.shared.linux.sdk.properties.command(&command.name).runs = 1;
        }
        if let Some(first) = first {
            self.run_first_command(first);
        }
        self.take_turn_of_commands(true);
    }

    fn run_first_command(&mut self, command: usize) {
        // These tasks belong to a time of the run, and the others to a true time.
        let (of_run, others) =
            std::mem::take(&mut self.tasks).into_iter().partition(|(_, it)| matches!(it, Task::Inspect(_)));
        let of_run: BTreeMap<_, _> = of_run;
        self.tasks = others;
        let origin = self.shared.linux.origin;
        let began = self.shared.linux.now();
        self.start_test_command(command);
        let hold_clock = |world: &mut Self| {
            world.shared.linux.origin = origin + (world.shared.linux.now() - began);
            world.test_commands.running.is_empty()
        };
        if !self.run_for(EXIT_WITHIN, hold_clock) {
            self.give_up_test_commands();
        }
        let delay = self.shared.linux.origin - origin;
        self.tasks.extend(of_run.into_iter().map(|((at, order), task)| ((at + delay, order), task)));
    }

    /// Runs the world until a condition holds, and returns whether it does within these nanoseconds.
    fn run_for(&mut self, limit: u64, is_done: impl Fn(&mut Self) -> bool) -> bool {
        let deadline = self.shared.linux.now() + limit;
        while !is_done(self) {
            if self.is_over || self.shared.linux.now() >= deadline || !self.step_until(Some(deadline)) {
                return false;
            }
        }
        true
    }

    /// Starts the commands that are next. A regular turn also plans the following one.
    pub(super) fn take_turn_of_commands(&mut self, is_regular: bool) {
        let state = &mut self.test_commands;
        let Some(schedule) = &mut state.schedule else { return };
        if state.has_load_ended || self.is_over {
            return;
        }
        let next = schedule.turn(&Vec::from_iter(state.running.values().map(|it| it.command.role)));
        let pause = schedule.random.duration(SHORTEST_PAUSE, LONGEST_PAUSE);
        next.into_iter().for_each(|command| self.start_test_command(command));
        if is_regular {
            self.plan_after(pause, Task::TestCommands { is_regular });
        }
    }

    /// Adds a turn right after a fault, because a failover may be over before the next regular one.
    pub(super) fn add_turn_for_fault(&mut self) {
        let now = self.shared.linux.now();
        let state = &mut self.test_commands;
        if state.schedule.is_some() && now >= state.last_turn_at_fault + SECOND {
            state.last_turn_at_fault = now;
            self.plan(now, Task::TestCommands { is_regular: false });
        }
    }

    pub(super) fn stop_starting_test_commands(&mut self) {
        self.test_commands.has_load_ended = true;
    }

    /// Lets the running commands exit, and then runs one `eventually_` or `finally_` command.
    pub(super) fn run_last_test_command(&mut self, are_faults_over: bool) {
        if self.test_commands.schedule.is_none() || self.is_over {
            return;
        }
        self.stop_starting_test_commands();
        let have_exited = |world: &mut Self| world.test_commands.running.is_empty();
        if !self.run_for(EXIT_WITHIN, have_exited) {
            for (job, running) in std::mem::take(&mut self.test_commands.running) {
                self.kill_test_command(job, &running);
                if are_faults_over {
                    self.shared.linux.sdk.properties.command(&running.command.name).hung += 1;
                    continue;
                }
                let warning = format!(
                    "{} was killed, because it still ran {} s after the run, under a fault that had not ended",
                    running.command.name,
                    EXIT_WITHIN / SECOND
                );
                self.shared.linux.sdk.properties.warn(warning);
            }
        }
        if !are_faults_over {
            if self.test_commands.chosen.iter().any(|it| matches!(it.role, Role::Eventually | Role::Finally))
            {
                let warning = "the `eventually_` and `finally_` commands did not run where a fault lasted until the end";
                self.shared.linux.sdk.properties.warn(warning.to_owned());
            }
            return;
        }
        let TestCommands { schedule: Some(schedule), has_driven, has_killed, .. } = &mut self.test_commands
        else {
            return;
        };
        let Some(last) = schedule.last(*has_driven, !*has_killed) else { return };
        self.start_test_command(last);
        if !self.run_for(EXIT_WITHIN, have_exited) {
            self.give_up_test_commands();
        }
    }

    fn kill_test_command(&mut self, job: JobId, running: &Running) {
        self.jobs.remove(&job);
        self.shared.linux.kill(running.node, Some(job));
        self.test_commands.has_killed = true;
    }

    /// A command that must exit has not done so, which leaves its result unknown.
    fn give_up_test_commands(&mut self) {
        for (job, running) in std::mem::take(&mut self.test_commands.running) {
            self.kill_test_command(job, &running);
            if !self.is_over {
                let problem = format!(
                    "the test command {} did not exit within {} s",
                    running.command.name,
                    EXIT_WITHIN / SECOND
                );
                self.shared.linux.sdk.properties.add_problem(problem);
            }
        }
    }

    fn start_test_command(&mut self, command: usize) {
        let command = self.test_commands.chosen[command].clone();
        let node = self.shared.counterpart(command.node);
        let name = &command.name;
        if !self.takes_commands(node) {
            // A fault may take a container away for a while, but no fault is active when the other commands are due.
            if !self.has_had_fault || !command.role.runs_under_faults() {
                let container = &self.shared.members[node].name;
                let problem =
                    format!("the test command {name} could not start, because {container} was not running");
                self.shared.linux.sdk.properties.add_problem(problem);
            }
            return;
        }
        let words = self.on_node(node, Command::new([format!("{TEMPLATES}/{name}")]));
        match self.shared.linux.start_job(node, &words, false) {
            Ok(job) => {
                self.shared.linux.sdk.properties.command(name).started += 1;
                self.announce(node, Shard(0), Observation::Note(Sentence::TestCommandStarts.with(&[&name])));
                self.jobs.insert(job, Purpose::TestCommand);
                self.test_commands.has_driven |= command.role.is_driver();
                let starts = self.real(node).starts;
                let running = Running {
                    command,
                    node,
                    starts,
                    partial_line: Vec::new(),
                    last_lines: LastLines::default(),
                };
                self.test_commands.running.insert(job, running);
            }
            Err(error) => self
                .shared
                .linux
                .sdk
                .properties
                .add_problem(format!("the test command {name} could not start: {error}")),
        }
    }

    pub(super) fn read_test_command_output(&mut self, job: JobId, bytes: &[u8]) {
        let Some(running) = self.test_commands.running.get_mut(&job) else { return };
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            running.partial_line.extend(piece.iter().take(LINE_MAX - running.partial_line.len()));
            if piece.ends_with(b"\n") {
                let line = std::mem::take(&mut running.partial_line);
                running.last_lines.push(String::from_utf8_lossy(&line).trim_end(), 0);
            }
        }
    }

    pub(super) fn test_command_ended(&mut self, job: JobId, exit: Exit) {
        self.read_test_command_output(job, b"\n");
        self.jobs.remove(&job);
        // A command that the scheduler has killed is no longer among the running ones.
        let Some(Running { command, node, starts, last_lines, .. }) = self.test_commands.running.remove(&job)
        else {
            return;
        };
        // The kernel is asked too, because it reports the end of a command before that of its container.
        let has_container_ended = self.real(node).starts != starts
            || !self.takes_commands(node)
            || !self.shared.linux.is_first_process_alive(node);
        // The command has gone down with its container, which says nothing about the system under test.
        if exit == Exit::Signal(SIGKILL) && has_container_ended {
            self.test_commands.has_killed = true;
            return;
        }
        let counts = self.shared.linux.sdk.properties.command(&command.name);
        let mut failure = None;
        if exit == Exit::Code(0) {
            counts.succeeded += 1;
        } else {
            counts.failed += 1;
            let lines = last_lines.lines();
            let last = lines[lines.len().saturating_sub(LINES_QUOTED)..]
                .iter()
                .map(|line| format!(" | {}", line.trim()));
            failure = Some(format!("{exit}{}", String::from_iter(last)));
        }
        self.shared.linux.count_evaluation(
            node,
            (&command.name, PropertyKind::Exit),
            Location::default(),
            failure,
        );
    }
}
