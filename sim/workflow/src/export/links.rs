//! Turns the directed links of a network fault into the sides that NetworkChaos can select.

use firedrill_simulator::world::{HostIndex, Pair};
use std::collections::BTreeSet;

/// The links between two groups of machines.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Sides {
    pub selected: Vec<HostIndex>,
    /// `both`, `to` or `from`, as seen from the selected machines.
    pub direction: &'static str,
    pub peers: Vec<HostIndex>,
}

/// Covers each link between `hosts` exactly once. Earlier hosts are preferred as the selected side.
pub(super) fn sides(links: &[Pair], hosts: &[HostIndex]) -> Vec<Sides> {
    let mut left: BTreeSet<Pair> = links.iter().copied().collect();
    let mut all: Vec<Sides> = Vec::new();
    for &host in hosts {
        for (direction, to, from) in [("both", true, true), ("to", true, false), ("from", false, true)] {
            let needed = |peer: HostIndex| {
                [to.then_some((host, peer)), from.then_some((peer, host))].into_iter().flatten()
            };
            let peers: Vec<HostIndex> =
                hosts.iter().copied().filter(|peer| needed(*peer).all(|link| left.contains(&link))).collect();
            peers.iter().flat_map(|peer| needed(*peer)).for_each(|link| _ = left.remove(&link));
            match all.iter_mut().find(|sides| sides.direction == direction && sides.peers == peers) {
                Some(sides) => sides.selected.push(host),
                None if peers.is_empty() => {}
                None => all.push(Sides { selected: vec![host], direction, peers }),
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_set_of_links_between_four_machines_is_covered_exactly_once() {
        let hosts: Vec<HostIndex> = (0..4).map(HostIndex).collect();
        let pairs = hosts.iter().flat_map(|a| hosts.iter().map(move |b| (*a, *b)));
        let possible: Vec<Pair> = pairs.filter(|(a, b)| a != b).collect();
        for bits in 0..1 << possible.len() {
            let links: Vec<Pair> =
                (0..possible.len()).filter(|at| bits >> at & 1 == 1).map(|at| possible[at]).collect();
            let mut covered = Vec::new();
            for Sides { selected, direction, peers } in sides(&links, &hosts) {
                for (a, b) in selected.iter().flat_map(|a| peers.iter().map(move |b| (*a, *b))) {
                    covered.extend((direction != "from").then_some((a, b)));
                    covered.extend((direction != "to").then_some((b, a)));
                }
            }
            covered.sort();
            assert_eq!(covered, links);
        }
    }
}
