//! Checks the roles that the data nodes have announced: all of them serve, and each shard has its primary and its copies.

use super::Harness;
use crate::scenario::faults::Fault;
use firedrill_checkers::record::roll_calls::Flaw as Problem;
use firedrill_checkers::record::{NodeClass, NodeIndex, Role, Shard, SimTime};
use firedrill_contract::flat::FlatMap;
use firedrill_reports::cover::listed;

/// A replica may move to a shard that has none for a moment, and its own shard then keeps only one. So no shard needs more
/// copies than this, however many it had.
const COPIES_REQUIRED_MAX: usize = 2;

#[derive(Clone, Default)]
pub(super) struct Roles {
    /// The last announcement of each running data node.
    latest: FlatMap<NodeIndex, (Shard, Role)>,
    /// A server's profile may know only the log line with which a node becomes the primary. An old primary then seems to keep
    /// that role, so two primaries are a problem only if some node has been seen as a replica.
    has_seen_replica: bool,
    /// The shards that had a primary before the first fault.
    shards_needing_primary: Vec<Shard>,
    /// The number of copies that the smallest of those shards had.
    fewest_copies_at_start: usize,
}

impl Roles {
    /// Returns whether the node has announced something else before, or nothing.
    fn announce(&mut self, node: NodeIndex, shard: Shard, role: Role) -> bool {
        self.has_seen_replica |= role == Role::Replica;
        self.latest.insert(node, (shard, role)) != Some((shard, role))
    }

    pub(super) fn forget(&mut self, node: NodeIndex) {
        self.latest.remove(&node);
    }

    fn copies(&self, shard: Shard) -> usize {
        self.latest.values().filter(|(own_shard, _)| *own_shard == shard).count()
    }

    fn primaries(&self, shard: Shard) -> Vec<NodeIndex> {
        let primaries = self.latest.iter().filter(|(_, announced)| **announced == (shard, Role::Primary));
        primaries.map(|(node, _)| *node).collect()
    }

    /// Takes the present roles as the state to which the deployment must return. If the first fault is aimed at the primary,
    /// the first shard needs one even if it has none now.
    fn remember_start(&mut self, mut shards: Vec<Shard>, first_fault_needs_primary: bool) {
        shards.retain(|shard| {
            !self.primaries(*shard).is_empty() || (first_fault_needs_primary && shard.0 == 0)
        });
        self.fewest_copies_at_start = shards.iter().map(|shard| self.copies(*shard)).min().unwrap_or(0);
        self.shards_needing_primary = shards;
    }

    fn problems(&self, is_sharded: bool, name_of: &dyn Fn(NodeIndex) -> String) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (node, (_, role)) in &self.latest {
            if matches!(role, Role::Candidate | Role::Joining | Role::Fenced) {
                let name = name_of(*node);
                problems.push(Problem::new(&name, format!("{name} runs, but serves no data")));
            }
        }
        for shard in &self.shards_needing_primary {
            problems.extend(self.problem_of_shard(*shard, is_sharded, name_of));
        }
        problems
    }

    /// Returns the first problem of a shard: it has no primary, several primaries, or in a sharded deployment too few
    /// copies. Several primaries are accepted if no node has ever been a replica.
    fn problem_of_shard(
        &self,
        shard: Shard,
        is_sharded: bool,
        name_of: &dyn Fn(NodeIndex) -> String,
    ) -> Option<Problem> {
        let of_shard = if is_sharded { format!(" of shard {}", shard.0) } else { String::new() };
        let primaries: Vec<String> = self.primaries(shard).into_iter().map(name_of).collect();
        if primaries.is_empty() {
            return Some(Problem::new("", format!("no data node is the primary{of_shard}")));
        }
        if primaries.len() > 1 && self.has_seen_replica {
            let what = format!("{} each act as the primary{of_shard}", listed(&primaries));
            return Some(Problem::new(&primaries[0], what));
        }
        let copies = self.copies(shard);
        let required = self.fewest_copies_at_start.min(COPIES_REQUIRED_MAX);
        if is_sharded && copies < required {
            let what = format!("shard {} is on only {copies} of at least {required} nodes", shard.0);
            return Some(Problem::new("", what));
        }
        None
    }
}

/// Whether a target of the fault names the primary, as `primary` and `primary:1+replica` do.
fn is_aimed_at_primary(fault: &Fault) -> bool {
    fault.names().iter().any(|(_, target)| target.split(['+', ':']).any(|word| word == "primary"))
}

impl Harness<'_> {
    /// Notes the role that a node announces, and asks for a new check if a data node has changed its role.
    pub(in crate::run::harness) fn on_role(
        &mut self,
        node: NodeIndex,
        shard: Shard,
        role: Role,
        now: SimTime,
    ) {
        let Some(recovery) = self.recovery.as_mut() else { return };
        if !self.view.is_data_node(node) {
            return;
        }
        let has_changed = recovery.roles.announce(node, shard, role);
        if has_changed {
            recovery.start_over();
            if role == Role::Primary {
                recovery.promoted_at = Some(now);
            }
        }
    }

    /// Returns a problem for each member of these classes that has run, and does not run now.
    pub(super) fn problems_of_stopped_members(&self, classes: &[NodeClass]) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (node, member) in (0..).map(NodeIndex).zip(&self.clients.recorder.topology().nodes) {
            if !classes.contains(&member.class) {
                continue;
            }
            let has_stopped = self.view.starts(node) > 0 && !self.view.is_up(node);
            if has_stopped && !self.is_retired(node) {
                problems.push(Problem::new(&member.name, format!("{} is not running", member.name)));
            }
        }
        problems
    }

    /// The target of the fault `failover` is replaced, and is not expected to return.
    fn is_retired(&self, node: NodeIndex) -> bool {
        self.injections.iter().any(|injection| {
            matches!(self.scenario.faults[injection.fault], Fault::Failover(_)) && injection.has_target(node)
        })
    }

    /// Compares the roles with those before the first fault. Until that fault, each call renews the state to compare with.
    pub(super) fn check_roles(&mut self) -> Vec<Problem> {
        if self.injections.is_empty() {
            let shards = self.shards_with_keys().collect();
            let first_fault_needs_primary = self.scenario.faults.first().is_some_and(is_aimed_at_primary);
            self.recovery_mut().roles.remember_start(shards, first_fault_needs_primary);
        }
        self.recovery().roles.problems(self.view.shards() > 1, &|node| self.view.name(node).to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nodes `db-0`, `db-1` and so on begin with these roles in shard 0.
    fn started(announced: &[Role]) -> Roles {
        let mut roles = Roles::default();
        for (node, role) in (0..).zip(announced) {
            roles.announce(NodeIndex(node), Shard(0), *role);
        }
        roles.remember_start(vec![Shard(0)], false);
        roles
    }

    fn problems(roles: &Roles, is_sharded: bool) -> Vec<String> {
        let problems = roles.problems(is_sharded, &|node| format!("db-{}", node.0));
        problems.into_iter().map(|problem| problem.what).collect()
    }

    #[test]
    fn a_shard_needs_a_primary_if_it_had_one_or_the_first_fault_names_it() {
        let mut roles = started(&[Role::Primary, Role::Replica]);
        assert!(problems(&roles, false).is_empty());
        roles.forget(NodeIndex(0));
        assert_eq!(problems(&roles, false), ["no data node is the primary"]);

        let mut leaderless = started(&[Role::Replica]);
        assert!(problems(&leaderless, false).is_empty());
        leaderless.remember_start(vec![Shard(0)], true);
        assert_eq!(problems(&leaderless, true), ["no data node is the primary of shard 0"]);
    }

    #[test]
    fn two_primaries_are_a_problem_only_if_replicas_can_be_recognised() {
        assert!(problems(&started(&[Role::Primary, Role::Primary]), false).is_empty());
        let roles = started(&[Role::Primary, Role::Primary, Role::Replica]);
        assert_eq!(problems(&roles, false), ["db-0 and db-1 each act as the primary"]);
    }

    #[test]
    fn a_node_that_is_still_joining_is_a_problem() {
        assert_eq!(
            problems(&started(&[Role::Primary, Role::Joining]), false),
            ["db-1 runs, but serves no data"]
        );
    }

    #[test]
    fn a_shard_may_give_away_replicas_but_not_its_last_one() {
        let mut roles = started(&[Role::Primary, Role::Replica, Role::Replica]);
        roles.announce(NodeIndex(2), Shard(1), Role::Replica);
        assert!(problems(&roles, true).is_empty());
        roles.announce(NodeIndex(1), Shard(1), Role::Replica);
        assert_eq!(problems(&roles, true), ["shard 0 is on only 1 of at least 2 nodes"]);
    }
}
