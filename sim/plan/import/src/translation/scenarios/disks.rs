//! Generates the drill with a slow disk. A fault must have an effect, so the drill depends on which
//! operations wait for the disk in this deployment. If none do, another drill takes its place where possible.

use super::{AT, Drill, LAST_BEGIN_MS, drill, gone_ms, ms};
use crate::translation::deployment::{Deployment, Kind};
use firedrill_drills::expect::Expect::{Converged, Loses, NoFailover, Recovery, RecoveryWithin};
use firedrill_drills::expect::Loss;
use firedrill_drills::standard::Standard;
use serde_json::{Value, json};

const NAME: &str = Standard::SlowDisk.name();
/// All disks are slow from this time on, which is before the other fault of the drill.
const SLOW_FROM_MS: u64 = 15_000;
/// A snapshot that is due later than this would need runs that take too long.
const SNAPSHOT_AFTER_MAX_S: u64 = 600;

/// A slow disk where anything waits for one, and else another drill in its place.
pub(super) fn drill_for(deployment: &Deployment, recovery: u64) -> Option<Drill> {
    if deployment.coordinators() > 0 {
        Some(slow_restart(deployment, recovery))
    } else if deployment.kind == Kind::Memgraph {
        replica_lost(deployment)
    } else if deployment.has_log {
        (!syncs_always(deployment)).then(slow_log)
    } else if deployment.replicas > 0 && !deployment.is_unwatched {
        Some(slow_failover(deployment, recovery))
    } else {
        full(deployment).or_else(|| replica_lost(deployment))
    }
}

/// Why there is no drill with a slow disk, if there is none.
pub(super) fn note(deployment: &Deployment) -> Option<String> {
    let instead = match drill_for(deployment, 0) {
        Some(drill) if drill.name == NAME => return None,
        Some(drill) => format!("; {} takes its place", drill.name),
        None => String::new(),
    };
    if deployment.has_log && syncs_always(deployment) {
        return Some(format!(
            "no {NAME} drill: the model cannot judge a slow disk with `appendfsync always`, which needs real servers"
        ));
    }
    let without = if deployment.kind == Kind::Memgraph {
        "coordinators"
    } else {
        "an append-only file and without failovers"
    };
    Some(format!("no {NAME} drill: without {without}, clients never wait for a disk{instead}"))
}

/// With `appendfsync always`, the model shows an outage on a slow disk that real Redis does not have.
fn syncs_always(deployment: &Deployment) -> bool {
    let system = &deployment.system;
    [&system["sentinel"]["data"], &system["cluster"]].iter().any(|data| data["persistence"] == "log_always")
}

fn slow_log() -> Drill {
    drill(
        NAME,
        "Each sync of the primary's disk takes 200 ms longer for half a minute. No failover should follow.",
        Standard::SlowDisk.fault("primary", AT, 30_000),
        30_000,
        vec![Recovery, NoFailover, Loses(Loss::None), Converged],
    )
}

/// A fault while each sync of all disks takes so much longer.
fn with_slow_disks(slower: &str, fault: Value, lasts_ms: u64) -> Value {
    let lasts = ms(LAST_BEGIN_MS + lasts_ms - SLOW_FROM_MS);
    json!([{ "disk": { "target": "everybody", "at": ms(SLOW_FROM_MS), "harm": { "slow": slower }, "for": lasts } }, fault])
}

/// Without a log no reply waits for the disk, but the steps of a failover do.
fn slow_failover(deployment: &Deployment, recovery: u64) -> Drill {
    let waits = match deployment.kind {
        Kind::Cluster => "Nodes save nodes.conf before they vote or take over",
        _ => "Sentinels save their file before they vote, so votes split more often",
    };
    // Slow disks make split votes likelier, after which sentinels wait twice `failover-timeout`: the primary must not be back before.
    let out = if deployment.has_sentinels() { gone_ms(recovery) } else { recovery + 20_000 };
    let killed = json!({ "crash": { "target": "primary", "at": AT, "restart_after": ms(out) } });
    Drill {
        name: NAME,
        story: format!(
            "The primary's process is killed while each sync of all disks takes 200 ms longer. {waits}."
        ),
        faults: with_slow_disks("200ms", killed, out),
        lasts_ms: out,
        expect: vec![Recovery, Loses(Loss::Failures(1)), Converged],
    }
}

/// Commits do not wait for the disk, but coordinators sync their votes and their log.
fn slow_restart(deployment: &Deployment, recovery: u64) -> Drill {
    let killed =
        json!({ "crash": { "target": super::memgraph_pods(deployment), "at": AT, "restart_after": "2s" } });
    Drill {
        name: NAME,
        story: "All processes are killed and started again while each sync of all disks takes 500 ms longer. The coordinators sync their \
                votes and their log before MAIN takes writes again."
            .to_owned(),
        faults: with_slow_disks("500ms", killed, recovery),
        lasts_ms: recovery,
        expect: vec![Recovery, Loses(Loss::None), Converged],
    }
}

/// A full disk hurts by way of a failed snapshot.
fn full(deployment: &Deployment) -> Option<Drill> {
    // Such servers go on taking writes, which is not simulated.
    let goes_on = deployment.cannot.iter().any(|text| text.starts_with("stop-writes-on-bgsave-error"));
    let due = deployment.snapshot_after_s.filter(|due| *due <= SNAPSHOT_AFTER_MAX_S && !goes_on)?;
    let lasts = (due + 60) * 1_000;
    Some(drill(
        "disk-full",
        "The primary's disk is full until after the next snapshot is due. A server that cannot write it refuses writes.",
        json!({ "disk": { "target": "primary", "at": AT, "harm": "full", "for": ms(lasts) } }),
        lasts,
        vec![Recovery, Loses(Loss::None), Converged],
    ))
}

fn replica_lost(deployment: &Deployment) -> Option<Drill> {
    (deployment.replicas > 0).then(|| {
        drill(
            "replica-lost",
            "The machine of a replica loses power. Clients should not notice it.",
            json!({ "host_crash": { "target": "data-2", "at": AT, "restart_after": "30s" } }),
            30_000,
            vec![RecoveryWithin(1_000), NoFailover, Loses(Loss::None), Converged],
        )
    })
}
