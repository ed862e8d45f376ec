//! Finds the pod in which a member ran, and the node or zone that took several pods with it.

use super::{Scene, time};
use crate::analysis::cover::listed;
use crate::run::lanes::{Absence, Interval, Lanes};
use firedrill_checkers::record::cluster::{Cluster, Container, Pod};
use firedrill_checkers::record::{Life, NodeClass, NodeInfo, Records, SimTime};

/// The effects of one fault on several pods are recorded within this many microseconds.
const TOGETHER_US: u64 = 1_000_000;

/// One container, with its pod.
#[derive(Clone, Copy)]
pub(super) struct InPod<'a> {
    pub pod: &'a Pod,
    pub container: &'a Container,
}

impl InPod<'_> {
    pub fn first_start(&self) -> Option<SimTime> {
        self.container.running.edges().next()
    }
}

pub(super) fn cluster_of(records: &Records) -> Option<&Cluster> {
    records.programs.as_ref()?.witnessed.as_ref()?.cluster.as_ref()
}

fn is_near(one: SimTime, other: SimTime) -> bool {
    one.0.abs_diff(other.0) < TOGETHER_US
}

fn is_cut_off_at(pod: &Pod, at: SimTime) -> bool {
    pod.cut_off.0.iter().any(|cut| is_near(cut.from, at))
}

/// A partition isolates a whole node, but the journal names only its target. This marks the other pods of that node as cut off too.
pub(super) fn add_isolated_neighbours(records: &Records, lanes: &mut Lanes) {
    let Some(cluster) = cluster_of(records) else { return };
    let has = |pod: &Pod, member: &str| pod.containers.iter().any(|it| it.member == member);
    let mut isolations = Vec::new();
    for lane in &lanes.lanes {
        for cut in lane.absences.iter().filter(|it| it.what == Absence::Cut) {
            let own = cluster.pods.iter().filter(|pod| has(pod, &lane.name) && is_cut_off_at(pod, cut.from));
            isolations.extend(own.map(|pod| (&pod.node, *cut)));
        }
    }
    for (node, cut) in isolations {
        for pod in cluster.pods.iter().filter(|pod| pod.node == *node && is_cut_off_at(pod, cut.from)) {
            // A successor on another node is not cut off.
            let left = pod.cut_off.edges().find(|at| at.0 > cut.from.0 + TOGETHER_US).unwrap_or(cut.until);
            for lane in lanes.lanes.iter_mut().filter(|lane| has(pod, &lane.name)) {
                if !lane.absences.iter().any(|it| it.what == Absence::Cut && it.from == cut.from) {
                    let position = lane.absences.partition_point(|it| it.from <= cut.from);
                    lane.absences.insert(position, Interval { until: cut.until.min(left), ..cut });
                }
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    LostPower,
    CutOff,
    Drained,
}

/// A node or a zone whose pods went away together.
pub(super) struct Place<'a> {
    pub name: &'a str,
    pub is_node: bool,
    fate: Fate,
    at: SimTime,
}

impl Place<'_> {
    /// Returns what happened to the place, as in `lost power at 4.0 s`.
    pub fn event(&self) -> String {
        let words = match self.fate {
            Fate::LostPower => "lost power",
            Fate::CutOff => "was isolated",
            Fate::Drained => "was drained",
        };
        format!("{words} at {}", time(self.at))
    }
}

impl<'a> Scene<'a> {
    pub(super) fn pods(&self) -> &'a [Pod] {
        cluster_of(self.records).map_or(&[], |cluster| &cluster.pods)
    }

    /// Returns the pods in which a member has run, in their order.
    pub(super) fn lives_of(&self, member: &str) -> Vec<InPod<'a>> {
        let own = |pod: &'a Pod| {
            Some(InPod { pod, container: pod.containers.iter().find(|it| it.member == member)? })
        };
        self.pods().iter().filter_map(own).filter(|it| it.first_start().is_some()).collect()
    }

    /// Returns the pod in which a member ran at this time, or else had last run.
    pub(super) fn pod_of(&self, member: &str, at: SimTime) -> Option<InPod<'a>> {
        let lives = self.lives_of(member);
        let running = lives.iter().find(|it| it.container.running.include(at));
        running.or(lives.iter().rfind(|it| it.first_start() <= Some(at))).copied()
    }

    fn machine(&self, name: &str) -> Option<&'a NodeInfo> {
        self.records.topology.nodes.iter().find(|it| it.name == name)
    }

    /// Returns the processes outside all pods that lost power at this time, such as the kubelets.
    fn machines_lost_at(&self, at: SimTime) -> Vec<&'a NodeInfo> {
        let events = self.records.journal.life.iter();
        let lost = events.filter(|it| it.life == Life::HostLost && is_near(it.instant.at, at));
        let lost = lost.filter_map(|it| self.records.topology.nodes.get(usize::from(it.node.0)));
        lost.filter(|it| self.lives_of(&it.name).is_empty()).collect()
    }

    /// Returns what happened to the node of a pod that went away at this time.
    fn fate_of(&self, pod: &Pod, at: SimTime) -> Option<(Fate, SimTime)> {
        let lost = self.machines_lost_at(at);
        if let Some(own) = lost.iter().find(|it| it.name == pod.node) {
            // If several zones fail, no placement would have helped.
            return lost.iter().all(|it| it.zone == own.zone).then_some((Fate::LostPower, at));
        }
        // A fault can also isolate one pod without its node.
        let neighbours = self.pods().iter().filter(|it| it.node == pod.node && is_cut_off_at(it, at));
        if is_cut_off_at(pod, at) && neighbours.count() > 1 {
            return Some((Fate::CutOff, at));
        }
        pod.deletion.filter(|it| it.is_eviction && it.at <= at).map(|it| (Fate::Drained, it.at))
    }

    /// Returns the node or the zone that took all these pods with it. Each pod comes with the time at which it went away.
    pub(super) fn place_of(&self, pods: &[(&'a Pod, SimTime)]) -> Option<Place<'a>> {
        let fates: Vec<_> = pods.iter().map(|(pod, at)| self.fate_of(pod, *at)).collect::<Option<_>>()?;
        let &(fate, at) = fates.iter().min_by_key(|(_, at)| *at)?;
        let is_one_event =
            fates.iter().all(|it| it.0 == fate && (fate == Fate::Drained || is_near(it.1, at)));
        let node = &pods[0].0.node;
        if pods.iter().all(|(pod, _)| pod.node == *node) {
            return is_one_event.then_some(Place { name: node, is_node: true, fate, at });
        }
        let zone = &self.machine(node)?.zone;
        (is_one_event && fate == Fate::LostPower).then_some(Place { name: zone, is_node: false, fate, at })
    }

    /// As [`Scene::place_of`], for members.
    pub(super) fn place_of_members(&self, members: &[(&str, SimTime)]) -> Option<Place<'a>> {
        let pods = members.iter().map(|(member, at)| Some((self.pod_of(member, *at)?.pod, *at)));
        self.place_of(&pods.collect::<Option<Vec<_>>>()?)
    }

    /// Continues a sentence about the pods of a place: `ran on kube-node-1 beside db-0, and that node lost power at 4.0 s`.
    pub(super) fn whereabouts(&self, place: &Place<'_>) -> String {
        let is_there = |pod: &Pod| {
            pod.node == place.name || self.machine(&pod.node).is_some_and(|it| it.zone == place.name)
        };
        let data = self.of_class(NodeClass::Data).map(|lane| &lane.name);
        let beside = Vec::from_iter(
            data.filter(|name| self.pod_of(name, place.at).is_some_and(|it| is_there(it.pod))),
        );
        let beside = if beside.is_empty() { String::new() } else { format!(" beside {}", listed(&beside)) };
        let (preposition, noun) = if place.is_node { ("on", "node") } else { ("in", "zone") };
        format!("ran {preposition} {}{beside}, and that {noun} {}", place.name, place.event())
    }
}
