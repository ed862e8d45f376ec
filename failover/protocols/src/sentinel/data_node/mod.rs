//! The data node of a Sentinel deployment is a [`Server`] that serves all keys and obeys commands from any connection,
//! including those of sentinels.

pub(crate) mod health_checks;
mod sentinels;
mod start_script;

use self::sentinels::Sentinels;
pub use self::start_script::Question;
use self::start_script::{PrimaryLookup, StartScript};
use super::{Kind, SentinelSystem, Timer};
use crate::contract::*;
use crate::redis::config::settings::DataNodeConfig;
use crate::redis::server::commands::untyped::{foreign, refused};
use crate::redis::server::{Open, Server};
use crate::redis::wire::message::{Command, Message, Mode, Reply};
use crate::redis::wire::values::Addr;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// Period of the original's `serverCron`, which notices signals and looks after an ending.
const CRON: Duration = Duration::from_millis(100);

/// A primary or replica.
#[derive(Clone, Debug)]
pub struct DataNode {
    server: Server,
    ending: Ending,
    sentinels: Sentinels,
    /// It refuses connections from other machines (`bind`, `protected-mode`).
    is_closed: bool,
    /// What its start script asks the sentinels, if it does.
    question: Option<Question>,
    /// Only the script of another pod asks.
    asks_if_replaced: bool,
    /// The script runs, and the server is not there yet.
    script: Option<StartScript>,
}

/// An ending in good order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    No,
    /// SIGTERM came; the next cron sees it.
    Asked,
    /// It hands over to a replica first.
    HandingOver,
    /// The sentinels are asked for a failover, once the replicas have everything. Writes are held back, until then at most.
    FailingOver(LocalTime),
    /// Writes are held back until the replicas have everything, or until then (`shutdown-timeout`).
    Draining(LocalTime),
    /// It ends when the data is saved.
    Saving(Token),
}

impl DataNode {
    /// A node before its start.
    pub fn new(settings: DataNodeConfig, me: Addr) -> DataNode {
        DataNode {
            server: Server::new(settings, me, Mode::Standalone),
            ending: Ending::No,
            sentinels: Sentinels::default(),
            is_closed: false,
            question: None,
            asks_if_replaced: false,
            script: None,
        }
    }

    /// The same, as a node of this shard to observers.
    pub fn of_shard(mut self, shard: Shard) -> DataNode {
        self.server.shard = shard;
        self
    }

    /// The same; a closed one refuses connections from other machines.
    pub fn closed(self, is_closed: bool) -> DataNode {
        DataNode { is_closed, ..self }
    }

    /// The same, which begins as a replica of itself.
    pub fn following_itself(mut self, does: bool) -> DataNode {
        self.server.follows_itself = does;
        self
    }

    /// The same, which as a replica announces another address than its own, and knows its first primary by a host name.
    pub fn addressed(mut self, announces: Option<Addr>, follows_host: Option<Arc<str>>) -> DataNode {
        (self.server.announces, self.server.follows_host) = (announces, follows_host);
        self
    }

    /// The same, whose start script asks the sentinels for the primary: each time, or only in a pod that replaces another.
    pub fn asking(self, question: Option<Question>, if_replaced: bool) -> DataNode {
        DataNode { question, asks_if_replaced: if_replaced, ..self }
    }

    /// Starts the server once the script knows enough.
    fn run_script(&mut self, cx: &mut Cx<'_, SentinelSystem>, found: PrimaryLookup) {
        let primary = match found {
            PrimaryLookup::Nothing => return,
            PrimaryLookup::Primary(primary) => Some(primary),
            PrimaryLookup::NoSentinel => None,
        };
        let Some(script) = self.script.take() else { return };
        let me = self.server.me;
        self.server.told = primary.map(|primary| Some(primary).filter(|primary| *primary != me));
        self.server.start(cx, &script.disk);
        if primary.is_some() {
            // The script writes it into the server's file.
            self.server.rewrite_config(cx);
        }
    }

    /// SIGTERM: a primary with a replica may first hand over to it (proposed for servers outside a cluster in valkey #2349);
    /// it ends when that is decided. Where sentinels watch it they do it, for they would take its own FAILOVER for a
    /// failure; else it does.
    fn terminate(&mut self, cx: &mut Cx<'_, SentinelSystem>) {
        let span = self.server.settings.options.hand_over_on_term.0;
        let has_heir = self.server.is_primary() && self.server.attached().next().is_some();
        if span.is_zero() || !has_heir {
            self.drain(cx);
        } else if self.sentinels.watch(cx.now()) {
            self.ending = Ending::FailingOver(cx.now() + span);
            self.server.hold_pings = true;
            self.server.pause_writes(cx, cx.now() + span + CRON);
            self.server.ask_acknowledgements(cx);
            cx.set_timer(Timer::Ending, CRON);
        } else if self.server.begin_hand_over(cx, span) {
            self.ending = Ending::HandingOver;
            cx.set_timer(Timer::Ending, span + CRON);
        } else {
            self.drain(cx);
        }
    }

    /// Asks the sentinels when the replicas have everything, and exits as a replica of the node they promoted.
    fn fail_over_step(&mut self, cx: &mut Cx<'_, SentinelSystem>, deadline: LocalTime) {
        if let Some(successor) = self.sentinels.successor(self.server.me) {
            self.server.follow(cx, Some(successor), &Open);
            self.server.unpause(cx, &Open);
            // Or its restart would make a second primary.
            self.server.rewrite_config(cx);
            self.leave(cx);
        } else if deadline <= cx.now() {
            self.leave(cx);
        } else {
            if self.server.replicas_are_equal() {
                self.sentinels.ask(cx, &self.server.settings.hosts);
            }
            cx.set_timer(Timer::Ending, CRON);
        }
    }

    fn leave_when_decided(&mut self, cx: &mut Cx<'_, SentinelSystem>) {
        if self.ending == Ending::HandingOver && !self.server.hands_over() && !self.server.is_paused() {
            // Or its restart would make a second primary.
            self.server.rewrite_config(cx);
            self.leave(cx);
        }
    }

    /// Waits for the replicas, if there are any that lack something (Redis 7.0). The question for their offset makes the
    /// stream longer than the answer says, so it is usually the next periodic acknowledgement that ends the wait.
    fn drain(&mut self, cx: &mut Cx<'_, SentinelSystem>) {
        let patience = self.server.settings.shutdown_timeout();
        if patience.is_zero() || self.server.replicas_are_equal() {
            return self.leave(cx);
        }
        self.ending = Ending::Draining(cx.now() + patience);
        self.server.pause_writes(cx, cx.now() + patience + CRON);
        self.server.ask_acknowledgements(cx);
        cx.set_timer(Timer::Ending, CRON);
    }

    /// The cron's part of an ending.
    fn end_step(&mut self, cx: &mut Cx<'_, SentinelSystem>) {
        match self.ending {
            Ending::Asked if self.server.runs_script() => cx.set_timer(Timer::Ending, CRON),
            Ending::Asked => self.terminate(cx),
            Ending::Draining(deadline) if self.server.replicas_are_equal() || deadline <= cx.now() => {
                self.leave(cx);
            }
            Ending::Draining(_) => cx.set_timer(Timer::Ending, CRON),
            Ending::FailingOver(deadline) => self.fail_over_step(cx, deadline),
            // It offered its role, without an answer.
            Ending::HandingOver => self.leave(cx),
            Ending::No | Ending::Saving(_) => {}
        }
    }

    /// Saves if snapshots are configured, then ends.
    fn leave(&mut self, cx: &mut Cx<'_, SentinelSystem>) {
        if !self.server.saves_at_end() {
            return cx.exit();
        }
        let token = self.server.save(cx);
        // The server's only thread writes it: what is acknowledged meanwhile would be lost.
        cx.await_sync(token);
        self.ending = Ending::Saving(token);
    }

    /// SHUTDOWN ABORT, while it waits for its replicas.
    fn stay(&mut self, cx: &mut Cx<'_, SentinelSystem>) -> Reply {
        if !matches!(self.ending, Ending::Asked | Ending::Draining(_)) {
            return refused("ERR No shutdown in progress.");
        }
        (self.ending, self.server.asked_to_save) = (Ending::No, None);
        self.server.unpause(cx, &Open);
        Reply::Ok
    }
}

impl Node<SentinelSystem> for DataNode {
    fn readdressed(&mut self, ip: Ipv4Addr) {
        // One with a name is known by it.
        if self.server.settings.hosts.name(self.server.me).is_none() {
            self.server.me.set_ip(ip);
        }
    }

    fn replaced(&mut self) {
        // It is another pod, to which the operator names its primary.
        self.server.follows_itself = false;
        self.asks_if_replaced = false;
    }

    fn start(&mut self, cx: &mut Cx<'_, SentinelSystem>, disk: &DiskImage<SentinelSystem>) {
        // Data nodes know no epochs: only sentinels do.
        cx.observe_shard(self.server.shard, Observation::Epoch(0));
        match self.question.take() {
            Some(question) if !self.asks_if_replaced => {
                let mut script = StartScript::new(question, disk.clone());
                let found = script.ask(cx);
                self.script = Some(script);
                self.run_script(cx, found);
            }
            _ => self.server.start(cx, disk),
        }
    }

    fn on_open(&mut self, cx: &mut Cx<'_, SentinelSystem>, session: SessionId, opened: Opened<Kind>) {
        if (self.is_closed || self.script.is_some()) && matches!(opened, Opened::Accepted { .. }) {
            cx.close(session);
        } else if self.script.is_none() && !self.sentinels.on_open(cx, session) {
            self.server.on_open(cx, session, opened);
        }
    }

    fn on_message(&mut self, cx: &mut Cx<'_, SentinelSystem>, session: SessionId, message: Message) {
        if let Some(script) = &mut self.script {
            let found = script.on_message(cx, session, &message);
            return self.run_script(cx, found);
        }
        self.sentinels.listen(cx.now(), &message);
        if self.sentinels.on_answer(cx, session, &message) {
            return;
        }
        let Some(unknown) = self.server.on_message(cx, session, message, &Open) else { return };
        match unknown {
            Command::Shutdown(how) if how.abort => {
                let reply = self.stay(cx);
                self.server.reply(cx, session, reply);
            }
            Command::Shutdown(how) => {
                self.server.asked_to_save = how.saves();
                if how.now { self.leave(cx) } else { self.drain(cx) }
            }
            other => self.server.reply(cx, session, foreign(&other)),
        }
    }

    fn on_close(&mut self, cx: &mut Cx<'_, SentinelSystem>, session: SessionId, why: Closed) {
        if let Some(script) = &mut self.script {
            let found = script.on_close(cx, session);
            self.run_script(cx, found);
        } else if !self.sentinels.on_close(session) {
            self.server.on_close(cx, session, why);
        }
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, SentinelSystem>, timer: Timer) {
        match timer {
            Timer::Data(timer) => {
                self.server.on_timer(cx, timer, &Open);
                self.leave_when_decided(cx);
            }
            Timer::Ending => self.end_step(cx),
            Timer::Tick => {
                let found = self.script.as_mut().map_or(PrimaryLookup::Nothing, |script| script.ask(cx));
                self.run_script(cx, found);
            }
            Timer::Client(..) | Timer::Proxy(_) => {}
        }
    }

    fn on_synced(&mut self, cx: &mut Cx<'_, SentinelSystem>, token: Token, result: Result<(), DiskError>) {
        self.server.on_synced(cx, token, result);
        if self.ending == Ending::Saving(token) {
            cx.exit();
        }
    }

    fn on_signal(&mut self, cx: &mut Cx<'_, SentinelSystem>, signal: Signal) {
        let Signal::Terminate = signal;
        if self.script.is_some() {
            cx.exit();
        } else if self.ending == Ending::No {
            self.ending = Ending::Asked;
            let seen = cx.random().duration(Duration::ZERO, CRON);
            cx.set_timer(Timer::Ending, seen);
        }
    }

    fn inspect(&self) -> Vec<Inspection> {
        let is_up = self.script.is_none();
        is_up.then(|| self.server.inspect(0)).into_iter().collect()
    }

    fn unfinished(&self) -> Vec<Unfinished> {
        self.server.unfinished()
    }
}
