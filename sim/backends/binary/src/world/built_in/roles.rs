//! Lets built-in clients answer the queries of monitors. A reply is the name of a role, followed by the term if there is one.

use super::User;
use crate::world::{BinaryWorld, monitors, owner};
use firedrill_clients::tls::Tls;
use firedrill_clients::{Address, Cause, Failure, Protocol, Reply, Request, Role, SessionSettings};
use firedrill_contract::{self as contract, Mark, Observation, Shard};

/// The latest query of a monitor's client.
#[derive(Clone, Copy)]
pub(super) struct Round {
    key: monitors::Key,
    port: u16,
    asks_for_role: bool,
    /// When the client began.
    since: u64,
}

/// An exchange is the same in all protocols.
pub(super) fn settings_of_exchange(tls: Option<Tls>) -> SessionSettings {
    let mut settings = SessionSettings::new(Protocol::Redis);
    settings.login.tls = tls;
    settings
}

impl BinaryWorld {
    /// Gives a request to the client that a monitor has for all its rounds.
    fn ask_as_monitor(
        &mut self,
        key: monitors::Key,
        (port, settings): (u16, SessionSettings),
        request: impl FnOnce(Address) -> Request,
    ) {
        let user = User::Monitor(key.of_all_rounds());
        let now = self.shared.linux.now();
        if !self.built_in.drivers.contains_key(&user) {
            self.start_built_in(user, settings, (key.node, owner::MONITOR));
        }
        let request = request(Address { host: self.shared.present_ip(key.node).to_string(), port });
        let since = self.built_in.rounds.get(&user).map_or(now, |round| round.since);
        let asks_for_role = matches!(request, Request::Role(_));
        self.built_in.rounds.insert(user, Round { key, port, asks_for_role, since });
        self.begin_request(user, request, now + monitors::PATIENCE.as_nanos() as u64);
    }

    pub(in crate::world) fn ask_for_role(&mut self, key: monitors::Key, server: (u16, SessionSettings)) {
        self.ask_as_monitor(key, server, Request::Role);
    }

    /// Carries out a monitor's exchange on the connection of its last one, if the server has left that open.
    pub(in crate::world) fn poll(
        &mut self,
        key: monitors::Key,
        (port, tls): (u16, Option<Tls>),
        bytes: Vec<u8>,
        is_complete: fn(&[u8]) -> bool,
    ) {
        self.ask_as_monitor(key, (port, settings_of_exchange(tls)), |server| {
            Request::Poll(server, bytes, is_complete)
        });
    }

    pub(in crate::world) fn ask_secured(
        &mut self,
        key: monitors::Key,
        (port, tls): (u16, Tls),
        bytes: Vec<u8>,
        is_complete: fn(&[u8]) -> bool,
    ) {
        self.start_built_in(User::Secured(key), settings_of_exchange(Some(tls)), (key.node, owner::MONITOR));
        let server = Address { host: self.shared.present_ip(key.node).to_string(), port };
        let deadline = self.shared.linux.now() + monitors::PATIENCE.as_nanos() as u64;
        self.begin_request(User::Secured(key), Request::Exchange(server, bytes, is_complete), deadline);
    }

    pub(super) fn take_exchange(&mut self, key: monitors::Key, answer: Result<Reply, Failure>) {
        if let Ok(Reply::Value(Some(reply))) = &answer {
            self.read_reply(key, reply.as_bytes());
        }
        self.finish_query(key, Some(answer.is_ok()));
    }

    /// Completes a monitor's query, and ends its client unless the next query may use the session.
    pub(super) fn take_monitors_answer(&mut self, user: User, answer: Result<Reply, Failure>) {
        let Round { key, port, asks_for_role, since } = self.built_in.rounds[&user];
        let next = self.query_of(key).map(|(_, every)| self.shared.linux.now() + every.as_nanos() as u64);
        let is_kept = key.monitor.is_some()
            && next.is_some_and(|next| self.may_keep_session((key.node, port), since, next));
        if !is_kept {
            self.stop_built_in(user);
        }
        self.mark_answered(key);
        if asks_for_role { self.take_role(key, answer) } else { self.take_exchange(key, answer) }
    }

    fn take_role(&mut self, key: monitors::Key, answer: Result<Reply, Failure>) {
        let has_had_role = key.monitor.is_some_and(|at| !self.real(key.node).seen[at].is_empty());
        let reply = match answer {
            Ok(Reply::Role(role, Some(term))) => Ok(format!("{} {term}", role.name())),
            Ok(Reply::Role(role, None)) => Ok(role.name().to_owned()),
            Ok(Reply::FirstOfGroup) => {
                self.doubt_earlier_firsts(key);
                Ok(Role::Primary.name().to_owned())
            }
            Ok(other) => unreachable!("a request for a role was answered with {other:?}"),
            // A supervisor such as Patroni goes on running when it has stopped its server.
            Err(Failure { cause: Cause::Down, .. }) if has_had_role => Ok(Role::Candidate.name().to_owned()),
            Err(failure) => Err(failure.reason),
        };
        self.finish_role_query(key, reply);
    }

    /// The first place in a group is only a name, which passes on at once when the members change. An earlier holder therefore counts
    /// as a second primary only if it claims that place again.
    fn doubt_earlier_firsts(&mut self, key: monitors::Key) {
        let is_promotion =
            |(_, fact): &(Shard, Observation)| matches!(fact, Observation::Mark { mark: Mark::Promoted, .. });
        if key.monitor.is_none_or(|at| self.real(key.node).seen[at].iter().any(is_promotion)) {
            return;
        }
        let leaders = self
            .programs
            .iter()
            .filter(|(_, it)| it.job.is_some() && it.role == Some(contract::Role::Primary));
        for node in Vec::from_iter(leaders.map(|(node, _)| *node).filter(|node| *node != key.node)) {
            self.real(node).seen.iter_mut().for_each(|facts| facts.retain(is_promotion));
            self.announce(node, Shard(0), Observation::Role(contract::Role::Candidate));
            self.announce(node, Shard(0), Observation::Writable(false));
        }
    }

    /// Ends the clients of a node's monitors, except those that wait for an answer.
    pub(super) fn stop_idle_monitors(&mut self, node: usize) {
        let is_idle = |round: &Round| round.key.node == node && !self.queries.contains_key(&round.key);
        let idle = self.built_in.rounds.iter().filter(|(_, round)| is_idle(round));
        for user in Vec::from_iter(idle.map(|(user, _)| *user)) {
            self.stop_built_in(user);
        }
    }
}
