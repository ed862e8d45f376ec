//! Defines network partitions (cuts), which silently drop packets between some hosts, as a dead switch or a wrong
//! firewall rule does.

use super::{Injectable, Plan, Timing, named};
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, HostIndex, Pair};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The network is partitioned. Streams stall and continue after the partition heals, and datagrams are lost.
    pub struct Cut for {
        /// The nodes to isolate.
        pub target: String,
        /// The nodes from which the target is partitioned. The default is all other nodes. A repeated partition between `primary` and
        /// `replica` keeps its first two nodes, so that one link flaps.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub from: Option<String>,
        /// The direction of the traffic to drop.
        #[serde(default)]
        pub direction: Direction,
        /// The shape of the partition.
        #[serde(default)]
        pub shape: Shape,
        /// The number of clients that stay on the target's side. If there are any, a probe stays with them.
        #[serde(default)]
        pub with_clients: usize,
        /// Whether the partition remains after all faults heal, like the rules of a chaos tool that was stopped or
        /// failed to undo them.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub left_behind: bool,
    }
}

/// The direction of the affected traffic, as seen from the target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// Traffic in both directions is affected.
    #[default]
    Both,
    /// Traffic to the target is affected. The target can still send.
    Inbound,
    /// Traffic from the target is affected. The target can still receive.
    Outbound,
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    /// The target is on one side, and the other nodes are on the other side.
    #[default]
    Split,
    /// The other servers form two halves that cannot reach each other. The target reaches both halves.
    Bridge,
    /// Every server reaches a majority, but no two servers reach the same majority.
    MajorityRing,
}

impl Cut {
    /// Whether it lets one link flap. Its repetitions then strike the same two nodes, also if their roles change.
    pub fn flaps(&self) -> bool {
        let ends = [&*self.target, self.from.as_deref().unwrap_or_default()]
            .map(|end| end.trim_start_matches("pod:"));
        self.times > 1 && matches!(ends, ["primary", "replica"] | ["replica", "primary"])
    }

    /// Why it begins only once although it has `times` or `every`, and what to write instead.
    pub fn half_repeated(&self) -> Option<&'static str> {
        match (self.times, self.every) {
            (0, _) => Some("`times` is 0: leave `times` out, or the whole fault if it should not begin"),
            (1, Some(_)) => {
                Some("`every` needs `times`: say how often the fault begins in total, or leave `every` out")
            }
            (2.., None) => {
                Some("`times` needs `every`: give the time from one start to the next, or leave `times` out")
            }
            (1, None) | (2.., Some(_)) => None,
        }
    }
}

impl Injectable for Cut {
    fn names(&self) -> Vec<(&'static str, &str)> {
        let from = self.from.as_deref().map(|from| ("from", from));
        std::iter::once(("target", self.target.as_str())).chain(from).collect()
    }
    fn stays(&self) -> bool {
        self.left_behind
    }
    fn cut_side_clients(&self) -> usize {
        self.with_clients
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let cut_clients =
            if self.with_clients > 0 { view.cut_side_clients(self.with_clients) } else { Vec::new() };
        let inside = view.hosts_meant(&self.target, &[targets.clone(), cut_clients.clone()].concat());
        let outside = match &self.from {
            Some(word) => view.hosts_meant(word, &view.resolve(word, random)),
            None => view.all_hosts(),
        };
        let outside: Vec<HostIndex> = outside.into_iter().filter(|host| !inside.contains(host)).collect();
        let pairs = match self.shape {
            Shape::Split => split(&inside, &outside, self.direction),
            Shape::Bridge => bridge(&view.server_hosts(), &inside),
            Shape::MajorityRing => majority_ring(&view.server_hosts()),
        };
        let alone = self.from.is_none() && self.shape == Shape::Split && self.direction == Direction::Both;
        Plan {
            label: self.label(&self.cut_off(&named(view, &targets))),
            actions: if targets.is_empty() { Vec::new() } else { vec![Action::Block(pairs)] },
            isolated: if alone { targets.clone() } else { Vec::new() },
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            left_behind: self.left_behind,
            cut_clients,
            ..Plan::default()
        }
    }
}

impl Cut {
    /// Who is on the target's side.
    fn cut_off(&self, targets: &str) -> String {
        match self.with_clients {
            0 => targets.to_owned(),
            1 => format!("{targets} with a client and a probe"),
            clients => format!("{targets} with {clients} clients and a probe"),
        }
    }

    fn label(&self, targets: &str) -> String {
        let from = self.from.as_deref().unwrap_or("all others");
        match (self.shape, self.direction) {
            (Shape::Bridge, _) => format!("two halves reach each other only through {targets}"),
            (Shape::MajorityRing, _) => "each server reaches a majority, and no two the same one".to_owned(),
            (Shape::Split, Direction::Both) => format!("{targets} partitioned from {from}"),
            (Shape::Split, Direction::Inbound) => format!("{targets} can send to {from}, but not receive"),
            (Shape::Split, Direction::Outbound) => format!("{targets} can receive from {from}, but not send"),
        }
    }
}

/// All directed pairs between the two sides.
pub(super) fn split(inside: &[HostIndex], outside: &[HostIndex], direction: Direction) -> Vec<Pair> {
    let mut pairs = Vec::new();
    for a in inside {
        for b in outside {
            if direction != Direction::Inbound {
                pairs.push((*a, *b));
            }
            if direction != Direction::Outbound {
                pairs.push((*b, *a));
            }
        }
    }
    pairs
}

/// The servers in two halves, with the bridge in neither.
fn bridge(servers: &[HostIndex], bridge: &[HostIndex]) -> Vec<Pair> {
    let rest: Vec<HostIndex> = servers.iter().copied().filter(|host| !bridge.contains(host)).collect();
    let (left, right) = rest.split_at(rest.len() / 2);
    split(left, right, Direction::Both)
}

/// The servers in a ring; each reaches the nearest neighbours that make a majority with itself.
fn majority_ring(servers: &[HostIndex]) -> Vec<Pair> {
    let n = servers.len();
    let reach = (n / 2).div_ceil(2);
    let mut pairs = Vec::new();
    for i in 0..n {
        for j in 0..n {
            let distance = (i + n - j) % n;
            if i != j && distance.min(n - distance) > reach {
                pairs.push((servers[i], servers[j]));
            }
        }
    }
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(n: u16) -> Vec<HostIndex> {
        (0..n).map(HostIndex).collect()
    }

    #[test]
    fn one_way_cuts_have_one_direction_per_pair() {
        let a = hosts(1);
        let b = vec![HostIndex(5), HostIndex(6)];
        assert_eq!(split(&a, &b, Direction::Outbound), [(a[0], b[0]), (a[0], b[1])]);
        assert_eq!(split(&a, &b, Direction::Inbound), [(b[0], a[0]), (b[1], a[0])]);
        assert_eq!(split(&a, &b, Direction::Both).len(), 4);
    }

    #[test]
    fn a_bridge_is_cut_from_nobody() {
        let pairs = bridge(&hosts(5), &[HostIndex(4)]);
        assert_eq!(pairs.len(), 8);
        assert!(pairs.iter().all(|(a, b)| *a != HostIndex(4) && *b != HostIndex(4)));
    }

    #[test]
    fn in_a_majority_ring_everyone_reaches_a_majority_and_not_everyone() {
        for n in [5, 7] {
            let servers = hosts(n);
            let pairs = majority_ring(&servers);
            for server in &servers {
                let lost = pairs.iter().filter(|(from, _)| from == server).count();
                assert!(lost > 0 && usize::from(n) - lost > usize::from(n) / 2, "{n}: {lost}");
            }
        }
    }
}
