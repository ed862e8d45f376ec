//! Finds the addresses from which the user's application reads, beside the one to which it writes.
//!
//! The discovery tries the addresses that lead to replicas or to proxies, and the drills store those that answer as a replica.
//! A later start only waits for the stored ones, so the timing of a start cannot change where its clients read.

use super::{Formation, Route, Server, Watch};
use crate::discovery::HOW_TO_UPDATE;
use crate::programs::application::on_test_key;
use crate::programs::choices::ClientChoices;
use crate::programs::endpoints::{HOW_TO_CORRECT, await_endpoints};
use firedrill_clients::transaction::ReadsFrom;
use firedrill_clients::{Action, Address, Protocol, Reply, Request, Role, SessionSettings};
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Purpose;
use std::collections::BTreeSet;
use std::net::SocketAddrV4;

/// The Services of Kubernetes that the clients can reach. A Compose project has none.
#[derive(Default)]
pub(crate) struct Services {
    pub(crate) all: Vec<Service>,
    pub(crate) are_clients_outside: bool,
}

/// One port of a Service.
pub(crate) struct Service {
    /// The full name and the port inside the cluster.
    pub(crate) inside: Address,
    /// The address at which the clients reach it.
    pub(crate) address: Address,
    pub(crate) backends: BTreeSet<SocketAddrV4>,
    /// It is headless or for one pod, and so exists to give pods their names.
    pub(crate) only_names_pods: bool,
    pub(crate) takes_writes_of_clients: bool,
}

/// An address that leads to data nodes or proxies.
struct Entrance {
    /// The hosts and the port by which an application would name it.
    names: Vec<String>,
    port: u16,
    /// A host without a port means this entrance.
    has_usual_port: bool,
    address: Address,
    is_for_writes: bool,
    /// The deployment offers it for reads, even if no application names it.
    is_offered: bool,
}

impl Entrance {
    fn has_name(&self, (host, port): (&str, Option<u16>)) -> bool {
        port.map_or(self.has_usual_port, |port| port == self.port)
            && self.names.iter().any(|name| name.eq_ignore_ascii_case(host))
    }
}

impl Formation {
    /// Returns the addresses for reads that the discovery has found, as the drills store them.
    pub(crate) fn read_endpoints(&self) -> Vec<String> {
        self.found_endpoints.iter().map(Address::to_string).collect()
    }

    /// Whether this port of a server takes the writes of the clients.
    fn takes_writes_at(&self, server: &Server, port: u16) -> bool {
        port == server.port && (self.primary == Some(server.node) || self.is_front_proxy(server))
    }

    fn is_front_proxy(&self, server: &Server) -> bool {
        self.route == Route::Proxies && server.role == NodeRole::Proxy
    }

    /// Returns each data node with its port for clients, and each proxy with the ports that may lead to data.
    fn ports_to_data(&self) -> impl Iterator<Item = (&Server, u16)> {
        self.servers.iter().flat_map(move |server| {
            let is_proxy = matches!(server.product.purpose, Purpose::Proxy | Purpose::WebProxy);
            let leads_to_data = move |port: &u16| match self.is_front_proxy(server) {
                true => *port == server.port || self.further_ports.contains(port),
                false => is_proxy || server.role == NodeRole::Data && *port == server.port,
            };
            server.ports.iter().copied().filter(leads_to_data).map(move |port| (server, port))
        })
    }

    fn read_from(&mut self, endpoints: Vec<Address>, origin: &str) -> Result<(), String> {
        let reads_from =
            if endpoints.is_empty() { ReadsFrom::Primary } else { ReadsFrom::Endpoints(endpoints.clone()) };
        self.found_endpoints = endpoints;
        self.choose(&ClientChoices { reads_from: Some(reads_from), ..ClientChoices::default() }, origin)
    }
}

impl Watch<'_> {
    /// Lets the clients also read where the application does, unless a hint or a URL has decided that. It fails if the
    /// clients cannot read where a hint tells them to.
    pub(crate) fn discover_reads(
        &mut self,
        formation: &mut Formation,
        services: &Services,
    ) -> Result<(), String> {
        formation.further_ports = self.further_ports(formation);
        let Some(client) = self.undecided_client(formation) else { return self.check_reads(formation) };
        let mut entrances = self.entrances_of_services(formation, services);
        if !services.are_clients_outside {
            entrances.extend(self.entrances_of_containers(formation));
        }
        // A hint may send the writes to any address.
        if formation.route == Route::Hinted {
            for entrance in &mut entrances {
                entrance.is_for_writes |=
                    client.servers.iter().any(|it| entrance.has_name((&it.host, Some(it.port))));
            }
        }
        let mut found = Vec::new();
        let mut origin = None;
        let settings = self.settings_of_application(formation);
        for setting in settings.iter().filter(|it| it.is_variable()) {
            let hosts = setting.hosts();
            let named =
                Vec::from_iter(entrances.iter().filter(|it| hosts.iter().any(|host| it.has_name(*host))));
            // A list of all servers lets the driver search for the primary.
            if named.iter().all(|it| !it.is_for_writes) && self.add_replicas(named, &client, &mut found) {
                origin.get_or_insert(format!("as {} says", setting.origin));
            }
        }
        if found.is_empty() {
            let offered = entrances.iter().filter(|it| it.is_offered && !it.is_for_writes);
            self.add_replicas(offered.collect(), &client, &mut found);
        }
        formation.read_from(found, origin.as_deref().unwrap_or("where a replica answers"))
    }

    /// Gives the clients of a run the addresses that the drills have stored, and waits until they answer.
    pub(crate) fn restore_reads(&mut self, formation: &mut Formation) -> Result<(), String> {
        if self.undecided_client(formation).is_some() {
            let stored = self.subject.read_endpoints.iter().map(|text| text.parse());
            let stored =
                stored.collect::<Result<_, String>>().map_err(|why| format!("read_endpoints: {why}"))?;
            formation.read_from(stored, "as the drills say")?;
        }
        self.check_reads(formation)
    }

    /// Returns the client if its reads depend on an address, and nothing has said where they go. The drivers of the other
    /// databases learn all members from any of them.
    fn undecided_client(&self, formation: &Formation) -> Option<SessionSettings> {
        use Protocol::{Mysql, Postgresql, Redis, RedisSentinel};
        let client = formation.built_in_client()?;
        let has_addresses = matches!(client.protocol, Postgresql | Mysql | Redis | RedisSentinel { .. });
        (has_addresses && !formation.has_given_reads && self.has_replicas(formation)).then(|| client.clone())
    }

    fn check_reads(&mut self, formation: &Formation) -> Result<(), String> {
        let Some(client) = formation.built_in_client() else { return Ok(()) };
        if client.login.choices.reads_from == ReadsFrom::Replicas && !self.has_replicas(formation) {
            return Err("`client` has `reads_from: replicas`, but the deployment has no replica: leave it out, or add one".to_owned());
        }
        let help = match formation.has_given_reads {
            true => HOW_TO_CORRECT.to_owned(),
            false => format!("If the deployment has changed, {HOW_TO_UPDATE}"),
        };
        await_endpoints(self.world, self.clients.start, client, &help)
    }

    /// Returns the ports at which the first proxy serves reads, beside that for writes. Each port gets one request.
    fn further_ports(&mut self, formation: &Formation) -> Vec<u16> {
        let proxy = formation.servers.iter().find(|it| formation.is_front_proxy(it));
        let (Some(proxy), Some(client)) = (proxy, &formation.client) else { return Vec::new() };
        let serves_reads = |port: &u16| {
            let read =
                Request::ReadAt(Address { port: *port, ..self.address(proxy) }, on_test_key(Action::Read));
            self.world.request_exactly(self.clients.start, client.clone(), read).is_ok()
        };
        proxy.ports.iter().copied().filter(|port| *port != proxy.port).filter(serves_reads).collect()
    }

    fn entrances_of_containers(&self, formation: &Formation) -> Vec<Entrance> {
        let entrance = |(server, port): (&Server, u16)| {
            let container = &self.subject.instances[server.node];
            let others = [container.name.clone(), container.address.to_string()];
            Entrance {
                names: container.host_names.iter().cloned().chain(others).collect(),
                port,
                has_usual_port: port == server.port,
                address: Address { port, ..self.address(server) },
                is_for_writes: formation.takes_writes_at(server, port),
                // The address of a pod is not meant for applications.
                is_offered: formation.is_front_proxy(server) && formation.service.is_none(),
            }
        };
        formation.ports_to_data().map(entrance).collect()
    }

    fn entrances_of_services(&self, formation: &Formation, services: &Services) -> Vec<Entrance> {
        let behind = |backend: &SocketAddrV4| {
            formation.ports_to_data().find(|(server, port)| {
                *port == backend.port() && self.subject.pod_addresses.get(&server.node) == Some(backend.ip())
            })
        };
        let entrance = |service: &Service| {
            let servers: Vec<_> = service.backends.iter().map(behind).collect::<Option<_>>()?;
            let writable =
                servers.iter().filter(|(server, port)| formation.takes_writes_at(server, *port)).count();
            let host = &service.inside.host;
            let ends = host.match_indices('.').map(|(at, _)| at).chain([host.len()]);
            let names = Vec::from_iter(ends.map(|end| host[..end].to_owned()));
            // A Service for all data nodes is meant for reads only if its name says so.
            let says_so = names[0].split('-').skip(1).any(|word| word == "ro" || word.starts_with("read"));
            let is_known =
                servers.iter().all(|(it, _)| it.role == NodeRole::Data || formation.is_front_proxy(it));
            Some(Entrance {
                names,
                port: service.inside.port,
                has_usual_port: is_known || servers.iter().all(|(server, port)| server.port == *port),
                address: service.address.clone(),
                is_for_writes: service.takes_writes_of_clients || writable == servers.len(),
                is_offered: is_known && !service.only_names_pods && (writable == 0 || says_so),
            })
        };
        services.all.iter().filter(|it| !it.backends.is_empty()).filter_map(entrance).collect()
    }

    /// Adds the entrances at which a replica answers, and returns whether there is a new one.
    fn add_replicas(
        &mut self,
        entrances: Vec<&Entrance>,
        client: &SessionSettings,
        found: &mut Vec<Address>,
    ) -> bool {
        let before = found.len();
        for Entrance { address, .. } in entrances {
            if !found.contains(address) && self.answers_as_replica(address, client) {
                found.push(address.clone());
            }
        }
        found.len() > before
    }

    /// An address may lead to a random data node, so the primary may answer several times. A failure ends the attempts.
    fn answers_as_replica(&mut self, address: &Address, client: &SessionSettings) -> bool {
        const ATTEMPTS: usize = 8;
        for _ in 0..ATTEMPTS {
            match self.world.request_exactly(
                self.clients.start,
                client.clone(),
                Request::Role(address.clone()),
            ) {
                Ok(Reply::Role(Role::Replica, _)) => return true,
                Ok(_) => {}
                Err(_) => break,
            }
        }
        false
    }
}
