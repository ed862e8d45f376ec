//! The production driver runs one [`Node`] on sockets, files and clocks.
//!
//! One task calls the node's handlers, and executes each handler's effects in order before it calls the next. The
//! session tasks only move bytes. All tasks belong to the node's task set and end with it. The driver makes no protocol
//! decisions: the node decides when to connect, what to reply and what to persist.
//!
//! Memory use is bounded. A stalled peer can occupy its outbox ([`Limits::outbox`]) and one incomplete message, and all
//! peers together can occupy [`Limits::held`]. A node that falls behind stops reading. A replica that receives a full
//! copy may use more ([`Limits::copies`], [`Limits::behind_copy`]).

mod clock;
mod codec;
mod copying;
mod events;
mod gate;
mod net;
mod retries;
mod session;
mod tasks;

pub use clock::Clock;
pub use codec::{BadInput, Codec, Framed, Frames, Side, Wire};
pub use gate::{Caster, Direction, Gate, Queueing, Shaper};
pub use net::{Datagrams, Duplex, Listener, Net, Opening, Stream, TokioNet, v4};
pub use retries::{DELAYED_ACK_MICROS, JIFFY_MICROS, RETRANSMIT_MICROS, Retries, timer_fires};

use crate::disk::Disk;
use crate::refusal::Refusal;
use bytes::BytesMut;
use clock::Alarm;
use copying::Copying;
use events::{Accepted, Event, Events};
use firedrill_contract::*;
use session::{Held, Inbox, Outbox, Place, SessionEvent, Unanswered};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::rc::{Rc, Weak};
use std::vec;
use tasks::{Dial, Door, Target, Tasks};
use tokio::sync::Notify;

/// What a peer, or many of them, can cost at most.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Bytes that may wait for one peer; when another message comes on top, the session ends. One message may
    /// exceed it by its own size.
    pub outbox: usize,
    /// The same for a replica while it takes a copy of the data: Redis's bound for what such a one is told meanwhile.
    pub behind_copy: usize,
    /// Bytes of one unfinished message.
    pub inbox: usize,
    /// The same for all peers together, both kinds of bytes: clients above this limit are disconnected.
    pub held: usize,
    /// Copies of the node's data that replicas have not taken yet, in bytes of all together.
    pub copies: usize,
    /// Sessions at a time; further peers are turned away.
    pub sessions: usize,
    /// How long the network tries to connect: Linux gives up after 127 s (six retries of SYN, doubling from 1 s).
    pub connect: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            outbox: 8 << 20,
            behind_copy: 256 << 20,
            inbox: 64 << 20,
            held: 1 << 30,
            copies: 4 << 30,
            sessions: 10_000,
            connect: Duration::from_secs(127),
        }
    }
}

/// What a node tells the world: answers of client roles, facts, and orders to an orchestrator.
pub trait Reports<S: System> {
    /// A client role answered its workload.
    fn complete(&mut self, request: RequestId, outcome: Outcome, by: Option<SocketAddrV4>);
    /// A fact was announced.
    fn observe(&mut self, shard: Shard, fact: Observation);
    /// The node acts as the orchestrator of another process.
    fn orchestrate(&mut self, target: SocketAddrV4, action: Orchestration) {
        let _ = (target, action);
    }
    /// The node starts a program; the caller runs it and reports its end by [`Handle::child_ended`].
    fn run(&mut self, child: ChildId, program: &str, arguments: &[String]) {
        let _ = (child, program, arguments);
    }
    /// The node kills one.
    fn kill_child(&mut self, child: ChildId) {
        let _ = child;
    }
    /// A message came; told before the node gets it.
    fn received(&mut self, link: Direction, message: &S::Message) {
        let _ = (link, message);
    }
    /// So many bytes went to or came from the node that listens there, over a session that this one dialled or as a
    /// datagram that it sent. Told at this end only, which knows both.
    fn carried(&mut self, peer: SocketAddrV4, bytes: usize) {
        let _ = (peer, bytes);
    }
    /// The node froze between a decision and the effects of it, as [`Handle::hold`] asked.
    fn held(&mut self) {}
}

/// What a host name means to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resolved {
    Host(SocketAddrV4),
    Unknown,
    /// An address that nothing answers, not even with a refusal.
    BlackHole,
    /// Nothing is said of it here: the network knows.
    AskNetwork,
}

/// Says what host names mean to somebody who wants to dial this port.
pub type Resolver = Box<dyn Fn(&str, u16) -> Resolved>;

/// A node that its driver and those who look at it share.
type Shared<S> = Rc<RefCell<Box<dyn Node<S>>>>;

/// A grip on a running node. Clones hold the same node.
pub struct Handle<S: System> {
    events: Weak<Events>,
    hold: Rc<Hold>,
    steps: Rc<Cell<u64>>,
    node: Weak<RefCell<Box<dyn Node<S>>>>,
}

impl<S: System> Clone for Handle<S> {
    fn clone(&self) -> Self {
        Handle {
            events: self.events.clone(),
            hold: self.hold.clone(),
            steps: self.steps.clone(),
            node: self.node.clone(),
        }
    }
}

impl<S: System> Handle<S> {
    /// Ask a client role for an operation. If the node is gone, no answer comes.
    pub fn request(&self, request: RequestId, op: Op, deadline: Duration) {
        self.add(Event::Request { request, op, deadline });
    }

    pub fn signal(&self, signal: Signal) {
        self.add(Event::Signal(signal));
    }

    /// A program that the node started has ended.
    pub fn child_ended(&self, child: ChildId, ended: Ended) {
        self.add(Event::ChildEnded(child, ended));
    }

    fn add(&self, event: Event) {
        if let Some(events) = self.events.upgrade() {
            events.add(event);
        }
    }

    /// Look inside, for ground truth; empty if the node is gone.
    pub fn inspect(&self) -> Vec<Inspection> {
        self.node.upgrade().map_or_else(Vec::new, |node| node.borrow().inspect())
    }

    /// What the node has to show to the judges of backups; empty if it is gone.
    pub fn exhibits(&self) -> Vec<BackupEvidence> {
        self.node.upgrade().map_or_else(Vec::new, |node| node.borrow().exhibits())
    }

    /// What the node has begun and not ended; empty if it is gone.
    pub fn unfinished(&self) -> Vec<Unfinished> {
        self.node.upgrade().map_or_else(Vec::new, |node| node.borrow().unfinished())
    }

    /// Steps the node has made: one for each input it was given.
    pub fn steps(&self) -> u64 {
        self.steps.get()
    }

    /// Let the node freeze between its next decision to send and the effects of it, until [`Handle::release`].
    pub fn hold(&self) {
        self.hold.on.set(true);
    }

    /// Let held effects go.
    pub fn release(&self) {
        self.hold.on.set(false);
        self.hold.released.notify_waiters();
    }
}

/// Holds a step's effects back.
#[derive(Debug, Default)]
struct Hold {
    on: Cell<bool>,
    released: Notify,
}

impl Hold {
    async fn released(&self) {
        loop {
            let released = self.released.notified();
            if !self.on.get() {
                return;
            }
            released.await;
        }
    }
}

/// All that a node needs to run.
pub struct Setup<S: System> {
    pub net: Rc<dyn Net>,
    pub wire: Rc<dyn Wire<S>>,
    pub disk: Disk<S>,
    pub clock: Clock,
    /// The links as it sees them.
    pub gate: Gate,
    pub random: ChaCha8Rng,
    /// The address it dials from, where its host has several.
    pub source: Option<Ipv4Addr>,
    /// The ports it listens on, and what is spoken there.
    pub ports: Vec<(SocketAddrV4, S::Kind)>,
    /// What host names mean here.
    pub resolver: Resolver,
    /// Who hears its announcements.
    pub reports: Box<dyn Reports<S>>,
    /// Whether anyone reads notes.
    pub notes: bool,
    pub limits: Limits,
}

/// A node ready to run: [`Driver::run`] is its process.
pub struct Driver<S: System> {
    setup: Setup<S>,
    node: Shared<S>,
    surroundings: Surroundings,
    timers: Timers<S::Timer>,
    alarm: Alarm,
    /// Boxed, for there may be thousands, and a close moves all later entries.
    sessions: BTreeMap<SessionId, Box<Session<S>>>,
    /// Those that are over, but for answers that wait for a sync.
    closing: BTreeMap<SessionId, Box<Session<S>>>,
    /// Effects that wait for a sync, by its token.
    gated: Vec<(Token, Vec<Effect<S>>)>,
    failed_tokens: BTreeSet<Token>,
    /// Events the driver itself caused, delivered before others.
    local: VecDeque<(SessionId, SessionEvent)>,
    /// Those that take what comes in, and never end by themselves.
    doors: Tasks,
    /// Sessions, syncs, and datagrams on their way.
    tasks: Tasks,
    /// Those with something to send. It leaves when the driver has nothing else to do: answers to one peer go together.
    filled: Vec<Rc<Outbox>>,
    held: Held,
    copies: Held,
    datagram_socket: Option<Rc<dyn Datagrams>>,
    /// Peers whose certificates were refused, and why: each is logged once.
    refused: BTreeSet<(Ipv4Addr, String)>,
    refusals: Refusals,
    events: Rc<Events>,
    /// Those taken out of there and not yet seen to, the next one last.
    arrived: Vec<Event>,
    hold: Rc<Hold>,
    steps: Rc<Cell<u64>>,
    stopped: Option<Stopped<S>>,
    /// The sync that the node stands still for.
    awaited: Option<Token>,
    listening: bool,
    exiting: bool,
}

/// A step whose node is busy, or frozen, before the rest of its effects.
struct Stopped<S: System> {
    /// When it goes on; none until it is released.
    until: Option<LocalTime>,
    rest: vec::IntoIter<Effect<S>>,
}

/// Bytes that hold most messages: their room need not grow while they are encoded.
const USUAL_MESSAGE: usize = 256;

/// Steps after which the driver lets its sessions' tasks run, however much there is to do.
const STEPS_MAX: u64 = 64;

struct Session<S: System> {
    codec: Box<dyn Codec<S>>,
    inbox: Inbox,
    outbox: Rc<Outbox>,
    copying: Copying<S>,
    outward: Direction,
    /// Where we dialled, if we did and it has an address.
    dialled: Option<SocketAddrV4>,
    task: tokio::task::AbortHandle,
}

/// How often one side did not trust the other.
#[derive(Debug, Default)]
struct Refusals {
    by_us: u64,
    by_peers: u64,
}

/// Gives a node what has come.
type Handler<'a, S> = dyn FnMut(&mut dyn Node<S>, &mut Cx<'_, S>) + 'a;

/// The next thing to happen.
enum Next<S: System> {
    Timer(S::Timer),
    Event(Event),
}

/// How a node's process ended by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exited;

impl<S: System> Driver<S> {
    /// A node and the grip on it. Nothing happens before [`Driver::run`].
    pub fn new(node: Box<dyn Node<S>>, setup: Setup<S>) -> (Self, Handle<S>) {
        let events = Rc::new(Events::new());
        let hold = Rc::new(Hold::default());
        let steps = Rc::new(Cell::new(0));
        let node: Shared<S> = Rc::new(RefCell::new(node));
        let handle = Handle {
            events: Rc::downgrade(&events),
            hold: hold.clone(),
            steps: steps.clone(),
            node: Rc::downgrade(&node),
        };
        let surroundings = Surroundings {
            now: LocalTime::default(),
            wall: WallTime::default(),
            random: setup.random.clone(),
            next_session: 0,
            next_token: 0,
            notes: setup.notes,
        };
        let driver = Driver {
            setup,
            node,
            surroundings,
            timers: Timers::default(),
            alarm: Alarm::default(),
            sessions: BTreeMap::new(),
            closing: BTreeMap::new(),
            gated: Vec::new(),
            failed_tokens: BTreeSet::new(),
            local: VecDeque::new(),
            doors: Tasks::default(),
            tasks: Tasks::default(),
            filled: Vec::new(),
            held: Held::default(),
            copies: Held::default(),
            datagram_socket: None,
            refused: BTreeSet::new(),
            refusals: Refusals::default(),
            events,
            arrived: Vec::new(),
            hold,
            steps,
            stopped: None,
            awaited: None,
            listening: false,
            exiting: false,
        };
        (driver, handle)
    }

    /// Run until the node exits. Must be polled inside a `LocalSet`; dropping the future kills the process.
    ///
    /// # Errors
    /// A port cannot be bound, or the disk cannot be read.
    pub async fn run(mut self) -> io::Result<Exited> {
        let image = self.setup.disk.load()?;
        if !self.listening {
            self.listen().await?;
        }
        if self.setup.net.round_trips() > 0 {
            let none = Observation::Gauge { name: "tls_refused", value: 0 };
            self.setup.reports.observe(Shard(0), none);
        }
        self.step(|node, cx| node.start(cx, &image));
        drop(image);
        loop {
            self.go_on().await;
            if self.exiting {
                break;
            }
            if let Some(token) = self.awaited.take() {
                let ended = self.sync_ended(token).await;
                self.event(ended);
                continue;
            }
            let steps = self.steps.get();
            match self.next().await {
                Next::Timer(timer) => self.step(|node, cx| node.on_timer(cx, timer)),
                Next::Event(event) => self.event(event),
            }
            if self.steps.get() == steps {
                // Timers go by the time of the last step: what comes in many pieces, or is nothing, must not hold them up.
                self.surroundings.now = self.setup.clock.now();
            }
        }
        self.leave().await;
        Ok(Exited)
    }

    /// Bind the ports before the node runs: who dials meanwhile waits. [`Driver::run`] does it otherwise.
    ///
    /// # Errors
    /// A port cannot be bound.
    pub async fn listen(&mut self) -> io::Result<()> {
        self.listening = true;
        for (port, &(addr, kind)) in self.setup.ports.iter().enumerate() {
            let refused =
                |error: io::Error| io::Error::new(error.kind(), format!("cannot listen on {addr}: {error}"));
            if self.setup.wire.takes_datagrams(kind) {
                let socket = self.setup.net.bind_datagrams(addr).await.map_err(refused)?;
                self.datagram_socket = Some(socket.clone());
                self.doors.receive(socket, self.events.clone());
                continue;
            }
            let listener = self.setup.net.bind(addr).await.map_err(refused)?;
            let door = Door {
                net: self.setup.net.clone(),
                port,
                clock: self.setup.clock.clone(),
                events: self.events.clone(),
            };
            self.doors.accept(door, listener);
        }
        Ok(())
    }

    /// Wait for the next thing to happen. What was sent leaves before that.
    async fn next(&mut self) -> Next<S> {
        if self.steps.get().is_multiple_of(STEPS_MAX) {
            self.flush();
            tokio::task::yield_now().await;
        }
        loop {
            if let Some(next) = self.next_ready_event() {
                return next;
            }
            self.flush();
            self.tasks.reap();
            self.doors.reap();
            let deadline = self.timers.next_deadline();
            tokio::select! {
                biased;
                () = self.events.take(&mut self.arrived) => {
                    self.setup.gate.queue(&mut self.arrived, Event::session);
                    self.arrived.reverse();
                }
                () = self.alarm.ring(&self.setup.clock, deadline) => self.surroundings.now = self.setup.clock.now(),
            }
        }
    }

    /// Wait for the end of this sync, whatever else happens. What was sent leaves before that.
    async fn sync_ended(&mut self, token: Token) -> Event {
        let is_it = |event: &Event| matches!(event, Event::Synced(ended, _) if *ended == token);
        self.flush();
        match self.arrived.iter().position(is_it) {
            Some(at) => self.arrived.remove(at),
            None => self.events.take_one(is_it).await,
        }
    }

    /// Returns the next event without waiting. Due timers come first because they are the oldest, then events that the
    /// driver caused, and then external ones.
    fn next_ready_event(&mut self) -> Option<Next<S>> {
        let timer = self.timers.pop_due(self.surroundings.now).map(Next::Timer);
        let caused =
            || self.local.pop_front().map(|(session, event)| Next::Event(Event::Session(session, event)));
        let told = || self.arrived.pop().map(Next::Event);
        timer.or_else(caused).or_else(told)
    }

    fn event(&mut self, event: Event) {
        match event {
            Event::Session(session, event) => self.session_event(session, event),
            Event::Accepted(accepted) => self.accept(accepted),
            Event::Synced(token, result) => self.synced(token, result),
            Event::Datagram(from, bytes) => {
                if let Some(message) = self.setup.wire.decode_datagram(&bytes) {
                    self.step(|node, cx| node.on_datagram(cx, from, message));
                }
            }
            Event::Request { request, op, deadline } => {
                self.step(|node, cx| node.on_request(cx, request, op, deadline));
            }
            Event::Signal(signal) => self.step(|node, cx| node.on_signal(cx, signal)),
            Event::ChildEnded(child, ended) => self.step(|node, cx| node.on_child_ended(cx, child, ended)),
        }
    }

    /// Call one handler, then execute its effects in order.
    fn step(&mut self, handler: impl FnOnce(&mut dyn Node<S>, &mut Cx<'_, S>)) {
        // What follows is compiled once for a system, and not once for each kind of event.
        let mut handler = Some(handler);
        self.step_with(&mut |node, cx| handler.take().expect("called once")(node, cx));
    }

    fn step_with(&mut self, handler: &mut Handler<'_, S>) {
        let effects = self.decide(handler);
        if self.hold.on.get() && effects.iter().any(|effect| matches!(effect, Effect::Send { .. })) {
            self.setup.reports.held();
            self.stopped = Some(Stopped { until: None, rest: effects.into_iter() });
        } else {
            self.execute_all(effects.into_iter());
        }
    }

    fn decide(&mut self, handler: &mut Handler<'_, S>) -> Vec<Effect<S>> {
        (self.surroundings.now, self.surroundings.wall) = self.setup.clock.both();
        let mut effects = Vec::new();
        let names = |name: &str| match (self.setup.resolver)(name, 0) {
            Resolved::Host(addr) => LookedUp { ip: Some(*addr.ip()), took: Duration::ZERO },
            Resolved::Unknown | Resolved::BlackHole | Resolved::AskNetwork => LookedUp::default(),
        };
        let mut cx = Cx::new(&mut self.surroundings, &mut effects).with_names(&names);
        handler(&mut **self.node.borrow_mut(), &mut cx);
        self.steps.set(self.steps.get() + 1);
        effects
    }

    /// Up to one that takes time, if there is any: then the rest waits.
    fn execute_all(&mut self, mut effects: vec::IntoIter<Effect<S>>) {
        while !self.exiting
            && let Some(effect) = effects.next()
        {
            match effect {
                Effect::Busy { span } => {
                    let until = Some(self.setup.clock.now() + span);
                    self.stopped = Some(Stopped { until, rest: effects });
                    return;
                }
                Effect::Cast { to, message } => self.cast(to, &message),
                Effect::After { token, effect } => self.execute_after(token, *effect),
                effect => self.execute_now(effect),
            }
        }
    }

    /// Finish a step that has stopped. What was sent before leaves meanwhile.
    async fn go_on(&mut self) {
        while let Some(Stopped { until, rest }) = self.stopped.take() {
            self.flush();
            match until {
                Some(until) => self.setup.clock.sleep_until(until).await,
                None => self.hold.released().await,
            }
            self.surroundings.now = self.setup.clock.now();
            self.execute_all(rest);
        }
    }

    /// The effects that take no time.
    fn execute_now(&mut self, effect: Effect<S>) {
        match effect {
            Effect::Open { session, to, kind } => self.open(session, to, kind),
            Effect::Send { session, message } => self.send(session, message),
            Effect::Close { session } => self.close(session),
            Effect::SetTimer { timer, after } => self.timers.set(timer, self.setup.clock.now() + after),
            Effect::CancelTimer { timer } => self.timers.cancel(timer),
            Effect::Append { file, record } => self.setup.disk.append(file, &record),
            Effect::Truncate { file, records } => self.setup.disk.truncate(file, records),
            Effect::Replace { file, record } => self.setup.disk.replace(file, &record),
            Effect::Sync { file, token } => self.sync(file, token),
            Effect::Complete { request, outcome, by } => self.setup.reports.complete(request, outcome, by),
            Effect::Observe { shard, fact } => self.setup.reports.observe(shard, fact),
            Effect::Orchestrate { target, action } => self.setup.reports.orchestrate(target, action),
            Effect::Run { child, program, arguments } => {
                self.setup.reports.run(child, &program, &arguments);
            }
            Effect::KillChild { child } => self.setup.reports.kill_child(child),
            Effect::AwaitSync { token } => {
                self.awaited = Some(token).filter(|token| self.gated.iter().any(|(sync, _)| sync == token));
            }
            Effect::Exit => self.exiting = true,
            Effect::Busy { .. } | Effect::Cast { .. } | Effect::After { .. } => {
                unreachable!("only a send, an answer or a fact can wait for a sync")
            }
        }
    }

    fn execute_after(&mut self, token: Token, effect: Effect<S>) {
        if let Some((_, waiting)) = self.gated.iter_mut().find(|(sync, _)| *sync == token) {
            waiting.push(effect);
        } else if !self.failed_tokens.contains(&token) {
            self.execute_now(effect);
        }
    }

    // ------------------------------------------------------------------------------------------------- sessions

    fn open(&mut self, session: SessionId, to: Endpoint, kind: S::Kind) {
        let outbox = Rc::new(Outbox::new(self.held.clone()));
        let codec = self.setup.wire.codec(kind, Side::Dialled);
        let target = match to {
            Endpoint::Addr(addr) => Target::Addr(addr),
            Endpoint::Name(name, port) => match (self.setup.resolver)(&name, port) {
                Resolved::Host(addr) => Target::Addr(addr),
                Resolved::Unknown => Target::Nobody,
                Resolved::BlackHole => Target::BlackHole,
                Resolved::AskNetwork => Target::Name(name, port),
            },
        };
        let dialled = match &target {
            Target::Addr(addr) => Some(*addr),
            Target::Name(..) | Target::Nobody | Target::BlackHole => None,
        };
        let outward = (self.own_host(), dialled.map_or(Ipv4Addr::UNSPECIFIED, |addr| *addr.ip()));
        let dial = Dial {
            net: self.setup.net.clone(),
            source: self.setup.source,
            target,
            limit: self.setup.limits.connect,
            clock: self.setup.clock.clone(),
        };
        let unanswered = S::user_timeout(kind).map(|limit| Rc::new(Unanswered::new(limit)));
        let place = Place { unanswered, ..self.place(session, outward) };
        let task = self.tasks.dial(dial, outbox.clone(), place);
        let inbox = Inbox::new(self.held.clone());
        let copying = Copying::new(self.copies.clone(), self.held.clone());
        let state = Session { codec, inbox, outbox, copying, outward, dialled, task };
        self.sessions.insert(session, Box::new(state));
    }

    /// The address that stands for this host on links.
    fn own_host(&self) -> Ipv4Addr {
        let first_port = || self.setup.ports.first().map(|(addr, _)| *addr.ip());
        self.setup.source.or_else(first_port).unwrap_or(Ipv4Addr::LOCALHOST)
    }

    fn place(&self, session: SessionId, outward: Direction) -> Place {
        Place {
            session,
            gate: self.setup.gate.clone(),
            outward,
            peer_boot: self.setup.gate.boot(outward.1),
            events: self.events.clone(),
            unanswered: None,
        }
    }

    fn accept(&mut self, accepted: Accepted) {
        let Accepted { port, stream, from } = accepted;
        let stream = match stream {
            Ok(stream) => stream,
            Err(error) => {
                // Of peers that just went away nothing is said.
                if let Some(why) = Refusal::of(&error) {
                    self.count_refused(*from.ip(), &why);
                }
                return;
            }
        };
        if self.sessions.len() >= self.setup.limits.sessions {
            return;
        }
        let kind = self.setup.ports[port].1;
        let session = SessionId(self.surroundings.next_session);
        self.surroundings.next_session += 1;
        let outward = (self.own_host(), *from.ip());
        let outbox = Rc::new(Outbox::new(self.held.clone()));
        let codec = self.setup.wire.codec(kind, Side::Accepted);
        let place = self.place(session, outward);
        let task = self.tasks.serve(stream, outbox.clone(), place);
        let inbox = Inbox::new(self.held.clone());
        let copying = Copying::new(self.copies.clone(), self.held.clone());
        let state = Session { codec, inbox, outbox, copying, outward, dialled: None, task };
        self.sessions.insert(session, Box::new(state));
        self.step(|node, cx| node.on_open(cx, session, Opened::Accepted { kind, from }));
    }

    /// Say and count that a peer and we do not trust each other.
    fn count_refused(&mut self, peer: Ipv4Addr, why: &Refusal) {
        let reports = &mut self.setup.reports;
        if self.setup.notes && self.refused.insert((peer, why.to_string())) {
            reports.observe(Shard(0), Observation::Note(format!("TLS with {peer}: {why}")));
        }
        let (name, count) = match why {
            Refusal::ByPeer(_) => ("tls_refused_by_peers", &mut self.refusals.by_peers),
            _ => ("tls_refused", &mut self.refusals.by_us),
        };
        *count += 1;
        reports.observe(Shard(0), Observation::Gauge { name, value: *count });
    }

    fn send(&mut self, session: SessionId, message: S::Message) {
        let open = self.sessions.get_mut(&session);
        let Some(state) = open.or_else(|| self.closing.get_mut(&session)) else { return };
        let now = self.surroundings.now;
        let limits = &self.setup.limits;
        let most = if state.copying.is_under_way() { limits.behind_copy } else { limits.outbox };
        let is_slow = state.outbox.waiting() + state.copying.behind() > most || state.copying.is_stuck(now);
        if is_slow || self.held.bytes() > limits.held || self.copies.bytes() > limits.copies {
            return self.lose(session, Closed::Reset);
        }
        let reports = &mut *self.setup.reports;
        self.filled.push(state.outbox.clone());
        if !state.copying.concerns(&message) {
            return write(state, message, reports);
        }
        state.copying.push(message);
        go_on_copying(state, now, reports);
    }

    /// Let what was sent leave.
    fn flush(&mut self) {
        self.filled.drain(..).for_each(|outbox| outbox.flush());
    }

    /// Close in good order: what was sent still leaves, but for the rest of a copy, and so does what waits for the disk.
    fn close(&mut self, session: SessionId) {
        if let Some(mut state) = self.sessions.remove(&session) {
            end_copying(&mut state, &mut *self.setup.reports);
            self.closing.insert(session, state);
            self.close_idle();
        }
    }

    /// End the sessions that are over and owe nothing any more.
    fn close_idle(&mut self) {
        let gated = || self.gated.iter().flat_map(|(_, effects)| effects);
        let owes = |to: SessionId| {
            gated().any(|effect| matches!(effect, Effect::Send { session, .. } if *session == to))
        };
        self.closing.retain(|session, state| {
            let stays = owes(*session);
            if !stays {
                state.outbox.close();
            }
            stays
        });
    }

    /// End a session at once and tell the node.
    fn lose(&mut self, session: SessionId, why: Closed) {
        if let Some(state) = self.sessions.get(&session) {
            state.task.abort();
            state.outbox.abandon();
            self.local.push_back((session, SessionEvent::Closed(why)));
        }
    }

    fn session_event(&mut self, session: SessionId, event: SessionEvent) {
        let Some(state) = self.sessions.get_mut(&session) else { return };
        match event {
            SessionEvent::Room => {
                self.filled.push(state.outbox.clone());
                go_on_copying(state, self.setup.clock.now(), &mut *self.setup.reports);
            }
            SessionEvent::Open => self.step(|node, cx| node.on_open(cx, session, Opened::Dialled)),
            SessionEvent::Data(bytes) => self.data(session, bytes),
            SessionEvent::Refused(peer, why) => self.count_refused(peer, &why),
            SessionEvent::Closed(why) => {
                self.close(session);
                self.step(|node, cx| node.on_close(cx, session, why));
            }
        }
    }

    /// Decode what there is, one step of the node for each message; a step may end the session.
    fn data(&mut self, session: SessionId, bytes: BytesMut) {
        if let Some(state) = self.sessions.get_mut(&session) {
            if let Some(peer) = state.dialled {
                self.setup.reports.carried(peer, bytes.len());
            }
            state.inbox.put(bytes);
        }
        while let Some(state) = self.sessions.get_mut(&session) {
            let mut out = BytesMut::new();
            let decoded = state.codec.decode(&mut state.inbox.bytes, &mut out);
            state.inbox.recount();
            let answered = !out.is_empty();
            if answered {
                self.filled.push(state.outbox.clone());
                state.outbox.push(&mut out);
            }
            let limits = &self.setup.limits;
            if answered && (state.outbox.waiting() > limits.outbox || self.held.bytes() > limits.held) {
                return self.lose(session, Closed::Reset);
            }
            match decoded {
                Ok(Some(message)) => {
                    let link = (state.outward.1, state.outward.0);
                    self.setup.reports.received(link, &message);
                    self.step(|node, cx| node.on_message(cx, session, message));
                    if self.exiting {
                        return;
                    }
                    if self.stopped.is_some() || self.awaited.is_some() {
                        // The next message is decoded when this step is over.
                        return self.local.push_front((session, SessionEvent::Data(BytesMut::new())));
                    }
                }
                Ok(None) if self.may_wait(session) => return,
                Ok(None) => return self.hang_up(session, &BadInput("a message beyond the bounds")),
                Err(error) => return self.hang_up(session, &error),
            }
        }
    }

    /// Whether the bytes of an unfinished message are within the bounds, with those of all others.
    fn may_wait(&self, session: SessionId) -> bool {
        let limits = &self.setup.limits;
        let unfinished = self.sessions.get(&session).map_or(0, |state| state.inbox.bytes.len());
        unfinished <= limits.inbox && (unfinished == 0 || self.held.bytes() <= limits.held)
    }

    /// The peer broke the protocol: what we have to say to that still leaves, then the session is over.
    fn hang_up(&mut self, session: SessionId, why: &BadInput) {
        if let Some(state) = self.sessions.get(&session) {
            if self.setup.notes {
                let note = format!("hangs up on {}: {why}", state.outward.1);
                self.setup.reports.observe(Shard(0), Observation::Note(note));
            }
            state.outbox.close();
            self.local.push_back((session, SessionEvent::Closed(Closed::Reset)));
        }
    }

    /// A cut drops datagrams, a slow link keeps them for a while; in that time they depend on this process.
    fn cast(&mut self, to: SocketAddrV4, message: &S::Message) {
        let Some(bytes) = self.setup.wire.encode_datagram(message) else { return };
        let Some(socket) = &self.datagram_socket else { return };
        self.setup.reports.carried(to, bytes.len());
        let link = (self.own_host(), *to.ip());
        if !self.setup.gate.is_open(link) {
            return self.setup.gate.count(link);
        }
        for delay in self.setup.gate.copies(link, bytes.len()) {
            self.tasks.cast(delay, socket.clone(), bytes.clone(), to);
        }
    }

    // ----------------------------------------------------------------------------------------------------- disk

    fn sync(&mut self, file: &'static str, token: Token) {
        self.gated.push((token, Vec::new()));
        let synced = self.setup.disk.sync(file);
        self.tasks.sync(token, synced, self.events.clone());
    }

    fn synced(&mut self, token: Token, result: Result<(), DiskError>) {
        let place = self.gated.iter().position(|(sync, _)| *sync == token);
        let waiting = place.map_or(Vec::new(), |place| self.gated.remove(place).1);
        match result {
            Ok(()) => waiting.into_iter().for_each(|effect| self.execute_now(effect)),
            Err(_) => {
                self.failed_tokens.insert(token);
            }
        }
        self.close_idle();
        self.step(|node, cx| node.on_synced(cx, token, result));
    }

    /// The end in good order: peers get what was sent. New connections are refused, or they would wait for answers from a node
    /// that has gone.
    async fn leave(mut self) {
        self.doors.shut().await;
        for state in self.sessions.values_mut().chain(self.closing.values_mut()) {
            end_copying(state, &mut *self.setup.reports);
            state.outbox.close();
        }
        self.sessions.clear();
        self.events.close();
        self.tasks.finish(Duration::from_millis(500)).await;
    }
}

/// Encode a message and queue it.
fn write<S: System>(state: &mut Session<S>, message: S::Message, reports: &mut dyn Reports<S>) {
    let mut out = BytesMut::with_capacity(USUAL_MESSAGE);
    state.codec.encode(message, &mut out);
    if let Some(peer) = state.dialled {
        reports.carried(peer, out.len());
    }
    if !out.is_empty() {
        state.outbox.push(&mut out);
    }
}

/// Write as much of a copy, and of what waits behind it, as the outbox has room for.
fn go_on_copying<S: System>(state: &mut Session<S>, now: LocalTime, reports: &mut dyn Reports<S>) {
    while let Some(message) = state.copying.next(&state.outbox, now) {
        write(state, message, reports);
    }
}

/// Write what still leaves with a session that ends.
fn end_copying<S: System>(state: &mut Session<S>, reports: &mut dyn Reports<S>) {
    while let Some(message) = state.copying.end() {
        write(state, message, reports);
    }
}

/// The node's timers: deadline, how many were set before, and which. A handful at a time, so a list is the fastest map.
#[derive(Debug)]
struct Timers<T> {
    set: Vec<(LocalTime, u64, T)>,
    count: u64,
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Timers { set: Vec::new(), count: 0 }
    }
}

impl<T: Copy + Eq> Timers<T> {
    fn set(&mut self, timer: T, deadline: LocalTime) {
        self.cancel(timer);
        self.count += 1;
        self.set.push((deadline, self.count, timer));
    }

    fn cancel(&mut self, timer: T) {
        if let Some(place) = self.set.iter().position(|(_, _, other)| *other == timer) {
            self.set.swap_remove(place);
        }
    }

    fn next_deadline(&self) -> Option<LocalTime> {
        self.set.iter().map(|(deadline, ..)| *deadline).min()
    }

    /// Of those that are due, the first by deadline and then by order of setting.
    fn pop_due(&mut self, now: LocalTime) -> Option<T> {
        let due = self.set.iter().enumerate().filter(|(_, (deadline, ..))| *deadline <= now);
        let (place, _) = due.min_by_key(|(_, (deadline, count, _))| (*deadline, *count))?;
        Some(self.set.swap_remove(place).2)
    }
}
