//! Bitnami's charts: `redis` and `valkey`, with sentinels or without, and `redis-cluster` and `valkey-cluster`.

use super::bitnami_older::HOST_NAMES_SINCE;
use super::values::{Values, dial_service, dotted};
use crate::Error;
use crate::translation::deployment::known_bugs::{Number, number};
use crate::translation::deployment::pods::{HookFailover, NEW_POD_MS, Pods, parallel_start};
use crate::translation::deployment::{Deployment, Nodes};
use crate::translation::redis::directives;
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;
use crate::translation::redis::sides::of_sentinel;

/// `commonConfiguration`.
const COMMON: [&str; 2] = ["appendonly yes", "save "];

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

/// The switches whose effect is known but not simulated.
const NOT_SIMULATED: [(&str, &str); 3] = [
    ("/replica/autoscaling/enabled", "simulated with `replica.replicaCount`"),
    ("/sentinel/externalAccess/enabled", "clients are simulated inside of Kubernetes"),
    ("/sentinel/automateClusterRecovery", "a pod that starts asks for a failover if the primary is down"),
];

/// The switches of the Service that follows the primary.
const PRIMARY_SERVICE: [&str; 4] = [
    "/sentinel/masterService/enabled",
    "/sentinel/primaryService/enabled",
    "/sentinel/service/createMaster",
    "/sentinel/service/createPrimary",
];

pub(super) fn deployment(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let architecture = values.text("/architecture");
    if architecture.as_ref().is_some_and(|text| text != "standalone" && text != "replication") {
        return Err(values
            .at("/architecture")
            .error("the chart refuses this value", "write `standalone` or `replication`"));
    }
    // Old releases started sentinels only beside replicas.
    let is_single = values.has_old_names && !values.stays_on("/cluster/enabled");
    let is_standalone = is_single || architecture.is_some_and(|text| text == "standalone");
    let mut found = match values.is_on("/sentinel/enabled") && !is_single {
        true if is_standalone => {
            let help = "set `architecture: replication`, or leave out `sentinel.enabled`";
            return Err(values
                .at("/architecture")
                .error("the chart refuses sentinels with `architecture: standalone`", help));
        }
        true => with_sentinels(values, release)?,
        false => without_sentinels(values, release, is_standalone)?,
    };
    values.say_not_simulated(&mut found, &NOT_SIMULATED);
    Ok(found)
}

/// Until version 13 of the chart `cluster` meant a primary with replicas.
fn replicas(values: &Values<'_>) -> Result<u32, Error> {
    let is_older =
        values.at("/cluster/slaveCount").exists() || values.at("/cluster/enabled").switch().is_some();
    let default = if is_older { values.count("/cluster/slaveCount", 2)? } else { 3 };
    values.count("/replica/replicaCount", default)
}

/// The primary's own options, by both names that it has.
fn of_primary(values: &Values<'_>, option: &str) -> String {
    let newer = format!("/primary/{option}");
    if values.root.at(&newer).exists() { newer } else { format!("/master/{option}") }
}

/// All nodes are simulated with the options of the primary.
fn without_sentinels(
    values: &Values<'_>,
    release: Release,
    is_standalone: bool,
) -> Result<Deployment, Error> {
    let mut lines = values.options("/commonConfiguration", &COMMON)?;
    let mut of_replicas = values.options("/replica/configuration", &[])?;
    of_replicas.extend(values.flags("/replica/extraFlags")?);
    // A replica is never promoted here, so its own options do not decide what clients see.
    directives::accepted(of_replicas, release)?
        .iter()
        .for_each(|line| line.ignore("it is an option of replicas that nothing promotes"));
    values.at("/replica/disableCommands").ignore("it is an option of replicas that nothing promotes");
    lines.extend(values.options(&of_primary(values, "configuration"), &[])?);
    lines.extend(values.disabled(&of_primary(values, "disableCommands"))?);
    lines.extend(values.flags(&of_primary(values, "extraFlags"))?);
    lines.extend(values.password("/auth/password"));
    let probe = of_primary(values, "readinessProbe");
    let ready = values.ready_after_ms(&[(&*probe, [20, 5, 1])], &of_primary(values, "minReadySeconds"))?;
    let pods = Pods { primary_apart: true, ..Pods::behind_service(ready) };
    let replicas = replicas(values)? * u32::from(!is_standalone);
    let probe = format!("{}.initialDelaySeconds", dotted(&probe));
    let found = values.unwatched(lines, release, replicas, (pods, &*probe))?;
    // What replicas lose they copy again.
    Ok(found.on_volumes(values.stays_on(&of_primary(values, "persistence/enabled"))))
}

/// `start-node.sh` includes replica.conf, then redis.conf with the common options, which so count more; master.conf is never loaded.
fn with_sentinels(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let mut lines = values.options("/replica/configuration", &[])?;
    lines.extend(values.disabled("/replica/disableCommands")?);
    lines.extend(values.options("/commonConfiguration", &COMMON)?);
    lines.extend(values.flags("/replica/extraFlags")?);
    lines.extend(values.password("/auth/password"));
    let failover_timeout =
        if values.is_before([17, 1, 2]) && !values.chart.is_valkey { 18_000 } else { 180_000 };
    lines.extend(values.sentinels(
        if values.chart.is_valkey { "/sentinel/primarySet" } else { "/sentinel/masterSet" },
        &[
            ("down-after-milliseconds", "/sentinel/downAfterMilliseconds", 60_000),
            ("failover-timeout", "/sentinel/failoverTimeout", failover_timeout),
            ("parallel-syncs", "/sentinel/parallelSyncs", 1),
        ],
    )?);
    if values.stays_on("/useHostnames") && (values.chart.is_valkey || !values.is_before(HOST_NAMES_SINCE)) {
        lines.extend(["sentinel resolve-hostnames yes", "sentinel announce-hostnames yes"].map(Line::of));
    }
    lines.extend(of_sentinel(values.options("/sentinel/configuration", &[])?));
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
    if values.text("/replica/podManagementPolicy").is_some_and(|policy| policy == "Parallel") {
        found.warnings.push(parallel_start("replica.podManagementPolicy: Parallel"));
    }
    if PRIMARY_SERVICE.iter().any(|path| values.is_on(path)) {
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
    let waits = ["redis", "valkey"]
        .iter()
        .all(|server| values.stays_on(&format!("/sentinel/{server}ShutdownWaitFailover")));
    Ok(if !values.chart.is_valkey && values.named.is_some_and(has_broken_hook) {
        with_broken_hook(pods, waits_ms)
    } else if !waits {
        Pods { failover: HookFailover::Hurried(waits_ms + 2_000), ..pods }
    } else if !values.chart.is_valkey && values.is_before(PAUSES_SINCE) {
        Pods { failover: HookFailover::Unpaused(UNPAUSED_MS), ..pods }
    } else {
        Pods { failover: HookFailover::Paused(waits_ms + 2_000), ..pods }
    })
}

fn has_broken_hook(release: Number) -> bool {
    (BROKEN_HOOK[0]..=BROKEN_HOOK[1]).contains(&release)
}

fn with_broken_hook(pods: Pods, waits_ms: u64) -> Pods {
    Pods { failover: HookFailover::Missed(MOVES_NOTHING), primary_back_ms: NEW_POD_MS + waits_ms, ..pods }
}

/// Returns the pods of rendered manifests with the faults of the release that their label `helm.sh/chart` names.
pub(crate) fn with_known_faults(pods: Pods, label: &str) -> Pods {
    match label.strip_prefix("redis-").and_then(number).is_some_and(has_broken_hook) {
        true => with_broken_hook(pods, u64::from(30 - HOOK_MARGIN_S) * 1_000),
        false => pods,
    }
}

/// Accounts for the values of the primary, which has no StatefulSet of its own where there are sentinels.
fn say_unloaded(values: &Values<'_>, found: &mut Deployment) {
    for option in ["configuration", "extraFlags", "disableCommands"] {
        let path = of_primary(values, option);
        if !values.at(&path).is_empty()
            && values.list(&path).is_none_or(|list| list != ["FLUSHDB", "FLUSHALL"])
        {
            found.warnings.push(format!(
                "{}: without effect, because no server loads it where `sentinel.enabled` is true (replica.{option} is for all)",
                dotted(&path)
            ));
        }
    }
    for name in ["master", "primary"] {
        values
            .root
            .get(name)
            .ignore("with sentinels, the chart builds all pods from the values of `replica`");
    }
}

/// `save` of redis-default.conf.
const SNAPSHOTS: [&str; 3] = ["save 900 1", "save 300 10", "save 60 10000"];

pub(super) fn cluster(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let server = if values.chart.is_valkey { "valkey" } else { "redis" };
    let at = |name: &str| format!("/{server}/{name}");
    let has_log = values.text(&at("useAOFPersistence")).is_none_or(|text| text == "yes" || text == "true");
    // The image changes its default file, and then includes `configmap`.
    let mut lines = values.options(&at("defaultConfigOverride"), if has_log { &[] } else { &SNAPSHOTS })?;
    lines
        .extract_if(.., |line| ["bind", "protected-mode"].contains(&&*line[0]))
        .for_each(|line| line.ignore("the image replaces it"));
    lines.extend(
        ["cluster-enabled yes", if has_log { "appendonly yes" } else { "appendonly no" }].map(Line::of),
    );
    lines.extend(values.options(&at("configmap"), &[])?);
    // A load balancer in front of each pod keeps its address.
    let is_external = values.is_on("/cluster/externalAccess/enabled");
    lines.extend(announced(values, server, is_external)?);
    let (nodes, replicas) = (values.count("/cluster/nodes", 6)?, values.count("/cluster/replicas", 1)?);
    let nodes = Nodes::of_cluster(nodes / (replicas + 1), nodes);
    let probe = at("readinessProbe");
    let pods = Pods::without_hook(values.ready_after_ms(&[(&*probe, [5, 5, 1])], "/minReadySeconds")?);
    let pods = Pods { keeps_address: is_external, ..pods };
    let mut found = Deployment { pods: Some(pods), ..Deployment::of(lines, release, Some(nodes))? };
    if is_external {
        found.assumed.push("cluster.externalAccess: nodes and clients reach each pod by its load balancer, whose address stays".to_owned());
    }
    found.start_script =
        Some("the image's start script, which writes the new addresses into nodes.conf".to_owned());
    Ok(found.on_volumes(values.stays_on("/persistence/enabled")))
}

/// What the images write into the configuration of each node: the address of its pod, and what variables of the environment say of names
/// (`librediscluster.sh`).
fn announced(values: &Values<'_>, server: &str, is_external: bool) -> Result<Vec<Line>, Error> {
    let prefix = format!("{}_CLUSTER_", server.to_uppercase());
    let mut lines = Vec::from_iter((!is_external).then(|| Line::of("cluster-announce-ip $POD_IP")));
    for variable in values.at(&format!("/{server}/extraEnvVars")).items() {
        let name = variable.get("name").peek().and_then(|name| name.strip_prefix(&prefix));
        let option = match name {
            Some("ANNOUNCE_HOSTNAME") => "cluster-announce-hostname",
            Some("PREFERRED_ENDPOINT_TYPE") => "cluster-preferred-endpoint-type",
            _ => continue,
        };
        variable.get("name").mark_used();
        lines.extend(values.option(option, variable.get("value"))?);
    }
    Ok(lines)
}
