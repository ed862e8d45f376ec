//! Lets a pod run beside the one that it replaces. The successor begins in a spare slot, and takes the name of the main slot when the
//! old pod has ended.
//!
//! Processes cannot move between nodes, so the two slots exchange the indices by which the harness knows them instead. Each action is
//! translated as it enters the world, and each happening as it leaves.

use crate::world::{BinaryWorld, Shared};
use firedrill_checkers::record::{KUBERNETES_STEP, Life, NodeIndex};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::world::{Action, Happening, HostIndex, Pair};
use std::collections::BTreeMap;

/// Pairs of nodes and of hosts that stand for each other. Translating twice gives the original.
#[derive(Clone, Default)]
pub(super) struct Exchanges {
    nodes: BTreeMap<usize, usize>,
    hosts: BTreeMap<HostIndex, HostIndex>,
}

/// Adds a pair in both directions, or removes it if it is there.
fn toggle<T: Ord + Copy>(pairs: &mut BTreeMap<T, T>, (a, b): (T, T)) {
    if pairs.remove(&a).and(pairs.remove(&b)).is_none() {
        pairs.extend([(a, b), (b, a)]);
    }
}

impl Exchanges {
    fn toggle(&mut self, nodes: &[(usize, usize)], hosts: Pair) {
        nodes.iter().for_each(|pair| toggle(&mut self.nodes, *pair));
        toggle(&mut self.hosts, hosts);
    }

    fn node(&self, node: &mut NodeIndex) {
        node.0 = self.nodes.get(&node.0.into()).map_or(node.0, |other| *other as u16);
    }

    fn host(&self, host: &mut HostIndex) {
        *host = self.hosts.get(host).copied().unwrap_or(*host);
    }

    fn action(&self, action: &mut Action) {
        match action {
            Action::Kill(node)
            | Action::Terminate(node)
            | Action::Disk(node, _)
            | Action::DelayThreads(node, _)
            | Action::Demote(node)
            | Action::Promote(node)
            | Action::Wipe(node)
            | Action::Recreate(node)
            | Action::Replace(node)
            | Action::Damage { node, .. }
            | Action::Release { node, .. }
            | Action::Start { node, .. }
            | Action::Pause { node, .. }
            | Action::Fill { node, .. } => self.node(node),
            Action::LoseHost(host)
            | Action::Suspend(host)
            | Action::Clock(host, _)
            | Action::Certificates(host, _)
            | Action::LookUps(host, _)
            | Action::Readdress { host, .. } => self.host(host),
            Action::Block(links)
            | Action::Degrade(links, _)
            | Action::Reset(links)
            | Action::DropIdle(links, _) => {
                links.iter_mut().flat_map(|(a, b)| [a, b]).for_each(|host| self.host(host))
            }
            Action::Keep(_) | Action::HideNames(_) | Action::PointNames { .. } | Action::Rename { .. } => {}
        }
    }

    fn happening(&self, happening: &mut Happening) {
        match happening {
            Happening::Observed { node, .. }
            | Happening::Life { node, .. }
            | Happening::Address { node, .. }
            | Happening::Reached { node, .. } => self.node(node),
            Happening::Message { from, to, .. } => [from, to].into_iter().for_each(|node| self.node(node)),
            Happening::Placed { host, .. } => self.host(host),
            Happening::RollCalled { flaws, .. } => {
                flaws.iter_mut().filter_map(|(node, _)| node.as_mut()).for_each(|node| self.node(node))
            }
            Happening::Alarm(_)
            | Happening::Completed { .. }
            | Happening::Transacted { .. }
            | Happening::Checked { .. } => {}
        }
    }
}

impl Shared {
    /// Translates the index of a node from the harness to the world, or back.
    pub(in crate::world) fn counterpart(&self, node: usize) -> usize {
        self.pods.as_ref().and_then(|pods| pods.exchanges.nodes.get(&node).copied()).unwrap_or(node)
    }

    /// Returns the node of the main slot, if this one is in a spare slot now.
    pub(in crate::world) fn main_of(&self, node: usize) -> Option<usize> {
        let spares = &self.pods.as_ref()?.spares;
        let known_as = self.counterpart(node);
        spares.iter().find(|(_, spare)| **spare == known_as).map(|(main, _)| self.counterpart(*main))
    }

    /// Hands the happenings over to the harness, with the indices that it knows.
    pub(in crate::world) fn take_happenings(&mut self, into: &mut Vec<Happening>) {
        if let Some(pods) = &self.pods {
            self.happenings.iter_mut().for_each(|happening| pods.exchanges.happening(happening));
        }
        into.append(&mut self.happenings);
    }

    /// Translates an action of the harness. A slot and its spare share their clock's faults, so that a successor inherits them.
    pub(super) fn actions_for(&self, action: &Action) -> Vec<Action> {
        let mut action = action.clone();
        let Some(pods) = &self.pods else { return vec![action] };
        let hosts = |(main, spare): (&usize, &usize)| (self.members[*main].host, self.members[*spare].host);
        if let Action::Clock(host, fault) = action
            && let Some((main, spare)) = pods.spares.iter().map(hosts).find(|it| host == it.0 || host == it.1)
        {
            if host != main {
                return Vec::new();
            }
            return vec![Action::Clock(main, fault), Action::Clock(spare, fault)];
        }
        pods.exchanges.action(&mut action);
        vec![action]
    }

    /// Remembers the state that a container announces. A spare has the monitors of its main slot, which name that slot as their own.
    pub(in crate::world) fn note_fact(&mut self, node: usize, shard: Shard, fact: &mut Observation) {
        match fact {
            Observation::Mark { about: Some(about), .. }
                if self.main_of(node).is_some_and(|main| self.identity_of(main) == *about.ip()) =>
            {
                about.set_ip(self.identity_of(node))
            }
            Observation::Role(_) | Observation::Epoch(_) | Observation::Writable(_) => {
                let Some(it) = self.pods.as_mut().and_then(|pods| pods.containers.get_mut(&node)) else {
                    return;
                };
                let kind = std::mem::discriminant(&*fact);
                it.facts.retain(|(own, earlier)| (*own, std::mem::discriminant(earlier)) != (shard, kind));
                it.facts.push((shard, fact.clone()));
            }
            _ => {}
        }
    }

    /// Returns each node of a spare slot with that of its main slot.
    fn pairs_of(&self, spare: usize) -> Vec<(usize, usize)> {
        let nodes =
            (spare..self.members.len()).take_while(|it| self.members[*it].host == self.members[spare].host);
        nodes.filter_map(|node| Some((node, self.main_of(node)?))).collect()
    }
}

impl BinaryWorld {
    /// Lets the containers of a spare slot be followed as those of its main slot are.
    pub(super) fn equip_spare(&mut self, spare: usize) {
        for (node, main) in self.shared.pairs_of(spare) {
            self.shared.members[node].class = self.shared.members[main].class;
            let model = self.programs[&main].clone();
            let real = self.real(node);
            real.log = model.log.fresh();
            real.program = model.program;
            real.monitors = model.monitors;
            real.last_ip = model.last_ip;
            real.role = None;
        }
    }

    pub(super) fn exchange_with_main(&mut self, spare: usize) {
        let pairs = self.shared.pairs_of(spare);
        let shared = &mut self.shared;
        let host = shared.members[spare].host;
        let main_host = shared.members[pairs[0].1].host;
        let names = [spare, pairs[0].1].map(|node| shared.members[node].name.clone());
        let mut change = Exchanges::default();
        change.toggle(&pairs, (host, main_host));
        // The happenings that wait must still reach the harness under their earlier indices.
        shared.happenings.iter_mut().for_each(|happening| change.happening(happening));
        let pods = shared.pods();
        pods.exchanges.toggle(&pairs, (host, main_host));
        let identities = [(host, pods.identities[&main_host]), (main_host, pods.identities[&host])];
        pods.identities.extend(identities);
        let placed = pods.slots[&host].map(|machine| Happening::Placed { host, machine });
        shared.happenings.extend(placed);
        if pairs.iter().any(|(node, _)| shared.members[*node].is_up) {
            let step = format!(
                "{KUBERNETES_STEP}the old {1} has ended, so {0} is called {1} from now on",
                names[0], names[1]
            );
            self.announce(spare, Shard(0), Observation::Note(step));
        }
        pairs.into_iter().for_each(|(node, main)| self.rename(node, main));
    }

    /// To the harness, the container of the spare slot ends, and that of the main slot starts in the same state.
    fn rename(&mut self, node: usize, main: usize) {
        let shared = &mut self.shared;
        let name = shared.members[node].name.clone();
        shared.members[node].name = std::mem::replace(&mut shared.members[main].name, name);
        let is_held = std::mem::take(&mut shared.pods().containers.entry(main).or_default().is_held);
        shared.pods().containers.entry(node).or_default().is_held |= is_held;
        if !shared.members[node].is_up {
            return;
        }
        shared.announce_life(main, Life::Exited);
        shared.announce_life(node, Life::Up);
        let facts = shared.pods().containers[&node].facts.clone();
        facts.into_iter().for_each(|(shard, fact)| self.announce(node, shard, fact));
        if self.shared.linux.is_paused(node) {
            self.shared.announce_life(node, Life::Paused);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_exchange_gives_the_slots_their_own_indices_back() {
        let mut exchanges = Exchanges::default();
        let hosts = [0, 1, 7].map(HostIndex);
        let faults = |node, host| [Action::Kill(NodeIndex(node)), Action::Block(vec![(hosts[1], host)])];
        for expected in [faults(9, hosts[2]), faults(0, hosts[0])] {
            exchanges.toggle(&[(9, 0)], (hosts[2], hosts[0]));
            let mut actions = faults(0, hosts[0]);
            actions.iter_mut().for_each(|action| exchanges.action(action));
            assert_eq!(actions, expected);
        }
    }
}
