//! Tells a client program what the discovery has found, in the variables that it reads.

use super::{Formation, Route, Watch};
use crate::programs::description::{ClientProgram, ShippedClient};
use firedrill_clients::{Protocol, SessionSettings};
use std::collections::BTreeMap;

/// Returns the library of a client program that leaves the choice of servers to the discovery. It is `None` for the
/// built-in client, and for a program that has no library or sets `SERVERS` or `MODE` itself.
pub(super) fn library_without_servers(client: &ClientProgram) -> Option<ShippedClient> {
    match client {
        ClientProgram::Shipped(library) => Some(*library),
        ClientProgram::Own(own)
            if ["SERVERS", "MODE"].iter().any(|name| own.environment.contains_key(*name)) =>
        {
            None
        }
        ClientProgram::Own(own) => own.library,
        ClientProgram::BuiltIn(_) => None,
    }
}

/// Returns the variables that describe a login to a client program, without the empty ones. Only a library also gets
/// `SERVERS` and `MODE`.
fn variables(client: &SessionSettings, library: Option<ShippedClient>) -> BTreeMap<String, String> {
    let servers = Vec::from_iter(client.servers.iter().map(ToString::to_string)).join(",");
    let login = [
        ("USERNAME", &client.login.user),
        ("PASSWORD", &client.login.password),
        ("DATABASE", &client.database),
    ];
    let mut all = BTreeMap::from(login.map(|(name, value)| (name, value.clone())));
    if let Protocol::RedisSentinel { group, login } = &client.protocol {
        all.extend([("GROUP", group.clone()), ("SENTINEL_USERNAME", login.user.clone())]);
        all.extend([("SENTINELS", servers.clone()), ("SENTINEL_PASSWORD", login.password.clone())]);
    }
    if library.is_some() {
        let mode = match client.protocol {
            Protocol::RedisSentinel { .. } => "sentinel",
            Protocol::RedisCluster => "cluster",
            _ => "single",
        };
        all.extend([("SERVERS", servers), ("MODE", mode.to_owned())]);
    }
    if library == Some(ShippedClient::Postgresql) {
        all.extend([("PGPASSWORD", client.login.password.clone()), ("PGDATABASE", client.database.clone())]);
        all.insert("PGUSER", client.login.user.clone());
    }
    all.into_iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

impl Watch<'_> {
    /// The user's own variables take precedence.
    pub(super) fn inform_programs(&mut self, program: &ClientProgram, formation: &Formation) {
        let Some(client) = &formation.client else { return };
        let library = if formation.route == Route::Hinted { None } else { library_without_servers(program) };
        let mut variables = variables(client, library);
        if let ClientProgram::Own(own) = program {
            variables.retain(|name, _| !own.environment.contains_key(name));
        }
        self.world.set_client_variables(variables);
    }
}
