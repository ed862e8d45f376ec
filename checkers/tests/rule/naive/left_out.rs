//! Computes the time of an outage that does not count.

use super::roles::{self, Reign};
use firedrill_checkers::record::impacts::{Impact, Withheld};
use firedrill_checkers::record::{Instant, NodeClass, NodeIndex, Records, Shard, SimTime};
use std::collections::BTreeSet;

/// A period in which no impact begins or ends.
pub type Piece = (SimTime, SimTime);

fn pieces(records: &Records, begin: SimTime, end: SimTime, others: &[Piece]) -> Vec<Piece> {
    let impacts = records.journal.impacts.iter().map(|impact| (impact.from, impact.until));
    let mut borders = BTreeSet::from([begin, end]);
    for (from, until) in impacts.chain(others.iter().copied()) {
        borders.extend([from, until].into_iter().filter(|at| begin < *at && *at < end));
    }
    borders.iter().copied().zip(borders.iter().copied().skip(1)).collect()
}

/// The facts that decide whether a moment of a shard's outage is left out.
pub struct Excuses<'a> {
    records: &'a Records,
    reigns: Vec<Reign>,
    voters: Vec<NodeIndex>,
    /// The data nodes of the shard.
    copies: Vec<NodeIndex>,
    /// The data nodes of all shards.
    data_nodes: Vec<NodeIndex>,
}

impl<'a> Excuses<'a> {
    pub fn new(records: &'a Records, shard: Shard) -> Excuses<'a> {
        let mut voters = Vec::new();
        let mut copies = Vec::new();
        let mut data_nodes = Vec::new();
        for (index, info) in records.topology.nodes.iter().enumerate() {
            let node = NodeIndex(index as u16);
            if info.class == NodeClass::Arbiter {
                voters.push(node);
            }
            if info.class == NodeClass::Data {
                data_nodes.push(node);
                if info.shard.is_none() || info.shard == Some(shard) {
                    copies.push(node);
                }
            }
        }
        if voters.is_empty() && records.topology.shards == 1 {
            voters = data_nodes.clone();
        }
        Excuses { records, reigns: roles::reigns(records, shard), voters, copies, data_nodes }
    }

    /// Returns the pieces of an outage that several failures excuse. `last_good` is the moment at which the
    /// latest good probe before the outage was sent.
    pub fn excused(&self, begin: SimTime, end: SimTime, last_good: Option<Instant>) -> Vec<Piece> {
        let reigns = Vec::from_iter(self.reigns.iter().map(|reign| (reign.from.at, reign.until.at)));
        let mut all = pieces(self.records, begin, end, &reigns);
        all.retain(|(from, _)| self.is_due_to_several_failures(*from, last_good));
        all
    }

    /// `excused` has the pieces that several failures excuse in any shard.
    pub fn time_left_out(&self, begin: SimTime, end: SimTime, excused: &[Piece]) -> u64 {
        let mut total = 0;
        for (from, until) in pieces(self.records, begin, end, excused) {
            if excused.iter().any(|piece| piece.0 <= from && from < piece.1) || self.is_withheld(from) {
                total += until.0 - from.0;
            }
        }
        total
    }

    fn is_due_to_several_failures(&self, at: SimTime, last_good: Option<Instant>) -> bool {
        let all: Vec<&Impact> =
            self.records.journal.impacts.iter().filter(|impact| !impact.is_planned).collect();
        let failures: BTreeSet<u32> = all.iter().map(|impact| impact.fault).collect();
        let mut lacks_majority = self.lacks_majority(&all, at);
        let mut lacks_copy = self.lacks_copy(&all, at, last_good);
        for failure in failures {
            let alone: Vec<&Impact> = all.iter().copied().filter(|impact| impact.fault == failure).collect();
            lacks_majority &= !self.lacks_majority(&alone, at);
            lacks_copy &= !self.lacks_copy(&alone, at, last_good);
        }
        lacks_majority && self.needs_voters(&all, at) || lacks_copy
    }

    fn needs_voters(&self, impacts: &[&Impact], at: SimTime) -> bool {
        if self.voters == self.data_nodes {
            return true;
        }
        for reign in self.reigns.iter().filter(|reign| reign.from.at <= at && at < reign.until.at) {
            let mut is_partitioned = false;
            for impact in impacts.iter().filter(|impact| impact.is_active(at)) {
                is_partitioned |= impact.separated.iter().any(|pair| [pair.0, pair.1].contains(&reign.node));
            }
            if !is_partitioned && !is_out(impacts, reign.node, at) {
                return false;
            }
        }
        true
    }

    fn lacks_majority(&self, impacts: &[&Impact], at: SimTime) -> bool {
        let voters_out = self.voters.iter().filter(|voter| is_out(impacts, **voter, at)).count();
        !self.voters.is_empty() && 2 * voters_out >= self.voters.len()
    }

    fn lacks_copy(&self, impacts: &[&Impact], at: SimTime, last_good: Option<Instant>) -> bool {
        for &node in &self.copies {
            let is_behind = last_good.is_some_and(|sent| self.is_behind(impacts, node, sent));
            if !is_behind && !is_out(impacts, node, at) {
                return false;
            }
        }
        !self.copies.is_empty()
    }

    fn is_behind(&self, impacts: &[&Impact], node: NodeIndex, sent: Instant) -> bool {
        if is_out(impacts, node, sent.at) {
            return true;
        }
        let mut primaries = Vec::new();
        for reign in &self.reigns {
            if reign.from <= sent && sent < reign.until {
                primaries.push(reign.node);
            }
        }
        if primaries.contains(&node) {
            return false;
        }
        for primary in primaries {
            let pair = (node.min(primary), node.max(primary));
            if impacts.iter().any(|impact| impact.is_active(sent.at) && impact.separated.contains(&pair)) {
                return true;
            }
        }
        false
    }

    fn is_withheld(&self, at: SimTime) -> bool {
        let application = self.records.programs.as_ref().and_then(|programs| programs.application.as_ref());
        for impact in &self.records.journal.impacts {
            if !impact.is_active(at) {
                continue;
            }
            if impact.withheld == Some(Withheld::Certificate) {
                return true;
            }
            let Some(application) = application else { continue };
            if !application.hides_database {
                continue;
            }
            if matches!(impact.withheld, Some(Withheld::Dns | Withheld::Requests)) {
                return true;
            }
            let is_only_database = application.is_managed || self.data_nodes.len() == 1;
            if is_only_database && self.data_nodes.iter().any(|node| impact.out.contains(node)) {
                return true;
            }
        }
        false
    }
}

fn is_out(impacts: &[&Impact], node: NodeIndex, at: SimTime) -> bool {
    impacts.iter().any(|impact| impact.is_active(at) && impact.out.contains(&node))
}
