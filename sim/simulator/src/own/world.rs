//! Implements `World` for the user's own code. Each process of the scenario is a future of the user's, with its own
//! machine and runtime. Time advances in ticks of one millisecond, and within a tick the processes run one after
//! another.

use super::OwnCode;
use super::client::{Begin, Request};
use super::clocks::{Clocks, Reading};
use super::env::{Env, EventBoard, Files, Kept, Surroundings, code};
use super::fabric::Shared;
use super::messages::Hooks;
use super::net::{Site, Visit};
use super::process::Running;
use super::signal::Signals;
use super::whole_files::Synced;
use super::{Program, panics, system};
use crate::kernel::WorldSettings;
use crate::shared::agenda::Agenda;
use crate::shared::disk::DiskMode;
use crate::shared::stops::Stops;
use crate::trace::{StableHasher, TraceHash, Tracer};
use crate::world::{Action, Data, FaultId, Happening, HostIndex, Layout, World};
use firedrill_checkers::record::{Life, NodeIndex, SimTime};
use firedrill_contract::flat::FlatMap;
use firedrill_contract::{Inspection, Ipv4Addr, Op, RequestId, SocketAddrV4, stream};
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

/// In microseconds.
const TICK: u64 = 1_000;
/// Purposes of random streams: of the processes, and of what a power loss leaves.
const PURPOSE_OWN: u16 = 40;
const PURPOSE_POWER: u16 = 41;

const UNREAD: &str = "no process read this clock";
const UNREAD_HERE: &str =
    "no process read this clock; on this platform, std::time shows the real one: use Env::wall_clock";
const ABSENT: &str = "the process was not running";
const UNUSED: &str = "the process made no call to own::fs or Env::sync that this fault affects";

/// Makes the future of a process, once for each incarnation.
pub enum Make {
    /// A server.
    Server(Rc<dyn Fn(Env) -> Program>),
    /// A client's operations.
    Client(Rc<dyn Fn(Env) -> Begin>),
}

struct Process {
    name: Rc<str>,
    host: HostIndex,
    site: Site,
    address: SocketAddrV4,
    is_client: bool,
    clocks: Clocks,
    suspended_by: Vec<FaultId>,
    files: Files,
    synced: Rc<RefCell<Synced>>,
    kept: Kept,
    /// Of the present incarnation.
    hooks: Rc<Hooks>,
    incarnation: u32,
    running: Option<Running>,
    stops: Stops,
    /// What had arrived on its machine when it was stopped.
    arrived: u64,
    /// Begins the operations of a client.
    begin: Option<Begin>,
    /// A client that has nothing to do needs no time of ours.
    dormant: bool,
}

/// The world.
pub struct OwnWorld {
    network: Shared,
    processes: Vec<Process>,
    servers: Rc<Vec<(String, SocketAddrV4)>>,
    make_server: Make,
    make_client: Make,
    board: Rc<RefCell<EventBoard>>,
    agenda: Agenda,
    effects: FlatMap<FaultId, u64>,
    /// Why faults cannot have an effect.
    refused: FlatMap<FaultId, &'static str>,
    /// Processes that panicked, with the place.
    crashes: Vec<String>,
    now: u64,
    seed: u64,
}

impl OwnWorld {
    pub fn new(
        layout: &Layout<OwnCode>,
        settings: WorldSettings,
        make_server: Make,
        make_client: Make,
    ) -> Self {
        OwnWorld::with_disks(layout, settings, DiskMode::default(), make_server, make_client)
    }

    /// Sets the size of the largest packet between machines. Call it before the world runs.
    pub fn set_mtu(&mut self, mtu: u16) {
        self.network.lock().net.set_mtu(mtu);
    }

    /// As [`OwnWorld::new`], with disks of this mode.
    pub fn with_disks(
        layout: &Layout<OwnCode>,
        settings: WorldSettings,
        mode: DiskMode,
        make_server: Make,
        make_client: Make,
    ) -> Self {
        let network = Shared::new(&settings, &layout.hosts);
        let processes: Vec<Process> = (0..layout.processes.len())
            .map(|at| Process::new(layout, NodeIndex(at as u16), &network))
            .collect();
        processes.iter().for_each(|process| process.site.disk.lock().set_mode(mode));
        let servers = processes.iter().filter(|process| !process.is_client);
        let servers = servers.map(|process| (process.name.to_string(), process.address)).collect();
        let mut world = OwnWorld {
            board: Rc::new(RefCell::new(EventBoard {
                happenings: Vec::new(),
                tracer: Tracer::new(),
                network: network.clone(),
                has_roles: false,
            })),
            network,
            processes,
            servers: Rc::new(servers),
            make_server,
            make_client,
            agenda: Agenda::default(),
            effects: FlatMap::new(),
            refused: FlatMap::new(),
            crashes: Vec::new(),
            now: 0,
            seed: settings.seed,
        };
        (0..world.processes.len()).for_each(|at| world.start(at, Data::Kept));
        world
    }

    /// Keep the text of all events that follow.
    pub fn keep_events(&self) {
        self.board.borrow_mut().tracer.keep(0..u64::MAX);
    }

    pub fn events(&self) -> Vec<String> {
        self.board.borrow().tracer.log().map_or(Vec::new(), |log| log.lines.clone())
    }

    /// The processes that panicked: when, who, where and why.
    pub fn crashes(&self) -> &[String] {
        &self.crashes
    }

    fn start(&mut self, at: usize, data: Data) {
        if self.processes[at].running.is_some() {
            return;
        }
        if self.processes[at].suspended_by.is_empty() {
            self.network.lock().net.power_on(self.processes[at].host);
        }
        let process = &mut self.processes[at];
        if data != Data::Kept {
            process.files.borrow_mut().clear();
            *process.synced.borrow_mut() = Synced::default();
            process.kept.borrow_mut().clear();
            process.site.disk.lock().wipe();
        }
        process.incarnation += 1;
        process.site.signals = Signals::default();
        let env = Env::new(Surroundings {
            name: process.name.clone(),
            node: NodeIndex(at as u16),
            incarnation: process.incarnation,
            address: process.address,
            servers: self.servers.clone(),
            files: process.files.clone(),
            synced: process.synced.clone(),
            kept: process.kept.clone(),
            site: process.site.clone(),
            random: RefCell::new(stream(self.seed, PURPOSE_OWN, at as u32, process.incarnation)),
            leads: Cell::default(),
            hooks: process.hooks.clone(),
            board: self.board.clone(),
        });
        let local = process.clocks.local(self.now);
        let _visit = process.enter(self.now);
        let mut running =
            Running::start(local, self.seed ^ (at as u64) << 48 ^ u64::from(process.incarnation) << 32);
        match if process.is_client { &self.make_client } else { &self.make_server } {
            Make::Server(make) => running.spawn(|| make(env)),
            Make::Client(make) => process.begin = Some(running.within(|| make(env))),
        }
        process.dormant = process.is_client;
        process.running = Some(running);
        self.life(at, Life::Up);
    }

    fn end(&mut self, at: usize, life: Life) -> bool {
        let process = &mut self.processes[at];
        let Some(running) = process.running.take() else { return false };
        process.stops = Stops::default();
        let _visit = process.enter(self.now);
        self.network.end_process(|| {
            running.within(|| {
                process.begin = None;
                process.hooks.clear();
            });
            drop(running);
        });
        self.life(at, life);
        true
    }

    fn life(&mut self, at: usize, life: Life) {
        let text = format!("{life:?}");
        let content = StableHasher::digest(&text);
        let name = &self.processes[at].name;
        self.board.borrow_mut().tracer.note(
            self.now,
            code::LIFE,
            at as u32,
            content,
            format_args!("{name}: {text}"),
        );
        self.agenda.note(self.now, Happening::Life { node: NodeIndex(at as u16), life });
    }

    /// A machine without power says nothing to anyone until it is started again.
    fn lose_host(&mut self, host: HostIndex) -> bool {
        let mut ended = false;
        for at in self.on(host) {
            ended |= self.end(at, Life::HostLost);
            let process = &mut self.processes[at];
            let mut random = stream(self.seed, PURPOSE_POWER, at as u32, process.incarnation);
            process.site.disk.lock().lose_power(process.clocks.local(self.now), &mut random);
            process.synced.borrow_mut().lose_power(&mut process.files.borrow_mut(), &mut random);
        }
        self.network.lock().net.lose_power(host);
        ended
    }

    /// Nothing of the machine runs, its clocks and its network included.
    fn suspend(&mut self, fault: FaultId, host: HostIndex) {
        self.network.lock().net.suspend(host);
        for at in self.on(host) {
            self.pause(fault, at);
            self.processes[at].suspended_by.push(fault);
            self.processes[at].clocks.stop(self.now, true);
        }
    }

    /// The machine has another address from its next start on; its name means the new one.
    fn readdress(&mut self, host: HostIndex, to: Ipv4Addr) {
        self.network.lock().net.readdress(host, to);
        for at in self.on(host) {
            let process = &mut self.processes[at];
            process.site.ip = to.into();
            process.address.set_ip(to);
        }
        let servers = self.processes.iter().filter(|process| !process.is_client);
        self.servers = Rc::new(servers.map(|process| (process.name.to_string(), process.address)).collect());
    }

    fn on(&self, host: HostIndex) -> Vec<usize> {
        (0..self.processes.len()).filter(|at| self.processes[*at].host == host).collect()
    }

    /// Trace a fault that begins, and remember if it comes too late.
    fn note(&mut self, fault: FaultId, action: &Action) {
        let text = format!("{action:?}");
        let content = StableHasher::digest(&text);
        self.board.borrow_mut().tracer.note(self.now, code::FAULT, fault.0, content, format_args!("{text}"));
        if let Action::Kill(node) | Action::Terminate(node) | Action::Pause { node, .. } = action
            && self.processes[usize::from(node.0)].running.is_none()
        {
            self.refused.insert(fault, ABSENT);
        }
    }

    /// SIGTERM: a process that does not wait for it ends.
    fn terminate(&mut self, at: usize) -> bool {
        let process = &self.processes[at];
        if process.running.is_none() {
            return false;
        }
        if !process.site.signals.terminate() {
            self.end(at, Life::Exited);
        }
        true
    }

    fn pause(&mut self, fault: FaultId, at: usize) {
        if self.processes[at].running.is_none() {
            return;
        }
        if !self.processes[at].stops.on() && self.visit(at, Running::stop).is_none() {
            return;
        }
        let process = &mut self.processes[at];
        process.arrived = self.network.lock().net.arrivals(process.host);
        process.stops.stop(fault);
        self.life(at, Life::Paused);
    }

    fn resume(&mut self, fault: FaultId, at: usize) {
        if !self.processes[at].stops.lift(fault).runs {
            return;
        }
        let local = self.processes[at].clocks.local(self.now);
        let sent = self.network.lock().net.packets();
        let woken = self.visit(at, |running| running.go_on(local)).unwrap_or_default();
        // A pause had an effect if a timer or an input of the process is late.
        let host = self.processes[at].host;
        let arrived = self.processes[at].arrived;
        let network = self.network.lock();
        let late = woken || network.net.arrivals(host) > arrived || network.net.packets() > sent;
        drop(network);
        *self.effects.entry(fault).or_default() += u64::from(late);
        self.life(at, Life::Resumed);
    }

    /// Do something on the machine of a process that runs. A panic ends the process.
    fn visit<T>(&mut self, at: usize, act: impl FnOnce(&mut Running) -> T) -> Option<T> {
        let process = &mut self.processes[at];
        let mut running = process.running.take()?;
        let sent = self.network.lock().net.packets();
        let read = Clocks::readings();
        let visit = process.enter(self.now);
        let (result, panicked) = panics::watch(|| act(&mut running));
        for (fault, readings) in process.clocks.hidden(read, self.network.lock().net.packets() > sent) {
            *self.effects.entry(fault).or_default() += readings;
        }
        drop(visit);
        process.running = Some(running);
        let Some(text) = panicked else { return Some(result) };
        let when = self.now as f64 / 1e6;
        self.crashes.push(format!("{} crashed at {when:.3} s: {text}", process.name));
        self.end(at, Life::Exited);
        None
    }

    fn tick(&mut self) {
        self.network.lock().advance(self.now);
        self.now += TICK;
        for at in 0..self.processes.len() {
            self.run(at);
        }
        let told = std::mem::take(&mut self.board.borrow_mut().happenings);
        self.agenda.note_all(told.into_iter().map(|happening| (self.now, happening)));
    }

    /// Let a process run until now.
    fn run(&mut self, at: usize) {
        let process = &self.processes[at];
        if process.dormant || process.stops.on() {
            return;
        }
        let local = process.clocks.local(self.now);
        let hooks = process.hooks.clone();
        let ended = self.visit(at, |running| {
            running.run_until(local);
            if let Some(announce) = &*hooks.leads.borrow() {
                running.within(announce);
            }
            running.has_ended()
        });
        match ended {
            Some(true) if self.processes[at].is_client => self.processes[at].dormant = true,
            Some(true) => _ = self.end(at, Life::Exited),
            _ => {}
        }
    }
}

impl Process {
    fn new(layout: &Layout<OwnCode>, node: NodeIndex, network: &Shared) -> Process {
        let process = &layout.processes[usize::from(node.0)];
        let ip = layout.hosts[usize::from(process.host.0)].ip.into();
        let (disk, signals, mailboxes) = Default::default();
        Process {
            name: process.name.as_str().into(),
            host: process.host,
            site: Site { ip, network: network.clone(), disk, signals, mailboxes },
            address: layout.address(node),
            is_client: process.listens.is_empty(),
            clocks: Clocks::new(),
            suspended_by: Vec::new(),
            files: Files::default(),
            synced: Rc::default(),
            kept: Kept::default(),
            hooks: Rc::default(),
            incarnation: 0,
            running: None,
            stops: Stops::default(),
            arrived: 0,
            begin: None,
            dormant: false,
        }
    }

    /// Run code on its machine.
    fn enter(&mut self, now: u64) -> (Visit, Reading) {
        (self.site.enter(), self.clocks.show(now))
    }
}

impl World for OwnWorld {
    fn now(&self) -> SimTime {
        SimTime(self.now)
    }

    fn alarm(&mut self, at: SimTime, tag: u64) {
        self.agenda.alarm(at, tag);
    }

    fn request(&mut self, client: NodeIndex, request: RequestId, op: Op, deadline: Duration) {
        let content = StableHasher::digest(&(request, &op));
        let who = u32::from(client.0);
        let name = &self.processes[usize::from(client.0)].name;
        self.board.borrow_mut().tracer.note(
            self.now,
            code::REQUEST,
            who,
            content,
            format_args!("{name}: asked {op:?}"),
        );
        let at = usize::from(client.0);
        let process = &mut self.processes[at];
        let now = process.clocks.local(self.now);
        let Some(begin) = process.begin.clone() else { return };
        let wakes = std::mem::take(&mut process.dormant) && !process.stops.on();
        self.visit(at, |running| {
            if wakes {
                running.go_on(now);
            }
            running.spawn(|| begin(Request { request, op, deadline }));
        });
    }

    fn act(&mut self, fault: FaultId, action: &Action) {
        self.note(fault, action);
        let done = match action {
            Action::Kill(node) => self.end(usize::from(node.0), Life::Killed),
            Action::LoseHost(host) => self.lose_host(*host),
            Action::Start { node, data } => {
                self.start(usize::from(node.0), *data);
                false
            }
            Action::Pause { node, hold_outputs: false } => {
                self.pause(fault, usize::from(node.0));
                false
            }
            Action::Suspend(host) => {
                self.suspend(fault, *host);
                false
            }
            Action::Terminate(node) => self.terminate(usize::from(node.0)),
            Action::Readdress { host, to } => {
                self.readdress(*host, *to);
                true
            }
            // Names follow the address.
            Action::PointNames { .. } => false,
            Action::Clock(host, kind) => {
                for at in self.on(*host) {
                    self.processes[at].clocks.begin(self.now, fault, *kind);
                }
                self.refused.insert(fault, if system::SIMULATED { UNREAD } else { UNREAD_HERE });
                false
            }
            Action::Disk(node, kind) => {
                let process = &self.processes[usize::from(node.0)];
                process.site.disk.lock().begin(process.clocks.local(self.now), fault, *kind);
                self.refused.insert(fault, UNUSED);
                false
            }
            Action::Block(pairs) => {
                self.network.lock().net.cut(fault, pairs.clone());
                false
            }
            Action::Reset(pairs) => {
                self.network.lock().net.reset(fault, pairs);
                false
            }
            Action::Degrade(pairs, worse) => {
                self.network.lock().net.degrade(fault, pairs.clone(), *worse);
                false
            }
            // Reported as a fault without effect, which makes the run inconclusive.
            Action::Pause { .. }
            | Action::Certificates(..)
            | Action::Fill { .. }
            | Action::DropIdle(..)
            | Action::Demote(_)
            | Action::Promote(_)
            | Action::Release { .. }
            | Action::Damage { .. }
            | Action::Keep(_)
            | Action::DelayThreads(..)
            | Action::Recreate(_)
            | Action::Replace(_)
            | Action::Wipe(_)
            | Action::HideNames(_)
            | Action::LookUps(..)
            | Action::Rename { .. } => {
                self.refused
                    .insert(fault, "this fault does not affect servers that run as Rust code in a test");
                false
            }
        };
        *self.effects.entry(fault).or_default() += u64::from(done);
    }

    fn undo(&mut self, fault: FaultId) {
        self.network.lock().net.heal(fault);
        for at in 0..self.processes.len() {
            let process = &mut self.processes[at];
            process.clocks.end(self.now, fault);
            process.site.disk.lock().end(process.clocks.local(self.now), fault);
            if process.suspended_by.extract_if(.., |by| *by == fault).count() > 0 {
                process.clocks.stop(self.now, !process.suspended_by.is_empty());
                if process.suspended_by.is_empty() {
                    self.network.lock().net.resume(process.host);
                }
            }
            self.resume(fault, at);
        }
    }

    fn effects(&self, fault: FaultId) -> u64 {
        let disks = self.processes.iter().map(|process| process.site.disk.lock().effects(fault));
        let known = self.effects.get(&fault).copied().unwrap_or(0);
        known + self.network.lock().net.effects(fault) + disks.sum::<u64>()
    }

    fn why_without_effect(&self, fault: FaultId) -> Option<String> {
        // Faults that found no target did not act.
        let targetless = !self.effects.contains_key(&fault) && !self.board.borrow().has_roles;
        let role = "no server has announced its role: call Env::announce_role";
        self.refused.get(&fault).copied().or(targetless.then_some(role)).map(str::to_owned)
    }

    fn advance(&mut self, happenings: &mut Vec<Happening>) -> bool {
        loop {
            if self.agenda.tell(happenings).is_some() {
                return true;
            }
            if let Some(tag) = self.agenda.due(self.now) {
                happenings.push(Happening::Alarm(tag));
                return true;
            }
            if self.agenda.next_alarm().is_none() {
                return false;
            }
            self.tick();
        }
    }

    fn inspect(&self, _: NodeIndex) -> Vec<Inspection> {
        Vec::new()
    }

    fn messages(&self) -> u64 {
        0
    }

    fn trace(&self) -> Option<TraceHash> {
        Some(self.board.borrow().tracer.hash())
    }
}
