//! Derives from the observed connections which containers the clients and the application depend on, beside the database.

use std::collections::BTreeSet;

/// The part that a container can have on a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Data,
    /// A container that no path includes: an arbiter, a job, or a part of Kubernetes.
    Excluded,
    /// A proxy to which the clients connect. The drills of proxies fail it.
    Front,
    Proxy,
    WebProxy,
    /// Another known server, such as a cache. Its own connections lead to its peers.
    Server,
    Unknown,
}

/// One container has used another one.
#[derive(Clone, Copy)]
pub(super) struct Link {
    pub(super) from: usize,
    pub(super) to: usize,
    /// Whether it ends at a data node's port for clients, and not at one for health checks.
    pub(super) reaches_data: bool,
}

/// The containers by their nodes, and the links between them.
pub(super) struct Graph {
    pub(super) kinds: Vec<Kind>,
    pub(super) links: Vec<Link>,
}

impl Graph {
    fn targets(&self, node: usize, kinds: &[Kind]) -> Vec<usize> {
        let own = self.links.iter().filter(|link| link.from == node);
        own.map(|link| link.to).filter(|to| kinds.contains(&self.kinds[*to])).collect()
    }

    fn uses_data(&self, node: usize) -> bool {
        self.links.iter().any(|link| link.from == node && link.reaches_data)
    }

    /// Returns these nodes and all that can pass their writes on. A proxy may serve a web site too, so an unknown container
    /// counts only behind one that has no other way to the data.
    fn forwarders(&self, entries: &[usize]) -> BTreeSet<usize> {
        let mut open = entries.to_vec();
        let mut seen = BTreeSet::new();
        while let Some(node) = open.pop() {
            if !seen.insert(node) {
                continue;
            }
            let proxies = self.targets(node, &[Kind::Front, Kind::Proxy]);
            if proxies.is_empty() && !self.uses_data(node) {
                open.extend(self.targets(node, &[Kind::WebProxy, Kind::Unknown]));
            }
            open.extend(proxies);
        }
        seen
    }

    /// Returns the containers between the data and the nodes to which the clients connect, without the front proxies.
    pub(super) fn route_from(&self, entries: &[usize]) -> BTreeSet<usize> {
        let is_service = |node: &usize| !matches!(self.kinds[*node], Kind::Data | Kind::Excluded);
        let mut all = self.forwarders(&Vec::from_iter(entries.iter().copied().filter(is_service)));
        all.retain(|node| self.kinds[*node] != Kind::Front);
        all.retain(|node| self.forwarders(&[*node]).into_iter().any(|it| self.uses_data(it)));
        all
    }

    /// Returns the containers that an application depends on. The first unknown container after each entry is the application
    /// itself, and is no dependency unless another such container uses it.
    pub(super) fn dependencies_from(&self, entries: &[usize]) -> BTreeSet<usize> {
        const FOLLOWED: [Kind; 5] = [Kind::Front, Kind::Proxy, Kind::WebProxy, Kind::Server, Kind::Unknown];
        let followed = entries.iter().filter(|node| FOLLOWED.contains(&self.kinds[**node]));
        let mut open = Vec::from_iter(followed.map(|node| (*node, false)));
        let mut seen = BTreeSet::new();
        let mut found = BTreeSet::new();
        while let Some((node, is_behind_application)) = open.pop() {
            let kind = self.kinds[node];
            if !seen.insert((node, is_behind_application)) {
                continue;
            }
            let is_application = kind == Kind::Unknown && !is_behind_application;
            if !is_application && kind != Kind::Front {
                found.insert(node);
            }
            if kind != Kind::Server {
                let next = self.targets(node, &FOLLOWED).into_iter();
                open.extend(next.map(|to| (to, is_behind_application || is_application)));
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::*;
    use super::*;

    /// Each link to a data node ends at its port for clients.
    fn graph(kinds: &[Kind], links: &[(usize, usize)]) -> Graph {
        let link = |&(from, to): &(usize, usize)| Link { from, to, reaches_data: kinds[to] == Data };
        Graph { kinds: kinds.to_vec(), links: links.iter().map(link).collect() }
    }

    #[test]
    fn the_route_has_the_pooler_behind_a_proxy_but_not_the_web_site_that_the_proxy_also_serves() {
        let mut graph = graph(&[Front, Proxy, Data, Unknown], &[(0, 1), (1, 2), (0, 3), (3, 2)]);
        assert_eq!(graph.route_from(&[0]), [1].into());
        graph.links.remove(0);
        assert_eq!(
            graph.route_from(&[0]),
            [3].into(),
            "without the pooler, the writes must pass that container"
        );
    }

    #[test]
    fn a_health_check_does_not_hide_an_unknown_pooler_and_a_collector_of_logs_is_none() {
        let mut graph = graph(&[Front, Unknown, Data, Unknown], &[(0, 1), (1, 2), (0, 3)]);
        graph.links.push(Link { from: 0, to: 2, reaches_data: false });
        assert_eq!(graph.route_from(&[0]), [1].into());
    }

    #[test]
    fn an_application_depends_on_what_it_uses_and_on_its_ingress_but_not_on_the_peers_of_its_cache() {
        let kinds = [WebProxy, Unknown, Server, Server, Unknown, Front, Data, Excluded, Unknown];
        let graph = graph(&kinds, &[(0, 1), (1, 2), (2, 3), (1, 4), (1, 5), (5, 6), (1, 7), (8, 2)]);
        assert_eq!(graph.dependencies_from(&[0, 1]), [0, 2, 4].into());
    }
}
