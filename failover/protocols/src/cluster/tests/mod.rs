//! These tests drive a cluster node one step at a time.

use super::bus::{Body, Entry, Flags, Header, NodeId, Packet, ShardId};
use super::client::{ClientSettings, ClusterClient, Round};
use super::node::{ClusterNode, Ctx, Save};
use super::settings::{ClusterNodeConfig, NodeSpec};
use super::slots::{Slot, SlotSet, even_split, slot_of_number};
use super::state::{Beat, Peer, Stamp, Table};
use super::{Cluster, Kind, Message, Timer};
use crate::contract::{
    Closed, DiskError, DiskImage, Duration, Effect, Failure, Ipv4Addr, LocalTime, Node, Observation, Op,
    Opened, Outcome, RequestId, SessionId, Shard, SocketAddrV4, Surroundings, WallTime, stream,
};
use crate::redis::version::Version;
use crate::redis::wire::message::{Command, Error, Message as Redis, Reply};
use crate::redis::wire::request::admin::{ClusterCommand, SlotState, TakeOver};
use crate::redis::wire::request::data::Data;
use crate::redis::wire::values::{Datum, Key};
use crate::units::Span;
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

mod atomic_slots;
mod channels;
mod commands;
mod configuration;
mod identity;
mod libraries;
mod manual;
mod migration;
mod names;
mod pools;

const PRIMARIES: u16 = 3;

fn address(node: u16, port: u16) -> SocketAddrV4 {
    SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, node as u8 + 1), port)
}

/// Three primaries, and a replica of each: nodes 0 to 2, and 3 to 5.
fn settings(version: Version) -> ClusterNodeConfig {
    let ranges = even_split(PRIMARIES);
    let nodes = (0..2 * PRIMARIES).map(|at| {
        let shard = at % PRIMARIES;
        let primary = at < PRIMARIES;
        NodeSpec {
            client: address(at, 7000),
            bus: address(at, 17000),
            hostname: None,
            replica_of: (!primary).then_some(NodeId(shard)),
            slots: if primary {
                SlotSet::from_ranges(&[ranges[usize::from(shard)]])
            } else {
                SlotSet::empty()
            },
            config_epoch: if primary { u64::from(at) + 1 } else { 0 },
            shard_id: ShardId(shard),
            shard: Shard(shard),
            no_failover: false,
        }
    });
    ClusterNodeConfig::new(nodes.collect(), version)
}

/// A node with its surroundings.
struct Bench {
    node: ClusterNode,
    surroundings: Surroundings,
    effects: Vec<Effect<Cluster>>,
}

impl Bench {
    fn new(settings: ClusterNodeConfig, me: u16) -> Bench {
        let mut bench = Bench {
            node: ClusterNode::new(Arc::new(settings), NodeId(me), true),
            surroundings: Surroundings {
                now: LocalTime(0),
                wall: WallTime(1_000_000_000),
                random: stream(1, 0, u32::from(me), 0),
                next_session: 100,
                next_token: 0,
                notes: false,
            },
            effects: Vec::new(),
        };
        bench.step(|node, cx| node.start(cx, &DiskImage::default()));
        bench
    }

    /// One handler, and what follows when the disk has written; returns all effects.
    fn step(&mut self, handler: impl FnOnce(&mut ClusterNode, &mut Ctx<'_>)) -> &[Effect<Cluster>] {
        let mut effects = self.step_to_disk(handler).to_vec();
        while let Some(token) = self.saving() {
            effects.extend_from_slice(self.step_to_disk(|node, cx| node.on_synced(cx, token, Ok(()))));
        }
        self.effects = effects;
        &self.effects
    }

    /// One handler; the disk has not written yet.
    fn step_to_disk(&mut self, handler: impl FnOnce(&mut ClusterNode, &mut Ctx<'_>)) -> &[Effect<Cluster>] {
        self.effects.clear();
        handler(&mut self.node, &mut Ctx::new(&mut self.surroundings, &mut self.effects));
        &self.effects
    }

    fn pass(&mut self, span: Duration) {
        self.surroundings.now = self.surroundings.now + span;
        self.surroundings.wall.0 += span.as_micros() as i64;
    }

    /// The sync that the last step asked for last, which is that of `nodes.conf`.
    fn saving(&self) -> Option<crate::contract::Token> {
        self.effects.iter().rev().find_map(|effect| match effect {
            Effect::Sync { token, .. } => Some(*token),
            _ => None,
        })
    }

    /// Runs a cron, which dials all links, and opens them.
    fn link_all(&mut self) {
        let cron = self.step(|node, cx| node.on_timer(cx, Timer::Cron));
        let dialled: Vec<SessionId> = (cron.iter())
            .filter_map(|effect| match effect {
                Effect::Open { session, kind: Kind::Bus, .. } => Some(*session),
                _ => None,
            })
            .collect();
        for session in dialled {
            self.step(|node, cx| node.on_open(cx, session, Opened::Dialled));
        }
        self.acknowledge();
    }

    /// The peers' acknowledgements come in.
    fn acknowledge(&mut self) {
        for _ in 0..2 {
            self.pass(Duration::from_millis(100));
            for node in 0..2 * PRIMARIES {
                self.step(|this, cx| this.on_timer(cx, Timer::Nagle(NodeId(node))));
            }
        }
        self.pass(Duration::from_millis(100));
    }

    fn receive(&mut self, packet: Packet) -> &[Effect<Cluster>] {
        self.step(|node, cx| node.on_message(cx, SessionId(1), Message::Bus(Arc::new(packet))))
    }

    fn ask(&mut self, command: Command) -> Reply {
        let from = address(99, 40_000);
        let client = SessionId(2);
        self.step(|node, cx| node.on_open(cx, client, Opened::Accepted { kind: Kind::Client, from }));
        let effects =
            self.step(|node, cx| node.on_message(cx, client, Message::Redis(Redis::Command(command))));
        let reply = effects.iter().find_map(|effect| match effect {
            Effect::Send { message: Message::Redis(Redis::Reply(reply)), .. } => Some(reply.clone()),
            _ => None,
        });
        reply.expect("a command is answered")
    }
}

fn header(settings: &ClusterNodeConfig, sender: u16, epoch: u64) -> Header {
    let spec = &settings.nodes[usize::from(sender)];
    let head = spec.replica_of.map_or(spec, |primary| &settings.nodes[primary.index()]);
    Header {
        sender: NodeId(sender),
        current_epoch: epoch,
        config_epoch: head.config_epoch,
        offset: 14,
        slots: head.slots.clone(),
        replica_of: spec.replica_of,
        flags: if spec.replica_of.is_none() { Flags::PRIMARY } else { Flags::REPLICA },
        state_ok: true,
        paused: false,
        force_ack: false,
        primary_failed: false,
        shard_id: None,
    }
}

/// Node 3 asks for votes because somebody wants it to take over.
fn wanted(settings: &ClusterNodeConfig, epoch: u64) -> Packet {
    Packet { header: Header { force_ack: true, ..header(settings, 3, epoch) }, body: Body::AuthRequest }
}

/// How many such messages leave on the bus.
fn count(effects: &[Effect<Cluster>], matching: impl Fn(&Packet) -> bool) -> usize {
    let counts = |message: &Message| matches!(message, Message::Bus(packet) if matching(packet));
    let leaves =
        |effect: &&Effect<Cluster>| matches!(effect, Effect::Send { message, .. } if counts(message));
    effects.iter().filter(leaves).count()
}

fn sent(effects: &[Effect<Cluster>]) -> usize {
    count(effects, |_| true)
}

fn votes(effects: &[Effect<Cluster>]) -> usize {
    count(effects, |packet| packet.body == Body::AuthAck)
}

/// Node 3 is told to take over, and has asked for votes.
fn candidate(settings: &ClusterNodeConfig) -> Bench {
    let mut candidate = Bench::new(settings.clone(), 3);
    candidate.link_all();
    let order = ClusterCommand::Failover { mode: TakeOver::Force, only: None };
    assert_eq!(candidate.ask(Command::Cluster(order)), Reply::Ok);
    candidate.step(|node, cx| node.on_timer(cx, Timer::Cron));
    candidate.acknowledge();
    candidate
}

fn vote(settings: &ClusterNodeConfig, voter: u16, winner: &Bench) -> Packet {
    Packet { header: header(settings, voter, winner.node.table.current_epoch), body: Body::AuthAck }
}

/// How many the winner tells in the step that makes it a primary, and how many when something else happens.
fn told_by_the_winner(version: Version) -> (usize, usize) {
    let settings = settings(version);
    let mut winner = candidate(&settings);
    let told = [1, 2, 0].map(|voter| {
        let vote = vote(&settings, voter, &winner);
        sent(winner.receive(vote))
    });
    assert_eq!(told[0], 0);
    (told[1], told[2])
}

/// How many nodes a replica asks for votes when it hears that its primary has failed.
fn asks_for_votes(was_linked: bool) -> usize {
    let settings = settings(Version::Valkey9);
    let mut replica = Bench::new(settings.clone(), 3);
    let link = replica.effects.iter().find_map(|effect| match effect {
        Effect::Open { session, kind: Kind::Client, .. } => Some(*session),
        _ => None,
    });
    let link = link.expect("a replica dials its primary");
    if was_linked {
        let (id, _) = super::node::data::created_history(NodeId(0));
        replica.step(|node, cx| node.on_open(cx, link, Opened::Dialled));
        for reply in [Reply::Pong, Reply::Ok, Reply::Ok, Reply::Continue(id)] {
            replica.step(|node, cx| node.on_message(cx, link, Message::Redis(Redis::Reply(reply))));
        }
    }
    replica.step(|node, cx| node.on_close(cx, link, Closed::Reset));
    replica.link_all();
    let failed = Packet { header: header(&settings, 1, 3), body: Body::Fail(NodeId(0)) };
    count(replica.receive(failed), |packet| packet.body == Body::AuthRequest)
}

#[test]
fn a_replica_that_never_was_in_step_does_not_stand() {
    assert_eq!(asks_for_votes(true), 5);
    assert_eq!(asks_for_votes(false), 0);
}

#[test]
fn a_new_primary_tells_all_at_once_and_from_valkey_9_on_when_something_wakes_it() {
    assert_eq!(told_by_the_winner(Version::Redis7_0), (5, 0));
    assert_eq!(told_by_the_winner(Version::Valkey9), (0, 5));
}

#[test]
fn no_vote_wakes_the_winner_if_all_came_while_it_wrote_nodes_conf() {
    let settings = settings(Version::Valkey9);
    let mut winner = candidate(&settings);
    winner.step_to_disk(|node, cx| {
        node.todo.save(Save::Sync);
        node.before_sleep(cx);
    });
    let token = winner.saving().expect("it writes nodes.conf");
    for voter in [1, 2, 0] {
        let vote = Message::Bus(Arc::new(vote(&settings, voter, &winner)));
        assert!(winner.step_to_disk(|node, cx| node.on_message(cx, SessionId(1), vote)).is_empty());
    }
    assert_eq!(sent(winner.step(|node, cx| node.on_synced(cx, token, Ok(())))), 0);
    assert_eq!(sent(winner.step(|node, cx| node.on_timer(cx, Timer::Cron))), 5);
}

#[test]
fn a_vote_leaves_only_when_it_is_durable_and_the_process_stands_still_meanwhile() {
    let settings = settings(Version::Redis7_0);
    let mut voter = Bench::new(settings.clone(), 1);
    voter.link_all();
    let message = |packet: Packet| Message::Bus(Arc::new(packet));
    let request = message(wanted(&settings, 4));
    let voted = voter.step_to_disk(|node, cx| node.on_message(cx, SessionId(1), request));
    assert!(voted.iter().any(|effect| matches!(effect, Effect::Replace { file: "nodes.conf", .. })));
    assert_eq!(sent(voted), 0);
    let token = voter.saving().expect("it writes nodes.conf");
    let ping = message(Packet { header: header(&settings, 2, 3), body: Body::Ping(Box::new([])) });
    assert!(voter.step_to_disk(|node, cx| node.on_message(cx, SessionId(1), ping)).is_empty());
    let after = voter.step_to_disk(|node, cx| node.on_synced(cx, token, Ok(())));
    assert_eq!((votes(after), sent(after)), (1, 2), "the vote, and an answer to the ping");
}

#[test]
fn without_its_file_a_node_ends_unless_it_is_told_to_do_its_best() {
    for best_effort in [false, true] {
        let mut settings = settings(Version::Valkey9);
        settings.options.save_best_effort = best_effort;
        let mut voter = Bench::new(settings.clone(), 1);
        voter.link_all();
        let request = Message::Bus(Arc::new(wanted(&settings, 4)));
        voter.step_to_disk(|node, cx| node.on_message(cx, SessionId(1), request));
        let token = voter.saving().expect("it writes nodes.conf");
        let after = voter.step_to_disk(|node, cx| node.on_synced(cx, token, Err(DiskError::Full)));
        assert_eq!(after.iter().any(|effect| matches!(effect, Effect::Exit)), !best_effort);
        assert_eq!(votes(after), usize::from(best_effort));
    }
}

/// How often it dials a node that refuses, in eight seconds of crons at a node timeout of fifteen.
fn dials_to_a_dead_node(version: Version) -> usize {
    let dead = address(2, 17_000).into();
    let mut node = Bench::new(settings(version), 0);
    let mut dials = 0;
    for _ in 0..80 {
        let cron = node.step(|node, cx| node.on_timer(cx, Timer::Cron)).to_vec();
        for effect in cron {
            if let Effect::Open { session, to, .. } = effect
                && to == dead
            {
                dials += 1;
                node.step(|node, cx| node.on_close(cx, session, Closed::Refused));
            }
        }
        node.pass(Duration::from_millis(101));
    }
    dials
}

#[test]
fn a_dead_node_is_dialled_at_each_cron_and_by_newer_ones_twenty_times_in_a_node_timeout() {
    assert_eq!(dials_to_a_dead_node(Version::Redis7_0), 80);
    assert_eq!(dials_to_a_dead_node(Version::Valkey9), 10);
}

#[test]
fn the_historical_vote_does_not_wait() {
    let mut settings = settings(Version::Redis7_0);
    settings.quirks.vote_before_save = true;
    let mut voter = Bench::new(settings.clone(), 1);
    voter.link_all();
    let effects = voter.receive(wanted(&settings, 4));
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Send { message: Message::Bus(_), .. })));
}

#[test]
fn a_voter_votes_once_in_an_epoch() {
    let settings = settings(Version::Valkey9);
    let mut voter = Bench::new(settings.clone(), 1);
    voter.link_all();
    assert_eq!(votes(voter.receive(wanted(&settings, 4))), 1);
    assert_eq!(votes(voter.receive(wanted(&settings, 4))), 0);
    voter.acknowledge();
    assert_eq!(votes(voter.receive(wanted(&settings, 5))), 1, "Valkey 9 does not space votes");
}

#[test]
fn a_voter_of_redis_7_helps_a_shard_once_in_two_node_timeouts() {
    let settings = settings(Version::Redis7_0);
    let mut voter = Bench::new(settings.clone(), 1);
    voter.link_all();
    assert_eq!(votes(voter.receive(wanted(&settings, 4))), 1);
    assert_eq!(votes(voter.receive(wanted(&settings, 5))), 0);
    voter.pass(2 * settings.options.node_timeout.0);
    assert_eq!(votes(voter.receive(wanted(&settings, 6))), 1);
}

#[test]
fn nobody_votes_against_a_primary_that_is_up() {
    let settings = settings(Version::Redis7_0);
    let mut voter = Bench::new(settings.clone(), 1);
    voter.link_all();
    let request = Packet { header: header(&settings, 3, 4), body: Body::AuthRequest };
    assert_eq!(votes(voter.receive(request.clone())), 0);
    voter.receive(Packet { header: header(&settings, 2, 3), body: Body::Fail(NodeId(0)) });
    assert_eq!(votes(voter.receive(request)), 1);
}

#[test]
fn an_outdated_claim_gets_no_vote() {
    let settings = settings(Version::Redis7_0);
    let mut voter = Bench::new(settings.clone(), 1);
    voter.link_all();
    // Node 0 took a larger epoch for its slots than the replica's request names.
    let mut newer = header(&settings, 0, 7);
    newer.config_epoch = 7;
    voter.receive(Packet { header: newer, body: Body::Pong(Box::new([])) });
    assert_eq!(votes(voter.receive(wanted(&settings, 8))), 0);
}

#[test]
fn the_second_small_message_waits_for_the_acknowledgement_until_it_was_late_once() {
    let settings = settings(Version::Redis7_0);
    let mut replica = Bench::new(settings.clone(), 3);
    replica.link_all();
    let peer = NodeId(1);
    let link = replica.node.table.peer(peer).link.session.expect("it is linked");
    let answer = Arc::new(Packet { header: header(&settings, 1, 3), body: Body::Pong(Box::new([])) });
    let reaches_peer =
        |effect: &Effect<Cluster>| matches!(effect, Effect::Send { session, .. } if *session == link);
    let announce = |replica: &mut Bench| {
        let effects = replica.step(|node, cx| {
            node.todo.announcement = true;
            node.before_sleep(cx);
        });
        effects.iter().any(reaches_peer)
    };
    for _ in 0..2 {
        replica.step(|node, cx| node.on_message(cx, link, Message::Bus(answer.clone())));
        assert!(announce(&mut replica));
        assert!(!announce(&mut replica), "the first is not acknowledged yet");
        replica.pass(Duration::from_millis(50));
        assert!(replica.step(|node, cx| node.on_timer(cx, Timer::Nagle(peer))).iter().any(reaches_peer));
        assert!(announce(&mut replica) && announce(&mut replica), "acknowledged at once from now on");
    }
}

#[test]
fn a_key_of_another_shard_has_moved() {
    let mut node = Bench::new(settings(Version::Redis7_0), 0);
    let owner = |number: u32| {
        let slot = slot_of_number(number).0;
        even_split(PRIMARIES).partition_point(|&(_, last)| last < slot)
    };
    let foreign = (0..).find(|&number| owner(number) == 2).expect("some key is there");
    let own = (0..).find(|&number| owner(number) == 0).expect("some key is here");
    let moved = Reply::Error(Error::Moved { slot: slot_of_number(foreign).0, to: address(2, 7000).into() });
    assert_eq!(node.ask(Data::Get(Key::Numbered(foreign)).into()), moved);
    let write = Data::Set { key: Key::Numbered(own), value: Datum::number(5), options: None };
    assert_eq!(node.ask(write.into()), Reply::Ok);
}

#[test]
fn a_primary_that_reaches_no_majority_stops_serving() {
    let settings = settings(Version::Redis7_0);
    let mut node = Bench::new(settings.clone(), 0);
    node.link_all();
    for _ in 0..400 {
        node.pass(Duration::from_millis(100));
        node.step(|node, cx| node.on_timer(cx, Timer::Cron));
    }
    let own = (0..).find(|&number| slot_of_number(number).0 < 5461).expect("some key is here");
    assert_eq!(node.ask(Data::Get(Key::Numbered(own)).into()), Reply::Error(Error::ClusterDown));
}

/// What node 0 does when it hears that node 3 has taken its place.
fn effects_of_demotion(settings: &ClusterNodeConfig) -> Vec<Effect<Cluster>> {
    let mut old = Bench::new(settings.clone(), 0);
    old.link_all();
    old.acknowledge();
    let winner = Header {
        config_epoch: 9,
        current_epoch: 9,
        replica_of: None,
        flags: Flags::PRIMARY,
        ..header(settings, 3, 9)
    };
    old.receive(Packet { header: winner, body: Body::Pong(Box::new([])) }).to_vec()
}

#[test]
fn who_is_demoted_tells_all_from_valkey_8_1_on() {
    for (version, told) in [(Version::Redis7_0, 0), (Version::Valkey8, 5), (Version::Valkey9, 5)] {
        assert_eq!(sent(&effects_of_demotion(&settings(version))), told, "{version:?}");
    }
}

#[test]
fn a_new_owner_of_slots_is_work() {
    let mut settings = settings(Version::Valkey9);
    let work = |settings: &ClusterNodeConfig| -> Duration {
        let spans = effects_of_demotion(settings).into_iter().filter_map(|effect| match effect {
            Effect::Busy { span } => Some(span),
            _ => None,
        });
        spans.sum()
    };
    assert_eq!(work(&settings), Duration::ZERO);
    settings.options.claim_work = Span::millis(4);
    let span = work(&settings);
    assert!((Duration::from_millis(2)..=Duration::from_millis(6)).contains(&span), "{span:?}");
}

#[test]
fn a_primary_whose_last_slot_went_follows_the_winner() {
    let effects = effects_of_demotion(&settings(Version::Redis7_0));
    let dials = |to: &crate::contract::Endpoint| *to == address(3, 7000).into();
    assert!(
        effects
            .iter()
            .any(|effect| matches!(effect, Effect::Open { to, kind: Kind::Client, .. } if dials(to)))
    );
    let refuses = |effect: &Effect<Cluster>| {
        matches!(effect, Effect::Observe { shard: Shard(0), fact: Observation::Writable(false) })
    };
    assert!(effects.iter().any(refuses), "it announces that it takes no more writes");
}

#[test]
fn of_two_equal_epochs_the_smaller_name_moves_on() {
    let settings = settings(Version::Redis7_0);
    for (me, other, moves) in [(0, 1, true), (1, 0, false)] {
        let mut node = Bench::new(settings.clone(), me);
        node.link_all();
        let epoch = u64::from(me) + 1;
        let mut same = header(&settings, other, 3);
        same.config_epoch = epoch.max(u64::from(other) + 1);
        if !moves {
            // Node 1 has epoch 2; node 0 claims it too.
            same.config_epoch = 2;
        } else {
            // Node 0 has epoch 1; node 1 claims it too.
            same.config_epoch = 1;
        }
        let effects = node.receive(Packet { header: same, body: Body::Pong(Box::new([])) });
        let bumped = effects.iter().any(
            |effect| matches!(effect, Effect::Observe { fact: Observation::Epoch(epoch), .. } if *epoch == 4),
        );
        assert_eq!(bumped, moves, "node {me}");
    }
}

/// The first workload key of a slot that node 0 has.
fn key_of_node_0() -> (Key, Slot) {
    let number = (0..).find(|&number| slot_of_number(number).0 < 5461).expect("some key is there");
    (Key::Numbered(number), slot_of_number(number))
}

#[test]
fn a_write_that_waited_while_its_key_left_is_sent_after_it() {
    let mut source = Bench::new(settings(Version::Redis7_0), 0);
    let (key, slot) = key_of_node_0();
    let write = || Data::Set { key: key.clone(), value: Datum::number(5), options: None };
    assert_eq!(source.ask(write().into()), Reply::Ok);
    source.step(|node, cx| node.set_slot(cx, slot, SlotState::Migrating(NodeId(1).run_id())));
    assert_eq!(source.ask(write().into()), Reply::Ok, "the key is still here");
    source.step(|node, cx| node.pause_writes(cx, None));
    let client = SessionId(2);
    let command = Message::Redis(Redis::Command(write().into()));
    source.step(|node, cx| node.on_message(cx, client, command));
    source.step(|node, cx| node.server.remove(cx, alloc::vec![key.clone()]));
    let effects = source.step(|node, cx| node.resume_writes(cx));
    let ask = Reply::Error(Error::Ask { slot: slot.0, to: address(1, 7000).into() });
    let asked = |effect: &Effect<Cluster>| matches!(effect, Effect::Send { message: Message::Redis(Redis::Reply(reply)), .. } if *reply == ask);
    assert!(effects.iter().any(asked), "{effects:?}");
}

#[test]
fn a_move_of_keys_that_are_gone_before_it_begins_ends_at_once() {
    let mut source = Bench::new(settings(Version::Redis7_0), 0);
    let (key, _) = key_of_node_0();
    let write = Data::Set { key: key.clone(), value: Datum::number(5), options: None };
    assert_eq!(source.ask(write.into()), Reply::Ok);
    let (client, keys) = (SessionId(2), alloc::vec![key.clone()]);
    source.step(|node, cx| {
        assert_eq!(node.on_migrate(cx, client, address(1, 7000), keys, Duration::from_secs(60)), None);
    });
    source.step(|node, cx| node.server.remove(cx, alloc::vec![key]));
    let effects = source.step(|node, cx| node.on_copy_open(cx));
    let answered = |effect: &Effect<Cluster>| matches!(effect, Effect::Send { message: Message::Redis(Redis::Reply(Reply::Ok)), session } if *session == client);
    assert!(effects.iter().any(answered), "{effects:?}");
}

#[test]
fn an_open_slot_follows_the_failover_of_its_source() {
    let settings = settings(Version::Valkey8);
    let mut target = Table::created(&settings, NodeId(1));
    target.open.importing.insert(Slot(7), NodeId(0));
    let slots = settings.nodes[0].slots.clone();
    assert!(target.follow_open_slots(NodeId(3), 9, &slots).is_empty());
    assert_eq!(target.open.importing.get(&Slot(7)), Some(&NodeId(3)), "node 3 took the place of node 0");
}

#[test]
fn whoever_replaces_the_target_completes_a_move_that_its_source_has_let_go() {
    let settings = settings(Version::Valkey8);
    let mut heir = Table::created(&settings, NodeId(4));
    heir.open.importing.insert(Slot(7), NodeId(0));
    heir.set_role(NodeId(4), None);
    let rest = settings.nodes[0].slots.without(&SlotSet::from_ranges(&[(7, 7)]));
    assert_eq!(heir.follow_open_slots(NodeId(0), 1, &rest).ranges(), [(7, 7)]);
    assert!(heir.open.is_empty());
}

#[test]
fn before_valkey_8_only_setslot_touches_a_slot_that_comes() {
    for (version, moves) in [(Version::Redis7_0, false), (Version::Valkey8, true)] {
        let mut target = Table::created(&settings(version), NodeId(1));
        target.open.importing.insert(Slot(7), NodeId(0));
        assert_eq!(
            target.claim(NodeId(2), 9, &SlotSet::from_ranges(&[(7, 7)])).changed,
            moves,
            "{version:?}"
        );
    }
}

#[test]
fn a_header_that_was_overtaken_by_a_failover_changes_nothing() {
    for (version, believed) in [(Version::Valkey8, true), (Version::Valkey9, false)] {
        let settings = settings(version);
        let mut observer = Bench::new(settings.clone(), 1);
        observer.link_all();
        let before = Header { shard_id: Some(ShardId(0)), ..header(&settings, 3, 3) };
        let after = Header { replica_of: None, config_epoch: 9, current_epoch: 9, ..before.clone() };
        for said in [after, before] {
            observer.receive(Packet { header: said, body: Body::Ping(Box::new([])) });
        }
        let role = observer.node.table.peer(NodeId(3)).replica_of;
        assert_eq!(role, believed.then_some(NodeId(0)), "{version:?}");
    }
}

#[test]
fn a_smaller_epoch_claims_nothing() {
    let settings = settings(Version::Redis7_0);
    let mut table = Table::created(&settings, NodeId(1));
    let all = SlotSet::from_ranges(&[(0, 16383)]);
    let claimed = table.claim(NodeId(0), 2, &all);
    // Node 0 takes nothing from node 1 (epoch 2) and node 2 (epoch 3).
    assert!(!claimed.changed);
    let claimed = table.claim(NodeId(0), 3, &all);
    assert!(claimed.changed && claimed.our_last_went);
    assert_eq!(table.peer(NodeId(0)).slots.len(), 5461 + 5462);
}

#[test]
fn a_table_survives_its_file() {
    let settings = settings(Version::Redis7_0);
    let mut table = Table::created(&settings, NodeId(1));
    table.claim(NodeId(0), 9, &SlotSet::from_ranges(&[(6000, 6001)]));
    table.last_vote_epoch = 8;
    table.current_epoch = 9;
    let saved = table.saved();
    let restored = Table::restored(&settings, NodeId(1), &saved, Stamp(1));
    assert_eq!(restored.saved(), saved);
    assert_eq!(restored.owner(Slot(6000)), Some(NodeId(0)));
}

#[test]
fn a_node_knows_another_in_less_than_a_kibibyte() {
    // The table of slot owners is shared by all entries; with 100 nodes its share is small.
    let owners = 2 * super::slots::SLOTS / 100;
    let link_sessions = 64;
    let total = size_of::<Peer>() + size_of::<Beat>() + size_of::<u32>() + owners + link_sessions;
    assert!(total <= 1024, "{total} bytes");
}

#[test]
fn a_message_is_as_long_as_the_real_one() {
    let settings = settings(Version::Redis7_0);
    let fail = Packet { header: header(&settings, 0, 1), body: Body::Fail(NodeId(1)) };
    assert_eq!(fail.wire_size(), 2296);
    let ping = Packet { header: header(&settings, 0, 1), body: Body::Ping(Box::new([])) };
    assert_eq!(ping.wire_size(), 2256);
}

#[test]
fn nodes_in_service_are_anywhere_in_their_second_and_new_ones_at_its_start() {
    let begins = |me| Bench::new(settings(Version::Redis7_0), me).node.crons;
    let first = begins(0);
    assert!((1..2 * PRIMARIES).any(|me| begins(me) != first), "they would all ping in step");
    let restarted = ClusterNode::new(Arc::new(settings(Version::Redis7_0)), NodeId(0), false);
    let mut bench = Bench::new(settings(Version::Redis7_0), 0);
    bench.node = restarted;
    bench.step(|node, cx| node.start(cx, &DiskImage::default()));
    assert_eq!(bench.node.crons, 1);
}

#[test]
fn a_client_that_asks_in_turn_leaves_the_next_try_to_whoever_asked() {
    let nodes = alloc::vec![address(0, 7000), address(3, 7000)];
    let rounds = alloc::vec![Round { slots: (0, 16_383), nodes: nodes.clone() }];
    let mut client =
        ClusterClient::new(Arc::new(ClientSettings { seeds: nodes.clone(), rounds, ..Default::default() }));
    let mut surroundings = Bench::new(settings(Version::Redis7_0), 0).surroundings;
    for (request, asked) in nodes.into_iter().enumerate() {
        let request = RequestId(request as u64);
        let mut effects = Vec::new();
        let op = Op::Read { key: crate::contract::Key(1) };
        client.on_request(
            &mut Ctx::new(&mut surroundings, &mut effects),
            request,
            op,
            Duration::from_millis(250),
        );
        let dialled = effects.iter().find_map(|effect| match effect {
            Effect::Open { session, to, .. } if *to == asked.into() => Some(*session),
            _ => None,
        });
        effects.clear();
        let session = dialled.expect("it is this node's turn");
        client.on_close(&mut Ctx::new(&mut surroundings, &mut effects), session, Closed::Refused);
        let failed =
            |effect: &Effect<Cluster>| matches!(effect, Effect::Complete { outcome: Outcome::Fail(_), .. });
        assert!(effects.iter().any(failed), "{effects:?}");
        assert!(!effects.iter().any(|effect| matches!(effect, Effect::Open { .. })), "{effects:?}");
    }
}
