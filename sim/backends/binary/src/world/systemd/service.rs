//! Takes a service through the states of `systemd.service(5)`, and kills its processes as `systemd.kill(5)` describes.

use super::jobs::Job;
use crate::linux::JobId;
use crate::world::BinaryWorld;
use crate::{Command, Exit, Start};
use firedrill_checkers::record::{Life, Sentence};
use firedrill_containers::systemd::{KillMode, Kind, NotifyAccess, Outcome, Relation, Status, Step};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::Data;
use std::time::Duration;

const SIGHUP: u8 = 1;
const SIGKILL: u8 = 9;
const SIGCONT: u8 = 18;
/// systemd watches for a pid file with inotify.
const PID_FILE_EVERY: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Dead,
    /// A command of this step runs, or the main process is not ready yet.
    In(Step),
    /// The first process of a forking service has exited, and the pid file must appear by this time.
    AwaitingPidFile(Option<u64>),
    Running,
    /// It is active, although its processes have exited.
    Exited,
    Reloading,
    /// Its processes have got a signal, before `ExecStopPost` or after it.
    Signalled {
        is_forced: bool,
        is_final: bool,
    },
    AwaitingRestart,
}

impl State {
    pub(super) fn is_inactive(self) -> bool {
        matches!(self, State::Dead | State::AwaitingRestart)
    }

    pub(super) fn is_active(self) -> bool {
        matches!(self, State::Running | State::Exited | State::Reloading)
    }

    pub(super) fn is_stopping(self) -> bool {
        matches!(self, State::In(Step::Stop | Step::StopPost) | State::Signalled { .. })
    }

    /// The step whose commands run.
    fn step(self) -> Option<Step> {
        match self {
            State::In(step) => Some(step),
            State::Reloading => Some(Step::Reload),
            _ => None,
        }
    }
}

impl BinaryWorld {
    fn enter(&mut self, node: usize, state: State, limit: Option<Duration>) {
        let deadline = self.timer_of_unit(node, limit);
        let own = self.supervised(node);
        own.state = state;
        own.deadline = deadline;
        if state.is_stopping() || state.is_inactive() {
            own.watchdog_due = None;
        }
    }

    /// The first failure of a start is the one that counts.
    fn note_outcome(&mut self, node: usize, outcome: Outcome) {
        let own = self.supervised(node);
        if own.outcome == Outcome::Success {
            own.outcome = outcome;
        }
    }

    pub(super) fn processes_of_unit(&self, node: usize) -> Vec<(i32, bool)> {
        self.shared.linux.processes_of(node, &self.shared.units[&node].group)
    }

    pub(super) fn begin_start(&mut self, node: usize) {
        let start =
            Start { ip: self.shared.ip_of(node), is_first: false, is_replaced: false, data: Data::Kept };
        self.launch_of_release(node, &start);
        let unit = self.unit(node);
        if let Some(unmet) = unit.unmet_condition(|test, path| self.shared.linux.passes(node, test, path)) {
            self.log_of_manager(
                node,
                &format!("The start is skipped, because the condition on {} is not met.", unmet.path),
            );
            return self.finish_job(node, !unmet.is_assertion);
        }
        let own = self.supervised(node);
        let has_failed_before = !std::mem::take(&mut own.restarts_itself) && own.outcome.is_failure();
        if self.exceeds_start_limit(node) {
            self.log_of_manager(node, "Start request repeated too quickly.");
            self.note_outcome(node, Outcome::StartLimit);
            self.finish_job(node, false);
            if !has_failed_before {
                self.start_failure_handlers(node);
            }
            return;
        }
        let own = self.supervised(node);
        own.outcome = Outcome::Success;
        own.main_status = None;
        self.shared.announce_life(node, Life::Up);
        self.recovery.see_start(node, self.shared.linux.now());
        let environment = self.variables_of_unit(node).unwrap_or_default();
        self.real(node).begin_life(&Command { environment, ..Command::default() });
        // No process stands for the whole service.
        self.real(node).job = Some(JobId::of_engine(node as u64));
        self.begin_monitors(node);
        self.run_step(node, Step::Condition, 0);
    }

    /// Counts a start. The interval begins anew with the first start after its end.
    fn exceeds_start_limit(&mut self, node: usize) -> bool {
        let unit = self.unit(node);
        let now = self.shared.linux.now();
        let (begun, count) = &mut self.supervised(node).recent_starts;
        if *count == 0 || Duration::from_nanos(now - *begun) > unit.start_interval {
            *begun = now;
            *count = 0;
        }
        *count += 1;
        !unit.start_interval.is_zero() && unit.start_burst > 0 && *count > unit.start_burst
    }

    /// Starts the command at a position of a step, or goes on to what follows that step.
    pub(super) fn run_step(&mut self, node: usize, step: Step, position: usize) {
        let unit = self.unit(node);
        let Some(line) = unit.lines(step).get(position) else { return self.finish_step(node, step) };
        let state = if step == Step::Reload { State::Reloading } else { State::In(step) };
        self.enter(node, state, if state.is_stopping() { unit.stop_timeout } else { unit.start_timeout });
        let is_main = step == Step::Start && unit.kind != Kind::Forking;
        self.supervised(node).position = position;
        let (pid, failure) = match self.start_line(node, step, line) {
            Ok(pid) => (pid, None),
            Err(None) => return self.fail_step(node, step, Outcome::Resources),
            // The process of systemd that was to become the command exits with this code.
            Err(Some(code)) => (0, Some(code)),
        };
        let own = self.supervised(node);
        *if is_main { &mut own.main } else { &mut own.control } = Some(pid);
        if is_main && (unit.kind == Kind::Simple || unit.kind == Kind::Exec && failure.is_none()) {
            self.finish_step(node, step);
        }
        if let Some(code) = failure {
            self.see_exit_in_unit(node, pid, Status::Code(code));
        }
    }

    fn finish_step(&mut self, node: usize, step: Step) {
        match step {
            Step::Condition => self.run_step(node, Step::StartPre, 0),
            Step::StartPre => self.run_step(node, Step::Start, 0),
            Step::Start => {
                self.supervised(node).watchdog_due = self.timer_of_unit(node, self.unit(node).watchdog);
                self.run_step(node, Step::StartPost, 0);
            }
            Step::StartPost | Step::Reload => self.enter_running(node),
            Step::Stop => self.signal_unit(node, false, false),
            Step::StopPost => self.signal_unit(node, false, true),
        }
    }

    fn fail_step(&mut self, node: usize, step: Step, outcome: Outcome) {
        if step == Step::Reload {
            self.supervised(node).has_failed_job = true;
            return self.enter_running(node);
        }
        self.note_outcome(node, outcome);
        self.signal_unit(node, false, step == Step::StopPost);
    }

    /// Decides whether a service that has started is still active.
    fn enter_running(&mut self, node: usize) {
        let unit = self.unit(node);
        let own = &self.shared.units[&node];
        let has_no_known_main = unit.kind == Kind::Forking && own.main_status.is_none();
        let state = match own.main {
            _ if own.outcome != Outcome::Success => return self.signal_unit(node, false, false),
            Some(_) => State::Running,
            None if has_no_known_main && !self.processes_of_unit(node).is_empty() => State::Running,
            None if unit.remains_after_exit => State::Exited,
            None => return self.run_step(node, Step::Stop, 0),
        };
        self.enter(node, state, None);
        if self.supervised(node).job == Some(Job::Starting) {
            self.finish_job(node, true);
        }
    }

    pub(super) fn begin_stop(&mut self, node: usize) {
        self.real(node).is_ending = true;
        self.see_shutdown(node, None);
        match self.supervised(node).state {
            State::AwaitingRestart => self.enter(node, State::Dead, None),
            State::Running | State::Exited => self.run_step(node, Step::Stop, 0),
            _ => self.signal_unit(node, false, false),
        }
    }

    /// The processes that a signal of a stop reaches, and for which the stop then waits.
    fn doomed(&self, node: usize, is_forced: bool) -> Vec<i32> {
        let own = &self.shared.units[&node];
        let mut all = Vec::from_iter([own.main, own.control].into_iter().flatten());
        match self.service(node).unit.kill.mode {
            KillMode::None => all.clear(),
            KillMode::Process => {}
            KillMode::Mixed if !is_forced => {}
            KillMode::ControlGroup | KillMode::Mixed => {
                let others = self.processes_of_unit(node).into_iter().map(|(pid, _)| pid);
                all.extend(others.filter(|pid| ![own.main, own.control].contains(&Some(*pid))));
            }
        }
        all
    }

    fn signal_unit(&mut self, node: usize, is_forced: bool, is_final: bool) {
        let kill = &self.unit(node).kill;
        self.send_to_unit(node, if is_forced { kill.final_signal } else { kill.signal }, is_forced, is_final);
    }

    fn send_to_unit(&mut self, node: usize, signal: u8, is_forced: bool, is_final: bool) {
        let unit = self.unit(node);
        let hangup = (unit.kill.sends_hangup && !is_forced).then_some(SIGHUP);
        for pid in self.doomed(node, is_forced) {
            for signal in [Some(signal), (signal != SIGKILL).then_some(SIGCONT), hangup].into_iter().flatten()
            {
                self.shared.linux.signal_process(node, pid, signal);
            }
        }
        self.enter(node, State::Signalled { is_forced, is_final }, unit.stop_timeout);
        self.continue_stop(node, false);
    }

    /// Takes the next step of a stop if no process is left to wait for, or if the time is over.
    fn continue_stop(&mut self, node: usize, is_late: bool) {
        let State::Signalled { is_forced, is_final } = self.supervised(node).state else { return };
        if !is_late && !self.doomed(node, is_forced).is_empty() {
            return;
        }
        if !is_forced && self.unit(node).kill.sends_final_signal {
            self.signal_unit(node, true, is_final);
        } else if is_final {
            self.enter_dead(node);
        } else {
            self.run_step(node, Step::StopPost, 0);
        }
    }

    fn enter_dead(&mut self, node: usize) {
        let unit = self.unit(node);
        let own = self.supervised(node);
        own.main = None;
        own.control = None;
        let super::Supervised { outcome, main_status, job, is_held, .. } = *own;
        let is_wanted = !matches!(job, Some(Job::Stop | Job::Restart));
        let restarts = is_wanted && unit.restarts_after(outcome, main_status);
        match restarts && !is_held {
            true => self.enter(node, State::AwaitingRestart, Some(unit.restart_after)),
            false => self.enter(node, State::Dead, None),
        }
        self.remove_runtime_files(node);
        if outcome.is_failure() && !is_held {
            self.log_of_manager(node, &format!("Failed with result '{}'.", outcome.name()));
        }
        if outcome.is_failure() && is_wanted && !restarts {
            self.log_of_manager(node, "The service is not restarted, because of its setting Restart=.");
        }
        match main_status {
            _ if self.real(node).job.is_none() => {}
            _ if outcome == Outcome::Timeout && !is_wanted => self.end(node, Life::Killed),
            status => {
                let exit = match status {
                    _ if !outcome.is_failure() => Exit::Code(0),
                    Some(Status::Signal(signal)) => Exit::Signal(signal),
                    Some(Status::Code(code @ 1..)) => Exit::Code(code),
                    _ => Exit::Code(1),
                };
                self.program_ended(node, JobId::of_engine(node as u64), exit);
            }
        }
        if job == Some(Job::Starting) {
            self.finish_job(node, !outcome.is_failure());
        }
        self.stop_bound_units(node);
        if outcome.is_failure() && !restarts {
            self.start_failure_handlers(node);
        }
    }

    fn start_failure_handlers(&mut self, node: usize) {
        self.named_by(node, &[Relation::OnFailure])
            .into_iter()
            .for_each(|other| self.enqueue(other, Job::Start));
    }

    pub(super) fn see_exit_in_unit(&mut self, node: usize, pid: i32, status: Status) {
        let own = self.supervised(node);
        if own.main.take_if(|main| *main == pid).is_some() {
            self.see_main_exit(node, status);
        } else if own.control.take_if(|control| *control == pid).is_some() {
            self.see_control_exit(node, status);
        } else if own.state == State::Running && own.main.is_none() {
            self.enter_running(node);
        } else {
            self.continue_stop(node, false);
        }
    }

    fn see_main_exit(&mut self, node: usize, status: Status) {
        let unit = self.unit(node);
        let own = self.supervised(node);
        own.main_status = Some(status);
        let super::Supervised { state, position, .. } = *own;
        let line = unit.lines(Step::Start).get(if unit.kind == Kind::Oneshot { position } else { 0 });
        let may_fail = unit.kind != Kind::Forking && line.is_some_and(|it| it.may_fail);
        let outcome = if may_fail { Outcome::Success } else { unit.outcome_of(status) };
        self.note_outcome(node, outcome);
        match state {
            State::In(Step::Start) if outcome != Outcome::Success => self.signal_unit(node, false, false),
            State::In(Step::Start) if unit.kind == Kind::Oneshot => {
                self.run_step(node, Step::Start, position + 1)
            }
            State::In(Step::Start) => self.fail_step(node, Step::Start, Outcome::Protocol),
            State::Running => self.enter_running(node),
            _ => self.continue_stop(node, false),
        }
    }

    fn see_control_exit(&mut self, node: usize, status: Status) {
        let unit = self.unit(node);
        let super::Supervised { state, position, .. } = *self.supervised(node);
        let Some(step) = state.step() else { return self.continue_stop(node, false) };
        let may_fail = unit.lines(step).get(position).is_some_and(|it| it.may_fail);
        match status {
            _ if may_fail || status == Status::Code(0) => match step {
                Step::Start => self.find_main_process(node, self.shared.units[&node].deadline),
                _ => self.run_step(node, step, position + 1),
            },
            Status::Code(code) if code < u8::MAX && step == Step::Condition => {
                self.fail_step(node, step, Outcome::Skipped)
            }
            Status::Code(_) => self.fail_step(node, step, Outcome::ExitCode),
            Status::Signal(_) => self.fail_step(node, step, Outcome::Signal),
        }
    }

    /// Continues the start of a forking service, whose pid file must appear by the deadline.
    fn find_main_process(&mut self, node: usize, deadline: Option<u64>) {
        let unit = self.unit(node);
        let processes = self.processes_of_unit(node);
        let orphans =
            Vec::from_iter(processes.iter().filter(|(_, is_orphan)| *is_orphan).map(|(pid, _)| *pid));
        let Some(path) = &unit.pid_file else {
            self.supervised(node).main =
                (orphans.len() == 1 && unit.guesses_main_process).then(|| orphans[0]);
            return self.finish_step(node, Step::Start);
        };
        let written = self
            .shared
            .linux
            .read_file(node, path)
            .and_then(|it| str::from_utf8(&it).ok()?.trim().parse().ok());
        match written.filter(|pid| processes.iter().any(|(own, _)| own == pid)) {
            Some(pid) => {
                self.supervised(node).main = Some(pid);
                self.finish_step(node, Step::Start);
            }
            None if processes.is_empty() => self.fail_step(node, Step::Start, Outcome::Protocol),
            None if deadline.is_some_and(|at| at <= self.shared.linux.now()) => {
                self.log_of_manager(node, &format!("Can't open PID file {path} (yet?) after start."));
                self.fail_step(node, Step::Start, Outcome::Timeout);
            }
            None => self.enter(node, State::AwaitingPidFile(deadline), Some(PID_FILE_EVERY)),
        }
    }

    pub(super) fn see_timeout(&mut self, node: usize) {
        match self.supervised(node).state {
            State::AwaitingPidFile(deadline) => self.find_main_process(node, deadline),
            State::AwaitingRestart => {
                self.enter(node, State::Dead, None);
                self.supervised(node).restarts += 1;
                self.supervised(node).restarts_itself = true;
                self.enqueue(node, Job::Restart);
            }
            State::Signalled { .. } => {
                self.log_of_manager(node, "State 'stop-sigterm' timed out. Killing.");
                self.announce(node, Shard(0), Observation::Note(Sentence::GraceOver.with(&[])));
                self.note_outcome(node, Outcome::Timeout);
                self.continue_stop(node, true);
            }
            state => {
                let Some(step) = state.step() else { return };
                if state == State::Reloading
                    && let Some(pid) = self.supervised(node).control.take()
                {
                    self.shared.linux.signal_process(node, pid, SIGKILL);
                }
                self.log_of_manager(
                    node,
                    if state.is_stopping() {
                        "Stopping timed out. Terminating."
                    } else {
                        "The operation timed out. Terminating."
                    },
                );
                self.fail_step(node, step, Outcome::Timeout);
            }
        }
    }

    pub(super) fn see_silent_service(&mut self, node: usize) {
        self.log_of_manager(node, "Watchdog timeout.");
        self.note_outcome(node, Outcome::Watchdog);
        self.send_to_unit(node, self.unit(node).kill.watchdog_signal, false, false);
    }

    pub(super) fn see_notification(&mut self, node: usize, pid: i32, text: &str) {
        let unit = self.unit(node);
        let own = &self.shared.units[&node];
        let is_heard = match unit.notify_access {
            NotifyAccess::None => false,
            NotifyAccess::Main => own.main == Some(pid),
            NotifyAccess::Exec => [own.main, own.control].contains(&Some(pid)),
            NotifyAccess::All => true,
        };
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        if !is_heard {
            return;
        }
        if let Some(main) = value("MAINPID").and_then(|it| it.parse().ok())
            && self.processes_of_unit(node).iter().any(|(pid, _)| *pid == main)
        {
            self.supervised(node).main = Some(main);
        }
        let state = self.supervised(node).state;
        if value("READY") == Some("1") && unit.kind == Kind::Notify && state == State::In(Step::Start) {
            self.finish_step(node, Step::Start);
        } else if value("STOPPING") == Some("1") && state == State::Running {
            self.enter(node, State::Signalled { is_forced: false, is_final: false }, unit.stop_timeout);
        }
        if let Some(micros) = value("EXTEND_TIMEOUT_USEC").and_then(|it| it.parse().ok())
            && let Some(deadline) = self.supervised(node).deadline
        {
            self.supervised(node).deadline =
                self.timer_of_unit(node, Some(Duration::from_micros(micros))).max(Some(deadline));
        }
        if value("WATCHDOG") == Some("1") && self.supervised(node).watchdog_due.is_some() {
            self.supervised(node).watchdog_due = self.timer_of_unit(node, unit.watchdog);
        }
    }
}
