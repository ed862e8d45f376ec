//! Recognises the witness of a manager. It runs a database of its own, and so looks like a further primary.

use super::{Formation, Server, Watch};
use firedrill_clients::{Reply, Request};
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Witness;

impl Formation {
    /// Returns the ways to recognise a witness, if a manager that can have one runs in this container.
    fn witness_rules(&self, node: usize) -> Option<&Witness> {
        self.servers.iter().filter(|it| it.node == node).find_map(|it| it.product.witness.as_ref())
    }

    /// Whether a server is an arbiter that only reports what it sees, so that a failover needs no quorum of its kind.
    pub(in crate::discovery) fn is_witness(&self, server: &Server) -> bool {
        server.role == NodeRole::Arbiter && self.witness_rules(server.node).is_some()
    }
}

impl Watch<'_> {
    /// Turns those of several primaries into arbiters that their manager knows as witnesses, unless a hint gives them a role.
    pub(super) fn set_witnesses_apart(&mut self, formation: &mut Formation, primaries: &mut Vec<Server>) {
        for server in primaries.clone() {
            if primaries.len() > 1
                && self.given_role(server.node).is_none()
                && formation.witness_rules(server.node).is_some_and(|rules| self.is_witness(&server, rules))
            {
                primaries.retain(|it| it.node != server.node);
                let own = formation.servers.iter_mut().filter(|it| it.node == server.node);
                own.filter(|it| it.role == NodeRole::Data).for_each(|it| it.role = NodeRole::Arbiter);
            }
        }
    }

    /// The manager may log to a file, and our login may not be allowed to read its tables, so both ways are tried.
    fn is_witness(&mut self, server: &Server, rules: &Witness) -> bool {
        self.world.last_start_lines(server.node, usize::MAX).iter().any(|line| line.contains(&rules.log))
            || self
                .rows_of(server, None, &rules.databases)
                .into_iter()
                .any(|database| !self.rows_of(server, Some(database), &rules.ask).is_empty())
    }

    /// A query that fails has no rows.
    fn rows_of(&mut self, server: &Server, database: Option<String>, query: &str) -> Vec<String> {
        match self.inspect(server, database, |address| Request::Query(address, query.to_owned())) {
            Some(Reply::List(rows)) => rows,
            _ => Vec::new(),
        }
    }
}
