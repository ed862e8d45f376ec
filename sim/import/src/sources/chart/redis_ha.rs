//! DandyDeveloper's chart redis-ha, whose options stand in mappings.

use super::values::Values;
use crate::deployment::Deployment;
use crate::deployment::pods::{HookFailover, NEW_POD_MS, Pods};
use crate::deployment::release::Release;
use crate::error::Error;
use crate::redis::sides::of_sentinel;
use crate::redis::source::Line;
use crate::sources::haproxy;
use firedrill_reports::text::plural;
use serde_json::{Map, Value, json};

/// `trigger-failover-if-master.sh` asks the sentinel of its own pod. Kubernetes ends all containers of a pod together, and only a hook of
/// its own keeps the sentinel there (issues 207 and 375 of the charts).
const ASKS_IN_VAIN: &str =
    "the preStop hook moves no role, because the sentinel that it asks ends at the same time";

/// Until that hook sees its own server as a replica, which a sentinel makes of it some ten seconds after the failover.
const HOOK_MS: u64 = 12_000;

/// `find_master` of `config-init.sh` pings the primary that the sentinels name three times: at once, 4 s later and 5 s after that. If another
/// one was promoted meanwhile, it writes the address that it had first into the server's file, which is the pod's own.
const LAST_PING_MS: u64 = 9_000;

/// After another 6 s it asks for a failover itself.
const FORCED_MS: u64 = 15_000;

/// From +sdown to the promotion.
const PROMOTION_MS: u64 = 1_500;

/// The container `split-brain-fix` looks each `interval`, again after `retryInterval`, and then restarts a server that follows a wrong one.
const FIXED_MS: [(&str, u32); 2] =
    [("/splitBrainDetection/interval", 60), ("/splitBrainDetection/retryInterval", 10)];

pub(super) fn deployment(values: &Values<'_>, release: Release) -> Result<Deployment, Error> {
    let mut lines = servers(values)?;
    lines.extend(sentinels(values)?);
    let probes = [("/redis/readinessProbe", [30, 15, 1]), ("/sentinel/readinessProbe", [30, 15, 3])];
    let waits = values.values.pointer("/sentinel/lifecycle/preStop").is_some();
    let pods = Pods {
        failover: if waits { HookFailover::Unpaused(HOOK_MS) } else { HookFailover::Missed(ASKS_IN_VAIN) },
        // `redis-ha-announce-service.yaml`.
        keeps_address: true,
        ..Pods::without_hook(values.ready_after_ms(&probes, "/redis/minReadySeconds")?)
    };
    let count = values.count("/replicas", 3)?;
    let mut found = values.watched(lines, release, count, (pods, "asks_sentinels"))?;
    if !waits {
        found.pods = Some(after_the_loss(values, pods, found.detection_ms)?);
    }
    if values.is_on("/haproxy/enabled") {
        proxy(values, &mut found)?;
    }
    let is_kept = values.stays_on("/persistentVolume/enabled") || values.text("/hostPath/path").is_some();
    Ok(found.on_volumes(is_kept))
}

/// How the pod comes back that had the primary: the sentinels first notice its end, or it asks for a failover.
fn after_the_loss(values: &Values<'_>, pods: Pods, detection: u64) -> Result<Pods, Error> {
    if detection + PROMOTION_MS >= NEW_POD_MS + LAST_PING_MS {
        return Ok(Pods { primary_back_ms: NEW_POD_MS + FORCED_MS, ..pods });
    }
    let mut fixed = 0;
    for (pointer, default) in FIXED_MS {
        fixed += u64::from(values.number(pointer, default)?) * 1_000;
    }
    Ok(Pods { primary_back_ms: NEW_POD_MS + LAST_PING_MS, follows_itself_ms: Some(fixed), ..pods })
}

fn servers(values: &Values<'_>) -> Result<Vec<Line>, Error> {
    let custom = values.text("/redis/customConfig");
    if custom.is_some() {
        return values.options(&[custom]);
    }
    let defaults = "save 900 1\nmin-replicas-to-write 1\nmin-replicas-max-lag 5";
    let mut lines = values.options(&[Some(defaults.to_owned())])?;
    let own = values.values.pointer("/redis/config").and_then(Value::as_object);
    for name in own.into_iter().flat_map(Map::keys) {
        let at = format!("/redis/config/{name}");
        let given = values.list(&at).or_else(|| values.text(&at).map(|value| vec![value]));
        lines.retain(|Line(words)| words[0] != *name);
        for value in given.unwrap_or_else(|| vec![String::new()]) {
            let value = if value.is_empty() { "''" } else { &value };
            lines.extend(values.options(&[Some(format!("{name} {value}"))])?);
        }
    }
    lines.extend(values.disabled("/redis/disableCommands"));
    Ok(lines)
}

fn sentinels(values: &Values<'_>) -> Result<Vec<Line>, Error> {
    let custom = values.text("/sentinel/customConfig").filter(|custom| !custom.is_empty());
    if custom.is_none() {
        return values.sentinels([
            ("down-after-milliseconds", "/sentinel/config/down-after-milliseconds", 10_000),
            ("failover-timeout", "/sentinel/config/failover-timeout", 180_000),
            ("parallel-syncs", "/sentinel/config/parallel-syncs", 5),
        ]);
    }
    // The start script adds the line that names the primary.
    let quorum = values.number("/sentinel/quorum", 2)?;
    let group = values.text("/redis/masterGroupName").unwrap_or_else(|| "mymaster".to_owned());
    values.options(&[Some(format!("sentinel monitor {group} chart 6379 {quorum}")), custom]).map(of_sentinel)
}

/// HAProxy between clients and servers, as `config-haproxy.cfg` has it.
fn proxy(values: &Values<'_>, found: &mut Deployment) -> Result<(), Error> {
    let time = |pointer: &str, default: &str| {
        let text = values.text(pointer).unwrap_or_else(|| default.to_owned());
        haproxy::time(&text).unwrap_or(text)
    };
    let (inter, fall) = (time("/haproxy/checkInterval", "1s"), values.number("/haproxy/checkFall", 1)?);
    let pods = plural(values.count("/haproxy/replicas", 3)?.into(), "pod");
    found.cannot.push(format!("haproxy.replicas ({pods}: one proxy is simulated, and no drill ends it)"));
    found.used.push(format!("haproxy: checkInterval {inter}, checkFall {fall}"));
    found.cannot.push(
        "haproxy asking sentinels too, which decides where two nodes call themselves primary".to_owned(),
    );
    found.system["sentinel"]["proxy"] = json!({ "haproxy": {
        "inter": inter,
        "fall": fall,
        "rise": 1,
        "timeout check": time("/haproxy/timeout/check", "2s"),
        "timeout connect": time("/haproxy/timeout/connect", "4s"),
        "timeout client": time("/haproxy/timeout/client", "330s"),
        "timeout server": time("/haproxy/timeout/server", "330s"),
    }});
    haproxy::keep_connections(found);
    Ok(())
}
