//! Bitnami's charts: `redis` and `valkey`, with sentinels or without, and `redis-cluster` and `valkey-cluster`.

use super::bitnami_older::HOST_NAMES_SINCE;
use super::values::{Values, dial_service, dotted};
use crate::deployment::pods::{HookFailover, NEW_POD_MS, Pods};
use crate::deployment::release::Release;
use crate::deployment::{Deployment, Nodes};
use crate::error::Error;
use crate::redis::sides::of_sentinel;
use crate::redis::source::Line;
use serde_json::{Map, Value, json};

/// `commonConfiguration`.
const COMMON: &str = "appendonly yes\nsave \"\"";

/// The preStop hook of these releases compares names of which one is always empty, and so finds another primary at once.
const BROKEN_HOOK: [[u32; 3]; 2] = [[21, 2, 13], [23, 0, 3]];
const MOVES_NOTHING: &str =
    "the preStop hook of this release moves no role (fixed in redis 23.0.4: update the chart)";

/// Before this release the hook does not hold writes back (bitnami/charts #12598, fixed by #14133).
const PAUSES_SINCE: [u32; 3] = [17, 4, 2];
/// That hook ends when the sentinels name another primary.
const UNPAUSED_MS: u64 = 3_000;

/// The sentinel's own hook waits for a failover until so long before the grace period ends.
const HOOK_MARGIN_S: u32 = 10;

const SERVICE: &str = "a script of the sentinels points the Service of the primary to its pod";

/// Values that change more than is simulated.
const UNREAD: [(&str, &str); 8] = [
    ("/existingConfigmap", "options that the files do not show: give the redis.conf of a pod instead"),
    ("/replica/externalMaster/enabled", "the primary is elsewhere"),
    ("/replica/autoscaling/enabled", "simulated with `replica.replicaCount`"),
    ("/replica/command", "simulated as if the chart's own script started the servers"),
    ("/sentinel/externalMaster/enabled", "the first primary is elsewhere"),
    ("/sentinel/externalAccess/enabled", "clients are simulated inside of Kubernetes"),
    ("/sentinel/automateClusterRecovery", "a pod that starts asks for a failover if the primary is down"),
    ("/sentinel/args", "simulated as if the chart's own script started the sentinels"),
];

pub(super) fn deployment(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let is_standalone = values.text("/architecture").is_some_and(|text| text == "standalone");
    let mut found = match values.is_on("/sentinel/enabled") {
        true if is_standalone => {
            let help = "set `architecture: replication`, or leave out `sentinel.enabled`";
            return Err(Error::BadInput(format!(
                "{}: the chart refuses sentinels with `architecture: standalone`\n  help: {help}",
                values.path.display()
            )));
        }
        true => with_sentinels(values, release)?,
        false => without_sentinels(values, release, is_standalone)?,
    };
    values.say_unread(&mut found, &UNREAD);
    Ok(found)
}

/// Until version 13 of the chart `cluster` meant a primary with replicas.
fn replicas(values: &Values<'_>) -> Result<u32, Error> {
    let cluster = &values.values["cluster"];
    let is_older = cluster["slaveCount"].is_number() || cluster["enabled"].is_boolean();
    let default = if is_older { values.count("/cluster/slaveCount", 2)? } else { 3 };
    values.count("/replica/replicaCount", default)
}

/// The primary's own options, by both names that it has.
fn of_primary(values: &Values<'_>, option: &str) -> String {
    let newer = format!("/primary/{option}");
    if values.values.pointer(&newer).is_some() { newer } else { format!("/master/{option}") }
}

/// All nodes are simulated with the options of the primary.
fn without_sentinels(
    values: &Values<'_>,
    release: Release,
    is_standalone: bool,
) -> Result<Deployment, Error> {
    let common = values.text("/commonConfiguration").or_else(|| Some(COMMON.to_owned()));
    let own = values.text(&of_primary(values, "configuration"));
    let mut lines = values.options(&[common, values.text("/replica/configuration"), own])?;
    lines.extend(values.disabled(&of_primary(values, "disableCommands")));
    lines.extend(values.flags(&of_primary(values, "extraFlags")));
    lines.extend(values.password("/auth/password"));
    let probe = of_primary(values, "readinessProbe");
    let ready = values.ready_after_ms(&[(&*probe, [20, 5, 1])], &of_primary(values, "minReadySeconds"))?;
    let pods = Pods { primary_apart: true, ..Pods::behind_service(ready) };
    let replicas = if is_standalone { 0 } else { replicas(values)? };
    let probe = format!("{}.initialDelaySeconds", dotted(&probe));
    let found = values.unwatched(lines, release, replicas, (pods, &*probe))?;
    // What replicas lose they copy again.
    Ok(found.on_volumes(values.stays_on(&of_primary(values, "persistence/enabled"))))
}

/// `start-node.sh` includes replica.conf, then redis.conf with the common options, which so count more; master.conf is never loaded.
fn with_sentinels(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let mut lines = values.options(&[values.text("/replica/configuration")])?;
    lines.extend(values.disabled("/replica/disableCommands"));
    let common = values.text("/commonConfiguration").or_else(|| Some(COMMON.to_owned()));
    lines.extend(values.options(&[common])?);
    lines.extend(values.flags("/replica/extraFlags"));
    lines.extend(values.password("/auth/password"));
    let failover_timeout =
        if values.is_before([17, 1, 2]) && !values.chart.is_valkey { 18_000 } else { 180_000 };
    lines.extend(values.sentinels([
        ("down-after-milliseconds", "/sentinel/downAfterMilliseconds", 60_000),
        ("failover-timeout", "/sentinel/failoverTimeout", failover_timeout),
        ("parallel-syncs", "/sentinel/parallelSyncs", 1),
    ])?);
    if values.stays_on("/useHostnames") && (values.chart.is_valkey || !values.is_before(HOST_NAMES_SINCE)) {
        let names = "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes";
        lines.extend(values.options(&[Some(names.to_owned())])?);
    }
    lines.extend(of_sentinel(values.options(&[values.text("/sentinel/configuration")])?));
    let pods = hook(values)?;
    let mut found = values.watched(lines, release, replicas(values)?, (pods, "asks_sentinels"))?;
    if values.named.is_none() && !values.chart.is_valkey {
        found.assumed.push(
            "the preStop hook of redis 23.0.4 and later: from 21.2.13 to 23.0.3 it moves no role, so clients wait for the next pod. \
             `--chart redis-23.0.3` simulates that"
                .to_owned(),
        );
    }
    say_unloaded(values, &mut found);
    if values.is_on("/sentinel/masterService/enabled") || values.is_on("/sentinel/service/createMaster") {
        dial_service(&mut found, SERVICE, 2);
    }
    Ok(found.on_volumes(values.stays_on("/replica/persistence/enabled")))
}

/// `prestop-redis.sh`: the pause is longer by two seconds than the wait for the failover.
fn hook(values: &Values<'_>) -> Result<Pods, Error> {
    let grace = values.number("/sentinel/terminationGracePeriodSeconds", 30)?;
    let waits_ms = u64::from(grace.saturating_sub(HOOK_MARGIN_S)) * 1_000;
    let probes = ["/replica/readinessProbe", "/sentinel/readinessProbe"].map(|at| (at, [20, 5, 1]));
    let pods = Pods::without_hook(values.ready_after_ms(&probes, "/replica/minReadySeconds")?);
    let [first, last] = BROKEN_HOOK;
    let is_broken =
        !values.chart.is_valkey && values.named.is_some_and(|named| (first..=last).contains(&named));
    Ok(if is_broken {
        Pods { failover: HookFailover::Missed(MOVES_NOTHING), primary_back_ms: NEW_POD_MS + waits_ms, ..pods }
    } else if !values.chart.is_valkey && values.is_before(PAUSES_SINCE) {
        Pods { failover: HookFailover::Unpaused(UNPAUSED_MS), ..pods }
    } else {
        Pods { failover: HookFailover::Paused(waits_ms + 2_000), ..pods }
    })
}

/// Options that a file never reaches.
fn say_unloaded(values: &Values<'_>, found: &mut Deployment) {
    for (option, is_default) in [
        ("configuration", Value::from("")),
        ("extraFlags", json!([])),
        ("disableCommands", json!(["FLUSHDB", "FLUSHALL"])),
    ] {
        let at = of_primary(values, option);
        if values.values.pointer(&at).is_some_and(|value| *value != is_default && !value.is_null()) {
            found.warnings.push(format!(
                "{}: without effect, because no server loads it where `sentinel.enabled` is true (replica.{option} is for all)",
                dotted(&at)
            ));
        }
    }
}

/// What the charts for clusters have at the top of their values, beside `common*`; `enabled` is for the chart around them.
const OF_CLUSTERS: &str = "cluster clusterDomain containerSecurityContext defaultInitContainers diagnosticMode enabled existingSecret \
    existingSecretPasswordKey extraDeploy fullnameOverride global image kubeVersion maxUnavailable metrics minAvailable nameOverride \
    namespaceOverride networkPolicy password pdb persistence persistentVolumeClaimRetentionPolicy podDisruptionBudget podSecurityContext \
    podSecurityPolicy rbac redis service serviceAccount serviceBindings sysctlImage tls updateJob usePassword usePasswordFile \
    usePasswordFiles valkey volumePermissions";

/// `save` of redis-default.conf.
const SNAPSHOTS: &str = "save 900 1\nsave 300 10\nsave 60 10000";

pub(super) fn cluster(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let server = if values.chart.is_valkey { "valkey" } else { "redis" };
    let at = |name: &str| format!("/{server}/{name}");
    let has_log = values.text(&at("useAOFPersistence")).is_none_or(|text| text == "yes" || text == "true");
    let kept = if has_log { "appendonly yes".to_owned() } else { format!("appendonly no\n{SNAPSHOTS}") };
    let mut lines = values.options(&[Some(format!("cluster-enabled yes\n{kept}"))])?;
    let own = ["configmap", "defaultConfigOverride"].map(|name| values.text(&at(name)));
    lines.extend(values.options(&own)?);
    // A load balancer in front of each pod keeps its address.
    let is_external = values.is_on("/cluster/externalAccess/enabled");
    lines.extend(announced(values, server, is_external)?);
    let (nodes, replicas) = (values.count("/cluster/nodes", 6)?, values.count("/cluster/replicas", 1)?);
    let nodes = Nodes { primaries: nodes / (replicas + 1), replicas, ..Nodes::default() };
    let probe = at("readinessProbe");
    let pods = Pods::without_hook(values.ready_after_ms(&[(&*probe, [5, 5, 1])], "/minReadySeconds")?);
    let pods = Pods { keeps_address: is_external, ..pods };
    let mut found = Deployment { pods: Some(pods), ..Deployment::of(lines, release, Some(nodes))? };
    if is_external {
        found.assumed.push("cluster.externalAccess: nodes and clients reach each pod by its load balancer, whose address stays".to_owned());
    }
    let names = values.values.as_object().into_iter().flat_map(Map::keys);
    let is_known =
        |name: &str| name.starts_with("common") || OF_CLUSTERS.split_whitespace().any(|known| known == name);
    let unknown = names.filter(|name| !is_known(name));
    found.cannot.extend(unknown.map(|name| format!("{name} (the chart has no such value, and ignores it)")));
    Ok(found.on_volumes(values.stays_on("/persistence/enabled")))
}

/// What the images write into the configuration of each node: the address of its pod, and what variables of the environment say of names
/// (`librediscluster.sh`).
fn announced(values: &Values<'_>, server: &str, is_external: bool) -> Result<Vec<Line>, Error> {
    let variables = values.values.pointer(&format!("/{server}/extraEnvVars")).and_then(Value::as_array);
    let prefix = format!("{}_CLUSTER_", server.to_uppercase());
    let set = |variable: &str| {
        let named = |entry: &&Value| entry["name"].as_str() == Some(&format!("{prefix}{variable}"));
        variables.into_iter().flatten().find(named).and_then(|entry| entry["value"].as_str())
    };
    let option = |option: &str, value: Option<&str>| value.map(|value| format!("{option} '{value}'"));
    let options = [
        (!is_external).then(|| "cluster-announce-ip $POD_IP".to_owned()),
        option("cluster-announce-hostname", set("ANNOUNCE_HOSTNAME")),
        option("cluster-preferred-endpoint-type", set("PREFERRED_ENDPOINT_TYPE")),
    ];
    values.options(&options)
}
