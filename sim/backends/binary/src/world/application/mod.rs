//! Makes the user's application a workload. This module repeats its checks, `diagnosis` looks at its connections while they fail,
//! `stalls` and `given_up` judge the containers whether or not a check reaches them, `unsent` notes the writes that it keeps from its database,
//! and `managed` fails its database over.
//!
//! Requests come at a steady rate, whether or not earlier ones were answered. Bursts, which `bursts` sizes, make a pool open its
//! connections, and later make it use those that have been idle. A command is not started again until it ends or is late,
//! because tests often share their data.

mod bursts;
mod diagnosis;
mod given_up;
mod managed;
mod stalls;
mod unsent;

use super::built_in::User;
use super::last_lines::LastLines;
use super::{BinaryWorld, Purpose, Task};
use crate::Exit;
use crate::application::{Application, Check, Work};
use crate::linux::{JobId, SECOND};
use firedrill_checkers::record::application as record;
use firedrill_checkers::record::{Sentence, SimTime};
use firedrill_clients::http::script::Outcome;
use firedrill_clients::{Failure, Reply};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::{FaultId, Happening};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

const BURST_EVERY: u64 = 10 * SECOND;
/// The first rounds are all bursts, so that the pools are warm before the first fault.
const FIRST_BURSTS: u32 = 3;
const ERROR_MAX: usize = 200;
/// The command of an invariant says with this code that the invariant is broken. Other codes say that it could not tell.
const BROKEN: Exit = Exit::Code(99);

#[derive(Clone, Default)]
pub(super) struct Tested {
    plan: Rc<Application>,
    repeaters: Vec<Repeater>,
    open: BTreeMap<u64, Open>,
    attempts: u64,
    /// The time at which the last attempt of a trial burst has ended.
    trial_ended: Option<u64>,
    /// The faults during which no check is made.
    quiet: BTreeSet<FaultId>,
    /// The last time at which a fault has begun or ended.
    pub(super) faults_changed_at: Option<u64>,
    record: record::Application,
    endpoint: managed::Endpoint,
    /// The time at which the connections were last looked at, and the bytes that each member had sent to the database by then.
    examined: (u64, BTreeMap<usize, u64>),
    watched: BTreeMap<usize, stalls::Watched>,
    /// The traffic that had reached the database when each open write began, by its key and its value.
    arrived: BTreeMap<(firedrill_contract::Key, u64), u64>,
}

/// The state of one check. Times are in nanoseconds.
#[derive(Clone, Default)]
struct Repeater {
    rounds: u32,
    last_round: u64,
    next_burst: u64,
    bursts: bursts::Bursts,
    /// The beginning of the last burst that has failed or was late before any fault.
    overloaded_at: Option<u64>,
    /// The end of the first failure since the last success.
    failing_since: Option<u64>,
    /// The beginning of the latest attempt that has failed or is late, and that of the latest which has passed since.
    last_bad: u64,
    passed_at: Option<u64>,
    /// The traffic at the beginning of the last round.
    traffic: Traffic,
}

/// The bytes that the members have got from the database, and those among them from the first primary of a managed one.
#[derive(Clone, Copy, Default)]
struct Traffic {
    all: u64,
    of_first_primary: u64,
}

#[derive(Clone)]
struct Open {
    check: usize,
    began: u64,
    is_in_burst: bool,
    /// Whether its burst is larger than any that has passed, so that its failure says nothing about the application's health.
    is_trial: bool,
    traffic: Traffic,
    command: Option<(usize, JobId)>,
    output: Vec<u8>,
}

/// Something that is planned for a check, by its index, or for an attempt, by its number.
#[derive(Clone)]
pub(super) enum CheckTask {
    Round(usize),
    Late(u64),
    GiveUp(u64),
    Watch,
}

impl Check {
    /// The time after which an attempt is late, and the one after which it has failed, in nanoseconds.
    fn limits(&self) -> (u64, u64) {
        let usual = self.usual.as_nanos() as u64;
        let late = SECOND + usual + usual.min(SECOND + usual / 10);
        (late, late + if self.is_command() { 29 * SECOND } else { 9 * SECOND })
    }
}

/// Returns the name that a container shares with those of the pods that can replace its own.
fn kind_of(name: &str) -> String {
    let number = name.split_once("-pod").filter(|(_, rest)| rest.starts_with(|it: char| it.is_ascii_digit()));
    number.map_or(name.to_owned(), |(stem, rest)| {
        format!("{stem}{}", rest.trim_start_matches(|it: char| it.is_ascii_digit()))
    })
}

impl BinaryWorld {
    pub(super) fn take_application(&mut self, plan: Application) {
        let mut record = record::Application {
            is_managed: plan.managed.is_some(),
            hides_database: plan.hides_database,
            ..record::Application::default()
        };
        for check in &plan.checks {
            let own = record::Check {
                service: check.service.clone(),
                usual: SimTime(check.usual.as_micros() as u64),
                is_invariant: check.is_invariant,
                uses_other_store: check.uses_other_store,
                ..record::Check::default()
            };
            record.checks.push(own);
        }
        let repeaters = vec![Repeater::default(); plan.checks.len()];
        self.application = Tested { plan: plan.into(), repeaters, record, ..Tested::default() };
    }

    pub(super) fn begin_checks(&mut self) {
        for check in 0..self.application.repeaters.len() {
            self.plan(self.shared.linux.origin + SECOND / 2, Task::Check(CheckTask::Round(check)));
            self.shared.happenings.push(Happening::Checked { passed_at: None });
        }
        if !self.application.plan.watched.is_empty() {
            self.plan(self.shared.linux.origin + SECOND / 2, Task::Check(CheckTask::Watch));
        }
    }

    /// Returns the records. An attempt that is late counts as failed.
    pub(super) fn recorded_checks(&self) -> Option<record::Application> {
        let tested = &self.application;
        let now = self.shared.linux.now();
        let mut record = tested.record.clone();
        for open in tested.open.values().filter(|it| now - it.began > tested.plan.checks[it.check].limits().0)
        {
            record.checks[open.check].attempts.push(self.attempt_of(open, Some("no answer".to_owned())));
        }
        self.record_last_states(&mut record);
        (!record.checks.is_empty() || !record.unsent.is_empty()).then_some(record)
    }

    pub(super) fn has_checks(&self) -> bool {
        !self.application.repeaters.is_empty()
    }

    pub(super) fn pause_checks(&mut self, fault: FaultId) {
        if self.has_checks() {
            // An application that keeps its connections alive has met the fault too.
            self.shared.linux.count_effect(fault);
            self.application.quiet.insert(fault);
        }
    }

    pub(super) fn resume_checks(&mut self, fault: FaultId) {
        self.application.quiet.remove(&fault);
    }

    /// The nodes that run this container, or can run it in another pod.
    fn successors_of(&self, node: usize) -> Vec<usize> {
        let members = &self.shared.members;
        let kind = kind_of(&self.shared.members[node].name);
        let is_alike =
            |other: &usize| self.shared.is_in_pod(*other) && kind_of(&members[*other].name) == kind;
        [node].into_iter().chain((0..members.len()).filter(|other| *other != node).filter(is_alike)).collect()
    }

    /// The bytes of the streams between these nodes, by their senders and receivers.
    pub(super) fn bytes_between(&self, senders: &[usize], receivers: &[usize]) -> u64 {
        let is_between =
            |(from, to): (u16, u16)| senders.contains(&from.into()) && receivers.contains(&to.into());
        self.shared.linux.net.carried().filter(|(ends, _)| is_between(*ends)).map(|(_, bytes)| bytes).sum()
    }

    fn database_nodes(&self) -> Vec<usize> {
        self.application.plan.servers.iter().flat_map(|(node, _)| self.successors_of(*node)).collect()
    }

    fn traffic_of_members(&self) -> Traffic {
        let members =
            Vec::from_iter(self.application.plan.members.iter().flat_map(|it| self.successors_of(*it)));
        let first_primary = self.application.plan.managed.as_ref().map(|it| it.primary);
        Traffic {
            all: self.bytes_between(&self.database_nodes(), &members),
            of_first_primary: self.bytes_between(first_primary.as_slice(), &members),
        }
    }

    pub(super) fn take_step(&mut self, step: CheckTask) {
        match step {
            CheckTask::Round(check) => self.begin_round(check),
            CheckTask::Late(number) => {
                if let Some(&Open { check, began, .. }) = self.application.open.get(&number) {
                    self.see_result(check, began, false);
                }
            }
            CheckTask::GiveUp(number) => {
                self.end_attempt(number, Outcome::Failed("no answer in time".to_owned()))
            }
            CheckTask::Watch => self.watch_containers(),
        }
    }

    fn begin_round(&mut self, check: usize) {
        let now = self.shared.linux.now();
        self.grow_bursts(check);
        let tested = &mut self.application;
        let plan = &tested.plan.checks[check];
        let own = &mut tested.repeaters[check];
        let allowed_at = plan.pace.next_after(Duration::from_nanos(own.last_round)).as_nanos() as u64;
        if now < allowed_at {
            return self.plan(allowed_at, Task::Check(CheckTask::Round(check)));
        }
        let is_request = !plan.is_command();
        // A long outage is measured to a small part of its length. Otherwise requests would pile up, and commands cost much CPU time.
        let failing = own.failing_since.map_or(0, |since| now - since);
        let usual = plan.pace.pause.map_or(SECOND / 2, |it| it.as_nanos() as u64);
        let pause = if is_request { (failing / 60).max(usual) } else { (failing / 30).max(SECOND) };
        let is_running = |it: &Open| it.check == check && now - it.began <= plan.limits().0;
        // An ordinary attempt must not fail because a burst on trial has overloaded the application.
        let is_due = tested.quiet.is_empty()
            && !own.bursts.is_trying()
            && (is_request || !tested.open.values().any(is_running));
        let is_burst = plan.can_burst()
            && own.bursts.are_possible()
            && failing == 0
            && (own.rounds < FIRST_BURSTS || own.bursts.is_trial_due() || now >= own.next_burst);
        if is_due {
            self.begin_attempts(check, is_burst);
        }
        if is_due && is_burst && self.has_had_fault {
            self.examine_members();
        }
        self.plan(now + pause, Task::Check(CheckTask::Round(check)));
    }

    fn begin_attempts(&mut self, check: usize, is_in_burst: bool) {
        let began = self.shared.linux.now();
        let count = if is_in_burst { self.begin_burst(check) } else { 1 };
        let latest = self.traffic_of_members();
        let own = &mut self.application.repeaters[check];
        own.rounds += 1;
        own.next_burst = if is_in_burst { began + BURST_EVERY } else { own.next_burst };
        own.last_round = began;
        // An application may reach its database only after it has answered.
        let traffic = std::mem::replace(&mut own.traffic, latest);
        let is_trial = own.bursts.is_trying();
        let open = Open { check, began, is_in_burst, is_trial, traffic, command: None, output: Vec::new() };
        for _ in 0..count {
            self.begin_attempt(open.clone());
        }
    }

    fn begin_attempt(&mut self, open: Open) {
        self.application.attempts += 1;
        let number = self.application.attempts;
        let check = &self.application.plan.checks[open.check];
        let work = check.work(number);
        let [late, deadline] = <[u64; 2]>::from(check.limits()).map(|limit| open.began + limit);
        self.application.open.insert(number, open);
        self.plan(late, Task::Check(CheckTask::Late(number)));
        self.plan(deadline, Task::Check(CheckTask::GiveUp(number)));
        match work {
            Work::Request(settings, request) => {
                self.request_for_check(number, settings, request, deadline + SECOND)
            }
            Work::Command(node, command) => {
                let running = self.successors_of(node).into_iter().find(|it| self.takes_commands(*it));
                let started = running.map(|node| (node, self.on_node(node, command)));
                match started
                    .map(|(node, command)| self.shared.start_command(node, &command).map(|job| (node, job)))
                {
                    Some(Ok((node, job))) => {
                        self.jobs.insert(job, Purpose::Check(number));
                        self.record_load(node);
                        self.application
                            .open
                            .entry(number)
                            .and_modify(|open| open.command = Some((node, job)));
                    }
                    Some(Err(error)) => self.end_attempt(number, Outcome::Failed(error.to_string())),
                    None => {
                        self.end_attempt(number, Outcome::Failed("the container is not running".to_owned()))
                    }
                }
            }
        }
    }

    pub(super) fn read_check_output(&mut self, number: u64, bytes: &[u8]) {
        const OUTPUT_MAX: usize = 8 << 10;
        if let Some(Open { output, .. }) = self.application.open.get_mut(&number) {
            output.extend_from_slice(bytes);
            output.drain(..output.len().saturating_sub(OUTPUT_MAX));
        }
    }

    pub(super) fn check_ended(&mut self, number: u64, job: JobId, exit: Exit) {
        self.jobs.remove(&job);
        let Some(open) = self.application.open.get_mut(&number) else { return };
        let mut lines = LastLines::default();
        let _ = open.command.take();
        String::from_utf8_lossy(&open.output).lines().for_each(|line| lines.push(line.trim(), 0));
        let lines = lines.lines();
        let line = lines.iter().rfind(|it| it.to_ascii_lowercase().contains("error")).or(lines.last());
        let error = format!("{exit}{}", line.map(|line| format!(": {line}")).unwrap_or_default());
        let outcome = match exit {
            Exit::Code(0) => Outcome::Passed,
            BROKEN => Outcome::Wrong(error),
            _ => Outcome::Failed(error),
        };
        self.end_attempt(number, outcome);
    }

    pub(super) fn check_answered(&mut self, number: u64, answer: Result<Reply, Failure>) {
        let Some(open) = self.application.open.get(&number) else { return };
        let check = &mut Rc::make_mut(&mut self.application.plan).checks[open.check];
        let outcome = check.take_answer(answer);
        // A smaller burst is enough to stay below a limit that only the largest one has met.
        if !(open.is_trial && matches!(outcome, Outcome::Limited(_))) {
            check.pace.see(&outcome, Duration::from_nanos(self.shared.linux.now()));
        }
        self.end_attempt(number, outcome);
    }

    fn time_of_run(&self, nanoseconds: u64) -> SimTime {
        SimTime(nanoseconds.saturating_sub(self.shared.linux.origin) / 1_000)
    }

    fn attempt_of(&self, open: &Open, error: Option<String>) -> record::Attempt {
        let mut attempt = record::Attempt::default();
        let traffic = self.traffic_of_members();
        attempt.began = self.time_of_run(open.began);
        attempt.ended = self.shared.now();
        attempt.error = error.map(|text| text.chars().take(ERROR_MAX).collect());
        attempt.is_late =
            self.shared.linux.now() - open.began > self.application.plan.checks[open.check].limits().0;
        let of_first = traffic.of_first_primary - open.traffic.of_first_primary;
        let of_old = if self.application.endpoint.moved_at.is_some() { of_first } else { 0 };
        // A real engine does not show the traffic between its containers.
        attempt.has_reached_database =
            traffic.all > open.traffic.all + of_old || self.shared.real_time.is_some();
        attempt.has_reached_old_primary = of_old > 0;
        attempt
    }

    fn end_attempt(&mut self, number: u64, outcome: Outcome) {
        let Some(open) = self.application.open.remove(&number) else { return };
        self.stop_built_in(User::Check(number));
        if let Some((node, job)) = open.command {
            self.jobs.remove(&job);
            self.shared.linux.kill(node, Some(job));
        }
        if open.is_trial {
            self.application.trial_ended = Some(self.shared.linux.now());
        } else if matches!(outcome, Outcome::Failed(_)) && !self.has_had_fault && self.has_met_trial(&open) {
            return;
        }
        let is_wrong = matches!(outcome, Outcome::Wrong(_));
        let error = match outcome {
            Outcome::Passed => None,
            Outcome::Failed(why) | Outcome::Wrong(why) => Some(why),
            Outcome::Limited(_) if open.is_trial => return self.reduce_bursts(open.check, open.began, true),
            Outcome::Limited(_) => return self.see_limit(&open),
        };
        self.shared.trace("check", open.check, &error);
        let mut attempt = self.attempt_of(&open, error);
        let now = self.shared.linux.now();
        attempt.is_wrong = is_wrong;
        let is_violation = is_wrong && self.application.plan.checks[open.check].is_invariant;
        let own = &mut self.application.repeaters[open.check];
        let service = &self.application.plan.checks[open.check].service;
        let may_be_overload = open.is_trial || open.is_in_burst && !self.has_had_fault;
        let note = match (&attempt.error, own.failing_since) {
            (error, _) if (error.is_some() || attempt.is_late) && may_be_overload => {
                return self.reduce_bursts(open.check, open.began, open.is_trial);
            }
            (Some(error), _) if !self.has_had_fault && !is_violation => {
                self.is_over = true;
                return self
                    .shared
                    .linux
                    .report_problem(format!("the check of {service} failed before any fault: {error}"));
            }
            (Some(error), None) => Some(Sentence::CheckFails.with(&[&error])),
            (None, Some(_)) => Some(Sentence::CheckPasses.with(&[])),
            _ => None,
        };
        own.failing_since = attempt.error.as_ref().and(own.failing_since.or(Some(now)));
        // The first success after an outage is followed by a burst, which finds the connections that are still broken.
        own.next_burst = if attempt.error.is_some() { 0 } else { own.next_burst };
        let node = self.shared.members.iter().position(|it| it.name == *service);
        let node = node.or(self.application.plan.members.first().copied());
        node.zip(note)
            .into_iter()
            .for_each(|(node, note)| self.announce(node, Shard(0), Observation::Note(note)));
        self.see_result(open.check, open.began, attempt.error.is_none() && !attempt.is_late);
        self.application.record.checks[open.check].attempts.push(attempt);
    }

    /// Whether an attempt has run beside the trial of a larger burst, which may have overloaded the application.
    fn has_met_trial(&self, open: &Open) -> bool {
        self.application.trial_ended >= Some(open.began)
            || self.application.open.values().any(|it| it.is_trial)
    }

    /// A refusal by a rate limit says nothing about the application's health, so it counts neither for nor against it.
    fn see_limit(&mut self, open: &Open) {
        self.shared.trace("limited", open.check, &None::<String>);
        self.application.record.checks[open.check].limited.push(self.shared.now());
    }

    fn see_result(&mut self, check: usize, began: u64, has_passed: bool) {
        let own = &mut self.application.repeaters[check];
        match has_passed {
            true if began > own.last_bad => own.passed_at = own.passed_at.max(Some(began)),
            true => {}
            false => {
                own.last_bad = own.last_bad.max(began);
                own.passed_at = None;
            }
        }
        self.announce_checks();
        if !has_passed {
            self.examine_members();
        }
    }

    fn announce_checks(&mut self) {
        let passed_at = self.application.repeaters.iter().map(|it| it.passed_at).min().flatten();
        let passed_at = match passed_at {
            Some(at) if !self.awaits_container() => Some(self.time_of_run(at)),
            _ => None,
        };
        self.shared.happenings.push(Happening::Checked { passed_at });
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_pods_of_a_deployment_are_of_one_kind() {
        let kinds = ["web-pod1", "web-pod12.proxy", "web-podman", "web-0"].map(super::kind_of);
        assert_eq!(kinds, ["web", "web.proxy", "web-podman", "web-0"]);
    }
}
