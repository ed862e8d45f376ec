//! Asks the servers for their releases and their timeouts.

use super::{Formation, Obstacle, Server, Watch};
use crate::installed::release_in;
use firedrill_binary::{Command, Query};
use firedrill_checkers::text::listed;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::{Product, Purpose, Release, Timing};
use serde_json::Value;
use std::collections::BTreeSet;

/// Returns the managers that can be asked.
fn managers(servers: &[Server]) -> impl Iterator<Item = &Server> {
    let all = servers.iter().filter(|server| server.product.purpose == Purpose::Manager);
    let places = Vec::from_iter(all.clone().map(|server| (server.node, server.port)));
    all.filter(move |server| !is_init((server.node, server.port), &places))
}

/// Whether a manager has no port, while another one on its node has. As process 1 of a container, Patroni only reaps children, and
/// a child with the same command line serves the REST API.
fn is_init((node, port): (usize, u16), managers: &[(usize, u16)]) -> bool {
    port == 0 && managers.iter().any(|&(other_node, other_port)| other_node == node && other_port != 0)
}

/// The name of a server, with its image if it tells no release.
struct Named {
    name: String,
    image: Option<String>,
}

/// Compose builds an image for each service, so a server that tells no release is named only with its first image.
fn distinct(servers: Vec<Named>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let in_words = |Named { name, image }| match image {
        Some(image) => format!("{name} of {image}"),
        None => name,
    };
    servers.into_iter().filter(|server| seen.insert(server.name.clone())).map(in_words).collect()
}

impl Watch<'_> {
    /// Returns null if the reply is no JSON.
    fn get_json(&mut self, server: &Server, path: &str) -> Value {
        self.world.get_json(server.node, server.port, path)
    }

    /// Returns the timeouts of the database, of the group that it forms, of its manager and of its operator. Each of these
    /// overrides the one before. Servers that publish their settings over HTTP are asked for them.
    pub(super) fn timing(&mut self, servers: &[Server]) -> Result<Timing, Obstacle> {
        let store = servers.iter().find(|server| server.role == NodeRole::Data).expect("one holds data");
        let is_for_members = |port: &u16| *port != store.port && store.ports.contains(port);
        let group = self
            .subject
            .catalog
            .with_purpose(Purpose::Group)
            .find(|it| it.group_ports.iter().any(is_for_members));
        let manager = managers(servers).find(|server| server.node == store.node);
        let mut timing = Timing {
            proxies: servers
                .iter()
                .filter(|it| it.role == NodeRole::Proxy && it.product.purpose != Purpose::WebProxy)
                .count(),
            ..Timing::default()
        };
        let layers =
            [Some((&store.product, store)), group.map(|it| (it, store)), manager.map(|it| (&it.product, it))];
        for (product, server) in layers.into_iter().flatten() {
            let told = product.settings_at.as_ref().map(|path| self.get_json(server, path));
            let told = told.unwrap_or_default();
            timing.add(product, &told).map_err(Obstacle::new_final)?;
            self.remember_settings(servers, product, &told);
        }
        if let Some(resource) = self.subject.resource_of(store.node)
            && let Some(product) = resource.profile(&self.subject.catalog)
        {
            timing.add(product, &resource.settings).map_err(Obstacle::new_final)?;
        }
        Ok(timing)
    }

    /// Remembers the settings that one server has published for its whole cluster. Those that it omits have their defaults.
    fn remember_settings(&mut self, servers: &[Server], product: &Product, told: &Value) {
        let Some(told) = told.as_object() else { return };
        let mut all = product.settings.clone();
        all.extend(told.clone());
        for server in servers.iter().filter(|it| it.product.id() == product.id()) {
            self.memory.reported.insert((server.node, server.port), all.clone().into());
        }
    }

    /// Asks a server for its release, over HTTP or by running its program with a flag. Without an answer, its image
    /// stands for the release.
    fn product_and_release(&mut self, server: &Server) -> Named {
        let own = &server.product;
        let instance = &self.subject.instances[server.node];
        let output = match &own.release {
            Release { http: Some((path, at)), .. } => {
                self.get_json(server, path).pointer(at).map(Value::to_string).unwrap_or_default()
            }
            Release { flag: None, .. } => String::new(),
            Release { flag: Some(flag), .. } => {
                // The name with which Redis is started decides what it does.
                let words =
                    server.process.arguments.iter().take(1).cloned().chain([flag.to_owned()]).collect();
                let command =
                    Command { path: Some(server.process.program.clone()), ..instance.command(words) };
                self.world
                    .ask(server.node, Query::Command(command))
                    .filter(|(succeeded, _)| *succeeded)
                    .unwrap_or_default()
                    .1
            }
        };
        // Some servers begin with their path, which may have a number too.
        let output = output.split(' ').filter(|word| !word.starts_with('/')).collect::<Vec<_>>().join(" ");
        let mut others = self.subject.catalog.products().iter();
        let posing = others
            .find(|it| it.poses_as.iter().any(|name| own.has_program(name)) && output.contains(&it.name));
        let product = &posing.unwrap_or(own).name;
        match release_in(&output) {
            Some(release) => Named { name: format!("{product} {release}"), image: None },
            None if product.is_empty() => Named { name: instance.image.clone(), image: None },
            None => Named { name: product.clone(), image: Some(instance.image.clone()) },
        }
    }

    /// Names an operator that has a profile. The tag of its image stands for its release.
    fn operator_and_release(&self, formation: &Formation) -> Option<Named> {
        let product = self.subject.resource_of(formation.first_target())?.profile(&self.subject.catalog)?;
        let image = &self.subject.instances[*formation.operators.first()?].image;
        let release = image.rsplit_once(':').and_then(|(_, tag)| release_in(tag));
        let name = [Some(product.name.as_str()), release].into_iter().flatten().collect::<Vec<_>>().join(" ");
        Some(Named { name, image: None })
    }

    /// Names the servers with their releases, as `PostgreSQL 15.4 with Patroni 3.0.2 and etcd 3.4.23`.
    pub(crate) fn software(&mut self, formation: &Formation) -> String {
        let managers = managers(&formation.servers).cloned().collect();
        let [data, arbiters, proxies] =
            [NodeRole::Data, NodeRole::Arbiter, NodeRole::Proxy].map(|role| formation.with_role(role));
        let mut asked = BTreeSet::new();
        let mut names = Vec::new();
        for server in [data, managers, arbiters, proxies].concat() {
            if asked.insert((server.product.name.clone(), &self.subject.instances[server.node].image)) {
                names.push(self.product_and_release(&server));
            }
        }
        names.extend(self.operator_and_release(formation));
        let names = distinct(names);
        match &names[..] {
            [first, others @ ..] if !others.is_empty() => format!("{first} with {}", listed(others)),
            _ => names.concat(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_named_once_for_each_release() {
        let servers = [
            ("RabbitMQ", Some("mq1")),
            ("Redis 7.0", None),
            ("RabbitMQ", Some("mq2")),
            ("Redis 7.0", None),
            ("Redis 7.2", None),
        ];
        let servers =
            servers.map(|(name, image)| Named { name: name.to_owned(), image: image.map(str::to_owned) });
        assert_eq!(distinct(servers.into()), ["RabbitMQ of mq1", "Redis 7.0", "Redis 7.2"]);
    }

    #[test]
    fn patroni_as_process_1_is_asked_through_its_child() {
        let managers = [(0, 0), (0, 8008), (1, 0)];
        assert_eq!(managers.map(|manager| is_init(manager, &managers)), [true, false, false]);
    }
}
