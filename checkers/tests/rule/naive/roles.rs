//! Says which node had the role of primary, and when.

use firedrill_checkers::record::{Fact, Instant, Life, NodeClass, NodeIndex, Records, Role, Shard, SimTime};

/// The end of a reign that has lasted until the end of the run.
pub const NEVER: Instant = Instant { at: SimTime(u64::MAX), seq: u64::MAX };

/// An uninterrupted period in which a node had the role of primary.
pub struct Reign {
    pub node: NodeIndex,
    pub from: Instant,
    pub until: Instant,
}

fn can_be_primary(records: &Records, node: NodeIndex) -> bool {
    let info = &records.topology.nodes[node.0 as usize];
    info.class == NodeClass::Data || (info.class == NodeClass::Service && info.shard.is_some())
}

pub fn are_announced(records: &Records, shard: Shard) -> bool {
    records.observations.iter().any(|seen| {
        seen.shard == shard && matches!(seen.fact, Fact::Role(_)) && can_be_primary(records, seen.node)
    })
}

pub fn reigns(records: &Records, shard: Shard) -> Vec<Reign> {
    // Each change says whether its node is a primary from then on.
    let mut changes = Vec::new();
    for seen in &records.observations {
        let Fact::Role(role) = seen.fact else { continue };
        if seen.shard == shard && can_be_primary(records, seen.node) {
            changes.push((seen.instant, seen.node, role == Role::Primary));
        }
    }
    for event in &records.journal.life {
        if matches!(event.life, Life::Exited | Life::Killed | Life::HostLost) {
            changes.push((event.instant, event.node, false));
        }
    }
    changes.sort();
    let mut reigns: Vec<Reign> = Vec::new();
    for (instant, node, is_primary) in changes {
        let open = reigns.iter().position(|reign| reign.node == node && reign.until == NEVER);
        match open {
            None if is_primary => reigns.push(Reign { node, from: instant, until: NEVER }),
            Some(index) if !is_primary => reigns[index].until = instant,
            _ => {}
        }
    }
    reigns
}
