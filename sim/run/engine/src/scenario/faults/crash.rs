//! Defines crashes: a process is killed (by the OOM killer, a segmentation fault or SIGKILL), or a machine loses power.

use super::{Away, Injectable, Keeps, Plan, named};
use crate::scenario::units::{Length, Span};
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::Random;
use firedrill_simulator::view::View;
use firedrill_simulator::world::Action;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

fault! {
    /// The process is killed. Its host closes its sockets, so peers and clients are refused at once. Data that the
    /// process had already written or sent survives.
    pub struct Crash {
        /// The processes to kill.
        pub target: String,
        /// The delay until the process restarts. By default it restarts when all faults heal.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub restart_after: Option<Length>,
        /// What happens to the process's data before it restarts.
        #[serde(default)]
        pub data: Keeps,
        /// Whether the process stays down permanently.
        #[serde(default)]
        pub forever: bool,
        /// Whether the process returns with a new IP address, like a replaced pod. All other processes on its machine
        /// are replaced with it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub new_address: bool,
        /// Whether the machine's host names stop resolving until it is back, as after `docker stop` or with a headless
        /// Service.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub name_vanishes: bool,
    }
}

impl Injectable for Crash {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn over_after(&self) -> Option<Span> {
        self.restart_after.map(Length::longest)
    }
    fn stays(&self) -> bool {
        self.forever
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        (self.forever && self.new_address).then_some(NO_ADDRESS).or(self.data.needs_power_loss())
    }
    fn readdresses(&self) -> bool {
        self.new_address
    }
    fn needs_names(&self) -> Option<&'static str> {
        self.name_vanishes.then_some("name_vanishes")
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let away = Away { new_address: self.new_address, name_vanishes: self.name_vanishes };
        let targets = away.with_neighbours(view, view.resolve(&self.target, random));
        let start = |node| self.data.start(view, node);
        let heal_after = self.restart_after.map(|span| span.draw(random));
        Plan {
            label: format!("{} killed{}{}", named(view, &targets), away.label(), self.data.label()),
            actions: targets
                .iter()
                .map(|node| Action::Kill(*node))
                .chain(away.leave(view, &targets))
                .collect(),
            later: restarts(&targets, heal_after, self.forever, away, view, start),
            targets,
            heal_after,
            ..Plan::default()
        }
    }
}

fault! {
    /// The machine loses power. Peers are not notified, and data that was in flight or not yet on the disk is lost.
    pub struct HostCrash {
        /// The processes whose machines lose power.
        pub target: String,
        /// The delay until the machine is powered on again. By default it stays off until all faults heal.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub restart_after: Option<Length>,
        /// The time by which some of several machines return later than the first. The seed chooses them, and their order.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub spread: Option<Span>,
        /// What happens to the data of the machine's processes before they restart.
        #[serde(default)]
        pub data: Keeps,
        /// Whether the machine stays off permanently.
        #[serde(default)]
        pub forever: bool,
        /// Whether the machine returns with a new IP address, like a replaced pod. All processes on it are replaced
        /// together.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub new_address: bool,
        /// Whether the machine's host names stop resolving until it is back, as after `docker stop` or with a headless
        /// Service.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub name_vanishes: bool,
    }
}

impl Injectable for HostCrash {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn over_after(&self) -> Option<Span> {
        Some(Span(self.restart_after?.longest().0 + self.spread.unwrap_or_default().0))
    }
    fn stays(&self) -> bool {
        self.forever
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let lacks_return = self.spread.is_some() && (self.forever || self.restart_after.is_none());
        (self.forever && self.new_address).then_some(NO_ADDRESS).or(lacks_return.then_some(NO_RETURN))
    }
    fn readdresses(&self) -> bool {
        self.new_address
    }
    fn needs_names(&self) -> Option<&'static str> {
        self.name_vanishes.then_some("name_vanishes")
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let away = Away { new_address: self.new_address, name_vanishes: self.name_vanishes };
        let hosts = view.hosts_of(&view.resolve(&self.target, random));
        let targets: Vec<_> = hosts.iter().flat_map(|host| view.processes_on(*host)).collect();
        let start = |node| self.data.start(view, node);
        let mut heal_after = self.restart_after.map(|span| span.draw(random));
        let mut later = Vec::new();
        if let Some((first, spread)) = heal_after.zip(self.spread) {
            for (machine, delay) in uneven_returns(view, &targets, spread, random) {
                let after = Some(Span(first.0 + delay));
                later.extend(restarts(&machine, after, self.forever, away, view, start));
                heal_after = heal_after.max(after);
            }
        } else {
            later = restarts(&targets, heal_after, self.forever, away, view, start);
        }
        Plan {
            label: format!("power lost on {}{}{}", named(view, &targets), away.label(), self.data.label()),
            actions: (self.data.survivors().map(Action::Keep).into_iter())
                .chain(hosts.iter().map(|host| Action::LoseHost(*host)))
                .chain(self.data.survivors().map(|_| Action::Keep(Default::default())))
                .chain(away.leave(view, &targets))
                .collect(),
            later,
            targets,
            heal_after,
            ..Plan::default()
        }
    }
}

/// What is wrong with a new address of a process that stays away.
const NO_ADDRESS: (&str, &str) =
    ("a node that never comes back cannot get a new address", "leave out `forever` or `new_address`");

const NO_RETURN: (&str, &str) = (
    "`spread` delays the return of some machines, which has no time",
    "set `restart_after`, and leave out `forever`",
);

/// Returns the processes of each machine, with its delay after the first machine. A third of the machines come near the end of the
/// spread and the others near its beginning, because only a long gap lets a timeout expire.
fn uneven_returns(
    view: &View,
    targets: &[NodeIndex],
    spread: Span,
    random: &mut ChaCha8Rng,
) -> Vec<(Vec<NodeIndex>, Duration)> {
    let mut machines = BTreeMap::<_, Vec<NodeIndex>>::new();
    for node in targets {
        machines.entry(view.hosts_of(&[*node])).or_default().push(*node);
    }
    let mut delays = Vec::new();
    for _ in 0..machines.len() {
        let jitter = Duration::from_micros(random.between(0, spread.micros() / 5));
        delays.push(if random.chance(1, 3) { spread.0 - jitter } else { jitter });
    }
    let first = delays.iter().min().copied().unwrap_or_default();
    machines.into_values().zip(delays.into_iter().map(|delay| delay - first)).collect()
}

/// The starts that follow: after the given time, else when all faults heal, else never.
fn restarts(
    targets: &[NodeIndex],
    after: Option<Span>,
    forever: bool,
    away: Away,
    view: &View,
    start: impl Fn(NodeIndex) -> Action,
) -> Vec<(Span, Action)> {
    if forever {
        return Vec::new();
    }
    let after = after.unwrap_or_else(|| view.until_heal());
    let starts = targets.iter().map(|node| start(*node));
    away.come_back(view, targets).into_iter().chain(starts).map(|action| (after, action)).collect()
}
