//! Follows the connections of the healthy deployment from the clients and the application to the containers that they use.

use super::{Formation, Route, Watch};
use crate::discovery::Presence;
use crate::discovery::path::{Graph, Kind, Link};
use firedrill_binary::Conversation;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::topology::Dependency;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Purpose;
use std::collections::BTreeSet;
use std::time::Duration;

/// The last round of the wait for the cluster began at most this long before its end.
const LAST_ROUND: Duration = Duration::from_secs(5);

/// Returns the containers to which our own clients have connected since a time.
fn entries_since(conversations: &[Conversation], since: Duration) -> Vec<usize> {
    let own = conversations.iter().filter(|it| it.client.is_none() && !it.is_local && it.last_at >= since);
    own.map(|it| it.server).collect()
}

impl Watch<'_> {
    /// Tries the application's checks. The discovery then warns of refused writes, and stores the containers on the path.
    pub(crate) fn follow_application(&mut self, formation: &mut Formation) -> Result<(), String> {
        let checks_began = self.world.now();
        self.try_application(formation)?;
        // A real engine shows no connections.
        if self.subject.has_stored_roles() || self.world.conversations().is_empty() {
            return Ok(());
        }
        let kinds = self.kinds(formation);
        self.warn_of_refused_writes(formation, &kinds);
        formation.dependencies = self.dependencies(formation, kinds.clone(), checks_began);
        self.note_busiest_members(formation, &kinds);
        Ok(())
    }

    /// Returns the kind of each node.
    pub(super) fn kinds(&mut self, formation: &Formation) -> Vec<Kind> {
        (0..self.subject.instances.len()).map(|node| self.kind_of(node, formation)).collect()
    }

    fn kind_of(&mut self, node: usize, formation: &Formation) -> Kind {
        if self.subject.instances[node].presence == Presence::Absent
            || formation.jobs.contains(&node)
            || formation.operators.contains(&node)
        {
            return Kind::Excluded;
        }
        let own = Vec::from_iter(formation.servers.iter().filter(|it| it.node == node));
        match own.iter().map(|it| it.role).min().into_iter().chain(self.given_role(node)).min() {
            Some(NodeRole::Data) => return Kind::Data,
            Some(NodeRole::Proxy) => return Kind::Front,
            Some(NodeRole::Arbiter | NodeRole::Job | NodeRole::Operator) => return Kind::Excluded,
            Some(NodeRole::Service) | None => {}
        }
        // A sidecar may listen only on loopback, and is then no server of the formation.
        let catalog = &self.subject.catalog;
        let running = self.world.running(node).into_iter().filter(|it| !it.listens.is_empty());
        let of_programs =
            running.filter_map(|it| Some(catalog.by_process(&it.program, &it.arguments)?.purpose));
        match own.iter().map(|it| it.product.purpose).chain(of_programs).find(|it| *it != Purpose::Unknown) {
            Some(Purpose::Proxy) => Kind::Proxy,
            Some(Purpose::WebProxy) => Kind::WebProxy,
            Some(_) => Kind::Server,
            None => Kind::Unknown,
        }
    }

    /// Whether two nodes are the same container of one service or workload. In a pod, the name of a further container follows a dot.
    fn are_replicas(&self, one: usize, other: usize) -> bool {
        let identity = |node: usize| {
            let it = &self.subject.nodes[node];
            (&it.service, &it.image, it.name.split_once('.').map(|(_, container)| container))
        };
        identity(one) == identity(other)
    }

    fn dependencies(
        &self,
        formation: &Formation,
        kinds: Vec<Kind>,
        checks_began: Duration,
    ) -> Vec<Dependency> {
        // Earlier connections belong to the start, and no request may need them.
        let since = formation.start_time.saturating_sub(formation.timing.stable + LAST_ROUND);
        let mut conversations = self.world.conversations();
        conversations.retain(|it| it.last_at >= since && it.server.max(it.client.unwrap_or(0)) < kinds.len());
        let data = formation.with_role(NodeRole::Data);
        let link = |it: &Conversation| {
            let reaches_data = data.iter().any(|server| server.node == it.server && server.port == it.port);
            Some(Link { from: it.client?, to: it.server, reaches_data })
        };
        let links = conversations.iter().filter_map(link).filter(|it| !self.are_replicas(it.from, it.to));
        let graph = Graph { kinds, links: links.collect() };

        let route = graph.route_from(&match formation.route {
            Route::Proxies => formation.with_role(NodeRole::Proxy).iter().map(|it| it.node).collect(),
            Route::Hinted => entries_since(&conversations, since),
            _ => Vec::new(),
        });
        let checks_began = if formation.route == Route::Application { since } else { checks_began };
        let mut used =
            self.used_by_application(&graph, formation, entries_since(&conversations, checks_began));
        used.extend(&route);

        let mut found = Vec::new();
        for (node, peers) in self.with_peers(&used, &graph.kinds) {
            // Only its own pod can use a sidecar, so none of its peers can take over.
            let mut in_use =
                conversations.iter().filter(|it| used.contains(&it.server) && peers.contains(&it.server));
            let is_sidecar = self.subject.is_in_pods && in_use.all(|it| it.is_local);
            // A proxy of the same image that is in use too may serve another purpose.
            let is_spare = |other: &usize| self.are_replicas(node, *other) || !used.contains(other);
            let has_spare = peers.iter().any(|other| *other != node && is_spare(other));
            let needs_failover = match used.contains(&node) {
                true => route.contains(&node) || has_spare && !is_sidecar,
                false => peers.iter().any(|it| route.contains(it)) || !is_sidecar,
            };
            self.add_dependency(&mut found, node, &used, needs_failover);
        }
        found.compact_sort_by_key(|it| it.name.clone());
        found
    }

    /// Returns the dependencies of a tested application. Without a check, no drill could tell whether it survives their failure.
    fn used_by_application(
        &self,
        graph: &Graph,
        formation: &Formation,
        mut entries: Vec<usize>,
    ) -> BTreeSet<usize> {
        if formation.application.is_none() && formation.route != Route::Application {
            return BTreeSet::new();
        }
        let tests = self.subject.hints.lines().filter(|line| !line.is_request);
        let testers =
            Vec::from_iter(tests.filter_map(|line| Some(self.subject.target_of(line.text).ok()?.0)));
        let mut checked = entries.clone();
        checked.retain(|node| graph.kinds[*node] == Kind::Unknown);
        checked.extend(&testers);
        let members = formation.application.as_ref().map_or(&[][..], |it| &it.members);
        entries.extend(self.subject.watched().filter(|node| members.iter().any(|it| it == self.name(*node))));
        entries.extend(testers);
        let mut used = graph.dependencies_from(&entries);
        used.retain(|node| checked.iter().all(|own| !self.are_replicas(*own, *node)));
        used
    }

    /// Returns each used node and each that could take its place, with all nodes that can stand in for one another. Those are the
    /// replicas of a service, and proxies of the same image, of which a standby may get no connection before a failover.
    fn with_peers(&self, used: &BTreeSet<usize>, kinds: &[Kind]) -> Vec<(usize, Vec<usize>)> {
        let instances = &self.subject.instances;
        let are_peers = |one: usize, other: usize| {
            let is_same_proxy = kinds[one] == Kind::Proxy && instances[one].image == instances[other].image;
            kinds[one] == kinds[other] && (is_same_proxy || self.are_replicas(one, other))
        };
        let peers = |node: usize| Vec::from_iter(self.subject.watched().filter(|it| are_peers(node, *it)));
        let mut all = Vec::from_iter(self.subject.watched().map(|node| (node, peers(node))));
        all.retain(|(_, peers)| peers.iter().any(|it| used.contains(it)));
        all
    }

    /// Adds a node with the other replicas of its service, unless one of them has added it.
    fn add_dependency(
        &self,
        found: &mut Vec<Dependency>,
        node: usize,
        used: &BTreeSet<usize>,
        needs_failover: bool,
    ) {
        if found.iter().any(|it| it.containers.iter().any(|name| name == self.name(node))) {
            return;
        }
        let mut replicas = Vec::from_iter(self.subject.watched().filter(|it| self.are_replicas(node, *it)));
        replicas.compact_sort_by_key(|it| (!used.contains(it), self.name(*it)));
        let own = &self.subject.nodes[node];
        // The name of a workload follows that of its namespace.
        let service = own.service.rsplit('/').next().unwrap_or_default();
        let shared = match own.name.split_once('.') {
            Some((_, container)) if self.subject.is_in_pods => format!("{service}.{container}"),
            _ => service.to_owned(),
        };
        let is_free = found.iter().all(|it| it.name != shared);
        let name = if is_free && (replicas.len() > 1 || self.subject.is_in_pods) {
            shared
        } else {
            own.name.clone()
        };
        let containers = replicas.into_iter().map(|it| self.name(it).to_owned()).collect();
        found.push(Dependency { name, containers, needs_failover });
    }
}
