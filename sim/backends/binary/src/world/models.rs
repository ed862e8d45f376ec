//! Runs models beside the real programs: the load's clients, proxies and orchestrators. They live in the supervisor, which is
//! much cheaper than a process for each, and speak to the programs in bytes through their system's codecs.

use super::dns::address_in;
use super::{Shared, owner};
use crate::linux::TimerKey;
use bytes::{Buf, BytesMut};
use firedrill_checkers::record::{Life, NodeIndex};
use firedrill_contract::{
    Closed, Cx, DiskImage, Effect, Endpoint, LocalTime, LookedUp, Node, Op, Opened, Orchestration, RequestId,
    SessionId, Signal, SocketAddrV4, Surroundings, System, Unfinished, WallTime, stream,
};
use firedrill_driver::driver::{Codec, Side, Wire};
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::kernel::process::PURPOSE_PROTOCOL;
use firedrill_simulator::shared::net::{Options, SocketId};
use firedrill_simulator::world::{Happening, Machine, Process};
use std::collections::{BTreeMap, VecDeque};
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

/// The models of a world, whatever their system. Calls about a node without a running model do nothing.
pub(super) trait Models {
    fn start(&mut self, world: &mut Shared, node: usize);
    fn stop(&mut self, world: &mut Shared, node: usize);
    fn terminate(&mut self, world: &mut Shared, node: usize);
    fn resume(&mut self, world: &mut Shared, node: usize);
    fn request(&mut self, world: &mut Shared, node: usize, request: (RequestId, Op, Duration));
    fn socket_changed(&mut self, world: &mut Shared, node: usize, socket: SocketId);
    fn timer_fired(&mut self, world: &mut Shared, number: u64);
    /// What orchestrators have asked for since the last call.
    fn take_orders(&mut self) -> Vec<(SocketAddrV4, Orchestration)>;
    fn unfinished(&self, node: usize) -> Vec<Unfinished>;
    fn reseed(&mut self, seed: u64);
    /// There is no copy if the codec of an open session has none.
    fn copy(&self) -> Option<Box<dyn Models>>;
}

pub(super) struct ModelsOf<S: System> {
    processes: Rc<[Process<S>]>,
    starts: Vec<u32>,
    running: BTreeMap<usize, Model<S>>,
    wire: Option<Rc<dyn Wire<S>>>,
    seed: u64,
    client_timeout: Option<Duration>,
    /// Whether a running model may have orders. The world asks for them after each of its steps.
    has_orders: bool,
}

/// A running model.
struct Model<S: System> {
    node: usize,
    machine: Box<dyn Machine<S>>,
    surroundings: Surroundings,
    wire: Option<Rc<dyn Wire<S>>>,
    user_timeout: Option<Duration>,
    listeners: BTreeMap<SocketId, S::Kind>,
    sessions: BTreeMap<SessionId, Session<S>>,
    by_socket: BTreeMap<SocketId, SessionId>,
    timers: BTreeMap<S::Timer, (u64, TimerKey)>,
    /// The inputs that timers will bring, by the timers' numbers.
    delayed: BTreeMap<u64, Input<S>>,
    last_number: u64,
    inbox: VecDeque<Input<S>>,
    /// The effects that it has asked for and that are not done, because it is busy.
    effects: VecDeque<Effect<S>>,
    is_busy: bool,
    has_exited: bool,
    orders: Vec<(SocketAddrV4, Orchestration)>,
}

struct Session<S: System> {
    socket: SocketId,
    is_open: bool,
    codec: Box<dyn Codec<S>>,
    input: BytesMut,
    output: BytesMut,
}

enum Input<S: System> {
    Socket(SocketId),
    Timer(S::Timer, u64),
    Request(RequestId, Op, Duration),
    Terminate,
    /// A lookup has ended, and found this address or none.
    Resolved(SessionId, Option<SocketAddrV4>),
    /// It is no longer busy.
    Free,
}

impl<S: System> ModelsOf<S> {
    pub(super) fn new(
        processes: Vec<Process<S>>,
        wire: Option<Rc<dyn Wire<S>>>,
        settings: &WorldSettings,
    ) -> Self {
        let starts = vec![0; processes.len()];
        let running = BTreeMap::new();
        ModelsOf {
            processes: processes.into(),
            starts,
            running,
            wire,
            seed: settings.seed,
            client_timeout: settings.tcp_user_timeout,
            has_orders: false,
        }
    }

    fn give(&mut self, world: &mut Shared, node: usize, input: Option<Input<S>>) {
        let Some(model) = self.running.get_mut(&node) else { return };
        model.inbox.extend(input);
        model.work(world);
        self.has_orders |= !model.orders.is_empty();
        if model.has_exited {
            self.stop(world, node);
            world.announce_life(node, Life::Exited);
        }
    }
}

impl<S: System> Models for ModelsOf<S> {
    fn copy(&self) -> Option<Box<dyn Models>> {
        let running =
            self.running.iter().map(|(node, model)| Some((*node, model.copy()?))).collect::<Option<_>>()?;
        let processes = self.processes.clone();
        let starts = self.starts.clone();
        let wire = self.wire.clone();
        Some(Box::new(ModelsOf { processes, starts, running, wire, ..*self }))
    }

    fn start(&mut self, world: &mut Shared, node: usize) {
        let process = &self.processes[node];
        self.starts[node] += 1;
        let random = stream(self.seed, PURPOSE_PROTOCOL, node as u32, self.starts[node]);
        let mut model = Model {
            node,
            machine: (process.make)(),
            surroundings: Surroundings {
                now: LocalTime(0),
                wall: WallTime(0),
                random,
                next_session: 0,
                next_token: 0,
                notes: world.notes,
            },
            wire: self.wire.clone(),
            user_timeout: if process.class.is_client() { self.client_timeout } else { None },
            listeners: BTreeMap::new(),
            sessions: BTreeMap::new(),
            by_socket: BTreeMap::new(),
            timers: BTreeMap::new(),
            delayed: BTreeMap::new(),
            // Timers of an earlier start must not be taken for this one's.
            last_number: (node as u64) << 48 | u64::from(self.starts[node]) << 36,
            inbox: VecDeque::new(),
            effects: VecDeque::new(),
            is_busy: false,
            has_exited: false,
            orders: Vec::new(),
        };
        process.listens.iter().for_each(|(port, kind)| model.listen(world, *port, *kind));
        model.step(world, |machine, cx| machine.start(cx, &DiskImage::default()));
        self.has_orders |= !model.orders.is_empty();
        self.running.insert(node, model);
    }

    fn stop(&mut self, world: &mut Shared, node: usize) {
        let Some(model) = self.running.remove(&node) else { return };
        model
            .listeners
            .keys()
            .chain(model.by_socket.keys())
            .for_each(|socket| world.linux.net.close(*socket));
    }

    fn terminate(&mut self, world: &mut Shared, node: usize) {
        self.give(world, node, Some(Input::Terminate));
    }

    fn resume(&mut self, world: &mut Shared, node: usize) {
        self.give(world, node, None);
    }

    fn request(
        &mut self,
        world: &mut Shared,
        node: usize,
        (request, op, deadline): (RequestId, Op, Duration),
    ) {
        self.give(world, node, Some(Input::Request(request, op, deadline)));
    }

    fn socket_changed(&mut self, world: &mut Shared, node: usize, socket: SocketId) {
        self.give(world, node, Some(Input::Socket(socket)));
    }

    fn timer_fired(&mut self, world: &mut Shared, number: u64) {
        let node = (number >> 48) as usize;
        let Some(model) = self.running.get_mut(&node) else { return };
        match model.delayed.remove(&number) {
            Some(Input::Free) => model.is_busy = false,
            input => model.inbox.extend(input),
        }
        self.give(world, node, None);
    }

    fn take_orders(&mut self) -> Vec<(SocketAddrV4, Orchestration)> {
        if !std::mem::take(&mut self.has_orders) {
            return Vec::new();
        }
        self.running.values_mut().flat_map(|model| std::mem::take(&mut model.orders)).collect()
    }

    fn unfinished(&self, node: usize) -> Vec<Unfinished> {
        self.running.get(&node).map(|model| model.machine.unfinished()).unwrap_or_default()
    }

    fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        for (node, model) in &mut self.running {
            model.surroundings.random = stream(seed, PURPOSE_PROTOCOL, *node as u32, self.starts[*node]);
        }
    }
}

impl<S: System> Input<S> {
    fn copy(&self) -> Input<S> {
        match self {
            Input::Socket(socket) => Input::Socket(*socket),
            Input::Timer(timer, number) => Input::Timer(*timer, *number),
            Input::Request(id, op, deadline) => Input::Request(*id, op.clone(), *deadline),
            Input::Terminate => Input::Terminate,
            Input::Resolved(session, address) => Input::Resolved(*session, *address),
            Input::Free => Input::Free,
        }
    }
}

impl<S: System> Model<S> {
    /// There is no copy while effects wait, which they do only in a model that is busy or paused.
    fn copy(&self) -> Option<Model<S>> {
        let session = |(id, it): (&SessionId, &Session<S>)| {
            Some((
                *id,
                Session {
                    codec: it.codec.copy()?,
                    input: it.input.clone(),
                    output: it.output.clone(),
                    ..*it
                },
            ))
        };
        Some(Model {
            effects: self.effects.is_empty().then(VecDeque::new)?,
            sessions: self.sessions.iter().map(session).collect::<Option<_>>()?,
            delayed: self.delayed.iter().map(|(number, input)| (*number, input.copy())).collect(),
            inbox: self.inbox.iter().map(Input::copy).collect(),
            machine: self.machine.clone(),
            surroundings: self.surroundings.clone(),
            wire: self.wire.clone(),
            listeners: self.listeners.clone(),
            by_socket: self.by_socket.clone(),
            timers: self.timers.clone(),
            orders: self.orders.clone(),
            ..*self
        })
    }
}

/// Inputs and steps.
impl<S: System> Model<S> {
    /// Handles what waits, unless the model is paused or busy.
    fn work(&mut self, world: &mut Shared) {
        if world.linux.is_paused(self.node) {
            return world.linux.count_pause_effect(self.node);
        }
        self.execute(world);
        while self.is_free()
            && let Some(input) = self.inbox.pop_front()
        {
            match input {
                Input::Socket(socket) if self.listeners.contains_key(&socket) => self.accept(world, socket),
                Input::Socket(socket) => {
                    self.by_socket.get(&socket).copied().into_iter().for_each(|id| self.serve(world, id))
                }
                Input::Timer(timer, number)
                    if self.timers.get(&timer).is_some_and(|(set, _)| *set == number) =>
                {
                    self.timers.remove(&timer);
                    self.step(world, |machine, cx| machine.on_timer(cx, timer));
                }
                Input::Request(request, op, deadline) => {
                    self.step(world, |machine, cx| machine.on_request(cx, request, op, deadline))
                }
                Input::Terminate => self.step(world, |machine, cx| machine.on_signal(cx, Signal::Terminate)),
                Input::Resolved(id, to) => self.connect(world, id, to),
                Input::Timer(..) | Input::Free => {}
            }
        }
    }

    fn is_free(&self) -> bool {
        !self.is_busy && !self.has_exited
    }

    fn step(&mut self, world: &mut Shared, handler: impl FnOnce(&mut dyn Node<S>, &mut Cx<'_, S>)) {
        let (monotonic, wall) = world.linux.read_clocks(self.node);
        self.surroundings.now = LocalTime(monotonic / 1_000);
        self.surroundings.wall = WallTime(wall / 1_000);
        let node = self.node;
        let mut effects = Vec::new();
        let names = |name: &str| look_up(world, node, name);
        handler(self.machine.as_mut(), &mut Cx::new(&mut self.surroundings, &mut effects).with_names(&names));
        self.effects.extend(effects);
        self.execute(world);
    }

    fn execute(&mut self, world: &mut Shared) {
        let node = NodeIndex(self.node as u16);
        while self.is_free()
            && let Some(effect) = self.effects.pop_front()
        {
            match effect {
                Effect::Open { session, to, kind } => self.dial(world, session, &to, kind),
                Effect::Send { session, message } => {
                    if let Some(session) = self.sessions.get_mut(&session) {
                        session.codec.encode(message, &mut session.output);
                    }
                    // What one step sends leaves together, as a client library writes it.
                    if !matches!(self.effects.front(), Some(Effect::Send { session: next, .. }) if *next == session)
                    {
                        self.flush(world, session);
                    }
                }
                Effect::Close { session } => self.close(world, session),
                Effect::SetTimer { timer, after } => {
                    self.cancel(world, timer);
                    let set = self.delay(world, after, Input::Timer(timer, self.last_number + 1));
                    self.timers.insert(timer, set);
                }
                Effect::CancelTimer { timer } => self.cancel(world, timer),
                Effect::Complete { request, outcome, by } => {
                    world.trace("completed", self.node, &(request, &outcome));
                    world.happenings.push(Happening::Completed { node, request, outcome, by });
                }
                Effect::Observe { shard, fact } => {
                    world.happenings.push(Happening::Observed { node, shard, fact })
                }
                Effect::Busy { span } => {
                    self.is_busy = true;
                    self.delay(world, span, Input::Free);
                }
                Effect::Exit => self.has_exited = true,
                Effect::Orchestrate { target, action } => self.orders.push((target, action)),
                _ => {
                    let name = &world.members[self.node].name;
                    world.linux.report_problem(format!("the model of {name} uses a disk, datagrams or programs, which only real programs have here"));
                }
            }
        }
    }

    /// Gives the model an input later, and returns the number and the key of the timer.
    fn delay(&mut self, world: &mut Shared, span: Duration, input: Input<S>) -> (u64, TimerKey) {
        self.last_number += 1;
        self.delayed.insert(self.last_number, input);
        let due = world
            .linux
            .read_clocks(self.node)
            .0
            .saturating_add(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX));
        (self.last_number, world.linux.set_world_timer(self.node, due, self.last_number))
    }

    fn cancel(&mut self, world: &mut Shared, timer: S::Timer) {
        if let Some((number, key)) = self.timers.remove(&timer) {
            self.delayed.remove(&number);
            world.linux.cancel_timer(self.node, Some(key));
        }
    }
}

pub(super) fn look_up(world: &Shared, node: usize, name: &str) -> LookedUp {
    let host = world.members[node].host;
    let (meaning, took) = world.names.look_up(host, &world.hosts[usize::from(host.0)].zone, name);
    LookedUp { ip: address_in(meaning), took }
}

/// Sessions.
impl<S: System> Model<S> {
    fn socket(&self, world: &mut Shared) -> SocketId {
        let net = &mut world.linux.net;
        let socket = net.tcp_socket(world.members[self.node].host, owner::MODEL | self.node as u16);
        net.set_options(
            socket,
            Options {
                reuse_address: true,
                no_delay: true,
                user_timeout: self.user_timeout,
                ..Options::default()
            },
        );
        socket
    }

    fn listen(&mut self, world: &mut Shared, port: u16, kind: S::Kind) {
        let socket = self.socket(world);
        let net = &mut world.linux.net;
        match net
            .bind(socket, (Ipv4Addr::UNSPECIFIED, port).into())
            .and_then(|_| net.listen(socket, usize::MAX))
        {
            Ok(()) => _ = self.listeners.insert(socket, kind),
            Err(_) => world
                .linux
                .report_problem(format!("{} cannot listen at port {port}", world.members[self.node].name)),
        }
    }

    fn add_session(&mut self, id: SessionId, socket: SocketId, kind: S::Kind, side: Side) {
        let codec =
            self.wire.as_ref().expect("a system whose models use the network has a wire").codec(kind, side);
        self.sessions.insert(
            id,
            Session {
                socket,
                is_open: side == Side::Accepted,
                codec,
                input: BytesMut::new(),
                output: BytesMut::new(),
            },
        );
        self.by_socket.insert(socket, id);
    }

    fn accept(&mut self, world: &mut Shared, listener: SocketId) {
        let Ok(socket) = world.linux.net.accept(listener) else { return };
        let id = SessionId(self.surroundings.next_session);
        let kind = self.listeners[&listener];
        self.surroundings.next_session += 1;
        self.add_session(id, socket, kind, Side::Accepted);
        self.inbox.extend([Input::Socket(socket), Input::Socket(listener)]);
        let from = match world.linux.net.endpoints(socket) {
            Some((_, SocketAddr::V4(from))) => from,
            _ => SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0),
        };
        self.step(world, |machine, cx| machine.on_open(cx, id, Opened::Accepted { kind, from }));
    }

    fn dial(&mut self, world: &mut Shared, id: SessionId, to: &Endpoint, kind: S::Kind) {
        let socket = self.socket(world);
        self.add_session(id, socket, kind, Side::Dialled);
        let (address, took) = match to {
            Endpoint::Addr(address) => (Some(*address), Duration::ZERO),
            Endpoint::Name(name, port) => {
                let LookedUp { ip, took } = look_up(world, self.node, name);
                (ip.map(|ip| SocketAddrV4::new(ip, world.names.port(name, *port))), took)
            }
        };
        self.delay(world, took, Input::Resolved(id, address));
    }

    fn connect(&mut self, world: &mut Shared, id: SessionId, to: Option<SocketAddrV4>) {
        let Some(session) = self.sessions.get(&id) else { return };
        match to.map(|to| world.linux.net.connect(session.socket, to.into())) {
            Some(Ok(())) => {}
            Some(Err(_)) => self.end_session(world, id, Closed::Refused),
            None => self.end_session(world, id, Closed::Unresolved),
        }
    }

    /// Takes a session one step further: it opens, or gives the model one message, or ends.
    fn serve(&mut self, world: &mut Shared, id: SessionId) {
        let Some(session) = self.sessions.get_mut(&id) else { return };
        let socket = session.socket;
        let net = &mut world.linux.net;
        if !session.is_open {
            match net.connected(socket) {
                Ok(()) => session.is_open = true,
                Err(ErrorKind::WouldBlock | ErrorKind::NotConnected) => return,
                Err(error) => return self.end_session(world, id, reason(error)),
            }
            self.inbox.push_front(Input::Socket(socket));
            self.flush(world, id);
            return self.step(world, |machine, cx| machine.on_open(cx, id, Opened::Dialled));
        }
        session.input.extend_from_slice(net.unread(socket));
        net.consume(socket, usize::MAX);
        let decoded = session.codec.decode(&mut session.input, &mut session.output);
        match (decoded, matches!(&session.input[..], []) && !net.has_read_closed(socket)) {
            (Ok(Some(message)), is_drained) => {
                if !is_drained {
                    self.inbox.push_front(Input::Socket(socket));
                }
                self.step(world, |machine, cx| machine.on_message(cx, id, message));
            }
            (Ok(None), _) => match net.receive(socket) {
                Err(ErrorKind::WouldBlock) => {}
                ended => {
                    let why = ended.err().map_or(Closed::Eof, reason);
                    return self.end_session(world, id, why);
                }
            },
            (Err(error), _) => {
                world.linux.report_problem(format!(
                    "the model of {} cannot read what a program sent ({error})",
                    world.members[self.node].name
                ));
                return self.end_session(world, id, Closed::Reset);
            }
        }
        self.flush(world, id);
    }

    /// Sends what the socket takes. An error shows again when the session is next served.
    fn flush(&mut self, world: &mut Shared, id: SessionId) {
        let net = &mut world.linux.net;
        if let Some(session) = self
            .sessions
            .get_mut(&id)
            .filter(|session| !session.output.is_empty() && net.room(session.socket) > 0)
        {
            session.output.advance(net.send(session.socket, &session.output).unwrap_or(0));
        }
    }

    fn close(&mut self, world: &mut Shared, id: SessionId) {
        if let Some(session) = self.sessions.remove(&id) {
            self.by_socket.remove(&session.socket);
            world.linux.net.close(session.socket);
        }
    }

    fn end_session(&mut self, world: &mut Shared, id: SessionId, why: Closed) {
        self.close(world, id);
        self.step(world, |machine, cx| machine.on_close(cx, id, why));
    }
}

fn reason(error: ErrorKind) -> Closed {
    match error {
        ErrorKind::ConnectionRefused => Closed::Refused,
        ErrorKind::TimedOut => Closed::Timeout,
        _ => Closed::Reset,
    }
}
