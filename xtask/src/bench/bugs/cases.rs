//! Lists the known bugs, each as a plain system with the bug and the same system without it. No case has a fault or a setting of the
//! bug's own scenario.

use crate::bench::Error;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::backends::Backend;
use firedrill_engine::scenario::{Loaded, load_at, merge};
use firedrill_gallery::DEPLOYMENT;
use firedrill_search::Subject;
use regex_lite::Regex;
use serde::Deserialize;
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
    folder: String,
    backend: Backend,
    /// The values of `system`, with the bug and without it.
    affected: Value,
    fixed: Value,
    /// Two releases differ in more than one fix, so a finding must break one of these rules, if there are any.
    pub rules: Vec<String>,
    /// A line that the log of a finding must have.
    pub log: Option<Regex>,
    pub has_fix: bool,
    /// A text that one of its faults or settings must have, where several bugs share their releases.
    pub needs: Option<Regex>,
    /// A text that none of them may have when the finding is shrunk.
    pub excludes: Option<Regex>,
}

pub(super) fn of_models() -> Vec<Case> {
    let case = |folder: &str, quirk: &str, settings: Value| Case {
        name: format!("{folder}/{quirk}"),
        folder: folder.to_owned(),
        backend: Backend::Kernel,
        affected: json!({ folder: settings }),
        fixed: json!({ folder: {} }),
        needs: None,
        excludes: None,
        rules: Vec::new(),
        log: None,
        has_fix: true,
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
            // The gateway of this release has another path.
            let old_gateway = json!({ "programs": { "client": { "environment": { "API": "v3alpha" } } } });
            system_of(
                servers,
                [folder, program, release],
                if release.starts_with("etcd-3.2") { &old_gateway } else { &Value::Null },
            )
        };
        let needs = match name {
            "replaced-sentinels-count" => Regex::new("wiped").ok(),
            "unresolved-primary-is-denied" => Regex::new("name").ok(),
            _ => None,
        };
        Case {
            name: format!("{}/{name}", folder.trim_start_matches("museum/")),
            folder: folder.to_owned(),
            backend: Backend::Binary,
            affected: system(affected),
            fixed: system(fixed),
            needs,
            excludes: None,
            rules: with_not_whole(vec![rule.to_owned()]),
            log: None,
            has_fix: true,
        }
    };
    OF_PROGRAMS.map(case).into()
}

fn system_of(servers: &Path, [folder, program, release]: [&str; 3], patch: &Value) -> Value {
    let run = servers.join(if release == "debian" { "/usr" } else { release }).join("bin").join(program);
    let mut system = match folder {
        "sentinel" | "cluster" => json!({ folder: { "run": run } }),
        _ if release == "debian" => json!({ "from": DEPLOYMENT, "programs": {} }),
        _ => json!({ "from": DEPLOYMENT, "programs": { "run": run } }),
    };
    patch.as_object().into_iter().for_each(|_| merge(&mut system, patch));
    system
}

/// The recovery check often sees a member that stays behind, or that cannot take over, before the clients do.
fn with_not_whole(mut rules: Vec<String>) -> Vec<String> {
    let is_seen =
        |rule: &String| ["divergence", "no_recovery", "failover", "expectation"].contains(&rule.as_str());
    rules.extend(rules.iter().any(is_seen).then(|| "not_whole".to_owned()));
    rules
}

/// The file `bug.json`, which the README of `xtask/bench/bugs` explains.
#[derive(Deserialize)]
struct Bug {
    deployment: String,
    program: String,
    affected: String,
    fixed: Option<String>,
    rules: Vec<String>,
    sign: Option<String>,
    needs: Option<String>,
    excludes: Option<String>,
    #[serde(default)]
    patch: Value,
}

/// Reads a folder that has one folder for each bug.
pub(super) fn of_folder(bugs: &Path, servers: &Path) -> Result<Vec<Case>, Error> {
    let wrong = |path: &Path, why: String| Error::BadInput(format!("{}: {why}", path.display()));
    let entries = bugs.read_dir().map_err(|why| wrong(bugs, why.to_string()))?;
    let mut files = Vec::from_iter(
        entries.flatten().map(|entry| entry.path().join("bug.json")).filter(|it| it.is_file()),
    );
    files.compact_sort();
    let case = |file: &Path| -> Result<Case, String> {
        let bug: Bug = serde_json::from_slice(&std::fs::read(file).map_err(|why| why.to_string())?)
            .map_err(|why| why.to_string())?;
        let pattern = |text: &Option<String>| {
            text.as_deref().map(Regex::new).transpose().map_err(|why| why.to_string())
        };
        let system = |release: &str| system_of(servers, [&bug.deployment, &bug.program, release], &bug.patch);
        Ok(Case {
            name: file.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy().into_owned(),
            backend: Backend::Binary,
            affected: system(&bug.affected),
            fixed: system(bug.fixed.as_ref().unwrap_or(&bug.affected)),
            rules: with_not_whole(bug.rules),
            log: pattern(&bug.sign)?,
            has_fix: bug.fixed.is_some(),
            folder: bug.deployment,
            needs: pattern(&bug.needs)?,
            excludes: pattern(&bug.excludes)?,
        })
    };
    match files.is_empty() {
        true => Err(wrong(bugs, "no folder in it has a bug.json".to_owned())),
        false => files.iter().map(|file| case(file).map_err(|why| wrong(file, why))).collect(),
    }
}

impl Case {
    pub fn is_real(&self) -> bool {
        self.backend == Backend::Binary
    }

    pub fn affected_subject(&self, gallery: &Path) -> Result<Subject, Error> {
        self.subject(&self.affected, gallery)
    }

    pub fn fixed_subject(&self, gallery: &Path) -> Result<Subject, Error> {
        self.subject(&self.fixed, gallery)
    }

    fn subject(&self, system: &Value, gallery: &Path) -> Result<Subject, Error> {
        let text = json!({ "name": self.name, "system": system }).to_string();
        let loaded: Loaded = load_at(&text, &gallery.join(&self.folder).join("plain.json"))?;
        self.backend.check_support(&loaded.scenario).map_err(|why| Error::BadInput(why.to_string()))?;
        Ok(Subject::new(&loaded, self.backend, gallery)?)
    }
}
