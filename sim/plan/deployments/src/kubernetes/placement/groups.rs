//! Lists the groups of pods that stand in for each other, with the number that each can lose.

use crate::discovery::summary::Quorum;
use firedrill_checkers::text::listed;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::NodeRole;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A running pod. Pods are known by their indices, in the order of their creation.
pub(super) struct Pod {
    /// The name by which faults know it.
    pub(super) name: String,
    pub(super) workload: String,
    pub(super) object: Value,
    pub(super) members: Vec<Member>,
    /// Whether it can only run on its present node, for a reason that its own rules do not show.
    pub(super) is_pinned: bool,
}

/// A container of a pod.
pub(super) struct Member {
    pub(super) name: String,
    pub(super) role: NodeRole,
    pub(super) shard: Option<u16>,
    pub(super) is_primary: bool,
}

impl Pod {
    pub(super) fn has(&self, role: NodeRole) -> bool {
        self.members.iter().any(|it| it.role == role)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupKind {
    Copies,
    Quorum,
    Proxies,
    Operator,
}

pub(super) struct Group {
    pub(super) kind: GroupKind,
    /// The subject of which the pods are copies or members.
    name: String,
    /// The pod of each member. Where roles move, as among a cluster's primaries, it has every pod that can become one.
    pub(super) pods: Vec<usize>,
    size: usize,
    /// The number of members that may be down together.
    pub(super) tolerates: usize,
}

impl Group {
    fn needing_one(kind: GroupKind, name: String, pods: Vec<usize>) -> Group {
        Group { kind, name, size: pods.len(), tolerates: pods.len().saturating_sub(1), pods }
    }

    /// Whether it holds the data or decides about it, and is meant to survive a loss.
    pub(super) fn draws_warnings(&self) -> bool {
        matches!(self.kind, GroupKind::Copies | GroupKind::Quorum) && self.tolerates > 0
    }

    /// The members that the fullest of so many nodes or zones has with the best placement.
    pub(super) fn even_share(&self, domains: usize) -> usize {
        self.pods.len().div_ceil(domains)
    }

    /// Names so many members, which must be more than it tolerates.
    pub(super) fn loss_in_words(&self, count: usize) -> String {
        let Group { name, size, .. } = self;
        match self.kind {
            GroupKind::Quorum => format!("{} of the {size} voters of {name}", count.min(*size)),
            _ if *size == 2 => format!("both copies of {name}"),
            _ => format!("all {size} copies of {name}"),
        }
    }

    /// Ends a sentence about the loss of too many members.
    pub(super) fn consequence(&self) -> String {
        match self.kind {
            GroupKind::Quorum => format!(", although its quorum needs {}", self.size - self.tolerates),
            _ => String::new(),
        }
    }
}

pub(super) fn names_of(pods: &[Pod], chosen: &[usize]) -> String {
    let mut names = Vec::from_iter(chosen.iter().map(|at| pods[*at].name.clone()));
    names.compact_sort();
    names.dedup();
    format!("the pod{} {}", if names.len() == 1 { "" } else { "s" }, listed(&names))
}

/// Returns the warning of each group that has one. A group gets none if it shares a workload with an earlier one, which has the same fix.
pub(super) fn warn_once(
    pods: &[Pod],
    groups: &[Group],
    warn: &dyn Fn(&Group) -> Option<String>,
) -> Vec<String> {
    let mut warned = BTreeSet::new();
    let mut warnings = Vec::new();
    for group in groups.iter().filter(|it| it.draws_warnings()) {
        let workloads = group.pods.iter().map(|at| &pods[*at].workload);
        if workloads.clone().all(|it| !warned.contains(it))
            && let Some(warning) = warn(group)
        {
            warned.extend(workloads);
            warnings.push(warning);
        }
    }
    warnings
}

/// The copies come first, beginning with those of the first shard.
pub(super) fn of(pods: &[Pod], quorums: &[Quorum]) -> Vec<Group> {
    let pods_with = |is_chosen: &dyn Fn(&Member) -> bool| {
        let members =
            pods.iter().enumerate().flat_map(|(at, pod)| pod.members.iter().map(move |it| (at, it)));
        Vec::from_iter(members.filter(|(_, it)| is_chosen(it)).map(|(at, _)| at))
    };
    let data = pods.iter().flat_map(|pod| &pod.members).filter(|it| it.role == NodeRole::Data);
    let mut groups = Vec::new();
    for shard in BTreeSet::from_iter(data.map(|it| it.shard)) {
        let name = shard.map_or("the data".to_owned(), |number| format!("shard {number}"));
        let copies = pods_with(&|it| it.role == NodeRole::Data && it.shard == shard);
        groups.push(Group::needing_one(GroupKind::Copies, name, copies));
    }
    groups.extend(quorums.iter().map(|quorum| Group {
        kind: GroupKind::Quorum,
        name: quorum.name.clone(),
        pods: pods_with(&|it| quorum.candidates.contains(&it.name)),
        size: quorum.size,
        tolerates: quorum.size.saturating_sub(quorum.needed),
    }));
    groups.push(Group::needing_one(
        GroupKind::Proxies,
        String::new(),
        pods_with(&|it| it.role == NodeRole::Proxy),
    ));
    let mut operators = BTreeMap::<&String, Vec<usize>>::new();
    for (at, pod) in pods.iter().enumerate().filter(|(_, pod)| pod.has(NodeRole::Operator)) {
        operators.entry(&pod.workload).or_default().push(at);
    }
    groups.extend(
        operators.into_values().map(|own| Group::needing_one(GroupKind::Operator, String::new(), own)),
    );
    groups.retain(|group| !group.pods.is_empty());
    groups
}
