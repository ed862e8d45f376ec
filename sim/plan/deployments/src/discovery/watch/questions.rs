//! Chooses the questions of the recovery checks: those of each server's folder, and a write through each proxy and each sentinel.

use super::redis::sentinels_in;
use super::{Formation, Route, Server, Watch};
use crate::discovery::NodeRole;
use crate::recovery_check::{self, Member};
use firedrill_binary::roll_call::{Answer, Question, Way};
use firedrill_clients::{Action, Operation, Protocol, Request, Settings};
use firedrill_servers::Purpose;

const HEALTH_WITHIN: std::time::Duration = std::time::Duration::from_secs(70);

impl Watch<'_> {
    pub(super) fn prepare_recovery_checks(&mut self, formation: &Formation) -> Result<(), String> {
        let data = formation.with_role(NodeRole::Data);
        let is_manager = |it: &Server| {
            it.product.purpose == Purpose::Manager
                && it.port != 0
                && data.iter().any(|own| own.node == it.node)
        };
        let asked = Vec::from_iter(
            formation.servers.iter().filter(|it| it.role < NodeRole::Service || is_manager(it)),
        );
        let cluster =
            self.subject.catalog.with_purpose(Purpose::Cluster).find(|_| !formation.shards.is_empty());
        let mut questions = Vec::new();
        let mut consoles = Vec::new();
        for server in &asked {
            let is_peer = |other: &&&Server| {
                other.role == server.role && other.product.purpose == server.product.purpose
            };
            let member = Member {
                node: server.node,
                port: server.port,
                login: self.account(server).login(),
                group: formation.group.clone().unwrap_or_default(),
                environment: self.subject.instances[server.node].command_environment.clone(),
                numbers: Some((asked.iter().filter(is_peer).count(), data.len())),
            };
            consoles.push(recovery_check::console(&member));
            for product in
                [&server.product].into_iter().chain(cluster.filter(|_| server.role == NodeRole::Data))
            {
                questions.extend(recovery_check::questions(product, &member)?);
            }
        }
        questions.extend(self.writes_through_each(formation));
        questions.extend(data.iter().filter_map(|it| {
            Some(Question::about_inventory(
                it.node,
                self.account(it).settings(it.protocol()?),
                self.address(it),
            ))
        }));
        self.world.set_questions(questions);
        self.world.set_consoles(consoles);
        // A health check counts later only if it has passed before the first fault, and Docker's first one comes after 30 s.
        let limit = self.world.now() + HEALTH_WITHIN;
        while self.world.now() < limit
            && self.subject.watched().any(|node| self.world.state(node).awaits_health)
            && self.world.wait(super::ROUND)
        {}
        Ok(())
    }

    /// Clients stay with the proxy or the sentinel that has worked, so they would not notice another one that leads elsewhere.
    fn writes_through_each(&self, formation: &Formation) -> Vec<Question> {
        let question = |server: &Server, settings: Settings| {
            let settings = Settings { servers: vec![self.address(server)], ..settings };
            let write = Operation {
                key: format!("firedrill-way-{}", server.node),
                action: if matches!(settings.protocol, Protocol::Amqp) {
                    Action::Append
                } else {
                    Action::Write
                }("1".to_owned()),
            };
            let way = Way::Connect(settings, Request::Perform(write));
            let problem = "does not lead a new client to the primary";
            let mut question = Question::new(server.node, way, problem, |_| Answer::Counted(0));
            // Clients behind a proxy need not be able to reach the address that a sentinel names.
            question.needs_answer = server.role != NodeRole::Arbiter
                || matches!(formation.route, Route::Sentinels | Route::Routers);
            question
        };
        let client = formation.client.iter().filter(|_| formation.route == Route::Proxies);
        let proxies = formation.with_role(NodeRole::Proxy);
        let through_proxies =
            client.flat_map(|client| proxies.iter().map(|proxy| question(proxy, client.clone())));
        let primary =
            formation.with_role(NodeRole::Data).into_iter().find(|it| it.node == formation.first_target());
        let through_sentinel = |sentinel: Server| {
            let protocol = Protocol::RedisSentinel {
                group: formation.group.clone()?,
                login: self.account(&sentinel).login(),
            };
            Some(question(&sentinel, self.account(primary.as_ref()?).settings(protocol)))
        };
        let through_sentinels = sentinels_in(formation).into_iter().filter_map(through_sentinel);
        let routing = formation.client.iter().filter(|_| formation.route == Route::Routers);
        let routers = formation.with_role(NodeRole::Arbiter);
        let through_routers =
            routing.flat_map(|client| routers.iter().map(|it| question(it, client.clone())));
        // The copies of a queue cannot be compared, so each member must at least pass a write on.
        let brokers = formation.with_role(NodeRole::Data).into_iter().filter(Server::has_queue);
        let through_brokers =
            brokers.filter_map(|it| Some(question(&it, self.account(&it).settings(it.protocol()?))));
        through_proxies.chain(through_sentinels).chain(through_routers).chain(through_brokers).collect()
    }
}
