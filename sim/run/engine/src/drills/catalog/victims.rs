//! Chooses the members that stand for their peers. Members are alike only if they have the same settings and the same traffic.

use crate::drills::fault::Target;
use crate::drills::fit::Fit;
use crate::drills::platform::Victim;
use crate::topology::NodeRole;

impl<'a> Fit<'a> {
    /// Returns the data nodes whose failure stops the writes. There is at least one.
    pub(super) fn writers(&self) -> Vec<Victim> {
        if let Some(name) = &self.profile.writer {
            return vec![Victim::member(name)];
        }
        let mut all = self.possible_primaries();
        let busiest = self.busiest_of(&self.names(NodeRole::Data)).map(Target::named);
        if let Some(at) = all.iter().position(|it| Some(&it.target) == busiest.as_ref()) {
            all[..=at].rotate_right(1);
        }
        all
    }

    /// Returns the primary, or the node that stands for it because it gets the writes.
    pub(super) fn writer(&self) -> Victim {
        self.writers().swap_remove(0)
    }

    /// Returns the data nodes other than [`Fit::writer`], or `None` if that is whichever node has the primary's role.
    pub(super) fn peers_of_writer(&self) -> Option<Vec<&'a str>> {
        let Target::Named(writer) = self.writer().target else { return None };
        Some(self.names(NodeRole::Data).into_iter().filter(|name| *name != writer).collect())
    }

    /// Returns one data node other than [`Fit::writer`]. A description calls a replica by these words.
    pub(super) fn one_replica(&self, words: &str) -> Victim {
        match self.peers_of_writer().as_deref() {
            Some([peer, ..]) => Victim::new(Target::named(peer), "another data node"),
            _ => Victim::new(Target::Replica, words),
        }
    }

    /// Returns all data nodes other than [`Fit::writer`].
    pub(super) fn all_replicas(&self) -> Target {
        self.peers_of_writer().map_or(Target::Replicas, |peers| Target::all(&peers))
    }

    /// Returns the one among these members that proxies and applications use most, unless they use all alike.
    pub(super) fn busiest_of(&self, names: &[&str]) -> Option<&'a str> {
        self.profile.busiest.iter().map(String::as_str).find(|name| names.contains(name))
    }

    /// Returns the groups of members with a role and the same settings, without the first writer. The first of the largest groups comes first.
    pub(super) fn groups(&self, role: NodeRole) -> Vec<Vec<&'a str>> {
        let names = self.names(role);
        let writer = self.profile.writer.as_deref().or(self.topology.first_primary.as_deref());
        let own = self.topology.alike.iter().filter(|group| names.contains(&&*group[0]));
        let mut groups: Vec<Vec<&str>> = own
            .map(|group| group.iter().map(String::as_str).filter(|name| Some(*name) != writer).collect())
            .collect();
        if let Some(largest) = (0..groups.len()).rev().max_by_key(|at| groups[*at].len()) {
            groups[..=largest].rotate_right(1);
        }
        groups
    }

    /// Returns the members whose losses stand for all of their role, with the usual one first. The loss of a busy member shows all
    /// that the loss of an idle one with the same settings would.
    pub(super) fn representatives(&self, role: NodeRole) -> Vec<&'a str> {
        let mut all = Vec::new();
        for group in self.groups(role) {
            let busy = self.profile.busiest.iter().map(String::as_str).filter(|name| group.contains(name));
            match Vec::from_iter(busy) {
                none if none.is_empty() => all.extend(group.last().copied()),
                busy => all.extend(busy),
            }
        }
        all
    }

    /// Returns one replica for each kind of settings. Where they differ, each comes with the name of its variant.
    pub(super) fn kinds_of_replicas(&self) -> Vec<(Option<&'a str>, Victim)> {
        let kinds =
            Vec::from_iter(self.groups(NodeRole::Data).iter().filter_map(|group| group.last().copied()));
        match &kinds[..] {
            [usual, others @ ..] if !others.is_empty() => [(None, Victim::member(usual))]
                .into_iter()
                .chain(others.iter().map(|name| (Some(*name), Victim::member(name))))
                .collect(),
            _ => vec![(None, self.one_replica("a replica"))],
        }
    }
}
