//! Finds the containers whose writes reach a read-only server while the deployment is healthy. Our own clients find the primary, so
//! no drill would show that.

use super::{Formation, INCOMPLETE_FOR, ROUND, Watch};
use crate::discovery::path::Kind;
use firedrill_binary::Conversation;
use firedrill_checkers::text::listed;
use firedrill_engine::topology::NodeRole;
use std::collections::BTreeSet;
use std::time::Duration;

/// The healthy cluster is watched for this long, so that a container that writes every few seconds gets several tries.
const WATCHED_FOR: Duration = Duration::from_secs(20);

/// The refused writes of one container.
#[derive(Debug, PartialEq)]
struct Refused<'a> {
    writer: usize,
    /// The first of its conversations with a refusal.
    first: &'a Conversation,
    servers: BTreeSet<usize>,
    /// The containers that have passed the writes on.
    through: BTreeSet<usize>,
}

/// Whether the client of a conversation makes writes of its own. A proxy only passes them on, and the sidecar of a replica
/// may try the same commands as that of the primary.
fn is_of_writer(conversation: &Conversation, all: &[Conversation], kinds: &[Kind]) -> bool {
    let Some(client) = conversation.client else { return false };
    if conversation.is_local && kinds.get(conversation.server) == Some(&Kind::Data) {
        return false;
    }
    match kinds.get(client) {
        Some(Kind::Unknown) => true,
        // A web server often shares its container with the application.
        Some(Kind::WebProxy) => !all.iter().any(|it| it.server == client && it.refusal.is_some()),
        _ => false,
    }
}

/// Returns the writers that were refused since a time. It follows each refusal through the proxies to the server that gave it.
fn refused_since<'a>(all: &'a [Conversation], kinds: &[Kind], since: Duration) -> Vec<Refused<'a>> {
    let recent =
        Vec::from_iter(all.iter().filter(|it| it.refusal.is_some_and(|refusal| refusal.at >= since)));
    let targets =
        |node: usize| Vec::from_iter(recent.iter().filter(|it| it.client == Some(node)).map(|it| it.server));
    let mut found = Vec::<Refused<'a>>::new();
    for first in recent.iter().copied().filter(|it| is_of_writer(it, all, kinds)) {
        let Some(writer) = first.client.filter(|node| found.iter().all(|it| it.writer != *node)) else {
            continue;
        };
        let mut refused = Refused { writer, first, servers: BTreeSet::new(), through: BTreeSet::new() };
        let mut open = targets(writer);
        while let Some(node) = open.pop() {
            let next = targets(node);
            if next.is_empty() || kinds.get(node) == Some(&Kind::Data) {
                refused.servers.insert(node);
            } else if refused.through.insert(node) {
                open.extend(next);
            }
        }
        found.push(refused);
    }
    let passing = BTreeSet::from_iter(found.iter().flat_map(|it| it.through.clone()));
    found.retain(|it| !passing.contains(&it.writer) && !it.servers.is_empty());
    found
}

impl Watch<'_> {
    /// Whether a write could be refused soon: one was before, or there is a replica and a container that may write to it.
    fn may_see_refusal(&self, formation: &Formation, all: &[Conversation], kinds: &[Kind]) -> bool {
        let data = formation.with_role(NodeRole::Data);
        let nodes = &self.subject.nodes;
        let may_write = |node: usize| {
            let is_in_data_pod = self.subject.is_in_pods
                && data.iter().any(|it| nodes[it.node].machine == nodes[node].machine);
            matches!(kinds[node], Kind::Unknown | Kind::WebProxy)
                && !is_in_data_pod
                && !nodes[node].image.contains("exporter")
        };
        let has_replica = formation.primary.is_some() && data.len() > 1 && self.subject.managed.is_none();
        has_replica && self.subject.watched().any(may_write)
            || all.iter().any(|it| it.refusal.is_some() && is_of_writer(it, all, kinds))
    }

    /// Adds a warning for each container whose writes are refused. A refusal while the cluster was forming proves nothing.
    pub(super) fn warn_of_refused_writes(&mut self, formation: &mut Formation, kinds: &[Kind]) {
        // The discovery has watched a healthy cluster for long already if a container has kept it waiting for a server.
        let has_waited = formation.problems.is_empty() && !formation.silent.is_empty();
        let since =
            formation.start_time.saturating_sub(if has_waited { INCOMPLETE_FOR / 2 } else { Duration::ZERO });
        let mut all = self.world.conversations();
        let is_suspect = self.may_see_refusal(formation, &all, kinds);
        while is_suspect && self.world.now() < since + WATCHED_FOR && self.world.wait(ROUND) {
            all = self.world.conversations();
        }
        for refused in refused_since(&all, kinds, since) {
            let (fact, step) = self.describe_refusal(&refused, formation);
            formation.bypassed.push(format!("before any fault, {fact}. {step}"));
        }
    }

    /// Returns the reason and the next step for a check that has failed, if a server has refused a write since it began.
    pub(super) fn help_for_refused_write(
        &mut self,
        formation: &Formation,
        since: Duration,
    ) -> Option<String> {
        let all = self.world.conversations();
        if all.iter().all(|it| it.refusal.is_none()) {
            return None;
        }
        let kinds = self.kinds(formation);
        let (fact, step) = self.describe_refusal(refused_since(&all, &kinds, since).first()?, formation);
        Some(format!("Meanwhile, {fact}. {step}"))
    }

    /// Returns the refusal in words, and a sentence with the next step.
    fn describe_refusal(&self, refused: &Refused<'_>, formation: &Formation) -> (String, String) {
        let names =
            |nodes: &BTreeSet<usize>| Vec::from_iter(nodes.iter().map(|it| self.name(*it).to_owned()));
        let refusal = refused.first.refusal.expect("only conversations with a refusal are followed");
        let service = refusal.dialled.and_then(|address| self.subject.service_names.get(&address));
        let mut route = Vec::from_iter(service.map(|name| format!("the Service {name}")));
        route.extend(names(&refused.through));
        let route = if route.is_empty() { String::new() } else { format!(" through {}", listed(&route)) };
        let writer = self.name(refused.writer);
        let servers = listed(&names(&refused.servers));
        let fact = format!("{servers} answered `{}` to writes that {writer} sent{route}", refusal.error);
        let step = match refused.servers.iter().all(|it| Some(*it) == formation.primary) {
            true => format!("That is the primary, so check whether the sessions of {writer} are read-only"),
            false => {
                format!("Give {writer} a route that leads only to the primary, or a client that finds it")
            }
        };
        (fact, step)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::discovery::path::Kind::*;
    use firedrill_binary::Refusal;

    /// Takes the client, the server and the second of each refusal, and returns the writers with their servers and proxies.
    fn refused(
        kinds: &[Kind],
        refusals: &[(Option<usize>, usize, u64)],
    ) -> Vec<(usize, Vec<usize>, Vec<usize>)> {
        let conversation = |&(client, server, second): &(Option<usize>, usize, u64)| {
            let last_at = Duration::from_secs(second);
            let refusal = Some(Refusal { at: last_at, error: "READONLY", dialled: None });
            Conversation { client, server, port: 1, is_local: false, last_at, requests: 1, refusal }
        };
        let all = Vec::from_iter(refusals.iter().map(conversation));
        let found = refused_since(&all, kinds, Duration::from_secs(10)).into_iter();
        found.map(|it| (it.writer, Vec::from_iter(it.servers), Vec::from_iter(it.through))).collect()
    }

    #[test]
    fn a_refusal_is_followed_through_a_proxy_whether_or_not_that_is_a_known_one() {
        for proxy in [Front, Proxy, WebProxy, Unknown] {
            let found = refused(&[Unknown, proxy, Data, Data], &[(Some(0), 1, 12), (Some(1), 3, 12)]);
            assert_eq!(found, [(0, vec![3], vec![1])], "{proxy:?}");
        }
    }

    #[test]
    fn neither_our_own_trial_writes_nor_those_before_the_cluster_had_formed_count() {
        let kinds = [Unknown, WebProxy, Data, Data];
        assert_eq!(refused(&kinds, &[(None, 1, 12), (Some(1), 3, 12), (Some(0), 2, 9)]), []);
        assert_eq!(refused(&kinds, &[(Some(1), 3, 12)]), [(1, vec![3], vec![])]);
    }
}
