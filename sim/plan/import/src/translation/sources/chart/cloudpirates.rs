//! CloudPirates' charts `redis` and `valkey`: single servers, replication with sentinels or without, and clusters.

use super::values::{Values, dial_service, lead_to_pods};
use crate::Error;
use crate::translation::deployment::known_bugs::Number;
use crate::translation::deployment::pods::{ASKS_IN_VAIN, HookFailover, NEW_POD_MS, NO_HOOK, Pods};
use crate::translation::deployment::{Deployment, Nodes};
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;
use crate::translation::sources::haproxy;
use serde_json::json;

const SERVICE: &str =
    "a pod of the chart asks a sentinel each `checkInterval` for the primary, and points a Service to it";

/// How long the pause of the hook lasts.
const PAUSE_MS: u64 = 22_000;

/// The first releases of the charts with a preStop hook, and those whose servers get SIGTERM.
const HOOK_SINCE: [Number; 2] = [[0, 20, 0], [0, 24, 0]];
const SIGTERM_SINCE: [Number; 2] = [[0, 34, 10], [0, 24, 1]];

/// The first release of the chart `redis` that gives every pod a `masterauth` (CloudPirates-io/helm-charts #751).
const MASTERAUTH_SINCE: Number = [0, 17, 5];
const LACKS_MASTERAUTH: &str = "before 0.17.5 the chart writes no masterauth for the first primary, so after a failover that pod cannot \
    follow the new primary (NOAUTH). Update the chart";

const NOT_SIMULATED: [(&str, &str); 1] =
    [("/cluster/externalAccess/enabled", "clients are simulated inside of Kubernetes")];

pub(super) fn deployment(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let is_kept = values.stays_on("/persistence/enabled");
    let mut lines = options(values, is_kept)?;
    lines.extend(values.password("/auth/password"));
    let pods = values.count("/replicaCount", 3)?;
    let period = if values.chart.is_valkey { 5 } else { 10 };
    let ready = values.ready_after_ms(&[("/readinessProbe", [5, period, 1])], "/minReadySeconds")?;
    let service = (Pods::behind_service(ready), "readinessProbe.initialDelaySeconds");
    let mut found = match values.text("/architecture").as_deref() {
        Some("cluster") => cluster(values, lines, release, (pods, ready)),
        Some("replication") if values.is_on("/sentinel/enabled") => {
            watched(values, lines, release, (pods, ready))
        }
        Some("replication") => values.unwatched(lines, release, pods.saturating_sub(1), service),
        None | Some("standalone") => values.unwatched(lines, release, 0, service),
        Some(_) => Err(values.at("/architecture").error(
            "the charts that we know have no such architecture",
            "write `standalone`, `replication` or `cluster`; for another chart, give the output of `helm template`",
        )),
    }?;
    values.say_not_simulated(&mut found, &NOT_SIMULATED);
    Ok(found.on_volumes(is_kept))
}

/// Options of the servers; the last ones count.
fn options(values: &Values<'_>, is_kept: bool) -> Result<Vec<Line>, Error> {
    if values.chart.is_valkey {
        let option = |name: &str, path: &str, default: &str| match values.at(path).exists() {
            true => values.option(name, values.at(path)),
            false => Ok(vec![Line::of(&format!("{name} {default}"))]),
        };
        let mut lines = option("save", "/config/save", "900 1 300 10 60 10000")?;
        if values.is_on("/config/maxMemory") {
            lines.extend(option("maxmemory", "/config/maxMemory", "0")?);
            lines.extend(option("maxmemory-policy", "/config/maxMemoryPolicy", "allkeys-lru")?);
        }
        lines.extend(values.options("/config/extraConfig", &[])?);
        return Ok(lines);
    }
    let mut lines = values.options("/config/content", &[])?;
    lines.extend((!is_kept).then(|| Line::of("save ")));
    lines.extend(values.options("/extraConfig", &[])?);
    lines.extend(values.flags("/extraFlags")?);
    Ok(lines)
}

fn cluster(
    values: &Values<'_>,
    mut lines: Vec<Line>,
    release: Release,
    (pods, ready): (u32, u64),
) -> Result<Deployment, Error> {
    let timeout = values.number("/cluster/config/nodeTimeout", 15_000)?;
    let covers = if values.stays_on("/cluster/config/requireFullCoverage") { "yes" } else { "no" };
    let names = if values.stays_on("/cluster/announceHostnames") {
        "cluster-announce-hostname $HOSTNAME\ncluster-preferred-endpoint-type hostname"
    } else {
        "cluster-announce-ip $MY_IP"
    };
    let own = format!(
        "cluster-enabled yes\nappendonly yes\ncluster-node-timeout {timeout}\ncluster-require-full-coverage {covers}\n{names}"
    );
    // The chart writes its own options first, so those of the user count.
    lines.splice(..0, own.lines().map(Line::of));
    values.at("/sentinel").ignore("a cluster has no sentinels");
    let replicas = values.count("/clusterReplicaCount", 0)?;
    let nodes = Nodes::of_cluster(pods / (replicas + 1), pods);
    let pods = Some(Pods::without_hook(ready));
    let start_script = Some("the chart's job that repairs the cluster".to_owned());
    Ok(Deployment { pods, start_script, ..Deployment::of(lines, release, Some(nodes))? })
}

fn watched(
    values: &Values<'_>,
    mut lines: Vec<Line>,
    release: Release,
    (count, ready): (u32, u64),
) -> Result<Deployment, Error> {
    lines.extend(values.sentinels(
        "/sentinel/masterName",
        &[
            ("down-after-milliseconds", "/sentinel/downAfterMilliseconds", 1_500),
            ("failover-timeout", "/sentinel/failoverTimeout", 15_000),
            ("parallel-syncs", "/sentinel/parallelSyncs", 1),
        ],
    )?);
    if values.stays_on("/sentinel/config/announceHostnames") {
        lines.extend(["sentinel resolve-hostnames yes", "sentinel announce-hostnames yes"].map(Line::of));
    }
    let ready =
        ready.max(values.ready_after_ms(&[("/sentinel/readinessProbe", [5, 10, 1])], "/minReadySeconds")?);
    let pods = hook(values, ready)?;
    let mut found = values.watched(lines, release, count, (pods, "asks_sentinels_in_new_pods"))?;
    if values.named.is_none() {
        let (name, first) = if values.chart.is_valkey { ("valkey", "0.24.1") } else { ("redis", "0.34.10") };
        found.assumed.push(format!(
            "the preStop hook and the SIGTERM of {name} {first} and later: before, pods with the primary are killed (`--chart {name}-0.19.0` \
             simulates that)"
        ));
    }
    if !values.chart.is_valkey && values.is_before(MASTERAUTH_SINCE) && values.stays_on("/auth/enabled") {
        found.warnings.push(LACKS_MASTERAUTH.to_owned());
    }
    if values.is_on("/sentinel/masterService/enabled") {
        dial_service(
            &mut found,
            SERVICE,
            u64::from(values.number("/sentinel/masterService/checkInterval", 60)?),
        );
    }
    if values.is_on("/sentinel/masterProxy/enabled") {
        proxy(values, &mut found)?;
    }
    Ok(found)
}

/// `prestop-configmap.yaml`: the containers of both server and sentinel wait for the failover.
fn hook(values: &Values<'_>, ready: u64) -> Result<Pods, Error> {
    let of_chart = |since: [Number; 2]| values.is_before(since[usize::from(values.chart.is_valkey)]);
    let grace = u64::from(values.number("/terminationGracePeriodSeconds", 30)?) * 1_000;
    let waits = ["/sentinel/redisShutdownWaitFailover", "/sentinel/valkeyShutdownWaitFailover"];
    let (waits, has_hook) =
        (waits.map(|path| values.stays_on(path)), values.stays_on("/sentinel/preStop/enabled"));
    let failover = if of_chart(HOOK_SINCE) {
        HookFailover::Killed(grace)
    } else if waits.contains(&false) {
        HookFailover::Missed(NO_HOOK)
    } else if !has_hook {
        HookFailover::Missed(ASKS_IN_VAIN)
    } else {
        HookFailover::Paused(PAUSE_MS)
    };
    let pods = Pods { failover, ..Pods::without_hook(ready) };
    // The shell around the sentinel of the chart for Redis ignores SIGTERM, so each pod ends with its grace period.
    let is_slow = !values.chart.is_valkey || of_chart(SIGTERM_SINCE);
    Ok(match failover {
        HookFailover::Killed(_) => Pods { back_ms: grace + NEW_POD_MS, ..pods },
        _ if is_slow => Pods {
            back_ms: grace + NEW_POD_MS,
            primary_back_ms: (grace + NEW_POD_MS).saturating_sub(failover.lasts_ms()),
            ..pods
        },
        _ => pods,
    })
}

/// HAProxy in each pod, which asks the servers for their role.
fn proxy(values: &Values<'_>, found: &mut Deployment) -> Result<(), Error> {
    let inter = values.text("/sentinel/masterProxy/checkInterval").unwrap_or_else(|| "1s".to_owned());
    let inter = haproxy::time(&inter).unwrap_or(inter);
    found.used.push(format!("sentinel.masterProxy: checkInterval {inter}"));
    found.assumed.push("clients connect to `sentinel.masterProxy`, and to no sentinel".to_owned());
    found.system["sentinel"]["proxy"] = json!({ "haproxy": {
        "inter": inter,
        "fall": values.number("/sentinel/masterProxy/checkFall", 2)?,
        "rise": values.number("/sentinel/masterProxy/checkRise", 2)?,
        "timeout connect": "2s",
        "timeout client": "30s",
        "timeout server": "30s",
    }});
    haproxy::keep_connections(found);
    lead_to_pods(found);
    Ok(())
}
