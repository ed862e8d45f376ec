//! Checks the roles that the data nodes have announced: all of them serve, and each shard has its primary and its copies.

use super::Harness;
use crate::faults::Fault;
use firedrill_checkers::record::roll_calls::Flaw;
use firedrill_checkers::record::{NodeClass, NodeIndex, Role, Shard, SimTime};
use firedrill_reports::cover::listed;
use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(super) struct Roles {
    latest: BTreeMap<NodeIndex, (Shard, Role)>,
    /// A description may know only the line with which a node becomes the primary. An old primary then keeps that role.
    tells_replicas: bool,
    /// The shards that have had a primary before the first fault, and the copies that the smallest of them had.
    led: Vec<Shard>,
    fewest_copies: usize,
}

impl Roles {
    pub(super) fn forget(&mut self, node: NodeIndex) {
        self.latest.remove(&node);
    }

    fn members(&self, shard: Shard) -> impl Iterator<Item = (NodeIndex, Role)> {
        self.latest.iter().filter(move |(_, (own, _))| *own == shard).map(|(node, (_, role))| (*node, *role))
    }
}

impl Harness<'_> {
    pub(in super::super) fn see_role_in_roll_calls(
        &mut self,
        node: NodeIndex,
        shard: Shard,
        role: Role,
        now: SimTime,
    ) {
        let Some(whole) = self.whole.as_mut().filter(|_| self.view.is_data_node(node)) else { return };
        whole.roles.tells_replicas |= role == Role::Replica;
        if whole.roles.latest.insert(node, (shard, role)) != Some((shard, role)) {
            whole.doubt();
            whole.promoted_at = (role == Role::Primary).then_some(now).or(whole.promoted_at);
        }
    }

    /// The members of these classes that have run, and do not run now.
    pub(super) fn stopped_members(&self, classes: &[NodeClass]) -> Vec<Flaw> {
        let nodes = (0..).map(NodeIndex).zip(&self.clients.recorder.topology().nodes);
        let failovers =
            self.struck.iter().filter(|it| matches!(self.scenario.faults[it.fault], Fault::Failover(_)));
        let retired = Vec::from_iter(failovers.flat_map(|it| &it.targets).map(|(node, _)| *node));
        let stopped = nodes.filter(|(node, it)| {
            classes.contains(&it.class)
                && self.view.starts(*node) > 0
                && !self.view.is_up(*node)
                && !retired.contains(node)
        });
        stopped.map(|(_, it)| Flaw::new(&it.name, format!("{} is not running", it.name))).collect()
    }

    pub(super) fn flaws_of_roles(&mut self) -> Vec<Flaw> {
        let is_before_faults = self.struck.is_empty();
        let view = &self.view;
        let strikes_primary = self.scenario.faults.first().is_some_and(|fault| {
            fault.names().iter().any(|(_, target)| target.split(['+', ':']).any(|word| word == "primary"))
        });
        let roles = &mut self.whole.as_mut().expect("a roll call is open").roles;
        if is_before_faults {
            let is_led = |shard: &Shard| {
                roles.members(*shard).any(|(_, role)| role == Role::Primary)
                    || strikes_primary && shard.0 == 0
            };
            roles.led =
                (0..view.shards()).filter(|it| view.owns_keys(*it)).map(Shard).filter(is_led).collect();
            roles.fewest_copies =
                roles.led.iter().map(|shard| roles.members(*shard).count()).min().unwrap_or(0);
        }
        let idle = roles
            .latest
            .iter()
            .filter(|(_, (_, role))| matches!(role, Role::Candidate | Role::Joining | Role::Fenced));
        let idle = idle.map(|(node, _)| view.name(*node));
        let mut flaws =
            Vec::from_iter(idle.map(|name| Flaw::new(name, format!("{name} runs, but serves no data"))));
        for shard in roles.led.iter().copied() {
            let primaries = roles.members(shard).filter(|(_, role)| *role == Role::Primary);
            let primaries = Vec::from_iter(primaries.map(|(node, _)| view.name(node).to_owned()));
            let of_shard = if view.shards() > 1 { format!(" of shard {}", shard.0) } else { String::new() };
            let copies = roles.members(shard).count();
            flaws.extend(match &primaries[..] {
                [] => Some(Flaw::new("", format!("no data node is the primary{of_shard}"))),
                [first, _, ..] if roles.tells_replicas => Some(Flaw::new(
                    first,
                    format!("{} each act as the primary{of_shard}", listed(&primaries)),
                )),
                // A replica may move to a shard that has none for a moment, and its own shard then keeps only one.
                _ if view.shards() > 1 && copies < roles.fewest_copies.min(2) => {
                    let fewest = roles.fewest_copies.min(2);
                    Some(Flaw::new(
                        "",
                        format!("shard {} is on only {copies} of at least {fewest} nodes", shard.0),
                    ))
                }
                _ => None,
            });
        }
        flaws
    }
}
