//! These tests connect data nodes without a network, so every message arrives at once and in order.

mod buffers;
mod calls;
mod limits;
mod operator;
mod pika;
mod script;
mod transactions;
mod versions;

use super::config::settings::{DataNodeConfig, Durability, Replication};
use super::persistence::disk::{CONFIG, LOG, Record};
use super::persistence::{FileSystem, Persistence};
use super::server::{Open, RedisSystem, Server, Timer};
use super::version::Version;
use super::wire::message::{Channel, ClientType, Command, Error, Message, Mode, Payload, Push, Reply};
use super::wire::request::data::{Data, ExpireIf};
use super::wire::request::expiry::Expiry;
use super::wire::values::{Addr, Datum, Key, Offset};
use crate::contract::*;
use crate::units::{Bytes, Span};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;

#[derive(Debug)]
enum Toy {}

impl System for Toy {
    const NAME: &'static str = "toy";
    type Message = Message;
    type Kind = ();
    type Timer = Timer;
    type Record = Record;

    fn wire_size(message: &Message) -> usize {
        message.wire_size()
    }
}

impl RedisSystem for Toy {
    const DATA: () = ();

    fn record(record: &Record) -> Option<&Record> {
        Some(record)
    }
}

/// A client is number [`CLIENT`] and keeps what it gets.
const CLIENT: usize = 99;

type End = (usize, SessionId);

struct Net {
    now: u64,
    nodes: Vec<Server>,
    surroundings: Vec<Surroundings>,
    disks: Vec<BTreeMap<&'static str, Vec<Record>>>,
    ends: BTreeMap<End, End>,
    timers: BTreeMap<(usize, Timer), u64>,
    messages: VecDeque<(End, Message)>,
    heard: Vec<Message>,
    next_client: u64,
    /// Syncs under way, and what waits for them.
    syncs: VecDeque<(usize, Token)>,
    gated: Vec<(usize, Token, Effect<Toy>)>,
    disk: Device,
    exited: Vec<usize>,
    /// Syncs that a node stands still for.
    awaited: Vec<(usize, Token)>,
    /// What is said to this node is lost.
    frozen: Option<usize>,
    /// Who was at work, and for how long.
    busy: Vec<(usize, Duration)>,
}

/// How all disks behave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Device {
    Works,
    /// Syncs do not end.
    Stands,
    /// It takes nothing more.
    Full,
}

fn addr(node: usize) -> Addr {
    Addr::new([10, 0, 0, node as u8].into(), 6379)
}

impl Net {
    /// Node 0 is the primary of the others.
    fn new(nodes: usize, configure: impl Fn(&mut DataNodeConfig)) -> Net {
        let mut net = Net {
            now: 1_000_000,
            nodes: Vec::new(),
            surroundings: Vec::new(),
            disks: alloc::vec![BTreeMap::new(); nodes],
            ends: BTreeMap::new(),
            timers: BTreeMap::new(),
            messages: VecDeque::new(),
            heard: Vec::new(),
            next_client: 0,
            syncs: VecDeque::new(),
            gated: Vec::new(),
            disk: Device::Works,
            exited: Vec::new(),
            awaited: Vec::new(),
            frozen: None,
            busy: Vec::new(),
        };
        for node in 0..nodes {
            let follows = (node > 0).then_some(addr(0));
            let mut settings = DataNodeConfig {
                follows,
                replication: Replication { sync_delay: Some(Span::default()), ..Replication::default() },
                durability: Durability { persistence: Some(Persistence::None), ..Durability::default() },
                ..DataNodeConfig::default()
            };
            configure(&mut settings);
            net.nodes.push(Server::new(settings, addr(node), Mode::Standalone));
            net.surroundings.push(Surroundings {
                now: LocalTime(0),
                wall: WallTime(0),
                random: stream(1, 0, node as u32, 0),
                next_session: 1,
                next_token: 1,
                notes: false,
            });
        }
        for node in 0..nodes {
            net.start(node);
        }
        net.run(3);
        net
    }

    fn start(&mut self, node: usize) {
        let disk = DiskImage::new(self.disks[node].clone());
        self.step(node, |server, cx| server.start(cx, &disk));
    }

    /// The process dies and comes back with what its disk kept.
    fn restart(&mut self, node: usize) {
        let ends: Vec<(End, End)> =
            self.ends.iter().map(|(a, b)| (*a, *b)).filter(|(a, _)| a.0 == node).collect();
        self.timers.retain(|(owner, _), _| *owner != node);
        let settings = self.nodes[node].settings.clone();
        self.nodes[node] = Server::new(settings, addr(node), Mode::Standalone);
        for (mine, theirs) in ends {
            self.ends.remove(&mine);
            self.ends.remove(&theirs);
            if theirs.0 != CLIENT {
                self.step(theirs.0, |server, cx| server.on_close(cx, theirs.1, Closed::Eof));
            }
        }
        self.start(node);
    }

    /// Lets this many seconds pass.
    fn run(&mut self, seconds: u64) {
        let end = self.now + seconds * 1_000_000;
        loop {
            self.deliver();
            let next =
                self.timers.iter().min_by_key(|(key, due)| (**due, **key)).map(|(key, due)| (*key, *due));
            match next {
                Some(((node, timer), due)) if due <= end => {
                    self.timers.remove(&(node, timer));
                    self.now = self.now.max(due);
                    self.step(node, |server, cx| server.on_timer(cx, timer, &Open));
                }
                _ => break self.now = end,
            }
        }
    }

    fn deliver(&mut self) {
        loop {
            if let Some(((node, session), message)) = self.messages.pop_front() {
                match node {
                    _ if self.frozen == Some(node) => {}
                    CLIENT => self.heard.push(message),
                    _ => self.step(node, |server, cx| drop(server.on_message(cx, session, message, &Open))),
                }
            } else if self.disk != Device::Stands
                && let Some((node, token)) = self.syncs.pop_front()
            {
                self.synced(node, token);
            } else {
                return;
            }
        }
    }

    fn synced(&mut self, node: usize, token: Token) {
        let result = if self.disk == Device::Full { Err(DiskError::Full) } else { Ok(()) };
        let waited = |gated: &mut (usize, Token, Effect<Toy>)| (gated.0, gated.1) == (node, token);
        let waiting: Vec<_> = self.gated.extract_if(.., waited).collect();
        if result.is_ok() {
            waiting.into_iter().for_each(|(_, _, effect)| self.execute(node, effect));
        }
        self.step(node, |server, cx| server.on_synced(cx, token, result));
    }

    fn step(&mut self, node: usize, handler: impl FnOnce(&mut Server, &mut Cx<'_, Toy>)) {
        let surroundings = &mut self.surroundings[node];
        surroundings.now = LocalTime(self.now);
        surroundings.wall = WallTime(self.now as i64);
        let mut effects = Vec::new();
        handler(&mut self.nodes[node], &mut Cx::new(surroundings, &mut effects));
        effects.into_iter().for_each(|effect| self.execute(node, effect));
    }

    fn execute(&mut self, node: usize, effect: Effect<Toy>) {
        match effect {
            Effect::Open { session, to: Endpoint::Addr(to), .. } => {
                let peer = usize::from(to.ip().octets()[3]);
                let theirs = SessionId(self.surroundings[peer].next_session);
                self.surroundings[peer].next_session += 1;
                self.ends.insert((node, session), (peer, theirs));
                self.ends.insert((peer, theirs), (node, session));
                let opened = Opened::Accepted { kind: (), from: addr(node) };
                self.step(peer, |server, cx| server.on_open(cx, theirs, opened));
                self.step(node, |server, cx| server.on_open(cx, session, Opened::Dialled));
            }
            Effect::Send { session, message } => {
                if let Some(end) = self.ends.get(&(node, session)) {
                    self.messages.push_back((*end, message));
                }
            }
            Effect::Close { session } => {
                let Some(end) = self.ends.remove(&(node, session)) else { return };
                self.ends.remove(&end);
                if end.0 != CLIENT {
                    self.step(end.0, |server, cx| server.on_close(cx, end.1, Closed::Eof));
                }
            }
            Effect::SetTimer { timer, after } => {
                self.timers.insert((node, timer), self.now + after.as_micros() as u64);
            }
            Effect::CancelTimer { timer } => drop(self.timers.remove(&(node, timer))),
            Effect::Replace { .. } | Effect::Append { .. } if self.disk == Device::Full => {}
            Effect::Replace { file, record } => drop(self.disks[node].insert(file, Vec::from([record]))),
            Effect::Append { file, record } => self.disks[node].entry(file).or_default().push(record),
            Effect::Sync { token, .. } => self.syncs.push_back((node, token)),
            Effect::After { token, effect } if self.syncs.contains(&(node, token)) => {
                self.gated.push((node, token, *effect));
            }
            Effect::After { effect, .. } => self.execute(node, *effect),
            Effect::Exit => self.exited.push(node),
            Effect::AwaitSync { token } => self.awaited.push((node, token)),
            Effect::Busy { span } => self.busy.push((node, span)),
            Effect::Observe { .. } => {}
            other => panic!("not expected of a data node: {other:?}"),
        }
    }

    /// A client's connection to `node`.
    fn client(&mut self, node: usize) -> SessionId {
        let theirs = SessionId(self.surroundings[node].next_session);
        self.surroundings[node].next_session += 1;
        self.next_client += 1;
        let mine = (CLIENT, SessionId(self.next_client));
        self.ends.insert(mine, (node, theirs));
        self.ends.insert((node, theirs), mine);
        let opened = Opened::Accepted { kind: (), from: addr(CLIENT) };
        self.step(node, |server, cx| server.on_open(cx, theirs, opened));
        theirs
    }

    /// What the client hears after this command, all messages that it caused included.
    fn say(&mut self, node: usize, session: SessionId, command: Command) -> Vec<Message> {
        self.heard.clear();
        self.messages.push_back(((node, session), Message::Command(command)));
        self.deliver();
        core::mem::take(&mut self.heard)
    }

    fn ask(&mut self, node: usize, command: impl Into<Command>) -> Reply {
        let session = self.client(node);
        match self.say(node, session, command.into()).pop() {
            Some(Message::Reply(reply)) => reply,
            other => panic!("no reply: {other:?}"),
        }
    }
}

fn set(key: u32, value: u64) -> Command {
    Command::Data(Data::Set { key: Key::Numbered(key), value: Datum::number(value), options: None })
}

/// A command on a list or a sorted set, as a person types it.
fn call(text: &str) -> Data {
    let (name, rest) = text.split_once(' ').expect("a name and a key");
    let rest: Vec<&[u8]> = rest.split(' ').map(str::as_bytes).collect();
    super::wire::request::calls::Call::parse(name, &rest).expect("a known command").into()
}

fn get(key: u32) -> Command {
    Command::Data(Data::Get(Key::Numbered(key)))
}

fn value(value: u64) -> Reply {
    Reply::Bulk(Datum::number(value))
}

#[test]
fn replicas_follow_and_refuse_writes() {
    let mut net = Net::new(3, |_| {});
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok);
    for node in 0..3 {
        assert_eq!(net.ask(node, get(1)), value(5));
        assert_eq!(net.nodes[node].history.offset, net.nodes[0].history.offset);
    }
    assert_eq!(net.ask(1, set(1, 6)), Reply::Error(Error::ReadOnly));
    assert_eq!(net.ask(0, get(1)), value(5));
}

#[test]
fn a_replica_that_comes_late_gets_a_copy_and_then_the_stream() {
    let mut net = Net::new(1, |_| {});
    for key in 0..200 {
        net.ask(0, set(key, u64::from(key)));
    }
    assert_eq!(net.nodes[0].history.offset, Offset(0), "without replicas nothing is counted");
    let mut net = Net::new(2, |_| {});
    net.ask(0, set(1, 5));
    net.restart(1);
    net.ask(0, set(2, 6));
    net.run(1);
    assert_eq!((net.ask(1, get(1)), net.ask(1, get(2))), (value(5), value(6)));
}

#[test]
fn who_asks_twice_on_one_link_gets_one_copy() {
    let mut net = Net::new(1, |_| {});
    net.ask(0, set(1, 5));
    let link = net.client(0);
    let psync = Command::Psync { from: None, failover: false };
    let copies = |heard: Vec<Message>| {
        heard.iter().filter(|message| matches!(message, Message::Reply(Reply::FullResync { .. }))).count()
    };
    assert_eq!(copies(net.say(0, link, psync.clone())), 1);
    assert_eq!(copies(net.say(0, link, psync)), 0);
}

#[test]
fn what_a_replica_lacked_comes_as_a_copy_would_however_much_it_is() {
    let mut net = Net::new(2, |_| {});
    let history = &net.nodes[0].history;
    let from = Some((history.id, history.offset.plus(1)));
    net.ask(0, set(1, 10));
    net.ask(0, set(1, 11));
    let link = net.client(0);
    let heard = net.say(0, link, Command::Psync { from, failover: false });
    assert!(matches!(heard[0], Message::Reply(Reply::Continue(_))), "{heard:?}");
    assert!(heard.len() > 2 && heard[1..].iter().all(Message::is_copy), "{heard:?}");
    let live = net.say(0, link, set(1, 12));
    assert!(live.iter().any(|message| matches!(message, Message::Stream { .. })), "{live:?}");
    assert!(!live.iter().any(Message::is_copy), "{live:?}");
}

#[test]
fn an_expired_key_is_hidden_by_a_replica_and_removed_by_its_primary() {
    let mut net = Net::new(2, |_| {});
    let expiry = Expiry::After(Duration::from_secs(5));
    net.ask(0, set(1, 10));
    net.ask(0, Data::Expire { key: Key::Numbered(1), expiry, test: ExpireIf::Always });
    net.run(2);
    let counts =
        |net: &Net| [0, 1].map(|node| (net.nodes[node].store.len(), net.nodes[node].store.expiring()));
    assert_eq!((net.ask(1, get(1)), counts(&net)), (value(10), [(1, 1); 2]));
    net.step(0, |server, cx| server.pause_writes(cx, cx.now() + Duration::from_secs(8)));
    net.run(5);
    assert_eq!((net.ask(0, get(1)), net.ask(1, get(1))), (Reply::Nil, Reply::Nil));
    assert_eq!(counts(&net), [(1, 1); 2], "nothing is removed while writes wait");
    net.run(5);
    assert_eq!(counts(&net), [(0, 0); 2]);
}

#[test]
fn a_key_that_expires_within_a_transaction_is_gone_for_the_rest_of_it() {
    let mut net = Net::new(2, |_| {});
    let expire =
        || Data::Expire { key: Key::Numbered(1), expiry: Expiry::At(WallTime(0)), test: ExpireIf::Always };
    net.ask(0, set(1, 10));
    let session = net.client(0);
    for command in [Command::Multi, expire().into(), Data::IncrBy { key: Key::Numbered(1), by: 1 }.into()] {
        net.say(0, session, command);
    }
    let replies = [Reply::Integer(1), Reply::Integer(1)].into();
    assert_eq!(net.say(0, session, Command::Exec), [Message::Reply(Reply::Array(replies))]);
    assert_eq!((net.ask(0, get(1)), net.ask(1, get(1))), (value(1), value(1)));
}

#[test]
fn many_keys_that_expire_at_once_are_removed_bit_by_bit() {
    let mut net = Net::new(2, |_| {});
    for key in 0..12_000 {
        net.ask(0, set(key, 1));
        net.ask(
            0,
            Data::Expire { key: Key::Numbered(key), expiry: Expiry::At(WallTime(1)), test: ExpireIf::Always },
        );
    }
    let left = |net: &Net| [0, 1].map(|node| net.nodes[node].store.len());
    net.run(1);
    assert_eq!(left(&net), [2_000; 2]);
    assert_eq!(net.ask(0, get(11_999)), Reply::Nil);
    assert_eq!(left(&net), [1_999; 2], "what somebody asks for goes at once");
    net.run(1);
    assert_eq!(left(&net), [0; 2]);
}

#[test]
fn after_a_promotion_the_others_go_on_without_a_copy() {
    let mut net = Net::new(3, |_| {});
    net.ask(0, set(1, 5));
    assert_eq!(net.ask(1, Command::ReplicaOf(None)), Reply::Ok);
    let old = net.nodes[0].history.id;
    assert_eq!(net.nodes[1].history.earlier.map(|(id, _)| id), Some(old));
    net.ask(2, Command::ReplicaOf(Some(addr(1))));
    net.run(1);
    assert_eq!(net.nodes[2].history.id, net.nodes[1].history.id);
    assert_eq!(net.nodes[2].history.earlier, net.nodes[1].history.earlier, "renamed, not copied");
    assert_eq!(net.ask(1, set(1, 6)), Reply::Ok);
    assert_eq!(net.ask(2, get(1)), value(6));
}

#[test]
fn what_an_old_primary_wrote_past_the_fork_is_thrown_away() {
    let mut net = Net::new(3, |_| {});
    net.ask(0, set(1, 5));
    net.ask(1, Command::ReplicaOf(None));
    net.ask(0, set(1, 7));
    net.ask(1, set(2, 8));
    assert_eq!(net.ask(0, get(1)), value(7), "the old primary does not know");
    net.ask(0, Command::ReplicaOf(Some(addr(1))));
    net.run(1);
    assert_eq!((net.ask(0, get(1)), net.ask(0, get(2))), (value(5), value(8)));
    assert_eq!(net.nodes[0].history.earlier, None, "a full copy");
}

#[test]
fn an_old_primary_without_writes_goes_on_without_a_copy() {
    let mut net = Net::new(2, |_| {});
    net.ask(0, set(1, 5));
    net.ask(1, Command::ReplicaOf(None));
    net.ask(0, Command::ReplicaOf(Some(addr(1))));
    net.run(1);
    assert!(net.nodes[0].history.earlier.is_some());
    net.ask(1, set(1, 6));
    assert_eq!(net.ask(0, get(1)), value(6));
}

#[test]
fn a_primary_that_restarts_empty_empties_its_replicas() {
    let mut net = Net::new(2, |_| {});
    net.ask(0, set(1, 5));
    net.restart(0);
    net.run(3);
    assert_eq!(net.ask(1, get(1)), Reply::Nil);
}

#[test]
fn with_a_log_a_primary_restarts_with_its_writes() {
    let mut net = Net::new(2, |settings| settings.durability.persistence = Some(Persistence::LogEverySecond));
    net.ask(0, set(1, 5));
    net.restart(0);
    net.run(3);
    assert_eq!((net.ask(0, get(1)), net.ask(1, get(1))), (value(5), value(5)));
}

#[test]
fn a_log_that_an_earlier_release_kept_by_default_is_read_and_kept_on() {
    let mut net = Net::new(1, |settings| settings.durability.persistence = Some(Persistence::LogEverySecond));
    for written in [5, 6] {
        net.ask(0, set(1, written));
        net.run(2);
        net.nodes[0].settings.durability.persistence = None;
        net.restart(0);
        assert_eq!(net.ask(0, get(1)), value(written));
    }
    assert!(!net.disks[0].contains_key(super::persistence::disk::SNAPSHOT));
}

#[test]
fn a_snapshot_keeps_the_history_over_a_restart() {
    let mut net = Net::new(2, |settings| {
        settings.durability.persistence = Some(Persistence::Snapshots);
        settings.durability.save = "1 1".parse().expect("a rule");
    });
    net.ask(0, set(1, 5));
    net.run(3);
    let old = net.nodes[0].history.id;
    net.restart(0);
    assert_eq!(net.nodes[0].history.earlier.map(|(id, _)| id), Some(old));
    assert_eq!(net.ask(0, get(1)), value(5));
}

#[test]
fn a_role_survives_a_restart_only_if_the_configuration_was_rewritten() {
    let mut net = Net::new(3, |_| {});
    net.ask(1, Command::ReplicaOf(None));
    net.restart(1);
    assert_eq!(net.nodes[1].primary(), Some(addr(0)));
    net.ask(1, Command::ReplicaOf(None));
    net.ask(1, Command::ConfigRewrite);
    assert!(net.disks[1].contains_key(CONFIG));
    net.restart(1);
    assert!(net.nodes[1].is_primary());
}

#[test]
fn too_few_replicas_stop_writes() {
    let mut net = Net::new(2, |settings| {
        settings.replication.min_replicas = 1;
        settings.replication.max_lag = Span::secs(2);
    });
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok);
    // The replica's host falls silent.
    net.timers.retain(|(node, _), _| *node != 1);
    net.run(2);
    assert_eq!(net.ask(0, set(1, 6)), Reply::Ok, "lag is allowed for two seconds");
    net.run(2);
    assert_eq!(net.ask(0, set(1, 7)), Reply::Error(Error::NoReplicas));
    assert_eq!(net.ask(0, get(1)), value(6));
}

#[test]
fn wait_tells_how_many_replicas_have_the_write() {
    let mut net = Net::new(3, |_| {});
    let session = net.client(0);
    net.say(0, session, set(1, 5));
    let wait = |replicas, millis| Command::Wait { replicas, timeout: Duration::from_millis(millis) };
    assert_eq!(net.say(0, session, wait(2, 0)), [Message::Reply(Reply::Integer(2))]);
    net.say(0, session, set(1, 6));
    assert_eq!(net.say(0, session, wait(3, 500)), []);
    net.run(1);
    assert_eq!(net.heard, [Message::Reply(Reply::Integer(2))]);
}

/// So do Redis 7.2.11 and Valkey 9.1 with `appendfsync everysec`, and with `no`, after which nothing is known to be on a disk.
#[test]
fn waitaof_tells_on_how_many_disks_the_write_is() {
    for (disk, on_disk) in [(Device::Works, 1), (Device::Stands, 0)] {
        let mut net = Net::new(2, |settings| {
            settings.options.version = Some(Version::Redis7_2);
            settings.durability.persistence = Some(Persistence::LogEverySecond);
        });
        net.disk = disk;
        let session = net.client(0);
        net.say(0, session, set(1, 5));
        let wait = Command::WaitAof { local: 1, replicas: 1, timeout: Duration::from_secs(4) };
        assert_eq!(net.say(0, session, wait), [], "it is written to the disk once a second");
        net.run(5);
        let counts = [on_disk; 2].map(Reply::Integer);
        assert_eq!(net.heard, [Message::Reply(Reply::Array(counts.into()))], "{disk:?}");
    }
}

#[test]
fn a_waiting_client_is_told_when_its_primary_is_demoted() {
    let mut net = Net::new(2, |_| {});
    let waiting = net.client(0);
    net.say(0, waiting, set(1, 5));
    assert_eq!(net.say(0, waiting, Command::Wait { replicas: 9, timeout: Duration::ZERO }), []);
    let operator = net.client(0);
    let heard = net.say(0, operator, Command::ReplicaOf(Some(addr(1))));
    assert_eq!(heard, [Message::Reply(Reply::Error(Error::Unblocked)), Message::Reply(Reply::Ok)]);
}

#[test]
fn a_transaction_is_executed_in_one_go() {
    let mut net = Net::new(2, |_| {});
    let session = net.client(1);
    let other = net.client(1);
    assert_eq!(net.say(1, session, Command::Multi), [Message::Reply(Reply::Ok)]);
    for command in [
        Command::ReplicaOf(None),
        Command::ConfigRewrite,
        Command::ClientKill(ClientType::Normal),
        Command::ClientKill(ClientType::Subscriber),
    ] {
        assert_eq!(net.say(1, session, command), [Message::Reply(Reply::Queued)]);
    }
    assert!(!net.nodes[1].is_primary());
    let replies = [Reply::Ok, Reply::Ok, Reply::Integer(1), Reply::Integer(0)];
    assert_eq!(net.say(1, session, Command::Exec), [Message::Reply(Reply::Array(replies.into()))]);
    assert!(net.nodes[1].is_primary());
    assert!(!net.ends.contains_key(&(1, other)), "other clients were cut");
    assert!(net.ends.contains_key(&(1, session)));
}

#[test]
fn what_is_published_on_a_primary_is_heard_at_its_replicas() {
    let mut net = Net::new(2, |_| {});
    let (subscriber, deaf) = (net.client(1), net.client(1));
    net.say(1, subscriber, Command::Subscribe([Channel::Hello].into()));
    net.say(1, deaf, Command::Subscribe([Channel::Named(b"news"[..].into())].into()));
    let before = net.nodes[0].history.offset;
    let payload = Payload::Text(b"hi"[..].into());
    let publish = Command::Publish { channel: Channel::Hello, payload: payload.clone() };
    let size = publish.wire_size() as u64;
    let publisher = net.client(0);
    let push = Push::Published { pattern: None, channel: Channel::Hello, payload };
    let heard = net.say(0, publisher, publish);
    assert_eq!(
        heard,
        [Message::Reply(Reply::Integer(0)), Message::Push(push)],
        "nobody listens at the primary"
    );
    assert_eq!(net.nodes[0].history.offset, before.plus(size), "it counts");
    assert_eq!(net.nodes[1].history.offset, before.plus(size));
}

#[test]
fn writes_wait_while_paused_and_are_refused_if_the_role_changed() {
    let mut net = Net::new(2, |_| {});
    let session = net.client(0);
    net.ask(0, Command::ClientPause(Duration::from_secs(1)));
    assert_eq!(net.say(0, session, set(1, 5)), []);
    assert_eq!(net.ask(0, get(1)), Reply::Nil, "reads go on");
    net.run(2);
    assert_eq!(net.heard, [Message::Reply(Reply::Ok)]);
    net.ask(0, Command::ClientPause(Duration::from_secs(1)));
    net.say(0, session, set(1, 6));
    net.ask(0, Command::ReplicaOf(Some(addr(1))));
    net.heard.clear();
    net.run(2);
    assert_eq!(net.heard, [Message::Reply(Reply::Error(Error::ReadOnly))]);
}

#[test]
fn a_timer_that_waited_does_not_end_a_pause_that_was_made_longer() {
    let mut net = Net::new(2, |_| {});
    net.ask(0, Command::ClientPause(Duration::from_secs(1)));
    net.step(0, |server, cx| server.on_timer(cx, Timer::PauseEnds, &Open));
    assert!(net.nodes[0].is_paused());
    net.run(2);
    assert!(!net.nodes[0].is_paused());
}

#[test]
fn the_failover_command_hands_over_without_loss() {
    let mut net = Net::new(3, |_| {});
    let session = net.client(0);
    net.say(0, session, set(1, 5));
    let failover =
        Command::Failover { to: Some(addr(1)), force: false, timeout: Duration::from_secs(5), abort: false };
    assert_eq!(net.ask(0, failover), Reply::Ok);
    net.run(2);
    assert!(net.nodes[1].is_primary());
    assert_eq!(net.nodes[0].primary(), Some(addr(1)));
    assert_eq!(net.ask(1, set(1, 6)), Reply::Ok);
    assert_eq!(net.ask(0, get(1)), value(6));
    assert!(!net.nodes[0].is_paused());
    assert_eq!(net.say(0, session, set(1, 7)), [Message::Reply(Reply::Error(Error::ReadOnly))]);
}

#[test]
fn a_hand_over_to_a_silent_replica_is_given_up() {
    let mut net = Net::new(2, |_| {});
    let session = net.client(0);
    net.say(0, session, set(1, 5));
    // The replica hears nothing and says nothing.
    let lost: Vec<End> = net.ends.keys().copied().filter(|end| end.0 == 1).collect();
    for end in lost {
        let peer = net.ends.remove(&end).unwrap();
        net.ends.remove(&peer);
    }
    net.say(0, session, set(1, 6));
    let failover =
        Command::Failover { to: None, force: false, timeout: Duration::from_secs(1), abort: false };
    assert_eq!(net.ask(0, failover), Reply::Ok);
    assert_eq!(net.say(0, session, set(1, 7)), [], "paused");
    net.run(2);
    assert!(net.nodes[0].is_primary() && !net.nodes[0].is_paused());
    assert_eq!(net.heard, [Message::Reply(Reply::Ok)], "the paused write goes on");
}

#[test]
fn a_pika_killed_between_store_and_log_keeps_a_write_that_no_replica_hears_of() {
    let pika = |settings: &mut DataNodeConfig| {
        settings.options.version = Some(Version::Pika4);
        settings.durability.persistence = Some(Persistence::LogEverySecond);
        settings.options.log_gap = Span::millis(2);
    };
    let mut net = Net::new(2, pika);
    assert_eq!(net.ask(0, set(1, 10)), Reply::Ok);
    assert_eq!(net.ask(0, set(2, 20)), Reply::Ok);
    net.restart(0);
    net.run(3);
    assert_eq!((net.ask(0, get(2)), net.ask(1, get(2))), (value(20), value(20)), "both steps were made");
    // The next write is made to the store, and the process dies before the log has it.
    let position = net.nodes[0].history.offset;
    assert_eq!(net.ask(0, set(2, 21)), Reply::Ok);
    drop(net.disks[0].get_mut(LOG).expect("a log").pop());
    let old = Data::Set { key: Key::Numbered(2), value: Datum::number(20), options: None };
    net.nodes[1].store.execute(&old, WallTime::default());
    net.restart(0);
    assert_eq!(net.nodes[0].history.offset, position, "its position does not tell of it");
    assert_eq!((net.ask(0, get(2)), net.ask(1, get(2))), (value(21), value(20)));
}

#[test]
fn the_alarm_of_a_lagging_replica_goes_on_once_each_time_the_limit_is_passed() {
    let mut net = Net::new(2, |settings| settings.options.lag_alert = Bytes(500));
    let offset = net.nodes[0].history.offset;
    let mut lag_is = |bytes: u64| {
        net.step(0, |server, cx| {
            server.history.offset = offset.plus(bytes);
            server.watch_lag(cx);
        });
        net.nodes[0].lag_alarm
    };
    let acked = 200;
    assert_eq!(lag_is(acked), (false, 0));
    assert_eq!(lag_is(2_000), (true, 1));
    assert_eq!(lag_is(3_000), (true, 1));
    assert_eq!(lag_is(0), (false, 1));
    assert_eq!(lag_is(2_000), (true, 2));
}

#[test]
fn a_protected_primary_serves_nobody_after_a_restart_until_it_is_told_what_it_is() {
    let mut net = Net::new(2, |settings| settings.options.protected_restart = true);
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok, "its first start is no restart");
    net.run(1);
    net.restart(0);
    net.run(5);
    assert_eq!(net.ask(0, set(1, 6)), Reply::Error(Error::Loading));
    assert_eq!(net.ask(1, get(1)), value(5), "its emptiness was not copied");
    assert_eq!(net.ask(1, Command::ReplicaOf(None)), Reply::Ok);
    assert_eq!(net.ask(0, Command::ReplicaOf(Some(addr(1)))), Reply::Ok);
    net.run(5);
    assert_eq!(net.ask(0, get(1)), value(5));
}

fn replies(heard: Vec<Message>) -> Vec<Reply> {
    let reply = |message| match message {
        Message::Reply(reply) => reply,
        other => panic!("no reply: {other:?}"),
    };
    heard.into_iter().map(reply).collect()
}

#[test]
fn with_a_log_that_is_always_synced_nothing_is_told_before_the_disk_has_what_was_written() {
    let mut net = Net::new(1, |settings| settings.durability.persistence = Some(Persistence::LogAlways));
    let (writer, reader) = (net.client(0), net.client(0));
    net.disk = Device::Stands;
    for command in [set(1, 5), get(1), Command::Ping, Command::Multi, set(1, 6), Command::Exec] {
        assert_eq!(net.say(0, writer, command), []);
    }
    assert_eq!(net.say(0, reader, get(1)), [], "it would tell what a power loss takes back");
    net.disk = Device::Works;
    net.deliver();
    let heard = replies(core::mem::take(&mut net.heard));
    let exec = Reply::Array(Vec::from([Reply::Ok]));
    assert_eq!(heard, [Reply::Ok, value(5), Reply::Pong, Reply::Ok, Reply::Queued, exec, value(6)]);
    net.disk = Device::Full;
    assert_eq!(net.say(0, writer, set(1, 7)), []);
    assert_eq!(net.exited, [0], "it cannot keep its promise");
}

#[test]
fn a_full_disk_stops_writes_until_the_log_is_whole_again() {
    let mut net = Net::new(1, |settings| settings.durability.persistence = Some(Persistence::LogEverySecond));
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok);
    net.run(2);
    net.disk = Device::Full;
    assert_eq!(net.ask(0, set(2, 6)), Reply::Ok, "nobody has looked yet");
    net.run(2);
    assert_eq!(net.ask(0, set(3, 7)), Reply::Error(Error::CannotPersist));
    net.disk = Device::Works;
    net.run(2);
    assert_eq!(net.ask(0, set(3, 8)), Reply::Ok);
    net.restart(0);
    assert_eq!([1, 2, 3].map(|key| net.ask(0, get(key))), [value(5), value(6), value(8)]);
}

#[test]
fn a_long_log_begins_anew_with_what_is_there() {
    let mut net = Net::new(1, |settings| settings.durability.persistence = Some(Persistence::LogEverySecond));
    let long =
        |value| Data::Set { key: Key::Numbered(1), value: Datum::padded(value, 8 << 20), options: None };
    (0..9).for_each(|value| drop(net.ask(0, long(value))));
    assert_eq!(net.disks[0][LOG].len(), 9);
    net.run(2);
    assert_eq!(net.disks[0][LOG].len(), 1);
    net.restart(0);
    assert_eq!(net.ask(0, get(1)), Reply::Bulk(Datum::padded(8, 8 << 20)));
}

#[test]
fn a_command_that_nobody_knows_spoils_its_transaction() {
    let mut net = Net::new(1, |_| {});
    let client = net.client(0);
    let words = |text: &str| Command::Other(text.split(' ').map(|word| word.as_bytes().into()).collect());
    let mut say = |command| replies(net.say(0, client, command)).pop();
    assert_eq!(say(Command::Multi), Some(Reply::Ok));
    assert_eq!(say(words("MSET k1 5 k2 6")), Some(Reply::Queued));
    assert!(matches!(say(words("NOPE")), Some(Reply::Error(Error::Other(_)))));
    assert_eq!(say(Command::Exec), Some(Reply::Error(Error::ExecAbort)));
    assert_eq!(say(get(1)), Some(Reply::Nil));
}

#[test]
fn subscriptions_end_one_by_one_and_each_hears_for_itself() {
    let mut net = Net::new(1, |_| {});
    let client = net.client(0);
    let channel = |name: &str| Channel::from_bytes(name.as_bytes());
    net.say(0, client, Command::Subscribe(Vec::from([channel("ab"), channel("b")])));
    net.say(0, client, Command::PatternSubscribe(Vec::from([b"a*".as_slice().into()])));
    let news = || Command::Publish { channel: channel("ab"), payload: Payload::Text(b"x".as_slice().into()) };
    let heard = |net: &mut Net| {
        let asker = net.client(0);
        net.say(0, asker, news()).len() - 1
    };
    assert_eq!(heard(&mut net), 2, "by name and by pattern");
    let end = |name, pattern| Command::Unsubscribe { channels: Vec::from([channel(name)]), pattern };
    let ended = |name, pattern, count| Push::Unsubscribed { channel: Some(channel(name)), pattern, count };
    assert_eq!(net.say(0, client, end("ab", false)), [Message::Push(ended("ab", false, 2))]);
    assert_eq!(heard(&mut net), 1);
    assert_eq!(net.say(0, client, end("a*", true)), [Message::Push(ended("a*", true, 1))]);
    assert_eq!(heard(&mut net), 0);
}

#[test]
fn a_log_on_ext4_blocks_the_server_when_a_sync_does_not_end_and_on_xfs_it_does_not() {
    for (file_system, blocks) in [(FileSystem::Ext4, true), (FileSystem::Xfs, false)] {
        let mut net = Net::new(1, |settings| {
            settings.durability.persistence = Some(Persistence::LogEverySecond);
            settings.durability.file_system = file_system;
        });
        net.disk = Device::Stands;
        for second in 0..6 {
            assert_eq!(net.ask(0, set(1, second)), Reply::Ok, "the log has a thread for its syncs");
            net.run(1);
        }
        net.run(1);
        let client = net.client(0);
        let heard = net.say(0, client, set(1, 7));
        assert_eq!((heard.is_empty(), net.awaited.is_empty()), (blocks, !blocks), "{file_system:?}");
    }
}

#[test]
fn snapshots_that_fail_stop_writes_and_pings_until_one_succeeds() {
    let mut net = Net::new(2, |settings| {
        settings.durability.persistence = Some(Persistence::Snapshots);
        settings.durability.save = "1 1".parse().expect("a rule");
    });
    net.disk = Device::Full;
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok);
    net.run(3);
    let refused = Reply::Error(Error::CannotPersist);
    assert_eq!((net.ask(0, set(1, 6)), net.ask(0, Command::Ping)), (refused.clone(), refused));
    net.disk = Device::Works;
    net.run(7);
    assert_eq!((net.ask(0, set(1, 6)), net.ask(0, Command::Ping)), (Reply::Ok, Reply::Pong));
}

#[test]
fn a_replica_whose_disk_takes_nothing_ends_with_the_next_write() {
    let mut net = Net::new(2, |settings| {
        settings.durability.persistence = Some(Persistence::Snapshots);
        settings.durability.save = "1 1".parse().expect("a rule");
    });
    net.ask(0, set(1, 5));
    net.disk = Device::Full;
    net.run(3);
    assert!(net.exited.is_empty());
    net.disk = Device::Works;
    net.run(1);
    net.nodes[0].files = super::server::persistence::Files::new(LocalTime(net.now));
    net.ask(0, set(1, 6));
    assert_eq!(net.exited, [1]);
}

#[test]
fn a_pause_without_a_mode_holds_every_command_back() {
    let mut net = Net::new(1, |_| {});
    net.ask(0, set(1, 5));
    net.ask(0, Command::ClientPauseAll(Duration::from_secs(1)));
    let (reader, sentinel) = (net.client(0), net.client(0));
    assert_eq!((net.say(0, reader, get(1)), net.say(0, sentinel, Command::Ping)), (Vec::new(), Vec::new()));
    net.run(2);
    assert_eq!(replies(core::mem::take(&mut net.heard)), [value(5), Reply::Pong]);
}

#[test]
fn a_primary_that_offered_its_role_stays_a_replica_until_the_target_answers_or_somebody_aborts() {
    let failover = |to, force, seconds, abort| Command::Failover {
        to,
        force,
        timeout: Duration::from_secs(seconds),
        abort,
    };
    let refused = |reply: Reply| matches!(reply, Reply::Error(Error::Other(_)));
    let mut net = Net::new(2, |_| {});
    assert!(refused(net.ask(0, failover(None, true, 1, false))), "FORCE needs a target");
    assert!(refused(net.ask(0, failover(Some(addr(1)), true, 0, false))), "and a time limit");
    // The target is frozen: what is said to it is lost.
    net.frozen = Some(1);
    assert_eq!(net.ask(0, failover(Some(addr(1)), true, 2, false)), Reply::Ok);
    net.run(30);
    assert!(!net.nodes[0].is_primary());
    assert!(refused(net.ask(0, Command::ReplicaOf(None))), "REPLICAOF waits for the end");
    assert_eq!(net.ask(0, failover(None, false, 0, true)), Reply::Ok);
    assert!(net.nodes[0].is_primary());
    assert_eq!(net.ask(0, set(1, 5)), Reply::Ok);
}

/// Real primaries have databases and commands that we do not.
#[test]
fn a_replica_applies_what_it_understands_of_its_own_database_or_follows_no_more() {
    let mut net = Net::new(2, |_| {});
    let link = net.ends.iter().find(|(end, other)| end.0 == 1 && other.0 == 0).map(|(end, _)| end.1);
    let link = link.expect("it follows");
    let words = |text: &str| Command::Other(text.split(' ').map(|word| word.as_bytes().into()).collect());
    let tell = |command| {
        net.messages.push_back(((1, link), Message::Stream { command: Arc::new(command), bytes: 10 }))
    };
    [words("MSET k1 5 k2 6"), Command::Select(3), set(1, 9), Command::Select(0), set(3, 7)]
        .into_iter()
        .for_each(tell);
    net.deliver();
    assert_eq!([1, 2, 3].map(|key| net.ask(1, get(key))), [value(5), value(6), value(7)]);
    net.messages
        .push_back(((1, link), Message::Stream { command: Arc::new(words("RENAME k1 k9")), bytes: 10 }));
    net.run(5);
    assert_ne!(net.nodes[1].link_state(), Some(super::wire::info::LinkState::Connected));
}
