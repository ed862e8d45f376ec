//! Looks into the nodes of a model, for facts that no client can see: their state, their backups and their unfinished work.

use super::Harness;
use crate::run::backups;
use firedrill_checkers::record::{Choice, GroundTruth, KeyIndex, NodeIndex, NodeTruth, Shard, Unfinished};
use firedrill_contract as node;
use firedrill_simulator::world::World;

impl Harness<'_> {
    /// Adds the present logs of the data nodes to the evidence about backups.
    pub(super) fn collect_logs_for_backups(&mut self, world: &mut dyn World) {
        for (node, _) in &self.data_nodes {
            backups::add_exhibits(&mut self.backups, world.exhibits(*node));
        }
    }

    /// Completes the evidence about backups with the catalogs and restores of the services, and records it.
    pub(super) fn record_backups(&mut self, world: &mut dyn World) {
        self.collect_logs_for_backups(world);
        for node in self.view.services() {
            backups::add_exhibits(&mut self.backups, world.exhibits(node));
        }
        self.clients.recorder.set_backups(std::mem::take(&mut self.backups));
    }

    /// Notes how many of the acknowledged writes each data node of the shard holds, when one of them becomes the primary.
    pub(super) fn note_promotion(&mut self, promoted: NodeIndex, shard: Shard, world: &dyn World) {
        let acknowledged = self.clients.recorder.acknowledged_appends();
        let mut held = Vec::new();
        for (node, _) in &self.data_nodes {
            if let Some(copy) = world.inspect(*node).into_iter().find(|copy| copy.shard == shard) {
                held.push((*node, acknowledged.held_in(&copy)));
            }
        }
        let instant = self.clients.recorder.stamp(world.now());
        self.promotions.push(Choice { instant, shard, promoted, held });
    }

    /// Records the final state of every data node, with the promotions and the unfinished work.
    pub(super) fn record_ground_truth(&mut self, world: &dyn World) {
        let mut nodes = Vec::new();
        for (node, _) in &self.data_nodes {
            for copy in world.inspect(*node) {
                nodes.push(NodeTruth {
                    node: *node,
                    shard: copy.shard,
                    role: copy.role,
                    epoch: copy.epoch,
                    state: copy.state.into_iter().map(|(key, values)| (KeyIndex(key.0), values)).collect(),
                });
            }
        }
        let unfinished = self.unfinished_work(world);
        let choices = std::mem::take(&mut self.promotions);
        self.clients.recorder.set_truth(GroundTruth { nodes, choices, unfinished });
    }

    /// Returns the work that servers and operators began but did not finish. Unfinished client requests already appear
    /// in the history.
    fn unfinished_work(&self, world: &dyn World) -> Vec<Unfinished> {
        let mut all = Vec::new();
        for node in self.view.servers().into_iter().chain(self.view.services()) {
            for work in world.unfinished(node) {
                all.push(match work {
                    node::Unfinished::UnderWay(what) => Unfinished { node, what, given_up: false },
                    node::Unfinished::GivenUp(what) => Unfinished { node, what, given_up: true },
                });
            }
        }
        all
    }
}
