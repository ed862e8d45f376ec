//! Numbers the names that rows and lanes refer to. The nodes come first and keep their indices.

use firedrill_checkers::record::application::Check;
use firedrill_checkers::record::{NodeIndex, Records};
use std::collections::BTreeMap;

/// The position of a name in [`Names::all`].
pub(super) type Name = usize;

pub(super) fn of_node(node: NodeIndex) -> Name {
    usize::from(node.0)
}

pub(super) struct Names {
    pub all: Vec<String>,
    /// It also has the addresses that have led to only one node.
    known: BTreeMap<String, Name>,
}

impl Names {
    pub fn of(records: &Records) -> Names {
        let all = Vec::from_iter(records.topology.nodes.iter().map(|node| node.name.clone()));
        let mut servers = BTreeMap::new();
        for connection in records.programs.iter().flat_map(|it| &it.connections).flat_map(|it| &it.all) {
            if let Some(server) = connection.server {
                let only = servers.entry(connection.address).or_insert(Some(server));
                only.take_if(|other| *other != server);
            }
        }
        let addresses = servers.into_iter().filter_map(|(at, node)| Some((at.to_string(), of_node(node?))));
        let known = addresses.chain(all.iter().cloned().zip(0..)).collect();
        Names { all, known }
    }

    pub fn add(&mut self, name: &str) -> Name {
        if let Some(known) = self.known.get(name) {
            return *known;
        }
        self.known.insert(name.to_owned(), self.all.len());
        self.all.push(name.to_owned());
        self.all.len() - 1
    }

    /// Returns the node behind `host:port` if that is known, and otherwise the address itself.
    pub fn of_server(&mut self, address: &str) -> Name {
        let host = address.rsplit_once(':').and_then(|(host, _)| self.known.get(host)).copied();
        host.unwrap_or_else(|| self.add(address))
    }

    /// Returns the name of the check at a position. Several checks of one service are numbered.
    pub fn of_check(&mut self, records: &Records, position: usize) -> Name {
        let checks = checks(records);
        let service = &checks[position].service;
        match checks.iter().filter(|it| it.service == *service).count() {
            1 => self.add(&format!("check of {service}")),
            _ => self.add(&format!("check {} of {service}", position + 1)),
        }
    }
}

pub(super) fn checks(records: &Records) -> &[Check] {
    records.programs.as_ref().and_then(|it| it.application.as_ref()).map_or(&[], |it| &it.checks)
}
