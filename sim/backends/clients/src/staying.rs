//! Binds a client to one server, as an application with a single address is bound.

use crate::{Protocol, SessionSettings};
use std::collections::BTreeSet;

impl SessionSettings {
    /// Keeps only one of the servers. Clients with consecutive numbers get different ones, whatever the order of their lists.
    pub fn stay_with_one_server(&mut self, client: usize) {
        let servers = BTreeSet::from_iter(&self.servers);
        if servers.len() < 2 {
            return;
        }
        let own = servers.iter().nth(client % servers.len()).copied().cloned();
        // With one entry, these clients would take the server for a proxy, and would read from a replica without asking for its role.
        let entries = if matches!(self.protocol, Protocol::Redis | Protocol::Postgresql) { 2 } else { 1 };
        self.servers = own.into_iter().cycle().take(entries).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(protocol: Protocol, given: &[&str], client: usize) -> Vec<String> {
        let mut settings = SessionSettings::new(protocol);
        settings.servers =
            given.iter().map(|host| format!("{host}:1").parse().expect("it is valid")).collect();
        // A client that replaces another begins with the settings of that one.
        settings.stay_with_one_server(client);
        settings.stay_with_one_server(client);
        settings.servers.into_iter().map(|server| server.host).collect()
    }

    #[test]
    fn clients_take_the_servers_in_turn_and_still_ask_for_the_role() {
        assert_eq!(hosts(Protocol::Etcd, &["b", "c", "a"], 0), ["a"]);
        assert_eq!(hosts(Protocol::Etcd, &["a", "b", "c"], 4), ["b"]);
        assert_eq!(hosts(Protocol::Postgresql, &["a", "b"], 1), ["b", "b"]);
        assert_eq!(hosts(Protocol::Postgresql, &["proxy"], 1), ["proxy"]);
    }
}
