//! This module handles a cluster node's sessions and cron, and orders the work within a step.
//!
//! Rules set flags in `todo`, and the flagged work is done before the step ends, as the real server does before its
//! event loop sleeps. If a step changes an epoch or a vote, all its messages wait until `nodes.conf` is durable.
//!
//! Elections also advance just before the sleep, so the work that they flag is done before the following sleep. That
//! happens at once if the election sent a message, because a writable socket wakes the loop. Otherwise, it happens at
//! the node's next event.

pub(crate) mod commands;
pub(crate) mod data;
pub(crate) mod options;
mod topology;

use super::bus::{Body, Flags, Header, NodeId, Packet};
use super::failover::election::Election;
use super::failover::manual::Manual;
use super::failover::shutdown::{Ending, PeerCommand};
use super::membership::gossip::CRONS_A_SECOND;
use super::membership::reset::MYSELF;
use super::resharding::atomic_slots::Migration;
use super::resharding::migrate::KeyCopy;
use super::resharding::open_slots::PendingSetSlot;
use super::settings::{ClusterNodeConfig, HandOver, NodeSpec};
use super::state::{Link, Stamp, Table};
use super::{Cluster, Kind, Message, Record, Timer};
use crate::contract::{
    Closed, Cx, DiskError, DiskImage, Duration, Inspection, Mark, Node, Observation, Opened, Random, Role,
    SessionId, Shard, Signal, SocketAddrV4, Token, Unfinished,
};
use crate::flat::FlatMap;
use crate::redis::server::{Server, Timer as DataTimer};
use crate::redis::wire::message::Reply;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::net::Ipv4Addr;

/// The context of a step of any role of a cluster.
pub type Ctx<'a> = Cx<'a, Cluster>;

/// `nodes.conf`.
const NODES_FILE: &str = "nodes.conf";
/// Period of the cron.
const CRON: Duration = Duration::from_millis(100);
/// The original's event loop sleeps in whole milliseconds, rounded up (`ae.c` over `epoll_wait`), and counts the next
/// period from where it woke: each cron is up to this late, and the lateness adds up. It decides, for example, that what is
/// due after half the node timeout is done by the fifth cron of 100 ms and not by the sixth.
const CRON_LATE: Duration = Duration::from_millis(1);
/// Linux acknowledges by a timer that never fires early: at 250 ticks a second it is up to two ticks late (measured on
/// loopback: 40.1 to 48 ms, median 43.4 ms, for a delay of 40 ms).
const ACK_LATE: Duration = Duration::from_millis(8);
/// Messages that may wait for a link to open; beyond it the link is as good as dead.
const HELD_MAX: usize = 64;

/// How a change of the table is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Save {
    #[default]
    None,
    /// Written: survives the process.
    Write,
    /// Synced before anything of this step leaves.
    Sync,
}

/// What is to be done before the next sleep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Todo {
    pub manual: bool,
    pub election: bool,
    pub state: bool,
    save: Save,
    /// Slots have another owner: to note that is work.
    pub claimed: bool,
    /// Slots that another primary has let go may be owned now.
    pub migration: bool,
    /// All nodes are to hear of our new role, once it is saved.
    pub announcement: bool,
}

impl Todo {
    /// Asks for a save of at least this kind.
    pub fn save(&mut self, how: Save) {
        self.save = self.save.max(how);
    }
}

/// What reaches a node.
#[derive(Clone, Debug)]
enum Input {
    Open(SessionId, Opened<Kind>),
    Message(SessionId, Message),
    Close(SessionId, Closed),
    Timer(Timer),
    Signal(Signal),
}

/// The cluster node role.
#[derive(Clone, Debug)]
pub struct ClusterNode {
    pub(super) settings: Arc<ClusterNodeConfig>,
    pub(super) table: Table,
    pub(super) server: Server,
    pub(super) election: Election,
    pub(super) manual: Manual,
    pub(super) ending: Ending,
    pub(super) hand_over: HandOver,
    pub(super) errand: Option<PeerCommand>,
    pub(super) copying: Option<KeyCopy>,
    pub(super) awaited: Vec<PendingSetSlot>,
    /// Atomic slot migrations, the newest first.
    pub(super) migrations: Vec<Migration>,
    pub(super) todo: Todo,
    /// Our shard, as observations name it.
    pub(super) shard: Shard,
    /// Cron runs since the start.
    pub(super) crons: u64,
    /// Suspected nodes at the last cron.
    pub(super) suspects: usize,
    /// Counts gossip sections; `picked` holds for each node the last one it was picked for.
    pub(super) gossip_round: u32,
    pub(super) picked: Vec<u32>,
    /// The cluster was in service when the run began.
    pub(super) born_in_service: bool,
    dialled: BTreeMap<SessionId, NodeId>,
    /// Bus sessions that were dialled from an address of no node that we know.
    pub(super) strangers: FlatMap<SessionId, Ipv4Addr>,
    /// Sessions of MEET that were not answered yet, and where they lead.
    pub(super) meetings: FlatMap<SessionId, Ipv4Addr>,
    /// Where clients and other nodes found each node at the start.
    pub(super) homes: Vec<(SocketAddrV4, SocketAddrV4)>,
    /// How many nodes the cluster was created with.
    pub(super) founders: u16,
    /// Where this node's machine is, if it has moved.
    pub(super) moved_to: Option<Ipv4Addr>,
    /// Messages that leave before the sleep, after its save.
    outbox: Vec<(SessionId, Message)>,
    /// Something was sent on the bus since the last sleep.
    sent: bool,
    /// The sync of `nodes.conf` that the process stands still for, and what came since.
    saving: Option<Token>,
    waiting: Vec<Input>,
    announced_epoch: Option<u64>,
}

impl ClusterNode {
    /// The node `me` of a cluster, before its start. `founding`: this is the first incarnation, of a cluster that has
    /// been in service since before the run. A later one that finds no `nodes.conf` has a new id if its disk was wiped; else
    /// it starts with the file of the foundation, as an operator would restore it, and without the cluster's trust.
    pub fn new(settings: Arc<ClusterNodeConfig>, me: NodeId, founding: bool) -> ClusterNode {
        ClusterNode {
            table: Table::created(&settings, me),
            server: data::server(&settings, me),
            election: Election::default(),
            manual: Manual::default(),
            ending: Ending::No,
            hand_over: settings.options.hand_over,
            errand: None,
            copying: None,
            awaited: Vec::new(),
            migrations: Vec::new(),
            todo: Todo::default(),
            shard: settings.nodes[me.index()].shard,
            crons: 0,
            suspects: 0,
            gossip_round: 0,
            picked: vec![0; settings.nodes.len()],
            born_in_service: founding,
            dialled: BTreeMap::new(),
            strangers: FlatMap::new(),
            meetings: FlatMap::new(),
            homes: settings.nodes.iter().map(|node| (node.client, node.bus)).collect(),
            founders: settings.nodes.len() as u16,
            moved_to: None,
            outbox: Vec::new(),
            sent: false,
            saving: None,
            waiting: Vec::new(),
            announced_epoch: None,
            settings,
        }
    }

    // ------------------------------------------------------------------------------------------------------ helpers

    /// This node's wall clock in milliseconds; never the value that means "never".
    pub(super) fn now(&self, cx: &Ctx<'_>) -> Stamp {
        Stamp((cx.wall().0.div_euclid(1000)).max(1))
    }

    /// A node's name in stories.
    pub(super) fn name(&self, id: NodeId) -> String {
        format!("{}", self.place_of(id))
    }

    /// The shard that a node belongs to.
    pub(super) fn shard_of(&self, id: NodeId) -> Shard {
        let head = self.table.peer(id).replica_of.unwrap_or(id);
        if self.settings.receiver == Some(head) {
            return self.settings.nodes[head.index()].shard;
        }
        // After a failover the slots say it; some of them may have moved from another shard.
        let slots = &self.table.peer(head).slots;
        let share = |spec: &&NodeSpec| spec.slots.common(slots);
        let created = self.settings.nodes.iter().filter(|spec| share(spec) > 0);
        let most = created.reduce(|most, spec| if share(&spec) > share(&most) { spec } else { most });
        most.unwrap_or(&self.settings.nodes[head.index()]).shard
    }

    /// Announces a step of a failover that concerns a node.
    pub(super) fn mark_about(&self, cx: &mut Ctx<'_>, mark: Mark, about: NodeId) {
        let relevant = match mark {
            Mark::Suspected | Mark::Declared => self.table.is_voter(about),
            _ => true,
        };
        if relevant {
            let fact = Observation::Mark { mark, about: Some(self.place_of(about)) };
            cx.observe_shard(self.shard_of(about), fact);
        }
    }

    /// Announces epoch, role and writability where they changed.
    fn announce(&mut self, cx: &mut Ctx<'_>) {
        let epoch = self.table.peer(self.table.my_head()).config_epoch;
        if self.announced_epoch.replace(epoch) != Some(epoch) {
            cx.observe_shard(self.shard, Observation::Epoch(epoch));
        }
        let barred = !self.table.state_ok || !self.table.is_voter(self.table.me);
        if self.server.barred != barred {
            self.server.barred = barred;
            self.server.announce(cx);
        }
    }

    // -------------------------------------------------------------------------------------------------------- links

    /// Dials the bus port of a node.
    pub(super) fn dial(&mut self, cx: &mut Ctx<'_>, node: NodeId, now: Stamp) {
        let session = cx.open(self.settings.nodes[node.index()].bus, Kind::Bus);
        self.dialled.insert(session, node);
        self.table.peer_mut(node).link = Link { session: Some(session), since: now, ..Link::default() };
        self.table.beats[node.index()].linked = true;
    }

    /// Gives up the link that we dialled to a node; the cron dials again.
    pub(super) fn drop_link(&mut self, cx: &mut Ctx<'_>, node: NodeId) {
        if let Some(session) = self.table.peer(node).link.session {
            cx.close(session);
            self.forget_link(session, node);
        }
    }

    fn forget_link(&mut self, session: SessionId, node: NodeId) {
        self.dialled.remove(&session);
        let link = &mut self.table.peer_mut(node).link;
        *link = Link { since: link.since, ..Link::default() };
        self.table.beats[node.index()].linked = false;
    }

    fn header(&self, force_ack: bool) -> Header {
        let me = self.table.me;
        let head = self.table.peer(self.table.my_head());
        let replica_of = self.table.my_primary();
        Header {
            sender: me,
            current_epoch: self.table.current_epoch,
            config_epoch: head.config_epoch,
            offset: self.my_offset(),
            slots: head.slots.clone(),
            replica_of,
            flags: self.table.flags(me),
            state_ok: self.table.state_ok,
            paused: self.manual.replica.is_some(),
            force_ack,
            primary_failed: replica_of.is_some_and(|primary| self.table.flags(primary).any(Flags::FAIL)),
            shard_id: self.table.rules.shard_ids.then(|| self.table.peer(me).shard_id),
        }
    }

    /// Sends on a session that a peer dialled: its acknowledgements are not delayed against us.
    pub(super) fn send_session(&mut self, session: SessionId, body: Body) {
        let packet = Arc::new(Packet { header: self.header(false), body });
        self.sent = true;
        self.transmit(session, packet);
    }

    /// Sends on the link that we dialled to a node.
    pub(super) fn send_link(&mut self, cx: &mut Ctx<'_>, node: NodeId, body: Body) {
        let packet = Arc::new(Packet { header: self.header(false), body });
        self.queue(cx, node, packet);
    }

    /// Sends to all nodes that we have a link to.
    pub(super) fn broadcast(&mut self, cx: &mut Ctx<'_>, body: Body) {
        self.broadcast_with(cx, body, false);
    }

    /// The same, maybe with the mark that the failover is wanted.
    pub(super) fn broadcast_with(&mut self, cx: &mut Ctx<'_>, body: Body, force_ack: bool) {
        let packet = Arc::new(Packet { header: self.header(force_ack), body });
        for node in self.table.ids() {
            self.queue(cx, node, packet.clone());
        }
    }

    /// Sends what clients published here to all nodes, or to those of our shard.
    #[cold]
    fn spread_published(&mut self, cx: &mut Ctx<'_>) {
        for message in core::mem::take(&mut self.server.published) {
            let sharded = message.sharded;
            let packet = Arc::new(Packet { header: self.header(false), body: Body::Publish(message.into()) });
            for node in self.table.ids() {
                if !sharded || self.table.peer(node).replica_of.unwrap_or(node) == self.table.my_head() {
                    self.queue(cx, node, packet.clone());
                    // A burst is longer than what a link may hold back for an acknowledgement.
                    self.release(cx, node);
                }
            }
        }
    }

    /// Hands a message to the link of a node. A link that is not open yet keeps it; so does one whose peer still owes
    /// an acknowledgement, because Nagle's algorithm is on.
    fn queue(&mut self, cx: &mut Ctx<'_>, node: NodeId, packet: Arc<Packet>) {
        let now = cx.now();
        let ack_delay = self.ack_delay(cx);
        let link = &mut self.table.peer_mut(node).link;
        let Some(session) = link.session else { return };
        self.sent = true;
        let unacknowledged = link.acknowledged.filter(|&due| now < due);
        if !link.open || unacknowledged.is_some() || !link.held.is_empty() {
            if let Some(due) = unacknowledged.filter(|_| link.held.is_empty() && link.open) {
                cx.set_timer(Timer::Nagle(node), due.since(now));
            }
            if link.held.len() < HELD_MAX {
                link.held.push(packet);
            }
            return;
        }
        link.acknowledged.get_or_insert(now + ack_delay);
        self.transmit(session, packet);
    }

    /// How long the peer's system takes to acknowledge a message that the peer does not answer.
    fn ack_delay(&self, cx: &mut Ctx<'_>) -> Duration {
        let delay = self.settings.options.nagle_delay.0;
        if delay.is_zero() { delay } else { delay + cx.random().duration(Duration::ZERO, ACK_LATE) }
    }

    /// The peer answered, which acknowledges all.
    fn on_answer(&mut self, cx: &mut Ctx<'_>, node: NodeId) {
        self.table.peer_mut(node).link.acknowledged = None;
        self.release(cx, node);
    }

    /// Nothing is in flight: what was held leaves.
    fn release(&mut self, cx: &mut Ctx<'_>, node: NodeId) {
        let acknowledged = cx.now() + self.ack_delay(cx);
        let link = &mut self.table.peer_mut(node).link;
        let Some(session) = link.session.filter(|_| link.open && !link.held.is_empty()) else { return };
        link.acknowledged.get_or_insert(acknowledged);
        for packet in core::mem::take(&mut link.held) {
            self.transmit(session, packet);
        }
    }

    fn transmit(&mut self, session: SessionId, packet: Arc<Packet>) {
        self.outbox.push((session, Message::Bus(packet)));
    }

    /// Lets the messages go, but none before `nodes.conf` is durable if it was just written.
    fn flush(&mut self, cx: &mut Ctx<'_>) {
        if self.saving.is_none() {
            self.outbox.drain(..).for_each(|(session, message)| cx.send(session, message));
        }
    }

    /// Answers a command of the machinery: after the save that it asked for, as the original does.
    pub(super) fn reply_when_saved(&mut self, cx: &mut Ctx<'_>, session: SessionId, reply: Reply) {
        if self.todo.save == Save::Sync {
            self.outbox.push((session, Message::Redis(reply.into())));
        } else {
            self.server.reply(cx, session, reply);
        }
    }

    // ------------------------------------------------------------------------------------------- the end of a step

    /// Does what is to be done, again and again while what was sent wakes the loop.
    pub(super) fn before_sleep(&mut self, cx: &mut Ctx<'_>) {
        self.forward_writes(cx);
        if !self.server.published.is_empty() {
            self.spread_published(cx);
        }
        self.do_due(cx);
        while self.saving.is_none() && core::mem::take(&mut self.sent) && self.todo != Todo::default() {
            cx.flush();
            self.do_due(cx);
        }
    }

    /// Does what the rules have asked for so far; what these rules ask for in turn is due the next time.
    fn do_due(&mut self, cx: &mut Ctx<'_>) {
        let now = self.now(cx);
        let due = core::mem::take(&mut self.todo);
        if due.manual {
            self.handle_manual(cx);
        }
        if due.manual || due.election {
            self.handle_election(cx, now);
        }
        if due.state {
            self.update_state(cx, now);
            self.refresh_shard(cx);
        }
        if due.migration {
            self.own_migrated_slots(cx);
        }
        if due.announcement {
            self.announce_to_all(cx);
        }
        if due.claimed {
            Self::work(cx, self.settings.options.claim_work.0);
        }
        self.save(cx, due.save);
        self.flush(cx);
        self.announce(cx);
    }

    /// Writes `nodes.conf` if something changed.
    pub(super) fn save(&mut self, cx: &mut Ctx<'_>, how: Save) {
        if how == Save::None {
            return;
        }
        cx.replace(NODES_FILE, Record::Nodes(self.table.saved()));
        if how == Save::Sync {
            Self::work(cx, self.settings.options.config_save.0);
            self.saving = Some(cx.sync(NODES_FILE));
        }
    }

    /// Is at work for about so long before anything of this step leaves.
    fn work(cx: &mut Ctx<'_>, about: Duration) {
        if !about.is_zero() {
            let span = cx.random().duration(about / 2, about * 3 / 2);
            cx.busy_first(span);
        }
    }

    fn cron(&mut self, cx: &mut Ctx<'_>) {
        let late = cx.random().duration(Duration::ZERO, CRON_LATE);
        cx.set_timer(Timer::Cron, CRON + late);
        let now = self.now(cx);
        self.heartbeat(cx, now);
        self.crons += 1;
        self.expire_manual(cx, now);
        self.expire_copy(cx);
        self.check_awaited(cx);
        self.migrations_cron(cx);
        let gate = commands::SlotGate { table: &self.table, settings: &self.settings };
        self.server.drop_moved_channels(cx, &gate);
        if self.table.my_primary().is_some() {
            self.handle_manual(cx);
            self.handle_election(cx, now);
            self.maybe_migrate(cx, now);
        }
        if !self.table.state_ok {
            self.todo.state = true;
        }
        self.handle_ending(cx, now);
    }

    // ------------------------------------------------------------------------------------------------------ inputs

    /// Handles what comes, unless the process stands still because it writes `nodes.conf`.
    fn take(&mut self, cx: &mut Ctx<'_>, input: Input) {
        if self.saving.is_some() {
            return self.waiting.push(input);
        }
        self.handle(cx, input);
        self.before_sleep(cx);
    }

    /// `nodes.conf` is saved: what was to leave after it leaves, and all that came meanwhile is one turn of the loop.
    fn go_on(&mut self, cx: &mut Ctx<'_>) {
        self.flush(cx);
        let waiting = core::mem::take(&mut self.waiting);
        if core::mem::take(&mut self.sent) || !waiting.is_empty() {
            waiting.into_iter().for_each(|input| self.handle(cx, input));
            self.before_sleep(cx);
        }
    }

    fn handle(&mut self, cx: &mut Ctx<'_>, input: Input) {
        match input {
            Input::Open(session, opened) => self.on_opened(cx, session, opened),
            Input::Message(session, Message::Bus(packet)) => self.on_packet(cx, session, &packet),
            Input::Message(session, Message::Redis(message)) => self.on_redis(cx, session, message),
            Input::Close(session, why) => self.on_closed(cx, session, why),
            Input::Timer(timer) => self.on_due(cx, timer),
            Input::Signal(Signal::Terminate) => {
                cx.note(|| "SIGTERM".into());
                self.on_shutdown_asked(false, false);
            }
        }
    }

    fn on_opened(&mut self, cx: &mut Ctx<'_>, session: SessionId, opened: Opened<Kind>) {
        match opened {
            Opened::Accepted { kind, .. } if self.settings.closed.contains(&kind) => cx.close(session),
            Opened::Accepted { kind: Kind::Bus, from } => self.note_caller(session, *from.ip()),
            Opened::Accepted { kind: Kind::Client, .. } => self.server.on_open(cx, session, opened),
            Opened::Dialled => {
                if let Some(&node) = self.dialled.get(&session) {
                    self.table.peer_mut(node).link.open = true;
                    self.release(cx, node);
                    let now = self.now(cx);
                    self.greet(cx, node, now);
                } else if self.meetings.contains_key(&session) {
                    self.send_meet(cx, session);
                } else if self.copies_on(session) {
                    self.on_copy_open(cx);
                } else if self.on_target_open(cx, session) {
                } else if let Some(errand) = self.errand.as_ref().filter(|errand| errand.session == session) {
                    for command in self.login().into_iter().chain([errand.order.clone()]) {
                        cx.send(session, Message::Redis(command.into()));
                    }
                } else {
                    self.server.on_open(cx, session, opened);
                }
            }
        }
    }

    fn on_closed(&mut self, cx: &mut Ctx<'_>, session: SessionId, why: Closed) {
        self.strangers.remove(&session);
        if let Some(&node) = self.dialled.get(&session) {
            self.forget_link(session, node);
        } else if self.meetings.remove(&session).is_some() {
            cx.note(|| "nobody answered CLUSTER MEET".into());
        } else if self.copies_on(session) {
            self.end_copy(cx, false);
        } else if self.errand.as_ref().is_none_or(|errand| errand.session != session) {
            self.on_migration_closed(cx, session);
            self.server.on_close(cx, session, why);
        }
    }

    fn on_due(&mut self, cx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Cron => self.cron(cx),
            // An element that is popped while its list is copied would be at the other node too.
            Timer::Data(DataTimer::Pops) if self.copying.is_some() => cx.set_timer(timer, CRON),
            Timer::Data(timer) => {
                let gate = commands::SlotGate { table: &self.table, settings: &self.settings };
                self.server.on_timer(cx, timer, &gate);
            }
            Timer::Nagle(_)
            | Timer::Deadline
            | Timer::Retry
            | Timer::Refresh
            | Timer::Reshard
            | Timer::Orchestrate(_)
            | Timer::Connect(_)
            | Timer::Redial
            | Timer::Answer => {}
        }
    }

    fn on_packet(&mut self, cx: &mut Ctx<'_>, session: SessionId, packet: &Packet) {
        let header = &packet.header;
        let sender = header.sender;
        if matches!(packet.body, Body::Pong(_))
            && let Some(&expected) = self.dialled.get(&session)
            && expected != sender
        {
            return self.lose_address(cx, expected, header.offset);
        }
        if sender == self.table.me {
            return;
        }
        let is_new = matches!(packet.body, Body::Meet(_)) || self.meetings.contains_key(&session);
        if is_new && !self.make_room(sender) {
            return;
        }
        match &packet.body {
            Body::Meet(_) => return self.on_meet(cx, session, sender),
            Body::Pong(_) if self.meetings.contains_key(&session) => return self.on_met(cx, session, sender),
            Body::Ping(_) if !self.table.knows(sender) => return self.answer_ping(cx, session, sender),
            _ if !self.table.knows(sender) => return,
            _ => {}
        }
        let now = self.now(cx);
        let dialled = self.table.peer(sender).link.session == Some(session);
        if dialled {
            self.on_answer(cx, sender);
        }
        self.on_header(header, now);
        match &packet.body {
            Body::Ping(gossip) => {
                self.answer_ping(cx, session, sender);
                self.on_address(cx, session, sender);
                self.on_claims(cx, header);
                self.on_gossip(cx, sender, gossip, now);
            }
            Body::Pong(gossip) => {
                if dialled {
                    self.on_pong(cx, sender, now);
                }
                self.on_claims(cx, header);
                self.on_gossip(cx, sender, gossip, now);
            }
            Body::Meet(_) => {}
            Body::Fail(node) => self.on_fail(cx, *node, now),
            Body::AuthRequest => self.on_vote_request(cx, header, now),
            Body::AuthAck => self.on_vote(sender, header.current_epoch),
            Body::Update { node, config_epoch, slots } => self.on_update(cx, *node, *config_epoch, slots),
            Body::ManualStart => self.on_manual_start(cx, sender, now),
            Body::Publish(message) => drop(self.server.hand_out(cx, message)),
        }
    }
}

impl Node<Cluster> for ClusterNode {
    fn readdressed(&mut self, ip: Ipv4Addr) {
        self.moved_to = Some(ip);
        self.server.me.set_ip(ip);
    }

    fn start(&mut self, cx: &mut Ctx<'_>, disk: &DiskImage<Cluster>) {
        let now = self.now(cx);
        if let Some(Record::Myself(me)) = disk.last(MYSELF) {
            self.make_room(*me);
            self.table.me = *me;
        } else if disk.wipes() > 0 {
            self.take_id(disk.wipes());
        }
        let me = self.table.me;
        if let Some(Record::Nodes(saved)) = disk.last(NODES_FILE) {
            self.make_room(NodeId(saved.nodes.len().saturating_sub(1) as u16));
            self.table = Table::restored(&self.settings, me, saved, now);
            self.born_in_service = false;
        } else if disk.wipes() > 0 {
            self.begin_alone(cx);
        }
        self.restore_addresses(disk);
        self.table.state_ok = self.born_in_service;
        for beat in &mut self.table.beats {
            beat.pong_received = now;
            beat.data_received = now;
        }
        self.shard = self.shard_of(me);
        self.server.shard = self.shard;
        self.server.barred = !self.table.state_ok || !self.table.is_voter(me);
        let primary = self.table.my_primary().filter(|id| !self.table.flags(*id).any(Flags::NO_ADDRESS));
        self.server.settings.follows = primary.map(|id| self.settings.nodes[id.index()].client);
        self.server.start(cx, disk);
        self.restore_options();
        if self.born_in_service {
            let (id, offset) = data::created_history(self.table.my_head());
            self.server.begin_in_step(id, offset);
        }
        // Every process has phases of its own: in the cron, and in the second that ten of them make.
        self.crons = if self.born_in_service { cx.random().between(0, CRONS_A_SECOND - 1) } else { 1 };
        let cron = cx.random().duration(Duration::ZERO, CRON);
        cx.set_timer(Timer::Cron, cron);
        let replication = cx.random().duration(Duration::ZERO, crate::redis::server::CRON);
        cx.set_timer(Timer::Data(DataTimer::Cron), replication);
        self.todo.state = true;
        self.todo.save(Save::Sync);
        self.before_sleep(cx);
    }

    fn on_open(&mut self, cx: &mut Ctx<'_>, session: SessionId, opened: Opened<Kind>) {
        self.take(cx, Input::Open(session, opened));
    }

    fn on_message(&mut self, cx: &mut Ctx<'_>, session: SessionId, message: Message) {
        self.take(cx, Input::Message(session, message));
    }

    fn on_close(&mut self, cx: &mut Ctx<'_>, session: SessionId, why: Closed) {
        self.take(cx, Input::Close(session, why));
    }

    fn on_timer(&mut self, cx: &mut Ctx<'_>, timer: Timer) {
        if let Timer::Nagle(node) = timer {
            // The system's work: it does not wake the process.
            self.release(cx, node);
            return self.flush(cx);
        }
        self.take(cx, Input::Timer(timer));
    }

    fn on_signal(&mut self, cx: &mut Ctx<'_>, signal: Signal) {
        self.take(cx, Input::Signal(signal));
    }

    fn on_synced(&mut self, cx: &mut Ctx<'_>, token: Token, result: Result<(), DiskError>) {
        if self.saving != Some(token) {
            return self.server.on_synced(cx, token, result);
        }
        self.saving = None;
        if let Err(error) = result
            && !self.settings.options.save_best_effort
        {
            // Its word on disk is what it may say: without it the process ends.
            cx.note(|| format!("exits, because it cannot save nodes.conf ({error})"));
            return cx.exit();
        }
        self.go_on(cx);
    }

    fn inspect(&self) -> Vec<Inspection> {
        let role = if self.table.is_primary(self.table.me) { Role::Primary } else { Role::Replica };
        let epoch = self.table.peer(self.table.my_head()).config_epoch;
        vec![Inspection { shard: self.shard, role, epoch, state: self.server.store.inspect() }]
    }

    fn unfinished(&self) -> Vec<Unfinished> {
        let mut left = self.server.unfinished();
        left.extend(self.blocked_by_import().map(Unfinished::GivenUp));
        if self.founders > 1 && self.table.ids().nth(1).is_none() {
            let text = "knows no other node, because it lost `nodes.conf` or was reset; `cluster meet` and `cluster replicate` bring it back";
            left.push(Unfinished::GivenUp(text.into()));
        }
        left
    }
}
