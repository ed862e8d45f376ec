//! Drives a world whose containers a real engine runs. No program runs in the simulated Linux, whose clock follows the real one.

use super::{BinaryWorld, Purpose, Shared};
use crate::linux::{Event, JobId};
use crate::real_time::{ContainerEngine, EngineEvent, Order, Ticket};
use crate::{Command, Exit};
use firedrill_checkers::record::Life;
use firedrill_checkers::record::programs::NEW_ADDRESS;
use firedrill_clients::Address;
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::{Action, Data, FaultId, HostIndex};
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::time::Duration;

/// The world looks for an interrupt this often, in nanoseconds, even while nothing happens.
const TICK: u64 = 200_000_000;

pub(super) struct RealTime {
    pub(super) engine: Box<dyn ContainerEngine>,
    tickets: Ticket,
    pub(super) streams: BTreeMap<Ticket, Stream>,
    /// The bytes that each node has sent to each client.
    pub(super) carried: BTreeMap<(usize, usize), u64>,
    cuts: BTreeMap<FaultId, Vec<(usize, usize)>>,
    /// The address of each container's last start.
    addresses: BTreeMap<usize, Ipv4Addr>,
}

/// The events of one connection that its user has not taken yet.
#[derive(Default)]
pub(super) struct Stream {
    client: Option<usize>,
    server: Option<usize>,
    pub(super) is_connected: bool,
    pub(super) input: Vec<u8>,
    pub(super) end: Option<ErrorKind>,
}

impl RealTime {
    pub(super) fn new(engine: Box<dyn ContainerEngine>) -> RealTime {
        let (streams, carried, cuts, addresses) = Default::default();
        RealTime { engine, tickets: 0, streams, carried, cuts, addresses }
    }

    pub(super) fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        self.tickets
    }

    pub(super) fn connect(&mut self, client: Option<usize>, to: Address) -> Ticket {
        let ticket = self.ticket();
        self.streams.insert(ticket, Stream { client, ..Stream::default() });
        self.engine.order(Order::Connect(ticket, client, to));
        ticket
    }

    pub(super) fn close(&mut self, ticket: Ticket) {
        self.streams.remove(&ticket);
        self.engine.order(Order::Close(ticket));
    }

    fn apply_cuts(&mut self) {
        let all: BTreeSet<(usize, usize)> = self.cuts.values().flatten().copied().collect();
        self.engine.order(Order::Cut(all));
    }
}

impl Shared {
    pub(super) fn real_time(&mut self) -> &mut RealTime {
        self.real_time.as_mut().expect("callers know that an engine runs the containers")
    }

    /// Starts a command beside the program of a node.
    pub(super) fn start_command(&mut self, node: usize, command: &Command) -> std::io::Result<JobId> {
        let Some(real) = &mut self.real_time else { return self.linux.start_job(node, command, false) };
        let ticket = real.ticket();
        real.engine.order(Order::Exec(ticket, node, command.clone()));
        Ok(JobId::of_engine(ticket))
    }

    /// The address at which a monitor finds its node. The layout keeps the first address of a real container.
    pub(super) fn present_ip(&self, node: usize) -> Ipv4Addr {
        let of_engine = self.real_time.as_ref().and_then(|real| real.addresses.get(&node));
        of_engine.copied().unwrap_or_else(|| self.ip_of(node))
    }

    fn nodes_on(&self, host: HostIndex) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(move |node| self.members[*node].host == host)
    }
}

impl BinaryWorld {
    /// Performs a task that is due, or waits for an event of the engine.
    pub(super) fn step_in_real_time(&mut self, alarm: Option<u64>) {
        let now = self.follow_real_clock();
        let next_task = self.next_task();
        if next_task.is_some_and(|at| at <= now) {
            let (_, task) = self.tasks.pop_first().expect("one is due");
            return self.perform(task);
        }
        let until = next_task.into_iter().chain(alarm).fold(now + TICK, u64::min);
        let event = self.shared.real_time().engine.next(Duration::from_nanos(until));
        self.follow_real_clock();
        if let Some(event) = event {
            self.handle_engine_event(event);
        }
    }

    /// Returns `None` without an engine. Its answer takes real time, which must not count against the next request.
    pub(super) fn ask_engine<T>(&mut self, ask: impl FnOnce(&mut dyn ContainerEngine) -> T) -> Option<T> {
        let answer = ask(&mut *self.shared.real_time.as_mut()?.engine);
        self.follow_real_clock();
        Some(answer)
    }

    fn follow_real_clock(&mut self) -> u64 {
        let now = self.shared.real_time().engine.now().as_nanos() as u64;
        self.shared.linux.advance(now);
        now
    }

    fn handle_engine_event(&mut self, event: EngineEvent) {
        match event {
            EngineEvent::Started(node, address) => self.see_real_start(node, address),
            EngineEvent::Printed { node, is_error, bytes } => self.read_output(node, is_error, &bytes),
            EngineEvent::Ended { node, code, restarts } => {
                if let Some(job) = self.real(node).job {
                    self.program_ended(node, job, Exit::Code(code));
                    self.see_real_end(node, Exit::Code(code), restarts);
                }
            }
            EngineEvent::Health(node, verdict) => self.see_real_health(node, verdict),
            EngineEvent::Connected(ticket, peer) => {
                let server = self.shared.real_time().engine.holder_of(peer);
                self.change_stream(ticket, |stream| {
                    stream.is_connected = true;
                    stream.server = server;
                });
            }
            EngineEvent::Received(ticket, bytes) => {
                let real = self.shared.real_time();
                let ends = real.streams.get(&ticket).and_then(|stream| stream.server.zip(stream.client));
                ends.into_iter()
                    .for_each(|ends| *real.carried.entry(ends).or_default() += bytes.len() as u64);
                self.change_stream(ticket, |stream| stream.input.extend(bytes));
            }
            EngineEvent::Closed(ticket, why) => self.change_stream(ticket, |stream| stream.end = Some(why)),
            EngineEvent::CommandPrinted { ticket, is_error, bytes } => {
                self.handle(Event::Output { job: JobId::of_engine(ticket), is_error, bytes })
            }
            EngineEvent::CommandEnded(ticket, code) => {
                self.handle(Event::Ended { job: JobId::of_engine(ticket), exit: Exit::Code(code) })
            }
            EngineEvent::Failed(problem) => self.abandon(problem),
        }
    }

    fn see_real_start(&mut self, node: usize, address: Option<Ipv4Addr>) {
        let former = address.and_then(|address| self.shared.real_time().addresses.insert(node, address));
        self.jobs.retain(|_, purpose| !matches!(purpose, Purpose::Program(of) if *of == node));
        self.start(node, Data::Kept);
        if let Some((ip, former)) = address.zip(former).filter(|(ip, former)| ip != former) {
            let note = Observation::Note(format!("{NEW_ADDRESS}{ip} in the place of {former}"));
            self.announce(node, Shard(0), note);
        }
    }

    fn change_stream(&mut self, ticket: Ticket, change: impl FnOnce(&mut Stream)) {
        let Some(stream) = self.shared.real_time().streams.get_mut(&ticket) else { return };
        change(stream);
        match self.built_in.user_of_ticket(ticket) {
            Some(user) => self.drive(user),
            None => self.real_exchange_changed(ticket),
        }
    }

    /// Hands an action to the engine. Returns false if it concerns a client or has no effect, which the world handles as always.
    pub(super) fn inject_in_real_time(&mut self, fault: FaultId, action: &Action) -> bool {
        let container = |node: usize| Some(node).filter(|node| self.is_container(*node));
        let running = |node: usize| container(node).filter(|node| self.shared.members[*node].is_up);
        let orders: Vec<Order> = match *action {
            Action::Kill(node) => running(node.0.into()).map(Order::Kill).into_iter().collect(),
            Action::Terminate(node) => running(node.0.into()).map(Order::Stop).into_iter().collect(),
            Action::Pause { node, .. } => running(node.0.into()).map(Order::Pause).into_iter().collect(),
            Action::LoseHost(host) => {
                self.shared.nodes_on(host).filter_map(container).map(Order::KillSilently).collect()
            }
            Action::Start { node, data } => {
                let order = if data == Data::Kept { Order::Start } else { Order::Replace };
                let Some(node) = container(node.0.into()) else { return false };
                if !self.shared.members[node].is_up && !self.is_finished_job(node) {
                    self.shared.real_time().engine.order(order(node));
                }
                return true;
            }
            Action::Block(ref pairs) => {
                self.cut_in_real_time(fault, pairs);
                return true;
            }
            // The host's page cache survives a container, so there is nothing to choose.
            Action::Keep(_) => return true,
            _ => {
                self.refused.insert(fault, "Docker cannot produce this fault");
                return true;
            }
        };
        let has_orders = !orders.is_empty();
        orders.into_iter().for_each(|order| self.give_fault_order(fault, order));
        has_orders
    }

    fn cut_in_real_time(&mut self, fault: FaultId, pairs: &[(HostIndex, HostIndex)]) {
        let shared = &self.shared;
        let nodes = pairs.iter().flat_map(|(from, to)| {
            shared.nodes_on(*from).flat_map(|from| shared.nodes_on(*to).map(move |to| (from, to)))
        });
        let nodes: Vec<_> = nodes.collect();
        if !nodes.is_empty() {
            self.shared.linux.count_effect(fault);
        }
        self.shared.real_time().cuts.entry(fault).or_default().extend(nodes);
        self.shared.real_time().apply_cuts();
    }

    fn give_fault_order(&mut self, fault: FaultId, order: Order) {
        self.shared.linux.count_effect(fault);
        match order {
            Order::Kill(node) => self.end(node, Life::Killed),
            Order::KillSilently(node) => self.end(node, Life::HostLost),
            Order::Stop(node) => self.real(node).is_ending = true,
            Order::Pause(node) => {
                self.shared.linux.pause(fault, node, false);
                self.shared.announce_life(node, Life::Paused);
            }
            _ => {}
        }
        self.shared.real_time().engine.order(order);
    }

    pub(super) fn heal_in_real_time(&mut self, fault: FaultId, resumed: &[usize]) {
        let Some(real) = &mut self.shared.real_time else { return };
        if real.cuts.remove(&fault).is_some() {
            real.apply_cuts();
        }
        let containers = resumed.iter().filter(|node| self.shared.containers.contains_key(node));
        containers.for_each(|node| real.engine.order(Order::Resume(*node)));
    }
}
