//! Keeps the clients of the load from logging in again and again while they search for the primary.
//!
//! When a server has turned a client away, a *scout* on the client's machine keeps a session to it, and answers the next inquiries.
//! The session belongs to no single client, because a probe that hangs is replaced at every tick. A scout must say only what a new
//! login would find, so it is dismissed:
//!
//! - as soon as its server gives another answer than "no writes here", or none. The clients then log in themselves.
//! - when a fault begins or ends, because its connection may then be half-open.
//! - when its server shuts down, or a client of its node has written.

use super::User;
use super::sockets::Inquiry;
use crate::linux::SECOND;
use crate::world::{BinaryWorld, Task, owner};
use firedrill_checkers::record::NodeClass;
use firedrill_clients::{Address, Event, Failure, Reply, Request};

/// A scout answers sooner than a new login. A server whose login takes longer than this gets no scout, because the saved time would
/// shorten the measured recovery. It is a quarter of the finest resolution of the drills.
const LOGIN_MAX: u64 = SECOND / 40;

#[derive(Clone, Copy)]
pub(super) struct Scout {
    /// The node that it asks.
    server: usize,
    /// When it sent the question that is still open.
    asked_at: Option<u64>,
}

impl BinaryWorld {
    /// Returns the server that has this address for itself. Behind a proxy, a Service or a floating address, a new connection may
    /// reach another server than an old one.
    fn only_server_at(&self, Inquiry { to, .. }: Inquiry) -> Option<usize> {
        self.shared.members.iter().enumerate().position(|(node, member)| {
            matches!(member.class, NodeClass::Data | NodeClass::Arbiter)
                && member.is_up
                && to.ip() == self.shared.ip_of(node)
                && member.ports.contains(&to.port())
        })
    }

    /// Lets a scout answer a node's next inquiries of this kind. It logs in only when one comes. The client of the recovery checks
    /// gets none, because it stands for a client without any connection.
    pub(super) fn post_scout(&mut self, node: usize, inquiry: Inquiry, login_took: u64) {
        if login_took <= LOGIN_MAX
            && self.shared.members[node].class != NodeClass::Service
            && let Some(server) = self.only_server_at(inquiry)
            && !self.is_shutting_down(server)
        {
            self.built_in.scouts.entry((node, inquiry)).or_insert(Scout { server, asked_at: None });
        }
    }

    /// Passes a client's inquiry on to its node's scout, or else lets the client connect.
    pub(super) fn inquire(&mut self, user: User, inquiry: Inquiry, server: Address) {
        let now = self.shared.linux.now();
        if let Some(node) = user.node_of_load()
            && let Some(scout) = self.built_in.scouts.get_mut(&(node, inquiry))
        {
            match scout.asked_at {
                None => {
                    scout.asked_at = Some(now);
                    return self.ask_scout(user, (node, inquiry), server);
                }
                Some(asked_at) if asked_at == now => return,
                // The answer to an earlier question may be out of date, or never come.
                Some(_) => {}
            }
        }
        self.end_inquiry_of(user, inquiry, None);
    }

    /// A new scout gets the settings of the client that asks.
    fn ask_scout(&mut self, asker: User, (node, inquiry): (usize, Inquiry), server: Address) {
        let user = User::Scout(node, inquiry);
        if !self.built_in.drivers.contains_key(&user) {
            let settings = self.built_in.drivers[&asker].client.settings().clone();
            self.start_built_in(user, settings, (node, owner::MODEL | node as u16));
            self.built_in.drivers.entry(user).and_modify(|driver| driver.fixed_address = Some(inquiry.to));
        }
        // Only the limit of a login applies to a scout.
        self.begin_request(user, Request::Scout(server, inquiry.topic), u64::MAX);
    }

    pub(super) fn take_scouts_answer(
        &mut self,
        node: usize,
        inquiry: Inquiry,
        answer: Result<Reply, Failure>,
    ) {
        match answer {
            Ok(Reply::Directions(primary)) => {
                self.built_in.scouts.entry((node, inquiry)).and_modify(|scout| scout.asked_at = None);
                self.end_inquiries(node, inquiry, Some(Event::Directions(primary.as_ref())));
            }
            // The scouts of all nodes leave a new primary, so that they take none of its connection slots.
            Ok(_) => self.dismiss_scouts(|(_, other), _| other == inquiry),
            Err(_) => self.dismiss_scouts(|post, _| post == (node, inquiry)),
        }
    }

    /// Closes the sessions of the chosen scouts. `is_chosen` gets a scout's node and inquiry, and the node that it asks.
    pub(super) fn dismiss_scouts(&mut self, is_chosen: impl Fn((usize, Inquiry), usize) -> bool) {
        let chosen = self.built_in.scouts.iter().filter(|(post, scout)| is_chosen(**post, scout.server));
        for (node, inquiry) in Vec::from_iter(chosen.map(|(post, _)| *post)) {
            self.built_in.scouts.remove(&(node, inquiry));
            self.stop_built_in(User::Scout(node, inquiry));
            self.end_inquiries(node, inquiry, None);
        }
    }

    fn end_inquiries(&mut self, node: usize, inquiry: Inquiry, answer: Option<Event<'_>>) {
        let of_node = self.built_in.drivers.keys().filter(|user| user.node_of_load() == Some(node));
        for user in Vec::from_iter(of_node.copied()) {
            self.end_inquiry_of(user, inquiry, answer);
        }
    }

    fn end_inquiry_of(&mut self, user: User, inquiry: Inquiry, answer: Option<Event<'_>>) {
        let now = self.shared.linux.now();
        if self.built_in.drivers.get_mut(&user).is_some_and(|it| it.end_inquiry(inquiry, answer, now)) {
            self.plan(now, Task::Drive(user));
        }
    }
}
