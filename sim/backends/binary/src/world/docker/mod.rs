//! Does for containers what Docker and Compose do: starts them in the order of their dependencies, and restarts them by their
//! policies. `health` checks them, `addresses` numbers them, `network` gives them their names, and `ports` publishes them.

mod addresses;
mod health;
mod network;
mod ports;
mod recreation;

pub(super) use network::NAME_SERVER;

use super::{BinaryWorld, Task};
use crate::real_time::Order;
use crate::{Condition, Container, ContainerState, Exit, Restart};
use firedrill_checkers::record::Life;
use firedrill_contract::{Random, stream};
use health::Health;
use std::collections::BTreeMap;
use std::time::Duration;

const PURPOSE_STARTS: u16 = 72;
const START_JITTER: u64 = 100_000_000;
/// Moby's `restartmanager` doubles its pause up to the first limit, and begins anew after a container has run for the second.
const BACK_OFF_MAX: Duration = Duration::from_secs(60);
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// The containers of a world, by their nodes.
pub(super) type Containers = BTreeMap<usize, Managed>;

#[derive(Clone)]
pub(super) struct Managed {
    pub(super) spec: Container,
    /// The time that its first start takes. It is taken when the dependencies allow that start.
    first_start: Option<Duration>,
    /// Its first address, if a restart may give it another.
    pub(super) identity: Option<std::net::Ipv4Addr>,
    /// Its names resolve.
    is_attached: bool,
    /// Its address answers no packet, although its machine may have power.
    is_unplugged: bool,
    /// Its published ports pass connections on. They do not refuse any while its machine has no power.
    has_proxy: bool,
    /// The owner of its network has stopped since this container started.
    has_lost_network: bool,
    started_at: u64,
    exit: Option<Exit>,
    is_finished: bool,
    /// It did its work before the run began, so no boot of its machine starts it again.
    is_job: bool,
    /// It was such a job before it was recreated.
    was_job: bool,
    back_off: BackOff,
    health: Health,
}

/// Something that is planned for one start of a container, and is dropped after the next.
#[derive(Clone)]
pub(super) enum Chore {
    CheckHealth,
    GiveUpCheck(crate::linux::JobId),
    Unplug,
}

#[derive(Clone, Default)]
struct BackOff {
    pause: Duration,
    restarts: u32,
}

impl BackOff {
    /// Returns the pause before the restart, if the policy asks for one.
    fn next(&mut self, policy: Restart, exit: Exit, ran: Duration) -> Option<Duration> {
        let doubled = if ran >= STABLE_AFTER { Duration::ZERO } else { self.pause * 2 };
        self.pause = doubled.clamp(Container::FIRST_BACK_OFF, BACK_OFF_MAX);
        let restarts = match policy {
            Restart::No => false,
            Restart::OnFailure(limit) => {
                exit != Exit::Code(0) && limit.is_none_or(|limit| self.restarts < limit)
            }
            Restart::Always => true,
        };
        self.restarts += u32::from(restarts);
        restarts.then_some(self.pause)
    }
}

impl Managed {
    pub(super) fn new(spec: Container, node: usize, address: std::net::Ipv4Addr, seed: u64) -> Managed {
        let jitter = stream(seed, PURPOSE_STARTS, node as u32, 0).between(0, START_JITTER);
        Managed {
            identity: spec.has_dynamic_address.then_some(address),
            first_start: Some(spec.start_time + Duration::from_nanos(jitter)),
            spec,
            has_lost_network: false,
            is_attached: false,
            is_unplugged: false,
            has_proxy: false,
            started_at: 0,
            exit: None,
            is_finished: false,
            is_job: false,
            was_job: false,
            back_off: BackOff::default(),
            health: Health::default(),
        }
    }
}

impl BinaryWorld {
    pub(super) fn is_container(&self, node: usize) -> bool {
        self.shared.containers.contains_key(&node)
    }

    /// Whether a node is a container of Docker or of a pod.
    pub(super) fn has_sandbox(&self, node: usize) -> bool {
        self.is_container(node) || self.shared.is_in_pod(node)
    }

    pub(super) fn is_finished_job(&self, node: usize) -> bool {
        self.shared.containers.get(&node).is_some_and(|managed| managed.is_job)
    }

    /// Whether a command can run on a node. Docker runs none in a container that has stopped.
    pub(super) fn takes_commands(&self, node: usize) -> bool {
        !self.has_sandbox(node) || self.programs[&node].job.is_some() || self.is_on_running_host(node)
    }

    fn managed(&mut self, node: usize) -> &mut Managed {
        self.shared.containers.get_mut(&node).expect("callers know that it is a container")
    }

    pub(super) fn container_state(&self, node: usize) -> ContainerState {
        let managed = &self.shared.containers[&node];
        let real = &self.programs[&node];
        ContainerState {
            starts: real.starts,
            is_running: real.job.is_some(),
            exit: managed.exit,
            ended_at: real.ended_at,
            is_finished: managed.is_finished,
            awaits_health: real.job.is_some()
                && managed.spec.health_check.is_some()
                && managed.health.verdict.is_none(),
            lacks_health: managed.spec.health_check.is_some() && managed.health.verdict != Some(true),
            lacks_watchdog: false,
        }
    }

    /// Returns `None` for a node without a health check. The error continues a sentence that begins with the node's name.
    pub(super) fn health_of(&self, node: usize) -> Option<Result<(), String>> {
        let managed = self.shared.containers.get(&node).filter(|it| it.spec.health_check.is_some())?;
        Some(match managed.health.verdict {
            Some(true) => Ok(()),
            Some(false) => Err(managed.health.complaint()),
            None => Err("has not passed its health check since it started".to_owned()),
        })
    }

    /// Starts the containers whose dependencies allow it. The world ends if one never will, as `docker compose up` does.
    pub(super) fn start_due_containers(&mut self) {
        if self.shared.real_time.is_some() {
            return;
        }
        let waiting = self.shared.containers.iter().filter(|(_, managed)| managed.first_start.is_some());
        for node in waiting.map(|(node, _)| *node).collect::<Vec<_>>() {
            let mut is_due = true;
            for (other, condition) in self.managed(node).spec.dependencies.clone() {
                match self.meets(other, condition) {
                    Ok(is_met) => is_due &= is_met,
                    Err(_) if self.managed(node).spec.optional_dependencies.contains(&other) => {}
                    // After a fault, the recovery checks report the container that never starts.
                    Err(_) if self.has_had_fault => is_due = false,
                    Err(why) => {
                        let name = self.shared.members[node].name.clone();
                        return self
                            .fail(other, &format!("{why}, so {name}, which depends on it, cannot start"));
                    }
                }
            }
            if is_due && let Some(time) = self.managed(node).first_start.take() {
                // Docker registers the names before it starts the process, so containers that start together find each other.
                self.managed(node).is_attached = true;
                self.plan_after(time, Task::Start(node));
            }
        }
    }

    fn meets(&self, node: usize, condition: Condition) -> Result<bool, String> {
        let managed = &self.shared.containers[&node];
        let final_exit = if managed.is_finished { managed.exit } else { None };
        match (condition, final_exit) {
            (Condition::Started, _) => Ok(self.programs[&node].starts > 0 && managed.first_start.is_none()),
            (Condition::Completed, Some(Exit::Code(0))) => Ok(true),
            (_, Some(exit)) => Err(format!("exited with {exit:#}")),
            (Condition::Completed, None) => Ok(false),
            (Condition::Healthy, None) if managed.spec.health_check.is_none() => {
                Err("has no health check".to_owned())
            }
            (Condition::Healthy, None) => match managed.health.verdict {
                Some(false) => Err(managed.health.complaint()),
                verdict => Ok(verdict.is_some()),
            },
        }
    }

    pub(super) fn container_started(&mut self, node: usize) {
        let now = self.shared.linux.now();
        let managed = self.managed(node);
        managed.started_at = now;
        managed.is_finished = false;
        managed.health = Health::default();
        self.check_shared_network(node);
        self.plan_health_check(node);
        self.start_due_containers();
    }

    /// Applies the restart policy to a container whose process 1 has ended.
    pub(super) fn container_ended(&mut self, node: usize, exit: Exit) {
        let was_stopped = self.real(node).is_ending;
        let starts = self.real(node).starts;
        let now = self.shared.linux.now();
        let has_begun = self.has_begun;
        let managed = self.managed(node);
        let policy = if was_stopped { Restart::No } else { managed.spec.restart };
        let pause = managed.back_off.next(policy, exit, Duration::from_nanos(now - managed.started_at));
        managed.exit = Some(exit);
        managed.is_finished = pause.is_none();
        managed.health.verdict = None;
        // `docker start` begins with a new count of restarts.
        if was_stopped {
            managed.back_off = BackOff::default();
        }
        managed.is_job = managed.is_finished && (!has_begun || managed.was_job && exit == Exit::Code(0));
        if let Some(delay) = pause.map(|pause| pause + managed.spec.start_time) {
            self.plan_after(delay, Task::Restart { node, starts });
        }
        self.start_due_containers();
    }

    /// A container of a real engine has ended, and that engine applies its policy.
    pub(super) fn see_real_end(&mut self, node: usize, exit: Exit, restarts: bool) {
        let has_begun = self.has_begun;
        let managed = self.managed(node);
        managed.exit = Some(exit);
        managed.is_finished = !restarts;
        managed.health.verdict = None;
        managed.is_job = !restarts && !has_begun;
    }

    pub(super) fn restart_container(&mut self, node: usize) {
        let (was_up, Some(managed)) =
            (self.shared.members[node].is_up, self.shared.containers.get_mut(&node))
        else {
            return;
        };
        managed.is_job = false;
        managed.is_finished = false;
        managed.exit = None;
        let delay = managed.spec.start_time;
        self.end(node, Life::Killed);
        match &mut self.shared.real_time {
            Some(real) => was_up
                .then_some(Order::Kill(node))
                .into_iter()
                .chain([Order::Start(node)])
                .for_each(|it| real.engine.order(it)),
            None => self.plan_after(delay, Task::Start(node)),
        }
    }

    fn plan_chore(&mut self, node: usize, after: Duration, chore: Chore) {
        let starts = self.real(node).starts;
        self.plan_after(after, Task::Chore { node, starts, chore });
    }

    pub(super) fn do_chore(&mut self, node: usize, starts: u32, chore: Chore) {
        match chore {
            _ if self.real(node).starts != starts => {}
            Chore::CheckHealth => self.check_health(node),
            Chore::GiveUpCheck(job) => self.finish_health_check(node, job, None),
            Chore::Unplug => self.unplug(node),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_doubles_up_to_a_minute_and_begins_anew_after_a_stable_run() {
        let mut back_off = BackOff::default();
        let mut next = |ran| {
            back_off.next(Restart::Always, Exit::Code(0), Duration::from_secs(ran)).unwrap().as_millis()
        };
        let pauses: Vec<u128> = (0..12).map(|_| next(9)).collect();
        assert_eq!((&pauses[..3], &pauses[9..]), (&[100, 200, 400][..], &[51_200, 60_000, 60_000][..]));
        assert_eq!(next(10), 100);
    }

    #[test]
    fn on_failure_restarts_only_after_errors_and_up_to_its_limit() {
        let mut back_off = BackOff::default();
        let exits = [Exit::Code(0), Exit::Code(1), Exit::Signal(9), Exit::Code(1)];
        let restarts =
            exits.map(|exit| back_off.next(Restart::OnFailure(Some(2)), exit, Duration::ZERO).is_some());
        assert_eq!(restarts, [false, true, true, false]);
    }
}
