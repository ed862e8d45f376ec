//! The resource `RedisFailover` of Spotahome's operator for Kubernetes.

use crate::deployment::pods::{HookFailover, Pods};
use crate::deployment::release::Release;
use crate::deployment::{Deployment, Nodes, millis};
use crate::error::Error;
use crate::redis::source::{Line, options};
use serde_json::{Value, json};
use std::path::Path;

/// What the operator writes into redis.conf (`generator.go`); the resource adds to it.
const DATA: &str = "save 900 1\nsave 300 10\n";

/// What the sentinels have once there is a primary. The operator makes them watch it anew (`SENTINEL REMOVE`, `SENTINEL MONITOR`), which drops
/// what the file said, and then sets the options of the resource, or these if it has none (`defaults.go`).
const OPTIONS: [&str; 2] = ["down-after-milliseconds 5000", "failover-timeout 10000"];

/// `failover-timeout` of a sentinel that was told none.
const FAILOVER_TIMEOUT_MS: u64 = 180_000;

/// `defaultRedisNumber` and `defaultSentinelNumber`.
const PODS: u64 = 3;

/// Its release, and `defaultImage`.
const OPERATOR: &str = "Spotahome's redis-operator 1.3.0";
const INSTALLS: &str = "6.2.6";

/// `shutdown.sh` asks the sentinels, which have pods of their own, for a failover, and sleeps until the grace period is over.
const GRACE_MS: u64 = 30_000;

/// A pod is asked whether it is ready after this time.
const READY_AFTER_MS: u64 = 30_000;

pub(crate) fn is_one(values: &Value) -> bool {
    values["kind"] == "RedisFailover"
}

pub(crate) fn deployment(values: &Value, path: &Path, release: Release) -> Result<Deployment, Error> {
    let spec = &values["spec"];
    let pods = |of: &str| spec[of]["replicas"].as_u64().unwrap_or(PODS).clamp(1, 1_000) as u32;
    let own = |of: &str| -> Vec<&str> {
        spec[of]["customConfig"].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
    };
    let mut lines = options(&format!("{DATA}{}", own("redis").join("\n")), path)?;
    let sentinels = pods("sentinel");
    let quorum = sentinels / 2 + 1;
    lines.extend(options(&format!("sentinel monitor mymaster operator 6379 {quorum}"), path)?);
    let own_options = own("sentinel");
    let set = if own_options.is_empty() { OPTIONS.join("\n") } else { own_options.join("\n") };
    for Line(mut words) in options(&set, path)? {
        // `SENTINEL SET mymaster` has the option without them.
        words.splice(1..1, ["mymaster".to_owned()]);
        words.insert(0, "sentinel".to_owned());
        lines.push(Line(words));
    }
    // The operator writes them into redis.conf, and nothing into sentinel.conf.
    for renamed in spec["redis"]["customCommandRenames"].as_array().into_iter().flatten() {
        let word = |name: &str| renamed[name].as_str().unwrap_or_default().to_owned();
        lines.push(Line(vec!["rename-command".to_owned(), word("from"), word("to")]));
    }
    let image = spec["redis"]["image"].as_str().unwrap_or_default();
    let tag = image.rsplit('/').next().and_then(|name| name.split_once(':')).map(|(_, tag)| tag);
    // Its first releases had the tag in a field of its own.
    let tag = tag.or(spec["redis"]["version"].as_str()).unwrap_or_default();
    let is_valkey = release.is_valkey || image.contains("valkey");
    let nodes = Nodes { replicas: pods("redis") - 1, sentinels, ..Nodes::default() };
    let told = Release { is_valkey, ..release }.or_tag(tag);
    let release = told.or_tag(INSTALLS);
    // `getRedisDataVolume`: an `emptyDir` unless there is a claim.
    let is_kept = spec["redis"]["storage"]["persistentVolumeClaim"].is_object();
    let hook = Pods { failover: HookFailover::Unpaused(GRACE_MS), ..Pods::without_hook(READY_AFTER_MS) };
    let mut found = Deployment { pods: Some(hook), ..Deployment::of(lines, release, Some(nodes))? };
    found.chart = OPERATOR.to_owned();
    if told.version.is_none() {
        found.used.retain(|text| !text.starts_with("version "));
        found.assumed.insert(
            0,
            format!("redis-6.2: the operator installs {INSTALLS}, and the resource names no image"),
        );
    }
    // `slaveof 127.0.0.1 6379` is the first line of its template, in a ConfigMap.
    found.system["sentinel"]["data"]["restarts_following_itself"] = json!(true);
    // The sentinels repair that after `failover-timeout`. The operator does it sooner: `CheckAndHeal`, each 30 s.
    let repaired =
        millis(found.system["sentinel"].get("failover-timeout")).unwrap_or(FAILOVER_TIMEOUT_MS) / 1_000;
    found.return_s = found.return_s.max(repaired);
    found.cannot.push(
        "repairs by the operator, which also points replicas that follow a wrong server to the primary"
            .to_owned(),
    );
    Ok(found.on_volumes(is_kept))
}
