//! Lets built-in clients answer the queries of monitors. A reply is the name of a role, followed by the term if there is one.

use super::User;
use crate::linux::SECOND;
use crate::world::{BinaryWorld, monitors, owner};
use firedrill_clients::tls::Tls;
use firedrill_clients::{Address, Cause, Failure, Protocol, Reply, Request, Role, Settings};
use firedrill_contract::{self as contract, Mark, Observation, Shard};
use std::time::Duration;

/// A login for each query would cost the server much CPU time. But an open session delays a "smart" shutdown of PostgreSQL, so
/// none is kept for longer than this.
const SESSION_MAX: u64 = 5 * SECOND;

impl BinaryWorld {
    pub(in crate::world) fn ask_for_role(
        &mut self,
        key: monitors::Key,
        (port, settings): (u16, Settings),
        patience: Duration,
    ) {
        let user = User::Monitor(key.of_all_rounds());
        let now = self.shared.linux.now();
        if !self.built_in.drivers.contains_key(&user) {
            self.start_built_in(user, settings, (key.node, owner::MONITOR));
        }
        self.built_in.rounds.entry(user).or_insert((key, now)).0 = key;
        let server = Address { host: self.shared.present_ip(key.node).to_string(), port };
        self.begin_request(user, Request::Role(server), now + patience.as_nanos() as u64);
    }

    pub(in crate::world) fn ask_secured(
        &mut self,
        key: monitors::Key,
        (port, tls): (u16, Tls),
        bytes: Vec<u8>,
        is_complete: fn(&[u8]) -> bool,
    ) {
        // An exchange is the same in all protocols.
        let mut settings = Settings::new(Protocol::Redis);
        settings.login.tls = Some(tls);
        self.start_built_in(User::Secured(key), settings, (key.node, owner::MONITOR));
        let server = Address { host: self.shared.present_ip(key.node).to_string(), port };
        let deadline = self.shared.linux.now() + monitors::PATIENCE.as_nanos() as u64;
        self.begin_request(User::Secured(key), Request::Exchange(server, bytes, is_complete), deadline);
    }

    pub(super) fn take_secured_reply(&mut self, key: monitors::Key, answer: Result<Reply, Failure>) {
        if let Ok(Reply::Value(Some(reply))) = &answer {
            self.read_reply(key, reply.as_bytes());
        }
        self.finish_query(key, Some(answer.is_ok()));
    }

    pub(super) fn take_role(&mut self, user: User, answer: Result<Reply, Failure>) {
        let (key, since) = self.built_in.rounds[&user];
        let next_round =
            self.query_of(key).map(|(_, every)| self.shared.linux.now() + every.as_nanos() as u64);
        let real = self.real(key.node);
        let has_had_role = key.monitor.is_some_and(|at| !real.seen[at].is_empty());
        if key.monitor.is_none() || real.is_ending || next_round.is_none_or(|at| at > since + SESSION_MAX) {
            self.stop_built_in(user);
        }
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

    pub(in crate::world) fn stop_role_clients(&mut self, node: usize) {
        let is_of_node = |user: &&User| matches!(user, User::Monitor(key) if key.node == node);
        let users: Vec<User> = self.built_in.drivers.keys().filter(is_of_node).copied().collect();
        users.into_iter().for_each(|user| self.stop_built_in(user));
    }
}
