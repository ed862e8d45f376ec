//! Chooses the questions of the recovery checks: those of each server's folder, and a write through each proxy and each sentinel.

use super::redis::sentinels_in;
use super::{Formation, Route, Server, Watch};
use crate::recovery_check::{self, Member};
use firedrill_binary::roll_call::{Answer, Question, QuestionRoute};
use firedrill_clients::{Action, Operation, Protocol, Request, SessionSettings};
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Purpose;

const HEALTH_WITHIN: std::time::Duration = std::time::Duration::from_secs(70);

impl Watch<'_> {
    /// Gives the world the questions that show after a fault whether the cluster is healthy again. It then waits up to
    /// [`HEALTH_WITHIN`] for the containers' first health checks, and goes on without them after that.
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
        let cluster = if formation.shards.is_empty() {
            None
        } else {
            self.subject.catalog.with_purpose(Purpose::Cluster).next()
        };
        let mut questions = Vec::new();
        let mut consoles = Vec::new();
        for server in &asked {
            let is_peer = |other: &&&Server| {
                other.role == server.role && other.product.purpose == server.product.purpose
            };
            let member = Member {
                node: server.node,
                port: server.port,
                login: self.known_account(server).login(),
                group: formation.group.clone().unwrap_or_default(),
                environment: self.subject.instances[server.node].command_environment.clone(),
                numbers: Some((asked.iter().filter(is_peer).count(), data.len())),
                client: server
                    .protocol()
                    .map(|it| (self.known_account(server).settings(it), self.address(server))),
            };
            let mut console = recovery_check::console(&member);
            // A container has one set of variables, and those of its database take precedence over a manager or a sentinel beside it.
            let has_database =
                asked.iter().any(|other| other.node == server.node && other.protocol().is_some());
            if server.protocol().is_some() || !has_database && server.role == NodeRole::Arbiter {
                console.variables = vec![
                    ("FIREDRILL_PORT", member.port.to_string()),
                    ("FIREDRILL_USER", member.login.user.clone()),
                    ("FIREDRILL_PASSWORD", member.login.password.clone()),
                    ("FIREDRILL_GROUP", member.group.clone()),
                ];
            }
            consoles.push(console);
            questions.extend(recovery_check::questions(&server.product, &member)?);
            if let Some(cluster) = cluster
                && server.role == NodeRole::Data
            {
                questions.extend(recovery_check::questions(cluster, &member)?);
            }
        }
        questions.extend(self.writes_through_each(formation));
        questions.extend(data.iter().filter_map(|it| {
            Some(Question::about_inventory(
                it.node,
                self.known_account(it).settings(it.protocol()?),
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

    /// Returns a question that writes through each proxy or router on the route, each sentinel and each broker. Clients
    /// stay with the proxy or the sentinel that has worked, so they would not notice another one that leads elsewhere.
    fn writes_through_each(&self, formation: &Formation) -> Vec<Question> {
        let question = |server: &Server, settings: SessionSettings| {
            let settings = SessionSettings { servers: vec![self.address(server)], ..settings };
            let write = Operation {
                key: format!("firedrill-way-{}", server.node),
                action: if matches!(settings.protocol, Protocol::Amqp) {
                    Action::Append
                } else {
                    Action::Write
                }("1".to_owned()),
            };
            let way = QuestionRoute::Connect(settings, Request::Perform(write));
            let problem = "does not lead a new client to the primary";
            let mut question = Question::new(server.node, way, problem, |_| Answer::Counted(0));
            // Clients behind a proxy need not be able to reach the address that a sentinel names.
            question.needs_answer = server.role != NodeRole::Arbiter
                || matches!(formation.route, Route::Sentinels | Route::Routers);
            question
        };
        let through_each = |role: NodeRole, client: &SessionSettings| {
            Vec::from_iter(formation.with_role(role).iter().map(|server| question(server, client.clone())))
        };
        let primary =
            formation.with_role(NodeRole::Data).into_iter().find(|it| it.node == formation.first_target());
        let through_sentinel = |sentinel: Server| {
            let protocol = Protocol::RedisSentinel {
                group: formation.group.clone()?,
                login: self.known_account(&sentinel).login(),
            };
            Some(question(&sentinel, self.known_account(primary.as_ref()?).settings(protocol)))
        };
        let mut questions = Vec::new();
        if let Some(client) = &formation.client
            && formation.route == Route::Proxies
        {
            questions.extend(through_each(NodeRole::Proxy, client));
        }
        questions.extend(sentinels_in(formation).into_iter().filter_map(through_sentinel));
        if let Some(client) = &formation.client
            && formation.route == Route::Routers
        {
            questions.extend(through_each(NodeRole::Arbiter, client));
        }
        // The copies of a queue cannot be compared, so each member must at least pass a write on.
        let brokers = formation.with_role(NodeRole::Data).into_iter().filter(Server::has_queue);
        questions.extend(
            brokers.filter_map(|it| Some(question(&it, self.known_account(&it).settings(it.protocol()?)))),
        );
        questions
    }
}
