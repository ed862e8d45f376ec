//! Executes the effects of one built-in client on the simulated network or through a real engine, and reports what happens to its sockets.

use super::journaled::JournaledClient;
use crate::real_time::{Order, Ticket};
use crate::world::real_time::RealTime;
use crate::world::{Shared, models};
use firedrill_clients::{Address, ConnectionId, Effect, Event, Failure, Protocol, Reply, Topic};
use firedrill_contract::LookedUp;
use firedrill_simulator::shared::net::{Net, Options, SocketId};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

#[derive(Clone)]
pub(super) struct Driver {
    pub(super) client: JournaledClient,
    /// The node on whose machine the client runs, and the owner of its sockets.
    node: usize,
    owner: u16,
    user_timeout: Option<Duration>,
    links: BTreeMap<ConnectionId, Link>,
    pub(super) planned_wake: Option<u64>,
    last_used: Option<ConnectionId>,
    /// The address to which it has last sent anything, if [`Driver::note_peer`] was called then.
    pub(super) last_peer: Option<SocketAddr>,
    /// The sockets of closed connections that await the answer to their farewell.
    pub(super) leaving: Vec<SocketId>,
    /// All its connections go to this address, without a lookup.
    pub(super) fixed_address: Option<SocketAddr>,
    /// The last inquiry for which the client has connected itself, and when it began to.
    own_inquiry: Option<(Inquiry, u64)>,
}

/// A question of the search for the primary, with the address to which the server's name has led.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::world) struct Inquiry {
    pub(super) to: SocketAddr,
    pub(super) topic: Topic,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Socket {
    Simulated(SocketId),
    Real(Ticket),
}

#[derive(Clone)]
struct Link {
    socket: Socket,
    server: Address,
    stage: Stage,
    /// The question that a scout may answer in the place of this connection.
    topic: Option<Topic>,
    /// The bytes that the socket has not taken yet.
    output: Vec<u8>,
}

#[derive(Clone)]
enum Stage {
    /// The lookup of the name ends at this time, with an address or without one.
    Resolving(u64, Option<SocketAddr>),
    /// The world has yet to decide whether a scout answers.
    Inquiring(Inquiry),
    AwaitingScout(Inquiry),
    Connecting,
    Open,
    Ended,
}

/// What a call of [`Driver::advance`] has brought.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) answer: Option<Result<Reply, Failure>>,
    pub(super) has_sent: bool,
    /// An inquiry that waits for [`Driver::end_inquiry`], with the server as the client names it.
    pub(super) inquiry: Option<(Inquiry, Address)>,
    /// The inquiries that a scout could answer next time, each with the time that the client's own login and question took.
    pub(super) suggestions: Vec<(Inquiry, u64)>,
    /// A time at which the client must go on, and which no earlier call has returned.
    pub(super) wake_at: Option<u64>,
}

impl Driver {
    pub(super) fn new(
        client: JournaledClient,
        (node, owner): (usize, u16),
        user_timeout: Option<Duration>,
    ) -> Driver {
        Driver {
            client,
            node,
            owner,
            user_timeout,
            links: BTreeMap::new(),
            planned_wake: None,
            last_used: None,
            last_peer: None,
            leaving: Vec::new(),
            fixed_address: None,
            own_inquiry: None,
        }
    }

    pub(super) fn has(&self, socket: Socket) -> bool {
        self.links.values().any(|link| link.socket == socket)
    }

    /// The server that a client with an open request waits for.
    pub(super) fn awaited(&self) -> Option<&Address> {
        Some(&self.links.get(&self.last_used?)?.server)
    }

    /// Keeps the address of the connection in use, which may be closed by the time of the answer.
    pub(super) fn note_peer(&mut self, world: &Shared) {
        if let Some(Socket::Simulated(socket)) =
            self.last_used.and_then(|id| Some(self.links.get(&id)?.socket))
        {
            self.last_peer = world.linux.net.peer_address(socket).or(self.last_peer);
        }
    }

    /// Gives a waiting client a scout's answer, or else lets it connect. Returns whether the client was waiting for this inquiry.
    pub(super) fn end_inquiry(&mut self, inquiry: Inquiry, answer: Option<Event<'_>>, now: u64) -> bool {
        let is_waiting = |link: &Link| matches!(link.stage, Stage::AwaitingScout(own) if own == inquiry);
        let Some((id, link)) = self.links.iter_mut().find(|(_, link)| is_waiting(link)) else { return false };
        if let Some(event) = answer {
            link.stage = Stage::Ended;
            self.client.deliver(*id, event);
        } else {
            link.stage = Stage::Resolving(now, Some(inquiry.to));
            self.own_inquiry = Some((inquiry, now));
        }
        true
    }

    pub(super) fn advance(&mut self, world: &mut Shared) -> Progress {
        let now = world.linux.now();
        let mut progress = Progress::default();
        loop {
            for (id, link) in &mut self.links {
                if let Err(why) = link.serve(world, now, &mut |event| self.client.deliver(*id, event)) {
                    link.stage = Stage::Ended;
                    self.client.deliver(*id, Event::Ended(why));
                }
            }
            let (answer, effects) = self.client.poll(Duration::from_nanos(now));
            progress.answer = progress.answer.or(answer);
            if effects.is_empty() {
                break;
            }
            progress.has_sent |= effects.iter().any(|effect| matches!(effect, Effect::Send(..)));
            effects.into_iter().for_each(|effect| self.execute(world, effect, &mut progress));
        }
        for link in self.links.values_mut() {
            if let Stage::Inquiring(inquiry) = link.stage {
                link.stage = Stage::AwaitingScout(inquiry);
                progress.inquiry = Some((inquiry, link.server.clone()));
            }
        }
        let lookups = self.links.values().filter_map(|link| match link.stage {
            Stage::Resolving(until, _) => Some(until),
            _ => None,
        });
        let next = lookups.chain(self.client.state().wake_at().map(|at| at.as_nanos() as u64)).min();
        progress.wake_at = None;
        if next.is_some() && next != self.planned_wake {
            self.planned_wake = next;
            progress.wake_at = next;
        }
        progress
    }

    fn execute(&mut self, world: &mut Shared, effect: Effect, progress: &mut Progress) {
        match effect {
            Effect::Connect(id, to) => {
                let (socket, stage) = self.open(world, &to);
                self.links.insert(id, Link { socket, server: to, stage, topic: None, output: Vec::new() });
                self.last_used = Some(id);
            }
            Effect::Send(id, bytes) => {
                self.last_used = Some(id);
                self.links.get_mut(&id).into_iter().for_each(|link| link.output.extend(&bytes))
            }
            Effect::Inquire(id, topic) => {
                self.own_inquiry = None;
                self.links.entry(id).and_modify(|link| link.topic = Some(topic));
            }
            Effect::SuggestScout => {
                let now = world.linux.now();
                progress
                    .suggestions
                    .extend(self.own_inquiry.take().map(|(inquiry, since)| (inquiry, now - since)));
            }
            Effect::Close(id) => {
                let link = self.links.remove(&id);
                self.leaving.extend(link.and_then(|link| link.close(world, awaits_answer(&self.client))));
            }
        }
    }

    fn open(&self, world: &mut Shared, to: &Address) -> (Socket, Stage) {
        if let Some(real) = &mut world.real_time {
            let client = Some(self.node).filter(|node| !world.containers.contains_key(node));
            return (Socket::Real(real.connect(client, to.clone())), Stage::Connecting);
        }
        let stage = match self.fixed_address {
            Some(address) => Stage::Resolving(0, Some(address)),
            None => resolve(world, self.node, to),
        };
        let net = &mut world.linux.net;
        let socket = net.tcp_socket(world.members[self.node].host, self.owner);
        net.set_options(
            socket,
            Options { no_delay: true, user_timeout: self.user_timeout, ..Options::default() },
        );
        (Socket::Simulated(socket), stage)
    }

    /// Returns the sockets that await the answer to their farewell.
    pub(super) fn close(mut self, world: &mut Shared) -> Vec<SocketId> {
        let awaits_answer = awaits_answer(&self.client);
        for effect in self.client.close() {
            if let Effect::Send(id, farewell) = effect
                && let Some(link) = self.links.get_mut(&id)
            {
                link.output.extend(&farewell);
            }
        }
        self.links.into_values().filter_map(|link| link.close(world, awaits_answer)).collect()
    }
}

/// ZooKeeper logs an error if a connection ends before it has answered `closeSession`.
fn awaits_answer(client: &JournaledClient) -> bool {
    matches!(client.settings().protocol, Protocol::Zookeeper { .. })
}

/// Closes the sockets whose farewell has been answered, or whose connection has ended.
pub(super) fn close_answered(net: &mut Net, leaving: &mut Vec<SocketId>) {
    leaving.retain(|socket| {
        let is_waiting = net.receive(*socket).is_err_and(|why| why == ErrorKind::WouldBlock);
        if !is_waiting {
            net.consume(*socket, usize::MAX);
            net.close(*socket);
        }
        is_waiting
    });
}

/// Looks a name up as a program on that machine would. The name of a process also leads to its machine.
fn resolve(world: &mut Shared, node: usize, Address { host, port }: &Address) -> Stage {
    let host = if host == "localhost" { &"127.0.0.1".to_owned() } else { host };
    if let Ok(ip) = host.parse::<IpAddr>() {
        return Stage::Resolving(0, Some((ip, *port).into()));
    }
    if host.eq_ignore_ascii_case("localhost") {
        return Stage::Resolving(0, Some((Ipv4Addr::LOCALHOST, *port).into()));
    }
    let (ip, took) = if world.pods.is_some() {
        world.cluster_address(world.members[node].host, host)
    } else {
        let (ip, delay) = look_up_outside_kubernetes(world, node, host);
        (ip, if ip.is_some() { delay } else { delay + world.failed_lookup_time() })
    };
    Stage::Resolving(world.linux.now() + took.as_nanos() as u64, ip.map(|ip| (ip, *port).into()))
}

/// Returns the address of a name, and the delay that faults add to its lookup.
fn look_up_outside_kubernetes(world: &Shared, node: usize, name: &str) -> (Option<Ipv4Addr>, Duration) {
    let asker = world.members[node].host;
    if !world.containers.is_empty() {
        let (addresses, delay) = world.container_addresses(asker, name);
        return (addresses.get(node % addresses.len().max(1)).copied(), delay);
    }
    let LookedUp { ip, took } = models::look_up(world, node, name);
    let is_answered = world.names.outage_of(asker) == (false, false);
    let process = || {
        let at = world.members.iter().position(|member| member.name == name)?;
        (is_answered && !world.names.known().0.contains(name)).then(|| world.ip_of(at))
    };
    (ip.or_else(process), took)
}

impl Link {
    /// Takes the connection as far as it can go now. An error ends it.
    fn serve(
        &mut self,
        world: &mut Shared,
        now: u64,
        notify: &mut dyn FnMut(Event<'_>),
    ) -> Result<(), ErrorKind> {
        let (socket, net) = match self.socket {
            Socket::Simulated(socket) => (socket, &mut world.linux.net),
            Socket::Real(ticket) => return self.serve_in_real_time(world.real_time(), ticket, notify),
        };
        if let Stage::Resolving(until, address) = self.stage
            && until <= now
        {
            let to = address.ok_or(ErrorKind::NotFound)?;
            if let Some(topic) = self.topic.take() {
                self.stage = Stage::Inquiring(Inquiry { to, topic });
                return Ok(());
            }
            net.connect(socket, to)?;
            self.stage = Stage::Connecting;
        }
        if matches!(self.stage, Stage::Connecting) && unless_blocked(net.connected(socket))?.is_some() {
            self.stage = Stage::Open;
            notify(Event::Connected);
        }
        if !matches!(self.stage, Stage::Open) {
            return Ok(());
        }
        while let Some(bytes) = unless_blocked(net.receive(socket))? {
            if bytes.is_empty() {
                return Err(ErrorKind::UnexpectedEof);
            }
            notify(Event::Received(bytes));
            net.consume(socket, usize::MAX);
        }
        self.flush(net, socket)
    }

    fn serve_in_real_time(
        &mut self,
        real: &mut RealTime,
        ticket: Ticket,
        notify: &mut dyn FnMut(Event<'_>),
    ) -> Result<(), ErrorKind> {
        let Some(stream) = real.streams.get_mut(&ticket) else { return Ok(()) };
        if stream.is_connected && matches!(self.stage, Stage::Connecting) {
            self.stage = Stage::Open;
            notify(Event::Connected);
        }
        if !stream.input.is_empty() {
            notify(Event::Received(&std::mem::take(&mut stream.input)));
        }
        stream.end.take().map_or(Ok(()), Err)?;
        self.flush_in_real_time(real, ticket);
        Ok(())
    }

    fn flush(&mut self, net: &mut Net, socket: SocketId) -> Result<(), ErrorKind> {
        if !self.output.is_empty() {
            let taken = unless_blocked(net.send(socket, &self.output))?;
            self.output.drain(..taken.unwrap_or(0));
        }
        Ok(())
    }

    fn flush_in_real_time(&mut self, real: &mut RealTime, ticket: Ticket) {
        if matches!(self.stage, Stage::Open) && !self.output.is_empty() {
            real.engine.order(Order::Send(ticket, std::mem::take(&mut self.output)));
        }
    }

    /// Returns the socket if it stays open for the answer to a farewell.
    fn close(mut self, world: &mut Shared, awaits_answer: bool) -> Option<SocketId> {
        match self.socket {
            Socket::Simulated(socket) => {
                let has_farewell = matches!(self.stage, Stage::Open) && !self.output.is_empty();
                // A farewell that cannot be sent is of no consequence.
                if self.flush(&mut world.linux.net, socket).is_ok() && has_farewell && awaits_answer {
                    return Some(socket);
                }
                world.linux.net.close(socket);
            }
            Socket::Real(ticket) => {
                self.flush_in_real_time(world.real_time(), ticket);
                world.real_time().close(ticket);
            }
        }
        None
    }
}

fn unless_blocked<T>(result: Result<T, ErrorKind>) -> Result<Option<T>, ErrorKind> {
    match result {
        Err(ErrorKind::WouldBlock) => Ok(None),
        other => other.map(Some),
    }
}
