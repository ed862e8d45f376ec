//! Holds the part of the world that one process sees: its links, its clock and its disk. The child processes of a drill
//! and the clients inside the world's own process share this code.

use firedrill_checkers::record::NodeIndex;
use firedrill_contract::{SocketAddrV4, System};
use firedrill_driver::driver::{Clock, Gate, Resolved, Resolver};
use firedrill_driver::faulty_disk::Trouble;
use firedrill_driver::host::machine_clock;
use firedrill_driver::tls::Tls;
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::shared::links::Links;
use firedrill_simulator::shared::network::Network;
use firedrill_simulator::shared::troubles::{CertificateFaults, ClockFaults, DiskFaults};
use firedrill_simulator::world::{Action, ClockFault, FaultId, HostIndex, Layout, Names, Resolution};
use std::cell::{Ref, RefCell};
use std::rc::Rc;
use std::time::Duration;

/// Lost hosts are cut off under numbers of their own.
const OWN_FAULTS: u32 = 1 << 30;

pub(super) struct Part {
    host: HostIndex,
    node: Option<NodeIndex>,
    zone: String,
    pub(super) links: Links,
    pub(super) clock: Clock,
    pub(super) trouble: Trouble,
    /// The host's certificates, where streams are encrypted.
    pub(super) tls: Option<Tls>,
    names: Rc<RefCell<Names>>,
    clock_faults: ClockFaults,
    disk_faults: DiskFaults,
    certificate_faults: CertificateFaults,
    suspended: Vec<FaultId>,
    done: Vec<(FaultId, u64)>,
    /// Steps of the node, by which readings of a wrong clock are counted.
    pub(super) steps: u64,
}

impl Part {
    /// The part of `node`, or of a client on `host`.
    pub(super) fn new<S: System>(
        layout: &Layout<S>,
        settings: &WorldSettings,
        host: HostIndex,
        node: Option<NodeIndex>,
    ) -> Part {
        let mut network = Network::new(settings.seed, layout.hosts.len(), settings.latencies.clone());
        for (pair, latency) in &settings.links {
            network.set_latency(*pair, *latency);
        }
        let ips = layout.hosts.iter().map(|host| host.ip).collect();
        let linear = settings.syn_linear_timeouts;
        Part {
            host,
            node,
            zone: layout.hosts[usize::from(host.0)].zone.clone(),
            links: Links::new(network, ips, Duration::from_micros, linear, Box::new(super::wire::monotonic)),
            clock: machine_clock(),
            trouble: Trouble::default(),
            tls: None,
            names: Rc::new(RefCell::new(layout.names.clone())),
            clock_faults: ClockFaults::default(),
            disk_faults: DiskFaults::default(),
            certificate_faults: CertificateFaults::default(),
            suspended: Vec::new(),
            done: Vec::new(),
            steps: 0,
        }
    }

    pub(super) fn host(&self) -> HostIndex {
        self.host
    }

    pub(super) fn zone(&self) -> &str {
        &self.zone
    }

    pub(super) fn gate(&self) -> &Gate {
        self.links.gate()
    }

    /// What host names mean now, in every zone.
    pub(super) fn names(&self) -> Ref<'_, Names> {
        self.names.borrow()
    }

    pub(super) fn resolver(&self) -> Resolver {
        let names = self.names.clone();
        let zone = self.zone.clone();
        Box::new(move |name, port| match names.borrow().resolve(&zone, name) {
            Resolution::Ip(ip) => Resolved::Host(SocketAddrV4::new(ip, names.borrow().port(name, port))),
            Resolution::Unknown => Resolved::Unknown,
            Resolution::BlackHole => Resolved::BlackHole,
        })
    }

    /// Do what of a fault happens here. Signals to processes are the world's.
    pub(super) fn act(&mut self, fault: FaultId, action: &Action) {
        match action {
            Action::Block(pairs) => self.links.cut(fault, pairs),
            Action::Degrade(pairs, worse) => self.links.degrade(fault, pairs, *worse),
            Action::Suspend(host) if *host != self.host => {
                let pairs = self.links.pairs_of(*host);
                self.links.cut(fault, &pairs);
            }
            Action::Suspend(_) => {
                self.suspended.push(fault);
                self.clock.stand();
            }
            Action::LoseHost(host) if *host != self.host => self.lose(*host),
            Action::Clock(host, kind) if *host == self.host => self.clock_fault(fault, *kind),
            Action::Disk(node, kind) if Some(*node) == self.node => {
                self.disk_faults.begin(fault, *kind, self.trouble.troubled());
                self.trouble.set(|state| self.disk_faults.apply(state, Some(*kind)));
            }
            Action::Rename { zone, name, to } => {
                self.names.borrow_mut().change(fault, zone, name, *to);
            }
            Action::Certificates(host, _) if *host == self.host => {
                self.certificate_faults.begin(fault, self.handshakes());
            }
            Action::HideNames(ip) => self.names.borrow_mut().hide(fault, *ip),
            Action::PointNames { from, to } => self.names.borrow_mut().point(*from, *to),
            Action::LoseHost(_)
            | Action::Readdress { .. }
            | Action::LookUps(..)
            | Action::Reset(_)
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
            | Action::Certificates(..)
            | Action::Clock(..)
            | Action::Disk(..)
            | Action::Kill(_)
            | Action::Start { .. }
            | Action::Pause { .. }
            | Action::Terminate(_) => {}
        }
    }

    /// Another host lost its power.
    pub(super) fn lose(&mut self, host: HostIndex) {
        let pairs = self.links.pairs_of(host);
        self.links.cut(FaultId(OWN_FAULTS + u32::from(host.0)), &pairs);
        self.links.gate().lose_host(self.links.ip(host));
    }

    /// It has power again.
    pub(super) fn boot(&mut self, host: HostIndex) {
        self.links.undo(FaultId(OWN_FAULTS + u32::from(host.0)));
    }

    fn clock_fault(&mut self, fault: FaultId, kind: ClockFault) {
        self.clock_faults.begin(fault, kind, self.steps);
        match kind {
            ClockFault::Jump(micros) => self.clock.jump_wall(micros),
            ClockFault::Drift(_) => self.set_drift(),
        }
    }

    fn set_drift(&self) {
        self.clock.set_drift(self.clock_faults.drift());
    }

    pub(super) fn undo(&mut self, fault: FaultId) {
        let effects = self.own_effects(fault);
        if effects > 0 {
            self.done.push((fault, effects));
        }
        self.links.undo(fault);
        self.names.borrow_mut().undo(fault);
        if self.suspended.extract_if(.., |by| *by == fault).count() > 0 && self.suspended.is_empty() {
            self.clock.go_on();
        }
        for kind in self.clock_faults.end(fault) {
            match kind {
                ClockFault::Jump(micros) => self.clock.jump_wall(-micros),
                ClockFault::Drift(_) => self.set_drift(),
            }
        }
        self.certificate_faults.end(fault, self.handshakes());
        if self.disk_faults.end(fault, self.trouble.troubled()).is_some() {
            self.trouble.set(|state| self.disk_faults.apply(state, None));
        }
    }

    /// Effects on clock, certificates and disk of a fault that is on.
    fn own_effects(&self, fault: FaultId) -> u64 {
        self.clock_faults.readings(fault, self.steps)
            + self.certificate_faults.effects(fault, self.handshakes())
            + self.disk_faults.effects(fault, self.trouble.troubled())
    }

    /// Handshakes of this process so far.
    fn handshakes(&self) -> u64 {
        self.tls.as_ref().map_or(0, Tls::handshakes)
    }

    /// Effects of a fault here so far.
    pub(super) fn effects(&self, fault: FaultId) -> u64 {
        let done: u64 = self.done.iter().filter(|(by, _)| *by == fault).map(|(_, count)| count).sum();
        done + self.own_effects(fault) + self.links.effects(fault) + self.names.borrow().effects(fault)
    }
}
