//! Implements `firedrill node --drill`, a child process of a drill. The process reads orders from standard input and
//! reports events on standard output. It exits when its input closes or its parent dies.

use super::part::Part;
use super::servers::be_server;
use super::wire::{Assignment, Line, Order, monotonic};
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::flat::FlatMap;
use firedrill_contract::{
    ChildId, Observation, Orchestration, Outcome, RequestId, Shard, Signal, SocketAddrV4, System, stream,
};
use firedrill_driver::disk::{Disk, Folder};
use firedrill_driver::driver::{self, Direction, Driver, Handle, Limits, Reports, TokioNet, Wire};
use firedrill_driver::faulty_disk::FaultyDisk;
use firedrill_driver::host::live;
use firedrill_driver::tls::{Tls, TlsNet};
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::kernel::process::PURPOSE_PROTOCOL;
use firedrill_simulator::shared::counts::Counts;
use firedrill_simulator::world::{Action, FaultId, Layout};
use std::cell::RefCell;
use std::io::{self, BufRead, Write};
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::mpsc;

/// How often effects and the pulse are told.
const PULSE: Duration = Duration::from_millis(100);

/// A pulse so late means that the process was stopped.
const STOOD: u64 = 250_000;

/// Reads which node this process is to run; from then on this process dies with its parent.
///
/// # Errors
/// It cannot be read.
pub fn read_assignment() -> io::Result<Assignment> {
    // Other systems lack this call. There, the node ends when its input does.
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
    let mut first = String::new();
    io::stdin().lock().read_line(&mut first)?;
    Ok(serde_json::from_str(&first)?)
}

/// Lines on their way to the parent; a thread writes them, so that a full pipe does not stop the node.
#[derive(Clone)]
struct ParentPipe(std::sync::mpsc::Sender<Line>);

impl ParentPipe {
    fn new() -> (ParentPipe, std::thread::JoinHandle<()>) {
        let (sender, lines) = std::sync::mpsc::channel::<Line>();
        let writer = std::thread::spawn(move || {
            let mut out = io::stdout().lock();
            for line in lines {
                let Ok(text) = serde_json::to_string(&line) else { return };
                // The leading end of line: what the program may have printed without one is none of ours.
                if writeln!(out, "\n{text}").and_then(|()| out.flush()).is_err() {
                    return;
                }
            }
        });
        (ParentPipe(sender), writer)
    }

    fn say(&self, line: Line) {
        // Without a parent there is no reader, and the end of the input ends the process.
        let _ = self.0.send(line);
    }
}

struct Reporter {
    parent: ParentPipe,
    node: NodeIndex,
    counts: Counts,
}

impl<S: System> Reports<S> for Reporter {
    fn complete(&mut self, _: RequestId, _: Outcome, _: Option<SocketAddrV4>) {}

    fn observe(&mut self, shard: Shard, fact: Observation) {
        self.parent.say(Line::Observed { at: monotonic(), shard, fact: fact.into() });
    }

    fn orchestrate(&mut self, target: SocketAddrV4, action: Orchestration) {
        self.parent.say(Line::Orchestrated { target, action });
    }

    fn run(&mut self, child: ChildId, program: &str, arguments: &[String]) {
        let program = program.to_owned();
        let arguments = arguments.to_vec();
        self.parent.say(Line::Ran { child, program, arguments });
    }

    fn kill_child(&mut self, child: ChildId) {
        self.parent.say(Line::KilledChild(child));
    }

    fn received(&mut self, _: Direction, _: &S::Message) {
        self.counts.received();
    }

    fn carried(&mut self, peer: SocketAddrV4, bytes: usize) {
        self.counts.carried(self.node, peer, bytes);
    }

    fn held(&mut self) {
        self.parent.say(Line::Held);
    }
}

/// Runs the assigned node of this layout, until the parent or the node ends it.
///
/// # Errors
/// A port cannot be bound, or a folder not be made.
pub fn run_node<S: System>(
    assignment: Assignment,
    mut layout: Layout<S>,
    settings: &WorldSettings,
    wire: Rc<dyn Wire<S>>,
) -> io::Result<()> {
    let node = NodeIndex(assignment.node);
    let host = layout.processes[usize::from(node.0)].host;
    let ip = layout.hosts[usize::from(host.0)].ip;
    if let Some(server) = &layout.processes[usize::from(node.0)].server {
        return Err(be_server(server, assignment.listen.unwrap_or(layout.address(node)), &assignment));
    }
    let counts = Counts::new(&layout);
    let mut part = Part::new(&layout, settings, host, Some(node));
    part.tls = assignment.tls.as_deref().map(Tls::new).transpose()?;
    assignment.lost.iter().for_each(|lost| part.lose(*lost));
    assignment.faults.iter().for_each(|(fault, action)| part.act(*fault, action));
    // What is on already acts on this incarnation too, and that is to be told.
    let faults = assignment.faults.iter().map(|(fault, _)| (*fault, 0)).collect();
    let part = Rc::new(RefCell::new(part));
    let process = layout.processes.swap_remove(usize::from(node.0));
    let (parent, writer) = ParentPipe::new();
    let setup = {
        let part = part.borrow();
        driver::Setup {
            net: Rc::new(TlsNet { net: Rc::new(TokioNet), tls: part.tls.clone() }),
            wire,
            disk: Disk::new(FaultyDisk::new(
                Folder::new(&assignment.data)?.with_synced_notes(),
                part.trouble.clone(),
            ))
            .after_wipes(assignment.wipes),
            clock: part.clock.clone(),
            gate: part.gate().clone(),
            random: stream(assignment.seed, PURPOSE_PROTOCOL, u32::from(node.0), assignment.incarnation),
            source: Some(ip),
            ports: process.listens.iter().map(|(port, kind)| (SocketAddrV4::new(ip, *port), *kind)).collect(),
            resolver: part.resolver(),
            reports: Box::new(Reporter { parent: parent.clone(), node, counts: counts.clone() }),
            notes: assignment.notes,
            limits: Limits::default(),
        }
    };
    let (mut driver, handle) = Driver::new((process.make)(), setup);
    let mut orders = listen();
    let done = live(Box::pin(async move {
        driver.listen().await?;
        parent.say(Line::Ready);
        while !matches!(orders.recv().await, Some(Order::Go) | None) {}
        let life = Life { part, handle, parent, counts, faults };
        tokio::select! {
            biased;
            done = driver.run() => done.map(|_| ()),
            () = life.obey(&mut orders) => Ok(()),
        }
    }));
    let _ = writer.join();
    done
}

/// Orders as they come, from a thread of their own; the channel closes with the input.
fn listen() -> mpsc::UnboundedReceiver<Order> {
    let (sender, orders) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        for line in io::stdin().lock().lines() {
            let Some(order) = line.ok().and_then(|line| serde_json::from_str(&line).ok()) else { return };
            if sender.send(order).is_err() {
                return;
            }
        }
    });
    orders
}

struct Life<S: System> {
    part: Rc<RefCell<Part>>,
    handle: Handle<S>,
    parent: ParentPipe,
    counts: Counts,
    /// Faults with the effects that were told.
    faults: FlatMap<FaultId, u64>,
}

impl<S: System> Life<S> {
    /// Obey until the input ends.
    async fn obey(mut self, orders: &mut mpsc::UnboundedReceiver<Order>) {
        let mut beat = monotonic();
        loop {
            tokio::select! {
                biased;
                order = orders.recv() => match order {
                    Some(Order::Show) => {
                        self.parent.say(Line::Shown(self.handle.exhibits()));
                        // That took time although the process was not stopped.
                        beat = monotonic();
                    }
                    Some(order) => self.order(order),
                    None => return,
                },
                () = tokio::time::sleep(PULSE) => {}
            }
            let now = monotonic();
            if now - beat > STOOD {
                self.parent.say(Line::Stood { micros: now - beat });
            }
            beat = now;
            self.report_effects();
        }
    }

    fn order(&mut self, order: Order) {
        match order {
            Order::Go | Order::Show => {}
            Order::Act(fault, action) => {
                self.faults.entry(fault).or_default();
                if let Action::Pause { hold_outputs: true, .. } = action {
                    self.handle.hold();
                }
                self.part.borrow_mut().act(fault, &action);
                if let Action::Suspend(host) = action
                    && host == self.part.borrow().host()
                {
                    self.parent.say(Line::Standing);
                }
            }
            Order::Undo(fault) => self.part.borrow_mut().undo(fault),
            Order::Boot(host) => self.part.borrow_mut().boot(host),
            Order::Release => self.handle.release(),
            Order::Terminate => self.handle.signal(Signal::Terminate),
            Order::ChildEnded(child, ended) => self.handle.child_ended(child, ended),
        }
    }

    fn report_effects(&mut self) {
        self.part.borrow_mut().steps = self.handle.steps();
        let part = self.part.borrow();
        for (fault, reported) in &mut self.faults {
            let count = part.effects(*fault);
            if count != *reported {
                *reported = count;
                self.parent.say(Line::Effects { fault: *fault, count });
            }
        }
        self.parent.say(Line::Said(self.counts.said()));
    }
}
