//! Passes the orders of the world to the agents and the containers of a started project, and collects their events.

use crate::docker::agent::{self, Agent, Bytes, End, Place, Replies, Reply};
use crate::docker::members::{Job, Member, exec};
use crate::docker::project::Project;
use crate::docker::{Result, locked};
use crate::real_time::{ContainerEngine, EngineEvent, Order, Ticket};
use crate::{Command, Running};
use firedrill_clients::Address;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Shutdown};
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const CLEAN_UP_WITHIN: Duration = Duration::from_secs(20);

/// A started project. Dropping it removes all that it has created.
pub struct Engine {
    project: Arc<Project>,
    began: Instant,
    sender: Sender<EngineEvent>,
    receiver: Receiver<EngineEvent>,
    events: UnixStream,
    observer: Agent,
    /// The observer confirms here that it has removed the copies.
    observer_done: Receiver<()>,
    clients: BTreeMap<usize, Agent>,
    members: Vec<(Sender<Job>, JoinHandle<()>)>,
    /// The client of each connection.
    connections: BTreeMap<Ticket, Option<usize>>,
    cuts: BTreeSet<(usize, usize)>,
    /// The addresses that each node was last told to block.
    blocked: BTreeMap<usize, BTreeSet<Ipv4Addr>>,
}

/// Turns the replies of an agent into events, until it ends. The returned channel gets its confirmations.
fn pass_on(mut replies: Replies, sender: Sender<EngineEvent>) -> Receiver<()> {
    let (done, confirmations) = mpsc::channel();
    std::thread::spawn(move || {
        let failure = loop {
            let next = match replies.next() {
                Ok(Reply::Connected(ticket, peer)) => EngineEvent::Connected(ticket, peer),
                Ok(Reply::Received(ticket, bytes)) => EngineEvent::Received(ticket, bytes.to_vec()),
                Ok(Reply::Closed(ticket, End::Orderly)) => {
                    EngineEvent::Closed(ticket, ErrorKind::UnexpectedEof)
                }
                Ok(Reply::Closed(ticket, End::UnknownName)) => {
                    EngineEvent::Closed(ticket, ErrorKind::NotFound)
                }
                Ok(Reply::Closed(ticket, End::Errno(code))) => {
                    EngineEvent::Closed(ticket, io::Error::from_raw_os_error(code).kind())
                }
                Ok(Reply::Done(Ok(())) | Reply::Ports(_)) => {
                    let _ = done.send(());
                    continue;
                }
                Ok(Reply::Done(Err(why))) | Err(why) => break why,
            };
            let _ = sender.send(next);
        };
        let _ = sender.send(EngineEvent::Failed(failure));
    });
    confirmations
}

impl Engine {
    pub(crate) fn new(
        project: Arc<Project>,
        (observer, replies): (Agent, Replies),
        events: UnixStream,
        (sender, receiver): (Sender<EngineEvent>, Receiver<EngineEvent>),
    ) -> Engine {
        let observer_done = pass_on(replies, sender.clone());
        let (clients, members, connections, cuts, blocked) = Default::default();
        Engine {
            project,
            began: Instant::now(),
            sender,
            receiver,
            events,
            observer,
            observer_done,
            clients,
            members,
            connections,
            cuts,
            blocked,
        }
    }

    /// The clients join last, so that the containers get the addresses that they would get without them.
    pub(crate) fn add_clients(&mut self, networks: &[String], count: usize) -> Result<()> {
        let project = &self.project;
        let first = self.project.containers.len();
        project.launcher.admit(&self.observer, networks)?;
        for node in first..first + count {
            let (agent, replies) = project.launcher.start(&Place::Client(networks))?;
            pass_on(replies, self.sender.clone());
            let inspected = project.api.inspect(&agent.id)?;
            locked(&project.known).see_addresses(node, &inspected);
            self.clients.insert(node, agent);
            firedrill_simulator::activity::leave_if_stopped();
        }
        // The observer counts as a further node, so that a container which loses power sends it nothing either.
        let inspected = project.api.inspect(&self.observer.id)?;
        locked(&project.known).see_addresses(first + count, &inspected);
        for node in 0..first {
            let (jobs, queue) = mpsc::channel();
            let project = project.clone();
            let sender = self.sender.clone();
            self.members
                .push((jobs, std::thread::spawn(move || Member::serve(project, node, &queue, &sender))));
        }
        self.began = Instant::now();
        Ok(())
    }

    /// The address of each container that has had one.
    pub fn addresses(&self) -> Vec<Option<Ipv4Addr>> {
        let known = locked(&self.project.known);
        (0..self.members.len()).map(|node| known.address(node)).collect()
    }

    /// The releases of the engine and of Compose.
    pub fn releases(&self) -> &str {
        &self.project.releases
    }

    fn submit(&self, node: usize, job: Job) {
        let _ = self.members[node].0.send(job);
    }

    fn send(&self, ticket: Ticket, order: &agent::Order) {
        if let Some(client) = self.connections.get(&ticket) {
            client.and_then(|node| self.clients.get(&node)).unwrap_or(&self.observer).send(order);
        }
    }

    /// Docker knows a replica by the name of its container, and one that shares another's network by no name of its own.
    fn name_in_docker(&self, host: String) -> String {
        let node = self.project.containers.iter().position(|it| it.node == host);
        node.map_or(host, |node| locked(&self.project.known).names[node].clone())
    }

    /// Brings the agents up to date after a change of the cuts or of an address.
    fn apply_cuts(&mut self) {
        let mut wanted = BTreeMap::from_iter(self.blocked.keys().map(|node| (*node, BTreeSet::new())));
        let known = locked(&self.project.known);
        for (from, to) in &self.cuts {
            let own = known.addresses.get(to).into_iter().flat_map(BTreeMap::values);
            wanted
                .entry(*from)
                .or_default()
                .extend(own.filter(|address| known.holders.get(address) == Some(to)));
        }
        drop(known);
        for (node, peers) in wanted.iter().filter(|(node, peers)| self.blocked.get(node) != Some(peers)) {
            match self.clients.get(node) {
                Some(client) => client.send(&agent::Order::Block(peers.clone())),
                None => self.submit(*node, Job::Block(peers.clone())),
            }
        }
        wanted.retain(|_, peers| !peers.is_empty());
        self.blocked = wanted;
    }

    fn exec_in_background(&self, ticket: Ticket, node: usize, command: Command) {
        let api = self.project.api.clone();
        let sender = self.sender.clone();
        let id = locked(&self.project.known).ids.get(node).cloned().unwrap_or_default();
        std::thread::spawn(move || {
            let code = exec(&api, &id, &command, &mut |is_error, bytes| {
                _ = sender.send(EngineEvent::CommandPrinted { ticket, is_error, bytes })
            });
            let _ = sender.send(EngineEvent::CommandEnded(ticket, code));
        });
    }
}

impl ContainerEngine for Engine {
    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    fn order(&mut self, order: Order) {
        match order {
            Order::Connect(ticket, client, Address { host, port }) => {
                self.connections.insert(ticket, client);
                self.send(ticket, &agent::Order::Connect(ticket, self.name_in_docker(host), port));
            }
            Order::Send(ticket, bytes) => self.send(ticket, &agent::Order::Send(ticket, Bytes::new(&bytes))),
            Order::Close(ticket) => {
                self.send(ticket, &agent::Order::Close(ticket));
                self.connections.remove(&ticket);
            }
            Order::Exec(ticket, node, command) => self.exec_in_background(ticket, node, command),
            Order::Start(node) => self.submit(node, Job::Start),
            Order::Replace(node) => self.submit(node, Job::Replace),
            Order::Stop(node) => self.submit(node, Job::Stop),
            Order::Kill(node) => self.submit(node, Job::Kill(BTreeSet::new())),
            Order::KillSilently(node) => {
                let peers = locked(&self.project.known)
                    .holders
                    .iter()
                    .filter(|(_, it)| **it != node)
                    .map(|(ip, _)| *ip)
                    .collect();
                self.submit(node, Job::Kill(peers));
            }
            Order::Pause(node) => self.submit(node, Job::Pause),
            Order::Resume(node) => self.submit(node, Job::Resume),
            Order::Cut(cuts) => {
                self.cuts = cuts;
                self.apply_cuts();
            }
        }
    }

    fn next(&mut self, until: Duration) -> Option<EngineEvent> {
        let event = self.receiver.recv_timeout(until.saturating_sub(self.now())).ok()?;
        if let EngineEvent::Started(node, _) = event {
            self.submit(node, Job::ForgetAgent);
            self.blocked.remove(&node);
            self.apply_cuts();
        }
        Some(event)
    }

    fn running(&mut self, node: usize) -> Vec<Running> {
        let (answer, ports) = mpsc::channel();
        self.submit(node, Job::ListPorts(answer));
        let Ok(ports) = ports.recv() else { return Vec::new() };
        let mut processes = self.project.containers[node].processes.clone();
        processes
            .iter_mut()
            .for_each(|process| process.listens.retain(|address| ports.contains(&address.port())));
        processes
    }

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>> {
        let id = locked(&self.project.known).ids[node].clone();
        let mut content = Vec::new();
        let code = exec(&self.project.api, &id, &Command::new(["cat", "--", path]), &mut |_, bytes| {
            content.extend(bytes)
        });
        (code == 0).then_some(content)
    }

    fn holder_of(&self, address: Ipv4Addr) -> Option<usize> {
        locked(&self.project.known).holders.get(&address).copied().filter(|node| *node < self.members.len())
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        let _ = self.events.shutdown(Shutdown::Both);
        // A member that still works could start a container after the removal.
        let threads = Vec::from_iter(self.members.drain(..).map(|(_, thread)| thread));
        threads.into_iter().for_each(|thread| _ = thread.join());
        self.clients.clear();
        self.project.remove_containers();
        self.observer.send(&agent::Order::RemoveCopies);
        let _ = self.observer_done.recv_timeout(CLEAN_UP_WITHIN);
    }
}
