//! Starts, pauses and stops the child processes of the `tcp` backend.

use super::Tcp;
use super::home::{self, ChildEvent, ClientEvents, Orders};
use super::relays::Relay;
use super::servers::{CONFIG, translate};
use super::wire::{Assignment, Line, Order, monotonic};
use firedrill_checkers::record::{Life, NodeClass, NodeIndex, SimTime};
use firedrill_contract::{
    Observation, Orchestration, Outcome, RequestId, Shard, SocketAddrV4, System, stream,
};
use firedrill_driver::disk::{Disk, Folder};
use firedrill_driver::driver::{self, Direction, Driver, Handle, Limits, Reports, TokioNet};
use firedrill_driver::memory_disk::MemoryDisk;
use firedrill_driver::tls::TlsNet;
use firedrill_simulator::kernel::process::PURPOSE_PROTOCOL;
use firedrill_simulator::shared::counts::Counts;
use firedrill_simulator::shared::stops::Stops;
use firedrill_simulator::world::{Action, Data, FaultId, Happening, HostIndex, Server};
use rustix::process::{Pid, Signal, kill_process};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, Stdio};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// Removes a node's folder, or all files in it but these and the notes about them.
fn wipe(folder: &Path, left: &[&str]) {
    if left.is_empty() {
        return drop(std::fs::remove_dir_all(folder));
    }
    for file in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = file.file_name();
        if !left.iter().any(|left| name.to_string_lossy().starts_with(left)) {
            let path = file.path();
            let _ = if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) };
        }
    }
}

pub(super) struct Process<S: System> {
    pub(super) name: String,
    pub(super) class: NodeClass,
    pub(super) host: HostIndex,
    pub(super) make: firedrill_simulator::world::Factory<S>,
    /// What runs in its place.
    pub(super) server: Option<Server>,
    /// One for each address at which others know it.
    pub(super) relays: Vec<Relay>,
    /// It runs in a child; clients do not.
    pub(super) real: bool,
    pub(super) address: SocketAddrV4,
    pub(super) starts_at: SimTime,
    pub(super) incarnation: u32,
    /// How many times its data were wiped.
    pub(super) wipes: u32,
    pub(super) child: Option<Running>,
    pub(super) client: Option<Client<S>>,
    pub(super) stops: Stops,
}

impl<S: System> Process<S> {
    pub(super) fn new(process: firedrill_simulator::world::Process<S>, address: SocketAddrV4) -> Self {
        Process {
            name: process.name,
            class: process.class,
            host: process.host,
            make: process.make,
            server: process.server,
            relays: Vec::new(),
            real: !process.listens.is_empty(),
            address,
            starts_at: process.starts_at,
            incarnation: 0,
            wipes: 0,
            child: None,
            client: None,
            stops: Stops::default(),
        }
    }
}

pub(super) struct Client<S: System> {
    pub(super) handle: Handle<S>,
    pub(super) running: home::Running,
}

pub(super) struct Running {
    pub(super) child: std::process::Child,
    /// None: a server that is not ours.
    pub(super) orders: Option<ChildStdin>,
    /// Such a server is asked while this is kept.
    pub(super) _asked: Option<Arc<()>>,
}

pub(super) struct Reporter {
    pub(super) node: NodeIndex,
    pub(super) reported: ClientEvents,
    pub(super) orders: Orders,
    pub(super) counts: Counts,
}

impl<S: System> Reports<S> for Reporter {
    fn orchestrate(&mut self, target: SocketAddrV4, action: Orchestration) {
        self.orders.borrow_mut().push((target, action));
    }

    fn complete(&mut self, request: RequestId, outcome: Outcome, by: Option<SocketAddrV4>) {
        let happening = Happening::Completed { node: self.node, request, outcome, by };
        self.reported.borrow_mut().push((monotonic(), happening));
    }

    fn observe(&mut self, shard: Shard, fact: Observation) {
        let happening = Happening::Observed { node: self.node, shard, fact };
        self.reported.borrow_mut().push((monotonic(), happening));
    }

    fn received(&mut self, _: Direction, _: &S::Message) {
        self.counts.received();
    }

    fn carried(&mut self, peer: SocketAddrV4, bytes: usize) {
        self.counts.carried(self.node, peer, bytes);
    }
}

impl<S: System> Tcp<S> {
    pub(super) fn data(&self, node: u16) -> PathBuf {
        self.folder.path().join(format!("node-{node}"))
    }

    /// Bring a process up, if it is down.
    pub(super) fn spawn(&mut self, node: u16) -> io::Result<()> {
        let process = &mut self.processes[usize::from(node)];
        if process.child.is_some() || process.client.is_some() {
            return Ok(());
        }
        process.incarnation += 1;
        if process.real { self.spawn_child(node) } else { self.spawn_client(node) }
    }

    pub(super) fn spawn_child(&mut self, node: u16) -> io::Result<()> {
        let Process { incarnation, wipes, .. } = self.processes[usize::from(node)];
        let data = self.data(node);
        let listen = self.open_way(node)?;
        self.write_hosts()?;
        let process = &self.processes[usize::from(node)];
        let host = process.host;
        let log = process.server.as_ref().map(|server| (server.log)());
        let mut child = Command::new(&self.program)
            .args(&self.arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut orders = child.stdin.take().expect("it is piped");
        let output = child.stdout.take().expect("it is piped");
        let assignment = Assignment {
            node,
            incarnation,
            wipes,
            data,
            faults: self.faults.clone(),
            lost: self.lost.clone(),
            tls: self.registry.as_ref().map(|registry| registry.folder(host)),
            listen,
            ..self.assignment.clone()
        };
        writeln!(orders, "{}", serde_json::to_string(&assignment).map_err(io::Error::other)?)?;
        let ours = log.is_none();
        match log {
            Some(log) => {
                self.home.listen_to(node, incarnation, output, translate(log, self.assignment.notes));
            }
            None => self.home.listen_to(node, incarnation, output, |line| {
                serde_json::from_str(line).into_iter().collect()
            }),
        }
        let orders = ours.then_some(orders);
        self.processes[usize::from(node)].child = Some(Running { child, orders, _asked: self.look_at(node) });
        Ok(())
    }

    pub(super) fn spawn_client(&mut self, node: u16) -> io::Result<()> {
        let process = &self.processes[usize::from(node)];
        let part = &self.parts[usize::from(process.host.0)];
        let setup = driver::Setup {
            net: Rc::new(TlsNet { net: Rc::new(TokioNet), tls: part.tls.clone() }),
            wire: self.wire.clone(),
            disk: Disk::new(MemoryDisk::default()),
            clock: part.clock.clone(),
            gate: part.gate().clone(),
            random: stream(self.assignment.seed, PURPOSE_PROTOCOL, u32::from(node), process.incarnation),
            source: Some(*process.address.ip()),
            ports: Vec::new(),
            resolver: part.resolver(),
            reports: Box::new(Reporter {
                node: NodeIndex(node),
                reported: self.home.reported.clone(),
                orders: self.home.orders.clone(),
                counts: self.counts.clone(),
            }),
            notes: self.assignment.notes,
            limits: Limits::default(),
        };
        let (driver, handle) = Driver::new((process.make)(), setup);
        let running = self.home.run(Box::pin(driver.run()));
        self.processes[usize::from(node)].client = Some(Client { handle, running });
        Ok(())
    }

    pub(super) fn order(&mut self, node: u16, order: &Order) {
        let running = self.processes[usize::from(node)].child.as_mut();
        let Some(orders) = running.and_then(|running| running.orders.as_mut()) else { return };
        let text = serde_json::to_string(order).expect("orders are JSON");
        // A process that has just died takes no orders; its end is told by its output.
        let _ = writeln!(orders, "{text}");
    }

    pub(super) fn order_all(&mut self, order: &Order) {
        (0..self.processes.len() as u16).for_each(|node| self.order(node, order));
    }

    pub(super) fn is_up(&self, node: u16) -> bool {
        let process = &self.processes[usize::from(node)];
        process.child.is_some() || process.client.is_some()
    }

    pub(super) fn signal(&self, node: u16, signal: Signal) {
        let running = self.processes[usize::from(node)].child.as_ref();
        if let Some(pid) = running.and_then(|running| Pid::from_raw(running.child.id() as i32)) {
            // It may have ended meanwhile; it is not waited for yet, so the number is still its own.
            let _ = kill_process(pid, signal);
        }
    }

    /// SIGTERM: to our nodes in order with the rest that they are told.
    pub(super) fn terminate(&mut self, node: u16) {
        if self.processes[usize::from(node)].server.is_some() {
            self.signal(node, Signal::TERM);
        }
        self.order(node, &Order::Terminate);
    }

    pub(super) fn life(&mut self, node: u16, life: Life) {
        self.agenda.note(self.now, Happening::Life { node: NodeIndex(node), life });
    }

    pub(super) fn end(&mut self, node: u16, life: Life) -> bool {
        if !self.is_up(node) {
            return false;
        }
        let process = &mut self.processes[usize::from(node)];
        process.stops = Stops::default();
        if life != Life::HostLost {
            // A machine that runs refuses connections to a process that does not.
            process.relays.clear();
        }
        if let Some(mut running) = process.child.take() {
            let _ = running.child.kill();
            let _ = running.child.wait();
        }
        if let Some(client) = process.client.take() {
            client.running.kill();
        }
        self.life(node, life);
        true
    }

    pub(super) fn start(&mut self, node: u16, data: Data) {
        if self.is_up(node) {
            return;
        }
        if let Some(left) = data.left::<S>() {
            let mut left = left.to_vec();
            if !left.is_empty() && self.processes[usize::from(node)].server.is_some() {
                left.push(CONFIG);
            }
            wipe(&self.data(node), &left);
            self.processes[usize::from(node)].wipes += 1;
        }
        if let Err(error) = self.spawn(node) {
            panic!("a process could not be started: {error}");
        }
        let process = &self.processes[usize::from(node)];
        if process.client.is_some() || process.server.is_some() {
            self.boot(node);
        }
        self.order(node, &Order::Go);
        self.life(node, Life::Up);
    }

    /// A process is up: if its host had lost power, the others may see it again.
    pub(super) fn boot(&mut self, node: u16) {
        let host = self.processes[usize::from(node)].host;
        if let Some(at) = self.lost.iter().position(|lost| *lost == host) {
            self.lost.remove(at);
            self.order_all(&Order::Boot(host));
            self.parts.iter_mut().for_each(|part| part.boot(host));
        }
    }

    pub(super) fn lose_host(&mut self, host: HostIndex) -> bool {
        let was_up = !self.lost.contains(&host);
        self.order_all(&Order::Act(FaultId(u32::MAX), Action::LoseHost(host)));
        self.parts.iter_mut().for_each(|part| part.act(FaultId(u32::MAX), &Action::LoseHost(host)));
        // The others must have closed their gates before the dying sockets speak.
        std::thread::park_timeout(Duration::from_millis(5));
        self.lost.push(host);
        for node in self.nodes_on(host) {
            self.end(node, Life::HostLost);
            self.children.host_lost(NodeIndex(node));
            if self.processes[usize::from(node)].server.is_none() {
                let _ = Folder::lose_unsynced(&self.data(node));
            }
        }
        was_up
    }

    pub(super) fn nodes_on(&self, host: HostIndex) -> Vec<u16> {
        let all = 0..self.processes.len() as u16;
        all.filter(|node| self.processes[usize::from(*node)].host == host).collect()
    }

    // ---------------------------------------------------------------------------------------------------- pauses

    pub(super) fn stop(&mut self, fault: FaultId, node: u16) {
        if !self.is_up(node) {
            return;
        }
        self.signal(node, Signal::STOP);
        if let Some(client) = &self.processes[usize::from(node)].client {
            client.running.freeze(true);
        }
        self.processes[usize::from(node)].stops.stop(fault);
        self.life(node, Life::Paused);
    }

    pub(super) fn resume(&mut self, fault: FaultId, node: u16) {
        let lifted = self.processes[usize::from(node)].stops.lift(fault);
        if lifted.release {
            self.order(node, &Order::Release);
        }
        if !lifted.runs {
            return;
        }
        if let Some(client) = &self.processes[usize::from(node)].client {
            client.running.freeze(false);
            *self.own_effects.entry(fault).or_default() += 1;
            return self.life(node, Life::Resumed);
        }
        if self.processes[usize::from(node)].server.is_some() {
            *self.own_effects.entry(fault).or_default() += 1;
        } else {
            self.thawed.push((fault, node));
        }
        self.signal(node, Signal::CONT);
        self.life(node, Life::Resumed);
    }

    pub(super) fn held(&mut self, node: u16) {
        let Some(fault) = self.processes[usize::from(node)].stops.held() else { return };
        *self.own_effects.entry(fault).or_default() += 1;
        self.stop(fault, node);
    }

    /// Let the clocks of a machine stand, then stop its processes: so that no timer fires when they go on.
    pub(super) fn suspend(&mut self, fault: FaultId, host: HostIndex) {
        self.spread(fault, &Action::Suspend(host));
        for node in self.nodes_on(host) {
            self.await_line(node, Duration::from_secs(1), |line| matches!(line, Line::Standing));
            self.stop(fault, node);
        }
    }

    /// The next such line of a child while the clients stand still; `None` if it is stopped, dies, or lets us wait for so long.
    pub(super) fn await_line(
        &mut self,
        node: u16,
        patience: Duration,
        wanted: fn(&Line) -> bool,
    ) -> Option<Line> {
        let late = monotonic() + patience.as_micros() as u64;
        while self.processes[usize::from(node)].child.is_some()
            && !self.processes[usize::from(node)].stops.on()
        {
            let left = Duration::from_micros(late.checked_sub(monotonic())?);
            match self.home.await_event(left)? {
                ChildEvent::Line(by, _, line) if by == node && wanted(&line) => return Some(line),
                event => self.hear(event),
            }
        }
        None
    }
}
