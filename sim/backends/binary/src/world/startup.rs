//! Answers the questions of a system that watches its containers start.

use super::{BinaryWorld, Task, owner};
use crate::{Command, ContainerState, Conversation, Monitor, Query, Refusal, Running, Startup};
use firedrill_clients::{Failure, Reply, Request, SessionSettings};
use firedrill_contract::{Observation, Shard};
use firedrill_simulator::shared::net;
use firedrill_simulator::world::Log;
use std::collections::BTreeMap;
use std::time::Duration;

/// Translates the owners of sockets into nodes. The traffic of the DNS and of the orchestrator has none.
fn between_nodes(seen: &net::Conversation) -> Option<Conversation> {
    let node = |owner: u16| (owner <= owner::INDEX).then_some(usize::from(owner));
    let client = if seen.client == owner::MONITOR { None } else { Some(node(seen.client)?) };
    let refusal = |it: net::ErrorReply| Refusal {
        at: Duration::from_micros(it.at),
        error: it.name,
        dialled: it.dialled,
    };
    Some(Conversation {
        client,
        server: node(seen.server)?,
        port: seen.port,
        is_local: seen.is_local,
        last_at: Duration::from_micros(seen.last_at),
        requests: seen.requests,
        refusal: seen.last_error.map(refusal),
    })
}

impl BinaryWorld {
    /// Gives all clients the settings that a watcher has chosen.
    pub(super) fn direct_clients(&mut self) {
        let Some((mut settings, rotates)) = self.built_in.chosen.take() else { return };
        for real in self.programs.values_mut().filter(|real| real.client.is_some()) {
            real.built_in = Some(settings.clone());
            settings.servers.rotate_left(rotates.into());
        }
    }

    /// Adds the variables that a watcher has chosen to the command of a client program.
    pub(super) fn inform_client(&self, node: usize, command: &mut Command) {
        command.environment.extend(self.built_in.variables.clone());
        if let Some(servers) = self.built_in.variables.get("SERVERS") {
            let mut servers = Vec::from_iter(servers.split(','));
            let turn = node % servers.len();
            servers.rotate_left(turn);
            command.environment.insert("SERVERS".to_owned(), servers.join(","));
        }
    }

    /// Runs the world until `take` gives something, or until the world has ended.
    pub(super) fn run_until<T>(&mut self, mut take: impl FnMut(&mut Self) -> Option<T>) -> Option<T> {
        loop {
            let taken = take(self);
            if taken.is_some() || self.is_over || !self.step() {
                return taken;
            }
        }
    }
}

impl Startup for BinaryWorld {
    fn now(&self) -> Duration {
        Duration::from_nanos(self.shared.linux.now())
    }

    fn wait(&mut self, span: Duration) -> bool {
        let until = self.shared.linux.now() + span.as_nanos() as u64;
        self.plan(until, Task::Wake);
        self.run_until(|world| (world.shared.linux.now() >= until).then_some(()));
        !self.is_over
    }

    fn orchestrator(&self) -> Option<&dyn crate::orchestration::Orchestrator> {
        self.shared.pods.as_ref()?.orchestrator.as_deref()
    }

    fn state(&self, node: usize) -> ContainerState {
        if self.is_unit(node) {
            return self.state_of_unit(node);
        } else if self.is_container(node) {
            return self.container_state(node);
        }
        let real = &self.programs[&node];
        let exit = self.shared.exit_in_pod(node);
        ContainerState {
            starts: real.starts,
            is_running: real.job.is_some(),
            exit,
            ended_at: real.ended_at,
            ..ContainerState::default()
        }
    }

    fn explanation(&mut self, node: usize) -> String {
        self.explanation_of(node)
    }

    fn running(&mut self, node: usize) -> Vec<Running> {
        self.ask_engine(|engine| engine.running(node)).unwrap_or_else(|| self.shared.linux.running(node))
    }

    fn read_file(&mut self, node: usize, path: &str) -> Option<Vec<u8>> {
        self.ask_engine(|engine| engine.read_file(node, path))
            .unwrap_or_else(|| self.shared.linux.read_file(node, path))
    }

    fn ask(&mut self, node: usize, query: Query) -> Option<(bool, String)> {
        self.ask_once(node, query, super::monitors::PATIENCE)
    }

    fn run(&mut self, node: usize, command: Command, patience: Duration) -> Option<(bool, String)> {
        self.ask_once(node, Query::Command(command), patience)
    }

    fn last_start_lines(&self, node: usize, count: usize) -> Vec<String> {
        let lines = self.programs[&node].start_log.iter().rev().take(count);
        lines.filter_map(|line| Some(line.split_once(" s  ")?.1.trim_end().to_owned())).collect()
    }

    fn repeat_line(&mut self, node: usize, line: &str) {
        let facts = self.real(node).log.read(line);
        facts.into_iter().for_each(|(shard, fact)| self.announce(node, shard, fact));
    }

    fn set_client_variables(&mut self, variables: BTreeMap<String, String>) {
        self.built_in.variables = variables;
    }

    fn request(
        &mut self,
        from: usize,
        settings: SessionSettings,
        request: Request,
    ) -> Result<Reply, Failure> {
        self.request_once(from, settings, request).map_err(Failure::with_general_cause)
    }

    fn request_exactly(
        &mut self,
        from: usize,
        settings: SessionSettings,
        request: Request,
    ) -> Result<Reply, Failure> {
        self.request_once(from, settings, request)
    }

    fn observe(
        &mut self,
        node: usize,
        log: Box<dyn Fn() -> Log>,
        monitors: Vec<Monitor<Vec<(Shard, Observation)>>>,
    ) {
        let real = self.real(node);
        real.log = super::journal::LogReader::new(log.into());
        real.seen = vec![Vec::new(); monitors.len()];
        real.monitors = monitors.into();
        self.begin_monitors(node);
    }

    fn set_questions(&mut self, questions: Vec<crate::roll_call::Question>) {
        self.recovery = super::recovery_check::RecoveryCheck::new(questions);
    }

    fn set_consoles(&mut self, consoles: Vec<crate::roll_call::Console>) {
        self.consoles = super::consoles::Consoles::new(consoles);
    }

    fn set_costs(&mut self, costs: crate::data::Costs) -> bool {
        self.shared.linux.plan_costs(costs);
        self.shared.real_time.is_none()
    }

    fn memory_limit(&self, node: usize) -> Option<u64> {
        self.shared.linux.memory_limit(node)
    }

    fn restart(&mut self, node: usize) {
        self.restart_container(node);
    }

    fn set_application(&mut self, application: crate::application::Application) {
        self.take_application(application);
    }

    fn bytes_sent(&self, senders: &[usize], receivers: &[usize]) -> Option<u64> {
        self.shared.real_time.is_none().then(|| self.bytes_between(senders, receivers))
    }

    fn floating_addresses(&self) -> Vec<std::net::Ipv4Addr> {
        self.shared.linux.floating_addresses()
    }

    fn conversations(&self) -> Vec<Conversation> {
        if self.shared.real_time.is_some() {
            return Vec::new();
        }
        self.shared.linux.net.conversations().filter_map(between_nodes).collect()
    }

    fn awaits_test_commands(&self, node: usize) -> bool {
        self.shared.linux.sdk.is_setup_complete && self.shared.linux.has_templates(node)
    }

    fn opened_files(&self, node: usize) -> Vec<String> {
        let own = self.shared.linux.opened_at_start.iter().filter(|(opener, _)| *opener == node);
        own.map(|(_, path)| String::from_utf8_lossy(path).into_owned()).collect()
    }

    fn set_client(&mut self, node: usize, settings: SessionSettings, reads_copies: bool) {
        self.real(node).built_in = Some(settings);
        self.built_in.reads_copies = reads_copies;
    }

    fn set_clients(
        &mut self,
        _: std::ops::Range<usize>,
        settings: SessionSettings,
        rotates: bool,
        reads_copies: bool,
    ) {
        // Most clients join later, and each scenario has its own number of them.
        self.built_in.chosen = Some((settings, rotates));
        self.built_in.reads_copies = reads_copies;
    }
}
