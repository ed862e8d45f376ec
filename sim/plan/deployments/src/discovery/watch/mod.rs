//! Watches the containers start, until they have formed a cluster that takes writes.
//!
//! Each round takes these steps:
//! 1. `progress` runs the user's commands that form the cluster.
//! 2. `servers` recognises what listens in the containers.
//! 3. `logins` tries the `accounts` that the deployment's files or the cluster's `secrets` name at each server.
//! 4. `formation` asks the servers for their roles, and `witnesses` sets apart those that only look like primaries.
//! 5. `route` finds how an application would reach the data, for example through `proxies`, and `choices` how it would use them.
//!    `connections` reads that from its variables.
//!
//! When the cluster has settled, `reads` finds the further addresses for reads.
//! `application` tries the checks of the user's application, whose single database gets a `standby`.
//! `path` then follows the connections to further containers, `traffic` finds the members that get more requests than their peers,
//! and `refusals` finds the writes that reach read-only servers.
//! Before a run, `sample` writes data that stands for that of production, `observe` installs the monitors of the roles, `questions`
//! prepares the recovery checks, `libraries` informs the client programs, and `setup` collects the facts that causes state.

mod accounts;
mod application;
mod choices;
mod comparison;
mod connections;
mod databases;
mod formation;
mod libraries;
mod logins;
mod observe;
mod path;
mod progress;
mod proxies;
mod questions;
mod queue;
mod reads;
mod redis;
mod refusals;
mod route;
mod sample;
mod secrets;
mod servers;
mod setup;
mod software;
mod standby;
mod traffic;
mod witnesses;

pub(crate) use formation::Formation;
pub(crate) use observe::follow_hints;
pub(crate) use reads::{Service, Services};
pub(crate) use route::{Route, add_clients, has_client_program};
pub(crate) use servers::Server;

use super::Subject;
use firedrill_binary::{ContainerState, Conversation, Exit, Startup};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::{Age, NodeRole};
use firedrill_files::secrets::run::mask;
use firedrill_simulator::activity::{self, Phase};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// The simulated time between two examinations of the containers.
const ROUND: Duration = Duration::from_secs(1);
/// The start fails if an obstacle remains and nothing has made progress for this long.
const STALLED_AFTER: Duration = Duration::from_secs(240);
/// The start fails at any obstacle after this time, even if it still makes progress.
const START_WITHIN: Duration = Duration::from_secs(900);
/// A cluster that forms just before [`START_WITHIN`] gets this much more time to settle.
const EXTRA_TIME_TO_SETTLE: Duration = Duration::from_secs(240);
/// A cluster that takes writes but is incomplete is tested as it is, once it has not changed for this long.
const INCOMPLETE_FOR: Duration = Duration::from_secs(70);

/// A container that has failed after this many starts is in a crash loop.
const CRASH_LOOP_STARTS: u32 = 4;

/// The reason why the run cannot begin yet.
struct Obstacle {
    /// The node whose last lines may explain it.
    node: Option<usize>,
    /// The message for the user.
    what: String,
    /// Waiting cannot help.
    is_final: bool,
}

impl Obstacle {
    fn new(what: String) -> Obstacle {
        Obstacle { node: None, what, is_final: false }
    }

    /// Returns an obstacle that waiting cannot remove, such as a mistake in a server's profile or in a hint.
    fn new_final(mistake: impl ToString) -> Obstacle {
        Obstacle { is_final: true, ..Obstacle::new(mistake.to_string()) }
    }
}

/// The state that one wait for a cluster keeps between its rounds.
#[derive(Default)]
struct Waiting {
    /// The texts of all obstacles so far.
    obstacles: BTreeSet<String>,
    /// The time of the last new obstacle, or of the last activity of an awaited job.
    progress_at: Duration,
    /// The cluster of the last round, if there was one, and the time since which it has been like that.
    unchanged: Option<(ClusterState, Duration)>,
}

/// The facts about a cluster whose change makes the wait for it begin again.
#[derive(PartialEq)]
struct ClusterState {
    /// The sum over the containers of all servers.
    starts: u32,
    primary: Option<usize>,
    problems: Vec<(usize, String)>,
    silent: Vec<usize>,
}

/// A container that has failed and not recovered.
struct FailingContainer {
    node: usize,
    state: ContainerState,
    exit: Exit,
}

/// Names these containers in the progress line, or the cluster if there are none.
fn show_awaited(mut names: Vec<String>) {
    if names.is_empty() {
        names.push("the cluster".to_owned());
    }
    activity::enter(Phase::Starting(names));
}

/// Examines the containers of one start, either in the discovery or at the beginning of a run. A node is the index of a
/// container in the world and in the lists of the [`Subject`].
pub(crate) struct Watch<'a> {
    pub(crate) world: &'a mut dyn Startup,
    subject: &'a Subject,
    clients: Range<usize>,
    passwords: &'a mut BTreeSet<String>,
    pub(crate) memory: Memory,
}

/// The logins that a watch has found, and the steps that it has taken.
#[derive(Default)]
pub(crate) struct Memory {
    /// The login that has worked at each node and port.
    accounts: BTreeMap<(usize, u16), accounts::DatabaseAccount>,
    /// The nodes in which a known server has run. Patroni exits with 0 when it fails, and must not be taken for a job.
    have_served: BTreeSet<usize>,
    /// The settings that the server at each node and port has reported last.
    reported: BTreeMap<(usize, u16), serde_json::Value>,
    /// The cluster's Secrets, once a server has denied every login in the files.
    secrets: Vec<super::ClusterSecret>,
    progress: progress::Progress,
    /// The names of the servers that have turned out to store nothing in this deployment.
    without_data: BTreeSet<String>,
    standby: standby::Stage,
    queue: queue::Queue,
    /// How often a command for the standby was denied.
    denials: u32,
    /// The containers that were started once more for the checks of the application.
    restarted: BTreeSet<usize>,
    /// Whether every data node accepts writes, so that the primary is only the first of its group.
    all_accept_writes: bool,
    /// The traffic up to the last change of the cluster, which says little about its present use.
    earlier_traffic: Vec<Conversation>,
}

impl Memory {
    /// Returns what the examination of any store needs, such as the commands that have run already.
    pub(crate) fn of_any_store(&self) -> Memory {
        Memory { progress: self.progress.clone(), have_served: self.have_served.clone(), ..Memory::default() }
    }
}

impl<'a> Watch<'a> {
    /// The watch adds each password that it tries to `passwords`.
    pub(crate) fn new(
        world: &'a mut dyn Startup,
        subject: &'a Subject,
        clients: Range<usize>,
        passwords: &'a mut BTreeSet<String>,
    ) -> Self {
        let names = subject.instances.iter().flat_map(|it| [&it.name, &it.image]);
        firedrill_files::secrets::run::with_passwords(|all| names.for_each(|name| all.keep_name(name)));
        Watch { world, subject, clients, passwords, memory: Memory::default() }
    }
}

impl Watch<'_> {
    fn name(&self, node: usize) -> &str {
        &self.subject.instances[node].name
    }

    fn names<'a>(&self, servers: impl IntoIterator<Item = &'a Server>) -> String {
        let names: Vec<String> =
            servers.into_iter().map(|server| self.name(server.node).to_owned()).collect();
        firedrill_checkers::text::listed(&names)
    }

    /// `what` continues a sentence that begins with the node's name.
    fn obstacle(&self, node: usize, what: &str) -> Obstacle {
        Obstacle { node: Some(node), ..Obstacle::new(format!("{} {what}", self.name(node))) }
    }

    /// Returns the role that the drills have stored for a node. During the discovery, it returns the role that a hint
    /// gives, if any.
    fn given_role(&self, node: usize) -> Option<NodeRole> {
        match self.subject.has_stored_roles() {
            true => Some(self.subject.nodes[node].role),
            false => self.subject.instances[node].hints.role,
        }
    }

    /// Takes the last steps before a run: it writes the sample of the data, installs the monitors and configures the
    /// clients. It fails if a check of the application never reaches the database.
    pub(crate) fn prepare_run(&mut self, formation: &Formation) -> Result<(), String> {
        if let Some(application) = &formation.application
            && let Some(doubt) = &application.doubt
        {
            return Err(doubt.clone());
        }
        self.apply_size(formation)?;
        self.grow_old();
        // Nothing depends on the roles of a managed database's servers, and asking for them would cost most of the CPU time.
        if self.subject.managed.is_none() {
            self.install_monitors(formation)?;
        }
        self.configure_clients(formation);
        Ok(())
    }

    /// Lets the containers run until a snapshot is almost due. Its period counts from their start.
    fn grow_old(&mut self) {
        let Some(Age { period, lead }) = self.subject.age.clone().filter(|age| !age.period.0.is_zero())
        else {
            return;
        };
        activity::enter(Phase::Starting(vec!["the first snapshot".to_owned()]));
        let now = self.world.now();
        let periods = (now + lead.0).div_duration_f64(period.0).ceil();
        self.world.wait(period.0.mul_f64(periods).saturating_sub(now + lead.0));
    }

    /// Examines the containers once in each [`ROUND`], and returns their cluster when it has settled. It fails at a
    /// final obstacle, after [`STALLED_AFTER`] without progress, at any obstacle after [`START_WITHIN`], or if the
    /// cluster never settles.
    pub(crate) fn await_cluster(&mut self) -> Result<Formation, String> {
        self.validate_requests_if_managed()?;
        let deadline = self.world.now() + START_WITHIN;
        let mut waiting = Waiting::default();
        show_awaited(vec!["the containers".to_owned()]);
        // `wait` returns false if the world has met a problem, which it reports itself.
        while self.world.wait(ROUND) && self.world.now() < deadline + EXTRA_TIME_TO_SETTLE {
            match self.examine_round() {
                Ok(formation) => {
                    if self.has_settled(&formation, &mut waiting) {
                        return Ok(self.with_start_time_and_expiry(formation));
                    }
                    show_awaited(formation.silent.iter().map(|node| self.name(*node).to_owned()).collect());
                }
                Err(obstacle) => {
                    waiting.unchanged = None;
                    show_awaited(obstacle.node.iter().map(|node| self.with_last_exit(*node)).collect());
                    self.note_progress(&obstacle, &mut waiting);
                    let now = self.world.now();
                    let has_stalled = now > waiting.progress_at + STALLED_AFTER;
                    if obstacle.is_final || has_stalled || now > deadline || self.do_all_crash() {
                        return Err(self.explain_failed_start(obstacle));
                    }
                }
            }
        }
        Err(format!("the cluster kept restarting or changing its primary for {} s", START_WITHIN.as_secs()))
    }

    /// Records the cluster's state, and returns whether it has been unchanged for long enough. A complete cluster needs
    /// the time `stable` of its profile, and any other [`INCOMPLETE_FOR`]. Activity in a container without a server
    /// restarts that time.
    fn has_settled(&mut self, formation: &Formation, waiting: &mut Waiting) -> bool {
        let now = self.world.now();
        let state = ClusterState {
            starts: formation.servers.iter().map(|server| self.world.state(server.node).starts).sum(),
            primary: formation.primary,
            problems: formation.problems.clone(),
            silent: formation.silent.clone(),
        };
        let unchanged_since = match &waiting.unchanged {
            Some((before, since)) if *before == state => *since,
            _ => {
                self.memory.earlier_traffic = self.world.conversations();
                now
            }
        };
        waiting.unchanged = Some((state, unchanged_since));
        // A container without a server may be a job that is still changing the cluster.
        let active_until =
            formation.silent.iter().map(|node| self.last_activity(*node)).max().unwrap_or_default();
        let is_complete = formation.problems.is_empty() && formation.silent.is_empty();
        let needed = if is_complete { formation.timing.stable } else { INCOMPLETE_FOR };
        now >= unchanged_since.max(active_until) + needed
    }

    /// Advances the time of the last progress. An obstacle that has not occurred before counts as progress, and so does
    /// the activity of an awaited job.
    fn note_progress(&mut self, obstacle: &Obstacle, waiting: &mut Waiting) {
        let now = self.world.now();
        if waiting.obstacles.insert(obstacle.what.clone()) {
            waiting.progress_at = now;
        }
        if let Some(node) = obstacle.node
            && self.given_role(node) == Some(NodeRole::Job)
        {
            waiting.progress_at = waiting.progress_at.max(self.last_activity(node));
        }
    }

    /// Adds the present time as the time of the start. For the setting `renew`, the discovery also finds out by trial
    /// requests when the clients' certificates expire.
    fn with_start_time_and_expiry(&mut self, formation: Formation) -> Formation {
        let is_wanted = self.subject.hints.drills.contains_key("renew") && !self.subject.has_stored_roles();
        let start_time = self.world.now();
        let expiry = match &formation.client {
            Some(client) if is_wanted => {
                self.end_of_certificates(client, &formation.with_role(NodeRole::Data))
            }
            _ => None,
        };
        Formation { start_time, expiry, ..formation }
    }

    /// Runs the commands of the setting `set_up` that are still due, prepares a standby if there is one, and examines the
    /// cluster. It returns the first obstacle, but a failed command precedes a container that may still recover.
    fn examine_round(&mut self) -> Result<Formation, Obstacle> {
        // A container may keep failing until the commands have formed the cluster.
        let checked = self.check_containers();
        if checked.as_ref().err().is_none_or(|obstacle| !obstacle.is_final) {
            self.run_set_up_commands()?;
        }
        checked?;
        self.admit_standby()?;
        self.examine_cluster()
    }

    /// Returns the message for a failed start, with the last lines of the container that it blames. A container that
    /// keeps crashing replaces an obstacle that is not final, and an earlier failure replaces one that it has caused.
    fn explain_failed_start(&mut self, last: Obstacle) -> String {
        let last = if last.is_final { last } else { self.crash_loop().unwrap_or(last) };
        let Obstacle { node, what, .. } = last.node.and_then(|it| self.earlier_failure(it)).unwrap_or(last);
        let log = node.map(|node| self.world.explanation(node)).unwrap_or_default();
        let (first, rest) = what.split_at(what.find(". ").unwrap_or(what.len()));
        let others = self.also_failing(node);
        let seconds = self.world.now().as_secs();
        let note = self.subject.certificates.objection_to(self.subject.date()).unwrap_or_default();
        format!("{first}, {seconds} s after the start of the containers{others}{rest}{log}{note}")
    }

    /// Finds the container whose failure has probably ended this one, as that of an application ends its proxy: it has
    /// failed no later, and the last lines of this one name it. A server is blamed for its own failure, unless an
    /// application is tested.
    fn earlier_failure(&mut self, node: usize) -> Option<Obstacle> {
        let ended_at = self.world.state(node).ended_at?.1;
        let lines = self.world.last_start_lines(node, 10).join(" ");
        let words = Vec::from_iter(lines.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it)));
        let FailingContainer { node: first, exit, .. } =
            self.failing().into_iter().find(|FailingContainer { node: other, state, .. }| {
                let is_named =
                    self.subject.instances[*other].host_names.iter().any(|it| words.contains(&&**it));
                *other != node && is_named && state.ended_at.is_some_and(|(first, _)| first <= ended_at)
            })?;
        let is_server = self.memory.have_served.contains(&node) && !self.subject.hints.tests_application();
        (!is_server).then(|| {
            self.obstacle(first, &format!("has exited with {exit:#}, and {} needs it", self.name(node)))
        })
    }

    /// Returns the containers that have failed and not recovered, with the likeliest cause first. That is the one that failed first,
    /// unless it is only restarting until a server is there.
    fn failing(&self) -> Vec<FailingContainer> {
        // Docker pauses for up to a minute before a restart.
        const RECOVERED_AFTER: Duration = Duration::from_secs(70);
        let failure = |node: usize| {
            let state = self.world.state(node);
            let exit = state
                .exit
                .filter(|exit| *exit != Exit::Code(0) || self.memory.have_served.contains(&node))?;
            let is_recent = state.ended_at.is_some_and(|(_, last)| self.world.now() < last + RECOVERED_AFTER);
            (!state.is_running || is_recent).then_some(FailingContainer { node, state, exit })
        };
        let mut all: Vec<_> = self.subject.watched().filter_map(failure).collect();
        all.compact_sort_by_key(|it| {
            let may_await_server = !it.state.is_finished && !self.memory.have_served.contains(&it.node);
            (may_await_server, it.state.ended_at)
        });
        all
    }

    /// Names the other failing containers in a sentence that follows a full stop.
    fn also_failing(&self, except: Option<usize>) -> String {
        let others = self.failing().into_iter().filter(|it| Some(it.node) != except);
        match Vec::from_iter(others.map(|it| format!("{} ({})", self.name(it.node), it.exit))) {
            none if none.is_empty() => String::new(),
            others => format!(". Also failing: {}", others.join(", ")),
        }
    }

    /// Returns the name of a container, with its last exit and its last line if it has failed.
    fn with_last_exit(&mut self, node: usize) -> String {
        let name = self.name(node).to_owned();
        let Some(FailingContainer { exit, .. }) = self.failing().into_iter().find(|it| it.node == node)
        else {
            return name;
        };
        let line = self.world.last_start_lines(node, 1).pop().map(|line| format!(": {}", mask(&line)));
        format!("{name} (exited with {exit:#}{})", line.unwrap_or_default())
    }

    /// Whether some containers keep crashing, and no other one runs that could still provide what they lack.
    fn do_all_crash(&self) -> bool {
        let looping =
            Vec::from_iter(self.failing().into_iter().filter(|it| it.state.starts >= CRASH_LOOP_STARTS));
        let cannot_help = |node: usize| {
            let state = self.world.state(node);
            let is_down = |it: &FailingContainer| it.node == node && !it.state.is_running;
            state.is_finished || state.starts == 0 || looping.iter().any(is_down)
        };
        !looping.is_empty() && self.subject.watched().all(cannot_help)
    }

    /// A container that keeps failing explains a failed start best, even if it happens to run at the moment.
    fn crash_loop(&self) -> Option<Obstacle> {
        let FailingContainer { node, state, exit } =
            self.failing().into_iter().find(|it| it.state.starts >= CRASH_LOOP_STARTS)?;
        Some(self.obstacle(
            node,
            &format!(
                "has started {} times, and last exited with {exit:#}. {advice}",
                state.starts,
                advice = self.subject.wording().how_to_ignore()
            ),
        ))
    }

    /// Fails while a container is down after a failure, has not been started, or is a job that has not succeeded. The
    /// obstacle is final if nothing will restart a failed container. A container of the application may fail, until it
    /// has had its second start.
    fn check_containers(&self) -> Result<(), Obstacle> {
        let states = || self.subject.watched().map(|node| (node, self.world.state(node)));
        if let Some(FailingContainer { node, state, exit }) =
            self.failing().into_iter().find(|it| !it.state.is_running && !self.gets_second_start(it.node))
        {
            let how = if state.is_finished { "has exited" } else { "keeps exiting" };
            let obstacle = self.obstacle(
                node,
                &format!("{how} with {exit:#}. {advice}", advice = self.subject.wording().how_to_ignore()),
            );
            return Err(Obstacle { is_final: state.is_finished, ..obstacle });
        }
        for (node, state) in states() {
            if state.starts == 0 {
                let key = if self.subject.is_on_hosts { "After" } else { "depends_on" };
                return Err(self.obstacle(node, &format!("still waits for the services in its `{key}`")));
            } else if self.given_role(node) == Some(NodeRole::Job) && state.exit != Some(Exit::Code(0)) {
                return Err(self.obstacle(node, "has not finished its work"));
            }
        }
        Ok(())
    }
}
