//! Lets a copy of a probe's client write once, on connections of its own.

use super::User;
use crate::world::{BinaryWorld, owner};
use firedrill_checkers::record::NodeClass;
use firedrill_clients::{Address, Failure, Protocol, Reply, Request, SessionSettings};
use firedrill_contract::terms::CompactSort;
use firedrill_contract::{self as contract, Op, Outcome, RequestId};
use std::time::Duration;

impl BinaryWorld {
    /// Returns the settings of a node's built-in client, if it is one for a database. The checks of an application connect anew anyway.
    pub(in crate::world) fn settings_of_new_connection(&self, node: usize) -> Option<&SessionSettings> {
        let settings = self.built_in.drivers.get(&User::Load(node))?.client.settings();
        (!matches!(settings.protocol, Protocol::Http(_))).then_some(settings)
    }

    pub(in crate::world) fn begin_on_new_connection(
        &mut self,
        node: usize,
        id: RequestId,
        op: &Op,
        patience: Duration,
    ) {
        let Some(mut settings) = self.settings_of_new_connection(node).cloned() else {
            return self.complete(node, id, Outcome::Fail(contract::Failure::Unreachable));
        };
        // The figure is about the service, and not about a client's timeouts. So a server that has kept others waiting is tried last.
        let now = self.shared.linux.now();
        let pending =
            self.built_in.drivers.range(User::NewConnection(node, 0)..=User::NewConnection(node, u64::MAX));
        let awaited = Vec::from_iter(pending.filter_map(|(_, driver)| driver.awaited().cloned()));
        self.try_last(awaited);
        let slow_servers = &self.built_in.slow_servers;
        settings.servers.compact_sort_by_key(|server| slow_servers.iter().position(|slow| slow == server));
        settings.keeps_sessions = false;

        let user = User::NewConnection(node, id.0);
        let request = Request::Perform(self.operation_of_client(node, op));
        self.start_built_in(user, settings, (node, owner::MONITOR));
        self.begin_request(user, request, now + patience.as_nanos() as u64);
    }

    fn try_last(&mut self, servers: Vec<Address>) {
        for server in servers {
            self.built_in.slow_servers.retain(|slow| *slow != server);
            self.built_in.slow_servers.push(server);
        }
    }

    /// Returns the data node to which a client has last sent anything, if it was connected to that node directly.
    fn last_server_of(&self, user: User) -> Option<usize> {
        let peer = self.built_in.drivers.get(&user)?.last_peer?;
        let host = self.shared.linux.net.host_at(peer.ip())?;
        self.shared.members.iter().position(|member| {
            member.class == NodeClass::Data && member.host == host && member.ports.contains(&peer.port())
        })
    }

    pub(super) fn finish_on_new_connection(&mut self, node: usize, id: u64, answer: Result<Reply, Failure>) {
        let user = User::NewConnection(node, id);
        let server = if answer.is_ok() { self.last_server_of(user) } else { None };
        let outcome = match answer {
            Ok(_) => Outcome::Done,
            Err(failure) => {
                let awaited = self.built_in.drivers.get(&user).and_then(|driver| driver.awaited().cloned());
                self.try_last(Vec::from_iter(awaited));
                self.note_reason(node, &failure.reason);
                let outcome = if self.is_without_effect(user) { Outcome::Fail } else { Outcome::Unknown };
                outcome(contract::Failure::Other)
            }
        };
        self.stop_built_in(user);
        let by = server.and_then(|server| self.address_of_answerer(server, true));
        self.complete_by(node, RequestId(id), outcome, by);
    }
}
