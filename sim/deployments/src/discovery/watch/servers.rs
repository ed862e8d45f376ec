//! Sees which servers run in the containers, and decides which of them are tested.

use super::{Obstacle, Watch};
use crate::discovery::HOW_TO_UPDATE;
use crate::discovery::known::{self, DESCRIBED, GALERA_TRANSFER, GROUP_PORTS, Kind, PATRONI, Purpose};
use crate::discovery::{NodeRole, Presence};
use crate::programs::description::Protocol;
use firedrill_binary::{Exit, Running};
use std::collections::BTreeSet;

const ETCD: Purpose = Purpose::Store(Protocol::Etcd);

#[derive(Clone)]
pub(crate) struct Server {
    pub(crate) node: usize,
    pub(in crate::discovery) kind: &'static Kind,
    pub(crate) role: NodeRole,
    /// The port for clients. It is 0 for a manager that does not listen.
    pub(crate) port: u16,
    pub(super) ports: Vec<u16>,
    pub(super) process: Running,
}

/// The ports that other machines can reach. Entry points prepare a database with a server that listens only on loopback.
fn open_ports(process: &Running) -> Vec<u16> {
    let open = process.listens.iter().filter(|address| !address.ip().is_loopback());
    Vec::from_iter(open.map(|address| address.port()).collect::<BTreeSet<u16>>())
}

pub(super) fn with_role(servers: &[Server], role: NodeRole) -> Vec<Server> {
    servers.iter().filter(|server| server.role == role).cloned().collect()
}

impl Watch<'_> {
    fn servers_in(&mut self, node: usize) -> Vec<Server> {
        let (hints, mut servers) = (&self.subject.instances[node].hints, Vec::<Server>::new());
        for process in self.world.running(node) {
            let ports = open_ports(&process);
            let is_meant = hints.port.is_none_or(|port| ports.contains(&port));
            let kind = match (
                known::by_program(&process),
                hints.protocol.and_then(known::by_protocol).filter(|_| is_meant),
            ) {
                (Some(own), Some(hinted)) if [hinted.purpose, Purpose::Manager].contains(&own.purpose) => own,
                (own, hinted) => hinted.or(own).or(known::by_port(&ports)).unwrap_or(&DESCRIBED),
            };
            let preferred = self.subject.nodes[node].port.filter(|_| hints.port.is_none()).or(hints.port);
            let usual = preferred.into_iter().chain([kind.port]).find(|port| ports.contains(port));
            let Some(port) = usual
                .or(ports.iter().copied().find(|port| !GROUP_PORTS.contains(port)))
                .or((kind.purpose == Purpose::Manager).then_some(0))
            else {
                continue;
            };
            // Children inherit the sockets of their parent.
            if !servers.iter().any(|other| other.kind == kind && (port == 0 || other.ports.contains(&port))) {
                servers.push(Server { node, kind, role: NodeRole::Service, port, ports, process });
            }
        }
        servers
    }

    /// Returns the servers of all containers, with their roles. At least one holds data.
    pub(super) fn servers(&mut self) -> Result<Vec<Server>, Obstacle> {
        let nodes = self.subject.watched();
        let mut servers: Vec<Server> = nodes.clone().flat_map(|node| self.servers_in(node)).collect();
        for server in servers.iter().filter(|server| *server.kind != DESCRIBED) {
            if self.given_role(server.node).is_none_or(|role| role < NodeRole::Service) {
                self.have_served.insert(server.node);
            }
        }
        let has_patroni = servers.iter().any(|server| *server.kind == PATRONI);
        let tested = self.tested_store(&servers, has_patroni)?;
        servers.iter_mut().for_each(|server| server.role = self.role_of(server, tested, has_patroni));
        for node in nodes {
            self.check_role(node, &servers)?;
        }
        Ok(servers)
    }

    fn role_of(&self, server: &Server, tested: Purpose, has_patroni: bool) -> NodeRole {
        let (hints, purpose) = (&self.subject.instances[server.node].hints, server.kind.purpose);
        let is_meant = hints.port.is_none_or(|port| server.port == port);
        match (self.given_role(server.node), purpose) {
            (Some(NodeRole::Service | NodeRole::Job), _) | (_, Purpose::Manager) => NodeRole::Service,
            (None, Purpose::Described) => NodeRole::Service,
            (None | Some(NodeRole::Data), _) if purpose == tested && is_meant => NodeRole::Data,
            (_, Purpose::Sentinel) if tested == Purpose::Store(Protocol::Redis) => NodeRole::Arbiter,
            (_, ETCD | Purpose::Coordinator) if has_patroni => NodeRole::Arbiter,
            (_, Purpose::Proxy | Purpose::WebProxy) => NodeRole::Proxy,
            _ => hints.role.filter(|role| is_meant && *role != NodeRole::Data).unwrap_or(NodeRole::Service),
        }
    }

    /// Chooses the kind of server that is tested: the one that hints name, the only one, or the only one with several nodes.
    fn tested_store(&self, servers: &[Server], has_patroni: bool) -> Result<Purpose, Obstacle> {
        let is_named = self.subject.watched().any(|node| self.given_role(node) == Some(NodeRole::Data));
        let is_candidate = |server: &&Server| {
            let hints = &self.subject.instances[server.node].hints;
            let can_hold_data = match server.kind.purpose {
                ETCD => !has_patroni || hints.role == Some(NodeRole::Data),
                Purpose::Store(_) => true,
                _ => is_named && hints.port == Some(server.port),
            };
            can_hold_data && self.given_role(server.node) == is_named.then_some(NodeRole::Data)
        };
        let mut stores: Vec<&Server> = servers.iter().filter(is_candidate).collect();
        let is_replicated = |server: &&Server| {
            stores.iter().any(|it| it.kind.purpose == server.kind.purpose && it.node != server.node)
        };
        if stores.iter().any(is_replicated) {
            stores = stores.iter().copied().filter(is_replicated).collect();
        }
        let Some(first) = stores.first() else { return Err(self.no_store(servers)) };
        match stores.iter().find(|other| other.kind.purpose != first.kind.purpose) {
            None => Ok(first.kind.purpose),
            Some(other) => Err(Obstacle::new(format!(
                "{} are different databases, and a drill tests one. Give only the services of that one `x-firedrill: {{role: data}}`",
                self.names([*first, *other])
            ))),
        }
    }

    fn no_store(&self, servers: &[Server]) -> Obstacle {
        let what = "no Redis, Valkey, Pika, PostgreSQL, MySQL, MariaDB or etcd listens where other containers can reach it. For \
            another server, give its services `x-firedrill: {role: data, port: PORT}` (`firedrill manual compose`)";
        let is_idle =
            |node: &usize| servers.iter().all(|it| it.node != *node || it.kind.purpose == Purpose::Manager);
        match self.subject.watched().find(is_idle) {
            Some(node) => Obstacle {
                node: Some(node),
                ..Obstacle::new(format!("{what}. {} runs no server", self.name(node)))
            },
            None => Obstacle::new(what.to_owned()),
        }
    }

    /// Fails if a container lacks the server that its role needs.
    fn check_role(&mut self, node: usize, servers: &[Server]) -> Result<(), Obstacle> {
        let own = |role| servers.iter().filter(move |server| server.node == node && server.role == role);
        if own(NodeRole::Data).count() > 1 {
            let what =
                "runs several data nodes, which faults cannot tell apart. Give each a service of its own";
            return Err(Obstacle { node: None, ..self.obstacle(node, what) });
        }
        // Patroni and Galera open the port for clients only when they have a copy of the data.
        let is_joining = own(NodeRole::Service).any(|server| *server.kind == PATRONI)
            || self.world.running(node).iter().flat_map(open_ports).any(|port| port == GALERA_TRANSFER);
        let role = self.given_role(node).or(is_joining.then_some(NodeRole::Data));
        let Some(role) = role.filter(|role| *role < NodeRole::Service) else { return Ok(()) };
        match (self.subject.nodes[node].port, own(role).next()) {
            (_, None) => {
                Err(self.obstacle(node, "does not run its server where other containers can reach it"))
            }
            (Some(port), _) if own(role).all(|server| server.port != port) => Err(self.obstacle(
                node,
                &format!("does not listen at port {port}. If that has changed, {HOW_TO_UPDATE}"),
            )),
            _ => Ok(()),
        }
    }

    /// The containers without a server that have done their work, and those that may still start one.
    pub(super) fn jobs_and_silent(&self, servers: &[Server]) -> (Vec<usize>, Vec<usize>) {
        let is_open = |node: &usize| {
            self.subject.instances[*node].presence == Presence::Required
                && self.given_role(*node).is_none()
                && servers.iter().all(|server| server.node != *node)
        };
        self.subject
            .watched()
            .filter(is_open)
            .partition(|node| self.world.state(*node).exit == Some(Exit::Code(0)))
    }
}
