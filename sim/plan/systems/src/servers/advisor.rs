//! Collects the advice for the servers of a deployment, and finds the containers that a change concerns.

use super::{products, read_catalog, tested_application};
use crate::SystemConfig;
use firedrill_deployments::compose::Node;
use firedrill_engine::system::SystemUnderTest;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::edit::Container;
use firedrill_gallery::profiles::{Catalog, KnownFix, Product, Purpose, Situation, Syntax};
use serde_json::Value;
use std::collections::BTreeMap;

/// The facts about a deployment that its advice depends on.
pub struct Advisor {
    catalog: Catalog,
    /// Each container with the name that it has in its pod. Other systems have none.
    containers: Vec<(Node, String)>,
    /// The profiles of the servers, in the order in which their advice is preferred.
    servers: Vec<String>,
    /// The profiles of the application's client libraries, if an application is tested.
    libraries: Option<Vec<String>>,
    /// The libraries of single containers, where they differ.
    libraries_of: BTreeMap<String, Vec<String>>,
    /// The name of the system, if it gets the advice for its platform.
    platform: Option<&'static str>,
    replicas: usize,
}

/// The containers that a change must reach, and those that it must not.
pub struct Reach {
    pub containers: Vec<Container>,
    pub bystanders: Vec<Container>,
    /// The ways in which their server takes options. A change to the platform has none.
    pub syntax: Option<Syntax>,
}

/// The members that run one server in one role.
pub struct Peers {
    /// The name of the server, and that of its profile. The second is empty if it has none.
    pub server: String,
    pub profile: String,
    /// Each member with its name.
    pub members: Vec<(String, Container)>,
}

impl SystemConfig {
    /// Returns the name of the further store that a drill tests. It is empty for the first store.
    pub fn store(&self) -> &str {
        let store = match self {
            SystemConfig::Compose(config) => config.store.as_ref(),
            SystemConfig::Kubernetes(config) => config.store.as_ref(),
            _ => None,
        };
        store.map_or("", |store| &store.name)
    }
}

impl Advisor {
    pub fn of(system: &SystemConfig) -> Advisor {
        // A run reports a profile that cannot be read.
        let catalog = read_catalog(system).unwrap_or_default();
        let containers = match system {
            SystemConfig::Compose(config) => {
                Vec::from_iter(config.containers.iter().map(|it| (it.clone(), String::new())))
            }
            SystemConfig::Kubernetes(config) => {
                config.containers.iter().map(|it| (it.as_node(), it.container.clone())).collect()
            }
            _ => Vec::new(),
        };
        let nodes = || containers.iter().map(|(node, _)| node);
        let proxies =
            nodes().filter(|it| it.role == NodeRole::Proxy).filter_map(|it| catalog.by_name(&it.product));
        let own = products(system, &catalog).into_iter().map(Product::id);
        let of_data = nodes().flat_map(|it| &it.profiles).map(String::as_str);
        let mut servers: Vec<String> = Vec::new();
        for id in own.chain(of_data).chain(proxies.map(|it| it.id())) {
            if servers.iter().all(|other| other != id) {
                servers.push(id.to_owned());
            }
        }
        Advisor {
            servers,
            libraries: tested_application(system).map(|it| it.libraries.clone()),
            libraries_of: tested_application(system).map(|it| it.libraries_of.clone()).unwrap_or_default(),
            platform: match system {
                SystemConfig::Compose(config) if config.hosts.is_some() => Some("systemd"),
                _ => system.needs_real_programs().then(|| system.name()),
            },
            replicas: system.topology().map_or(2, |topology| topology.replicas()),
            containers,
            catalog,
        }
    }

    /// Returns the facts for the formulas of an advice. The objectives are in seconds.
    pub fn situation(&self, rto: f64, rpo: f64) -> Situation {
        let mut situation = Situation {
            rto,
            rpo,
            replicas: self.replicas,
            profiles: self.servers.iter().cloned().chain(self.platform.map(str::to_owned)).collect(),
            ..Situation::default()
        };
        if let Some(node) = self.members().find(|node| node.role == NodeRole::Data) {
            situation.settings = node.settings.clone();
        }
        if self.containers.iter().any(|(node, _)| node.role == NodeRole::Operator) {
            situation.profiles.push("operator".to_owned());
        }
        situation
    }

    /// Returns the advice for the application, the servers and the platform. A server whose symptom is among these
    /// kinds of clues counts too, because drills of earlier releases do not list every server.
    fn known(&self, kinds: &[&str]) -> Vec<&KnownFix> {
        let catalog = &self.catalog;
        let has_shown = |product: &Product| {
            product.purpose == Purpose::Group
                && product.signs.iter().any(|it| kinds.contains(&it.kind.as_str()))
        };
        let shown = catalog.products().iter().filter(|it| has_shown(it));
        let servers = self.servers.iter().filter_map(|id| catalog.by_id(id)).chain(shown);
        let of_platform = self.platform.into_iter().flat_map(|name| catalog.general_advice(name));
        let mut all: Vec<&KnownFix> = Vec::new();
        for advice in self
            .for_application()
            .into_iter()
            .chain(servers.flat_map(|it| catalog.advice_for(it)))
            .chain(of_platform)
        {
            if all.iter().all(|other| other.change != advice.change) {
                all.push(advice);
            }
        }
        all
    }

    /// Returns the advice with its usual values.
    pub(super) fn usual_advice(&self) -> Vec<KnownFix> {
        self.known(&[]).into_iter().map(|advice| self.for_replicas(advice.clone())).collect()
    }

    /// Returns the advice with the values that suit a situation, without that which does not apply there.
    pub fn fitted_advice(&self, kinds: &[&str], situation: &Situation) -> Vec<KnownFix> {
        let fitted = self.known(kinds).into_iter().filter_map(|advice| advice.fitted(situation));
        fitted.map(|advice| self.for_replicas(advice)).collect()
    }

    fn for_replicas(&self, mut advice: KnownFix) -> KnownFix {
        if let Some(change) = advice.with_one_replica.take()
            && self.replicas == 1
        {
            advice.change = change;
            advice.is_of_design = true;
            advice.edits = Vec::new();
            advice.bears_on = Vec::new();
        }
        advice
    }

    /// The general advice for an application gives way to that of its libraries.
    fn for_application(&self) -> Vec<&KnownFix> {
        let Some(libraries) = &self.libraries else { return Vec::new() };
        let libraries = libraries.iter().filter_map(|name| self.catalog.by_name(name));
        let own = Vec::from_iter(libraries.flat_map(|it| self.catalog.advice_for(it)));
        let is_covered =
            |advice: &KnownFix| own.iter().any(|it| advice.helps.iter().all(|kind| it.helps.contains(kind)));
        let general = self.catalog.by_id("application").into_iter().flat_map(|it| &it.advice);
        own.iter().copied().chain(general.filter(|it| !is_covered(it))).collect()
    }

    /// Whether a change concerns Docker or Kubernetes, and no server.
    pub fn is_of_platform(&self, advice: &KnownFix) -> bool {
        self.catalog.by_id(&advice.profile).is_some_and(|it| it.purpose == Purpose::Unknown)
    }

    /// Whether a change is for a client library that does not own the connections of this container.
    pub fn is_for_other_library(&self, advice: &KnownFix, member: &str) -> bool {
        let library = self.catalog.by_id(&advice.profile).map(|it| &it.name);
        let library = library.filter(|name| self.libraries.iter().flatten().any(|own| own == *name));
        library.zip(self.libraries_of.get(member)).is_some_and(|(library, own)| !own.contains(library))
    }

    pub fn is_operator(&self, member: &str) -> bool {
        self.containers.iter().any(|(node, _)| node.name == member && node.role == NodeRole::Operator)
    }

    /// Finds the containers for a change. `member` has shown the cause, or is empty.
    pub fn reach(&self, advice: &KnownFix, member: &str) -> Reach {
        let profile = self.catalog.by_id(&advice.profile).filter(|it| it.purpose != Purpose::Unknown);
        let own = profile.map_or_else(|| self.on_platform(advice, member), |it| self.running(it));
        let server = profile
            .map(|profile| own.first().and_then(|it| self.catalog.by_name(&it.product)).unwrap_or(profile));
        let is_own = |node: &Node| own.iter().any(|it| it.name == node.name);
        let would_obey = |node: &Node| match profile {
            Some(profile) => self.runs(node, profile) || own.iter().any(|it| it.product == node.product),
            None => true,
        };
        let containers = |test: &dyn Fn(&Node) -> bool| {
            let chosen = self.containers.iter().filter(|(node, _)| test(node));
            chosen.map(|(node, name)| container(node, name)).collect()
        };
        Reach {
            containers: containers(&is_own),
            bystanders: containers(&|node| !is_own(node) && would_obey(node)),
            syntax: server.map(|it| self.catalog.syntax_of(it)),
        }
    }

    /// Returns the groups of members, with the data nodes first.
    pub fn peers(&self) -> Vec<Peers> {
        let mut groups: BTreeMap<(NodeRole, &String), Vec<(String, Container)>> = BTreeMap::new();
        for (node, name) in self.containers.iter().filter(|(node, _)| node.role < NodeRole::Service) {
            groups
                .entry((node.role, &node.product))
                .or_default()
                .push((node.name.clone(), container(node, name)));
        }
        let peers = |((_, server), members): ((NodeRole, &String), _)| {
            let profile = self.catalog.by_name(server).filter(|it| it.purpose != Purpose::Unknown);
            Peers { server: server.clone(), profile: profile.map_or("", |it| it.id()).to_owned(), members }
        };
        groups.into_iter().map(peers).collect()
    }

    fn members(&self) -> impl Iterator<Item = &Node> {
        self.containers.iter().map(|(node, _)| node).filter(|it| it.role < NodeRole::Service)
    }

    fn runs(&self, node: &Node, profile: &Product) -> bool {
        let product = self.catalog.by_name(&node.product);
        product.is_some_and(|it| self.catalog.with_advisor(it).any(|it| it.id() == profile.id()))
    }

    /// A mode such as Galera has no containers of its own, and neither have sentinels that run beside the data.
    fn running(&self, profile: &Product) -> Vec<&Node> {
        let own = Vec::from_iter(self.members().filter(|it| self.runs(it, profile)));
        if own.is_empty() { self.members().filter(|it| it.role == NodeRole::Data).collect() } else { own }
    }

    /// Another seed would hit another member of the same kind, so a change is for all of them.
    fn on_platform(&self, advice: &KnownFix, member: &str) -> Vec<&Node> {
        let nodes = || self.containers.iter().map(|(node, _)| node);
        let shown = nodes().find(|it| it.name == member);
        let is_like = |node: &Node| match shown {
            Some(shown) if shown.role >= NodeRole::Service => node.service == shown.service,
            Some(shown) => (node.role, &node.product) == (shown.role, &shown.product),
            None => node.role == NodeRole::Data,
        };
        nodes().filter(|it| is_like(it) || advice.is_for_all_members && it.role < NodeRole::Service).collect()
    }

    /// Whether the running servers, or the clients, have told that they have all values of a change already.
    pub fn has_already(&self, advice: &KnownFix) -> bool {
        if let Some(hints) = &advice.hints {
            return self.values_of(hints).all(|(old, new)| match new.as_str() {
                Some(word) => old.is_some_and(|old| old == word),
                None => old.and_then(|it| it.parse().ok()) >= new.as_u64(),
            });
        }
        let containers = self.reach(advice, "").containers;
        let is_met = |it: &Container| advice.edits.iter().all(|edit| edit.is_met_by(&it.settings));
        !advice.edits.is_empty() && !containers.is_empty() && containers.iter().all(is_met)
    }

    /// Whether the clients have the options that these hints set. A user's own client has none.
    pub fn can_follow(&self, hints: &Value) -> bool {
        // The copies get such hints through a further Compose file, which hosts cannot have.
        self.platform != Some("systemd") && self.values_of(hints).all(|(old, _)| old.is_some())
    }

    /// Returns the present and the new value of each field of these hints.
    fn values_of<'a>(&'a self, hints: &'a Value) -> impl Iterator<Item = (Option<&'a String>, &'a Value)> {
        let fields = |value: &'a Value| value.as_object().into_iter().flatten();
        fields(hints).flat_map(move |(hint, own)| {
            fields(own).map(move |(field, new)| {
                (self.members().find_map(|it| it.settings.get(&format!("{hint}.{field}"))), new)
            })
        })
    }
}

fn container(node: &Node, name_in_pod: &str) -> Container {
    // The service of a container in Kubernetes begins with its namespace.
    let service = node.service.rsplit('/').next().unwrap_or_default();
    Container { files: node.files.clone(), ..Container::new(service, name_in_pod, node.settings.clone()) }
}
