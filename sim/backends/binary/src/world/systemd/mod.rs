//! Does for the services of a host what systemd 252 does. The real one needs cgroups, mount namespaces and D-Bus, which the simulated
//! Linux lacks.
//!
//! This file connects the units with the faults and with the processes. `jobs` orders the starts and stops by their dependencies,
//! `service` takes one unit through its states, `commands` starts its `Exec` lines, and `systemctl` answers scripts.
//!
//! A node is up from the first command of a start until its unit is inactive. A fault that kills it kills all its processes.

mod commands;
mod jobs;
mod service;
mod systemctl;

use super::docker::Containers;
use super::{BinaryWorld, Task};
use crate::linux::{JobId, ServiceEvent};
use crate::{ContainerState, Exit, Service};
use firedrill_containers::systemd::{Outcome, Status, Unit};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::{Data, HostIndex};
use jobs::Job;
use service::State;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The services of all hosts, by their nodes.
pub(super) type Units = BTreeMap<usize, Supervised>;

/// Everything that a boot forgets about a unit.
#[derive(Clone, Default)]
pub(super) struct Supervised {
    /// The time of the boot, if the host runs.
    booted_at: Option<u64>,
    state: State,
    outcome: Outcome,
    job: Option<Job>,
    /// Whether the last job has failed.
    has_failed_job: bool,
    /// The jobs of the simulated Linux whose processes are in its control group.
    group: Vec<JobId>,
    main: Option<i32>,
    /// The process of any other command, and the position of the present command among those of its step.
    control: Option<i32>,
    position: usize,
    main_status: Option<Status>,
    /// The end of the present state, and the time by which the service must report to its watchdog.
    deadline: Option<u64>,
    watchdog_due: Option<u64>,
    /// The beginning of the interval of the start limit, and the starts since.
    recent_starts: (u64, u32),
    restarts: u32,
    /// A fault has killed it, and decides when it starts again.
    is_held: bool,
    /// It has been denied the watchdog.
    lacks_watchdog: bool,
    /// Whether its next start is one that `Restart` has asked for.
    restarts_itself: bool,
    /// The units that a fault has stopped along with it.
    stopped_along: Vec<usize>,
    /// The node and the id of each `systemctl` that waits for its job.
    waiters: Vec<(usize, i32)>,
}

pub(super) fn units_of(containers: &Containers) -> Units {
    let services = containers.iter().filter(|(_, managed)| managed.spec.service.is_some());
    services.map(|(node, _)| (*node, Supervised::default())).collect()
}

impl BinaryWorld {
    pub(super) fn is_unit(&self, node: usize) -> bool {
        self.shared.units.contains_key(&node)
    }

    pub(super) fn is_on_running_host(&self, node: usize) -> bool {
        self.shared.units.get(&node).is_some_and(|it| it.booted_at.is_some())
    }

    fn service(&self, node: usize) -> &Service {
        self.shared.containers[&node].spec.service.as_ref().expect("callers know that it is a unit")
    }

    fn unit(&self, node: usize) -> Arc<Unit> {
        self.service(node).unit.clone()
    }

    fn supervised(&mut self, node: usize) -> &mut Supervised {
        self.shared.units.get_mut(&node).expect("callers know that it is a unit")
    }

    /// The units on the host of a node.
    fn units_beside(&self, node: usize) -> Vec<usize> {
        self.shared.linux.nodes_on_disk_of(node)
    }

    pub(super) fn state_of_unit(&self, node: usize) -> ContainerState {
        let own = &self.shared.units[&node];
        let real = &self.programs[&node];
        let is_idle = own.state == State::Dead && own.job.is_none() && own.booted_at.is_some();
        // A unit that has never run is not waited for, and one that has done its work counts as a job.
        let is_done = own.state == State::Exited || is_idle && real.starts == 0;
        ContainerState {
            starts: real.starts.max(is_done.into()),
            is_running: real.job.is_some() && !is_done,
            exit: if is_done { Some(Exit::Code(0)) } else { real.exit },
            ended_at: real.ended_at,
            is_finished: is_idle || is_done,
            lacks_watchdog: own.lacks_watchdog,
            ..ContainerState::default()
        }
    }

    /// Adds a line of systemd to the log of a unit.
    fn log_of_manager(&mut self, node: usize, text: &str) {
        let line = format!("{}: {text}", self.service(node).unit.name);
        self.announce(node, Shard(0), Observation::Note(line.clone()));
        self.keep_line(node, &line);
    }

    /// Leaves a unit that is down with the data that its next start is meant to find.
    pub(super) fn prepare_data_of_unit(&mut self, node: usize, data: Data) {
        if data != Data::Kept && !self.programs[&node].is_wiped && !self.shared.members[node].is_up {
            self.reset_data_folders(node);
        }
    }

    /// Boots a host that has just got its power. On a running one, it does what `systemctl start` does.
    pub(super) fn start_unit_or_host(&mut self, node: usize, data: Data) {
        self.prepare_data_of_unit(node, data);
        let now = self.shared.linux.now();
        match self.shared.units[&node].booted_at {
            None => self.boot_host(node),
            // The end of a power loss asks for each node of the machine, and so does the beginning of the world.
            Some(at) if at == now || !self.has_begun && self.programs[&node].starts == 0 => {}
            Some(_) => {
                let is_restart = std::mem::take(&mut self.supervised(node).is_held)
                    && self.unit(node).restarts_after_kill();
                self.enqueue(node, if is_restart { Job::Restart } else { Job::Start });
                for other in std::mem::take(&mut self.supervised(node).stopped_along) {
                    self.enqueue(other, Job::Start);
                }
            }
        }
        self.run_jobs(node);
    }

    fn boot_host(&mut self, node: usize) {
        if let Err(error) = self.shared.linux.boot_host(self.shared.members[node].host) {
            return self.fail(node, &format!("is on a host that cannot boot: {error}"));
        }
        let now = self.shared.linux.now();
        let all = self.units_beside(node);
        all.iter().for_each(|unit| self.supervised(*unit).booted_at = Some(now));
        for unit in all.iter().copied() {
            let Service { is_enabled, is_on_demand, .. } = *self.service(unit);
            if is_enabled || !self.has_begun && !is_on_demand {
                self.enqueue(unit, Job::Start);
            }
        }
        for unit in all {
            if self.supervised(unit).job.is_none() && !self.service(unit).is_on_demand {
                self.log_of_manager(unit, "The unit is not enabled, so the boot has not started it.");
            }
        }
    }

    pub(super) fn forget_units_on(&mut self, host: HostIndex) {
        let members = &self.shared.members;
        let own = self.shared.units.iter_mut().filter(|(node, _)| members[**node].host == host);
        own.for_each(|(_, unit)| *unit = Supervised::default());
    }

    /// Does the first half of `systemctl restart`. The fault's start of the node does the second.
    pub(super) fn stop_unit_for_restart(&mut self, node: usize) {
        let mut others = self.units_beside(node);
        others.retain(|it| {
            *it != node && self.shared.units[it].job.is_none() && self.shared.members[*it].is_up
        });
        self.enqueue(node, Job::Stop);
        others.retain(|it| self.shared.units[it].job == Some(Job::Stop));
        self.supervised(node).stopped_along = others;
        self.run_jobs(node);
    }

    /// Follows the end of a node. If its unit is not inactive yet, a fault has ended it.
    pub(super) fn kill_unit(&mut self, node: usize) {
        if self.supervised(node).state.is_inactive() {
            return;
        }
        let own = self.supervised(node);
        own.is_held = true;
        let lost = [own.control, own.main];
        self.shared.linux.kill(node, None);
        lost.into_iter().flatten().for_each(|pid| self.see_exit_in_unit(node, pid, Status::Signal(9)));
        if lost == [None; 2] {
            self.begin_stop(node);
        }
        self.run_jobs(node);
    }

    pub(super) fn see_service_event(&mut self, node: usize, pid: i32, event: ServiceEvent) {
        if !self.is_on_running_host(node) {
            return;
        }
        match event {
            ServiceEvent::Ended(Exit::Code(code)) => self.see_exit_in_unit(node, pid, Status::Code(code)),
            ServiceEvent::Ended(Exit::Signal(signal)) => {
                self.see_exit_in_unit(node, pid, Status::Signal(signal))
            }
            ServiceEvent::Notified(text) => self.see_notification(node, pid, &text),
            // A message of syslog begins with its priority and its time, as in `<30>Jan  1 00:00:00 haproxy[7]: `.
            ServiceEvent::Logged(text) => {
                self.read_line(node, text.split_once(": ").map_or(&*text, |(_, it)| it).trim_end().to_owned())
            }
            ServiceEvent::Printed(bytes) => return self.read_output(node, true, &bytes),
            ServiceEvent::LacksWatchdog => {
                self.supervised(node).lacks_watchdog = true;
                self.log_of_manager(node, "The service may not open /dev/watchdog.");
            }
            ServiceEvent::Asked { words, is_root } => self.serve_systemctl(node, pid, &words, is_root),
        }
        self.run_jobs(node);
    }

    /// Returns the time at which a timer of a unit expires, and lets the world look at the unit then.
    fn timer_of_unit(&mut self, node: usize, span: Option<Duration>) -> Option<u64> {
        let at = self.shared.linux.now().checked_add(span?.as_nanos().try_into().ok()?)?;
        self.plan(at, Task::Supervise(node));
        Some(at)
    }

    pub(super) fn supervise(&mut self, node: usize) {
        let now = self.shared.linux.now();
        // The timers of a suspended machine cannot expire.
        if self.shared.linux.is_suspended(self.shared.members[node].host) {
            self.timer_of_unit(node, Some(Duration::from_secs(1)));
            return;
        }
        if self.supervised(node).watchdog_due.take_if(|at| *at <= now).is_some() {
            self.see_silent_service(node);
        }
        if self.supervised(node).deadline.take_if(|at| *at <= now).is_some() {
            self.see_timeout(node);
        }
        self.run_jobs(node);
    }
}
