//! Reads the values of DandyDeveloper's chart `redis-ha`, which gives the servers' options as YAML mappings.

use super::values::{Values, text_lines};
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::pods::{
    ASKS_IN_VAIN, HookFailover, NEW_POD_MS, NO_HOOK, Pods, UNPAUSED_HOOK_MS,
};
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;
use crate::translation::redis::sides::of_sentinel;
use crate::translation::sources::haproxy;
use firedrill_checkers::text::plural;
use serde_json::json;

/// The script of the chart's own preStop hook.
const HOOK: &str = "trigger-failover-if-master.sh";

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
    let failover = hook(values);
    let waits = matches!(failover, HookFailover::Unpaused(_));
    let pods = Pods {
        failover,
        // `redis-ha-announce-service.yaml`.
        keeps_address: true,
        ..Pods::without_hook(values.ready_after_ms(&probes, "/redis/minReadySeconds")?)
    };
    let count = values.count("/replicas", 3)?;
    let mut found = values.watched(lines, release, count, (pods, "asks_sentinels"))?;
    if !waits {
        found.pods = Some(after_the_loss(values, pods, found.detection_ms)?);
    }
    found
        .cannot
        .push("the container split-brain-fix, which restarts servers that follow a wrong primary".to_owned());
    if values.is_on("/haproxy/enabled") {
        proxy(values, &mut found)?;
    } else {
        values.at("/haproxy").ignore("the chart starts no proxy");
    }
    let is_kept = values.is_on("/hostPath/path") | values.stays_on("/persistentVolume/enabled");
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

/// Returns what becomes of the primary's role when its pod ends. The user's `lifecycle` is merged into the chart's.
fn hook(values: &Values<'_>) -> HookFailover {
    let command = values.at("/redis/lifecycle/preStop/exec/command");
    let is_removed =
        ["/redis/lifecycle", "/redis/lifecycle/preStop"].iter().any(|path| values.at(path).is_null());
    let is_replaced = command.exists() && !command.texts().iter().any(|word| word.contains(HOOK));
    if is_replaced {
        command.reject("only the chart's own hook is known; give the output of `helm template` instead");
    }
    let of_sentinel = values.at("/sentinel/lifecycle/preStop");
    of_sentinel.ignore("any hook keeps the sentinel alive while the server's hook asks it");
    match (is_removed || is_replaced, of_sentinel.is_map()) {
        (true, _) => HookFailover::Missed(NO_HOOK),
        (false, true) => HookFailover::Unpaused(UNPAUSED_HOOK_MS),
        (false, false) => HookFailover::Missed(ASKS_IN_VAIN),
    }
}

fn servers(values: &Values<'_>) -> Result<Vec<Line>, Error> {
    if values.is_on("/redis/customConfig") {
        ["/redis/config", "/redis/disableCommands"]
            .iter()
            .for_each(|path| values.at(path).ignore("`customConfig` replaces it"));
        return values.options("/redis/customConfig", &[]);
    }
    let mut lines =
        Vec::from(["save 900 1", "min-replicas-to-write 1", "min-replicas-max-lag 5"].map(Line::of));
    for (name, value) in values.at("/redis/config").fields() {
        lines.retain(|line| line.entry.is_some() || line[0] != name);
        for value in if value.is_list() { value.items().collect() } else { vec![value] } {
            lines.extend(values.option(name, value)?);
        }
    }
    lines.extend(values.disabled("/redis/disableCommands")?);
    Ok(lines)
}

fn sentinels(values: &Values<'_>) -> Result<Vec<Line>, Error> {
    let config = values.at("/sentinel/config");
    if values.is_on("/sentinel/customConfig") {
        config.ignore("`customConfig` replaces it");
        // The start script adds the line that names the primary.
        return Ok([
            values.sentinels("/redis/masterGroupName", &[])?,
            of_sentinel(values.options("/sentinel/customConfig", &[])?),
        ]
        .concat());
    }
    let known = [
        ("down-after-milliseconds", "/sentinel/config/down-after-milliseconds", 10_000),
        ("failover-timeout", "/sentinel/config/failover-timeout", 180_000),
        ("parallel-syncs", "/sentinel/config/parallel-syncs", 5),
    ];
    let mut lines = values.sentinels("/redis/masterGroupName", &known)?;
    let group = lines[0][2].clone();
    for (name, value) in config.fields().filter(|(name, _)| known.iter().all(|(option, ..)| option != name)) {
        let option = if name == "maxclients" { name.to_owned() } else { format!("sentinel {name} {group}") };
        lines.extend(of_sentinel(values.option(&option, value)?));
    }
    let names = [
        ("/sentinel/resolveHostnames", "sentinel resolve-hostnames yes"),
        ("/sentinel/announceHostnames", "sentinel announce-hostnames yes"),
    ];
    lines.extend(names.iter().filter(|(path, _)| values.is_on(path)).map(|(_, line)| Line::of(line)));
    Ok(lines)
}

/// HAProxy between clients and servers, as `config-haproxy.cfg` has it.
fn proxy(values: &Values<'_>, found: &mut Deployment) -> Result<(), Error> {
    let custom = values.at("/haproxy/customConfig");
    if !custom.is_empty() {
        if !haproxy::apply_text(values.ledger, &text_lines(custom), found)? {
            custom.reject("no section in it leads to the servers");
        }
        values.at("/haproxy").ignore("`customConfig` replaces the proxy's configuration");
        return Ok(());
    }
    custom.mark_used();
    let time = |pointer: &str, default: &str| {
        let text = values.text(pointer).unwrap_or_else(|| default.to_owned());
        haproxy::time(&text).unwrap_or(text)
    };
    let (inter, fall) = (time("/haproxy/checkInterval", "1s"), values.number("/haproxy/checkFall", 1)?);
    let pods = plural(values.count("/haproxy/replicas", 3)?.into(), "pod");
    found.cannot.push(format!("haproxy.replicas ({pods}: one proxy is simulated, and no drill kills it)"));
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
        "timeout tunnel": time("/haproxy/timeout/tunnel", "1h"),
    }});
    haproxy::keep_connections(found);
    Ok(())
}
