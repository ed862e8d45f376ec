//! Chooses the placements with which the drills lose a node or a zone. Each costs a start, so it is used only if it is worse.

use super::forecast::{Forecast, Places};
use super::groups::{Group, GroupKind};
use super::nodes::Domain;
use firedrill_engine::topology::Crowding;
use firedrill_engine::topology::NodeRole;
use firedrill_engine::topology::Placement;

/// The pods of one placement, by the nodes or zones that they are in.
struct Outcome<'a> {
    forecast: &'a Forecast,
    domain: Domain,
    places: Places,
}

impl Outcome<'_> {
    fn is_beside(&self, pod: usize, node: usize) -> bool {
        let nodes = &self.forecast.nodes;
        self.places[pod].is_some_and(|own| self.domain.of(&nodes[own]) == self.domain.of(&nodes[node]))
    }

    /// Returns the first node whose loss, or that of its zone, takes the most members of a group, and their number.
    fn fullest(&self, group: &Group) -> (usize, usize) {
        let count = |node: usize| group.pods.iter().filter(|pod| self.is_beside(**pod, node)).count();
        let all = (0..self.forecast.nodes.len()).rev().map(|node| (node, count(node)));
        all.max_by_key(|(_, count)| *count).unwrap_or_default()
    }

    fn even_share(&self, group: &Group) -> usize {
        group.even_share(self.domain.count_in(&self.forecast.nodes))
    }

    /// Rates a group, with 0 if it is spread evenly. A single operator or proxy is, but it can still fail together with a data node.
    fn harm(&self, group: &Group) -> usize {
        let (node, count) = self.fullest(group);
        let has_data = |pod: &usize| self.forecast.pods[*pod].has(NodeRole::Data);
        let is_lost_with_data = count > group.tolerates
            && !group.pods.iter().any(has_data)
            && (0..self.places.len()).filter(has_data).any(|pod| self.is_beside(pod, node));
        count.saturating_sub(self.even_share(group)) + usize::from(is_lost_with_data)
    }

    /// Whether every start has the primary beside this node. A first pod that was the primary will be that again, unless a vote decides.
    fn has_primary_beside(&self, node: usize, groups: &[Group]) -> bool {
        let copies = &groups[0].pods;
        let is_elected = groups.iter().any(|it| it.kind == GroupKind::Quorum && it.pods == *copies);
        let is_founder = self.forecast.pods[copies[0]].members.iter().any(|it| it.is_primary);
        // Sentinels in the data pods have the same pods as the copies, but they do not choose the first primary.
        let has_arbiter = self.forecast.pods[copies[0]].has(NodeRole::Arbiter);
        let possible = if is_founder && (has_arbiter || !is_elected) { &copies[..1] } else { copies };
        possible.iter().all(|pod| self.is_beside(*pod, node))
    }

    fn fatal_node_without_primary(&self, groups: &[Group]) -> Option<usize> {
        // The clients notice the loss of an operator only together with that of the primary.
        let serving =
            groups.iter().filter(|it| it.kind != GroupKind::Operator && self.even_share(it) <= it.tolerates);
        let fatal =
            serving.filter_map(|it| Some(self.fullest(it)).filter(|(_, count)| *count > it.tolerates));
        fatal.map(|(node, _)| node).find(|node| !self.has_primary_beside(*node, groups))
    }
}

pub(super) fn of(forecast: &Forecast, groups: &[Group], domain: Domain) -> Crowding {
    let domains = domain.count_in(&forecast.nodes);
    let data = forecast.pods.iter().filter(|pod| pod.has(NodeRole::Data));
    // With one data node, or in one domain, the loss takes the service whatever the placement is.
    if domains == 1 || data.count() < 2 {
        return Crowding::default();
    }
    let [close, packed] = [Placement::Close, Placement::Packed].map(|it| Outcome {
        forecast,
        domain,
        places: forecast.places(it),
    });
    let is_close_worse = groups.iter().any(|group| close.harm(group) > 0);
    // If each zone is one node, its further drills would repeat those of the nodes.
    if domain == Domain::Zone && domains == forecast.nodes.len() {
        return Crowding { is_close_worse, ..Crowding::default() };
    }
    let is_packed_worse = groups.iter().any(|group| packed.harm(group) > close.harm(group));
    let worst = if is_packed_worse { packed } else { close };
    let fullest_node = worst.fatal_node_without_primary(groups).map(|node| forecast.nodes[node].name.clone());
    Crowding { is_close_worse, is_packed_worse, fullest_node }
}
