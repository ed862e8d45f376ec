//! Finds the members that proxies and applications use more than their peers. A drill that hits an idle peer in their place shows nothing.

use super::{Formation, Route, Server, Watch};
use crate::discovery::path::Kind;
use firedrill_binary::Conversation;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::NodeRole;
use serde_json::json;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

/// A user prefers a member that gets more than this many times the requests of the idlest one. Health checks reach all members alike.
const PREFERENCE: u64 = 3;
/// Fewer requests than this may be a single health check.
const REQUESTS_MIN: u64 = 5;
/// A proxy takes a node that has just joined into use only after several health checks.
const PROXY_SETTLES: Duration = Duration::from_secs(10);

/// The requests of one user to one member.
#[derive(Clone, Copy)]
struct Requests {
    all: u64,
    /// Those since the cluster has formed.
    recent: u64,
}

/// Returns the requests of one user to each member that it prefers, and 0 for the others.
fn preferences(to_members: &[Requests]) -> Vec<u64> {
    // An application may ask a member only at its start, and keep the answer until a failover.
    let is_active = to_members.iter().any(|it| it.recent >= REQUESTS_MIN);
    let counts = Vec::from_iter(to_members.iter().map(|it| if is_active { it.recent } else { it.all }));
    let fewest = counts.iter().min().copied().unwrap_or_default();
    let bound = (PREFERENCE * fewest).max(if is_active { REQUESTS_MIN - 1 } else { 0 });
    counts.into_iter().map(|count| if count > bound { count } else { 0 }).collect()
}

/// Takes the requests of each user to each member, and returns the preferred members with the busiest first. Of those that have the
/// same users, only the busiest is returned.
fn busiest(of_users: &[Vec<Requests>]) -> Vec<usize> {
    let preferred = Vec::from_iter(of_users.iter().map(|it| preferences(it)));
    let load = |member: usize| preferred.iter().map(|it| it[member]).sum::<u64>();
    let users = |member: usize| Vec::from_iter(preferred.iter().map(|it| it[member] > 0));
    let mut members = Vec::from_iter((0..preferred.first().map_or(0, Vec::len)).filter(|it| load(*it) > 0));
    members.compact_sort_by_key(|member| (Reverse(load(*member)), *member));
    let mut seen = BTreeSet::new();
    members.retain(|member| seen.insert(users(*member)));
    members
}

/// Only the port for clients counts, and no sidecar, which has no choice of a member.
fn count(conversations: &[Conversation], user: usize, member: &Server) -> u64 {
    let own = |it: &&Conversation| {
        (it.client, it.server, it.port) == (Some(user), member.node, member.port) && !it.is_local
    };
    conversations.iter().filter(own).map(|it| it.requests).sum()
}

impl Watch<'_> {
    /// Sets the fields `busiest` and `writer` of the drills.
    pub(super) fn note_busiest_members(&mut self, formation: &mut Formation, kinds: &[Kind]) {
        if self.memory.all_accept_writes && formation.route == Route::Proxies {
            self.write_through_settled_proxies(formation);
        }
        let name = |node: usize| self.subject.nodes[node].name.as_str();
        let mut data = formation.with_role(NodeRole::Data);
        if !formation.shards.is_empty() {
            // The keys decide which shard gets a request.
            data.clear();
        } else if !self.memory.all_accept_writes {
            // The requests follow the primary's role, which has drills of its own.
            data.retain(|it| Some(it.node) != formation.primary);
        }
        let mut members = self.busiest_among(&data, kinds);
        // A proxy that uses the first of the group may follow that place, as the target `primary` does.
        if let Some(&writer) = members.first()
            && self.memory.all_accept_writes
            && Some(writer) != formation.primary
        {
            formation.timing.fields.insert("writer".to_owned(), json!(name(writer)));
        }
        members.extend(self.busiest_among(&formation.with_role(NodeRole::Arbiter), kinds));
        if !members.is_empty() {
            let names = Vec::from_iter(members.into_iter().map(name));
            formation.timing.fields.insert("busiest".to_owned(), json!(names));
        }
    }

    /// Makes these writes the only recent traffic. Earlier ones may have gone to a backup.
    fn write_through_settled_proxies(&mut self, formation: &Formation) {
        let Some(client) = &formation.client else { return };
        self.world.wait(PROXY_SETTLES);
        self.memory.earlier_traffic = self.world.conversations();
        for _ in formation.with_role(NodeRole::Data) {
            // A write that fails only leaves less traffic to count.
            _ = self.write(client);
        }
    }

    fn busiest_among(&self, members: &[Server], kinds: &[Kind]) -> Vec<usize> {
        let conversations = self.world.conversations();
        let requests = |user: usize, member: &Server| {
            let all = count(&conversations, user, member);
            Requests { all, recent: all.saturating_sub(count(&self.memory.earlier_traffic, user, member)) }
        };
        let users = (0..kinds.len()).filter(|node| !matches!(kinds[*node], Kind::Data | Kind::Excluded));
        let of_users =
            Vec::from_iter(users.map(|user| members.iter().map(|it| requests(user, it)).collect()));
        busiest(&of_users).into_iter().map(|at| members[at].node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each pair has all requests of a user to a member, and the recent ones.
    fn busiest_of(of_users: &[[(u64, u64); 3]]) -> Vec<usize> {
        let requests = |(all, recent)| Requests { all, recent };
        busiest(&Vec::from_iter(of_users.iter().map(|it| it.map(requests).to_vec())))
    }

    #[test]
    fn the_active_node_of_a_proxy_is_the_busiest_although_another_has_had_more_health_checks() {
        assert_eq!(busiest_of(&[[(200, 4), (40, 4), (90, 60)]]), [2]);
    }

    #[test]
    fn health_checks_and_a_round_robin_prefer_no_member() {
        assert!(busiest_of(&[[(20, 4), (16, 0), (16, 0)], [(30, 30), (20, 20), (20, 20)]]).is_empty());
    }

    #[test]
    fn a_member_that_was_asked_only_at_the_start_is_in_use() {
        assert_eq!(busiest_of(&[[(0, 0), (2, 0), (0, 0)]]), [1]);
    }

    #[test]
    fn members_with_other_users_each_count_and_those_with_the_same_users_once() {
        assert_eq!(busiest_of(&[[(9, 9), (0, 0), (0, 0)], [(0, 0), (0, 0), (50, 50)]]), [2, 0]);
        assert_eq!(busiest_of(&[[(9, 9), (12, 12), (0, 0)]]), [1]);
    }
}
