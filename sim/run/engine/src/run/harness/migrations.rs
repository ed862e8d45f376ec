//! Follows the replicas of a real cluster from one shard to another.
//!
//! The log of a node names only its new primary, whose shard depends on the logs of other nodes. The readers of those logs must share no
//! state, because every copy of a snapshot would change it for the other copies.

use firedrill_checkers::record::NodeIndex;
use firedrill_contract::flat::FlatMap;
use firedrill_contract::{Observation, Role, Shard};

const FOLLOWS: &str = "follows_node";

/// The observation that a node replicates the node with this index. It never reaches the records.
pub fn follows(primary: usize) -> Observation {
    Observation::Gauge { name: FOLLOWS, value: primary as u64 }
}

/// The present shards of the nodes that have moved.
#[derive(Clone, Default)]
pub struct Migrations(FlatMap<NodeIndex, Shard>);

impl Migrations {
    /// Moves an observation to its node's present shard. `created` has the first shard of each data node.
    pub fn place(
        &mut self,
        node: NodeIndex,
        (shard, fact): (Shard, Observation),
        created: &[(NodeIndex, Option<Shard>)],
    ) -> Option<(Shard, Observation)> {
        let own = self.0.get(&node).copied().unwrap_or(shard);
        let Observation::Gauge { name: FOLLOWS, value } = fact else { return Some((own, fact)) };
        let (primary, first) = created.iter().find(|(other, _)| u64::from(other.0) == value)?;
        let new = self.0.get(primary).copied().or(*first).filter(|new| *new != own)?;
        self.0.insert(node, new);
        Some((new, Observation::Role(Role::Replica)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_that_moves_to_another_shard_is_promoted_there() {
        let created = [0, 1].map(|at| (NodeIndex(at), Some(Shard(at))));
        let mut all = Migrations::default();
        let mut place = |node, fact| all.place(NodeIndex(node), (Shard(node), fact), &created);
        assert_eq!(place(0, follows(1)), Some((Shard(1), Observation::Role(Role::Replica))));
        assert_eq!(place(0, Observation::Writable(true)), Some((Shard(1), Observation::Writable(true))));
        assert_eq!(place(1, follows(0)), None, "the old primary stays in its shard");
    }
}
