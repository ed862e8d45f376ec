//! raft-rs with its store in memory, as servers of a drill.

use firedrill::own::{Env, Failure, Key, Op, Outcome, Value, net::UdpSocket};
use protobuf::Message as _;
use raft::{Config, RawNode, StateRole, prelude::Message, storage::MemStorage};
use std::{cell::RefCell, collections::BTreeMap, io, rc::Rc, time::Duration};
use tokio::{sync::oneshot, task::spawn_local, time::Instant, time::timeout_at};

struct Server {
    raft: RawNode<MemStorage>,
    lists: BTreeMap<Key, Vec<Value>>,
    /// Clients, by the index and term of the entries that they wait for.
    waiting: BTreeMap<(u64, u64), oneshot::Sender<Outcome>>,
}

impl Server {
    /// Do what raft-rs asks for, and return what is to be sent. There are no snapshots, because the log is never cut.
    fn go_on(&mut self) -> Vec<Message> {
        let store = self.raft.store().clone();
        let mut messages = Vec::new();
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            store.wl().append(ready.entries()).expect("memory does not fail");
            ready.hs().into_iter().for_each(|state| store.wl().set_hardstate(state.clone()));
            messages.extend([ready.take_messages(), ready.take_persisted_messages()].concat());
            let committed = ready.take_committed_entries();
            let mut rest = self.raft.advance(ready);
            messages.append(&mut rest.take_messages());
            for entry in [committed, rest.take_committed_entries()].concat() {
                // A new leader begins with an empty entry.
                let Ok(op) = serde_json::from_slice(&entry.data) else { continue };
                let outcome = self.answer(op);
                _ = self.waiting.remove(&(entry.index, entry.term)).map(|client| client.send(outcome));
            }
            self.raft.advance_apply();
        }
        messages
    }

    fn answer(&mut self, op: Op) -> Outcome {
        match op {
            Op::Append { key, value, .. } => self.lists.entry(key).or_default().push(value),
            Op::Read { key } | Op::ReadAt { key, .. } => {
                return Outcome::List(self.lists.entry(key).or_default().as_slice().into());
            }
            _ => return Outcome::Fail(Failure::Rejected),
        }
        Outcome::Done
    }

    /// Reads go through the log as writes do, except the final ones of a drill.
    fn ask(&mut self, op: Op) -> oneshot::Receiver<Outcome> {
        let (client, outcome) = oneshot::channel();
        let data = serde_json::to_vec(&op).expect("it can be written");
        if let Op::ReadAt { .. } = op {
            _ = client.send(self.answer(op));
        } else if self.raft.raft.state == StateRole::Leader && self.raft.propose(vec![], data).is_ok() {
            self.waiting.insert((self.raft.raft.raft_log.last_index(), self.raft.raft.term), client);
        } else {
            _ = client.send(Outcome::Fail(Failure::NotPrimary));
        }
        outcome
    }
}

/// A server. Its log survives a crash, as on a disk on which all is synced.
pub async fn serve(env: Env) -> io::Result<()> {
    let all = 1..=env.servers().len() as u64;
    let store = env.keep(|| MemStorage::new_with_conf_state((Vec::from_iter(all), vec![])));
    let config = Config { check_quorum: true, pre_vote: true, ..Config::new(env.number() as u64 + 1) };
    let raft = RawNode::new(&config, (*store).clone(), &slog::Logger::root(slog::Discard, slog::o!()));
    let raft = raft.map_err(io::Error::other)?;
    let (lists, waiting) = Default::default();
    let server = Rc::new(RefCell::new(Server { raft, lists, waiting }));
    spawn_local(run(env.clone(), server.clone()));
    env.serve(move |op| {
        let asked = server.borrow_mut().ask(op);
        async { asked.await.unwrap_or(Outcome::Unknown(Failure::Disconnected)) }
    })
    .await
}

/// Receive messages, with a tick every 20 ms: a follower waits for 0.4 to 0.8 s before it campaigns.
async fn run(env: Env, server: Rc<RefCell<Server>>) -> io::Result<()> {
    let socket = UdpSocket::bind(env.address()).await?;
    let mut buffer = vec![0; 65_507];
    let mut next = Instant::now();
    loop {
        let received = timeout_at(next, socket.recv(&mut buffer)).await;
        let mut server = server.borrow_mut();
        if let Ok(length) = received {
            _ = server.raft.step(Message::parse_from_bytes(&buffer[..length?])?);
        } else {
            server.raft.tick();
            next += Duration::from_millis(20);
        }
        for message in server.go_on() {
            socket.try_send_to(&message.write_to_bytes()?, env.servers()[message.to as usize - 1].1)?;
        }
        env.announce_leader(server.raft.raft.state == StateRole::Leader);
    }
}
