//! Defines `Env`, through which a process of the user's code accesses its simulated environment.

use super::bound::Bound;
use super::clocks;
use super::fabric::Shared;
use super::messages::Hooks;
use super::net::Site;
use super::whole_files::Synced;
use crate::trace::{StableHasher, Tracer};
use crate::world::Happening;
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::{ChaCha8Rng, Observation, Outcome, RequestId, Role, Shard, SocketAddrV4};
use std::any::{Any, TypeId};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::time::SystemTime;

/// The events that processes report to the world, in order.
pub(super) struct EventBoard {
    pub(super) happenings: Vec<Happening>,
    pub(super) tracer: Tracer,
    /// The network, which also provides the current time.
    pub(super) network: Shared,
    /// Whether any process has announced its role.
    pub(super) has_roles: bool,
}

/// Codes of traced events.
pub(super) mod code {
    pub(in crate::own) const REQUEST: u32 = 1;
    pub(in crate::own) const COMPLETED: u32 = 2;
    pub(in crate::own) const OBSERVED: u32 = 3;
    pub(in crate::own) const FAULT: u32 = 4;
    pub(in crate::own) const LIFE: u32 = 5;
}

/// The files that survive the end of a process, by name. Each write is durable at once, unless the process uses
/// [`Env::sync`].
pub type Files = Rc<RefCell<BTreeMap<String, Vec<u8>>>>;

/// Values that survive the end of a process, one of each type.
pub(super) type Kept = Rc<RefCell<BTreeMap<TypeId, Box<dyn Any>>>>;

/// A process's handle to its simulated environment. It is cheap to clone. It is `Send` for libraries that require that,
/// but it works only on the runtime of its own process.
#[derive(Clone)]
pub struct Env(Bound<Rc<Surroundings>>);

pub(super) struct Surroundings {
    pub(super) name: Rc<str>,
    pub(super) node: NodeIndex,
    pub(super) incarnation: u32,
    pub(super) address: SocketAddrV4,
    pub(super) servers: Rc<Vec<(String, SocketAddrV4)>>,
    pub(super) files: Files,
    pub(super) synced: Rc<RefCell<Synced>>,
    pub(super) kept: Kept,
    pub(super) site: Site,
    pub(super) random: RefCell<ChaCha8Rng>,
    /// The last value that was passed to [`Env::announce_leader`].
    pub(super) leads: Cell<Option<bool>>,
    pub(super) hooks: Rc<Hooks>,
    pub(super) board: Rc<RefCell<EventBoard>>,
}

impl Env {
    pub(super) fn new(surroundings: Surroundings) -> Env {
        Env(Bound::new(Rc::new(surroundings)))
    }

    /// Returns the callbacks that the process has registered.
    pub(super) fn hooks(&self) -> &Rc<Hooks> {
        &self.0.hooks
    }

    /// Returns the name of this process.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// Returns how many times this process has been started. The first start is 1.
    pub fn incarnation(&self) -> u32 {
        self.0.incarnation
    }

    /// Returns the address at which this server should listen. For a client, the port is 0.
    pub fn address(&self) -> SocketAddrV4 {
        self.0.address
    }

    /// Returns the name and address of every server, in the scenario's order.
    pub fn servers(&self) -> &[(String, SocketAddrV4)] {
        &self.0.servers
    }

    /// Returns the index of this server in [`Env::servers`], starting at 0, for protocols that number their servers.
    ///
    /// # Panics
    /// Panics if this process is a client.
    pub fn number(&self) -> usize {
        let place = self.0.servers.iter().position(|(name, _)| **name == *self.0.name);
        place.unwrap_or_else(|| panic!("{} is a client: only servers have a number", self.0.name))
    }

    /// Returns the files that survived earlier starts of this process. There are none at the first start and after a
    /// restart without data.
    pub fn files(&self) -> Files {
        self.0.files.clone()
    }

    /// Makes the current content of [`Env::files`] durable. Once a process has called this, disk faults affect it, and
    /// a power loss keeps the synced data and only a part of the rest.
    ///
    /// # Errors
    /// Fails during a disk fault. Data that was not synced before is lost at the next power loss, even if a later sync
    /// succeeds.
    pub async fn sync(&self) -> io::Result<()> {
        let content = self.0.files.borrow().clone();
        let result = self.0.site.disk.sync().await;
        self.0.synced.borrow_mut().end(&content, &result);
        result
    }

    /// Waits for SIGTERM. A process that has called this, or has used `tokio::signal`, is expected to exit by itself
    /// when the signal arrives. Any other process ends at once.
    pub fn terminated(&self) -> impl Future<Output = ()> + use<> {
        let mut signal = self.0.site.signals.handle();
        async move { _ = signal.recv().await }
    }

    /// Returns the machine's wall-clock time. On x86-64 Linux, `SystemTime::now` returns the same time. On other
    /// platforms it returns the real time, which clock faults do not affect.
    pub fn wall_clock(&self) -> SystemTime {
        clocks::system_time()
    }

    /// Returns a value that survives the end of the process, as [`Env::files`] do. For example, it can be your own
    /// store that models a disk on which every write is synced.
    ///
    /// `make` is called the first time, and again after a restart without data. There is one value of each type.
    pub fn keep<T: 'static>(&self, make: impl FnOnce() -> T) -> Arc<T> {
        let kept =
            |kept: &BTreeMap<TypeId, Box<dyn Any>>| kept.get(&TypeId::of::<T>())?.downcast_ref().cloned();
        if let Some(ours) = kept(&self.0.kept.borrow()) {
            return ours;
        }
        let made = Arc::new(make());
        self.0.kept.borrow_mut().insert(TypeId::of::<T>(), Box::new(made.clone()));
        made
    }

    /// Returns this process's random number generator. The same seed always gives the same numbers.
    pub fn random(&self) -> std::cell::RefMut<'_, ChaCha8Rng> {
        self.0.random.borrow_mut()
    }

    /// Announces this server's role. Faults use it to resolve the target `primary`, and two primaries that both accept
    /// writes count as a split-brain.
    pub fn announce_role(&self, role: Role) {
        self.announce(Observation::Role(role));
    }

    /// Announces whether this server would acknowledge a write that arrived now.
    pub fn announce_writable(&self, writable: bool) {
        self.announce(Observation::Writable(writable));
    }

    /// Announces that this server is the primary and accepts writes (`true`), or is a replica and does not (`false`).
    /// Repeating the same value has no effect, so you can call this after each step of a protocol.
    pub fn announce_leader(&self, leads: bool) {
        if self.0.leads.replace(Some(leads)) != Some(leads) {
            self.announce_role(if leads { Role::Primary } else { Role::Replica });
            self.announce_writable(leads);
        }
    }

    /// Calls `leads` after each millisecond in which the process ran, and [announces](Env::announce_leader) the result.
    /// Use this with a library that can report whether it is the leader.
    pub fn announce_leader_when(&self, leads: impl Fn() -> bool + 'static) {
        let env = self.clone();
        self.0.hooks.leads.replace(Some(Box::new(move || env.announce_leader(leads()))));
    }

    /// Reports any observation to the checkers.
    pub fn announce(&self, fact: Observation) {
        let text = format!("{fact:?}");
        self.0.board.borrow_mut().has_roles |= matches!(fact, Observation::Role(_));
        let happening = Happening::Observed { node: self.0.node, shard: Shard(0), fact };
        self.say(code::OBSERVED, StableHasher::digest(&text), &text, happening);
    }

    /// Reports the outcome of a client's operation.
    pub(super) fn complete(&self, request: RequestId, outcome: Outcome) {
        let content = StableHasher::digest(&(request, &outcome));
        let text = format!("{outcome:?}");
        let happening = Happening::Completed { node: self.0.node, request, outcome, by: None };
        self.say(code::COMPLETED, content, &text, happening);
    }

    fn say(&self, what: u32, content: u64, text: &str, happening: Happening) {
        let Surroundings { name, node, board, .. } = &**self.0;
        let mut board = board.borrow_mut();
        let at = board.network.lock().net.now();
        board.tracer.note(at, what, u32::from(node.0), content, format_args!("{name}: {text}"));
        board.happenings.push(happening);
    }
}

/// Records the error with which a server's main future has returned, so that the run fails and its timeline quotes the error.
pub fn ended(result: std::io::Result<()>, env: &Env) {
    if let Err(error) = result {
        env.announce(Observation::Gauge { name: firedrill_checkers::record::RETURNED_ERROR, value: 1 });
        env.announce(Observation::Note(error.to_string()));
    }
}
