//! Tells the servers of a system apart from the shells and tools that run beside them, and finds their releases.

use super::SystemConfig;
use firedrill_checkers::record::programs::Programs;
use firedrill_deployments::installed::{Installed, release_in};
use std::collections::BTreeMap;
use std::path::Path;

/// The programs of well-known servers, each with its product and the flag that prints its release. Other programs are
/// never asked, because one that ignores the flag would start to serve.
const KNOWN: [(&str, &str, &str); 12] = [
    ("patroni", "Patroni", "--version"),
    ("postgres", "PostgreSQL", "--version"),
    ("pgbouncer", "PgBouncer", "--version"),
    ("mysqld", "MySQL", "--version"),
    ("mariadbd", "MariaDB", "--version"),
    ("mongod", "MongoDB", "--version"),
    ("redis-server", "Redis", "--version"),
    ("valkey-server", "Valkey", "--version"),
    ("nats-server", "NATS", "--version"),
    ("etcd", "etcd", "--version"),
    ("consul", "Consul", "--version"),
    ("haproxy", "HAProxy", "-v"),
];

/// The product of the first well-known server that a command line names.
pub fn product_in(command: &str) -> Option<&'static str> {
    let words = command.split(|c: char| c.is_whitespace() || ";&|\"'".contains(c));
    // `postgres` is also the usual name of a user and of a folder, so Patroni comes first.
    let named = |program: &str| words.clone().any(|word| word.rsplit('/').next() == Some(program));
    KNOWN.iter().find(|(program, ..)| named(program)).map(|(_, product, _)| *product)
}

/// The programs that the system names, and then the well-known servers in the search path.
fn candidates(system: &SystemConfig) -> Vec<Installed> {
    let named = match system {
        SystemConfig::Programs(config) => config.installed().unwrap_or_default(),
        other => {
            let names = other.program().map(str::to_owned).into_iter().chain(other.companions());
            names.filter_map(|name| Installed::find(&name)).collect()
        }
    };
    named.into_iter().chain(KNOWN.iter().filter_map(|(program, ..)| Installed::find(program))).collect()
}

/// The file that a run loads for a program. It has another name if the program is a link.
fn file_of(program: &Installed) -> Option<String> {
    Some(Path::new(&program.path()).canonicalize().ok()?.to_string_lossy().into_owned())
}

/// The names of the servers that a system may start on this machine, by the files that a run would load for them.
pub fn files(system: &SystemConfig) -> BTreeMap<String, String> {
    let named = |program: &Installed| Some((file_of(program)?, program.name().to_owned()));
    candidates(system).iter().rev().filter_map(named).collect()
}

/// Adds the well-known servers that ran to the name of the software, as in `Patroni 3.0.2 with PostgreSQL 15.4 and
/// etcd 3.4.23`. The other systems name all their servers already.
#[doc(hidden)]
pub fn add_releases(system: &SystemConfig, programs: &mut Programs) {
    let SystemConfig::Programs(config) = system else { return };
    if programs.software.is_empty() {
        return;
    }
    let loaded = &programs.fingerprints.files;
    let by_path = loaded.keys().filter_map(|path| Installed::find(path));
    let candidates: Vec<Installed> = candidates(system).into_iter().chain(by_path).collect();
    // A run records no scripts, so one counts if the description needs it.
    let has_run = |program: &Installed| match program.is_compiled() {
        true => file_of(program).is_some_and(|file| loaded.contains_key(&file)),
        false => config.needs.contains_key(program.name()),
    };
    let mut others = Vec::new();
    for (name, product, flag) in KNOWN {
        let Some(program) = candidates.iter().find(|it| it.name() == name && has_run(it)) else { continue };
        // MariaDB installs `mysqld` as a link to its own server.
        if name == "mysqld" && file_of(program).is_some_and(|file| file.ends_with("/mariadbd")) {
            continue;
        }
        let is_main = [name, product].iter().any(|name| {
            programs.software.split(' ').next().is_some_and(|first| first.eq_ignore_ascii_case(name))
        });
        if is_main && release_in(&programs.software).is_some() {
            continue;
        }
        let output = Installed::output_of(std::slice::from_ref(program), program.command([flag]));
        let release = output.as_deref().ok().and_then(release_in).unwrap_or("of an unknown release");
        match is_main {
            true => programs.software += &format!(" {release}"),
            false => others.push(format!("{product} {release}")),
        }
    }
    if !others.is_empty() {
        programs.software += &format!(" with {}", firedrill_reports::cover::listed(&others));
    }
}

/// Whether a run of this system can tell which node is the primary, and therefore whether a failover took place.
pub fn show_failovers(system: &SystemConfig) -> bool {
    match system {
        SystemConfig::Programs(config) => config.recognises_primary(),
        SystemConfig::Kubernetes(_) => true,
        SystemConfig::Compose(config) => config.has_primary,
        _ => true,
    }
}
