//! The orchestrator restarts the cluster's processes one by one, as in a rolling update.
//!
//! Each process gets SIGTERM, then SIGKILL if it outlasts the grace period, and is started again. The next process
//! follows after a pause or, with a readiness gate, when the previous one is ready. A node is ready when it sees the
//! cluster as up and is either a primary or a replica that is in sync.

use crate::cluster::node::Ctx;
use crate::cluster::{Cluster, Kind, Message, Timer};
use crate::contract::{
    Closed, DiskImage, Duration, Node, Opened, Orchestration, SessionId, SocketAddrV4, Unfinished,
};
use crate::redis::auth::login::Login;
use crate::redis::wire::info::{LinkState, RoleReport};
use crate::redis::wire::message::{Command, Message as Redis, Reply};
use crate::redis::wire::request::admin::ClusterCommand;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// What to restart, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrchestratorSettings {
    /// Client addresses of the processes, in the order of their restarts.
    pub targets: Vec<SocketAddrV4>,
    /// When the first one is told to end.
    pub begins_after: Duration,
    /// From SIGTERM to SIGKILL; zero: no SIGTERM, the process is killed at once.
    pub grace: Duration,
    /// From the end of a process's grace to its start; none: it stays down.
    pub restart_after: Option<Duration>,
    /// From one process's SIGTERM to the next one's, at least its grace and restart.
    pub every: Duration,
    /// Readiness gate: how often a restarted process is asked whether it is ready; the next one follows when it is, `every`
    /// or not. None: readiness is not checked.
    pub ask_ready_every: Option<Duration>,
    /// What it says first to a process that it asks.
    pub login: Login,
}

/// A step of the restart of one target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RestartStep {
    /// SIGTERM.
    Terminate(u16),
    /// SIGKILL, for a process that is still there.
    Kill(u16),
    Start(u16),
    /// Ask it whether it is ready.
    AskReady(u16),
}

/// A readiness probe under way: what the process has said so far.
#[derive(Clone, Copy, Debug)]
struct ReadinessProbe {
    session: SessionId,
    target: u16,
    in_service: bool,
    in_step: bool,
}

#[derive(Clone, Debug)]
pub struct Orchestrator {
    settings: Arc<OrchestratorSettings>,
    asked: Option<ReadinessProbe>,
    /// Processes that were started again, or stay down as they should.
    restarted: usize,
}

impl Orchestrator {
    /// An orchestrator of these processes.
    pub fn new(settings: Arc<OrchestratorSettings>) -> Orchestrator {
        Orchestrator { settings, asked: None, restarted: 0 }
    }

    /// Goes on with the next process, if there is one.
    fn next(&self, cx: &mut Ctx<'_>, target: u16, after: Duration) {
        if usize::from(target) + 1 < self.settings.targets.len() {
            cx.set_timer(Timer::Orchestrate(RestartStep::Terminate(target + 1)), after);
        }
    }

    fn ask_ready(&mut self, cx: &mut Ctx<'_>, target: u16, period: Duration) {
        if let Some(old) = self.asked.take() {
            cx.close(old.session);
        }
        let Some(&address) = self.settings.targets.get(usize::from(target)) else { return };
        let session = cx.open(address, Kind::Client);
        self.asked = Some(ReadinessProbe { session, target, in_service: false, in_step: false });
        // No answer, or no good one, within the period: ask again.
        cx.set_timer(Timer::Orchestrate(RestartStep::AskReady(target)), period);
    }

    fn on_answer(&mut self, cx: &mut Ctx<'_>, reply: &Reply) {
        let Some(asked) = &mut self.asked else { return };
        match reply {
            Reply::Text(info) => asked.in_service = info.contains("cluster_state:ok"),
            Reply::Role(role) => {
                asked.in_step = match role.as_ref() {
                    RoleReport::Primary { .. } => true,
                    RoleReport::Replica { state, .. } => *state == LinkState::Connected,
                    RoleReport::Sentinel(_) => false,
                }
            }
            _ => {}
        }
        let ReadinessProbe { session, target, in_service, in_step } = *asked;
        if in_service && in_step {
            self.asked = None;
            cx.close(session);
            cx.cancel_timer(Timer::Orchestrate(RestartStep::AskReady(target)));
            cx.note(|| format!("{} is ready", self.settings.targets[usize::from(target)]));
            self.next(cx, target, Duration::ZERO);
        }
    }

    fn act(&self, cx: &mut Ctx<'_>, target: u16, action: Orchestration) {
        let Some(&address) = self.settings.targets.get(usize::from(target)) else { return };
        cx.note(|| format!("{} {address}", firedrill_contract::terms::in_words(&action)));
        cx.orchestrate(address, action);
    }
}

impl Node<Cluster> for Orchestrator {
    fn start(&mut self, cx: &mut Ctx<'_>, _disk: &DiskImage<Cluster>) {
        cx.set_timer(Timer::Orchestrate(RestartStep::Terminate(0)), self.settings.begins_after);
    }

    fn on_timer(&mut self, cx: &mut Ctx<'_>, timer: Timer) {
        let Timer::Orchestrate(step) = timer else { return };
        match step {
            RestartStep::Terminate(target) => {
                if !self.settings.grace.is_zero() {
                    self.act(cx, target, Orchestration::Terminate);
                }
                cx.set_timer(Timer::Orchestrate(RestartStep::Kill(target)), self.settings.grace);
                if self.settings.ask_ready_every.is_none() {
                    self.next(cx, target, self.settings.every);
                }
            }
            RestartStep::Kill(target) => {
                // A process that ended in time is not there any more: nothing happens to it.
                self.act(cx, target, Orchestration::Kill);
                match self.settings.restart_after {
                    Some(pause) => cx.set_timer(Timer::Orchestrate(RestartStep::Start(target)), pause),
                    None => self.restarted += 1,
                }
            }
            RestartStep::Start(target) => {
                self.act(cx, target, Orchestration::Start);
                self.restarted += 1;
                if let Some(period) = self.settings.ask_ready_every {
                    cx.set_timer(Timer::Orchestrate(RestartStep::AskReady(target)), period);
                }
            }
            RestartStep::AskReady(target) => {
                if let Some(period) = self.settings.ask_ready_every {
                    self.ask_ready(cx, target, period);
                }
            }
        }
    }

    fn on_open(&mut self, cx: &mut Ctx<'_>, session: SessionId, _opened: Opened<Kind>) {
        // The answer to a login says nothing of readiness, and a refused one is followed by refusals.
        let questions = [Command::Cluster(ClusterCommand::Info), Command::Role];
        for question in self.settings.login.command().into_iter().chain(questions) {
            cx.send(session, Message::Redis(question.into()));
        }
    }

    fn on_message(&mut self, cx: &mut Ctx<'_>, _session: SessionId, message: Message) {
        if let Message::Redis(Redis::Reply(reply)) = message {
            self.on_answer(cx, &reply);
        }
    }

    fn on_close(&mut self, _cx: &mut Ctx<'_>, session: SessionId, _why: Closed) {
        // It is asked again when the period is over.
        self.asked.take_if(|asked| asked.session == session);
    }

    fn unfinished(&self) -> Vec<Unfinished> {
        let all = self.settings.targets.len();
        let left = all.saturating_sub(self.restarted);
        let what = || Unfinished::UnderWay(format!("{left} of {all} processes left to restart"));
        (left > 0).then(what).into_iter().collect()
    }
}
