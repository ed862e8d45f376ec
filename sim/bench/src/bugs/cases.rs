//! Lists the known bugs, each as a plain system with the bug and the same system without it. No case has a fault or a setting of the
//! bug's own scenario.

use crate::Error;
use firedrill_engine::backends::Backend;
use firedrill_engine::gallery::DEPLOYMENT;
use firedrill_engine::scenario::{Loaded, load_at};
use firedrill_search::Subject;
use serde_json::{Value, json};
use std::path::Path;

const OF_SENTINELS: [&str; 11] = [
    "steady_timer",
    "forgets_peers_on_switch",
    "converts_at_once",
    "repoints_promoted_on_timeout",
    "votes_without_lockout",
    "counts_replaced_sentinels",
    "denies_unresolved",
    "repeats_unresolved",
    "aborts_hand_overs",
    "votes_before_saving",
    "votes_twice",
];

/// The name, the folder in the gallery, the program, the affected release, the fixed one, and the rule that the bug breaks.
/// `debian` is the installed release.
#[rustfmt::skip]
const OF_PROGRAMS: [[&str; 6]; 11] = [
    ["pause-outlives-the-failover", "cluster", "redis-server", "redis-6.2.6", "redis-7.0.0", "switchover"],
    ["epoch-guards-a-slot-that-left", "cluster", "redis-server", "redis-7.0.12", "debian", "failover"],
    ["replaced-sentinels-count", "sentinel", "redis-server", "redis-6.2.6", "debian", "failover"],
    ["unresolved-primary-is-denied", "sentinel", "redis-server", "redis-6.2.6", "redis-7.0.0", "failover"],
    ["unresolved-primary-breaks-replicas", "sentinel", "redis-server", "redis-7.0.4", "redis-7.0.10", "expectation"],
    ["paused-replica-skips-writes", "museum/redis", "redis-server", "redis-6.2.5", "redis-6.2.6", "divergence"],
    ["orphan-keeps-the-replica-waiting", "museum/redis", "redis-server", "redis-7.0.4", "redis-7.0.10", "divergence"],
    ["single-member-answers-before-its-log", "etcd", "etcd", "etcd-3.4.16", "debian", "lost_writes"],
    ["watcher-of-the-future-panics", "etcd", "etcd", "etcd-3.2.20", "etcd-3.2.21", "crash"],
    ["standby-holds-half-a-record", "museum/postgresql", "postgres", "postgresql-13.3", "postgresql-13.5", "divergence"],
    ["stale-primary-leads-again", "patroni", "patroni", "debian", "patroni-4", "lost_writes"],
];

pub(super) struct Case {
    pub name: String,
    folder: &'static str,
    backend: Backend,
    /// The values of `system`, with the bug and without it.
    systems: [Value; 2],
    /// Two releases differ in more than one fix, so a finding must break this rule.
    pub rule: &'static str,
    /// A word that the faults of a finding must have, where two bugs share their releases.
    pub sign: &'static str,
}

pub(super) fn of_models() -> Vec<Case> {
    let case = |folder, quirk: &str, settings: Value| Case {
        name: format!("{folder}/{quirk}"),
        folder,
        backend: Backend::Kernel,
        systems: [json!({ folder: settings }), json!({ folder: {} })],
        sign: "",
        rule: "",
    };
    let mut cases =
        Vec::from(OF_SENTINELS.map(|quirk| case("sentinel", quirk, json!({ "quirks": [quirk] }))));
    let of_data = "offset_excludes_pings";
    cases.push(case("sentinel", of_data, json!({ "data": { "quirks": [of_data] } })));
    let of_clusters = json!(firedrill_protocols::cluster::quirks::Quirks::default());
    let quirks = of_clusters.as_object().into_iter().flat_map(|quirks| quirks.keys());
    cases.extend(quirks.map(|quirk| case("cluster", quirk, json!({ "quirks": { quirk: true } }))));
    cases
}

pub(super) fn of_programs(servers: &Path) -> Vec<Case> {
    let case = |[name, folder, program, affected, fixed, rule]: [&'static str; 6]| {
        let system = |release: &str| {
            let run = servers
                .join(if release == "debian" { "/usr" } else { release })
                .join("bin")
                .join(program)
                .display()
                .to_string();
            match folder {
                "sentinel" | "cluster" => json!({ folder: { "run": run } }),
                // The gateway of this release has another path.
                _ if release.starts_with("etcd-3.2") => {
                    json!({ "from": DEPLOYMENT, "programs": { "run": run, "client": { "environment": { "API": "v3alpha" } } } })
                }
                _ => json!({ "from": DEPLOYMENT, "programs": { "run": run } }),
            }
        };
        let sign = match name {
            "replaced-sentinels-count" => "wiped",
            "unresolved-primary-is-denied" => "name",
            _ => "",
        };
        Case {
            name: format!("{}/{name}", folder.trim_start_matches("museum/")),
            folder,
            backend: Backend::Binary,
            systems: [affected, fixed].map(system),
            sign,
            rule,
        }
    };
    OF_PROGRAMS.map(case).into()
}

impl Case {
    pub fn subject(&self, is_fixed: bool, gallery: &Path) -> Result<Subject, Error> {
        let text = json!({ "name": self.name, "system": self.systems[usize::from(is_fixed)] }).to_string();
        let loaded: Loaded = load_at(&text, &gallery.join(self.folder).join("plain.json"))?;
        self.backend.supports(&loaded.scenario).map_err(Error::BadInput)?;
        Ok(Subject::new(&loaded, self.backend, gallery)?)
    }
}
