//! Finds the first of several proxies in a row, from the host names in their settings.

use super::{Formation, Server, Watch};
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Purpose;
use std::collections::BTreeSet;

/// Pairs of ranks. A proxy with the first rank names the host of one with the second.
type Links = BTreeSet<(u16, u16)>;

/// Returns the words of a configuration that may be host names. Comments and the parts of paths are not among them.
fn words_of(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with(['#', ';']));
    let parts = lines.flat_map(|line| line.split(" #").next()).flat_map(|line| line.split("//"));
    parts.flat_map(|part| part.split(|c: char| !c.is_ascii_alphanumeric() && !"._-/".contains(c)))
}

/// Begins with the lowest rank, and goes on to a proxy that names it without being named by it.
fn first_of(ranks: &BTreeSet<u16>, links: &Links) -> Option<u16> {
    let before = |later: &u16| {
        ranks
            .iter()
            .copied()
            .find(|rank| links.contains(&(*rank, *later)) && !links.contains(&(*later, *rank)))
    };
    std::iter::successors(ranks.first().copied(), before).take(ranks.len()).last()
}

impl Watch<'_> {
    /// Returns the arguments and variables of a proxy, and the files that its arguments name.
    fn settings_of(&mut self, Server { node, process, .. }: &Server) -> String {
        let arguments = process.arguments.get(1..).unwrap_or_default();
        let paths = arguments.iter().flat_map(|word| word.rsplit('=').next());
        let mut texts: Vec<String> = paths.filter_map(|path| self.text_of(*node, process, path)).collect();
        texts.extend(arguments.iter().chain(process.environment.values()).cloned());
        texts.join("\n")
    }

    /// Returns a link for each proxy whose settings name the host of a proxy with another rank.
    fn links_between(&mut self, proxies: &[Server]) -> Links {
        let mut links = Links::new();
        for from in proxies {
            // A service of a host names that host as the address at which it listens.
            let subject = self.subject;
            let is_beside = |to: &Server| {
                subject.is_on_hosts
                    && subject.instances[to.node].address == subject.instances[from.node].address
            };
            let is_other = |to: &&Server| {
                to.node != from.node && !is_beside(to) && to.product.proxy_rank != from.product.proxy_rank
            };
            for to in proxies.iter().filter(is_other) {
                let settings = self.settings_of(from);
                let host = &self.subject.instances[to.node];
                let address = host.address.to_string();
                let is_host = |word: &str| host.host_names.iter().chain([&address]).any(|name| name == word);
                if words_of(&settings).any(is_host) {
                    links.insert((from.product.proxy_rank, to.product.proxy_rank));
                }
            }
        }
        links
    }

    /// Turns all proxies into services, except those that the clients meet first. Given roles decide which those are,
    /// or else the proxies' ranks and settings. It warns of each other proxy that may not lie behind the first.
    pub(super) fn keep_only_front_proxies(&mut self, formation: &mut Formation) {
        let proxies = formation.with_role(NodeRole::Proxy);
        let given = proxies.iter().filter(|it| self.given_role(it.node) == Some(NodeRole::Proxy));
        let given: Vec<usize> = given.map(|it| it.node).collect();
        let links = if given.is_empty() { self.links_between(&proxies) } else { Links::new() };
        // A proxy for the web usually serves the application, so it comes first only if there is no other kind.
        let of_databases = proxies.iter().filter(|it| it.product.purpose != Purpose::WebProxy);
        let first = first_of(&of_databases.map(|it| it.product.proxy_rank).collect(), &links)
            .or(proxies.iter().map(|it| it.product.proxy_rank).min());
        for proxy in formation.servers.iter_mut().filter(|it| it.role == NodeRole::Proxy) {
            let rank = proxy.product.proxy_rank;
            let is_chosen = if given.is_empty() { Some(rank) == first } else { given.contains(&proxy.node) };
            if is_chosen {
                continue;
            }
            proxy.role = NodeRole::Service;
            let is_behind =
                proxy.product.purpose == Purpose::WebProxy || links.iter().any(|(_, to)| *to == rank);
            if given.is_empty() && (!is_behind || first.is_some_and(|first| links.contains(&(rank, first)))) {
                formation.bypassed.push(format!(
                    "clients may bypass {} in {}, because the order of the proxies is not clear from their settings (`{key}` settles this with `role: proxy` for the first one)",
                    proxy.product.name,
                    self.name(proxy.node),
                    key = self.subject.wording().key()
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_that_names_another_one_comes_before_it() {
        let first = |links: &[(u16, u16)]| first_of(&[10, 20, 30].into(), &links.iter().copied().collect());
        assert_eq!([first(&[]), first(&[(10, 20)]), first(&[(10, 20), (20, 10)])], [Some(10); 3]);
        assert_eq!([first(&[(20, 10)]), first(&[(20, 10), (30, 20)])], [Some(20), Some(30)]);
    }

    #[test]
    fn comments_and_paths_name_no_host() {
        let names = |text| words_of(text).any(|word| word == "haproxy");
        assert_eq!(["* = host=haproxy port=5000", "postgres://haproxy:5000/db"].map(names), [true; 2]);
        assert_eq!(["; haproxy", "a # haproxy", "/etc/haproxy/a.cfg", "haproxy-2"].map(names), [false; 4]);
    }
}
