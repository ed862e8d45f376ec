//! Memgraph's chart for high availability: instances, coordinators, and the flags of their processes.

use crate::deployment::known_bugs;
use crate::deployment::{Deployment, Kind};
use crate::error::Error;
use crate::sources::external;
use firedrill_engine::scenario::merge;
use firedrill_protocols::memgraph::version::Version;
use serde_json::{Map, Value, json};

const CHART: &str =
    "Memgraph's memgraph-high-availability 1.3.3, whose defaults hold for what the values leave out";

/// The release that it installs.
const INSTALLS: &str = "3.12.0";

/// Flags on which a failover depends, with their place in the scenario's system.
const USED: &[(&str, &[&str])] = &[
    ("instance-down-timeout-sec", &["settings", "instance_down_timeout_sec"]),
    ("instance-health-check-frequency-sec", &["settings", "instance_health_check_frequency_sec"]),
    ("storage-wal-file-flush-every-n-tx", &["storage-wal-file-flush-every-n-tx"]),
];

/// Beginnings of flags that decide names, ports, logs and queries.
const HARMLESS: &[&str] = &[
    "also-log",
    "audit",
    "auth",
    "bolt",
    "cluster-cert",
    "cluster-ca",
    "cluster-key",
    "coordinator-",
    "data-directory",
    "experimental",
    "init",
    "log",
    "management-port",
    "memory",
    "metrics",
    "monitoring",
    "nuraft",
    "query",
    "schema",
    "storage-automatic",
    "storage-enable",
    "storage-gc",
    "storage-parallel",
    "storage-properties",
    "storage-snapshot-interval",
    "storage-snapshot-retention",
    "telemetry",
];

/// Flags on which a failover can depend, with the value at which they change nothing.
const NEUTRAL: &[(&str, &str)] = &[
    ("storage-snapshot-on-exit", "false"),
    ("storage-wal-enabled", "true"),
    ("data-recovery-on-startup", "true"),
    ("replication-restore-state-on-startup", "true"),
    ("storage-mode", "IN_MEMORY_TRANSACTIONAL"),
];

/// Values of those that are not simulated, with what comes of them.
const HARMFUL: &[(&str, &str, &str)] = &[
    (
        "storage-wal-enabled",
        "false",
        "replication needs the log, and newer data instances do not start without it",
    ),
    ("data-recovery-on-startup", "false", "an instance that is started again has no data"),
    (
        "replication-restore-state-on-startup",
        "false",
        "an instance that is started again has forgotten its role",
    ),
    ("storage-mode", "IN_MEMORY_ANALYTICAL", "this mode has no log and no replication"),
];

/// Whether these are values of this chart: people keep only the ones that they change. No chart of the other servers names Memgraph or
/// coordinators.
pub(crate) fn is_one(values: &Value) -> bool {
    let is_name = |name: &str| {
        let name = name.to_lowercase();
        name.contains("memgraph") || ["coordinators", "externalaccessconfig"].contains(&&*name)
    };
    match values {
        Value::Object(fields) => fields.iter().any(|(name, value)| is_name(name) || is_one(value)),
        _ => false,
    }
}

/// The values as charts have them since Memgraph 3.0: before, most of them were below `memgraph`.
fn flat(values: &Value) -> Value {
    let mut flat = values["memgraph"].as_object().cloned().map_or_else(|| json!({}), Value::Object);
    merge(&mut flat, values);
    flat
}

pub(crate) fn deployment(values: &Value, named: Option<Version>) -> Result<Deployment, Error> {
    let values = &flat(values);
    if !values["memgraphConfig"].is_null() && values["coordinators"].is_null() {
        return Err(Error::BadInput(
            "these are values of the chart `memgraph`, which has no coordinators: nothing fails over by itself, and replication \
             without coordinators is not simulated\n  help: give the values of the chart memgraph-high-availability".to_owned(),
        ));
    }
    let count = |name: &str, default: usize| values[name].as_array().map_or(default, Vec::len);
    let (instances, coordinators) = (count("data", 2), count("coordinators", 3));
    let mut found = Deployment { kind: Kind::Memgraph, nodes: instances as u32, ..Deployment::default() };
    let mut system = Map::new();
    for flag in flags(values) {
        take_flag(&flag, &mut system, &mut found)?;
    }
    // Nightly builds have more behind the number.
    let tag = values["image"]["tag"].as_str().unwrap_or_default().trim_start_matches('v');
    let tag = tag.split('_').next().unwrap_or(tag);
    let version = found.memgraph_version(tag, named);
    found.pods_together = values["updateStrategy"]["type"].as_str() != Some("OnDelete");
    found.assumed.push("instances are registered in SYNC mode, as without `AS ASYNC`".to_owned());
    found.share_machines(&values["affinity"], instances, coordinators);
    system.insert("version".to_owned(), json!(version));
    system.insert("coordinators".to_owned(), json!(coordinators));
    system.insert("instances".to_owned(), json!(vec!["sync"; instances]));
    found.chart = CHART.to_owned();
    external::apply(values, release(tag), &mut system, &mut found)?;
    let timeout = system
        .get("settings")
        .and_then(|settings| settings["instance_down_timeout_sec"].as_u64())
        .unwrap_or(5);
    found.detection_ms = timeout * 1_000;
    found.summary = format!(
        "Memgraph {} with {instances} data instances and {coordinators} coordinators, down after {timeout} s",
        word(version)
    );
    found.system = json!({ "memgraph": system });
    if let Some(number) = known_bugs::number(tag) {
        known_bugs::apply(&mut found, "Memgraph", number);
    }
    Ok(found)
}

/// Writes a flag of the servers into the system, or says what becomes of it.
fn take_flag(flag: &str, system: &mut Map<String, Value>, found: &mut Deployment) -> Result<(), Error> {
    let flag = flag.trim_start_matches('-');
    let (name, value) = flag.split_once('=').unwrap_or((flag, "true"));
    // As gflags has it.
    let name = &*name.replace('_', "-");
    if name.starts_with(['–', '—']) {
        push(
            &mut found.cannot,
            format!("{name} (Memgraph reads no flag here: this dash is none of a keyboard's)"),
        );
    } else if let Some((_, place)) = USED.iter().find(|(known, _)| *known == name) {
        let value: u64 =
            value.parse().map_err(|_| Error::BadInput(format!("--{name}: `{value}` is not a number")))?;
        let (last, before) = place.split_last().expect("no place is empty");
        let mut at = system;
        for part in before {
            let inner = at.entry((*part).to_owned()).or_insert_with(|| json!({}));
            at = inner.as_object_mut().expect("made as one");
        }
        at.insert((*last).to_owned(), json!(value));
        push(&mut found.used, format!("--{name}={value}"));
    } else if HARMLESS
        .iter()
        .any(|begin| name.trim_start_matches("no").starts_with(begin) || name.starts_with(begin))
        || NEUTRAL.contains(&(name, value))
    {
        push(&mut found.ignored, name.to_owned());
    } else if let Some((.., comes)) =
        HARMFUL.iter().find(|(known, bad, _)| *known == name && value.eq_ignore_ascii_case(bad))
    {
        push(&mut found.warnings, format!("--{name}={value}: {comes}. Remove the flag"));
        push(&mut found.cannot, format!("--{name}={value}"));
        push(&mut found.not_simulated, format!("--{name}={value}"));
    } else {
        push(&mut found.cannot, format!("--{name}"));
    }
    Ok(())
}

/// The number in the tag of an image; people also write `3.12`.
fn release(tag: &str) -> Option<known_bugs::Number> {
    known_bugs::number(tag).or_else(|| known_bugs::number(&format!("{tag}.0")))
}

impl Deployment {
    /// Which pods Kubernetes puts on one machine. By default the chart only tries to keep those of the same role apart.
    fn share_machines(&mut self, affinity: &Value, instances: usize, coordinators: usize) {
        let is_on = |name: &str| affinity[name] == true || affinity[name] == "true";
        if let Some(name) = ["nodeSelection", "unique"].into_iter().find(|name| is_on(name)) {
            self.used.push(format!("affinity.{name}: a machine for each pod"));
            return;
        }
        let pairs = 1..=instances.min(coordinators);
        self.machines = pairs.map(|at| vec![format!("data-{at}"), format!("coordinator-{at}")]).collect();
        if is_on("parity") {
            self.used.push("affinity.parity: a coordinator beside each data instance".to_owned());
        } else {
            let why = "the chart does not prevent it (affinity.unique does)";
            self.assumed.push(format!("each data instance shares its node with a coordinator: {why}"));
        }
    }

    /// The release that is simulated: the one that was named, or else the nearest to the image's.
    fn memgraph_version(&mut self, tag: &str, named: Option<Version>) -> Version {
        let known = if tag.starts_with("3.13") { Version::V3_13 } else { Version::V3_12 };
        let version = named.unwrap_or(known);
        let text = word(version);
        if named.is_some() || tag.starts_with(&text) {
            self.used.push(format!("version {text}"));
        } else if release(tag).is_some() {
            self.assumed.push(format!("Memgraph {text}: {tag} is not simulated"));
        } else {
            self.assumed.push(format!(
                "Memgraph {text}: the chart installs {INSTALLS}, and the values name no `image.tag`"
            ));
        }
        version
    }
}

/// As scenarios write it.
fn word(version: Version) -> String {
    json!(version).as_str().unwrap_or_default().to_owned()
}

/// Flags of all processes, given for each or for all of a kind.
fn flags(values: &Value) -> Vec<String> {
    let of = |list: &Value| -> Vec<String> {
        let mut flags: Vec<String> = Vec::new();
        for word in list.as_array().into_iter().flatten() {
            let word = word.as_str().map_or_else(|| word.to_string(), str::to_owned);
            // A flag and its value may be two words.
            match flags.last_mut().filter(|_| !word.starts_with(['-', '–', '—'])) {
                Some(flag) => *flag = format!("{flag}={word}"),
                None => flags.push(word),
            }
        }
        flags
    };
    let each = ["data", "coordinators"].iter().flat_map(|name| values[name].as_array().into_iter().flatten());
    let mut flags: Vec<String> = each.flat_map(|process| of(&process["args"])).collect();
    flags.extend(["data", "coordinators"].iter().flat_map(|name| of(&values["commonArgs"][name])));
    flags
}

fn push(list: &mut Vec<String>, text: String) {
    if !list.contains(&text) {
        list.push(text);
    }
}
