//! Finds the names, images and paths of a project. A value of `.env` that stands in such a place is no secret.

use firedrill_files::input::Ledger;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::yaml::{Cursor, Value};

/// The keys whose texts, at any depth, are names, images or paths.
const PUBLIC: &str = "aliases container_name context dns_search dockerfile domainname env_file extra_hosts file hostname image \
    ipv4_address links name network_mode networks platform ports profiles restart subnet target tmpfs user volumes working_dir";

/// The keys below which anything may stand, such as the password of a network share.
const FREE: &str = "args annotations driver_opts environment labels options";

const OF_COMPOSE: &str = "COMPOSE_FILE COMPOSE_PROFILES COMPOSE_PROJECT_NAME";

/// Keeps these texts readable, and the keys of the services, networks and volumes. Compose's own variables name
/// the project, its files and its profiles.
pub(crate) fn keep_public<'a>(
    ledger: &Ledger,
    root: Cursor<'_>,
    variables: impl Iterator<Item = (&'a String, &'a String)>,
) {
    for (_, value) in variables.filter(|(name, _)| is_listed(OF_COMPOSE, name)) {
        ledger.secrets().keep_public(value);
    }
    root.get("name").peek().into_iter().for_each(|name| ledger.secrets().keep_public(name));
    for section in ["services", "networks", "volumes", "configs", "secrets"] {
        for (name, definition) in fields(root.get(section)) {
            ledger.secrets().keep_public(name);
            keep_below(ledger, definition, false);
        }
    }
}

fn keep_below(ledger: &Ledger, at: Cursor<'_>, is_public: bool) {
    // The URL of a build context can hold a token.
    if let Some(text) = at.peek().filter(|text| is_public && !text.contains("://")) {
        // The short form of a mount joins two paths.
        text.split(':').chain([text]).for_each(|part| ledger.secrets().keep_public(part));
    }
    if let Some(Value::List(items)) = at.node().map(|node| &node.value) {
        items.iter().for_each(|item| keep_below(ledger, item.cursor(), is_public));
    }
    for (key, field) in fields(at).filter(|(key, _)| !is_listed(FREE, key) && !key.starts_with("x-")) {
        keep_below(ledger, field, is_public || is_listed(PUBLIC, key));
    }
}

/// Unlike [`Cursor::fields`], this does not count as reading the mapping.
fn fields(at: Cursor<'_>) -> impl Iterator<Item = (&str, Cursor<'_>)> {
    let map = match at.node().map(|node| &node.value) {
        Some(Value::Map(fields)) => Some(fields),
        _ => None,
    };
    map.into_iter().flatten().map(|(key, node)| (key.as_str(), node.cursor()))
}
