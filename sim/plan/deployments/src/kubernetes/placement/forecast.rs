//! Foresees where the scheduler can put the pods. A forecast only chooses the warnings and the drills, and decides no verdict.

use super::groups::{Group, Pod};
use super::nodes::{Domain, Node};
use super::rules::{self, APART, TOGETHER, are_beside, is_about};
use firedrill_engine::topology::Placement;
use serde_json::Value;

/// The node of each pod that has one so far.
pub(super) type Places = Vec<Option<usize>>;

pub(super) struct Forecast {
    pub(super) pods: Vec<Pod>,
    pub(super) nodes: Vec<Node>,
}

/// The nodes that are left for one pod, each with the score that the preferred rules give it.
type Candidates<'a> = Vec<(usize, &'a Node, i64)>;

impl Forecast {
    /// Places the pods in the order of their creation, as the scheduler does with this configuration.
    pub(super) fn places(&self, placement: Placement) -> Places {
        let mut places = vec![None; self.pods.len()];
        for pod in 0..self.pods.len() {
            places[pod] = self.choices(pod, &places, placement).first().copied();
        }
        places
    }

    /// Returns the most members of a group that get into one node or zone, if the pods arrive in an unlucky order.
    pub(super) fn most_together(&self, group: &Group, domain: Domain, placement: Placement) -> usize {
        let mut places = vec![None; self.pods.len()];
        let Some(&first) = self.choices(group.pods[0], &places, placement).first() else { return 0 };
        let is_inside = |node: &usize| domain.of(&self.nodes[*node]) == domain.of(&self.nodes[first]);
        // The other pods can fill the other domains, which lets a spread constraint admit a further member.
        let mut others = (0..self.pods.len()).filter(|pod| !group.pods.contains(pod));
        loop {
            for &pod in &group.pods {
                if places[pod].is_none() {
                    places[pod] = self.choices(pod, &places, placement).into_iter().find(is_inside);
                }
            }
            let count = group.pods.iter().filter(|pod| places[**pod].is_some()).count();
            let Some(other) = others.next() else { return count };
            let choices = self.choices(other, &places, placement);
            places[other] = choices.iter().find(|node| !is_inside(node)).or(choices.first()).copied();
        }
    }

    /// Returns the nodes that the rules leave equally good for a pod, in the order in which they are filled.
    fn choices(&self, at: usize, places: &Places, placement: Placement) -> Vec<usize> {
        let Pod { object: pod, is_pinned, .. } = &self.pods[at];
        let placed =
            self.pods.iter().zip(places).filter_map(|(it, node)| Some((&it.object, &self.nodes[(*node)?])));
        let placed = Vec::from_iter(placed);
        let nodes = self.nodes.iter().enumerate().filter(|(_, node)| rules::suits(pod, node));
        let mut candidates = Vec::from_iter(nodes.map(|(at, node)| (at, node, rules::liking(pod, node))));
        apply_constraints(pod, &placed, &mut candidates);
        apply_required_terms(pod, &placed, &mut candidates);
        if placement != Placement::Packed {
            apply_preferred_terms(pod, &placed, &mut candidates);
            let best = candidates.iter().map(|(.., score)| *score).max();
            candidates.retain(|(.., score)| Some(*score) == best);
        }
        if *is_pinned || candidates.is_empty() {
            return Vec::from_iter(self.nodes.iter().position(|node| pod["spec"]["nodeName"] == *node.name));
        }
        candidates.into_iter().map(|(at, ..)| at).collect()
    }
}

/// Returns the nodes of the pods that a term of `pod` is about.
fn nodes_meant<'a>(term: &Value, pod: &Value, placed: &[(&Value, &'a Node)]) -> Vec<&'a Node> {
    placed.iter().filter(|(other, _)| is_about(term, pod, other)).map(|(_, node)| *node).collect()
}

fn apply_constraints(pod: &Value, placed: &[(&Value, &Node)], candidates: &mut Candidates<'_>) {
    // The skew is counted among all nodes that suit the pod, whatever another constraint says about them.
    let eligible = Vec::from_iter(candidates.iter().map(|(_, node, _)| *node));
    for constraint in rules::constraints(pod) {
        let meant = nodes_meant(constraint, pod, placed);
        let count = |node: &Node| meant.iter().filter(|it| are_beside(constraint, node, it)).count() as i64;
        if constraint["whenUnsatisfiable"] == "ScheduleAnyway" {
            candidates.iter_mut().for_each(|(_, node, score)| *score -= count(node));
            continue;
        }
        let least = eligible.iter().map(|node| count(node)).min().unwrap_or(0);
        let limit = least + constraint["maxSkew"].as_i64().unwrap_or(1);
        let own = i64::from(is_about(constraint, pod, pod));
        candidates.retain(|(_, node, _)| count(node) + own <= limit);
    }
}

fn apply_required_terms(pod: &Value, placed: &[(&Value, &Node)], candidates: &mut Candidates<'_>) {
    for &(other, its_node) in placed {
        // An anti-affinity also keeps out the pods that arrive after its owner.
        for (owner, meant) in [(pod, other), (other, pod)] {
            for term in rules::required(owner, APART).iter().filter(|term| is_about(term, owner, meant)) {
                candidates.retain(|(_, node, _)| !are_beside(term, node, its_node));
            }
        }
        if rules::share_host_port(pod, other) {
            candidates.retain(|(_, node, _)| node.name != its_node.name);
        }
    }
    for term in rules::required(pod, TOGETHER) {
        let meant = nodes_meant(term, pod, placed);
        candidates
            .retain(|(_, node, _)| meant.is_empty() || meant.iter().any(|it| are_beside(term, node, it)));
    }
}

fn apply_preferred_terms(pod: &Value, placed: &[(&Value, &Node)], candidates: &mut Candidates<'_>) {
    for &(other, its_node) in placed {
        for (owner, meant) in [(pod, other), (other, pod)] {
            let apart = rules::preferred(owner, APART).map(|(term, weight)| (term, -weight));
            let terms = rules::preferred(owner, TOGETHER).chain(apart);
            for (term, weight) in terms.filter(|(term, _)| is_about(term, owner, meant)) {
                let beside = candidates.iter_mut().filter(|(_, node, _)| are_beside(term, node, its_node));
                beside.for_each(|(.., score)| *score += weight);
            }
        }
    }
}
