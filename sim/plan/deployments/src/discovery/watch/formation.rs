//! Checks whether the servers have formed their cluster: it has one primary, takes a write, and every data node gets that write.

use super::redis::Member;
use super::servers::with_role;
use super::{Obstacle, Route, Server, Watch};
use crate::programs::application::on_test_key;
use crate::slots::Shards;
use firedrill_clients::{Action, Address, Protocol, Reply, Request, Role, SessionSettings};
use firedrill_contract::Shard;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Timing;
use std::collections::BTreeMap;

/// A cluster that takes writes, with everything that the examination has found out about it.
#[derive(Default)]
pub(crate) struct Formation {
    pub(crate) servers: Vec<Server>,
    /// The node of the primary, unless there are shards or only hints tell it.
    pub(crate) primary: Option<usize>,
    pub(crate) shards: Shards,
    pub(crate) shard_of: BTreeMap<usize, Shard>,
    /// The nodes of a Redis cluster.
    pub(super) members: Vec<Member>,
    /// The name by which sentinels know the primary, and whether they print their events.
    pub(crate) group: Option<String>,
    pub(crate) logs_votes: bool,
    /// The highest `quorum` of a sentinel.
    pub(crate) quorum: usize,
    pub(crate) route: Route,
    /// The floating address at which that route begins.
    pub(crate) floating_address: Option<firedrill_contract::Ipv4Addr>,
    /// The Service of Kubernetes at which that route begins.
    pub(crate) service: Option<String>,
    /// The built-in client, and its login in words.
    pub(crate) client: Option<SessionSettings>,
    pub(crate) login: Option<String>,
    /// The clients of the workload are programs, so `client` only serves the discovery.
    pub(super) has_client_program: bool,
    /// The end of a sentence that says where each choice of the client comes from, by the name of its field.
    pub(super) origins: BTreeMap<&'static str, String>,
    /// A hint or the application's URL has said where the clients read.
    pub(super) has_given_reads: bool,
    /// The ports at which the first proxy serves reads, beside that for writes. Only the discovery finds them.
    pub(super) further_ports: Vec<u16>,
    /// The addresses for reads that the discovery has chosen.
    pub(super) found_endpoints: Vec<Address>,
    /// The client has taken its database or write concern from the application.
    pub(crate) follows_application: bool,
    pub(crate) timing: Timing,
    /// The ways in which the cluster is incomplete, each with the node that shows it.
    pub(crate) problems: Vec<(usize, String)>,
    /// The ways in which the sentinels contradict each other, in words.
    pub(crate) discord: Option<String>,
    /// A warning for each proxy that the clients do not use, although an application may.
    pub(crate) bypassed: Vec<String>,
    /// The warnings of the discovery about the settings and the data of the data nodes.
    pub(crate) risks: Vec<String>,
    pub(crate) size: Option<crate::size::Findings>,
    /// The primary is a Redis without an append-only file, so a slow disk would have no effect.
    pub(crate) never_syncs: bool,
    /// The parts that no drill tests and that the user has not excluded.
    pub(crate) gaps: Vec<String>,
    pub(crate) jobs: Vec<usize>,
    pub(crate) operators: Vec<usize>,
    /// The containers that run without listening, and may still start a server.
    pub(crate) silent: Vec<usize>,
    /// The log or the status of a data node has shown that it is the primary.
    pub(crate) is_primary_told: bool,
    /// The time at which the cluster had formed.
    pub(crate) start_time: std::time::Duration,
    /// The time since 1970 at which a certificate of the clients' connections expires. It is sought only for the setting `renew`.
    pub(crate) expiry: Option<std::time::Duration>,
    pub(crate) application: Option<firedrill_engine::topology::TestedApplication>,
    /// The containers on the path of the clients and the application. Only the discovery finds them.
    pub(crate) dependencies: Vec<firedrill_engine::topology::Dependency>,
}

impl Formation {
    /// The primary, or else the first data node.
    pub(crate) fn first_target(&self) -> usize {
        self.primary.unwrap_or_else(|| self.with_role(NodeRole::Data)[0].node)
    }

    /// Whether the clients must find the primary by trying, because no other data node takes a write or names it.
    pub(crate) fn has_one_writable_node(&self) -> bool {
        let refuses = |it: &Server| {
            matches!(it.protocol(), Some(Protocol::Redis | Protocol::Postgresql | Protocol::Mysql))
        };
        self.route == Route::Direct
            && self.primary.is_some()
            && self.with_role(NodeRole::Data).iter().all(refuses)
    }

    /// Returns the number of replicas that a primary has.
    pub(super) fn replicas(&self) -> usize {
        (self.with_role(NodeRole::Data).len() / self.shards.len().max(1)).saturating_sub(1)
    }

    pub(crate) fn with_role(&self, role: NodeRole) -> Vec<Server> {
        with_role(&self.servers, role)
    }
}

impl Watch<'_> {
    /// Logs in at the servers, finds the primary and the route, and makes a trial write. It returns the cluster as it
    /// is in this round, or the reason why there is none yet. A copy that lacks the write is only noted as a problem,
    /// except in a run whose discovery found a healthy cluster.
    pub(super) fn examine_cluster(&mut self) -> Result<Formation, Obstacle> {
        let mut formation = self.list_members()?;
        let primaries = self.ask_for_roles(&mut formation)?;
        let data = formation.with_role(NodeRole::Data);
        self.join_standby(&data)?;
        self.examine_redis(&mut formation)?;
        if data[0].has_queue() {
            self.create_queue(&data, &formation)?;
        }

        // Sentinels that disagree explain any later obstacle, and its own advice would mislead.
        let discord = formation.discord.clone();
        let explained = |obstacle| discord.clone().map_or(obstacle, Obstacle::new);
        let are_roles_known = data.iter().all(|server| self.tells_role_to_clients(server));
        if are_roles_known && formation.shards.is_empty() {
            formation.primary = Some(self.only_primary(&primaries, &data).map_err(explained)?);
        }
        self.find_route(&mut formation).map_err(explained)?;
        if !are_roles_known {
            formation.is_primary_told = self.is_primary_announced(&data)?;
        }

        // The search for a route has made a trial write, which every copy should have by now.
        self.note_copies_without_write(&data, &mut formation);
        if let Some((node, problem)) = formation.problems.first()
            && self.subject.has_stored_roles()
            && !self.subject.starts_degraded
        {
            return Err(explained(
                self.obstacle(*node, &format!("{problem}, unlike when the drills were written")),
            ));
        }
        Ok(formation)
    }

    /// Returns a formation that has only the servers with their timeouts, and the containers without a server.
    fn list_members(&mut self) -> Result<Formation, Obstacle> {
        let mut servers = self.recognise_servers()?;
        // A pooler in front of a managed database is the user's, so it counts as a part of the application.
        if self.subject.managed.is_some() {
            for proxy in servers.iter_mut().filter(|it| it.role == NodeRole::Proxy) {
                proxy.role = NodeRole::Service;
            }
        }
        let (jobs, silent) = self.jobs_and_silent(&servers);
        let operators = self.subject.operators().collect();
        Ok(Formation {
            timing: self.timing(&servers)?,
            servers,
            jobs,
            operators,
            silent,
            ..Formation::default()
        })
    }

    /// Whether the built-in client learns a server's role. Otherwise its log or its status must show it.
    fn tells_role_to_clients(&self, server: &Server) -> bool {
        server.tells_role()
            && server.product.status.is_none()
            && !self.subject.instances[server.node].hints.tell_primary()
    }

    fn note_copies_without_write(&mut self, data: &[Server], formation: &mut Formation) {
        // Servers of MinIO that form no cluster would seem to lose each other's writes.
        let first_of_equals = matches!(data[0].protocol(), Some(Protocol::S3)).then_some(data[0].node);
        let Some(primary) = formation.primary.or(first_of_equals) else { return };
        for copy in data.iter().filter(|server| server.node != primary) {
            if !self.has_trial_write(copy, formation) {
                formation
                    .problems
                    .push((copy.node, format!("does not get the writes of {}", self.name(primary))));
            }
        }
    }

    /// Logs in at each data server and returns the primaries. A member without data becomes an arbiter or a service,
    /// and a primary outside a managed cluster becomes a service. If no data server remains, it fails, and later rounds
    /// prefer another product.
    fn ask_for_roles(&mut self, formation: &mut Formation) -> Result<Vec<Server>, Obstacle> {
        let all = formation.servers.clone();
        let mut primaries = Vec::new();
        for server in formation.servers.iter_mut().filter(|server| server.role == NodeRole::Data) {
            match self.log_in(server, &all)? {
                Some(Role::Primary | Role::ReadOnlyPrimary) => primaries.push(server.clone()),
                Some(Role::Arbiter) => server.role = NodeRole::Arbiter,
                Some(Role::Relay) => server.role = NodeRole::Service,
                None if self.world.state(server.node).lacks_health => {
                    return Err(self.obstacle(server.node, "is not healthy"));
                }
                _ => {}
            }
        }
        if formation.with_role(NodeRole::Data).is_empty() {
            let what = "stores no data, and neither does any other node of its kind. NATS does so only with JetStream (`--jetstream`)";
            let first = &with_role(&all, NodeRole::Data)[0];
            self.memory.without_data.insert(first.product.name.clone());
            return Err(self.obstacle(first.node, what));
        }
        self.set_witnesses_apart(formation, &mut primaries);
        self.leave_out_unmanaged(formation, &mut primaries);
        Ok(primaries)
    }

    /// Returns the node of the primary, or an obstacle with advice if there is none or more than one.
    fn only_primary(&self, primaries: &[Server], data: &[Server]) -> Result<usize, Obstacle> {
        match primaries {
            [primary] => Ok(primary.node),
            [] => Err(self.obstacle(
                data[0].node,
                &format!(
                    "is not the primary, and neither is any other node. {advice}",
                    advice = self.subject.wording().how_to_set_up()
                ),
            )),
            several => Err(Obstacle::new(format!(
                "{} each act as a primary{}. {advice}. Give those that do not belong to it \
                 {hint}, and a witness or monitor `role: arbiter`. If they are replicas that accept writes, make them read-only, or let `status` report their roles",
                self.names(several),
                self.subject.cause_of_several_primaries(),
                advice = self.subject.wording().how_to_set_up(),
                hint = self.subject.wording().hint("role: service")
            ))),
        }
    }

    /// Returns whether the test key can be read at this server. It is true for a server whose protocol is unknown.
    pub(super) fn has_trial_write(&mut self, server: &Server, formation: &Formation) -> bool {
        let Some(protocol) = server.protocol() else { return true };
        let mut settings = self.known_account(server).settings(protocol);
        if let Some(client) = formation.client.as_ref()
            && formation.route != Route::Application
        {
            settings.database.clone_from(&client.database);
        }
        let request = Request::ReadAt(self.address(server), on_test_key(Action::Read));
        matches!(self.read_at(server, settings, &formation.servers, &request), Ok(Reply::Value(Some(_))))
    }
}
